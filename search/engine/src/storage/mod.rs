//! State storage: states are interned in a [`space`], collected in the [`visited`] set, spilled to disk or shared with peers.

pub mod disk;
pub mod failure;
pub mod peers;
pub(crate) mod prefetch;
pub mod space;
pub(crate) mod visited;
