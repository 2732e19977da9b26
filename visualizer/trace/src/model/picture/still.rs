//! The table of a viewer. It is laid out once for the whole trace, so that nothing moves from step to step.

use std::collections::{BTreeMap, BTreeSet};

use super::Room;
use super::table::{self, Entry, Frame};
use crate::file::{Cell, Column, Row};
use crate::model::Model;
use crate::model::consensus::{Counted, Tally};
use crate::model::label::abbreviations;
use crate::model::line::{Line, Role};

/// The number of steps on each side of the opening one whose fields are measured, in a trace without supplied rows.
const STEPS_MAX: usize = 250;
/// The number of cells beyond which no table has room for all.
const CELLS_MAX: usize = 48;
/// The number of rows for replicas that differ from their groups.
const REPLICAS_MAX: usize = 3;
/// The least width of the table beside the counts, and of a count.
const TABLE_MIN: usize = 34;
const COUNT_MIN: usize = 9;
/// The columns of a server with a log, the most important first.
const ORDER: [&str; 8] = ["role", "term", "snapshot", "commit", "log", "vote", "voters", "learners"];

/// The room that the rows of a trace need.
#[derive(Clone, Debug, Default)]
pub(in crate::model) struct Measures {
    /// For each table, a row with the widest text of each column and of each cell.
    widest: BTreeMap<String, Row>,
    /// The width of each column of counts.
    counts: Vec<usize>,
    /// The short name of each address.
    names: BTreeMap<String, String>,
}

impl Model {
    /// The nodes after a step. What the step changed has a star. All steps have the same columns and the same number of lines.
    pub fn picture(&self, step: usize, room: Room) -> Vec<Line> {
        let measures = self.measures.get_or_init(|| self.measure());
        let nodes = Vec::from_iter(self.lanes().iter().copied().filter(|node| self.is_pictured(*node)));
        if nodes.is_empty() {
            return Vec::new();
        }
        let for_groups =
            self.layers().map(|layers| BTreeSet::from_iter(layers.groups.values()).len() + REPLICAS_MAX);
        let room = Room { nodes: room.nodes.min(for_groups.unwrap_or(usize::MAX)), ..room };
        let (mut groups, hidden) =
            self.grouped(nodes.iter().map(|node| vec![self.changed_entry(*node, step)]).collect(), room);
        let shown =
            Vec::from_iter(groups.iter().flat_map(|(_, group)| group).map(|it| self.file().node(&it.label)));

        let longest =
            nodes.iter().map(|node| self.short_name(self.address(*node)).len()).max().unwrap_or_default();
        let indent = if self.layers().is_some() { 2 } else { 0 };
        for (kind, group) in &mut groups {
            group.iter_mut().filter(|_| self.is_of_consensus()).for_each(|entry| self.shorten(entry));
            group.push(Entry::ruler(
                longest + indent,
                measures.widest.get(*kind).cloned().unwrap_or_default(),
            ));
        }

        let for_counts: usize = measures.counts.iter().sum();
        let has_counts = for_counts > 0 && room.width >= TABLE_MIN + for_counts;
        let width = room.width - if has_counts { for_counts } else { 0 };
        // The replicas of a group have rows only while they differ.
        let spare = nodes.len().min(room.nodes).saturating_sub(shown.len());
        let frame = Frame { has_rulers: true, spare, ..self.frame("", hidden) };
        let mut lines = table::lines(&frame, &groups, width);

        if has_counts {
            let tally = self.tally(step, &|address| self.short_name(address));
            let at = lines.iter().map(Line::width).max().unwrap_or_default().min(width);
            add_counts(&mut lines, &shown, tally, at, &measures.counts);
        }
        lines.extend(self.disk_line(step));
        lines.extend(table::key(&frame, &groups).or((nodes.len() > room.nodes).then(Line::new)));
        lines.into_iter().map(|line| line.trim_end().fit(room.width, "…")).collect()
    }

    /// The name of a node in the table and in the labels of steps: `s1` for a server with a log, whose row needs the room.
    pub(in crate::model) fn short_name(&self, address: &str) -> String {
        let names = &self.measures.get_or_init(|| self.measure()).names;
        names.get(address).map_or(address, String::as_str).to_owned()
    }

    fn shorten(&self, entry: &mut Entry) {
        for row in [&mut entry.row, &mut entry.before].into_iter().flatten() {
            *row = short_row(row, &entry.label, &|address| self.short_name(address));
        }
        entry.label = self.short_name(&entry.label);
        entry.disk = None;
    }

    /// The line with the durable state of one node, in a trace about crashes.
    fn disk_line(&self, step: usize) -> Option<Line> {
        self.disk(0, step)?;
        let crashed = self.acting(step).filter(|node| !self.state(*node, step).up);
        let Some(node) = crashed.or_else(|| (0..self.nodes()).find(|node| self.shows_disk(*node, step)))
        else {
            return Some(Line::new());
        };
        Some(Line::of(
            Role::Dim,
            format!("  on disk at {}: {}", self.short_name(self.address(node)), self.disk(node, step)?),
        ))
    }

