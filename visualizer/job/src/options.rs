//! The options of a search, each with its name, its help and its effect.
//!
//! A row of the table below is all that the command line, its help and generated systems need. `Check` does not compile until it has
//! decided on a method for the option.

use std::error::Error;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::builder::{
    BoolValueParser, PathBufValueParser, PossibleValue, PossibleValuesParser, TypedValueParser,
};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, ValueHint, value_parser};
use framework::Drift;
use framework::testing::predicate::clients_done;
use framework::testing::{LabOptions, Links};
use host::shell::{DRIFT_OPTION, LINKS_OPTION};
use search::{Disk, DrawnOption, Liveness, Strategy};
use trace::numbers::count;

use super::switches::{self, LinkSwitch, NodeSwitch, Partition};
use super::{Job, amount};

/// The heading of the options that `explore` lacks.
pub const SEARCH: &str = "Search";
const NETWORK: &str = "Network and timers";
const CRASHES: &str = "Crashes";

const STRATEGIES: &str = "`auto`, the default, takes turns between an exhaustive search with reductions and guided walks; naming it adds the \
    systems that the lab generates. `bfs` is a plain, parallel breadth-first search. `random`, `dfs` or `random-dfs` is a random depth-first search, which \
    takes random walks. `guided` takes walks that look for deep safety and liveness bugs";

/// A fact about an option that a front end acts on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trait {
    /// A lab may choose it for a generated system.
    CanBeGenerated,
    /// It would check nothing in a system without goals.
    NeedsGoals,
    /// `doctor` refuses it.
    NotForDoctor,
    /// It does not change the result and may concern a private path, so the command line in a trace leaves it out.
    Unrecorded,
}

/// Defines [`SearchOption`] from rows of this form. A flag has no value, and `traits` may be left out.
///
/// ```text
/// /// The help.
/// "name" => Variant(value: Type = parser) { arg: clap's Arg, traits: [..], effect: a change of the job }
/// ```
macro_rules! options {
    (@parser $variant:ident) => { BoolValueParser::new().map(|_| SearchOption::$variant) };
    (@parser $variant:ident $parser:expr) => { TypedValueParser::map($parser, SearchOption::$variant) };
    (|$job:ident| $(
        #[doc = $help:literal]
        $name:literal => $variant:ident $(($value:ident: $type:ty = $parser:expr))? {
            arg: $arg:expr,
            $(traits: [$($trait:ident),*],)?
            effect: $effect:expr,
        }
    )*) => {
        /// An option with its value.
        #[derive(Clone, Debug, PartialEq)]
        pub enum SearchOption {
            $(#[doc = $help] $variant $(($type))?,)*
        }

        impl SearchOption {
            /// Returns its name, without the dashes.
            pub(crate) fn name(&self) -> &'static str {
                match self {
                    $(Self::$variant { .. } => $name,)*
                }
            }

            pub(super) fn apply(self, $job: &mut Job) {
                match self {
                    $(Self::$variant $(($value))? => $effect,)*
                }
            }
        }

        /// Returns all options, in the order in which they are listed and take effect.
        pub fn definitions() -> Vec<Definition> {
            vec![$(Definition {
                name: $name,
                arg: $arg.id($name).long($name).help($help.trim()).value_parser(options!(@parser $variant $($parser)?)),
                traits: &[$($(Trait::$trait),*)?],
            },)*]
        }
    };
}

