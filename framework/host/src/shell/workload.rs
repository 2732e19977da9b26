//! Warns of a `--workload` whose commands are separated by something other than commas.

use std::ffi::OsString;

use crate::shell::console::Console;

/// Prints a warning if the `--workload` among these arguments seems to use another separator. Values may contain any character,
/// so this is not an error.
pub fn check_workload(args: &[OsString], console: &mut Console<'_>) {
    let mut words = args.iter().filter_map(|word| word.to_str());
    while let Some(word) = words.next() {
        let workload = if word == "--workload" { words.next() } else { word.strip_prefix("--workload=") };
        if let Some(warning) = workload.and_then(warning) {
            let _closed = writeln!(console.err, "warning: {}", crate::printable(&warning));
        }
    }
}

fn warning(workload: &str) -> Option<String> {
    let begins_command = |text: &str| {
        let verb = text.trim_start().split_once(':').map_or("", |(verb, _)| verb);
        verb.len() > 2 && verb.chars().all(|c| c.is_ascii_alphabetic())
    };
    let separators =
        [(';', "`;`"), ('|', "`|`"), ('&', "`&`"), ('，', "`，`"), ('\t', "a tab"), (' ', "a space")];
    workload.split([',', '\r', '\n']).map(str::trim).find_map(|command| {
        // Pings have no verbs, so any semicolon in them is suspicious.
        let separates = |c: char| {
            command.split(c).skip(1).any(|rest| begins_command(rest) || c == ';' && !command.contains(':'))
        };
        let (_, name) = separators.into_iter().find(|(c, _)| separates(*c))?;
        Some(format!(
            "`{command}` is one command: `--workload` separates commands with a comma (`,`), not with {name}"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_separators_are_named() {
        for (workload, name) in [
            ("PUT:k:v;GET:k", "`;`"),
            ("GET:a,PUT:k:v GET:k", "a space"),
            ("PUT:k:v | GET:k", "`|`"),
            ("hello;bye", "`;`"),
        ] {
            let (mut out, mut err) = (Vec::new(), Vec::new());
            let args = ["--workload".into(), workload.into()];
            check_workload(&args, &mut Console::buffered(&mut out, &mut err, ".".into()));
            assert!(
                String::from_utf8(err).unwrap().ends_with(&format!("(`,`), not with {name}\n")),
                "{workload}"
            );
        }
        for workload in ["PUT:k:v, GET:k", "PUT:k:v\nGET:k", "PUT:k:two words", "APPEND:k:a;", "hello there"]
        {
            assert_eq!(warning(workload), None);
        }
    }
}
