//! The commands of `cargo handout` and their options.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand};
use format::{Parts, Selection};

use crate::bugs;
use crate::check;
use crate::console::{count, note, say};
use crate::generate::{self, Target};
use crate::grade;
use crate::gradescope;
use crate::manifest::suite_name;
use crate::mutants::Mutants;
use crate::new_lab;
use crate::patched::Filter;
use crate::sandbox::jail;
use crate::steps;

/// Generates and validates handouts, and grades submissions.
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
    Grade(Box<grade::Grade>),
    Replay(grade::Replay),
    Gradescope(Gradescope),
    NewLab(NewLab),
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
    /// Only the bugs of these suites: `3` for `part3`, or its name
    #[arg(long, value_name = "SUITE,…", value_delimiter = ',', value_parser = suite_name)]
    suites: Vec<String>,
    /// Only the bugs of these labs
    #[arg(long, value_name = "LAB,…", value_delimiter = ',')]
    labs: Vec<String>,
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
    /// Only the steps of these suites: `3` for `part3`, or its name
    #[arg(long, value_name = "SUITE,…", value_delimiter = ',', value_parser = suite_name)]
    suites: Vec<String>,
    /// Only the steps of these labs
    #[arg(long, value_name = "LAB,…", value_delimiter = ',')]
    labs: Vec<String>,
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

/// Create a working lab to build on: solution, skeleton, suite, driver, page and one seeded bug
#[derive(Debug, Args)]
struct NewLab {
    /// The name of the lab, its package and its suite: up to 24 lower-case letters, digits, `-` and `_`
    name: String,
    /// The repository [default: the one this program was built in]
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,
}

/// Pack an autograder for Gradescope
///
/// The .zip holds a clean handout and this tool, no solutions. Each submission is graded as `grade` does it.
#[derive(Debug, Args)]
struct Gradescope {
    /// The handout that the students have
    #[arg(long, value_name = "DIR")]
    handout: PathBuf,
    /// The repository, for the sources of this tool [default: the one this program was built in]
    #[arg(long, value_name = "DIR", hide = true)]
    source: Option<PathBuf>,
    /// The suites that count: `3` for `part3`, or its name [default: all that are not optional, if the handout has one lab]
    #[arg(long, value_name = "SUITE,…", value_delimiter = ',', value_parser = suite_name)]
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
    budget: u64,
    #[command(flatten)]
    shown: grade::Shown,
}

/// Runs the program.
pub(crate) fn main() -> ExitCode {
    let cli = host::shell::parse(&mut Cli::command(), &Vec::from_iter(std::env::args_os()))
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
            filter: Filter { suites: command.suites, labs: command.labs, names: command.names },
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
            filter: Filter { suites: command.suites, labs: command.labs, names: command.names },
            sample: command.sample,
            seed: command.seed,
            measure: command.measure,
        }),
        Command::Mutants(command) => command.run(&source(command.source.as_ref())),
        Command::Grade(command) => command.run(),
        Command::Replay(command) => command.run(),
        Command::NewLab(command) => new_lab::run(&source(command.source.as_ref()), &command.name),
        Command::Gradescope(command) => gradescope::run(&gradescope::Options {
            source: source(command.source.as_ref()),
            handout: command.handout,
            suites: command.suites,
            hidden: command.hidden,
            shown: command.shown,
            seed: command.seed,
            out: command.out,
            memory_mib: command.memory,
            seconds: command.budget,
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
