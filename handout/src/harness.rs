//! Tells the grader which memory limit a handout's test harness needs.

use anyhow::Result;
use format::Handout;
use serde::{Deserialize, Serialize};

use crate::tree::Tree;

/// The kind of memory that tests fit their searches to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum MemoryLimit {
    Resident,
    AddressSpace,
}

/// The contents of `HANDOUT.json`. [`Handout`] cannot gain a field, because users' code may list them all.
#[derive(Serialize, Deserialize)]
struct Description {
    #[serde(flatten)]
    handout: Handout,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    memory_limit: Option<MemoryLimit>,
}

/// Returns the text of `HANDOUT.json`, with the limit that the harness declares in its manifest.
pub(crate) fn describe(handout: &Handout, tree: &Tree) -> Result<String> {
    let manifest = tree.text("tests/support/Cargo.toml").unwrap_or_default();
    let manifest: serde_json::Value = toml_edit::de::from_str(manifest)?;
    let memory_limit = Deserialize::deserialize(&manifest["package"]["metadata"]["handout"]["memory-limit"])?;

    Ok(serde_json::to_string_pretty(&Description { handout: handout.clone(), memory_limit })? + "\n")
}

pub(crate) fn memory_limit(handout: &Tree) -> Result<MemoryLimit> {
    let description: Description = serde_json::from_str(handout.text(Handout::FILE)?)?;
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

        tree.add_text(Handout::FILE, made.description.to_json().unwrap());
        assert_eq!(memory_limit(&tree).unwrap(), MemoryLimit::AddressSpace);

        tree.add_text("tests/support/src/effort.rs", "TESTKIT_MEMORY");
        assert_eq!(memory_limit(&tree).unwrap(), MemoryLimit::Resident);
    }
}
