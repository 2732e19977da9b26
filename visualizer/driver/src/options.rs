//! The command line of `cargo lab search <lab>`: the options that all labs have, and those of the lab.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::PossibleValuesParser;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use framework::Drift;
use framework::testing::{Bound, Lab, LabOption, LabOptions, Links};
use search::{Disk, Strategy};
use shell::{DRIFT_OPTION, ExitCode, LINKS_OPTION};

use crate::switches::{self, LinkSwitch, NodeSwitch, Partition, Switches};
use crate::{amount, bounds};

/// Flags of `search` that give way to a lab's option with the same name: an id that no such option can have, and the help.
const KEEP_GOING: (&str, &str) =
    ("--keep-going", "Continue after a failure, and save one trace for each distinct failure");
const STRICT: (&str, &str) =
    ("--strict", "Fail if serde skips a field, or a property is vacuous or skips a node");
const ACCEPT_BOUND: (&str, &str) = (
    "--accept-bound",
    "Pass at a limit on depth, states, walks or time, if every goal was reached within it",
);
const EVENTUALLY_ALWAYS: (&str, &str) =
    ("--eventually-always", "Also check that in every fair run each goal holds forever from some point on");
const LOSE: (&str, &str) = (
    "--lose",
    "Let the checks of deadlock and liveness lose this many messages, and crash a node between two sends",
);

/// The request of the user.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) lab: LabOptions,
    pub(crate) strategy: Strategy,
    pub(crate) probes: Option<u64>,
    pub(crate) max_depth: Option<u32>,
    pub(crate) max_states: Option<u64>,
    pub(crate) max_time: Option<Duration>,
    pub(crate) max_memory: Option<u64>,
    pub(crate) threads: Option<usize>,
    pub(crate) until_goal: bool,
    pub(crate) keep_going: bool,
    pub(crate) strict: bool,
    pub(crate) accept_bound: bool,
    pub(crate) prune_done: bool,
    pub(crate) minimize: bool,
    pub(crate) stuck: bool,
    pub(crate) can_finish: bool,
    pub(crate) livelock: bool,
    pub(crate) eventually_always: bool,
    pub(crate) losses: Option<u16>,
    pub(crate) symmetry: bool,
    pub(crate) reduce: bool,
    pub(crate) bounds: Vec<(Bound, u64)>,
    /// The number of processes on each machine.
    pub(crate) processes: usize,
    /// The addresses of all machines, one a line.
    pub(crate) hosts: Option<String>,
    pub(crate) disk: Option<Disk>,
    pub(crate) switches: Switches,
    pub(crate) json: bool,
    pub(crate) trace: Option<PathBuf>,
    /// The command line, without the options that affect only the output.
    pub(crate) command: String,
    /// The options that the user gave: the name of each, and its value unless it is a flag.
    pub(crate) given: Vec<(String, Option<String>)>,
}

/// The command line of `search` or `doctor`.
pub(crate) fn command(lab: &dyn Lab, verb: &'static str) -> Command {
    let command = with_common_options(Command::new(verb)).bin_name(shell::command(verb, lab.name()));
    let command = command.args(lab.bounds().iter().map(bounds::option));
    let command =
        with_environment(with_own_options(command.no_binary_name(true).about(lab.about()), &lab.options()));
    if verb != "search" {
        let refused = ["checkpoint", "resume", "processes", "hosts", "reduce"];
        return refused
            .into_iter()
            .fold(command, |command, option| command.mut_arg(option, |arg| arg.hide(true)));
    }
    let lose = valued(&LOSE.0[2..], "N").id(LOSE.0).value_parser(value_parser!(u16));
    let command = unless_taken(command, lose.help(LOSE.1).help_heading("Search"));
    [EVENTUALLY_ALWAYS, KEEP_GOING, STRICT, ACCEPT_BOUND].into_iter().fold(command, |command, (id, help)| {
        unless_taken(command, flag(&id[2..]).id(id).help(help).help_heading("Search"))
    })
}

