//! Files and folders that only their owner can read.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use host::os::files;

/// The bytes written between two fsyncs: a log on the same disk may have to wait for them.
const CHUNK: usize = 4 << 20;

/// Creates a folder, unless it exists.
pub(crate) fn folder(path: &Path) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    files::private_folder().recursive(true).create(path)
}

/// Closes an existing folder to other users.
pub(crate) fn restrict(folder: &Path) -> io::Result<()> {
    files::set_mode(folder, 0o700)
}

/// Creates or truncates a file.
pub(crate) fn file(path: &Path) -> io::Result<File> {
    files::private_options().write(true).create(true).truncate(true).open(path)
}

/// Returns the place of a file while it is [replaced](replace). Files of the user may be beside it, so the name is ours alone.
pub(crate) fn temporary(path: &Path) -> PathBuf {
    path.with_added_extension("everyorder-tmp")
}

/// Replaces a file atomically and durably by these pieces.
pub(crate) fn replace(path: &Path, pieces: &[&[u8]]) -> io::Result<()> {
    let temporary = temporary(path);
    let mut file = file(&temporary)?;
    for chunk in pieces.iter().flat_map(|piece| piece.chunks(CHUNK)) {
        file.write_all(chunk)?;
        if chunk.len() == CHUNK {
            file.sync_data()?;
        }
    }
    file.sync_all()?;
    fs::rename(&temporary, path)?;
    File::open(path.with_file_name("."))?.sync_all()
}
