//! Statics and configurations are outside the isolation of a node, so they are reported, warned of or named.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, LazyLock, Mutex, OnceLock};
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use everyorder::asynchronous::Async;
use everyorder::foreign::build_isolated;
use search::{Query, Settings, Strategy};
use tokio_stream::{StreamExt, StreamMap};

use crate::script::{Script, alone, configured, left_out, ms, node, noted, warnings};
use crate::search;

/// Each node that `make` returns has a "static" of its own.
#[track_caller]
fn assert_nondeterministic(make: impl Fn() -> Async<Script>, cause: &str) {
    for strategy in Strategy::ALL {
        let text = search(&alone(make(), 2), Settings::default(), *strategy).verdict.to_string();
        assert!(text.starts_with("nondeterministic") && text.contains(cause), "{strategy}: {text}");
        assert!(!text.contains("feature `isolation`"), "{text}");
    }
}

/// Returns a node that notes a function of a shared value for each call.
fn sharing<T: Default + Send + Sync + 'static>(function: fn(&T, u64) -> bool) -> Async<Script> {
    let shared = Arc::<T>::default();
    node(move |mut stage| {
        let shared = Arc::clone(&shared);
        async move {
            while let Some(call) = stage.calls.recv().await {
                stage.notes.add(function(&shared, call));
                stage.io.persist(&rand::random());
            }
        }
    })
}

#[test]
fn a_static_that_changes_once_is_reported() {
    assert_nondeterministic(|| sharing(|flag: &AtomicBool, _| flag.swap(true, Relaxed)), "static");
}

#[test]
fn a_lazy_static_set_that_grows_is_reported() {
    type Keys = LazyLock<Mutex<HashSet<u64>>>;
    assert_nondeterministic(|| sharing(|keys: &Keys, key| keys.lock().unwrap().insert(key)), "static");
    assert_nondeterministic(
        || sharing(|keys: &Keys, _| keys.lock().unwrap().insert(rand::random())),
        "static",
    );
}

#[test]
fn a_static_that_can_be_set_once_is_no_panic_of_the_node() {
    let make = || {
        let once = OnceLock::new();
        node(move |_| {
            once.set(()).unwrap();
            async {}
        })
    };
    assert_nondeterministic(make, "static");
}

#[test]
fn a_static_is_reported_if_it_shows_in_the_next_event() {
    for calls_before in [0, 1] {
        let is_warm = Arc::<AtomicBool>::default();
        let slow = node(move |mut stage| {
            let is_warm = Arc::clone(&is_warm);
            async move {
                for _ in 0..calls_before {
                    stage.calls.recv().await;
                }
                let was_warm = is_warm.swap(true, Relaxed);
                stage.io.pause().await;
                stage.notes.add(was_warm);
            }
        });
        let report = Query::new(Settings::default().threads(4)).run(&alone(slow, 1)).unwrap();
        assert_eq!(report.results.verdict.word(), "nondeterministic");
    }
}

#[test]
fn a_static_that_only_shifts_random_numbers_is_named() {
    let salted = sharing(|salt: &OnceLock<u64>, _| *salt.get_or_init(rand::random) > 0);
    assert!(left_out(&alone(salted, 1)).contains("first use of a static"));
    assert!(!left_out(&alone(sharing(|(), _| true), 1)).contains("first use"));
}

#[test]
fn the_advice_names_a_stream_map() {
    let make = || {
        node(async |stage| {
            let mut merged = StreamMap::from_iter((0..30_u8).map(|key| (key, tokio_stream::once(()))));
            while let Some((key, ())) = merged.next().await {
                stage.notes.add(key);
            }
        })
    };
    assert_nondeterministic(make, "StreamMap");
}

fn warnings_with(configuration: impl Debug + Send + Sync + 'static) -> String {
    warnings(&alone(configured(configuration, async |_| ()), 0))
}

#[test]
fn a_configuration_that_differs_in_every_run_gets_a_warning() {
    for (warnings, cause) in [
        (warnings_with(HashSet::from([1, 2, 3])), "HashSet"),
        (warnings_with((BTreeSet::from([1]), Some(HashMap::from([(1, [2, 3]), (4, [5, 6])])))), "HashMap"),
        (warnings_with(Instant::now()), "Instant"),
        (
            warnings_with(UNIX_EPOCH + ms(UNIX_EPOCH.elapsed().unwrap().as_millis() as u64) + ms(1) / 3),
            "SystemTime",
        ),
    ] {
        assert!(warnings.contains(cause), "{warnings}");
    }
    HashSet::from([0]).into_iter().for_each(|_| {
        let warnings = warnings_with((
            BTreeSet::from([1, 2]),
            HashMap::from([("a, b", BTreeSet::from([3, 4]))]),
            "{",
            UNIX_EPOCH + ms(5) / 3,
        ));
        assert_eq!(warnings, "");
    });
    assert!(left_out(&alone(node(async |_| ()), 0)).contains("outside isolation"));
}

#[test]
fn a_configuration_that_is_built_under_isolation_repeats_and_ages() {
    let build = || {
        let (set, began, date) = (HashSet::<u64>::from_iter(100..200), Instant::now(), SystemTime::now());
        let first = *set.iter().next().unwrap();
        let aging = configured((set, began), move |mut stage| async move {
            stage.calls.recv().await;
            assert_eq!(date.elapsed().unwrap(), began.elapsed());
            [first, began.elapsed().as_secs()].into_iter().for_each(|note| stage.notes.add(note));
        });
        alone(aging, 1)
    };
    let notes = noted(&build_isolated(build));
    assert_eq!(notes[..2], [0, 10]);
    (0..5).for_each(|_| assert_eq!(noted(&build_isolated(build)), notes));
}

#[test]
fn an_exempt_node_is_warned_of_a_time_of_the_isolated_clock() {
    let system = build_isolated(|| alone(configured(Instant::now(), async |_| ()).without_isolation(), 0));
    assert!(warnings(&system).contains("exempt from isolation"));
}

#[test]
fn a_builder_neither_repeats_the_numbers_of_a_static_nor_runs_ahead_of_its_nodes() {
    static KEY: LazyLock<u64> = LazyLock::new(rand::random);
    assert!(build_isolated(|| *KEY != rand::random::<u64>()));
    let system = build_isolated(|| {
        std::thread::sleep(ms(5));
        alone(configured(SystemTime::now(), async |_| ()), 0)
    });
    assert!(warnings(&system).contains("a time after its start"));
}

#[test]
fn a_static_that_is_used_around_a_sleep_is_reported() {
    for (holds_lock, seeds) in [(true, 1), (false, 1), (true, 8), (false, 8)] {
        let shared = Arc::<tokio::sync::Mutex<bool>>::default();
        let sleeper = node(move |mut stage| {
            let shared = Arc::clone(&shared);
            async move {
                stage.calls.recv().await;
                let held = holds_lock.then_some(shared.lock().await);
                tokio::time::sleep(ms(5)).await;
                stage.notes.add(held.is_some() || std::mem::replace(&mut *shared.lock().await, true));
            }
        });
        let text = search(&alone(sleeper.with_seeds(seeds), 2), Settings::default(), Strategy::Bfs)
            .verdict
            .to_string();
        assert!(text.starts_with("nondeterministic") && text.contains("static"), "{holds_lock}: {text}");
    }
}
