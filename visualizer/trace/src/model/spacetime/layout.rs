//! Fits a space-time diagram into a width: the nodes that have lanes, the distance between lanes, and the place of labels.

use std::collections::BTreeSet;

use super::{Cell, DOWN, LEFT, Model, RIGHT, UP};
use crate::model::label::abbreviations;
use crate::model::line::Line;

/// The smallest and the largest distance between two lanes, and the largest if routes of messages pass between them.
const SPACING_MIN: usize = 4;
const SPACING_MAX: usize = 9;
const SPACING_ROUTED: usize = 14;
/// The width of the labels for which lanes move closer, and the one for which lanes are left out.
const LABELS_WANTED: usize = 56;
const LABELS_MIN: usize = 32;

/// The form of the rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Lanes and arrows.
    Drawn {
        /// The first column of the labels. A layout always has one.
        labels: Option<usize>,
        /// The distance between two lanes.
        spacing: usize,
    },
    /// Words, if lanes do not fit.
    Spelled,
}

/// A node that has a lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// The node.
    pub node: usize,
    /// The column of its lane.
    pub x: usize,
    /// The name above the lane.
    pub name: String,
}

/// The places of all parts of a diagram's rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    /// The number of columns.
    pub width: usize,
    /// Whether only ASCII characters are used.
    pub ascii: bool,
    /// The width of a step's number.
    pub number_width: usize,
    /// The form of the rows.
    pub form: Form,
    /// The nodes that have lanes, from left to right.
    pub columns: Vec<Column>,
    /// The number of nodes without a lane.
    pub hidden: usize,
    /// A short name for every node.
    pub names: Vec<String>,
    /// The width of `from→to` in rows of words.
    pub spelled_width: usize,
}

impl Layout {
    /// The layout for a width. The nodes in `hide` get no lane; if there is not enough room, neither do the least active ones.
    pub fn new(model: &Model, width: usize, ascii: bool, hide: &BTreeSet<usize>) -> Self {
        Self::spaced(model, width, ascii, hide, SPACING_MAX, None)
    }

    /// The same with more room between the lanes, for routes of messages.
    #[cfg(test)]
    pub(crate) fn apart(model: &Model, width: usize, ascii: bool, hide: &BTreeSet<usize>) -> Self {
        Self::spaced(model, width, ascii, hide, SPACING_ROUTED, None)
    }

    /// As [`new`](Self::new), perhaps with more room between the lanes. If not all nodes fit, those keep their lanes that take part in the steps nearest
    /// to one.
    pub fn around(
        model: &Model,
        width: usize,
        ascii: bool,
        hide: &BTreeSet<usize>,
        apart: bool,
        step: usize,
    ) -> Self {
        Self::spaced(model, width, ascii, hide, if apart { SPACING_ROUTED } else { SPACING_MAX }, Some(step))
    }

    fn spaced(
        model: &Model,
        width: usize,
        ascii: bool,
        hide: &BTreeSet<usize>,
        spacing_max: usize,
        near: Option<usize>,
    ) -> Self {
        let number_width = model.number(model.len()).to_string().len().max(2);
        let names = abbreviations(model);
        let spelled_width = 2 * names.iter().map(|name| name.chars().count()).max().unwrap_or_default() + 3;
        let mut layout = Self {
            width,
            ascii,
            number_width,
            form: Form::Spelled,
            columns: Vec::new(),
            hidden: 0,
            names,
            spelled_width,
        };
        let wanted = Vec::from_iter(model.busy_lanes().into_iter().filter(|node| !hide.contains(node)));
        let room = width.saturating_sub(layout.gutter());
        let fitting = room.saturating_sub(LABELS_MIN.min(room / 2)) / SPACING_MIN;
        if wanted.is_empty() || fitting < wanted.len().min(2) {
            layout.hidden = model.nodes();
            return layout;
        }

        let shown = most_active(model, &wanted, fitting, near);
        layout.hidden = model.busy_lanes().len() - shown.len();
        let for_labels = if spacing_max == SPACING_ROUTED { room / 3 } else { LABELS_WANTED };
        let spacing = (room.saturating_sub(for_labels) / shown.len()).clamp(SPACING_MIN, spacing_max);
        let offset = (spacing / 2).min(4);
        for (place, node) in shown.iter().enumerate() {
            let whole = model.address(*node);
            let short = if whole.chars().count() < spacing { whole } else { &layout.names[*node] };
            // The last name has no neighbour to its right.
            let most = if place + 1 < shown.len() { spacing - 1 } else { SPACING_ROUTED };
            let name = Line::plain(short).fit(most, if ascii { ">" } else { "…" }).text();
            layout.columns.push(Column { node: *node, x: layout.gutter() + place * spacing + offset, name });
        }
        layout.form = Form::Drawn { labels: Some(layout.gutter() + shown.len() * spacing + 1), spacing };
        layout
    }

