//! Brings the log up to date with a download: decides which work is run on which tests, and records the results.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use crate::console::{listed, note};
use crate::grade::intake::origin::Origin;
use crate::grade::intake::{Content, Course, Intake, Submission};
use crate::grade::report::publish;
use crate::grade::review::questions;
use crate::grade::review::reason::Stored;
use crate::grade::review::students;
use crate::grade::review::ties::{Ties, Times};
use crate::grade::run::facts::Facts;
use crate::grade::run::one::Task;
use crate::grade::run::sources;
use crate::grade::run::uploads::{Previous, Uploads};
use crate::grade::store::class::Class;
use crate::grade::store::downloads::Downloads;
use crate::grade::store::earlier::Earlier;
use crate::grade::store::grades::{Graded, Grading, Version, earlier_folder, total};
use crate::grade::store::log::Log;
use crate::grade::store::shard;
use crate::grade::{folder, marks, migration, report};
use crate::parallel::{in_jobs, locked};

/// A run of `grade` with its open log.
pub(crate) struct Pending<'a> {
    facts: &'a Facts<'a>,
    course: &'a Course,
    /// The tests that the options select.
    selected: Grading,
    /// These and, in a regrade, the other tests of the handout.
    available: Grading,
    /// The tests that count for the class.
    pub(crate) counted: Grading,
    /// The times of the uploads before this run.
    times: Times,
    log: Mutex<Log>,
}

