//! Measures over seeded bugs whether failures replay, and whether their blocks name the code that the patch changed.

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, anyhow};
use format::{Judgement, Kind, Selection};

use crate::bugs::Bug;
use crate::cargo::{self, Cargo};
use crate::console::say;
use crate::place::{Place, is_built};
use crate::reference::solved;
use crate::results::Record;
use crate::tree::Tree;
use crate::{generate, manifest, suite};

/// The share of safety bugs that must be located, in percent.
const TARGET: usize = 80;

/// The distance of a location from a patch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Distance {
    Function,
    Caller,
    Elsewhere,
}

/// Runs the bugs one by one, and prints a line for each. True if all replay, and enough are located.
pub(super) fn run(root: &Path, bugs: &[Bug], named: bool) -> Result<bool> {
    let reference = solved(&generate::build(root, &Selection::default())?)?;
    let (suites, place) = (manifest::suites(&reference)?, Place::of_job(root, 0)?);
    let built = Cargo::new(root).run(&["build", "--bin", "viewer", cargo::MESSAGES])?;
    let viewer = cargo::artifacts(&String::from_utf8_lossy(&built.stdout))
        .into_iter()
        .find_map(|built| built.executable);
    let viewer =
        viewer.with_context(|| format!("the viewer does not compile:\n{}", built.stderr_tail(20)))?;
    let (mut replays, mut distances) = (Vec::new(), Vec::new());
    for bug in bugs {
        let mut tree = reference.clone();
        bug.patch.apply(&mut tree).with_context(|| bug.name.clone())?;
        tree.sync(&place.work, &is_built)?;
        let suite = suites.iter().find(|suite| suite.name == bug.part);
        let suite = suite.with_context(|| format!("{}: unknown suite `{}`", bug.name, bug.part))?;
        let program =
            suite::build(&place, suite)?.map_err(|why| anyhow!("{} does not compile:\n{why}", bug.name))?;
        let out = root.join("target/handout-bugs/located").join(&bug.lab).join(&bug.name);
        fs::create_dir_all(&out)?;
        let only: Vec<String> = bug.kills.iter().filter(|_| named).map(|kill| kill.test.clone()).collect();
        let mut failures = suite::run_program(&place, suite, &program, &only, &out, &[])?;
        failures.retain(|record| record.verdict == Judgement::Fail && record.kind != Some(Kind::Unit));
        let Some(first) = failures.iter().min_by_key(|record| record.number) else {
            say(format!("{}: no search or run fails", bug.name));
            continue;
        };
        let mut replay = Command::new(&viewer);
        replay
            .current_dir(&place.work)
            .env("LAB_DRIVER", &program)
            .stdin(Stdio::null())
            .args(["replay", "--check"]);
        let output = first.trace.as_ref().map(|trace| replay.arg(out.join(trace)).output()).transpose()?;
        let is_same = output.is_some_and(|output| {
            output.status.code() == Some(10)
                && String::from_utf8_lossy(&output.stdout).contains("every step does what was recorded")
        });
        replays.push(is_same);
        // The harness tells students to begin with the shortest trace.
        let violations = failures.iter().filter(|record| record.cause.as_deref() == Some("violated"));
        let shortest = violations.min_by_key(|record| (record.steps.unwrap_or(usize::MAX), record.number));
        let found = shortest.map(|record| distance(record, bug, &reference, &tree)).transpose()?;
        distances.extend(found);
        let located = match found {
            Some(Distance::Function) => "located in the changed function",
            Some(Distance::Caller) => "located in its caller",
            Some(Distance::Elsewhere) => "NOT LOCATED",
            None => "no invariant is violated",
        };
        say(format!(
            "{}: {} {}; {located}",
            bug.name,
            first.test,
            if is_same { "replays" } else { "DOES NOT REPLAY" }
        ));
    }
    let within = |most: Distance| distances.iter().filter(|distance| **distance <= most).count();
    let (replayed, located) = (replays.iter().filter(|is_same| **is_same).count(), within(Distance::Caller));
    say(format!("{replayed} of {} first failures replay", replays.len()));
    say(format!(
        "{located} of {} safety bugs are located, {} of them in the changed function; the target is {TARGET} %",
        distances.len(),
        within(Distance::Function)
    ));
    Ok(replayed == replays.len() && located * 100 >= distances.len() * TARGET)
}

/// The distance of the nearest location in a failure block.
fn distance(record: &Record, bug: &Bug, reference: &Tree, tree: &Tree) -> Result<Distance> {
    let mut changed = BTreeSet::new();
    for path in bug.patch.paths() {
        let old = functions(reference.text(path)?);
        let new =
            functions(tree.text(path)?).into_iter().filter(|new| old.iter().all(|old| old.text != new.text));
        changed.extend(new.map(|function| (path, function.lines.start, function.name)));
    }
    let of = |line: &String| {
        let (path, line) = line.trim().split_once(": event ")?.0.rsplit_once(':')?;
        let line: usize = line.parse().ok()?;
        let function =
            functions(tree.text(path).ok()?).into_iter().find(|function| function.lines.contains(&line))?;
        if changed.contains(&(path, function.lines.start, function.name)) {
            return Some(Distance::Function);
        }
        changed.iter().any(|(.., name)| function.calls(name)).then_some(Distance::Caller)
    };
    let places = record.block.iter().skip_while(|line| line.trim() != "Where:").skip(1).take(5);
    Ok(places.filter_map(of).min().unwrap_or(Distance::Elsewhere))
}

struct Function<'a> {
    name: &'a str,
    lines: Range<usize>,
    text: Vec<&'a str>,
}

impl Function<'_> {
    /// Whether it calls any function of this name.
    fn calls(&self, name: &str) -> bool {
        let call = format!("{name}(");
        let is_whole = |before: &str| !before.ends_with(|c: char| c.is_alphanumeric() || c == '_');
        self.text[1..].iter().any(|line| line.match_indices(&call).any(|(at, _)| is_whole(&line[..at])))
    }
}

/// The functions of a formatted file, by indentation: independent of the scanner whose results are judged.
fn functions(text: &str) -> Vec<Function<'_>> {
    let lines: Vec<&str> = text.lines().collect();
    let at = |first: usize| {
        let (before, rest) = lines[first].split_once("fn ").filter(|(before, _)| !before.contains("//"))?;
        let end = format!("{}}}", &before[..before.len() - before.trim_start().len()]);
        let length = if rest.ends_with(['}', ';']) {
            0
        } else {
            lines[first..].iter().position(|line| *line == end)?
        };
        Some(Function {
            name: rest.split(['(', '<']).next()?,
            lines: first + 1..first + length + 2,
            text: lines[first..=first + length].to_vec(),
        })
    };
    (0..lines.len()).filter_map(at).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_have_their_lines_and_their_calls() {
        let found = functions(
            "impl A {\n    fn a() {\n        if b() {\n            on_c()\n        }\n    }\n    fn c() {}\n}\n",
        );
        assert_eq!(
            Vec::from_iter(found.iter().map(|f| (f.name, f.lines.clone()))),
            [("a", 2..7), ("c", 7..8)]
        );
        assert_eq!(["a", "b", "c"].map(|name| found[0].calls(name)), [false, true, false]);
    }
}
