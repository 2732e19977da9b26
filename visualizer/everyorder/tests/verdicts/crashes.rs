//! Crashes fall wherever the manual says, and none helps a property in silence.

use std::time::Duration;

use everyorder::search::{Conclusion, Omission, Query, Settings};
use everyorder::{
    Action, Address, Check, Context, Durable, HistoryVariable, Links, Model, Node, Predicate, System, View,
};
use serde::{Deserialize, Serialize};

use crate::strategies;

const FIRST: Address = Address::server(1);
const SECOND: Address = Address::server(2);
const THIRD: Address = Address::server(3);

/// Works until a timer fires, and is then done with one of these outcomes.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Job {
    outcomes: Vec<bool>,
    /// Its outcome after a restart.
    recovered: bool,
    is_done: bool,
}

impl Node for Job {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.set_timer((), Duration::from_secs(1));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        self.is_done = ctx.choose(self.outcomes.clone());
    }

    fn recover(&mut self, _: Option<Durable>, _: &mut Context<(), ()>) {
        self.is_done = self.recovered;
    }
}

fn job(outcomes: &[bool], recovered: bool) -> Model {
    Model::new().node(FIRST, Job { outcomes: outcomes.to_vec(), recovered, is_done: false })
}

/// It holds while the node is down.
fn all_done() -> Predicate {
    Predicate::for_each::<Job>("done", |_, job| job.is_done.into())
}

fn up_and_done() -> Predicate {
    Predicate::holds("done", |view| view.node::<Job>(FIRST).is_some_and(|job| job.is_done))
}

#[track_caller]
fn assert_names(check: Check, omission: &Omission) {
    let report = check.strict().run();
    let expected = if omission.is_suspicious() { Conclusion::Vacuous } else { Conclusion::Passed };
    assert!(report.conclusion() == expected && report.left_out().contains(omission), "{report}");
}

#[test]
fn a_hang_after_a_restart_is_not_hidden_by_a_goal_that_skips_the_node() {
    let hangs = || job(&[true], false);
    assert_names(
        Check::new(hangs().goal(all_done())).crashes(1).livelock(),
        &Omission::SkipsNode("done".to_owned()),
    );
    let down = Predicate::holds("down", |view| !view.is_up(FIRST));
    let leads_to = Check::new(hangs().leads_to(down.clone(), all_done())).crashes(1);
    assert_names(leads_to, &Omission::SkipsNode("down leads to done".to_owned()));
    Check::new(hangs().goal(up_and_done())).crashes(1).livelock().assert_violates("done");

    // These goals say what they mean, or hold after the restart too.
    Check::new(hangs().goal(down.or(&up_and_done()))).crashes(1).livelock().strict().assert_ok();
    Check::new(job(&[true], true).goal(all_done())).crashes(1).livelock().can_finish().strict().assert_ok();
}

#[test]
fn a_node_that_stays_down_may_be_skipped_and_the_pass_says_so() {
    let check = Check::new(job(&[true], false).goal(all_done())).crashes(1).restarts(0);
    assert_names(check.livelock().deadlock().can_finish().eventually_always(), &Omission::Restarts(0));
}

#[test]
fn a_goal_that_takes_a_crash_is_named() {
    for restarts in [0, 1] {
        let check = || Check::new(job(&[false], false).goal(all_done())).crashes(1).restarts(restarts);
        strategies::all(check).for_each(|check| assert_names(check, &Omission::SkipsNode("done".to_owned())));
    }
    for goal in [all_done(), up_and_done()] {
        let check = Check::new(job(&[false], true).goal(goal)).crashes(1);
        assert_names(check, &Omission::NeedsCrash("done".to_owned()));
    }
    // The shortest way has a crash, but another has none.
    let report = Check::new(job(&[false, true], false).goal(all_done())).crashes(1).strict().run();
    assert!(report.is_ok() && report.left_out() == [Omission::Crashes(1)], "{report}");
}

/// Begins with nothing to do, and then has work that never ends.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Busy(bool);

impl Node for Busy {
    type Message = ();
    type Timer = ();

    fn init(&mut self, _: &mut Context<(), ()>) {
        self.0 = true;
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn recover(&mut self, _: Option<Durable>, _: &mut Context<(), ()>) {
        self.0 = true;
    }
}

#[test]
fn skipping_is_named_even_if_a_new_node_satisfies_the_goal() {
    let drained = Predicate::for_each::<Busy>("drained", |_, it| (!it.0).into());
    let skips = Omission::SkipsNode("drained".to_owned());
    let model = Model::new().node(FIRST, Busy(false));
    assert_names(Check::new(model.clone().goal(drained.clone())).crashes(1), &skips);
    let until = Query::new(Settings::default().goal(drained.clone()).crashes(1));
    assert!(until.run(model.system()).unwrap().omissions.contains(&skips));

    let mut asleep = System::new();
    asleep.add_down(FIRST, model.system().nodes().next().unwrap().1.boxed()).unwrap();
    assert_names(Check::new(Model::from(asleep).goal(drained.clone())).restarts(1), &skips);

    let down = Predicate::holds("down", |view| !view.is_up(FIRST));
    let leads_to = Check::new(model.leads_to(down, drained)).crashes(1);
    assert_names(leads_to, &Omission::SkipsNode("down leads to drained".to_owned()));
}

/// At an action it takes on work that never ends, and says so before it persists.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Eager(bool);

impl Node for Eager {
    type Message = u8;
    type Timer = Address;

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, Address>) {}

