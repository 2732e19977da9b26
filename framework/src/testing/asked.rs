//! The questions that a property has asked. A question about a wrong type has an empty answer, so only this record shows the mistake.

use std::any::TypeId;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{PoisonError, RwLock};

use crate::address::Address;
use crate::encoding::short_type_name;
use crate::model::AnyNode;
use crate::testing::workload::NextCommand;

/// A type with its name, which only a report computes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Type {
    id: TypeId,
    name: fn() -> &'static str,
}

impl Type {
    pub(crate) fn of<T: 'static>() -> Self {
        Self { id: TypeId::of::<T>(), name: short_type_name::<T> }
    }
}

impl PartialEq for Type {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

/// A type, with the role in which it was asked for.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Question {
    Node(Type),
    Message(Type),
    Timer(Type),
    Response(Type),
}

impl Question {
    /// Whether a node has the type in that role.
    pub(crate) fn fits(self, node: &dyn AnyNode) -> bool {
        match self {
            Self::Node(Type { id, .. }) => node.as_added().type_id() == id || node.as_any().type_id() == id,
            Self::Message(Type { id, .. }) => node.speaks()[0].0 == id,
            Self::Timer(Type { id, .. }) => node.speaks()[1].0 == id || id == TypeId::of::<NextCommand>(),
            Self::Response(Type { id, .. }) => {
                node.as_worker().is_some_and(|worker| worker.types()[1].0 == id)
            }
        }
    }

    pub(crate) fn fits_any(self, nodes: &[&dyn AnyNode]) -> bool {
        nodes.iter().any(|node| self.fits(*node))
    }

    /// Describes a question that fits none of these nodes.
    pub(crate) fn mismatch(self, nodes: &[&dyn AnyNode]) -> String {
        let spoken = |role: usize| nodes.first().map(|node| node.speaks()[role].1);
        let (role, asked, actual) = match self {
            Self::Node(asked) => ("nodes", asked, None),
            Self::Message(asked) => ("messages", asked, spoken(0)),
            Self::Timer(asked) => ("timers", asked, spoken(1)),
            Self::Response(asked) => ("responses", asked, None),
        };

        let asked = (asked.name)();
        match actual {
            Some(actual) => {
                format!("{role} of type `{asked}`, but this system's {role} have the type `{actual}`")
            }
            None => format!("{role} of type `{asked}`, but this system has none"),
        }
    }
}

/// The questions of a property so far, in all systems in which it was used.
#[derive(Debug, Default)]
pub(crate) struct Asked {
    questions: RwLock<Vec<Question>>,
    messages: AtomicBool,
    /// The addresses that it has asked for a type of node which they do not have.
    misplaced: RwLock<Vec<(Address, Type)>>,
    /// The nodes that it has read, as bits.
    read: AtomicU64,
}

impl Asked {
    pub(crate) fn note(&self, question: Question) {
        if !self.questions.read().unwrap_or_else(PoisonError::into_inner).contains(&question) {
            self.questions.write().unwrap_or_else(PoisonError::into_inner).push(question);
        }
    }

    pub(crate) fn note_reads(&self, nodes: u64) {
        if nodes & !self.read.load(Ordering::Relaxed) != 0 {
            self.read.fetch_or(nodes, Ordering::Relaxed);
        }
    }

    pub(crate) fn note_misplaced(&self, question: (Address, Type)) {
        if !self.misplaced.read().unwrap_or_else(PoisonError::into_inner).contains(&question) {
            self.misplaced.write().unwrap_or_else(PoisonError::into_inner).push(question);
        }
    }

    /// Whether it has read one of these nodes that has a type. Nodes without a bit count as read.
    pub(crate) fn has_found<'a>(&self, asked: Type, nodes: impl Iterator<Item = &'a dyn AnyNode>) -> bool {
        let read = self.read.load(Ordering::Relaxed);
        let is_read = |i: usize| i >= 64 || read >> i & 1 == 1;
        nodes.enumerate().any(|(i, node)| is_read(i) && Question::Node(asked).fits(node))
    }

    /// Describes the types that some of these nodes have, and that it has sought only at other addresses.
    fn misplacements(&self, nodes: &[&dyn AnyNode]) -> Vec<String> {
        let mut all = self.misplaced.read().unwrap_or_else(PoisonError::into_inner).clone();
        all.retain(|(_, asked)| {
            Question::Node(*asked).fits_any(nodes) && !self.has_found(*asked, nodes.iter().copied())
        });

        let describe = |(address, asked): (Address, Type)| {
            format!("a node of type `{}` at `{address}`, which has another type", (asked.name)())
        };
        all.into_iter().map(describe).collect()
    }

    /// Notes that it has looked at messages that need not have arrived.
    pub(crate) fn note_messages(&self) {
        // A store would take the cache line from the other threads.
        if !self.has_seen_messages() {
            self.messages.store(true, Ordering::Relaxed);
        }
    }

    pub(crate) fn has_seen_messages(&self) -> bool {
        self.messages.load(Ordering::Relaxed)
    }

    pub(crate) fn questions(&self) -> Vec<Question> {
        self.questions.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether one of them is about a type that none of these nodes has, or that it has sought only where it is not.
    pub(crate) fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        self.questions().iter().any(|question| !question.fits_any(nodes))
            || !self.misplacements(nodes).is_empty()
    }

    /// Describes those questions.
    pub(crate) fn mismatches(&self, nodes: &[&dyn AnyNode]) -> Vec<String> {
        let unfit = self.questions().into_iter().filter(|question| !question.fits_any(nodes));
        unfit.map(|question| question.mismatch(nodes)).chain(self.misplacements(nodes)).collect()
    }
}
