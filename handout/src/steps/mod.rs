//! Steps: the reference as it stands after each step that a lab's page suggests, and what its suite then says first.

mod failure;
mod times;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow};
use format::Selection;

use crate::console::{count, note, say};
use crate::generate;
use crate::manifest::{self, Suite};
use crate::patched::{self, Filter, Patched};
use crate::place::{Place, is_built};
use crate::reference::solved;
use crate::results::Record;
use crate::suite::{self, Outcome};
use crate::tree::Tree;

use failure::FirstFailure;
use times::{Times, timed};

/// One unfinished solution.
pub(crate) type Step = Patched<FirstFailure>;

/// The steps to run, and how.
#[derive(Debug)]
pub(crate) struct Options {
    pub(crate) source: PathBuf,
    pub(crate) filter: Filter,
    /// The size of a sample of them, which the seed chooses.
    pub(crate) sample: Option<usize>,
    pub(crate) seed: String,
    pub(crate) measure: bool,
}

/// Runs the selected steps, and prints the first failure of each. True if all are as their headers say.
pub(crate) fn run(options: &Options) -> Result<bool> {
    let root = options.source.canonicalize().with_context(|| format!("no `{}`", options.source.display()))?;
    let handout = generate::build(&root, &Selection::default())?;
    let reference = solved(&handout)?;
    let suites = manifest::suites(&reference)?;

    let mut steps = options.filter.select(&Step::read_all(&handout.source)?)?;
    if let Some(count) = options.sample {
        steps = patched::sample(steps, count, &options.seed);
    }
    patched::fit(&steps, &suites, &reference)?;

    let place = Place::of_job(&root, 0)?;
    note(format!("building and running {} in {}", count(steps.len(), "step"), place.work.display()));
    let mut reference_seconds = BTreeMap::new();
    if options.measure {
        for suite in suites.iter().filter(|suite| steps.iter().any(|step| step.part == suite.name)) {
            let seconds = measure_reference(&place, suite, &reference)
                .with_context(|| format!("cannot measure `{}` on the reference", suite.name))?;
            reference_seconds.insert(&suite.name, seconds);
        }
        say(Times::heading());
    }

    let mut problems = Vec::new();
    for step in &steps {
        let work = step.work(&suites, &reference)?;
        let found = Built::new(&place, work.suite, &work.tree).and_then(|built| {
            match reference_seconds.get(&step.part) {
                Some(seconds) => measure(step, &built, *seconds),
                None => show(step, &built),
            }
        });
        let problem = match found {
            Ok(found) => found.misses(&step.expected),
            Err(error) => Some(format!("{error:#}")),
        };
        problems.extend(problem.map(|problem| format!("FAIL  {}: {problem}", step.name)));
    }

    say("");
    problems.iter().for_each(say);
    say(format!("{}, {} not explained as expected", count(steps.len(), "step"), problems.len()));
    Ok(problems.is_empty())
}

/// Prints and returns the first failure of a step.
fn show(step: &Step, built: &Built<'_>) -> Result<FirstFailure> {
    say(format!("{}: {}", step.name, step.about));
    let found = built.first_failure()?;
    say(format!("  {found}"));
    Ok(found)
}

/// Prints the row of a step in the benchmark, and returns its first failure.
fn measure(step: &Step, built: &Built<'_>, reference: f64) -> Result<FirstFailure> {
    let (found, seconds) = timed(|| built.first_failure())?;
    let times = if found == FirstFailure::None {
        Times { reference, first_failure: None, whole_suite: seconds }
    } else {
        let (_, whole_suite) = timed(|| built.run(&[]))?;
        Times { reference, first_failure: Some(seconds), whole_suite }
    };

    say(times.row(&step.name, &found.to_string()));
    Ok(found)
}

/// Returns the CPU-seconds in which the reference passes a suite.
fn measure_reference(place: &Place, suite: &Suite, reference: &Tree) -> Result<f64> {
    let built = Built::new(place, suite, reference)?;
    let (records, seconds) = timed(|| built.run(&[]))?;
    let details = Outcome::Ran(records).all_pass()?;

    note(format!("the reference passes {}: {details} ({seconds:.1} CPU-seconds)", suite.name));
    Ok(seconds)
}

/// A compiled suite. The next build in its place replaces it.
struct Built<'a> {
    place: &'a Place,
    suite: &'a Suite,
    program: PathBuf,
}

impl<'a> Built<'a> {
    fn new(place: &'a Place, suite: &'a Suite, tree: &Tree) -> Result<Self> {
        tree.sync(&place.work, &is_built)?;
        let program = suite::build(place, suite)?.map_err(|why| anyhow!("does not compile:\n{why}"))?;
        Ok(Self { place, suite, program })
    }

    fn first_failure(&self) -> Result<FirstFailure> {
        Ok(FirstFailure::of(&self.run(&["--fail-fast".to_owned()])?))
    }

    /// Runs it without anything from earlier runs, and without the build that finds source lines.
    fn run(&self, arguments: &[String]) -> Result<Vec<Record>> {
        let out = tempfile::tempdir_in(&self.place.scratch)?;
        let env = [("TESTKIT_LINES", "off")];
        suite::run_program(self.place, self.suite, &self.program, arguments, out.path(), &env)
    }
}
