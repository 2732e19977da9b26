//! The command lines of `search`, `doctor` and `explore`: the lab's options, [those of a search](job::options), and the command's own.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use framework::testing::{Bound, Lab, LabOption, LabOptions};
use job::SearchOption;
use job::options::{self, Definition, SEARCH, Trait};
use search::Strategy;

use crate::help;

/// The command's own options that `doctor` refuses.
const NOT_FOR_DOCTOR: [&str; 2] = ["processes", "hosts"];

/// The command's own options that do not change the result. Some contain a private path.
const UNRECORDED: [&str; 3] = ["json", "trace", "hosts"];

/// The common options beside which `--strategy bfs` searches the lab's small system. Any other may describe the preset's system, name its nodes,
/// or not combine with the reduction.
const WITH_SMALL_SYSTEM: [&str; 15] = [
    "crashes",
    "strategy",
    "threads",
    "max-states",
    "max-time",
    "max-memory",
    "reduce",
    "accept-bound",
    "until-goal",
    "no-minimize",
    "seed",
    "restarts",
    "verbose",
    "json",
    "trace",
];

/// The end of the help of `explore`.
const VIEW: &str = "For the appearance of the viewer, see `--plain`, `--theme` and the other options of `cargo lab show --help`.";

/// The request of the user.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// `search`, `doctor` or `explore`.
    pub(crate) verb: &'static str,
    /// The options of the user's own system, with those that the lab's preset adds.
    pub(crate) lab: LabOptions,
    /// The same without the preset, if the lab has one for them.
    pub(crate) before_preset: Option<LabOptions>,
    /// The crashes of the user's own system, if the preset has any.
    pub(crate) preset_crashes: Option<u16>,
    pub(crate) options: Vec<SearchOption>,
    pub(crate) bounds: Vec<(Bound, u64)>,
    /// The number of processes on each machine.
    pub(crate) processes: usize,
    /// The addresses of all machines, one a line.
    pub(crate) hosts: Option<String>,
    /// The folder of that list, which also has their secret.
    pub(crate) secret_folder: PathBuf,
    pub(crate) json: bool,
    pub(crate) trace: Option<PathBuf>,
    /// The options that repeat the search, in the user's order and spelling.
    pub(crate) arguments: Vec<Argument>,
    /// The words among them that the lab has added, for its [small system](Lab::small_system).
    pub(crate) implied: Vec<String>,
    /// The command line with those options.
    pub(crate) command: String,
}

/// An option on a command line.
#[derive(Clone, Debug)]
pub(crate) struct Argument {
    pub(crate) name: String,
    /// `None` for a flag.
    pub(crate) value: Option<String>,
}

impl Argument {
    pub(crate) fn new(name: &str, value: impl ToString) -> Self {
        Self { name: name.to_owned(), value: Some(value.to_string()) }
    }

    pub(crate) fn words(arguments: &[Self]) -> Vec<String> {
        let mut words = Vec::new();
        for Self { name, value } in arguments {
            match value {
                None => words.push(format!("--{name}")),
                Some(value) if value.starts_with('-') => words.push(format!("--{name}={value}")),
                Some(value) => words.extend([format!("--{name}"), value.clone()]),
            }
        }
        words
    }
}

/// Returns the options of a search that a command has. Each gives way to an option of the lab with the same name, so a new one breaks no lab.
fn definitions(lab: &dyn Lab, verb: &str) -> Vec<Definition> {
    let mut taken = Vec::from_iter(lab.options().iter().map(|option| option.name));
    let mut definitions = options::definitions();
    if verb == "explore" {
        definitions.retain(|definition| definition.arg.get_help_heading() != Some(SEARCH));
    } else {
        taken.extend(lab.bounds().iter().map(|bound| bound.name));
    }

    definitions.retain(|definition| !taken.contains(&definition.name));
    definitions
}

/// Returns the names of the options that have a trait.
fn names_with(wanted: Trait, definitions: &[Definition]) -> Vec<&'static str> {
    definitions.iter().filter(|it| it.traits.contains(&wanted)).map(|it| it.name).collect()
}

