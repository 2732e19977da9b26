//! Packs an autograder for Gradescope: a clean handout, the sources of this tool, and the two scripts.

use std::io::{Cursor, Write};
use std::path::PathBuf;

use anyhow::{Context, Result};
use zip::write::SimpleFileOptions;

use crate::archive;
use crate::console::say;
use crate::generate;
use crate::grade::{Exam, Shown};
use crate::labs::Labs;
use crate::lock;
use crate::manifest;
use crate::tree::Tree;

/// The contents of an autograder.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) source: PathBuf,
    pub(crate) handout: PathBuf,
    pub(crate) suites: Vec<String>,
    /// Hidden tests, as of `grade`.
    pub(crate) hidden: Option<PathBuf>,
    /// The seed of runs, as of `grade`.
    pub(crate) seed: Option<u64>,
    pub(crate) shown: Shown,
    pub(crate) out: PathBuf,
    /// The memory of the container.
    pub(crate) memory_mib: u64,
    /// The time of a submission, compiling included.
    pub(crate) seconds: u64,
}

/// The longest time for a submission: Gradescope allows 40 minutes, and the script needs 30 seconds.
const MOST_SECONDS: u64 = 40 * 60 - 30;

const SETUP: &str = include_str!("gradescope/setup.sh");
const RUN: &str = include_str!("gradescope/run_autograder");
const SETTINGS: &str = include_str!("gradescope/settings.sh");

/// Packs it.
pub(crate) fn run(options: &Options) -> Result<bool> {
    if options.seconds > MOST_SECONDS {
        say(format!(
            "Gradescope allows 40 minutes at most, so `--budget` is {MOST_SECONDS}; `--suites` splits an assignment."
        ));
    }
    let options = &Options { seconds: options.seconds.min(MOST_SECONDS), ..options.clone() };
    let bytes = pack(options)?;
    host::output::write(&options.out, &bytes)
        .with_context(|| format!("cannot write `{}`", options.out.display()))?;
    say(format!("{}: {} KiB", options.out.display(), bytes.len() >> 10));
    say(format!(
        "Upload it in Gradescope under Configure Autograder. A submission gets {} MiB; the container needs some more. It \
         is stopped after {} s with what is done; give the autograder at least {} minutes.",
        options.memory_mib,
        options.seconds,
        (options.seconds + 30).div_ceil(60),
    ));
    if options.hidden.is_some() {
        say(
            "Students see neither names nor texts of hidden tests, unless `--hidden-visibility` shows them. \
             The container has no namespaces, though: a test could read \
             the compiled suites, and in them the names of the hidden tests.",
        );
    }
    Ok(true)
}

/// The bytes of the `.zip`: the same for the same repository.
fn pack(options: &Options) -> Result<Vec<u8>> {
    let Exam { tree, hidden, .. } = Exam::read(&options.handout, options.hidden.as_deref(), &options.suites)?;
    let mut what = Vec::new();
    if !options.suites.is_empty() {
        what.push(format!("--suites {}", options.suites.join(",")));
    }
    if hidden.is_some() {
        what.push("--hidden hidden".to_owned());
    }
    if let Some(seed) = options.seed {
        what.push(format!("--seed {seed}"));
    }
    what.extend(options.shown.options());
    let settings = SETTINGS
        .replace("@WHAT@", &what.join(" "))
        .replace("@MEMORY@", &options.memory_mib.to_string())
        .replace("@SECONDS@", &options.seconds.to_string());
    let tool = tool(&generate::read_source(&options.source)?)?;
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let plain = SimpleFileOptions::default()
        .compression_method(zip::CompressionMethod::Deflated)
        .unix_permissions(0o644);
    let mut files = vec![
        ("setup.sh", SETUP.into(), true),
        ("run_autograder", RUN.into(), true),
        ("settings.sh", settings.into_bytes(), false),
        ("handout.tar.gz", archive::tar_gz(&tree, "handout")?, false),
        ("tool.tar.gz", archive::tar_gz(&tool, "tool")?, false),
    ];
    if let Some(hidden) = &hidden {
        files.push(("hidden.tar.gz", archive::tar_gz(hidden, "hidden")?, false));
    }
    for (name, bytes, program) in files {
        zip.start_file(name, if program { plain.unix_permissions(0o755) } else { plain })?;
        zip.write_all(&bytes)?;
    }
    Ok(zip.finish()?.into_inner())
}

