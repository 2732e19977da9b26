//! Runs the Rust examples of the manual as doctests.
#![cfg(doctest)]

#[doc = include_str!("../../../docs/simulation.md")]
mod simulation {}

#[doc = include_str!("../../../docs/tutorial.md")]
mod tutorial {}
