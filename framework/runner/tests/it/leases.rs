//! Leases and waits in runs: clocks drift within the system's bound, and an overdue lease expires first.

use std::collections::BTreeSet;
use std::time::Duration;

use framework::testing::{Event, Predicate, StepPredicate, System};
use framework::{Address, Context, Drift, Node};
use runner::{Action, Nemesis, Run, Settings};
use serde::{Deserialize, Serialize};

use crate::labs::{ms, secs};
use crate::model::{assert_is_path, unreliable};

const SERVERS: [Address; 3] = [Address::server(1), Address::server(2), Address::server(3)];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Timer {
    Tick,
    Lease,
    Wait,
}

/// Always has a lease of 100 ms and a wait of 50 ms, and pings the others every 10 ms.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Holder;

impl Node for Holder {
    type Message = ();
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context<(), Timer>) {
        [Timer::Tick, Timer::Wait, Timer::Lease].into_iter().for_each(|timer| self.on_timer(timer, ctx));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), Timer>) {}

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<(), Timer>) {
        match timer {
            Timer::Tick => {
                ctx.broadcast(&SERVERS, &());
                ctx.set_timer(timer, ms(10));
            }
            Timer::Lease => ctx.set_lease(timer, ms(100)),
            Timer::Wait => ctx.set_wait(timer, ms(50)),
        }
    }
}

fn holders() -> System {
    let mut system = System::new();
    SERVERS.iter().for_each(|server| system.add(*server, Holder).unwrap());
    system.set_drift(Drift::percent(20));
    system
}

fn is_expiry(event: &Event) -> bool {
    matches!(event, Event::Fire { timer, .. } if timer.length.is_lease())
}

/// The events of the first server after a time.
fn events_after(run: &Run, time: Duration) -> Vec<(Duration, Event)> {
    let trace = run.trace();
    let later = trace.events().filter(|timed| timed.at > time && timed.event.node() == SERVERS[0]);
    later.map(|timed| (timed.at, timed.event.clone())).collect()
}

#[test]
fn the_seed_draws_clocks_up_to_both_bounds() {
    let first_expiry = |seed| {
        let mut run = Run::new(&holders(), Settings::simulated(seed)).unwrap();
        run.run_for(ms(130)).unwrap();
        events_after(&run, ms(0)).into_iter().find(|(_, event)| is_expiry(event)).unwrap().0
    };
    let lengths: BTreeSet<Duration> = (0..40).map(first_expiry).collect();
    assert_eq!((lengths.first(), lengths.last()), (Some(&Duration::from_nanos(83_333_334)), Some(&ms(125))));
    assert!(lengths.len() > 2);
    assert_eq!(lengths, (0..40).map(first_expiry).collect());
}

/// Messages, a tick and the wait were all due before the lease.
#[test]
fn an_overdue_lease_expires_before_anything_else() {
    for settings in [Settings::simulated(1), Settings::real_time(1)] {
        let mut run = Run::new(&holders(), settings).unwrap();
        run.act(&Action::Pause(SERVERS[0])).unwrap();
        run.run_for(ms(130)).unwrap();
        run.act(&Action::Resume(SERVERS[0])).unwrap();
        while events_after(&run, ms(0)).len() < 4 {
            run.run_for(ms(10)).unwrap();
        }
        let events = events_after(&run, ms(0));
        assert!(is_expiry(&events[0].1), "{events:?}");
        assert_is_path(&run);
    }
}

#[test]
fn runs_with_drift_pauses_and_stopped_timers_are_paths() {
    for seed in 0..6 {
        let nemesis =
            Nemesis::new(SERVERS).pauses().crashes(1).clock_rates(0.8..=1.2).every(ms(10)..=ms(100));
        let mut run =
            Run::new(&holders(), unreliable(seed).schedule(nemesis.schedule(seed, secs(1)))).unwrap();
        run.run_for(ms(800)).unwrap();
        run.network(|network| network.node_timers(SERVERS[0], false));
        run.run_for(ms(400)).unwrap();
        assert!(assert_is_path(&run) > 300);
    }
}

#[test]
fn beliefs_are_not_judged_while_a_lease_is_overdue() {
    let belief = Predicate::holds("never", |_| false).while_leases_hold();
    let mut run = Run::new(&holders(), Settings::simulated(1)).unwrap();
    run.act(&Action::Pause(SERVERS[0])).unwrap();
    run.run_for(ms(50)).unwrap();
    assert!(!run.check(&belief).unwrap().is_ok());
    run.run_for(ms(100)).unwrap();
    assert!(run.check(&belief).unwrap().is_ok());
}

#[test]
fn the_state_before_a_step_has_its_overdue_leases() {
    let is_overdue = Predicate::never().while_leases_hold();
    let (sender, seen) = std::sync::mpsc::channel();
    let observer = StepPredicate::new("observes", move |step| {
        sender.send([step.before, step.after].map(|view| is_overdue.check(view).is_ok())).is_ok().into()
    });
    let mut run = Run::new(&holders(), Settings::simulated(1).step_invariant(observer)).unwrap();
    for action in [Action::Pause, Action::Resume] {
        run.act(&action(SERVERS[0])).unwrap();
        run.run_for(ms(300)).unwrap();
    }

    let seen = Vec::from_iter(seen.try_iter());
    assert!(seen.contains(&[false, true]) && seen.contains(&[true, false]), "{seen:?}");
    assert!(seen.windows(2).all(|pair| pair[0][1] == pair[1][0]), "{seen:?}");
}

#[test]
fn a_clock_beyond_the_bound_is_refused() {
    let mut run = Run::new(&holders(), Settings::simulated(1)).unwrap();
    run.clock_rate(SERVERS[0], 0.8).unwrap();
    let refusal = run.clock_rate(SERVERS[0], 0.79).unwrap_err().to_string();
    let expected = "the clock of server1 cannot run at 0.79 times real time: the system bounds drift by 20%";
    assert!(refusal.contains(expected), "{refusal}");
}
