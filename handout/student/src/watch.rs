//! `cargo lab watch part3`: runs a suite's tests whenever a source file is saved, the first failing one first.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, BufRead};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, SystemTime};

use clap::{Arg, ArgMatches, Command};
use format::{Results, TestRecord};
use host::os::process::Group;
use host::os::terminal::HANGUP;
use host::shell::{Console, ExitCode, Workspace};
use signal_hook::consts::SIGTERM;
use trace::numbers::counted;
use trace::text::in_words;

use crate::hints::Failing;

/// The time between two looks at the files.
const POLL: Duration = Duration::from_millis(150);

/// The command line.
pub(crate) fn definition() -> Command {
    Command::new("watch").about(lab::about("watch")).after_help(format!("While it waits, type {KEYS}.")).arg(
        Arg::new("suite")
            .value_name("SUITE")
            .required(true)
            .help("A suite: `part3`, or `3`, or `pingpong`; or a lab: its first suite that does not pass"),
    )
}

/// The commands while it waits.
const KEYS: &str =
    "a letter and Enter: h hint, t trace, n next failing test, a all tests, q quit; Enter alone runs again";

/// The tests of a round.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Round {
    /// The test that the student works on.
    One(String),
    All,
}

/// The end of a round.
enum Ended {
    /// The tests ended, with these results; none if they do not compile.
    Ran(Option<Box<Results>>),
    /// A file was saved meanwhile.
    Saved,
    Quit,
}

/// A copy of the labs with one suite that is watched.
struct Watch {
    root: PathBuf,
    suite: String,
    stop: Arc<AtomicBool>,
    lines: Lines,
    sources: Sources,
    /// The results of the last run of all tests.
    all: Option<Results>,
    /// The test that the student works on.
    focus: Option<String>,
    /// The test that a hint was last given for, and how many of its hints.
    hinted: Option<(String, usize)>,
}

/// Watches until the student quits.
pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    let named = matches.get_one::<String>("suite").map(String::as_str).unwrap_or_default();
    let suite = if named.parse::<u32>().is_ok() { format!("part{named}") } else { named.to_owned() };
    let root = match Workspace::find(&console.here) {
        Ok(workspace) => workspace.root,
        Err(error) => {
            console.error(error);
            return ExitCode::Usage;
        }
    };
    let known = suites(&root);
    let found = if known.contains(&suite) { Some(suite.clone()) } else { of_lab(&root, &suite, &known) };
    let Some(suite) = found else {
        console.error(format_args!("unknown suite `{suite}`; known suites: {}", known.join(", ")));
        return ExitCode::Usage;
    };
    let stop = Arc::new(AtomicBool::new(false));
    if let Err(error) = set_when_asked_to_end(&stop) {
        console.error(format_args!("cannot listen for Ctrl-C: {error}"));
        return ExitCode::Internal;
    }
    let all = Results::read(&root.join("target/grades").join(&suite));
    let focus = all.as_ref().and_then(|all| all.failing().next()).map(|record| record.test.clone());
    let sources = Sources::of(&root);
    let mut watch = Watch { root, suite, stop, lines: Lines::of_stdin(), sources, all, focus, hinted: None };
    match watch.until_quit(console) {
        Ok(()) => ExitCode::Success,
        Err(error) => {
            console.error(error);
            ExitCode::Internal
        }
    }
}

fn set_when_asked_to_end(stop: &Arc<AtomicBool>) -> io::Result<()> {
    for signal in [SIGTERM].into_iter().chain(HANGUP) {
        signal_hook::flag::register(signal, Arc::clone(stop))?;
    }

    // On Windows, Ctrl-C is an event of the console.
    let stop = Arc::clone(stop);
    ctrlc::set_handler(move || stop.store(true, Ordering::Relaxed)).map_err(io::Error::other)
}

/// The suites of a workspace: the files in `tests`.
fn suites(root: &Path) -> Vec<String> {
    let Ok(entries) = fs::read_dir(root.join("tests")) else { return Vec::new() };
    let names = entries.flatten().filter_map(|entry| entry.file_name().into_string().ok());
    let mut names: Vec<String> =
        names.filter_map(|name| name.strip_suffix(".rs").map(str::to_owned)).collect();
    names.sort();
    names
}

/// The suites of a lab.
fn suites_of<'k>(root: &Path, lab: &str, known: &'k [String]) -> Option<Vec<&'k String>> {
    let folder = root.join("labs").join(lab);
    let mut manifest = host::read_text(folder.join("Cargo.toml")).ok()?;
    // A lab may consist of several packages.
    let packages = fs::read_dir(folder).ok()?.flatten();
    manifest.extend(packages.filter_map(|package| host::read_text(package.path().join("Cargo.toml")).ok()));
    let of_lab = |suite: &&String| manifest.lines().any(|line| line.trim() == format!("name = \"{suite}\""));
    Some(known.iter().filter(of_lab).collect())
}

