//! The file in which the threads of a process note the code that they are about to run. If the process dies, its
//! supervisor reads there what happened.
//!
//! Each thread has a slot and writes to it once per handler call. Nothing is flushed: written data outlives the
//! process, and the machine is not expected to crash.

use std::cell::RefCell;
use std::fmt::{self, Display, Write as _};
use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::os::files::FileExt;

use crate::supervisor::progress::Progress;
use crate::supervisor::supervision::{Activity, Note};

/// The bytes of a slot.
const SLOT: usize = 256;

/// The bytes before the texts of a slot: sequence, digest, activity, and the lengths of two texts.
const HEAD: usize = 8 + 8 + 1 + 1 + 1;

/// The bytes that the name of a node gets; the rest is for what runs.
const NODE_MAX: usize = 96;

/// The slot of the progress; threads have the ones after it.
const PROGRESS: u64 = 0;

/// Progress is written at most this often.
const PROGRESS_EVERY: Duration = Duration::from_millis(50);

/// A journal that is being written or read.
#[derive(Debug)]
pub struct Journal {
    file: File,
    /// Numbers the notes of a process, so that a reader can tell which is the latest and whether it has changed.
    sequence: AtomicU64,
    /// The time at which progress was last written, in nanoseconds since the search began, plus one.
    progressed: AtomicU64,
}

/// A note as it stands in the file.
#[derive(Clone, Copy)]
struct Slot {
    bytes: [u8; SLOT],
    len: usize,
}

thread_local! {
    static PLACE: Place = Place::take();
    /// The current content of this thread's slot, if any.
    static CURRENT: RefCell<Option<Slot>> = const { RefCell::new(None) };
}

/// The place of a thread in the file; given back when the thread ends.
struct Place(u64);

/// The first place that was never used, and the places given back.
static PLACES: Mutex<(u64, Vec<u64>)> = Mutex::new((PROGRESS + 1, Vec::new()));

impl Place {
    fn take() -> Self {
        let mut places = PLACES.lock().unwrap_or_else(PoisonError::into_inner);
        let (next, free) = &mut *places;
        Self(free.pop().unwrap_or_else(|| {
            *next += 1;
            *next - 1
        }))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        PLACES.lock().unwrap_or_else(PoisonError::into_inner).1.push(self.0);
    }
}

