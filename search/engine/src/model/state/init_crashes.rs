//! Crashes inside `init`.
//!
//! The initial state already has the effects of every `init`, and an interrupted one has sent fewer messages. Searches rely on a
//! network that only grows, so they do not take such a crash as a step: they also start from the states after it. A trace shows it
//! as its first event.

use std::sync::Arc;

use framework::Address;
use framework::model::{CrashPoints, Stimulus, Transition, guard};
use framework::testing::{Delivery, Event, Interrupted};

use super::State;
use crate::config::Config;
use crate::results::Trace;

/// The greatest number of states after crashes in `init` that a search starts from.
pub(crate) const INIT_CRASHES_MAX: usize = 10_000;

impl State {
    /// Returns `starts`, then the states after all crashes in `init` that the settings allow. Stops beyond [`INIT_CRASHES_MAX`].
    pub fn with_crashes_in_init(starts: &[Self], settings: &Config) -> Vec<Self> {
        let (mut all, budget) = (starts.to_vec(), settings.faults.max_crashes().into());
        let budget = settings.max_depth.map_or(budget, |depth| depth.min(budget));
        let Some(initial) = starts.iter().find(|start| budget > 0 && start.depth == 0 && start.is_starting())
        else {
            return all;
        };
        let (crashes, origin) = (initial.init_crashes(settings), Arc::new(initial.clone()));
        let mut open = vec![(initial.clone(), 0)];
        while let Some((state, first)) = open.pop().filter(|_| all.len() <= starts.len() + INIT_CRASHES_MAX) {
            for (at, crash) in crashes.iter().enumerate().skip(first) {
                // Crashes of different nodes commute, so they are taken in the order of the nodes.
                let is_up = state.view().is_up(crash.node());
                let Some(after) = is_up.then(|| state.step(crash, &Delivery::default()).ok()).flatten()
                else {
                    continue;
                };
                if settings.excluding(&after.view()).is_some() {
                    continue;
                }
                all.push(Self { origin: Some(Arc::clone(&origin)), ..after.clone() });
                open.extend((after.depth < budget).then_some((after, at + 1)));
            }
        }
        all
    }

    /// Returns the crashes in the `init` of each node.
    pub(crate) fn init_crashes(&self, settings: &Config) -> Vec<Event> {
        let mut crashes = Vec::new();
        for (&node, local) in self.addresses.iter().zip(&self.locals) {
            let has_points = local.durable.is_some() || settings.crash_points == CrashPoints::All;
            if !local.up || !has_points || !settings.faults.may_crash(node, local.node.as_ref()) {
                continue;
            }

            let apply = |transition: Transition<'_>| {
                guard::catch(|| local.unstarted().apply_among(node, transition, settings.crash_points))
                    .ok()?
                    .ok()
            };
            let points = apply(Transition::Handle(Stimulus::Init)).map_or(0, |init| init.crash_points);
            for before in (0..points).map(|number| settings.crash_points.point(number)) {
                let during = Some(Interrupted { event: Box::new(Event::Restart { node }), before });
                let crash = Event::Crash { node, during };
                if apply(crash.transition()).is_some_and(|init| init.is_interrupted) {
                    crashes.push(crash);
                }
            }
        }
        crashes
    }

    /// Returns whether nothing has happened but `init`s and crashes in them.
    pub(crate) fn is_starting(&self) -> bool {
        !self.is_recorded && self.depth == self.interrupted_inits
    }

    /// Returns the nodes whose `init` waits for a choice.
    pub fn initializing(&self) -> impl Iterator<Item = Address> {
        self.addresses.iter().copied().filter(|node| self.view().is_initializing(*node))
    }

    /// Returns the number of crashes that a search has used when it starts here.
    pub(crate) fn crashes_in_init(&self) -> u16 {
        self.origin.as_ref().map_or(0, |_| u16::try_from(self.depth).expect("it is within the budget"))
    }
}

impl Trace {
    /// Turns the crashes in `init` before the start into the first events.
    pub fn with_crashes_in_init(self) -> Self {
        let Some(origin) = &self.start.origin else { return self };
        let crashes = self.start.history();
        let found_len = crashes.len() + self.found_len;
        Self { start: State::clone(origin), events: [crashes, self.events].concat(), found_len }
    }
}
