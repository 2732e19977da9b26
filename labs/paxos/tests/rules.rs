// INSTRUCTOR ONLY
//! An explaining rule on a path that the suites' designs do not take.
#![cfg(test)]

use std::time::Duration;

use clientserver::{AmoCommand, KvCommand, KvStore};
use framework::testing::predicate::Execution;
use framework::testing::{Delivery, Event, System};
use framework::{Address, Context, Node};
use paxos::predicates::Group;
use paxos::{Inspect, SlotStatus};
use search::State;
use serde::{Deserialize, Serialize};

type Command = AmoCommand<KvCommand>;

/// A server with one slot. It proposes its command to server2, which accepts anything and never notes a ballot.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Careless {
    ballot: u64,
    command: Option<Command>,
    is_chosen: bool,
    store: KvStore,
}

impl Node for Careless {
    type Message = Command;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Command, ()>) {
        ctx.set_timer((), Duration::from_millis(1));
    }

    fn on_message(&mut self, _: Address, command: Command, _: &mut Context<Command, ()>) {
        self.command = Some(command);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<Command, ()>) {
        self.command.iter().for_each(|command| ctx.send(Address::server(2), command.clone()));
    }
}

impl Inspect for Careless {
    fn status(&self, slot: u64) -> SlotStatus {
        match self.command(slot) {
            None => SlotStatus::Empty,
            Some(_) if self.is_chosen => SlotStatus::Chosen,
            Some(_) => SlotStatus::Accepted,
        }
    }
    fn command(&self, slot: u64) -> Option<&Command> {
        self.command.as_ref().filter(|_| slot == 1)
    }
    fn first_non_cleared(&self) -> u64 {
        1
    }
    fn last_non_empty(&self) -> u64 {
        self.command.is_some().into()
    }
    fn leads(&self) -> bool {
        self.ballot > 0
    }
    fn last_executed(&self) -> u64 {
        0
    }
    fn store(&self) -> &KvStore {
        &self.store
    }
    fn ballot_number(&self) -> u64 {
        self.ballot
    }
}

/// Returns the event that is blamed when server2 replaces what server1 chose under ballot 2 by server3's proposal.
fn blamed(ballot_of_server3: u64) -> usize {
    let leader = |ballot, sequence, is_chosen| {
        let command = KvCommand::Get { key: "k".into() };
        let command = Some(AmoCommand { client: Address::client(1), sequence, command });
        Careless { ballot, command, is_chosen, ..Careless::default() }
    };
    let mut system = System::new();
    let nodes = [leader(2, 1, true), Careless::default(), leader(ballot_of_server3, 2, false)];
    (1..).zip(nodes).for_each(|(number, node)| system.add(Address::server(number), node).unwrap());
    let (mut states, mut events) = (vec![State::initial(&system).unwrap()], Vec::new());
    for (sender, arrives) in [(1, false), (1, true), (3, false), (3, true)] {
        let (state, sender) = (states.last().unwrap(), Address::server(sender));
        let is_it = |event: &Event| match event {
            Event::Deliver(envelope) => arrives && envelope.from == sender,
            timer => !arrives && timer.node() == sender,
        };
        let event = state.events(&Delivery::default()).into_iter().find(is_it).unwrap();
        states.push(state.step(&event, &Delivery::default()).unwrap());
        events.push(event);
    }
    let mut path = Execution::new(states[0].view());
    for (at, event) in events.iter().enumerate() {
        path.push(event, (at % 2 == 1).then_some(at), states[at + 1].view());
    }
    let rules = Group::<Careless>::of(&system).rules();
    rules
        .iter()
        .find(|rule| rule.name() == "a chosen command never changes")
        .unwrap()
        .check(&path, 4)
        .unwrap()
        .event
}

#[test]
fn only_a_leader_with_a_later_ballot_is_blamed_for_a_replaced_command() {
    assert_eq!([blamed(1), blamed(3)], [4, 3]);
}
