//! Reads the results of an old folder: `log.jsonl`, and `earlier.json` where `--since` ran only some tests again.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

use super::SCHEMA;
use crate::grade::intake::origin::Origin;
use crate::grade::marks::late::Time;
use crate::grade::settings::Settings;
use crate::grade::store::grades::{CONVERTED, Graded, Grading, SuiteGrade};
use crate::results::without_marks;

pub(super) const FILE: &str = "log.jsonl";

/// See the module.
pub(super) struct Log {
    pub(super) header: Header,
    /// The last record of each submission.
    pub(super) records: BTreeMap<String, Record>,
    /// The hash of the hidden tests, also if only the results of an earlier folder have them.
    pub(super) hidden: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Header {
    #[serde(flatten)]
    pub(super) grading: Grading,
    /// The value of `--deadline`.
    pub(super) deadline: Option<String>,
}

/// A submission's latest upload.
#[derive(Clone, Deserialize)]
#[serde(try_from = "Value")]
pub(super) struct Record {
    pub(super) graded: Graded,
    pub(super) versions: Vec<Version>,
    /// The [`Log::fingerprint`] of the tests that it ran on, if it was carried over from another folder.
    pub(super) carried: Option<String>,
    /// Whether `regrade` added it.
    pub(super) is_replacement: bool,
    /// Whether a later download lacked it.
    pub(super) is_withdrawn: bool,
}

/// An earlier upload or commit.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(super) struct Version {
    /// The commit, or the hash of the files.
    pub(super) id: String,
    pub(super) at: Option<String>,
    pub(super) late: bool,
    pub(super) attachment: Option<u64>,
    pub(super) times: Vec<Time>,
    pub(super) is_rewritten: bool,
    pub(super) suites: Option<Vec<SuiteGrade>>,
}

#[derive(Deserialize)]
struct Earlier {
    grading: Grading,
    graded: BTreeMap<String, Record>,
    /// Whether it has the tests that the log lacks.
    completes: bool,
}

impl TryFrom<Value> for Record {
    type Error = serde_json::Error;

    fn try_from(line: Value) -> Result<Self, Self::Error> {
        let mut graded = Graded::deserialize(&line)?;
        // The work was as old as the first commit that had it.
        if let Some((commit, since)) =
            graded.origin.commit.as_mut().zip(line["origin"]["commit"]["unchanged_since"].as_i64())
        {
            commit.time = since;
        }
        Ok(Self {
            graded,
            versions: Option::deserialize(&line["versions"])?.unwrap_or_default(),
            carried: Option::deserialize(&line["carried"])?,
            is_replacement: line["origin"]["is_replacement"] == true,
            is_withdrawn: false,
        })
    }
}

impl Version {
    /// Returns its origin, given that of the latest upload.
    pub(super) fn origin(&self, latest: &Origin) -> Origin {
        Origin {
            at: self.at.clone(),
            late: self.late,
            attachment: self.attachment,
            commit: None,
            other_reading: None,
            ..latest.clone()
        }
    }
}

/// Returns whether a folder has a log, however damaged.
pub(super) fn is_in(folder: &Path) -> bool {
    host::read_lossy(folder.join(FILE))
        .is_ok_and(|text| text.lines().next().is_some_and(|line| line.contains(r#""record":"grading""#)))
}

impl Log {
    pub(super) fn read(old: &Path) -> Result<Self> {
        let text = host::read_lossy(old.join(FILE))?;
        // The last line was cut if the grader was killed.
        let mut lines = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        let first = lines.next().unwrap_or_default();
        ensure!(
            format::newer_schema(first, SCHEMA).is_none(),
            "`{FILE}` has a newer format; use a newer version of this program"
        );
        let header: Header = serde_json::from_str(first).with_context(|| format!("`{FILE}` is damaged"))?;

        let mut records = BTreeMap::<String, Record>::new();
        for (line, number) in lines.zip(2..) {
            let record: Record =
                serde_json::from_str(line).with_context(|| format!("`{FILE}`, line {number}, is damaged"))?;
            if record.graded.record == "withdrawn" {
                records.entry(record.graded.name).and_modify(|known| known.is_withdrawn = true);
            } else {
                records.insert(record.graded.name.clone(), record);
            }
        }

        let mut log = Self { hidden: header.grading.hidden.clone(), header, records };
        if let Some(earlier) =
            super::read::<Earlier>(old, "earlier.json")?.filter(|earlier| earlier.completes)
        {
            log.complete(earlier);
        }
        Ok(log)
    }

    /// Adds the tests that were not run again.
    fn complete(&mut self, earlier: Earlier) {
        self.hidden = self.hidden.take().or(earlier.grading.hidden);
        let suites = &mut self.header.grading.suites;
        for (suite, old) in earlier.grading.suites {
            let tests = suites.entry(suite).or_default();
            *tests = overlaid(old, tests, |worth| &worth.test);
        }

        for Record { graded, .. } in self.records.values_mut().filter(|record| record.carried.is_none()) {
            let mut names = [&graded.name].into_iter().chain(&graded.origin.uploads);
            let Some(old) = names.find_map(|name| earlier.graded.get(name)) else { continue };

            let mut old = old.graded.suites.clone();
            old.iter_mut()
                .flat_map(|suite| &mut suite.tests)
                .for_each(|record| *record = without_marks(record));
            for suite in &mut graded.suites {
                let before =
                    old.iter().find(|before| before.suite == suite.suite).map(|before| before.tests.clone());
                suite.tests = overlaid(before.unwrap_or_default(), &suite.tests, |record| &record.test);
            }
            graded.suites = overlaid(old, &graded.suites, |suite| &suite.suite);
        }
    }

    /// Returns the hash by which the releases told whether carried results are those of the current tests.
    pub(super) fn fingerprint(&self) -> String {
        let grading = &self.header.grading;
        let seed = grading.conditions.as_ref().and_then(|conditions| conditions.seed);
        format::hash(
            json!([grading.grading_hash, grading.hidden, grading.suites, seed]).to_string().as_bytes(),
        )
    }

    /// Returns the tests. The handout may be gone, so a suite's hash stands for all of it.
    pub(super) fn grading(&self, settings: &Settings) -> Grading {
        let grading = self.header.grading.clone();
        let suite_hashes = grading
            .suites
            .keys()
            .map(|suite| (suite.clone(), format!("{CONVERTED}{}", self.fingerprint())))
            .collect();
        Grading {
            conditions: Some(settings.conditions()),
            suite_hashes,
            hidden: self.hidden.clone(),
            ..grading
        }
    }
}

/// Puts each new value in the place of the old one with its name, or at the end.
fn overlaid<T: Clone>(mut all: Vec<T>, new: &[T], name: fn(&T) -> &String) -> Vec<T> {
    for value in new {
        match all.iter_mut().find(|old| name(old) == name(value)) {
            Some(old) => *old = value.clone(),
            None => all.push(value.clone()),
        }
    }
    all
}
