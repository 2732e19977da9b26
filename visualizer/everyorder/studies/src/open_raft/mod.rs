//! The study of `openraft`, as async nodes: its scenarios.

mod properties;
mod server;
mod storage;
mod view;

use everyorder::asynchronous::{Async, Caller, Clock, Event};
use everyorder::foreign::{Host, Identity};
use framework::Address;
use framework::linearizability::Monitor;
use framework::testing::{Action, Guidance, Links, Predicate, System, SystemError, Workload, predicate};
use search::Settings;

use self::server::{Call, Command, SERVERS, Server, address};
use self::storage::Flush;
use self::view::{Change, Replica, digits};
use crate::scenario::{Scenario, some_node};

/// Three voters, of which the first initializes the cluster.
#[derive(Clone, Copy)]
struct Cluster {
    clock: Clock,
    /// The greatest number of the application's writes in a log.
    writes: usize,
    crashes: u16,
    snapshots: bool,
    /// The sets of voters that an operator may ask for.
    changes: &'static [&'static [u64]],
    retain: bool,
    clients: bool,
    reads_locally: bool,
    has_fixed_timeout: bool,
    is_isolated: bool,
    flush: Flush,
}

const QUIET: Cluster = Cluster {
    clock: Clock::Ticks,
    writes: 0,
    crashes: 0,
    snapshots: false,
    changes: &[],
    retain: false,
    clients: false,
    reads_locally: false,
    has_fixed_timeout: false,
    is_isolated: true,
    flush: Flush::AtOnce,
};

fn when(call: Call, times: u32, guard: impl Fn(&Replica) -> bool + Send + Sync + 'static) -> Action {
    Action::new(Event::Call(call)).when(guard).budget_per_node(times)
}

impl Cluster {
    fn system(self, host: &Host) -> Result<System, SystemError> {
        let mut system = System::new();
        for id in SERVERS {
            let server = Async::new(Server {
                id,
                reads_locally: self.reads_locally,
                has_fixed_timeout: self.has_fixed_timeout,
                flush: self.flush,
            });
            let server = if self.is_isolated { server } else { server.without_isolation() };
            host.add(&mut system, address(id), server.with_clock(self.clock).with_seeds(2))?;
        }
        if self.clients {
            // They begin at different servers, so that the reader can stay with a deposed leader.
            let clients = [([1, 2, 3], [Command::Get; 2]), ([2, 3, 1], [Command::Put(1), Command::Get])];
            for (number, (servers, commands)) in (1..).zip(clients) {
                let caller = Caller::<Server, Command, Option<u8>>::new(servers.map(address));
                system.add_client(Address::client(number), caller, Workload::commands(commands))?;
            }
        }
        if self.writes > 0 {
            system.add_action(when(Call::Write, 4, move |node| {
                node.leads
                    && node.entries().filter(|item| matches!(item.1, Change::Put(_))).count() < self.writes
            }))?;
        }
        if self.snapshots {
            system.add_action(when(Call::Snapshot, 2, |node| node.snapshot < node.applied.len()))?;
        }
        for voters in self.changes {
            let call = Call::ChangeVoters { voters: voters.iter().copied().collect(), retain: self.retain };
            let target = Some(Change::Voters(digits(*voters)));
            system.add_action(when(call, 1, move |node| node.leads && node.members != target))?;
        }
        Ok(system)
    }

    fn scenario(self, name: &'static str, about: &'static str, goal: Predicate) -> Scenario {
        let mut settings = Settings { invariants: properties::safety(), ..Settings::default() };
        if self.clients {
            settings = settings.monitor(Monitor::linearizable(properties::Register));
        }
        Scenario {
            name,
            about,
            findings: &[],
            goal,
            links: Links::AtMostOnce,
            identity: Identity::History,
            build: Box::new(move |host| self.system(host)),
            settings: settings.crashes(self.crashes).restarts(self.crashes),
            guidance: Guidance::default().abstracting(properties::shape),
        }
    }
}

