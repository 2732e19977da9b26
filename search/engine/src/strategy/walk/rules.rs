//! The events that the settings of a search allow, by the numbers of nodes.

use std::sync::Arc;

use framework::Address;
use framework::model::CrashPoints;
use framework::testing::Links;

use crate::config::Config;
use crate::model::audit;
use crate::model::faults::Used;
use crate::model::state::State;

/// The rules.
pub(crate) struct Rules {
    pub(crate) addresses: Arc<[Address]>,
    pub(crate) links: Links,
    /// Whether progress may be demanded at all.
    pub(crate) liveness: bool,
    /// By sender and then by receiver, whether messages arrive.
    pub(crate) delivers: Vec<Vec<bool>>,
    /// For each node whether its timers fire.
    pub(crate) fires: Vec<bool>,
    /// For each node whether it may crash, if crashes are left.
    pub(crate) crashes: Vec<bool>,
    /// The number of faults that may happen.
    pub(crate) budget: Used,
    pub(crate) crash_points: CrashPoints,
    /// Whether the schedules' lists of events are [audited](audit).
    pub(crate) is_audited: bool,
}

impl Rules {
    pub(crate) fn new(start: &State, settings: &Config) -> Self {
        let (addresses, delivery) = (Arc::clone(&start.addresses), &settings.delivery);
        let delivers = |from: &Address| addresses.iter().map(|to| delivery.may_deliver(*from, *to)).collect();
        let nodes = addresses.iter().zip(&start.locals);
        Self {
            links: start.links(),
            liveness: !settings.ignored.liveness,
            delivers: addresses.iter().map(delivers).collect(),
            fires: addresses.iter().map(|address| delivery.may_fire(*address)).collect(),
            crashes: nodes.map(|(a, local)| settings.faults.may_crash(*a, local.node.as_ref())).collect(),
            budget: settings.faults.budget(),
            crash_points: settings.crash_points,
            is_audited: audit::is_on(),
            addresses,
        }
    }

    /// Returns whether a message can arrive; `receiver` may be past the last node.
    pub(crate) fn lets_through(&self, from: usize, receiver: usize) -> bool {
        self.delivers[from].get(receiver) == Some(&true)
    }

    /// Returns the nodes that may crash.
    pub(crate) fn may_crash(&self) -> Vec<Address> {
        let nodes = self.addresses.iter().zip(&self.crashes);
        nodes.filter(|(_, may)| **may).map(|(address, _)| *address).collect()
    }

    /// Returns the number of the node with this address; one past the last for an address that no node has.
    pub(crate) fn receiver(&self, address: Address) -> usize {
        self.addresses.iter().position(|a| *a == address).unwrap_or(self.addresses.len())
    }
}
