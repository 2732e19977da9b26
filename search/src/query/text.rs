//! The text of a report.

use std::fmt;

use framework::testing::Links;
use tracefile::numbers::{counted, grouped};
use tracefile::one_line;

use super::obligation::{Conclusion, Obligation, ObligationKind as Kind, Status};
use super::omission::Omission;
use super::report::{Report, WithinCapacity};
use engine::analysis::liveness::trap::FinishAnswer;
use engine::results::Verdict;

/// The most events that are listed on the way into a trap.
const EVENTS_MAX: usize = 15;

/// The checks that walks sample.
const SAMPLED: &str =
    "sampled: executions, state invariants and the determinism of handlers; other properties saw every step";

impl Report {
    /// Returns the first line: the verdict of [`results`](Self::results), or what prevents a pass in spite of it.
    pub fn headline(&self) -> String {
        let (verdict, goals) = (&self.results.verdict, self.missed_goals.join("` or `"));
        let is_partial = self.omissions.iter().any(|omission| matches!(omission, Omission::Unmodeled(_)));
        let is_cut =
            self.ledger.own().any(|(.., entry)| entry.status == Status::Missed && !entry.is_unreachable());
        let prune = self.omissions.iter().find_map(|omission| match omission {
            Omission::Pruned(prune) => Some(prune),
            _ => None,
        });
        let capacity = self.omissions.iter().find(|omission| matches!(omission, Omission::Capacity(_)));
        one_line(&match self.conclusion {
            Conclusion::GoalNotFound if matches!(verdict, Verdict::BudgetSpent(_)) => {
                format!(
                    "goal not found: no visited state satisfies `{goals}`, but it may lie beyond the limit"
                )
            }
            Conclusion::GoalNotFound if let Some(prune) = prune => {
                format!(
                    "goal not found: no visited state satisfies `{goals}`; the prune `{prune}` cut the search short"
                )
            }
            Conclusion::GoalNotFound if *verdict == Verdict::Exhausted && !is_cut => {
                format!("goal not found: every reachable state was visited, none satisfies `{goals}`")
            }
            Conclusion::GoalNotFound => format!("goal not found: no visited state satisfies `{goals}`"),
            Conclusion::Trapped => "trap: a goal is unreachable from some states".to_owned(),
            Conclusion::Vacuous => {
                let objections = Omission::phrases(&self.objections).join("; ");
                let mode =
                    if self.objections.iter().any(Omission::is_suspicious) { "" } else { " in strict mode" };
                format!("not a pass{mode}: it leaves out {objections}")
            }
            Conclusion::Undecided if !self.undecided.is_empty() => {
                format!("inconclusive: {}", self.undecided[0])
            }
            Conclusion::Undecided if matches!(verdict, Verdict::Exhausted | Verdict::GoalFound { .. }) => {
                "inconclusive: no search has established all that was asked".to_owned()
            }
            Conclusion::Passed if verdict.is_without_finding() && self.is_liveness_undecided() => {
                "passed within its bound, but liveness is inconclusive: no failure in the visited states"
                    .to_owned()
            }
            Conclusion::Passed
                if *verdict == Verdict::Exhausted && self.omissions.contains(&Omission::Sampled) =>
            {
                "exhausted: every reachable state was visited, but progress after healing was only sampled"
                    .to_owned()
            }
            Conclusion::Passed if matches!(verdict, Verdict::BudgetSpent(_)) => {
                "passed within its bound: no failure in the visited states".to_owned()
            }
            Conclusion::Passed if *verdict == Verdict::Exhausted && is_partial => {
                "exhausted: every state of the model was visited, but it leaves out some real executions"
                    .to_owned()
            }
            Conclusion::Passed if let (Verdict::Exhausted, Some(beyond)) = (verdict, capacity) => {
                format!("{verdict}, except those with {beyond}")
            }
            _ => verdict.to_string(),
        })
    }

    fn is_liveness_undecided(&self) -> bool {
        self.omissions.iter().any(|omission| matches!(omission, Omission::Unchecked(_)))
    }

    fn links(&self) -> String {
        Vec::from_iter(self.ledger.links.iter().map(|links| links.name())).join(" and ")
    }

