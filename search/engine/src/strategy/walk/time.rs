//! The zone of a walk. A walk draws no times: it keeps all timings that its events allow, the extreme ones among them.

use std::sync::Arc;

use super::table::Move;
use super::world::World;
use crate::model::zone::{Guard, Timing};

impl World<'_> {
    /// Returns what a move demands of time, if the system states a drift.
    #[inline]
    pub(crate) fn guard(&self, step: Move) -> Option<Guard> {
        self.zone
            .as_ref()
            .map(|_| Guard::of(self.local(step.node()), self.table[step].event.transition().input()))
    }

    /// Folds the move that a node has just handled into the zone.
    pub(crate) fn pass_time(&mut self, node: usize, guard: Guard) {
        let local = self.local(node);
        if let Some((timing, zone)) = Timing::of(node, guard, local.ended(), local).zip(self.zone.as_mut()) {
            *zone = Arc::new(zone.after(&timing));
        }
    }
}
