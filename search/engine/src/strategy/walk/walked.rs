//! The results of probes, and their sum in the order of the probes.

use std::sync::atomic::{AtomicU64, Ordering};

use ahash::AHashMap;
use framework::sorted::SortedSet;
use framework::testing::{Event, ReadSet};

use super::survey::Survey;
use crate::model::handler::Subject;
use crate::model::state::State;
use crate::results::{Budget, HandlerFault, Verdict};
use crate::settings::Settings;
use crate::storage::space::FaultKind;
use crate::strategy::engine::tally::Tally;
use crate::strategy::work::Work;

/// The finding of a probe.
pub(crate) struct Found {
    pub(crate) verdict: Verdict,
    pub(crate) events: Vec<Event>,
    /// The state at the end, if it is a goal.
    pub(crate) state: Option<State>,
}

impl Found {
    /// The fault of the handler of the last event.
    pub(crate) fn fault(start: &State, events: Vec<Event>, kind: FaultKind, problem: String) -> Self {
        let last = events.last().expect("a handler runs for an event");
        let node = start.addresses().iter().position(|address| *address == last.node());
        let node_type = node.map_or("", |node| start.local(node).node.type_name());
        // The name of the message comes from its `Debug`.
        let handler = framework::testing::guard::catch(|| last.handler());
        let handler = handler.unwrap_or_else(|_| "a handler whose message cannot be printed".to_owned());
        let fault = HandlerFault::new(last.node(), node_type, handler, problem);
        Self { verdict: kind.verdict(fault), events, state: None }
    }
}

/// The end of a search.
pub(crate) enum End {
    Found(Box<Found>),
    /// Without a trace.
    Verdict(Verdict),
}

impl End {
    pub(crate) fn spent(budget: Budget) -> Self {
        Self::Verdict(Verdict::BudgetSpent(budget))
    }
}

/// The results of some probes, one after the other.
#[derive(Default)]
pub(crate) struct Walked {
    pub(crate) probes: u64,
    pub(crate) states: u64,
    pub(crate) depth: u32,
    /// A hash of all steps.
    pub(crate) digest: u64,
    pub(crate) calls: u64,
    pub(crate) work: Work,
    /// The states that each prune has cut.
    pub(crate) pruned: Vec<u64>,
    pub(crate) tally: Tally,
    /// The parts of states that each invariant about whole states has read.
    pub(crate) read: Vec<ReadSet>,
    /// For each node whether it ever changed.
    pub(crate) varied: Vec<bool>,
    /// For each node the largest local of those that are suspiciously large.
    pub(crate) largest: Vec<Option<Subject>>,
    /// Handlers that were not run because they end the process.
    pub(crate) passed_over: SortedSet<String>,
    /// The most bytes that a probe used at its end.
    pub(crate) bytes: u64,
    pub(crate) survey: Survey,
    pub(crate) end: Option<End>,
}

impl Walked {
    pub(crate) fn new(settings: &Settings, nodes: usize) -> Self {
        Self {
            pruned: vec![0; settings.prunes.len()],
            read: vec![ReadSet::default(); settings.invariants.len()],
            varied: vec![false; nodes],
            largest: vec![None; nodes],
            ..Self::default()
        }
    }

    /// Adds the results of the probes after these.
    pub(crate) fn add(&mut self, next: Self) {
        self.survey.add(next.survey, self.states);
        self.probes += next.probes;
        self.states += next.states;
        self.depth = self.depth.max(next.depth);
        self.digest = self.digest.wrapping_add(next.digest);
        self.calls += next.calls;
        self.work += next.work;
        self.pruned.iter_mut().zip(next.pruned).for_each(|(sum, more)| *sum += more);
        self.tally.add(next.tally);
        self.read.iter_mut().zip(next.read).for_each(|(all, more)| *all = all.union(more));
        self.varied.iter_mut().zip(next.varied).for_each(|(any, more)| *any |= more);
        for (known, next) in self.largest.iter_mut().zip(next.largest) {
            let size = |largest: &Option<Subject>| largest.as_ref().map(|subject| subject.bytes.len());
            if size(&next) > size(known) {
                *known = next;
            }
        }
        self.passed_over.extend(next.passed_over);
        self.bytes = self.bytes.max(next.bytes);
        self.end = next.end;
    }
}

/// Adds blocks of probes in their order, whichever is ready first. So the sum is the same for any number of threads.
pub(crate) struct Sum {
    pub(crate) all: Walked,
    /// The first block whose states exceed the budget. It has to be repeated with the states that are left.
    pub(crate) cut: Option<u64>,
    states_max: u64,
    /// Whether the number of probes has no limit.
    endless: bool,
    next: u64,
    waiting: AHashMap<u64, Walked>,
}

impl Sum {
    pub(crate) fn new(all: Walked, states_max: u64, endless: bool) -> Self {
        Self { all, cut: None, states_max, endless, next: 0, waiting: AHashMap::new() }
    }

    /// Returns the states that are left.
    pub(crate) fn states_left(&self) -> u64 {
        self.states_max.saturating_sub(self.all.states)
    }

    /// Takes the results of a block. Lowers `blocks` to the number of blocks that still matter.
    pub(crate) fn take(&mut self, block: u64, walked: Walked, blocks: &AtomicU64) {
        if walked.end.is_some() {
            blocks.fetch_min(block + 1, Ordering::Relaxed);
        }
        self.waiting.insert(block, walked);
        while !self.is_over()
            && let Some(walked) = self.waiting.remove(&self.next)
        {
            if walked.states > self.states_left() {
                self.cut = Some(self.next);
                break;
            }
            self.all.add(walked);
            self.next += 1;
            if self.endless && self.all.states == 1 && self.all.end.is_none() {
                // No probe can ever take a step, so no budget of states would ever be spent.
                self.all.end = Some(End::spent(Budget::Probes));
            }
        }
        if self.is_over() {
            blocks.store(0, Ordering::Relaxed);
        }
    }

    fn is_over(&self) -> bool {
        self.cut.is_some() || self.all.end.is_some()
    }
}
