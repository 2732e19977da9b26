//! Makes sure that pasting the offered lines lowers no grade.

use std::collections::BTreeMap;

use anyhow::Result;

use crate::grade::marks::Marks;
use crate::grade::review::paste;
use crate::grade::review::student::Student;
use crate::grade::review::students::Decided;

/// Tries all offered lines, and comments out those of the students who would lose points or whose loss they would accept.
/// `decide` grades the class with other marks.
pub(crate) fn disarm(
    decided: &mut Decided,
    marks: &Marks,
    decide: impl FnOnce(&Marks) -> Result<Decided>,
) -> Result<()> {
    let lines = String::from_iter(decided.attention.iter().map(|question| question.answer.as_str()));
    if lines.is_empty() {
        return Ok(());
    }
    // Tables cannot be appended to an inline array, so pasting them would be an error too.
    let Ok(pasted) = Marks::parse(format!("{}\n{lines}", marks.text)) else { return Ok(()) };
    let after = decide(&pasted)?.students;
    let after =
        BTreeMap::from_iter(after.iter().map(|student| ((student.row, &student.name), grade(student))));

    let would_lose = |at: &usize| {
        let student = &decided.students[*at];
        let new = after.get(&(student.row, &student.name)).copied().flatten();
        new.is_some() && (new < grade(student) || new < student.fallen_from)
    };
    for question in decided.attention.iter_mut().filter(|question| question.students.iter().any(would_lose)) {
        question.answer = paste::disarmed(&question.answer);
    }
    Ok(())
}

fn grade(student: &Student) -> Option<f64> {
    student.grade.as_ref()?.parse().ok()
}
