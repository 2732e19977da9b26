//! Narrows blamed fields down to the part that matters: a log is too long for a line, and only one of its entries is wrong.

use super::super::diff::{Sign, parts, same_kind};
use super::super::field::{Field, Found, at, peeled};
use super::super::{Model, label};
use super::Blamed;
use crate::values::{Entry, ValueId, Values};

/// Replaces each blamed field whose value is longer than `max` characters by a part of it that is not, if there is one: the slot
/// or index that the verdict names; without one, the first part in which it differs from the field of the same name that is blamed
/// at another node, or that its last event changed.
pub(crate) fn narrowed(model: &Model, blamed: &[Blamed], step: usize, max: usize) -> Vec<Blamed> {
    let value = |field: &Field, step: usize| match model.found(field, step) {
        Found::Value(id) => Some(id),
        _ => None,
    };
    let positions = positions(&model.file().verdict.reason);
    let narrow = |this: &Blamed| {
        let field = this.field.as_ref().filter(|field| !field.path.is_empty())?;
        let own = value(field, step)?;
        if fits(model, own, max) {
            return None;
        }
        let of_others = blamed
            .iter()
            .filter_map(|other| other.field.as_ref())
            .filter(|other| other.node != field.node && other.path == field.path);
        let other = of_others.filter_map(|other| value(other, step)).find(|other| *other != own);
        let other = other.or_else(|| value(field, this.since.checked_sub(1)?));
        let part =
            match positions.iter().find_map(|position| entry_at(model.pool(), other, own, *position, 0)) {
                Some(part) => part,
                None => {
                    let part = difference(model, other?, own, max);
                    // Any other entry would contradict the reason.
                    let entry = part
                        .find('[')
                        .filter(|at| !positions.is_empty() && part[at + 1..].starts_with(char::is_numeric));
                    part[..entry.unwrap_or(part.len())].to_owned()
                }
            };
        let path = format!("{}{part}", field.path);
        let narrower = Blamed::of_field(model, Field { node: field.node, path }, step);
        Some(Blamed { stands_for: this.stands_for.clone(), ..narrower })
    };
    blamed.iter().map(|this| narrow(this).unwrap_or_else(|| this.clone())).collect()
}

fn fits(model: &Model, value: ValueId, max: usize) -> bool {
    label::shown(model.pool(), value, max.saturating_add(1)).chars().count() <= max
}

/// The path from a value to the first part that differs from another value and is not longer than `max`.
fn difference(model: &Model, other: ValueId, value: ValueId, max: usize) -> String {
    let pool = model.pool();
    let (mut here, mut path) = ((Some(other), Some(value)), String::new());
    while let (Some(_), Some(value)) = here
        && !fits(model, value, max)
        && same_kind(pool, here.0, here.1)
        && let Some(part) = parts(pool, here.0, here.1).into_iter().find(|part| part.sign() != Sign::Same)
    {
        path.push_str(&part.key);
        here = (part.before, part.after);
    }
    path
}

/// The log positions that a reason names: `slot 618`, `index 3`, `entry 3`.
fn positions(reason: &str) -> Vec<i128> {
    let words: Vec<&str> = reason.split(|c: char| !c.is_alphanumeric()).collect();
    let named = words.windows(2).filter(|pair| matches!(pair[0], "slot" | "index" | "entry"));
    named.filter_map(|pair| pair[1].parse::<u64>().ok()).map(i128::from).collect()
}

/// The path from a log to its entry at a position. In a map that is the key. A list starts after `compacted` entries, with or
/// without a sentinel, so its item counts only if it differs from that of the other log.
fn entry_at(
    pool: &Values,
    other: Option<ValueId>,
    log: ValueId,
    position: i128,
    compacted: i128,
) -> Option<String> {
    let number =
        |id: ValueId| if let Some(Entry::Int(number)) = pool.entry(id) { Some(*number) } else { None };
    let of_other = |path: &str| at(pool, other?, path);
    match pool.entry(peeled(pool, log))? {
        Entry::Map(entries) => number(entries.first()?.0).map(|_| format!("[{position}]")),
        Entry::List(_) => [position - 1, position]
            .into_iter()
            .map(|index| format!("[{}]", index.saturating_sub(compacted)))
            .find(|path| other.is_some() && at(pool, log, path) != of_other(path)),
        Entry::Record(_, fields) => {
            let holders = fields.iter().map(|(_, value)| *value).chain([log]);
            let last = holders.filter_map(|holder| at(pool, holder, "last_included_index")).find_map(number);
            let mut outside = fields.iter().filter(|(name, _)| name != "snapshot");
            outside.find_map(|(name, value)| {
                let rest = entry_at(pool, of_other(name), *value, position, last.unwrap_or(compacted))?;
                Some(format!(".{name}{rest}"))
            })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use framework::testing::Value;

    use super::*;
    use crate::file::BlamedField;

    /// The fields that "Why" names if two nodes with these logs are blamed for a reason.
    fn shown(logs: [Value; 2], reason: &str) -> Vec<String> {
        let mut trace = crate::sample::violated();
        trace.steps.clear();
        trace.verdict.reason = reason.to_owned();
        let mut blame = Vec::new();
        for (node, log) in logs.into_iter().enumerate() {
            let fields = Value::Record { name: "Server".to_owned(), fields: vec![("log".to_owned(), log)] };
            trace.start.nodes[node].fields = trace.pool.add(&fields);
            blame.push(BlamedField { node: trace.nodes[node].address.clone(), field: "log".to_owned() });
        }
        let model = Model::new(trace);
        narrowed(&model, &Blamed::all(&model, &blame, 0), 0, 8)
            .into_iter()
            .map(|b| b.field.unwrap().path)
            .collect()
    }

    #[test]
    fn the_entry_is_the_one_that_the_reason_names() {
        let map = |first: u32| Value::of(&(first..700).map(|slot| (slot, first)).collect::<BTreeMap<_, _>>());
        assert_eq!(shown([map(106), map(200)], "in slot 618, they differ"), ["log[618]"; 2]);
        let lists = || [vec![1, 1, 2, 2], vec![5, 1, 3, 2]].map(|log| Value::of(&log));
        assert_eq!(shown(lists(), "they differ at index 3"), ["log[2]"; 2]);
        assert_eq!(shown(lists(), "they differ at index 90"), ["log"; 2]);
        assert_eq!(shown(lists(), "they differ"), ["log[0]"; 2]);
    }
}
