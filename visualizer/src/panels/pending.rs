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
/// The longest text of a message or a timer, in characters; twice as many in words.
const TEXT_MAX: usize = 200;
/// The width from which messages and timers are written in full.
const WIDE: usize = 100;

pub(super) fn rows(session: &mut Session, style: RowStyle) -> Vec<Row> {
    let mut nodes = vec![session.node()];
    nodes.extend(session.model().lanes().iter().copied().filter(|node| *node != session.node()));
    let mut rows = rows_of(session, &nodes, session.display.delivered, style);

    rows.push(heading(""));
    let key = if session.has_labels() {
        "d do it  e preview  u again  x lose it  * new at this step"
    } else {
        "m message  t timer  * new at this step"
    };
    rows.extend(style.wrapped(&Line::of(Role::Dim, key), 2).into_iter().map(Row::text));
    rows
}

/// The messages and timers of some nodes; the messages that have arrived before only if `with_arrived`.
pub(crate) fn rows_of(session: &Session, nodes: &[usize], with_arrived: bool, style: RowStyle) -> Vec<Row> {
    let model = session.model();
    let choices = if session.has_labels() { session.choices() } else { Vec::new() };
    let max = style.limit(MESSAGES_MAX);
    let mut rows = Vec::new();
    let mut idle = Vec::new();

    for &node in nodes {
        let mut messages = pending::messages(model, node, session.step());
        let timers = pending::timers(model, node, session.step());
        let arrived = messages.iter().filter(|message| !message.arrived.is_empty()).count();
        messages.retain(|message| with_arrived || message.arrived.is_empty());
        if messages.is_empty() && timers.is_empty() {
            let remark = if arrived > 0 { format!(" ({arrived} delivered)") } else { String::new() };
            idle.push(format!("{}{remark}", model.address(node)));
            continue;
        }

        let mut counts = vec![];
        if !messages.is_empty() {
            counts.push(label::count(messages.len(), "message"));
        }
        if !timers.is_empty() {
            counts.push(label::count(timers.len(), "timer"));
        }
        if arrived > 0 && !with_arrived {
            counts.push(format!("{arrived} delivered{}", style.sign(" (A shows them)", "")));
        }
        let counts = format!("{}{}", style.sign("  ", ": "), counts.join(", "));
        let head = Line::of(Role::Node, model.address(node)).with(Role::Dim, counts);
        rows.extend(style.wrapped(&head, 2).into_iter().map(Row::text));

        for message in messages.iter().take(max) {
            let choice =
                choices.iter().find(|it| it.message() == Some(message.id) && it.since == message.sent);
            rows.extend(message_rows(session, message, choice, style));
        }
        rows.extend(more(messages.len(), max));
        for (place, timer) in timers.iter().enumerate() {
            let choice = choices.iter().find(|choice| choice.is_timer(node, place));
            rows.extend(timer_rows(session, timer, choice, style));
        }
    }
    if rows.is_empty() {
        rows.push(Row::text(Line::plain("no event is possible")));
    }

    rows.extend(lost_rows(session, nodes, style));
    let caveat = pending::caveat(model).map(|text| style.wrapped(&Line::of(Role::Bad, text), 2));
    rows.extend(caveat.into_iter().flatten().map(Row::text));
    if !idle.is_empty() {
        let text = format!("nothing new for {}", idle.join(", "));
        rows.extend(style.wrapped(&Line::of(Role::Dim, text), 2).into_iter().map(Row::text));
    }
    rows
}

fn message_rows(
    session: &Session,
    message: &pending::PendingMessage,
    choice: Option<&Choice>,
    style: RowStyle,
) -> Vec<Row> {
    let model = session.model();
    let new = if message.sent == session.step() { style.sign("*", " ") } else { " " };
    let label = choice.map_or(style.sign("m", "message"), |choice| &choice.label);
    let line = Line::of(Role::Added, format!(" {new}{label} "))
        .with(Role::Label, message_text(model, message.id, style));

    let from = &model.message(message.id).from;
    let mut right = Line::new();
    if style.is_words() {
        right.push(Role::Dim, format!(" from {from}, sent at step {}", model.origin(message.sent)));
        for step in &message.arrived {
            right.push(Role::Dim, format!(", arrived at step {}", model.origin(*step)));
        }
    } else {
        right.push(Role::Dim, format!("  from {from}, sent at {}", model.short_origin(message.sent)));
    }
    if let Some(next) = message.arrives {
        right.push(Role::Cause, format!(", arrives at {}", style.step(model.number(next))));
    }
    if !message.arrived.is_empty() {
        right.push(Role::Dim, style.sign(", delivered", ""));
    }

    let target = choice.map_or(Target::Step(message.sent), |choice| Target::Choice(choice.label.clone()));
    let mut rows = beside(&line, right, target, style);
    rows.extend(blocked(session, choice, message.blocked.as_deref(), style));
    rows.extend(previewed(session, label, style));
    rows
}

