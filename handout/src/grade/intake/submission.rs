//! A submission: all uploads of a student or team, and the graded tree that they give.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use format::{Edition, Files, GradedTree, LastRun, lab_of, stubs};

use super::label::Label;
use super::layout::{self, Course, Project};
use super::node::Node;
use super::unpack::Kind;
use super::{commits, git};
use crate::console::listed;
use crate::grade::intake::origin::{Commit, Origin};

/// An entry of a download.
#[derive(Clone, Debug)]
pub(super) struct Upload {
    /// Its name there.
    pub(super) entry: String,
    pub(super) label: Label,
    pub(super) node: Node,
}

impl Upload {
    /// Returns whether it is a single file rather than a project. A damaged archive counts as a project.
    pub(super) fn is_loose(&self) -> bool {
        !self.node.is_folder() && Kind::of(&self.node).is_none() && !self.entry.ends_with(".zip")
    }
}

/// A submission, not yet read.
#[derive(Clone, Debug)]
pub(crate) struct Submission {
    /// Its name, which is also a plain file name.
    pub(crate) name: String,
    /// The origin of its latest upload.
    pub(crate) origin: Origin,
    /// The oldest first.
    uploads: Vec<Upload>,
}

/// One version of a submission's work: an attempt, or a commit.
#[derive(Debug)]
pub(crate) struct Found {
    pub(crate) origin: Origin,
    /// An older commit is read only once it may count.
    pub(crate) content: Option<Result<Content>>,
}

/// The part of a submission that is graded.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Content {
    pub(crate) tree: GradedTree,
    /// The origin of the latest upload that counts.
    pub(crate) origin: Origin,
    /// Remarks for its author and for teaching assistants.
    pub(crate) notes: Vec<String>,
    /// The notes that a person has to check.
    pub(crate) doubts: Vec<String>,
    /// The handout that its author had.
    pub(crate) edition: Option<Edition>,
    /// The runs that its author claims. They decide nothing.
    pub(crate) claimed: Vec<LastRun>,
}

impl Submission {
    pub(super) fn new(name: String, aliases: BTreeSet<String>, mut uploads: Vec<Upload>) -> Self {
        uploads.sort_by_key(|upload| upload.label.origin.order());
        let latest = uploads.last().map(|upload| upload.label.origin.clone()).unwrap_or_default();
        Self { name, origin: Origin { uploads: Vec::from_iter(aliases), ..latest }, uploads }
    }

    /// Returns the versions of its work.
    pub(crate) fn versions(&self, course: &Course) -> Vec<Found> {
        let latest = self.read(course);
        if let Some(commits) = self.commits(&latest, course) {
            return commits;
        }

        let found = |content: Result<Content>| Found {
            origin: content.as_ref().map_or(&self.origin, |content| &content.origin).clone(),
            content: Some(content),
        };
        self.attempts(course).map(Ok).chain([latest]).map(found).collect()
    }

    /// Returns its commits, if it is a clone that has nothing but those. One that came through a platform has that platform's time.
    fn commits(&self, checked_out: &Result<Content>, course: &Course) -> Option<Vec<Found>> {
        let [upload] = &self.uploads[..] else { return None };
        let is_from_platform = self.origin.at.is_some() || self.origin.submitter().is_some();
        let repository = git::folder(&upload.node).filter(|_| !is_from_platform)?.canonicalize().ok()?;
        let commits = commits::all(&repository).ok()?;

        let mut head = read_commit(commits.last()?, course);
        let hash = |content: &Result<Content>| content.as_ref().ok().map(|content| content.tree.hash());
        if checked_out.is_ok() && hash(&head) != hash(checked_out) {
            return None;
        }
        if let Some((head, doubt)) = head.as_mut().ok().zip(commits::unmerged_work(commits.last()?)) {
            head.remark(true, doubt);
        }

        let unread =
            |commit| Found { origin: Origin { commit: Some(commit), ..self.origin.clone() }, content: None };
        let mut found = Vec::from_iter(commits.into_iter().map(unread));
        found.last_mut()?.content = Some(head);
        Some(found)
    }

    /// Returns the work that it had before each later attempt.
    fn attempts(&self, course: &Course) -> impl Iterator<Item = Content> {
        let time = |at: usize| (&self.uploads[at].label.origin.at, self.uploads[at].label.origin.late);
        let ends = (1..self.uploads.len()).filter(move |end| time(end - 1) != time(*end));
        ends.filter_map(|end| {
            Self { uploads: self.uploads[..end].to_vec(), ..self.clone() }.read(course).ok()
        })
        .filter(|content| !content.tree.labs.is_empty())
    }

    /// Reads it and builds its graded tree.
    ///
    /// # Errors
    ///
    /// It cannot be read, or no file of it counts: in words for its author.
    pub(crate) fn read(&self, course: &Course) -> Result<Content> {
        self.read_over(&Files::new(), course)
    }

    /// Reads it as a correction of some `earlier` files.
    pub(crate) fn read_over(&self, earlier: &Files, course: &Course) -> Result<Content> {
        let (mut project, origin) = self.placed_like(earlier, course).project(course);
        if !earlier.is_empty() && !project.files.is_empty() {
            project.complete_from(earlier, course);
        }
        let tree = GradedTree::new(&course.handout, &course.files, &project.files);
        if tree.taken.is_empty() {
            let example =
                course.handout.student_files.keys().next().map_or("labs/…/src/….rs", String::as_str);
            let nothing = [format!("it has none of the files that students write, such as `{example}`")];
            bail!(
                if project.doubts.is_empty() {
                    [&nothing[..], &project.notes].concat()
                } else {
                    project.doubts
                }
                .join("; ")
            );
        }
        let mut content =
            Content { origin, notes: [&project.notes[..], &tree.notes].concat(), ..Content::default() };
        for doubt in project.doubts.iter().chain(&tree.doubts) {
            content.remark(true, doubt.clone());
        }
        content.report_files(&tree, course);
        content.edition = project.edition;
        if let Some(about) = project.about {
            if about.content != tree.hash() {
                content.remark(false, "changed after `cargo lab submit`".to_owned());
            }
            content.claimed = about.runs;
        }
        Ok(Content { tree, ..content })
    }

