//! The page as a document: why, every step in a table, and the states at the start. Readers without scripts, readers of a
//! printed page and screen readers have this part only.

use std::fmt::{self, Write};

use trace::model::expression::Expression;
use trace::model::line::Role;
use trace::model::tree::{self, Folds};
use trace::model::{Model, label};

use super::super::markup::Escaped;
use super::super::{ExportError, Output};
use super::source::Files;
use crate::panels::{self, Row, RowStyle};
use crate::session::Session;
use crate::session::action::Panel;

/// The longest text of an event, in characters.
const TEXT_MAX: usize = 2_000;
/// The number of steps at the end of a trace whose rows list all predicates; earlier rows list the broken ones.
const PREDICATES_FOR: usize = 200;

pub(super) fn write(
    model: &Model,
    session: &mut Session,
    files: &Files,
    effects: &[Vec<Row>],
    watches: &[Expression],
    out: &mut Output,
) -> Result<(), ExportError> {
    writeln!(out, "<article id=\"report\">")?;
    super::answer::whole(model, files, out)?;
    write!(
        out,
        "<h2>All steps</h2>\n<table>\n<thead><tr><th>Step</th><th>Node</th><th>What happens</th><th>What comes of it</th>\
         <th>Predicates</th></tr></thead>\n<tbody>\n"
    )?;
    for (step, effects) in effects.iter().enumerate() {
        row(model, step, effects, out)?;
        if let Some(name) = model.title_after(step) {
            writeln!(out, "<tr class=\"chapter\"><th colspan=\"5\">{}</th></tr>", Escaped(&name))?;
        }
    }
    writeln!(out, "</tbody>\n</table>\n<h2>States at step {}</h2>", model.number(0))?;
    for node in model.lanes() {
        start(model, *node, out)?;
    }
    if !watches.is_empty() {
        writeln!(out, "<h2>Watched</h2>\n<ul>")?;
        for watch in watches {
            let values: Vec<String> = super::watched::values(model, watch)
                .into_iter()
                .map(|(step, text)| format!("{text} from step {}", model.number(step)))
                .collect();
            writeln!(out, "<li>{}: {}</li>", Escaped(watch.text()), Escaped(&values.join(", ")))?;
        }
        writeln!(out, "</ul>")?;
    }
    let file = model.file();
    if !(file.notes.is_empty() && file.marks.is_empty()) {
        writeln!(out, "<h2>Notes</h2>")?;
        list(&panels::rows(session, Panel::Notes, RowStyle::PAGE), out)?;
    }
    Ok(out.write_str("</article>\n")?)
}

fn row(model: &Model, step: usize, effects: &[Row], out: &mut Output) -> fmt::Result {
    let node = model.acting(step).map_or("", |node| model.address(node));
    write!(
        out,
        "<tr id=\"t{step}\"><th scope=\"row\">{}</th><td>{}</td><td>{}</td><td>",
        model.number(step),
        Escaped(node),
        Escaped(&model.headline(step, TEXT_MAX)),
    )?;
    list(effects, out)?;
    write!(out, "</td><td><ul>")?;
    for predicate in
        model.predicates().iter().filter(|row| model.len() - step <= PREDICATES_FOR || row.is_broken(step))
    {
        let reason = predicate.truth.get(step).map(|truth| truth.reason.as_str()).unwrap_or_default();
        let truth = match predicate.holds(step) {
            Some(true) => "true",
            Some(false) => "false",
            None if reason.is_empty() => continue,
            None => "not known",
        };
        let class = if predicate.is_broken(step) { " class=\"bad\"" } else { "" };
        let colon = if reason.is_empty() { "" } else { ": " };
        write!(
            out,
            "<li{class}>{}: {truth}{colon}{}</li>",
            Escaped(&model.title(predicate)),
            Escaped(reason)
        )?;
    }
    write!(out, "</ul>")?;
    for note in model.file().notes.iter().filter(|note| note.step == step) {
        write!(out, "<p class=\"note\">note: {}</p>", Escaped(&note.text))?;
    }
    writeln!(out, "</td></tr>")
}

/// The rows of a panel as a list. A bold row is a heading.
fn list(rows: &[Row], out: &mut Output) -> fmt::Result {
    write!(out, "<ul>")?;
    for row in rows {
        let heading = row.line.spans().iter().all(|span| span.role == Role::Strong);
        let text = row.line.text();
        if text.trim().is_empty() {
            continue;
        }
        let class = if heading && row.target.is_none() { " class=\"heading\"" } else { "" };
        write!(out, "<li{class}>{}</li>", Escaped(text.trim()))?;
    }
    writeln!(out, "</ul>")
}

fn start(model: &Model, node: usize, out: &mut Output) -> fmt::Result {
    let down = if model.state(node, 0).up { "" } else { ", down" };
    write!(out, "<h3>{}: {}{down}</h3>\n<ul>", Escaped(model.address(node)), Escaped(model.type_name(node)),)?;
    for row in tree::rows(model, node, 0, 0, &Folds::default()) {
        let value = row.after.unwrap_or_default();
        write!(out, "<li>{} = {}</li>", Escaped(&row.label), Escaped(&value))?;
    }
    for message in trace::model::pending::messages(model, node, 0).iter().filter(|it| it.arrived.is_empty()) {
        let content = model.message(message.id);
        let text = label::shown(model.pool(), content.value, TEXT_MAX);
        write!(out, "<li>on its way: {} from {}</li>", Escaped(&text), Escaped(&content.from))?;
    }
    writeln!(out, "</ul>")
}
