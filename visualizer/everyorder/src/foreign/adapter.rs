//! The trait that drives a library's object, and the outputs of one call.

use std::fmt::Debug;
use std::marker::PhantomData;
use std::panic::Location;
use std::time::Duration;

use framework::testing::{Action, AnyEffect, Call, Calls, Payload, guard};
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
    /// The messages; [`Opaque`](crate::foreign::Opaque) wraps those without serde.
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

    /// Returns the number of values of [`Outputs::seed`]. With more than one, each start is a choice among them.
    fn seeds(&self) -> u32 {
        1
    }

    /// Returns whether an input costs much more than the engine's own work for a step. Guided search then takes longer walks, and neither
    /// undoes steps nor tries old messages systematically, since each of those replays the node.
    fn is_costly_to_replay(&self) -> bool {
        false
    }

    /// Estimates the memory of one object.
    fn object_bytes(&self) -> usize {
        16 << 10
    }

    /// Returns whether the feature `isolation` applies to this node. Its object then lives on a thread of its own, where hash order and
    /// random numbers follow its address, seed and disk, and `std::time` follows [`Outputs::set_clock`].
    fn wants_isolation(&self) -> bool {
        true
    }

    /// Returns whether the node [sets a clock](Outputs::set_clock) that traces show, and for which the deadline of a healing run waits. That
    /// needs history identity.
    fn has_clock(&self) -> bool {
        false
    }

    /// Returns whether this is the adapter of async nodes, which heeds [`Outputs::restart_time`].
    #[doc(hidden)]
    fn is_async(&self) -> bool {
        false
    }

    /// Names the behaviors of the real code that a node with these actions lacks. A pass lists them as left out.
    ///
    /// The default names what isolation fixes, if that applies.
    fn unmodeled(&self, _actions: &[Action]) -> Vec<String> {
        let fixed = "other hash orders, random numbers and values of `std::time`";
        Vec::from_iter((crate::isolation::IS_ACTIVE && self.wants_isolation()).then(|| fixed.to_owned()))
    }
}

/// The end of a call that had to spoil its object to learn that it should not have been made. Its outputs count, but its input stays out of
/// the history. This needs history identity.
#[doc(hidden)]
#[derive(Debug)]
pub enum Void {
    /// The node handles this timer instead.
    Instead(Payload),
    /// The node stays as it was, except that its next call [knows](Outputs::was_resting) of this.
    Rest,
}

/// The reason of a refusal after which the call is repeated, once, on another object.
#[doc(hidden)]
pub const AGAIN: &str = "the adapter has changed how it runs the node";

/// The outputs of a call, and the view after them. An isolated object has none after an ignored input.
pub(crate) type Reaction<F> = Result<(Outputs<F>, Option<<F as Foreign>::View>), guard::Panic>;

/// The outputs of one call, in order. A crash may fall between any two of them.
#[derive(Debug)]
pub struct Outputs<F> {
    /// `None` during a replay, whose outputs have already happened.
    pub(crate) effects: Option<Vec<AnyEffect>>,
    pub(crate) seed: u32,
    pub(crate) restart_time: Option<Duration>,
    is_unchanged: bool,
    pub(crate) clock: Option<Duration>,
    pub(crate) void: Option<Void>,
    pub(crate) was_resting: bool,
    /// The source locations of the outputs, while a trace is recorded.
    pub(crate) calls: Option<Calls>,
    adapter: PhantomData<F>,
}

impl<F: Foreign> Default for Outputs<F> {
    /// Returns empty outputs, with which a test can call an adapter.
    fn default() -> Self {
        Self { effects: Some(Vec::new()), ..Self::discarded() }
    }
}

impl<F: Foreign> Outputs<F> {
    pub(crate) fn discarded() -> Self {
        Self {
            effects: None,
            seed: 0,
            restart_time: None,
            is_unchanged: false,
            clock: None,
            void: None,
            was_resting: false,
            calls: None,
            adapter: PhantomData,
        }
    }

    /// Returns the outputs so far.
    pub fn into_effects(self) -> Vec<AnyEffect> {
        self.effects.unwrap_or_default()
    }

    /// Returns whether this call repeats an earlier one. Its outputs are then discarded, so an adapter may skip building them. It must
    /// treat the object the same either way.
    pub fn is_replay(&self) -> bool {
        self.effects.is_none()
    }

    /// Returns the seed that was chosen for [`Foreign::start`], below [`Foreign::seeds`]. It is 0 in other calls.
    pub fn seed(&self) -> u32 {
        self.seed
    }

    /// Declares that the call left the object exactly as it was, as when it ignores a stale message. The input then stays out of the
    /// history, and makes no new state. Only the view is checked: a false claim about the rest hides executions.
    ///
    /// With isolation, the call must also have drawn no random number and created no `HashMap`.
    pub fn unchanged(&mut self) {
        self.is_unchanged = true;
    }

    /// Returns whether [`unchanged`](Self::unchanged) was called.
    pub fn is_unchanged(&self) -> bool {
        self.is_unchanged
    }

    /// Sets the node's clock, which begins at zero and must not go back. With [isolation](Foreign::wants_isolation), `std::time` follows it
    /// at once. It begins at zero after a restart too, so persist the time if the date must continue.
    pub fn set_clock(&mut self, time: Duration) {
        crate::isolation::advance_to(time);
        self.clock = Some(time);
    }

    /// Returns the time that was chosen for this start. Without one, any time on a later day than the last start will do.
    #[doc(hidden)]
    pub fn restart_time(&self) -> Option<Duration> {
        self.restart_time
    }

    /// Takes the call back.
    #[doc(hidden)]
    pub fn void(&mut self, void: Void) {
        self.void = Some(void);
    }

    /// Returns whether the last call that was not ignored ended with [`Void::Rest`]. A replay does not know, so only outputs may depend on it.
    #[doc(hidden)]
    pub fn was_resting(&self) -> bool {
        self.was_resting
    }

    /// Gives a trace the source location of an output.
    #[doc(hidden)]
    pub fn locate(&mut self, call: Call, location: &'static Location<'static>) {
        if let Some(calls) = &mut self.calls {
            calls.push((call, location));
        }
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
