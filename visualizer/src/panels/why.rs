//! The why panel: when the predicate became false, what changed then, which fields are to blame, and which deliveries
//! could have come in the other order.

use trace::file::PredicateKind;
use trace::model::field;
use trace::model::line::{Line, Role};
use trace::model::predicates::PredicateRow;
use trace::model::why::{Race, Why};
use trace::model::{Model, label};
use trace::question::Order;

use super::{Row, RowStyle, Target, heading};
use crate::session::Session;

/// The most changes.
const CHANGES_MAX: usize = 8;
/// The most causes of a step.
const CHAIN_MAX: usize = 6;
/// The most nodes that acted for two fields.
const MEETINGS_MAX: usize = 4;
/// The most changes of each.
const MEETING_CHANGES_MAX: usize = 3;
/// The longest label of a step in words.
const LABEL_MAX: usize = 60;
/// The most races.
const RACES_MAX: usize = 6;

pub(super) fn rows(session: &mut Session, style: RowStyle) -> Vec<Row> {
    let why = session.why().clone();
    let model = session.model();
    let row = &model.predicates()[why.predicate];
    let mut rows = Vec::new();
    rows.extend(style.wrapped(&verdict(model, row, &why, style), 2).into_iter().map(Row::text));
    if !why.reason.is_empty() {
        let reason = Line::of(Role::Strong, format!("{}{}", style.sign("", "reason: "), why.reason));
        rows.extend(style.wrapped(&reason, 2).into_iter().map(Row::text));
    }
    rows.extend(flip_line(model, &why, style).map(Row::text));
    rows.push(Row::text(Line::new()));
    // The reason names the fields already, but not the nodes that are in both causal chains.
    rows.extend(meeting_rows(model, &why, style));
    rows.extend(blamed_rows(model, &why, style));
    if !why.races.is_empty() {
        rows.push(heading("order that may matter"));
        for race in why.races.iter().take(style.limit(RACES_MAX)) {
            rows.extend(style.rows_to(&race_line(model, race, style), 5, Some(Target::Step(race.second))));
        }
        if why.races.len() > style.limit(RACES_MAX) {
            let more = format!("   and {} more pairs", why.races.len() - RACES_MAX);
            rows.push(Row::text(Line::of(Role::Dim, more)));
        }
    }
    if !why.changes.is_empty() {
        let since = why.since.unwrap_or_default();
        rows.push(heading(format!("what step {} changed", model.number(since))));
        for change in why.changes.iter().take(style.limit(CHANGES_MAX)) {
            let line = style.change(1, &model.field_name(&change.field), change);
            let target = Target::Written(change.field.clone(), since);
            rows.extend(style.rows_to(&line, 5, Some(target)));
        }
    }
    rows.extend(tried(session, style));
    rows.extend(dependence(model, &why, style));
    rows
}

/// `made false by step 18 AcceptAck 2, caused by 17 ← 14`
fn flip_line(model: &Model, why: &Why, style: RowStyle) -> Option<Line> {
    let since = why.since.filter(|since| *since > 0)?;
    let made = if why.holds == Some(true) { "true" } else { "false" };
    let mut line = Line::plain(format!("made {made} by "));
    line.append(chain_line(model, since, style));
    Some(line.fit(style.width, style.more()))
}

/// `step 18 AcceptAck 2, caused by 17 ← 14`: a step and its causes.
fn chain_line(model: &Model, step: usize, style: RowStyle) -> Line {
    let mut line = Line::plain(format!("step {} ", model.number(step)));
    line.push(Role::Label, step_label(model, step, 24, style));

    let arrow = if style.is_ascii() { "<" } else { "←" };
    for (place, link) in model.chain(step).iter().skip(1).take(style.limit(CHAIN_MAX)).enumerate() {
        let number = model.number(link.step);
        if style.is_words() {
            line.push(
                Role::Cause,
                format!(", because of step {number} {}", step_label(model, link.step, 24, style)),
            );
        } else if place == 0 {
            line.push(Role::Cause, format!(", caused by {number}"));
        } else {
            line.push(Role::Cause, format!(" {arrow} {number}"));
        }
    }
    line
}

/// The label of a step in at most `max` characters, or at more length in words.
fn step_label(model: &Model, step: usize, max: usize, style: RowStyle) -> String {
    style.spelled(&model.label(step, if style.is_words() { LABEL_MAX } else { max }))
}

