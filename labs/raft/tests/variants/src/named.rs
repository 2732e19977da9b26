// INSTRUCTOR ONLY
//! The correct designs, with names.

use super::flaw::Flaw;
use super::variant::{
    Backup, Batch, Compaction, Doubt, Elections, Farewell, HandOver, Heartbeat, Install, Known, Members,
    Quirk, Reads, Requests, Routing, Snapshots, Variant,
};

/// As simple as possible: one entry a message, one message at a time, one step back; each action waits for
/// the previous one, or for a timer.
pub const NAIVE: Variant = Variant {
    noop: false,
    batch: Batch::AtMost(1),
    pipeline: false,
    backup: Backup::Decrement,
    cuts_at_mismatch: false,
    heartbeat: Heartbeat::Empty,
    lazy: false,
    notify: false,
    sends_first: false,
    repeats: false,
    silent: false,
    routing: Routing::Broadcast,
    vote_for_leader: false,
    trusts_own_vote: false,
    save_commit: false,
    all_reply: false,
    snapshots: Snapshots {
        compaction: Compaction::Late,
        saved_at_once: true,
        pieces: 1,
        install: Install::Replace,
    },
    reads: Reads::NextHeartbeat,
    never_logs_reads: false,
    elections: Elections {
        gives_up_asking: false,
        asks_again: true,
        asks_twice: false,
        doubt: Doubt::Window,
        hand_over: HandOver::WhenEqual,
        steps_down: false,
        tells_at_once: false,
    },
    members: Members {
        known: Known::Scan,
        leaves_at_once: false,
        farewell: Farewell::NextTick,
        tells_leavers: true,
        requests: Requests::InConfiguration,
        whole_log_first: false,
        answers_at_once: false,
    },
    quirk: Quirk::None,
    flaw: Flaw::None,
};

/// Like etcd, except for the time at which configurations take effect.
pub const ETCD_LIKE: Variant = Variant {
    noop: true,
    batch: Batch::All,
    pipeline: true,
    backup: Backup::Hint,
    cuts_at_mismatch: false,
    heartbeat: Heartbeat::Separate,
    lazy: false,
    notify: true,
    sends_first: false,
    repeats: false,
    silent: false,
    routing: Routing::Redirect,
    vote_for_leader: false,
    trusts_own_vote: false,
    save_commit: true,
    all_reply: false,
    snapshots: Snapshots {
        compaction: Compaction::KeepsSome,
        saved_at_once: false,
        pieces: 1,
        install: Install::Skip,
    },
    reads: Reads::OwnRound,
    never_logs_reads: true,
    elections: Elections {
        gives_up_asking: false,
        asks_again: true,
        asks_twice: false,
        doubt: Doubt::Ticks,
        hand_over: HandOver::WhenEqual,
        steps_down: false,
        tells_at_once: false,
    },
    members: Members {
        known: Known::List,
        leaves_at_once: true,
        farewell: Farewell::AtOnce,
        tells_leavers: false,
        requests: Requests::Applied,
        whole_log_first: false,
        answers_at_once: false,
    },
    quirk: Quirk::None,
    flaw: Flaw::None,
};

/// Sends the whole rest of the log in every message; followers forward commands, and answer reads.
pub const BATCHING: Variant = Variant {
    noop: false,
    batch: Batch::All,
    pipeline: false,
    backup: Backup::Hint,
    cuts_at_mismatch: false,
    heartbeat: Heartbeat::Full,
    lazy: false,
    notify: true,
    sends_first: false,
    repeats: false,
    silent: false,
    routing: Routing::Forward,
    vote_for_leader: true,
    trusts_own_vote: false,
    save_commit: false,
    all_reply: false,
    snapshots: Snapshots {
        compaction: Compaction::Eager,
        saved_at_once: false,
        pieces: 2,
        install: Install::Replace,
    },
    reads: Reads::AnyServer,
    never_logs_reads: false,
    elections: Elections {
        gives_up_asking: true,
        asks_again: true,
        asks_twice: false,
        doubt: Doubt::Window,
        hand_over: HandOver::Summons,
        steps_down: false,
        tells_at_once: true,
    },
    members: Members {
        known: Known::Scan,
        leaves_at_once: true,
        farewell: Farewell::HandsOver,
        tells_leavers: true,
        requests: Requests::Applied,
        whole_log_first: true,
        answers_at_once: false,
    },
    quirk: Quirk::None,
    flaw: Flaw::None,
};

