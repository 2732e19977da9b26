//! A node's clock takes only values that a real one could.

use everyorder::asynchronous::{Clock, Event};
use framework::testing::{Guidance, Healing};
use search::{Query, Settings, Strategy};
use tokio::task::{spawn_blocking, yield_now};
use tokio::time::{Instant, interval, sleep, sleep_until, timeout};

use crate::script::{Stage, alone, left_out, ms, node, noted, pair, report, with_action};
use crate::{FIRST, SECOND, has_noted};

#[test]
fn an_actor_may_miss_ticks_while_it_writes() {
    let actor = node(async |mut stage| {
        let mut ticks = interval(ms(1));
        loop {
            tokio::select! {
                Some(number) = stage.calls.recv() => stage.io.write(number).await,
                _ = ticks.tick() => {}
            }
        }
    });
    assert_eq!(
        report(&alone(actor, 1), Settings::default().max_depth(6)).results.verdict.word(),
        "budget-depth"
    );
}

#[test]
fn a_timer_fires_a_little_after_its_deadline() {
    let sleeper = node(async |stage| {
        for length in [0, 1, 20, 3_600_000] {
            let deadline = Instant::now() + ms(length);
            sleep_until(deadline).await;
            stage.notes.add(Instant::now() > deadline && deadline.elapsed() < ms(2));
        }
    });
    assert_eq!(noted(&alone(sleeper, 1)), [1]);
}

#[test]
fn a_task_may_spin_until_a_deadline() {
    let spinner = node(async |stage| {
        let began = Instant::now();
        while began.elapsed() < ms(5) {
            yield_now().await;
        }
        stage.notes.add(true);
    });
    let system = alone(spinner.without_isolation(), 0);
    assert_eq!(report(&system, Settings::default().goal(has_noted(1))).results.verdict.word(), "goal-found");
}

/// Notes the hundredths of a second between two calls.
async fn stopwatch(mut stage: Stage) {
    stage.calls.recv().await;
    let first = Instant::now();
    stage.calls.recv().await;
    assert!(Instant::now() > first);
    stage.notes.add(first.elapsed().as_millis() as u64 / 10);
}

#[test]
fn time_passes_without_timers() {
    assert_eq!(noted(&alone(node(stopwatch), 2)), [0, 25, 1000]);
    assert_eq!(noted(&alone(node(stopwatch).with_clock(Clock::Skips).with_idle_times([ms(70)]), 2)), [0, 7]);
}

#[test]
fn an_action_stops_the_clock_between_two_timers() {
    let watch = || node(async |stage| _ = timeout(ms(500), stopwatch(stage)).await);
    assert_eq!(noted(&alone(watch(), 2)), [0]);
    assert_eq!(noted(&with_action(alone(watch(), 2), FIRST, Event::Elapse(ms(120)))), [0, 12]);
}

#[test]
fn a_blocking_closure_can_time_out() {
    let impatient = node(async |stage| {
        let began = Instant::now();
        let _either = timeout(ms(5_000), spawn_blocking(|| ())).await;
        stage.notes.add(began.elapsed().as_secs());
    });
    assert_eq!(noted(&alone(impatient, 0)), [0, 5]);
}

async fn nap(stage: Stage) {
    sleep(ms(150)).await;
    stage.io.pause().await;
    stage.notes.add(true);
}

#[test]
fn a_pass_names_a_stopped_clock() {
    assert!(left_out(&alone(node(nap).with_clock(Clock::Stopped), 0)).contains("a clock is stopped"));
    assert!(!left_out(&alone(node(nap), 0)).contains("stopped"));
}

#[test]
fn a_trace_shows_the_clock() {
    let query = Query::new(Settings::default().goal(has_noted(1)).threads(1));
    let results = query.run(&alone(node(nap), 0)).unwrap().results;
    let file = format!("{:?}", query.record(&results, Default::default()).unwrap());
    assert!(["(clock)", "0.151s"].iter().all(|part| file.contains(part)), "{file}");
}

#[test]
fn healing_waits_for_the_clock_of_a_node() {
    let verdict = |beats: u32| {
        let beating = node(move |stage| async move {
            let mut ticks = interval(ms(10));
            for _ in 0..beats {
                ticks.tick().await;
                stage.io.send(SECOND, false);
            }
            stage.notes.add(true);
        });
        // Its clock never jumps, and must not hold the deadline back.
        let listener = node(async |_| ()).with_idle_times([]).without_isolation();
        let done = Healing::new("done").within(ms(300)).until(|view, _| has_noted(1).check(view));
        let mut query = Query::new(Settings::default().max_states(200).max_depth(10).threads(1));
        (query.strategy, query.guidance) = (Strategy::Guided, Guidance::default().with_healing(done));
        let report = query.run(&pair(beating, listener)).unwrap();
        (report.results.verdict.word(), report.details.reach.unwrap().healed > Some(0))
    };
    assert_eq!(verdict(28), ("budget-states", true));
    assert_eq!(verdict(u32::MAX), ("livelock", false));
}
