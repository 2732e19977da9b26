//! Measures over seeded bugs whether failures name the first wrong event, and whether the faulty function ran in the named one.
//!
//! The first wrong event is the first at which the reference, given the same events, does something else.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, anyhow};
use format::{Judgement, Kind};
use serde::Deserialize;
use syn::visit::Visit;

use crate::bugs::Bug;
use crate::cargo::{self, Cargo};
use crate::console::say;
use crate::manifest::{self, Suite};
use crate::place::{Place, is_built};
use crate::results::Record;
use crate::tree::Tree;
use crate::{generate, suite};

/// The share of bugs whose patched function must have run in the named event, in percent.
const TARGET: usize = 85;
/// The greatest distance of a ranked line from the patch.
const NEAR: usize = 2;

/// The output of `lab locate --json`.
#[derive(Default, Deserialize)]
struct Answer {
    /// The event that the failure names.
    event: Option<usize>,
    first_difference: Option<usize>,
    /// The first line that each function ran in the named event.
    functions: Vec<Site>,
    /// The lines that the explanation lists.
    places: Vec<Site>,
}

#[derive(Deserialize)]
struct Site {
    file: String,
    line: usize,
}

/// The measurement of one bug.
struct Located {
    is_safety: bool,
    /// Whether the named event is the first wrong one; `None` if the reference does the same in all events.
    event: Option<bool>,
    function: bool,
    line: bool,
}

/// Runs the bugs one by one, and prints a line for each. True if they reach the target.
pub(super) fn run(root: &Path, bugs: &[Bug], named: bool) -> Result<bool> {
    let reference = generate::read_source(root)?;
    let (suites, place) = (manifest::suites(&reference)?, Place::of_job(root, 0)?);
    let lab = build(&Cargo::new(root), "--bin", "lab")?;
    let (mut references, mut all) = (BTreeMap::new(), Vec::new());
    for bug in bugs {
        let suite = suites.iter().find(|suite| suite.name == bug.part);
        let suite = suite.with_context(|| format!("{}: unknown suite `{}`", bug.name, bug.part))?;
        if !references.contains_key(&bug.part) {
            reference.sync(&place.work, &is_built)?;
            let copy = place.scratch.join(format!("reference-{}", suite.name));
            fs::copy(build(&place.cargo(), "--test", &suite.name)?, &copy)?;
            references.insert(&bug.part, copy);
        }
        let mut tree = reference.clone();
        bug.patch.apply(&mut tree).with_context(|| bug.name.clone())?;
        tree.sync(&place.work, &is_built)?;
        let out = root.join("target/handout-bugs/located").join(&bug.lab).join(&bug.name);
        let mut read = None;
        for (record, trace) in in_reading_order(bug, named, &place, suite, &out)? {
            let mut locate = Command::new(&lab);
            locate
                .arg("locate")
                .arg(trace)
                .args(["--json", "--against"])
                .arg(&references[&bug.part])
                .current_dir(&place.work);
            let output = locate
                .env("CARGO_TARGET_DIR", place.scratch.join("target-0"))
                .stdin(Stdio::null())
                .output()?;
            // A suite begins with an error that points at code, if it has one.
            if output.status.success() {
                read = Some((record, output));
                break;
            }
            read.get_or_insert((record, output));
        }
        let Some((record, output)) = read else {
            say(format!("{}: no search or run fails with a trace", bug.name));
            continue;
        };

        let mut answer = Answer::default();
        if output.status.success() {
            fs::write(out.join("located.json"), &output.stdout)?;
            answer =
                serde_json::from_slice(&output.stdout).context("cannot read the answer of `lab locate`")?;
        }
        let located = Located {
            is_safety: record.cause.as_deref() == Some("violated"),
            event: answer.first_difference.map(|wrong| answer.event == Some(wrong)),
            function: ran_patch(&answer.functions, bug, &reference, &tree)?,
            line: is_near(&answer.places, bug, &reference, &tree)?,
        };

        let number = |event: Option<usize>| event.map_or("none".to_owned(), |event| event.to_string());
        say(format!(
            "{}: {}, {}: named event {}, first wrong event {}; function {}; line {}{}",
            bug.name,
            record.test,
            record.cause.as_deref().unwrap_or_default(),
            number(answer.event),
            number(answer.first_difference),
            if located.function { "ran" } else { "DID NOT RUN" },
            if located.line { "found" } else { "NOT FOUND" },
            String::from_utf8_lossy(&output.stderr)
                .lines()
                .last()
                .map(|why| format!(" ({why})"))
                .unwrap_or_default(),
        ));
        all.push(located);
    }
    Ok(summarize(&all))
}

/// Builds a target without naming its package, as `cargo lab` does, so that both share the engine.
fn build(cargo: &Cargo, kind: &str, name: &str) -> Result<PathBuf> {
    let built = cargo.run(&["build", kind, name, cargo::MESSAGES])?;
    let program = cargo::program(&built.stdout, name);
    program.ok_or_else(|| anyhow!("`{name}` does not compile:\n{}", built.stderr_tail(20)))
}

