//! The methods of `Check` for restarts and for the nodes that crash give the same search in any order.

use everyorder::{Address, Check, Context, Model, Node};
use serde::{Deserialize, Serialize};

const FIRST: Address = Address::server(1);
const SECOND: Address = Address::server(2);
const THIRD: Address = Address::server(3);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Idle;

impl Node for Idle {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
}

fn check() -> Check {
    Check::new(Model::new().node(FIRST, Idle).node(SECOND, Idle).node(THIRD, Idle))
}

/// Returns the faults that were tried, and the number of states.
fn searched(check: Check) -> (String, u64) {
    let results = check.run().results;
    (results.coverage.faults, results.stats.states)
}

#[test]
fn restarts_default_to_the_number_of_crashes() {
    let all = "at most 1 crash of server1, server2, server3";
    assert_eq!(searched(check().crashes(1)), (format!("{all}; at most 1 restart"), 5));
    for check in [check().crashes(1).restarts(0), check().restarts(0).crashes(1)] {
        assert_eq!(searched(check), (format!("{all}; no restart"), 4));
    }
}

#[test]
fn only_the_chosen_nodes_crash() {
    for check in [
        check().crashes(1).crashing([SECOND]),
        check().crashing([SECOND]).crashes(1),
        check().sparing(FIRST).crashes(1).sparing(THIRD),
        check().sparing(FIRST).crashing([FIRST, SECOND]).crashes(1),
        check().crashes(1).crashing([FIRST, SECOND]).sparing(FIRST),
    ] {
        assert_eq!(searched(check), ("at most 1 crash of server2; at most 1 restart".to_owned(), 3));
    }
}
