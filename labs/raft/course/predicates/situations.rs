//! The situations of a server that guided searches count. They decide no verdict, so they may be imprecise for some designs.

use clientserver::{MemberChange, delivers_snapshot, observe_request};
use framework::Address;
use framework::testing::{Event, Observation, TestNode};

use crate::admin::AdminCommand;
use crate::design::Timeouts;
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::quorum::configurations;
use crate::predicates::{Group, term_at};

/// The role and the term of a server before an event.
#[derive(Clone, Copy, Default)]
pub(super) struct Office {
    role: Option<Role>,
    term: u64,
}

/// A server before an event.
#[derive(Clone, Copy, Default)]
pub(super) struct Past {
    office: Office,
    commit: u64,
    first: u64,
    last: u64,
    last_term: Option<u64>,
    /// The index and the term of its newest configuration.
    configuration: (u64, Option<u64>),
    has_lease: bool,
    has_promised: bool,
    /// Its latest failure.
    setback: Option<&'static str>,
    leading: Leading,
}

/// The operations of a leader in its term.
#[derive(Clone, Copy, Default)]
struct Leading {
    is_transferring: bool,
    has_aborted_transfer: bool,
    /// The client of the latest read, with its number of results at that time.
    reader: Option<(Address, usize)>,
}

/// Observes what part 2 has. Returns whether the role of the server has changed.
pub(super) fn observe_office<N: TestNode + Inspect>(past: &mut Office, seen: &mut Observation<'_>) -> bool {
    let Some(node) = seen.view.node::<N>(seen.event.node()) else { return false };
    let (role, term) = (node.role(), node.current_term());
    let before = std::mem::replace(past, Office { role: Some(role), term });
    let (is_restart, led) = (matches!(seen.event, Event::Restart { .. }), before.role == Some(Role::Leader));
    let has_turned =
        before.role.unwrap_or(Role::Follower) != role || role != Role::Follower && term != before.term;
    seen.occurs("restarts", is_restart)
        .occurs("asks for pre-votes", has_turned && role == Role::PreCandidate)
        .occurs("campaigns", has_turned && role == Role::Candidate)
        .occurs("is elected", has_turned && role == Role::Leader)
        .occurs("steps down", has_turned && led && term == before.term && !is_restart)
        .occurs("is deposed", led && term > before.term)
        .occurs("votes", term > before.term && role == Role::Follower && node.voted_for().is_some());
    let circumstance = match role {
        _ if is_restart => "from before its restart",
        _ if !has_turned => return false,
        Role::Leader => "from before its election",
        Role::Candidate => "from before its campaign",
        Role::PreCandidate => "from before its pre-vote",
        Role::Follower if led => "from before it lost the lead",
        Role::Follower => "from before it lost an election",
    };
    seen.turns("role", circumstance);
    true
}

impl<N: TestNode + Inspect> Group<N> {
    /// Observes a server of parts 3 to 9.
    pub(super) fn observe(&self, past: &mut Past, seen: &mut Observation<'_>, timeouts: Timeouts) {
        let server = seen.event.node();
        let Some(node) = seen.view.node::<N>(server) else { return };
        let before = *past;
        if observe_office::<N>(&mut past.office, seen) {
            past.leading = Leading::default();
        }
        (past.commit, past.first, past.last) = (node.commit_index(), node.first_index(), node.last_index());
        past.last_term = term_at(node, past.last);
        let is_restart = matches!(seen.event, Event::Restart { .. });
        let leads = node.role() == Role::Leader;

        let has_lost = past.last < before.last
            || term_at(node, before.last)
                .is_some_and(|term| before.last > 0 && Some(term) != before.last_term);
        let has_compacted = past.first > before.first.max(1) && !is_restart;
        let is_installed = has_compacted && delivers_snapshot(seen);
        seen.occurs("commits", leads && past.commit > before.commit)
            .occurs("loses entries", has_lost)
            .occurs("takes a snapshot", has_compacted && !is_installed)
            .occurs("installs a snapshot", is_installed)
            .is("with a snapshot", past.first > 1);
        if has_lost || has_compacted {
            seen.turns(
                "log",
                if has_lost { "from before it lost entries" } else { "from before its snapshot" },
            );
        }

        let is_undone = self.observe_members(past, seen, node) && has_lost;
        past.setback = match before.office.role {
            _ if is_restart => Some("after a restart"),
            _ if is_undone => Some("after an undone change"),
            _ if has_lost => Some("after it lost entries"),
            Some(Role::Leader) if !leads => Some("after it lost the lead"),
            _ => past.setback,
        };
        past.setback.inspect(|setback| _ = seen.is(setback, true));
        observe_lease(past, seen);
        if leads {
            observe_leader(&mut past.leading, seen, node, past.last > before.last, timeouts);
        }
    }

