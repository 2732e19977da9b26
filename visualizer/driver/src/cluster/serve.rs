//! `cargo lab serve`: runs one node of a cluster whose nodes are on several machines.

use std::ffi::OsString;

use deploy::{Cluster, Gateway, Plan};
use framework::testing::Lab;
use host::shell::{Console, ExitCode};

use super::{Problem, cluster, options};

pub(super) fn run(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    args: &[OsString],
    console: &mut Console<'_>,
) -> Result<ExitCode, Problem> {
    let mut request = options::serve(lab, gateway, args)?;
    let run = &request.folder.path;
    let program = std::env::current_exe().map_err(cluster)?;
    let (free, stored) = (gateway.map_or(&[][..], Gateway::own_options), Plan::load(run).ok());

    let certificates = stored.as_ref().and_then(|plan| plan.peer_certificates.clone());
    let certificates = request.operation.certificates(certificates);
    let hosts = Vec::from_iter(request.hosts.iter().map(|(_, host)| host.as_str()));
    Plan::require_credentials(run, &hosts, certificates.as_ref()).map_err(cluster)?;

    // Leaving out a certificate must not turn TLS off.
    for (name, value) in stored.iter().flat_map(|plan| &plan.options.own) {
        if free.contains(&name.as_str()) && !request.given.contains(&name.as_str()) {
            request.lab.own.insert(name.clone(), value.clone());
        }
    }
    let hosts = request.hosts.into_iter().collect();
    Cluster::join_with(run, lab, request.lab, free, &program, hosts, request.node).map_err(cluster)?;
    let mut joined = Cluster::open(run).map_err(cluster)?;
    joined.configure(|plan| request.operation.apply(plan)).map_err(cluster)?;
    if stored.is_none() {
        joined.learn_id(request.node).map_err(cluster)?;
    }

    let line = format!("{} is running; Ctrl-C stops it, and the same command restarts it", request.node);
    // The reader may be gone.
    let _not_read = console.print(&[line]);
    deploy::serve(lab, run, request.node, false, &[], gateway).map_err(cluster)?;
    Ok(ExitCode::Success)
}
