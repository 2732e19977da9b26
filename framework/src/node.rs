//! The contract of a node, the part of a system that a student writes.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::address::Address;
use crate::context::{Context, Durable};

/// The common trait of messages, timers, commands, responses and nodes: derive `Clone, Debug, Serialize, Deserialize`
/// and nothing else.
///
/// Two values are equal if their serialized bytes are equal. So every field that a handler reads has to be serialized,
/// and maps and sets have to be ordered (`BTreeMap`, `BTreeSet`, `im::OrdMap`); the search reports violations.
pub trait Data: Clone + Debug + Serialize + DeserializeOwned + Send + Sync + 'static {}

impl<T: Clone + Debug + Serialize + DeserializeOwned + Send + Sync + 'static> Data for T {}

/// The context of a node of type `N`.
pub type ContextOf<N> = Context<<N as Node>::Message, <N as Node>::Timer>;

/// A node: it handles one event at a time, changes its own fields, and sends messages and sets timers through the
/// [`Context`]; it does nothing else.
///
/// A handler is a function of the node's fields and of the event: no clock, no randomness, no shared or static
/// variable, no input or output. It does not block. The search, the simulated run and the deployed process all call
/// the same handlers. All nodes of one lab have the same `Message` and the same `Timer` type.
///
/// Source: DSLabs `Node`.
///
/// # Example
///
/// This node remembers the largest number that it has received, and replies with it.
///
/// ```
/// use framework::testing::Effect;
/// use framework::{Address, Context, Node};
///
/// #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
/// struct HighScore { best: u8 }
///
/// impl Node for HighScore {
///     type Message = u8;
///     type Timer = ();
///
///     fn on_message(&mut self, from: Address, score: u8, ctx: &mut Context<u8, ()>) {
///         self.best = self.best.max(score);
///         ctx.send(from, self.best);
///     }
/// }
///
/// let mut node = HighScore { best: 7 };
/// let mut ctx = Context::new(Address::server(1));
/// node.on_message(Address::client(1), 3, &mut ctx);
/// assert!(matches!(ctx.into_effects()[..], [Effect::Send { message: 7, .. }]));
/// ```
pub trait Node: Data {
    /// The messages of the lab; usually an enum.
    type Message: Data;
    /// The timers of the lab; usually an enum.
    type Timer: Data;

    /// Whether a handler may call [`Context::choose`]. Such a node is cloned before each handler, so that it can be rolled back.
    const CHOOSES: bool = false;

    /// The fields that serde skips, and on which no property depends, such as `&["cache"]`. A check does not pass with any other skipped
    /// field, since it cannot tell states apart by one. A name may also be that of a field in a message.
    const HARMLESS: &'static [&'static str] = &[];

    /// Called once, before any event.
    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        let _ = ctx;
    }

    /// Called when a message arrives. It may arrive late, out of order, many times or never.
    fn on_message(&mut self, from: Address, message: Self::Message, ctx: &mut ContextOf<Self>);

    /// Called when a timer fires or an [action](crate::testing::Action) happens.
    /// The timer is gone afterwards; set it again if it should fire again.
    ///
    /// A node that sets no timer needs no `on_timer`.
    ///
    /// # Panics
    ///
    /// The default panics, so that a forgotten handler is reported with the events that lead to it.
    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut ContextOf<Self>) {
        panic!("the timer {timer:?} fired at {}, but this node has no `on_timer`", ctx.address());
    }

    /// Called instead of [`init`](Node::init) when the node restarts after a crash. `self` is the node as it was first
    /// made, and `durable` is what it last gave to [`Context::persist`]: everything else is lost.
    ///
    /// Also called for a node that is added later, when it starts; it has persisted nothing. By default, a node starts
    /// again as if it were new.
    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        let _ = durable;
        self.init(ctx);
    }
}
