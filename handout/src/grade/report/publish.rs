//! Ends every command: computes the grades from the log, the marks and the roster, writes all reports, and prints the grades that changed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Instant;

use anyhow::Result;

use crate::console::{count, listed, note, say};
use crate::grade::folder;
use crate::grade::marks::names::Target;
use crate::grade::marks::{self, Applied, Fault, Marks};
use crate::grade::report::{self, changes};
use crate::grade::review::falls::Baselines;
use crate::grade::review::questions::{self, Question};
use crate::grade::review::student::Student;
use crate::grade::review::students::{self, Decided};
use crate::grade::review::ties::Ties;
use crate::grade::review::{offers, paste};
use crate::grade::roster::{GRADEBOOK, Gradebook, GradebookOptions, LeftOut, Roster};
use crate::grade::store::class::Class;
use crate::grade::store::downloads::Downloads;
use crate::grade::store::grades::Graded;
use crate::grade::store::{files, log, shard};

/// A class whose reports are written, or withheld.
#[derive(Debug)]
pub(crate) struct Published<'a> {
    out: &'a Path,
    pub(crate) class: Class,
    pub(crate) marks: Applied,
    pub(crate) students: Vec<Student>,
    gradebook: Option<Gradebook>,
    /// The things that need a person.
    pub(crate) attention: Vec<Question>,
    pub(crate) warnings: Vec<String>,
    /// A line for each grade that this run has changed.
    pub(crate) changes: Vec<String>,
    /// A line for each grade in the export that is taken to have the platform's late penalty.
    deductions: Vec<String>,
    /// Whether no report was written, because of an error in the marks.
    pub(crate) is_withheld: bool,
}

/// Writes the reports, unless the marks have an error.
pub(crate) fn publish<'a>(out: &'a Path, roster: Option<&Roster>) -> Result<Published<'a>> {
    let mut class = Class::read(out)?;
    let decisions = Marks::read(out)?.unwrap_or_default();
    let waiting = waiting(&class, out, &decisions);
    // The roster and the marks fit once all shards are merged.
    let is_whole = class.grading.shard.is_none();
    let mut ties = Ties::read(out)?;
    if ties.baselines.is_empty() && is_whole {
        ties.baselines = first_baselines(&class, &decisions, out)?;
    }
    let downloads = Downloads::read(&[out])?;
    let (undeducted, deductions) = students::undo_deductions(&class, &decisions, roster).unzip();
    let roster = undeducted.as_ref().or(roster);

    let decide = |class: &mut Class, marks: &Marks, ties: &mut Ties| {
        students::decide(class, marks, roster.filter(|_| is_whole), ties, waiting.is_empty())
    };
    let mut unmarked = class.for_trial();
    let mut decided = decide(&mut class, &decisions, &mut ties)?;
    ties.asked = Some(std::mem::take(&mut decided.asked));
    offers::disarm(&mut decided, &decisions, |pasted| decide(&mut unmarked, pasted, &mut ties.clone()))?;

    let Decided { students, marks, gradebook, recipients, mut attention, .. } = decided;
    attention
        .extend(decisions.unreachable_policy(&class).and_then(|text| Question::of_policy(text, &decisions)));
    let others =
        downloads.all_questions(&class.graded).chain(questions::other_tests(&class).map(|(text, _)| text));
    attention.extend(others.filter_map(|text| Question::unless_settled(text, &decisions)));
    downloads.write(out)?;

    let warnings = warnings(&class, roster, &decisions, &marks);
    let is_withheld = match marks.fault {
        Some(Fault::Invalid) => true,
        // Without a roster there is no gradebook to spoil. A trial may lack students or tests that the marks name.
        Some(Fault::Unfit) => gradebook.is_some(),
        None => false,
    };
    let changes = changes::find(&class, &students, roster, out);

    folder::withdraw_grades(out)?;
    if !is_withheld {
        if is_whole {
            ties.write(out)?;
            attention.extend(waiting);
        }
        report::write(&class, &students, &recipients, &attention, out)?;
    }

    // `mark` finishes a withheld run, and needs its roster for that. The roster records the grades before anybody can import them.
    let written = gradebook.as_ref().filter(|_| !is_withheld);
    roster.map(|roster| roster.keep(out, written)).transpose()?;
    written.map(|book| files::save(&out.join(GRADEBOOK), &book.csv)).transpose()?;

    let deductions = deductions.unwrap_or_default();
    Ok(Published {
        out,
        class,
        marks,
        students,
        gradebook,
        attention,
        warnings,
        changes,
        deductions,
        is_withheld,
    })
}

