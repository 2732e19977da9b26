//! Opens a stored trace, with today's names for the course's properties and stages.

use std::path::Path;

use trace::TraceFile;
use trace::file::TraceFileError;

/// Reads a trace file.
pub(crate) fn load(path: &Path) -> Result<TraceFile, TraceFileError> {
    let trace = TraceFile::load(path)?;
    #[cfg(feature = "student")]
    let trace = crate::student::old_names::replaced(trace);
    Ok(trace)
}
