//! The events at which to look for the bug: the first that broke a rule, else those that the failure points to.

mod stall;

use std::collections::BTreeSet;

use super::Model;
use crate::file::{Happening, MessageId, WrongStep};
use crate::values::Entry;

/// The largest number of events of a counterexample that is taken to have no needless ones.
const SHORT: usize = 60;

/// The reason for looking at an event. Events are given by their [numbers](Model::number).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Culprit {
    /// The event broke an explaining rule.
    Rule(WrongStep),
    /// No rule was broken, and the failure showed in this event.
    Last(usize),
    /// No rule was broken, and the failure showed when a client got the message that this event sent.
    Reply(usize),
    /// No rule was broken, and progress has stopped.
    Stalled(Vec<Stall>),
}

/// A message that may be why progress has stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stall {
    /// The message.
    pub message: MessageId,
    /// The event that sent it last; `None` if that was before the first step.
    pub sent: Option<usize>,
    /// The event in which it arrived without effect; `None` if it never arrived.
    pub ignored: Option<usize>,
}

impl Model {
    /// The reason to look at some events first; `None` if the trace shows no failure, or none that an event is to blame for.
    pub fn culprit(&self) -> Option<Culprit> {
        let (file, last) = (self.file(), self.first_violation());
        if !self.is_failure()
            || self.step(self.len()).is_some_and(|step| step.fault.is_some()) && file.wrong_step().is_none()
        {
            return None;
        }
        if let Some(wrong) = file.wrong_step() {
            return Some(Culprit::Rule(wrong));
        }
        if file.verdict.round > 0 || matches!(file.verdict.kind.as_str(), "livelock" | "stuck" | "goal-lost")
        {
            return Some(Culprit::Stalled(self.stalls()));
        }
        if file.verdict.is_absence() || last == 0 {
            return None;
        }
        let at_client = self.acting(last).is_some_and(|node| self.is_client(node));
        Some(match self.sender_of(self.number(last)).filter(|_| at_client) {
            Some(sender) => Culprit::Reply(sender),
            None => Culprit::Last(self.number(last)),
        })
    }

    /// The numbers of the events whose code is most suspect, the likeliest first.
    pub fn suspect_events(&self) -> Vec<usize> {
        let last = self.number(self.first_violation());
        let mut events = match self.culprit() {
            None => Vec::new(),
            Some(Culprit::Rule(wrong)) => [wrong.event].into_iter().chain(wrong.sender).collect(),
            Some(Culprit::Last(event)) => [event].into_iter().chain(self.sender_of(event)).collect(),
            Some(Culprit::Reply(sender)) => vec![sender, last],
            Some(Culprit::Stalled(stalls)) => {
                // A lost message is the network's doing; the bug is in the timer handler that does not send it again.
                let retry = |stall: &Stall| {
                    let sender = self.file().node(&self.message(stall.message).from);
                    let is_timer =
                        |step: &usize| self.step(*step).is_some_and(|step| step.event.timer().is_some());
                    let mut steps = (1..=self.len()).rev().filter(|step| self.acting(*step) == sender);
                    let sending = steps
                        .clone()
                        .filter(is_timer)
                        .find(|step| !self.file().steps[step - 1].sent.is_empty());
                    sending.or_else(|| steps.find(is_timer)).map(|step| self.number(step))
                };
                let of = |stall: &Stall| [stall.ignored.or_else(|| retry(stall)), stall.sent];
                stalls.iter().flat_map(of).flatten().chain([last]).collect()
            }
        };
        // A short counterexample has a restart only because the failure needs it: the node may have lost something.
        let restart = events
            .first()
            .filter(|_| last <= SHORT)
            .and_then(|first| (1..*first).rfind(|it| self.is_restart(*it)));
        events.extend(restart);
        let mut known = BTreeSet::new();
        events.retain(|event| *event > 0 && known.insert(*event));
        events
    }

    /// Whether the event of a number is a restart.
    pub(crate) fn is_restart(&self, number: usize) -> bool {
        matches!(self.file().events().nth(number.wrapping_sub(1)), Some(Happening::Restart { .. }))
    }

    /// The step at which viewers open: the first wrong one if the trace has its effects, else the violation.
    pub fn opening_step(&self) -> usize {
        let wrong = self.file().wrong_step().map(|wrong| self.step_called(wrong.event));
        wrong.filter(|step| *step > 0).unwrap_or_else(|| self.first_violation())
    }

    /// Whether a node is a client that the test drives.
    pub fn is_client(&self, node: usize) -> bool {
        let fields = self.pool().entry(self.state(node, 0).fields);
        matches!(fields, Some(Entry::Record(name, _)) if name == "ClientWorker" || name == "InteractiveClient")
    }

    /// The event that first sent the message of an event, if the trace has its effects.
    fn sender_of(&self, number: usize) -> Option<usize> {
        let message = self.step(self.step_called(number))?.event.message()?;
        self.first_sent[message as usize].filter(|step| *step > 0).map(|step| self.number(step))
    }
}
