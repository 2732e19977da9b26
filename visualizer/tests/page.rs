//! The exported page in a real browser without a network: it agrees with the viewer at every step; keys, links and the mouse
//! work; nothing in a trace is executed; and it is complete without scripts.
//!
//! Without Chromium these tests print a note and check nothing.
#![cfg(unix)]
#![expect(clippy::unwrap_used, reason = "a helper of a test fails as the test does")]

mod chromium;
mod invented;
mod tools;

use std::path::PathBuf;
use std::process::Command;

use chromium::Page;
use serde_json::{Value, json};
use trace::file::{Site, SiteKind};
use trace::model::expression::Expression;
use trace::model::tree::{self, Folds};
use trace::{Model, TraceFile};
use visualizer::export::{Format, export, export_watching};
use visualizer::find::Query;
use visualizer::panels::{self, RowStyle};
use visualizer::session::Session;
use visualizer::session::action::Panel;

/// The browser, or the end of the test.
macro_rules! page {
    ($test:literal) => {
        match Page::start($test, 1280, 800) {
            Some(page) => page,
            None => return,
        }
    };
}

/// The trace of the demo.
fn demo(page: &Page) -> TraceFile {
    let path = page.folder().join("demo.json");
    let output = Command::new(env!("CARGO_BIN_EXE_viewer-for-tests"))
        .args(["demo", "--trace"])
        .arg(&path)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    TraceFile::load(&path).unwrap()
}

fn written(page: &Page, trace: &TraceFile) -> PathBuf {
    let path = page.folder().join("page.html");
    let html = export(&Model::whole(trace.clone()), "demo.json", Format::Html).unwrap();
    std::fs::write(&path, html).unwrap();
    path
}

