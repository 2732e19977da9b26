//! Keeps the roster in the grading folder, and updates it from a new export.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail, ensure};
use serde::{Deserialize, Serialize};

use super::added::Added;
use super::column::{self, Column};
use super::history::History;
use super::table::{Table, number};
use super::{Roster, maximum_cell};
use crate::grade::folder::Folder;
use crate::grade::store::stored;

const FILE: &str = "roster.json";

/// The largest export.
const MOST_BYTES: u64 = 32 << 20;

/// The contents of [`FILE`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Kept {
    /// The latest export.
    pub(crate) text: String,
    pub(crate) added: Added,
    /// The heading of the column for the grades, and the setting that chose it.
    pub(crate) heading: Option<String>,
    pub(crate) column: Option<String>,
    /// The last maximum that an export stated for that column.
    pub(crate) maximum: Option<f64>,
    pub(crate) history: History,
    /// The histories of the columns that were chosen before, by heading.
    pub(crate) other_columns: BTreeMap<String, History>,
}

impl Kept {
    /// Returns the column that was filled before, unless the setting names another.
    pub(super) fn choose_column(&mut self, table: &Table, named: Option<&str>) -> Result<Column> {
        let before = self.heading.as_ref().and_then(|heading| column::find_again(table, heading));
        let is_renamed = named != self.column.as_deref();
        self.column = named.map(str::to_owned);
        if let Some(at) = before.filter(|_| !is_renamed) {
            return Ok(Column::At(at));
        }

        let found = column::find(table, named)?;
        let was_assignment = self.heading.as_deref().and_then(column::assignment).is_some();
        match (&found, &self.heading) {
            (Column::New(Some(question)), _) if named.is_none() || is_renamed => bail!("{question}"),
            (Column::At(at), Some(heading)) if !is_renamed => ensure!(
                !was_assignment || column::assignment(&table.header[*at]).is_none(),
                "it lacks the column `{heading}`, which was filled before; `--column` names another"
            ),
            // An assignment that is gone may be this one under a new name.
            (Column::At(at), Some(heading)) if before.map_or(!was_assignment, |before| before != *at) => {
                let history = self.other_columns.remove(&table.header[*at]).unwrap_or_default();
                self.other_columns.insert(heading.clone(), std::mem::replace(&mut self.history, history));
                self.maximum = None;
            }
            _ => {}
        }
        Ok(found)
    }
}

impl Roster {
    /// Reads the roster of a folder, which may have none, and updates it from an export. `named` is the setting `column`.
    pub(crate) fn read(folder: &Folder, export: Option<&Path>, named: Option<&str>) -> Result<Option<Self>> {
        let mut kept: Option<Kept> = stored::read_if_present(&folder.stored(FILE))?;
        let read = || {
            if let Some(path) = export {
                kept = Some(updated(kept.take(), text_of(path)?)?);
            }
            let mut roster = kept.map(|kept| Self::new(kept, named)).transpose()?;
            if let Some(roster) = &mut roster {
                let maximum = maximum_cell(&roster.table, roster.column).filter(|_| export.is_some());
                if let Some(cell) = maximum.filter(|cell| number(cell).is_none()) {
                    bail!("its maximum `{cell:.40}` is not a number");
                }
                roster.note_platform_grades();
            }
            anyhow::Ok(roster)
        };
        read().with_context(|| {
            export.map_or("cannot use the last export".to_owned(), |path| {
                format!("cannot use `{}`", path.display())
            })
        })
    }

    pub(crate) fn is_in(folder: &Folder) -> bool {
        folder.stored(FILE).exists()
    }

    pub(crate) fn write(&self, folder: &Folder) -> Result<()> {
        stored::write(&folder.stored(FILE), &self.kept)
    }
}

fn updated(kept: Option<Kept>, text: String) -> Result<Kept> {
    let Some(kept) = kept else { return Ok(Kept { text, ..Kept::default() }) };
    let before = Roster::new(kept.clone(), kept.column.as_deref())?;
    Ok(Kept { added: Added::after(&before, &Table::parse(&text)?), text, ..kept })
}

fn text_of(export: &Path) -> Result<String> {
    let mut bytes = Vec::new();
    File::open(export)?.take(MOST_BYTES + 1).read_to_end(&mut bytes)?;

    ensure!(bytes.len() as u64 <= MOST_BYTES, "it has more than {} MiB", MOST_BYTES >> 20);
    ensure!(
        !host::output::was_written(export, &bytes),
        "the grader wrote it, and may have left students out; give your list or the platform's export"
    );
    ensure!(
        !matches!(bytes[..], [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, ..]),
        "it is a workbook; save it as CSV"
    );
    Ok(host::text(&bytes).map_err(|error| anyhow!("{error} (\"CSV UTF-8\" in Excel)"))?.into_owned())
}
