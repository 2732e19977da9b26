//! The `main` of a suite: chooses the tests, and runs each in a process of its own, with one line and one record.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use format::{Header, Judgement, Line, StageRecord, TestRecord, VERSION};
use libtest_mimic::{Arguments, FormatSetting, Trial};
use supervisor::Child;
use trace::text::{self, UNCUT};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use crate::channel::Channel;
use crate::child;
use crate::console;
use crate::console::{Console, ProgressLine};
use crate::context::locked;
use crate::corpus;
use crate::diagnosis::{Diagnoser, Diagnosis};
use crate::failed::{Failure, WIDTH};
use crate::filters::Filters;
use crate::lines::Locator;
use crate::part::{Part, Test};
use crate::places::Places;
use crate::request::{Answer, Request};
use crate::results::Store;
use crate::supervise;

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
/// As for the built-in harness: filters, `--exact`, `--skip`, `--list`, `--nocapture`, `--test-threads` (by default 1,
/// because a search uses all cores), `--format`, `--color`. The events of a failure are printed if only one test runs, or with
/// `--show-output` or `--nocapture`. The exit code is 101 when a test did not pass.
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
/// | `TESTKIT_THREADS=N` | the number of threads of a search |
/// | `TESTKIT_NOTES=1` | notes for the author of a test: prunes that cut nothing, messages never delivered, the situations of a guided test, … |
/// | `TESTKIT_AUDIT=1` | for correct solutions: a test fails if an explaining rule fires in its last run or on the way to a goal |
/// | `TESTKIT_HUNT=STRATEGY,SECONDS` | guided tests measure the time to a bug with `bfs`, `random` or `guided` |
/// | `COLUMNS=N` | the columns of a line; otherwise values are cut only on a terminal |
///
/// # Files
///
/// `results.jsonl` ([`Header`], then a [`TestRecord`] when each test ends), and the files made from it: `results.json`
/// (Gradescope), `results.csv`, `junit.xml`.
pub fn main(part: Part) -> ExitCode {
    if let Some(job) = replayer::debug_job() {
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
    locator: Option<Locator>,
    /// See [`Request::explained`]. `None` if every failure is read by itself.
    explained: Option<Mutex<BTreeSet<String>>>,
    seed: Option<u64>,
    time: f64,
    threads: Option<usize>,
    /// The columns of a line within a block.
    width: usize,
    notes: bool,
    show: bool,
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
        Ok(Self {
            store,
            locator: Locator::wanted(&places.root, part.lab).filter(|_| channel.is_none()),
            explained: (channel.is_none() && !args.show_output && !args.nocapture).then(Mutex::default),
            channel,
            seed: number("TESTKIT_SEED")?,
            time: number("TESTKIT_TIME")?.unwrap_or(1.0),
            threads: number("TESTKIT_THREADS")?,
            width: match text::columns(io::stdout().is_terminal() && args.logfile.is_none()) {
                UNCUT => UNCUT,
                columns => columns - INDENT,
            },
            notes: env::var_os("TESTKIT_NOTES").is_some_and(|word| word == "1"),
            show: args.nocapture,
            resume,
            part,
            filters,
            places,
        })
    }

    /// Runs the chosen tests and prints the output for students.
    fn run(&self, args: &Arguments) -> ExitCode {
        // Under nextest, other processes run the other tests, and a test that is requested again has to run again.
        let done = if self.resume { self.store.records() } else { Vec::new() };
        let mut chosen: Vec<&Test> =
            self.part.tests.iter().filter(|test| self.filters.choose(&test.name, args)).collect();
        let filtered_out = self.part.tests.len() - chosen.len();
        chosen.retain(|test| !done.iter().any(|record| record.test == test.name));
        // A student most likely works on the tests that failed last time, and begins with the shortest trace.
        let failed_before: BTreeMap<&str, usize> = chosen
            .iter()
            .filter_map(|test| Some((test.name.as_str(), corpus::steps(&self.corpus(test)?)?)))
            .collect();
        chosen.sort_by_key(|test| failed_before.get(test.name.as_str()).copied().unwrap_or(usize::MAX));
        let first = failed_before.len();
        let threads = args.test_threads.or_else(test_threads).unwrap_or(1).clamp(1, chosen.len().max(1));
        let console = Mutex::new(Console::new(args, chosen.len(), self.width));
        locked(&console).begin(&self.part, chosen.len(), first);
        let began = Instant::now();
        let next = AtomicUsize::new(0);
        let records = Mutex::new(done);
        let problems = Mutex::new(Vec::new());
        thread::scope(|scope| {
            for _ in 0..threads {
                scope.spawn(|| {
                    while let Some(test) = chosen.get(next.fetch_add(1, Ordering::Relaxed)) {
                        locked(&console).test_begins(test, threads == 1);
                        let line = locked(&console).progress(test);
                        let (record, diagnosis) = self.run_test(test, line);
                        if let Err(error) = self.keep(&record) {
                            locked(&problems).push(error.to_string());
                        }
                        locked(&console).test_ends(&record, diagnosis);
                        locked(&records).push(record);
                    }
                });
            }
        });
        let mut records = records.into_inner().unwrap_or_default();
        records.sort_by_key(|record| record.number);
        let grades = self.places.shown(&self.places.grades);
        locked(&console).end(
            &self.part,
            &records,
            filtered_out,
            began.elapsed(),
            &grades,
            self.store.handout(),
        );
        if let Some(problem) = problems.into_inner().unwrap_or_default().first() {
            return complain(&format!("cannot write the results to `{grades}`: {problem}"));
        }
        let passed = records.iter().all(|record| record.verdict == Judgement::Pass);
        if passed { ExitCode::SUCCESS } else { ExitCode::from(FAILED) }
    }

    /// Runs the tests with the output of `libtest-mimic`, which some editors read.
    fn run_as_mimic(self, mut args: Arguments) -> ExitCode {
        args.test_threads = Some(args.test_threads.or_else(test_threads).unwrap_or(1));
        let session = std::sync::Arc::new(self);
        let tests = &session.part.tests;
        let chosen = (0..tests.len()).filter(|i| session.filters.choose(&tests[*i].name, &args));
        let trials = chosen.map(|i| {
            let session = std::sync::Arc::clone(&session);
            Trial::test(session.part.tests[i].name.clone(), move || {
                let (record, _) = session.run_test(&session.part.tests[i], None);
                session.keep(&record)?;
                if record.verdict == Judgement::Pass { Ok(()) } else { Err(record.block.join("\n").into()) }
            })
        });
        libtest_mimic::run(&args, trials.collect()).exit_code()
    }

    /// Records the result of a test. The grader gets it first, because tested code can make files unwritable.
    fn keep(&self, record: &TestRecord) -> std::io::Result<()> {
        if let Some(channel) = &self.channel {
            channel.send(&Line::Test(Box::new(record.clone())))?;
        }
        self.store.append(record)
    }

    fn corpus(&self, test: &Test) -> Option<PathBuf> {
        Some(self.places.failures.as_ref()?.join(format!("{}.json", test.name)))
    }

    fn run_test(&self, test: &Test, progress: Option<ProgressLine>) -> (TestRecord, Option<Diagnosis>) {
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
            explained: self.explained.as_ref().map(|causes| locked(causes).clone()).unwrap_or_default(),
        };
        let outcome = supervise::run(&request, test.backstop.mul_f64(self.time), progress.clone());
        if let Some(live) = live {
            let _never_written = std::fs::remove_file(live);
        }
        let outcome = outcome.unwrap_or_else(|error| {
            let message = format!("cannot start the test's process: {error}");
            let failure = Some(Failure::fail("not-started", message));
            let answer = Answer { failure, ..Answer::default() };
            supervise::ProcessResult { answer, output: Vec::new(), elapsed: Duration::ZERO }
        });
        if self.show {
            console::show(&outcome.output);
        }
        let (record, diagnosis) = self.record(test, request.seed, outcome, progress.as_ref());
        if let Some(file) = self.corpus(test).filter(|_| record.verdict != Judgement::Pass) {
            corpus::remember(&file, record.steps);
        }
        (record, diagnosis)
    }

    /// Makes the record of a test, and explains its failure.
    fn record(
        &self,
        test: &Test,
        seed: u64,
        outcome: supervise::ProcessResult,
        progress: Option<&ProgressLine>,
    ) -> (TestRecord, Option<Diagnosis>) {
        let supervise::ProcessResult {
            answer: Answer { failure, stages, stage, left_out, situations },
            output,
            elapsed,
        } = outcome;
        let failure = failure.or_else(|| never_ran(test, &stages));
        let mut record = TestRecord {
            test: test.name.clone(),
            number: Some(test.number),
            kind: Some(test.kind),
            claim: test.claim.to_owned(),
            section: section(&self.part, test),
            points: test.points,
            earned: earned(test, &stages, failure.is_none()),
            verdict: Judgement::Pass,
            seed: Some(seed),
            states: Some(stages.iter().map(|stage| stage.states).sum()),
            stages,
            seconds: Some(elapsed.as_secs_f64()),
            ..TestRecord::default()
        };
        let Some(mut failure) = failure else {
            let lines =
                left_out.iter().flat_map(|line| text::wrapped(&text::one_line(line), WIDTH.min(self.width)));
            let notes = self.note_situations(test, &situations);
            record.block = lines.chain(notes).map(|line| format!("  {line}")).collect();
            return (record, None);
        };
        record.verdict = failure.judgement;
        record.stage = stage;
        record.message = Some(text::fit(&text::one_line(&failure.message), 1000));
        record.detector = failure.detector.clone();
        record.trace = failure.trace.clone();
        record.steps = failure.steps;
        record.cluster = Some(match &failure.cluster {
            Some(cluster) => format!("{}/{cluster}", test.name),
            None => format!("{}/{}", test.name, failure.cause),
        });
        record.replayed = failure.replayed;
        record.cause = Some(failure.cause.clone());
        if failure.cause == "nondeterministic" {
            trace::code::hazards(&self.places.root, self.part.lab).iter().for_each(|hint| failure.say(hint));
        }
        let Self { places, part, locator, seed, width, .. } = self;
        let diagnoser =
            Diagnoser { places, target: part.target, locator: locator.as_ref(), seed: *seed, width: *width };
        let diagnosis = diagnoser.diagnose(&record, failure, &output, || {
            progress.inspect(|progress| {
                progress("failed; finding the lines that ran (the first time, this compiles)")
            });
        });
        if let Some(causes) = self.explained.as_ref().filter(|_| record.trace.is_some()) {
            locked(causes).insert(diagnosis.cause.clone());
        }
        record.block = diagnosis.block(record.trace.is_some());
        (record, Some(diagnosis))
    }

    /// Saves the situations that a test has met beside the results, and returns them as lines.
    fn note_situations(
        &self,
        test: &Test,
        situations: &BTreeMap<String, BTreeMap<String, u64>>,
    ) -> Vec<String> {
        let mut lines = Vec::new();
        if situations.is_empty() {
            return lines;
        }

        for (circumstance, occurrences) in situations {
            let counts = occurrences.iter().map(|(occurrence, count)| format!("{occurrence} ({count})"));
            lines.push(format!("{circumstance}: {}", Vec::from_iter(counts).join(", ")));
        }

        let file = self.places.grades.join(format!("{}.situations.json", test.name));
        if let Err(error) = std::fs::write(&file, serde_json::json!(situations).to_string()) {
            lines.push(format!("cannot write `{}`: {error}", self.places.shown(&file)));
        }
        lines
    }
}