/// The blamed fields, each with the step that set it and the causes of that step.
fn blamed_rows(model: &Model, why: &Why, style: RowStyle) -> Vec<Row> {
    let mut rows = Vec::new();
    if !why.blamed.is_empty() {
        rows.push(heading("blamed fields"));
    }
    for blamed in &why.blamed {
        let line = Line::of(Role::Bad, style.sign(" ! ", " ")).with(Role::Label, &blamed.name);
        let line = line.with(Role::Plain, style.spelled(&blamed.text()[blamed.name.len()..]));
        let since = match blamed.since {
            0 => format!("{}{}", style.sign("  ", ", unchanged "), model.since(0)),
            step => format!("{}set at {}", style.sign("  ", ", "), style.step(model.number(step))),
        };
        let target = match &blamed.field {
            Some(field) => Target::Written(field.clone(), blamed.since),
            None => Target::Step(blamed.since),
        };
        rows.extend(style.rows_to(&line.with(Role::Cause, since), 3, Some(target)));
        // The causes of the step that flipped the predicate are listed above.
        if blamed.since > 0 && why.since != Some(blamed.since) {
            let mut line = Line::plain("   by ");
            line.append(chain_line(model, blamed.since, style));
            rows.push(Row::text(line.fit(style.width, style.more())));
        }
    }
    rows
}

/// `acceptor2: step 8 Prepare 2 (affects proposer2.decision), then step 9 …`, with what changed in between.
fn meeting_rows(model: &Model, why: &Why, style: RowStyle) -> Vec<Row> {
    let mut rows = Vec::new();
    if !why.meetings.is_empty() {
        rows.push(heading("common causes of the blamed fields"));
    }
    for meeting in why.meetings.iter().take(style.limit(MEETINGS_MAX)) {
        let of = |step: usize, place: usize| {
            let label = format!("step {} {}", model.number(step), step_label(model, step, 30, style));
            (label, format!(" (affects {})", why.blamed[place].name))
        };
        let mut line =
            Line::of(Role::Cause, style.sign(" = ", " ")).with(Role::Node, model.address(meeting.node));
        for (word, (label, owner)) in [
            (": ", of(meeting.first, meeting.first_for)),
            (", then ", of(meeting.second, meeting.second_for)),
        ] {
            line.push(Role::Plain, word);
            line.push(Role::Label, label);
            line.push(Role::Plain, owner);
        }
        rows.extend(style.rows_to(&line, 5, Some(Target::Step(meeting.second))));
        for change in meeting.changes.iter().take(style.limit(MEETING_CHANGES_MAX)) {
            let line = style.change(3, field::shown(&change.field.path), change);
            let target = Target::Written(change.field.clone(), meeting.second);
            rows.extend(style.rows_to(&line, 7, Some(target)));
        }
    }
    rows
}

/// The results of other orders.
fn tried(session: &Session, style: RowStyle) -> Vec<Row> {
    let (model, orders) = (session.model(), session.orders());
    let mut rows = Vec::new();
    if !orders.is_empty() {
        rows.push(heading("the other order, tried"));
    }
    for (i, order) in orders.iter().enumerate() {
        let (sign, role) = match order.holds {
            Some(true) => (style.yes(), Role::Good),
            Some(false) => (style.no(), Role::Bad),
            None => ("?", Role::Dim),
        };
        let mut line =
            Line::of(Role::Strong, format!(" {} ", i + 1)).with(role, style.sign(&format!("{sign} "), ""));
        line.push(Role::Plain, order_text(model, order));
        rows.extend(style.wrapped(&line, 5).into_iter().map(Row::text));
    }
    rows
}

/// The result of one other order, in words.
pub(crate) fn order_text(model: &Model, order: &Order) -> String {
    let (first, second) = (model.number(order.first), model.number(order.second));
    let holds = match order.holds {
        Some(true) => "it holds",
        Some(false) => "it fails",
        None => "it is not known",
    };
    let differs = match order.differs.as_slice() {
        [] => "nothing differs".to_owned(),
        some => some.join("; "),
    };
    let mut text = format!("{second} before {first}: {holds}; {differs}");
    if order.replaced > 0 {
        text.push_str(&format!(
            "; of the later steps {} have another message or timer of the same kind",
            order.replaced
        ));
    }
    if order.skipped > 0 {
        text.push_str(&format!("; {} of the later steps cannot happen", order.skipped));
    }
    text
}

