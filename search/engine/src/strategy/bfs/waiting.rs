//! Takes the steps of a round that had to wait for a handler or a monitor to run.

use framework::order;

use super::Bfs;
use super::expand::{Output, Waiting};
use super::findings::LevelFindings;
use crate::results::Verdict;
use crate::storage::failure::Fallible;
use crate::storage::space::{ComponentId, Fault, FaultKind, FaultyEvents, Miss};
use crate::storage::visited::StateIndex;
use crate::strategy::engine::limits::Limits;
use crate::strategy::engine::{Ending, Found};

/// The work on outboxes and monitors after which the budgets are looked at again. Each message in flight adds one to that of a step.
const WORK_MAX: usize = 1 << 16;
const WORK_OF_STEP: usize = 16;

impl Bfs<'_> {
    /// Works out the steps that wait for it, and takes them.
    pub(super) fn resolve(
        &mut self,
        outputs: &mut [Output],
        depth: u32,
        small: bool,
        findings: &mut LevelFindings,
        limits: &Limits,
    ) -> Fallible<Option<Ending>> {
        if let Some(ending) = self.given_up(limits, depth)? {
            return Ok(Some(ending));
        }
        let waits = |output: &Output| output.unfinished() > 0;
        if !self.storage.peers.all(outputs.iter().any(waits))?.contains(&true) {
            return Ok(None);
        }
        let mut faults = Vec::new();
        let mut worked_out = vec![0; outputs.len()];
        let spent = loop {
            let new = outputs.iter().zip(&worked_out).flat_map(|(output, from)| &output.waiting[*from..]);
            let misses = new.map(|waiting| waiting.miss).collect();
            let layers = self.engine.space.layers;
            let spent = self.work_out(misses, &mut faults, limits)?;
            if spent.is_some()
                || layers == self.engine.space.layers
                || faults.iter().any(|fault| fault.kind.ends_at_once())
            {
                break spent;
            }
            // In some handler a crash makes a difference at more places than in any handler before.
            for (output, worked_out) in outputs.iter_mut().zip(&mut worked_out) {
                *worked_out = output.waiting.len();
                self.wait_for_interruptions(output, layers);
            }
        };
        // Only the most serious fault is reported, and of several the first.
        if let Some(fault) = faults.into_iter().min_by_key(|fault| fault.kind) {
            let witness = outputs.iter().enumerate().find_map(|(block, output)| {
                let waiting = output.waiting.iter().find(|waiting| waiting.miss == fault.miss)?;
                Some((block, waiting.state))
            });
            let witnesses = self.storage.peers.all(witness)?.into_iter().flatten();
            let (_, state) = witnesses.min().expect("only steps that wait are worked out");
            let (node, event) = (fault.miss.node as usize, fault.miss.event);
            if fault.kind == FaultKind::Panicked {
                let panicked = (state, node, event, fault.problem);
                findings.panicked.get_or_insert(panicked);
            } else {
                let (start, mut path) = self.path(state)?;
                path.push((node, event));
                let found =
                    Found::Fault { kind: fault.kind, problem: fault.problem, node, event, at: (start, path) };
                return Ok(Some(Ending::Found(found)));
            }
        }
        // After the faults, since a handler that hangs may itself have used up the time or the memory.
        if let Some(verdict) = spent {
            return Ok(Some(Ending::Verdict(verdict, Some(depth))));
        }
        if let Some(ending) = self.observe(outputs, depth, limits)? {
            return Ok(Some(ending));
        }

        self.engine.pool.map(small, outputs, |output| {
            limits.look_after(output.unfinished());
            if !limits.is_reached() {
                self.expander().take_waiting(output);
            }
        });
        self.given_up(limits, depth)
    }

    /// Returns the end of the search if any process has left work of this round undone because of a limit.
    fn given_up(&self, limits: &Limits, depth: u32) -> Fallible<Option<Ending>> {
        let spent = self.storage.peers.first_spent(limits.verdict())?;
        Ok(spent.map(|verdict| Ending::Verdict(verdict, Some(depth))))
    }

    /// Computes the outboxes, zones and monitors after the steps that wait for it. The search ends if a monitor cannot judge
    /// one, or a budget is spent.
    fn observe(&mut self, outputs: &[Output], depth: u32, limits: &Limits) -> Fallible<Option<Ending>> {
        let space = &self.engine.space;
        if self.engine.settings.monitors.is_empty() && !space.links.consume() && !space.is_timed() {
            return Ok(None);
        }
        let mut after = Vec::new();
        let mut steps: Vec<(usize, StateIndex, Vec<ComponentId>, Miss, ComponentId)> = Vec::new();
        for (block, output) in outputs.iter().enumerate() {
            limits.look_after(output.unfinished());
            if limits.is_reached() {
                break;
            }
            for Waiting { state, miss } in output.waiting.iter().chain(&output.observing) {
                let node = miss.node as usize;
                let components = &space.nodes[node].components;
                let successor = components.successor(&space.layouts[node], miss.component, miss.event);
                let Some(successor) = successor else { continue };
                let ids = self.storage.components(*state);
                after.clear();
                after.extend_from_slice(ids);
                if !space.advance(&mut after, node, miss.event, successor) {
                    steps.push((block, *state, ids.to_vec(), *miss, successor));
                }
            }
        }
        if let Some(ending) = self.given_up(limits, depth)? {
            return Ok(Some(ending));
        }

        let mut steps = self.storage.peers.concat(steps)?;
        order::sort_by_key(&mut steps, |(block, ..)| *block);
        let mut work = 0;
        for (_, state, ids, miss, successor) in steps {
            let node = miss.node as usize;
            let shown = self.engine.learn_step(&ids, node, miss.event, successor);
            if let Err((predicate, panic)) = shown {
                let (start, mut path) = self.path(state)?;
                path.push((node, miss.event));
                return Ok(Some(Ending::Found(Found::PredicatePanic {
                    predicate,
                    panic,
                    at: (start, path),
                })));
            }

            let space = &self.engine.space;
            work += WORK_OF_STEP;
            if space.links.consume() {
                work += (0..space.len()).map(|sender| space.in_flight(&ids, sender).len()).sum::<usize>();
            }
            if work >= WORK_MAX {
                work = 0;
                if let Some(verdict) = self.storage.budget_spent_in_round(&self.engine)? {
                    return Ok(Some(Ending::Verdict(verdict, Some(depth))));
                }
            }
        }
        Ok(None)
    }

    /// Works out steps. Returns the verdict if a budget is spent on the way.
    fn work_out(
        &mut self,
        misses: Vec<Miss>,
        faults: &mut Vec<Fault>,
        limits: &Limits,
    ) -> Fallible<Option<Verdict>> {
        // A state has its steps at one component in order, so the components are sorted first.
        let component = |miss: &Miss| (miss.node, miss.component);
        let is_same = |a: &Miss, b: &Miss| component(a) == component(b);
        let mut groups: Vec<&[Miss]> = misses.chunk_by(is_same).collect();
        groups.sort_unstable_by_key(|group| component(&group[0]));
        let mut misses = groups.concat();
        misses.chunk_by_mut(is_same).for_each(<[Miss]>::sort_unstable);
        misses.dedup();
        let mut misses = self.storage.peers.concat(misses)?;
        misses.sort_unstable();
        misses.dedup();
        let mut rest = &misses[..];
        while let Some(some) = self.engine.next_batch(&mut rest) {
            match self.engine.resolve_within(some, self.storage.peers, limits)? {
                Ok(found) => faults.extend(found),
                Err(verdict) => return Ok(Some(verdict)),
            }
            if faults.iter().any(|fault| fault.kind == FaultKind::Hung) {
                break;
            }
            // One round can meet more steps than the memory allows.
            let spent = self.storage.budget_spent_in_round(&self.engine)?;
            if spent.is_some() {
                return Ok(spent);
            }
        }
        Ok(None)
    }

    /// Lets the crashes that interrupt the handlers of waiting steps, in layers from `from` on, wait as well.
    fn wait_for_interruptions(&self, output: &mut Output, from: usize) {
        let space = &self.engine.space;
        let mut interruptions = Vec::new();
        for Waiting { state, miss } in &output.waiting {
            let ids = self.storage.components(*state);
            if space.within_budget(FaultyEvents::All, ids) != 0 && space.may_crash(miss.node as usize) {
                let events = space.interruptions_of(miss.event, from);
                interruptions
                    .extend(events.map(|event| Waiting { state: *state, miss: Miss { event, ..*miss } }));
            }
        }
        output.waiting.extend(interruptions);
    }
}
