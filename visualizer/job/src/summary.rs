//! The report of a job for people: its verdict, its scope, the next step, and the warnings that the user can act on.

use framework::testing::Tracked;
use search::{Conclusion, FinishAnswer, ObligationKind, Omission, Query, Reduction, Report, Syntax, Verdict};
use trace::numbers::{counted, seconds};
use trace::text::{in_words, one_line, wrapped};

use super::scope::{PAUSES, Scope, has_liveness, listed_briefly};
use super::{Answer, Job};

/// The number of next steps that the command suggests. `--verbose` has all.
const STEPS_MAX: usize = 2;

/// The indentation of a line that continues another.
const INDENT: &str = "  ";

/// The parts of a report, without its traces. Each string is one line.
#[derive(Clone, Debug)]
pub struct Summary {
    /// The outcome.
    verdict: String,
    /// The lines on what was checked, and what was not.
    scope: Vec<String>,
    next_steps: Vec<String>,
    warnings: Vec<String>,
    /// Further facts on which the verdict rests.
    pub notes: Vec<String>,
    /// The way into each trap, or the reason why traps were not ruled out.
    traps: Vec<String>,
    is_verbose: bool,
    is_proof: bool,
}

impl Job {
    /// Returns whether the user can let clients pause. The labs of the course have no option for that.
    pub(super) fn can_choose_pace(&self) -> bool {
        !self.query.has_shared_properties
    }

    /// Summarizes an answer. The next steps are those for the query `advised`.
    pub fn summary(&self, answer: &Answer, advised: &Query, syntax: Syntax) -> Summary {
        let report = &answer.report;
        let mut summary = Summary {
            verdict: report.headline(),
            scope: vec![searched(report)],
            next_steps: self.next_steps(report, advised, syntax),
            warnings: self.warnings(report),
            notes: Vec::new(),
            traps: Vec::new(),
            is_verbose: self.is_verbose,
            is_proof: report.conclusion == Conclusion::Passed && report.results.verdict == Verdict::Exhausted,
        };

        let has_found_nothing = matches!(report.conclusion, Conclusion::Passed | Conclusion::Undecided)
            && !matches!(report.results.verdict, Verdict::GoalFound { .. });
        if has_found_nothing {
            let scope = Scope::new(self, report);
            summary.verdict = scope.verdict();
            summary.scope = scope.lines();
            summary.notes.extend(self.switches.note_on_lone_nodes(&self.nodes()));
        } else {
            summary.notes = self.of_finding(answer).assumptions();
            summary.notes.extend_from_slice(&report.notes);
            summary.scope.extend(beyond_missed_goal(report, self));
        }

        summary.notes.extend(note_on_implied_crash(report, syntax));
        if report.can_finish.iter().any(|(_, found)| !matches!(found.answer, FinishAnswer::Always { .. })) {
            summary.traps = report.finish_lines();
        }
        summary
    }

    /// Returns the job whose system a report is about: that of its only finding, or else this one.
    pub fn of_finding<'a>(&'a self, answer: &'a Answer) -> &'a Self {
        let finding = answer.findings.first().filter(|_| answer.report.earlier.is_empty());
        finding.map_or(self, |finding| &finding.job)
    }

    fn next_steps(&self, report: &Report, advised: &Query, syntax: Syntax) -> Vec<String> {
        let mut steps = match (report.conclusion, &report.results.verdict, syntax) {
            // A test that passes needs no advice.
            (Conclusion::Passed, _, Syntax::Methods) => Vec::new(),
            (Conclusion::Passed, Verdict::Exhausted, _) => self.steps_after_proof(report),
            (Conclusion::Passed, ..) => advised.ways_further(report, syntax),
            _ => advised.next_steps(report, syntax),
        };

        let clients = Vec::from_iter(self.nodes().into_iter().filter(|node| node.label() == "client"));
        if report.conclusion == Conclusion::GoalNotFound
            && self.switches.note_on_lone_nodes(&clients).is_some()
        {
            steps.insert(
                0,
                "a client can reach no server, so put it into a group of the partition".to_owned(),
            );
        }

        if syntax == Syntax::Flags {
            steps.truncate(STEPS_MAX);
        }
        steps
    }

    fn steps_after_proof(&self, report: &Report) -> Vec<String> {
        if let Some((bound, max)) = self.bounds.first() {
            return vec![format!("to search further, use `--{} {}`", bound.name, max.saturating_add(1))];
        }

        let mut steps = Vec::new();
        let has_goal = report.obligations.iter().any(|it| it.kind == ObligationKind::Goal);
        if has_goal && !has_liveness(report) {
            steps.push("if every run must reach the goal, check that with `--livelock`".to_owned());
        }
        if report.omissions.contains(&Omission::Crashes(0)) && !self.is_given("crashes") {
            steps.push("if the nodes must survive crashes, check that with `--crashes 1`".to_owned());
        }

        if steps.is_empty() {
            steps.push("to search further, use a larger system".to_owned());
        }
        steps
    }

