//! The breadth-first search of a stage: the bound on its work, and its use of the reduction.
//!
//! The reduction only decides what the plain search would leave open, or proves sooner that it would find nothing. So goal
//! states and shortest counterexamples stay those of the plain search.

use search::{Budget, Query, QueryError, Report, Settings, State, Verdict};

/// The result that a stage needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Need {
    /// A goal state.
    Goal,
    /// A verdict on all states: a spent budget is inconclusive.
    Decision,
    /// No violation within the budget.
    Budget,
    /// The same for a reduced search alone, which is meant to exhaust a small system.
    ReducedBudget,
}

/// The steps of all walks that continue towards a goal after the budget of states is spent.
pub(crate) const WALK_STEPS: u64 = 100_000;

/// The handler calls that a stage may make for each state of its budget, and at least.
const CALLS_PER_STATE: u64 = 3;
const CALLS_MIN: u64 = 500_000;

/// The least limit where reaching it costs points.
const CALLS_MIN_TO_FAIL: u64 = 5_000_000;

/// The parts of its budgets that a stage gives to a reduced search before and after the plain one. A reduced state costs about
/// ten plain ones.
const SHARE_BEFORE: u64 = 25;
const SHARE_AFTER: u64 = 4;

/// Returns the handler calls that a stage may make.
pub(crate) fn handler_calls(settings: &Settings, need: Need) -> u64 {
    let least =
        if matches!(need, Need::Budget | Need::ReducedBudget) { CALLS_MIN } else { CALLS_MIN_TO_FAIL };
    settings.max_states.unwrap_or(u64::MAX).saturating_mul(CALLS_PER_STATE).max(least)
}

/// Returns the memory for a search after which the stage passes, or continues in another way. The limit of the process is on its address space, of
/// which growing tables take up to four times their size, so with the whole budget the process might die first.
pub(crate) fn modest_memory(settings: &Settings) -> Option<u64> {
    let granted = granted_memory().unwrap_or(u64::MAX);
    settings.max_memory.map(|bytes| (bytes / 3).min(granted / 4))
}

/// Returns the resident memory that a grader allows each test, in bytes.
pub(crate) fn resident_limit() -> Option<u64> {
    std::env::var("TESTKIT_MEMORY").ok()?.parse::<u64>().ok()?.checked_mul(1 << 20)
}

/// Returns the least limit that this process has inherited, on its resident memory or on its address space.
pub(crate) fn granted_memory() -> Option<u64> {
    resident_limit().into_iter().chain(host::os::memory::address_space().hard).min()
}

/// Searches. The result depends on no clock.
pub(crate) fn search(starts: &[State], settings: &Settings, need: Need) -> Result<Report, QueryError> {
    let calls = handler_calls(settings, need);
    if need == Need::ReducedBudget {
        return query(settings.clone(), true, calls).run(&starts);
    }

    let reduced = |share: u64| {
        // All depths include those of the stage.
        let max_states = settings.max_states.map(|states| states / share);
        query(Settings { max_states, max_depth: None, ..settings.clone() }, true, calls / share).run(&starts)
    };
    let before =
        (need == Need::Budget && settings.max_depth.is_none()).then(|| reduced(SHARE_BEFORE)).transpose()?;
    let before = match before {
        // A second search would hang or die again.
        Some(report)
            if matches!(
                report.results.verdict,
                Verdict::Exhausted | Verdict::HandlerHung(_) | Verdict::HandlerDied(_)
            ) =>
        {
            return Ok(report);
        }
        before => before,
    };
    let plain = query(settings.clone(), false, calls).run(&starts)?;
    let Verdict::BudgetSpent(budget) = plain.results.verdict else { return Ok(plain) };
    let after = (need == Need::Decision && matches!(budget, Budget::States | Budget::Memory))
        .then(|| reduced(SHARE_AFTER))
        .transpose()?;
    Ok(before.or(after).filter(|report| decides(report, settings)).unwrap_or(plain))
}

/// Returns a query that has only the limits of a stage.
fn query(settings: Settings, reduce: bool, calls: u64) -> Query {
    let mut query = Query::new(settings);
    query.reduce = reduce;
    query.max_handler_calls = Some(calls);
    query.settings.max_states.get_or_insert(u64::MAX);
    query
}

