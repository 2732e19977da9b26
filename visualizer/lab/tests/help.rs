//! No `--help` of `cargo lab` starts a build.
#![cfg(test)]

use std::fs;
use std::process::Command;

#[test]
fn every_help_works_without_cargo_and_without_built_programs() {
    let dir = tempfile::tempdir().unwrap();
    let lab = dir.path().join("debug/lab");
    fs::create_dir(dir.path().join("debug")).unwrap();
    fs::copy(env!("CARGO_BIN_EXE_lab"), &lab).unwrap();
    let answer = |words: &str, flag: &str| {
        let mut command = Command::new(&lab);
        command.args(words.split_whitespace()).arg(flag).env_remove("LAB_DRIVER");
        let output = command.env("CARGO", dir.path().join("missing")).output().unwrap();
        assert!(output.status.success(), "{words}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let help = |words: &str| answer(words, "--help");

    let overview = help("");
    let lines =
        overview.lines().take_while(|line| *line != "Examples:").filter(|line| line.starts_with("  "));
    let verbs: Vec<&str> = lines.filter_map(|line| line.split_whitespace().next()).collect();
    assert!(verbs.contains(&"bench"), "{overview}");
    for verb in verbs {
        assert!(help(verb).contains(&format!("Usage: cargo lab {verb}")), "{verb}");
    }
    for words in ["doctor etcd", "explore etcd", "serve etcd", "bench pairs"] {
        assert!(help(words).contains("Usage: "), "{words}");
    }
    assert!(help("up etcd").contains("--client-port") && help("search raft").contains("--max-term"));
    let other = help("search pingpong");
    assert!(other.starts_with("Usage: cargo lab search pingpong") && other.contains("--clients"), "{other}");
    assert!(!other.contains("--max-term") && !other.contains("--pre-vote"), "{other}");
    assert!(!other.contains("LEARN") && other.contains("--strategy <NAME>"), "{other}");

    for words in ["search raft", "search pingpong"] {
        let short = answer(words, "-h");
        assert!(short.lines().count() <= 26 && short.contains("--max-depth <N>"), "{short}");
        assert_eq!(short.contains("--part"), words == "search raft", "{short}");
    }
}
