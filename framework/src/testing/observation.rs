//! Situations: what happens to a node, and in which circumstances. A guided search counts them.

use std::any::Any;
use std::fmt;

use crate::testing::{Event, View, Worker};

/// One event, as an [observer](crate::testing::Guidance::observing) describes it.
///
/// A *situation* is an occurrence together with one of the circumstances in which the node was before it.
pub struct Observation<'a> {
    /// The state after the event.
    pub view: &'a View<'a>,
    /// The event. It may have had no effect.
    pub event: &'a Event,
    /// The client that waits for a response, if the event delivers its latest message to this node.
    pub requester: Option<Worker<'a>>,
    sighting: &'a mut Sighting,
}

/// The description of an event.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Sighting {
    pub occurrences: Vec<&'static str>,
    pub circumstances: Vec<&'static str>,
    /// Each aspect that has changed, with the circumstance that follows.
    pub turns: Vec<(&'static str, &'static str)>,
}

impl<'a> Observation<'a> {
    #[doc(hidden)]
    pub fn new(
        view: &'a View<'a>,
        event: &'a Event,
        requester: Option<Worker<'a>>,
        sighting: &'a mut Sighting,
    ) -> Self {
        Self { view, event, requester, sighting }
    }

    /// Notes what the event has done to its node, such as "is elected", if it `has`.
    pub fn occurs(&mut self, occurrence: &'static str, has: bool) -> &mut Self {
        self.sighting.occurrences.extend(has.then_some(occurrence));
        self
    }

    /// Notes a circumstance of the node after the event, such as "during a transfer", if it `holds`.
    pub fn is(&mut self, circumstance: &'static str, holds: bool) -> &mut Self {
        self.sighting.circumstances.extend(holds.then_some(circumstance));
        self
    }

    /// Notes that an aspect of the node has changed, such as its role. Until it changes again, each kind of message that was sent
    /// before makes a situation with this circumstance, such as "from before its election". This needs links that duplicate.
    pub fn turns(&mut self, aspect: &'static str, circumstance: &'static str) -> &mut Self {
        self.sighting.turns.push((aspect, circumstance));
        self
    }
}

impl fmt::Debug for Observation<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Observation").field("event", self.event).finish_non_exhaustive()
    }
}

/// The state that an observer keeps for one node on one path.
#[doc(hidden)]
pub trait Memory: Any {
    fn copy(&self) -> Box<dyn Memory>;
}

impl<M: Any + Clone> Memory for M {
    fn copy(&self) -> Box<dyn Memory> {
        Box::new(self.clone())
    }
}