    fn measure(&self) -> Measures {
        let mut measures = Measures::default();
        let mut rows: BTreeMap<&str, BTreeSet<Row>> = BTreeMap::new();
        let opening = self.opening_step();
        let is_measured = |step: &usize| self.pictures().is_some() || step.abs_diff(opening) <= STEPS_MAX;
        let states = (1..=self.len()).filter(is_measured).filter_map(|step| Some((self.acting(step)?, step)));
        for (node, step) in (0..self.nodes()).map(|node| (node, 0)).chain(states) {
            rows.entry(self.table_of(node)).or_default().extend(self.row(node, step));
        }

        if self.is_of_consensus() {
            let addresses = (0..self.nodes()).map(|node| self.address(node).to_owned());
            measures.names = addresses.zip(abbreviations(self)).collect();

            let columns = rows.values().flatten().flat_map(|row| row.iter());
            let voters =
                BTreeSet::from_iter(columns.filter(|it| it.name == "voters").map(|it| it.text.as_str()));
            for sets in voters.into_iter().filter_map(|voters| self.voter_sets(voters)) {
                measures.counts.resize(measures.counts.len().max(sets.len()), 0);
                for (width, (name, _)) in measures.counts.iter_mut().zip(sets) {
                    *width = (name.len().max(COUNT_MIN) + 2).max(*width);
                }
            }
        }

        for (kind, rows) in rows {
            let name = |address: &str| measures.names.get(address).map_or(address, String::as_str).to_owned();
            let rows = rows
                .iter()
                .map(|row| if self.is_of_consensus() { short_row(row, "", &name) } else { row.clone() });
            measures.widest.insert(kind.to_owned(), widest(rows));
        }
        measures
    }
}

/// The row of the server at an address in less room. Its role says whether it is a learner, since that column seldom fits.
fn short_row(row: &Row, address: &str, name: &dyn Fn(&str) -> String) -> Row {
    let learners = row.iter().filter(|column| column.name == "learners");
    let mut numbers = learners.flat_map(|column| column.text.split(['{', ',', '}']));
    let is_learner = numbers.any(|number| address.strip_prefix("server") == Some(number));

    let mut columns = row.to_vec();
    columns.sort_by_key(|column| ORDER.iter().position(|name| *name == column.name).unwrap_or(ORDER.len()));
    for column in &mut columns {
        match column.name.as_str() {
            "role" if is_learner && column.text == "follower" => column.text = "learner".to_owned(),
            "vote" => column.text = name(&column.text),
            "snapshot" if let Some((index, _)) = column.text.split_once(',') => {
                column.text = index.to_owned()
            }
            _ => {}
        }
    }
    columns.into()
}

fn widest(rows: impl Iterator<Item = Row>) -> Row {
    let longer = |a: &str, b: &str| a.chars().count() > b.chars().count();
    let mut columns: Vec<(Column, BTreeMap<u64, Cell>)> = Vec::new();
    for row in rows {
        for column in row.iter() {
            let place =
                columns.iter().position(|(known, _)| known.name == column.name).unwrap_or_else(|| {
                    columns.push((column.clone(), BTreeMap::new()));
                    columns.len() - 1
                });
            let (known, cells) = &mut columns[place];
            if longer(&column.text, &known.text) {
                known.text.clone_from(&column.text);
            }
            for cell in &column.cells {
                let known = cells.entry(cell.number).or_insert_with(|| cell.clone());
                known.ticked |= cell.ticked;
                if longer(&cell.text, &known.text) {
                    known.text.clone_from(&cell.text);
                }
            }
        }
    }

    let whole = |(mut column, cells): (Column, BTreeMap<u64, Cell>)| {
        column.cells = cells.into_values().take(CELLS_MAX).collect();
        column
    };
    columns.into_iter().map(whole).collect()
}

/// Adds a column for each set of voters from column `at` on, and a line with the sums. `shown` has the node of each line below the first.
fn add_counts(
    lines: &mut Vec<Line>,
    shown: &[Option<usize>],
    tally: Option<Tally>,
    mut at: usize,
    widths: &[usize],
) {
    let Some(tally) = tally else { return lines.push(Line::new()) };
    let subject = Line::of(Role::Dim, format!("{}: ", tally.subject));
    let mut sums =
        Line::plain(" ".repeat((at + 1).saturating_sub(subject.width()))).joined(subject.fit(at + 1, "…"));

    let (yes, no) = if tally.kind == Counted::Votes { ("voted", "no vote") } else { ("acked", "no ack") };
    for (set, width) in tally.sets.iter().zip(widths) {
        lines.iter_mut().chain([&mut sums]).for_each(|line| line.pad_to(at + 2));
        lines[0].push(Role::Dim, &set.name);
        for (line, node) in lines[1..].iter_mut().zip(shown) {
            match set.members.iter().find(|(member, _)| Some(*member) == *node) {
                Some((member, Some(true))) if *member == tally.counter => line.push(Role::Good, "itself"),
                Some((_, Some(true))) => line.push(Role::Good, yes),
                Some((_, Some(false))) => line.push(Role::Plain, no),
                Some((_, None)) => line.push(Role::Plain, "?"),
                None => {}
            }
        }

        let (count, is_majority) = set.count();
        let (role, sign) = match is_majority {
            _ if tally.kind == Counted::OlderAcks => (Role::Plain, ""),
            Some(true) => (Role::Good, "✓"),
            Some(false) => (Role::Bad, "✗"),
            None => (Role::Plain, "?"),
        };
        sums.push(role, format!("{count} of {} {sign}", set.members.len()));
        at += width;
    }
    lines.push(sums);
}
