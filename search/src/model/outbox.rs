//! The rules of links that [consume](Links::consume) their messages, for every representation of a state.

use framework::testing::Links;

/// The messages in flight from one node, as pairs of receiver and message.
///
/// The order is canonical: by receiver, then by age if links keep the order, or else by message.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Outbox<R, M>(Vec<(R, M)>);

impl<R, M> Default for Outbox<R, M> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<R: Ord, M: Ord> Outbox<R, M> {
    pub(crate) fn as_slice(&self) -> &[(R, M)] {
        &self.0
    }

    pub(crate) fn send(&mut self, links: Links, messages: impl IntoIterator<Item = (R, M)>) {
        for new in messages {
            let is_before = |old: &(R, M)| if links.keep_order() { old.0 <= new.0 } else { *old <= new };
            self.0.insert(self.0.partition_point(is_before), new);
        }
    }

    /// Returns the distinct messages that can arrive next.
    pub(crate) fn deliverable(&self, links: Links) -> impl Iterator<Item = &(R, M)> {
        self.0.chunk_by(|a, b| a.0 == b.0).flat_map(move |link| {
            let reach = if links == Links::ReliableFifo { 1 } else { link.len() };
            (0..reach).filter(|at| !link[..*at].contains(&link[*at])).map(|at| &link[at])
        })
    }

    /// Returns the first message to a receiver.
    pub(crate) fn head(&self, to: &R) -> Option<&M> {
        self.0.iter().find(|(receiver, _)| receiver == to).map(|(_, message)| message)
    }

    /// Removes a delivered message, and on an ordered link those before it.
    ///
    /// Of equal messages the first arrives. That misses no behavior: what a later copy would drop can still be dropped afterwards.
    pub(crate) fn deliver(&mut self, links: Links, message: &(R, M)) {
        let Some(at) = self.0.iter().position(|other| other == message) else { return };
        let first = if links.keep_order() { self.0.partition_point(|other| other.0 < message.0) } else { at };
        self.0.drain(first..=at);
    }
}

/// Removes repetitions, which a duplicating network ignores.
pub(crate) fn dedup<T: PartialEq>(sent: &mut Vec<T>) {
    for at in (1..sent.len()).rev() {
        if sent[..at].contains(&sent[at]) {
            sent.remove(at);
        }
    }
}
