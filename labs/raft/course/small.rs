//! The systems that are small enough to be checked in every execution. `cargo lab prove` takes its lists from here, and part 8 its
//! searches of whole changes.
//!
//! Each list has every feature of its part, in the smallest group that can use it, and with enough terms for a change of leader. It
//! begins with the quickest systems.

/// The command of a client. Unlike a `PUT`, it shows if it is executed twice.
pub const APPEND: &str = "APPEND:k:%a";

/// The nodes, the features and the bounds of a system.
#[derive(Clone, Copy, Debug)]
pub struct SmallSystem {
    /// The number of initial voters.
    pub voters: u16,
    /// The number of servers that wait to be added.
    pub spare: u16,
    /// The commands of each administrator.
    pub admins: &'static [&'static [&'static str]],
    /// The number of clients.
    pub clients: u16,
    /// The commands of each client.
    pub workload: &'static [&'static str],
    /// As in [`Options`](crate::Options).
    pub snapshot_every: Option<u64>,
    /// As in [`Options`](crate::Options).
    pub read_index: bool,
    /// As in [`Options`](crate::Options).
    pub pre_vote: bool,
    /// As in [`Options`](crate::Options).
    pub check_quorum: bool,
    /// The number of crashes in a search. A proof covers any number, unless this is 0.
    pub crashes: u16,
    /// The last term of a proof.
    pub max_term: u64,
    /// The length of the longest log, if it is to hold less than all commands and a no-op for each term.
    pub max_log: Option<u64>,
}

const ELECTION: SmallSystem = SmallSystem {
    voters: 3,
    spare: 0,
    admins: &[],
    clients: 0,
    workload: &[APPEND],
    snapshot_every: None,
    read_index: false,
    pre_vote: false,
    check_quorum: false,
    crashes: 0,
    max_term: 2,
    max_log: None,
};

/// Groups of odd and even sizes, and several elections in a row.
const PART_2: &[SmallSystem] = &[
    ELECTION,
    SmallSystem { voters: 4, ..ELECTION },
    SmallSystem { max_term: 4, ..ELECTION },
    SmallSystem { voters: 5, ..ELECTION },
];

const COMMAND: SmallSystem = SmallSystem { clients: 1, ..ELECTION };

/// The scenario of the paper's Figure 8: two leaders give an index different entries, and then each is elected again.
const FIGURE_8: SmallSystem = SmallSystem { clients: 2, max_term: 4, max_log: Some(1), ..ELECTION };

const PART_3: &[SmallSystem] = &[
    SmallSystem { max_term: 1, ..COMMAND },
    SmallSystem { voters: 4, max_term: 1, ..COMMAND },
    SmallSystem { voters: 5, max_term: 1, ..COMMAND },
    SmallSystem { clients: 2, max_term: 1, ..COMMAND },
    SmallSystem { voters: 2, workload: &[APPEND, "GET:k"], ..COMMAND },
    COMMAND,
    SmallSystem { voters: 4, max_log: Some(2), ..COMMAND },
    SmallSystem { max_term: 3, max_log: Some(2), ..COMMAND },
    SmallSystem { clients: 2, max_log: Some(3), ..COMMAND },
    FIGURE_8,
    SmallSystem { clients: 2, max_term: 3, max_log: Some(2), ..COMMAND },
];

const RESTARTS: SmallSystem = SmallSystem { crashes: 2, ..COMMAND };

const PART_4: &[SmallSystem] = &[
    SmallSystem { voters: 1, ..RESTARTS },
    SmallSystem { clients: 0, ..RESTARTS },
    SmallSystem { max_term: 1, ..RESTARTS },
    SmallSystem { max_log: Some(2), ..RESTARTS },
    SmallSystem { clients: 2, max_log: Some(1), ..RESTARTS },
    SmallSystem { max_term: 3, max_log: Some(2), ..RESTARTS },
];

/// {1} → {2}: no voter stays.
pub const REPLACEMENT: SmallSystem =
    SmallSystem { voters: 1, spare: 1, admins: &[&["LEARN:2", "CHANGE:2"]], ..ELECTION };

