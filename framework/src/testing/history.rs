//! History variables: what a specification remembers of an execution, beside the state of the system.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use crate::address::Address;
use crate::encoding::{decode, encode};
use crate::linearizability::monitor::Monitor;
use crate::model::{AnyNode, Event, Local, Stimulus, Transition};
use crate::node::Data;
use crate::order;
use crate::testing::asked::{Asked, Question, Type};
use crate::testing::predicate::{Outcome, Predicate};
use crate::testing::view::View;

type Fold<H> = dyn Fn(&mut H, &Observed<'_>) + Send + Sync;
type Check<H> = dyn Fn(&H, &View<'_>) -> Outcome + Send + Sync;

/// A value that every event of an execution is folded into. Invariants and liveness properties read it, and nodes cannot. It survives crashes.
///
/// It is part of the states of a search, so keep it small and bounded: a set of facts, not a count of deliveries.
///
/// ```
/// use std::collections::BTreeSet;
/// use framework::testing::HistoryVariable;
///
/// # #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
/// struct Learner { decided: Option<u8> }
///
/// let decisions = HistoryVariable::new(BTreeSet::<u8>::new(), |decisions, step| {
///     decisions.extend(step.after::<Learner>().and_then(|learner| learner.decided));
/// });
/// let monitor = decisions.invariant("one value is ever decided", |decisions, _| (decisions.len() <= 1).into());
/// ```
#[derive(Clone)]
pub struct HistoryVariable<H> {
    initial: H,
    fold: Arc<Fold<H>>,
    asked: Arc<Asked>,
}

impl<H: Data> HistoryVariable<H> {
    /// A variable with its value in the initial state, after every `init`. `fold` must be a pure function.
    pub fn new(initial: H, fold: impl Fn(&mut H, &Observed<'_>) + Send + Sync + 'static) -> Self {
        Self { initial, fold: Arc::new(fold), asked: Arc::default() }
    }

    /// A monitor that checks a property of the variable and the system in every state.
    pub fn invariant(
        &self,
        name: impl Into<String>,
        check: impl Fn(&H, &View<'_>) -> Outcome + Send + Sync + 'static,
    ) -> Monitor {
        Monitor::of_history(name.into(), Arc::new(Checked::new(self, Box::new(check))))
    }

    /// A property of the variable and the system, for leads-to and "eventually always". Anywhere else it panics; for a property of
    /// every state, use [`invariant`](Self::invariant).
    pub fn predicate(
        &self,
        name: impl Into<String>,
        check: impl Fn(&H, &View<'_>) -> Outcome + Send + Sync + 'static,
    ) -> Predicate {
        let name = name.into();
        let monitor = self.invariant(name.clone(), |_, _| Outcome::holds());
        let checked = Checked::new(self, Box::new(check));
        let predicate = Predicate::new(name, move |view| {
            let value = view.history_variable(checked.id()).expect(
                "only leads-to and \"eventually always\" can read a history variable through a predicate",
            );
            checked.check(&value, view).expect("a search keeps only values that it can decode")
        });
        predicate.reading(vec![Arc::new(monitor)])
    }
}

impl Predicate {
    /// A monitor for each [history variable](HistoryVariable::predicate) that it reads.
    #[doc(hidden)]
    pub fn history_monitors(&self) -> impl Iterator<Item = &Monitor> {
        self.histories().iter().filter_map(|monitor| monitor.downcast_ref())
    }
}

impl<H: fmt::Debug> fmt::Debug for HistoryVariable<H> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HistoryVariable").field("initial", &self.initial).finish_non_exhaustive()
    }
}

/// One event, as a [`HistoryVariable`] sees it. A handler that [chooses](crate::Context::choose) is seen once, when it completes.
#[derive(Debug)]
pub struct Observed<'a> {
    before: &'a Local,
    event: &'a Event,
    after: &'a Local,
    asked: &'a Asked,
}

impl<'a> Observed<'a> {
    /// The node at which it happens.
    pub fn node(&self) -> Address {
        self.event.node()
    }

    /// The node before, if it is an `N` and was up.
    pub fn before<N: Any>(&self) -> Option<&'a N> {
        self.asked.note(Question::Node(Type::of::<N>()));
        let is_starting = self.input() == Some(Stimulus::Restart)
            || matches!(self.before.suspended(), Some(Stimulus::Init | Stimulus::Restart));
        self.before.node.of_type().filter(|_| self.before.up && !is_starting)
    }

    /// The node afterwards, if it is an `N` and is up.
    pub fn after<N: Any>(&self) -> Option<&'a N> {
        self.asked.note(Question::Node(Type::of::<N>()));
        self.after.node.of_type().filter(|_| self.after.up)
    }

    /// The sender and the message, if a message arrived.
    pub fn received<M: Data>(&self) -> Option<(Address, &'a M)> {
        self.asked.note(Question::Message(Type::of::<M>()));
        let Stimulus::Message { from, message } = self.input()? else { return None };
        Some((from, message.get()?))
    }

    /// The timer that fired, or the action that was performed.
    pub fn fired<T: Data>(&self) -> Option<&'a T> {
        self.asked.note(Question::Timer(Type::of::<T>()));
        match self.input()? {
            Stimulus::Timer(pending) => pending.timer.get(),
            Stimulus::Action(value) => value.get(),
            _ => None,
        }
    }

    /// The messages that the handler sent, with their receivers. This runs the handler again.
    pub fn sent<M: Data>(&self) -> Vec<(Address, M)> {
        self.asked.note(Question::Message(Type::of::<M>()));
        let sent = self.before.clone().apply(self.node(), self.event.transition()).unwrap_or_default().sent;
        sent.into_iter().filter_map(|(to, message)| Some((to, message.get::<M>()?.clone()))).collect()
    }

    /// Whether the node crashed, between handlers or in this one.
    pub fn crashed(&self) -> bool {
        !self.after.up
    }

    /// Whether the node restarted.
    pub fn restarted(&self) -> bool {
        // A crash in `init` is encoded as an interrupted restart of a node that is up.
        let is_init = self.before.up && self.event.transition().input() == Some(Stimulus::Restart);
        self.input() == Some(Stimulus::Restart) && !is_init
    }

    fn input(&self) -> Option<Stimulus<'a>> {
        match self.event.transition().input()? {
            Stimulus::Choice(_) => Transition::from(self.before.suspended()?).input(),
            input => Some(input),
        }
    }
}

