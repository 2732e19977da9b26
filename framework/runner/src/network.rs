//! The network of a run: decides which messages arrive, when and how often, and which nodes' timers fire.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use framework::Address;
use framework::sorted::SortedMap;
use framework::testing::{Delivery, Links};
use serde::{Deserialize, Serialize};

use crate::chance::{Chance, Purpose, Rate, nanos};
use crate::latency::Latency;
use crate::timers;

/// The messages that a setting is about. The most special setting applies: that of the link, the sender, the receiver,
/// the network.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Scope {
    /// All messages.
    Network,
    /// The messages from the first to the second.
    Link(Address, Address),
    /// The messages that a node sends.
    Sender(Address),
    /// The messages to a node.
    Receiver(Address),
    /// The messages that a node sends, and those to it.
    Node(Address),
}

impl Scope {
    /// The addresses in it.
    pub(crate) fn addresses(self) -> impl Iterator<Item = Address> {
        let (first, second) = match self {
            Self::Network => (None, None),
            Self::Link(from, to) => (Some(from), Some(to)),
            Self::Sender(node) | Self::Receiver(node) | Self::Node(node) => (Some(node), None),
        };
        first.into_iter().chain(second)
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Network => f.write_str("all messages"),
            Self::Link(from, to) => write!(f, "messages from {from} to {to}"),
            Self::Sender(node) => write!(f, "messages from {node}"),
            Self::Receiver(node) => write!(f, "messages to {node}"),
            Self::Node(node) => write!(f, "messages from and to {node}"),
        }
    }
}

impl fmt::Debug for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// One setting, for the network and for parts of it.
#[derive(Clone, Debug, PartialEq)]
struct Scoped<T> {
    links: BTreeMap<(Address, Address), T>,
    senders: SortedMap<Address, T>,
    receivers: SortedMap<Address, T>,
    network: T,
}

impl<T: Copy> Scoped<T> {
    fn new(network: T) -> Self {
        Self { links: BTreeMap::new(), senders: SortedMap::new(), receivers: SortedMap::new(), network }
    }

    fn set(&mut self, scope: Scope, value: T) {
        match scope {
            Scope::Network => self.network = value,
            Scope::Link(from, to) => {
                self.links.insert((from, to), value);
            }
            Scope::Sender(node) => {
                self.senders.insert(node, value);
            }
            Scope::Receiver(node) => {
                self.receivers.insert(node, value);
            }
            Scope::Node(node) => {
                self.senders.insert(node, value);
                self.receivers.insert(node, value);
            }
        }
    }

    fn get(&self, from: Address, to: Address) -> T {
        self.links
            .get(&(from, to))
            .or_else(|| self.senders.get(&from))
            .or_else(|| self.receivers.get(&to))
            .copied()
            .unwrap_or(self.network)
    }
}

/// The treatment of messages, and whether timers fire. It may be changed at any time.
///
/// A message to oneself always arrives, at once. For any other message the most special setting of each kind applies:
/// that of the link, of the sender, of the receiver, of the network. A message is lost if its link is off when it is
/// sent or when it would arrive. The [`Links`] of the system come first: a fault that they rule out does not happen.
///
/// ```
/// use framework::Address;
/// use runner::{Network, Scope};
///
/// let (a, b) = (Address::server(1), Address::server(2));
/// let mut network = Network::default();
/// network.deliver_rate(Scope::Network, 0.8).duplicate_rate(Scope::Link(a, b), 0.5).link(b, a, false);
/// assert!(network.may_deliver(a, b) && !network.may_deliver(b, a));
/// ```
///
/// Source: DSLabs `TestSettings` and `RunSettings`; the switches are those of a search's [`Delivery`].
#[derive(Clone, Debug, PartialEq)]
pub struct Network {
    delivery: Delivery,
    deliver: Scoped<Rate>,
    duplicate: Scoped<Rate>,
    hold_back: Scoped<(Rate, Duration)>,
    latency: Scoped<Latency>,
}

impl Default for Network {
    /// Every message arrives once, after [`Latency::default`]; every timer fires.
    fn default() -> Self {
        Self {
            delivery: Delivery::default(),
            deliver: Scoped::new(Rate::ALWAYS),
            duplicate: Scoped::new(Rate::NEVER),
            hold_back: Scoped::new((Rate::NEVER, Duration::ZERO)),
            latency: Scoped::new(Latency::default()),
        }
    }
}

