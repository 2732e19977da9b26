//! Tells how far a search has got with each change of the voters. A refusal also answers the administrator, so the goal does not show that.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use framework::Address;
use framework::sorted::SortedMap;
use framework::testing::{Tracked, Tracker, View, Worker};

use crate::admin::{AdminCommand, AdminResponse};
use crate::configuration::numbers;
use crate::inspect::Inspect;
use crate::installed::Server;
use crate::predicates::configurations;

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

/// The tracker of a search with membership changes.
#[derive(Debug)]
pub(crate) struct Changes {
    /// The new voters of each change that `--admin` asks for.
    asked: Vec<Servers>,
    /// By the new voters.
    seen: Mutex<SortedMap<Servers, Seen>>,
}

impl Changes {
    /// Returns a tracker for the commands of all administrators, unless they were never meant to change the voters.
    pub(crate) fn new(has_spare: bool, commands: &[AdminCommand]) -> Option<Self> {
        let asked = Vec::from_iter(commands.iter().filter_map(|command| match command {
            AdminCommand::ChangeMembership { voters, .. } => Some(voters.clone()),
            _ => None,
        }));
        let lacks_admin = has_spare && commands.is_empty();
        (lacks_admin || !asked.is_empty()).then(|| Self { asked, seen: Mutex::default() })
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
        if let Some(server) = view.any_node(node).and_then(|state| state.of_type::<Server>()) {
            self.observe_server(server);
        } else if let Some(admin) = view.worker(node) {
            self.observe_admin(admin);
        }
    }

    fn progress(&self, has_generated: bool) -> Tracked {
        let all = self.seen();
        let furthest = all.values().filter(|seen| seen.is_joint).max_by_key(|seen| seen.is_done);
        let mut tracked = Tracked::default();

        let has_other_changes = all.keys().any(|voters| self.asked.iter().all(|it| it != voters));
        if let Some(seen) = furthest.filter(|_| has_generated && has_other_changes) {
            tracked.lines.push(format!("membership: at least one change {}", seen.describe()));
            return tracked;
        }

        if furthest.is_none() {
            let missed = "no change of the voters began, so this search says nothing about joint consensus";
            if self.asked.is_empty() {
                tracked.warnings.push(format!("{missed}; ask for one with `--admin`"));
            } else if all.is_empty() {
                let advice = "`--part 8 --strategy bfs` alone searches a change that is small enough";
                tracked.missed = Some(format!("{missed}; {advice}"));
            } else {
                tracked.missed = Some(missed.to_owned());
            }
        }

        for voters in &self.asked {
            let seen = all.get(voters).copied().unwrap_or_default();
            let place = if has_generated && seen.is_joint { "in at least one system, " } else { "" };
            tracked.lines.push(format!(
                "membership: {place}the change to {} {}",
                numbers(voters),
                seen.describe()
            ));
        }
        tracked
    }
}
