//! Finds the messages that may be why progress has stopped.
//!
//! Most messages of a livelock have no effect, and rightly so. The telling ones are a request that is no longer answered, and a lost
//! message that nothing has replaced. Others are named only if there is neither.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::Stall;
use crate::file::{Happening, MessageId};
use crate::model::Model;
use crate::values::{Entry, ValueId};

/// The largest number of messages that are named.
const MESSAGES_MAX: usize = 3;
/// The names of fields that number a protocol's rounds.
const EPOCHS: [&str; 5] = ["term", "view", "ballot", "epoch", "round"];

/// The strength of the evidence against a message, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// It keeps arriving without an answer, although its kind has been answered, or has never had any effect. A client's counts
    /// only at a leader.
    Unanswered,
    /// It never arrived, and no later one of its kind did.
    Lost,
    /// It keeps arriving without changing a field.
    Ineffective,
    /// It never arrived, but a copy reached another node.
    LostCopy,
    /// It is a client's, which followers rightly ignore.
    OfClient,
}

impl Model {
    /// The messages to look at, the likeliest first. Nodes outside the cycle are partitioned away, so their messages do not count.
    pub(super) fn stalls(&self) -> Vec<Stall> {
        let file = self.file();
        let round = match (file.verdict.round, file.verdict.kind.as_str()) {
            // A run that makes no progress need not repeat a state; its second half stands for the cycle.
            (0, "livelock") => self.len().div_ceil(2),
            (round, _) => round.min(self.len()),
        };
        let cycle = self.len() - round + 1..=self.len();
        let steps = if round == 0 { 1..=self.len() } else { cycle.clone() };
        let active: BTreeSet<usize> = steps.filter_map(|step| self.acting(step)).collect();
        let is_active = |address: &str| file.node(address).is_some_and(|node| active.contains(&node));
        let mut found = self.undelivered();
        found.extend(self.ignored(&cycle));
        found.retain(|(_, stall)| {
            let message = self.message(stall.message);
            is_active(&message.from)
                && is_active(&message.to)
                && !self.is_stale(stall.message)
                && !self.is_of_won_election(stall)
        });
        let behind =
            file.verdict.blame.iter().map(|blame| &blame.node).find(|node| !self.is_client_address(node));
        let concerns = |stall: &Stall| {
            let message = self.message(stall.message);
            behind.is_some_and(|node| [&message.from, &message.to].contains(&node))
        };
        if found.iter().any(|(_, stall)| concerns(stall)) {
            found.retain(|(_, stall)| concerns(stall));
        }
        found.sort_by_key(|(evidence, stall)| (*evidence, stall.ignored));
        let weakest = found.first().map_or(Evidence::Lost, |(best, _)| Evidence::Lost.max(*best));
        let mut kinds = BTreeSet::new();
        found.retain(|(evidence, stall)| {
            *evidence <= weakest && kinds.insert(&self.message(stall.message).kind)
        });
        found.into_iter().take(MESSAGES_MAX).map(|(_, stall)| stall).collect()
    }

    fn is_client_address(&self, address: &str) -> bool {
        self.file().node(address).is_some_and(|node| self.is_client(node))
    }

    fn link(&self, id: MessageId) -> [&str; 3] {
        let message = self.message(id);
        [&message.from, &message.to, &message.kind]
    }

    /// The messages that arrive, each with its step.
    fn deliveries(&self) -> impl DoubleEndedIterator<Item = (usize, MessageId)> {
        (1..=self.len()).filter_map(|step| Some((step, self.step(step)?.event.message()?)))
    }

    /// `ignored` is the step in which the message arrived.
    fn stall(&self, message: MessageId, ignored: Option<usize>) -> Stall {
        let steps = &self.file().steps;
        let before = &steps[..ignored.map_or(steps.len(), |step| step - 1)];
        let sent = before.iter().rposition(|step| step.sent.contains(&message));
        Stall {
            message,
            sent: sent.map(|at| self.number(at + 1)),
            ignored: ignored.map(|step| self.number(step)),
        }
    }

    /// The last message of each kind on each link, if it never arrived; the latest first.
    fn undelivered(&self) -> Vec<(Evidence, Stall)> {
        let file = self.file();
        let arrived: BTreeSet<MessageId> = file.events().filter_map(Happening::message).collect();
        let values: BTreeSet<ValueId> = arrived.iter().map(|id| self.message(*id).value).collect();
        let repeating = self.deliveries().filter(|(step, _)| step + file.verdict.round > self.len());
        let mut known: BTreeSet<_> = repeating.map(|(_, id)| self.link(id)).collect();
        let sent = file.start.network.iter().chain(file.steps.iter().flat_map(|step| &step.sent));
        let lost = sent.rev().copied().filter(|id| known.insert(self.link(*id)) && !arrived.contains(id));
        let evidence =
            |id| if values.contains(&self.message(id).value) { Evidence::LostCopy } else { Evidence::Lost };
        lost.map(|id| (evidence(id), self.stall(id, None))).collect()
    }

