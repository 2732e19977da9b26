//! Adds to the uploads of a class: those of the downloads, the times in the roster, the commits that may count, and mailed work.

use std::collections::BTreeSet;

use anyhow::{Context, Result};

use crate::console::{count, listed, note};
use crate::grade::compute::students::Set;
use crate::grade::compute::{Cohort, times};
use crate::grade::folder::Folder;
use crate::grade::intake::mailed::{self, Mailed};
use crate::grade::intake::origin::{Origin, Platform};
use crate::grade::intake::{Course, Found, Intake, read_commit};
use crate::grade::marks::Marks;
use crate::grade::roster::Roster;
use crate::grade::store::uploads::{self, Download, Mail, Upload, Uploads, Work};
use crate::grade::store::work;
use crate::grade::testing::NO_EXAM;
use crate::parallel;

/// See the module.
pub(super) struct Receiver<'a> {
    pub(super) folder: &'a Folder,
    pub(super) roster: Option<&'a Roster>,
    pub(super) marks: &'a Marks,
    /// Without its handout, a folder can only be marked.
    pub(super) course: Option<&'a Course>,
}

impl Receiver<'_> {
    pub(super) fn receive(&self, uploads: &mut Uploads, intake: Intake) -> Result<()> {
        let given = self
            .course
            .map(|course| self.add_downloads(uploads, intake, course))
            .transpose()?
            .unwrap_or_default();
        if let Some(roster) = self.roster {
            let dates = times::observe(uploads, &self.cohort(uploads)?.students, roster, &given);
            uploads.dates.extend(dates);
        }
        uploads.write(self.folder)?;

        let mailed = self.folder.join("mailed");
        let Some(course) = self.course else {
            anyhow::ensure!(!mailed.exists(), NO_EXAM);
            return Ok(());
        };
        self.read_commits(uploads, course)?;
        self.add_mailed(uploads, mailed::all(&mailed, course)?, course)?;
        uploads.write(self.folder)
    }

    fn cohort<'u>(&'u self, uploads: &'u Uploads) -> Result<Cohort<'u>> {
        Cohort::new(uploads, self.roster, self.marks)
    }

    /// Returns the positions of the downloads' uploads.
    fn add_downloads(&self, uploads: &mut Uploads, intake: Intake, course: &Course) -> Result<Set> {
        uploads.handouts.insert(course.handout.edition.grading_hash.clone());
        if intake.submissions.is_empty() {
            return Ok(Set::new());
        }

        let read = parallel::with_progress("reading submissions", intake.submissions, |submission| {
            let keep = |Found { origin, content }| {
                let work = content.map(|content| Work::keep(content, self.folder, course)).transpose()?;
                Ok(Upload::new(&submission.name, origin, work, None))
            };
            submission.versions(course).into_iter().map(keep).collect::<Result<Vec<_>>>()
        })?;
        let known = uploads.all.len();
        let mut given = Set::new();
        for versions in read {
            given.extend(versions?.into_iter().map(|upload| uploads.add(upload)));
        }

        let platforms = intake.platforms.iter().map(|(platform, entries)| match platform {
            Platform::Plain => format!("plain names ({entries})"),
            _ => format!("{platform:?} ({entries})"),
        });
        let new = count(uploads.all.len() - known, "new upload");
        let number =
            uploads.number(Download { uploads: given.clone(), strays: BTreeSet::from_iter(intake.strays) });
        note(format!("platform: {}; download {number} has {new}", listed(platforms)));
        Ok(given)
    }

    /// Reads the commits that may count under the current deadlines, as far as their clones are still there.
    fn read_commits(&self, uploads: &mut Uploads, course: &Course) -> Result<()> {
        let layout = uploads::layout(course);
        let unread = self.cohort(uploads)?.all_needed().into_iter().filter_map(|at| {
            let Upload { origin, work, .. } = &uploads.all[at];
            let is_unread = work.as_ref().is_none_or(|work| work.layout != layout);
            origin
                .commit
                .clone()
                .filter(|commit| is_unread && commit.repository.exists())
                .map(|commit| (at, commit))
        });

        let keep = |(at, commit)| (at, Work::keep(read_commit(&commit, course), self.folder, course));
        for (at, work) in parallel::with_progress("reading commits", unread.collect(), keep)? {
            let (known, work) = (&mut uploads.all[at].work, work?);
            if known.is_none() || work.refused.is_none() {
                *known = Some(work);
            }
        }
        Ok(())
    }

    fn add_mailed(&self, uploads: &mut Uploads, mut mailed: Vec<Mailed>, course: &Course) -> Result<()> {
        let known = Vec::from_iter(uploads.all.iter().filter_map(|upload| upload.mail.as_ref()));
        mailed.retain(|new| !known.iter().any(|mail| mail.student == new.student() && mail.hash == new.hash));
        if mailed.is_empty() {
            return Ok(());
        }

        let cohort = self.cohort(uploads)?;
        let read = |mailed: &Mailed| {
            self.mailed(mailed, &cohort, course)
                .with_context(|| format!("cannot add `mailed/{}`", mailed.student()))
        };
        for upload in mailed.iter().map(read).collect::<Result<Vec<_>>>()? {
            uploads.add(upload);
        }
        Ok(())
    }

    /// Reads mailed work as a correction of the student's latest upload, also if that is discarded.
    fn mailed(&self, mailed: &Mailed, cohort: &Cohort<'_>, course: &Course) -> Result<Upload> {
        let named = match cohort.students.named(mailed.student(), self.roster) {
            Err(_) if self.roster.is_none() => Set::new(),
            named => named?,
        };
        let student = named.first().map(|at| &cohort.students.all[*at]);
        let upload = |at: usize| Some(&cohort.uploads.all[at]).filter(|upload| upload.mail.is_none());
        let corrected = student.and_then(|student| {
            cohort.latest(student).into_iter().chain(student.own.iter().rev().copied()).find_map(upload)
        });
        let name = corrected.map_or(mailed.student(), |upload| &upload.name);

        // A second mail builds on the first.
        let corrects = corrected.map(|upload| upload.id.clone());
        let earlier_mails =
            student.iter().flat_map(|student| &student.uploads).map(|at| &cohort.uploads.all[*at]);
        let base =
            earlier_mails.filter(|upload| upload.mail.as_ref().is_some_and(|mail| mail.corrects == corrects));
        let base = corrected
            .into_iter()
            .chain(base)
            .filter_map(|upload| work::read(self.folder, upload.hash()?))
            .next_back();
        let work = Work::keep(mailed.read_over(&base.unwrap_or_default(), course), self.folder, course)?;

        let rivals = student.iter().flat_map(|student| cohort.needed(student)).filter_map(upload);
        let rivals =
            rivals.map(|upload| upload.id.clone()).filter(|id| Some(id) != corrects.as_ref()).collect();
        let mail = Mail { student: mailed.student().to_owned(), hash: mailed.hash.clone(), corrects, rivals };
        let upload = Upload::new(name, Origin::default(), Some(work), Some(mail));
        let time = corrected
            .map(|corrected| format!(", with the time of upload {}", corrected.id))
            .unwrap_or_default();
        note(format!("mailed/{} is upload {}{time}", mailed.student(), upload.id));
        Ok(upload)
    }
}
