//! History variables: what a specification remembers of an execution, beside the state of the system.

use std::any::{Any, TypeId};
use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};

use crate::address::Address;
use crate::encoding::{decode, encode};
use crate::linearizability::monitor::Monitor;
use crate::model::{AnyNode, Event, Input, Local, Stimulus, Transition};
use crate::node::Data;
use crate::testing::predicate::{Outcome, Predicate};
use crate::testing::view::View;
use crate::testing::workload::NextCommand;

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
        Monitor::of_history(name.into(), Arc::new(Checked { variable: self.clone(), check: Box::new(check) }))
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
        let checked = Checked { variable: self.clone(), check: Box::new(check) };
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

/// A type that a fold has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Question {
    Node(TypeId),
    Message(TypeId),
    Timer(TypeId),
}

/// All questions of a fold so far. One about a wrong type has an empty answer, so only this list shows the mistake.
#[derive(Debug, Default)]
struct Asked(RwLock<Vec<Question>>);

impl Asked {
    fn note(&self, question: Question) {
        if !self.0.read().unwrap_or_else(PoisonError::into_inner).contains(&question) {
            self.0.write().unwrap_or_else(PoisonError::into_inner).push(question);
        }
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
        self.asked.note(Question::Node(TypeId::of::<N>()));
        self.before.node.as_any().downcast_ref().filter(|_| self.before.up && !self.restarted())
    }

    /// The node afterwards, if it is an `N` and is up.
    pub fn after<N: Any>(&self) -> Option<&'a N> {
        self.asked.note(Question::Node(TypeId::of::<N>()));
        self.after.node.as_any().downcast_ref().filter(|_| self.after.up)
    }

    /// The sender and the message, if a message arrived.
    pub fn received<M: Data>(&self) -> Option<(Address, &'a M)> {
        self.asked.note(Question::Message(TypeId::of::<M>()));
        let Input::Message { from, message } = self.input()? else { return None };
        Some((from, message.get()?))
    }

    /// The timer that fired, or the action that was performed.
    pub fn fired<T: Data>(&self) -> Option<&'a T> {
        self.asked.note(Question::Timer(TypeId::of::<T>()));
        match self.input()? {
            Input::Timer(pending) => pending.timer.get(),
            Input::Action(value) => value.get(),
            _ => None,
        }
    }

    /// The messages that the handler sent, with their receivers. This runs the handler again.
    pub fn sent<M: Data>(&self) -> Vec<(Address, M)> {
        self.asked.note(Question::Message(TypeId::of::<M>()));
        let sent = self.before.clone().apply(self.node(), self.event.transition()).unwrap_or_default().sent;
        sent.into_iter().filter_map(|(to, message)| Some((to, message.get::<M>()?.clone()))).collect()
    }

    /// Whether the node crashed, between handlers or in this one.
    pub fn crashed(&self) -> bool {
        !self.after.up
    }

    /// Whether the node restarted.
    pub fn restarted(&self) -> bool {
        self.input() == Some(Input::Restart)
    }

    fn input(&self) -> Option<Input<'a>> {
        match self.event.transition().input()? {
            Input::Choice(_) => Transition::from(self.before.suspended()?).input(),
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
    /// Whether the fold has asked for a type of message or timer that these nodes do not use, or only for other types of nodes.
    fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        let _ = nodes;
        false
    }
}

struct Checked<H> {
    variable: HistoryVariable<H>,
    check: Box<Check<H>>,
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
        let outcome = (self.check)(&value, view);
        let is_bare = !outcome.is_ok() && outcome.reason().is_empty();
        Ok(if is_bare { outcome.because(format!("the history is {value:?}")) } else { outcome })
    }

    fn id(&self) -> usize {
        Arc::as_ptr(&self.variable.asked).addr()
    }

    fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        let has_answer = |question: &&Question| {
            nodes.iter().any(|node| match **question {
                Question::Node(id) => node.as_any().type_id() == id,
                Question::Message(id) => node.speaks()[0].0 == id,
                Question::Timer(id) => node.speaks()[1].0 == id || id == TypeId::of::<NextCommand>(),
            })
        };
        let asked = self.variable.asked.0.read().unwrap_or_else(PoisonError::into_inner);
        let (of_nodes, of_events): (Vec<_>, Vec<_>) =
            asked.iter().partition(|it| matches!(it, Question::Node(_)));
        // A system may have no node of some role, but all its nodes have the same messages and timers.
        !of_events.iter().all(has_answer) || !of_nodes.is_empty() && !of_nodes.iter().any(has_answer)
    }
}

/// Encodes a value. Only its bytes are kept, so one that they do not restore is an error.
fn bytes_of<H: Data>(value: &H) -> Result<Vec<u8>, String> {
    let bytes = encode(value).map_err(|error| error.to_string())?;
    let restored: H = decode(&bytes).map_err(|error| error.to_string())?;
    if format!("{restored:?}") == format!("{value:?}") {
        Ok(bytes)
    } else {
        Err(format!(
            "the history {value:?} is {restored:?} after serialization; remove `serde(skip)` and the like"
        ))
    }
}
