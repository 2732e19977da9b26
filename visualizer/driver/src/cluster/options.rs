//! The options of the commands for clusters.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::ArgAction::Set;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches, Subcommand, value_parser};
use deploy::Gateway;
use framework::Address;
use framework::testing::{Lab, LabOption, LabOptions};
use job::amount;

use super::operation::Operation;
use crate::options::{own_option, own_options, valued};

const DIR: &str = "The folder of the cluster: its configuration, and each node's disk and output";

/// The folder of a cluster.
#[derive(Args, Clone, Debug)]
pub(super) struct Folder {
    #[arg(id = "dir", long, value_name = "DIR", help = DIR)]
    pub(super) path: PathBuf,
}

impl Folder {
    /// The folder as an argument of a command that can be copied.
    pub(super) fn quoted(&self) -> String {
        host::shell::quoted(&self.path.display().to_string())
    }
}

/// The request of `up`. The skipped fields of a request depend on the lab or its gateway.
#[derive(Args)]
pub(super) struct Up {
    #[command(flatten)]
    pub(super) folder: Folder,
    /// No longer start these nodes: they have lost their disks, or left the group
    #[arg(long, value_name = "NODE,…", value_delimiter = ',', action = Set)]
    pub(super) retire: Vec<Address>,
    /// Undo `--retire` for these nodes
    #[arg(long, value_name = "NODE,…", value_delimiter = ',', action = Set)]
    pub(super) reinstate: Vec<Address>,
    /// Create the cluster from a backup file, or from the folder of one stopped server
    #[arg(long, value_name = "PATH")]
    pub(super) restore: Option<PathBuf>,
    /// The port of the first node, followed by those of the others; free ones unless given
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..))]
    pub(super) port: Option<u16>,
    #[arg(long, help = format!("Return as soon as the cluster is ready; it runs until `{} down`", host::shell::program()))]
    pub(super) detach: bool,
    /// The options of the system, and the names of the lab's own that the user gave.
    #[arg(skip)]
    pub(super) lab: LabOptions,
    #[arg(skip)]
    pub(super) given: Vec<&'static str>,
    #[arg(skip)]
    pub(super) operation: Operation,
}

/// The request of `serve`.
#[derive(Args)]
pub(super) struct Serve {
    #[command(flatten)]
    pub(super) folder: Folder,
    /// The node that runs here, such as `server1`
    #[arg(long)]
    pub(super) node: Address,
    /// The hosts of all nodes, the same on every machine
    #[arg(long, required = true, value_name = "NODE=HOST:PORT,…", value_delimiter = ',', value_parser = host, action = Set)]
    pub(super) hosts: Vec<(Address, String)>,
    #[arg(skip)]
    pub(super) lab: LabOptions,
    /// The names of the lab's own options that the user gave.
    #[arg(skip)]
    pub(super) given: Vec<&'static str>,
    #[arg(skip)]
    pub(super) operation: Operation,
}

/// The request of `backup`.
#[derive(Args)]
pub(super) struct BackUp {
    /// The folder of the server, such as `data/server1`; it is only read
    #[arg(long)]
    pub(super) dir: PathBuf,
    /// The backup file to create, for `up --restore`
    #[arg(long, value_name = "FILE")]
    pub(super) out: PathBuf,
    /// Accept a damaged log or an older copy, and lose the later writes
    #[arg(long)]
    pub(super) allow_damage: bool,
}

/// The request of `ask`.
#[derive(Args)]
pub(super) struct Ask {
    #[command(flatten)]
    pub(super) folder: Folder,
    #[arg(value_name = "COMMAND", num_args = 0..)]
    pub(super) commands: Vec<String>,
    /// The time to wait for each response
    #[arg(long, value_name = "TIME", value_parser = amount::duration, default_value = "10s")]
    pub(super) timeout: Duration,
    /// The lab's own options that the user gave.
    #[arg(skip)]
    pub(super) own: Vec<(String, String)>,
}

/// The request of `status`.
#[derive(Args)]
pub(super) struct Status {
    #[command(flatten)]
    pub(super) folder: Folder,
    /// Print a JSON list and nothing else
    #[arg(long)]
    pub(super) json: bool,
}

/// The request of `member`.
#[derive(Args)]
pub(super) struct Member {
    #[arg(long, global = true, help = DIR)]
    pub(super) dir: Option<PathBuf>,
    /// The time to wait for each step of the change to commit
    #[arg(long, global = true, value_name = "TIME", value_parser = amount::duration, default_value = "30s")]
    pub(super) timeout: Duration,
    #[command(subcommand)]
    pub(super) verb: MemberVerb,
}

