//! Opens archives, which are recognized by their content. Nothing is ever written to the paths in them: the entries that can matter
//! go into one anonymous temporary file.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek};
use std::sync::Arc;

use anyhow::{Context, Result, bail};

use super::gradescope;
use super::node::{Entries, MOST_FILE, Node, Slice, is_clutter};

/// The largest unpacked size of tar archives, which have to be read past a stray `target/`.
pub(super) const MOST_STREAMED: u64 = 4 << 30;
/// The largest header of a tar entry. The `tar` crate holds it in memory.
const MOST_HEADER: u64 = 1 << 20;
/// The largest dictionary of an xz stream, in KiB: twice that of `xz -9`.
const MOST_DICTIONARY: u32 = 128 << 10;
/// The most folders in a path.
const MOST_DEPTH: usize = 64;
/// The number of bytes by which an archive is recognized.
const HEAD: u64 = 262;

const TOO_MUCH: &str = "it unpacks to too much; submit the archive of `cargo lab submit`";

/// The kind of an archive. The compressed ones hold a tar archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Zip,
    Tar,
    Gzip,
    Bzip2,
    Xz,
    Zstd,
    Unsupported(&'static str),
}

impl Kind {
    /// Returns the kind of a file, if it is an archive.
    pub(super) fn of(node: &Node) -> Option<Self> {
        if !matches!(node, Node::File(_) | Node::Spooled(_)) {
            return None;
        }
        Self::starting(&head(&mut node.open().ok()?).ok()?)
    }

    fn starting(head: &[u8]) -> Option<Self> {
        Some(match head {
            [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..] => Self::Zip,
            [0x1f, 0x8b, ..] => Self::Gzip,
            [b'B', b'Z', b'h', b'1'..=b'9', ..] => Self::Bzip2,
            [0xfd, b'7', b'z', b'X', b'Z', ..] => Self::Xz,
            [0x28, 0xb5, 0x2f, 0xfd, ..] => Self::Zstd,
            [b'7', b'z', 0xbc, 0xaf, ..] => Self::Unsupported("7z"),
            [b'R', b'a', b'r', b'!', ..] => Self::Unsupported("RAR"),
            _ if head.get(257..) == Some(b"ustar") => Self::Tar,
            _ => return None,
        })
    }
}

fn head(stream: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    stream.take(HEAD).read_to_end(&mut head)?;
    Ok(head)
}

/// Opens the archives of one upload. They share its budgets, so nesting gains an attacker nothing.
#[derive(Debug)]
pub(super) struct Unpacker {
    spool: Arc<File>,
    /// The bytes left in the spool.
    disk: u64,
    /// The bytes left for entries and their names.
    memory: u64,
    /// The bytes left to decompress from tar archives and Gradescope's metadata.
    streamed: u64,
}

fn spend(budget: &mut u64, amount: u64) -> Result<()> {
    *budget = budget.checked_sub(amount).context(TOO_MUCH)?;
    Ok(())
}

impl Unpacker {
    /// Sets the budgets for an upload of this size, which may be a whole class. Sources compress about five times.
    pub(super) fn new(size: u64) -> Result<Self> {
        let spool = Arc::new(tempfile::tempfile().context("cannot make a temporary file")?);
        Ok(Self { spool, disk: (64 << 20) + 10 * size, memory: (64 << 20) + size, streamed: MOST_STREAMED })
    }

    /// Returns the contents of an archive, as a folder.
    pub(super) fn open(&mut self, archive: &Node) -> Result<Node> {
        let file = BufReader::new(archive.open()?);
        let entries = match Kind::of(archive).context("no archive, or a damaged one")? {
            Kind::Zip => self.zip(file),
            Kind::Tar => self.tar(Box::new(file)),
            Kind::Gzip => self.tar(Box::new(flate2::bufread::MultiGzDecoder::new(file))),
            Kind::Bzip2 => self.tar(Box::new(bzip2::bufread::MultiBzDecoder::new(file))),
            Kind::Xz => self.tar(Box::new(lzma_rust2::XzReader::new_mem_limit(file, true, MOST_DICTIONARY))),
            Kind::Zstd => self.tar(Box::new(ruzstd::decoding::StreamingDecoder::new(file)?)),
            Kind::Unsupported(kind) => {
                bail!("{kind} archives are not read; unpack it, or submit a zip or tar archive")
            }
        };
        entries.map(Node::listing)
    }

    fn zip(&mut self, file: BufReader<Slice>) -> Result<Entries> {
        let mut archive = zip::ZipArchive::new(file).context("a damaged zip archive")?;
        let mut root = Entries::new();
        for at in 0..archive.len() {
            let name = archive.by_index_data(at)?.name()?.into_owned();
            self.add(&mut root, &name, |unpacker| {
                let entry = archive.by_index(at)?;
                if entry.is_symlink() { Ok(Node::Special) } else { unpacker.keep(&name, entry.size(), entry) }
            })?;
        }
        Ok(root)
    }

