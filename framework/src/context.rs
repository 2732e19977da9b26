//! The effects of a handler: it sends, sets timers and persists. They are recorded in order and happen after it
//! returns.

use std::cell::RefCell;
use std::fmt;
use std::panic::{self, AssertUnwindSafe};
use std::time::Duration;

use crate::address::Address;
use crate::calls::{self, Call};
use crate::node::Data;
use crate::payload::Payload;
use crate::timer::TimerLength;

/// The state that a node last gave to [`Context::persist`]. Read it with [`Payload::to`].
pub type Durable = Payload;

/// One effect of a handler, with the lab's types.
#[derive(Clone, Debug)]
pub enum Effect<M, T> {
    /// A message was sent.
    Send {
        /// The receiver.
        to: Address,
        /// The message.
        message: M,
    },
    /// A timer was set, or [cancelled](TimerLength::is_cancel).
    SetTimer {
        /// The timer.
        timer: T,
        /// The time it runs.
        length: TimerLength,
    },
    /// The node's durable state was replaced, at this point of the handler.
    Persist(Durable),
}

/// The only way for a handler to affect anything but its node's fields.
///
/// The order of the effects is kept: a crash may fall before any call of [`persist`](Self::persist), so *persist, then reply* and
/// *reply, then persist* are different programs.
pub struct Context<M, T> {
    address: Address,
    effects: Vec<Effect<M, T>>,
}

impl<M, T> Context<M, T> {
    /// A context for one call of a handler of the node `address`. Runners and tests make these; labs only use them.
    pub fn new(address: Address) -> Self {
        Self { address, effects: Vec::new() }
    }

    /// The address of the node whose handler runs.
    pub fn address(&self) -> Address {
        self.address
    }

    /// Sends `message` to `to`. A node may send to itself: no partition cuts that link, but it has the same
    /// [guarantees](crate::model::Links) as the others.
    #[track_caller]
    pub fn send(&mut self, to: Address, message: M) {
        calls::note(Call::Send(to));
        self.effects.push(Effect::Send { to, message });
    }

