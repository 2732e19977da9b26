//! The roster of a class, and the gradebook: the same table with one column filled, ready for import.

mod matching;
mod table;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};

use crate::grade::class::Class;
use crate::grade::dates::{self, DAY};
use crate::grade::grades::cents;
use crate::grade::late::Time;

use matching::Matches;
use table::{Role, Table, folded, number};

/// The file that keeps the roster in a folder of results.
const KEPT: &str = "roster.json";
const SCHEMA: u32 = 1;

/// The gradebook's file there.
pub(crate) const GRADEBOOK: &str = "gradebook.csv";

/// The largest roster.
const MOST_BYTES: u64 = 32 << 20;

/// The options of `grade` and `mark` for the gradebook.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct GradebookOptions {
    /// A CSV of the students, up to 32 MiB: an export of Canvas or Moodle, or your own. It is written back as gradebook.csv
    #[arg(long, value_name = "FILE")]
    pub(crate) roster: Option<PathBuf>,
    /// The column to fill or add [default: `Grade`, `Points`, `Score`, or the only assignment if it is empty; else a new one]
    #[arg(long, value_name = "NAME")]
    column: Option<String>,
    /// Scale the points in the gradebook to this maximum
    #[arg(long, value_name = "POINTS")]
    out_of: Option<f64>,
}

/// The contents of [`KEPT`].
#[derive(Debug, Default, Serialize, Deserialize)]
struct Kept {
    schema: u32,
    text: String,
    column: Option<String>,
    out_of: Option<f64>,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Roster {
    kept: Kept,
    table: Table,
    /// The column for the points.
    column: usize,
    is_new_column: bool,
}

/// A filled roster.
#[derive(Debug)]
pub(crate) struct Gradebook {
    pub(crate) csv: Vec<u8>,
    /// The filled column, in words.
    pub(crate) column: String,
    /// The students without a submission.
    pub(crate) absent: Vec<String>,
    pub(crate) matches: Matches,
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
                let text = portable::read_text(&old)?;
                ensure!(
                    format::newer_schema(&text, SCHEMA).is_none(),
                    "`{KEPT}` has a newer format; use a newer version of this program"
                );
                kept = serde_json::from_str(&text)?;
            }
            if options.roster.is_some() {
                let mut bytes = Vec::new();
                fs::File::open(&path)?.take(MOST_BYTES + 1).read_to_end(&mut bytes)?;
                ensure!(bytes.len() as u64 <= MOST_BYTES, "it has more than {} MiB", MOST_BYTES >> 20);
                ensure!(
                    !matches!(bytes[..], [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, ..]),
                    "it is a workbook; save it as CSV"
                );
                kept.text = portable::decode(&bytes).into_owned();
            }
            Self::new(Kept {
                column: options.column.clone().or(kept.column),
                out_of: options.out_of.or(kept.out_of),
                ..kept
            })
        };
        read().map(Some).with_context(|| format!("cannot use the roster `{}`", path.display()))
    }

    fn new(kept: Kept) -> Result<Self> {
        ensure!(kept.out_of.is_none_or(|most| most > 0.0 && most.is_finite()), "`--out-of` must be above 0");
        let mut table = Table::parse(&kept.text)?;
        let found = grade_column(&table, kept.column.as_deref())?;
        let column = found.unwrap_or(table.header.len());
        if found.is_none() {
            table.header.push(kept.column.clone().unwrap_or_else(|| "Points".to_owned()));
            table.roles.push(Role::Grade);
            table.rows.iter_mut().for_each(|row| row.push(String::new()));
        }
        // Both platforms import commas, whatever a spreadsheet has made of their export.
        if table.is_canvas() || table.is_worksheet() {
            table.delimiter = b',';
        }
        Ok(Self { kept, table, column, is_new_column: found.is_none() })
    }

    /// Keeps it in a folder of results, for later runs of `mark` and `grade`.
    pub(crate) fn keep(&self, out: &Path) -> Result<()> {
        fs::write(out.join(KEPT), serde_json::to_vec(&self.kept)?)
            .with_context(|| format!("cannot write `{KEPT}`"))
    }

    /// Finds the students of each submission. `teams` has those that instructors have named.
    pub(crate) fn matches(&self, class: &Class, teams: &BTreeMap<usize, &[String]>) -> Matches {
        matching::matches(&self.table, &class.graded, teams)
    }

    /// Returns the times of the submissions for which the roster has one.
    pub(crate) fn times(&self, matches: &mut Matches) -> BTreeMap<usize, Time> {
        let mut times = BTreeMap::new();
        for (row, at) in &matches.chosen {
            let cell = |role| self.table.cells(*row, role).next();
            let days = cell(Role::DaysLate).map(|days| number(days).ok_or(days));
            let time = match (days, cell(Role::Submitted), cell(Role::Status).and_then(dates::moodle_delay)) {
                (Some(Ok(days)), ..) => Time::Delay((days.clamp(0.0, 1e6) * DAY as f64) as i64),
                (Some(Err(days)), ..) => {
                    matches
                        .problems
                        .push(format!("{}: `{days}` is not a number of days", self.table.student(*row)));
                    continue;
                }
                (None, Some(at), _) => Time::At(at.to_owned()),
                (None, None, Some(delay)) if self.table.is_worksheet() => Time::Delay(delay),
                _ => continue,
            };
            times.insert(*at, time);
        }
        times
    }

    /// Fills in the points. Students without a submission get 0, unless their cell is filled or the grading is not `complete`.
    pub(crate) fn fill(&self, class: &Class, mut matches: Matches, complete: bool) -> Result<Gradebook> {
        let (mut table, column, all) = (self.table.clone(), self.column, class.points());
        let most = self.kept.out_of.unwrap_or(all);
        let scale = if all > 0.0 { most / all } else { 1.0 };
        let decimal = if table.delimiter == b';' { "," } else { "." };
        let cell = |points: f64| cents(points).to_string().replace('.', decimal);
        let mut stated = table.cells(0, Role::Maximum).next().and_then(number);
        if let Some(row) = (0..table.rows.len()).find(|row| table.is_points_possible(*row)) {
            stated = number(&table.rows[row][column]);
            if stated.is_none() {
                table.rows[row][column] = cell(most);
            }
        }
        if let Some(stated) = stated.filter(|stated| *stated != most && self.kept.out_of.is_none()) {
            matches.problems.push(format!("the roster's maximum is {stated} and the tests have {all} points; `--out-of {stated}` scales them, `--out-of {all}` keeps them"));
        }
        let mut absent = Vec::new();
        for row in self.table.students() {
            let old = &mut table.rows[row][column];
            match matches.chosen.get(&row) {
                // Canvas's mark for an excused student.
                _ if old.trim().eq_ignore_ascii_case("EX") => {}
                Some(at) => *old = cell(class.graded[*at].earned() * scale),
                None if !complete || matches.unclear.contains(&row) => {}
                None => {
                    absent.push(self.table.student(row));
                    if is_blank(old) {
                        *old = cell(0.0);
                    }
                }
            }
        }
        let column =
            format!("{}column `{}`", if self.is_new_column { "new " } else { "" }, table.header[column]);
        Ok(Gradebook { csv: table.to_csv()?, column, absent, matches })
    }
}

