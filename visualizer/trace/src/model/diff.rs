//! The differences between two values: fields by name, maps by key, lists by their longest common part.
//!
//! Equal values of a trace have equal numbers, so only the different ones are compared.

use similar::{Algorithm, DiffOp, capture_diff_slices};

use super::Model;
use super::field::{DURABLE, Field, TIMERS, UP, key_text, peeled, wrapped};
use super::label::timer_length;
use crate::file::Timer;
use crate::values::{Entry, ValueId, Values};

/// The difference between something and its earlier version.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sign {
    /// Unchanged.
    #[default]
    Same,
    /// New.
    Added,
    /// Gone.
    Removed,
    /// Changed, as a whole or in a part.
    Changed,
}

impl Sign {
    /// The character for it; a space if unchanged.
    pub fn character(self) -> char {
        match self {
            Self::Same => ' ',
            Self::Added => '+',
            Self::Removed => '-',
            Self::Changed => '~',
        }
    }

    pub(super) fn of<T: PartialEq>(before: Option<&T>, after: Option<&T>) -> Self {
        match (before, after) {
            (None, Some(_)) => Self::Added,
            (Some(_), None) => Self::Removed,
            (before, after) if before == after => Self::Same,
            _ => Self::Changed,
        }
    }
}

/// A part of two values: its name, and its value in each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// Its name: a field, an index or a key.
    pub label: String,
    /// The end of its path (`.term`, `[3]`), or all of it.
    pub key: String,
    /// The old value.
    pub before: Option<ValueId>,
    /// The new value.
    pub after: Option<ValueId>,
}

impl Part {
    /// The kind of difference.
    pub(crate) fn sign(&self) -> Sign {
        Sign::of(self.before.as_ref(), self.after.as_ref())
    }

    /// The path from a node, for a part of its fields: `log[3].term`.
    pub(crate) fn path(&self) -> &str {
        self.key.strip_prefix('.').unwrap_or(&self.key)
    }
}

/// One of the smallest parts in which two states of a node differ.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldChange {
    /// The field.
    pub field: Field,
    /// The kind of difference.
    pub sign: Sign,
    /// The old value as text, shortened.
    pub before: String,
    /// The new value as text, shortened.
    pub after: String,
}

impl FieldChange {
    /// The item that a collection has gained or lost, if the field is that collection and not the item's place.
    pub fn item(&self) -> Option<&str> {
        let item = match self.sign {
            Sign::Added => &self.after,
            Sign::Removed => &self.before,
            _ => return None,
        };
        (!self.field.path.ends_with(']') && self.field.path != DURABLE).then_some(item)
    }
}

/// The length up to which lists are aligned; in longer lists, items at the same place are compared.
const ALIGNED_MAX: usize = 1_000;
/// The longest text of a value in a change, in characters.
const TEXT_MAX: usize = 200;
/// The depth to which changes are followed; values in a file are not nested deeper.
const DEPTH_MAX: usize = 250;

/// The parts of two versions of a value. If the versions are of different kinds, only the parts of the new one are returned, as
/// new. A variant that only wraps a struct has the fields of that struct, so a path reads `role.next_index`.
pub(crate) fn parts(pool: &Values, before: Option<ValueId>, after: Option<ValueId>) -> Vec<Part> {
    let own = own_parts(pool, before, after);
    let [Part { before: old, after: new, .. }] = own[..] else { return own };
    let wraps = |whole: Option<ValueId>| whole.is_some_and(|whole| wrapped(pool, whole).is_some());

    let is_one_kind = old.is_none() || new.is_none() || same_kind(pool, old, new);
    if is_one_kind && wraps(after.or(before)) { parts(pool, old, new) } else { own }
}

