//! Code that waits for the clock without an `.await` gets a clock that moves, or a message that names the cause.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};

use search::{Settings, Strategy};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::script::{alone, ms, node, noted};
use crate::search;

const PAUSES: [fn(); 3] = [|| (), || thread::sleep(ms(10)), || thread::park_timeout(ms(10))];

fn wait(length: Duration, pause: fn()) {
    let began = Instant::now();
    while began.elapsed() < length {
        pause();
    }
}

#[test]
fn a_generator_of_identifiers_gets_the_next_millisecond() {
    let generator = node(async |mut stage| {
        let millis = || u64::from(UNIX_EPOCH.elapsed().unwrap().subsec_millis());
        while stage.calls.recv().await.is_some() {
            let last = millis();
            while millis() == last {}
            stage.notes.add(millis());
        }
    });
    assert_eq!(noted(&alone(generator.with_idle_times([]), 3)), [1, 2, 3]);
}

#[test]
fn both_clocks_advance_while_a_task_or_a_closure_waits() {
    for (pause, is_closure) in PAUSES.into_iter().flat_map(|pause| [(pause, false), (pause, true)]) {
        let waiter = node(move |stage| async move {
            let began = Instant::now();
            if is_closure {
                spawn_blocking(move || wait(ms(10), pause)).await.unwrap();
            } else {
                wait(ms(100), pause);
            }
            assert_eq!(Instant::now(), tokio::time::Instant::now().into_std());
            sleep(ms(1_000)).await;
            stage.notes.add(began.elapsed().as_millis() as u64 / 10);
        });
        assert_eq!(noted(&alone(waiter.with_idle_times([]), 0)), [if is_closure { 101 } else { 110 }]);
    }
}

#[test]
fn the_clock_of_tokio_advances_within_a_poll_and_a_closure() {
    for (pause, is_closure) in PAUSES.into_iter().flat_map(|pause| [(pause, false), (pause, true)]) {
        let waiter = node(move |stage| async move {
            let began = tokio::time::Instant::now();
            let wait = move || {
                while began.elapsed() < ms(20) {
                    pause();
                }
            };
            if is_closure {
                spawn_blocking(wait).await.unwrap()
            } else {
                wait()
            }
            assert_eq!(Instant::now(), tokio::time::Instant::now().into_std());
            stage.notes.add(began.elapsed().as_millis() as u64);
        });
        assert_eq!(noted(&alone(waiter.with_idle_times([]), 0)), [20]);
    }
}

#[test]
fn the_closure_of_a_dropped_node_gets_a_clock_that_moves() {
    static RUNNING: std::sync::Mutex<Option<mpsc::Sender<()>>> = std::sync::Mutex::new(None);
    let (sender, all_ended) = mpsc::channel();
    *RUNNING.lock().unwrap() = Some(sender);
    let waiter = node(async |stage| {
        let running = RUNNING.lock().unwrap().clone();
        let closure = spawn_blocking(move || {
            let (_running, began) = (running, tokio::time::Instant::now());
            while began.elapsed() < ms(2) {
                thread::sleep(ms(1));
            }
        });
        stage.notes.add(closure.await.is_ok());
    });
    // The end of the thread drops its cached nodes.
    assert_eq!(thread::spawn(|| noted(&alone(waiter, 0))).join().unwrap(), [1]);
    RUNNING.lock().unwrap().take();
    assert_eq!(all_ended.recv_timeout(ms(60_000)), Err(RecvTimeoutError::Disconnected));
}

#[test]
fn a_loop_whose_awaits_are_ready_gets_a_clock_that_moves() {
    for sleeps in [true, false] {
        let holder = node(move |stage| async move {
            let date = || UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
            sleep(ms(10)).await;
            let expiry = date() + 1_000;
            while date() <= expiry {
                if sleeps {
                    sleep(ms(expiry.saturating_sub(date()))).await;
                } else {
                    tokio::task::coop::consume_budget().await;
                }
            }
            stage.notes.add(date() - expiry < 100);
        });
        assert_eq!(noted(&alone(holder.with_idle_times([]), 0)), [1]);
    }
}

