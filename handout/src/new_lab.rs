//! `cargo handout new-lab`: copies the repository's template of a lab under a new name, and registers its packages.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use host::output;
use toml_edit::{InlineTable, Item, Value};

use crate::console::say;
use crate::generate;
use crate::lock;
use crate::manifest;
use crate::tree::Tree;

/// The template. `NAME` in its paths and `@NAME@` in its texts stand for the lab, `@CRATE@` for its name in Rust.
const TEMPLATE: &str = "handout/new-lab/";

/// Names that Rust, cargo or the grader give another meaning.
const RESERVED: &str = "abstract alloc as async await become benches box break build const continue core crate deps do dyn else enum \
    examples extern false final fn for gen if impl in incremental labs let loop macro match mod move mut override priv proc_macro pub ref \
    return self src static std struct super target test tests trait true try type typeof unsafe unsized use vendor virtual where while yield";

/// Creates the lab. Nothing is written unless cargo accepts the workspace with it.
pub(crate) fn run(root: &Path, name: &str) -> Result<bool> {
    let mut source = generate::read_source(root)?;
    check_name(root, &source, name)?;
    let mut new = Tree::default();
    for path in source.0.keys() {
        if let Some(to) = path.strip_prefix(TEMPLATE).and_then(|path| path.strip_suffix(".in")) {
            let text = source.text(path)?.replace("@NAME@", name).replace("@CRATE@", &name.replace('-', "_"));
            new.add_text(&to.replace("NAME", name), text);
        }
    }
    ensure!(!new.0.is_empty(), "the repository has no template in `{TEMPLATE}`");
    let manifest = registered(&source, &new, name)?;
    source.0.extend(new.0.clone());
    source.add_text("Cargo.toml", manifest.clone());
    lock::trim(&mut source)?;

    for path in new.0.keys() {
        output::check(&root.join(path)).with_context(|| format!("cannot write `{path}`"))?;
    }
    new.write(root)?;
    output::edit(&root.join("Cargo.toml"), manifest.as_bytes()).context("cannot write `Cargo.toml`")?;
    source.write_file(root, "Cargo.lock")?;
    // Handouts are made of the files that git knows.
    if root.join(".git").exists() {
        let added = Command::new("git")
            .current_dir(root)
            .args(["add", "--intent-to-add", "--"])
            .args(new.0.keys())
            .status()?;
        ensure!(added.success(), "the lab is written, but git does not know it; `git add` its files");
    }
    for path in new.0.keys() {
        say(format!("created {path}"));
    }
    say(format!(
        "updated Cargo.toml and Cargo.lock\nnext: `cargo test --test {name}`, then `cargo handout check --labs {name}`"
    ));
    Ok(true)
}

fn check_name(root: &Path, source: &Tree, name: &str) -> Result<()> {
    let is_plain = name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_".contains(c));
    if !is_plain
        || !name.starts_with(|c: char| c.is_ascii_lowercase())
        || name.len() > 24
        || name.split(['-', '_']).any(str::is_empty)
    {
        bail!(
            "`{name}` is not a name for a lab: use up to 24 lower-case letters and digits, with `-` or `_` between words"
        );
    }
    let in_rust = name.replace('-', "_");
    let is_taken = RESERVED.split(' ').any(|word| word == in_rust)
        || source.text("Cargo.lock")?.replace('-', "_").contains(&format!("name = \"{in_rust}\"\n"))
        || manifest::parse(source, "Cargo.toml")?["workspace"]
            .get("dependencies")
            .is_some_and(|all| all.get(name).is_some())
        || ["labs/*", "tests/*", "tests/*.rs", "handout/bugs/*"]
            .iter()
            .any(|path| root.join(path.replace('*', name)).exists());
    ensure!(
        !is_taken,
        "the name `{name}` is taken by a lab, a suite, a crate or Rust itself; choose another one"
    );
    Ok(())
}

/// Returns the workspace's manifest with the new packages in it.
fn registered(source: &Tree, new: &Tree, name: &str) -> Result<String> {
    let mut root = manifest::parse(source, "Cargo.toml")?;
    let workspace = root["workspace"].as_table_mut().context("`Cargo.toml` has no `[workspace]`")?;
    for list in ["members", "default-members"] {
        let Some(members) = workspace.get_mut(list).and_then(Item::as_array_mut) else { continue };
        for package in new.0.keys().filter_map(|path| path.strip_suffix("/Cargo.toml")) {
            let mut member = Value::from(package);
            *member.decor_mut() = members.iter().last().map(|last| last.decor().clone()).unwrap_or_default();
            members.push_formatted(member);
        }
    }
    workspace["dependencies"][name] =
        toml_edit::value(InlineTable::from_iter([("path", format!("labs/{name}"))]));
    Ok(root.to_string())
}
