//! SVG: the space-time diagram. Time goes down, every node has a lane, and an arrow goes from the step that sent a
//! message to the step in which it arrives. The page of the HTML export has the same drawing in it.

mod route;

use std::collections::BTreeSet;
use std::fmt::{self, Display, Write};

use trace::file::Happening;
use trace::model::Model;
use trace::model::line::{Line, Role};
use trace::model::pending::is_shown_lost;
use trace::model::spacetime::{Marks, abbreviations, is_duplicate, lost_text};

use super::markup::Escaped;
use super::{ExportError, Output};
use crate::live::doubt::doubt;
use crate::session::Session;
use route::Route;

/// The style of a drawing that stands alone.
const STYLE: &str = include_str!("svg.css");
/// The width of a character, in tenths of a pixel.
const CHARACTER: usize = 75;
/// The distance from a lane to the cross of a lost message.
const LOST_LENGTH: usize = 22;
/// The width of a mark, and the column at which the marks begin.
const MARK: usize = 9;
const MARKS_LEFT: usize = 48;
/// The longest label beside a row, in characters.
const LABEL_MAX: usize = 70;
/// The longest tooltip, in characters.
const TITLE_MAX: usize = 600;

/// The measures of a drawing in pixels, and what it shows.
#[derive(Clone, Debug)]
pub(super) struct Look {
    /// The distance between lanes.
    pub(super) spacing: usize,
    /// The distance between steps.
    pub(super) row: usize,
    /// The height above the first step, for the names of the nodes.
    pub(super) top: usize,
    /// The width left of the first lane, for the numbers of the steps.
    pub(super) left: usize,
    /// Whether the names of nodes are short.
    pub(super) short: bool,
    /// Whether steps have labels.
    pub(super) labels: bool,
    /// The nodes that have lanes.
    pub(super) lanes: Vec<usize>,
    /// The steps that are left out, in order.
    pub(super) folded: Vec<usize>,
}

const ALONE: Look = Look {
    spacing: 96,
    row: 28,
    top: 74,
    left: 66,
    short: false,
    labels: true,
    lanes: Vec::new(),
    folded: Vec::new(),
};

impl Look {
    fn x(&self, lane: usize) -> usize {
        self.left + self.spacing / 2 + lane * self.spacing
    }

    /// The middle of the row of a step. The name of a stage has a row of its own.
    fn y(&self, model: &Model, step: usize) -> usize {
        let begun = |number: usize| model.stages().partition_point(|stage| stage.after < number);
        let shown = step - self.folded.partition_point(|folded| *folded < step);
        self.top + (shown + begun(model.number(step)) - begun(model.number(0))) * self.row + self.row / 2
    }

    pub(super) fn shows(&self, step: usize) -> bool {
        self.folded.binary_search(&step).is_err()
    }

    /// The same with the lanes of a trace, and room for all marks of any step.
    pub(super) fn fitting(self, model: &Model, marks: &Marks) -> Self {
        let most = (1..=model.len()).map(|step| marks.of(model, step, false).len()).fold(2, usize::max);
        Self { left: self.left + (most - 2) * MARK, lanes: model.busy_lanes(), ..self }
    }

    /// The width of all lanes, with the numbers.
    pub(super) fn lanes_width(&self) -> usize {
        self.left + self.lanes.len() * self.spacing
    }

    /// The height of the drawing.
    pub(super) fn height(&self, model: &Model) -> usize {
        self.y(model, model.len() + 1) - self.row / 2 + 8
    }
}

/// The title of a drawing: the name of the trace and its verdict.
pub(super) fn title(model: &Model, name: &str) -> String {
    let cut = if model.is_cut() { " (the start of a longer run)" } else { "" };
    format!("{name}{cut}: {}", verdict(model))
}

/// The kind and the name of the verdict, without its reason.
pub(super) fn verdict(model: &Model) -> String {
    let doubt = doubt(model.file()).map(|it| format!("; {it}"));
    model.verdict_title("") + &doubt.unwrap_or_default()
}

