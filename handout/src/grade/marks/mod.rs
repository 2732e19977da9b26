//! The decisions of instructors about a graded class: waivers, comments, teams and deductions. They are in `marks.toml` beside the
//! results, and are applied whenever these are written. Nothing is compiled or run for them.

mod adjust;
mod commit;
pub(super) mod late;
pub(crate) mod misfits;
pub(super) mod names;
mod replace;
pub(super) mod typed;
pub(super) mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use jiff::ZonedDateTime;
use portable::output;
use serde::Deserialize;

use crate::grade::marks::late::Policy;
use crate::grade::marks::names::{Names, Target};
use crate::grade::marks::typed::Typed;
use crate::grade::report::cluster;
use crate::grade::review::reason::Reason;
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Graded, SuiteGrade};
use crate::results::Record;

use adjust::{Award, Deduct, Extension, Submitted};
use replace::Replace;

/// The file's name, in the folder of results.
pub(crate) const FILE: &str = "marks.toml";

/// The decisions, as they are written.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Marks {
    waive: Vec<Waive>,
    comment: Vec<Comment>,
    team: Vec<Team>,
    late: Option<Policy>,
    extension: Vec<Extension>,
    submitted: Vec<Submitted>,
    deduct: Vec<Deduct>,
    award: Vec<Award>,
    total: Vec<Deduct>,
    replace: Vec<Replace>,
    pub(crate) overwrite: Vec<Overwrite>,
    reviewed: Vec<Reviewed>,
    /// Reviews of students without a submission, under a name that states the effect.
    zero_if_absent: Vec<Reviewed>,
    /// The file's contents.
    #[serde(skip)]
    pub(crate) text: String,
}

/// A grade on the platform that the computed one may replace.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Overwrite {
    pub(crate) student: Typed,
    pub(crate) platform_grade: Typed,
}

/// The students of a submission, as the roster names them.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Team {
    submission: Typed,
    members: Vec<Typed>,
}

/// Things that a person has looked at.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Reviewed {
    submissions: Vec<Typed>,
    /// The beginnings of reasons that are settled for the whole class.
    reasons: Vec<String>,
}

/// A test that gives points whatever its result is.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Waive {
    /// Its suite and its name, or the beginning of its name up to an underscore.
    test: String,
    /// The submissions; all without this key.
    submissions: Option<Vec<Typed>>,
    /// The points; by default all points of the test.
    earned: Option<f64>,
    /// The points for submissions that earned fewer.
    at_least: Option<f64>,
    why: String,
}

/// A comment for students, on a failure that they share or on one submission.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Comment {
    cluster: Option<String>,
    submission: Option<Typed>,
    text: String,
}

/// An error in the marks that may make points wrong. The worse kind comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// A mark does not fit this class, as with an unknown name.
    Unfit,
    /// A value is wrong for any class.
    Invalid,
}

/// The result of applying marks.
#[derive(Debug, Default)]
pub(crate) struct Applied {
    /// The changes, in words.
    pub(crate) done: Vec<String>,
    /// The marks that could not be applied, with reasons.
    pub(crate) problems: Vec<String>,
    /// The submissions that the late policy cannot judge, by its error.
    pub(crate) unjudged: BTreeMap<Reason, Vec<usize>>,
    /// The worst error among these problems. A missing time does not count, nor does a comment or a review that fits nothing.
    pub(crate) fault: Option<Fault>,
    /// The targets of each name in a mark that decides points; none if the name does not fit.
    pub(crate) named: BTreeMap<String, BTreeSet<Target>>,
    /// The doubts that need no answer, so that `--strict` passes.
    pub(crate) warnings: Vec<(Target, String)>,
    /// The submissions and students that a person has looked at, by their names in `[[reviewed]]`.
    pub(crate) reviewed: BTreeMap<String, BTreeSet<Target>>,
    /// The submissions that `[[team]]` gives to no student.
    pub(crate) disowned: BTreeSet<usize>,
    /// The position of a version that has yet to be graded, by the name of its submission.
    pub(crate) wanted: BTreeMap<String, usize>,
    /// The submissions and students with an extension.
    pub(crate) extended: BTreeSet<Target>,
    /// The submissions and students that `[[total]]` names.
    pub(crate) totals: BTreeSet<Target>,
    /// The submissions with a `[[total]]` for earlier work, each with its points if those are now more.
    pub(crate) earlier_totals: BTreeMap<usize, Option<f64>>,
    /// The points given by hand to students without a submission, by row.
    pub(crate) awarded: BTreeMap<usize, f64>,
    /// The doubts about marks and times that were applied.
    pub(crate) doubts: BTreeMap<Target, BTreeSet<String>>,
    /// The problems of marks that may have been meant for a target.
    ambiguous: BTreeMap<Target, String>,
}

