//! Runs the liveness checks of a query.
//!
//! Traps and livelocks are found in the visited set, which stores no edges. Lost messages and temporal properties need an explicit graph.

use framework::testing::Predicate;
use trace::numbers::counted;

use super::omission::Omission;
use super::report::{QueryError, Report};
use super::run::Run;
use super::start::Search;
use super::{Liveness, Query};
use crate::analysis::livelock::livelock;
use crate::analysis::temporal::{self, Checked};
use crate::analysis::trap::{CanFinish, can_always_finish_within};
use crate::results::{Results, Verdict};
use crate::settings::Settings;

impl Run<'_> {
    pub(super) fn check_liveness(&self, report: &mut Report) -> Result<(), QueryError> {
        self.check_each(report);
        Ok(())
    }

    fn again(&self, settings: &Settings, search: Search<'_>) -> Results {
        self.search(settings, &mut Vec::new(), &mut |starts, config| Ok(search(starts, &config)))
            .expect("it has no files")
    }

    fn check_each(&self, report: &mut Report) {
        if self.query.needs_graph() {
            return self.check_graph(report);
        }
        for property in &self.query.liveness {
            if !matches!(report.results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_)) {
                return;
            }
            match property {
                Liveness::CanFinish(goal) => self.find_trap(goal, report),
                // That no state satisfies a goal says more than a run that misses it.
                Liveness::Eventually(_) if !report.missed_goals.is_empty() => {}
                Liveness::Eventually(goal) => self.find_livelock(goal, report),
                Liveness::LeadsTo(..) | Liveness::EventuallyAlways(_) => unreachable!("they need the graph"),
            }
        }
    }

    /// Checks deadlocks and all liveness properties on one graph.
    fn check_graph(&self, report: &mut Report) {
        let Query { liveness, losses, .. } = self.query;
        if !matches!(report.results.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_))
            || !report.missed_goals.is_empty()
        {
            return;
        }
        let mut answers = Vec::new();
        let found = self.again(&self.settings, &mut |starts, _| {
            let settings = &crate::config::Config::new(&self.settings, starts, &self.query.assumptions);
            let Checked { results, can_finish, notes, vacuous } =
                temporal::check(starts, settings, liveness, *losses);
            answers = can_finish;
            report.notes.extend(notes);
            report.omissions.extend(vacuous.into_iter().map(Omission::Vacuous));
            results
        });
        if !matches!(found.verdict, Verdict::Exhausted | Verdict::BudgetSpent(_)) {
            report.results = found;
            return;
        }
        let with_search = |(goal, answer)| (goal, CanFinish { answer, search: found.clone() });
        report.can_finish = answers.into_iter().map(with_search).collect();
        let states = counted(found.stats.states, "state");
        if found.verdict != Verdict::Exhausted {
            report.notes.push(format!("liveness is not decided after {states}"));
            if report.results.verdict == Verdict::Exhausted {
                report.omissions.insert(0, Omission::States(found.stats.states));
            }
            report.results.verdict = found.verdict;
            return;
        }
        report.notes.extend(
            losses.map(|lost| {
                format!("with up to {} lost, there are {states}", counted(lost.into(), "message"))
            }),
        );
        report.notes.extend(liveness.iter().filter_map(|property| match property {
            Liveness::CanFinish(_) => None,
            Liveness::Eventually(goal) => {
                Some(format!("no livelock: every fair run reaches `{}`", goal.name()))
            }
            _ => Some(format!("holds in every fair run: {}", property.name())),
        }));
    }

    fn find_trap(&self, goal: &Predicate, report: &mut Report) {
        let search = self.again(&self.settings, &mut |starts, settings| {
            let found = can_always_finish_within(starts, settings, goal, self.query.calls());
            report.can_finish.push((goal.name().to_owned(), found.clone()));
            found.search
        });
        if search.verdict.is_failure() {
            report.results = search;
        }
    }

    fn find_livelock(&self, goal: &Predicate, report: &mut Report) {
        // The main search has checked these, and the states of monitors would multiply those of the system.
        let (invariants, step_invariants, monitors) = Default::default();
        let settings = Settings { invariants, step_invariants, monitors, ..self.settings.clone() };
        let found = self.again(&settings, &mut |starts, settings| livelock(&starts[0], settings, goal));
        let goal = goal.name();
        match found.verdict {
            Verdict::Exhausted | Verdict::GoalFound { .. } => {
                report.notes.push(format!("no livelock: every fair run reaches `{goal}`"));
            }
            Verdict::BudgetSpent(_) => {
                report.notes.push(format!("whether every fair run reaches `{goal}` is not decided"));
                report.results.verdict = found.verdict;
            }
            _ => report.results = found,
        }
    }
}
