//! The help of `search` and `doctor`.

use clap::Command;
use clap::builder::Resettable;
use framework::testing::Lab;

/// The lab's option that selects one of its parts, if it has such an option.
pub(crate) const PART: &str = "part";

/// The options that `-h` shows.
const COMMON: [&str; 11] = [
    PART,
    "servers",
    "clients",
    "spare",
    "admin",
    "strategy",
    "max-depth",
    "max-states",
    "threads",
    "crashes",
    "verbose",
];

/// Keeps all options but the common ones out of `-h`, and adds examples.
pub(crate) fn shorten(command: Command, lab: &dyn Lab, verb: &str) -> Command {
    let command = command.mut_args(|arg| {
        if COMMON.contains(&arg.get_id().as_str()) {
            arg.help_heading(Resettable::Reset)
        } else {
            arg.hide_short_help(true)
        }
    });

    let examples = examples(lab, verb);
    command
        .after_help(examples.clone())
        .after_long_help(format!("{examples}\n\n{}", host::shell::ExitCode::table()))
}

fn examples(lab: &dyn Lab, verb: &str) -> String {
    let mut examples = match verb {
        "search" => vec![
            ("--max-depth 8", "all executions up to 8 events"),
            ("--strategy auto", "deep bugs, in many systems"),
        ],
        _ => vec![("", "the default system"), ("--clients 2", "a larger one")],
    };
    if verb == "search" && lab.options().iter().any(|option| option.name == PART) {
        examples = vec![
            ("--part 3", "deep bugs in part 3"),
            ("--part 3 --max-depth 8", "all executions up to 8 events"),
            ("--part 8 --strategy bfs", "a whole small membership change"),
        ];
    }

    let command = host::shell::command(verb, lab.name());
    let width = examples.iter().map(|(options, _)| options.len()).max().unwrap_or_default();
    let lines =
        examples.iter().map(|(options, purpose)| format!("\n  {command} {options:width$}  # {purpose}"));
    format!("Examples:{}", String::from_iter(lines))
}
