//! Checks that cargo compiles nothing again when a student starts it in the folder of a lab.
#![cfg(test)]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The crates that cargo compiles in a folder, each with its features.
fn crates(folder: &Path, edges: &str) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--locked", "--prefix=none", "--format={p} {f}", "--edges", edges]);
    run(cargo.current_dir(folder)).lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn each_lab_and_the_command_get_the_features_of_the_top_folder() {
    let dir = tempfile::tempdir().unwrap();
    let top = dir.path().join("handout");
    let mut handout = Command::new(env!("CARGO_BIN_EXE_handout"));
    run(handout.args(["generate", "--out"]).arg(&top));

    let compiled = crates(&top, "normal,build,dev");
    let check = |folder: &Path, edges: &str| {
        if let Some(again) = crates(folder, edges).difference(&compiled).next() {
            let name = again.split(' ').next();
            let wanted = Vec::from_iter(compiled.iter().filter(|other| other.split(' ').next() == name));
            panic!("{} compiles `{again}`, but the top folder {wanted:?}", folder.display());
        }
    };

    check(&top.join("visualizer/lab"), "normal,build");
    for lab in fs::read_dir(top.join("labs")).unwrap().map(|entry| entry.unwrap().path()) {
        // The top folder does not compile that extra.
        if lab.is_dir() && !lab.ends_with("etcd") {
            check(&lab, "normal,build,dev");
        }
    }
}
