//! The rules that name the first wrong step of a counterexample. They decide no points.
//!
//! Messages and ballots are a solution's own, so a rule judges a step by the slots of the servers that it has heard from.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::predicate::{Breach, Execution, Rule};
use framework::testing::{Event, TestNode};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::{self as p, Group, describe};

impl<N: TestNode + Inspect> Group<N> {
    /// Returns the rules that name the first wrong step of a counterexample. Of those that one step breaks, the first is reported.
    pub fn rules(&self) -> Vec<Rule> {
        let rule = |name: &str, check: fn(&Self, &Execution<'_>, usize) -> Option<Breach>| {
            let group = self.clone();
            Rule::new(name, move |path, number| check(&group, path, number))
        };
        vec![
            Rule::new("the methods of `Inspect` are written", Self::inspect_is_written),
            Rule::of_states(p::markers_in_order::<N>()),
            Rule::of_steps(p::chosen_commands_never_change::<N>()),
            Rule::of_steps(p::slots_are_never_emptied::<N>()),
            Rule::new("an executed slot stays chosen", Self::stays_chosen),
            rule("a leader has promises from a majority", Self::leader_has_promises),
            rule("a leader proposes what is chosen", Self::proposes_what_is_chosen),
            rule("a chosen command never changes", Self::keeps_chosen),
            rule("a command is chosen only when a majority has accepted it", Self::majority_chooses),
            rule("slots are executed in order", Self::executes_in_order),
            rule("accepted commands survive a restart", Self::crash_loses_nothing).about("persist recover"),
        ]
    }

