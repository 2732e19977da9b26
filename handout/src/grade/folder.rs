//! The grading folder: where one may begin, and when it has files to import.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use portable::output;

use crate::console::{listed, note};
use crate::grade::migration;
use crate::grade::report::{FEEDBACK, GROUP_FEEDBACK};
use crate::grade::roster::GRADEBOOK;
use crate::grade::store::{files, log};

/// The files that the grader writes at the top of the folder.
const FILES: [&str; 13] = [
    GRADEBOOK,
    FEEDBACK,
    GROUP_FEEDBACK,
    "class.json",
    "downloads.json",
    "earlier.json",
    "grades.csv",
    "index.html",
    "roster.json",
    "students.csv",
    "ties.json",
    log::RESULTS,
    log::FILE,
];

/// Checks that a folder is a grading folder, or can become one.
///
/// # Errors
///
/// It has something else under a name that the grader uses, or `cargo clean` would delete it. Nothing has changed then.
pub(crate) fn claim(out: &Path) -> Result<()> {
    let folder = out.display();
    let danger = output::is_in_target(out)
        .then(|| format!("`cargo clean` would delete `{folder}` with the uploads and your adjustments"));
    if log::is_in(out) {
        if let Some(danger) = danger {
            note(format!("warning: {danger}; move it out of `target`"));
        }
        return migration::migrate(out, &FILES);
    }
    if let Some(danger) = danger {
        bail!("{danger}; give an `--out` outside `target`");
    }

    // A first run may have ended before its log began.
    let has_begun = out.join(".work/lock").exists();
    let names = FILES.into_iter().chain(["submissions"]).chain((!has_begun).then_some(".work"));
    let taken = listed(names.filter(|name| output::check(&out.join(name)).is_err()));
    ensure!(
        taken.is_empty(),
        "`{folder}` is not a grading folder, and the grader would have to replace these in it: {taken}; give a new folder with `--out`"
    );
    Ok(())
}

/// Deletes the files for the platform, so that nobody imports outdated ones. Only a run that succeeds writes them again.
pub(crate) fn withdraw_grades(out: &Path) -> Result<()> {
    if !log::is_in(out) {
        return Ok(());
    }
    [GRADEBOOK, FEEDBACK, GROUP_FEEDBACK].into_iter().try_for_each(|name| files::discard(&out.join(name)))
}