    fn warning_lines(&self) -> impl Iterator<Item = String> {
        self.warnings.iter().map(|warning| one_line(&format!("warning: {warning}")))
    }

    /// Returns the lines after the headline, one fact each.
    pub fn facts(&self) -> Vec<String> {
        let results = &self.results;
        let mut coverage = results.coverage.clone();
        // A warning names these.
        coverage
            .unknown_receivers
            .retain(|it| !self.omissions.contains(&Omission::UnknownReceiver(it.clone())));

        let mut lines = vec![results.stats.to_string()];
        let mut add = |text: String| lines.extend(text.lines().map(str::to_owned));
        self.details.reach.iter().for_each(|reach| add(reach.to_string()));
        self.details.reduction.iter().for_each(|reduction| add(one_line(&format!("reduction: {reduction}"))));
        match results.stats.states {
            0 if results.verdict.is_failure() && !matches!(results.verdict, Verdict::Refused { .. }) => {
                add("the nodes could not be started, so no state was visited".to_owned())
            }
            0 => add("no state was visited".to_owned()),
            _ => add(coverage.to_string()),
        }
        let has_walked = |it: &Obligation| (it.kind, &it.status) == (Kind::Handlers, &Status::Sampled);
        lines.extend(self.obligations.iter().any(has_walked).then(|| SAMPLED.to_owned()));
        // An omission names any other kind.
        if self.conclusion == Conclusion::Passed && self.ledger.links.contains(&Links::Duplicating) {
            lines.push(format!("links: {}", self.links()));
        }
        lines.extend(self.established());
        lines.extend(self.details.within_capacity.as_ref().map(|within| match within {
            WithinCapacity::Passes(messages) => format!("passes with a capacity of {messages}"),
            WithinCapacity::Open(messages, reason) => {
                one_line(&format!("open with a capacity of {messages}: {reason}"))
            }
        }));
        lines.extend(self.warning_lines());
        lines.extend(self.notes.iter().map(|note| format!("note: {note}")));
        lines.extend(self.finish_lines());
        lines
    }

    /// Returns the lines on whether each goal is reachable from every state.
    pub fn finish_lines(&self) -> Vec<String> {
        self.can_finish.iter().flat_map(|(goal, found)| answer(goal, &found.answer)).collect()
    }

    /// Returns the obligations of a query without a finding, one line for each scope, and then what a pass has left out.
    pub(crate) fn established(&self) -> Vec<String> {
        let is_pass = matches!(self.conclusion, Conclusion::Passed | Conclusion::Vacuous);
        if !is_pass && self.conclusion != Conclusion::Undecided {
            // A larger budget might reach the goal, and so might lazy clients.
            let bounds =
                self.omissions.iter().filter(|it| matches!(it, Omission::Budget(_) | Omission::IdleClients));
            return Vec::from_iter(unchecked_line(bounds).map(|line| one_line(&line)));
        }
        let mut groups: Vec<((bool, String), Vec<&Obligation>)> = Vec::new();
        for obligation in &self.obligations {
            let Some(heading) = heading(obligation).map(|it| (obligation.lazy_clients, it)) else { continue };
            match groups.iter_mut().find(|(known, _)| *known == heading) {
                Some((_, group)) => group.push(obligation),
                None => groups.push((heading, vec![obligation])),
            }
        }
        let line = |((is_lazy, heading), group): &((bool, String), Vec<&Obligation>)| {
            let names = listed(group);
            let is_repeated = || listed(&groups[0].1) == names && !groups[0].0.0;
            match is_lazy {
                true if is_repeated() => format!("{heading}, with lazy clients: the same"),
                true => format!("{heading}, with lazy clients: {names}"),
                false => format!("{heading}: {names}"),
            }
        };
        // Those with lazy clients follow the first line, which they may refer to.
        let (lazy, own): (Vec<_>, Vec<_>) = groups.iter().partition(|((is_lazy, _), _)| *is_lazy);
        let ordered = own.iter().take(1).chain(&lazy).chain(own.iter().skip(1));
        let unwarned = self.omissions.iter().filter(|it| !matches!(it, Omission::UnknownReceiver(_)));
        let left_out = unchecked_line(unwarned).filter(|_| is_pass);
        ordered.map(|group| line(group)).chain(left_out).map(|line| one_line(&line)).collect()
    }
}

