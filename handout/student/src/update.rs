//! `cargo lab update`: brings a student's copy to a new version of the handout, given as a folder or an archive.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use format::{Update, UpdateError};
use host::shell::{Console, ExitCode, Workspace};

/// The command line.
pub(crate) fn definition() -> Command {
    Command::new("update")
        .about(lab::about("update"))
        .after_help(
            "The course's files are replaced with the new version's. Two kinds of files are kept: those that you added, \
             and those under `student_files` in HANDOUT.json that you edited. Commit first; then `git diff` shows what changed.",
        )
        .arg(
            Arg::new("new")
                .value_name("NEW")
                .required(true)
                .value_parser(value_parser!(PathBuf))
                .help("The new handout: its folder, or the .tar.gz that the course gave you"),
        )
        .arg(
            Arg::new("dry-run")
                .long("dry-run")
                .action(ArgAction::SetTrue)
                .help("Print what would be done, without doing it"),
        )
}

/// The reason for a copy to stay as it is.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error(transparent)]
    Update(#[from] UpdateError),
    #[error("cannot read `{path}`: {error}")]
    Unreadable { path: String, error: io::Error },
    #[error("`{path}` is not an archive of a handout (.tar.gz)")]
    NotAnArchive { path: String },
}

/// Updates the copy around the current folder.
pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    let copy = match Workspace::find(&console.here) {
        Ok(workspace) => workspace.root,
        Err(error) => {
            console.error(error);
            return ExitCode::Usage;
        }
    };
    let new = matches.get_one::<PathBuf>("new").map(|new| console.here.join(new)).unwrap_or_default();
    match update(&copy, &new, matches.get_flag("dry-run")) {
        Ok(lines) => {
            let written = console.print(&lines);
            console.written(written, ExitCode::Success)
        }
        Err(error) => {
            console.error(error);
            ExitCode::BadFile
        }
    }
}

/// Updates a copy from a folder or an archive, and returns what was done, in lines.
fn update(copy: &Path, new: &Path, dry_run: bool) -> Result<Vec<String>, Refusal> {
    let unreadable = |error| Refusal::Unreadable { path: new.display().to_string(), error };
    let kind = fs::metadata(new).map_err(unreadable)?;
    let update = Update::of(copy)?;
    let folder = if kind.is_dir() { new.to_owned() } else { unpack(new, &update.scratch().join("new"))? };
    Ok(update.bring_to(&folder, dry_run)?)
}

/// Unpacks an archive, and returns the one folder in it.
fn unpack(archive: &Path, to: &Path) -> Result<PathBuf, Refusal> {
    let path = || archive.display().to_string();
    let file = fs::File::open(archive).map_err(|error| Refusal::Unreadable { path: path(), error })?;
    let not_an_archive = |_: io::Error| Refusal::NotAnArchive { path: path() };
    let file = flate2::read::GzDecoder::new(io::BufReader::new(file));
    tar::Archive::new(file).unpack(to).map_err(not_an_archive)?;
    let mut inside = fs::read_dir(to).map_err(not_an_archive)?.flatten();
    let root = inside.next().map(|entry| entry.path());
    root.ok_or_else(|| Refusal::NotAnArchive { path: path() })
}

#[cfg(test)]
mod tests {
    use format::{Edition, Handout};

    use super::*;

    fn handout(root: &Path, version: &str) -> Handout {
        fs::create_dir_all(root).unwrap();
        let handout = Handout::new(Edition { version: version.to_owned(), ..Edition::default() });
        fs::write(root.join(Handout::FILE), handout.to_json().unwrap()).unwrap();
        handout
    }

    #[test]
    fn a_new_version_is_a_folder_or_an_archive() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path();
        let (copy, new) = (home.join("copy"), home.join("handout-2"));
        handout(&copy, "1");
        let second = handout(&new, "2");
        let packed = fs::File::create(home.join("new.tar.gz")).unwrap();
        let packed = flate2::write::GzEncoder::new(packed, flate2::Compression::fast());
        let mut archive = tar::Builder::new(packed);
        archive.append_dir_all("handout-2", &new).unwrap();
        archive.into_inner().unwrap().finish().unwrap();
        for new in [home.join("new.tar.gz"), new] {
            handout(&copy, "1");
            assert_eq!(update(&copy, &new, false).unwrap()[0], "1 () → 2 ()");
            assert_eq!(Handout::read(&copy).unwrap(), second);
            let left: Vec<_> =
                fs::read_dir(&copy).unwrap().flatten().map(|entry| entry.file_name()).collect();
            assert_eq!(left, [Handout::FILE]);
        }
    }

    #[test]
    fn refusals_say_what_to_do() {
        let dir = tempfile::tempdir().unwrap();
        let (copy, new) = (dir.path().join("copy"), dir.path().join("new"));
        handout(&copy, "1");
        let refusal = |new: &Path| {
            let error = update(&copy, new, false).unwrap_err().to_string();
            error.replace(&*dir.path().to_string_lossy(), "HOME")
        };
        insta::assert_snapshot!(refusal(&new), @"cannot read `HOME/new`: No such file or directory (os error 2)");
        insta::assert_snapshot!(refusal(&copy.join("HANDOUT.json")), @"`HOME/copy/HANDOUT.json` is not an archive of a handout (.tar.gz)");
        fs::create_dir(&new).unwrap();
        insta::assert_snapshot!(refusal(&new), @"`HOME/new` is not a copy of a handout: it has no `HANDOUT.json`; the folder that the course gave you has one");
    }
}
