//! `cargo lab submit`: checks that the student's files compile for a grader, packs them, and lists them.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Cursor, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use format::{Files, GradedTree, Handout, HandoutError, LastRun, Results, SubmissionInfo};
use host::output;
use host::shell::{Console, ExitCode, Workspace};
use trace::numbers::{bytes, counted};
use zip::write::SimpleFileOptions;

use super::rehearsal;

/// The largest file, and the largest sum of all: a right solution has a tenth of it.
const FILE_MAX: usize = 250_000;
const ALL_MAX: usize = 1_000_000;

/// The default name of the archive.
const ARCHIVE: &str = "submission.zip";

/// The command line.
pub(crate) fn definition() -> Command {
    Command::new("submit")
        .about(lab::about("submit"))
        .after_help(format!(
            "The archive contains:\n\
             - the files listed under `student_files` in HANDOUT.json\n\
             - your new .rs files in `labs/<lab>/src`, and the `mod` lines that declare them\n\
             - the choice that you made with `cargo lab choose`\n\n\
             Your files are first compiled in a clean copy of the handout. If that fails, nothing is packed.\n\
             The same sources always give the same archive. Limits: {} per file, {} in all.",
            bytes(FILE_MAX as u64),
            bytes(ALL_MAX as u64),
        ))
        .arg(Arg::new("no-check").long("no-check").action(ArgAction::SetTrue).help("Pack without compiling"))
        .arg(
            Arg::new("out")
                .long("out")
                .value_name("FILE")
                .value_parser(value_parser!(PathBuf))
                .help("The archive [default: submission.zip in your copy]"),
        )
}

/// The reason why nothing was packed.
#[derive(Debug, thiserror::Error)]
enum SubmitError {
    #[error(transparent)]
    Handout(#[from] HandoutError),
    #[error("cannot read `{path}`: {error}")]
    Unreadable { path: String, error: io::Error },
    #[error("`{path}` is a link or a special file; put the file itself there")]
    Link { path: String },
    #[error(
        "nothing was packed: this would not compile for the graders, and its suites would get 0 points.\n{errors}\n{advice}\n\
         Fix it and submit again; `--no-check` packs it as it is."
    )]
    DoesNotCompile { errors: String, advice: String },
    #[error(
        "cannot compile your files in `{}`: {error}; `--no-check` packs them unchecked",
        rehearsal::FOLDER
    )]
    Unchecked { error: io::Error },
    #[error("`{path}` is larger than {}; a solution has a tenth of that. Is it generated?", bytes(FILE_MAX as u64))]
    LargeFile { path: String },
    #[error("your sources are larger than {} together; a solution has a tenth of that", bytes(ALL_MAX as u64))]
    Large,
    #[error(
        "nothing to hand in: your files are as they were handed out; is this the copy you worked in? (such as `{example}`)"
    )]
    Untouched { example: String },
    #[error("cannot write `{path}`: {error}")]
    Unwritable { path: String, error: io::Error },
}

