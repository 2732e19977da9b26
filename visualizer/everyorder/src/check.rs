//! A search as the body of a test.

use std::error::Error;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;
use std::{slice, thread};

use foreign::{Host, Identity};
use framework::testing::{Lab, LabOptions, Links, Predicate};
use framework::{Address, Drift};
use search::{
    Disk, DrawnOption, Liveness, Query, Results, Search, Settings, Start, Strategy, Turn, Unsearched,
    Variation, Verdict,
};
use trace::file::{Options, Origin};

use crate::drawn::{self, Systems};
use crate::model::Model;
use crate::notices;
use crate::report::{Report, UNNAMED};

type Build = Rc<dyn Fn(&Host) -> Model>;

/// A search that passes if it visits every state, finds no failure, and reaches each goal of the model.
///
/// It is breadth-first by default. Without a limit, it stops after 3 million states, and then tries [`auto`](Self::auto) for about as long. It runs in the test's process,
/// so a handler that aborts or overflows its stack ends the test binary; the command `search` reports those with a trace.
#[derive(Clone)]
#[must_use = "nothing is checked until `assert_ok` is called"]
pub struct Check {
    model: Model,
    query: Query,
    origin: Origin,
    foreign: Option<(Identity, Build)>,
    crashes: Crashes,
    systems: Rc<Systems>,
    /// The warnings about the options of its protocol.
    warnings: Vec<String>,
}

/// The choices about crashes that must survive later calls.
#[derive(Clone, Default)]
struct Crashes {
    is_given: bool,
    restarts: Option<u16>,
    only: Option<Vec<Address>>,
    spared: Vec<Address>,
}

impl Check {
    /// A check of a model. Its traces can be shown and exported.
    pub fn new(model: Model) -> Self {
        let mut query = Query::of(&model.scenario);
        (query.guidance, query.falls_back) = (model.guidance.clone(), true);
        Self {
            model,
            query,
            origin: Origin::default(),
            foreign: None,
            crashes: Crashes::default(),
            systems: Rc::default(),
            warnings: Vec::new(),
        }
    }

