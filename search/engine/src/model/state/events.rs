//! The events that are [enabled] in a [`State`].

use std::sync::Arc;

use framework::Address;
use framework::model::{CrashPoints, Environment, Refusal, enabled};
use framework::testing::{Delivery, Envelope, Event, Interrupted, Links, Local, Payload};

use super::{State, StepError};
use crate::model::faults::Faults;

/// The limits that a search puts on crashes and restarts. A [`State`] counts neither.
#[derive(Clone, Copy)]
pub(crate) struct FaultLimits {
    pub(crate) has_crash_left: bool,
    pub(crate) has_restart_left: bool,
}

impl FaultLimits {
    pub(crate) const NONE: Self = Self { has_crash_left: true, has_restart_left: true };
}

/// An event in a state.
struct Situation<'a> {
    state: &'a State,
    node: usize,
    event: &'a Event,
    delivery: &'a Delivery,
    limits: FaultLimits,
}

impl Situation<'_> {
    /// Returns the number of the sender of the event's message, and the message as that node keeps it.
    fn message(&self) -> Option<(usize, (Address, Payload))> {
        let Envelope { from, to, message } = envelope(self.event)?;
        Some((self.state.index(*from).ok()?, (*to, message.clone())))
    }

    fn blocker(&self) -> Option<&Payload> {
        let (sender, message) = self.message()?;
        self.state.blocker(sender, &message)
    }
}

impl Environment for Situation<'_> {
    fn links(&self) -> Links {
        self.state.links
    }
    fn is_in_flight(&self) -> bool {
        self.message().is_some_and(|(sender, message)| self.state.sent[sender].contains(&message))
    }
    fn is_connected(&self) -> bool {
        envelope(self.event).is_some_and(|envelope| self.delivery.may_deliver(envelope.from, envelope.to))
    }
    fn is_queued(&self) -> bool {
        self.state.links.keep_order() && self.blocker().is_some()
    }
    fn timers_run(&self) -> bool {
        self.delivery.may_fire(self.event.node())
    }
    fn locals(&self) -> impl Iterator<Item = &Local> {
        self.state.locals.iter().map(Arc::as_ref)
    }
    fn has_crash_left(&self) -> bool {
        self.limits.has_crash_left
    }
    fn has_restart_left(&self) -> bool {
        self.limits.has_restart_left
    }
    fn is_starting(&self) -> bool {
        self.state.is_starting()
    }
    fn is_timely(&self) -> bool {
        self.state.overdue(self.node, self.event).is_none()
    }
}

/// Returns the event whose handler runs, even if a crash interrupts it.
fn handled(event: &Event) -> &Event {
    match event {
        Event::Crash { during: Some(interrupted), .. } => &interrupted.event,
        _ => event,
    }
}

fn envelope(event: &Event) -> Option<&Envelope> {
    if let Event::Deliver(envelope) = handled(event) { Some(envelope) } else { None }
}

impl State {
    fn index(&self, address: Address) -> Result<usize, StepError> {
        self.addresses.iter().position(|a| *a == address).ok_or(StepError::NoSuchNode(address))
    }

