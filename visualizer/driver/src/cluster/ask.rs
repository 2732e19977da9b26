//! `cargo lab ask`: a client that sends commands and prints the responses.

use std::ffi::OsString;
use std::time::Duration;

use deploy::{Clients, Cluster, Plan};
use framework::testing::{AnyNode, Lab, LabOptions};
use host::shell::{Console, ExitCode};

use super::options::{self, Folder};
use super::{Problem, cluster};
use crate::set_up;

pub(super) fn run(lab: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let request = options::ask(lab, args)?;
    let cluster_of_folder = Cluster::open(&request.folder.path).map_err(cluster)?;
    // The space keeps a backslash at the end of a command from escaping the comma.
    let commands: Vec<String> = request.commands.iter().map(|command| LabOptions::quoted(command)).collect();
    let workload = (!commands.is_empty()).then(|| commands.join(" ,"));
    let workers = workers(lab, cluster_of_folder.plan(), workload, &request.own)?;
    let mut written = Ok(());
    send(&cluster_of_folder, workers, &request.folder, request.timeout, |response| {
        written = console.print(&[response]);
        written.is_ok()
    })?;
    let code = if written.is_ok() { ExitCode::Success } else { ExitCode::NotRunning };
    Ok(console.written(written, code))
}

/// Builds a client with the workload, if there is one, and the clients whose commands are in the `given` options.
pub(super) fn workers(
    lab: &dyn Lab,
    plan: &Plan,
    workload: Option<String>,
    given: &[(String, String)],
) -> Result<Vec<Box<dyn AnyNode>>, Problem> {
    let mut options =
        LabOptions { clients: Some(workload.is_some().into()), workload, ..plan.options.clone() };
    options.own.extend(given.iter().cloned());
    let scenario = set_up::scenario(lab, &options).map_err(cluster)?;
    // A client with the name of an option, such as `admin`, runs the commands in that option. Those that `up` has stored must not run.
    let is_asked =
        |label: &str| !options.own.contains_key(label) || given.iter().any(|(name, _)| name == label);
    let workers = scenario
        .system
        .nodes()
        .filter(|(address, node)| node.as_worker().is_some() && is_asked(address.label()));
    let workers: Vec<_> = workers.map(|(_, node)| node.boxed()).collect();
    match (workers.is_empty(), &options.workload) {
        (false, _) => Ok(workers),
        (true, None) => Err(cluster("nothing to ask: these options have no commands")),
        (true, Some(_)) => {
            Err(cluster(format!("`{}` has no client with a workload, so it takes no commands", lab.name())))
        }
    }
}

/// Connects clients to a cluster, and hands their responses to `take` until it returns `false`. Each has to arrive within `timeout`.
pub(super) fn send(
    cluster_of_folder: &Cluster,
    workers: Vec<Box<dyn AnyNode>>,
    folder: &Folder,
    timeout: Duration,
    mut take: impl FnMut(String) -> bool,
) -> Result<(), Problem> {
    if Plan::backup(&folder.path).exists() {
        return Err(cluster("the cluster is still restoring its backup"));
    }
    let mut clients = cluster_of_folder.clients(workers).map_err(cluster)?;
    let mut taken = 0;
    for name in Vec::from_iter(clients.names()) {
        for index in 0.. {
            let Some(response) = clients.wait_for_result(name, index, timeout).map_err(cluster)? else {
                break;
            };
            taken += 1;
            if !take(response) {
                return Ok(());
            }
        }
    }
    let is_complete = clients.are_done() && clients.response_count() == taken;
    if is_complete { Ok(()) } else { Err(cluster(no_response(&clients, folder, timeout))) }
}

fn no_response(clients: &Clients, folder: &Folder, timeout: Duration) -> String {
    let unreachable = clients.unreachable();
    let reasons: Vec<String> = unreachable.iter().map(|(node, reason)| format!("{node}: {reason}")).collect();
    let why = if reasons.is_empty() { "all nodes can be reached".to_owned() } else { reasons.join("; ") };
    format!(
        "no response within {:?} ({why}); the command may still take effect. Look at `{} status --dir {}`",
        timeout,
        host::shell::program(),
        folder.quoted()
    )
}
