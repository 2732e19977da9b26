//! Decides which work has to run on which suites, and runs it.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};

use crate::console::note;
use crate::grade::compute::Cohort;
use crate::grade::compute::score::Tested;
use crate::grade::compute::students::Set;
use crate::grade::folder::Folder;
use crate::grade::run::exam::Exam;
use crate::grade::run::{self, Prepare, Setup, Task};
use crate::grade::settings::Settings;
use crate::grade::store::grades::{CONVERTED, Grading, SCHEMA};
use crate::grade::store::results::Results;
use crate::grade::store::shard::Shard;
use crate::grade::store::{stored, work};

/// The file that has the tests of the last run.
pub(crate) const FILE: &str = "tests.json";

pub(crate) const NO_EXAM: &str =
    "this folder lacks its handout or its hidden tests; name them with `--handout` and `--hidden`";

/// The options for the tests of one run.
#[derive(Debug, clap::Args)]
pub(super) struct Testing {
    /// Test a student's work again, or one upload, after a failure of the machine. The new result counts
    #[arg(long, value_name = "NAME", conflicts_with = "no_tests")]
    again: Vec<String>,
    /// The number of submissions to test in parallel
    #[arg(long, default_value_t = 1)]
    jobs: usize,
    /// Test nothing; work without a result is flagged
    #[arg(long)]
    no_tests: bool,
    /// Test only this part of the work, and write no reports: `3/10` is the third of ten
    #[arg(long, value_name = "N/ALL", conflicts_with = "no_tests")]
    shard: Option<Shard>,
}

impl Testing {
    pub(super) fn is_shard(&self) -> bool {
        self.shard.is_some()
    }

    /// Returns the tests that count, and the errors of the work that could not be tested.
    pub(super) fn run(
        &self,
        folder: &Folder,
        cohort: &Cohort<'_>,
        exam: Option<&Exam>,
        settings: &Settings,
        prepare: Prepare<'_>,
    ) -> Result<(Grading, BTreeMap<String, String>)> {
        let mut grading = grading(stored::read_if_present(&folder.stored(FILE))?, exam, settings)?;
        let tasks = self.tasks(cohort, Results { folder, grading: &grading })?;
        let knows_tests = grading.suites.len() == grading.suite_hashes.len();

        let Some(exam) = exam.filter(|_| !(knows_tests && tasks.is_empty())) else {
            if !tasks.is_empty() {
                note(format!("some work is not tested, since {NO_EXAM}"));
            }
            stored::write(&folder.stored(FILE), &grading)?;
            return Ok((grading, tasks.into_iter().map(|task| (task.name, NO_EXAM.to_owned())).collect()));
        };

        let jobs = self.jobs.clamp(1, tasks.len().max(1));
        let conditions = &settings.conditions();
        let tester = prepare(Setup { folder, exam, conditions, jobs })?;
        for (suite, tests) in tester.tests() {
            grading.suites.entry(suite.clone()).or_insert_with(|| tests.clone());
        }
        stored::write(&folder.stored(FILE), &grading)?;

        note(format!("suites that count: {}", grading.shares()));
        let failures = run::all(&tasks, &*tester, Results { folder, grading: &grading }, jobs)?;
        Ok((grading, failures))
    }

    /// Returns the work that may count and lacks a result. Equal files are tested once.
    fn tasks(&self, cohort: &Cohort<'_>, results: Results<'_>) -> Result<Vec<Task>> {
        let again = self.again.iter().map(|name| named_uploads(name, cohort).context("`--again`"));
        let again = Set::from_iter(again.collect::<Result<Vec<_>>>()?.into_iter().flatten());

        let mut tasks = BTreeMap::new();
        for at in again.iter().copied().chain(cohort.all_needed()).filter(|_| !self.no_tests) {
            let upload = &cohort.uploads.all[at];
            let Some(hash) = upload.hash().filter(|hash| !tasks.contains_key(hash)) else { continue };

            let suites = if again.contains(&at) {
                results.grading.suite_hashes.keys().cloned().collect()
            } else {
                results.missing(hash)
            };
            if suites.is_empty() || self.shard.is_some_and(|shard| !shard.has(hash)) {
                continue;
            }
            match work::read(results.folder, hash) {
                Some(_) => drop(
                    tasks.insert(hash, Task { name: upload.name.clone(), hash: hash.to_owned(), suites }),
                ),
                None => note(format!(
                    "{}: the files of upload {} were not kept; give its download again",
                    upload.name, upload.id
                )),
            }
        }

        let mut tasks = Vec::from_iter(tasks.into_values());
        tasks.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(tasks)
    }
}

fn named_uploads(name: &str, cohort: &Cohort<'_>) -> Result<Set> {
    if let Some(at) = cohort.uploads.position(name) {
        return Ok([at].into());
    }
    let students = cohort.students.named(name, cohort.roster)?;
    let uploads = Set::from_iter(students.into_iter().flat_map(|at| cohort.needed(&cohort.students.all[at])));
    ensure!(!uploads.is_empty(), "`{name}` has no upload");
    Ok(uploads)
}

/// Brings the tests of the last run up to date. A suite that has changed has a new hash, and lacks its tests until it is compiled.
fn grading(last: Option<Grading>, exam: Option<&Exam>, settings: &Settings) -> Result<Grading> {
    let mut grading = Grading {
        record: "grading".to_owned(),
        schema: SCHEMA,
        conditions: Some(settings.conditions()),
        shown: settings.shown(),
        ..last.unwrap_or_default()
    };
    let Some(exam) = exam else {
        let named = settings.suites.clone().unwrap_or_default();
        ensure!(!named.is_empty() && named.iter().all(|suite| grading.suites.contains_key(suite)), NO_EXAM);
        grading.suites.retain(|suite, _| named.contains(suite));
        grading.suite_hashes.retain(|suite, _| named.contains(suite));
        return Ok(grading);
    };

    // A converted folder has hashes of its own, which hold while the handout does.
    let edition = exam.handout.edition.clone();
    let is_same = grading.grading_hash == edition.grading_hash && grading.hidden == exam.hidden_hash();
    let mut suite_hashes = BTreeMap::new();
    for suite in &exam.suites {
        let known = grading
            .suite_hashes
            .get(&suite.name)
            .filter(|hash| is_same && hash.starts_with(CONVERTED))
            .cloned();
        suite_hashes.insert(suite.name.clone(), known.map_or_else(|| exam.suite_hash(suite), Ok)?);
    }
    grading.suites.retain(|suite, _| suite_hashes.get(suite) == grading.suite_hashes.get(suite));

    let (version, hash, grading_hash) = (edition.version, edition.hash, edition.grading_hash);
    Ok(Grading { version, hash, grading_hash, hidden: exam.hidden_hash(), suite_hashes, ..grading })
}

/// Reads the results of the work that may count.
pub(super) fn tested(cohort: &Cohort<'_>, results: Results<'_>) -> Tested {
    let mut tested = Tested::new();
    for hash in cohort.all_needed().into_iter().filter_map(|at| cohort.uploads.all[at].hash()) {
        let suites = || results.grading.suites.keys().filter_map(|suite| results.get(hash, suite)).collect();
        tested.entry(hash.to_owned()).or_insert_with(suites);
    }
    tested
}
