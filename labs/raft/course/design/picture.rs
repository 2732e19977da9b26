//! The picture of the servers in a failure: their logs side by side, as in Figures 7 and 8 of the paper.

use framework::Address;
use framework::testing::TestNode;
use framework::testing::picture::{Cell, Picture, Row};

use crate::configuration::{Configuration, numbers};
use crate::inspect::{EntryKind, Inspect, Role};

/// A table leaves out the letters that none of its cells has.
const LEGEND: &str = "[n] = entry of term n; ✓ = commit index; L = learner change; J = C_old,new; C = C_new";

/// Returns the picture of the servers of type `N`, of which `members` are the first voters.
pub(super) fn picture<N: TestNode + Inspect>(members: &[Address]) -> Picture {
    let first = Configuration::of(members.iter().copied());
    let voters = voters(&first);
    Picture::of(move |server: &N| row(server, &first)).with_legend(LEGEND).with_voters(voters)
}

/// Viewers recognize these columns, and read labels and majorities from them; see `trace::model::consensus`.
fn row(server: &dyn Inspect, first: &Configuration) -> Row {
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
        let kind = match entry.kind {
            EntryKind::Configuration(configuration) => {
                letter(configuration, before(server, index).unwrap_or(first))
            }
            EntryKind::Command(_) | EntryKind::Noop => "",
        };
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
    let learners = server.configuration().map(|it| &it.learners).filter(|learners| !learners.is_empty());
    Row::new()
        .text("role", role)
        .text("term", server.current_term())
        .text("vote", server.voted_for().map(|vote| vote.to_string()).unwrap_or_default())
        .text("commit", commit.map(|index| index.to_string()).unwrap_or_default())
        .text("snapshot", snapshot.unwrap_or_default())
        .cells("log", log)
        .text("voters", server.configuration().map(voters).unwrap_or_default())
        .text("learners", learners.map(numbers).unwrap_or_default())
}

/// Returns the configuration that precedes an entry in a server's log.
fn before(server: &dyn Inspect, index: u64) -> Option<&Configuration> {
    let mut entries = (1..index).rev().map_while(|earlier| server.entry(earlier));
    let in_log = entries.find_map(|entry| match entry.kind {
        EntryKind::Configuration(configuration) => Some(configuration),
        EntryKind::Command(_) | EntryKind::Noop => None,
    });
    in_log.or_else(|| server.snapshot().filter(|it| it.last_included_index < index)?.configuration)
}

fn letter(configuration: &Configuration, before: &Configuration) -> &'static str {
    if configuration.is_joint() {
        "J"
    } else if !before.is_joint() && before.voters == configuration.voters && before != configuration {
        "L"
    } else {
        "C"
    }
}

/// `{1,2}`, or `{1,2}→{2,3}`.
fn voters(configuration: &Configuration) -> String {
    let new = numbers(&configuration.voters);
    if configuration.is_joint() { format!("{}→{new}", numbers(&configuration.outgoing)) } else { new }
}
