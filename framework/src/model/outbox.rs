//! The messages in flight on links that [consume](Links::consume) them, for any representation of receivers and messages.

use crate::model::links::Links;

/// The messages in flight from one node, as pairs of receiver and message.
///
/// The order is canonical: by receiver, then by age if links keep the order, or else by message.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Outbox<R, M>(Vec<(R, M)>);

impl<R, M> Default for Outbox<R, M> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<R: Ord, M: Ord> Outbox<R, M> {
    /// Returns the messages in canonical order.
    pub fn as_slice(&self) -> &[(R, M)] {
        &self.0
    }

    /// Adds messages, which are in the order of sending.
    pub fn send(&mut self, links: Links, messages: impl IntoIterator<Item = (R, M)>) {
        for new in messages {
            let is_before = |old: &(R, M)| if links.keep_order() { old.0 <= new.0 } else { *old <= new };
            self.0.insert(self.0.partition_point(is_before), new);
        }
    }

    /// Returns the distinct messages that can arrive next.
    pub fn deliverable(&self, links: Links) -> impl Iterator<Item = &(R, M)> {
        self.0.chunk_by(|a, b| a.0 == b.0).flat_map(move |link| {
            // An unordered link is sorted, so equal messages are neighbors.
            let earlier = move |at: usize| if links.keep_order() { 0..at } else { at.saturating_sub(1)..at };
            (0..link.len())
                .take_while(move |at| links.may_arrive(*at))
                .filter(move |at| !link[earlier(*at)].contains(&link[*at]))
                .map(|at| &link[at])
        })
    }

    /// Returns the message that has to arrive before this one, if there is one.
    pub fn blocker(&self, links: Links, message: &(R, M)) -> Option<&M> {
        let (start, place) = self.find(message)?;
        (!links.may_arrive(place)).then(|| &self.0[start].1)
    }

    /// Returns whether the delivery of a message loses others.
    pub fn overtakes(&self, links: Links, message: &(R, M)) -> bool {
        self.find(message).is_some_and(|(_, place)| links.removed_by(place).len() > 1)
    }

    /// Returns where a message's link starts, and the place of its first copy on that link.
    fn find(&self, message: &(R, M)) -> Option<(usize, usize)> {
        let start = self.0.partition_point(|other| other.0 < message.0);
        Some((start, self.0[start..].iter().position(|other| other == message)?))
    }

    /// Removes a delivered message, and on an ordered link those before it.
    ///
    /// Of equal messages the first arrives. That misses no behavior of nodes: what a later copy would drop can still be dropped afterwards.
    /// Liveness also needs [`Links::may_drop_unseen`].
    pub fn deliver(&mut self, links: Links, message: &(R, M)) {
        let Some((start, place)) = self.find(message) else { return };
        let removed = links.removed_by(place);
        self.0.drain(start + removed.start..start + removed.end);
    }
}

/// Removes repetitions, which a duplicating network ignores.
pub fn dedup<T: PartialEq>(sent: &mut Vec<T>) {
    for at in (1..sent.len()).rev() {
        if sent[..at].contains(&sent[at]) {
            sent.remove(at);
        }
    }
}
