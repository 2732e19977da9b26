//! Screens at many sizes, walks through the viewer, and the way to the cause of the demo's bug.

use std::collections::BTreeMap;

use crossterm::event::{KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use trace::TraceFile;
use trace::model::Model;
use trace::sample;
use trace::text::Explanation;

use super::app::{App, Effect};
use super::{Options, Theme, draw};
use crate::session::Session;
use crate::session::action::{Panel, TABLE};

const PLAIN: Options = Options { theme: Theme::Mono, ascii: false, mouse: true, dslabs_keys: false };

fn app(file: TraceFile, options: Options) -> App {
    App::new(Session::new(Model::new(file), Some("traces/demo.json".into())), options)
}

fn buffer(app: &mut App, width: u16, height: u16) -> Buffer {
    let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
    terminal.draw(|frame| draw::draw(app, frame)).unwrap();
    terminal.backend().buffer().clone()
}

/// The text on the screen, without the spaces at the ends of lines.
fn screen(app: &mut App, width: u16, height: u16) -> String {
    let buffer = buffer(app, width, height);
    let lines = (0..height).map(|y| {
        let line: String = (0..width).map(|x| buffer[(x, y)].symbol()).collect();
        format!("{}\n", line.trim_end())
    });
    lines.collect()
}

/// The styles on the screen, a letter for each, with what the letters mean.
fn styles(app: &mut App, width: u16, height: u16) -> String {
    let buffer = buffer(app, width, height);
    let mut letters: BTreeMap<String, char> = BTreeMap::new();
    let mut legend = Vec::new();
    let mut text = String::new();
    for y in 0..height {
        let line: String = (0..width)
            .map(|x| {
                let style = buffer[(x, y)].style();
                let name = format!("{:?} {:?}", style.fg.unwrap_or_default(), style.add_modifier);
                if style.add_modifier.is_empty() && name.starts_with("Reset") {
                    return ' ';
                }
                let next = char::from(b'a' + u8::try_from(letters.len()).unwrap());
                *letters.entry(name.clone()).or_insert_with(|| {
                    legend.push(format!("{next} {name}"));
                    next
                })
            })
            .collect();
        text.push_str(line.trim_end());
        text.push('\n');
    }
    format!("{text}{}", legend.join("\n"))
}

fn press(app: &mut App, keys: &str) {
    for key in keys.split_whitespace() {
        app.press(key);
    }
}

fn type_in(app: &mut App, text: &str) {
    for c in text.chars() {
        let key = if c == ' ' { "Space".to_owned() } else { c.to_string() };
        app.press(&key);
    }
    app.press("Enter");
}

#[test]
fn screens_at_every_size() {
    for (width, height) in [(60, 15), (80, 24), (84, 50), (120, 40), (200, 60)] {
        let mut app = app(sample::demo(), PLAIN);
        insta::assert_snapshot!(format!("demo_{width}x{height}"), screen(&mut app, width, height));
    }
    let mut app = app(sample::demo(), PLAIN);
    insta::assert_snapshot!(screen(&mut app, 28, 6), @"
    terminal too small: 28x6, ne
    ");
}

#[test]
fn every_panel() {
    for panel in Panel::ALL {
        let mut app = app(sample::demo(), PLAIN);
        press(&mut app, &format!("g 9 Enter {}", panel.number()));
        insta::assert_snapshot!(format!("panel_{}", panel.name().to_lowercase()), screen(&mut app, 80, 24));
    }
}

#[test]
fn every_sample_trace() {
    let samples = [
        ("violated", sample::violated()),
        ("staged", sample::staged()),
        ("panicked", sample::panicked()),
        ("crashed", sample::crashed()),
    ];
    for (name, file) in samples {
        let mut app = app(file, PLAIN);
        press(&mut app, "4");
        insta::assert_snapshot!(format!("sample_{name}"), screen(&mut app, 100, 30));
    }
}

#[test]
fn colours_and_their_absence() {
    for (name, theme) in Theme::ALL {
        let mut app = app(sample::demo(), Options { theme, ..PLAIN });
        press(&mut app, "c");
        insta::assert_snapshot!(format!("styles_{name}"), styles(&mut app, 80, 24));
    }
    for (width, height) in [(60, 15), (120, 40), (200, 60)] {
        let mut app = app(sample::demo(), Options { theme: Theme::Ansi, ..PLAIN });
        insta::assert_snapshot!(format!("styles_ansi_{width}x{height}"), styles(&mut app, width, height));
    }
    // The theme without colours uses none.
    let mut app = app(sample::demo(), PLAIN);
    let buffer = buffer(&mut app, 120, 40);
    assert!(buffer.content.iter().all(|cell| cell.fg == ratatui::style::Color::Reset));
    assert!(buffer.content.iter().all(|cell| cell.bg == ratatui::style::Color::Reset));
}

#[test]
fn ascii_is_ascii() {
    for (width, height) in [(60, 15), (80, 24), (120, 40), (200, 60)] {
        let mut app = app(sample::demo(), Options { ascii: true, ..PLAIN });
        for keys in ["", "Z", "Z", "4", "3", "5", "?"] {
            press(&mut app, keys);
            let text = screen(&mut app, width, height);
            let strange: String = text.chars().filter(|c| !c.is_ascii()).collect();
            assert_eq!(strange, "", "{keys} at {width}x{height}:\n{text}");
        }
    }
    let mut app = app(sample::demo(), Options { ascii: true, ..PLAIN });
    insta::assert_snapshot!(screen(&mut app, 80, 24));
}

#[test]
fn help_search_filter_lanes_overview_and_prompt() {
    let shown = |keys: &str, text: Option<&str>| {
        let mut app = app(sample::demo(), PLAIN);
        press(&mut app, keys);
        if let Some(text) = text {
            type_in(&mut app, text);
        }
        screen(&mut app, 80, 24)
    };
    insta::assert_snapshot!("help", shown("?", None));
    insta::assert_snapshot!("found", shown("/", Some("type:Accept")));
    insta::assert_snapshot!("filtered", shown("f", Some("node:acceptor2")));
    insta::assert_snapshot!("lanes", shown("Z z", None));
    insta::assert_snapshot!("overview", shown("Z Z z", None));
    insta::assert_snapshot!("prompt", shown("/ t y p", None));
    insta::assert_snapshot!("compared", shown("=", None));
    insta::assert_snapshot!("mistake", shown(":", Some("deliver 3")));
}

/// The demo's bug is an acceptor that promises number 2 and then accepts number 1. The labels of two steps say so.
#[test]
fn the_cause_of_the_demo_is_on_one_screen() {
    let mut app = app(sample::demo(), PLAIN);
    press(&mut app, "g 9 Enter");
    let text = screen(&mut app, 80, 24);
    let row = |number: &str| {
        text.lines().find(|line| line.trim_start_matches([' ', '>']).starts_with(number)).unwrap_or_default()
    };
    assert!(row("8 ").contains("promised: 2") && row("9 ").contains("accepted: A with number 1"), "{text}");
}

#[test]
fn the_explanation_is_the_printed_one_and_scrolls_to_its_end() {
    let model = Model::whole(sample::explained());
    let printed = Explanation::of(&model).unwrap().lines(Some(&model), 80);
    let mut app = App::new(Session::new(model, None), PLAIN);
    press(&mut app, "4");

    let mut seen = String::new();
    for _ in 0..printed.len() {
        seen += &screen(&mut app, 80, 10);
        press(&mut app, "Down");
    }
    assert!(printed.len() > 8);
    for line in printed {
        assert!(seen.contains(line.text().trim_end()), "{}", line.text());
    }
}

#[test]
fn a_digit_opens_a_panel_and_space_steps() {
    let mut app = app(sample::demo(), PLAIN);
    press(&mut app, "g 1 2 Enter");
    assert_eq!((app.session.step(), app.session.cursor.panel), (12, Panel::Trace));
    press(&mut app, "4 2 Space");
    assert_eq!((app.session.step(), app.session.cursor.panel), (13, Panel::State));
    press(&mut app, "Esc g Enter");
    assert_eq!((app.session.step(), app.session.cursor.panel), (0, Panel::Trace));
    press(&mut app, "Ctrl-o");
    assert_eq!(app.session.step(), 13);
    type_in_command(&mut app, "compare 9");
    type_in_command(&mut app, "4");
    assert_eq!((app.session.step(), app.session.base_step()), (4, 9));
}

fn type_in_command(app: &mut App, text: &str) {
    app.press(":");
    type_in(app, text);
}

#[test]
fn leaving_unsaved_notes_asks_first() {
    let mut app = app(sample::demo(), PLAIN);
    press(&mut app, "a");
    type_in(&mut app, "look here");
    press(&mut app, "q");
    assert!(!app.is_ended());
    press(&mut app, ". q");
    assert!(!app.is_ended(), "doing something else takes it back");
    press(&mut app, "q");
    assert!(app.is_ended());
}

/// An empty answer takes the notes of a step away, and ends a search and a filter.
#[test]
fn an_empty_answer_clears() {
    let mut app = app(sample::demo(), PLAIN);
    app.session.notebook.author = "ta".to_owned();
    for (key, text) in [("a", "look here"), ("/", "type:Accept"), ("f", "node:acceptor2")] {
        press(&mut app, key);
        type_in(&mut app, text);
    }
    let file = app.session.model().file();
    assert_eq!((file.notes.len(), file.notes[0].by.as_str()), (1, "ta"));
    assert!(app.session.query().is_some() && app.session.filter().is_some());
    app.session.move_to(file.notes[0].step);
    press(&mut app, "a Enter / Enter f Enter");
    assert_eq!(app.session.model().file().notes, []);
    assert!(app.session.query().is_none() && app.session.filter().is_none() && app.prompt.is_none());
    press(&mut app, "S");
    assert!(app.message.as_ref().unwrap().1, "a saved trace cannot be searched on");
}

/// Watched expressions are saved with the trace, and watched again when it is opened.
#[test]
fn watches_are_kept_with_notes() {
    let mut app = app(sample::demo(), PLAIN);
    press(&mut app, "+");
    type_in(&mut app, "max(acceptor*.prepared)");
    press(&mut app, "q");
    assert_eq!(
        app.message.as_ref().unwrap().0,
        "notes, bookmarks and watches are not saved: Ctrl-s saves, `q` again leaves without"
    );
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("watch.json");
    type_in_command(&mut app, &format!("save {}", path.display()));
    let again = TraceFile::load(&path).unwrap();
    let mut app = super::tests::app(again, PLAIN);
    press(&mut app, "6");
    let text = screen(&mut app, 80, 24);
    // The value is never cut.
    assert!(text.contains("1 max(acceptor*.prepared)  2 ") && text.contains("since 8"), "{text}");
}

/// Changed fields are written out on the smallest screens, too.
#[test]
fn changed_fields_are_never_cut() {
    let mut app = app(sample::double_vote(), PLAIN);
    press(&mut app, "2 k k");
    for (width, height) in [(80, 24), (60, 15), (60, 24)] {
        press(&mut app, "1 . . , , g 4 Enter 2");
        let text = screen(&mut app, width, height);
        let words: String = text.split(|c: char| c.is_whitespace() || "│┃".contains(c)).collect();
        assert!(words.contains("server2") && words.contains("Some(server1)"), "{width}x{height}\n{text}");
    }
    let mut app = super::tests::app(sample::demo(), PLAIN);
    press(&mut app, "2");
    let text = screen(&mut app, 60, 15);
    assert!(
        text.contains("accept_acks") && text.contains("decision"),
        "it begins where something changed:\n{text}"
    );
    assert!(text.contains(" more: PageDown"), "{text}");
}

#[test]
fn steps_and_fields_are_copied_and_printed() {
    let mut app = app(sample::demo(), PLAIN);
    screen(&mut app, 80, 24);
    press(&mut app, "g 9 Enter L");
    assert_eq!(app.effects(), [Effect::Copy("cargo lab show traces/demo.json --step 9".to_owned())]);
    press(&mut app, "2 j j j p V");
    let copied = app.effects();
    assert_eq!(copied, [Effect::Copy("acceptor2.prepared".to_owned()), Effect::Copy("Some(2)".to_owned())]);
    press(&mut app, "Y F2 Ctrl-l Ctrl-z");
    assert_eq!(app.effects(), [Effect::Mouse(false), Effect::Redraw, Effect::Suspend]);
    let printed = app.printed();
    assert!(printed[0].starts_with("step 9 of 18: acceptor2 receives Accept"), "{printed:?}");
}

#[test]
fn clicks_select_steps_rows_and_panels() {
    let mut app = app(sample::demo(), PLAIN);
    let text = screen(&mut app, 80, 24);
    let click = |app: &mut App, column: u16, row: u16, kind: MouseEventKind| {
        app.mouse(&MouseEvent { kind, column, row, modifiers: KeyModifiers::NONE });
        screen(app, 80, 24)
    };
    let down = MouseEventKind::Down(MouseButton::Left);
    let row = text.lines().position(|line| line.contains(" 15 14")).unwrap();
    click(&mut app, 10, u16::try_from(row).unwrap(), down);
    assert_eq!(app.session.step(), 15);
    press(&mut app, "Enter");
    let text = screen(&mut app, 80, 24);
    let (row, line) = text.lines().enumerate().find(|(_, line)| line.contains("2 State")).unwrap();
    let column = line.split("2 State").next().unwrap().chars().count();
    click(&mut app, u16::try_from(column).unwrap(), u16::try_from(row).unwrap(), down);
    assert_eq!(app.session.cursor.panel, Panel::State);

    press(&mut app, "5");
    let row = screen(&mut app, 80, 24).lines().position(|line| line.contains("step 14")).unwrap();
    click(&mut app, 20, u16::try_from(row).unwrap(), down);
    assert_eq!(app.session.step(), 14);
    press(&mut app, "1");
    screen(&mut app, 80, 24);
    click(&mut app, 5, 10, MouseEventKind::ScrollUp);
    assert_eq!(app.session.step(), 13);
    click(&mut app, 200, 100, down);
}

fn samples() -> [TraceFile; 6] {
    [
        sample::demo(),
        sample::violated(),
        sample::staged(),
        sample::panicked(),
        sample::crashed(),
        sample::random(),
    ]
}

/// Returns the cases of a long test: all of them, or the quarter that `LAB_SAMPLE` selects.
fn sampled<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    let (first, step) = std::env::var("LAB_SAMPLE")
        .map_or((0, 1), |name| (name.bytes().map(usize::from).sum::<usize>() % 4, 4));
    cases.into_iter().skip(first).step_by(step)
}

#[test]
fn every_size_can_be_drawn() {
    for file in [sample::demo(), sample::crashed()] {
        for keys in sampled(["", "2", "3", "4", "5", "6", "?", "Z", "Z Z", ": a b c", "z"]) {
            let mut app = app(file.clone(), PLAIN);
            press(&mut app, keys);
            for width in (1..=220).step_by(7) {
                for height in (1..=70).step_by(7) {
                    buffer(&mut app, width, height);
                }
            }
        }
    }
}

#[test]
fn ten_thousand_random_keys_break_nothing() {
    let keys: Vec<&str> = TABLE.iter().flat_map(|entry| entry.keys).copied().collect();
    let texts =
        ["", "type:Accept", "max(a*.prepared)", "9", "acceptor2", "zzz", "/(/", "server1.text", "go 3", "-1"];
    for (seed, file) in sampled(samples().into_iter().enumerate()) {
        let mut random = trace::sample::Random::new(u64::try_from(seed).unwrap());
        let mut app = app(file.clone(), PLAIN);
        let (mut width, mut height) = (80, 24);
        for step in 0..10_000 / samples().len() + 1 {
            // Saving would write files, and an ended viewer does nothing.
            let key = keys[random.below(keys.len())];
            if key == "Ctrl-s" || (key == "q" && app.prompt.is_none()) {
                continue;
            }
            app.press(key);
            if app.prompt.is_some() {
                let text = texts[random.below(texts.len())];
                if !text.starts_with("save") {
                    type_in(&mut app, text);
                }
            }
            if random.below(10) == 0 {
                app.press(["3", "0", "7"][random.below(3)]);
            }
            if random.below(40) == 0 {
                (width, height) = (
                    1 + u16::try_from(random.below(200)).unwrap(),
                    1 + u16::try_from(random.below(60)).unwrap(),
                );
            }
            if random.below(5) == 0 {
                let (column, row) =
                    (u16::try_from(random.below(200)).unwrap(), u16::try_from(random.below(60)).unwrap());
                let kinds = [
                    MouseEventKind::Down(MouseButton::Left),
                    MouseEventKind::ScrollDown,
                    MouseEventKind::ScrollUp,
                ];
                app.mouse(&MouseEvent {
                    kind: kinds[random.below(3)],
                    column,
                    row,
                    modifiers: KeyModifiers::NONE,
                });
            }
            let drawn =
                std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| buffer(&mut app, width, height)));
            assert!(drawn.is_ok(), "seed {seed}, action {step}, key `{key}`, {width}x{height}");
            assert!(app.session.step() <= app.session.model().len());
            app.effects();
        }
    }
}

