//! The commands of `cargo handout` and their options.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use cargo_metadata::semver::Version;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use format::{Parts, Selection};

use crate::bugs;
use crate::check;
use crate::checker;
use crate::console::{count, note, say};
use crate::generate::{self, Target};
use crate::grade::{self, Shard};
use crate::gradescope;
use crate::mutants::Mutants;
use crate::new_lab;
use crate::patched::Filter;
use crate::sandbox::jail;
use crate::steps;
use crate::update;

/// Generates, validates and updates handouts, and grades submissions.
#[derive(Debug, Parser)]
#[command(name = "cargo handout", bin_name = "cargo handout", version, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Generate(Generate),
    Check(Check),
    Bugs(Bugs),
    Steps(Steps),
    Mutants(Mutants),
    Grade(Box<Grade>),
    Mark(Mark),
    Regrade(grade::Regrade),
    Replay(grade::Replay),
    Gradescope(Gradescope),
    Update(Update),
    NewLab(NewLab),
    Checker(Checker),
    /// Runs a program in a sandbox; `grade` starts it
    #[command(hide = true)]
    Jail {
        spec: PathBuf,
    },
    /// Enters control groups and becomes another program; `grade` starts it
    #[command(hide = true)]
    Enter {
        entrances: Vec<PathBuf>,
        #[arg(last = true)]
        command: Vec<OsString>,
    },
}

/// Which labs and parts.
#[derive(Debug, Args)]
struct Selected {
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
    /// Only these labs, and the earlier labs that they build on
    #[arg(long, value_name = "LAB,…", value_delimiter = ',')]
    labs: Vec<String>,
    /// Only these parts, the suites `partN`: `1-5` or `1,2,4`
    #[arg(long)]
    parts: Option<Parts>,
}

impl Selected {
    fn source(&self) -> PathBuf {
        source(self.source.as_ref())
    }

    fn selection(&self) -> Selection {
        let labs = (!self.labs.is_empty()).then(|| self.labs.iter().cloned().collect());
        Selection { labs, parts: self.parts.clone() }
    }
}

/// The repository: the one given, else the one that this program was built in.
fn source(given: Option<&PathBuf>) -> PathBuf {
    given.cloned().unwrap_or_else(|| {
        let package = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
        package.parent().map(PathBuf::from).unwrap_or(package)
    })
}

/// Write a handout: a workspace for students, without solutions
#[derive(Debug, Args)]
struct Generate {
    #[command(flatten)]
    selected: Selected,
    /// The folder to write; an unchanged older handout there is replaced [default: target/handout in the repository]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Vendor all dependencies, so that students need no network
    #[arg(long)]
    vendor: bool,
    /// Also write it as a `.tar.gz`, the same bytes each time
    #[arg(long, value_name = "FILE")]
    archive: Option<PathBuf>,
    /// List the files that are left out, with reasons
    #[arg(long)]
    explain: bool,
}

/// Validate that a handout is complete and leaks no solution
///
/// It is generated twice and compared, searched for solutions, compiled without warnings, its tests must fail as
/// listed in `handout/passes-on-skeleton.txt`, the reference must pass inside it, and the seeded bugs must be found.
#[derive(Debug, Args)]
struct Check {
    #[command(flatten)]
    selected: Selected,
    /// Run everything, also what `generate --vendor` makes; without it one suite and one seeded bug are run, chosen by the
    /// content of the handout
    #[arg(long)]
    whole: bool,
    /// Run all suites, but on the skeleton only: neither the reference nor seeded bugs. Minutes for all labs
    #[arg(long, conflicts_with = "whole")]
    skeleton_only: bool,
    /// Run only the checks that compile nothing, such as the search for solutions
    #[arg(long, conflicts_with_all = ["whole", "skeleton_only", "jobs"])]
    no_build: bool,
    /// The number of parallel builds, for the seeded bugs
    #[arg(long, default_value_t = 1)]
    jobs: usize,
}

