//! The laws that hold after every run of a term.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// Returns each student's grade and submission on the class page.
fn page(out: &Path) -> Vec<[String; 3]> {
    let page = fs::read_to_string(out.join("index.html")).unwrap();
    let table = page.split("<h2>Students").nth(1).unwrap().split("</table>").next().unwrap();
    let text = |cell: &str| {
        let text = String::from_iter(cell.split('<').filter_map(|piece| Some(piece.split_once('>')?.1)));
        text.replace("&#39;", "'")
    };
    let rows = table.split("<tr>").skip(2).map(|row| Vec::from_iter(row.split("<td").map(text)));
    rows.map(|cells| [1, 2, 3].map(|at| cells[at].clone())).collect()
}

fn shown(cell: &str) -> &str {
    if cell.is_empty() { "no grade" } else { cell }
}

/// Asserts that the gradebook has the `grades` of the reports, and none of a flagged student.
pub(super) fn only_certain_grades_are_imported(
    imported: &[Option<String>],
    grades: &[String],
    flags: &[String],
) {
    assert_eq!(imported.len(), grades.len());
    for ((cell, grade), flags) in imported.iter().zip(grades).zip(flags) {
        assert!(
            cell.as_ref().is_none_or(|cell| cell == grade && flags.is_empty()),
            "{cell:?} {grade} {flags}"
        );
    }
}

/// Asserts that the class page and the feedback have these `cells`.
pub(super) fn reports_agree(out: &Path, cells: &[String]) {
    let mut by_submission = BTreeMap::<String, Vec<&str>>::new();
    for ([name, grade, submission], cell) in page(out).into_iter().zip(cells) {
        assert_eq!(grade, shown(cell), "{name}");
        by_submission.entry(submission).or_default().push(cell);
    }
    by_submission.remove("no submission");

    for (submission, mut cells) in by_submission {
        cells.dedup();
        let expected = match cells[..] {
            [""] => "no grade".to_owned(),
            [cell] => format!("{cell} of "),
            _ => "the members have different grades".to_owned(),
        };
        let feedback =
            fs::read_to_string(out.join("submissions").join(&submission).join("feedback.txt")).unwrap();
        assert!(feedback.starts_with(&format!("{submission}: {expected}")), "{cells:?}\n{feedback}");
    }
}

/// Asserts that the cells that differ between two gradebooks were `printed`. The only other lines are about cells of the export that are replaced.
pub(super) fn changes_are_printed(out: &Path, [old, exported, new]: [&[String]; 3], printed: &[String]) {
    let mut explained = 0;
    for (row, [name, ..]) in page(out).into_iter().take(new.len()).enumerate() {
        let line = |from: &[String]| format!("{name}: {} → {}", shown(&from[row]), shown(&new[row]));
        let is_printed = printed.contains(&line(old)) || printed.contains(&line(exported));
        assert!(is_printed || old[row] == new[row], "{}\n{printed:?}", line(old));
        explained += usize::from(is_printed);
    }
    assert_eq!(explained, printed.len(), "{printed:?}");
}

/// Returns whether a printed change lowers a grade.
pub(super) fn is_fall(line: &str) -> bool {
    let (old, new) = line.rsplit_once(": ").unwrap().1.split_once(" → ").unwrap();
    new.parse::<f64>().ok() < old.parse().ok()
}