pub(super) fn write(model: &Model, name: &str, out: &mut Output) -> Result<(), ExportError> {
    let marks = Session::new(model.clone(), None).marks();
    let look = ALONE.fitting(model, &marks);
    let title = title(model, name);
    let longest = (0..=model.len()).map(|step| label(model, step, usize::MAX).width()).max();
    let names = (0..=model.len()).filter_map(|step| model.title_after(step));
    let names = names.map(|name| name.chars().count().min(LABEL_MAX) * 21 / 20);
    let labels = (names.fold(longest.unwrap_or_default(), usize::max) + 2) * CHARACTER / 10;
    let heading = title.chars().count().min(LABEL_MAX) * CHARACTER / 10 + 24;
    let (width, height) = ((look.lanes_width() + labels).max(heading), look.height(model));
    write!(
        out,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\" role=\"img\">\n<title>{}</title>\n<style>\n{STYLE}</style>\n\
         <rect class=\"paper\" width=\"{width}\" height=\"{height}\"/>\n\
         <text class=\"heading\" x=\"12\" y=\"24\">{}</text>\n",
        Escaped(&title),
        Escaped(&Line::plain(&title).fit(LABEL_MAX, "…").text()),
    )?;
    draw(model, &look, &marks, out)?;
    Ok(writeln!(out, "</svg>")?)
}

/// Draws the lanes and the steps.
pub(super) fn draw(model: &Model, look: &Look, marks: &Marks, out: &mut Output) -> fmt::Result {
    let drawing = Drawing { model, look, marks };
    let steps = || (0..=model.len()).filter(|step| look.shows(*step));
    // In this order no lane or arrow crosses a sign or a lease out.
    (0..=model.len()).try_for_each(|step| drawing.band(step, out))?;
    write!(out, "<g class=\"lanes\">")?;
    drawing.lanes(out)?;
    writeln!(out, "</g>")?;
    steps().try_for_each(|step| drawing.arrow(step, out).and_then(|()| drawing.losses(step, out)))?;
    drawing.bars(out)?;
    steps().try_for_each(|step| drawing.step(step, out))
}

/// The label of a step and its messages that are lost, in about `max` characters.
pub(super) fn label(model: &Model, step: usize, max: usize) -> Line {
    let label = Line::plain(model.label(step, LABEL_MAX.min(max)));
    let Some(lost) = lost_text(model, step) else { return label };
    let fits = lost.chars().count() + 4 <= max.saturating_sub(label.width()).min(LABEL_MAX);
    label.with(Role::Removed, format!("  ╳ {}", if fits { &lost } else { "lost" }))
}

struct Drawing<'a> {
    model: &'a Model,
    look: &'a Look,
    marks: &'a Marks,
}

