//! Rules of the repository that no lint knows.
#![cfg(test)]

#[path = "tidy/layout.rs"]
mod layout;
#[path = "tidy/requirements.rs"]
mod requirements;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use cargo_metadata::{DependencyKind, MetadataCommand, Package};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

/// The files below a folder with this ending, without build outputs and hidden folders.
fn files(folder: &Path, ending: &str, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        if path.is_dir() && name != "target" && !name.starts_with('.') {
            files(&path, ending, found);
        } else if name.ends_with(ending) {
            found.push(path);
        }
    }
}

fn all(ending: &str) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    files(&root(), ending, &mut found);
    found.sort();
    assert!(found.len() > 3, "the repository has {ending} files");
    found.into_iter().map(|path| (path.clone(), fs::read_to_string(path).unwrap())).collect()
}

#[test]
fn every_file_begins_with_its_responsibility() {
    for (path, text) in all(".rs") {
        let first = text.lines().find(|line| !line.starts_with("// ")).unwrap_or_default();
        // A lab's root is its README.
        let is_readme = text.lines().any(|line| line.starts_with("#![doc = include_str!"));
        assert!(first.starts_with("//! ") || is_readme, "{} begins with `{first}`", path.display());
    }
}

#[test]
fn in_the_students_tools_only_host_knows_the_operating_system() {
    let exempt = [
        "framework/host/src/os",
        "framework/host/src/counters.rs",
        // These run only on Unix.
        "search/allocator",
        "search/dataflow",
        "visualizer/everyorder/src/isolation",
        "labs/etcd",
        "handout/src",
        "handout/fixture",
    ];
    for (path, text) in all(".rs") {
        let path = path.strip_prefix(root()).unwrap();
        let is_product =
            path.iter().any(|part| part == "src" || part == "course") && !path.ends_with("tests.rs");
        let is_exempt = exempt.iter().any(|it| path.starts_with(it));
        if !is_product || is_exempt {
            continue;
        }

        let code = text.split("#[cfg(test)]").next().unwrap();
        for mark in ["std::os::", "rustix", "(unix)", "(windows)", "target_os", "\"/proc"] {
            assert!(!code.contains(mark), "{} has `{mark}`", path.display());
        }
    }
}

#[test]
fn every_former_name_leads_to_a_present_one() {
    let of_course = |(path, _): &(PathBuf, String)| {
        ["labs", "tests", "framework/src"].iter().any(|it| path.starts_with(root().join(it)))
    };
    let sources = String::from_iter(all(".rs").into_iter().filter(of_course).map(|(_, text)| text));
    let longest_part = |pattern: &'static str| {
        // The name of a drawn system is put together from a list.
        pattern.split("{}").flat_map(|part| part.split(", ")).max_by_key(|part| part.len()).unwrap()
    };

    for (_, name) in renamed::STAGES.iter().chain(renamed::PROPERTIES) {
        assert!(sources.contains(longest_part(name)), "nothing is named `{name}`");
    }
}

/// Otherwise its stored checkpoints could not be resumed.
#[test]
fn a_lab_with_a_renamed_property_maps_its_former_name() {
    let sources = all(".rs");
    for lab in fs::read_dir(root().join("labs")).unwrap().map(|entry| entry.unwrap().path()) {
        let own = sources
            .iter()
            .filter(|(path, _)| ["src", "course"].iter().any(|it| path.starts_with(lab.join(it))));
        let text =
            String::from_iter(own.filter_map(|(_, text)| text.split("#[cfg(test)]\nmod tests").next()));

        let is_renamed = renamed::PROPERTIES.iter().any(|(_, name)| text.contains(&format!("\"{name}\"")));
        assert!(!is_renamed || text.contains("Some(renamed::in_sentence)"), "{}", lab.display());
    }
}

#[test]
fn the_labs_and_their_pages_use_no_former_name() {
    let of_course = |path: &PathBuf| {
        ["labs", "tests"].iter().any(|it| path.starts_with(root().join(it)))
            && !path.starts_with(root().join("tests/project/stored"))
    };
    for (path, text) in all(".md").iter().chain(&all(".rs")).filter(|(path, _)| of_course(path)) {
        for (name, _) in renamed::STAGES.iter().chain(renamed::PROPERTIES) {
            let quotes = [format!("`{name}`"), format!("<code>{name}<"), format!("\"{name}\"")];
            assert!(
                !quotes.iter().any(|quote| text.contains(quote)),
                "{} has the name `{name}`",
                path.display()
            );
        }
    }
}

