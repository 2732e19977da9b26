//! Runs every strategy and reduction on a system, and compares it with the [judge of safety](super::safety).

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use framework::linearizability::Monitor;
use framework::testing::{Local, Predicate, StepPredicate, View};
use search::{Budget, Query, Reduction, Report, Results, Settings, State, Stats, Strategy, Target, Verdict};
use search_tests::dice::Dice;
use search_tests::disk::with_interruptions;
use search_tests::processes::in_processes;
use search_tests::results::{fingerprint, report};
use search_tests::sample::Doing;
use search_tests::times::check_times;

use super::case::Case;
use super::claims::{Observable, Sight};
use super::enumerator::{Event, Input};
use super::generator::Feature::{self, *};
use super::graph::Graph;
use super::nodes::Flag;
use super::safety::{Answer, Finding, Question, leads};
use super::{Tally, name};

/// A kind of search.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Search {
    Plain,
    WithoutCommutation,
    WithBudget(u64),
    Reduced { symmetry: bool },
    Symmetric,
    Walks(Strategy),
    KeepGoing(Strategy),
}

/// A way to run a search, which must not change its results.
#[derive(Clone, Copy, Debug)]
enum Way {
    Threads(usize),
    Disk,
    Processes(usize),
}

/// A state as predicates have seen it: the nodes, the history variable, and whether it was while all leases held.
pub(super) type Seen = BTreeSet<(Sight, u8, bool)>;

fn note(seen: &mut Seen, sight: Sight, history: u8, leases_hold: bool) {
    seen.extend([(sight.clone(), history, false), (sight, history, leases_hold)]);
}

impl Question {
    pub(super) fn query(&self, case: &Case) -> Query {
        let program = case.setup.program;
        let mut query = case.query();
        let settings = &mut query.settings;
        let predicates = |kind: &str, claims: &[super::Claim]| -> Vec<Predicate> {
            (0..).zip(claims).map(|(number, it)| it.predicate(program, &format!("{kind} {number}"))).collect()
        };
        for (number, claim) in self.never.iter().enumerate() {
            settings.invariants.push(claim.negation(program, &format!("never {number}")));
        }
        for (number, &claims) in self.never_steps.iter().enumerate() {
            settings.step_invariants.push(StepPredicate::new(format!("step {number}"), move |step| {
                (!leads(program, claims, step.before, step.after)).into()
            }));
        }
        settings.monitors.extend(self.never_late.map(|claim| {
            case.setup
                .history()
                .invariant("late", move |it, view| (*it == 0 || !claim.holds(program, view)).into())
        }));
        settings.monitors.extend(self.is_monitored.then(|| Monitor::linearizable(Flag)));
        settings.goals = predicates("goal", &self.goals);
        settings.prunes = predicates("prune", &self.prunes);
        settings.stuck = self.ends.as_ref().map(|ends| predicates("end", ends));
        settings.max_depth = self.max_depth;
        settings.max_goal_states = 10_000;
        query
    }
}

fn finding(verdict: &Verdict) -> Option<Finding> {
    let number = |name: &str| name.rsplit(' ').next().unwrap().parse().unwrap();
    Some(match verdict {
        Verdict::Exhausted | Verdict::BudgetSpent(_) => return None,
        Verdict::HandlerPanicked(fault) if fault.problem.contains("fragile") => Finding::Panic,
        Verdict::Violated { invariant, .. } => match invariant.split(' ').next() {
            Some("never") => Finding::Violation(number(invariant)),
            Some("step") => Finding::StepViolation(number(invariant)),
            Some("late") => Finding::LateViolation,
            _ => Finding::StaleRead,
        },
        Verdict::Stuck { .. } => Finding::Deadlock,
        Verdict::GoalFound { goal } => Finding::Goal(number(goal)),
        other => panic!("unexpected verdict: {other}"),
    })
}

fn is_of_liveness(results: &Results) -> bool {
    results.coverage.commutation.contains("liveness")
}

