//! Whole changes in groups of one or two voters: every execution from the first event on, with all properties.
//!
//! Each is the last stage of a test that needs the same features. A design with more states than the budget passes at the budget.

use raft::drawn::Plan;
use raft::predicates::term_above;
use raft::small::{self, SmallSystem};
use raft::{Options, Reconfigurable};
use raftkit::guided::{administered, check_everything};
use raftkit::{A1, A2, with_noop};
use testkit::{Failed, SearchTest};

/// The budget of each search. The reference needs half of it at most.
const STATES: u64 = 50_000;

/// The search of a small system.
pub(crate) struct Change {
    title: &'static str,
    system: SmallSystem,
    /// The last term. A search has less time than a proof.
    max_term: u64,
}

pub(crate) const TWO_TERMS: Change =
    Change { title: "{1} → {2} is safe for two terms", system: small::REPLACEMENT, max_term: 2 };

pub(crate) const CRASHES: Change =
    Change { title: "{1} → {2} is safe with two crashes", system: small::CRASHES, max_term: 2 };

pub(crate) const WRITE: Change =
    Change { title: "{1} → {2} is safe beside a write", system: small::WRITE, max_term: 1 };

pub(crate) const READS: Change =
    Change { title: "{1} → {2} is safe for reads without entries", system: small::READS, max_term: 1 };

pub(crate) const TWO_NEW_VOTERS: Change =
    Change { title: "{1} → {2,3} is safe", system: small::TWO_NEW_VOTERS, max_term: 1 };

pub(crate) const DEMOTION: Change = Change {
    title: "server2 is safely added, promoted, demoted and removed",
    system: small::DEMOTION,
    max_term: 1,
};

pub(crate) const SNAPSHOTS: Change = Change {
    title: "{1} → {1,2} → {2} is safe with a snapshot after each entry",
    system: small::SNAPSHOTS,
    max_term: 1,
};

pub(crate) const TRANSFER: Change = Change {
    title: "{1,2} → {1} is safe beside a leadership transfer",
    system: small::TRANSFER,
    max_term: 1,
};

pub(crate) const TWO_ADMINISTRATORS: Change = Change {
    title: "{1,2} → {1} is safe while another administrator adds a learner",
    system: small::TWO_ADMINISTRATORS,
    max_term: 1,
};

impl Change {
    /// Searches the system. Its properties replace those of the test so far.
    pub(crate) fn search<D: Reconfigurable + Default>(&self, search: &mut SearchTest) -> Result<(), Failed> {
        let crashes = self.system.crashes;
        let plan = self.plan();
        let setup = administered::<D>(&plan)?;
        check_everything(search.forget_properties(), &plan, &setup, crashes > 0)?;
        let start = setup.start_changing(search)?;

        // The network repeats an administrator's requests anyway, and its timers would double the states.
        let admins = &[A1, A2][..self.system.admins.len()];
        search
            .stage(self.title)
            .delivery(|delivery| admins.iter().for_each(|admin| _ = delivery.node_timers(*admin, false)))
            .settings(|settings| _ = settings.faults.crashes(crashes).restarts(crashes))
            .prune(term_above::<D::Server>(self.max_term))
            .reduced(STATES)
            .from(&start)
            .map(drop)
    }

    fn plan(&self) -> Plan {
        let owned = |commands: &[&str]| commands.iter().map(ToString::to_string).collect();
        let SmallSystem { snapshot_every, read_index, pre_vote, check_quorum, .. } = self.system;

        let mut plan = Plan::default();
        plan.members = self.system.voters;
        plan.servers = self.system.voters + self.system.spare;
        plan.features = Options { snapshot_every, read_index, pre_vote, check_quorum, ..with_noop() };
        plan.admins = self.system.admins.iter().map(|commands| owned(commands)).collect();
        plan.clients = vec![owned(self.system.workload); self.system.clients.into()];
        plan
    }
}
