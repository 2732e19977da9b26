//! The graded tests of step 1 of lab 4: the shard master alone, before it is replicated.
//!
//! Source: DSLabs `ShardMasterTest`.

#[path = "shardmaster/rules.rs"]
mod rules;
#[path = "shardmaster/sequences.rs"]
mod sequences;

use std::collections::BTreeMap;
use std::process::ExitCode;

use framework::Address;
use shardmaster::{Configuration, Master, MasterCommand, MasterResponse, SHARDS, ShardMaster};
use testkit::{Failed, Part, Test, UnitTest, check};

use self::sequences::{t09, t10};

fn main() -> ExitCode {
    testkit::main(part::<ShardMaster>())
}

/// The suite for any solution.
pub(crate) fn part<M: Master>() -> Part {
    let unit = |number, name, claim, body, points| Test::unit(number, name, claim, body).points(points);
    Part::new("shardmaster", "shardedstore", "Lab 4, step 1: the shard master")
        .hint("\"The rules\" in labs/shardedstore/docs/shardmaster.md")
        .section("Configurations")
        .test(unit(
            1,
            "commands",
            "Each command that is accepted creates the next configuration",
            t01::<M>,
            4,
        ))
        .test(unit(2, "nothing_yet", "There is no configuration before the first group joins", t02::<M>, 4))
        .test(unit(3, "refused", "Invalid commands are refused and change nothing", t03::<M>, 4))
        .test(unit(4, "first_group", "The first group is responsible for all shards", t04::<M>, 4))
        .section("Shards move")
        .test(unit(5, "join_and_leave", "Shards are balanced, and none moves needlessly", t05::<M>, 5))
        .test(unit(6, "history", "Earlier configurations can still be read, and never change", t06::<M>, 4))
        .test(unit(
            7,
            "move",
            "A single shard moves when asked to, and the next group that joins restores the balance",
            t07::<M>,
            4,
        ))
        .test(unit(
            8,
            "deterministic",
            "Two replicas produce the same configurations from the same commands",
            t08::<M>,
            8,
        ))
        .section("All rules at once")
        .test(unit(
            9,
            "short_sequences",
            "The rules hold in all sequences of up to five commands, with three groups and one or two shards",
            t09::<M>,
            4,
        ))
        .test(unit(
            10,
            "long_sequences",
            "The rules hold in long random sequences, with up to 12 groups and 17 shards",
            t10::<M>,
            4,
        ))
}

/// A shard master, and what has happened to it.
struct Scenario<M> {
    master: M,
    shard_count: u16,
    events: Vec<String>,
}

/// The servers of a group.
fn servers(group: u16) -> Vec<Address> {
    (1..=3).map(|number| Address::server(10 * group + number)).collect()
}

const fn move_shard(shard: u16, group: u16) -> MasterCommand {
    MasterCommand::Move { shard, group }
}

impl<M: Master> Scenario<M> {
    fn new(shard_count: u16) -> Self {
        Self { master: M::new(shard_count), shard_count, events: Vec::new() }
    }

    /// As [`new`](Self::new), and these groups have joined.
    fn joined(shard_count: u16, groups: &[u16]) -> Result<Self, Failed> {
        let mut scenario = Self::new(shard_count);
        for group in groups {
            scenario.join(*group)?;
        }
        Ok(scenario)
    }

    fn so_far(&self) -> String {
        if self.events.is_empty() {
            "at first".to_owned()
        } else {
            format!("after {}", self.events.join(", "))
        }
    }

    /// The configuration with this number, or the latest one.
    fn get(&mut self, number: Option<u64>) -> Result<Configuration, Failed> {
        match self.master.execute(&MasterCommand::Get { number }) {
            MasterResponse::Configuration(configuration) => Ok(configuration),
            other => Err(Failed::because(format!(
                "{}: the response to `Get {{ number: {number:?} }}` is {other:?}, expected a configuration",
                self.so_far()
            ))),
        }
    }

    /// Executes a command that has to be accepted; returns the new configuration.
    fn change(&mut self, command: MasterCommand) -> Result<Configuration, Failed> {
        let before = match self.master.execute(&MasterCommand::Get { number: None }) {
            MasterResponse::Configuration(configuration) => configuration.number,
            _ => 0,
        };
        let response = self.master.execute(&command);
        check!(
            response == MasterResponse::Ok,
            "{}: the response to {command:?} is {response:?}, expected Ok",
            self.so_far()
        );
        self.events.push(said(&command));
        let now = self.get(None)?;
        check!(
            now.number == before + 1,
            "{}: the latest configuration has number {}, expected {}",
            self.so_far(),
            now.number,
            before + 1
        );
        Ok(now)
    }

    /// A group joins; the shards have to be balanced again.
    fn join(&mut self, group: u16) -> Result<Configuration, Failed> {
        self.rebalance(MasterCommand::Join { group, servers: servers(group) })
    }

    /// A group leaves; the shards have to be balanced again.
    fn leave(&mut self, group: u16) -> Result<Configuration, Failed> {
        self.rebalance(MasterCommand::Leave { group })
    }

    fn rebalance(&mut self, command: MasterCommand) -> Result<Configuration, Failed> {
        let before = match self.master.execute(&MasterCommand::Get { number: None }) {
            MasterResponse::Configuration(configuration) => configuration,
            _ => Configuration::default(),
        };
        let now = self.change(command.clone())?;
        rules::check_transition(&before, &command, &now, self.shard_count)
            .map_err(|failed| Failed::because(format!("{}: {}", self.so_far(), failed.message())))?;
        Ok(now)
    }

