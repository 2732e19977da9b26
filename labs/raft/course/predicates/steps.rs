//! The effects that one event must not have on a server.

use framework::Address;
use framework::testing::{Event, Outcome, Step, StepPredicate, TestNode};

use crate::inspect::{Inspect, Role};
use crate::predicates::quorum::is_quorum;
use crate::predicates::{Group, describe, describe_at, term_at};

/// A server's term never decreases. (Figure 2, "increases monotonically")
pub fn terms_never_decrease<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("terms never decrease", |server, before: &N, after: &N, _| {
        let (old, new) = (before.current_term(), after.current_term());
        if new >= old {
            return Outcome::holds();
        }
        Outcome::fails(format!("{server} went back from term {old} to term {new}"))
            .blaming(server, "current_term")
    })
}

/// A server that has voted in a term does not vote for another, and does not forget its vote. (Section 5.2)
///
/// In a term in which it has not voted, a server may vote at any time, even for a server that leads already.
pub fn one_vote_a_term<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("at most one vote per term", |server, before: &N, after: &N, _| {
        let term = before.current_term();
        let Some(first) = before.voted_for() else { return Outcome::holds() };
        if after.current_term() != term || after.voted_for() == Some(first) {
            return Outcome::holds();
        }
        let then = match after.voted_for() {
            Some(second) => format!("then for {second} in the same term"),
            None => "then forgot it in the same term".to_owned(),
        };
        Outcome::fails(format!("{server} voted for {first} in term {term}, {then}"))
            .blaming(server, "voted_for")
    })
}

/// Only a candidate becomes leader. In a group of one, a server may do both in one step.
pub fn leaders_were_candidates<N: TestNode + Inspect>(group: &Group<N>) -> StepPredicate {
    let group = group.clone();
    StepPredicate::for_each("only a candidate becomes leader", move |server, before: &N, after: &N, _| {
        let new_leader = after.role() == Role::Leader
            && (before.role() != Role::Leader || before.current_term() != after.current_term());
        let elected = before.role() == Role::Candidate && before.current_term() == after.current_term();
        // The same event may bring the configuration in which it is the only voter.
        let is_alone = || {
            let electing = group.electing(after).unwrap_or_else(|| group.latest_configuration(after));
            [group.latest_configuration(before), electing]
                .iter()
                .any(|voters| is_quorum(voters, |voter| voter == server))
        };
        if !new_leader || elected || is_alone() {
            return Outcome::holds();
        }
        let term = after.current_term();
        let reason = if term > before.current_term() && after.voted_for() == Some(server) {
            let voters = group.latest_configuration(before);
            format!(
                "{server} began term {term} and became its leader at once, but its own vote is not a majority of {voters}"
            )
        } else {
            format!("{server} leads in term {term}, in which it was not a candidate")
        };
        Outcome::fails(reason).blaming(server, "role")
    })
}

/// `commit_index` never decreases. After a restart it may begin at 0 again. (Figure 2, "increases monotonically")
pub fn commit_index_never_decreases<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("commit_index never decreases", |server, before: &N, after: &N, _| {
        let (old, new) = (before.commit_index(), after.commit_index());
        if new >= old {
            return Outcome::holds();
        }
        Outcome::fails(format!("{server} knew index {old} to be committed, and now only index {new}"))
            .blaming(server, "commit_index")
    })
}

/// An entry that a server knows to be committed stays in its log, unchanged.
pub fn committed_entries_never_change<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("committed entries never change", |server, before: &N, after: &N, _| {
        let first = before.first_index().max(after.first_index());
        match (first..=before.commit_index()).find(|index| before.entry(*index) != after.entry(*index)) {
            None => Outcome::holds(),
            Some(index) => Outcome::fails(format!(
                "{server} had committed {} at index {index}, and replaced it by {}",
                describe(before.entry(index)),
                describe(after.entry(index))
            ))
            .blaming(server, "log"),
        }
    })
}