/// Returns the command line of `search`, `doctor` or `explore`, without the lab.
pub(crate) fn command(lab: &dyn Lab, verb: &'static str) -> Command {
    let definitions = definitions(lab, verb);
    let command = Command::new(verb).bin_name(host::shell::command(verb, lab.name())).no_binary_name(true);
    let command =
        with_system_options(command.about(lab.about()).max_term_width(100).args_override_self(true));
    let command =
        command.args(lab.options().iter().map(own_switch)).args(definitions.iter().map(|it| &it.arg));
    if verb == "explore" {
        return command.after_help(VIEW);
    }

    let command = with_output_options(with_process_options(command));
    let mut command = help::shorten(command.args(lab.bounds().iter().map(bound)), lab, verb);
    if verb == "doctor" {
        for name in names_with(Trait::NotForDoctor, &definitions).into_iter().chain(NOT_FOR_DOCTOR) {
            command = command.mut_arg(name, |arg| arg.hide(true));
        }
    }
    command
}

/// Parses the arguments after `cargo lab search <lab>`, or after another command. An error may also be a request for help.
pub(crate) fn parse(lab: &dyn Lab, verb: &'static str, args: &[OsString]) -> Result<Request, clap::Error> {
    let mut command = command(lab, verb);
    let mut matches = host::shell::parse(&mut command, args)?;

    let implied = if verb == "search" { small_system(lab, &command, &matches) } else { Vec::new() };
    if !implied.is_empty() {
        let all = implied.iter().map(OsString::from).chain(args.iter().cloned());
        matches = host::shell::parse(&mut command, &Vec::from_iter(all))?;
    }

    match request(lab, verb, &command, &matches) {
        Ok(request) => Ok(Request { implied, ..request }),
        Err(message) => Err(command.error(clap::error::ErrorKind::ArgumentConflict, message)),
    }
}

/// Returns the arguments of the lab's small system, if the user asks for a breadth-first search and leaves the system open.
fn small_system(lab: &dyn Lab, command: &Command, matches: &ArgMatches) -> Vec<String> {
    let given = arguments(command, matches);
    let small = lab.small_system(&lab_options(matches, &lab.options()));

    // The user may add a feature, or replace one of its bounds.
    let is_allowed = |name: &str| match small.iter().any(|(own, _)| *own == name) {
        _ if WITH_SMALL_SYSTEM.contains(&name) => true,
        true => lab.bounds().iter().any(|bound| bound.name == name),
        false => lab.options().iter().any(|option| option.name == name),
    };
    let is_open = given.iter().all(|it| is_allowed(&it.name));
    let is_bfs = matches!(matches.try_get_one("strategy"), Ok(Some(SearchOption::Strategy(Strategy::Bfs))));
    if !is_open || !is_bfs {
        return Vec::new();
    }

    let mut implied = Vec::new();
    for (name, value) in small {
        if given.iter().all(|it| it.name != *name) {
            implied.push(Argument { name: (*name).to_owned(), value: value.map(str::to_owned) });
        }
    }
    Argument::words(&implied)
}

fn request(
    lab: &dyn Lab,
    verb: &'static str,
    command: &Command,
    matches: &ArgMatches,
) -> Result<Request, String> {
    let definitions = definitions(lab, verb);
    let mut arguments = arguments(command, matches);
    if verb == "doctor" {
        let refused = [&names_with(Trait::NotForDoctor, &definitions)[..], &NOT_FOR_DOCTOR].concat();
        if let Some(Argument { name, .. }) = arguments.iter().find(|it| refused.contains(&it.name.as_str())) {
            let program = host::shell::program();
            return Err(format!(
                "`{program} doctor` only counts all states, in the memory of one process; leave `--{name}` out"
            ));
        }
    }

    let unrecorded = [&names_with(Trait::Unrecorded, &definitions)[..], &UNRECORDED].concat();
    arguments.retain(|argument| !unrecorded.contains(&argument.name.as_str()));

    let mut request = Request {
        verb,
        lab: lab_options(matches, &lab.options()),
        before_preset: None,
        preset_crashes: None,
        options: definitions.iter().flat_map(|definition| definition.given(matches)).collect(),
        bounds: Vec::new(),
        processes: 1,
        hosts: None,
        secret_folder: PathBuf::new(),
        json: false,
        trace: None,
        command: host::shell::line(&host::shell::command(verb, lab.name()), &Argument::words(&arguments)),
        arguments,
        implied: Vec::new(),
    };
    for option in &request.options {
        option.add_to(&mut request.lab);
    }
    add_preset(lab, &mut request)?;

    if verb != "explore" {
        let with_number = |bound: Bound| Some((bound, *matches.get_one(bound.name)?));
        request.bounds = lab.bounds().into_iter().filter_map(with_number).collect();
        request.processes = matches.get_one("processes").copied().unwrap_or(1);
        request.hosts = matches.get_one("hosts").map(read).transpose()?;
        if let Some(list) = matches.get_one::<PathBuf>("hosts") {
            request.secret_folder =
                Path::new(".").join(list).parent().map(Path::to_owned).unwrap_or_default();
        }
        request.json = matches.get_flag("json");
        request.trace = matches.get_one("trace").cloned();
    }
    Ok(request)
}

