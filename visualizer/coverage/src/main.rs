//! Maps the raw profiles of a program that was built with `-C instrument-coverage` to regions of its source, so that students need
//! no LLVM tools. `cargo lab` builds and runs it on demand.
//!
//! - `coverage sum PROGRAM PROFILE...` reports all functions, with the counts of all profiles together.
//! - `coverage differences PROGRAM BEFORE AFTER...` reports, for each pair of profiles, the functions that ran between the two.
//!
//! A line of the output has a region: the index of its pair (0 for a sum), its count, its first and last line, and its file.
//!
//! With `COVERAGE_MARK` and `COVERAGE_FLAGS` in its environment, it is the [`wrapper`] that adds the counters.

mod profile;
mod wrapper;

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::{env, fs, process};

use llvm_profparser::coverage::coverage_mapping::read_object_file;
use llvm_profparser::{Counter, CounterType, CoverageMappingInfo, ExprKind, FunctionRecordV3, RegionKind};

/// The counters of each function, by the hashes of its name and of its body.
type Counts = BTreeMap<(u64, u64), Vec<i64>>;

/// The lines of each file; none if it cannot be read.
type Sources = BTreeMap<PathBuf, Vec<String>>;

fn main() {
    if let Err(problem) = run() {
        let _reader_is_gone = writeln!(io::stderr(), "{problem}");
        process::exit(1);
    }
}

fn run() -> Result<(), Box<dyn Error>> {
    if let (Some(mark), Ok(flags)) = (env::var_os("COVERAGE_MARK"), env::var("COVERAGE_FLAGS")) {
        process::exit(wrapper::compile(&mark, &flags)?);
    }

    let args: Vec<PathBuf> = env::args_os().skip(1).map(PathBuf::from).collect();
    let [mode, program, first, ..] = &args[..] else {
        return Err("usage: coverage sum|differences PROGRAM PROFILE...".into());
    };
    let version = llvm_profparser::parse(first)?.version().ok_or("the profile has no version")?;
    let map = read_object_file(program, version)?;
    let mut sources = Sources::new();
    let mut out = BufWriter::new(io::stdout().lock());
    if mode == Path::new("sum") {
        let mut counts = Counts::new();
        args[2..].iter().try_for_each(|profile| add(&mut counts, profile, 1))?;
        write(&mut out, &map, &mut sources, (0, &counts), true)?;
    } else {
        for (index, [before, after]) in args[2..].as_chunks().0.iter().enumerate() {
            let mut counts = Counts::new();
            add(&mut counts, after, 1)?;
            add(&mut counts, before, -1)?;
            write(&mut out, &map, &mut sources, (index, &counts), false)?;
        }
    }
    Ok(out.flush()?)
}

/// Adds the counters of a profile, times `sign`.
fn add(counts: &mut Counts, profile: &Path, sign: i64) -> io::Result<()> {
    for function in profile::read(profile)? {
        let sums = counts.entry(function.key).or_insert_with(|| vec![0; function.counts.len()]);
        for (sum, count) in sums.iter_mut().zip(function.counts) {
            *sum += sign * count.cast_signed();
        }
    }
    Ok(())
}

fn write(
    out: &mut impl Write,
    map: &CoverageMappingInfo,
    sources: &mut Sources,
    (index, counts): (usize, &Counts),
    all: bool,
) -> io::Result<()> {
    for function in &map.cov_fun {
        let counters =
            counts.get(&(function.header.name_hash, function.header.fn_hash)).map_or(&[][..], Vec::as_slice);
        if !all && counters.iter().all(|count| *count == 0) {
            continue;
        }
        let files = map.get_files_from_id(function.header.filenames_ref);
        for region in function.regions.iter().filter(|region| region.kind == RegionKind::Code) {
            let Some(file) = files.get(region.file_id) else { continue };
            let (count, lines) = (evaluate(region.count, function, counters).max(0), &region.loc);
            let source = sources.entry(file.clone()).or_insert_with(|| {
                fs::read_to_string(file).unwrap_or_default().lines().map(str::to_owned).collect()
            });
            let end = source.get(lines.line_end.wrapping_sub(1));
            let last =
                lines.line_end - usize::from(end.is_some_and(|end| is_before_else(end, lines.column_end)));
            if lines.line_start <= last {
                writeln!(out, "{index}\t{count}\t{}\t{last}\t{}", lines.line_start, file.display())?;
            }
        }
    }
    Ok(())
}

/// Most regions have no counter of their own, but a sum or a difference of others.
fn evaluate(counter: Counter, function: &FunctionRecordV3, counters: &[i64]) -> i64 {
    let id = usize::try_from(counter.id).unwrap_or(usize::MAX);
    match counter.kind {
        CounterType::Zero => 0,
        CounterType::ProfileInstrumentation => counters.get(id).copied().unwrap_or_default(),
        CounterType::Expression(kind) => function.expressions.get(id).map_or(0, |expression| {
            let [left, right] =
                [expression.lhs, expression.rhs].map(|side| evaluate(side, function, counters));
            if kind == ExprKind::Add { left + right } else { left - right }
        }),
    }
}

/// Whether a region that ends before a column has only the brace of `} else`, which does not make that line run.
fn is_before_else(line: &str, column: usize) -> bool {
    let parts = line.split_at_checked(column.saturating_sub(1));
    parts.is_some_and(|(own, rest)| own.trim() == "}" && rest.trim_start().starts_with("else"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_brace_before_an_else_is_left_out() {
        assert!(is_before_else("    } else if x {", 6));
        assert!(!is_before_else("    } else if x {", 16) && !is_before_else("    }", 6));
    }
}
