//! The `main` of a suite: chooses the tests, and runs each in a process of its own, with one row and one record.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::io::{self, IsTerminal};
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Mutex;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use format::{Header, Judgement, Line, TestRecord, VERSION};
use host::supervisor::{CancelToken, Child};
use libtest_mimic::{Arguments, FormatSetting, Trial};
use trace::file::{TestOrigin, VerdictKind};
use trace::text::{self, UNCUT};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::causes::clarity;
use crate::channel::Channel;
use crate::console::{self, Console};
use crate::context::locked;
use crate::failed::Failure;
use crate::filters::Filters;
use crate::lines::Locator;
use crate::live::StatusLine;
use crate::part::{Part, Test};
use crate::places::Places;
use crate::record::{Finished, Recorder};
use crate::request::{Answer, Request};
use crate::results::Store;
use crate::{child, corpus, schedule, supervise};

/// The exit code when a test did not pass, as that of the built-in harness.
const FAILED: u8 = 101;
/// The indentation of a block.
const INDENT: usize = 2;
/// The exit code when the suite itself is wrong, or results cannot be written.
const INTERNAL: u8 = 70;

/// The `main` of a suite.
///
/// # The command line
///
/// As for the built-in harness: filters, `--exact`, `--skip`, `--list`, `--nocapture`, `--test-threads` (by default as many as
/// fit the cores and the memory), `--fail-fast`, `--format`, `--color`. The events of a failure are printed if only one test runs, or with
/// `--show-output` or `--nocapture`, which also print what each search covered. The exit code is 101 when a test did not pass.
///
/// # The environment
///
/// | variable | effect |
/// |---|---|
/// | `TESTKIT_OUT=DIR` | the folder of results and traces, instead of `target/grades/<part>` and `target/traces` |
/// | `TESTKIT_FAILURES=off` | failing traces of earlier runs are neither tried nor kept |
/// | `TESTKIT_TRACES=off` | failures have their verdict and cause, but no trace |
/// | `TESTKIT_LINES=off` | failures show a handler and its effects, and not the lines that ran, as they do with `TESTKIT_OUT` unless this is `on` |
/// | `TESTKIT_SEED=N` | the seed of all tests, instead of each test's own. Results depend on the code *and* the seed |
/// | `TESTKIT_RESUME=1` | tests with a record of the same executable in `results.jsonl` do not run again |
/// | `TESTKIT_TIME=F` | a factor for all time limits |
/// | `TESTKIT_CHANNEL=stdin` | the standard input is a socket to a grader, which reads the records there instead of files |
/// | `TESTKIT_THREADS=N` | the number of threads of a search, and the most tests at a time |
/// | `TESTKIT_MEMORY=MIB` | the most resident memory that a test may use |
/// | `TESTKIT_NOTES=1` | notes for the author of a test: prunes that cut nothing, messages never delivered, the situations of a guided test, … |
/// | `TESTKIT_AUDIT=1` | for correct solutions: a test fails if an explaining rule fires in its last run or on the way to a goal |
/// | `TESTKIT_HUNT=STRATEGY,SECONDS` | guided tests measure the time to a bug with `bfs`, `random` or `guided` |
/// | `COLUMNS=N` | the columns of a line; otherwise values are cut only on a terminal |
///
/// # Files
///
/// `results.jsonl` ([`Header`], then a [`TestRecord`] with each row), and the files made from it: `results.json`
/// (Gradescope), `results.csv`, `junit.xml`.
pub fn main(part: Part) -> ExitCode {
    if let Some(job) = job::replay::debug_job() {
        child::answer(&part, job, None);
    }
    match Child::enter() {
        Ok(Some(child)) => return child::main(&part, child),
        Ok(None) => {}
        Err(error) => return complain(&error.to_string()),
    }
    let (filters, args) = Filters::split(env::args_os());
    let args = Arguments::from_iter(args.into_iter().map(|arg| {
        // The built-in harness accepts both.
        if arg == "--no-capture" { "--nocapture".into() } else { arg }
    }));
    if let Err(problem) = part.check() {
        return complain(&problem);
    }
    if args.list {
        let chosen = part.tests.iter().filter(|test| filters.choose(&test.name, &args));
        let trials = chosen.map(|test| Trial::test(&test.name, || Ok(()))).collect();
        return libtest_mimic::run(&args, trials).exit_code();
    }
    let session = match Session::new(part, filters, &args) {
        Ok(session) => session,
        Err(problem) => return complain(&problem),
    };
    if args.format == Some(FormatSetting::Json) {
        return session.run_as_mimic(args);
    }
    session.run(&args)
}