/// Gives the options that the user has left open the values of the lab's preset.
fn add_preset(lab: &dyn Lab, request: &mut Request) -> Result<(), String> {
    let preset = lab.preset(&request.lab);
    if !preset.is_empty() {
        request.before_preset = Some(request.lab.clone());
    }

    for (name, value) in preset {
        let number =
            || value.parse().map_err(|_| format!("the lab's preset `--{name} {value}` is not a number"));
        match name {
            _ if request.arguments.iter().any(|argument| argument.name == name) => {}
            "clients" => request.lab.clients = Some(number()?),
            "crashes" => request.preset_crashes = Some(number()?),
            _ => _ = request.lab.own.insert(name.to_owned(), value),
        }
    }
    Ok(())
}

/// Returns the options that the user gave, in their order.
fn arguments(command: &Command, matches: &ArgMatches) -> Vec<Argument> {
    let mut by_place = BTreeMap::new();
    for option in command.get_arguments() {
        let name = option.get_id().as_str();
        if matches.value_source(name) != Some(ValueSource::CommandLine) {
            continue;
        }

        let places = matches.indices_of(name).unwrap_or_default();
        for (place, value) in places.zip(matches.get_raw(name).unwrap_or_default()) {
            let value = option.get_action().takes_values().then(|| value.to_string_lossy().into_owned());
            by_place.insert(place, Argument { name: name.to_owned(), value });
        }
    }
    by_place.into_values().collect()
}

pub(crate) fn own_option(option: &LabOption) -> Arg {
    let arg = valued(option.name, "VALUE").default_value(option.default);
    let arg = arg.hide_default_value(option.default.is_empty()).help_heading("This lab");
    match option.help.split_once("\n\n") {
        Some((first, _)) => arg.help(first).long_help(option.help),
        None => arg.help(option.help),
    }
}

/// Returns one of the lab's options, whose value may be left out if it is `true`.
fn own_switch(option: &LabOption) -> Arg {
    match option.default {
        "true" | "false" => {
            own_option(option).value_name("true|false").num_args(0..=1).default_missing_value("true")
        }
        _ => own_option(option),
    }
}

fn bound(bound: &Bound) -> Arg {
    valued(bound.name, "N").value_parser(value_parser!(u64)).help(bound.help).help_heading("Bounds")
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
                .help("The commands of each client, such as `PUT:k:v,GET:k`"),
        )
        .arg(
            system(valued("seed", "N"))
                .value_parser(value_parser!(u64))
                .default_value("0")
                .help("Seed of random workloads and of random or guided walks"),
        )
}

/// The options for a search that several processes share.
fn with_process_options(command: Command) -> Command {
    let processes = valued("processes", "N").value_parser(processes).help(
        "Number of processes on this machine, each with a share of the states. Results do not depend on it",
    );
    let hosts = valued("hosts", "FILE")
        .value_parser(value_parser!(PathBuf))
        .help("Distribute the search over the machines in this file, one `10.0.0.1:7000` per line; each runs this command");
    command.args([processes, hosts].map(|arg| arg.help_heading(SEARCH)))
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

fn processes(text: &str) -> Result<usize, String> {
    let count = text.parse().ok().filter(|count| (1..=search::PROCESSES_MAX).contains(count));
    count.ok_or_else(|| format!("expected a number from 1 to {}", search::PROCESSES_MAX))
}

fn read(path: &PathBuf) -> Result<String, String> {
    let text = host::read_text(path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))?;
    if text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#')) {
        return Err(format!(
            "`{}` names no host; write one address per line, such as `10.0.0.1:7000`",
            path.display()
        ));
    }
    Ok(text)
}

