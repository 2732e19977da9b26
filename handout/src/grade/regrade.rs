//! `cargo handout regrade`: runs the tests again for one student, in the folder and with the build of the class's grading.

use std::path::PathBuf;

use anyhow::{Context, Result, bail, ensure};

use crate::console::{note, say};
use crate::grade::folder;
use crate::grade::intake::origin::Origin;
use crate::grade::intake::{self, Content, Course};
use crate::grade::marks::names::{Names, Target};
use crate::grade::marks::{self, Applied};
use crate::grade::options::{Options, Outcome, Rerun};
use crate::grade::report::publish::publish;
use crate::grade::review::paste;
use crate::grade::run::facts::Facts;
use crate::grade::run::pending::Pending;
use crate::grade::run::prepare::prepare;
use crate::grade::run::sources;
use crate::grade::store::class::Class;
use crate::grade::store::grades::Graded;

const WHOLE: &str = "give the whole download to `grade --resume`";

/// Grade one student again, with the same files or with a new upload
///
/// The tests, the limits, the roster and the build are those of the grading in `--out`. All other students keep their results.
#[derive(Debug, clap::Args)]
pub(crate) struct Regrade {
    /// The student's login, ID or full name in the roster, or the name of the submission
    student: String,
    /// A file or folder to grade instead, such as one that came by mail. It keeps the time of the upload that it replaces
    upload: Option<PathBuf>,
    /// The folder of results that `grade` wrote
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    #[command(flatten)]
    rerun: Rerun,
    #[command(flatten)]
    outcome: Outcome,
}

/// The work to test, with its record so far and the `[[replace]]` that makes it count.
pub(super) struct Work {
    pub(super) record: Graded,
    pub(super) content: Content,
    pub(super) table: Option<String>,
}

impl Work {
    fn unchanged(record: &Graded, content: Content) -> Self {
        Self { record: record.clone(), content: content.with_remarks_of(record), table: None }
    }
}

impl Regrade {
    pub(crate) fn run(self) -> Result<bool> {
        let submissions = Vec::from_iter(self.upload);
        let options = Options { submissions, outcome: self.outcome, ..self.rerun.options(self.out)? };
        folder::claim(&options.out)?;
        let facts = super::or_withdraw_grades(&options.out, Facts::read(&options))?;
        let exam = facts.exam()?;
        let course = exam.course()?;
        let Some(work) = choose(&facts, &course, &self.student)? else { return super::run(&options) };

        let grader = prepare(&facts, &exam, 1)?;
        let pending = Pending::open(&facts, &course, grader.grading.clone())?;
        pending.again(&work.record, &work.content, &|task| grader.grade(0, task))?;

        if let Some(table) = &work.table {
            marks::append(table, &options.out)?;
            say(format!("added to marks.toml; delete these lines and run `mark` to undo it:\n{table}"));
        }
        Ok(publish(&options.out, facts.roster.as_ref())?.conclude(options.outcome.strict))
    }
}