/// The files of a copy.
#[derive(Debug)]
struct Submission {
    /// The student's sources, and the course's files as they are in the copy.
    files: Files,
    /// Files beside them that stay, with the reason.
    left_out: Vec<(String, &'static str)>,
    /// For each lab the time of the last change.
    changed: BTreeMap<String, SystemTime>,
}

/// Packs the copy around the current folder.
pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> ExitCode {
    let workspace = match Workspace::find(&console.here) {
        Ok(workspace) => workspace,
        Err(error) => {
            console.error(error);
            return ExitCode::Usage;
        }
    };
    let named = matches.get_one::<PathBuf>("out").map(|out| console.here.join(out));
    if let Some(path) = &named
        && let Err(error) = output::check(path)
    {
        console.error(SubmitError::Unwritable { path: path.display().to_string(), error });
        return ExitCode::BadFile;
    }

    let out = named.unwrap_or_else(|| workspace.root.join(ARCHIVE));
    let check = !matches.get_flag("no-check");
    if check && console.progress {
        let _closed = writeln!(console.err, "compiling your files as the graders will …");
    }
    match pack(&workspace.root, &out, check) {
        Ok((size, report)) => {
            let name = console.relative(&out);
            let mut lines = vec![format!("{name}: {}", bytes(size as u64))];
            lines.extend(report);
            lines.push(format!("Hand in {name}."));
            let written = console.print(&lines);
            console.written(written, ExitCode::Success)
        }
        Err(error) => {
            console.error(&error);
            match error {
                SubmitError::Unwritable { .. } | SubmitError::Unchecked { .. } => ExitCode::Internal,
                SubmitError::DoesNotCompile { .. } => ExitCode::DoesNotCompile,
                _ => ExitCode::BadFile,
            }
        }
    }
}

/// The folder with the results of the last run of each suite.
const GRADES: &str = "target/grades";

/// Writes the archive; returns its size, and a report in lines.
fn pack(root: &Path, out: &Path, check: bool) -> Result<(usize, Vec<String>), SubmitError> {
    let handout = Handout::read(root)?;
    let submission = Submission::collect(root, &handout)?;
    let originals = rehearsal::originals(root, &handout);
    let tree = GradedTree::new(&handout, &originals, &submission.files);
    if tree.labs.is_empty() {
        let example = handout.student_files.keys().next().cloned().unwrap_or_default();
        return Err(SubmitError::Untouched { example });
    }
    if check {
        let is_tidy = submission.left_out.iter().all(|(path, _)| path.contains("/."));
        let errors = rehearsal::compile(root, &handout, originals, &tree, is_tidy);
        if let Some(errors) = errors.map_err(|error| SubmitError::Unchecked { error })? {
            let mut advice = differences(&submission, &tree);
            advice.push("Graders take your .rs files in labs/<lab>/src, and no new dependency: move the code that you need there.".to_owned());
            return Err(SubmitError::DoesNotCompile { errors, advice: advice.join("\n") });
        }
    }
    let about = SubmissionInfo {
        schema: SubmissionInfo::SCHEMA,
        handout: handout.edition.clone(),
        content: tree.hash(),
        runs: handout.suites.iter().filter_map(|suite| last_run(root, suite, &submission.changed)).collect(),
    };
    let unwritable = |error| SubmitError::Unwritable { path: out.display().to_string(), error };
    let archive = zip(&tree.taken, &about).map_err(unwritable)?;
    let kept = output::write_over(out, &archive).map_err(unwritable)?;

    let mut lines = [report(root, &handout, &tree, &about), differences(&submission, &tree)].concat();
    if let Some(name) = kept.as_deref().and_then(Path::file_name) {
        lines.push(format!("the file that had the archive's name is now {}", name.display()));
    }
    Ok((archive.len(), lines))
}

fn report(root: &Path, handout: &Handout, tree: &GradedTree, about: &SubmissionInfo) -> Vec<String> {
    let width = tree.taken.keys().map(String::len).max().unwrap_or_default();
    let mut lines = Vec::new();
    let (unchanged, own): (Vec<_>, Vec<_>) =
        tree.taken.iter().partition(|(path, text)| handout.is_skeleton(path, text));
    for (path, text) in own {
        lines.push(format!("  {path:width$}  {:>11}", bytes(text.len() as u64)));
    }
    if !unchanged.is_empty() {
        lines.push(format!("  and {} that you have not changed", counted(unchanged.len() as u64, "file")));
    }
    lines.push(format!("content {:.12}, handout {}", about.content, about.handout.name()));
    lines.push("your last runs (the graders run all tests again):".to_owned());
    for suite in &handout.suites {
        lines.push(match about.runs.iter().find(|run| run.suite == *suite) {
            Some(run) => {
                let stale = if run.stale { "; you changed something since, run it again" } else { "" };
                let ran =
                    Results::read(&root.join(GRADES).join(suite)).map_or(run.tests, |all| all.tests.len());
                let tests = counted(run.tests as u64, "test");
                if ran < run.tests {
                    format!(
                        "  {suite}: points unknown; the last run had only {ran} of {tests}, and `cargo test --test {suite}` runs all"
                    )
                } else {
                    format!("  {suite}: {} of {} points, {} of {tests} passed{stale}", run.earned, run.points, run.passed)
                }
            }
            None => format!("  {suite}: not run; `cargo test --test {suite}` says what you have"),
        });
    }
    lines
}

/// Returns the differences between the copy and the graded tree, in lines.
fn differences(submission: &Submission, tree: &GradedTree) -> Vec<String> {
    let mut lines = [&tree.notes[..], &tree.doubts].concat();
    lines.extend(tree.missing.iter().map(|path| format!("{path} is gone: graders put the skeleton there")));
    for path in &tree.ignored {
        lines.push(format!("not in it: {path}, the course's: graders use their own, without your change"));
    }
    lines.extend(submission.left_out.iter().map(|(path, why)| format!("not in it: {path}: {why}")));
    lines
}

/// Returns the last run of a suite in a copy whose labs changed at these times.
fn last_run(root: &Path, suite: &str, changed: &BTreeMap<String, SystemTime>) -> Option<LastRun> {
    let folder = root.join(GRADES).join(suite);
    let results = Results::read(&folder)?;
    let ran = fs::metadata(folder.join(Results::FILE)).and_then(|data| data.modified()).ok();
    let lab = &results.header.lab;
    let mut newer = changed.iter().filter(|(_, changed)| Some(**changed) > ran);
    Some(LastRun {
        suite: suite.to_owned(),
        earned: results.earned().into(),
        points: results.header.points.into(),
        passed: results.passed(),
        tests: results.header.tests,
        stale: newer.any(|(other, _)| other == lab || uses(root, lab, other)),
    })
}

/// Whether a lab is built on another one, as its manifest says. A lab without a manifest could use any.
fn uses(root: &Path, lab: &str, other: &str) -> bool {
    let Ok(manifest) = host::read_text(root.join("labs").join(lab).join("Cargo.toml")) else {
        return true;
    };
    let mut names = manifest.lines().map(|line| line.split(['.', ' ', '=']).next().unwrap_or_default());
    names.any(|name| name == other)
}

impl Submission {
    /// Collects the student's files.
    fn collect(root: &Path, handout: &Handout) -> Result<Self, SubmitError> {
        let mut submission = Self { files: BTreeMap::new(), left_out: Vec::new(), changed: BTreeMap::new() };
        let folders = handout.labs.iter().map(|lab| format!("labs/{lab}/src"));
        for folder in folders.filter(|folder| root.join(folder).exists()) {
            submission.folder(root, &folder, handout)?;
        }
        if submission.files.values().map(Vec::len).sum::<usize>() > ALL_MAX {
            return Err(SubmitError::Large);
        }
        // Cargo may touch the lock file, and a deleted file is back for the graders.
        for path in
            handout.course_files.keys().filter(|path| handout.is_graded(path) && *path != "Cargo.lock")
        {
            submission.files.extend(fs::read(root.join(path)).ok().map(|bytes| (path.clone(), bytes)));
        }
        Ok(submission)
    }