fn with_environment(command: Command) -> Command {
    let kinds = PossibleValuesParser::new(Links::ALL.iter().map(|links| links.name()));
    let links =
        valued("links", "KIND").id(LINKS_OPTION).value_parser(kinds).help_heading("Network and timers");
    let drift = valued("drift", "RATE")
        .id(DRIFT_OPTION)
        .value_parser(str::parse::<Drift>)
        .allow_hyphen_values(true)
        .help_heading("Network and timers")
        .help("The bound on clock drift for leases and waits, such as `1%` or `200ppm`, instead of the system's own");
    let command =
        unless_taken(command, links.help("The guarantees of all links, instead of the system's own"));
    unless_taken(command, drift)
}

/// Adds an option, unless the lab has its own with that name.
fn unless_taken(command: Command, option: Arg) -> Command {
    let is_taken = command.get_arguments().any(|other| other.get_long() == option.get_long());
    if is_taken { command } else { command.arg(option) }
}

/// Parses the arguments after `cargo lab search <lab>`, or after another command. An error may also be a request for help.
pub(crate) fn parse(lab: &dyn Lab, verb: &'static str, args: &[OsString]) -> Result<Request, clap::Error> {
    let own = lab.options();
    let program = shell::program();
    let mut command = command(lab, verb);
    let matches = command.clone().try_get_matches_from(args)?;
    request(&shell::command(verb, lab.name()), &own, &matches, args)
        .and_then(|request| {
            let elsewhere = ["checkpoint", "processes", "hosts"].into_iter();
            match elsewhere.filter(|_| verb != "search").find(|option| matches.contains_id(option)) {
                Some(option) => Err(format!(
                    "`{program} {verb}` searches in the memory of one process; leave `--{option}` out"
                )),
                None if request.reduce && verb != "search" => {
                    Err(format!("`{program} {verb}` counts all states; leave `--reduce` out"))
                }
                None => Ok(Request {
                    bounds: bounds::given(lab.bounds(), &matches),
                    given: given(&command, &matches),
                    ..request
                }),
            }
        })
        .map_err(|message| command.error(clap::error::ErrorKind::ArgumentConflict, message))
}

fn given(command: &Command, matches: &ArgMatches) -> Vec<(String, Option<String>)> {
    let mut given = Vec::new();
    for option in command.get_arguments() {
        let id = option.get_id().as_str();
        if matches.value_source(id) == Some(ValueSource::CommandLine) {
            let name = option.get_long().unwrap_or(id);
            let values =
                matches.get_raw(id).unwrap_or_default().map(|value| value.to_string_lossy().into_owned());
            let is_flag = !option.get_action().takes_values();
            given.extend(values.map(|value| (name.to_owned(), (!is_flag).then_some(value))));
        }
    }
    given
}

/// The request of `explore`: a system, and the permitted events.
pub(crate) struct Explored {
    pub(crate) lab: LabOptions,
    pub(crate) switches: Switches,
    /// The command line, without the options that affect only the appearance.
    pub(crate) command: String,
}

/// The command line of `cargo lab explore <lab>`, without the lab.
pub(crate) fn explore_command(lab: &dyn Lab) -> Command {
    let name = lab.name();
    let command = with_explore_options(Command::new("explore").bin_name(shell::command("explore", name)));
    with_environment(with_own_options(command.no_binary_name(true).about(lab.about()), &lab.options()))
}

/// The end of the help of `explore`.
const VIEW: &str = "For the appearance of the viewer, see `--plain`, `--theme` and the other options of `cargo lab show --help`.";

/// The options of `explore` that all labs have.
pub(crate) fn with_explore_options(command: Command) -> Command {
    with_network_options(with_system_options(command.max_term_width(100))).after_help(VIEW)
}

/// Parses the arguments after `cargo lab explore <lab>`.
pub(crate) fn parse_explore(lab: &dyn Lab, args: &[OsString]) -> Result<Explored, clap::Error> {
    let matches = explore_command(lab).try_get_matches_from(args)?;
    let command = shell::line(&shell::command("explore", lab.name()), &texts(args));
    Ok(Explored { lab: lab_options(&matches, &lab.options()), switches: switches(&matches), command })
}

