//! A roster as a table, read from any CSV that a platform or a spreadsheet saves.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use unicode_normalization::UnicodeNormalization;

/// The number of rows among which the header is sought.
const MOST_TITLE_ROWS: usize = 30;

/// The meaning of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// A number, login or e-mail address.
    Id,
    Name,
    FirstName,
    LastName,
    /// Its members share a submission.
    Team,
    /// A team or just a tutorial group.
    Group,
    Submitted,
    DaysLate,
    /// Gradescope's delay after the student's own deadline.
    Lateness,
    /// Moodle's status and time of a submission.
    Status,
    Modified,
    Grade,
    Maximum,
    Other,
}

impl Role {
    pub(crate) fn of(heading: &str) -> Self {
        match folded(heading).as_str() {
            "id" | "sid" | "uid" | "netid" | "userid" | "studentid" | "studentnumber" | "idnumber"
            | "sisuserid" | "sisloginid" | "canvasid" | "canvasuserid" | "identifier"
            | "rosteridentifier" | "login" | "loginid" | "user" | "username" | "github"
            | "githubusername" | "submission" | "orgdefinedid" | "email" | "emailaddress" | "mail"
            | "studentemail" => Self::Id,
            "student" | "name" | "fullname" | "studentname" => Self::Name,
            "firstname" | "givenname" | "first" => Self::FirstName,
            "lastname" | "surname" | "familyname" | "last" => Self::LastName,
            "groupname" => Self::Team,
            "submitted" | "submittedat" | "submissiontime" | "submissiontimestamp" => Self::Submitted,
            "dayslate" => Self::DaysLate,
            "latenesshms" => Self::Lateness,
            "status" => Self::Status,
            "lastmodifiedsubmission" => Self::Modified,
            "grade" | "points" | "score" => Self::Grade,
            "maximumgrade" | "maxpoints" => Self::Maximum,
            _ => Self::of_team(heading),
        }
    }

    /// Reads `Team number` or `Project team`. A heading such as `Team project` or `Lab group` may or may not name teams.
    fn of_team(heading: &str) -> Self {
        let letters = folded(heading).replace(char::is_numeric, "");
        let rest =
            ["project", "lab"].iter().find_map(|start| letters.strip_prefix(start)).unwrap_or(&letters);
        match rest {
            _ if super::column::assignment(heading).is_some() => Self::Other,
            "team" | "teams" | "teamname" | "teamnumber" | "teamnum" | "teamno" | "teamnr" | "teamid" => {
                Self::Team
            }
            _ if letters.contains("team") || letters.contains("group") => Self::Group,
            _ => Self::Other,
        }
    }

    pub(crate) fn identifies(self) -> bool {
        matches!(self, Self::Id | Self::Name | Self::FirstName | Self::LastName)
    }
}

/// Returns the letters and digits of a text, in lower case and without accents.
pub(crate) fn folded(text: &str) -> String {
    text.nfkd().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns the words of a text in lower case.
pub(crate) fn words(text: &str) -> Vec<String> {
    let text: String = text.to_lowercase().nfc().collect();
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Returns the runs of digits in a text. They tell `Lab 1.1` from `Lab 11`, but not `Lab1` from `Lab 1`.
pub(crate) fn numbers(text: &str) -> Vec<&str> {
    text.split(|c: char| !c.is_numeric()).filter(|digits| !digits.is_empty()).collect()
}

/// Reads a number with a decimal point or comma.
pub(crate) fn number(cell: &str) -> Option<f64> {
    String::from_iter(cell.nfkc())
        .trim()
        .replace(',', ".")
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite())
}

/// Returns whether a cell is a label such as `Total:`, `Class average` or `Total (31 students)`.
fn is_total(cell: &str) -> bool {
    let mut words = words(cell);
    words.retain(|word| {
        number(word).is_none() && !["grand", "class", "overall", "students", "points"].contains(&&**word)
    });
    matches!(&words[..], [word] if ["total", "totals", "subtotal", "average", "averages"].contains(&&**word))
}

/// See the module. All rows are as long as the header.
#[derive(Clone, Debug)]
pub(crate) struct Table {
    pub(crate) header: Vec<String>,
    pub(crate) roles: Vec<Role>,
    pub(crate) rows: Vec<Vec<String>>,
    pub(crate) delimiter: u8,
    /// The first row of the students who were only in earlier rosters.
    pub(crate) first_former: usize,
    /// The rows that could not be read, in words.
    pub(crate) problems: Vec<String>,
    /// The other names that students had in earlier rosters, by row.
    pub(crate) former_names: BTreeMap<usize, BTreeSet<String>>,
}

fn records(text: &str, delimiter: u8) -> impl Iterator<Item = Vec<String>> {
    let reader = csv::ReaderBuilder::new()
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true)
        .from_reader(text.as_bytes());
    // With valid UTF-8 and rows of any length, reading cannot fail.
    let rows = reader.into_records().flatten().map(|record| Vec::from_iter(record.iter().map(str::to_owned)));
    rows.filter(|row| row.iter().any(|cell| !cell.trim().is_empty()))
}

