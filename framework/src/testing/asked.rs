//! The questions that a property has asked. A question about a wrong type has an empty answer, so only this record shows the mistake.

use std::any::TypeId;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{PoisonError, RwLock};

use crate::model::AnyNode;
use crate::testing::workload::NextCommand;

/// A type, with the role in which it was asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Question {
    Node(TypeId),
    Message(TypeId),
    Timer(TypeId),
    Response(TypeId),
}

impl Question {
    /// Whether a node has the type in that role.
    pub(crate) fn fits(self, node: &dyn AnyNode) -> bool {
        match self {
            Self::Node(id) => node.as_any().type_id() == id,
            Self::Message(id) => node.speaks()[0].0 == id,
            Self::Timer(id) => node.speaks()[1].0 == id || id == TypeId::of::<NextCommand>(),
            Self::Response(id) => node.as_worker().is_some_and(|worker| worker.types()[1].0 == id),
        }
    }

    pub(crate) fn fits_any(self, nodes: &[&dyn AnyNode]) -> bool {
        nodes.iter().any(|node| self.fits(*node))
    }
}

/// The questions of a property so far, in all systems in which it was used.
#[derive(Debug, Default)]
pub(crate) struct Asked {
    questions: RwLock<Vec<Question>>,
    messages: AtomicBool,
}

impl Asked {
    pub(crate) fn note(&self, question: Question) {
        if !self.questions.read().unwrap_or_else(PoisonError::into_inner).contains(&question) {
            self.questions.write().unwrap_or_else(PoisonError::into_inner).push(question);
        }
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

    /// Whether one of them is about a type that none of these nodes has.
    pub(crate) fn is_foreign_to(&self, nodes: &[&dyn AnyNode]) -> bool {
        self.questions().iter().any(|question| !question.fits_any(nodes))
    }
}
