//! The optimized part of a search: strategies, reductions, liveness, and the states that they store.
//!
//! Use it through the crate `search`, whose `Query` chooses among these and writes the report. Code that runs once for each query
//! belongs there, since a first build spends most of its time on optimizing this crate. `docs/engine.md` explains the layers.
#![allow(rustdoc::private_intra_doc_links, reason = "its pages are read with `--document-private-items`")]

// From the top down. `settings`, `config` and `results` are the vocabulary of all layers.
pub mod analysis;

pub mod strategy;

pub mod counterexample;

pub mod storage;

pub mod model;

pub mod config;
pub mod results;
pub mod settings;

/// Whether this crate was compiled with optimizations, without which searches are several times slower.
pub const IS_OPTIMIZED: bool = !matches!(env!("OPT_LEVEL").as_bytes(), b"0");
