//! Finds the column of a roster that takes the points.

use anyhow::{Result, bail};

use super::table::{Role, Table, number, numbers, words};
use crate::console::listed;

/// Returns the title in the heading of an assignment, and its maximum if that is there too: `Lab 1 (4711)` in Canvas, `Assignment:
/// Lab 1 (Real)` in Moodle, `Lab 1 Points Grade <Numeric MaxPoints:41>` in Brightspace, `Lab 1 [Total Pts: 41 Score] |7` in Blackboard.
pub(super) fn assignment(heading: &str) -> Option<(&str, Option<f64>)> {
    let mut markers = [" Points Grade <Numeric MaxPoints:", " [Total Pts: "].into_iter();
    if let Some((title, rest)) = markers.find_map(|marker| heading.split_once(marker)) {
        return Some((title, rest.split([' ', '>', ']']).next().and_then(number)));
    }
    if let Some(title) = heading.strip_suffix(" Points Grade") {
        return Some((title, None));
    }
    let heading = heading.strip_suffix([')', '）'])?;
    match heading.rsplit_once(" (").or_else(|| heading.rsplit_once('（'))? {
        (title, "Real") => title.split_once(": ").map(|(_, title)| (title, None)),
        (title, id) => id.parse::<u64>().ok().map(|_| (title, None)),
    }
}

pub(super) fn is_blank(cell: &str) -> bool {
    matches!(cell.trim(), "" | "-") || awaits_grade(cell)
}

/// Returns whether a cell has Blackboard's mark for an upload.
pub(super) fn awaits_grade(cell: &str) -> bool {
    ["needs grading", "needs marking"].iter().any(|mark| cell.trim().to_lowercase().starts_with(mark))
}

/// Returns whether a cell has Canvas's mark for an excused student.
pub(super) fn is_excused(cell: &str) -> bool {
    ["EX", "Excused"].iter().any(|mark| cell.trim().eq_ignore_ascii_case(mark))
}

/// Finds a column of an earlier export. Since then, its assignment may have been renamed, or created by the import.
pub(super) fn find_again(table: &Table, heading: &str) -> Option<usize> {
    let id = |heading: &str| {
        assignment(heading)?;
        heading.trim_end_matches([')', '）']).rsplit_once(['(', '（', '|'])?.1.parse::<u64>().ok()
    };
    let title = |heading: &str| words(assignment(heading).map_or(heading, |(title, _)| title));
    let only = |fits: &dyn Fn(&str) -> bool| {
        let mut found = (0..table.header.len()).filter(|at| fits(&table.header[*at]));
        found.next().filter(|_| found.next().is_none())
    };
    only(&|other| other == heading)
        .or_else(|| only(&|other| words(other) == words(heading)))
        .or_else(|| only(&|other| id(other).is_some() && id(other) == id(heading)))
        .or_else(|| only(&|other| title(other) == title(heading)))
}

/// The column for the points.
pub(super) enum Column {
    At(usize),
    /// A new one, with a question if an assignment in the roster may be meant.
    New(Option<String>),
}

pub(super) fn find(table: &Table, name: Option<&str>) -> Result<Column> {
    let titled = |fits: &dyn Fn(&[String]) -> bool| -> Vec<usize> {
        let fits = |at: &usize| assignment(&table.header[*at]).is_some_and(|(title, _)| fits(&words(title)));
        (0..table.header.len()).filter(fits).collect()
    };
    let wanted = words(name.unwrap_or_default());
    let exact = match name {
        Some(name) => table.header.iter().position(|heading| heading.eq_ignore_ascii_case(name.trim())),
        None => table.roles.iter().position(|role| *role == Role::Grade),
    };
    let same = titled(&|title| {
        name.is_some()
            && title.concat() == wanted.concat()
            && numbers(&title.join(" ")) == numbers(&wanted.join(" "))
    });
    let name = name.unwrap_or_default();
    match (exact, &same[..]) {
        (Some(at), _) if table.roles[at].identifies() => {
            bail!("the column `{name}` identifies students; name another one")
        }
        (Some(at), _) | (None, &[at]) => return Ok(Column::At(at)),
        (None, [a, b, ..]) => {
            bail!("`--column {name}` may be `{}` or `{}`", table.header[*a], table.header[*b])
        }
        (None, []) => {}
    }
    // The beginning of a title is enough if no other has it, and no grade would be overwritten.
    let is_empty = |at: usize| {
        table.students().all(|row| is_blank(&table.rows[row][at]) || is_excused(&table.rows[row][at]))
    };
    Ok(match (&titled(&|title| title.starts_with(&wanted))[..], titled(&|_| true)) {
        (&[at], _) if is_empty(at) => Column::At(at),
        (_, all) if all.is_empty() => Column::New(None),
        (similar, all) => {
            let headings =
                listed(if similar.is_empty() { &all } else { similar }.iter().map(|at| &table.header[*at]));
            Column::New(Some(format!(
                "`--column` has to be the whole name of an assignment in the export: {headings}"
            )))
        }
    })
}
