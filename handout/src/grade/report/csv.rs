//! `grades.csv`: one row per submission, one column per test. `students.csv`: one row per student, with the sources.

use std::collections::BTreeMap;

use format::csv::row;

use crate::grade::compute::grades::Grade;
use crate::grade::report::class::Class;
use crate::grade::store::grades::{cents, total};

pub(super) fn students(students: &BTreeMap<usize, Grade>) -> String {
    let headings = [
        "student",
        "submission",
        "points",
        "grade",
        "identified by",
        "team",
        "time",
        "deadline",
        "uploads",
        "needs a person",
    ];
    let cells = |one: &Grade| {
        let Grade { name, submission, points, grade, identity, team, time, deadline, uploads, flags, .. } =
            one;
        let (submission, points, grade) =
            (submission.clone().unwrap_or_default(), cents(*points).to_string(), grade.to_string());
        row([name, &submission, &points, &grade, identity, team, time, deadline, uploads, &flags.join("; ")])
    };
    [row(headings)].into_iter().chain(students.values().map(cells)).collect()
}

/// Returns the table of submissions, followed by the students without one.
pub(super) fn report(class: &Class, students: &BTreeMap<usize, Grade>) -> String {
    let tests = class.tests();
    let hides = class.grading.hides();
    let mut head = vec!["submission".to_owned(), "points".to_owned(), "of".to_owned(), "status".to_owned()];
    if hides {
        head.extend(["visible", "of visible", "hidden", "of hidden"].map(str::to_owned));
    }
    head.extend(tests.iter().map(|(suite, worth)| format!("{suite} {}", worth.test)));
    let deducts = class.graded.iter().any(|graded| graded.origin.late || !graded.deductions.is_empty());
    if deducts {
        head.extend(["late", "deducted"].map(str::to_owned));
    }
    let awards = class.graded.iter().any(|graded| !graded.awards.is_empty());
    head.extend(awards.then(|| "awarded".to_owned()));
    let mut table = row(&head);
    for graded in &class.graded {
        let mut cells = vec![
            graded.name.clone(),
            cents(graded.earned()).to_string(),
            class.points().to_string(),
            graded.status().to_owned(),
        ];
        if hides {
            for hidden in [false, true] {
                cells.push(graded.earned_in(&class.grading, hidden).to_string());
                cells.push(class.grading.points_in(hidden).to_string());
            }
        }
        cells.extend(tests.iter().map(|(suite, worth)| {
            let record = graded.tests().find(|(of, record)| of == suite && record.test == worth.test);
            record.map(|(_, record)| record.earned.to_string()).unwrap_or_default()
        }));
        if deducts {
            cells.push(if graded.origin.late { "late" } else { "" }.to_owned());
            cells.push(total(graded.deductions.iter().map(|one| one.points)).to_string());
        }
        cells.extend(awards.then(|| total(graded.awards.iter().map(|one| one.points)).to_string()));
        table.push_str(&row(cells));
    }
    for student in students.values().filter(|student| student.submission.is_none()) {
        let cells = [
            student.name.clone(),
            cents(student.points).to_string(),
            class.points().to_string(),
            "no submission".to_owned(),
        ];
        table.push_str(&row(cells.into_iter().chain(std::iter::repeat(String::new())).take(head.len())));
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grade::report::class::tests::class;

    #[test]
    fn hidden_tests_have_a_sum_of_their_own() {
        let mut class = class(&[("ada", &[("t01_run_a", "pass", 5.0), ("t02_search_b", "fail", 0.0)])]);
        insta::assert_snapshot!(report(&class, &BTreeMap::new()), @"
        submission,points,of,status,part2 t01_run_a,part2 t02_search_b
        ada,5,10,graded,5,0
        ");
        class.grading.suites.get_mut("part2").unwrap()[1].hidden = true;
        insta::assert_snapshot!(report(&class, &BTreeMap::new()), @"
        submission,points,of,status,visible,of visible,hidden,of hidden,part2 t01_run_a,part2 t02_search_b
        ada,5,10,graded,5,5,0,5,5,0
        ");
    }
}
