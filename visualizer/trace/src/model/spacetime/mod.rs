//! The space-time diagram: time runs downwards, every node has a lane, and a message is an arrow in the row of its delivery. A
//! column beside the rows names the step that sent it, so these numbers lead along the causal chain.
//!
//! [`Layout`] determines the places, [`Diagram`] draws rows, `marks` chooses their signs, and `routes` finds routes for arrows that begin at the sending step.

mod layout;
mod marks;
mod routes;

use std::collections::{BTreeMap, BTreeSet};

use super::cause::Cause;
use super::line::{Line, Role};
use super::{Model, pending};
use crate::file::{Happening, Span};

pub use super::label::abbreviations;
pub use layout::{Column, Form, Layout};
pub use marks::LEGEND;
use routes::Routes;

/// The highlighted steps of a diagram.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    /// The selected step.
    pub selected: usize,
    /// The steps between cause and effect, entry `i` for step `i`; the others are dimmed.
    pub highlighted: Option<Vec<bool>>,
    /// The steps that set a blamed field.
    pub blamed: BTreeSet<usize>,
    /// The steps visited while following causes.
    pub walked: BTreeSet<usize>,
    /// The steps with a bookmark.
    pub bookmarks: BTreeSet<usize>,
    /// The steps with a note.
    pub notes: BTreeSet<usize>,
    /// The steps that match a search.
    pub found: BTreeSet<usize>,
}

const UP: u8 = 1;
const DOWN: u8 = 2;
const LEFT: u8 = 4;
const RIGHT: u8 = 8;

/// One character of a row during drawing: a glyph, or crossing strokes.
#[derive(Clone, Copy, Debug, Default)]
struct Cell {
    strokes: u8,
    /// Whether the horizontal strokes are heavy.
    heavy: bool,
    /// Whether this is the lane of a node that is down.
    down: bool,
    glyph: Option<char>,
    role: Role,
}

/// Draws the rows of a model within a layout.
#[derive(Clone, Debug)]
pub struct Diagram<'a> {
    model: &'a Model,
    layout: &'a Layout,
    marks: &'a Marks,
    routes: Routes,
    /// The columns for marks beyond the one that the layout has.
    extra: usize,
}

impl<'a> Diagram<'a> {
    /// A diagram with each arrow in the row of its delivery.
    #[cfg(test)]
    pub(crate) fn rows(model: &'a Model, layout: &'a Layout, marks: &'a Marks) -> Self {
        Self { model, layout, marks, routes: Routes::default(), extra: 0 }
    }

    /// A diagram in which the arrows between some steps begin at the row of the sending step.
    pub fn lanes(model: &'a Model, layout: &'a Layout, marks: &'a Marks, steps: &[bool]) -> Self {
        Self { model, layout, marks, routes: Routes::new(model, layout, steps), extra: 0 }
    }

    /// Gives the marks more columns. The rows become wider than the layout by as many.
    #[must_use]
    pub fn with_more_marks(self, extra: usize) -> Self {
        Self { extra, ..self }
    }

    /// The names of the nodes above their lanes.
    pub fn header(&self) -> Line {
        let layout = self.layout;
        let mut line = Line::of(Role::Dim, format!(" {:>1$} ", "#", layout.number_width));
        line.push(Role::Dim, format!("{:>1$} ", if layout.ascii { "by" } else { "←" }, layout.number_width));
        line.push(Role::Plain, " ".repeat(self.extra));
        match layout.form {
            Form::Spelled => line.push(Role::Dim, "event"),
            Form::Drawn { .. } => {
                for column in &layout.columns {
                    let start = (column.x + self.extra)
                        .saturating_sub(column.name.chars().count() / 2)
                        .max(line.width() + 1);
                    line.pad_to(start);
                    line.push(Role::Node, &column.name);
                }
                if layout.hidden > 0 {
                    line.push(Role::Dim, format!(" +{}", layout.hidden));
                }
            }
        }
        line.fit(layout.width + self.extra, self.more())
    }

