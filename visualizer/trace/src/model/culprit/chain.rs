//! Follows the command of a waiting client through the messages that it causes, to where they stop.
//!
//! A stalled system still sends messages, but only those that it has sent before. So a chain has only messages that are new since the
//! command was invoked: those of the client, those that their receivers send in turn, and so on. The deepest is as far as the command got.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::Stall;
use crate::file::{Happening, MessageId, Timer, VerdictKind};
use crate::model::Model;
use crate::values::{Entry, ValueId};

/// The messages that an unanswered command has caused.
pub(super) struct Chain {
    client: usize,
    invoked: usize,
    messages: BTreeMap<MessageId, Caused>,
    /// The messages about the client that a server repeats without an answer. Another command may have caused them, and their depth is 0.
    unanswered: BTreeMap<MessageId, Caused>,
    /// The steps that follow from the command. Other steps, such as a heartbeat, may send equal messages.
    steps: BTreeSet<usize>,
}

/// A message of a chain.
struct Caused {
    /// The number of messages on the way to it.
    depth: usize,
    /// The step that first sends it.
    sent: usize,
    has_arrived: bool,
    /// The steps in which it arrives and causes no new message.
    ends: Vec<usize>,
}

impl Chain {
    pub(super) fn contains(&self, id: MessageId) -> bool {
        self.messages.contains_key(&id)
    }

    fn add(&mut self, id: MessageId, depth: usize, sent: usize) {
        self.messages.entry(id).or_insert(Caused { depth, sent, has_arrived: false, ends: Vec::new() });
    }
}

impl Model {
    /// The waiting client that a verdict about progress blames, and the step that invoked its command; 0 if that was earlier.
    fn wait(&self) -> Option<(usize, usize)> {
        let verdict = &self.file().verdict;
        if !matches!(
            verdict.kind,
            VerdictKind::TimeUp | VerdictKind::Waited | VerdictKind::Livelock | VerdictKind::Stuck
        ) {
            return None;
        }
        let mut blamed = verdict.blame.iter().filter_map(|blame| self.file().node(&blame.node));
        let client = blamed.find(|node| self.is_waiting(*node, self.len()))?;
        Some((client, self.last_invocation(client)))
    }

    fn last_invocation(&self, client: usize) -> usize {
        let invokes = |step: &usize| {
            self.commands_sent(client, step - 1) != self.commands_sent(client, *step)
                || matches!(self.file().steps[step - 1].event, Happening::Restart { .. })
        };
        self.steps_of(client).iter().copied().rfind(invokes).unwrap_or(0)
    }

    /// Whether a server's message never arrived, and a client that it is about has waited ever since.
    pub(super) fn is_lost_for_good(&self, stall: &Stall) -> bool {
        let sent = stall.sent.map_or(0, |sent| self.step_called(sent));
        let waits = |client| self.is_waiting(client, self.len()) && self.last_invocation(client) < sent;
        stall.ignored.is_none()
            && self.ends(stall.message).0.is_some_and(|node| !self.is_client(node))
            && self.clients_of(stall.message).into_iter().any(waits)
    }

    /// The number of the last timeout of the waiting client, if it came during the wait, and the client has no timer left.
    pub(crate) fn last_retry(&self) -> Option<usize> {
        self.wait()?;
        if let Some(whole) = self.with_earlier_steps() {
            return whole.last_retry();
        }
        let (client, invoked) = self.wait()?;
        let last = self.timeouts(client).last().filter(|last| *last > invoked)?;
        self.state(client, self.len()).timers.iter().all(Timer::is_action).then(|| self.number(last))
    }

