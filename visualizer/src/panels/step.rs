//! The step panel: everything about one step.

use trace::model::cause::{Cause, Via};
use trace::model::diff::{changes, timer_changes};
use trace::model::line::{Line, Role};
use trace::model::{Model, field, spacetime};

use super::{Row, RowStyle, Signs, Target, heading};
use crate::session::Session;

/// The longest text of a message, in characters.
const TEXT_MAX: usize = 2_000;
/// The most changes or messages.
const ITEMS_MAX: usize = 100;
/// The most leases and waits.
const SPANS_MAX: usize = 12;
/// The most printed lines: more than a recorder keeps.
const PRINTS_MAX: usize = 250;

pub(super) fn rows(session: &mut Session, style: RowStyle) -> Vec<Row> {
    let (model, step) = (session.model(), session.step());
    let head = Line::of(Role::Strong, format!("{}  ", model.number(step)));
    let mut rows = wrapped(&head.with(Role::Plain, model.headline(step, TEXT_MAX)), None, style);
    rows.extend(origin(model, step, style));
    rows.extend(
        model.drift_needed().iter().flat_map(|text| wrapped(&Line::of(Role::Dim, text), None, style)),
    );
    rows.extend(effects(model, step, session.is_live(), style));
    rows.extend(causes(model, step, style));
    rows
}

/// A line in as many rows as it needs, all with the same destination.
fn wrapped(line: &Line, target: Option<Target>, style: RowStyle) -> Vec<Row> {
    style.wrapped(line, 4).into_iter().map(|line| Row { line, target: target.clone() }).collect()
}

/// The rule that a step breaks, the step in which its message was sent or its timer was set, and earlier arrivals of the message. At the
/// start, the events of earlier stages. Then its time.
pub(crate) fn origin(model: &Model, step: usize, style: RowStyle) -> Vec<Row> {
    let first = model.file().wrong_step().map(|wrong| (wrong.title(), wrong));
    let others = model.file().other_breaches().into_iter().map(|breach| ("another wrong step", breach));
    let wrong =
        first.into_iter().chain(others).find(|(_, wrong)| step > 0 && wrong.event == model.number(step));
    let wrong = wrong.map(|(name, wrong)| Line::of(Role::Bad, format!("{name}: {}", wrong.reason)));
    let stage = model.title_of(step).map(|name| Line::of(Role::Dim, format!("stage: {name}")));
    let mut rows: Vec<Row> = wrong.iter().chain(&stage).flat_map(|line| wrapped(line, None, style)).collect();
    rows.extend(source(model, step, style));
    rows.extend(model.time(step).map(|time| Row::text(Line::plain(format!("happens at {time}")))));
    for span in model.spans(step).take(SPANS_MAX) {
        let (glyph, role) = spacetime::bar(span, model.number(step), style.signs == Signs::Ascii);
        let legend =
            if style.signs == Signs::Words { Line::new() } else { Line::of(role, format!("{glyph} ")) };
        let line = legend.with(Role::Plain, model.span_text(span, step));
        rows.extend(wrapped(&line, Some(Target::Step(model.step_called(span.set))), style));
    }
    rows
}

fn source(model: &Model, step: usize, style: RowStyle) -> Vec<Row> {
    let Some(happened) = model.step(step) else {
        let events = model.history().iter().enumerate();
        let texts = events.map(|(i, event)| format!("{}  {}", i + 1, model.sentence(event, TEXT_MAX)));
        return texts.flat_map(|text| wrapped(&Line::of(Role::Dim, text), None, style)).collect();
    };
    let mut rows = Vec::new();
    match model.cause(step) {
        Cause::Sent(sent) => {
            let text = match sent {
                0 => format!("sent at step {}", model.origin(sent)),
                _ => format!("sent at step {}, {} earlier", model.number(sent), step - sent),
            };
            rows.push(Row::to(Line::of(Role::Cause, text), Target::Step(sent)));
        }
        Cause::Timer => {
            let set = model.setting_step(step).unwrap_or_default();
            let is_set = happened.event.timer().is_none_or(|timer| !timer.is_action() && !timer.is_choice());
            let text =
                format!("{} step {}", if is_set { "set at" } else { "possible since" }, model.origin(set));
            rows.push(Row::to(Line::of(Role::Cause, text), Target::Step(set)));
        }
        Cause::Fault | Cause::Start => {}
    }
    if let Some(first) = model.repeated_arrival(step) {
        let line = Line::plain(format!("a duplicate: this copy arrived before, at step {first}"));
        rows.extend(wrapped(&line, Some(Target::Step(model.step_called(first))), style));
    }
    rows
}

