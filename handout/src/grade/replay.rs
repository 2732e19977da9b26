//! `cargo handout replay`: rebuilds a graded submission, and runs `lab replay` on one of its traces inside the sandbox.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::console::{note, say};
use crate::grade::options::{Options, Rerun};
use crate::grade::run::build::Builder;
use crate::grade::run::exam::Exam;
use crate::grade::run::slot::{Built, Slot};
use crate::grade::run::time::{Budget, Deadline};
use crate::grade::run::{prepare, sources, traces};
use crate::grade::store::log;
use crate::sandbox::End;
use crate::tree::Tree;

/// The programs of the latest replays, each in a folder that is named by the hash of its sources.
const CACHE: &str = ".work/replays";
const MOST_CACHED: usize = 16;

/// Replay a trace of a graded submission on its code, inside the sandbox
///
/// It says whether the failure still happens, and exits with 1 if it does. The code is in `sources/` beside `traces/`: edit it there to
/// try a fix. No grade changes.
#[derive(Debug, clap::Args)]
pub(crate) struct Replay {
    /// The trace, as the report names it: submissions/NAME/traces/TEST.json. A whole path needs no `--out`
    trace: PathBuf,
    /// The folder of results that `grade` wrote
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    #[command(flatten)]
    rerun: Rerun,
    /// Commands for the viewer, such as `go 3; search violation`
    #[arg(long, short, value_name = "TEXT")]
    commands: Option<String>,
}

impl Replay {
    /// Replays; returns false if the trace still fails.
    pub(crate) fn run(mut self) -> Result<bool> {
        let given = self.trace.display();
        let in_folder = self.out.unwrap_or_default().join(&self.trace);
        let trace = self.trace.canonicalize().or_else(|_| in_folder.canonicalize());
        let trace =
            trace.with_context(|| format!("no `{given}`; name the folder of results with `--out`"))?;

        let unknown =
            || format!("`{given}` is not a trace of a graded submission; `cargo lab replay` takes others");
        let out = trace.ancestors().skip(4).find(|folder| folder.join(log::RESULTS).exists());
        let (folder, out) = trace.ancestors().nth(2).zip(out).with_context(unknown)?;
        let (grading, _) = log::read(&out.join(log::RESULTS))?;
        let mut tests = grading.tests();
        let (suite, _) =
            tests.find(|(suite, test)| trace.ends_with(traces::path(suite, test))).with_context(unknown)?;

        // A replay adds nothing to the log, so any sandbox will do.
        self.rerun.isolation.get_or_insert_with(|| "auto".to_owned());
        let options = Options { suites: vec![suite.to_owned()], ..self.rerun.options(out.to_owned())? };
        let exam = Exam::read(&options)?;
        if exam.handout.edition.grading_hash != grading.grading_hash || exam.hidden_hash() != grading.hidden {
            note("warning: these are not the tests that it was graded with");
        }
        let _alone = prepare::lock(out)?;
        let (slot, viewer) = prepare::for_replay(&options, &exam)?;

        let tree = sources::read(folder, &exam.course()?)?.over(&exam.tree);
        let suite = &exam.suites[0];
        let program = program(&slot, &exam, &tree, options.conditions.compile_seconds, &out.join(CACHE))?;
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
