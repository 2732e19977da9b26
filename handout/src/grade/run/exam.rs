//! The exam that all submissions are graded on: a clean handout, hidden tests, and the suites of both.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};
use format::{Files, GradedTree, Handout, lab_of};

use crate::console::note;
use crate::generate;
use crate::grade::folder::Folder;
use crate::grade::intake::Course;
use crate::grade::settings::Settings;
use crate::labs::Labs;
use crate::manifest::{self, Suite};
use crate::sandbox::Backend;
use crate::tree::{File, Tree};

/// The grading folder's copies, which serve if the originals are gone.
pub(crate) const HANDOUT: &str = "handout";
const HIDDEN: &str = "hidden";

/// See the module.
#[derive(Debug)]
pub(crate) struct Exam {
    /// The files of the handout.
    pub(crate) tree: Tree,
    pub(crate) handout: Handout,
    /// The files that are laid over it once a submission is compiled.
    pub(crate) hidden: Option<Tree>,
    hidden_folder: Option<PathBuf>,
    /// The suites to run.
    pub(crate) suites: Vec<Suite>,
    /// The suites that students have.
    pub(crate) public: Vec<Suite>,
    labs: Labs,
}

impl Exam {
    /// Reads the exam of a grading folder, unless its handout or its hidden tests are nowhere.
    pub(crate) fn find(settings: &Settings, folder: &Folder) -> Result<Option<Self>> {
        let place = |named: &Option<PathBuf>, copy| {
            named.clone().into_iter().chain([folder.stored(copy)]).find(|path| path.exists())
        };
        let hidden = settings.hidden.as_ref().and_then(|_| place(&settings.hidden, HIDDEN));
        let handout =
            place(&settings.handout, HANDOUT).filter(|_| hidden.is_some() == settings.hidden.is_some());

        let suites = settings.suites.as_deref().unwrap_or_default();
        handout.map(|handout| Self::read(&handout, hidden.as_deref(), suites)).transpose()
    }

    /// Reads a handout, with the suites that are named or else the usual ones.
    ///
    /// # Errors
    ///
    /// The handout is not clean; a suite is unknown; none is named, and several labs have some.
    pub(crate) fn read(handout: &Path, hidden_folder: Option<&Path>, suites: &[String]) -> Result<Self> {
        let (tree, handout) = clean(handout)?;
        let mut exam = Self {
            hidden: hidden_folder.map(|folder| hidden(folder, &handout)).transpose()?,
            hidden_folder: hidden_folder.map(Path::to_owned),
            suites: Vec::new(),
            public: manifest::suites(&tree)?,
            labs: Labs::read(&tree)?,
            tree,
            handout,
        };
        exam.suites = chosen(manifest::suites(&exam.with_hidden(&exam.tree))?, suites)?;
        Ok(exam)
    }

    /// Copies it into a grading folder.
    pub(crate) fn keep(&self, folder: &Folder) -> Result<()> {
        self.tree.sync(&folder.stored(HANDOUT), &|_| false)?;
        self.hidden.iter().try_for_each(|hidden| hidden.sync(&folder.stored(HIDDEN), &|_| false))
    }

    /// Checks that no submission can read the hidden tests in a sandbox of this kind.
    pub(crate) fn check_secrecy(&self, backend: &Backend) -> Result<()> {
        let Some(folder) = &self.hidden_folder else { return Ok(()) };
        let is_closed =
            |folder: &Path| folder.metadata().is_ok_and(|data| data.permissions().mode() & 0o007 == 0);
        ensure!(
            backend.isolates() || backend.may_choose_user() && folder.ancestors().any(is_closed),
            "hidden tests need a sandbox: here a submission could read them; install bubblewrap, or as root close `{}` to all \
             others (`chmod go= …`)",
            folder.display()
        );
        Ok(())
    }

