//! Lays the rows of nodes out as a table of a given width.

use std::collections::BTreeSet;

use crate::file::{Cell, Column, Row};
use crate::model::label::count;
use crate::model::line::{Line, Role};

/// The longest name of a node, and the longest text of a column and of a cell.
const LABEL_MAX: usize = 20;
const TEXT_MAX: usize = 32;
const CELL_MAX: usize = 8;
/// The columns that cells get even if texts are cut for them.
const CELLS_MIN: usize = 16;

/// The label of the line with the disk of the node above.
pub(super) const DISK: &str = "  on disk";

/// One line of a table.
pub(super) struct Entry {
    pub(super) label: String,
    pub(super) acts: bool,
    /// `None` if the node is down.
    pub(super) row: Option<Row>,
    /// The row against which changes are marked.
    pub(super) before: Option<Row>,
    /// The durable state, which is shown in place of a row.
    pub(super) disk: Option<String>,
}

fn column<'a>(row: Option<&'a Row>, name: &str) -> Option<&'a Column> {
    row?.iter().find(|column| column.name == name)
}

impl Entry {
    fn cells(&self, name: &str) -> &[Cell] {
        column(self.row.as_ref(), name).map_or(&[], |column| &column.cells)
    }

    fn has_changed(&self, name: &str, cell: &Cell) -> bool {
        self.before.is_some()
            && !column(self.before.as_ref(), name).is_some_and(|old| old.cells.contains(cell))
    }
}

/// A table for each group, one below the other. The number of hidden nodes and the legend follow in one line.
pub(super) fn lines(
    caption: &str,
    groups: &[Vec<Entry>],
    (legend, hidden): (&str, usize),
    width: usize,
) -> Vec<Line> {
    let label = |entry: &Entry| {
        let name = Line::of(Role::Node, &entry.label).fit(LABEL_MAX, "…");
        Line::of(Role::Strong, if entry.acts { "> " } else { "  " }).joined(name)
    };
    let start = groups.iter().flatten().map(|entry| label(entry).width()).fold(caption.len(), usize::max) + 2;
    let mut all = Vec::new();
    for group in groups {
        let heading = Line::of(Role::Dim, if all.is_empty() { caption } else { "" });
        let mut lines: Vec<Line> = [heading].into_iter().chain(group.iter().map(label)).collect();
        for block in blocks(group, width.saturating_sub(start)) {
            let at = lines.iter().map(Line::width).fold(start, usize::max);
            // A column needs room for its heading, unless it is the first.
            if at > start && at + block[0].width() > width {
                break;
            }
            for (line, part) in lines.iter_mut().zip(block) {
                line.pad_to(at);
                line.append(part);
            }
        }
        for (line, entry) in lines[1..].iter_mut().zip(group).filter(|(_, entry)| entry.row.is_none()) {
            *line = label(entry);
            line.pad_to(start);
            let is_down = entry.label != DISK;
            line.push(Role::Removed, if is_down { "down" } else { "" });
            let lead = if is_down { "; on disk: " } else { "" };
            entry.disk.iter().for_each(|disk| line.push(Role::Dim, format!("{lead}{disk}")));
        }
        all.extend(lines.into_iter().map(Line::trim_end));
    }
    let more = (hidden > 0).then(|| format!("and {}", count(hidden, "more node")));
    let has_cells =
        |entry: &Entry| entry.row.iter().flat_map(|row| row.iter()).any(|it| !it.cells.is_empty());
    let legend =
        (!legend.is_empty() && groups.iter().flatten().any(has_cells)).then(|| format!("key: {legend}"));
    let last = more.into_iter().chain(legend).reduce(|more, legend| format!("{more}; {legend}"));
    all.extend(last.map(|last| Line::of(Role::Dim, format!("  {last}"))));
    all.iter().map(|line| line.clone().trim_end().fit(width, "…")).collect()
}

