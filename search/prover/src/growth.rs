//! Finds what may have kept a proof from ending, such as a counter that only grows.

use std::collections::{BTreeMap, BTreeSet};

use framework::testing::{Value, guard};

use crate::nodes::Nodes;

/// The number of states that are looked at.
const SAMPLE: usize = 2000;
/// Indexes take fewer values in any system that a proof can finish.
const VALUES_MIN: usize = 16;
/// A node has fewer pending timers, besides one that is left over from each round.
const TIMERS_MIN: usize = 6;

/// The likely reason why a node has so many states.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Growth {
    /// The number or the collection at this path still took new values late in the proof.
    Growing(String),
    /// The one at this path has taken so many values, all of them early.
    Bounded(String, usize),
    /// A node has very many pending timers, most of them of this kind.
    Timers(String),
}

/// For each path, its numbers or the sizes of its collections.
type Values = BTreeMap<String, BTreeSet<i128>>;

pub(crate) fn likely_reason(nodes: &Nodes, max_round: u32) -> Option<Growth> {
    let timers =
        nodes.ids().map(|state| nodes[state].local.timers.timers()).max_by_key(|timers| timers.len())?;
    if timers.len() >= TIMERS_MIN + max_round as usize {
        let mut counts = BTreeMap::new();
        for pending in timers {
            *counts.entry(pending.timer.kind()).or_insert(0) += 1;
        }
        return counts.into_iter().max_by_key(|(_, count)| *count).map(|(kind, _)| Growth::Timers(kind));
    }

    // States are numbered as they are found.
    let sample = Vec::from_iter(nodes.ids().step_by(nodes.ids().len() / SAMPLE + 1));
    let mut early = Values::new();
    let mut all = Values::new();
    for (place, state) in sample.iter().enumerate() {
        if place == sample.len() / 2 {
            early.clone_from(&all);
        }
        add(&guard::catch(|| nodes[*state].local.node.value()).ok()?, "", &mut all);
    }

    let (path, values) = all.into_iter().max_by_key(|(_, values)| values.len())?;
    if values.len() < VALUES_MIN + max_round as usize {
        return None;
    }

    let has_grown = early.get(&path).and_then(BTreeSet::last) < values.last();
    let name = path.trim_start_matches('.').to_owned();
    Some(if has_grown { Growth::Growing(name) } else { Growth::Bounded(name, values.len()) })
}

fn add(value: &Value, path: &str, seen: &mut Values) {
    let mut note = |number| _ = seen.entry(path.to_owned()).or_default().insert(number);
    match value {
        Value::Int(number) => note(*number),
        Value::Some(inner) => add(inner, path, seen),
        Value::List(items) | Value::Tuple(items) => {
            note(items.len() as i128);
            items.iter().for_each(|item| add(item, path, seen));
        }
        Value::Map(pairs) => {
            note(pairs.len() as i128);
            pairs.iter().for_each(|(_, item)| add(item, path, seen));
        }
        Value::Record { fields, .. } => {
            fields.iter().for_each(|(name, field)| add(field, &format!("{path}.{name}"), seen));
        }
        _ => {}
    }
}
