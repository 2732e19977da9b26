//! Groups the failures of a run by cause, and explains each cause once, from the failure that shows it best.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use format::{Technique, TestRecord};
use trace::model::line::{Line, Role};
use trace::numbers::counted;
use trace::text::wrapped;

use crate::diagnosis::{Diagnosis, short_name};

/// A test that did not pass.
pub(crate) type Failing<'a> = (&'a TestRecord, &'a Diagnosis);

/// The explanation of each cause: first those with a wrong step, then those that point at code, and among equals the one that loses most
/// points. Tests that need a part which may have been skipped come last. `has_events` says whether the events of the failures were printed.
pub(crate) fn lines(failing: &[Failing<'_>], has_events: bool, width: usize) -> Vec<Line> {
    let mut best = failing.to_vec();
    best.sort_by_key(|failing| rank(*failing));
    let mut known = BTreeSet::new();
    best.retain(|(_, diagnosis)| known.insert(&diagnosis.cause));
    let of_cause = |diagnosis: &Diagnosis| -> Vec<&TestRecord> {
        failing
            .iter()
            .filter(|(_, other)| other.cause == diagnosis.cause)
            .map(|(record, _)| *record)
            .collect()
    };
    best.sort_by_key(|(record, diagnosis)| {
        let same = of_cause(diagnosis);
        let says_little = (record.steps.is_none(), !diagnosis.explained.has_code, clarity(record).0);
        (
            !diagnosis.needs.is_empty(),
            (!diagnosis.is_named).then_some(says_little),
            Reverse((lost(&same), same.len())),
        )
    });
    let mut lines = Vec::new();
    for (record, diagnosis) in &best {
        lines.extend(explained((record, diagnosis), &of_cause(diagnosis), has_events, width));
    }
    if failing.len() > 1 && failing.iter().all(|(_, diagnosis)| !diagnosis.needs.is_empty()) {
        lines.extend(needs(failing, width));
    } else if let [(first, diagnosis), _, ..] = best[..] {
        let (count, name) = (best.len(), short_name(first));
        lines.push(Line::plain(format!(
            "{count} errors; one bug may cause them all. Begin with the first, in {name}:"
        )));
        lines.push(Line::plain(format!("  {}", diagnosis.again)));
    }
    lines
}

/// Lists the failing tests by what they need from earlier parts.
fn needs(failing: &[Failing<'_>], width: usize) -> Vec<Line> {
    let mut tests: BTreeMap<&str, Vec<&TestRecord>> = BTreeMap::new();
    for (record, diagnosis) in failing {
        for feature in &diagnosis.needs {
            tests.entry(feature).or_default().push(record);
        }
    }

    let mut lines = wrapped(
        "Every failing test needs something from an earlier part. If you have skipped it, write it first:",
        width,
    );
    lines.extend(tests.iter().map(|(feature, records)| format!("  {feature}: {}", names(records))));
    lines.into_iter().map(Line::plain).collect()
}

/// The explanation of one failure, and the commands for it. `same` are the tests with its cause, once all have run.
pub(crate) fn explained(
    (record, diagnosis): Failing<'_>,
    same: &[&TestRecord],
    has_events: bool,
    width: usize,
) -> Vec<Line> {
    let mut details = Vec::from_iter(diagnosis.needs_sentence().iter().flat_map(|it| wrapped(it, width)));
    // Without a wrong step, the reader has to know what the test was trying.
    if !diagnosis.is_named && !has_events {
        let stage =
            diagnosis.stage.as_ref().map(|stage| format!(" It failed in {stage}.")).unwrap_or_default();
        details.extend(wrapped(
            &format!("{} checks this claim: {}{stage}", short_name(record), diagnosis.claim),
            width,
        ));
    }
    if !diagnosis.is_named {
        details.extend(diagnosis.facts.iter().cloned());
    }
    if !same.is_empty() {
        details.extend(wrapped(&fails(same), width));
    }

    let mut lines = diagnosis.explained.lines.clone();
    lines.extend(details.iter().map(|line| Line::plain(format!("  {line}"))));

    let command = |name: &str, command: &str| Line::of(Role::Strong, name).with(Role::Plain, command);
    if let Some(trace) = &diagnosis.trace {
        lines.push(command("  next: ", &format!("cargo lab show {trace}")));
        if diagnosis.locatable.is_some() {
            lines.push(command("  the lines that ran: ", &format!("cargo lab locate {trace}")));
        }
        if has_events && host::os::process::CAN_DEBUG {
            lines.push(command("  debug: ", &format!("cargo lab debug {trace}")));
        }
    }
    if !has_events {
        let name = if diagnosis.events.is_empty() { "  again: " } else { "  again, with events: " };
        lines.push(command(name, &diagnosis.again));
    }
    lines.push(Line::new());
    lines
}

/// Less is better. A named wrong step says most.
fn rank((record, diagnosis): Failing<'_>) -> impl Ord {
    (
        !diagnosis.needs.is_empty(),
        !diagnosis.is_named,
        record.steps.is_none(),
        !diagnosis.explained.is_located,
        !diagnosis.explained.has_code,
        clarity(record),
    )
}

/// The order of the failures with one cause, the clearest first.
pub(crate) type Clarity = (u8, bool, usize, Option<u32>);

/// A violation says most, then the way to the state nearest to a goal, and then a run whose time was up. A staged scenario tells a
/// better story than a guided search.
pub(crate) fn clarity(record: &TestRecord) -> Clarity {
    let says_little = match record.cause.as_deref() {
        Some("time-up" | "waited" | "too-many-events" | "check-failed" | "refused" | "panicked") => 2,
        Some("goal-not-found") => 1,
        _ => 0,
    };
    let is_guided = Technique::of(&record.test) == Technique::Guided;
    (says_little, is_guided, record.steps.unwrap_or(usize::MAX), record.number)
}

fn lost(records: &[&TestRecord]) -> u32 {
    records.iter().map(|record| record.points.saturating_sub(record.earned)).sum()
}

/// `t08, t11 and t19`.
fn names(records: &[&TestRecord]) -> String {
    let mut names: Vec<&str> = records.iter().map(|record| short_name(record)).collect();
    let last = names.pop().unwrap_or_default();
    if names.is_empty() { last.to_owned() } else { format!("{} and {last}", names.join(", ")) }
}

/// `fails t08, t11 and t19: 15 points`.
fn fails(records: &[&TestRecord]) -> String {
    let names = names(records);
    match lost(records) {
        0 => format!("fails {names}"),
        lost => format!("fails {names}: {}", counted(lost.into(), "point")),
    }
}
