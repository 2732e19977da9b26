//! The one way into a search: a [`Query`] says what to check and how, and running it gives a [`Report`](report::Report).
//!
//! The command line, `everyorder::Check`, graded stages and replays all build a query, so they share its defaults and
//! its refusals.

pub(crate) mod advice;
pub(crate) mod allocation;
pub(crate) mod auto;
mod budgets;
mod capacities;
mod covered;
mod established;
pub(crate) mod faults;
mod goals;
mod keep_going;
mod ledger;
mod liveness;
pub(crate) mod obligation;
pub(crate) mod omission;
pub(crate) mod refusal;
pub(crate) mod report;
mod run;
mod safety;
mod search;
pub(crate) mod start;
mod text;
mod totals;
mod vacuity;
pub(crate) mod variation;
mod warnings;
mod witness;

use std::fmt;
use std::str::FromStr;
use std::sync::{Arc, Mutex};

use framework::testing::{Guidance, Predicate, Scenario, Tracker};

use self::auto::TurnOptions;
use self::faults::ImpliedCrash;
use engine::analysis::liveness::Liveness;
use engine::analysis::profile::{self, Profile};
use engine::model::ignored::Ignored;
use engine::model::state::State;
use engine::settings::Settings;
use engine::storage::disk::Disk;
use engine::storage::peers::Peers;

/// The budget of a query without another limit, in states. Walks count every step.
const DEFAULT_STATES: u64 = 3_000_000;

/// The order in which states are visited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Strategy {
    /// Breadth-first search: can exhaust a system, and finds a shortest counterexample.
    #[default]
    Bfs,
    /// Random walks, each to [`max_depth`](Settings::max_depth), or for 1,000 events without one. They reach depths that no breadth-first
    /// search does, and prove nothing.
    Random,
    /// Guided walks, which look for bugs deep in a large system, and check progress after healing; see `docs/guided-search.md`.
    Guided,
    /// A breadth-first search in turns with guided walks, with the reductions that pay. It is the default of `Check` and of the command.
    /// [`Query::run_drawn`] spreads it over many systems.
    Auto,
}

impl Strategy {
    /// Every strategy.
    pub const ALL: &'static [Self] = &[Self::Bfs, Self::Random, Self::Guided, Self::Auto];

    /// Returns its name in options, reports and traces.
    pub fn name(self) -> &'static str {
        match self {
            Self::Bfs => "bfs",
            Self::Random => "random",
            Self::Guided => "guided",
            Self::Auto => "auto",
        }
    }

    /// Returns the other names by which it can be chosen. Random walks are DSLabs' random depth-first search.
    pub fn aliases(self) -> &'static [&'static str] {
        match self {
            Self::Bfs => &["breadth-first"],
            Self::Random => &["dfs", "random-dfs", "depth-first"],
            Self::Guided | Self::Auto => &[],
        }
    }

    /// Returns whether it samples executions, so that finding nothing proves nothing.
    pub fn samples(self) -> bool {
        self != Self::Bfs
    }
}

impl fmt::Display for Strategy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Strategy {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let is_named = |strategy: &Self| strategy.name() == name || strategy.aliases().contains(&name);
        Self::ALL.iter().copied().find(is_named).ok_or_else(|| {
            let names: Vec<&str> = Self::ALL.iter().map(|strategy| strategy.name()).collect();
            format!("unknown strategy `{name}`; expected one of {}", names.join(", "))
        })
    }
}

