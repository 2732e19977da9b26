//! Leaders in runs, and agreement on one.

use std::time::Duration;

use clientserver::KvCommand;
use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode, View};
use raft::{Design, Inspect, Role};
use runner::{Interactive, Run};
use storekit::LONG;
use testkit::Failed;

/// The simulated time for an election: dozens of timeouts, so that split votes do not matter.
const ELECTION: Duration = Duration::from_secs(20);

/// A leader, and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Elected {
    /// The server.
    pub leader: Address,
    /// Its term.
    pub term: u64,
}

/// All servers that are leader, in any term. A leader that is cut off does not know that there is another one.
pub fn leaders<N: TestNode + Inspect>(view: &View<'_>) -> Vec<Elected> {
    let nodes = view.nodes::<N>().filter(|(_, node)| node.role() == Role::Leader);
    nodes.map(|(leader, node)| Elected { leader, term: node.current_term() }).collect()
}

/// The number of entries that some server may still have to catch up with.
pub(crate) fn backlog<N: TestNode + Inspect>(view: &View<'_>) -> u64 {
    let longest = view.nodes::<N>().map(|(_, node)| node.last_index()).max().unwrap_or(0);
    let applied = view.nodes::<N>().map(|(_, node)| node.last_applied()).min().unwrap_or(0);
    longest.saturating_sub(applied)
}

/// Exactly one of `servers` is leader, in a term after `after`, and all others of them follow in its term.
pub fn agreed<N: TestNode + Inspect>(servers: &[Address], after: u64) -> Predicate {
    let servers = servers.to_vec();
    let name = format!(
        "one of {} servers becomes leader in a term above {after}, and the others follow it",
        servers.len()
    );
    Predicate::new(name, move |view| {
        let among: Vec<(Address, Role, u64)> = servers
            .iter()
            .filter_map(|server| view.node::<N>(*server).map(|node| (*server, node)))
            .map(|(server, node)| (server, node.role(), node.current_term()))
            .collect();
        let leaders: Vec<u64> =
            among.iter().filter(|(_, role, _)| *role == Role::Leader).map(|(_, _, term)| *term).collect();
        let together = among.iter().all(|(_, _, term)| leaders == [*term] && *term > after);
        let follow = among.iter().filter(|(_, role, _)| *role == Role::Follower).count() + 1 == servers.len();
        if together && follow {
            return Outcome::holds();
        }
        let state = among.iter().map(|(server, role, term)| format!("{server} is {role:?} in term {term}"));
        Outcome::fails(state.collect::<Vec<_>>().join(", "))
    })
}

/// All these servers are up, have the same log, and have applied it to its end.
pub fn logs_agree<N: TestNode + Inspect>(servers: &[Address]) -> Predicate {
    let servers = servers.to_vec();
    Predicate::new("all servers have applied the same log to its end", move |view| {
        let mut first: Option<(Address, &N)> = None;
        for server in &servers {
            let Some(node) = view.node::<N>(*server) else {
                return Outcome::fails(format!("{server} is down"));
            };
            let (applied, last) = (node.last_applied(), node.last_index());
            if applied != last {
                return Outcome::fails(format!("{server} has applied {applied} of {last} entries"));
            }
            let (other, compared) = *first.get_or_insert((*server, node));
            if last != compared.last_index() {
                let reason = format!(
                    "the log of {other} ends at {}, that of {server} at {last}",
                    compared.last_index()
                );
                return Outcome::fails(reason);
            }
            if !ends_like(node, compared) {
                return Outcome::fails(format!("the logs of {other} and {server} differ at their end"));
            }
        }
        Outcome::holds()
    })
}

/// Whether two logs have the same end; then they are equal, because log matching is an invariant. Either server may
/// have discarded the last entry, and know only its term.
pub(crate) fn ends_like<N: Inspect>(a: &N, b: &N) -> bool {
    let term = |node: &N| {
        let last = node.last_index();
        let snapshot = node.snapshot().filter(|snapshot| snapshot.last_included_index == last);
        node.entry(last).map(|entry| entry.term).or(snapshot.map(|snapshot| snapshot.last_included_term))
    };
    let last = a.last_index();
    last == b.last_index()
        && match (a.entry(last), b.entry(last)) {
            (Some(one), Some(other)) => one == other,
            _ => term(a) == term(b),
        }
}

