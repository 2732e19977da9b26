//! Lays the rows of nodes out as a table of a given width.

use std::collections::BTreeSet;

use crate::file::{Cell, Column, Row};
use crate::model::label::count;
use crate::model::line::{Line, Role};

/// The longest name of a node, and the longest text of a column and of a cell.
const LABEL_MAX: usize = 20;
const TEXT_MAX: usize = 32;
const CELL_MAX: usize = 8;
/// The columns that cells get even if texts have to give way for them.
const CELLS_MIN: usize = 18;

/// The label of the line with the disk of the node above.
pub(super) const DISK: &str = "  on disk";

/// The label of the line with the later row of the node above.
pub(super) const AFTERWARDS: &str = "  afterwards";

/// All of a table but its rows.
pub(super) struct Frame<'a> {
    pub(super) caption: &'a str,
    pub(super) legend: &'a str,
    /// The number of nodes that are left out.
    pub(super) hidden: usize,
    /// The numbers of the cells that are shown before any other.
    pub(super) named: &'a [u64],
    /// Whether a text that does not fit moves below the table. A part of `{1,2}→{2,3}` would read as another value.
    pub(super) keeps_texts_whole: bool,
    /// Whether texts give way for all cells. The last entries of a log say most, but no shard matters less than another.
    pub(super) keeps_all_cells: bool,
}

/// A column that has something to show.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Heading<'a> {
    name: &'a str,
    has_cells: bool,
}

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
    fn text(&self, name: &str) -> &str {
        column(self.row.as_ref(), name).map_or("", |column| &column.text)
    }

    fn cells(&self, name: &str) -> &[Cell] {
        column(self.row.as_ref(), name).map_or(&[], |column| &column.cells)
    }

    fn has_changed(&self, name: &str, cell: &Cell) -> bool {
        // A tick that moves on changes only the cell that gets it.
        let is_same = |old: &Cell| {
            (old.number, &old.text, old.hue) == (cell.number, &cell.text, cell.hue)
                && (old.ticked || !cell.ticked)
        };
        let old = column(self.before.as_ref(), name).map_or(&[][..], |old| &old.cells);
        self.before.is_some() && !old.iter().any(is_same)
    }
}

/// A table for each group, one below the other. The number of hidden nodes and the legend follow in one line.
pub(super) fn lines(frame: &Frame<'_>, groups: &[Vec<Entry>], width: usize) -> Vec<Line> {
    let Frame { caption, hidden, .. } = *frame;
    let label = |entry: &Entry| {
        let name = Line::of(Role::Node, &entry.label).fit(LABEL_MAX, "…");
        Line::of(Role::Strong, if entry.acts { "> " } else { "  " }).joined(name)
    };
    let start = groups.iter().flatten().map(|entry| label(entry).width()).fold(caption.len(), usize::max) + 2;
    let mut all = Vec::new();
    for group in groups {
        let heading = Line::of(Role::Dim, if all.is_empty() { caption } else { "" });
        let mut lines: Vec<Line> = [heading].into_iter().chain(group.iter().map(label)).collect();

        // The padding of the last column needs no room.
        let room = (width + 1).saturating_sub(start);
        let mut headings = headings(group);
        let below =
            if frame.keeps_texts_whole { overflow(frame, group, &mut headings, room) } else { Vec::new() };
        for block in blocks(group, &headings, frame.named, room) {
            let at = lines.iter().map(Line::width).fold(start, usize::max);
            // A column needs room for its heading, unless it is the first.
            if at > start && at + block[0].width() > width + 1 {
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
        all.extend(below.iter().flat_map(|name| listed(group, name, width)));
    }
    let more = (hidden > 0).then(|| format!("and {}", count(hidden, "more node")));
    let legend = key(frame.legend, groups);
    let last = more.into_iter().chain(legend).reduce(|more, legend| format!("{more}; {legend}"));
    all.extend(last.map(|last| Line::of(Role::Dim, format!("  {last}"))));
    all.iter().map(|line| line.clone().trim_end().fit(width, "…")).collect()
}

/// The legend without the letters that no cell has; `None` if there are no cells.
fn key(legend: &str, groups: &[Vec<Entry>]) -> Option<String> {
    let columns = groups.iter().flatten().flat_map(|entry| entry.row.iter().flat_map(|row| row.iter()));
    let cells = Vec::from_iter(columns.flat_map(|column| &column.cells));
    let is_needed = |(place, part): &(usize, &str)| match part.as_bytes() {
        [letter @ b'A'..=b'Z', b' ', ..] if *place > 0 => {
            cells.iter().any(|cell| cell.text.as_bytes().contains(letter))
        }
        _ => true,
    };

    let parts = Vec::from_iter(legend.split("; ").enumerate().filter(is_needed).map(|(_, part)| part));
    (!legend.is_empty() && !cells.is_empty()).then(|| format!("key: {}", parts.join("; ")))
}

fn headings(group: &[Entry]) -> Vec<Heading<'_>> {
    let mut headings = Vec::new();
    let columns = || group.iter().flat_map(|entry| entry.row.iter().flat_map(|row| row.iter()));
    for Column { name, .. } in columns() {
        let same = || columns().filter(|other| other.name == *name);
        let heading = Heading { name, has_cells: same().any(|column| !column.cells.is_empty()) };
        if (heading.has_cells || same().any(|column| !column.text.is_empty())) && !headings.contains(&heading)
        {
            headings.push(heading);
        }
    }
    headings
}

fn widest(lines: &[Line]) -> usize {
    lines.iter().map(Line::width).max().unwrap_or_default()
}

/// Removes the columns of texts that would be cut, the last ones first, and returns their names.
fn overflow<'a>(
    frame: &Frame<'_>,
    group: &[Entry],
    headings: &mut Vec<Heading<'a>>,
    room: usize,
) -> Vec<&'a str> {
    let is_long = |name| group.iter().any(|entry| Line::plain(entry.text(name)).width() > TEXT_MAX);
    let mut below = Vec::from_iter(headings.extract_if(.., |it| !it.has_cells && is_long(it.name)));

    let for_cells = if frame.keeps_all_cells { room } else { CELLS_MIN };
    let least = |heading: &Heading<'_>| match heading.has_cells {
        true => widest(&cells(group, heading.name, &[], usize::MAX)).min(for_cells),
        false => widest(&texts(group, heading.name)),
    };
    while headings.iter().map(least).sum::<usize>() > room
        && let Some(last) = headings.iter().rposition(|heading| !heading.has_cells)
    {
        below.insert(0, headings.remove(last));
    }
    below.iter().map(|heading| heading.name).collect()
}

