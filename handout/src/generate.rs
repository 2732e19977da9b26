//! Makes a handout: the files of the repository that are for students, first in memory and then on disk.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use format::{Choice, Handout, Selection, VENDORED, edits_of_vendored, paths_below, without_vendored};
use host::output;

use crate::cargo::Cargo;
use crate::check::{leaks, undeclared};
use crate::console::listed;
use crate::description;
use crate::lock;
use crate::manifest;
use crate::markers::{self, Applied, Skeleton};
use crate::pages;
use crate::plan::{Fate, Plan};
use crate::tree::{File, Tree};
use crate::unit_tests;

/// The folder of vendored dependencies.
const VENDOR: &str = "vendor";

/// A new handout, and how it was made.
#[derive(Debug)]
pub(crate) struct NewHandout {
    /// The files for students, `HANDOUT.json` included.
    pub(crate) tree: Tree,
    /// The contents of `HANDOUT.json`.
    pub(crate) description: Handout,
    /// The files of the repository that it was made from.
    pub(crate) source: Tree,
    /// The marked files by their path, in the handout as in the repository.
    pub(crate) skeletons: BTreeMap<String, Skeleton>,
    /// The files that stayed, with the reasons.
    pub(crate) left_out: BTreeMap<String, String>,
}

/// Reads the files of a repository: those that git knows, with their current contents; without git, all files.
pub(crate) fn read_source(root: &Path) -> Result<Tree> {
    if !root.join("Cargo.toml").is_file() {
        bail!("`{}` has no `Cargo.toml`; give the root of the repository with `--source`", root.display());
    }
    if !root.join(".git").exists() {
        let skip = |path: &str| path.split('/').any(|piece| matches!(piece, "target" | ".git"));
        return Tree::read(root, &skip).and_then(Tree::decoded);
    }
    let output = Command::new("git")
        .arg("-C")
        .arg(root)
        .args(["ls-files", "-z", "--cached"])
        .output()
        .context("cannot run `git`; it says which files belong to the repository")?;
    if !output.status.success() {
        bail!(
            "`git ls-files` failed in `{}`: {}",
            root.display(),
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
    let mut tree = Tree::default();
    for path in output.stdout.split(|byte| *byte == 0).filter(|path| !path.is_empty()) {
        let path = std::str::from_utf8(path).context("a file name in the repository is not UTF-8")?;
        // A file that was deleted and not yet committed as such.
        if root.join(path).symlink_metadata().is_ok() {
            tree.read_file(root, path)?;
        }
    }
    tree.decoded()
}

/// Returns sources that git does not know. They look like a part of the repository, and are not handed out.
pub(crate) fn unknown_to_git(root: &Path) -> Vec<String> {
    let output = Command::new("git")
        .arg("-C")
        .arg(root)
        .args(["ls-files", "-z", "--others", "--exclude-standard", "--", "*.rs", "*.toml"])
        .output();
    let text = output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default();
    text.split('\0').filter(|path| !path.is_empty()).map(str::to_owned).collect()
}

/// Makes the handout of a repository in memory.
///
/// # Errors
///
/// Invalid markers, all at once; an unknown lab; a package that needs one that stays.
pub(crate) fn build(root: &Path, selection: &Selection) -> Result<NewHandout> {
    let source = read_source(root)?;
    let plan = Plan::new(&source, selection)?;
    let mut tree = Tree::default();
    let mut skeletons = BTreeMap::new();
    let mut left_out = BTreeMap::new();
    let mut errors: Vec<String> = skeletons_without_solution(&source).collect();
    for (path, file) in &source.0 {
        let to = match plan.fate(path) {
            Fate::Copied(to) => to,
            Fate::LeftOut(why) => {
                left_out.insert(path.clone(), why.to_owned());
                continue;
            }
        };
        let applied = match std::str::from_utf8(&file.bytes) {
            Ok(text) => match markers::skeleton_of(path).filter(|skeleton| source.0.contains_key(skeleton)) {
                Some(skeleton) => markers::apply_skeleton(path, text, source.text(&skeleton)?),
                None => markers::apply(path, text),
            },
            Err(_) => Ok(Applied::Unmarked),
        };
        let (mut file, skeleton) = match applied {
            Err(error) => {
                errors.push(error.to_string());
                continue;
            }
            Ok(Applied::Gone { solution }) => {
                let why = if solution { "a `SOLUTION FILE`" } else { "`INSTRUCTOR ONLY`" };
                left_out.insert(path.clone(), why.to_owned());
                continue;
            }
            Ok(Applied::Unmarked) => (file.clone(), None),
            Ok(Applied::Skeleton(skeleton)) => {
                let bytes = skeleton.text.clone().into_bytes();
                (File { bytes, executable: file.executable }, Some(skeleton))
            }
        };
        // A page of the template takes the place of the repository's own, and of its skeleton.
        let is_template = *path != to;
        if is_template && to.ends_with(".md") {
            file.bytes = pages::from_root(&String::from_utf8_lossy(&file.bytes)).into_bytes();
        }
        if is_template || !tree.0.contains_key(&to) {
            skeletons.remove(&to);
            skeletons.extend(skeleton.map(|skeleton| (to.clone(), skeleton)));
            tree.0.insert(to, file);
        }
    }
    if !errors.is_empty() {
        bail!("{}", errors.join("\n"));
    }
    for path in unit_tests::remove(&mut tree)? {
        skeletons.remove(&path);
        left_out.insert(path, "unit tests of the tools stay".to_owned());
    }
    undeclare_missing_suites(&mut tree, &left_out)?;
    manifest::edit(&mut tree)?;
    for (path, file) in &mut tree.0 {
        if let Some(choice) = Choice::of(path, &file.bytes) {
            file.bytes = choice.handed_out().into_bytes();
        }
    }
    pages::unlink(&mut tree, &left_out)?;
    for path in pages::remove_unused_pictures(&mut tree, &source) {
        left_out.insert(path, "no page of the handout shows it".to_owned());
    }
    lock::trim(&mut tree)?;
    let version = source.text("handout/VERSION").unwrap_or("0").trim().to_owned();
    if version.is_empty() || version.contains(|c: char| c.is_control() || c == '/') {
        bail!("`handout/VERSION` must be one line without `/`, such as `2026.2`");
    }
    let mut description = description::describe(&tree, version, &skeletons, &plan.selection)?;
    let originals = crate::archive::tar_gz(&tree, "handout")?;
    description.course_files.insert(Handout::ORIGINALS.to_owned(), format::hash(&originals));
    tree.0.insert(Handout::ORIGINALS.to_owned(), File { bytes: originals, executable: false });
    tree.add_text(Handout::FILE, description.to_json()?);
    Ok(NewHandout { tree, description, source, skeletons, left_out })
}

/// Removes the parts that were not selected from the library of a lab's suites. It declares each in a `#[path]` and the line after it.
fn undeclare_missing_suites(tree: &mut Tree, left_out: &BTreeMap<String, String>) -> Result<()> {
    let is_library = |path: &&String| path.starts_with("tests/") && path.ends_with("/src/lib.rs");
    for library in Vec::from_iter(tree.0.keys().filter(is_library).cloned()) {
        let is_missing = |line: &str| {
            let path = line.strip_prefix("#[path = \"").and_then(|rest| rest.trim_end().strip_suffix("\"]"));
            let file = path.and_then(|path| manifest::normal(&format!("{library}/../{path}")));
            file.is_some_and(|file| left_out.contains_key(&file))
        };

        let mut lines = tree.text(&library)?.split_inclusive('\n');
        let mut kept = String::new();
        while let Some(line) = lines.next() {
            if is_missing(line) {
                lines.next();
            } else {
                kept.push_str(line);
            }
        }
        tree.add_text(&library, kept);
    }
    Ok(())
}

/// Like [`build`], but refuses a handout that would give a secret away.
pub(crate) fn for_students(root: &Path, selection: &Selection) -> Result<NewHandout> {
    let handout = build(root, selection)?;
    // The path of the repository is no secret, and one such as `/src` occurs in every handout.
    let found = handout.leaks(Path::new(""));
    ensure!(found.is_empty(), "the handout would leak, so nothing was written:\n{}", found.join("\n"));
    Ok(handout)
}

impl NewHandout {
    /// Returns everything in it that students must not get, in words. `root` is the path of its repository.
    pub(crate) fn leaks(&self, root: &Path) -> Vec<String> {
        let mut found = leaks::find(&self.tree, &self.source, &root.to_string_lossy());

        let mut unselected = self.source.clone();
        unselected
            .0
            .retain(|path, _| self.left_out.get(path).is_some_and(|why| why.ends_with("not selected")));
        found.extend(undeclared::find(&self.tree, &unselected));
        found
    }
}

/// An error for each skeleton file that lacks its solution.
fn skeletons_without_solution(source: &Tree) -> impl Iterator<Item = String> {
    let pairs = source.0.keys().filter_map(|path| Some((path, markers::solution_of(path)?)));
    pairs
        .filter(|(_, solution)| !source.0.contains_key(solution))
        .map(|(path, solution)| format!("{path}: it is the skeleton of `{solution}`, which is missing"))
}

/// The target of `generate`.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) out: PathBuf,
    pub(crate) vendor: bool,
    pub(crate) archive: Option<PathBuf>,
}

/// Writes a handout to a folder, in place of an older handout if one is there.
///
/// # Errors
///
/// Somebody has added or changed a file there, or the archive would replace a file. Nothing has changed then.
pub(crate) fn write(handout: &NewHandout, target: &Target) -> Result<()> {
    let Target { out, archive, .. } = target;
    let root = format!("handout-{}", handout.description.edition.version);
    let old = older_files(out, &handout.tree, archive.as_deref())?;
    if let Some(archive) = archive {
        let is_same = || crate::archive::tar_gz(&handout.tree, &root).ok() == fs::read(archive).ok();
        let checked = output::check(archive).or_else(|error| if is_same() { Ok(()) } else { Err(error) });
        checked.with_context(|| format!("cannot write `{}`", archive.display()))?;
    }

    // The description comes last, so a run that was killed finds each file in the old one or among the new files.
    if out.join(VENDOR).exists() {
        fs::remove_dir_all(out.join(VENDOR)).context("cannot remove `vendor`")?;
    }
    for path in old.iter().filter(|path| !handout.tree.0.contains_key(*path)) {
        fs::remove_file(out.join(path)).with_context(|| format!("cannot remove `{path}`"))?;
        format::remove_empty_folders(out, path);
    }
    let paths = handout.tree.0.keys().map(String::as_str).filter(|path| *path != Handout::FILE);
    for path in paths.chain([Handout::FILE]) {
        handout.tree.write_file(out, path)?;
    }

    if target.vendor {
        vendor(out)?;
    }
    if let Some(archive) = archive {
        let mut files = Tree::read(out, &|path| matches!(path, ".git" | "target"))?;
        files.0.retain(|path, _| handout.tree.0.contains_key(path) || path.starts_with("vendor/"));
        let bytes = crate::archive::tar_gz(&files, &root)?;
        output::write(archive, &bytes).with_context(|| format!("cannot write `{}`", archive.display()))?;
    }
    Ok(())
}

/// Returns the files of an older handout in a folder, without its dependencies, its git history and what was built in it.
///
/// # Errors
///
/// The folder has anything else but the `archive`, which would be lost or published.
fn older_files(out: &Path, new: &Tree, archive: Option<&Path>) -> Result<Vec<String>> {
    // Until then, a path such as `missing/..` would seem to be empty.
    fs::create_dir_all(out).with_context(|| format!("cannot create `{}`", out.display()))?;
    let old = Handout::read(out).ok();
    let unreadable = || format!("cannot read `{}`", out.display());
    let archive = archive.and_then(|archive| archive.canonicalize().ok());
    let may_stay = |place: &Path| {
        output::is_bookkeeping(place) || archive.is_some() && place.canonicalize().ok() == archive
    };

    let mut ours = Vec::new();
    let mut others = edits_of_vendored(out).with_context(unreadable)?;
    let skip = |path: &str| matches!(path, ".git" | "target" | VENDOR);
    for path in paths_below(out, &skip).with_context(unreadable)? {
        let place = out.join(&path);
        let is_listed =
            |old: &Handout| old.course_files.contains_key(&path) || old.student_files.contains_key(&path);
        let is_generated = |bytes: &[u8]| {
            new.0.get(&path).is_some_and(|file| file.bytes == bytes)
                || old.as_ref().is_some_and(|old| path == Handout::FILE || old.is_untouched(&path, bytes))
        };

        let is_part = new.0.contains_key(&path) || old.as_ref().is_some_and(is_listed);
        if is_part && output::is_replaceable(&place, is_generated)? {
            ours.push(path);
        } else if is_part || !may_stay(&place) {
            others.push(path);
        }
    }

    let folder = out.display();
    match old {
        _ if others.is_empty() => Ok(ours),
        None => bail!("`{folder}` holds files and no handout; give an empty folder with `--out`"),
        Some(old) if others.iter().any(|path| old.student_files.contains_key(path)) => bail!(
            "`{folder}` looks like a student's copy; bring it to a new version with `cargo lab update` there. Changed: {}",
            listed(others)
        ),
        Some(_) => bail!(
            "`{folder}` has files that were added or changed by hand: {}; move them away, or give an empty folder with `--out`",
            listed(others)
        ),
    }
}

/// Reads a handout from a folder, as it was before its dependencies were vendored.
pub(crate) fn read_handout(folder: &Path) -> Result<Tree> {
    let mut tree = Tree::read(folder, &|path| matches!(path, "target" | ".git" | "vendor"))?.decoded()?;
    for (path, file) in &mut tree.0 {
        file.bytes.truncate(without_vendored(path, &file.bytes).len());
    }
    Ok(tree)
}

/// Puts the sources of all dependencies into a handout in a folder, so that nothing is downloaded to build it.
///
/// # Errors
///
/// Cargo has them neither in its cache nor from the network.
pub(crate) fn vendor(out: &Path) -> Result<()> {
    let done = Cargo::new(out).run(&["vendor", "--locked", "--versioned-dirs", "vendor"])?;
    if !done.success() {
        bail!("cannot vendor the dependencies:\n{}", done.stderr_tail(20));
    }
    // A workspace without dependencies.
    fs::create_dir_all(out.join("vendor")).context("cannot make the folder `vendor`")?;
    let path = out.join(".cargo/config.toml");
    let before = fs::read_to_string(&path).unwrap_or_default();
    let settings = String::from_utf8_lossy(&done.stdout);
    output::replace(&path, (before + VENDORED + &settings).as_bytes())
        .context("cannot write `.cargo/config.toml`")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::fixture;
    use crate::labs::Labs;

    #[test]
    fn a_handout_has_the_skeleton_and_nothing_else() {
        let source = fixture::course();
        let handout = build(source.path(), &Selection::default()).unwrap();
        let files: Vec<&str> = handout.tree.0.keys().map(String::as_str).collect();
        insta::assert_snapshot!(files.join("\n"), @"
        .cargo/config.toml
        .gitattributes
        .handout-originals.tar.gz
        CHANGES.md
        Cargo.lock
        Cargo.toml
        HANDOUT.json
        README.md
        framework/Cargo.toml
        framework/src/lib.rs
        labs/echo/Cargo.toml
        labs/echo/README.md
        labs/echo/src/lib.rs
        labs/echo/src/server.rs
        labs/echo/src/tally.rs
        rust-toolchain.toml
        rustfmt.toml
        tests/echo.rs
        tests/support/Cargo.toml
        tests/support/src/lib.rs
        visualizer/Cargo.toml
        visualizer/src/main.rs
        ");
        let students: Vec<&str> = handout.description.student_files.keys().map(String::as_str).collect();
        assert_eq!(students, ["labs/echo/src/lib.rs", "labs/echo/src/server.rs", "labs/echo/src/tally.rs"]);
        assert_eq!(handout.left_out["labs/echo/src/secret.rs"], "a `SOLUTION FILE`");
        let server = handout.tree.text("labs/echo/src/server.rs").unwrap();
        assert_eq!(server, handout.source.text("labs/echo/src/server.stub.rs").unwrap());
        let again = build(source.path(), &Selection::default()).unwrap();
        assert_eq!(again.tree, handout.tree);
    }

    #[test]
    fn a_handout_is_the_same_handout_when_its_dependencies_are_in_it() {
        let source = fixture::course();
        let handout = build(source.path(), &Selection::default()).unwrap();
        let dir = tempfile::tempdir().unwrap();
        write(&handout, &Target { out: dir.path().to_owned(), vendor: true, archive: None }).unwrap();
        assert!(fs::read_to_string(dir.path().join(".cargo/config.toml")).unwrap().contains(VENDORED));
        assert_eq!(handout.description.changed_course_files(dir.path()), Vec::<String>::new());
        assert_eq!(read_handout(dir.path()).unwrap(), handout.tree);
    }

    #[test]
    fn students_compile_with_the_flags_of_the_repository() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
        let flags = |path: &str| {
            let text = fs::read_to_string(folder.join(path)).unwrap();
            let at = text.find("[target.").unwrap();
            text[at..].to_owned()
        };
        assert_eq!(flags("template/.cargo/config.toml"), flags("../.cargo/config.toml"));
    }

    #[test]
    fn no_check_of_a_new_handout_compiles_lab_3_over_another_store() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let handout = build(root, &Selection::default()).unwrap();
        let built_on = |tree: &Tree| {
            let choices = tree.0.iter().filter_map(|(path, file)| Choice::of(path, &file.bytes));
            Vec::from_iter(choices.map(|choice| choice.current().to_owned()))
        };
        assert_eq!(built_on(&handout.tree), ["ideal", "ideal"]);
        assert_eq!(built_on(&crate::reference::solved(&handout).unwrap()), ["raft", "raft"]);
        let needed =
            Labs::read(&handout.tree).unwrap().with_prerequisites(&["shardedstore".to_owned()].into());
        assert!(needed.unwrap().contains("raft"));

        let workspace = manifest::parse(&handout.tree, "Cargo.toml").unwrap();
        assert!(!workspace["workspace"]["default-members"].to_string().contains("labs/etcd/raft"));
        // The editor would otherwise read a student's Raft as part of that package.
        let etcd = manifest::parse(&handout.tree, "labs/etcd/raft/Cargo.toml").unwrap();
        assert!(etcd["dev-dependencies"].get("raft").is_some());
    }

    #[test]
    fn no_selection_of_the_course_seems_to_leak() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let select = |lab: &str, parts: Option<&str>| Selection {
            labs: Some([lab.to_owned()].into()),
            parts: parts.map(|parts| parts.parse().unwrap()),
        };
        let labs = Labs::read(&read_source(root).unwrap()).unwrap().names();
        for selection in labs.iter().map(|lab| select(lab, None)).chain([select("raft", Some("2"))]) {
            assert_eq!(build(root, &selection).unwrap().leaks(root), [""; 0], "{selection:?}");
        }
    }

    #[test]
    fn the_students_workflow_tests_the_labs() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let handout = build(root, &Selection::default()).unwrap().tree;
        let workflow = handout.text(".github/workflows/labs.yml").unwrap();
        let mut words = workflow.split_whitespace();
        let mut left_out = BTreeSet::new();
        while words.any(|word| word == "--exclude") {
            left_out.extend(words.next().map(|word| word.trim_matches('\'')));
        }
        let mut libraries = BTreeSet::new();
        for folder in manifest::packages(&handout).unwrap() {
            let text = handout.text(&format!("{folder}/Cargo.toml")).unwrap();
            let name = text.split("name = \"").nth(1).and_then(|rest| rest.split('"').next()).unwrap();
            if !folder.starts_with("labs/") || folder.starts_with("labs/etcd") {
                let patterns = ["everyorder-*", "etcd*"];
                let pattern =
                    patterns.into_iter().find(|pattern| name.starts_with(pattern.trim_end_matches('*')));
                libraries.insert(pattern.unwrap_or(name));
            }
        }
        assert_eq!(left_out, libraries);
    }

    #[test]
    fn all_marker_errors_are_reported_at_once() {
        let source = fixture::course();
        fs::write(source.path().join("labs/echo/src/a.rs"), "// BEGIN SOLUTION\n").unwrap();
        fs::write(source.path().join("labs/echo/src/b.rs"), "// STUB:x\n").unwrap();
        fs::write(source.path().join("labs/echo/src/c.stub.rs"), "").unwrap();
        fs::write(source.path().join("labs/echo/src/tally.stub.rs"), "").unwrap();
        let error = build(source.path(), &Selection::default()).unwrap_err().to_string();
        let places: Vec<&str> = error.lines().filter_map(|line| line.split(": ").next()).collect();
        let expected =
            ["c.stub.rs", "a.rs:1", "b.rs:1", "tally.rs:1"].map(|file| format!("labs/echo/src/{file}"));
        assert_eq!(places, expected);
    }

    #[test]
    fn an_older_handout_is_replaced_and_other_folders_are_not() {
        let source = fixture::course();
        let handout = build(source.path(), &Selection::default()).unwrap();
        let dir = tempfile::tempdir().unwrap();
        let target = Target { out: dir.path().join("out"), vendor: false, archive: None };
        write(&handout, &target).unwrap();
        fs::create_dir(target.out.join(".git")).unwrap();
        fs::remove_file(source.path().join("labs/echo/README.md")).unwrap();
        let handout = build(source.path(), &Selection::default()).unwrap();
        write(&handout, &target).unwrap();
        assert!(target.out.join(".git").exists() && !target.out.join("labs/echo/README.md").exists());

        fs::write(target.out.join("labs/echo/src/server.rs"), "// my work").unwrap();
        let error = write(&handout, &target).unwrap_err().to_string();
        assert!(error.contains("looks like a student's copy"), "{error}");

        fs::create_dir(dir.path().join("home")).unwrap();
        fs::write(dir.path().join("home/thesis.tex"), "").unwrap();
        let home = Target { out: dir.path().join("home"), ..target };
        let error = write(&handout, &home).unwrap_err().to_string();
        assert!(error.contains("holds files and no handout"), "{error}");
    }

    #[test]
    fn the_encoding_of_the_repository_changes_nothing() {
        let source = fixture::course();
        let handout = build(source.path(), &Selection::default()).unwrap();
        for path in ["handout/VERSION", "Cargo.toml", "labs/echo/src/tally.rs", "labs/echo/src/secret.rs"] {
            let text = format!("\u{feff}{}", handout.source.text(path).unwrap().replace('\n', "\r\n"));
            fs::write(
                source.path().join(path),
                Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)),
            )
            .unwrap();
        }
        assert_eq!(build(source.path(), &Selection::default()).unwrap().tree, handout.tree);
        fs::write(source.path().join("handout/VERSION"), "\n").unwrap();
        assert!(
            build(source.path(), &Selection::default()).unwrap_err().to_string().contains("must be one line")
        );
    }

    /// UTF-16 without a mark is valid UTF-8, in which no marker would be found.
    #[test]
    fn a_source_in_another_encoding_is_refused() {
        let source = fixture::course();
        let path = source.path().join("labs/echo/src/tally.rs");
        let text = fs::read_to_string(&path).unwrap();
        let unmarked = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [unmarked, [text.as_bytes(), b"// Zo\xeb\n"].concat()] {
            fs::write(&path, bytes).unwrap();
            let error = format!("{:#}", build(source.path(), &Selection::default()).unwrap_err());
            assert_eq!(error, "cannot read `labs/echo/src/tally.rs`: it is not UTF-8; save it as UTF-8");
        }
    }
}
