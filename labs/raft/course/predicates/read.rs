//! Reads without log entries, judged on copies of the servers, since tests know no message of a solution. (Part 6)

use std::collections::{BTreeSet, VecDeque};

use clientserver::KvCommand;
use framework::Address;
use framework::sorted::SortedMap;
use framework::testing::predicate::trial::{Handled, ask, deliver};
use framework::testing::{AnyClient as _, Outcome, Predicate, View};

use crate::configuration::{Configuration, numbers};
use crate::design::Design;
use crate::inspect::{Inspect, Role};
use crate::predicates::Group;
use crate::predicates::lease::READER;
use crate::predicates::quorum::{is_quorum, shortfall};

/// The number of messages after which a read is taken to get no answer.
const MESSAGES_MAX: usize = 30;

/// No new read is answered while a majority of a leader's voters, or of its outgoing ones, is cut off from it. For groups without leases.
///
/// That majority could have elected another leader before the read began, and this one could not tell. Unlike a stale result, the
/// mistake shows without that election.
pub fn reads_need_a_majority<D: Design + Default>(group: &Group<D::Server>) -> Predicate {
    let group = group.clone();
    Predicate::new("leadership is confirmed after each read arrives", move |view| {
        let mut leaders = view.nodes::<D::Server>().filter(|(_, node)| node.role() == Role::Leader);
        leaders.find_map(|leader| unconfirmed_read::<D>(&group, view, leader)).unwrap_or_else(Outcome::holds)
    })
}

fn unconfirmed_read<D: Design + Default>(
    group: &Group<D::Server>,
    view: &View<'_>,
    (leader, node): (Address, &D::Server),
) -> Option<Outcome> {
    // A leader may remember something of a client's earlier reads.
    let done = view.workers().filter(|worker| worker.is_done()).map(|worker| worker.address());
    let known = done.filter_map(|client| Some((client, view.node::<D::Client>(client)?.clone())));
    let readers: Vec<_> = known.chain([(READER, D::default().client(&[leader]))]).collect();
    majorities_without(group.latest_configuration(node), leader).iter().find_map(|cut| {
        let servers: SortedMap<Address, &D::Server> =
            view.nodes().filter(|(server, _)| !cut.contains(server)).collect();
        let answering =
            readers.iter().find_map(|(reader, client)| answers::<D>(group, *reader, client, &servers))?;
        let heard = servers.keys().copied().collect();
        let reason = format!(
            "{answering} would answer a new read with confirmations from {}: {}",
            numbers(&heard),
            shortfall(group.latest_configuration(node), &heard)
        );
        Some(Outcome::fails(reason).blaming(answering, "role"))
    })
}

/// Returns bare majorities of each half of a configuration that do without a server. Each other voter is left out of one, if that is possible.
fn majorities_without(configuration: &Configuration, server: Address) -> BTreeSet<BTreeSet<Address>> {
    let mut majorities = BTreeSet::new();
    for half in [&configuration.voters, &configuration.outgoing] {
        let (others, size) =
            (Vec::from_iter(half.iter().filter(|voter| **voter != server)), half.len() / 2 + 1);
        let firsts = (0..others.len()).filter(|_| size <= others.len());
        majorities.extend(
            firsts.map(|first| others.iter().cycle().skip(first).take(size).map(|voter| **voter).collect()),
        );
    }
    majorities
}

/// Returns the server that answers the read of an idle client if only these servers exchange messages. Returns `None` also if they are a
/// majority for one of their leaders, which may be another one, or get to another configuration meanwhile.
fn answers<D: Design>(
    group: &Group<D::Server>,
    reader: Address,
    client: &D::Client,
    servers: &SortedMap<Address, &D::Server>,
) -> Option<Address> {
    let asked = ask(client, reader, &KvCommand::Get { key: "k".to_owned() })?;
    let mut client = asked.node;
    let has_majority = |node: &D::Server| {
        is_quorum(group.latest_configuration(node), |server| servers.contains_key(&server))
    };
    let mut changed: SortedMap<Address, D::Server> = SortedMap::new();
    let mut in_flight = VecDeque::from(asked.sent);
    for _ in 0..MESSAGES_MAX {
        let envelope = in_flight.pop_front()?;
        let to = envelope.to;
        if to == reader {
            client = deliver(&client, &envelope)?.node;
            if client.last_response().is_some() {
                return Some(envelope.from);
            }
        } else if let Some(node) = changed.get(&to).or(servers.get(&to).copied()) {
            let Handled { node: after, sent, .. } = deliver(node, &envelope)?;
            if [node, &after].iter().any(|it| it.role() == Role::Leader)
                && [node, &after].into_iter().any(has_majority)
            {
                return None;
            }
            changed.insert(to, after);
            in_flight.extend(sent);
        }
    }
    None
}
