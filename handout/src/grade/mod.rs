//! Grades a class: each submission alone, on a clean handout, in a sandbox.
//!
//! Grading is a pipeline. The exam and the submissions are read, slots are prepared, each submission is graded in one, and its
//! grade is appended to the log. The class is read from the log, completed by an earlier grading and by marks, and reported.

mod build;
mod class;
mod cluster;
mod dates;
mod earlier;
mod exam;
mod grades;
mod intake;
mod late;
mod lines;
mod log;
mod machine;
mod marks;
mod merge;
mod names;
mod one;
mod options;
mod origin;
mod prepare;
mod publish;
mod recipients;
mod replay;
mod report;
mod roster;
mod settle;
mod shard;
mod slot;
mod students;
#[cfg(test)]
mod tests;
mod ties;
mod time;
mod traces;
mod typed;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use anyhow::{Context, Result};
use jiff::Zoned;

use crate::console::{count, listed, note, say};
use crate::sandbox::Backend;
use crate::sandbox::jail;

pub(crate) use machine::is_suspect;

use class::Class;
use earlier::Earlier;
use exam::Exam;
use grades::{Conditions, Graded, Grading};
use intake::{Course, Intake, Submission};
use log::Log;
use marks::Marks;
use one::Grader;
use prepare::{Prepared, prepare};
use publish::publish;
use roster::Roster;
use slot::Slot;

pub(crate) use grades::Shown;
pub(crate) use intake::limits;
pub(crate) use merge::run as merge;
pub(crate) use options::{Options, Outcome};
pub(crate) use origin::Platform;
pub(crate) use replay::Replay;
pub(crate) use shard::Shard;

/// Grades; returns true if every submission has a result.
pub(crate) fn run(options: &Options) -> Result<bool> {
    let started = Instant::now();
    jail::close_memory()?;
    // Mistakes in files that are needed at the end are reported before hours are spent.
    let earlier = options.since.as_deref().map(|path| Earlier::read(path, options.is_partial()));
    let earlier = earlier.transpose()?;
    if let Some(earlier) = &earlier {
        marks::take_along(&earlier.folder, &options.out)?;
    }
    let marks = Marks::read(&options.out)?.unwrap_or_default();
    let deadline =
        options.deadline.as_deref().map(|text| marks.deadline(text).context("`--deadline`")).transpose()?;
    let folders: Vec<&Path> =
        [&*options.out].into_iter().chain(earlier.as_ref().map(|earlier| &*earlier.folder)).collect();
    let roster = Roster::read(&options.outcome.gradebook, &folders)?;
    let backend = Backend::named(&options.isolation)?;
    let exam = Exam::read(options, &backend)?;
    let course = exam.course()?;
    let given = [&options.outcome.gradebook.roster, &options.handout, &options.hidden];
    let own: Vec<&Path> = folders.into_iter().chain(given.into_iter().filter_map(Option::as_deref)).collect();
    let mut intake = if options.single {
        intake::single(&options.submissions, &course)?
    } else {
        intake::find(&options.submissions, &own, options.platform, &course)?
    };
    let platforms = intake.platforms.iter().map(|(platform, uploads)| match platform {
        Platform::Plain => format!("plain names ({})", count(*uploads, "upload")),
        _ => format!("{platform:?} ({})", count(*uploads, "upload")),
    });
    note(format!("platform: {}", listed(platforms)));
    if let Some(chosen) = options.platform.filter(|chosen| !intake.platforms.contains_key(chosen)) {
        note(format!("warning: no upload is named as in a download of {chosen:?}"));
    }
    if let Some(deadline) = &deadline {
        note(format!(
            "grading the last commits until {}; students can forge the times of commits",
            dates::show(deadline)
        ));
        rewind(&mut intake.submissions, deadline, &marks, roster.as_ref(), &course)?;
    } else if intake.submissions.iter().any(Submission::is_repository) {
        note(
            "git repositories are graded as they are checked out; `--deadline` takes the last commit before a time",
        );
    }
    let class = &intake.submissions;
    let is_here = |one: &&Submission| options.shard.is_none_or(|shard| shard.has(&one.name));
    let submissions: Vec<Submission> = class.iter().filter(is_here).cloned().collect();
    let jobs = options.jobs.clamp(1, submissions.len().max(1));
    let handout = exam.handout.edition.name();
    note(format!("handout {handout}; {}; {}", count(submissions.len(), "submission"), count(jobs, "job")));
    if let Some(shard) = options.shard {
        note(format!("shard {shard} of {}", count(class.len(), "submission")));
    }
    note(format!("isolation: {}", backend.describe()));
    warn_of_other_handouts(&submissions, &course);

    let _alone = prepare::lock(&options.out)?;
    publish::tie_before_grading(&options.out, earlier.as_ref().map(|earlier| &*earlier.folder))?;
    let Prepared { slots, tests, lab, reader } = prepare(options, &exam, &backend, jobs)?;
    let conditions = conditions(options, &backend);
    let grading = Grading::new(&exam.handout.edition, exam.hidden_hash(), &options.only, conditions, tests);
    let deadline = deadline.map(|deadline| deadline.to_string());
    let grading = Grading { shard: options.shard, shown: options.shown, deadline, ..grading };
    let mut log = Log::open(&options.out, &grading, options.resume)?;
    drop_removed_submissions(&mut log, &intake)?;
    shard::keep_class(class.iter().map(|one| one.name.as_str()), &options.out)?;
    replay::keep_exam(options, &exam)?;
    Earlier::keep(earlier.as_ref(), &options.out)?;
    let grader = Grader {
        options,
        exam: &exam,
        course: &course,
        grading: &grading,
        lab: lab.as_deref(),
        reader: reader.as_deref(),
    };
    let failures = grade_all(grader, &slots, &submissions, log);
    let is_settled = publish(&options.out, roster.as_ref(), &intake.attention())?
        .summarize(started, options.outcome.strict);
    for (name, error) in &failures {
        say(format!("not graded: {name}: {error}"));
    }
    if !failures.is_empty() {
        let failures = count(failures.len(), "submission");
        say(format!("{failures} not graded; fix the cause and run the same with --resume"));
    }
    Ok(is_settled && failures.is_empty())
}

