//! `cargo lab member`: an administrator that changes the voters or learners of a running group, and lists its members.

use std::collections::BTreeSet;
use std::ffi::OsString;

use deploy::Cluster;
use framework::Address;
use framework::testing::Lab;
use host::shell::{Console, ExitCode};

use super::options::{self, Folder, Member, MemberVerb};
use super::{Problem, ask, cluster, table};

/// The option of labs with an administrator: its commands.
pub(super) const ADMINISTRATOR: &str = "admin";

pub(super) fn run(lab: &dyn Lab, args: &[OsString], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let Member { dir, timeout, verb } = options::member(lab, args)?;
    let folder = Folder { path: dir.unwrap_or_default() };
    let voters = match &verb {
        MemberVerb::Change { servers, .. } => servers.iter().copied().map(Address::server).collect(),
        _ => BTreeSet::new(),
    };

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
    let workers =
        ask::workers(lab, cluster_of_folder.plan(), None, &[(ADMINISTRATOR.to_owned(), commands(&verb))])?;
    let mut responses = Vec::new();
    ask::send(&cluster_of_folder, workers, &folder, timeout, |response| {
        responses.push(response);
        true
    })?;
    let last = responses.last().map_or("", String::as_str);
    let lines =
        members(last).map_or_else(|| responses.clone(), |members| list(&mut cluster_of_folder, &members));
    let written = console.print(&lines);
    if responses.iter().any(|response| response == "Refused") {
        return Err(cluster("the leader refused the change; note that only `member change` removes a voter"));
    }
    Ok(console.written(written, ExitCode::Success))
}

/// Returns the commands of the administrator. The last one asks for the configuration.
fn commands(verb: &MemberVerb) -> String {
    let each = |name: &str, servers: &[u16]| {
        String::from_iter(servers.iter().map(|server| format!("{name}:{server};")))
    };
    let changes = match verb {
        MemberVerb::Change { servers, retain } => {
            let name = if *retain { "RETAIN" } else { "CHANGE" };
            let voters = Vec::from_iter(servers.iter().map(u16::to_string)).join(",");
            format!("{}{name}:{voters};", each("LEARN", servers))
        }
        MemberVerb::AddLearner(learners) => each("LEARN", &learners.servers),
        MemberVerb::RemoveLearner(learners) => each("FORGET", &learners.servers),
        MemberVerb::List => String::new(),
    };
    changes + "CONFIG"
}

/// Reads the members with their roles from the text of a configuration: this crate knows no lab's types.
fn members(response: &str) -> Option<Vec<(Address, &'static str)>> {
    let mut members = Vec::new();
    for (field, role) in [(" voters: {", "voter"), (" learners: {", "learner")] {
        let (names, _) = response.split_once(field)?.1.split_once('}')?;
        for name in names.split(", ").filter(|name| !name.is_empty()) {
            members.push((name.parse().ok()?, role));
        }
    }
    members.sort();
    Some(members)
}

fn list(cluster: &mut Cluster, members: &[(Address, &str)]) -> Vec<String> {
    let mut rows = vec![["member", "role", "peer address", "state"].map(str::to_owned).to_vec()];
    for (member, role) in members {
        let state = cluster.status(*member).map(|status| {
            let role = status.fields.into_iter().find(|(name, _)| name == "role");
            role.map_or_else(|| "running".to_owned(), |(_, role)| role)
        });
        let host = cluster.plan().nodes.get(member).cloned().unwrap_or_default();
        rows.push(vec![member.to_string(), (*role).to_owned(), host, state.unwrap_or_else(|reason| reason)]);
    }
    table::aligned(&rows)
}
