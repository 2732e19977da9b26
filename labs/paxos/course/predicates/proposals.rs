//! The rule that a leader proposes no other command in a slot than the chosen one (P2b). It decides no points.
//!
//! A leader with an old ballot may rightly propose another command, and ballots are a solution's own. So the rule only judges a leader
//! that is seen to be later than the one that chose.

use std::collections::BTreeMap;

use framework::Address;
use framework::testing::predicate::{Breach, Execution};
use framework::testing::{TestNode, Value};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::{Group, describe};

/// The first event in which a server, its leader, knew the command of a slot to be chosen.
struct Choice<'a, N> {
    slot: u64,
    number: usize,
    knowing: &'a N,
    /// The servers that had the command from that leader, each with the event since which they had.
    acceptors: BTreeMap<Address, usize>,
}

/// Whether a server has the same command in a slot as another one.
fn agrees(server: &impl Inspect, other: &impl Inspect, slot: u64) -> bool {
    is_filled(server, slot) && server.command(slot) == other.command(slot)
}

fn is_filled(server: &impl Inspect, slot: u64) -> bool {
    matches!(server.status(slot), SlotStatus::Accepted | SlotStatus::Chosen)
}

/// Whether a message may have the content of a server's slot. A no-op has no form of its own, so it is missed only in a map of slots.
fn reports(message: &Value, server: &impl Inspect, slot: u64) -> bool {
    let parts = message.parts();
    if let Some(command) = server.command(slot).map(Value::of) {
        return parts.iter().any(|(_, part)| **part == command);
    }
    let maps =
        parts.iter().filter_map(|(_, part)| if let Value::Map(pairs) = part { Some(pairs) } else { None });
    let keys: Vec<&Value> =
        maps.flatten().map(|(key, _)| key).filter(|key| matches!(key, Value::Int(_))).collect();
    keys.is_empty() || keys.contains(&&Value::Int(slot.into()))
}

impl<N: TestNode + Inspect> Group<N> {
    pub(super) fn proposes_what_is_chosen(&self, path: &Execution<'_>, number: usize) -> Option<Breach> {
        let (_, before, after) = Self::change(path, number)?;
        let is_new = |slot: &u64| {
            before.status(*slot) != after.status(*slot) || before.command(*slot) != after.command(*slot)
        };
        (after.first_non_cleared()..=after.last_non_empty()).filter(is_new).find_map(|slot| {
            let choice = self.choice(path, number, slot)?;
            (1..=number).find_map(|at| self.judge_proposal(path, at, &choice))
        })
    }

    /// The event in which a server began to lead, if it leads after this one.
    fn elected(path: &Execution<'_>, server: Address, number: usize) -> Option<usize> {
        let leads = |at: &usize| path.after(*at).node::<N>(server).is_some_and(N::leads);
        path.events_at(server, number).rev().take_while(leads).last()
    }

    /// Blames the first election up to an event that was won by an answer to a request which its winner had replaced. That cannot be a rule by
    /// itself, since a request may change under one ballot, but it explains why other servers then break one.
    pub(super) fn old_answer(path: &Execution<'_>, number: usize) -> Option<Breach> {
        (1..=number).find_map(|at| Self::won_by_old_answer(path, at))
    }

    fn won_by_old_answer(path: &Execution<'_>, elected: usize) -> Option<Breach> {
        let (leader, ..) =
            Self::change(path, elected).filter(|(_, before, after)| after.leads() && !before.leads())?;
        let (answer, promised) = path.received(elected)?;
        let (request, asked) = path.received(promised).filter(|(request, _)| request.from == leader)?;
        let asks_anew = |at: &usize| {
            path.after(*at).any_envelope(|other| {
                (other.from, other.to, other.message.kind()) == (leader, request.to, request.message.kind())
                    && other != request
                    && !path.after(at - 1).any_envelope(|old| old == other)
            })
        };
        let again = path.events_at(leader, elected - 1).filter(|at| *at > asked).rfind(asks_anew)?;
        let reason = format!(
            "{leader} began to lead on what {} had answered to its request of event {asked}, although it had made another in \
             event {again} (§2.2)",
            answer.from
        );
        Some(Breach::at(elected, reason))
    }

