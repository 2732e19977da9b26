//! Leadership transfer, recognized by its effect, since tests know no message of a solution. (Part 7)

use framework::Address;
use framework::testing::predicate::trial::{Handled, deliver};
use framework::testing::{Envelope, Event, Outcome, Step, StepPredicate, TestNode};

use crate::configuration::Configuration;
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::term_at;

/// A leader that has just told another server to campaign appends no command of a client or an administrator: the other log would be
/// too short to win.
///
/// Both halves are tried on copies of the servers. Timers are not judged, because one may abort the transfer.
pub fn handover_stops_commands<N: TestNode + Inspect>() -> StepPredicate {
    StepPredicate::new("a leader accepts no commands during a leadership transfer", |step| {
        let leader = step.event.node();
        let Some((node, successor)) = handover::<N>(step) else { return Outcome::holds() };
        // A change that has begun must continue.
        let is_joint = node.configuration().is_some_and(Configuration::is_joint);
        let would_append = |request: &Envelope| {
            let Some(Handled { node: tried, .. }) = deliver(node, request) else { return false };
            let mut added =
                (node.last_index() + 1..=tried.last_index()).filter_map(|index| tried.entry(index));
            added.any(|entry| match entry.kind {
                EntryKind::Command(_) => true,
                EntryKind::Configuration(_) => !is_joint,
                EntryKind::Noop => false,
            })
        };
        let accepts = step.after.any_envelope(|request| {
            request.to == leader && step.after.worker(request.from).is_some() && would_append(request)
        });
        if !accepts {
            return Outcome::holds();
        }
        Outcome::fails(format!(
            "{leader} tells {successor} to take over, but would append a command that arrives next"
        ))
        .blaming(leader, "role")
    })
}

/// Returns the leader after a step, and the server that a message of this step would turn into a candidate.
fn handover<'a, N: TestNode + Inspect>(step: &Step<'a>) -> Option<(&'a N, Address)> {
    let Event::Deliver(envelope) = step.event else { return None };
    let leader = envelope.to;
    // A leader that leaves the group may hand over without a transfer.
    let stays = |node: &N| node.configuration().is_none_or(|its| its.voters.contains(&leader));
    let after = step.after.node::<N>(leader).filter(|node| node.role() == Role::Leader && stays(node))?;
    let handled = deliver(step.before.node::<N>(leader)?, envelope)?;
    handled.sent.iter().find_map(|sent| {
        // A server whose log is not complete yet may stand when it gets the rest, because of an earlier message.
        let end = |node: &N| (node.last_index(), term_at(node, node.last_index()));
        let is_ready = |node: &&N| node.role() == Role::Follower && end(node) == end(after);
        let tried = deliver(step.after.node::<N>(sent.to).filter(is_ready)?, sent)?.node;
        (tried.role() == Role::Candidate).then_some((after, sent.to))
    })
}
