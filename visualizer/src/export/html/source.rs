//! The source locations of a page, and the files that it may contain.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Serialize;
use trace::code;
use trace::model::Model;
use trace::model::line::harmless;

use crate::session::Source;

/// The lines of source files, by their paths.
pub(crate) type Files = BTreeMap<String, Vec<String>>;

/// Reads the files that the steps of a trace name, if they are as they were when it was recorded. So the page of a student's
/// trace never gets the reference solution, wherever it is exported. Files with solution markers need `solutions` as well.
pub(crate) fn files(model: &Model, root: &Path, solutions: bool) -> Files {
    let sites = (1..=model.len()).flat_map(|step| model.sites(model.number(step)));
    let named: BTreeSet<(&str, &str)> = sites.map(|site| (&*site.file, &*site.digest)).collect();
    let is_marker = |line: &str| line.trim_start().starts_with("//") && line.contains("SOLUTION");
    let read = |(file, digest): (&str, &str)| {
        let text = code::source(root, file).filter(|text| code::digest(text) == digest)?;
        let lines = text.lines().map(|line| harmless(&line.replace('\t', "    ")));
        (solutions || !text.lines().any(is_marker)).then(|| (harmless(file), lines.collect()))
    };
    named.into_iter().filter_map(read).collect()
}

/// The index of the location to show first, and all locations.
#[derive(Serialize)]
struct Sites(usize, Vec<Location>);

/// A file, a line, a description, and the ranges of lines that ran.
type Location = (String, usize, String, Vec<(usize, usize)>);

#[derive(Serialize)]
pub(super) struct Code<'a> {
    files: Vec<(&'a String, &'a Vec<String>)>,
    sites: Vec<Sites>,
    /// An index into `sites` for each step.
    steps: Vec<usize>,
}

pub(super) fn of<'a>(model: &Model, files: &'a Files) -> Code<'a> {
    let mut code = Code { files: files.iter().collect(), sites: Vec::new(), steps: Vec::new() };
    // Steps with equal locations share one list.
    let mut known = BTreeMap::new();
    for step in 0..=model.len() {
        let sites = model.sites(model.number(step));
        code.steps.push(*known.entry(sites.first().map(std::ptr::from_ref)).or_insert_with(|| {
            let sites = sites.iter().map(|site| {
                let ran = site.executed().map(|lines| lines.into_inner()).collect();
                (harmless(&site.file), site.line, harmless(&site.action()), ran)
            });
            code.sites.push(Sites(Source::first(model, step), sites.collect()));
            code.sites.len() - 1
        }));
    }
    code
}

#[cfg(test)]
mod tests {
    use trace::file::{Site, SiteKind};

    use super::*;

    #[test]
    fn a_page_has_no_other_code_than_that_of_its_trace_and_no_solution() {
        let dir = tempfile::tempdir().unwrap();
        let embedded = |recorded: &str, today: &str, solutions| {
            std::fs::write(dir.path().join("a.rs"), today).unwrap();
            let site = Site {
                digest: code::digest(recorded),
                ..Site::new(SiteKind::Send, "a.rs", 1, String::new())
            };
            let mut trace = trace::sample::violated();
            trace.set_sites(&[[site].into()]);
            !files(&Model::new(trace), dir.path(), solutions).is_empty()
        };
        let solution = ["// SOLUTION", "FILE"].join(" ");
        assert!(embedded("mine", "mine", false) && embedded(&solution, &solution, true));
        assert!(!embedded("mine", "theirs", true) && !embedded(&solution, &solution, false));
    }
}
