//! Mutants of seeded bugs. A bug often adds a wrong check, which no mutant of the reference has; these vary the comparison in it.

use anyhow::{Context, Result};

use crate::bugs::Bug;
use crate::mutants::quantities::Quantities;
use crate::mutants::rewrite::{self, Mutant, Scope};
use crate::tree::Tree;

/// A seeded bug with its mutants.
#[derive(Debug)]
pub(super) struct Seeded {
    pub(super) bug: Bug,
    /// The files of its patch, with the bug and the switches.
    pub(super) files: Tree,
    pub(super) mutants: Vec<Mutant>,
}

/// Returns the seeded bugs of a lab, with mutants of the comparisons of quantities in their new lines.
pub(super) fn mutate(source: &Tree, reference: &Tree, lab: &str) -> Result<Vec<Seeded>> {
    let quantities = Quantities::read(source, lab)?;
    let of_lab = Bug::read_all(source)?.into_iter().filter(|bug| bug.lab == lab);
    of_lab.map(|bug| mutate_bug(bug, reference, &quantities)).collect()
}

fn mutate_bug(bug: Bug, reference: &Tree, quantities: &Quantities) -> Result<Seeded> {
    let mut files = Tree::default();
    for path in bug.patch.paths() {
        files.add_text(path, reference.text(path)?);
    }
    bug.patch.apply(&mut files).with_context(|| bug.name.clone())?;

    let mut mutants = Vec::new();
    for path in Vec::from_iter(files.0.keys().filter(|path| path.ends_with(".rs")).cloned()) {
        let before = reference.text(&path)?;
        let after = files.text(&path)?;
        let lines = Vec::from_iter(after.lines());
        let is_new = |line: usize| before.lines().all(|old| old.trim() != lines[line - 1].trim());
        let scope = Scope { mutable: &is_new, quantities, only_comparisons: true };
        let text = rewrite::rewrite(&format!("{}.patch", bug.name), after, scope, &mut mutants)?;
        files.add_text(&path, text);
    }
    Ok(Seeded { bug, files, mutants })
}