impl Journal {
    /// Creates an empty journal, and replaces an existing one.
    ///
    /// # Errors
    ///
    /// When the file cannot be created.
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        Self::open(OpenOptions::new().read(true).write(true).create(true).truncate(true), path)
    }

    /// Opens the journal of another process to read it, or one that was made for this process to write it.
    ///
    /// # Errors
    ///
    /// When the file cannot be opened.
    pub(crate) fn join(path: &Path) -> io::Result<Self> {
        Self::open(OpenOptions::new().read(true).write(true), path)
    }

    fn open(options: &OpenOptions, path: &Path) -> io::Result<Self> {
        let file = options.open(path)?;
        Ok(Self { file, sequence: AtomicU64::new(1), progressed: AtomicU64::new(0) })
    }

    /// Notes the code that this thread is about to run. The previous note returns when the result is dropped.
    pub fn begin(
        &self,
        activity: Activity,
        node: &dyn Display,
        text: &dyn Display,
        digest: u64,
    ) -> Noted<'_> {
        let outer = CURRENT.with_borrow(|current| *current);
        self.note(activity, node, text, digest);
        Noted { journal: self, outer }
    }

    fn note(&self, activity: Activity, node: &dyn Display, text: &dyn Display, digest: u64) {
        let mut slot = Slot { bytes: [0; SLOT], len: HEAD };
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed);
        slot.bytes[..8].copy_from_slice(&sequence.to_le_bytes());
        slot.bytes[8..16].copy_from_slice(&digest.to_le_bytes());
        slot.bytes[16] = activity as u8;
        // A text that is too long is cut.
        let _cut = Tail { slot: &mut slot, end: HEAD + NODE_MAX }.write_fmt(format_args!("{node}"));
        slot.bytes[17] = u8::try_from(slot.len - HEAD).unwrap_or(u8::MAX);
        let start = slot.len;
        let _cut = Tail { slot: &mut slot, end: SLOT }.write_fmt(format_args!("{text}"));
        slot.bytes[18] = u8::try_from(slot.len - start).unwrap_or(u8::MAX);
        self.write(&slot.bytes[..slot.len]);
        CURRENT.with_borrow_mut(|current| *current = Some(slot));
    }

    fn write(&self, bytes: &[u8]) {
        // Without a place (the thread is ending) or with a full disk the note is lost, and the search continues.
        let _lost = PLACE.try_with(|place| self.file.write_all_at(bytes, place.0 * SLOT as u64));
    }

    /// Notes the progress of the search.
    pub(super) fn progress(&self, progress: &Progress) {
        let now = nanos(progress.elapsed).saturating_add(1);
        let before = self.progressed.load(Ordering::Relaxed);
        // A new search begins at 0 again.
        if before != 0 && now >= before && now - before < nanos(PROGRESS_EVERY) {
            return;
        }
        self.progressed.store(now, Ordering::Relaxed);
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed);
        let numbers = [
            sequence,
            progress.states,
            progress.depth.into(),
            progress.frontier,
            progress.expanded,
            progress.probes,
            progress.bytes,
            nanos(progress.elapsed),
            progress.max_bytes,
        ];
        let bytes: Vec<u8> = numbers.iter().flat_map(|number| number.to_le_bytes()).collect();
        let _lost = self.file.write_all_at(&bytes, PROGRESS * SLOT as u64);
    }

    /// Notes the same progress again.
    pub(super) fn still_works(&self) {
        let sequence = self.sequence.fetch_add(1, Ordering::Relaxed);
        let _lost = self.file.write_all_at(&sequence.to_le_bytes(), PROGRESS * SLOT as u64);
    }

    /// Returns the progress that was last noted, with the number of its note.
    pub(crate) fn last_progress(&self) -> Option<(u64, Progress)> {
        let mut bytes = [0; 72];
        self.file.read_exact_at(&mut bytes, PROGRESS * SLOT as u64).ok()?;
        let number = |i: usize| word(&bytes, i * 8);
        let progress = Progress {
            states: number(1),
            depth: u32::try_from(number(2)).ok()?,
            frontier: number(3),
            expanded: number(4),
            probes: number(5),
            bytes: number(6),
            max_bytes: number(8),
            elapsed: Duration::from_nanos(number(7)),
        };
        (number(0) > 0).then_some((number(0), progress))
    }

    /// Returns the current notes of all threads, the latest first.
    ///
    /// # Errors
    ///
    /// When the file cannot be read.
    pub(crate) fn notes(&self) -> io::Result<Vec<Note>> {
        let mut notes = Vec::new();
        let len = self.file.metadata()?.len();
        let mut at = (PROGRESS + 1) * SLOT as u64;
        while at < len {
            let mut bytes = [0; SLOT];
            let mut read = 0;
            // The file ends with the last slot, which may be incomplete.
            while read < SLOT {
                match self.file.read_at(&mut bytes[read..], at + read as u64)? {
                    0 => break,
                    more => read += more,
                }
            }
            notes.extend(decode(&bytes));
            at += SLOT as u64;
        }
        notes.sort_by_key(|note| std::cmp::Reverse(note.sequence));
        Ok(notes)
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

fn word(bytes: &[u8], at: usize) -> u64 {
    u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes were taken"))
}

fn decode(bytes: &[u8; SLOT]) -> Option<Note> {
    let sequence = word(bytes, 0);
    if sequence == 0 {
        return None;
    }
    let (node, text) = (usize::from(bytes[17]), usize::from(bytes[18]));
    let read = |from: usize, len: usize| {
        let end = (from + len).min(SLOT);
        String::from_utf8_lossy(&bytes[from.min(SLOT)..end]).into_owned()
    };
    Some(Note {
        activity: Activity::from_byte(bytes[16])?,
        node: read(HEAD, node),
        text: read(HEAD + node, text),
        digest: word(bytes, 8),
        sequence,
    })
}

/// A writer that appends text to a slot, up to `end`, in whole characters.
struct Tail<'a> {
    slot: &'a mut Slot,
    end: usize,
}

