//! Crashes and leases while a handler waits for a choice.

use std::time::Duration;

use everyorder::runner::{self, Run};
use everyorder::{Action, Address, Check, Context, Drift, Durable, Links, Model, Node, Predicate, Verdict};
use serde::{Deserialize, Serialize};

use crate::strategies;

const SENDER: Address = Address::server(1);
const RECEIVER: Address = Address::server(2);
const SECOND: Duration = Duration::from_secs(1);

/// The event whose handler chooses, and then saves.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Cause {
    Init,
    Message,
    Action,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Saver(Cause);

impl Saver {
    fn save(ctx: &mut Context<(), ()>) {
        ctx.choose([0, 1]);
        ctx.persist(true);
    }
}

impl Node for Saver {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        match (self.0, ctx.address()) {
            (Cause::Init, RECEIVER) => Self::save(ctx),
            (Cause::Message, SENDER) => ctx.send(RECEIVER, ()),
            _ => {}
        }
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), ()>) {
        Self::save(ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        Self::save(ctx);
    }

    fn recover(&mut self, _: Option<Durable>, _: &mut Context<(), ()>) {}
}

fn saver(cause: Cause, links: Links) -> Model {
    let saved = Predicate::holds("saved", |view| view.durable(RECEIVER).is_some());
    let model = Model::new().node(SENDER, Saver(cause)).node(RECEIVER, Saver(cause)).links(links).goal(saved);
    if cause == Cause::Action { model.action(Action::new(()).at([RECEIVER]).budget(1)) } else { model }
}

/// The searches that can look for deadlocks.
fn deadlock_checks(model: &Model) -> [Check; 2] {
    let check = || Check::new(model.clone()).crashes(1).deadlock().lose(0);
    let [random, ..] = strategies::sampling(check);
    [check(), random]
}

#[test]
fn a_crash_at_a_choice_loses_its_message_or_spends_its_action() {
    for cause in [Cause::Init, Cause::Message, Cause::Action] {
        for links in Links::ALL {
            for check in deadlock_checks(&saver(cause, *links)) {
                let report = check.clone().sparing(SENDER).run();
                assert!(matches!(report.results.verdict, Verdict::Stuck { .. }), "{report}");
                strategies::assert_passes(check.crashes(0));
            }
        }
    }
}

/// Chooses when its first timer fires, while a lease of ten seconds is behind that in the queue.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Holder {
    first_is_lease: bool,
}

impl Node for Holder {
    type Message = ();
    type Timer = bool;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), bool>) {
        if self.first_is_lease {
            ctx.set_lease(true, SECOND)
        } else {
            ctx.set_timer(true, SECOND)
        }
        ctx.set_lease(false, 10 * SECOND);
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), bool>) {}

    fn on_timer(&mut self, _: bool, ctx: &mut Context<(), bool>) {
        ctx.choose([0, 1]);
    }
}

#[test]
fn a_simulation_knows_the_deadlines_during_a_choice() {
    for first_is_lease in [false, true] {
        let model = Model::new().node(SENDER, Holder { first_is_lease }).drift(Drift::NONE);
        let none_overdue = Predicate::holds("never", |_| false).while_leases_hold().not();
        let settings = runner::Settings::simulated(1).invariant(none_overdue);
        let outcome = Run::new(model.system(), settings).unwrap().run_for(5 * SECOND);
        // A lease is overdue during the choice of its own expiry, and the later one is not.
        let word = outcome.err().map(|failure| (failure.kind().word(), failure.at()));
        assert_eq!(word, first_is_lease.then_some(("violated", SECOND)));
    }
}
