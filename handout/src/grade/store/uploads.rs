//! The uploads of a class. They are only ever added: each attempt, commit or mailed file that any run has seen.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use format::{Edition, LastRun};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::grade::folder::Folder;
use crate::grade::intake::origin::{Origin, Person, is_default};
use crate::grade::intake::{Content, Course};
use crate::grade::marks::late::Time;
use crate::grade::store::{stored, work};

const FILE: &str = "uploads.json";

/// See the module.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Uploads {
    /// In the order in which they were added.
    pub(crate) all: Vec<Upload>,
    /// The times that rosters gave them, in the same order.
    pub(crate) dates: Vec<Dated>,
    /// The different downloads that were given. `marks.toml` names them by number, from 1.
    pub(crate) downloads: Vec<Download>,
    /// The grading hashes of the handouts that the class was graded with.
    pub(crate) handouts: BTreeSet<String>,
    #[serde(skip)]
    positions: BTreeMap<String, usize>,
}

/// The contents of the downloads that one run was given.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Download {
    /// The positions of its uploads.
    pub(crate) uploads: BTreeSet<usize>,
    /// Its entries that belong to no submission.
    pub(crate) strays: BTreeSet<String>,
}

/// One version of a student's or a team's work.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Upload {
    /// The name by which `marks.toml` refers to it.
    pub(crate) id: String,
    /// The name of its submission, which all uploads of a student share.
    pub(crate) name: String,
    pub(crate) origin: Origin,
    /// A commit has none until it may count.
    pub(crate) work: Option<Work>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) mail: Option<Mail>,
    /// The flags that were open when its folder was converted, and that nothing else would raise.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) earlier_flags: Vec<String>,
}

/// The contents of an upload.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Work {
    /// The hash of the graded files; empty if it is refused.
    pub(crate) hash: String,
    /// The reason why nothing of it can be graded.
    pub(crate) refused: Option<String>,
    /// Remarks for its author and for teaching assistants.
    pub(crate) notes: Vec<String>,
    /// The notes that a person has to check.
    pub(crate) doubts: Vec<String>,
    /// The runs that its author claims.
    pub(crate) claimed: Vec<LastRun>,
    /// The handout that its author had.
    pub(crate) edition: Option<Edition>,
    /// The [`layout`] that it was read with.
    pub(crate) layout: String,
}

/// The origin of mailed work.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Mail {
    pub(crate) student: String,
    /// The hash of the files as they came.
    pub(crate) hash: String,
    /// The upload whose time it has.
    pub(crate) corrects: Option<String>,
    /// The other uploads that could count then. It may be meant for one of those, so it has their times too.
    pub(crate) rivals: Vec<String>,
}

/// The times in a student's row of a roster, with the upload that was the latest then.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Dated {
    pub(crate) upload: String,
    /// The student's key in the roster.
    pub(crate) student: String,
    pub(crate) times: Vec<Time>,
}

/// Returns a hash of the paths that students write. A handout with other paths takes other files from the same upload.
pub(crate) fn layout(course: &Course) -> String {
    short_hash(&json!(Vec::from_iter(course.handout.student_files.keys())))
}

fn short_hash(value: &serde_json::Value) -> String {
    format!("{:.12}", format::hash(value.to_string().as_bytes()))
}

impl Work {
    /// Keeps the files that were read, or the reason why the upload is refused.
    pub(crate) fn keep(content: Result<Content>, folder: &Folder, course: &Course) -> Result<Self> {
        let layout = layout(course);
        Ok(match content {
            Ok(Content { tree, notes, doubts, claimed, edition, .. }) => Self {
                hash: work::keep(folder, &tree.taken)?,
                refused: None,
                notes,
                doubts,
                claimed,
                edition,
                layout,
            },
            Err(error) => Self { refused: Some(format!("{error:#}")), layout, ..Self::default() },
        })
    }
}

impl Upload {
    /// Makes an upload. Each download gives it the same ID, whatever the download is called.
    pub(crate) fn new(name: &str, origin: Origin, work: Option<Work>, mail: Option<Mail>) -> Self {
        // In Moodle, a group may have the number of a participant, so only the name tells them apart.
        let is_moodles = origin.people.iter().any(|person| person.moodle.is_some());
        let submitter = origin.submitter().filter(|_| !is_moodles).unwrap_or_else(|| name.to_owned());
        // In Gradescope, the members of a submission can change.
        let is_gradescopes = |entry: &&String| entry.starts_with("submission_") && origin.at.is_some();
        let submitter = origin.uploads.iter().find(is_gradescopes).unwrap_or(&submitter);

        let hash = work.as_ref().map(|work| &work.hash);
        let id = short_hash(&match (&mail, &origin.commit) {
            (Some(mail), _) => json!([mail.student, mail.hash]),
            (_, Some(commit)) => json!([submitter, commit.id]),
            _ => json!([submitter, hash, origin.at, origin.late, origin.attachment]),
        });
        Self { id, name: name.to_owned(), origin, work, mail, earlier_flags: Vec::new() }
    }

    /// Returns the hash of its files, if it has some.
    pub(crate) fn hash(&self) -> Option<&str> {
        self.work.as_ref().filter(|work| work.refused.is_none()).map(|work| &*work.hash)
    }

    pub(crate) fn is_refused(&self) -> bool {
        self.work.as_ref().is_some_and(|work| work.refused.is_some())
    }
}

impl Uploads {
    pub(crate) fn read(folder: &Folder) -> Result<Self> {
        let mut uploads: Self = stored::read_if_present(&folder.stored(FILE))?.unwrap_or_default();
        uploads.positions =
            uploads.all.iter().enumerate().map(|(at, upload)| (upload.id.clone(), at)).collect();
        Ok(uploads)
    }

    pub(crate) fn write(&self, folder: &Folder) -> Result<()> {
        stored::write(&folder.stored(FILE), self)
    }

    pub(crate) fn position(&self, id: &str) -> Option<usize> {
        self.positions.get(id).copied()
    }

    /// Returns the number of a download, which it keeps however often it is given.
    pub(crate) fn number(&mut self, download: Download) -> usize {
        let known = self.downloads.iter().position(|other| *other == download);
        self.downloads.extend(known.is_none().then_some(download));
        known.map_or(self.downloads.len(), |at| at + 1)
    }

    /// Adds an upload, or what is new about a known one. Returns its position.
    pub(crate) fn add(&mut self, mut new: Upload) -> usize {
        let Some(at) = self.position(&new.id) else {
            self.positions.insert(new.id.clone(), self.all.len());
            self.all.push(new);
            return self.all.len() - 1;
        };

        let old = &mut self.all[at];
        for person in &mut new.origin.people {
            let before = old.origin.people.iter().filter(|before| before.id() == person.id());
            person.former_names =
                before.flat_map(Person::names).filter(|name| **name != person.name).cloned().collect();
        }
        // A converted commit has the time at which its work was first committed.
        if let Some((commit, before)) = new.origin.commit.as_mut().zip(old.origin.commit.as_ref()) {
            commit.time = before.time;
        }
        if new.origin.people.is_empty() {
            new.origin.people.clone_from(&old.origin.people);
        }
        old.origin = new.origin;
        old.work = new.work.or(old.work.take());
        at
    }
}