fn squeezed(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn step(page: &mut Page) -> usize {
    let here = page.text("document.querySelector('#here strong').textContent");
    let step = here.split(' ').nth(1).and_then(|word| word.parse().ok());
    let step = step.unwrap_or_else(|| panic!("`{here}` is not a step"));
    assert_eq!(page.ask("document.querySelectorAll('#labels a.selected').length"), 1);
    let selected = page.text("document.querySelector('#labels a.selected').dataset.step");
    assert_eq!(selected.parse::<usize>().unwrap(), step);
    step
}

#[test]
fn keys_links_and_the_mouse_move_the_step() {
    let mut page = page!("keys");
    let trace = demo(&page);
    let model = Model::new(trace.clone());
    let file = written(&page, &trace);
    page.open(&file, "");
    assert_eq!((step(&mut page), model.first_violation()), (9, 18), "it opens at the wrong step");
    page.open(&file, "#step=18");
    let mut moves = |keys: &str| {
        page.press(keys);
        step(&mut page)
    };
    assert_eq!(moves(","), 17);
    assert_eq!(moves("ArrowLeft"), 16);
    assert_eq!(moves("g Enter"), 0);
    assert_eq!(moves(","), 0, "there is nothing before the start");
    assert_eq!(moves("Space"), 1);
    assert_eq!(moves("ArrowRight j"), 3);
    assert_eq!(moves("k"), 2);
    assert_eq!(moves("G"), 18);
    assert_eq!(moves("."), 18, "there is nothing after the end");
    assert_eq!(moves("g 9 Enter"), 9);
    page.ask("new Promise((done) => setTimeout(done, 500))");
    assert_eq!(page.text("location.hash"), "#step=9", "the address is a link to the step");
    let mut moves = |keys: &str| {
        page.press(keys);
        step(&mut page)
    };
    assert_eq!(moves("g 1 2 Enter"), 12);
    assert_eq!(moves("K"), model.previous_of_node(12).unwrap());
    assert_eq!(moves("J"), 12);
    assert_eq!(moves("w"), model.walk_back(12).unwrap().step);
    assert_eq!(moves("g 1 2 Enter m"), model.sending_step(12).unwrap());
    assert_eq!(moves("Home }"), model.predicates()[0].flips()[0]);
    assert_eq!(moves("{"), 18, "the first flip");
    assert_eq!(moves("i {"), model.predicates()[1].flips()[0]);
    assert_eq!(moves("v"), 18);
    page.press("/ A c c e p t Enter");
    let found = step(&mut page);
    assert!(model.headline(found, 200).contains("Accept"), "{found}");
    page.press("Escape ?");
    assert_eq!(page.ask("document.getElementById('help').open"), true);
    page.press("Escape");
    assert_eq!(page.ask("document.getElementById('help').open"), false);
    page.click("#labels a[data-step='5']");
    assert_eq!(step(&mut page), 5);
    page.click("#buttons [data-action='next']");
    assert_eq!(step(&mut page), 6);
    page.open(&file, "#step=9");
    assert_eq!(step(&mut page), 9);
    page.ask("location.hash = '#step=4'; new Promise((done) => setTimeout(done, 500))");
    assert_eq!(step(&mut page), 4);
    // The page may write its address between a change of it and the event for that.
    page.ask("location.hash = '#step=7'; history.replaceState(null, '', '#step=4')");
    page.ask("new Promise((done) => setTimeout(done, 500))");
    assert_eq!(step(&mut page), 7);
    page.open(&file, "#step=999");
    assert_eq!(step(&mut page), 18);
    page.open(&file, "#step=x\"><img src=x>");
    assert_eq!(step(&mut page), model.opening_step());
    page.was_quiet();
}

/// At every step the panels and the highlighted steps agree with the viewer.
#[test]
fn the_page_says_what_the_viewer_says() {
    let mut page = page!("panels");
    for trace in [demo(&page)].into_iter().chain((0..12).map(|seed| invented::trace(seed).file)) {
        compare(&mut page, &trace);
    }
}

fn compare(page: &mut Page, trace: &TraceFile) {
    let file = written(page, trace);
    let mut session = Session::new(Model::whole(trace.clone()), None);
    page.open(&file, "#step=0");
    let last = session.model().len();
    let style = RowStyle::new(4_000);
    for here in 0..=last {
        session.move_to(here);
        for (key, panel) in [("3", Panel::Pending), ("5", Panel::Step)] {
            page.press_quickly(key);
            let shown = page
                .text("[...document.querySelectorAll('#panel li')].map((li) => li.textContent).join(' ')");
            let rows = panels::rows(&mut session, panel, style);
            let text: Vec<String> = rows.iter().map(|row| row.line.text()).collect();
            assert_eq!(squeezed(&shown), squeezed(&text.join(" ")), "{} at {here}", panel.name());
        }
        for (key, expected) in [("c", session.model().past(&[here])), ("C", session.model().future(here))] {
            page.press_quickly(key);
            let lit = page
                .ask("[...document.querySelectorAll('#labels a.lit')].map((a) => Number(a.dataset.step))");
            let expected: Vec<usize> = (0..expected.len()).filter(|step| expected[*step]).collect();
            // Every step depends on the start, and the page shows this, too.
            assert_eq!(lit, json!(expected), "`{key}` at {here}");
            page.press_quickly(key);
        }
        if let Some(sent) = session.model().sending_step(here) {
            page.press_quickly("m");
            assert_eq!(step(page), sent, "the send of {here}");
            page.press_quickly(&vec!["."; here - sent].join(" "));
        }
        if here < last {
            page.press_quickly(".");
        }
    }
    page.press("4");
    let shown = page.text("document.getElementById('panel').textContent");
    let explained = if session.model().is_failure() {
        panels::rows(&mut session, Panel::Why, RowStyle::new(64))
    } else {
        Vec::new()
    };
    for row in explained {
        assert!(squeezed(&shown).contains(&squeezed(&row.line.text())), "{shown}");
    }
    page.was_quiet();
}

/// A presenter's remote sends Page Down and Page Up.
#[test]
fn a_lecture_shows_nothing_before_its_step() {
    let mut page = page!("lecture");
    let trace = trace::sample::explained();
    let file = written(&page, &trace);
    page.resize(1280, 720);
    page.open(&file, "#lecture");
    let arrows = "[...document.querySelectorAll('svg .arrow')].filter((it) => getComputedStyle(it).visibility === 'visible' \
                  && getComputedStyle(it).display !== 'none').map((it) => Number(it.dataset.step))";
    for here in 0..=5 {
        let shown = squeezed(&page.text("document.title + ' ' + document.body.innerText"));
        assert!(shown.contains(&format!("step {here} of 5")), "{shown}");
        assert_eq!(shown.contains("took the text of a second client"), (3..5).contains(&here), "{shown}");
        assert_eq!(shown.contains(&trace.verdict.name), here == 5, "{shown}");
        let delivered = (1..=here).zip(trace.events()).filter(|(_, event)| event.message().is_some());
        assert_eq!(page.ask(arrows), json!(Vec::from_iter(delivered.map(|(step, _)| step))));
        let size = page.ask("parseFloat(getComputedStyle(document.getElementById('board')).fontSize)");
        assert!(size.as_f64().unwrap() >= 24.0, "{size}");
        page.press("PageDown");
    }
    page.press("PageUp");
    page.ask("new Promise((done) => setTimeout(done, 500))");
    assert_eq!(page.text("location.hash"), "#step=4&lecture");
    page.press("L");
    assert_eq!((step(&mut page), page.ask("document.getElementById('slide').hidden")), (4, json!(true)));
    page.press("4");
    assert!(squeezed(&page.text("document.body.innerText")).contains(&trace.verdict.name));
    page.was_quiet();
}

#[test]
fn a_lecture_hides_no_row_below_a_long_disk() {
    use framework::testing::Value;

    let mut page = page!("disk");
    let mut trace = trace::sample::crashed();
    let fields = (0..12).map(|number| (format!("field_{number}"), Value::Text("long ".repeat(9)))).collect();
    let disk = trace.pool.add(&Value::Record { name: "Disk".to_owned(), fields });
    trace.steps.iter_mut().filter_map(|step| step.after.as_mut()).for_each(|node| node.durable = Some(disk));
    let file = written(&page, &trace);
    page.resize(1280, 400);
    page.open(&file, "#lecture");
    for here in 0..=trace.steps.len() {
        let fits = "['board', 'words', 'told'].map((id) => document.getElementById(id)).every((it) => it.scrollHeight <= it.clientHeight)";
        assert_eq!(page.ask(fits), true, "at {here}");
        page.press("PageDown");
    }
}

/// The tree of each node: what it was, what it is, and opening and closing.
#[test]
fn the_states_are_shown_with_what_changed() {
    let mut page = page!("states");
    let trace = demo(&page);
    let file = written(&page, &trace);
    page.open(&file, "#step=9");
    let head = page.text("document.querySelector('#panel h3').textContent");
    assert_eq!(squeezed(&head), "acceptor2: Acceptor changed at 9");
    let row = |page: &mut Page, path: &str| {
        squeezed(&page.text(&format!("document.querySelector('#panel ul li[data-path={path:?}]').innerText")))
    };
    assert!(
        row(&mut page, "accepted").starts_with("~ ▸ accepted None → Some("),
        "{}",
        row(&mut page, "accepted")
    );
    assert_eq!(row(&mut page, "prepared"), "prepared Some(2) since 8");
    page.click("#panel li[data-path='accepted'] .fold");
    assert_eq!(
        page.ask("document.querySelectorAll('#panel ul:first-of-type li[data-path^=\"accepted.\"]').length"),
        2
    );
    page.press("H");
    let unchanged = page
        .ask("[...document.querySelectorAll('#panel .sign')].filter((s) => s.textContent === ' ').length");
    assert_eq!(unchanged, 0);
    page.press("H");
    // A field that is selected has a history.
    page.click("#panel li[data-path='prepared'] .name");
    page.press("[");
    assert_eq!(step(&mut page), 8);
    assert!(
        row(&mut page, "prepared").starts_with("~ prepared None → Some(2)"),
        "{}",
        row(&mut page, "prepared")
    );
    page.press("]");
    assert_eq!(step(&mut page), 8, "it does not change again");
    page.press(">");
    assert_ne!(page.text("document.querySelector('#panel h3').textContent"), head);
    page.was_quiet();
}

/// The filter of the page lists the steps that the viewer's lists, and moving goes from one of them to the next.
#[test]
fn steps_are_filtered_as_in_the_viewer() {
    let mut page = page!("filter");
    let trace = demo(&page);
    let file = written(&page, &trace);
    page.open(&file, "#step=0");
    let model = Model::new(trace);
    let listed = "[...document.querySelectorAll('#listed a')].map((a) => Number(a.dataset.step))";
    for query in [
        "type:Accept",
        "type:Accept node:a3",
        "to:acceptor2 from:p1",
        "field:decision",
        "decision",
        "propose fires",
        "Propose",
        "accept",
        "initial",
        "/Accept .*\"B\"/",
        "node:proposer2",
    ] {
        let expected = Query::parse(query).unwrap().steps(&model);
        assert!(!expected.is_empty(), "{query}");
        page.enter("f", query);
        assert_eq!(page.ask(listed), json!(expected), "{query}");
        let texts = page.ask("[...document.querySelectorAll('#listed a')].map((a) => a.textContent)");
        for (text, step) in texts.as_array().unwrap().iter().zip(&expected) {
            let text = squeezed(text.as_str().unwrap());
            assert!(text.ends_with(&squeezed(&model.headline(*step, 2_000))), "{text}");
        }
    }
    let seen = "['scroll', 'listed'].map((id) => document.getElementById(id).getClientRects().length > 0)";
    assert_eq!(page.ask(seen), json!([false, true]));
    page.enter("f", "type:Accept");
    page.press("Home . .");
    assert_eq!(step(&mut page), 9);
    page.press("j j j k");
    assert_eq!(step(&mut page), 15);
    page.click("#listed a[data-step='6']");
    assert_eq!(step(&mut page), 6);
    let said = |page: &mut Page| page.text("document.getElementById('message').textContent");
    for (query, error) in
        [("nothing fits", "no step fits nothing fits"), ("color:red", "`color:` is not known")]
    {
        page.enter("f", query);
        assert!(said(&mut page).starts_with(error), "{}", said(&mut page));
        assert_eq!(page.ask(listed), json!([6, 9, 15, 17]), "the filter stays");
    }
    page.enter("f", "/(/");
    assert!(said(&mut page).contains("regular expression"), "{}", said(&mut page));
    page.press("F");
    assert_eq!(page.ask(seen), json!([true, false]));
    page.was_quiet();
}

/// The differences between any two steps agree with the viewer.
#[test]
fn any_two_steps_are_compared() {
    let mut page = page!("compare");
    let trace = demo(&page);
    let file = written(&page, &trace);
    page.open(&file, "#step=0");
    let model = Model::new(trace);
    let mut folds = Folds::all_open();
    folds.hide_unchanged = true;
    let last = model.len();
    for base in [0, 5, 9, last] {
        page.enter("=", &base.to_string());
        for here in 0..=last {
            page.enter("g", &here.to_string());
            // Everything is opened: a closed field shows its parts in one line.
            page.ask("for (let b; (b = document.querySelector('#panel .fold[data-open=\"\"]'));) b.click()");
            let shown = page.ask(
                "[...document.querySelectorAll('#panel ul.tree')].map((ul) => [ul.dataset.lane, \
                 ...[...ul.querySelectorAll('li[data-path]')].map((li) => [li.querySelector('.sign').textContent, \
                 li.querySelector('.name').textContent, li.querySelector('del')?.textContent ?? '', \
                 li.querySelector('ins')?.textContent ?? ''])])",
            );
            for tree in shown.as_array().unwrap() {
                let node = model.lanes()[tree[0].as_str().unwrap().parse::<usize>().unwrap()];
                let rows = tree::rows(&model, node, base.min(here), base.max(here), &folds);
                let rows = rows.into_iter().map(|row| {
                    // If the parts are visible, they show the old values.
                    let both = row.before.is_some();
                    let texts = [row.before, row.after.filter(|_| both)].map(Option::unwrap_or_default);
                    json!([row.sign.character().to_string(), row.label, texts[0], texts[1]])
                });
                let expected: Vec<Value> = rows.collect();
                assert_eq!(
                    tree.as_array().unwrap()[1..],
                    expected,
                    "{base} and {here} at {}",
                    model.address(node)
                );
            }
        }
    }
    page.press("g 9 Enter");
    page.ask("new Promise((done) => setTimeout(done, 500))");
    assert_eq!(page.text("location.hash"), "#step=9&compare=18", "the address is a link to what is compared");
    page.open(&file, "#step=9&compare=6");
    let head = squeezed(&page.text("document.querySelector('#panel h3').textContent"));
    assert_eq!(head, "acceptor2: Acceptor from step 6 to step 9");
    page.enter("=", "");
    let head = squeezed(&page.text("document.querySelector('#panel h3').textContent"));
    assert_eq!(head, "acceptor2: Acceptor changed at 9");
    page.was_quiet();
}

/// Expressions from the export, and fields chosen on the page.
#[test]
fn expressions_and_fields_are_watched() {
    let mut page = page!("watch");
    let trace = demo(&page);
    let texts =
        ["max(acceptor*.prepared)", "count(acceptor*.accepted.value == \"B\") > 1", "pending(Accept)"];
    let watches = texts.map(|text| Expression::parse(text).unwrap());
    let model = Model::new(trace);
    let file = page.folder().join("page.html");
    std::fs::write(&file, export_watching(&model, "demo.json", Format::Html, &watches).unwrap()).unwrap();
    page.open(&file, "#step=0");
    page.press("6");
    page.enter("+", "acceptor3.accepted.number");
    page.enter("+", "a*.prepared");
    let fields =
        ["acceptor3.accepted.number", "acceptor1.prepared", "acceptor2.prepared", "acceptor3.prepared"];
    for here in 0..=model.len() {
        let shown = page.ask(
            "[...document.querySelectorAll('.watched li')].map((li) => [...li.children].slice(1).map((e) => e.textContent))",
        );
        let mut expected: Vec<Value> = Vec::new();
        let when =
            |since: usize| if since == 0 { "since the start".to_owned() } else { format!("since {since}") };
        for watch in &watches {
            let value = watch.at(&model, here).to_string();
            expected.push(json!([watch.text(), value, when(watch.since(&model, here))]));
        }
        for name in fields {
            let field = model.field_called(name).unwrap();
            let since = model.last_write(&field, here).unwrap_or_default();
            expected.push(json!([name, model.field_text(&field, here, 300), when(since)]));
        }
        assert_eq!(shown, json!(expected), "at {here}");
        page.press_quickly(".");
    }
    page.press("-");
    page.click(".watched li:first-child button");
    let left = page.ask("[...document.querySelectorAll('.watched .label')].map((e) => e.textContent)");
    assert_eq!(left, json!([texts[1], texts[2], fields[0], fields[1], fields[2]]));
    page.enter("+", "max(a*.prepared)");
    let said = page.text("document.getElementById('message').textContent");
    assert!(
        said.starts_with("unknown field max(a*.prepared); a page watches fields, such as proposer1."),
        "{said}"
    );
    // Without scripts there are all values.
    let html = std::fs::read_to_string(&file).unwrap();
    assert!(
        html.contains("<li>max(acceptor*.prepared): None from step 0, 1 from step 2, 2 from step 8</li>")
    );
    page.was_quiet();
}

fn hostile(value: &mut Value) {
    const TEXTS: [&str; 4] = [
        "</script><script>window.pwned = 1</script>",
        "<img src=x onerror=\"window.pwned = 1\"><svg onload=alert(1)>",
        "\u{202e}<!-- ' \" ]]> & &lt; \u{2028}\u{0}",
        "javascript:window.pwned=1",
    ];
    fn walk(value: &mut Value, key: &str, next: &mut usize) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| walk(item, key, next)),
            Value::Object(fields) => {
                for (key, field) in fields {
                    walk(field, key, next);
                }
            }
            Value::String(text)
                if [
                    "name", "reason", "text", "lab", "command", "field", "type", "rule", "function", "file",
                ]
                .contains(&key) =>
            {
                *text = format!("{}{next}", TEXTS[*next % TEXTS.len()]);
                *next += 1;
            }
            _ => {}
        }
    }
    walk(value, "", &mut 0);
    for (i, entry) in value["pool"].as_array_mut().into_iter().flatten().enumerate() {
        if entry[0] == "text" || entry[0] == "record" {
            entry[1] = json!(format!("{}{i}", TEXTS[i % 3]));
        }
    }
}

