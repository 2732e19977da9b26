//! The output for students: a row for each test, the first failure at once, the points, and the explanation of each cause of failure.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use format::{Judgement, TestRecord};
use host::os::terminal;
use libtest_mimic::{Arguments, ColorSetting};
use trace::model::line::Line;
use trace::numbers::counted;
use trace::text::{fit, wrapped};

use crate::causes::{self, Failing};
use crate::diagnosis::{Diagnosis, Explained, short_name};
use crate::failed::WIDTH;
use crate::live::StatusLine;
use crate::part::Part;

/// The heading of the tests that are moved to the front.
const FAILED_BEFORE: &str = "Failed last time";

/// Prints one line about an error that is not the student's.
pub(crate) fn error(problem: &str) {
    let _nobody_reads = writeln!(io::stderr(), "error: {problem}");
}

/// Prints the output of a test.
pub(crate) fn show(lines: &[String]) {
    for line in lines {
        let _nobody_reads = writeln!(io::stdout(), "{line}");
    }
}

/// The output of the harness.
pub(crate) struct Console {
    out: Box<dyn Write + Send>,
    color: bool,
    status: StatusLine,
    /// Whether the events of each failure are printed.
    has_events: bool,
    /// The columns of an indented sentence.
    width: usize,
    /// The columns of a test's row.
    row_width: usize,
    /// Whether rows have headings, and the last heading.
    has_headings: bool,
    heading: Option<String>,
    /// The failures so far, by the names of their tests.
    diagnoses: BTreeMap<String, Diagnosis>,
    /// The test whose failure was explained at once, and whether no row has followed.
    explained: Option<String>,
    is_explanation_last: bool,
}

impl Console {
    pub(crate) fn new(args: &Arguments, tests: usize, width: usize, status: StatusLine) -> Self {
        let file = args.logfile.as_ref().and_then(|path| std::fs::File::create(path).ok());
        let terminal = io::stdout().is_terminal() && file.is_none();
        let has_colors = terminal && terminal::enable_colors();
        let color = match args.color {
            Some(ColorSetting::Always) => true,
            Some(ColorSetting::Never) => false,
            _ => has_colors && std::env::var_os("NO_COLOR").is_none_or(|word| word.is_empty()),
        };
        let screen = terminal::width().filter(|_| terminal).unwrap_or(0);
        Self {
            out: file.map_or_else(|| Box::new(io::stdout()) as Box<dyn Write + Send>, |file| Box::new(file)),
            color,
            status,
            has_events: tests == 1 || args.show_output || args.nocapture,
            width: width.min(WIDTH),
            row_width: width.max(screen),
            has_headings: tests > 1,
            heading: None,
            diagnoses: BTreeMap::new(),
            explained: None,
            is_explanation_last: false,
        }
    }

    /// Errors are ignored: if the reader is gone, the tests continue for their records.
    pub(crate) fn print(&mut self, lines: &[String]) {
        let text = String::from_iter(lines.iter().map(|line| format!("{line}\n")));
        let out = &mut self.out;
        self.status.suspend(|| {
            let _nobody_reads = out.write_all(text.as_bytes()).and_then(|()| out.flush());
        });
    }

    fn styled(&self, lines: &[Line]) -> Vec<String> {
        lines.iter().map(if self.color { Line::coloured } else { Line::text }).collect()
    }

    pub(crate) fn begin(&mut self, part: &Part, chosen: usize) {
        self.print(&[
            String::new(),
            part.title.to_owned(),
            format!("running {}", counted(chosen as u64, "test")),
        ]);
    }

    /// Prints the row of a test, with `remarks` below it if it has passed.
    pub(crate) fn test_ends(
        &mut self,
        record: &TestRecord,
        has_failed_before: bool,
        remarks: &[String],
        diagnosis: Option<Diagnosis>,
    ) {
        let mut lines = Vec::new();
        let heading = if has_failed_before { Some(FAILED_BEFORE.to_owned()) } else { record.section.clone() };
        if self.has_headings && heading != self.heading {
            lines.push(format!("{}:", heading.as_deref().unwrap_or("Other tests")));
            self.heading = heading;
        }
        lines.push(self.row(record));

        self.is_explanation_last = false;
        match diagnosis {
            None => lines.extend_from_slice(remarks),
            Some(diagnosis) => {
                lines.extend(self.failure(record, &diagnosis));
                self.diagnoses.insert(record.test.clone(), diagnosis);
            }
        }
        self.print(&lines);
    }

