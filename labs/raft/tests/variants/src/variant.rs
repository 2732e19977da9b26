// INSTRUCTOR ONLY
//! The choices of correct designs, as switches.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::flaw::Flaw;

/// The number of entries that a leader sends at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Batch {
    AtMost(u8),
    All,
}

/// The way in which a leader finds the last matching entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Backup {
    /// One entry back for each rejection.
    Decrement,
    /// Back to the follower's last entry whose term is not too high.
    Hint,
    /// Back to the follower's first entry of the conflicting term. (Section 5.3)
    FirstOfTerm,
    /// Back to the follower's `commit_index`.
    Committed,
}

/// The heartbeats of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Heartbeat {
    /// AppendEntries without entries.
    Empty,
    /// AppendEntries with all entries without acknowledgment.
    Full,
    /// A message of its own, with the leader's `commit_index` as far as the follower is known to have it.
    Separate,
}

/// The routing of commands to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Routing {
    /// The client sends it to all servers.
    Broadcast,
    /// The client sends it to one server; if that is not the leader, it names the leader.
    Redirect,
    /// The client sends it to one server; if that is not the leader, it forwards the command.
    Forward,
    /// The client sends it to all servers, and repeats it much sooner than the handout's does.
    Hasty,
}

impl Routing {
    /// Returns the time after which a client repeats its request.
    pub(crate) fn retry(self) -> Duration {
        if self == Self::Hasty { raft::CLIENT_RETRY / 4 } else { raft::CLIENT_RETRY }
    }
}

/// Part 5: the time at which a server replaces applied entries by a snapshot, and how many.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Compaction {
    /// All of them, as soon as there are enough.
    Eager,
    /// All but the required number, when there are twice as many.
    KeepsSome,
    /// When a timer fires and there are enough, or at the latest when there would be more than twice as many.
    Late,
    /// Only when there would be more than twice as many.
    Latest,
}

/// Part 5: the handling of a snapshot whose last entry the follower has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Install {
    /// It installs the snapshot, and keeps the entries after it. (Figure 13)
    Replace,
    /// It marks the entry as committed, and applies its own entries. (etcd)
    Skip,
}

/// Part 5.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshots {
    pub compaction: Compaction,
    /// A compacted log is saved at once, and not with the next change.
    pub saved_at_once: bool,
    /// The number of pieces of a snapshot.
    pub pieces: u8,
    pub install: Install,
}

/// Part 6: the server that answers a read, and the round of heartbeats that confirms it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reads {
    /// The leader; each read begins a round.
    OwnRound,
    /// The leader; all waiting reads share the round that starts with the next heartbeat.
    NextHeartbeat,
    /// Any server; a follower asks the leader for the index that has to be applied.
    AnyServer,
}

/// Part 7: the way in which a leader detects that no server answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Doubt {
    /// At every election timeout, it checks which servers answered since the last check.
    Window,
    /// For each follower, it counts its own ticks since the last answer.
    Ticks,
}

/// Part 7: the way in which a leader transfers its leadership.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandOver {
    /// It sends the request when the target has its log.
    WhenEqual,
    /// It sends the request at once, with its last entry; the target stands for election when it has that
    /// entry.
    Summons,
}

/// Part 7.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Elections {
    /// After pre-votes without success, a server is a follower until its timer fires again, and then asks
    /// again.
    pub gives_up_asking: bool,
    /// A candidate whose election failed asks for pre-votes before the next one.
    pub asks_again: bool,
    /// A candidate sends its requests for votes twice in a term.
    pub asks_twice: bool,
    pub doubt: Doubt,
    pub hand_over: HandOver,
    /// A leader steps down when it has sent the request to stand for election.
    pub steps_down: bool,
    /// The new leader answers the administrator without waiting for a repeated request.
    pub tells_at_once: bool,
}

/// Part 8: the way in which a server finds its configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Known {
    /// It searches its log for the newest one.
    Scan,
    /// It keeps a list of them, which changes with the log.
    List,
}