    /// Executes a command that has to be refused and must not change anything.
    fn refuse(&mut self, command: &MasterCommand, why: &str) -> Result<(), Failed> {
        let before = self.get(None)?;
        let response = self.master.execute(command);
        check!(
            response == MasterResponse::Refused,
            "{}: the response to {command:?} is {response:?}, expected Refused: {why}",
            self.so_far()
        );
        let now = self.get(None)?;
        check!(now == before, "{}: {command:?} was refused, but changed {before} to {now}", self.so_far());
        Ok(())
    }
}

/// A command in the words of a failure.
fn said(command: &MasterCommand) -> String {
    match command {
        MasterCommand::Join { group, .. } => format!("group {group} joined"),
        MasterCommand::Leave { group } => format!("group {group} left"),
        MasterCommand::Move { shard, group } => format!("shard {shard} moved to group {group}"),
        MasterCommand::Get { number } => format!("configuration {number:?} was read"),
    }
}

fn t01<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<M>::joined(SHARDS, &[1, 2])?;
    let now = scenario.get(None)?;
    let Some(shard) = now.shards_of(1).next() else {
        return Err(Failed::because(format!("group 1 has no shard: {now}")));
    };
    scenario.change(move_shard(shard, 2))?;
    scenario.leave(2)?;
    Ok(())
}

fn t02<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<M>::new(SHARDS);
    for number in [None, Some(0), Some(1)] {
        let response = scenario.master.execute(&MasterCommand::Get { number });
        check!(
            response == MasterResponse::Refused,
            "no group has joined, but the response to `Get {{ number: {number:?} }}` is {response:?}, expected Refused"
        );
    }
    let first = scenario.join(1)?;
    check!(first.number == 1, "the first configuration has number {}, expected 1", first.number);
    Ok(())
}

fn t03<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<M>::joined(SHARDS, &[1])?;
    scenario.refuse(&MasterCommand::Join { group: 1, servers: servers(1) }, "group 1 takes part already")?;
    scenario.refuse(&MasterCommand::Leave { group: 2 }, "group 2 does not take part")?;
    scenario.refuse(&MasterCommand::Leave { group: 1 }, "no other group could take its shards")?;
    let now = scenario.join(2)?;
    let shard = now.shards_of(1).next().unwrap_or_default();
    scenario.refuse(&move_shard(shard, 1), "the shard belongs to group 1 already")?;
    scenario.refuse(&move_shard(shard, 3), "group 3 does not take part")?;
    scenario.refuse(&move_shard(0, 2), "shards are numbered from 1")?;
    scenario.refuse(&move_shard(SHARDS + 1, 2), "there are ten shards")
}

fn t04<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<M>::joined(SHARDS, &[7])?;
    let expected = Configuration {
        number: 1,
        groups: BTreeMap::from([(7, servers(7))]),
        shards: (1..=SHARDS).map(|shard| (shard, 7)).collect(),
    };
    let now = scenario.get(None)?;
    check!(now == expected, "{}: the configuration is {now:?}, expected {expected:?}", scenario.so_far());
    Ok(())
}

/// Three groups join, and two leave; returns all configurations.
fn joined_and_left<M: Master>(scenario: &mut Scenario<M>) -> Result<Vec<Configuration>, Failed> {
    Ok(vec![scenario.join(1)?, scenario.join(2)?, scenario.join(3)?, scenario.leave(3)?, scenario.leave(1)?])
}

fn t05<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    joined_and_left(&mut Scenario::<M>::new(SHARDS))?;
    // More groups than shards.
    let mut scenario = Scenario::<M>::joined(2, &[1, 2, 3])?;
    scenario.leave(1)?;
    Ok(())
}

fn t06<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<M>::new(SHARDS);
    let all = joined_and_left(&mut scenario)?;
    let latest = all.last();
    for (number, expected) in (1..).zip(all.iter()).chain(latest.map(|latest| (6, latest))) {
        let now = scenario.get(Some(number))?;
        check!(
            now == *expected,
            "{}: the response to `Get {{ number: Some({number}) }}` is {now}, expected {expected}",
            scenario.so_far()
        );
    }
    Ok(())
}

fn t07<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<M>::joined(SHARDS, &[1, 2])?;
    let mut expected = scenario.get(None)?;
    let of_first: Vec<u16> = expected.shards_of(1).collect();
    for shard in of_first {
        expected.number += 1;
        expected.shards.insert(shard, 2);
        let now = scenario.change(move_shard(shard, 2))?;
        check!(now == expected, "{}: the configuration is {now}, expected {expected}", scenario.so_far());
    }
    scenario.join(3)?;
    Ok(())
}

fn t08<M: Master>(_: &mut UnitTest) -> Result<(), Failed> {
    let shard_count = 100;
    let run = || -> Result<Vec<Configuration>, Failed> {
        let mut scenario = Scenario::<M>::new(shard_count);
        let mut all = joined_and_left(&mut scenario)?;
        all.push(scenario.join(3)?);
        let moved: Vec<u16> = all[5].shards_of(2).take(10).collect();
        for shard in moved {
            all.push(scenario.change(move_shard(shard, 3))?);
        }
        all.push(scenario.join(4)?);
        all.push(scenario.join(5)?);
        all.push(scenario.leave(2)?);
        Ok(all)
    };
    let first = run()?;
    for _ in 0..10 {
        let again = run()?;
        for (one, other) in first.iter().zip(&again) {
            let number = one.number;
            // Naming all hundred shards would hide the one that matters.
            for (shard, group) in &one.shards {
                let owner = other.shards.get(shard).copied().unwrap_or_default();
                check!(
                    owner == *group,
                    "two shard masters executed the same commands; in configuration {number} of one, shard {shard} belongs to group \
                     {group}, and in that of the other one to group {owner}"
                );
            }
            check!(
                one == other,
                "two shard masters executed the same commands; one made {one}, and the other one {other}"
            );
        }
    }
    Ok(())
}
