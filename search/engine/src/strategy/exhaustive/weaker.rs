//! Tries the proof on weaker links, beside a search on the real ones.
//!
//! Weaker links allow every execution of the real ones, so a search that exhausts them without a finding covers the real links too. Any
//! other end says nothing, and is dropped. They have at least as many tuples, but often far fewer networks for each, since they forget
//! order and numbers. So each kind is tried once the search on the next stronger one has many states for each tuple.
//!
//! The coverage must be that of the real links: an invariant that applies only after a lost message is vacuous on reliable ones. The proof
//! has seen at least what can really happen, and the real search at most that. So the real search continues until both agree. If it is
//! exhausted first, it becomes the result. If it reaches its limit first, the report says that the coverage is unconfirmed.

use std::time::Instant;

use framework::testing::Links;

use super::coverage_facts::{self, CoverageFact, CoverageFacts};
use super::weaker_search::{Proof, Round, WeakerSearch};
use super::{NO_SYMMETRY, Searched};
use crate::config::Config;
use crate::model::state::State;
use crate::strategy::engine::{Engine, overtime};
use crate::strategy::reduce::{self, LinkKinds};
use crate::strategy::work::{Alternative, Method, Work};

/// The work that a step on weaker links is taken to cost, with its comparisons and the further tuples that those links reach.
const WEAKER_STEP: Work = 40;

/// The memory limit is this many times the memory of all weaker searches.
const MEMORY_SHARE: u64 = 3;

/// The work for which the real search continues after a proof, about a second, unless it confirms the proof's [coverage](coverage_facts) sooner.
const CONFIRMATION_WORK: Work = 10_000_000;

/// The options of the searches on weaker links.
#[derive(Clone, Copy, Default)]
pub struct Weaker<'a> {
    /// The links to try.
    pub weakenings: &'a [Weakening],
    /// Called before user code first runs on some of them.
    pub announce: Option<fn()>,
    /// Whether an invariant that applies to nothing fails the check, so that the real search may take all its budget to refute that.
    pub is_rigorous: bool,
}

/// A way to weaken links. Each allows all that the one before it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Weakening {
    /// All links may lose messages.
    Lossy,
    /// Those between servers may also duplicate and reorder them.
    BetweenServers,
    /// All may do so.
    Duplicating,
}

impl Weakening {
    /// All ways, from the strongest links to the weakest.
    pub const ALL: [Self; 3] = [Self::Lossy, Self::BetweenServers, Self::Duplicating];

    /// Completes "links that".
    pub fn text(self) -> &'static str {
        match self {
            Self::Lossy => "may also lose messages",
            Self::BetweenServers => "may also duplicate the messages between servers",
            Self::Duplicating => "may also duplicate messages",
        }
    }

    pub(super) fn kinds(self, start: &State) -> LinkKinds {
        let lossy = if start.links().may_lose() { start.links() } else { Links::Fifo };
        let is_client = |node: usize| {
            start.local(node).node.as_worker().is_some() || start.addresses()[node].label() == "client"
        };
        LinkKinds::new(start.addresses().len(), |from, to| match self {
            Self::Lossy => lossy,
            Self::BetweenServers if is_client(from) || is_client(to) => lossy,
            Self::BetweenServers | Self::Duplicating => Links::Duplicating,
        })
    }
}

/// The searches on weaker links. Together they get as many states as the one on the real links.
pub(super) struct WeakerSearches<'s> {
    pub(super) starts: &'s [State],
    pub(super) settings: &'s Config,
    pub(super) begun: Instant,
    /// Whether a proof should find out if it covers lazy clients.
    pub(super) examines_pauses: bool,
    /// From the weakest links to the strongest.
    untried: Vec<Weakening>,
    /// From the strongest links to the weakest.
    running: Vec<WeakerSearch>,
    options: Weaker<'s>,
    pub(super) proof: Option<Box<Proof>>,
    /// The facts on the real links.
    real: CoverageFacts,
    /// The work of the real search since the proof, and the amount at which its facts are read again.
    work_after_proof: Work,
    next_look: Work,
    pub(super) waste: Waste,
}

/// The signs that the search on the real links wastes its time on networks.
#[derive(Clone, Copy, Default)]
pub(super) struct Waste {
    pub(super) states_per_tuple: u64,
    /// Whether it cannot end, because some queue grows forever.
    pub(super) is_endless: bool,
    /// The work of one of its steps.
    pub(super) step: Work,
}

impl<'s> WeakerSearches<'s> {
    /// Prepares those of some weakenings that make a difference.
    pub(super) fn new(
        starts: &'s [State],
        settings: &'s Config,
        options: Weaker<'s>,
        examines_pauses: bool,
    ) -> Self {
        let mut untried = Vec::new();
        if let Some(start) = starts.first().filter(|start| reduce::may_weaken(start))
            && reduce::obstacle_on_any_links(starts, settings).is_none()
        {
            let real = start.links().may_lose().then(|| Weakening::Lossy.kinds(start));
            untried.extend(options.weakenings.iter().rev().filter(|it| Some(it.kinds(start)) != real));
            untried.dedup_by_key(|it: &mut Weakening| it.kinds(start));
        }
        Self {
            starts,
            settings,
            begun: Instant::now(),
            examines_pauses,
            untried,
            running: Vec::new(),
            options,
            proof: None,
            real: CoverageFacts::new(),
            work_after_proof: 0,
            next_look: 0,
            waste: Waste::default(),
        }
    }

