//! Compiles in a slot.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use cargo_metadata::Artifact;

use super::{Slot, of_the_machine};
use crate::cargo;
use crate::grade::run::machine::BUSY;
use crate::grade::run::time::Budget;
use crate::manifest::Suite;
use crate::sandbox::jail::{Limits, Mount};
use crate::sandbox::{End, Ended, Job};

/// The folders and devices of the machine that a compiler and a linker need.
const MACHINE: [&str; 10] = [
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/lib64",
    "/etc/alternatives",
    "/etc/ld.so.cache",
    "/dev/null",
    "/dev/zero",
    "/dev/urandom",
];

/// The compiler, and the downloaded dependencies.
#[derive(Clone, Debug)]
pub(crate) struct Tools {
    sysroot: PathBuf,
    cargo_home: PathBuf,
}

/// The result of compiling a suite.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Built {
    /// The test program, under its path in the sandbox.
    Yes(PathBuf),
    /// The suite does not compile.
    No(Refusal),
}

/// The reason why a suite has no program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Refusal {
    /// The reason in one line, the same for every suite.
    pub(crate) first: String,
    /// The compiler's last lines.
    pub(crate) why: String,
    /// Whether a library is to blame: then no suite of the lab compiles.
    pub(crate) library: bool,
}

impl Tools {
    /// Finds the toolchain that a folder pins.
    pub(crate) fn find(folder: &Path) -> Result<Self> {
        let output = Command::new("rustc").args(["--print", "sysroot"]).current_dir(folder).output();
        let output = output.context("cannot run `rustc`; install Rust from rustup.rs")?;
        let sysroot = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
        if !sysroot.join("bin/cargo").is_file() {
            bail!("`{}` has no cargo: {}", sysroot.display(), String::from_utf8_lossy(&output.stderr).trim());
        }
        let home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
        let home = home.or_else(|| Some(std::env::home_dir()?.join(".cargo")));
        Ok(Self { sysroot, cargo_home: home.context("neither `CARGO_HOME` nor `HOME` is set")? })
    }
}

impl Slot {
    /// Compiles a suite. With `finished`, libraries of labs must not be compiled again.
    pub(crate) fn build_suite(&self, suite: &Suite, finished: bool, budget: &mut Budget) -> Result<Built> {
        if budget.left() == 0 {
            let first = budget.used();
            return Ok(Built::No(Refusal { why: first.clone(), first, library: false }));
        }
        let ended = self.compile(&["test", "--no-run", "--test", &suite.name], budget)?;
        let artifacts = cargo::artifacts(ended.stdout.as_bytes());
        let labs = self.seen("work").join("labs");
        let of_labs =
            |artifact: &&Artifact| artifact.target.is_lib() && artifact.target.src_path.starts_with(&labs);
        if ended.end != End::Exited(0) {
            let why = why(&ended);
            let first = match ended.end {
                End::Exited(_) => first_error(&why).to_owned(),
                End::TimedOut => budget.used(),
                _ => why.lines().next().unwrap_or_default().to_owned(),
            };
            let own = self.seen("work").join(&suite.folder).join("Cargo.toml");
            let library = !artifacts.iter().filter(of_labs).any(|artifact| artifact.manifest_path == own);
            return Ok(Built::No(Refusal { first, why, library }));
        }
        if finished && let Some(artifact) = artifacts.iter().filter(of_labs).find(|artifact| !artifact.fresh)
        {
            let first = format!(
                "error: `{}` reads a file at compile time that hidden tests replace; sources include no tests",
                artifact.target.name
            );
            return Ok(Built::No(Refusal { why: first.clone(), first, library: true }));
        }
        cargo::program(ended.stdout.as_bytes(), &suite.name)
            .map(Built::Yes)
            .with_context(|| format!("cargo built no program for the suite `{}`", suite.name))
    }

    /// Compiles the handout's own `lab`, and copies it to a place where no submission writes. It is built together with a suite,
    /// since only then do the dependencies get the features that tests ask for.
    pub(crate) fn build_lab(&self, suite: &Suite, to: &Path, budget: &mut Budget) -> Result<()> {
        let ended = self.compile(&["build", "--bin", "viewer", "--test", &suite.name], budget)?;
        self.keep_program("viewer", &ended, to)
    }

    /// Copies the program of this name that a compilation has built.
    pub(super) fn keep_program(&self, name: &str, ended: &Ended, to: &Path) -> Result<()> {
        let program = cargo::program(ended.stdout.as_bytes(), name);
        let Some(program) = program.filter(|_| ended.end == End::Exited(0)) else {
            bail!("`{name}` does not compile:\n{}", why(ended));
        };
        let host = self.on_host(&program);
        fs::copy(&host, to).with_context(|| format!("cannot copy `{}`", host.display()))?;
        Ok(())
    }

    /// Copies a suite's program into a folder.
    pub(crate) fn save_program(&self, program: &Path, folder: &Path) -> Result<()> {
        fs::copy(self.on_host(program), folder.join(program.file_name().unwrap_or_default()))?;
        Ok(())
    }

    /// Puts back the program that was saved in a folder, if there is one. Returns its path in the sandbox.
    pub(crate) fn restore_program(&self, folder: &Path) -> Result<Option<PathBuf>> {
        let Some(saved) = fs::read_dir(folder).into_iter().flatten().flatten().next() else {
            return Ok(None);
        };
        let program = self.seen("target").join("debug/replayed").join(saved.file_name());
        self.remember([program.clone()])?;

        let host = self.on_host(&program);
        fs::create_dir_all(host.parent().unwrap_or(&host))?;
        Ok(fs::copy(saved.path(), host).is_ok().then_some(program))
    }

