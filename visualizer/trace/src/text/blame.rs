//! The fields that a failure blames, with their values and last changes.

use super::wrap::{COLUMNS, folded};
use super::{INDENT, Layout, fit};
use crate::model::field::{Field, Found};
use crate::model::why::{Blamed, narrowed, substitutes};
use crate::model::{Model, label};
use crate::values::{Entry, ValueId};

/// The largest number of blamed fields.
const BLAME_MAX: usize = 5;

/// The columns that the name of a blamed field and its event take beside its value.
const BLAME_ROOM: usize = 45;

/// The blamed fields with their last values and the events that set them.
pub(super) fn why(model: &Model, layout: &Layout) -> Vec<String> {
    let trace = model.file();
    // The picture has the value of a field that a node lacks, which says more than the node's last change.
    let is_pictured = |blamed: &Blamed, field: &Field| {
        trace.pictures().is_some() && field.path.is_empty() && !blamed.stands_for.is_empty()
    };
    let mut blamed = Blamed::all(model, &trace.verdict.blame, model.len());
    blamed.retain(|blamed| blamed.field.as_ref().is_some_and(|field| !is_pictured(blamed, field)));
    // A whole log says nothing on a wide line either.
    let width = layout.width.min(2 * COLUMNS);
    // Without a field of the blamed name, a node that has not changed says nothing.
    let says_something = |blamed: &&Blamed| {
        blamed.since > 0 || blamed.field.as_ref().is_some_and(|field| !field.path.is_empty())
    };
    let shown = narrowed(model, &blamed, model.len(), width.saturating_sub(BLAME_ROOM));
    let shown: Vec<&Blamed> = shown.iter().filter(says_something).collect();

    let mut lines = Vec::new();
    for this in shown.iter().take(BLAME_MAX) {
        let (id, text) = blamed_value(model, this, width);
        let looks_the_same = |other: &&Blamed| {
            let (other_id, other_text) = blamed_value(model, other, width);
            id.is_some() && other_id != id && other_text == text
        };
        // The difference between two values may be all that matters.
        if shown.iter().any(looks_the_same) {
            lines.extend(folded(&blamed_line(model, this, 3 * width), width.saturating_sub(2)));
        } else {
            lines.push(blamed_line(model, this, width));
        }
    }

    let more = shown.len().saturating_sub(BLAME_MAX);
    if more > 0 {
        lines.push(format!("… and {more} more"));
    }
    lines.extend(substitutes(model, &blamed).map(|text| format!("({text})")));
    lines
}

/// `server1.term = 2 (since event 7)`.
fn blamed_line(model: &Model, blamed: &Blamed, width: usize) -> String {
    let text = match blamed_value(model, blamed, width) {
        (Some(_), value) => format!("{} = {value}", blamed.name),
        (None, text) => text,
    };
    format!("{}{}", fit(&text, blamed_room(model, blamed, width)), since(model, blamed))
}

/// The last value of a blamed field, and its text for a line of this width. Without a value, the text is about the whole node.
fn blamed_value(model: &Model, blamed: &Blamed, width: usize) -> (Option<ValueId>, String) {
    let field = blamed.field.as_ref().filter(|field| !field.path.is_empty());
    let Some(Found::Value(id)) = field.map(|field| model.found(field, model.len())) else {
        return (None, blamed.text());
    };

    // The content of `Some` is enough.
    let id = if let Some(Entry::Some(inner)) = model.pool().entry(id) { *inner } else { id };
    let room = blamed_room(model, blamed, width).saturating_sub(blamed.name.len() + 3);
    (Some(id), label::abridged(model.pool(), id, room))
}

/// The columns for the name and the value of a blamed field.
fn blamed_room(model: &Model, blamed: &Blamed, width: usize) -> usize {
    width.saturating_sub(since(model, blamed).len() + INDENT.len()).max(blamed.name.len() + 13)
}

fn since(model: &Model, blamed: &Blamed) -> String {
    match blamed.since {
        0 if !model.file().history.is_empty() => format!(" (unchanged since event {})", model.number(0)),
        0 => " (since the start)".to_owned(),
        step => format!(" (since event {})", model.number(step)),
    }
}
