//! Walks follow every change of a node's timers and actions, also by a duplicate that neither sends nor persists.

use std::time::Duration;

use everyorder::testing::Healing;
use everyorder::{Action, Address, Check, Context, Drift, Guidance, Model, Node, Predicate, Verdict};
use serde::{Deserialize, Serialize};

use crate::strategies;

const SECOND: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Timer {
    Probe,
    Timeout,
}

/// The way in which a detector waits for its answer.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Alarm {
    Timer,
    Lease,
    Wait,
    Action,
    /// A timer, which the answer cancels after a choice.
    Choice,
    /// A timer, which the answer sets again behind the next probe.
    Postponed,
}

/// A correct failure detector that probes itself: it times out only while it waits.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Detector {
    alarm: Alarm,
    is_waiting: bool,
    is_spurious: bool,
}

impl Node for Detector {
    type Message = ();
    type Timer = Timer;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), Timer>) {
        ctx.set_timer(Timer::Probe, 2 * SECOND);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<(), Timer>) {
        if timer == Timer::Timeout {
            self.is_spurious |= !self.is_waiting;
            return;
        }
        self.is_waiting = true;
        ctx.send(ctx.address(), ());
        match self.alarm {
            Alarm::Timer | Alarm::Choice | Alarm::Postponed => ctx.reset_timer(Timer::Timeout, SECOND),
            Alarm::Lease => ctx.reset_lease(Timer::Timeout, SECOND),
            Alarm::Wait => ctx.reset_wait(Timer::Timeout, SECOND),
            Alarm::Action => {}
        }
        self.init(ctx);
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), Timer>) {
        self.is_waiting = false;
        ctx.cancel_timer(Timer::Timeout);
        match self.alarm {
            Alarm::Choice => _ = ctx.choose([0, 1]),
            Alarm::Postponed => ctx.set_timer(Timer::Timeout, 3 * SECOND),
            _ => {}
        }
    }
}

fn detector(alarm: Alarm) -> Model {
    let node = Detector { alarm, is_waiting: false, is_spurious: false };
    let never = Predicate::for_each::<Detector>("no spurious timeout", |_, it| (!it.is_spurious).into());
    let model = Model::new().node(Address::server(1), node).invariant(never);
    match alarm {
        Alarm::Lease | Alarm::Wait => model.drift(Drift::percent(1)),
        Alarm::Action => model.action(Action::new(Timer::Timeout).when(|it: &Detector| it.is_waiting)),
        _ => model,
    }
}

const ALARMS: [Alarm; 6] =
    [Alarm::Timer, Alarm::Lease, Alarm::Wait, Alarm::Action, Alarm::Choice, Alarm::Postponed];

#[test]
fn what_a_duplicate_disables_does_not_fire() {
    for alarm in ALARMS {
        strategies::all(|| Check::new(detector(alarm))).for_each(strategies::assert_passes);
        strategies::all(|| Check::new(detector(alarm)).crashes(1)).for_each(strategies::assert_passes);
    }
}

#[test]
fn healing_runs_follow_cancellations() {
    let never = Healing::new("never").until(|_, _| false.into()).within(10 * SECOND);
    let guidance = Guidance::default().with_healing(never);
    for alarm in ALARMS {
        let [_, guided, _] = strategies::sampling(|| Check::new(detector(alarm).guidance(guidance.clone())));
        // A run that drew a cancelled timer would be given up before its deadline.
        let report = guided.run();
        assert!(matches!(report.results.verdict, Verdict::Livelock { .. }), "{alarm:?}: {report}");
    }
}

/// Counts the copies of one message, and sets its only timer at the second.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Counter {
    copies: u8,
    has_fired: bool,
}

impl Node for Counter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(ctx.address(), ());
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), ()>) {
        self.copies = self.copies.saturating_add(1).min(3);
        if self.copies == 2 {
            ctx.set_timer((), SECOND);
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {
        self.has_fired = true;
    }
}

#[test]
fn a_timer_that_a_duplicate_sets_fires() {
    let never = Predicate::for_each::<Counter>("it never fires", |_, it| (!it.has_fired).into());
    let model = Model::new().node(Address::server(1), Counter::default()).invariant(never);
    strategies::all(|| Check::new(model.clone())).for_each(|check| check.assert_violates("it never fires"));
}