impl Applied {
    fn fail(&mut self, fault: Fault, problem: String) {
        self.fault = self.fault.max(Some(fault));
        self.problems.push(problem);
    }

    fn misname(&mut self, name: &str, problem: String) {
        self.named.insert(name.to_owned(), BTreeSet::new());
        self.problems.push(problem);
    }

    /// Returns the targets that a mark names. Each name that fits none or several is a problem.
    fn each<'a>(
        &mut self,
        mark: &str,
        names: &Names,
        of: impl IntoIterator<Item = &'a Typed>,
    ) -> BTreeSet<Target> {
        let mut found = BTreeSet::new();
        for name in of {
            match names.students(name) {
                Ok(targets) => {
                    found.extend(&targets);
                    self.named.entry(name.to_string()).or_insert(targets);
                }
                Err(error) => {
                    let problem = format!("{mark}: {error}");
                    self.ambiguous
                        .extend(names.candidates(name).0.into_iter().map(|target| (target, problem.clone())));
                    self.misname(name, problem);
                }
            }
        }
        found
    }

    /// Returns the one submission that a mark names.
    fn one(&mut self, mark: &str, names: &Names, name: &str) -> Option<usize> {
        let at =
            names.submission(name).map_err(|error| self.misname(name, format!("{mark}: {error}"))).ok()?;
        self.named.entry(name.to_owned()).or_insert([Target::Submission(at)].into());
        Some(at)
    }

    /// Returns the problems, including those of the late policy.
    pub(crate) fn failures(&self, class: &[Graded]) -> Vec<String> {
        let late =
            self.unjudged.iter().map(|(error, all)| format!("late: {}: {error}", names::of(class, all)));
        self.problems.iter().cloned().chain(late).collect()
    }

    pub(crate) fn misnamed(&self, target: Target) -> Option<Reason> {
        self.ambiguous.get(&target).map(Reason::inspect)
    }
}

impl Marks {
    /// Reads the marks in a folder of results, if it has some.
    ///
    /// # Errors
    ///
    /// The file is not a valid marks file; the error names the line.
    pub(crate) fn read(out: &Path) -> Result<Option<Self>> {
        let path = out.join(FILE);
        if !is_present(&path) {
            return Ok(None);
        }
        let text = portable::read_text(&path)
            .with_context(|| format!("no grades were written: cannot read `{}`", path.display()))?;
        Self::parse(text).map(Some).with_context(|| {
            format!(
                "no grades were written: `{}` is invalid; docs/gradebooks.md has its tables",
                path.display()
            )
        })
    }

    pub(crate) fn parse(text: String) -> Result<Self> {
        let marks = toml_edit::de::from_str(&text)?;
        Ok(Self { text, ..marks })
    }

    /// Applies waivers and comments to a class without marks. The reviews of the `lapsed` names do not count.
    pub(crate) fn apply(
        &self,
        class: &mut Class,
        names: &Names,
        lapsed: &BTreeSet<String>,
        applied: &mut Applied,
    ) {
        let reviewed = self.reviews().flat_map(|mark| &mark.submissions);
        // A review that fits nothing only leaves a question open. Its submission may have been withdrawn.
        let named = applied.named.clone();
        for name in reviewed.filter(|name| !lapsed.contains(&***name)) {
            let mut targets = applied.each("reviewed", names, [name]);
            // A superseded submission has concerns of its own.
            targets.extend(names.submission(name).map(Target::Submission));
            applied.reviewed.insert(name.to_string(), targets);
        }
        applied.named = named;

        for waive in &self.waive {
            if waive.earned.is_some() && waive.at_least.is_some() {
                let problem = format!("waive `{}`: it has `earned` or `at_least`, not both", waive.test);
                applied.fail(Fault::Invalid, problem);
            } else if let Err(error) = waive.apply(class, names, &mut applied.done) {
                applied.fail(Fault::Unfit, format!("waive `{}`: {error:#}", waive.test));
            }
        }
        for comment in &self.comment {
            if let Err(error) = comment.apply(class, names, &mut applied.done) {
                let of = comment
                    .cluster
                    .as_deref()
                    .or(comment.submission.as_deref())
                    .unwrap_or("without a target");
                applied.problems.push(format!("comment `{of}`: {error:#}"));
            }
        }
    }

