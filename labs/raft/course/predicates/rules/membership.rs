//! Rules about the configurations that a leader appends, and its answers to administrators.

use framework::testing::Event;
use framework::testing::predicate::Breach;

use super::probe::Server;
use super::{Change, Servers, is_voter, names};
use crate::admin::{AdminCommand, AdminResponse};
use crate::configuration::Configuration;
use crate::inspect::{Inspect, Role};
use crate::predicates::quorum::configurations;

/// A configuration with the index of its entry.
type Placed<'c> = (u64, &'c Configuration);

/// The step of a leader that appends a configuration, the previous configuration, and the new one.
fn appended<'s>(
    servers: &'s Servers<'_, '_, impl Server>,
    number: usize,
) -> Option<(Change<'s>, Placed<'s>, Placed<'s>)> {
    let change = servers.change(number)?;
    let Change { before, after, .. } = change;
    let led = before.role() == Role::Leader && before.current_term() == after.current_term();
    let mut all = configurations(after);
    let new = all.next().filter(|(index, _)| *index > before.last_index())?;
    let old = all.next().or_else(|| after.snapshot().is_none().then_some((0, servers.bootstrap)))?;
    (led || after.role() == Role::Leader).then_some((change, old, new))
}

pub(super) fn one_change_at_a_time(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, (index, _), (_, new)) = appended(servers, number)?;
    let reason = format!(
        "{server} appended the configuration {new} too early: its commit index has not reached the previous configuration, at index {index} (§6)"
    );
    (index > after.commit_index()).then(|| Breach::at(number, reason))
}

pub(super) fn learners_stay(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, .. }, (_, old), (_, new)) = appended(servers, number)?;
    let lost = &(&old.learners | &old.learners_next) - &new.members();
    let reason = format!(
        "{server} appended the configuration {new}, which must also have {} as a learner (§6)",
        names(lost.clone())
    );
    ((old.is_joint() || new.is_joint()) && !lost.is_empty()).then(|| Breach::at(number, reason))
}

pub(super) fn leader_leaves_last(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (Change { server, after, .. }, _, (index, new)) = appended(servers, number)?;
    // A timer may also show that too few servers answer.
    let is_early = matches!(servers.path.event(number), Event::Deliver(_))
        && after.role() != Role::Leader
        && !is_voter(new, server)
        && index > after.commit_index();
    is_early.then(|| Breach::at(number, format!("{server} stepped down before {new} was committed (§6)")))
}

pub(super) fn answers_are_committed(servers: &Servers<'_, '_, impl Server>, number: usize) -> Option<Breach> {
    let (reply, replied) = servers.path.received(number).filter(|(_, replied)| *replied > 0)?;
    let worker = |number: usize| servers.path.after(number).worker(reply.to);
    let (done, admin) = (worker(number - 1)?.result_count(), worker(number)?);
    let (response, command) =
        (admin.results::<AdminResponse>()?.get(done)?, admin.command::<AdminCommand>(done)?);
    let fits = |configuration: &Configuration| match (response, &command) {
        (AdminResponse::Configuration(told), _) => told == configuration && !told.is_joint(),
        (AdminResponse::Ok, AdminCommand::AddLearner(server)) => configuration.members().contains(server),
        (AdminResponse::Ok, AdminCommand::RemoveLearner(server)) => !configuration.learners.contains(server),
        (AdminResponse::Ok, AdminCommand::ChangeMembership { voters, .. }) => {
            configuration.voters == *voters && !configuration.is_joint()
        }
        _ => true,
    };
    // A server that crashed in that step may hide the commit.
    servers.at(replied, reply.from)?;
    let has_committed = |state: &dyn Inspect| {
        configurations(state)
            .any(|(index, configuration)| index <= state.commit_index() && fits(configuration))
    };
    let reason = format!(
        "{} answered {command:?} from {}, although no committed configuration matches that answer yet (§6)",
        reply.from, reply.to
    );
    (!fits(servers.bootstrap) && !servers.past(replied).any(has_committed))
        .then(|| Breach::at(replied, reason))
}
