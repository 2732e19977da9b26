//! The orders in which states are visited, and the machinery that they share.
//!
//! [`exhaustive`] chooses between [`bfs`], which visits every state, and [`reduce`], which drops dominated ones. [`dfs`] and
//! [`guided`] sample executions, each a [`walk`]. All of them run on an [`engine`], and evaluate predicates through [`properties`].

pub(crate) mod bfs;
pub mod checkpoint;
pub mod dfs;
pub mod engine;
pub mod exhaustive;
pub mod guided;
pub(crate) mod missed;
pub(crate) mod properties;
pub(crate) mod reduce;
pub mod walk;
pub mod work;
