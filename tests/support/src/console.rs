//! The output for students: a line or two for each test, the points, and the explanation of each cause of failure.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write};
use std::sync::Arc;
use std::time::Duration;

use format::{Judgement, TestRecord};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use libtest_mimic::{Arguments, ColorSetting, FormatSetting};
use trace::model::line::Line;
use trace::numbers::counted;
use trace::text::{fit, wrapped};

use crate::causes::{self, Failing};
use crate::diagnosis::Diagnosis;
use crate::failed::WIDTH;
use crate::part::{Part, Test};
use crate::text::seconds;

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

/// Shows the progress of a test.
pub(crate) type ProgressLine = Arc<dyn Fn(&str) + Send + Sync>;

/// The output of the harness.
pub(crate) struct Console {
    out: Box<dyn Write + Send>,
    color: bool,
    quiet: bool,
    live: Option<ProgressBar>,
    one_by_one: bool,
    /// Whether the events of each failure are printed.
    has_events: bool,
    /// The columns of an indented sentence.
    width: usize,
    /// The failures so far, by the names of their tests.
    diagnoses: BTreeMap<String, Diagnosis>,
}

impl Console {
    pub(crate) fn new(args: &Arguments, tests: usize, width: usize) -> Self {
        let file = args.logfile.as_ref().and_then(|path| std::fs::File::create(path).ok());
        let terminal = io::stdout().is_terminal() && file.is_none();
        let color = match args.color {
            Some(ColorSetting::Always) => true,
            Some(ColorSetting::Never) => false,
            _ => terminal && std::env::var_os("NO_COLOR").is_none_or(|word| word.is_empty()),
        };
        Self {
            out: file.map_or_else(|| Box::new(io::stdout()) as Box<dyn Write + Send>, |file| Box::new(file)),
            color,
            quiet: args.quiet || args.format == Some(FormatSetting::Terse),
            live: (io::stderr().is_terminal() && !args.nocapture).then(live_line),
            one_by_one: true,
            has_events: tests == 1 || args.show_output || args.nocapture,
            width: width.min(WIDTH),
            diagnoses: BTreeMap::new(),
        }
    }

    /// Errors are ignored: if the reader is gone, the tests continue for their records.
    fn print(&mut self, text: &str) {
        let out = &mut self.out;
        let mut write = || {
            let _nobody_reads = out.write_all(text.as_bytes()).and_then(|()| out.flush());
        };
        match &self.live {
            // The progress line is removed first.
            Some(live) => live.suspend(write),
            None => write(),
        }
    }

    pub(crate) fn begin(&mut self, part: &Part, chosen: usize, first: usize) {
        let mut text = format!("\n{}\nrunning {}\n", part.title, counted(chosen as u64, "test"));
        if first > 0 && first < chosen {
            let verb = if first == 1 { "comes" } else { "come" };
            text.push_str(&format!("({first} of them failed last time and {verb} first)\n"));
        }
        self.print(&text);
    }

    pub(crate) fn test_begins(&mut self, test: &Test, one_by_one: bool) {
        // The progress line has the name already.
        self.one_by_one = one_by_one && self.live.is_none();
        if self.one_by_one && !self.quiet {
            self.print(&format!("test {} ... ", test.name));
        }
    }

    /// Returns the progress line of a test, if the output is a terminal.
    pub(crate) fn progress(&self, test: &Test) -> Option<ProgressLine> {
        let (live, name) = (self.live.clone()?, test.name.clone());
        live.set_message(format!("test {name} ..."));
        live.tick();
        Some(Arc::new(move |line| {
            live.set_message(fit(&format!("test {name} ... {line}"), 300));
            live.tick();
        }))
    }

    pub(crate) fn test_ends(&mut self, record: &TestRecord, diagnosis: Option<Diagnosis>) {
        if let Some(live) = &self.live {
            live.set_message("");
        }
        let (word, color) = match record.verdict {
            Judgement::Pass => ("ok", "32"),
            Judgement::Fail => ("FAILED", "31"),
            Judgement::Inconclusive => ("inconclusive", "33"),
        };
        let word = if self.color { format!("\x1b[{color}m{word}\x1b[0m") } else { word.to_owned() };
        let mut text = String::new();
        if self.quiet || !self.one_by_one {
            text.push_str(&format!("test {} ... ", record.test));
        }
        text.push_str(&format!("{word}{}\n", line_end(record)));
        let lines = match &diagnosis {
            None => record.block.clone(),
            Some(diagnosis) if self.has_events => {
                // Without a wrong step, the facts belong to the explanation.
                let facts = if diagnosis.is_named { &diagnosis.facts[..] } else { &[] };
                [&diagnosis.head, facts, &diagnosis.events]
                    .concat()
                    .iter()
                    .map(|line| format!("  {line}"))
                    .collect()
            }
            Some(_) => {
                record.message.iter().map(|message| format!("  {}", fit(message, self.width))).collect()
            }
        };
        for line in lines {
            text.push_str(&format!("{line}\n"));
        }
        self.print(&text);
        self.diagnoses.extend(diagnosis.map(|diagnosis| (record.test.clone(), diagnosis)));
    }