    /// Checks that an event at the node with this number is enabled.
    pub(crate) fn enabled(
        &self,
        node: usize,
        event: &Event,
        delivery: &Delivery,
        limits: FaultLimits,
    ) -> Result<(), Refusal<'_>> {
        enabled(
            &self.locals[node],
            event.transition(),
            &Situation { state: self, node, event, delivery, limits },
        )
    }

    /// Returns the events that may happen under these settings, including those that change nothing: for each node
    /// first the messages to it, by sender and bytes, then its timers in the order in which they were set.
    pub fn events(&self, delivery: &Delivery) -> Vec<Event> {
        let mut events = Vec::new();
        for (i, &node) in self.addresses.iter().enumerate() {
            let is_enabled = |event: &Event| self.enabled(i, event, delivery, FaultLimits::NONE).is_ok();
            for (&from, sent) in self.addresses.iter().zip(&self.sent) {
                let messages = sent.iter().filter(|(to, _)| *to == node).cloned();
                let deliveries = messages.map(|(to, message)| Event::Deliver(Envelope { from, to, message }));
                events.extend(deliveries.filter(is_enabled));
            }
            let timers = self.locals[i].timers.fireable().into_iter().cloned();
            events.extend(timers.map(|timer| Event::Fire { node, timer }).filter(is_enabled));
        }
        events
    }

    /// Returns the pending events that only a shared budget or a lease rules out: the node, the place of a timer or `None` for all
    /// messages, and the reason.
    #[doc(hidden)]
    pub fn disabled(&self) -> Vec<(usize, Option<usize>, String)> {
        if self.zone.is_none() && !self.locals.iter().any(|local| local.shares_budget()) {
            return Vec::new();
        }
        let (network, mut disabled) = (self.network(), Vec::new());
        for (i, &node) in self.addresses.iter().enumerate() {
            let timers = self.locals[i].timers.as_slice().iter().enumerate();
            let timers =
                timers.map(|(place, timer)| (Some(place), Event::Fire { node, timer: timer.clone() }));
            // The first message of a link is never queued, and a lease binds all messages alike.
            let message =
                network.iter().find(|it| it.to == node).map(|it| (None, Event::Deliver(it.clone())));
            for (place, event) in timers.chain(message) {
                if let Err(why @ (StepError::OverBudget(_) | StepError::Untimely { .. })) =
                    self.can_happen(&event, &Delivery::default(), FaultLimits::NONE)
                {
                    disabled.push((i, place, why.to_string()));
                }
            }
        }
        disabled
    }

    /// Returns the crashes and restarts that may happen here, if the budgets are not spent: for each node a crash or a restart, then
    /// crashes in its handlers. A crash in `recover` also uses a restart.
    ///
    /// # Errors
    ///
    /// When a handler panics or has no canonical bytes, which is only known by running it.
    pub fn fault_events(&self, faults: &Faults, delivery: &Delivery) -> Result<Vec<Event>, StepError> {
        let mut found = Vec::new();
        let mut events = self.events(delivery);
        for (i, node) in self.addresses.iter().copied().enumerate() {
            let local = &self.locals[i];
            let has_crash_left = faults.may_crash(node, local.node.as_ref());
            let limits = FaultLimits { has_crash_left, ..FaultLimits::NONE };
            let is_enabled = |event: &Event| self.enabled(i, event, delivery, limits).is_ok();
            let restart = Some(Event::Restart { node }).filter(is_enabled);
            found.extend(restart.clone());
            events.extend(restart);
            found.extend(Some(Event::Crash { node, during: None }).filter(is_enabled));
            for event in events.iter().filter(|event| has_crash_left && event.node() == node) {
                // A `recover` that fails does so in the restart itself.
                let points = self
                    .interruptions(i, event)
                    .or_else(|error| if local.up { Err(error) } else { Ok(0) })?;
                for before in (0..points).map(|number| CrashPoints::All.point(number)) {
                    let during = Some(Interrupted { event: Box::new(event.clone()), before });
                    let crash = Event::Crash { node, during };
                    match self.step(&crash, delivery) {
                        Ok(_) => found.push(crash),
                        Err(StepError::NoInterruption { .. }) => {}
                        Err(error) => return Err(error),
                    }
                }
            }
        }
        Ok(found)
    }

    /// Returns the number of the node at which the event would happen, or else the model's reason in words.
    pub(super) fn can_happen(
        &self,
        event: &Event,
        delivery: &Delivery,
        limits: FaultLimits,
    ) -> Result<usize, StepError> {
        let node = event.node();
        let i = self.index(node)?;
        envelope(event).map(|envelope| self.index(envelope.from)).transpose()?;
        let refusal = match self.enabled(i, event, delivery, limits) {
            _ if handled(event).node() != node => Refusal::NoHandler,
            Ok(()) => return Ok(i),
            Err(refusal) => refusal,
        };
        Err(match (refusal, handled(event)) {
            (Refusal::Down, _) => StepError::Down(node),
            (Refusal::Up, _) => StepError::Up(node),
            (Refusal::Choosing, _) => StepError::Choosing(node),
            (Refusal::TimersOff, _) => StepError::TimersOff(node),
            (Refusal::Untimely, _) => self.untimely(i, event),
            (Refusal::NotPending, Event::Fire { timer, .. }) => {
                StepError::NotPending { node, timer: format!("{:?}", timer.timer) }
            }
            (Refusal::WaitsFor(first), Event::Fire { timer, .. }) => StepError::NotYet {
                node,
                timer: format!("{:?}", timer.timer),
                first: format!("{:?}", first.timer),
            },
            (Refusal::OverBudget, Event::Fire { timer, .. }) => {
                StepError::OverBudget(format!("{:?}", timer.timer))
            }
            (Refusal::NotSent, Event::Deliver(Envelope { from, message, .. })) => {
                StepError::NotSent { from: *from, to: node, message: format!("{message:?}") }
            }
            (Refusal::Disconnected, Event::Deliver(envelope)) => {
                StepError::Blocked { from: envelope.from, to: node }
            }
            (Refusal::OutOfOrder, Event::Deliver(envelope)) => {
                let situation = Situation { state: self, node: i, event, delivery, limits };
                let first = situation.blocker().expect("the message is queued behind another");
                StepError::OutOfOrder { from: envelope.from, to: node, first: format!("{first:?}") }
            }
            (_, handled) => {
                let Event::Crash { during: Some(Interrupted { before, .. }), .. } = event else {
                    unreachable!(
                        "the callers leave crashes and restarts unlimited, so {refusal:?} is of a crash in a handler"
                    )
                };
                StepError::NoInterruption { node, handler: handled.handler(), before: *before }
            }
        })
    }
}
