//! Optional knowledge about a protocol for a guided search: which states are similar, and what progress means.

use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::address::Address;
use crate::model::any_node::AnyNode;
use crate::testing::asked::Asked;
use crate::testing::observation::{Memory, Observation};
use crate::testing::predicate::Outcome;
use crate::testing::view::View;
use crate::value::Value;

/// Room for the counters of most shapes. One is built at every step, so it should not have to grow.
const USUAL_COUNTERS: usize = 12;

/// The abstraction of one node. A guided search treats two states as similar if their nodes have the same shapes, in any
/// order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shape {
    facts: u64,
    counters: Vec<u64>,
    watched: u64,
    is_dangerous: bool,
}

impl Shape {
    /// Adds a value that is compared exactly, such as a role or the length of a log.
    pub fn fact(&mut self, fact: impl Into<u64>) -> &mut Self {
        self.facts = extended(self.facts, fact.into());
        self
    }

    /// Adds a value of which only the rank among the counters of all nodes is compared, such as a term or a ballot.
    pub fn counter(&mut self, counter: u64) -> &mut Self {
        self.counters.push(counter);
        self
    }

    /// Makes the search look ahead whenever this value changes, such as a role or a configuration. It is not part of the abstraction.
    ///
    /// To look ahead, the search tries every old message on the node. Then it cuts the node off from its group, and lets timeouts and
    /// old messages drive the others while the node's leases last.
    pub fn watch(&mut self, value: impl Into<u64>) -> &mut Self {
        self.watched = extended(self.watched, value.into());
        self
    }

    /// Adds a fact, such as a lease, and makes the search [look ahead](Self::watch) for as long as it holds.
    pub fn danger(&mut self, holds: bool) -> &mut Self {
        self.is_dangerous |= holds;
        self.fact(holds)
    }

    /// Returns a hash of the watched values.
    pub fn watched(&self) -> u64 {
        self.watched
    }

    /// Returns whether a [danger](Self::danger) holds.
    pub fn is_dangerous(&self) -> bool {
        self.is_dangerous
    }

    /// Returns whether two shapes have the same facts and counters.
    pub fn resembles(&self, other: &Self) -> bool {
        self.facts == other.facts && self.counters == other.counters
    }

    /// Returns a hash of the facts, which is the same on every machine.
    pub fn facts(&self) -> u64 {
        self.facts
    }

    /// Returns the counters in the order in which they were added.
    pub fn counters(&self) -> &[u64] {
        &self.counters
    }

    /// Adds a value of any type: variants, flags and lengths are facts, integers are counters, and the rest is ignored.
    pub fn value(&mut self, value: &Value) -> &mut Self {
        match value {
            Value::Unit | Value::Float(_) | Value::Text(_) | Value::Bytes(_) | Value::Address(_) => self,
            Value::Bool(flag) => self.fact(*flag),
            Value::Int(number) => self.counter(u64::try_from(*number).unwrap_or_default()),
            Value::None => self.fact(false),
            Value::Some(value) => self.fact(true).value(value),
            Value::List(items) | Value::Tuple(items) => {
                items.iter().fold(self.fact(items.len() as u64), Self::value)
            }
            Value::Map(entries) => {
                entries.iter().map(|(_, value)| value).fold(self.fact(entries.len() as u64), Self::value)
            }
            Value::Record { name, fields } => {
                fields.iter().map(|(_, value)| value).fold(name.bytes().fold(self, Self::fact), Self::value)
            }
        }
    }
}

