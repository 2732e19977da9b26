//! Builds the program that can run the events of a trace: the suite that saved it, or else the driver of its lab.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use shell::{Console, ExitCode, Workspace};
use trace::TraceFile;
use trace::file::TestOrigin;

use crate::built::built_program;
use crate::launch;

/// Builds the program of a trace and returns its path. `otherwise` says what can be done if it does not compile.
///
/// # Errors
///
/// The exit code, when the reason has been printed.
pub fn program_of(
    trace: &TraceFile,
    otherwise: &str,
    console: &mut Console<'_>,
) -> Result<PathBuf, ExitCode> {
    match trace.test() {
        Some(_) if shell::Standalone::get().is_none() => build(trace, false, otherwise, console),
        _ => launch::driver_of(&trace.origin.lab, otherwise, console),
    }
}

/// As [`program_of`]. With `debug`, the labs get debug information and no optimization. Cargo keeps both builds of them, and
/// shares the checker between the two.
pub(crate) fn build(
    trace: &TraceFile,
    debug: bool,
    otherwise: &str,
    console: &mut Console<'_>,
) -> Result<PathBuf, ExitCode> {
    if let Some(program) = env::var_os("LAB_DRIVER") {
        return Ok(program.into());
    }
    let lab = &trace.origin.lab;
    let found = Workspace::find(&console.here).and_then(|workspace| workspace.check(lab).map(|()| workspace));
    let mut fail = |problem: String, code| {
        console.error(trace::text::one_line(&problem));
        code
    };
    let root = found.map_err(|error| fail(error.to_string(), ExitCode::Usage))?.root;
    let (kind, name) = target(trace).map_err(|(code, problem)| fail(problem, code))?;
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo
        .current_dir(&root)
        .args(["build", "--message-format=json-render-diagnostics"])
        .arg(format!("--{kind}={name}"));
    // That lab is not among the default members.
    cargo.args((lab == "etcd").then_some("--workspace"));
    if debug {
        for package in packages(&root.join("labs"), 2) {
            cargo.args(
                ["debug=2", "opt-level=0"]
                    .map(|setting| format!("--config=profile.dev.package.{package}.{setting}")),
            );
        }
    }
    let output = cargo.stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| fail(format!("cannot start cargo: {error}"), ExitCode::Internal))?;
    let program = built_program(&output.stdout[..], &name).map(|(program, _)| program);
    program.ok_or_else(|| {
        fail(format!("`{name}` does not compile; see above{otherwise}"), ExitCode::DoesNotCompile)
    })
}

/// The kind and the name of the cargo target that saved a trace.
pub(crate) fn target(trace: &TraceFile) -> Result<(&'static str, String), (ExitCode, String)> {
    let (kind, name) = match trace.test() {
        Some(test) if TestOrigin::is_own(&test.suite) => ("example", test.suite),
        Some(test) => ("test", test.suite),
        None => ("bin", format!("{}-driver", trace.origin.lab)),
    };
    // Cargo would expand a pattern.
    if !name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_')) {
        return Err((ExitCode::BadFile, format!("`{name}` is not the name of a suite")));
    }
    Ok((kind, name))
}

/// The names of the packages at most `depth` folders below one.
pub(crate) fn packages(folder: &Path, depth: usize) -> Vec<String> {
    let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
    let name = manifest.lines().find_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
    let below = fs::read_dir(folder).into_iter().flatten().flatten().filter(|_| depth > 0);
    below.flat_map(|entry| packages(&entry.path(), depth - 1)).chain(name.map(str::to_owned)).collect()
}
