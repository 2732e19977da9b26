//! Whole changes in groups of one or two voters: every execution from the first event on, with all properties.
//!
//! Each is the last stage of a test that needs the same features. A design with more states than the budget passes at the budget.

use raft::drawn::Plan;
use raft::predicates::term_above;
use raft::{Options, Reconfigurable};
use raftkit::guided::{administered, check_everything};
use raftkit::{A1, A2, with_noop};
use testkit::{Failed, SearchTest};

/// The budget of each search. The reference needs half of it at most.
const STATES: u64 = 50_000;

/// A small system.
pub(crate) struct Change {
    title: &'static str,
    voters: u16,
    servers: u16,
    admins: &'static [&'static [&'static str]],
    /// The command of its client, if it has one.
    command: Option<&'static str>,
    snapshot_every: Option<u64>,
    read_index: bool,
    crashes: u16,
    max_term: u64,
}

const ONE_TERM: Change = Change {
    title: "",
    voters: 1,
    servers: 2,
    admins: &[&["LEARN:2", "CHANGE:2"]],
    command: None,
    snapshot_every: None,
    read_index: false,
    crashes: 0,
    max_term: 1,
};

pub(crate) const TWO_TERMS: Change =
    Change { title: "{1} → {2} is safe for two terms", max_term: 2, ..ONE_TERM };

pub(crate) const CRASHES: Change =
    Change { title: "{1} → {2} is safe with two crashes", crashes: 2, ..TWO_TERMS };

pub(crate) const WRITE: Change =
    Change { title: "{1} → {2} is safe beside a write", command: Some("PUT:k:v"), ..ONE_TERM };

pub(crate) const READS: Change =
    Change { title: "{1} → {2} is safe for reads without entries", read_index: true, ..ONE_TERM };

pub(crate) const TWO_NEW_VOTERS: Change = Change {
    title: "{1} → {2,3} is safe",
    servers: 3,
    admins: &[&["LEARN:2", "LEARN:3", "CHANGE:2,3"]],
    ..ONE_TERM
};

pub(crate) const DEMOTION: Change = Change {
    title: "server2 is safely added, promoted, demoted and removed",
    admins: &[&["LEARN:2", "CHANGE:1,2", "RETAIN:1", "FORGET:2"]],
    ..ONE_TERM
};

pub(crate) const SNAPSHOTS: Change = Change {
    title: "{1} → {1,2} → {2} is safe with a snapshot after each entry",
    admins: &[&["LEARN:2", "CHANGE:1,2", "CHANGE:2"]],
    snapshot_every: Some(1),
    ..ONE_TERM
};

pub(crate) const TRANSFER: Change = Change {
    title: "{1,2} → {1} is safe beside a leadership transfer",
    voters: 2,
    admins: &[&["TRANSFER:2"], &["CHANGE:1"]],
    ..ONE_TERM
};

pub(crate) const TWO_ADMINISTRATORS: Change = Change {
    title: "{1,2} → {1} is safe while another administrator adds a learner",
    voters: 2,
    servers: 3,
    admins: &[&["CHANGE:1"], &["LEARN:3"]],
    ..ONE_TERM
};

impl Change {
    /// Searches the system. Its properties replace those of the test so far.
    pub(crate) fn search<D: Reconfigurable + Default>(&self, search: &mut SearchTest) -> Result<(), Failed> {
        let plan = self.plan();
        let setup = administered::<D>(&plan)?;
        check_everything(search.forget_properties(), &plan, &setup, self.crashes > 0)?;
        let start = setup.start_changing(search)?;

        // The network repeats an administrator's requests anyway, and its timers would double the states.
        let admins = &[A1, A2][..self.admins.len()];
        search
            .stage(self.title)
            .delivery(|delivery| admins.iter().for_each(|admin| _ = delivery.node_timers(*admin, false)))
            .settings(|settings| _ = settings.faults.crashes(self.crashes).restarts(self.crashes))
            .prune(term_above::<D::Server>(self.max_term))
            .reduced(STATES)
            .from(&start)
            .map(drop)
    }

    fn plan(&self) -> Plan {
        let owned = |commands: &[&str]| commands.iter().map(ToString::to_string).collect();

        let mut plan = Plan::default();
        plan.members = self.voters;
        plan.servers = self.servers;
        plan.features =
            Options { snapshot_every: self.snapshot_every, read_index: self.read_index, ..with_noop() };
        plan.admins = self.admins.iter().map(|commands| owned(commands)).collect();
        plan.clients = self.command.iter().map(|command| owned(&[command])).collect();
        plan
    }
}
