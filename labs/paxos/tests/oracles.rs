// INSTRUCTOR ONLY
//! The state spaces of part 1 have the sizes that DSLabs found for the same proposers and acceptors.
#![cfg(test)]

use paxos::synod::{Handout, system};
use search::{Query, Settings, State};

/// New states by depth. From depth 10 on there are fewer than in DSLabs: its proposers propose again after they have decided.
#[test]
fn counts_are_those_of_dslabs_until_the_first_decision() {
    for (values, levels) in [
        (&["A"][..], [1, 1, 4, 13, 35, 93, 254, 697, 1906, 5223]),
        (&["A", "B"], [1, 2, 9, 34, 112, 360, 1143, 3556, 10884, 32981]),
    ] {
        let settings = Settings { max_depth: Some(9), ..Settings::default() };
        let system = system(&Handout, values, 3).unwrap();
        let start = State::initial(&system).unwrap();
        assert_eq!(Query::new(settings).run(&start).unwrap().results.stats.levels, levels);
    }
}
