//! A search as a user asks for it, on the command line or with `everyorder::Check`.
//!
//! Both front ends make a [`Job`] of a system, [`set`](Job::set) each [option](SearchOption) on it, and [`run`](Job::run) it. If it names `auto`,
//! each generated system gets a [copy of the job](Job::for_system), on which the options that the lab chose are set in the same way.
//!
//! [`replay`] records a finding as a trace, and answers a viewer's questions about it. [`process`] hands a command's answer to its supervisor.
//! A [`Demo`] needs nothing more, so a newcomer's first command compiles neither simulation nor deployment.

pub mod amount;
mod demo;
mod generated;
pub mod options;
pub mod process;
pub mod replay;
mod run;
mod scope;
pub mod set_up;
mod summary;
mod switches;

use framework::Address;
use framework::testing::{Bound, Lab, LabOptions, Predicate};
use search::{ImpliedCrash, Liveness, Query, Settings, Strategy};
use trace::file::{Options, Origin};

pub use self::demo::Demo;
pub use self::generated::Generated;
pub use self::options::SearchOption;
pub use self::run::{Answer, Finding, Generator, JobError};
pub use self::set_up::{NoScenario, Setup};
pub use self::summary::Summary;
pub use self::switches::NodeSwitch;
use self::switches::Switches;

/// A system, and the options of its search.
#[derive(Clone, Debug)]
pub struct Job {
    /// The name of the lab or protocol, if there is one.
    pub lab: &'static str,
    /// The options from which it has built the system.
    pub lab_options: LabOptions,
    /// The command that repeats the search.
    pub command: String,
    /// The system and its properties.
    pub setup: Setup,
    /// The query so far. [`complete_query`](Self::complete_query) adds what depends on all options.
    pub query: Query,
    /// The bounds of the lab that prune the search, with their numbers.
    pub bounds: Vec<(Bound, u64)>,
    /// The only nodes that may crash, if the user has listed them.
    pub crashing: Option<Vec<Address>>,
    /// Whether something other than an option decides on its crashes, such as the part of a lab.
    pub has_preset_crashes: bool,
    switches: Switches,
    /// Whether its summary ends with all facts of the report.
    is_verbose: bool,
    /// The names of the options that were set.
    given: Vec<&'static str>,
    /// The options that the lab chose, if it has generated this system.
    generated: Vec<search::DrawnOption>,
}

impl Job {
    /// Returns the default search of a system.
    pub fn new(setup: Setup) -> Self {
        let mut query = Query::of(&setup.scenario);
        query.guidance = setup.guidance.clone();
        query.strategy = Strategy::Auto;
        query.is_rigorous = true;

        Self {
            lab: "",
            lab_options: LabOptions::default(),
            command: String::new(),
            setup,
            query,
            bounds: Vec::new(),
            crashing: None,
            has_preset_crashes: false,
            switches: Switches::default(),
            is_verbose: false,
            given: Vec::new(),
            generated: Vec::new(),
        }
    }

    /// Returns the default search of a system that a lab has built from these options.
    pub fn of(lab: &dyn Lab, lab_options: LabOptions, setup: Setup) -> Self {
        let mut job = Self { lab: lab.name(), lab_options, ..Self::new(setup) };
        job.query.strict = lab.is_strict();
        job.query.has_shared_properties = lab.is_of_course();
        job.query.renamer = lab.renamer();
        job
    }

    /// Gives an option its effect.
    pub fn set(&mut self, option: SearchOption) {
        self.given.push(option.name());
        option.add_to(&mut self.lab_options);
        option.apply(self);
    }

    /// Prunes the states beyond a bound of the lab.
    pub fn bound(&mut self, bound: Bound, max: u64) {
        self.bounds.push((bound, max));
        self.query.settings.prunes.push((bound.beyond)(max));
    }

    /// Returns whether the option with this name was set.
    pub fn is_given(&self, name: &str) -> bool {
        self.given.contains(&name)
    }

