//! The answers of predicates are cached by local states, and skipped by what they have read. Neither may hide a violation.

use framework::testing::{Predicate, System};
use framework::{Address, Context, Node};
use search::{Settings, State};
use search_tests::queries::bfs;
use serde::{Deserialize, Serialize};

use crate::reduced::{reduce_in_all_ways, tuples};
use crate::resumes::resume_after;

const LAST: u8 = 3;

/// Counts up by one on the message 0. The message 1 is answered with 2, and 2 makes it count and send 3.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter(u8);

impl Node for Counter {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.send(ctx.address(), 0);
        ctx.send(ctx.address(), 1);
    }

    fn on_message(&mut self, from: Address, message: u8, ctx: &mut Context<u8, ()>) {
        match message {
            0 if self.0 < LAST => self.0 += 1,
            1 => ctx.send(from, 2),
            2 if self.0 == 0 => {
                self.0 += 1;
                ctx.send(from, 3);
            }
            _ => {}
        }
    }
}

fn counters(count: u16) -> State {
    let mut system = System::new();
    for number in 1..=count {
        system.add(Address::server(number), Counter(0)).unwrap();
    }
    State::initial(&system).unwrap()
}

#[test]
fn known_local_states_with_a_new_message_are_checked() {
    let silent = Predicate::holds("silent", |view| !view.any_message(|_, _, message: &u8| *message == 3));
    let settings = Settings::default().invariant(Predicate::always()).invariant(silent);
    let found = bfs(&counters(1), &settings);
    assert_eq!((found.verdict.word(), found.stats.depth), ("violated", 2));
}

#[test]
fn a_reduced_search_follows_a_predicate_that_reads_more_nodes_later() {
    for (order, symmetry, way) in
        [([1, 2, 3], false, 0), ([3, 1, 2], false, 1), ([2, 3, 1], true, 2), ([1, 3, 2], true, 1)]
    {
        let unfinished = Predicate::holds("unfinished", move |view| {
            order.iter().any(|number| view.node::<Counter>(Address::server(*number)).unwrap().0 < LAST)
        });
        let settings = Settings { symmetry, ..Settings::default() }.invariant(unfinished);
        let searched = reduce_in_all_ways(&[counters(3)], &settings, way);
        assert_eq!(searched.results.verdict.word(), "violated");
        assert!(tuples(&searched).is_some(), "{:?}", searched.details.reduction);
    }
}

#[test]
fn a_resumed_search_checks_the_images_of_its_states() {
    // Only one of the two is stored.
    for forbidden in [[1, 0], [0, 1]] {
        resume_after("images", |is_edited| {
            let avoided = Predicate::holds("avoided", move |view| {
                !is_edited || view.nodes::<Counter>().map(|(_, node)| node.0).ne(forbidden)
            });
            (counters(2), Settings { symmetry: true, ..Settings::default() }.invariant(avoided))
        });
    }
}
