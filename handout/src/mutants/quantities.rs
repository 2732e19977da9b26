//! The quantities of a solution that a student could confuse, such as Raft's commit index and last index.

use std::collections::BTreeMap;

use anyhow::{Context, Result};

use crate::tree::Tree;

/// Expressions of one type that can stand for each other, by their names.
type Kind = BTreeMap<String, String>;

/// The kinds of quantities, by the type or function in which their expressions are valid.
#[derive(Debug, Default)]
pub(super) struct Quantities(BTreeMap<String, Vec<Kind>>);

/// A quantity in place of another.
#[derive(Debug)]
pub(super) struct Confusion<'a> {
    /// The name of the right quantity.
    pub(super) right: &'a str,
    /// The name of the wrong one.
    pub(super) wrong: &'a str,
    /// The expression of the wrong one.
    pub(super) code: &'a str,
}

impl Quantities {
    /// Reads the list of a lab, if it has one.
    pub(super) fn read(source: &Tree, lab: &str) -> Result<Self> {
        let path = format!("handout/mutants/{lab}.quantities.toml");
        if !source.0.contains_key(&path) {
            return Ok(Self::default());
        }
        let kinds = toml_edit::de::from_str(source.text(&path)?);
        kinds.map(Self).with_context(|| format!("cannot read `{path}`"))
    }

    /// Returns what an expression could be confused with, in a function or in a method of `owner`.
    pub(super) fn confusions(&self, owner: Option<&str>, function: &str, code: &str) -> Vec<Confusion<'_>> {
        let recursion = format!("self.{function}(");
        let mut confusions = Vec::new();
        for kind in self.kinds(owner, function) {
            let Some((right, _)) = kind.iter().find(|(_, known)| *known == code) else { continue };
            let others = kind.iter().filter(|(name, code)| *name != right && !code.contains(&recursion));
            confusions.extend(others.map(|(wrong, code)| Confusion { right, wrong, code }));
        }
        confusions
    }

    /// Returns whether some code contains a quantity.
    pub(super) fn occur_in(&self, owner: Option<&str>, function: &str, code: &str) -> bool {
        self.kinds(owner, function).flat_map(Kind::values).any(|known| code.contains(known))
    }

    fn kinds(&self, owner: Option<&str>, function: &str) -> impl Iterator<Item = &Kind> + use<'_> {
        let of_owner = owner.and_then(|owner| self.0.get(owner));
        of_owner.into_iter().chain(self.0.get(function)).flatten()
    }
}