#[test]
fn nothing_in_a_trace_acts() {
    let mut page = page!("hostile");
    let mut json = serde_json::to_value(demo(&page)).unwrap();
    hostile(&mut json);
    json["wrong"]["reason"] = json!("<b>it broke</b>");
    let trace = TraceFile::parse("t".as_ref(), json.to_string().as_bytes()).unwrap();
    let mut huge = trace.clone();
    huge.verdict.reason = "<b>".repeat(400_000);
    for trace in [trace, huge] {
        let file = written(&page, &trace);
        page.open(&file, "#step=0");
        for _ in &trace.steps {
            page.press_quickly(". 2 3 4 5 6");
        }
        assert_eq!(step(&mut page), trace.steps.len());
        page.enter("f", "node:acceptor2");
        page.enter("=", "0");
        page.enter("+", "acceptor*.accepted");
        page.press("2 6 F W ? Escape");
        let counts = "[document.scripts.length, document.images.length, document.querySelectorAll('b, iframe, object, svg svg').length, \
                      typeof window.pwned, document.querySelectorAll('[onerror], [onload], [onclick]').length]";
        assert_eq!(page.ask(counts), json!([2, 0, 0, "undefined", 0]));
        assert!(page.text("document.querySelector('h1').textContent").contains('<'), "it is there as text");
    }
    page.was_quiet();
}