options! { |job|
    /// Force one kind of search, such as plain `bfs` or `dfs`
    "strategy" => Strategy(strategy: Strategy = one_of(Strategy::ALL, |it| PossibleValue::new(it.name()).aliases(it.aliases()))) {
        arg: valued(SEARCH, "NAME").long_help(STRATEGIES),
        effect: job.query.strategy = strategy,
    }
    /// Check all states up to this many events from the start, with `bfs`
    "max-depth" => MaxDepth(depth: u32 = amount::depth) {
        arg: valued(SEARCH, "N"),
        traits: [CanBeGenerated],
        effect: job.query.settings.max_depth = Some(depth),
    }
    /// Stop after N states, or N steps of random walks; 3M if no limit is given
    "max-states" => MaxStates(states: u64 = count) {
        arg: valued(SEARCH, "N"),
        effect: job.query.settings.max_states = Some(states),
    }
    /// Stop after this time, such as `30s`
    "max-time" => MaxTime(time: Duration = amount::duration) {
        arg: valued(SEARCH, "TIME"),
        effect: job.query.settings.max_time = Some(time),
    }
    /// Memory limit, such as `4G`; with `--checkpoint`, spill to disk instead of stopping
    "max-memory" => MaxMemory(bytes: u64 = amount::size) {
        arg: valued(SEARCH, "SIZE"),
        effect: job.query.settings.max_memory = Some(bytes),
    }
    /// Number of parallel threads; all cores by default
    "threads" => Threads(threads: usize = amount::threads) {
        arg: valued(SEARCH, "N"),
        effect: job.query.settings.threads = Some(threads),
    }
    /// Number of walks with `--strategy random`
    "probes" => Probes(walks: u64 = count) {
        arg: valued(SEARCH, "N"),
        effect: job.query.probes = Some(walks),
    }
    /// Stop at the first state that satisfies a goal
    "until-goal" => UntilGoal {
        arg: flag(SEARCH),
        traits: [NeedsGoals],
        effect: job.query.settings.goals = job.query.reachable.clone(),
    }
    /// Look for deadlocks: states that no event changes, and that satisfy no goal (or not `ends_when`, if the model has it)
    "stuck" => Stuck {
        arg: flag(SEARCH),
        effect: job.query.settings.stuck = Some(job.setup.ends().to_vec()),
    }
    /// Also check that each goal is reachable from every state
    "can-finish" => CanFinish {
        arg: flag(SEARCH),
        traits: [NeedsGoals],
        effect: job.require_of_each_goal(Liveness::CanFinish),
    }
    /// Look for livelocks: fair cycles that never reach a goal
    "livelock" => Livelock {
        arg: flag(SEARCH),
        traits: [NeedsGoals],
        effect: job.require_of_each_goal(Liveness::Eventually),
    }
    /// Drop a state if another has the same nodes and more messages; checks the same invariants in far fewer states
    "reduce" => Reduce {
        arg: flag(SEARCH),
        traits: [NotForDoctor],
        effect: job.query.reduce = true,
    }
    /// Keep `auto` from trying a proof on links that lose, duplicate or reorder more than the system's own
    "no-weaker-links" => NoWeakerLinks {
        arg: flag(SEARCH),
        traits: [NotForDoctor],
        effect: job.query.no_weaker_links = true,
    }
    /// Symmetry reduction: visit one of the states that differ only by a permutation of servers
    "symmetry" => Symmetry {
        arg: flag(SEARCH),
        effect: job.query.settings.symmetry = true,
    }
    /// Write periodic checkpoints to a folder, and spill states to it when memory is full
    "checkpoint" => Checkpoint(folder: PathBuf = PathBufValueParser::new()) {
        arg: valued(SEARCH, "DIR").value_hint(ValueHint::AnyPath),
        traits: [NotForDoctor, Unrecorded],
        effect: job.query.disk = Some(Disk::new(folder)),
    }
    /// Resume the search in the folder of `--checkpoint`, even after a kill
    "resume" => Resume {
        arg: flag(SEARCH).requires("checkpoint"),
        traits: [NotForDoctor, Unrecorded],
        effect: job.query.disk = job.query.disk.take().map(|disk| Disk { resume: true, ..disk }),
    }
    /// Prune states in which all clients are done
    "prune-done" => PruneDone {
        arg: flag(SEARCH),
        effect: job.query.settings.prunes.push(clients_done()),
    }
    /// Do not minimize counterexamples
    "no-minimize" => NoMinimize {
        arg: flag(SEARCH),
        effect: job.query.settings.minimize = false,
    }
    /// Number of messages that the checks of deadlock and liveness may lose; 1 by default, on links that can lose any
    "lose" => Lose(messages: u16 = value_parser!(u16)) {
        arg: valued(SEARCH, "N"),
        traits: [NotForDoctor],
        effect: job.query.losses = Some(messages),
    }
    /// Let each link that consumes messages hold at most this many, so that a protocol which retries forever can be proved
    "capacity" => Capacity(messages: u16 = value_parser!(u16).range(1..)) {
        arg: valued(SEARCH, "N"),
        traits: [NotForDoctor],
        effect: job.query.capacity = Some(messages),
    }
    /// Also check that in every fair run each goal holds forever from some point on
    "eventually-always" => EventuallyAlways {
        arg: flag(SEARCH),
        traits: [NeedsGoals, NotForDoctor],
        effect: job.require_of_each_goal(Liveness::EventuallyAlways),
    }
    /// Continue after a failure, and save one trace for each distinct failure
    "keep-going" => KeepGoing {
        arg: flag(SEARCH),
        traits: [NotForDoctor],
        effect: job.query.keep_going = true,
    }
    /// Also fail on a warning that the check was weaker than asked
    "strict" => Strict {
        arg: flag(SEARCH),
        traits: [NotForDoctor],
        effect: job.query.strict = true,
    }
    /// Pass at a limit on depth, states, walks or time, if every goal was reached within it
    "accept-bound" => AcceptBound {
        arg: flag(SEARCH),
        traits: [NotForDoctor],
        effect: job.query.accept_bound = true,
    }
    /// Add all statistics and properties to the report
    "verbose" => Verbose {
        arg: flag(SEARCH).short('v'),
        traits: [NotForDoctor, Unrecorded],
        effect: job.is_verbose = true,
    }

    /// Deliver no messages between nodes
    "no-network" => NoNetwork {
        arg: flag(NETWORK),
        effect: job.switches.no_network = true,
    }
    /// Disable or enable the link from one node to another, such as `server1:server2=off`
    "link" => Link(link: LinkSwitch = switches::link_switch) {
        arg: repeated(NETWORK, "FROM:TO=off"),
        traits: [CanBeGenerated],
        effect: job.switches.links.push(link),
    }
    /// Disable or enable all links from a node
    "sender" => Sender(node: NodeSwitch = switches::node_switch) {
        arg: repeated(NETWORK, "NODE=off"),
        traits: [CanBeGenerated],
        effect: job.switches.senders.push(node),
    }
    /// Disable or enable all links to a node
    "receiver" => Receiver(node: NodeSwitch = switches::node_switch) {
        arg: repeated(NETWORK, "NODE=off"),
        traits: [CanBeGenerated],
        effect: job.switches.receivers.push(node),
    }
    /// Deliver messages within groups only, such as `--partition 'server1,server2|server3'`
    "partition" => Partition(groups: Partition = switches::partition) {
        arg: valued(NETWORK, "GROUPS"),
        traits: [CanBeGenerated],
        effect: job.switches.partition = Some(groups),
    }
    /// Disable all timers
    "no-timers" => NoTimers {
        arg: flag(NETWORK),
        effect: job.switches.no_timers = true,
    }
    /// Disable or enable a node's timers
    "timers" => Timers(node: NodeSwitch = switches::node_switch) {
        arg: repeated(NETWORK, "NODE=off"),
        traits: [CanBeGenerated],
        effect: job.switches.timers.push(node),
    }
    /// The guarantees of all links, instead of the system's own
    "links" => Links(links: Links = one_of(Links::ALL, |it| it.name().into())) {
        arg: valued(NETWORK, "KIND"),
        traits: [CanBeGenerated],
        effect: job.setup.scenario.system.set_links(links),
    }
    /// The bound on clock drift for leases and waits, such as `1%` or `200ppm`, instead of the system's own
    "drift" => Drift(drift: Drift = Drift::from_str) {
        arg: valued(NETWORK, "RATE").allow_hyphen_values(true),
        traits: [CanBeGenerated],
        effect: job.setup.scenario.system.set_drift(drift),
    }

    /// Maximum number of crashes; without it, `search` also tries one among the nodes that persist
    "crashes" => Crashes(crashes: u16 = value_parser!(u16)) {
        arg: valued(CRASHES, "N"),
        traits: [CanBeGenerated],
        effect: {
            job.query.settings.faults.crashes(crashes);
            if !job.is_given("restarts") {
                job.query.settings.faults.restarts(crashes);
            }
        },
    }
    /// Maximum number of restarts; the same as crashes unless given
    "restarts" => Restarts(restarts: u16 = value_parser!(u16)) {
        arg: valued(CRASHES, "N"),
        traits: [CanBeGenerated],
        effect: _ = job.query.settings.faults.restarts(restarts),
    }
    /// Keep a node from crashing, or let a client crash (`client1=on`)
    "crash" => Crash(node: NodeSwitch = switches::node_switch) {
        arg: repeated(CRASHES, "NODE=off"),
        traits: [CanBeGenerated],
        effect: job.switches.crash.push(node),
    }
}

