//! A file of records whose syncs end later, built from `persist`, a timer and `choose`.
//!
//! Every append is persisted at once, together with the number of records that are synced. Only the restart decides what the crash
//! has done to the others. Never deploy this: a real restart would damage the file at random.

use std::ops::RangeInclusive;
use std::time::Duration;

use everyorder::{Context, Data, Durable};
use serde::{Deserialize, Serialize};

/// The range has to overlap every timeout of the node, or a search never lets that timeout come first.
const SYNC_TIME: RangeInclusive<Duration> = Duration::ZERO..=Duration::from_secs(1);

/// When an append becomes durable.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Syncs {
    /// Within its handler, as with a plain `persist`.
    AtOnce,
    Later,
}

/// The timer that ends the sync of the first `length` records.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Synced {
    length: usize,
}

/// The effect of a crash on the unsynced record at some position.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Damage {
    Intact,
    /// The file ends before the record.
    Lost(usize),
    /// The file ends in the middle of it.
    Torn(usize),
    /// It is unreadable, but the later ones have reached the disk.
    Reordered(usize),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Disk<R> {
    syncs: Syncs,
    /// `None` is a record whose checksum is wrong.
    records: Vec<Option<R>>,
    synced: usize,
}

impl<R: Data> Disk<R> {
    pub(crate) fn new(syncs: Syncs) -> Self {
        Self { syncs, records: Vec::new(), synced: 0 }
    }

    pub(crate) fn records(&self) -> &[Option<R>] {
        &self.records
    }

    /// Returns the number of records that survive any crash.
    pub(crate) fn synced(&self) -> usize {
        self.synced
    }

    pub(crate) fn is_syncing(&self) -> bool {
        self.synced < self.records.len()
    }

    /// Appends records. One sync runs at a time, and the next covers all that were appended meanwhile.
    pub(crate) fn append<M, T: From<Synced>>(&mut self, records: Vec<R>, ctx: &mut Context<M, T>) {
        let was_syncing = self.is_syncing();
        self.records.extend(records.into_iter().map(Some));
        if self.syncs == Syncs::AtOnce {
            self.synced = self.records.len();
        }
        ctx.persist(self.clone());
        if !was_syncing {
            self.begin_sync(ctx);
        }
    }

    /// Handles the disk's timer.
    pub(crate) fn end_sync<M, T: From<Synced>>(&mut self, synced: Synced, ctx: &mut Context<M, T>) {
        self.synced = synced.length;
        ctx.persist(self.clone());
        self.begin_sync(ctx);
    }

    fn begin_sync<M, T: From<Synced>>(&self, ctx: &mut Context<M, T>) {
        if self.is_syncing() {
            ctx.set_timer(Synced { length: self.records.len() }.into(), SYNC_TIME);
        }
    }

    /// Returns the file as a crash has left it. Recovery has to end with [`truncate`](Self::truncate).
    pub(crate) fn reopen<M, T>(durable: &Durable, ctx: &mut Context<M, T>) -> Self {
        let mut disk: Self = durable.to().expect("the node persists only its disk");
        if !disk.is_syncing() {
            return disk;
        }
        let unsynced = disk.synced..disk.records.len();
        let damages = unsynced.flat_map(|at| [Damage::Lost(at), Damage::Torn(at), Damage::Reordered(at)]);
        match ctx.choose(damages.chain([Damage::Intact])) {
            Damage::Intact => {}
            Damage::Lost(at) => disk.records.truncate(at),
            Damage::Torn(at) => {
                disk.records.truncate(at);
                disk.records.push(None);
            }
            Damage::Reordered(at) => disk.records[at] = None,
        }
        disk
    }

    /// Cuts the file and syncs it at once, so that the next crash cannot choose another fate for the same records.
    pub(crate) fn truncate<M, T>(&mut self, length: usize, ctx: &mut Context<M, T>) {
        self.records.truncate(length);
        self.synced = self.records.len();
        ctx.persist(self.clone());
    }
}
