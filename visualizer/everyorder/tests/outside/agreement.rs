//! The command and `Check` answer the same questions alike.

use std::collections::BTreeSet;

use everyorder::search::{Conclusion, Strategy};
use everyorder::{Address, Check, Options};
use serde_json::Value;

use crate::commands::output;
use crate::register::Register;

type Variant = (&'static str, fn(Check) -> Check);

const SYSTEMS: [(u16, &str); 4] = [(1, "calm"), (2, "calm"), (1, "touchy"), (2, "fickle")];

const FAULTS: [Variant; 4] = [
    ("", |check| check),
    ("--crashes 1", |check| check.crashes(1)),
    ("--crashes 1 --restarts 0", |check| check.configure(|settings| _ = settings.faults.crashes(1))),
    ("--link server1:client1=off", |check| {
        check.configure(|settings| _ = settings.delivery.link(Address::server(1), Address::client(1), false))
    }),
];

const QUESTIONS: [Variant; 16] = [
    ("", |check| check),
    ("--reduce", Check::reduce),
    ("--keep-going", Check::keep_going),
    ("--strict", Check::strict),
    ("--max-depth 2", |check| check.max_depth(2)),
    ("--max-depth 4 --accept-bound", |check| check.max_depth(4).accept_bound()),
    ("--stuck", Check::deadlock),
    ("--can-finish", Check::can_finish),
    ("--livelock", Check::livelock),
    ("--eventually-always", Check::eventually_always),
    ("--stuck --lose 1", |check| check.deadlock().lose(1)),
    ("--can-finish --lose 1", |check| check.can_finish().lose(1)),
    ("--livelock --lose 0", |check| check.livelock().lose(0)),
    ("--eventually-always --lose 2", |check| check.eventually_always().lose(2)),
    ("--leads-to true", |check| check),
    ("--leads-to true --lose 1", |check| check.lose(1)),
];

/// Asks both, and returns their common conclusion and verdict.
fn ask(options: &str, (clients, mood): (u16, &str), configure: impl Fn(Check) -> Check) -> String {
    let line = format!("register search --json --threads 1 --clients {clients} --mood {mood} {options}");
    let (code, text) = output(&tempfile::tempdir().unwrap(), &line);
    let json: Value = serde_json::from_str(text.lines().next().unwrap()).expect(&text);
    let leads_to = options.contains("--leads-to").to_string();
    let own = [("mood".to_owned(), mood.to_owned()), ("leads-to".to_owned(), leads_to)].into();
    let report =
        configure(Check::of(&Register, Options { clients: Some(clients), own, ..Options::default() })).run();
    let results = report.failures.first().unwrap_or(&report.results);
    assert_eq!(json["verdict"], results.verdict.word(), "{line}");
    assert_eq!(json["states"], results.stats.states, "{line}");
    let conclusion = match code {
        0 => Conclusion::Passed,
        12 => Conclusion::GoalNotFound,
        13 => Conclusion::Trapped,
        19 => Conclusion::Vacuous,
        20 => Conclusion::Undecided,
        _ => Conclusion::Failed,
    };
    assert_eq!((conclusion, code == 0), (report.conclusion(), report.is_ok()), "{line}\n{report}");
    if conclusion == Conclusion::Failed {
        results.verdict.word().to_owned()
    } else {
        format!("{conclusion:?}")
    }
}

#[test]
fn every_strategy_and_liveness_check_has_the_same_verdict() {
    let mut seen = BTreeSet::new();
    for (system, (faults, inject)) in
        SYSTEMS.into_iter().flat_map(|system| FAULTS.map(|faults| (system, faults)))
    {
        for (question, configure) in QUESTIONS {
            seen.insert(ask(&format!("{faults} {question}"), system, |check| configure(inject(check))));
        }
        for &strategy in Strategy::ALL {
            let options = format!("{faults} --strategy {strategy} --seed 7 --max-states 300 --accept-bound");
            seen.insert(ask(&options, system, |check| {
                inject(check).strategy(strategy, 7).max_states(300).accept_bound()
            }));
        }
    }
    let all = [
        "GoalNotFound",
        "Passed",
        "Trapped",
        "Undecided",
        "handler-panicked",
        "livelock",
        "stuck",
        "violated",
    ];
    assert!(all.iter().all(|outcome| seen.contains(*outcome)), "{seen:?}");
}

#[test]
#[should_panic = "`symmetry` needs a breadth-first search; leave `strategy guided` out"]
fn a_check_refuses_what_the_command_refuses() {
    Check::of(&Register, Options::default()).symmetry().guided(0).assert_ok();
}
