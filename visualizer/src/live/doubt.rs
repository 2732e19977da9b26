//! The warning that a failure may be no bug. A session decides whether a branch is [outside](TraceFile::is_outside) its settings.

use trace::file::{Finding, TraceFile, VerdictKind};

/// The warning for a failure that is outside the settings of its search.
pub(crate) const DOUBT: &str = "perhaps no bug: the test or search may not allow these events";

/// That warning, if it applies to the finding of a trace.
pub(crate) fn doubt(file: &TraceFile) -> Option<&'static str> {
    (file.is_outside() && may_assume_settings(&file.verdict)).then_some(DOUBT)
}

/// Whether a finding may come from an assumption: that of an invariant, or that of a handler which asserts or waits for something.
pub(crate) fn may_assume_settings(finding: &Finding) -> bool {
    finding.kind == VerdictKind::Violated || finding.kind.is_of_handler()
}

/// Gives a trace a new finding. Its reason begins with the warning, if that applies, so that every reader of the file shows it.
pub(crate) fn set_finding(file: &mut TraceFile, finding: Finding) {
    file.verdict = finding;
    if let Some(warning) = doubt(file) {
        file.verdict.reason = format!("({warning}) {}", file.verdict.reason).trim_end().to_owned();
    }
}
