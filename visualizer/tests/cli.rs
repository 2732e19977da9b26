//! Runs the built `lab` from outside: exit codes, streams, and the demo for newcomers.

#[path = "../fuzz/fuzz_targets/exercise.rs"]
mod exercise;

use std::path::PathBuf;
use std::process::{Command, Output};

/// Runs `lab` in the workspace of one test, which has one lab.
fn lab(workspace: &str, args: &[&str]) -> (i32, String, String) {
    lab_with(workspace, "", "fn main() {}", args)
}

/// The same with the code of the lab and of its driver.
fn lab_with(workspace: &str, library: &str, driver: &str, args: &[&str]) -> (i32, String, String) {
    let here = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(workspace);
    let _not_there_yet = std::fs::remove_dir_all(here.join("labs"));
    let manifest = "[package]\nname = \"toy\"\nversion = \"0.0.0\"\nedition = \"2024\"\n";
    let of_driver = manifest.replace("toy", "toy-driver") + "[dependencies]\ntoy = { path = \"..\" }\n";
    for (path, text) in [
        ("Cargo.toml", "[workspace]\nresolver = \"3\"\nmembers = [\"labs/toy\", \"labs/toy/driver\"]\n"),
        ("labs/toy/Cargo.toml", manifest),
        ("labs/toy/src/lib.rs", library),
        ("labs/toy/driver/Cargo.toml", &of_driver),
        ("labs/toy/driver/src/main.rs", driver),
    ] {
        let path = here.join(path);
        std::fs::create_dir_all(path.parent().expect("it is in a folder")).expect("the folder can be made");
        std::fs::write(path, text).expect("the file can be written");
    }
    let Output { status, stdout, stderr } = Command::new(env!("CARGO_BIN_EXE_viewer-for-tests"))
        .args(args)
        .current_dir(here)
        .env_remove("CARGO_TARGET_DIR")
        // Otherwise the output depends on what is already built.
        .env("CARGO_TERM_QUIET", "true")
        .output()
        .expect("the program was built");
    let text = |bytes| String::from_utf8(bytes).expect("it prints UTF-8");
    (status.code().expect("it exits by itself"), text(stdout), text(stderr))
}

/// The text with the numbers of its third line, which differ from run to run, masked.
fn masked(out: &str) -> String {
    let numbers = |line: &str| line.starts_with("searched ");
    let lines = out.lines().map(|line| if numbers(line) { "[numbers]" } else { line });
    lines.collect::<Vec<_>>().join("\n")
}

#[test]
fn the_demo_explains_the_mistake_within_one_screen() {
    let (code, out, err) = lab("demo", &["demo"]);
    assert_eq!((code, err.as_str()), (0, ""));
    let explanation = out.lines().skip_while(|line| !line.starts_with("error: "));
    assert!((1..24).contains(&explanation.count()), "{out}");
    for line in out.lines() {
        assert!(line.chars().count() <= 100 || line.starts_with("violated"), "{line}");
    }
    insta::assert_snapshot!(masked(&out));

    // The commands that it suggests work.
    let (code, shown, err) = lab("demo", &["show", "target/traces/demo.json"]);
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(shown.starts_with("paxos demo: violated invariant; expected: agreement"), "{shown}");
    let (code, again, _) = lab("demo", &["demo", "--trace", "mine.json"]);
    assert_eq!(code, 0);
    assert!(again.contains("cargo lab show mine.json"), "{again}");
}

#[test]
fn a_lab_that_does_not_compile_has_its_own_exit_code() {
    let library = "pub fn forgotten() -> u32 {}";
    let (code, out, err) = lab_with("broken", library, "fn main() {}", &["search", "toy", "--clients", "2"]);
    assert_eq!((code, out.as_str()), (65, ""));
    assert!(err.contains("error[E0308]: mismatched types"), "{err}");
    assert!(err.ends_with("the lab `toy` does not compile, so it cannot run; see above\n"), "{err}");
}

#[test]
fn the_arguments_reach_the_driver() {
    let driver = "fn main() {\n    println!(\"{:?}\", std::env::args().skip(1).collect::<Vec<_>>());\n}\n";
    let (code, out, err) = lab_with("driver", "", driver, &["search", "toy", "--help", "--link", "a:b=off"]);
    // It is not a driver, so its output is not a result.
    assert_eq!((code, out.as_str()), (70, ""));
    assert!(err.contains("  | [\"search\", \"--help\", \"--link\", \"a:b=off\"]\n"), "{err}");
}

#[test]
fn a_trace_of_a_lab_that_does_not_compile_can_still_be_shown() {
    let library = "pub fn forgotten() -> u32 {}";
    let here = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("replay");
    // Makes the workspace.
    lab_with("replay", library, "fn main() {}", &["list"]);
    let trace = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../framework/tracefile/src/file/v1.json"
    ))
    .unwrap();
    let of_toy = trace.replacen("\"lab\": \"register\"", "\"lab\": \"toy\"", 1);
    std::fs::write(here.join("toy.json"), of_toy).unwrap();
    let (code, out, err) = lab_with("replay", library, "fn main() {}", &["replay", "toy.json"]);
    assert_eq!((code, out.as_str()), (65, ""));
    assert!(err.ends_with("see above; `cargo lab show toy.json` shows the trace without it\n"), "{err}");
}

#[test]
fn a_driver_that_dies_is_not_a_success() {
    let (code, out, err) = lab_with("dies", "", "fn main() { std::process::abort() }", &["search", "toy"]);
    assert_eq!((code, out.as_str()), (70, ""));
    assert!(err.contains("error: the process aborted, so no result is available"), "{err}");
}

#[test]
fn a_driver_that_exits_early_is_not_a_success() {
    let (code, out, err) = lab_with("exits", "", "fn main() { std::process::exit(0) }", &["search", "toy"]);
    assert_eq!((code, out.as_str()), (70, ""));
    assert!(err.contains("error: the process called `process::exit(0)`, so no result is available"), "{err}");
}

#[test]
fn errors_go_to_the_error_stream() {
    let (code, out, err) = lab("errors", &["search", "raft"]);
    assert_eq!((code, out.as_str(), err.as_str()), (64, "", "error: unknown lab `raft`; known labs: toy\n"));
    let (code, out, err) = lab("errors", &["show", "nowhere.json"]);
    assert_eq!((code, out.as_str()), (66, ""));
    assert!(err.starts_with("error: cannot read `") && err.contains("nowhere.json`"), "{err}");
}

/// The guide to failures shows the end of the demo's output.
#[test]
fn the_manual_shows_what_the_demo_prints() {
    let guide = include_str!("../../docs/failures.md");
    let shown = guide.split("```text\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let demo = include_str!("snapshots/cli__the_demo_explains_the_mistake_within_one_screen.snap");
    // The numbers differ from run to run, and dots replace the first events.
    for line in shown.lines().filter(|line| !line.contains("states/s") && !line.contains('…')) {
        assert!(demo.lines().any(|printed| printed == line), "the demo does not print `{line}`");
    }
}

#[test]
fn the_fuzz_target_shows_a_trace_and_rejects_half_of_one() {
    let bytes = include_bytes!("../trace/samples/double_vote.json");
    assert!(exercise::exercise(bytes).is_some_and(|screen| screen.contains("server1")));
    assert_eq!(exercise::exercise(&bytes[..bytes.len() / 2]), None);
}