/// Run the suites on the reference with one seeded bug each, and print which test finds which
///
/// A bug is a patch in `handout/bugs/<lab>`. The matrix of each suite is saved as Markdown and JSON. Results are cached by the
/// hash of the sources, so an interrupted run resumes.
#[derive(Debug, Args)]
struct Bugs {
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
    /// Only the bugs of this suite: `3` for `part3`, or its name
    #[arg(long, value_name = "N")]
    part: Option<String>,
    /// Only the bugs of this lab
    #[arg(long)]
    lab: Option<String>,
    /// Only this number of them, chosen by the seed
    #[arg(long, value_name = "N")]
    sample: Option<usize>,
    /// A text that chooses the sample, such as a commit
    #[arg(long, value_name = "TEXT", default_value = "", requires = "sample")]
    seed: String,
    /// Only the N bugs that the matrices in `--out` lack, or that ran longest ago
    #[arg(long, value_name = "N", requires = "out", conflicts_with = "sample")]
    oldest: Option<usize>,
    /// Instead of the matrix, check that each failure names the earliest breach of a rule, and that the changed function ran in it
    #[arg(long, conflicts_with_all = ["out", "jobs", "fresh"])]
    locate: bool,
    /// Instead of the matrix, measure the CPU time to find each bug in generated systems, for BFS, random and guided search
    #[arg(long, conflicts_with_all = ["out", "fresh", "named", "locate"])]
    time_to_bug: bool,
    #[command(flatten)]
    effort: bugs::Effort,
    /// Run only the tests that a bug names: faster, but the matrix lacks the other tests that find it
    #[arg(long, conflicts_with = "out")]
    named: bool,
    /// Ignore cached results
    #[arg(long)]
    fresh: bool,
    /// The number of bugs at a time: one compiles while another runs
    #[arg(long, default_value_t = 1)]
    jobs: usize,
    /// A folder of matrices to bring up to date: bugs that do not run keep their rows [default: new matrices in
    /// target/handout-bugs of the repository]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Only these bugs
    #[arg(value_name = "BUG")]
    names: Vec<String>,
}

/// Run the suites on unfinished solutions, and check what the first failure says
///
/// A step is a patch in `handout/steps/<lab>`: the reference as it stands after a step that the lab's page suggests. Its header
/// names the test that fails first, and a piece of the error.
#[derive(Debug, Args)]
struct Steps {
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
    /// Only the steps of this suite: `3` for `part3`, or its name
    #[arg(long, value_name = "N")]
    part: Option<String>,
    /// Only the steps of this lab
    #[arg(long)]
    lab: Option<String>,
    /// Only this number of them, chosen by the seed
    #[arg(long, value_name = "N")]
    sample: Option<usize>,
    /// A text that chooses the sample, such as a commit
    #[arg(long, value_name = "TEXT", default_value = "", requires = "sample")]
    seed: String,
    /// Also compare the CPU time of the first failure, and of the whole suite, with that of the reference (Linux only)
    #[arg(long)]
    measure: bool,
    /// Only these steps
    #[arg(value_name = "STEP")]
    names: Vec<String>,
}

/// The options of `grade` that say how to grade.
const NOT_WITH_MERGE: [&str; 22] = [
    "labs",
    "parts",
    "single",
    "platform",
    "deadline",
    "visibility",
    "hidden_visibility",
    "shard",
    "source",
    "handout",
    "jobs",
    "suites",
    "tests",
    "hidden",
    "seed",
    "since",
    "isolation",
    "memory",
    "compile_memory",
    "seconds",
    "compile_seconds",
    "budget",
];

