//! Duplicating links owe one delivery for each send, and no duplicate.

use std::time::Duration;

use everyorder::search::Conclusion::{Failed, Passed, Trapped};
use everyorder::{Address, Check, Context, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::proofs::concludes;

const CALLER: Address = Address::named("caller");
const DOOR: Address = Address::named("door");
const TICK: Duration = Duration::from_millis(10);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Knock,
    Busy,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Retry {
    Never,
    OnTimeout,
    OnBusy,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller(Retry);

impl Node for Caller {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Message, ()>) {
        ctx.send(DOOR, Message::Knock);
        if self.0 == Retry::OnTimeout {
            ctx.set_timer((), TICK);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<Message, ()>) {
        self.init(ctx);
    }

    fn on_message(&mut self, _: Address, _: Message, ctx: &mut Context<Message, ()>) {
        if self.0 == Retry::OnBusy {
            self.init(ctx);
        }
    }
}

/// Opens at a knock once it is unlocked, and forgets earlier ones.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Door {
    says_busy: bool,
    is_unlocked: bool,
    is_open: bool,
}

impl Node for Door {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Message, ()>) {
        ctx.set_timer((), TICK);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<Message, ()>) {
        self.is_unlocked = true;
    }

    fn on_message(&mut self, from: Address, _: Message, ctx: &mut Context<Message, ()>) {
        self.is_open = self.is_unlocked;
        if !self.is_open && self.says_busy {
            ctx.send(from, Message::Busy);
        }
    }
}

fn is_open() -> Predicate {
    Predicate::holds("the door is open", |view| view.nodes::<Door>().any(|(_, door)| door.is_open))
}

fn visit(retry: Retry, says_busy: bool) -> Model {
    Model::new().node(CALLER, Caller(retry)).node(DOOR, Door { says_busy, ..Door::default() }).goal(is_open())
}

/// Returns a check of each property of runs. That for traps is the first.
fn checks(model: &Model) -> [Check; 5] {
    let check = Check::new(model.clone());
    let leads_to = Check::new(model.clone().leads_to(is_open().not(), is_open()));
    [
        check.clone().can_finish(),
        check.clone().deadlock(),
        check.clone().livelock(),
        check.eventually_always(),
        leads_to,
    ]
}

#[test]
fn a_duplicate_is_no_retry() {
    for says_busy in [false, true] {
        let [can_finish, others @ ..] = checks(&visit(Retry::Never, says_busy));
        concludes(Trapped, can_finish);
        for check in others {
            concludes(Failed, check);
        }
    }
}

#[test]
fn walks_leave_no_deadlock_to_a_duplicate() {
    let check = Check::new(visit(Retry::Never, false)).deadlock().max_states(200).accept_bound();
    for check in [check.clone().auto(), check.clone().random(1), check.guided(1)] {
        concludes(Failed, check);
    }
}

#[test]
fn a_trap_names_the_field_that_keeps_the_goal_false() {
    let report = concludes(Trapped, Check::new(visit(Retry::Never, false)).can_finish());
    assert!(report.contains("at the end, door.is_open is false"), "{report}");
}

#[test]
fn a_deadlock_names_only_a_timer_that_can_still_fire() {
    let stays_locked = Check::new(visit(Retry::OnTimeout, false)).deadlock().configure(|settings| {
        settings.delivery.node_timers(DOOR, false);
    });

    let text = concludes(Failed, stays_locked).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("error: deadlock: "), "{text}");
    assert!(text.contains("caller's timer () keeps firing"), "{text}");
    assert_eq!(text.matches("keeps firing").count(), 1, "{text}");
}

#[test]
fn a_proof_of_safety_says_that_it_leaves_out_liveness() {
    let check = Check::new(visit(Retry::OnTimeout, false));
    assert!(concludes(Passed, check.clone()).contains("deadlock and liveness"));
    assert!(!concludes(Passed, check.livelock()).contains("deadlock and liveness"));
}

#[test]
fn a_retry_is_owed_even_if_it_changes_nothing() {
    for check in checks(&visit(Retry::OnTimeout, false)) {
        concludes(Passed, check.lose(2).strict());
    }
}

#[test]
fn an_endless_exchange_stays_owed_until_a_message_is_lost() {
    let model = visit(Retry::OnBusy, true);
    for check in checks(&model) {
        concludes(Passed, check.lose(0));
    }
    concludes(Failed, Check::new(model).livelock());
}

#[test]
fn a_crash_in_a_handler_that_changes_nothing_ends_the_exchange() {
    let check = Check::new(visit(Retry::OnBusy, true)).livelock().lose(0);
    concludes(Passed, check.clone());
    concludes(Failed, check.crashing([DOOR]));
}

#[test]
fn the_trace_shows_the_delivery_without_effect_and_the_field_that_never_changes() {
    let report = Check::new(visit(Retry::Never, false)).livelock().run();
    let events =
        Vec::from_iter(report.results.trace.iter().flat_map(|it| &it.events).map(|it| it.to_string()));
    assert!(matches!(&events[..], [knock, _unlock] if knock.contains("Knock")), "{events:?}");

    let text = report.to_string().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("a duplicate of Knock from caller to door would have an effect"), "{text}");
    assert!(text.contains("at the end, door.is_open is false"), "{text}");
    assert!(!text.contains("guess"), "{text}");
}

/// Sends itself a token on every other tick, and heeds it only between the others.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Juggler {
    is_ready: bool,
    has_caught: bool,
}

impl Node for Juggler {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        if !self.is_ready {
            ctx.send(ctx.address(), ());
        }
        ctx.set_timer((), TICK);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        self.is_ready = !self.is_ready;
        self.init(ctx);
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.has_caught |= self.is_ready;
    }
}

#[test]
fn a_goal_that_needs_a_late_delivery_stays_reachable() {
    let has_caught = Predicate::for_each("it has caught", |_, it: &Juggler| it.has_caught.into());
    let check = Check::new(Model::new().node(CALLER, Juggler::default()).goal(has_caught));
    concludes(Passed, check.clone().can_finish());

    // The round has the delivery that comes too early.
    let report = check.livelock().run();
    assert!(matches!(report.results.verdict, everyorder::Verdict::Livelock { round: 3, .. }), "{report}");
}

#[test]
fn a_limit_counts_a_state_once_whatever_it_owes() {
    let check = Check::new(visit(Retry::OnBusy, true));
    let states = check.clone().run().results.stats.states;
    concludes(Passed, check.eventually_always().lose(0).max_states(states));
}
