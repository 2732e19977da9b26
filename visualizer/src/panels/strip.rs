//! The lines on top: the name of the trace, and the truth of every predicate at every step.

use trace::file::PredicateKind;
use trace::model::line::{Line, Role};
use trace::model::predicates::PredicateRow;

use super::RowStyle;
use crate::session::Session;

/// The name of the trace, the step, and a predicate that is broken there.
pub fn title(session: &Session, style: RowStyle) -> Line {
    let model = session.model();
    let name = session
        .notebook
        .path
        .as_ref()
        .and_then(|path| path.file_name())
        .map(|name| name.to_string_lossy().into_owned());
    let mut line = if session.is_live() {
        Line::of(Role::Strong, format!(" live: {}", model.branch()))
    } else {
        Line::of(Role::Strong, format!(" {}", name.as_deref().unwrap_or("trace")))
    };
    let end = format!("  step {}/{}", model.number(session.step()), model.number(model.len()));
    let lab = &model.file().origin.lab;
    let system = format!("{lab}{}{} nodes", if lab.is_empty() { "" } else { ", " }, model.nodes());
    line.push(Role::Dim, format!("  {}", model.title_of(session.step()).as_ref().unwrap_or(&system)));
    let broken = model.broken(session.step());
    let is_wrong = session.wrong_step() == Some(session.step());
    let (right, role) = match broken.first() {
        _ if is_wrong => (format!("  {} the first wrong step ", style.no()), Role::Bad),
        Some(row) => (format!("  {} {} ", style.no(), model.title(row)), Role::Bad),
        None if model.file().verdict.kind == "goal-found" && session.step() == model.len() => {
            (format!("  {} goal ", style.yes()), Role::Good)
        }
        None if model.file().verdict.is_absence() && !model.is_cut() && session.step() == model.len() => {
            (format!("  {} {} ", style.no(), model.file().verdict.kind.replace('-', " ")), Role::Bad)
        }
        None if model.repeats(session.step()) => {
            let first = (1..=model.len()).find(|step| model.repeats(*step)).unwrap_or_default();
            let (first, last) = (model.number(first), model.number(model.len()));
            (format!("  {} steps {first} to {last} repeat forever ", style.no()), Role::Bad)
        }
        None if model.is_failure() => {
            let kind = model.file().verdict.kind.replace('-', " ");
            let word = model.verdict_place();
            let role = if model.fails_at(session.step()) { Role::Bad } else { Role::Dim };
            (format!("  {kind} {word} step {} ", model.number(model.first_violation())), role)
        }
        None => (format!("  {} no invariant broken here ", style.yes()), Role::Good),
    };
    let right = Line::of(role, right).fit(style.width / 2, style.more());
    let room = style.width.saturating_sub(end.chars().count() + right.width());
    let mut line = line.fit(room, style.more());
    line.push(Role::Strong, end);
    if let Some(filter) = session.filter() {
        line.push(Role::Found, format!("  filter {}", filter.text()));
    }
    let mut line = line.fit(style.width.saturating_sub(right.width()), style.more());
    line.pad_to(style.width.saturating_sub(right.width()));
    line.append(right);
    line.fit(style.width, style.more())
}

/// A line for each predicate with its truth here and at every step; if there is room for one line only, one for all.
pub fn strip(session: &Session, style: RowStyle, lines: usize) -> Vec<Line> {
    let model = session.model();
    let rows = model.predicates();
    if lines == 0 {
        return Vec::new();
    }
    if lines == 1 || rows.len() == 1 {
        return vec![with_others(session, style)];
    }
    let mut numbers: Vec<usize> = (0..rows.len()).collect();
    // The explained predicate is always among them.
    numbers.swap(0, session.cursor.predicate);
    numbers.truncate(lines);
    let widths = numbers.iter().map(|number| name(session, *number, style).width());
    let widest = widths.max().unwrap_or_default().min(name_max(style));
    numbers.into_iter().map(|number| line(session, number, widest, style)).collect()
}

/// The most columns that the name of a predicate gets.
fn name_max(style: RowStyle) -> usize {
    (style.width / 2).max(10)
}

fn name(session: &Session, number: usize, style: RowStyle) -> Line {
    let row = &session.model().predicates()[number];
    let explained = if style.is_ascii() { ">" } else { "▸" };
    let mut line = Line::of(Role::Strong, if number == session.cursor.predicate { explained } else { " " });
    line.append(sign(row, session.step(), style));
    line.push(Role::Plain, format!(" {}  ", caption(session, row)));
    line
}

