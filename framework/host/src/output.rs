//! The rule for writing files: a command replaces or deletes only what it wrote, and what nobody has changed since.
//!
//! [`is_replaceable`] decides that. The evidence is a [`RECORD`] beside each written file, unless a folder has a list of hashes of its
//! own, as a handout does. Files are replaced by renaming, so a command that is killed leaves each one whole.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process;
use std::sync::atomic::{AtomicU64, Ordering};

use xxhash_rust::xxh3::Xxh3;

use crate::os::files;

/// The file with a hash for everything that was written into its folder. It only grows, so concurrent commands need no lock.
pub const RECORD: &str = ".everyorder-written";

/// The beginning of the name of a file that is being written.
const UNFINISHED: &str = ".everyorder-part-";

/// Returns whether nothing is lost if a path is replaced. `is_ours` recognizes the contents that the command has written there.
///
/// # Errors
///
/// Something is there, and cannot be read.
pub fn is_replaceable(path: &Path, is_ours: impl FnOnce(&[u8]) -> bool) -> io::Result<bool> {
    match fs::metadata(path) {
        Ok(about) if about.is_file() => Ok(about.len() == 0 || is_ours(&fs::read(path)?)),
        Ok(about) => Ok(!about.is_dir()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(!path.is_symlink()),
        Err(error) => Err(error),
    }
}

/// Returns whether the [`RECORD`] says that these contents were written to a path.
pub fn was_written(path: &Path, bytes: &[u8]) -> bool {
    let path = followed(path);
    let hash = hash(&path, bytes);
    fs::read_to_string(path.with_file_name(RECORD)).is_ok_and(|record| record.contains(&hash))
}

/// Checks that [`write()`] may replace a path, so that a command can refuse before it does its work.
///
/// # Errors
///
/// Somebody else's file is there.
pub fn check(path: &Path) -> io::Result<()> {
    if is_replaceable(path, |old| was_written(path, old))? { Ok(()) } else { Err(refusal()) }
}

/// Writes a file that the user has named.
///
/// # Errors
///
/// Somebody else's file is there, or the file cannot be written.
pub fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if !may_write(path, bytes)? {
        return Err(refusal());
    }
    record(path, bytes);
    replace(path, bytes)
}

/// Writes a file that the command has named. Anybody else's file there is [set aside](set_aside), and its new path is returned.
///
/// # Errors
///
/// The file cannot be written.
pub fn write_over(path: &Path, bytes: &[u8]) -> io::Result<Option<PathBuf>> {
    let kept = if may_write(path, bytes)? { None } else { Some(set_aside(path)?) };
    record(path, bytes);
    replace(path, bytes)?;
    Ok(kept)
}

/// Writes back a file that the command has read and changed. If it was a person's, it remains theirs.
///
/// # Errors
///
/// The file cannot be written.
pub fn edit(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|old| was_written(path, &old)) {
        record(path, bytes);
    }
    replace(path, bytes)
}

/// Deletes a file, unless it is somebody else's. Returns whether the path is free now.
///
/// # Errors
///
/// The file cannot be read or deleted.
pub fn remove(path: &Path) -> io::Result<bool> {
    if path.is_file() && was_written(path, &fs::read(path)?) {
        fs::remove_file(path)?;
    }
    Ok(path.symlink_metadata().is_err())
}

/// Records a file as written by a command, if it exists.
///
/// # Errors
///
/// The file cannot be read.
pub fn adopt(path: &Path) -> io::Result<()> {
    if path.is_file() {
        record(path, &fs::read(path)?);
    }
    Ok(())
}

/// Renames a file or a folder, such as `grades.csv` to `grades.kept.csv` or `grades.kept-2.csv`. Returns the new path.
///
/// # Errors
///
/// It cannot be renamed.
pub fn set_aside(path: &Path) -> io::Result<PathBuf> {
    let numbered = |number: u32| {
        let mut name = path.file_stem().unwrap_or_default().to_owned();
        name.push(if number == 1 { ".kept".to_owned() } else { format!(".kept-{number}") });
        path.with_file_name(name).with_added_extension(path.extension().unwrap_or_default())
    };
    let mut names = (1..).map(numbered);
    let free = names.find(|name| name.symlink_metadata().is_err()).expect("some number is free");

    fs::rename(path, &free)?;
    Ok(free)
}

/// Replaces a file in one step, and creates missing folders. The caller must know that it [is replaceable](is_replaceable).
///
/// # Errors
///
/// The file cannot be written.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    static COUNT: AtomicU64 = AtomicU64::new(0);

    if is_stream(path) {
        return fs::write(path, bytes);
    }
    let path = followed(path);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let part = path.with_file_name(format!("{UNFINISHED}{}-{count}", process::id()));
    create_folder_of(&part)?;

    let written = File::create(&part).and_then(|mut file| {
        if let Ok(old) = fs::metadata(&path) {
            file.set_permissions(old.permissions())?;
        }
        file.write_all(bytes)
    });
    written.and_then(|()| files::replace(&part, &path)).inspect_err(|_| {
        let _never_made = fs::remove_file(&part);
    })
}

