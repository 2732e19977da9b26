//! Chooses the commit of a repository that is graded, dates its work, and looks for punctual work that it lacks.
//!
//! A clone does not record where a branch stood at the deadline. The last punctual commit along first parents is the best guess, but
//! `git pull` turns pushed work into a second parent, and a rebase gives it a new time. So every line of punctual commits outside the
//! chosen one's history is compared with that history. If it ends in graded files that the history never had, a person decides.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result};
use format::GradedTree;
use jiff::Timestamp;

use super::git::{self, Revision};
use super::layout::{self, Course};
use crate::grade::intake::origin::Commit;
use crate::grade::review::reason::NO_COMMIT;
use crate::grade::store::grades::Version;

/// The most ancestors, and the most other lines of commits, that are compared.
const MOST_COMMITS: usize = 200;

/// Returns the last commit of the checked-out branch by a deadline, and the doubts about that choice.
pub(super) fn choose(
    folder: &Path,
    deadline: Option<Timestamp>,
    course: &Course,
) -> Result<(Commit, Vec<String>)> {
    let is_in_time = |seconds: i64| deadline.is_none_or(|deadline| seconds <= deadline.as_second());
    let branch = git::revisions(folder, &["--first-parent", "HEAD"], &[])?;
    let at = branch.iter().position(|one| is_in_time(one.committed));
    let (later, rest) = branch.split_at(at.context(NO_COMMIT)?);
    let chosen = &rest[0];
    let mut history = History::of(folder, &chosen.id, course)?;
    let commit = Commit {
        id: chosen.id.clone(),
        time: chosen.committed,
        next: later.iter().map(|one| one.committed).min(),
        unchanged_since: history.first_had(&chosen.id)?.filter(|time| *time < chosen.committed),
        is_shallow: folder.join("shallow").exists(),
    };

    let mut others =
        git::revisions(folder, &["HEAD", "--branches", "--remotes", "--tags", "--not", &chosen.id], &[])?;
    others.retain(|one| is_in_time(one.committed) || is_in_time(one.authored));
    let parents: BTreeSet<&String> = others.iter().flat_map(|one| &one.parents).collect();
    let tips = Vec::from_iter(others.iter().filter(|one| !parents.contains(&one.id)));
    if tips.len() > MOST_COMMITS {
        return Ok((
            commit,
            vec![format!("it has more than {MOST_COMMITS} unmerged branches, which are not compared")],
        ));
    }
    let mut doubts = Vec::new();
    for Revision { id, committed, .. } in tips {
        if history.work(id) != Work::None && history.first_had(id)?.is_none() {
            let doubt = if is_in_time(*committed) {
                "work from before the deadline is on another branch or was merged after it"
            } else {
                "a commit was authored before the deadline and committed after it"
            };
            doubts.push(format!("{doubt}, so it is not graded: {id:.12}"));
        }
    }
    Ok((commit, doubts))
}

/// Returns the ancestors of a commit that have other work in the graded labs, the oldest first. Those that were rewritten follow
/// once more, with the times at which they were authored, together with the earlier commits of other branches.
pub(super) fn versions(folder: &Path, commit: &Commit, course: &Course) -> Result<Vec<Version>> {
    let labs = Vec::from_iter(course.needed.iter().map(|lab| format!("*{lab}/src/*")));
    let labs = Vec::from_iter(labs.iter().map(String::as_str));
    let selection = ["--reverse", "--full-history", "--parents", &commit.id];
    let mut changes = git::revisions(folder, &selection, &labs)?;
    let has_layout = !changes.is_empty();
    if !has_layout {
        changes = git::revisions(folder, &selection, &["*.rs", "*.zip"])?;
    }
    changes.sort_by_key(|one| one.committed);
    // Most files of a handout are outside the labs, and reading them takes most of the time.
    let is_wanted = |path: &str| !has_layout || labs.iter().any(|lab| path.contains(lab.trim_matches('*')));
    let is_template =
        |one: &Revision| read(folder, &one.id, course, is_wanted).is_ok_and(|work| work == Work::None);
    let changes = Vec::from_iter(changes.into_iter().skip_while(is_template));
    let time = |seconds| Timestamp::from_second(seconds).ok().map(|time| time.to_string());
    let version = |one: &Revision, at| Version { id: one.id.clone(), at: time(at), ..Version::default() };
    let since = commit.unchanged_since.unwrap_or(commit.time);
    let committed =
        changes.iter().filter(|one| one.committed < commit.time && one.committed != since).map(|one| {
            let child = changes.iter().rfind(|child| child.parents.contains(&one.id));
            Version { until: child.and_then(|child| time(child.committed)), ..version(one, one.committed) }
        });
    let rewritten = changes.iter().filter(|one| one.authored < one.committed.min(since));
    let rewritten = rewritten.map(|one| Version {
        until: time(one.committed),
        is_rewritten: true,
        ..version(one, one.authored)
    });
    // A squash or a cherry-pick leaves the original on its branch.
    let beside = git::revisions(folder, &["--branches", "--remotes", "--tags", "--not", &commit.id], &labs)?;
    let beside = beside.iter().filter(|one| one.committed < since);
    let beside =
        beside.map(|one| Version { until: time(since), is_rewritten: true, ..version(one, one.committed) });
    let mut rewritten = Vec::from_iter(rewritten.chain(beside));
    rewritten.sort_by_key(|one| one.at.clone());
    Ok(committed.chain(rewritten).collect())
}