    /// Returns whether a reason to look at a submission is settled for the whole class.
    pub(crate) fn settles(&self, concern: &str) -> bool {
        let mut reasons = self.reviews().flat_map(|mark| &mark.reasons);
        reasons.any(|reason| !reason.is_empty() && concern.starts_with(reason))
    }

    fn reviews(&self) -> impl Iterator<Item = &Reviewed> {
        self.reviewed.iter().chain(&self.zero_if_absent)
    }

    /// Returns the students that are named for some submissions.
    pub(crate) fn teams(&self, class: &[Graded], applied: &mut Applied) -> BTreeMap<usize, &[Typed]> {
        let (names, mut teams) = (Names::of(class, None), BTreeMap::new());
        for team in &self.team {
            let Some(at) = applied.one("team", &names, &team.submission) else { continue };
            if teams.insert(at, &*team.members).is_some() {
                let problem = format!("team: `{}` has two tables; the last applies", &*team.submission);
                applied.fail(Fault::Unfit, problem);
            }
        }
        applied.disowned =
            teams.iter().filter(|(_, members)| members.is_empty()).map(|(at, _)| *at).collect();
        teams
    }

    /// Reads a deadline, in its own zone or in that of `[late]`.
    pub(crate) fn deadline(&self, text: &str) -> Result<ZonedDateTime> {
        self.late.as_ref().unwrap_or(&Policy::default()).deadline(text)
    }
}

impl Waive {
    fn apply(&self, class: &mut Class, known: &Names, done: &mut Vec<String>) -> Result<()> {
        let (suite, test) = self.find(class)?;
        let key = if self.at_least.is_some() { "at_least" } else { "earned" };
        let named = self
            .submissions
            .iter()
            .flatten()
            .map(|name| known.submission(name))
            .collect::<Result<BTreeSet<_>>>()?;
        for (at, graded) in class.graded.iter_mut().enumerate() {
            if self.submissions.is_some() && !named.contains(&at) {
                continue;
            }
            let name = graded.name.clone();
            let suites = graded.all_suites().filter(|of| of.suite == suite);
            let records = suites.flat_map(|of| &mut of.tests).filter(|record| record.test == test);
            for (version, record) in records.enumerate() {
                let earned = self.earned.or(self.at_least).unwrap_or(record.points);
                anyhow::ensure!(
                    (0.0..=record.points).contains(&earned),
                    "`{key} = {earned}`, but the test has {} points",
                    record.points
                );
                if record.earned == earned || self.at_least.is_some() && record.earned > earned {
                    continue;
                }
                let hint = if earned < record.earned { " (lowered; `at_least` never lowers)" } else { "" };
                if version == 0 {
                    done.push(format!("{name} {suite} {test}: {} → {earned}{hint}", record.earned));
                }
                record.earned_in_run.get_or_insert(record.earned);
                record.waived = Some(self.why.trim().to_owned());
                record.earned = earned;
            }
        }
        Ok(())
    }

    /// Returns the test that it names, with its suite.
    fn find(&self, class: &Class) -> Result<(String, String)> {
        let (suite, test) = self
            .test
            .trim()
            .split_once(char::is_whitespace)
            .context("a suite and a test are expected, such as `part3 t07`")?;
        let begins = format!("{test}_");
        let tests = class.tests();
        let of_suite = tests.iter().filter(|(of, _)| *of == suite).map(|(_, worth)| worth.test.as_str());
        let found: Vec<&str> = of_suite.filter(|name| *name == test || name.starts_with(&begins)).collect();
        match found.as_slice() {
            [one] => Ok((suite.to_owned(), (*one).to_owned())),
            [] => anyhow::bail!("no such test was graded"),
            several => anyhow::bail!("this may be {}", several.join(" or ")),
        }
    }
}