/// Waits until all these servers are up, have the same log, and have applied it to its end. Meanwhile `client`, which
/// must be idle, repeatedly reads a key: a leader commits entries of earlier terms only together with one of its own
/// (§5.4.2), and the student chooses whether it appends a no-op for that.
///
/// # Errors
///
/// When that takes too long, or something is violated.
pub fn agree<D: Design>(
    run: &mut Run,
    servers: &[Address],
    client: &Interactive<D::Client>,
) -> Result<(), Failed> {
    let agree = logs_agree::<D::Server>(servers);
    let least_applied = |view: &View<'_>| {
        servers.iter().filter_map(|server| view.node::<D::Server>(*server)).map(Inspect::last_applied).min()
    };

    // The reads get responses, so the run cannot see this stall by itself.
    let start = run.now();
    let mut until = start + LONG;
    let mut applied = None;
    while run.now() < until {
        if applied != run.inspect(least_applied) {
            applied = run.inspect(least_applied);
            until = (start + LONG).min(run.now().saturating_add(run.patience().unwrap_or(LONG)));
        }
        for _ in 0..20 {
            if run.check(&agree)?.is_ok() {
                return Ok(());
            }
            run.run_for(Duration::from_millis(100))?;
        }
        run.ask(client, KvCommand::Get { key: "agree".to_owned() }, LONG)?;
    }
    run.wait_longer(run.now() - start, &agree, Duration::from_millis(100))?;
    Ok(())
}

/// Waits until one of `servers` leads the others in a term after `after`.
///
/// # Errors
///
/// When that takes longer than any election should, or something is violated on the way.
pub fn elect<N: TestNode + Inspect>(
    run: &mut Run,
    servers: &[Address],
    after: u64,
) -> Result<Elected, Failed> {
    electing::<N>(run, servers, after, ELECTION)
}

/// Waits until one of `servers` leads the others in a term after `after`, and stays leader. A new leader may be
/// deposed: for example by the old leader, which learned that it was deposed just before its timer fired. That is
/// correct, and soon over.
///
/// # Errors
///
/// When that takes longer than any election should, or something is violated on the way.
pub fn undisturbed<N: TestNode + Inspect>(
    run: &mut Run,
    servers: &[Address],
    after: u64,
) -> Result<Elected, Failed> {
    // By then every earlier timer has fired, and all waiting servers have heard from the leader.
    let longer_than_any_timer = Duration::from_secs(1);
    let until = run.now() + ELECTION;
    loop {
        let elected = elect::<N>(run, servers, after)?;
        run.run_for(longer_than_any_timer)?;
        let mut now = run.inspect(leaders::<N>);
        now.retain(|leader| servers.contains(&leader.leader));
        if now == [elected] {
            return Ok(elected);
        }
        if run.now() >= until {
            // A failure of the run, which shows its events.
            let reason =
                format!("{} servers could reach each other, and none of them led that long", servers.len());
            let stays =
                Predicate::new("a leader stays leader for one second", move |_| Outcome::fails(&reason));
            run.wait_longer(ELECTION, &stays, longer_than_any_timer)?;
        }
    }
}

/// As [`elect`], with a given limit of simulated time.
///
/// # Errors
///
/// When that takes longer, or something is violated on the way.
pub fn electing<N: TestNode + Inspect>(
    run: &mut Run,
    servers: &[Address],
    after: u64,
    limit: Duration,
) -> Result<Elected, Failed> {
    run.wait_for(&agreed::<N>(servers, after), limit)?;
    let all = run.inspect(leaders::<N>);
    let elected = all.into_iter().find(|elected| servers.contains(&elected.leader));
    elected.ok_or_else(|| Failed::because("the leader stepped down at once"))
}