/// Returns the grades under the kept roster, for an older folder that has recorded none.
fn first_baselines(class: &Class, marks: &Marks, out: &Path) -> Result<Baselines> {
    let mut ties = Ties::default();
    if let Ok(Some(kept)) = Roster::read(&GradebookOptions::default(), &[out]) {
        students::decide(&mut class.for_trial(), marks, Some(&kept), &mut ties, true)?;
    }
    Ok(ties.baselines)
}

/// Returns the warnings that `reasons` does not settle, each after the name of its submission or student.
fn warnings(class: &Class, roster: Option<&Roster>, marks: &Marks, applied: &Applied) -> Vec<String> {
    let name = |target: Target| match target {
        Target::Submission(at) => class.graded[at].name.clone(),
        Target::Absent(row) => roster.map(|roster| roster.student(row)).unwrap_or_default(),
    };
    let open = applied.warnings.iter().filter(|(_, text)| !marks.settles(text));
    open.map(|(target, text)| format!("{}: {text}", listed([name(*target)]))).collect()
}

/// Returns a question for each submission that has no result yet.
fn waiting(class: &Class, folder: &Path, marks: &Marks) -> Vec<Question> {
    let graded = class.graded.iter().flat_map(|graded| graded.origin.uploads.iter().chain([&graded.name]));
    let graded: BTreeSet<String> = graded.cloned().collect();
    // Older folders do not list their class.
    let found = shard::read_class(folder).unwrap_or_default();
    let interrupted = found
        .difference(&graded)
        .map(|name| Question::new(format!("{name}: has no result here; grade it with --resume")));

    // Older folders, and results without their log, carried no results over.
    let earlier = class.earlier.iter().flat_map(|earlier| earlier.names());
    let lacking = earlier.filter(|name| !graded.contains(name) && !found.contains(name));
    let lacking = lacking.map(|name| questions::only_earlier(&name)).filter(|text| !marks.settles(text));
    let answer = |text: &str| paste::alternative(&paste::zero("reasons", &[text]));
    interrupted.chain(lacking.map(|text| Question { answer: answer(&text), ..Question::new(text) })).collect()
}

/// Ties the marks and the roster to the uploads that are graded so far, before new ones replace these. A new folder of results
/// takes the ties of the `earlier` one.
pub(crate) fn tie_before_grading(out: &Path, earlier: Option<&Path>) -> Result<()> {
    // Opening the log reports any damage.
    let has_log = |folder: &&Path| log::read(&folder.join(log::FILE)).is_ok();
    let Some(from) = [out].into_iter().chain(earlier).find(has_log) else { return Ok(()) };
    let (mut class, mut ties) = (Class::read(from)?, Ties::read(from)?);
    if class.grading.shard.is_none() {
        let (marks, roster) =
            (Marks::read(from)?.unwrap_or_default(), Roster::read(&GradebookOptions::default(), &[from])?);
        let is_complete = waiting(&class, from, &marks).is_empty();
        let undeducted = students::undo_deductions(&class, &marks, roster.as_ref()).map(|(roster, _)| roster);

        // The coming report must still see that the marks have changed. Their times may be about the coming uploads.
        let baselines = ties.baselines.clone();
        let times = ties.times.clone();
        students::decide(&mut class, &marks, undeducted.or(roster).as_ref(), &mut ties, is_complete)?;
        ties.times.restore(times);
        if !baselines.is_empty() {
            ties.baselines = baselines;
        }
    }
    ties.write(out)
}

