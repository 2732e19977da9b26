//! The preview of an event in a few lines: the predicates that would flip, the messages, and the changes at its node.

use trace::model::diff::{changes, timer_changes};
use trace::model::label;
use trace::model::line::{Line, Role};

use super::{Row, RowStyle};
use crate::session::Preview;

/// The most changes.
const CHANGES_MAX: usize = 30;
/// The longest text of a message, in characters.
const TEXT_MAX: usize = 300;

pub(super) fn rows(preview: &Preview, style: RowStyle) -> Vec<Row> {
    let model = &preview.model;
    let mut rows = Vec::new();
    let mut push = |content: Line| {
        let mut line = Line::plain("    ");
        line.append(content);
        rows.extend(style.wrapped(&line, 8).into_iter().map(Row::text));
    };
    let Some(happened) = model.step(1) else { return Vec::new() };
    if let Some(fault) = &happened.fault {
        push(Line::of(Role::Bad, fault.to_string()));
    }
    let node = model.acting(1).unwrap_or_default();
    let mut changed = changes(model, node, 0, 1, CHANGES_MAX);
    changed.extend(timer_changes(model, node, 0, 1, CHANGES_MAX));
    if changed.is_empty() && happened.sent.is_empty() && happened.fault.is_none() {
        push(Line::of(Role::Dim, "would change nothing"));
    }
    for row in model.predicates() {
        if let (Some(before), Some(after)) = (row.holds(0), row.holds(1))
            && before != after
        {
            let (sign, role) =
                if row.is_broken(1) { (style.no(), Role::Bad) } else { (style.yes(), Role::Good) };
            push(Line::of(role, format!("{sign} {} would become {after}", model.title(row))));
        }
    }
    for id in &happened.sent {
        let message = model.message(*id);
        let text = if style.width >= 60 {
            model.full(message.value, TEXT_MAX)
        } else {
            label::brief(model.pool(), message.value, &message.kind, TEXT_MAX)
        };
        let text = format!("{text} {} {}", style.arrow(), message.to);
        push(Line::of(Role::Added, "+ sends ").with(Role::Label, text));
    }
    for change in changed {
        push(style.change(0, &model.field_name(&change.field), &change));
    }
    rows
}
