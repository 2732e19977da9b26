//! The labs of a repository as their manifests describe them: packages, suites, test kits and prerequisites.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use format::{Choice, lab_of};
use toml_edit::{DocumentMut, Item};

use crate::manifest::{self, Suite};
use crate::markers::{self, Applied};
use crate::tree::Tree;

/// See the module.
#[derive(Debug)]
pub(crate) struct Labs {
    pub(crate) suites: Vec<Suite>,
    /// The members of the workspace, by folder.
    pub(crate) packages: BTreeMap<String, Package>,
}

/// A member of the workspace.
#[derive(Debug)]
pub(crate) struct Package {
    pub(crate) name: String,
    /// The paths that it or its suites compile: other packages, a library elsewhere, and modules in `tests/`.
    needs: Vec<String>,
}

/// Returns the manifest of a package as graders compile it. In a handout, lab 4's names the stand-in.
fn as_graded(tree: &Tree, folder: &str) -> Result<DocumentMut> {
    let path = format!("{folder}/Cargo.toml");
    match Choice::of(&path, tree.text(&path)?.as_bytes()) {
        Some(choice) => Ok(choice.as_graded().parse()?),
        None => manifest::parse(tree, &path),
    }
}

impl Labs {
    /// Reads the manifests.
    pub(crate) fn read(tree: &Tree) -> Result<Self> {
        let suites = manifest::suites(tree)?;
        let shared: BTreeMap<_, _> =
            manifest::dependencies_with_paths(&manifest::parse(tree, "Cargo.toml")?).into_iter().collect();
        let beside_suites: BTreeSet<&str> = tree.0.keys().filter_map(|path| entry_of_tests(path)).collect();
        let mut packages = BTreeMap::new();
        for folder in manifest::packages(tree)? {
            let manifest = manifest::parse(tree, &format!("{folder}/Cargo.toml"))?;
            let own = suites.iter().filter(|suite| suite.folder == folder);
            let mut entries: BTreeSet<&str> = own.filter_map(|suite| entry_of_tests(&suite.source)).collect();
            let code = public_code(tree, &entries);
            entries.extend(beside_suites.iter().filter(|entry| {
                let name = entry.trim_start_matches("tests/");
                let is_module =
                    code.contains(&format!("mod {name};")) && !code.contains(&format!("/{name}.rs\"]"));
                is_module || code.contains(&format!("#[path = \"{name}/"))
            }));
            let code = public_code(tree, &entries);
            let mut needs: Vec<String> = entries.into_iter().map(str::to_owned).collect();
            needs.extend(manifest::library(&folder, &as_graded(tree, &folder)?));
            for kind in ["dependencies", "dev-dependencies"] {
                for (name, item) in manifest
                    .get(kind)
                    .and_then(Item::as_table_like)
                    .into_iter()
                    .flat_map(|table| table.iter())
                {
                    // Other dev-dependencies serve the instructors' tests, and may hold solutions.
                    if kind == "dependencies" || code.contains(&format!("{}::", name.replace('-', "_"))) {
                        needs.extend(match item.get("path").and_then(Item::as_str) {
                            Some(path) => manifest::normal(&format!("{folder}/{path}")),
                            None => shared.get(name).cloned(),
                        });
                    }
                }
            }
            let name = manifest["package"]["name"].as_str().unwrap_or(&folder).to_owned();
            packages.insert(folder, Package { name, needs });
        }
        Ok(Self { suites, packages })
    }

    /// Returns the names of all labs.
    pub(crate) fn names(&self) -> BTreeSet<String> {
        self.packages.keys().filter_map(|folder| lab_of(folder)).map(str::to_owned).collect()
    }

    /// Returns the paths that some labs need, directly or not.
    pub(crate) fn needs(&self, labs: &BTreeSet<String>) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        let mut waiting: Vec<String> = labs.iter().map(|lab| format!("labs/{lab}")).collect();
        while let Some(path) = waiting.pop() {
            let belongs = |folder: &str| match lab_of(&path) {
                Some(lab) => lab_of(folder) == Some(lab) && !folder.contains("/tests/"),
                None => folder == path,
            };
            if found.insert(path.clone()) {
                let packages = self.packages.iter().filter(|(folder, _)| belongs(folder));
                waiting.extend(packages.flat_map(|(_, package)| package.needs.iter().cloned()));
            }
        }
        found
    }

    /// Returns some labs and all that they build on.
    ///
    /// # Errors
    ///
    /// A lab is unknown.
    pub(crate) fn with_prerequisites(&self, labs: &BTreeSet<String>) -> Result<BTreeSet<String>> {
        let known = self.names();
        if let Some(lab) = labs.iter().find(|lab| !known.contains(*lab)) {
            bail!("unknown lab `{lab}`; known labs: {}", Vec::from_iter(known).join(", "));
        }
        Ok(self.needs(labs).iter().filter_map(|path| lab_of(path)).map(str::to_owned).collect())
    }
}

/// Returns `tests/name` for `tests/name.rs` and for all files in `tests/name/`.
pub(crate) fn entry_of_tests(path: &str) -> Option<&str> {
    let name = path.strip_prefix("tests/")?.split('/').next()?.trim_end_matches(".rs");
    Some(&path[.."tests/".len() + name.len()])
}

/// Returns the code of some entries of `tests/` as students get it, without comments.
fn public_code(tree: &Tree, entries: &BTreeSet<&str>) -> String {
    let mut code = String::new();
    let files =
        entries.iter().flat_map(|entry| tree.0.keys().filter(|path| entry_of_tests(path) == Some(*entry)));
    for path in files.filter(|path| path.ends_with(".rs")) {
        let text = tree.text(path).unwrap_or_default();
        let applied = markers::mentions_marker(text).map(|_| markers::apply(path, text));
        let text = match &applied {
            None => text,
            Some(Ok(Applied::Skeleton(skeleton))) => &skeleton.text,
            Some(_) => "",
        };
        code.extend(text.split_inclusive('\n').filter(|line| !line.trim_start().starts_with("//")));
    }
    code
}
