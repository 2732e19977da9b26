//! Follows a student's module layout: moved files, other letter case, and modules declared in files of the course.
//!
//! This reads lines, not Rust. A declaration that it misses makes `cargo lab submit` fail, so it never costs points in silence.

use std::collections::{BTreeMap, BTreeSet};

use super::{Files, lab_of};
use crate::handout::Handout;

/// Returns the other path that a module may have: `a/mod.rs` for `a.rs`, and the reverse.
pub fn other_layout(path: &str) -> String {
    match path.strip_suffix("/mod.rs") {
        Some(module) => format!("{module}.rs"),
        None => format!("{}/mod.rs", path.trim_end_matches(".rs")),
    }
}

/// Returns the names in the `mod name;` lines of a source file.
pub fn declared_modules(source: &[u8]) -> Vec<String> {
    code(source).split(';').filter_map(declaration).map(str::to_owned).collect()
}

/// Returns a source file without its line comments.
pub(super) fn code(source: &[u8]) -> String {
    host::decode(source)
        .lines()
        .flat_map(|line| [line.split("//").next().unwrap_or_default(), "\n"])
        .collect()
}

fn is_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

fn words(code: &str) -> impl Iterator<Item = &str> {
    code.split(|c| !is_word(c)).filter(|word| !word.is_empty())
}

/// Returns the module that the text before a semicolon declares.
fn declaration(statement: &str) -> Option<&str> {
    let mut last = statement.split_whitespace().rev();
    last.next().filter(|name| name.chars().all(is_word) && last.next() == Some("mod"))
}

/// Returns the folder and the name of the module in a file.
fn module(path: &str) -> (&str, &str) {
    let module = path.strip_suffix("/mod.rs").or_else(|| path.strip_suffix(".rs")).unwrap_or(path);
    module.rsplit_once('/').unwrap_or(("", module))
}

fn sources_of<'a>(files: &'a Files, lab: Option<&'a str>) -> impl Iterator<Item = (&'a String, &'a Vec<u8>)> {
    files.iter().filter(move |(path, _)| lab_of(path) == lab && path.to_ascii_lowercase().ends_with(".rs"))
}

/// Returns the names by which a source file refers to others.
fn spellings(source: &[u8]) -> Vec<String> {
    let code = code(source);
    let with_paths = code.lines().filter(|line| line.contains("#[path") || line.contains("include!"));
    with_paths.flat_map(words).map(str::to_owned).chain(declared_modules(source)).collect()
}

/// Spells the paths of sources like the modules that they hold. macOS and Windows find `Server.rs` for `mod server;`, Linux does not.
pub(super) fn respelled(course: &Files, copy: &Files, notes: &mut Vec<String>) -> Files {
    let mut by_lab: BTreeMap<Option<&str>, BTreeSet<String>> = BTreeMap::new();
    let mut files = Files::new();
    for (path, bytes) in copy {
        let mut path_on_linux = path.clone();
        if !course.contains_key(path)
            && let Some((lab, inside)) = path.split_once("/src/")
        {
            let names = by_lab.entry(lab_of(path)).or_insert_with(|| {
                let given = || sources_of(course, lab_of(path));
                let declared =
                    given().chain(sources_of(copy, lab_of(path))).flat_map(|(_, source)| spellings(source));
                declared
                    .chain(given().flat_map(|(path, _)| words(path)).chain(["mod"]).map(str::to_owned))
                    .collect()
            });
            let respell = |piece: &str| {
                let word = piece.trim_end_matches(['/', '.']);
                let name =
                    names.get(word).or_else(|| names.iter().find(|name| name.eq_ignore_ascii_case(word)));
                name.map_or(word, String::as_str).to_owned() + &piece[word.len()..]
            };
            let other =
                format!("{lab}/src/{}", inside.split_inclusive(['/', '.']).map(respell).collect::<String>());
            if !copy.contains_key(&other) && !files.contains_key(&other) {
                notes.push(format!("{path} is graded as {other}"));
                path_on_linux = other;
            }
        }
        files.insert(path_on_linux, bytes.clone());
    }
    files
}

/// Returns whether a file of the course is the root of a crate, such as `lib.rs`: it declares modules that lie beside it.
fn is_root(path: &str, course: &Files) -> bool {
    let (folder, _) = module(path);
    let is_beside = |name: &String| {
        let file = format!("{folder}/{name}.rs");
        course.contains_key(&file) || course.contains_key(&other_layout(&file))
    };
    !path.ends_with("/mod.rs") && declared_modules(&course[path]).iter().any(is_beside)
}

/// Returns whether a new module would hide a crate or module that a file of the course uses, and so change its meaning.
fn shadows(name: &str, original: &[u8]) -> bool {
    let code = code(original);
    let mut paths = code.split(|c| !is_word(c) && c != ':');
    paths.any(|path| path.split_once("::").is_some_and(|(first, _)| first == name))
        || declared_modules(original).iter().any(|declared| declared == name)
}

