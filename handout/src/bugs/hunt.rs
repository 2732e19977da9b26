//! Measures the time to each seeded bug without a scenario: the systems of the guided tests, under each search strategy.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, anyhow};
use format::{Judgement, Selection, hash};

use crate::bugs::Bug;
use crate::bugs::runs::work;
use crate::console::say;
use crate::place::{Place, is_built};
use crate::reference::solved;
use crate::results::Record;
use crate::{generate, manifest, suite};

const STRATEGIES: [&str; 3] = ["bfs", "random", "guided"];

/// The list of bugs that break neither safety nor liveness.
const RULES: &str = "handout/bugs/rules-only.txt";

/// A bug is hard if random walks need more steps than this.
const HARD_STEPS: u64 = 10_000;

/// The effort for each bug and strategy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Effort {
    pub(crate) seeds: u8,
    pub(crate) cpu_seconds: u8,
}

/// One search. If it missed the bug, its time is the limit.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Attempt {
    found: bool,
    seconds: f64,
    steps: u64,
}

impl Attempt {
    /// Counts the guided tests of a suite as if they shared one CPU.
    fn of(records: &[Record], limit: f64) -> Self {
        let each = records.iter().map(|record| {
            let seconds = record.stages.iter().map(|stage| stage.seconds).sum::<f64>() * records.len() as f64;
            let steps = record.stages.iter().map(|stage| stage.states).sum::<u64>() * records.len() as u64;
            let found = record.verdict == Judgement::Fail && seconds <= limit;
            Self { found, seconds: if found { seconds.max(0.001) } else { limit }, steps }
        });
        each.min_by(|a, b| a.seconds.total_cmp(&b.seconds)).unwrap_or(Self {
            found: false,
            seconds: limit,
            steps: 0,
        })
    }
}

/// Prints the median of each bug and strategy, and a summary for each half of the bugs.
pub(super) fn run(root: &Path, bugs: &[Bug], effort: Effort) -> Result<bool> {
    let reference = solved(&generate::build(root, &Selection::default())?)?;
    let (suites, place) = (manifest::suites(&reference)?, Place::of_job(root, 0)?);
    let source = generate::read_source(root)?;
    let rules: BTreeSet<&str> = source.text(RULES).unwrap_or_default().lines().map(str::trim).collect();
    let mut halves = [("tuning", Vec::new()), ("held-out", Vec::new())];
    let mut unguided = BTreeSet::new();
    say(format!("| bug | half | {} |\n|---|---|--:|--:|--:|", STRATEGIES.join(" | ")));
    for bug in bugs.iter().filter(|bug| !rules.contains(&*format!("{}/{}", bug.lab, bug.name))) {
        if unguided.contains(&*bug.part) {
            continue;
        }
        let work = work(bug, &suites, &reference)?;
        work.tree.sync(&place.work, &is_built)?;
        let program = suite::build(&place, work.suite)?
            .map_err(|why| anyhow!("{} does not compile:\n{why}", bug.name))?;
        let listed = std::process::Command::new(&program)
            .args(["--list", "_guided"])
            .output()
            .context("cannot list the tests")?;
        let tests = String::from_utf8_lossy(&listed.stdout).matches("_guided").count();
        if tests == 0 {
            unguided.insert(&*bug.part);
            continue;
        }
        let limit = f64::from(effort.cpu_seconds);
        let attempt = |strategy: &str, seed: u8| {
            let out = tempfile::tempdir_in(&place.scratch)?;
            let hunt = format!("{strategy},{}", limit / tests as f64);
            let env =
                [("TESTKIT_HUNT", &*hunt), ("TESTKIT_SEED", &seed.to_string()), ("TESTKIT_THREADS", "1")];
            let records =
                suite::run_program(&place, work.suite, &program, &["_guided".to_owned()], out.path(), &env)?;
            Ok(Attempt::of(&records, limit))
        };
        let [bfs, random, guided] = STRATEGIES.map(|strategy| -> Result<Attempt> {
            let mut all =
                (1..=effort.seeds).map(|seed| attempt(strategy, seed)).collect::<Result<Vec<_>>>()?;
            all.sort_by(|a, b| a.seconds.total_cmp(&b.seconds));
            Ok(all[all.len() / 2])
        });
        let row = [bfs?, random?, guided?];
        let (half, rows) = &mut halves[usize::from(is_held_out(bug))];
        let cells =
            row.map(|median| if median.found { format!("{:.3} s", median.seconds) } else { "-".to_owned() });
        say(format!("| {}/{} | {half} | {} |", bug.lab, bug.name, cells.join(" | ")));
        rows.push(row);
    }
    for (half, rows) in halves.iter().filter(|(_, rows)| !rows.is_empty()) {
        say(format!("\n{half} half: {}", summary(rows)));
    }
    if !unguided.is_empty() {
        say(format!("\nsuites without guided tests: {}", Vec::from_iter(unguided).join(", ")));
    }
    Ok(true)
}

/// Returns whether a bug is held out from tuning. Bugs that a guided test must kill never are.
fn is_held_out(bug: &Bug) -> bool {
    hash(bug.name.as_bytes()).as_str() >= "8" && !bug.kills.iter().any(|kill| kill.test.contains("_guided"))
}

fn summary(rows: &[[Attempt; 3]]) -> String {
    let found = STRATEGIES
        .iter()
        .enumerate()
        .map(|(at, strategy)| format!("{strategy} {}", rows.iter().filter(|row| row[at].found).count()));
    let mut text = format!("of {} bugs, found by {}", rows.len(), Vec::from_iter(found).join(", "));
    let hard = rows.iter().filter(|[_, random, _]| !random.found || random.steps > HARD_STEPS);
    let logs: Vec<f64> = hard.map(|[_, random, guided]| (guided.seconds / random.seconds).ln()).collect();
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

    #[test]
    fn the_ratio_leaves_out_easy_bugs_and_counts_a_miss_as_the_limit() {
        let hit = |seconds, steps| Attempt { found: true, seconds, steps };
        let miss = Attempt::of(&[], 10.0);
        let rows = [
            [miss, miss, hit(0.1, 1)],
            [miss, hit(2.0, 50_000), hit(0.5, 1)],
            [hit(1.0, 1), hit(0.01, 90), miss],
        ];
        assert_eq!(
            summary(&rows),
            "of 3 bugs, found by bfs 1, random 2, guided 2; on 2 hard ones, guided takes 0.050 of random's CPU time (geometric mean)"
        );
    }
}
