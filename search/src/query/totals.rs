//! Adds up the statistics and the coverage of the searches of [`Strategy::Auto`](super::Strategy::Auto). What they have established is in
//! the [ledger](super::ledger).

use std::time::Duration;

use framework::sorted::SortedMap;
use tracefile::numbers::counted;

use super::allocation::is_complete;
use super::covered::Covered;
use super::ledger::OWN;
use super::omission::Omission;
use super::report::Report;
use super::witness::Witness;
use engine::model::state::State;
use engine::results::{Budget, Coverage, Results, Stats, Verdict};
use engine::strategy::exhaustive::{Reduction, Remarks};
use engine::strategy::guided::Reach;

/// The searches so far.
#[derive(Default)]
pub(super) struct Totals {
    all: Option<Results>,
    /// The searches that visited every state of their system. They make the other searches of that system redundant.
    complete: Option<Results>,
    systems: SortedMap<usize, Searched>,
    /// The steps of all searches, at every pace of the clients.
    steps: u64,
    healed: Option<u64>,
    /// The situations of all searches.
    met: Reach,
    recovered: Option<State>,
    /// The crashes and restarts of searches in words, by the number of crashes.
    faults: SortedMap<u16, String>,
    idle_option: Option<String>,
    /// The reason for each system that was skipped.
    skipped: Vec<String>,
}

/// The searches of one system.
#[derive(Default)]
struct Searched {
    is_complete: bool,
    /// The steps and the coverage of its longest guided search.
    longest: (u64, Reach),
    /// The steps of all its walks, and their greatest depth.
    walked: (u64, u32),
    /// The coverage of its last breadth-first search, at each pace of the clients.
    visited: Vec<Covered>,
    /// The results of that search.
    results: Option<Results>,
    /// Its reduction.
    reduction: Option<Reduction>,
    /// The facts about it.
    remarks: Remarks,
    /// Its states that satisfy goals.
    witnesses: Vec<Option<Witness>>,
    /// The notes of that search, or else of the last walks.
    notes: Vec<String>,
}

impl Totals {
    /// Adds a search without a finding.
    pub(super) fn add(&mut self, system: usize, report: &Report) {
        let Report { results, details, .. } = report;
        let searched = self.systems.entry(system).or_default();
        if let Some(reach) = &details.reach {
            self.healed = reach.healed.map(|runs| runs + self.healed.unwrap_or(0)).or(self.healed);
            self.met.add_situations(reach);
            if results.stats.states >= searched.longest.0 {
                searched.longest = (results.stats.states, reach.clone());
            }
            for Covered { states, depth, .. } in &details.paces {
                searched.walked = (searched.walked.0 + states, searched.walked.1.max(*depth));
            }
        } else {
            searched.visited.clone_from(&details.paces);
            searched.results = Some(results.clone());
            searched.reduction.clone_from(&details.reduction);
            // Only the exhaustive search says what is off, and a shallow one may follow it.
            let mut unreduced = std::mem::take(&mut searched.remarks.unreduced);
            searched.remarks.clone_from(&details.remarks);
            if searched.remarks.unreduced.is_empty() {
                searched.remarks.unreduced.append(&mut unreduced);
            }
            searched.witnesses.clone_from(&details.witnesses);
        }
        if details.reach.is_none() || searched.visited.is_empty() {
            searched.notes.clone_from(&report.notes);
        }
        if is_complete(report) {
            searched.is_complete = true;
            add(&mut self.complete, results);
        }
        add(&mut self.all, results);
        self.steps += details.paces.iter().map(|pace| pace.states).sum::<u64>();
        if let Some(crashes) = crashes(report) {
            self.faults.entry(crashes).or_insert_with(|| results.coverage.faults.clone());
        }
        self.recovered = self.recovered.take().or_else(|| details.recovered.clone());
        self.idle_option = self.idle_option.take().or_else(|| details.idle_option.clone());
    }

    pub(super) fn skip(&mut self, reason: String) {
        self.skipped.push(reason);
    }

    pub(super) fn skipped(&self) -> u64 {
        self.skipped.len() as u64
    }

    pub(super) fn is_complete(&self, system: usize) -> bool {
        self.systems.get(&system).is_some_and(|searched| searched.is_complete)
    }

    pub(super) fn is_all_complete(&self) -> bool {
        self.systems.values().all(|searched| searched.is_complete)
    }

