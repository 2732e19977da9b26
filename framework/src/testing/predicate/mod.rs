//! Predicates over states and over steps: their results, the reasons, and the fields to blame.

mod consistency;
mod part;
mod premise;
mod rule;
mod standard;
#[doc(hidden)]
pub mod trial;
mod unmet;

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use crate::address::Address;
use crate::context::Durable;
use crate::model::AnyNode;
use crate::model::event::Event;
use crate::testing::asked::Asked;
use crate::testing::view::View;
use crate::testing::workload::Worker;

pub use consistency::sequentially_consistent;
pub use part::Part;
use premise::Premise;
#[doc(hidden)]
pub use premise::PremiseWatch;
pub use rule::{Bearing, Breach, Execution, Rule, Symptom};
pub use standard::{
    Quantifier, all_results_match, all_results_same, any_results_match, client_done, client_has_results,
    clients_done, contains_envelope_matching, contains_message_matching, none_decided, result_predicate,
    results_have_kind, results_ok, results_predicate,
};
#[doc(inline)]
pub use trial::with_first_options;
#[doc(hidden)]
pub use unmet::Unmet;

/// A field of a node that a predicate points at: `server2.log[3]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Blame {
    /// The node.
    pub node: Address,
    /// The path to the field, as [`Value::at`](crate::testing::Value::at) reads it; empty for the whole node.
    pub field: String,
}

impl fmt::Display for Blame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.field.is_empty() {
            write!(f, "{}", self.node)
        } else {
            write!(f, "{}.{}", self.node, self.field)
        }
    }
}

/// The result of a predicate for a state or a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    holds: bool,
    reason: String,
    blame: Vec<Blame>,
    /// The number of parts done, and of all parts.
    progress: Option<(u32, u32)>,
}

/// The value of [`Outcome::progress`] for a property that holds.
pub const PROGRESS_MAX: u32 = 1_000_000;

impl Outcome {
    /// It holds.
    #[inline]
    pub fn holds() -> Self {
        Self { holds: true, ..Self::default() }
    }

    /// It does not hold, for this reason, in words that a student understands: "server3 voted for server1 in term 2,
    /// then for server2 in the same term".
    pub fn fails(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), ..Self::default() }
    }

    /// Points at a field of a node; give the fields that contradict each other.
    #[must_use]
    pub fn blaming(mut self, node: Address, field: impl Into<String>) -> Self {
        self.blame.push(Blame { node, field: field.into() });
        self
    }

    /// Adds the reason why it holds, which is what [`Predicate::not`] reports.
    #[must_use]
    pub fn because(mut self, reason: impl Into<String>) -> Self {
        self.reason = reason.into();
        self
    }

    /// Sets how near it is to holding: `done` of `total`, such as 1 of 2 results. A search that misses a goal shows the
    /// state that is nearest to it; without this, all failures are equally near.
    #[must_use]
    pub fn so_far(mut self, done: usize, total: usize) -> Self {
        let small = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        self.progress = Some((small(done), small(total)));
        self
    }

    /// Its distance from holding, in millionths: [`PROGRESS_MAX`] if it holds, less if not, and 0 if unknown.
    pub fn progress(&self) -> u32 {
        match (self.holds, self.progress) {
            (true, _) => PROGRESS_MAX,
            (false, Some((done, total))) if total > 0 => {
                let millionths = u64::from(done) * u64::from(PROGRESS_MAX) / u64::from(total);
                // A property that fails never reaches the maximum.
                u32::try_from(millionths).unwrap_or(u32::MAX).min(PROGRESS_MAX - 1)
            }
            _ => 0,
        }
    }

    /// Whether it holds.
    #[inline]
    pub fn is_ok(&self) -> bool {
        self.holds
    }

    /// The reason why it does not hold (or, if the predicate gives one, why it does); may be empty.
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// The fields to blame.
    pub fn blame(&self) -> &[Blame] {
        &self.blame
    }
}

impl From<bool> for Outcome {
    fn from(holds: bool) -> Self {
        Self { holds, ..Self::default() }
    }
}