/// A [`HistoryVariable`] with one invariant, as an engine uses it: on the bytes of the value. An error says why there are none.
#[doc(hidden)]
pub trait AnyHistory: Send + Sync {
    /// The initial value.
    fn initial(&self) -> Result<Vec<u8>, String>;
    /// The value after a step of a node.
    fn step(&self, value: &[u8], step: (&Local, &Event, &Local)) -> Result<Vec<u8>, String>;
    /// The outcome of the invariant.
    fn check(&self, value: &[u8], view: &View<'_>) -> Result<Outcome, String>;
    /// A number that all uses of one variable share.
    fn id(&self) -> usize {
        std::ptr::from_ref(self).addr()
    }
    /// Whether the fold has asked for a type of message or timer that these nodes do not use, or only for other types of nodes; or
    /// the invariant for any type that they lack.
    fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        let _ = nodes;
        false
    }
    /// Describes the types that the fold or the invariant has asked for, and that these nodes lack.
    fn mismatches(&self, _nodes: &[&dyn AnyNode]) -> Vec<String> {
        Vec::new()
    }
    /// Whether the invariant has read the messages of a view.
    fn has_seen_messages(&self) -> bool {
        false
    }
}

struct Checked<H> {
    variable: HistoryVariable<H>,
    check: Box<Check<H>>,
    /// The questions of `check` that had no answer.
    unanswered: Asked,
}

impl<H: Clone> Checked<H> {
    fn new(variable: &HistoryVariable<H>, check: Box<Check<H>>) -> Self {
        Self { variable: variable.clone(), check, unanswered: Asked::default() }
    }
}

impl<H: Data> AnyHistory for Checked<H> {
    fn initial(&self) -> Result<Vec<u8>, String> {
        bytes_of(&self.variable.initial)
    }

    fn step(
        &self,
        value: &[u8],
        (before, event, after): (&Local, &Event, &Local),
    ) -> Result<Vec<u8>, String> {
        let is_init = after.up && matches!(before.suspended(), Some(Stimulus::Init));
        if after.is_choosing() || is_init {
            return Ok(value.to_vec());
        }
        let mut value = decode(value).map_err(|error| error.to_string())?;
        (self.variable.fold)(&mut value, &Observed { before, event, after, asked: &self.variable.asked });
        bytes_of(&value)
    }

    fn check(&self, value: &[u8], view: &View<'_>) -> Result<Outcome, String> {
        let value: H = decode(value).map_err(|error| error.to_string())?;
        let outcome = view.watching(&self.unanswered, || (self.check)(&value, view));
        let is_bare = !outcome.is_ok() && outcome.reason().is_empty();
        Ok(if is_bare { outcome.because(format!("the history is {value:?}")) } else { outcome })
    }

    fn id(&self) -> usize {
        Arc::as_ptr(&self.variable.asked).addr()
    }

    fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        let has_answer = |question: &Question| question.fits_any(nodes);
        let (of_nodes, of_events): (Vec<_>, Vec<_>) =
            self.variable.asked.questions().into_iter().partition(|it| matches!(it, Question::Node(_)));
        // A system may have no node of some role, but all its nodes have the same messages and timers.
        !of_events.iter().all(has_answer)
            || !of_nodes.is_empty() && !of_nodes.iter().any(has_answer)
            || self.unanswered.is_foreign_to(nodes)
    }

    fn mismatches(&self, nodes: &[&dyn AnyNode]) -> Vec<String> {
        [self.variable.asked.mismatches(nodes), self.unanswered.mismatches(nodes)].concat()
    }

    fn has_seen_messages(&self) -> bool {
        self.unanswered.has_seen_messages()
    }
}

/// Encodes a value. Only its bytes are kept, so one that they do not restore is an error.
fn bytes_of<H: Data>(value: &H) -> Result<Vec<u8>, String> {
    let bytes = encode(value).map_err(|error| error.to_string())?;
    let restored: H = decode(&bytes).map_err(|error| error.to_string())?;
    let before = format!("{value:?}");
    let after = format!("{restored:?}");
    if before == after {
        return Ok(bytes);
    }

    let advice = if sorted(&before) == sorted(&after) {
        "its order changes, so use a `BTreeSet` or a `BTreeMap` instead of a hash table"
    } else {
        "remove `serde(skip)` and the like"
    };
    Err(format!("the history {before} is {after} after serialization; {advice}"))
}

fn sorted(text: &str) -> Vec<u8> {
    let mut bytes = text.as_bytes().to_vec();
    order::sort(&mut bytes);
    bytes
}
