//! Groups failures of a class that are the same failure, also if several tests find it: one comment of a teaching assistant
//! serves them all.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::grade::class::Class;
use crate::grade::grades::{Graded, cause};
use crate::results::Record;

/// Submissions that fail in the same way, in one test or in several.
#[derive(Debug)]
pub(crate) struct Cluster<'a> {
    /// The number by which instructors name it; the same as long as the failure is.
    pub(crate) id: String,
    pub(crate) suite: &'a str,
    /// The tests in which some of them fail so, with their suites.
    pub(crate) tests: BTreeSet<(&'a str, &'a str)>,
    pub(crate) cause: &'a str,
    pub(crate) detector: Option<&'a str>,
    /// The submissions that fail so.
    pub(crate) members: BTreeSet<&'a str>,
    /// The one with the shortest trace, and its record.
    pub(crate) exemplar: (&'a Graded, &'a Record),
}

/// The groups, the largest first.
pub(crate) fn clusters(class: &Class) -> Vec<Cluster<'_>> {
    let mut groups: BTreeMap<[String; 4], Vec<(&str, &Graded, &Record)>> = BTreeMap::new();
    for graded in &class.graded {
        for (suite, record) in graded.tests().filter(|(_, record)| !record.passes()) {
            groups.entry(key(suite, record)).or_default().push((suite, graded, record));
        }
    }
    let mut clusters: Vec<Cluster<'_>> = groups
        .into_iter()
        .filter_map(|(key, members)| {
            let names = members.iter().map(|(_, graded, _)| graded.name.as_str()).collect();
            let tests = members.iter().map(|(suite, _, record)| (*suite, record.test.as_str())).collect();
            // Among equals the first test, and in it the first name.
            let (suite, graded, record) = members
                .into_iter()
                .min_by_key(|(_, graded, record)| (length(record), &record.test, &graded.name))?;
            Some(Cluster {
                id: id_of(&key),
                suite,
                tests,
                cause: record.word(),
                detector: record.detector.as_deref(),
                members: names,
                exemplar: (graded, record),
            })
        })
        .collect();
    // The order among equals is that of the keys.
    clusters.sort_by_key(|cluster| Reverse(cluster.members.len()));
    clusters
}

impl Cluster<'_> {
    /// Names the tests in a few words.
    pub(crate) fn tests_in_words(&self) -> String {
        let first = self.exemplar.1.test.as_str();
        match self.tests.len() {
            1 => format!("{} {first}", self.suite),
            2 => format!("{} {first} and another test", self.suite),
            more => format!("{} {first} and {} other tests", self.suite, more - 1),
        }
    }
}

/// Returns whether a failure is in the cluster with this identifier. Older marks name the finer clusters of [`detailed_key`].
pub(crate) fn has_id(suite: &str, record: &Record, id: &str) -> bool {
    [key(suite, record), detailed_key(suite, record)].iter().any(|key| id_of(key) == id)
}

fn id_of(key: &[String; 4]) -> String {
    format::hash(key.join("\n").as_bytes())[..8].to_owned()
}

/// Returns the texts that equal failures of different submissions share. One bug violates its property in many tests, stages and orders
/// of events, so these do not count, and neither does the part of a lab.
fn key(suite: &str, record: &Record) -> [String; 4] {
    let [suite, cause, detector, details] = detailed_key(suite, record);
    if cause == "violated" && !detector.is_empty() {
        return [suite.trim_end_matches(char::is_numeric).to_owned(), cause, detector, String::new()];
    }
    [suite, cause, detector, details]
}

fn detailed_key(suite: &str, record: &Record) -> [String; 4] {
    let common = match &record.cluster {
        // The harness writes the test's name before what is the same in other tests as well.
        Some(cluster) => cluster.strip_prefix(&record.test).unwrap_or(cluster).to_owned(),
        None => normal(record.message.as_deref().unwrap_or_default()),
    };
    let text = |text: &Option<String>| text.clone().unwrap_or_default();
    // A program that does not compile fails once, not once in each suite.
    let suite = if record.cause.as_deref() == Some(cause::NO_PROGRAM) { "" } else { suite };
    [suite.to_owned(), text(&record.cause), text(&record.detector), common]
}

