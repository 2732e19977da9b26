//! The one sentence about an event, for reports, the viewer and exports.

use std::fmt::Display;

use super::Model;
use crate::file::{CrashPoint, Happening, Timer};
use crate::values::ValueId;

/// The words around the message or timer of an event. Each reader writes that value in the room that it has.
pub(crate) struct Sentence {
    pub(crate) start: String,
    pub(crate) value: Option<ValueId>,
    pub(crate) end: String,
}

impl Sentence {
    /// The sentence about an event of a trace. `again` is the remark about a duplicate, or empty.
    pub(crate) fn of(model: &Model, event: &Happening, again: &str) -> Self {
        match event {
            Happening::Deliver { message } => {
                let message = model.message(*message);
                Self::received(message.value, &message.from, &message.to).followed_by(again)
            }
            Happening::Timer { node, timer } => Self::fired(timer, node),
            Happening::Crash { node, during: None } => Self::plain(format!("{node} crashes")),
            Happening::Crash { during: Some(during), .. } => {
                Self::of(model, &during.event, again).followed_by(&interruption(during.before))
            }
            Happening::Restart { node } => Self::plain(format!("{node} {}", model.file().restarts_in(event))),
        }
    }

    pub(crate) fn plain(text: String) -> Self {
        Self { start: text, value: None, end: String::new() }
    }

    pub(crate) fn received(message: ValueId, from: &dyn Display, to: &dyn Display) -> Self {
        Self { start: format!("{to} receives "), value: Some(message), end: format!(" from {from}") }
    }

    pub(crate) fn fired(timer: &Timer, node: &dyn Display) -> Self {
        if timer.is_invocation() {
            return Self::plain(format!("{node} invokes its next command"));
        }
        let (start, end) = timer.verbs();
        Self { start: format!("{node}{start}"), value: Some(timer.value), end: end.to_owned() }
    }

    pub(crate) fn followed_by(mut self, end: &str) -> Self {
        self.end += end;
        self
    }

    /// The text, in which `write` gives the words for the message or timer.
    pub(crate) fn text(&self, write: impl FnOnce(ValueId) -> String) -> String {
        format!("{}{}{}", self.start, self.value.map(write).unwrap_or_default(), self.end)
    }
}

/// The end of a sentence about a node that crashes in a handler.
pub(crate) fn interruption(before: CrashPoint) -> String {
    match before {
        CrashPoint::Persist(0) => ", and crashes before it persists".to_owned(),
        CrashPoint::Persist(calls) => {
            format!(", and crashes before `persist` number {}", u64::from(calls) + 1)
        }
        CrashPoint::Send(0) => ", and crashes before it sends".to_owned(),
        CrashPoint::Send(1) => ", and crashes after it has sent 1 message".to_owned(),
        CrashPoint::Send(sent) => format!(", and crashes after it has sent {sent} messages"),
    }
}
