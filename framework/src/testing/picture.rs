//! A picture of a system: a small table with a row for each node, which failures and the viewer show.

use std::fmt::{self, Display};
use std::io::Write as _;
use std::sync::Arc;

use crate::Address;
use crate::model::AnyNode;
use crate::testing::{Payload, View};

type Draw = dyn Fn(&dyn AnyNode) -> Option<Row> + Send + Sync;

/// Says how to show the nodes of a system side by side. It is only used while a trace is recorded, and decides no verdict.
///
/// ```
/// use framework::testing::picture::{Cell, Picture, Row};
///
/// # #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
/// struct Replica {
///     epoch: u64,
///     log: Vec<u64>,
/// }
///
/// let picture = Picture::of(|replica: &Replica| {
///     let cells = (1..).zip(&replica.log).map(|(index, epoch)| Cell::at(index, epoch).hue(*epoch));
///     Row::new().text("epoch", replica.epoch).cells("log", cells)
/// });
/// ```
#[derive(Clone)]
pub struct Picture {
    draw: Arc<Draw>,
    legend: &'static str,
    voters: String,
    layers: Option<&'static Layers>,
}

impl Picture {
    /// Shows the nodes of one type.
    pub fn of<N: 'static>(row: impl Fn(&N) -> Row + Send + Sync + 'static) -> Self {
        Self {
            draw: Arc::new(move |node| node.of_type().map(&row)),
            legend: "",
            voters: String::new(),
            layers: None,
        }
    }

    /// Also shows the nodes of another type. Columns with the same name are shared.
    #[must_use]
    pub fn and<N: 'static>(self, row: impl Fn(&N) -> Row + Send + Sync + 'static) -> Self {
        let (first, second) = (self.draw, Self::of(row).draw);
        Self { draw: Arc::new(move |node| first(node).or_else(|| second(node))), ..self }
    }

    /// Says in a few words what the cells mean. Of the parts between semicolons, a later one that explains a capital letter, such as
    /// `J joint`, is shown only while a cell has that letter.
    #[must_use]
    pub fn with_legend(self, legend: &'static str) -> Self {
        Self { legend, ..self }
    }

    /// The words of [`with_legend`](Self::with_legend).
    pub fn legend(&self) -> &'static str {
        self.legend
    }

    /// Names the servers that vote at first, as in `{1,2,3}`, so that a viewer can count majorities before the first change.
    #[doc(hidden)]
    #[must_use]
    pub fn with_voters(self, voters: String) -> Self {
        Self { voters, ..self }
    }

    /// The value of [`with_voters`](Self::with_voters).
    #[doc(hidden)]
    pub fn voters(&self) -> &str {
        &self.voters
    }

    /// Shows the nodes as groups of replicas, and folds the protocol that replicates them.
    #[doc(hidden)]
    #[must_use]
    pub fn with_layers(self, layers: &'static Layers) -> Self {
        Self { layers: Some(layers), ..self }
    }

    /// The value of [`with_layers`](Self::with_layers).
    #[doc(hidden)]
    pub fn layers(&self) -> Option<&'static Layers> {
        self.layers
    }

    /// The row of a node; `None` if the picture does not show its type.
    pub fn row(&self, node: &dyn AnyNode) -> Option<Row> {
        (self.draw)(node)
    }
}

impl fmt::Debug for Picture {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Picture").finish_non_exhaustive()
    }
}

/// The structure of a system in which an embedded protocol replicates the application of each group.
#[doc(hidden)]
#[derive(Debug)]
pub struct Layers {
    /// Returns the name of a node's group, if it is in one.
    pub group_of: fn(Address) -> Option<String>,
    /// The outermost variants of the embedded protocol's messages and timers.
    pub embedded: &'static [&'static str],
    /// The names of the applications' types.
    pub applications: &'static [&'static str],
    /// Lists what keeps a state from making progress, if it lasts.
    pub obstacles: fn(&View<'_>) -> Vec<Obstacle>,
}

impl Layers {
    /// The column of a row that is empty unless the node leads its group.
    pub const LEADER: &str = "leader";

    /// Returns whether a message or a timer belongs to the embedded protocol.
    pub fn embeds(&self, payload: &Payload) -> bool {
        // Formatting stops when the buffer is full, so a large message costs no more than a small one.
        let mut start = [0; 24];
        let _full = write!(&mut start[..], "{payload:?}");

        let variant = start.split(|byte| !byte.is_ascii_alphanumeric()).next();
        self.embedded.iter().any(|name| Some(name.as_bytes()) == variant)
    }
}

/// A condition that is normal for a moment, such as a lock, and explains a stall if it lasts.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The start of a sentence, such as `no group serves`.
    pub condition: String,
    /// Its end, such as `shard 3`. The obstacle lasts as long as both stay the same.
    pub object: String,
    /// Further facts of the present state; may be empty.
    pub details: String,
}

/// The columns that a picture shows of one node. A column that is empty in every row is left out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Row {
    columns: Vec<(&'static str, String, Vec<Cell>)>,
}

impl Row {
    /// The number of cells that a column keeps: its last ones.
    pub const CELLS_MAX: usize = 16;

    /// A row without columns.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a column with a short text.
    #[must_use]
    pub fn text(mut self, column: &'static str, text: impl Display) -> Self {
        self.columns.push((column, text.to_string(), Vec::new()));
        self
    }

    /// Adds a column of numbered cells in ascending order, such as a log. Cells with the same number are drawn one below the other.
    #[must_use]
    pub fn cells(mut self, column: &'static str, cells: impl IntoIterator<Item = Cell>) -> Self {
        let mut cells = Vec::from_iter(cells);
        cells.drain(..cells.len().saturating_sub(Self::CELLS_MAX));
        self.columns.push((column, String::new(), cells));
        self
    }

    /// The name, the text and the cells of each column.
    pub fn columns(&self) -> impl Iterator<Item = (&'static str, &str, &[Cell])> {
        self.columns.iter().map(|(name, text, cells)| (*name, text.as_str(), cells.as_slice()))
    }
}

/// A cell of a [`Row`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cell {
    /// Its place in the column, such as the index of an entry.
    pub number: u64,
    /// A few characters.
    pub text: String,
    /// Cells with equal hues have the same colour. The text must say the same, for readers without colours.
    pub hue: Option<u64>,
    /// Whether a tick follows it.
    pub is_ticked: bool,
}

impl Cell {
    /// A cell without colour and tick.
    pub fn at(number: u64, text: impl Display) -> Self {
        Self { number, text: text.to_string(), hue: None, is_ticked: false }
    }

    /// Gives it a colour.
    #[must_use]
    pub fn hue(self, hue: u64) -> Self {
        Self { hue: Some(hue), ..self }
    }

    /// Adds a tick if the condition holds.
    #[must_use]
    pub fn ticked(self, is_ticked: bool) -> Self {
        Self { is_ticked, ..self }
    }
}