#[test]
fn without_scripts_there_is_a_table_of_everything() {
    let mut page = page!("noscript");
    let trace = demo(&page);
    let file = written(&page, &trace);
    page.call("Emulation.setScriptExecutionDisabled", json!({ "value": true }));
    page.open(&file, "");
    let model = Model::new(trace.clone());
    // The page's own script did not run, ours does.
    assert_eq!(page.ask("document.documentElement.className"), "");
    let visible = "['report', 'side', 'bar', 'picture'].map((id) => document.getElementById(id).getClientRects().length > 0)";
    assert_eq!(page.ask(visible), json!([true, false, false, false]));
    let rows = page.ask("[...document.querySelectorAll('#report tbody tr')].map((row) => row.innerText)");
    let rows = rows.as_array().unwrap();
    assert_eq!(rows.len(), trace.steps.len() + 1);
    for (step, row) in rows.iter().enumerate() {
        let row = squeezed(row.as_str().unwrap());
        assert!(row.contains(&squeezed(&model.headline(step, 2_000))), "{row}");
    }
    // The drawing is there, too, and its labels lead to the rows.
    assert_eq!(page.ask("document.querySelectorAll('svg .arrow').length").as_u64().unwrap(), 16);
    page.click("#labels a[data-step='5']");
    assert_eq!(page.text("location.hash"), "#t5");
    page.call("Emulation.setScriptExecutionDisabled", json!({ "value": false }));
    page.was_quiet();
}

