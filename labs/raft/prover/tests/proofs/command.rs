//! The command, as a process: its rows, exit codes, traces and JSON.

use std::process::Command;

use libtest_mimic::Trial;
use serde_json::Value;
use tempfile::TempDir;
use trace::TraceFile;

use crate::other::{DESIGN, TRAP};
use crate::{figure3, optional, trial};

/// No leader is asked for this change before its log has two entries. In the superset, one is.
const TINY_CHANGE: &str = "--part 8 --servers 1";

pub(crate) fn trials() -> Vec<Trial> {
    let mut trials = vec![
        trial("command::every_list_is_proved_for_the_reference", lists),
        trial("command::a_leader_that_sends_before_it_saves_is_proved", unsaved_entries),
        trial("command::a_server_that_saves_its_term_first_is_proved", term_saved_first),
        trial("command::a_violation_has_a_saved_trace", violations),
        trial("command::figure_8_has_a_trace_with_only_the_invariants_of_figure_3", figure_8),
        trial("command::a_search_decides_the_features_that_a_superset_lacks", searched),
        trial("command::only_features_that_the_code_has_are_proved", features),
        trial("command::limits_are_unknown", unknown),
        trial("command::a_proof_in_which_nothing_happens_is_no_success", vacuous),
        trial("command::bad_options_are_refused", refused),
    ];

    for trap in ["unwritten", "ignored"] {
        trials.push(trial(format!("command::{trap}_transfers_are_skipped"), move || skipped(trap)));
    }

    for (trap, code) in [("panic", 14), ("hang", 15), ("abort", 17), ("flip", 30)] {
        trials.push(trial(format!("command::a_real_{trap}_is_a_failure"), move || {
            let run = Run::of(&[(DESIGN, "quiet"), (TRAP, &format!("{trap}@2"))], TINY_CHANGE);
            assert!(run.code == code && run.text.starts_with("violated  {1}→{2}"), "{run:?}");
        }));
        trials.push(trial(format!("command::an_impossible_{trap}_is_no_failure"), move || {
            let run = Run::of(&[(DESIGN, "quiet"), (TRAP, &format!("{trap}@1"))], TINY_CHANGE);
            assert!(run.code == 0 && run.text.contains("by an exhaustive search"), "{run:?}");
        }));
    }
    trials
}

#[derive(Debug)]
struct Run {
    code: i32,
    /// Both outputs.
    text: String,
    folder: TempDir,
}

impl Run {
    /// Runs the command on the design that the variables name, or else on the reference.
    fn of(variables: &[(&str, &str)], options: &str) -> Self {
        let mut command = match variables {
            [] => Command::new(env!("CARGO_BIN_EXE_raft-prover")),
            _ => Command::new(std::env::current_exe().expect("the test is a file")),
        };
        let folder = TempDir::new().expect("there is room for a folder");
        command.args(options.split_whitespace()).current_dir(&folder);
        command.envs(variables.iter().copied()).env("TESTKIT_LINES", "off").env_remove("COLUMNS");

        let output = command.output().expect("the program starts");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        Self { code: output.status.code().expect("it exits by itself"), text, folder }
    }

    fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("{self:?}"))
    }
}

fn lists() {
    for (part, property) in [
        (2, "election safety"),
        (3, "leader completeness"),
        (4, "term, vote and log are persisted"),
        (8, "new voters have caught up"),
    ] {
        let json = Run::of(&[], &format!("--part {part} --json --max-time 1h")).json();
        assert!(json["verdict"] == "proved" && json["exit_code"] == 0, "{json}");

        let rows = json["systems"].as_array().expect("it is a list");
        assert!(rows.len() > 3, "{json}");
        for row in rows {
            let properties = row["properties"].as_array().expect("it is a list");
            let command = row["command"].as_str().expect("it is a text");
            let needs_search =
                ["read-index", "check-quorum", "TRANSFER"].iter().any(|it| command.contains(it));
            assert_eq!(row["method"], if needs_search { "reduced-search" } else { "superset" }, "{row}");
            assert!(properties.contains(&property.into()), "{row}");
        }
    }

    // A leader's view does not show whether the learner has a client's entry.
    let run = Run::of(&[], "--part 8 --clients 1 --max-term 1 --json");
    assert_eq!(run.json()["systems"][0]["method"], "superset");
}