fn texts(args: &[OsString]) -> Vec<String> {
    args.iter().map(|arg| arg.to_string_lossy().into_owned()).collect()
}

pub(crate) fn with_own_options(command: Command, own: &[LabOption]) -> Command {
    own.iter().fold(command, |command, option| {
        command.arg(
            Arg::new(option.name)
                .long(option.name)
                .value_name("VALUE")
                .allow_negative_numbers(true)
                .default_value(option.default)
                .help(option.help)
                .help_heading("System"),
        )
    })
}

/// The options that all labs have.
pub(crate) fn with_common_options(command: Command) -> Command {
    let command = command.after_help(ExitCode::table()).max_term_width(100);
    with_output_options(with_network_options(with_search_options(with_system_options(command))))
}

/// The options for building the system.
fn with_system_options(command: Command) -> Command {
    let system = |arg: Arg| arg.help_heading("System");
    let nodes = value_parser!(u16);
    command
        .arg(system(valued("servers", "N")).value_parser(nodes).help("Number of servers"))
        .arg(system(valued("clients", "N")).value_parser(value_parser!(u16)).help("Number of clients"))
        .arg(
            system(valued("workload", "COMMANDS"))
                .help("The commands of each client, in the lab's notation, such as `PUT:k:v,GET:k`"),
        )
        .arg(
            system(valued("seed", "N"))
                .value_parser(value_parser!(u64))
                .default_value("0")
                .help("Seed of random workloads and of random or guided walks"),
        )
}

/// The options for the search.
fn with_search_options(command: Command) -> Command {
    let search = |arg: Arg| arg.help_heading("Search");
    command
        .arg(
            search(valued("strategy", "STRATEGY"))
                .value_parser(PossibleValuesParser::new(Strategy::ALL.iter().map(|strategy| strategy.name())))
                .default_value("bfs")
                .help("Exhaustive breadth-first search, random walks, guided walks for deep safety and liveness bugs, or `auto` for walks and exhaustive searches of many systems"),
        )
        .arg(
            search(valued("max-depth", "N"))
                .value_parser(value_parser!(u32))
                .help("Check states up to this many events from the start"),
        )
        .arg(
            search(valued("max-states", "N"))
                .value_parser(trace::numbers::count)
                .help("Stop after this many states; walks count every step. 3000000 unless another limit is given"),
        )
        .arg(
            search(valued("max-time", "TIME"))
                .value_parser(amount::duration)
                .help("Stop after this time, such as `30s`"),
        )
        .arg(
            search(valued("max-memory", "SIZE"))
                .value_parser(amount::size)
                .help("Memory limit, such as `4G`; with `--checkpoint`, spill to disk instead of stopping"),
        )
        .arg(
            search(valued("threads", "N"))
                .value_parser(amount::threads)
                .help("Number of threads; all cores by default. Results do not depend on it"),
        )
        .arg(search(valued("processes", "N")).value_parser(amount::processes).help(
            "Number of processes on this machine, each with a share of the states. Results do not depend on it",
        ))
        .arg(search(valued("hosts", "FILE")).value_parser(value_parser!(PathBuf)).help(
            "Distribute the search over the machines in this file, one `10.0.0.1:7000` per line; each runs this command",
        ))
        .arg(
            search(valued("probes", "N"))
                .value_parser(trace::numbers::count)
                .help("Number of walks with `--strategy random`"),
        )
        .arg(search(flag("until-goal")).help(
            "Stop at the first state that satisfies a goal",
        ))
        .arg(search(flag("stuck")).help(
            "Look for deadlocks: states that satisfy no goal and that no event changes",
        ))
        .arg(
            search(flag("can-finish"))
                .help("Also check that each goal is reachable from every state"),
        )
        .arg(search(flag("livelock")).help(
            "Look for livelocks: fair cycles that never reach a goal",
        ))
        .arg(search(flag("reduce")).help(
            "Drop a state if another has the same nodes and more messages; checks the same invariants in far fewer states",
        ))
        .arg(search(flag("symmetry")).help(
            "Symmetry reduction: visit one of the states that differ only by a permutation of servers",
        ))
        .arg(
            search(valued("checkpoint", "DIR"))
                .value_parser(value_parser!(PathBuf))
                .help("Write periodic checkpoints to a folder, and spill states to it when memory is full"),
        )
        .arg(
            search(flag("resume"))
                .requires("checkpoint")
                .help("Resume the search in the folder of `--checkpoint`, even after a kill"),
        )
        .arg(search(flag("prune-done")).help("Prune states in which all clients are done"))
        .arg(search(flag("no-minimize")).help("Do not minimize counterexamples"))
}

