//! The one way into a search.

pub(crate) mod keep_going;
