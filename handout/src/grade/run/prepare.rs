//! Prepares what all submissions share: a slot for each job, in which the handout is compiled, and the tests with their points.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail};
use serde_json::{Value, json};

use crate::cargo;
use crate::console::note;
use crate::grade::run::build::Builder;
use crate::grade::run::dependencies;
use crate::grade::run::exam::Exam;
use crate::grade::run::one::Grader;
use crate::grade::run::slot::{Built, Refusal, Settings, Slot, Tools};
use crate::grade::run::time::{Budget, Deadline};
use crate::grade::run::{Setup, Tester};
use crate::grade::store::grades::{Conditions, Tests, Worth};
use crate::grade::store::stored;
use crate::harness;
use crate::manifest::{self, Suite};
use crate::results::{self, Record};
use crate::sandbox::jail::{self, Limits};
use crate::sandbox::{self, Backend};

/// The seconds for compiling the handout itself: it is trusted, there is much of it, and the machine may be slow.
const HANDOUT_SECONDS: u64 = 4 * 3600;

/// The copy of the handout on which cargo runs outside the sandbox. No submission gets into it.
const CLEAN: &str = "toolchain";

/// Returns the first slot of a grading, and the viewer.
pub(crate) fn for_replay(setup: Setup<'_>) -> Result<(Slot, PathBuf)> {
    let slot = slots(setup, &backend(setup)?)?[0].alone();
    let lab = setup.folder.scratch().join("lab");
    if !lab.exists() {
        note("compiling the handout …");
        build_lab(&slot, setup.exam, &lab)?;
    }
    Ok((slot, lab.canonicalize().context("the handout has no viewer")?))
}

