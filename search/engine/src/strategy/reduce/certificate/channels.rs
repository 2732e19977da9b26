//! The certificate's own model of the network: a queue of *atoms* for each link.
//!
//! An atom is one message, or a star: any sequence of some messages. A duplicating link holds only stars.

use framework::sorted::SortedMap;
use framework::testing::Links;

/// A part of a queue. It holds messages, or their classes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Atom {
    pub(super) members: Vec<u16>,
    pub(super) is_star: bool,
}

/// An ordered link, or all unordered links to one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Channel {
    pub(super) to: usize,
    /// The sender of an ordered link.
    from: Option<usize>,
}

impl Channel {
    pub(super) fn new(from: usize, to: usize, kind: Links) -> Self {
        Self { to, from: kind.keep_order().then_some(from) }
    }
}

/// A network.
#[derive(Clone, Debug, Default)]
pub(super) struct Channels(pub(super) SortedMap<Channel, Vec<Atom>>);

impl Channels {
    pub(super) fn queue(&mut self, channel: Channel) -> &mut Vec<Atom> {
        self.0.entry(channel).or_default()
    }

    /// Returns the network after a member of the atom at a position has arrived.
    pub(super) fn after_delivery(&self, channel: Channel, position: usize) -> Self {
        let mut after = self.clone();
        let queue = after.queue(channel);
        if !queue[position].is_star {
            queue.remove(position);
        }
        if channel.from.is_some() {
            queue.drain(..position);
        }
        after
    }

    /// Returns whether it can deliver every sequence that another network can.
    pub(super) fn includes(&self, other: &Self) -> bool {
        other.0.iter().all(|(channel, wanted)| {
            let offered = self.0.get(channel).map_or(&[][..], Vec::as_slice);
            match channel.from {
                Some(_) => includes_in_order(offered, wanted),
                None => {
                    let mut members = wanted.iter().flat_map(|atom| &atom.members);
                    members.all(|member| copies(wanted, *member) <= copies(offered, *member))
                }
            }
        })
    }
}

fn copies(queue: &[Atom], member: u16) -> usize {
    let holding = queue.iter().filter(|atom| atom.members.contains(&member));
    holding.map(|atom| if atom.is_star { usize::MAX } else { 1 }).fold(0, usize::saturating_add)
}

/// The earliest atom that fits leaves the most for the rest.
fn includes_in_order(mut offered: &[Atom], wanted: &[Atom]) -> bool {
    for atom in wanted {
        let fits = |offer: &Atom| {
            (offer.is_star || !atom.is_star)
                && atom.members.iter().all(|member| offer.members.contains(member))
        };
        let Some(position) = offered.iter().position(fits) else { return false };
        offered = &offered[position + usize::from(!offered[position].is_star)..];
    }
    true
}
