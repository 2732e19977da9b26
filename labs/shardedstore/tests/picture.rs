// INSTRUCTOR ONLY
//! The table of shards that a failure shows.
#![cfg(test)]

use shardedstore::{Handout, Layout, server, system};
use shardmaster::SHARDS;

#[test]
fn a_shard_that_no_server_serves_has_an_empty_cell() {
    let system = system(&Handout, Layout { groups: 1, servers: 1 }).unwrap();
    let (_, node) = system.nodes().find(|(address, _)| *address == server(1, 1)).unwrap();
    let row = system.picture().unwrap().row(node).unwrap();
    let (_, _, cells) = row.columns().find(|(name, ..)| *name == "shards").unwrap();
    let shown: Vec<_> = cells.iter().map(|cell| (cell.number, cell.text.as_str())).collect();
    assert_eq!(shown, Vec::from_iter((1..=u64::from(SHARDS)).map(|shard| (shard, " "))));
}
