//! The case studies: searches the scenarios of an unmodified library, and saves a trace of each finding.

mod gossip;
mod omni;
mod open_raft;
mod raft_rs;
mod scenario;
mod simulation;
mod study;

use std::error::Error;
use std::io::{Write, stdout};
use std::num::NonZero;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use cpu_time::ProcessTime;
use everyorder::foreign::{Host, Identity};
use framework::testing::Links;
use search::{Query, Results, Strategy, Verdict};

use crate::scenario::Scenario;
use crate::study::{Log, Study};

/// The default budgets, in states, of a scenario with known findings and of one without.
const HUNT: u64 = 5_000_000;
const SURVEY: u64 = 150_000;

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Library {
    Raft,
    Omnipaxos,
    Openraft,
    Chitchat,
}

/// Searches an unmodified library from its initial state.
///
/// Exits with 0 if each scenario reached its goal and showed its known findings, or nothing if it has none;
/// otherwise with 1, and with 2 on an error.
#[derive(Parser)]
struct Options {
    library: Library,
    /// The scenarios to search [default: all]
    scenarios: Vec<String>,
    /// guided, bfs or random
    #[arg(long, default_value = "guided")]
    strategy: Strategy,
    /// duplicating, at-most-once, fifo or reliable-fifo [default: those of the scenario]
    #[arg(long)]
    links: Option<Links>,
    /// Run up to this many seeded simulations instead, until one fails
    #[arg(long, value_name = "RUNS")]
    simulate: Option<u64>,
    /// Use history identity even where the scenario has a complete view
    #[arg(long)]
    history: bool,
    /// The budget of each search [default: 5000000 with known findings, else 300000]
    #[arg(long)]
    max_states: Option<NonZero<u64>>,
    #[arg(long, default_value_t = 100)]
    max_depth: u32,
    #[arg(long, default_value_t = 1)]
    seed: u64,
    #[arg(long, default_value = "1")]
    threads: NonZero<usize>,
    /// The folder for traces
    #[arg(long, default_value = "target/traces")]
    traces: PathBuf,
}

type Fallible<T> = Result<T, Box<dyn Error>>;

impl Options {
    fn selected(&self) -> Fallible<Vec<Scenario>> {
        let mut all = match self.library {
            Library::Raft => raft_rs::scenarios(),
            Library::Omnipaxos => omni::scenarios(),
            Library::Openraft => open_raft::scenarios(),
            Library::Chitchat => gossip::scenarios(),
        };
        let names: Vec<&str> = all.iter().map(|scenario| scenario.name).collect();
        if let Some(unknown) = self.scenarios.iter().find(|name| !names.contains(&name.as_str())) {
            return Err(format!("unknown scenario {unknown:?}; there are: {}", names.join(", ")).into());
        }
        all.retain(|scenario| {
            self.scenarios.is_empty() || self.scenarios.iter().any(|name| name == scenario.name)
        });
        Ok(all)
    }

    /// Returns whether the outcome is the known one.
    fn study(&self, scenario: &Scenario) -> Fallible<bool> {
        writeln!(stdout(), "\n== {}: {}", scenario.name, scenario.about)?;
        let links = self.links.unwrap_or(scenario.links);
        let study =
            Study::new(scenario, links, if self.history { Identity::History } else { scenario.identity });
        if let Some(runs) = self.simulate {
            return Ok(self.simulate(scenario, &study, runs)? != scenario.findings.is_empty());
        }
        let budget = if scenario.findings.is_empty() { SURVEY } else { HUNT };
        let settings = scenario.settings.clone().max_depth(self.max_depth).threads(self.threads.get());
        let mut query = Query::new(settings.max_states(self.max_states.map_or(budget, NonZero::get)));
        (query.strategy, query.seed, query.guidance) = (self.strategy, self.seed, scenario.guidance.clone());
        let (Log { searches, missing, .. }, has_reached) = study.run(&query)?;
        for (number, (checked, time)) in (1..).zip(&searches) {
            let (stats, seconds) = (&checked.results.stats, time.as_secs_f64());
            writeln!(
                stdout(),
                "{checked}\n{} states, depth {}, {} handler calls; {seconds:.2} CPU seconds so far",
                stats.states,
                stats.depth,
                stats.handler_calls
            )?;
            self.save(&format!("{}-{links}-{number}", scenario.name), &checked.results, &query)?;
        }
        for finding in &missing {
            writeln!(stdout(), "not found: {finding}")?;
        }
        let goal = if has_reached { "goal reached" } else { "goal not found" };
        writeln!(stdout(), "{goal}: {}", scenario.goal.name())?;
        let is_sound = searches.iter().all(|(checked, _)| {
            let verdict = &checked.results.verdict;
            !matches!(
                verdict,
                Verdict::Nondeterministic(_) | Verdict::HandlerHung(_) | Verdict::HandlerDied(_)
            ) && checked.audit.as_ref().is_none_or(|audit| audit.difference.is_none())
        });
        let has_failed = searches.iter().any(|(checked, _)| checked.results.verdict.is_failure());
        Ok(is_sound && has_reached && missing.is_empty() && has_failed != scenario.findings.is_empty())
    }

    /// Returns whether a run failed.
    fn simulate(&self, scenario: &Scenario, study: &Study<'_>, runs: u64) -> Fallible<bool> {
        let (system, began) = (study.system(&Host::default())?, ProcessTime::now());
        let seed = |run: u64| self.seed.wrapping_mul(runs).wrapping_add(run);
        let failed =
            (1..=runs).find_map(|run| Some((run, simulation::simulate(scenario, &system, seed(run)).err()?)));
        let outcome = match &failed {
            Some((run, failure)) => format!("{failure}\nrun {run} failed"),
            None => format!("none of {runs} runs failed"),
        };
        writeln!(stdout(), "{outcome}; {:.2} CPU seconds", began.elapsed().as_secs_f64())?;
        Ok(failed.is_some())
    }

    /// Prints and saves the trace, if there is one.
    fn save(&self, name: &str, results: &Results, query: &Query) -> Fallible<()> {
        let lab = format!("{:?}", self.library).to_lowercase();
        let path = self.traces.join(format!("{lab}-{name}.json"));
        // The viewer would take a bare `raft` for the lab of that name.
        let origin = trace::file::Origin { lab: format!("{lab}-study"), ..Default::default() };
        let Some(file) = query.record(results, origin) else { return Ok(()) };
        for (number, event) in (1..).zip(results.trace.iter().flat_map(|trace| &trace.events)) {
            writeln!(stdout(), "{number:4}. {event}")?;
        }
        std::fs::create_dir_all(&self.traces)
            .map_err(|error| format!("cannot create {}: {error}", self.traces.display()))?;
        file.save(&path)?;
        Ok(writeln!(stdout(), "trace: {}", path.display())?)
    }
}

fn main() -> ExitCode {
    let options = Options::parse();
    let as_known = options
        .selected()
        .and_then(|all| all.iter().try_fold(true, |so_far, next| Ok(options.study(next)? && so_far)));
    match as_known {
        Ok(as_known) => ExitCode::from(u8::from(!as_known)),
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}