    /// For each kind and link whose messages achieve nothing in the cycle, the arrival since which that is so.
    fn ignored(&self, cycle: &RangeInclusive<usize>) -> Vec<(Evidence, Stall)> {
        let is_silent = |step: usize| self.step(step).is_some_and(|step| step.sent.is_empty());
        let is_unchanged = |step: usize| {
            self.acting(step)
                .is_some_and(|node| self.state(node, step - 1).fields == self.state(node, step).fields)
        };
        let links: BTreeSet<_> =
            self.deliveries().filter(|(step, _)| cycle.contains(step)).map(|(_, id)| self.link(id)).collect();
        let judged = links.into_iter().filter_map(|link| {
            let [.., kind] = link;
            let of_kind = || self.deliveries().filter(|(_, id)| self.message(*id).kind == kind);
            let since = |fails: &dyn Fn(usize) -> bool| {
                let on_link = || of_kind().filter(|(_, id)| self.link(*id) == link);
                let first = on_link().rev().take_while(|(step, _)| fails(*step)).last()?;
                on_link().all(|(step, _)| step >= first.0 || !cycle.contains(&step)).then_some(first)
            };
            // A reply that makes its receiver send more is not a request.
            let is_request = of_kind().any(|(_, id)| {
                self.file().steps.iter().any(|step| step.event.timer().is_some() && step.sent.contains(&id))
            });
            // A follower may forward a client's message.
            let is_clients = |id: MessageId| {
                let mut copies =
                    self.file().messages.iter().filter(|other| other.value == self.message(id).value);
                copies.any(|copy| self.is_client_address(&copy.from))
            };
            let is_idle = |step| is_silent(step) && is_unchanged(step);
            let (evidence, (step, id)) = if of_kind().any(|(_, id)| is_clients(id)) {
                let (step, id) = since(&is_idle)?;
                // A leader rightly ignores the copies of a request that it has taken.
                let is_new = self.deliveries().all(|(step, other)| other != id || is_idle(step));
                let is_duty = is_new && cycle.clone().all(|step| self.leads(link[1], step));
                (if is_duty { Evidence::Unanswered } else { Evidence::OfClient }, (step, id))
            } else if let Some(first) = since(&is_silent).filter(|_| {
                is_request
                    && (of_kind().any(|(step, _)| !is_silent(step))
                        || of_kind().all(|(step, _)| is_idle(step)))
            }) {
                (Evidence::Unanswered, first)
            } else {
                (
                    Evidence::Ineffective,
                    since(&|step| is_unchanged(step) && (!is_request || is_silent(step)))?,
                )
            };
            Some((evidence, self.stall(id, Some(step))))
        });
        judged.collect()
    }

    /// Whether a node has a role that is called `Leader` after a step, in a field of its own or of a node that it wraps.
    fn leads(&self, address: &str, step: usize) -> bool {
        let Some(node) = self.file().node(address) else { return false };
        let own = self.fields(self.state(node, step).fields);
        own.iter().chain(own.iter().flat_map(|(_, inner)| self.fields(*inner))).any(|(_, value)| {
            matches!(self.pool().entry(*value), Some(Entry::Record(name, _)) if name == "Leader")
        })
    }

    /// Whether a message between servers was lost before one of them became leader, and so was not needed.
    fn is_of_won_election(&self, stall: &Stall) -> bool {
        let (message, sent) =
            (self.message(stall.message), stall.sent.map_or(0, |sent| self.step_called(sent)));
        let has_won = |node: &&String| !self.leads(node, sent) && self.leads(node, self.len());
        let ends = [&message.from, &message.to];
        stall.ignored.is_none()
            && !ends.iter().any(|node| self.is_client_address(node))
            && ends.iter().any(has_won)
    }

    fn fields(&self, value: ValueId) -> &[(String, ValueId)] {
        match self.pool().entry(value) {
            Some(Entry::Record(_, fields)) => fields,
            _ => &[],
        }
    }