/// The options for the network and the timers.
fn with_network_options(command: Command) -> Command {
    let network = |arg: Arg| arg.help_heading("Network and timers");
    let faults = |arg: Arg| arg.help_heading("Crashes");
    command
        .arg(network(flag("no-network")).help("Deliver no messages between nodes"))
        .arg(
            network(repeated("link", "FROM:TO=off"))
                .value_parser(switches::link_switch)
                .help("Disable or enable the link from one node to another, such as `server1:server2=off`"),
        )
        .arg(
            network(repeated("sender", "NODE=off"))
                .value_parser(switches::node_switch)
                .help("Disable or enable all links from a node"),
        )
        .arg(
            network(repeated("receiver", "NODE=off"))
                .value_parser(switches::node_switch)
                .help("Disable or enable all links to a node"),
        )
        .arg(
            network(valued("partition", "GROUPS"))
                .value_parser(switches::partition)
                .help("Deliver messages within groups only, such as `server1,server2|server3`"),
        )
        .arg(network(flag("no-timers")).help("Disable all timers"))
        .arg(
            network(repeated("timers", "NODE=off"))
                .value_parser(switches::node_switch)
                .help("Disable or enable a node's timers"),
        )
        .arg(
            faults(valued("crashes", "N"))
                .value_parser(value_parser!(u16))
                .default_value("0")
                .help("Maximum number of crashes; persisted data survives them"),
        )
        .arg(
            faults(valued("restarts", "N"))
                .value_parser(value_parser!(u16))
                .help("Maximum number of restarts; the same as crashes unless given"),
        )
        .arg(
            faults(repeated("crash", "NODE=off"))
                .value_parser(switches::node_switch)
                .help("Keep a node from crashing, or let a client crash (`client1=on`)"),
        )
}

/// The options for the output.
fn with_output_options(command: Command) -> Command {
    let output = |arg: Arg| arg.help_heading("Output");
    command.arg(output(flag("json")).help("Print one JSON object and nothing else")).arg(
        output(valued("trace", "FILE"))
            .value_parser(value_parser!(PathBuf))
            .help("Path for the trace; failing traces go to `target/traces/` by default"),
    )
}

pub(crate) fn valued(name: &'static str, value: &'static str) -> Arg {
    Arg::new(name).long(name).value_name(value).allow_negative_numbers(true)
}

pub(crate) fn flag(name: &'static str) -> Arg {
    Arg::new(name).long(name).action(ArgAction::SetTrue)
}

fn repeated(name: &'static str, value: &'static str) -> Arg {
    valued(name, value).action(ArgAction::Append)
}