/// A follower removes no entry that its leader has. It cannot know whether the entry is committed with its own copy counted. (Figure 2,
/// AppendEntries, receiver 3)
///
/// This fails with three servers, while the loss of a committed entry may take five servers and three elections.
pub fn matching_entries_stay<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::new("a follower removes only entries that its leader lacks", |step| {
        let Event::Deliver(envelope) = step.event else { return Outcome::holds() };
        let (leader, server) = (envelope.from, envelope.to);
        let removed = || {
            let (before, after) = (step.before.node::<N>(server)?, step.after.node::<N>(server)?);
            let entry = before.entry(after.last_index() + 1)?;
            let sender = step.after.node::<N>(leader)?;
            let leads = sender.role() == Role::Leader && sender.current_term() == after.current_term();
            (leads && sender.entry(after.last_index() + 1) == Some(entry))
                .then(|| (after.last_index() + 1, entry))
        };
        removed().map_or_else(Outcome::holds, |(index, entry)| {
            let entry = describe(Some(entry));
            Outcome::fails(format!(
                "{server} removed {entry} at index {index}, which its leader {leader} has, too"
            ))
            .blaming(server, "log")
            .blaming(leader, "log")
        })
    })
}

/// A leader only adds entries to its log. (Figure 3, Leader Append-Only)
pub fn leader_append_only<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("leader append-only", |server, before: &N, after: &N, _| {
        let term = before.current_term();
        let stays =
            before.role() == Role::Leader && after.role() == Role::Leader && after.current_term() == term;
        if !stays {
            return Outcome::holds();
        }
        let first = before.first_index().max(after.first_index());
        match (first..=before.last_index()).find(|index| before.entry(*index) != after.entry(*index)) {
            None => Outcome::holds(),
            Some(index) => Outcome::fails(format!(
                "{server}, leader in term {term}, had {} at index {index}, and now has {}",
                describe(before.entry(index)),
                describe(after.entry(index))
            ))
            .blaming(server, "log"),
        }
    })
}

/// A leader commits by counting replicas only up to an entry of its own term; earlier entries are committed with it. (Section
/// 5.4.2, Figure 8)
pub fn only_own_term_is_counted<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each(
        "a leader counts replicas only for entries of its current term",
        |server, before: &N, after: &N, _| {
            let term = after.current_term();
            let leads = before.role() == Role::Leader
                && after.role() == Role::Leader
                && before.current_term() == term;
            let index = after.commit_index();
            let Some(entry_term) = term_at(after, index) else { return Outcome::holds() };
            if !leads || index <= before.commit_index() || entry_term == term {
                return Outcome::holds();
            }
            let reason = format!(
                "{server}, leader in term {term}, committed index {index}, which is {}: a majority that has it can still \
             lose it",
                describe_at(after, index)
            );
            Outcome::fails(reason).blaming(server, "commit_index").blaming(server, "log")
        },
    )
}

/// Entries come from leaders: when a timer fires, or a client asks, only a leader's log grows, by entries of its term.
/// Entries that a server stores for another server are not judged here. A leader may have stepped down when the handler
/// returns: the same timer may make it end a change of members, and show that too few servers answer it.
///
/// The stronger "the leader of its term is the first to have a new entry" is false: the leader may have lost an entry that a
/// message still carries.
pub fn entries_are_made_by_leaders<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("only leaders create entries", |server, before: &N, after: &N, event| {
        // All servers have the label `server`; every other sender is a client.
        let from_server = matches!(event, Event::Deliver(e) if e.from.label() == server.label());
        if from_server || may_release_events(event) {
            return Outcome::holds();
        }
        let led = |node: &N| (node.role() == Role::Leader).then(|| node.current_term());
        let led = [led(before), led(after)];
        let may_add = |index: u64| match after.entry(index) {
            Some(entry) => led.contains(&Some(entry.term)),
            // It is discarded already.
            None => led != [None, None],
        };
        let term = after.current_term();
        let mut added = before.last_index() + 1..=after.last_index();
        match added.find(|index| !may_add(*index)) {
            None => Outcome::holds(),
            Some(index) => {
                let role = match after.role() {
                    Role::Leader => "leader",
                    Role::Candidate => "candidate",
                    Role::PreCandidate => "pre-candidate",
                    Role::Follower => "follower",
                };
                let entry = describe(after.entry(index));
                Outcome::fails(format!("{server}, {role} in term {term}, added {entry} at index {index}"))
                    .blaming(server, "log")
            }
        }
    })
}

/// Returns whether a wait or a lease ends. A server may hold messages and timers back until then, and handle them in one step. (Part 9)
fn may_release_events(event: &Event) -> bool {
    matches!(event, Event::Fire { timer, .. } if timer.length.timed().is_some())
}

