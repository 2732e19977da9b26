//! `cargo lab coverage` and `cargo lab locate`, with the real compiler and the real counters, on the smallest lab.
#![cfg(test)]

use std::fs;
use std::path::Path;
use std::process::Command;

use trace::TraceFile;
use trace::file::VerdictKind;

fn lab(arguments: &[&str]) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let mut command = Command::new(env!("CARGO_BIN_EXE_lab"));
    command.args(arguments).current_dir(root).env_clear();
    // Build scripts watch some of the variables that cargo has set for this test.
    command.envs(
        std::env::vars()
            .filter(|(name, _)| !name.starts_with("CARGO_PKG_") && !name.starts_with("CARGO_MANIFEST_")),
    );
    let output = command.output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "it builds the lab again, with coverage counters"]
fn counters_show_the_lines_that_ran_and_those_that_did_not() {
    let dir = tempfile::tempdir().unwrap();
    let (lcov, trace) = (dir.path().join("lcov.info"), dir.path().join("trace.json"));
    // No message is lost in the first test, so the client never sends a ping again.
    let report = lab(&["coverage", "pingpong", "--lcov", lcov.to_str().unwrap(), "--", "t01"]);
    assert!(report.contains("labs/pingpong/src/") && !report.contains("\n0 of your"), "{report}");
    let lcov = fs::read_to_string(lcov).unwrap();
    let counts: Vec<&str> =
        lcov.lines().filter_map(|line| Some(line.strip_prefix("DA:")?.split_once(',')?.1)).collect();
    assert!(counts.contains(&"0") && counts.iter().any(|count| *count != "0"), "{lcov}");

    // The reference has no counterexample, so the path to a goal stands for one.
    lab(&["search", "pingpong", "--until-goal", "--trace", trace.to_str().unwrap()]);
    let mut file = TraceFile::load(&trace).unwrap();
    file.verdict.kind = VerdictKind::Violated;
    file.set_wrong_step(Some(&trace::file::WrongStep::new(1, "a rule", "the server answered")));
    file.save(&trace).unwrap();
    let short = lab(&["locate", trace.to_str().unwrap()]);
    assert!(
        short.split_once(", in on_ping_request\n").is_some_and(|(_, end)| end.contains("Pong")),
        "{short}"
    );

    let places = lab(&["locate", trace.to_str().unwrap(), "--all"]);
    assert!(
        places.starts_with("The lines that ran in event 1:")
            && places.contains("handler of event 1")
            && places.contains("Pong"),
        "{places}"
    );
    let sites = TraceFile::load(&trace).unwrap().sites();
    assert!(sites.iter().all(|sites| sites.iter().any(|site| site.executed().count() > 0)), "{sites:?}");

    let json = lab(&["locate", trace.to_str().unwrap(), "--json"]);
    let answer: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(answer["event"], 1);
    let first = &answer["functions"][0];
    let location = format!("{}:{}, in", first["file"].as_str().unwrap(), first["line"]);
    assert!(places.contains(&location), "{json}");
    assert_eq!(answer["places"], serde_json::json!([]), "the rule names no field");

    // In event 2, the client stores the answer and starts its next command.
    let mut wrong_step = trace::file::WrongStep::new(2, "a rule", "the client took the answer");
    wrong_step.field = Some("pong".to_owned());
    file.set_wrong_step(Some(&wrong_step));
    file.save(&trace).unwrap();
    let short = lab(&["locate", trace.to_str().unwrap()]);
    let suggested = short.lines().skip(1).map_while(|line| Some(line.trim().split_once("  ")?.1));
    assert_eq!(Vec::from_iter(suggested), ["self.pong = Some(pong);", "self.pong = None;"], "{short}");
}
