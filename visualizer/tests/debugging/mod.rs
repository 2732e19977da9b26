//! From a failing test to its line of code: the failure block, `replay`, the source pane and a real gdb.

#![cfg(test)]

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;
use trace::TraceFile;
use trace::file::TestOrigin;

const SOURCE: &str = include_str!("../programs/failing_suite.rs");

/// Runs a command in the repository, whose source files traces name.
fn output(command: &mut Command) -> (i32, String) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let output = command.current_dir(root).env_remove("COLUMNS").stdin(Stdio::null()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn viewer() -> Command {
    Command::new(env!("CARGO_BIN_EXE_viewer-for-tests"))
}

fn suite() -> PathBuf {
    super::programs::hostile_lab().with_file_name("failing")
}

/// The `file:line` of some code in the suite.
fn place(code: &str) -> String {
    let line = SOURCE.lines().position(|line| line.contains(code)).unwrap() + 1;
    format!("visualizer/tests/programs/failing_suite.rs:{line}")
}

#[track_caller]
fn has_once(text: &str, parts: &[&str]) {
    for part in parts {
        assert_eq!(text.matches(part).count(), 1, "`{part}` in\n{text}");
    }
}

struct Failure {
    block: String,
    trace: PathBuf,
    _out: TempDir,
}

impl Failure {
    fn of(test: &str) -> Self {
        let out = tempfile::tempdir().unwrap();
        let (code, block) = output(
            Command::new(suite()).arg(test).env("TESTKIT_OUT", out.path()).env("TESTKIT_FAILURES", "off"),
        );
        assert_eq!(code, 101, "{block}");
        Self { block, trace: out.path().join(format!("traces/failing-{test}.json")), _out: out }
    }

    fn replay(&self, args: &[&str]) -> Command {
        let mut command = viewer();
        command.env("LAB_DRIVER", suite()).arg("replay").arg(&self.trace).args(args);
        command
    }
}

#[test]
fn traces_of_stages_runs_and_scripts_fail_until_the_bug_is_fixed() {
    for test in ["t01", "t02", "t03"] {
        let failure = Failure::of(test);
        let (code, text) = output(&mut failure.replay(&["--check"]));
        has_once(&text, &["every step does what was recorded", "still fails: "]);
        let (fixed, text) = output(failure.replay(&[]).env("FIXED", "1"));
        has_once(&text, &["the first difference is at step", "no longer fails: the test passes"]);
        assert_eq!((code, fixed), (10, 0), "{test}");
    }
}

#[test]
fn a_failing_branch_exits_with_10_if_its_stage_allows_it() {
    let failure = Failure::of("t06");
    let branch = failure.trace.with_file_name("branch.json");
    for (events, expected) in [
        ("crash server3; deliver m1", 10),
        ("crash server4; deliver m1", 20),
        ("crash server3; crash server2; deliver m1", 20),
        ("crash server3; restart server3; deliver m1", 20),
        ("fire t1; deliver m1", 20),
        ("drop x1; show-delivered; deliver m1", 20),
    ] {
        let script = format!("go 3; {events}; save {}", branch.display());
        let (_, session) = output(&mut failure.replay(&["--plain", "-c", &script]));
        assert!(session.contains("saved as") && !session.contains("error:"), "{session}");

        let (code, text) =
            output(viewer().env("LAB_DRIVER", suite()).arg("replay").arg(&branch).arg("--check"));
        assert_eq!(code, expected, "{events}: {session}{text}");
    }
}

#[test]
fn a_block_has_the_prints_and_the_places_of_its_events() {
    let block = Failure::of("t01").block;
    let handler = format!("handler of event 3: {}, in on_message", place("fn on_message"));
    has_once(&block, &["adding to", "| adding to 1\n", "] self.total = 2\n", &handler]);
    assert!(!block.contains("-->"), "without counters, only the handler is named: {block}");

    let panic = format!("--> {}, in add", place("assert!"));
    has_once(&Failure::of("t03").block, &["| adding to 3\n", "too\n       many", "^ event 8 panics", &panic]);
}

#[test]
fn the_viewer_branches_and_searches_from_an_earlier_stage() {
    let commands = "source; search violation; source 2";
    let (code, text) = output(&mut Failure::of("t01").replay(&["--step", "1", "--plain", "-c", commands]));
    assert_eq!(code, 0, "{text}");
    let sends = [
        format!("{}: on_timer sends Add", place("ctx.broadcast")),
        format!("{}: add sends Total", place("ctx.send")),
    ];
    has_once(&text, &[&sends[0], &sends[1], "branch main.1", "invariant false: at most one"]);
    assert!(text.lines().any(|line| line.starts_with('>') && line.contains("ctx.send")), "{text}");
}

#[test]
fn a_script_lists_the_messages_that_it_could_have_meant() {
    let failure = Failure::of("t04");
    has_once(&failure.block, &["no message from client1 to server1 matches `Pang`; pending: Ping"]);
    assert!(failure.trace.is_file());
}

#[test]
fn a_time_out_names_its_stage() {
    has_once(
        &Failure::of("t05").block,
        &["stage 1, titled \"the scripted events\"", "although no handler hung"],
    );
}

#[test]
fn gdb_stops_in_one_call_of_the_handler() {
    if Command::new("gdb").arg("--version").output().is_err() {
        return super::tools::missing("gdb", "gdb_stops_in_one_call_of_the_handler");
    }
    // The same system as in the lab's own tests, which `debug` then has to build.
    let Failure { trace, .. } = &Failure::of("t04");
    let mut file = TraceFile::load(trace).unwrap();
    let (suite, name) = ("my_pingpong".to_owned(), "t01_search_duplicate".to_owned());
    file.set_test(file.test().map(|test| TestOrigin { suite, name, ..test }));
    file.origin.lab = "pingpong".to_owned();
    file.save(trace).unwrap();
    let commands = ["p *self", "p message", "break", "continue"].map(|command| format!("--ex={command}"));
    let (code, text) = output(
        viewer()
            .arg("debug")
            .arg(trace)
            .args(["--step", "3", "--debugger", "gdb", "--", "--batch"])
            .args(commands),
    );
    assert_eq!(code, 0, "{text}");
    has_once(&text, &["$1 = pingpong::client::PingClient {", "The handler has returned."]);
    // The first pong has arrived, so this is not the first call.
    let (node, message) = text.split_once("$2 = ").unwrap();
    assert!(
        node.lines().any(|line| line.contains("pong: ") && line.contains("Some("))
            && message.contains("Pong"),
        "{text}"
    );
}
