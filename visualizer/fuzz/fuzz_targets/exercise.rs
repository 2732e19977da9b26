//! The body of the fuzz target. `visualizer/tests/cli.rs` compiles and runs it too, without libFuzzer.

use std::path::Path;

use trace::{Model, TraceFile};
use visualizer::export::{Format, export};
use visualizer::session::Session;
use visualizer::{plain, screenshot};

/// Shows and exports the bytes as a trace. Returns the last screen, or `None` if the loader rejects them.
pub(crate) fn exercise(bytes: &[u8]) -> Option<String> {
    let model = Model::new(TraceFile::parse(Path::new("fuzzed"), bytes).ok()?);
    for (_, format, _) in Format::ALL {
        let _refused_or_written = export(&model, "fuzzed", format);
    }
    let mut session = Session::new(model, None);
    let mut out = Vec::new();
    plain::report(&mut session, &mut out).expect("a vector can be written to");
    plain::run(&mut session, "state; pending; why; past; chain; notes", &mut out).expect("as above");
    Some(screenshot(session, 120, 40, &["4", "Enter", "2", "E", "Z"]))
}
