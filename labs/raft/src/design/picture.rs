//! The picture of the servers in a failure: their logs side by side, as in Figures 7 and 8 of the paper.

use std::collections::BTreeSet;

use framework::testing::picture::{Cell, Picture, Row};
use framework::{Address, Node};

use crate::configuration::Configuration;
use crate::inspect::{EntryKind, Inspect, Role};

/// Returns the picture of the servers of type `N`.
pub(super) fn picture<N: Node + Inspect>() -> Picture {
    Picture::of(|server: &N| row(server)).with_legend("[2] an entry of term 2; ✓ the commit index")
}

fn row(server: &dyn Inspect) -> Row {
    let role = match server.role() {
        Role::Follower => "follower",
        Role::PreCandidate => "pre-candidate",
        Role::Candidate => "candidate",
        Role::Leader => "leader",
    };
    let snapshot = server.snapshot().map(|snapshot| {
        let tick = if snapshot.last_included_index == server.commit_index() { " ✓" } else { "" };
        format!("to {}, term {}{tick}", snapshot.last_included_index, snapshot.last_included_term)
    });
    let cell = |index: u64| {
        let entry = server.entry(index)?;
        let kind = if matches!(entry.kind, EntryKind::Configuration(_)) { " conf" } else { "" };
        let cell = Cell::at(index, format!("{}{kind}", entry.term));
        Some(cell.hue(entry.term).ticked(index == server.commit_index()))
    };
    let last = server.last_index();
    let log: Vec<Cell> =
        (last.saturating_sub(Row::CELLS_MAX as u64 - 1).max(1)..=last).filter_map(cell).collect();
    let is_ticked =
        log.iter().any(|cell| cell.is_ticked) || snapshot.as_ref().is_some_and(|text| text.ends_with('✓'));
    // A commit index that is far back, or beyond the log, has no cell.
    let commit = Some(server.commit_index()).filter(|index| *index > 0 && !is_ticked);
    Row::new()
        .text("role", role)
        .text("term", server.current_term())
        .text("vote", server.voted_for().map(|vote| vote.to_string()).unwrap_or_default())
        .text("commit", commit.map(|index| index.to_string()).unwrap_or_default())
        .text("snapshot", snapshot.unwrap_or_default())
        .cells("log", log)
        .text("configuration", server.configuration().map(brief).unwrap_or_default())
}

/// `{1,2}→{2,3} learners {4}`.
fn brief(configuration: &Configuration) -> String {
    let set = |servers: &BTreeSet<Address>| {
        let names = servers.iter().map(|server| server.to_string().replace("server", ""));
        format!("{{{}}}", names.collect::<Vec<_>>().join(","))
    };
    let Configuration { voters, outgoing, learners, .. } = configuration;
    let old = if outgoing.is_empty() { String::new() } else { format!("{}→", set(outgoing)) };
    let learners = if learners.is_empty() { String::new() } else { format!(" learners {}", set(learners)) };
    format!("{old}{}{learners}", set(voters))
}