fn is_blank(cell: &str) -> bool {
    matches!(cell.trim(), "" | "-")
}

/// Returns the title in the heading of an assignment: `Lab 1 (4711)` in Canvas, `Assignment: Lab 1 (Real)` in Moodle.
fn assignment(heading: &str) -> Option<&str> {
    match heading.strip_suffix(')')?.rsplit_once(" (")? {
        (title, "Real") => title.split_once(": ").map(|(_, title)| title),
        (title, id) => id.parse::<u64>().ok().map(|_| title),
    }
}

/// Returns the column for the points, if the roster has it.
fn grade_column(table: &Table, name: Option<&str>) -> Result<Option<usize>> {
    let assignments =
        table.header.iter().enumerate().filter_map(|(at, heading)| Some((at, assignment(heading)?)));
    let fitting: Vec<usize> = assignments
        .filter(|(_, title)| name.is_none_or(|name| folded(name) == folded(title)))
        .map(|(at, _)| at)
        .collect();
    let Some(name) = name else {
        let only = fitting
            .first()
            .filter(|at| fitting.len() == 1 && table.students().all(|row| is_blank(&table.rows[row][**at])));
        return Ok(table.roles.iter().position(|role| *role == Role::Grade).or(only.copied()));
    };
    let exact = table.header.iter().position(|heading| heading.eq_ignore_ascii_case(name.trim()));
    match (exact, fitting.as_slice()) {
        (Some(at), _) if table.roles[at].identifies() => {
            bail!("the column `{name}` identifies students; name another one")
        }
        (None, [a, b, ..]) => {
            bail!("`--column {name}` may be `{}` or `{}`", table.header[*a], table.header[*b])
        }
        _ => Ok(exact.or(fitting.first().copied())),
    }
}
