//! The settings of a search: the properties to check, the events to try, and the limits.

use std::fmt;
use std::time::Duration;

use framework::Address;
use framework::linearizability::Monitor;
use framework::testing::Delivery;
use framework::testing::{Predicate, StepPredicate};
use host::supervisor::{CancelToken, ProgressCallback, Supervision};

use crate::model::faults::Faults;

/// The settings of one search. Start from [`Settings::default`] and set the fields that matter, or chain the methods.
#[derive(Clone)]
pub struct Settings {
    /// The properties that must hold in every state, in order of importance: the first that fails is reported.
    pub invariants: Vec<Predicate>,
    /// The properties that every step must satisfy if it changes something. They need every step, so they switch the
    /// commutation rule off.
    pub step_invariants: Vec<StepPredicate>,
    /// The properties that the clients' results must always have, such as linearizability. The knowledge of a monitor
    /// is part of a state of the search.
    pub monitors: Vec<Monitor>,
    /// The goals: the search ends when one of them holds.
    pub goals: Vec<Predicate>,
    /// The prunes: a state in which one of them holds is checked, but not expanded. They switch the commutation rule
    /// off.
    pub prunes: Vec<Predicate>,
    /// The states in which the system may come to rest. A state is stuck if no event except a crash or an optional action
    /// changes anything, and none of these predicates holds. `None` if stuck states are not looked for; an empty list for a system that
    /// must never come to rest. A state that is not expanded, because of a prune or of [`max_depth`](Self::max_depth),
    /// is not checked for this. A `Query` also finds the states that only a duplicate can change.
    pub stuck: Option<Vec<Predicate>>,
    /// The links over which messages arrive, and the nodes whose timers fire.
    pub delivery: Delivery,
    /// The crashes and restarts that may happen. By default, nothing crashes.
    pub faults: Faults,
    /// The greatest depth of a state, counted from the initial state of the system, even in a staged search.
    pub max_depth: Option<u32>,
    /// The number of states after which the search ends.
    pub max_states: Option<u64>,
    /// The time after which the search ends. Only a safety net: the progress of a search in a second differs from
    /// machine to machine, so a grade must not depend on it.
    pub max_time: Option<Duration>,
    /// The bytes that the search may use. The default is a share of the machine's memory.
    pub max_memory: Option<u64>,
    /// The number of threads. The default is all cores. It changes nothing but the time taken.
    pub threads: Option<usize>,
    /// The greatest number of goal states that are kept. The next stage can start from all of them.
    pub max_goal_states: usize,
    /// The time after which a handler that has not returned is reported as hung, at the earliest. Predicates are not
    /// watched.
    pub handler_time: Duration,
    /// Whether events that commute are tried in one order only, where that loses no state. Only tests switch it off.
    pub commutation: bool,
    /// Whether a breadth-first search visits only one of the states that differ in nothing but the places of servers that
    /// are alike. The search proves that they are alike for everything that it runs; if they are not, it begins again
    /// without symmetry. [`Coverage::symmetry`] says which servers are alike, or what tells them apart. Goal states are
    /// also kept only once. Analyses after a search need all states and ignore this.
    ///
    /// [`Coverage::symmetry`]: crate::results::Coverage::symmetry
    pub symmetry: bool,
    /// Whether a failing trace is shortened before it is reported. A shortened trace shows the same failure, but it may
    /// pass through a state that a prune would have cut.
    pub minimize: bool,
    /// Whether a breadth-first search that misses its goals looks through the visited states again to explain why
    /// ([`Results::missed`](crate::results::Results::missed)).
    pub explain_missed: bool,
    /// Called now and then with the progress so far, from the thread that called the search.
    pub progress: Option<ProgressCallback>,
    /// Ends the search from another thread.
    pub cancel: CancelToken,
    /// The journal for the code that runs, and the code that must not run. A supervisor sets it; without one it has no
    /// effect.
    pub supervision: &'static Supervision,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            invariants: Vec::new(),
            step_invariants: Vec::new(),
            monitors: Vec::new(),
            goals: Vec::new(),
            prunes: Vec::new(),
            stuck: None,
            delivery: Delivery::default(),
            faults: Faults::default(),
            max_depth: None,
            max_states: None,
            max_time: None,
            max_memory: None,
            threads: None,
            max_goal_states: 1,
            handler_time: Duration::from_secs(5),
            commutation: true,
            symmetry: false,
            minimize: true,
            explain_missed: true,
            progress: None,
            cancel: CancelToken::default(),
            supervision: Supervision::none(),
        }
    }
}

impl Settings {
    /// Adds an invariant.
    #[must_use]
    pub fn invariant(mut self, invariant: Predicate) -> Self {
        self.invariants.push(invariant);
        self
    }

    /// Adds a property of steps.
    #[must_use]
    pub fn step_invariant(mut self, invariant: StepPredicate) -> Self {
        self.step_invariants.push(invariant);
        self
    }

    /// Adds a monitor.
    #[must_use]
    pub fn monitor(mut self, monitor: Monitor) -> Self {
        self.monitors.push(monitor);
        self
    }