    /// Returns a hash of the files that decide a suite's results: those that decide on points, except what only other suites use.
    /// That includes the skeletons, since one is graded in place of a missing file.
    pub(crate) fn suite_hash(&self, suite: &Suite) -> Result<String> {
        let whole = self.with_hidden(&self.tree);
        let own = self.labs.entry_of_tests(&suite.source);
        let sources = whole.0.iter().filter(|(path, _)| self.labs.entry_of_tests(path) == own);
        let code = String::from_iter(sources.map(|(_, file)| host::decode(&file.bytes)));

        let of_own_lab = self.labs.needs(&lab_of(&suite.folder).map(str::to_owned).into_iter().collect());
        let mut others = &self.labs.needs(&self.labs.names()) - &of_own_lab;
        others.extend(
            manifest::suites(&whole)?
                .iter()
                .filter_map(|other| self.labs.entry_of_tests(&other.source))
                .map(str::to_owned),
        );
        others.retain(|entry| {
            let name = entry.rsplit('/').next().unwrap_or(entry);
            let uses =
                [format!("mod {name};"), format!("{name}/"), format!("{name}.rs\""), format!("use {name}::")];
            Some(&**entry) != own && !uses.iter().any(|text| code.contains(text))
        });

        let matters = |path: &str| {
            let is_of_others = self.labs.entry_of_tests(path).is_some_and(|entry| others.contains(entry));
            self.handout.is_graded(path) && path != Handout::FILE && !is_of_others
        };
        let hashes = [&self.tree, &whole].map(|tree| {
            let files = tree.0.iter().filter(|(path, _)| matters(path));
            format::hash_files(files.map(|(path, file)| (path.as_str(), &*file.bytes, false)))
        });
        Ok(format::hash(hashes.concat().as_bytes()))
    }

    /// Returns the workspace to grade: the clean handout with a student's files in it.
    pub(crate) fn with_work(&self, files: &Files) -> Tree {
        let mut tree = self.tree.clone();
        GradedTree::new(&self.handout, &self.files(), files)
            .apply(&mut tree.0, |bytes| File { bytes, executable: false });
        tree
    }

    fn files(&self) -> Files {
        self.tree.0.iter().map(|(path, file)| (path.clone(), file.bytes.clone())).collect()
    }

    /// Returns the handout as uploads are compared with it.
    pub(crate) fn course(&self) -> Result<Course> {
        let graded =
            self.suites.iter().filter_map(|suite| lab_of(&suite.folder)).map(str::to_owned).collect();
        Ok(Course {
            handout: self.handout.clone(),
            files: self.files(),
            needed: self.labs.with_prerequisites(&graded)?,
            optional: self
                .handout
                .student_files
                .keys()
                .filter(|path| self.is_optional(path))
                .cloned()
                .collect(),
            graded,
        })
    }

    /// Returns whether all stubs of a skeleton are for optional suites that are not graded, as in `todo!("part 9: …")`.
    fn is_optional(&self, path: &str) -> bool {
        let text = self.tree.text(path).unwrap_or_default();
        let squeezed = text.replace(char::is_whitespace, "");
        let skipped = self.public.iter().filter(|suite| {
            suite.is_optional && !self.suites.contains(suite) && lab_of(&suite.folder) == lab_of(path)
        });
        let theirs: usize =
            skipped.map(|suite| squeezed.matches(&format!("todo!(\"{}:", suite.name)).count()).sum();
        theirs > 0 && theirs == format::stubs(text.as_bytes())
    }

    /// Returns the names of all packages that may hold students' code.
    pub(crate) fn packages(&self) -> Vec<String> {
        let of_labs = self.labs.packages.iter().filter(|(folder, _)| lab_of(folder).is_some());
        of_labs.map(|(_, package)| package.name.clone()).collect()
    }

    /// Returns the names of the packages in `tests/` that depend on a lab. They may hold hidden tests, and instances of students' code.
    pub(crate) fn kits(&self) -> Vec<String> {
        let is_kit = |folder: &str| {
            folder.starts_with("tests/")
                && self.labs.with_dependencies([folder]).into_iter().any(|needed| lab_of(needed).is_some())
        };
        let kits = self.labs.packages.iter().filter(|(folder, _)| is_kit(folder));
        kits.map(|(_, package)| package.name.clone()).collect()
    }

