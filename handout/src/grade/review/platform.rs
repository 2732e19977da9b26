//! Flags the grades that the platform's own late policy may get wrong. The grader can neither choose an upload for it nor exempt a total.

use std::collections::BTreeSet;

use crate::console::listed;
use crate::grade::marks::Applied;
use crate::grade::marks::late::Ruling;
use crate::grade::marks::names::Target;
use crate::grade::review::paste;
use crate::grade::review::reason::{IMPORT_FIRST, Reason};
use crate::grade::roster::{Matches, Roster};
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Graded, cents};

/// A marked class whose platform deducts for lateness.
pub(crate) struct Deducted<'a> {
    pub(crate) class: &'a Class,
    pub(crate) roster: &'a Roster,
    pub(crate) matches: &'a Matches,
    pub(crate) applied: &'a Applied,
    pub(crate) rulings: &'a [Ruling],
}

impl Deducted<'_> {
    /// Returns the doubts about a student who has this submission.
    pub(crate) fn doubts(&self, row: usize, at: usize) -> impl Iterator<Item = Reason> {
        [self.earlier_upload(row, at), self.lowered_total(row, at), self.split_team(at)].into_iter().flatten()
    }

    pub(crate) fn earlier_upload(&self, row: usize, at: usize) -> Option<Reason> {
        let scale = self.roster.scale(self.class.points());
        earlier_upload(&self.class.graded[at], &self.rulings[at], scale, self.exported(row, at))
            .filter(|_| !self.has_total(at))
    }

    /// Asks before new points replace a lowered grade, since nothing tells the penalty from an edit.
    pub(crate) fn new_points(&self, row: usize, at: usize) -> Option<Reason> {
        let points = self.scaled(self.class.graded[at].earned());
        let grade = self.roster.deduction_in_the_way(row, points)?;
        let student = self.roster.identifiers(row).next().unwrap_or_else(|| self.roster.student(row));

        Some(Reason::MayBeTooLow {
            text: format!(
                "the work now earns {points}, but the platform's {grade} may be an edit, and not only its late penalty"
            ),
            remedy: paste::alternative(&paste::overwrite(&student, &grade, points)),
        })
    }

    fn lowered_total(&self, row: usize, at: usize) -> Option<Reason> {
        let wanted = self.scaled(self.class.graded[at].earned());
        let grade = self.exported(row, at).filter(|grade| self.has_total(at) && *grade < wanted)?;

        Some(Reason::MayBeTooLow {
            text: format!("the platform's late policy has lowered its `[[total]]` from {wanted} to {grade}"),
            remedy: "# Or remove the penalty on the platform, export again and run `mark`.\n".to_owned(),
        })
    }

    fn split_team(&self, at: usize) -> Option<Reason> {
        let grades = self.matches.members(at).filter_map(|(row, _)| self.exported(*row, at));
        let grades = BTreeSet::from_iter(grades.map(|grade| grade.to_string()));

        (grades.len() > 1).then(|| Reason::MayBeTooLow {
            text: format!(
                "the platform's late policy has given teammates different grades: {}",
                listed(grades)
            ),
            remedy: "# Or give all members the same penalty on the platform, export again and run `mark`.\n"
                .to_owned(),
        })
    }

    /// Returns a student's grade after the platform's penalty, if the submission's current points were imported.
    fn exported(&self, row: usize, at: usize) -> Option<f64> {
        self.roster.after_deduction(row, self.scaled(self.class.graded[at].earned()))
    }

    fn has_total(&self, at: usize) -> bool {
        self.applied.totals.contains(&Target::Submission(at))
    }

    fn scaled(&self, points: f64) -> f64 {
        cents(points * self.roster.scale(self.class.points()))
    }
}

/// Doubts a late upload until its `exported` grade shows that it is worth as much as the earlier ones.
pub(crate) fn earlier_upload(
    graded: &Graded,
    ruling: &Ruling,
    scale: f64,
    exported: Option<f64>,
) -> Option<Reason> {
    let points = graded.earned_with(ruling.earlier_points?);
    let earlier = cents(points * scale);

    // An export can be older than the late upload, unless it has that upload's higher grade.
    let has_improved = points < graded.earned();
    if has_improved && exported.is_some_and(|grade| grade >= earlier) {
        return None;
    }

    let (upload, penalty) = if ruling.is_earlier_late {
        ("an earlier late one", "set the penalty on the platform to that of the earlier upload")
    } else {
        ("an earlier one", "remove the penalty on the platform")
    };
    let advice = if has_improved { IMPORT_FIRST } else { "" };
    let set_total = paste::alternative(&paste::total(&graded.name, &points.to_string()));
    Some(Reason::MayBeTooLow {
        text: format!("the latest upload counts, but {upload} earned {earlier} and may be worth more"),
        remedy: format!("{advice}# With the following total, also {penalty}.\n{set_total}"),
    })
}
