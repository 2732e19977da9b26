//! Reads a table of servers that elect a leader and replicate its log, as Raft's do: what a step changes, what a reply means, and who counts
//! towards a majority.
//!
//! Messages are a solution's own, so their meaning comes from the rows of their senders. A reply acknowledges as much of the leader's log as
//! its sender had. Fields with usual names, such as `success` and `match_index`, say more exactly.

mod changes;
mod replies;
mod tally;

use super::Model;
use crate::file::{Cell, Column, Row};

pub(super) use changes::Told;
pub(super) use replies::Reply;
pub(super) use tally::{Counted, Tally};

/// The columns that such a table has had in every release, and the words of its legend for a tick.
const COLUMNS: [&str; 4] = ["role", "term", "vote", "log"];
const TICK: &str = "commit index";

/// The row of a server that is up.
#[derive(Clone, Copy)]
pub(super) struct Server<'a> {
    role: &'a str,
    term: u64,
    vote: &'a str,
    pub(super) commit: u64,
    /// The last index in its snapshot, or 0.
    snapshot: u64,
    /// Its last entries.
    log: &'a [Cell],
    /// `{1,2}` or `{1,2}→{2,3}`; empty until its log has a configuration.
    voters: &'a str,
    learners: &'a str,
}

impl<'a> Server<'a> {
    pub(super) fn of(row: &'a [Column]) -> Option<Self> {
        let column = |name: &str| row.iter().find(|column| column.name == name);
        let text = |name: &str| column(name).map_or("", |column| column.text.as_str());
        let log = column("log")?.cells.as_slice();

        let snapshot = text("snapshot").split([' ', ',']).find_map(|word| word.parse().ok()).unwrap_or(0);
        let commit = match log.iter().find(|cell| cell.ticked) {
            Some(cell) => cell.number,
            None if text("snapshot").ends_with('✓') => snapshot,
            None => text("commit").parse().unwrap_or(0),
        };

        Some(Self {
            role: text("role"),
            term: text("term").parse().ok()?,
            vote: text("vote"),
            commit,
            snapshot,
            log,
            voters: text("voters"),
            learners: text("learners"),
        })
    }

    fn leads(&self) -> bool {
        self.role == "leader"
    }

    fn is_candidate(&self) -> bool {
        self.role == "candidate"
    }

    fn last_index(&self) -> u64 {
        self.log.last().map_or(self.snapshot, |cell| cell.number)
    }

    /// Whether it has an entry of the same term at the index of a cell. The hue of a cell is its term.
    fn has(&self, other: &Cell) -> bool {
        self.log.iter().any(|cell| (cell.number, cell.hue) == (other.number, other.hue))
    }

    /// The last index up to which it has the log of another server.
    fn shares(&self, other: &Self) -> u64 {
        let common = other.log.iter().rfind(|cell| self.has(cell)).map_or(0, |cell| cell.number);
        common.max(self.commit.max(self.snapshot).min(other.last_index()))
    }
}

impl Model {
    /// Whether the table is one of [`Server`]s.
    pub(super) fn is_of_consensus(&self) -> bool {
        *self.is_of_consensus.get_or_init(|| {
            let has_columns =
                |row: &Row| COLUMNS.iter().all(|name| row.iter().any(|column| column.name == *name));
            self.pictures().is_some_and(|pictures| {
                pictures.legend.contains(TICK) && pictures.start.iter().any(has_columns)
            })
        })
    }

    /// The row of a node after a step, if it is such a server and is up.
    fn server(&self, node: usize, step: usize) -> Option<Server<'_>> {
        Server::of(self.supplied_row(node, step).filter(|_| self.is_of_consensus())?)
    }
}

/// Returns the legend for a table that shows by its brackets which entries are committed.
pub(super) fn legend(stored: &str) -> String {
    let letters = stored.split("; ").filter(|part| part.starts_with(|c: char| c.is_ascii_uppercase()));
    Vec::from_iter(["(n) term n", "[n] committed", "✓ committed"].into_iter().chain(letters)).join("; ")
}
