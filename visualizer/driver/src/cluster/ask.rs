//! `cargo lab ask`: a client that sends commands and prints the responses.

use std::ffi::OsString;
use std::time::{Duration, Instant};

use deploy::{Clients, Cluster, Plan};
use framework::testing::{AnyNode, Lab, LabOptions};
use shell::{Console, ExitCode};

use super::options::{self, Folder};
use super::{Problem, cluster};
use crate::set_up;

pub(super) fn run(lab: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let request = options::ask(lab, args)?;
    let cluster_of_folder = Cluster::open(&request.folder.path).map_err(cluster)?;
    let mut system = cluster_of_folder.plan().options.clone();
    system.own.extend(request.own.iter().cloned());
    // Each command is the whole workload of a client, so whatever it contains is not taken for a list.
    let workloads = request.commands.iter().map(|command| (Some(1), Some(LabOptions::quoted(command))));
    let others = request.commands.is_empty().then_some((Some(0), None));
    for (clients, workload) in workloads.chain(others) {
        let options = LabOptions { clients, workload, ..system.clone() };
        let responses = send(lab, &cluster_of_folder, &options, &request.folder, request.timeout)?;
        let written = console.print(&responses.texts);
        if let Some(problem) = responses.missing {
            return Err(cluster(problem));
        }
        if written.is_err() {
            return Ok(console.written(written, ExitCode::NotRunning));
        }
    }
    Ok(ExitCode::Success)
}

/// The responses that clients got in time.
pub(super) struct Responses {
    pub(super) texts: Vec<String>,
    /// The error message, if some did not arrive.
    pub(super) missing: Option<String>,
}

/// Connects the clients of a system to a cluster, and waits for their responses.
pub(super) fn send(
    lab: &dyn Lab,
    cluster_of_folder: &Cluster,
    options: &LabOptions,
    folder: &Folder,
    timeout: Duration,
) -> Result<Responses, Problem> {
    if Plan::backup(&folder.path).exists() {
        return Err(cluster("the cluster is still restoring its backup"));
    }
    let scenario = set_up::scenario(lab, options).map_err(cluster)?;
    let workers = scenario.system.nodes().filter(|(_, node)| node.as_worker().is_some());
    let workers: Vec<Box<dyn AnyNode>> = workers.map(|(_, node)| node.boxed()).collect();
    if workers.is_empty() && options.workload.is_some() {
        return Err(cluster(format!(
            "`{}` has no client with a workload, so it takes no commands",
            lab.name()
        )));
    }
    let mut clients = cluster_of_folder.clients(workers).map_err(cluster)?;
    let begun = Instant::now();
    clients.run_until(|clients| clients.are_done() || begun.elapsed() > timeout).map_err(cluster)?;
    let texts = clients.names().flat_map(|name| clients.results(name)).collect();
    Ok(Responses { texts, missing: (!clients.are_done()).then(|| no_response(&clients, folder, timeout)) })
}

fn no_response(clients: &Clients, folder: &Folder, timeout: Duration) -> String {
    let unreachable = clients.unreachable();
    let reasons: Vec<String> = unreachable.iter().map(|(node, reason)| format!("{node}: {reason}")).collect();
    let why = if reasons.is_empty() { "all nodes can be reached".to_owned() } else { reasons.join("; ") };
    format!(
        "no response within {:?} ({why}); the command may still take effect. Look at `{} status --dir {}`",
        timeout,
        shell::program(),
        folder.quoted()
    )
}
