//! Reads the commits and the files of a git repository. The clone is not changed.
//!
//! Its configuration may be a student's, so only plumbing runs: that starts no hooks, filters or pagers, and every transport is off.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use super::node::{Entries, Node};
use super::unpack::Unpacker;

/// Returns the `.git` of a clone, which may be the only entry of a student's folder.
pub(super) fn folder(node: &Node) -> Option<PathBuf> {
    let own = |node: &Node| {
        let Node::Folder(path) = node else { return None };
        Some(path.join(".git")).filter(|git| git.symlink_metadata().is_ok_and(|data| data.is_dir()))
    };
    own(node).or_else(|| node.entries().ok().filter(|entries| entries.len() == 1)?.values().find_map(own))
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

/// A commit. Its times are Unix times.
pub(super) struct Revision {
    pub(super) id: String,
    pub(super) committed: i64,
    pub(super) authored: i64,
    pub(super) parents: Vec<String>,
}

/// Returns the commits that some arguments of `git rev-list` select, the newest first. With `paths`, only commits that change
/// these are selected.
pub(super) fn revisions(folder: &Path, selection: &[&str], paths: &[&str]) -> Result<Vec<Revision>> {
    let log = output(folder, &[&["rev-list", "--format=%H %ct %at %P"], selection, &["--"], paths].concat())?;
    let revision = |line: &str| {
        let mut words = line.split_whitespace().map(str::to_owned);
        Some(Revision {
            id: words.next()?,
            committed: words.next()?.parse().ok()?,
            authored: words.next()?.parse().ok()?,
            parents: words.collect(),
        })
    };
    let log = String::from_utf8_lossy(&log);
    let lines = log.lines().filter(|line| !line.starts_with("commit "));
    lines.map(|line| revision(line).context("a commit has no time")).collect()
}

/// Returns the files of a commit, within the limits of an archive.
pub(super) fn tree(folder: &Path, commit: &str) -> Result<Node> {
    let listing = output(folder, &["ls-tree", "-r", "-z", "--full-tree", commit])?;
    let mut batch = git(folder, &["cat-file", "--batch"]);
    let mut batch = batch.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let (mut requests, answers) = batch.stdin.take().zip(batch.stdout.take()).context("git has no pipes")?;
    let (mut answers, mut unpacker, mut root) = (BufReader::new(answers), Unpacker::new(0)?, Entries::new());
    let read = listing.split(|byte| *byte == 0).try_for_each(|line| {
        let line = host::decode(line);
        let Some((about, path)) = line.split_once('\t') else {
            return Ok(());
        };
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
