//! Live mode: a trace that can continue, because a process with the lab's code answers [questions](trace::question) about it.
//!
//! | File | Responsibility |
//! |---|---|
//! | `engine.rs` | a process for each question |
//! | `splice.rs` | copying steps from one file into another |
//! | `tree.rs` | the branches that were explored |
//! | `replay.rs` | the differences when a saved trace runs again |
//! | `outcome.rs` | whether today's code still fails |
//! | `doubt.rs` | the warning `perhaps no bug` |

pub(crate) mod doubt;
mod engine;
mod outcome;
mod replay;
mod splice;
#[cfg(test)]
mod tests;
pub(crate) mod tree;

#[cfg(test)]
pub(crate) use engine::Inside;
pub(crate) use engine::{Engine, Performed, Running, Supervised};
pub(crate) use outcome::{Outcome, shows_failure};
pub(crate) use replay::{BRANCH_NOTE, RECORDED, compare, state_differences};
pub(crate) use splice::{Splice, compact, is_put_back, way};
