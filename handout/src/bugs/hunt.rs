//! Measures the time to each seeded bug without a scenario: the systems of the guided tests, under each search strategy.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use anyhow::{Context, Result, anyhow};
use clap::ValueEnum;
use format::{Judgement, Selection, Technique, hash};

use crate::bugs::Bug;
use crate::console::say;
use crate::parallel::in_jobs;
use crate::patched::Work;
use crate::place::{Place, is_built};
use crate::reference::solved;
use crate::results::Record;
use crate::{generate, manifest, suite};

/// The list of bugs that break neither safety nor liveness.
const RULES: &str = "handout/bugs/rules-only.txt";

/// A bug is hard if random walks need more steps than this.
const HARD_STEPS: u64 = 10_000;

/// The options of `--time-to-bug`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Effort {
    /// The number of seeds for each bug and strategy
    #[arg(long, value_name = "N", default_value_t = 5, requires = "time_to_bug", value_parser = clap::value_parser!(u8).range(1..))]
    seeds: u8,
    /// The limit of each search, at most 60
    #[arg(long, value_name = "N", default_value_t = 10, requires = "time_to_bug", value_parser = clap::value_parser!(u8).range(1..=60))]
    cpu_seconds: u8,
    /// The strategies to measure
    #[arg(
        long,
        value_name = "LIST",
        value_delimiter = ',',
        default_value = "bfs,random,guided",
        requires = "time_to_bug"
    )]
    strategies: Vec<Strategy>,
    /// Measure only this half of the bugs
    #[arg(long, requires = "time_to_bug")]
    half: Option<Half>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Strategy {
    Bfs,
    Random,
    Guided,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
enum Half {
    Tuning,
    HeldOut,
}

impl Half {
    /// Bugs that only a guided test kills are never held out: the search was built to find them.
    fn of(bug: &Bug) -> Self {
        let is_required = bug.expected.iter().all(|kill| Technique::of(&kill.test) == Technique::Guided);
        if hash(bug.name.as_bytes()).as_str() >= "8" && !is_required { Self::HeldOut } else { Self::Tuning }
    }
}

/// One search. If it missed the bug, its time is the limit.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Attempt {
    found: bool,
    seconds: f64,
    steps: u64,
}

impl Attempt {
    /// The attempt of one of `tests` that share a CPU.
    fn of(record: &Record, tests: usize) -> Self {
        let seconds = record.stages.iter().map(|stage| stage.seconds).sum::<f64>() * tests as f64;
        let steps = record.stages.iter().map(|stage| stage.states).sum::<u64>() * tests as u64;
        Self { found: record.verdict == Judgement::Fail, seconds: seconds.max(0.001), steps }
    }

    fn cell(&self) -> String {
        if self.found { format!("{:.3} s, {} steps", self.seconds, self.steps) } else { "-".to_owned() }
    }
}

/// The median attempt of each strategy on one bug.
type Row = BTreeMap<Strategy, Attempt>;

/// Prints the median of each bug and strategy, and a summary for each half of the bugs.
pub(super) fn run(root: &Path, bugs: &[Bug], effort: &Effort, jobs: usize) -> Result<bool> {
    let reference = solved(&generate::build(root, &Selection::default())?)?;
    let suites = manifest::suites(&reference)?;
    let source = generate::read_source(root)?;
    let rules: BTreeSet<&str> = source.text(RULES).unwrap_or_default().lines().map(str::trim).collect();
    let is_chosen = |bug: &&Bug| {
        !rules.contains(&*format!("{}/{}", bug.lab, bug.name))
            && effort.half.is_none_or(|half| half == Half::of(bug))
    };
    let bugs: Vec<&Bug> = bugs.iter().filter(is_chosen).collect();
    let unguided = Mutex::new(BTreeSet::new());
    let unguided = || unguided.lock().unwrap_or_else(PoisonError::into_inner);
    let columns: Vec<String> = BTreeSet::from_iter(&effort.strategies).into_iter().map(word).collect();
    say(format!("| bug | half | {} |\n|---|---|{}", columns.join(" | "), "--:|".repeat(columns.len())));
    let rows = in_jobs(&bugs, jobs, |job, bug| {
        if unguided().contains(&*bug.part) {
            return Ok(None);
        }
        let row = measure(&Place::of_job(root, job)?, &bug.work(&suites, &reference)?, effort);
        let Some(row) = row.with_context(|| bug.name.clone())? else {
            unguided().insert(&*bug.part);
            return Ok(None);
        };
        let (half, cells) = (Half::of(bug), Vec::from_iter(row.values().map(Attempt::cell)));
        say(format!("| {}/{} | {} | {} |", bug.lab, bug.name, word(&half), cells.join(" | ")));
        Ok(Some((half, row)))
    })?;
    let mut halves: BTreeMap<Half, Vec<Row>> = BTreeMap::new();
    rows.into_iter().flatten().for_each(|(half, row)| halves.entry(half).or_default().push(row));
    for (half, rows) in halves {
        say(format!("\n{} half: {}", word(&half), summary(&rows)));
    }
    let unguided = Vec::from_iter(unguided().clone());
    if !unguided.is_empty() {
        say(format!("\nsuites without guided tests: {}", unguided.join(", ")));
    }
    Ok(true)
}