#[derive(Subcommand)]
pub(super) enum MemberVerb {
    /// Make these servers the voters by joint consensus, once they have caught up
    Change {
        /// The numbers of all new voters, such as `4,5,6`
        #[arg(required = true, num_args = 1, value_delimiter = ',', value_parser = value_parser!(u16).range(1..), action = Set)]
        servers: Vec<u16>,
        /// Keep the old voters as learners, instead of removing them
        #[arg(long)]
        retain: bool,
    },
    /// Add spares as learners: they get the log, and do not vote
    AddLearner(Learners),
    /// Remove learners
    RemoveLearner(Learners),
    /// List the members
    List,
}

#[derive(Args)]
pub(super) struct Learners {
    /// The numbers of the servers, such as `4,5`
    #[arg(required = true, num_args = 1, value_delimiter = ',', value_parser = value_parser!(u16).range(1..), action = Set)]
    pub(super) servers: Vec<u16>,
}

fn command<Request: Args>(lab: &dyn Lab, verb: &'static str, about: &'static str) -> Command {
    let name = if matches!(verb, "up" | "serve" | "backup") {
        host::shell::command(verb, lab.name())
    } else {
        format!("{} {verb}", host::shell::program())
    };
    Request::augment_args(Command::new(verb))
        .bin_name(name)
        .no_binary_name(true)
        .about(about)
        .max_term_width(100)
        // A negative value is then an invalid value, not an unknown option.
        .mut_args(|arg| {
            let is_valued = !arg.is_positional() && arg.get_action().takes_values();
            arg.allow_negative_numbers(is_valued)
        })
}

fn parse<Request: FromArgMatches>(command: Command, args: &[OsString]) -> Result<Request, clap::Error> {
    Request::from_arg_matches(&host::shell::parse(&mut { command }, args)?)
}

/// A command of the lab.
pub(super) fn example(lab: &dyn Lab) -> String {
    let first = lab.default_workload().and_then(|workload| workload.split(',').next()).unwrap_or("COMMAND");
    first.replace("-%a", "").replace("%a", "v")
}

fn with_own_options(command: Command, own: &[LabOption]) -> Command {
    // A part is about what a search checks.
    command.args(own.iter().map(|option| {
        own_option(option)
            .long_help(None)
            .help(option.help.replace("\n\n", ". "))
            .hide(option.name == crate::help::PART)
    }))
}

fn with_servers(command: Command) -> Command {
    let servers = valued("servers", "N").value_parser(value_parser!(u16));
    command.arg(servers.help("Number of servers").help_heading("System"))
}

/// The lab's own options, with the defaults of processes.
fn deployed_options(lab: &dyn Lab) -> Vec<LabOption> {
    let mut own = lab.options();
    for (name, default) in lab.deployed_defaults() {
        own.iter_mut().filter(|option| option.name == *name).for_each(|option| option.default = default);
    }
    own
}

fn system(lab: &dyn Lab, matches: &ArgMatches) -> LabOptions {
    let own = own_options(matches, &lab.options());
    LabOptions { servers: matches.get_one("servers").copied(), own, ..LabOptions::default() }
}

/// The lab's own options that the user gave.
fn given(lab: &dyn Lab, matches: &ArgMatches) -> Vec<&'static str> {
    let names = lab.options().into_iter().map(|option| option.name);
    names.filter(|name| matches.value_source(name) == Some(ValueSource::CommandLine)).collect()
}

/// The command lines that apply to any lab.
pub(crate) fn definitions(lab: &dyn Lab) -> [Command; 5] {
    [
        up_command(lab, None),
        serve_command(lab, None),
        ask_command(lab),
        status_command(lab),
        down_command(lab),
    ]
}

fn up_command(lab: &dyn Lab, gateway: Option<&dyn Gateway>) -> Command {
    let about = "Run the nodes of the lab on this machine, each as a process with its own disk";
    let command = command::<Up>(lab, "up", about).mut_arg("restore", |arg| arg.hide(gateway.is_none()));
    Operation::define(with_own_options(with_servers(command), &deployed_options(lab)), gateway)
}

pub(super) fn up(lab: &dyn Lab, gateway: Option<&dyn Gateway>, args: &[OsString]) -> Result<Up, clap::Error> {
    let matches = host::shell::parse(&mut up_command(lab, gateway), args)?;
    Ok(Up {
        lab: system(lab, &matches),
        given: given(lab, &matches),
        operation: Operation::of(&matches, gateway)?,
        ..Up::from_arg_matches(&matches)?
    })
}

fn serve_command(lab: &dyn Lab, gateway: Option<&dyn Gateway>) -> Command {
    let program = host::shell::program();
    let command = command::<Serve>(lab, "serve", "Run one node of a cluster of several machines").after_help(format!(
        "`{program} ask` and `status` work on each of the machines. To check the run afterwards, copy the folders of all nodes into \
         the DIR of one machine, and give it to `{program} replay --run`.",
    ));
    Operation::define(with_own_options(with_servers(command), &deployed_options(lab)), gateway)
}