    fn folder(&mut self, root: &Path, folder: &str, handout: &Handout) -> Result<(), SubmitError> {
        let unreadable = |path: &str| {
            let path = path.to_owned();
            move |error: io::Error| SubmitError::Unreadable { path, error }
        };
        let entries = fs::read_dir(root.join(folder)).map_err(unreadable(folder))?;
        let mut names = Vec::new();
        for entry in entries {
            let entry = entry.map_err(unreadable(folder))?;
            names.push((entry.file_name().to_string_lossy().into_owned(), entry.path()));
        }
        names.sort();
        for (name, place) in names {
            let path = format!("{folder}/{name}");
            let data = fs::symlink_metadata(&place).map_err(unreadable(&path))?;
            if data.is_dir() {
                self.folder(root, &path, handout)?;
            } else if handout.may_be_students(&path) || handout.may_be_students(&path.to_lowercase()) {
                if !data.is_file() {
                    return Err(SubmitError::Link { path });
                }
                if data.len() > FILE_MAX as u64 {
                    return Err(SubmitError::LargeFile { path });
                }
                let bytes = fs::read(&place).map_err(unreadable(&path))?;
                if let (Some(lab), Ok(modified)) = (path.split('/').nth(1), data.modified()) {
                    let latest = self.changed.entry(lab.to_owned()).or_insert(modified);
                    *latest = modified.max(*latest);
                }
                self.files.insert(path, bytes);
            } else if !handout.course_files.contains_key(&path) {
                let why = if name.starts_with('.') {
                    "names that begin with a dot are not graded"
                } else {
                    "only .rs files are graded"
                };
                self.left_out.push((path, why));
            }
        }
        Ok(())
    }
}

/// The archive: sorted, without dates and owners. Not compressed: it is small, and packing it needs nothing then.
fn zip(files: &Files, about: &SubmissionInfo) -> io::Result<Vec<u8>> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let plain = SimpleFileOptions::default()
        .compression_method(zip::CompressionMethod::Stored)
        .unix_permissions(0o644);
    let about = serde_json::to_vec_pretty(about)?;
    let about = std::iter::once((SubmissionInfo::FILE, &about));
    for (path, bytes) in about.chain(files.iter().map(|(path, bytes)| (path.as_str(), bytes))) {
        zip.start_file(path, plain).map_err(io::Error::other)?;
        zip.write_all(bytes)?;
    }
    Ok(zip.finish().map_err(io::Error::other)?.into_inner())
}

#[cfg(test)]
mod tests {
    use format::hash;
    use tempfile::TempDir;

    use super::*;

