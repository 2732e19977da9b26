//! The facts that a run of `grade` begins with: its options, completed by what earlier runs knew.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result};
use jiff::ZonedDateTime;

use crate::console::listed;
use crate::grade::intake::names::KnownNames;
use crate::grade::intake::origin::Origin;
use crate::grade::intake::{self, Course, Intake, Submission};
use crate::grade::marks::late;
use crate::grade::marks::{self, Marks};
use crate::grade::migration;
use crate::grade::options::Options;
use crate::grade::review::students;
use crate::grade::roster::Roster;
use crate::grade::run::exam::{self, Exam};
use crate::grade::store::class::Class;
use crate::grade::store::earlier::Earlier;
use crate::grade::store::grades::{Graded, Grading};
use crate::grade::store::log;
use crate::parallel;

/// See the module.
#[derive(Debug)]
pub(crate) struct Facts<'a> {
    pub(crate) options: &'a Options,
    pub(crate) earlier: Option<Earlier>,
    pub(crate) marks: Marks,
    pub(crate) roster: Option<Roster>,
    pub(crate) deadline: Option<ZonedDateTime>,
    /// The grading that the folder has already.
    resumed: Option<Grading>,
}

impl<'a> Facts<'a> {
    pub(crate) fn read(options: &'a Options) -> Result<Self> {
        let out = &options.out;
        // Opening the log reports any damage.
        let resumed = log::read(&out.join(log::FILE)).ok().map(|(grading, _)| grading);
        let earlier = match &options.since {
            Some(path) => Some(Class::since(path, options.is_partial())?),
            None if resumed.is_some() => Earlier::kept(out)?,
            None => None,
        };
        // They are copied only when the log begins, so that a failed run leaves no copy that can become outdated.
        let marks = match (Marks::read(out)?, &earlier) {
            (None, Some(earlier)) if options.since.is_some() => {
                migration::convert_marks(&earlier.folder)?;
                Marks::read(&earlier.folder)?
            }
            (own, _) => own,
        };
        let marks = marks.unwrap_or_default();
        let before = resumed.as_ref().or(earlier.as_ref().map(|earlier| &earlier.grading));
        let deadline = match (&options.deadline, before.and_then(|grading| grading.deadline.as_ref())) {
            (Some(text), _) => Some(marks.deadline(text).context("`--deadline`")?),
            (None, Some(text)) => Some(text.parse().context("the earlier grading's `--deadline`")?),
            (None, None) => None,
        };
        let facts = Self { options, earlier, marks, roster: None, deadline, resumed };
        Ok(Self { roster: Roster::read(&options.outcome.gradebook, &facts.folders())?, ..facts })
    }

    /// Returns the folder of results, and then that of the earlier grading.
    pub(crate) fn folders(&self) -> Vec<&Path> {
        [&*self.options.out].into_iter().chain(self.earlier_folder()).collect()
    }

    pub(crate) fn earlier_folder(&self) -> Option<&Path> {
        self.earlier.as_ref().map(|earlier| &*earlier.folder)
    }

    pub(crate) fn exam(&self) -> Result<Exam> {
        let mut exam = Exam::read(self.options)?;

        let continues = self.options.since.is_none() && !self.options.is_partial();
        if let Some(resumed) = self.resumed.as_ref().filter(|_| continues) {
            exam.continue_with(&Vec::from_iter(resumed.suites.keys().cloned()))?;
        }

        // A regrade of some tests needs the others too, for new uploads.
        if let Some(earlier) = self.completing() {
            exam.include(|suite| earlier.grading.suites.contains_key(suite))?;
        }
        Ok(exam)
    }

    /// Returns a warning if suites count that the options have not chosen.
    pub(crate) fn unchosen_suites(&self, exam: &Exam) -> Option<String> {
        let chosen = &self.options.suites;
        if chosen.is_empty() {
            return exam::several_labs(&exam.suites);
        }

        let earlier = self.completing().filter(|_| self.options.since.is_some())?;
        let others = listed(earlier.grading.suites.keys().filter(|suite| !chosen.contains(suite)));
        (!others.is_empty()).then(|| {
            format!("the earlier results of {others} count too; to leave them out, grade without `--since`")
        })
    }

    /// Returns the earlier grading, if only some of its tests are graded again.
    pub(crate) fn completing(&self) -> Option<&Earlier> {
        self.earlier.as_ref().filter(|earlier| earlier.completes)
    }

    /// Finds the submissions of the whole class.
    pub(crate) fn intake(&self, course: &Course) -> Result<Intake> {
        let options = self.options;
        if options.single {
            return intake::single(&options.submissions, course);
        }
        let given = [&options.outcome.gradebook.roster, &options.handout, &options.hidden];
        let mut own = self.folders();
        own.extend(given.into_iter().filter_map(Option::as_deref));
        let mut intake = intake::find(&options.submissions, &own, options.platform, course)?;
        intake.downloads.retain(|_| !options.only_adds);

        let read =
            |folder: &Path| log::read(&folder.join(log::FILE)).map(|(_, class)| class).unwrap_or_default();
        let earlier = self.earlier_folder().map(read).unwrap_or_default();
        let logged = BTreeMap::from_iter(earlier.clone().into_iter().chain(read(&options.out)));
        // The login in a clone's name shows only beside those of the class.
        for new in &mut intake.submissions {
            if let Some(old) = logged.get(&new.name) {
                new.keep_authors(&old.origin);
            }
        }

        // All shards must agree on the names, so what only one of them knows is left to the merge.
        let logged = if options.shard.is_some() { &earlier } else { &logged };
        let may_be_groups = &|old: &Origin, new: &Origin| {
            students::may_be_groups([old, new], &self.marks, self.roster.as_ref())
        };
        KnownNames { logged, may_be_groups }.keep(&mut intake.submissions);
        Ok(intake)
    }

    /// Returns the submissions of this shard. Each repository is at its last commit before the deadline, or before the end of its
    /// authors' longest extension.
    pub(crate) fn submissions(&self, class: &[Submission], course: &Course) -> Result<Vec<Submission>> {
        let mut here = Vec::from_iter(class.iter().cloned().enumerate());
        here.retain(|(_, one)| self.options.shard.is_none_or(|shard| shard.has(&one.name)));
        if let Some(deadline) = &self.deadline {
            let ungraded = |one: &Submission| Graded {
                origin: one.origin.clone(),
                ..Graded::new(&one.name, one.name.clone())
            };
            let mut class = Vec::from_iter(class.iter().map(ungraded));
            let mut clues = students::extensions(&mut class, &self.marks, self.roster.as_ref());
            let mut work = Vec::new();
            for (at, submission) in &mut here {
                let extensions = clues.remove(at).unwrap_or_default().extensions;
                work.push((submission, late::extended(deadline, &extensions).context(marks::FILE)?));
            }
            parallel::with_progress("choosing commits", work, |(submission, own)| {
                submission.rewind(own.map(|own| own.timestamp()), course);
            })?;
        }
        Ok(here.into_iter().map(|(_, submission)| submission).collect())
    }
}
