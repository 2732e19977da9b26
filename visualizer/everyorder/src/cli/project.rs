//! Builds the program of the project around the current folder, and hands a command over to it.

use std::convert::Infallible;
use std::ffi::OsString;
use std::path::Path;
use std::process::Command;

use cargo_metadata::{DependencyKind, MetadataCommand, Package};
use clap::{Arg, ArgAction, ArgMatches};
use host::os::process::exec;
use host::shell::cargo::{self, Diagnostics};
use host::shell::{Console, ExitCode, Problem};

use super::STARTED_AS;

/// The options that are passed to cargo.
pub(super) fn options() -> [Arg; 3] {
    let named = |kind| Arg::new(kind).long(kind).value_name("NAME");
    [
        Arg::new("release")
            .long("release")
            .action(ArgAction::SetTrue)
            .help("Build the project with all optimizations"),
        named("bin").help("The binary that calls `everyorder::main`, if the project has several"),
        named("example").conflicts_with("bin").help("The example that calls `everyorder::main`"),
    ]
}

/// Replaces this process by the project's program. Returns only if that fails.
pub(super) fn run(build: &ArgMatches, args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let Err((code, problem)) = start(build, args, &console.here);
    console.error(problem);
    code
}

fn start(build: &ArgMatches, args: &[OsString], here: &Path) -> Result<Infallible, Problem> {
    let package = package(here)?;
    let chosen =
        ["bin", "example"].into_iter().find_map(|kind| Some((kind, build.get_one::<String>(kind)?.as_str())));
    let (kind, name) = match chosen {
        Some(chosen) => chosen,
        None => ("bin", only_binary(&package)?),
    };
    let target = format!("--{kind}={name}");
    let release = build.get_flag("release").then_some("--release");
    let mut cargo = cargo::command(here);
    let (program, _) = cargo::build(cargo.args(["build", &target]).args(release), name, Diagnostics::Shown)?;
    let typed: Vec<String> = release.map(str::to_owned).into_iter().chain(chosen.map(|_| target)).collect();
    let error =
        exec(Command::new(&program).args(args).env(STARTED_AS, host::shell::line("everyorder", &typed)));
    Err((ExitCode::Internal, format!("cannot start `{}`: {error}", program.display())))
}

/// Returns the metadata of the nearest package. The program of an unrelated one must not be run.
fn package(here: &Path) -> Result<Package, Problem> {
    let missing = || {
        let problem = "run this in a package that depends on `everyorder`; `everyorder new NAME` creates one";
        (ExitCode::Usage, problem.to_owned())
    };
    let manifest =
        here.ancestors().map(|dir| dir.join("Cargo.toml")).find(|path| path.is_file()).ok_or_else(missing)?;
    let metadata = MetadataCommand::parse(cargo::metadata(here)?)
        .map_err(|error| (ExitCode::Internal, error.to_string()))?;
    let package = metadata.packages.into_iter().find(|package| package.manifest_path == manifest);
    let depends = |package: &Package| package.dependencies.iter().any(|other| other.name == "everyorder");
    package.filter(depends).ok_or_else(missing)
}

fn only_binary(package: &Package) -> Result<&str, Problem> {
    let binaries: Vec<_> = package.targets.iter().filter(|target| target.is_bin()).collect();
    // With a dev-dependency, the binary cannot call `everyorder::main`.
    let can_call = package
        .dependencies
        .iter()
        .any(|other| other.name == "everyorder" && other.kind == DependencyKind::Normal);
    let name = match binaries[..] {
        [binary] if can_call => Some(binary.name.as_str()),
        _ => None,
    };
    let problem = "name the program that calls `everyorder::main`: put `--bin NAME` or `--example NAME` before the command";
    name.ok_or_else(|| (ExitCode::Usage, problem.to_owned()))
}