    /// Returns whether the configuration that the server had was uncommitted, and is no longer in its log.
    fn observe_members(&self, past: &mut Past, seen: &mut Observation<'_>, node: &N) -> bool {
        let (server, mut known) = (seen.event.node(), configurations(node));
        let (index, newest) = known.next().unwrap_or((0, &self.bootstrap));
        let is_open = index > past.commit;
        let (earlier, its_term) = std::mem::replace(&mut past.configuration, (index, term_at(node, index)));
        let is_undone = earlier >= past.first && earlier > 0 && term_at(node, earlier) != its_term;
        let previous = known.next().map(|(_, configuration)| configuration);
        let joint =
            [Some(newest), previous.filter(|_| is_open)].into_iter().flatten().find(|it| it.is_joint());
        if let Some(joint) = joint {
            seen.is(MemberChange::of(&joint.outgoing, &joint.voters).circumstance(), true)
                .is("while voters are demoted", !joint.learners_next.is_empty())
                .is("while it leaves", joint.outgoing.contains(&server) && !joint.voters.contains(&server))
                .is(if newest.is_joint() { "in C_old,new" } else { "while C_new is uncommitted" }, true);
        }
        let is_learner = newest.learners.contains(&server);
        seen.is("while learners change", is_open && joint.is_none()).is("as a learner", is_learner);
        if is_undone || index != earlier && index >= past.first {
            let circumstance = match newest.voters.contains(&server) {
                _ if is_undone => "from before a change was undone",
                _ if newest.is_joint() => "from before C_old,new",
                true => "from before its configuration as a voter",
                false if is_learner => "from before its configuration as a learner",
                false => "from before its removal",
            };
            seen.turns("members", circumstance);
        }
        is_undone
    }
}

fn observe_lease(past: &mut Past, seen: &mut Observation<'_>) {
    let timers = seen.view.timers(seen.event.node());
    let has_lease = timers.iter().any(|pending| pending.length.is_lease());
    let has_promised = timers.iter().any(|pending| pending.length.is_wait());
    if has_lease != past.has_lease {
        seen.turns("lease", if has_lease { "from before its lease" } else { "from before its lease ended" });
    }
    if has_promised != past.has_promised {
        seen.turns("wait", if has_promised { "from before its wait" } else { "from before its wait ended" });
    }
    (past.has_lease, past.has_promised) = (has_lease, has_promised);
    let stands = matches!(past.office.role, Some(Role::Candidate | Role::PreCandidate));
    seen.is("with a lease", has_lease)
        .is("during a wait", has_promised)
        .is("as a candidate during a wait", has_promised && stands);
}

fn observe_leader<N: Inspect>(
    leading: &mut Leading,
    seen: &mut Observation<'_>,
    node: &N,
    has_appended: bool,
    timeouts: Timeouts,
) {
    let is_timeout =
        matches!(seen.event, Event::Fire { timer, .. } if timer.length.at_least() >= timeouts.election);
    if leading.is_transferring && (is_timeout || has_appended) {
        (leading.is_transferring, leading.has_aborted_transfer) = (false, true);
    }
    if observe_request(seen) {
        leading.reader = seen.requester.map(|client| (client.address(), client.result_count()));
    }
    match seen.requester.and_then(|admin| admin.command(admin.result_count())) {
        Some(AdminCommand::TransferLeadership(target)) if target != seen.event.node() => {
            let is_valid = node.configuration().is_none_or(|its| its.voters.contains(&target));
            leading.is_transferring |= is_valid;
            seen.occurs("gets a transfer", is_valid)
        }
        Some(AdminCommand::ChangeMembership { .. }) => seen.occurs("gets a change of voters", true),
        Some(AdminCommand::AddLearner(_) | AdminCommand::RemoveLearner(_)) => {
            seen.occurs("gets a change of learners", true)
        }
        _ => seen,
    };
    let is_waiting =
        |(client, results)| seen.view.worker(client).is_some_and(|client| client.result_count() == results);
    let mut open =
        (node.commit_index().saturating_add(1)..=node.last_index()).filter_map(|index| node.entry(index));
    let is_reading = leading.reader.is_some_and(is_waiting);
    seen.is("as a new leader", term_at(node, node.commit_index()) != Some(node.current_term()))
        .is("during a write", open.any(|entry| matches!(entry.kind, EntryKind::Command(_))))
        .is("during a read", is_reading)
        .is("during a transfer", leading.is_transferring)
        .is("after a failed transfer", leading.has_aborted_transfer && !leading.is_transferring);
}