/// Returns whether a file is a [`RECORD`], or was left by a command that was killed while writing.
pub fn is_bookkeeping(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name == RECORD || name.starts_with(UNFINISHED)
}

/// Returns whether a path lies in the folder `target` of a cargo project, which is no place for what cannot be made again.
pub fn is_in_target(path: &Path) -> bool {
    let path = std::path::absolute(path).unwrap_or_default();
    let mut folders = path.ancestors().take_while(|folder| !folder.ends_with(".."));
    folders.any(|folder| folder.ends_with("target") && folder.with_file_name("Cargo.toml").is_file())
}

fn may_write(path: &Path, bytes: &[u8]) -> io::Result<bool> {
    is_replaceable(path, |old| old == bytes || was_written(path, old))
}

fn refusal() -> io::Error {
    let why = "this command did not write it, or it was changed since; delete it, or name another file";
    io::Error::new(ErrorKind::AlreadyExists, why)
}

/// Adds contents to the record. This comes before they are written, so a kill between the two makes no file look edited.
fn record(path: &Path, bytes: &[u8]) {
    if is_stream(path) || was_written(path, bytes) {
        return;
    }

    let path = followed(path);
    let line = hash(&path, bytes) + "\n";
    let record = path.with_file_name(RECORD);
    let opened =
        create_folder_of(&record).and_then(|()| File::options().create(true).append(true).open(record));
    // In a shared folder, the record may be another user's. The file is then only protected for too long.
    let _unrecorded = opened.and_then(|mut file| file.write_all(line.as_bytes()));
}

fn hash(path: &Path, bytes: &[u8]) -> String {
    let mut hasher = Xxh3::new();
    for piece in [path.file_name().unwrap_or_default().as_encoded_bytes(), b"/", bytes] {
        hasher.update(piece);
    }
    format!("{:032x}", hasher.digest128())
}

/// Returns whether a path is a device or a pipe, such as `/dev/stdout`.
fn is_stream(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|about| !about.is_file() && !about.is_dir())
}

/// Returns the target of a link, since renaming would replace the link itself.
fn followed(path: &Path) -> PathBuf {
    let target = path.is_symlink().then(|| files::canonical(path).ok()).flatten();
    target.unwrap_or_else(|| path.to_owned())
}

fn create_folder_of(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(path: &Path) -> String {
        fs::read_to_string(path).unwrap()
    }

    #[test]
    fn only_an_unchanged_output_is_replaced_or_removed() {
        let dir = tempfile::tempdir().unwrap();
        let page = dir.path().join("new/page.html");
        write(&page, b"first").unwrap();
        write(&page, b"second").unwrap();
        assert_eq!(read(&page), "second");

        fs::write(&page, "edited").unwrap();
        assert_eq!(write(&page, b"third").unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert!(check(&page).is_err() && !remove(&page).unwrap());
        assert_eq!(read(&page), "edited");

        fs::write(&page, "second").unwrap();
        let copy = page.with_file_name("copy.html");
        fs::copy(&page, &copy).unwrap();
        assert!(remove(&page).unwrap() && !page.exists());
        assert!(!remove(&copy).unwrap());
    }

    #[test]
    fn a_file_in_the_way_is_kept_under_a_free_name() {
        let dir = tempfile::tempdir().unwrap();
        let table = dir.path().join("grades.csv");
        for (edit, name) in [("mine", "grades.kept.csv"), ("mine too", "grades.kept-2.csv")] {
            fs::write(&table, edit).unwrap();
            assert_eq!(write_over(&table, b"new").unwrap(), Some(dir.path().join(name)));
            assert_eq!([read(&table), read(&dir.path().join(name))], ["new", edit]);
        }
        assert_eq!(write_over(&table, b"newer").unwrap(), None);
    }

    #[test]
    fn an_edit_leaves_a_file_with_its_owner() {
        let dir = tempfile::tempdir().unwrap();
        let [ours, theirs] = ["ours", "theirs"].map(|name| dir.path().join(name));
        write(&ours, b"a").unwrap();
        fs::write(&theirs, "a").unwrap();

        edit(&ours, b"ab").unwrap();
        edit(&theirs, b"ab").unwrap();
        assert_eq!(read(&theirs), "ab");
        assert!(check(&ours).is_ok() && check(&theirs).is_err());
    }

    #[cfg(unix)]
    #[test]
    fn links_devices_and_empty_files_are_written_through() {
        let dir = tempfile::tempdir().unwrap();
        let [file, link] = ["file", "link"].map(|name| dir.path().join(name));
        files::symlink(&file, &link).unwrap();
        assert!(write(&link, b"dangling").is_err());

        fs::write(&file, "").unwrap();
        write(&link, b"first").unwrap();
        write(&link, b"second").unwrap();
        assert!(link.is_symlink() && read(&file) == "second");

        write(Path::new("/dev/null"), b"nothing").unwrap();
        assert!(is_stream(Path::new("/dev/null")));
    }
}
