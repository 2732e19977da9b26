//! The rows of a system without a picture of its own: the fields that change in the trace.

use std::collections::BTreeMap;

use crate::file::{Column, Row};
use crate::model::field::{Field, Found};
use crate::model::{Model, diff, label};
use crate::values::{Entry, ValueId, Values};

/// The largest number of fields of a type of node.
const FIELDS_MAX: usize = 8;
/// The longest text of a value, in characters.
const VALUE_MAX: usize = 31;
/// The number of steps, up to the one at which viewers open, whose changes count.
const STEPS_MAX: usize = 500;

/// For each type of node, the paths of the fields that change: the blamed ones first, then those that changed last.
#[derive(Clone, Debug)]
pub(in crate::model) struct Changing(BTreeMap<String, Vec<String>>);

impl Changing {
    pub(super) fn of(model: &Model) -> Self {
        let blamed = model.file().verdict.blame.iter().filter(|blame| !blame.field.is_empty());
        let blamed: Vec<_> =
            blamed.filter_map(|blame| Some((model.file().node(&blame.node)?, &*blame.field))).collect();
        let opening = model.opening_step();
        let steps = (1..=opening).rev().take(STEPS_MAX).chain((opening + 1..=model.len()).take(STEPS_MAX));
        let changed = steps.filter_map(|step| Some((step, model.acting(step)?))).flat_map(|(step, node)| {
            let (before, after) = (model.state(node, step - 1), model.state(node, step));
            // A crash resets all fields.
            let most = if before.up && after.up { FIELDS_MAX } else { 0 };
            let parts = diff::smallest(model.pool(), Some(before.fields), Some(after.fields), most);
            parts.into_iter().map(move |part| (node, whole(part.path()).to_owned()))
        });
        let mut changed: Vec<(usize, String)> = changed.filter(|(node, _)| !model.is_client(*node)).collect();
        changed
            .sort_by_cached_key(|(_, path)| !blamed.iter().any(|(_, field)| is_inside(path, whole(field))));
        let mut paths: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (node, path) in changed.iter().filter(|(_, path)| !path.is_empty()) {
            let known = paths.entry(model.type_name(*node).to_owned()).or_default();
            // A field that changes its variant stands for the fields inside it.
            let place = known.iter().position(|other| is_inside(other, path)).unwrap_or(known.len());
            if !known.iter().any(|other| is_inside(path, other)) {
                known.retain(|other| !is_inside(other, path));
                known.insert(place, path.clone());
            }
        }
        paths.values_mut().for_each(|known| known.truncate(FIELDS_MAX));
        Self(paths)
    }

    pub(super) fn paths(&self, type_name: &str) -> &[String] {
        self.0.get(type_name).map_or(&[], Vec::as_slice)
    }

    pub(super) fn row(&self, model: &Model, node: usize, step: usize) -> Row {
        let column = |path: &String| {
            let text = match model.found(&Field { node, path: path.clone() }, step) {
                Found::Value(id) => short(model.pool(), id),
                _ => String::new(),
            };
            let mut column = Column::default();
            (column.name, column.text) = (path.clone(), text);
            column
        };
        self.paths(model.type_name(node)).iter().map(column).collect()
    }
}

/// The path of the collection, if a path leads to an item of one.
fn whole(path: &str) -> &str {
    path.split('[').next().unwrap_or_default()
}

fn is_inside(inner: &str, outer: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// A value, or only its first fields or its size if it is too long.
fn short(pool: &Values, id: ValueId) -> String {
    let text = label::abridged(pool, id, VALUE_MAX);
    match pool.entry(id) {
        Some(Entry::Some(inner)) => short(pool, *inner),
        _ if !text.ends_with('…') => text,
        Some(Entry::Record(name, _)) => label::brief(pool, id, name, VALUE_MAX),
        Some(Entry::List(items)) => label::count(items.len(), "item"),
        Some(Entry::Map(entries)) => label::count(entries.len(), "key"),
        _ => text,
    }
}
