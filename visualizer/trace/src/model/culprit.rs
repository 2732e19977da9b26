//! The events at which to look for the bug: the first that broke a rule, else those that the failure points to.

mod chain;
mod stall;

use std::collections::BTreeSet;

use framework::testing::predicate::Unmet;
use host::formulas::in_words;

use super::Model;
use super::why::Blamed;
use crate::file::{Happening, MessageId, Step, Timer, TraceFile, Truth, VerdictKind, WrongStep};
use crate::values::{Entry, ValueId};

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
    /// The event since which it arrives without an answer, or in which it ends a chain; `None` if it never arrived.
    pub ignored: Option<usize>,
    /// The waiting client, if this is as far as its command got.
    pub waiting: Option<usize>,
}

/// Whether a trace has fewer events than its run.
pub(super) fn goes_on(file: &TraceFile) -> bool {
    file.is_of_run() && file.search.found_len > file.event_count()
}

impl Model {
    /// The reason to look at some events first; `None` if the trace shows no failure, or none that an event is to blame for.
    pub(crate) fn culprit(&self) -> Option<Culprit> {
        let file = self.file();
        if !self.is_failure()
            || self.step(self.len()).is_some_and(|step| step.fault.is_some()) && file.wrong_step().is_none()
        {
            return None;
        }
        if let Some(wrong) = file.wrong_step() {
            return Some(Culprit::Rule(wrong));
        }
        if self.is_liveness_failure() {
            return None;
        }
        if file.verdict.round > 0
            || matches!(file.verdict.kind, VerdictKind::Livelock | VerdictKind::Stuck | VerdictKind::GoalLost)
        {
            return Some(Culprit::Stalled(self.stalls()));
        }
        if file.ending().is_some_and(|ending| !ending.remarks.is_empty()) {
            return Some(Culprit::Stalled(Vec::new()));
        }
        if file.is_of_run() && (file.verdict.kind == VerdictKind::TimeUp || self.command_chain().is_some()) {
            let stalls = self.stalls();
            return (!stalls.is_empty() || self.last_retry().is_some()).then_some(Culprit::Stalled(stalls));
        }
        let last = self.failing_step().filter(|step| *step > 0 && !self.blames_many_results())?;
        let client = self.acting(last).filter(|node| self.is_client(*node));
        // A reply from before the client's command cannot be the answer, so it is the client that should have ignored it.
        let may_answer = |sender: &usize| {
            let commands = |step| client.and_then(|node| self.commands_sent(node, step));
            client.is_some() && commands(self.step_called(*sender)) == commands(last - 1)
        };
        Some(match self.sender_of(self.number(last)).filter(may_answer) {
            Some(sender) => Culprit::Reply(sender),
            None => Culprit::Last(self.number(last)),
        })
    }

    /// Whether a search has found a deadlock, a trap or a fair cycle. Such a trace shows all there is to know, unlike that of a healing
    /// run or of a graded test, which knows its lab.
    pub(crate) fn is_liveness_failure(&self) -> bool {
        let file = self.file();
        let is_exact = match file.verdict.kind {
            VerdictKind::Stuck | VerdictKind::GoalLost => !file.is_of_run(),
            VerdictKind::Livelock => file.search.strategy == "bfs",
            _ => false,
        };
        is_exact && file.test().is_none()
    }

    /// The event that the end of a stall points to.
    pub(crate) fn blocking_event(&self) -> Option<usize> {
        self.file().ending()?.suspect
    }

    /// Whether the trace is only the beginning of a run, whose failure came later.
    pub fn is_cut(&self) -> bool {
        let file = self.file();
        goes_on(file)
            && (file.verdict.blame.is_empty() || file.verdict.is_absence())
            && self.failing_step().is_none()
    }

    /// The verdict without its reason, for a title: `violated; expected: agreement`. `place` follows its first word.
    pub fn verdict_title(&self, place: &str) -> String {
        let verdict = &self.file().verdict;
        let separator = if verdict.is_of_property() { "; expected:" } else { ":" };
        format!("{}{place}{separator} {}", verdict.kind.in_words(), in_words(verdict.subject()))
    }

    /// The sentence that follows the [title](Self::verdict_title): `but: server1 and server2 both lead`.
    pub fn verdict_reason(&self) -> String {
        let verdict = &self.file().verdict;
        // Only these reasons are whole sentences of a test. Any other is a predicate's own text.
        let whole = Unmet::parse(&verdict.reason).filter(|_| verdict.is_absence());
        let reason = whole.map_or(&*verdict.reason, |unmet| unmet.but);
        format!("{}: {}", if verdict.is_of_property() { "but" } else { "reason" }, in_words(reason))
    }

