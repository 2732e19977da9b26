//! The commands that run a lab's nodes as processes: `up`, `serve`, `ask`, `member`, `status`, `down` and `backup`; and `replay`, which checks what they did.

mod ask;
mod backup;
mod member;
mod operation;
mod options;
mod replay;
mod serve;
mod table;
mod up;

use std::ffi::OsString;
use std::{env, fmt, process};

use deploy::{Cluster, Gateway};
use framework::testing::Lab;
use host::shell::{Console, ExitCode, on_terminal};

use self::options::Folder;
pub(crate) use self::options::definitions;

/// Does the work of a node's process, or runs one of these commands. Returns `None` if this process was started for neither.
pub(crate) fn enter(lab: &dyn Lab, gateway: Option<&dyn Gateway>) -> Option<process::ExitCode> {
    if let Some(code) = deploy::enter_with(&[lab], gateway) {
        return Some(code);
    }
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    crate::is_cluster_command(&args).then(|| on_terminal(|console| run(lab, gateway, &args, console)).into())
}

/// Runs the command in the arguments.
pub(crate) fn run(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    args: &[OsString],
    console: &mut Console<'_>,
) -> ExitCode {
    if let Err(code) = console.require_unix("a cluster") {
        return code;
    }

    let Some((word, rest)) = args.split_first() else { return ExitCode::Usage };
    let done = match word.to_str() {
        Some("up") => up::run(lab, gateway, rest, console),
        Some("serve") => serve::run(lab, gateway, rest, console),
        Some("backup") => backup::run(lab, gateway, rest, console),
        Some("ask") => ask::run(lab, rest, console),
        Some("member") => member::run(lab, rest, console),
        Some("replay") => replay::run(lab, rest, console),
        Some("status") => status(lab, rest, console),
        _ => down(lab, rest, console),
    };
    done.unwrap_or_else(|problem| match problem {
        Problem::Options(error) => console.clap(&error),
        Problem::BadFile(text) => {
            console.error(text);
            ExitCode::BadFile
        }
        Problem::Cluster(text) => {
            console.error(text);
            ExitCode::NotRunning
        }
    })
}

/// The reason why a command did not do its work.
enum Problem {
    /// The command line is invalid, or asks for help.
    Options(clap::Error),
    /// The cluster is not there, does not run, or does not answer.
    Cluster(String),
    /// A backup cannot be used.
    BadFile(String),
}

impl From<clap::Error> for Problem {
    fn from(error: clap::Error) -> Self {
        Self::Options(error)
    }
}

fn cluster(error: impl fmt::Display) -> Problem {
    Problem::Cluster(error.to_string())
}

fn status(lab: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let options::Status { folder, json } = options::status(lab, args)?;
    let mut cluster_of_folder = Cluster::open(&folder.path).map_err(cluster)?;
    let states = table::states(&mut cluster_of_folder);
    let is_running = states.iter().all(|(_, state)| state.is_ok());
    let lines = if json { vec![table::json(&states)] } else { table::lines(&states) };
    let written = console.print(&lines);
    let code = if is_running { ExitCode::Success } else { ExitCode::NotRunning };
    Ok(console.written(written, code))
}

fn down(lab: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let folder = options::down(lab, args)?;
    let mut cluster_of_folder = Cluster::open(&folder.path).map_err(cluster)?;
    cluster_of_folder.stop();
    let mut lines = vec![format!("The nodes have stopped; {} restarts them.", up_again(lab, &folder))];
    // The next start reports a damaged log.
    let forgetful = cluster_of_folder.without_durable_state().unwrap_or_default();
    lines.extend(
        forgetful
            .iter()
            .map(|node| format!("{node} has persisted nothing: it will restart with its initial state.")),
    );
    let written = console.print(&lines);
    Ok(console.written(written, ExitCode::Success))
}

/// The command that starts a cluster again.
fn up_again(lab: &dyn Lab, folder: &Folder) -> String {
    format!("`{} --dir {}`", host::shell::command("up", lab.name()), folder.quoted())
}