/// The way in which an option is written.
#[derive(Clone, Debug)]
pub struct Definition {
    /// Its name, without the dashes.
    pub name: &'static str,
    /// Its syntax and its help. The values are [`SearchOption`]s.
    pub arg: Arg,
    /// The facts about it.
    pub traits: &'static [Trait],
}

impl Definition {
    /// Returns the option once for each time that the user gave it.
    pub fn given(&self, matches: &ArgMatches) -> Vec<SearchOption> {
        if matches.value_source(self.name) != Some(ValueSource::CommandLine) {
            return Vec::new();
        }
        matches.get_many(self.name).unwrap_or_default().cloned().collect()
    }

    /// Parses the value that a lab has chosen for a generated system, as the command line would.
    pub(super) fn parse(&self, generated: &DrawnOption) -> Result<SearchOption, String> {
        let command = Command::new(self.name).no_binary_name(true).arg(self.arg.clone().ignore_case(true));
        match command.try_get_matches_from([format!("--{}={}", self.name, generated.value)]) {
            Ok(matches) => Ok(self.given(&matches).remove(0)),
            Err(error) => Err(generated
                .invalid(&error.source().map_or_else(|| error.kind().to_string(), ToString::to_string))),
        }
    }
}

impl SearchOption {
    /// Adds the option to those of a lab if it changes the system, so that a trace can build that again.
    pub fn add_to(&self, options: &mut LabOptions) {
        match self {
            Self::Links(links) => _ = options.own.insert(LINKS_OPTION.to_owned(), links.to_string()),
            Self::Drift(drift) => _ = options.own.insert(DRIFT_OPTION.to_owned(), drift.to_string()),
            _ => {}
        }
    }
}

fn flag(heading: &'static str) -> Arg {
    Arg::default().help_heading(heading).action(ArgAction::SetTrue)
}

fn valued(heading: &'static str, value: &'static str) -> Arg {
    Arg::default().help_heading(heading).value_name(value).allow_negative_numbers(true)
}

fn repeated(heading: &'static str, value: &'static str) -> Arg {
    valued(heading, value).action(ArgAction::Append)
}

/// Returns a parser for the names of these values, which the help lists.
fn one_of<T>(all: &[T], name: fn(T) -> PossibleValue) -> impl TypedValueParser<Value = T> + use<T>
where
    T: Copy + FromStr<Err = String> + Send + Sync + 'static,
{
    PossibleValuesParser::new(all.iter().copied().map(name)).try_map(|name| name.parse())
}
