//! Runs the liveness checks of a query, and adds their answers to its report.

use trace::numbers::counted;

use super::omission::Omission;
use super::report::{QueryError, Report};
use super::run::Run;
use super::{Liveness, vacuity};
use crate::analysis::liveness::trap::CanFinish;
use crate::analysis::liveness::{self, Answer, Answers, Questions};
use crate::results::{Results, Verdict};

impl Run<'_> {
    /// Checks the liveness properties, and deadlock where the main search cannot decide it.
    pub(super) fn check_liveness(&self, report: &mut Report) -> Result<(), QueryError> {
        let query = self.query;
        let may_miss_deadlock = query.losses.is_some() || report.details.may_miss_deadlock;
        let mut stuck = self.settings.stuck.as_deref().filter(|_| may_miss_deadlock);
        let mut properties = query.liveness.clone();
        if !report.missed_goals.is_empty() {
            // That no state satisfies a goal says more than a run that misses it.
            stuck = None;
            properties.retain(|property| matches!(property, Liveness::CanFinish(_)));
        }
        if !report.results.verdict.is_without_finding() || stuck.is_none() && properties.is_empty() {
            return Ok(());
        }
        let questions = Questions {
            stuck,
            properties: &properties,
            losses: query.losses,
            max_handler_calls: query.calls(),
        };
        let mut answers = Answers::default();
        let mut vacuous = Vec::new();
        let found = self.search(&self.settings, &mut Vec::new(), &mut |starts, config| {
            let results;
            (results, answers) = liveness::check(starts, &config, questions);
            if results.verdict.is_without_finding() {
                vacuous = vacuity::of_liveness(&properties, &starts[0]);
            }
            Ok(results)
        })?;
        if found.verdict.is_without_finding() {
            report.omit(vacuous.into_iter().map(Omission::Vacuous));
            self.add_answers(report, &found, answers);
        } else {
            report.results = found;
        }
        Ok(())
    }

    /// Adds the answers of a search without a counterexample.
    fn add_answers(&self, report: &mut Report, found: &Results, answers: Answers) {
        let Answers { deadlock, can_finish, of_runs, mut notes } = answers;
        let states = counted(found.stats.states, "state");
        let is_settled = deadlock.is_none()
            && can_finish.is_empty()
            && of_runs.iter().all(|(_, it)| matches!(it, Answer::Holds));
        if found.verdict == Verdict::Exhausted {
            let lost = self.query.losses.map(|lost| counted(lost.into(), "message"));
            notes.extend(lost.map(|lost| format!("with up to {lost} lost, there are {states}")));
        } else if !is_settled {
            notes.push(format!("liveness is not decided after {states}"));
            if report.results.verdict == Verdict::Exhausted {
                report.omit([Omission::States(found.stats.states)]);
            }
            // A limit that the query accepts must not replace one that it does not.
            if self.query.is_enough(&report.results.verdict) {
                report.results.verdict = found.verdict.clone();
            }
        }
        if let Some(Answer::Prevented(event)) = deadlock {
            report.undecided.push(prevented("no event can change a state", &event));
        }
        for (property, answer) in of_runs {
            let name = property.name();
            match answer {
                Answer::Holds if matches!(property, Liveness::Eventually(_)) => {
                    notes.push(format!("no livelock: every fair run reaches `{name}`"));
                }
                Answer::Holds => notes.push(format!("holds in every fair run: {name}")),
                Answer::Vacuous => report.omit([Omission::Vacuous(name)]),
                Answer::Limited => {}
                Answer::Pruned(_) if self.query.required.contains(&name) => report.omit([Omission::Unchecked(name)]),
                Answer::Pruned(prune) => report.undecided.push(format!(
                    "the prune `{prune}` cuts a run short, which leaves `{name}` open; there is no counterexample within the bound"
                )),
                Answer::Prevented(event) => report.undecided.push(prevented(&format!("a run violates `{name}`"), &event)),
            }
        }
        report.notes.append(&mut notes);
        let search = Results { missed: None, ..report.results.clone() };
        let with_search = |(goal, answer)| (goal, CanFinish { answer, search: search.clone() });
        report.can_finish = can_finish.into_iter().map(with_search).collect();
    }
}

/// Explains a finding that rests on an event which an assumption prevents.
fn prevented(finding: &str, event: &str) -> String {
    format!(
        "{finding} because {event}. That is a bug if the environment guarantees the assumption; if it only bounds the search, make it a prune"
    )
}
