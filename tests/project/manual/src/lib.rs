//! Runs the Rust examples of the manual as doctests.
#![cfg(doctest)]

#[doc = include_str!("../../../../docs/guided-search.md")]
mod guided_search {}

#[doc = include_str!("../../../../docs/model.md")]
mod model {}

#[doc = include_str!("../../../../docs/clocks.md")]
mod clocks {}

#[doc = include_str!("../../../../docs/simulation.md")]
mod simulation {}

#[doc = include_str!("../../../../docs/library.md")]
mod library {}

#[doc = include_str!("../../../../docs/own-tests.md")]
mod own_tests {}

#[doc = include_str!("../../../../docs/predicates.md")]
mod predicates {}

#[doc = include_str!("../../../../docs/liveness.md")]
mod liveness {}

#[doc = include_str!("../../../../docs/liveness-reference.md")]
mod liveness_reference {}

#[doc = include_str!("../../../../docs/clients.md")]
mod clients {}

#[doc = include_str!("../../../../docs/faults.md")]
mod faults {}

#[doc = include_str!("../../../../docs/rust.md")]
mod rust {}

#[doc = include_str!("../../../../docs/writing-a-lab.md")]
mod writing_a_lab {}

#[doc = include_str!("../../../../README.md")]
mod readme {}
