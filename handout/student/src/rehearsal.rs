//! Compiles the graded tree on the student's machine, before it is handed in.

use std::fs;
use std::io::{self, Read};
use std::path::Path;

use format::{Files, GradedTree, Handout, lab_of};

/// The folder of the graded tree and of its build, in the student's copy.
pub(super) const FOLDER: &str = "target/submit";

/// Returns the files of the clean handout. Without [`Handout::ORIGINALS`], as in handout 2026.1, those of the copy stand in.
pub(super) fn originals(root: &Path, handout: &Handout) -> Files {
    let mut packed = unpack(&root.join(Handout::ORIGINALS)).unwrap_or_default();
    let paths = handout.student_files.keys().chain(handout.course_files.keys());
    paths
        .filter_map(|path| {
            Some((path.clone(), packed.remove(path).or_else(|| fs::read(root.join(path)).ok())?))
        })
        .collect()
}

fn unpack(archive: &Path) -> io::Result<Files> {
    let mut files = Files::new();
    for entry in tar::Archive::new(flate2::read::GzDecoder::new(fs::File::open(archive)?)).entries()? {
        let (mut entry, mut bytes) = (entry?, Vec::new());
        entry.read_to_end(&mut bytes)?;
        if let Some((_, path)) = entry.path()?.to_string_lossy().split_once('/') {
            files.insert(path.to_owned(), bytes);
        }
    }
    Ok(files)
}

/// Compiles the suites of the labs that the student has worked on. Returns the compiler's errors, if there are any.
///
/// `is_tidy` says that the labs' sources have nothing in them that stays behind.
pub(super) fn compile(
    root: &Path,
    handout: &Handout,
    mut files: Files,
    tree: &GradedTree,
    is_tidy: bool,
) -> io::Result<Option<String>> {
    let suites = suites(handout, &files, tree);
    if suites.is_empty() {
        return Ok(None);
    }
    tree.apply(&mut files, |bytes| bytes);
    let mut cargo = host::shell::cargo::command(root);
    if is_tidy && equals_copy(root, handout, &files, tree) {
        // The student's test runs have built this already.
        cargo.args(["test", "--no-run"]);
    } else {
        let work = root.join(FOLDER).join("work");
        write(&work, &files)?;
        // Cargo would confuse the two workspaces in one target folder.
        cargo.arg("check").current_dir(work).env("CARGO_TARGET_DIR", root.join(FOLDER).join("target"));
    }
    cargo.args(["--quiet", "--locked", "--color=never", "--message-format=short"]);
    let _announcement = host::shell::cargo::announce(&cargo, "your files as the graders will");
    let output = cargo.args(suites.iter().flat_map(|suite| ["--test", suite])).output()?;
    let printed = String::from_utf8_lossy(&output.stderr);
    let errors: Vec<&str> = printed.lines().filter(|line| !line.contains("warning: ")).take(20).collect();
    Ok((!output.status.success()).then(|| errors.join("\n")))
}

fn suites<'a>(handout: &'a Handout, files: &Files, tree: &GradedTree) -> Vec<&'a str> {
    let is_manifest =
        |path: &str| path.ends_with("/Cargo.toml") && lab_of(path).is_some_and(|lab| tree.labs.contains(lab));
    let manifests: String =
        files.iter().filter(|(path, _)| is_manifest(path)).map(|(_, bytes)| host::decode(bytes)).collect();
    let tests = || manifests.split("[[test]]").skip(1).filter_map(|rest| rest.split("\n[").next());
    let is_named = |suite: &&str| tests().any(|table| table.split(['"', '\'']).any(|word| word == *suite));
    handout.suites.iter().map(String::as_str).filter(is_named).collect()
}

/// Returns whether the compiler would read the same in the copy as in the graded tree.
fn equals_copy(root: &Path, handout: &Handout, files: &Files, tree: &GradedTree) -> bool {
    let reads_other_files = |bytes: &Vec<u8>| {
        let text = host::decode(bytes);
        ["include!", "include_str!", "include_bytes!", "#[path"].iter().any(|word| text.contains(word))
    };
    let is_same = |(path, bytes): (&String, &Vec<u8>)| {
        let file = root.join(path);
        let has_script = path.ends_with("Cargo.toml") && file.with_file_name("build.rs").exists();
        !has_script && fs::read(file).is_ok_and(|own| own == *bytes)
    };
    !tree.taken.values().any(reads_other_files)
        && !tree.removed.iter().any(|path| root.join(path).exists())
        && files.iter().filter(|(path, _)| handout.is_graded(path)).all(is_same)
}

/// Writes the graded tree. Unchanged files outside the labs keep their dates, so cargo checks them only once.
fn write(work: &Path, files: &Files) -> io::Result<()> {
    if work.join("labs").exists() {
        fs::remove_dir_all(work.join("labs"))?;
    }
    // Cargo finds its settings, and so any vendored dependencies, in the copy around this folder.
    for (path, bytes) in files.iter().filter(|(path, _)| !path.starts_with('.')) {
        let file = work.join(path);
        if !fs::read(&file).is_ok_and(|old| old == *bytes) {
            fs::create_dir_all(file.parent().unwrap_or(work))?;
            fs::write(file, bytes)?;
        }
    }
    Ok(())
}
