//! Adds the lines that ran to the source locations in a submission's feedback.
//!
//! This compiles a suite once more, with coverage counters, so it comes after all points are known and has no effect on them. It uses
//! only the public suites: nothing of a hidden test reaches the author.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::Path;

use anyhow::Result;

use crate::grade::report::cluster;
use crate::grade::run::one::{Grader, Work};
use crate::grade::run::slot::Locator;
use crate::grade::run::time::Budget;
use crate::grade::run::traces;
use crate::grade::store::grades::SuiteGrade;
use crate::grade::store::stored;
use crate::results::Record;

/// The largest number of lines that a handler and three locations take.
const LINES_MAX: usize = 15;
/// The beginnings of the first of those lines, and of the others.
const FIRST: [&str; 2] = ["handler of event ", "--> "];
const LATER: [&str; 2] = ["--> ", "or "];

/// Finds the executed lines of the failures that the feedback on a suite explains: one for each cause.
pub(crate) fn add(
    grader: &Grader<'_>,
    work: &Work<'_>,
    grade: &mut SuiteGrade,
    budget: &mut Budget,
) -> Result<()> {
    let Work { slot, tree, results, .. } = *work;
    let folder = &results.place(work.hash, &grade.suite);
    let public =
        || grade.tests.iter().filter(|record| !results.grading.is_hidden(&grade.suite, &record.test));
    let wanted: BTreeSet<String> = public()
        .filter(|record| {
            has_suspect(record) && cluster::explained_by(&grade.suite, record, public()).is_none()
        })
        .map(|record| record.test.clone())
        .collect();
    let suite = grader.setup.exam.public.iter().find(|suite| suite.name == grade.suite && !wanted.is_empty());
    let (Some(suite), Some(lab), Some(reader)) = (suite, &grader.lab, &grader.reader) else { return Ok(()) };
    slot.forget_programs()?;
    slot.set(tree)?;
    let program = slot.build_with_counters(suite, &grader.setup.exam.packages(), budget)?;
    for record in grade.tests.iter_mut().filter(|record| wanted.contains(&record.test)) {
        let (Some(path), Some(old)) = (record.trace.clone(), locations(&record.block)) else { continue };
        let located = match &program {
            Some(program) if !work.deadline.is_over() => {
                let locator = Locator { lab, reader, program, deadline: work.deadline };
                slot.locate(&locator, suite, &fs::read(folder.join(&path))?, traces::MOST_TRACE)?
            }
            _ => None,
        };
        let Some((trace, said)) = located else {
            let remark = "    the lines that ran are not known; run the test to get them";
            record.block.insert(old.end, remark.to_owned());
            continue;
        };
        let new = said.lines().take(LINES_MAX).map(|line| format!("  {}", host::printable(line)));
        record.block.splice(old, new);
        stored::write_bytes(&folder.join(&path), &trace)?;
        traces::export(slot, lab, record, &trace, Path::new(&path), folder)?;
    }
    Ok(())
}

/// Whether the lines that ran would add to a failure. The location of a handler's own fault is exact.
fn has_suspect(record: &Record) -> bool {
    let is_exact = |cause: &str| cause.starts_with("handler-") || cause == "nondeterministic";
    record.trace.is_some()
        && !record.cause.as_deref().is_some_and(is_exact)
        && locations(&record.block).is_some()
}

/// The lines of a block that show source locations: from the handler to the end of the last frame.
fn locations(block: &[String]) -> Option<Range<usize>> {
    let first =
        block.iter().position(|line| FIRST.iter().any(|start| line.trim_start().starts_with(start)))?;
    let belongs = |line: &&String| {
        let line = line.trim_start();
        LATER.iter().any(|start| line.starts_with(start))
            || line.trim_start_matches(|c: char| c.is_ascii_digit() || c == ' ').starts_with('|')
    };
    Some(first..first + 1 + block[first + 1..].iter().take_while(belongs).count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_locations_of_a_block_end_with_the_last_frame() {
        let block = "  A claim.\n  error: it broke\n    --> a.rs:87, in f\n     |\n  87 | x\n     | ^ event 3 runs this line\n     \
                     or a.rs:9, in g\n   9 | y\n    event 3: a timer\n    or else";
        let block: Vec<String> = block.lines().map(str::to_owned).collect();
        assert_eq!(locations(&block), Some(2..8));
        assert_eq!(locations(&block[..2]), None);
        let block = [
            "event 3: a timer",
            "handler of event 3: a.rs:5, in on_timer",
            "--> a.rs:7",
            "7 | x",
            "--> a.rs:8",
            "before event 3",
        ];
        assert_eq!(locations(&block.map(str::to_owned)), Some(1..5));
    }
}
