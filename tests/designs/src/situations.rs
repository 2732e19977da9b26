//! Compares the situations that guided tests have met with those that `handout/requirements/situations.md` demands.

use std::collections::BTreeSet;
use std::fs;

use libtest_mimic::Failed;

use crate::Ran;

/// The list, from the folder of a lab.
const LIST: &str = "../../handout/requirements/situations.md";

/// Fails unless the notes of a run have every situation of a suite.
pub(crate) fn are_met(suite: &str, seed: u64, ran: &Ran) -> Result<(), Failed> {
    let list = fs::read_to_string(LIST).map_err(|error| format!("cannot read `{LIST}`: {error}"))?;
    let notes =
        ran.records.iter().flat_map(|record| &record.block).filter_map(|line| line.trim().split_once(": "));
    let met: BTreeSet<(&str, &str)> = notes
        .flat_map(|(circumstance, counts)| {
            counts.split(", ").filter_map(move |count| Some((circumstance, count.rsplit_once(" (")?.0)))
        })
        .collect();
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
            let unmet =
                occurrences.split("; ").filter(|occurrence| !met.contains(&(circumstance, occurrence)));
            missed.extend(unmet.map(|occurrence| format!("{circumstance}: {occurrence} ({rule})")));
        }
    }
    if missed.is_empty() {
        return Ok(());
    }
    Err(format!("with seed {seed}, the guided tests of `{suite}` do not meet:\n{}", missed.join("\n")).into())
}