impl Comment {
    fn apply(&self, class: &mut Class, known: &Names, done: &mut Vec<String>) -> Result<()> {
        let text = self.text.trim();
        anyhow::ensure!(!text.is_empty(), "its text is empty");
        match (&self.cluster, &self.submission) {
            (Some(id), None) => {
                let mut names = BTreeSet::new();
                for graded in &mut class.graded {
                    let name = graded.name.clone();
                    for SuiteGrade { suite, tests, .. } in graded.all_suites() {
                        for record in tests.iter_mut().filter(|record| !record.passes()) {
                            if cluster::has_id(suite, record, id) {
                                add(record, text);
                                names.insert(name.clone());
                            }
                        }
                    }
                }
                anyhow::ensure!(!names.is_empty(), "no failure of this class has that number");
                done.push(format!("a comment for {}", names.into_iter().collect::<Vec<_>>().join(", ")));
            }
            (None, Some(name)) => {
                class.graded[known.submission(name)?].comments.push(text.to_owned());
                done.push(format!("a comment for {}", &**name));
            }
            _ => anyhow::bail!("it has either `cluster` or `submission`"),
        }
        Ok(())
    }
}

/// Adds a comment to a record, after earlier ones.
fn add(record: &mut Record, text: &str) {
    let earlier = record.comment.take().map(|earlier| earlier + "\n\n").unwrap_or_default();
    record.comment = Some(earlier + text);
}

/// Returns a file to begin with: an explanation, and the failures of the class with the numbers that name them.
fn template(class: &Class) -> String {
    let mut text = String::from(
        "# Your decisions about this grading. After each change, run `cargo handout mark` on this folder. It runs no tests, and
# prints the grades that change. Delete a table to undo it. docs/gradebooks.md lists all tables.
#
# The late policy. If the platform deducts for lateness, as Canvas can, set only `by_platform` to true in this table.
# [late]
# due = 2026-03-01T23:59:00
# zone = \"America/New_York\"
# percent_per_day = 10
#
# Moves that deadline for some students.
# [[extension]]
# submissions = [\"bob\"]
# days = 2
#
# Gives all points of a test to some students, or without `submissions` to everybody.
# [[waive]]
# test = \"part3 t07\"
# submissions = [\"ada\", \"bob\"]
# why = \"the text of this test was wrong until Monday\"
#
# The failures of this class, the most frequent first. A comment goes into the feedback of all who share the failure.
",
    );
    for cluster in cluster::clusters(class) {
        let table = format!("# [[comment]]\n# cluster = \"{}\"\n# text = \"\"", cluster.id);
        text += &format!("\n# {} (see {})\n{table}\n", cluster.heading(), cluster.exemplar.0.name);
    }
    text
}

