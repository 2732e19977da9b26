//! The numbers that decide where a guided search looks. None of them can make a finding false.
//!
//! Measure a change with `cargo handout bugs --time-to-bug`. It changes the walks of every seed, so also run `cargo handout bugs --named`.

/// The parameters of the schedules. Shares and chances are in percent.
pub(super) struct Tuning {
    // Campaigns
    /// The steps of the first campaigns. Later ones have up to 16 times as many.
    pub(super) first_campaign: u64,
    /// The number of first steps of a campaign that check everything.
    pub(super) careful_steps: u64,

    // Walks
    /// The share of walks that begin at the start, and not in the archive.
    pub(super) fresh_walk: usize,
    /// The steps without a new abstract state after which the archive has little more to offer.
    pub(super) stagnant_steps: u64,
    /// The share of walks that are then short, uniform and from the start: they try the orders that phases avoid.
    pub(super) stagnant_walk: usize,
    /// The steps of such a walk.
    pub(super) stagnant_length: usize,
    /// The mean number of steps below which the walks of a system without an abstraction are too short.
    pub(super) mean_walk: u64,
    /// The uniform steps that then follow a phase which has stalled.
    pub(super) push_length: usize,
    /// The share of walks that begin where a node has lost something.
    pub(super) loss_walk: usize,
    /// The least number of servers for which the small scope leaves out little.
    pub(super) large_group: usize,
    /// The share of walks that stay in the small scope.
    pub(super) confined_walk: usize,
    /// The same in a large group.
    pub(super) large_confined_walk: usize,
    /// The most phases of a walk from the start.
    pub(super) fresh_phases: usize,
    /// The most phases of a confined walk from the archive.
    pub(super) confined_phases: usize,
    /// The most phases of any other walk.
    pub(super) phases: usize,

    // The archive
    /// The depth at which a state costs twice as much as the start.
    pub(super) depth_doubling: usize,
    /// A state replaces the archived one unless it is this much deeper than the shallowest.
    pub(super) depth_slack: usize,
    /// The number of states of which the cheapest is drawn.
    pub(super) tournament: usize,
    /// The share of visits at which a state may replace an archived one of at most its depth. Saving copies the nodes that have changed.
    pub(super) replace: usize,
    /// The chance that a draw passes over a size of states, to the next larger one.
    pub(super) larger: usize,
    /// The same in the small scope.
    pub(super) larger_small: usize,
    /// The same for losses and dangerous states.
    pub(super) larger_rare: usize,
    /// The number of steps that a change of shape counts as when checks are sampled. Many such changes are undone at once, and a wrong one,
    /// such as an election without a quorum, may lead to a known shape.
    pub(super) reshape_weight: usize,

    // Phases
    /// The share of phases that a server of the last step drives.
    pub(super) recent_focus: usize,
    /// The share of the other phases that are driven by the server which has been idle longest.
    pub(super) stale_focus: usize,
    /// The chance that a client is connected.
    pub(super) connected_client: usize,
    /// The share of phases in which the timers of all connected nodes fire.
    pub(super) all_tick: usize,
    /// The chances of a timer while messages are in flight. A phase draws one.
    pub(super) early_timer: [usize; 3],
    /// The same for a message that is no longer in flight.
    pub(super) old_message: [usize; 4],
    /// The same for a crash and a restart right after a reply.
    pub(super) bounce: [usize; 4],
    /// The share of phases in which responses reach their clients at once.
    pub(super) responsive: usize,
    /// The share of phases that deliver the oldest message first.
    pub(super) in_order: usize,
    /// The share of phases in which handlers may be interrupted by a crash.
    pub(super) crashing: usize,
    /// The share of those that begin with a crash.
    pub(super) opening_crash: usize,
    /// The share of phases that begin with the loss of all messages in flight.
    pub(super) opening_loss: usize,
    /// A phase ends after 2ⁿ changes of shape, with n drawn below this.
    pub(super) changes_log: usize,
    /// The same in a confined walk.
    pub(super) confined_changes_log: usize,
    /// The timeouts for each ticking node after which a phase is fruitless.
    pub(super) fruitless_timeouts: usize,
    /// The steps for each node after which it is fruitless, too.
    pub(super) fruitless_steps: usize,

    // Sweeps
    /// The share of phases that begin with a sweep.
    pub(super) opening_sweep: usize,
    /// The chance of a sweep of the node that a change of shape, or its absence, makes suspect.
    pub(super) suspect_sweep: usize,
    /// The share of changes of shape after which the stale messages of all servers are tried.
    pub(super) stale_sweep: usize,
    /// The chance that a sweep also tries, and undoes, a message that changes a shape.
    pub(super) sweep_aside: usize,
    /// The chance of a sweep of a server that is asked for a second opinion.
    pub(super) opinion_sweep: usize,
    /// The share of sweeps that are undone, since a sweep ignores the partition of its phase.
    pub(super) undo_sweep: usize,
    /// The number of old messages that a sweep tries.
    pub(super) sweep_messages: usize,
    /// The number of requests that a sweep completes.
    pub(super) sweep_requests: usize,