    /// Returns whether the last breadth-first search of a system was reduced at some pace.
    pub(super) fn is_reduced(&self, system: usize) -> bool {
        self.systems.get(&system).is_some_and(|it| it.visited.iter().any(|pace| pace.is_reduced))
    }

    /// Returns whether it took weaker links to exhaust a system.
    pub(super) fn is_weakened(&self, system: usize) -> bool {
        self.systems.get(&system).is_some_and(|it| it.visited.iter().any(|pace| pace.weakening.is_some()))
    }

    /// Returns whether it took the partial-order reduction to exhaust a system.
    pub(super) fn has_persistent_sets(&self, system: usize) -> bool {
        self.systems.get(&system).is_some_and(|it| it.visited.iter().any(|pace| pace.has_persistent_sets))
    }

    /// Returns whether the last breadth-first search of a system has turned to symmetry by itself.
    pub(super) fn has_added_symmetry(&self, system: usize) -> bool {
        self.systems.get(&system).is_some_and(|it| it.remarks.has_added_symmetry)
    }

    pub(super) fn witnesses(&self, system: usize) -> Vec<Option<Witness>> {
        self.systems.get(&system).map(|it| it.witnesses.clone()).unwrap_or_default()
    }

    /// Returns whether the longest walks of a system still reached new abstract states at their end.
    pub(super) fn is_growing(&self, system: usize) -> bool {
        self.systems.get(&system).is_some_and(|it| it.longest.1.growing)
    }

    /// Returns the steps of all walks of a system.
    pub(super) fn walked(&self, system: usize) -> u64 {
        self.systems.get(&system).map_or(0, |it| it.walked.0)
    }

    /// Returns whether walks can still find a failure in a system. In an exhausted one they check healing, and may not have seen all of
    /// it: they have not begun, they still reach new abstract states, or it took a reduction to exhaust it.
    pub(super) fn needs_walks(&self, system: usize) -> bool {
        let is_reduced = self.is_reduced(system) || self.has_persistent_sets(system);
        let is_open = |reach: &Reach| reach.healed.is_some() && (reach.growing || is_reduced);
        self.systems
            .get(&system)
            .is_none_or(|it| !it.is_complete || it.walked.0 == 0 || is_open(&it.longest.1))
    }

    /// Returns the warning about an option for crashes, if no system had any.
    pub(super) fn idle_option(&self) -> Option<&str> {
        self.idle_option.as_deref().filter(|_| self.faults.keys().all(|crashes| *crashes == 0))
    }

    /// Returns a report without obligations. `limit` is the verdict if a limit ended the searches.
    pub(super) fn report(&self, limit: Option<Verdict>, elapsed: Duration, accept_bound: bool) -> Report {
        let systems = self.systems.len() as u64;
        let complete = self.systems.values().filter(|searched| searched.is_complete).count() as u64;
        let own = self.systems.get(&OWN);
        let only_search = own.filter(|_| systems == 1).and_then(|own| own.results.as_ref());
        let mut results = match (&self.complete, only_search) {
            (Some(results), _) if limit.is_none() && complete == systems => results.clone(),
            // The numbers of one system are those of its exhaustive search. More states would not help if that has filled the memory.
            (_, Some(results)) if let Some(limit) = &limit => {
                let is_full = results.verdict == Verdict::BudgetSpent(Budget::Memory);
                let stays = is_full && !accept_bound && *limit == Verdict::BudgetSpent(Budget::States);
                Results {
                    verdict: if stays { results.verdict.clone() } else { limit.clone() },
                    ..results.clone()
                }
            }
            _ => {
                let verdict =
                    limit.unwrap_or(Verdict::Refused { reason: "a system could not be built".to_owned() });
                let mut all = self.all.clone().unwrap_or_else(|| verdict.clone().into());
                (all.verdict, all.coverage.exhausted, all.coverage.complete_depth) = (verdict, false, None);
                all
            }
        };
        results.stats.elapsed = elapsed;
        let mut report = Report::of(results);
        let longest = || self.systems.values().map(|searched| (searched, &searched.longest.1));
        let has_walked = self.systems.values().any(|searched| searched.walked.0 > 0);
        report.details.reach = has_walked.then(|| Reach {
            abstract_states: longest().map(|(_, reach)| reach.abstract_states).sum(),
            growing: longest().any(|(searched, reach)| reach.growing && !searched.is_complete),
            healed: self.healed,
            situations: self.met.situations.clone(),
        });
        report.details.recovered.clone_from(&self.recovered);
        report.details.systems = systems;
        let systems = counted(systems, "system");
        let steps = counted(self.steps, "step");
        let is_cut = self.complete.as_ref().is_some_and(|it| it.verdict != Verdict::Exhausted);
        let within = if is_cut { " up to the depth limit" } else { "" };
        if only_search.is_none() {
            report.notes.push(format!("searched {systems} in {steps}, and exhausted {complete}{within}"));
        }
        if let Some(Searched { walked: (steps, depth), visited, reduction, remarks, .. }) =
            own.filter(|_| self.systems.len() == 1)
        {
            if has_walked {
                report.notes.push(format!(
                    "guided walks took {}, and reached depth {depth}",
                    counted(*steps, "step")
                ));
            }
            if has_walked || visited.iter().any(|pace| pace.is_reduced || pace.has_persistent_sets) {
                report.notes.extend(visited.iter().map(Covered::text));
            }
            report.details.reduction.clone_from(reduction);
            report.details.paces.clone_from(visited);
            report.details.remarks.pile.clone_from(&remarks.pile);
            report.details.remarks.unreduced.clone_from(&remarks.unreduced);
        }
        report.notes.extend(own.iter().flat_map(|own| own.notes.iter().cloned()));
        if let Some(first) = self.skipped.first() {
            report
                .notes
                .push(format!("skipped {}; the first: {first}", counted(self.skipped(), "generated system")));
        }
        report
    }