/// Part 8: the time at which a leader that is not in C_new steps down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Farewell {
    /// When C_new is committed; the others are informed.
    AtOnce,
    /// At its next timer after that.
    NextTick,
    /// When C_new is committed, after asking a voter to stand for election.
    HandsOver,
    /// When C_new is committed; the others learn of it from the next leader.
    Silently,
}

/// Part 8: the record of executed requests of administrators.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Requests {
    /// Each configuration contains the requests that led to it.
    InConfiguration,
    /// A table beside the store, updated when the configuration is applied.
    Applied,
}

/// Part 8.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members {
    pub known: Known,
    /// C_new is appended when C_old,new is committed, and not at the leader's next timer.
    pub leaves_at_once: bool,
    pub farewell: Farewell,
    /// Servers that leave get the log until they know for certain that they do.
    pub tells_leavers: bool,
    pub requests: Requests,
    /// A new voter must have the leader's whole log, and not only the committed entries.
    pub whole_log_first: bool,
    /// A leader answers the administrator when the change is committed, without waiting for a repeated request.
    pub answers_at_once: bool,
}

/// A design.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Variant {
    /// A new leader appends an empty entry, even if it is not necessary.
    pub noop: bool,
    pub batch: Batch,
    /// A leader sends the next entries before the last ones are acknowledged.
    pub pipeline: bool,
    pub backup: Backup,
    /// A follower removes an entry as soon as it fails the consistency check.
    pub cuts_at_mismatch: bool,
    pub heartbeat: Heartbeat,
    /// New entries wait for the next heartbeat.
    pub lazy: bool,
    /// A leader announces a commit at once, and not with the next message.
    pub notify: bool,
    /// A leader sends new entries before it saves them. (Ongaro's dissertation, section 10.2.1)
    pub sends_first: bool,
    /// A leader appends every request that arrives, also one that waits in its log or was executed. (Figure 2)
    pub repeats: bool,
    /// Messages of an earlier term get no answer, unless part 7 needs one. (etcd)
    pub silent: bool,
    pub routing: Routing,
    /// A follower that has not voted records the leader as the server that it voted for.
    pub vote_for_leader: bool,
    /// A server repeats a vote without comparing the logs again.
    pub trusts_own_vote: bool,
    /// `commit_index` is saved, too.
    pub save_commit: bool,
    /// Every server that applies a command answers the client.
    pub all_reply: bool,
    pub snapshots: Snapshots,
    pub reads: Reads,
    /// Reads make no entries, even if they may.
    pub never_logs_reads: bool,
    pub elections: Elections,
    pub members: Members,
    pub quirk: Quirk,
    pub flaw: Flaw,
}

/// Behavior that looks like a mistake, but is correct.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Quirk {
    None,
    /// A candidate that has found another leader in its term still counts votes of that term; there are never
    /// enough.
    CountsLateVotes,
    /// A server does not repeat its vote for a duplicate request, so the candidate may have to wait for the
    /// next term.
    RefusesRepeats,
    /// A late reply reduces a leader's knowledge of a follower; `commit_index` does not change.
    MatchMayShrink,
    /// A follower applies committed entries at its next tick.
    AppliesOnTick,
    /// A server chooses the length of its first election timeout in `init`.
    ChoosesTimeout,
    /// A follower has the paper's election timer: it resets it on every contact, and campaigns when it fires.
    ResetsTimer,
    /// The previous three together. Its follower never ticks while it has a leader, so it applies entries on a timer of their own.
    AllTimed,
    /// The only voter of a group stands for election when it starts.
    LeadsAlone,
    /// A server asks for pre-votes when it starts. It also resets its timer.
    AsksAtStart,
    /// A server saves a new term by itself, before it saves the rest of the handler's changes.
    SavesTermFirst,
}

impl Quirk {
    pub(crate) fn includes(self, other: Self) -> bool {
        self == other
            || self == Self::AsksAtStart && other == Self::ResetsTimer
            || self == Self::AllTimed
                && matches!(other, Self::AppliesOnTick | Self::ChoosesTimeout | Self::ResetsTimer)
    }
}