/// The same with crashes.
pub const CRASHES: SmallSystem = SmallSystem { crashes: 2, ..REPLACEMENT };

/// The same beside a client.
pub const WRITE: SmallSystem = SmallSystem { clients: 1, ..REPLACEMENT };

/// The same with reads that make no entries. A property tries them in every state, so it needs no client.
pub const READS: SmallSystem = SmallSystem { read_index: true, ..REPLACEMENT };

/// {1} → {2,3}: several servers have to catch up.
pub const TWO_NEW_VOTERS: SmallSystem =
    SmallSystem { spare: 2, admins: &[&["LEARN:2", "LEARN:3", "CHANGE:2,3"]], ..REPLACEMENT };

/// A server is added, promoted, demoted and removed.
pub const DEMOTION: SmallSystem =
    SmallSystem { admins: &[&["LEARN:2", "CHANGE:1,2", "RETAIN:1", "FORGET:2"]], ..REPLACEMENT };

/// {1} → {1,2} → {2}, with a snapshot after each entry.
pub const SNAPSHOTS: SmallSystem =
    SmallSystem { admins: &[&["LEARN:2", "CHANGE:1,2", "CHANGE:2"]], snapshot_every: Some(1), ..REPLACEMENT };

/// {1,2} → {1}, while the leader hands over.
pub const TRANSFER: SmallSystem =
    SmallSystem { voters: 2, admins: &[&["TRANSFER:2"], &["CHANGE:1"]], ..ELECTION };

/// {1,2} → {1}, while another administrator adds a learner.
pub const TWO_ADMINISTRATORS: SmallSystem =
    SmallSystem { voters: 2, spare: 1, admins: &[&["CHANGE:1"], &["LEARN:3"]], ..ELECTION };

/// {1,2} → {1,3}: one voter takes the place of another.
const EXCHANGE: SmallSystem =
    SmallSystem { voters: 2, spare: 1, admins: &[&["LEARN:3", "CHANGE:1,3"]], ..ELECTION };

/// {1,2,3} → {1}: a majority of the voters leaves.
const SHRINKING: SmallSystem = SmallSystem { admins: &[&["CHANGE:1"]], ..ELECTION };

const PART_8: &[SmallSystem] = &[
    SmallSystem { max_term: 3, ..REPLACEMENT },
    CRASHES,
    WRITE,
    // One administrator asks for a change that has to be refused, and for the configuration.
    SmallSystem { admins: &[&["LEARN:2", "CHANGE:2"], &["CHANGE:", "CONFIG"]], ..REPLACEMENT },
    TWO_NEW_VOTERS,
    DEMOTION,
    SNAPSHOTS,
    TWO_ADMINISTRATORS,
    SmallSystem { admins: &[&["LEARN:3", "CHANGE:1,2,3"]], ..EXCHANGE },
    EXCHANGE,
    SmallSystem { snapshot_every: Some(2), ..EXCHANGE },
    SmallSystem { crashes: 2, ..SNAPSHOTS },
    SmallSystem { crashes: 2, ..EXCHANGE },
    SHRINKING,
    SmallSystem { admins: &[&["CHANGE:1,2"], &["CHANGE:1,3"]], ..ELECTION },
    SmallSystem { spare: 2, admins: &[&["LEARN:4", "LEARN:5", "CHANGE:3,4,5"]], max_term: 1, ..ELECTION },
    SmallSystem { spare: 1, admins: &[&["LEARN:4", "CHANGE:1,2,4"]], ..ELECTION },
    SmallSystem { clients: 1, ..EXCHANGE },
    // Only a search can decide these. It is slow for many designs, and must not take the time of the others.
    READS,
    SmallSystem { read_index: true, max_term: 1, ..SHRINKING },
    SmallSystem { pre_vote: true, check_quorum: true, ..REPLACEMENT },
    SmallSystem { check_quorum: true, max_term: 1, ..EXCHANGE },
    TRANSFER,
];

/// The parts that have proofs, with their lists.
pub const LISTS: [(&str, &[SmallSystem]); 4] = [("2", PART_2), ("3", PART_3), ("4", PART_4), ("8", PART_8)];