fn verdict(model: &Model, row: &PredicateRow, why: &Why, style: RowStyle) -> Line {
    let kind = match row.kind {
        PredicateKind::Invariant => "",
        PredicateKind::StepInvariant => "of steps: ",
        PredicateKind::Goal => "goal: ",
        PredicateKind::Prune => "prune: ",
    };
    let (sign, role) = match why.holds {
        Some(true) => (style.yes(), Role::Good),
        Some(false) => (style.no(), Role::Bad),
        None => ("?", Role::Dim),
    };
    let mut line = Line::of(role, style.sign(&format!("{sign} "), ""));
    line.push(Role::Strong, format!("{}{}", style.sign(kind, ""), model.title(row)));

    let truth = truth_text(why.holds);
    let now = style.step(model.number(why.step));
    let text = match why.since.filter(|since| *since == 0 || why.holds.is_some()) {
        None => format!("{}{truth} at {now}", style.sign("  ", " is ")),
        Some(since) if style.is_words() => format!(" is {truth} {}", model.since(since)),
        Some(0) => format!("  {truth} {}", model.since(0)),
        Some(since) => format!("  {truth} from step {}", model.number(since)),
    };
    line.push(Role::Plain, text);

    // It goes without saying if that was the step before.
    let last = why
        .last_otherwise()
        .filter(|last| style.is_words() || Some(last + 1) != why.since || row.holds(*last).is_none());
    if let (Some(holds), Some(last)) = (why.holds, last) {
        let other = truth_text(row.holds(last).map(|_| !holds));
        line.push(Role::Plain, format!("; last {other} at {}", style.step(model.number(last))));
    }
    line
}

fn truth_text(holds: Option<bool>) -> &'static str {
    match holds {
        Some(true) => "true",
        Some(false) => "false",
        None => "not known",
    }
}

/// `acceptor2: Prepare 2 at 8, then Accept 1 A at 9, sent at 5`
fn race_line(model: &Model, race: &Race, style: RowStyle) -> Line {
    let mut line = Line::of(Role::Cause, style.sign(" ? ", " ")).with(Role::Node, model.address(race.node));
    for (lead, step) in [(": ", race.first), ("then ", race.second)] {
        line.push(Role::Plain, lead);
        line.push(Role::Label, step_label(model, step, 30, style));
        line.push(Role::Plain, format!(" at {}, ", style.step(model.number(step))));
    }
    line.with(Role::Cause, format!("sent at {}", style.step(model.origin(race.sent))))
}

/// The substitutes for fields that a node lacks, and the steps on which the predicate depends.
fn dependence(model: &Model, why: &Why, style: RowStyle) -> Vec<Row> {
    let mut texts: Vec<String> = why.substitutes(model).into_iter().collect();
    let count = why.past.len() + why.outside.len();
    if count > 0 && why.outside.is_empty() {
        texts.push(format!("this depends on all {}", label::count(count, "step")));
    } else if count > 0 {
        let numbers: Vec<String> =
            why.outside.iter().take(style.limit(30)).map(|s| model.number(*s).to_string()).collect();
        let (past, numbers) = (why.past.len(), numbers.join(", "));
        texts.push(format!(
            "that step and the blamed fields depend on {past} of {count} steps, not on {numbers}"
        ));
    }
    if texts.is_empty() {
        return Vec::new();
    }
    let lines = texts.into_iter().flat_map(|text| style.wrapped(&Line::of(Role::Dim, text), 2));
    std::iter::once(Line::new()).chain(lines).map(Row::text).collect()
}

/// The explanation in three lines: the reason; the flip and its causes; the fields.
pub(super) fn strip(session: &mut Session, style: RowStyle) -> Vec<Line> {
    let why = session.why().clone();
    let model = session.model();
    let row = &model.predicates()[why.predicate];
    let mut first = Line::of(if row.is_broken(why.step) { Role::Bad } else { Role::Plain }, &why.reason);
    if why.reason.is_empty() {
        first = verdict(model, row, &why, style);
    }
    let second = flip_line(model, &why, style).unwrap_or_default();
    let mut third = Line::new();
    if let Some(meeting) = why.meetings.first() {
        let (first, second) = (model.number(meeting.first), model.number(meeting.second));
        third.push(Role::Node, model.address(meeting.node));
        third.push(Role::Plain, format!(" influenced both, in steps {first} and {second}   "));
    }
    for blamed in why.blamed.iter().take(4) {
        let since =
            if model.number(blamed.since) == 0 { "start".to_owned() } else { model.origin(blamed.since) };
        third.push(Role::Label, &blamed.name);
        third.push(Role::Plain, format!(" set at {since}   "));
    }
    [first, second, third].into_iter().map(|line| line.fit(style.width, style.more())).collect()
}