    /// Adds a goal.
    #[must_use]
    pub fn goal(mut self, goal: Predicate) -> Self {
        self.goals.push(goal);
        self
    }

    /// Adds a prune.
    #[must_use]
    pub fn prune(mut self, prune: Predicate) -> Self {
        self.prunes.push(prune);
        self
    }

    /// Looks for stuck states; the system may come to rest where `end` holds. Further calls add further such states.
    ///
    /// If there are stuck states, the search ends with [`Verdict::Stuck`](crate::results::Verdict::Stuck) and a shortest way to
    /// one. For a search that does not end where the goal holds, pass the goal here and not to [`goal`](Self::goal).
    #[must_use]
    pub fn stuck_unless(mut self, end: Predicate) -> Self {
        self.stuck.get_or_insert_default().push(end);
        self
    }

    /// Sets the greatest depth.
    #[must_use]
    pub fn max_depth(mut self, depth: u32) -> Self {
        self.max_depth = Some(depth);
        self
    }

    /// Sets the number of states after which the search ends.
    #[must_use]
    pub fn max_states(mut self, states: u64) -> Self {
        self.max_states = Some(states);
        self
    }

    /// Sets the number of threads.
    #[must_use]
    pub fn threads(mut self, threads: usize) -> Self {
        self.threads = Some(threads);
        self
    }

    /// Changes what may be delivered.
    #[must_use]
    pub fn with_delivery(mut self, change: impl FnOnce(&mut Delivery)) -> Self {
        change(&mut self.delivery);
        self
    }

    /// Allows `count` crashes of nodes that are not clients.
    #[must_use]
    pub fn crashes(mut self, count: u16) -> Self {
        self.faults.crashes(count);
        self
    }

    /// Allows `count` restarts.
    #[must_use]
    pub fn restarts(mut self, count: u16) -> Self {
        self.faults.restarts(count);
        self
    }

    /// Checks that the settings of links, timers and crashes name only these nodes, as a query does.
    ///
    /// # Errors
    ///
    /// With a message that names the first other address.
    pub fn check_addresses(&self, nodes: &[Address]) -> Result<(), String> {
        let of_faults = self.faults.addresses().map(|address| (address, "crashes"));
        let mut named =
            of_faults.chain(self.delivery.addresses().map(|address| (address, "links or timers")));
        let Some((unknown, topic)) = named.find(|(address, _)| !nodes.contains(address)) else {
            return Ok(());
        };
        let nodes: Vec<String> = nodes.iter().map(Address::to_string).collect();
        let nodes = nodes.join(", ");
        Err(format!(
            "an option for {topic} names `{unknown}`, but this system has no such node; its nodes are {nodes}"
        ))
    }

    /// Returns these settings without goals and prunes, and with only the invariants, step invariants and monitors of one name.
    #[must_use]
    pub fn only_invariant(&self, name: &str) -> Self {
        let mut only = Self { goals: Vec::new(), prunes: Vec::new(), ..self.clone() };
        only.invariants.retain(|invariant| invariant.name() == name);
        only.step_invariants.retain(|invariant| invariant.name() == name);
        only.monitors.retain(|monitor| monitor.name() == name);
        only
    }

    /// Returns the name of an invariant by its number: those of states, then those of steps, then the monitors.
    pub(crate) fn name_of_invariant(&self, number: usize) -> &str {
        self.invariant_names().nth(number).expect("a finding has the number of an invariant")
    }

    /// Returns the names of all invariants, in the order of their numbers.
    pub fn invariant_names(&self) -> impl Iterator<Item = &str> {
        let states = self.invariants.iter().map(Predicate::name);
        let steps = self.step_invariants.iter().map(StepPredicate::name);
        states.chain(steps).chain(self.monitors.iter().map(Monitor::name))
    }

    /// Returns the prunes by name with the numbers of states that they cut.
    pub(crate) fn pruned(&self, states: &[u64]) -> Vec<(String, u64)> {
        self.prunes.iter().map(|prune| prune.name().to_owned()).zip(states.iter().copied()).collect()
    }

    /// Returns the reason why the commutation rule is off, if it is.
    pub(crate) fn commutation_off(&self) -> Option<&'static str> {
        if !self.commutation {
            Some("switched off by the settings")
        } else if !self.prunes.is_empty() {
            Some("off because a pruned state could hide the other order of two events")
        } else if !self.step_invariants.is_empty() {
            Some("off, because it would skip steps that step invariants must check")
        } else {
            None
        }
    }
}

impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Settings")
            .field("invariants", &self.invariants)
            .field("step_invariants", &self.step_invariants)
            .field("monitors", &self.monitors)
            .field("goals", &self.goals)
            .field("prunes", &self.prunes)
            .field("stuck", &self.stuck)
            .field("delivery", &self.delivery)
            .field("faults", &self.faults)
            .field("max_depth", &self.max_depth)
            .field("max_states", &self.max_states)
            .field("max_time", &self.max_time)
            .field("max_memory", &self.max_memory)
            .field("threads", &self.threads)
            .finish_non_exhaustive()
    }
}