#[test]
fn it_can_be_printed_and_read_in_the_dark_and_on_a_phone() {
    let mut page = page!("looks");
    let trace = demo(&page);
    let file = written(&page, &trace);
    page.open(&file, "");
    page.call("Emulation.setEmulatedMedia", json!({ "media": "print" }));
    let visible = "['report', 'side', 'bar', 'picture'].map((id) => document.getElementById(id).getClientRects().length > 0)";
    assert_eq!(page.ask(visible), json!([true, false, false, false]));
    // The contrast of every role of text with its background is at least 4.5, as WCAG requires.
    let contrasts = "(() => {
        const rgb = (text) => /(\\d+), (\\d+), (\\d+)/.exec(text).slice(1).map(Number);
        const light = (text) => rgb(text).map((c) => c / 255).map((c) => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
            .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
        const contrast = (a, b) => { const [x, y] = [light(a), light(b)].sort((p, q) => q - p); return (x + 0.05) / (y + 0.05); };
        const colour = (name) => { const e = document.createElement('i'); document.body.append(e); e.style.color = 'var(' + name + ')';
            const c = getComputedStyle(e).color; e.remove(); return c; };
        const bad = [];
        for (const front of ['--ink', '--dim', '--bad', '--good', '--added', '--removed', '--changed', '--cause'])
            for (const back of ['--paper', '--raised'].concat(front === '--ink' || front === '--bad' ? ['--alarm'] : [])
                .concat(front === '--ink' || front === '--dim' ? ['--here'] : [])) {
                const c = contrast(colour(front), colour(back));
                if (c < 4.5) bad.push(front + ' on ' + back + ' ' + c);
            }
        return bad;
    })()";
    for scheme in ["light", "dark"] {
        let scheme = json!([{ "name": "prefers-color-scheme", "value": scheme }]);
        page.call("Emulation.setEmulatedMedia", json!({ "media": "screen", "features": scheme }));
        assert_eq!(page.ask(contrasts), json!([]), "{scheme}");
    }
    for (width, height) in [(1280, 800), (400, 800), (320, 640), (800, 400), (320, 400)] {
        page.resize(width, height);
        let low = height < 560;
        assert_eq!(
            page.ask("document.documentElement.scrollWidth"),
            width,
            "nothing is wider than the window"
        );
        let high = page.ask("document.documentElement.scrollHeight");
        assert_eq!(
            high == height,
            !low,
            "{width}x{height}: where there is room, only the panels scroll; it is {high} high"
        );
        assert_eq!(page.ask("document.getElementById('panel').clientHeight > 60"), true, "{width}x{height}");
    }
    page.was_quiet();
}

