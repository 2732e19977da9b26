//! The model of [`framework`], applied to whole systems: plain states, checked handler calls, crashes and monitors.

pub mod audit;
pub(crate) mod channel;
pub mod deadlock;
pub(crate) mod digest;
pub mod faults;
pub(crate) mod fields;
pub mod handler;
pub mod ignored;
pub mod observe;
pub(crate) mod persisting;
pub(crate) mod pool;
pub(crate) mod premises;
pub mod state;
pub mod unserialized;
pub mod zone;
