//! Finds the messages of an application that are sent again and again during a stall, and what becomes of them.

use std::collections::{BTreeMap, BTreeSet};

use framework::Address;
use framework::testing::picture::Layers;
use framework::testing::{Envelope, Event, Payload, View};
use trace::file::Column;
use trace::model::label;
use trace::values::Values;

use super::Stall;

/// The largest number of messages between groups that are named.
const MESSAGES_MAX: usize = 2;
/// The longest text of a message.
const TEXT_MAX: usize = 130;
/// The arrival at a leader that is suspect. Before it, the leader may rightly wait until the message is replicated.
const SUSPECT_ARRIVAL: usize = 4;

/// Whether a message belongs to the embedded protocol. One between groups never does, even if it is wrapped as a request of that protocol.
pub fn is_embedded(layers: &Layers, from: Address, to: Address, message: &Payload) -> bool {
    let groups = (layers.group_of)(from).zip((layers.group_of)(to));
    groups.is_none_or(|(from, to)| from == to) && layers.embeds(message)
}

/// The messages of a path, without those of the embedded protocol.
pub(super) struct Repeats {
    layers: &'static Layers,
    /// The number of events before the last part of the stall.
    lasting: usize,
    /// The number of events so far.
    last: usize,
    /// By the sender, or its group, and the content.
    messages: BTreeMap<(String, Payload), Fate>,
}

/// The history of one message.
#[derive(Default)]
struct Fate {
    first_sent: usize,
    last_sent: usize,
    senders: BTreeSet<Address>,
    /// Its receivers during the last part of the stall, or else those of the last copies.
    receivers: BTreeSet<Address>,
    last_arrival: Option<usize>,
    /// The first arrivals at each node while it leads.
    at_leaders: BTreeMap<Address, Vec<usize>>,
    /// The last immediate answer during the last part of the stall.
    answer: Option<Payload>,
}

impl Fate {
    /// An arrival at the latest leader among its present receivers.
    fn suspect(&self) -> Option<usize> {
        self.receivers.iter().filter_map(|receiver| self.at_leaders.get(receiver)?.last().copied()).max()
    }
}

/// A message with its history.
struct Traced<'a> {
    sender: &'a str,
    message: &'a Payload,
    fate: &'a Fate,
}

/// The repeated messages of a stall.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) sentences: Vec<String>,
    /// An event in which the oldest one between groups arrives.
    pub(super) between_groups: Option<usize>,
    /// The same for a client's request.
    pub(super) of_client: Option<usize>,
}

impl Repeats {
    pub(super) fn new(layers: &'static Layers, lasting: usize) -> Self {
        Self { layers, lasting, last: 0, messages: BTreeMap::new() }
    }

    fn party(&self, node: Address) -> String {
        (self.layers.group_of)(node).unwrap_or_else(|| node.to_string())
    }

    /// Notes an event with the messages that it sends, and the row of its node.
    pub(super) fn note(
        &mut self,
        number: usize,
        event: &Event,
        mut sent: Vec<(Address, Payload)>,
        row: &[Column],
    ) {
        self.last = number;
        sent.retain(|(to, message)| !is_embedded(self.layers, event.node(), *to, message));

        if let Event::Deliver(Envelope { from, message, .. }) = event
            && let Some(fate) = self.messages.get_mut(&(self.party(*from), message.clone()))
        {
            fate.last_arrival = Some(number);
            let leads = row.iter().any(|column| column.name == Layers::LEADER && !column.text.is_empty());
            let arrivals = fate.at_leaders.entry(event.node()).or_default();
            if leads && arrivals.len() < SUSPECT_ARRIVAL {
                arrivals.push(number);
            }
            if let Some((_, answer)) = sent.iter().rfind(|(to, _)| to == from && number > self.lasting) {
                fate.answer = Some(answer.clone());
            }
        }

        for (to, message) in sent {
            let entry = self.messages.entry((self.party(event.node()), message));
            let fate = entry.or_insert_with(|| Fate { first_sent: number, ..Fate::default() });
            if fate.last_sent < number && fate.last_sent <= self.lasting {
                fate.receivers.clear();
            }
            fate.last_sent = number;
            fate.senders.insert(event.node());
            fate.receivers.insert(to);
        }
    }

