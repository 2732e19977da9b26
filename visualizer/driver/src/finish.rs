//! Reports in JSON whether a goal can be reached from every state.

use framework::testing::Event;
use search::{CanFinish, FinishAnswer};
use serde::Serialize;

/// The answer for one goal.
#[derive(Debug, Serialize)]
pub(crate) struct Report<'a> {
    goal: &'a str,
    /// `always`, `trap` or `not-decided`.
    answer: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    traps: Option<u64>,
    /// The events that lead to a state from which the goal cannot be reached.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    events: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    probes: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    probes_that_reached_it: Option<usize>,
}

impl<'a> Report<'a> {
    pub(crate) fn of(goal: &'a str, found: &'a CanFinish) -> Self {
        let mut report = Report {
            goal,
            answer: "always",
            reason: None,
            traps: None,
            events: Vec::new(),
            probes: None,
            probes_that_reached_it: None,
        };
        match &found.answer {
            FinishAnswer::Trap(trap) => {
                report.answer = "trap";
                report.traps = Some(trap.traps);
                report.events = trap.state.history().iter().map(Event::to_string).collect();
            }
            FinishAnswer::NotDecided { reason, probe } => {
                report.answer = "not-decided";
                report.reason = Some(reason);
                report.probes = probe.map(|probe| probe.sampled);
                report.probes_that_reached_it = probe.map(|probe| probe.reached);
            }
            _ => {}
        }
        report
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::{Outcome, Predicate};
    use host::shell::ExitCode;
    use models::register::Server;
    use search::{Liveness, Query, Settings};

    use super::*;
    use crate::ending::conclusion_code;
    use crate::sample::initial;

    /// The server never accepts a second text: the first client decides.
    fn first_text(text: &'static str) -> Predicate {
        Predicate::new("the first text", move |view| {
            let first = view
                .nodes::<Server>()
                .any(|(_, server)| server.writers.len() == 1 && server.text.as_deref() == Some(text));
            if first { Outcome::holds() } else { Outcome::fails("it is another") }
        })
    }

    fn finish(settings: Settings, goal: Predicate) -> search::Report {
        let mut query = Query::new(settings);
        query.liveness.push(Liveness::CanFinish(goal));
        query.run(&initial(2, false)).unwrap()
    }

    fn json(report: &search::Report) -> Report<'_> {
        Report::of(&report.can_finish[0].0, &report.can_finish[0].1)
    }

    #[test]
    fn a_trap_names_the_event_that_loses_the_goal() {
        let trapped = finish(Settings::default(), first_text("from-1"));
        let lines = trapped.facts().into_iter().skip_while(|line| !line.contains("out of reach"));
        insta::assert_snapshot!(lines.collect::<Vec<_>>().join("\n"));
        insta::assert_snapshot!(serde_json::to_string_pretty(&json(&trapped)).unwrap());
        assert_eq!(conclusion_code(&trapped), ExitCode::CannotFinish);
    }

    #[test]
    fn undecided_is_not_a_success() {
        let cut = finish(Settings::default().max_depth(0), first_text("from-1"));
        assert_eq!((conclusion_code(&cut), json(&cut).answer), (ExitCode::BudgetSpent, "not-decided"));
        assert_eq!(conclusion_code(&finish(Settings::default(), Predicate::always())), ExitCode::Success);
    }
}
