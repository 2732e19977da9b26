//! A search as the body of a test.

use std::cell::RefCell;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use crate::foreign::{CheckError, Host, Hosted, Identity};
use framework::testing::{Lab, LabOptions, Links, Predicate};
use framework::{Address, Drift};
use job::{Job, NoScenario, NodeSwitch, SearchOption, Setup};
use search::{Disk, Query, Results, Settings, Start, Strategy, Syntax, Verdict};
use trace::text::in_words;

use crate::drawn::{self, Prepared, Systems};
use crate::model::Model;
use crate::notices;
use crate::report::{Report, UNNAMED};

type Build = Rc<dyn Fn(&Host) -> Model>;

/// A search that passes if it visits every state, finds no failure, and reaches each goal of the model, and if every property has had
/// something to decide.
///
/// By default, an exhaustive search with reductions takes turns with guided walks. Without a limit, it stops after 3 million states. It runs in the test's process,
/// so a handler that aborts or overflows its stack ends the test binary; the command `search` reports those with a trace.
///
/// # Example
///
/// A node sends itself one message and counts the deliveries. The result depends on the network that the check assumes.
///
/// ```
/// use everyorder::{Address, Check, Context, Links, Model, Node, Predicate, Strategy};
///
/// #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
/// struct Counter(u8);
///
/// impl Node for Counter {
///     type Message = ();
///     type Timer = ();
///
///     fn init(&mut self, ctx: &mut Context<(), ()>) {
///         ctx.send(ctx.address(), ());
///     }
///
///     fn on_message(&mut self, _from: Address, _: (), _: &mut Context<(), ()>) {
///         self.0 += 1;
///     }
/// }
///
/// let once = Predicate::holds("counts once", |view| view.nodes::<Counter>().all(|(_, node)| node.0 <= 1));
/// let check = Check::new(Model::new().node(Address::server(1), Counter(0)).invariant(once));
///
/// // By default, links may duplicate messages.
/// check.clone().assert_violates("counts once");
/// check.clone().links(Links::AtMostOnce).assert_ok();
///
/// // Random walks find the bug too, here with seed 1.
/// check.strategy(Strategy::Random, 1).assert_violates("counts once");
/// ```
#[derive(Clone)]
#[must_use = "nothing is checked until `assert_ok` is called"]
pub struct Check {
    job: Job,
    foreign: Option<(Identity, Build)>,
    systems: Rc<[Prepared]>,
}

// The method for each option of the command. A new option does not compile until it has one, or is listed among those without.
const _: fn(Check, SearchOption) -> Check = |check, option| match option {
    SearchOption::Strategy(strategy) => check.strategy(strategy, 0),
    SearchOption::MaxDepth(depth) => check.max_depth(depth),
    SearchOption::MaxStates(states) => check.max_states(states),
    SearchOption::MaxTime(time) => check.max_time(time),
    SearchOption::Stuck => check.deadlock(),
    SearchOption::CanFinish => check.can_finish(),
    SearchOption::Livelock => check.livelock(),
    SearchOption::Reduce => check.reduce(),
    SearchOption::NoWeakerLinks => check.no_weaker_links(),
    SearchOption::Symmetry => check.symmetry(),
    SearchOption::Checkpoint(folder) => check.checkpoint(folder),
    SearchOption::Lose(messages) => check.lose(messages),
    SearchOption::Capacity(messages) => check.capacity(messages),
    SearchOption::EventuallyAlways => check.eventually_always(),
    SearchOption::KeepGoing => check.keep_going(),
    SearchOption::Strict => check.strict(),
    SearchOption::AcceptBound => check.accept_bound(),
    SearchOption::Verbose => check.verbose(),
    SearchOption::Links(links) => check.links(links),
    SearchOption::Drift(drift) => check.drift(drift),
    SearchOption::Crashes(count) => check.crashes(count),
    SearchOption::Restarts(count) => check.restarts(count),
    SearchOption::Crash(switch) => check.sparing(switch.node),

    // `configure` changes these settings.
    SearchOption::MaxMemory(_)
    | SearchOption::Threads(_)
    | SearchOption::PruneDone
    | SearchOption::NoMinimize
    | SearchOption::NoNetwork
    | SearchOption::Link(_)
    | SearchOption::Sender(_)
    | SearchOption::Receiver(_)
    | SearchOption::Partition(_)
    | SearchOption::NoTimers
    | SearchOption::Timers(_) => check,

    // A check limits walks by their steps, never stops at a goal, and always resumes.
    SearchOption::Probes(_) | SearchOption::UntilGoal | SearchOption::Resume => check,
};

