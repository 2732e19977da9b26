//! Builds programs of the workspace with `cargo build`: drivers, so that a lab that does not compile breaks only itself, and the
//! viewer.

pub(crate) mod packages;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use host::os::{files, process};
use host::shell::cargo::{self, Diagnostics};
use host::shell::{Console, ExitCode, Standalone, Workspace};

use crate::help;
use packages::{LabProgram, Packages};

/// The profile of drivers: that of this program, so that both share compiled dependencies.
pub(crate) const PROFILE: &[&str] = if cfg!(debug_assertions) { &[] } else { RELEASE };

/// The optimized profile.
const RELEASE: &[&str] = &["--release"];

/// The usual profile with an unoptimized engine, which compiles in a quarter of the time.
const QUICK_ENGINE: &[&str] = &["--config", "profile.dev.package.everyorder-engine.opt-level=0"];

/// The path of a driver that replaces the built one, for tests.
const DRIVER: &str = "LAB_DRIVER";

/// The folder in the target folder that has the drivers with clusters, which would otherwise replace those of searches.
pub(crate) const WITH_CLUSTERS: &str = "with-clusters";

/// The manual's example. Commands take it in the place of a lab, unless a lab has its name.
const EXAMPLE: &str = "quorum";

/// Returns whether a name means the manual's example.
pub(crate) fn is_example(name: &str, console: &Console<'_>) -> bool {
    name == EXAMPLE && Workspace::find(&console.here).is_ok_and(|workspace| workspace.check(name).is_err())
}

/// Whether the user has named a driver, so that none is built.
pub(crate) fn is_driver_given() -> bool {
    env::var_os(DRIVER).is_some()
}

/// Builds the driver of a lab and returns its path. `otherwise` says what can be done with a lab that does not compile.
///
/// # Errors
///
/// The exit code, when the reason has been printed.
pub fn driver_of(lab: &str, otherwise: &str, console: &mut Console<'_>) -> Result<PathBuf, ExitCode> {
    driver(lab, Clusters::Without, otherwise, console)
}

/// As [`driver_of`], with or without the commands for clusters.
pub(crate) fn driver(
    lab: &str,
    clusters: Clusters,
    otherwise: &str,
    console: &mut Console<'_>,
) -> Result<PathBuf, ExitCode> {
    if let Some(standalone) = Standalone::get() {
        if standalone.lab() != Some(lab) {
            console.error(format_args!("this program does not contain the protocol `{lab}`{otherwise}"));
            return Err(ExitCode::Usage);
        }
        return env::current_exe().map_err(|error| {
            console.error(format_args!("cannot find this program's file: {error}"));
            ExitCode::Internal
        });
    }
    if let Some(driver) = env::var_os(DRIVER) {
        return Ok(driver.into());
    }

    let is_example = is_example(lab, console);
    let found = Workspace::find(&console.here).and_then(|workspace| {
        if is_example { Ok(workspace) } else { workspace.check(lab).map(|()| workspace) }
    });
    let workspace = found.map_err(|error| {
        console.error(error);
        ExitCode::Usage
    })?;
    if is_example {
        return build(&workspace, Program::Example(clusters), console);
    }
    program_of_lab(&workspace, lab, "driver", clusters, otherwise, console)
}

/// Builds the program in a folder of a lab and returns its path, as [`driver_of`] does.
pub(crate) fn program_of_lab(
    workspace: &Workspace,
    lab: &str,
    folder: &str,
    clusters: Clusters,
    otherwise: &str,
    console: &mut Console<'_>,
) -> Result<PathBuf, ExitCode> {
    let Some(program) = Packages::read(workspace, console)?.program(lab, folder) else {
        console.error(format_args!("`labs/{lab}/{folder}` is not a program of the workspace; add it and `labs/{lab}` to the `members` in `Cargo.toml`"));
        return Err(ExitCode::Usage);
    };
    build(workspace, Program::OfLab(&program, clusters), console).inspect_err(|code| {
        if *code == ExitCode::DoesNotCompile {
            console.error(format_args!(
                "the lab `{lab}` does not compile, so it cannot run; see above{otherwise}"
            ));
        }
    })
}

