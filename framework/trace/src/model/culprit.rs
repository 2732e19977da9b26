//! The events at which to look for the bug: the first that broke a rule, else those that the failure points to.

use std::collections::BTreeSet;

use super::Model;
use crate::file::{Happening, MessageId, WrongStep};
use crate::values::Entry;

/// The largest number of lost messages that are named, and of ignored ones.
const MESSAGES_MAX: usize = 2;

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
    /// The event in which it arrived and changed nothing; `None` if it never arrived.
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
        let mut known = BTreeSet::new();
        events.retain(|event| *event > 0 && known.insert(*event));
        events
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

    /// The messages that never arrived and whose kind no longer travels on their link, the latest first; then those that arrive in
    /// the cycle without any effect. Nodes that take no part in the cycle are partitioned away, so messages to them do not count.
    fn stalls(&self) -> Vec<Stall> {
        let file = self.file();
        let round = if file.verdict.round == 0 { self.len() } else { file.verdict.round.min(self.len()) };
        let cycle = self.len() - round + 1..=self.len();
        let active: BTreeSet<usize> = cycle.clone().filter_map(|step| self.acting(step)).collect();
        let is_active = |address: &str| file.node(address).is_some_and(|node| active.contains(&node));
        let link = |id: MessageId| {
            let message = self.message(id);
            (&message.from, &message.to, &message.kind)
        };
        // `ignored` is the step in which the message arrived.
        let stall = |message, ignored: Option<usize>| {
            let before = &file.steps[..ignored.map_or(file.steps.len(), |step| step - 1)];
            let sent = before.iter().rposition(|step| step.sent.contains(&message));
            Stall {
                message,
                sent: sent.map(|at| self.number(at + 1)),
                ignored: ignored.map(|step| self.number(step)),
            }
        };
        let arrived: BTreeSet<MessageId> = file.events().filter_map(Happening::message).collect();
        let repeating = file.steps.iter().skip(self.len() - file.verdict.round.min(self.len()));
        let mut known: BTreeSet<_> = repeating.filter_map(|step| step.event.message()).map(link).collect();
        let sent = file.start.network.iter().chain(file.steps.iter().flat_map(|step| &step.sent));
        let lost = sent.rev().copied().filter(|id| {
            let (from, to, _) = link(*id);
            !arrived.contains(id) && is_active(from) && is_active(to) && known.insert(link(*id))
        });
        let mut stalls: Vec<Stall> = lost.take(MESSAGES_MAX).map(|id| stall(id, None)).collect();
        let mut known = BTreeSet::new();
        let mut ignored: Vec<(bool, Stall)> = Vec::new();
        for step in cycle.filter(|_| file.verdict.round > 0) {
            let (Some(node), Some(taken)) = (self.acting(step), self.step(step)) else { continue };
            let Some(id) = taken.event.message() else { continue };
            let is_idle =
                taken.sent.is_empty() && self.state(node, step - 1).fields == self.state(node, step).fields;
            if is_idle && known.insert(&self.message(id).kind) {
                // Followers rightly ignore the requests of clients.
                let of_client = file.node(&self.message(id).from).is_some_and(|node| self.is_client(node));
                ignored.push((of_client, stall(id, Some(step))));
            }
        }
        ignored.sort_by_key(|(of_client, _)| *of_client);
        stalls.extend(ignored.into_iter().take(MESSAGES_MAX).map(|(_, stall)| stall));
        stalls
    }
}
