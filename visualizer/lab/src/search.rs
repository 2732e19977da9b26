//! Runs the search of a lab, and explains its counterexample with the lines that ran.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;
use std::{env, fs, process};

use shell::{Console, ExitCode, Standalone, Workspace};
use trace::TraceFile;
use trace::text::{self, Layout};

use crate::{launch, locate, supervise};

/// Starts a driver and prints its answer.
pub(crate) fn run(driver: &Path, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let is_wanted = env::var_os("TESTKIT_LINES").is_none_or(|word| word != "off");
    let can_build = Standalone::get().is_none() && !launch::is_driver_given();
    let Some(workspace) = Workspace::find(&console.here).ok().filter(|_| is_wanted && can_build) else {
        return supervise::run(driver, args, console);
    };
    let offer = workspace.trace_path(&format!(".unexplained-{}", process::id()));
    let code = supervise::run_command(Command::new(driver).args(args).env(shell::EXPLAINER, &offer), console);
    let Ok(saved) = fs::read_to_string(&offer) else { return code };
    let _only_litter = fs::remove_file(offer);
    let path = console.here.join(&saved);
    let mut trace = match TraceFile::load(&path) {
        Ok(trace) => trace,
        Err(error) => {
            console.error(error);
            return code;
        }
    };
    if console.progress {
        let _nobody_reads =
            writeln!(console.err, "finding the lines that ran (the first time, this compiles)");
    }
    if let Err((_, problem)) = locate::store(&mut trace, &path, &workspace.root, None) {
        let _nobody_reads =
            writeln!(console.err, "note: the locations are only inferred: {}", text::one_line(&problem));
    }
    let next = vec![format!("{} show {}", shell::program(), shell::quoted(&saved))];
    let layout = Layout { width: console.width, next, ..Layout::default() };
    let written = console.print(&text::conclusion(&trace, &layout, Some(&workspace.root)));
    console.written(written, code)
}
