//! Follows each copy of a message over links that consume it, from its send to its delivery or loss.

use std::collections::{BTreeMap, VecDeque};

use framework::testing::Links;

use crate::file::{MessageId, TraceFile};

/// One copy of a message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Flight {
    pub(super) id: MessageId,
    pub(super) sent: usize,
    /// The step that delivers it, or that drops it by delivering a later message.
    pub(super) ends: Option<usize>,
    pub(super) arrives: Option<usize>,
}

/// All copies in a trace; none on duplicating links.
#[derive(Clone, Debug, Default)]
pub(super) struct Flights {
    pub(super) links: Links,
    /// In the order of sending.
    all: Vec<Flight>,
    /// The sending step of each delivery.
    pub(super) senders: BTreeMap<usize, usize>,
}

impl Flights {
    pub(super) fn of(file: &TraceFile) -> Self {
        let mut flights = Self { links: file.links(), ..Self::default() };
        let Self { links, all, senders } = &mut flights;
        // Without an order, each distinct message has a queue of its own.
        let key = |id: MessageId| {
            let message = &file.messages[id as usize];
            (&message.from, &message.to, (!links.keep_order()).then_some(id))
        };
        let mut queues: BTreeMap<_, VecDeque<usize>> = BTreeMap::new();
        let steps = file.steps.iter().map(|step| (step.event.message(), &step.sent));
        let steps = [(None, &file.start.network)].into_iter().chain(steps).take_while(|_| links.consume());
        for (step, (delivered, sent)) in steps.enumerate() {
            if let Some((id, queue)) = delivered.and_then(|id| Some((id, queues.get_mut(&key(id))?))) {
                let place = queue.iter().position(|copy| all[*copy].id == id);
                if let Some(copy) = place.map(|place| queue[place]) {
                    all[copy].arrives = Some(step);
                    senders.insert(step, all[copy].sent);
                }
                // A message whose send is not recorded counts as the newest of its link.
                let removed = place.map_or(0..queue.len(), |place| links.removed_by(place));
                queue.drain(removed).for_each(|copy| all[copy].ends = Some(step));
            }
            for &id in sent {
                queues.entry(key(id)).or_default().push_back(all.len());
                all.push(Flight { id, sent: step, ends: None, arrives: None });
            }
        }
        flights
    }

    pub(super) fn all(&self) -> &[Flight] {
        &self.all
    }

    /// The copies that a step sends.
    pub(super) fn sent_at(&self, step: usize) -> impl Iterator<Item = &Flight> {
        let first = self.all.partition_point(|flight| flight.sent < step);
        self.all[first..].iter().take_while(move |flight| flight.sent == step)
    }

    /// The copies in the network after a step.
    pub(super) fn after(&self, step: usize) -> impl Iterator<Item = &Flight> {
        let sent = self.all.iter().take_while(move |flight| flight.sent <= step);
        sent.filter(move |flight| flight.ends.is_none_or(|end| end > step))
    }
}
