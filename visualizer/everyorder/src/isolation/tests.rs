//! Isolated threads by themselves, without a node.

use std::hash::{BuildHasher, RandomState};
use std::sync::{Condvar, Mutex, mpsc};
use std::time::{Duration, Instant, SystemTime};

use super::{Environment, Thread, watch_counter};

/// Returns a number from each source.
fn draw() -> [u64; 3] {
    let mut bytes = [0; 8];
    getrandom::getrandom(&mut bytes).unwrap();
    [RandomState::new().hash_one(0), rand::random(), u64::from_le_bytes(bytes)]
}

#[test]
fn other_threads_keep_the_real_functions() {
    let sample = || (draw(), SystemTime::now());
    let isolated = || Thread::<()>::spawn(Environment::new(1)).unwrap().call(move |_| sample());
    assert_eq!(isolated(), isolated());
    let [(first, earlier), (second, later)] = [(); 2].map(|()| std::thread::spawn(sample).join().unwrap());
    assert!((0..3).all(|source| first[source] != second[source]) && earlier != later);
}

#[test]
fn a_timed_wait_of_std_ends_and_takes_its_time() {
    let waited = Thread::<()>::spawn(Environment::new(1)).unwrap().call(|_| {
        let ((_sender, receiver), began) = (mpsc::channel::<()>(), Instant::now());
        receiver.recv_timeout(Duration::from_millis(3)).unwrap_err();
        drop(Condvar::new().wait_timeout_while(
            Mutex::new(()).lock().unwrap(),
            Duration::from_millis(2),
            |()| true,
        ));
        began.elapsed()
    });
    assert_eq!(waited.as_millis(), 5);
}

#[test]
fn a_child_process_may_read_the_time_stamp_counter() {
    // With its own `PATH`, a command is started by `fork`.
    for path in [None, std::env::var_os("PATH")] {
        let status = Thread::<()>::spawn(Environment::new(1)).unwrap().call(|_| {
            watch_counter();
            std::process::Command::new("true").envs(path.map(|path| ("PATH", path))).status()
        });
        assert!(status.unwrap().success());
    }
}
