//! The help of `search` and `doctor`, and their answer to an unknown option.

use clap::Command;
use clap::builder::Resettable;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use framework::testing::Lab;

/// The lab's option that selects one of its parts, if it has such an option.
pub(crate) const PART: &str = "part";

/// The options that `-h` shows.
const COMMON: [&str; 8] =
    [PART, "servers", "clients", "strategy", "max-depth", "max-states", "crashes", "verbose"];

/// Words that users try, each with the option that they mean.
const SYNONYMS: [(&str, &str); 2] = [("deadlock", "stuck"), ("timeout", "max-time")];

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
        .after_long_help(format!("{examples}\n\n{}", shell::ExitCode::table()))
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
        ];
    }

    let command = shell::command(verb, lab.name());
    let width = examples.iter().map(|(options, _)| options.len()).max().unwrap_or_default();
    let lines =
        examples.iter().map(|(options, purpose)| format!("\n  {command} {options:width$}  # {purpose}"));
    format!("Examples:{}", String::from_iter(lines))
}

/// Suggests an option for an unknown one that is its synonym or a word of its name. Clap only knows similar spellings.
pub(crate) fn with_suggestion(mut error: clap::Error, command: &Command) -> clap::Error {
    let (ErrorKind::UnknownArgument, Some(ContextValue::String(unknown))) =
        (error.kind(), error.get(ContextKind::InvalidArg))
    else {
        return error;
    };
    let Some(word) = unknown.strip_prefix("--") else { return error };

    let mut names = command.get_arguments().filter(|arg| !arg.is_hide_set()).filter_map(clap::Arg::get_long);
    let is_meant = |name: &&str| SYNONYMS.contains(&(word, name)) || name.split('-').any(|part| part == word);
    if let Some(name) = names.find(is_meant) {
        error.insert(ContextKind::SuggestedArg, ContextValue::String(format!("--{name}")));
        // It has the option that clap would have suggested.
        error.remove(ContextKind::Usage);
    }
    error
}