    fn choice<'a>(&self, path: &Execution<'a>, last: usize, slot: u64) -> Option<Choice<'a, N>> {
        let (number, (leader, _, knowing)) = (1..=last)
            .filter_map(|at| Some((at, Self::change(path, at)?)))
            .find(|(_, (.., after))| after.status(slot) == SlotStatus::Chosen)?;
        let elected = Self::elected(path, leader, number)?;
        let accepts = |at: usize| {
            let (server, _, after) = Self::change(path, at)?;
            let is_asked =
                path.received(at).is_some_and(|(message, sent)| message.from == leader && sent >= elected);
            (agrees(after, knowing, slot) && (server == leader || is_asked)).then_some((server, at))
        };
        let acceptors: BTreeMap<Address, usize> = (elected..=number).rev().filter_map(accepts).collect();
        let is_chosen = self.is_majority(knowing, |server| acceptors.contains_key(&server))?;
        is_chosen.then_some(Choice { slot, number, knowing, acceptors })
    }

    /// The first event of the phase 1 that a server won in an event, and the event of each promise, if just a majority answered.
    fn promises(&self, path: &Execution<'_>, elected: usize) -> Option<(usize, BTreeMap<Address, usize>)> {
        let (leader, _, after) = Self::change(path, elected)?;
        let answer = |at: usize| {
            let (message, promised) = path.received(at)?;
            let (request, asked) = path.received(promised)?;
            (request.from == leader).then_some((asked, message.from, promised))
        };
        let (began, ..) = answer(elected)?;
        let counted = path.events_at(leader, elected).filter(|at| path.changed(*at)).filter_map(answer);
        let mut promises: BTreeMap<Address, usize> =
            counted.filter(|(asked, ..)| *asked == began).map(|(_, server, at)| (server, at)).collect();
        promises.entry(leader).or_insert(began);
        // Otherwise one of the answers may be a refusal.
        let is_least = 2 * (promises.len() - 1) <= self.servers.len();
        (is_least && self.is_majority(after, |server| promises.contains_key(&server))?)
            .then_some((began, promises))
    }

    /// Judges the leader whose proposal an event puts into a slot, if it is not the chosen command.
    fn judge_proposal(&self, path: &Execution<'_>, number: usize, choice: &Choice<'_, N>) -> Option<Breach> {
        let &Choice { slot, knowing, .. } = choice;
        let (server, before, after) = Self::change(path, number)?;
        if !is_filled(after, slot) || agrees(before, after, slot) || agrees(after, knowing, slot) {
            return None;
        }
        let is_proposer = |(sender, sent): &(Address, usize)| {
            let proposes = |node: &N| node.leads() && agrees(node, after, slot);
            (before.leads() || !after.leads()) && path.after(*sent).node(*sender).is_some_and(proposes)
        };
        let sender = path.received(number).map(|(message, sent)| (message.from, sent));
        let (leader, proposed) = sender.filter(is_proposer).unwrap_or((server, number));
        let elected = Self::elected(path, leader, proposed)?;
        let (began, promises) = self.promises(path, elected)?;
        let has_it = |server: Address, at: usize| {
            path.after(at).node::<N>(server).is_some_and(|it| agrees(it, knowing, slot))
        };
        let holders: Vec<(Address, usize)> =
            promises.into_iter().filter(|(server, at)| has_it(*server, *at)).collect();
        let is_later = |(server, at): &(Address, usize)| {
            choice.number < began
                || *server != leader && choice.acceptors.get(server).is_some_and(|since| since < at)
        };
        let &(holder, promised) = holders.iter().find(|holder| is_later(holder))?;
        let (chosen, other) = (describe(knowing, slot), describe(after, slot));
        let is_reported = |(server, promised): &(Address, usize)| {
            let answers = path.events_at(leader, elected).filter_map(|at| path.received(at));
            let mut parts =
                answers.filter(|(_, sent)| sent == promised).map(|(message, _)| message.message.value());
            *server == leader || parts.any(|message| reports(&message, knowing, slot))
        };
        if !holders.iter().any(is_reported) {
            let reason = format!(
                "{holder} answered phase 1 of {leader} without {chosen}, which it had accepted in slot {slot} and which is chosen (§2.2)"
            );
            return Some(Breach::at(promised, reason));
        }
        if proposed > elected && has_it(leader, proposed - 1) {
            let reason =
                format!("{leader} proposed {other} in slot {slot}, in which {chosen} is chosen (P2b)");
            return Some(Breach::at(proposed, reason));
        }
        let reason = format!(
            "{leader} ended phase 1 and then proposed {other} in slot {slot}, although {holder} had accepted {chosen} there, which is \
             chosen (P2b)"
        );
        Some(Breach::at(elected, reason).or_sender(path.received(elected)?.1))
    }
}
