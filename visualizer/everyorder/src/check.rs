//! A search as the body of a test.

use std::path::PathBuf;
use std::rc::Rc;
use std::{slice, thread};

use foreign::{Host, Identity};
use framework::Drift;
use framework::testing::{Lab, LabOptions, Links, Predicate};
use search::{Disk, Liveness, Omission, Query, Results, Search, Settings, Start, State, Strategy, Verdict};
use trace::file::{Options, Origin};

use crate::model::Model;
use crate::notices;
use crate::report::{Report, UNNAMED};

type Build = Rc<dyn Fn(&Host) -> Model>;

/// A search that passes if it visits every state, finds no failure, and reaches each goal of the model.
///
/// It is breadth-first by default, and ends after 3 million states unless it has another limit. It runs in the test's process,
/// so a handler that aborts or overflows its stack ends the test binary; the command `search` reports those with a trace.
#[derive(Clone)]
#[must_use = "nothing is checked until `assert_ok` is called"]
pub struct Check {
    model: Model,
    query: Query,
    origin: Origin,
    foreign: Option<(Identity, Build)>,
}

impl Check {
    /// A check of a model. Its traces can be shown and exported.
    pub fn new(model: Model) -> Self {
        let mut query = Query::of(&model.scenario);
        query.guidance = model.guidance.clone();
        Self { model, query, origin: Origin::default(), foreign: None }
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
        let requirements = protocol.requirements(&options);
        let LabOptions { servers, clients, workload, seed, own } = options;
        let options = Options { servers, clients, workload, seed, own };
        let origin = Origin { lab: protocol.name().to_owned(), options, ..Origin::default() };
        let mut check = Self { origin, ..Self::new(Model { scenario, guidance, requirements }) };
        check.query.strict = protocol.is_strict();
        check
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

    /// Replaces the model's bound on clock drift.
    pub fn drift(mut self, drift: Drift) -> Self {
        self.model = self.model.drift(drift);
        self.origin.options.own.insert(shell::DRIFT_OPTION.to_owned(), drift.to_string());
        self
    }

    /// Allows this many crashes, and as many restarts.
    pub fn crashes(mut self, count: u16) -> Self {
        self.query.settings = self.query.settings.crashes(count).restarts(count);
        self
    }

    /// Does not continue from the states in which a predicate holds.
    pub fn prune(mut self, prune: Predicate) -> Self {
        self.query.settings.prunes.push(prune);
        self
    }

    /// Limits the number of events in an execution.
    pub fn max_depth(mut self, depth: u32) -> Self {
        self.query.settings.max_depth = Some(depth);
        self
    }

    /// Limits the number of states; walks count every step.
    pub fn max_states(mut self, states: u64) -> Self {
        self.query.settings.max_states = Some(states);
        self
    }

    /// Lets the check pass at its limit of depth, states or time. It must still reach each goal within that limit.
    pub fn accept_bound(mut self) -> Self {
        self.query.accept_bound = true;
        self
    }

    /// Continues after a failure, and reports each distinct one.
    pub fn keep_going(mut self) -> Self {
        self.query.keep_going = true;
        self
    }

    /// Fails if serde skips a field, or an invariant applies to nothing. Otherwise a pass only mentions them.
    pub fn strict(mut self) -> Self {
        self.query.strict = true;
        self
    }

    /// Also fails on a deadlock: a state that satisfies no goal, and that no event changes.
    pub fn deadlock(mut self) -> Self {
        self.query.settings.stuck = Some(self.query.reachable.clone());
        self
    }

    /// Also checks that each goal is reachable from every state.
    ///
    /// # Panics
    ///
    /// When the model has no goal.
    #[track_caller]
    pub fn can_finish(self) -> Self {
        self.for_each_goal(Liveness::CanFinish)
    }

    /// Also checks that every fair run reaches each goal.
    ///
    /// # Panics
    ///
    /// When the model has no goal.
    #[track_caller]
    pub fn livelock(self) -> Self {
        self.for_each_goal(Liveness::Eventually)
    }

    /// Also checks that in every fair run each goal holds forever from some point on.
    ///
    /// # Panics
    ///
    /// When the model has no goal.
    #[track_caller]
    pub fn eventually_always(self) -> Self {
        self.for_each_goal(Liveness::EventuallyAlways)
    }

    /// Lets the checks of deadlock and liveness lose this many messages, and crash a node between two sends.
    pub fn lose(mut self, messages: u16) -> Self {
        self.query.losses = Some(messages);
        self
    }

    #[track_caller]
    fn for_each_goal(mut self, property: fn(Predicate) -> Liveness) -> Self {
        assert!(!self.query.reachable.is_empty(), "the model has no goal; add one with `Model::goal`");
        self.query.liveness.extend(self.query.reachable.iter().cloned().map(property));
        self
    }

    /// Chooses a strategy, and the seed of its walks.
    pub fn strategy(mut self, strategy: Strategy, seed: u64) -> Self {
        (self.query.strategy, self.query.seed, self.query.reduce) = (strategy, seed, false);
        self
    }

    /// Searches breadth first, and [drops dominated states](search::BreadthFirst::reduce).
    pub fn reduce(mut self) -> Self {
        (self.query.strategy, self.query.reduce) = (Strategy::Bfs, true);
        self
    }

    /// Takes random walks. They only sample, so passing needs [`accept_bound`](Self::accept_bound).
    pub fn random(self, seed: u64) -> Self {
        self.strategy(Strategy::Random, seed)
    }

    /// Takes [guided walks](search::guided). They only sample, so passing needs [`accept_bound`](Self::accept_bound).
    pub fn guided(self, seed: u64) -> Self {
        self.strategy(Strategy::Guided, seed)
    }

    /// Writes checkpoints to a folder and spills states to it. Resumes the search that the folder already has.
    pub fn checkpoint(mut self, folder: impl Into<PathBuf>) -> Self {
        self.query.disk = Some(Disk::new(folder).or_resume());
        self
    }

    /// Changes any other setting of the engine, such as symmetry, threads or partitions.
    pub fn configure(mut self, change: impl FnOnce(&mut Settings)) -> Self {
        change(&mut self.query.settings);
        self
    }

    /// Searches. A pass prints what it left out, unless that is only crashes.
    ///
    /// # Panics
    ///
    /// Unless the check passes. The message has the counterexample and the path of its trace.
    #[track_caller]
    pub fn assert_ok(self) {
        let report = self.run();
        assert!(report.is_ok(), "{report}");
        if report.left_out().iter().any(|omission| !matches!(omission, Omission::Crashes(_))) {
            notices::passed(&test_name().unwrap_or_else(|| UNNAMED.to_owned()), report.left_out());
        }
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
    /// When the model has no nodes or they cannot be started, the options do not combine, or a checkpoint is unusable.
    #[track_caller]
    pub fn run(mut self) -> Report {
        assert!(!self.model.system().is_empty(), "the model has no nodes");
        let start = match State::initial(self.model.system()) {
            Ok(start) => start,
            Err(error) => panic!("the nodes cannot be started: {error}"),
        };
        notices::warn_if_unoptimized();
        let test = test_name();
        self.origin.command = test.iter().map(|test| format!("cargo test {}", shell::quoted(test))).collect();
        let name = test.unwrap_or_else(|| UNNAMED.to_owned());

        let Query { settings, reachable, strategy, .. } = &mut self.query;
        // A goal would end the search before all states are checked.
        reachable.append(&mut settings.goals);
        // `configure` asks for symmetry where it applies.
        settings.symmetry &= !strategy.samples() && settings.step_invariants.is_empty();
        settings.progress.get_or_insert_with(|| notices::progress(name.clone()));
        self.query.require(&self.model.requirements);
        let (links, drift) = (self.model.system().links(), self.model.system().drift());
        let answer = match &self.foreign {
            Some((identity, build)) => self.query.run(&Foreign { identity: *identity, build, links, drift }),
            None => self.query.run(&start),
        };
        match answer {
            Ok(answer) => Report::new(&self.query, answer, &self.origin, &name),
            Err(error) => panic!("{error}"),
        }
    }
}

/// The test harness names each thread after its test.
fn test_name() -> Option<String> {
    thread::current().name().filter(|name| *name != "main").map(str::to_owned)
}

/// Foreign nodes, which are built anew for each search.
struct Foreign<'a> {
    identity: Identity,
    build: &'a Build,
    links: Links,
    drift: Option<Drift>,
}

impl Start for Foreign<'_> {
    /// Notes the identity on which the verdict rests.
    fn search(&self, settings: &Settings, search: Search<'_>, notes: &mut Vec<String>) -> Results {
        let build = |host: &Host| {
            let model = (self.build)(host).links(self.links);
            Ok(self.drift.into_iter().fold(model, Model::drift).scenario.system)
        };
        let checked = foreign::check(self.identity, build, settings, |start, settings| {
            search(slice::from_ref(start), settings)
        });
        let checked = checked.expect("the same nodes have started before");
        notes.extend(checked.to_string().lines().skip(1).map(str::to_owned));
        checked.results
    }
}
