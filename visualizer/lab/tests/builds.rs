//! The builds that the command starts, with a script in the place of cargo.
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

#[test]
fn the_demo_waits_for_no_optimization_unless_that_is_done() {
    // Beside the program, so that it can be linked: a copy may still be open for writing when it starts.
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let lab = dir.path().join("lab");
    fs::hard_link(env!("CARGO_BIN_EXE_lab"), &lab).unwrap();
    let (here, out) = (dir.path().join("here"), dir.path().join("build/testkit/0/out"));
    fs::create_dir(&here).unwrap();
    fs::write(here.join("build"), "echo \"$@\" > ../arguments; exit 1").unwrap();
    fs::create_dir_all(&out).unwrap();

    // As cargo, the shell takes the word `build` for its script.
    let arguments = || {
        Command::new(&lab).arg("demo").env("CARGO", "/bin/sh").current_dir(&here).output().unwrap();
        fs::read_to_string(dir.path().join("arguments")).unwrap()
    };

    // An editor's check leaves only metadata.
    fs::write(out.join("libtestkit-0.rmeta"), "").unwrap();
    assert_eq!(arguments().contains("everyorder-engine.opt-level=0"), cfg!(debug_assertions));

    fs::write(out.join("libtestkit-0.rlib"), "").unwrap();
    assert!(!arguments().contains("opt-level"));
}