/// One step of a system: an event, with the states before and after it.
#[derive(Debug)]
pub struct Step<'a> {
    /// The state before.
    pub before: &'a View<'a>,
    /// The event.
    pub event: &'a Event,
    /// The state after.
    pub after: &'a View<'a>,
}

/// A monitor for each [history variable](crate::testing::HistoryVariable::predicate) that a predicate reads. Monitors build on
/// predicates, so their type is erased here.
type Histories = Vec<Arc<dyn Any + Send + Sync>>;

/// A named function over something.
struct Named<F: ?Sized> {
    name: String,
    check: Box<F>,
    parts: Parts,
    /// The two predicates of which it is the conjunction, if it is one.
    both: Option<(Predicate, Predicate)>,
    histories: Histories,
    /// The premises of the implications among its conjuncts.
    premises: Vec<Arc<Premise>>,
    /// Its questions about types that a system lacked.
    unanswered: Asked,
}

impl<F: ?Sized> Named<F> {
    fn new(name: impl Into<String>, check: Box<F>, parts: Parts) -> Self {
        Self {
            name: name.into(),
            check,
            parts,
            both: None,
            histories: Vec::new(),
            premises: Vec::new(),
            unanswered: Asked::default(),
        }
    }
}

type NodeCheck = dyn Fn(&View<'_>, Address) -> Option<Outcome> + Send + Sync;
type PairCheck = dyn Fn(&View<'_>, Address, Address) -> Option<Outcome> + Send + Sync;

/// The structure of a predicate over states. A search evaluates a part only where something that the part is about has
/// changed, and remembers the answer.
#[derive(Clone)]
pub enum Parts {
    /// A single part.
    Whole,
    /// Holds if this holds for every node; `None` means that the part is not about this node, which may depend only on
    /// the node's type and on whether it is up.
    EachNode(Arc<NodeCheck>),
    /// Holds if this holds for every two nodes, in the order in which they were added; `None` as above.
    EachPair(Arc<PairCheck>),
}

impl fmt::Debug for Parts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Whole => "Whole",
            Self::EachNode(_) => "EachNode",
            Self::EachPair(_) => "EachPair",
        })
    }
}

