//! The explanation of one failing test, and its block in the results.

use std::path::{Path, PathBuf};

use format::TestRecord;
use trace::TraceFile;
use trace::explainer::Build;
use trace::file::{SiteKind, VerdictKind};
use trace::model::line::Line;
use trace::text::{Explanation, UNCUT, fit, folded, in_words, one_line};

use crate::context::command;
use crate::failed::{Failure, WIDTH};
use crate::part::Test;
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
    pub(crate) explained: Explained,
    /// The failure, if `cargo lab locate` can list the lines that ran.
    pub(crate) locatable: Option<Explainable>,
    /// The claim of the test, and the stage in which it failed.
    pub(crate) claim: String,
    pub(crate) stage: Option<String>,
    /// The features of earlier parts that the test needs, and that a student may have skipped.
    pub(crate) needs: Vec<&'static str>,
    /// Further remarks: the coverage of a search, advice, the end of its output.
    pub(crate) facts: Vec<String>,
    pub(crate) events: Vec<String>,
    /// The saved trace, if the reader has it.
    pub(crate) trace: Option<String>,
    /// The command that runs the test again.
    pub(crate) again: String,
}

/// The explanation of a failure, with or without the lines that ran.
#[derive(Debug)]
pub(crate) struct Explained {
    /// The rule that was broken, else the line that panicked.
    rule: Option<String>,
    panic: Option<String>,
    /// Whether it names a handler or a line.
    pub(crate) has_code: bool,
    /// Whether the locations are ranked.
    pub(crate) is_located: bool,
    /// Whether a build has failed to give the lines that ran.
    pub(crate) has_problem: bool,
    /// The first sentence, in one line.
    pub(crate) brief: String,
    pub(crate) lines: Vec<Line>,
    /// The lines that a build adds or changes.
    pub(crate) source: Vec<Line>,
}

/// A failure with its trace, if it has one.
#[derive(Clone, Debug)]
pub(crate) struct Explainable {
    trace: Option<(PathBuf, TraceFile)>,
    message: String,
    width: usize,
}

impl Explainable {
    pub(crate) fn explain(&self, root: &Path, build: &Build) -> Explained {
        let explained = self
            .trace
            .as_ref()
            .map(|(path, file)| trace::explainer::explain(file.clone(), Some(path), root, build));
        let has_problem = explained.as_ref().is_some_and(|it| it.problem.is_some());
        let (explanation, model) = explained.and_then(|it| Some((it.explanation?, it.model))).unzip();

        let mut explanation: Explanation = explanation.unwrap_or_default();
        if explanation.rule.is_none() {
            explanation.sentence = in_words(&self.message).chars().take(MESSAGE_MAX).collect();
        }

        let source = match explanation.remarks.last().filter(|_| has_problem) {
            Some(problem) => vec![Line::plain(format!("  {problem}"))],
            None => explanation.source(self.width),
        };
        let panic = explanation.places.first().filter(|place| place.site.kind == SiteKind::Panic);
        Explained {
            panic: panic.map(|place| place.site.to_string()),
            has_code: explanation.handler.is_some() || !explanation.places.is_empty(),
            is_located: explanation.places.iter().any(|place| place.site.kind == SiteKind::Suspect),
            has_problem,
            brief: one_line(explanation.brief()),
            lines: explanation.lines(model.as_ref(), self.width),
            source,
            rule: explanation.rule,
        }
    }
}

/// The surroundings of the failures of one run of a suite.
pub(crate) struct Diagnoser<'a> {
    pub(crate) places: &'a Places,
    pub(crate) target: &'a str,
    pub(crate) seed: Option<u64>,
    /// The columns of a line within a block.
    pub(crate) width: usize,
}