/// Grade submissions: a course platform's download, git repositories, or any folders and archives
///
/// Each is compiled and run alone, on a clean handout, without network, with limits. Only files that students write are
/// taken from it. Results are saved at once: after an interruption, run the same again with `--resume`.
///
/// Several machines grade a class together with `--shard`, and `--merge` combines their results.
#[derive(Debug, Args)]
#[command(after_help = grade::limits())]
struct Grade {
    #[arg(required = true, value_name = "SUBMISSION")]
    submissions: Vec<PathBuf>,
    /// Grade only this part of the submissions: `3/10` is the third of ten
    #[arg(long, value_name = "N/ALL")]
    shard: Option<Shard>,
    /// Merge instead of grading: the arguments are the result folders of all shards
    #[arg(long, conflicts_with_all = NOT_WITH_MERGE)]
    merge: bool,
    /// Take each path as one submission, whatever is in it
    #[arg(long)]
    single: bool,
    /// The platform that named the uploads [default: detected for each download]
    #[arg(long, value_name = "NAME", conflicts_with = "single", ignore_case = true)]
    platform: Option<grade::Platform>,
    /// Grade git repositories at their last commit before this time, such as `2026-03-01 23:59 America/New_York`. Extensions in
    /// marks.toml move it. Students can forge the times of commits
    #[arg(long, value_name = "TIME")]
    deadline: Option<String>,
    #[command(flatten)]
    outcome: grade::Outcome,
    #[command(flatten)]
    selected: Selected,
    /// Grade on this handout, in place of one made from the repository
    #[arg(long, value_name = "DIR", conflicts_with_all = ["labs", "parts"])]
    handout: Option<PathBuf>,
    /// The grading folder. It keeps the uploads and your adjustments, so it cannot be in `target`
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// The number of submissions to grade in parallel
    #[arg(long, default_value_t = 1)]
    jobs: usize,
    /// The suites that count: `3` for `part3`, or its name. The default is all that are not optional, of every lab in the handout
    #[arg(long, value_name = "SUITE,…", value_delimiter = ',')]
    suites: Vec<String>,
    /// Only tests whose names contain one of these words
    #[arg(long, value_name = "WORD,…", value_delimiter = ',')]
    tests: Vec<String>,
    /// Hidden tests: files that overlay the handout after a submission is compiled
    #[arg(long, value_name = "DIR")]
    hidden: Option<PathBuf>,
    /// The seed of all random choices in runs, in place of the seed of each test that students have. A correct solution passes
    /// with any seed
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// An earlier grading folder to start from, after a change of the tests. Students who are not given keep their results
    #[arg(long, value_name = "FILE")]
    since: Option<PathBuf>,
    /// Continue in the same folder, after an interruption or with a newer download. Only new and changed uploads are graded
    #[arg(long)]
    resume: bool,
    /// The kind of sandbox: `namespaces`, `bubblewrap`, or `auto` for the first of these that works. The weaker `user-namespaces` and
    /// `limits` are used only if you name them
    #[arg(long, value_name = "HOW", default_value = "auto")]
    isolation: String,
    /// The memory limit of the tests of a submission, all processes together
    #[arg(long, value_name = "MIB", default_value_t = 3072)]
    memory: u64,
    /// The memory limit for compiling a submission
    #[arg(long, value_name = "MIB", default_value_t = 3072)]
    compile_memory: u64,
    /// The CPU time limit of a suite. Time in which it is blocked counts too; waiting for a CPU does not
    #[arg(long, value_name = "SECONDS", default_value_t = 900)]
    seconds: u64,
    /// The CPU time limit for compiling a submission, all its suites together
    #[arg(long, value_name = "SECONDS", default_value_t = 1200)]
    compile_seconds: u64,
    /// The wall-clock limit of a submission, compiling included: later suites are reported as not run
    #[arg(long, value_name = "SECONDS")]
    budget: Option<u64>,
    #[command(flatten)]
    shown: grade::Shown,
}

/// Waive tests, comment, apply a late policy and write the gradebook of a graded class; nothing is run again
///
/// The decisions are in `marks.toml` in the folder of results. The first run writes a template with the class's failure clusters
/// and their IDs; fill it in, and run the command again.
#[derive(Debug, Args)]
struct Mark {
    /// The folder of results that `grade` wrote
    #[arg(value_name = "DIR")]
    results: PathBuf,
    #[command(flatten)]
    outcome: grade::Outcome,
}

/// Create a working lab to build on: solution, skeleton, suite, driver, page and one seeded bug
#[derive(Debug, Args)]
struct NewLab {
    /// The name of the lab, its package and its suite: up to 24 lower-case letters, digits, `-` and `_`
    name: String,
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
}

