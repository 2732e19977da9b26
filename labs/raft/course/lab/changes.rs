//! Tells how far a search has got with each change of the voters. A refusal also answers the administrator, so the goal does not show that.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use framework::Address;
use framework::sorted::SortedMap;
use framework::testing::{Tracked, Tracker, View, Worker};

use crate::admin::{AdminCommand, AdminResponse};
use crate::configuration::numbers;
use crate::inspect::Inspect;
use crate::lease_server::LeaseServer;
use crate::predicates::configurations;
use crate::server::RaftServer;

type Servers = BTreeSet<Address>;

/// The facts that any checked state has shown about a change.
#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    is_refused: bool,
    is_joint: bool,
    /// C<sub>new</sub> is committed, or the administrator was told so.
    is_done: bool,
}

impl Seen {
    fn describe(self) -> &'static str {
        match self {
            Self { is_joint: true, is_done: true, .. } => "became joint (C_old,new), and C_new was committed",
            Self { is_joint: true, .. } => "became joint (C_old,new), but C_new was never committed",
            Self { is_done: true, .. } => "was answered with `Ok`, without a joint configuration",
            Self { is_refused: true, .. } => "was refused",
            _ => "never began",
        }
    }
}

/// A change that `--admin` asks for.
#[derive(Debug)]
struct Change {
    voters: Servers,
    /// The new voters that lack a `LEARN` before it.
    strangers: Servers,
}

/// The tracker of a search with membership changes.
#[derive(Debug)]
pub(crate) struct Changes {
    asked: Vec<Change>,
    /// By the new voters.
    seen: Mutex<SortedMap<Servers, Seen>>,
}

impl Changes {
    /// Returns a tracker for the commands of these administrators, unless they were never meant to change the voters.
    pub(crate) fn new(members: &Servers, has_spare: bool, admins: &[Vec<AdminCommand>]) -> Option<Self> {
        let asked = Vec::from_iter((0..admins.len()).flat_map(|admin| changes_of(admin, admins, members)));
        let lacks_admin = has_spare && admins.iter().all(Vec::is_empty);
        (lacks_admin || !asked.is_empty()).then(|| Self { asked, seen: Mutex::default() })
    }

    /// Returns the first new voter that is not a learner when its change is asked for.
    pub(crate) fn stranger(&self) -> Option<Address> {
        self.asked.iter().find_map(|change| change.strangers.first().copied())
    }

    fn seen(&self) -> MutexGuard<'_, SortedMap<Servers, Seen>> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn observe_server(&self, server: &dyn Inspect) {
        let mut next_is_committed = false;
        for (index, configuration) in configurations(server) {
            if configuration.is_joint() {
                let mut all = self.seen();
                let seen = all.entry(configuration.voters.clone()).or_default();
                seen.is_joint = true;
                seen.is_done |= next_is_committed;
            }
            next_is_committed = index <= server.commit_index();
        }
    }

    fn observe_admin(&self, admin: Worker<'_>) {
        for (number, response) in admin.results::<AdminResponse>().unwrap_or_default().iter().enumerate() {
            if let Some(AdminCommand::ChangeMembership { voters, .. }) = admin.command(number) {
                let mut all = self.seen();
                let seen = all.entry(voters).or_default();
                seen.is_refused |= *response == AdminResponse::Refused;
                seen.is_done |= *response == AdminResponse::Ok;
            }
        }
    }
}

impl Tracker for Changes {
    fn observe(&self, view: &View<'_>, node: Address) {
        let state = view.any_node(node).map(|state| state.as_any());
        if let Some(server) = state.and_then(|state| state.downcast_ref::<RaftServer>()) {
            self.observe_server(server);
        } else if let Some(server) = state.and_then(|state| state.downcast_ref::<LeaseServer>()) {
            self.observe_server(server);
        } else if let Some(admin) = view.worker(node) {
            self.observe_admin(admin);
        }
    }

    fn progress(&self, has_generated: bool) -> Tracked {
        let all = self.seen();
        let furthest = all.values().filter(|seen| seen.is_joint).max_by_key(|seen| seen.is_done);
        let mut tracked = Tracked::default();

        let has_other_changes = all.keys().any(|voters| self.asked.iter().all(|it| it.voters != *voters));
        if let Some(seen) = furthest.filter(|_| has_generated && has_other_changes) {
            tracked.lines.push(format!("membership: at least one change {}", seen.describe()));
            return tracked;
        }

        if furthest.is_none() {
            let reason = match (self.asked.is_empty(), all.is_empty()) {
                (true, _) => "; ask for one with `--admin`",
                (false, true) => "; `--part 8 --strategy bfs` alone searches a change that is small enough",
                (false, false) => "",
            };
            tracked.warnings.push(format!(
                "no change of the voters began, so this search says nothing about joint consensus{reason}"
            ));
        }
        for change in &self.asked {
            let mut seen = all.get(&change.voters).copied().unwrap_or_default();
            if seen.is_refused && !change.strangers.is_empty() {
                // Any success is that of another command or system with the same new voters.
                seen = Seen { is_refused: true, ..Seen::default() };
            }

            let place = if has_generated && seen.is_joint { "in at least one system, " } else { "" };
            let voters = numbers(&change.voters);
            tracked.lines.push(format!("membership: {place}the change to {voters} {}", seen.describe()));

            let missing = change.strangers.iter().filter_map(|server| server.number());
            let missing = String::from_iter(missing.map(|number| format!("LEARN:{number};")));
            if !missing.is_empty() && (has_generated || !seen.is_joint && !seen.is_done) {
                tracked.warnings.push(format!(
                    "only a learner can become a voter: in `--admin`, put `{missing}` before the change to {voters}"
                ));
            }
        }
        tracked
    }
}

/// Returns the changes that one administrator asks for. The others may add a learner at any time.
fn changes_of(admin: usize, admins: &[Vec<AdminCommand>], members: &Servers) -> Vec<Change> {
    let others = [&admins[..admin], &admins[admin + 1..]].concat().concat();
    let mut present = members.clone();
    let mut learners = Servers::new();

    let mut changes = Vec::new();
    for command in &admins[admin] {
        match command {
            AdminCommand::AddLearner(server) => _ = learners.insert(*server),
            AdminCommand::RemoveLearner(server) => _ = learners.remove(server),
            AdminCommand::ChangeMembership { voters, retain } => {
                let mut strangers = &(voters - &present) - &learners;
                strangers.retain(|server| !others.contains(&AdminCommand::AddLearner(*server)));
                changes.push(Change { voters: voters.clone(), strangers });

                if *retain {
                    learners.append(&mut present);
                }
                learners = &learners - voters;
                present.clone_from(voters);
            }
            AdminCommand::TransferLeadership(_) | AdminCommand::GetConfiguration => {}
        }
    }
    changes
}
