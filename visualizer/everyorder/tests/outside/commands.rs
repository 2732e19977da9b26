//! The installed command and the template's program, in an empty folder and without cargo.

use std::fs;
use std::path::Path;
use std::process::Command;

use everyorder::{Check, Links, Options};
use tempfile::{TempDir, tempdir};

use crate::protocol::PROTOCOL;

/// Runs `everyorder …` or an example, and returns the exit code and the output.
pub(crate) fn output(dir: &TempDir, line: &str) -> (i32, String) {
    let (program, args) = line.split_once(' ').unwrap();
    let folder = if program == "everyorder" { "" } else { "examples/" };
    let mut command = Command::new(
        Path::new(env!("CARGO_BIN_EXE_everyorder")).with_file_name(format!("{folder}{program}")),
    );
    command.args(args.split_whitespace()).current_dir(dir).env_clear().env("PATH", dir.path());
    let output = command.output().expect("the examples should be built");
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

/// Checks the exit code, and returns the output.
#[track_caller]
fn run(dir: &TempDir, line: &str, expected: i32) -> String {
    let (code, text) = output(dir, line);
    assert!(code == expected && !text.contains("cargo lab"), "{line}: exit code {code}\n{text}");
    text
}

#[test]
fn the_demo_is_shown_and_exported() {
    let dir = tempdir().unwrap();
    assert!(run(&dir, "everyorder demo", 0).contains("everyorder show target/traces/demo.json"));
    assert!(run(&dir, "everyorder show target/traces/demo.json", 0).starts_with("paxos demo: violated"));
    assert!(run(&dir, "everyorder export target/traces/demo.json --to svg", 0).contains("<svg"));
}

#[test]
fn a_search_warns_exactly_if_the_engine_is_not_optimized() {
    let text = run(&tempdir().unwrap(), "lock search", 10);
    assert_eq!(text.contains("is not optimized"), !everyorder::search::IS_OPTIMIZED, "{text}");
}

#[test]
fn help_version_and_completions_need_no_build() {
    let dir = tempdir().unwrap();
    for program in ["everyorder", "lock"] {
        assert!(run(&dir, &format!("{program} --version"), 0).contains(env!("CARGO_PKG_VERSION")));
        let help = run(&dir, &format!("{program} --help"), 0);
        let lines = help.lines().skip_while(|line| *line != "Commands:").skip(1);
        let verbs: Vec<&str> = lines.map_while(|line| line.split_whitespace().next()).collect();
        assert!(verbs.contains(&"search"), "{help}");
        for verb in verbs.into_iter().filter(|verb| *verb != "help") {
            assert!(
                run(&dir, &format!("{program} {verb} --help"), 0)
                    .contains(&format!("Usage: everyorder {verb}"))
            );
        }
    }
    for shell in ["bash", "zsh", "fish"] {
        assert!(run(&dir, &format!("everyorder completions {shell}"), 0).contains("keep-going"));
    }
}

#[test]
fn new_refuses_bad_input_and_overwrites_nothing() {
    let dir = tempdir().unwrap();
    for args in ["1st", "a\"b", "everyorder-engine", "..", "fine --path nowhere", "fine --registry a/b"] {
        run(&dir, &format!("everyorder new {args}"), 64);
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
    run(&dir, "everyorder new mine --git file:///a\"b --rev c", 0);
    run(&dir, "everyorder new mine", 64);
    let manifest = fs::read_to_string(dir.path().join("mine/Cargo.toml")).unwrap();
    assert!(manifest.contains(r#"everyorder = { git = "file:///a\"b", rev = "c" }"#), "{manifest}");
    assert!(run(&dir, "everyorder search", 64).contains("everyorder new"));
}

#[test]
fn a_project_names_the_registry_that_was_asked_for_or_installed_from() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let manifest = |name: &str| fs::read_to_string(dir.path().join(name).join("Cargo.toml")).unwrap();
    run(&dir, "everyorder new asked --registry ours", 0);
    let version = format!("version = \"{}\"", env!("CARGO_PKG_VERSION"));
    assert!(manifest("asked").contains(&format!(r#"everyorder = {{ {version}, registry = "ours" }}"#)));

    let program = dir.path().join("bin").join(format!("everyorder{}", std::env::consts::EXE_SUFFIX));
    fs::create_dir(dir.path().join("bin")).unwrap();
    // A copy may still be open for writing in a process that another test has forked, and could not be run then.
    fs::hard_link(env!("CARGO_BIN_EXE_everyorder"), &program).unwrap();
    for (name, origin, keys) in [
        ("public", "registry+https://github.com/rust-lang/crates.io-index", " }"),
        ("private", "sparse+https://a.invalid/", r#", registry-index = "sparse+https://a.invalid/" }"#),
    ] {
        let list = format!("[v1]\n\"everyorder 2026.7.0 ({origin})\" = [\"everyorder\"]\n");
        fs::write(dir.path().join(".crates.toml"), list).unwrap();
        std::process::Command::new(&program).args(["new", name]).current_dir(&dir).output().unwrap();
        let manifest = manifest(name);
        assert!(
            manifest.contains(&format!("{version}{keys}")) && manifest.contains("everyorder-engine"),
            "{manifest}"
        );
    }
}

#[test]
fn the_manual_recommends_the_profile_of_a_new_project() {
    let dir = tempdir().unwrap();
    run(&dir, "everyorder new mine", 0);
    let manifest = fs::read_to_string(dir.path().join("mine/Cargo.toml")).unwrap();
    let profile = &manifest[manifest.find("[profile.dev]").unwrap()..];
    assert!(
        fs::read_to_string("../../docs/library.md").unwrap().contains(&format!("{profile}```")),
        "{profile}"
    );
}

#[test]
fn an_async_project_has_its_feature_flag_and_profile() {
    let dir = tempdir().unwrap();
    run(&dir, "everyorder new tokio --async", 64);
    run(&dir, "everyorder new mine --async", 0);
    let parts = [
        ("Cargo.toml", r#"features = ["async", "isolation"] }"#),
        ("Cargo.toml", "\neveryorder.opt-level = 2\n"),
        ("Cargo.toml", "\ntokio.opt-level = 2\n"),
        (".cargo/config.toml", "tokio_unstable"),
        ("src/protocol.rs", r#"Protocol::new("mine""#),
    ];
    for (file, part) in parts {
        let text = fs::read_to_string(dir.path().join("mine").join(file)).unwrap();
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn the_tutorial_quotes_the_new_project_and_its_output() {
    let dir = tempdir().unwrap();
    run(&dir, "everyorder new lock", 0);
    let sources = ["main", "protocol"]
        .map(|name| fs::read_to_string(dir.path().join(format!("lock/src/{name}.rs"))).unwrap());
    let tutorial = fs::read_to_string("../../docs/tutorial.md").unwrap();
    for (fence, whole) in [("```rust\n", sources.concat()), ("```text\n", run(&dir, "lock search", 10))] {
        assert!(tutorial.contains(fence));
        for block in tutorial.split(fence).skip(1).map(|rest| rest.split_once("```").unwrap().0) {
            assert!(whole.contains(block), "{block}\nis not in\n{whole}");
        }
    }
    let why = run(&dir, "everyorder show target/traces/lock-violated.json --plain -c why", 0);
    assert!(why.contains("expected: mutual exclusion") && why.contains("event 9: worker3"), "{why}");
}

#[test]
fn traces_of_searches_and_tests_replay_over_their_links() {
    let dir = tempdir().unwrap();
    run(&dir, "lock search --links fifo", 0);
    run(&dir, "lock search --links fifo --crashes 1 --trace search.json", 10);
    let report = Check::of(&PROTOCOL, Options::default()).links(Links::Fifo).crashes(1).run();
    fs::copy(&report.traces[0], dir.path().join("test.json")).unwrap();
    let itf: serde_json::Value =
        serde_json::from_str(&run(&dir, "everyorder export search.json --to itf", 0)).unwrap();
    // An `Acquire` is consumed, and a `Grant` takes its place.
    assert_eq!(itf["states"][1]["network"]["#set"].as_array().unwrap().len(), 3);
    for file in ["search.json", "test.json"] {
        assert!(
            run(&dir, &format!("lock replay {file} --plain -c duplicate"), 64).contains("fifo links do not")
        );
        assert!(run(&dir, &format!("everyorder show {file}"), 0).starts_with("lock: violated"));
        assert!(
            run(&dir, &format!("lock replay {file} --check"), 10)
                .contains("every step does what was recorded")
        );
    }
}

#[test]
fn the_program_examines_explores_and_deploys() {
    struct Down<'a>(&'a TempDir);
    impl Drop for Down<'_> {
        fn drop(&mut self) {
            run(self.0, "everyorder down --dir cluster", 0);
        }
    }
    let dir = tempdir().unwrap();
    assert!(run(&dir, "lock doctor", 0).contains("holder"));
    assert!(run(&dir, "lock explore --clients 4 --plain", 0).contains("5 nodes"));
    let down = Down(&dir);
    run(&dir, "lock up --dir cluster --detach", 0);
    assert!(run(&dir, "everyorder status --dir cluster", 0).contains("worker3"));
    drop(down);
    run(&dir, "everyorder replay --run cluster", 0);
}
