//! The pending panel: the events that are possible after this step, and those that are not, with the reason.

use trace::file::MessageId;
use trace::model::line::{Line, Role};
use trace::model::{Model, label, pending};
use trace::values::ValueId;

use super::{Row, RowStyle, Target, heading, preview};
use crate::session::{Choice, Session};

/// The most messages to one node.
const MESSAGES_MAX: usize = 200;
/// The most lines of a message or a timer.
const LINES_MAX: usize = 3;
/// The width from which messages and timers are written in full.
const WIDE: usize = 100;

pub(super) fn rows(session: &mut Session, style: RowStyle) -> Vec<Row> {
    let (model, step) = (session.model(), session.step());
    let mut nodes = vec![session.node()];
    nodes.extend(model.lanes().iter().copied().filter(|node| *node != session.node()));
    let choices = session.choices();
    let lost = session.lost();
    let mut rows = Vec::new();
    let mut idle = Vec::new();
    for node in nodes {
        let messages = pending::messages(model, node, step);
        let timers = pending::timers(model, node, step);
        let shown = messages.iter().filter(|message| session.display.delivered || message.arrived.is_empty());
        let shown: Vec<_> = shown.collect();
        let arrived = messages.len() - messages.iter().filter(|message| message.arrived.is_empty()).count();
        if shown.is_empty() && timers.is_empty() {
            idle.push((node, arrived));
            continue;
        }
        let mut counts = vec![];
        if !shown.is_empty() {
            counts.push(label::count(shown.len(), "message"));
        }
        if !timers.is_empty() {
            counts.push(label::count(timers.len(), "timer"));
        }
        if arrived > 0 && !session.display.delivered {
            counts.push(format!("{arrived} arrived (A)"));
        }
        let head =
            Line::of(Role::Node, model.address(node)).with(Role::Dim, format!("  {}", counts.join(", ")));
        rows.push(Row::text(head.fit(style.width, style.more())));
        for message in shown.iter().take(MESSAGES_MAX) {
            let content = model.message(message.id);
            let new = if message.sent == step { "*" } else { " " };
            let choice =
                choices.iter().find(|it| it.message() == Some(message.id) && it.since == message.sent);
            let choice = choice.filter(|_| session.has_labels());
            let label = choice.map_or("m", |choice| &choice.label);
            let mut line = Line::of(Role::Added, format!(" {new}{label} "));
            line.push(Role::Label, message_text(model, message.id, style));
            let mut right =
                Line::of(Role::Dim, format!("  {}@{}", content.from, model.short_origin(message.sent)));
            if let Some(next) = message.arrives {
                right.push(Role::Cause, format!(" {}{}", style.arrow(), model.number(next)));
            }
            if !message.arrived.is_empty() {
                right.push(Role::Dim, " d");
            }
            let target =
                choice.map_or(Target::Step(message.sent), |choice| Target::Choice(choice.label.clone()));
            rows.extend(beside(&line, right, target, style));
            rows.extend(blocked(session, choice, message.blocked.as_deref(), style));
            rows.extend(previewed(session, label, style));
        }
        if shown.len() > MESSAGES_MAX {
            let more = format!("    and {} more", shown.len() - MESSAGES_MAX);
            rows.push(Row::text(Line::of(Role::Dim, more)));
        }
        for (place, pending) in timers.into_iter().enumerate() {
            let new = if pending.set == step && step > 0 { "*" } else { " " };
            let choice = choices.iter().find(|choice| choice.is_timer(node, place));
            let choice = choice.filter(|_| session.has_labels());
            let label = choice.map_or("t", |choice| &choice.label);
            let mut line = Line::of(Role::Added, format!(" {new}{label} "));
            line.push(Role::Label, text(model, (pending.timer.value, &pending.timer.kind), style));
            line.push(Role::Plain, format!(" {}", label::timer_length(pending.timer)));
            let right = Line::of(Role::Dim, format!("  set@{}", model.short_origin(pending.set)));
            let target =
                choice.map_or(Target::Step(pending.set), |choice| Target::Choice(choice.label.clone()));
            rows.extend(beside(&line, right, target, style));
            rows.extend(blocked(session, choice, pending.blocked.as_deref(), style));
            rows.extend(previewed(session, label, style));
        }
    }
    if rows.is_empty() {
        rows.push(Row::text(Line::plain("no event is possible")));
    }
    for (i, id) in lost.iter().enumerate().take(MESSAGES_MAX) {
        let message = model.message(*id);
        let text = message_text(model, *id, style);
        let line = Line::of(Role::Removed, format!("  x{} {text}", i + 1));
        let line = line.with(Role::Dim, format!("  {} {} {}, lost", message.from, style.arrow(), message.to));
        let again = session.is_live().then(|| Target::Choice(format!("x{}", i + 1)));
        rows.push(Row { line: line.fit(style.width, style.more()), target: again });
    }
    let more = lost.len().saturating_sub(MESSAGES_MAX);
    rows.extend((more > 0).then(|| Row::text(Line::of(Role::Dim, format!("    and {more} more")))));
    let caveat = pending::caveat(model).map(|text| style.wrapped(&Line::of(Role::Bad, text), 2));
    rows.extend(caveat.into_iter().flatten().map(Row::text));
    if !idle.is_empty() {
        let names = idle.into_iter().map(|(node, arrived)| match arrived {
            0 => model.address(node).to_owned(),
            arrived => format!("{} ({arrived} arrived)", model.address(node)),
        });
        let text = format!("nothing new for {}", names.collect::<Vec<_>>().join(", "));
        rows.extend(style.wrapped(&Line::of(Role::Dim, text), 2).into_iter().map(Row::text));
    }
    rows.push(heading(""));
    let key = if session.has_labels() {
        "d do it  e preview  u again  x lose it  * new at this step  s1@7 sent by s1 at 7"
    } else {
        "m message  t timer  * new at this step  s1@7 sent by s1 at 7"
    };
    rows.extend(style.wrapped(&Line::of(Role::Dim, key), 2).into_iter().map(Row::text));
    rows
}

