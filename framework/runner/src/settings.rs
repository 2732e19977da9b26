//! The settings of a run.

use std::time::Duration;

use framework::testing::{Predicate, StepPredicate, View};

use crate::network::Network;
use crate::running::Observer;
use crate::schedule::Schedule;

/// Returns the number of log entries that some server may have to catch up with.
pub(crate) type Backlog = fn(&View<'_>) -> u64;

/// The way in which time passes in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Events in virtual time, one at a time, on the thread of the test. Nothing sleeps, and the seed decides
    /// everything: the run is the same on every machine.
    Simulated,
    /// One thread a node and the wall clock. The seed decides which messages are lost, but not the times of events.
    RealTime,
}

/// The time when the invariants of states are checked. All of them are also checked at the end of every wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Check {
    /// After every event: the trace of a violation ends with the event that caused it.
    EveryEvent,
    /// After every so many events.
    EveryEvents(u64),
    /// Whenever this much time of the run has passed.
    Every(Duration),
    /// Only at the end of waits.
    AtWaits,
}

/// The settings of a run.
///
/// ```
/// use framework::testing::predicate::results_ok;
/// use runner::Settings;
///
/// let settings = Settings::simulated(7).invariant(results_ok()).network(|network| network.unreliable());
/// assert_eq!(settings.seed, 7);
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// The way in which time passes.
    pub mode: Mode,
    /// The source of all random choices. Print it when a test fails, as every [`Failure`](crate::Failure) does.
    pub seed: u64,
    /// The network at the start.
    pub network: Network,
    /// Properties of every state.
    pub invariants: Vec<Predicate>,
    /// Properties of every step; checked after every event.
    pub step_invariants: Vec<StepPredicate>,
    /// The time when `invariants` are checked.
    pub check: Check,
    /// Faults and other changes at fixed times.
    pub schedule: Schedule,
    /// The greatest number of events; a run with more fails, or with a tenth of it in messages on their way. Otherwise, two
    /// nodes that answer each other without end would never let a test's waiting time pass.
    pub events_max: u64,
    /// The number of events that the trace keeps, from the first.
    pub trace_events_max: usize,
    /// In real time, the time after which a handler that has not returned fails the run. In a simulated run, the
    /// supervisor of the process has to check this; see [`Run::running`](crate::Run::running).
    pub handler_time_max: Duration,
    /// A callback that gets the handlers as they run.
    pub observer: Option<Observer>,
    /// See [`give_up_when_stalled`](Self::give_up_when_stalled).
    pub(crate) backlog: Option<Backlog>,
    /// See [`give_up_when`](Self::give_up_when).
    pub(crate) stuck: Option<Predicate>,
}

impl Settings {
    /// A simulated run with a reliable network and without checks.
    pub fn simulated(seed: u64) -> Self {
        Self {
            mode: Mode::Simulated,
            seed,
            network: Network::default(),
            invariants: Vec::new(),
            step_invariants: Vec::new(),
            check: Check::EveryEvent,
            schedule: Schedule::new(),
            events_max: 10_000_000,
            trace_events_max: 2_000_000,
            handler_time_max: Duration::from_secs(5),
            observer: None,
            backlog: None,
            stuck: None,
        }
    }

    /// A run in real time with a reliable network and without checks.
    pub fn real_time(seed: u64) -> Self {
        Self { mode: Mode::RealTime, ..Self::simulated(seed) }
    }

    /// Adds an invariant of states.
    #[must_use]
    pub fn invariant(mut self, invariant: Predicate) -> Self {
        self.invariants.push(invariant);
        self
    }

    /// Adds invariants of states.
    #[must_use]
    pub fn invariants(mut self, invariants: impl IntoIterator<Item = Predicate>) -> Self {
        self.invariants.extend(invariants);
        self
    }

    /// Adds an invariant of steps.
    #[must_use]
    pub fn step_invariant(mut self, invariant: StepPredicate) -> Self {
        self.step_invariants.push(invariant);
        self
    }

    /// Sets when invariants are checked.
    #[must_use]
    pub fn check(mut self, check: Check) -> Self {
        self.check = check;
        self
    }

    /// Changes the network at the start.
    #[must_use]
    pub fn network(mut self, change: impl FnOnce(&mut Network) -> &mut Network) -> Self {
        change(&mut self.network);
        self
    }

    /// Lets a wait of a simulated run time out before its limit, when no client has got a response for 30 seconds, or for 120 times
    /// the longest timer. A lossy network extends that, and so does `backlog`: the number of log entries that some server may still
    /// have to catch up with. The run also fails if timers multiply before any client has sent a command.
    #[must_use]
    pub fn give_up_when_stalled(mut self, backlog: fn(&View<'_>) -> u64) -> Self {
        self.backlog = Some(backlog);
        self
    }

    /// Lets a wait [give up](Self::give_up_when_stalled) after 2 seconds without a response, or 8 times the longest timer, in a state that
    /// is `stuck`. No correct design may have such a state.
    #[must_use]
    pub fn give_up_when(mut self, stuck: Predicate) -> Self {
        self.stuck = Some(stuck);
        self
    }

    /// Sets the schedule.
    #[must_use]
    pub fn schedule(mut self, schedule: Schedule) -> Self {
        self.schedule = schedule;
        self
    }
}