/// Returns whether a reduced search, which has no depth limit, is exhausted or has a finding within the depth of the stage.
fn decides(report: &Report, settings: &Settings) -> bool {
    let Some(trace) = &report.results.trace else { return report.results.verdict == Verdict::Exhausted };
    settings.max_depth.is_none_or(|max| trace.start.depth() as usize + trace.events.len() <= max as usize)
}

#[cfg(test)]
mod tests {
    use framework::testing::{Predicate, StepPredicate, System};
    use framework::{Address, Context, Node};
    use serde::{Deserialize, Serialize};

    use super::*;

    /// Counts up to `last` by messages to itself, and answers each of `chatter` others with one that does nothing.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Counter {
        count: i32,
        last: i32,
        chatter: i32,
    }

    impl Node for Counter {
        type Message = i32;
        type Timer = ();

        fn init(&mut self, ctx: &mut Context<i32, ()>) {
            (-self.chatter..=0).for_each(|number| ctx.send(ctx.address(), number));
        }

        fn on_message(&mut self, from: Address, number: i32, ctx: &mut Context<i32, ()>) {
            if (-self.chatter..0).contains(&number) {
                ctx.send(from, number - self.chatter);
            } else if number == self.count && number < self.last {
                self.count += 1;
                ctx.send(from, self.count);
            }
        }

        fn on_timer(&mut self, (): (), _: &mut Context<i32, ()>) {}
    }

    fn start(last: i32, chatter: i32) -> [State; 1] {
        let mut system = System::new();
        system.add(Address::server(1), Counter { count: 0, last, chatter }).unwrap();
        [State::initial(&system).unwrap()]
    }

    #[test]
    fn a_chatty_design_is_decided() {
        let verdict = |settings: &Settings, need| {
            search(&start(10, 20), settings, need).unwrap().results.verdict.word()
        };
        let settings = Settings::default().max_states(1_000);
        assert_eq!(verdict(&settings, Need::Goal), "budget-states");
        assert_eq!(verdict(&settings, Need::Decision), "exhausted");
        assert_eq!(verdict(&settings, Need::Budget), "exhausted");
        assert_eq!(verdict(&settings.clone().max_states(50), Need::ReducedBudget), "exhausted");
        let settings =
            settings.invariant(Predicate::for_each("low", |_, node: &Counter| (node.count < 10).into()));
        assert_eq!(verdict(&settings, Need::Decision), "violated");
        assert_eq!(verdict(&settings, Need::Budget), "violated");
        assert_eq!(verdict(&settings.clone().max_depth(10), Need::Decision), "violated");
        // An invariant need not hold beyond the depth of its stage.
        assert_eq!(verdict(&settings.max_depth(9), Need::Decision), "budget-states");
    }

    #[test]
    fn symmetry_checks_step_invariants() {
        let settings = Settings { symmetry: true, ..Settings::default() };
        let settings = settings.step_invariant(StepPredicate::new("none", |_| false.into()));
        for need in [Need::Goal, Need::Decision, Need::Budget] {
            assert_eq!(search(&start(1, 0), &settings, need).unwrap().results.verdict.word(), "violated");
        }
    }

    #[test]
    fn a_misspelt_address_is_refused() {
        let mut settings = Settings::default();
        settings.delivery.partition([&[framework::Address::numbered("sever", 1)][..]]);
        let verdict = search(&start(1, 0), &settings, Need::Goal).unwrap().results.verdict;
        let Verdict::Refused { reason } = verdict else { panic!("{verdict}") };
        assert!(reason.contains("names `sever1`, but this system has no such node"), "{reason}");
    }

    #[test]
    fn a_narrow_deep_space_is_bounded_by_work() {
        let searched =
            search(&start(i32::MAX, 0), &Settings::default().max_states(150_000), Need::Budget).unwrap();
        assert!(searched.details.out_of_work);
        assert_eq!(searched.results.stats.states, 1_000);

        let mut query = query(Settings::default(), false, 5_000);
        query.liveness.push(search::Liveness::CanFinish(Predicate::always()));
        let results = query.run(&start(i32::MAX, 0)[0]).unwrap().results;
        assert_eq!((results.verdict.word(), results.stats.states), ("budget-states", 100));
    }
}