/// Returns whether a file of marks is there. A broken link counts, or all its marks would be undone.
fn is_present(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Takes the marks of an earlier grading along, unless the new one has some.
pub(crate) fn take_along(from: &Path, out: &Path) -> Result<()> {
    let (old, new) = (from.join(FILE), out.join(FILE));
    if is_present(&old) && !is_present(&new) {
        let copied = fs::read(&old).and_then(|bytes| output::replace(&new, &bytes));
        copied.with_context(|| format!("cannot copy `{}`", old.display()))?;
    }
    Ok(())
}

/// Adds a table to the marks, or to the template if there are none. Returns the file's path.
pub(crate) fn append(table: &str, out: &Path) -> Result<PathBuf> {
    let path = out.join(FILE);
    let old = if is_present(&path) { portable::read_text(&path)? } else { template(&Class::read(out)?) };
    let text = format!("{old}\n{table}");
    toml_edit::de::from_str::<Marks>(&text)
        .with_context(|| format!("add this to {FILE} yourself:\n{table}"))?;

    output::edit(&path, text.as_bytes()).with_context(|| format!("cannot write `{}`", path.display()))?;
    Ok(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grade::store::class;

    fn class() -> Class {
        class::tests::class(&[
            ("ada", &[("t01_run_a", "pass", 5.0), ("t02_search_b", "fail", 0.0)]),
            ("bob", &[("t01_run_a", "fail", 0.0), ("t02_search_b", "fail", 0.0)]),
        ])
    }

    fn marks(text: &str) -> Marks {
        toml_edit::de::from_str(text).unwrap()
    }

    impl Marks {
        fn applied(&self, class: &mut Class) -> Applied {
            let (names, mut applied) = (Names::of(&class.graded, None), Applied::default());
            self.apply(class, &names, &BTreeSet::new(), &mut applied);
            self.adjust(class, &names, BTreeMap::new(), &mut applied);
            applied
        }
    }

    #[test]
    fn a_waived_test_has_its_points_and_says_why() {
        let mut class = class();
        let all = marks(
            "[[waive]]\ntest = \"part2 t02\"\nwhy = \"it was wrong\"\n\n[[waive]]\ntest = \"part2 t01_run_a\"\n\
             submissions = [\"bob\"]\nearned = 2\nwhy = \"nearly\"\n",
        );
        let applied = all.applied(&mut class);
        assert_eq!(applied.problems, Vec::<String>::new());
        insta::assert_snapshot!(applied.done.join("\n"), @"
        ada part2 t02_search_b: 0 → 5
        bob part2 t02_search_b: 0 → 5
        bob part2 t01_run_a: 0 → 2
        ");
        assert_eq!(class.graded.iter().map(|graded| graded.earned()).collect::<Vec<_>>(), [10.0, 7.0]);
        let record = &class.graded[1].suites[0].tests[0];
        assert_eq!((record.waived.as_deref(), record.earned_in_run), (Some("nearly"), Some(0.0)));
        assert!(!record.passes(), "what came of it stays");
    }

    #[test]
    fn a_comment_on_a_failure_is_for_all_who_share_it() {
        let mut class = class();
        let clusters: Vec<(String, usize)> =
            cluster::clusters(&class).iter().map(|one| (one.id.clone(), one.members.len())).collect();
        let (shared, members) = &clusters[0];
        assert_eq!(*members, 2);
        let text = format!(
            "[[comment]]\ncluster = \"{shared}\"\ntext = \"Figure 2.\"\n[[comment]]\nsubmission = \"ada\"\ntext = \"Nice.\"\n"
        );
        let applied = marks(&text).applied(&mut class);
        assert_eq!(applied.done, ["a comment for ada, bob", "a comment for ada"]);
        let of = |graded: usize, test: usize| class.graded[graded].suites[0].tests[test].comment.as_deref();
        assert_eq!([of(0, 0), of(0, 1), of(1, 1)], [None, Some("Figure 2."), Some("Figure 2.")]);
        assert_eq!(class.graded[0].comments, ["Nice."]);
    }

    #[test]
    fn marks_that_fit_nothing_are_named_and_the_rest_is_applied() {
        let mut class = class();
        let text = "[[waive]]\ntest = \"t02\"\nwhy = \"\"\n[[waive]]\ntest = \"part2 t0\"\nwhy = \"\"\n\
             [[waive]]\ntest = \"part2 t02\"\nsubmissions = [\"eve\"]\nwhy = \"\"\n[[waive]]\ntest = \"part2 t02\"\nearned = 50\nwhy = \"\"\n\
             [[comment]]\ncluster = \"00\"\ntext = \"x\"\n[[comment]]\ntext = \"x\"\n[[comment]]\nsubmission = \"ada\"\ntext = \" \"\n\
             [[comment]]\nsubmission = \"ada\"\ntext = \"x\"\n";
        let applied = marks(text).applied(&mut class);
        insta::assert_snapshot!(applied.problems.join("\n"), @"
        waive `t02`: a suite and a test are expected, such as `part3 t07`
        waive `part2 t0`: no such test was graded
        waive `part2 t02`: unknown submission `eve`
        waive `part2 t02`: `earned = 50`, but the test has 5 points
        comment `00`: no failure of this class has that number
        comment `without a target`: it has either `cluster` or `submission`
        comment `ada`: its text is empty
        ");
        assert_eq!(applied.done, ["a comment for ada"]);
    }

    #[test]
    fn the_file_to_begin_with_decides_nothing_until_it_is_filled_in() {
        let mut class = class();
        let text = template(&class);
        assert!(text.contains("# 2 submissions failed part2 t02_search_b: violated"), "{text}");
        let applied = marks(&text).applied(&mut class);
        assert!(applied.done.is_empty() && applied.problems.is_empty(), "{applied:?}");
        let mut filled = String::new();
        for line in text.lines().map(|line| line.strip_prefix("# ").unwrap_or(line)) {
            let is_toml = line.starts_with('[') || line.contains(" = ");
            if is_toml {
                filled.push_str(&line.replace("text = \"\"", "text = \"read it\""));
                filled.push('\n');
            }
        }
        class.graded[0].origin.at = Some("2026-03-02 12:00".to_owned());
        let applied = marks(&filled).applied(&mut class);
        assert_eq!(class.graded[0].earned(), 4.5);
        assert!(applied.done.contains(&"a comment for ada, bob".to_owned()), "{applied:?}");
        assert_eq!(applied.problems, ["waive `part3 t07`: no such test was graded"]);
    }

    #[test]
    fn a_mistake_in_the_file_is_named_with_its_line() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(FILE), "[[waive]]\ntest = \"part2 t02\"\nreason = \"x\"\n").unwrap();
        let error = format!("{:#}", Marks::read(folder.path()).unwrap_err());
        assert!(error.contains("line 3") && error.contains("unknown field `reason`"), "{error}");
        assert!(Marks::read(&folder.path().join("elsewhere")).unwrap().is_none());
    }

    #[test]
    fn waivers_do_not_surprise() {
        let earned = |first: &str, second: &str| {
            let mut class = class();
            let text = format!(
                "waive = [{{ test = 'part2 t01', why = '', {first} }}, {{ test = 'part2 t02', why = '', {second} }}]"
            );
            assert_eq!(marks(&text).applied(&mut class).problems, [""; 0]);
            [0, 1].map(|at| class.graded[at].earned().to_string())
        };
        assert_eq!(earned("at_least = 2", "submissions = []"), ["5", "2"]);
        assert_eq!(earned("earned = 1.1", "earned = 2.2"), ["3.3", "3.3"]);
    }

    #[test]
    fn late_submissions_lose_a_share_unless_they_have_an_extension() {
        let policy = "[late]\ndue = 2026-03-01T23:00:00-08:00\npercent_per_day = 10\nmax_percent = 50\n";
        let extension = |rest: &str| format!("[[extension]]\nsubmissions = ['ada_1_2_work']\n{rest}");
        for (at, more, earned, problems) in [
            (Some("2026-03-02 07:00:00 Z"), String::new(), 5.0, 0),
            (Some("2026-03-02 07:00:01 Z"), String::new(), 4.5, 0),
            (Some("2026-03-01 23:15"), "grace_minutes = 15".to_owned(), 5.0, 0),
            (Some("2026-03-03 23:30"), "percent = 3".to_owned(), 3.35, 0),
            (Some("2026-04-01 00:00"), String::new(), 2.5, 0),
            (Some("2026-03-03 23:30"), extension("days = 2"), 4.5, 0),
            (Some("2026-03-03 23:30"), extension("until = 2026-03-04T00:00:00"), 5.0, 0),
            (Some("3/3/26 23:30"), String::new(), 5.0, 1),
            (None, String::new(), 4.5, 1),
            (None, extension("why = 'ill'"), 5.0, 0),
            (Some("2026-03-01 12:00"), extension("until = '2026-02-01 12:00'"), 5.0, 0),
            (
                Some("2026-03-02 12:00"),
                "[[award]]\nsubmissions = ['ada']\npoints = 8\nwhy = ''".to_owned(),
                12.5,
                0,
            ),
            (None, "[[submitted]]\nsubmission = 'ada'\nat = 2026-03-03T12:00:00".to_owned(), 4.0, 0),
            (None, extension("[[deduct]]\nsubmissions = ['ada']\npoints = 9\nwhy = ''"), 0.0, 0),
        ] {
            let mut class = class();
            let origin = &mut class.graded[0].origin;
            (origin.at, origin.late, origin.uploads) =
                (at.map(str::to_owned), at.is_none(), vec!["ada_1_2_work".to_owned()]);
            let applied = marks(&format!("{policy}{more}")).applied(&mut class);
            assert_eq!(
                (class.graded[0].earned(), applied.failures(&class.graded).len()),
                (earned, problems),
                "{at:?} {more} {applied:?}"
            );
        }
    }
}
