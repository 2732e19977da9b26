//! The tests that check the rules after every event of generated sequences.

use framework::testing::encode;
use primarybackup::{Design, InspectViewServer};
use storekit::C1;
use testkit::sequences::{Checked, Random, check_all, check_one};
use testkit::{Failed, UnitTest, check};

use super::host::Host;
use super::rules::{self, Event, SERVERS};

pub(super) fn t13<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut inputs = vec![Input::Check];
    for server in 0..3 {
        inputs.extend([0, 1].map(|age| Input::Ping { server, age }));
    }
    check_all(&[Run::<D>::new()], &inputs, 7)
}

pub(super) fn t14<D: Design>(test: &mut UnitTest) -> Result<(), Failed> {
    let mut random = Random::new(test.seed());
    for _ in 0..150 {
        let inputs = (0..15).flat_map(|_| interval(&mut random)).collect();
        check_one(&Run::<D>::new(), inputs)?;
    }
    Ok(())
}

/// Draws the inputs up to the next check. Servers are often silent throughout, so that views change.
fn interval(random: &mut Random) -> Vec<Input> {
    let mut inputs = Vec::new();
    for server in 0..SERVERS.len() {
        for _ in 0..random.pick(&[0, 0, 1, 2, 3]) {
            inputs.push(Input::Ping { server, age: random.pick(&[0, 0, 0, 0, 1, 2, usize::MAX]) });
        }
    }
    if random.percent(50) {
        inputs.push(Input::GetView { server: random.below(SERVERS.len() + 1) });
    }
    random.shuffle(&mut inputs);
    inputs.push(Input::Check);
    inputs
}

/// An event, with servers as indices into [`SERVERS`].
#[derive(Clone, Copy)]
enum Input {
    /// A ping with a view that the server has been told: the latest for `age` 0, the one before for 1, and at last view 0.
    Ping {
        server: usize,
        age: usize,
    },
    /// A question of a server, or of a client if there is no such server.
    GetView {
        server: usize,
    },
    Check,
}

/// A view server, and what has happened to it.
struct Run<D: Design> {
    host: Host<D>,
    events: Vec<Event>,
    /// The numbers of the views in the replies to each server's pings. A real server could name no others.
    told: [Vec<u64>; SERVERS.len()],
}

impl<D: Design> Clone for Run<D> {
    fn clone(&self) -> Self {
        Self { host: self.host.clone(), events: self.events.clone(), told: self.told.clone() }
    }
}

impl<D: Design> Run<D> {
    fn new() -> Self {
        Self { host: Host::new(), events: Vec::new(), told: Default::default() }
    }

    fn ping(&mut self, server: usize, age: usize) -> Result<(), Failed> {
        let told = &mut self.told[server];
        let number = told.iter().rev().nth(age).copied().unwrap_or(0);
        self.events.push(Event::Ping(SERVERS[server], number));
        let before = self.host.server.view();
        let reply = self.host.ask(SERVERS[server], D::default().ping(number)).map_err(Failed::because)?;
        let after = self.host.server.view();
        // The page leaves open whether the reply is sent before or after the next view begins.
        check!(reply == before || reply == after, "the reply is {reply}, but `view()` returns {after}");
        if told.last() != Some(&reply.number) {
            told.push(reply.number);
        }
        Ok(())
    }

    fn get_view(&mut self, server: usize) -> Result<(), Failed> {
        let from = SERVERS.get(server).copied().unwrap_or(C1);
        self.events.push(Event::GetView(from));
        let reply = self.host.ask(from, D::default().get_view()).map_err(Failed::because)?;
        let view = self.host.server.view();
        check!(reply == view, "the reply is {reply}, but `view()` returns {view}");
        Ok(())
    }
}

impl<D: Design> Checked for Run<D> {
    type Input = Input;

    fn step(&mut self, input: Input) -> Result<(), Failed> {
        let before = self.host.server.view();
        match input {
            Input::Ping { server, age } => self.ping(server, age)?,
            Input::GetView { server } => self.get_view(server)?,
            Input::Check => {
                self.events.push(Event::Check);
                self.host.check_pings().map_err(Failed::because)?;
            }
        }
        let view = self.host.server.view();
        rules::check_transition(&self.events, before, view)?;
        let answer = self.host.server.is_acknowledged();
        // View 0 has no primary, so either answer is right.
        check!(
            view.number == 0 || answer == rules::is_acknowledged(&self.events, view),
            "`is_acknowledged()` returns {answer} in {view}, but the primary {} pinged {} (rule 5)",
            if answer { "has not" } else { "has" },
            view.number
        );
        Ok(())
    }

    fn history(&self) -> Vec<String> {
        self.events.iter().map(Event::to_string).collect()
    }

    fn state(&self) -> Result<Vec<u8>, Failed> {
        let Host { server, timers } = &self.host;
        let pinged = |intervals| SERVERS.map(|from| rules::has_pinged(&self.events, from, intervals));
        let may_wait = rules::may_wait(&self.events, server.view());
        Ok(encode(&(server, timers, &self.told, pinged(1), pinged(2), may_wait))?)
    }
}
