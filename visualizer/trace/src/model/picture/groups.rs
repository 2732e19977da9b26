//! Merges the rows of a group's replicas into one. A replica keeps its own row only if that differs.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use framework::testing::picture::Layers;

use super::table::Entry;
use crate::file::{Column, Row};

/// The start of the label of a replica below its group.
const INDENT: &str = "  ";

/// The lines of one node or group: its row, and those that belong below it.
pub(super) type Block = Vec<Entry>;

/// Returns the blocks of the groups, each followed by those of its replicas that differ. `groups` has the group of each address.
pub(super) fn merged(blocks: Vec<Block>, groups: &BTreeMap<String, String>) -> Vec<Block> {
    let mut members: BTreeMap<Option<&String>, Vec<Block>> = BTreeMap::new();
    for block in blocks {
        members.entry(groups.get(&block[0].label)).or_default().push(block);
    }

    let of_group = |(name, replicas): (Option<&String>, Vec<Block>)| match name {
        Some(name) => group(name, replicas),
        None => replicas,
    };
    members.into_iter().flat_map(of_group).collect()
}

fn group(name: &str, mut replicas: Vec<Block>) -> Vec<Block> {
    // A leader speaks for the group, else the most replicas that agree. Of those that agree, the one that acts has the changes.
    let agreeing = |entry: &Entry| replicas.iter().filter(|block| state(&block[0]) == state(entry)).count();
    let weight = |entry: &Entry| (leads(entry.row.as_ref()), entry.row.is_some(), agreeing(entry));
    let speaker = replicas.iter().map(|block| &block[0]).min_by_key(|entry| Reverse(weight(entry)));
    let common = speaker.and_then(state);
    let mut same = Vec::from_iter(replicas.extract_if(.., |block| state(&block[0]) == common));
    let mut head = same.swap_remove(same.iter().position(|block| block[0].acts).unwrap_or(0));

    // A replica that catches up changes nothing for its group.
    if !same.is_empty() && !leads(head[0].row.as_ref()) {
        head[0].before = None;
    }

    let address = std::mem::replace(&mut head[0].label, name.to_owned());
    let leaders = same.iter().map(|block| &block[0]).filter(|entry| leads(entry.row.as_ref()));
    let others = Vec::from_iter(leaders.map(|entry| entry.label.clone()));
    name_leaders(&mut head, &address, &others);
    for block in &mut replicas {
        let address = block[0].label.clone();
        name_leaders(block, &address, &[]);
        block[0].label.insert_str(0, INDENT);
    }
    [head].into_iter().chain(replicas).collect()
}

pub(super) fn is_of_replica(block: &Block) -> bool {
    block[0].label.starts_with(INDENT)
}

fn leads(row: Option<&Row>) -> bool {
    row.is_some_and(|row| row.iter().any(|column| column.name == Layers::LEADER && !column.text.is_empty()))
}

/// The columns on which the replicas of a group agree once they have caught up; `None` for one that is down.
fn state(entry: &Entry) -> Option<Vec<Column>> {
    Some(entry.row.as_ref()?.iter().filter(|column| column.name != Layers::LEADER).cloned().collect())
}

/// Lists the leaders in the rows of a node: the `others`, and the node itself while it leads.
fn name_leaders(block: &mut Block, address: &str, others: &[String]) {
    for row in block.iter_mut().flat_map(|entry| [&mut entry.row, &mut entry.before]).flatten() {
        let mut leaders = others.to_vec();
        leaders.extend(leads(Some(row)).then(|| address.to_owned()));
        leaders.sort();

        let mut columns = row.to_vec();
        for column in columns.iter_mut().filter(|column| column.name == Layers::LEADER) {
            column.text = leaders.join(", ");
        }
        *row = columns.into();
    }
}