    // Lookaheads
    /// The share of events that goes to lookaheads.
    pub(super) lookahead_calls: u64,
    /// The most lookaheads after one walk.
    pub(super) lookaheads: u32,
    /// The share of lookaheads after a change that also cut the suspect off, which takes many more steps than its old messages.
    pub(super) cut: usize,
    /// The number of timeouts in a lookahead, for each server of a group.
    pub(super) cut_timeouts: usize,
    /// The number of messages after one timeout, for each node. Some protocols never fall silent.
    pub(super) cut_messages: usize,
    /// The chance that the next timeout is at another node. An election may need several in a row.
    pub(super) cut_switch: usize,
    /// The share of lookaheads in which one peer after the other is absent, if the rest is still a majority. The two phases of a protocol
    /// then reach different majorities.
    pub(super) thin_cut: usize,
    /// The share of lookaheads that begin with the loss of all messages in flight.
    pub(super) cut_loss: usize,
    /// The share of lookaheads after which the suspect fails, and the others have to make progress. With several groups it always fails,
    /// since only that shows whether it has promised another group too much.
    pub(super) cut_healing: usize,
    /// The chances that old messages between the peers arrive again after a timeout. A lookahead draws one.
    pub(super) cut_repeat: [usize; 3],

    // Healing runs
    /// The share of events that goes to healing runs.
    pub(super) healing_calls: u64,
    /// The most healing runs after one walk.
    pub(super) healings: u32,
    /// The share of healing runs that also check stability, which takes several times as many events as progress.
    pub(super) linger: usize,
    /// The number of tries to draw enough connected nodes.
    pub(super) healing_draws: usize,
    /// The chance that the latest messages of a disconnected node arrive before a run.
    pub(super) last_words: usize,
    /// The number of events for which a sampled run is not judged again unless a shape changes.
    pub(super) judging_period: usize,

    // Leases and waits
    /// The chances that an overdue lease, which blocks its node, fires before a step: while messages are in flight, and while none is.
    pub(super) overdue_lease: [usize; 2],
    /// The same for a lease that still holds.
    pub(super) valid_lease: [usize; 2],
    /// The same for a wait that makes no lease overdue, which is how two holders come about.
    pub(super) sparing_wait: [usize; 2],
    /// The same for any other wait.
    pub(super) outlasting_wait: [usize; 2],

    // Replayed nodes
    /// The factors by which confined and other walks are longer if nodes are replayed, to make up for the replay with which each begins.
    pub(super) replayed_length: (usize, usize),
    /// The share of walks of replayed nodes that go beyond their default depth, if the search allows that.
    pub(super) deep_walk: usize,
    /// The share of the greatest depth up to which replayed nodes are archived. A restart replays that far, so it must leave room for a
    /// much longer walk.
    pub(super) replayed_depth: usize,
    /// The number of steps after which that greatest depth grows by one event, from its default up to the limit of the search.
    pub(super) deepening_steps: usize,
    /// The chance that work in progress, such as a write, ends before a step.
    pub(super) prompt_timer: usize,
}

pub(super) const TUNING: Tuning = Tuning {
    // Campaigns
    first_campaign: 16_000,
    careful_steps: 200,

    // Walks
    fresh_walk: 3,
    stagnant_steps: 200,
    stagnant_walk: 50,
    stagnant_length: 20,
    mean_walk: 10,
    push_length: 10,
    loss_walk: 15,
    large_group: 5,
    confined_walk: 25,
    large_confined_walk: 50,
    fresh_phases: 10,
    confined_phases: 3,
    phases: 4,

    // The archive
    depth_doubling: 100,
    depth_slack: 10,
    tournament: 10,
    replace: 40,
    larger: 80,
    larger_small: 30,
    larger_rare: 50,
    reshape_weight: 28,

    // Phases
    recent_focus: 30,
    stale_focus: 25,
    connected_client: 60,
    all_tick: 30,
    early_timer: [0, 2, 15],
    old_message: [0, 0, 5, 40],
    bounce: [0, 0, 0, 60],
    responsive: 70,
    in_order: 30,
    crashing: 45,
    opening_crash: 50,
    opening_loss: 35,
    changes_log: 6,
    confined_changes_log: 3,
    fruitless_timeouts: 4,
    fruitless_steps: 16,

    // Sweeps
    opening_sweep: 10,
    suspect_sweep: 50,
    stale_sweep: 20,
    sweep_aside: 50,
    opinion_sweep: 50,
    undo_sweep: 70,
    sweep_messages: 40,
    sweep_requests: 3,

    // Lookaheads
    lookahead_calls: 25,
    lookaheads: 4,
    cut: 50,
    cut_timeouts: 3,
    cut_messages: 16,
    cut_switch: 35,
    thin_cut: 50,
    cut_loss: 50,
    cut_healing: 50,
    cut_repeat: [0, 30, 100],

    // Healing runs
    healing_calls: 25,
    healings: 4,
    linger: 30,
    healing_draws: 8,
    last_words: 50,
    judging_period: 16,

    // Leases and waits
    overdue_lease: [90, 90],
    valid_lease: [1, 6],
    sparing_wait: [25, 60],
    outlasting_wait: [2, 35],

    // Replayed nodes
    replayed_length: (4, 16),
    deep_walk: 3,
    replayed_depth: 30,
    deepening_steps: 300,
    prompt_timer: 80,
};
