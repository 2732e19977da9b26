//! Commands in the syntax of the user's shell.

use std::ffi::OsString;
use std::process::Command;

/// The editor that every system of this kind has.
pub const DEFAULT_EDITOR: &str = if cfg!(windows) { "notepad" } else { "vi" };

/// A syntax for commands that people copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shell {
    /// That of sh, bash and zsh.
    Posix,
    /// That of PowerShell.
    PowerShell,
}

impl Shell {
    /// The usual one on this system.
    pub const NATIVE: Self = if cfg!(windows) { Self::PowerShell } else { Self::Posix };

    /// Returns one argument, quoted if necessary.
    pub fn quoted(self, argument: &str) -> String {
        if self.is_plain(argument) {
            return argument.to_owned();
        }

        let mut quoted = String::from('\'');
        for character in argument.chars() {
            match (self, character) {
                (Self::Posix, '\'') => quoted.push_str(r"'\''"),
                // Typographic quotes also end a string there.
                (Self::PowerShell, '\'' | '\u{2018}'..='\u{201b}') => quoted.extend([character; 2]),
                _ => quoted.push(character),
            }
        }
        quoted + "'"
    }

    fn is_plain(self, argument: &str) -> bool {
        let is_short_option = argument.starts_with('-') && !argument.starts_with("--");
        let harmless = match self {
            Self::Posix => "-_=:,./%@+",
            // PowerShell splits these at a dot or a colon.
            Self::PowerShell if is_short_option => "-",
            Self::PowerShell => r"-_=:./+\",
        };
        !argument.is_empty() && argument.chars().all(|c| c.is_ascii_alphanumeric() || harmless.contains(c))
    }

    /// Returns the words before a command that give it a number in an environment variable.
    pub fn setting(self, variable: &str, number: u64) -> String {
        match self {
            Self::Posix => format!("{variable}={number} "),
            Self::PowerShell => format!("$env:{variable}={number}; "),
        }
    }
}

/// Returns the command for a line of the user's, such as `$EDITOR`, with further arguments that no shell interprets.
#[cfg(unix)]
pub fn command(line: &str, arguments: &[OsString]) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("{line} \"$@\""), "sh"]).args(arguments);
    command
}

/// Returns the command for a line of the user's, such as `$EDITOR`, with further arguments that no shell interprets.
#[cfg(windows)]
pub fn command(line: &str, arguments: &[OsString]) -> Command {
    use std::os::windows::process::CommandExt;

    let line = line.trim();
    let (program, options) = match line.strip_prefix('"') {
        Some(rest) => rest.split_once('"').unwrap_or((rest, "")),
        None if std::path::Path::new(line).is_file() => (line, ""),
        None => line.split_once(' ').unwrap_or((line, "")),
    };

    // `Command` alone finds no script, such as `code.cmd`.
    let mut command = Command::new(which::which(program).unwrap_or_else(|_| program.into()));
    command.raw_arg(options).args(arguments);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_shell_gets_its_own_quotes() {
        for (argument, posix, powershell) in [
            ("--link=a:b", "--link=a:b", "--link=a:b"),
            ("a|$b", "'a|$b'", "'a|$b'"),
            ("", "''", "''"),
            ("it's", r"'it'\''s'", "'it''s'"),
            ("it’s", "'it’s'", "'it’’s'"),
            ("a,b", "a,b", "'a,b'"),
            ("@a", "@a", "'@a'"),
            ("-a.b", "-a.b", "'-a.b'"),
            (r"C:\a", r"'C:\a'", r"C:\a"),
        ] {
            assert_eq!(Shell::Posix.quoted(argument), posix);
            assert_eq!(Shell::PowerShell.quoted(argument), powershell);
        }
    }
}
