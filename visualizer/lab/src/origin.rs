//! Builds the program that can run the events of a trace: the suite that saved it, or else the driver of its lab.

use std::env;
use std::path::PathBuf;

use host::shell::cargo::{self, Diagnostics};
use host::shell::{Console, ExitCode, Workspace};
use trace::TraceFile;
use trace::explainer::Scope;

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
        Some(_) if host::shell::Standalone::get().is_none() => build(trace, false, otherwise, console),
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
    let (kind, name) = trace::explainer::target(trace).map_err(|(code, problem)| fail(problem, code))?;
    let settings = if debug { &["debug=2", "opt-level=0"][..] } else { &[] };
    let options = |package: &str| {
        Vec::from_iter(settings.iter().map(|it| format!("--config=profile.dev.package.{package}.{it}")))
    };
    let built = cargo::build(
        &mut trace::explainer::build_command(&root, (kind, &name), Scope::AllLabs, options),
        &name,
        Diagnostics::Shown,
    );
    Ok(built.map_err(|(code, problem)| fail(problem + otherwise, code))?.0)
}
