//! Writes all reports of a folder of results. They are a function of its log, its earlier grading, its marks, its roster and their ties.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use anyhow::Result;

use crate::console::{count, listed, say};
use crate::grade::class::Class;
use crate::grade::marks::{self, Applied, Marks};
use crate::grade::roster::{GRADEBOOK, Gradebook, GradebookOptions, Roster};
use crate::grade::students::{self, Decided, Student};
use crate::grade::ties::Ties;
use crate::grade::{log, report, shard};

/// A class whose reports are written.
#[derive(Debug)]
pub(super) struct Published<'a> {
    out: &'a Path,
    pub(super) class: Class,
    pub(super) marks: Applied,
    students: Vec<Student>,
    gradebook: Option<Gradebook>,
    /// The things that need a person, one a line.
    pub(super) attention: Vec<String>,
}

/// Writes the reports. `of_download` are the things in the download that need a person.
pub(super) fn publish<'a>(
    out: &'a Path,
    roster: Option<&Roster>,
    of_download: &[String],
) -> Result<Published<'a>> {
    let mut class = Class::read(out)?;
    let decisions = Marks::read(out)?.unwrap_or_default();
    roster.map(|roster| roster.keep(out)).transpose()?;

    let waiting = waiting(&class, out, roster.is_some());
    // The roster and the marks fit once all shards are merged.
    let is_whole = class.grading.shard.is_none();
    let mut ties = Ties::read(out)?;
    let Decided { students, marks, gradebook, recipients, mut attention } =
        students::decide(&mut class, &decisions, roster.filter(|_| is_whole), &mut ties, waiting.is_empty())?;
    attention.extend_from_slice(of_download);
    if is_whole {
        ties.write(out)?;
        attention
            .extend(waiting.iter().map(|name| format!("{name}: has no result here; grade it with --resume")));
        attention.extend(marks.problems.iter().map(|problem| format!("{}: {problem}", marks::FILE)));
    }
    if let Some(book) = &gradebook {
        report::save(&out.join(GRADEBOOK), &book.csv)?;
    }
    report::write(&class, &students, &recipients, &attention, out)?;
    Ok(Published { out, class, marks, students, gradebook, attention })
}

/// Returns the submissions that have no result yet.
fn waiting(class: &Class, folder: &Path, has_roster: bool) -> BTreeSet<String> {
    // Older folders do not list their class. A regrade may cover only some students.
    let mut waiting = shard::read_class(folder).unwrap_or_default();
    waiting.extend(
        class.earlier.iter().filter(|_| has_roster).flat_map(|earlier| earlier.graded.keys().cloned()),
    );
    for name in class.graded.iter().flat_map(|graded| graded.origin.uploads.iter().chain([&graded.name])) {
        waiting.remove(name);
    }
    waiting
}

/// Ties the marks and the roster to the uploads that are graded so far, before new ones replace these. A new folder of results
/// takes the ties of the `earlier` one.
pub(super) fn tie_before_grading(out: &Path, earlier: Option<&Path>) -> Result<()> {
    // Opening the log reports any damage.
    let has_log = |folder: &&Path| log::read(&folder.join(log::FILE)).is_ok();
    let Some(from) = [out].into_iter().chain(earlier).find(has_log) else { return Ok(()) };
    let (mut class, mut ties) = (Class::read(from)?, Ties::read(from)?);
    if class.grading.shard.is_none() {
        let (marks, roster) =
            (Marks::read(from)?.unwrap_or_default(), Roster::read(&GradebookOptions::default(), &[from])?);
        let is_complete = waiting(&class, from, roster.is_some()).is_empty();
        students::decide(&mut class, &marks, roster.as_ref(), &mut ties, is_complete)?;
    }
    ties.write(out)
}

impl Published<'_> {
    /// Prints the end of a grading, and returns like [`conclude`](Self::conclude).
    pub(super) fn summarize(&self, started: Instant, strict: bool) -> bool {
        say(report::summary(&self.class, started.elapsed().as_secs()).trim_end());
        self.conclude(strict)
    }

    /// Prints the things that need a person, and the places of the reports. Returns false if there are some and `strict` is set.
    pub(super) fn conclude(&self, strict: bool) -> bool {
        say(format!("needs a person: {}", self.attention.len()));
        for line in &self.attention {
            say(format!("  {}", line.replace('\n', "\\n")));
        }
        if let Some(Gradebook { column, read, .. }) = &self.gradebook {
            say(format!("columns read from the roster: {}", listed(read)));
            let absent: Vec<&str> =
                self.students.iter().filter(|one| one.is_absent).map(|one| one.name.as_str()).collect();
            if !absent.is_empty() {
                say(format!("{} without a submission: {}", count(absent.len(), "student"), listed(absent)));
            }
            say(format!("the gradebook: {} ({column})", self.out.join(GRADEBOOK).display()));
        }
        let feedback = self.out.join(report::FEEDBACK);
        if feedback.exists() {
            say(format!("the feedback to upload: {}", feedback.display()));
        }
        let by_group = self.out.join(report::GROUP_FEEDBACK);
        if by_group.exists() {
            say(format!(
                "warning: some versions of Moodle need {} for teams; check the names on its confirmation page",
                by_group.display()
            ));
        }
        say(format!("the class: {}", self.out.join("index.html").display()));
        !strict || self.attention.is_empty()
    }
}