/// The suite of a lab that a student most likely works on: the first whose last run did not pass, or that never ran.
fn of_lab(root: &Path, lab: &str, known: &[String]) -> Option<String> {
    let suites = suites_of(root, lab, known)?;
    unfinished(root, &suites).or(suites.last().copied()).cloned()
}

/// The first of some suites whose last run did not pass, or that never ran.
fn unfinished<'k>(root: &Path, suites: &[&'k String]) -> Option<&'k String> {
    let passes = |suite: &str| {
        let results = Results::read(&root.join("target/grades").join(suite));
        results.is_some_and(|results| results.passed() == results.header.tests)
    };
    suites.iter().copied().find(|suite| !passes(suite))
}

impl Watch {
    fn until_quit(&mut self, console: &mut Console<'_>) -> io::Result<()> {
        let mut round = self.next_round();
        loop {
            console.print(&[self.headline(&round)])?;
            match self.play(&round, console)? {
                Ended::Quit => return Ok(()),
                Ended::Saved => {
                    console.print(&["saved; beginning again"])?;
                    round = self.next_round();
                    continue;
                }
                // The results of the last run say nothing about code that does not compile.
                Ended::Ran(None) => {
                    console.print(&["\nno test ran; the compiler's messages are above"])?;
                    console.print(&self.hazards())?;
                }
                Ended::Ran(Some(results)) => {
                    if self.learn(&round, *results) {
                        round = Round::All;
                        continue;
                    }
                    console.print(&self.standing())?;
                }
            }
            console.print(&[format!("waiting for you to save (or type {KEYS})")])?;
            match self.wait(console)? {
                Some(next) => round = next,
                None => return Ok(()),
            }
        }
    }

    /// The hints about `Rc`, clocks and the like in the suite's lab, whose compile errors name other files.
    fn hazards(&self) -> Vec<String> {
        let suite = std::slice::from_ref(&self.suite);
        let labs = Workspace::of_project(&self.root).labs().into_iter();
        let own = labs.filter(|lab| suites_of(&self.root, lab, suite).is_some_and(|found| !found.is_empty()));
        own.flat_map(|lab| trace::code::hazards(&self.root, &lab)).collect()
    }

    fn next_round(&self) -> Round {
        self.focus.clone().map_or(Round::All, Round::One)
    }

    fn headline(&self, round: &Round) -> String {
        match round {
            Round::One(test) => format!("\n== {}: {test}", self.suite),
            Round::All => format!("\n== {}: all tests", self.suite),
        }
    }

    /// Runs tests until they end, a file is saved, or the student quits.
    fn play(&mut self, round: &Round, console: &mut Console<'_>) -> io::Result<Ended> {
        let folder = self.results(round);
        // Results of an earlier run: tests that do not compile leave none.
        let before = Results::read(&folder).map(|results| results.header.run);
        let mut child = self.start(round, &folder)?;
        self.lines.ask();
        let ended = loop {
            if child.has_ended()? {
                let now = Results::read(&folder);
                break Ended::Ran(
                    now.filter(|results| before.as_ref() != Some(&results.header.run)).map(Box::new),
                );
            }
            if self.stop.load(Ordering::Relaxed) {
                break Ended::Quit;
            }
            match self.lines.next().as_deref() {
                Some("q") => break Ended::Quit,
                Some(line) => {
                    if line == "h" {
                        let hint = self.hint();
                        // The tests must be ended even if nobody reads.
                        let _unread = console.print(&hint);
                    }
                    self.lines.ask();
                }
                None => {}
            }
            if self.sources.changed(&self.root) {
                self.sources.settle(&self.root);
                break Ended::Saved;
            }
            thread::sleep(POLL);
        };
        child.end()?;
        Ok(ended)
    }

    /// Returns the folder for the results of a round: one test does not overwrite the results of all.
    fn results(&self, round: &Round) -> PathBuf {
        let folder = if *round == Round::All { "target/grades" } else { "target/watch" };
        self.root.join(folder).join(&self.suite)
    }

    fn start(&self, round: &Round, folder: &Path) -> io::Result<Group> {
        let mut command = host::shell::cargo::command(&self.root);
        // Not quiet: only cargo knows when the build ends and the tests begin.
        command.args(["test", "--test", &self.suite]);
        if let Round::One(test) = round {
            command.args(["--", "--exact", test]).env("TESTKIT_OUT", folder);
            command.env("TESTKIT_LINES", std::env::var_os("TESTKIT_LINES").unwrap_or_else(|| "on".into()));
        }
        Group::spawn(&mut command)
    }