/// Runs the suite. Returns its failures with their traces: those with a wrong step first, then violations, then short ones.
fn in_reading_order(
    bug: &Bug,
    named: bool,
    place: &Place,
    suite: &Suite,
    out: &Path,
) -> Result<Vec<(Record, PathBuf)>> {
    let program = build(&place.cargo(), "--test", &suite.name).with_context(|| bug.name.clone())?;
    fs::create_dir_all(out)?;
    let only: Vec<String> = bug.expected.iter().filter(|_| named).map(|kill| kill.test.clone()).collect();
    let records = suite::run_program(place, suite, &program, &only, out, &[("TESTKIT_LINES", "off")])?;
    let failures = records
        .into_iter()
        .filter(|record| record.verdict == Judgement::Fail && record.kind != Some(Kind::Unit));
    let mut traced: Vec<_> =
        failures.filter_map(|record| Some((record.clone(), out.join(record.trace?)))).collect();
    let has_wrong_step = |trace: &Path| {
        let json =
            fs::read(trace).ok().and_then(|json| serde_json::from_slice::<serde_json::Value>(&json).ok());
        json.is_some_and(|json| json["wrong"].is_object())
    };
    traced.sort_by_cached_key(|(record, trace)| {
        (!has_wrong_step(trace), record.cause.as_deref() != Some("violated"), record.steps, record.number)
    });
    Ok(traced)
}

/// Whether one of the ranked lines is near the patch.
fn is_near(places: &[Site], bug: &Bug, reference: &Tree, tree: &Tree) -> Result<bool> {
    for Site { file, line } in places {
        if bug.patch.paths().any(|patched| patched == file)
            && near_changes(reference.text(file)?, tree.text(file)?, NEAR).contains(line)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether one of the functions that ran in the named event has a line of the patch.
fn ran_patch(functions: &[Site], bug: &Bug, reference: &Tree, tree: &Tree) -> Result<bool> {
    for Site { file, line } in functions {
        if bug.patch.paths().any(|patched| patched == file)
            && is_patched(reference.text(file)?, tree.text(file)?, *line)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the function around a line of `new` differs from `old`.
fn is_patched(old: &str, new: &str, line: usize) -> Result<bool> {
    let (changed, mut functions) = (near_changes(old, new, 1), Functions(Vec::new()));
    functions.visit_file(&syn::parse_file(new)?);
    Ok(functions
        .0
        .iter()
        .any(|lines| lines.contains(&line) && changed.iter().any(|line| lines.contains(line))))
}

/// The lines of each function's body.
struct Functions(Vec<RangeInclusive<usize>>);

impl Visit<'_> for Functions {
    fn visit_block(&mut self, body: &syn::Block) {
        let span = body.brace_token.span.join();
        self.0.push(span.start().line..=span.end().line);
    }
}

/// The lines of `new` that are near an inserted line or near the gap of a deleted one, by a longest common subsequence.
fn near_changes(old: &str, new: &str, distance: usize) -> BTreeSet<usize> {
    let (old, new): (Vec<&str>, Vec<&str>) = (old.lines().collect(), new.lines().collect());
    let mut common = vec![vec![0; new.len() + 1]; old.len() + 1];
    for (i, j) in (0..old.len()).rev().flat_map(|i| (0..new.len()).rev().map(move |j| (i, j))) {
        common[i][j] = if old[i] == new[j] {
            common[i + 1][j + 1] + 1
        } else {
            usize::max(common[i + 1][j], common[i][j + 1])
        };
    }
    let (mut near, mut i, mut j) = (BTreeSet::new(), 0, 0);
    while i < old.len() || j < new.len() {
        if i < old.len() && old.get(i) == new.get(j) {
            (i, j) = (i + 1, j + 1);
        } else if j < new.len() && (i == old.len() || common[i][j + 1] >= common[i + 1][j]) {
            j += 1;
            near.extend(j.saturating_sub(distance)..=j + distance);
        } else {
            i += 1;
            near.extend((j + 1).saturating_sub(distance)..=j + distance);
        }
    }
    near
}

/// Prints the totals, and returns whether the target is reached.
fn summarize(all: &[Located]) -> bool {
    for (is_safety, kind) in [(true, "safety"), (false, "other")] {
        let count =
            |is: fn(&Located) -> bool| all.iter().filter(|bug| bug.is_safety == is_safety && is(bug)).count();
        say(format!(
            "{} {kind} bugs: the function ran in {}, the event is the first wrong one in {} of {}, and a ranked line is near in {}",
            count(|_| true),
            count(|bug| bug.function),
            count(|bug| bug.event == Some(true)),
            count(|bug| bug.event.is_some()),
            count(|bug| bug.line),
        ));
    }
    let ran = all.iter().filter(|bug| bug.function).count();
    say(format!(
        "the patched function ran in the named event for {ran} of {}; the target is {TARGET} %",
        all.len()
    ));
    ran * 100 >= all.len() * TARGET
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_has_the_patch_if_one_of_its_lines_changed() {
        let old = "fn a() {\n    one();\n}\n\n\nfn b() {\n    two();\n}\n";
        let new = old.replace("two", "three");
        assert!(!is_patched(old, &new, 2).unwrap());
        assert!(is_patched(old, &new, 6).unwrap());
    }

    #[test]
    fn two_lines_on_each_side_of_a_change_are_near() {
        let old = "a\nb\nc\nd\ne\nf\ng\n";
        assert_eq!(near_changes(old, &old.replace('d', "x"), NEAR), (2..=6).collect());
        assert_eq!(near_changes(old, &old.replace("d\n", ""), NEAR), (2..=5).collect());
        assert!(near_changes(old, old, NEAR).is_empty());
    }
}
