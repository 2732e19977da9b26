//! Finds the field that may have kept a proof from ending, such as a counter that only grows.

use std::collections::{BTreeMap, BTreeSet};

use framework::testing::{Value, guard};

use crate::nodes::Nodes;

/// The number of states that are looked at.
const SAMPLE: usize = 2000;
/// Indexes take fewer values in any system that a proof can finish.
const VALUES_MIN: usize = 16;

/// Returns the path of the number or collection that has taken the most values or sizes, if they are many.
pub(crate) fn most_varied(nodes: &Nodes, max_round: u32) -> Option<String> {
    let mut seen = BTreeMap::new();
    for state in nodes.ids().step_by(nodes.ids().len() / SAMPLE + 1) {
        add(&guard::catch(|| nodes[state].local.node.value()).ok()?, "", &mut seen);
    }

    let (path, values) = seen.into_iter().max_by_key(|(_, values)| values.len())?;
    (values.len() >= VALUES_MIN + max_round as usize).then(|| path.trim_start_matches('.').to_owned())
}

fn add(value: &Value, path: &str, seen: &mut BTreeMap<String, BTreeSet<i128>>) {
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
