//! Programs that use public client libraries, one of Rust and one of Python: they get the same from this lab as from a real etcd.

use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_bench::Group;
use similar::TextDiff;

#[test]
fn the_crate_etcd_client_gets_the_same() {
    get_the_same("debug/client", &[], Group::endpoints);
}

#[test]
fn the_python_package_etcd3_gets_the_same() {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/comparison/clients/client.py");
    get_the_same("python/bin/python", &[script], |group| &group.endpoints()[..1]);
}

/// Runs a program that `clients/build` makes, with these endpoints of each group.
fn get_the_same(program: &str, args: &[PathBuf], endpoints: fn(&Group) -> &[String]) {
    let target = Path::new(env!("CARGO_BIN_EXE_etcd-driver")).ancestors().nth(2).unwrap();
    let program = target.join("clients").join(program);
    if !program.exists() {
        etcd_bench::skip_test("`labs/etcd/driver/tests/comparison/clients/build` makes the programs");
        return;
    }
    let Some(etcd) = super::etcd() else { return };
    let [expected, found] = [&etcd, &super::lab()].map(|group| {
        let mut command = Command::new("timeout");
        let output = command.arg("60").arg(&program).args(args).args(endpoints(group)).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{text}\n{}", String::from_utf8_lossy(&output.stderr));
        text
    });
    let diff = TextDiff::from_lines(&expected, &found).unified_diff().header("etcd", "lab").to_string();
    assert!(diff.is_empty(), "{diff}");
}