    /// A check of a [`Protocol`](crate::Protocol). Its traces can also be replayed by the protocol's program.
    ///
    /// With [`Strategy::Auto`], it also searches the systems that [`Lab::vary`] draws from the seed of the options. Options that are
    /// given here or through a method stay fixed.
    ///
    /// # Panics
    ///
    /// When the protocol rejects the options.
    #[track_caller]
    pub fn of(protocol: &dyn Lab, mut options: LabOptions) -> Self {
        let given = options.clone();
        let known = Vec::from_iter(protocol.options().iter().map(|option| option.name));
        let is_known =
            |name: &str| known.contains(&name) || [shell::LINKS_OPTION, shell::DRIFT_OPTION].contains(&name);
        let unknown = given.own.keys().filter(|name| !is_known(name));
        let warnings = unknown
            .map(|name| format!("`{}` has no option `{name}`; its options are {known:?}", protocol.name()))
            .collect();
        for option in protocol.options() {
            options.own.entry(option.name.to_owned()).or_insert_with(|| option.default.to_owned());
        }
        let model = Model::of(protocol, &options).expect("the protocol should accept the options");
        let systems = Rc::new(Systems::draw(protocol, &given, &options));
        let origin =
            Origin { lab: protocol.name().to_owned(), options: recorded(options), ..Origin::default() };
        let mut check = Self { origin, systems, warnings, ..Self::new(model) };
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

    /// Allows this many crashes, and as many restarts unless [`restarts`](Self::restarts) says otherwise.
    pub fn crashes(mut self, count: u16) -> Self {
        self.crashes.is_given = true;
        self.query.settings.faults.crashes(count).restarts(self.crashes.restarts.unwrap_or(count));
        self
    }

    /// Allows this many restarts. With 0, a node that crashes stays down.
    pub fn restarts(mut self, count: u16) -> Self {
        self.crashes.restarts = Some(count);
        self.query.settings.faults.restarts(count);
        self
    }

    /// Lets only these nodes have the [`crashes`](Self::crashes), which may include clients. By default, all nodes except clients may.
    pub fn crashing(mut self, nodes: impl IntoIterator<Item = Address>) -> Self {
        self.crashes.only.get_or_insert_default().extend(nodes);
        self
    }

    /// Keeps a node from crashing.
    pub fn sparing(mut self, node: Address) -> Self {
        self.crashes.spared.push(node);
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

    /// Limits the time of each search. Unlike the other limits, this makes the result depend on the machine.
    pub fn max_time(mut self, time: Duration) -> Self {
        self.query.settings.max_time = Some(time);
        self
    }

    /// Lets the check pass at its limit of depth, states or time. It must still reach each goal. Without a limit of your own,
    /// it still tries [`auto`](Self::auto) first.
    pub fn accept_bound(mut self) -> Self {
        self.query.accept_bound = true;
        self
    }

    /// Continues after a failure, and reports each distinct one.
    pub fn keep_going(mut self) -> Self {
        self.query.keep_going = true;
        self
    }

    /// Fails on a [suspicious](search::Omission::is_suspicious) omission, such as an invariant that applies to nothing. Otherwise a pass
    /// only mentions it.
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
        self.query.strategy = strategy;
        (self.query.seed, self.query.falls_back) = (seed, false);
        self
    }

    /// Searches breadth first, and [drops dominated states](search::BreadthFirst::reduce). Another strategy after it is refused.
    pub fn reduce(mut self) -> Self {
        self.query.strategy = Strategy::Bfs;
        self.query.reduce = true;
        self
    }

    /// Visits only one of the states that differ by a permutation of servers. If the servers turn out to differ, the report says how.
    pub fn symmetry(mut self) -> Self {
        self.query.settings.symmetry = true;
        self
    }

    /// Takes turns between guided walks and an exhaustive search, and so finds deep bugs as well as shallow ones.
    pub fn auto(self) -> Self {
        let seed = self.query.seed;
        self.strategy(Strategy::Auto, seed)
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

    /// Changes any other setting of the engine, such as threads or partitions.
    pub fn configure(mut self, change: impl FnOnce(&mut Settings)) -> Self {
        change(&mut self.query.settings);
        self
    }

    /// Searches. A pass prints what it established, and what it left out.
    ///
    /// # Panics
    ///
    /// Unless the check passes. The message has the counterexample and the path of its trace.
    #[track_caller]
    pub fn assert_ok(self) {
        let report = self.run();
        assert!(report.is_ok(), "{report}");
        notices::passed(&test_name().unwrap_or_else(|| UNNAMED.to_owned()), &report.pass_lines());
    }

    /// Searches for a known bug.
    ///
    /// # Panics
    ///
    /// Unless it finds a violation of the property with this name: an invariant, a monitor, a healing property, a goal that
    /// [`livelock`](Self::livelock) or [`can_finish`](Self::can_finish) checks, `P leads to Q`, `eventually always P`, or `no deadlock`.
    #[track_caller]
    pub fn assert_violates(self, name: &str) {
        let report = self.run();
        let is_it = |found: &Results| matches!(&found.verdict, Verdict::Violated { invariant, .. } if invariant == name);
        let violated = Vec::from_iter(report.violated());
        assert!(
            report.failures.iter().any(is_it) || violated.contains(&name),
            "expected a violation of `{name}`, but found {violated:?}:\n{report}"
        );
    }

    /// Searches, and saves the trace of each failure in `target/traces`.
    ///
    /// # Panics
    ///
    /// When the model has no nodes, the options do not combine or name a node that the model lacks,
    /// or a checkpoint is unusable.
    #[track_caller]
    pub fn run(mut self) -> Report {
        assert!(!self.model.system().is_empty(), "the model has no nodes");
        notices::warn_if_unoptimized();
        let test = test_name();
        self.origin.command = test.iter().map(|test| format!("cargo test {}", shell::quoted(test))).collect();
        let name = test.unwrap_or_else(|| UNNAMED.to_owned());

        let Query { settings, reachable, .. } = &mut self.query;
        // A goal would end the search before all states are checked.
        reachable.append(&mut settings.goals);
        settings.progress.get_or_insert_with(|| notices::progress(name.clone()));
        match self.answer(&name) {
            Ok(report) => report,
            Err(error) => panic!("{error}"),
        }
    }

    fn answer(&self, name: &str) -> Result<Report, Box<dyn Error>> {
        let mut query = self.query()?;
        let links = self.model.system().links();
        let drift = self.model.system().drift();
        let foreign = self.foreign.as_ref().map(|(identity, build)| Foreign {
            identity: *identity,
            build,
            links,
            drift,
        });
        let start = foreign.as_ref().map_or(self.model.system() as &dyn Start, |foreign| foreign);
        if query.strategy != Strategy::Auto {
            let mut answer = query.run(start)?;
            answer.warnings.extend_from_slice(&self.warnings);
            if answer.details.has_fallen_back {
                query.strategy = Strategy::Auto;
            }
            return Ok(Report::new(answer, (&query, &self.origin, &self.model.rules), &[], name));
        }
        let own = (&query, &self.origin, &self.model.rules[..]);
        let mut finders = Vec::new();
        let mut answer = query.run_drawn::<Box<dyn Error>>(Some(start), &mut |turn, adapt| {
            let (check, variation) = self.drawn(turn)?;
            let mut query = check.query().map_err(Unsearched::Refused)?;
            adapt(&mut query);
            let answer = query.run(check.model.system()).map_err(|error| Unsearched::Error(error.into()))?;
            if answer.failures().next().is_some() {
                finders.push((turn, query, check.origin, check.model.rules, variation));
            }
            Ok(answer)
        })?;
        answer.warnings.extend_from_slice(&self.warnings);
        answer
            .notes
            .extend(finders.iter().map(|(.., variation)| format!("found in the system with {variation}")));
        let finder = |found_in: &Option<Turn>| {
            let finder = finders.iter().find(|(turn, ..)| Some(*turn) == *found_in);
            finder.map_or(own, |(_, query, origin, rules, _)| (query, origin, &rules[..]))
        };
        let finders: Vec<_> = answer.details.found_in.iter().map(finder).collect();
        Ok(Report::new(answer, own, &finders, name))
    }

    /// Returns the complete query, unless an option names a node that the model lacks.
    fn query(&self) -> Result<Query, String> {
        let mut query = self.query.clone();
        let nodes: Vec<Address> = self.model.system().nodes().map(|(address, _)| address).collect();
        let faults = &mut query.settings.faults;
        if let Some(only) = &self.crashes.only {
            for node in nodes.iter().chain(only) {
                faults.node(*node, only.contains(node));
            }
        }
        for node in &self.crashes.spared {
            faults.node(*node, false);
        }
        query.settings.check_addresses(&nodes)?;
        query.require(&self.model.requirements);
        Ok(query)
    }

    /// Returns the same check of the system of a turn, with the options that were drawn for it.
    fn drawn(&self, turn: Turn) -> Result<(Self, Variation), Unsearched<Box<dyn Error>>> {
        let (mut variation, model) = self.systems.get(turn.system)?;
        variation.of_search.retain(|option| !self.is_given(option.name));
        if variation.is_empty() {
            return Err(Unsearched::Absent);
        }
        let mut check = Self { model, ..self.clone() };
        drawn::exchange(&mut check.query.settings, &self.model.scenario, &check.model.scenario);
        check.query.guidance = check.model.guidance.clone();
        check.query.seed = Variation::seed(self.query.seed, turn.system);
        check.origin.options = recorded(variation.options.clone());
        if self.is_given("links") {
            check = check.links(self.model.system().links());
        }
        if let Some(drift) = self.model.system().drift().filter(|_| self.is_given("drift")) {
            check = check.drift(drift);
        }
        let check = variation
            .of_search
            .iter()
            .try_fold(check, Self::with)
            .map_err(|problem| Unsearched::Error(problem.into()))?;
        Ok((check, variation))
    }

    /// Returns whether a method has fixed an option of the command.
    fn is_given(&self, option: &str) -> bool {
        let Settings { faults, max_depth, .. } = &self.query.settings;
        match option {
            "links" => self.origin.options.own.contains_key(shell::LINKS_OPTION),
            "drift" => self.origin.options.own.contains_key(shell::DRIFT_OPTION),
            "crashes" => self.crashes.is_given || faults.max_crashes() > 0,
            "restarts" => self.crashes.restarts.is_some(),
            "max-depth" => max_depth.is_some(),
            _ => false,
        }
    }

    fn with(self, option: &DrawnOption) -> Result<Self, String> {
        Ok(match option.name {
            "links" => self.links(option.parse()?),
            "drift" => self.drift(option.parse()?),
            "crashes" => self.crashes(option.parse()?),
            "restarts" => self.restarts(option.parse()?),
            "max-depth" => self.max_depth(option.parse()?),
            _ => {
                let (bound, max) = option.bound(&self.systems.bounds)?;
                self.prune((bound.beyond)(max))
            }
        })
    }
}

/// Returns options as a trace stores them.
fn recorded(options: LabOptions) -> Options {
    let LabOptions { servers, clients, workload, seed, own } = options;
    Options { servers, clients, workload, seed, own }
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
        let checked = match checked {
            Err(foreign::CheckError::Start(error)) => return Verdict::from(error).into(),
            other => other.expect("a model is a valid system"),
        };
        notes.extend(checked.to_string().lines().skip(1).map(str::to_owned));
        checked.results
    }
}
