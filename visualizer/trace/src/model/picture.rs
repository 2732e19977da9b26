//! The picture of the system at a step: a table with a row for each node. The rows are those that the lab or the model supplied, or else
//! the fields that change in the trace.

mod disk;
mod fields;
mod groups;
mod still;
mod table;
#[cfg(test)]
mod tests;

use super::line::Line;
use super::{Model, consensus};
use crate::file::{Ending, Pictures, Row};
use groups::Block;
use table::{AFTERWARDS, DISK, Entry, Frame, Group};

pub(super) use fields::Changing;
pub(super) use still::Measures;

/// The words before the number of a cell in an error, and the most such cells that a table keeps in sight.
const CELL_NOUNS: [&str; 3] = ["index", "entry", "slot"];
const NAMED_MAX: usize = 3;

/// The room for a picture.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Room {
    /// The number of columns.
    pub width: usize,
    /// The largest number of nodes. The one that acts is always among them.
    pub nodes: usize,
}

impl Model {
    /// The nodes before a step, and below the one that acts, its row afterwards if that differs.
    pub fn picture_before(&self, step: usize, room: Room) -> Vec<Line> {
        let Some(before) = step.checked_sub(1) else { return self.picture_after(step, room) };
        let entries = |node: usize| {
            let old = self.entry(node, before, step);
            let new = self.row(node, step);
            let after = (new != old.row).then(|| Entry {
                label: AFTERWARDS.to_owned(),
                acts: false,
                before: old.row.clone(),
                disk: new.is_none().then(|| self.disk(node, step)).flatten(),
                row: new,
            });
            [old].into_iter().chain(after).collect()
        };
        self.tables(&format!("before event {}", self.number(step)), step, room, &entries)
    }

    /// The nodes after a step, for a report. What the step changed has a star.
    pub(crate) fn picture_after(&self, step: usize, room: Room) -> Vec<Line> {
        let caption = match self.number(step) {
            0 => "at the start".to_owned(),
            number => format!("after event {number}"),
        };
        self.tables(&caption, step, room, &|node| vec![self.changed_entry(node, step)])
    }

    fn changed_entry(&self, node: usize, step: usize) -> Entry {
        let before = (self.acting(step) == Some(node)).then(|| self.row(node, step - 1)).flatten();
        Entry { before, ..self.entry(node, step, step) }
    }

    /// The nodes at the end of a stall.
    pub(crate) fn picture_at_end(&self, ending: &Ending, room: Room) -> Vec<Line> {
        let block = |node: &usize| {
            let row = ending.rows[*node].as_deref().map(Row::from);
            let is_shown = row.as_ref().map_or_else(|| self.is_pictured(*node), |row| !row.is_empty());
            let label = self.address(*node).to_owned();
            is_shown.then(|| vec![Entry { label, acts: false, row, before: None, disk: None }])
        };
        self.laid_out("at the end", self.lanes().iter().filter_map(block).collect(), room)
    }

    /// Whether the nodes have the same rows after a step as at the end of a stall.
    pub(crate) fn is_final(&self, step: usize, ending: &Ending) -> bool {
        (0..self.nodes()).all(|node| self.row(node, step).as_deref() == ending.rows[node].as_deref())
    }

    fn is_pictured(&self, node: usize) -> bool {
        match self.pictures() {
            Some(pictures) => !pictures.start[node].is_empty(),
            None => !self.changing().paths(self.type_name(node)).is_empty(),
        }
    }

    fn entry(&self, node: usize, after: usize, step: usize) -> Entry {
        let (label, acts) = (self.address(node).to_owned(), self.acting(step) == Some(node));
        let disk = (!self.state(node, after).up).then(|| self.disk(node, after)).flatten();
        Entry { label, acts, row: self.row(node, after), before: None, disk }
    }

    fn tables(
        &self,
        caption: &str,
        step: usize,
        room: Room,
        entries: &dyn Fn(usize) -> Vec<Entry>,
    ) -> Vec<Line> {
        let block = |node: usize| {
            let mut own = entries(node);
            let disk = self.disk(node, step).filter(|_| self.shows_disk(node, step));
            own.extend(disk.map(|disk| Entry {
                label: DISK.to_owned(),
                acts: false,
                row: None,
                before: None,
                disk: Some(disk),
            }));
            own
        };
        let nodes = self.lanes().iter().copied().filter(|node| self.is_pictured(*node));
        self.laid_out(caption, nodes.map(block).collect(), room)
    }