impl fmt::Write for Tail<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let room = self.end - self.slot.len;
        let fits = text.floor_char_boundary(room);
        self.slot.bytes[self.slot.len..self.slot.len + fits].copy_from_slice(&text.as_bytes()[..fits]);
        self.slot.len += fits;
        if fits < text.len() { Err(fmt::Error) } else { Ok(()) }
    }
}

/// A note that stays in the journal until this is dropped.
pub struct Noted<'j> {
    journal: &'j Journal,
    outer: Option<Slot>,
}

impl Noted<'_> {
    /// Replaces the note.
    pub fn next(&self, activity: Activity, node: &dyn Display, text: &dyn Display, digest: u64) {
        self.journal.note(activity, node, text, digest);
    }
}

impl Drop for Noted<'_> {
    fn drop(&mut self) {
        match &self.outer {
            Some(outer) => self.journal.write(&outer.bytes[..outer.len]),
            None => self.journal.write(&[0; 8]),
        }
        CURRENT.with_borrow_mut(|current| *current = self.outer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn journal(name: &str) -> (Journal, Journal) {
        let path = std::env::temp_dir().join(format!("journal-{name}-{}", std::process::id()));
        let writer = Journal::create(&path).unwrap();
        let reader = Journal::join(&path).unwrap();
        std::fs::remove_file(path).unwrap();
        (writer, reader)
    }

    #[test]
    fn notes_nest_and_disappear() {
        let (writer, reader) = journal("nested");
        let texts = || -> Vec<String> {
            reader.notes().unwrap().iter().map(|note| format!("{}: {}", note.node, note.text)).collect()
        };
        assert!(texts().is_empty());
        let outer = writer.begin(Activity::Report, &"", &"the report", 1);
        let inner = writer.begin(Activity::Handler, &"server1", &"on_message(Go)", 2);
        assert_eq!(texts(), ["server1: on_message(Go)"]);
        inner.next(Activity::Handler, &"server2", &"on_timer(Tick)", 3);
        assert_eq!(texts(), ["server2: on_timer(Tick)"]);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let _other = writer.begin(Activity::Init, &"server3", &"init", 4);
                assert_eq!(texts(), ["server3: init", "server2: on_timer(Tick)"]);
            });
        });
        drop(inner);
        assert_eq!(texts(), [": the report"]);
        drop(outer);
        assert!(texts().is_empty());
    }

    #[test]
    fn texts_that_are_too_long_are_cut_between_characters() {
        let (writer, reader) = journal("long");
        let _noted = writer.begin(Activity::Predicate, &"ä".repeat(100), &"€".repeat(100), u64::MAX);
        let note = &reader.notes().unwrap()[0];
        assert_eq!((note.activity, note.digest), (Activity::Predicate, u64::MAX));
        assert_eq!(note.node, "ä".repeat(NODE_MAX / 2));
        assert_eq!(note.text, "€".repeat((SLOT - HEAD - NODE_MAX) / 3));
    }

    #[test]
    fn progress_has_a_slot_of_its_own() {
        let (writer, reader) = journal("progress");
        let _noted = writer.begin(Activity::Handler, &"server1", &"on_message(Go)", 2);
        assert_eq!(reader.last_progress(), None);
        let progress = |millis, states| Progress {
            states,
            elapsed: Duration::from_millis(millis),
            ..Progress::default()
        };
        let seen = || reader.last_progress().map(|(_, progress)| progress.states);
        writer.progress(&progress(1, 7));
        writer.progress(&progress(2, 8));
        assert_eq!(seen(), Some(7), "not so often");
        writer.progress(&progress(1000, 9));
        assert_eq!(seen(), Some(9));
        writer.progress(&progress(1, 10));
        assert_eq!(seen(), Some(10), "another search began");
        let number = || reader.last_progress().unwrap().0;
        let before = number();
        writer.still_works();
        assert!(number() > before && seen() == Some(10));
        assert_eq!(reader.notes().unwrap().len(), 1);
    }
}