    pub(crate) fn end(
        &mut self,
        part: &Part,
        records: &[TestRecord],
        filtered_out: usize,
        elapsed: Duration,
        grades: &str,
        handout: Option<&serde_json::Value>,
    ) {
        if let Some(live) = self.live.take() {
            live.finish_and_clear();
        }
        let mut lines = vec![String::new()];
        let todos: Vec<String> = records.iter().filter_map(todo_of).collect();
        if records.len() > 1 && todos.len() < records.len() {
            lines.extend(table(part, records));
            lines.push(String::new());
        }
        // A `todo!` needs no explanation, unless it is all that the reader asked about.
        let failing = records.iter().filter(|record| self.has_events || todo_of(record).is_none());
        let failing: Vec<Failing<'_>> =
            failing.filter_map(|record| Some((record, self.diagnoses.get(&record.test)?))).collect();
        let shown = if self.color { Line::coloured } else { Line::text };
        lines.extend(causes::lines(&failing, self.has_events, self.width).iter().map(shown));
        // Somebody who has written nothing yet needs no failure to begin with.
        let hint = part.hint.filter(|_| filtered_out == 0 && records.iter().all(|record| record.earned == 0));
        // The one that stops most tests; of equally many, that of the first test.
        let stopped = |todo: &String| todos.iter().filter(|other| *other == todo).count();
        match (todos.iter().rev().max_by_key(|todo| stopped(todo)), hint) {
            (Some(todo), _) => {
                let tests = counted(stopped(todo) as u64, "test");
                lines.extend(wrapped(&format!("{tests} stopped at a `todo!`. Begin there: {todo}"), WIDTH));
            }
            (None, Some(hint)) => {
                let text = format!("{}: nothing passes yet. Begin with {hint}.", part.title);
                lines.extend(wrapped(&text, WIDTH));
            }
            (None, None) => {}
        }
        let handout = handout.map(|handout| {
            let word = |key: &str| handout.get(key).and_then(|word| word.as_str()).unwrap_or("?").to_owned();
            format!(" (handout {}, {:.8})", word("version"), word("hash"))
        });
        lines.push(format!("results: {grades}{}", handout.unwrap_or_default()));
        lines.push(summary(records, filtered_out, elapsed));
        lines.push(String::new());
        self.print(&lines.join("\n"));
        self.print("\n");
    }
}

/// The `todo!` at which a test stopped: `file:line: text`.
fn todo_of(record: &TestRecord) -> Option<String> {
    let rest = portable::after_todo(record.message.as_ref()?)?;
    let (text, place) = rest.rsplit_once(", at ")?;
    let mut place = place.split(':');
    let (file, line) = (place.next()?, place.next()?);
    Some(format!("{file}:{line}{text}"))
}

fn live_line() -> ProgressBar {
    let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(10));
    if let Ok(style) = ProgressStyle::with_template("{wide_msg}") {
        bar.set_style(style);
    }
    bar
}

/// ` (5/20 points, 1.20 s)`.
fn line_end(record: &TestRecord) -> String {
    let time = seconds(record.seconds.unwrap_or_default());
    match record.points {
        0 => format!(" ({time})"),
        points => format!(" ({}/{points} points, {time})", record.earned),
    }
}

/// The points of each test, added up under each heading.
fn table(part: &Part, records: &[TestRecord]) -> Vec<String> {
    let width = records.iter().map(|record| record.test.len()).max().unwrap_or_default();
    let points = |earned: u32, of: u32| format!("{earned:>4} / {of}");
    let mut lines = Vec::new();
    let mut section = None;
    for record in records {
        if record.section != section {
            section.clone_from(&record.section);
            let of_section = || records.iter().filter(|other| other.section == section);
            let earned = of_section().map(|other| other.earned).sum();
            let of = of_section().map(|other| other.points).sum();
            if let Some(title) = &section {
                lines.push(format!("{title:width$}  {}", points(earned, of)));
            }
        }
        let word = match record.verdict {
            Judgement::Pass => String::new(),
            _ => format!("   {}", record.word()),
        };
        lines.push(format!("  {:width$}{}{word}", record.test, points(record.earned, record.points)));
    }
    let (earned, of) = sums(records);
    lines.push(format!("{:width$}  {}", "total", points(earned, of)));
    let missing = part.tests.len() - records.len();
    if missing > 0 {
        lines.push(format!("({} of this part did not run)", counted(missing as u64, "test")));
    }
    lines
}

fn sums(records: &[TestRecord]) -> (u32, u32) {
    (records.iter().map(|record| record.earned).sum(), records.iter().map(|record| record.points).sum())
}

/// The summary line of the built-in harness, with points and the number of inconclusive tests.
fn summary(records: &[TestRecord], filtered_out: usize, elapsed: Duration) -> String {
    let count = |verdict| records.iter().filter(|record| record.verdict == verdict).count();
    let passed = count(Judgement::Pass);
    let inconclusive = match count(Judgement::Inconclusive) {
        0 => String::new(),
        count => format!(" ({count} inconclusive)"),
    };
    let failed = records.len() - passed;
    let word = if failed == 0 { "ok" } else { "FAILED" };
    let (earned, of) = sums(records);
    format!(
        "test result: {word}. {passed} passed; {failed} failed{inconclusive}; 0 ignored; 0 measured; {filtered_out} \
         filtered out; {earned}/{of} points; finished in {:.2}s",
        elapsed.as_secs_f64()
    )
}