/// The preview of an event, below its row.
fn previewed(session: &Session, label: &str, style: RowStyle) -> Vec<Row> {
    let preview = session.preview().filter(|preview| preview.label == label);
    preview.map_or_else(Vec::new, |preview| preview::rows(preview, style))
}

/// A timer, by value and kind; in full on wide panels.
fn text(model: &Model, (value, kind): (ValueId, &str), style: RowStyle) -> String {
    if style.width >= WIDE { model.full(value, 200) } else { label::brief(model.pool(), value, kind, 200) }
}

/// The same for a message. On a panel of medium width, it leaves room for its sender in one row.
fn message_text(model: &Model, id: MessageId, style: RowStyle) -> String {
    match style.width {
        WIDE.. => model.full(model.message(id).value, 200),
        60.. => model.brief_message(id, style.width - 24),
        _ => model.brief_message(id, 200),
    }
}

/// A text with another at the right end of its last line, or below it if both do not fit.
fn beside(line: &Line, right: Line, target: Target, style: RowStyle) -> Vec<Row> {
    let mut lines = style.wrapped_to(line, 6, LINES_MAX);
    let room = style.width.saturating_sub(right.width());
    if !lines.last().is_some_and(|last| last.fits(room)) {
        lines.push(Line::new());
    }
    if let Some(last) = lines.last_mut() {
        if style.has_right_edge() {
            last.pad_to(room);
        } else {
            last.push(Role::Plain, "  ");
        }
        last.append(right);
    }
    let mut target = Some(target);
    lines.into_iter().map(|line| Row { line, target: target.take() }).collect()
}

fn blocked(session: &Session, choice: Option<&Choice>, why: Option<&str>, style: RowStyle) -> Vec<Row> {
    let line = match why {
        None => return Vec::new(),
        Some(why) if choice.is_some_and(|it| session.would_cross(it)) => {
            Line::of(Role::Dim, format!("    {why}, but you can"))
        }
        Some(why) => Line::of(Role::Bad, format!("    cannot: {why}")),
    };
    style.rows_to(&line, 6, None)
}