impl Diagnoser<'_> {
    /// Explains a failure from its saved trace, and builds nothing.
    pub(crate) fn diagnose(
        &self,
        test: &Test,
        record: &TestRecord,
        failure: Failure,
        output: &[String],
    ) -> Diagnosis {
        let trace = failure.trace.as_deref().map(|name| self.places.trace_shown(name));
        let root = &self.places.root;
        // Tested code may have replaced the file, even by a pipe.
        let path = trace.as_ref().map(|trace| root.join(trace)).filter(|path| path.is_file());
        let file = path.as_ref().and_then(|path| TraceFile::load(path).ok());
        let has_suspect = file.as_ref().is_some_and(trace::explainer::has_suspect)
            && failure.cause != VerdictKind::Nondeterministic;

        let explainable = Explainable {
            trace: path.zip(file),
            message: failure.message.clone(),
            width: WIDTH.min(self.width),
        };
        let explained = explainable.explain(root, &Build::Never);
        let cause = cause(&failure, &explained);
        let stage = stage(record, &failure);
        // A step that breaks a rule and an invariant is a mistake, and no missing feature.
        let is_mistake = explained.rule.is_some() && failure.cause == VerdictKind::Violated;

        let mut facts =
            Vec::from_iter(failure.lines.iter().flat_map(|line| folded(&in_words(line), explainable.width)));
        if failure.trace.is_none() && !output.is_empty() {
            facts.push("The end of its output:".to_owned());
            let said: Vec<&String> = output.iter().filter(|line| !line.trim().is_empty()).collect();
            let last = &said[said.len().saturating_sub(OUTPUT_LINES)..];
            facts.extend(last.iter().map(|line| fit(&format!("  | {line}"), self.width.min(OUTPUT_MAX))));
        }

        Diagnosis {
            cause,
            is_named: explained.rule.is_some(),
            explained,
            locatable: has_suspect.then_some(explainable),
            claim: format!("{}.", record.claim.trim_end_matches('.')),
            stage,
            needs: if is_mistake { Vec::new() } else { test.needs.clone() },
            facts,
            events: failure.events.iter().flat_map(|line| folded(line, self.width)).collect(),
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
fn cause(failure: &Failure, explained: &Explained) -> String {
    match (&explained.rule, &explained.panic) {
        (Some(rule), _) => cause_of_rule(rule),
        (None, Some(site)) => format!("panic {site}"),
        (None, None) => {
            cause_of_verdict(failure.cause.word(), failure.detector.as_ref().unwrap_or(&failure.message))
        }
    }
}

pub(crate) fn cause_of_rule(rule: &str) -> String {
    format!("rule {rule}")
}

pub(crate) fn cause_of_verdict(word: &str, about: &str) -> String {
    format!("{word} {}", about.replace(|c: char| c.is_ascii_digit(), ""))
}

/// `stage 2, titled "an entry is committed"`.
fn stage(record: &TestRecord, failure: &Failure) -> Option<String> {
    let stage = record.stage.as_ref()?;
    let number = record.stages.iter().rposition(|s| s.name == *stage).unwrap_or(record.stages.len()) + 1;
    Some(format!("stage {}, titled \"{stage}\"", failure.stage.unwrap_or(number)))
}

impl Diagnosis {
    /// The sentence about the earlier parts that the test needs, if it needs any.
    pub(crate) fn needs_sentence(&self) -> Option<String> {
        let (last, others) = self.needs.split_last()?;
        let all =
            if others.is_empty() { (*last).to_owned() } else { format!("{} and {last}", others.join(", ")) };
        Some(format!("This test needs {all}. If you have not written that yet, do it first."))
    }

    /// Everything about the test, for the files of results: the explanation first, then the events.
    pub(crate) fn block(&self, has_trace: bool) -> Vec<String> {
        let commands = match &self.trace {
            Some(trace) => {
                let mut commands = vec![format!("Step through it: cargo lab show {trace}")];
                if host::os::process::CAN_DEBUG {
                    commands.push(format!("Debug it:        cargo lab debug {trace}"));
                }
                commands
            }
            None if has_trace => {
                vec![
                    "Step through it: run it in your copy; it prints the command, `cargo lab show …`"
                        .to_owned(),
                ]
            }
            None => Vec::new(),
        };
        let explanation: Vec<String> = self.explained.lines.iter().map(Line::text).collect();
        let head = Vec::from_iter(
            [self.claim.clone()].into_iter().chain(self.stage.clone()).chain(self.needs_sentence()),
        );
        let again = [format!("Run it again:    {}", self.again)];
        let parts = [&head[..], &explanation, &self.facts, &self.events, &commands, &again];
        parts.concat().iter().map(|line| fit(&format!("  {line}"), UNCUT)).collect()
    }
}