    /// The width before the lanes: selection, number, cause and mark.
    pub(crate) fn gutter(&self) -> usize {
        2 * self.number_width + 4
    }

    /// The width of the lanes.
    pub(super) fn drawn_width(&self) -> usize {
        match self.form {
            Form::Spelled => 0,
            Form::Drawn { spacing, .. } => self.columns.len() * spacing + 1,
        }
    }

    /// The index of a node's lane.
    pub(super) fn place(&self, node: usize) -> Option<usize> {
        self.columns.iter().position(|column| column.node == node)
    }

    /// The column of a node's lane.
    pub(crate) fn x(&self, node: usize) -> Option<usize> {
        self.place(node).map(|place| self.columns[place].x)
    }

    pub(super) fn head_right(&self) -> char {
        if self.ascii { '>' } else { '▶' }
    }

    pub(super) fn head_left(&self) -> char {
        if self.ascii { '<' } else { '◀' }
    }

    /// The end of an arrow from outside the diagram.
    pub(super) fn far(&self) -> char {
        if self.ascii { '.' } else { '╌' }
    }

    pub(super) fn glyph(&self, cell: &Cell) -> char {
        if let Some(glyph) = cell.glyph {
            // Characters of labels stay as they are.
            return glyph;
        }
        let strokes = cell.strokes;
        let vertical = strokes & (UP | DOWN) != 0;
        let horizontal = strokes & (LEFT | RIGHT) != 0;
        if self.ascii {
            return match (vertical, horizontal) {
                (false, false) => ' ',
                (true, false) if cell.down => ':',
                (true, false) => '|',
                (false, true) => {
                    if cell.heavy {
                        '='
                    } else {
                        '-'
                    }
                }
                (true, true) => '+',
            };
        }
        const ALL: u8 = UP | DOWN | LEFT | RIGHT;
        match (strokes, cell.heavy) {
            (0, _) => ' ',
            (_, _) if vertical && !horizontal => {
                if cell.down {
                    '╎'
                } else {
                    '│'
                }
            }
            (_, true) if !vertical => '━',
            (_, false) if !vertical => '─',
            (ALL, true) => '┿',
            (ALL, false) => '┼',
            (s, heavy) if s == UP | DOWN | RIGHT => {
                if heavy {
                    '┝'
                } else {
                    '├'
                }
            }
            (s, heavy) if s == UP | DOWN | LEFT => {
                if heavy {
                    '┥'
                } else {
                    '┤'
                }
            }
            (s, _) if s == DOWN | RIGHT => '╭',
            (s, _) if s == DOWN | LEFT => '╮',
            (s, _) if s == UP | RIGHT => '╰',
            (s, _) if s == UP | LEFT => '╯',
            (s, _) if s == LEFT | RIGHT | DOWN => '┬',
            _ => '┴',
        }
    }
}

/// Selects the `max` nodes that act or send nearest to a step, or else the most active ones, in their order.
fn most_active(model: &Model, nodes: &[usize], max: usize, near: Option<usize>) -> Vec<usize> {
    if nodes.len() <= max {
        return nodes.to_vec();
    }
    let mut active = nodes.to_vec();
    let mut distances = vec![usize::MAX; model.nodes()];
    for (step, near) in (1..=model.len()).filter_map(|step| Some((step, near?))) {
        let sender = model.step(step).and_then(|it| model.ends(it.event.message()?).0);
        for node in model.acting(step).into_iter().chain(sender) {
            distances[node] = distances[node].min(step.abs_diff(near));
        }
    }
    active.sort_by_key(|node| (distances[*node], std::cmp::Reverse(model.steps_of(*node).len())));
    active.truncate(max);
    nodes.iter().copied().filter(|node| active.contains(node)).collect()
}