impl Drawing<'_> {
    fn lane(&self, node: usize) -> usize {
        self.look.lanes.iter().position(|lane| *lane == node).unwrap_or_default()
    }

    fn lanes(&self, out: &mut Output) -> fmt::Result {
        let (model, look) = (self.model, self.look);
        let short = abbreviations(model);
        for (lane, node) in look.lanes.iter().enumerate() {
            let (x, bottom) = (look.x(lane), look.y(model, model.len()) + look.row / 2);
            let whole = model.address(*node);
            let name = if look.short { &short[*node] } else { whole };
            let room = (look.spacing + 2) * 10 / CHARACTER;
            write!(
                out,
                "\n<text class=\"name\" x=\"{x}\" y=\"{}\">{}<title>{}: {}</title></text>",
                look.top - 10,
                Escaped(&Line::plain(name).fit(room, "…").text()),
                Escaped(whole),
                Escaped(model.type_name(*node)),
            )?;
            // From each change between up and down to the next.
            let (mut up, mut from) = (model.state(*node, 0).up, look.top);
            let mut stretch = |up: bool, from: usize, to: usize| {
                let down = if up { "" } else { " down" };
                write!(out, "<path class=\"lane{down}\" d=\"M{x} {from}V{to}\"/>")
            };
            for step in model.steps_of(*node) {
                if model.state(*node, *step).up != up {
                    stretch(up, from, look.y(model, *step))?;
                    (up, from) = (!up, look.y(model, *step));
                }
            }
            stretch(up, from, bottom)?;
        }
        Ok(())
    }

    /// Leases to the left of their lanes, and waits to the right. The overdue part of a lease is hollow.
    fn bars(&self, out: &mut Output) -> fmt::Result {
        let (model, look) = (self.model, self.look);
        let (top, bottom) = (look.top, look.y(model, model.len()) + look.row / 2);
        let y = |number: usize| {
            if number < model.number(0) { top } else { look.y(model, model.step_called(number)) }
        };
        for span in model.clocks().iter().flat_map(|clocks| &clocks.spans) {
            let lane = look.x(self.lane(span.node));
            let (x, class) = if span.is_lease { (lane - 15, "lease") } else { (lane + 9, "wait") };
            let (from, to) = (y(span.set), span.ended.map_or(bottom, y));
            let due =
                span.overdue.map_or(to, |overdue| y(overdue).saturating_sub(look.row / 2).clamp(from, to));
            let title = model.span_text(span, model.len());
            for (class, from, to) in [(class, from, due), ("overdue", due, to)] {
                if to > from + 1 {
                    write!(
                        out,
                        "\n<rect class=\"{class}\" x=\"{x}\" y=\"{from}\" width=\"6\" height=\"{}\"><title>{}</title></rect>",
                        to - from - 1,
                        Escaped(&title)
                    )?;
                }
            }
        }
        Ok(())
    }

    /// The row of a step, to be coloured.
    fn band(&self, step: usize, out: &mut Output) -> fmt::Result {
        let bad =
            if self.marks.of(self.model, step, false).contains(&('✗', Role::Bad)) { " bad" } else { "" };
        let (y, height) = (self.look.y(self.model, step) - self.look.row / 2, self.look.row);
        if self.model.chapter_after(step).is_some() {
            let y = if self.look.shows(step) { y + height } else { y };
            writeln!(out, "<rect class=\"chapter\" x=\"0\" y=\"{y}\" width=\"100%\" height=\"{height}\"/>")?;
        }
        if !self.look.shows(step) {
            return Ok(());
        }
        writeln!(
            out,
            "<rect class=\"band{bad}\" data-step=\"{step}\" x=\"0\" y=\"{y}\" width=\"100%\" height=\"{height}\"/>"
        )
    }

    /// The point of a step on the lane of its node.
    fn point(&self, step: usize) -> Option<(usize, usize)> {
        Some((self.look.x(self.lane(self.model.acting(step)?)), self.look.y(self.model, step)))
    }

    fn arrow(&self, step: usize, out: &mut Output) -> fmt::Result {
        let (model, look) = (self.model, self.look);
        let (Some(message), Some(to)) =
            (model.step(step).and_then(|it| it.event.message()), self.point(step))
        else {
            return Ok(());
        };
        let class = if is_duplicate(model, step) { "arrow again" } else { "arrow" };
        let route = match model.sending_step(step).zip(model.ends(message).0) {
            Some((sent, from)) => {
                let between =
                    (sent + 1..step).filter(|other| look.shows(*other)).filter_map(|other| self.point(other));
                // A folded step lies between two rows.
                let y = look.y(model, sent) - if look.shows(sent) { 0 } else { look.row / 2 };
                Route::around((look.x(self.lane(from)), y), to, between, look)
            }
            // The sender is not a node of this system, or the trace does not have the send.
            None => Route::straight((to.0.saturating_sub(look.spacing / 2), to.1), to),
        };
        writeln!(
            out,
            "<path class=\"{class}\" data-step=\"{step}\" d=\"{}\"/><path class=\"head\" data-step=\"{step}\" d=\"{}\"/>",
            route.line(),
            route.head(),
        )
    }

    /// A stroke that ends in a cross, towards each side on which a message of a step is lost.
    fn losses(&self, step: usize, out: &mut Output) -> fmt::Result {
        let (model, look) = (self.model, self.look);
        let lost = model.copies_sent(step).iter().filter(|flight| is_shown_lost(model, flight));
        let sides = lost.filter_map(|flight| {
            let (from, to) = model.ends(flight.id);
            // A node that never acts has no lane.
            let lane = look.lanes.iter().position(|lane| Some(*lane) == from)?;
            Some((lane, to.is_some_and(|to| self.lane(to) < lane)))
        });
        for (lane, is_left) in BTreeSet::from_iter(sides) {
            let (x, y) = (look.x(lane), look.y(model, step));
            let end = if is_left { x - LOST_LENGTH } else { x + LOST_LENGTH };
            let (left, top) = (end - 4, y + 5);
            writeln!(
                out,
                "<path class=\"lost\" data-step=\"{step}\" d=\"M{x} {y}L{end} {}M{left} {top}l8 8m0 -8l-8 8\"><title>{}</title></path>",
                y + 9,
                Escaped(&lost_text(model, step).unwrap_or_default()),
            )?;
        }
        Ok(())
    }

    fn step(&self, step: usize, out: &mut Output) -> fmt::Result {
        let (model, look) = (self.model, self.look);
        let (y, number) = (look.y(model, step), model.number(step));
        let blamed = if self.marks.blamed.contains(&step) { " blamed" } else { "" };
        write!(
            out,
            "<g class=\"step{blamed}\" data-step=\"{step}\"><title>{number}: {}</title>\
             <text class=\"number\" x=\"{}\" y=\"{}\">{number}</text>",
            Escaped(&model.headline(step, TITLE_MAX)),
            MARKS_LEFT - 6,
            y + 4,
        )?;
        for (place, (mark, role)) in self.marks.of(model, step, false).into_iter().enumerate() {
            let (class, x, y) =
                (if role == Role::Bad { "mark" } else { "mark minor" }, MARKS_LEFT + place * MARK, y + 4);
            write!(out, "<text class=\"{class}\" x=\"{x}\" y=\"{y}\">{}</text>", Escaped(&mark.to_string()))?;
        }
        if let (Some(happened), Some(node)) = (model.step(step), model.acting(step)) {
            let x = look.x(self.lane(node));
            write!(out, "{}", Sign { event: &happened.event, failed: happened.fault.is_some(), x, y })?;
        }
        if look.labels {
            let (x, y) = (look.lanes_width() + 6, y + 4);
            write!(
                out,
                "<text class=\"label\" x=\"{x}\" y=\"{y}\">{}</text>",
                Escaped(&label(model, step, usize::MAX).text())
            )?;
            if let Some(name) = model.title_after(step) {
                let (name, y) = (Line::plain(name).fit(LABEL_MAX, "…").text(), y + look.row);
                write!(out, "<text class=\"heading\" x=\"{x}\" y=\"{y}\">{}</text>", Escaped(&name))?;
            }
        }
        writeln!(out, "</g>")
    }
}

