//! Recognizes the failures that the grader's machine can cause. All others follow from the submission and the seed.

use format::Technique;

use crate::console::listed;
use crate::results::Record;

/// The messages of a program that failed because the machine was busy.
pub(crate) const BUSY: [&str; 5] = [
    "Resource temporarily unavailable",
    "Cannot allocate memory",
    "(signal: 9",
    "No space left on device",
    "Too many open files",
];

/// The causes of tests that could not run, or that a signal or a limit on time, memory or processes has ended.
const CAUSES: [&str; 10] = [
    "not-started",
    "suite-error",
    "killed",
    "timed-out",
    "handler-hung",
    // A run that is stopped for lack of time has this cause too.
    "too-many-events",
    "budget-time",
    "budget-memory",
    "out-of-memory",
    "too-many-processes",
];

/// Returns a reason to look at a submission, if such failures cost it points.
pub(crate) fn concern<'a>(tests: impl Iterator<Item = (&'a str, &'a Record)>) -> Option<String> {
    let suspects = tests.filter(|(_, record)| record.waived.is_none()).filter_map(|(suite, record)| {
        let cause = record.cause.as_deref().filter(|cause| is_suspect(record, cause))?;
        Some(format!("{suite} {} ({cause})", record.test))
    });
    let suspects = listed(suspects);
    (!suspects.is_empty()).then(|| format!("the machine may have caused a failure: {suspects}"))
}

pub(crate) fn is_suspect(record: &Record, cause: &str) -> bool {
    let says = |words: &str| record.message.as_ref().is_some_and(|message| message.contains(words));
    match cause {
        // The process died once, and not when it was started again.
        "nondeterministic" => record.trace.is_none(),
        "goal-not-found" => record.stages.last().is_some_and(|stage| stage.ended == "budget-memory"),
        "handler-died" | "predicate-died" if says("ran out of memory") => true,
        "time-up" => Technique::of(&record.test) == Technique::RealTime,
        _ => CAUSES.contains(&cause) || BUSY.into_iter().any(says),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_that_may_not_repeat_need_a_person() {
        for (test, cause, message, is_listed) in [
            ("t01_run", "violated", "two leaders", false),
            ("t01_run", "time-up", "", false),
            ("t01_search", "goal-not-found", "`the server ran out of memory` is not reached", false),
            ("t01_search", "handler-died", "it ran out of memory; look for a collection", true),
            ("t01_run", "panicked", "not yet implemented", false),
            ("t01_run", "panicked", "failed to spawn thread: Resource temporarily unavailable", true),
            ("t01_run", "not-started", "", true),
            ("t01_run", "nondeterministic", "the first time the process was killed", true),
            ("t01_run_real_time", "time-up", "", true),
        ] {
            let (cause, message) = (Some(cause.to_owned()), Some(message.to_owned()));
            let mut record = Record { test: test.to_owned(), cause, message, ..Record::default() };
            assert_eq!(concern([("echo", &record)].into_iter()).is_some(), is_listed, "{record:?}");
            record.waived = Some("it passes here".to_owned());
            assert_eq!(concern([("echo", &record)].into_iter()), None);
        }
    }

    #[test]
    fn a_missed_goal_needs_a_person_if_its_stage_ran_out_of_memory() {
        for (ended, is_listed) in [("budget-states", false), ("budget-memory", true)] {
            let (name, ended, verdict) = (String::new(), ended.to_owned(), format::Judgement::Fail);
            let stage =
                format::StageRecord { name, verdict, ended, goal: false, states: 1, depth: 1, seconds: 0.0 };
            assert_eq!(
                is_suspect(&Record { stages: vec![stage], ..Record::default() }, "goal-not-found"),
                is_listed
            );
        }
    }
}