fn extended(hash: u64, value: u64) -> u64 {
    (hash.rotate_left(23) ^ value).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

type Abstraction = dyn Fn(&dyn AnyNode) -> Option<Shape> + Send + Sync;
type Observer = dyn Fn(&mut Option<Box<dyn Memory>>, &mut Observation<'_>) + Send + Sync;
type OfConnected<T> = dyn Fn(&View<'_>, &[Address]) -> T + Send + Sync;

/// Hints for a guided search. The default derives shapes from the nodes' fields and checks no liveness.
#[derive(Clone, Default)]
pub struct Guidance {
    abstractions: Vec<Arc<Abstraction>>,
    healing: Option<Healing>,
    groups: Vec<Vec<Address>>,
    observer: Option<Arc<Observer>>,
}

impl Guidance {
    /// Replaces the derived shape of every `N`. This changes where the search looks, never whether a finding is real.
    #[must_use]
    pub fn abstracting<N: 'static>(
        mut self,
        describe: impl Fn(&N, &mut Shape) + Send + Sync + 'static,
    ) -> Self {
        self.abstractions.push(Arc::new(move |node| {
            let node = node.of_type()?;
            let mut shape = Shape { counters: Vec::with_capacity(USUAL_COUNTERS), ..Shape::default() };
            describe(node, &mut shape);
            Some(shape)
        }));
        self
    }

    /// Makes the search count situations. `observe` describes each event of a node that is not a client, with an `M` of its own for each
    /// node and path. This changes neither where the search looks nor what it finds.
    #[must_use]
    pub fn observing<M: Clone + Default + 'static>(
        mut self,
        observe: impl Fn(&mut M, &mut Observation<'_>) + Send + Sync + 'static,
    ) -> Self {
        self.observer = Some(Arc::new(move |memory, observation| {
            let memory: &mut dyn Any = &mut **memory.get_or_insert_with(|| Box::new(M::default()));
            observe(memory.downcast_mut().expect("only this observer makes memories"), observation);
        }));
        self
    }

    /// Returns whether it replaces any derived shape.
    #[doc(hidden)]
    pub fn abstracts(&self) -> bool {
        !self.abstractions.is_empty()
    }

    /// Returns whether it has an observer.
    #[doc(hidden)]
    pub fn observes(&self) -> bool {
        self.observer.is_some()
    }

    /// Calls the observer. The memory of a node begins as `None`.
    #[doc(hidden)]
    pub fn observe(&self, memory: &mut Option<Box<dyn Memory>>, observation: &mut Observation<'_>) {
        self.observer.iter().for_each(|observer| observer(memory, observation));
    }

    /// Makes the search check progress after healing.
    #[must_use]
    pub fn with_healing(mut self, healing: Healing) -> Self {
        self.healing = Some(healing);
        self
    }

    /// Returns the hints alone, for a search that checks only safety.
    #[doc(hidden)]
    #[must_use]
    pub fn without_healing(mut self) -> Self {
        self.healing = None;
        self
    }

    /// Names the groups of servers that each need a majority of their own. Partitions then divide each group, and leave servers outside
    /// of all groups connected. The search also [looks ahead](Shape::watch) when a message from outside makes a server turn to its group.
    /// By default all servers are one group.
    #[must_use]
    pub fn with_groups(mut self, groups: impl IntoIterator<Item = Vec<Address>>) -> Self {
        self.groups = groups.into_iter().collect();
        self
    }

    /// Returns the groups that [`with_groups`](Self::with_groups) has named.
    pub fn groups(&self) -> &[Vec<Address>] {
        &self.groups
    }

    /// Returns the liveness property, if there is one.
    pub fn healing(&self) -> Option<&Healing> {
        self.healing.as_ref()
    }

    /// Returns the shape of a node. That of a client worker is its number of results.
    pub fn shape(&self, node: &dyn AnyNode) -> Shape {
        self.abstractions.iter().find_map(|describe| describe(node)).unwrap_or_else(|| {
            let mut shape = Shape::default();
            match node.as_worker() {
                Some(worker) => shape.fact(worker.result_count() as u64),
                None => shape.value(&node.value()),
            };
            shape
        })
    }
}

impl fmt::Debug for Guidance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Guidance").field("healing", &self.healing).finish_non_exhaustive()
    }
}

/// A liveness property: once enough nodes are connected, each client among them gets the response to its outstanding command,
/// and the servers reach a goal, without the help of further commands.
#[derive(Clone)]
pub struct Healing {
    name: String,
    is_enough: Arc<OfConnected<bool>>,
    excuse: Arc<OfConnected<bool>>,
    goal: Arc<OfConnected<Outcome>>,
    patience: Duration,
    stability: Option<Stability>,
    /// Its questions about types that a system lacked.
    unanswered: Arc<Asked>,
}