    /// `t04  ok      5/5  The claim of the test`.
    fn row(&self, record: &TestRecord) -> String {
        let (word, color) = match record.verdict {
            Judgement::Pass => ("ok", "32"),
            Judgement::Fail => ("FAILED", "31"),
            Judgement::Inconclusive => ("inconclusive", "33"),
        };
        let points =
            if record.points == 0 { String::new() } else { format!("{}/{}", record.earned, record.points) };

        let row =
            fit(&format!("{} {word:6} {points:>5}  {}", short_name(record), record.claim), self.row_width);
        if self.color { row.replacen(word, &format!("\x1b[{color}m{word}\x1b[0m"), 1) } else { row }
    }

    /// Returns the lines below the row of a failure.
    fn failure(&mut self, record: &TestRecord, diagnosis: &Diagnosis) -> Vec<String> {
        let is_first = self.explained.is_none() && self.needs_explanation(record);

        let mut lines = Vec::new();
        if self.has_events {
            lines.extend(diagnosis.stage.clone());
            // Without a wrong step, the facts belong to the explanation.
            if diagnosis.is_named {
                lines.extend_from_slice(&diagnosis.facts);
            }
            lines.extend_from_slice(&diagnosis.events);
        } else if !is_first {
            lines.push(fit(&diagnosis.explained.brief, self.width));
        }
        let mut lines = Vec::from_iter(lines.iter().map(|line| format!("  {line}")));

        if is_first {
            lines.push(String::new());
            lines.extend(self.styled(&causes::explained(
                (record, diagnosis),
                &[],
                self.has_events,
                self.width,
            )));
            self.explained = Some(record.test.clone());
            self.is_explanation_last = true;
        }
        lines
    }

    /// A `todo!` needs no explanation, unless it is all that the reader asked about.
    fn needs_explanation(&self, record: &TestRecord) -> bool {
        self.has_events || todo_of(record).is_none()
    }

    /// Prints the points, and what they mean.
    pub(crate) fn totals(
        &mut self,
        part: &Part,
        records: &[TestRecord],
        is_stopped: bool,
        shows_coverage: bool,
    ) {
        let mut lines = Vec::new();
        if part.ungraded.is_none()
            && records.len() > 1
            && records.iter().any(|record| todo_of(record).is_none())
        {
            lines.extend(wrapped(&points(records), self.width));
        }

        let missing = counted((part.tests.len() - records.len()) as u64, "test");
        if is_stopped {
            lines.push(format!("Stopped at the first failure; {missing} of this part did not run."));
        } else if records.len() > 1 && records.len() < part.tests.len() {
            lines.push(format!("{missing} of this part did not run."));
        }

        let has_passed = records.iter().all(|record| record.verdict == Judgement::Pass);
        if has_passed && records.iter().any(|record| !record.stages.is_empty()) {
            let advice =
                if shows_coverage { "" } else { "; add `-- --show-output` to see what each covered" };
            lines.extend(wrapped(
                &format!("Searches are bounded, so a pass is not a proof{advice}."),
                self.width,
            ));
        }

        if !self.is_explanation_last {
            lines.insert(0, String::new());
        }
        self.print(&lines);
    }

    /// Says that the rest has to wait for the lines that ran.
    pub(crate) fn waits_for_lines(&mut self) {
        let text = "Finding the lines that ran. The first time, this compiles; Ctrl-C skips it, and loses no result.";
        self.print(&wrapped(text, self.width));
    }

    /// Prints the causes of the failures, with the explanations that have their lines.
    pub(crate) fn causes(&mut self, records: &[TestRecord], located: BTreeMap<String, Explained>) {
        let has_lines = !located.is_empty();
        for (test, explained) in located {
            self.diagnoses.entry(test).and_modify(|diagnosis| diagnosis.explained = explained);
        }

        let failing = records.iter().filter(|record| self.needs_explanation(record));
        let failing: Vec<Failing<'_>> =
            failing.filter_map(|record| Some((record, self.diagnoses.get(&record.test)?))).collect();
        let lines = match failing[..] {
            [] => return,
            // The rest of its explanation is still on the screen.
            [_] if self.is_explanation_last && !has_lines => return,
            [(_, diagnosis)] if self.is_explanation_last => {
                [&diagnosis.explained.source[..], &[Line::new()]].concat()
            }
            _ => [vec![Line::new()], causes::lines(&failing, self.has_events, self.width)].concat(),
        };
        self.print(&self.styled(&lines));
    }

