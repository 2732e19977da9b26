//! Guidance for searches without a scenario: which servers are similar, and what a group must achieve after healing.

use std::time::Duration;

use framework::Address;
use framework::testing::{Guidance, Healing, Outcome, Shape, TestNode, View};

use crate::admin::{AdminCommand, AdminResponse};
use crate::design::Timeouts;
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::quorum::{configurations, is_quorum};
use crate::predicates::situations::observe_office;
use crate::predicates::{Group, term_at};

/// The time for which a leader has to stay: several election timeouts of any design.
const STABLE: Duration = Duration::from_secs(2);

impl<N: TestNode + Inspect> Group<N> {
    /// Returns the guidance for part 2: a connected majority elects a leader, and all of it is in that leader's term.
    pub fn election_guidance(&self) -> Guidance {
        let members = self.bootstrap.clone();
        let healing = Healing::new("a connected majority follows one leader")
            .when(move |_, connected| is_quorum(&members, |server| connected.contains(&server)))
            .until(|view, connected| {
                with_leader(view, connected, |leader: (Address, &N)| {
                    among(view, connected).find_map(|server| disobeys(server, leader))
                })
            });
        let guidance = Guidance::default().observing(|past, seen| _ = observe_office::<N>(past, seen));
        guidance.with_healing(healing).abstracting(|node: &N, shape| {
            shape.fact(node.role() as u64).fact(node.voted_for().is_some()).counter(node.current_term());
            shape.watch(node.role() as u64);
        })
    }

    /// Returns the guidance for later parts. A connected majority also answers clients and finishes a membership change, and
    /// every connected member applies what the leader has committed.
    pub fn guidance(&self, timeouts: Timeouts) -> Guidance {
        self.observing(timeouts).with_healing(self.healing()).abstracting(describe_shape::<N>)
    }

    /// Returns the same for a group with check-quorum whose members stay. A leader that a majority answers also stays, whatever
    /// the other servers send. (Part 7)
    pub fn stable_guidance(&self, timeouts: Timeouts) -> Guidance {
        let is_alone = self.servers.len() == 1;
        let healing = self.healing().then_stable("the leader", STABLE, move |view, connected| {
            let leaders =
                among::<N>(view, connected).filter(|(_, node)| is_alone || node.role() == Role::Leader);
            leaders.map(|(_, node)| node.current_term()).max()
        });
        // Candidates are the servers that can disturb a leader.
        self.observing(timeouts).with_healing(healing).abstracting(|node: &N, shape| {
            describe_shape(node, shape.fact(node.role() == Role::Candidate));
        })
    }

    pub(super) fn observing(&self, timeouts: Timeouts) -> Guidance {
        let group = self.clone();
        Guidance::default().observing(move |past, seen| group.observe(past, seen, timeouts))
    }

    fn healing(&self) -> Healing {
        let (group, same) = (self.clone(), self.clone());
        Healing::new("a connected majority answers clients and catches up")
            .when(move |view, connected| group.can_progress(view, connected))
            .until(move |view, connected| same.caught_up(view, connected))
    }

    /// Returns whether every correct implementation makes progress with these nodes.
    fn can_progress(&self, view: &View<'_>, connected: &[Address]) -> bool {
        let servers = || among::<N>(view, connected);
        // An administrator's command may wait for any one server.
        let is_admin = |node: &Address| {
            view.worker(*node).is_some_and(|worker| worker.results::<AdminResponse>().is_some())
        };
        if connected.iter().any(is_admin) && servers().count() < self.servers.len() {
            return false;
        }
        // Two transfers may undo each other forever, each before its administrator asks again.
        if connected.iter().filter(|node| awaits_transfer(view, **node)).count() > 1 {
            return false;
        }
        let Some((_, newest)) = servers().max_by_key(|(_, node)| node.commit_index()) else { return false };
        // A removed server that campaigns may depose every leader. (Section 6)
        let is_removed = |server| {
            !self.latest_configuration(newest).members().contains(&server)
                && self.active_configurations(newest).len() == 1
        };
        // A candidate that does not know a new voter never asks it, and may outrun its terms forever.
        let votes = |server: Address, node: &N| {
            let configuration = self.latest_configuration(node);
            configuration.voters.contains(&server) || configuration.outgoing.contains(&server)
        };
        let end = |node: &N| (term_at(node, node.last_index()), node.last_index());
        let is_outdated = |node: &N| {
            servers().any(|(new, other)| votes(new, other) && !votes(new, node) && end(other) > end(node))
        };
        // A learner never campaigns, so if it ignores earlier terms, no leader learns of its later one.
        let is_ahead = |node: &N| {
            servers()
                .any(|(_, other)| other.role() == Role::Leader && other.current_term() < node.current_term())
        };
        // A voter that still takes itself for a learner neither campaigns nor votes for an older log.
        let is_electable = |(server, node): (Address, &N)| {
            let mut active = self.active_configurations(node).into_iter();
            let would_vote = |voter| servers().any(|(other, its)| other == voter && end(its) <= end(node));
            active.any(|known| known.voters.contains(&server) || known.outgoing.contains(&server))
                && is_quorum(self.latest_configuration(node), would_vote)
        };
        if servers().count() < self.servers.len() && !servers().any(is_electable) {
            return false;
        }
        servers().all(|(server, node)| {
            let mut active = self.active_configurations(node).into_iter();
            active.all(|configuration| is_quorum(configuration, |voter| connected.contains(&voter)))
                && !(node.role() == Role::Candidate && (is_removed(server) || is_outdated(node)))
                && (votes(server, node) || !is_ahead(node))
        })
    }

