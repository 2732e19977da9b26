//! The roster of a class, with the grades that it has on the platform.

mod added;
mod column;
mod deductions;
mod gradebook;
mod history;
mod identity;
mod importer;
mod index;
mod kept;
mod matching;
mod table;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::{Result, ensure};

use crate::grade::intake::dates::{self, Written};
use crate::grade::intake::origin::{Origin, Person};
use crate::grade::marks::late::{Clue, Clues, Extension, Time};
use crate::grade::marks::typed::Typed;
use crate::grade::store::grades::{Graded, cents};

use column::Column;
use history::{Cells, History};
use identity::People;
use importer::Importer;
use index::Index;
use kept::Kept;
use table::{Role, Table, number};

pub(crate) use gradebook::{Gradebook, LeftOut};
pub(crate) use matching::{Entry, Matches, Problem};

/// The gradebook's file in a folder of results.
pub(crate) const GRADEBOOK: &str = "gradebook.csv";

/// The options of `grade` and `mark` for the gradebook.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct GradebookOptions {
    /// A CSV of the students, up to 32 MiB: an export of Canvas or Moodle, or your own. The file to import is gradebook.csv
    #[arg(long, value_name = "FILE")]
    pub(crate) roster: Option<PathBuf>,
    /// The column to fill or add [default: `Grade`, `Points`, `Score`, or the only assignment if it is empty; else a new one]
    #[arg(long, value_name = "NAME")]
    column: Option<String>,
    /// Scale the points in the gradebook to this maximum
    #[arg(long, value_name = "POINTS")]
    out_of: Option<f64>,
}

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Roster {
    kept: Kept,
    table: Table,
    index: Index,
    /// The keys of the rows that earlier rosters had, too.
    keys: BTreeMap<usize, String>,
    /// The column for the points.
    column: usize,
    is_new_column: bool,
    /// Whether it differs from the last run's.
    is_new: bool,
    /// Whether an earlier run was given it, so that the platform may have other grades by now.
    is_kept: bool,
    stated_maximum: Option<f64>,
    /// The reason to doubt that a new column is meant.
    question: Option<String>,
    /// The filled cells that are the grader's own.
    own: Cells,
    undone: Cells,
    /// The exported grades that the platform's late policy has lowered, by row. The table has the imported ones.
    deducted: BTreeMap<usize, String>,
}

/// Returns the same text for each spelling of a grade.
fn normal(cell: &str) -> String {
    number(cell).map_or_else(|| cell.trim().to_owned(), |points| cents(points).to_string())
}

/// Returns the maximum that a table states for a column.
fn stated_maximum(table: &Table, column: usize) -> Option<f64> {
    match (0..table.rows.len()).find(|row| table.is_points_possible(*row)) {
        Some(row) => number(&table.rows[row][column]),
        None => table
            .cells(0, Role::Maximum)
            .next()
            .and_then(number)
            .or_else(|| column::assignment(&table.header[column])?.1),
    }
}

impl Roster {
    /// Parses a roster. `named` is the `--column` of this run.
    fn new(mut kept: Kept, named: Option<&str>) -> Result<Self> {
        ensure!(kept.out_of.is_none_or(|most| most > 0.0 && most.is_finite()), "`--out-of` must be above 0");
        let mut table = Table::parse(&kept.text)?;
        let keys = kept.added.restore(&mut table);
        let (found, question) = match kept.choose_column(&table, named)? {
            Column::At(at) => (Some(at), None),
            Column::New(question) => (None, question),
        };
        let column = found.unwrap_or(table.header.len());
        let importer = Importer::of(&table);
        if found.is_none() {
            table.header.push(importer.heading(kept.column.as_deref().unwrap_or("Points")));
            table.roles.push(Role::Grade);
            table.rows.iter_mut().for_each(|row| row.push(String::new()));
        }
        // Gradescope's export of a whole course has such a column for each assignment.
        if let Some(at) = table.column(&format!("{} - Lateness (H:M:S)", table.header[column])) {
            table.roles[at] = Role::Lateness;
        }
        importer.restore(&mut table);
        let (index, is_new_column) = (Index::new(&table), found.is_none());
        let roster = Self {
            kept,
            index,
            keys,
            stated_maximum: stated_maximum(&table, column),
            table,
            column,
            is_new_column,
            is_new: false,
            is_kept: false,
            question,
            own: Cells::new(),
            undone: Cells::new(),
            deducted: BTreeMap::new(),
        };
        Ok(roster.compared_with_history())
    }

    fn compared_with_history(self) -> Self {
        let Some(history) = &self.kept.history else { return self };
        let grades = self.grades();
        Self { own: history.own(&grades), undone: history.undone(&self.shown(), &grades), ..self }
    }

    pub(crate) fn grade(&self, row: usize) -> Option<String> {
        (!self.is_ungraded(row)).then(|| normal(&self.table.rows[row][self.column]))
    }

    fn grades(&self) -> Cells {
        self.table.students().filter_map(|row| Some((self.key(row), self.grade(row)?))).collect()
    }

