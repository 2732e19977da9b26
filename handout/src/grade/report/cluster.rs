//! Groups failures of a class that are the same failure, also if several tests find it: one comment of a teaching assistant
//! serves them all.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use crate::console::count;
use crate::grade::report::class::Class;
use crate::grade::store::grades::{Graded, SuiteGrade, cause};
use crate::results::Record;

/// Stands between the harness's text in `cluster` and the name of the rule that the first wrong step broke.
const RULE: &str = " | rule: ";
/// The longest name of a rule, in characters.
const RULE_MAX: usize = 200;

/// Submissions that fail in the same way, in one test or in several.
#[derive(Debug)]
pub(crate) struct Cluster<'a> {
    /// The number by which instructors name it; the same as long as the failure is.
    pub(crate) id: String,
    pub(crate) suite: &'a str,
    /// The tests in which some of them fail so, with their suites.
    pub(crate) tests: BTreeSet<(&'a str, &'a str)>,
    /// The submissions that fail so.
    pub(crate) members: BTreeSet<&'a str>,
    /// The one with the shortest trace, and its record.
    pub(crate) exemplar: (&'a Graded, &'a Record),
}

/// The groups, the largest first.
pub(crate) fn clusters(class: &Class) -> Vec<Cluster<'_>> {
    let mut groups: BTreeMap<[String; 4], Vec<(&str, &Graded, &Record)>> = BTreeMap::new();
    for graded in &class.graded {
        for (suite, record) in graded
            .tests()
            .filter(|(_, record)| !record.passes() && record.cause.as_deref() != Some(cause::UNTESTED))
        {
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
            Some(Cluster { id: id_of(&key), suite, tests, members: names, exemplar: (graded, record) })
        })
        .collect();
    // The order among equals is that of the keys.
    clusters.sort_by_key(|cluster| Reverse(cluster.members.len()));
    clusters
}

impl Cluster<'_> {
    /// Says how many submissions fail, where and how. Properties are named after what should hold, so the name alone would read like a pass.
    pub(crate) fn heading(&self) -> String {
        let record = self.exemplar.1;
        let cause = record.word();
        let what = match (rule(record), record.detector.as_deref().map(renamed::property)) {
            (Some(rule), _) => format!("broke the rule `{}`", renamed::property(rule)),
            (None, None) => cause.to_owned(),
            (None, Some(name)) => match cause {
                "violated" => format!("violated `{name}`"),
                "time-up" | "goal-not-found" | "goal-lost" | "livelock" => {
                    format!("never reached `{name}` ({cause})")
                }
                _ => format!("failed at `{name}` ({cause})"),
            },
        };

        let others = match self.tests.len() - 1 {
            0 => String::new(),
            others => format!(" and {}", count(others, "other test")),
        };
        let who = count(self.members.len(), "submission");
        format!("{who} failed {} {}{others}: {what}", self.suite, record.test).replace(char::is_control, " ")
    }
}

/// Notes in a record which rule its trace breaks, if it breaks one.
pub(crate) fn note_rule(record: &mut Record, trace: &[u8]) {
    #[derive(Deserialize)]
    struct Wrong {
        rule: String,
    }
    #[derive(Deserialize)]
    struct Trace {
        wrong: Wrong,
    }
    if let (Some(cluster), Ok(Trace { wrong })) = (&mut record.cluster, serde_json::from_slice(trace)) {
        cluster.extend(RULE.chars().chain(host::printable(&wrong.rule).chars().take(RULE_MAX)));
    }
}

fn rule(record: &Record) -> Option<&str> {
    Some(record.cluster.as_ref()?.rsplit_once(RULE)?.1)
}

/// Returns the failure among `others` that explains the cause of a record best, unless that is the record itself.
pub(crate) fn explained_by<'a>(
    suite: &str,
    record: &Record,
    others: impl IntoIterator<Item = &'a Record>,
) -> Option<&'a Record> {
    let own = record.trace.as_ref().map(|_| key(suite, record))?;
    let same = others.into_iter().filter(|other| other.trace.is_some() && key(suite, other) == own);
    same.min_by_key(|other| (length(other), &other.test)).filter(|best| best.test != record.test)
}

/// Adds a comment to all failures in a cluster. Returns whether there are any.
pub(crate) fn comment_on(class: &mut [Graded], id: &str, text: &str) -> bool {
    let mut is_found = false;
    for SuiteGrade { suite, tests, .. } in class.iter_mut().flat_map(|graded| &mut graded.suites) {
        for record in tests.iter_mut().filter(|record| !record.passes() && has_id(suite, record, id)) {
            let earlier = record.comment.take().map(|earlier| earlier + "\n\n").unwrap_or_default();
            record.comment = Some(earlier + text);
            is_found = true;
        }
    }
    is_found
}

/// Returns whether a failure is in the cluster with this identifier. Older marks name the clusters of the other keys.
fn has_id(suite: &str, record: &Record, id: &str) -> bool {
    [key, property_key, detailed_key].iter().any(|key| id_of(&key(suite, record)) == id)
}

