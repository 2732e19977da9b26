//! The time to exhaust the lab's own Raft: with and without reductions, beside Stateright on the same nodes and bounds.
//!
//! All run on one thread, check all invariants of the lab, and check but do not expand the states beyond the last term.

use std::time::Instant;

use framework::testing::{Lab, LabOptions, Predicate};
use raft_lab::predicates::term_above;
use raft_lab::{Raft, RaftServer};
use search::{Query, Settings, State, Verdict};

use crate::peers::stateright_model;
use crate::peers::world::SharedNodes;
use crate::say;

/// The number of states beyond which a search without reduction is given up. Stateright needs minutes for as many.
const UNREDUCED_MAX: u64 = 20_000_000;

/// Measures and prints the table.
pub(crate) fn run(quick: bool) {
    // Servers, clients with one command, and the last term.
    let sizes: &[(u16, u16, u64)] =
        if quick { &[(3, 0, 1)] } else { &[(2, 1, 2), (3, 1, 1), (4, 0, 1), (3, 0, 2), (3, 1, 2)] };
    say("# Time to exhaust the lab's Raft\n");
    say(
        "| servers, commands, term | plain | `--reduce` | and `--symmetry` | Stateright | × Stateright, reduced | and symmetry |",
    );
    say("|---|--:|--:|--:|--:|--:|--:|");
    for &(servers, clients, term) in sizes {
        let own = Raft
            .options()
            .into_iter()
            .map(|option| (option.name.to_owned(), option.default.to_owned()))
            .collect();
        let options = LabOptions {
            servers: Some(servers),
            clients: Some(clients),
            workload: Some("PUT:k:v".to_owned()),
            seed: 0,
            own,
        };
        let scenario = Raft.scenario(&options).expect("the options make sense");
        let starts = [State::initial(&scenario.system).expect("the nodes start")];
        let bound = term_above::<RaftServer>(term);
        let search = |reduce, symmetry| {
            let settings =
                Settings { invariants: scenario.invariants.clone(), symmetry, ..Settings::default() };
            let settings = settings.prune(bound.clone()).max_states(UNREDUCED_MAX).threads(1);
            let mut query = Query::new(settings);
            (query.reduce, query.keeps_pace) = (reduce, true);
            let begun = Instant::now();
            let results = query.run(&starts[0]).expect("the options combine").results;
            assert!(results.trace.is_none(), "{}", results.verdict);
            (results.verdict == Verdict::Exhausted)
                .then(|| (results.stats.states, begun.elapsed().as_secs_f64()))
        };
        let (plain, reduced, both) = (search(false, false), search(true, false), search(true, true));
        let stateright = plain.map(|(states, _)| {
            let invariants = scenario.invariants.clone();
            let all =
                Predicate::holds("all", move |view| invariants.iter().all(|one| one.check(view).is_ok()));
            let mut model = SharedNodes::new(&scenario.system, &[all]);
            model.prune = Some(bound.clone());
            let begun = Instant::now();
            assert_eq!(stateright_model::count_states(model, None), states);
            (states, begun.elapsed().as_secs_f64())
        });
        let times = [plain, reduced, both, stateright].map(|run| match run {
            Some((states, seconds)) => format!("{seconds:.3} s, {states} states"),
            None => format!("over {UNREDUCED_MAX} states"),
        });
        let ratios = [reduced, both].map(|ours| {
            stateright
                .zip(ours)
                .map_or_else(String::new, |(theirs, ours)| format!("{:.0}", theirs.1 / ours.1))
        });
        say(&format!("| {servers}, {clients}, {term} | {} | {} |", times.join(" | "), ratios.join(" | ")));
    }
    say("");
}
