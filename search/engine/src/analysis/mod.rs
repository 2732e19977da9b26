//! Questions about a whole state space: liveness, and the causes of state explosion.

pub mod liveness;
pub mod profile;