    /// A copy of a handout with one lab, in a folder of its own.
    fn copy() -> TempDir {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        fs::create_dir_all(root.join("labs/a/src/deep")).unwrap();
        fs::create_dir_all(root.join("tests")).unwrap();
        for (path, text) in
            [("labs/a/src/server.rs", "skeleton"), ("labs/a/src/given.rs", "given"), ("tests/a.rs", "tests")]
        {
            fs::write(root.join(path), text).unwrap();
        }
        let handout = serde_json::json!({
            "schema": 1, "version": "2026.1", "hash": "0123456789abcdef", "grading_hash": "fedcba", "labs": ["a"],
            "suites": ["a", "b"], "student_files": { "labs/a/src/server.rs": hash(b"skeleton") },
            "course_files": { "labs/a/src/given.rs": hash(b"given"), "tests/a.rs": hash(b"tests") },
        });
        fs::write(root.join("HANDOUT.json"), handout.to_string()).unwrap();
        dir
    }

    fn packed(root: &Path) -> Result<String, String> {
        let out = root.join(ARCHIVE);
        pack(root, &out, true)
            .map(|(_, lines)| lines.join("\n"))
            .map_err(|error| error.to_string().replace(&root.display().to_string(), "COPY"))
    }

    fn entries(root: &Path) -> Vec<String> {
        let archive = zip::ZipArchive::new(fs::File::open(root.join(ARCHIVE)).unwrap()).unwrap();
        archive.file_names().map(|name| name.unwrap().into_owned()).collect()
    }

