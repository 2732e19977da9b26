//! The notes panel: watched expressions, notes and bookmarks.

use trace::model::line::{Line, Role};

use super::{Row, RowStyle, Target, heading};
use crate::session::Session;

pub(super) fn rows(session: &mut Session, style: RowStyle) -> Vec<Row> {
    let (model, step) = (session.model(), session.step());
    let mut rows = Vec::new();
    if !session.notebook.watches.is_empty() {
        rows.push(heading("watched"));
    }
    for (i, watch) in session.notebook.watches.iter().enumerate() {
        let since = watch.since(model, step);
        let when =
            if since == 0 { model.since(0) } else { format!("since {}", style.step(model.number(since))) };
        let mut line = Line::of(Role::Dim, format!(" {} ", i + 1)).with(Role::Label, watch.text());
        line.push(Role::Plain, format!("{}{}", style.sign("  ", " = "), watch.at(model, step)));
        line.push(Role::Cause, format!("{}{when}", style.sign("  ", ", ")));
        rows.extend(style.rows_to(&line, 5, Some(Target::Step(since))));
    }
    let file = model.file();
    if !file.notes.is_empty() {
        rows.push(heading("notes"));
    }
    for note in &file.notes {
        let by = if note.by.is_empty() { String::new() } else { format!("{}: ", note.by) };
        let line = at(model.number(note.step), style).with(Role::Plain, format!("{by}{}", note.text));
        rows.extend(style.rows_to(&line, 5, Some(Target::Step(note.step))));
    }
    if !file.marks.is_empty() {
        rows.push(heading("bookmarks"));
    }
    for mark in &file.marks {
        let name = if mark.name.is_empty() { model.headline(mark.step, 200) } else { mark.name.clone() };
        let line = at(model.number(mark.step), style).with(Role::Plain, name);
        rows.extend(style.rows_to(&line, 5, Some(Target::Step(mark.step))));
    }
    if rows.is_empty() {
        let text = "Nothing here yet. `+` watches an expression such as max(server*.current_term) over all steps, `a` writes a \
                    note on this step, `M` marks it.";
        let text = style.sign(text, "no watches, notes or bookmarks");
        rows.extend(style.wrapped(&Line::of(Role::Dim, text), 0).into_iter().map(Row::text));
    }
    if session.notebook.unsaved().is_some() && !style.is_words() {
        rows.push(Row::text(Line::of(Role::Changed, "not saved yet: Ctrl-s")));
    }
    rows
}

/// The beginning of a row about the step with this number.
fn at(number: usize, style: RowStyle) -> Line {
    Line::of(Role::Cause, format!(" {:>3}{}", style.step(number), style.sign(" ", ": ")))
}
