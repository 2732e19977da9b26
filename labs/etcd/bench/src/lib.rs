//! The benchmark of this lab, and of every server that speaks etcd's API.
//!
//! ```sh
//! cargo lab bench                                                # the cluster at 127.0.0.1:2379: 8 clients write for 10 s
//! cargo lab bench --endpoints 10.0.0.5:2379 --reads 90 --out run.svg
//! cargo lab bench pairs                                          # this lab and a real etcd in turns, on this machine
//! cargo lab bench replace --out replace.svg                      # all three members are replaced under load
//! cargo lab bench experiment stragglers                          # measured, and predicted in virtual time
//! ```
//!
//! It finds the leader, follows it also to members that join later, and shows the rate and the latencies of each second:
//!
//! ```text
//!       second     ops/s    p50 ms    p99 ms  p99.9 ms    max ms    errors
//!            1      1204      6.20     19.81     24.30     31.02         0
//! ```
//!
//! Latencies are those of a user: a request that fails is sent again, and its latency has all attempts. With `--rate`, requests
//! become due at fixed times, and their latencies begin there, so that a server that stands still for a second is seen as such.
//! Without it, each client waits for one response before its next request, and a slow server gets fewer requests.
//!
//! [`Group`] starts servers for a measurement or a test, and disturbs them.

mod elections;
mod experiments;
mod fsync;
mod group;
mod leader;
mod load;
mod options;
mod pairs;
mod plot;
mod progress;
mod replace;
mod report;
mod setup;
mod table;

pub use group::{Group, GroupError, free_ports, skip_test};
pub use load::Load;
pub use options::run;
pub use report::{Latency, Report, Second};
