//! Finds the field with the most different values. If a search does not come to an end, that is most likely what grows.

use ahash::AHashSet;
use framework::sorted::SortedMap;
use framework::testing::{Value, guard};
use tracefile::numbers::grouped;

use crate::model::fields::{for_each_field, measure, text};
use crate::model::pool::Pool;
use crate::storage::space::Space;

/// The greatest number of contents of a node that are examined; of more, a part is, evenly chosen.
const LOCALS_MAX: usize = 5_000;

/// A field of a node.
#[derive(Default)]
struct Field {
    values: AHashSet<String>,
    /// The greatest number, or the greatest length of a collection.
    greatest: Option<u64>,
    is_collection: bool,
}

/// Returns the field with the most different values, and how far it has grown: `server1.log has up to 40 entries`.
pub(crate) fn most_varied(space: &Space, pool: &Pool) -> Option<String> {
    let of_node = |node: usize| guard::catch(|| fields_of(space, node));
    let mut fields = SortedMap::new();
    for of_node in pool.map(false, 0..space.len(), of_node) {
        fields.extend(of_node.ok()?);
    }

    let most = fields.values().map(|field| field.values.len()).max().filter(|most| *most > 1)?;
    // A struct has at least as many values as the field in it that matters.
    let depth = |path: &str| path.matches('.').count();
    let varied = fields.iter().filter(|(_, field)| field.values.len() * 10 >= most * 9);
    let (path, field) = varied.max_by_key(|(path, field)| (depth(path), field.greatest.is_some()))?;
    Some(match field.greatest {
        Some(greatest) if field.is_collection => format!("{path} has up to {} entries", grouped(greatest)),
        Some(greatest) => format!("{path} goes up to {}", grouped(greatest)),
        None => format!("{path} has {} different values", grouped(field.values.len() as u64)),
    })
}

/// Returns the fields of a node by their paths.
fn fields_of(space: &Space, node: usize) -> SortedMap<String, Field> {
    let address = space.addresses[node];
    let locals = &space.nodes[node].locals;

    let mut fields: SortedMap<String, Field> = SortedMap::new();
    for entry in locals.iter().step_by(locals.len().div_ceil(LOCALS_MAX).max(1)) {
        for_each_field(&entry.local.node.value(), "", 1, &mut |path, value| {
            let field = fields.entry(format!("{address}.{path}")).or_default();
            field.values.insert(text(value));
            field.greatest = field.greatest.max(measure(value));
            field.is_collection |= matches!(value, Value::List(_) | Value::Map(_));
        });
    }
    fields
}
