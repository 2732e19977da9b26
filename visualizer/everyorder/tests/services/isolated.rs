//! With isolation, hash order, random numbers and `std::time` follow a node's seed and clock.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use everyorder::foreign::{Foreign, Host, Outputs};
use framework::Address;
use framework::testing::{System, Value};
use search::{Settings, Strategy};
use tokio::task::spawn_blocking;

use crate::script::{Stage, alone, left_out, ms, node, noted, pair};
use crate::{FIRST, search, views};

/// Returns a number from each source.
fn draw() -> [u64; 3] {
    let mut bytes = [0; 8];
    getrandom::getrandom(&mut bytes).unwrap();
    [RandomState::new().hash_one(0), rand::random(), u64::from_le_bytes(bytes)]
}

async fn draw_once(stage: Stage) {
    draw().into_iter().for_each(|number| stage.notes.add(number));
}

#[test]
fn every_strategy_can_replay_random_code() {
    static TABLE: LazyLock<HashSet<u64>> = LazyLock::new(HashSet::new);
    let random = node(async |mut stage| {
        while stage.calls.recv().await.is_some() {
            assert!(TABLE.is_empty());
            let numbers = [draw(), spawn_blocking(draw).await.unwrap()].concat();
            numbers.into_iter().for_each(|number| stage.notes.add(number));
        }
    });
    let system = alone(random.with_clock(everyorder::asynchronous::Clock::Stopped), 3);
    let distinct =
        views(&system, Settings::default()).into_iter().map(|notes| HashSet::<u64>::from_iter(notes).len());
    assert_eq!(distinct.max(), Some(3 * 6));
    for strategy in Strategy::ALL {
        let mut query = search::Query::new(Settings::default().max_states(1_000).threads(2));
        query.strategy = *strategy;
        let verdict = query.run(&system).unwrap().results.verdict;
        assert!(!verdict.is_failure(), "{verdict}");
    }
}

#[test]
fn seeds_nodes_and_restarts_draw_different_numbers() {
    assert_eq!(noted(&alone(node(draw_once).with_seeds(4), 0)).len(), 4 * 3);
    assert_eq!(noted(&pair(node(draw_once), node(draw_once))).len(), 2 * 3);
    assert_eq!(views(&alone(node(draw_once), 0), Settings::default().crashes(1).restarts(1)).len(), 2);
}

#[test]
fn a_thread_that_a_node_starts_is_not_isolated() {
    let threaded = node(async |stage| stage.notes.add(std::thread::spawn(draw).join().unwrap()[0]));
    assert_eq!(
        search(&alone(threaded, 0), Settings::default(), Strategy::Bfs).verdict.word(),
        "nondeterministic"
    );
}

async fn stopwatch(mut stage: Stage) {
    let (began, date) = (Instant::now(), SystemTime::now());
    stage.calls.recv().await;
    stage.notes.add(began.elapsed().as_secs());
    assert_eq!(Instant::now(), tokio::time::Instant::now().into_std());
    assert_eq!(date.elapsed().unwrap(), began.elapsed());
    let before = Instant::now();
    let within = spawn_blocking(Instant::now).await.unwrap();
    assert!((before..Instant::now()).contains(&within));
}

#[test]
fn std_time_follows_the_clock() {
    // Longer than the machine has been up.
    let months = ms(300 * 24 * 3_600_000);
    let seconds = noted(&alone(node(stopwatch).with_idle_times([ms(2_500), months]), 1));
    assert_eq!(seconds, [0, 2, months.as_secs()]);
    assert!(left_out(&alone(node(async |_| ()).without_isolation(), 0)).contains("`std::time`"));
}

#[test]
fn the_date_is_later_after_a_restart() {
    let calendar = node(async |stage| {
        let now = UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
        stage.disk.inspect(|before| stage.notes.add(now > *before));
        stage.io.persist(&now);
    });
    assert_eq!(views(&alone(calendar, 0), Settings::default().crashes(1).restarts(1)), [[1]]);
}

#[test]
fn a_trace_shows_the_set_of_a_message_in_one_order() {
    let message = everyorder::foreign::Packed::new(&HashSet::<u8>::from_iter(0..30));
    assert_eq!(Value::of(&message), Value::of(&message));
}

/// Shows a NaN and the time of its last input. It ignores the input 0 after a sleep.
#[derive(Debug)]
struct Sleeper;

impl Foreign for Sleeper {
    type Live = u32;
    type View = (f64, u32);
    type Message = ();
    type Timer = u8;
    type Disk = ();

    fn start(&self, _: Option<()>, out: &mut Outputs<Self>) -> u32 {
        (0..3).for_each(|timer| out.set_timer(timer, ms(1)..=ms(9)));
        0
    }

    fn on_message(&self, _: &mut u32, _: Address, (): &(), _: &mut Outputs<Self>) {}

    fn on_timer(&self, time: &mut u32, timer: &u8, out: &mut Outputs<Self>) {
        if *timer == 0 {
            std::thread::sleep(ms(1));
            return out.unchanged();
        }
        *time = UNIX_EPOCH.elapsed().unwrap().subsec_millis();
    }

    fn view(&self, time: &u32) -> (f64, u32) {
        (f64::NAN, *time)
    }
}

#[test]
fn a_nan_and_a_sleep_in_an_ignored_input_are_deterministic() {
    let mut system = System::new();
    Host::default().add(&mut system, FIRST, Sleeper).unwrap();
    assert_eq!(search(&system, Settings::default(), Strategy::Bfs).verdict.word(), "exhausted");
}
