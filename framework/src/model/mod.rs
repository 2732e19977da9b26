//! The semantics that searches, simulations, deployments and traces share. A lab's nodes need none of this.
//!
//! | rule | defined by |
//! |---|---|
//! | what a step or a crash does to its node | [`Local::apply`], for a [`Transition`] |
//! | which events are enabled, and why not | [`enabled()`], given an [`Environment`]; [`TimerQueue::fireable`] lists the timers to ask about |
//! | when a client invokes its next command | [`Pace`](crate::testing::Pace) |
//! | which timer waits for which | [`blockers`] |
//! | how long leases and waits last, and what an overdue lease rules out | [`Drift`], [`TimerQueue::overdue_lease`], [`TimerQueue::binding_leases`] |
//! | which messages may arrive, and what a delivery removes | [`Links`]; [`Outbox`] applies it to the messages of one sender |
//! | partitions and stopped timers | [`Delivery`] |
//!
//! [`testing`](crate::testing) has an example.

pub(crate) mod action;
pub(crate) mod any_node;
mod clocks;
mod crash;
mod delivery;
mod enabled;
pub(crate) mod event;
mod fault;
pub mod guard;
mod links;
pub(crate) mod local;
mod outbox;
pub(crate) mod system;
pub(crate) mod timers;
pub(crate) mod transition;
mod with_actions;

pub use action::Action;
pub use any_node::{AnyEffect, AnyNode, Effects};
pub use clocks::Drift;
pub use crash::{CrashPoint, CrashPoints};
pub use delivery::Delivery;
pub use enabled::{Environment, enabled};
pub use event::{Envelope, Event, Interrupted};
pub use fault::HandlerFault;
pub use links::Links;
pub use local::{Applied, Local, Refusal, Sent, Unsaved, within_budget};
pub use outbox::{Outbox, dedup};
pub use system::{System, SystemError};
pub use timers::{PendingTimer, TimerQueue, blockers};
pub use transition::{Stimulus, Transition};
