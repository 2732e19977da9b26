//! Repeats a query with the crashes that its first searches have shown to matter.

use framework::Address;
use tracefile::numbers::counted;

use super::Query;
use super::obligation::Conclusion;
use super::omission::Omission;
use super::refusal::QueryError;
use super::report::Report;
use super::start::Start;
use engine::storage::disk::Disk;

/// The crash that a query [tries by itself](Query::implied_crash).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ImpliedCrash {
    /// The node may restart.
    WithRestart,
    /// The node stays down.
    ForGood,
}

/// Returns whether a report has no finding, and no objection that crashes would leave. A property that has had nothing to decide may be
/// about crashes.
fn is_clean(report: &Report) -> bool {
    matches!(report.conclusion, Conclusion::Passed | Conclusion::Vacuous)
        && report.objections.iter().all(|objection| matches!(objection, Omission::Vacuous(_)))
}

impl Query {
    /// Continues after a report without a finding, as long as that has left out crashes which the defaults include.
    pub(super) fn widen(&self, start: &dyn Start, first: Report) -> Result<Report, QueryError> {
        if !self.is_rigorous || self.turn.is_some() || !self.settings.goals.is_empty() || !is_clean(&first) {
            return Ok(first);
        }

        // The other systems of `auto` have the crashes that their lab has drawn.
        let has_crashes = !first.omissions.contains(&Omission::Crashes(0));
        let wider = match self.with_implied_crash(&first.ledger.persisting) {
            Some(wider) if !has_crashes => wider,
            _ if first.ledger.needs_all_crash_points => self.in_subfolder("crash-points"),
            _ => return Ok(first),
        };
        let mut report = wider.run_with_stated_faults(start, &mut |_| true)?;
        if is_clean(&report) && report.ledger.needs_all_crash_points && !wider.has_all_crash_points {
            // Only after a crash has a property read the network.
            report = wider.in_subfolder("crash-points").run_with_stated_faults(start, &mut |_| true)?;
        }

        if first.details.systems > 1 && report.conclusion == first.conclusion {
            let states = counted(report.results.stats.states, "state");
            report = first;
            report.notes.push(format!("a search of your own system with crashes found nothing in {states}"));
            return Ok(report);
        }

        report.results.stats.elapsed += first.results.stats.elapsed;
        if self.settings.faults.max_crashes() == 0 {
            let persisting = first.ledger.persisting.iter().filter(|(_, persists)| *persists);
            report.details.implied_crash = persisting.map(|(node, _)| *node).collect();
        }
        Ok(report)
    }

    /// Returns the query with one crash among the nodes that persist, if there are any and it does not state its crashes.
    fn with_implied_crash(&self, nodes: &[(Address, bool)]) -> Option<Self> {
        let crash = self.implied_crash.filter(|_| nodes.iter().any(|(_, persists)| *persists))?;
        let mut query = self.in_subfolder("crash");

        // The restarts that it has are for nodes that start late.
        let faults = &mut query.settings.faults;
        let restarts = faults.max_restarts().saturating_add(u16::from(crash == ImpliedCrash::WithRestart));
        faults.crashes(1).restarts(restarts);
        for (node, _) in nodes.iter().filter(|(_, persists)| !persists) {
            faults.node(*node, false);
        }
        Some(query)
    }

    /// Returns the query for a later search, which knows by now whether its properties can tell all crash points apart.
    fn in_subfolder(&self, name: &str) -> Self {
        let disk = self
            .disk
            .as_ref()
            .map(|disk| Disk { folder: disk.folder.join(name), resume: false, ..disk.clone() }.or_resume());
        Self { disk, has_all_crash_points: super::omission::sees_sends(&self.settings), ..self.clone() }
    }
}