fn own_parts(pool: &Values, before: Option<ValueId>, after: Option<ValueId>) -> Vec<Part> {
    let peel = |id: Option<ValueId>| id.map(|id| peeled(pool, id));
    let (before, after) = (peel(before), peel(after));
    let entry = |id: Option<ValueId>| id.and_then(|id| pool.entry(id));
    match (entry(before), entry(after)) {
        (Some(Entry::Record(_, x)), Some(Entry::Record(_, y))) if same_kind(pool, before, after) => {
            let same = x.iter().zip(y);
            same.map(|((name, x), (_, y))| field_part(name, Some(*x), Some(*y))).collect()
        }
        (Some(Entry::List(x)), Some(Entry::List(y))) | (Some(Entry::Tuple(x)), Some(Entry::Tuple(y))) => {
            items(x, y)
        }
        (Some(Entry::Map(x)), Some(Entry::Map(y))) => map_parts(pool, x, y),
        (Some(Entry::Record(_, x)), None) => x.iter().map(|(n, x)| field_part(n, Some(*x), None)).collect(),
        (_, Some(Entry::Record(_, y))) => y.iter().map(|(n, y)| field_part(n, None, Some(*y))).collect(),
        (Some(Entry::List(x) | Entry::Tuple(x)), None) => items(x, &[]),
        (_, Some(Entry::List(y) | Entry::Tuple(y))) => items(&[], y),
        (Some(Entry::Map(x)), None) => map_parts(pool, x, &[]),
        (_, Some(Entry::Map(y))) => map_parts(pool, &[], y),
        _ => Vec::new(),
    }
}

/// Whether two values differ only in their parts, and not as a whole.
pub(crate) fn same_kind(pool: &Values, before: Option<ValueId>, after: Option<ValueId>) -> bool {
    // `None` and `Some(…)` are different kinds; the contents of two `Some` are compared.
    let (Some(before), Some(after)) = (before, after) else { return false };
    match (pool.entry(before), pool.entry(after)) {
        (Some(Entry::Some(x)), Some(Entry::Some(y))) => same_kind(pool, Some(*x), Some(*y)),
        (Some(Entry::Record(a, x)), Some(Entry::Record(b, y))) => {
            a == b && !x.is_empty() && x.len() == y.len() && x.iter().zip(y).all(|((a, _), (b, _))| a == b)
        }
        (Some(Entry::List(x)), Some(Entry::List(y))) => !x.is_empty() || !y.is_empty(),
        (Some(Entry::Tuple(x)), Some(Entry::Tuple(y))) => x.len() == y.len() && !x.is_empty(),
        (Some(Entry::Map(x)), Some(Entry::Map(y))) => !x.is_empty() || !y.is_empty(),
        _ => false,
    }
}

/// The number of items of a collection; `None` for anything else.
pub(crate) fn size(pool: &Values, value: ValueId) -> Option<usize> {
    match pool.entry(peeled(pool, value))? {
        Entry::List(items) => Some(items.len()),
        Entry::Map(entries) => Some(entries.len()),
        _ => None,
    }
}

fn field_part(name: &str, before: Option<ValueId>, after: Option<ValueId>) -> Part {
    Part { label: name.to_owned(), key: format!(".{name}"), before, after }
}

fn items(before: &[ValueId], after: &[ValueId]) -> Vec<Part> {
    let parts = align(before, after).into_iter().map(|(x, y)| {
        let index = y.or(x).unwrap_or_default();
        Part {
            label: format!("[{index}]"),
            key: format!("[{index}]"),
            before: x.map(|x| before[x]),
            after: y.map(|y| after[y]),
        }
    });
    parts.collect()
}

fn map_parts(pool: &Values, before: &[(ValueId, ValueId)], after: &[(ValueId, ValueId)]) -> Vec<Part> {
    let keys = |entries: &[(ValueId, ValueId)]| entries.iter().map(|(key, _)| *key).collect::<Vec<_>>();
    let part = |key: ValueId, before: Option<ValueId>, after: Option<ValueId>| {
        let text = key_text(pool, key);
        Part { key: format!("[{text}]"), label: text, before, after }
    };
    let mut parts = Vec::with_capacity(after.len());
    for (x, y) in align(&keys(before), &keys(after)) {
        let (old, new) = (x.map(|x| before[x]), y.map(|y| after[y]));
        match (old, new) {
            // Another key at the same place is a different entry.
            (Some((a, old)), Some((b, new))) if a != b => {
                parts.push(part(a, Some(old), None));
                parts.push(part(b, None, Some(new)));
            }
            (Some((key, old)), new) => parts.push(part(key, Some(old), new.map(|(_, new)| new))),
            (None, Some((key, new))) => parts.push(part(key, None, Some(new))),
            (None, None) => {}
        }
    }
    parts
}

