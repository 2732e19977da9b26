//! A file or folder of an upload, on disk or inside an archive.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File, FileType};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};

/// The largest source file. A correct solution has some ten files of some ten thousand bytes.
pub(super) const MOST_FILE: u64 = 1 << 20;

/// The marker in the names of Moodle's uploads.
pub(super) const MOODLE: &str = "_assignsubmission_";

/// The entries of a folder, by name.
pub(super) type Entries = BTreeMap<String, Node>;

/// See the module.
#[derive(Clone, Debug)]
pub(super) enum Node {
    Folder(PathBuf),
    File(PathBuf),
    /// A folder that exists in memory only.
    Listed(Arc<Entries>),
    /// A file from an archive.
    Spooled(Slice),
    /// A file in an archive that is neither a source nor an archive.
    Skipped,
    /// A link or a special file. It is never followed.
    Special,
    /// An entry that is damaged, encrypted or too large: an error only if it is needed.
    Unreadable(String),
    /// An entry that no honest tool writes. The upload around it is refused.
    Hostile(String),
}

impl Node {
    /// Returns the node of a path that the instructor chose, so a link is followed.
    pub(super) fn at(path: &Path) -> io::Result<Self> {
        Ok(Self::of(path.to_owned(), fs::metadata(path)?.file_type()))
    }

    fn of(path: PathBuf, kind: FileType) -> Self {
        match (kind.is_dir(), kind.is_file()) {
            (true, _) => Self::Folder(path),
            (_, true) => Self::File(path),
            _ => Self::Special,
        }
    }

    pub(super) fn listing(entries: impl IntoIterator<Item = (String, Self)>) -> Self {
        Self::Listed(Arc::new(entries.into_iter().collect()))
    }

    pub(super) fn is_folder(&self) -> bool {
        matches!(self, Self::Folder(_) | Self::Listed(_))
    }

    /// Returns the entries of a folder, without hidden ones. A file has no entries.
    pub(super) fn entries(&self) -> io::Result<Entries> {
        let mut entries = Entries::new();
        match self {
            Self::Listed(listed) => entries.clone_from(listed),
            Self::Folder(folder) => {
                for entry in fs::read_dir(folder)? {
                    let entry = entry?;
                    entries.insert(text(&entry.file_name()), Self::of(entry.path(), entry.file_type()?));
                }
            }
            _ => {}
        }
        entries.retain(|name, _| !is_hidden(name));
        Ok(entries)
    }

    pub(super) fn open(&self) -> Result<Slice> {
        match self {
            Self::File(path) => {
                let file = File::open(path)?;
                let len = file.metadata()?.len();
                Ok(Slice::new(Arc::new(file), 0, len))
            }
            Self::Spooled(slice) => Ok(slice.clone()),
            Self::Unreadable(why) | Self::Hostile(why) => bail!("{why}"),
            _ => bail!("it is neither a source file nor an archive"),
        }
    }

    /// Reads a source file; errors call it `path`.
    pub(super) fn source(&self, path: &str) -> Result<Vec<u8>> {
        ensure!(!matches!(self, Self::Special), "`{path}` is a link or a special file; submit plain files");
        let mut slice = self.open().with_context(|| format!("cannot read `{path}`"))?;
        ensure!(slice.len <= MOST_FILE, "`{path}` is larger than {} KiB", MOST_FILE >> 10);
        let mut bytes = Vec::with_capacity(slice.len as usize);
        slice.read_to_end(&mut bytes)?;
        Ok(bytes)
    }
}

/// Returns a file's name. A byte that is not UTF-8 is spelled as in a URL, so that different names stay different.
pub(super) fn text(name: &OsStr) -> String {
    let mut text = String::new();
    for chunk in name.as_encoded_bytes().utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|byte| format!("%{byte:02X}")));
    }
    text
}

/// Returns whether an editor or the system made a file: macOS packs `._server.rs` beside `server.rs`. An upload is not hidden by a
/// dot that begins its author's name, as registrars write it for a student with one name.
fn is_hidden(name: &str) -> bool {
    let is_upload = name.starts_with(". ") || name.contains(MOODLE) || name.ends_with(".zip");
    name.starts_with("._")
        || name.starts_with('.') && !is_upload
        || name.ends_with(":Zone.Identifier")
        || matches!(name, "__MACOSX" | "Thumbs.db" | "desktop.ini")
}

/// Returns whether a path is hidden, or lies in build outputs or downloads. In a lab's sources, `target` is a module like any other.
pub(super) fn is_clutter(path: &str) -> bool {
    let pieces: Vec<&str> = path.split('/').collect();
    let sources = pieces.windows(3).position(|three| three[0] == "labs" && three[2] == "src");
    let outside = &pieces[..sources.unwrap_or(pieces.len())];
    pieces.iter().any(|piece| is_hidden(piece))
        || outside.iter().any(|piece| matches!(*piece, "target" | "vendor" | "node_modules"))
}

/// A part of an open file, with a position of its own.
#[derive(Clone, Debug)]
pub(super) struct Slice {
    file: Arc<File>,
    start: u64,
    pub(super) len: u64,
    at: u64,
}

impl Slice {
    pub(super) fn new(file: Arc<File>, start: u64, len: u64) -> Self {
        Self { file, start, len, at: 0 }
    }
}

impl Read for Slice {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let most = self.len.saturating_sub(self.at).min(buffer.len() as u64) as usize;
        let count = self.file.read_at(&mut buffer[..most], self.start + self.at.min(self.len))?;
        self.at += count as u64;
        Ok(count)
    }
}

impl Seek for Slice {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let at = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::End(by) => self.len.checked_add_signed(by),
            SeekFrom::Current(by) => self.at.checked_add_signed(by),
        };
        self.at = at.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.at)
    }
}
