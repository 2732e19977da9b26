//! `cargo lab coverage`: runs suites with coverage counters, lists the student's lines that no test reached, and writes lcov.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::{fs, process};

use clap::{Arg, ArgMatches, Command, value_parser};
use host::output;
use host::shell::{Console, ExitCode, Problem, Workspace};
use trace::explainer::Scope;
use trace::explainer::counters::{self, FOLDER, Region, SLOWER, Scratch, internal};
use trace::{code, text};

/// The count of each line that has code, by file.
type Counts = BTreeMap<String, BTreeMap<usize, u64>>;

pub(crate) fn options(command: Command) -> Command {
    let lcov = Arg::new("lcov").long("lcov").value_name("FILE").value_parser(value_parser!(PathBuf));
    let suites = Arg::new("suite").value_name("SUITE").num_args(1..).required(true);
    let tests = Arg::new("tests").value_name("FILTER").num_args(0..).last(true);
    command
        .arg(suites.help("A suite, such as `part3`; with several, a line counts if any of them reaches it"))
        .arg(lcov.help("Where to write lcov, instead of `target/lab-coverage/lcov.info`"))
        .arg(tests.help("Arguments for the suites, to run only some tests"))
}

pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let root = Workspace::find(&console.here).map_err(|error| (ExitCode::Usage, error.to_string()))?.root;
    let words = |name: &str| -> Vec<&String> { matches.get_many(name).into_iter().flatten().collect() };
    let is_suite = |suite: &str| {
        !suite.contains(['/', '*', '?', '[']) && root.join(format!("tests/{suite}.rs")).is_file()
    };
    if let Some(unknown) = words("suite").into_iter().find(|suite| !is_suite(suite)) {
        return Err((
            ExitCode::Usage,
            format!("unknown suite `{unknown}`; the suites are the files in `tests`"),
        ));
    }
    let named = matches.get_one::<PathBuf>("lcov").map(|path| console.here.join(path));
    if let Some(path) = &named {
        output::check(path)
            .map_err(|error| (ExitCode::BadFile, format!("cannot write `{}`: {error}", path.display())))?;
    }

    let (mut counts, mut lines) = (Counts::new(), Vec::new());
    for suite in words("suite") {
        let written = console.print(&[format!("running {suite} with coverage counters, which is slower")]);
        console.written(written, ExitCode::Success);
        if !measure(&root, suite, &words("tests"), &mut counts)? {
            lines.push(format!("some tests of {suite} fail, and a failing test reaches less"));
        }
    }
    let path = named.unwrap_or_else(|| root.join(FOLDER).join("lcov.info"));
    output::write_over(&path, lcov(&counts).as_bytes())
        .map_err(internal(&format!("write `{}`", path.display())))?;
    lines.splice(..0, unreached(&counts, &root, console.width));
    lines.push(format!("lcov: {}", console.relative(&path)));
    let written = console.print(&lines);
    Ok(console.written(written, ExitCode::Success))
}

/// Runs a suite and adds the counts of its lab. Returns whether all tests passed.
fn measure(root: &Path, suite: &str, tests: &[&String], counts: &mut Counts) -> Result<bool, Problem> {
    let (program, package) = counters::build(root, ("test", suite), Scope::AllLabs)?;
    let scratch = Scratch::within(&root.join(FOLDER))?;
    let mut command = process::Command::new(&program);
    command.args(tests).current_dir(&package).stdin(Stdio::null()).stdout(Stdio::null());
    command.env("CARGO_MANIFEST_DIR", &package).env("LLVM_PROFILE_FILE", scratch.0.join("%c%p.profraw"));
    command.env("TESTKIT_OUT", scratch.0.join("results")).env("TESTKIT_TIME", SLOWER.to_string());
    let status = command.envs([("TESTKIT_FAILURES", "off"), ("TESTKIT_TRACES", "off")]).status();
    let passed = status.map_err(internal("start the suite"))?.success();
    let files = fs::read_dir(&scratch.0).into_iter().flatten().flatten().map(|entry| entry.path());
    let profiles: Vec<PathBuf> =
        files.filter(|path| path.extension().is_some_and(|end| end == "profraw")).collect();
    let lab: PathBuf = package.strip_prefix(root).unwrap_or(&package).iter().take(2).collect();
    let mut regions = counters::read(root, &counters::reader(root)?, "sum", &program, &profiles)?;
    let files: BTreeSet<String> = regions.iter().map(|region| region.file.clone()).collect();
    let own = code::students_files(root, files.into_iter().filter(|file| Path::new(file).starts_with(&lab)));
    regions.retain(|region| own.contains(&region.file));
    add(counts, regions);
    Ok(passed)
}

