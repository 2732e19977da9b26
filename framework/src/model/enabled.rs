//! The rule for which events are enabled, and the reason if one is not.

use std::iter;

use crate::model::links::Links;
use crate::model::local::{Local, Refusal, within_budget};
use crate::model::timers::PendingTimer;
use crate::model::transition::{Stimulus, Transition};

/// The facts outside its node on which one event depends.
///
/// Each representation of states looks them up in its own way, and [`enabled`] asks only for those that it needs. The defaults rule
/// nothing out.
pub trait Environment {
    /// The guarantees of the system's links.
    fn links(&self) -> Links {
        Links::Duplicating
    }

    /// Whether the event's message is in the network.
    fn is_in_flight(&self) -> bool {
        true
    }

    /// Whether [`Delivery`](super::Delivery) lets the message through.
    fn is_connected(&self) -> bool {
        true
    }

    /// Whether its link has an [earlier message](super::Outbox::blocker) that must arrive first.
    fn is_queued(&self) -> bool {
        false
    }

    /// Whether [`Delivery`](super::Delivery) lets the node's timers fire.
    fn timers_run(&self) -> bool {
        true
    }

    /// All nodes of the system, for the budgets that they share.
    fn locals(&self) -> impl Iterator<Item = &Local> {
        iter::empty()
    }

    /// Whether the node is one that may crash, and a crash is left.
    fn has_crash_left(&self) -> bool {
        true
    }

    /// Whether a restart is left.
    fn has_restart_left(&self) -> bool {
        true
    }

    /// Whether nothing has happened yet but `init`s and crashes in them.
    fn is_starting(&self) -> bool {
        false
    }

    /// Whether some timing allows the event, given the [leases that bind it](super::TimerQueue::binding_leases).
    fn is_timely(&self) -> bool {
        true
    }
}

/// Checks that a step of a node can happen now.
///
/// A crash in a handler is enabled if the handler's event is. Only running the handler shows whether it has that crash point.
///
/// # Errors
///
/// With the reason why it cannot.
#[inline]
pub fn enabled<'a>(
    local: &'a Local,
    transition: Transition<'_>,
    environment: &impl Environment,
) -> Result<(), Refusal<'a>> {
    match transition {
        Transition::Handle(input) => handles(local, input, environment)?,
        Transition::Crash => crashes(local, environment)?,
        Transition::CrashIn { input, .. } => {
            let replaces_init = input == Stimulus::Restart && local.up && environment.is_starting();
            if !replaces_init {
                handles(local, input, environment)?;
            }
            require(environment.has_crash_left(), Refusal::NoFaultLeft)?;
        }
        Transition::Stutter => return Err(Refusal::NoHandler),
    }
    require(environment.is_timely(), Refusal::Untimely)
}

#[inline]
fn handles<'a>(
    local: &'a Local,
    input: Stimulus<'_>,
    environment: &impl Environment,
) -> Result<(), Refusal<'a>> {
    local.admits(input)?;
    require(!input.is_stoppable() || environment.timers_run(), Refusal::TimersOff)?;
    match input {
        Stimulus::Message { .. } => {
            require(environment.is_in_flight(), Refusal::NotSent)?;
            require(environment.is_connected(), Refusal::Disconnected)?;
            require(!environment.is_queued(), Refusal::OutOfOrder)
        }
        Stimulus::Action(value) => {
            let action = PendingTimer::action(value.clone());
            require(within_budget(&action, environment.locals()), Refusal::OverBudget)
        }
        Stimulus::Restart => require(environment.has_restart_left(), Refusal::NoFaultLeft),
        Stimulus::Init | Stimulus::Timer(_) | Stimulus::Choice(_) => Ok(()),
    }
}

fn crashes(local: &Local, environment: &impl Environment) -> Result<(), Refusal<'static>> {
    require(local.up, Refusal::Down)?;
    require(environment.has_crash_left(), Refusal::NoFaultLeft)
}

#[inline]
fn require(holds: bool, refusal: Refusal<'static>) -> Result<(), Refusal<'static>> {
    if holds { Ok(()) } else { Err(refusal) }
}

impl Stimulus<'_> {
    /// Whether switching a node's timers off disables this input. A handler that has begun still ends, and a client still
    /// [invokes](PendingTimer::is_invocation) its commands.
    #[inline]
    pub fn is_stoppable(self) -> bool {
        match self {
            Self::Timer(pending) => !pending.is_invocation(),
            Self::Action(_) => true,
            Self::Init | Self::Restart | Self::Message { .. } | Self::Choice(_) => false,
        }
    }
}
