//! The announcement of a slow build, with a script in the place of cargo.
#![cfg(all(test, unix))]

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

#[test]
fn a_build_is_announced_while_it_runs() {
    // The build lasts until its script is removed, or a minute if the test fails.
    let dir = tempfile::tempdir().unwrap();
    let cargo = dir.path().join("cargo");
    fs::write(&cargo, "#!/bin/sh\nfor _ in $(seq 600); do [ -e \"$0\" ] || exit 1; sleep 0.1; done\n")
        .unwrap();
    fs::set_permissions(&cargo, fs::Permissions::from_mode(0o755)).unwrap();

    let mut command = Command::new(env!("CARGO_BIN_EXE_lab"));
    command.args(["coverage", "pingpong"]).env("CARGO", &cargo);
    let mut lab = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let first = BufReader::new(lab.stderr.take().unwrap()).lines().next();

    fs::remove_file(cargo).unwrap();
    lab.wait().unwrap();
    assert_eq!(first.unwrap().unwrap(), "compiling `coverage` ...");
}