/// A question about a system: a strategy, properties, limits and storage.
///
/// ```
/// # fn check(system: framework::testing::System, safe: framework::testing::Predicate, done: framework::testing::Predicate) {
/// use search::{Conclusion, Liveness, Query, Settings};
///
/// let mut query = Query::new(Settings::default().invariant(safe).crashes(1).restarts(1));
/// query.liveness.push(Liveness::Eventually(done));
/// let report = query.run(&system).expect("these options combine");
/// assert_eq!(report.conclusion, Conclusion::Passed, "{report}");
/// # }
/// ```
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Query {
    /// The safety properties, the permitted events and the limits. A goal in here ends the search.
    pub settings: Settings,

    /// The strategy.
    pub strategy: Strategy,
    /// The seed of walks.
    pub seed: u64,
    /// The hints for guided walks. Other strategies list its healing property as left out.
    pub guidance: Guidance,
    /// Whether a breadth-first search drops a state when another has the same local states and at least its messages.
    ///
    /// An exhausted search has still checked every reachable tuple of local states, and every step between two of them. If
    /// that is not enough for the settings (a predicate reads the network, depth is limited, deadlocks are looked for), the
    /// search runs without the reduction, and [`Details::reduction`](crate::Details::reduction) says why.
    ///
    /// Traces are real and minimized, but need not be the shortest; of several findings, another may come first. Depths
    /// leave out steps that only send. A spent budget leaves no depth complete, and a missed goal has no nearest state.
    pub reduce: bool,
    /// Whether it continues after a failure: it repeats the search, ignoring the known failures, until it finds no more.
    ///
    /// | failure | distinct by | afterwards |
    /// |---|---|---|
    /// | violation | the name of the invariant or monitor | it is not checked, and violating states are expanded |
    /// | panic of a handler | its source location | steps that panic there are not taken |
    /// | deadlock or livelock | only one is reported | liveness is not checked |
    ///
    /// A step that is not taken may be the only way forward, so liveness is not checked after a panic either.
    /// [`max_time`](Settings::max_time) covers all searches together; the other limits apply to each.
    pub keep_going: bool,
    /// The failures that earlier turns of [`Strategy::Auto`] have reported.
    ignored: Ignored,
    /// Whether clients only run at their own pace. Otherwise a search that finds nothing is repeated with lazy ones.
    pub keeps_pace: bool,
    /// `None` unless [`Strategy::Auto`] runs this query as one of its searches.
    turn: Option<TurnOptions>,
    /// Whether [`Strategy::Auto`] keeps to the system's own links. Otherwise it also tries the proof on links that lose, duplicate or
    /// reorder messages, where code that relies on its links may end the process.
    pub no_weaker_links: bool,
    /// Called on the caller's thread whenever a search on weaker links is about to begin.
    pub on_weaker_links: Option<fn()>,

    /// Goals that some state must satisfy, since a system that does nothing violates nothing.
    pub reachable: Vec<Predicate>,
    /// The liveness properties. They get a search of their own, with any strategy, if the others find no failure.
    pub liveness: Vec<Liveness>,
    /// The number of messages that the checks of deadlock and liveness may lose; none by default.
    pub losses: Option<u16>,
    /// The most messages on each link that consumes them, which makes a system that retries forever finite.
    ///
    /// It bounds the exhaustive searches and the checks of liveness, and a pass states it if it has cut an execution. Every counterexample is
    /// an execution on unbounded links, so walks ignore it, and a missed goal, a deadlock or a livelock that it may have caused is
    /// inconclusive.
    pub capacity: Option<u16>,
    /// Properties that the environment guarantees. A state that violates one is neither checked nor expanded.
    pub assumptions: Vec<Predicate>,
    /// The numbers of the liveness properties that the system [requires](Self::require).
    required: Vec<usize>,
    /// The end states that it requires.
    end: Option<Predicate>,
    /// Whether it has the standards of `Check` and the command, which a graded stage lacks. Then a [suspicious](crate::Omission::is_suspicious)
    /// omission prevents a pass, a sampled healing property needs [`accept_bound`](Self::accept_bound), and a property that sees sends gets
    /// every crash point.
    pub is_rigorous: bool,
    /// Whether its properties are those of a course, which gives the same to every system. So one may have nothing to decide.
    pub has_shared_properties: bool,
    /// Whether the user has not asked for the healing property. Then walks sample it only until the system is exhausted, and that prevents no pass.
    pub has_optional_healing: bool,
    /// If it is rigorous and passes without crashes, the crash with which it searches again, among the nodes that have persisted.
    pub implied_crash: Option<ImpliedCrash>,
    /// Whether its searches for violations try crash points for which a lost message usually stands in.
    has_all_crash_points: bool,
    /// Whether it also fails if it was weaker than asked, or a shared property has nothing to decide.
    pub strict: bool,

    /// The number of random walks.
    pub probes: Option<u64>,
    /// A limit on the work of a breadth-first search: soon after this many handler calls, at the same point on every machine, it ends as if
    /// its budget of states were spent. In a narrow, deep space, calls grow with the square of the states.
    pub max_handler_calls: Option<u64>,
    /// Whether reaching a limit on depth, states, walks or time is a pass. Running out of memory never is, unless the walks of
    /// [`Strategy::Auto`] continue to another limit.
    pub accept_bound: bool,
    /// Replaces the default budget of states, so that a test of what happens at that limit is quick.
    pub default_states: Option<u64>,

    /// The folder for checkpoints and spilled states.
    pub disk: Option<Disk>,
    /// Replaces the former names of properties in the text of a stored checkpoint.
    pub renamer: Option<fn(&str) -> String>,
    /// The processes that share the search. Each of them runs the same query.
    pub peers: Option<Arc<Peers>>,
    /// Receives a few words on the search that is running, for a callback that shows its progress.
    pub running: Option<Arc<Mutex<String>>>,
    /// Sees the nodes of the states that this process checks.
    pub tracker: Option<Arc<dyn Tracker>>,
}