    /// The words that place the verdict beside the step of the [first violation](Self::first_violation).
    pub fn verdict_place(&self) -> &'static str {
        match self.file().verdict.is_absence() {
            _ if self.is_cut() => "some time after",
            true => "after",
            false => "at",
        }
    }

    /// Whether the steps have the failure themselves, and not only the verdict of a run.
    fn records_failure(&self) -> bool {
        let file = self.file();
        let is_broken = file.predicates.iter().any(|it| it.name == file.verdict.name)
            && self.predicates().first().is_some_and(|row| row.first_finding().is_some());
        // A predicate that panics has a reason and no truth.
        let has_panicked = |truth: &Truth| truth.holds.is_none() && !truth.reason.is_empty();
        let has_fault = |step: &Step| step.fault.is_some() || step.truth.iter().any(has_panicked);
        !file.is_of_run() || is_broken || self.step(self.len()).is_some_and(has_fault)
    }

    /// Whether a run was judged afterwards, and many results conflict. The check may then have run out of steps before it found the
    /// first conflict, so the last of them need not be a wrong one.
    pub(crate) fn blames_many_results(&self) -> bool {
        !self.records_failure() && self.file().verdict.blame.len() > 2
    }

    /// The step that shows the failure; `None` if no step of the trace does.
    ///
    /// A test may judge the results of a run afterwards, and only a part of a long run is saved. Then the last step means nothing, and the
    /// failure shows where the blamed fields got their values.
    pub fn failing_step(&self) -> Option<usize> {
        let file = self.file();
        if file.verdict.is_absence() {
            return None;
        }
        if self.records_failure() {
            return Some(self.first_violation());
        }
        let blamed = Blamed::all(self, &file.verdict.blame, self.len());
        let of_fields =
            blamed.iter().filter(|it| it.field.as_ref().is_some_and(|field| !field.path.is_empty()));
        of_fields.map(|blamed| blamed.since).max().filter(|step| *step > 0)
    }

    /// The numbers of the events whose code is most suspect, the likeliest first.
    pub fn suspect_events(&self) -> Vec<usize> {
        let last = self.number(self.failing_step().unwrap_or(self.len()));
        let mut events = match self.culprit() {
            None => Vec::new(),
            Some(Culprit::Rule(wrong)) => [wrong.event].into_iter().chain(wrong.sender).collect(),
            Some(Culprit::Last(event)) => [event].into_iter().chain(self.sender_of(event)).collect(),
            Some(Culprit::Reply(sender)) => vec![sender, last],
            Some(Culprit::Stalled(stalls)) => {
                let of = |stall: &Stall| [stall.ignored.or_else(|| self.missed_retry(stall)), stall.sent];
                let first = self.last_retry().or_else(|| self.blocking_event());
                first.into_iter().chain(stalls.iter().flat_map(of).flatten()).collect()
            }
        };
        // A short counterexample has a restart only because the failure needs it: the node may have lost something.
        let restart = events
            .first()
            .filter(|_| last <= SHORT)
            .and_then(|first| (1..*first).rfind(|it| self.is_restart(*it)));
        events.extend(restart);
        // A handler that reaches a choice runs again when that is made.
        for event in &mut events {
            *event = self.completion(*event).unwrap_or(*event);
        }
        let mut known = BTreeSet::new();
        events.retain(|event| *event > 0 && known.insert(*event));
        events
    }

    /// A lost message is the network's doing, so the suspect is a later event of its sender. For a client's answer that is the last
    /// request of the client; otherwise the last timeout that sends something, or the last timeout.
    fn missed_retry(&self, stall: &Stall) -> Option<usize> {
        let (sent, (from, to)) =
            (stall.sent.map_or(0, |sent| self.step_called(sent)), self.ends(stall.message));
        let is_to_client = to.is_some_and(|node| self.is_client(node));
        let mut requests = self
            .deliveries()
            .filter(|(step, id)| is_to_client && *step > sent && self.ends(*id) == (to, from));
        let timers = self.timeouts(from?).filter(|step| *step > sent);
        let timer = timers.max_by_key(|step| !self.file().steps[step - 1].sent.is_empty());
        Some(self.number(requests.next_back().map(|(step, _)| step).or(timer)?))
    }

    /// The steps in which a timer that a node has set fires.
    fn timeouts(&self, node: usize) -> impl Iterator<Item = usize> {
        let is_own = |timer: &Timer| timer.kind != "NextCommand" && !timer.is_choice() && !timer.is_action();
        self.steps_of(node)
            .iter()
            .copied()
            .filter(move |step| self.file().steps[step - 1].event.timer().is_some_and(is_own))
    }

    /// The number of the event in which the handler of an event returns: a later one if it reaches a choice, and `None` if the trace ends
    /// or the node crashes before that is made.
    pub(crate) fn completion(&self, number: usize) -> Option<usize> {
        let file = self.file();
        let mut later = (number..).map_while(|number| Some((number, self.event(number)?)));
        let node = file.node_of(later.next()?.1);
        let own = later.filter(|(_, event)| file.node_of(event) == node);
        let choices = own.take_while(|(_, event)| event.timer().is_some_and(Timer::is_choice));
        let last = choices.last().map_or(number, |(last, _)| last);
        let after = self.step(self.step_called(last)).and_then(|step| step.after.as_ref());
        (!after.is_some_and(|after| after.timers.iter().any(Timer::is_choice))).then_some(last)
    }

    /// The same for a step.
    fn end_of_handler(&self, step: usize) -> Option<usize> {
        self.completion(self.number(step)).map(|end| self.step_called(end))
    }

    /// The event with a number.
    pub(crate) fn event(&self, number: usize) -> Option<&Happening> {
        let earlier = self.history().get(number.checked_sub(1)?);
        earlier.or_else(|| Some(&self.step(number - self.history().len())?.event))
    }

    /// Whether the event of a number is a restart.
    pub(crate) fn is_restart(&self, number: usize) -> bool {
        matches!(self.event(number), Some(Happening::Restart { .. }))
    }

    /// The step at which viewers open: the first wrong one if the trace has its effects, else the violation. A run that has timed out
    /// opens at its most suspect event.
    pub fn opening_step(&self) -> usize {
        let stalls = || self.file().is_of_run() && self.file().verdict.is_absence();
        let suspect = || stalls().then(|| self.staged().suspect_events().first().copied()).flatten();
        let event = self.file().wrong_step().map(|wrong| wrong.event).or_else(suspect);
        event
            .map(|event| self.step_called(event))
            .filter(|step| *step > 0)
            .unwrap_or_else(|| self.first_violation())
    }

    /// Whether a node is a client that the test drives.
    pub(crate) fn is_client(&self, node: usize) -> bool {
        let fields = self.pool().entry(self.state(node, 0).fields);
        matches!(fields, Some(Entry::Record(name, _)) if name == "ClientWorker" || name == "InteractiveClient")
    }

    /// Whether the event of a number is known to be one of a client that begins no command in it.
    pub(crate) fn invokes_nothing(&self, number: usize) -> bool {
        let step = self.step_called(number);
        let client = self.acting(step).filter(|node| self.is_client(*node) && !self.is_restart(number));
        client.is_some_and(|node| self.commands_sent(node, step - 1) == self.commands_sent(node, step))
    }

    /// The number of commands that a client has sent after a step, as a value of the pool.
    fn commands_sent(&self, client: usize, step: usize) -> Option<ValueId> {
        let Entry::Record(_, fields) = self.pool().entry(self.state(client, step).fields)? else {
            return None;
        };
        fields.iter().find(|(name, _)| name == "sent").map(|(_, count)| *count)
    }

    /// Whether one event is known to have sent the message that a later one receives.
    pub(crate) fn has_sent(&self, sender: usize, receiver: usize) -> bool {
        let whole = self.with_earlier_steps().unwrap_or(self);
        let sent = whole.completion(sender).and_then(|end| whole.step(whole.step_called(end)));
        let received = whole.event(receiver).and_then(Happening::message);
        sent.zip(received).is_some_and(|(step, id)| step.sent.contains(&id))
    }

    /// The event that sent the message of an event, if the trace has its effects.
    fn sender_of(&self, number: usize) -> Option<usize> {
        self.first_sending_step(self.step_called(number))
            .filter(|step| *step > 0)
            .map(|step| self.number(step))
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::Value;

    use super::*;
    use crate::file::{Message, NodeInfo, NodeState};

    /// A server answers a request, and the client fails when it gets the reply for the last of several times.
    fn culprit(deliveries: i128) -> Option<Culprit> {
        let mut file = TraceFile::default();
        let mut state = |name: &str, sent| {
            let fields = vec![("sent".to_owned(), Value::Int(sent))];
            let fields = file.pool.add(&Value::Record { name: name.to_owned(), fields });
            NodeState { fields, timers: Vec::new(), durable: None, up: true }
        };
        let (server, clients) = (
            state("Server", 0),
            Vec::from_iter((1..=deliveries + 1).map(|sent| state("ClientWorker", sent))),
        );
        let node = |name: &str| NodeInfo { address: name.to_owned(), type_name: name.to_owned() };
        let message = |from: &str, to: &str| Message {
            from: from.to_owned(),
            to: to.to_owned(),
            kind: from.to_owned(),
            value: server.fields,
        };
        file.nodes = vec![node("client"), node("server")];
        file.messages = vec![message("client", "server"), message("server", "client")];
        file.start.nodes = vec![clients[0].clone(), server.clone()];
        file.steps.push(Step {
            sent: vec![1],
            after: Some(server),
            ..Step::of(Happening::Deliver { message: 0 })
        });
        let gets_reply = |after: &NodeState| Step {
            after: Some(after.clone()),
            ..Step::of(Happening::Deliver { message: 1 })
        };
        file.steps.extend(clients[1..].iter().map(gets_reply));
        file.verdict.kind = VerdictKind::Violated;
        Model::new(file).culprit()
    }

    #[test]
    fn a_wrong_reply_is_the_servers_fault_and_an_old_one_the_clients() {
        assert_eq!([culprit(1), culprit(2)], [Some(Culprit::Reply(1)), Some(Culprit::Last(3))]);
    }
}