type StateCheck = dyn Fn(&View<'_>) -> Outcome + Send + Sync;
type StepCheck = dyn Fn(&Step<'_>) -> Outcome + Send + Sync;

/// A named property of a state: used as an invariant, goal or prune of a search, and checked in runs.
///
/// It must be a pure function of the view: the search may skip a call when nothing that the predicate looked at has
/// changed.
///
/// ```
/// use framework::testing::{Outcome, Predicate};
/// let few_nodes = Predicate::new("few nodes", |view| {
///     let count = view.addresses().count();
///     if count < 10 { Outcome::holds() } else { Outcome::fails(format!("there are {count} nodes")) }
/// });
/// assert_eq!(few_nodes.not().name(), "¬(few nodes)");
/// ```
///
/// Source: DSLabs `StatePredicate`.
#[derive(Clone)]
pub struct Predicate(Arc<Named<StateCheck>>);

impl Predicate {
    /// A predicate that gives a reason when it fails.
    pub fn new(
        name: impl Into<String>,
        check: impl Fn(&View<'_>) -> Outcome + Send + Sync + 'static,
    ) -> Self {
        Self(Arc::new(Named::new(name, Box::new(check), Parts::Whole)))
    }

    /// A property of every `N` by itself. A search checks it much faster than the same property of whole states.
    pub fn for_each<N: 'static>(
        name: impl Into<String>,
        check: impl Fn(Address, &N) -> Outcome + Send + Sync + 'static,
    ) -> Self {
        Self::from_nodes(name, move |view, address| Some(check(address, view.node::<N>(address)?)))
    }

    /// A property of every `N` by itself and of what it last persisted; see [`for_each`](Self::for_each).
    pub fn for_each_with_durable<N: 'static>(
        name: impl Into<String>,
        check: impl Fn(Address, &N, Option<&Durable>) -> Outcome + Send + Sync + 'static,
    ) -> Self {
        Self::from_nodes(name, move |view, address| {
            Some(check(address, view.node::<N>(address)?, view.durable(address)))
        })
    }

    /// A property of every client worker by itself; see [`for_each`](Self::for_each).
    pub fn for_each_worker(
        name: impl Into<String>,
        check: impl Fn(Worker<'_>) -> Outcome + Send + Sync + 'static,
    ) -> Self {
        Self::from_nodes(name, move |view, address| Some(check(view.worker(address)?)))
    }

    /// A property of every two `N`s, each pair once. Most invariants of protocols have this form: logs that agree, one
    /// leader a term. A search checks it much faster than the same property of whole states.
    pub fn for_each_pair<N: 'static>(
        name: impl Into<String>,
        check: impl Fn((Address, &N), (Address, &N)) -> Outcome + Send + Sync + 'static,
    ) -> Self {
        let pair: Arc<PairCheck> =
            Arc::new(move |view, a, b| Some(check((a, view.node::<N>(a)?), (b, view.node::<N>(b)?))));
        Self::of_pairs(name.into(), pair)
    }

    /// Not generic, so that it is compiled once.
    fn of_pairs(name: String, pair: Arc<PairCheck>) -> Self {
        let parts = Arc::clone(&pair);
        let whole = move |view: &View<'_>| {
            let addresses: Vec<Address> = view.addresses().collect();
            let pairs = (0..addresses.len()).flat_map(|i| (i + 1..addresses.len()).map(move |j| (i, j)));
            pairs
                .filter_map(|(i, j)| pair(view, addresses[i], addresses[j]))
                .find(|outcome| !outcome.is_ok())
                .unwrap_or_else(Outcome::holds)
        };
        Self(Arc::new(Named::new(name, Box::new(whole), Parts::EachPair(parts))))
    }

    fn from_nodes(
        name: impl Into<String>,
        check: impl Fn(&View<'_>, Address) -> Option<Outcome> + Send + Sync + 'static,
    ) -> Self {
        Self::of_nodes(name.into(), Arc::new(check))
    }

    /// Not generic, so that it is compiled once.
    fn of_nodes(name: String, node: Arc<NodeCheck>) -> Self {
        let parts = Arc::clone(&node);
        let whole = move |view: &View<'_>| {
            view.addresses()
                .filter_map(|address| node(view, address))
                .find(|outcome| !outcome.is_ok())
                .unwrap_or_else(Outcome::holds)
        };
        Self(Arc::new(Named::new(name, Box::new(whole), Parts::EachNode(parts))))
    }

    /// Its structure.
    #[inline]
    pub fn parts(&self) -> &Parts {
        &self.0.parts
    }

    /// A predicate without reasons.
    pub fn holds(name: impl Into<String>, check: impl Fn(&View<'_>) -> bool + Send + Sync + 'static) -> Self {
        Self::new(name, move |view| check(view).into())
    }

    /// The predicate that always holds.
    pub fn always() -> Self {
        Self::holds("true", |_| true)
    }

    /// The predicate that never holds.
    pub fn never() -> Self {
        Self::holds("false", |_| false)
    }

    /// Its name.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// The same predicate under another name.
    #[must_use]
    pub fn named(&self, name: impl Into<String>) -> Self {
        let inner = self.clone();
        let check = Box::new(move |view: &View<'_>| inner.check(view));
        let (parts, both) = (self.0.parts.clone(), self.0.both.clone());
        let named = Named::<StateCheck>::new(name, check, parts);
        Self(Arc::new(Named { both, histories: self.0.histories.clone(), ..named }))
            .assuming(self.0.premises.clone())
    }

    pub(crate) fn histories(&self) -> &[Arc<dyn Any + Send + Sync>] {
        &self.0.histories
    }

    /// Notes the history variables that a new predicate reads.
    pub(crate) fn reading(mut self, histories: Histories) -> Self {
        Arc::get_mut(&mut self.0).expect("a new predicate is not shared").histories = histories;
        self
    }

    /// Returns whether it is an [implication](Self::implies), or a conjunction with one.
    #[doc(hidden)]
    pub fn has_premise(&self) -> bool {
        !self.0.premises.is_empty()
    }

    /// Notes the premises on which a new predicate depends.
    fn assuming(mut self, premises: Vec<Arc<Premise>>) -> Self {
        Arc::get_mut(&mut self.0).expect("a new predicate is not shared").premises = premises;
        self
    }

    /// Evaluates it.
    pub fn check(&self, view: &View<'_>) -> Outcome {
        view.watching(&self.0.unanswered, || (self.0.check)(view))
    }

    /// Whether it has asked a view for a type that none of these nodes has.
    #[doc(hidden)]
    pub fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        self.0.unanswered.is_foreign_to(nodes)
    }

    /// Describes those types.
    #[doc(hidden)]
    pub fn mismatches(&self, nodes: &[&dyn AnyNode]) -> Vec<String> {
        self.0.unanswered.mismatches(nodes)
    }

    /// Whether it, or a conjunct that was evaluated by itself, has read the messages of a view.
    #[doc(hidden)]
    pub fn has_seen_messages(&self) -> bool {
        self.0.unanswered.has_seen_messages()
            || self.0.both.as_ref().is_some_and(|(a, b)| a.has_seen_messages() || b.has_seen_messages())
    }

    /// Holds where this predicate does without [skipping](View::skipping) any of these nodes.
    #[doc(hidden)]
    #[must_use]
    pub fn without_skipping(&self, nodes: Vec<Address>) -> Self {
        let inner = self.clone();
        Self::holds(self.name(), move |view| {
            let (outcome, skipped) = view.skipping(&nodes, |view| inner.check(view));
            outcome.is_ok() && skipped.is_empty()
        })
        .reading(self.histories().to_vec())
    }

    /// The same invariant, except that it holds while some node has an overdue [lease](crate::Context::set_lease).
    ///
    /// A paused node keeps its fields, such as `is_holder`, until it handles the expiry, although it cannot act on them. So an invariant
    /// of what nodes believe, such as "at most one holder", needs this. A violation that outlasts the expiry is still found.
    #[must_use]
    pub fn while_leases_hold(&self) -> Self {
        let inner = self.clone();
        Self::new(self.name(), move |view| match inner.check(view) {
            outcome if outcome.holds || !view.has_overdue_lease() => outcome,
            _ => Outcome::holds(),
        })
        .reading(self.histories().to_vec())
        .assuming(self.0.premises.clone())
    }

    /// Holds where this predicate fails.
    #[must_use]
    pub fn not(&self) -> Self {
        let inner = self.clone();
        Self::new(format!("¬({})", self.name()), move |view| {
            let outcome = inner.check(view);
            let reason = match (outcome.holds, outcome.reason.is_empty()) {
                (true, true) => format!("`{}` holds", inner.name()),
                _ => outcome.reason,
            };
            Outcome { holds: !outcome.holds, reason, blame: outcome.blame, progress: None }
        })
        .reading(self.histories().to_vec())
    }

    /// Holds where both hold. The other is not evaluated where this one fails.
    #[must_use]
    pub fn and(&self, other: &Self) -> Self {
        let both = Some((self.clone(), other.clone()));
        let (a, b) = (self.clone(), other.clone());
        let name = format!("({} ∧ {})", a.name(), b.name());
        let check = move |view: &View<'_>| {
            let first = a.explained(view);
            if first.holds { b.explained(view) } else { first }
        };
        let histories = [self.histories(), other.histories()].concat();
        Self(Arc::new(Named {
            both,
            histories,
            premises: [&self.0.premises[..], &other.0.premises].concat(),
            ..Named::<StateCheck>::new(name, Box::new(check), Parts::Whole)
        }))
    }

    /// The two predicates of which it is the conjunction.
    fn parts_of_and(&self) -> Option<&(Self, Self)> {
        self.0.both.as_ref()
    }

    /// Holds where at least one holds. The other is not evaluated where this one holds.
    #[must_use]
    pub fn or(&self, other: &Self) -> Self {
        let (a, b) = (self.clone(), other.clone());
        Self::new(format!("({} ∨ {})", a.name(), b.name()), move |view| {
            let mut first = a.explained(view);
            if first.holds {
                return first;
            }
            let second = b.explained(view);
            if second.holds {
                return second;
            }
            first.reason = format!("{}; {}", first.reason, second.reason);
            // One of them is enough, so the nearer one counts.
            if second.progress() > first.progress() {
                first.progress = second.progress;
            }
            first.blame.extend(second.blame);
            first
        })
        .reading([self.histories(), other.histories()].concat())
    }

    /// Holds where this one fails or the other holds. A check of such an invariant does not pass if this one never holds.
    #[must_use]
    pub fn implies(&self, other: &Self) -> Self {
        let premise = Arc::new(Premise::new(self.name()));
        let premises = [&[Arc::clone(&premise)], &other.0.premises[..]].concat();

        let inner = self.clone();
        let watched = Self::new(self.name(), move |view| {
            let outcome = inner.check(view);
            if outcome.holds {
                premise.note_that_it_holds();
            }
            outcome
        });

        let implication = watched.reading(self.histories().to_vec()).not().or(other);
        implication.named(format!("({} → {})", self.name(), other.name())).assuming(premises)
    }

    /// As [`check`](Self::check), with the predicate's name as the reason if a failure gives none.
    pub fn explained(&self, view: &View<'_>) -> Outcome {
        let mut outcome = self.check(view);
        if !outcome.holds && outcome.reason.is_empty() {
            outcome.reason = format!("`{}` does not hold", self.name());
        }
        outcome
    }
}