/// Builds a bug's suite and searches for the bug. Returns `None` if the suite has no guided test.
fn measure(place: &Place, work: &Work<'_>, effort: &Effort) -> Result<Option<Row>> {
    work.tree.sync(&place.work, &is_built)?;
    let program = suite::build(place, work.suite)?.map_err(|why| anyhow!("it does not compile:\n{why}"))?;
    let listed = Command::new(&program)
        .args(["--list", Technique::GUIDED_FILTER])
        .output()
        .context("cannot list the tests")?;
    let listed = String::from_utf8_lossy(&listed.stdout);
    let tests: Vec<&str> =
        listed.split([' ', ':', '\n']).filter(|word| Technique::of(word) == Technique::Guided).collect();
    if tests.is_empty() {
        return Ok(None);
    }
    let attempt = |strategy: Strategy, seed: u8| {
        let mut best = Attempt { found: false, seconds: effort.cpu_seconds.into(), steps: 0 };
        // The tests count as if they shared one CPU, so none needs more time than the fastest so far.
        for test in &tests {
            let out = tempfile::tempdir_in(&place.scratch)?;
            let hunt = format!("{},{}", word(&strategy), best.seconds / tests.len() as f64);
            let env =
                [("TESTKIT_HUNT", &*hunt), ("TESTKIT_SEED", &seed.to_string()), ("TESTKIT_THREADS", "1")];
            let records =
                suite::run_program(place, work.suite, &program, &[(*test).to_owned()], out.path(), &env)?;
            let attempt =
                Attempt::of(records.first().with_context(|| format!("`{test}` did not run"))?, tests.len());
            if attempt.found && attempt.seconds <= best.seconds {
                best = attempt;
            }
        }
        Ok(best)
    };
    let medians = effort
        .strategies
        .iter()
        .map(|&strategy| Ok((strategy, median(effort.seeds, |seed| attempt(strategy, seed))?)));
    medians.collect::<Result<_>>().map(Some)
}

/// Returns the median attempt. It skips the remaining seeds once that must be a miss.
fn median(seeds: u8, mut attempt: impl FnMut(u8) -> Result<Attempt>) -> Result<Attempt> {
    let (mut hits, mut misses) = (Vec::new(), 0);
    for seed in 1..=seeds {
        match attempt(seed)? {
            hit if hit.found => hits.push(hit),
            miss if misses + 1 == seeds.div_ceil(2) => return Ok(miss),
            _ => misses += 1,
        }
    }
    hits.sort_by(|a, b| a.seconds.total_cmp(&b.seconds));
    Ok(hits[usize::from(seeds / 2)])
}

fn word(value: &impl ValueEnum) -> String {
    value.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
}

fn summary(rows: &[Row]) -> String {
    let strategies: BTreeSet<&Strategy> = rows.iter().flat_map(Row::keys).collect();
    let found = strategies.into_iter().map(|strategy| {
        format!("{} {}", word(strategy), rows.iter().filter(|row| row[strategy].found).count())
    });
    let mut text = format!("of {} bugs, found by {}", rows.len(), Vec::from_iter(found).join(", "));
    let pairs = rows.iter().filter_map(|row| row.get(&Strategy::Random).zip(row.get(&Strategy::Guided)));
    let hard = pairs.filter(|(random, _)| !random.found || random.steps > HARD_STEPS);
    let logs: Vec<f64> = hard.map(|(random, guided)| (guided.seconds / random.seconds).ln()).collect();
    if !logs.is_empty() {
        let (count, ratio) = (logs.len(), (logs.iter().sum::<f64>() / logs.len() as f64).exp());
        text +=
            &format!("; on {count} hard ones, guided takes {ratio:.3} of random's CPU time (geometric mean)");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    const MISS: Attempt = Attempt { found: false, seconds: 10.0, steps: 0 };

    fn hit(seconds: f64, steps: u64) -> Attempt {
        Attempt { found: true, seconds, steps }
    }

    #[test]
    fn stopping_early_keeps_the_median() {
        for (seeds, misses) in (1..=5).flat_map(|seeds| (0..32).map(move |misses| (seeds, misses))) {
            let attempt =
                |seed: u8| if misses >> (seed - 1) & 1 == 1 { MISS } else { hit((seed * 3 % 5).into(), 1) };
            let mut all: Vec<Attempt> = (1..=seeds).map(attempt).collect();
            all.sort_by(|a, b| a.seconds.total_cmp(&b.seconds));
            assert_eq!(median(seeds, |seed| Ok(attempt(seed))).unwrap(), all[all.len() / 2]);
        }
        assert_eq!(median(5, |seed| (seed <= 3).then_some(MISS).context("a needless seed")).unwrap(), MISS);
    }

    #[test]
    fn the_ratio_leaves_out_easy_bugs_and_counts_a_miss_as_the_limit() {
        let rows = [
            [MISS, MISS, hit(0.1, 1)],
            [MISS, hit(2.0, 50_000), hit(0.5, 1)],
            [hit(1.0, 1), hit(0.01, 90), MISS],
        ]
        .map(|row| Strategy::value_variants().iter().copied().zip(row).collect());
        assert_eq!(
            summary(&rows),
            "of 3 bugs, found by bfs 1, random 2, guided 2; on 2 hard ones, guided takes 0.050 of random's CPU time (geometric mean)"
        );
    }
}
