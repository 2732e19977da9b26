//! The context of a search test: the starts of searches, their common invariants, and the states with goals.

use std::ops::Deref;

use framework::Address;
use framework::linearizability::Monitor;
use framework::testing::predicate::Rule;
use framework::testing::{Predicate, StepPredicate, System};
use search::{Settings, State, Stats};

use crate::context::Context;
use crate::failed::Failed;
use crate::groups::{GroupProperties, Groups};
use crate::stage::{Aimless, Stage};

/// The context of a search test.
///
/// Source: DSLabs `BaseJUnitTest` (`setupSearchTest`, `bfs`, `dfs`, `goalMatchingState`, `assertSpaceExhausted`).
#[derive(Debug)]
pub struct SearchTest {
    pub(crate) context: Context,
    /// The settings of every later stage.
    pub(crate) common: Settings,
    /// See [`lend_timers`](Self::lend_timers).
    pub(crate) disturbs: Option<Disturbs>,
    /// See [`skip_ticks`](Self::skip_ticks).
    pub(crate) skips_ticks: bool,
    pub(crate) groups: Groups,
    /// Whether [`rules`](Self::rules) was called.
    pub(crate) has_own_rules: bool,
}

/// Given the start of a stage and a node, the states in which the timers of that node have done more than finish deferred work;
/// `None` if its timers must stay off.
pub type Disturbs = fn(&State, Address) -> Option<Predicate>;

impl SearchTest {
    pub(crate) fn new(context: Context) -> Self {
        let common = Settings {
            max_states: Some(context.states),
            max_memory: Some(context.search_memory),
            threads: context.threads,
            handler_time: context.handler_time,
            supervision: context.supervision,
            ..Settings::default()
        };
        Self {
            context,
            common,
            disturbs: None,
            skips_ticks: false,
            groups: Groups::default(),
            has_own_rules: false,
        }
    }

    /// The seed of random probes, and of all other random choices in the test.
    pub fn seed(&self) -> u64 {
        self.context.seed
    }

    /// The state in which every node has run its `init`.
    ///
    /// # Errors
    ///
    /// When an `init` panics, hangs, or is not a function of the node.
    pub fn start(&self, system: &System) -> Result<State, Failed> {
        Ok(State::supervised(system, self.context.supervision)?)
    }

    /// Adds an invariant of states for every later stage.
    pub fn invariant(&mut self, invariant: Predicate) -> &mut Self {
        self.common.invariants.push(invariant);
        self
    }

    /// Adds an invariant of steps for every later stage.
    pub fn step_invariant(&mut self, invariant: StepPredicate) -> &mut Self {
        self.common.step_invariants.push(invariant);
        self
    }

    /// Adds a property of all clients' results together, such as linearizability, for every later stage.
    pub fn monitor(&mut self, monitor: Monitor) -> &mut Self {
        self.common.monitors.push(monitor);
        self
    }

    /// Adds properties for every later stage. A stage of another group checks that group's properties of the same names.
    #[doc(hidden)]
    pub fn check_group(&mut self, properties: GroupProperties) -> &mut Self {
        self.common.invariants.extend(properties.invariants.iter().cloned());
        self.common.step_invariants.extend(properties.step_invariants.iter().cloned());
        self.groups.added.invariants.extend(properties.invariants);
        self.groups.added.step_invariants.extend(properties.step_invariants);
        self
    }

    /// Records all properties that [`check_group`](Self::check_group) may ask of a system's group.
    #[doc(hidden)]
    pub fn describe_group(&mut self, start: &State, properties: GroupProperties) {
        self.groups.started.push((start.clone(), properties));
        self.groups.rules.push((start.clone(), self.context.rules.clone()));
    }

    /// Gives a stage the properties and the rules of the group that it searches.
    pub(crate) fn fit_group(&mut self, settings: &mut Settings, starts: &[State]) {
        self.groups.fit(settings, starts);
        self.groups.fit_rules(&mut self.context.rules, starts);
    }

