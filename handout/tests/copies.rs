//! A workspace that is copied or moved with its `target/` compiles its own sources; see the package `relocation`.
#![cfg(unix)]
#![cfg(test)]

use std::fs;
use std::path::Path;
use std::process::Command;

const WORKSPACE: &str = r#"
[workspace]
resolver = "3"
members = ["lab"]
package = { version = "0.1.0", edition = "2024", rust-version = "1.85", license = "MIT", publish = false }
lints = {}
"#;

const LAB: &str = r#"
package = { name = "lab", edition = "2024" }
bin = [{ name = "lab", path = "../outside.rs" }]
dependencies = { relocation.path = "../relocation" }
"#;

/// Runs a command that must succeed, and returns all that it printed.
fn run(folder: &Path, words: &[&str]) -> String {
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).current_dir(folder).env("CARGO_TARGET_DIR", "target");
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{words:?}: {text}");
    text
}

fn assert_edit_is_compiled(workspace: &Path) {
    let text = format!("edited in {}", workspace.display());
    fs::write(workspace.join("outside.rs"), format!("fn main() {{ println!({text:?}); }}")).unwrap();
    let printed = run(workspace, &[env!("CARGO"), "run", "--offline"]);
    assert!(printed.contains(&text), "expected `{text}`: {printed}");
}

#[test]
fn edits_outside_a_package_are_compiled_in_copies_and_after_a_move() {
    let dir = tempfile::tempdir().unwrap();
    let original = dir.path().join("original");
    fs::create_dir_all(original.join("lab")).unwrap();
    fs::write(original.join("Cargo.toml"), WORKSPACE).unwrap();
    fs::write(original.join("lab/Cargo.toml"), LAB).unwrap();
    run(&original, &["cp", "-R", concat!(env!("CARGO_MANIFEST_DIR"), "/../framework/relocation"), "."]);
    assert_edit_is_compiled(&original);

    for [program, flags, name] in
        [["cp", "-Rp", "same-times"], ["cp", "-R", "new-times"], ["mv", "-f", "moved"]]
    {
        run(dir.path(), &[program, flags, "original", name]);
        let copy = dir.path().join(name);
        assert_edit_is_compiled(&copy);
        let again = run(&copy, &[env!("CARGO"), "build", "--offline"]);
        assert!(!again.contains("Compiling"), "{name} is compiled again without an edit: {again}");
    }
}
