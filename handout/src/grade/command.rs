//! `cargo handout grade`: its options, and the order of its stages.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, bail, ensure};

use crate::console::listed;
use crate::grade::compute::Cohort;
use crate::grade::compute::grades::Grades;
use crate::grade::compute::students::IN_ROSTER;
use crate::grade::folder::Folder;
use crate::grade::intake::origin::Platform;
use crate::grade::intake::{self, Course, Intake};
use crate::grade::marks::{self, Marks};
use crate::grade::receive::Receiver;
use crate::grade::roster::Roster;
use crate::grade::run::exam::Exam;
use crate::grade::run::{Prepare, prepare};
use crate::grade::settings::Settings;
use crate::grade::store::results::Results;
use crate::grade::store::uploads::Uploads;
use crate::grade::testing::{self, Testing};
use crate::grade::{convert, report};

/// Grade a class, or bring its grades up to date
///
/// The folder keeps every upload, the settings and the results, so repeat the command whenever anything changes. Only new work and
/// changed suites are tested, each submission alone in a sandbox. It exits with 1 while anything is flagged for review.
#[derive(Debug, clap::Args)]
#[command(after_help = intake::limits())]
pub(crate) struct Grade {
    /// The grading folder of this assignment. Your decisions go into `marks.toml` there, and mailed work into `mailed/LOGIN/`
    folder: PathBuf,
    /// Downloads of submissions, as archives or folders, and an export of the gradebook as CSV of up to 32 MiB
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The platform that named the uploads [default: detected for each download]
    #[arg(long, value_name = "NAME", conflicts_with = "single", ignore_case = true)]
    platform: Option<Platform>,
    /// Take each file as one submission, whatever is in it
    #[arg(long, hide = true)]
    single: bool,
    #[command(flatten)]
    testing: Testing,
    #[command(flatten)]
    settings: Settings,
}

impl Grade {
    /// Returns whether all grades are final.
    pub(crate) fn run(&self) -> Result<bool> {
        self.run_with(&prepare::sandbox)
    }

    pub(super) fn run_with(&self, prepare: Prepare<'_>) -> Result<bool> {
        let folder = &Folder(self.folder.clone());
        let (export, downloads) = self.files(folder)?;
        let _alone = folder.lock()?;
        convert::if_needed(folder)?;
        folder.withdraw_grades()?;

        // Everything is read first, so that a mistake is neither remembered nor found after hours of testing.
        let mut settings = self.settings.clone().or(Settings::read(folder)?)?;
        let marks = Marks::read(folder)?;
        let mut roster = Roster::read(folder, export, settings.column.as_deref())?;
        let exam = Exam::find(&settings, folder)?;
        let course = exam.as_ref().map(Exam::course).transpose()?;
        let intake = self.intake(&downloads, &settings, course.as_ref())?;

        if let Some(exam) = &exam {
            settings.suites = Some(exam.suites.iter().map(|suite| suite.name.clone()).collect());
        }
        settings.write(folder)?;
        folder.make_store()?;
        Marks::begin(folder)?;
        exam.iter().try_for_each(|exam| exam.keep(folder))?;

        let mut uploads = Uploads::read(folder)?;
        if !Roster::is_in(folder) {
            // Deleting the roster takes back all exports, with their times.
            uploads.dates.retain(|dated| !dated.student.starts_with(IN_ROSTER));
            uploads.write(folder)?;
        }
        let receiver = Receiver { folder, roster: roster.as_ref(), marks: &marks, course: course.as_ref() };
        roster.iter().try_for_each(|roster| roster.write(folder))?;
        receiver.receive(&mut uploads, intake)?;

        let in_marks = || marks::in_file(&folder.join(marks::FILE));
        let cohort = Cohort::new(&uploads, roster.as_ref(), &marks)?;
        if !cohort.errors.is_empty() {
            return Err(anyhow!(cohort.errors.join("\n")).context(in_marks()));
        }

        let (grading, failures) = self.testing.run(folder, &cohort, exam.as_ref(), &settings, prepare)?;
        if self.testing.is_shard() {
            return Ok(failures.is_empty());
        }
        let results = Results { folder, grading: &grading };
        let grades =
            Grades::of(&cohort, &grading, &testing::tested(&cohort, results)).with_context(in_marks)?;
        let written = report::write(&cohort, grades, results)?;
        report::publish(&written, roster.as_mut(), folder)?;
        Ok(written.flags.is_empty() && failures.is_empty())
    }

    /// Checks the folder and the files before anything is written. Returns the export and the downloads.
    fn files(&self, folder: &Folder) -> Result<(Option<&Path>, Vec<PathBuf>)> {
        let given = self.files.iter().chain(&self.settings.handout).chain(&self.settings.hidden);
        let has_begun = convert::has_begun(folder);
        folder.check(has_begun, &Vec::from_iter(given.map(PathBuf::as_path)))?;
        if let Some(missing) = self.files.iter().find(|path| !path.exists()) {
            bail!("there is no `{}`", missing.display());
        }

        let (exports, downloads): (Vec<&PathBuf>, Vec<&PathBuf>) =
            self.files.iter().partition(|path| intake::is_export(path));
        let names = listed(exports.iter().map(|path| path.display().to_string()));
        ensure!(exports.len() < 2, "a run takes one export, but these are all tables: {names}");
        if !has_begun {
            let name = folder.0.display();
            ensure!(
                !downloads.is_empty(),
                "`{name}` is a new grading folder, so it needs the submissions after its name"
            );
            ensure!(
                self.settings.handout.is_some(),
                "`{name}` is a new grading folder; name the students' handout with `--handout`"
            );
        }
        Ok((exports.first().map(|path| path.as_path()), downloads.into_iter().cloned().collect()))
    }

    fn intake(&self, downloads: &[PathBuf], settings: &Settings, course: Option<&Course>) -> Result<Intake> {
        if downloads.is_empty() {
            return Ok(Intake::default());
        }
        let course = course.context(testing::NO_EXAM)?;
        if self.single {
            return intake::single(downloads, course);
        }

        let exports = self.files.iter().filter(|path| intake::is_export(path));
        let own = [&self.folder].into_iter().chain(exports).chain(&settings.handout).chain(&settings.hidden);
        intake::find(downloads, &Vec::from_iter(own.map(PathBuf::as_path)), self.platform, course)
    }
}