    fn more(&self) -> &'static str {
        if self.layout.ascii { ">" } else { "…" }
    }

    /// The row of a step.
    pub fn row(&self, step: usize) -> Line {
        let mut line = self.gutter(step);
        match self.layout.form {
            Form::Spelled => line.append(self.spelled(step)),
            Form::Drawn { .. } => {
                line.append(self.drawn(step));
                let room = (self.layout.width + self.extra).saturating_sub(line.width());
                line.push(self.role(step, Role::Label), self.label(step, room));
            }
        }
        let line = line.fit(self.layout.width + self.extra, self.more());
        if self.is_dimmed(step) { line.all(Role::Dim) } else { line }
    }

    /// The lines between the row of a step and the next: the messages of the step that are lost, and the stage that begins.
    pub fn lines_after(&self, step: usize) -> Vec<Line> {
        let (layout, width) = (self.layout, self.layout.width + self.extra);
        let lost = lost_text(self.model, step).map(|text| {
            let mut line = Line::plain(" ".repeat(layout.gutter() + self.extra));
            let mut cells = self.lanes_after(step);
            let senders =
                self.model.copies_sent(step).iter().filter(|it| pending::is_shown_lost(self.model, it));
            for x in senders.filter_map(|flight| layout.x(self.model.ends(flight.id).0?)) {
                let x = x - layout.gutter();
                (cells[x].strokes, cells[x + 1].strokes) = (UP | DOWN | RIGHT, LEFT | RIGHT);
                let glyph = Some(if layout.ascii { 'x' } else { '╳' });
                cells[x + 2] = Cell { glyph, role: Role::Removed, ..Cell::default() };
            }
            self.bars(step, true, &mut cells);
            line.append(self.line_of(&cells));
            line.with(Role::Removed, text)
        });
        let rule = if layout.ascii { "-" } else { "─" };
        let chapter = self.model.title_after(step).map(|name| {
            let name = Line::of(Role::Dim, rule.repeat(2)).with(Role::Strong, format!(" {name} "));
            let rest = rule.repeat(width.saturating_sub(name.width()));
            name.with(Role::Dim, rest)
        });
        lost.into_iter().chain(chapter).map(|line| line.fit(width, self.more())).collect()
    }

    /// The lanes after a step, and the routes that pass there.
    fn lanes_after(&self, step: usize) -> Vec<Cell> {
        let mut cells = self.plain_lanes(step);
        for route in self.routes.all().iter().filter(|route| (route.sent..route.arrives).contains(&step)) {
            cells[route.down - self.layout.gutter()] =
                Cell { strokes: UP | DOWN, role: Role::Cause, ..Cell::default() };
        }
        cells
    }

    fn plain_lanes(&self, step: usize) -> Vec<Cell> {
        let mut cells = vec![Cell::default(); self.layout.drawn_width()];
        for column in &self.layout.columns {
            let down = !self.model.state(column.node, step).up;
            cells[column.x - self.layout.gutter()] =
                Cell { strokes: UP | DOWN, down, role: Role::Dim, ..Cell::default() };
        }
        cells
    }

    fn line_of(&self, cells: &[Cell]) -> Line {
        let mut line = Line::new();
        for cell in cells {
            line.push(cell.role, self.layout.glyph(cell).encode_utf8(&mut [0; 4]));
        }
        line
    }

    /// The number, the cause and the marks of a step.
    fn gutter(&self, step: usize) -> Line {
        let (model, width) = (self.model, self.layout.number_width);
        let selected = step == self.marks.selected;
        let bookmark = self.marks.bookmarks.contains(&step);
        let first = match (selected, bookmark) {
            (true, _) => ">",
            (false, true) if self.layout.ascii => "#",
            (false, true) => "◆",
            _ => " ",
        };
        let mut line = Line::of(Role::Strong, first);
        let number =
            self.role(step, if self.marks.found.contains(&step) { Role::Found } else { Role::Plain });
        line.push(number, format!("{:>width$} ", model.number(step)));
        let cause = match model.cause(step) {
            Cause::Sent(sent) => model.number(sent).to_string(),
            Cause::Timer | Cause::Fault => if self.layout.ascii { "." } else { "·" }.to_owned(),
            Cause::Start => String::new(),
        };
        line.push(Role::Cause, format!("{cause:>width$}"));
        let end = line.width() + self.extra + 2;
        for (mark, role) in self.marks.of(model, step, self.layout.ascii).into_iter().take(self.extra + 2) {
            line.push(role, mark.to_string());
        }
        line.pad_to(end);
        line
    }

    /// The character for the most notable property of a step.
    #[cfg(test)]
    pub(crate) fn mark(&self, step: usize) -> (char, Role) {
        self.marks.of(self.model, step, self.layout.ascii).first().copied().unwrap_or((' ', Role::Plain))
    }

    fn is_dimmed(&self, step: usize) -> bool {
        self.marks.highlighted.as_ref().is_some_and(|on| !on.get(step).copied().unwrap_or_default())
            && step != self.marks.selected
    }

    fn is_highlighted(&self, step: usize) -> bool {
        self.marks.highlighted.as_ref().is_some_and(|on| on.get(step).copied().unwrap_or_default())
    }

    fn role(&self, step: usize, role: Role) -> Role {
        if self.is_highlighted(step) && role == Role::Plain { Role::Cause } else { role }
    }

    /// The message or timer of a step; with the node if it has no lane.
    fn label(&self, step: usize, max: usize) -> String {
        let text = self.model.label(step, max);
        let text = if self.layout.ascii {
            text.replace('…', ">").replace('–', "-").replace('→', ">")
        } else {
            text
        };
        match self.model.acting(step) {
            Some(node) if self.layout.form != Form::Spelled && self.layout.x(node).is_none() => {
                format!("{}: {text}", self.model.address(node))
            }
            _ => text,
        }
    }

    /// `s3→s2 Accept 1 A`
    fn spelled(&self, step: usize) -> Line {
        let names = &self.layout.names;
        let name = |node: Option<usize>| node.map_or("?", |node| names[node].as_str());
        let acting = self.model.acting(step);
        let arrow = if self.layout.ascii { "->" } else { "→" };
        let mut line = Line::new();
        match self.model.step(step).and_then(|step| step.event.message()) {
            Some(id) => {
                line.push(Role::Node, format!("{}{arrow}{}", name(self.model.ends(id).0), name(acting)));
            }
            None if acting.is_some() => line.push(Role::Node, name(acting)),
            None => {}
        }
        line.pad_to(if step == 0 { 0 } else { self.layout.spelled_width });
        let room = self.layout.width.saturating_sub(self.layout.gutter() + line.width());
        line.push(self.role(step, Role::Label), self.label(step, room));
        line
    }

    /// The lanes of a row.
    fn drawn(&self, step: usize) -> Line {
        let layout = self.layout;
        let mut cells = self.plain_lanes(step);
        self.routes.draw(step, layout, &mut cells);
        if let (Some(node), Some(happened)) = (self.model.acting(step), self.model.step(step))
            && let Some(place) = layout.place(node)
        {
            if let Some(id) = happened.event.message().filter(|_| !self.routes.arrives(step)) {
                self.arrow(step, self.model.ends(id).0, place, &mut cells);
            }
            let (glyph, role) = self.glyph(&happened.event, happened.fault.is_some());
            cells[layout.columns[place].x - layout.gutter()] =
                Cell { glyph: Some(glyph), role: self.role(step, role), ..Cell::default() };
        }
        self.bars(step, false, &mut cells);
        self.line_of(&cells)
    }

    /// Draws leases to the left of their lanes and waits to the right, in the row of a step or `after` it. They cover the arrows, whose
    /// heads step aside. Of a node's leases, an overdue one shows.
    fn bars(&self, step: usize, after: bool, cells: &mut [Cell]) {
        let (layout, number) = (self.layout, self.model.number(step));
        let mut spans: Vec<&Span> =
            self.model.spans(step).filter(|it| !after || it.ended != Some(number)).collect();
        spans.sort_by_key(|span| span.is_overdue(number));
        for span in spans {
            let Some(x) = layout.x(span.node).map(|x| x - layout.gutter()) else { continue };
            let (glyph, role) = bar(span, number, layout.ascii);
            let (own, aside) = if span.is_lease { (x - 1, x - 2) } else { (x + 1, x + 2) };
            let covered =
                std::mem::replace(&mut cells[own], Cell { glyph: Some(glyph), role, ..Cell::default() });
            if covered.glyph == Some(layout.head_left()) || covered.glyph == Some(layout.head_right()) {
                cells[aside] = covered;
            }
        }
    }

    /// Draws the arrow of a delivery to the lane at `place`.
    fn arrow(&self, step: usize, from: Option<usize>, place: usize, cells: &mut [Cell]) {
        let layout = self.layout;
        let x_of = |place: usize| layout.columns[place].x - layout.gutter();
        let x = x_of(place);
        let heavy = self.is_highlighted(step);
        let role = self.role(step, Role::Plain);
        let Some(from) = from.and_then(|node| layout.place(node)) else {
            // The sender has no lane.
            for (back, glyph) in [(1, layout.head_right()), (2, layout.far())] {
                if let Some(cell) = x.checked_sub(back).and_then(|x| cells.get_mut(x)) {
                    *cell = Cell { glyph: Some(glyph), role, ..Cell::default() };
                }
            }
            return;
        };
        if from == place {
            return;
        }
        let source = x_of(from);
        let (low, high) = (x.min(source), x.max(source));
        for cell in &mut cells[low + 1..high] {
            cell.strokes |= LEFT | RIGHT;
            cell.heavy = heavy;
            cell.role = role;
        }
        cells[source].strokes |= if source < x { RIGHT } else { LEFT };
        cells[source].heavy = heavy;
        let (head, glyph) =
            if source < x { (x - 1, layout.head_right()) } else { (x + 1, layout.head_left()) };
        cells[head] = Cell { glyph: Some(glyph), role, ..Cell::default() };
    }

    fn glyph(&self, event: &Happening, failed: bool) -> (char, Role) {
        let ascii = self.layout.ascii;
        match event {
            _ if failed => (if ascii { 'x' } else { '✗' }, Role::Bad),
            Happening::Deliver { .. } => (if ascii { '*' } else { '●' }, Role::Strong),
            Happening::Timer { .. } => (if ascii { 'T' } else { '◷' }, Role::Strong),
            Happening::Crash { .. } => ('X', Role::Bad),
            Happening::Restart { .. } => ('^', Role::Good),
        }
    }
}