impl Check {
    /// A check of a model. Its traces can be shown and exported.
    pub fn new(model: Model) -> Self {
        Self { job: Job::new(model.into_setup()), foreign: None, systems: Rc::default() }
    }

    /// A check of a [`Protocol`](crate::Protocol). Its traces can also be replayed by the protocol's program.
    ///
    /// After [`auto`](Self::auto), it also searches the systems that [`Lab::vary`] draws from the seed of the options. Options that are
    /// given here or through a method stay fixed.
    ///
    /// # Panics
    ///
    /// When the protocol rejects the options, or lacks one of them.
    #[track_caller]
    pub fn of(protocol: &dyn Lab, mut options: LabOptions) -> Self {
        let given = options.clone();
        let known = Vec::from_iter(protocol.options().iter().map(|option| option.name));
        let is_known = |name: &str| {
            known.contains(&name) || [host::shell::LINKS_OPTION, host::shell::DRIFT_OPTION].contains(&name)
        };
        if let Some(name) = given.own.keys().find(|name| !is_known(name)) {
            panic!("`{}` has no option `{name}`; its options are {known:?}", protocol.name());
        }
        for option in protocol.options() {
            options.own.entry(option.name.to_owned()).or_insert_with(|| option.default.to_owned());
        }

        let setup = match Setup::of(protocol, &options) {
            Ok(setup) => setup,
            Err(NoScenario::Refused(reason)) => panic!("the protocol should accept the options: {reason:?}"),
            Err(panicked) => panic!("{panicked}"),
        };
        let systems = drawn::prepare(protocol, &given, &options).into();
        Self { job: Job::of(protocol, options, setup), foreign: None, systems }
    }

    /// A check of [foreign nodes](crate::foreign), which audits their views and confirms each counterexample on new objects. `build` is
    /// called several times, and must make the same model.
    pub fn foreign(identity: Identity, build: impl Fn(&Host) -> Model + 'static) -> Self {
        let check = Self::new(build(&Host::default()));
        Self { foreign: Some((identity, Rc::new(build))), ..check }
    }

    /// Replaces the guarantees of the model's links.
    pub fn links(self, links: Links) -> Self {
        self.with(SearchOption::Links(links))
    }

    /// Replaces the model's bound on clock drift.
    pub fn drift(self, drift: Drift) -> Self {
        self.with(SearchOption::Drift(drift))
    }

    /// Allows this many crashes, and as many restarts unless [`restarts`](Self::restarts) says otherwise. Without this call, a check
    /// that passes is repeated with one crash among the nodes that have persisted anything.
    pub fn crashes(self, count: u16) -> Self {
        self.with(SearchOption::Crashes(count))
    }

    /// Allows this many restarts. With 0, a node that crashes stays down.
    pub fn restarts(self, count: u16) -> Self {
        self.with(SearchOption::Restarts(count))
    }

    /// Lets only these nodes have the [`crashes`](Self::crashes), or else one crash. They may include clients. By default, all
    /// nodes except clients may crash.
    pub fn crashing(mut self, nodes: impl IntoIterator<Item = Address>) -> Self {
        self.job.crashing.get_or_insert_default().extend(nodes);
        self
    }

    /// Keeps a node from crashing.
    pub fn sparing(self, node: Address) -> Self {
        self.with(SearchOption::Crash(NodeSwitch { node, on: false }))
    }

    /// Does not continue from the states in which a predicate holds.
    pub fn prune(mut self, prune: Predicate) -> Self {
        self.job.query.settings.prunes.push(prune);
        self
    }

    /// Limits the number of events in an execution. Unless a strategy is chosen, the search is then a plain breadth-first one.
    pub fn max_depth(self, depth: u32) -> Self {
        self.with(SearchOption::MaxDepth(depth))
    }

    /// Limits the number of states; walks count every step.
    pub fn max_states(self, states: u64) -> Self {
        self.with(SearchOption::MaxStates(states))
    }

    /// Limits the time of each search. Unlike the other limits, this makes the result depend on the machine.
    pub fn max_time(self, time: Duration) -> Self {
        self.with(SearchOption::MaxTime(time))
    }

    /// Lets the check pass at its limit of depth, states or time. It must still reach each goal.
    pub fn accept_bound(self) -> Self {
        self.with(SearchOption::AcceptBound)
    }

    /// Continues after a failure, and reports each distinct one.
    pub fn keep_going(self) -> Self {
        self.with(SearchOption::KeepGoing)
    }

