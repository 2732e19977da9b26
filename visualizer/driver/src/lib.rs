//! The driver of a lab: a program that contains the lab's code, searches its systems, and answers the questions of a viewer.
//!
//! `labs/<lab>/driver/` is one call of [`lab_main`]. The command `cargo lab` builds that program and starts it
//! [supervised](host::supervisor); so a lab that does not compile breaks only itself, and a handler that ends its process is
//! reported like any other mistake.
//!
//! A supervised driver does *not* print: it sends its [answer](trace::explainer::Answer) to the process that started it. Only the commands that
//! run nodes as processes use the terminal themselves. They need the feature `cluster`.
//!
//! # The smallest example
//!
//! ```no_run
//! # use models::register::Register;
//! fn main() -> std::process::ExitCode {
//!     driver::lab_main(&Register)
//! }
//! ```
//!
//! # Where to read next
//!
//! | File | Responsibility |
//! |---|---|
//! | `command.rs`, `command/`, `options.rs`, `help.rs` | `search` and `doctor`, and their command lines; `job::options` defines the options of a search |
//! | `json.rs`, `missed.rs`, `finish.rs` | the JSON report of a search |
//! | `doctor.rs`, `growth.rs`, `profile.rs`, `fault.rs` | the report on nodes |
//! | `live.rs` | the system of a viewer's question |
//! | `cluster/` | the commands that run nodes as processes |
//! | `together.rs` | a search that several processes share |

#[cfg(feature = "cluster")]
mod cluster;
mod command;
mod doctor;
mod ending;
mod fault;
mod finish;
mod growth;
mod help;
mod json;
mod live;
mod missed;
mod options;
mod profile;
#[cfg(test)]
mod sample;
mod together;

use std::env;
use std::ffi::OsString;
use std::io;
use std::process::ExitCode as ProcessExitCode;

use framework::testing::Lab;
use host::shell::{Console, ExitCode};
use job::process::{answer_search, supervised, unsupervised};
use job::set_up;
use trace::question::Job;

pub use command::Prepared as PreparedSearch;
pub use job::Demo;
pub use live::perform;

/// The commands of the feature `cluster`.
const CLUSTER_COMMANDS: [&str; 8] = ["up", "serve", "ask", "member", "status", "down", "backup", "replay"];

/// The `main` of a lab's driver.
pub fn lab_main(lab: &dyn Lab) -> ProcessExitCode {
    enter(lab).unwrap_or_else(unsupervised)
}

/// The `main` of the driver of a lab whose nodes others can use by a [`Gateway`](deploy::Gateway).
#[cfg(feature = "cluster")]
pub fn lab_main_with(lab: &dyn Lab, gateway: Option<&dyn deploy::Gateway>) -> ProcessExitCode {
    cluster::enter(lab, gateway).unwrap_or_else(|| lab_main(lab))
}

/// The command lines of a lab's driver, for help and completions.
pub fn definitions(lab: &dyn Lab) -> Vec<clap::Command> {
    let commands = ["search", "doctor", "explore"].map(|verb| options::command(lab, verb)).into_iter();
    #[cfg(feature = "cluster")]
    let commands = commands.chain(cluster::definitions(lab));
    commands.collect()
}

/// Does the work of a driver. Returns `None` if this process has no supervisor and its command needs one.
pub fn enter(lab: &dyn Lab) -> Option<ProcessExitCode> {
    #[cfg(feature = "cluster")]
    if let Some(code) = cluster::enter(lab, None) {
        return Some(code);
    }
    if let Some(job) = job::replay::debug_job() {
        let silence = host::supervisor::Capture::start().ok();
        let ground = live::ground(lab, &job, host::supervisor::Supervision::none());
        job::replay::debug(ground.map(|(ground, _)| ground), &job, silence);
    }
    let args: Vec<OsString> = env::args_os().skip(1).collect();
    if args.first().is_some_and(|word| word == together::JOIN) {
        return Some(command::join(lab, &args[1..]).into());
    }
    if is_cluster_command(&args) {
        let refuse = |console: &mut Console<'_>| {
            console.error("this driver has no clusters; build it with `--features driver/cluster`");
            ExitCode::Usage
        };
        return Some(host::shell::on_terminal(refuse).into());
    }
    supervised(|child| {
        if child.request.is_empty() {
            answer_search(child, |process, console, found| command::run(lab, &args, process, console, found))
        } else {
            let reply = match serde_json::from_str::<Job>(&child.request) {
                Ok(job) => perform(lab, &job, &child.cancel, child.supervision),
                Err(error) => Err(format!("the question makes no sense: {error}")),
            };
            serde_json::to_vec(&reply).map_err(io::Error::other).and_then(|bytes| child.finish(&bytes))
        }
    })
}

fn is_cluster_command(args: &[OsString]) -> bool {
    args.first().is_some_and(|word| CLUSTER_COMMANDS.iter().any(|known| word == known))
}
