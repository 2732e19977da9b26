//! The exam that all submissions are graded on: a clean handout, hidden tests, and the suites of both.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::{Result, bail};
use format::{Handout, lab_of};

use crate::console::note;
use crate::generate;
use crate::grade::intake::Course;
use crate::grade::options::Options;
use crate::labs::Labs;
use crate::manifest::{self, Suite};
use crate::sandbox::{Backend, jail};
use crate::tree::Tree;

/// See the module.
#[derive(Debug)]
pub(crate) struct Exam {
    /// The files of the handout.
    pub(crate) tree: Tree,
    pub(crate) handout: Handout,
    /// The files that are laid over it once a submission is compiled.
    hidden: Option<Tree>,
    /// The suites to run.
    pub(crate) suites: Vec<Suite>,
    /// The suites that students have.
    pub(crate) public: Vec<Suite>,
    pub(crate) backend: Backend,
    labs: Labs,
}

impl Exam {
    /// Reads it.
    ///
    /// # Errors
    ///
    /// The handout is not clean; a submission could read the hidden tests; a suite is unknown.
    pub(crate) fn read(options: &Options) -> Result<Self> {
        jail::close_memory()?;
        let backend = Backend::named(&options.conditions.isolation)?;
        note(format!("isolation: {}", backend.describe()));

        let (tree, handout) = match &options.handout {
            Some(folder) => clean(folder)?,
            None => {
                let made = generate::build(&options.source, &options.selection)?;
                (made.tree, made.description)
            }
        };
        let hidden =
            options.hidden.as_deref().map(|folder| hidden(folder, &handout, &backend)).transpose()?;
        let public = manifest::suites(&tree)?;
        let labs = Labs::read(&tree)?;
        let mut exam = Self { labs, backend, tree, handout, hidden, suites: Vec::new(), public };
        exam.suites = chosen(manifest::suites(&exam.with_hidden(&exam.tree))?, &options.suites)?;
        Ok(exam)
    }

    /// Adds further suites to run, as far as it has them.
    pub(crate) fn include(&mut self, is_wanted: impl Fn(&str) -> bool) -> Result<()> {
        let mut all = manifest::suites(&self.with_hidden(&self.tree))?;
        all.retain(|suite| self.suites.contains(suite) || is_wanted(&suite.name));
        self.suites = all;
        Ok(())
    }

    /// Chooses the suites of a grading that is continued, unless it lacks one of them.
    pub(crate) fn continue_with(&mut self, names: &[String]) -> Result<()> {
        if let Ok(suites) = chosen(manifest::suites(&self.with_hidden(&self.tree))?, names) {
            self.suites = suites;
        }
        Ok(())
    }

    /// Returns the handout as uploads are compared with it.
    pub(crate) fn course(&self) -> Result<Course> {
        let graded =
            self.suites.iter().filter_map(|suite| lab_of(&suite.folder)).map(str::to_owned).collect();
        let files = self.tree.0.iter().map(|(path, file)| (path.clone(), file.bytes.clone())).collect();
        Ok(Course {
            handout: self.handout.clone(),
            files,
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

/// Returns a warning for a grading without `--suites`, if several labs count in it.
pub(crate) fn several_labs(suites: &[Suite]) -> Option<String> {
    let counted = || suites.iter().filter(|suite| !suite.is_optional);
    let labs = BTreeSet::from_iter(counted().filter_map(|suite| lab_of(&suite.folder)));
    let names = Vec::from_iter(counted().map(|suite| suite.name.as_str())).join(",");

    (labs.len() > 1)
        .then(|| format!("{} labs count toward this one grade; `--suites` chooses among {names}", labs.len()))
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

/// Reads hidden tests, if no submission can read them here.
fn hidden(folder: &Path, handout: &Handout, backend: &Backend) -> Result<Tree> {
    let hidden = Tree::read(folder, &|path| path.starts_with("target/"))?;
    let is_closed = folder.metadata()?.permissions().mode() & 0o077 == 0;
    if !(backend.isolates() || backend.may_choose_user() && is_closed) {
        bail!(
            "hidden tests need a sandbox: here a submission could read them; install bubblewrap, or as root close `{}` to all \
             others (`chmod go= …`)",
            folder.display()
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
    for suite in others.iter().filter(|_| names.is_empty()) {
        note(format!("`{}` is optional, and is graded only if `--suites` names it", suite.name));
    }
    Ok(chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_of_an_optional_part_counts_only_if_that_is_graded() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let made = generate::build(source, &format::Selection::default()).unwrap();
        let (public, labs) = (manifest::suites(&made.tree).unwrap(), Labs::read(&made.tree).unwrap());
        let suites = chosen(public.clone(), &[]).unwrap();
        let mut exam = Exam {
            tree: made.tree,
            handout: made.description,
            hidden: None,
            suites,
            public,
            labs,
            backend: Backend::LimitsOnly,
        };
        assert_eq!(Vec::from_iter(exam.course().unwrap().optional), ["labs/raft/src/lease_server.rs"]);
        exam.suites.clone_from(&exam.public);
        assert!(exam.course().unwrap().optional.is_empty());
    }

    #[test]
    fn an_optional_suite_is_graded_only_if_it_is_named() {
        let source = generate::read_source(Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()).unwrap();
        let all = manifest::suites(&source).unwrap();
        let left_out = |names: &[String]| -> Vec<String> {
            let graded = chosen(all.clone(), names).unwrap();
            all.iter().filter(|suite| !graded.contains(suite)).map(|suite| suite.name.clone()).collect()
        };
        assert_eq!(left_out(&[]), ["part9"]);
        assert!(left_out(&Vec::from_iter(all.iter().map(|suite| suite.name.clone()))).is_empty());
    }
}