    /// Prints where to begin, where the results are, and the last line of the built-in harness.
    pub(crate) fn end(
        &mut self,
        part: &Part,
        records: &[TestRecord],
        filtered_out: usize,
        elapsed: Duration,
        grades: &str,
        handout: Option<&serde_json::Value>,
    ) {
        let mut lines = Vec::new();
        let todos =
            Vec::from_iter(records.iter().filter_map(|record| Some((short_name(record), todo_of(record)?))));
        // Somebody who has written nothing yet needs no failure to begin with.
        let earns_nothing = |record: &TestRecord| match part.ungraded {
            Some(_) => record.verdict != Judgement::Pass,
            None => record.earned == 0,
        };
        let has_nothing = records.len() == part.tests.len() && records.iter().all(earns_nothing);
        if let Some((test, todo)) = todos.first() {
            let tests = counted(todos.len() as u64, "test");
            lines.extend(wrapped(
                &format!("{tests} stopped at a `todo!`. Begin with that of {test}: {todo}"),
                WIDTH,
            ));
        } else if let Some(hint) = part.hint.filter(|_| has_nothing) {
            lines.extend(wrapped(&format!("{}: nothing passes yet. Begin with {hint}.", part.title), WIDTH));
        }

        lines.extend(part.ungraded.iter().flat_map(|reason| wrapped(reason, WIDTH)));

        let handout = handout.map(|handout| {
            let word = |key: &str| handout.get(key).and_then(|word| word.as_str()).unwrap_or("?").to_owned();
            format!(" (handout {}, {:.8})", word("version"), word("hash"))
        });
        lines.push(format!("results: {grades}{}", handout.unwrap_or_default()));
        lines.push(summary(part, records, filtered_out, elapsed));
        lines.push(String::new());
        self.print(&lines);
    }
}

/// The `todo!` at which a test stopped: `file:line: text`.
fn todo_of(record: &TestRecord) -> Option<String> {
    let rest = host::after_todo(record.message.as_ref()?)?;
    let (text, place) = rest.rsplit_once(", at ")?;
    let mut place = place.split(':');
    let (file, line) = (place.next()?, place.next()?);
    Some(format!("{file}:{line}{text}"))
}

/// `points: 19 of 59 (Runs 5/15, Searches 14/44)`.
fn points(records: &[TestRecord]) -> String {
    let mut sections = Vec::new();
    for section in records.chunk_by(|a, b| a.section == b.section) {
        let (earned, of) = sums(section);
        if let Some(title) = section[0].section.as_deref().filter(|_| of > 0) {
            sections.push(format!("{title} {earned}/{of}"));
        }
    }

    let (earned, of) = sums(records);
    let sections = if sections.len() > 1 { format!(" ({})", sections.join("; ")) } else { String::new() };
    format!("points: {earned} of {of}{sections}")
}

fn sums(records: &[TestRecord]) -> (u32, u32) {
    (records.iter().map(|record| record.earned).sum(), records.iter().map(|record| record.points).sum())
}

/// The summary line of the built-in harness, with points and the number of inconclusive tests.
fn summary(part: &Part, records: &[TestRecord], filtered_out: usize, elapsed: Duration) -> String {
    let count = |verdict| records.iter().filter(|record| record.verdict == verdict).count();
    let passed = count(Judgement::Pass);
    let inconclusive = match count(Judgement::Inconclusive) {
        0 => String::new(),
        count => format!(" ({count} inconclusive)"),
    };
    let failed = records.len() - passed;
    let word = if failed == 0 && part.ungraded.is_none() { "ok" } else { "FAILED" };
    let (earned, of) = sums(records);
    let points = if part.ungraded.is_some() { "no".to_owned() } else { format!("{earned}/{of}") };
    format!(
        "test result: {word}. {passed} passed; {failed} failed{inconclusive}; 0 ignored; 0 measured; {filtered_out} \
         filtered out; {points} points; finished in {:.2}s",
        elapsed.as_secs_f64()
    )
}
