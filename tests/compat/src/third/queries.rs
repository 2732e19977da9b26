//! Asks questions through `Query` and `Check`, and panics unless they have the answers that the release gave.

use std::cell::Cell;

use everyorder::search::{
    Allocation, Conclusion, Feature, Liveness, Omission, Query, QueryError, Results, Search, Settings, Start,
    State, Strategy, Turn, keep_going,
};
use everyorder::trace::TraceFile;
use everyorder::{Check, Drift, Options, Predicate, System, Verdict};

use super::protocols::{LEASES, answered, before_round, requests};

fn system(rounds: u8) -> System {
    requests(1, rounds).system().clone()
}

/// A start that counts its searches.
struct Counted(System, Cell<u32>);

impl Start for Counted {
    fn search(&self, settings: &Settings, search: Search<'_>, notes: &mut Vec<String>) -> Results {
        self.1.set(self.1.get() + 1);
        self.0.search(settings, search, notes)
    }
}

pub(crate) fn ask() -> Result<(), Box<dyn std::error::Error>> {
    starts(&State::initial(&system(2))?)?;
    liveness()?;
    failures(&State::initial(&system(3))?)?;
    systems()?;
    checks();
    let wrong = TraceFile::load("wrong.json".as_ref())?.wrong_step().ok_or("the trace has no wrong step")?;
    assert_eq!((wrong.event, wrong.rule.as_str()), (1, "before round 1"));
    Ok(())
}

fn starts(state: &State) -> Result<(), QueryError> {
    let mut query = Query::new(Settings::default().invariant(before_round(2)));
    query.reachable.push(answered());
    let counted = Counted(system(2), Cell::new(0));
    for start in [state as &dyn Start, &std::slice::from_ref(state), &system(2), &counted] {
        let report = query.run(start)?;
        assert_eq!((report.conclusion, &report.results.verdict), (Conclusion::Passed, &Verdict::Exhausted));
        assert_eq!(Omission::line(&report.omissions).as_deref(), Some("left out: crashes"));
    }
    assert!(counted.1.get() > 0);

    query.reduce = true;
    query.strategy = Strategy::Guided;
    let Err(QueryError::Refused(refusal)) = query.run(state) else { panic!("walks cannot be reduced") };
    assert!(refusal.text(&|feature| (feature == Feature::Reduce).to_string()).contains("true"));
    Ok(())
}

fn liveness() -> Result<(), QueryError> {
    let properties = [
        (Liveness::CanFinish(answered()), Conclusion::Passed, Conclusion::Trapped),
        (Liveness::Eventually(answered()), Conclusion::Failed, Conclusion::Failed),
        (Liveness::LeadsTo(Predicate::always(), answered()), Conclusion::Failed, Conclusion::Failed),
        (Liveness::EventuallyAlways(answered()), Conclusion::Failed, Conclusion::Failed),
    ];
    for (property, with_retries, with_a_loss) in properties {
        let mut query = Query::new(Settings::default());
        query.liveness.push(property);
        assert_eq!(query.run(&system(1))?.conclusion, Conclusion::Passed);
        assert_eq!(query.run(&system(2))?.conclusion, with_retries);
        query.losses = Some(1);
        assert_eq!(query.run(&system(1))?.conclusion, with_a_loss);
    }
    Ok(())
}

fn failures(state: &State) -> Result<(), QueryError> {
    let settings = Settings::default().invariant(before_round(1)).invariant(before_round(2));
    let findings = keep_going(&settings, |settings| everyorder::search::bfs(state, settings));
    assert_eq!((findings.failures.len(), findings.rest.verdict), (2, Verdict::Exhausted));

    let mut query = Query::new(settings);
    query.keep_going = true;
    assert_eq!(query.run(state)?.failures().count(), 2);
    query.assumptions.push(before_round(2));
    assert_eq!(query.run(state)?.failures().count(), 1);
    Ok(())
}

/// Only the third system has a third round.
fn systems() -> Result<(), QueryError> {
    let mut query = Query::new(Settings::default().invariant(before_round(2)).max_states(40_000));
    query.strategy = Strategy::Auto;
    let drawn = |turn: Turn| [1, 2, 3].get(turn.system).copied().map(system);
    let report = query.run_systems(&system(1), &mut |turn, adapt| {
        let mut query = query.clone();
        adapt(&mut query);
        Some(query.run(&drawn(turn)?))
    })?;
    assert_eq!(report.conclusion, Conclusion::Failed);

    let mut allocation = Allocation::new(40_000);
    let mut exhausted = Vec::new();
    while let Some(turn) = allocation.next_turn() {
        let Some(system) = drawn(turn) else {
            allocation.skip();
            continue;
        };
        let mut query = Query::new(Settings::default());
        turn.apply(&mut query);
        let report = query.run(&system)?;
        exhausted.extend((report.results.verdict == Verdict::Exhausted).then_some(turn.system));
        allocation.record(turn, &report);
    }
    assert_eq!(exhausted, [0, 1, 2]);
    Ok(())
}

fn checks() {
    let lock = || Check::of(&LEASES, Options::default());
    lock().strict().assert_ok();
    lock().drift(Drift::percent(10)).keep_going().assert_violates("one holder");
    lock().strategy(Strategy::Auto, 1).max_states(40_000).assert_ok();

    let once =
        || Check::new(requests(1, 1).leads_to(Predicate::always(), answered()).eventually_always(answered()));
    once().lose(0).deadlock().can_finish().livelock().eventually_always().assert_ok();
    assert_eq!(once().lose(1).run().conclusion(), Conclusion::Failed);
    let report = Check::new(requests(1, 3).assume(before_round(2))).checkpoint("check").run();
    assert!(report.is_ok() && report.left_out().contains(&Omission::Assumed("before round 2".to_owned())));
}
