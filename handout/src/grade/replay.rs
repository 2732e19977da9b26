//! `cargo handout replay`: rebuilds a graded submission, and runs `lab replay` on one of its traces inside the sandbox.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};

use crate::console::{note, say};
use crate::grade::convert;
use crate::grade::folder::Folder;
use crate::grade::run::build::Builder;
use crate::grade::run::exam::Exam;
use crate::grade::run::slot::{Built, Slot};
use crate::grade::run::time::{Budget, Deadline};
use crate::grade::run::{Setup, prepare, traces};
use crate::grade::settings::Settings;
use crate::grade::store::grades::Grading;
use crate::grade::store::{stored, work};
use crate::grade::testing::{self, NO_EXAM};
use crate::sandbox::End;
use crate::tree::Tree;

/// The programs of the latest replays, each in a folder that is named by the hash of its sources.
const CACHE: &str = "replays";
const MOST_CACHED: usize = 16;

/// Replay a trace of a graded submission on its code, inside the sandbox
///
/// It says whether the failure still happens, and exits with 1 if it does. The code is in `sources/` beside `traces/`: edit it there to
/// try a fix. No grade changes.
#[derive(Debug, clap::Args)]
pub(crate) struct Replay {
    /// The trace in a grading folder: FOLDER/submissions/NAME/traces/TEST.json
    trace: PathBuf,
    /// Commands for the viewer, such as `go 3; search violation`
    #[arg(long, short, value_name = "TEXT")]
    commands: Option<String>,
}

impl Replay {
    /// Replays; returns false if the trace still fails.
    pub(crate) fn run(self) -> Result<bool> {
        let given = self.trace.display();
        let trace = self.trace.canonicalize().with_context(|| format!("there is no `{given}`"))?;
        let unknown =
            || format!("`{given}` is not a trace of a graded submission; `cargo lab replay` takes others");
        let folder = trace.ancestors().skip(4).map(|path| Folder(path.to_owned())).find(convert::has_begun);
        let (submission, folder) = trace.ancestors().nth(2).zip(folder.as_ref()).with_context(unknown)?;
        let name = folder.0.display();
        ensure!(
            !convert::is_needed(folder),
            "an earlier release wrote `{name}`; convert it first, with `cargo handout grade {name}`"
        );

        let _alone = folder.lock()?;
        let grading: Grading = stored::read(&folder.stored(testing::FILE))?;
        let mut tests = grading.tests();
        let (suite, _) =
            tests.find(|(suite, test)| trace.ends_with(traces::path(suite, test))).with_context(unknown)?;
        let settings = Settings { suites: Some(vec![suite.to_owned()]), ..Settings::read(folder)? };
        let exam =
            &Exam::find(&settings, folder)?.with_context(|| format!("{NO_EXAM} in a run of `grade`"))?;
        if exam.handout.edition.grading_hash != grading.grading_hash || exam.hidden_hash() != grading.hidden {
            note("warning: these are not the tests that it was graded with");
        }

        let conditions = &settings.conditions();
        let (slot, viewer) = prepare::for_replay(Setup { folder, exam, conditions, jobs: 1 })?;
        let files =
            work::read_at(&submission.join("sources")).context("these results lack the graded files")?;
        let tree = exam.with_work(&files);
        let suite = &exam.suites[0];
        let program = program(&slot, exam, &tree, conditions.compile_seconds, &folder.scratch().join(CACHE))?;
        slot.set(&tree)?;
        let trace = fs::read(&trace)?;
        let view = |arguments: &[&str]| slot.replay(&viewer, suite, &program, &trace, arguments);
        let mut ended = match &self.commands {
            Some(commands) => view(&["--plain", "-c", commands])?,
            None => view(&["--check"])?,
        };
        say(ended.stdout.trim_end());
        // The exit code of commands says only that they were valid.
        if self.commands.is_some() && ended.end == End::Exited(0) {
            ended = view(&["--check"])?;
        }
        match ended.end {
            End::Exited(0) => Ok(true),
            // The viewer's codes for failures and undecided runs.
            End::Exited(10..64) => Ok(false),
            end => bail!("the replay did not finish ({end:?}): {}", ended.stderr.trim()),
        }
    }
}

/// Returns the program of the exam's one suite for a workspace, from the cache if possible.
fn program(slot: &Slot, exam: &Exam, tree: &Tree, seconds: u64, cache: &Path) -> Result<PathBuf> {
    let suite = &exam.suites[0];
    let entry = cache.join(format!("{}-{}", suite.name, exam.with_hidden(tree).hash()));
    slot.forget_submission(&exam.packages())?;
    if let Some(program) = slot.restore_program(&entry)? {
        return Ok(program);
    }
    note("compiling the submission …");
    let program =
        match Builder::new(slot, exam, tree, Budget::seconds(seconds, Deadline::default())).suite(suite)? {
            Built::Yes(program) => program,
            Built::No(refusal) => bail!("the submission does not compile:\n{}", refusal.why),
        };
    // The programs contain hidden tests and students' code, so the users that tests run as must not read them.
    DirBuilder::new().mode(0o700).recursive(true).create(cache)?;
    let mut old: Vec<_> = fs::read_dir(cache)?.flatten().map(|old| old.path()).collect();
    old.sort_by_cached_key(|path| std::cmp::Reverse(path.metadata().and_then(|data| data.modified()).ok()));
    for path in old.iter().skip(MOST_CACHED - 1).chain([&entry]).filter(|path| path.exists()) {
        fs::remove_dir_all(path)?;
    }
    let part = tempfile::tempdir_in(cache)?;
    slot.save_program(&program, part.path())?;
    fs::rename(part.keep(), entry)?;
    Ok(program)
}