    /// Whether a message is of an earlier term, or view, than its sender is in at the end.
    fn is_stale(&self, id: MessageId) -> bool {
        let message = self.message(id);
        let Some(sender) = self.file().node(&message.from) else { return false };
        let fields = |value: ValueId| self.fields(value);
        let outer = fields(message.value);
        let own = fields(self.state(sender, self.len()).fields);
        outer.iter().chain(outer.iter().flat_map(|(_, inner)| fields(*inner))).any(|(name, value)| {
            let now = own.iter().find(|(field, _)| field.trim_start_matches("current_") == name);
            let is_number = |value: ValueId| matches!(self.pool().entry(value), Some(Entry::Int(_)));
            EPOCHS.contains(&name.as_str()) && now.is_some_and(|(_, now)| is_number(*now) && now != value)
        })
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::Value;

    use super::*;
    use crate::file::{Message, NodeInfo, NodeState, Step, Timer, TraceFile};

    /// A livelock of the nodes `a` and `b`, which are in term 2. A step is the message that it receives, or a timer of `a`, and those
    /// that it sends. The last two steps repeat.
    fn livelock(steps: &[(Option<MessageId>, &[MessageId])]) -> TraceFile {
        let mut file = TraceFile::default();
        let mut record = |name: &str, term| {
            file.pool.add(&Value::Record {
                name: name.to_owned(),
                fields: vec![("term".to_owned(), Value::Int(term))],
            })
        };
        let state = NodeState { fields: record("Node", 2), timers: Vec::new(), durable: None, up: true };
        let timer = Timer { value: record("Tick", 2), kind: "Tick".to_owned(), min_ns: 1, max_ns: 1 };
        let messages =
            [("a", "b", "Ask", 2), ("b", "a", "Answer", 2), ("a", "b", "Old", 1), ("a", "b", "Once", 2)];
        let messages = messages.map(|(from, to, kind, term)| Message {
            from: from.to_owned(),
            to: to.to_owned(),
            kind: kind.to_owned(),
            value: record(kind, term),
        });
        file.messages = messages.into();
        file.nodes =
            ["a", "b"].map(|name| NodeInfo { address: name.to_owned(), type_name: "Node".to_owned() }).into();
        file.start.nodes = vec![state.clone(); 2];
        for (received, sent) in steps {
            let tick = || Happening::Timer { node: "a".to_owned(), timer: timer.clone() };
            let event = received.map_or_else(tick, |message| Happening::Deliver { message });
            file.steps.push(Step { sent: sent.to_vec(), after: Some(state.clone()), ..Step::of(event) });
        }
        (file.verdict.kind, file.verdict.round) = ("livelock".to_owned(), 2);
        file
    }

    fn stalls(file: TraceFile) -> Vec<(MessageId, Option<usize>)> {
        Model::new(file).stalls().iter().map(|stall| (stall.message, stall.ignored)).collect()
    }

    /// Makes `a` the leader from the step with this index on.
    fn elect(file: &mut TraceFile, from: usize) {
        let record = |name: &str, fields| Value::Record { name: name.to_owned(), fields };
        let role = ("role".to_owned(), record("Leader", Vec::new()));
        let fields = file.pool.add(&record("Node", vec![role]));
        for at in from..file.steps.len() {
            if file.node_of(&file.steps[at].event) == "a" {
                file.steps[at].after.as_mut().unwrap().fields = fields;
            }
        }
    }

    #[test]
    fn an_unanswered_request_comes_first_and_a_stale_message_never() {
        let steps: [(_, &[_]); 5] =
            [(None, &[0, 2]), (Some(0), &[1]), (Some(0), &[]), (None, &[0]), (Some(0), &[])];
        assert_eq!(stalls(livelock(&steps)), [(0, Some(3)), (1, None)]);
    }

    #[test]
    fn a_lost_message_hides_those_that_rightly_have_no_effect() {
        let steps: [(_, &[_]); 5] =
            [(None, &[0, 3]), (Some(0), &[1]), (None, &[0]), (Some(0), &[1]), (Some(1), &[])];
        assert_eq!(stalls(livelock(&steps)), [(3, None)]);
    }

    #[test]
    fn a_message_of_an_election_that_was_won_is_not_missed() {
        let steps: [(_, &[_]); 5] =
            [(None, &[3]), (None, &[]), (None, &[0]), (Some(0), &[1]), (Some(1), &[0])];
        let mut file = livelock(&steps);
        assert_eq!(stalls(file.clone()), [(3, None)]);
        elect(&mut file, 1);
        assert!(!stalls(file).contains(&(3, None)));
    }

    #[test]
    fn only_a_leader_has_to_answer_a_client() {
        let mut file = livelock(&[(Some(0), &[1]), (None, &[3]), (Some(0), &[1]), (Some(1), &[])]);
        let client = file.pool.add(&Value::Record { name: "ClientWorker".to_owned(), fields: Vec::new() });
        file.start.nodes[1].fields = client;
        assert_eq!(stalls(file.clone()), [(3, None)]);
        elect(&mut file, 0);
        assert_eq!(stalls(file), [(1, Some(4)), (3, None)]);
    }
}
