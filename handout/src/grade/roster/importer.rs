//! The rules by which the platforms import a gradebook.

use anyhow::Result;

use super::table::{Table, number};

/// The columns that Canvas expects first, in this order. Some are optional.
const CANVAS_STUDENT: [&str; 9] = [
    "Student",
    "LastName",
    "FirstName",
    "ID",
    "SIS User ID",
    "SIS Login ID",
    "Integration ID",
    "Root Account",
    "Section",
];

/// Brightspace's last column, and the words by which it recognizes a column of points.
const END_OF_LINE: &str = "End-of-Line Indicator";
const POINTS_GRADE: &str = " Points Grade";

/// The platform that exported a roster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Importer {
    Canvas,
    /// The grading worksheet of an assignment.
    Moodle,
    Brightspace,
    Blackboard,
    Unknown,
}

impl Importer {
    pub(super) fn of(table: &Table) -> Self {
        if table.is_canvas() {
            Self::Canvas
        } else if table.is_worksheet() {
            Self::Moodle
        } else if table.column(END_OF_LINE).is_some() {
            Self::Brightspace
        } else if table.header.iter().any(|heading| heading.contains(" [Total Pts: ")) {
            Self::Blackboard
        } else {
            Self::Unknown
        }
    }

    /// Returns the headings that the platform insists on.
    pub(super) fn own_headings(self) -> &'static [&'static str] {
        match self {
            Self::Canvas => &CANVAS_STUDENT,
            Self::Moodle => &["Identifier", "Grade", "Maximum Grade", "Last modified (grade)"],
            Self::Brightspace => &["OrgDefinedId", "Username", END_OF_LINE],
            Self::Blackboard | Self::Unknown => &[],
        }
    }

    /// Restores what a spreadsheet has changed and the platform insists on.
    pub(super) fn restore(self, table: &mut Table) {
        if matches!(self, Self::Blackboard | Self::Unknown) {
            return;
        }
        table.delimiter = b',';
        for heading in self.own_headings() {
            if let Some(at) = table.column(heading) {
                table.header[at] = (*heading).to_owned();
            }
        }
    }

    /// Returns the heading of a new column.
    pub(super) fn heading(self, name: &str) -> String {
        let needs_ending = self == Self::Brightspace && !name.contains(POINTS_GRADE);
        format!("{name}{}", if needs_ending { POINTS_GRADE } else { "" })
    }

    /// Returns the reason why none of the points in a column would be imported.
    pub(super) fn refusal(self, table: &Table, points: usize) -> Option<String> {
        let heading = &table.header[points];
        let why = match self {
            Self::Canvas if !has_canvas_header(table) => "it needs the students' columns as it exports them",
            Self::Canvas if is_canvas_total(heading) => "it takes that for a total",
            Self::Moodle if heading != "Grade" => "it reads `Grade` only",
            Self::Brightspace if !heading.contains(POINTS_GRADE) => "the heading lacks `Points Grade`",
            Self::Brightspace if table.column("OrgDefinedId").or(table.column("Username")).is_none() => {
                "it needs `OrgDefinedId` or `Username`"
            }
            _ => return None,
        };
        Some(format!("{self:?} would not import the column `{heading}`: {why}"))
    }

    /// Returns the reason why a row would be skipped. Its grade may be above the maximum.
    pub(super) fn skips(self, table: &Table, row: usize, is_above: bool) -> Option<&'static str> {
        let cell = |heading| table.column(heading).map_or("", |at| table.rows[row][at].trim());
        match self {
            Self::Moodle if is_above => Some("Moodle skips a grade above the maximum"),
            Self::Moodle if cell("Grade can be changed").eq_ignore_ascii_case("No") => {
                Some("Moodle skips a grade that is locked or overridden")
            }
            Self::Moodle if table.participant(row).is_none() => {
                Some("Moodle skips a row without its `Identifier`")
            }
            Self::Brightspace if is_above => {
                Some("Brightspace takes a grade above the maximum only if the item can exceed it")
            }
            _ => None,
        }
    }

    /// Returns the file to import: some rows, with the points and the columns that identify a student. The platform would store any
    /// other column, and so undo what has changed there since the export.
    pub(super) fn file(self, roster: &Table, rows: &[usize], points: usize) -> Result<String> {
        let is_needed = |at: &usize| {
            let is_demanded = self.own_headings().contains(&&*roster.header[*at]);
            *at == points || roster.roles[*at].identifies() || is_demanded
        };
        let mut columns = Vec::from_iter((0..roster.header.len()).filter(is_needed));
        if self == Self::Canvas && has_canvas_header(roster) {
            // It would take an added column of IDs for an assignment.
            let position = |heading: &&str| roster.header.iter().position(|other| other == heading);
            columns = CANVAS_STUDENT.iter().filter_map(position).chain([points]).collect();
        }
        columns.sort_by_key(|at| Some(*at) == roster.column(END_OF_LINE));

        let cells = |row: &Vec<String>| Vec::from_iter(columns.iter().map(|at| row[*at].clone()));
        let rows = rows.iter().map(|row| &roster.rows[*row]);
        let csv = to_csv([&roster.header].into_iter().chain(rows).map(cells), roster.delimiter)?;
        // Excel needs a byte order mark to read UTF-8, but Canvas would take it for a part of `LastName`.
        let is_marked = !csv.is_ascii() && (self != Self::Canvas || csv.starts_with("Student"));
        Ok(if is_marked { format!("\u{feff}{csv}") } else { csv })
    }
}

fn has_canvas_header(table: &Table) -> bool {
    let [whole, last, first, id, user, login, integration, root, section] =
        CANVAS_STUDENT.map(|heading| table.header.iter().any(|other| other == heading));
    let has_one_name = if whole { !last && !first } else { last && first };
    has_one_name && id && section && (user && login || !(user || integration || root))
}

fn is_canvas_total(heading: &str) -> bool {
    let has =
        |kind| ["Score", "Points", "Grade"].iter().any(|unit| heading.contains(&format!("{kind} {unit}")));
    ["Current", "Final", "Override"].into_iter().any(has)
}

fn to_csv(rows: impl Iterator<Item = Vec<String>>, delimiter: u8) -> Result<String> {
    // Students choose their own names, and a spreadsheet would run a formula.
    let is_formula =
        |cell: &str| cell.len() > 1 && cell.starts_with(['=', '+', '-', '@']) && number(cell).is_none();
    let safe = |cell: String| if is_formula(cell.trim()) { format!("'{cell}") } else { cell };

    let mut writer = csv::WriterBuilder::new().delimiter(delimiter).from_writer(Vec::new());
    for row in rows {
        writer.write_record(row.into_iter().map(safe))?;
    }
    Ok(String::from_utf8(writer.into_inner()?)?)
}