/// Returns the declarations of their own modules that a student added to a file of the course, and the imports from these.
pub(crate) fn added(path: &str, course: &Files, changed: &[u8], own: &Files) -> Vec<String> {
    let (folder, name) = module(path);
    let folder = if is_root(path, course) { folder.to_owned() } else { format!("{folder}/{name}") };
    let modules: BTreeSet<&str> =
        own.keys().map(|file| module(file)).filter(|(of, _)| *of == folder).map(|(_, name)| name).collect();
    let changed = code(changed);
    let statements = || changed.split(';').filter(|statement| !statement.contains("cfg(test)"));
    let (mut lines, mut new) = (Vec::new(), BTreeSet::new());
    for statement in statements() {
        let Some(name) = declaration(statement).filter(|name| modules.contains(name)) else { continue };
        if !shadows(name, &course[path]) && new.insert(name) {
            let macros = if statement.contains("#[macro_use]") { "#[macro_use] " } else { "" };
            let public = if statement.trim_end().ends_with(&format!("pub mod {name}")) { "pub " } else { "" };
            lines.push(format!("{macros}{public}mod {name};"));
        }
    }
    // An import of a name that the course uses could replace one of its predicates.
    let given: String = sources_of(course, lab_of(path)).map(|(_, source)| code(source)).collect();
    let given: BTreeSet<&str> = words(&given).collect();
    for (_, import) in statements().filter_map(|statement| statement.rsplit_once("use ")) {
        let Some((from, names)) =
            import.trim_start_matches("self::").trim_start_matches("crate::").split_once("::")
        else {
            continue;
        };
        let is_list = names.chars().all(|c| is_word(c) || c.is_whitespace() || "{},".contains(c));
        if new.contains(from) && is_list && !words(names).any(|name| given.contains(name)) {
            lines
                .push(format!("pub(crate) use {from}::{{{}}};", words(names).collect::<Vec<_>>().join(", ")));
        }
    }
    lines
}

/// Returns the new files that the student's code uses as `crate::name` and that no file declares. Their declaration was in a
/// `lib.rs` that was not handed in.
pub(super) fn undeclared(handout: &Handout, course: &Files, copy: &Files, own: &Files) -> Vec<String> {
    let is_new = |path: &str| !course.contains_key(path) && !course.contains_key(&other_layout(path));
    let mut found = Vec::new();
    for lab in handout.labs.iter().map(|lab| Some(lab.as_str())) {
        let declared: BTreeSet<String> =
            sources_of(copy, lab).flat_map(|(_, source)| declared_modules(source)).collect();
        let (mut orphans, mut used): (Vec<_>, Vec<_>) =
            sources_of(own, lab).partition(|(path, _)| is_new(path) && !declared.contains(module(path).1));
        while !orphans.is_empty()
            && let Some((_, source)) = used.pop()
        {
            let code = code(source);
            let names = from_the_root(code.split("#[cfg(test)]").next().unwrap_or_default());
            for orphan in orphans.extract_if(.., |(path, _)| names.contains(module(path).1)) {
                found.push(orphan.0.clone());
                used.push(orphan);
            }
        }
    }
    found
}

/// Returns the names that follow `crate::` or `super::`.
fn from_the_root(code: &str) -> BTreeSet<&str> {
    let rests = ["crate::", "super::"].into_iter().flat_map(|start| code.split(start).skip(1));
    rests
        .flat_map(|rest| {
            let most = if rest.starts_with('{') { usize::MAX } else { 1 };
            words(rest.split(';').next().unwrap_or_default()).take(most)
        })
        .collect()
}

/// Returns the declarations that a file of the course needs for [`undeclared`] files.
pub(super) fn inferred(path: &str, course: &Files, undeclared: &[String]) -> Vec<String> {
    let beside = undeclared.iter().map(|file| module(file)).filter(|(folder, _)| *folder == module(path).0);
    let fitting = beside.filter(|(_, name)| is_root(path, course) && !shadows(name, &course[path]));
    fitting.map(|(_, name)| format!("mod {name};")).collect()
}

/// Adds lines before the first module, so that all modules see the student's macros.
pub(crate) fn with_lines(original: &[u8], lines: &[String]) -> Vec<u8> {
    let original = host::decode(original);
    let first = ["\n\nmod ", "\n\npub mod "].into_iter().filter_map(|start| original.find(start)).min();
    let (before, after) = original.split_at(first.map_or(original.len(), |at| at + 1));
    // They fill the empty line, so line numbers stay.
    format!("{before}{}{after}", lines.join(" ")).into_bytes()
}