/// Returns the work to test; `None` for a new upload that its platform has named, which has its own author and time.
pub(super) fn choose(facts: &Facts<'_>, course: &Course, student: &str) -> Result<Option<Work>> {
    let Options { out, submissions: upload, .. } = facts.options;
    let logged = Class::read(out)?.graded;
    let own = find(facts, logged.clone(), student)?;
    let counted = own.as_ref().and_then(|own| logged.iter().find(|one| one.name == own.folder()));

    let mut content = if upload.is_empty() {
        let advice = format!("to regrade `{student}`, give an upload after the name");
        let record = counted.with_context(|| format!("no submission counts for this student; {advice}"))?;
        sources::unchanged(record, out, course).context(advice)?
    } else {
        let mailed = &intake::single(upload, course)?.submissions[0];
        // Only the earlier upload shows where a module belongs that the student has added.
        let as_correction =
            |error| match counted.and_then(|record| sources::unchanged(record, out, course).ok()) {
                Some(earlier) => mailed.read_over(&earlier.tree.taken, course),
                None => Err(error),
            };
        mailed.read(course).or_else(as_correction).context("the upload cannot be graded")?
    };
    let hash = content.tree.hash();
    if let Some(record) = counted.filter(|record| record.hash == hash) {
        return Ok(Some(Work::unchanged(record, content)));
    }

    let is_original = own.as_ref().is_some_and(|own| *own.uploaded() == hash);
    ensure!(!is_original, "this is the original upload; delete its `[[replace]]`, and run `mark`");
    let is_exported = upload[0].with_file_name(intake::gradescope::METADATA).exists();
    ensure!(!is_exported, "only the export knows the time of this upload; {WHOLE}");

    let [found] = &facts.intake(course)?.submissions[..] else { bail!("{WHOLE}") };
    if !found.origin.people.is_empty() || found.is_repository() && facts.deadline.is_some() {
        let mut class = Vec::from_iter(logged.into_iter().filter(|one| one.name != found.name));
        class.push(Graded { origin: found.origin.clone(), ..Graded::new(&found.name, hash) });
        let counts = find(facts, class, student)?.is_some_and(|own| own.name == found.name);
        ensure!(
            counts,
            "this is named like a download, but not as the latest upload of `{student}`; {WHOLE}"
        );
        return Ok(None);
    }

    if let Some(other) = other_author(facts, &logged, own.as_ref(), &found.name, &hash) {
        bail!(
            "this seems to be the upload of `{other}`; if it is by `{student}`, give a copy with another name"
        );
    }

    // Students often mail only the file that they have corrected.
    if let Some(record) = counted.filter(|record| record.refused.is_none()) {
        match sources::unchanged(record, out, course) {
            Ok(earlier) => {
                content =
                    intake::single(upload, course)?.submissions[0].read_over(&earlier.tree.taken, course)?
            }
            Err(error) => note(format!("warning: no file is taken from the earlier upload: {error:#}")),
        }
        if content.tree.hash() == record.hash {
            return Ok(Some(Work::unchanged(record, content)));
        }
    }

    let hash = content.tree.hash();
    let name = own.as_ref().map_or_else(|| intake::plain(student), |own| format!("{}-{hash:.8}", own.name));
    let table = own.map(|own| paste::replace(&own.name, own.uploaded(), &name));
    content.origin = Origin { is_replacement: table.is_some(), ..Origin::default() };
    Ok(Some(Work { record: Graded::new(&name, hash), content, table }))
}

/// Returns the submission of another student, if the upload is named after that student, or is that submission in its folder.
fn other_author(
    facts: &Facts<'_>,
    class: &[Graded],
    own: Option<&Graded>,
    name: &str,
    hash: &str,
) -> Option<String> {
    let path = &facts.options.submissions[0];
    let around =
        class.iter().filter(|one| one.hash == hash && path.iter().any(|folder| *folder == *one.name));

    let names = [name].into_iter().chain(around.map(|one| one.name.as_str()));
    let mut found = names.filter_map(|name| Some(find(facts, class.to_vec(), name).ok()??.name));
    found.find(|other| own.is_none_or(|own| own.name != *other))
}

/// Returns the submission that counts for a student, if there is one.
fn find(facts: &Facts<'_>, mut class: Vec<Graded>, student: &str) -> Result<Option<Graded>> {
    // The marks' problems are reported with the grades.
    facts.marks.replace(&mut class, &mut Applied::default());
    let teams = facts.marks.teams(&class, &mut Applied::default());
    let matches = facts.roster.as_ref().map(|roster| roster.matches(&mut class, &teams));

    let targets = Names::of(&class, facts.roster.as_ref().zip(matches.as_ref())).students(student);
    match Vec::from_iter(targets.context("name a student or a submission of students.csv")?)[..] {
        [Target::Submission(at)] => Ok(Some(class.swap_remove(at))),
        [Target::Absent(_), ..] => Ok(None),
        _ => bail!("the members of `{student}` have different submissions; name one student"),
    }
}
