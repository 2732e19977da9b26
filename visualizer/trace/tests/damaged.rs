//! A damaged file is refused, or can be shown.
#![cfg(test)]

use std::path::Path;

use trace::file::Clocks;
use trace::{TraceFile, sample, text};

#[test]
fn broken_files_cause_errors_not_panics() {
    let json = serde_json::to_string(&sample::violated()).unwrap();
    // Replaces every number by others in turn, so that references are invalid or refer to something else.
    let places: Vec<usize> =
        json.char_indices().filter(|(_, c)| c.is_ascii_digit()).map(|(place, _)| place).collect();
    let mut accepted = 0;
    for &place in &places {
        for digit in ["0", "7", "99999", "-1", "1e400", "\"x\"", "[]"] {
            let broken = format!("{}{digit}{}", &json[..place], &json[place + 1..]);
            if let Ok(trace) = TraceFile::parse(Path::new("t.json"), broken.as_bytes()) {
                // What is accepted can be shown.
                let _text = text::lines(&trace, &text::Layout::default());
                accepted += usize::from(broken != json);
            }
        }
    }
    assert!(accepted >= places.len(), "only {accepted} changed files were accepted");
}

#[test]
fn a_prefix_keeps_its_times_and_nothing_later() {
    let mut trace = sample::timed();
    let json = serde_json::to_vec(&trace).unwrap();
    assert_eq!(TraceFile::parse("t".as_ref(), &json).unwrap().clocks(), trace.clocks());
    trace.steps.truncate(1);
    let clocks = trace.clocks().unwrap();
    assert_eq!((clocks.needs, clocks.times_ns.len(), clocks.spans.len()), (None, 2, 2));
    assert!(clocks.spans.iter().all(|span| span.ended.is_none() && span.overdue.is_none()));
}

#[test]
fn malformed_times_count_as_missing() {
    let breaks: [fn(&mut Clocks); 5] = [
        |clocks| clocks.times_ns.truncate(2),
        |clocks| clocks.times_ns.reverse(),
        |clocks| clocks.spans[0].node = 99,
        |clocks| clocks.spans[1].ended = Some(0),
        |clocks| clocks.needs = Some("\x1b[2J".to_owned()),
    ];
    for damage in breaks {
        let mut trace = sample::timed();
        let mut clocks = trace.clocks().unwrap();
        damage(&mut clocks);
        trace.set_clocks(Some(&clocks));
        assert_eq!(trace.clocks(), None, "{clocks:?}");
    }
}
