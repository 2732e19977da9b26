//! `cargo lab member`: an administrator that replaces the voters of a running group in one change, or shows its members.

use std::ffi::OsString;

use deploy::Cluster;
use framework::testing::{Lab, LabOptions};
use shell::{Console, ExitCode};

use super::options::{self, Member};
use super::{Problem, ask, cluster};

/// The option of labs with an administrator: its commands.
pub(super) const ADMINISTRATOR: &str = "admin";

pub(super) fn run(lab: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let Member { folder, commands, voters, timeout } = options::member(lab, args)?;
    if !lab.options().iter().any(|option| option.name == ADMINISTRATOR) {
        return Err(cluster(format!("the groups of the lab `{}` have no administrator", lab.name())));
    }
    let mut cluster_of_folder = Cluster::open(&folder.path).map_err(cluster)?;
    // A joint configuration needs a majority of the new voters, and cannot be taken back without one.
    let silent = voters
        .iter()
        .filter_map(|voter| Some(format!("{voter}: {}", cluster_of_folder.status(*voter).err()?)));
    let silent: Vec<String> = silent.collect();
    if !voters.is_empty() && 2 * silent.len() >= voters.len() {
        return Err(cluster(format!(
            "the new voters would have no quorum, so nothing was changed ({})",
            silent.join("; ")
        )));
    }
    let mut system = cluster_of_folder.plan().options.clone();
    system.own.insert(ADMINISTRATOR.to_owned(), commands);
    let options = LabOptions { clients: Some(0), workload: None, ..system };
    ask::send(lab, &cluster_of_folder, &options, &folder, timeout, console)
}
