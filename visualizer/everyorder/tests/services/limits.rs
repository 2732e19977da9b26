//! A limit of the checker is a refusal that says what to do, and no finding.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use everyorder::asynchronous::Async;
use search::{Settings, Strategy};
use tokio::task::{block_in_place, spawn_blocking};

use crate::script::{Script, Stage, alone, ms, node, noted};
use crate::search;

#[track_caller]
fn assert_refused(node: Async<Script>, strategy: Strategy, cure: &str) {
    let verdict = search(&alone(node, 1), Settings::default(), strategy).verdict;
    assert!(verdict.word() == "refused" && verdict.to_string().contains(cure), "{verdict}");
}

#[test]
fn block_in_place_is_refused() {
    for strategy in Strategy::ALL {
        let later = node(async |mut stage| _ = (stage.calls.recv().await, block_in_place(|| ())));
        assert_refused(later.tolerating_panics(), *strategy, "use `spawn_blocking`");
        assert_refused(node(async |_| block_in_place(|| ())), *strategy, file!());
    }
}

#[test]
fn a_real_socket_is_refused() {
    let listener = node(async |_| _ = tokio::net::TcpListener::bind("127.0.0.1:0").await);
    assert_refused(listener.with_seeds(2), Strategy::Bfs, "implement the transport on `Io`");
}

#[test]
fn a_closure_that_waits_for_a_task_is_refused() {
    let worker = node(async |mut stage| drop(spawn_blocking(move || stage.calls.blocking_recv())));
    assert_refused(worker, Strategy::Bfs, "make it a task");
}

#[test]
fn a_closure_that_waits_long_for_the_clock_is_refused() {
    let sleeper = node(async |_| drop(spawn_blocking(|| std::thread::sleep(ms(60_000)))));
    assert_refused(sleeper, Strategy::Bfs, "for the clock");
}

#[test]
fn work_until_a_deadline_is_refused() {
    let worker = node(async |_| {
        let began = std::time::Instant::now();
        while began.elapsed() < ms(1_000) {
            (0..100_000).for_each(|step| _ = std::hint::black_box(step));
        }
    });
    assert_refused(worker, Strategy::Bfs, "a loop that reads the clock");
}

/// `quanta` calibrates the counter against a clock on which it spins, once in a process.
#[test]
#[cfg(target_arch = "x86_64")]
fn the_time_stamp_counter_gets_a_warning() {
    use safe_arch::read_timestamp_counter as counter;
    let calibrating = node(async |_| {
        let (began, _) = (std::time::Instant::now(), counter());
        while began.elapsed() < ms(200) {}
    });
    let later = node(async |_| _ = (spawn_blocking(|| ()).await, counter()));
    for reader in [calibrating, later, node(async |_| drop(spawn_blocking(counter)))] {
        assert!(crate::script::warnings(&alone(reader, 1)).contains("`quanta`"));
    }
}

#[test]
fn a_lack_of_threads_is_refused_in_whichever_run_it_shows() {
    for (strategy, failing) in Strategy::ALL.iter().flat_map(|it| (0..8).map(move |run| (*it, run))) {
        let runs = Arc::new(AtomicU32::new(0));
        let unlucky = node(move |mut stage| {
            let runs = Arc::clone(&runs);
            async move {
                stage.calls.recv().await;
                assert!(runs.fetch_add(1, Relaxed) != failing, "OS can't spawn worker thread");
            }
        });
        assert_refused(unlucky, strategy, "fewer threads");
    }
}

#[test]
fn a_supervisor_may_handle_panics() {
    async fn supervisor(stage: Stage) {
        stage.notes.add(tokio::spawn(async { panic!("a task") }).await.is_err());
        stage.notes.add(spawn_blocking(|| panic!("a closure")).await.map_or(2_u8, |()| 0));
    }
    let verdict = search(&alone(node(supervisor), 0), Settings::default(), Strategy::Bfs).verdict;
    assert_eq!(verdict.word(), "handler-panicked");
    assert_eq!(noted(&alone(node(supervisor).tolerating_panics(), 0)), [1, 2]);
}

#[test]
fn walks_are_short_by_default() {
    let restless = node(async |stage| {
        loop {
            stage.io.pause().await
        }
    });
    let mut query = search::Query::new(Settings::default().max_states(500).threads(1));
    query.strategy = Strategy::Random;
    assert_eq!(query.run(&alone(restless.with_idle_times([]), 0)).unwrap().results.stats.depth, 100);
}
