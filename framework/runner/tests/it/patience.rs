//! Waits that give up when a run has stalled.

use std::time::Duration;

use framework::testing::{Predicate, System};
use framework::{Address, Context, Node};
use runner::{Action, FailureKind, Latency, Network, Run, Schedule, Scope, Settings};
use serde::{Deserialize, Serialize};

use crate::labs::{SERVER, ms, pingpong, secs};

/// Sets `copies` timers for each that fires.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Ticker {
    length: Duration,
    copies: u8,
}

impl Node for Ticker {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        (0..self.copies).for_each(|_| ctx.set_timer((), self.length));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        self.init(ctx);
    }
}

fn impatient() -> Settings {
    Settings::simulated(1).give_up_when_stalled(|_| 0)
}

fn start(ticker: Ticker, settings: Settings) -> Run {
    let mut system = System::new();
    system.add(SERVER, ticker).unwrap();
    Run::new(&system, settings).unwrap()
}

/// The seconds for which a wait of at most 600 lasts, if nothing but a timer of this length happens.
fn waited(length: Duration, settings: Settings) -> u64 {
    let mut run = start(Ticker { length, copies: 1 }, settings);
    let failure = run.wait_for(&Predicate::always().not(), secs(600)).unwrap_err();
    assert!(matches!(failure.kind(), FailureKind::TimeUp { limit, .. } if *limit == run.now()), "{failure}");
    run.now().as_secs()
}

#[test]
fn only_a_run_that_asks_for_it_gives_up() {
    assert_eq!(waited(ms(100), impatient()), 30);
    assert_eq!(waited(ms(100), Settings::simulated(1)), 600);
}

#[test]
fn a_state_that_is_known_to_be_stuck_ends_the_wait_sooner() {
    assert_eq!(waited(ms(100), impatient().give_up_when(Predicate::always())), 2);
    assert_eq!(waited(ms(100), impatient().give_up_when(Predicate::always().not())), 30);
}

#[test]
fn slow_timers_losses_and_a_backlog_get_more_time() {
    assert_eq!(waited(secs(2), impatient()), 240);
    assert_eq!(waited(secs(60), impatient()), 600);
    assert_eq!(waited(ms(100), impatient().network(Network::unreliable)), 120);
    assert_eq!(waited(ms(100), impatient().give_up_when_stalled(|_| 100)), 130);
    assert_eq!(waited(ms(100), impatient().give_up_when_stalled(|_| u64::MAX)), 600);
}

#[test]
fn a_stall_begins_after_the_last_scheduled_action() {
    let schedule =
        Schedule::new().at(secs(1), Action::Crash(SERVER)).at(ms(100_300), Action::Restart(SERVER));
    assert_eq!(waited(ms(100), impatient().schedule(schedule)), 130);
}

#[test]
fn each_response_renews_the_patience() {
    let slow = impatient().network(|network| network.latency(Scope::Network, Latency::fixed(secs(10))));
    let mut run = Run::new(&pingpong(1, 3), slow).unwrap();
    assert_eq!(run.wait_for_clients(secs(600)).unwrap(), secs(60));
}

#[test]
fn time_without_a_goal_passes_in_full() {
    let mut run = start(Ticker { length: ms(100), copies: 1 }, impatient());
    run.run_for(secs(100)).unwrap();
    assert_eq!(run.now(), secs(100));
}

#[test]
fn timers_that_multiply_end_a_run() {
    let failure = start(Ticker { length: ms(250), copies: 2 }, impatient()).run_for(secs(100)).unwrap_err();
    assert!(failure.to_string().contains("has 256 pending timers"), "{failure}");
}
