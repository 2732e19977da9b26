//! Compares the situations that tests have met with those that they were written for, or that `handout/requirements/situations.md` demands.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use libtest_mimic::Failed;
use testkit::{TestRecord, WRITTEN_FOR};

/// The list, from the folder of a lab.
const LIST: &str = "../../handout/requirements/situations.md";

/// The occurrences that were met in each circumstance, each with its count.
pub(crate) type Met = BTreeMap<String, BTreeMap<String, u64>>;

/// Reads the situations of some tests from their folder of results.
pub(crate) fn read(folder: &Path, records: &[TestRecord]) -> Result<Met, Failed> {
    let mut all = Met::new();
    let files = records.iter().map(|record| folder.join(format!("{}.situations.json", record.test)));
    for file in files.filter(|file| file.exists()) {
        for (circumstance, occurrences) in serde_json::from_slice::<Met>(&fs::read(file)?)? {
            let counts = all.entry(circumstance).or_default();
            for (occurrence, count) in occurrences {
                *counts.entry(occurrence).or_default() += count;
            }
        }
    }
    Ok(all)
}

/// Fails unless a run has reached each situation that its tests were written for, apart from some that it is known to miss.
pub(crate) fn are_reached(met: &Met, missing: &[&str]) -> Result<(), Failed> {
    let recorded = met.get(WRITTEN_FOR).ok_or("no test has recorded a situation")?;
    let unreached = recorded.iter().filter(|(_, count)| **count == 0);
    let missed =
        Vec::from_iter(unreached.map(|(name, _)| name.as_str()).filter(|name| !missing.contains(name)));
    if missed.is_empty() {
        return Ok(());
    }
    Err(format!("the tests pass without reaching what they were written for:\n{}", missed.join("\n")).into())
}

/// Fails unless a run has met every situation of a suite.
pub(crate) fn are_met(suite: &str, seed: u64, met: &Met) -> Result<(), Failed> {
    let list = fs::read_to_string(LIST).map_err(|error| format!("cannot read `{LIST}`: {error}"))?;
    let section = list.split("\n## ").find_map(|section| section.strip_prefix(suite)?.strip_prefix('\n'));
    let rows =
        Vec::from_iter(section.unwrap_or_default().lines().filter(|line| line.starts_with("| ")).skip(1));
    if rows.is_empty() {
        return Err(format!("`{LIST}` names no situation of `{suite}`").into());
    }
    let mut missed = Vec::new();
    for row in rows {
        let ["", rule, circumstances, occurrences, ""] = Vec::from_iter(row.split('|').map(str::trim))[..]
        else {
            return Err(format!("this row does not have three cells: {row}").into());
        };
        for circumstance in circumstances.split("; ") {
            let is_met = |occurrence| met.get(circumstance).is_some_and(|met| met.contains_key(occurrence));
            let unmet = occurrences.split("; ").filter(|occurrence| !is_met(*occurrence));
            missed.extend(unmet.map(|occurrence| format!("{circumstance}: {occurrence} ({rule})")));
        }
    }
    if missed.is_empty() {
        return Ok(());
    }
    Err(format!("with seed {seed}, the guided tests of `{suite}` do not meet:\n{}", missed.join("\n")).into())
}
