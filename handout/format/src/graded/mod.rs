//! Builds the graded tree: a clean handout with a student's work in it. `cargo lab submit` compiles this tree and
//! `cargo handout grade` grades it, so the two cannot disagree.

pub(crate) mod modules;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use crate::choice::Choice;
use crate::handout::Handout;
use crate::hash::hash_files;

pub use modules::{declared_modules, other_layout};

/// Files by their paths in a handout, with `/` between folders.
pub type Files = BTreeMap<String, Vec<u8>>;

/// The difference between a clean handout and the tree that is graded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GradedTree {
    /// The student's files that have an effect. They alone give the same tree again.
    pub taken: Files,
    /// Files that are added to the handout or replace its own.
    pub written: Files,
    /// Skeletons that are removed because their module moved.
    pub removed: BTreeSet<String>,
    /// Changed or new files that are not graded.
    pub ignored: Vec<String>,
    /// Students' files that were not handed in; their skeletons are graded.
    pub missing: Vec<String>,
    /// Students' files that are unchanged and still have a `todo!`.
    pub untouched: Vec<String>,
    /// The labs in which the student has written something.
    pub labs: BTreeSet<String>,
    /// Adjustments that the student should know of.
    pub notes: Vec<String>,
    /// Guesses that a person should check.
    pub doubts: Vec<String>,
}

/// Returns the lab that a path belongs to.
pub fn lab_of(path: &str) -> Option<&str> {
    path.strip_prefix("labs/")?.split('/').next()
}

/// Returns the number of `todo!`s in a source file.
pub fn stubs(source: &[u8]) -> usize {
    modules::code(source).matches("todo!(").count()
}

impl GradedTree {
    /// Lays the files of a student's copy over `course`, the files of the clean handout.
    ///
    /// Of a file of the course, only two things are taken: declarations of the student's own modules, and a [`Choice`].
    pub fn new(handout: &Handout, course: &Files, copy: &Files) -> Self {
        let mut tree = Self::default();
        let copy = modules::respelled(course, copy, &mut tree.notes);
        for (path, bytes) in copy.iter().filter(|(path, _)| handout.may_be_students(path) && is_plain(path)) {
            // Decoding changes the line ends, and with them the hash.
            let bytes = if str::from_utf8(bytes).is_ok() {
                bytes.clone()
            } else {
                host::decode(bytes).as_bytes().to_vec()
            };
            if !handout.is_skeleton(path, &bytes) {
                tree.labs.extend(lab_of(path).map(str::to_owned));
            }
            tree.taken.insert(path.clone(), bytes);
        }
        tree.written = tree.taken.clone();
        tree.account_for_skeletons(handout);
        tree.declare_modules(handout, course, &copy);
        tree.choose(handout, course, &copy);
        let is_ignored = |(path, bytes): &(&String, &Vec<u8>)| {
            let is_only_chosen =
                |given: Choice| given.labs().any(|lab| given.switched_to(lab) == host::decode(bytes));
            !tree.taken.contains_key(*path)
                && !handout.is_unchanged(path, bytes)
                && !course.get(*path).and_then(|given| Choice::of(path, given)).is_some_and(is_only_chosen)
        };
        tree.ignored.extend(copy.iter().filter(is_ignored).map(|(path, _)| path.clone()));
        tree
    }

    /// Returns the hash that identifies the submission.
    pub fn hash(&self) -> String {
        hash_files(self.taken.iter().map(|(path, bytes)| (path.as_str(), bytes.as_slice(), false)))
    }

    /// Turns the files of a clean handout into the graded ones. `file` makes an entry of some bytes.
    pub fn apply<F>(&self, files: &mut BTreeMap<String, F>, file: impl Fn(Vec<u8>) -> F) {
        files.extend(self.written.iter().map(|(path, bytes)| (path.clone(), file(bytes.clone()))));
        files.retain(|path, _| !self.removed.contains(path));
    }

    fn account_for_skeletons(&mut self, handout: &Handout) {
        for path in handout.student_files.keys() {
            let own = self.taken.get(path);
            if own.is_some_and(|bytes| !handout.is_skeleton(path, bytes)) {
                continue;
            }
            match own {
                _ if self.taken.contains_key(&other_layout(path)) => drop(self.removed.insert(path.clone())),
                None => self.missing.push(path.clone()),
                Some(bytes) if stubs(bytes) > 0 => self.untouched.push(path.clone()),
                Some(_) => {}
            }
        }
    }