    /// Returns the students whose cells show whether they have a grade. Blackboard's `Needs Grading` hides it.
    fn shown(&self) -> BTreeSet<String> {
        let rows =
            self.table.students().filter(|row| !column::awaits_grade(&self.table.rows[*row][self.column]));
        rows.map(|row| self.key(row)).collect()
    }

    fn history_with(&self, written: Cells, held_back: &BTreeSet<String>) -> History {
        let mut history = self.kept.history.clone().unwrap_or_default();
        history.add(&self.table.header[self.column], &self.shown(), self.grades(), written, held_back);
        history
    }

    /// Returns whether the last grade that was written for a row is above 0.
    pub(crate) fn had_points(&self, row: usize) -> bool {
        let last = self.kept.history.as_ref().and_then(|history| history.last(&self.key(row)));
        last.and_then(|grade| number(grade)).is_some_and(|points| points > 0.0)
    }

    /// Returns whether an earlier run has written a gradebook.
    pub(crate) fn was_filled(&self) -> bool {
        self.kept.history.is_some()
    }

    /// Returns the grade that a `new` one takes the place of: a person's in the export, or else that of the last gradebook.
    pub(crate) fn previous_grade(&self, row: usize, new: Option<&String>) -> Option<String> {
        let key = self.key(row);
        let exported = self.grade(row);
        let is_overwritten = exported.is_some() && exported.as_ref() != new && !self.own.contains_key(&key);
        match self.kept.history.as_ref().filter(|_| !is_overwritten) {
            Some(History { shown: Some(shown), .. }) => shown.get(&key).cloned(),
            history => history.and_then(|history| history.last(&key)).cloned().or(exported),
        }
    }

    /// Returns a row's grade if any earlier run wrote it.
    pub(crate) fn own_grade(&self, row: usize) -> Option<String> {
        let (history, key) = (self.kept.history.as_ref()?, self.key(row));
        self.grade(row).filter(|grade| self.own.get(&key) == Some(grade) || history.has(&key, grade))
    }

    /// Returns a row's grade if a person may have given it, and it differs from these scaled points.
    pub(crate) fn changed_grade(&self, row: usize, points: f64) -> Option<String> {
        self.grade(row)
            .filter(|grade| self.own.get(&self.key(row)) != Some(grade) && number(grade) != Some(points))
    }

    /// Returns a grade that a person gave in an earlier export, if this one may lack it because it is older.
    pub(crate) fn undone_grade(&self, row: usize) -> Option<&String> {
        self.undone.get(&self.key(row))
    }

    /// Returns the identifiers that fit only this row.
    pub(crate) fn identifiers(&self, row: usize) -> impl Iterator<Item = String> {
        let all = self.table.cells(row, Role::Id).map(str::to_owned).chain(self.table.name(row));
        all.filter(move |name| self.rows_named(name).0 == [row].into())
    }

    /// Finds the students of each submission. `teams` has those that instructors have named.
    pub(crate) fn matches(&self, class: &mut [Graded], teams: &BTreeMap<usize, &[Typed]>) -> Matches {
        let people = People { table: &self.table, index: &self.index };
        class.iter_mut().for_each(|graded| people.choose_reading(&mut graded.origin));
        matching::matches(people, class, teams)
    }

    /// Returns the rows that a submission names by itself.
    pub(crate) fn authors(&self, graded: &Graded) -> BTreeSet<usize> {
        let people = People { table: &self.table, index: &self.index };
        matching::authors(people, graded)
    }

    /// Returns whether two uploads of one student may be those of different teams. `has_teams` says that the marks have some.
    pub(crate) fn may_be_groups(&self, uploads: [&Origin; 2], has_teams: bool) -> bool {
        People { table: &self.table, index: &self.index }.may_be_groups(uploads, has_teams)
    }

    /// Returns whether an author in the download is a team, if the roster knows the author.
    pub(crate) fn is_team(&self, person: &Person) -> Option<bool> {
        People { table: &self.table, index: &self.index }.find(person).map(|hit| hit.is_team)
    }

    /// Returns the rows that a name in the marks fits, and whether they are one team.
    pub(crate) fn rows_named(&self, name: &str) -> (BTreeSet<usize>, bool) {
        self.index.any(name).map(|hit| (hit.rows, hit.is_team)).unwrap_or_default()
    }

    /// Returns the rows with their teammates.
    pub(crate) fn with_teams(&self, rows: &BTreeSet<usize>) -> BTreeSet<usize> {
        self.index.with_teams(rows)
    }

    pub(crate) fn student(&self, row: usize) -> String {
        self.table.student(row)
    }

    pub(crate) fn is_excused(&self, row: usize) -> bool {
        column::is_excused(&self.table.rows[row][self.column])
    }

    pub(crate) fn is_ungraded(&self, row: usize) -> bool {
        column::is_blank(&self.table.rows[row][self.column])
    }

    /// Returns whether a row has a grade other than 0 and these points. `all` is the maximum of the tests.
    pub(crate) fn has_other_grade(&self, row: usize, points: f64, all: f64) -> bool {
        let grade = number(&self.table.rows[row][self.column]);
        !self.is_ungraded(row) && ![Some(0.0), Some(cents(points * self.scale(all)))].contains(&grade)
    }