    #[test]
    fn only_students_files_are_packed() {
        let dir = copy();
        let root = dir.path();
        fs::write(root.join("labs/a/src/server.rs"), "mine").unwrap();
        fs::write(root.join("labs/a/src/deep/log.rs"), "mine as well").unwrap();
        fs::write(root.join("labs/a/src/notes.txt"), "notes").unwrap();
        fs::write(root.join("labs/a/src/._server.rs"), b"\0\xff").unwrap();
        fs::write(root.join("labs/a/build.rs"), "fn main() {}").unwrap();
        fs::write(root.join("tests/a.rs"), "easier tests").unwrap();
        fs::create_dir_all(root.join("target/grades/a")).unwrap();
        let results = "{\"record\":\"run\",\"points\":40,\"tests\":2}\n\
            {\"record\":\"test\",\"test\":\"t01\",\"verdict\":\"pass\",\"points\":30,\"earned\":30}\n\
            {\"record\":\"test\",\"test\":\"t02\",\"verdict\":\"fail\",\"points\":10,\"earned\":5}\n";
        fs::write(root.join("target/grades/a/results.jsonl"), results).unwrap();
        insta::assert_snapshot!(packed(root).unwrap(), @"
          labs/a/src/deep/log.rs     12 bytes
          labs/a/src/server.rs        4 bytes
        content b77a986e0697, handout 2026.1 (0123456789ab)
        your last runs (the graders run all tests again):
          a: 35 of 40 points, 1 of 2 tests passed
          b: not run; `cargo test --test b` says what you have
        not in it: tests/a.rs, the course's: graders use their own, without your change
        not in it: labs/a/src/._server.rs: names that begin with a dot are not graded
        not in it: labs/a/src/notes.txt: only .rs files are graded
        ");
        assert_eq!(entries(root), ["SUBMISSION.json", "labs/a/src/deep/log.rs", "labs/a/src/server.rs"]);
        let first = fs::read(root.join(ARCHIVE)).unwrap();
        packed(root).unwrap();
        assert_eq!(fs::read(root.join(ARCHIVE)).unwrap(), first, "the same sources give the same bytes");

        // Somebody who tried one test again has not lost the points of the others.
        let one = results.lines().take(2).collect::<Vec<_>>().join("\n");
        fs::write(root.join("target/grades/a/results.jsonl"), one + "\n").unwrap();
        assert!(packed(root).unwrap().contains(
            "a: points unknown; the last run had only 1 of 2 tests, and `cargo test --test a` runs all"
        ));
        fs::write(root.join("target/grades/a/results.jsonl"), results).unwrap();

        // A run before the last change is marked.
        let later = SystemTime::now() + std::time::Duration::from_secs(60);
        fs::File::open(root.join("labs/a/src/server.rs")).unwrap().set_modified(later).unwrap();
        assert!(packed(root).unwrap().contains("1 of 2 tests passed; you changed something since"));
        // But a change in another lab matters only if this one is built on it.
        let results = results.replacen("\"run\"", "\"run\",\"lab\":\"b\"", 1);
        fs::write(root.join("target/grades/a/results.jsonl"), results).unwrap();
        fs::create_dir_all(root.join("labs/b")).unwrap();
        for (manifest, stale) in
            [("[dependencies]\nserde = \"1\"\n", false), ("[dependencies]\na.workspace = true\n", true)]
        {
            fs::write(root.join("labs/b/Cargo.toml"), manifest).unwrap();
            assert_eq!(packed(root).unwrap().contains("you changed something since"), stale);
        }
    }

    #[test]
    fn refusals_say_what_to_do() {
        let dir = copy();
        let root = dir.path();
        insta::assert_snapshot!(packed(root).unwrap_err(), @"nothing to hand in: your files are as they were handed out; is this the copy you worked in? (such as `labs/a/src/server.rs`)");
        let server = root.join("labs/a/src/server.rs");
        fs::write(&server, vec![b' '; FILE_MAX + 1]).unwrap();
        insta::assert_snapshot!(packed(root).unwrap_err(), @"`labs/a/src/server.rs` is larger than 250 kB; a solution has a tenth of that. Is it generated?");
        for number in 0..5 {
            fs::write(root.join(format!("labs/a/src/large{number}.rs")), vec![b' '; FILE_MAX]).unwrap();
        }
        fs::write(&server, "mine").unwrap();
        insta::assert_snapshot!(packed(root).unwrap_err(), @"your sources are larger than 1,000 kB together; a solution has a tenth of that");
        #[cfg(unix)]
        {
            fs::remove_file(&server).unwrap();
            std::os::unix::fs::symlink("/etc/passwd", &server).unwrap();
            insta::assert_snapshot!(packed(root).unwrap_err(), @"`labs/a/src/server.rs` is a link or a special file; put the file itself there");
        }
        fs::remove_file(root.join("HANDOUT.json")).unwrap();
        insta::assert_snapshot!(packed(root).unwrap_err(), @"`COPY` is not a copy of a handout: it has no `HANDOUT.json`; the folder that the course gave you has one");
        assert!(!root.join(ARCHIVE).exists(), "nothing is written when something is refused");
    }

    #[test]
    fn only_a_tree_that_compiles_for_the_graders_is_packed() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path();
        let put = |path: &str, text: &str| {
            fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
            fs::write(root.join(path), text).unwrap();
        };
        let mut handout =
            Handout { labs: vec!["a".to_owned()], suites: vec!["a".to_owned()], ..Handout::default() };
        let mut originals =
            tar::Builder::new(flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast()));
        for (path, text) in [
            ("Cargo.toml", "[workspace]\nresolver = \"3\"\nmembers = [\"labs/a\"]\n"),
            ("Cargo.lock", "version = 4\n\n[[package]]\nname = \"a\"\nversion = \"0.0.0\"\n"),
            ("labs/a/Cargo.toml", "[package]\nname = \"a\"\nedition = \"2024\"\n[[test]]\nname = \"a\"\n"),
            ("labs/a/tests/a.rs", "use a::answer;\n"),
            ("labs/a/src/lib.rs", "mod server;\npub use server::answer;\n"),
            ("labs/a/src/server.rs", "pub fn answer() { todo!() }\n"),
        ] {
            put(path, text);
            originals.append_path_with_name(root.join(path), format!("handout/{path}")).unwrap();
            let files =
                if text.contains("todo") { &mut handout.student_files } else { &mut handout.course_files };
            files.insert(path.to_owned(), hash(text.as_bytes()));
        }
        fs::write(root.join(Handout::ORIGINALS), originals.into_inner().unwrap().finish().unwrap()).unwrap();
        put(Handout::FILE, &handout.to_json().unwrap());

        put("labs/a/src/server.rs", "pub fn answer() { crate::helper() }\n");
        assert!(packed(root).unwrap_err().contains("E0425") && !root.join(rehearsal::FOLDER).exists());
        // This compiles at home.
        put("labs/a/src/lib.rs", "mod server;\npub use server::answer;\nfn helper() {}\n");
        let error = packed(root).unwrap_err();
        assert!(error.contains("E0425") && error.contains("not in it: labs/a/src/lib.rs"), "{error}");
        assert!(!root.join(ARCHIVE).exists());
        pack(root, &root.join(ARCHIVE), false).unwrap();

        put("labs/a/src/lib.rs", "mod server;\nmod util;\npub use server::answer;\nuse util::helper;\n");
        put("labs/a/src/util.rs", "pub fn helper() {}\n");
        put("labs/a/src/server/mod.rs", "pub fn answer() { crate::helper() }\n");
        fs::remove_file(root.join("labs/a/src/server.rs")).unwrap();
        packed(root).unwrap();
        assert_eq!(
            entries(root)[1..],
            ["labs/a/src/lib.rs", "labs/a/src/server/mod.rs", "labs/a/src/util.rs"]
        );
    }
}