/// The literal names that a source gives to properties and rules, as in `Predicate::new("name", …)`.
fn property_names(source: &str) -> Vec<String> {
    let code = String::from_iter(source.lines().map(str::trim).filter(|line| !line.starts_with("//")));
    let openings = ["Predicate::", "Healing::", "Rule::", "rule(", "NAME: &str = "];
    let rests = openings.iter().flat_map(|opening| code.split(opening).skip(1));
    let arguments = rests.map(|rest| rest.trim_start_matches(|c: char| c.is_lowercase() || "_(".contains(c)));
    arguments.filter_map(|rest| Some(rest.strip_prefix('"')?.split_once('"')?.0.to_owned())).collect()
}

#[test]
fn the_index_of_raft_lists_every_property() {
    let lab = root().join("labs/raft");
    let index = fs::read_to_string(lab.join("docs/properties.md")).unwrap();
    let sources = all(".rs").into_iter().filter(|(path, _)| path.starts_with(lab.join("course/predicates")));
    let names = BTreeSet::from_iter(sources.flat_map(|(_, text)| property_names(&text)));
    assert!(names.len() > 80, "only {} properties were recognized", names.len());

    let missing = Vec::from_iter(names.iter().filter(|name| !index.contains(&format!("| `{name}`"))));
    assert!(missing.is_empty(), "labs/raft/docs/properties.md lacks {missing:#?}");
}

#[test]
fn labs_depend_on_the_framework_and_on_other_labs_only() {
    // Without programs, what two of them share, and tests.
    let programs = ["driver", "prover", "bench", "api"].map(|kind| format!("{kind}/Cargo.toml"));
    let of_labs = |(path, _): &(PathBuf, String)| {
        path.starts_with(root().join("labs"))
            && !programs.iter().any(|program| path.ends_with(program))
            && !path.iter().any(|folder| folder == "tests")
    };
    let manifests: Vec<(PathBuf, String)> = all("Cargo.toml").into_iter().filter(of_labs).collect();
    // A lab may consist of several packages.
    let name = |text: &String| text.split("name = \"").nth(1).unwrap().split('"').next().unwrap().to_owned();
    let labs: Vec<String> = manifests.iter().map(|(_, text)| name(text)).collect();
    let allowed = ["framework", "relocation", "renamed", "serde", "im", "tracing"];
    for (path, text) in manifests {
        let dependencies = text.split("\n[dependencies]\n").nth(1).unwrap().split("\n[").next().unwrap();
        for line in dependencies.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let name = line.split(['.', ' ']).next().unwrap();
            let known = allowed.contains(&name) || labs.iter().any(|lab| lab == name);
            assert!(known, "{} depends on {name}", path.display());
        }
    }
}

fn packages() -> Vec<Package> {
    MetadataCommand::new().current_dir(root()).no_deps().exec().unwrap().packages
}

/// Whether a package depends on `relocation`, directly or not. Only `for_tests` do its development dependencies count.
fn follows_copies(packages: &[Package], name: &str, for_tests: bool) -> bool {
    let Some(package) = packages.iter().find(|package| package.name == name) else { return false };
    let mut used =
        package.dependencies.iter().filter(|used| for_tests || used.kind == DependencyKind::Normal);
    name == "relocation" || used.any(|used| follows_copies(packages, &used.name, false))
}

/// The existing files that a source names in `#[path]` or includes with a macro.
fn included(source: &Path, text: &str) -> Vec<PathBuf> {
    let openings = ["#[path = \"", "include!(\"", "include_str!(\"", "include_bytes!(\""];
    let rests = openings.iter().flat_map(|opening| text.split(opening).skip(1));
    rests.filter_map(|rest| source.parent()?.join(rest.split('"').next()?).canonicalize().ok()).collect()
}

#[test]
fn packages_with_sources_outside_their_folder_depend_on_relocation() {
    let packages = packages();
    let folder = |package: &Package| package.manifest_path.parent().unwrap().canonicalize().unwrap();
    let mut stale = BTreeSet::new();
    let mut check = |package: &Package, source: PathBuf, for_tests: bool| {
        if !source.starts_with(folder(package)) && !follows_copies(&packages, &package.name, for_tests) {
            stale.insert(format!("{}: {}", package.name, source.display()));
        }
    };
    for package in &packages {
        for target in &package.targets {
            check(package, target.src_path.canonicalize().unwrap(), !target.is_lib() && !target.is_bin());
        }
    }
    for (path, text) in all(".rs") {
        for source in included(&path, &text) {
            let around = packages.iter().filter(|package| path.starts_with(folder(package)));
            // A file in no package's folder belongs to one of the targets above.
            if let Some(package) = around.max_by_key(|package| folder(package)) {
                let is_in_src = ["src", "course"].iter().any(|it| path.starts_with(folder(package).join(it)));
                // Doctests are compiled anew in every run.
                check(package, source, !is_in_src || text.contains("cfg(doctest)"));
            }
        }
    }
    assert!(stale.is_empty(), "a copy of the workspace would ignore edits of these files: {stale:#?}");
}

