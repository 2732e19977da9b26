//! The log of a grading: a file that only grows, one line per submission. Everything that is reported about a class is worked out
//! from it, and a grader that was killed continues from it.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{BufRead, BufReader, Seek, SeekFrom, Write};
use std::path::Path;

use anyhow::{Context, Result, bail};
use serde::Serialize;

use crate::grade::store::files;
use crate::grade::store::grades::{Graded, Grading, SCHEMA};

/// The file's name, in the folder of results.
pub(crate) const FILE: &str = "log.jsonl";

/// The report that has the same lines, with the marks applied.
pub(crate) const RESULTS: &str = "results.jsonl";

/// The kind of line that takes a submission out of the class.
const WITHDRAWN: &str = "withdrawn";

/// The submissions of a log by name, each with its latest grade.
type Submissions = BTreeMap<String, Graded>;

/// The file, open for more.
#[derive(Debug)]
pub(crate) struct Log {
    file: File,
    done: Submissions,
    /// The last grades of those that were taken out.
    withdrawn: Submissions,
}

/// Reads a log, or a `results.jsonl`, which has the same lines. A line that was cut is left out.
pub(crate) fn read(path: &Path) -> Result<(Grading, Submissions)> {
    let text = portable::read_lossy(path).with_context(|| format!("cannot read `{}`", path.display()))?;
    let (grading, [done, _]) = parse(path, whole_lines(text.as_bytes()))?;
    Ok((grading, done))
}