/// A question about a system, with the enumerator's answer.
pub(super) struct Comparison<'a> {
    case: &'a Case,
    question: &'a Question,
    pub(super) answer: Answer,
    pub(super) starts: Vec<State>,
    pub(super) seen: Arc<Mutex<Seen>>,
    /// Those of the plain search.
    digests: OnceCell<Vec<u64>>,
}

/// Compares a plain search for each question, and every other search for one of them. The first question must be open.
pub(super) fn compare(case: &Case, questions: &[Question], dice: &mut Dice, tally: &mut Tally) {
    if case.cannot_start() {
        let verdict = case.query().run(&&case.starts[..]).unwrap().results.verdict;
        return assert!(matches!(verdict, Verdict::Refused { .. }), "every start is excluded: {verdict}");
    }
    let comparisons: Vec<Comparison<'_>> = questions.iter().map(|it| Comparison::new(case, it)).collect();
    let mut searches = vec![
        Search::Reduced { symmetry: dice.once_in(2) },
        Search::Symmetric,
        Search::KeepGoing(Strategy::Bfs),
    ];
    if case.is_countable() {
        let budget = case.graph.starts as u64 + dice.roll() % (case.graph.worlds.len() as u64 + 1);
        searches.push(dice.pick(&[Search::WithoutCommutation, Search::WithBudget(budget)]));
    }
    if case.starts.len() == 1 {
        searches[2] = Search::KeepGoing(dice.pick(&[Strategy::Bfs, Strategy::Bfs, Strategy::Random]));
        searches.extend([Strategy::Random, Strategy::Guided, Strategy::Auto].map(Search::Walks));
    }
    let mut ways = vec![Way::Threads(2), Way::Disk];
    for comparison in comparisons.iter().rev() {
        let count = if comparison.question.is_open { ways.len() } else { dice.below(3).into() };
        comparison.compare(Search::Plain, &ways.drain(..count).collect::<Vec<_>>(), dice, tally);
    }
    for search in searches {
        let mut comparison = comparisons.last().unwrap();
        let query = comparison.query(search, dice);
        if query.validate().is_err() || !query.keep_going && dice.once_in(2) {
            comparison = &comparisons[0];
        }
        let threads = Way::Threads(dice.pick(&[2, 3, 8]));
        let processes = Way::Processes(dice.pick(&[1, 2, 3, 7]));
        let way = match search {
            Search::Walks(_) | Search::KeepGoing(_) => threads,
            _ => dice.pick(&[threads, processes, Way::Disk]),
        };
        comparison.compare(search, dice.once_in(16).then_some(way).as_slice(), dice, tally);
    }
    if case.starts.len() == 1 {
        comparisons.iter().for_each(|comparison| comparison.compare_default(dice, tally));
    }
    // Few systems have these and can be reduced, so each of them is.
    if case.has(History) || case.setup.actions.iter().any(|action| action.budget.is_some()) {
        comparisons[0].compare(Search::Reduced { symmetry: false }, &[], &mut Dice::new(0), tally);
    }
}

/// Compares only a reduced search.
pub(super) fn compare_reduced(case: &Case, question: &Question, tally: &mut Tally) {
    let search = Search::Reduced { symmetry: false };
    Comparison::new(case, question).compare(search, &[], &mut Dice::new(0), tally);
}

/// Returns the report of each process.
fn run(query: &Query, starts: &[State], way: Way, dice: &mut Dice) -> Vec<Report> {
    let changed = |change: &dyn Fn(&mut Query)| {
        let mut query = query.clone();
        change(&mut query);
        query.run(&starts).unwrap()
    };
    match way {
        Way::Threads(count) => vec![changed(&|query| query.settings.threads = Some(count))],
        Way::Processes(count) => in_processes(count, |_, peers| {
            let peers = Arc::new(peers);
            let report = changed(&|query| query.peers = Some(Arc::clone(&peers)));
            let shares = report.details.shares.iter().map(|share| share.states);
            assert!(query.reduce || shares.sum::<u64>() == report.results.stats.states);
            report
        }),
        Way::Disk => {
            // A reduced search keeps its states in memory.
            let settings = Settings { max_memory: query.reduce.then_some(1 << 30), ..query.settings.clone() };
            let times = dice.pick(&[1, 1, 1, 1, 1, 1, 2, usize::MAX]);
            vec![with_interruptions(&settings, dice, times, |settings, disk| {
                changed(&|query| {
                    query.settings = settings.clone();
                    query.disk = Some(disk.clone());
                })
            })]
        }
    }
}