    /// Describes the repeated messages between groups. Without any, it describes the last one if the groups are blocked, and else a
    /// repeated request of a client.
    pub(super) fn findings(&self, end: &View<'_>, stall: Stall, is_blocked: bool) -> Findings {
        let in_groups =
            |nodes: &BTreeSet<Address>| nodes.iter().all(|it| (self.layers.group_of)(*it).is_some());
        let all = self.messages.iter().map(|((sender, message), fate)| Traced { sender, message, fate });
        let mut to_groups = Vec::from_iter(all.filter(|it| in_groups(&it.fate.receivers)));
        to_groups.sort_by_key(|it| it.fate.first_sent);
        let (between_groups, others): (Vec<_>, Vec<_>) =
            to_groups.into_iter().partition(|it| in_groups(&it.fate.senders));

        let is_repeated = |it: &&Traced<'_>| match stall {
            // A young message that was under way when the last part began ends early in it.
            Stall::Run(lasting) => {
                let Fate { first_sent, last_sent, .. } = *it.fate;
                let is_old = last_sent - first_sent > self.last - lasting;
                first_sent <= lasting
                    && last_sent > if is_old { lasting } else { lasting.midpoint(self.last) }
            }
            Stall::Searched(lasting) => it.fate.last_sent > lasting,
        };
        let mut repeated: Vec<&Traced<'_>> = Vec::new();
        for next in between_groups.iter().filter(is_repeated) {
            if repeated.iter().all(|earlier| earlier.fate.answer.as_ref() != Some(next.message)) {
                repeated.push(next);
            }
        }
        if let Some(oldest) = repeated.first() {
            // A message that is repeated despite its answer points to the handler of the answer.
            let answer = between_groups.iter().find(|it| oldest.fate.answer.as_ref() == Some(it.message));
            return Findings {
                sentences: repeated.iter().take(MESSAGES_MAX).map(|it| self.repetition(it, end)).collect(),
                between_groups: answer.unwrap_or(oldest).fate.suspect(),
                of_client: None,
            };
        }

        if is_blocked {
            let last = between_groups.iter().max_by_key(|it| it.fate.last_sent);
            return Findings { sentences: vec![self.silence(last, end, stall)], ..Findings::default() };
        }

        let is_of_client = |it: &&Traced<'_>| it.fate.senders.iter().all(|node| end.worker(*node).is_some());
        let can_arrive = |it: &&Traced<'_>| it.fate.receivers.iter().any(|node| end.is_up(*node));
        let request = others.iter().filter(is_repeated).filter(can_arrive).find(is_of_client);
        let sentences = Vec::from_iter(request.map(|it| self.repetition(it, end)));
        let of_client = request.and_then(|it| it.fate.suspect());
        Findings { sentences, between_groups: None, of_client }
    }

    fn repetition(&self, Traced { sender, message, fate }: &Traced<'_>, end: &View<'_>) -> String {
        let sends = format!(
            "{sender} keeps sending {} to {}, first in event {}",
            text(message),
            self.receivers(fate, end),
            fate.first_sent
        );
        match &fate.answer {
            Some(answer) => format!("repeated: {sends}, although it is answered with {}", text(answer)),
            None if self.may_be_answered(sender, fate) => {
                format!("repeated: {sends}; at the end, its handler sends no immediate answer")
            }
            None if fate.last_arrival > Some(self.lasting) => {
                format!("unanswered: {sends}; at the end it arrives, but its handler sends nothing back")
            }
            None => format!("unanswered: {sends}; the last copies do not arrive in this trace"),
        }
    }

    /// Whether the receivers of a message still send its sender anything else. They may answer only once it is replicated.
    fn may_be_answered(&self, sender: &str, fate: &Fate) -> bool {
        let mut recent =
            self.messages.values().filter(|it| it.last_sent > self.lasting && !std::ptr::eq(*it, fate));
        recent.any(|other| {
            !other.senders.is_disjoint(&fate.receivers)
                && other.receivers.iter().any(|it| self.party(*it) == sender)
        })
    }

    /// Says that no group repeats a message. `last` is the last one that a group has sent.
    fn silence(&self, last: Option<&Traced<'_>>, end: &View<'_>, stall: Stall) -> String {
        let path = if matches!(stall, Stall::Run(_)) { "run" } else { "trace" };
        let Some(Traced { sender, message, fate }) = last else {
            return format!("no group sends a message to a group in this {path}");
        };

        let sends = format!("{sender} sends {} to {}", text(message), self.receivers(fate, end));
        if fate.first_sent <= self.lasting {
            format!(
                "the groups fall silent: their last message in this {path} is that of event {}, where {sends}",
                fate.last_sent
            )
        } else {
            format!("the groups keep sending new messages; in event {}, {sends}", fate.last_sent)
        }
    }

    /// The receivers of a message. All servers of a group are named as the group.
    fn receivers(&self, fate: &Fate, end: &View<'_>) -> String {
        let name = |receiver: &Address| {
            let group = self.party(*receiver);
            let mut peers = end.addresses().filter(|node| self.party(*node) == group);
            if peers.all(|peer| fate.receivers.contains(&peer)) { group } else { receiver.to_string() }
        };
        let mut names = Vec::from_iter(fate.receivers.iter().map(name));
        names.dedup();
        names.join(" and ")
    }
}

fn text(message: &Payload) -> String {
    let mut pool = Values::default();
    let value = pool.add(&message.value());
    label::abridged(&pool, value, TEXT_MAX)
}
