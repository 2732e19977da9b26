//! Actions of the environment: inputs that a node may get at any time, within a guard and a budget.

use std::any::{Any, TypeId};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::address::Address;
use crate::encoding::short_type_name;
use crate::node::Data;
use crate::payload::Payload;
use crate::timer::TimerLength;

/// An input from outside the system, such as a proposal or an operator's command; see
/// [`System::add_action`](crate::testing::System::add_action).
///
/// It is a value of the nodes' timer type, handled by `on_timer`. It may happen whenever its node is up and its guard and
/// budgets allow it. Budgets survive crashes.
///
/// # Example
///
/// Somebody may open either of two doors while it is closed, but only once in an execution.
///
/// ```
/// use framework::testing::{Action, System};
/// use framework::{Address, Context, Node};
/// use serde::{Deserialize, Serialize};
///
/// #[derive(Clone, Debug, Serialize, Deserialize)]
/// struct Open;
///
/// #[derive(Clone, Debug, Serialize, Deserialize)]
/// struct Door { is_open: bool }
///
/// impl Node for Door {
///     type Message = ();
///     type Timer = Open;
///
///     fn on_message(&mut self, _from: Address, _: (), _: &mut Context<(), Open>) {}
///
///     fn on_timer(&mut self, _: Open, _: &mut Context<(), Open>) {
///         self.is_open = true;
///     }
/// }
///
/// let open = Action::new(Open).when(|door: &Door| !door.is_open).budget(1);
/// assert!(open.is_allowed_at(&Door { is_open: false }));
/// assert!(!open.is_allowed_at(&Door { is_open: true }));
///
/// let mut system = System::new();
/// system.add(Address::named("front"), Door { is_open: false })?;
/// system.add(Address::named("back"), Door { is_open: false })?;
/// system.add_action(open)?;
/// # Ok::<(), framework::testing::SystemError>(())
/// ```
#[derive(Clone)]
#[must_use]
pub struct Action {
    value: Payload,
    pub(super) value_type: TypeId,
    pub(super) nodes: Option<Vec<Address>>,
    guards: Vec<Guard>,
    budget: Option<u32>,
    budget_per_node: Option<u32>,
    is_optional: bool,
    delay: TimerLength,
}

#[derive(Clone)]
struct Guard {
    node_type: (TypeId, &'static str),
    holds: Arc<Condition>,
}

type Condition = dyn Fn(&dyn Any) -> bool + Send + Sync;

impl Action {
    /// An action without a guard or a budget, at every node but the clients.
    pub fn new<T: Data>(value: T) -> Self {
        Self {
            value: Payload::late(value),
            value_type: TypeId::of::<T>(),
            nodes: None,
            guards: Vec::new(),
            budget: None,
            budget_per_node: None,
            is_optional: false,
            delay: (Duration::from_millis(1)..=Duration::from_secs(1)).into(),
        }
    }

    /// Sets the nodes at which it happens.
    pub fn at(mut self, nodes: impl IntoIterator<Item = Address>) -> Self {
        self.nodes = Some(nodes.into_iter().collect());
        self
    }

    /// Adds a guard, which must be a function of the node's fields. Without [`at`](Self::at), the action happens at all nodes of
    /// type `N`.
    pub fn when<N: Any>(mut self, guard: impl Fn(&N) -> bool + Send + Sync + 'static) -> Self {
        let holds = Arc::new(move |node: &dyn Any| node.downcast_ref().is_some_and(&guard));
        self.guards.push(Guard { node_type: (TypeId::of::<N>(), short_type_name::<N>()), holds });
        self
    }

    /// Limits how often it happens in the whole system.
    pub fn budget(mut self, times: u32) -> Self {
        self.budget = Some(times);
        self
    }

    /// Limits how often it happens at each node.
    pub fn budget_per_node(mut self, times: u32) -> Self {
        self.budget_per_node = Some(times);
        self
    }

    /// Lets it never happen, like a crash. Otherwise the checks of deadlock and liveness assume that it does if it stays enabled.
    pub fn optional(mut self) -> Self {
        self.is_optional = true;
        self
    }

    /// Sets how long a simulation or a deployment waits once the action is enabled; by default 1 ms to 1 s. A search ignores it.
    pub fn after(mut self, delay: impl Into<TimerLength>) -> Self {
        self.delay = delay.into();
        self
    }

    /// The value that `on_timer` gets.
    pub fn value(&self) -> &Payload {
        &self.value
    }

    /// The delay that [`after`](Self::after) sets.
    pub fn delay(&self) -> TimerLength {
        self.delay
    }

    /// The budget that several nodes share, if there is one.
    pub fn shared_budget(&self) -> Option<u32> {
        self.budget.filter(|_| self.nodes.as_ref().is_none_or(|nodes| nodes.len() > 1))
    }

    /// The greatest number of times that it happens at one node, if it has any budget.
    pub fn limit(&self) -> Option<u32> {
        self.budget.into_iter().chain(self.budget_per_node).min()
    }

    /// Whether it is [optional](Self::optional).
    pub fn is_optional(&self) -> bool {
        self.is_optional
    }

    /// Its nodes. Until it is added to a system, these are only those of [`at`](Self::at).
    pub fn nodes(&self) -> &[Address] {
        self.nodes.as_deref().unwrap_or_default()
    }

    /// Whether its guards hold for the fields of a node.
    pub fn is_allowed_at(&self, node: &dyn Any) -> bool {
        self.guards.iter().all(|guard| (guard.holds)(node))
    }

    pub(super) fn has_guard(&self) -> bool {
        !self.guards.is_empty()
    }

    /// The type that a guard expects, if `node` has another.
    pub(super) fn misfit(&self, node: &dyn Any) -> Option<&'static str> {
        self.guards.iter().find(|guard| guard.node_type.0 != node.type_id()).map(|guard| guard.node_type.1)
    }

    /// Whether it is enabled at a node at which it has happened `spent` times.
    pub(super) fn is_enabled(&self, node: &dyn Any, spent: u32) -> bool {
        self.limit().is_none_or(|limit| spent < limit) && self.is_allowed_at(node)
    }
}

impl fmt::Debug for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Action").field(&self.value).finish_non_exhaustive()
    }
}