/// A column below the table: `voters: {1,2} at server1; {1,2}→{2,3} at server2, server3`.
fn listed(group: &[Entry], name: &str, width: usize) -> Vec<Line> {
    let mut owners: Vec<(&str, Vec<String>)> = Vec::new();
    for (place, entry) in group.iter().enumerate().filter(|(_, entry)| entry.row.is_some()) {
        let text = entry.text(name);
        let owner = match group[..place].last().filter(|_| entry.label == AFTERWARDS) {
            Some(earlier) if earlier.text(name) == text => continue,
            Some(earlier) => format!("{} afterwards", earlier.label.trim_start()),
            None if text.is_empty() => continue,
            None => entry.label.trim_start().to_owned(),
        };
        match owners.iter_mut().find(|(known, _)| *known == text) {
            Some((_, nodes)) => nodes.push(owner),
            None => owners.push((text, vec![owner])),
        }
    }

    let mut lines = Vec::new();
    let mut line = Line::of(Role::Dim, format!("  {name}:"));
    for (place, (text, nodes)) in owners.iter().enumerate() {
        let text = if text.is_empty() { "none" } else { text };
        let end = if place + 1 < owners.len() { ";" } else { "" };
        let part = Line::plain(format!(" {text}")).with(Role::Dim, format!(" at {}{end}", nodes.join(", ")));
        if place > 0 && line.width() + part.width() > width {
            lines.push(std::mem::replace(&mut line, Line::plain("   ")));
        }
        line.append(part);
    }
    lines.push(line);
    lines
}

/// The columns, each as a heading and a part for every entry.
fn blocks(group: &[Entry], headings: &[Heading<'_>], named: &[u64], width: usize) -> Vec<Vec<Line>> {
    let of_texts = headings.iter().filter(|heading| !heading.has_cells);
    let taken: usize = of_texts.map(|heading| widest(&texts(group, heading.name))).sum();
    let room =
        width.saturating_sub(taken) / headings.iter().filter(|heading| heading.has_cells).count().max(1);
    let block = |Heading { name, has_cells }: &Heading<'_>| {
        if *has_cells { cells(group, name, named, room.max(CELLS_MIN)) } else { texts(group, name) }
    };
    headings.iter().map(block).collect()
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

/// The cells that fit, below their numbers: the `named` ones, and then the last ones.
fn cells(group: &[Entry], name: &str, named: &[u64], room: usize) -> Vec<Line> {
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
    if numbers.iter().map(|number| slot(*number)).sum::<usize>() > left {
        // Dots may follow each named cell.
        left = left.saturating_sub(numbers.iter().rev().skip(1).filter(|it| named.contains(it)).count());
    }
    let fits = |number: &u64| left.checked_sub(slot(*number)).map(|rest| left = rest).is_some();
    let (first, others): (Vec<u64>, Vec<u64>) =
        numbers.iter().rev().partition(|number| named.contains(number));
    let shown: BTreeSet<u64> = first.into_iter().chain(others).take_while(fits).collect();
    let has_gap = |number: u64| numbers.range(number..).nth(1).is_some_and(|next| !shown.contains(next));

    let (indent, mut at) = (heading.width(), heading.width());
    let is_cut = |entry: &Entry| entry.cells(name).first().is_some_and(|cell| !shown.contains(&cell.number));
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

            let next = entry.cells(name).iter().find(|cell| cell.number > number);
            line.push(
                Role::Dim,
                if next.is_some_and(|next| !shown.contains(&next.number)) { "…" } else { "" },
            );
        }
        at += slot(number) + usize::from(has_gap(number));
    }
    let is_hidden = |entry: &Entry| entry.cells(name).iter().all(|cell| !shown.contains(&cell.number));
    for (line, entry) in lines[1..].iter_mut().zip(group) {
        if let Some(last) = entry.cells(name).last().filter(|_| is_hidden(entry)) {
            *line = dots(entry).with(Role::Dim, format!(" ends at {}", last.number));
        }
    }
    let end = lines.iter().map(Line::width).fold(at, usize::max);
    lines.iter_mut().for_each(|line| line.pad_to(end + 1));
    lines
}
