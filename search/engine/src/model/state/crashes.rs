//! The nodes of a system that the allowed faults can affect.

use framework::Address;
use framework::testing::Local;

use super::State;
use crate::model::faults::Faults;

impl Faults {
    /// Returns whether any node of a system can crash.
    pub fn can_crash(&self, start: &State) -> bool {
        let mut nodes = start.addresses().iter().zip(&start.locals);
        self.max_crashes() > 0 && nodes.any(|(address, local)| self.may_crash(*address, local.node.as_ref()))
    }

    /// Returns the nodes that a search from these states sees both up and down. A predicate skips them while they are down.
    pub fn skippable(&self, starts: &[State]) -> Vec<Address> {
        let changes = |address: Address, local: &Local| match local.up {
            true => self.max_crashes() > 0 && self.may_crash(address, local.node.as_ref()),
            // The earlier stages have decided that a node is down.
            false => self.max_restarts() > 0 && starts[0].depth() == 0,
        };
        let nodes = starts[0].addresses().iter().copied().enumerate();
        let nodes =
            nodes.filter(|(i, address)| starts.iter().any(|start| changes(*address, start.local(*i))));
        nodes.map(|(_, address)| address).collect()
    }
}
