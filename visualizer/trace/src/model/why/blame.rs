//! The fields that a predicate blames, the steps that set them, and substitutes for fields that a node lacks.
//!
//! Predicates use the field names of the reference solution; other designs may differ. The node itself always exists, so blame is
//! never empty.

use std::collections::{BTreeMap, BTreeSet};

use tracefile::fit;

use super::super::Model;
use super::super::diff;
use super::super::field::{self, Field, Found};
use crate::file::BlamedField;

/// The longest text of a value, in characters.
const TEXT_MAX: usize = 200;
/// The number of changes listed for a node that is blamed as a whole.
const CHANGES_MAX: usize = 3;
/// The longest text of a value in each of them.
const CHANGE_MAX: usize = 40;

/// A blamed field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blamed {
    /// The field; `None` if the predicate names a node that does not exist.
    pub field: Option<Field>,
    /// The name.
    pub name: String,
    /// The value; for a whole node, its last changes.
    pub value: String,
    /// The step that set it; 0 if it has not changed since the start.
    pub since: usize,
    /// The names in the predicate for which this is a substitute. The substitute is the part of the path that exists, else the
    /// only nested field of that name, else the whole node.
    pub stands_for: BTreeSet<String>,
}

impl Blamed {
    /// The blamed fields after a step, without duplicates.
    pub(crate) fn all(model: &Model, blame: &[BlamedField], step: usize) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for blame in blame {
            let blamed = Self::new(model, blame, step);
            match all.iter_mut().find(|other| other.field == blamed.field && other.name == blamed.name) {
                Some(other) => other.stands_for.extend(blamed.stands_for),
                None => all.push(blamed),
            }
        }
        all
    }

    fn new(model: &Model, blame: &BlamedField, step: usize) -> Self {
        let Some(node) = model.file().node(&blame.node) else {
            let name = format!("{}.{}", blame.node, blame.field);
            let value = "no such node".to_owned();
            return Self { field: None, name, value, since: 0, stands_for: BTreeSet::new() };
        };
        let path = model.full_path(node, &blame.field);
        let there = model.known_part(node, &path).map(str::to_owned);
        if there.as_ref() == Some(&path) {
            return Self::of_field(model, Field { node, path }, step);
        }
        let path = there.or_else(|| model.nested_path(node, &blame.field)).unwrap_or_default();
        let blamed = Self::of_field(model, Field { node, path }, step);
        Self { stands_for: BTreeSet::from([blame.field.clone()]), ..blamed }
    }

    /// The field and its value: `server1.role = Leader`; for a whole node, its last changes.
    pub(crate) fn text(&self) -> String {
        let whole = self.field.as_ref().is_some_and(|field| field.path.is_empty());
        format!("{}{}{}", self.name, if whole { ": " } else { " = " }, self.value)
    }

    pub(super) fn of_field(model: &Model, field: Field, step: usize) -> Self {
        let since = model.last_write(&field, step).unwrap_or_default();
        let value = match model.found(&field, step) {
            _ if field.path.is_empty() => last_changes(model, field.node, since),
            Found::Absent => "absent".to_owned(),
            _ => model.field_text(&field, step, TEXT_MAX),
        };
        let name = model.field_name(&field);
        Self { field: Some(field), name, value, since, stands_for: BTreeSet::new() }
    }
}

/// The changes of a node in a step, in a few words.
fn last_changes(model: &Model, node: usize, step: usize) -> String {
    if step == 0 {
        return format!("unchanged {}", model.since(0));
    }
    let changes = diff::changes(model, node, step - 1, step, CHANGES_MAX + 1);
    let mut texts: Vec<String> = changes
        .iter()
        .take(CHANGES_MAX)
        .map(|change| {
            let (path, cut) = (field::shown(&change.field.path), |text| fit(text, CHANGE_MAX));
            match (change.before.as_str(), change.after.as_str()) {
                (before, "") if change.item().is_some() => format!("{path} - {}", cut(before)),
                (_, after) if change.item().is_some() => format!("{path} + {}", cut(after)),
                (before, "") => format!("{path} no longer {}", cut(before)),
                (_, after) => format!("{path} {}", cut(after)),
            }
        })
        .collect();
    if changes.len() > CHANGES_MAX {
        texts.push("and more".to_owned());
    }
    texts.join(", ")
}

/// The sentence about substitutes for fields that a node lacks: ``Server has no field `log`, so this shows `entries` ``.
pub(crate) fn substitutes(model: &Model, blamed: &[Blamed]) -> Option<String> {
    let mut by_type: BTreeMap<&str, BTreeMap<String, BTreeSet<&str>>> = BTreeMap::new();
    for blamed in blamed.iter().filter(|blamed| !blamed.stands_for.is_empty()) {
        let Some(field) = &blamed.field else { continue };
        let substitute = match field.path.as_str() {
            "" => "the field that changed last".to_owned(),
            path => format!("`{path}`"),
        };
        let names = by_type.entry(model.type_name(field.node)).or_default().entry(substitute).or_default();
        names.extend(blamed.stands_for.iter().map(String::as_str));
    }
    let of_type = |substitutes: BTreeMap<String, BTreeSet<&str>>| {
        let text = |(substitute, names): (String, BTreeSet<&str>)| {
            let names: Vec<String> = names.into_iter().map(|name| format!("`{name}`")).collect();
            format!("no field {}, so this shows {substitute}", names.join(" or "))
        };
        substitutes.into_iter().map(text).collect::<Vec<_>>().join("; and ")
    };
    let texts = by_type.into_iter().map(|(name, substitutes)| format!("{name} has {}", of_type(substitutes)));
    let text = texts.collect::<Vec<_>>().join("; ");
    (!text.is_empty()).then_some(text)
}
