//! Questions about a whole state space: liveness, and the causes of state explosion.

pub(crate) mod liveness;
pub(crate) mod profile;
