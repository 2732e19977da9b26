//! The trait that drives a library's object, and the outputs of one call.

use std::fmt::Debug;
use std::marker::PhantomData;

use framework::testing::{AnyEffect, Payload};
use framework::{Address, Data, TimerLength};

/// The adapter of one node: its immutable configuration, and the code that drives the library's object.
///
/// The same inputs must give the same views and the same outputs in the same order. `Debug` must show the whole configuration,
/// since that text is part of the node's identity.
pub trait Foreign: Debug + Send + Sync + Sized + 'static {
    /// The library's object, with any mutable state of the application. It never leaves its thread.
    type Live: 'static;
    /// The node as predicates, guards and traces see it. A node that is down has the default view.
    type View: Data + Default;
    /// The messages; [`Opaque`](crate::Opaque) wraps those without serde.
    type Message: Data;
    /// The timers, and the actions of the environment.
    type Timer: Data;
    /// The state that survives a crash.
    type Disk: Data;

    /// Creates the object. After a crash, `disk` is the state that was last persisted.
    fn start(&self, disk: Option<Self::Disk>, out: &mut Outputs<Self>) -> Self::Live;

    /// Handles a message.
    fn on_message(
        &self,
        live: &mut Self::Live,
        from: Address,
        message: &Self::Message,
        out: &mut Outputs<Self>,
    );

    /// Handles a timer or an action.
    fn on_timer(&self, live: &mut Self::Live, timer: &Self::Timer, out: &mut Outputs<Self>);

    /// Describes the object, without changing it.
    fn view(&self, live: &Self::Live) -> Self::View;
}

/// The outputs of one call, in order. A crash may fall between any two of them.
#[derive(Debug)]
pub struct Outputs<F> {
    /// `None` during a replay, whose outputs have already happened.
    effects: Option<Vec<AnyEffect>>,
    adapter: PhantomData<F>,
}

impl<F: Foreign> Outputs<F> {
    pub(crate) fn recorded() -> Self {
        Self { effects: Some(Vec::new()), adapter: PhantomData }
    }

    pub(crate) fn discarded() -> Self {
        Self { effects: None, adapter: PhantomData }
    }

    pub(crate) fn into_effects(self) -> Vec<AnyEffect> {
        self.effects.unwrap_or_default()
    }

    fn push(&mut self, effect: impl FnOnce() -> AnyEffect) {
        if let Some(effects) = &mut self.effects {
            effects.push(effect());
        }
    }

    /// Sends a message.
    pub fn send(&mut self, to: Address, message: F::Message) {
        self.push(|| AnyEffect::Send { to, message: Payload::late(message) });
    }

    /// Sets a timer, as [`Context::set_timer`](framework::Context::set_timer) does.
    pub fn set_timer(&mut self, timer: F::Timer, length: impl Into<TimerLength>) {
        self.push(|| AnyEffect::SetTimer { timer: Payload::late(timer), length: length.into() });
    }

    /// Cancels timers, as [`Context::cancel_timer`](framework::Context::cancel_timer) does.
    pub fn cancel_timer(&mut self, timer: F::Timer) {
        self.set_timer(timer, TimerLength::CANCEL);
    }

    /// Replaces the state that survives a crash.
    pub fn persist(&mut self, disk: &F::Disk) {
        self.push(|| AnyEffect::Persist(Payload::late(disk.clone())));
    }
}