/// Adds the regions of one run. A line has the greatest count of the regions on it.
fn add(counts: &mut Counts, regions: Vec<Region>) {
    let mut run = Counts::new();
    for Region { count, lines, file, .. } in regions {
        let file = run.entry(file).or_default();
        for line in lines {
            let known = file.entry(line).or_default();
            *known = count.max(*known);
        }
    }
    for (file, lines) in run {
        let file = counts.entry(file).or_default();
        lines.into_iter().for_each(|(line, count)| *file.entry(line).or_default() += count);
    }
}

/// The unreached lines in runs, each with the text of its first line, and the totals.
fn unreached(counts: &Counts, root: &Path, width: usize) -> Vec<String> {
    let (mut report, mut all, mut missed) = (Vec::new(), 0, 0);
    for (file, lines) in counts {
        let source = code::source(root, file).unwrap_or_default();
        let source: Vec<&str> = source.lines().map(str::trim).collect();
        let text = |line: usize| source.get(line.wrapping_sub(1)).copied().unwrap_or_default();
        // A closing brace alone stands for an `else` that is not written.
        let is_code =
            |line: usize| text(line).contains(char::is_alphanumeric) && !text(line).starts_with("//");
        let lines: Vec<(usize, u64)> =
            lines.iter().map(|(line, count)| (*line, *count)).filter(|(line, _)| is_code(*line)).collect();
        all += lines.len();
        for run in lines.chunk_by(|a, b| (a.1 == 0) == (b.1 == 0)).filter(|run| run[0].1 == 0) {
            missed += run.len();
            let (first, last) = (run[0].0, run[run.len() - 1].0);
            let place =
                if first == last { format!("{file}:{first}") } else { format!("{file}:{first}-{last}") };
            report.push(text::fit(&format!("{place}: {}", text(first)), width.max(place.len() + 12)));
        }
    }
    report.push(format!("{missed} of your {all} lines never ran"));
    report
}

/// The counts as a tracefile of lcov.
fn lcov(counts: &Counts) -> String {
    let mut text = String::new();
    for (file, lines) in counts {
        let _infallible = writeln!(text, "SF:{file}");
        for (line, count) in lines {
            let _infallible = writeln!(text, "DA:{line},{count}");
        }
        let hit = lines.values().filter(|count| **count > 0).count();
        let _infallible = writeln!(text, "LF:{}\nLH:{hit}\nend_of_record", lines.len());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_reached_by_any_region_of_any_suite() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("a.rs"), "if a && b {\n    c();\n}\nd();\n// Why.\ne();\n").unwrap();
        let region = |count, lines| Region { pair: 0, count, lines, file: "a.rs".to_owned() };
        let mut counts = Counts::new();
        add(&mut counts, vec![region(2, 1..=1), region(0, 1..=3), region(0, 4..=6)]);
        add(&mut counts, vec![region(1, 1..=2)]);
        assert_eq!(unreached(&counts, dir.path(), 80), ["a.rs:4-6: d();", "2 of your 4 lines never ran"]);
        assert_eq!(
            lcov(&counts),
            "SF:a.rs\nDA:1,3\nDA:2,1\nDA:3,0\nDA:4,0\nDA:5,0\nDA:6,0\nLF:6\nLH:2\nend_of_record\n"
        );
    }
}
