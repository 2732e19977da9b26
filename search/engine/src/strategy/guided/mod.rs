//! Guided search: phased walks, restarts from novel states, and checks of progress after healing.
//!
//! The budget is divided into campaigns. Each has its own seed and archive and runs on one thread, and results are added in
//! the order of the campaigns. So the number of threads changes no result.

mod archive;
mod campaign;
mod cursor;
mod healing;
mod lasso;
mod lookahead;
mod phase;
mod situations;
mod sweep;
mod time;
mod tuning;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use framework::testing::Guidance;
use serde::Serialize;
use tracefile::numbers::{counted, grouped};

use self::tuning::TUNING;
use crate::config::Config;
use crate::model::pool::Running;
use crate::model::state::State;
use crate::results::{Budget, Results};
use crate::strategy::engine::actions::ActionUse;
use crate::strategy::walk::plan::{Plan, Way};
use crate::strategy::walk::walked::{End, Sum, Walked};
use crate::strategy::walk::walker::Walker;
use crate::strategy::walk::{Search, finish, interruption, lock, prepare, table};
use crate::strategy::work::Work;

/// The memory that one thread may need.
pub const THREAD_BYTES: usize = archive::BYTES_MAX + 2 * table::BYTES_MAX;

/// The outcome of a guided search.
#[derive(Clone, Debug)]
pub struct Guided {
    /// The verdict, the trace and the statistics, in which a walk counts as a probe.
    pub results: Results,
    /// The coverage of abstract states and of healing.
    pub reach: Reach,
    /// The state in which the first healing run reached its goal.
    pub recovered: Option<State>,
    /// The use of each action.
    pub actions: Vec<ActionUse>,
    /// The work of all walks.
    pub work: Work,
}

/// The coverage of a guided search.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Reach {
    /// The number of distinct abstract states; counting stops at 1,000,000.
    pub abstract_states: u64,
    /// Whether the last tenth of the steps still reached new ones.
    pub growing: bool,
    /// The number of healing runs that made progress; `None` if liveness was not checked.
    pub healed: Option<u64>,
    /// The [situations](Guidance::observing) that it met.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub situations: Situations,
}

/// By circumstance and occurrence, the number of times that a search met a situation.
pub type Situations = BTreeMap<&'static str, BTreeMap<String, u64>>;

impl Reach {
    /// Adds the situations of another search.
    pub fn add_situations(&mut self, other: &Self) {
        for (circumstance, occurrences) in &other.situations {
            let known = self.situations.entry(circumstance).or_default();
            occurrences
                .iter()
                .for_each(|(occurrence, count)| *known.entry(occurrence.clone()).or_default() += count);
        }
    }
}

impl fmt::Display for Reach {
    /// Writes one fact per line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let trend = if self.growing { "still growing" } else { "none new in the last tenth of the steps" };
        writeln!(f, "abstract states: {}, {trend}", grouped(self.abstract_states))?;
        if !self.situations.is_empty() {
            writeln!(f, "situations: {}", self.situations.values().map(BTreeMap::len).sum::<usize>())?;
        }
        if self.situations.contains_key("the observer") {
            writeln!(f, "the observer of situations has panicked, so some were not counted")?;
        }
        match self.healed {
            Some(runs) => writeln!(f, "progress after healing: confirmed from {}", counted(runs, "state")),
            None => writeln!(
                f,
                "progress after healing: not checked; it needs a property, and all links and timers on"
            ),
        }
    }
}

/// Looks for bugs deep in a system that is too large to exhaust, without a scenario; see `docs/guided-search.md`.
///
/// With a [`Healing`](framework::testing::Healing) property, some walks end with a fair run that must make progress. A failure is a
/// [`Verdict::Livelock`](crate::results::Verdict::Livelock), whose `round` is 0 if the run has no exact cycle.
///
/// [`max_states`](crate::settings::Settings::max_states) counts the steps that change the state.
/// A healing run that has begun is finished, even past that budget or [`max_depth`](crate::settings::Settings::max_depth). State invariants and the determinism of
/// handlers are checked on a sample of the steps, and a finding is confirmed by a replay with all checks. The result depends on the
/// seed and not on the number of threads. A search without a finding proves nothing, and ends with a spent budget.
///
/// It begins with the campaign that has the number `first`.
pub fn search(start: &State, settings: &Config, guidance: &Guidance, (seed, first): (u64, u64)) -> Guided {
    let begun = Instant::now();
    let (plan, mut all) = match prepare(start, settings, seed) {
        Ok(prepared) => prepared,
        Err(results) => {
            return Guided {
                results: *results,
                reach: Reach::default(),
                recovered: None,
                actions: Vec::new(),
                work: 0,
            };
        }
    };
    all.end = all.end.or_else(|| interruption(settings, begun).map(End::Verdict));
    if all.end.is_none() {
        all = run(Search::new(Arc::clone(&plan), THREAD_BYTES, begun), all, guidance, first);
    }
    let survey = std::mem::take(&mut all.survey);
    let reach = Reach {
        abstract_states: survey.count(),
        growing: survey.is_full() || survey.has_grown(all.states - all.states.div_ceil(10)),
        healed: healing::property(guidance, &plan.rules).map(|_| survey.healed),
        situations: survey.situations(),
    };
    let (actions, work) = (ActionUse::of_walks(start, &all.tally.actions), all.work);
    let mut results = finish(&plan, all, begun);
    if let Some(trial) = survey.stalled {
        lasso::explain(&mut results, settings, guidance, trial);
    }
    Guided { results, reach, recovered: survey.recovered, actions, work }
}

/// Runs the campaigns, and adds their results to those of the start.
fn run(mut search: Search, start: Walked, guidance: &Guidance, first: u64) -> Walked {
    let settings = &search.plan.settings;
    let states = settings.max_states.unwrap_or(u64::MAX);
    let campaigns = Mutex::new((0..).zip(lengths(first, states.saturating_sub(start.states))));
    let sum = Arc::new(Mutex::new(Sum::new(start, u64::MAX, true)));
    let (own, guidance) = (Arc::clone(&sum), guidance.clone());
    let work = move |plan: &Plan, way: &Way, running: &Running| {
        let next = || {
            lock(&campaigns).next().map(|(number, steps)| {
                (number, Walker::new(plan, number, way, running).seeded(first + number), steps)
            })
        };
        while let Some((number, walker, steps)) = next().filter(|(_, walker, _)| !walker.is_over()) {
            let walked = campaign::run(walker, &guidance, steps);
            lock(&own).take(number, walked, &plan.blocks);
        }
    };
    let interrupted = search.watch(search.threads, &sum, Arc::new(work)).err();
    let mut all = std::mem::take(&mut lock(&sum).all);
    all.end = all.end.or(interrupted).or(Some(End::spent(Budget::States)));
    all
}

/// Returns the steps of a campaign. Early ones are short, to try many settings; later ones are longer, to get deeper.
pub fn length(campaign: u64) -> u64 {
    TUNING.first_campaign << (campaign / 4).min(4)
}

/// Divides a budget into campaigns.
fn lengths(first: u64, mut left: u64) -> impl Iterator<Item = u64> {
    (first..).map_while(move |number| {
        let steps = left.min(length(number));
        left -= steps;
        (steps > 0).then_some(steps)
    })
}