fn complain(problem: &str) -> ExitCode {
    console::error(problem);
    ExitCode::from(INTERNAL)
}

/// One call of the harness.
struct Session {
    part: Part,
    filters: Filters,
    places: Places,
    store: Store,
    channel: Option<Channel>,
    status: StatusLine,
    seed: Option<u64>,
    time: f64,
    threads: Option<usize>,
    /// The columns of a line within a block.
    width: usize,
    notes: bool,
    resume: bool,
}

impl Session {
    fn new(part: Part, filters: Filters, args: &Arguments) -> Result<Self, String> {
        let channel = Channel::open().map_err(|error| format!("cannot reach the grader: {error}"))?;
        let places = Places::find(part.target);
        let executable = executable_hash()?;
        let header = Header {
            schema: VERSION,
            run: env::var("NEXTEST_RUN_ID").unwrap_or_else(|_| run_id()),
            part: part.target.to_owned(),
            lab: part.lab.to_owned(),
            title: part.title.to_owned(),
            points: part.points(),
            tests: part.tests.len(),
            hint: part.hint.map(str::to_owned),
            executable,
            handout: places.handout(),
        };
        let resume = env::var_os("TESTKIT_RESUME").is_some_and(|word| word == "1");
        let store = Store::open(&places.grades, header, resume).map_err(|error| {
            format!("cannot write `{}`: {error}", places.grades.join("results.jsonl").display())
        })?;

        let is_for_program = channel.is_some() || args.format == Some(FormatSetting::Json);
        Ok(Self {
            store,
            status: if is_for_program { StatusLine::default() } else { StatusLine::new(!args.nocapture) },
            channel,
            seed: number("TESTKIT_SEED")?,
            time: number("TESTKIT_TIME")?.unwrap_or(1.0),
            threads: number("TESTKIT_THREADS")?,
            width: match text::columns(io::stdout().is_terminal() && args.logfile.is_none()) {
                UNCUT => UNCUT,
                columns => columns - INDENT,
            },
            notes: env::var_os("TESTKIT_NOTES").is_some_and(|word| word == "1"),
            resume,
            part,
            filters,
            places,
        })
    }

    /// Runs the chosen tests and prints the output for students.
    fn run(&self, args: &Arguments) -> ExitCode {
        // Under nextest, other processes run the other tests, and a test that is requested again has to run again.
        let mut records = if self.resume { self.store.records() } else { Vec::new() };
        let mut chosen: Vec<&Test> =
            self.part.tests.iter().filter(|test| self.filters.choose(&test.name, args)).collect();
        let filtered_out = self.part.tests.len() - chosen.len();
        chosen.retain(|test| !records.iter().any(|record| record.test == test.name));

        let mut console = Console::new(args, chosen.len(), self.width, self.status.clone());
        console.begin(&self.part, chosen.len());
        console.print(&self.filters.misses(&self.part.tests));

        let began = Instant::now();
        // A run that stops at the first failure should not wait for a build.
        let may_locate = self.channel.is_none() && !self.filters.fail_fast;
        let mut locator = Locator::wanted(&self.places.root, self.part.lab).filter(|_| may_locate);
        let wanted = records.len() + chosen.len();
        let written = self.run_tests(chosen, args, &mut console, locator.as_mut(), &mut records);
        self.status.clear();

        records.sort_by_key(|record| record.number);
        console.totals(&self.part, &records, records.len() < wanted, self.shows_coverage(args));
        if locator.as_ref().is_some_and(Locator::has_work) {
            console.waits_for_lines();
        }
        console.causes(&records, locator.map(Locator::finish).unwrap_or_default());

        let grades = self.places.shown(&self.places.grades);
        console.end(&self.part, &records, filtered_out, began.elapsed(), &grades, self.store.handout());
        if let Err(problem) = written {
            return complain(&format!("cannot write the results to `{grades}`: {problem}"));
        }
        let passed = records.iter().all(|record| record.verdict == Judgement::Pass);
        if passed && self.part.ungraded.is_none() { ExitCode::SUCCESS } else { ExitCode::from(FAILED) }
    }