fn request(
    command: &str,
    own: &[LabOption],
    matches: &ArgMatches,
    args: &[OsString],
) -> Result<Request, String> {
    let is_set = |(id, _): (&str, &str)| matches!(matches.try_get_one(id), Ok(Some(true)));
    Ok(Request {
        lab: lab_options(matches, own),
        strategy: matches
            .get_one::<String>("strategy")
            .map_or(Ok(Strategy::default()), |name| name.parse())?,
        probes: matches.get_one("probes").copied(),
        max_depth: matches.get_one("max-depth").copied(),
        max_states: matches.get_one("max-states").copied(),
        max_time: matches.get_one("max-time").copied(),
        max_memory: matches.get_one("max-memory").copied(),
        threads: matches.get_one("threads").copied(),
        until_goal: matches.get_flag("until-goal"),
        keep_going: is_set(KEEP_GOING),
        strict: is_set(STRICT),
        accept_bound: is_set(ACCEPT_BOUND),
        prune_done: matches.get_flag("prune-done"),
        minimize: !matches.get_flag("no-minimize"),
        stuck: matches.get_flag("stuck"),
        can_finish: matches.get_flag("can-finish"),
        livelock: matches.get_flag("livelock"),
        eventually_always: is_set(EVENTUALLY_ALWAYS),
        losses: matches.try_get_one(LOSE.0).ok().flatten().copied(),
        symmetry: matches.get_flag("symmetry"),
        reduce: matches.get_flag("reduce"),
        bounds: Vec::new(),
        processes: matches.get_one("processes").copied().unwrap_or(1),
        hosts: matches.get_one("hosts").map(read).transpose()?,
        disk: matches
            .get_one::<PathBuf>("checkpoint")
            .map(|folder| Disk { resume: matches.get_flag("resume"), ..Disk::new(folder) }),
        switches: switches(matches),
        json: matches.get_flag("json"),
        trace: matches.get_one("trace").cloned(),
        command: shell::line(command, &without_output_options(args)),
        given: Vec::new(),
    })
}

fn read(path: &PathBuf) -> Result<String, String> {
    let text =
        portable::read_text(path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))?;
    if text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#')) {
        return Err(format!(
            "`{}` names no host; write one address per line, such as `10.0.0.1:7000`",
            path.display()
        ));
    }
    Ok(text)
}

fn lab_options(matches: &ArgMatches, own: &[LabOption]) -> LabOptions {
    let mut own = own_options(matches, own);
    if let Ok(Some(links)) = matches.try_get_one::<String>(LINKS_OPTION) {
        own.insert(LINKS_OPTION.to_owned(), links.clone());
    }
    if let Ok(Some(drift)) = matches.try_get_one::<Drift>(DRIFT_OPTION) {
        own.insert(DRIFT_OPTION.to_owned(), drift.to_string());
    }
    LabOptions {
        servers: matches.get_one("servers").copied(),
        clients: matches.get_one("clients").copied(),
        workload: matches.get_one::<String>("workload").map(|text| text.replace(['\r', '\n'], ",")),
        seed: matches.get_one("seed").copied().unwrap_or_default(),
        own,
    }
}

/// The values of the lab's own options.
pub(crate) fn own_options(matches: &ArgMatches, own: &[LabOption]) -> BTreeMap<String, String> {
    let value = |name| matches.get_one::<String>(name).cloned();
    own.iter().filter_map(|option| Some((option.name.to_owned(), value(option.name)?))).collect()
}

fn switches(matches: &ArgMatches) -> Switches {
    let node_switches = |name| matches.get_many::<NodeSwitch>(name).unwrap_or_default().copied().collect();
    Switches {
        partition: matches.get_one::<Partition>("partition").cloned(),
        links: matches.get_many::<LinkSwitch>("link").unwrap_or_default().copied().collect(),
        senders: node_switches("sender"),
        receivers: node_switches("receiver"),
        timers: node_switches("timers"),
        no_network: matches.get_flag("no-network"),
        no_timers: matches.get_flag("no-timers"),
        crashes: matches.get_one("crashes").copied().unwrap_or_default(),
        restarts: matches.get_one("restarts").copied(),
        crash: node_switches("crash"),
    }
}