#[test]
fn a_call_can_come_between_the_rounds_of_a_slow_periodic_task() {
    let flusher = node(async |mut stage| {
        let mut interval = tokio::time::interval(ms(10));
        for round in 0..3_u64 {
            interval.tick().await;
            thread::sleep(ms(15));
            stage.calls.try_recv().into_iter().for_each(|_| stage.notes.add(round));
        }
    });
    assert!(noted(&alone(flusher.with_idle_times([]), 1)).contains(&2));
}

#[test]
fn a_task_that_never_catches_up_with_its_interval_is_refused() {
    for (awaits, yields) in [(0, false), (5, false), (0, true)] {
        let flusher = node(move |_| async move {
            let mut interval = tokio::time::interval(ms(2));
            loop {
                interval.tick().await;
                thread::sleep(ms(3));
                for _ in 0..awaits {
                    tokio::task::coop::consume_budget().await;
                }
                if yields {
                    tokio::task::yield_now().await;
                }
            }
        });
        let text = search(&alone(flusher, 0), Settings::default(), Strategy::Bfs).verdict.to_string();
        assert!(text.starts_with("refused") && text.contains("`interval`"), "{text}");
    }
}

#[test]
fn a_service_may_advance_the_clock_itself() {
    let jumper = node(async |mut stage| {
        let began = tokio::time::Instant::now();
        while stage.calls.recv().await.is_some() {
            tokio::time::advance(ms(5_000)).await;
            assert_eq!(Instant::now(), tokio::time::Instant::now().into_std());
            stage.notes.add(began.elapsed().as_secs());
        }
    });
    assert_eq!(noted(&alone(jumper.with_idle_times([]).tolerating_panics(), 2)), [5, 10]);
}

#[test]
fn a_wait_for_a_stopped_clock_is_refused() {
    for (length, word) in [(ms(10), "refused"), (Duration::MAX, "handler-panicked")] {
        let waiter = node(move |mut stage| async move {
            stage.calls.recv().await;
            let began = tokio::time::Instant::now();
            while began.elapsed() < length {
                tokio::task::yield_now().await;
            }
        });
        let system =
            alone(waiter.with_clock(everyorder::asynchronous::Clock::Stopped).without_isolation(), 1);
        let verdict = search(&system, Settings::default(), Strategy::Bfs).verdict;
        assert_eq!(verdict.word(), word, "{verdict}");
    }
}

#[test]
fn without_isolation_a_wait_for_the_clock_of_tokio_is_named() {
    for strategy in [Strategy::Bfs, Strategy::Guided] {
        let waiter = node(async |mut stage| {
            stage.calls.recv().await;
            let began = tokio::time::Instant::now();
            // Unlike a spin, this leaves no busy thread behind.
            while began.elapsed() < ms(1) {
                thread::park();
            }
        });
        let settings = Settings { handler_time: ms(500), ..Settings::default() };
        let text = search(&alone(waiter.without_isolation(), 1), settings, strategy).verdict.to_string();
        assert!(text.contains("`tokio::time::Instant` stands still") && !text.contains("infinite"), "{text}");
    }
}

#[test]
fn a_task_may_sleep_within_another_runtime() {
    let visitor = node(async |stage| {
        let began = tokio::time::Instant::now();
        let other = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let context = other.enter();
        thread::sleep(ms(3_000));
        drop(context);
        other.shutdown_background();
        stage.notes.add(began.elapsed().as_secs());
    });
    assert_eq!(noted(&alone(visitor, 0)), [3]);
}

#[test]
fn a_stopped_clock_does_not_go_back_after_a_closure() {
    let sleeper = node(async |stage| {
        let ended = spawn_blocking(|| {
            thread::sleep(ms(1) / 3);
            Instant::now()
        });
        stage.notes.add(ended.await.unwrap() <= Instant::now());
    });
    assert_eq!(noted(&alone(sleeper.with_clock(everyorder::asynchronous::Clock::Stopped), 0)), [1]);
}