    fn tar(&mut self, stream: Box<dyn Read>) -> Result<Entries> {
        let allowed = Cell::new(MOST_HEADER);
        let mut archive = tar::Archive::new(Metered { stream, allowed: &allowed });
        let mut root = Entries::new();
        for entry in archive.entries()? {
            let entry = entry.context("a damaged tar archive")?;
            let (kind, size) = (entry.header().entry_type(), entry.size());
            spend(&mut self.streamed, size.saturating_add(MOST_HEADER.saturating_sub(allowed.get())))?;
            allowed.set(size + MOST_HEADER);
            if kind.is_pax_global_extensions() {
                continue;
            }
            let name = super::node::text(entry.path()?.as_os_str()) + if kind.is_dir() { "/" } else { "" };
            self.add(&mut root, &name, |unpacker| {
                if kind.is_file() { unpacker.keep(&name, size, entry) } else { Ok(Node::Special) }
            })?;
        }
        Ok(root)
    }

    /// Adds an entry to the tree. `read` is called only for a file that can matter.
    pub(super) fn add(
        &mut self,
        root: &mut Entries,
        name: &str,
        read: impl FnOnce(&mut Self) -> Result<Node>,
    ) -> Result<()> {
        spend(&mut self.memory, 64 + name.len() as u64)?;
        let path = name.replace('\\', "/");
        let mut pieces: Vec<&str> = path.split('/').filter(|piece| !matches!(*piece, "" | ".")).collect();
        // Some tools write an entry for the root itself.
        if pieces.is_empty() {
            return Ok(());
        }
        let is_absolute = path.starts_with('/') || path.as_bytes().get(1) == Some(&b':');
        let node = if let Some(at) =
            pieces.iter().position(|piece| is_absolute || *piece == ".." || piece.contains('\0'))
        {
            // In a download of a class, this refuses one student only.
            let own = (0..at.min(2)).take_while(|end| !is_clutter(pieces[*end])).count();
            pieces.splice(own.., ["/"]);
            Node::Hostile(format!(
                "the path `{:.200}` in it leads out of the archive",
                name.escape_default().to_string()
            ))
        } else if pieces.len() > MOST_DEPTH || is_clutter(&pieces.join("/")) {
            return Ok(());
        } else if path.ends_with('/') {
            Node::listing([])
        } else {
            read(self).unwrap_or_else(|error| Node::Unreadable(format!("{error:#}")))
        };
        let last = if node.is_folder() { None } else { pieces.pop() };
        let mut folder = root;
        for piece in pieces {
            let next = folder.entry(piece.to_owned()).or_insert(Node::Skipped);
            if !next.is_folder() {
                spend(&mut self.memory, 1024)?;
                *next = Node::listing([]);
            }
            let Node::Listed(entries) = next else { unreachable!("archives have listed folders only") };
            folder = Arc::make_mut(entries);
        }
        if let Some(last) = last.filter(|last| !folder.get(*last).is_some_and(Node::is_folder)) {
            folder.insert(last.to_owned(), node);
        }
        Ok(())
    }

    /// Spools a source, a description or an archive. It never gets more than the size that its entry claims.
    pub(super) fn keep(&mut self, name: &str, size: u64, mut stream: impl Read) -> Result<Node> {
        if name.ends_with(gradescope::METADATA) {
            spend(&mut self.streamed, size)?;
            let abridged = gradescope::abridge(stream.take(size.saturating_add(1)))?;
            return self.spool(abridged.len() as u64, abridged.len() as u64, &abridged[..]);
        }
        let head = head(&mut stream)?;
        let name = name.to_lowercase();
        let most = if Kind::starting(&head).is_some() {
            size
        } else if [".rs", ".rs.txt", ".toml", "submission.json", "handout.json"]
            .iter()
            .any(|ending| name.ends_with(ending))
        {
            size.min(MOST_FILE)
        } else {
            return Ok(Node::Skipped);
        };
        self.spool(size, most, head.chain(stream))
    }

    fn spool(&mut self, size: u64, most: u64, stream: impl Read) -> Result<Node> {
        spend(&mut self.disk, most)?;
        let start = self.spool.stream_position()?;
        // One more byte shows that a source is too large, and lets a zip entry verify its checksum.
        let len = io::copy(&mut stream.take(most + 1), &mut self.spool)?;
        if len > size {
            bail!("it is larger than its entry claims");
        }
        Ok(Node::Spooled(Slice::new(self.spool.clone(), start, len)))
    }
}

/// A stream that fails when it is read further than allowed.
struct Metered<'a> {
    stream: Box<dyn Read>,
    allowed: &'a Cell<u64>,
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.stream.read(buffer)?;
        self.allowed
            .set(self.allowed.get().checked_sub(count as u64).ok_or_else(|| io::Error::other(TOO_MUCH))?);
        Ok(count)
    }
}
