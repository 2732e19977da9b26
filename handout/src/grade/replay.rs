//! `cargo handout replay`: rebuilds a graded submission, and runs `lab replay` on one of its traces inside the sandbox.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use format::GradedTree;

use crate::console::{note, say};
use crate::grade::intake::Content;
use crate::grade::options::Options;
use crate::grade::run::build::Builder;
use crate::grade::run::exam::Exam;
use crate::grade::run::prepare;
use crate::grade::run::slot::{Built, Slot};
use crate::grade::run::time::{Budget, Deadline};
use crate::grade::store::log;
use crate::sandbox::{Backend, End, jail};
use crate::tree::{File, Tree};

/// The folder with the graded files, among the results of a submission.
const SOURCES: &str = "sources";
/// The handout of a grading, and a link to its hidden tests, in its folder of results.
const HANDOUT: &str = ".work/handout";
const HIDDEN: &str = ".work/hidden";
/// The programs of the latest replays, each in a folder that is named by the hash of its sources.
const CACHE: &str = ".work/replays";
const MOST_CACHED: usize = 16;

/// Replay a trace of a graded submission on its code, inside the sandbox
///
/// It says whether the failure still happens, and exits with 1 if it does. The code is in `sources/` beside `traces/`: edit it there to
/// try a fix. No grade changes.
#[derive(Debug, clap::Args)]
pub(crate) struct Replay {
    /// The trace, as the report names it: submissions/NAME/traces/TEST.json
    trace: PathBuf,
    /// The folder of results, unless the path of the trace includes it
    #[arg(long, value_name = "DIR", default_value = "target/grading")]
    out: PathBuf,
    /// Commands for the viewer, such as `go 3; search violation`
    #[arg(long, short, value_name = "TEXT")]
    commands: Option<String>,
    /// The handout, for merged results [default: that of the grading]
    #[arg(long, value_name = "DIR")]
    handout: Option<PathBuf>,
    /// The hidden tests, for merged results [default: those of the grading]
    #[arg(long, value_name = "DIR")]
    hidden: Option<PathBuf>,
    /// The kind of sandbox, as for `grade`
    #[arg(long, value_name = "HOW", default_value = "auto")]
    isolation: String,
}

/// Keeps the graded files among the results of a submission, closed to the users that tests run as.
pub(super) fn keep_sources(graded: &GradedTree, folder: &Path) -> Result<()> {
    DirBuilder::new().mode(0o700).create(folder.join(SOURCES))?;
    let files = graded
        .taken
        .iter()
        .map(|(path, bytes)| (path.clone(), File { bytes: bytes.clone(), executable: false }));
    Tree(files.collect()).write(&folder.join(SOURCES))
}

/// Keeps the handout of a grading, since the repository moves on.
pub(super) fn keep_exam(options: &Options, exam: &Exam) -> Result<()> {
    let link = options.out.join(HIDDEN);
    let _not_there = fs::remove_file(&link);
    if let Some(hidden) = &options.hidden {
        std::os::unix::fs::symlink(hidden.canonicalize()?, link)?;
    }
    exam.tree.sync(&options.out.join(HANDOUT), &|_| false)
}

impl Replay {
    /// Replays; returns false if the trace still fails.
    pub(crate) fn run(self) -> Result<bool> {
        jail::close_memory()?;
        let trace = self.trace.canonicalize().or_else(|_| self.out.join(&self.trace).canonicalize());
        let trace = trace.with_context(|| {
            format!(
                "no `{}` here or in `{}`; name the folder of results with `--out`",
                self.trace.display(),
                self.out.display()
            )
        })?;
        let unknown = || {
            format!(
                "`{}` is not a trace of a graded submission; `cargo lab replay` takes others",
                trace.display()
            )
        };
        let (folder, out) = trace.ancestors().nth(2).zip(trace.ancestors().nth(4)).with_context(unknown)?;
        let (grading, class) = log::read(&out.join("results.jsonl")).with_context(unknown)?;
        let mut tests =
            class.values().filter(|graded| folder.ends_with(&graded.name)).flat_map(|graded| graded.tests());
        let (suite, _) = tests
            .find(|(_, record)| record.trace.as_ref().is_some_and(|path| trace.ends_with(path)))
            .with_context(unknown)?;
        let sources = Tree::read(&folder.join(SOURCES), &|_| false)
            .context("these results lack the submission's files; grade it again")?;
        let limits = grading.conditions.context("these results do not name their limits; grade again")?;

        let kept = |name: &str| out.join(name).canonicalize().ok();
        let handout = self
            .handout
            .or_else(|| kept(HANDOUT))
            .context("these results lack their handout; name it with `--handout`")?;
        let options = Options {
            handout: Some(handout),
            hidden: self.hidden.or_else(|| kept(HIDDEN)),
            out: out.to_owned(),
            suites: vec![suite.to_owned()],
            seed: limits.seed,
            memory_mib: limits.memory_mib,
            compile_memory_mib: limits.compile_memory_mib.unwrap_or(limits.memory_mib),
            seconds: limits.suite_seconds,
            ..Options::default()
        };
        ensure!(
            grading.hidden.is_none() || options.hidden.is_some(),
            "it was graded with hidden tests; name them with `--hidden`"
        );
        let backend = Backend::named(&self.isolation)?;
        note(format!("isolation: {}", backend.describe()));
        let exam = Exam::read(&options, &backend)?;
        if exam.handout.edition.grading_hash != grading.grading_hash || exam.hidden_hash() != grading.hidden {
            note("warning: these are not the tests that it was graded with");
        }
        let _alone = prepare::lock(out)?;
        let (slot, viewer) = prepare::for_replay(&options, &exam, &backend)?;

        let copy = sources.0.into_iter().map(|(path, file)| (path, file.bytes)).collect();
        let content = Content {
            tree: GradedTree::new(&exam.handout, &exam.course()?.files, &copy),
            ..Content::default()
        };
        let (tree, suite) = (content.over(&exam.tree), &exam.suites[0]);
        let program = program(&slot, &exam, &tree, limits.compile_seconds, &out.join(CACHE))?;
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