    /// Also fails on a warning that the check was [weaker than asked](search::Omission::is_weakening), such as a liveness property that an
    /// accepted bound leaves open.
    pub fn strict(self) -> Self {
        self.with(SearchOption::Strict)
    }

    /// Adds all statistics, and the name of every property, to the text of the report.
    pub fn verbose(self) -> Self {
        self.with(SearchOption::Verbose)
    }

    /// Also fails on a deadlock: a state that no event changes, and in which the model may not [end](Model::ends_when). A model
    /// that says where it ends needs no such call. Any other may end where its goals hold.
    pub fn deadlock(self) -> Self {
        self.with(SearchOption::Stuck)
    }

    /// Also checks that each goal is reachable from every state.
    ///
    /// # Panics
    ///
    /// When the model has no goal.
    #[track_caller]
    pub fn can_finish(self) -> Self {
        self.for_each_goal(SearchOption::CanFinish)
    }

    /// Also checks that every fair run reaches each goal.
    ///
    /// # Panics
    ///
    /// When the model has no goal.
    #[track_caller]
    pub fn livelock(self) -> Self {
        self.for_each_goal(SearchOption::Livelock)
    }

    /// Also checks that in every fair run each goal holds forever from some point on.
    ///
    /// # Panics
    ///
    /// When the model has no goal.
    #[track_caller]
    pub fn eventually_always(self) -> Self {
        self.for_each_goal(SearchOption::EventuallyAlways)
    }

    /// Lets the checks of deadlock and liveness lose this many messages. The default is 1, on links that can lose any.
    pub fn lose(self, messages: u16) -> Self {
        self.with(SearchOption::Lose(messages))
    }

    /// Bounds the messages on each link that consumes them, so that a protocol which retries or gossips forever can be proved. A pass
    /// states the bound, and a failure does not depend on it; see [`Query::capacity`].
    pub fn capacity(self, messages: u16) -> Self {
        self.with(SearchOption::Capacity(messages))
    }

    #[track_caller]
    fn for_each_goal(self, option: SearchOption) -> Self {
        assert!(!self.job.query.reachable.is_empty(), "the model has no goal; add one with `Model::goal`");
        self.with(option)
    }

    fn with(mut self, option: SearchOption) -> Self {
        self.job.set(option);
        self
    }

    /// Chooses a strategy, and the seed of its walks.
    pub fn strategy(mut self, strategy: Strategy, seed: u64) -> Self {
        self.job.query.seed = seed;
        self.with(SearchOption::Strategy(strategy))
    }

    /// Searches breadth first, and [drops dominated states](search::Query::reduce). Another strategy after it is refused.
    pub fn reduce(mut self) -> Self {
        self.job.query.strategy = Strategy::Bfs;
        self.with(SearchOption::Reduce)
    }

    /// Visits only one of the states that differ by a permutation of servers, even where the default search expects no gain. If the servers
    /// turn out to differ, the report says how.
    pub fn symmetry(self) -> Self {
        self.with(SearchOption::Symmetry)
    }

    /// Names the default strategy. A check [of a protocol](Self::of) then also searches the systems that it generates.
    pub fn auto(self) -> Self {
        let seed = self.job.query.seed;
        self.strategy(Strategy::Auto, seed)
    }

    /// Keeps the default search to the model's own links. Otherwise it also tries the proof on
    /// links that lose, duplicate or reorder messages. Use it if your code would abort or fill the memory there.
    pub fn no_weaker_links(self) -> Self {
        self.with(SearchOption::NoWeakerLinks)
    }

    /// Takes random walks. They only sample, so passing needs [`accept_bound`](Self::accept_bound).
    pub fn random(self, seed: u64) -> Self {
        self.strategy(Strategy::Random, seed)
    }

    /// Takes [guided walks](search::Strategy::Guided). They only sample, so passing needs [`accept_bound`](Self::accept_bound).
    pub fn guided(self, seed: u64) -> Self {
        self.strategy(Strategy::Guided, seed)
    }

    /// Searches breadth first, writes checkpoints to a folder and spills states to it. Resumes the search that the folder has at the time of this call.
    pub fn checkpoint(self, folder: impl Into<PathBuf>) -> Self {
        let Disk { folder, resume, .. } = Disk::new(folder).or_resume();
        let check = self.with(SearchOption::Checkpoint(folder));
        if resume { check.with(SearchOption::Resume) } else { check }
    }

    /// Changes any other setting of the engine, such as threads or partitions.
    pub fn configure(mut self, change: impl FnOnce(&mut Settings)) -> Self {
        change(&mut self.job.query.settings);
        self
    }

