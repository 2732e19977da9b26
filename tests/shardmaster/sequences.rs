//! The tests that check the rules after every command of generated sequences.

use std::rc::Rc;

use framework::Address;
use framework::testing::encode;
use shardmaster::{Configuration, Master, MasterCommand, MasterResponse, SHARDS};
use testkit::sequences::{Checked, Random, check_all, check_one};
use testkit::{Failed, UnitTest, check};

use super::rules;

pub(super) fn t09<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut inputs = Vec::new();
    for group in 1..=3 {
        inputs.extend([Input::Join { group }, Input::Leave { group }]);
        inputs.extend([1, 2].map(|shard| Input::Move { shard, group }));
    }
    check_all(&[Run::<M>::new(1), Run::new(2)], &inputs, 5)
}

pub(super) fn t10<M: Master>(test: &mut UnitTest) -> Result<(), Failed> {
    let mut random = Random::new(test.seed());
    for shard_count in [3, 4, 5, 7, SHARDS, 12, 17] {
        for group_count in [3, 4, 5, 6, 12] {
            let inputs = (0..50).map(|_| draw(&mut random, shard_count, group_count)).collect();
            let start = Run { replica: Some(M::new(shard_count)), ..Run::new(shard_count) };
            check_one(&start, inputs)?;
        }
    }
    Ok(())
}

fn draw(random: &mut Random, shard_count: u16, group_count: u16) -> Input {
    let group = random.choose(1..=group_count).expect("there are groups");
    // The first and the last of these shards do not exist.
    let shard = random.choose(0..=shard_count + 1).expect("there are shards");
    match random.below(10) {
        0..3 => Input::Join { group },
        3..5 => Input::Leave { group },
        _ => Input::Move { shard, group },
    }
}

/// A command that may create a configuration.
#[derive(Clone, Copy)]
enum Input {
    Join { group: u16 },
    Leave { group: u16 },
    Move { shard: u16, group: u16 },
}

/// A shard master, and what has happened to it.
#[derive(Clone)]
struct Run<M> {
    master: M,
    /// Another master that executes the same commands.
    replica: Option<M>,
    shard_count: u16,
    inputs: Vec<Input>,
    /// The configurations as they were when they began.
    configurations: Vec<Rc<Configuration>>,
}

impl<M: Master> Run<M> {
    fn new(shard_count: u16) -> Self {
        let master = M::new(shard_count);
        Self { master, replica: None, shard_count, inputs: Vec::new(), configurations: Vec::new() }
    }

    fn command(&self, input: Input) -> MasterCommand {
        match input {
            Input::Join { group } => {
                // A group that joins again has other servers.
                let count = u16::try_from(self.configurations.len()).expect("sequences are short");
                let servers = (1..=1 + count % 3).map(|number| Address::server(10 * count + number));
                MasterCommand::Join { group, servers: servers.collect() }
            }
            Input::Leave { group } => MasterCommand::Leave { group },
            Input::Move { shard, group } => MasterCommand::Move { shard, group },
        }
    }

    /// Checks the response to a `Get`. The number is never 0, for which the page prescribes nothing.
    fn check_get(&mut self, number: Option<u64>) -> Result<(), Failed> {
        let command = MasterCommand::Get { number };
        let response = self.master.execute(&command);
        let numbered = self.configurations.iter().find(|known| Some(known.number) == number);
        match numbered.or(self.configurations.last()) {
            Some(expected) => check!(
                matches!(&response, MasterResponse::Configuration(found) if *found == **expected),
                "the response to `{command:?}` is {response:?}, expected {expected:?}"
            ),
            None => check!(
                response == MasterResponse::Refused,
                "no group has joined, but the response to `{command:?}` is {response:?}, expected Refused"
            ),
        }
        Ok(())
    }
}

fn latest(master: &mut impl Master) -> Result<Configuration, Failed> {
    match master.execute(&MasterCommand::Get { number: None }) {
        MasterResponse::Configuration(configuration) => Ok(configuration),
        other => Err(Failed::because(format!(
            "the response to `Get {{ number: None }}` is {other:?}, expected a configuration"
        ))),
    }
}

impl<M: Master> Checked for Run<M> {
    type Input = Input;

    fn step(&mut self, input: Input) -> Result<(), Failed> {
        self.inputs.push(input);
        let before = self.configurations.last().cloned().unwrap_or_default();
        let command = self.command(input);
        let response = self.master.execute(&command);
        if let Some(replica) = &mut self.replica {
            replica.execute(&command);
        }
        if let Some(why) = rules::refusal(&before, &command) {
            check!(
                response == MasterResponse::Refused,
                "the response to {command:?} is {response:?}, expected Refused: {why}"
            );
            return self.check_get(None).map_err(|failed| {
                Failed::because(format!(
                    "after a refused command, which must change nothing, {}",
                    failed.message()
                ))
            });
        }
        check!(response == MasterResponse::Ok, "the response to {command:?} is {response:?}, expected Ok");
        let now = latest(&mut self.master)?;
        rules::check_transition(&before, &command, &now, self.shard_count)?;
        if let Some(replica) = &mut self.replica {
            let other = latest(replica)?;
            check!(
                other == now,
                "two shard masters executed the same commands; one made {now}, and the other one {other}"
            );
        }
        let mut numbers = (1..=now.number + 1).chain([now.number + 1000]);
        self.configurations.push(Rc::new(now));
        numbers.try_for_each(|number| self.check_get(Some(number)))
    }

    fn history(&self) -> Vec<String> {
        let mut history = vec![format!("the number of shards is {}", self.shard_count)];
        history.extend(self.inputs.iter().map(|input| match input {
            Input::Join { group } => format!("group {group} joins"),
            Input::Leave { group } => format!("group {group} leaves"),
            Input::Move { shard, group } => format!("shard {shard} moves to group {group}"),
        }));
        history
    }

    fn state(&self) -> Result<Vec<u8>, Failed> {
        Ok(encode(&(&self.master, self.shard_count, &self.configurations))?)
    }
}
