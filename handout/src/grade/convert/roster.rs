//! Converts `roster.json`: the last export, the scale, and the grades that were written.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Result;
use serde::Deserialize;
use toml_edit::DocumentMut;

use super::marks;
use super::reports::Reports;
use crate::grade::folder::GRADEBOOK;
use crate::grade::roster::Roster;
use crate::grade::roster::added::Added;
use crate::grade::roster::history::normal;
use crate::grade::roster::kept::Kept;

/// Grades by the students' keys.
type Cells = BTreeMap<String, String>;

#[derive(Deserialize)]
struct OldRoster {
    text: String,
    column: Option<String>,
    out_of: Option<f64>,
    history: Option<OldHistory>,
    #[serde(default)]
    added: Added,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct OldHistory {
    heading: String,
    /// The oldest first.
    books: Vec<Cells>,
    /// The cells of the last export that were the grader's own.
    replaceable: Cells,
    /// The grades that people gave.
    typed: Cells,
}

pub(super) struct Converted {
    pub(super) new: Roster,
    out_of: Option<f64>,
}

/// The gradebook's points for one point of the tests.
pub(super) struct Scales {
    pub(super) old: f64,
    pub(super) new: f64,
    /// The maximum of the tests, if only a later export will give the scale.
    pub(super) of: Option<f64>,
    /// The maximum that `marks.toml` has to state, because the export has another or none.
    pub(super) out_of: Option<f64>,
}

impl Scales {
    /// `all` is the maximum of the tests.
    pub(super) fn of(roster: Option<&Converted>, marks: &DocumentMut, all: f64) -> Self {
        let (out_of, stated) = roster.map_or((None, None), |roster| (roster.out_of, roster.new.kept.maximum));
        let keeps_points = marks::reasons(marks).any(|reason| reason.starts_with("the roster's maximum"));
        let wanted = out_of.or(keeps_points.then_some(all));

        let scale = |most: Option<f64>| most.filter(|_| all > 0.0).map_or(1.0, |most| most / all);
        Self {
            old: scale(out_of),
            new: scale(wanted.or(stated)),
            of: wanted.or(stated).is_none().then_some(all),
            out_of: wanted.filter(|most| Some(*most) != stated),
        }
    }
}

pub(super) fn convert(old: &Path, reports: &Reports) -> Result<Option<Converted>> {
    let Some(OldRoster { text, column, out_of, history, added }) = super::read(old, "roster.json")? else {
        return Ok(None);
    };
    let heading = history.as_ref().map(|history| history.heading.clone());
    let kept = Kept { text, added, heading, column: column.clone(), ..Kept::default() };

    // Without `--column`, the releases added a column to an export with several assignments.
    let added_column =
        || Roster::new(Kept { column: Some("Points".to_owned()), ..kept.clone() }, Some("Points"));
    let mut roster = Roster::new(kept.clone(), column.as_deref()).or_else(|_| added_column())?;
    let history = history.unwrap_or_else(|| OldHistory {
        books: vec![last_gradebook(old, &roster, reports)],
        ..OldHistory::default()
    });

    let exported =
        Cells::from_iter(roster.cells().into_iter().filter_map(|(key, cell)| Some((key, normal(cell?)))));
    for key in BTreeSet::from_iter(history.books.iter().flat_map(Cells::keys)) {
        // An older grade of the grader's that it no longer took for its own was restored by a person.
        let restored = exported.get(key).filter(|cell| history.replaceable.get(key) != Some(cell));
        let last = history.books.last().and_then(|book| book.get(key));
        for grade in history
            .books
            .iter()
            .filter_map(|book| book.get(key))
            .filter(|grade| Some(*grade) != restored)
            .chain(last)
        {
            roster.kept.history.note_written(key.clone(), grade.clone());
        }
    }

    roster.note_platform_grades();
    roster.kept.history.platform.extend(history.typed);
    Ok(Some(Converted { new: roster, out_of }))
}

/// Returns the grades that the oldest releases wrote, which only their reports show. Those have all students, in the roster's order.
fn last_gradebook(old: &Path, roster: &Roster, reports: &Reports) -> Cells {
    let text = host::read_text(old.join(GRADEBOOK)).unwrap_or_default();
    let kept = Kept {
        text,
        heading: roster.kept.heading.clone(),
        column: roster.kept.column.clone(),
        ..Kept::default()
    };
    let Ok(book) = Roster::new(kept, roster.kept.column.as_deref()) else { return Cells::new() };

    let cells = book.cells();
    let written = |(at, row): (usize, usize)| {
        let key = roster.key(row);
        let is_computed = reports.students.get(at).is_none_or(|line| line.points.is_some());
        cells.get(&key).copied().flatten().filter(|_| is_computed).map(|cell| (key, normal(cell)))
    };
    roster.table.enrolled().enumerate().filter_map(written).collect()
}