/// Builds the driver of a search and returns its path. If the options ask for several processes, also builds the program that
/// connects them, which the driver finds beside its own.
///
/// # Errors
///
/// The exit code, when the reason has been printed.
pub(crate) fn driver_of_search(
    lab: &str,
    options: &[OsString],
    console: &mut Console<'_>,
) -> Result<PathBuf, ExitCode> {
    let is = |word: &OsString, option: &str| {
        word.to_str()
            .and_then(|word| word.strip_prefix(option))
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('='))
    };
    let wanted = options.iter().any(|word| is(word, "--processes") || is(word, "--hosts"));
    if wanted {
        console.require_unix("a search with several processes")?;
    }

    let driver = driver_of(lab, "", console)?;
    if !wanted || env::var_os(DRIVER).is_some() {
        return Ok(driver);
    }

    let workspace = Workspace::find(&console.here).map_err(|error| {
        console.error(error);
        ExitCode::Usage
    })?;
    build(&workspace, Program::Wanted("dataflow"), console).map(|_connector| driver)
}

/// The viewer: builds its program, and replaces this process by it.
///
/// Returns the exit code only if that fails.
pub fn viewer(args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    hand_over("viewer", args, console)
}

/// Builds a program of this program's workspace, and replaces this process by it. Returns only if that fails.
pub(crate) fn hand_over(name: &str, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    if help::is_asked(args) {
        return help::of_program(name, args, console);
    }
    let workspace = match own_workspace(console) {
        Ok(workspace) => workspace,
        Err(code) => return code,
    };
    match build(&workspace, Program::Binary(name), console) {
        Ok(program) => become_program(&program, args, console),
        Err(code) => code,
    }
}

/// Returns the workspace with this program's sources. For a program that was copied out of it, that is the one around the current folder.
pub(crate) fn own_workspace(console: &mut Console<'_>) -> Result<Workspace, ExitCode> {
    Workspace::of_this_program().or_else(|_| Workspace::find(&console.here)).map_err(|error| {
        console.error(error);
        ExitCode::Usage
    })
}

/// The benchmark, the package `bench` of some lab: builds its program, and replaces this process by it. Commands of the
/// benchmark that start clusters find the lab's own program beside theirs.
///
/// Returns the exit code only if that fails.
pub(crate) fn benchmark(args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    if help::is_asked(args) || args.first().is_some_and(|word| word == "help") {
        return help::of_benchmark(args, console);
    }
    match build_benchmark(args, console) {
        Ok(program) => become_program(&program, args, console),
        Err(code) => code,
    }
}

fn build_benchmark(args: &[OsString], console: &mut Console<'_>) -> Result<PathBuf, ExitCode> {
    console.require_unix("the benchmark of clusters")?;
    let workspace = Workspace::find(&console.here).map_err(|error| {
        console.error(error);
        ExitCode::Usage
    })?;
    let packages = Packages::read(&workspace, console)?;
    let Some((bench, lab)) =
        workspace.labs().into_iter().find_map(|lab| Some((packages.program(&lab, "bench")?, lab)))
    else {
        console.error("no lab of this workspace has a benchmark");
        return Err(ExitCode::Usage);
    };
    if args.first().is_some_and(|word| word == "pairs" || word == "experiment") {
        driver_of(&lab, "", console)?;
    }
    build(&workspace, Program::OfLab(&bench, Clusters::Without), console)
}

/// Replaces this process, so that the terminal and its signals belong to the program alone. Returns only if that fails.
pub(crate) fn become_program(program: &Path, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    // A path without a folder would be looked up among the installed programs.
    let program = console.here.join(program);
    let problem = process::exec(Command::new(&program).args(args));
    console.error(format_args!("cannot start `{}`: {problem}", program.display()));
    ExitCode::Internal
}