    pub(crate) fn has_package(&self, name: &str) -> bool {
        self.labs.packages.values().any(|package| package.name == name)
    }

    /// Returns whether there are hidden tests.
    pub(crate) fn hides(&self) -> bool {
        self.hidden.is_some()
    }

    /// Returns a hash of the hidden tests.
    pub(crate) fn hidden_hash(&self) -> Option<String> {
        self.hidden.as_ref().map(Tree::hash)
    }

    /// Returns a workspace with the hidden tests in it.
    pub(crate) fn with_hidden(&self, workspace: &Tree) -> Tree {
        let mut tree = workspace.clone();
        tree.0.extend(self.hidden.iter().flat_map(|hidden| hidden.0.clone()));
        tree
    }
}

/// Reads a handout, if all its files are as they were made.
fn clean(folder: &Path) -> Result<(Tree, Handout)> {
    let handout = Handout::read(folder)?;
    let changed = [handout.changed_student_files(folder), handout.changed_course_files(folder)].concat();
    if let Some(changed) = changed.first() {
        bail!("`{changed}` in `{}` was changed; grade on a clean handout", folder.display());
    }
    Ok((generate::read_handout(folder)?, handout))
}

fn hidden(folder: &Path, handout: &Handout) -> Result<Tree> {
    let hidden = Tree::read(folder, &|path| path.starts_with("target/"))?;
    ensure!(!hidden.0.is_empty(), "no hidden tests in `{}`", folder.display());
    if let Some((path, place)) = hidden.0.keys().find_map(|path| Some((path, new_place(path, handout)?))) {
        bail!(
            "the hidden file `{path}` would have no effect: this handout has that crate in `{place}`; move the file there"
        );
    }
    if let Some(path) = hidden.0.keys().find(|path| handout.may_be_students(path)) {
        bail!("`{path}` among the hidden tests is a student's file");
    }
    Ok(hidden)
}

/// Returns the suites that are named; if no name is given, the required ones, or all if there are none.
fn chosen(all: Vec<Suite>, names: &[String]) -> Result<Vec<Suite>> {
    if let Some(unknown) = names.iter().find(|name| !all.iter().any(|suite| suite.name == **name)) {
        let known: Vec<&str> = all.iter().map(|suite| suite.name.as_str()).collect();
        bail!("unknown suite `{unknown}`; there are {}", known.join(", "));
    }
    if all.is_empty() {
        bail!("the handout has no suites to grade with");
    }
    if names.is_empty() && all.iter().all(|suite| suite.is_optional) {
        return Ok(all);
    }
    let is_chosen = |suite: &Suite| names.contains(&suite.name) || names.is_empty() && !suite.is_optional;
    let (chosen, others): (Vec<_>, Vec<_>) = all.into_iter().partition(is_chosen);

    let labs = BTreeSet::from_iter(chosen.iter().filter_map(|suite| lab_of(&suite.folder)));
    let all = Vec::from_iter(chosen.iter().map(|suite| suite.name.as_str())).join(",");
    ensure!(
        !names.is_empty() || labs.len() < 2,
        "the handout has {} labs; choose what counts with `--suites`, among {all}",
        labs.len()
    );
    for suite in others.iter().filter(|_| names.is_empty()) {
        note(format!("`{}` is optional, and is graded only if `--suites` names it", suite.name));
    }
    Ok(chosen)
}

