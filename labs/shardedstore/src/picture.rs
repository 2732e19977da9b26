//! The picture in a failure: a row for each group, with its configuration, its leader, its shards and its locks.

use std::collections::BTreeMap;

use framework::testing::picture::{Cell, Layers, Picture, Row};
use framework::{Address, Node};
use shardmaster::SHARDS;

use crate::design::group_of;
use crate::inspect::Inspect;
use crate::predicates::obstacles;

const LEGEND: &str = "x serves the shard; L serves it, but it is locked; S sends it; W waits for it";

pub(crate) fn picture<S: Node + Inspect>() -> Picture {
    let layers = const {
        &Layers {
            group_of: group_name,
            // Polling counts as routine until the shard master answers.
            embedded: &["Group", "Master", "GetConfiguration"],
            applications: &["GroupStore", "ShardMaster"],
            obstacles: obstacles::<S>,
        }
    };
    Picture::of(|server: &S| row(server)).with_legend(LEGEND).with_layers(layers)
}

fn group_name(node: Address) -> Option<String> {
    group_of(node).map(|group| format!("group {group}"))
}

fn row(server: &dyn Inspect) -> Row {
    Row::new()
        .text("config", server.configuration())
        .text(Layers::LEADER, if server.is_leader() == Some(true) { "yes" } else { "" })
        .cells("shards", (1..=SHARDS).map(|shard| cell(server, shard)))
        .text("locks", locks(server))
}

fn cell(server: &dyn Inspect, shard: u16) -> Cell {
    let cell = |text: &str| Cell::at(shard.into(), text);
    match server.serves(shard) {
        true if server.lock_holders(shard).is_empty() => cell("x").hue(1),
        true => cell("L").hue(2),
        false if server.sends(shard) == Some(true) => cell("S").hue(3),
        false if server.awaits(shard) => cell("W").hue(4),
        // A shard that no server has must get a column, too.
        false => cell(" "),
    }
}

/// `client1's command 7 has shards 2 and 5`.
fn locks(server: &dyn Inspect) -> String {
    let mut held: BTreeMap<(Address, u64), Vec<String>> = BTreeMap::new();
    for shard in 1..=SHARDS {
        for holder in server.lock_holders(shard) {
            held.entry(holder).or_default().push(shard.to_string());
        }
    }

    let texts = held.iter().map(|((client, number), shards)| {
        let noun = if shards.len() == 1 { "shard" } else { "shards" };
        format!("{client}'s command {number} has {noun} {}", shards.join(" and "))
    });
    Vec::from_iter(texts).join(", ")
}