    /// Runs tests side by side. All that follows from their results happens in their order, so the number of jobs changes nothing.
    fn run_tests(
        &self,
        mut tests: Vec<&Test>,
        args: &Arguments,
        console: &mut Console,
        mut locator: Option<&mut Locator>,
        records: &mut Vec<TestRecord>,
    ) -> io::Result<()> {
        // A student most likely works on the tests that failed last time, and begins with the shortest trace.
        let failed_before: BTreeMap<&str, usize> = tests
            .iter()
            .filter_map(|test| Some((test.name.as_str(), corpus::steps(&self.corpus(test)?)?)))
            .collect();
        tests.sort_by_key(|test| failed_before.get(test.name.as_str()).copied().unwrap_or(usize::MAX));

        let is_verbose = args.show_output || args.nocapture;
        let shares_causes = self.channel.is_none() && !is_verbose && !self.filters.fail_fast;
        let reported = Mutex::new(Reported::default());
        let mut written = Ok(());

        let work = |number: usize, cancel: &CancelToken| {
            let explained =
                if shares_causes { locked(&reported).causes_before(number) } else { Some(BTreeSet::new()) };
            self.run_test(tests[number], explained, cancel)
        };
        let deliver = |number: usize, mut finished: Finished| {
            let test = tests[number];
            if finished.is_postponed {
                let again = work(number, &CancelToken::default());
                // Code that is not deterministic may pass this time.
                if again.record.verdict == finished.record.verdict && again.record.trace.is_some() {
                    finished = again;
                }
            }
            locked(&reported).add(&finished);
            let Finished { record, diagnosis, warnings, output, .. } = finished;

            if let Err(error) = self.keep(test, &record) {
                written = Err(error);
            }
            if let (Some(locator), Some(diagnosis)) = (&mut locator, &diagnosis) {
                locator.ask(&record.test, clarity(&record), diagnosis);
                if locator.has_work() {
                    self.status.note_locating();
                }
            }

            if args.nocapture {
                console::show(&output);
            }
            let remarks = if self.shows_coverage(args) { &record.block } else { &warnings };
            console.test_ends(&record, failed_before.contains_key(test.name.as_str()), remarks, diagnosis);
            if let Some(next) = tests.get(number + 1) {
                self.status.await_test(next);
            }

            let stops = self.filters.fail_fast && record.verdict != Judgement::Pass;
            records.push(record);
            if stops { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };

        if let Some(first) = tests.first() {
            self.status.await_test(first);
        }
        schedule::in_order(tests.len(), self.jobs(args, &tests), work, deliver);
        written
    }

    /// Returns whether a pass prints what it has covered. The author of a test needs to know that.
    fn shows_coverage(&self, args: &Arguments) -> bool {
        args.show_output || args.nocapture || self.notes || TestOrigin::is_own(self.part.target)
    }

    /// Returns the number of tests that run at a time.
    fn jobs(&self, args: &Arguments, tests: &[&Test]) -> usize {
        args.test_threads.or_else(test_threads).unwrap_or_else(|| {
            // A grader shares the machine among submissions, and its limits are those of one test.
            if self.channel.is_some() || tests.len() <= 1 {
                return 1;
            }
            let memory_mib = tests.iter().map(|test| test.memory_mib).max().unwrap_or_default();
            schedule::jobs_of_machine(memory_mib, self.threads)
        })
    }

    /// Runs the tests with the output of `libtest-mimic`, which some editors read.
    fn run_as_mimic(self, mut args: Arguments) -> ExitCode {
        args.test_threads = Some(args.test_threads.or_else(test_threads).unwrap_or(1));
        let shows_output = args.nocapture;
        let session = std::sync::Arc::new(self);
        let tests = &session.part.tests;
        let chosen = (0..tests.len()).filter(|i| session.filters.choose(&tests[*i].name, &args));
        let trials = chosen.map(|i| {
            let session = std::sync::Arc::clone(&session);
            Trial::test(session.part.tests[i].name.clone(), move || {
                let test = &session.part.tests[i];
                let Finished { record, output, .. } =
                    session.run_test(test, Some(BTreeSet::new()), &CancelToken::default());
                if shows_output {
                    console::show(&output);
                }
                session.keep(test, &record)?;
                if record.verdict == Judgement::Pass { Ok(()) } else { Err(record.block.join("\n").into()) }
            })
        });
        let code = libtest_mimic::run(&args, trials.collect()).exit_code();

        let Some(reason) = session.part.ungraded else { return code };
        console::error(reason);
        ExitCode::from(FAILED)
    }

    /// Records the result of a test. The grader gets it first, because tested code can make files unwritable.
    fn keep(&self, test: &Test, record: &TestRecord) -> io::Result<()> {
        if let Some(file) = self.corpus(test).filter(|_| record.verdict != Judgement::Pass) {
            corpus::remember(&file, record.steps);
        }
        if let Some(channel) = &self.channel {
            channel.send(&Line::Test(Box::new(record.clone())))?;
        }
        self.store.append(record)
    }

    fn corpus(&self, test: &Test) -> Option<PathBuf> {
        Some(self.places.failures.as_ref()?.join(format!("{}.json", test.name)))
    }

    /// Runs one test. `explained` has the causes of the earlier tests, unless some of them are still running.
    fn run_test(&self, test: &Test, explained: Option<BTreeSet<String>>, cancel: &CancelToken) -> Finished {
        let live = live_file(&test.name);
        let request = Request {
            test: test.name.clone(),
            seed: self.seed.unwrap_or_else(|| own_seed(self.part.target, test)),
            seed_was_given: self.seed.is_some(),
            memory_mib: test.memory_mib,
            time: self.time,
            threads: self.threads,
            live: live.clone(),
            traces: self.places.traces.clone(),
            traces_name: self.places.traces_name.to_owned(),
            corpus: self.corpus(test),
            width: self.width,
            notes: self.notes,
            verdict_only: env::var_os("TESTKIT_TRACES").is_some_and(|word| word == "off"),
            graded: self.channel.is_some(),
            is_early: explained.is_none(),
            explained: explained.unwrap_or_default(),
            may_be_canceled: self.filters.fail_fast,
        };
        let outcome =
            supervise::run(&request, test.backstop.mul_f64(self.time), cancel, self.status.progress(test));
        if let Some(live) = live {
            let _never_written = std::fs::remove_file(live);
        }

        let outcome = outcome.unwrap_or_else(|error| {
            let message = format!("cannot start the test's process: {error}");
            let failure = Some(Failure::fail(VerdictKind::NotStarted, message));
            let answer = Answer { failure, ..Answer::default() };
            supervise::ProcessResult { answer, output: Vec::new(), elapsed: Duration::ZERO }
        });
        let recorder =
            Recorder { part: &self.part, places: &self.places, given_seed: self.seed, width: self.width };
        recorder.finish(test, request.seed, outcome)
    }
}

/// The tests that have got their rows.
#[derive(Default)]
struct Reported {
    count: usize,
    /// The causes of their traces.
    causes: BTreeSet<String>,
}

impl Reported {
    fn add(&mut self, finished: &Finished) {
        self.count += 1;
        if let (Some(diagnosis), Some(_)) = (&finished.diagnosis, &finished.record.trace) {
            self.causes.insert(diagnosis.cause.clone());
        }
    }