/// A program of the workspace.
#[derive(Clone, Copy)]
pub(crate) enum Program<'a> {
    /// A binary.
    Binary(&'a str),
    /// The driver of the demo.
    Demo,
    /// The driver of the manual's example.
    Example(Clusters),
    /// A driver, a prover or a benchmark.
    OfLab(&'a LabProgram, Clusters),
    /// A binary that is compiled only when it is wanted, in a package of the same name.
    Wanted(&'a str),
}

/// Whether a driver gets the feature `cluster`.
#[derive(Clone, Copy)]
pub(crate) enum Clusters {
    With,
    Without,
}

/// Returns the profile of the demo. It is a newcomer's first command, and its search is too small to repay the optimization of the engine.
fn demo_profile(console: &mut Console<'_>) -> &'static [&'static str] {
    let has_engine =
        env::current_exe().is_ok_and(|program| has_optimized_engine(&program.with_file_name("build")));
    if PROFILE == RELEASE || has_engine {
        return PROFILE;
    }

    let note =
        "note: to start sooner, the demo uses an unoptimized engine until you first run a test or a search";
    let _closed = writeln!(console.err, "{note}");
    QUICK_ENGINE
}

/// Returns whether cargo's folder of builds has the library of suites or of drivers. Both need the optimized engine.
fn has_optimized_engine(folder: &Path) -> bool {
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    let builds =
        ["testkit", "everyorder-driver"].into_iter().flat_map(|package| entries(folder.join(package)));
    builds
        .flat_map(|build| entries(build.join("out")))
        .any(|file| file.extension().is_some_and(|it| it == "rlib"))
}

/// Builds a program of the workspace and returns its path.
///
/// # Errors
///
/// The exit code. Unless it does not compile, the reason has been printed.
pub(crate) fn build(
    workspace: &Workspace,
    program: Program<'_>,
    console: &mut Console<'_>,
) -> Result<PathBuf, ExitCode> {
    let (kind, folder, name, profile) = match program {
        Program::Binary(name) => ("--bin", "", name, PROFILE),
        Program::Demo => ("--example", "examples", "demo", demo_profile(console)),
        Program::Example(_) => ("--example", "examples", "quorum-driver", PROFILE),
        Program::OfLab(program, _) => {
            ("--bin", "", &*program.name, if program.release { RELEASE } else { PROFILE })
        }
        Program::Wanted(name) => ("--bin", "", name, PROFILE),
    };
    let mut command = cargo::command(&console.here);
    // Of no package: so all of the workspace decides on features, as when tests are built, and nothing is compiled twice.
    command.arg("build").args(profile);

    let mut target = workspace.root.join("target");
    if let Program::Example(Clusters::With) | Program::OfLab(_, Clusters::With) = program {
        let packages = Packages::read(workspace, console)?;
        target = packages.target_folder().join(WITH_CLUSTERS);
        command.args(["--features", "driver/cluster", "--target-dir"]).arg(&target);
        // Only the program goes there. Its dependencies are shared with all other builds.
        command.env("CARGO_BUILD_BUILD_DIR", packages.build_folder());
    }

    // Cargo is silent if the program was compiled before; the first time it shows its progress.
    let built = if profile == RELEASE { "release" } else { "debug" };
    let compiled = target.join(built).join(folder).join(files::program_file(name)).exists();
    command.args(compiled.then_some("--quiet"));
    let package = match program {
        Program::Wanted(name) => Some(name),
        Program::OfLab(program, _) => program.package.as_deref(),
        _ => None,
    };
    command.args(package.into_iter().flat_map(|package| ["--package", package]));
    command.arg("--manifest-path").arg(workspace.root.join("Cargo.toml")).args([kind, name]);
    let built = cargo::build(&mut command, name, Diagnostics::Shown);
    built.map(|(program, _)| program).map_err(|(code, problem)| {
        if code != ExitCode::DoesNotCompile {
            console.error(problem);
        }
        code
    })
}