/// A leader of this design sends entries before it saves them, so a crash can make it forget what it has sent.
fn unsaved_entries() {
    let run = Run::of(&[(DESIGN, "literal")], "--part 8 --servers 2 --crashes 2 --json");
    assert_eq!(run.json()["verdict"], "proved");
}

/// Its handlers write twice, so a crash inside one can leave the old term, or the new term without the entries.
fn term_saved_first() {
    let run = Run::of(&[(DESIGN, "quiet+SavesTermFirst")], "--part 4 --max-log 2 --max-time 20s --json");
    assert_eq!(run.json()["verdict"], "proved", "{run:?}");
}

fn skipped(trap: &str) {
    let variables = [(DESIGN, "quiet"), (TRAP, trap), (optional::SWITCH, "1")];
    let run = Run::of(&variables, "--part 8 --max-time 1h --json --trace t.json");
    let json = run.json();
    assert!(run.code == 0 && json["left_out"].to_string().contains("leadership transfer"), "{run:?}");
    assert_eq!(json["verdict"], "partly-proved");
    assert!(!run.folder.path().join("t.json").exists());

    let rows = json["systems"].as_array().expect("it is a list");
    assert_eq!(Vec::from_iter(rows.iter().map(|row| &row["verdict"])), ["skipped", "proved"]);
}

fn features() {
    for (option, feature) in [
        ("--snapshot-every 1", "snapshots"),
        ("--read-index", "read-index"),
        ("--pre-vote", "pre-vote"),
        ("--check-quorum", "check-quorum"),
    ] {
        let options = format!("--part 3 --servers 1 --max-term 1 {option}");
        let run = Run::of(&[(DESIGN, "quiet"), (TRAP, "plain")], &options);
        assert!(run.code == 20 && run.text.contains(&format!("it needs {feature} (")), "{run:?}");

        for (design, _) in raft_variants::right() {
            let run = Run::of(&[(DESIGN, design)], &options);
            assert!(run.code == 0 && run.text.starts_with("proved "), "{design}: {run:?}");
        }
    }
}

fn figure_8() {
    let options = "--part 3 --clients 2 --max-term 4 --max-log 1 --json --trace t.json";
    let proved = Run::of(&[(DESIGN, "naive"), (figure3::SWITCH, "1")], options);
    assert!(proved.code == 0 && proved.json()["systems"][0]["method"] == "superset", "{proved:?}");

    let run = Run::of(&[(DESIGN, "naive+CountsOldTerms"), (figure3::SWITCH, "1")], options);
    let trace = TraceFile::load(&run.folder.path().join("t.json")).expect("the trace was saved");
    assert!(run.code == 10 && trace.verdict.name == "leader completeness", "{run:?}");
}

fn searched() {
    for (options, scope) in [
        ("--part 8 --servers 1 --read-index", "however messages are lost"),
        ("--part 3 --servers 2 --check-quorum --max-term 1", "however messages are lost"),
        ("--part 3 --servers 2 --links fifo --max-term 1", "on fifo links"),
        ("--part 3 --servers 1 --lease --max-term 1", "however messages are lost"),
    ] {
        let run = Run::of(&[], options);
        assert!(
            run.code == 0 && run.text.contains("by an exhaustive search") && run.text.contains(scope),
            "{run:?}"
        );
    }

    let run = Run::of(&[(DESIGN, "chooses-timeout")], "--part 2 --servers 2 --links fifo --max-term 1");
    assert!(run.code == 0 && run.text.contains("by an exhaustive search"), "{run:?}");

    let run = Run::of(&[(DESIGN, "quiet+ReadsLocally")], "--part 3 --read-index --max-term 1");
    assert!(run.code == 10 && run.text.starts_with("violated "), "{run:?}");

    let run = Run::of(&[], "--part 8 --servers 1 --read-index --crashes 1");
    assert!(run.code == 20 && run.text.contains("a search covers only a few crashes"), "{run:?}");
}

