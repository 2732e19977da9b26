//! The top of a page, which says why the trace fails, and the picture of the nodes at each step.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use serde::Serialize;
use trace::model::Model;
use trace::model::line::{Line, harmless};
use trace::model::picture::Room;
use trace::text::Explanation;

use super::super::Output;
use super::super::markup::Escaped;
use super::data::role;
use super::source::Files;

/// The room for a picture below the diagram, in a window of 1,280 pixels.
const ROOM: Room = Room { width: 96, nodes: 9 };
/// The number of steps before and after the first one shown that have a picture.
const AROUND: usize = 1_000;
/// The width of the explanation, and the number of its remarks at the top of the page.
const EXPLANATION_WIDTH: usize = 64;
const REMARKS_MAX: usize = 2;

/// Explains a trace, with the source lines that the page may contain.
pub(super) fn explanation(model: &Model, files: &Files) -> Option<Explanation> {
    let mut explanation = Explanation::of(model)?;
    for place in &mut explanation.places {
        let line = files
            .get(&harmless(&place.site.file))
            .and_then(|lines| lines.get(place.site.line.checked_sub(1)?));
        place.code = line.map(|line| line.trim().to_owned());
    }
    Some(explanation)
}

/// The diagnosis of a failure that has no wrong step.
pub(super) fn diagnosis(explanation: &Explanation, out: &mut Output) -> fmt::Result {
    let mut remarks = explanation.remarks.iter().filter(|_| explanation.rule.is_none()).take(REMARKS_MAX);
    remarks.try_for_each(|remark| writeln!(out, "<p>{}</p>", Escaped(remark)))
}

/// The whole explanation, as tests print it. The script copies it into its panel.
pub(super) fn whole(model: &Model, files: &Files, out: &mut Output) -> fmt::Result {
    let lines = match explanation(model, files) {
        Some(explanation) => explanation.lines(Some(model), EXPLANATION_WIDTH),
        None => model.picture_before(model.len(), ROOM),
    };
    pre("explanation", &lines, out)
}

fn pre(id: &str, lines: &[Line], out: &mut Output) -> fmt::Result {
    write!(out, "<pre id=\"{id}\">")?;
    for line in lines {
        for (class, text) in spans(line) {
            write!(out, "<span class=\"{class}\">{}</span>", Escaped(&text))?;
        }
        writeln!(out)?;
    }
    writeln!(out, "</pre>")
}

/// The classes and the text of each part of a line.
fn spans(line: &Line) -> Vec<(String, String)> {
    let class =
        |own: &str, hue: Option<usize>| hue.map_or(own.to_owned(), |hue| format!("{own} hue hue{hue}"));
    line.hued().map(|(span, hue)| (class(role(span.role), hue), span.text.clone())).collect()
}

/// The pictures of all steps.
#[derive(Default, Serialize)]
pub(super) struct Pictures {
    /// The distinct lines.
    lines: Vec<Vec<(String, String)>>,
    /// Indexes into `lines` for each step.
    steps: Vec<Vec<usize>>,
}

pub(super) fn pictures(model: &Model, opening: usize) -> Pictures {
    let (mut all, mut known) = (Pictures::default(), BTreeMap::new());
    for step in 0..=model.len() {
        let picture = if step.abs_diff(opening) <= AROUND { model.picture(step, ROOM) } else { Vec::new() };
        let index = |line: &Line| {
            *known.entry(spans(line)).or_insert_with_key(|spans| {
                all.lines.push(spans.clone());
                all.lines.len() - 1
            })
        };
        let indexes = picture.iter().map(index).collect();
        all.steps.push(indexes);
    }
    all
}