    /// Sends a copy of `message` to each of `to`. That includes this node if it is listed, so filter it out to reach only the others:
    ///
    /// ```
    /// use framework::testing::Effect;
    /// use framework::{Address, Context};
    ///
    /// let servers = [Address::server(1), Address::server(2), Address::server(3)];
    /// let mut ctx = Context::<u8, ()>::new(servers[0]);
    ///
    /// let me = ctx.address();
    /// ctx.broadcast(servers.iter().filter(|server| **server != me), &7);
    ///
    /// let receivers = ctx.into_effects().into_iter().filter_map(|effect| match effect {
    ///     Effect::Send { to, .. } => Some(to),
    ///     _ => None,
    /// });
    /// assert_eq!(Vec::from_iter(receivers), servers[1..]);
    /// ```
    #[track_caller]
    pub fn broadcast<'a>(&mut self, to: impl IntoIterator<Item = &'a Address>, message: &M)
    where
        M: Clone,
    {
        for address in to {
            self.send(*address, message.clone());
        }
    }

    /// Sets a timer, of a fixed length (a [`Duration`]) or of one that lies in a range.
    ///
    /// A node may have many timers, even equal ones. [`reset_timer`](Self::reset_timer) keeps only one.
    ///
    /// # Panics
    ///
    /// Panics when the range is empty.
    #[track_caller]
    pub fn set_timer(&mut self, timer: T, length: impl Into<TimerLength>) {
        calls::note(Call::SetTimer);
        self.effects.push(Effect::SetTimer { timer, length: length.into() });
    }

    /// Sets a *lease*: a timer that expires after at most `length` on this node's clock. Once it is overdue, the node handles the
    /// expiry before anything else. So a handler that runs while a lease is pending knows that at most `length` has passed since it
    /// was set, even if the node was paused.
    ///
    /// A search lets it expire at any earlier time too. The system must [state its drift](crate::model::System::set_drift).
    #[track_caller]
    pub fn set_lease(&mut self, timer: T, length: Duration) {
        self.set_timer(timer, TimerLength::lease(length));
    }

    /// Sets a *wait*: a timer that fires after at least `length` on this node's clock. Its handler knows that so much time has
    /// passed, so that a shorter [lease](Self::set_lease) which any node set earlier is over.
    ///
    /// A search lets it fire at any later time too. The system must [state its drift](crate::model::System::set_drift).
    #[track_caller]
    pub fn set_wait(&mut self, timer: T, length: Duration) {
        self.set_timer(timer, TimerLength::wait(length));
    }

    /// [Cancels](Self::cancel_timer) a timer and sets it again as a [lease](Self::set_lease).
    #[track_caller]
    pub fn reset_lease(&mut self, timer: T, length: Duration)
    where
        T: Clone,
    {
        self.reset_timer(timer, TimerLength::lease(length));
    }

    /// [Cancels](Self::cancel_timer) a timer and sets it again as a [wait](Self::set_wait).
    #[track_caller]
    pub fn reset_wait(&mut self, timer: T, length: Duration)
    where
        T: Clone,
    {
        self.reset_timer(timer, TimerLength::wait(length));
    }

    /// Cancels all pending timers, leases and waits that equal `timer`, whatever their lengths, including those that this handler has
    /// set so far.
    pub fn cancel_timer(&mut self, timer: T) {
        self.effects.push(Effect::SetTimer { timer, length: TimerLength::CANCEL });
    }

    /// [Cancels](Self::cancel_timer) a timer and [sets](Self::set_timer) it again.
    ///
    /// # Panics
    ///
    /// Panics when the range is empty.
    #[track_caller]
    pub fn reset_timer(&mut self, timer: T, length: impl Into<TimerLength>)
    where
        T: Clone,
    {
        self.cancel_timer(timer.clone());
        self.set_timer(timer, length);
    }

    /// Returns one of `options`: a search tries each, and a run draws one. Equal options count once.
    ///
    /// The pick is an event of its own. The handler is unwound here, and runs again from its beginning once the pick is known.
    ///
    /// # Panics
    ///
    /// Panics when the node does not set [`Node::CHOOSES`](crate::Node::CHOOSES), or there are no options, or more than 1,024.
    #[track_caller]
    pub fn choose<V: Data>(&mut self, options: impl IntoIterator<Item = V>) -> V {
        let options = options.into_iter().take(OPTIONS_MAX + 1).map(Payload::late).collect();
        pick(options).to().expect("the pick is one of the options")
    }

    /// Replaces the state that survives a crash. It is saved at the point of the call: before the sends that follow in
    /// this handler, after those that precede.
    #[track_caller]
    pub fn persist<D: Data>(&mut self, state: D) {
        calls::note(Call::Persist);
        self.effects.push(Effect::Persist(Payload::late(state)));
    }

    /// Runs handlers of a node inside this one, which has other message and timer types: its messages and timers are
    /// wrapped in the host's, and what it persists becomes part of the host's durable state.
    ///
    /// The host and the embedded node share one address. The host unwraps what arrives for the embedded node:
    ///
    /// ```
    /// # use framework::testing::{Effect, Embedding};
    /// # use framework::{Address, Context};
    /// # use std::time::Duration;
    /// #[derive(Clone, Debug)]
    /// enum StoreMessage { Raft(&'static str) }
    /// enum StoreTimer { Raft(u8) }
    ///
    /// let mut store: Context<StoreMessage, StoreTimer> = Context::new(Address::server(1));
    /// store.embed(Embedding::new(StoreMessage::Raft, StoreTimer::Raft), |raft| {
    ///     raft.send(Address::server(2), "RequestVote");
    ///     raft.set_timer(7, Duration::from_millis(10));
    /// });
    /// let effects = store.into_effects();
    /// assert!(matches!(effects[0], Effect::Send { message: StoreMessage::Raft("RequestVote"), .. }));
    /// assert!(matches!(effects[1], Effect::SetTimer { timer: StoreTimer::Raft(7), .. }));
    /// ```
    ///
    /// Source: DSLabs' sub-nodes (`Node.addSubNode`).
    pub fn embed<M2, T2, R>(
        &mut self,
        embedding: Embedding<'_, M, T, M2, T2>,
        run: impl FnOnce(&mut Context<M2, T2>) -> R,
    ) -> R {
        let mut inner = Context::new(self.address);
        let result = run(&mut inner);
        for effect in inner.effects {
            self.effects.push(match effect {
                Effect::Send { to, message } => Effect::Send { to, message: (embedding.message)(message) },
                Effect::SetTimer { timer, length } => {
                    let is_fixed = length.is_cancel() || length.timed().is_some();
                    let length = if is_fixed { length } else { (embedding.length)(length) };
                    Effect::SetTimer { timer: (embedding.timer)(timer), length }
                }
                Effect::Persist(durable) => Effect::Persist((embedding.durable)(durable)),
            });
        }
        result
    }

    /// The effects so far, in order.
    pub fn into_effects(self) -> Vec<Effect<M, T>> {
        self.effects
    }
}

