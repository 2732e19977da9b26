//! Properties of the servers, whatever Raft is inside.

use etcd_raft::{EntryKind, Inspect};
use etcd_store::{AmoCommand, Answer, Caller, KeyRange, KvCommand, Query, Range, Update};
use framework::Address;
use framework::testing::{Outcome, Predicate, encode};

use crate::server::{EtcdServer, Replica};
use crate::timer::Timer;

/// Returns all properties of states.
pub fn invariants<R: Replica>() -> Vec<Predicate> {
    vec![one_leader::<R>(), stores_agree::<R>(), keys_and_leases::<R>(), leases_last::<R>()]
}

/// No two servers lead in the same term.
pub fn one_leader<R: Replica>() -> Predicate {
    Predicate::for_each_pair(
        "at most one leader per term",
        |(a, first): (Address, &EtcdServer<R>), (b, second): (Address, &EtcdServer<R>)| {
            let term = first.current_term();
            if !first.is_leader() || !second.is_leader() || term != second.current_term() {
                return Outcome::holds();
            }
            Outcome::fails(format!("{a} and {b} both lead in term {term}"))
        },
    )
}

/// Two servers that have applied the same number of entries have equal stores.
pub fn stores_agree<R: Replica>() -> Predicate {
    Predicate::for_each_pair(
        "stores agree",
        |(a, first): (Address, &EtcdServer<R>), (b, second): (Address, &EtcdServer<R>)| {
            let applied = first.last_applied();
            if applied != second.last_applied() {
                return Outcome::holds();
            }
            match (encode(first.store()), encode(second.store())) {
                (Ok(first), Ok(second)) if first == second => Outcome::holds(),
                (Ok(_), Ok(_)) => Outcome::fails(format!(
                    "{a} and {b} have both applied their logs up to index {applied}, but their stores differ"
                )),
                (Err(error), _) | (_, Err(error)) => {
                    Outcome::fails(format!("the store of {a} or {b} has no canonical bytes: {error}"))
                }
            }
        },
    )
}

/// The keys of a lease are those that say so: none is left when a lease has ended, and none ends before.
pub fn keys_and_leases<R: Replica>() -> Predicate {
    Predicate::for_each(
        "a lease's keys exist exactly as long as the lease",
        |server: Address, node: &EtcdServer<R>| {
            let store = node.store();
            let all = KeyRange { key: vec![0].into(), end: vec![0].into() };
            let all = Query::Range(Range { range: all, ..Range::default() });
            let Answer::Range { kvs, .. } = store.query(&all, &Caller::Server).answer else {
                return Outcome::holds();
            };
            let count: usize = store.leases().iter().map(|(_, lease)| lease.keys.len()).sum();
            let mut held = kvs.iter().filter(|kv| kv.lease != 0).peekable();
            let lost = held
                .clone()
                .find(|kv| !store.leases().get(kv.lease).is_some_and(|lease| lease.keys.contains(&kv.key)));
            match lost {
                Some(kv) => Outcome::fails(format!(
                    "at {server} the key {:?} has the lease {}, which does not have it",
                    kv.key, kv.lease
                )),
                None if held.by_ref().count() != count => Outcome::fails(format!(
                    "at {server} a lease has a key that is gone, or that has another lease"
                )),
                None => Outcome::holds(),
            }
        },
    )
}

/// A lease ends only if a client revokes it, or if a leader has counted its time to the end, beginning when the lease was granted or
/// last kept alive. Servers that have discarded the beginning of their log are not judged.
///
/// A server that still counts the time of a lease has a timer for it, so the log must say why the lease is gone.
pub fn leases_last<R: Replica>() -> Predicate {
    Predicate::new("no lease expires early", |view| {
        for (server, node) in view.nodes::<EtcdServer<R>>().filter(|(_, node)| node.first_index() == 1) {
            let has_ended = |lease: i64, counted: u64| {
                let mut entries = (1..=node.last_applied()).filter_map(|index| node.entry(index));
                entries.any(|entry| match entry.kind {
                    EntryKind::Command(AmoCommand {
                        command: KvCommand::Update { update, caller }, ..
                    }) => match update {
                        Update::Revoke { id } => *id == lease && *caller != Caller::Server,
                        Update::Expire { id, renewal } => *id == lease && *renewal >= counted,
                        _ => false,
                    },
                    _ => false,
                })
            };
            for pending in view.timers(server) {
                let Some(Timer::Lease { id, renewal, .. }) = pending.timer.get::<Timer<R::Timer>>() else {
                    continue;
                };
                if node.store().leases().get(*id).is_none() && !has_ended(*id, *renewal) {
                    return Outcome::fails(format!(
                        "the lease {id} has ended at {server}, but no leader has counted its time to the end since it was last \
                         kept alive"
                    ));
                }
            }
        }
        Outcome::holds()
    })
}
