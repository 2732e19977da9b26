//! Every view of a failure opens on its explanation, and tells its story. The traces are those of `t19` of Raft's part 3, with a wrong
//! comparison of logs, and of `t20` of part 8, with the README's bug.

use std::collections::BTreeSet;
use std::{env, fs};

use trace::model::picture::Room;
use trace::{Model, TraceFile};
use visualizer::export::{Cut, Format, export};
use visualizer::screenshot;
use visualizer::session::Session;

const CAUSE: &str = "server3 voted for server1, whose log was behind its own";
const PLACE: &str = "labs/raft/src/server/election.rs:";

fn raft() -> TraceFile {
    TraceFile::parse("raft.json".as_ref(), include_bytes!("raft.json")).expect("it is a trace")
}

fn joint() -> Model {
    Model::whole(
        TraceFile::parse("joint.json".as_ref(), include_bytes!("joint.json")).expect("it is a trace"),
    )
}

fn screen(width: u16, height: u16, keys: &[&str]) -> String {
    screenshot(Session::new(Model::whole(raft()), Some("part3-t19.json".into())), width, height, keys)
}

#[test]
fn a_small_terminal_has_the_cause_the_diagram_and_the_picture() {
    insta::assert_snapshot!(screen(80, 24, &[]));
}

#[test]
fn the_picture_follows_the_step_into_an_earlier_stage() {
    assert!(raft().history.len() > 9);
    let shown = screen(100, 30, &["g", "9", "Enter"]);
    let row = shown.lines().find(|line| line.starts_with("> s2")).unwrap_or_else(|| panic!("{shown}"));
    assert!(shown.contains("step 9 of") && shown.contains(CAUSE) && row.contains("leader*"), "{shown}");
}

#[test]
fn a_commit_is_counted_in_the_configuration_that_decided_it() {
    insta::assert_snapshot!(screenshot(Session::new(joint(), Some("part8-t20.json".into())), 80, 24, &[]));
}

#[test]
fn a_step_is_labelled_by_what_it_means() {
    let model = joint();
    insta::assert_snapshot!(Vec::from_iter((1..=model.len()).map(|step| model.label(step, 70))).join("\n"));
}

/// The counts of voters at each step of the trace of part 8, with other names in its messages.
fn counts(names: &[(&str, &str)]) -> Vec<String> {
    let rename =
        |text: String, (old, new): &(&str, &str)| text.replace(&format!("{old:?}"), &format!("{new:?}"));
    let text = names.iter().fold(include_str!("joint.json").to_owned(), rename);
    let model =
        Model::whole(TraceFile::parse("joint.json".as_ref(), text.as_bytes()).expect("it is a trace"));

    let sums = |step| {
        let lines = model.picture(step, Room { width: 120, nodes: 5 });
        lines[lines.len() - 2].text()
    };
    (1..=model.len()).map(sums).collect()
}

#[test]
fn other_names_give_the_same_counts_or_none() {
    let usual = counts(&[]);
    assert!(usual.last().unwrap().contains("1 of 3 ✗"), "{usual:?}");
    assert_eq!(counts(&[("AppendEntriesReply", "ReplicationAck"), ("success", "matches")]), usual);
    assert_eq!(counts(&[("success", "ack")]), usual);

    for (odd, usual) in counts(&[("success", "flag"), ("next_index", "number")]).iter().zip(&usual) {
        assert!(odd == usual || odd.contains('?'), "{odd}\n{usual}");
    }
}

#[test]
fn the_table_stands_still() {
    for (model, width) in
        [60, 80, 120].into_iter().flat_map(|width| [(joint(), width), (Model::whole(raft()), width)])
    {
        // The names of the sets of voters change, but begin at one place.
        let shape = |step: usize| {
            let lines = model.picture(step, Room { width, nodes: 5 });
            let heading = lines[0].text();
            let end = ["voters {", "old {"].iter().find_map(|name| heading.find(name));
            (heading[..end.unwrap_or(heading.len())].trim_end().to_owned(), end, lines.len())
        };
        let shapes = Vec::from_iter((0..=model.len()).map(shape));
        assert!(shapes.iter().all(|(_, _, height)| *height == shapes[0].2));
        assert!(BTreeSet::from_iter(shapes.iter().filter_map(|(_, end, _)| *end)).len() <= 1, "{shapes:?}");
        // Where not all entries fit, the table shows the last ones.
        assert!(width < 80 || shapes.iter().all(|(heading, ..)| *heading == shapes[0].0), "{shapes:?}");
    }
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
    let today = export(&joint(), "part8-t20.json", Format::Screen).unwrap();
    if env::var_os("UPDATE_SCREEN").is_some() {
        fs::write(path, &today).unwrap();
    }
    assert!(
        fs::read_to_string(path).is_ok_and(|committed| committed == today),
        "visualizer/screen.svg is not what the viewer shows today. Run this test with UPDATE_SCREEN=1, and look at the picture"
    );
}
