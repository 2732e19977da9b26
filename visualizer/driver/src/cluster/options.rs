//! The options of the commands for clusters.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, value_parser};
use deploy::Gateway;
use framework::Address;
use framework::testing::{Lab, LabOption, LabOptions};

use super::operation::Operation;
use crate::amount;
use crate::options::{flag, own_options, valued, with_own_options};

/// The folder of a cluster.
#[derive(Clone, Debug)]
pub(super) struct Folder {
    pub(super) path: PathBuf,
}

impl Folder {
    /// The folder as an argument of a command that can be copied.
    pub(super) fn quoted(&self) -> String {
        shell::quoted(&self.path.display().to_string())
    }
}

/// The request of `up`.
pub(super) struct Up {
    pub(super) folder: Folder,
    /// The options of the system, and the names of the lab's own that the user gave.
    pub(super) lab: LabOptions,
    pub(super) given: Vec<&'static str>,
    pub(super) operation: Operation,
    pub(super) retire: Vec<Address>,
    pub(super) reinstate: Vec<Address>,
    pub(super) restore: Option<PathBuf>,
    pub(super) port: Option<u16>,
    pub(super) detach: bool,
}

/// The request of `serve`.
pub(super) struct Serve {
    pub(super) folder: Folder,
    pub(super) lab: LabOptions,
    /// The names of the lab's own options that the user gave.
    pub(super) given: Vec<&'static str>,
    pub(super) node: Address,
    pub(super) operation: Operation,
    pub(super) hosts: Vec<(Address, String)>,
}

/// The request of `backup`.
pub(super) struct BackUp {
    /// The folder of one node.
    pub(super) folder: Folder,
    pub(super) out: PathBuf,
    pub(super) allows_damage: bool,
}

/// The request of `ask`.
pub(super) struct Ask {
    pub(super) folder: Folder,
    pub(super) commands: Vec<String>,
    /// The lab's own options that the user gave.
    pub(super) own: Vec<(String, String)>,
    pub(super) timeout: Duration,
}

/// The request of `member`.
pub(super) struct Member {
    pub(super) folder: Folder,
    /// The commands of the administrator.
    pub(super) commands: String,
    /// The new voters, if they change.
    pub(super) voters: BTreeSet<Address>,
    pub(super) timeout: Duration,
}

fn command(lab: &dyn Lab, verb: &'static str, about: &'static str) -> Command {
    let dir = valued("dir", "DIR").required(true).value_parser(value_parser!(PathBuf));
    let name = if matches!(verb, "up" | "serve" | "backup") {
        shell::command(verb, lab.name())
    } else {
        format!("{} {verb}", shell::program())
    };
    Command::new(verb)
        .bin_name(name)
        .no_binary_name(true)
        .about(about)
        .max_term_width(100)
        .arg(dir.help("The folder of the cluster: its configuration, and each node's disk and output"))
}

