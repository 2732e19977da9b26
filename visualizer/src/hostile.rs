//! Damaged trace files, whether on purpose or not: they are rejected with a message, or everything in them can be shown.

use std::cell::Cell;
use std::path::Path;

use proptest::prelude::*;
use proptest::test_runner::{TestRng, TestRunner};
use serde_json::{Value, json};
use trace::{Model, TraceFile, sample};

use crate::export::{Format, export};
use crate::panels::{self, RowStyle};
use crate::session::Session;
use crate::session::action::Panel;
use crate::{plain, screenshot};

/// Shows all parts of a trace.
fn show_all(trace: TraceFile) {
    let mut session = Session::new(Model::whole(trace.clone()), None);
    let mut out = Vec::new();
    plain::report(&mut session, &mut out).unwrap();
    plain::run(
        &mut session,
        "first; state; pending; why; past; future; chain; walk; notes; watch s1.text",
        &mut out,
    )
    .unwrap();
    plain::run(&mut session, "last; other-end; find type:Write; next-change; compare 0; state", &mut out)
        .unwrap();
    for panel in Panel::ALL {
        let _rows = panels::rows(&mut session, panel, RowStyle::new(60));
    }
    let _screen = screenshot(session, 100, 34, &["4", "j", "Enter", "2", "j", "E", "Z"]);
    let _text = trace::text::lines(&trace, &trace::text::Layout::default());
}

/// Exports a trace in every format.
fn export_all(trace: TraceFile) {
    let model = Model::whole(trace);
    for (_, format, _) in Format::ALL {
        let _refused_or_written = export(&model, "t", format);
    }
}

/// The places in a JSON value, as pointers.
fn pointers(value: &Value, here: &str, all: &mut Vec<String>) {
    all.push(here.to_owned());
    match value {
        Value::Array(items) => {
            for (i, item) in items.iter().enumerate() {
                pointers(item, &format!("{here}/{i}"), all);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                pointers(field, &format!("{here}/{}", name.replace('~', "~0").replace('/', "~1")), all);
            }
        }
        _ => {}
    }
}

fn values() -> impl Strategy<Value = Value> {
    prop_oneof![
        (0_u64..8).prop_map(|n| json!(n)),
        Just(json!(u64::MAX)),
        Just(json!(-1)),
        Just(json!(null)),
        Just(json!(true)),
        Just(json!("server1")),
        Just(json!("stranger")),
        Just(json!("\u{1b}[2J\u{202e}漢\u{301}")),
        Just(json!("a[b.c\"]")),
        Just(json!([])),
        Just(json!([0, 0, 1])),
        Just(json!({})),
        Just(json!({"kind": "crash", "node": "server1"})),
        Just(json!({"kind": "restart", "node": "client1"})),
        Just(
            json!({"kind": "crash", "node": "server1", "during": {"event": {"kind": "deliver", "message": 0}, "persist": 1}})
        ),
        Just(json!(["list", [0, 1]])),
        Just(json!(["some", 0])),
        Just(json!(["map", [[0, 0]]])),
    ]
}

/// A change to a file.
#[derive(Clone, Debug)]
enum Edit {
    Replace(usize, Value),
    Remove(usize),
    Copy(usize, usize),
}

fn edits() -> impl Strategy<Value = Vec<Edit>> {
    let edit = prop_oneof![
        (any::<usize>(), values()).prop_map(|(place, value)| Edit::Replace(place, value)),
        any::<usize>().prop_map(Edit::Remove),
        (any::<usize>(), any::<usize>()).prop_map(|(from, to)| Edit::Copy(from, to)),
    ];
    proptest::collection::vec(edit, 1..4)
}

fn edited(mut json: Value, edits: Vec<Edit>) -> Value {
    for edit in edits {
        let mut all = Vec::new();
        pointers(&json, "", &mut all);
        let at = |place: usize| all[place % all.len()].clone();
        match edit {
            Edit::Replace(place, value) => {
                if let Some(here) = json.pointer_mut(&at(place)) {
                    *here = value;
                }
            }
            Edit::Copy(from, to) => {
                let copy = json.pointer(&at(from)).cloned().unwrap_or_default();
                if let Some(here) = json.pointer_mut(&at(to)) {
                    *here = copy;
                }
            }
            Edit::Remove(place) => {
                let pointer = at(place);
                let Some((outer, name)) = pointer.rsplit_once('/') else { continue };
                match json.pointer_mut(outer) {
                    Some(Value::Array(items)) => drop(name.parse().ok().map(|i: usize| items.remove(i))),
                    Some(Value::Object(fields)) => drop(fields.remove(name)),
                    _ => {}
                }
            }
        }
    }
    json
}

/// Samples with whole parts replaced, removed and copied elsewhere.
fn edited_files() -> impl Strategy<Value = Vec<u8>> {
    let samples =
        [sample::violated(), sample::staged(), sample::panicked(), sample::crashed(), sample::explained()];
    let samples = samples.map(|file| serde_json::to_value(file).unwrap());
    (0..samples.len(), edits()).prop_filter_map("the edits change nothing", move |(which, edits)| {
        let json = edited(samples[which].clone(), edits);
        (json != samples[which]).then(|| json.to_string().into_bytes())
    })
}

/// A sample with bytes overwritten and cut off.
fn damaged_files() -> impl Strategy<Value = Vec<u8>> {
    let intact = serde_json::to_vec(&sample::crashed()).unwrap();
    let damage = proptest::collection::vec((0..intact.len(), any::<u8>()), 0..4);
    let end = proptest::option::weighted(0.25, 0..intact.len());
    (damage, end).prop_filter_map("the damage changes nothing", move |(damage, end)| {
        let mut bytes = intact.clone();
        for (place, byte) in damage {
            bytes[place] = byte;
        }
        bytes.truncate(end.unwrap_or(intact.len()));
        (bytes != intact).then_some(bytes)
    })
}

/// Calls `check` on each generated file that parses, and returns how many did. A parser that refused them all would leave
/// nothing to test, so the callers assert a minimum.
fn accepted(cases: u32, files: &impl Strategy<Value = Vec<u8>>, check: fn(TraceFile)) -> u32 {
    let config = ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(cases) };
    let rng = TestRng::deterministic_rng(config.rng_algorithm);
    let count = Cell::new(0);
    let outcome = TestRunner::new_with_rng(config, rng).run(files, |bytes| {
        if let Ok(trace) = TraceFile::parse(Path::new("t.json"), &bytes) {
            check(trace);
            count.set(count.get() + 1);
        }
        Ok(())
    });
    outcome.unwrap();
    count.get()
}

#[test]
fn edited_files_are_refused_or_shown() {
    let shown = accepted(1_500, &edited_files(), show_all);
    assert!(shown >= 50, "only {shown} files were accepted");
}

#[test]
fn damaged_files_are_refused_or_shown() {
    let shown = accepted(1_500, &damaged_files(), show_all);
    assert!(shown >= 50, "only {shown} files were accepted");
}

#[test]
fn edited_files_are_refused_or_exported() {
    let exported = accepted(200, &edited_files(), export_all);
    assert!(exported >= 8, "only {exported} files were accepted");
}

#[test]
fn the_first_version_is_still_read() {
    let json = std::fs::read("../framework/tracefile/src/file/v1.json").unwrap();
    let trace = TraceFile::parse(Path::new("v1.json"), &json).unwrap();
    assert_eq!((trace.version, trace.steps.len(), trace.predicates.len()), (1, 5, 0));
    assert!(trace.start.nodes.iter().all(|node| node.up));
    show_all(trace.clone());
    export_all(trace);
}
