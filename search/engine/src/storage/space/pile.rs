//! Finds the message with the most copies in flight. If a search on links that consume messages does not end, retries are the usual cause.

use framework::order;
use framework::testing::guard;
use tracefile::numbers::grouped;

use super::outboxes::NO_OUTBOX;
use super::{ComponentId, EventId, Space};

/// The number of copies from which a message counts as piling up.
const COPIES_MIN: usize = 5;

/// The number of a node's outboxes that are examined. The latest are the fullest.
const OUTBOXES_MAX: usize = 100_000;

/// The copies of a message, and the bytes of all outboxes, from which a search counts as endless.
const ENDLESS_COPIES: usize = 1_000;
const ENDLESS_BYTES: usize = 256 << 20;

/// The states after which a search for liveness without a limit of the user's gives up on [endless](Pile::is_endless) queues.
pub(crate) const ENDLESS_STATES: u64 = 100_000;

/// The copies of a message from which it does so sooner. A FIFO link can deliver any of them, so its steps grow with the
/// square of their number.
const LONG_COPIES: usize = 200;

/// The most components through which a cycle of timers is followed.
const CYCLE_MAX: usize = 64;

/// A large pile, as a report shows it.
#[derive(Clone, Debug)]
pub struct Piled {
    /// ``14 copies of `Data` from server1 to server2``.
    pub text: String,
    /// Whether the pile can grow without end.
    pub is_endless: bool,
    /// A capacity to try.
    pub capacity: usize,
}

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

    pub(crate) fn is_long(&self) -> bool {
        self.copies >= LONG_COPIES
    }

    /// Returns whether it is large, and its sender can continue to send forever without receiving anything.
    pub(crate) fn is_endless(&self, space: &Space) -> bool {
        let Some((_, event)) = self.delivery.filter(|_| self.copies >= COPIES_MIN) else { return false };
        let sender = event.group();
        let mut components = 0..space.nodes[sender].components.len() as ComponentId;
        // Time can force a node to wait for another.
        space.capacity.is_none()
            && !space.is_timed()
            && components.any(|id| sends_in_cycle(space, sender, id))
    }

    /// Examines the messages that are in flight together.
    pub(crate) fn add(&mut self, mut deliveries: Vec<(usize, EventId)>) {
        order::sort(&mut deliveries);
        for copies in deliveries.chunk_by(|a, b| a == b) {
            if copies.len() > self.copies {
                self.copies = copies.len();
                self.delivery = Some(copies[0]);
            }
        }
    }

    /// Describes it, if it is large and no capacity bounds it.
    pub(crate) fn describe(&self, space: &Space) -> Option<Piled> {
        let (to, event) = self.delivery.filter(|_| self.copies >= COPIES_MIN && space.capacity.is_none())?;
        let envelope = space.messages.envelope(event.group(), to, event.bit());
        let kind = guard::catch(|| envelope.message.kind()).ok()?;
        let text = format!(
            "{} copies of `{kind}` from {} to {}",
            grouped(self.copies as u64),
            envelope.from,
            envelope.to
        );
        Some(Piled { text, is_endless: self.is_endless(space), capacity: space.longest_burst.max(2) })
    }
}

/// Returns whether a timer or an action sends something at a component, and others lead back there.
fn sends_in_cycle(space: &Space, node: usize, start: ComponentId) -> bool {
    let steps = |id: ComponentId| {
        let own = space.own_events(node, id).filter(|event| space.faults_of(*event) == 0);
        own.filter_map(move |event| space.nodes[node].components.step(&space.layouts[node], id, event))
    };

    let mut reached = Vec::from_iter(steps(start).filter(|step| step.sent != NO_OUTBOX).map(|step| step.id));
    let mut done = 0;
    while done < reached.len().min(CYCLE_MAX) && !reached.contains(&start) {
        for step in steps(reached[done]) {
            if !reached.contains(&step.id) {
                reached.push(step.id);
            }
        }
        done += 1;
    }
    reached.contains(&start)
}
