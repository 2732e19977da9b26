//! Runs one check with every strategy, while the engine audits its lists of enabled events.

use everyorder::Check;
use everyorder::search::{Strategy, audit_enabled_events};

/// The budget of each search that samples.
const STEPS: u64 = 4_000;

/// Returns the check as the default search, and as a plain, a reduced and a symmetric breadth-first one.
fn exhaustive(check: impl Fn() -> Check) -> [Check; 4] {
    audit_enabled_events();
    let plain = || check().strategy(Strategy::Bfs, 0);
    [check(), plain(), check().reduce(), plain().symmetry()]
}

/// Returns the check with each strategy that samples.
pub(crate) fn sampling(check: impl Fn() -> Check) -> [Check; 3] {
    audit_enabled_events();
    [Strategy::Random, Strategy::Guided, Strategy::Auto]
        .map(|strategy| check().strategy(strategy, 0).max_states(STEPS).accept_bound())
}

/// Returns the check with every strategy.
pub(crate) fn all(check: impl Fn() -> Check) -> impl Iterator<Item = Check> {
    exhaustive(&check).into_iter().chain(sampling(&check))
}

/// Like [`Check::assert_ok`], without its notice of what was left out.
#[track_caller]
pub(crate) fn assert_passes(check: Check) {
    let report = check.run();
    assert!(report.is_ok(), "{report}");
}
