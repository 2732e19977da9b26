//! A user's names are shown as written, even those that have a title in the course.

use std::thread;

use everyorder::trace::TraceFile;
use everyorder::trace::file::Stage;
use everyorder::trace::titles::{stage_title, title};
use everyorder::{Check, Options, Predicate};
use tempfile::{TempDir, tempdir};

use crate::commands::output;
use crate::namesake::{INVARIANT, PROTOCOL, alarm, is_silent};

#[track_caller]
fn run(dir: &TempDir, line: &str, expected: i32) -> String {
    let (code, text) = output(dir, line);
    assert_eq!(code, expected, "{line}\n{text}");
    text
}

/// Also fails for a name without a title, which would test nothing.
#[track_caller]
fn assert_as_written(name: &str, text: &str) {
    assert!(text.contains(name) && !text.contains(&*title(name)), "{text}");
}

#[test]
fn an_invariant_in_a_report_and_in_a_panic() {
    let check = || Check::new(alarm().invariant(is_silent(INVARIANT))).verbose();
    assert_as_written(INVARIANT, &check().run().to_string());

    let panic = thread::spawn(move || check().assert_violates("another")).join().unwrap_err();
    assert_as_written(INVARIANT, panic.downcast_ref::<String>().unwrap());

    check().assert_violates(INVARIANT);
    // A user may have copied the title from the report of an earlier release.
    check().assert_violates(&title(INVARIANT));
}

#[test]
fn a_missed_goal_that_fits_a_pattern() {
    let name = "the cache has forgotten a slot";
    let report = Check::new(alarm().goal(Predicate::holds(name, |_| false))).run();
    assert_as_written(name, &report.to_string());
}

#[test]
fn a_lab_keeps_its_titles_beside_a_protocol_of_the_same_name() {
    let of_lab = thread::spawn(|| {
        let never = Predicate::holds(INVARIANT, |_| false);
        let check = Check::of(&raft::Raft, Options::default());
        check.configure(|settings| settings.invariants.push(never)).run()
    });
    // Outside a test's own thread, a trace has no command that tells the two apart.
    let of_user = thread::spawn(|| Check::of(&PROTOCOL, Options::default()).run());

    let dir = tempdir().unwrap();
    let texts = |report: everyorder::Report| {
        std::fs::copy(&report.traces[0], dir.path().join("found.json")).unwrap();
        [report.to_string(), run(&dir, "everyorder show found.json", 0)]
    };
    for text in texts(of_lab.join().unwrap()) {
        assert!(text.contains(&*title(INVARIANT)) && !text.contains(INVARIANT), "{text}");
    }
    for text in texts(of_user.join().unwrap()) {
        assert_as_written(INVARIANT, &text);
    }
}

#[test]
fn the_commands_the_viewer_and_the_exports() {
    let dir = tempdir().unwrap();
    let lines = [
        ("namesake search --verbose --trace found.json", 10),
        ("namesake search --keep-going", 10),
        ("namesake replay found.json --check", 10),
        ("namesake replay found.json --plain -c why;tree", 0),
        ("everyorder show found.json --plain -c why;tree", 0),
        ("everyorder export found.json --to html", 0),
        ("everyorder export found.json --to html --anonymous", 0),
        ("everyorder export found.json --to svg", 0),
        ("everyorder export found.json --to screen", 0),
        ("everyorder export found.json --to text", 0),
    ];
    for (line, code) in lines {
        assert_as_written(INVARIANT, &run(&dir, line, code));
    }
}

#[test]
fn a_stage_of_a_trace() {
    let name = "the alarm stands";
    let report = Check::of(&PROTOCOL, Options::default()).run();
    let mut trace = TraceFile::load(&report.traces[0]).unwrap();
    trace.set_stages(&[Stage::new(0, name), Stage::new(1, "it rings")]);
    let dir = tempdir().unwrap();
    trace.save(&dir.path().join("staged.json")).unwrap();

    let page = run(&dir, "everyorder export staged.json --to html", 0);
    assert!(page.contains(name) && !page.contains(&*stage_title(name)), "{page}");
}
