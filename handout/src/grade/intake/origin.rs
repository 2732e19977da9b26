//! The origin of a submission, as far as its download tells: the authors, the time, and the uploads.

use std::collections::BTreeSet;

use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

use crate::grade::intake::dates::Written;

/// The source of a download, which decides how the names in it are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub(crate) enum Platform {
    Canvas,
    Moodle,
    Gradescope,
    Brightspace,
    Blackboard,
    #[value(alias = "classroom", alias = "github")]
    Git,
    Plain,
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Origin {
    /// The folder or archive in which it was found.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) download: String,
    /// The names of its uploads. Older gradings and their marks call the submission so.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) uploads: Vec<String>,
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) people: Vec<Person>,
    /// Whether it is late, by the platform or by the late policy.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) late: bool,
    /// The time, as the platform wrote it.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) at: Option<String>,
    /// Canvas's number of the file; later files have higher ones.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) attachment: Option<u64>,
    /// The name that the student gave to Canvas's file.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) file: String,
    /// Canvas's user and attachment, if the name of the upload can be read in a second way.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) other_reading: Option<(u64, u64)>,
    /// The commit that is graded, if `--deadline` chose one.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) commit: Option<Commit>,
    /// Whether `regrade` added it, so that it counts only through `[[replace]]`.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) is_replacement: bool,
}

/// The last commit before a deadline. Times are Unix times.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Commit {
    pub(crate) id: String,
    pub(crate) time: i64,
    /// The earliest time of a later commit.
    pub(crate) next: Option<i64>,
    /// The time of an earlier commit with the same graded files.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) unchanged_since: Option<i64>,
    /// Whether the clone lacks some of the history.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_shallow: bool,
}

/// An author, or a team that the platform treats as one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Person {
    pub(crate) name: String,
    /// Student numbers, e-mail addresses and logins.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) ids: Vec<String>,
    /// Canvas's user ID.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) canvas: Option<u64>,
    /// Moodle's participant number, which differs from assignment to assignment.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) moodle: Option<u64>,
    /// Brightspace's internal user ID, which no export has.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) brightspace: Option<u64>,
    /// The names that earlier downloads had for the same ID.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) former_names: BTreeSet<String>,
}

impl Person {
    /// Returns the platform's ID, which stays if the name changes. A login is its own name.
    pub(crate) fn id(&self) -> Option<String> {
        let numbers = [("Canvas", self.canvas), ("Moodle", self.moodle), ("Brightspace", self.brightspace)];
        let number =
            numbers.into_iter().find_map(|(platform, number)| Some(format!("{platform} {}", number?)));
        number.or_else(|| self.ids.first().filter(|_| !self.ids.contains(&self.name)).cloned())
    }

    /// Returns the current name, and then the former ones.
    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        [&self.name].into_iter().chain(&self.former_names)
    }
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Origin {
    pub(crate) fn of(person: Person) -> Self {
        Self { people: vec![person], ..Self::default() }
    }

    /// Returns a key that is larger for a later upload, if the platform tells.
    pub(crate) fn order(&self) -> (Option<i64>, Option<u64>) {
        let at = self.at.as_deref().and_then(|at| Written::parse(at).ok()?.range(&TimeZone::UTC).ok());
        (at.map(|[first, _]| first.as_second()), self.attachment)
    }

    /// Returns whether Canvas got this upload before another one of the same student. On other platforms, an older upload may be
    /// the one that the student or the staff have selected.
    pub(crate) fn is_superseded_by(&self, other: &Self) -> bool {
        let numbers = self.attachment.zip(other.attachment);
        // Staff may have deleted a stray file from the download.
        let is_part = self.uploads.len() < other.uploads.len()
            && self.uploads.iter().all(|it| other.uploads.contains(it));
        numbers.is_some_and(|(own, others)| own < others) && !is_part && (other.late || !self.late)
    }

    /// Continues an older record by the same authors, who had other names.
    pub(crate) fn follow(&mut self, old: &Self) {
        // Marks are tied to the names of the uploads, and those contain their authors' names.
        if self.order() == old.order() && self.uploads.len() == old.uploads.len() {
            self.uploads.clone_from(&old.uploads);
        }

        for person in &mut self.people {
            let before = old.people.iter().filter(|other| other.id() == person.id());
            person.former_names =
                before.flat_map(Person::names).filter(|it| **it != person.name).cloned().collect();
        }
    }

    /// Returns whether the download may have earlier work too.
    pub(crate) fn has_history(&self) -> bool {
        self.commit.is_some() || self.at.is_some() && self.uploads.len() > 1
    }

    /// Returns whether the download alone tells how late the upload is.
    pub(crate) fn is_dated(&self) -> bool {
        self.at.is_some() || self.commit.is_some() || self.attachment.is_some() && !self.late
    }

    /// Returns the other names by which instructors may refer to the submission.
    pub(crate) fn aliases(&self) -> impl Iterator<Item = String> {
        let of_people = self.people.iter().flat_map(|person| {
            let numbers = person.canvas.iter().chain(&person.moodle).map(u64::to_string);
            numbers.chain(person.ids.iter().chain(person.names()).cloned())
        });
        self.uploads.iter().cloned().chain(of_people)
    }
}
