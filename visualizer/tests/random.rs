//! Every export of a random trace, through the real command, against what happened in the simulated network.
#![expect(clippy::unwrap_used, reason = "a helper of a test fails as the test does")]

mod invented;

use std::collections::BTreeMap;
use std::process::Command;

use invented::Invented;
use regex::Regex;
use roxmltree::{Document, Node};
use serde_json::Value;
use trace::TraceFile;
use trace::file::VerdictKind;

const SEEDS: u64 = 48;

type Point = (f64, f64);

fn export(file: &TraceFile, format: &str, options: &[&str]) -> String {
    let path = tempfile::NamedTempFile::new().unwrap();
    serde_json::to_writer(&path, file).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_viewer-for-tests"));
    let output =
        command.arg("export").arg(path.path()).args(["--to", format]).args(options).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The first group of each match, as a number.
fn numbers(text: &str, pattern: &str) -> Vec<usize> {
    Regex::new(pattern).unwrap().captures_iter(text).map(|found| found[1].parse().unwrap()).collect()
}

#[test]
fn the_traces_have_every_feature() {
    let all = Vec::from_iter((0..SEEDS).map(invented::trace));
    let features: [fn(&Invented) -> bool; 5] = [
        |it| !it.file.history.is_empty(),
        |it| it.lost > 0,
        |it| !it.duplicates.is_empty(),
        |it| it.steps.iter().any(|step| step.after.as_ref().is_some_and(|node| !node.up)),
        |it| it.file.verdict.round > 0,
    ];
    let counts = features.map(|has| all.iter().filter(|it| has(it)).count());
    assert!(counts.iter().all(|count| *count >= 10), "{counts:?}");
}

#[test]
fn every_export_has_every_event() {
    let formats = [
        ("text", r"(?m)^step ([1-9]\d*) of"),
        ("mermaid", r"(?m)^[^:]*: (\d+) "),
        ("shiviz", r"(?m)^step (\d+):"),
        ("svg", r#"<text class="number"[^>]*>([1-9]\d*)<"#),
        ("html", r#"<tr id="\D*([1-9]\d*)""#),
    ];
    for seed in 0..SEEDS / 2 {
        let Invented { file, steps, .. } = invented::trace(seed);
        // Every other trace is cut, in whichever stage its middle is.
        let len = if seed % 8 < 4 { steps.len() } else { steps.len() / 2 };
        let until = ["--until", &len.to_string()];
        let exported = |format| export(&file, format, if len < steps.len() { &until } else { &[] });
        for (format, pattern) in formats {
            let text = exported(format);
            assert_eq!(numbers(&text, pattern), Vec::from_iter(1..=len), "seed {seed}:\n{text}");
            let names = file.stages().into_iter().filter(|stage| stage.after < len);
            names.for_each(|stage| {
                assert!(text.contains(&stage.name), "seed {seed}: {format} lacks {stage:?}")
            });
        }
        let next = file.stages().into_iter().find(|stage| stage.after == 2);
        let early = export(&file, "mermaid", &["--until", "2"]);
        assert!(next.is_none_or(|stage| !early.contains(&stage.name)), "seed {seed}: {early}");
        let itf: Value = serde_json::from_str(&exported("itf")).unwrap();
        assert_eq!(itf["states"].as_array().unwrap().len(), len + 1, "seed {seed}");
        let copy = TraceFile::parse("copy".as_ref(), exported("json").as_bytes()).unwrap();
        let nodes = steps[..len].iter().map(|step| file.node_of(&step.event));
        assert!(copy.events().map(|event| copy.node_of(event)).eq(nodes), "seed {seed}");
    }
}

#[test]
fn an_export_says_what_the_trace_lacks() {
    let (mut file, path) = (trace::sample::explained(), tempfile::NamedTempFile::new().unwrap());
    file.set_earlier(None);
    (file.search.strategy, file.search.found_len) = ("run".to_owned(), 900);
    file.verdict.kind = VerdictKind::TimeUp;
    file.steps.iter_mut().for_each(|step| step.truth.clone_from(&file.start.truth));
    serde_json::to_writer(&path, &file).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_viewer-for-tests"));
    let output = command.arg("export").arg(path.path()).args(["--to", "mermaid"]).output().unwrap();
    let [text, warnings] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(
        warnings.contains("begins after 3 events") && warnings.contains("at event 5 of 900"),
        "{warnings}"
    );
    assert!(text.contains("at event 5 of 900, before the run fails"), "{text}");
}

#[test]
fn only_true_duplicates_and_losses_are_marked() {
    for seed in 0..SEEDS {
        let trace = invented::trace(seed);
        let (mermaid, svg) = (export(&trace.file, "mermaid", &[]), export(&trace.file, "svg", &[]));
        assert_eq!(numbers(&mermaid, r"-->>\w+: (\d+) "), trace.duplicates, "seed {seed}");
        assert_eq!(numbers(&svg, r#""arrow again" data-step="(\d+)""#), trace.duplicates, "seed {seed}");
        assert_eq!(mermaid.matches("--x").count(), trace.lost, "seed {seed}");
    }
}

fn number(node: Node<'_, '_>, name: &str) -> f64 {
    node.attribute(name).unwrap().parse().unwrap()
}

fn distance(point: Point, from: Point, to: Point) -> f64 {
    let along = |part: u16| f64::from(part) / 400.0;
    let points = (0..=400).map(along).map(|t| (from.0 + t * (to.0 - from.0), from.1 + t * (to.1 - from.1)));
    points.map(|(x, y)| (x - point.0).hypot(y - point.1)).fold(f64::MAX, f64::min)
}

#[test]
fn each_arrow_joins_a_send_to_a_delivery_and_passes_no_other_event() {
    for seed in 0..SEEDS {
        let Invented { file, steps, duplicates, .. } = invented::trace(seed);
        let svg = export(&file, "svg", &[]);
        let xml = Document::parse(&svg).unwrap();
        let of_class = |class: &'static str| {
            let has = move |all: &str| all.split(' ').any(|one| one == class);
            xml.descendants().filter(move |node| node.attribute("class").is_some_and(has))
        };
        let lanes = BTreeMap::from_iter(of_class("name").map(|it| (it.text().unwrap(), number(it, "x"))));
        let rows = of_class("band").skip(1).map(|band| number(band, "y") + number(band, "height") / 2.0);
        let points: Vec<Point> =
            steps.iter().zip(rows).map(|(it, y)| (lanes[file.node_of(&it.event)], y)).collect();
        let deliveries = steps.iter().enumerate().filter_map(|(at, step)| Some((at, step.event.message()?)));
        assert_eq!(of_class("arrow").count(), deliveries.clone().count(), "seed {seed}");
        let mut unused = Vec::from_iter(steps.iter().map(|step| step.sent.clone()));
        for (arrow, (at, id)) in of_class("arrow").zip(deliveries) {
            let corners = arrow.attribute("d").unwrap()[1..].split('L').map(|it| it.split_once(' ').unwrap());
            let corners: Vec<Point> =
                corners.map(|(x, y)| (x.parse().unwrap(), y.parse().unwrap())).collect();
            let sent = points[..at].iter().position(|point| *point == corners[0]).unwrap();
            assert!(
                steps[sent].sent.contains(&id) && corners.last() == Some(&points[at]),
                "seed {seed}: {at}"
            );
            if !duplicates.contains(&(at + 1)) {
                let copy = unused[sent].iter().position(|other| *other == id);
                unused[sent].remove(copy.unwrap_or_else(|| panic!("seed {seed}: {at} takes a copy again")));
            }
            for other in &points[sent + 1..at] {
                let is_clear = corners.windows(2).all(|ends| distance(*other, ends[0], ends[1]) > 7.0);
                assert!(is_clear, "seed {seed}: the arrow of {at} passes through {other:?}");
            }
        }
    }
}
