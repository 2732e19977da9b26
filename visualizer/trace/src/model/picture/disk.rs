//! The durable state of a node, for the picture of a trace about crashes.

use crate::file::Happening;
use crate::model::{Model, label};
use crate::values::{Entry, ValueId, Values};

/// The longest text of a value, in characters.
const VALUE_MAX: usize = 24;
/// The largest number of fields, and the depth to which they are looked for.
const FIELDS_MAX: usize = 12;
const DEPTH_MAX: usize = 3;

impl Model {
    /// The crashes, if some node persists anything, and a wrong step that is about persisting.
    fn disk_steps(&self) -> &[usize] {
        self.disks.get_or_init(|| {
            let file = self.file();
            let mut states =
                file.start.nodes.iter().chain(file.steps.iter().filter_map(|step| step.after.as_ref()));
            let persists = states.any(|state| state.durable.is_some());
            let wrong = file.wrong_step().filter(|wrong| wrong.durability().persist);
            let wrong = wrong.map(|wrong| self.step_called(wrong.event));
            let crashes = |step: usize| matches!(file.steps[step - 1].event, Happening::Crash { .. });
            (1..=self.len()).filter(|step| wrong == Some(*step) || persists && crashes(*step)).collect()
        })
    }

    /// Whether the disk of a running node gets a row. One node has it: the one that acts if it ever crashes, or else the next to crash.
    pub(super) fn shows_disk(&self, node: usize, step: usize) -> bool {
        let steps = self.disk_steps();
        let own = steps.iter().find(|other| self.acting(**other) == self.acting(step));
        let next = steps.get(steps.partition_point(|other| *other < step)).or(steps.last());
        own.or(next).and_then(|step| self.acting(*step)) == Some(node) && self.state(node, step).up
    }

    /// The durable state of a node after a step in one line; `None` if the trace is not about crashes.
    pub(super) fn disk(&self, node: usize, step: usize) -> Option<String> {
        self.disk_steps().first()?;
        let Some(durable) = self.state(node, step).durable else { return Some("nothing".to_owned()) };
        let mut fields = Vec::new();
        flatten(self.pool(), "", durable, 0, &mut fields);
        Some(fields.join(", "))
    }
}

/// Adds the fields of a value. A collection that is too long is given by its size, and a nested `None` is left out.
fn flatten(pool: &Values, name: &str, value: ValueId, depth: usize, fields: &mut Vec<String>) {
    let size = match pool.entry(value) {
        _ if fields.len() >= FIELDS_MAX => return,
        Some(Entry::Record(_, inner)) if depth < DEPTH_MAX && !inner.is_empty() => {
            // If a name is taken, the struct's own name comes before it.
            let is_taken = |field: &str| fields.iter().any(|known| known.starts_with(&format!("{field}: ")));
            let is_ambiguous = !name.is_empty() && inner.iter().any(|(field, _)| is_taken(field));
            for (field, value) in inner.iter().take(FIELDS_MAX) {
                let own = match field.as_str() {
                    "0" => name.to_owned(),
                    _ if is_ambiguous => format!("{name}.{field}"),
                    _ => field.clone(),
                };
                flatten(pool, &own, *value, depth + 1, fields);
            }
            return;
        }
        Some(Entry::None) if depth > 1 => return,
        Some(Entry::List(items)) => Some(items.len()),
        Some(Entry::Map(entries)) => Some(entries.len()),
        _ => None,
    };
    let text = label::brief(pool, value, "", VALUE_MAX);
    let text = match size {
        Some(size) if text.ends_with('…') => label::count(size, "item"),
        _ => text,
    };
    fields.push(if name.is_empty() { text } else { format!("{name}: {text}") });
}

#[cfg(test)]
mod tests {
    use framework::testing::Value;

    use super::*;

    #[test]
    fn two_fields_of_one_name_are_told_apart() {
        let record = |fields: [(&str, Value); 2]| Value::Record {
            name: "Any".to_owned(),
            fields: fields.map(|(name, value)| (name.to_owned(), value)).into(),
        };
        let base = record([("term", Value::Int(0)), ("index", Value::Int(3))]);

        let (mut pool, mut fields) = (Values::default(), Vec::new());
        let saved = pool.add(&record([("term", Value::Int(1)), ("base", base)]));
        flatten(&pool, "", saved, 0, &mut fields);
        assert_eq!(fields, ["term: 1", "base.term: 0", "base.index: 3"]);
    }
}