    /// The chain of the waiting client.
    pub(super) fn command_chain(&self) -> Option<Chain> {
        let (client, invoked) = self.wait()?;
        let mut first_sent = BTreeMap::new();
        for step in invoked..=self.len() {
            let initial = if self.history().is_empty() { &self.file().start.network[..] } else { &[] };
            for id in self.step(step).map_or(initial, |step| &step.sent) {
                first_sent.entry(*id).or_insert(step);
            }
        }
        let mut requests: Vec<_> =
            first_sent.iter().filter(|(id, _)| self.ends(**id).0 == Some(client)).collect();
        // A client may also poll for a view or a configuration.
        let command = requests.iter().find_map(|(id, _)| self.command_in(**id));
        requests.retain(|(id, _)| command.is_none() || self.command_in(**id).is_some());
        let (messages, unanswered) = Default::default();
        let mut chain = Chain { client, invoked, messages, unanswered, steps: BTreeSet::from([invoked]) };
        requests.into_iter().for_each(|(id, step)| chain.add(*id, 1, *step));
        // For each node, the greatest depth that has reached it.
        let mut reached = vec![0; self.nodes()];
        for step in invoked + 1..=self.len() {
            let (Some(node), Some(end)) = (self.acting(step), self.end_of_handler(step)) else { continue };
            let received = self.file().steps[step - 1].event.message();
            let mut new: Vec<MessageId> = self.file().steps[end - 1].sent.clone();
            new.retain(|id| first_sent[id] == end);
            let caused =
                received.and_then(|id| chain.messages.get_mut(&id)).filter(|caused| caused.sent < step);
            let depth = if let Some(caused) = caused {
                caused.has_arrived = true;
                caused.ends.extend(new.is_empty().then_some(step));
                reached[node] = caused.depth.max(reached[node]);
                new.retain(|id| !self.is_for_others(*id, client));
                caused.depth
            } else {
                // A server may queue the command, and pass it on or answer it in another event.
                let is_asked = received.is_some_and(|id| self.ends(id).0 == Some(client));
                let answers =
                    |id| self.ends(id).1 == Some(client) && !is_asked && self.first_sent(id) == Some(end);
                let carries = |id| command.is_some_and(|command| self.parts(id).contains(&command));
                new.retain(|id| reached[node] > 0 && node != client && (answers(*id) || carries(*id)));
                reached[node]
            };
            let follows = received.is_some_and(|id| chain.contains(id))
                && self.sending_step(step).is_some_and(|sender| chain.steps.contains(&sender));
            if node == client || follows || !new.is_empty() {
                chain.steps.extend([step, end]);
            }
            new.into_iter().for_each(|id| chain.add(id, depth + 1, end));
        }
        for (id, sent) in
            first_sent.into_iter().filter(|(id, sent)| self.is_unanswered_request(*id, *sent, client))
        {
            let arrivals = self.arrivals(id).iter().copied();
            let ends = arrivals.filter(|step| *step > sent && self.sends_nothing(*step)).collect();
            chain.unanswered.insert(id, Caused { depth: 0, sent, has_arrived: true, ends });
        }
        Some(chain)
    }

    /// The answer to the client, else a request that a server repeats without an answer, else the deepest end of a chain, among the messages that
    /// count. A chain branches, and its deepest branch may be one that has succeeded.
    ///
    /// Ties go to one that changed its receiver, then to one that reached a leader, then to the last arrival: the first
    /// may have come before the receiver was ready.
    pub(super) fn dead_end(&self, chain: &Chain, counts: impl Fn(MessageId) -> bool) -> Option<Stall> {
        let current = chain.messages.iter().chain(&chain.unanswered).filter(|(id, _)| counts(**id));
        let ends = current.filter_map(|(id, caused)| {
            let rank =
                |step: &usize| (self.is_unchanged(*step), !self.leads(&self.message(*id).to, step - 1));
            // A repeated request is a retry, whichever timer sends it.
            let is_own = |step: &usize| chain.steps.contains(step) || chain.unanswered.contains_key(id);
            let end = caused.ends.iter().copied().rev().min_by_key(|step| (!is_own(step), rank(step)));
            // An immediate answer may be a refusal by a server that is not the one to ask.
            let is_answer = self.ends(*id).1 == Some(chain.client) && caused.depth > 2;
            let class = (!is_answer, !chain.unanswered.contains_key(id));
            let order = (class, Reverse(caused.depth), end.is_none(), end.as_ref().map(rank), Reverse(end));
            (end.is_some() || !caused.has_arrived).then_some((order, *id, end, caused.sent))
        });
        let (_, id, end, sent) = ends.min()?;
        // The saved part of a run may end while the command is still making progress.
        let is_late = self.is_cut() && 4 * (sent - chain.invoked) > 3 * (self.len() - chain.invoked);
        (!is_late)
            .then(|| Stall { waiting: chain.contains(id).then_some(chain.client), ..self.stall(id, end) })
    }

