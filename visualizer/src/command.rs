//! The commands of the viewer.

use std::convert::identity;
use std::ffi::OsString;

use clap::{ArgMatches, Command};
use host::shell::{Console, ExitCode};
use lab::Subcommand;

use crate::show::Migration;
use crate::{explore, export, show};

type Run = fn(&ArgMatches, Migration, &mut Console<'_>) -> ExitCode;

const COMMANDS: [Subcommand<Run>; 4] = [
    (show::definition, show::run),
    (export::definition, export::run),
    (explore::explore_definition, point_to_labs),
    (explore::replay_definition, explore::run_replay),
];

/// Runs the command that the first argument names.
pub fn run(args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    run_migrating(args, identity, console)
}

/// Like [`run`], but passes each trace that it opens through `migrate`.
pub fn run_migrating(args: &[OsString], migrate: Migration, console: &mut Console<'_>) -> ExitCode {
    // The arguments after the name of the lab belong to its driver, which knows all options.
    if let [word, lab, rest @ ..] = args
        && word == "explore"
        && let Some(lab) = lab.to_str().filter(|lab| !lab.starts_with('-'))
    {
        return explore::run_explore(lab, rest, console);
    }
    lab::run_subcommand(&COMMANDS, args, console, |run, matches, console| run(matches, migrate, console))
}

/// Answers an `explore` without a lab.
fn point_to_labs(_: &ArgMatches, _: Migration, console: &mut Console<'_>) -> ExitCode {
    console.error("name the lab first: `cargo lab explore <lab> [options]`; `cargo lab list` lists them");
    ExitCode::Usage
}

/// The command line of these commands.
pub fn definition() -> Command {
    lab::with_subcommands(&COMMANDS)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tempfile::TempDir;
    use trace::file::{Site, SiteKind};
    use trace::{TraceFile, code, sample};

    use super::*;

    fn command(here: &Path, line: &str) -> (u8, String, String) {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console::buffered(&mut out, &mut err, here.to_owned());
        let args: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
        let code = lab::run(&args, run, &mut console);
        (code.number(), String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap())
    }

    fn folder() -> TempDir {
        let dir = tempfile::tempdir().unwrap();
        let here = dir.path();
        for (lab, heading) in [("paxos", ""), ("pingpong", "# Lab 0: ping-pong\n")] {
            std::fs::create_dir_all(here.join("labs").join(lab)).unwrap();
            std::fs::write(here.join("labs").join(lab).join("Cargo.toml"), "").unwrap();
            std::fs::write(here.join("labs").join(lab).join("README.md"), heading).unwrap();
        }
        std::fs::write(here.join("Cargo.toml"), "").unwrap();
        dir
    }

    #[test]
    fn the_definition_is_sound() {
        definition().debug_assert();
    }

    #[test]
    fn help() {
        let (code, out, err) = command(folder().path(), "--help");
        assert_eq!((code, err.as_str()), (0, ""));
        insta::assert_snapshot!(out);
        let (code, out, _) = command(folder().path(), "search --help");
        assert_eq!(code, 0);
        assert!(out.contains("Usage: cargo lab search <LAB> [OPTIONS]"), "{out}");
    }

    #[test]
    fn lists_the_labs() {
        let (code, out, _) = command(folder().path(), "list");
        assert_eq!(code, 0);
        insta::assert_snapshot!(out, @r"
        paxos
        pingpong  Lab 0: ping-pong
        ");
    }

    #[test]
    fn shows_a_saved_trace() {
        let dir = folder();
        let here = dir.path();
        sample::violated().save(&here.join("t.json")).unwrap();
        let (code, out, err) = command(here, "show t.json");
        assert_eq!((code, err.as_str()), (0, ""));
        insta::assert_snapshot!(out);
    }

    #[test]
    fn a_page_has_source_code_only_on_request() {
        let dir = folder();
        let here = dir.path();
        let marker = ["// SOLUTION", "FILE"].join(" ");
        for (first_line, expected) in [("// Mine.", [false, true, true]), (&marker, [false, false, true])] {
            let source = format!("{first_line}\nsecret_code();\n");
            std::fs::write(here.join("a.rs"), &source).unwrap();
            let site =
                Site { digest: code::digest(&source), ..Site::new(SiteKind::Send, "a.rs", 2, String::new()) };
            let mut trace = sample::violated();
            trace.set_sites(&[[site].into()]);
            trace.save(&here.join("t.json")).unwrap();

            let has_code = |options| {
                command(here, &format!("export t.json --to html{options}")).1.contains("secret_code")
            };
            assert_eq!(["", " --source .", " --source . --solutions"].map(has_code), expected);
        }
    }

    #[test]
    fn exports_to_the_output_or_to_a_file() {
        let dir = folder();
        let here = dir.path();
        sample::violated().save(&here.join("t.json")).unwrap();
        let (code, out, err) = command(here, "export t.json --to mermaid");
        assert_eq!((code, err.as_str()), (0, ""));
        assert!(out.starts_with("sequenceDiagram\n"), "{out}");
        let (code, said, err) = command(here, "export t.json --to mermaid -o t.mmd");
        assert_eq!((code, said.as_str(), err.as_str()), (0, "wrote t.mmd\n", ""));
        assert_eq!(std::fs::read_to_string(here.join("t.mmd")).unwrap(), out);
        std::fs::write(here.join("other.json"), "{}").unwrap();
        let lines = [
            "export t.json",
            "export t.json --to pdf",
            "export t.json --to svg -o t.json",
            "export t.json --to svg -o t.json/t.svg",
            "export other.json --to svg",
            "export gone.json --to svg",
            "export t.json --to html --watch max(",
            "export t.json --to svg --watch s1.text",
        ];
        let errors = lines.map(|line| {
            let (code, out, err) = command(here, line);
            assert_eq!(out, "");
            format!("$ {line}\n{err}exit code {code}\n").replace(&format!("{}/", here.display()), "")
        });
        insta::assert_snapshot!(errors.join("\n"));
        // After all these errors, the trace is unchanged.
        assert_eq!(TraceFile::load(&here.join("t.json")).unwrap(), sample::violated());
        let (code, help, _) = command(here, "export --help");
        assert_eq!(code, 0);
        insta::assert_snapshot!(help);
    }

    #[test]
    fn a_watch_without_a_value_gets_a_warning() {
        let dir = folder();
        sample::violated().save(&dir.path().join("t.json")).unwrap();
        let (code, page, err) = command(dir.path(), "export t.json --to html --watch s1.log[9].term");
        assert!(code == 0 && page.contains("s1.log[9].term"), "{err}");
        assert!(err.starts_with("warning: `s1` has no field `log[9].term`"), "{err}");
    }

    #[test]
    fn misuse_says_what_is_possible() {
        let dir = folder();
        let here = dir.path();
        std::fs::write(here.join("picture.json"), r#"{"format":"png","version":3}"#).unwrap();
        let lines = [
            "search",
            "search --clients 2 pingpong",
            "search raft --clients 2",
            "search paxos",
            "show",
            "show picture.json",
            "show nowhere.json",
            "explore",
        ];
        let errors = lines.map(|line| {
            let (code, out, err) = command(here, line);
            assert_eq!(out, "");
            format!("$ {line}\n{err}exit code {code}\n").replace(&format!("{}/", here.display()), "")
        });
        insta::assert_snapshot!(errors.join("\n"));
    }
}
