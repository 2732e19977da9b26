//! The situations of a server that guided searches count. They decide no verdict, so they may be imprecise for some designs.

use clientserver::KvCommand;
use framework::Node;
use framework::testing::{Event, Observation, Worker};
use shardgroup::StoreCommand;
use shardmaster::SHARDS;

use crate::inspect::Inspect;

/// A server before an event.
#[derive(Clone, Copy, Default)]
pub(super) struct Past {
    configuration: u64,
    served: u64,
    /// The shards that it has ever given away.
    given: u64,
    /// Its latest move or failure.
    latest: Option<&'static str>,
}

/// Returns the shards that a server serves, as one bit each.
pub(super) fn served(node: &impl Inspect) -> u64 {
    (1..=SHARDS).fold(0, |bits, shard| bits << 1 | u64::from(node.serves(shard)))
}

pub(super) fn observe<S: Node + Inspect>(past: &mut Past, seen: &mut Observation<'_>) {
    let Some(node) = seen.view.node::<S>(seen.event.node()) else { return };
    let is_restart = matches!(seen.event, Event::Restart { .. });
    if let Some(command) = seen.requester.and_then(pending) {
        let waiting = seen.view.workers().filter_map(pending).filter(is_transaction);
        let overlaps = is_transaction(&command) && waiting.count() > 1;
        seen.occurs(request(&command), true).occurs("gets an overlapping transaction", overlaps);
    }
    let before = *past;
    // A server that replays its log repeats the moves that it has made.
    if !is_restart && node.configuration() >= before.configuration && !node.is_behind() {
        (past.configuration, past.served) = (node.configuration(), served(node));
    }
    let (gained, lost) = (past.served & !before.served, before.served & !past.served);
    past.given |= lost;
    let begins = past.configuration > before.configuration;
    seen.occurs("begins a configuration", begins).occurs("gets a shard back", gained & before.given != 0);
    if begins {
        seen.turns("configuration", "from before its configuration");
    }
    let changes = [
        (gained != 0, "gets a shard", "from before it got a shard", "after it got a shard"),
        (lost != 0, "gives a shard away", "from before it gave a shard away", "after it gave a shard away"),
        (is_restart, "restarts", "from before its restart", "after a restart"),
    ];
    for (_, occurrence, turn, circumstance) in changes.into_iter().filter(|(has, ..)| *has) {
        seen.occurs(occurrence, true).turns("shards", turn);
        past.latest = Some(circumstance);
    }
    past.latest.inspect(|latest| _ = seen.is(latest, true));

    let view = seen.view;
    let servers = || view.nodes::<S>().map(|(_, other)| other);
    let all_served = servers().fold(0, |bits, other| bits | served(other));
    seen.is("behind another server", servers().any(|other| other.configuration() > past.configuration))
        .is("ahead of another server", servers().any(|other| other.configuration() < past.configuration))
        .is("while a shard moves", past.configuration > 0 && all_served.count_ones() < SHARDS.into());
}

/// Returns the command for which a client of the store waits.
fn pending(client: Worker<'_>) -> Option<StoreCommand> {
    client.command(client.result_count())
}

fn is_transaction(command: &StoreCommand) -> bool {
    !matches!(command, StoreCommand::Single(_))
}

fn request(command: &StoreCommand) -> &'static str {
    match command {
        StoreCommand::Single(KvCommand::Get { .. }) => "gets a read",
        StoreCommand::Single(_) => "gets a write",
        StoreCommand::MultiGet { .. } => "gets a reading transaction",
        StoreCommand::MultiPut { .. } | StoreCommand::Swap { .. } => "gets a writing transaction",
    }
}
