//! The guided tests of lab 4. Each draws the groups, the operator's commands and the workload.

use framework::testing::Workload;
use search::Random;
use shardedstore::predicates::{guidance, transactions_linearizable};
use shardedstore::{Design, Layout, MasterParser, StoreParser};
use storekit::counted;
use testkit::{Drawn, Failed, Reached, SearchTest};

use crate::M1;
use crate::stages::start_open;

/// The numbers of groups and of their servers, in turn. Most have one server: lab 3 has tested replication.
const LAYOUTS: [(u16, u16); 6] = [(2, 1), (3, 1), (2, 1), (2, 3), (3, 1), (2, 2)];

/// The shards in use. Balancing usually puts the first and the last in different groups.
const SHARDS: [u16; 3] = [1, 10, 5];

/// Clients work on a few keys while shards move, with or without `TRANSACTIONS`.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn movement<D: Design, const TRANSACTIONS: bool>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.guided(|search, random, number| {
        let (groups, servers) = LAYOUTS[number % LAYOUTS.len()];
        // The stand-in for lab 3 cannot replace a leader that is cut off.
        let servers = if shardedstore::IS_IDEAL { 1 } else { servers };
        let layout = Layout { groups, servers };
        let shards = &SHARDS[..random.pick(if TRANSACTIONS { &[2, 3, 3] } else { &[1, 1, 2] })];
        let orders = drawn_orders(random, groups, shards);
        let description = format!("{groups} groups of {}, {}", counted(servers, "server"), orders.join(";"));
        let workloads = ["abcd", "wxyz"].map(|values| {
            // A read mostly follows a write, where a stale result would show.
            let mut reads = random.percent(70);
            let commands = values.chars().map(|value| {
                reads = !reads && random.percent(70);
                drawn_command(random, shards, (!reads).then_some(value), TRANSACTIONS)
            });
            Workload::parse(StoreParser, commands.collect::<Vec<_>>())
        });
        let workloads = workloads.into_iter().collect::<Result<Vec<_>, _>>()?;
        let operator = Workload::parse(MasterParser { servers }, orders)?;
        let start = start_open::<D, _>(search, layout, operator, |client| client, workloads)?;
        search.monitor(transactions_linearizable());
        // A restarted shard master may commit its log only with the operator's next command.
        Ok(Drawn::new(description, start, guidance::<D::Server>(servers), 8_000)
            .crashes(random.pick(&[0, 0, 2]))
            .sparing(M1))
    })
}

/// Draws a write of `value`, or a read.
fn drawn_command(random: &mut Random, shards: &[u16], value: Option<char>, transactions: bool) -> String {
    let mut keys: Vec<String> = shards.iter().map(|shard| format!("k-{shard}")).collect();
    random.shuffle(&mut keys);
    let is_single = !transactions || random.percent(if value.is_some() { 25 } else { 60 });
    keys.truncate(if is_single { 1 } else { random.pick(&[2, 3]) });
    match (value, &keys[..]) {
        (None, [key]) => format!("GET:{key}"),
        (None, _) => format!("MULTIGET:{}", keys.join(":")),
        (Some(value), [key]) => format!("APPEND:{key}:{value}"),
        (Some(_), [first, second]) if random.percent(35) => format!("SWAP:{first}:{second}"),
        (Some(value), _) => {
            let pairs: Vec<String> =
                keys.iter().zip(1..).map(|(key, number)| format!("{key}:{value}{number}")).collect();
            format!("MULTIPUT:{}", pairs.join(":"))
        }
    }
}

/// Two or all groups join; then groups join and leave, and shards move.
fn drawn_orders(random: &mut Random, groups: u16, shards: &[u16]) -> Vec<String> {
    // With three, a group that leaves gives shards to two others at once.
    let mut joined: Vec<u16> = (1..=random.pick(&[2, groups, groups])).collect();
    let mut orders: Vec<String> = joined.iter().map(|group| format!("JOIN:{group}")).collect();
    for _ in 0..random.below(5) {
        let group = random.choose((1..=groups).filter(|group| joined != [*group])).unwrap_or(1);
        orders.push(if !joined.contains(&group) {
            joined.push(group);
            format!("JOIN:{group}")
        } else if random.percent(50) {
            joined.retain(|other| *other != group);
            format!("LEAVE:{group}")
        } else {
            format!("MOVE:{}:{group}", random.pick(shards))
        });
    }
    orders
}
