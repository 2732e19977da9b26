//! Searches the files that `cargo package` would publish for solutions and other secrets.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use cargo_metadata::MetadataCommand;

use super::leaks;
use crate::console::count;
use crate::tree::Tree;

/// Checks the checker's packages in the repository at `root`. `source` has its files.
pub(super) fn leak_nothing(root: &Path, source: &Tree) -> Result<String> {
    let metadata = MetadataCommand::new().current_dir(root).no_deps().exec()?;
    let packages =
        Vec::from_iter(metadata.packages.iter().filter(|package| package.name.starts_with("everyorder")));

    let mut published = Tree::default();
    for package in &packages {
        let folder = package.manifest_path.strip_prefix(&metadata.workspace_root)?.with_file_name("");
        let mut list = host::shell::cargo::command(root);
        list.args(["package", "--list", "--allow-dirty", "--exclude-lockfile", "--package", &package.name]);
        let output = list.output().context("cannot run cargo")?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());

        // The others are written by cargo.
        let paths = str::from_utf8(&output.stdout)?.lines().map(|file| folder.join(file).into_string());
        published.0.extend(paths.filter_map(|path| Some((path.clone(), source.0.get(&path)?.clone()))));
    }

    let found = leaks::find(&published, source, &root.to_string_lossy());
    ensure!(found.is_empty(), "{}", found.join("\n").replace("the handout", "a package"));
    Ok(format!("{} in {}", count(published.0.len(), "file"), count(packages.len(), "crate")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generate;

    #[test]
    fn a_solution_in_a_published_crate_is_found() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let mut source = generate::read_source(root).unwrap();
        let solution = source.text("labs/raft/src/server/mod.rs").unwrap().to_owned();
        source.add_text("search/models/src/paxos.rs", solution);

        let found = leak_nothing(root, &source).unwrap_err().to_string();
        assert!(found.starts_with("search/models/src/paxos.rs:1: the words"), "{found}");
        assert!(found.contains("\nlabs/raft/src/server/mod.rs:"), "{found}");
    }
}