/// Work that may have to be graded.
enum Step<'a> {
    Latest(&'a Submission),
    /// The earlier work at this position among its versions.
    Version(&'a Submission, usize),
    Mailed(&'a Graded),
}

/// Compiles and runs some work.
type Runner<'a> = &'a dyn Fn(Task<'_>) -> Result<Graded>;

impl<'a> Pending<'a> {
    /// Begins or continues the log, and stores what later runs need.
    pub(crate) fn open(facts: &'a Facts<'a>, course: &'a Course, prepared: Grading) -> Result<Self> {
        let (options, out) = (facts.options, &facts.options.out);
        let deadline = facts.deadline.as_ref().map(ToString::to_string);
        let available = Grading { shard: options.shard, shown: options.shown, deadline, ..prepared };
        let mut selected = Grading { only: options.only.clone(), ..available.clone() };
        let mut counted = selected.clone();
        if let Some(earlier) = facts.completing() {
            selected.suites.retain(|suite, tests| {
                tests.retain(|worth| options.selects(suite, &worth.test));
                !tests.is_empty()
            });
            ensure!(
                !selected.suites.is_empty(),
                "no test has a name with {} in it",
                options.only.join(" or ")
            );
            counted = earlier.grading_with(&selected);
        }
        if let Some(earlier) = facts.earlier.as_ref().filter(|_| options.since.is_some()) {
            marks::take_along(&earlier.folder, out)?;
        }
        publish::tie_before_grading(out, facts.earlier_folder())?;
        let log = Log::open(out, &selected, options.resume)?;
        folder::withdraw_grades(out)?;
        Earlier::keep(facts.earlier.as_ref(), out)?;
        let times = Ties::read(out)?.times;
        Ok(Self { facts, course, selected, available, counted, times, log: Mutex::new(log) })
    }

    /// Records a download, and settles the submissions that it lacks.
    pub(crate) fn receive(&self, intake: &Intake) -> Result<()> {
        let options = self.facts.options;
        let mut log = locked(&self.log);
        if !options.only_adds {
            shard::keep_class(intake.submissions.iter().map(|one| one.name.as_str()), &options.out)?;
        }

        let is_new = log.all().all(|one| one.carried.is_some());
        if let Some(earlier) = self.facts.earlier.as_ref().filter(|earlier| is_new && earlier.is_unmarked) {
            self.carry_over(earlier, intake, &mut log)?;
        }

        let mut downloads = Downloads::read(&self.facts.folders())?;
        downloads.update(&options.submissions, intake, &log)?;
        downloads.reconcile(&mut log, intake, &options.out)
    }

    /// Returns whether the log has a newer upload, which stays. `regrade` may choose an older one.
    fn is_outdated(&self, submission: &Submission) -> bool {
        let is_newer = |logged: &Graded| submission.origin.is_superseded_by(&logged.origin);
        !self.facts.options.only_adds && locked(&self.log).get(&submission.name).is_some_and(is_newer)
    }

    /// Returns a warning if some of these submissions are outdated.
    pub(crate) fn outdated(&self, submissions: &[Submission]) -> Option<String> {
        let names = listed(submissions.iter().filter(|one| self.is_outdated(one)).map(|one| &one.name));
        (!names.is_empty()).then(|| {
            format!("this download has older uploads than the graded ones, so they count only as earlier work: {names}")
        })
    }

    /// Copies the results of those who are not graded again from the earlier grading.
    fn carry_over(&self, earlier: &Earlier, intake: &Intake, log: &mut Log) -> Result<()> {
        let Facts { options, marks, .. } = self.facts;
        for (name, old) in &earlier.graded {
            let is_given = |one: &Submission| {
                (one.name == *name || one.origin.uploads.contains(name))
                    && !one.origin.is_superseded_by(&old.origin)
            };
            let is_dropped = marks.settles(&questions::only_earlier(name));
            let is_elsewhere = options.shard.is_some_and(|shard| !shard.has(name));
            if intake.submissions.iter().any(is_given) || is_dropped || is_elsewhere {
                continue;
            }

            let files = earlier.folder.join("submissions").join(name);
            if files.exists() {
                sources::copy_all(&files, &options.out.join("submissions").join(name))?;
            }
            let mut carried = old.clone();
            carried.all_suites().for_each(|grade| self.counted.reweigh(grade));
            carried.carried.get_or_insert_with(|| earlier.grading.fingerprint());
            // No download can withdraw it by lacking it.
            if intake.downloads.contains(&std::mem::take(&mut carried.origin.download)) {
                carried.doubts.push("its download no longer has it, but it still counts".to_owned());
            }
            log.add(carried)?;
        }
        Ok(())
    }

    /// Runs all tests on a submission, and on its earlier work that was graded, whatever results the log has.
    pub(crate) fn again(&self, old: &Graded, content: &Content, run: Runner<'_>) -> Result<()> {
        let started = Instant::now();
        let task = Task { name: &old.name, content, grading: &self.available, version: None };
        let mut new = self.counted_part(run(task)?);
        if !old.suites.is_empty() && new.earned() > old.earned() {
            new.notes.retain(|note| Stored::parse(note) != Stored::HomeRun);
            new.doubts.retain(|doubt| Stored::parse(doubt) != Stored::HomeRun);
        }

        let mut versions = old.versions.clone();
        for version in &mut versions {
            let folder = self.folder_of(&old.name, &version.id);
            if sources::exist(&folder) {
                let content = &sources::of_version(&folder, self.course)?;
                let result = run(Task { content, version: Some(&version.id), ..task })?;
                version.suites = Some(self.counted_part(result).suites);
                version.is_lost = false;
            }
        }
        self.add(Graded { versions, knows_versions: old.knows_versions, ..new }, started)
    }

    /// Grades the submissions, and then the earlier work that may earn more than a late one. Returns those that could not be graded,
    /// with the errors.
    pub(crate) fn grade(
        self,
        submissions: &[Submission],
        jobs: usize,
        run: impl Fn(usize, Task<'_>) -> Result<Graded> + Sync,
    ) -> Result<BTreeMap<String, String>> {
        let failures = Mutex::new(BTreeMap::new());
        let mut round = Vec::from_iter(submissions.iter().map(Step::Latest).chain(self.mailed_files()));
        while !round.is_empty() {
            in_jobs(round, jobs, |job, step| {
                let run = &|task: Task<'_>| run(job, task);
                let (name, result) = match &step {
                    Step::Latest(one) if self.is_outdated(one) => (&one.name, self.older(one)),
                    Step::Latest(one) => (&one.name, self.latest(one, run)),
                    Step::Version(one, at) => (&one.name, self.version(one, *at, run)),
                    Step::Mailed(old) => (&old.name, self.mailed(old, run)),
                };
                if let Err(error) = result {
                    note(format!("{name}: not graded: {error:#}"));
                    locked(&failures).insert(name.clone(), format!("{error:#}"));
                }
                Ok(())
            })?;
            let Facts { options, marks, roster, .. } = self.facts;
            let mut class = Class::read(&options.out)?;
            let decided = students::decide(&mut class, marks, roster.as_ref(), &mut Ties::default(), true)?;
            let wanted = decided.marks.wanted;
            let others = submissions.iter().filter(|one| !locked(&failures).contains_key(&one.name));
            round = others.filter_map(|one| Some(Step::Version(one, *wanted.get(&one.name)?))).collect();
        }
        Ok(locked(&failures).clone())
    }

    /// Returns the files that `regrade` has added to the earlier grading, if they have yet to run on these tests. No download has them.
    fn mailed_files(&self) -> Vec<Step<'a>> {
        let log = locked(&self.log);
        let is_due = |old: &&Graded| {
            let is_mailed =
                old.origin.is_replacement || old.origin == Origin::default() && old.carried.is_none();
            let tests = log.get(&old.name).and_then(|logged| logged.carried.as_ref());
            is_mailed
                && tests.is_some_and(|tests| *tests != self.counted.fingerprint())
                && sources::unchanged(old, &self.facts.options.out, self.course).is_ok()
        };
        let earlier = self.facts.earlier.iter().flat_map(|earlier| earlier.graded.values());
        earlier.filter(is_due).map(Step::Mailed).collect()
    }

    fn mailed(&self, old: &Graded, run: Runner<'_>) -> Result<()> {
        let content = sources::unchanged(old, &self.facts.options.out, self.course)?;
        self.again(old, &content.with_remarks_of(old), run)
    }

    /// Adds an upload that is older than the graded one to the versions of that.
    fn older(&self, submission: &Submission) -> Result<()> {
        let Ok(content) = submission.read(self.course) else { return Ok(()) };
        let mut graded = locked(&self.log).get(&submission.name).cloned().context("the log lacks it")?;
        let mut version = Version::of(content.tree.hash(), &content.origin);
        if let Some(at) = graded.versions.iter().position(|other| other.is_same(&version)) {
            if !graded.versions[at].is_lost {
                return Ok(());
            }
            version.times = graded.versions.remove(at).times;
        }

        let folder = self.folder_of(&graded.name, &version.id);
        if !sources::exist(&folder) {
            sources::keep(&content.tree, &folder)?;
        }
        graded.versions.push(version);
        graded.versions.sort_by_cached_key(Version::order);
        locked(&self.log).add(graded).map(drop)
    }

    fn folder_of(&self, name: &str, version: &str) -> PathBuf {
        self.facts.options.out.join("submissions").join(earlier_folder(name, version))
    }

    /// Grades a submission, unless the log has its grade, and appends the grade to the log.
    fn latest(&self, submission: &Submission, run: Runner<'_>) -> Result<()> {
        let (started, name) = (Instant::now(), &submission.name);
        let kept = || {
            self.facts
                .folders()
                .into_iter()
                .find_map(|out| sources::of_version(&out.join("submissions").join(name), self.course).ok())
        };
        let content = submission.read(self.course).map(|content| migration::as_kept(content, kept));
        let mut new = match &content {
            Ok(content) => {
                Graded { origin: content.origin.clone(), ..Graded::new(name, content.tree.hash()) }
            }
            Err(error) => Graded {
                origin: submission.origin.clone(),
                ..Graded::refused(name, &format!("{error:#}"), &self.counted)
            },
        };
        let logged = locked(&self.log).get(name).filter(|old| old.carried.is_none()).cloned();
        let earlier = self.facts.earlier.as_ref().and_then(|earlier| earlier.of(&new));
        let is_known =
            earlier.is_some_and(|old| old.hash == new.hash && old.carried.is_none() && self.covers(old));

        let out = &self.facts.options.out;
        // A download that has lacked the submission meanwhile must not cost it its earlier uploads.
        let last = locked(&self.log).latest(name).filter(|old| old.carried.is_none()).cloned();
        let in_log = last.as_ref().map(|graded| Previous { graded, out, is_current: true });
        let in_earlier = earlier.zip(self.facts.earlier_folder());
        let in_earlier = in_earlier.map(|(graded, out)| Previous { graded, out, is_current: false });
        new.versions = submission.versions(self.course);
        if let Some(previous) = in_log.or(in_earlier) {
            Uploads { out, grading: &self.counted, times: &self.times }.keep(&mut new, previous)?;
        }

        let versions = std::mem::take(&mut new.versions);
        let knows_versions = new.origin.has_history();
        let Ok(content) = content else {
            return self.add(Graded { versions, knows_versions, ..new }, started);
        };
        if let Some(old) = logged.filter(|old| self.is_current(old, &content, is_known)) {
            // The same files may have been uploaded again, later.
            let mut same = Graded { origin: new.origin, versions, knows_versions, ..old.clone() };
            same.doubts
                .retain(|doubt| content.doubts.contains(doubt) || Stored::parse(doubt) == Stored::HomeRun);
            if same != old {
                locked(&self.log).add(same)?;
            }
            return Ok(());
        }
        let grading = if is_known { &self.selected } else { &self.available };
        let graded = run(Task { name, content: &content, grading, version: None })?;
        self.add(Graded { versions, knows_versions, ..self.counted_part(graded) }, started)
    }

    /// Returns whether a logged grade stands. If the earlier grading has the same files, it `is_known` and needs only some tests.
    fn is_current(&self, old: &Graded, content: &Content, is_known: bool) -> bool {
        old.hash == content.tree.hash()
            && content.doubts.iter().all(|doubt| old.doubts.contains(doubt))
            && (is_known || self.covers(old))
    }

    /// Returns whether a grade has all tests that count and can be run, other than the selected ones.
    fn covers(&self, graded: &Graded) -> bool {
        let mut missing = self.counted.missing_in(&graded.suites);
        missing
            .all(|(suite, test)| self.selected.points_of(suite, test).is_some() || !self.counts(suite, test))
    }

    fn counts(&self, suite: &str, test: &str) -> bool {
        self.available.points_of(suite, test) == self.counted.points_of(suite, test)
    }

    /// Drops the results of tests that the rest of the class does not have.
    fn counted_part(&self, mut graded: Graded) -> Graded {
        graded.suites.retain_mut(|grade| {
            grade.tests.retain(|record| self.counts(&grade.suite, &record.test));
            !grade.tests.is_empty()
        });
        graded
    }

    /// Grades the earlier work at a position among a submission's versions.
    fn version(&self, submission: &Submission, at: usize, run: Runner<'_>) -> Result<()> {
        let name = &submission.name;
        let mut graded = locked(&self.log).get(name).cloned().context("the log lacks it")?;
        let version = &mut graded.versions[at];
        let folder = self.folder_of(name, &version.id);
        let content = match submission.read_version(&version.id, self.course) {
            Err(_) if sources::exist(&folder) => Ok(sources::of_version(&folder, self.course)?),
            in_download => in_download,
        };
        let result = match content {
            Ok(content) => {
                let task =
                    Task { name, content: &content, grading: &self.available, version: Some(&version.id) };
                self.counted_part(run(task)?)
            }
            Err(error) => Graded::refused(name, &format!("{error:#}"), &self.counted),
        };
        note(format!("{} (earlier work)", progress(&result)));
        version.suites = Some(result.suites);
        locked(&self.log).add(graded).map(drop)
    }

    fn add(&self, graded: Graded, started: Instant) -> Result<()> {
        report::write_one(&graded, &self.counted, "", &self.facts.options.out)?;
        let line = progress(&graded);
        let number = locked(&self.log).add(graded)?;
        note(format!("[{number}] {line} ({:.0} s)", started.elapsed().as_secs_f64()));
        Ok(())
    }
}

fn progress(graded: &Graded) -> String {
    let points = total(graded.tests().map(|(_, record)| record.points));
    let detail =
        graded.refused.as_deref().map(|why| format!(": {}", why.replace('\n', "\\n"))).unwrap_or_default();
    format!("{:24} {:>6} of {points} points, {}{detail}", graded.name, graded.earned(), graded.status())
}
