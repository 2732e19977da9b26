//! The grade as the manual states it, for a term whose facts are all known. It shares no code with the grader.

/// The points of all tests, and the gradebook's maximum.
const ALL: f64 = 40.0;
pub(super) const MAXIMUM: f64 = 100.0;

#[derive(Clone, Debug, Default)]
pub(super) struct Student {
    /// Teams are pairs.
    pub(super) team: Option<usize>,
    pub(super) has_left: bool,
    pub(super) extension_days: i64,
    pub(super) adjustments: Vec<f64>,
    pub(super) total: Option<f64>,
}

#[derive(Clone, Debug)]
pub(super) struct Upload {
    pub(super) student: usize,
    /// The hours since the deadline; negative before it. No two uploads have the same.
    pub(super) hour: i64,
    pub(super) points: u8,
    /// Whether some download had it.
    pub(super) is_seen: bool,
    pub(super) is_discarded: bool,
    /// Mailed work replaces no upload, and none replaces it.
    pub(super) is_mailed: bool,
}

#[derive(Debug, Default)]
pub(super) struct Model {
    pub(super) students: Vec<Student>,
    /// The oldest first.
    pub(super) uploads: Vec<Upload>,
    /// The points that the current tests give besides.
    pub(super) bonus: u8,
    /// Whether uploads are commits, of which only the last of each late day counts.
    pub(super) are_commits: bool,
}

impl Model {
    pub(super) fn team(&self, student: usize) -> Vec<usize> {
        let team = self.students[student].team;
        (0..self.students.len())
            .filter(|other| *other == student || team.is_some() && self.students[*other].team == team)
            .collect()
    }

    pub(super) fn grade(&self, student: usize) -> f64 {
        let Student { adjustments, total, .. } = &self.students[student];
        let team = self.team(student);
        let extension = team.iter().map(|member| self.students[*member].extension_days).max().unwrap();
        let late_days = |upload: &Upload| ((upload.hour - 24 * extension) as f64 / 24.0).ceil().max(0.0);

        let uploads = Vec::from_iter(
            self.uploads.iter().filter(|one| team.contains(&one.student) && one.is_seen && !one.is_discarded),
        );
        let is_replaced = |one: &Upload| {
            let is_same_day = |later: &&Upload| {
                !later.is_mailed && later.hour > one.hour && late_days(later) == late_days(one)
            };
            !one.is_mailed && (late_days(one) == 0.0 || self.are_commits) && uploads.iter().any(is_same_day)
        };
        let worth = |one: &&Upload| {
            f64::from(one.points + self.bonus).min(ALL) / ALL * MAXIMUM * (1.0 - 0.1 * late_days(one))
        };
        let best = uploads.iter().filter(|one| !is_replaced(one)).map(worth).fold(0.0, f64::max);

        let grade = total.unwrap_or((best + adjustments.iter().sum::<f64>()).max(0.0));
        (grade * 100.0).round() / 100.0
    }
}