/// Pairs the items of two lists: the equal ones of the longest common part, and between those the items at the same place.
fn align(before: &[ValueId], after: &[ValueId]) -> Vec<(Option<usize>, Option<usize>)> {
    let head = before.iter().zip(after).take_while(|(x, y)| x == y).count();
    let (x, y) = (&before[head..], &after[head..]);
    let tail = x.iter().rev().zip(y.iter().rev()).take_while(|(x, y)| x == y).count();
    let (x, y) = (&x[..x.len() - tail], &y[..y.len() - tail]);
    let mut pairs: Vec<_> = (0..head).map(|i| (Some(i), Some(i))).collect();
    let mut together = |i: usize, x: usize, j: usize, y: usize| {
        for k in 0..x.max(y) {
            pairs.push(((k < x).then_some(head + i + k), (k < y).then_some(head + j + k)));
        }
    };
    if x.len().max(y.len()) > ALIGNED_MAX {
        together(0, x.len(), 0, y.len());
    } else {
        for op in capture_diff_slices(Algorithm::Myers, x, y) {
            match op {
                DiffOp::Equal { old_index, new_index, len } => together(old_index, len, new_index, len),
                DiffOp::Delete { old_index, old_len, new_index } => {
                    together(old_index, old_len, new_index, 0)
                }
                DiffOp::Insert { old_index, new_index, new_len } => {
                    together(old_index, 0, new_index, new_len)
                }
                DiffOp::Replace { old_index, old_len, new_index, new_len } => {
                    together(old_index, old_len, new_index, new_len);
                }
            }
        }
    }
    let (x, y) = (before.len() - tail, after.len() - tail);
    pairs.extend((0..tail).map(|i| (Some(x + i), Some(y + i))));
    pairs
}

/// The smallest parts in which two versions of a value differ, at most `max`. The key of each is its path: `.log[3].term`.
pub(crate) fn smallest(
    pool: &Values,
    before: Option<ValueId>,
    after: Option<ValueId>,
    max: usize,
) -> Vec<Part> {
    let mut found = Vec::new();
    let whole = Part { label: String::new(), key: String::new(), before, after };
    descend(pool, whole, DEPTH_MAX, max, &mut found);
    found
}

fn descend(pool: &Values, mut whole: Part, depth: usize, max: usize, found: &mut Vec<Part>) {
    let entry = |id: Option<ValueId>| id.and_then(|id| pool.entry(id));
    if whole.sign() == Sign::Same || found.len() >= max {
        return;
    }
    while let (Some(Entry::Some(before)), Some(Entry::Some(after))) =
        (entry(whole.before), entry(whole.after))
    {
        (whole.before, whole.after) = (Some(*before), Some(*after));
    }
    if depth == 0 || !same_kind(pool, whole.before, whole.after) {
        found.push(whole);
        return;
    }
    let mut parts = parts(pool, whole.before, whole.after);
    let is_one_sided = |part: &Part| part.before.is_none() || part.after.is_none();
    // A set is stored as a list, and a list of addresses is usually one. Its places mean nothing.
    let is_list = matches!(entry(whole.after), Some(Entry::List(_)));
    let is_address = |id| matches!(pool.entry(id), Some(Entry::Address(_)));
    if is_list && parts.iter().all(|part| part.before.into_iter().chain(part.after).all(is_address)) {
        if whole.key.ends_with(']') {
            found.push(whole);
            return;
        }
        let halves = |part: Part| [Part { after: None, ..part.clone() }, Part { before: None, ..part }];
        parts = parts.into_iter().filter(|part| part.sign() != Sign::Same).flat_map(halves).collect();
    }
    // The index of an item says little if others follow, which have another one now.
    let followed = parts.iter().rposition(|part| is_list && !is_one_sided(part)).unwrap_or(0);
    for (i, mut part) in parts.into_iter().enumerate() {
        let item = entry(part.before.or(part.after));
        // A map whose values say nothing stands for the set of its keys.
        let key =
            matches!(item, Some(Entry::None | Entry::Unit)).then(|| key_of(pool, &whole, &part)).flatten();
        let is_member = is_list && !matches!(item, Some(Entry::Record(_, fields)) if !fields.is_empty());
        // Inside another collection, a path without the index would name the whole item of that one.
        let is_unnamed =
            is_one_sided(&part) && !whole.key.ends_with(']') && (i < followed || is_member || key.is_some());
        if is_unnamed && key.is_some() {
            (part.before, part.after) = (part.before.and(key), part.after.and(key));
        }
        let own = if is_unnamed { "" } else { &part.key };
        let key = format!("{}{own}", whole.key);
        descend(pool, Part { key, ..part }, depth - 1, max, found);
    }
}

