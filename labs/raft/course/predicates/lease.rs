//! Leases, recognized by their effect, since tests know no field of a solution: a copy of the leader is given a read. (Part 9)

use std::borrow::Cow;

use clientserver::{KvCommand, KvResponse};
use framework::Address;
use framework::testing::predicate::trial::{ask, deliver};
use framework::testing::predicate::{Breach, Execution, Rule};
use framework::testing::{AnyClient as _, Guidance, Outcome, Predicate, Step, StepPredicate};

use crate::design::Design;
use crate::inspect::{Inspect, Role};
use crate::predicates::progress::describe_log;
use crate::predicates::quorum::is_quorum;
use crate::predicates::{Group, overlap};

/// A client that no server has heard from.
pub(super) const READER: Address = Address::named("reader");

/// Returns whether a server leads, and would answer a new read in the handler that receives it.
pub fn reads_alone<D: Design + Default>(server: Address, node: &D::Server) -> bool {
    node.role() == Role::Leader && answer::<D>(server, node).is_some()
}

/// Returns the response that a new client has once the server has handled its read.
fn answer<D: Design + Default>(server: Address, node: &D::Server) -> Option<KvResponse> {
    let asked = ask(&D::default().client(&[server]), READER, &KvCommand::Get { key: "k".to_owned() })?;

    let mut node = Cow::Borrowed(node);
    let mut sent = Vec::new();
    for request in asked.sent.iter().filter(|request| request.to == server) {
        let handled = deliver(&*node, request)?;
        node = Cow::Owned(handled.node);
        sent.extend(handled.sent);
    }

    let mut client = asked.node;
    for reply in sent.iter().filter(|reply| reply.to == READER) {
        client = deliver(&client, reply)?.node;
    }
    client.last_response()
}

/// Some leader would answer a read without a round trip.
pub fn some_leader_reads_alone<D: Design + Default>() -> Predicate {
    Predicate::new("a leader answers reads without a round trip", |view| {
        if view.nodes::<D::Server>().any(|(server, node)| reads_alone::<D>(server, node)) {
            return Outcome::holds();
        }
        Outcome::fails("no leader would answer a read in the handler that receives it")
    })
}

/// A leader that would answer a read without a round trip knows of every commit. This is a rule of the lab: it fails even if the
/// further entries write nothing.
///
/// A paused leader may still believe in a lease that is overdue, and is not judged. This is a property of steps because a violation
/// ends with the lease, and walks check those of states only now and then.
pub fn lease_reads_are_current<D: Design + Default>() -> StepPredicate {
    const NAME: &str = "a leader with a lease knows of every commit";
    let is_current = Predicate::new(NAME, |view| {
        let leaders = view.nodes::<D::Server>().filter(|(_, node)| node.role() == Role::Leader);
        for (leader, node) in leaders {
            let ahead = view.nodes::<D::Server>().find(|(_, other)| other.commit_index() > node.commit_index());
            if let Some((server, other)) = ahead.filter(|_| reads_alone::<D>(leader, node)) {
                let reason = format!(
                    "{leader}, leader of term {}, would answer a read now with commit_index {}, but {server} in term {} knows index {} \
                     to be committed",
                    node.current_term(),
                    node.commit_index(),
                    other.current_term(),
                    other.commit_index()
                );
                return Outcome::fails(reason).blaming(leader, "").blaming(server, "commit_index");
            }
        }
        // A follower with a lease of its own need not know of every commit, but it needs the entries.
        let has_lease = |server| view.timers(server).iter().any(|pending| pending.length.is_lease());
        for (holder, node) in view.nodes::<D::Server>().filter(|(holder, _)| has_lease(*holder)) {
            let ahead = view.nodes::<D::Server>().find(|(_, other)| other.commit_index() > node.last_index());
            if let Some((server, other)) = ahead.filter(|_| answer::<D>(holder, node).is_some()) {
                let reason = format!(
                    "{holder} does not lead, and would answer a read now without entry {}, which {server} knows to be committed",
                    other.commit_index()
                );
                return Outcome::fails(reason).blaming(holder, "").blaming(server, "commit_index");
            }
        }
        Outcome::holds()
    })
    .while_leases_hold();
    StepPredicate::new(NAME, move |step| is_current.check(step.after))
}

/// Returns the [guidance](Group::guidance) of a group, in which a leader with a lease differs from one without. The search looks ahead
/// while a lease holds.
pub fn lease_guidance<D: Design + Default>(group: &Group<D::Server>) -> Guidance {
    let timeouts = D::default().timeouts();
    let healing = group.guidance(timeouts).healing().cloned();
    healing.into_iter().fold(group.observing(timeouts), Guidance::with_healing).abstracting(
        |node: &D::Server, shape| {
            // A leader has voted for itself.
            let has_lease = node.voted_for().is_some_and(|own| reads_alone::<D>(own, node));
            // A candidate beside a lease is the first step of most violations.
            describe_log(
                node,
                shape.danger(has_lease).fact(matches!(node.role(), Role::Candidate | Role::PreCandidate)),
            );
        },
    )
}

/// Returns the [rules](Group::rules) of a group, and those about leases.
pub fn lease_rules<D: Design + Default>(group: &Group<D::Server>) -> Vec<Rule> {
    let (same, mut rules) = (group.clone(), group.rules());
    let is_timed = Rule::new("a lease has a lease timer", move |path, number| {
        let (leader, node) = reading::<D>(path, number)?;
        let is_alone = is_quorum(same.latest_configuration(node), |server| server == leader);
        let is_timed = path.after(number).timers(leader).iter().any(|pending| pending.length.is_lease());
        let reason = format!(
            "{leader} would answer a read without a round trip, but none of its pending timers is a lease, so any time may pass"
        );
        (!is_alone && !is_timed).then(|| Breach::at(number, reason))
    });
    let knows_commits = Rule::new(
        "lease reads wait until the leader knows all earlier commits",
        |path, number| {
            let (leader, node) = reading::<D>(path, number)?;
            let next = node.commit_index() + 1;
            let term = node.entry(next).map(|entry| entry.term).filter(|term| *term < node.current_term())?;
            let reason = format!(
                "{leader} would answer a read without a round trip, but does not know whether entry {next} of term {term} is committed"
            );
            Some(Breach::at(number, reason))
        },
    );
    let is_current = lease_reads_are_current::<D>();
    let excludes = Rule::new("no later leader commits during a lease", move |path, number| {
        let step =
            Step { before: path.after(number - 1), event: path.event(number), after: path.after(number) };
        (!is_current.check(&step).is_ok()).then(|| overlap::explain(path, number, reads_alone::<D>))?
    });
    rules.extend([is_timed, knows_commits, excludes]);
    rules
}

/// Returns the server of an event, if it [reads alone](reads_alone) afterwards.
fn reading<'a, D: Design + Default>(path: &Execution<'a>, number: usize) -> Option<(Address, &'a D::Server)> {
    let server = path.event(number).node();
    let node = path.after(number).node::<D::Server>(server)?;
    reads_alone::<D>(server, node).then_some((server, node))
}

/// A correct design may set a wait for every request that arrives, and duplicates arrive without end. A search refuses more than 32.
pub fn too_many_timers() -> Predicate {
    Predicate::holds("a server has more than 12 pending leases and waits", |view| {
        let timed =
            |node| view.timers(node).iter().filter(|pending| pending.length.timed().is_some()).count();
        view.addresses().any(|node| timed(node) > 12)
    })
}
