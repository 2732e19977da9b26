//! Records of states in pieces of fixed size, so that nothing is moved when more are added. Full pieces can rest in a file.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};

use crate::storage::disk::DiskError;
use crate::storage::prefetch::prefetch;
use crate::storage::space::ComponentId;
use crate::storage::visited::packing::{pack, unpack};
use crate::storage::visited::store::{Section, Store};
use crate::storage::visited::{Moved, StateIndex};

/// The records of a full piece, a power of two.
const PIECE: u32 = 1 << 12;

/// For each state its components and its predecessor, and between them, if some states stand for others, the components by
/// which all those are recognized.
pub(crate) struct Records {
    nodes: usize,
    /// The place of the components by which a state is recognized: its own, or those of the state that stands for it.
    key: usize,
    /// The pieces in memory; those that rest are empty.
    pieces: Vec<Vec<u32>>,
    len: u32,
    /// The pieces in the file, from the first on.
    filed: Vec<Filed>,
    store: Option<Arc<Store>>,
}

/// A piece in the file. The sections are read at different times: the one with the words whenever new states are compared with
/// older ones, the other one when the states are expanded.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Filed {
    words: Section,
    /// The predecessors, and the last steps to the states.
    ways: Section,
    /// The piece, while somebody looks at it.
    #[serde(skip)]
    loaded: OnceLock<Loaded>,
}

#[derive(Clone, Debug)]
struct Loaded {
    records: Vec<u32>,
    moved: Vec<Moved>,
}

/// The numbers of a state in the section of its way: the predecessor, and the two of [`Moved`].
const WAY: usize = 3;

impl Records {
    pub(super) fn new(nodes: usize, has_keys: bool) -> Self {
        let key = if has_keys { nodes } else { 0 };
        Self { nodes, key, pieces: Vec::new(), len: 0, filed: Vec::new(), store: None }
    }

    /// Returns the number of components of a state, with its other words.
    pub(super) fn nodes(&self) -> usize {
        self.nodes
    }

    /// Returns whether some states stand for others.
    pub(super) fn has_keys(&self) -> bool {
        self.key > 0
    }

    /// Returns the number of words before the predecessor.
    pub(super) fn words(&self) -> usize {
        self.key + self.nodes
    }

