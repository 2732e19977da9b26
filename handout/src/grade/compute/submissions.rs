//! Finds a submission by any name that a download gave it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use unicode_normalization::UnicodeNormalization;

use crate::grade::intake::origin::Origin;
use crate::grade::store::uploads::Uploads;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Submissions {
    /// The positions of the uploads, by the name of their submission.
    pub(super) uploads: BTreeMap<String, BTreeSet<usize>>,
    /// The submissions that each other name stands for.
    aliases: BTreeMap<String, BTreeSet<String>>,
}

impl Submissions {
    pub(super) fn of(uploads: &Uploads, origins: &[Origin]) -> Self {
        let mut all = Self::default();
        for (at, upload) in uploads.all.iter().enumerate() {
            all.uploads.entry(upload.name.clone()).or_default().insert(at);
            for alias in origins[at].aliases() {
                all.aliases.entry(alias.nfc().collect()).or_default().insert(upload.name.clone());
            }
        }
        all
    }

    /// Returns the submissions that a name may mean.
    pub(super) fn called(&self, name: &str) -> Vec<&String> {
        let name: String = name.trim().nfc().collect();
        match self.uploads.get_key_value(&name) {
            Some((exact, _)) => vec![exact],
            None => self.aliases.get(&name).into_iter().flatten().collect(),
        }
    }

    /// Returns the one submission that a name means.
    pub(super) fn one(&self, name: &str) -> Result<&String> {
        let mut found = self.called(name);
        ensure!(found.len() < 2, "`{name}` fits several submissions");
        found.pop().with_context(|| format!("no submission is called `{name}`"))
    }
}