    fn declare_modules(&mut self, handout: &Handout, course: &Files, copy: &Files) {
        let own = self.taken.clone();
        let undeclared = modules::undeclared(handout, course, copy, &own);
        for (path, original) in course {
            let in_lab = lab_of(path).is_some_and(|lab| self.labs.contains(lab));
            if !in_lab || !path.ends_with(".rs") || handout.may_be_students(path) {
                continue;
            }
            let changed = copy.get(path).filter(|bytes| !handout.is_unchanged(path, bytes));
            let lines = match changed {
                Some(changed) => modules::added(path, course, changed, &own),
                None => modules::inferred(path, course, &undeclared),
            };
            if !lines.is_empty() {
                self.notes
                    .push(format!("{path} is graded as the course wrote it, plus `{}`", lines.join(" ")));
                self.written.insert(path.clone(), modules::with_lines(original, &lines));
                self.taken.extend(changed.map(|bytes| (path.clone(), bytes.clone())));
            }
        }
    }

    fn choose(&mut self, handout: &Handout, course: &Files, copy: &Files) {
        for (path, original) in course {
            let Some(lab) = lab_of(path).filter(|lab| self.labs.contains(*lab)) else { continue };
            let graded = Choice::of(path, original).map(|given| given.as_graded());
            let Some(choice) = graded.and_then(|graded| Choice::of(path, graded.as_bytes())) else {
                continue;
            };
            let stated = copy.get(path).and_then(|bytes| choice.stated_in(bytes));
            let solved: Vec<&str> =
                choice.labs().filter(|lab| self.has_solved(lab, handout, course)).collect();
            let is_refused = stated == Some(Choice::IDEAL) && !choice.ideal_earns_points();
            let chosen = match (stated, solved.as_slice()) {
                (Some(stated), _) if stated != choice.current() && !is_refused => stated,
                (_, [only]) => only,
                _ => choice.current(),
            };
            if is_refused {
                self.notes.push(format!(
                    "{lab} is graded on {chosen}: the stand-in `ideal` earns no points in this course; \
                     `cargo lab choose {chosen}` runs your tests on the same"
                ));
            }
            let is_lacking = chosen != Choice::IDEAL && !handout.labs.iter().any(|lab| lab == chosen);
            let manifest = choice.switched_to(if is_lacking { choice.current() } else { chosen });
            if manifest.as_bytes() != original {
                self.written.insert(path.clone(), manifest.into_bytes());
            }
            if is_lacking {
                self.doubts.push(format!("{lab} is built on {chosen}, which this handout lacks"));
                continue;
            }

            if (stated.is_none() || is_refused) && solved.len() > 1 {
                let both = solved.join(" or ");
                self.doubts
                    .push(format!("it does not say whether {lab} is built on {both}; graded on {chosen}"));
            }
            if let Some(stated) = stated {
                self.taken.insert(path.clone(), choice.switched_to(stated).into_bytes());
            }
            if chosen != choice.current() && !is_refused {
                let why = if stated == Some(chosen) { "" } else { ", the only alternative that is written" };
                self.notes.push(format!("{lab} is built on {chosen}{why}"));
            }
        }
        self.notes.dedup();
        self.doubts.dedup();
    }

    /// Returns whether some `todo!` of a lab is gone. Hashes would not do: an older handout has other skeletons.
    fn has_solved(&self, lab: &str, handout: &Handout, course: &Files) -> bool {
        handout.student_files.keys().filter(|path| lab_of(path) == Some(lab)).any(|path| {
            let own = self.taken.get(&other_layout(path)).or_else(|| self.taken.get(path));
            own.zip(course.get(path)).is_some_and(|(own, skeleton)| stubs(own) < stubs(skeleton))
        })
    }
}

/// Returns whether a path can be written on any grader, and printed.
fn is_plain(path: &str) -> bool {
    path.len() < 256 && !path.contains(char::is_control) && !path.contains(".rs/")
}
