//! The nodes that may crash and restart in a search, and the limits for both.

use framework::Address;
use framework::sorted::SortedMap;
use framework::testing::AnyNode;

/// The numbers of crashes and restarts that a search may use, counted from its start, and the nodes that may crash. By
/// default, nothing crashes.
///
/// The numbers used so far are part of a state in such a search: with fewer faults left, less can happen.
///
/// ```
/// # use engine::model::faults::Faults;
/// # use framework::Address;
/// let mut faults = Faults::default();
/// faults.crashes(1).restarts(1).node(Address::server(3), false);
/// assert!(!faults.is_off());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    crashes: u16,
    restarts: u16,
    nodes: SortedMap<Address, bool>,
    spares_other_servers: bool,
}

impl Faults {
    /// Allows `count` crashes in all.
    pub fn crashes(&mut self, count: u16) -> &mut Self {
        self.crashes = count;
        self
    }

    /// Allows `count` restarts in all. Starting a node that was added as not started counts as a restart.
    pub fn restarts(&mut self, count: u16) -> &mut Self {
        self.restarts = count;
        self
    }

    /// Sets whether a node may crash. By default, all nodes except client workers may.
    pub fn node(&mut self, node: Address, may_crash: bool) -> &mut Self {
        self.nodes.insert(node, may_crash);
        self
    }

    /// Lets these nodes crash, and no other whose address is an [`Address::server`], however many the system has.
    pub fn only_servers(&mut self, servers: &[Address]) -> &mut Self {
        self.nodes.retain(|node, _| !is_server(*node));
        self.nodes.extend(servers.iter().map(|server| (*server, true)));
        self.spares_other_servers = true;
        self
    }

    /// Returns the number of crashes that are allowed.
    pub fn max_crashes(&self) -> u16 {
        self.crashes
    }

    /// Returns whether nothing may crash or restart.
    pub fn is_off(&self) -> bool {
        self.crashes == 0 && self.restarts == 0
    }

    /// Returns whether the node at `address` may crash while crashes are left.
    pub fn may_crash(&self, address: Address, node: &dyn AnyNode) -> bool {
        self.nodes.get(&address).copied().unwrap_or_else(|| {
            node.as_worker().is_none() && !(self.spares_other_servers && is_server(address))
        })
    }

    /// Returns whether a restart is left after `used` of them.
    pub(crate) fn restarts_left(&self, used: usize) -> bool {
        used < usize::from(self.restarts)
    }

    /// Returns the number of restarts that are allowed.
    pub fn max_restarts(&self) -> u16 {
        self.restarts
    }

    /// Returns the nodes that are explicitly allowed to crash.
    pub fn chosen(&self) -> impl Iterator<Item = Address> {
        self.nodes.iter().filter(|(_, may_crash)| **may_crash).map(|(address, _)| *address)
    }

    /// Returns every address that a setting names, so that a caller can check that the system has them.
    pub fn addresses(&self) -> impl Iterator<Item = Address> {
        self.nodes.keys().copied()
    }

    /// Describes in words which faults may happen among these nodes.
    pub(crate) fn text(&self, may_crash: &[Address]) -> String {
        let counted = |count: u16, what: &str| {
            let s = if count == 1 {
                ""
            } else if what.ends_with("sh") {
                "es"
            } else {
                "s"
            };
            if count == 0 { format!("no {what}") } else { format!("at most {count} {what}{s}") }
        };
        let nodes: Vec<String> = may_crash.iter().map(Address::to_string).collect();
        let of = if self.crashes == 0 { String::new() } else { format!(" of {}", nodes.join(", ")) };
        format!("{}{of}; {}", counted(self.crashes, "crash"), counted(self.restarts, "restart"))
    }

    /// Returns the text that checkpoints store and compare. A new field may appear only if it differs from its default.
    pub(crate) fn checkpoint_text(&self) -> String {
        let Self { crashes, restarts, nodes, spares_other_servers } = self;
        let mut fields = format!("crashes: {crashes}, restarts: {restarts}, nodes: {nodes:?}");
        if *spares_other_servers {
            fields += ", spares_other_servers: true";
        }
        format!("Faults {{ {fields} }}")
    }

    /// Returns the budget in the form of the faults used.
    pub(crate) fn budget(&self) -> Used {
        Used::default().and(self.crashes, self.restarts)
    }
}

fn is_server(address: Address) -> bool {
    address.number().is_some_and(|number| address == Address::server(number))
}

/// The crashes and restarts used so far, in one word of a state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Used(u32);

impl Used {
    /// The amount that a crash adds to the word.
    pub(crate) const CRASH: u32 = 1 << 16;
    /// The amount that a restart adds to the word.
    pub(crate) const RESTART: u32 = 1;

    pub(crate) fn from_word(word: u32) -> Self {
        Self(word)
    }

    /// Returns the sum with more crashes and restarts.
    pub(crate) fn and(self, crashes: u16, restarts: u16) -> Self {
        Self(self.0 + u32::from(crashes) * Self::CRASH + u32::from(restarts) * Self::RESTART)
    }

    fn crashes(self) -> u32 {
        self.0 >> 16
    }

    fn restarts(self) -> u32 {
        self.0 & 0xffff
    }

    /// Returns whether one more crash is within the budget.
    pub(crate) fn crash_left(self, budget: Self) -> bool {
        self.crashes() < budget.crashes()
    }

    /// Returns whether one more restart is within the budget.
    pub(crate) fn restart_left(self, budget: Self) -> bool {
        self.restarts() < budget.restarts()
    }

    /// Returns the share in the hash of a state: 0 as long as no faults were used.
    pub(crate) fn hash(self) -> u64 {
        u64::from(self.0).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }
}