/// The character for a lease or a wait in the row of the event with a number.
pub fn bar(span: &Span, number: usize, ascii: bool) -> (char, Role) {
    let (glyphs, role) = match span.is_lease {
        true if span.is_overdue(number) => (['░', '!'], Role::Bad),
        true => (['█', 'L'], Role::Good),
        false => (['║', 'W'], Role::Changed),
    };
    (glyphs[usize::from(ascii)], role)
}

/// Whether a step delivers a copy that has arrived before.
pub fn is_duplicate(model: &Model, step: usize) -> bool {
    model.copy_delivered(step).is_some_and(|flight| flight.arrives != Some(step))
}

/// The messages that a step sends and that are lost: `lost: Accept to server2, server3`.
pub fn lost_text(model: &Model, step: usize) -> Option<String> {
    let mut kinds: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for flight in model.copies_sent(step).iter().filter(|flight| pending::is_shown_lost(model, flight)) {
        let message = model.message(flight.id);
        // At the start, all nodes send.
        let sender = if step == 0 { format!("{}'s ", message.from) } else { String::new() };
        kinds.entry(sender + &message.kind).or_default().insert(&message.to);
    }
    let texts = kinds
        .into_iter()
        .map(|(kind, to)| format!("{kind} to {}", crate::text::ranges(&Vec::from_iter(to)).join(", ")));
    Some(format!("lost: {}", texts.reduce(|all, next| format!("{all}; {next}"))?))
}

/// Whether a step had no effect: no change and no message.
pub(crate) fn is_no_op(model: &Model, step: usize) -> bool {
    let (Some(node), Some(happened)) = (model.acting(step), model.step(step)) else { return false };
    happened.fault.is_none()
        && happened.sent.is_empty()
        && model.state(node, step - 1) == model.state(node, step)
        && model.spans(step).all(|span| span.set != model.number(step))
}

/// The lines of an overview of the whole trace: lanes and messages. Lanes are numbered from 0, from left to right, and steps from
/// the top.
pub fn overview(model: &Model) -> Vec<((usize, usize), (usize, usize))> {
    let place = |node: usize| model.lanes().iter().position(|lane| *lane == node).unwrap_or_default();
    let lanes = (0..model.lanes().len()).map(|lane| ((lane, 0), (lane, model.len())));
    let messages = (1..=model.len()).filter_map(|step| {
        let id = model.step(step)?.event.message()?;
        let (from, to) = model.ends(id);
        Some(((place(from?), model.sending_step(step)?), (place(to?), step)))
    });
    lanes.chain(messages).collect()
}

#[cfg(test)]
mod tests;
