//! The explanation of one failing test, and its block in the results.

use std::path::Path;

use explainer::Build;
use format::TestRecord;
use trace::TraceFile;
use trace::file::SiteKind;
use trace::model::line::Line;
use trace::text::{Explanation, UNCUT, fit, folded};

use crate::causes::clarity;
use crate::context::command;
use crate::failed::{Failure, WIDTH};
use crate::lines::Locator;
use crate::places::Places;

/// The greatest length of a message: it may contain any value of a node.
const MESSAGE_MAX: usize = 2_000;
/// The greatest number of lines of the test's own output, and the greatest length of each.
const OUTPUT_LINES: usize = 3;
const OUTPUT_MAX: usize = 400;

/// The facts about a test that did not pass.
#[derive(Debug)]
pub(crate) struct Diagnosis {
    /// The same for tests that most likely fail for the same reason.
    pub(crate) cause: String,
    /// Whether a rule names the wrong step.
    pub(crate) is_named: bool,
    /// Whether it names a handler or a line.
    pub(crate) has_code: bool,
    /// Whether the locations are ranked.
    pub(crate) is_located: bool,
    /// Whether `cargo lab locate` can list the lines that ran.
    pub(crate) has_lines: bool,
    /// The claim of the test, and the stage in which it failed.
    pub(crate) head: Vec<String>,
    pub(crate) explanation: Vec<Line>,
    /// Further remarks: the coverage of a search, advice, the end of its output.
    pub(crate) facts: Vec<String>,
    pub(crate) events: Vec<String>,
    /// The saved trace, if the reader has it.
    pub(crate) trace: Option<String>,
    /// The command that runs the test again.
    pub(crate) again: String,
}

/// The surroundings of the failures of one run of a suite.
pub(crate) struct Diagnoser<'a> {
    pub(crate) places: &'a Places,
    pub(crate) target: &'a str,
    pub(crate) locator: Option<&'a Locator>,
    pub(crate) seed: Option<u64>,
    /// The columns of a line within a block.
    pub(crate) width: usize,
}

impl Diagnoser<'_> {
    /// Explains a failure from its saved trace. `locating` is called before the executed lines are looked for, which takes seconds.
    pub(crate) fn diagnose(
        &self,
        record: &TestRecord,
        failure: Failure,
        output: &[String],
        locating: impl FnOnce(),
    ) -> Diagnosis {
        let trace = failure.trace.as_deref().map(|name| self.places.trace_shown(name));
        let root = &self.places.root;
        // Tested code may have replaced the file, even by a pipe.
        let path = trace.as_ref().map(|trace| root.join(trace)).filter(|path| path.is_file());
        let file = path.as_ref().and_then(|path| TraceFile::load(path).ok());
        let explain = |build| Some(explainer::explain(file.clone()?, path.as_deref(), root, &build));
        let mut explained = explain(Build::Never);
        let cause = cause(&failure, explained.as_ref().and_then(|it| it.explanation.as_ref()));
        let has_suspect =
            file.as_ref().is_some_and(explainer::has_suspect) && failure.cause != "nondeterministic";
        if let Some(locator) = self.locator.filter(|_| has_suspect) {
            locator.if_clearest(&cause, clarity(record), || {
                locating();
                explained = explain(Build::Local);
                explained.as_ref().is_some_and(|it| it.problem.is_none())
            });
        }
        let (explanation, model) = explained.and_then(|it| Some((it.explanation?, it.model))).unzip();
        let mut explanation = explanation.unwrap_or_default();
        if explanation.rule.is_none() {
            explanation.sentence = failure.message.chars().take(MESSAGE_MAX).collect();
        }
        let (head, mut facts) = (head(record, &failure), failure.lines);
        if failure.trace.is_none() && !output.is_empty() {
            facts.push("The end of its output:".to_owned());
            let said: Vec<&String> = output.iter().filter(|line| !line.trim().is_empty()).collect();
            let last = &said[said.len().saturating_sub(OUTPUT_LINES)..];
            facts.extend(last.iter().map(|line| fit(&format!("  | {line}"), self.width.min(OUTPUT_MAX))));
        }
        let fold = |lines: Vec<String>| lines.iter().flat_map(|line| folded(line, self.width)).collect();
        Diagnosis {
            cause,
            head,
            is_named: explanation.rule.is_some(),
            has_code: explanation.handler.is_some() || !explanation.places.is_empty(),
            is_located: explanation.places.iter().any(|place| place.site.kind == SiteKind::Suspect),
            has_lines: has_suspect,
            explanation: explanation.lines(model.as_ref(), WIDTH.min(self.width)),
            facts: fold(facts),
            events: fold(failure.events),
            // Outside of the workspace are the files of a grader, which the reader does not have.
            trace: trace.filter(|trace| Path::new(trace).is_relative()),
            again: command(self.target, short_name(record), self.seed),
        }
    }
}

/// `t04`.
pub(crate) fn short_name(record: &TestRecord) -> &str {
    record.test.split('_').next().unwrap_or(&record.test)
}

/// The broken rule, else the line that panicked, else the verdict without the numbers of nodes.
fn cause(failure: &Failure, explanation: Option<&Explanation>) -> String {
    if let Some(rule) = explanation.and_then(|explanation| explanation.rule.as_ref()) {
        return cause_of_rule(rule);
    }
    let first = explanation.and_then(|explanation| explanation.places.first());
    if let Some(panic) = first.filter(|place| place.site.kind == SiteKind::Panic) {
        return format!("panic {}", panic.site);
    }
    cause_of_verdict(&failure.cause, failure.detector.as_ref().unwrap_or(&failure.message))
}

pub(crate) fn cause_of_rule(rule: &str) -> String {
    format!("rule {rule}")
}

pub(crate) fn cause_of_verdict(word: &str, about: &str) -> String {
    format!("{word} {}", about.replace(|c: char| c.is_ascii_digit(), ""))
}

fn head(record: &TestRecord, failure: &Failure) -> Vec<String> {
    let stage = record.stage.as_ref().map(|stage| {
        let number = record.stages.iter().rposition(|s| s.name == *stage).unwrap_or(record.stages.len()) + 1;
        format!("stage {}: {stage}", failure.stage.unwrap_or(number))
    });
    [format!("{}.", record.claim.trim_end_matches('.'))].into_iter().chain(stage).collect()
}

impl Diagnosis {
    /// Everything about the test, for the files of results: the explanation first, then the events.
    pub(crate) fn block(&self, has_trace: bool) -> Vec<String> {
        let commands = match &self.trace {
            Some(trace) => {
                vec![
                    format!("Step through it: cargo lab show {trace}"),
                    format!("Debug it:        cargo lab debug {trace}"),
                ]
            }
            None if has_trace => {
                vec![
                    "Step through it: run it in your copy; it prints the command, `cargo lab show …`"
                        .to_owned(),
                ]
            }
            None => Vec::new(),
        };
        let explanation: Vec<String> = self.explanation.iter().map(Line::text).collect();
        let again = [format!("Run it again:    {}", self.again)];
        let parts = [&self.head[..], &explanation, &self.facts, &self.events, &commands, &again];
        parts.concat().iter().map(|line| fit(&format!("  {line}"), UNCUT)).collect()
    }
}