/// Returns the line that lists some omissions, unless there are none.
fn unchecked_line<'a>(omissions: impl IntoIterator<Item = &'a Omission>) -> Option<String> {
    let phrases = Omission::phrases(omissions);
    (!phrases.is_empty()).then(|| format!("not checked: {}", phrases.join("; ")))
}

/// Returns the beginning of an obligation's line, unless an omission stands for it or it goes without saying.
fn heading(obligation: &Obligation) -> Option<String> {
    // A run that begins within a limit may violate such a property only beyond it.
    let is_of_runs = matches!(obligation.kind, Kind::CanFinish | Kind::Livelock | Kind::Liveness);
    let checked = if is_of_runs { "not refuted" } else { "checked" };
    Some(match obligation.status {
        Status::Open | Status::Undecided { .. } => "open".to_owned(),
        _ if obligation.vacuous || obligation.kind == Kind::Systems => return None,
        Status::Exhausted => "checked exhaustively".to_owned(),
        Status::UpToDepth { depth } => format!("{checked} up to depth {depth}"),
        Status::UpToStates { states } => format!("{checked} in the first {}", counted(states, "state")),
        Status::Sampled => "checked by sampling".to_owned(),
        Status::Reached => "reached".to_owned(),
        Status::Failed | Status::Missed | Status::Trapped | Status::LeftOut => return None,
    })
}

/// Names some obligations, which are sorted by kind.
fn listed(obligations: &[&Obligation]) -> String {
    let of_kind = |group: &[&Obligation]| {
        let names = Vec::from_iter(group.iter().map(|it| format!("`{}`", it.name))).join(", ");
        let plural = if group.len() > 1 { "s" } else { "" };
        match group[0].kind {
            Kind::Handlers | Kind::Deadlock => group[0].name.clone(),
            Kind::Systems => "every generated system".to_owned(),
            Kind::Invariant => format!("invariant{plural} {names}"),
            Kind::CanFinish => format!("no trap before {names}"),
            Kind::Livelock => format!("no livelock before {names}"),
            Kind::Liveness => names,
            Kind::Healing => format!("progress after healing ({names})"),
            Kind::Goal => format!("goal{plural} {names}"),
        }
    };
    Vec::from_iter(obligations.chunk_by(|a, b| a.kind == b.kind).map(of_kind)).join("; ")
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n{}", self.headline(), self.facts().join("\n"))
    }
}

/// Describes whether a goal is reachable from every state.
fn answer(goal: &str, answer: &FinishAnswer) -> Vec<String> {
    match answer {
        FinishAnswer::Always { goal_states } => {
            vec![format!(
                "`{goal}` can be reached from every state, and holds in {}",
                counted(*goal_states, "state")
            )]
        }
        FinishAnswer::Trap(trap) => {
            let deadlocks = match trap.at_rest {
                0 => "none of them is a deadlock".to_owned(),
                states => format!("{} among them", counted(states, "deadlock")),
            };
            let visited = if trap.exhausted { "" } else { " (of those that were visited)" };
            let traps = counted(trap.traps, "state");
            let mut lines = vec![format!("`{goal}` is out of reach from {traps}{visited}; {deadlocks}")];
            let events = trap.state.history();
            let first = events.len().saturating_sub(EVENTS_MAX);
            lines.push(match events.last() {
                None => "It is out of reach from the start.".to_owned(),
                Some(last) => format!("It is lost at event {}, {last}:", events.len()),
            });
            lines.extend((first > 0).then(|| format!("  … {first} events before")));
            lines.extend((1..).zip(&events).skip(first).map(|(i, event)| format!(" {i:>2}. {event}")));
            lines
        }
        FinishAnswer::NotDecided { reason, probe } => {
            let mut lines = vec![format!("whether `{goal}` can always be reached is inconclusive: {reason}")];
            lines.extend(probe.map(|probe| {
                let (reached, sampled, events) = (probe.reached, probe.sampled, grouped(probe.events_max as u64));
                format!(
                    "evidence, not a proof: with a healed network {reached} of {sampled} sampled states reached it within {events} events"
                )
            }));
            lines
        }
    }
}
