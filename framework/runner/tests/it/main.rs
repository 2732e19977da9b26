//! The runner against the labs, and against the model that the search explores.

#![expect(
    clippy::unwrap_used,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

mod chaos;
mod counter;
mod effects;
mod failures;
mod faults;
mod gossip;
mod histories;
mod labs;
mod leases;
mod model;
mod modes;
mod patience;
mod repeats;
mod timing;
