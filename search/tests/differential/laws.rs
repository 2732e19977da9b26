//! Laws of whole queries: one that fails never becomes a pass by asking more or searching less, unless the pass names what it gave up.
//!
//! These need no enumerator. They test how a query combines its searches, also through `Check`.

use std::time::Duration;

use everyorder::{Check, Model};
use framework::linearizability::Monitor;
use framework::testing::{Guidance, Healing, Pace, Predicate, System, View};
use search::{
    Conclusion, Liveness, Obligation, ObligationKind as Kind, Omission, Query, Results, Status, Strategy,
    Unsearched,
};
use search_tests::dice::Dice;
use search_tests::sample::{Doing, systems};

use super::case::Case;
use super::claims::Observable;
use super::generator::Feature;
use super::nodes::Flag;
use super::program::FIRST_CLIENT;
use super::{Tally, name};

/// The budget of walks.
const STEPS: u64 = 150;

/// The options of `Check` that do not bound a search.
const OPTIONS: [&str; 5] = ["auto", "reduce", "symmetry", "keep_going", "accept_bound"];

/// The property that a question is about.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Property {
    Invariant,
    Deadlock,
    CanFinish,
    Livelock,
    LeadsTo,
    EventuallyAlways,
    Healing,
}

const PROPERTIES: [Property; 7] = {
    use Property::*;
    [Invariant, Deadlock, CanFinish, Livelock, LeadsTo, EventuallyAlways, Healing]
};

/// Something that is asked besides the property, and holds.
#[derive(Clone, Copy, Debug, PartialEq)]
enum More {
    Invariant,
    Goal,
    Liveness,
    HistoryInvariant,
    HistoryLiveness,
    Linearizability,
}

/// A query as plain data.
#[derive(Clone, Debug)]
struct Question {
    property: Property,
    /// The states in which its predicate holds, as a set of [codes](code).
    holds: u128,
    pace: Pace,
    /// Whether it leaves out the crashes of its system.
    is_calm: bool,
    more_crashes: u16,
    more: Option<More>,
    strategy: Strategy,
    reduce: bool,
    symmetry: bool,
    keep_going: bool,
    /// Whether the strategy is left to `Check`.
    is_default: bool,
    /// The place of the system among harmless drawn ones, if it is not the query's own.
    drawn: Option<usize>,
    max_states: Option<u64>,
    max_depth: Option<u32>,
    max_memory: Option<u64>,
    accept_bound: bool,
    is_check: bool,
}

/// The parts of a report that both `Query` and `Check` have.
struct Answer {
    conclusion: Conclusion,
    omissions: Vec<Omission>,
    obligations: Vec<Obligation>,
    results: Results,
}

/// Returns a number below 128 for a state. It also shows whether clients are between two commands, which depends on their pace.
fn code(view: &View<'_>) -> u8 {
    let is_idle = |client| {
        view.fields(client).is_some_and(|it| it.results.iter().flatten().count() == usize::from(it.mode))
    };
    let idle = u8::from(is_idle(FIRST_CLIENT)) + 2 * u8::from(is_idle(FIRST_CLIENT + 1));
    (view.summary() + 37 * idle) % 128
}

fn among(set: u128) -> Predicate {
    Predicate::holds("asked", move |view| set >> code(view) & 1 == 1)
}

impl Question {
    fn new(property: Property, holds: u128, pace: Pace) -> Self {
        let is_healing = property == Property::Healing;
        Self {
            property,
            holds,
            pace,
            is_calm: property == Property::CanFinish,
            more_crashes: 0,
            more: None,
            strategy: if is_healing { Strategy::Guided } else { Strategy::Bfs },
            reduce: false,
            symmetry: false,
            keep_going: false,
            is_default: false,
            drawn: None,
            max_states: is_healing.then_some(STEPS),
            max_depth: None,
            max_memory: None,
            accept_bound: is_healing,
            is_check: false,
        }
    }