impl Query {
    /// Returns a query for a breadth-first search in memory.
    pub fn new(settings: Settings) -> Self {
        Self { settings, ..Self::default() }
    }

    /// Returns a query for the safety properties and goals of a scenario.
    pub fn of(scenario: &Scenario) -> Self {
        let settings = Settings {
            invariants: scenario.invariants.clone(),
            step_invariants: scenario.step_invariants.clone(),
            monitors: scenario.monitors.clone(),
            ..Settings::default()
        };
        Self { reachable: scenario.goals.clone(), ..Self::new(settings) }
    }

    /// Adds the assumptions, the end states and the liveness properties of a scenario. Call it last.
    ///
    /// A required liveness property is an [omission](crate::Omission::Unchecked) if the query ends at a goal, or if a prune leaves it open
    /// and the query [accepts bounds](Self::accept_bound).
    pub fn require(&mut self, scenario: &Scenario) {
        self.assumptions.extend_from_slice(&scenario.assumptions);
        self.end.clone_from(&scenario.end);

        let first = self.liveness.len();
        for (trigger, response) in &scenario.leads_to {
            self.liveness.push(Liveness::LeadsTo(trigger.clone(), response.clone()));
        }
        self.liveness.extend(scenario.eventually_always.iter().cloned().map(Liveness::EventuallyAlways));
        self.required.extend(first..self.liveness.len());
    }

    /// Returns the liveness properties that its options ask for.
    fn asked_liveness(&self) -> impl Iterator<Item = &Liveness> {
        let all = self.liveness.iter().enumerate();
        all.filter(|(number, _)| !self.required.contains(number)).map(|(_, property)| property)
    }

    fn clear_liveness(&mut self) {
        self.liveness.clear();
        self.required.clear();
    }

    /// Visits the states within the query's prunes, limits and assumptions, and finds the causes of their number.
    pub fn profile(&self, start: &State) -> Profile {
        profile::of(start, &self.settings, &self.assumptions)
    }

    /// Returns the goals that end the search, and then the other reachable ones.
    fn goals(&self) -> impl Iterator<Item = &Predicate> {
        let ending = &self.settings.goals;
        let is_other = |goal: &&Predicate| ending.iter().all(|it| it.name() != goal.name());
        ending.iter().chain(self.reachable.iter().filter(is_other))
    }

    fn default_limit(&self) -> u64 {
        self.default_states.unwrap_or(DEFAULT_STATES)
    }

    /// Returns whether the query needs [`DEFAULT_STATES`] in order to end.
    fn is_unlimited(&self) -> bool {
        let Settings { max_depth, max_states, max_time, max_memory, .. } = &self.settings;
        let fills_memory = max_memory.is_some() && !self.accept_bound;
        let ends_strategy = match self.strategy {
            Strategy::Bfs => fills_memory || max_depth.is_some() || self.disk.is_some(),
            Strategy::Auto => fills_memory,
            Strategy::Random | Strategy::Guided => self.probes.is_some(),
        };
        max_states.is_none() && max_time.is_none() && !ends_strategy
    }
}
