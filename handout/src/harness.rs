//! Tells the grader which memory limit a handout's test harness needs.

use anyhow::Result;
use format::{Handout, MemoryLimit};
use serde::Deserialize;

use crate::manifest;
use crate::tree::Tree;

/// Returns the limit that the harness declares in its manifest.
pub(crate) fn declared(tree: &Tree) -> Result<Option<MemoryLimit>> {
    for package in manifest::packages(tree)? {
        let manifest: serde_json::Value =
            toml_edit::de::from_str(tree.text(&format!("{package}/Cargo.toml"))?)?;
        if let Some(limit) =
            Deserialize::deserialize(&manifest["package"]["metadata"]["handout"]["memory-limit"])?
        {
            return Ok(Some(limit));
        }
    }
    Ok(None)
}

pub(crate) fn memory_limit(handout: &Tree) -> Result<MemoryLimit> {
    let description: Handout = serde_json::from_str(handout.text(Handout::FILE)?)?;
    Ok(description.memory_limit.unwrap_or_else(|| undeclared(handout)))
}

/// Handouts up to 2026.6 declare no limit. Only their source shows it, since instructors choose their own version numbers.
fn undeclared(handout: &Tree) -> MemoryLimit {
    match handout.text("tests/support/src/effort.rs") {
        Ok(source) if !source.contains("TESTKIT_MEMORY") => MemoryLimit::AddressSpace,
        _ => MemoryLimit::Resident,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::generate;

    #[test]
    fn the_source_decides_only_for_a_handout_that_declares_no_limit() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let made = generate::build(source, &format::Selection::default()).unwrap();
        let mut tree = made.tree;
        tree.add_text("tests/support/src/effort.rs", "");
        assert_eq!(memory_limit(&tree).unwrap(), MemoryLimit::Resident);

        let old = Handout { memory_limit: None, ..made.description };
        tree.add_text(Handout::FILE, old.to_json().unwrap());
        assert_eq!(memory_limit(&tree).unwrap(), MemoryLimit::AddressSpace);

        tree.add_text("tests/support/src/effort.rs", "TESTKIT_MEMORY");
        assert_eq!(memory_limit(&tree).unwrap(), MemoryLimit::Resident);
    }
}
