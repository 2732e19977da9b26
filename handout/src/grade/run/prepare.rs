//! Prepares what all submissions share: a slot for each job, in which the handout is compiled, and the tests with their points.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use serde_json::{Value, json};

use crate::cargo;
use crate::console::note;
use crate::grade::options::Options;
use crate::grade::run::build::Builder;
use crate::grade::run::exam::Exam;
use crate::grade::run::slot::{Built, Refusal, Settings, Slot, Tools};
use crate::grade::run::time::{Budget, Deadline};
use crate::grade::store::grades::Worth;
use crate::manifest::Suite;
use crate::results::{self, Record};
use crate::sandbox::Backend;
use crate::sandbox::jail::{self, Limits};

/// The seconds for compiling the handout itself: it is trusted, there is much of it, and the machine may be slow.
const HANDOUT_SECONDS: u64 = 4 * 3600;

/// The tests of each suite, with their points.
type Tests = BTreeMap<String, Vec<Worth>>;

/// See the module.
#[derive(Debug)]
pub(crate) struct Prepared {
    pub(crate) slots: Vec<Slot>,
    pub(crate) tests: Tests,
    /// The handout's own `lab`, which makes pages of traces.
    pub(crate) lab: Option<PathBuf>,
    /// Its reader of coverage data, if feedback is to have executed lines.
    pub(crate) reader: Option<PathBuf>,
}

/// Makes the folder of the slots, and keeps other graders out of it while the returned file is open.
pub(crate) fn lock(out: &Path) -> Result<fs::File> {
    let scratch = out.join(".work");
    fs::create_dir_all(&scratch).with_context(|| format!("cannot make `{}`", out.display()))?;
    let file = fs::File::create(scratch.join("lock"))?;
    // Some network file systems lack locks; grading continues without one.
    if let Err(fs::TryLockError::WouldBlock) = file.try_lock() {
        note(format!("waiting for another `grade` or `replay` in `{}` …", out.display()));
        file.lock()?;
    }
    Ok(file)
}

/// Returns the first slot of a grading, and the viewer.
pub(crate) fn for_replay(options: &Options, exam: &Exam, backend: &Backend) -> Result<(Slot, PathBuf)> {
    let scratch = options.out.join(".work");
    let mut slots: Vec<Slot> = slots(options, exam, backend, &scratch, 1)?.iter().map(Slot::alone).collect();
    let lab = scratch.join("lab");
    if !lab.exists() {
        note("compiling the handout …");
        build_lab(&slots, exam, &lab)?;
    }
    Ok((slots.remove(0), lab.canonicalize().context("the handout has no viewer")?))
}

/// Prepares a grading with this number of jobs. Only a new handout is compiled, or one with new options.
pub(crate) fn prepare(
    options: &Options,
    exam: &Exam,
    only: &[String],
    backend: &Backend,
    jobs: usize,
) -> Result<Prepared> {
    let scratch = options.out.join(".work");
    let slots = slots(options, exam, backend, &scratch, jobs)?;
    let suites: Vec<&str> = exam.suites.iter().map(|suite| suite.name.as_str()).collect();
    let key = json!({
        "hash": exam.handout.edition.hash, "hidden": exam.hidden_hash(), "suites": suites, "only": only,
        "jobs": jobs, "isolation": options.isolation, "reads": Worth::VERSION, "selection": selection(exam),
    });
    let file = scratch.join("prepared.json");
    let (lab, reader) = (scratch.join("lab"), scratch.join("coverage"));
    let tests = match prepared_before(&file, &key)? {
        Some(tests) => tests,
        None => {
            note("compiling the handout …");
            let slots: Vec<Slot> = slots.iter().map(Slot::alone).collect();
            let _not_there = fs::remove_file(&reader);
            build_lab(&slots, exam, &lab)?;
            let tests = ask(&slots, exam, only)?;
            // A grader that is killed here prepares again.
            let part = scratch.join("prepared.part");
            fs::write(&part, serde_json::to_vec(&json!({ "key": key, "tests": tests }))?)?;
            fs::rename(&part, &file)?;
            tests
        }
    };
    // The same variable turns executed lines off in a student's run.
    let wants_lines = std::env::var_os("TESTKIT_LINES").is_none_or(|word| word != "off");
    if wants_lines && exam.has_package("coverage") && lab.exists() && !reader.exists() {
        let first = slots.first().context("a grading needs a job")?.alone();
        first.set(&exam.tree)?;
        if let Err(error) = first.build_reader(&reader, &mut budget()) {
            note(format!("feedback will have only inferred source locations: {error:#}"));
        }
    }
    let reader = reader.canonicalize().ok().filter(|_| wants_lines);
    Ok(Prepared { slots, tests, lab: lab.canonicalize().ok(), reader })
}

fn prepared_before(file: &Path, key: &Value) -> Result<Option<Tests>> {
    let old: Option<Value> = fs::read(file).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
    let Some(old) = old.filter(|old| old["key"] == *key) else { return Ok(None) };
    let tests = serde_json::from_value(old["tests"].clone());
    tests.map(Some).with_context(|| format!("`{}` is damaged", file.display()))
}

