//! Opens a grading folder of release 2026.8 or before, which has no record of the files that the grader wrote.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use encoding_rs::{UTF_16BE, UTF_16LE, WINDOWS_1252};
use format::paths_below;
use portable::output;

use crate::console::note;
use crate::grade::intake::Content;
use crate::grade::marks;
use crate::grade::roster::{GradebookOptions, Roster};
use crate::grade::store::grades::EARLIER;
use crate::grade::store::{files, log};

/// Records the results and reports of such a folder as the grader's own. The marks and the uploads are not.
/// `top` names the grader's files at the top of the folder.
pub(crate) fn migrate(out: &Path, top: &[&str]) -> Result<()> {
    if !is_old(out) {
        return Ok(());
    }
    convert_marks(out)?;
    // The oldest rosters learn from the last gradebook which grades were written, and a failed run deletes that.
    let mut roster = Roster::read(&GradebookOptions::default(), &[out]).ok().flatten();
    roster.iter_mut().for_each(Roster::protect_typed_grades);

    let submissions = out.join("submissions");
    let is_upload = |path: &str| path.contains('/') && path.ends_with("/sources");
    let reports = paths_below(&submissions, &is_upload)?.into_iter().filter(|path| is_report(path));
    // The top comes last, since its record shows that this is done.
    for path in reports.map(|path| submissions.join(path)).chain(top.iter().map(|name| out.join(name))) {
        output::adopt(&path).with_context(|| format!("cannot read `{}`", path.display()))?;
    }
    roster.map_or(Ok(()), |roster| roster.keep(out, None))
}

fn is_old(out: &Path) -> bool {
    log::is_in(out) && !out.join(output::RECORD).exists()
}

/// Returns whether a path in the folder `submissions` is one that the grader writes.
fn is_report(path: &str) -> bool {
    let mut inside = path.split('/').skip(1).peekable();
    inside.next_if(|piece| piece.starts_with(EARLIER));

    match Vec::from_iter(inside)[..] {
        ["feedback.txt" | "results.json" | "junit.xml" | "index.html" | "sources.hash"] => true,
        [name] => name.ends_with("-output.txt") || name.ends_with("-compiler.txt"),
        ["traces", name] => [".json", ".html", ".txt"].iter().any(|ending| name.ends_with(ending)),
        _ => false,
    }
}

/// Converts the marks of such a folder to UTF-8, as the releases that wrote it have read them. The original stays beside them.
pub(crate) fn convert_marks(out: &Path) -> Result<()> {
    let path = out.join(marks::FILE);
    let Some(bytes) = fs::read(&path).ok().filter(|_| is_old(out)) else { return Ok(()) };
    let text = as_released(&bytes);
    if portable::text(&bytes).is_ok_and(|today| today == text) {
        return Ok(());
    }

    let original = path.with_extension("original.toml");
    files::save(&original, &bytes)?;
    output::edit(&path, text.as_bytes()).with_context(|| format!("cannot write `{}`", path.display()))?;
    note(format!("converted `{}` to UTF-8; the original is `{}`", path.display(), original.display()));
    Ok(())
}

/// Returns an upload with the files that were kept of it, if those releases have only decoded it in another way. Its hash, which marks
/// and reviews refer to, then stays the same.
pub(crate) fn as_kept(upload: Content, kept: impl FnOnce() -> Option<Content>) -> Content {
    let is_undecoded = |bytes: &Vec<u8>| String::from_utf8_lossy(bytes).contains(['\0', '\u{fffd}']);
    if !upload.tree.taken.values().any(is_undecoded) {
        return upload;
    }

    let in_ascii = |content: &Content| {
        let mut files = content.tree.taken.clone();
        for bytes in files.values_mut() {
            bytes.retain(|byte| byte.is_ascii() && !b"\0\r".contains(byte));
        }
        files
    };
    match kept().filter(|kept| in_ascii(kept) == in_ascii(&upload)) {
        Some(kept) => Content { tree: kept.tree, ..upload },
        None => upload,
    }
}

/// Decodes as those releases did. They guessed UTF-16, took invalid bytes for Windows-1252, and accepted CR as a line end.
fn as_released(bytes: &[u8]) -> String {
    let text = match bytes {
        [0xff, 0xfe, ..] | [1..=255, 0, 1..=255, 0, ..] => UTF_16LE.decode(bytes).0.into_owned(),
        [0xfe, 0xff, ..] | [0, 1..=255, 0, 1..=255, ..] => UTF_16BE.decode(bytes).0.into_owned(),
        _ => {
            let chunks = bytes.utf8_chunks();
            let pieces = chunks.flat_map(|chunk| {
                [chunk.valid().into(), WINDOWS_1252.decode_without_bom_handling(chunk.invalid()).0]
            });
            String::from_iter(pieces).trim_start_matches('\u{feff}').to_owned()
        }
    };
    text.replace(if text.contains('\n') { "\r\n" } else { "\r" }, "\n")
}
