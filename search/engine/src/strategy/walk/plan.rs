//! The data that all walks of a search share.

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};

use framework::testing::Event;

use super::answers::Questions;
use super::rules::Rules;
use super::sampler::Care;
use super::table::Move;
use crate::config::Config;
use crate::model::observe::{self, Follower};
use crate::model::state::State;
use crate::storage::space::SpaceError;

/// The greatest number of events of a walk in a search without a greatest depth: the longer a walk is, the more of its
/// events only concern old messages.
const EVENTS_MAX: u32 = 1_000;

/// The same if nodes are replayed, which makes the later steps of a walk ever more costly.
pub(crate) const REPLAYED_EVENTS_MAX: u32 = 100;

/// The number of events up to which a walk is too short to spend any on changing nothing.
const SHORT: u32 = 32;

pub(crate) struct Plan {
    pub(crate) settings: Config,
    pub(crate) max_memory: u64,
    pub(crate) seed: u64,
    pub(crate) start: State,
    pub(crate) rules: Rules,
    pub(crate) questions: Questions,
    /// The crashes inside `init` with which a walk may begin.
    pub(crate) init_crashes: Vec<Event>,
    /// The lengths of the nodes' bytes at the start.
    pub(crate) sizes: Vec<usize>,
    /// The knowledge of the monitors at the start.
    pub(crate) residuals: Vec<Vec<u8>>,
    /// Whether a history variable sees the events that change nothing, which must then be part of the trace.
    pub(crate) sees_all: bool,
    /// For each node whether a monitor observes it.
    pub(crate) observed: Vec<bool>,
    /// The depth at which walks end.
    pub(crate) deepest: u32,
    /// The least care of a uniform walk. Guided walks are always exact.
    pub(crate) care: Care,
    /// Blocks of walks with this number or a greater one do not matter any more.
    pub(crate) blocks: AtomicU64,
    /// The steps that the campaigns of a guided search have taken, for its progress.
    pub(crate) steps: AtomicU64,
}

impl Plan {
    pub(crate) fn new(
        start: &State,
        settings: &Config,
        seed: u64,
        followers: &[Follower<'_>],
    ) -> Result<Arc<Self>, SpaceError> {
        let observes = |worker| settings.monitors.iter().any(|monitor| monitor.observes(worker));
        let sees_all = observe::has_history(&settings.monitors);
        let is_replayed = start.locals.iter().any(|local| local.node.is_replayed());
        let events = if is_replayed { REPLAYED_EVENTS_MAX } else { EVENTS_MAX };
        let deepest = settings.max_depth.unwrap_or(start.depth().saturating_add(events));
        // A state is stuck if no event changes anything, which only bytes can tell.
        let is_exact = settings.stuck.is_some() || deepest.saturating_sub(start.depth()) <= SHORT;
        let is_initial = start.depth() == 0 && start.is_starting() && !settings.faults.is_off();
        Ok(Arc::new(Self {
            init_crashes: if is_initial { start.init_crashes(settings) } else { Vec::new() },
            sizes: sizes(start)?,
            settings: settings.clone(),
            max_memory: settings.max_memory.unwrap_or_else(host::supervisor::default_limit),
            seed,
            start: start.clone(),
            rules: Rules::new(start, settings),
            questions: Questions::new(settings, &start.view()),
            residuals: followers.iter().map(|follower| follower.residual.clone()).collect(),
            observed: start
                .locals
                .iter()
                .map(|local| sees_all || local.node.as_worker().is_some_and(observes))
                .collect(),
            sees_all,
            deepest,
            care: if is_exact { Care::Exact } else { Care::Fast },
            blocks: AtomicU64::new(u64::MAX),
            steps: AtomicU64::new(0),
        }))
    }
}

/// Returns the lengths of the nodes' bytes.
pub(crate) fn sizes(state: &State) -> Result<Vec<usize>, SpaceError> {
    let nodes = state.addresses.iter().zip(&state.locals);
    let size = nodes.map(|(address, local)| match local.encode() {
        Ok(bytes) => Ok(bytes.len()),
        Err(error) => Err(SpaceError::Encode(*address, error)),
    });
    size.collect()
}

/// The path of a thread up to the event whose handler runs or ran last. The watchdog reads it if that handler does not return.
pub(crate) type Way = Mutex<Noted>;

#[derive(Default)]
pub(crate) struct Noted {
    /// The events of the thread's table.
    pub(crate) table: Vec<Event>,
    pub(crate) path: Vec<Move>,
}

impl Noted {
    pub(crate) fn events(&self) -> Vec<Event> {
        self.path.iter().map(|step| self.table[step.id()].clone()).collect()
    }
}