    /// Runs cargo in the sandbox, on the selected packages.
    fn compile(&self, arguments: &[&str], budget: &mut Budget) -> Result<Ended> {
        let mut job = self.cargo(arguments, budget);
        job.arguments.extend(self.settings.selection.iter().cloned());
        self.run_compiler(job, budget)
    }

    /// Prepares a command of cargo.
    pub(super) fn cargo(&self, arguments: &[&str], budget: &Budget) -> Job {
        let words = arguments.iter().chain(&["--locked", cargo::MESSAGES]).map(|word| (*word).to_owned());
        Job {
            program: self.settings.tools.sysroot.join("bin/cargo"),
            arguments: words.collect(),
            folder: self.seen("work"),
            variables: self.compiler_variables(),
            mounts: self.compiler_mounts(),
            scratch: vec![(PathBuf::from("/tmp"), 1024), (PathBuf::from("/cargo"), 64)],
            limits: Limits {
                // The compiler reserves much more than it uses.
                process_mib: 16 << 10,
                address_mib: Some(16 << 10),
                memory_mib: self.settings.compile_mib,
                // A backstop for one process; `seconds` is the real limit.
                processor_seconds: budget.left().saturating_mul(16),
                file_mib: 2048,
                processes: 1024,
                seconds: budget.left(),
                output_mib: 16,
            },
            user: self.compiler,
            processors: self.processors.clone(),
            channel: false,
            deadline: budget.deadline.0,
            shows_progress: self.shows_progress,
        }
    }

    pub(super) fn run_compiler(&self, mut job: Job, budget: &mut Budget) -> Result<Ended> {
        let mut ended = self.sandbox.run(&job, &mut || true)?;
        budget.spend(ended.spent);
        // A busy machine is not the submission's fault: once more.
        let busy = BUSY.iter().any(|words| ended.stderr.contains(words));
        if matches!(ended.end, End::Exited(1..)) && busy && budget.repeat() {
            job.limits.seconds = budget.left();
            ended = self.sandbox.run(&job, &mut || true)?;
            budget.spend(ended.spent);
        }

        let artifacts = cargo::artifacts(ended.stdout.as_bytes()).into_iter();
        self.remember(artifacts.filter_map(|artifact| artifact.executable).map(PathBuf::from))?;
        Ok(ended)
    }

    fn compiler_mounts(&self) -> Vec<Mount> {
        let Tools { sysroot, cargo_home } = &self.settings.tools;
        let mut mounts = of_the_machine(&MACHINE);
        mounts.push(Mount { from: sysroot.clone(), to: sysroot.clone(), write: false, execute: true });
        let registry = cargo_home.join("registry");
        if registry.is_dir() {
            let to = PathBuf::from("/cargo/registry");
            mounts.push(Mount { from: registry, to, write: false, execute: false });
        }
        mounts.push(self.mount("work", false, false));
        mounts.push(self.mount("target", true, true));
        mounts
    }

    fn compiler_variables(&self) -> Vec<(String, String)> {
        let Tools { sysroot, cargo_home } = &self.settings.tools;
        let text = |path: PathBuf| path.to_string_lossy().into_owned();
        // The folder `tmp` belongs to the tests' user.
        let scratch = if self.compiler.is_some() { "target" } else { "tmp" };
        let isolated = self.sandbox.backend.isolates();
        let home = if isolated { PathBuf::from("/cargo") } else { cargo_home.clone() };
        let mut variables = vec![
            ("PATH", format!("{}:/usr/bin:/bin", sysroot.join("bin").display())),
            ("HOME", text(self.seen(scratch))),
            ("TMPDIR", text(self.seen(scratch))),
            ("CARGO_HOME", text(home)),
            ("CARGO_TARGET_DIR", text(self.seen("target"))),
            ("CARGO_NET_OFFLINE", "true".to_owned()),
            ("CARGO_INCREMENTAL", "0".to_owned()),
            ("CARGO_TERM_COLOR", "never".to_owned()),
        ];
        // The owner of the machine knows how many compilers it can bear.
        let jobs = std::env::var("CARGO_BUILD_JOBS");
        variables.extend(jobs.ok().map(|jobs| ("CARGO_BUILD_JOBS", jobs)));
        variables.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }
}

/// Returns the compiler's first error.
fn first_error(why: &str) -> &str {
    why.lines().find(|line| line.starts_with("error")).or_else(|| why.lines().next()).unwrap_or_default()
}

/// Returns the reason why a compiler ended without success.
fn why(ended: &Ended) -> String {
    let stopped = match ended.end {
        End::Exited(_) => "",
        End::TimedOut => "compiling took too long\n",
        End::OutOfMemory => "compiling took too much memory\n",
        End::TooManyProcesses => "the compiler had too many processes\n",
        End::TooMuchOutput => "the compiler wrote too much\n",
        End::Stopped => "the compiler was stopped\n",
    };
    let noise = ["Compiling ", "Finished ", "Blocking ", "Running "];
    let lines =
        ended.stderr.lines().filter(|line| !noise.iter().any(|start| line.trim_start().starts_with(start)));
    let lines: Vec<&str> = lines.take(60).collect();
    format!("{stopped}{}", lines.join("\n"))
}