/// Returns whether a folder has a log, however damaged, and so is a grading folder.
pub(crate) fn is_in(out: &Path) -> bool {
    let mut first = Vec::new();
    let read = File::open(out.join(FILE)).and_then(|file| BufReader::new(file).read_until(b'\n', &mut first));
    read.is_ok() && portable::decode(&first).contains(r#""record":"grading""#)
}

/// Returns the lines that have an end: the last one may have been cut when the grader was killed.
fn whole_lines(bytes: &[u8]) -> &[u8] {
    let end = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
    &bytes[..end]
}

/// Returns the grading, with the current and the withdrawn submissions.
fn parse(path: &Path, lines: &[u8]) -> Result<(Grading, [Submissions; 2])> {
    let text = std::str::from_utf8(lines).with_context(|| format!("`{}` is damaged", path.display()))?;
    if let Some(schema) = format::newer_schema(text.lines().next().unwrap_or_default(), SCHEMA) {
        bail!(
            "`{}` has format {schema}, and this program knows {SCHEMA}; use a newer version of the program",
            path.display()
        );
    }
    let mut lines = text.lines();
    let grading = serde_json::from_str(lines.next().unwrap_or_default())
        .with_context(|| format!("`{}` does not begin like a log of `grade`", path.display()))?;
    let mut done = Submissions::new();
    let mut withdrawn = Submissions::new();
    for (line, number) in lines.zip(2..) {
        let graded: Graded = serde_json::from_str(line)
            .with_context(|| format!("`{}`, line {number}, is damaged", path.display()))?;
        if graded.record == WITHDRAWN {
            withdrawn.extend(done.remove_entry(&graded.name));
        } else {
            done.insert(graded.name.clone(), graded);
        }
    }
    Ok((grading, [done, withdrawn]))
}

impl Log {
    /// Begins the log in a folder of results, or continues it.
    ///
    /// # Errors
    ///
    /// There is one and `resume` is false; or its submissions were graded under other conditions.
    pub(crate) fn open(out: &Path, grading: &Grading, resume: bool) -> Result<Self> {
        let path = out.join(FILE);
        let old = fs::read(&path).unwrap_or_default();
        let old = whole_lines(&old);
        let mut records = Default::default();
        if !old.is_empty() {
            if !resume {
                bail!(
                    "`{}` has results already; add new uploads with `--resume`, run one student again with `regrade`, or give another `--out`",
                    path.display()
                );
            }
            let (first, before) = parse(&path, old)?;
            if let Some(what) = grading.differences(&first).next() {
                // `--since` would keep the results of a suite that is no longer wanted.
                let keeps_suites = first.suites.keys().all(|suite| grading.suites.contains_key(suite));
                let since = if keeps_suites { ", and this one with `--since`" } else { "" };
                bail!(
                    "cannot continue `{}`: {what}; repeat the options of its first run. To change them, give another folder with `--out`{since}",
                    path.display()
                );
            }
            records = before;
        }

        if old.is_empty() {
            // The record that this begins tells the folder from one of an earlier release.
            files::save(&path, "")?;
        }
        let mut file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .open(&path)
            .with_context(|| format!("cannot write `{}`", path.display()))?;
        file.set_len(old.len() as u64)?;
        file.seek(SeekFrom::End(0))?;
        let [done, withdrawn] = records;
        let mut log = Self { file, done, withdrawn };
        if old.is_empty() {
            log.line(grading)?;
        }
        Ok(log)
    }

    /// Returns the latest grade of a submission.
    pub(crate) fn get(&self, name: &str) -> Option<&Graded> {
        self.done.get(name)
    }

    /// Returns it even if the submission was withdrawn.
    pub(crate) fn latest(&self, name: &str) -> Option<&Graded> {
        self.get(name).or_else(|| self.withdrawn.get(name))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Graded> {
        self.done.values()
    }

    /// Takes some submissions out of the class, and returns their names. Their grades stay in the file.
    pub(crate) fn withdraw(&mut self, is_gone: impl Fn(&Graded) -> bool) -> Result<Vec<String>> {
        let gone = Submissions::from_iter(self.done.extract_if(.., |_, graded| is_gone(graded)));
        let names = Vec::from_iter(gone.keys().cloned());
        self.withdrawn.extend(gone);
        for name in &names {
            self.line(&Graded { record: WITHDRAWN.to_owned(), ..Graded::new(name, String::new()) })?;
        }
        Ok(names)
    }

    /// Adds a submission, in place of an older grade; when this returns it is on the disk. Returns the number of submissions.
    pub(crate) fn add(&mut self, graded: Graded) -> Result<usize> {
        self.line(&graded)?;
        self.done.insert(graded.name.clone(), graded);
        Ok(self.done.len())
    }

    fn line(&mut self, value: &impl Serialize) -> Result<()> {
        let mut line = serde_json::to_vec(value)?;
        line.push(b'\n');
        self.file.write_all(&line).and_then(|()| self.file.sync_data()).context("cannot write the log")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grade::store::grades::Conditions;

    fn grading(only: &[&str]) -> Grading {
        Grading {
            only: only.iter().map(|word| (*word).to_owned()).collect(),
            conditions: Some(Conditions {
                isolation: "namespaces".to_owned(),
                memory_mib: 3072,
                suite_seconds: 900,
                compile_seconds: 1200,
                compile_memory_mib: Some(3072),
                budget_seconds: None,
                seed: None,
            }),
            ..Grading::example([])
        }
    }

    fn graded(name: &str, hash: &str) -> Graded {
        Graded { hash: hash.to_owned(), ..Graded::example(name, Vec::new()) }
    }

    #[test]
    fn a_log_that_was_cut_anywhere_continues() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(FILE);
        let mut log = Log::open(dir.path(), &grading(&[]), false).unwrap();
        log.add(graded("ada", "1")).unwrap();
        log.add(graded("bob", "1")).unwrap();
        let whole = fs::read(&path).unwrap();
        for cut in 0..=whole.len() {
            fs::write(&path, &whole[..cut]).unwrap();
            let mut log = Log::open(dir.path(), &grading(&[]), true).unwrap();
            for name in ["ada", "bob"] {
                if log.get(name).is_none() {
                    log.add(graded(name, "1")).unwrap();
                }
            }
            assert_eq!(fs::read(&path).unwrap(), whole, "cut after {cut} bytes");
        }
    }

    #[test]
    fn a_log_is_never_mixed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(FILE);
        let mut log = Log::open(dir.path(), &grading(&[]), false).unwrap();
        log.add(graded("ada", "1")).unwrap();
        log.add(graded("ada", "2")).unwrap();
        log.add(graded("bob", "1")).unwrap();
        assert_eq!(log.withdraw(|graded| graded.hash == "1").unwrap(), ["bob"]);
        let (_, read) = read(&path).unwrap();
        assert_eq!(read.into_values().collect::<Vec<_>>(), [graded("ada", "2")]);
        let refusal = |grading: &Grading, resume| {
            Log::open(dir.path(), grading, resume)
                .unwrap_err()
                .to_string()
                .replace(&*path.to_string_lossy(), "LOG")
        };
        insta::assert_snapshot!(refusal(&grading(&[]), false), @"`LOG` has results already; add new uploads with `--resume`, run one student again with `regrade`, or give another `--out`");
        insta::assert_snapshot!(refusal(&grading(&["t12"]), true), @"cannot continue `LOG`: `--tests` was `` and is `t12`; repeat the options of its first run. To change them, give another folder with `--out`, and this one with `--since`");
        let with = |change: fn(&mut Conditions)| {
            let mut grading = grading(&[]);
            change(grading.conditions.as_mut().unwrap());
            let refusal = refusal(&grading, true);
            refusal.strip_prefix("cannot continue `LOG`: ").unwrap().split_once(';').unwrap().0.to_owned()
        };
        insta::assert_snapshot!(with(|limits| limits.memory_mib = 640), @"`--memory` was `3072` and is `640`");
        insta::assert_snapshot!(with(|limits| limits.suite_seconds = 60), @"`--seconds` was `900` and is `60`");
        insta::assert_snapshot!(with(|limits| limits.compile_seconds = 60), @"`--compile-seconds` was `1200` and is `60`");
        insta::assert_snapshot!(with(|limits| limits.compile_memory_mib = Some(512)), @"`--compile-memory` was `3072` and is `512`");
        insta::assert_snapshot!(with(|limits| limits.budget_seconds = Some(540)), @"`--budget` was `none` and is `540`");
        insta::assert_snapshot!(with(|limits| limits.seed = Some(7)), @"`--seed` was `none` and is `7`");
        insta::assert_snapshot!(with(|limits| limits.isolation = "none".to_owned()), @"the isolation was `namespaces` and is `none`");
        let dir = tempfile::tempdir().unwrap();
        Log::open(dir.path(), &Grading { conditions: None, ..grading(&[]) }, false).unwrap();
        let older = Log::open(dir.path(), &grading(&[]), true).unwrap_err().to_string();
        assert!(older.contains("the isolation was `` and is `namespaces`"), "{older}");
        fs::write(&path, "{\"schema\":9}\n").unwrap();
        assert!(super::read(&path).unwrap_err().to_string().ends_with("use a newer version of the program"));
    }
}