    /// Returns whether it has something to try, and has not begun.
    pub(super) fn waits(&self) -> bool {
        self.running.is_empty() && !self.untried.is_empty()
    }

    /// Returns whether it has a search that runs or waits.
    pub(super) fn is_active(&self) -> bool {
        !self.running.is_empty() || !self.untried.is_empty()
    }

    /// Starts the search on the next weaker links.
    pub(super) fn start_next(&mut self) {
        let Some(weakening) = self.untried.pop() else { return };
        if let Some(announce) = self.options.announce {
            announce();
        }
        self.running.extend(WeakerSearch::start(self, weakening));
    }

    /// Returns whether the real search should continue after a round of this much work.
    pub(super) fn needs_real_search(&mut self, real: &Engine<'_>, work: Work) -> bool {
        self.proof.is_none() || self.awaits_confirmation(real, work)
    }

    /// Returns whether the real search should continue after a proof, for the sake of the coverage.
    fn awaits_confirmation(&mut self, real: &Engine<'_>, work: Work) -> bool {
        self.work_after_proof += work;
        if self.work_after_proof >= self.next_look {
            self.next_look = self.work_after_proof * 2;
            self.observe(real);
        }

        let mut unconfirmed = self.proof.iter().flat_map(|proof| proof.facts.difference(&self.real));
        unconfirmed.any(|fact| {
            self.work_after_proof < CONFIRMATION_WORK
                || self.options.is_rigorous && matches!(fact, CoverageFact::InvariantApplies(_))
        })
    }

    /// Notes the facts of a search on the real links, if a proof may need them.
    pub(super) fn observe(&mut self, real: &Engine<'_>) {
        if self.proof.is_some() || !self.running.is_empty() {
            self.real.extend(coverage_facts::of(real, &self.starts[0]));
        }
    }

    /// Returns the report of the proof, with the coverage of the real links.
    pub(super) fn take_proof(&mut self) -> Option<Searched> {
        let mut searched = self.proof.take()?.compared_with(&self.real, self.settings);
        if self.settings.symmetry {
            searched.results.coverage.symmetry = format!("off: {NO_SYMMETRY}");
        }
        Some(searched)
    }

    fn is_over_budget(&self) -> bool {
        let sizes = || self.running.iter().map(|search| search.size);
        let states: u64 = sizes().map(|size| size.states).sum();
        let bytes: u64 = sizes().map(|size| size.bytes).sum();
        self.settings.max_states.is_some_and(|max| states > max)
            || sizes().filter_map(|size| size.max_bytes).any(|max| bytes > max / MEMORY_SHARE)
    }

    fn give_up_from(&mut self, place: usize) {
        self.running.truncate(place);
        self.untried.clear();
    }

    /// Returns the searches that run.
    pub(super) fn alternatives(&self) -> impl Iterator<Item = Alternative> {
        let Waste { states_per_tuple, is_endless, step } = self.waste;
        let least = self.running.iter().map(|search| search.size.states_per_tuple).min().unwrap_or(0);
        let is_promising = is_endless || states_per_tuple * step >= least.max(1) * WEAKER_STEP;

        self.running.iter().enumerate().map(move |(place, WeakerSearch { size, .. })| Alternative {
            method: Method::WeakerLinks,
            place,
            is_promising,
            states_per_tuple: size.states_per_tuple,
            work: size.work,
        })
    }

    /// Runs one round of one search, and returns that work.
    pub(super) fn advance(&mut self, place: usize) -> Work {
        // A round that does not hang is a small part of the time so far.
        let limit = self.settings.handler_time.saturating_add(self.begun.elapsed());
        let search = &mut self.running[place];
        let before = search.size.work;
        let begun = Instant::now();
        let round = self.settings.premises.ignoring(|| search.advance(limit));
        let work = search.size.work - before;

        match round {
            Round::Continues if self.is_over_budget() => self.give_up_from(0),
            Round::Continues if self.running.last().is_some_and(|search| search.size.is_redundant) => {
                self.start_next()
            }
            Round::Continues => {}
            Round::Proved(proof) => {
                self.proof = Some(proof);
                self.give_up_from(0);
                // Other searches must not catch up with it, and spend the time that is left.
                return 0;
            }
            Round::Crowded => {
                self.running.remove(place);
                if place == self.running.len() {
                    self.start_next();
                }
            }
            // Still weaker links would end in the same way.
            Round::Failed => {
                overtime::waive_hang(begun, self.settings.handler_time);
                self.give_up_from(place);
            }
        }
        work
    }
}
