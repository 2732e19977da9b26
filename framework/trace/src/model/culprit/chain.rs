//! Follows the command of a waiting client through the messages that it causes, to where they stop.
//!
//! A stalled system still sends messages, but only those that it has sent before. So the chain has only messages that are new: those of
//! the client, those that their receivers send in turn, and so on. Its deepest message is as far as the command got.

use std::collections::BTreeMap;

use super::Stall;
use crate::file::{MessageId, Timer};
use crate::model::Model;
use crate::values::{Entry, ValueId};

/// The messages that an unanswered command has caused.
pub(super) struct Chain {
    client: usize,
    /// For each message, the number of messages on the way to it.
    depths: BTreeMap<MessageId, usize>,
}

impl Chain {
    pub(super) fn contains(&self, id: MessageId) -> bool {
        self.depths.contains_key(&id)
    }
}

impl Model {
    /// The client that a verdict about progress blames, if it has no result for its last command.
    fn waiting_client(&self) -> Option<usize> {
        if !matches!(self.file().verdict.kind.as_str(), "time-up" | "waited" | "livelock" | "stuck") {
            return None;
        }
        let mut blamed = self.file().verdict.blame.iter().filter_map(|blame| self.file().node(&blame.node));
        blamed.find(|node| self.is_waiting(*node, self.len()))
    }

    /// The number of the last timeout of the waiting client, if it came during the wait, and the client has no timer left.
    pub(crate) fn last_retry(&self) -> Option<usize> {
        let client = self.waiting_client()?;
        if let Some(whole) = self.with_earlier_steps() {
            return whole.last_retry();
        }
        let last = self.timeouts(client).last()?;
        let end = self.state(client, self.len());
        let is_during = self.commands_sent(client, last - 1) == self.commands_sent(client, self.len());
        (is_during && end.up && end.timers.iter().all(Timer::is_action)).then(|| self.number(last))
    }

    /// The chain of the waiting client.
    pub(super) fn command_chain(&self) -> Option<Chain> {
        let client = self.waiting_client()?;
        let is_current =
            |step: &usize| self.commands_sent(client, *step) == self.commands_sent(client, self.len());
        let mut depths = BTreeMap::new();
        let own = self.steps_of(client).iter().copied().filter(is_current);
        let initial = self.file().start.network.iter().filter(|id| self.ends(**id).0 == Some(client));
        let initial = initial.filter(|_| self.history().is_empty() && is_current(&0));
        let requests: Vec<MessageId> =
            initial.chain(own.flat_map(|step| &self.file().steps[step - 1].sent)).copied().collect();
        // A client may also poll for a view or a configuration.
        let has_command = |id: &MessageId| self.has_command(self.message(*id).value);
        let is_known = requests.iter().any(has_command);
        depths.extend(requests.into_iter().filter(|id| !is_known || has_command(id)).map(|id| (id, 1)));
        for (step, id) in self.deliveries() {
            let (Some(depth), Some(end)) = (depths.get(&id).copied(), self.end_of_handler(step)) else {
                continue;
            };
            for sent in self.file().steps[end - 1].sent.iter().filter(|id| self.first_sent(**id) == Some(end))
            {
                depths.entry(*sent).or_insert(depth + 1);
            }
        }
        Some(Chain { client, depths })
    }

    /// The deepest message of a chain. Of several, one that changed its receiver, then one that reached a leader.
    ///
    /// If it changes nothing, its last arrival counts: the first may have come before the receiver was ready.
    pub(super) fn dead_end(&self, chain: &Chain) -> Option<Stall> {
        let deepest = chain.depths.values().max()?;
        let ends = chain.depths.iter().filter(|(_, depth)| *depth == deepest);
        let (_, id, arrival) = ends
            .map(|(id, _)| {
                let arrivals = self.arrivals(*id).iter().copied();
                let rank =
                    |step: usize| (self.is_unchanged(step), !self.leads(&self.message(*id).to, step - 1));
                let arrival = arrivals.rev().min_by_key(|step| rank(*step));
                ((arrival.is_none(), arrival.map(rank), arrival), *id, arrival)
            })
            .min()?;
        // The saved part of a run may end while the command is still making progress.
        let is_late = |step: usize| self.is_cut() && 4 * step > 3 * self.len();
        let stall = Stall { waiting: Some(chain.client), ..self.stall(id, arrival) };
        (!is_late(self.arrivals(id).first().copied().or(self.first_sent(id))?)).then_some(stall)
    }

    /// Whether a client invoked its last command in an event whose effects the trace lacks.
    pub(crate) fn waits_since_history(&self, client: usize) -> bool {
        !self.history().is_empty() && self.commands_sent(client, 0) == self.commands_sent(client, self.len())
    }

    /// Whether a node is a client that has sent more commands than it has results.
    fn is_waiting(&self, node: usize, step: usize) -> bool {
        let field = |wanted: &str| {
            let (_, value) =
                self.fields(self.state(node, step).fields).iter().find(|(name, _)| name == wanted)?;
            self.pool().entry(*value)
        };
        let counts = (field("sent"), field("results"));
        self.is_client(node)
            && matches!(counts, (Some(Entry::Int(sent)), Some(Entry::List(results))) if *sent > results.len() as i128)
    }

    /// Whether a message has a field for a command, at its top or one or two levels below.
    fn has_command(&self, message: ValueId) -> bool {
        let mut level = vec![message];
        (0..3).any(|_| {
            let fields: Vec<_> = level.iter().flat_map(|value| self.fields(*value)).collect();
            level = fields.iter().map(|(_, value)| *value).collect();
            fields.iter().any(|(name, _)| name == "command")
        })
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
        (file.search.strategy, file.verdict.kind) = ("run".to_owned(), "time-up".to_owned());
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
    fn a_client_that_gives_up_is_the_first_suspect() {
        let mut file = run(&[(None, &[REQUEST]), (Some(REQUEST), &[]), (None, &[])]);
        assert_eq!(Model::new(file.clone()).suspect_events(), [2, 1]);
        file.steps[2].after.as_mut().unwrap().timers.clear();
        assert_eq!(Model::new(file).suspect_events(), [3, 2, 1]);
    }

    #[test]
    fn a_client_with_a_wrong_result_does_not_wait_for_its_next_one() {
        let mut file = run(&[(None, &[REQUEST]), (Some(REQUEST), &[FORWARD])]);
        file.verdict.kind = "violated".to_owned();
        assert!(!matches!(Model::new(file).culprit(), Some(Culprit::Stalled(_))));
    }

    #[test]
    fn a_chain_that_began_before_the_steps_is_said_to_be_a_part() {
        let said = |file: &TraceFile| Explanation::of(&Model::whole(file.clone())).unwrap().remarks.remove(0);
        let mut file = run(&[(None, &[REQUEST]), (Some(REQUEST), &[])]);
        assert!(said(&file).starts_with("waiting: the longest chain"));
        file.history = vec![Happening::Deliver { message: REQUEST }];
        assert!(said(&file).starts_with("waiting: from event 2 on, the longest chain"));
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
}
