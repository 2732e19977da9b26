//! The events that are possible at a step, with the labels by which a person chooses one.

use trace::file::{Happening, MessageId, Timer};
use trace::model::{Model, pending};

use super::Session;

/// A possible event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Choice {
    /// `m2` for a message, `t1` for a timer.
    pub label: String,
    /// The reason why it cannot happen now.
    pub blocked: Option<String>,
    what: What,
    /// The step that sent the message or set the timer.
    pub(crate) since: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum What {
    Message(MessageId),
    /// Of a node, the timer at a place of its queue.
    Timer(usize, usize, Timer),
}

impl Choice {
    /// The message, if it is one.
    pub(crate) fn message(&self) -> Option<MessageId> {
        match self.what {
            What::Message(id) => Some(id),
            What::Timer(..) => None,
        }
    }

    /// Whether it is this timer of a node.
    pub(crate) fn is_timer(&self, node: usize, place: usize) -> bool {
        matches!(self.what, What::Timer(of, at, _) if (of, at) == (node, place))
    }

    /// The event.
    pub(super) fn event(&self, model: &Model) -> Happening {
        match &self.what {
            What::Message(message) => Happening::Deliver { message: *message },
            What::Timer(node, _, timer) => {
                Happening::Timer { node: model.address(*node).to_owned(), timer: timer.clone() }
            }
        }
    }
}

impl Session {
    /// Whether events have labels by which a person can choose them.
    pub(crate) fn has_labels(&self) -> bool {
        self.is_live() || self.can_go_live()
    }

    /// Whether only the settings of the search block an event, and a person may choose it anyway.
    pub(crate) fn would_cross(&self, choice: &Choice) -> bool {
        let off = pending::switched_off(&self.model, &choice.event(&self.model), self.step());
        self.may_cross() && off.is_some() && choice.blocked == off
    }

    /// The node at which something pending would happen, by its label.
    pub(crate) fn node_of_choice(&self, label: &str) -> Option<String> {
        let choice = self.choices().into_iter().find(|choice| choice.label == label)?;
        Some(self.model.file().node_of(&choice.event(&self.model)).to_owned())
    }

    /// The possible events: the messages to every node in the order of the lanes, then the timers. Messages that have
    /// arrived are among them only if those are shown, lost ones never.
    pub(crate) fn choices(&self) -> Vec<Choice> {
        let (model, step) = (&self.model, self.step());
        let mut choices = Vec::new();
        for node in model.lanes() {
            for message in pending::messages(model, *node, step) {
                if message.arrived.is_empty() || self.display.delivered {
                    let label = format!("m{}", choices.len() + 1);
                    choices.push(Choice {
                        label,
                        blocked: message.blocked,
                        what: What::Message(message.id),
                        since: message.sent,
                    });
                }
            }
        }
        let messages = choices.len();
        for node in model.lanes() {
            for (place, timer) in pending::timers(model, *node, step).into_iter().enumerate() {
                let label = format!("t{}", choices.len() - messages + 1);
                let what = What::Timer(*node, place, timer.timer.clone());
                choices.push(Choice { label, blocked: timer.blocked, what, since: timer.set });
            }
        }
        choices
    }
}
