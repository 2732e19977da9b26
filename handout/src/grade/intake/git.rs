//! Reads a git repository at its last commit before a deadline. The clone is not changed.
//!
//! Its configuration may be a student's, so only plumbing runs: that starts no hooks, filters or pagers, and every transport is off.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use jiff::Timestamp;

use super::node::{Entries, Node};
use super::unpack::Unpacker;
use crate::grade::origin::Commit;

/// Returns the `.git` of a clone.
pub(super) fn folder(node: &Node) -> Option<PathBuf> {
    let Node::Folder(path) = node else { return None };
    Some(path.join(".git")).filter(|git| git.symlink_metadata().is_ok_and(|data| data.is_dir()))
}

fn git(folder: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new("git");
    command.args(["--no-pager", "--no-replace-objects", "--git-dir"]).arg(folder).args(arguments);
    command.env("GIT_ALLOW_PROTOCOL", "").env("GIT_NO_LAZY_FETCH", "1").stdin(Stdio::null());
    command
}

fn output(folder: &Path, arguments: &[&str]) -> Result<Vec<u8>> {
    let output = git(folder, arguments).output().context("cannot run `git`")?;
    ensure!(
        output.status.success(),
        "git: {}",
        String::from_utf8_lossy(&output.stderr).lines().next().unwrap_or_default()
    );
    Ok(output.stdout)
}

/// Returns the last commit of the checked-out branch that was committed by the deadline, and whether a later one was authored by
/// then, as after a rebase. Only first parents count: the work on a side branch arrives with its merge.
pub(super) fn last_commit(folder: &Path, deadline: Option<Timestamp>) -> Result<(Commit, bool)> {
    let log = output(folder, &["rev-list", "--first-parent", "--format=%H %ct %at", "HEAD", "--"])?;
    let is_in_time = |seconds: i64| deadline.is_none_or(|deadline| seconds <= deadline.as_second());
    let (mut next, mut is_rewritten) = (None::<i64>, false);
    for line in String::from_utf8_lossy(&log).lines() {
        let [id, committed, authored] = line.split(' ').collect::<Vec<_>>()[..] else { continue };
        let time = committed.parse().context("a commit has no time")?;
        if is_in_time(time) {
            return Ok((Commit { id: id.to_owned(), time, next }, is_rewritten));
        }
        next = Some(next.map_or(time, |next| next.min(time)));
        is_rewritten |= authored.parse().is_ok_and(is_in_time);
    }
    anyhow::bail!("it has no commit before the deadline")
}

/// Returns the files of a commit, within the limits of an archive.
pub(super) fn tree(folder: &Path, commit: &str) -> Result<Node> {
    let listing = output(folder, &["ls-tree", "-r", "-z", "--full-tree", commit])?;
    let mut batch = git(folder, &["cat-file", "--batch"]);
    let mut batch = batch.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let (mut requests, answers) = batch.stdin.take().zip(batch.stdout.take()).context("git has no pipes")?;
    let (mut answers, mut unpacker, mut root) = (BufReader::new(answers), Unpacker::new(0)?, Entries::new());
    let read = listing.split(|byte| *byte == 0).try_for_each(|line| {
        let line = portable::decode(line);
        let Some((about, path)) = line.split_once('\t') else { return Ok(()) };
        let [mode, kind, id] = about.split(' ').collect::<Vec<_>>()[..] else { return Ok(()) };
        unpacker.add(&mut root, path, |unpacker| {
            if mode == "120000" || kind != "blob" {
                return Ok(Node::Special);
            }
            let mut header = String::new();
            writeln!(requests, "{id}")?;
            answers.read_line(&mut header)?;
            let size = header.trim_end().rsplit(' ').next().and_then(|size| size.parse().ok());
            let size: u64 = size.context("it is missing from the clone")?;
            let mut blob = answers.by_ref().take(size);
            let node = unpacker.keep(path, size, &mut blob);
            io::copy(&mut blob, &mut io::sink())?;
            answers.read_line(&mut header)?;
            node
        })
    });
    drop((requests, answers));
    batch.wait()?;
    read.map(|()| Node::listing(root))
}