fn slots(
    options: &Options,
    exam: &Exam,
    backend: &Backend,
    scratch: &Path,
    jobs: usize,
) -> Result<Vec<Slot>> {
    // The handout names its toolchain in a file.
    let place = scratch.join("toolchain");
    fs::create_dir_all(&place)?;
    if exam.tree.0.contains_key("rust-toolchain.toml") {
        exam.tree.write_file(&place, "rust-toolchain.toml")?;
    }
    let settings = Settings {
        tools: Tools::find(&place)?,
        selection: selection(exam),
        limits: Limits {
            // A process that grows alone meets its own limit first, so that only its test ends.
            process_mib: options.memory_mib / 4 * 3,
            processor_seconds: options.seconds,
            file_mib: 256,
            processes: 512,
            memory_mib: options.memory_mib,
            seconds: options.seconds,
            output_mib: 16,
        },
        compile_mib: options.compile_memory_mib,
        seed: options.seed,
        closed: options.hidden.is_some() && !backend.isolates(),
    };
    let own = jail::processors();
    (0..jobs)
        .map(|number| {
            let share = (own.len() / jobs).max(1);
            // Each job has processors of its own, so that more jobs do not slow down a test.
            let mine = own.iter().cycle().skip(number * share).take(share.min(own.len())).copied().collect();
            Slot::new(scratch, number, mine, backend, &settings)
        })
        .collect()
}

fn has_viewer(exam: &Exam) -> bool {
    exam.tree.0.contains_key("visualizer/Cargo.toml")
}

/// Selects the same packages whichever suites are graded, so that a replay or another suite reuses the build.
fn selection(exam: &Exam) -> Vec<String> {
    cargo::selection(
        exam.public.iter().chain(&exam.suites),
        if has_viewer(exam) { &["visualizer"] } else { &[] },
    )
}

/// Compiles the handout's own `lab`, if the handout has it. Without it traces have no pages.
fn build_lab(slots: &[Slot], exam: &Exam, lab: &Path) -> Result<()> {
    let _not_there = fs::remove_file(lab);
    let graded = exam.public.iter().find(|public| exam.suites.iter().any(|suite| suite.name == public.name));
    if let Some(suite) = graded.or(exam.public.first()).filter(|_| has_viewer(exam)) {
        note("  the engine and the viewer");
        let first = slots.first().context("a grading needs a job")?;
        first.set(&exam.tree)?;
        if let Err(error) = first.build_lab(suite, lab, &mut budget()) {
            note(format!("traces will have no pages: {error:#}"));
        }
    }
    Ok(())
}

fn budget() -> Budget {
    Budget::seconds(HANDOUT_SECONDS, Deadline::default())
}

/// Compiles the handout in all slots, and learns the tests and their points by running the skeleton.
fn ask(slots: &[Slot], exam: &Exam, only: &[String]) -> Result<Tests> {
    let (first, others) = slots.split_first().context("a grading needs a job")?;
    let mut tests = Tests::new();
    let mut builder = Builder::new(first, exam, &exam.tree, budget());
    for (suite, number) in exam.suites.iter().zip(1..) {
        note(format!("  suite {number} of {}: {}", exam.suites.len(), suite.name));
        let public = public_tests(first, exam, suite, only)?;
        let records = run_skeleton(first, exam, suite, builder.suite(suite)?, only)?;
        if records.is_empty() {
            continue;
        }
        let is_hidden = |test: &str| public.as_ref().is_some_and(|public| !public.contains(test));
        let worth = records.into_iter().map(|record| Worth {
            hidden: is_hidden(&record.test),
            test: record.test,
            points: record.points,
        });
        tests.insert(suite.name.clone(), worth.collect());
    }
    if tests.is_empty() {
        bail!("no test has a name with {} in it", only.join(" or "));
    }
    for slot in others {
        slot.copy_from(first)?;
    }
    Ok(tests)
}

/// Returns the tests of a suite that students have; `None` if they have all.
fn public_tests(
    slot: &Slot,
    exam: &Exam,
    suite: &Suite,
    only: &[String],
) -> Result<Option<BTreeSet<String>>> {
    if !exam.hides() {
        return Ok(None);
    }
    if !exam.public.iter().any(|public| public.name == suite.name) {
        return Ok(Some(BTreeSet::new()));
    }
    slot.set(&exam.tree)?;
    let built = slot.build_suite(suite, false, &mut budget())?;
    let records = run_skeleton(slot, exam, suite, built, only)?;
    Ok(Some(records.into_iter().map(|record| record.test).collect()))
}

/// Runs a compiled suite on the skeleton.
fn run_skeleton(
    slot: &Slot,
    exam: &Exam,
    suite: &Suite,
    built: Built,
    only: &[String],
) -> Result<Vec<Record>> {
    let program = match built {
        Built::Yes(program) => program,
        Built::No(Refusal { why, .. }) => {
            bail!("the handout itself does not compile in the sandbox, suite `{}`:\n{why}", suite.name)
        }
    };
    slot.set(&exam.tree)?;
    let run = slot.run(suite, &program, only, Deadline::default())?;
    let text = run.ended.told.map_err(|wrong| anyhow!("the skeleton's results are wrong: {wrong}"))?;
    let records = results::parse(&text).context("the skeleton's results are wrong")?;
    if records.is_empty() && only.is_empty() {
        let (end, stderr) = (run.ended.end, run.ended.stderr);
        bail!("the suite `{}` sent no results in the sandbox ({end:?}):\n{stderr}", suite.name);
    }
    Ok(records)
}