/// The key of a part of a map.
fn key_of(pool: &Values, map: &Part, part: &Part) -> Option<ValueId> {
    let Entry::Map(entries) = pool.entry(part.before.and(map.before).or(map.after)?)? else { return None };
    entries.iter().map(|(key, _)| *key).find(|key| key_text(pool, *key) == part.label)
}

/// The smallest fields in which the state of a node after `step` differs from that after `base`, at most `max`.
pub fn changes(model: &Model, node: usize, base: usize, step: usize, max: usize) -> Vec<FieldChange> {
    let (before, after) = (model.state(node, base), model.state(node, step));
    let up = |up: bool| if up { "yes" } else { "no" }.to_owned();
    let up = (before.up != after.up).then(|| FieldChange {
        field: Field { node, path: UP.to_owned() },
        sign: Sign::Changed,
        before: up(before.up),
        after: up(after.up),
    });
    let text = |id: Option<ValueId>| id.map_or_else(String::new, |id| model.full(id, TEXT_MAX));
    let change = |path: String, part: &Part| FieldChange {
        field: Field { node, path },
        sign: part.sign(),
        before: text(part.before),
        after: text(part.after),
    };
    let fields = smallest(model.pool(), Some(before.fields), Some(after.fields), max);
    let fields = fields.iter().map(|part| change(part.path().to_owned(), part));
    let durable = smallest(model.pool(), before.durable, after.durable, max);
    let durable = durable.iter().map(|part| change(format!("{DURABLE}{}", part.key), part));
    up.into_iter().chain(fields).chain(durable).take(max).collect()
}

/// The timers of `after` that are not in `before`, and those of `before` that are not in `after`.
pub(crate) fn timers<'a>(
    before: impl Iterator<Item = &'a Timer>,
    after: &'a [Timer],
) -> (Vec<&'a Timer>, Vec<&'a Timer>) {
    let mut gone: Vec<&Timer> = before.collect();
    let mut is_new = |timer: &&Timer| {
        let place = gone.iter().position(|other| other == timer);
        place.map(|place| gone.remove(place)).is_none()
    };
    let new = after.iter().filter(|timer| is_new(timer)).collect();
    (new, gone)
}

/// The timers that a step set, and those that it removed without firing, at most `max`.
pub fn timer_changes(model: &Model, node: usize, base: usize, step: usize, max: usize) -> Vec<FieldChange> {
    let (before, after) = (&model.state(node, base).timers, &model.state(node, step).timers);
    let (new, gone) = timers(before.iter(), after);
    let text = |timer: &Timer| format!("{} {}", model.full(timer.value, TEXT_MAX), timer_length(timer));
    let change = |sign, before, after| {
        let field = Field { node, path: TIMERS.to_owned() };
        FieldChange { field, sign, before, after }
    };
    let new = new.into_iter().map(|timer| change(Sign::Added, String::new(), text(timer)));
    let gone = gone.into_iter().map(|timer| change(Sign::Removed, text(timer), String::new()));
    new.chain(gone).take(max).collect()
}

#[cfg(test)]
mod tests {
    use framework::testing::Value;
    use proptest::prelude::*;

