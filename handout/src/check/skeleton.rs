//! Checks the skeleton: it compiles, and its tests fail, each with a message that says what to write.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};

use crate::cargo::Cargo;
use crate::console::count;
use crate::generate::NewHandout;
use crate::manifest::Suite;
use crate::place::Place;
use crate::results::Record;
use crate::suite::{self, Outcome};
use crate::tree::Tree;

/// The committed list.
const LIST: &str = "handout/passes-on-skeleton.txt";

/// The share of a suite's points that a skeleton may earn.
const SHARE: f64 = 0.1;

/// Compiles everything; a warning is a failure.
pub(super) fn compiles(cargo: &Cargo) -> Result<String> {
    let ended = cargo.run(&["check", "--workspace", "--all-targets", "--locked"])?;
    if !ended.success() {
        bail!("{}", ended.stderr_tail(60));
    }
    let warnings = ended.stderr.lines().filter(|line| line.starts_with("warning")).count();
    if warnings > 0 {
        bail!("{}:\n{}", count(warnings, "warning"), ended.stderr_tail(60));
    }
    Ok(String::new())
}

/// Checks that `cargo fmt` would change nothing.
pub(super) fn is_formatted(cargo: &Cargo) -> Result<String> {
    let ended = cargo.run(&["fmt", "--all", "--check", "--", "--color", "never"])?;
    if !ended.success() {
        let difference = String::from_utf8_lossy(&ended.stdout);
        let lines: Vec<&str> = difference.lines().take(30).collect();
        bail!(
            "`cargo fmt` would change it; fix the markers:\n{}\n{}",
            lines.join("\n"),
            ended.stderr_tail(5)
        );
    }
    Ok(String::new())
}

/// Runs the unit tests in the labs' `src`, which have no harness and no points. One that needs a solution would greet a
/// student's first `cargo test` with a failure that no message explains.
pub(super) fn units_pass(cargo: &Cargo, labs: &[String]) -> Result<String> {
    let mut arguments = vec!["test", "--quiet", "--locked", "--lib", "--no-fail-fast"];
    arguments.extend(labs.iter().flat_map(|lab| ["--package", lab]));
    let ended = cargo.run(&arguments)?;
    if ended.success() {
        return Ok(String::new());
    }
    let text = String::from_utf8_lossy(&ended.stdout);
    let failed: Vec<&str> =
        text.lines().filter_map(|line| line.strip_prefix("---- ")?.strip_suffix(" stdout ----")).collect();
    if failed.is_empty() {
        bail!("{}", ended.stderr_tail(30));
    }
    bail!(
        "these need a solution, so put them between `BEGIN INSTRUCTOR ONLY` and `END INSTRUCTOR ONLY`: {}",
        failed.join(", ")
    )
}

/// The tests that pass on the skeleton: suite and test.
#[derive(Debug)]
pub(super) struct Expected(BTreeSet<(String, String)>);

impl Expected {
    pub(super) fn read(source: &Tree) -> Result<Self> {
        let text = source
            .text(LIST)
            .with_context(|| format!("`{LIST}` lists the tests that pass on the skeleton"))?;
        let mut expected = BTreeSet::new();
        for (line, number) in text.lines().zip(1..) {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let Some((suite, test)) = line.split_once(' ') else {
                bail!(
                    "{LIST}:{number}: `{line}` is not a suite and a test, such as `pingpong t01_unit_starts`"
                );
            };
            expected.insert((suite.to_owned(), test.to_owned()));
        }
        Ok(Self(expected))
    }

    /// Checks that all listed suites exist, though they need not be selected.
    pub(super) fn check_suites(&self, suites: &[Suite]) -> Result<String> {
        let known: Vec<&str> = suites.iter().map(|suite| suite.name.as_str()).collect();
        let unknown: BTreeSet<&str> =
            self.0.iter().map(|(suite, _)| suite.as_str()).filter(|suite| !known.contains(suite)).collect();
        if let Some(suite) = unknown.first() {
            bail!("{LIST} names the suite `{suite}`; there are {}", known.join(", "));
        }
        Ok(count(self.0.len(), "test"))
    }

    fn of(&self, suite: &str) -> BTreeSet<&str> {
        self.0.iter().filter(|(of, _)| of == suite).map(|(_, test)| test.as_str()).collect()
    }
}

/// The texts of the `todo!`s in students' files.
#[derive(Debug, Default)]
pub(super) struct Stubs(BTreeSet<String>);

