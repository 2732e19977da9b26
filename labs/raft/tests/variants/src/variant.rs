// INSTRUCTOR ONLY
//! The choices of correct designs, as switches, and mistakes that make a design wrong.

use serde::{Deserialize, Serialize};

/// The number of entries that a leader sends at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Batch {
    One,
    All,
}

/// The way in which a leader finds the last matching entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Backup {
    /// One entry back for each rejection.
    Decrement,
    /// Back to the follower's hint.
    Hint,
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

/// Mistakes: a design with one of these is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Flaw {
    None,
    /// Votes for every candidate whose log is good enough.
    VotesAgain,
    /// Forgets its vote when it hears from a leader.
    ForgetsVote,
    /// Counts votes of earlier terms.
    CountsOldVotes,
    /// Considers half of the servers a majority.
    HalfIsEnough,
    /// Only compares the lengths of logs when it votes.
    ComparesLengths,
    /// Checks that the entry before the new ones exists, but not its term.
    ChecksIndexOnly,
    /// Removes all entries after the one before the new ones.
    CutsOff,
    /// Acknowledges its log up to the end.
    AcknowledgesAll,
    /// Commits entries of earlier terms because a majority has them.
    CountsOldTerms,
    /// Adopts the leader's `commit_index` without a check.
    TrustsCommit,
    /// Adopts it even if it is smaller than its own.
    LowersCommit,
    /// Applies only the last of several committed entries.
    SkipsEntries,
    /// Answers a client when the command is in its log.
    AnswersEarly,
    /// Answers a command only when it executes it, and not when it comes again.
    AnswersOnce,
    /// Does not save its vote.
    LosesVote,
    /// Sends first, and saves afterwards.
    SavesLate,
    /// Part 5: a snapshot contains only the store.
    ForgetsClients,
    /// Part 5: all entries after a snapshot are kept, whatever they follow.
    KeepsTail,
    /// Part 5: an old snapshot replaces newer entries.
    TakesOldSnapshots,
    /// Part 5: a log without entries ends with term 0.
    EmptyLogIsOld,
    /// Part 5: a restarted server has its log, but not its snapshot.
    LosesSnapshot,
    /// Part 6: a leader answers reads at once.
    ReadsLocally,
    /// Part 6: every reply confirms every read.
    AnyReplyConfirms,
    /// Part 6: a leader reads before an entry of its term is committed.
    ReadsTooEarly,
    /// Part 7: a pre-vote is granted whatever the other's log is.
    AsksForNothing,
    /// Part 7: a request for a pre-vote raises the term of the receiver.
    AskingRaisesTerms,
    /// Part 7: a leader never steps down.
    NeverDoubts,
    /// Part 7: a server stands for election at once when it gets the request.
    StandsTooEarly,
    /// Part 8: more than half of all voters of both configurations are enough.
    OneCount,
    /// Part 8: the new voters decide alone.
    NewMajorityAlone,
    /// Part 8: learners count for majorities.
    LearnersCount,
    /// Part 8: a leader that leaves counts itself.
    LeaderCounts,
    /// Part 8: a configuration is used only when it is committed.
    InForceLate,
    /// Part 8: the list of configurations is not shortened with the log.
    NeverGoesBack,
    /// Part 8: a change starts while another is in progress.
    ChangesAtAnyTime,
    /// Part 8: an administrator gets its answer when C_old,new is committed.
    TellsEarly,
    /// Worthless: the leader answers requests of administrators with `Ok`, and does nothing.
    SaysOk,
    /// Worthless: the same, and every server claims to have the configuration.
    PretendsToChange,
    /// Worthless from part 5 on: ignores all options and administrators.
    IgnoresOptions,
    /// Votes only for a log that is also at least as long as its own.
    NeedsLongerLog,
    /// Part 7: a leader waits forever for a transfer.
    NeverAborts,
    /// Part 9: a new leader waits just as long as a lease lasts.
    WaitsBriefly,
    /// Part 9: a new leader commits while it waits.
    WaitsInVain,
    /// Part 4: a restarted server takes its whole log as committed.
    CommitsAtRestart,
    /// Part 7: a request for a pre-vote has the next term as that of the last entry.
    OverstatesLog,
    /// Part 7: a vote of the present term stands in the way of a pre-vote for the next.
    VoteBlocksPreVote,
    /// Part 7: a request for a pre-vote in an earlier term gets no answer.
    DropsOldPreVotes,
    /// Ignores a refused vote, and its term.
    IgnoresRefusals,
    /// Entries that leave a gap do not postpone an election.
    GapsDoNotPostpone,
    /// The refusal of a stale leader's entries has term 0.
    RefusesInTermZero,
    /// A leader campaigns at its own timeout.
    LeaderCampaigns,
    /// A leader leaves the entries of earlier terms out of its messages.
    SendsOwnEntries,
    /// A leader leaves out the first of several entries, so the others move down by one index.
    ShiftsEntries,
    /// A follower appends the entries of a repeated message again.
    AppendsAgain,
}
