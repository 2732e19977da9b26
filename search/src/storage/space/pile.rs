//! Finds the message with the most copies in flight. If a search on links that consume messages does not end, retries are the usual cause.

use framework::testing::guard;
use tracefile::numbers::grouped;

use super::{EventId, Space};

/// The number of copies from which a message counts as piling up.
const COPIES_MIN: usize = 5;

/// The number of a node's outboxes that are examined. The latest are the fullest.
const OUTBOXES_MAX: usize = 100_000;

/// The copies of a message, and the bytes of all outboxes, from which a search counts as endless.
const ENDLESS_COPIES: usize = 1_000;
const ENDLESS_BYTES: usize = 256 << 20;

/// The largest pile so far.
#[derive(Default)]
pub(crate) struct Pile {
    copies: usize,
    /// The receiver, and the event that delivers one copy.
    delivery: Option<(usize, EventId)>,
}

impl Pile {
    /// Returns the largest pile in the outboxes of a search.
    pub(crate) fn of_outboxes(space: &Space) -> Self {
        let mut pile = Self::default();
        for from in 0..space.outboxes.len() {
            let older = space.outboxes_of(from).count().saturating_sub(OUTBOXES_MAX);
            for outbox in space.outboxes_of(from).skip(older) {
                pile.add(
                    outbox
                        .iter()
                        .map(|(to, bit)| (usize::from(*to), EventId::new(from, *bit as usize)))
                        .collect(),
                );
            }
        }
        pile
    }

    /// Updates the pile, and returns whether a search is filling its memory with ever longer queues. Their size grows with the square of
    /// its states.
    pub(crate) fn grows_endlessly(&mut self, space: &Space) -> bool {
        let before = std::mem::replace(self, Self::of_outboxes(space));
        self.copies > before.copies && self.copies >= ENDLESS_COPIES && space.outbox_bytes() >= ENDLESS_BYTES
    }

    /// Examines the messages that are in flight together.
    pub(crate) fn add(&mut self, mut deliveries: Vec<(usize, EventId)>) {
        deliveries.sort_unstable();
        for copies in deliveries.chunk_by(|a, b| a == b) {
            if copies.len() > self.copies {
                self.copies = copies.len();
                self.delivery = Some(copies[0]);
            }
        }
    }

    /// Describes it, if it is large: ``14 copies of `Data` from server1 to server2``.
    pub(crate) fn text(&self, space: &Space) -> Option<String> {
        let (to, event) = self.delivery.filter(|_| self.copies >= COPIES_MIN)?;
        let envelope = space.messages.envelope(event.group(), to, event.bit());
        let kind = guard::catch(|| envelope.message.kind()).ok()?;
        Some(format!(
            "{} copies of `{kind}` from {} to {}",
            grouped(self.copies as u64),
            envelope.from,
            envelope.to
        ))
    }
}
