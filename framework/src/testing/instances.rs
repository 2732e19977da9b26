//! The instances of generic code that depend on a solution's types: its encodings, its handlers and its clients' workers.
//!
//! An optimized crate shares the instances that are `#[inline(never)]` with the crates that depend on it. A lab mentions them through these
//! functions, so an edit recompiles them once, and nothing in the suites.

use std::hint::black_box;

use crate::client::Client;
use crate::model::any_node::send_command;
use crate::model::erased::{Erased, Erasure};
use crate::model::{AnyNode, System};
use crate::testing::predicate::trial::{ask, deliver, fire, restart};

/// Mentions the instances for a server.
pub fn server_instances<E: Erasure>() {
    black_box(Erased::<E>::hosted as fn(_) -> _);
    black_box(<Erased<E> as AnyNode>::value as fn(_) -> _);
    black_box(<Erased<E> as AnyNode>::encode_into as fn(_, _) -> _);
    black_box(deliver::<Erased<E>> as fn(_, _) -> _);
    black_box(fire::<Erased<E>> as fn(_, _, _) -> _);
    black_box(restart::<Erased<E>> as fn(_, _, _) -> _);
}

/// Mentions the instances for a client.
pub fn client_instances<C: Client>() {
    black_box(System::add as fn(_, _, C) -> _);
    black_box(System::add_client::<C> as fn(_, _, _, _) -> _);
    black_box(send_command::<C> as fn(_, _, _) -> _);
    black_box(ask::<C> as fn(_, _, _) -> _);
    black_box(deliver::<C> as fn(_, _) -> _);
}
