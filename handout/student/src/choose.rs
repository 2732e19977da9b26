//! `cargo lab choose`: sets the lab that later labs are built on, in all manifests that offer the choice.

use std::fs;
use std::path::Path;

use clap::{Arg, ArgMatches, Command};
use format::Choice;
use host::shell::{Console, ExitCode, Workspace};

/// The command line.
pub(crate) fn definition() -> Command {
    Command::new("choose")
        .about(lab::about("choose"))
        .after_help("`cargo lab submit` hands the choice in, and `cargo lab update` keeps it.")
        .arg(
            Arg::new("lab")
                .value_name("LAB")
                .help("`raft`, `paxos`, or the stand-in `ideal` [default: print the current choice]"),
        )
}

/// Sets or prints the choice of the copy around the current folder.
pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    match choose(&console.here, matches.get_one::<String>("lab").map(|lab| lab.to_lowercase()).as_deref()) {
        Ok(lines) => {
            let written = console.print(&lines);
            console.written(written, ExitCode::Success)
        }
        Err(error) => {
            console.error(error);
            ExitCode::Usage
        }
    }
}

fn choose(here: &Path, wanted: Option<&str>) -> Result<Vec<String>, String> {
    let workspace = Workspace::find(here).map_err(|error| error.to_string())?;
    let labs = workspace.labs();
    let (mut lines, mut offered) = (Vec::new(), Vec::new());
    for lab in &labs {
        for package in fs::read_dir(workspace.root.join("labs").join(lab)).into_iter().flatten().flatten() {
            let path = format!("labs/{lab}/{}/Cargo.toml", package.file_name().display());
            let file = workspace.root.join(&path);
            let Some(choice) = fs::read(&file).ok().and_then(|bytes| Choice::of(&path, &bytes)) else {
                continue;
            };
            offered = labs.iter().filter(|lab| choice.labs().any(|other| other == *lab)).cloned().collect();
            offered.extend(choice.labs().find(|lab| *lab == Choice::IDEAL).map(str::to_owned));
            let chosen = wanted.unwrap_or(choice.current());
            if !offered.iter().any(|lab| lab == chosen) {
                continue;
            }
            if chosen != choice.current() {
                host::output::edit(&file, choice.switched_to(chosen).as_bytes())
                    .map_err(|error| format!("cannot write `{path}`: {error}"))?;
            }
            let is_unpaid = chosen == Choice::IDEAL && !choice.ideal_earns_points();
            let note = if is_unpaid { "; in this course it is still graded on your lab 3" } else { "" };
            lines.push(format!("{lab} is built on {chosen}{note}"));
        }
    }
    lines.dedup();
    match (lines.is_empty(), offered.is_empty()) {
        (false, _) => Ok(lines),
        (true, true) => Err("no lab of this handout offers a choice".to_owned()),
        (true, false) => Err(format!("this handout offers only {}", offered.join(" and "))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_choice_sets_all_manifests_and_can_be_undone() {
        let dir = tempfile::tempdir().unwrap();
        let manifest = "alternatives = [\"../../a/src/x.rs\", \"../../b/src/x.rs\"]\n[lib]\npath = \"../../a/src/x.rs\"\n";
        for folder in ["", "labs/a", "labs/b", "labs/c", "labs/c/one", "labs/c/two"] {
            fs::create_dir_all(dir.path().join(folder)).unwrap();
            fs::write(dir.path().join(folder).join("Cargo.toml"), manifest).unwrap();
        }
        for wanted in [Some("b"), None] {
            assert_eq!(choose(dir.path(), wanted).unwrap(), ["c is built on b"]);
        }
        assert_eq!(choose(dir.path(), Some("c")).unwrap_err(), "this handout offers only a and b");
        choose(dir.path(), Some("a")).unwrap();
        assert_eq!(fs::read_to_string(dir.path().join("labs/c/two/Cargo.toml")).unwrap(), manifest);
    }
}