impl Table {
    /// Finds the delimiter and the header: those that give the most columns that identify students.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let candidates = (*b",;\t|").into_iter().flat_map(|delimiter| {
            records(text, delimiter).take(MOST_TITLE_ROWS).enumerate().map(move |(at, row)| {
                let is_heading =
                    |cell: &&String| !cell.contains(['@', ',', ';', '\t']) && Role::of(cell).identifies();
                (row.iter().filter(is_heading).count(), at, delimiter)
            })
        });
        let best = candidates
            .filter(|(known, ..)| *known > 0)
            .min_by_key(|(known, at, _)| (std::cmp::Reverse(*known), *at));
        let (_, at, delimiter) =
            best.context("it has no header row with a column such as `id`, `email`, `username` or `name`")?;
        let mut rows: Vec<Vec<String>> = records(text, delimiter).skip(at).collect();
        let mut header: Vec<String> =
            rows.remove(0).iter().map(|heading| heading.trim().to_owned()).collect();
        let is_blank = |cells: &[String]| cells.iter().all(|cell| cell.trim().is_empty());
        // IDs and teams may begin with `#` too.
        let is_comment = |row: &[String]| {
            row[0].starts_with('#')
                && row[0].trim_end().contains(' ')
                && (row.len() != header.len() || is_blank(&row[1..]))
        };
        let is_fence = |row: &[String]| {
            ["```", "~~~"].iter().any(|fence| row[0].trim().starts_with(fence)) && is_blank(&row[1..])
        };
        rows.retain(|row| *row != header && !is_comment(row) && !is_fence(row));
        let overlong = rows.extract_if(.., |row| !is_blank(row.get(header.len()..).unwrap_or_default()));
        let problems = Vec::from_iter(overlong.map(|row| {
            format!(
                "the roster's row of `{}` has more cells than the header and is left out; put quotes directly around a cell with a `{}` in it",
                row[0],
                char::from(delimiter)
            )
        }));
        rows.iter_mut().for_each(|row| row.resize(header.len(), String::new()));
        // Spreadsheets leave empty columns at the edges.
        for at in (0..header.len()).rev() {
            if header[at].is_empty() && rows.iter().all(|row| row[at].trim().is_empty()) {
                rows.iter_mut().chain([&mut header]).for_each(|row| drop(row.remove(at)));
            }
        }
        let roles = header.iter().map(|heading| Role::of(heading)).collect();
        let mut table = Self {
            roles,
            header,
            first_former: rows.len(),
            rows,
            delimiter,
            problems,
            former_names: BTreeMap::new(),
        };
        if !table.is_worksheet() {
            let of_moodle =
                table.roles.iter_mut().filter(|role| matches!(role, Role::Status | Role::Modified));
            of_moodle.for_each(|role| *role = Role::Other);
        }
        let problem = table.problems.first().map_or("it has no student below its header", String::as_str);
        ensure!(table.students().next().is_some(), "{problem}");
        Ok(table)
    }

    pub(crate) fn column(&self, heading: &str) -> Option<usize> {
        self.header.iter().position(|other| folded(other) == folded(heading))
    }

    /// Returns the filled cells of a row that have a role.
    pub(crate) fn cells(&self, row: usize, role: Role) -> impl Iterator<Item = &str> {
        let cells = self.rows[row].iter().zip(&self.roles).filter(move |(_, other)| **other == role);
        cells.map(|(cell, _)| cell.trim()).filter(|cell| !matches!(*cell, "" | "-"))
    }

    /// Returns whether a row is Canvas's row of maximum points.
    pub(crate) fn is_points_possible(&self, row: usize) -> bool {
        let names = self.cells(row, Role::Name).chain(self.cells(row, Role::LastName));
        self.rows[row]
            .iter()
            .take(2)
            .map(String::as_str)
            .chain(names)
            .any(|cell| folded(cell) == "pointspossible")
    }

    /// Returns whether a row names no student, or sums up the others. A spreadsheet also sums or counts a column of IDs.
    fn is_footer(&self, row: usize) -> bool {
        let cells = self.rows[row].iter().zip(&self.roles).filter(|(_, role)| role.identifies());
        let (blank, filled): (Vec<&str>, Vec<&str>) =
            cells.map(|(cell, _)| cell.trim()).partition(|cell| matches!(*cell, "" | "-"));
        let texts = Vec::from_iter(filled.iter().filter(|cell| number(cell).is_none()));
        match texts[..] {
            [] => filled.is_empty() || !blank.is_empty() && is_total(&self.rows[row][0]),
            // These are also names and logins, so they count only in a row that lacks the other identifiers.
            [text] if ["sum", "mean", "median", "count"].contains(&&*folded(text)) => {
                filled.len() == 1 && !blank.is_empty()
            }
            _ => texts.iter().all(|text| is_total(text)),
        }
    }

    /// Returns the rows that are students.
    pub(crate) fn students(&self) -> impl Iterator<Item = usize> {
        (0..self.rows.len()).filter(|row| !self.is_points_possible(*row) && !self.is_footer(*row))
    }

    /// Returns the students of the latest export.
    pub(crate) fn enrolled(&self) -> impl Iterator<Item = usize> {
        self.students().take_while(|row| *row < self.first_former)
    }

    pub(crate) fn name(&self, row: usize) -> Option<String> {
        let parts: Vec<&str> =
            self.cells(row, Role::FirstName).chain(self.cells(row, Role::LastName)).collect();
        self.cells(row, Role::Name)
            .next()
            .map(str::to_owned)
            .or_else(|| (!parts.is_empty()).then(|| parts.join(" ")))
    }

    /// Returns the name in a row, or else an ID.
    pub(crate) fn student(&self, row: usize) -> String {
        self.name(row).or_else(|| self.cells(row, Role::Id).next().map(str::to_owned)).unwrap_or_default()
    }

    /// Returns a student's current name, and then the former ones.
    pub(crate) fn names(&self, row: usize) -> impl Iterator<Item = String> {
        self.name(row).into_iter().chain(self.former_names.get(&row).into_iter().flatten().cloned())
    }

    /// Returns whether it is an export of Canvas's gradebook.
    pub(crate) fn is_canvas(&self) -> bool {
        ["ID", "Section"].iter().all(|heading| self.column(heading).is_some())
            && (self.column("SIS Login ID").is_some()
                || (0..self.rows.len().min(3)).any(|row| self.is_points_possible(row)))
    }

    /// Returns whether it is a grading worksheet of Moodle.
    pub(crate) fn is_worksheet(&self) -> bool {
        self.column("Identifier").is_some() && self.roles.contains(&Role::Maximum)
    }

    /// Returns a student's number in a worksheet.
    pub(crate) fn participant(&self, row: usize) -> Option<u64> {
        self.cells(row, Role::Id).find_map(|id| id.strip_prefix("Participant")?.trim().parse().ok())
    }
}