    fn query(&self, case: &Case) -> Query {
        let (mut query, goal) = (case.query(), among(self.holds));
        let program = case.setup.program;
        match self.property {
            Property::Invariant => query.settings.invariants.push(goal),
            Property::Deadlock => query.settings.stuck = Some(vec![goal]),
            Property::CanFinish => query.liveness.push(Liveness::CanFinish(goal)),
            Property::Livelock => query.liveness.push(Liveness::Eventually(goal)),
            Property::LeadsTo => query.liveness.push(Liveness::LeadsTo(goal.not(), goal)),
            Property::EventuallyAlways => query.liveness.push(Liveness::EventuallyAlways(goal)),
            Property::Healing => {
                let healing = Healing::new("asked").until(move |view, _| goal.check(view));
                query.guidance = Guidance::default().with_healing(healing.within(Duration::from_millis(30)));
            }
        }
        let history = || case.setup.history();
        match self.more {
            None => {}
            Some(More::Invariant) => query.settings.invariants.push(Predicate::always()),
            Some(More::Goal) => query.reachable.push(Predicate::always()),
            Some(More::Liveness) => query.liveness.insert(0, Liveness::Eventually(Predicate::always())),
            Some(More::HistoryInvariant) => {
                query.settings.monitors.push(history().invariant("any", |_, _| true.into()))
            }
            Some(More::HistoryLiveness) => {
                let toggles = everyorder::HistoryVariable::new(false, |is_odd, _| *is_odd = !*is_odd);
                let is_odd = toggles.predicate("odd", |is_odd, _| (*is_odd).into());
                query.liveness.push(Liveness::LeadsTo(is_odd.clone(), is_odd));
            }
            Some(More::Linearizability) => query.settings.monitors.push(Monitor::linearizable(Flag)),
        }
        let settings = &mut query.settings;
        settings.prunes.extend(case.prune.map(|prune| prune.predicate(program, "prune")));
        let crashes = self.more_crashes + if self.is_calm { 0 } else { case.setup.crashes.into() };
        settings.faults.crashes(crashes);
        if self.is_calm && case.setup.asleep.is_none() {
            settings.faults.restarts(crashes);
        }
        (settings.max_states, settings.max_depth) = (self.max_states, self.max_depth);
        (settings.max_memory, settings.minimize) = (self.max_memory, false);
        settings.explain_missed = false;
        settings.symmetry = self.symmetry;
        query.keep_going = self.keep_going;
        let is_of_runs = !matches!(self.property, Property::Invariant | Property::Healing);
        query.losses = case.setup.losses.filter(|_| is_of_runs).map(u16::from);
        (query.strategy, query.reduce, query.accept_bound) = (self.strategy, self.reduce, self.accept_bound);
        query
    }

    /// Returns `None` if the options do not combine.
    fn ask(&self, case: &Case) -> Option<Answer> {
        let (query, mut system) = (self.query(case), case.setup.system(false));
        system.set_pace(self.pace);
        if self.is_check {
            return ask_check(&query, system, self.is_default);
        }
        query.validate().ok()?;
        let report = match self.drawn {
            None => query.run(&system),
            Some(place) => {
                let mut harmless = Query::new(case.setup.settings().max_depth(0));
                harmless.strategy = Strategy::Auto;
                let mut own = harmless.clone();
                (own.accept_bound, own.settings.max_states) = (true, self.max_states);
                own.run_drawn(Some(&system), &mut |turn, adapt| {
                    let mut query = [&harmless, &query][usize::from(turn.system == place)].clone();
                    adapt(&mut query);
                    if turn.system < 2 {
                        query.run(&system).map_err(Unsearched::Error)
                    } else {
                        Err(Unsearched::Absent)
                    }
                })
            }
        };
        let search::Report { conclusion, omissions, obligations, results, .. } = report.unwrap();
        Some(Answer { conclusion, omissions, obligations, results })
    }

