//! The states in which an execution may stop, apart from the goals that it must be able to reach.

use everyorder::search::Conclusion::{Failed, GoalNotFound, Passed};
use everyorder::{Action, Address, Check, Context, Links, Model, Node, Options, Predicate, Protocol};
use serde::{Deserialize, Serialize};

use crate::proofs::concludes;

const USER: Address = Address::client(1);
const SERVICE: Address = Address::server(1);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct User {
    is_waiting: bool,
    replies: u8,
}

impl Node for User {
    type Message = ();
    type Timer = ();

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        self.is_waiting = true;
        ctx.send(SERVICE, ());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.is_waiting = false;
        self.replies += 1;
    }
}

/// Hangs once it has used up its workers.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Service {
    workers: u8,
}

impl Node for Service {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, from: Address, (): (), ctx: &mut Context<(), ()>) {
        if self.workers > 0 {
            self.workers -= 1;
            ctx.send(from, ());
        }
    }
}

fn of_user(name: &str, holds: fn(&User) -> bool) -> Predicate {
    Predicate::holds(name, move |view| view.node(USER).is_some_and(holds))
}

fn is_idle() -> Predicate {
    of_user("no request is waiting", |user| !user.is_waiting)
}

/// Returns a model with two requests.
fn service(workers: u8) -> Model {
    Model::new()
        .node(USER, User::default())
        .node(SERVICE, Service { workers })
        .links(Links::AtMostOnce)
        .action(Action::new(()).at([USER]).when(|user: &User| !user.is_waiting).budget(2))
        .goal(of_user("it was served", |user| user.replies > 0))
}

fn words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn a_pass_that_rests_on_a_goal_says_so() {
    let text = words(&concludes(Passed, Check::new(service(1)).deadlock().lose(0)));
    assert!(text.contains("that every execution that stops satisfies `it was served`"), "{text}");
    assert!(!text.contains("freedom from deadlock"), "{text}");
}

#[test]
fn end_states_take_the_place_of_goals_in_every_search() {
    let protocol = Protocol::new("service", |_| Ok(service(1).ends_when(is_idle())));
    let check = Check::of(&protocol, Options::default());
    for check in [check.clone(), check.clone().auto(), check.clone().random(1), check.lose(0)] {
        let text = concludes(Failed, check);
        assert!(text.starts_with("deadlock") && text.contains("no request is waiting"), "{text}");
    }

    let text = words(&concludes(Passed, Check::new(service(2).ends_when(is_idle())).lose(0)));
    assert!(text.contains("stops satisfies `no request is waiting`"), "{text}");
}

#[test]
fn any_of_several_end_states_is_enough_and_goals_are_still_required() {
    let check = |workers| {
        let has_given_up = of_user("it gave up", |user| user.is_waiting);
        Check::new(service(workers).ends_when(is_idle()).ends_when(has_given_up)).deadlock()
    };
    for workers in [1, 2] {
        assert!(!concludes(Passed, check(workers)).contains("warning"));
    }
    concludes(GoalNotFound, check(0));
}
