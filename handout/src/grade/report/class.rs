//! A class: all submissions with their grades.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::grade::store::grades::{Graded, Grading, Worth, cents};

/// See the module.
#[derive(Debug)]
pub(crate) struct Class {
    pub(crate) grading: Grading,
    /// By name.
    pub(crate) graded: Vec<Graded>,
    /// The gradebook's points for one point of the tests.
    pub(crate) scale: f64,
}

impl Class {
    /// Returns the tests with their suites, in the order in which they run.
    pub(crate) fn tests(&self) -> Vec<(&str, &Worth)> {
        self.grading
            .suites
            .iter()
            .flat_map(|(suite, tests)| tests.iter().map(move |worth| (suite.as_str(), worth)))
            .collect()
    }

    /// Returns the points of all tests.
    pub(crate) fn points(&self) -> f64 {
        self.grading.points()
    }

    /// Returns these on the gradebook's scale.
    pub(crate) fn most(&self) -> f64 {
        cents(self.points() * self.scale)
    }

    /// Returns submissions with the same graded files.
    pub(crate) fn equal(&self) -> Vec<Vec<&str>> {
        let mut same: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for graded in self.graded.iter().filter(|graded| graded.refused.is_none()) {
            same.entry(&graded.hash).or_default().push(&graded.name);
        }
        same.into_values().filter(|names| names.len() > 1).collect()
    }

    /// Returns submissions with different files whose searches visited exactly as many states, to the same depths, in every
    /// stage. Names and layout do not change these numbers; messages, fields and timers do. Where searches are small, or a good
    /// part of the class has the same numbers, these are typical of the lab and prove nothing.
    pub(crate) fn alike(&self) -> Vec<Alike<'_>> {
        let mut by_stages: BTreeMap<Vec<Searched<'_>>, Vec<&Graded>> = BTreeMap::new();
        for graded in &self.graded {
            by_stages.entry(searched(graded)).or_default().push(graded);
        }
        let many = (self.graded.len() / 4).max(2);
        let alike = by_stages.into_iter().filter_map(|(stages, graded)| {
            let states = stages.iter().map(|stage| stage.states).sum();
            let differ = graded.iter().any(|one| one.hash != graded[0].hash);
            (differ && graded.len() <= many && states >= STATES_THAT_TELL).then(|| Alike {
                names: graded.iter().map(|graded| graded.name.as_str()).collect(),
                stages: stages.len(),
                states,
            })
        });
        alike.collect()
    }
}

/// Fewer states in all stages together may be the same by chance.
const STATES_THAT_TELL: u64 = 10_000;

/// Submissions that behave alike: see [`Class::alike`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Alike<'a> {
    pub(crate) names: Vec<&'a str>,
    /// The number of stages of searches.
    pub(crate) stages: usize,
    /// The number of states visited.
    pub(crate) states: u64,
}

/// The part of a space that a stage of a search visited.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Searched<'a> {
    suite: &'a str,
    test: &'a str,
    stage: &'a str,
    states: u64,
    depth: u32,
}

fn searched(graded: &Graded) -> Vec<Searched<'_>> {
    let mut all = Vec::new();
    for (suite, record) in graded.tests() {
        all.extend(record.stages.iter().map(|stage| Searched {
            suite,
            test: &record.test,
            stage: &stage.name,
            states: stage.states,
            depth: stage.depth,
        }));
    }
    all
}

/// Removes everything that differs from run to run: times, and the texts that name them.
pub(crate) fn without_times(value: &mut Value) {
    match value {
        Value::Object(map) => {
            map.retain(|key, _| {
                !matches!(key.as_str(), "seconds" | "block" | "run" | "executable" | "repository")
            });
            map.values_mut().for_each(without_times);
        }
        Value::Array(values) => values.iter_mut().for_each(without_times),
        _ => {}
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::grade::store::grades::SuiteGrade;
    use crate::results;

    /// A test, its verdict, and its points.
    type Came = (&'static str, &'static str, f64);

    /// A class of one suite, whose tests have 5 points each: names, and the result of each test.
    pub(in crate::grade) fn class(submissions: &[(&str, &[Came])]) -> Class {
        let graded = |(name, tests): &(&str, &[Came])| {
            let line = |(test, verdict, earned): &Came| {
                let cause = if *verdict == "pass" { "null" } else { "\"violated\"" };
                format!(
                    r#"{{"record":"test","test":"{test}","verdict":"{verdict}","cause":{cause},"points":5,"earned":{earned},"message":"{test}"}}"#
                )
            };
            let lines: Vec<String> = tests.iter().map(line).collect();
            let tests = results::parse(&lines.join("\n")).unwrap();
            Graded::example(name, vec![SuiteGrade { suite: "part2".to_owned(), problem: None, tests }])
        };
        let tests = submissions.first().map_or(&[][..], |(_, tests)| *tests);
        let worth = |(test, ..): &Came| Worth { test: (*test).to_owned(), points: 5.0, hidden: false };
        let grading = Grading::example([("part2".to_owned(), tests.iter().map(worth).collect())]);
        Class { grading, graded: submissions.iter().map(graded).collect(), scale: 1.0 }
    }

    /// A class of one suite with a search of one stage: names, what tells their files apart, and how many states it visited.
    fn searching(submissions: &[(&str, &str, u64)]) -> Class {
        let mut class = class(&submissions.iter().map(|(name, ..)| (*name, &[][..])).collect::<Vec<_>>());
        for (graded, (_, hash, states)) in class.graded.iter_mut().zip(submissions) {
            graded.hash = (*hash).to_owned();
            let line = format!(
                r#"{{"record":"test","test":"t01","verdict":"pass","points":5,"earned":5,
                "stages":[{{"name":"all","states":{states},"depth":9}}]}}"#
            );
            graded.suites[0].tests = results::parse(&line.replace('\n', " ")).unwrap();
        }
        class
    }

    #[test]
    fn equal_numbers_of_states_are_reported_unless_they_are_common() {
        let two = [("ada", "a", 70_000), ("bob", "b", 70_000), ("cy", "c", 70_001), ("dee", "d", 90_000)];
        let expected = [Alike { names: vec!["ada", "bob"], stages: 1, states: 70_000 }];
        assert_eq!(searching(&two).alike(), expected);
        // Equal files are named elsewhere, and small numbers are equal by chance.
        let equal = [("ada", "a", 70_000), ("bob", "a", 70_000), ("cy", "c", 50), ("dee", "d", 50)];
        assert_eq!(searching(&equal).alike(), []);
        // Three of four: that is how one solves this lab.
        let usual = [("ada", "a", 70_000), ("bob", "b", 70_000), ("cy", "c", 70_000), ("dee", "d", 90_000)];
        assert_eq!(searching(&usual).alike(), []);
    }
}