    /// Takes up the results of a round; returns true if all tests are to be run at once.
    fn learn(&mut self, round: &Round, results: Results) -> bool {
        match round {
            Round::One(test) => {
                let record = results.tests.into_iter().find(|record| record.test == *test);
                match (record, &mut self.all) {
                    // It has another name now, or passes: what about the others?
                    (None, _) | (_, None) => self.focus = None,
                    (Some(record), _) if record.passes() => self.focus = None,
                    (Some(record), Some(all)) => {
                        let old = all.tests.iter_mut().find(|old| old.test == *test);
                        old.into_iter().for_each(|old| *old = record.clone());
                    }
                }
                self.focus.is_none()
            }
            Round::All => {
                self.focus = results.failing().next().map(|record| record.test.clone());
                self.all = Some(results);
                false
            }
        }
    }

    fn focused(&self) -> Option<&TestRecord> {
        let focus = self.focus.as_ref()?;
        self.all.as_ref()?.tests.iter().find(|record| record.test == *focus)
    }

    /// Waits for a file or a line; returns the next round, or nothing at the end.
    fn wait(&mut self, console: &mut Console<'_>) -> io::Result<Option<Round>> {
        loop {
            self.lines.ask();
            let line = loop {
                if self.stop.load(Ordering::Relaxed) {
                    return Ok(None);
                }
                if self.sources.changed(&self.root) {
                    self.sources.settle(&self.root);
                    return Ok(Some(self.next_round()));
                }
                match self.lines.next() {
                    Some(line) => break line,
                    None => thread::sleep(POLL),
                }
            };
            match line.as_str() {
                "" => return Ok(Some(self.next_round())),
                "q" => return Ok(None),
                "a" => return Ok(Some(Round::All)),
                "n" => {
                    self.focus_on_next();
                    return Ok(Some(self.next_round()));
                }
                "h" => {
                    let hint = self.hint();
                    console.print(&hint)?;
                }
                "t" => self.show(console)?,
                other => console.print(&[format!("unknown command `{other}`; type {KEYS}")])?,
            }
        }
    }

    fn focus_on_next(&mut self) {
        let Some(all) = &self.all else { return };
        let failing: Vec<&String> = all.failing().map(|record| &record.test).collect();
        let at = failing.iter().position(|test| Some(*test) == self.focus.as_ref());
        let next = at.map_or(0, |at| (at + 1) % failing.len().max(1));
        self.focus = failing.get(next).map(|test| (*test).clone());
    }

    /// Points, the first failing test, what to do next.
    fn standing(&self) -> Vec<String> {
        let mut lines = vec![String::new()];
        match &self.all {
            Some(all) => lines.push(format!(
                "{}: {} of {} points, {} of {} passed",
                self.suite,
                all.earned(),
                all.header.points,
                all.passed(),
                counted(all.header.tests as u64, "test")
            )),
            None => lines.push(format!("{}: no results yet", self.suite)),
        }
        if let Some(record) = self.focused() {
            lines.push(format!("next: {}: {}", record.test, record.claim));
            lines.extend(record.message.as_ref().map(|message| format!("  {}", in_words(message))));
            lines.extend(self.trace().map(|path| {
                format!("  step through it: cargo lab show {}", host::shell::quoted(&self.shown(&path)))
            }));
        } else if self.all.as_ref().is_some_and(|all| all.passed() == all.header.tests) {
            let next = self.next_suite().map(|next| format!("; next: `cargo lab watch {next}`"));
            lines.push(format!("everything passes{}", next.unwrap_or_default()));
        }
        lines
    }

    /// Returns the next unfinished suite of the same lab, if there is one.
    fn next_suite(&self) -> Option<String> {
        let known = suites(&self.root);
        let labs = fs::read_dir(self.root.join("labs")).ok()?.flatten();
        let labs = labs.filter_map(|lab| lab.file_name().into_string().ok());
        let mut suites = labs.filter_map(|lab| suites_of(&self.root, &lab, &known));
        let suites = suites.find(|suites| suites.contains(&&self.suite))?;
        unfinished(&self.root, &suites).cloned()
    }

