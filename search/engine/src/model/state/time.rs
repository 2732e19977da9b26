//! The zone of a [`State`]: the events that real time rules out.

use std::sync::Arc;

use framework::Drift;
use framework::model::{Event, Local, Stimulus};

use super::{State, StepError};
use crate::model::zone::{self, Guard, Timing};

impl State {
    /// Returns the bound on clock drift by which leases and waits rule events out. A [recorded run](Self::of_run) has none.
    pub fn drift(&self) -> Option<Drift> {
        self.zone.as_ref().map(|zone| zone.drift)
    }

    /// Returns the reason why no search can start here, if leases and waits are one.
    pub(crate) fn time_refusal(&self) -> Option<String> {
        self.addresses.iter().zip(&self.locals).find_map(|(address, local)| {
            let problem = zone::refusal(self.zone.is_some(), local)?;
            Some(match self.is_recorded {
                true => {
                    format!("{address} has a lease or a wait, and a recorded run does not say how old it is")
                }
                false => format!("{address} ({}): {problem}", local.node.type_name()),
            })
        })
    }

    /// Returns the same state, in which time rules nothing out.
    pub(crate) fn untimed(&self) -> Self {
        Self { zone: None, ..self.clone() }
    }

    /// Returns the node and the place of a lease that rules out an event at node `i`.
    pub(super) fn overdue(&self, i: usize, event: &Event) -> Option<(usize, usize)> {
        self.zone.as_ref()?.obstacle(i, Guard::of(&self.locals[i], event.transition().input()))
    }

    /// Returns the error for an event at node `i` that no timing allows.
    pub(super) fn untimely(&self, i: usize, event: &Event) -> StepError {
        let (node, place) = self.overdue(i, event).expect("a lease rules the event out");
        let lease = self.locals[node].timers.timed().nth(place).expect("a zone has the timers of its state");
        StepError::Untimely { node: self.addresses[node], lease: format!("{:?}", lease.timer) }
    }

    /// Folds a step into the zone, before node `i` becomes `after`. Past the limit of a search, time rules nothing out any more.
    pub(super) fn pass_time(&mut self, i: usize, input: Option<Stimulus<'_>>, after: &Local) {
        let Some(zone) = self.zone.take().filter(|_| zone::refusal(true, after).is_none()) else { return };
        let timing = Timing::of(i, Guard::of(&self.locals[i], input), after.ended(), after);
        self.zone = Some(timing.map(|timing| Arc::new(zone.after(&timing))).unwrap_or(zone));
    }
}
