//! The optional top-level field `layers`: the groups of replicas, and the protocol that is embedded in them.

use std::collections::BTreeMap;

use framework::Address;
use framework::testing::picture;
use serde::{Deserialize, Serialize};

use super::{TraceFile, within};

/// The largest size of the field in bytes.
const LAYERS_MAX: usize = 8 << 10;

/// The structure of a system in which an embedded protocol replicates the application of each group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Layers {
    /// The name of the group of each node that is in one, by its address.
    pub groups: BTreeMap<String, String>,
    /// The outermost variants of the embedded protocol's messages and timers.
    pub embedded: Vec<String>,
    /// The names of the applications' types.
    pub applications: Vec<String>,
}

impl TraceFile {
    /// The layers, if the system has any. A malformed field counts as missing.
    pub fn layers(&self) -> Option<Layers> {
        self.optional.layers.clone()
    }

    /// Records the layers of a system with these nodes.
    pub fn set_layers(&mut self, layers: &picture::Layers, nodes: &[Address]) {
        let membership = |node: &Address| Some((node.to_string(), (layers.group_of)(*node)?));
        let stored = Layers {
            groups: nodes.iter().filter_map(membership).collect(),
            embedded: layers.embedded.iter().copied().map(str::to_owned).collect(),
            applications: layers.applications.iter().copied().map(str::to_owned).collect(),
        };
        self.optional.layers = within(LAYERS_MAX, Some(stored));
    }
}
