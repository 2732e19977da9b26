//! The output for students: a line for each test, a block for each failure, and the points.

use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use format::{Judgement, TestRecord};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use libtest_mimic::{Arguments, ColorSetting, FormatSetting};
use trace::numbers::counted;
use trace::text::{UNCUT, fit, folded, wrapped};

use crate::context::command;
use crate::failed::{Failure, WIDTH};
use crate::part::{Part, Test};
use crate::text::seconds;

/// The greatest number of lines of a message, and of the test's own output.
const MESSAGE_LINES: usize = 6;
/// The last lines of a message that is too long. Long values come first, and the advice last.
const LAST_LINES: usize = 2;
const OUTPUT_LINES: usize = 3;
/// The greatest length of a message: it may contain any value of a node.
const MESSAGE_MAX: usize = 2_000;
/// The greatest length of a line that a test printed.
const OUTPUT_MAX: usize = 400;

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
    /// The `todo!`s whose blocks were printed.
    unwritten: Vec<String>,
}

impl Console {
    pub(crate) fn new(args: &Arguments) -> Self {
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
            unwritten: Vec::new(),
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

    pub(crate) fn test_ends(&mut self, record: &TestRecord) {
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
        if let Some(todo) = todo_of(record) {
            if self.unwritten.contains(&todo) {
                return self.print(&text);
            }
            self.unwritten.push(todo);
        }
        for line in &record.block {
            text.push_str(&format!("{line}\n"));
        }
        if record.verdict != Judgement::Pass && !record.block.is_empty() {
            text.push('\n');
        }
        self.print(&text);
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
            (None, None) => lines.extend(begin_with(part, records)),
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
    let (_, rest) = record.message.as_ref()?.split_once("not yet implemented")?;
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

/// The block about a test that did not pass. Sentences are folded; only on a terminal, where `width` is
/// limited, a long message is also shortened.
pub(crate) fn block(
    record: &TestRecord,
    failure: &Failure,
    target: &str,
    trace: Option<&str>,
    output: &[String],
    (width, given_seed): (usize, Option<u64>),
) -> Vec<String> {
    let mut head = vec![format!("  {}.", record.claim.trim_end_matches('.'))];
    if let Some(stage) = &record.stage {
        let number = record.stages.iter().rposition(|s| s.name == *stage).unwrap_or(record.stages.len()) + 1;
        let number = failure.stage.unwrap_or(number);
        head.push(format!("  stage {number}: {stage}"));
    }
    let end = failure.message.char_indices().nth(MESSAGE_MAX);
    let message =
        end.map_or_else(|| failure.message.clone(), |(end, _)| format!("{}…", &failure.message[..end]));
    let mut message = wrapped(&message, WIDTH.min(width));
    if message.len() > MESSAGE_LINES && width != UNCUT {
        message.splice(MESSAGE_LINES - 1 - LAST_LINES..message.len() - LAST_LINES, ["…".to_owned()]);
    }
    head.extend(message.into_iter().map(|line| format!("  {line}")));
    let mut tail = Vec::new();
    if failure.trace.is_none() && !output.is_empty() {
        tail.push("  The end of its output:".to_owned());
        let said: Vec<&String> = output.iter().filter(|line| !line.trim().is_empty()).collect();
        let last = &said[said.len().saturating_sub(OUTPUT_LINES)..];
        tail.extend(last.iter().map(|line| fit(&format!("    | {line}"), width.min(OUTPUT_MAX))));
    }
    match trace {
        Some(trace) if Path::new(trace).is_relative() => {
            tail.push(format!("  Step through it: cargo lab show {trace}"));
            tail.push(format!("  Debug it:        cargo lab debug {trace}"));
        }
        // Outside of the workspace are the files of a grader, which the reader does not have.
        Some(_) => tail.push(
            "  Step through it: run it in your copy; it prints the command, `cargo lab show …`".to_owned(),
        ),
        None => {}
    }
    let short = record.test.split('_').next().unwrap_or(&record.test);
    tail.push(format!("  Run it again:    {}", command(target, short, given_seed)));
    let lines = failure.lines.iter().flat_map(|line| folded(line, width));
    let body = lines.map(|line| format!("  {line}"));
    head.into_iter().chain(body).chain(tail).collect()
}

/// The failure to read first, if there are several: one mistake makes many tests fail, and the shortest trace to it says most. After
/// those come the ways to the state nearest to a goal, and then runs whose time was up.
fn begin_with(part: &Part, records: &[TestRecord]) -> Option<String> {
    let failed: Vec<&TestRecord> = records.iter().filter(|r| r.verdict == Judgement::Fail).collect();
    let says_little = |record: &TestRecord| match record.cause.as_deref() {
        Some("time-up" | "waited" | "too-many-events" | "check-failed" | "refused" | "panicked") => 2,
        Some("goal-not-found") => 1,
        _ => 0,
    };
    let first = failed.iter().filter(|record| record.steps.is_some());
    // A staged scenario explains a bug better than a guided search.
    let first = first.min_by_key(|record| {
        (record.test.contains("_guided"), says_little(record), record.steps, record.number)
    })?;
    let events = counted(first.steps? as u64, "event");
    let short = first.test.split('_').next().unwrap_or(&first.test);
    (failed.len() > 1).then(|| {
        format!("begin with {short}, which fails after {events}: {}", command(part.target, short, None))
    })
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

#[cfg(test)]
mod tests {
    use format::Kind;

    use super::*;

    #[test]
    fn a_command_names_only_files_that_its_reader_has() {
        let record = TestRecord {
            test: "t04_search_votes".to_owned(),
            kind: Some(Kind::Search),
            claim: "No server votes twice".to_owned(),
            points: 5,
            verdict: Judgement::Fail,
            ..TestRecord::default()
        };
        let failure = Failure::fail("violated", "violated: one vote a term".to_owned());
        let said = |trace: &str, seed| {
            block(&record, &failure, "part2", Some(trace), &[], (UNCUT, seed))[2..].join("\n")
        };
        insta::assert_snapshot!(said("target/traces/part2-t04.json", None), @"
          Step through it: cargo lab show target/traces/part2-t04.json
          Debug it:        cargo lab debug target/traces/part2-t04.json
          Run it again:    cargo test --test part2 t04
        ");
        insta::assert_snapshot!(said("/out/traces/part2-t04.json", Some(7)), @"
          Step through it: run it in your copy; it prints the command, `cargo lab show …`
          Run it again:    TESTKIT_SEED=7 cargo test --test part2 t04
        ");
    }
}
