//! Keeps the traces of failures, with pages and transcripts of them.

use std::path::Path;

use anyhow::Result;

use crate::grade::report::cluster;
use crate::grade::run::slot::Slot;
use crate::grade::store::stored;
use crate::results::Record;

/// The largest trace that is kept, and the largest page of one.
pub(crate) const MOST_TRACE: u64 = 8 << 20;
const MOST_PAGE: u64 = 32 << 20;
/// The largest transcript that is kept.
const MOST_TEXT: u64 = 1 << 20;

/// Returns the place of a test's trace in a submission's folder.
pub(crate) fn path(suite: &str, test: &str) -> String {
    let name = format!("{suite}-{test}").replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");
    format!("traces/{name}.json")
}

/// Copies the trace of a failure next to the other results, with a page to step through it and a transcript of its steps, and
/// names them in the record.
pub(crate) fn keep(
    slot: &Slot,
    lab: Option<&Path>,
    record: &mut Record,
    suite: &str,
    folder: &Path,
) -> Result<()> {
    let Some(trace) = record.trace.take() else { return Ok(()) };
    let Some(bytes) = slot.left(&trace, MOST_TRACE) else { return Ok(()) };
    let path = path(suite, &record.test);
    stored::write_bytes(&folder.join(&path), &bytes)?;
    cluster::note_rule(record, &bytes);
    if let Some(lab) = lab {
        export(slot, lab, record, &bytes, Path::new(&path), folder)?;
    }
    record.trace = Some(path);
    Ok(())
}

/// Writes the page and the transcript of the trace at `path` in a submission's folder, and names them in the record.
pub(crate) fn export(
    slot: &Slot,
    lab: &Path,
    record: &mut Record,
    trace: &[u8],
    path: &Path,
    folder: &Path,
) -> Result<()> {
    for (named, format, ending, most) in
        [(&mut record.page, "html", "html", MOST_PAGE), (&mut record.transcript, "text", "txt", MOST_TEXT)]
    {
        if let Some(bytes) = slot.export(lab, trace, format, most)? {
            let path = path.with_extension(ending);
            stored::write_bytes(&folder.join(&path), bytes)?;
            *named = Some(path.display().to_string());
        }
    }
    Ok(())
}
