//! The systems of this lab for `--strategy auto` and the guided tests.

use std::ops::RangeInclusive;

use clientserver::{client_options, drawn_clients};
use framework::testing::{Draw, LabOptions};

use crate::members::MEMBERS;
use crate::synod::{acceptor, proposer};

/// Draws the numbers of proposers and of acceptors for part 1.
pub fn synod(draw: &mut Draw<'_>) -> (u16, u16) {
    (draw.cover(&[2, 3, 1]), draw.size(&[3, 5], &[4, 2, 1]))
}

/// The parameters of one system of parts 2 and 3.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Plan {
    /// The number of initial members.
    pub members: u16,
    /// The number of servers that wait to join.
    pub spare: u16,
    /// The number of slots after which a change takes effect; 0 if the members stay.
    pub alpha: u64,
    /// The commands of each client.
    pub clients: Vec<Vec<String>>,
    /// The number of crashes in a walk.
    pub crashes: u16,
}

impl Plan {
    /// Draws a group whose members stay, with this many crashes.
    pub fn replication(draw: &mut Draw<'_>, crashes: u16) -> Self {
        // Without crashes, the deepest bugs need five servers: of three, a leader and any one acceptor have already chosen.
        let members =
            if crashes == 0 { draw.size(&[5, 3], &[2, 1, 4]) } else { draw.size(&[3], &[5, 2, 1, 4]) };
        let workload = draw.cover(&[(2, 3), (3, 2), (2, 1)]);
        // Large groups are there for their many majorities, which short logs leave the most steps for.
        let (clients, length) = if members == 5 { (2, 1) } else { workload };
        Self { members, spare: 0, alpha: 0, clients: drawn_clients(draw, clients, length, 60), crashes }
    }

    /// Draws a group whose members change. It has the sizes that the user has given.
    pub fn changes(draw: &mut Draw<'_>, given: &LabOptions) -> Self {
        let (members, spare) = draw.size(&[(3, 1), (1, 3), (3, 2)], &[(1, 2), (2, 1), (1, 1)]);
        let members = given.servers.unwrap_or(members);
        let spare = given.own("spare").ok().filter(|spare| *spare > 0).unwrap_or(spare);
        let alpha = draw.cover(&[2, 1, 3, 5]);
        // Only several clients can have several changes within `alpha` slots.
        let (changers, changes) = draw.cover(&[(2, 1), (1, 2), (3, 1)]);
        let servers = members.saturating_add(spare);
        // Only a set of three survives the loss of a member, and only a set of new servers depends on those that leave.
        let new = members.saturating_add(1);
        let (first, least) = draw.cover(&[(1, 3), (new, 3), (new, 1), (1, 1)]);
        let mut change = || drawn_change(draw, first..=servers, least);
        let mut clients: Vec<Vec<String>> =
            (0..changers).map(|_| (0..changes).map(|_| change()).collect()).collect();
        let others = draw.cover(&[1, 2]);
        clients.extend(drawn_clients(draw, others, 2, 60));
        Self { members, spare, alpha, clients, crashes: draw.cover(&[0, 6]) }
    }

    /// Returns the options of `cargo lab search` for this system.
    pub fn options(&self, given: &LabOptions) -> Vec<(&'static str, String)> {
        let mut options = vec![("servers", self.members.to_string())];
        options.extend(client_options(given, &self.clients));
        let numbers = [("spare", self.spare.into()), ("alpha", self.alpha), ("crashes", self.crashes.into())];
        options.extend(
            numbers.iter().filter(|(_, value)| *value > 0).map(|(name, value)| (*name, value.to_string())),
        );
        options
    }
}

/// Draws a command that names up to three of the servers, and at least `least` if there are that many.
fn drawn_change(draw: &mut Draw<'_>, servers: RangeInclusive<u16>, least: usize) -> String {
    let mut members: Vec<String> = servers.map(|server| server.to_string()).collect();
    let count = draw.pick(&[1, 2, 2]).max(least);
    while members.len() > count {
        members.remove(draw.below(members.len()));
    }
    format!("PUT:{MEMBERS}:{}", members.join("+"))
}

/// Returns the options of a system for `--strategy auto`. The parts take turns, unless the user's options select one.
pub(crate) fn options(
    given: &LabOptions,
    number: usize,
    below: &mut dyn FnMut(usize) -> usize,
) -> Vec<(&'static str, String)> {
    type Family<'a> = &'a dyn Fn(&mut Draw<'_>) -> Vec<(&'static str, String)>;
    let has = |name| given.own::<u64>(name).is_ok_and(|value| value > 0);
    let one_value: Family<'_> = &|draw| {
        let (proposers, acceptors) = synod(draw);
        let mut options = vec![("proposers", proposers.to_string()), ("servers", acceptors.to_string())];
        // Part 1 persists nothing, so `--crashes` is meant for the other parts unless the user has selected this one.
        if !has("proposers") {
            let nodes =
                (1..=proposers).map(proposer).chain((1..=given.servers.unwrap_or(acceptors)).map(acceptor));
            options.extend(nodes.map(|node| ("crash", format!("{node}=off"))));
        }
        options
    };
    let plain: Family<'_> = &|draw| Plan::replication(draw, 0).options(given);
    let crashing: Family<'_> = &|draw| Plan::replication(draw, 6).options(given);
    let changing: Family<'_> = &|draw| Plan::changes(draw, given).options(given);
    let families = if has("proposers") {
        vec![one_value]
    } else if has("alpha") {
        vec![changing]
    } else if given.workload.is_some() {
        vec![crashing, plain]
    } else {
        vec![crashing, changing, plain, one_value]
    };
    Draw::nth(families[number % families.len()], number / families.len(), below)
}