    /// Returns a question that asks at least as much, or searches less. `first` is the search at the adaptive pace without a property.
    fn vary(&self, first: &Results, dice: &mut Dice) -> (Self, &'static str) {
        let mut other = Self { is_check: dice.once_in(8), ..self.clone() };
        if other.pace == Pace::Lazy {
            other.pace =
                dice.pick(&[Pace::Lazy, Pace::Adaptive, Pace::AdaptiveThenLazy, Pace::AdaptiveThenLazy]);
        }
        // Half of the limits let the first search end, so that only a later one reaches them.
        let is_late = dice.once_in(2);
        let mut near = |least: u64| if is_late { least + dice.roll() % 3 } else { dice.roll() % (least + 1) };
        let (states, depth) = (near(first.stats.states + 1), near(first.stats.depth.into()) + 1);
        let memory = first.stats.bytes * u64::from(2 + dice.below(14)) / 4;
        let kind = dice
            .pick(&["crashes", "property", "property", "strategy", "strategy", "states", "depth", "memory"]);
        // These have the most ways to go wrong.
        let kind = match self.property {
            Property::CanFinish if dice.once_in(2) => "crashes",
            Property::Deadlock if dice.once_in(4) => "history",
            _ => kind,
        };
        match kind {
            "history" => other.more = Some(More::HistoryLiveness),
            // A crash can multiply the states by thousands.
            "crashes" => (other.more_crashes, other.max_states) = (1, other.max_states.or(Some(20_000))),
            "property" => {
                use More::*;
                other.more = Some(dice.pick(&[
                    Invariant,
                    Goal,
                    Liveness,
                    HistoryInvariant,
                    HistoryLiveness,
                    HistoryLiveness,
                    Linearizability,
                ]));
            }
            "strategy" => {
                other.strategy = dice.pick(&[
                    Strategy::Bfs,
                    Strategy::Random,
                    Strategy::Guided,
                    Strategy::Auto,
                    Strategy::Auto,
                ]);
                other.reduce = other.strategy == Strategy::Bfs;
                other.max_states = Some(if other.strategy == Strategy::Auto { 20_000 } else { STEPS });
                other.drawn =
                    (other.strategy == Strategy::Auto && dice.once_in(2)).then(|| dice.below(2).into());
                other.is_check &= other.drawn.is_none();
            }
            "states" => other.max_states = Some(states.max(1)),
            "depth" => other.max_depth = Some(depth as u32),
            _ => other.max_memory = Some(memory),
        }
        other.accept_bound = dice.once_in(2) || other.drawn.is_some();
        (other, kind)
    }

    /// Checks that a pass of this question names what it gave up, given that the property does not hold.
    fn check_excuse(&self, pass: &Answer, needs_lazy_clients: bool) {
        let has = |is_it: fn(&Omission) -> bool| pass.omissions.iter().any(is_it);
        let is_asked = |it: &&Obligation| {
            it.name.contains("asked") && it.kind != Kind::Goal || it.kind == Kind::Deadlock
        };
        let (lazy, own): (Vec<&Obligation>, Vec<_>) =
            pass.obligations.iter().filter(is_asked).partition(|it| it.lazy_clients);
        let excuses = |obligation: &&Obligation| match obligation.status {
            Status::UpToStates { states, .. } => {
                self.accept_bound
                    && (self.max_states.is_some() || self.max_depth.is_some() && states == 0)
                    && pass.omissions.contains(&Omission::States(states))
            }
            Status::UpToDepth { depth, .. } => {
                self.accept_bound
                    && self.max_depth.is_some_and(|max| depth <= max)
                    && pass.omissions.contains(&Omission::Depth(depth))
            }
            Status::Sampled => {
                self.strategy.samples()
                    && (self.accept_bound || self.property == Property::Healing)
                    && has(|it| *it == Omission::Sampled)
            }
            Status::LeftOut if obligation.lazy_clients && self.pace == Pace::Adaptive => {
                has(|it| *it == Omission::IdleClients)
            }
            Status::LeftOut if self.property == Property::Healing => {
                has(|it| matches!(it, Omission::Healing(_)))
            }
            Status::LeftOut => {
                let has_another = pass
                    .obligations
                    .iter()
                    .any(|it| it.kind != Kind::Handlers && it.status != Status::LeftOut);
                self.is_check && has_another && has(|it| matches!(it, Omission::Unchecked(_)))
            }
            _ => false,
        };
        // A failure at the adaptive pace is also one with lazy clients.
        let concerned =
            if needs_lazy_clients && self.pace != Pace::Lazy { vec![lazy] } else { vec![own, lazy] };
        let is_of_drawn_runs = self.drawn.is_some() && has(|it| *it == Omission::DrawnLiveness);
        assert!(
            !concerned[0].is_empty() || is_of_drawn_runs,
            "the pass does not list the property: {:#?}",
            pass.obligations
        );
        assert!(
            concerned.iter().flatten().all(excuses),
            "a false pass: {:#?} {:?}",
            pass.obligations,
            pass.omissions
        );
    }
}

