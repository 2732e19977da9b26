//! The time of an fsync on the servers' disk, which bounds the latency of a durable write.

use std::fmt;
use std::io::{self, Write};
use std::path::Path;
use std::time::Instant;

use crate::setup::Failure;

/// The number of appends, and the size of each: about one put.
const APPENDS: usize = 200;
const RECORD: usize = 512;

/// The time of an append with `fdatasync`, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fsync {
    pub(crate) p50: f64,
    p99: f64,
}

impl Fsync {
    pub(crate) fn measure(disk: &Path) -> Result<Self, Failure> {
        let mut times = appends(disk).map_err(|error| {
            Failure::Other(format!("cannot time an fsync in `{}`: {error}", disk.display()))
        })?;
        times.sort_by(f64::total_cmp);
        Ok(Self { p50: times[APPENDS / 2], p99: times[APPENDS * 99 / 100 - 1] })
    }
}

fn appends(disk: &Path) -> io::Result<Vec<f64>> {
    let mut file = tempfile::tempfile_in(disk)?;
    let append = |_| {
        let begun = Instant::now();
        file.write_all(&[1; RECORD])?;
        file.sync_data()?;
        Ok(begun.elapsed().as_secs_f64() * 1e3)
    };
    (0..APPENDS).map(append).collect()
}

impl fmt::Display for Fsync {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "fsync of a {RECORD}-byte append: p50 {:.2} ms, p99 {:.2} ms", self.p50, self.p99)
    }
}