    /// Returns the part of a record's words by which the state is recognized.
    pub(super) fn key_of<'a>(&self, words: &'a [ComponentId]) -> &'a [ComponentId] {
        &words[self.key..]
    }

    pub(super) fn len(&self) -> u32 {
        self.len
    }

    #[inline(always)]
    fn record(&self, record: u32) -> &[u32] {
        let stride = self.words() + 1;
        let start = (record % PIECE) as usize * stride;
        let piece = (record / PIECE) as usize;
        let in_memory = self.pieces[piece].get(start..start + stride);
        in_memory.unwrap_or_else(|| &self.loaded(piece).records[start..start + stride])
    }

    #[inline(always)]
    pub(super) fn components(&self, record: u32) -> &[ComponentId] {
        &self.record(record)[..self.nodes]
    }

    /// Returns the components by which a state is recognized.
    pub(super) fn key(&self, record: u32) -> &[ComponentId] {
        &self.record(record)[self.key..self.words()]
    }

    /// Returns whether a state is recognized by these components. They are few: calling the library to compare them takes longer.
    /// `words` is the number that [`words`](Self::words) returns; the compiler may know it.
    #[inline]
    pub(super) fn is(&self, record: u32, words: usize, key: &[ComponentId]) -> bool {
        let start = (record % PIECE) as usize * (words + 1) + self.key;
        let piece = &self.pieces[(record / PIECE) as usize][start..][..key.len()];
        (0..key.len()).all(|i| piece[i] == key[i])
    }

    pub(super) fn predecessor(&self, record: u32) -> StateIndex {
        self.record(record)[self.words()]
    }

    /// Brings a record into the cache. `words` is as for [`is`](Self::is).
    #[inline]
    pub(super) fn prefetch(&self, record: u32, words: usize) {
        let piece = &self.pieces[(record / PIECE) as usize];
        let start = (record % PIECE) as usize * (words + 1);
        prefetch(&piece[start]);
        prefetch(&piece[start + words]);
    }

    // Always, so that the compiler knows the number of words here, too.
    #[inline(always)]
    pub(super) fn push(&mut self, words: &[ComponentId], predecessor: StateIndex) -> u32 {
        let record = self.len;
        if record.is_multiple_of(PIECE) {
            // The first piece grows like a vector, so that a small search stays small.
            let full = PIECE as usize * (self.words() + 1);
            self.pieces.push(if record == 0 { Vec::new() } else { Vec::with_capacity(full) });
        }
        let piece = self.pieces.last_mut().expect("a piece was just made");
        piece.extend_from_slice(words);
        piece.push(predecessor);
        self.len += 1;
        record
    }

    pub(super) fn bytes(&self) -> u64 {
        self.pieces.iter().map(|piece| piece.capacity() as u64 * 4).sum()
    }

    /// Removes the records from `len` on.
    pub(super) fn truncate(&mut self, len: u32) {
        let stride = self.words() + 1;
        self.pieces.truncate(len.div_ceil(PIECE) as usize);
        if let Some(last) = self.pieces.last_mut()
            && !len.is_multiple_of(PIECE)
        {
            last.truncate((len % PIECE) as usize * stride);
        }
        self.len = len;
    }

    /// Copies a record to the place of an earlier one. Both are in memory.
    pub(super) fn replace(&mut self, earlier: u32, record: u32) {
        let stride = self.words() + 1;
        let start = |record: u32| (record % PIECE) as usize * stride;
        let (to, from) = ((earlier / PIECE) as usize, (record / PIECE) as usize);
        let (to_start, from_start) = (start(earlier), start(record));
        if to == from {
            self.pieces[to].copy_within(from_start..from_start + stride, to_start);
        } else {
            let (before, after) = self.pieces.split_at_mut(from);
            before[to][to_start..to_start + stride]
                .copy_from_slice(&after[0][from_start..from_start + stride]);
        }
    }

    /// Returns the number of records in the file.
    pub(super) fn filed(&self) -> u32 {
        u32::try_from(self.filed.len()).expect("a shard's records fit 26 bits") * PIECE
    }

    /// Writes the full pieces that are not in the file yet. `moved` returns the last step to a state.
    pub(super) fn file(&mut self, store: &Arc<Store>, moved: impl Fn(u32) -> Moved) -> Result<(), DiskError> {
        let words = self.words();
        let first = self.filed();
        let pieces = &self.pieces[self.filed.len()..(self.len / PIECE) as usize];
        // The words of all pieces come first, because they are read together.
        let tables = pieces.iter().map(|piece| {
            let table = piece.chunks_exact(words + 1).flat_map(|record| &record[..words]);
            store.append(&pack(&table.copied().collect::<Vec<u32>>(), words))
        });
        let tables: Vec<Section> = tables.collect::<Result<_, _>>()?;
        let ways = pieces.iter().zip((first..).step_by(PIECE as usize)).map(|(piece, first)| {
            let records = piece.chunks_exact(words + 1).zip(first..);
            let ways = records.flat_map(|(record, number)| {
                let Moved { node, before } = moved(number);
                // The mark of states that are not expanded becomes a small number.
                [record[words], u32::from(node.wrapping_add(1)), before]
            });
            store.append(&pack(&ways.collect::<Vec<u32>>(), WAY))
        });
        let ways: Vec<Section> = ways.collect::<Result<_, _>>()?;
        let filed =
            tables.into_iter().zip(ways).map(|(words, ways)| Filed { words, ways, loaded: OnceLock::new() });
        self.filed.extend(filed);
        self.store = Some(Arc::clone(store));
        Ok(())
    }

    /// Frees the memory of all pieces in the file.
    pub(super) fn rest(&mut self) {
        self.pieces[..self.filed.len()].fill_with(Vec::new);
    }

    /// Frees the memory of the pieces that somebody looked at, before `record`.
    pub(super) fn release(&mut self, record: u32) {
        for filed in self.filed.iter_mut().take((record / PIECE) as usize) {
            filed.loaded.take();
        }
    }

    fn store(&self) -> &Store {
        self.store.as_ref().expect("there is a file if something is in it")
    }

    /// Reads those of the records that are only on disk, until they are [released](Self::release). With `steps`, reads the last
    /// steps to them even if the records are in memory.
    pub(super) fn load(&self, records: Range<u32>, steps: bool) -> Result<(), DiskError> {
        let end = (records.end.div_ceil(PIECE) as usize).min(self.filed.len());
        for piece in (records.start / PIECE) as usize..end {
            let loaded = &self.filed[piece].loaded;
            if (steps || self.pieces[piece].is_empty()) && loaded.get().is_none() {
                let _another_thread_was_first = loaded.set(self.read_whole(piece)?);
            }
        }
        Ok(())
    }

    #[cold]
    fn loaded(&self, piece: usize) -> &Loaded {
        self.filed[piece].loaded.get().expect("states on disk are loaded before they are used")
    }

    fn read_whole(&self, piece: usize) -> Result<Loaded, DiskError> {
        let filed = &self.filed[piece];
        let (mut bytes, mut records, mut ways) = (Vec::new(), Vec::new(), vec![0; PIECE as usize * WAY]);
        let words = self.words();
        self.read(piece, &mut bytes, &mut records)?;
        self.store().read(filed.ways, &mut bytes)?;
        unpack(&bytes, WAY, &mut ways, WAY);
        let mut moved = Vec::with_capacity(PIECE as usize);
        for (record, way) in records.chunks_exact_mut(words + 1).zip(ways.as_chunks::<WAY>().0) {
            record[words] = way[0];
            #[expect(clippy::cast_possible_truncation, reason = "it was a byte")]
            moved.push(Moved { node: (way[1] as u8).wrapping_sub(1), before: way[2] });
        }
        Ok(Loaded { records, moved })
    }

    /// Reads the records of a piece in the file, without their predecessors.
    fn read(&self, piece: usize, bytes: &mut Vec<u8>, records: &mut Vec<u32>) -> Result<(), DiskError> {
        let words = self.words();
        self.store().read(self.filed[piece].words, bytes)?;
        records.resize(PIECE as usize * (words + 1), 0);
        unpack(bytes, words, records, words + 1);
        Ok(())
    }

    /// Returns the last step to a state, if its piece is in the file and was written when that step was known.
    pub(super) fn moved(&self, record: u32) -> Moved {
        self.loaded((record / PIECE) as usize).moved[(record % PIECE) as usize]
    }

    /// Calls `visit` with the words of each record before `end`, without its predecessor. Pieces that rest are read one after
    /// the other.
    pub(super) fn for_each(&self, end: u32, mut visit: impl FnMut(u32, &[u32])) -> Result<(), DiskError> {
        let (mut bytes, mut read) = (Vec::new(), Vec::new());
        let words = self.words();
        let mut number = 0;
        for (piece, in_memory) in self.pieces.iter().enumerate() {
            let records = if in_memory.is_empty() && piece < self.filed.len() {
                self.read(piece, &mut bytes, &mut read)?;
                &read
            } else {
                in_memory
            };
            for record in records.chunks_exact(words + 1).take((end - number) as usize) {
                visit(number, &record[..words]);
                number += 1;
            }
        }
        Ok(())
    }

    /// Returns the pieces in the file, and the records behind them.
    pub(super) fn parts(&self) -> (&[Filed], &[u32]) {
        let last = self.pieces.get(self.filed.len()).map_or(&[][..], Vec::as_slice);
        (&self.filed, last)
    }

    /// Returns the records of which these are the parts; all that are in the file rest there.
    pub(super) fn of_parts(&mut self, store: &Arc<Store>, filed: Vec<Filed>, last: Vec<u32>) {
        let in_last = u32::try_from(last.len() / (self.words() + 1)).expect("it is less than a piece");
        self.pieces = vec![Vec::new(); filed.len()];
        self.pieces.extend((in_last > 0).then_some(last));
        self.filed = filed;
        self.len = self.filed() + in_last;
        self.store = Some(Arc::clone(store));
    }

    /// Brings all pieces back into memory.
    pub(super) fn wake(&mut self) -> Result<(), DiskError> {
        for piece in 0..self.filed.len() {
            if self.pieces[piece].is_empty() {
                self.pieces[piece] = self.read_whole(piece)?.records;
            }
        }
        Ok(())
    }
}