/// The rate at which messages arrive in an unreliable network.
const UNRELIABLE_DELIVER: f64 = 0.8;
const UNRELIABLE_DUPLICATE: f64 = 0.1;
const UNRELIABLE_HOLD_BACK: f64 = 0.1;
const UNRELIABLE_HOLD_BACK_TIME: Duration = Duration::from_millis(50);

/// The latency of a message to oneself. It is not zero, because a node that keeps sending to itself must not stop time.
const TO_ONESELF: u64 = 1_000;

impl Network {
    /// A fifth of all messages is lost, a tenth arrives twice, and a tenth is held back for up to 50 ms, so that others
    /// overtake it.
    pub fn unreliable(&mut self) -> &mut Self {
        self.deliver_rate(Scope::Network, UNRELIABLE_DELIVER)
            .duplicate_rate(Scope::Network, UNRELIABLE_DUPLICATE)
            .hold_back(Scope::Network, UNRELIABLE_HOLD_BACK, UNRELIABLE_HOLD_BACK_TIME)
    }

    /// Whether some messages may be lost by chance.
    pub(crate) fn is_lossy(&self) -> bool {
        self.deliver != Scoped::new(Rate::ALWAYS)
    }

    /// Resets all rates: no message is lost by chance, duplicated or held back. Links do not change.
    pub fn reliable(&mut self) -> &mut Self {
        let Self { deliver, duplicate, hold_back, .. } = Self::default();
        (self.deliver, self.duplicate, self.hold_back) = (deliver, duplicate, hold_back);
        self
    }

    /// Sets the probability that a message arrives. (DSLabs `networkDeliverRate`, `linkDeliverRate`, …)
    pub fn deliver_rate(&mut self, scope: Scope, rate: impl Into<Rate>) -> &mut Self {
        self.deliver.set(scope, rate.into());
        self
    }

    /// Sets the probability that a message that arrives does so a second time.
    pub fn duplicate_rate(&mut self, scope: Scope, rate: impl Into<Rate>) -> &mut Self {
        self.duplicate.set(scope, rate.into());
        self
    }

    /// Sets the probability that a message takes up to `at_most` longer than its latency, so that others overtake it.
    pub fn hold_back(&mut self, scope: Scope, rate: impl Into<Rate>, at_most: Duration) -> &mut Self {
        self.hold_back.set(scope, (rate.into(), at_most));
        self
    }

    /// Sets the latency of messages.
    pub fn latency(&mut self, scope: Scope, latency: Latency) -> &mut Self {
        self.latency.set(scope, latency);
        self
    }

    /// Switches the link from `from` to `to` on or off, in this direction only.
    pub fn link(&mut self, from: Address, to: Address, on: bool) -> &mut Self {
        self.delivery.link(from, to, on);
        self
    }

    /// Switches the messages that `node` sends on or off.
    pub fn sender(&mut self, node: Address, on: bool) -> &mut Self {
        self.delivery.sender(node, on);
        self
    }

    /// Switches the messages to `node` on or off.
    pub fn receiver(&mut self, node: Address, on: bool) -> &mut Self {
        self.delivery.receiver(node, on);
        self
    }

    /// Switches both directions of one node on or off.
    pub fn node(&mut self, node: Address, on: bool) -> &mut Self {
        self.delivery.node(node, on);
        self
    }

    /// Switches all messages on or off for which there is no more special setting.
    pub fn network(&mut self, on: bool) -> &mut Self {
        self.delivery.network(on);
        self
    }

