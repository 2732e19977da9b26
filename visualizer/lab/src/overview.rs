//! The help of `cargo lab` itself, which groups the commands by who needs them.

use clap::Command;
use host::shell::ExitCode;

/// The commands of each group. `-h` describes those of the first, and only names the others.
const GROUPS: [(&str, &[&str]); 5] = [
    ("While you work on a lab", &["watch", "search", "show", "replay", "explore", "doctor", "submit"]),
    ("To look deeper", &["prove", "locate", "debug", "coverage", "export"]),
    ("To get started", &["setup", "demo", "list", "update", "choose"]),
    ("To run a cluster", &["up", "ask", "status", "member", "down", "serve", "backup", "bench"]),
    ("For your own tools", &["schema"]),
];

const EXAMPLES: &str = "Examples:
  cargo test --test part3                      # the graded tests
  cargo lab search raft --part 3               # look for bugs
  cargo lab show target/traces/part3-t19.json  # step through a failure";

const OPTIONS: &str = "Options:
  -h, --help     Print help; `COMMAND -h` describes one command
  -V, --version  Print version";

/// Replaces the list of a command's subcommands.
pub(crate) fn grouped(command: Command) -> Command {
    let described = |(title, names): &(&str, &[&str])| {
        let mut text = format!("{title}:\n");
        for found in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let about = found.get_about().map(ToString::to_string).unwrap_or_default();
            text.push_str(&format!("  {:9} {about}\n", found.get_name()));
        }
        text
    };

    let named = GROUPS[1..].iter().map(|(title, names)| format!("{title}: {}\n", names.join(", ")));
    let named = String::from_iter(named);
    let short = format!(
        "{}\n{named}\n{EXAMPLES}\n\n`--help` describes all commands, and `COMMAND -h` one.",
        described(&GROUPS[0])
    );
    let all = Vec::from_iter(GROUPS.iter().map(described)).join("\n");
    let long = format!("{all}\n{EXAMPLES}\n\n{OPTIONS}\n\n{}", ExitCode::table());

    command
        .help_template("{about}\n\n{usage-heading} {usage}{after-help}")
        .after_help(short)
        .after_long_help(long)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_one_group() {
        let definition = crate::command::definition();
        let mut commands = Vec::from_iter(definition.get_subcommands().map(Command::get_name));
        let mut grouped = Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| names.iter().copied()));
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(commands, grouped);
    }

    #[test]
    fn the_short_help_fits_one_screen() {
        let help = crate::command::definition().render_help().to_string();
        assert!(help.lines().count() <= 24 && help.lines().all(|line| line.len() <= 80), "{help}");
    }
}
