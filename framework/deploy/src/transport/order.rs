//! The order of arrivals on FIFO links. TCP keeps it within a connection, but a new connection may overtake the last one.

use std::collections::BTreeMap;

use framework::Address;
use framework::testing::Links;

/// The sender's start and the number of the last message that arrived on each link.
#[derive(Debug)]
pub(crate) struct Order {
    links: Links,
    last: BTreeMap<(Address, Address), (u64, u64)>,
}

impl Order {
    pub(crate) fn new(links: Links) -> Self {
        Self { links, last: BTreeMap::new() }
    }

    /// Notes an arrival. Returns false if links keep order and the message is not newer than all that arrived before.
    pub(crate) fn admits(&mut self, from: Address, to: Address, start: u64, number: u64) -> bool {
        if !self.links.keep_order() {
            return true;
        }
        let last = self.last.entry((from, to)).or_default();
        let is_newer = (start, number) > *last;
        if is_newer {
            *last = (start, number);
        }
        is_newer
    }
}

#[cfg(test)]
mod tests {
    use framework::model::Outbox;

    use super::*;

    /// A receiver cannot see the messages in flight, so it filters by number. That must be the model's rule.
    #[test]
    fn admits_what_the_model_can_deliver() {
        let (from, to) = (Address::server(1), Address::server(2));
        for arrivals in 0..4_u64.pow(4) {
            let (mut order, mut outbox) = (Order::new(Links::Fifo), Outbox::default());
            outbox.send(Links::Fifo, (1..=4).map(|number| (to, number)));
            for number in (0..4).map(|digit| 1 + arrivals / 4_u64.pow(digit) % 4) {
                let may_arrive = outbox.deliverable(Links::Fifo).any(|message| *message == (to, number));
                assert_eq!(order.admits(from, to, 1, number), may_arrive);
                outbox.deliver(Links::Fifo, &(to, number));
            }
        }
    }
}