    /// Splits the network: messages pass only within a group. Nodes without a group, also clients, are isolated;
    /// [`split`](Self::split) leaves them connected. See [`Delivery::partition`].
    pub fn partition<'a>(&mut self, groups: impl IntoIterator<Item = &'a [Address]>) -> &mut Self {
        self.delivery.partition(groups);
        self
    }

    /// Splits the network: no message passes between two groups. Nodes without a group keep all their links, so clients
    /// reach both sides. Replaces earlier settings of links and of the network.
    pub fn split<'a>(&mut self, groups: impl IntoIterator<Item = &'a [Address]>) -> &mut Self {
        self.delivery.split(groups);
        self
    }

    /// Undoes partitions and link settings.
    pub fn reconnect(&mut self) -> &mut Self {
        self.delivery.reconnect();
        self
    }

    /// Undoes every setting that blocks messages: partitions, and the switches of links, senders, receivers and the
    /// network. Rates and latencies do not change.
    pub fn heal(&mut self) -> &mut Self {
        self.delivery.heal();
        self
    }

    /// Switches the timers of one node on or off. Those that become due while they are off fire when they are on again.
    pub fn node_timers(&mut self, node: Address, on: bool) -> &mut Self {
        self.delivery.node_timers(node, on);
        self
    }

    /// Switches the timers on or off of all nodes without a setting of their own.
    pub fn timers(&mut self, on: bool) -> &mut Self {
        self.delivery.timers(on);
        self
    }

    /// Returns whether a message that is not lost by chance arrives.
    pub fn may_deliver(&self, from: Address, to: Address) -> bool {
        self.delivery.may_deliver(from, to)
    }

    /// Returns whether the timers of a node may fire.
    pub fn may_fire(&self, node: Address) -> bool {
        self.delivery.may_fire(node)
    }

    /// Returns how long each copy of a message takes that arrives: message `number` from one node to another, with the choices of
    /// a seed. A message may have no copy, and not more than two.
    pub fn copies(
        &self,
        seed: u64,
        from: Address,
        to: Address,
        number: u64,
    ) -> impl Iterator<Item = Duration> {
        let copies = self.fate(Chance::new(seed), Link::new(from, to, Links::Duplicating), number);
        copies.first.into_iter().chain(copies.second).map(Duration::from_nanos)
    }

    /// Describes the settings that differ from earlier ones, as they are now; `None` if no node would notice a difference.
    pub(crate) fn change_since(&self, before: &Self, nodes: &[Address]) -> Option<String> {
        let mut parts = Vec::new();
        if self.blocked(nodes) != before.blocked(nodes) {
            parts.push(self.describe_links(nodes));
        }
        let stopped = |network: &Self| names(nodes.iter().filter(|node| !network.may_fire(**node)));
        match stopped(self) {
            now if now == stopped(before) => {}
            now if now.is_empty() => parts.push("no timer is paused any more".to_owned()),
            now => parts.push(format!("the timers of {now} are paused")),
        }
        let chances = |it: &Self| (it.deliver.clone(), it.duplicate.clone(), it.hold_back.clone());
        match chances(self) {
            now if now == chances(before) => {}
            now if now == chances(&Self::default()) => parts.push("the network is reliable again".to_owned()),
            _ => parts.push("the rates of lost, duplicated or delayed messages change".to_owned()),
        }
        parts.extend((self.latency != before.latency).then(|| "the latency changes".to_owned()));
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    /// The links between different nodes that are off.
    fn blocked(&self, nodes: &[Address]) -> Vec<(Address, Address)> {
        let links = nodes.iter().flat_map(|from| nodes.iter().map(|to| (*from, *to)));
        links.filter(|(from, to)| from != to && !self.may_deliver(*from, *to)).collect()
    }

    fn describe_links(&self, nodes: &[Address]) -> String {
        let blocked = self.blocked(nodes);
        let (alone, others): (Vec<Address>, Vec<Address>) = nodes.iter().partition(|node| {
            blocked.iter().filter(|(from, to)| from == *node || to == *node).count() == 2 * (nodes.len() - 1)
        });
        let mut senders: SortedMap<String, Vec<Address>> = SortedMap::new();
        for links in self.blocked(&others).chunk_by(|a, b| a.0 == b.0) {
            senders.entry(names(links.iter().map(|(_, to)| to))).or_default().push(links[0].0);
        }
        let verb = if alone.len() == 1 { "is" } else { "are" };
        let alone = (!alone.is_empty()).then(|| format!("{} {verb} cut off", names(&alone)));
        let links = senders.iter().map(|(to, from)| format!("{} cannot reach {to}", names(from)));
        let parts: Vec<String> = alone.into_iter().chain(links).collect();
        if parts.is_empty() { "all links work again".to_owned() } else { parts.join("; ") }
    }

    /// The fate of message `number` from one node to another: how many nanoseconds each copy of it takes.
    pub(crate) fn fate(&self, chance: Chance, link: Link, number: u64) -> Copies {
        let Link { from, to, id, kind } = link;
        if from == to {
            return Copies { first: Some(TO_ONESELF), second: None };
        }
        let draw = |purpose, copy: u64| chance.draw(purpose, [id, number, copy]);
        let lost = !self.delivery.may_deliver(from, to)
            || !draw(Purpose::Delivery, 0).happens(self.deliver.get(from, to));
        if lost && kind.may_lose() {
            return Copies { first: None, second: None };
        }
        let latency = |copy| {
            let latency = self
                .latency
                .get(from, to)
                .draw(draw(Purpose::Latency, 2 * copy), draw(Purpose::Latency, 2 * copy + 1));
            let (rate, at_most) = self.hold_back.get(from, to);
            if draw(Purpose::HoldBack, copy).happens(rate) {
                latency.saturating_add(draw(Purpose::HoldBackTime, copy).between(0, nanos(at_most)))
            } else {
                latency
            }
        };
        let twice = !kind.consume() && draw(Purpose::Duplication, 0).happens(self.duplicate.get(from, to));
        Copies { first: Some(latency(0)), second: twice.then(|| latency(1)) }
    }
}