impl<M: fmt::Debug, T: fmt::Debug> fmt::Debug for Context<M, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context").field("address", &self.address).field("effects", &self.effects).finish()
    }
}

/// Every option is stored in the node's state, so a range such as `0..u64::MAX` must be refused.
const OPTIONS_MAX: usize = 1024;

/// A choice at which a handler stopped.
pub(crate) struct Undecided {
    /// The results of the choices before it.
    pub(crate) picks: Vec<Payload>,
    pub(crate) options: Vec<Payload>,
}

thread_local! {
    /// The picks of the running handler, and how many it has used. Not in the context, because each `AnyNode` makes its own.
    static PICKS: RefCell<Option<(Vec<Payload>, usize)>> = const { RefCell::new(None) };
}

/// Runs a handler whose choices return `picks`, up to the first further choice.
pub(crate) fn with_picks<R>(picks: Vec<Payload>, handler: impl FnOnce() -> R) -> Result<R, Undecided> {
    let outer = PICKS.replace(Some((picks, 0)));
    // The caller discards the half-changed node.
    let result = panic::catch_unwind(AssertUnwindSafe(handler));
    PICKS.set(outer);
    result.map_err(|cause| *cause.downcast().unwrap_or_else(|other| panic::resume_unwind(other)))
}

#[track_caller]
fn pick(mut options: Vec<Payload>) -> Payload {
    assert!(!options.is_empty(), "`choose` needs at least one option");
    assert!(options.len() <= OPTIONS_MAX, "`choose` takes at most {OPTIONS_MAX} options");
    options.sort();
    options.dedup();
    let Some((mut picks, mut used)) = PICKS.take() else {
        panic!(
            "`choose` needs `const CHOOSES: bool = true;` in the node's `impl Node`, or in that of its host"
        );
    };
    if options.len() > 1 {
        // Unlike a panic, this calls no hook and prints nothing.
        let Some(pick) = picks.get_mut(used) else {
            panic::resume_unwind(Box::new(Undecided { picks, options }))
        };
        let is_typed = options.contains(pick);
        options.retain(|option| if is_typed { option == pick } else { option.bytes() == pick.bytes() });
        // A pick that was read from a file gets its type back.
        *pick = options
            .first()
            .expect("`choose` must get the same options whenever its handler runs again")
            .clone();
        used += 1;
    }
    PICKS.set(Some((picks, used)));
    options.swap_remove(0)
}

/// Converts the messages, timers and durable state of an embedded node to those of its host; see [`Context::embed`].
pub struct Embedding<'a, M, T, M2, T2> {
    message: Box<dyn Fn(M2) -> M + 'a>,
    timer: Box<dyn Fn(T2) -> T + 'a>,
    length: Box<dyn Fn(TimerLength) -> TimerLength + 'a>,
    durable: DurableMap<'a>,
}

/// Converts the durable state of an embedded node to that of its host.
type DurableMap<'a> = Box<dyn Fn(Durable) -> Durable + 'a>;

impl<'a, M, T, M2, T2> Embedding<'a, M, T, M2, T2> {
    /// Wraps messages and timers; what the embedded node persists is what the host persists.
    pub fn new(message: impl Fn(M2) -> M + 'a, timer: impl Fn(T2) -> T + 'a) -> Self {
        let (length, durable) = (Box::new(|inner| inner), Box::new(|inner| inner));
        Self { message: Box::new(message), timer: Box::new(timer), length, durable }
    }

    /// Sets the lengths of the host's timers for those that the embedded node sets. Leases and waits keep theirs, on which safety
    /// depends.
    #[must_use]
    pub fn lengths(mut self, length: impl Fn(TimerLength) -> TimerLength + 'a) -> Self {
        self.length = Box::new(length);
        self
    }

    /// Sets the durable state of the host for one that the embedded node persists: usually a struct of it and the
    /// host's own durable fields.
    #[must_use]
    pub fn durable<D: Data>(mut self, durable: impl Fn(Durable) -> D + 'a) -> Self {
        self.durable = Box::new(move |inner| Payload::late(durable(inner)));
        self
    }
}

impl<M, T, M2, T2> fmt::Debug for Embedding<'_, M, T, M2, T2> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Embedding")
    }
}