/// Write the public checker: the library `everyorder` as a workspace without the course
///
/// It is searched for solutions first. Nothing is published; see "The public checker" in docs/handouts.md.
#[derive(Debug, Args)]
struct Checker {
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
    /// The folder to write; an older checker there is replaced [default: target/checker in the repository]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The version of the crates [default: from handout/VERSION, where 2026.7 gives 2026.7.0]
    #[arg(long, value_name = "VERSION")]
    crate_version: Option<Version>,
    /// The private registry to publish in, by its name in cargo's configuration
    #[arg(long, value_name = "NAME")]
    registry: Option<String>,
}

/// Pack an autograder for Gradescope
///
/// The .zip holds a clean handout and this tool, no solutions. Each submission is graded as `grade` does it.
#[derive(Debug, Args)]
struct Gradescope {
    #[command(flatten)]
    selected: Selected,
    /// Only these suites: `3` for `part3`, or its name. The default is all that are not optional
    #[arg(long, value_name = "SUITE,…", value_delimiter = ',')]
    suites: Vec<String>,
    /// The file to write
    #[arg(long, value_name = "FILE", default_value = "target/autograder.zip")]
    out: PathBuf,
    /// Hidden tests: files that overlay the handout after a submission is compiled
    #[arg(long, value_name = "DIR")]
    hidden: Option<PathBuf>,
    /// The seed of runs, as for `grade`
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// The memory for the tests; the container needs some more
    #[arg(long, value_name = "MIB", default_value_t = 640)]
    memory: u64,
    /// The time for a submission, compiling included. Gradescope stops everything after 10 minutes unless it is configured
    /// otherwise, and then shows no results. At most 2370
    #[arg(long, value_name = "SECONDS", default_value_t = 540)]
    seconds: u64,
    #[command(flatten)]
    shown: grade::Shown,
}

/// Bring a student's copy of the handout to a new version
///
/// Students' files stay as they are. The output lists replaced files and changed skeletons, and says whether grading changes.
/// The copy keeps its labs and parts; for others, give a handout with `--handout`. Students do the same with `cargo lab update`.
#[derive(Debug, Args)]
struct Update {
    /// The student's copy
    copy: PathBuf,
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
    /// The new handout, in place of one made from the repository
    #[arg(long, value_name = "DIR")]
    handout: Option<PathBuf>,
    /// Print the changes without making them
    #[arg(long)]
    dry_run: bool,
}

/// Runs the program.
pub(crate) fn main() -> ExitCode {
    let cli = shell::parse(&mut Cli::command(), &Vec::from_iter(std::env::args_os()))
        .and_then(|matches| Cli::from_arg_matches(&matches))
        .unwrap_or_else(|error| error.exit());

    let done = match cli.command {
        Command::Generate(command) => command.run(),
        Command::Check(command) => check::run(&check::Options {
            source: command.selected.source(),
            selection: command.selected.selection(),
            extent: match (command.whole, command.skeleton_only, command.no_build) {
                (true, _, _) => check::Extent::Whole,
                (_, true, _) => check::Extent::Skeleton,
                (_, _, true) => check::Extent::NoBuild,
                _ => check::Extent::Sample,
            },
            jobs: command.jobs,
        }),
        Command::Bugs(command) => bugs::run(&bugs::Options {
            source: source(command.source.as_ref()),
            filter: Filter {
                suite: command.part.as_deref().map(suite_name),
                lab: command.lab,
                names: command.names,
            },
            sample: command.sample,
            seed: command.seed,
            jobs: command.jobs,
            named: command.named,
            fresh: command.fresh,
            oldest: command.oldest,
            locate: command.locate,
            time_to_bug: command.time_to_bug.then_some(command.effort),
            out: command.out,
        }),
        Command::Steps(command) => steps::run(&steps::Options {
            source: source(command.source.as_ref()),
            filter: Filter {
                suite: command.part.as_deref().map(suite_name),
                lab: command.lab,
                names: command.names,
            },
            sample: command.sample,
            seed: command.seed,
            measure: command.measure,
        }),
        Command::Mutants(command) => command.run(&source(command.source.as_ref())),
        Command::Grade(command) => command.run(),
        Command::Mark(command) => grade::mark(&command.results, &command.outcome),
        Command::Regrade(command) => command.run(),
        Command::Replay(command) => command.run(),
        Command::NewLab(command) => new_lab::run(&source(command.source.as_ref()), &command.name),
        Command::Checker(command) => {
            let source = source(command.source.as_ref());
            let out = command.out.unwrap_or_else(|| source.join("target/checker"));
            checker::run(&source, &out, command.crate_version, command.registry.as_deref())
        }
        Command::Gradescope(command) => gradescope::run(&gradescope::Options {
            source: command.selected.source(),
            selection: command.selected.selection(),
            suites: command.suites.iter().map(|suite| suite_name(suite)).collect(),
            hidden: command.hidden,
            shown: command.shown,
            seed: command.seed,
            out: command.out,
            memory_mib: command.memory,
            seconds: command.seconds,
        }),
        Command::Update(command) => update::run(&update::Options {
            copy: command.copy,
            source: source(command.source.as_ref()),
            handout: command.handout,
            dry_run: command.dry_run,
        }),
        Command::Jail { spec } => return jailed(&spec),
        Command::Enter { entrances, command } => {
            if let Err(error) = jail::enter_groups(&entrances, &command) {
                note(format!("{error:#}"));
            }
            return ExitCode::from(u8::try_from(jail::BROKEN).unwrap_or(u8::MAX));
        }
    };
    match done {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            note(format!("error: {error:#}"));
            ExitCode::from(2)
        }
    }
}