/// The heading above a test.
fn section(part: &Part, test: &Test) -> Option<String> {
    let at = part.tests.iter().position(|other| other.number == test.number)?;
    part.sections.iter().rev().find(|(first, _)| *first <= at).map(|(_, title)| (*title).to_owned())
}

/// The points of a passed test, or those of the stages that passed, once one of them reached a goal.
fn earned(test: &Test, stages: &[StageRecord], passed: bool) -> u32 {
    if passed {
        return test.points;
    }
    let goal = stages.iter().position(|stage| stage.goal && stage.verdict == Judgement::Pass);
    let Some(goal) = goal else { return 0 };
    let mut by_name: BTreeMap<&str, u32> = test.credits.iter().copied().collect();
    let passed =
        stages.iter().enumerate().filter(|(i, stage)| *i >= goal && stage.verdict == Judgement::Pass);
    passed.filter_map(|(_, stage)| by_name.remove(stage.name.as_str())).sum()
}

/// The failure of a suite that gives points for a stage which a passing test never ran.
fn never_ran(test: &Test, stages: &[StageRecord]) -> Option<Failure> {
    let (stage, _) = test.credits.iter().find(|(name, _)| !stages.iter().any(|stage| stage.name == *name))?;
    let message = format!("the test has points for a stage `{stage}`, which it does not have");
    Some(Failure::fail("suite-error", message))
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

    fn stage(name: &str, verdict: Judgement, goal: bool) -> StageRecord {
        let (name, ended) = (name.to_owned(), String::new());
        StageRecord { name, verdict, ended, goal, states: 1, depth: 0, seconds: 0.0 }
    }

    #[test]
    fn stages_give_points_from_the_first_goal_on() {
        let test = Test::unit(1, "a", "It holds", |_| Ok(()))
            .points(10)
            .credit("safe", 2)
            .credit("leader", 3)
            .credit("commit", 4);
        use Judgement::{Fail, Pass};
        let earned = |stages: &[StageRecord]| earned(&test, stages, false);
        assert_eq!(super::earned(&test, &[], true), 10);
        // A system that does nothing is safe.
        assert_eq!(earned(&[stage("safe", Pass, false), stage("leader", Fail, false)]), 0);
        assert_eq!(earned(&[stage("leader", Pass, true), stage("safe", Pass, false)]), 5);
        assert_eq!(earned(&[stage("leader", Pass, true), stage("commit", Fail, false)]), 3);
        // A stage counts only once.
        assert_eq!(earned(&[stage("leader", Pass, true), stage("leader", Pass, true)]), 3);
        assert_eq!(earned(&[stage("other", Pass, true), stage("commit", Pass, false)]), 4);
    }

    #[test]
    fn a_test_has_its_own_seed_on_every_machine() {
        let test = Test::unit(1, "a", "It holds", |_| Ok(()));
        assert_eq!(own_seed("part1", &test), own_seed("part1", &test));
        assert_ne!(own_seed("part1", &test), own_seed("part2", &test));
    }
}
