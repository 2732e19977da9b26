//! The command line of `cargo lab bench`.

use std::ffi::OsString;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use shell::{Console, ExitCode};

use crate::experiments::Experiment;
use crate::load::{Load, measure};
use crate::pairs::Pairs;
use crate::report::{self, Report};
use crate::setup::{Failure, Out, runtime};
use crate::{experiments, leader, pairs};

/// Measure how fast servers answer that speak etcd's API: those of this lab, or a real etcd
#[derive(Debug, Parser)]
#[command(name = "bench", bin_name = "cargo lab bench", no_binary_name = true, max_term_width = 100)]
#[command(args_conflicts_with_subcommands = true)]
struct Options {
    #[command(subcommand)]
    command: Option<Command>,
    /// Endpoint of a server; the others of its group are found from there
    #[arg(long, value_name = "HOST:PORT,…", value_delimiter = ',', default_value = "127.0.0.1:2379")]
    endpoints: Vec<String>,
    #[command(flatten)]
    load: Load,
    #[command(flatten)]
    out: Out,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Compare this lab with a real etcd: three servers of each on this machine, measured in turns
    Pairs(Pairs),
    /// Answer a question by measurements of groups of this lab, beside what virtual time predicts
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
    let report = runtime()?.block_on(async {
        let endpoints =
            leader::with_members(&options.endpoints).await.map_err(|status| unreachable(options, &status))?;
        let Load { clients, seconds, reads, .. } = options.load;
        let title = format!(
            "{clients} clients for {seconds} s, {reads} % reads; servers at {}",
            endpoints.join(", ")
        );
        console.print(&[title, String::new(), report::TITLES.to_owned()])?;
        let (mut written, mut last) = (Ok(()), None);
        let measured = measure(&endpoints, &options.load, |second| {
            let mut line = report::row(&second.second.to_string(), &second.latency, second.errors);
            if second.leader != last {
                line +=
                    &second.leader.as_ref().map_or_else(String::new, |leader| format!("  leader: {leader}"));
                last.clone_from(&second.leader);
            }
            if written.is_ok() {
                written = console.print(&[line]);
            }
        });
        let report: Report = measured.await.map_err(|status| unreachable(options, &status))?;
        written?;
        Ok::<_, Failure>(report)
    })?;
    console.print(&report.summary())?;
    options.out.save(console, |path| report.save(path))
}

fn unreachable(options: &Options, status: &tonic::Status) -> Failure {
    let endpoints = options.endpoints.join(", ");
    Failure::Servers(format!(
        "no server answers at {endpoints} ({}); start some with `cargo lab up etcd --client-port 2379 --dir DIR \
         --detach`, or name others with `--endpoints`",
        status.message()
    ))
}