fn lab_options(matches: &ArgMatches, own: &[LabOption]) -> LabOptions {
    LabOptions {
        servers: matches.get_one("servers").copied(),
        clients: matches.get_one("clients").copied(),
        workload: matches.get_one::<String>("workload").map(|text| text.replace(['\r', '\n'], ",")),
        seed: matches.get_one("seed").copied().unwrap_or_default(),
        own: own_options(matches, own),
    }
}

/// The values of the lab's own options.
pub(crate) fn own_options(matches: &ArgMatches, own: &[LabOption]) -> BTreeMap<String, String> {
    let value = |name| matches.get_one::<String>(name).cloned();
    own.iter().filter_map(|option| Some((option.name.to_owned(), value(option.name)?))).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use framework::Address;
    use framework::testing::Scenario;
    use job::Job;
    use models::register::Register;
    use search::{Delivery, Faults, Settings};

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
        for verb in ["search", "doctor", "explore"] {
            command(&Toy, verb).debug_assert();
        }
    }

    #[test]
    fn without_options_everything_is_searched() {
        let request = parsed("").unwrap();
        assert_eq!(request.lab.own("pings"), Ok(2_u32));
        assert!(request.options.is_empty() && !request.json);
        assert_eq!(request.command, "cargo lab search toy");
    }

    #[test]
    fn every_option_arrives() {
        let request = parsed(
            "--servers 3 --clients 2 --pings 4 --workload PUT:k:v,GET:k --seed 7 --strategy bfs --max-depth 9 \
             --max-states 1_000 --max-time 30s --max-memory 4G --threads 2 --until-goal --prune-done --no-minimize \
             --no-network --link server1:client1=on --link client1:server1=on --sender server1=off \
             --receiver server1=off --partition server1|client1 --no-timers --timers server1=on --json --trace t.json",
        )
        .unwrap();
        assert_eq!((request.lab.servers, request.lab.clients, request.lab.seed), (Some(3), Some(2), 7));
        assert_eq!(request.lab.own("pings"), Ok(4_u32));
        assert_eq!(request.lab.commands().unwrap(), ["PUT:k:v", "GET:k"]);
        assert_eq!((request.json, &request.trace), (true, &Some(PathBuf::from("t.json"))));

        let settings = settings(request);
        assert_eq!((settings.max_depth, settings.max_states), (Some(9), Some(1000)));
        assert_eq!(settings.max_time, Some(Duration::from_secs(30)));
        assert_eq!((settings.max_memory, settings.threads), (Some(4 << 30), Some(2)));
        assert_eq!((settings.goals.len(), settings.prunes.len(), settings.minimize), (1, 1, false));

        let [server, client] = [Address::server(1), Address::client(1)];
        let mut delivery = Delivery::default();
        delivery.partition([&[server][..], &[client]]).link(server, client, true).link(client, server, true);
        delivery.node(server, false).timers(false).node_timers(server, true);
        assert_eq!(settings.delivery, delivery);
    }

    /// Returns the settings that the options of a request give to the register.
    fn settings(request: Request) -> Settings {
        let register = parse(&Register, "search", &[]).unwrap().lab;
        let mut job = Job::new(Register.scenario(&register).unwrap().into());
        for option in request.options {
            job.set(option);
        }
        job.complete_query().unwrap().settings
    }

    #[test]
    fn restarts_default_to_crashes() {
        let faults = |line| settings(parsed(line).unwrap()).faults;
        assert_eq!(faults("--crashes 2"), *Faults::default().crashes(2).restarts(2));
        assert_eq!(
            faults("--restarts 0 --crashes 1 --crash server1=off"),
            *Faults::default().crashes(1).node(Address::server(1), false)
        );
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
            "--strategy walks",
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

    #[test]
    fn an_unknown_option_gets_the_one_that_was_meant() {
        for (line, meant) in
            [("--deadlock", "'--stuck'"), ("--depth 5", "'--max-depth <N>'"), ("--reduse", "'--reduce'")]
        {
            assert!(error(line).contains(meant), "{}", error(line));
        }
    }

    #[test]
    fn the_last_of_a_repeated_option_counts() {
        assert_eq!(parsed("--max-depth 3 --max-depth 5").unwrap().options, [SearchOption::MaxDepth(5)]);
    }
}
