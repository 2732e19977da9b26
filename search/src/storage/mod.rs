//! State storage: states are interned in a [`space`], collected in the [`visited`] set, spilled to disk or shared with peers.

pub(crate) mod disk;
pub(crate) mod failure;
pub(crate) mod peers;
pub(crate) mod prefetch;
pub(crate) mod space;
pub(crate) mod visited;
