//! Grades a class.
//!
//! **A grade follows from the uploads, the tests and `marks.toml`, and every run prints the grades that it changes.** So `grade`,
//! `regrade` and `--merge` only add test results to a log. They and `mark` all end in [`publish`], which computes every grade afresh,
//! writes all reports from it, and lists the differences from the last ones.
//!
//! | Stage | Job |
//! |---|---|
//! | `intake` | splits a download into submissions |
//! | `run` | compiles and tests each one in a sandbox |
//! | `store` | keeps the test results |
//! | `roster` | finds the students of each submission, and fills the gradebook |
//! | `marks` | applies `marks.toml` and its late policy |
//! | `review` | combines these into each student's grade, and flags what needs a review |
//! | `report` | writes the pages, the tables and the feedback |

mod folder;
mod intake;
mod marks;
mod merge;
mod migration;
mod options;
mod regrade;
mod replay;
mod report;
mod review;
mod roster;
mod run;
mod store;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Instant;

use anyhow::{Result, ensure};

use crate::console::{count, listed, note, say};
use crate::parallel;

pub(crate) use review::machine::is_suspect;

use intake::{Course, Submission, dates};
use marks::Marks;
use report::publish::publish;
use roster::{GRADEBOOK, Roster};
use run::facts::Facts;
use run::pending::Pending;
use run::prepare::{self, prepare};
use store::log;

pub(crate) use intake::limits;
pub(crate) use intake::origin::Platform;
pub(crate) use merge::run as merge;
pub(crate) use options::{Options, Outcome};
pub(crate) use regrade::Regrade;
pub(crate) use replay::Replay;
pub(crate) use run::exam::several_labs;
pub(crate) use store::grades::{Conditions, Shown};
pub(crate) use store::shard::Shard;

/// Grades; returns true if every submission has a result, and the grades are written.
pub(crate) fn run(options: &Options) -> Result<bool> {
    folder::claim(&options.out)?;
    let done = grade_class(options);
    // Without `--resume`, a folder with results is only refused.
    if options.resume { or_withdraw_grades(&options.out, done) } else { done }
}

/// Passes on the result of a run. If that has failed, its folder keeps no gradebook that could be taken for the new one.
fn or_withdraw_grades<T>(out: &Path, result: Result<T>) -> Result<T> {
    if result.is_err() && out.join(GRADEBOOK).exists() {
        folder::withdraw_grades(out)?;
        note(format!("there is no {GRADEBOOK} to import until a run succeeds"));
    }
    result
}

fn grade_class(options: &Options) -> Result<bool> {
    let started = Instant::now();
    // Mistakes in files that are needed at the end are reported before hours are spent.
    let facts = Facts::read(options)?;
    let exam = facts.exam()?;
    let course = exam.course()?;
    let intake = facts.intake(&course)?;
    let platforms = intake.platforms.iter().map(|(platform, uploads)| match platform {
        Platform::Plain => format!("plain names ({})", count(*uploads, "upload")),
        _ => format!("{platform:?} ({})", count(*uploads, "upload")),
    });
    note(format!("platform: {}", listed(platforms)));
    if let Some(chosen) = options.platform.filter(|chosen| !intake.platforms.contains_key(chosen)) {
        note(format!("warning: no upload is named as in a download of {chosen:?}"));
    }
    if let Some(deadline) = &facts.deadline {
        note(format!(
            "grading the last commits until {}; students can forge the times of commits",
            dates::show(deadline)
        ));
    } else if intake.submissions.iter().any(Submission::is_repository) {
        note(
            "git repositories are graded as they are checked out; `--deadline` takes the last commit before a time, and a late policy needs it",
        );
    }
    let class = &intake.submissions;
    let submissions = facts.submissions(class, &course)?;
    let jobs = options.jobs.clamp(1, submissions.len().max(1));
    let handout = exam.handout.edition.name();
    note(format!("handout {handout}; {}; {}", count(submissions.len(), "submission"), count(jobs, "job")));
    if let Some(shard) = options.shard {
        note(format!("shard {shard} of {}", count(class.len(), "submission")));
    }
    warn_of_other_handouts(&submissions, &course)?;
    let unchosen = facts.unchosen_suites(&exam);
    if let Some(warning) = &unchosen {
        note(format!("warning: {warning}"));
    }

    let grader = prepare(&facts, &exam, jobs)?;
    let pending = Pending::open(&facts, &course, grader.grading.clone())?;
    note(format!("suites that count: {}", pending.counted.shares()));
    pending.receive(&intake)?;
    let outdated = pending.outdated(&submissions);
    prepare::keep_exam(options, &exam)?;
    let failures = pending.grade(&submissions, jobs, |job, task| grader.grade(job, task))?;

    let mut published = publish(&options.out, facts.roster.as_ref())?;
    published.warnings.extend(unchosen.into_iter().chain(outdated));
    let is_settled = published.summarize(started, options.outcome.strict);
    for (name, error) in &failures {
        say(format!("not graded: {name}: {error}"));
    }
    if !failures.is_empty() {
        let failures = count(failures.len(), "submission");
        say(format!("{failures} not graded; fix the cause and run the same with --resume"));
    }
    Ok(is_settled && failures.is_empty())
}

/// Warns, before anything is compiled, if the students seem to have had another handout.
fn warn_of_other_handouts(submissions: &[Submission], course: &Course) -> Result<()> {
    let mut others: BTreeMap<String, usize> = BTreeMap::new();
    let mut unseen: BTreeSet<&str> = course.graded.iter().map(String::as_str).collect();
    let read = parallel::with_progress("reading submissions", Vec::from_iter(submissions), |submission| {
        submission.read(course).ok().map(|content| (content.tree.labs, content.other_handout))
    })?;
    for (labs, other_handout) in read.into_iter().flatten() {
        unseen.retain(|lab| !labs.contains(*lab));
        if let Some(edition) = other_handout {
            *others.entry(edition.name()).or_default() += 1;
        }
    }
    for (name, number) in others {
        note(format!(
            "warning: {} made with handout {}, which has other labs, parts or tests than {}; `--handout DIR` grades on the one that students had",
            count(number, "submission"),
            listed([name]),
            course.handout.edition.name(),
        ));
    }
    if !submissions.is_empty() && !unseen.is_empty() {
        note(format!(
            "warning: no submission has work in {}; `--handout`, `--labs` or `--suites` leave labs out",
            listed(unseen)
        ));
    }
    Ok(())
}

/// Applies the marks in a folder of results, and writes the results again; returns true if all marks could be applied. Without a
/// file of marks, it writes one to begin with.
pub(crate) fn mark(out: &Path, outcome: &Outcome) -> Result<bool> {
    ensure!(
        log::is_in(out),
        "`{}` has no `{}`; name the folder that `grade` wrote",
        out.display(),
        log::FILE
    );
    folder::claim(out)?;
    or_withdraw_grades(out, apply_marks(out, outcome))
}

fn apply_marks(out: &Path, outcome: &Outcome) -> Result<bool> {
    let roster = Roster::read(&outcome.gradebook, &[out])?;
    if Marks::read(out)?.is_none() {
        let path = marks::append("", out)?;
        say(format!("wrote {}; if you add decisions to it, run `mark` again", path.display()));
    }
    let published = publish(out, roster.as_ref())?;
    if published.is_withheld {
        return Ok(published.conclude(outcome.strict));
    }

    for line in &published.marks.done {
        say(line);
    }
    let failures = published.marks.failures(&published.class.graded);
    for problem in &failures {
        say(format!("FAIL  {problem}"));
    }
    Ok(published.conclude(outcome.strict) && failures.is_empty())
}