#[test]
fn a_copy_compiles_the_labs_again_but_not_the_engine() {
    let packages = packages();
    for (name, follows) in
        [("raft", true), ("handout", true), ("everyorder-search", false), ("testkit", false)]
    {
        assert_eq!(follows_copies(&packages, name, false), follows, "{name}");
    }
}

#[test]
fn targets_with_unit_tests_are_tested() {
    // `test = false` saves compiling a target once more, but would silently drop a test that is added to it later.
    let mut untested = Vec::new();
    // The one test of `compat` is compiled as a part of `tickets`.
    for package in packages().iter().filter(|package| package.name != "compat") {
        let sources = package.manifest_path.with_file_name("src").into_std_path_buf();
        let mut found = Vec::new();
        if sources.exists() {
            files(&sources, ".rs", &mut found);
        }
        for path in found.iter().filter(|path| has_tests(&fs::read_to_string(path).unwrap())) {
            let with_root = |root: &Path| package.targets.iter().find(|target| target.src_path == root);
            let roots = [path.clone(), sources.join("lib.rs"), sources.join("main.rs")];
            if roots.iter().find_map(|root| with_root(root)).is_some_and(|target| !target.test) {
                untested.push(path.clone());
            }
        }
    }
    assert!(untested.is_empty(), "these tests never run; remove `test = false`: {untested:#?}");
}

fn has_tests(source: &str) -> bool {
    let attributes = ["#[test]", "#[tokio::test", "#[cfg(test)]"];
    source.lines().any(|line| attributes.iter().any(|attribute| line.trim_start().starts_with(attribute)))
}

#[test]
fn git_keeps_the_line_ends_of_a_handouts_vendored_files_only() {
    let copy = tempfile::tempdir().unwrap();
    fs::copy(root().join("handout/template/.gitattributes"), copy.path().join(".gitattributes")).unwrap();
    let git = |args: &[&str]| {
        let output = std::process::Command::new("git").args(args).current_dir(&copy).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        output.stdout
    };
    git(&["init"]);

    for (folder, expected) in [("vendor/a-1.0.0", "line\r\n"), ("labs/raft", "line\n")] {
        fs::create_dir_all(copy.path().join(folder)).unwrap();
        fs::write(copy.path().join(folder).join("run.bat"), "line\r\n").unwrap();
        git(&["add", folder]);
        assert_eq!(git(&["show", &format!(":{folder}/run.bat")]), expected.as_bytes(), "{folder}");
    }
}

#[test]
fn markers_of_solutions_are_in_pairs() {
    for (path, text) in all(".rs").into_iter().filter(|(path, _)| path.starts_with(root().join("labs"))) {
        let mut open = false;
        for (number, line) in text.lines().enumerate() {
            let place = format!("{}:{}", path.display(), number + 1);
            match line.trim() {
                "// BEGIN SOLUTION" => {
                    assert!(!open, "{place}: a solution begins inside another");
                    open = true;
                }
                "// END SOLUTION" => {
                    assert!(open, "{place}: a solution ends without a beginning");
                    open = false;
                }
                other => {
                    assert!(!other.to_uppercase().contains("BEGIN SOL"), "{place}: misspelt marker `{other}`")
                }
            }
        }
        assert!(!open, "{}: a solution does not end", path.display());
    }
}

#[test]
fn links_of_pages_have_targets() {
    let mut broken = Vec::new();
    for (path, text) in all(".md") {
        for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            let (target, anchor) = link.split_once('#').unwrap_or((link, ""));
            // Pages that are part of the documentation of a crate link to its items; rustdoc checks those links.
            if target.contains("::") || target.contains("://") || target.starts_with("mailto:") {
                continue;
            }
            let file = if target.is_empty() { path.clone() } else { path.parent().unwrap().join(target) };
            if !(file.exists() && (anchor.is_empty() || has_anchor(&file, anchor))) {
                broken.push(format!("{}: {link}", path.display()));
            }
        }
    }
    assert!(broken.is_empty(), "these links lead nowhere: {broken:#?}");
}

#[test]
fn the_summary_lists_every_page_of_the_manual() {
    let docs = root().join("docs");
    let summary = fs::read_to_string(docs.join("SUMMARY.md")).unwrap();
    for (path, _) in all(".md") {
        let Some(page) = path.strip_prefix(&docs).ok().and_then(Path::to_str) else { continue };
        assert!(page == "SUMMARY.md" || summary.contains(&format!("]({page})")), "SUMMARY.md lacks {page}");
    }
}