/// Even on a small page, the current step is visible, and the nodes have names.
#[test]
fn the_step_and_the_names_of_nodes_stay_in_sight() {
    let Some(mut page) = Page::start("in-sight", 800, 600) else { return };
    let trace = demo(&page);
    let file = written(&page, &trace);
    page.open(&file, "");
    let names = "[...document.querySelectorAll('#names span')].map((name) => name.textContent)";
    let top = "Math.round(document.getElementById('names').getBoundingClientRect().top - \
               document.getElementById('trace').getBoundingClientRect().top)";
    for keys in ["v", "Home", "g 9 Enter", "G"] {
        page.press(keys);
        assert_eq!(page.ask(names), json!(["p1", "p2", "a1", "a2", "a3"]));
        assert_eq!(page.ask(top), 0, "{keys}");
        // The row of the step is below the names and not behind them.
        let below = "document.querySelector('#labels a.selected').getBoundingClientRect().top >= \
                     document.getElementById('names').getBoundingClientRect().bottom - 1";
        assert_eq!(page.ask(below), true, "{keys}");
    }
    page.was_quiet();
}

/// The script derives trees and pending events itself, also for logs, maps, crashes and dropped messages.
#[test]
fn derived_rows_agree_with_the_model() {
    let mut page = page!("derived");
    let mut lossy = trace::sample::staged();
    lossy.start.lost.clone_from(&lossy.start.network);
    let mut ordered = trace::sample::demo();
    ordered.set_links(framework::testing::Links::ReliableFifo);
    for trace in [trace::sample::crashed(), trace::sample::different_entries(), lossy, ordered] {
        let file = written(&page, &trace);
        page.open(&file, "#step=0");
        let mut session = Session::new(Model::whole(trace.clone()), None);
        for here in 1..=session.model().len() {
            session.move_to(here);
            page.press_quickly(". 3");
            let shown = page
                .text("[...document.querySelectorAll('#panel li')].map((li) => li.textContent).join(' ')");
            let rows = panels::rows(&mut session, Panel::Pending, RowStyle::PAGE);
            let text: Vec<String> = rows.iter().map(|row| row.line.text()).collect();
            assert_eq!(squeezed(&shown), squeezed(&text.join(" ")), "at {here}");
            page.press_quickly("2");
            let shown = page.ask("for (let b; (b = document.querySelector('#panel ul:first-of-type .fold[data-open=\"\"]'));) b.click(); \
                 [...document.querySelectorAll('#panel ul:first-of-type li')].map((li) => \
                 ['.sign', '.name', '.value'].map((part) => li.querySelector(part).textContent))");
            let rows = tree::rows(session.model(), session.node(), here - 1, here, &Folds::all_open());
            let rows = rows.into_iter().map(|row| {
                let after = row.after.filter(|_| row.before.is_some() || row.fold == tree::Fold::Leaf);
                json!([
                    row.sign.character(),
                    row.label,
                    Vec::from_iter(row.before.into_iter().chain(after)).join(" → ")
                ])
            });
            assert_eq!(shown, Value::from_iter(rows), "at {here}");
        }
    }
    page.was_quiet();
}

