//! Reads the results of graded tests as a grader does: what the harness does not write is refused.

use std::path::Path;

use anyhow::{Context, Result, bail};
use format::{Line, Results, TestRecord};

/// The file's name, in the folder that `TESTKIT_OUT` names.
pub(crate) const FILE: &str = Results::FILE;

/// The result of one test. Instructors may give fractions of points.
pub(crate) type Record = TestRecord<f64>;

/// Reads the records of all tests.
///
/// # Errors
///
/// A line is not a record, its points are impossible, or a test has two records.
pub(crate) fn read(path: &Path) -> Result<Vec<Record>> {
    let text = host::read_lossy(path).with_context(|| format!("no results in `{}`", path.display()))?;
    parse(&text).with_context(|| format!("`{}` is not what the harness writes", path.display()))
}

/// Reads a text as [`read`] reads a file.
pub(crate) fn parse(text: &str) -> Result<Vec<Record>> {
    let mut records: Vec<Record> = Vec::new();
    for (line, number) in text.lines().zip(1..) {
        if let Some(schema) = format::newer_schema(line, format::VERSION) {
            bail!(
                "the results have format {schema}, and this program knows {}; use a newer version of it",
                format::VERSION
            );
        }
        let line: Line<f64> =
            serde_json::from_str(line).with_context(|| format!("line {number} is not a record"))?;
        let Line::Test(record) = line else { continue };
        let possible = record.points.is_finite() && record.earned >= 0.0 && record.earned <= record.points;
        if !possible || (record.passes() && record.earned < record.points) {
            let verdict = record.verdict.word();
            bail!("line {number}: {} of {} points for `{verdict}`", record.earned, record.points);
        }
        if records.iter().any(|other| other.test == record.test) {
            bail!("line {number}: a second record for `{}`", record.test);
        }
        records.push(without_additions(*record));
    }
    Ok(records)
}

/// Returns a record without the marks of instructors, with the points of its run.
pub(crate) fn without_marks(record: &Record) -> Record {
    Record {
        earned: record.earned_in_run.unwrap_or(record.earned),
        earned_in_run: None,
        waived: None,
        comment: None,
        ..record.clone()
    }
}

/// Removes everything that only graders and instructors add.
fn without_additions(record: Record) -> Record {
    Record {
        page: None,
        transcript: None,
        handout: None,
        before: None,
        waived: None,
        earned_in_run: None,
        comment: None,
        ..record
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_lines_of_a_harness_are_read() {
        let pass = r#"{"record":"test","test":"t01","verdict":"pass","points":2.0,"earned":2.0,"states":81,"waived":"x"}"#;
        let records = parse(&format!("{{\"record\":\"run\"}}\n{pass}\n")).unwrap();
        assert_eq!((records.len(), records[0].states, &records[0].waived), (1, Some(81), &None));
        let refusal = |text: &str| format!("{:#}", parse(text).unwrap_err());
        insta::assert_snapshot!(refusal(&format!("{pass}\n{pass}")), @"line 2: a second record for `t01`");
        insta::assert_snapshot!(refusal(&pass.replace(r#""earned":2.0"#, r#""earned":200"#)), @"line 1: 200 of 2 points for `pass`");
        insta::assert_snapshot!(refusal(&pass.replace("pass", "great")), @"line 1 is not a record: unknown variant `great`, expected one of `pass`, `fail`, `inconclusive`");
        assert!(refusal("test result: ok").starts_with("line 1 is not a record"));
    }
}
