//! Lays the rows of nodes out as a table of a given width.

use std::collections::{BTreeMap, BTreeSet};

use crate::file::{Cell, Column, Row};
use crate::model::consensus::Server;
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
    pub(super) legend: String,
    /// Whether the rows are those of servers with logs, whose uncommitted entries get round brackets.
    pub(super) has_logs: bool,
    /// Whether each group ends with a [ruler](Entry::ruler).
    pub(super) has_rulers: bool,
    /// With rulers, the number of lines that other steps may need for further rows.
    pub(super) spare: usize,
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

/// The name and the lines of one table.
pub(super) type Group<'a> = (&'a str, Vec<Entry>);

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

/// The last index that a row shows as committed.
fn commit(row: Option<&Row>) -> u64 {
    row.and_then(|row| Server::of(row)).map_or(0, |server| server.commit)
}

impl Entry {
    /// A line that takes room but is not shown. With the widest values of a trace, it makes all steps have the same columns.
    pub(super) fn ruler(label_width: usize, row: Row) -> Self {
        Self {
            label: "-".repeat(label_width),
            acts: false,
            row: Some(row),
            before: Some(Row::default()),
            disk: None,
        }
    }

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

/// A table for each group, one below the other.
pub(super) fn lines(frame: &Frame<'_>, groups: &[Group<'_>], width: usize) -> Vec<Line> {
    let label = |entry: &Entry| {
        let name = Line::of(Role::Node, &entry.label).fit(LABEL_MAX, "…");
        Line::of(Role::Strong, if entry.acts { "> " } else { "  " }).joined(name)
    };
    let entries = groups.iter().flat_map(|(_, group)| group);
    let start = entries.map(|entry| label(entry).width()).fold(frame.caption.len(), usize::max) + 2;
    let mut all = Vec::new();
    let mut spare = frame.spare;
    for (_, group) in groups {
        let heading = Line::of(Role::Dim, if all.is_empty() { frame.caption } else { "" });
        let mut lines: Vec<Line> = [heading].into_iter().chain(group.iter().map(label)).collect();

        // The padding of the last column needs no room.
        let room = (width + 1).saturating_sub(start);
        let mut headings = headings(group);
        let below =
            if frame.keeps_texts_whole { overflow(frame, group, &mut headings, room) } else { Vec::new() };
        for block in blocks(frame, group, &headings, room) {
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

        let end = lines.iter().map(Line::width).max().unwrap_or_default().min(width);
        for (line, entry) in lines[1..].iter_mut().zip(group).filter(|(_, entry)| entry.row.is_none()) {
            *line = label(entry);
            line.pad_to(start);
            let is_down = entry.label != DISK;
            line.push(Role::Removed, if is_down { "down" } else { "" });
            let lead = if is_down { "; on disk: " } else { "" };
            entry.disk.iter().for_each(|disk| line.push(Role::Dim, format!("{lead}{disk}")));
        }

        let shown = &group[..group.len() - usize::from(frame.has_rulers)];
        lines.truncate(shown.len() + 1);
        for line in &mut lines {
            *line = line.clone().trim_end();
        }
        if frame.has_rulers && frame.has_logs {
            // The counts of voters follow at one place, and stand for the columns that do not fit.
            lines.iter_mut().for_each(|line| *line = line.fit(end, "…"));
            lines[0].pad_to(end);
        } else {
            for name in below {
                let mut listed = listed(shown, name, width);
                if frame.has_rulers {
                    listed.resize(1 + std::mem::take(&mut spare), Line::new());
                }
                lines.extend(listed);
            }
        }
        all.extend(lines);
    }
    all.resize(all.len() + spare, Line::new());
    all.iter().map(|line| line.fit(width, "…")).collect()
}

/// The line with the number of hidden nodes and the legend, without the letters that no cell has.
pub(super) fn key(frame: &Frame<'_>, groups: &[Group<'_>]) -> Option<Line> {
    let rows = groups.iter().flat_map(|(_, group)| group).filter_map(|entry| entry.row.as_ref());
    let columns = Vec::from_iter(rows.flat_map(|row| row.iter()));
    let cells = Vec::from_iter(columns.iter().flat_map(|column| &column.cells));
    let has_tick = frame.has_logs && columns.iter().any(|column| column.text.contains('✓'));
    let is_needed = |(place, part): &(usize, &str)| match part.as_bytes() {
        [letter @ b'A'..=b'Z', b' ', ..] if *place > 0 => {
            cells.iter().any(|cell| cell.text.as_bytes().contains(letter))
        }
        _ if frame.has_logs && part.starts_with('✓') => has_tick,
        _ => true,
    };
    let parts = Vec::from_iter(frame.legend.split("; ").enumerate().filter(is_needed).map(|(_, part)| part));
    let legend = (!frame.legend.is_empty() && (has_tick || !cells.is_empty()))
        .then(|| format!("key: {}", parts.join("; ")));

    let more = (frame.hidden > 0).then(|| format!("and {}", count(frame.hidden, "more node")));
    let text = more.into_iter().chain(legend).reduce(|more, legend| format!("{more}; {legend}"))?;
    Some(Line::of(Role::Dim, format!("  {text}")))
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

    let for_cells = match (frame.keeps_all_cells, frame.has_rulers && frame.has_logs) {
        (true, _) => room,
        (false, true) => room * 3 / 5,
        (false, false) => CELLS_MIN,
    };
    let least = |heading: &Heading<'_>| match heading.has_cells {
        true => widest(&cells(frame, group, heading.name, usize::MAX)).min(for_cells),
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
        let mut parts = Vec::from_iter(format!(" {text}").split_inclusive(", ").map(Line::plain));
        parts
            .last_mut()
            .into_iter()
            .for_each(|last| last.push(Role::Dim, format!(" at {}{end}", nodes.join(", "))));
        for (number, part) in parts.into_iter().enumerate() {
            if place + number > 0 && line.width() + part.width() > width {
                let indent = Line::plain(if number == 0 { "   " } else { "    " });
                lines.push(std::mem::replace(&mut line, indent).trim_end());
            }
            line.append(part);
        }
    }
    lines.push(line);
    lines
}

