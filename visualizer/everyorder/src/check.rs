//! A search as the body of a test.

use std::rc::Rc;
use std::thread;

use foreign::{Host, Identity};
use framework::testing::{Lab, LabOptions, Links, Predicate, Scenario};
use search::record::record_with_goals;
use search::{BreadthFirst, Budget, RandomDfs, Results, Settings, State, Verdict};
use trace::file::{Options, Origin};

use crate::model::Model;
use crate::notices;
use crate::report::Report;

/// The budget of a search that has no other, as on the command line.
const STATES: u64 = 3_000_000;

/// The default length of a random walk.
const WALK: u32 = 1000;

type Build = Rc<dyn Fn(&Host) -> Model>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Strategy {
    Bfs,
    Reduced,
    Random(u64),
    Guided(u64),
}

/// A search that passes if it visits every state, finds no failure, and reaches each goal of the model.
///
/// It is breadth-first by default, and ends after 3 million states unless it has another limit. It runs in the test's process,
/// so a handler that aborts or overflows its stack ends the test binary; the command `search` reports those with a trace.
#[derive(Clone)]
#[must_use = "nothing is checked until `assert_ok` is called"]
pub struct Check {
    model: Model,
    settings: Settings,
    origin: Origin,
    strategy: Strategy,
    accept_bound: bool,
    keep_going: bool,
    foreign: Option<(Identity, Build)>,
}

impl Check {
    /// A check of a model. Its traces can be shown and exported.
    pub fn new(model: Model) -> Self {
        let Scenario { invariants, step_invariants, monitors, .. } = model.scenario.clone();
        let settings = Settings { invariants, step_invariants, monitors, ..Settings::default() };
        Self {
            model,
            settings,
            origin: Origin::default(),
            strategy: Strategy::Bfs,
            accept_bound: false,
            keep_going: false,
            foreign: None,
        }
    }

    /// A check of a [`Protocol`](crate::Protocol). Its traces can also be replayed by the protocol's program.
    ///
    /// # Panics
    ///
    /// When the protocol rejects the options.
    #[track_caller]
    pub fn of(protocol: &dyn Lab, mut options: LabOptions) -> Self {
        for option in protocol.options() {
            options.own.entry(option.name.to_owned()).or_insert_with(|| option.default.to_owned());
        }
        let scenario = protocol.scenario(&options).expect("the protocol should accept the options");
        let guidance = protocol.guidance(&options, &scenario.system);
        let LabOptions { servers, clients, workload, seed, own } = options;
        let options = Options { servers, clients, workload, seed, own };
        let origin = Origin { lab: protocol.name().to_owned(), options, ..Origin::default() };
        Self { origin, ..Self::new(Model { scenario, guidance }) }
    }

    /// A check of [foreign nodes](::foreign), which audits their views and confirms each counterexample on new objects. `build` is
    /// called several times, and must make the same model.
    pub fn foreign(identity: Identity, build: impl Fn(&Host) -> Model + 'static) -> Self {
        let check = Self::new(build(&Host::default()));
        Self { foreign: Some((identity, Rc::new(build))), ..check }
    }

    /// Replaces the guarantees of the model's links.
    pub fn links(mut self, links: Links) -> Self {
        self.model = self.model.links(links);
        self.origin.options.own.insert(shell::LINKS_OPTION.to_owned(), links.to_string());
        self
    }

    /// Allows this many crashes, and as many restarts.
    pub fn crashes(mut self, count: u16) -> Self {
        self.settings = self.settings.crashes(count).restarts(count);
        self
    }

    /// Does not continue from the states in which a predicate holds.
    pub fn prune(mut self, prune: Predicate) -> Self {
        self.settings.prunes.push(prune);
        self
    }

    /// Limits the number of events in an execution.
    pub fn max_depth(mut self, depth: u32) -> Self {
        self.settings.max_depth = Some(depth);
        self
    }

    /// Limits the number of states; walks count every step.
    pub fn max_states(mut self, states: u64) -> Self {
        self.settings.max_states = Some(states);
        self
    }

    /// Lets the check pass at its limit of depth, states or time. It must still reach each goal within that limit.
    pub fn accept_bound(mut self) -> Self {
        self.accept_bound = true;
        self
    }

    /// Continues after a failure, and reports each distinct one.
    pub fn keep_going(mut self) -> Self {
        self.keep_going = true;
        self
    }

    /// Searches breadth first, and [drops dominated states](BreadthFirst::reduce).
    pub fn reduce(mut self) -> Self {
        self.strategy = Strategy::Reduced;
        self
    }

    /// Takes random walks. They only sample, so passing needs [`accept_bound`](Self::accept_bound).
    pub fn random(mut self, seed: u64) -> Self {
        self.strategy = Strategy::Random(seed);
        self
    }

    /// Takes [guided walks](search::guided). They only sample, so passing needs [`accept_bound`](Self::accept_bound).
    pub fn guided(mut self, seed: u64) -> Self {
        self.strategy = Strategy::Guided(seed);
        self
    }

    /// Changes any other setting of the engine, such as symmetry, threads or partitions.
    pub fn configure(mut self, change: impl FnOnce(&mut Settings)) -> Self {
        change(&mut self.settings);
        self
    }

    /// Searches.
    ///
    /// # Panics
    ///
    /// Unless the check passes. The message has the counterexample and the path of its trace.
    #[track_caller]
    pub fn assert_ok(self) {
        let report = self.run();
        assert!(report.is_ok(), "{report}");
    }

