//! A student's line in the reports: the points and their grounds.

use std::collections::BTreeMap;

use crate::grade::review::reason::{self, Reason};

/// A row of the roster, or a submission that belongs to none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Student {
    pub(crate) name: String,
    pub(crate) row: Option<usize>,
    pub(crate) submission: Option<String>,
    /// The points, unless the gradebook stays unchanged.
    pub(crate) points: Option<f64>,
    /// The points that the uploads, the tests and the marks give, on the gradebook's scale.
    pub(crate) computed: f64,
    /// The cell of the gradebook, or without a roster the points. Every report shows this.
    pub(crate) grade: Option<String>,
    /// Whether that grade is in doubt, and so is not imported.
    pub(crate) is_provisional: bool,
    /// The grade before a fall that is neither explained nor accepted.
    pub(crate) fallen_from: Option<f64>,
    /// Whether the submission is late.
    pub(crate) is_late: bool,
    /// The sources of the four facts, in words.
    pub(crate) identity: String,
    pub(crate) team: String,
    pub(crate) time: String,
    pub(crate) deadline: String,
    /// The reasons why a person has to look.
    pub(crate) doubts: Vec<Reason>,
    /// Whether there is no submission, and no doubt about that.
    pub(crate) is_absent: bool,
}

impl Student {
    pub(crate) const HEADINGS: [&str; 8] =
        ["student", "submission", "points", "identified by", "team", "time", "deadline", "needs a person"];

    pub(crate) fn cells(&self) -> [String; 8] {
        let Self { name, submission, points, identity, team, time, deadline, doubts, .. } = self.clone();
        let points = points.map(|points| points.to_string()).unwrap_or_default();
        let flags = reason::joined(&doubts);
        [name, submission.unwrap_or_default(), points, identity, team, time, deadline, flags]
    }
}

/// Returns the positions of the students who have each submission.
pub(crate) fn by_submission(students: &[Student]) -> BTreeMap<&String, Vec<usize>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (at, student) in students.iter().enumerate() {
        student.submission.iter().for_each(|name| all.entry(name).or_default().push(at));
    }
    all
}
