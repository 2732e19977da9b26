//! Guided searches of drawn systems. They try every timing that the bound on drift allows, and servers pause for any time.

use clientserver::{KvParser, store_linearizable};
use framework::testing::{Predicate, Workload};
use raft::predicates::{lease_guidance, lease_reads_are_current, lease_rules, reads_make_no_entries};
use raft::{Options, Reconfigurable, drawn_changes};
use runner::{Run, Settings};
use search::Random;
use testkit::{Drawn, Failed, Reached, SearchTest};

use super::runs::await_lease;
use super::{drifting, options};

/// The faults that a test adds to drift, pauses and an unreliable network.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Faults {
    Clocks,
    Restarts,
    Transfers,
    Changes,
}

/// The sizes of groups, in turn. With fewer than three servers, no leader can be elected without the old one.
const SIZES: [u16; 6] = [3, 3, 3, 5, 3, 4];

/// The numbers of initial members and of all servers while members change, in turn.
const CHANGING: [(u16, u16); 6] = [(3, 3), (2, 3), (3, 4), (1, 3), (2, 2), (3, 5)];

pub(crate) fn guided<D: Reconfigurable + Default>(
    search: &mut SearchTest,
    faults: Faults,
) -> Result<Reached, Failed> {
    let healthy = drifting::<D>((3, 3), &options(), Vec::new(), &[])?;
    await_lease::<D>(&mut Run::new(&healthy.system, Settings::simulated(search.seed()))?)?;
    search.guided(|search, random, number| draw::<D>(search, random, number, faults))
}

fn draw<D: Reconfigurable + Default>(
    search: &mut SearchTest,
    random: &mut Random,
    number: usize,
    faults: Faults,
) -> Result<Drawn, Failed> {
    let (members, servers) = match faults {
        Faults::Changes => CHANGING[number % CHANGING.len()],
        _ => (SIZES[number % SIZES.len()], SIZES[number % SIZES.len()]),
    };
    let commands: Vec<String> = match faults {
        Faults::Clocks | Faults::Restarts => Vec::new(),
        Faults::Transfers => {
            (0..2).map(|_| format!("TRANSFER:{}", 1 + random.below(members.into()))).collect()
        }
        Faults::Changes => drawn_changes(&mut |limit| random.below(limit), members, servers, false),
    };
    // Without check-quorum, a removed server may depose every leader that waits before it commits.
    let (pre_vote, check_quorum) = (random.percent(25), random.percent(25) || faults == Faults::Changes);
    let options = Options { pre_vote, check_quorum, ..options() };
    // The invariant of leases needs no client to read, and walks without clients hold more elections.
    let has_clients = number % 4 == 3;
    let workload = Workload::parse(KvParser, ["APPEND:k:%a", "GET:k"])?;
    let workloads = vec![workload; if has_clients { 2 } else { 0 }];

    let mut words = vec![format!("{members} of {servers} servers"), format!("{} clients", workloads.len())];
    words.extend(pre_vote.then(|| "pre_vote".to_owned()));
    words.extend(check_quorum.then(|| "check_quorum".to_owned()));
    words.extend((!commands.is_empty()).then(|| commands.join(";")));

    let commands: Vec<&str> = commands.iter().map(String::as_str).collect();
    let admins: &[&[&str]] = if commands.is_empty() { &[] } else { &[&commands] };
    let setup = drifting::<D>((members, servers), &options, workloads, admins)?;
    setup.states(search);
    search.invariant(reads_make_no_entries::<D::Server>()).step_invariant(lease_reads_are_current::<D>());
    if has_clients {
        search.monitor(store_linearizable());
    }
    let start = search.rules(lease_rules::<D>(&setup.group)).start(&setup.system)?;
    let drawn = Drawn::of(words.join(", "), start, lease_guidance::<D>(&setup.group));
    Ok(drawn.prune(too_many_timers()).crashes(if faults == Faults::Restarts { 8 } else { 0 }))
}

/// A correct design may set a wait for every request that arrives, and duplicates arrive without end. A search refuses more than 32.
fn too_many_timers() -> Predicate {
    Predicate::holds("a server has more than 12 pending leases and waits", |view| {
        let timed =
            |node| view.timers(node).iter().filter(|pending| pending.length.timed().is_some()).count();
        view.addresses().any(|node| timed(node) > 12)
    })
}