/// Returns this tool as a workspace of its own: without the labs, their solutions and their bugs.
fn tool(source: &Tree) -> Result<Tree> {
    let mut tool = source.clone();
    let is_of_root =
        |path: &str| matches!(path, "Cargo.toml" | "Cargo.lock" | "rust-toolchain.toml" | "clippy.toml");
    let Some((folder, _)) = manifest::package_of_program(source, "handout")? else {
        // A course whose repository has no tool of its own, as in tests.
        tool.0.retain(|path, _| is_of_root(path));
        return Ok(tool);
    };

    let labs = Labs::read(source)?;
    let packages = labs.with_dependencies([folder.as_str()]);
    let is_compiled = |path: &str| {
        let mut rests = packages.iter().filter_map(|package| path.strip_prefix(package));
        rests.any(|rest| rest == "/Cargo.toml" || rest.starts_with("/src/"))
    };
    tool.0.retain(|path, _| is_of_root(path) || is_compiled(path));
    manifest::edit(&mut tool)?;
    lock::trim(&mut tool)?;
    Ok(tool)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Read;

    use super::*;
    use crate::fixture;

    #[test]
    fn the_autograder_is_complete_and_the_same_each_time() {
        let course = fixture::course();
        let handout = tempfile::tempdir().unwrap();
        generate::build(course.path(), &format::Selection::default())
            .unwrap()
            .tree
            .write(handout.path())
            .unwrap();
        let options = Options {
            source: course.path().to_owned(),
            handout: handout.path().to_owned(),
            suites: vec!["echo".to_owned()],
            hidden: None,
            seed: None,
            shown: Shown::default(),
            out: PathBuf::new(),
            memory_mib: 640,
            seconds: 500,
        };
        let bytes = pack(&options).unwrap();
        assert_eq!(bytes, pack(&options).unwrap());
        let mut archive = zip::ZipArchive::new(Cursor::new(bytes)).unwrap();
        let names: Vec<String> = archive.file_names().map(|name| name.unwrap().into_owned()).collect();
        assert_eq!(names, ["setup.sh", "run_autograder", "settings.sh", "handout.tar.gz", "tool.tar.gz"]);
        assert_eq!(archive.by_name("run_autograder").unwrap().unix_mode().unwrap() & 0o777, 0o755);
        let mut settings = String::new();
        archive.by_name("settings.sh").unwrap().read_to_string(&mut settings).unwrap();
        for line in ["what=(--suites echo)", "memory=640", "seconds=500"] {
            assert!(settings.lines().any(|other| other == line), "{settings}");
        }
        assert!(!settings.contains('@'), "{settings}");

        // Hidden tests lie in an archive of their own, and may bring suites that the handout does not have.
        let hidden = tempfile::tempdir().unwrap();
        let put = |path: &str, text: &str| {
            let path = hidden.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        put("tests/echo.rs", "//! More tests.");
        let with_hidden =
            Options { hidden: Some(hidden.path().to_owned()), seed: Some(7), ..options.clone() };
        let mut archive = zip::ZipArchive::new(Cursor::new(pack(&with_hidden).unwrap())).unwrap();
        assert!(archive.by_name("hidden.tar.gz").is_ok());
        let mut settings = String::new();
        archive.by_name("settings.sh").unwrap().read_to_string(&mut settings).unwrap();
        assert!(settings.contains("what=(--suites echo --hidden hidden --seed 7)"), "{settings}");
        put("labs/echo/src/server.rs", "//! A student's file.");
        let refusal = pack(&with_hidden).unwrap_err().to_string();
        assert_eq!(refusal, "`labs/echo/src/server.rs` among the hidden tests is a student's file");

        let unknown = Options { suites: vec!["part9".to_owned()], ..options };
        assert_eq!(pack(&unknown).unwrap_err().to_string(), "unknown suite `part9`; there are echo");
    }

    #[test]
    fn the_scripts_are_right_for_a_shell() {
        for script in [SETUP, RUN, SETTINGS] {
            let mut shell = std::process::Command::new("bash")
                .arg("-n")
                .stdin(std::process::Stdio::piped())
                .spawn()
                .unwrap();
            shell.stdin.take().unwrap().write_all(script.as_bytes()).unwrap();
            assert!(shell.wait().unwrap().success());
        }
    }
}
