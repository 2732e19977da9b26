//! Combines the searches of [`Strategy::Auto`](super::Strategy::Auto) that have no finding into one report.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use trace::numbers::counted;

use super::allocation::is_complete;
use super::omission::Omission;
use super::report::Report;
use crate::results::{Coverage, Stats, Verdict};
use crate::strategy::engine::VACUITY_STATES;
use crate::strategy::guided::Reach;

/// The searches so far.
#[derive(Default)]
pub(super) struct Totals {
    all: Sum,
    /// The searches that visited every state of their system. They make the other searches of that system redundant.
    complete: Sum,
    systems: BTreeMap<usize, Searched>,
    healed: Option<u64>,
    /// The invariants that applied to something in some search.
    applied: BTreeSet<String>,
    /// The reason for each system that was skipped.
    skipped: Vec<String>,
}

/// The searches of one system.
#[derive(Default)]
struct Searched {
    is_complete: bool,
    /// The steps and the coverage of its longest guided search.
    longest: (u64, Reach),
}

impl Totals {
    /// Adds a search that checked the invariants with these names.
    pub(super) fn add(&mut self, system: usize, report: &Report, checked: Vec<String>) {
        let searched = self.systems.entry(system).or_default();
        let states = report.results.stats.states;
        if let Some(reach) = &report.details.reach {
            self.healed = reach.healed.map(|runs| runs + self.healed.unwrap_or(0)).or(self.healed);
            if states >= searched.longest.0 {
                searched.longest = (states, reach.clone());
            }
        }
        if is_complete(report) {
            searched.is_complete = true;
            self.complete.add(report);
        }
        self.all.add(report);
        // A shorter search calls no invariant vacuous because nothing changed.
        if states >= VACUITY_STATES {
            let applied = |name: &String| !report.omissions.contains(&Omission::Vacuous(name.clone()));
            self.applied.extend(checked.into_iter().filter(applied));
        }
    }

    pub(super) fn skip(&mut self, reason: String) {
        self.skipped.push(reason);
    }

    pub(super) fn is_complete(&self, system: usize) -> bool {
        self.systems.get(&system).is_some_and(|searched| searched.is_complete)
    }

    /// Returns the report, without a conclusion. `limit` is the verdict if a limit ended the searches.
    pub(super) fn into_report(self, limit: Option<Verdict>, elapsed: Duration) -> Report {
        let systems = self.systems.len() as u64;
        let complete = self.systems.values().filter(|searched| searched.is_complete).count() as u64;
        let steps = self.all.report.as_ref().map_or(0, |report| report.results.stats.states);
        let recovered = self.all.report.as_ref().and_then(|report| report.details.recovered.clone());
        let is_cut = self.complete.report.as_ref().is_some_and(|it| it.results.verdict != Verdict::Exhausted);
        let mut report = if limit.is_none() && systems > 0 && complete == systems {
            self.complete.into_report(BTreeMap::pop_first)
        } else {
            let mut report = self.all.into_report(BTreeMap::pop_last);
            let reason = "a system could not be built".to_owned();
            report.results.verdict = limit.unwrap_or(Verdict::Refused { reason });
            report.results.coverage.exhausted = false;
            report.results.coverage.complete_depth = None;
            report.omissions.retain(|omission| !matches!(omission, Omission::States(_) | Omission::Depth(_)));
            report
        };
        report.omissions.retain(|it| !matches!(it, Omission::Vacuous(name) if self.applied.contains(name)));
        report.results.coverage.vacuous_invariants.retain(|name| !self.applied.contains(name));
        let longest = || self.systems.values().map(|searched| (searched, &searched.longest.1));
        report.details.reach = Some(Reach {
            abstract_states: longest().map(|(_, reach)| reach.abstract_states).sum(),
            growing: longest().any(|(searched, reach)| reach.growing && !searched.is_complete),
            healed: self.healed,
        });
        report.details.recovered = recovered;
        report.missed_goals.clear();
        report.results.stats.elapsed = elapsed;
        let systems = counted(systems, "system");
        let steps = counted(steps, "step");
        let within = if is_cut { " up to the depth limit" } else { "" };
        report.notes.push(format!("searched {systems} in {steps}, and exhausted {complete}{within}"));
        if let Some(first) = self.skipped.first() {
            let skipped = counted(self.skipped.len() as u64, "drawn system");
            report.notes.push(format!("skipped {skipped}; the first: {first}"));
        }
        report
    }
}

/// The crashes and restarts of searches in words, by the number of crashes.
type FaultTexts = BTreeMap<u16, String>;

/// The sum of some reports.
#[derive(Default)]
struct Sum {
    report: Option<Report>,
    faults: FaultTexts,
}

impl Sum {
    fn add(&mut self, next: &Report) {
        for omission in &next.omissions {
            if let Omission::Crashes(crashes) = omission {
                self.faults.entry(*crashes).or_insert_with(|| next.results.coverage.faults.clone());
            }
        }
        let Some(all) = &mut self.report else {
            self.report = Some(next.clone());
            return;
        };
        if all.results.verdict == Verdict::Exhausted {
            all.results.verdict = next.results.verdict.clone();
        }
        add_stats(&mut all.results.stats, &next.results.stats);
        add_coverage(&mut all.results.coverage, &next.results.coverage);
        unite(&mut all.omissions, &next.omissions);
        all.details.recovered = all.details.recovered.take().or_else(|| next.details.recovered.clone());
    }

    /// `choose` selects the crashes that the report states: the most that were sampled, or the fewest that were exhausted.
    fn into_report(mut self, choose: fn(&mut FaultTexts) -> Option<(u16, String)>) -> Report {
        let mut report = self.report.unwrap_or_else(|| Report::of(Verdict::Exhausted.into()));
        report.omissions.retain(|omission| !matches!(omission, Omission::Crashes(_)));
        let faults = choose(&mut self.faults);
        report.results.coverage.faults = faults.as_ref().map(|(_, text)| text.clone()).unwrap_or_default();
        report.omit(faults.map(|(crashes, _)| Omission::Crashes(crashes)));
        report
    }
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