    /// Searches for a known bug.
    ///
    /// # Panics
    ///
    /// Unless it finds a violation of the invariant with this name.
    #[track_caller]
    pub fn assert_violates(self, name: &str) {
        let report = self.run();
        let is_it = |found: &Results| matches!(&found.verdict, Verdict::Violated { invariant, .. } if invariant == name);
        assert!(report.failures.iter().any(is_it), "expected a violation of `{name}`, but:\n{report}");
    }

    /// Searches, and saves the trace of each failure in `target/traces`.
    ///
    /// # Panics
    ///
    /// When the model has no nodes, or they cannot be started.
    #[track_caller]
    pub fn run(mut self) -> Report {
        assert!(!self.model.system().is_empty(), "the model has no nodes");
        let start = match State::initial(self.model.system()) {
            Ok(start) => start,
            Err(error) => panic!("the nodes cannot be started: {error}"),
        };
        notices::warn_if_unoptimized();
        // The test harness names each thread after its test.
        let test = thread::current().name().filter(|name| *name != "main").map(str::to_owned);
        self.origin.command = test.iter().map(|test| format!("cargo test {}", shell::quoted(test))).collect();
        let name = test.unwrap_or_else(|| "check".to_owned());
        self.complete_settings(&name);

        let mut notes = Vec::new();
        let (mut failures, rest) = if self.keep_going {
            let findings =
                search::keep_going(&self.settings, |settings| self.search(&start, settings, &mut notes));
            (findings.failures, findings.rest)
        } else {
            (Vec::new(), self.search(&start, &self.settings, &mut notes))
        };
        let mut report = Report::new(rest.clone(), notes);
        if is_failure(&rest.verdict) {
            failures.push(rest);
        } else if !failures.is_empty() {
            report.fail(format!("Apart from these failures: {}", rest.verdict));
        } else if let Some(advice) = self.undecided(&rest.verdict) {
            report.fail(format!("{}\n{}{advice}", rest.verdict, rest.coverage));
        } else {
            failures = self.reach_goals(&start, &mut report);
        }
        let strategy = match self.strategy {
            Strategy::Bfs | Strategy::Reduced => "bfs",
            Strategy::Random(_) => "random",
            Strategy::Guided(_) => "guided",
        };
        for failure in failures {
            let goals = &self.model.scenario.goals;
            let trace = record_with_goals(&failure, &self.settings, goals, self.origin.clone(), strategy);
            report.add(failure, trace.as_ref(), &name);
        }
        report
    }

    fn complete_settings(&mut self, name: &str) {
        let settings = &mut self.settings;
        // A goal would end the search before all states are checked.
        self.model.scenario.goals.append(&mut settings.goals);
        let ends_at_depth =
            settings.max_depth.is_some() && matches!(self.strategy, Strategy::Bfs | Strategy::Reduced);
        if !ends_at_depth && settings.max_time.is_none() {
            settings.max_states.get_or_insert(STATES);
        }
        if let Strategy::Random(_) = self.strategy {
            settings.max_depth.get_or_insert(WALK);
        }
        settings.progress.get_or_insert_with(|| notices::progress(name.to_owned()));
    }

    /// Searches once, and notes the identity on which a verdict about foreign nodes rests.
    fn search(&self, start: &State, settings: &Settings, notes: &mut Vec<String>) -> Results {
        let Some((identity, build)) = &self.foreign else { return self.by_strategy(start, settings) };
        let build = |host: &Host| Ok(build(host).links(self.model.system().links()).scenario.system);
        let checked =
            foreign::check(*identity, build, settings, |start, settings| self.by_strategy(start, settings));
        let checked = checked.expect("the same nodes have started before");
        notes.push(checked.to_string());
        checked.results
    }

    fn by_strategy(&self, start: &State, settings: &Settings) -> Results {
        match self.strategy {
            Strategy::Bfs => search::bfs(start, settings),
            Strategy::Reduced => {
                BreadthFirst::new(settings).reduce(true).run(std::slice::from_ref(start)).results
            }
            Strategy::Random(seed) => search::random_dfs(start, settings, RandomDfs { seed, probes: None }),
            Strategy::Guided(seed) => search::guided(start, settings, &self.model.guidance, seed).results,
        }
    }

    /// Returns advice if a search without a failure does not pass.
    fn undecided(&self, verdict: &Verdict) -> Option<&'static str> {
        match verdict {
            Verdict::Exhausted => None,
            Verdict::BudgetSpent(Budget::Memory) => {
                Some("Bound the search with `max_states`, `max_depth` or `prune`.")
            }
            Verdict::BudgetSpent(_) if self.accept_bound => None,
            _ => Some("Raise the limit, shrink the space with `prune` or `reduce`, or call `accept_bound`."),
        }
    }

    /// Searches for each goal. Returns the failures of these searches, such as a goal that panics.
    fn reach_goals(&self, start: &State, report: &mut Report) -> Vec<Results> {
        let mut failures = Vec::new();
        for goal in &self.model.scenario.goals {
            let found = self.search(start, &self.settings.clone().goal(goal.clone()), &mut Vec::new());
            if is_failure(&found.verdict) {
                failures.push(found);
            } else if !matches!(found.verdict, Verdict::GoalFound { .. }) {
                let why = found.missed.map(|missed| missed.lines().join("\n")).unwrap_or_default();
                report.fail(format!("goal not found: no visited state satisfies `{}`\n{why}", goal.name()));
            }
        }
        failures
    }
}

fn is_failure(verdict: &Verdict) -> bool {
    !matches!(
        verdict,
        Verdict::Exhausted | Verdict::GoalFound { .. } | Verdict::BudgetSpent(_) | Verdict::Canceled
    )
}
