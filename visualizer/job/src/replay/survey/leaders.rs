//! Finds the timeouts that keep a run from having a lasting leader.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use framework::Address;
use framework::testing::Event;
use trace::file::Column;

/// The column of a picture that has a node's role, and its values.
const ROLE: &str = "role";
const LEADER: &str = "leader";
const CANDIDATE: &str = "candidate";
/// The number of events for which a run knows its losses.
const KNOWN_EVENTS: usize = 80_000;

/// The leaders and the elections of a run.
pub(super) struct Leaders<'a> {
    /// For each node, the events that sent a message from or to it which was lost.
    losses: &'a BTreeMap<Address, BTreeSet<usize>>,
    /// The nodes that lead, each with the event since which it does.
    leading: BTreeMap<Address, usize>,
    has_had_leader: bool,
    /// For a healthy leader, the first timeout that threatens it. It is an ousting once that leader steps down.
    threats: BTreeMap<Address, Finding>,
    /// The timeouts that have ended a healthy leadership: the first, and the number of the last.
    first_ousting: Option<Finding>,
    last_ousting: usize,
    /// The first timeout that started an election, and the nodes and the lengths of all such timeouts.
    first_campaign: Option<usize>,
    candidates: BTreeSet<Address>,
    lengths: BTreeSet<Option<Duration>>,
}

/// A timeout to look at, and what it does.
pub(super) struct Finding {
    pub(super) event: usize,
    pub(super) sentence: String,
}

impl<'a> Leaders<'a> {
    pub(super) fn new(losses: &'a BTreeMap<Address, BTreeSet<usize>>) -> Self {
        Self {
            losses,
            leading: BTreeMap::new(),
            has_had_leader: false,
            threats: BTreeMap::new(),
            first_ousting: None,
            last_ousting: 0,
            first_campaign: None,
            candidates: BTreeSet::new(),
            lengths: BTreeSet::new(),
        }
    }

    /// Notes an event that has changed the row of its node. A node that is down has an empty row.
    pub(super) fn note(&mut self, number: usize, event: &Event, row: &[Column]) {
        let node = event.node();
        let role = row.iter().find(|column| column.name == ROLE).map_or("", |column| &column.text);

        if let Event::Fire { timer, .. } = event {
            if let Some((leader, sentence)) = self.threat(number, node, role) {
                self.threats.entry(leader).or_insert(Finding { event: number, sentence });
            }
            if role.ends_with(CANDIDATE) {
                let longest = timer.length.at_most();
                self.first_campaign.get_or_insert(number);
                self.candidates.insert(node);
                self.lengths.insert((timer.length.at_least() == longest).then_some(longest));
            }
        }

        if role == LEADER {
            self.leading.entry(node).or_insert(number);
            self.has_had_leader = true;
        } else {
            self.leading.remove(&node);
            // A crash is the test's doing.
            if let Some(ousting) = self.threats.remove(&node).filter(|_| !row.is_empty()) {
                self.last_ousting = ousting.event;
                self.first_ousting.get_or_insert(ousting);
            }
        }
    }

    /// Describes a timeout, if it goes against the only leader, and no message of that leader was lost since it won.
    fn threat(&self, number: usize, node: Address, role: &str) -> Option<(Address, String)> {
        let (&leader, &since) = self.leading.first_key_value().filter(|_| self.leading.len() == 1)?;
        if self.losses.get(&leader).is_some_and(|sent| sent.range(since..number).next().is_some()) {
            return None;
        }

        let deed = match role {
            LEADER => return None,
            _ if node == leader => format!("{leader} stops leading at its own timeout"),
            CANDIDATE => format!("{node} times out and starts an election against the leader {leader}"),
            _ => return None,
        };
        let sentence = format!(
            "in event {number}, {deed}, although no message to or from {leader} was lost since it won in event {since}"
        );
        Some((leader, sentence))
    }

    /// The timeout that explains a stall whose last part follows the event `lasting`. A leader that was lost only earlier does not explain it.
    pub(super) fn finding(self, lasting: usize) -> Option<Finding> {
        if self.has_had_leader {
            return self
                .first_ousting
                .filter(|first| first.event <= KNOWN_EVENTS && self.last_ousting > lasting);
        }

        let [Some(length)] = Vec::from_iter(self.lengths)[..] else { return None };
        let sentence =
            format!("no election is won, and every election starts at a timer of exactly {length:?}");
        Some(Finding { event: self.first_campaign.filter(|_| self.candidates.len() > 1)?, sentence })
    }
}