/// The arguments without those that affect only files and the output, some of which may contain a private path.
pub(crate) fn without_output_options(args: &[OsString]) -> Vec<String> {
    let mut kept = Vec::new();
    let mut args = args.iter().map(|arg| arg.to_string_lossy().into_owned());
    while let Some(arg) = args.next() {
        match arg.as_str() {
            "--json" | "--resume" => {}
            "--trace" | "--checkpoint" | "--hosts" => drop(args.next()),
            _ if ["--trace=", "--checkpoint=", "--hosts="].iter().any(|option| arg.starts_with(option)) => {}
            _ => kept.push(arg),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use framework::testing::Scenario;

    use super::*;

    struct Toy;

    impl Lab for Toy {
        fn name(&self) -> &'static str {
            "toy"
        }
        fn about(&self) -> &'static str {
            "A lab for tests"
        }
        fn options(&self) -> Vec<LabOption> {
            vec![LabOption { name: "pings", help: "Number of pings", default: "2" }]
        }
        fn scenario(&self, _: &LabOptions) -> Result<Scenario, String> {
            Err("this lab builds nothing".to_owned())
        }
    }

    fn parsed(line: &str) -> Result<Request, clap::Error> {
        parse(&Toy, "search", &line.split_whitespace().map(OsString::from).collect::<Vec<_>>())
    }

    fn error(line: &str) -> String {
        parsed(line).unwrap_err().to_string()
    }

    #[test]
    fn the_definition_of_the_options_is_sound() {
        with_common_options(Command::new("search")).debug_assert();
    }

    #[test]
    fn without_options_everything_is_searched() {
        let request = parsed("").unwrap();
        assert_eq!(request.strategy, Strategy::Bfs);
        assert_eq!(request.lab.own("pings"), Ok(2_u32));
        assert_eq!(request.switches, Switches::default());
        assert!(request.minimize && !request.json && !request.until_goal && !request.prune_done);
        assert_eq!((request.max_depth, request.max_states, request.max_time), (None, None, None));
        assert_eq!(request.command, "cargo lab search toy");
    }

    #[test]
    fn every_option_arrives() {
        let request = parsed(
            "--servers 3 --clients 2 --pings 4 --workload PUT:k:v,GET:k --seed 7 --strategy bfs --max-depth 9 \
             --max-states 1_000 --max-time 30s --max-memory 4G --threads 2 --until-goal --prune-done --no-minimize \
             --no-network --link server1:server2=on --link server2:server1=on --sender server1=off \
             --receiver server1=off --partition server1|server2 --no-timers --timers server1=on --json --trace t.json",
        )
        .unwrap();
        assert_eq!((request.lab.servers, request.lab.clients, request.lab.seed), (Some(3), Some(2), 7));
        assert_eq!(request.lab.own("pings"), Ok(4_u32));
        assert_eq!(request.lab.commands().unwrap(), ["PUT:k:v", "GET:k"]);
        assert_eq!((request.max_depth, request.max_states), (Some(9), Some(1000)));
        assert_eq!(request.max_time, Some(Duration::from_secs(30)));
        assert_eq!((request.max_memory, request.threads), (Some(4 << 30), Some(2)));
        assert!(request.until_goal && request.prune_done && !request.minimize && request.json);
        assert!(request.switches.no_network && request.switches.no_timers);
        assert_eq!(request.switches.links.len(), 2);
        assert!(request.switches.partition.is_some());
        assert_eq!(request.trace, Some(PathBuf::from("t.json")));
    }

    #[test]
    fn the_command_to_repeat_omits_output_options() {
        let args =
            ["--clients", "2", "--json", "--trace", "/home/ann/t.json", "--partition", "server1|server2"];
        let request = parse(&Toy, "search", &args.map(OsString::from)).unwrap();
        assert_eq!(request.command, "cargo lab search toy --clients 2 --partition 'server1|server2'");
    }

    #[test]
    fn errors_name_the_thing_and_say_what_was_expected() {
        let lines = [
            "--pongs 3",
            "--strategy dfs",
            "--max-time 30",
            "--max-memory 4",
            "--max-states 0",
            "--threads 0",
            "--processes 65",
            "--clients -1",
            "--link server1=off",
            "--timers off",
            "stray",
        ];
        let errors: Vec<String> =
            lines.into_iter().map(|line| format!("$ {line}\n{}", error(line))).collect();
        insta::assert_snapshot!(errors.join("\n"));
    }

    #[test]
    fn help_shows_all_options_and_exit_codes() {
        insta::assert_snapshot!(error("--help"));
    }
}
