//! The reasons for which a submission or a student is flagged for review.
//!
//! Their wording is a stored format: `reasons` in `marks.toml` matches its beginning, and `ties.json` has the texts that reviews answered.

use crate::grade::review::paste;

/// The beginnings by which stored reasons are recognized.
const CELL: &str = "the grade in the roster";
const FELL: &str = "the computed grade fell";
pub(crate) const HOME_RUN: &str = "its author had";
pub(crate) const NEW_UPLOAD: &str = "a new upload counts instead of a replacement";
pub(crate) const NO_COMMIT: &str = "it has no commit before the deadline";
pub(crate) const OLD_TIME: &str = "the upload has changed since its `[[submitted]]`";
/// The remedy of a doubt that only the platform can settle.
pub(crate) const IMPORT_FIRST: &str =
    "# Import, export and run `mark`. This flag ends unless the penalty leaves less.\n";
/// The cause of a fall that a late policy would prevent.
pub(crate) const LATE_UPLOAD: &str = "another upload counts now, which may be late";

/// See the module. Each reason with a remedy of its own has a variant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub(crate) enum Reason {
    /// Anything that only has to be checked.
    #[error("{0}")]
    Inspect(String),
    #[error("the machine may have caused a failure: {tests}")]
    Machine { tests: String },
    #[error("earlier work may earn more than the late one; run `grade` again with `--resume`")]
    UngradedEarlierWork,
    #[error("another commit is the last before its deadline ({until}); run `grade` again with `--resume`")]
    OtherCommit { until: String },
    #[error("if its {extension} is new, run `grade` again with `--resume`")]
    ExtensionWithoutCommit { extension: String },
    /// The student may deserve more, so no review is offered. `remedy` has comments for `marks.toml`.
    #[error("{text}")]
    MayBeTooLow { text: String, remedy: String },
    #[error("its times disagree ({times}), so the first applies; add `[[submitted]]` or `[[extension]]`")]
    TimesDisagree { times: String },
    #[error("the time is unknown; add `[[submitted]]`, or a column `submitted` to the roster")]
    NoTime,
    #[error("late by an unknown time, so the least penalty applies; add `[[submitted]]`")]
    UnknownDelay,
    #[error("`[late]` needs a deadline, such as `due = \"2026-03-01 23:59 America/New_York\"`")]
    NoDue,
    /// The platform's import would skip the row.
    #[error("{0}")]
    Skipped(&'static str),
    #[error("{CELL} was changed on the platform, so its {grade} stays")]
    EditedGrade { grade: String, points: String },
    #[error("{CELL} is an older gradebook's, so its {grade} stays in case a person restored it")]
    OlderGrade { grade: String, points: String },
    #[error("{CELL} may be outdated, since a person had given {grade}; export again")]
    UndoneGrade { grade: String },
    #[error("{CELL} is an earlier run's {grade}, but there is no submission")]
    GradeWithoutWork { grade: String },
    /// `shares` states the same fall without a scale.
    #[error("{FELL} from {from} to {to}: {cause}")]
    Fell { from: String, to: String, shares: String, cause: &'static str },
}

impl Reason {
    pub(crate) fn inspect(text: impl Into<String>) -> Self {
        Self::Inspect(text.into())
    }

    pub(crate) fn may_be_too_low(text: impl Into<String>) -> Self {
        Self::MayBeTooLow { text: text.into(), remedy: String::new() }
    }

    /// Returns the text that reviews are matched with. In released folders, it ends with advice that is no longer given.
    pub(crate) fn stored(&self) -> String {
        match self {
            Self::EditedGrade { points, .. } => {
                format!("{self}; to give {points}, empty that cell in the export")
            }
            Self::OlderGrade { points, .. } => format!("{self}; a review gives {points}"),
            Self::UndoneGrade { .. } => format!("{self}, or give that up with a review"),
            Self::GradeWithoutWork { .. } => format!("{self}; a review replaces it"),
            _ => self.to_string(),
        }
    }

    /// Returns the text that a review by name is tied to. A fall stays the same question on a new scale.
    pub(crate) fn tied(&self) -> String {
        match self {
            Self::Fell { shares, cause, .. } => format!("{FELL} {shares}: {cause}"),
            _ => self.stored(),
        }
    }

    /// Returns whether some work has yet to be tested.
    pub(crate) fn needs_grading(&self) -> bool {
        matches!(
            self,
            Self::UngradedEarlierWork | Self::OtherCommit { .. } | Self::ExtensionWithoutCommit { .. }
        )
    }

    /// Returns whether only an import can show if the grade is right. It is higher than the one that the platform has.
    pub(crate) fn needs_import(&self) -> bool {
        matches!(self, Self::MayBeTooLow { remedy, .. } if remedy.starts_with(IMPORT_FIRST))
    }

    /// Returns whether `[[submitted]]` has the time of another upload.
    pub(crate) fn needs_time(&self) -> bool {
        matches!(self, Self::Inspect(text) if text.starts_with(OLD_TIME))
    }

    /// Returns the platform's grade that stays in the gradebook for this reason.
    pub(crate) fn kept_grade(&self) -> Option<&str> {
        match self {
            Self::EditedGrade { grade, .. } | Self::OlderGrade { grade, .. } => Some(grade),
            Self::UndoneGrade { grade } | Self::GradeWithoutWork { grade } => Some(grade),
            _ => None,
        }
    }

    /// Returns whether `[[reviewed]]` would replace that grade. Released files rely on it, but it is never offered.
    pub(crate) fn review_overwrites(&self) -> bool {
        self.kept_grade().is_some() && !matches!(self, Self::EditedGrade { .. })
    }

    /// Returns the alternative to accepting the points of a submission, as comments for `marks.toml`.
    pub(crate) fn remedy(&self, submission: &str) -> String {
        match self {
            Self::Machine { .. } => "# Or run its tests again, with `cargo handout regrade`.\n".to_owned(),
            Self::TimesDisagree { .. } => paste::alternative(&paste::submitted(submission)),
            Self::MayBeTooLow { remedy, .. } => remedy.clone(),
            Self::Fell { cause: LATE_UPLOAD, .. } => {
                "# With a late policy in `[late]`, the best version counts.\n".to_owned()
            }
            _ if self.needs_time() => {
                "# Change `at` in that table to the time of the new upload.\n".to_owned()
            }
            _ => String::new(),
        }
    }
}

pub(crate) fn joined(reasons: &[Reason]) -> String {
    Vec::from_iter(reasons.iter().map(Reason::to_string)).join("; ")
}

/// The kinds of stored reasons that later runs tell apart. Logs and ties hold only their texts.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Stored {
    /// The student's own run earned other points.
    HomeRun,
    Cell,
    Fell,
    NewUpload,
    NoCommit,
    Other,
}

impl Stored {
    pub(crate) fn parse(text: &str) -> Self {
        match text {
            _ if text.starts_with(HOME_RUN) => Self::HomeRun,
            _ if text.starts_with(CELL) => Self::Cell,
            _ if text.starts_with(FELL) => Self::Fell,
            _ if text.starts_with(NEW_UPLOAD) => Self::NewUpload,
            _ if text.contains(NO_COMMIT) => Self::NoCommit,
            _ => Self::Other,
        }
    }
}
