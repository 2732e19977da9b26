//! Downloads the crates that a handout needs, since the sandbox has no network.

use std::path::Path;

use anyhow::{Result, ensure};

use crate::cargo::Cargo;
use crate::console::note;

/// Fetches the locked dependencies of a clean handout, unless cargo has those of the `selected` packages. No code of theirs runs.
pub(super) fn fetch(handout: &Path, selected: &[String]) -> Result<()> {
    // `cargo fetch --offline` would also ask for crates that no build on this machine uses.
    let mut check = vec!["tree", "--locked"];
    check.extend(selected.iter().map(String::as_str));
    if Cargo::new(handout).offline().run(&check)?.success() {
        return Ok(());
    }

    note("downloading the handout's dependencies …");
    let fetched = Cargo::new(handout).run(&["fetch", "--locked"])?;
    ensure!(
        fetched.success(),
        "cannot download the handout's dependencies; run this once with a network:\n{}",
        fetched.stderr_tail(10)
    );
    Ok(())
}
