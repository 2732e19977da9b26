//! The combined omissions of the stages of a passing test.

use std::collections::BTreeSet;

use search::{Budget, Omission, Report, Settings, Verdict};

/// The omissions of a test's stages. Its scenario decides which links, timers and crashes it has, so those are not listed.
#[derive(Debug, Default)]
pub(crate) struct LeftOut {
    omissions: BTreeSet<Omission>,
    /// The properties that applied to something in some stage.
    applied: BTreeSet<String>,
    pub(crate) warnings: BTreeSet<String>,
    /// The questions about goals that a stage has left open.
    pub(crate) undecided: BTreeSet<String>,
}

impl LeftOut {
    /// Adds the omissions of a stage with these settings.
    pub(crate) fn add(&mut self, report: &Report, settings: &Settings) {
        let is_relevant = |omission: &&Omission| match omission {
            Omission::SwitchedOff
            | Omission::Crashes(_)
            | Omission::CrashesBetweenSends
            | Omission::Restarts(_)
            | Omission::PrunedDeadlocks
            | Omission::LostMessages(_)
            | Omission::Spared(_)
            | Omission::Links(_)
            | Omission::UnknownReceiver(_)
            | Omission::IdleClients => false,
            // A stage that looks for a goal claims nothing about the other states.
            _ => omission.is_suspicious() || settings.goals.is_empty(),
        };
        self.omissions.extend(report.omissions.iter().filter(is_relevant).cloned());
        // The engine establishes nothing at a memory limit, but a bounded stage passes there.
        if report.results.verdict == Verdict::BudgetSpent(Budget::Memory) && settings.goals.is_empty() {
            self.omissions.insert(Omission::States(report.results.stats.states));
        }
        let applied = report.obligations.iter().filter(|it| !it.vacuous && !it.lazy_clients);
        self.applied.extend(applied.map(|it| it.name.clone()));
        self.warnings.extend(report.warnings_on_setup());
    }

    /// Returns the omissions in one line, unless there are none.
    pub(crate) fn line(&self) -> Option<String> {
        let applied =
            |omission: &Omission| matches!(omission, Omission::Vacuous(name) if self.applied.contains(name));
        let mut phrases = Omission::phrases(self.omissions.iter().filter(|omission| !applied(omission)));
        phrases.extend(self.undecided.iter().cloned());
        (!phrases.is_empty()).then(|| format!("not checked: {}", phrases.join("; ")))
    }
}
