//! The reference inside a handout.

use anyhow::{Result, anyhow, bail};
use format::Choice;

use crate::generate::NewHandout;
use crate::markers::{self, Applied};
use crate::pages;
use crate::plan::{Fate, Plan};
use crate::tree::Tree;
use crate::unit_tests;

/// Returns the handout with all solutions in it, as a student with the reference's code would have it.
///
/// # Errors
///
/// A file is then not what the repository has.
pub(crate) fn solved(handout: &NewHandout) -> Result<Tree> {
    let mut solved = handout.tree.clone();
    for (path, skeleton) in &handout.skeletons {
        let mut given = handout.tree.text(path)?;
        // The links of pages are edited after the markers are applied. Undo that edit, and no other.
        if path.ends_with(".md") {
            let is_template = handout.source.0.contains_key(&format!("handout/template/{path}"));
            let page = if is_template { pages::from_root(&skeleton.text) } else { skeleton.text.clone() };
            if given == pages::unlinked(path, &page, &handout.tree, &handout.left_out) {
                given = &skeleton.text;
            }
        }
        // Likewise, the tools lose their unit tests.
        if unit_tests::is_source_of_tool(path) && given == unit_tests::split(&skeleton.text).code {
            given = &skeleton.text;
        }
        let text = skeleton.restore(given).map_err(|what| anyhow!("{path}: {what}"))?;
        let original = handout
            .source
            .text(path)
            .or_else(|_| handout.source.text(&format!("handout/template/{path}")))?;
        if text != original {
            bail!("`{path}` is not what the repository has");
        }
        // Only solutions come back: what is the instructors' stays out.
        if handout.description.student_files.contains_key(path) {
            solved.add_text(path, text);
        }
    }
    let plan = Plan::new(&handout.source, &handout.description.selection.clone().unwrap_or_default())?;
    for (path, file) in &handout.source.0 {
        let copied = matches!(plan.fate(path), Fate::Copied(_));
        let of_the_handout = handout.description.may_be_students(path);
        if copied && of_the_handout && !solved.0.contains_key(path) {
            let text = handout.source.text(path)?;
            if matches!(markers::apply(path, text), Ok(Applied::Gone { solution: true })) {
                solved.0.insert(path.clone(), file.clone());
            }
        }
    }
    for (path, file) in &mut solved.0 {
        if let Some(choice) = Choice::of(path, &file.bytes) {
            file.bytes = choice.as_graded().into_bytes();
        }
    }
    Ok(solved)
}