    fn require_of_each_goal(&mut self, property: fn(Predicate) -> Liveness) {
        self.query.liveness.extend(self.query.reachable.iter().cloned().map(property));
    }

    /// Returns the query to run. The switches and the system's requirements come last, so that the order of options does not matter.
    ///
    /// # Errors
    ///
    /// When an option names a node that the system lacks, or allows crashes that no node may have.
    pub fn complete_query(&self) -> Result<Query, String> {
        let mut query = self.query.clone();
        let nodes = self.nodes();

        // A depth limit promises all executions up to it, and a goal a shortest way. The other two belong to one breadth-first search.
        let Settings { max_depth, goals, .. } = &query.settings;
        let needs_bfs = max_depth.is_some() || !goals.is_empty() || query.reduce || query.disk.is_some();
        if !self.is_given("strategy") {
            query.has_optional_healing = query.has_shared_properties;
            if needs_bfs {
                query.strategy = Strategy::Bfs;
            }
        }

        if let Some(crashing) = &self.crashing {
            for node in nodes.iter().chain(crashing) {
                query.settings.faults.node(*node, crashing.contains(node));
            }
        }
        self.switches.apply(&mut query.settings);
        query.settings.check_addresses(&nodes)?;

        self.complete_crashes(&mut query)?;

        query.require(&self.setup.scenario);
        if self.setup.scenario.end.is_some() {
            query.settings.stuck.get_or_insert_with(|| self.setup.ends().to_vec());
        }

        // A protocol that never retries is live on links that lose nothing.
        let checks_progress = query.settings.stuck.is_some() || !query.liveness.is_empty();
        if checks_progress && query.settings.goals.is_empty() && self.setup.scenario.system.links().may_lose()
        {
            query.losses.get_or_insert(1);
        }
        Ok(query)
    }

    /// Gives a query that does not state its crashes the one that naming a node or persisting implies.
    fn complete_crashes(&self, query: &mut Query) -> Result<(), String> {
        let faults = &mut query.settings.faults;
        let stays_down = self.is_given("restarts") && faults.max_restarts() == 0;

        if !self.is_given("crashes") && faults.max_crashes() == 0 {
            if faults.chosen().next().is_some() {
                let restarts = faults.max_restarts().saturating_add(u16::from(!stays_down));
                faults.crashes(1).restarts(restarts);
            } else if !self.has_preset_crashes {
                query.implied_crash =
                    Some(if stays_down { ImpliedCrash::ForGood } else { ImpliedCrash::WithRestart });
            }
        }

        let mut nodes = self.setup.scenario.system.nodes();
        if faults.max_crashes() > 0 && !nodes.any(|(address, node)| faults.may_crash(address, node)) {
            return Err(
                "`crashes` is given, but no node may crash; let one crash, or allow no crashes".to_owned()
            );
        }
        Ok(())
    }

    /// Returns the facts about the network and the clocks that the user may not expect.
    pub fn assumptions(&self) -> Vec<String> {
        let system = &self.setup.scenario.system;
        let mut notes = Vec::from_iter(self.switches.note_on_lone_nodes(&self.nodes()));
        if system.links().consume() {
            notes.push(format!("assumed that links are {}", system.links()));
        }
        if let Some(drift) = system.drift() {
            notes.push(format!("assumed that clocks drift by at most {drift}"));
        }
        notes
    }

    /// Returns what a trace needs to build the system again.
    pub fn origin(&self) -> Origin {
        let LabOptions { servers, clients, workload, seed, own } = self.lab_options.clone();
        let options = Options { servers, clients, workload, seed, own };
        Origin { lab: self.lab.to_owned(), command: self.command.clone(), options }
    }

    fn nodes(&self) -> Vec<Address> {
        self.setup.scenario.system.nodes().map(|(address, _)| address).collect()
    }
}
