//! An earlier grading of a class: to compare with, and to complete one in which only some tests were graded again. Then each test
//! that was graded again keeps its earlier record, and every record names its handout.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::grade::review::reason::Stored;
use crate::grade::store::grades::{Graded, Grading, Regraded, SuiteGrade, Worth, total};
use crate::grade::store::{files, log, shard, stored};
use crate::manifest;
use crate::results::{Record, without_marks};

/// The file that keeps it in the folder of the new results.
pub(crate) const FILE: &str = "earlier.json";

/// See the module.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Earlier {
    pub(crate) grading: Grading,
    pub(crate) graded: BTreeMap<String, Graded>,
    /// Its folder of results.
    pub(crate) folder: PathBuf,
    /// Whether it has the tests that are not graded now.
    pub(crate) completes: bool,
    /// Whether the results are free of marks, so that they can be carried over whole.
    #[serde(default)]
    pub(crate) is_unmarked: bool,
    /// The submissions that it knew of and has no result for.
    #[serde(default)]
    ungraded: BTreeSet<String>,
}

impl Earlier {
    /// Reads the `results.jsonl` of a grading.
    pub(crate) fn read(path: &Path, completes: bool) -> Result<Self> {
        let (grading, mut graded) = log::read(path)?;
        let folder = path.canonicalize()?.parent().map(Path::to_owned).unwrap_or_default();
        let mut ungraded = Self::kept(&folder)?.map(|before| before.names()).unwrap_or_default();
        ungraded.extend(shard::read_class(&folder).unwrap_or_default());
        for name in graded.values().flat_map(|one| one.origin.uploads.iter().chain([&one.name])) {
            ungraded.remove(name);
        }

        // These results are not those of the upload, which is therefore graded on all tests.
        for one in graded.values_mut().filter(|one| one.counted.is_some()) {
            one.hash.clear();
        }
        Ok(Self { grading, graded, folder, completes, is_unmarked: false, ungraded })
    }

    /// Returns the submissions of this grading and of those before it.
    pub(crate) fn names(&self) -> BTreeSet<String> {
        self.graded.keys().chain(&self.ungraded).cloned().collect()
    }

    /// Keeps it in a folder of results, or removes what an older grading has kept there.
    pub(crate) fn keep(earlier: Option<&Self>, out: &Path) -> Result<()> {
        let path = out.join(FILE);
        match earlier {
            Some(earlier) => stored::write(&path, earlier),
            None => files::discard(&path),
        }
    }

    /// Reads the one that a folder of results keeps, if there is one.
    pub(crate) fn kept(out: &Path) -> Result<Option<Self>> {
        let path = out.join(FILE);
        path.exists().then(|| stored::read(&path, 1)).transpose()
    }

    /// Returns the earlier grade of a submission, which may be under the name of one of its uploads.
    pub(crate) fn of(&self, new: &Graded) -> Option<&Graded> {
        let of_uploads = new.origin.uploads.iter().filter_map(|name| self.graded.get(name));
        self.graded.get(&new.name).or_else(|| of_uploads.max_by_key(|old| old.hash == new.hash))
    }

    /// Returns the earlier grading with the tests of this one replaced.
    pub(crate) fn grading_with(&self, new: &Grading) -> Grading {
        let old = &self.grading;
        let mut suites = old.suites.clone();
        for (suite, tests) in &new.suites {
            let all = suites.entry(suite.clone()).or_default();
            for worth in tests {
                replace(all, worth.clone(), |a: &Worth, b| a.test == b.test);
            }
        }
        let regraded = Regraded {
            tests: new.tests().map(|(suite, test)| format!("{suite} {test}")).collect(),
            version: old.version.clone(),
            hash: old.hash.clone(),
            grading_hash: old.grading_hash.clone(),
            hidden: old.hidden.clone(),
        };
        Grading { suites, only: old.only.clone(), regraded: Some(regraded), ..new.clone() }
    }

    /// Completes the results of a submission with the earlier ones of all other tests. `folder` is that of the submission's new
    /// files; the files of earlier records are copied there.
    pub(crate) fn complete(&self, new: &Graded, grading: &Grading, folder: &Path) -> Result<Graded> {
        let mut merged = new.clone();
        let is_whole = self.grading.missing_in(&new.suites).next().is_none();
        let Some(old) = self.of(new) else {
            if !is_whole {
                merged.flag("not in the earlier grading: it has only the tests that were graded now");
            }
            return Ok(merged);
        };
        if !is_whole && old.hash != new.hash {
            merged.flag("its files are not those of the earlier grading, of which its other tests are");
        }
        let names: BTreeSet<&str> =
            old.suites.iter().chain(&new.suites).map(|suite| suite.suite.as_str()).collect();
        merged.suites = Vec::new();
        for name in names {
            let [before, now] =
                [old, new].map(|graded| graded.suites.iter().find(|suite| suite.suite == name));
            let mut tests = Vec::new();
            for record in before.iter().flat_map(|suite| &suite.tests) {
                // The new folder has marks of its own.
                let mut record = with_handout(&without_marks(record), &self.grading.hash);
                self.copy(&mut record, &old.name, folder)?;
                tests.push(record);
            }
            for record in now.iter().flat_map(|suite| &suite.tests) {
                let mut record = with_handout(record, &grading.hash);
                // One is enough; older ones are in the earlier results.
                let earlier = tests.iter().find(|old| old.test == record.test);
                record.before = earlier.map(|old| Box::new(Record { before: None, ..old.clone() }));
                replace(&mut tests, record, |a, b| a.test == b.test);
            }
            let problem = now.map_or_else(
                || before.and_then(|suite| suite.problem.clone()),
                |suite| suite.problem.clone(),
            );
            merged.suites.push(SuiteGrade { suite: name.to_owned(), problem, tests });
        }
        // Only the run of a whole suite is compared with its author's.
        let before = total(old.tests().map(|(_, record)| without_marks(record).earned));
        if !is_whole && merged.earned() <= before {
            let claims = old.doubts.iter().filter(|doubt| Stored::parse(doubt) == Stored::HomeRun);
            merged.doubts.extend(claims.filter(|doubt| !new.doubts.contains(doubt)).cloned());
        }
        if merged.doubts.is_empty() && self.grading.missing_in(&merged.suites).next().is_some() {
            merged.doubts.push("some tests are in neither this grading nor the earlier one".to_owned());
        }
        Ok(merged)
    }

    /// Copies the files of an earlier record to the new results. A record does not name missing files.
    fn copy(&self, record: &mut Record, name: &str, folder: &Path) -> Result<()> {
        for named in [&mut record.trace, &mut record.page, &mut record.transcript] {
            let Some(path) = named.take() else { continue };
            let Some(inside) = manifest::normal(&path) else { continue };
            let from = self.folder.join("submissions").join(name).join(&inside);
            let to = folder.join(&inside);
            if !to.is_file() {
                if !from.is_file() {
                    continue;
                }
                files::copy(&from, &to)?;
            }
            *named = Some(path);
        }
        Ok(())
    }
}

/// Returns a record that names its handout, by default the one with this hash.
fn with_handout(record: &Record, hash: &str) -> Record {
    let handout = record.handout.clone().unwrap_or_else(|| hash.to_owned());
    Record { handout: Some(handout), ..record.clone() }
}

/// Puts a value in the place of an equal one, or at the end.
fn replace<T>(all: &mut Vec<T>, value: T, equal: impl Fn(&T, &T) -> bool) {
    match all.iter_mut().find(|other| equal(other, &value)) {
        Some(other) => *other = value,
        None => all.push(value),
    }
}