fn live(options: &str) -> App {
    let arguments = options.split_whitespace().map(str::to_owned).collect();
    let engine = crate::live::Inside(std::sync::Arc::new(clientserver::ClientServer));
    App::new(crate::session::explore(Box::new(engine), arguments).unwrap().session, PLAIN)
}

#[test]
fn live_screens_at_every_size() {
    for (width, height) in [(60, 15), (80, 24), (120, 40), (200, 60)] {
        let mut app = live("--clients 2 --workload APPEND:k:%a");
        // One message arrives, then at the step before another one: two branches, and what the next would do.
        screen(&mut app, width, height);
        press(&mut app, "3 j j d , 3 j j j d");
        press(&mut app, "3 j e");
        insta::assert_snapshot!(format!("live_{width}x{height}"), screen(&mut app, width, height));
        app.options.theme = Theme::Ansi;
        insta::assert_snapshot!(format!("live_styles_{width}x{height}"), styles(&mut app, width, height));
    }
}

#[test]
fn a_preview_by_label_scrolls_its_row_into_sight() {
    let mut app = live("--clients 8 --workload APPEND:k:%a");
    screen(&mut app, 60, 15);
    press(&mut app, ":");
    type_in(&mut app, "preview m8");
    let shown = screen(&mut app, 60, 15);
    assert!(shown.contains("m8 ") && shown.contains(r#"values["k"]  "client8""#), "{shown}");
}

#[test]
fn the_pending_panel_warns_if_a_trace_lacks_its_disabled_events() {
    let file = sample::with_field(&sample::violated(), "disabled", serde_json::json!([]));
    let mut app = App::new(Session::new(Model::whole(file), None), PLAIN);
    press(&mut app, "3");
    assert!(screen(&mut app, 200, 60).contains("a budget or a lease may rule out"));
}

/// A crash happens to the node of the selected row. Leaving without saving asks first.
#[test]
fn a_crash_happens_to_the_node_of_the_selected_row() {
    let mut app = live("--clients 2 --workload APPEND:k:%a");
    screen(&mut app, 80, 24);
    press(&mut app, "3 j j j j");
    let label = match app.rows(Panel::Pending).get(app.cursors[&Panel::Pending]).unwrap().target.clone() {
        Some(crate::panels::Target::Choice(label)) => label,
        other => panic!("{other:?}"),
    };
    let node = app.session.node_of_choice(&label).unwrap();
    assert_ne!(node, app.session.model().address(app.session.node()));
    press(&mut app, "D");
    let crashed = app.session.model().step(1).unwrap().event.clone();
    assert_eq!(crashed, trace::file::Happening::Crash { node, during: None });
    press(&mut app, "q");
    assert!(!app.is_ended());
    assert_eq!(
        app.message.as_ref().unwrap().0,
        "the last events are not saved: Ctrl-s saves, `q` again leaves without"
    );
    press(&mut app, "q");
    assert!(app.is_ended());
}

#[test]
fn live_panels() {
    let mut app = live("--clients 2 --workload APPEND:k:%a");
    screen(&mut app, 80, 24);
    press(&mut app, "3 d d d S");
    type_in(&mut app, "goal");
    press(&mut app, "| 7");
    insta::assert_snapshot!("live_tree", screen(&mut app, 80, 24));
    // Enter on a branch goes there.
    press(&mut app, "k k k k Enter");
    assert_eq!(app.session.model().branch(), "main");
    press(&mut app, "Home 3 j j x");
    insta::assert_snapshot!("live_pending_lost", screen(&mut app, 80, 24));
    assert_eq!(app.session.lost().len(), 1);
    press(&mut app, "? l o s e");
    insta::assert_snapshot!("live_help", screen(&mut app, 80, 24));
    press(&mut app, "Esc D");
    assert!(app.session.model().step(1).is_some());
    press(&mut app, "Ctrl-x");
    assert_eq!(app.message.as_ref().unwrap().0, "nothing is running");
}

/// Random keys in a live session.
#[test]
fn random_keys_break_nothing_live() {
    let keys: Vec<&str> = TABLE
        .iter()
        .flat_map(|entry| entry.keys.iter().copied())
        .filter(|key| !matches!(*key, "q" | "Ctrl-c" | "Ctrl-s" | "Ctrl-z"))
        .collect();
    let mut random = sample::Random::new(11);
    let mut app = live("--clients 2 --workload APPEND:k:%a");
    for round in 0..2_000 {
        let key = if random.below(3) == 0 {
            ["d", "t", "e", "3"][random.below(4)]
        } else {
            keys[random.below(keys.len())]
        };
        app.press(key);
        if random.below(10) == 0 {
            type_in(&mut app, ["goal within 20", "m1", "main", ""][random.below(4)]);
        }
        if app.session.branches().len() > 10 || app.session.model().len() > 30 {
            app = live("--clients 2 --workload APPEND:k:%a");
        }
        let (width, height) = [(60, 15), (80, 24), (120, 40), (200, 60)][round % 4];
        screen(&mut app, width, height);
    }
}

#[test]
fn the_steps_of_an_embedded_protocol_are_folded_until_a_key_shows_them() {
    let mut app = app(sample::layered(), PLAIN);
    press(&mut app, "Home .");
    assert_eq!((app.session.step(), app.session.listed()), (3, vec![0, 3, 4, 5]));
    assert!(screen(&mut app, 100, 30).contains("2 folded: F"));

    press(&mut app, "F , ,");
    assert_eq!((app.session.step(), app.session.listed().len()), (1, 6));
    press(&mut app, "F");
    assert_eq!(app.session.listed(), [0, 1, 3, 4, 5]);
}
