//! Patched references, each with what its suite must say about it: the common ground of seeded bugs and steps.

mod header;
mod patch;

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};
use format::hash;

use crate::manifest::Suite;
use crate::tree::Tree;

pub(crate) use header::Header;
pub(crate) use patch::Patch;

/// The result that one kind of patch expects of its suite.
pub(crate) trait Expectation: Clone {
    /// The name of the kind in messages.
    const NOUN: &str;
    /// The folder that has a folder of patches for each lab.
    const FOLDER: &str;
    /// The keys of the header. The first describes the patch, and one is `part`.
    const KEYS: &[&str];
    /// The question that the description answers.
    const QUESTION: &str;

    fn parse(header: &Header<'_>) -> Result<Self>;
}

/// The reference with one patch.
#[derive(Clone, Debug)]
pub(crate) struct Patched<E> {
    /// The file's name without its ending.
    pub(crate) name: String,
    /// The name of the file's folder.
    pub(crate) lab: String,
    /// The description, in one line.
    pub(crate) about: String,
    /// The suite to run.
    pub(crate) part: String,
    pub(crate) expected: E,
    pub(crate) patch: Patch,
}

/// A suite, and the files to run it on.
pub(crate) struct Work<'a> {
    pub(crate) suite: &'a Suite,
    pub(crate) tree: Tree,
}

impl<E: Expectation> Patched<E> {
    /// Reads all of this kind in a repository, sorted by lab and name.
    ///
    /// # Errors
    ///
    /// Invalid files, all of them by name.
    pub(crate) fn read_all(source: &Tree) -> Result<Vec<Self>> {
        let folder = format!("{}/", E::FOLDER);
        let mut all = Vec::new();
        let mut errors = Vec::new();
        for path in source.0.keys() {
            let Some((lab, file)) = path.strip_prefix(&folder).and_then(|rest| rest.split_once('/')) else {
                continue;
            };
            let Some(name) = file.strip_suffix(".patch") else { continue };
            match source.text(path).and_then(|text| Self::parse(lab, name, text)) {
                Ok(patched) => all.push(patched),
                Err(error) => errors.push(format!("{path}: {error:#}")),
            }
        }
        if errors.is_empty() { Ok(all) } else { bail!("{}", errors.join("\n")) }
    }

    pub(crate) fn parse(lab: &str, name: &str, text: &str) -> Result<Self> {
        let header = Header::parse(text, E::KEYS)?;
        let diff: String = text.split_inclusive('\n').skip(header.lines).collect();
        Ok(Self {
            name: name.to_owned(),
            lab: lab.to_owned(),
            about: header.one(E::KEYS[0], E::QUESTION)?,
            part: header.one("part", "which suite tests it?")?,
            expected: E::parse(&header)?,
            patch: Patch::parse(&diff, header.lines + 1)?,
        })
    }

    /// Finds its suite, and applies the patch to a copy of the reference.
    pub(crate) fn work<'a>(&self, suites: &'a [Suite], reference: &Tree) -> Result<Work<'a>> {
        let suite = suites.iter().find(|suite| suite.name == self.part);
        let suite = suite.with_context(|| format!("{}: unknown suite `{}`", self.name, self.part))?;

        let mut tree = reference.clone();
        self.patch.apply(&mut tree).with_context(|| self.name.clone())?;
        if let Some(path) = self.patch.paths().find(|path| !path.starts_with("labs/")) {
            bail!("{}: `{path}` is not a file of a lab", self.name);
        }
        Ok(Work { suite, tree })
    }
}

/// Checks that all patches fit the reference.
///
/// # Errors
///
/// Those that do not, with the reasons.
pub(crate) fn fit<E: Expectation>(all: &[Patched<E>], suites: &[Suite], reference: &Tree) -> Result<()> {
    let errors = all.iter().filter_map(|patched| patched.work(suites, reference).err());
    let problems = Vec::from_iter(errors.map(|error| format!("{error:#}")));
    if problems.is_empty() { Ok(()) } else { bail!("{}", problems.join("\n")) }
}

/// The patches that a command asks for. An empty field allows all.
#[derive(Clone, Debug)]
pub(crate) struct Filter {
    pub(crate) suites: Vec<String>,
    pub(crate) labs: Vec<String>,
    pub(crate) names: Vec<String>,
}

impl Filter {
    /// Returns those that match.
    ///
    /// # Errors
    ///
    /// A name is unknown, or nothing matches.
    pub(crate) fn select<E: Expectation>(&self, all: &[Patched<E>]) -> Result<Vec<Patched<E>>> {
        if all.is_empty() {
            bail!("no {} is in {}; only files that git knows count", E::NOUN, E::FOLDER);
        }
        if let Some(name) = self.names.iter().find(|name| all.iter().all(|patched| patched.name != **name)) {
            bail!(
                "no {} is called `{name}`; the files in {} that git knows have the names",
                E::NOUN,
                E::FOLDER
            );
        }

        let allows = |wanted: &[String], name: &String| wanted.is_empty() || wanted.contains(name);
        let mut selected = all.to_vec();
        selected.retain(|patched| {
            allows(&self.suites, &patched.part)
                && allows(&self.labs, &patched.lab)
                && allows(&self.names, &patched.name)
        });
        if selected.is_empty() {
            let known =
                BTreeSet::from_iter(all.iter().map(|patched| format!("{} of {}", patched.part, patched.lab)));
            bail!(
                "no {} matches; there are some for these suites: {}",
                E::NOUN,
                Vec::from_iter(known).join(", ")
            );
        }
        Ok(selected)
    }
}

/// Chooses some, the same for the same seed: those whose names, hashed with it, come first.
pub(crate) fn sample<E>(mut all: Vec<Patched<E>>, count: usize, seed: &str) -> Vec<Patched<E>> {
    all.sort_by_cached_key(|patched| hash(format!("{seed} {} {}", patched.lab, patched.name).as_bytes()));
    all.truncate(count);
    all.sort_by(|a, b| (&a.lab, &a.name).cmp(&(&b.lab, &b.name)));
    all
}