    fn warnings(&self, report: &Report) -> Vec<String> {
        let coverage = &report.results.coverage;
        let mut warnings = report.warnings.clone();

        // A search that a limit has cut short may just not have got that far.
        let mut vacuous = Vec::new();
        for omission in &report.omissions {
            if let (Omission::Vacuous(name), Conclusion::Passed) = (omission, report.conclusion) {
                vacuous.push(format!("`{name}`"));
            }
        }
        if !vacuous.is_empty() && !matches!(report.results.verdict, Verdict::GoalFound { .. }) {
            warnings.push(format!("nothing in this search puts {} to the test", listed_briefly(&vacuous)));
        }

        if let Some(Reduction::Off { reason, .. }) = &report.details.reduction
            && self.query.reduce
        {
            warnings.push(format!("the search ran without the reduction: {reason}"));
        }
        for part in &coverage.growth {
            warnings.push(format!("a part of the state keeps growing: {part}"));
        }
        for handler in &coverage.passed_over {
            warnings.push(format!("skipped as a no-op: {handler}"));
        }
        warnings
    }
}

/// Explains the crash that a search has tried without being asked.
fn note_on_implied_crash(report: &Report, syntax: Syntax) -> Option<String> {
    let nodes = match &report.details.implied_crash[..] {
        [] => return None,
        [node] => format!("`{node}` persists"),
        [first, others @ ..] => {
            format!("`{first}` and {} persist", counted(others.len() as u64, "other node"))
        }
    };
    let option = if syntax == Syntax::Flags { "--crashes 0" } else { ".crashes(0)" };
    Some(format!(
        "{nodes}, so this search has one crash; the one without crashes (`{option}`) found no violation"
    ))
}

/// Returns the bounds beyond which a missed goal may lie, apart from those that the verdict names.
fn beyond_missed_goal(report: &Report, job: &Job) -> Option<String> {
    if !matches!(report.conclusion, Conclusion::GoalNotFound | Conclusion::Trapped) {
        return None;
    }

    let mut bounds =
        Omission::phrases(report.omissions.iter().filter(|it| matches!(it, Omission::Budget(_))));
    if report.omissions.contains(&Omission::IdleClients) && job.can_choose_pace() {
        bounds.push(PAUSES.to_owned());
    }
    (!bounds.is_empty()).then(|| format!("not checked: {}", bounds.join("; ")))
}

/// Describes the size of a search that has found something.
fn searched(report: &Report) -> String {
    let search::Results { verdict, stats, .. } = &report.results;
    match stats.states {
        0 if verdict.is_failure() && !matches!(verdict, Verdict::Refused { .. }) => {
            "the nodes could not be started, so no state was visited".to_owned()
        }
        0 => "no state was visited".to_owned(),
        states => format!("searched {} in {}", counted(states, "state"), seconds(stats.elapsed)),
    }
}

impl Summary {
    /// Leaves out how much was searched.
    #[must_use]
    pub fn without_scope(self) -> Self {
        Self { scope: Vec::new(), ..self }
    }

    /// Replaces the verdict of a search that has missed its subject.
    pub fn withdraw_pass(&mut self, reason: &str) {
        self.verdict = format!("inconclusive: {reason}");
        self.next_steps.clear();
    }

    /// Adds how far the search has got.
    pub fn add_progress(&mut self, tracked: Tracked) {
        // More of a search that has missed its subject may miss it again.
        if !tracked.warnings.is_empty() && self.is_proof {
            self.next_steps.clear();
        }
        let place = self.scope.iter().take_while(|line| !line.starts_with("not checked")).count();
        self.scope.splice(place..place, tracked.lines);
        self.warnings.splice(..0, tracked.warnings);
    }

    /// Returns all lines. The verdict stays in one piece, and the other sentences are wrapped at `width` columns.
    pub fn lines(&self, report: &Report, width: usize) -> Vec<String> {
        [vec![one_line(&in_words(&self.verdict))], self.lines_after_verdict(report, width)].concat()
    }

    /// Returns the lines after the verdict. In a verbose job, they end with all facts of the report.
    pub fn lines_after_verdict(&self, report: &Report, width: usize) -> Vec<String> {
        let mut lines = self.scope.clone();
        for (number, step) in self.next_steps.iter().enumerate() {
            lines.push(format!("{} {step}", if number == 0 { "next:" } else { "or:" }));
        }
        lines.extend(self.warnings.iter().map(|warning| format!("warning: {warning}")));
        let mut lines = Vec::from_iter(lines.iter().flat_map(|line| wrap(&in_words(line), width)));

        // These may contain commands and events, which must stay in one piece.
        lines.extend(self.notes.iter().map(|note| in_words(&format!("note: {note}"))));
        lines.extend(self.traps.iter().map(|line| in_words(line)));
        if self.is_verbose {
            lines.push("details:".to_owned());
            lines.extend(report.facts().iter().map(|fact| format!("{INDENT}{}", in_words(fact))));
        }
        lines
    }
}

fn wrap(line: &str, width: usize) -> Vec<String> {
    let line = one_line(line);
    if line.chars().count() <= width {
        return vec![line];
    }

    let mut lines = wrapped(&line, width - INDENT.len());
    for later in &mut lines[1..] {
        later.insert_str(0, INDENT);
    }
    lines
}
