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
use trace::model::spacetime::{Marks, abbreviations};
use trace::text::Explanation;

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
const LOOK: Look = Look {
    spacing: 36,
    row: 26,
    top: 40,
    left: 62,
    short: true,
    labels: false,
    lanes: Vec::new(),
    folded: Vec::new(),
};
/// The pixels for lanes and labels in a window of 1,366, and for one character. A label may take two lines.
const TRACE_WIDTH: usize = 820;
const CHARACTER: usize = 8;
const LABEL_MIN: usize = 30;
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
    out.write_str("<main>\n<section id=\"trace\" aria-label=\"Trace\">\n<div id=\"scroll\">")?;
    let mut session = Session::new(model.clone(), None);
    let marks = session.marks();
    drawing(model, &LOOK.fitting(model, &marks), &marks, out)?;
    out.write_str("</div>\n<ol id=\"listed\" hidden></ol>\n</section>\n")?;

    // The script exchanges the two drawings.
    let folded = Vec::from_iter(model.folded_steps().iter().copied().filter(|step| *step != session.step()));
    if !folded.is_empty() {
        out.write_str("<div id=\"other\" hidden>")?;
        drawing(model, &Look { folded, ..LOOK.fitting(model, &marks) }, &marks, out)?;
        out.write_str("</div>\n")?;
    }
    out.write_str(include_str!("panels.html"))?;
    out.write_str("</main>\n")?;
    let effects = data::effects(model)?;
    table::write(model, &mut session, files, &effects, watches, out)?;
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
    let at_step =
        |cause: &Explanation| format!("step {}: {}", cause.event.unwrap_or_default(), cause.sentence);
    let heading = cause.map_or_else(|| model.verdict_title(""), at_step);
    let (word, title) = heading.split_once(": ").unwrap_or_default();
    let (word, title) = (Escaped(word), Escaped(title));
    write!(out, "<header>\n<h1><span class=\"{class}\">{sign} {word}:</span> {title}</h1>\n")?;
    if cause.is_none() && !verdict.reason.is_empty() {
        writeln!(out, "<p id=\"reason\">{}</p>", Escaped(&model.verdict_reason()))?;
    }
    explanation.iter().try_for_each(|explanation| answer::diagnosis(explanation, out))?;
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
fn drawing(model: &Model, look: &Look, marks: &Marks, out: &mut Output) -> Result<(), ExportError> {
    let (width, height) = (look.lanes_width(), look.height(model));
    writeln!(
        out,
        "<svg width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" role=\"img\" \
         aria-label=\"Space-time diagram; the table of all steps says the same\">"
    )?;
    svg::draw(model, look, marks, out)?;
    writeln!(out, "</svg>\n<ol id=\"labels\" start=\"{}\">", model.number(0))?;
    let names = abbreviations(model);
    let room =
        (2 * (TRACE_WIDTH.saturating_sub(width) / CHARACTER)).saturating_sub(" ╳ lost".len()).max(LABEL_MIN);
    for step in 0..=model.len() {
        if look.shows(step) {
            let is_bad = marks.blamed.contains(&step) || model.fails_at(step);
            let class = if is_bad { " class=\"bad\"" } else { "" };
            // A phone has no room for lanes, so it shows the nodes in words.
            let sender = model.step(step).and_then(|happened| model.ends(happened.event.message()?).0);
            let nodes =
                Vec::from_iter(sender.into_iter().chain(model.acting(step)).map(|node| names[node].as_str()));
            let who = format!("{} {}", model.number(step), nodes.join("→"));

            write!(
                out,
                "<li{class}><a href=\"#t{step}\" data-step=\"{step}\" data-who=\"{}\"><span>",
                Escaped(&who)
            )?;
            for span in svg::label(model, step, room).spans() {
                write!(out, "<span class=\"{}\">{}</span>", data::role(span.role), Escaped(&span.text))?;
            }
            writeln!(out, "</span></a></li>")?;
        }
        if let Some(name) = model.title_after(step) {
            writeln!(out, "<li class=\"chapter\"><span>{}</span></li>", Escaped(&name))?;
        }
    }
    Ok(out.write_str("</ol>")?)
}