/// Asks through `Check`, where goals must also be reached, and leads-to and "eventually always" are properties of the model.
fn ask_check(query: &Query, system: System, is_default: bool) -> Option<Answer> {
    let mut model = Model::from(system).guidance(query.guidance.clone());
    model = query.assumptions.iter().cloned().fold(model, Model::assume);
    let (mut asked, mut checks) = (query.clone(), Vec::<fn(Check) -> Check>::new());
    asked.liveness.retain(|it| matches!(it, Liveness::CanFinish(_) | Liveness::Eventually(_)));
    asked.validate().ok()?;
    for property in query.liveness.iter().cloned() {
        model = match property {
            Liveness::LeadsTo(trigger, response) => model.leads_to(trigger, response),
            Liveness::EventuallyAlways(goal) => model.eventually_always(goal),
            Liveness::CanFinish(goal) => {
                checks.push(Check::can_finish);
                model.goal(goal)
            }
            other => {
                checks.push(Check::livelock);
                let Liveness::Eventually(goal) = other else { unreachable!("these are all kinds") };
                model.goal(goal)
            }
        };
    }
    let check = Check::new(query.reachable.iter().cloned().fold(model, Model::goal));
    let mut check = checks.into_iter().fold(check, |check, add| add(check));
    if !is_default {
        check = check.strategy(query.strategy, query.seed);
    }
    if query.keep_going {
        check = check.keep_going();
    }
    check = check.configure(|settings| *settings = query.settings.clone());
    check = query.losses.into_iter().fold(check, Check::lose);
    check = if query.reduce { check.reduce() } else { check };
    let report = if query.accept_bound { check.accept_bound() } else { check }.run();
    report.traces.iter().for_each(|trace| std::fs::remove_file(trace).unwrap());
    let (omissions, obligations) = (report.left_out().to_vec(), report.obligations().to_vec());
    Some(Answer { conclusion: report.conclusion(), omissions, obligations, results: report.results })
}

/// Returns the codes of the states of a system at a pace, and the search that found them.
fn codes(case: &Case, pace: Pace) -> (u128, Results) {
    let seen = std::sync::Arc::new(std::sync::Mutex::new(0_u128));
    let noted = std::sync::Arc::clone(&seen);
    let mut query = Question::new(Property::Invariant, u128::MAX, pace).query(case);
    query.settings.invariants = vec![Predicate::holds("noted", move |view| {
        *noted.lock().unwrap() |= 1 << code(view);
        true
    })];
    let mut system = case.setup.system(false);
    system.set_pace(pace);
    let results = query.run(&system).unwrap().results;
    (*seen.lock().unwrap(), results)
}

/// Checks that an option which does not bound the search never makes a failing `Check` pass.
fn check_options(case: &Case, failing: &Question, dice: &mut Dice, tally: &mut Tally) {
    let mut other = Question { is_check: true, is_default: true, ..failing.clone() };
    if other.pace == Pace::Lazy {
        other.pace = Pace::AdaptiveThenLazy;
    }

    let option = dice.pick(&OPTIONS);
    match option {
        "auto" => {
            other.strategy = Strategy::Auto;
            other.is_default = false;
        }
        "reduce" => other.reduce = true,
        "symmetry" => other.symmetry = true,
        "keep_going" => other.keep_going = true,
        _ => other.accept_bound = true,
    }

    let _doing = Doing(&|| format!("{other:#?}"));
    let Some(answer) = other.ask(case) else { return };
    assert_ne!(answer.conclusion, Conclusion::Passed, "{:#?}", answer.obligations);
    if matches!(other.property, Property::LeadsTo | Property::EventuallyAlways) {
        tally.count(option);
    }
}