/// The effects of a step. Signs stand under headings; in words each row says everything. In a live trace, a message that
/// does not arrive may still do so.
pub(crate) fn effects(model: &Model, step: usize, live: bool, style: RowStyle) -> Vec<Row> {
    let (Some(node), Some(happened)) = (model.acting(step), model.step(step)) else { return Vec::new() };
    let words = style.signs == Signs::Words;
    // One more than is shown tells that there are more.
    let mut changed = changes(model, node, step - 1, step, ITEMS_MAX + 1);
    changed.extend(timer_changes(model, node, step - 1, step, ITEMS_MAX + 1));
    let mut rows = match &happened.fault {
        Some(fault) => wrapped(&Line::of(Role::Bad, fault.to_string()), None, style),
        None if changed.is_empty() && model.spans(step).all(|span| span.set != model.number(step)) => {
            vec![Row::text(Line::of(Role::Dim, "changed nothing"))]
        }
        None => Vec::new(),
    };
    let capped = |mut items: Vec<(Line, Option<Target>)>| {
        if items.len() > ITEMS_MAX {
            let more = format!("{}and more than these {ITEMS_MAX}", if words { "" } else { "   " });
            items.splice(ITEMS_MAX.., [(Line::of(Role::Dim, more), None)]);
        }
        items
    };
    let mut section = |title: &str, items: Vec<(Line, Option<Target>)>| {
        if !items.is_empty() && !words {
            rows.push(heading(title));
        }
        rows.extend(items.into_iter().flat_map(|(line, target)| wrapped(&line, target, style)));
    };
    let item = |verb: &str, text: String| if words { format!("{verb} {text}") } else { format!("   {text}") };

    // First, so that a small panel shows what its reader printed on purpose.
    let logged =
        happened.log.iter().take(PRINTS_MAX).map(|text| (Line::plain(item("logged:", text.clone())), None));
    section("logged", logged.collect());
    let changed = changed.into_iter().map(|change| {
        let name =
            if words { model.field_name(&change.field) } else { field::shown(&change.field.path).to_owned() };
        (style.change(usize::from(!words), &name, &change), Some(Target::Field(change.field)))
    });
    section("changed", capped(changed.collect()));
    let sent = model.copies_sent(step).iter().take(ITEMS_MAX + 1).map(|flight| {
        let message = model.message(flight.id);
        let mut line = Line::of(Role::Label, item("sent", model.full(message.value, TEXT_MAX)));
        line.push(Role::Plain, format!(" {} {}", style.arrow(), message.to));
        match flight.arrives {
            Some(arrival) => {
                let at = if words { "step " } else { "" };
                line.push(Role::Cause, format!(", arrives at {at}{}", model.number(arrival)));
            }
            None if flight.is_lost() => line.push(Role::Removed, ", is lost"),
            None if live => {}
            None if model.file().is_of_run() => line.push(Role::Dim, ", does not arrive in this trace"),
            None if model.arrivals(flight.id).is_empty() => line.push(Role::Dim, ", does not arrive"),
            None => line.push(Role::Dim, ", this copy does not arrive"),
        }
        (line, flight.arrives.map(Target::Step))
    });
    section("sent", capped(sent.collect()));
    let from = if words { " from " } else { ", " };
    let lost =
        model.copies_lost(step).filter(|flight| flight.sent < step).take(ITEMS_MAX + 1).map(|flight| {
            let message = model.message(flight.id);
            let line = Line::of(Role::Removed, item("then lost", model.full(message.value, TEXT_MAX)));
            (line.with(Role::Dim, format!("{from}{} {} {}", message.from, style.arrow(), message.to)), None)
        });
    section("lost then", capped(lost.collect()));
    rows
}

/// The chain of causes.
fn causes(model: &Model, step: usize, style: RowStyle) -> Vec<Row> {
    let chain = model.chain(step);
    if chain.len() < 2 {
        return Vec::new();
    }
    let links = chain[1..].iter().map(|link| {
        let via = match link.via {
            Some(Via::Message) => "sent",
            Some(Via::Timer) => "timer set",
            _ => "before",
        };
        let line = Line::of(Role::Cause, format!("   {:>3} {via:<9} ", model.number(link.step)));
        let line = line.with(Role::Plain, model.headline(link.step, 200));
        Row::to(line.fit(style.width, style.more()), Target::Step(link.step))
    });
    std::iter::once(heading("because of")).chain(links).collect()
}