/// Returns a message without numbers and quoted texts, which differ between two programs with the same mistake.
fn normal(message: &str) -> String {
    let mut out = String::new();
    let mut quoted = false;
    for c in message.chars() {
        if c == '"' {
            quoted = !quoted;
            out.push(c);
        } else if quoted {
            continue;
        } else if !c.is_ascii_digit() {
            out.push(c);
        } else if !out.ends_with('#') {
            out.push('#');
        }
    }
    out
}

/// Returns the length of the saved trace. A failure without a trace comes last.
fn length(record: &Record) -> usize {
    record.steps.unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grade::grades::{Grading, SuiteGrade};
    use crate::results;

    fn submission(name: &str, tests: &[&str]) -> Graded {
        let lines: Vec<String> =
            tests.iter().map(|rest| format!(r#"{{"record":"test",{rest},"points":1,"earned":0}}"#)).collect();
        let suite = SuiteGrade {
            suite: "part2".to_owned(),
            problem: None,
            tests: results::parse(&lines.join("\n")).unwrap(),
        };
        Graded::example(name, vec![suite])
    }

    #[test]
    fn the_same_failure_is_one_group_with_its_shortest_trace() {
        let message = |text: &str, steps: u32| {
            format!(
                r#""test":"t07","verdict":"fail","cause":"violated","detector":"election-safety","message":"{text}","stages":[{{"depth":3}},{{"depth":3}}],"steps":{steps}"#
            )
        };
        let class = Class {
            grading: Grading::example([]),
            graded: vec![
                submission("ada", &[&message("server3 and server12 lead term 2", 9)]),
                submission("bob", &[&message("server1 and server2 lead term 14", 7)]),
                submission(
                    "eve",
                    &[r#""test":"t07","verdict":"fail","cause":"panicked","message":"index 3 of 3""#],
                ),
                submission("joe", &[&message("server1 leads twice", 7)]),
                submission(
                    "kim",
                    &[
                        r#""test":"t07","verdict":"fail","cause":"does-not-compile","message":"no `x`""#,
                        r#""test":"t08","verdict":"fail","cause":"does-not-compile","message":"no `x`""#,
                    ],
                ),
                submission(
                    "zoe",
                    &[
                        r#""test":"t08","verdict":"fail","cause":"timed-out","cluster":"t08/run/timed-out","steps":9"#,
                        r#""test":"t09","verdict":"fail","cause":"timed-out","cluster":"t09/run/timed-out","steps":4"#,
                        r#""test":"t10","verdict":"fail","cause":"timed-out","cluster":"t10/run/timed-out","steps":9"#,
                    ],
                ),
            ],
            earlier: None,
        };
        let found: Vec<String> = clusters(&class)
            .iter()
            .map(|c| {
                format!(
                    "{}, {} {}: {} (see {})",
                    c.tests_in_words(),
                    c.cause,
                    c.detector.unwrap_or("-"),
                    c.members.iter().copied().collect::<Vec<_>>().join(", "),
                    c.exemplar.0.name
                )
            })
            .collect();
        insta::assert_snapshot!(found.join("\n"), @"
        part2 t07, violated election-safety: ada, bob, joe (see bob)
        part2 t07 and another test, does-not-compile -: kim (see kim)
        part2 t07, panicked -: eve (see eve)
        part2 t09 and 2 other tests, timed-out -: zoe (see zoe)
        ");
    }

    #[test]
    fn one_violated_property_is_one_group_and_older_numbers_still_fit() {
        let failure = |test: &str, rest: &str| {
            format!(
                r#""test":"{test}","verdict":"fail","cause":"violated","detector":"one leader","cluster":"{test}/{rest}""#
            )
        };
        let mut ada =
            submission("ada", &[&failure("t01", "run/violated"), &failure("t02", "split/violated/on_vote")]);
        ada.suites.push(SuiteGrade { suite: "part3".to_owned(), ..ada.suites[0].clone() });
        let class = Class { grading: Grading::example([]), graded: vec![ada], earlier: None };
        assert_eq!(Vec::from_iter(clusters(&class).iter().map(|cluster| cluster.tests.len())), [4]);
        let older = &format::hash(b"part2\nviolated\none leader\n/run/violated")[..8];
        let fits = class.graded[0].tests().map(|(suite, record)| has_id(suite, record, older));
        assert_eq!(Vec::from_iter(fits), [true, false, false, false]);
    }

    #[test]
    fn numbers_and_quoted_texts_do_not_count() {
        assert_eq!(normal(r#"client12 got "a\b7", expected 3"#), r#"client# got "", expected #"#);
    }
}
