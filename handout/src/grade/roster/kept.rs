//! Keeps the roster in a folder of results, and compares a new export with it.

use std::fs;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use serde::{Deserialize, Serialize};

use super::added::Added;
use super::column::{self, Column};
use super::history::{Cells, History};
use super::table::{Role, Table};
use super::{GRADEBOOK, Gradebook, GradebookOptions, Roster, normal};
use crate::console::note;
use crate::grade::store::stored;

/// The file that keeps the roster in a folder of results.
const KEPT: &str = "roster.json";
const SCHEMA: u32 = 1;

/// The largest roster.
const MOST_BYTES: u64 = 32 << 20;

/// The contents of [`KEPT`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Kept {
    pub(super) schema: u32,
    pub(super) text: String,
    pub(super) column: Option<String>,
    pub(super) out_of: Option<f64>,
    #[serde(default)]
    pub(super) history: Option<History>,
    #[serde(default)]
    pub(super) added: Added,
}

impl Kept {
    /// Returns the column that was filled before, unless this run names another.
    pub(super) fn choose_column(&mut self, table: &Table, named: Option<&str>) -> Result<Column> {
        let heading = self.history.as_ref().map(|history| history.heading.clone());
        let before = heading.as_ref().and_then(|heading| column::find_again(table, heading));
        let is_renamed = named.is_some() && named != self.column.as_deref();
        if let Some(at) = before.filter(|_| !is_renamed) {
            return Ok(Column::At(at));
        }
        self.column = named.map(str::to_owned).or(self.column.take());
        let found = column::find(table, self.column.as_deref())?;
        if let (Column::At(at), Some(heading)) = (&found, heading) {
            let was_assignment = column::assignment(&heading).is_some();
            ensure!(
                named.is_some() || !was_assignment || column::assignment(&table.header[*at]).is_none(),
                "it lacks the column `{heading}`, which was filled before; `--column` names another"
            );
            // An assignment that is gone may be this one under a new name.
            if is_renamed && before.map_or(!was_assignment, |before| before != *at) {
                self.history = Some(History::default());
            }
        }
        Ok(found)
    }
}

impl Roster {
    /// Reads the roster that the options name, or else the one that the first of some folders of results keeps.
    pub(crate) fn read(options: &GradebookOptions, folders: &[&Path]) -> Result<Option<Self>> {
        let old = folders.iter().map(|folder| folder.join(KEPT)).find(|path| path.exists());
        let Some(path) = options.roster.clone().or(old.clone()) else {
            ensure!(
                options.column.is_none() && options.out_of.is_none(),
                "`--column` and `--out-of` need `--roster`"
            );
            return Ok(None);
        };
        let read = || {
            let mut kept = Kept { schema: SCHEMA, ..Kept::default() };
            if let Some(old) = old {
                kept = stored::read(&old, SCHEMA)?;
                if kept.history.is_none() {
                    kept.history = Self::new(kept.clone(), None).ok().and_then(|roster| roster.recover(&old));
                }
            }
            let mut before = None;
            if options.roster.is_some() {
                before = Self::new(kept.clone(), None).ok();
                let mut bytes = Vec::new();
                fs::File::open(&path)?.take(MOST_BYTES + 1).read_to_end(&mut bytes)?;
                ensure!(bytes.len() as u64 <= MOST_BYTES, "it has more than {} MiB", MOST_BYTES >> 20);
                ensure!(
                    !portable::output::was_written(&path, &bytes),
                    "the grader wrote it, and may have left students out; give your list or the platform's export"
                );
                ensure!(
                    !matches!(bytes[..], [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, ..]),
                    "it is a workbook; save it as CSV"
                );
                kept.text = portable::text(&bytes)
                    .map_err(|error| anyhow!("{error} (\"CSV UTF-8\" in Excel)"))?
                    .into_owned();
            }
            if let Some(before) = &before {
                kept.added = kept.added.after(before, &Table::parse(&kept.text)?);
            }
            kept.out_of = options.out_of.or(kept.out_of);
            let roster =
                Self { is_kept: options.roster.is_none(), ..Self::new(kept, options.column.as_deref())? };
            if let Some((given, stated)) = options.out_of.zip(roster.stated_maximum)
                && given != stated
            {
                note(format!(
                    "warning: `--out-of` is {given}, but the roster's maximum for this column is {stated}"
                ));
            }
            match before {
                Some(before) => roster.after(&before, options),
                None => Ok(roster),
            }
        };
        read().map(Some).with_context(|| format!("cannot use the roster `{}`", path.display()))
    }

    /// Compares a new export with the last one.
    fn after(mut self, before: &Self, options: &GradebookOptions) -> Result<Self> {
        let [had, has] = [before, &self]
            .map(|roster| roster.grades().values().filter(|grade| !column::is_excused(grade)).count());
        let was_edited = had > before.own.len().max(1);
        let is_same_column = self.table.header[self.column] == before.table.header[before.column];
        ensure!(
            !(was_edited
                && (is_same_column || self.is_new_column && self.kept.column == before.kept.column)
                && has == 0),
            "it has no grades, but the last export had some that were changed on the platform; export again, or leave out `--roster`"
        );

        if self.keys.is_empty() && !self.kept.added.headings.is_empty() {
            note(
                "warning: no student of this roster has an ID or a name of an earlier one, so the kept columns are empty",
            );
        }

        self.is_new = self.kept.text != before.kept.text;
        let stated = self.stated_maximum;
        let has_changed = stated.is_some() && stated != before.stated_maximum && stated != self.kept.out_of;
        if has_changed && options.out_of.is_none() {
            self.kept.out_of = None;
        }
        Ok(self)
    }

    /// Works out the history of an older folder, from the reports beside its roster. Both list the students in the roster's order.
    fn recover(&self, kept: &Path) -> Option<History> {
        let book = Table::parse(&portable::read_text(kept.with_file_name(GRADEBOOK)).ok()?).ok()?;
        let students = Table::parse(&portable::read_text(kept.with_file_name("students.csv")).ok()?).ok()?;
        let column = column::find_again(&book, &self.table.header[self.column])?;
        let mut written = Cells::new();
        for ((row, in_book), student) in self.table.students().zip(book.students()).zip(students.students()) {
            if students.cells(student, Role::Grade).next().is_some() {
                written.insert(self.key(row), normal(&book.rows[in_book][column]));
            }
        }
        Some(self.history_with(written, &[].into()))
    }

    /// Protects the grades that people had typed, and that the first gradebook of an earlier release was to replace.
    pub(crate) fn protect_typed_grades(&mut self) {
        self.kept.history.iter_mut().for_each(History::replace_only_own);
    }

    /// Keeps it in a folder of results, with the grades of its gradebook, for later runs of `mark` and `grade`.
    pub(crate) fn keep(&self, out: &Path, book: Option<&Gradebook>) -> Result<()> {
        let history = book.map(|book| &book.history).or(self.kept.history.as_ref()).cloned();
        stored::write(&out.join(KEPT), &Kept { history, ..self.kept.clone() })
    }
}
