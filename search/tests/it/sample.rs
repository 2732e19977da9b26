//! The seeds of the slow property tests. A run takes the quarter that [`designs::sample`] selects; `SEARCH_SEEDS=all` takes all.

use std::env;
use std::ops::{Div, Range};

fn is_whole() -> bool {
    env::var_os("SEARCH_SEEDS").is_some_and(|word| word == "all")
}

/// Returns this run's part of `0..count`. It is contiguous, because tests derive their settings from a seed's remainders.
pub(crate) fn seeds(count: u64) -> Range<u64> {
    if is_whole() {
        return 0..count;
    }
    let quarter = designs::sample() as u64 % 4;
    count * quarter / 4..count * (quarter + 1) / 4
}

/// Scales the number of cases that all seeds must produce to this run. Cases spread unevenly, so a quarter needs an eighth.
pub(crate) fn share<T: From<u8> + Div<Output = T>>(cases: T) -> T {
    if is_whole() { cases } else { cases / T::from(8) }
}