#[test]
fn the_page_opens_on_the_answer_and_the_picture_follows_the_step() {
    let mut page = page!("answer");
    let (path, model) = (page.folder().join("page.html"), Model::whole(trace::sample::explained()));
    std::fs::write(&path, export(&model, "t.json", Format::Html).unwrap()).unwrap();
    page.open(&path, "");
    assert_eq!(
        page.text("document.querySelector('h1').textContent"),
        "✗ step 3: server1 took the text of a second client"
    );
    for at in [3, 2, 1] {
        assert_eq!(step(&mut page), at);
        let picture = model.picture(at, trace::model::picture::Room { width: 96, nodes: 9 });
        let expected: String = picture.iter().map(trace::model::line::Line::text).collect();
        assert_eq!(page.text("document.querySelector('#picture').textContent"), expected);
        page.press(",");
    }
    page.was_quiet();
}

#[test]
fn the_source_follows_the_step() {
    let mut page = page!("source");
    let mut trace = trace::sample::violated();
    let text = "first\n<b>second</b>\n";
    let site = |line| Site {
        digest: trace::code::digest(text),
        ..Site::new(SiteKind::Persist, "a.rs", line, String::new())
    };
    trace.set_sites(&[[site(1)].into(), [site(2), site(1)].into()]);
    let folder = page.folder().to_owned();
    std::fs::write(folder.join("a.rs"), text).unwrap();
    trace.save(&folder.join("t.json")).unwrap();
    let args = ["export", "t.json", "--to", "html", "--source", ".", "-o", "t.html"];
    assert!(
        Command::new(env!("CARGO_BIN_EXE_viewer-for-tests"))
            .args(args)
            .current_dir(&folder)
            .output()
            .unwrap()
            .status
            .success()
    );
    page.open(&folder.join("t.html"), "#step=1");
    for (key, line) in [("8", "first"), (".", "<b>second</b>"), ("8", "first")] {
        page.press(key);
        assert_eq!(page.text("document.querySelector('.code .selected').textContent"), line);
    }
    page.was_quiet();
}