    /// See [`Query::default_states`].
    #[doc(hidden)]
    pub fn default_states(mut self, states: u64) -> Self {
        self.job.query.default_states = Some(states);
        self
    }

    /// Searches. A pass prints what it has checked, and what it has not.
    ///
    /// # Panics
    ///
    /// Unless the check passes. The message has the counterexample and the path of its trace.
    #[track_caller]
    pub fn assert_ok(self) {
        let report = self.run();
        assert!(report.is_ok(), "{report}");
        notices::passed(&test_name().unwrap_or_else(|| UNNAMED.to_owned()), &report.to_string());
    }

    /// Searches for a known bug.
    ///
    /// # Panics
    ///
    /// Unless it finds a violation of the property with this name: an invariant, a monitor, a healing property, a goal that
    /// [`livelock`](Self::livelock) or [`can_finish`](Self::can_finish) checks, `P leads to Q`, `eventually always P`, or `no deadlock`.
    /// A property of a lab may also be given by the title that reports show.
    #[track_caller]
    pub fn assert_violates(self, name: &str) {
        let report = self.run();
        // A report has words for the formula of a combined predicate.
        let means = |found: &str| name == found || name == in_words(found);
        let is_it = |found: &Results| matches!(&found.verdict, Verdict::Violated { invariant, .. } if means(invariant));
        let violated = Vec::from_iter(report.violated());
        assert!(
            report.failures.iter().any(is_it) || violated.iter().any(|found| means(found)),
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
        assert!(!self.job.setup.scenario.system.is_empty(), "the model has no nodes");
        notices::warn_if_unoptimized();
        let test = test_name();
        self.job.command =
            test.iter().map(|test| format!("cargo test {}", host::shell::quoted(test))).collect();
        let name = test.unwrap_or_else(|| UNNAMED.to_owned());

        self.job.query.on_weaker_links =
            Some(|| notices::weaker_links(test_name().as_deref().unwrap_or(UNNAMED)));
        let Query { settings, reachable, running, .. } = &mut self.job.query;
        // A goal would end the search before all states are checked.
        reachable.append(&mut settings.goals);
        settings.progress.get_or_insert_with(|| {
            notices::progress(name.clone(), Arc::clone(running.insert(Arc::default())))
        });

        let system = &self.job.setup.scenario.system;
        let foreign = self.foreign.as_ref().map(|(identity, build)| Foreign {
            identity: *identity,
            build,
            links: system.links(),
            drift: system.drift(),
            notes: RefCell::default(),
        });
        let start: &dyn Start = match &foreign {
            Some(foreign) => foreign,
            None => system,
        };
        let answer = match self.job.run(start, &Systems { prepared: &self.systems, job: &self.job }, true) {
            Ok(answer) => answer,
            Err(error) => panic!("{error}"),
        };

        let mut summary = self.job.summary(&answer, &answer.query, Syntax::Methods);
        for note in foreign.map(|foreign| foreign.notes.into_inner()).unwrap_or_default() {
            if answer.report.notes.contains(&note) && !summary.notes.contains(&note) {
                summary.notes.push(note);
            }
        }
        Report::new(answer, summary, &name)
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
    /// The notes of all searches. Even the summary of a pass has those that its report has kept.
    notes: RefCell<Vec<String>>,
}

impl Start for Foreign<'_> {
    /// Its review notes the identity on which the verdict rests.
    fn prepare(&self, settings: &Settings) -> Result<search::Prepared<'_>, Box<Results>> {
        let build = |host: &Host| {
            let model = (self.build)(host).links(self.links);
            Ok(self.drift.into_iter().fold(model, Model::drift).scenario.system)
        };
        let hosted = Hosted::new(self.identity, build, settings).map_err(not_started)?;

        let (states, max_memory) = (vec![hosted.start.clone()], Some(hosted.max_memory));
        let review = |results, notes: &mut Vec<String>| {
            let checked = match hosted.review(results) {
                Ok(checked) => checked,
                Err(error) => return not_started(error),
            };
            let own_notes = Vec::from_iter(checked.to_string().lines().skip(1).map(str::to_owned));
            notes.extend_from_slice(&own_notes);
            self.notes.borrow_mut().extend(own_notes);
            checked.results
        };
        Ok(search::Prepared { states, max_memory, review: Box::new(review) })
    }
}

fn not_started(error: CheckError) -> Results {
    match error {
        CheckError::Start(error) => Verdict::from(error).into(),
        other => panic!("a model is a valid system: {other}"),
    }
}
