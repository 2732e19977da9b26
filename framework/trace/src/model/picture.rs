//! The picture of the system at a step: a table with a row for each node. The rows are those that the lab or the model supplied, or else
//! the fields that change in the trace.

mod disk;
mod fields;
mod groups;
mod table;
#[cfg(test)]
mod tests;

use super::Model;
use super::line::Line;
use crate::file::{Ending, Pictures, Row};
use groups::Block;
use table::{AFTERWARDS, DISK, Entry, Frame};

pub(super) use fields::Changing;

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
    /// The nodes after a step. What the step changed has a star.
    pub fn picture(&self, step: usize, room: Room) -> Vec<Line> {
        let entry = |node: usize| Entry {
            before: (self.acting(step) == Some(node)).then(|| self.row(node, step - 1)).flatten(),
            ..self.entry(node, step, step)
        };
        let caption = match self.number(step) {
            0 => "at the start".to_owned(),
            number => format!("after event {number}"),
        };
        self.tables(&caption, step, room, &|node| vec![entry(node)])
    }

    /// The nodes before a step, and below the one that acts, its row afterwards if that differs.
    pub fn picture_before(&self, step: usize, room: Room) -> Vec<Line> {
        let Some(before) = step.checked_sub(1) else { return self.picture(step, room) };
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

    /// One table for supplied rows, or one for each type of node.
    fn laid_out(&self, caption: &str, mut blocks: Vec<Block>, room: Room) -> Vec<Line> {
        if let Some(layers) = self.pictures().and(self.layers()) {
            blocks = groups::merged(blocks, &layers.groups);
        }

        let hidden = blocks.len().saturating_sub(room.nodes.max(1));
        for _ in 0..hidden {
            let spare = |block: &Block| (!block[0].acts, groups::is_of_replica(block));
            let last = (0..blocks.len()).max_by_key(|place| spare(&blocks[*place]));
            blocks.remove(last.unwrap_or_default());
        }

        let mut groups: Vec<(&str, Vec<Entry>)> = Vec::new();
        for own in blocks {
            let node = self.file.node(&own[0].label).filter(|_| self.pictures().is_none());
            let kind = node.map_or("", |node| self.type_name(node));
            match groups.iter_mut().find(|(known, _)| *known == kind) {
                Some((_, group)) => group.extend(own),
                None => groups.push((kind, own)),
            }
        }
        let groups: Vec<Vec<Entry>> = groups.into_iter().map(|(_, group)| group).collect();
        let legend = self.pictures().map_or("", |pictures| &pictures.legend);
        let frame = Frame {
            caption,
            legend,
            hidden,
            named: self.named_cells.get_or_init(|| self.cells_in_error()),
            keeps_all_cells: self.layers().is_some(),
            keeps_texts_whole: self.pictures().is_some(),
        };
        table::lines(&frame, &groups, room.width)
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
    fn pictures(&self) -> Option<&Pictures> {
        let pictures = self.pictures.get_or_init(|| self.file.pictures()).as_ref();
        pictures.filter(|pictures| pictures.start.iter().any(|row| !row.is_empty()))
    }

    /// The row of a node after a step; `None` if the node is down.
    pub(super) fn row(&self, node: usize, step: usize) -> Option<Row> {
        if !self.state(node, step).up {
            return None;
        }
        let Some(pictures) = self.pictures() else { return Some(self.changing().row(self, node, step)) };
        let known = &self.states_of[node];
        Some(match known[..known.partition_point(|own| *own <= step)].last() {
            Some(own) => pictures.steps[own - 1].clone(),
            None => pictures.start[node].clone(),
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