    fn on_timer(&mut self, to: Address, ctx: &mut Context<u8, Address>) {
        self.0 = true;
        ctx.send(to, 1);
        ctx.persist(());
    }
}

#[test]
fn skipping_is_named_after_a_crash_in_a_handler() {
    let told = Predicate::for_each::<Relay>("told", |_, it| (it.received == [1]).into());
    let goal = told.and(&Predicate::for_each::<Eager>("idle", |_, it| (!it.0).into())).named("drained");
    let model = Model::new().node(FIRST, Eager(false)).node(SECOND, Relay::default());
    let check = Check::new(model.action(Action::new(SECOND).at([FIRST])).goal(goal));
    assert_names(check.crashes(1).restarts(0).crashing([FIRST]), &Omission::SkipsNode("drained".to_owned()));
}

/// Has a value from `init` or from a timer, and forgets it in a crash.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Replica {
    is_late: bool,
    has_value: bool,
}

impl Node for Replica {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        self.has_value = !self.is_late;
        ctx.set_timer((), Duration::from_secs(1));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {
        self.has_value = true;
    }

    fn recover(&mut self, _: Option<Durable>, _: &mut Context<(), ()>) {}
}

#[test]
fn skipping_is_named_even_if_an_immediate_restart_would_keep_the_goal() {
    let agree =
        Predicate::for_each_pair::<Replica>("agree", |(_, a), (_, b)| (a.has_value == b.has_value).into());
    let replica = |is_late| Replica { is_late, has_value: false };
    let model = Model::new().node(FIRST, replica(false)).node(SECOND, replica(true)).goal(agree);
    let check = Check::new(model).crashes(1).crashing([FIRST]).livelock();
    assert_names(check.clone(), &Omission::SkipsNode("agree".to_owned()));
    let text = check.verbose().run().to_string();
    let mut claims = text.lines().filter(|line| line.contains("every fair run"));
    assert!(claims.all(|line| line.starts_with("not checked: ")), "{text}");
}

#[test]
fn a_goal_about_some_node_skips_none() {
    let goal = Predicate::holds("done", |view| view.nodes::<Job>().any(|(_, job)| job.is_done));
    let pair =
        job(&[false], false).node(SECOND, Job { outcomes: vec![true], recovered: true, is_done: false });
    let model = pair.goal(goal.clone()).leads_to(goal.not(), goal);
    Check::new(model).crashes(2).livelock().can_finish().strict().assert_ok();
}

#[test]
fn a_crash_repairs_no_trap() {
    for crashes in [0, 1, 2] {
        let check = Check::new(job(&[false, true], true).goal(up_and_done())).crashes(crashes).can_finish();
        assert_eq!(check.run().conclusion(), Conclusion::Trapped);
    }
}

#[test]
fn a_pass_names_the_nodes_that_did_not_crash() {
    let only_first = |settings: &mut Settings| _ = settings.faults.only_servers(&[FIRST]);
    let servers = Check::new(job(&[true], true).node(SECOND, Hasty).node(Address::named("master"), Hasty));
    let left_out = servers.crashes(1).configure(only_first).run().left_out().to_vec();
    assert_eq!(left_out, [Omission::Crashes(1), Omission::Spared("server2".to_owned())]);
    let pair = Check::new(job(&[true], true).node(SECOND, Hasty)).crashes(1);
    assert_names(pair.sparing(SECOND), &Omission::Spared("server2".to_owned()));
}

/// The first node has saved 0. At an action it sends 1, saves `value`, and sends 2; after a restart it sends 3.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Relay {
    value: Option<u8>,
    received: Vec<u8>,
}

impl Node for Relay {
    type Message = u8;
    type Timer = Address;

    fn init(&mut self, ctx: &mut Context<u8, Address>) {
        ctx.persist(0_u8);
    }

    fn on_message(&mut self, _: Address, number: u8, _: &mut Context<u8, Address>) {
        if !self.received.contains(&number) {
            self.received.push(number);
        }
    }

    fn on_timer(&mut self, last: Address, ctx: &mut Context<u8, Address>) {
        ctx.send(SECOND, 1);
        self.value.into_iter().for_each(|value| ctx.persist(value));
        ctx.send(last, 2);
    }