/// The name of a predicate. That of a goal would read as a fact.
fn caption(session: &Session, row: &PredicateRow) -> String {
    let kind = match row.kind {
        PredicateKind::Invariant | PredicateKind::StepInvariant => "",
        PredicateKind::Goal => "goal: ",
        PredicateKind::Prune => "prune: ",
    };
    format!("{kind}{}", session.model().title(row))
}

fn line(session: &Session, number: usize, name_width: usize, style: RowStyle) -> Line {
    let model = session.model();
    let row = &model.predicates()[number];
    let mut line = name(session, number, style).fit(name_max(style), style.more());
    line.pad_to(name_width);
    line.push(Role::Plain, " ");
    let (first, last) = (model.number(0).to_string(), model.number(model.len()).to_string());
    let room = style.width.saturating_sub(line.width() + first.len() + last.len() + 3);
    line.push(Role::Dim, format!("{first} "));
    line.append(truths(row, session.step(), room, style));
    line.push(Role::Dim, format!(" {last}"));
    line.fit(style.width, style.more())
}

/// The truth of the explained predicate at every step, and beside it the truth of the others here, with their names if
/// there is room.
fn with_others(session: &Session, style: RowStyle) -> Line {
    let model = session.model();
    let others: Vec<usize> =
        (0..model.predicates().len()).filter(|number| *number != session.cursor.predicate).collect();
    let (mut signs, mut named) = (Line::new(), Line::new());
    for number in &others {
        let row = &model.predicates()[*number];
        let sign = sign(row, session.step(), style);
        signs.append(sign.clone());
        named.push(Role::Plain, "  ");
        match (row.kind, row.holds(session.step())) {
            (PredicateKind::Goal, Some(holds)) => {
                let status = if holds { "reached" } else { "not yet" };
                named.push(Role::Plain, format!("{} ({status})", caption(session, row)));
            }
            _ => named.append(sign.with(Role::Plain, format!(" {}", caption(session, row)))),
        }
    }
    if others.is_empty() {
        return line(session, session.cursor.predicate, 0, style);
    }
    let signs = Line::of(Role::Dim, "  others ").joined(signs);
    let width = style.width.saturating_sub(signs.width());
    let mut line = line(session, session.cursor.predicate, 0, RowStyle { width, ..style });
    let room = style.width.saturating_sub(line.width());
    // At least one name can be read.
    if named.width() <= room || room >= 24 {
        line.append(named.fit(room, style.more()));
    } else {
        line.append(signs);
    }
    line.fit(style.width, style.more())
}

fn sign(row: &PredicateRow, step: usize, style: RowStyle) -> Line {
    let wanted = matches!(row.kind, PredicateKind::Invariant | PredicateKind::StepInvariant);
    match row.holds(step) {
        // A predicate that has failed gives a reason; any other was not evaluated.
        None if row.truth.get(step).is_some_and(|truth| !truth.reason.is_empty()) => Line::of(Role::Dim, "?"),
        None => Line::plain(" "),
        // Goals and prunes are neither right nor wrong.
        Some(holds) if !wanted => Line::of(Role::Plain, if holds { "+" } else { "-" }),
        Some(true) => Line::of(Role::Good, style.yes()),
        Some(false) => Line::of(Role::Bad, style.no()),
    }
}

/// A sign for every step. If there are more steps than columns, a sign for a group of steps: the worst of them.
fn truths(row: &PredicateRow, here: usize, room: usize, style: RowStyle) -> Line {
    let steps = row.truth.len();
    let per = steps.div_ceil(room.max(1)).max(1);
    let mut line = Line::new();
    for group in 0..steps.div_ceil(per) {
        let range = group * per..((group + 1) * per).min(steps);
        let step = range
            .clone()
            .find(|step| row.is_broken(*step))
            .or(range.clone().find(|s| row.holds(*s).is_some()));
        let mut cell = sign(row, step.unwrap_or(range.start), style);
        if range.contains(&here) {
            // The numbers in the title and in the trace say the same without colour.
            cell = cell.all(Role::Key);
        }
        line.append(cell);
    }
    line.fit(room, style.more())
}