impl Stubs {
    /// Reads them from a handout.
    ///
    /// # Errors
    ///
    /// A lab with suites has none, so that its beginning is hard to find; one is not `part 2: what to write (where to read)`, with a step or the
    /// name of a suite in place of the part; or there is nothing to read in that place.
    pub(super) fn read(handout: &NewHandout, suites: &[Suite]) -> Result<Self> {
        let mut stubs = BTreeSet::new();
        let mut problems = Vec::new();
        // A lab without a suite has nothing to write in it.
        let mut without: BTreeSet<&str> =
            suites.iter().filter_map(|suite| suite.folder.split('/').nth(1)).collect();
        for path in handout.description.student_files.keys() {
            for (line, number) in handout.tree.text(path)?.lines().zip(1..) {
                let Some((_, stub)) = line.split_once("todo!(") else { continue };
                let text = stub.strip_prefix('"').and_then(|stub| stub.rsplit_once("\")"));
                let text = text.map(|(text, _)| text.replace("\\\"", "\""));
                match text.filter(|text| says_where(text, suites)) {
                    Some(text) => {
                        let lab = path.split('/').nth(1).unwrap_or_default();
                        if !has_sections(&text, lab, &handout.tree) {
                            problems.push(format!("{path}:{number}: the section does not exist: {text}"));
                        }
                        without.remove(lab);
                        stubs.insert(text);
                    }
                    None => problems.push(format!(
                        "{path}:{number}: `todo!({stub}` is not `todo!(\"part 2: what to write (where to read)\")`"
                    )),
                }
            }
        }
        problems.extend(without.iter().map(|lab| format!("labs/{lab}/src has no `todo!` to begin with")));
        if problems.is_empty() { Ok(Self(stubs)) } else { bail!("{}", problems.join("\n")) }
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether a test ended at one of them.
    fn ended(&self, record: &Record) -> bool {
        record.message.as_deref().is_some_and(|message| self.0.iter().any(|stub| message.contains(stub)))
    }
}

/// Returns whether a stub's text begins with its part, its step or its suite, and ends with a place to read.
fn says_where(text: &str, suites: &[Suite]) -> bool {
    let Some((part, what)) = text.split_once(": ") else { return false };
    let number = part.strip_prefix("part ").or_else(|| part.strip_prefix("step "));
    let known = number.is_some_and(|number| number.parse::<u32>().is_ok())
        || suites.iter().any(|suite| suite.name == part);
    known && what.contains(" (") && what.ends_with(')')
}

/// Returns whether the page that a stub names, or the lab's README, has the sections that it names.
fn has_sections(text: &str, lab: &str, tree: &Tree) -> bool {
    let Some((_, place)) = text.rsplit_once(" (") else { return false };
    let page = place.split([',', ')']).next().filter(|page| page.ends_with(".md")).unwrap_or("README.md");
    let page = tree.text(&format!("labs/{lab}/{page}")).unwrap_or_default();
    let headings = page.lines().filter(|line| line.starts_with('#'));
    let titles: Vec<&str> = headings.map(|line| line.trim_matches(['#', ' ', '`'])).collect();
    place.split('"').skip(1).step_by(2).all(|section| titles.contains(&section))
}

/// Runs a suite on the skeleton and compares what passes with the list. A failure has to end at a stub, which
/// says what to write.
pub(super) fn passes_as_listed(
    place: &Place,
    suite: &Suite,
    expected: &Expected,
    stubs: &Stubs,
) -> Result<String> {
    let records = match suite::run(place, suite, &[])? {
        Outcome::DoesNotCompile(why) => bail!("it does not compile:\n{why}"),
        Outcome::Ran(records) => records,
    };
    let passing: BTreeSet<&str> =
        records.iter().filter(|record| record.passes()).map(|record| record.test.as_str()).collect();
    let listed = expected.of(&suite.name);
    let mut problems = Vec::new();
    for test in passing.difference(&listed) {
        problems.push(format!("`{test}` passes and is not listed in {LIST}"));
    }
    for test in listed.difference(&passing) {
        problems.push(format!("`{test}` is listed in {LIST} and does not pass"));
    }
    for record in records.iter().filter(|record| !record.passes() && !stubs.ended(record)) {
        let message = record.message.as_deref().unwrap_or("no message");
        problems.push(format!("`{}` ends at no stub: {message}", record.test));
    }
    let earned: f64 = records.iter().map(|record| record.earned).sum();
    let points: f64 = records.iter().map(|record| record.points).sum();
    if earned > points * SHARE {
        problems.push(format!("it earns {earned} of {points} points"));
    }
    if records.is_empty() {
        problems.push("it has no tests".to_owned());
    }
    if problems.is_empty() {
        Ok(format!("{} of {}, {earned} of {points} points", passing.len(), count(records.len(), "test")))
    } else {
        bail!("{}", problems.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stub_names_sections_that_exist() {
        let mut tree = Tree::default();
        tree.add_text("labs/a/README.md", "# A\n\n## Begin here\n");
        tree.add_text("labs/a/docs/part1.md", "### `persist`\n");
        let has = |text: &str| has_sections(text, "a", &tree);
        assert!(has("part 1: begin (README, \"Begin here\")"));
        assert!(has("part 1: save it (docs/part1.md, \"persist\"; paper, section 5)"));
        assert!(has("part 1: begin (README)"));
        assert!(!has("part 1: save it (README, \"persist\")"));
        assert!(!has("part 1: save it (docs/part2.md, \"persist\")"));
    }
}