impl fmt::Debug for Predicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Predicate({})", self.name())
    }
}

/// A named property of a step: something that an event may not do, such as a leader that shortens its log.
///
/// Steps that change nothing are not checked.
#[derive(Clone)]
pub struct StepPredicate {
    named: Arc<Named<StepCheck>>,
    of_node: bool,
}

impl StepPredicate {
    /// A predicate that gives a reason when it fails.
    pub fn new(
        name: impl Into<String>,
        check: impl Fn(&Step<'_>) -> Outcome + Send + Sync + 'static,
    ) -> Self {
        Self { named: Arc::new(Named::new(name, Box::new(check), Parts::Whole)), of_node: false }
    }

    /// A property of the effect of an event on the `N` at which it happens: the node before, the node after, and the
    /// event. It holds where that node is not an `N`, or is not up before and after. A search checks it much faster
    /// than the same property of whole states.
    pub fn for_each<N: 'static>(
        name: impl Into<String>,
        check: impl Fn(Address, &N, &N, &Event) -> Outcome + Send + Sync + 'static,
    ) -> Self {
        let check = move |step: &Step<'_>| {
            let address = step.event.node();
            match (step.before.node::<N>(address), step.after.node::<N>(address)) {
                (Some(before), Some(after)) => check(address, before, after, step.event),
                _ => Outcome::holds(),
            }
        };
        Self { of_node: true, ..Self::new(name, check) }
    }

    /// Whether it reads only the event and the node at which it happens.
    pub fn is_of_node(&self) -> bool {
        self.of_node
    }

    /// Its name.
    pub fn name(&self) -> &str {
        &self.named.name
    }

    /// Evaluates it.
    pub fn check(&self, step: &Step<'_>) -> Outcome {
        let Named { check, unanswered, .. } = &*self.named;
        step.before.watching(unanswered, || step.after.watching(unanswered, || check(step)))
    }

    /// Whether it has asked a view for a type that none of these nodes has.
    #[doc(hidden)]
    pub fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        self.named.unanswered.is_foreign_to(nodes)
    }

    /// Describes those types.
    #[doc(hidden)]
    pub fn mismatches(&self, nodes: &[&dyn AnyNode]) -> Vec<String> {
        self.named.unanswered.mismatches(nodes)
    }

    /// Whether it has read the messages of a view.
    #[doc(hidden)]
    pub fn has_seen_messages(&self) -> bool {
        self.named.unanswered.has_seen_messages()
    }

    /// As [`check`](Self::check), with the predicate's name as the reason if a failure gives none.
    pub fn explained(&self, step: &Step<'_>) -> Outcome {
        let mut outcome = self.check(step);
        if !outcome.holds && outcome.reason.is_empty() {
            outcome.reason = format!("`{}` does not hold", self.name());
        }
        outcome
    }
}

impl fmt::Debug for StepPredicate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StepPredicate({})", self.name())
    }
}
