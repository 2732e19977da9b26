//! Rules about a follower that never catches up. No single step shows that, so they ask a [`Dialogue`].

use framework::Address;
use framework::testing::predicate::Breach;

use super::dialogue::{Dialogue, End, owed};
use super::probe::Server;
use super::{Servers, is_voter, values};
use crate::inspect::{Inspect, Role};
use crate::predicates::{has_entry, term_at};

/// Blames the leader's step on a reply of a follower that will never get its next entry.
pub(super) fn logs_are_repaired(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let reply = servers.sender(number).filter(|_| servers.has_clients())?;
    let (leader, follower) = (reply.envelope.to, reply.address);
    let (leading, following) = in_one_term(servers, number, leader, follower)?;

    // The first entry that the follower lacks, or the end of a snapshot.
    let lacks = |state: &dyn Inspect, index| {
        term_at(leading, index).is_some_and(|term| !has_entry(state, index, term))
    };
    let index = (1..=owed(leading)).rev().take_while(|index| lacks(following, *index)).last()?;

    let has_moved =
        |state: &dyn Inspect| !lacks(state, index) || state.last_index() != following.last_index();
    if !never(servers, number, [leader, follower], &has_moved) {
        return None;
    }
    // A leader that comes to believe otherwise has a false acknowledgment, which another rule names.
    let belief = |at: usize| values::match_index(&servers.path.after(at).any_node(leader)?.value(), follower);
    if belief(servers.path.last()) > belief(number).max(Some(index - 1)) {
        return None;
    }

    let lacking =
        if index < leading.first_index() { "the snapshot".to_owned() } else { format!("entry {index}") };
    let reason = format!(
        "{follower} lacks {lacking} of its leader {leader}, and would not get it even if all their messages arrived from here on (§5.3)"
    );
    Some(Breach::at(number, reason).or_sender(reply.number))
}

/// Blames a follower's step on a message of its leader, if it has the whole log and will never know how much is committed.
pub(super) fn commits_are_learned(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let request = servers.sender(number).filter(|_| servers.has_clients())?;
    let (leader, follower) = (request.address, request.envelope.to);
    let (leading, following) = in_one_term(servers, number, leader, follower)?;

    let index = following.commit_index() + 1;
    let is_due = request.state?.commit_index() >= index
        && has_entry(following, leading.last_index(), term_at(leading, leading.last_index())?)
        && is_voter(servers.configuration(leading), follower);
    if !is_due || !never(servers, number, [leader, follower], &|state| state.commit_index() >= index) {
        return None;
    }
    let reason = format!(
        "{leader} has committed entry {index}; its follower {follower} has that entry, but never commits it (§5.3)"
    );
    Some(Breach::at(number, reason).or_sender(request.number))
}

/// A leader and a follower after an event, if they are that in one term and one group.
fn in_one_term<'a>(
    servers: &Servers<'_, 'a, impl Server>,
    number: usize,
    leader: Address,
    follower: Address,
) -> Option<(&'a dyn Inspect, &'a dyn Inspect)> {
    let leading = servers.at(number, leader).filter(|state| state.role() == Role::Leader)?;
    let following = servers.at(number, follower).filter(|state| state.role() == Role::Follower)?;
    let is_member = servers.configuration(leading).members().contains(&follower);
    (is_member && leading.current_term() == following.current_term()).then_some((leading, following))
}

/// Whether the follower is `done` neither in the rest of the path, nor by talking to the leader after an event.
fn never(
    servers: &Servers<'_, '_, impl Server>,
    number: usize,
    [leader, follower]: [Address; 2],
    done: &dyn Fn(&dyn Inspect) -> bool,
) -> bool {
    if (number..=servers.path.last()).filter_map(|at| servers.at(at, follower)).any(done) {
        return false;
    }

    let view = servers.path.after(number);
    let pair: Vec<_> =
        [leader, follower].into_iter().filter_map(|it| Some((it, servers.look(view, it)?))).collect();
    let end =
        Dialogue::run(view, &pair, servers.sent(number), &|server, copy| server == follower && done(copy));
    matches!(end, Some(End::Stuck | End::Busy))
}