/// The columns that have something to show, each as a heading and a part for every entry.
fn blocks(group: &[Entry], width: usize) -> Vec<Vec<Line>> {
    let mut names: Vec<(&str, bool)> = Vec::new();
    let columns = || group.iter().flat_map(|entry| entry.row.iter().flat_map(|row| row.iter()));
    for Column { name, .. } in columns() {
        let same = || columns().filter(|other| other.name == *name);
        let has_cells = same().any(|column| !column.cells.is_empty());
        if (has_cells || same().any(|column| !column.text.is_empty())) && !names.contains(&(name, has_cells))
        {
            names.push((name, has_cells));
        }
    }
    let of_texts = names.iter().filter(|(_, has_cells)| !has_cells);
    let taken: usize =
        of_texts.filter_map(|(name, _)| texts(group, name).iter().map(Line::width).max()).sum();
    let room = width.saturating_sub(taken) / names.iter().filter(|(_, has_cells)| *has_cells).count().max(1);
    let block = |(name, has_cells): &(&str, bool)| {
        if *has_cells { cells(group, name, room.max(CELLS_MIN)) } else { texts(group, name) }
    };
    names.iter().map(block).collect()
}

fn texts(group: &[Entry], name: &str) -> Vec<Line> {
    let part = |entry: &Entry| {
        let text = |row: Option<&Row>| column(row, name).map_or(String::new(), |column| column.text.clone());
        let now = text(entry.row.as_ref());
        let is_changed = entry.before.is_some() && text(entry.before.as_ref()) != now;
        let (role, star) = if is_changed { (Role::Changed, "* ") } else { (Role::Plain, "  ") };
        let now = if is_changed && now.is_empty() { "-" } else { &now };
        Line::of(role, now).fit(TEXT_MAX, "…").with(role, star)
    };
    let heading = Line::of(Role::Dim, name).fit(TEXT_MAX, "…").with(Role::Plain, "  ");
    [heading].into_iter().chain(group.iter().map(part)).collect()
}

/// The last cells that fit, below their numbers.
fn cells(group: &[Entry], name: &str, room: usize) -> Vec<Line> {
    let all = || group.iter().flat_map(|entry| entry.cells(name));
    let text = |cell: &Cell| format!("[{}]", Line::plain(&cell.text).fit(CELL_MAX, "…").text());
    let slot = |number: u64| {
        let own = all().filter(|cell| cell.number == number).map(|cell| Line::plain(text(cell)).width());
        let has_both_signs = |entry: &Entry| {
            entry
                .cells(name)
                .iter()
                .any(|cell| cell.number == number && cell.ticked && entry.has_changed(name, cell))
        };
        own.fold(number.to_string().len() + 1, usize::max) + 1 + usize::from(group.iter().any(has_both_signs))
    };
    let heading = Line::of(Role::Dim, name).fit(TEXT_MAX, "…");
    let mut left = room.saturating_sub(heading.width() + 1);
    let numbers: BTreeSet<u64> = all().map(|cell| cell.number).collect();
    let fits = |number: &u64| left.checked_sub(slot(*number)).map(|rest| left = rest).is_some();
    let mut shown: Vec<u64> = numbers.into_iter().rev().take_while(fits).collect();
    shown.reverse();
    let (indent, mut at) = (heading.width(), heading.width());
    let is_cut = |entry: &Entry| entry.cells(name).iter().any(|cell| !shown.contains(&cell.number));
    let dots =
        |entry: &Entry| Line::of(Role::Dim, format!("{:>indent$}", if is_cut(entry) { "…" } else { "" }));
    let mut lines: Vec<Line> = [heading].into_iter().chain(group.iter().map(dots)).collect();
    for &number in &shown {
        lines.iter_mut().for_each(|line| line.pad_to(at));
        lines[0].push(Role::Dim, format!(" {number}"));
        for (line, entry) in lines[1..].iter_mut().zip(group) {
            let Some(cell) = entry.cells(name).iter().find(|cell| cell.number == number) else { continue };
            let is_changed = entry.has_changed(name, cell);
            let role = if is_changed { Role::Changed } else { Role::Plain };
            line.push_hued(role, cell.hue, text(cell));
            line.push(if is_changed { role } else { Role::Good }, if cell.ticked { "✓" } else { "" });
            line.push(role, if is_changed { "*" } else { "" });
        }
        at += slot(number);
    }
    for (line, entry) in lines[1..].iter_mut().zip(group) {
        if let Some(last) = entry.cells(name).last().filter(|last| !shown.contains(&last.number)) {
            *line = dots(entry).with(Role::Dim, format!(" ends at {}", last.number));
        }
    }
    let end = lines.iter().map(Line::width).fold(at, usize::max);
    lines.iter_mut().for_each(|line| line.pad_to(end + 1));
    lines
}
