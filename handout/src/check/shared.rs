//! Checks that `cargo lab` needs nothing that a student's first `cargo test` has not compiled. Cargo compiles a crate once for
//! each set of features, and dependencies of tests ask for features of their own.

use std::collections::BTreeSet;

use anyhow::{Result, bail};

use crate::cargo::Cargo;
use crate::console::count;

/// Checks that tests and the `lab` command need the same features of the crates that they share.
///
/// # Errors
///
/// A crate would be compiled again, and what depends on it.
pub(super) fn compiled_once(cargo: &Cargo) -> Result<String> {
    let of_tests = crates(cargo, "normal,build,dev")?;
    let all = crates(cargo, "normal,build")?;
    let again: Vec<String> = all.difference(&of_tests).cloned().collect();
    if again.is_empty() {
        return Ok(count(all.len(), "crate"));
    }
    bail!(
        "compiled again with other features, and all that depends on it:\n  {}\nwhen tests are built:\n  {}\nname these in \
         `Cargo.toml` with the features that tests ask for",
        again.join("\n  "),
        namesakes(&of_tests, &again).join("\n  "),
    )
}

/// The crates that cargo would compile if no package is named, each with its version and features.
fn crates(cargo: &Cargo, edges: &str) -> Result<BTreeSet<String>> {
    let format = ["--prefix", "none", "--format", "{p} {f}"];
    let tree = cargo.run(&[&["tree", "--locked", "--edges", edges][..], &format].concat())?;
    if !tree.success() {
        bail!("`cargo tree` failed:\n{}", tree.stderr_tail(10));
    }
    let lines = String::from_utf8_lossy(&tree.stdout).into_owned();
    // Repeated crates are marked, and the trees of packages separated.
    let lines = lines.lines().map(|line| line.trim_end_matches(" (*)").trim_end());
    Ok(lines.filter(|line| !line.is_empty()).map(str::to_owned).collect())
}

/// Returns the crates with the same names.
fn namesakes(crates: &BTreeSet<String>, wanted: &[String]) -> Vec<String> {
    let name = |one: &str| one.split(' ').next().map(str::to_owned);
    let names: BTreeSet<Option<String>> = wanted.iter().map(|one| name(one)).collect();
    crates.iter().filter(|one| names.contains(&name(one))).cloned().collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// A workspace of a command, a lab, and a library of which tests want more.
    fn workspace(asked_for: &str) -> Result<String> {
        let dir = tempfile::tempdir().unwrap();
        let package = |name: &str, rest: &str| {
            fs::create_dir_all(dir.path().join(name).join("src")).unwrap();
            fs::write(dir.path().join(name).join("src/lib.rs"), "").unwrap();
            let text = format!("[package]\nname = \"{name}\"\nedition = \"2024\"\n{rest}");
            fs::write(dir.path().join(name).join("Cargo.toml"), text).unwrap();
        };
        let root = "[workspace]\nresolver = \"3\"\nmembers = [\"base\", \"visualizer\", \"echo\"]\n";
        fs::write(dir.path().join("Cargo.toml"), root).unwrap();
        package("base", "[features]\nmore = []\n");
        package("visualizer", &format!("[dependencies]\nbase = {{ path = \"../base\"{asked_for} }}\n"));
        let more = "base = { path = \"../base\", features = [\"more\"] }\n";
        package(
            "echo",
            &format!(
                "[dependencies]\nvisualizer = {{ path = \"../visualizer\" }}\n[dev-dependencies]\n{more}"
            ),
        );
        let cargo = Cargo::new(dir.path()).offline();
        assert!(cargo.run(&["generate-lockfile"]).unwrap().success());
        compiled_once(&cargo).map_err(|error| {
            anyhow::anyhow!(error.to_string().replace(&*dir.path().to_string_lossy(), "DIR"))
        })
    }

    #[test]
    fn a_feature_that_only_tests_ask_for_is_named() {
        assert_eq!(workspace(", features = [\"more\"]").unwrap(), "3 crates");
        insta::assert_snapshot!(workspace("").unwrap_err(), @"
        compiled again with other features, and all that depends on it:
          base v0.0.0 (DIR/base)
        when tests are built:
          base v0.0.0 (DIR/base) more
        name these in `Cargo.toml` with the features that tests ask for
        ");
    }
}
