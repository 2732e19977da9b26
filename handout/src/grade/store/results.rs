//! The results of suites, cached by the hashes of the work, the suite, the seed and the limits.
//!
//! Each result is a folder in `results/` whose name is all that identifies it, so the results of several machines merge by copying.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use serde_json::json;

use crate::grade::folder::Folder;
use crate::grade::store::grades::{Conditions, Grading, SuiteGrade};
use crate::grade::store::stored;

/// The file that completes a result. The traces beside it are written first.
pub(crate) const FILE: &str = "result.json";

/// The results for one set of tests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Results<'a> {
    pub(crate) folder: &'a Folder,
    pub(crate) grading: &'a Grading,
}

impl Results<'_> {
    /// Returns the folder of a suite's result on the work with this hash.
    pub(crate) fn place(self, work: &str, suite: &str) -> PathBuf {
        let conditions =
            Conditions { isolation: String::new(), ..self.grading.conditions.clone().unwrap_or_default() };
        let tests = json!([self.grading.suite_hashes.get(suite), conditions]).to_string();
        self.folder.join("results").join(format!("{work:.32}-{suite}-{:.16}", format::hash(tests.as_bytes())))
    }

    /// Returns a result. One that is damaged counts as missing, and so is tested again.
    pub(crate) fn get(self, work: &str, suite: &str) -> Option<SuiteGrade> {
        stored::read(&self.place(work, suite).join(FILE)).ok()
    }

    pub(crate) fn put(self, work: &str, grade: &SuiteGrade) -> Result<()> {
        stored::write(&self.place(work, &grade.suite).join(FILE), grade)
    }

    /// Returns the suites that have no result on some work.
    pub(crate) fn missing(self, work: &str) -> Vec<String> {
        self.grading.suite_hashes.keys().filter(|suite| self.get(work, suite).is_none()).cloned().collect()
    }

    /// Deletes a result, with anything that an interrupted run has left of it.
    pub(crate) fn forget(self, work: &str, suite: &str) -> Result<()> {
        let place = self.place(work, suite);
        let _not_there = fs::remove_file(place.join(FILE));
        if place.exists() { Ok(fs::remove_dir_all(place)?) } else { Ok(()) }
    }
}
