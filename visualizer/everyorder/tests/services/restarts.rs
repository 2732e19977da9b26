//! The date of an isolated node continues across a crash, by a moment or by a day.

use std::time::UNIX_EPOCH;

use framework::testing::Local;
use search::{Omission, Query, Settings, Strategy};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::script::{Stage, alone, ms, node, report};
use crate::{FIRST, has_noted, search, views};

const DAY: u64 = 24 * 3_600_000;

fn date() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_millis() as u64
}

fn crashes(count: u16) -> Settings {
    Settings::default().crashes(count).restarts(count)
}

/// Saves the date after a week. A start notes the time since then.
async fn weekly(stage: Stage) {
    if let Some(saved) = stage.disk {
        return stage.notes.add(date().checked_sub(saved).unwrap());
    }
    sleep(ms(7 * DAY)).await;
    stage.io.persist(&date());
}

#[test]
fn a_restart_comes_a_moment_or_a_day_after_the_crash() {
    for seeds in [1, 2] {
        let system = alone(node(weekly).with_idle_times([]).with_seeds(seeds), 0);
        assert_eq!(views(&system, crashes(1)).concat(), [1, DAY]);
        assert_eq!(views(&system, crashes(2)).concat(), [1, 2, DAY, DAY + 1, 2 * DAY]);
    }
}

#[test]
fn time_that_was_not_saved_has_passed_too() {
    let napper = node(async |stage| match stage.disk {
        Some(saved) => stage.notes.add((date() - saved) / 1_000),
        None => {
            stage.io.persist(&spawn_blocking(date).await.unwrap());
            sleep(ms(5_000)).await;
        }
    });
    assert_eq!(views(&alone(napper.with_idle_times([]), 0), crashes(1)).concat(), [0, 5, 86_400, 86_405]);
}

#[test]
fn every_strategy_finds_a_forgotten_lease_and_its_states_can_be_stored() {
    let forgetful = node(async |mut stage| {
        stage.calls.recv().await;
        if stage.disk.is_some_and(|expiry| date() < expiry) {
            stage.notes.add(true);
        }
        stage.io.persist(&(date() + 30_000));
    });
    let (system, settings) = (alone(forgetful, 2), crashes(1).invariant(has_noted(1).not()));
    for strategy in Strategy::ALL {
        let results = search(&system, settings.clone(), *strategy);
        assert_eq!(results.verdict.word(), "violated");
        let file = Query::new(settings.clone()).record(&results, Default::default()).unwrap();
        assert!(format!("{file:?}").contains("QuickRestart"));
        let made = Local::new(system.nodes().next().unwrap().1.boxed());
        for state in search::replay(&results.trace.unwrap(), &settings.delivery).unwrap() {
            let bytes = state.local(0).encode().unwrap();
            assert_eq!(made.rebuild(&bytes).unwrap().encode().unwrap(), bytes);
        }
    }
}

#[test]
fn a_node_that_only_logs_the_date_has_no_choice() {
    let logger = || {
        let logger = node(async |stage| {
            tracing::info!("started at {}", date());
            stage.disk.inspect(|_| stage.notes.add(true));
            stage.io.persist(&0);
        });
        logger.with_seeds(2)
    };
    let [isolated, plain] =
        [logger(), logger().without_isolation()].map(|it| report(&alone(it, 0), crashes(1)));
    assert_eq!(isolated.results.stats.states, plain.results.stats.states);
    assert!(Omission::line(&isolated.omissions).unwrap().contains("quick restarts"));

    let query = Query::new(crashes(1).goal(has_noted(1)).threads(1));
    let results = query.run(&alone(logger(), 0)).unwrap().results;
    let file = format!("{:?}", query.record(&results, Default::default()).unwrap());
    assert_eq!(file.matches("started at").count(), 2, "{file}");
}

#[test]
fn a_simulation_can_wait_out_a_lease() {
    for seed in 0..8 {
        let holder = node(async |stage| {
            assert!(stage.disk.is_none_or(|expiry| expiry < date()));
            stage.io.persist(&(date() + 30_000));
        });
        let mut run = runner::Run::new(&alone(holder, 1), runner::Settings::simulated(seed)).unwrap();
        run.crash(FIRST).unwrap();
        run.run_for(ms(60_000)).unwrap();
        run.restart(FIRST).unwrap();
        run.run_for(ms(1_000)).unwrap();
    }
}

/// A search with lazy clients and a replay both begin with the system of a state.
#[test]
fn the_system_of_a_state_has_not_crashed() {
    let system = alone(node(async |stage| stage.notes.add(date())), 0);
    let again = search::record::system_of(&search::State::initial(&system).unwrap());
    assert_eq!(views(&again, crashes(0)), views(&system, crashes(0)));
}

#[test]
fn the_restarts_of_older_traces_do_not_set_the_date_back_either() {
    let mut system = alone(node(weekly).with_idle_times([]), 0);
    assert!(system.omit_downtimes());
    assert_eq!(views(&system, crashes(1)).concat(), [1, DAY]);
}
