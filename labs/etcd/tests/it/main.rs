//! Tests of the server: searches with several right designs of Raft inside, runs in virtual time, and bugs that etcd had.
#![cfg(test)]

// The designs of the Raft lab's tests are compiled here over the store of this lab, by the names that they use.
extern crate etcd_raft as raft;
extern crate etcd_store as clientserver;

#[path = "../../../raft/tests/variants/src/lib.rs"]
#[expect(unreachable_pub, unused_imports, reason = "the root of a library")]
#[expect(clippy::allow_attributes, reason = "an expectation of dead code is never fulfilled on a module")]
#[allow(dead_code, reason = "the store reads without leases")]
mod designs;
mod flaws;
mod limits;
mod members;
mod queue;
mod responses;
mod runs;
mod searches;
mod support;

// Only the Raft lab's suites run these designs; without a use here, they are dead code.
const _: usize = designs::TIMED.len();
