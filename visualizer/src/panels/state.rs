//! The state panel: the tree of the selected node, then of those that stay in sight, then of the others.

use trace::model::diff::{self, Sign};
use trace::model::line::{Line, Role};
use trace::model::tree;

use super::{Row, RowStyle, Target};
use crate::session::Session;

/// The most lines of a value.
const LINES_MAX: usize = 6;

pub(super) fn rows(session: &mut Session, style: RowStyle) -> Vec<Row> {
    let mut nodes = vec![session.node()];
    nodes.extend(session.display.pinned.iter().copied().filter(|node| *node != session.node()));
    let rest: Vec<usize> =
        session.model().lanes().iter().copied().filter(|node| !nodes.contains(node)).collect();
    nodes.extend(rest);
    let mut rows = Vec::new();
    for (i, node) in nodes.into_iter().enumerate() {
        if i > 0 {
            rows.push(Row::text(Line::new()));
        }
        rows.extend(node_rows(session, node, session.display.pinned.contains(&node), style));
    }
    rows
}

fn node_rows(session: &Session, node: usize, pinned: bool, style: RowStyle) -> Vec<Row> {
    let (model, step, base) = (session.model(), session.step(), session.base_step());
    let trees = tree::rows(model, node, base, step, &session.display.folds);
    let mut head =
        Line::of(Role::Node, model.address(node)).with(Role::Plain, format!(": {}", model.type_name(node)));
    if pinned {
        head.push(Role::Dim, "  pinned");
    }
    if !model.state(node, step).up {
        head.push(Role::Bad, "  down");
    }
    let acts = model.acting(step) == Some(node);
    let is_same = acts && diff::changes(model, node, step - 1, step, 1).is_empty();
    let last = model.steps_of(node).iter().rev().find(|s| **s <= step);
    let when = match (session.display.base, last) {
        (Some(base), _) => format!("  compared with step {}", model.number(base)),
        (None, _) if is_same => format!("  no field changed at {}", model.number(step)),
        (None, _) if acts => format!("  changed at {}", model.number(step)),
        (None, Some(last)) => format!("  unchanged since {}", model.number(*last)),
        (None, None) => format!("  as at step {}", model.number(0)),
    };
    head.push(Role::Dim, when);
    if head.width() > style.width {
        // The type is the least useful part.
        let mut spans = head.spans().to_vec();
        spans.remove(1);
        head = spans.into_iter().fold(Line::new(), |line, span| line.with(span.role, span.text));
    }
    let mut rows = vec![Row::text(head.fit(style.width, style.more()))];
    let names = tree::name_width(&trees, (style.width / 3).clamp(6, 18));
    let wide = style.width >= 60;
    let blank = trees.is_empty();
    for row in trees {
        let since = wide.then(|| model.last_write(&row.field, step)).map(|written| {
            let first = if model.history().is_empty() { "start" } else { "earlier" };
            written.map_or(first.to_owned(), |step| format!("since {}", model.number(step)))
        });
        // Changed and selected values are written out; of the others the beginning is enough.
        let whole = (row.sign != Sign::Same || session.cursor.field.as_ref() == Some(&row.field))
            .then(|| row.whole(style.is_ascii(), names, since.clone(), style.width))
            .flatten();
        let lines = match whole {
            Some((whole, column)) => style.wrapped_to(&whole, column.min(style.width / 3), LINES_MAX),
            None => vec![row.line(style.is_ascii(), names, since, style.width)],
        };
        let mut target = Some(Target::Field(row.field));
        rows.extend(lines.into_iter().map(|line| Row { line, target: target.take() }));
    }
    if blank {
        rows.push(Row::text(Line::of(Role::Dim, "  nothing changed; `H` shows everything")));
    }
    rows
}
