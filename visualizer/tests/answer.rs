//! Every view of a failure opens on its explanation. The trace is that of `t19` of Raft's part 3, with the README's bug.

use std::{env, fs};

use trace::{Model, TraceFile};
use visualizer::export::{Cut, Format, export};
use visualizer::screenshot;
use visualizer::session::Session;

const CAUSE: &str = "server3 voted for server1, whose log was behind its own";
const PLACE: &str = "labs/raft/src/server/election.rs:";

fn raft() -> TraceFile {
    TraceFile::parse("raft.json".as_ref(), include_bytes!("raft.json")).expect("it is a trace")
}

fn screen(width: u16, height: u16, keys: &[&str]) -> String {
    screenshot(Session::new(Model::whole(raft()), Some("part3-t19.json".into())), width, height, keys)
}

#[test]
fn a_small_terminal_has_the_cause_the_line_the_diagram_and_the_picture() {
    insta::assert_snapshot!(screen(80, 24, &[]));
}

#[test]
fn the_picture_follows_the_step_into_an_earlier_stage() {
    assert!(raft().history.len() > 9);
    let shown = screen(100, 30, &["9", "g"]);
    let row = shown.lines().find(|line| line.starts_with(" > server2")).unwrap_or_else(|| panic!("{shown}"));
    assert!(shown.contains("after event 9") && shown.contains(CAUSE) && row.contains("leader*"), "{shown}");
}

#[test]
fn exports_for_readers_have_the_explanation_unless_they_are_an_exercise() {
    for format in [Format::Html, Format::Text] {
        let exported = |cut: Cut| export(&Model::whole(cut.apply(raft()).unwrap()), "t", format).unwrap();
        let whole = exported(Cut { anonymous: true, ..Cut::default() });
        for part in [CAUSE, PLACE, "before event 16", "17 steps"] {
            assert!(whole.contains(part), "{format:?}: {part}");
        }
        for cut in [Cut { hide_reason: true, ..Cut::default() }, Cut { until: Some(16), ..Cut::default() }] {
            assert!(!exported(cut).contains("was behind its own"), "{format:?}: {cut:?}");
        }
    }
    let json = export(
        &Model::new(Cut { hide_reason: true, ..Cut::default() }.apply(raft()).unwrap()),
        "t",
        Format::Json,
    );
    assert!(!json.unwrap().contains("was behind its own"));
}

/// The picture in the README of the repository.
#[test]
fn the_picture_of_the_viewer_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/screen.svg");
    let today = export(&Model::whole(raft()), "part3-t19.json", Format::Screen).unwrap();
    if env::var_os("UPDATE_SCREEN").is_some() {
        fs::write(path, &today).unwrap();
    }
    assert!(
        fs::read_to_string(path).is_ok_and(|committed| committed == today),
        "visualizer/screen.svg is not what the viewer shows today. Run this test with UPDATE_SCREEN=1, and look at the picture"
    );
}
