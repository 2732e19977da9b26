//! HTML: one page with the whole trace, for people who have only a browser.
//!
//! The script derives the state trees and the pending events of the step that it shows; `tests/page.rs` compares them with
//! those of the terminal viewer. All other rows are computed here. Without scripts, and on paper, it is a document with a table.
//!
//! Nothing in a trace can run: values are text in elements, or JSON in a block of data, and the page's policy allows
//! one script and one style, named by their digests, and no requests.

mod answer;
mod data;
mod lecture;
pub(super) mod source;
mod system;
mod table;
mod watched;

use std::fmt::Write;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};
use trace::model::Model;
use trace::model::expression::Expression;
use trace::model::label::count;
use trace::model::spacetime::Marks;

use super::markup::{Escaped, json_in_script};
use super::svg::{self, Look};
use super::{ExportError, Output};
use crate::session::Session;

/// One script in six parts, each of which continues the one before.
const SCRIPT: &str = concat!(
    include_str!("js/see.js"),
    include_str!("js/derive.js"),
    include_str!("js/ask.js"),
    include_str!("js/draw.js"),
    include_str!("js/lecture.js"),
    include_str!("js/act.js"),
);
const STYLE: &str = include_str!("page.css");
/// The measures of the drawing; the style has the same row height.
const LOOK: Look = Look { spacing: 46, row: 26, top: 40, left: 62, short: true, labels: false };
/// The most steps that a page shows. A browser is slow with more.
const STEPS_MAX: usize = 20_000;
/// The most nodes that a page shows.
const NODES_MAX: usize = 200;

pub(super) fn write(
    model: &Model,
    name: &str,
    watches: &[Expression],
    files: &source::Files,
    out: &mut Output,
) -> Result<(), ExportError> {
    for (what, has, max) in [("steps", model.len(), STEPS_MAX), ("nodes", model.nodes(), NODES_MAX)] {
        if has > max {
            return Err(ExportError::Unfit(format!(
                "it has {has} {what}, and a page shows {max} at the most; `text` has no such limit"
            )));
        }
    }
    let title = format!("{name}: {}", model.verdict_title(""));
    let digest = |text: &str| STANDARD.encode(Sha256::digest(text));
    write!(
        out,
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; script-src 'sha256-{}'; \
         style-src 'sha256-{}'; base-uri 'none'; form-action 'none'\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n<title>{}</title>\n<style>{STYLE}</style>\n</head>\n<body>\n",
        digest(SCRIPT),
        digest(STYLE),
        Escaped(&title),
    )?;
    header(model, files, out)?;
    out.write_str(
        "<div id=\"strip\" hidden></div>\n<main>\n<section id=\"trace\" aria-label=\"Trace\">\n<div id=\"scroll\">",
    )?;
    let mut session = Session::new(model.clone(), None);
    drawing(model, &session.marks(), session.wrong_step(), out)?;
    out.write_str("</div>\n<ol id=\"listed\" hidden></ol>\n</section>\n")?;
    out.write_str(include_str!("panels.html"))?;
    out.write_str("</main>\n")?;
    let effects = data::effects(model)?;
    table::write(model, &mut session, &effects, watches, out)?;
    let json = serde_json::to_string(&data::of(model, &mut session, &effects, watches, files))?;
    write!(
        out,
        "<script type=\"application/json\" id=\"data\">{}</script>\n<script>{SCRIPT}</script>\n</body>\n</html>\n",
        json_in_script(&json)
    )?;
    Ok(())
}

/// The cause or else the finding, and the command that searches again.
fn header(model: &Model, files: &source::Files, out: &mut Output) -> Result<(), ExportError> {
    let file = model.file();
    let verdict = &file.verdict;
    let (class, sign) = if model.is_failure() { ("bad", "✗") } else { ("good", "✓") };
    let explanation = answer::explanation(model, files);
    let cause = explanation.as_ref().filter(|explanation| explanation.rule.is_some());
    let heading = cause.map_or_else(|| model.verdict_title(""), |cause| format!("error: {}", cause.sentence));
    let (word, title) = heading.split_once(": ").unwrap_or_default();
    let (word, title) = (Escaped(word), Escaped(title));
    write!(out, "<header>\n<h1><span class=\"{class}\">{sign} {word}:</span> {title}</h1>\n")?;
    if cause.is_none() && !verdict.reason.is_empty() {
        writeln!(out, "<p id=\"reason\">{}</p>", Escaped(&model.verdict_reason()))?;
    }
    explanation.iter().try_for_each(|explanation| answer::details(explanation, out))?;
    if let Some(needed) = model.drift_needed() {
        writeln!(
            out,
            "<p id=\"clocks\" class=\"about\"><span class=\"lease\">▮</span> lease, <span class=\"overdue\">▯</span> overdue, \
             <span class=\"wait\">▮</span> wait; {}</p>",
            Escaped(&needed)
        )?;
    }
    write!(out, "<p class=\"about\">")?;
    if !file.origin.lab.is_empty() {
        write!(out, "{}, ", Escaped(&file.origin.lab))?;
    }
    write!(out, "{}, {}", count(model.nodes(), "node"), count(model.len(), "step"))?;
    if !model.history().is_empty() {
        write!(out, " after {}", count(model.history().len(), "earlier event"))?;
    }
    if file.search.found_len > file.event_count() {
        write!(
            out,
            ", {} from {}",
            if verdict.is_absence() { "cut" } else { "minimized" },
            file.search.found_len
        )?;
    }
    if !file.origin.command.is_empty() {
        write!(out, "; searched again by <code>{}</code>", Escaped(&file.origin.command))?;
    }
    Ok(out.write_str("</p>\n</header>\n")?)
}

/// The drawing, with a label beside each step that links to its row of the table.
fn drawing(model: &Model, marks: &Marks, wrong: Option<usize>, out: &mut Output) -> Result<(), ExportError> {
    let look = LOOK.fitting(model, marks);
    let (width, height) = (look.lanes_width(model), look.height(model));
    writeln!(
        out,
        "<svg width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" role=\"img\" \
         aria-label=\"Space-time diagram; the table of all steps says the same\">"
    )?;
    svg::draw(model, &look, marks, out)?;
    writeln!(out, "</svg>\n<ol id=\"labels\" start=\"{}\">", model.number(0))?;
    for step in 0..=model.len() {
        let bad = match (wrong == Some(step), model.fails_at(step)) {
            (true, _) => " class=\"bad wrong\"",
            (false, true) => " class=\"bad\"",
            (false, false) => "",
        };
        write!(out, "<li{bad}><a href=\"#t{step}\" data-step=\"{step}\">")?;
        for span in svg::label(model, step).spans() {
            write!(out, "<span class=\"{}\">{}</span>", data::role(span.role), Escaped(&span.text))?;
        }
        writeln!(out, "</a></li>")?;
        if let Some(name) = model.title_after(step) {
            writeln!(out, "<li class=\"chapter\"><span>{}</span></li>", Escaped(&name))?;
        }
    }
    Ok(out.write_str("</ol>")?)
}
