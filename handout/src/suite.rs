//! Compiles and runs the graded suites of a workspace that the instructors trust.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};
use format::Handout;

use crate::cargo;
use crate::console::count;
use crate::manifest::Suite;
use crate::place::Place;
use crate::results::{self, Record};

/// The result of a suite.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// It does not compile; the compiler's last lines.
    DoesNotCompile(String),
    /// It ran; one record a test.
    Ran(Vec<Record>),
}

impl Outcome {
    /// Describes a run in which every test passed.
    ///
    /// # Errors
    ///
    /// Some test did not pass, or none ran.
    pub(crate) fn all_pass(&self) -> Result<String> {
        let records = match self {
            Self::DoesNotCompile(why) => bail!("it does not compile:\n{why}"),
            Self::Ran(records) => records,
        };
        let failing: Vec<&str> =
            records.iter().filter(|record| !record.passes()).map(|record| record.test.as_str()).collect();
        if records.is_empty() || !failing.is_empty() {
            bail!("{}, failing: {}", count(records.len(), "test"), failing.join(", "));
        }
        let points: f64 = records.iter().map(|record| record.points).sum();
        Ok(format!("{}, {points} points", count(records.len(), "test")))
    }
}

/// Compiles a suite and runs it, or only those of its tests whose names contain one of these words.
///
/// # Errors
///
/// Cargo cannot be started, or the harness left no results.
pub(crate) fn run(place: &Place, suite: &Suite, only: &[String]) -> Result<Outcome> {
    let program = match build(place, suite)? {
        Ok(program) => program,
        Err(why) => return Ok(Outcome::DoesNotCompile(why)),
    };
    // The program itself and not `cargo test`: cargo would wait for other builds.
    let out = tempfile::tempdir_in(&place.scratch)?;
    run_program(place, suite, &program, only, out.path(), &[]).map(Outcome::Ran)
}

/// Runs a suite that is built. Its results and traces go into `out`.
pub(crate) fn run_program(
    place: &Place,
    suite: &Suite,
    program: &Path,
    arguments: &[String],
    out: &Path,
    env: &[(&str, &str)],
) -> Result<Vec<Record>> {
    let folder = place.work.join(&suite.folder);
    let output = Command::new(program)
        .args(arguments)
        .current_dir(&folder)
        .stdin(Stdio::null())
        .env("CARGO_MANIFEST_DIR", &folder)
        .env("TESTKIT_OUT", out)
        .env("TESTKIT_FAILURES", "off")
        .envs(env.iter().copied())
        .output()
        .with_context(|| format!("cannot run `{}`", program.display()))?;
    // The exit code says less than the results.
    let records = results::read(&out.join(results::FILE))
        .map_err(|error| error.context(String::from_utf8_lossy(&output.stderr).into_owned()))?;
    Ok(records)
}

/// The program of a suite, or why the compiler refuses it.
pub(crate) fn build(place: &Place, suite: &Suite) -> Result<Result<PathBuf, String>> {
    // The same packages as for the labs' unit tests.
    let labs = Handout::read(&place.work)?.labs;
    let selection = cargo::selection([suite], &Vec::from_iter(labs.iter().map(String::as_str)));
    let mut arguments = vec!["test", "--no-run", cargo::MESSAGES, "--test", &suite.name];
    arguments.extend(selection.iter().map(String::as_str));
    let built = place.cargo().run(&arguments)?;
    if !built.success() {
        return Ok(Err(built.stderr_tail(40)));
    }
    let program = cargo::program(&built.stdout, &suite.name);
    let program = program.with_context(|| format!("cargo built no program for the suite `{}`", suite.name));
    Ok(Ok(program?))
}