impl<'a> Comparison<'a> {
    pub(super) fn new(case: &'a Case, question: &'a Question) -> Self {
        let starts = match question.is_fragile {
            true => vec![State::initial(&case.setup.system(true)).unwrap()],
            false => case.starts.clone(),
        };
        Self {
            case,
            question,
            answer: question.judge(case),
            starts,
            seen: Arc::default(),
            digests: OnceCell::new(),
        }
    }

    /// Checks a search with one thread in memory, and that it has the same results in other ways.
    fn compare(&self, search: Search, ways: &[Way], dice: &mut Dice, tally: &mut Tally) {
        let _doing = Doing(&|| format!("{search:?} of {:?}", self.question));
        let query = self.query(search, dice);
        // Such a search lists its step invariants as not checked.
        if query.settings.symmetry
            && !query.settings.step_invariants.is_empty()
            && !self.case.has(Duplicating)
        {
            return;
        }

        let alone = query.run(&&self.starts[..]).unwrap();
        let only_reorders = |results: &Results| {
            let ends = results.trace.as_ref().map(|trace| self.case.follow(trace).1).unwrap_or_default();
            ends.iter().any(|end| !self.case.graph.stands_still(*end))
        };
        // The search for liveness counts no choices as depth or as states, so within a limit it may get further than a plain one.
        let is_limited = matches!(search, Search::WithBudget(_))
            || self.question.max_depth.is_some() && self.answer.findings.is_empty();
        let gets_further = is_limited && !query.reduce && self.case.has(Choices);
        let has_other_steps = self.case.has(Duplicating) || self.case.setup.crashes > 0 || gets_further;
        let mut searches = alone.earlier.iter().chain([&alone.results]);
        if searches.any(|results| is_of_liveness(results) && (has_other_steps || only_reorders(results))) {
            return self.check_with_debts(&query, &alone, tally);
        }

        self.check(search, &query, &alone, tally);
        let Stats { digests, represented, .. } = &alone.results.stats;
        if matches!(search, Search::Plain | Search::WithoutCommutation) {
            assert_eq!(self.digests.get_or_init(|| digests.clone()), digests);
        }
        let drops_steps = query.settings.symmetry && !query.settings.step_invariants.is_empty();
        for way in ways.iter().filter(|way| !(drops_steps && matches!(way, Way::Processes(_)))) {
            let text = if query.reduce || query.settings.symmetry { report } else { fingerprint };
            for other in run(&query, &self.starts, *way, dice) {
                assert_eq!(text(&other.results), text(&alone.results), "{way:?}");
                assert_eq!(other.details.reduction, alone.details.reduction, "{way:?}");
                assert_eq!(&other.results.stats.represented, represented, "{way:?}");
            }
            tally.count(format!("way: {}", name(way)));
        }
    }

    /// Checks that `auto` without a limit decides what the plain search does, with a trace that is no longer.
    fn compare_default(&self, dice: &mut Dice, tally: &mut Tally) {
        let _doing = Doing(&|| format!("the default search of {:?}", self.question));
        let mut query = self.query(Search::Plain, dice);
        query.settings.minimize = false;
        let plain = query.run(&&self.starts[..]).unwrap();

        query.strategy = Strategy::Auto;
        let auto = query.run(&&self.starts[..]).unwrap();
        assert_eq!(auto.conclusion, plain.conclusion, "{auto}");

        let length = |report: &Report| report.results.trace.as_ref().map(|trace| trace.events.len());
        assert!(length(&auto) <= length(&plain), "{auto}");
        if auto.results.trace.is_some() && !is_of_liveness(&auto.results) {
            self.check_trace(&query, &auto.results, tally);
        }
        tally.count(format!("default: {:?}", auto.conclusion));
    }