#[test]
fn the_students_manual_has_no_example_of_the_crate_that_handouts_lack() {
    for (path, text) in all(".md").iter().filter(|(path, _)| path.starts_with(root().join("docs"))) {
        if text.starts_with("<!-- INSTRUCTOR ONLY -->") {
            continue;
        }

        for section in text.split("<!-- END INSTRUCTOR ONLY -->") {
            let handed_out = section.split("<!-- BEGIN INSTRUCTOR ONLY -->").next().unwrap();
            assert!(!handed_out.contains("everyorder::"), "{}", path.display());
        }
    }
}

/// Whether a page has a heading with this anchor, as GitHub and mdBook derive it.
fn has_anchor(page: &Path, anchor: &str) -> bool {
    fs::read_to_string(page).unwrap().lines().filter(|line| line.starts_with('#')).any(|heading| {
        let title = heading.trim_matches(['#', ' ']).to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).eq(anchor.chars())
    })
}

/// The paths that a file's code names, as absolute paths in its crate. `own` is the file's module.
///
/// A path that begins with neither `crate` nor `super` is taken as relative, as `link::Link` is in the parent of `link`.
fn paths(text: &str, own: &[String], without: Without) -> Vec<Vec<String>> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let code: Vec<&str> = code.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let code = code.join("\n");
    let mut found = Vec::new();
    // The prefixes of the open groups, as `a::` and `a::b::` in `a::{b::{c}}`.
    let mut groups: Vec<String> = Vec::new();
    let ends_path = |c: char| !(c.is_alphanumeric() || "_:".contains(c));
    for piece in code.split_inclusive(ends_path) {
        let word = piece.trim_end_matches(ends_path);
        let path = format!("{}{word}", groups.last().map_or("", String::as_str));
        if piece.ends_with("::{") {
            groups.push(path);
            continue;
        }
        if piece.ends_with('}') {
            groups.pop();
        }
        let is_relative = !path.starts_with("crate::") && !path.starts_with("super::");
        if !word.is_empty() && path.contains("::") && !(is_relative && without == Without::Downward) {
            let mut absolute = own.to_vec();
            for segment in path.split("::") {
                match segment {
                    "crate" => absolute.clear(),
                    "super" => drop(absolute.pop()),
                    "self" => {}
                    _ => absolute.push(segment.to_owned()),
                }
            }
            found.push(absolute);
        }
    }
    found
}

/// The imports that a search for cycles ignores. A module and its submodules normally use each other, so the check runs twice,
/// once without each direction.
#[derive(Clone, Copy, PartialEq)]
enum Without {
    /// Relative paths into submodules, such as `link::Link`.
    Downward,
    /// Paths to an enclosing module, such as `super::Transport`.
    Upward,
}

/// The groups of files of a crate that import each other in a cycle.
fn cycles(sources: &Path, without: Without) -> BTreeSet<Vec<String>> {
    let mut found = Vec::new();
    files(sources, ".rs", &mut found);
    found.retain(|path| !path.to_string_lossy().ends_with(".stub.rs"));
    found.sort();
    let module = |path: &Path| -> Vec<String> {
        let path = path.strip_prefix(sources).unwrap().with_extension("");
        let words = path.iter().map(|word| word.to_string_lossy().into_owned());
        words.filter(|word| !matches!(word.as_str(), "lib" | "main" | "mod")).collect()
    };
    let modules: Vec<Vec<String>> = found.iter().map(|path| module(path)).collect();
    let imports = |i: usize| -> Vec<usize> {
        let targets = paths(&fs::read_to_string(&found[i]).unwrap(), &modules[i], without)
            .into_iter()
            .filter_map(|path| {
                // The root only lists its modules.
                (1..=path.len())
                    .rev()
                    .find_map(|len| modules.iter().position(|module| module[..] == path[..len]))
            });
        let ignored = |target: usize| without == Without::Upward && modules[i].starts_with(&modules[target]);
        targets.filter(|target| *target != i && !ignored(*target)).collect()
    };
    let imports: Vec<Vec<usize>> = (0..found.len()).map(imports).collect();
    let reachable = |from: usize| {
        let (mut seen, mut next) = (vec![false; found.len()], vec![from]);
        while let Some(i) = next.pop() {
            for target in &imports[i] {
                if !std::mem::replace(&mut seen[*target], true) {
                    next.push(*target);
                }
            }
        }
        seen
    };
    let reachable: Vec<Vec<bool>> = (0..found.len()).map(reachable).collect();
    let circle = |i: usize| -> Vec<usize> {
        (0..found.len()).filter(|j| reachable[i][*j] && reachable[*j][i]).collect()
    };
    let cycles = (0..found.len()).map(circle).filter(|cycle| !cycle.is_empty());
    cycles.map(|cycle| cycle.into_iter().map(|i| modules[i].join("/")).collect()).collect()
}