    /// Gives each single file that is not a skeleton the path of the one `earlier` file with its name.
    fn placed_like(&self, earlier: &Files, course: &Course) -> Self {
        let mut placed = self.clone();
        for name in placed.uploads.iter_mut().map(|upload| &mut upload.label.file) {
            let namesakes = Vec::from_iter(earlier.keys().filter(|path| path.ends_with(&format!("/{name}"))));
            if let [path] = namesakes[..]
                && !course.students_write(name)
            {
                name.clone_from(path);
            }
        }
        placed
    }

    /// Lays the uploads over each other. A later project replaces the labs that it has work in; a later file replaces its namesake.
    fn project(&self, course: &Course) -> (Project, Origin) {
        let (mut all, mut latest) = (Project::default(), None::<&Upload>);
        for uploads in self.uploads.chunk_by(|a, b| a.is_loose() && b.is_loose()) {
            let last = uploads.iter().rfind(|upload| upload.entry.ends_with(".rs")).unwrap_or(&uploads[0]);
            let files = uploads.iter().map(|upload| (upload.label.file.clone(), upload.node.clone()));
            let folder = if last.node.is_folder() { last.node.clone() } else { Node::listing(files) };
            let mut next = match layout::locate(&folder, course) {
                Ok(next) => next,
                Err(error) => {
                    all.doubts.push(format!("{error:#}"));
                    continue;
                }
            };
            all.notes.append(&mut next.notes);
            all.doubts.append(&mut next.doubts);
            let is_in =
                |labs: &BTreeSet<String>, path: &str| lab_of(path).is_some_and(|lab| labs.contains(lab));
            let skeletons_only = next.labs.is_empty() && !all.labs.is_empty();
            if skeletons_only && !next.files.is_empty() {
                all.doubts.push(format!("not graded, as nothing is written in it: {}", last.entry));
            }
            if skeletons_only || next.files.is_empty() {
                continue;
            }
            if let Some(before) = latest.filter(|_| all.files != next.files) {
                let is_resubmission = before.label.origin.order() < last.label.origin.order()
                    && (before.label.file == last.label.file
                        || last.is_loose()
                        || last.label.origin.at.is_some());
                let remarks = if is_resubmission || all.labs.is_disjoint(&next.labs) {
                    &mut all.notes
                } else {
                    &mut all.doubts
                };
                remarks.push(format!("{} takes precedence over {}", last.entry, before.entry));
            }
            next.files.retain(|path, _| is_in(&next.labs, path) || !is_in(&all.labs, path));
            all.files.retain(|path, _| last.is_loose() || !is_in(&next.labs, path));
            all.files.extend(next.files);
            all.labs.extend(next.labs);
            all.is_rooted |= next.is_rooted;
            (all.about, all.edition, latest) = (next.about, next.edition.or(all.edition), Some(last));
        }
        let origin = latest.map_or(&self.origin, |upload| &upload.label.origin);
        (all, Origin { uploads: self.origin.uploads.clone(), ..origin.clone() })
    }
}

/// Reads the files of a commit.
pub(crate) fn read_commit(commit: &Commit, course: &Course) -> Result<Content> {
    let node = git::tree(&commit.repository, &commit.id)?;
    let upload = Upload { entry: format!("commit {:.12}", commit.id), label: Label::default(), node };
    Submission::new(String::new(), BTreeSet::new(), vec![upload]).read(course)
}

impl Content {
    fn remark(&mut self, needs_a_person: bool, text: String) {
        self.doubts.extend(needs_a_person.then(|| text.clone()));
        self.notes.push(text);
    }

    /// Notes the files that are missing, untouched or ignored.
    fn report_files(&mut self, tree: &GradedTree, course: &Course) {
        let matters = |path: &&String| course.counts(path);
        let [missing, untouched] =
            [&tree.missing, &tree.untouched].map(|paths| paths.iter().filter(matters).collect::<Vec<_>>());
        if !missing.is_empty() {
            let costs_points = missing.iter().any(|path| stubs(&course.files[*path]) > 0);
            self.remark(costs_points, format!("missing, so the skeleton is graded: {}", listed(missing)));
        }
        if !untouched.is_empty() {
            self.remark(
                tree.labs.is_disjoint(&course.graded),
                format!("untouched, as handed out: {}", listed(untouched)),
            );
        }
        let (ours, others): (Vec<_>, Vec<_>) =
            tree.ignored.iter().partition(|path| course.files.contains_key(*path));
        if !ours.is_empty() {
            let has_manifest = ours.iter().any(|path| path.ends_with("Cargo.toml"));
            let advice = if has_manifest {
                " (no dependency can be added, whatever the compiler advises)"
            } else {
                ""
            };
            self.remark(false, format!("not graded, as it is the course's: {}{advice}", listed(ours)));
        }
        if !others.is_empty() {
            self.remark(
                false,
                format!("not graded, as it is not a module of this handout's labs: {}", listed(others)),
            );
        }
    }
}