/// Ends as the program in the sandbox ends.
fn jailed(spec: &std::path::Path) -> ExitCode {
    let code = jail::main(spec).unwrap_or_else(|error| {
        note(format!("{error:#}"));
        jail::BROKEN
    });
    ExitCode::from(u8::try_from(code).unwrap_or(u8::MAX))
}

/// `3` is `part3`.
fn suite_name(text: &str) -> String {
    if text.parse::<u32>().is_ok() { format!("part{text}") } else { text.to_owned() }
}

impl Grade {
    fn run(self) -> Result<bool> {
        if self.merge {
            return grade::merge(&self.submissions, &self.out, self.resume, &self.outcome);
        }
        grade::run(&grade::Options {
            source: self.selected.source(),
            selection: self.selected.selection(),
            single: self.single,
            platform: self.platform,
            deadline: self.deadline,
            outcome: self.outcome,
            shown: self.shown,
            handout: self.handout,
            submissions: self.submissions,
            shard: self.shard,
            out: self.out,
            jobs: self.jobs,
            suites: self.suites.iter().map(|suite| suite_name(suite)).collect(),
            only: self.tests,
            hidden: self.hidden,
            since: self.since,
            resume: self.resume,
            only_adds: false,
            conditions: grade::Conditions {
                isolation: self.isolation,
                memory_mib: self.memory,
                suite_seconds: self.seconds,
                compile_seconds: self.compile_seconds,
                compile_memory_mib: Some(self.compile_memory),
                budget_seconds: self.budget,
                seed: self.seed,
            },
        })
    }
}

impl Generate {
    fn run(&self) -> Result<bool> {
        let source = self.selected.source();
        let handout = generate::for_students(&source, &self.selected.selection())?;
        let out = self.out.clone().unwrap_or_else(|| source.join("target/handout"));
        if self.explain {
            for (path, why) in &handout.left_out {
                say(format!("{path}: {why}"));
            }
        }
        let target = Target { out, vendor: self.vendor, archive: self.archive.clone() };
        generate::write(&handout, &target)?;
        let description = &handout.description;
        say(format!("handout {} in {}", description.edition.name(), target.out.display()));
        say(format!(
            "  {}, {} for students to write; labs {}; suites {}",
            count(handout.tree.0.len(), "file"),
            description.student_files.len(),
            description.labs.join(", "),
            if description.suites.is_empty() { "none".to_owned() } else { description.suites.join(", ") },
        ));
        Ok(true)
    }
}
