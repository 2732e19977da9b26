//! The guided tests of Paxos. Each draws the size of the group and the workload, and in part 3 the changes of members.

use clientserver::{KvCommand, store_linearizable};
use framework::testing::Workload;
use paxos::{Design, MEMBERS, Reconfigurable};
use storekit::{counted, drawn_workloads};
use testkit::{Drawn, Failed, Reached, SearchTest};

use crate::Setup;

/// The sizes of groups, in turn, so that every seed has all of them.
const SIZES: [u16; 8] = [3, 5, 2, 3, 5, 1, 4, 3];

/// A group whose members stay, with up to `CRASHES` crashes in a walk.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn replication<D: Design + Default, const CRASHES: u16>(
    search: &mut SearchTest,
) -> Result<Reached, Failed> {
    search.guided(|search, random, number| {
        let servers = SIZES[number % SIZES.len()];
        // What a crash loses shows in small groups. Without crashes, the deepest bugs need five servers.
        let steps = match (CRASHES, servers) {
            (0, ..5) => 16_000,
            (1.., 4..) => 4_000,
            _ => u64::MAX,
        };
        // Large groups are there for their many majorities, which short logs leave the most steps for.
        let (clients, length) = if servers == 5 { (2, 1) } else { random.pick(&[(2, 3), (3, 2)]) };
        let setup = Setup::<D>::new(servers, drawn_workloads(random, clients, length, 60))?;
        search.monitor(store_linearizable());
        let description = format!("{}, {clients} clients", counted(servers, "server"));
        Ok(Drawn::new(description, setup.initial(search)?, setup.group.guidance(), steps).crashes(CRASHES))
    })
}

/// A group whose members change.
///
/// # Errors
///
/// When safety or liveness is violated.
pub fn changes<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.guided(|search, random, number| {
        let (members, servers) = [(1, 3), (3, 4), (2, 3), (3, 5), (1, 2)][number % 5];
        let alpha = random.pick(&[1, 2, 3]);
        let changes = [(); 2].map(|()| {
            let surely = 1 + random.below(servers.into());
            let next = (1..=usize::from(servers)).filter(|server| *server == surely || random.percent(40));
            next.map(|server| server.to_string()).collect::<Vec<_>>().join("+")
        });
        let description =
            format!("{}, then {}, alpha {alpha}", counted(members, "server"), changes.join(", then "));
        let mut workloads = drawn_workloads(random, 2, 2, 25);
        workloads
            .push(Workload::commands(changes.map(|value| KvCommand::Put { key: MEMBERS.to_owned(), value })));
        let setup = Setup::<D>::changing(members, servers, alpha, workloads)?;
        search.monitor(store_linearizable());
        let drawn = Drawn::of(description, setup.initial(search)?, setup.group.guidance());
        Ok(drawn.crashes(random.pick(&[0, 6])))
    })
}