    /// The next hint for the test that one works on; after the last one comes the first.
    fn hint(&mut self) -> Vec<String> {
        let (Some(results), Some(record)) = (&self.all, self.focused()) else {
            return vec!["There is nothing to give a hint for; `a` runs all tests.".to_owned()];
        };
        let trace = self.trace().map(|path| self.shown(&path));
        let failing = Failing { root: &self.root, suite: &self.suite, run: &results.header, record, trace };
        let hints = failing.hints();
        let given =
            self.hinted.as_ref().filter(|(test, _)| *test == record.test).map_or(0, |(_, given)| *given);
        let hint = hints.get(given % hints.len().max(1)).cloned().unwrap_or_default();
        self.hinted = Some((record.test.clone(), given + 1));
        hint
    }

    /// A path as a command in the workspace names it.
    fn shown(&self, path: &Path) -> String {
        host::os::files::shown(path.strip_prefix(&self.root).unwrap_or(path))
    }

    /// The trace of the test that one works on: that of its own last run, else that of the run of all.
    fn trace(&self) -> Option<PathBuf> {
        let trace = self.focused()?.trace.as_ref()?;
        let places = [self.root.join(trace), self.root.join("target/watch").join(&self.suite).join(trace)];
        places.into_iter().find(|path| path.is_file())
    }

    fn show(&self, console: &mut Console<'_>) -> io::Result<()> {
        let Some(path) = self.trace() else {
            return console.print(&["this test left no trace; see its message"]);
        };

        // The command prints its own errors.
        let mut show = host::shell::cargo::command(&self.root);
        show.args(["--quiet", "lab", "show"]).arg(path).stdin(Stdio::inherit()).status().map(drop)
    }
}

/// When the sources were last changed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Sources(BTreeMap<PathBuf, (Option<SystemTime>, u64)>);

impl Sources {
    fn of(root: &Path) -> Self {
        let entries =
            ["labs", "tests"].into_iter().flat_map(|folder| walkdir::WalkDir::new(root.join(folder)));
        let sources =
            entries.flatten().filter(|entry| entry.path().extension().is_some_and(|ending| ending == "rs"));
        let stamps = sources.filter_map(|entry| {
            let data = entry.metadata().ok()?;
            Some((entry.into_path(), (data.modified().ok(), data.len())))
        });
        Self(stamps.collect())
    }

    /// Whether something was saved since it was asked last.
    fn changed(&mut self, root: &Path) -> bool {
        let now = Self::of(root);
        let changed = now != *self;
        *self = now;
        changed
    }

    /// Waits until an editor has saved all its files.
    fn settle(&mut self, root: &Path) {
        loop {
            thread::sleep(POLL);
            if !self.changed(root) {
                return;
            }
        }
    }
}

/// Typed lines. They are read on request only, because the viewer of traces reads the same keys.
struct Lines {
    wanted: Sender<()>,
    typed: Receiver<String>,
    asked: bool,
}

impl Lines {
    fn of_stdin() -> Self {
        let (wanted, asked) = channel();
        let (typing, typed) = channel();
        thread::spawn(move || {
            while asked.recv().is_ok() {
                let mut line = String::new();
                // At the end of the input nothing more comes; Ctrl-C still ends the watching.
                let read = io::stdin().lock().read_line(&mut line);
                if !read.is_ok_and(|read| read > 0) || typing.send(line.trim().to_owned()).is_err() {
                    return;
                }
            }
        });
        Self { wanted, typed, asked: false }
    }

    /// Reads a line, if none is being read.
    fn ask(&mut self) {
        if !self.asked {
            self.asked = self.wanted.send(()).is_ok();
        }
    }

    /// The line that was asked for, once it is there.
    fn next(&mut self) -> Option<String> {
        let line = self.typed.try_recv().ok();
        self.asked &= line.is_none();
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lab_stands_for_its_first_suite_that_does_not_pass() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        fs::create_dir_all(root.join("labs/raft")).unwrap();
        let manifest = "[package]\nname = \"raft\"\n[[test]]\nname = \"part1\"\n[[test]]\nname = \"part2\"\n";
        fs::write(root.join("labs/raft/Cargo.toml"), manifest).unwrap();
        let known = ["part1", "part2", "pingpong"].map(str::to_owned);
        assert_eq!(of_lab(root, "raft", &known).as_deref(), Some("part1"));
        let passed = "{\"record\":\"run\",\"tests\":1}\n{\"record\":\"test\",\"test\":\"t01\",\"verdict\":\"pass\",\"points\":1,\"earned\":1}\n";
        fs::create_dir_all(root.join("target/grades/part1")).unwrap();
        fs::write(root.join("target/grades/part1/results.jsonl"), passed).unwrap();
        assert_eq!(of_lab(root, "raft", &known).as_deref(), Some("part2"));
        assert_eq!(of_lab(root, "paxos", &known), None);
    }
}