    /// Returns the causes of all tests before the one in this place, once they are known.
    fn causes_before(&self, place: usize) -> Option<BTreeSet<String>> {
        (self.count == place).then(|| self.causes.clone())
    }
}

/// The default seed of a test, the same on every machine.
fn own_seed(target: &str, test: &Test) -> u64 {
    xxh3_64(format!("{target}/{}", test.name).as_bytes()) >> 32
}

/// The value of a numeric variable of the environment.
fn number<T: std::str::FromStr>(name: &str) -> Result<Option<T>, String> {
    let Ok(text) = env::var(name) else { return Ok(None) };
    text.parse().map(Some).map_err(|_| format!("`{name}={text}` is not a number"))
}

fn test_threads() -> Option<usize> {
    env::var("RUST_TEST_THREADS").ok()?.parse().ok()
}

fn executable_hash() -> Result<String, String> {
    let bytes = env::current_exe().and_then(std::fs::read);
    let bytes = bytes.map_err(|error| format!("cannot read this test's own executable: {error}"))?;
    Ok(format!("{:016x}", xxh3_64(&bytes)))
}

/// An identifier of this run.
fn run_id() -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
    format!("{:032x}", xxh3_128(format!("{now}/{}", std::process::id()).as_bytes()))
}

/// A file that records the present stage of a test.
fn live_file(test: &str) -> Option<PathBuf> {
    Some(env::temp_dir().join(format!("testkit-{}-{test}.json", run_id())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_has_its_own_seed_on_every_machine() {
        let test = Test::unit(1, "a", "It holds", |_| Ok(()));
        assert_eq!(own_seed("part1", &test), own_seed("part1", &test));
        assert_ne!(own_seed("part1", &test), own_seed("part2", &test));
    }
}