/// The sign of an event on the lane of its node.
struct Sign<'a> {
    event: &'a Happening,
    failed: bool,
    x: usize,
    y: usize,
}

impl Display for Sign<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (x, y) = (self.x, self.y);
        let cross = |class: &str| {
            let (left, top) = (x.saturating_sub(6), y - 6);
            format!("<path class=\"{class}\" d=\"M{left} {top}l12 12m0 -12l-12 12\"/>")
        };
        match self.event {
            _ if self.failed => f.write_str(&cross("cross bad")),
            Happening::Deliver { .. } => write!(f, "<circle class=\"dot\" cx=\"{x}\" cy=\"{y}\" r=\"5\"/>"),
            Happening::Timer { .. } => write!(
                f,
                "<circle class=\"clock\" cx=\"{x}\" cy=\"{y}\" r=\"6\"/>\
                 <path class=\"hands\" d=\"M{x} {}v4h3\"/>",
                y - 4
            ),
            Happening::Crash { .. } => f.write_str(&cross("cross")),
            Happening::Restart { .. } => {
                write!(f, "<path class=\"dot\" d=\"M{} {}l6 -11l6 11z\"/>", x.saturating_sub(6), y + 5)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use trace::{Model, sample};

    use crate::export::{Format, export};

    #[test]
    fn leases_and_waits_are_bars() {
        for format in [Format::Svg, Format::Html] {
            let bars = |trace| {
                let drawn = export(&Model::new(trace), "t", format).unwrap();
                ["lease", "overdue", "wait"]
                    .map(|class| drawn.matches(&format!("<rect class=\"{class}\"")).count())
            };
            assert_eq!((bars(sample::timed()), bars(sample::violated())), ([1; 3], [0; 3]));
        }
    }
}
