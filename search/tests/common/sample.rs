//! The seeds of the tests on random systems.

use std::env;

/// Calls `test` with the seeds below `core`, and with the quarter of the next `rest` that [`designs::sample`] selects. All their
/// proofs are certified.
///
/// `SEARCH_SYSTEMS` replaces them by one seed, or by a range such as `0..20000`. Returns whether the core was tested, without which
/// a caller cannot expect results of every kind.
pub fn systems(core: u64, rest: u64, test: impl FnMut(u64)) -> bool {
    search::certify_proofs();
    let Ok(chosen) = env::var("SEARCH_SYSTEMS") else {
        let first = core + rest / 4 * (designs::sample() as u64 % 4);
        (0..core).chain(first..first + rest / 4).for_each(test);
        return true;
    };
    let number =
        |text: &str| text.parse::<u64>().expect("SEARCH_SYSTEMS is a seed, or a range like 0..20000");
    let seeds = match chosen.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&chosen)..number(&chosen) + 1,
    };
    assert!(!seeds.is_empty(), "SEARCH_SYSTEMS selects no seed");
    let has_core = seeds.start == 0 && seeds.end >= core;
    seeds.for_each(test);
    if !has_core {
        eprintln!("the variety of systems and results is not checked without the seeds below {core}");
    }
    has_core
}

/// Prints what a test was doing if it fails.
pub struct Doing<'a>(pub &'a dyn Fn() -> String);

impl Drop for Doing<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("in {}", self.0());
        }
    }
}