    /// Makes the coverage of a concluded report state the crashes and the vacuous invariants that its omissions have.
    pub(super) fn complete_coverage(&self, report: &mut Report) {
        let faults = crashes(report).and_then(|crashes| self.faults.get(&crashes));
        let coverage = &mut report.results.coverage;
        if let Some(faults) = faults.or(self.faults.values().last()) {
            coverage.faults.clone_from(faults);
        }
        coverage
            .vacuous_invariants
            .retain(|name| report.omissions.contains(&Omission::Vacuous(name.clone())));
    }
}

fn crashes(report: &Report) -> Option<u16> {
    report.omissions.iter().find_map(|it| if let Omission::Crashes(count) = it { Some(*count) } else { None })
}

fn add(sum: &mut Option<Results>, next: &Results) {
    let Some(all) = sum else {
        *sum = Some(next.clone());
        return;
    };
    if all.verdict == Verdict::Exhausted {
        all.verdict = next.verdict.clone();
    }
    add_stats(&mut all.stats, &next.stats);
    add_coverage(&mut all.coverage, &next.coverage);
}

fn add_stats(all: &mut Stats, next: &Stats) {
    all.states += next.states;
    all.generated += next.generated;
    all.handler_calls += next.handler_calls;
    all.memo_misses += next.memo_misses;
    all.probes += next.probes;
    all.depth = all.depth.max(next.depth);
    all.bytes = all.bytes.max(next.bytes);
    // Several searches have no common levels, and one digest, as walks do.
    all.levels.clear();
    all.represented.clear();
    all.digests =
        vec![all.digests.iter().chain(&next.digests).fold(0, |sum, digest| digest.wrapping_add(sum))];
}

fn add_coverage(all: &mut Coverage, next: &Coverage) {
    all.exhausted &= next.exhausted;
    all.complete_depth = all.complete_depth.min(next.complete_depth);
    for handler in &next.handlers {
        let known = all
            .handlers
            .iter_mut()
            .find(|it| it.node_type == handler.node_type && it.handler == handler.handler);
        match known {
            Some(known) => {
                known.inputs += handler.inputs;
                known.effective += handler.effective;
            }
            None => all.handlers.push(handler.clone()),
        }
    }
    for (prune, states) in &next.prunes {
        match all.prunes.iter_mut().find(|(known, _)| known == prune) {
            Some((_, known)) => *known += states,
            None => all.prunes.push((prune.clone(), *states)),
        }
    }
    all.never_delivered.retain(|message| next.never_delivered.contains(message));
    unite(&mut all.ignored_fields, &next.ignored_fields);
    unite(&mut all.unknown_receivers, &next.unknown_receivers);
    unite(&mut all.passed_over, &next.passed_over);
    unite(&mut all.vacuous_invariants, &next.vacuous_invariants);
    // Each search states another size for the same field.
    if all.growth.is_empty() {
        all.growth.clone_from(&next.growth);
    }
}

fn unite<T: Clone + PartialEq>(all: &mut Vec<T>, next: &[T]) {
    for item in next {
        if !all.contains(item) {
            all.push(item.clone());
        }
    }
}