    fn query(&self, search: Search, dice: &mut Dice) -> Query {
        let mut query = self.question.query(self.case);
        query.settings.minimize = dice.once_in(2);
        match search {
            Search::Plain => {}
            Search::WithoutCommutation => query.settings.commutation = false,
            Search::WithBudget(states) => query.settings.max_states = Some(states),
            Search::Symmetric => query.settings.symmetry = true,
            Search::Reduced { symmetry } => {
                query.reduce = true;
                query.settings.symmetry = symmetry;
            }
            Search::Walks(strategy) | Search::KeepGoing(strategy) => {
                query.strategy = strategy;
                query.keep_going = search == Search::KeepGoing(strategy);
                let is_hunt = self.answer.first().is_some() && !query.keep_going;
                // Walks take short cuts only after their first steps, and those are hardest for a duplicate that cancels a timer.
                let is_long = self.case.has(Duplicating) && self.case.has(Cancels) && self.question.is_open;
                query.settings.max_states = match strategy {
                    Strategy::Bfs => None,
                    Strategy::Random if is_long => Some(2_500),
                    _ => Some(if is_hunt || is_long { 800 } else { 100 }),
                };
            }
        }
        if self.question.is_open {
            self.record_sights(&mut query.settings);
        }
        query
    }

    /// Adds an invariant that always holds, and notes what it sees.
    pub(super) fn record_sights(&self, settings: &mut Settings) {
        self.seen.lock().unwrap().clear();
        let seen = Arc::clone(&self.seen);
        let Case { excluded, setup, .. } = self.case;
        let (excluded, program) = (*excluded, setup.program);
        let is_overdue = Predicate::never().while_leases_hold();
        let record = move |history: u8, view: &View<'_>| {
            if !excluded.is_some_and(|claim| claim.holds(program, view)) {
                let leases_hold = !program.is_timed() || !is_overdue.check(view).is_ok();
                note(&mut seen.lock().unwrap(), view.sight(), history, leases_hold);
            }
            true
        };
        match program.has(History) {
            true => settings
                .monitors
                .push(setup.history().invariant("noted", move |it, view| record(*it, view).into())),
            false => settings.invariants.push(Predicate::holds("noted", move |view| record(0, view))),
        }
    }

    /// Checks a report whose search for violations has left deadlock open, for example because a duplicate need not arrive.
    fn check_with_debts(&self, query: &Query, report: &Report, tally: &mut Tally) {
        let Self { case, question, answer, .. } = self;
        let is_complete = query.strategy == Strategy::Bfs && query.settings.max_states.is_none();
        assert!(!is_complete || query.keep_going || answer.findings.is_empty(), "{report}");

        let (late, others): (Vec<&Results>, Vec<_>) =
            report.earlier.iter().chain([&report.results]).partition(|results| is_of_liveness(results));
        others.iter().for_each(|results| self.check_trace(query, results, tally));

        let Some(trace) = &late[0].trace else { return tally.count("debts beyond the limit") };
        assert!(matches!(late[0].verdict, Verdict::Stuck { .. }), "{report}");
        let (states, _) = case.follow_in(case.with_all_crashes(), trace);
        let last = states.last().unwrap().view();
        assert!(!question.ends.iter().flatten().any(|end| end.holds(case.setup.program, &last)), "{report}");

        let Some(graph) = Graph::for_liveness(case, None) else {
            return tally.count("too many debts");
        };
        let is_it = |state: usize| graph.worlds[state].sight() == last.sight() && graph.is_at_rest(state);
        assert!((0..graph.worlds.len()).any(is_it), "it is not a deadlock: {report}");
        tally.count("deadlock without duplicates");
    }

    fn check(&self, search: Search, query: &Query, report: &Report, tally: &mut Tally) {
        let Self { case, answer, .. } = self;
        let results = &report.results;
        let found = finding(&results.verdict);
        report.earlier.iter().chain([results]).for_each(|results| self.check_trace(query, results, tally));
        let is_complete = match results.verdict {
            Verdict::BudgetSpent(Budget::States | Budget::Probes) => {
                assert!(query.settings.max_states.is_some());
                false
            }
            Verdict::BudgetSpent(budget) => {
                assert!(budget == Budget::Depth && query.settings.max_depth.is_some());
                !query.strategy.samples()
            }
            _ => found.is_none(),
        };
        let earlier = report.earlier.iter().filter_map(|results| finding(&results.verdict));
        // After a panic, `keep_going` no longer looks for deadlocks.
        if is_complete && (!query.keep_going || self.question.ends.is_none()) {
            assert_eq!(BTreeSet::from_iter(earlier), answer.findings.keys().copied().collect(), "{report}");
        }
        if self.question.is_open {
            self.check_sights(is_complete);
        }
        match search {
            Search::Plain | Search::WithoutCommutation if case.is_countable() => self.check_counts(results),
            Search::WithBudget(states) => self.check_budget(states, results),
            Search::Symmetric if case.is_countable() => self.check_symmetry(results, tally),
            Search::Reduced { symmetry: false } if is_complete => self.check_reduction(report, tally),
            Search::Walks(strategy) if answer.first().is_some() => {
                tally.count(format!("{strategy}: {}", if found.is_some() { "found" } else { "missed" }));
            }
            Search::KeepGoing(_) => {
                assert!(found.is_none(), "{report}");
                tally.count(format!("keep going: {} failures", report.earlier.len().min(2)));
            }
            _ => {}
        }
        if search == Search::Plain {
            tally.count(format!("safety: {}", found.map_or(results.verdict.word().to_owned(), name)));
        }
        tally.count("safety searches");
    }

    pub(super) fn expected_sights(&self) -> Seen {
        let program = self.case.setup.program;
        let worlds = self.answer.depths.keys().map(|state| &self.case.graph.worlds[*state]);
        let mut expected = Seen::new();
        for world in worlds.filter(|world| !self.case.excludes(world)) {
            note(
                &mut expected,
                world.sight(),
                world.history,
                world.timings.leases_may_hold(program, world.queues()),
            );
        }
        expected
    }

    fn check_sights(&self, is_complete: bool) {
        let expected = self.expected_sights();
        let seen = self.seen.lock().unwrap().clone();
        assert_eq!(seen.difference(&expected).next(), None, "the engine sees an unreachable state");
        assert_eq!(
            expected.difference(&seen).next().filter(|_| is_complete),
            None,
            "the engine misses a state"
        );
    }

    fn check_counts(&self, results: &Results) {
        let Self { case, question, answer, .. } = self;
        let (first, last) = answer.first().unzip();
        let last = last.unwrap_or(u32::MAX);
        assert_eq!(finding(&results.verdict), first);
        assert!(
            first.is_some() || answer.is_cut == (results.verdict != Verdict::Exhausted),
            "{}",
            results.verdict
        );
        assert_eq!(results.stats.levels, answer.levels(last));
        assert_eq!(results.stats.states, results.stats.levels.iter().sum::<u64>());

        let mut pruned: BTreeMap<String, u64> = BTreeMap::new();
        let mut goals = Vec::new();
        for (&state, _) in answer.depths.iter().filter(|(_, depth)| **depth <= last) {
            let world = &case.graph.worlds[state];
            match (question.findings_in(case, world).first(), question.prune_of(case, state)) {
                _ if case.excludes(world) => {}
                (Some(Finding::Goal(_)), _) if matches!(first, Some(Finding::Goal(_))) => {
                    goals.push(world.whole())
                }
                (None, Some(number)) => *pruned.entry(format!("prune {number}")).or_default() += 1,
                _ => {}
            }
        }
        let counted =
            results.coverage.prunes.iter().filter(|(name, count)| name.starts_with("prune") && *count > 0);
        assert_eq!(counted.cloned().collect::<BTreeMap<_, _>>(), pruned);
        let mut found: Vec<_> = results.goal_states.iter().map(|state| state.view().whole()).collect();
        found.sort();
        goals.sort();
        assert_eq!(found, goals);
        assert!(
            results.goal_states.iter().all(|it| it.depth() == last && it.history().len() == last as usize)
        );
    }

    fn check_budget(&self, budget: u64, results: &Results) {
        let levels = self.answer.levels(self.answer.first().map_or(u32::MAX, |(_, level)| level));
        let total = levels.iter().sum();
        // Every start is checked, even a deeper one that comes after the budget is spent.
        let least = budget.min(total);
        assert!((least..least + self.case.graph.starts as u64).contains(&results.stats.states));
        assert!(budget < total || results.verdict != Verdict::BudgetSpent(Budget::States));
        let (_, complete) = results.stats.levels.split_last().unwrap();
        assert_eq!(complete, &levels[..complete.len()]);
    }

    fn check_symmetry(&self, results: &Results, tally: &mut Tally) {
        let Self { case, question, answer, .. } = self;
        assert_eq!(
            results.stats.represented,
            answer.levels(answer.first().map_or(u32::MAX, |(_, level)| level))
        );
        let is_on = !results.coverage.symmetry.starts_with("off");
        let obstacles: [Feature; 5] = [History, Assumption, Prune, Switches, TwoTypes];
        let are_alike = case.has(Symmetry)
            && servers_start_with_equally_many_notes(case)
            && !obstacles.iter().any(|feature| case.has(*feature))
            && case.setup.actions.iter().all(|action| action.budget.is_none())
            && case.starts[0].depth() == 0
            && case.graph.starts == 1
            && question.is_open;
        assert!(is_on || !are_alike, "{}", results.coverage.symmetry);
        assert!(!(is_on && case.has(TwoTypes) && case.setup.program.servers == 2));
        if results.stats.represented != results.stats.levels {
            tally.count("symmetry saves states");
        }
    }

    fn check_reduction(&self, report: &Report, tally: &mut Tally) {
        let worlds = self.answer.depths.keys().map(|state| &self.case.graph.worlds[*state]);
        let tuples: ahash::AHashSet<_> =
            worlds.map(|world| (&world.nodes, world.history, world.crashes, world.restarts)).collect();
        if let Some(Reduction::On { tuples: counted, .. }) = report.details.reduction
            && self.case.is_countable()
        {
            // A crash in `recover` that sends nothing of use only spends budgets, so the search may leave it out.
            let mut steps = self.case.graph.edges.iter().flatten().map(|(step, _)| step.event);
            let least = match steps.any(|event| event.input == Input::Restart && event.is_crash()) {
                true => ahash::AHashSet::from_iter(tuples.iter().map(|(nodes, ..)| nodes)).len(),
                false => tuples.len(),
            };
            assert!((least..=tuples.len()).contains(&(counted as usize)), "{counted} tuples");
            if report.results.stats.states < self.answer.depths.len() as u64 {
                tally.count("reduction saves states");
                if self.case.has(History) {
                    tally.count("reduction saves states with a history");
                }
                if self.case.setup.actions.iter().any(|action| action.budget.is_some()) {
                    tally.count("reduction saves states with a budget");
                }
            }
        }
    }

    /// Checks that a finding is one of the enumerator's, and that its trace leads there and is as short as promised.
    fn check_trace(&self, query: &Query, results: &Results, tally: &mut Tally) {
        let Self { case, question, answer, .. } = self;
        let Some(found) = finding(&results.verdict) else { return assert!(results.trace.is_none()) };
        let trace = results.trace.as_ref().unwrap();
        let _doing = Doing(&|| format!("{}: {:#?}", results.verdict, trace.events));
        let (states, ends) = case.follow(trace);
        let last = states.last().unwrap();
        let is_shown = |&end: &usize| match found {
            Finding::Panic => {
                let event = Event::of(trace.events.last().unwrap());
                case.graph.edges[end].iter().any(|(step, _)| step.event == event && step.panics)
            }
            Finding::Deadlock => question.is_deadlock(case, end),
            Finding::StepViolation(number) => {
                let before = states[states.len() - 2].view();
                leads(case.setup.program, question.never_steps[number], &before, &last.view())
            }
            _ => question.findings_in(case, &case.graph.worlds[end]).contains(&found),
        };
        assert!(ends.iter().any(is_shown), "the trace ends elsewhere");
        assert!(
            !states
                .iter()
                .any(|it| case.excluded.is_some_and(|claim| claim.holds(case.setup.program, &it.view())))
        );
        if let Verdict::HandlerPanicked(fault) = &results.verdict {
            let error = last.step(trace.events.last().unwrap(), &query.settings.delivery).unwrap_err();
            assert_eq!(error.to_string(), fault.to_string());
        }

        let depth = trace.start.depth() + trace.found_len as u32 + u32::from(found == Finding::Deadlock);
        assert!(trace.events.len() <= trace.found_len);
        if let Some(max) = question.max_depth.filter(|max| depth > *max) {
            // The search of liveness, which settles some deadlocks, counts neither choices nor crashes in `init`.
            let handlers =
                trace.events.iter().map(Event::of).filter(|it| !matches!(it.input, Input::Choice(_)));
            let steps = handlers.skip_while(|it| it.input == Input::Restart && it.is_crash()).count();
            assert!(found == Finding::Deadlock && steps < max as usize && steps < trace.found_len);
            tally.count("deadlock beyond the depth in events");
        } else {
            let level = *answer.findings.get(&found).expect("the enumerator has no such finding");
            if query.strategy == Strategy::Bfs && !query.reduce && !case.has(Clients) {
                assert_eq!(depth, level);
            }
        }
        if query.settings.minimize && case.excluded.is_none() {
            assert!(search::is_one_minimal(trace, &Target::new(&results.verdict, &query.settings)));
        }
        // Walks do not decode what is persisted, so they may take a repeated write of an undecodable value for a change.
        if case.is_countable() && !case.has(History) && !(case.has(Attributes) && query.strategy.samples()) {
            // A crash in `recover` may only use up a restart.
            let mut steps = states.windows(2).zip(&trace.events);
            let changes = |(pair, event): (&[State], _)| {
                !pair[0].is_same_state(&pair[1]) || found == Finding::Deadlock && Event::of(event).is_crash()
            };
            assert!(steps.all(changes), "a step changes nothing");
        }
        if case.setup.program.is_timed() {
            check_times(results, &query.settings);
        }
        if !case.has(Attributes) {
            check_bytes(&self.starts[0], last);
        }
    }
}

/// Checks that every node comes back from its bytes, with its open choice and its spent budgets.
fn check_bytes(start: &State, state: &State) {
    for node in 0..state.addresses().len() {
        let bytes = state.local(node).encode().unwrap();
        let rebuilt: Local = start.local(node).unstarted().rebuild(&bytes).unwrap();
        assert_eq!((&rebuilt.timers, rebuilt.encode()), (&state.local(node).timers, Ok(bytes)));
    }
}

/// A server's limit on sends can cut its broadcast short, and so favour the first receiver even in a symmetric program.
fn servers_start_with_equally_many_notes(case: &Case) -> bool {
    let servers = case.setup.program.servers;
    let notes = case.graph.worlds[0].network.iter().filter(|message| message.from < servers);
    let count = |server| notes.clone().filter(|message| message.to == server).count();
    (1..servers).all(|server| count(server) == count(0))
}
