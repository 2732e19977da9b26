//! Handles external tools that are not installed.

use std::io::{self, Write};

/// Fails the test in CI; elsewhere reports that it is skipped.
pub(crate) fn missing(tool: &str, test: &str) {
    assert!(std::env::var_os("CI").is_none(), "`{test}` needs {tool}, which is not installed");
    // The harness captures `eprintln!`, and would hide the notice.
    let _closed = writeln!(io::stderr(), "SKIPPED {test}: {tool} is not installed");
}