    /// Removes the invariants and monitors that were added so far, before the test continues with another system.
    pub fn forget_properties(&mut self) -> &mut Self {
        self.common.invariants.clear();
        self.common.step_invariants.clear();
        self.common.monitors.clear();
        self
    }

    /// Sets the rules that name the first wrong step if a later stage fails. They decide nothing.
    pub fn rules(&mut self, rules: Vec<Rule>) -> &mut Self {
        self.context.rules = rules;
        self.has_own_rules = true;
        self
    }

    /// Gives every later stage that misses its goal a second try, in which the timers of all its connected nodes fire: a correct
    /// design may defer work to its next tick. States that `disturbs` describes are neither goals nor expanded, so these timers
    /// cannot start an election that repairs a bug. A [`perhaps`](Stage::perhaps) stage has no second try, since it passes without its goal.
    pub fn lend_timers(&mut self, disturbs: Disturbs) -> &mut Self {
        self.disturbs = Some(disturbs);
        self
    }

    /// Repeats every later [`to_depth`](Stage::to_depth) stage for a design that counts ticks, from states in which the ticks before a timeout
    /// have passed. Those do not count as depth. The repetitions are [bounded](Stage::bounded), so they fail only on a violation.
    pub fn skip_ticks(&mut self) -> &mut Self {
        self.skips_ticks = true;
        self
    }

    /// Gives a later [`goal`](Stage::goal) stage of this system only a small budget, if a short fair run misses the goal and ends in a state
    /// that is `stuck`. No correct design may have such a state.
    pub fn give_up_when(&mut self, start: &State, stuck: Predicate) -> &mut Self {
        self.groups.stuck.push((start.clone(), stuck));
        self
    }

    /// Notes beside the test's result that it cannot decide whether a goal is always possible for this solution.
    pub fn leave_undecided(&mut self, goal: &str) -> &mut Self {
        self.context.note_undecided(goal, "always possible");
        self
    }

    /// Records whether the test has reached a situation that it was written for, and returns that. Not every correct design can get
    /// there, so it decides no verdict. `TESTKIT_NOTES=1` lists how often each situation was reached.
    pub fn situation(&self, name: &str, is_reached: bool) -> bool {
        self.context.note_situation(name, is_reached);
        is_reached
    }

    /// Makes a stage: a search with an aim. The name describes the stage in words that a student understands.
    pub fn stage(&mut self, name: &str) -> Stage<'_, Aimless> {
        Stage::new(self, name)
    }
}

/// The states from which a stage can start.
pub trait Starts {
    /// The states, at least one.
    fn states(&self) -> &[State];
}

impl Starts for State {
    fn states(&self) -> &[State] {
        std::slice::from_ref(self)
    }
}

impl Starts for [State] {
    fn states(&self) -> &[State] {
        self
    }
}

/// The result of a goal stage: a state that satisfies the goal.
///
/// It cannot be made in any other way, and a search test must return one, so every search test has a goal.
#[derive(Clone, Debug)]
pub struct Reached {
    pub(crate) goal: String,
    // Invariant: not empty.
    pub(crate) states: Vec<State>,
    pub(crate) stats: Stats,
}

impl Reached {
    /// The name of the goal.
    pub fn goal(&self) -> &str {
        &self.goal
    }

    /// The first goal state.
    pub fn state(&self) -> &State {
        &self.states[0]
    }

    /// All goal states that were kept; see [`Stage::keep`].
    pub fn all(&self) -> &[State] {
        &self.states
    }

    /// The statistics of the search.
    pub fn stats(&self) -> &Stats {
        &self.stats
    }
}

impl Deref for Reached {
    type Target = State;
    fn deref(&self) -> &State {
        self.state()
    }
}

impl Starts for Reached {
    fn states(&self) -> &[State] {
        &self.states[..1]
    }
}

/// The result of a stage without a goal.
#[derive(Clone, Debug)]
pub struct Explored {
    pub(crate) stats: Stats,
}

impl Explored {
    /// The statistics of the search.
    pub fn stats(&self) -> &Stats {
        &self.stats
    }
}