/// `last_applied` never decreases while a server is up: no entry is applied again. (The result of the applied entries is
/// checked by [`store_matches_log`](crate::predicates::store_matches_log).)
pub fn last_applied_never_decreases<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("last_applied never decreases", |server, before: &N, after: &N, _| {
        let (old, new) = (before.last_applied(), after.last_applied());
        if new >= old {
            return Outcome::holds();
        }
        Outcome::fails(format!(
            "{server} had applied index {old}, and now says it has applied only index {new}"
        ))
        .blaming(server, "last_applied")
    })
}

/// A timeout after which a server asks for pre-votes leaves its term as it is. (Part 7)
pub fn pre_votes_keep_the_term<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::for_each("a pre-vote does not change the term", |server, before: &N, after: &N, event| {
        let (old, new) = (before.current_term(), after.current_term());
        let is_timeout = matches!(event, Event::Fire { .. }) && !may_release_events(event);
        if new == old || after.role() != Role::PreCandidate || !is_timeout {
            return Outcome::holds();
        }
        Outcome::fails(format!("{server} only asks for pre-votes, but went from term {old} to term {new}"))
            .blaming(server, "current_term")
    })
}

impl<N: TestNode + Inspect> Group<N> {
    /// A server's term rises by an election of its own, or to a term that another server has reached. (Figure 2, All Servers)
    pub(super) fn terms_have_a_source(&self) -> StepPredicate {
        let group = self.clone();
        StepPredicate::new(
            "a term increases only by starting an election or by seeing a higher term",
            move |step| {
                let Some((server, before, after)) = changed::<N>(step) else { return Outcome::holds() };
                let term = after.current_term();
                let has_it = |other| {
                    other != server
                        && group.look(step.after, other).is_some_and(|node| node.current_term() >= term)
                };
                if term <= before.current_term()
                    || after.voted_for() == Some(server)
                    || group.addresses().any(has_it)
                {
                    return Outcome::holds();
                }
                Outcome::fails(format!("{server} went to term {term} without standing for election, and no other server has reached it"))
                .blaming(server, "current_term")
            },
        )
    }
}

/// A vote goes to a server that has reached its term. (Figure 2, RequestVote, receiver 1)
pub(super) fn votes_follow_requests<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::new("a vote in term T goes to a candidate that has reached term T", |step| {
        let behind = || {
            let (server, before, after) = changed::<N>(step)?;
            let (candidate, term) = (after.voted_for()?, after.current_term());
            let is_new = (before.voted_for(), before.current_term()) != (Some(candidate), term);
            let reached = is_new.then(|| step.after.node::<N>(candidate))??.current_term();
            (reached < term).then(|| {
                Outcome::fails(format!(
                    "{server} voted in term {term} for {candidate}, which is only in term {reached}"
                ))
                .blaming(server, "voted_for")
            })
        };
        behind().unwrap_or_else(Outcome::holds)
    })
}

/// A message from a server in an earlier term changes neither term nor role. Only pre-votes count across terms. (Section 5.1)
pub(super) fn stale_servers_change_nothing<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::new("a stale message changes neither term nor role", |step| {
        let disturbed = || {
            let Event::Deliver(envelope) = step.event else { return None };
            let (server, before, after) = changed::<N>(step)?;
            let (old, new) = ((before.role(), before.current_term()), (after.role(), after.current_term()));
            let sender = (old != new && old.0 != Role::PreCandidate)
                .then(|| step.after.node::<N>(envelope.from))??;
            let (from, term) = (envelope.from, sender.current_term());
            (term < old.1).then(|| {
                let change = format!("from {:?} in term {} to {:?} in term {}", old.0, old.1, new.0, new.1);
                Outcome::fails(format!(
                    "{server} went {change} on a message from {from}, which is only in term {term}"
                ))
                .blaming(server, "role")
                .blaming(server, "current_term")
            })
        };
        disturbed().unwrap_or_else(Outcome::holds)
    })
}

/// Returns the server of a step, before and after it, if it is up in both states.
fn changed<'a, N: TestNode>(step: &Step<'a>) -> Option<(Address, &'a N, &'a N)> {
    let server = step.event.node();
    Some((server, step.before.node(server)?, step.after.node(server)?))
}
