//! Reconciles a download with those of earlier runs: the submissions that it lacks, and the entries that were not graded.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::console::{listed, note};
use crate::grade::intake::Intake;
use crate::grade::intake::origin::Origin;
use crate::grade::store::grades::Graded;
use crate::grade::store::log::Log;
use crate::grade::store::stored;

/// The file's name, in the folder of results.
const FILE: &str = "downloads.json";
const SCHEMA: u32 = 1;

/// The things that need a person in all downloads of a grading.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Downloads {
    schema: u32,
    /// Each question, with the paths of the run that raised it.
    questions: BTreeMap<String, BTreeSet<String>>,
    /// The paths of all runs.
    #[serde(default)]
    paths: BTreeSet<String>,
    /// The submissions with points that were taken out of the log, by name.
    #[serde(default)]
    withdrawn: BTreeMap<String, Withdrawn>,
}

/// A submission that was dropped, with the facts by which it is recognized under a new name.
#[derive(Debug, Serialize, Deserialize)]
struct Withdrawn {
    points: f64,
    hash: String,
    #[serde(default)]
    origin: Origin,
    /// The submissions that had the same files already.
    copies: BTreeSet<String>,
}

impl Downloads {
    /// Reads them from the first of some folders of results that has them.
    pub(crate) fn read(folders: &[&Path]) -> Result<Self> {
        let Some(path) = folders.iter().map(|folder| folder.join(FILE)).find(|path| path.exists()) else {
            let page = folders.iter().find_map(|folder| portable::read_text(folder.join("index.html")).ok());
            return Ok(Self::recover(&page.unwrap_or_default()));
        };
        stored::read(&path, SCHEMA)
    }

    /// Finds the questions in the class page, which is the only place where older folders have them.
    fn recover(page: &str) -> Self {
        let endings = ["as it belongs to no submission", "so they are numbered"];
        let entities = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'"), ("&amp;", "&")];
        let unescaped =
            |item: &str| entities.iter().fold(item.to_owned(), |text, (from, to)| text.replace(from, to));
        let items = page.lines().filter_map(|line| line.strip_prefix("<li>")?.strip_suffix("</li>"));
        let items = items.filter(|item| endings.iter().any(|ending| item.ends_with(ending)));
        Self { questions: items.map(|item| (unescaped(item), BTreeSet::new())).collect(), ..Self::default() }
    }

    /// Replaces the questions about the paths that were read again.
    pub(crate) fn update(&mut self, paths: &[PathBuf], intake: &Intake, log: &Log) -> Result<()> {
        let paths = paths.iter().map(|path| Ok(path.canonicalize()?.display().to_string()));
        let paths: BTreeSet<String> = paths.collect::<Result<_>>()?;
        // A recovered question has no paths.
        let is_all = log.all().all(|old| intake.downloads.contains(&old.origin.download));
        self.questions.retain(|_, of| if of.is_empty() { !is_all } else { !of.is_subset(&paths) });
        self.questions.extend(intake.attention().into_iter().map(|line| (line, paths.clone())));
        self.paths.extend(paths);
        Ok(())
    }

    /// Adds what the shards of a class know.
    pub(crate) fn merge(&mut self, shards: Vec<Self>) {
        self.questions.retain(|_, of| shards.iter().all(|shard| !of.is_subset(&shard.paths)));
        for shard in shards {
            self.questions.extend(shard.questions);
            self.paths.extend(shard.paths);
            self.withdrawn.extend(shard.withdrawn);
        }
    }

    pub(crate) fn write(self, out: &Path) -> Result<()> {
        stored::write(&out.join(FILE), &Self { schema: SCHEMA, ..self })
    }

    /// Returns all questions, given the submissions that have results.
    pub(crate) fn all_questions(&self, class: &[Graded]) -> impl Iterator<Item = String> {
        let is_back = |name: &String, old: &Withdrawn| {
            class.iter().any(|new| {
                let is_renamed = (&new.hash, &new.origin.at) == (&old.hash, &old.origin.at)
                    && !old.copies.contains(&new.name);
                new.name == *name || new.origin.uploads.contains(name) || is_renamed
            })
        };
        let gone = self.withdrawn.iter().filter(move |(name, old)| !is_back(name, old));
        let gone = gone.map(|(name, Withdrawn { points, .. })| {
            format!("{name} is no longer among the submissions, so its {points} points do not count")
        });
        self.questions.keys().cloned().chain(gone)
    }

    /// Takes submissions out of the log, once this file remembers them. Returns their names.
    pub(crate) fn withdraw(
        mut self,
        log: &mut Log,
        out: &Path,
        is_gone: impl Fn(&Graded) -> bool,
    ) -> Result<Vec<String>> {
        for old in log.all().filter(|old| is_gone(old) && (old.earned() > 0.0 || !old.versions.is_empty())) {
            let copies =
                log.all().filter(|other| other.hash == old.hash).map(|other| other.name.clone()).collect();
            let (hash, origin) = (old.hash.clone(), old.origin.clone());
            self.withdrawn.insert(old.name.clone(), Withdrawn { points: old.earned(), hash, origin, copies });
        }
        self.write(out)?;
        log.withdraw(is_gone)
    }

    /// Takes submissions out of a resumed grading if their download no longer has them, or has them under a new name. Another path may
    /// replace their download or only add to it, so a submission that it lacks stays.
    pub(crate) fn reconcile(self, log: &mut Log, intake: &Intake, out: &Path) -> Result<()> {
        let names: BTreeSet<&String> = intake.submissions.iter().map(|one| &one.name).collect();
        let uploads: BTreeSet<&String> =
            intake.submissions.iter().flat_map(|one| &one.origin.uploads).collect();
        let gone = self.withdraw(log, out, |old| {
            !names.contains(&old.name)
                && (intake.downloads.contains(&old.origin.download) || uploads.contains(&old.name))
        })?;
        if !gone.is_empty() {
            note(format!("no longer among the submissions: {}", gone.join(", ")));
        }

        let others = log.all().filter(|old| !names.contains(&old.name) && !old.origin.is_replacement);
        let others = listed(others.map(|old| &old.name));
        if !others.is_empty() {
            note(format!("not in this download, so they keep their results: {others}"));
        }
        Ok(())
    }
}