fn violations() {
    for (design, options, property) in [
        ("naive+VotesAgain", "--part 2", "at most one vote per term"),
        ("quiet+CountsOldTerms", "--part 3", "a leader counts replicas only for entries of its current term"),
        ("naive+LosesVote", "--servers 2", "term, vote and log are persisted"),
        // Only a crash inside a handler shows it.
        (
            "quiet+SavesLate",
            "--part 4 --clients 0",
            "a term increases only by starting an election or by seeing a higher term",
        ),
        // No search gets this deep.
        ("etcd-like+NeverGoesBack", "--part 8 --servers 3", "the newest configuration in the log is used"),
    ] {
        let run = Run::of(&[(DESIGN, design)], &format!("{options} --json --trace t.json"));
        let json = run.json();
        assert!(
            run.code == 10 && json["verdict"] == "violated" && json["violation"]["name"] == property,
            "{run:?}"
        );

        let trace = TraceFile::load(&run.folder.path().join("t.json")).expect("the trace was saved");
        assert!(trace.verdict.name == property && trace.events().count() < 30, "{run:?}");

        // Later systems fail too, beside the one that is reported.
        let last = json["systems"].as_array().and_then(|rows| rows.last()).expect("it has rows");
        assert!(last["verdict"] == "violated" && last["command"] == trace.origin.command.as_str(), "{run:?}");
    }
}

fn unknown() {
    for (options, code, reason) in [
        ("--part 8 --max-term 9 --max-time 100ms", 20, "its time ran out"),
        ("--part 8 --max-term 9 --max-memory 20M", 21, "the memory limit"),
        ("--part 3 --read-index --max-term 9 --max-time 1s", 20, "and a search did not finish"),
    ] {
        let run = Run::of(&[], options);
        assert!(run.code == code && run.text.starts_with("unknown ") && run.text.contains(reason), "{run:?}");
        assert!(!run.text.contains("checked:"), "{run:?}");
    }

    let run =
        Run::of(&[(DESIGN, "quiet"), (TRAP, "panic@1")], "--part 8 --max-term 1 --servers 4 --max-time 3s");
    assert!(run.code == 20 && run.text.starts_with("unknown "), "{run:?}");

    // The search ends, but does not cover any number of crashes.
    let run = Run::of(&[(DESIGN, "quiet"), (TRAP, "panic@1")], &format!("{TINY_CHANGE} --crashes 1"));
    assert!(run.code == 20 && run.text.contains("no execution was found"), "{run:?}");

    let run = Run::of(&[(DESIGN, "quiet"), (TRAP, "flip@1")], &format!("{TINY_CHANGE} --crashes 1"));
    assert!(run.code == 20 && run.text.contains("needs deterministic code"), "{run:?}");

    // This design appends every copy of a request.
    let run = Run::of(&[(DESIGN, "literal")], "--servers 1 --max-term 1 --max-log 1000000 --max-memory 40M");
    assert!(run.code == 21 && run.text.contains("takes many values"), "{run:?}");
}

fn vacuous() {
    // Beside a no-op, the log has no room for both commands, as in a system of part 3's list.
    let run = Run::of(&[(DESIGN, "etcd-like")], "--part 3 --clients 2 --max-term 1 --max-log 2");
    assert_eq!(run.code, 0, "{run:?}");

    for (options, goal) in [
        ("--part 8 --servers 1 --max-log 2", "the voters become {2}"),
        ("--servers 2 --admin RETAIN:1;CHANGE:1,2 --max-term 1 --max-log 2", "the voters become {1,2}"),
        ("--part 2 --max-term 0", "a server is leader"),
    ] {
        let run = Run::of(&[], options);
        assert!(
            run.code == 12 && run.text.contains(&format!("`{goal}`, so this proof says little")),
            "{run:?}"
        );
    }

    let run = Run::of(&[(DESIGN, "quiet"), (TRAP, "panic@1")], "--part 8 --servers 1 --max-log 2");
    assert!(run.code == 12 && run.text.contains("`the voters become {2}`"), "{run:?}");
}

fn refused() {
    for (options, error) in [
        ("", "name a part"),
        ("--part 5", "has no proofs"),
        ("--servers 0", "needs a server"),
        ("--servers 60000", "at most 12 nodes"),
        ("--admin CHANGE:1,2,4", "put `LEARN:4;`"),
        ("--admin LEARN:4;FORGET:4;CHANGE:1,2,4", "put `LEARN:4;`"),
        ("--admin CHANGE:1,2;CHANGE:1,2,3", "put `LEARN:3;`"),
        ("--servers 2 --admin TRANSFER:9", "server9 is never a voter"),
        ("--servers 2 --admin CHANGE:1;TRANSFER:9", "there are 2 servers"),
        ("--admin JOIN:4", "is not a command"),
        ("--part 8 --spare 0", "add it with `--spare`"),
        ("--part 3 --strategy bfs", "unexpected argument"),
    ] {
        let run = Run::of(&[], options);
        assert!(run.code == 64 && run.text.starts_with("error: ") && run.text.contains(error), "{run:?}");
    }
}