    /// Whether a server's timeouts keep sending a message about a client, which arrives, and which none of its receivers answers.
    fn is_unanswered_request(&self, id: MessageId, first_sent: usize, client: usize) -> bool {
        let Some(sender) = self.ends(id).0.filter(|node| !self.is_client(*node)) else { return false };
        let sent = |step: usize| &self.file().steps[step - 1].sent;
        let is_answered = |step: usize| {
            let end = self.end_of_handler(step);
            end.is_none_or(|end| sent(end).iter().any(|answer| self.ends(*answer).1 == Some(sender)))
        };
        self.timeouts(sender).any(|step| 2 * step > first_sent + self.len() && sent(step).contains(&id))
            && self.clients_of(id).contains(&client)
            && self.arrivals_of_copies(id).next().is_some()
            && !self.arrivals_of_copies(id).any(|(step, _)| is_answered(step))
    }

    /// Whether a node is a running client that has sent more commands than it has results.
    fn is_waiting(&self, node: usize, step: usize) -> bool {
        let state = self.state(node, step);
        let field = |wanted: &str| {
            self.pool().entry(self.fields(state.fields).iter().find(|(name, _)| name == wanted)?.1)
        };
        let counts = (field("sent"), field("results"));
        state.up
            && self.is_client(node)
            && matches!(counts, (Some(Entry::Int(sent)), Some(Entry::List(results))) if *sent > results.len() as i128)
    }

    /// A message's value and all values inside it.
    fn parts(&self, id: MessageId) -> BTreeSet<ValueId> {
        let (mut parts, mut open) = (BTreeSet::new(), vec![self.message(id).value]);
        while let Some(value) = open.pop() {
            if let Some(entry) = self.pool().entry(value).filter(|_| parts.insert(value)) {
                entry.with_parts(&mut |part| {
                    open.push(part);
                    part
                });
            }
        }
        parts
    }

    /// The outermost record in a message that has a field `command`. Parts come before their whole in the pool.
    fn command_in(&self, id: MessageId) -> Option<ValueId> {
        self.parts(id).into_iter().rfind(|part| self.fields(*part).iter().any(|(name, _)| name == "command"))
    }

    /// Whether a message goes to, or mentions, other clients and not this one.
    fn is_for_others(&self, id: MessageId, client: usize) -> bool {
        let clients = self.clients_of(id);
        !clients.is_empty() && !clients.contains(&client)
    }

