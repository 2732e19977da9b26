//! The case studies: searches the scenarios of an unmodified consensus library, and saves a trace of each finding.

mod omni;
mod raft_rs;
mod scenario;

use std::error::Error;
use std::io::{Write, stdout};
use std::num::NonZero;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use cpu_time::ProcessTime;
use foreign::{Checked, Host, Identity};
use framework::testing::Links;
use search::{RandomDfs, Results, Settings, State, Verdict};

use crate::scenario::Scenario;

/// The default budgets, in states, of a scenario with known findings and of one without.
const HUNT: u64 = 5_000_000;
const SURVEY: u64 = 300_000;

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Library {
    Raft,
    Omnipaxos,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Strategy {
    Guided,
    Bfs,
    Random,
}

/// Searches an unmodified consensus library from its initial state.
///
/// Exits with 0 if each scenario showed its known findings, or nothing if it has none; otherwise with 1, and with 2 on an error.
#[derive(Parser)]
struct Options {
    library: Library,
    /// The scenarios to search [default: all]
    scenarios: Vec<String>,
    #[arg(long, value_enum, default_value = "guided")]
    strategy: Strategy,
    /// duplicating, at-most-once, fifo or reliable-fifo
    #[arg(long, default_value_t)]
    links: Links,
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

    fn check(&self, scenario: &Scenario, settings: &Settings) -> Checked {
        let build = |host: &Host| {
            let mut system = (scenario.build)(host)?;
            system.set_links(self.links);
            Ok(system)
        };
        let strategy = |start: &State, settings: &Settings| match self.strategy {
            Strategy::Guided => search::guided(start, settings, &scenario.guidance, self.seed).results,
            Strategy::Bfs => search::bfs(start, settings),
            Strategy::Random => {
                search::random_dfs(start, settings, RandomDfs { seed: self.seed, probes: None })
            }
        };
        let identity = if self.history { Identity::History } else { scenario.identity };
        foreign::check(identity, build, settings, strategy).expect("every scenario starts")
    }

    /// Searches past other failures until the known findings are found. Returns whether the outcome is the known one.
    fn study(&self, scenario: &Scenario) -> Fallible<bool> {
        writeln!(stdout(), "\n== {}: {}", scenario.name, scenario.about)?;
        let budget = if scenario.findings.is_empty() { SURVEY } else { HUNT };
        let settings = scenario.settings.clone().max_depth(self.max_depth).threads(self.threads.get());
        let settings = settings.max_states(self.max_states.map_or(budget, NonZero::get));
        let (began, mut missing, mut passes) = (ProcessTime::now(), scenario.findings.to_vec(), Vec::new());
        let found = search::keep_going(&settings, |settings| {
            let checked = self.check(scenario, settings);
            let results = checked.results.clone();
            missing.retain(|finding| !(checked.confirmed && results.verdict.to_string().contains(finding)));
            if !settings.cancel.is_canceled() {
                passes.push((checked, began.elapsed()));
            }
            if missing.is_empty() && !scenario.findings.is_empty() {
                settings.cancel.cancel();
            }
            results
        });
        for (number, (checked, time)) in (1..).zip(&passes) {
            let (stats, seconds) = (&checked.results.stats, time.as_secs_f64());
            writeln!(
                stdout(),
                "{checked}\n{} states, depth {}, {} handler calls; {seconds:.2} CPU seconds so far",
                stats.states,
                stats.depth,
                stats.handler_calls
            )?;
            self.save(&format!("{}-{}-{number}", scenario.name, self.links), &checked.results, &settings)?;
        }
        for finding in &missing {
            writeln!(stdout(), "not found: {finding}")?;
        }
        let is_sound = passes.iter().all(|(checked, _)| {
            !matches!(checked.results.verdict, Verdict::Nondeterministic(_))
                && checked.audit.as_ref().is_none_or(|audit| audit.difference.is_none())
        });
        // A failure that no search gets past, such as a hung handler, is not among `failures`.
        let is_known =
            found.rest.trace.is_none() && found.failures.is_empty() == scenario.findings.is_empty();
        Ok(is_sound && missing.is_empty() && is_known)
    }

    /// Prints and saves the trace, if there is one.
    fn save(&self, name: &str, results: &Results, settings: &Settings) -> Fallible<()> {
        let [lab, strategy] =
            [format!("{:?}", self.library), format!("{:?}", self.strategy)].map(|name| name.to_lowercase());
        let path = self.traces.join(format!("{lab}-{name}.json"));
        // The viewer would take a bare `raft` for the lab of that name.
        let origin = trace::file::Origin { lab: format!("{lab}-study"), ..Default::default() };
        let Some(file) = search::record::record(results, settings, origin, &strategy) else { return Ok(()) };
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
