//! The labs of a repository as their manifests describe them: packages, suites, test kits and prerequisites.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use format::{Choice, folders_around, lab_of};
use toml_edit::DocumentMut;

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
    /// The folders of the packages that its library and programs depend on.
    dependencies: Vec<String>,
    /// The same for its tests.
    dev_dependencies: Vec<String>,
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
        let members = manifest::packages(tree)?;
        let is_member = |folder: &str| members.iter().any(|member| member == folder);
        let mut beside_suites: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for path in tree.0.keys() {
            if let Some(entry) = entry_of_tests(path, is_member) {
                beside_suites.entry(entry).or_default().push(path);
            }
        }
        let code_of = |entries: &BTreeSet<&str>| {
            public_code(tree, entries.iter().filter_map(|entry| beside_suites.get(entry)).flatten().copied())
        };

        let mut packages = BTreeMap::new();
        for folder in members.iter().cloned() {
            let manifest = manifest::parse(tree, &format!("{folder}/Cargo.toml"))?;
            let own = suites.iter().filter(|suite| suite.folder == folder);
            let mut entries: BTreeSet<&str> =
                own.filter_map(|suite| entry_of_tests(&suite.source, is_member)).collect();
            let code = code_of(&entries);
            entries.extend(beside_suites.keys().filter(|entry| {
                let name = entry.trim_start_matches("tests/");
                let is_module =
                    code.contains(&format!("mod {name};")) && !code.contains(&format!("/{name}.rs\"]"));
                is_module || code.contains(&format!("#[path = \"{name}/"))
            }));
            let code = code_of(&entries);
            let mut needs: Vec<String> = entries.into_iter().map(str::to_owned).collect();
            needs.extend(manifest::library(&folder, &as_graded(tree, &folder)?));

            let ours = |kind: &str| manifest::local_dependencies(&folder, &manifest, kind, &shared);
            let dependencies = [ours("dependencies"), ours("build-dependencies")].concat();
            let dev_dependencies = ours("dev-dependencies");
            // Other dev-dependencies serve the instructors' tests, and may hold solutions.
            let is_used =
                |(name, _): &&(String, String)| code.contains(&format!("{}::", name.replace('-', "_")));
            let used = dependencies.iter().chain(dev_dependencies.iter().filter(is_used));
            needs.extend(used.map(|(_, folder)| folder.clone()));

            let package = Package {
                name: manifest["package"]["name"].as_str().unwrap_or(&folder).to_owned(),
                needs,
                dependencies: dependencies.into_iter().map(|(_, folder)| folder).collect(),
                dev_dependencies: dev_dependencies.into_iter().map(|(_, folder)| folder).collect(),
            };
            packages.insert(folder, package);
        }
        Ok(Self { suites, packages })
    }

    /// Returns the names of all labs.
    pub(crate) fn names(&self) -> BTreeSet<String> {
        self.packages.keys().filter_map(|folder| lab_of(folder)).map(str::to_owned).collect()
    }

    /// Returns the unit in which a file below `tests/` is handed out: its package, or else its suite or module.
    pub(crate) fn entry_of_tests<'a>(&self, path: &'a str) -> Option<&'a str> {
        entry_of_tests(path, |folder| self.packages.contains_key(folder))
    }

    /// Returns the folders of some packages, and of all that they depend on.
    pub(crate) fn with_dependencies<'a>(
        &'a self,
        folders: impl IntoIterator<Item = &'a str>,
    ) -> BTreeSet<&'a str> {
        let mut found = BTreeSet::new();
        let mut waiting = Vec::from_iter(folders);
        while let Some(folder) = waiting.pop() {
            if found.insert(folder)
                && let Some(package) = self.packages.get(folder)
            {
                waiting.extend(package.dependencies.iter().map(String::as_str));
            }
        }
        found
    }

    /// Returns for each package outside the labs whether the labs' tests link it.
    pub(crate) fn linked(&self) -> BTreeMap<String, bool> {
        let has_suite = |folder: &str| self.suites.iter().any(|suite| suite.folder == folder);
        let tested = self.packages.iter().filter(|(folder, _)| has_suite(folder));
        let roots = tested.flat_map(|(folder, package)| package.dev_dependencies.iter().chain([folder]));
        let linked = self.with_dependencies(roots.map(String::as_str));

        let tools = self.packages.keys().filter(|folder| lab_of(folder).is_none());
        tools.map(|folder| (folder.clone(), linked.contains(folder.as_str()))).collect()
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

/// Returns the innermost package around a file below `tests/`. Without one, returns `tests/name` for `tests/name.rs` and for all
/// files in `tests/name/`.
fn entry_of_tests(path: &str, is_package: impl Fn(&str) -> bool) -> Option<&str> {
    let name = path.strip_prefix("tests/")?.split('/').next()?.trim_end_matches(".rs");
    let package = folders_around(path).find(|folder| is_package(folder));
    Some(package.unwrap_or(&path[.."tests/".len() + name.len()]))
}

/// Returns the code of some files as students get it, without comments.
fn public_code<'a>(tree: &Tree, files: impl Iterator<Item = &'a str>) -> String {
    let mut code = String::new();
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