#[test]
fn a_long_page_grows_linearly_and_reaches_every_step() {
    let mut page = page!("long");
    let [short, long] = [500, 2_000].map(|steps| {
        let mut trace = trace::sample::random();
        trace.steps = trace.steps.iter().cycle().take(steps).cloned().collect();
        written(&page, &trace).metadata().unwrap().len()
    });
    assert!(long < short * 9 / 2, "{short} and {long} bytes");
    page.open(&page.folder().join("page.html"), "#step=1299");
    for (keys, expected) in [(". 3 5", 1_300), ("G", 2_000), ("g 7 Enter", 7)] {
        page.press(keys);
        assert_eq!(step(&mut page), expected);
    }
    page.was_quiet();
}

#[test]
fn the_steps_of_an_embedded_protocol_are_folded_until_a_button_shows_them() {
    let mut page = page!("fold");
    let file = written(&page, &trace::sample::layered());
    page.open(&file, "");

    let drawn = "[...document.querySelectorAll('#trace svg .step')].map((it) => Number(it.dataset.step))";
    for steps in [json!([0, 3, 4, 5]), json!([0, 1, 2, 3, 4, 5]), json!([0, 3, 4, 5])] {
        assert_eq!(page.ask(drawn), steps);
        assert_eq!(page.ask("document.getElementById('scroll').getClientRects().length"), 1);
        page.ask("document.querySelector('[data-action=unfilter]').click()");
    }
    page.was_quiet();
}

#[test]
fn a_laptop_cuts_no_label_and_a_phone_shows_labels_and_logs() {
    let mut page = page!("sizes");
    let file =
        written(&page, &TraceFile::parse("joint.json".as_ref(), include_bytes!("joint.json")).unwrap());
    let cut = "[...document.querySelectorAll('#labels a > span')].filter((it) => { const box = it.getBoundingClientRect(); \
               return it.textContent.includes('…') || box.height > it.parentElement.offsetHeight \
               || box.right > document.getElementById('trace').getBoundingClientRect().right; }).map((it) => it.textContent)";
    let entries = "[...document.querySelectorAll('#picture .hue')].map((it) => it.getBoundingClientRect()) \
                   .filter((box) => box.right <= innerWidth && box.bottom <= innerHeight).length";

    for (width, height) in [(1366, 768), (390, 760)] {
        page.resize(width, height);
        page.open(&file, "");
        assert_eq!((page.ask(cut), page.ask(entries)), (json!([]), json!(15)), "{width}");
    }
}
