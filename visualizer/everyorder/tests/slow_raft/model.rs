//! Three servers, a client that remembers what they have committed, and Raft's invariants.

use std::collections::BTreeMap;

use everyorder::testing::Shape;
use everyorder::{Action, Address, Check, Guidance, Model, Node, Outcome, Predicate};
use serde::{Deserialize, Serialize};

use crate::disk::Syncs;
use crate::server::{Ctx, Entry, Message, Mistake, Server, Timer};
use crate::{CLIENT, SERVERS};

pub(crate) const ONE_LEADER: &str = "one leader per term";
pub(crate) const LOG_MATCHING: &str = "log matching";
pub(crate) const NOTHING_LOST: &str = "no committed entry is lost";

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Client {
    /// The log that each term's leader has committed.
    committed: BTreeMap<u8, Vec<Entry>>,
}

impl Node for Client {
    type Message = Message;
    type Timer = Timer;

    fn on_message(&mut self, _: Address, message: Message, _: &mut Ctx) {
        if let Message::Committed { term, log } = message {
            self.committed.entry(term).or_insert(log);
        }
    }
}

fn one_leader() -> Predicate {
    Predicate::for_each_pair::<Server>(ONE_LEADER, |(a, x), (b, y)| {
        if x.leads() && y.leads() && x.term == y.term {
            return Outcome::fails(format!("{a} and {b} both lead term {}", x.term));
        }
        Outcome::holds()
    })
}

/// A term has one entry, so the last term of a log determines all of it.
fn log_matching() -> Predicate {
    Predicate::for_each_pair::<Server>(LOG_MATCHING, |(a, x), (b, y)| {
        if x.last_term() == y.last_term() && x.log != y.log {
            return Outcome::fails(format!("the logs of {a} and {b} end in one term, but differ"));
        }
        Outcome::holds()
    })
}

fn nothing_lost() -> Predicate {
    Predicate::new(NOTHING_LOST, |view| {
        let client = view.node::<Client>(CLIENT).expect("the client never crashes");
        for (term, log) in &client.committed {
            let lacks =
                |server: &Server| server.leads() && server.term >= *term && !server.log.starts_with(log);
            if let Some((leader, _)) = view.nodes().find(|(_, server)| lacks(server)) {
                return Outcome::fails(format!(
                    "{leader} leads without the entry that term {term} has committed"
                ));
            }
        }
        Outcome::holds()
    })
}

/// Guided search restarts from new shapes, so the shape has to show unsynced and damaged records. Terms are few, so they count exactly.
fn shape(server: &Server, shape: &mut Shape) {
    let records = server.disk.records();
    shape.fact(server.leads()).fact(server.command).fact(server.term);
    shape.fact((records.len() - server.disk.synced()) as u64).fact(records.iter().any(Option::is_none));
    for entry in &server.log {
        shape.fact(entry.term);
    }
}

/// Returns a check with one crash, in which servers campaign for the first `terms` terms.
pub(crate) fn check(mistake: Option<Mistake>, syncs: Syncs, terms: u8) -> Check {
    let mut model = Model::new().node(CLIENT, Client::default());
    for address in SERVERS {
        model = model.node(address, Server::new(mistake, syncs));
    }
    let committed = Predicate::holds("every term commits its entry", move |view| {
        view.nodes::<Client>().any(|(_, client)| client.committed.len() == usize::from(terms))
    });
    let model = model
        .action(
            Action::new(Timer::Campaign).when(move |server: &Server| !server.leads() && server.term < terms),
        )
        .invariant(one_leader())
        .invariant(log_matching())
        .invariant(nothing_lost())
        .goal(committed)
        .guidance(Guidance::default().abstracting(shape));
    Check::new(model).crashes(1).sparing(CLIENT)
}
