//! A submission: all uploads of a student or team, and the graded tree that they give.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};
use format::{Edition, Files, GradedTree, LastRun, lab_of, stubs};
use jiff::Timestamp;

use super::label::Label;
use super::layout::{self, Course, Project};
use super::node::Node;
use super::unpack::Kind;
use super::{git, history};
use crate::console::listed;
use crate::grade::intake::origin::{Origin, Person};
use crate::grade::store::grades::{Graded, Version};
use crate::tree::{File, Tree};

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
    /// The doubts that arose before it was read.
    doubts: Vec<String>,
    /// The earlier work in its repository.
    commits: Vec<Version>,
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
    /// The handout that its author had, if that grades differently.
    pub(crate) other_handout: Option<Edition>,
    /// The runs that its author claims. They decide nothing.
    pub(crate) claimed: Vec<LastRun>,
}

impl Submission {
    pub(super) fn new(name: String, aliases: BTreeSet<String>, mut uploads: Vec<Upload>) -> Self {
        uploads.sort_by_key(|upload| upload.label.origin.order());
        let latest = uploads.last().map(|upload| upload.label.origin.clone()).unwrap_or_default();
        Self {
            name,
            origin: Origin { uploads: Vec::from_iter(aliases), ..latest },
            uploads,
            doubts: Vec::new(),
            commits: Vec::new(),
        }
    }

    /// Returns whether it is a git repository.
    pub(crate) fn is_repository(&self) -> bool {
        self.uploads.iter().any(|upload| git::folder(&upload.node).is_some())
    }

    /// Takes the authors that a repository of this name had before, if the download does not show them.
    pub(crate) fn keep_authors(&mut self, old: &Origin) {
        if self.origin.people.is_empty() && self.is_repository() {
            self.set_authors(&old.people);
        }
    }

    /// Takes the name of an older record by the same authors.
    pub(super) fn rename(&mut self, name: &str, old: &Origin) {
        name.clone_into(&mut self.name);
        self.origin.follow(old);
        self.set_authors(&self.origin.people.clone());
    }

    fn set_authors(&mut self, people: &[Person]) {
        self.origin.people = people.to_vec();
        self.uploads.iter_mut().for_each(|upload| upload.label.origin.people = people.to_vec());
    }

    /// Replaces the working tree by the last commit before a deadline; without one, by the last commit.
    pub(crate) fn rewind(&mut self, deadline: Option<Timestamp>, course: &Course) {
        for upload in &mut self.uploads {
            let Some(folder) = git::folder(&upload.node) else {
                self.doubts
                    .push(format!("not a git repository, so `--deadline` does not apply: {}", upload.entry));
                continue;
            };
            match history::choose(&folder, deadline, course) {
                Ok((commit, doubts)) => {
                    self.doubts.extend(doubts);
                    match history::versions(&folder, &commit, course) {
                        Ok(versions) => self.commits = versions,
                        Err(error) => self.doubts.push(format!("its earlier work cannot be read: {error:#}")),
                    }
                    upload.label.origin.commit = Some(commit);
                }
                Err(error) => upload.node = Node::Unreadable(format!("{error:#}")),
            }
        }
    }

    /// Returns its earlier work, the oldest first.
    pub(crate) fn versions(&self, course: &Course) -> Vec<Version> {
        let attempts = self.attempts(course).map(|content| Version::of(content.tree.hash(), &content.origin));
        attempts.chain(self.commits.iter().cloned()).collect()
    }

    /// Reads one of its [`versions`](Self::versions).
    pub(crate) fn read_version(&self, id: &str, course: &Course) -> Result<Content> {
        if let Some(content) = self.attempts(course).find(|content| content.tree.hash() == id) {
            return Ok(content);
        }
        let mut earlier = self.clone();
        let commit = earlier.uploads.iter_mut().rev().find_map(|upload| upload.label.origin.commit.as_mut());
        id.clone_into(&mut commit.context("the download no longer has this attempt")?.id);
        earlier.read(course)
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
        let edition = &course.handout.edition;
        if let Some(own) = project.edition.filter(|own| own.grading_hash != edition.grading_hash) {
            let remark = if own.version == edition.version {
                format!(
                    "made with a handout {} that has other labs, parts or tests than the graded one",
                    own.version
                )
            } else {
                format!(
                    "made with handout {:.40}, which grades in another way than {}",
                    own.version, edition.version
                )
            };
            content.remark(true, remark);
            content.other_handout = Some(own);
        }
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
        all.doubts.clone_from(&self.doubts);
        for uploads in self.uploads.chunk_by(|a, b| a.is_loose() && b.is_loose()) {
            let last = uploads.iter().rfind(|upload| upload.entry.ends_with(".rs")).unwrap_or(&uploads[0]);
            let files = uploads.iter().map(|upload| (upload.label.file.clone(), upload.node.clone()));
            let folder = match git::folder(&last.node).zip(last.label.origin.commit.as_ref()) {
                Some((repository, commit)) => git::tree(&repository, &commit.id, |_| true),
                None => Ok(if last.node.is_folder() { last.node.clone() } else { Node::listing(files) }),
            };
            let mut next = match folder.and_then(|folder| layout::locate(&folder, course)) {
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

impl Content {
    /// Returns these files with the origin and the remarks that they were graded with.
    pub(crate) fn with_remarks_of(self, record: &Graded) -> Self {
        let Graded { origin, notes, doubts, .. } = record.clone();
        Self { tree: self.tree, origin, notes, doubts, ..Self::default() }
    }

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

    /// Returns the workspace to grade: a clean handout with the student's files in it.
    pub(crate) fn over(&self, handout: &Tree) -> Tree {
        let mut tree = handout.clone();
        self.tree.apply(&mut tree.0, |bytes| File { bytes, executable: false });
        tree
    }
}
