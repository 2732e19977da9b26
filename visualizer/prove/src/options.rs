//! The command line: those options of `search` that describe a system, its limits and its output.

use std::ffi::OsString;
use std::time::Duration;

use clap::Command;
use clap::builder::Resettable;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use job::amount;

use crate::provable::{Arguments, Provable, System};

/// The common options that describe a system.
const OF_SYSTEM: [&str; 5] = ["servers", "clients", "workload", "crashes", "links"];
const OF_COMMAND: [&str; 4] = ["max-time", "max-memory", "json", "trace"];
/// The options that `-h` shows here, besides the bounds and those that it shows for `search`.
const COMMON: [&str; 1] = ["max-time"];

/// The default limits on time.
const FOR_LIST: Duration = Duration::from_secs(90);
const FOR_ONE: Duration = Duration::from_secs(600);

/// The request of the user.
pub(crate) struct Request {
    pub(crate) lab: &'static str,
    /// The options that the user gave to describe the systems.
    pub(crate) given: Arguments,
    pub(crate) systems: Vec<System>,
    /// The time for all systems together.
    pub(crate) max_time: Duration,
    /// The memory for all systems together.
    pub(crate) max_memory: Option<u64>,
    pub(crate) json: bool,
    /// The further options of each attempt.
    pub(crate) passed_on: Vec<OsString>,
}

impl Request {
    /// Returns the command line with these options.
    pub(crate) fn command(&self, verb: &str, arguments: &Arguments) -> String {
        host::shell::line(&host::shell::command(verb, self.lab), &words(arguments))
    }
}

pub(crate) fn words(arguments: &Arguments) -> Vec<String> {
    let of_option = |(name, value): (&String, &String)| match value.starts_with('-') {
        true => vec![format!("--{name}={value}")],
        false => vec![format!("--{name}"), value.clone()],
    };
    arguments.iter().flat_map(of_option).collect()
}

fn definition(provable: &dyn Provable) -> Command {
    let lab = provable.lab();
    let mut common = COMMON.to_vec();
    common.extend(lab.bounds().iter().map(|bound| bound.name));
    let mut names = [&OF_SYSTEM[..], &OF_COMMAND, &common].concat();
    names.extend(lab.options().iter().map(|option| option.name));

    let mut command = Command::new("prove")
        .bin_name(host::shell::command("prove", lab.name()))
        .about(lab::PROVE_ABOUT)
        .no_binary_name(true)
        .max_term_width(100)
        .args_override_self(true);
    let search = driver::definitions(lab).swap_remove(0);
    for arg in search.get_arguments().filter(|arg| names.contains(&arg.get_id().as_str())) {
        command = match common.contains(&arg.get_id().as_str()) {
            true => command.arg(arg.clone().hide_short_help(false).help_heading(Resettable::Reset)),
            false => command.arg(arg.clone()),
        };
    }

    let time =
        format!("Time limit: {}s for a list, {}m for one system", FOR_LIST.as_secs(), FOR_ONE.as_secs() / 60);
    for (name, help) in [
        ("max-time", time.as_str()),
        ("max-memory", "Memory limit, such as `4G`"),
        ("crashes", "Let servers crash any number of times; give 2"),
        ("links", "Any but `duplicating`, the default, leave the proof to a search"),
    ] {
        command =
            command.mut_arg(name, |arg| arg.help(help.to_owned()).long_help(None).hide_default_value(true));
    }
    let crashes = "Let servers crash. A proof covers any number of crashes, and a counterexample has at most N; 2 is usually enough";
    provable.describe(command.mut_arg("crashes", |arg| arg.long_help(crashes)))
}

/// Parses the arguments. An error may also be a request for help.
pub(crate) fn parse(provable: &dyn Provable, args: &[OsString]) -> Result<Request, clap::Error> {
    let mut command = definition(provable);
    let matches = host::shell::parse(&mut command, args)?;

    let mut given = Arguments::new();
    let mut passed_on = Vec::new();
    let mut max_time = None;
    let mut max_memory = None;
    for name in matches.ids().map(clap::Id::as_str) {
        let is_given = matches.value_source(name) == Some(ValueSource::CommandLine);
        let Some(value) = matches.get_raw(name).and_then(Iterator::last).filter(|_| is_given) else {
            continue;
        };
        match name {
            "json" => passed_on.push("--json".into()),
            "max-time" => max_time = amount::duration(&value.to_string_lossy()).ok(),
            "max-memory" => max_memory = amount::size(&value.to_string_lossy()).ok(),
            "trace" => passed_on.push(OsString::from_iter(["--trace=".as_ref(), value])),
            _ => _ = given.insert(name.to_owned(), value.to_string_lossy().into_owned()),
        }
    }

    let systems =
        provable.systems(&given).map_err(|problem| command.error(ErrorKind::InvalidValue, problem))?;
    Ok(Request {
        lab: provable.lab().name(),
        given,
        max_time: max_time.unwrap_or(if systems.len() > 1 { FOR_LIST } else { FOR_ONE }),
        max_memory,
        systems,
        json: matches.get_flag("json"),
        passed_on,
    })
}