fn names<'a>(nodes: impl IntoIterator<Item = &'a Address>) -> String {
    nodes.into_iter().map(Address::to_string).collect::<Vec<_>>().join(", ")
}

/// A sender, a receiver, and a number that identifies the two in choices.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Link {
    pub(crate) from: Address,
    pub(crate) to: Address,
    pub(crate) id: u64,
    pub(crate) kind: Links,
}

impl Link {
    pub(crate) fn new(from: Address, to: Address, kind: Links) -> Self {
        Self { from, to, kind, id: timers::id(from).rotate_left(1) ^ timers::id(to) }
    }
}

/// The latencies of the copies of a message that arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Copies {
    pub(crate) first: Option<u64>,
    pub(crate) second: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Address = Address::server(1);
    const B: Address = Address::server(2);

    #[test]
    fn messages_are_lost_doubled_and_held_back_at_their_rates() {
        let mut network = Network::default();
        network.unreliable().latency(Scope::Network, Latency::fixed(Duration::from_nanos(5)));
        let link = Link { from: A, to: B, id: 9, kind: Links::Duplicating };
        let fates: Vec<Copies> = (0..10_000).map(|i| network.fate(Chance::new(1), link, i)).collect();
        let count = |which: fn(&Copies) -> bool| fates.iter().filter(|copies| which(copies)).count();
        // Five standard deviations are at most 200.
        assert!(count(|c| c.first.is_some()).abs_diff(8_000) < 200);
        assert!(count(|c| c.second.is_some()).abs_diff(800) < 150);
        assert!(count(|c| c.first.is_some_and(|time| time > 5)).abs_diff(800) < 150);
        assert!(count(|c| c.first.is_some_and(|time| time > 50_000_005)) == 0);
        network.deliver_rate(Scope::Receiver(B), 0.0);
        assert_eq!(network.fate(Chance::new(1), link, 0).first, None);
        network.deliver_rate(Scope::Sender(A), 1.0).duplicate_rate(Scope::Link(A, B), 1.0).reliable();
        network.duplicate_rate(Scope::Link(A, B), 1.0);
        assert_eq!(network.fate(Chance::new(1), link, 0), Copies { first: Some(5), second: Some(5) });
    }

    #[test]
    fn a_change_is_described_by_what_holds_after_it() {
        let (mut network, c) = (Network::default(), Address::server(3));
        let mut after = |change: &dyn Fn(&mut Network) -> &mut Network| {
            let before = network.clone();
            change(&mut network).change_since(&before, &[A, B, c]).unwrap_or_default()
        };
        assert_eq!(after(&|it| it.node(c, false)), "server3 is cut off");
        assert_eq!(after(&|it| it.link(A, B, false)), "server3 is cut off; server1 cannot reach server2");
        assert_eq!(after(&|it| it.heal().receiver(c, false)), "server1, server2 cannot reach server3");
        assert_eq!(
            after(&|it| it.heal().node_timers(B, false)),
            "all links work again; the timers of server2 are paused"
        );
        assert_eq!(after(&Network::unreliable), "the rates of lost, duplicated or delayed messages change");
        assert_eq!(after(&Network::reliable), "the network is reliable again");
        assert_eq!(after(&Network::heal), "");
    }
}
