//! Finds the messages that may be why progress has stopped.
//!
//! Most messages of a livelock have no effect, and rightly so. The telling ones are a lost message that nothing has replaced, and then a
//! request that is no longer answered. If a client waits, they are those of its [chain](super::chain).

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::Stall;
use crate::file::{Happening, Message, MessageId, VerdictKind};
use crate::model::Model;
use crate::values::{Entry, ValueId};

/// The largest number of messages that are named.
const MESSAGES_MAX: usize = 3;
/// The names of fields that number a protocol's rounds.
const EPOCHS: [&str; 5] = ["term", "view", "ballot", "epoch", "round"];

/// The strength of the evidence against a message, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// It never arrived, and no later one of its kind did.
    Lost,
    /// The same, but a copy reached another node.
    LostCopy,
    /// It keeps arriving without an answer, although its kind has been answered, or has never had any effect. A client's counts
    /// only at a leader.
    Unanswered,
}

impl Model {
    /// The messages to look at, the likeliest first. Nodes outside the cycle are partitioned away, so their messages do not count.
    pub(crate) fn stalls(&self) -> Vec<Stall> {
        let file = self.file();
        if let Some(whole) = self.with_earlier_steps() {
            return whole.stalls();
        }
        if self.is_surveyed() || self.layers().is_some() && file.verdict.kind == VerdictKind::Livelock {
            return Vec::new();
        }
        let round = match (file.verdict.round, file.verdict.kind) {
            // A run that makes no progress need not repeat a state; its second half stands for the cycle.
            (0, VerdictKind::Livelock) => (self.len() - self.stage_start()).div_ceil(2),
            (0, VerdictKind::TimeUp | VerdictKind::Waited)
                if (0..self.nodes()).any(|node| !self.state(node, self.len()).timers.is_empty()) =>
            {
                self.len().div_ceil(2)
            }
            (round, _) => round.min(self.len()),
        };
        let cycle = self.len() - round + 1..=self.len();
        let steps = if round == 0 { 1..=self.len() } else { cycle.clone() };
        let active: BTreeSet<usize> = steps.filter_map(|step| self.acting(step)).collect();
        // The path to a missed goal stops early, so its messages may still arrive.
        let stops_early =
            file.verdict.is_absence() && !file.is_of_run() || file.verdict.kind == VerdictKind::GoalLost;
        let chain = self.command_chain().filter(|_| !stops_early);
        let is_cut =
            |message: &Message| file.network.links_off.contains(&(message.from.clone(), message.to.clone()));
        // A node without timers is silent by itself, and need not be cut off.
        let is_silent =
            |node: usize| self.state(node, self.len()).up && self.state(node, self.len()).timers.is_empty();
        let is_active = |address: &str| {
            stops_early || file.node(address).is_some_and(|node| active.contains(&node) || is_silent(node))
        };
        let mut found = self.undelivered(*cycle.start());
        if stops_early {
            let dropped = self.lost(self.len());
            found.retain(|(_, stall)| dropped.contains(&stall.message));
        }
        found.extend(self.ignored(&cycle));
        found.retain(|(_, stall)| {
            let message = self.message(stall.message);
            is_active(&message.from)
                && is_active(&message.to)
                && (file.verdict.kind == VerdictKind::Stuck || !is_cut(message))
                && !self.is_stale(stall.message)
                && !self.is_embedded_message(stall.message)
                && !self.is_of_won_election(stall)
                // Of a part of a run, the rest may be routine.
                && (!self.is_cut()
                    || chain.as_ref().is_some_and(|chain| chain.contains(stall.message))
                    || self.is_lost_for_good(stall))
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
        // A test drops all messages at once, and the older ones are mostly routine.
        let latest = found.iter().filter_map(|(_, stall)| stall.sent).max();
        found.retain(|(_, stall)| !stops_early || stall.sent == latest);
        let has_no_copy = found.first().is_some_and(|(evidence, _)| *evidence == Evidence::Lost);
        found.retain(|(evidence, _)| !has_no_copy || *evidence != Evidence::LostCopy);
        let mut kinds = BTreeSet::new();
        found.retain(|(_, stall)| kinds.insert(&self.message(stall.message).kind));
        let (mut lost, mut unanswered): (Vec<_>, Vec<_>) =
            found.into_iter().map(|(_, stall)| stall).partition(|stall| stall.ignored.is_none());
        let kind = |stall: &Stall| &self.message(stall.message).kind;
        let value = |stall: &Stall| self.message(stall.message).value;
        // A run may wait for a node that is cut off, whereas a livelock has to progress without it.
        let counts = |id| {
            !self.is_stale(id)
                && (file.verdict.kind != VerdictKind::Livelock || is_active(&self.message(id).to))
        };
        let end =
            chain.and_then(|chain| self.dead_end(&chain, |id| counts(id) && !self.is_embedded_message(id)));
        if let Some(end) = end.filter(|end| lost.iter().all(|lost| value(lost) != value(end))) {
            unanswered.retain(|stall| kind(stall) != kind(&end));
            // A message to a node that is cut off says less than one that is ignored.
            unanswered.insert(if end.ignored.is_some() { 0 } else { unanswered.len().min(1) }, end);
        }
        lost.truncate(MESSAGES_MAX - usize::from(!unanswered.is_empty()));
        lost.into_iter().chain(unanswered).take(MESSAGES_MAX).collect()
    }

    /// Whether the file itself names the repeated messages, which it knows from more events than it has.
    pub(super) fn is_surveyed(&self) -> bool {
        self.layers().is_some() && self.file().ending().is_some()
    }

    /// The [whole](Self::whole) model, if it has more steps than this one.
    pub(super) fn with_earlier_steps(&self) -> Option<&Self> {
        let has_more = || self.file().earlier().is_some_and(|earlier| !earlier.steps.is_empty());
        self.whole.get_or_init(|| has_more().then(|| Box::new(Self::whole(self.file().clone())))).as_deref()
    }

    fn is_client_address(&self, address: &str) -> bool {
        self.file().node(address).is_some_and(|node| self.is_client(node))
    }

    fn link(&self, id: MessageId) -> [&str; 3] {
        let message = self.message(id);
        [&message.from, &message.to, &message.kind]
    }

    /// The messages that arrive, each with its step.
    pub(super) fn deliveries(&self) -> impl DoubleEndedIterator<Item = (usize, MessageId)> {
        (1..=self.len()).filter_map(|step| Some((step, self.step(step)?.event.message()?)))
    }

    /// The same for a message and for the equal ones that its sender addresses to other nodes.
    pub(super) fn arrivals_of_copies(&self, id: MessageId) -> impl Iterator<Item = (usize, MessageId)> {
        let content = |id: MessageId| (&self.message(id).from, self.message(id).value);
        self.deliveries().filter(move |(_, copy)| content(*copy) == content(id))
    }

    /// `ignored` is the step in which the message arrived.
    pub(super) fn stall(&self, message: MessageId, ignored: Option<usize>) -> Stall {
        let steps = &self.file().steps;
        let before = &steps[..ignored.map_or(steps.len(), |step| step - 1)];
        let sent = before.iter().rposition(|step| step.sent.contains(&message));
        Stall {
            message,
            sent: sent.map(|at| self.number(at + 1)),
            ignored: ignored.map(|step| self.number(step)),
            waiting: None,
        }
    }

    /// The last message of each kind on each link, if it was sent before the step `cycle` and never arrived; the latest first.
    fn undelivered(&self, cycle: usize) -> Vec<(Evidence, Stall)> {
        let file = self.file();
        let arrived: BTreeSet<MessageId> = file.events().filter_map(Happening::message).collect();
        let values: BTreeSet<ValueId> = arrived.iter().map(|id| self.message(*id).value).collect();
        let repeating = file.steps[cycle - 1..]
            .iter()
            .flat_map(|step| step.sent.iter().copied().chain(step.event.message()));
        let mut known: BTreeSet<_> = repeating.map(|id| self.link(id)).collect();
        let sent = file.start.network.iter().chain(file.steps.iter().flat_map(|step| &step.sent));
        let lost = sent.rev().copied().filter(|id| known.insert(self.link(*id)) && !arrived.contains(id));
        // Another node may have sent the receiver the same.
        let content = |id: &MessageId| (&self.message(*id).to, self.message(*id).value);
        let received: BTreeSet<_> = arrived.iter().map(content).collect();
        let lost = lost.filter(|id| !received.contains(&content(id)));
        let evidence =
            |id| if values.contains(&self.message(id).value) { Evidence::LostCopy } else { Evidence::Lost };
        lost.map(|id| (evidence(id), self.stall(id, None))).collect()
    }

    /// For each kind and link whose messages achieve nothing in the cycle, the arrival since which that is so.
    fn ignored(&self, cycle: &RangeInclusive<usize>) -> Vec<(Evidence, Stall)> {
        let is_silent = |step: usize| self.sends_nothing(step);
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
                self.file().steps.iter().any(|step| {
                    step.event.timer().is_some_and(|timer| !timer.is_choice()) && step.sent.contains(&id)
                })
            });
            // A follower may forward a client's message.
            let is_clients = |id: MessageId| {
                let mut copies =
                    self.file().messages.iter().filter(|other| other.value == self.message(id).value);
                copies.any(|copy| self.is_client_address(&copy.from))
            };
            let is_idle = |step| is_silent(step) && self.is_unchanged(step);
            let (step, id) = if of_kind().any(|(_, id)| is_clients(id)) {
                // Earlier commands may have been answered, and a follower rightly ignores all.
                let (_, last) = of_kind().rfind(|(_, id)| self.link(*id) == link)?;
                let is_last = |step: usize| self.file().steps[step - 1].event.message() == Some(last);
                let (step, id) = since(&|step| is_last(step) && self.leads(link[1], step) && is_idle(step))?;
                // A leader rightly ignores the copies of a request that it has taken.
                let is_new = self.deliveries().all(|(step, other)| other != id || is_idle(step));
                let is_duty = is_new && cycle.clone().all(|step| self.leads(link[1], step));
                is_duty.then_some((step, id))?
            } else {
                let is_due =
                    of_kind().any(|(step, _)| !is_silent(step)) || of_kind().all(|(step, _)| is_idle(step));
                since(&is_silent).filter(|_| is_request && is_due)?
            };
            // A server that keeps asking another service is polling it, and rightly gets no answer until there is news.
            let type_of = |address: &str| self.file().node(address).map(|node| self.type_name(node));
            let is_polling = !is_clients(id) && type_of(link[0]) != type_of(link[1]);
            // A request to a whole group is for its leader to answer.
            let is_for_another = !self.leads(link[1], step)
                && self.arrivals_of_copies(id).any(|(step, copy)| self.leads(&self.message(copy).to, step));
            (!is_polling && !is_for_another).then(|| (Evidence::Unanswered, self.stall(id, Some(step))))
        });
        judged.collect()
    }

    /// Whether a step's handler returns without having sent anything.
    pub(super) fn sends_nothing(&self, step: usize) -> bool {
        self.end_of_handler(step).and_then(|end| self.step(end)).is_some_and(|end| end.sent.is_empty())
    }

    /// Whether a step's handler leaves the fields of its node as they are.
    pub(super) fn is_unchanged(&self, step: usize) -> bool {
        self.acting(step)
            .zip(self.end_of_handler(step))
            .is_some_and(|(node, end)| self.state(node, step - 1).fields == self.state(node, end).fields)
    }

    /// Whether a node has a role that is called `Leader` after a step, in a field of its own or of a node that it wraps.
    pub(super) fn leads(&self, address: &str, step: usize) -> bool {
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

    pub(in crate::model) fn fields(&self, value: ValueId) -> &[(String, ValueId)] {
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
    use crate::file::{NodeInfo, NodeState, Step, Timer, TraceFile};
    use crate::text::Explanation;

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
        (file.verdict.kind, file.verdict.round) = (VerdictKind::Livelock, 2);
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
    fn a_lost_message_comes_first_and_neither_a_stale_one_nor_polling_is_named() {
        let steps: [(_, &[_]); 5] =
            [(None, &[0, 2]), (Some(0), &[1]), (Some(0), &[]), (None, &[0]), (Some(0), &[])];
        let mut file = livelock(&steps);
        assert_eq!(stalls(file.clone()), [(1, None), (0, Some(3))]);
        file.nodes[1].type_name = "Master".to_owned();
        assert_eq!(stalls(file), [(1, None)]);
    }

    #[test]
    fn a_sender_that_has_gone_silent_is_not_taken_to_be_cut_off() {
        let file = livelock(&[(Some(0), &[1]), (None, &[]), (None, &[])]);
        assert_eq!(stalls(file), [(1, None)]);
    }

    #[test]
    fn a_stall_without_a_message_blames_no_event() {
        assert_eq!(Model::new(livelock(&[(None, &[]), (None, &[])])).suspect_events(), [0; 0]);
    }

    #[test]
    fn an_answer_after_a_choice_is_an_answer() {
        let mut file = livelock(&[(None, &[0]), (Some(0), &[]), (None, &[1]), (Some(1), &[])]);
        let choice =
            Timer { min_ns: 0, max_ns: u64::MAX - 2, ..file.steps[0].event.timer().unwrap().clone() };
        file.verdict.round = 4;
        assert_eq!(stalls(livelock(&[(None, &[0]), (Some(0), &[])])), [(0, Some(2))]);
        file.steps[2].event = Happening::Timer { node: "b".to_owned(), timer: choice.clone() };
        file.steps[1].after.as_mut().unwrap().timers.push(choice);
        let model = Model::new(file.clone());
        assert_eq!([1, 2, 3].map(|event| model.completion(event)), [Some(1), Some(3), Some(3)]);
        assert_eq!(stalls(file.clone()), []);
        file.steps.truncate(2);
        assert_eq!(Model::new(file).completion(2), None);
    }

    #[test]
    fn a_run_that_has_gone_quiet_names_what_it_lost_unless_it_was_cut() {
        let mut file = livelock(&[(None, &[0]), (Some(0), &[1]), (None, &[])]);
        (file.search.strategy, file.verdict.kind, file.verdict.round) =
            ("run".to_owned(), VerdictKind::TimeUp, 0);
        assert_eq!(Model::new(file.clone()).suspect_events(), [2]);
        assert_eq!(stalls(file.clone()), [(1, None)]);
        let mut unheard = TraceFile { steps: file.steps[2..].to_vec(), ..file.clone() };
        unheard.start.network = vec![0];
        assert_eq!(stalls(unheard), [(0, None)]);
        file.search.found_len = 30_000;
        assert_eq!(Model::new(file).culprit(), None);
    }

    #[test]
    fn a_message_that_is_sent_again_or_may_still_arrive_is_not_lost() {
        let mut file = livelock(&[(None, &[3]), (None, &[0, 3]), (Some(0), &[1]), (Some(1), &[])]);
        file.verdict.round = 3;
        assert_eq!(stalls(file.clone()), []);
        (file.verdict.kind, file.verdict.round) = (VerdictKind::GoalNotFound, 0);
        assert_eq!(stalls(file.clone()), []);
        file.steps[1].lost = vec![3];
        assert_eq!(stalls(file), [(3, None)]);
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
        assert_eq!(stalls(file.clone()), [(3, None), (1, Some(4))]);
        file.messages.push(Message { value: file.messages[3].value, ..file.messages[1].clone() });
        file.steps.insert(0, Step { event: Happening::Deliver { message: 4 }, ..file.steps[3].clone() });
        assert_eq!(stalls(file).last(), Some(&(1, Some(5))), "an earlier command is not the unanswered one");
    }

    #[test]
    fn remarks_say_that_a_message_was_dropped_or_that_its_receiver_is_down() {
        let said = |file: &TraceFile| Explanation::of(&Model::new(file.clone())).unwrap().remarks.join("\n");
        let mut file = livelock(&[(None, &[3]), (None, &[])]);
        (file.verdict.kind, file.verdict.round) = (VerdictKind::GoalNotFound, 0);
        file.steps[0].lost = vec![3];
        assert_eq!(said(&file), "lost: what a sent b in event 1 was dropped: Once { term: 2 }");
        file.start.nodes[1].up = false;
        assert!(said(&file).ends_with("Once { term: 2 }; b is down at the end"), "{}", said(&file));
    }

    #[test]
    fn a_follower_need_not_answer_what_its_leader_gets_too() {
        let mut file = livelock(&[(None, &[0, 4]), (Some(4), &[]), (Some(0), &[])]);
        file.verdict.round = 3;
        file.messages.push(Message { to: "c".to_owned(), ..file.messages[0].clone() });
        file.nodes.push(NodeInfo { address: "c".to_owned(), ..file.nodes[0].clone() });
        file.start.nodes.push(file.start.nodes[0].clone());
        assert_eq!(stalls(file.clone()), [(4, Some(2))]);
        let role = ("role".to_owned(), Value::Record { name: "Leader".to_owned(), fields: Vec::new() });
        let leader = file.pool.add(&Value::Record { name: "Node".to_owned(), fields: vec![role] });
        (file.start.nodes[1].fields, file.steps[2].after.as_mut().unwrap().fields) = (leader, leader);
        assert_eq!(stalls(file), [(0, Some(3))]);
    }
}
