//! Chooses the uploads that may count for a student: the team's last one on time, and its late ones.
//!
//! Uploads whose order is unknown are all the last. In a repository, the last commit with each penalty stands for the late ones.

use std::collections::BTreeSet;

use super::Cohort;
use super::students::{Set, Student};
use crate::grade::marks::late::CLOSED;

/// The end of each upload's range of late days that a grade is computed for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Bound {
    Least,
    Most,
}

impl Cohort<'_> {
    pub(super) fn days(&self, upload: usize, bound: Bound) -> u32 {
        self.lateness[upload].days[bound as usize]
    }

    /// Returns the students who get a grade, or would if they were in the roster.
    pub(crate) fn present(&self) -> impl Iterator<Item = (usize, &Student)> {
        self.students.all.iter().enumerate().filter(|(_, student)| {
            !student.has_left && (student.row.is_some() || !student.uploads.is_empty())
        })
    }

    /// Returns the uploads whose results a student's grade needs.
    pub(crate) fn needed(&self, student: &Student) -> Set {
        &self.candidates(student, Bound::Least) | &self.candidates(student, Bound::Most)
    }

    /// Returns the uploads whose results any grade needs.
    pub(crate) fn all_needed(&self) -> Set {
        self.present().flat_map(|(_, student)| self.needed(student)).collect()
    }

    pub(super) fn candidates(&self, student: &Student, bound: Bound) -> Set {
        // Mailed work stands in for the upload that it corrects, so discarding that one revives none of the earlier ones.
        let corrected =
            |at: &usize| self.uploads.position(self.uploads.all[*at].mail.as_ref()?.corrects.as_ref()?);
        let corrected = student.uploads.iter().filter_map(corrected);
        let mut open = student.uploads.clone();
        open.extend(
            corrected.filter(|at| student.own.contains(at) && !self.students.discards.void.contains(at)),
        );
        if open.iter().any(|at| self.days(*at, bound) != CLOSED) {
            open.retain(|at| self.days(*at, bound) != CLOSED);
        }

        let (commits, others): (Vec<usize>, Vec<usize>) =
            open.iter().partition(|at| self.uploads.all[**at].origin.commit.is_some());
        let mut candidates = self.last_commits(&commits, bound);
        candidates.extend(self.last_and_late(&others, bound));
        &candidates & &student.uploads
    }

    /// Leaves out each commit that has a child with the same penalty.
    fn last_commits(&self, commits: &[usize], bound: Bound) -> Set {
        let commit = |at: &usize| self.uploads.all[*at].origin.commit.as_ref();
        let level =
            |at: &usize| (self.days(*at, bound) > 0, self.rules.percent(self.days(*at, bound)).to_bits());
        let parents = commits.iter().flat_map(|at| {
            commit(at).into_iter().flat_map(|commit| &commit.parents).map(|id| (id, level(at)))
        });
        let superseded = BTreeSet::from_iter(parents);

        let is_last =
            |at: &&usize| commit(at).is_some_and(|commit| !superseded.contains(&(&commit.id, level(at))));
        commits.iter().filter(is_last).copied().collect()
    }

    fn last_and_late(&self, uploads: &[usize], bound: Bound) -> Set {
        // Mailed work competes with the others, and an upload without any work replaces none.
        let is_punctual = |at: &usize| self.days(*at, bound) == 0 && self.uploads.all[*at].mail.is_none();
        let replaces = |later: &usize, at: &usize| {
            is_punctual(later) && !self.uploads.all[*later].is_refused() && self.precedes(*at, *later)
        };

        let last = Set::from_iter(
            uploads
                .iter()
                .filter(|at| !is_punctual(at) || !uploads.iter().any(|later| replaces(later, at)))
                .copied(),
        );
        // Stated times can contradict the platform's order.
        if last.is_empty() { uploads.iter().copied().collect() } else { last }
    }

    /// Returns whether one upload is known to be older than another.
    pub(super) fn precedes(&self, earlier: usize, later: usize) -> bool {
        let [first, second] = [earlier, later].map(|at| &self.students.origins[at]);
        let arrivals = self.lateness[earlier].arrival.zip(self.lateness[later].arrival);
        let by_commit =
            first.commit.as_ref().zip(second.commit.as_ref()).map(|(first, second)| first.time < second.time);
        let by_number = first.attachment.zip(second.attachment).map(|(first, second)| first < second);
        by_commit.or(by_number).or(arrivals.map(|([_, first], [second, _])| first < second)).unwrap_or(false)
    }

    /// Tells a student why the feedback is not about their latest upload, if it is not.
    pub(super) fn other_uploads(&self, student: &Student, counted: usize) -> Option<String> {
        let time = &self.lateness[counted].time;
        let time = if time.is_empty() { String::new() } else { format!(" ({time})") };
        let is_later = |at: &&usize| {
            self.precedes(counted, **at) || self.days(**at, Bound::Least) > self.days(counted, Bound::Least)
        };
        let is_closed =
            student.uploads.iter().filter(is_later).map(|at| self.days(*at, Bound::Least) == CLOSED).min()?;

        let why = if is_closed { "is past the deadline" } else { "earns no more" };
        Some(format!("this work counts{time}; later work {why}"))
    }

    /// Returns the latest upload that may count for a student, other than mailed work.
    pub(crate) fn latest(&self, student: &Student) -> Option<usize> {
        let mut uploads = self.candidates(student, Bound::Least);
        uploads.retain(|at| self.uploads.all[*at].mail.is_none());
        let is_last = |at: &&usize| !uploads.iter().any(|other| self.precedes(**at, *other));
        uploads.iter().filter(is_last).max_by_key(|at| self.days(**at, Bound::Least)).copied()
    }
}