    fn caught_up(&self, view: &View<'_>, connected: &[Address]) -> Outcome {
        // A single server may answer without an election.
        if self.servers.len() == 1 {
            return Outcome::holds();
        }
        with_leader(view, connected, |(leader, node): (Address, &N)| {
            let (configuration, commit) = (self.latest_configuration(node), node.commit_index());
            let is_open = configurations(node).next().is_some_and(|(index, _)| index > commit);
            if is_open || configuration.is_joint() || !configuration.voters.contains(&leader) {
                let reason = format!("{leader} leads, but does not finish the change to {configuration}");
                return Some(Outcome::fails(reason).blaming(leader, "log").blaming(leader, "commit_index"));
            }
            let members = configuration.members();
            among::<N>(view, connected).filter(|(server, _)| members.contains(server)).find_map(|(server, other)| {
                let applied = other.last_applied();
                let lags = (applied < commit).then(|| {
                    Outcome::fails(format!("{server} has applied index {applied}, but its leader {leader} has committed index {commit}"))
                        .blaming(server, "log")
                        .blaming(server, "last_applied")
                        .blaming(leader, "commit_index")
                });
                lags.or_else(|| disobeys((server, other), (leader, node)))
            })
        })
    }
}

/// The abstraction of a server. It leaves out votes and the terms of followers: failed elections would be most of the abstract states.
///
/// The search looks ahead when a server changes its role or its configuration.
pub fn describe_shape<N: Inspect>(node: &N, shape: &mut Shape) {
    let configuration = configurations(node).next().map_or(0, |(index, _)| index);
    describe_log(node, shape.watch(node.role() as u64).watch(configuration));
}

pub(super) fn describe_log<N: Inspect>(node: &N, shape: &mut Shape) {
    let leads = node.role() == Role::Leader;
    shape.fact(leads).fact(node.commit_index()).fact(node.first_index());
    if leads {
        shape.counter(node.current_term());
    }
    for entry in (node.first_index()..=node.last_index()).filter_map(|index| node.entry(index)) {
        shape.counter(entry.term).fact(matches!(entry.kind, EntryKind::Configuration(_)));
    }
}

fn awaits_transfer(view: &View<'_>, node: Address) -> bool {
    let command = view.worker(node).and_then(|admin| admin.command(admin.result_count()));
    matches!(command, Some(AdminCommand::TransferLeadership(_)))
}

fn among<'a, N: TestNode>(view: &View<'a>, connected: &[Address]) -> impl Iterator<Item = (Address, &'a N)> {
    view.nodes::<N>().filter(|(server, _)| connected.contains(server))
}

/// Holds if a connected server leads, and the one with the latest term has no `problem`.
fn with_leader<N: TestNode + Inspect>(
    view: &View<'_>,
    connected: &[Address],
    problem: impl FnOnce((Address, &N)) -> Option<Outcome>,
) -> Outcome {
    let leaders = among::<N>(view, connected).filter(|(_, node)| node.role() == Role::Leader);
    match leaders.max_by_key(|(_, node)| node.current_term()) {
        Some(leader) => problem(leader).unwrap_or_else(Outcome::holds),
        None => among::<N>(view, connected)
            .fold(Outcome::fails("no connected server is leader"), |outcome, (server, _)| {
                outcome.blaming(server, "role")
            }),
    }
}

fn disobeys<N: Inspect>((server, node): (Address, &N), (leader, leading): (Address, &N)) -> Option<Outcome> {
    let (role, term, led) = (node.role(), node.current_term(), leading.current_term());
    (server != leader && (role != Role::Follower || term != led)).then(|| {
        Outcome::fails(format!("{server} is {role:?} in term {term}, while {leader} leads in term {led}"))
            .blaming(server, "role")
            .blaming(server, "current_term")
    })
}