/// Returns the folder in which a handout has the harness or the kit that earlier handouts had at a path.
fn new_place(path: &str, handout: &Handout) -> Option<String> {
    let (name, inside) = path.strip_prefix("tests/")?.split_once('/')?;
    let place = if name == "support" { "tests/testkit".to_owned() } else { format!("tests/kits/{name}") };
    let has_crate = |folder: &str| handout.course_files.contains_key(&format!("{folder}/Cargo.toml"));

    (inside.starts_with("src/") && has_crate(&place) && !has_crate(&format!("tests/{name}"))).then_some(place)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_of_an_optional_part_counts_only_if_that_is_graded() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let made = generate::build(source, &format::Selection::default()).unwrap();
        let (public, labs) = (manifest::suites(&made.tree).unwrap(), Labs::read(&made.tree).unwrap());
        let suites = chosen(public.clone(), &["part8".to_owned()]).unwrap();
        let (tree, handout) = (made.tree, made.description);
        let mut exam = Exam { tree, handout, hidden: None, hidden_folder: None, suites, public, labs };
        assert_eq!(Vec::from_iter(exam.course().unwrap().optional), ["labs/raft/src/lease_server.rs"]);
        exam.suites.clone_from(&exam.public);
        assert!(exam.course().unwrap().optional.is_empty());
    }

    #[test]
    fn a_hidden_file_of_a_moved_crate_is_recognized() {
        let with_crates = |folders: [&str; 2]| Handout {
            course_files: folders.map(|folder| (format!("tests/{folder}/Cargo.toml"), String::new())).into(),
            ..Handout::default()
        };
        let (old, new) = (with_crates(["support", "raftkit"]), with_crates(["testkit", "kits/raftkit"]));

        for (path, expected) in [
            ("tests/support/src/judge.rs", Some("tests/testkit")),
            ("tests/raftkit/src/lib.rs", Some("tests/kits/raftkit")),
            ("tests/kits/raftkit/src/lib.rs", None),
            ("tests/support/mod.rs", None),
            ("tests/part3/more.rs", None),
        ] {
            assert_eq!(new_place(path, &new).as_deref(), expected, "{path}");
            assert_eq!(new_place(path, &old), None, "{path}");
        }
    }

    #[test]
    fn a_fix_changes_the_hashes_of_the_suites_that_use_its_file() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let selection =
            format::Selection { labs: Some(["raft".to_owned()].into()), parts: "2-3".parse().ok() };
        let made = generate::build(source, &selection).unwrap();
        let (public, labs) = (manifest::suites(&made.tree).unwrap(), Labs::read(&made.tree).unwrap());
        let (tree, handout) = (made.tree, made.description);
        let mut exam =
            Exam { tree, handout, hidden: None, hidden_folder: None, suites: public.clone(), public, labs };
        let hashes =
            |exam: &Exam| Vec::from_iter(exam.suites.iter().map(|suite| exam.suite_hash(suite).unwrap()));

        for (path, expected) in [
            ("tests/part3/figure8.rs", "part3"),
            ("tests/part2.rs", "part2"),
            ("tests/kits/raftkit/src/lib.rs", "part2 part3"),
            ("tests/testkit/src/lib.rs", "clientserver part2 part3"),
            ("search/src/lib.rs", "clientserver part2 part3"),
            ("labs/raft/src/client.rs", "clientserver part2 part3"),
            ("visualizer/trace/src/explainer/mod.rs", "clientserver part2 part3"),
            ("visualizer/src/lib.rs", ""),
            ("labs/raft/README.md", ""),
            ("HANDOUT.json", ""),
        ] {
            let before = hashes(&exam);
            exam.tree.0.get_mut(path).unwrap().bytes.push(b'\n');
            let after = hashes(&exam);
            let changed =
                (0..before.len()).filter(|at| before[*at] != after[*at]).map(|at| &*exam.suites[at].name);
            assert_eq!(Vec::from_iter(changed).join(" "), expected, "{path}");
        }
    }

    #[test]
    fn an_optional_suite_is_graded_only_if_it_is_named() {
        let source = generate::read_source(Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()).unwrap();
        let mut all = manifest::suites(&source).unwrap();
        assert!(chosen(all.clone(), &[]).unwrap_err().to_string().contains("`--suites`"));

        all.retain(|suite| suite.folder == "labs/raft");
        let left_out = |names: &[String]| -> Vec<String> {
            let graded = chosen(all.clone(), names).unwrap();
            all.iter().filter(|suite| !graded.contains(suite)).map(|suite| suite.name.clone()).collect()
        };
        assert_eq!(left_out(&[]), ["part9"]);
        assert!(left_out(&Vec::from_iter(all.iter().map(|suite| suite.name.clone()))).is_empty());
    }
}