fn id_of(key: &[String; 4]) -> String {
    format::hash(key.join("\n").as_bytes())[..8].to_owned()
}

/// Returns the texts that equal failures of different submissions share. One bug breaks the same rule wherever it shows.
fn key(suite: &str, record: &Record) -> [String; 4] {
    match rule(record) {
        Some(rule) => [suite.trim_end_matches(char::is_numeric), "rule", rule, ""].map(str::to_owned),
        // The checks of two tests have nothing in common.
        None if record.cause.as_deref() == Some("check-failed") && record.cluster.is_some() => {
            [suite, "check-failed", &record.test, ""].map(str::to_owned)
        }
        None => property_key(suite, record),
    }
}

/// One bug violates its property in many tests, stages and orders of events, so these do not count, and neither does the part of a lab.
fn property_key(suite: &str, record: &Record) -> [String; 4] {
    let [suite, cause, detector, details] = detailed_key(suite, record);
    if cause == "violated" && !detector.is_empty() {
        return [suite.trim_end_matches(char::is_numeric).to_owned(), cause, detector, String::new()];
    }
    [suite, cause, detector, details]
}

fn detailed_key(suite: &str, record: &Record) -> [String; 4] {
    let common = match &record.cluster {
        // The harness writes the test's name before what is the same in other tests as well.
        Some(cluster) => {
            let cluster = cluster.rsplit_once(RULE).map_or(cluster.as_str(), |(own, _)| own);
            cluster.strip_prefix(&record.test).unwrap_or(cluster).to_owned()
        }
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
    use crate::grade::store::grades::Grading;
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
    fn one_broken_rule_is_one_group_and_older_marks_still_name_its_failures() {
        let violates = |test: &str, property: &str, steps: u32| {
            format!(
                r#""test":"{test}","verdict":"fail","cause":"violated","detector":"{property}","cluster":"{test}/x","trace":"t","steps":{steps}"#
            )
        };
        let mut ada =
            submission("ada", &[&violates("t01", "one leader", 9), &violates("t02", "a majority", 4)]);
        let records = &mut ada.suites[0].tests;
        let older = [key, detailed_key].map(|key| id_of(&key("part2", &records[0])));
        assert_ne!(key("part2", &records[0]), key("part2", &records[1]));
        note_rule(&mut records[0], br#"{"wrong":null}"#);
        assert_eq!(rule(&records[0]), None);
        records.iter_mut().for_each(|record| note_rule(record, br#"{"wrong":{"rule":"votes count once"}}"#));
        assert_eq!(key("part2", &records[0]), key("part3", &records[1]));
        assert!(older.iter().all(|id| has_id("part2", &records[0], id)));
        let by = |place: usize| explained_by("part2", &records[place], &*records).map(|best| &*best.test);
        assert_eq!([by(0), by(1)], [Some("t02"), None]);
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
            scale: 1.0,
        };
        let found: Vec<String> = clusters(&class)
            .iter()
            .map(|c| {
                format!(
                    "{}: {} (see {})",
                    c.heading(),
                    c.members.iter().copied().collect::<Vec<_>>().join(", "),
                    c.exemplar.0.name
                )
            })
            .collect();
        insta::assert_snapshot!(found.join("\n"), @"
        3 submissions failed part2 t07: violated `election-safety`: ada, bob, joe (see bob)
        1 submission failed part2 t07 and 1 other test: does-not-compile: kim (see kim)
        1 submission failed part2 t07: panicked: eve (see eve)
        1 submission failed part2 t09 and 2 other tests: timed-out: zoe (see zoe)
        ");
    }

    #[test]
    fn a_missed_goal_does_not_read_like_a_success() {
        let record = Record {
            test: "t03".to_owned(),
            verdict: format::Judgement::Fail,
            cause: Some("time-up".to_owned()),
            detector: Some("all clients are done".to_owned()),
            ..Record::default()
        };
        let suite = SuiteGrade { suite: "echo".to_owned(), problem: None, tests: vec![record] };
        let class = Class {
            grading: Grading::example([]),
            graded: vec![Graded::example("a", vec![suite])],
            scale: 1.0,
        };
        assert_eq!(
            clusters(&class)[0].heading(),
            "1 submission failed echo t03: never reached `all clients are done` (time-up)"
        );
    }

    #[test]
    fn failed_checks_of_different_tests_are_different_groups() {
        let student = |(name, test)| {
            let fields =
                format!(r#""verdict":"fail","cause":"check-failed","cluster":"{test}/check-failed""#);
            submission(name, &[&format!(r#""test":"{test}",{fields}"#)])
        };
        let graded = [("ada", "t01"), ("bob", "t11"), ("cy", "t01")].map(student).into();
        let class = Class { grading: Grading::example([]), graded, scale: 1.0 };
        assert_eq!(Vec::from_iter(clusters(&class).iter().map(|cluster| cluster.members.len())), [2, 1]);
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
        let class = Class { grading: Grading::example([]), graded: vec![ada], scale: 1.0 };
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