/// The columns, each as a heading and a part for every entry.
fn blocks(frame: &Frame<'_>, group: &[Entry], headings: &[Heading<'_>], width: usize) -> Vec<Vec<Line>> {
    let of_texts = headings.iter().filter(|heading| !heading.has_cells);
    let taken: usize = of_texts.map(|heading| widest(&texts(group, heading.name))).sum();
    let room =
        width.saturating_sub(taken) / headings.iter().filter(|heading| heading.has_cells).count().max(1);
    let block = |Heading { name, has_cells }: &Heading<'_>| {
        if *has_cells { cells(frame, group, name, room.max(CELLS_MIN)) } else { texts(group, name) }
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

/// The cells that fit, below their numbers: the named ones, and then the last ones.
fn cells(frame: &Frame<'_>, group: &[Entry], name: &str, room: usize) -> Vec<Line> {
    let named = frame.named;
    let text = |cell: &Cell| Line::plain(&cell.text).fit(CELL_MAX, "…");
    let mut slots: BTreeMap<u64, usize> = BTreeMap::new();
    for entry in group {
        for cell in entry.cells(name) {
            let has_both_signs = !frame.has_logs && cell.ticked && entry.has_changed(name, cell);
            let own = (text(cell).width() + 2).max(cell.number.to_string().len() + 1) + 1;
            let slot = slots.entry(cell.number).or_default();
            *slot = (own + usize::from(has_both_signs)).max(*slot);
        }
    }
    let slot = |number: u64| slots[&number];

    let heading = Line::of(Role::Dim, name).fit(TEXT_MAX, "…");
    let mut left = room.saturating_sub(heading.width() + 1);
    let mut numbers: BTreeSet<u64> = slots.keys().copied().collect();
    let is_crowded = slots.values().sum::<usize>() > left;
    if is_crowded {
        // Then the cells of other steps give way.
        let shown = &group[..group.len() - usize::from(frame.has_rulers)];
        numbers = shown.iter().flat_map(|entry| entry.cells(name)).map(|cell| cell.number).collect();
    }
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
            let is_open = frame.has_logs && number > commit(entry.row.as_ref());
            let was_open = frame.has_logs && entry.before.is_some() && number > commit(entry.before.as_ref());
            let is_changed = entry.has_changed(name, cell) || was_open && !is_open;
            let role = if is_changed { Role::Changed } else { Role::Plain };

            let text = text(cell).text();
            line.push_hued(role, cell.hue, if is_open { format!("({text})") } else { format!("[{text}]") });
            line.push(
                if is_changed { role } else { Role::Good },
                if cell.ticked && !frame.has_logs { "✓" } else { "" },
            );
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
    let least = if is_crowded && frame.has_rulers { room - 1 } else { at };
    let end =
        lines[..lines.len() - usize::from(frame.has_rulers)].iter().map(Line::width).fold(least, usize::max);
    lines.iter_mut().for_each(|line| *line = line.fit(end, ""));
    lines.iter_mut().for_each(|line| line.pad_to(end + 1));
    lines
}