    fn laid_out(&self, caption: &str, blocks: Vec<Block>, room: Room) -> Vec<Line> {
        let (groups, hidden) = self.grouped(blocks, room);
        let frame = self.frame(caption, hidden);
        let mut lines = table::lines(&frame, &groups, room.width);
        lines.extend(table::key(&frame, &groups).map(|key| key.fit(room.width, "…")));
        lines
    }

    /// The name of the table that has a node: there is one for supplied rows, or else one for each type of node.
    fn table_of(&self, node: usize) -> &str {
        if self.pictures().is_some() { "" } else { self.type_name(node) }
    }

    /// The entries of each table, and the number of nodes that do not fit.
    fn grouped(&self, mut blocks: Vec<Block>, room: Room) -> (Vec<Group<'_>>, usize) {
        if let Some(layers) = self.pictures().and(self.layers()) {
            blocks = groups::merged(blocks, &layers.groups);
        }

        let hidden = blocks.len().saturating_sub(room.nodes.max(1));
        for _ in 0..hidden {
            let spare = |block: &Block| (!block[0].acts, groups::is_of_replica(block));
            let last = (0..blocks.len()).max_by_key(|place| spare(&blocks[*place]));
            blocks.remove(last.unwrap_or_default());
        }

        let mut groups: Vec<Group<'_>> = Vec::new();
        for own in blocks {
            let kind = self.file.node(&own[0].label).map_or("", |node| self.table_of(node));
            match groups.iter_mut().find(|(known, _)| *known == kind) {
                Some((_, group)) => group.extend(own),
                None => groups.push((kind, own)),
            }
        }
        (groups, hidden)
    }

    fn frame<'a>(&'a self, caption: &'a str, hidden: usize) -> Frame<'a> {
        let legend = self.pictures().map_or("", |pictures| &pictures.legend);
        Frame {
            caption,
            legend: if self.is_of_consensus() { consensus::legend(legend) } else { legend.to_owned() },
            has_logs: self.is_of_consensus(),
            has_rulers: false,
            spare: 0,
            hidden,
            named: self.named_cells.get_or_init(|| self.cells_in_error()),
            keeps_all_cells: self.layers().is_some(),
            keeps_texts_whole: self.pictures().is_some(),
        }
    }

    /// The numbers of the cells that the error is about, such as 4 for "committed index 4".
    fn cells_in_error(&self) -> Vec<u64> {
        let file = self.staged().file();
        let error = file.wrong_step().map_or_else(|| file.verdict.reason.clone(), |wrong| wrong.reason);
        let words = Vec::from_iter(error.split(|c: char| !c.is_alphanumeric()));
        let named = words.array_windows().filter(|[noun, _]| CELL_NOUNS.contains(noun));
        named.filter_map(|[_, number]| number.parse().ok()).take(NAMED_MAX).collect()
    }

    /// The supplied rows, unless they show no node.
    pub(super) fn pictures(&self) -> Option<&Pictures> {
        let pictures = self.pictures.get_or_init(|| self.file.pictures()).as_ref();
        pictures.filter(|pictures| pictures.start.iter().any(|row| !row.is_empty()))
    }

    /// The row of a node after a step; `None` if the node is down.
    pub(super) fn row(&self, node: usize, step: usize) -> Option<Row> {
        if !self.state(node, step).up {
            return None;
        }
        Some(self.supplied_row(node, step).map_or_else(|| self.changing().row(self, node, step), Row::clone))
    }

    /// The same if the lab or the model has supplied rows.
    pub(super) fn supplied_row(&self, node: usize, step: usize) -> Option<&Row> {
        let pictures = self.pictures().filter(|_| self.state(node, step).up)?;
        let known = &self.states_of[node];
        Some(match known[..known.partition_point(|own| *own <= step)].last() {
            Some(own) => &pictures.steps[own - 1],
            None => &pictures.start[node],
        })
    }

    /// The text of a column in the supplied row of a node after a step.
    pub(crate) fn pictured(&self, node: usize, step: usize, column: &str) -> Option<String> {
        self.pictures()?;
        self.row(node, step)?.iter().find(|it| it.name == column).map(|it| it.text.clone())
    }

    fn changing(&self) -> &Changing {
        self.changing.get_or_init(|| Changing::of(self))
    }
}