/// Moves each repository to its last commit before the deadline, or before the end of its authors' longest extension.
fn rewind(
    submissions: &mut [Submission],
    deadline: &Zoned,
    marks: &Marks,
    roster: Option<&Roster>,
    course: &Course,
) -> Result<()> {
    let ungraded =
        |one: &Submission| Graded { origin: one.origin.clone(), ..Graded::new(&one.name, one.name.clone()) };
    let mut clues =
        students::extensions(&mut Vec::from_iter(submissions.iter().map(ungraded)), marks, roster);
    for (at, submission) in submissions.iter_mut().enumerate() {
        let own = late::extended(deadline, &clues.remove(&at).unwrap_or_default().extensions)
            .context(marks::FILE)?;
        submission.rewind(own.map(|own| own.timestamp()), course);
    }
    Ok(())
}

/// Warns, before anything is compiled, if the students seem to have had another handout.
fn warn_of_other_handouts(submissions: &[Submission], course: &Course) {
    let mut others: BTreeMap<String, usize> = BTreeMap::new();
    let mut unseen: BTreeSet<&str> = course.graded.iter().map(String::as_str).collect();
    for content in submissions.iter().filter_map(|submission| submission.read(course).ok()) {
        unseen.retain(|lab| !content.tree.labs.contains(*lab));
        if let Some(edition) = content.other_handout {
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
}

/// Takes submissions out of a resumed grading if their download no longer has them, or has them under a new name.
fn drop_removed_submissions(log: &mut Log, intake: &Intake) -> Result<()> {
    let names: BTreeSet<&String> = intake.submissions.iter().map(|one| &one.name).collect();
    let uploads: BTreeSet<&String> = intake.submissions.iter().flat_map(|one| &one.origin.uploads).collect();
    let gone = log.withdraw(|old| {
        !names.contains(&old.name)
            && (intake.downloads.contains(&old.origin.download) || uploads.contains(&old.name))
    })?;
    if !gone.is_empty() {
        note(format!("no longer among the submissions: {}", gone.join(", ")));
    }
    Ok(())
}

/// Applies the marks in a folder of results, and writes the results again; returns true if all marks could be applied. Without a
/// file of marks, it writes one to begin with.
pub(crate) fn mark(out: &Path, outcome: &Outcome) -> Result<bool> {
    let roster = Roster::read(&outcome.gradebook, &[out])?;
    if Marks::read(out)?.is_none() {
        let path = marks::begin(&Class::read(out)?, out)?;
        say(format!("wrote {}: fill it in, and run the same again", path.display()));
        if roster.is_none() && !outcome.strict {
            return Ok(true);
        }
    }
    let published = publish(out, roster.as_ref(), &[])?;
    for line in &published.marks.done {
        say(line);
    }
    let changed = published.class.graded.iter().filter(|graded| graded.is_marked()).count();
    say(format!("the marks change the points of {}", count(changed, "submission")));
    for problem in &published.marks.problems {
        say(format!("FAIL  {problem}"));
    }
    Ok(published.conclude(outcome.strict) && published.marks.problems.is_empty())
}

fn conditions(options: &Options, backend: &Backend) -> Conditions {
    Conditions {
        isolation: backend.describe().to_owned(),
        memory_mib: options.memory_mib,
        suite_seconds: options.seconds,
        compile_seconds: options.compile_seconds,
        compile_memory_mib: Some(options.compile_memory_mib),
        budget_seconds: options.budget,
        seed: options.seed,
    }
}

/// Grades all submissions, one at a time on each slot. Returns those that could not be graded, with the errors.
fn grade_all(
    grader: Grader<'_>,
    slots: &[Slot],
    submissions: &[Submission],
    log: Log,
) -> BTreeMap<String, String> {
    let (next, log, failures) = (AtomicUsize::new(0), Mutex::new(log), Mutex::new(BTreeMap::new()));
    std::thread::scope(|scope| {
        for slot in slots {
            let (next, log, failures) = (&next, &log, &failures);
            scope.spawn(move || {
                while let Some(submission) = submissions.get(next.fetch_add(1, Ordering::Relaxed)) {
                    if let Err(error) = grade_one(grader, slot, submission, log) {
                        note(format!("{}: not graded: {error:#}", submission.name));
                        locked(failures).insert(submission.name.clone(), format!("{error:#}"));
                    }
                }
            });
        }
    });
    failures.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Grades a submission, unless the log has its grade, and appends the grade to the log.
fn grade_one(grader: Grader<'_>, slot: &Slot, submission: &Submission, log: &Mutex<Log>) -> Result<()> {
    let started = Instant::now();
    let name = &submission.name;
    let graded = match submission.read(grader.course) {
        Err(error) => Graded {
            origin: submission.origin.clone(),
            ..Graded::refused(name, &format!("{error:#}"), grader.grading)
        },
        Ok(content) => {
            let is_current = |old: &Graded| {
                old.hash == content.tree.hash()
                    && content.doubts.iter().all(|doubt| old.doubts.contains(doubt))
            };
            let old = locked(log).get(name).cloned();
            if let Some(old) = old.filter(is_current) {
                // The same files may have been uploaded again, later.
                if old.origin != content.origin {
                    locked(log).add(Graded { origin: content.origin, ..old })?;
                }
                return Ok(());
            }
            grader.grade(slot, name, &content)?
        }
    };
    report::write_one(&graded, grader.grading, &grader.options.out)?;
    let line = progress(&graded, grader.grading);
    let number = locked(log).add(graded)?;
    note(format!("[{number}] {line} ({:.0} s)", started.elapsed().as_secs_f64()));
    Ok(())
}

fn progress(graded: &Graded, grading: &Grading) -> String {
    let points: f64 = grades::total(grading.suites.values().flatten().map(|worth| worth.points));
    let detail =
        graded.refused.as_deref().map(|why| format!(": {}", why.replace('\n', "\\n"))).unwrap_or_default();
    format!("{:24} {:>6} of {points} points, {}{detail}", graded.name, graded.earned(), graded.status())
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