    /// The clients that a message goes to or mentions.
    fn clients_of(&self, id: MessageId) -> Vec<usize> {
        let named = self.parts(id).into_iter().filter_map(|part| match self.pool().entry(part)? {
            Entry::Address(address) => self.file().node(address),
            _ => None,
        });
        named.chain(self.ends(id).1).filter(|node| self.is_client(*node)).collect()
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::Value;

    use super::*;
    use crate::file::{BlamedField, Happening, Message, NodeInfo, NodeState, Step, TraceFile};
    use crate::model::culprit::Culprit;
    use crate::text::Explanation;

    const REQUEST: MessageId = 0;
    const FORWARD: MessageId = 1;
    const POLL: MessageId = 2;
    const NEWS: MessageId = 3;
    const REPLY: MessageId = 4;
    const TICK: MessageId = 5;
    const LOCK: MessageId = 6;

    /// A run that has timed out while the client `c` waits. A step is the message that it receives, or a timer of `c`, and those that it
    /// sends.
    fn run(steps: &[(Option<MessageId>, &[MessageId])]) -> TraceFile {
        let mut file = TraceFile::default();
        let mut record = |name: &str, fields: &[(&str, Value)]| {
            let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
            file.pool.add(&Value::Record { name: name.to_owned(), fields })
        };
        let timer = Timer { value: record("Retry", &[]), kind: "Retry".to_owned(), min_ns: 1, max_ns: 1 };
        let state = |fields| NodeState { fields, timers: vec![timer.clone()], durable: None, up: true };
        let client =
            state(record("ClientWorker", &[("results", Value::List(vec![])), ("sent", Value::Int(1))]));
        let server = state(record("Server", &[]));
        let messages = [
            ("c", "a", "Request", "command"),
            ("a", "b", "Forward", "command"),
            ("c", "b", "Poll", "view"),
            ("b", "c", "News", "view"),
            ("a", "c", "Reply", "result"),
            ("b", "a", "Tick", "view"),
            ("a", "b", "Lock", "client"),
        ];
        let messages = messages.map(|(from, to, kind, field)| Message {
            from: from.to_owned(),
            to: to.to_owned(),
            kind: kind.to_owned(),
            value: record(kind, &[(field, Value::Int(1))]),
        });
        file.messages = messages.into();
        file.nodes = ["c", "a", "b"]
            .map(|name| NodeInfo { address: name.to_owned(), type_name: "Node".to_owned() })
            .into();
        file.start.nodes = vec![client, server.clone(), server];
        for (received, sent) in steps {
            let retry = || Happening::Timer { node: "c".to_owned(), timer: timer.clone() };
            let event = received.map_or_else(retry, |message| Happening::Deliver { message });
            let after = file.start.nodes[file.node(file.node_of(&event)).unwrap()].clone();
            file.steps.push(Step { sent: sent.to_vec(), after: Some(after), ..Step::of(event) });
        }
        (file.search.strategy, file.verdict.kind) = ("run".to_owned(), VerdictKind::TimeUp);
        file.verdict.blame = vec![BlamedField { node: "c".to_owned(), field: "results".to_owned() }];
        file
    }

    fn end(file: TraceFile) -> Option<(MessageId, Option<usize>)> {
        let stalls = Model::new(file).stalls();
        stalls.iter().find(|stall| stall.waiting == Some(0)).map(|stall| (stall.message, stall.ignored))
    }

    #[test]
    fn a_chain_ends_with_its_deepest_message() {
        let round: [(_, &[_]); 3] = [(None, &[REQUEST]), (Some(REQUEST), &[FORWARD]), (Some(FORWARD), &[])];
        let mut file = run(&[round, round].concat());
        assert_eq!(end(file.clone()), Some((FORWARD, Some(6))));
        file.verdict.blame.clear();
        assert_eq!(end(file), None);
    }

    #[test]
    fn a_chain_does_not_end_with_an_equal_message_of_another_cause() {
        let own: [(_, &[_]); 3] = [(None, &[REQUEST]), (Some(REQUEST), &[FORWARD]), (Some(FORWARD), &[])];
        let routine: [(_, &[_]); 2] = [(Some(TICK), &[FORWARD]), (Some(FORWARD), &[])];
        assert_eq!(end(run(&[&own[..], &routine].concat())), Some((FORWARD, Some(3))));
    }

    #[test]
    fn a_client_that_gives_up_is_the_first_suspect() {
        let mut file = run(&[(None, &[REQUEST]), (Some(REQUEST), &[]), (None, &[])]);
        assert_eq!(Model::new(file.clone()).suspect_events(), [2, 1]);
        file.steps[2].after.as_mut().unwrap().timers.clear();
        assert_eq!(Model::new(file).suspect_events(), [3, 2, 1]);
    }

    #[test]
    fn a_client_with_a_wrong_result_does_not_wait_for_its_next_one() {
        let mut file = run(&[(None, &[REQUEST]), (Some(REQUEST), &[FORWARD])]);
        file.verdict.kind = VerdictKind::Violated;
        assert!(!matches!(Model::new(file).culprit(), Some(Culprit::Stalled(_))));
    }

    #[test]
    fn equal_messages_from_before_the_command_are_no_part_of_its_chain() {
        let mut file =
            run(&[(None, &[REQUEST]), (Some(REQUEST), &[FORWARD]), (None, &[REQUEST]), (Some(REQUEST), &[])]);
        file.steps[2].event = Happening::Restart { node: "c".to_owned() };
        assert_eq!(end(file), Some((REQUEST, Some(4))));
    }

    #[test]
    fn a_search_does_not_tell_a_lost_message_from_an_ignored_one() {
        let mut file = run(&[(None, &[REQUEST, POLL]), (Some(POLL), &[NEWS]), (None, &[REQUEST])]);
        (file.search.strategy, file.verdict.kind, file.verdict.round) =
            ("bfs".to_owned(), VerdictKind::Stuck, 0);
        file.set_test(Some(crate::file::TestOrigin::default()));
        let said = Explanation::of(&Model::whole(file)).unwrap().remarks.join("\n");
        assert!(said.contains("in event 3, is lost or has no effect: Request"), "{said}");
    }

    #[test]
    fn a_chain_goes_on_where_a_server_has_queued_the_command() {
        let queued: [(_, &[_]); 3] = [(None, &[REQUEST]), (Some(REQUEST), &[]), (Some(TICK), &[REPLY])];
        let steps =
            [&queued[..], &[(Some(REPLY), &[]), (None, &[REQUEST]), (Some(REQUEST), &[REPLY])]].concat();
        assert_eq!(end(run(&steps)), Some((REPLY, Some(4))));
    }

    #[test]
    fn the_suspect_of_a_lost_answer_is_the_repeated_request() {
        let retry: [(_, &[_]); 2] = [(None, &[REQUEST]), (Some(REQUEST), &[])];
        let file = run(&[[(None, &[REQUEST][..]), (Some(REQUEST), &[REPLY])], retry, retry].concat());
        assert_eq!(Model::new(file).suspect_events()[..2], [6, 2]);
    }

    #[test]
    fn a_chain_does_not_lead_to_another_client() {
        let mut file = run(&[
            (None, &[REQUEST]),
            (Some(REQUEST), &[FORWARD]),
            (Some(FORWARD), &[]),
            (Some(REQUEST), &[]),
        ]);
        file.start.nodes[2] = file.start.nodes[0].clone();
        assert_eq!(end(file), Some((REQUEST, Some(4))));
    }

    #[test]
    fn polling_is_no_part_of_a_chain() {
        let round: [(_, &[_]); 3] = [(None, &[REQUEST, POLL]), (Some(POLL), &[NEWS]), (Some(NEWS), &[])];
        assert_eq!(end(run(&[round, round].concat())), Some((REQUEST, None)));
    }

    #[test]
    fn a_chain_that_still_grows_where_a_run_is_cut_has_no_end() {
        let mut file = run(&[(None, &[]), (None, &[]), (None, &[REQUEST]), (Some(REQUEST), &[FORWARD])]);
        file.search.found_len = 30_000;
        assert_eq!(Model::new(file).culprit(), None);
    }

    #[test]
    fn a_request_that_a_server_repeats_without_an_answer_precedes_a_deeper_end() {
        let served: [(_, &[_]); 5] = [
            (None, &[REQUEST]),
            (Some(REQUEST), &[FORWARD, LOCK]),
            (Some(FORWARD), &[TICK]),
            (Some(TICK), &[]),
            (Some(LOCK), &[]),
        ];
        let mut file = run(&[&served[..], &[(None, &[LOCK]), (Some(LOCK), &[])]].concat());
        file.messages[LOCK as usize].value = file.pool.add(&Value::Address("c".to_owned()));
        assert_eq!(end(file.clone()), Some((TICK, Some(4))));
        let timer = file.steps[5].event.timer().unwrap().clone();
        file.steps[5].event = Happening::Timer { node: "a".to_owned(), timer };
        file.steps[5].after = Some(file.start.nodes[1].clone());
        assert_eq!(end(file.clone()), Some((LOCK, Some(7))));
        let mut apart = file.clone();
        apart.steps[1].sent = vec![FORWARD];
        apart.steps.remove(4);
        apart.steps.push(apart.steps[4].clone());
        let first = Model::new(apart).stalls().remove(0);
        assert_eq!(
            (first.message, first.waiting),
            (LOCK, None),
            "the command is not known to have caused it"
        );
        file.steps[6].sent = vec![TICK];
        assert_eq!(end(file), Some((TICK, Some(4))));
    }

    #[test]
    fn the_beginning_of_a_run_names_a_lost_message_for_which_a_client_still_waits() {
        let retry: [(_, &[_]); 3] = [(None, &[REQUEST, POLL]), (Some(REQUEST), &[]), (Some(POLL), &[])];
        let mut file =
            run(&[&[(None, &[REQUEST][..]), (Some(REQUEST), &[FORWARD])], &retry[..], &retry].concat());
        (file.search.found_len, file.verdict.blame) = (30_000, Vec::new());
        assert_eq!(Model::new(file.clone()).culprit(), None);
        file.messages[FORWARD as usize].value = file.pool.add(&Value::Address("c".to_owned()));
        let said = Explanation::of(&Model::new(file)).unwrap().remarks;
        assert!(said[0].starts_with("lost: what a sent b in event 2 never arrives"), "{said:?}");
    }
}