    use super::*;
    use crate::sample;

    fn shown(model: &Model, step: usize) -> Vec<String> {
        let node = model.acting(step).unwrap();
        let changes = changes(model, node, step - 1, step, 100);
        changes
            .into_iter()
            .map(|c| {
                format!("{} {} {} | {}", c.sign.character(), model.field_name(&c.field), c.before, c.after)
            })
            .collect()
    }

    #[test]
    fn names_the_smallest_fields() {
        let model = Model::new(sample::demo());
        insta::assert_snapshot!([5, 9, 10, 17].map(|step| shown(&model, step).join("\n")).join("\n\n"), @r#"
        - proposer1.prepare_acks acceptor3 | 
        ~ proposer1.prepare_finished false | true

        ~ acceptor2.accepted None | Some(Proposal { number: 1, value: "A" })

        + proposer1.accept_acks  | acceptor2

        ~ acceptor3.accepted.number 1 | 2
        ~ acceptor3.accepted.value "A" | "B"
        "#);
    }

    fn lists(before: &[i128], after: &[i128]) -> String {
        let mut pool = Values::default();
        let list = |items: &[i128]| Value::List(items.iter().map(|n| Value::Int(*n)).collect());
        let (before, after) = (pool.add(&list(before)), pool.add(&list(after)));
        let text =
            |id: Option<ValueId>| id.map_or_else(String::new, |id| super::super::label::full(&pool, id, 9));
        let parts = parts(&pool, Some(before), Some(after)).into_iter().filter(|p| p.sign() != Sign::Same);
        parts
            .map(|p| format!("{}{} {}>{}", p.sign().character(), p.label, text(p.before), text(p.after)))
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn an_insertion_is_one_change() {
        assert_eq!(lists(&[2, 3], &[1, 2, 3]), "+[0] >1");
        assert_eq!(lists(&[1, 2, 3], &[1, 3]), "-[1] 2>");
        assert_eq!(lists(&[1, 2, 3], &[1, 5, 3]), "~[1] 2>5");
        assert_eq!(lists(&[], &[1]), "+[0] >1");
        assert_eq!(lists(&[1], &[1]), "");
    }

    proptest! {
        /// The parts contain the whole new list, and the whole old list.
        #[test]
        fn the_parts_make_up_both_values(
            before in proptest::collection::vec(0_u32..5, 0..12),
            after in proptest::collection::vec(0_u32..5, 0..12),
        ) {
            let pairs = align(&before, &after);
            let old: Vec<u32> = pairs.iter().filter_map(|(x, _)| x.map(|x| before[x])).collect();
            let new: Vec<u32> = pairs.iter().filter_map(|(_, y)| y.map(|y| after[y])).collect();
            prop_assert_eq!(old, before);
            prop_assert_eq!(new, after);
        }

        /// A difference is empty exactly if the values are equal.
        #[test]
        fn nothing_differs_only_in_equal_states(seed in any::<u64>()) {
            let model = Model::new(sample::invented(seed, 12));
            for node in 0..model.nodes() {
                for step in 1..=model.len() {
                    let (before, after) = (model.state(node, step - 1), model.state(node, step));
                    let same = before.fields == after.fields && before.durable == after.durable;
                    prop_assert_eq!(changes(&model, node, step - 1, step, 9).is_empty(), same);
                }
            }
        }
    }

    #[test]
    fn a_set_of_addresses_has_no_places() {
        let set = |names: &str| Value::List(names.chars().map(|name| Value::Address(name.into())).collect());
        let said = |before: Value, after: Value| {
            let mut pool = Values::default();
            let (before, after) = (pool.add(&before), pool.add(&after));
            let parts = smallest(&pool, Some(before), Some(after), 9);
            parts.iter().map(|part| format!("{}{}", part.key, part.sign().character())).collect::<String>()
        };
        assert_eq!(said(set("abc"), set("adc")), "-+");
        let map = |set| Value::Map(vec![(Value::Int(7), set)]);
        assert_eq!(said(map(set("a")), map(set("ab"))), "[7]~");
    }
}
