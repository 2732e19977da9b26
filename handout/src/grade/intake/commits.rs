//! Lists the commits of a repository. Each is an upload, with the time of the commit.

use std::path::Path;

use anyhow::Result;

use super::git::{self, Revision};
use super::origin::Commit;

/// The most commits that are taken, counted from the latest.
const MOST_COMMITS: usize = 2000;

/// Returns the history of the checked-out branch, with the branches that were merged into it. The latest commit comes last.
pub(super) fn all(repository: &Path) -> Result<Vec<Commit>> {
    let is_shallow = repository.join("shallow").exists();
    let commit = |Revision { id, committed, authored, parents }| Commit {
        id,
        time: committed,
        authored: (authored < committed).then_some(authored),
        is_shallow: is_shallow && Vec::is_empty(&parents),
        parents,
        repository: repository.to_owned(),
    };

    let selection = ["--topo-order", &format!("--max-count={MOST_COMMITS}"), "HEAD"];
    Ok(git::revisions(repository, &selection, &[])?.into_iter().rev().map(commit).collect())
}

/// Returns a doubt if another branch has changed a source file after the last commit of the graded one.
pub(super) fn unmerged_work(head: &Commit) -> Option<String> {
    let selection = ["--max-count=1", "--branches", "--remotes", "--not", &head.id];
    let newest = git::revisions(&head.repository, &selection, &["*.rs"]).ok()?.pop()?;
    (newest.committed > head.time)
        .then(|| format!("another branch has later work, which is not graded: {:.12}", newest.id))
}