    fn recover(&mut self, _: Option<Durable>, ctx: &mut Context<u8, Address>) {
        ctx.send(SECOND, 3);
    }
}

fn relays(value: Option<u8>, last: Address) -> Model {
    let relay = Relay { value, received: Vec::new() };
    let model =
        [FIRST, SECOND, THIRD].into_iter().fold(Model::new(), |model, node| model.node(node, relay.clone()));
    model.action(Action::new(last).at([FIRST]).budget(1))
}

#[test]
fn on_reliable_links_a_crash_precedes_every_send() {
    let whole = Predicate::for_each::<Relay>("whole", |_, it| (it.received != [1, 3]).into());
    let check = |value| {
        let model = relays(value, SECOND).invariant(whole.clone()).links(Links::ReliableFifo);
        Check::new(model).crashes(1).crashing([FIRST])
    };
    for value in [None, Some(0), Some(1)] {
        strategies::all(|| check(value)).for_each(|check| check.assert_violates("whole"));
    }
}

#[test]
fn so_it_does_on_other_links_for_deadlock_and_liveness() {
    let has = |node, number| {
        let has = move |it: &Relay| it.received.contains(&number);
        Predicate::holds(format!("has {number}"), move |view| view.node::<Relay>(node).is_some_and(has))
    };
    let (first, last) = (has(SECOND, 1), has(THIRD, 2));
    for links in [Links::Duplicating, Links::AtMostOnce, Links::Fifo] {
        let check = |model: Model| Check::new(model.links(links)).lose(0).crashes(1).crashing([FIRST]);
        let leads_to = |value| check(relays(value, THIRD).leads_to(first.clone(), last.clone()));
        let deadlock = |value| check(relays(value, THIRD).goal(last.clone())).deadlock();
        for value in [None, Some(0), Some(1)] {
            leads_to(value).assert_violates("has 1 leads to has 2");
            deadlock(value).assert_violates("no deadlock");
            leads_to(value).crashes(0).assert_ok();
        }
    }
}

#[test]
fn an_invariant_that_sees_messages_on_their_way_gets_every_crash() {
    let sent = HistoryVariable::new(0, |count, step| *count += step.sent::<u8>().len());
    let both = sent.invariant("both or none", |count, _| (*count != 1).into());
    let crashing = |model| Check::new(model).crashes(1).restarts(0).crashing([FIRST]);
    for value in [None, Some(0)] {
        crashing(relays(value, THIRD).monitor(both.clone())).assert_violates("both or none");
    }

    let has = |number| move |view: &View<'_>| view.any_message::<u8>(|_, _, it| *it == number);
    let together = Predicate::holds("1", has(1)).implies(&Predicate::holds("2", has(2))).named("together");
    let model = || relays(None, THIRD).invariant(together.clone());
    let lost = Omission::LostMessages("together".to_owned());
    strategies::all(|| Check::new(model()).crashes(0)).for_each(|check| assert_names(check, &lost));
    strategies::all(|| crashing(model())).for_each(|check| check.assert_violates("together"));
    assert!(!crashing(relays(None, THIRD)).run().left_out().contains(&Omission::CrashesBetweenSends));
}

#[test]
fn a_history_does_not_see_the_sends_that_a_crash_prevents() {
    let sent =
        HistoryVariable::new(0_u8, |all, step| step.sent::<u8>().iter().for_each(|(_, it)| *all |= 1 << it));
    let was_sent = |number: u8| {
        sent.predicate(format!("{number} is sent"), move |all, _| (all & 1 << number != 0).into())
    };
    let arrived = Predicate::holds("1 arrives", |view| {
        view.node::<Relay>(SECOND).is_some_and(|it| it.received.contains(&1))
    });
    for links in [Links::Duplicating, Links::AtMostOnce, Links::Fifo] {
        let check = |number| {
            let model = relays(None, THIRD).links(links).leads_to(arrived.clone(), was_sent(number));
            Check::new(model).crashes(1).crashing([FIRST])
        };
        check(2).lose(0).assert_violates("1 arrives leads to 2 is sent");
        check(1).lose(0).strict().assert_ok();
    }
}

/// Sends before it persists, so a crash can fall inside its `init`.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Hasty;

impl Node for Hasty {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(FIRST, ());
        ctx.persist(());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
}

#[test]
fn a_crash_in_init_is_no_restart() {
    let restarted = HistoryVariable::new(false, |seen, step| *seen |= step.restarted());
    let model =
        Model::new().node(FIRST, Hasty).monitor(restarted.invariant("no restart", |seen, _| (!seen).into()));
    let check = |restarts| Check::new(model.clone()).crashes(1).restarts(restarts);
    strategies::all(|| check(0)).for_each(strategies::assert_passes);
    check(1).assert_violates("no restart");
}
