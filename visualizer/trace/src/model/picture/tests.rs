//! Tests of the picture.

use framework::testing::picture::{Cell, Row};

use super::*;
use crate::file::Column;
use crate::{TraceFile, sample};

const ROOM: Room = Room { width: 80, nodes: 9 };

fn text(lines: &[Line]) -> String {
    lines.iter().map(Line::text).collect::<Vec<_>>().join("\n")
}

/// The trace of a violation in which every node has this row from the start.
fn with_rows(row: impl Fn(u64) -> Row) -> TraceFile {
    let mut file = sample::violated();
    let start: Vec<_> = (1..=3).map(|node| Column::all_of(&row(node))).collect();
    let steps = file.events().map(|event| start[file.node(file.node_of(event)).unwrap()].clone()).collect();
    let mut pictures = Pictures::default();
    (pictures.start, pictures.steps) = (start, steps);
    file.set_pictures(Some(&pictures));
    file
}

#[test]
fn a_change_is_marked_without_colours() {
    let model = Model::whole(sample::explained());
    insta::assert_snapshot!(
        [text(&model.picture_after(3, ROOM)), text(&model.picture_before(3, ROOM))].join("\n\n")
    );
}

#[test]
fn cells_line_up_by_number_and_the_last_ones_are_kept() {
    let log = |node: u64| (node..=10 * node).map(|index| Cell::at(index, index / 8).hue(index / 8));
    let model = Model::new(with_rows(|node| Row::new().text("empty", "").cells("log", log(node))));
    let lines = model.picture_after(0, Room { width: 72, ..ROOM });
    insta::assert_snapshot!(text(&lines));
    let hues = lines.iter().flat_map(Line::hued).filter_map(|(span, hue)| Some((span.text.as_str(), hue?)));
    assert_eq!(std::collections::BTreeSet::from_iter(hues), [("[2]", 2), ("[3]", 3)].into());
}

#[test]
fn without_a_picture_the_fields_that_change_are_shown() {
    let mut file = sample::demo();
    file.set_pictures(None);
    let model = Model::new(file);
    insta::assert_snapshot!(text(&model.picture(model.len(), Room { width: 100, ..ROOM })));
}

#[test]
fn a_node_that_crashes_shows_its_disk() {
    let model = Model::new(sample::crashed());
    let crash = (1..=model.len()).find(|step| !model.state(0, *step).up).unwrap();
    insta::assert_snapshot!([crash - 1, crash].map(|step| text(&model.picture(step, ROOM))).join("\n\n"));
    assert!(text(&model.picture_before(crash, ROOM)).contains("down; on disk: "));
}

#[test]
fn it_fits_any_room_and_has_the_node_that_acts() {
    for file in [sample::explained(), sample::demo(), sample::double_vote()] {
        let model = Model::whole(file);
        for (width, nodes, step) in (0..90).map(|width| (width, width % 3, width % (model.len() + 1))) {
            let lines = model.picture_before(step, Room { width, nodes });
            assert!(lines.iter().all(|line| line.width() <= width), "{}", text(&lines));
            let acts = |lines: &[Line]| lines.iter().any(|line| line.text().starts_with("> "));
            assert!(width < 20 || acts(&lines) == acts(&model.picture(step, ROOM)), "{}", text(&lines));
        }
    }
}

#[test]
fn a_malformed_picture_counts_as_missing_and_a_short_one_is_filled() {
    let plain = Model::new(sample::violated());
    let file = sample::with_field(plain.file(), "picture", serde_json::json!({ "rows": 7 }));
    assert_eq!(Model::new(file.clone()).picture(2, ROOM), plain.picture(2, ROOM));
    let rows = serde_json::json!([[{ "name": "a\u{1b}", "text": "b\n" }]]);
    let file = sample::with_field(
        &file,
        "picture",
        serde_json::json!({ "legend": "", "rows": rows, "start": [0, 9], "steps": [] }),
    );
    assert_eq!(text(&Model::new(file).picture_after(0, ROOM)), "at the start  a\\u{1b}\n  server1     b\\n");
}

#[test]
fn at_any_width_no_text_is_cut_and_the_named_cell_is_shown() {
    let voters = "{1,2,3}→{3,4,5}";
    let mut file = with_rows(|node| {
        let log = (1..=10 + node).map(|index| Cell::at(index, if index == 4 { "1J" } else { "1" }));
        Row::new().text("role", "follower").cells("log", log).text("voters", voters)
    });
    file.verdict.reason = "server1 committed index 4, too early".to_owned();
    let model = Model::new(file);

    for width in 40..110 {
        let table = text(&model.picture_after(0, Room { width, ..ROOM }));
        assert!(table.contains(voters) && !table.replace(voters, "").contains('{'), "{table}");
        assert_eq!(table.matches("[1J]").count(), 3, "{table}");
    }
    insta::assert_snapshot!(
        [56, 72].map(|width| text(&model.picture_after(0, Room { width, ..ROOM }))).join("\n\n")
    );
}

#[test]
fn a_replica_has_its_own_row_only_if_it_differs_from_its_group() {
    let table = |view: fn(u64) -> u64| {
        let leader = |node| if node == 3 { "yes" } else { "" };
        let file = with_rows(|node| Row::new().text("view", view(node)).text("leader", leader(node)));
        let file = sample::with_field(&file, "layers", serde_json::json!(sample::layered().layers()));
        Vec::from_iter(text(&Model::new(file).picture_after(0, ROOM)).split_whitespace()).join(" ")
    };
    assert_eq!(table(|_| 7), "at the start view leader server1 7 clients 7 client2");
    assert_eq!(table(|node| node), "at the start view leader server1 1 clients 3 client2 client1 2");
}

#[test]
fn the_end_of_a_stall_belongs_to_one_path() {
    let mut file = with_rows(|_| Row::new().text("view", 1));
    let row = Column::all_of(&Row::new().text("view", 9)).to_vec();
    file.set_ending(Some(Ending { rows: vec![Some(row), None, Some(Vec::new())], ..Ending::default() }));

    let table = text(&Model::new(file.clone()).picture_at_end(&file.ending().unwrap(), ROOM));
    assert_eq!(Vec::from_iter(table.split_whitespace()).join(" "), "at the end view client1 down server1 9");

    file.steps.pop();
    assert_eq!(file.ending(), None);
}

#[test]
fn the_table_of_a_viewer_has_the_same_headings_and_height_at_every_step() {
    let mut bare = sample::demo();
    bare.set_pictures(None);
    for file in [
        sample::explained(),
        sample::demo(),
        sample::double_vote(),
        sample::crashed(),
        sample::layered(),
        bare,
    ] {
        let model = Model::whole(file);
        let shape = |step: usize| {
            let lines = model.picture(step, ROOM);
            (lines.first().map(Line::text), lines.len())
        };
        assert!(shape(0).1 > 1);
        assert!((1..=model.len()).all(|step| shape(step) == shape(0)), "{}", text(&model.picture(0, ROOM)));
    }
}
