//! Reads without log entries, judged on copies of the servers, since tests know no message of a solution. (Part 6)

use std::collections::{BTreeMap, VecDeque};

use clientserver::KvCommand;
use framework::testing::predicate::with_first_options;
use framework::testing::{Effect, Outcome, Predicate};
use framework::{Address, Client, Context};

use crate::design::Design;
use crate::predicates::Group;
use crate::predicates::lease::READER;
use crate::predicates::transfer::handled;

/// The number of messages after which a read is taken to get no answer.
const MESSAGES_MAX: usize = 30;

/// A leader answers no new read while a majority is cut off from it. For groups without leases whose members stay.
///
/// That majority could have elected another leader before the read began, and this one could not tell. Unlike a stale result, the
/// mistake shows without that election.
pub fn reads_need_a_majority<D: Design + Default>(group: &Group<D::Server>) -> Predicate {
    let group = group.clone();
    let minority = group.addresses().count().saturating_sub(1) / 2;
    Predicate::new("a new read needs new confirmations", move |view| {
        let leaders =
            view.nodes::<D::Server>().filter(|(_, node)| minority > 0 && group.leads_first_members(node));
        for (leader, node) in leaders {
            // A leader may remember something of a client's earlier reads.
            let done = view.workers().filter(|worker| worker.is_done()).map(|worker| worker.address());
            let known = done.filter_map(|client| Some((client, view.node::<D::Client>(client)?.clone())));
            let readers: Vec<_> = known.chain([(READER, D::default().client(&[leader]))]).collect();
            let others: Vec<_> = view.nodes::<D::Server>().filter(|(server, _)| *server != leader).collect();
            let helpers =
                if minority == 1 { vec![&others[..0]] } else { others.windows(minority - 1).collect() };
            for helpers in helpers {
                let servers = helpers.iter().copied().chain([(leader, node)]);
                let copies = || servers.clone().map(|(server, node)| (server, node.clone())).collect();
                if readers.iter().any(|(reader, client)| is_answered::<D>(*reader, client, copies())) {
                    let names: Vec<String> = servers.map(|(server, _)| server.to_string()).collect();
                    let reason = format!(
                        "{leader} would answer a read that begins now after hearing only from {}, although the others could have a later leader",
                        names.join(" and ")
                    );
                    return Outcome::fails(reason).blaming(leader, "role");
                }
            }
        }
        Outcome::holds()
    })
}

/// Returns whether an idle client gets the response to a read if only these servers exchange messages.
fn is_answered<D: Design>(
    reader: Address,
    client: &D::Client,
    mut servers: BTreeMap<Address, D::Server>,
) -> bool {
    let (mut client, asked) = with_first_options(|| {
        let (mut client, mut ctx) = (client.clone(), Context::new(reader));
        client.send_command(KvCommand::Get { key: "k".to_owned() }, &mut ctx);
        (client, ctx)
    });
    let mut in_flight: VecDeque<_> = sent(reader, asked).collect();
    for _ in 0..MESSAGES_MAX {
        let Some((from, to, message)) = in_flight.pop_front() else { break };
        if to == reader {
            (client, _) = handled(&client, (from, to), message);
        } else if let Some(node) = servers.get_mut(&to) {
            let (after, ctx) = handled(node, (from, to), message);
            *node = after;
            in_flight.extend(sent(to, ctx));
        }
    }
    client.response().is_some()
}

fn sent<M, T>(from: Address, ctx: Context<M, T>) -> impl Iterator<Item = (Address, Address, M)> {
    ctx.into_effects().into_iter().filter_map(move |effect| match effect {
        Effect::Send { to, message } => Some((from, to, message)),
        _ => None,
    })
}