/// A command of the lab.
pub(super) fn example(lab: &dyn Lab) -> String {
    let first = lab.default_workload().and_then(|workload| workload.split(',').next()).unwrap_or("COMMAND");
    first.replace("-%a", "").replace("%a", "v")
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

fn folder(matches: &ArgMatches) -> Folder {
    Folder { path: matches.get_one::<PathBuf>("dir").cloned().unwrap_or_default() }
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
    let own = deployed_options(lab);
    let about = "Run the nodes of the lab on this machine, each as a process with its own disk";
    let command = with_own_options(with_servers(command(lab, "up", about)), &own);
    let port = valued("port", "N").value_parser(value_parser!(u16).range(1..));
    let nodes = |name| valued(name, "NODE,…").value_delimiter(',').value_parser(value_parser!(Address));
    let restore = valued("restore", "PATH").value_parser(value_parser!(PathBuf)).hide(gateway.is_none());
    Operation::define(command, gateway)
        .arg(
            nodes("retire")
                .help("No longer start these nodes: they have lost their disks, or left the group"),
        )
        .arg(nodes("reinstate").help("Undo `--retire` for these nodes"))
        .arg(restore.help("Create the cluster from a backup file, or from the folder of one stopped server"))
        .arg(port.help("The port of the first node, followed by those of the others; free ones unless given"))
        .arg(flag("detach").help(format!(
            "Return as soon as the cluster is ready; it runs until `{} down`",
            shell::program()
        )))
}

pub(super) fn up(lab: &dyn Lab, gateway: Option<&dyn Gateway>, args: &[OsString]) -> Result<Up, clap::Error> {
    let matches = up_command(lab, gateway).try_get_matches_from(args)?;
    Ok(Up {
        folder: folder(&matches),
        lab: system(lab, &matches),
        given: given(lab, &matches),
        operation: Operation::of(&matches, gateway)?,
        retire: matches.get_many("retire").unwrap_or_default().copied().collect(),
        reinstate: matches.get_many("reinstate").unwrap_or_default().copied().collect(),
        restore: matches.get_one("restore").cloned(),
        port: matches.get_one("port").copied(),
        detach: matches.get_flag("detach"),
    })
}

fn serve_command(lab: &dyn Lab, gateway: Option<&dyn Gateway>) -> Command {
    let own = deployed_options(lab);
    let about = "Run one node of a cluster of several machines";
    let command = with_own_options(with_servers(command(lab, "serve", about)), &own);
    let node = valued("node", "NODE").required(true).value_parser(value_parser!(Address));
    let hosts = valued("hosts", "NODE=HOST:PORT,…").value_delimiter(',').value_parser(host);
    let program = shell::program();
    Operation::define(command, gateway)
        .after_help(format!(
            "`{program} ask` and `status` work on each of the machines. To check the run afterwards, copy the folders of all nodes into \
             the DIR of one machine, and give it to `{program} replay --run`.",
        ))
        .arg(node.help("The node that runs here, such as `server1`"))
        .arg(hosts.required(true).help("The hosts of all nodes, the same on every machine"))
}

pub(super) fn serve(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    args: &[OsString],
) -> Result<Serve, clap::Error> {
    let matches = serve_command(lab, gateway).try_get_matches_from(args)?;
    Ok(Serve {
        operation: Operation::of(&matches, gateway)?,
        folder: folder(&matches),
        lab: system(lab, &matches),
        given: given(lab, &matches),
        node: *matches.get_one("node").expect("it is required"),
        hosts: matches.get_many("hosts").unwrap_or_default().cloned().collect(),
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
    let timeout = valued("timeout", "TIME").value_parser(amount::duration).default_value("30s").global(true);
    let with_servers = |name: &'static str, about: &'static str, help: &'static str| {
        let servers = Arg::new("servers").value_name("SERVERS").required(true).value_delimiter(',');
        Command::new(name).about(about).arg(servers.value_parser(value_parser!(u16).range(1..)).help(help))
    };
    let change = with_servers(
        "change",
        "Make these servers the voters by joint consensus, once they have caught up",
        "The numbers of all new voters, such as `4,5,6`",
    );
    let learners = "The numbers of the servers, such as `4,5`";
    let matches = command(lab, "member", "List or change the members of a group")
        .mut_arg("dir", |dir| dir.required(false).global(true))
        .arg(timeout.help("The time to wait for each step of the change to commit"))
        .subcommand_required(true)
        .subcommand(
            change.arg(flag("retain").help("Keep the old voters as learners, instead of removing them")),
        )
        .subcommand(with_servers(
            "add-learner",
            "Add spares as learners: they get the log, and do not vote",
            learners,
        ))
        .subcommand(with_servers("remove-learner", "Remove learners", learners))
        .subcommand(Command::new("list").about("List the members"))
        .try_get_matches_from(args)?;
    let (verb, given) = matches.subcommand().expect("it is required");
    let servers: Vec<u16> =
        given.try_get_many("servers").ok().flatten().unwrap_or_default().copied().collect();
    let each = if verb == "remove-learner" { "FORGET" } else { "LEARN" };
    let mut commands: Vec<String> = servers.iter().map(|server| format!("{each}:{server}")).collect();
    let mut voters = BTreeSet::new();
    if verb == "change" {
        let change = if given.get_flag("retain") { "RETAIN" } else { "CHANGE" };
        commands
            .push(format!("{change}:{}", servers.iter().map(u16::to_string).collect::<Vec<_>>().join(",")));
        voters.extend(servers.into_iter().map(Address::server));
    }
    commands.push("CONFIG".to_owned());
    let timeout = *matches.get_one("timeout").expect("it has a default");
    Ok(Member { folder: folder(&matches), commands: commands.join(";"), voters, timeout })
}

fn ask_command(lab: &dyn Lab) -> Command {
    let own = lab.options();
    let about = "Send commands to a cluster, in order, and print the responses";
    let timeout = valued("timeout", "TIME").value_parser(amount::duration).default_value("10s");
    let example = example(lab);
    with_own_options(command(lab, "ask", about), &own)
        .arg(
            Arg::new("commands")
                .value_name("COMMAND")
                .num_args(0..)
                .help(format!("Commands, such as `{example}`")),
        )
        .arg(timeout.help("The time to wait for each response"))
}

pub(super) fn ask(lab: &dyn Lab, args: &[OsString]) -> Result<Ask, clap::Error> {
    let (own, example, mut command) = (lab.options(), example(lab), ask_command(lab));
    let matches = command.clone().try_get_matches_from(args)?;
    let is_given = |name: &str| matches.value_source(name) == Some(ValueSource::CommandLine);
    let given = own.iter().filter(|option| is_given(option.name));
    let own = given
        .filter_map(|option| Some((option.name.to_owned(), matches.get_one::<String>(option.name)?.clone())));
    let ask = Ask {
        folder: folder(&matches),
        commands: matches.get_many("commands").unwrap_or_default().cloned().collect(),
        own: own.collect(),
        timeout: *matches.get_one("timeout").expect("it has a default"),
    };
    if ask.commands.is_empty() && ask.own.is_empty() {
        let problem = format!("nothing to ask; give a command, such as `{example}`");
        return Err(command.error(clap::error::ErrorKind::MissingRequiredArgument, problem));
    }
    Ok(ask)
}

fn status_command(lab: &dyn Lab) -> Command {
    let command = command(lab, "status", "Show the state of each node of a cluster");
    command.arg(flag("json").help("Print a JSON list and nothing else"))
}

pub(super) fn status(lab: &dyn Lab, args: &[OsString]) -> Result<(Folder, bool), clap::Error> {
    let matches = status_command(lab).try_get_matches_from(args)?;
    Ok((folder(&matches), matches.get_flag("json")))
}

pub(super) fn backup(lab: &dyn Lab, args: &[OsString]) -> Result<BackUp, clap::Error> {
    let out = valued("out", "FILE").required(true).value_parser(value_parser!(PathBuf));
    let matches = command(lab, "backup", "Make a backup from the folder of one stopped server")
        .mut_arg("dir", |dir| {
            dir.help("The folder of the server, such as `target/etcd/server1`; it is only read")
        })
        .arg(out.help("The backup file to create, for `up --restore`"))
        .arg(flag("allow-damage").help("Accept a damaged log, and lose the writes after the damage"))
        .try_get_matches_from(args)?;
    let out = matches.get_one("out").cloned().expect("it is required");
    Ok(BackUp { folder: folder(&matches), out, allows_damage: matches.get_flag("allow-damage") })
}

fn down_command(lab: &dyn Lab) -> Command {
    command(lab, "down", "Stop the nodes of a cluster")
}

pub(super) fn down(lab: &dyn Lab, args: &[OsString]) -> Result<Folder, clap::Error> {
    let matches = down_command(lab).try_get_matches_from(args)?;
    Ok(folder(&matches))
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