impl Published<'_> {
    /// Prints the end of a grading, and returns what [`conclude`](Self::conclude) does.
    pub(crate) fn summarize(&self, started: Instant, strict: bool) -> bool {
        if !self.is_withheld {
            say(report::summary(&self.class, started.elapsed().as_secs()).trim_end());
        }
        self.conclude(strict)
    }

    /// Prints the problems of the marks, and the files that were not written because of them.
    fn explain_withholding(&self) {
        for problem in self.marks.failures(&self.class.graded) {
            say(format!("FAIL  {problem}"));
        }

        let gradebook = self.gradebook.as_ref().map(|_| format!("{GRADEBOOK}, ")).unwrap_or_default();
        let reports = format!("{gradebook}grades.csv and the class's other reports");
        let out = self.out.display();
        note(format!("error: `{out}/{}` has an error, so {reports} were not written", marks::FILE));
        note(format!(
            "there is nothing to import, but the test results are kept; correct the file, and run `mark` on `{out}`"
        ));
    }

    /// Prints the late work that the grades do not show.
    fn list_late_work(&self) {
        let has_later =
            |one: &&Graded| one.origin.commit.as_ref().is_some_and(|commit| commit.next.is_some());
        let names = Vec::from_iter(self.class.graded.iter().filter(has_later).map(|one| one.name.as_str()));
        if !names.is_empty() {
            say(format!("repositories with ungraded commits after `--deadline`: {}", names.join(", ")));
        }

        if !self.deductions.is_empty() {
            say(format!("grades that the platform's late policy has lowered: {}", self.deductions.len()));
        }
        for deduction in &self.deductions {
            say(format!("  {deduction}"));
        }
    }

    /// Prints the students that the gradebook lacks.
    fn list_left_out(&self, left_out: &BTreeMap<usize, LeftOut>) {
        if !left_out.is_empty() {
            say(format!("left out of the gradebook: {}", left_out.len()));
        }

        let all =
            self.students.iter().filter_map(|student| Some((&student.name, left_out.get(&student.row?)?)));
        let (imported, others): (Vec<_>, Vec<_>) = all.partition(|(_, why)| **why == LeftOut::Imported);
        for (name, why) in others {
            say(format!("  {}: {why}", listed([name])));
        }
        if !imported.is_empty() {
            say(format!("  {}: {}", listed(imported.iter().map(|(name, _)| name)), LeftOut::Imported));
        }
    }

    /// Prints the changed grades, the flags, and the places of the reports. Returns false if they were withheld, or if there are flags and `strict` is set.
    pub(crate) fn conclude(&self, strict: bool) -> bool {
        if self.is_withheld {
            self.explain_withholding();
            return false;
        }

        say(format!("suites that count: {}", self.class.grading.shares()));
        self.list_late_work();
        say(format!("grades changed: {}", self.changes.len()));
        for change in &self.changes {
            say(format!("  {}", change.replace('\n', "\\n")));
        }

        for warning in &self.warnings {
            say(format!("warning: {warning}"));
        }
        say(format!("flagged for review: {}", self.attention.len()));
        for question in &self.attention {
            say(format!("  {}", question.line().replace('\n', "\\n")));
            for line in question.answer.lines() {
                say(format!("      {line}"));
            }
        }
        if self.attention.iter().any(|question| !question.answer.is_empty()) {
            let file = self.out.join(marks::FILE);
            say(format!("once you have checked a case, add its lines to {} and run `mark`", file.display()));
        }
        if let Some(Gradebook { column, read, restored, left_out, .. }) = &self.gradebook {
            say(format!("columns read from the roster: {}", listed(read)));
            if !restored.is_empty() {
                say(format!("columns kept from your earlier roster: {}", listed(restored)));
            }
            let absent: Vec<&str> =
                self.students.iter().filter(|one| one.is_absent).map(|one| one.name.as_str()).collect();
            if !absent.is_empty() {
                say(format!("{} without a submission: {}", count(absent.len(), "student"), listed(absent)));
            }
            self.list_left_out(left_out);
            say(format!("the gradebook: {} ({column})", self.out.join(GRADEBOOK).display()));
        }
        let feedback = self.out.join(report::FEEDBACK);
        if feedback.exists() {
            say(format!("the feedback to upload: {}", feedback.display()));
            for mailed in self.class.graded.iter().filter(|one| one.origin.people.is_empty()) {
                say(format!("  it lacks submissions/{}/feedback.txt; send that yourself", mailed.name));
            }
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