/// One entry a message, but many messages at a time; every server answers.
pub const STREAMING: Variant = Variant {
    noop: true,
    batch: Batch::AtMost(1),
    pipeline: true,
    backup: Backup::Decrement,
    cuts_at_mismatch: false,
    heartbeat: Heartbeat::Empty,
    lazy: false,
    notify: false,
    sends_first: false,
    repeats: false,
    silent: false,
    routing: Routing::Broadcast,
    vote_for_leader: true,
    trusts_own_vote: false,
    save_commit: true,
    all_reply: true,
    snapshots: Snapshots {
        compaction: Compaction::KeepsSome,
        saved_at_once: true,
        pieces: 2,
        install: Install::Skip,
    },
    reads: Reads::OwnRound,
    never_logs_reads: false,
    elections: Elections {
        gives_up_asking: true,
        asks_again: false,
        asks_twice: false,
        doubt: Doubt::Ticks,
        hand_over: HandOver::WhenEqual,
        steps_down: true,
        tells_at_once: false,
    },
    members: Members {
        known: Known::List,
        leaves_at_once: false,
        farewell: Farewell::AtOnce,
        tells_leavers: true,
        requests: Requests::InConfiguration,
        whole_log_first: true,
        answers_at_once: false,
    },
    quirk: Quirk::None,
    flaw: Flaw::None,
};

/// Figure 2 to the letter, and further freedoms: a leader appends every request, and sends entries while it saves them; a
/// candidate repeats its requests; a single voter leads from the start.
pub const LITERAL: Variant = Variant {
    all_reply: true,
    sends_first: true,
    repeats: true,
    quirk: Quirk::LeadsAlone,
    elections: Elections { asks_twice: true, ..BATCHING.elections },
    members: Members { answers_at_once: true, ..BATCHING.members },
    ..BATCHING
};

/// Sends as little as possible: nothing about earlier terms, and entries only with heartbeats; a leader that leaves hands
/// over without telling all others first. It also compacts as late as it may.
pub const QUIET: Variant = Variant {
    batch: Batch::All,
    heartbeat: Heartbeat::Full,
    lazy: true,
    silent: true,
    snapshots: Snapshots { compaction: Compaction::Latest, ..NAIVE.snapshots },
    members: Members { leaves_at_once: true, farewell: Farewell::HandsOver, ..NAIVE.members },
    ..NAIVE
};

/// Differs from the others in part 8 only: a leader that leaves sends nothing once C_new is committed.
pub const CURT: Variant = Variant {
    notify: false,
    members: Members { farewell: Farewell::Silently, ..BATCHING.members },
    ..BATCHING
};

/// Four entries a message, one message at a time; a leader backs up by whole terms.
pub const FOUR: Variant = Variant {
    batch: Batch::AtMost(4),
    backup: Backup::FirstOfTerm,
    heartbeat: Heartbeat::Full,
    trusts_own_vote: true,
    snapshots: Snapshots { compaction: Compaction::Eager, ..NAIVE.snapshots },
    members: Members { known: Known::List, leaves_at_once: true, ..NAIVE.members },
    ..NAIVE
};

/// Sixteen entries a message, and many messages at a time; after a conflict, a leader repeats all that may be uncommitted.
pub const SIXTEEN: Variant = Variant {
    batch: Batch::AtMost(16),
    backup: Backup::Committed,
    cuts_at_mismatch: true,
    notify: false,
    routing: Routing::Forward,
    trusts_own_vote: true,
    save_commit: false,
    snapshots: FOUR.snapshots,
    members: NAIVE.members,
    ..ETCD_LIKE
};

/// A correct design with each of the quirks.
pub const QUIRKY: [Variant; 4] = [
    Variant { quirk: Quirk::CountsLateVotes, ..NAIVE },
    Variant { quirk: Quirk::RefusesRepeats, ..NAIVE },
    Variant { quirk: Quirk::MatchMayShrink, ..BATCHING },
    Variant { routing: Routing::Hasty, ..NAIVE },
];

/// The designs that send one entry or all, with names.
pub const ALL: [(&str, Variant); 6] = [
    ("naive", NAIVE),
    ("etcd-like", ETCD_LIKE),
    ("batching", BATCHING),
    ("streaming", STREAMING),
    ("literal", LITERAL),
    ("quiet", QUIET),
];

/// The designs whose messages have a limit between those two.
pub const LIMITED: [(&str, Variant); 2] = [("four", FOUR), ("sixteen", SIXTEEN)];

/// Designs that use their timers in other ways.
pub const TIMED: [(&str, Variant); 5] = [
    ("applies-on-tick", Variant { quirk: Quirk::AppliesOnTick, ..ETCD_LIKE }),
    ("chooses-timeout", Variant { quirk: Quirk::ChoosesTimeout, ..ETCD_LIKE }),
    ("resets-timer", Variant { quirk: Quirk::ResetsTimer, ..BATCHING }),
    ("all-timed", Variant { quirk: Quirk::AllTimed, ..ETCD_LIKE }),
    ("prevote-at-start", Variant { quirk: Quirk::AsksAtStart, ..ETCD_LIKE }),
];

/// The names of [`QUIRKY`].
pub const QUIRKS: [&str; 4] = ["counts-late-votes", "refuses-repeats", "match-may-shrink", "hasty-client"];

/// The correct designs, by name.
pub fn right() -> impl Iterator<Item = (&'static str, Variant)> {
    ALL.into_iter().chain(QUIRKS.into_iter().zip(QUIRKY)).chain([("curt", CURT)]).chain(TIMED).chain(LIMITED)
}
