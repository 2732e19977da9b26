//! The origin of a submission, as far as its download tells: the authors, the time, and the uploads.

use std::collections::BTreeSet;
use std::path::PathBuf;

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
    Git,
    Plain,
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Origin {
    /// The names of its entries in the download.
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
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) commit: Option<Commit>,
}

/// A commit of a repository. Times are Unix times.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Commit {
    pub(crate) id: String,
    pub(crate) time: i64,
    /// The time of the work, if it was amended or rebased later.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) authored: Option<i64>,
    pub(crate) parents: Vec<String>,
    /// Whether the clone lacks its parents, so that its work may be of any age.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) is_shallow: bool,
    /// The `.git` that had it last.
    pub(crate) repository: PathBuf,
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

    /// Returns the platform's IDs of all authors, if it has some.
    pub(crate) fn submitter(&self) -> Option<String> {
        let ids: BTreeSet<String> = self.people.iter().map(Person::id).collect::<Option<_>>()?;
        (!ids.is_empty()).then(|| Vec::from_iter(ids).join(", "))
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