/// The students' part of the files that decide a commit's points.
#[derive(Clone, PartialEq)]
enum Work {
    None,
    Hash(String),
    Unreadable(String),
}

/// A commit with its latest ancestors.
struct History<'a> {
    folder: &'a Path,
    course: &'a Course,
    /// The commits with their outlines, the oldest first.
    commits: Vec<(Revision, Vec<String>)>,
    cache: BTreeMap<String, Work>,
}

impl<'a> History<'a> {
    fn of(folder: &'a Path, id: &str, course: &'a Course) -> Result<Self> {
        let mut history = Self { folder, course, commits: Vec::new(), cache: BTreeMap::new() };
        for revision in git::revisions(folder, &[&format!("--max-count={MOST_COMMITS}"), id], &[])? {
            let outline = history.outline(&revision.id)?;
            history.commits.push((revision, outline));
        }
        history.commits.sort_by_key(|(revision, _)| revision.committed);
        Ok(history)
    }

    /// Returns the earliest time at which the history had the work of a commit.
    fn first_had(&mut self, id: &str) -> Result<Option<i64>> {
        let (outline, work) = (self.outline(id)?, self.work(id));
        let similar = self.commits.iter().filter(|(_, other)| *other == outline);
        let similar = Vec::from_iter(similar.map(|(one, _)| (one.id.clone(), one.committed)));
        Ok(similar.into_iter().find(|(other, _)| self.work(other) == work).map(|(_, time)| time))
    }

    /// Returns git's hashes of the skeleton files that count. They tell most commits apart without reading any file.
    fn outline(&self, id: &str) -> Result<Vec<String>> {
        let paths =
            Vec::from_iter(self.course.handout.student_files.keys().filter(|path| self.course.counts(path)));
        let listing = git::listing(self.folder, id)?;
        let listing = String::from_utf8_lossy(&listing);
        let lines = listing.split('\0').filter(|line| paths.iter().any(|path| line.ends_with(*path)));
        Ok(lines.filter_map(|line| line.split_whitespace().nth(2)).map(str::to_owned).collect())
    }

    fn work(&mut self, id: &str) -> Work {
        let read = || {
            read(self.folder, id, self.course, |_| true)
                .unwrap_or_else(|error| Work::Unreadable(error.to_string()))
        };
        self.cache.entry(id.to_owned()).or_insert_with(read).clone()
    }
}

fn read(folder: &Path, id: &str, course: &Course, is_wanted: impl Fn(&str) -> bool) -> Result<Work> {
    let project = layout::locate(&git::tree(folder, id, is_wanted)?, course)?;
    let mut files = GradedTree::new(&course.handout, &course.files, &project.files).written;
    files.retain(|path, bytes| course.counts(path) && !course.handout.is_skeleton(path, bytes));
    let hash = format::hash_files(files.iter().map(|(path, bytes)| (path.as_str(), bytes.as_slice(), false)));
    Ok(if files.is_empty() { Work::None } else { Work::Hash(hash) })
}