    /// The server of an event, before and after it.
    pub(super) fn change<'a>(path: &Execution<'a>, number: usize) -> Option<(Address, &'a N, &'a N)> {
        let server = path.event(number).node();
        Some((server, path.after(number - 1).node(server)?, path.after(number).node(server)?))
    }

    /// Whether the servers that `counts` accepts are a majority of a group that never changes; `None` if it may change.
    pub(super) fn is_majority(&self, node: &N, counts: impl Fn(Address) -> bool) -> Option<bool> {
        let count = self.servers.iter().filter(|(server, _)| counts(*server)).count();
        node.members(node.last_executed() + 1).is_none().then_some(2 * count > self.servers.len())
    }

    /// Others rely on what a server has executed. Of a later slot, it may safely forget that it is chosen, and learn it again.
    fn stays_chosen(path: &Execution<'_>, number: usize) -> Option<Breach> {
        let (server, before, after) = Self::change(path, number)?;
        let slot = (after.first_non_cleared()..=before.last_executed()).find(|slot| {
            after.status(*slot) == SlotStatus::Accepted && before.status(*slot) == SlotStatus::Chosen
        })?;
        let reason = format!(
            "{server} had executed {} in slot {slot}, and no longer takes it as chosen",
            describe(before, slot)
        );
        Some(Breach::at(number, reason))
    }

    /// Since a server last led, a majority has sent it something.
    fn leader_has_promises(&self, path: &Execution<'_>, number: usize) -> Option<Breach> {
        let (server, _, after) =
            Self::change(path, number).filter(|(_, before, after)| after.leads() && !before.leads())?;
        let follows = |at: &usize| path.after(at - 1).node::<N>(server).is_some_and(|node| !node.leads());
        let since = path.events_at(server, number).rev().take_while(follows);
        let heard: BTreeSet<Address> = since.filter_map(|at| Some(path.received(at)?.0.from)).collect();
        let reason = format!("{server} began to lead before a majority had answered it (phase 1)");
        (!self.is_majority(after, |other| other == server || heard.contains(&other))?)
            .then(|| Breach::at(number, reason))
    }

    /// Once a majority has a command that some server knows to be chosen, none of them replaces it.
    fn keeps_chosen(&self, path: &Execution<'_>, number: usize) -> Option<Breach> {
        let (server, before, after) = Self::change(path, number)?;
        let slot = (after.first_non_cleared()..=before.last_non_empty()).find(|slot| {
            let knows = |node: &N| {
                node.status(*slot) == SlotStatus::Chosen && node.command(*slot) == before.command(*slot)
            };
            before.status(*slot) == SlotStatus::Accepted
                && after.command(*slot) != before.command(*slot)
                && self.is_majority(after, |other| {
                    let node = path.after(number).node::<N>(other);
                    node.is_none_or(|node| {
                        node.status(*slot) == SlotStatus::Cleared
                            || node.command(*slot) == before.command(*slot)
                    })
                }) == Some(false)
                && path.after(number).nodes::<N>().any(|(_, node)| knows(node))
        })?;
        if let Some(breach) = Self::old_answer(path, number) {
            return Some(breach);
        }
        // An acceptor has to follow a later ballot.
        let (sender, sent) =
            path.received(number).map_or((server, number), |(message, sent)| (message.from, sent));
        let has_it = |at: &usize| {
            path.after(*at).node::<N>(server).is_some_and(|own| own.command(slot) == before.command(slot))
        };
        let accepted = path.events_at(server, number - 1).rev().take_while(has_it).last();
        let ballot = |at: usize, node: Address| Some(path.after(at).node::<N>(node)?.ballot_number());
        // The acceptor may have failed to note the ballot of the leader whose command it accepted.
        let chosen_under = |at: usize| {
            let proposed = path.received(at).and_then(|(message, sent)| ballot(sent, message.from));
            ballot(at, server).max(proposed)
        };
        if sender != server && accepted.is_some_and(|at| ballot(sent, sender) > chosen_under(at)) {
            let reason = format!(
                "{sender} proposed {} in slot {slot} under a later ballot than {}, which is chosen there (P2b)",
                describe(after, slot),
                describe(before, slot)
            );
            return Some(Breach::at(sent, reason));
        }
        let reason = format!(
            "{server} replaced {} in slot {slot}, which was chosen, by {} (P2)",
            describe(before, slot),
            describe(after, slot)
        );
        Some(Breach::at(number, reason).or_sender(path.received(number).map_or(0, |(_, sent)| sent)))
    }

    /// A server knows a command to be chosen only if a majority has had it in that slot.
    fn majority_chooses(&self, path: &Execution<'_>, number: usize) -> Option<Breach> {
        let (server, before, after) = Self::change(path, number)?;
        let mut learned = (after.first_non_cleared()..=after.last_non_empty()).filter(|slot| {
            after.status(*slot) == SlotStatus::Chosen && before.status(*slot) < SlotStatus::Chosen
        });
        let slot = learned.find(|slot| {
            let has = |node: &N| match node.status(*slot) {
                SlotStatus::Empty => false,
                SlotStatus::Cleared => true,
                _ => node.command(*slot) == after.command(*slot),
            };
            // A server that crashed in a handler may have sent its acceptance.
            let had =
                |other| path.events_at(other, number).any(|at| path.after(at).node(other).is_none_or(has));
            self.is_majority(after, had) == Some(false)
        })?;
        if let Some(breach) = Self::old_answer(path, number) {
            return Some(breach);
        }
        let reason = format!(
            "{server} took {} as chosen in slot {slot}, which no majority had accepted (§2.3)",
            describe(after, slot)
        );
        Some(Breach::at(number, reason).or_sender(path.received(number).map_or(0, |(_, sent)| sent)))
    }

    fn executes_in_order(&self, path: &Execution<'_>, number: usize) -> Option<Breach> {
        let (server, before, after) = Self::change(path, number)?;
        let slot = (before.last_executed() + 1..=after.last_executed())
            .find(|slot| after.status(*slot) < SlotStatus::Chosen)?;
        let reason = format!(
            "{server} executed up to slot {}, but does not know what is chosen in slot {slot} (§3)",
            after.last_executed()
        );
        Some(Breach::at(number, reason))
    }

    /// Blames the step since which a server that crashes would have lost a slot.
    fn crash_loses_nothing(&self, path: &Execution<'_>, number: usize) -> Option<Breach> {
        let Event::Crash { node: server, during: None } = *path.event(number) else { return None };
        let loss = |at: usize| {
            let (node, later) =
                (path.after(at).node::<N>(server)?, self.restarted(server, path.after(at).durable(server))?);
            let is_lost = |slot: &u64| {
                node.status(*slot) == SlotStatus::Accepted && later.status(*slot) == SlotStatus::Empty
            };
            Some((at, (node.first_non_cleared()..=node.last_non_empty()).find(is_lost)?))
        };
        let (first, slot) = path.events_at(server, number - 1).rev().map_while(loss).last()?;
        Some(Breach::at(
            first,
            format!(
                "after this step {server} has accepted a command in slot {slot}, which a restart loses (§2.5)"
            ),
        ))
    }
}
