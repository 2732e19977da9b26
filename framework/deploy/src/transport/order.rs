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