/// Cycles of more than three files that are tolerated. They may shrink, but not grow.
const KNOWN_CYCLES: [(&str, &str); 3] = [
    // Mutually recursive types: a node has a context, whose effects carry a node's data.
    ("framework/src", "context node part payload timer"),
    // Reference solutions: messages carry the server's types, and the server handles the messages.
    (
        "labs/raft/src",
        "admin message server server/log server/membership server/pipelining server/read server/role",
    ),
    ("labs/shardedstore/src/group", "order store store/shard store/transaction"),
];

#[test]
fn imports_make_no_large_cycles() {
    let is_root = |path: &PathBuf| path.ends_with("lib.rs") || path.ends_with("main.rs");
    let roots = all(".rs").into_iter().map(|(path, _)| path).filter(is_root);
    let crates: BTreeSet<PathBuf> = roots.map(|path| path.parent().unwrap().to_owned()).collect();
    let mut large = BTreeSet::new();
    for sources in crates {
        let name = sources.strip_prefix(root()).unwrap().display().to_string();
        let known = KNOWN_CYCLES.iter().find(|(known, _)| *known == name).map_or("", |(_, files)| files);
        let is_new = |file: &String| !known.split(' ').any(|known| known == file);
        for cycle in &cycles(&sources, Without::Downward) | &cycles(&sources, Without::Upward) {
            if cycle.len() > 3 && cycle.iter().any(is_new) {
                large.insert(format!("{name}: {}", cycle.join(", ")));
            }
        }
    }
    assert!(large.is_empty(), "these files import each other: {large:#?}");
}

/// The modules of the engine, from the top down, as `docs/engine.md` lists them.
const ENGINE_LAYERS: [&[&str]; 5] = [
    &["analysis"],
    &["strategy"],
    &["counterexample"],
    &["storage"],
    &["model", "config", "results", "settings"],
];

#[test]
fn imports_of_the_engine_point_downwards() {
    let sources = root().join("search/engine/src");
    let mut found = Vec::new();
    files(&sources, ".rs", &mut found);
    let layer_of = |module: &str| ENGINE_LAYERS.iter().position(|layer| layer.contains(&module));
    let mut upward = BTreeSet::new();
    for file in found.iter().filter(|file| !file.ends_with("lib.rs") && !file.ends_with("build.rs")) {
        let name = file.strip_prefix(&sources).unwrap().with_extension("");
        let words = name.iter().map(|word| word.to_string_lossy().into_owned());
        let own: Vec<String> = words.filter(|word| word != "mod").collect();
        let layer = layer_of(&own[0]).unwrap_or_else(|| panic!("`{}` is in no layer", own[0]));
        for path in paths(&fs::read_to_string(file).unwrap(), &own, Without::Downward) {
            // The root's re-exports are in no layer, and would hide the direction.
            if layer_of(&path[0]).is_none_or(|other| other < layer) {
                upward.insert(format!("{} uses {}", name.display(), path.join("::")));
            }
        }
    }
    assert!(upward.is_empty(), "{upward:#?}");
}

#[test]
fn cycles_are_found_through_every_form_of_import() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("b")).unwrap();
    for (file, text) in [
        ("a.rs", "use crate::{x::{X, Y}, b::B};"),
        ("b/mod.rs", "mod c;\nuse c::C;"),
        ("b/c.rs", "use super::d::D;"),
        ("b/d.rs", "use super::B;\nfn f() { crate::a::f() }"),
        ("x.rs", "/// See [`crate::a`]."),
    ] {
        fs::write(dir.path().join(file), text).unwrap();
    }
    assert_eq!(Vec::from_iter(cycles(dir.path(), Without::Upward)), [["a", "b/c", "b/d", "b"]]);
    assert!(cycles(dir.path(), Without::Downward).is_empty());
}

#[test]
fn the_suites_of_lab_3_do_not_depend_on_its_solution() {
    let packages = packages();
    for lab in ["raft", "paxos"] {
        for name in [format!("{lab}-course"), format!("{lab}kit"), format!("{lab}suites")] {
            let package = packages.iter().find(|package| package.name == name).unwrap();
            assert!(package.dependencies.iter().all(|dependency| dependency.name != lab), "{name}");
        }
    }
}
