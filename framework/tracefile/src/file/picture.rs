//! The optional top-level field `picture`: the row of each node in the table that a lab or a model supplies.

use std::collections::BTreeMap;
use std::sync::Arc;

use framework::testing::picture;
use serde::{Deserialize, Serialize};

use super::{TraceFile, within};

/// The largest size of the field in bytes.
const PICTURE_MAX: usize = 336 << 10;
/// The largest number of columns of a row.
const COLUMNS_MAX: usize = 16;
/// The longest name, text or legend, in characters.
const TEXT_MAX: usize = 100;

/// The columns of one node; empty if the picture does not show it.
pub type Row = Arc<[Column]>;

/// One column of a node's row. It has a text or cells.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Column {
    /// Its heading.
    pub name: String,
    /// Its text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// Its cells, in ascending order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cells: Vec<Cell>,
}

/// A numbered cell, such as an entry of a log. A file has it as a list of its number, its text, its hue and whether it is ticked.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(from = "StoredCell", into = "StoredCell")]
#[non_exhaustive]
pub struct Cell {
    /// Its place in the column.
    pub number: u64,
    /// Its text.
    pub text: String,
    /// Cells with equal hues have the same colour.
    pub hue: Option<u64>,
    /// Whether a tick follows it.
    pub ticked: bool,
}

/// A long run has thousands of cells, so a file has no names for their fields.
type StoredCell = (u64, String, Option<u64>, bool);

impl From<StoredCell> for Cell {
    fn from((number, text, hue, ticked): StoredCell) -> Self {
        Self { number, text, hue, ticked }
    }
}

impl From<Cell> for StoredCell {
    fn from(cell: Cell) -> Self {
        (cell.number, cell.text, cell.hue, cell.ticked)
    }
}

impl Column {
    /// The columns of a row that a [picture](picture::Picture) has drawn.
    pub fn all_of(row: &picture::Row) -> Row {
        let cell = |cell: &picture::Cell| Cell {
            number: cell.number,
            text: cell.text.clone(),
            hue: cell.hue,
            ticked: cell.is_ticked,
        };
        let column = |(name, text, cells): (&str, &str, &[picture::Cell])| Self {
            name: name.to_owned(),
            text: text.to_owned(),
            cells: cells.iter().map(cell).collect(),
        };
        bounded(row.columns().map(column))
    }
}

/// Cuts a row to the limits.
pub(super) fn bounded(columns: impl Iterator<Item = Column>) -> Row {
    let column = |Column { name, text, cells }| {
        let cells = Vec::into_iter(cells).take(picture::Row::CELLS_MAX);
        let cells = cells.map(|cell: Cell| Cell { text: short(&cell.text), ..cell }).collect();
        Column { name: short(&name), text: short(&text), cells }
    };
    columns.take(COLUMNS_MAX).map(column).collect()
}

fn short(text: &str) -> String {
    text.chars().take(TEXT_MAX).collect()
}

/// The rows of the nodes along a trace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Pictures {
    /// The meaning of the cells; may be empty.
    pub legend: String,
    /// The nodes that vote at first, such as `{1,2,3}`; empty if that is not known.
    pub voters: String,
    /// The row of each node at the start.
    pub start: Vec<Row>,
    /// For each step, the row of its node afterwards.
    pub steps: Vec<Row>,
}

/// The rows of the table of nodes that a lab or a model supplies.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct StoredPictures {
    /// The meaning of the cells; may be empty.
    legend: String,
    /// The numbers of the servers that vote at first, such as `{1,2,3}`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    voters: String,
    /// The distinct rows. An empty one stands for a node that is not shown.
    rows: Vec<Vec<Column>>,
    /// An index into `rows` for each node at the start.
    start: Vec<usize>,
    /// An index into `rows` for each step: the row of its node afterwards.
    steps: Vec<usize>,
}

impl StoredPictures {
    pub(super) fn of(pictures: &Pictures) -> Self {
        let (mut rows, mut known) = (Vec::new(), BTreeMap::new());
        let [start, steps] = [&pictures.start, &pictures.steps].map(|list| {
            let index = |row: &Row| {
                *known.entry(row.clone()).or_insert_with(|| {
                    rows.push(row.to_vec());
                    rows.len() - 1
                })
            };
            list.iter().map(index).collect()
        });
        Self { legend: pictures.legend.clone(), voters: pictures.voters.clone(), rows, start, steps }
    }

    /// Returns exactly one row for each node and each step, whatever the file claims.
    pub(super) fn read(self, nodes: usize, steps: usize) -> Pictures {
        let rows: Vec<Row> = self.rows.into_iter().map(|row| bounded(row.into_iter())).collect();
        let all = |indexes: &[usize], count: usize| {
            let row = |place: usize| rows.get(*indexes.get(place)?).cloned();
            (0..count).map(|place| row(place).unwrap_or_default()).collect()
        };
        Pictures {
            legend: short(&self.legend),
            voters: short(&self.voters),
            start: all(&self.start, nodes),
            steps: all(&self.steps, steps),
        }
    }
}

impl TraceFile {
    /// The rows of the nodes, if the system had a picture. A malformed field counts as missing.
    pub fn pictures(&self) -> Option<Pictures> {
        let stored = self.optional.picture.clone()?;
        Some(stored.read(self.nodes.len(), self.steps.len()))
    }

    /// Replaces the [rows](Self::pictures). They are left out if they are too large.
    pub fn set_pictures(&mut self, pictures: Option<&Pictures>) {
        self.optional.picture = within(PICTURE_MAX, pictures.map(StoredPictures::of));
    }
}