    /// Returns the gradebook's points for one point of the tests.
    pub(crate) fn scale(&self, all: f64) -> f64 {
        self.kept.out_of.filter(|_| all > 0.0).map_or(1.0, |most| most / all)
    }

    /// Returns the grade that stands for full marks. Until `--out-of` is given, a maximum in the roster has a flag of its own.
    pub(crate) fn maximum(&self, all: f64) -> f64 {
        self.kept.out_of.map_or(all, |most| most.max(self.stated_maximum.unwrap_or(most)))
    }

    /// Returns a row's grade in the export as a share of the maximum.
    pub(crate) fn exported_share(&self, row: usize, all: f64) -> Option<f64> {
        let maximum = self.stated_maximum.unwrap_or(self.maximum(all));
        Some(number(&self.grade(row)?)? / maximum).filter(|share| share.is_finite())
    }

    pub(crate) fn participant(&self, row: usize) -> Option<u64> {
        self.table.participant(row)
    }

    /// Returns a name of a row that is the same in the next export.
    pub(crate) fn key(&self, row: usize) -> String {
        self.keys.get(&row).cloned().unwrap_or_else(|| added::first_id(&self.table, row))
    }

    /// Returns the time of the last upload by Moodle's worksheet.
    pub(crate) fn modified(&self, row: usize) -> Option<&str> {
        self.table.cells(row, Role::Modified).next()
    }

    fn status(&self, row: usize) -> &str {
        self.table.cells(row, Role::Status).next().unwrap_or_default()
    }

    /// Returns the end of an extension that was granted in Moodle.
    pub(crate) fn extension(&self, row: usize) -> Option<String> {
        let (_, until) = self.status(row).split_once("Extension granted until:")?;
        until.split(" - ").next().map(|until| until.trim().to_owned())
    }

    /// Returns a doubt if the row contradicts the download about whether there is a submission.
    pub(crate) fn contradiction(&self, row: usize, entry: &Entry) -> Option<String> {
        let status = self.status(row).split(" - ").next().unwrap_or_default();
        let is_uploaded = status.starts_with("Submitted")
            || status.starts_with("Draft")
            || self.table.cells(row, Role::Submitted).any(|cell| Written::parse(cell).is_ok())
            || column::awaits_grade(&self.table.rows[row][self.column]);
        match entry.submission {
            None => is_uploaded.then(|| "no submission in the download, but the roster shows one".to_owned()),
            Some(at) => {
                (entry.own.contains_key(&at) && !status.is_empty() && !status.starts_with("Submitted"))
                    .then(|| format!("the upload is graded, but its status is `{status}`"))
            }
        }
    }

    /// Returns the roster's times and extensions, by submission.
    pub(crate) fn clues(&self, matches: &Matches) -> BTreeMap<usize, Clues> {
        let mut all: BTreeMap<usize, Clues> = BTreeMap::new();
        for (row, entry) in &matches.entries {
            let Some(at) = entry.submission else { continue };
            let (clues, until) = (all.entry(at).or_default(), self.extension(*row));
            clues.is_on_time_by_default = self.is_on_time_by_default();
            let granted = |until: &String| {
                Clue::new(Extension::Until(until.clone()), format!("Moodle's extension until {until}"))
            };
            clues.extensions.extend(until.as_ref().map(granted));
            // The row of a teammate with an earlier upload has the time of that one.
            let dated = match Vec::from_iter(entry.own.keys())[..] {
                [own] => *own,
                _ if entry.own.is_empty() || entry.own.contains_key(&at) => at,
                _ => continue,
            };
            let clues = all.entry(dated).or_default();
            for clue in self.times(*row) {
                clues.times.extend((!clues.times.contains(&clue)).then_some(clue));
            }
        }
        all
    }

    /// Returns whether a row without a time means that the student was punctual.
    pub(crate) fn is_on_time_by_default(&self) -> bool {
        self.table.roles.contains(&Role::DaysLate)
    }

    /// Returns the times in a row. The first one prevails in a conflict.
    pub(crate) fn times(&self, row: usize) -> Vec<Clue<Time>> {
        let (status, cells) = (self.status(row), |role| self.table.cells(row, role).map(str::to_owned));
        let delay = dates::moodle_delay(status).map(|delay| Time::Delay(delay, self.extension(row)));
        let delay = delay.or(status.starts_with("Submitted").then_some(Time::Punctual));
        cells(Role::DaysLate)
            .map(|days| Clue::new(Time::Days(days), "the column `days late`"))
            .chain(cells(Role::Lateness).map(|text| Clue::new(Time::Lateness(text), "the column `lateness`")))
            .chain(cells(Role::Submitted).map(|at| Clue::new(Time::At(at), "the column `submitted`")))
            .chain(delay.map(|delay| Clue::new(delay, "Moodle's status")))
            .chain(cells(Role::Modified).map(|at| Clue::new(Time::At(at), "Moodle's last modification")))
            .collect()
    }
}