fn timer_rows(
    session: &Session,
    pending: &pending::PendingTimer<'_>,
    choice: Option<&Choice>,
    style: RowStyle,
) -> Vec<Row> {
    let model = session.model();
    let new = if pending.set == session.step() && pending.set > 0 { style.sign("*", " ") } else { " " };
    let label = choice.map_or(style.sign("t", "timer"), |choice| &choice.label);
    let mut line = Line::of(Role::Added, format!(" {new}{label} "));
    line.push(Role::Label, text(model, (pending.timer.value, &pending.timer.kind), style));
    line.push(Role::Plain, format!(" {}", style.spelled(&label::timer_length(pending.timer))));

    let set = if style.is_words() {
        format!(", since step {}", model.origin(pending.set))
    } else {
        format!("  set at {}", model.short_origin(pending.set))
    };

    let target = choice.map_or(Target::Step(pending.set), |choice| Target::Choice(choice.label.clone()));
    let mut rows = beside(&line, Line::of(Role::Dim, set), target, style);
    rows.extend(blocked(session, choice, pending.blocked.as_deref(), style));
    rows.extend(previewed(session, label, style));
    rows
}

/// The lost messages to some nodes. Those to an address without a node are listed only with all nodes.
fn lost_rows(session: &Session, nodes: &[usize], style: RowStyle) -> Vec<Row> {
    let model = session.model();
    let lost = session.lost();
    let max = style.limit(MESSAGES_MAX);
    let has_all = nodes.len() == model.lanes().len();

    let mut rows = Vec::new();
    for (i, id) in lost.iter().enumerate().take(max) {
        if !has_all && model.ends(*id).1.is_none_or(|to| !nodes.contains(&to)) {
            continue;
        }
        let message = model.message(*id);
        let ends =
            format!("{}{} {} {}, lost", style.sign("  ", " from "), message.from, style.arrow(), message.to);
        let line = Line::of(Role::Removed, format!("  x{} {}", i + 1, message_text(model, *id, style)));
        let again = session.is_live().then(|| Target::Choice(format!("x{}", i + 1)));
        rows.push(Row { line: line.with(Role::Dim, ends).fit(style.width, style.more()), target: again });
    }
    rows.extend(more(lost.len(), max));
    rows
}

/// The row for the end of a list that is cut.
fn more(count: usize, max: usize) -> Option<Row> {
    (count > max).then(|| Row::text(Line::of(Role::Dim, format!("    and {} more", count - max))))
}

/// The preview of an event, below its row. In words, it is the answer to a command.
fn previewed(session: &Session, label: &str, style: RowStyle) -> Vec<Row> {
    let preview = session.preview().filter(|preview| preview.label == label && !style.is_words());
    preview.map_or_else(Vec::new, |preview| preview::rows(preview, style))
}

/// A timer, by value and kind; in full on wide panels.
fn text(model: &Model, (value, kind): (ValueId, &str), style: RowStyle) -> String {
    match style.width {
        _ if style.is_words() => model.full(value, 2 * TEXT_MAX),
        WIDE.. => model.full(value, TEXT_MAX),
        _ => label::brief(model.pool(), value, kind, TEXT_MAX),
    }
}

/// The same for a message. On a panel of medium width, it leaves room for its sender.
fn message_text(model: &Model, id: MessageId, style: RowStyle) -> String {
    let message = model.message(id);
    match style.width {
        WIDE.. => text(model, (message.value, &message.kind), style),
        60.. => model.brief_message(id, style.width - 34),
        _ => model.brief_message(id, TEXT_MAX),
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
            last.push(Role::Plain, style.sign("  ", ""));
        }
        last.append(right.fit(style.width, style.more()));
    }
    let mut target = Some(target);
    lines.into_iter().map(|line| Row { line, target: target.take() }).collect()
}

fn blocked(session: &Session, choice: Option<&Choice>, why: Option<&str>, style: RowStyle) -> Vec<Row> {
    let line = match why.map(|why| style.spelled(why)) {
        None => return Vec::new(),
        Some(why) if choice.is_some_and(|it| session.would_cross(it)) => {
            Line::of(Role::Dim, format!("    {why}; you can still choose this event"))
        }
        Some(why) => Line::of(Role::Bad, format!("    cannot: {why}")),
    };
    style.rows_to(&line, 6, None)
}