pub fn scenarios() -> Vec<Scenario> {
    let second_leader = some_node("entries of two leaders are applied", |node: &Replica| {
        node.applied.iter().filter(|item| item.1 == Change::Blank).count() > 1
    });
    let acknowledged = some_node("a write is acknowledged", |node: &Replica| !node.acked.is_empty());
    let changed = some_node("a joint change ends", |node: &Replica| {
        let rest = node.applied.iter().skip_while(|item| !matches!(item.1, Change::Joint(..)));
        rest.skip(1).any(|item| matches!(item.1, Change::Voters(_)))
    });
    let installed = some_node("a snapshot is installed", |node: &Replica| node.installs > 0);
    let snapshots = Cluster { clock: Clock::Skips, writes: 2, snapshots: true, ..QUIET };
    let reads = Cluster { clock: Clock::Skips, clients: true, ..QUIET };
    let leaderless = Cluster { changes: &[&[3]], retain: true, ..QUIET }.scenario(
        "leaderless",
        "one voter is left, and the others become learners",
        changed.clone(),
    );
    let fixed = Cluster { writes: 2, has_fixed_timeout: true, ..QUIET };
    let slow = Cluster { writes: 2, crashes: 2, flush: Flush::Later, ..QUIET };
    let flushing = some_node("a write is acknowledged, and another is being flushed", |node: &Replica| {
        !node.acked.is_empty() && node.unflushed > 0
    });
    vec![
        Cluster { crashes: 2, ..QUIET }.scenario("elections", "elections and two crashes", second_leader),
        Cluster { writes: 2, ..QUIET }.scenario("writes", "elections and two writes", acknowledged.clone()),
        fixed.scenario(
            "isolated",
            "the same with a fixed timeout, to measure isolation",
            acknowledged.clone(),
        ),
        Cluster { is_isolated: false, ..fixed }.scenario(
            "plain",
            "the same search without isolation",
            acknowledged.clone(),
        ),
        Cluster { crashes: 1, ..reads }.scenario(
            "reads",
            "clients write and read, and a server crashes",
            predicate::clients_done(),
        ),
        Cluster { writes: 1, crashes: 1, changes: &[&[1, 2]], ..QUIET }.scenario(
            "joint",
            "joint consensus removes a voter",
            changed.clone(),
        ),
        slow.scenario("slow-writes", "flushes end later, with two writes and two crashes", flushing),
        Cluster { writes: 1, changes: &[&[1, 2]], ..slow }.scenario(
            "slow-joint",
            "flushes end later, and joint consensus removes a voter",
            changed.clone(),
        ),
        Scenario {
            findings: &["following_handler/mod.rs"],
            ..Cluster { flush: Flush::Later, crashes: 1, ..snapshots }.scenario(
                "slow-snapshots",
                "flushes end later, servers compact their logs, and one crashes",
                installed.clone(),
            )
        },
        Scenario {
            findings: &["no acknowledged write is lost"],
            ..Cluster { flush: Flush::ReportedEarly, ..slow }.scenario(
                "early-flush",
                "a seeded bug: the storage reports a flush when it begins",
                acknowledged,
            )
        },
        Scenario {
            findings: &["a leader applies its whole log"],
            guidance: leaderless.guidance.clone().with_healing(properties::progress()),
            ..leaderless
        },
        Scenario {
            findings: &["following_handler/mod.rs"],
            ..snapshots.scenario("hole", "servers compact their logs", installed.clone())
        },
        Scenario {
            findings: &["self.purge_upto()"],
            ..Cluster { crashes: 1, ..snapshots }.scenario(
                "purge",
                "servers compact their logs, and one crashes",
                installed,
            )
        },
        Scenario {
            findings: &["update_effective_membership"],
            ..Cluster { changes: &[&[1, 2], &[2, 3]], ..QUIET }.scenario(
                "removed",
                "two changes of the voters",
                changed,
            )
        },
        Scenario {
            findings: &["linearizab"],
            ..Cluster { reads_locally: true, ..reads }.scenario(
                "local-read",
                "a seeded bug: a leader reads without asking a quorum",
                predicate::clients_done(),
            )
        },
    ]
}