/// See [`Healing::then_stable`].
#[derive(Clone)]
struct Stability {
    what: String,
    window: Duration,
    regime: Arc<OfConnected<Option<u64>>>,
}

impl Healing {
    /// Demands that clients are answered within 30 s of virtual time once all servers are connected.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            is_enough: Arc::new(|view, connected| {
                view.addresses().all(|node| connected.contains(&node) || view.worker(node).is_some())
            }),
            excuse: Arc::new(|_, _| false),
            goal: Arc::new(|_, _| Outcome::holds()),
            patience: Duration::from_secs(30),
            stability: None,
            unanswered: Arc::default(),
        }
    }

    /// Sets which connected nodes, clients included, are enough for progress. Nothing is demanded of a run in which this
    /// stops holding, as it may when the membership changes.
    #[must_use]
    pub fn when(mut self, is_enough: impl Fn(&View<'_>, &[Address]) -> bool + Send + Sync + 'static) -> Self {
        self.is_enough = Arc::new(is_enough);
        self
    }

    /// Sets the states in which a correct protocol may be stuck. Unlike [`when`](Self::when), this is asked only of a run that is
    /// late, so it may also hold in states that every run passes through.
    #[must_use]
    pub fn unless(mut self, excuse: impl Fn(&View<'_>, &[Address]) -> bool + Send + Sync + 'static) -> Self {
        self.excuse = Arc::new(excuse);
        self
    }

    /// Sets what the connected nodes must achieve besides answering clients.
    #[must_use]
    pub fn until(mut self, goal: impl Fn(&View<'_>, &[Address]) -> Outcome + Send + Sync + 'static) -> Self {
        self.goal = Arc::new(goal);
        self
    }

    /// Sets the deadline in virtual time: about a hundred of the protocol's longest timeouts. To rule out bad luck, a run that
    /// misses it continues for up to ten times as long, and fails only if it is still stuck.
    #[must_use]
    pub fn within(mut self, patience: Duration) -> Self {
        self.patience = patience;
        self
    }

    /// Also demands stability once the goal holds. The run continues while the other servers send but receive nothing, and `regime`,
    /// such as the term of the leader, must at some point stay the same `Some` for `window`. `what` names it: "the leader".
    #[must_use]
    pub fn then_stable(
        mut self,
        what: impl Into<String>,
        window: Duration,
        regime: impl Fn(&View<'_>, &[Address]) -> Option<u64> + Send + Sync + 'static,
    ) -> Self {
        self.stability = Some(Stability { what: what.into(), window, regime: Arc::new(regime) });
        self
    }

    /// Returns what has to stay and for how long, if [`then_stable`](Self::then_stable) demands that.
    pub fn stability(&self) -> Option<(&str, Duration)> {
        self.stability.as_ref().map(|stability| (stability.what.as_str(), stability.window))
    }

    /// Evaluates the regime that [`then_stable`](Self::then_stable) has set.
    pub fn regime(&self, view: &View<'_>, connected: &[Address]) -> Option<u64> {
        view.watching(&self.unanswered, || (self.stability.as_ref()?.regime)(view, connected))
    }

    /// Returns its name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the deadline.
    pub fn patience(&self) -> Duration {
        self.patience
    }

    /// Returns whether progress is demanded of these nodes.
    pub fn applies(&self, view: &View<'_>, connected: &[Address]) -> bool {
        view.watching(&self.unanswered, || (self.is_enough)(view, connected))
    }

    /// Evaluates the excuse that [`unless`](Self::unless) has set.
    pub fn excuses(&self, view: &View<'_>, connected: &[Address]) -> bool {
        view.watching(&self.unanswered, || (self.excuse)(view, connected))
    }

    /// Evaluates the goal that [`until`](Self::until) has set.
    pub fn check(&self, view: &View<'_>, connected: &[Address]) -> Outcome {
        view.watching(&self.unanswered, || (self.goal)(view, connected))
    }

    /// Returns whether it has asked a view for a type that none of these nodes has.
    #[doc(hidden)]
    pub fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        self.unanswered.is_foreign_to(nodes)
    }
}

impl fmt::Debug for Healing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Healing({})", self.name)
    }
}
