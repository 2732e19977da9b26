//! The model of [`framework`], applied to whole systems: plain states, checked handler calls, crashes and monitors.

pub(crate) mod audit;
pub(crate) mod channel;
pub(crate) mod deadlock;
pub(crate) mod digest;
pub(crate) mod faults;
pub(crate) mod fields;
pub(crate) mod handler;
pub(crate) mod ignored;
pub(crate) mod observe;
pub(crate) mod persisting;
pub(crate) mod pool;
pub(crate) mod premises;
pub(crate) mod state;
pub(crate) mod unserialized;
pub(crate) mod zone;
