//! Choices and crashes in `init` change no verdict that they should not.

use std::time::Duration;

use everyorder::search::{Conclusion, Delivery, Strategy, replay};
use everyorder::{Address, Check, Context, Drift, Durable, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

const FIRST: Address = Address::server(1);
const SECOND: Address = Address::server(2);

/// Chooses its input in `init`, and never decides.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Voter {
    input: Option<u8>,
    decided: bool,
}

impl Node for Voter {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        self.input = Some(ctx.choose(0..5));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
}

fn voters() -> Model {
    Model::new().node(FIRST, Voter::default()).node(SECOND, Voter::default())
}

#[test]
fn a_goal_waits_until_every_init_has_chosen() {
    let decided = Predicate::for_each::<Voter>("all decide", |_, voter| voter.decided.into());
    let started = Predicate::for_each::<Voter>("all have inputs", |_, voter| voter.input.is_some().into());
    for &strategy in Strategy::ALL {
        let check = |goal: &Predicate| {
            Check::new(voters().goal(goal.clone())).strategy(strategy, 0).max_states(500).accept_bound().run()
        };
        assert_eq!(check(&decided).conclusion(), Conclusion::GoalNotFound, "{strategy}");
        assert!(check(&started).is_ok(), "{strategy}");
    }
    assert!(!Check::new(voters().goal(decided)).livelock().run().is_ok());
    let report = Check::new(voters().goal(started)).livelock().verbose().run();
    assert!(report.to_string().contains("first at depth 2"), "{report}");
}

#[test]
fn a_prune_waits_until_every_init_has_chosen() {
    let all_small =
        Predicate::for_each::<Voter>("all inputs are small", |_, voter| (voter.input < Some(4)).into());
    let differ = Predicate::for_each_pair::<Voter>("not both 0", |(_, a), (_, b)| {
        ((a.input, b.input) != (Some(0), Some(0))).into()
    });
    Check::new(voters().invariant(differ)).prune(all_small).assert_violates("not both 0");
}

#[test]
fn an_invariant_of_nodes_that_choose_in_init_is_not_vacuous() {
    let agree = Predicate::for_each_pair::<Voter>("agreement", |(_, a), (_, b)| {
        (!(a.decided && b.decided) || a.input == b.input).into()
    });
    let valid = Predicate::for_each::<Voter>("validity", |_, voter| voter.input.is_some().into());
    for &strategy in Strategy::ALL {
        let check = Check::new(voters().invariant(agree.clone()).invariant(valid.clone()));
        check.strategy(strategy, 0).max_states(500).accept_bound().strict().assert_ok();
    }
}

#[test]
fn an_assumption_that_excludes_every_choice_is_refused() {
    let impossible = Predicate::for_each::<Voter>("large inputs", |_, voter| (voter.input > Some(9)).into());
    let model = voters().assume(impossible).eventually_always(Predicate::never());
    assert_eq!(Check::new(model).run().results.verdict.word(), "refused");
}

/// The first node announces its epoch before it saves it, and then takes a lease. If it has lost the epoch, it blinks forever.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Announcer {
    follows: bool,
    blinks: bool,
}

impl Node for Announcer {
    type Message = ();
    type Timer = bool;

    fn init(&mut self, ctx: &mut Context<(), bool>) {
        if ctx.address() == FIRST {
            ctx.send(SECOND, ());
            ctx.persist(1_u8);
            ctx.set_lease(false, Duration::from_secs(1));
        }
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), bool>) {
        if !self.follows && !self.blinks {
            self.blinks = true;
            ctx.set_wait(false, Duration::from_secs(2));
        }
    }

    fn on_timer(&mut self, repeats: bool, ctx: &mut Context<(), bool>) {
        self.follows = ctx.address() == SECOND;
        if repeats {
            self.blinks = !self.blinks;
            ctx.set_timer(true, Duration::from_secs(1));
        }
    }

    fn recover(&mut self, saved: Option<Durable>, ctx: &mut Context<(), bool>) {
        if ctx.address() == FIRST && saved.is_none() {
            ctx.set_timer(true, Duration::from_secs(1));
        }
    }
}

fn announcers() -> Model {
    Model::new().node(FIRST, Announcer::default()).node(SECOND, Announcer::default()).drift(Drift::percent(1))
}

#[test]
fn a_lease_that_a_crash_in_init_prevents_hides_nothing() {
    let saved = Predicate::holds("a followed epoch is saved", |view| {
        view.durable(FIRST).is_some() || view.nodes::<Announcer>().all(|(_, node)| !node.follows)
    });
    for &strategy in Strategy::ALL {
        let check = Check::new(announcers().invariant(saved.while_leases_hold())).crashes(1);
        check.strategy(strategy, 0).max_states(20_000).assert_violates("a followed epoch is saved");
    }
}

#[test]
fn a_lasso_begins_with_its_crash_in_init() {
    let saved = Predicate::holds("saved", |view| view.durable(FIRST).is_some());
    let report = Check::new(announcers().goal(saved)).crashes(1).livelock().run();
    assert_eq!(report.results.verdict.word(), "livelock", "{report}");
    let trace = report.results.trace.as_ref().unwrap();
    assert_eq!(trace.start.depth(), 0);
    assert!(trace.events[0].to_string().starts_with("server1 starts, and it crashes just before it"));
    replay(trace, &Delivery::default()).unwrap();
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Broken;

impl Node for Broken {
    type Message = ();
    type Timer = ();

    fn init(&mut self, _: &mut Context<(), ()>) {
        panic!("no configuration");
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
}

#[test]
fn a_panic_in_init_is_a_finding() {
    let model = || Model::new().node(FIRST, Broken);
    for &strategy in Strategy::ALL {
        for check in [Check::new(model()), Check::foreign(Default::default(), move |_| model())] {
            let report = check.strategy(strategy, 0).run();
            assert_eq!(report.results.verdict.word(), "handler-panicked");
            assert!(report.to_string().contains("no configuration"), "{report}");
        }
    }
}