pub(super) fn serve(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    args: &[OsString],
) -> Result<Serve, clap::Error> {
    let matches = host::shell::parse(&mut serve_command(lab, gateway), args)?;
    Ok(Serve {
        lab: system(lab, &matches),
        given: given(lab, &matches),
        operation: Operation::of(&matches, gateway)?,
        ..Serve::from_arg_matches(&matches)?
    })
}

fn host(text: &str) -> Result<(Address, String), String> {
    let expected = || format!("`{text}` is not the host of a node: expected `server1=192.168.0.1:7001`");
    let (node, host) = text.split_once('=').ok_or_else(expected)?;
    let port = host.rsplit_once(':').and_then(|(_, port)| port.parse::<u16>().ok());
    port.ok_or_else(expected)?;
    Ok((node.parse().map_err(|_| expected())?, host.to_owned()))
}

pub(super) fn member(lab: &dyn Lab, args: &[OsString]) -> Result<Member, clap::Error> {
    let command = command::<Member>(lab, "member", "List or change the members of a group");
    parse(command.arg_required_else_help(false), args)
}

fn ask_command(lab: &dyn Lab) -> Command {
    let command = command::<Ask>(lab, "ask", "Send commands to a cluster, in order, and print the responses")
        .mut_arg("commands", |arg| arg.help(format!("Commands, such as `{}`", example(lab))));
    with_own_options(command, &lab.options())
}

pub(super) fn ask(lab: &dyn Lab, args: &[OsString]) -> Result<Ask, clap::Error> {
    let matches = host::shell::parse(&mut ask_command(lab), args)?;
    let mut ask = Ask::from_arg_matches(&matches)?;
    let own = own_options(&matches, &lab.options());
    ask.own = given(lab, &matches).into_iter().map(|name| (name.to_owned(), own[name].clone())).collect();

    if ask.commands.is_empty() && ask.own.is_empty() {
        let problem = format!("nothing to ask; give a command, such as `{}`", example(lab));
        return Err(ask_command(lab).error(clap::error::ErrorKind::MissingRequiredArgument, problem));
    }
    Ok(ask)
}

fn status_command(lab: &dyn Lab) -> Command {
    command::<Status>(lab, "status", "Show the state of each node of a cluster")
}

pub(super) fn status(lab: &dyn Lab, args: &[OsString]) -> Result<Status, clap::Error> {
    parse(status_command(lab), args)
}

pub(super) fn backup(lab: &dyn Lab, args: &[OsString]) -> Result<BackUp, clap::Error> {
    parse(command::<BackUp>(lab, "backup", "Make a backup from the folder of one stopped server"), args)
}

fn down_command(lab: &dyn Lab) -> Command {
    command::<Folder>(lab, "down", "Stop the nodes of a cluster")
}

pub(super) fn down(lab: &dyn Lab, args: &[OsString]) -> Result<Folder, clap::Error> {
    parse(down_command(lab), args)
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
            ["fast", "fair"].map(|name| LabOption { name, help: "", default: "false" }).into()
        }
        fn deployed_defaults(&self) -> &'static [(&'static str, &'static str)] {
            &[("fast", "true")]
        }
        fn default_workload(&self) -> Option<&'static str> {
            Some("PUT:foo-%a:bar,GET:foo")
        }
        fn scenario(&self, _: &LabOptions) -> Result<Scenario, String> {
            Err("this lab builds nothing".to_owned())
        }
    }

    fn args(line: &str) -> Vec<OsString> {
        line.split_whitespace().map(OsString::from).collect()
    }

    #[test]
    fn every_option_arrives() {
        let request =
            up(&Toy, None, &args("--dir d --port 7001 --detach")).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!((request.port, request.detach, request.given.len()), (Some(7001), true, 0));
        assert_eq!(["fast", "fair"].map(|name| request.lab.own[name].as_str()), ["true", "false"]);
        let request =
            ask(&Toy, &args("--dir d GET:a GET:b --timeout 2s")).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!((request.commands.len(), request.timeout), (2, Duration::from_secs(2)));
        let hosts = "--dir d --node server1 --hosts server1=10.0.0.1:7001,server2=ann.example:7001";
        let request = serve(&Toy, None, &args(hosts)).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(request.hosts[1], (Address::server(2), "ann.example:7001".to_owned()));
    }

    #[test]
    fn mistakes_are_named() {
        let nothing = ask(&Toy, &args("--dir d")).err().unwrap().to_string();
        assert!(nothing.contains("nothing to ask; give a command, such as `PUT:foo:bar`"), "{nothing}");
        let no_port =
            serve(&Toy, None, &args("--dir d --node server1 --hosts server1=ann")).err().unwrap().to_string();
        assert!(no_port.contains("expected `server1=192.168.0.1:7001`"), "{no_port}");
        assert!(up(&Toy, None, &args("")).err().unwrap().to_string().contains("--dir <DIR>"));
    }
}