fn check_laws(seed: u64, tally: &mut Tally) {
    let case = Case::draw(seed, &[]);
    let dice = &mut Dice::keyed(seed, b"laws");
    let has_clients = case.has(Feature::Clients);
    let (adaptive, first) = codes(&case, Pace::Adaptive);
    let all = if has_clients { codes(&case, Pace::Lazy).0 } else { adaptive };
    // Only an assumption can leave a deadlock undecided, and only a restart can repair a trap.
    let likely =
        [(case.excluded.is_some(), Property::Deadlock), (case.setup.restarts > 0, Property::CanFinish)];
    let likely = likely.into_iter().filter_map(|(is_likely, property)| is_likely.then_some(property));
    for property in likely.chain([(); 2].map(|()| dice.pick(&PROPERTIES))).collect::<Vec<_>>() {
        // A property that fails in few states, or holds in few, is the easiest to get wrong.
        let pool = if all != adaptive && dice.once_in(2) { all & !adaptive } else { all };
        let bits = Vec::from_iter((0..128).map(|bit| 1_u128 << bit).filter(|bit| pool & bit != 0));
        let Some(bit) = (!bits.is_empty()).then(|| dice.pick(&bits)) else { continue };
        let holds = match (property, dice.below(3)) {
            (Property::Livelock | Property::CanFinish, 0) => bit,
            (Property::CanFinish | Property::Livelock, _) => {
                bit | (u128::from(dice.roll()) << 64 | u128::from(dice.roll())) & all
            }
            _ => !bit,
        };
        let question = Question::new(property, holds, Pace::Lazy);
        let answer = question.ask(&case).unwrap();
        if property == Property::Healing && answer.conclusion == Conclusion::Passed {
            // Walks may have missed a failure, so no strategy may claim more than they do.
            let auto = Question { strategy: Strategy::Auto, max_states: Some(3_000), ..question.clone() };
            let varied = auto.ask(&case).filter(|varied| varied.conclusion == Conclusion::Passed);
            varied.iter().for_each(|pass| auto.check_excuse(pass, false));
        }
        if answer.conclusion == Conclusion::Passed || answer.results.verdict.word() == "refused" {
            continue;
        }
        let hasty = Question { pace: Pace::Adaptive, ..question.clone() };
        let needs_lazy = has_clients && hasty.ask(&case).unwrap().conclusion == Conclusion::Passed;
        let question = if has_clients { question } else { hasty };
        if answer.conclusion == Conclusion::Failed && property != Property::Healing {
            check_options(&case, &question, &mut Dice::keyed(seed, &[property as u8]), tally);
        }
        for _ in 0..if needs_lazy || answer.conclusion == Conclusion::Undecided { 8 } else { 3 } {
            let (other, kind) = question.vary(&first, dice);
            let _doing = Doing(&|| {
                format!(
                    "{other:#?}\nwhich varies one that is {:?}: {}",
                    answer.conclusion, answer.results.verdict
                )
            });
            let Some(varied) = other.ask(&case) else { continue };
            let is_pass = varied.conclusion == Conclusion::Passed;
            if is_pass {
                other.check_excuse(&varied, needs_lazy);
            }
            tally.count(format!("{kind}: {}", if is_pass { "excused" } else { "no pass" }));
            tally.count(format!("{}: {:?}", name(property), answer.conclusion));
            tally.count(if other.is_check { "through `Check`" } else { "through `Query`" });
            tally.count(if needs_lazy { "needs lazy clients" } else { "at any pace" });
        }
    }
}

#[test]
fn a_failing_query_passes_only_by_naming_what_it_gave_up() {
    let mut tally = Tally::default();
    let is_sample = systems(400, 400, |seed| check_laws(seed, &mut tally));
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &OPTIONS);
    tally.require(
        is_sample,
        &["through `Check`", "needs lazy clients", "Deadlock: Undecided", "CanFinish: Trapped"],
    );
    tally.require(
        is_sample,
        &["strategy: excused", "states: excused", "depth: excused", "memory: no pass", "Healing: Failed"],
    );
}