/// Prepares the sandbox. Only a new handout is compiled.
pub(crate) fn sandbox(setup: Setup<'_>) -> Result<Box<dyn Tester + '_>> {
    let (exam, scratch) = (setup.exam, setup.folder.scratch());
    let backend = backend(setup)?;
    let slots = slots(setup, &backend)?;
    let first = slots[0].alone();

    let suites: Vec<&str> = exam.suites.iter().map(|suite| suite.name.as_str()).collect();
    let key = json!({
        "hash": exam.handout.edition.hash, "hidden": exam.hidden_hash(), "suites": suites,
        "isolation": backend.describe(), "selection": selection(exam)?,
    });
    let file = scratch.join("prepared.json");
    let (lab, reader) = (scratch.join("lab"), scratch.join("coverage"));
    let mut kept: Value = stored::read(&file).unwrap_or_default();
    let is_new = kept["key"] != key;
    if is_new {
        note("compiling the handout …");
        let _not_there = fs::remove_file(&reader);
        build_lab(&first, exam, &lab)?;
        kept = json!({ "key": key, "tests": ask(&first, exam)? });
    }
    for slot in slots[1..].iter().filter(|slot| is_new || !slot.has_build()) {
        slot.copy_from(&first)?;
    }
    stored::write(&file, &kept)?;

    // The same variable turns executed lines off in a student's run.
    let wants_lines = std::env::var_os("TESTKIT_LINES").is_none_or(|word| word != "off");
    if wants_lines && exam.has_package("coverage") && lab.exists() && !reader.exists() {
        first.set(&exam.tree)?;
        let fetched = dependencies::fetch(&scratch.join(CLEAN), &["--package=coverage".to_owned()]);
        if let Err(error) = fetched.and_then(|()| first.build_reader(&reader, &mut budget())) {
            note(format!("feedback will have only inferred source locations: {error:#}"));
        }
    }

    Ok(Box::new(Grader {
        setup,
        tests: serde_json::from_value(kept["tests"].take()).context("`prepared.json` is damaged")?,
        slots,
        lab: lab.canonicalize().ok(),
        reader: reader.canonicalize().ok().filter(|_| wants_lines),
    }))
}

fn backend(setup: Setup<'_>) -> Result<Backend> {
    jail::close_memory()?;
    let backend = Backend::named(&setup.conditions.isolation)?;
    note(format!("isolation: {}", backend.describe()));
    setup.exam.check_secrecy(&backend)?;
    Ok(backend)
}

fn slots(setup: Setup<'_>, backend: &Backend) -> Result<Vec<Slot>> {
    let Setup { folder, exam, conditions, jobs } = setup;
    let scratch = &folder.scratch();
    // The handout names its toolchain and its dependencies.
    let place = scratch.join(CLEAN);
    exam.tree.sync(&place, &|_| false)?;
    let tools = Tools::find(&place)?;
    dependencies::fetch(&place, &selection(exam)?)?;

    let Conditions { memory_mib, compile_memory_mib, suite_seconds, seed, .. } = *conditions;
    // The harness of handouts before 2026.6 fits its searches to a quarter of the address space, and knows of no other limit.
    let is_old = harness::memory_limit(&exam.tree)? == format::MemoryLimit::AddressSpace;
    let settings = Settings {
        tools,
        selection: selection(exam)?,
        kits: exam.kits(),
        limits: Limits {
            // A process that grows alone meets its own limit first, so that only its test ends.
            process_mib: memory_mib / 4 * 3,
            address_mib: is_old.then_some(memory_mib / 4 * 7),
            processor_seconds: suite_seconds,
            file_mib: 256,
            processes: 512,
            memory_mib,
            seconds: suite_seconds,
            output_mib: 16,
        },
        compile_mib: compile_memory_mib.unwrap_or(memory_mib),
        seed,
        closed: exam.hides() && !backend.isolates(),
    };
    note(format!("memory: {}", sandbox::describe_memory(&settings.limits)));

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

/// Returns the name of the package with the program `viewer`, which differs between handouts.
fn viewer(exam: &Exam) -> Result<Option<String>> {
    Ok(manifest::package_of_program(&exam.tree, "viewer")?.map(|(_, name)| name))
}

/// Selects the same packages whichever suites are graded, so that a replay or another suite reuses the build.
fn selection(exam: &Exam) -> Result<Vec<String>> {
    let viewer = viewer(exam)?;
    Ok(cargo::selection(exam.public.iter().chain(&exam.suites), viewer.as_deref().as_slice()))
}

/// Compiles the handout's own `lab`, if the handout has it. Without it traces have no pages.
fn build_lab(first: &Slot, exam: &Exam, lab: &Path) -> Result<()> {
    let _not_there = fs::remove_file(lab);
    let graded = exam.public.iter().find(|public| exam.suites.iter().any(|suite| suite.name == public.name));
    if let Some(suite) = graded.or(exam.public.first())
        && viewer(exam)?.is_some()
    {
        note("  the engine and the viewer");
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

/// Compiles the handout, and learns the tests and their points by running the skeleton.
fn ask(first: &Slot, exam: &Exam) -> Result<Tests> {
    let mut tests = Tests::new();
    let mut builder = Builder::new(first, exam, &exam.tree, budget());
    for (suite, number) in exam.suites.iter().zip(1..) {
        note(format!("  suite {number} of {}: {}", exam.suites.len(), suite.name));
        let mut public = Vec::new();
        if exam.hides() && exam.public.iter().any(|public| public.name == suite.name) {
            first.set(&exam.tree)?;
            public = run_skeleton(first, exam, suite, first.build_suite(suite, false, &mut budget())?)?;
        }

        let records = run_skeleton(first, exam, suite, builder.suite(suite)?)?;
        let is_hidden = |test: &str| exam.hides() && public.iter().all(|record| record.test != test);
        let worth = records.into_iter().map(|record| Worth {
            hidden: is_hidden(&record.test),
            test: record.test,
            points: record.points,
        });
        tests.insert(suite.name.clone(), worth.collect());
    }
    Ok(tests)
}

/// Runs a compiled suite on the skeleton.
fn run_skeleton(slot: &Slot, exam: &Exam, suite: &Suite, built: Built) -> Result<Vec<Record>> {
    let program = match built {
        Built::Yes(program) => program,
        Built::No(Refusal { why, .. }) => {
            bail!("the handout itself does not compile in the sandbox, suite `{}`:\n{why}", suite.name)
        }
    };
    slot.set(&exam.tree)?;
    let run = slot.run(suite, &program, Deadline::default())?;
    let text = run.ended.told.map_err(|wrong| anyhow!("the skeleton's results are wrong: {wrong}"))?;
    let records = results::parse(&text).context("the skeleton's results are wrong")?;
    if records.is_empty() {
        let (end, stderr) = (run.ended.end, run.ended.stderr);
        bail!("the suite `{}` sent no results in the sandbox ({end:?}):\n{stderr}", suite.name);
    }
    Ok(records)
}
