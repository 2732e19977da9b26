//! The command line of `cargo lab bench`.

use std::ffi::OsString;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use host::shell::{Console, ExitCode};

use crate::experiments::Experiment;
use crate::load::Load;
use crate::pairs::Pairs;
use crate::replace::Replace;
use crate::setup::{Failure, Out};
use crate::{experiments, pairs, progress, replace};

/// Benchmark an etcd endpoint: a cluster of this lab, or a real etcd
#[derive(Debug, Parser)]
#[command(name = "bench", bin_name = "cargo lab bench", no_binary_name = true, max_term_width = 100)]
#[command(args_conflicts_with_subcommands = true)]
struct Options {
    #[command(subcommand)]
    command: Option<Command>,
    /// Endpoint of a server; the other members are discovered, also those that join later
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', default_value = "127.0.0.1:2379")]
    endpoints: Vec<String>,
    #[command(flatten)]
    load: Load,
    #[command(flatten)]
    out: Out,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Compare this lab with a real etcd: three servers of each on this machine, in alternating runs
    Pairs(Pairs),
    /// Replace all three members of a new cluster by joint consensus, under load
    Replace(Replace),
    /// Run an experiment on clusters of this lab, beside the prediction of the simulator
    Experiment(Experiment),
}

/// Runs the command in the arguments, which follow `cargo lab bench`.
pub fn run(args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let parsed = Options::command().try_get_matches_from(args);
    let options = match parsed.and_then(|matches| Options::from_arg_matches(&matches)) {
        Ok(options) => options,
        Err(error) => return console.clap(&error),
    };
    let done = match &options.command {
        Some(Command::Pairs(request)) => pairs::run(request, console),
        Some(Command::Replace(request)) => replace::run(request, console),
        Some(Command::Experiment(request)) => experiments::run(request, console),
        None => bench(&options, console),
    };
    match done {
        Ok(code) => code,
        Err(Failure::Servers(problem)) => {
            console.error(problem);
            ExitCode::NotRunning
        }
        Err(Failure::Output(error)) => console.written(Err(error), ExitCode::Success),
        Err(Failure::Other(problem)) => {
            console.error(problem);
            ExitCode::Internal
        }
    }
}

fn bench(options: &Options, console: &mut Console<'_>) -> Result<ExitCode, Failure> {
    let measured = progress::measure(&options.endpoints, &options.load, console, drop)?;
    let code = options.out.save(console, |path| measured.report.save(path))?;
    measured.check().map(|()| code)
}
