//! Verdicts on links that are full.

use std::time::Duration;

use everyorder::search::Conclusion::{Failed, GoalNotFound, Passed, Trapped, Undecided, Vacuous};
use everyorder::search::Omission;
use everyorder::{Action, Address, Check, Context, Links, Model, Node, Predicate, StepPredicate};
use serde::{Deserialize, Serialize};

use crate::proofs::concludes;

const SENDER: Address = Address::server(1);
const RECEIVER: Address = Address::server(2);
const OTHER: Address = Address::server(3);

/// Sends three messages, one on each tick or all at once.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Sender {
    sent: u8,
    burst: u8,
}

impl Node for Sender {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        (0..self.burst).for_each(|_| ctx.send(RECEIVER, ()));
        self.sent += self.burst;
        if self.sent < 3 {
            self.init(ctx);
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Receiver(u8);

impl Node for Receiver {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.0 += 1;
    }
}

fn transfer(burst: u8) -> Model {
    let nodes = Model::new().node(SENDER, Sender { sent: 0, burst }).node(RECEIVER, Receiver(0));
    nodes.links(Links::ReliableFifo)
}

#[test]
fn a_halt_that_only_the_capacity_causes_is_inconclusive() {
    let has_all = || Predicate::for_each("all have arrived", |_, it: &Receiver| (it.0 == 3).into());
    let checks = |burst| {
        let with_goal = Check::new(transfer(burst).goal(has_all()));
        [with_goal.deadlock(), Check::new(transfer(burst).eventually_always(has_all()))]
    };

    for check in checks(1) {
        concludes(Passed, check.capacity(1).strict());
    }
    for check in checks(3) {
        concludes(Passed, check.clone().capacity(3).strict());

        let report = check.capacity(2).strict().run();
        assert!(![Passed, Failed].contains(&report.conclusion()), "{report}");
        assert!(report.to_string().contains("raise `capacity`"), "{report}");
    }
}

#[test]
fn a_capacity_is_listed_only_if_it_has_cut_something() {
    let is_listed = |links, capacity| {
        let report = Check::new(transfer(1)).links(links).capacity(capacity).strict().run();
        assert!(report.is_ok(), "{report}");
        report.left_out().contains(&Omission::Capacity(capacity))
    };
    for links in [Links::AtMostOnce, Links::Fifo, Links::ReliableFifo] {
        assert_eq!([2, 3].map(|capacity| is_listed(links, capacity)), [true, false], "{links}");
    }
}

#[test]
fn a_missed_goal_is_a_failure_only_if_the_capacity_has_cut_nothing() {
    let has = |count: u8| Predicate::for_each("has them", move |_, it: &Receiver| (it.0 == count).into());
    for links in [Links::Fifo, Links::ReliableFifo] {
        for option in [|check| check, Check::auto] {
            let check = |count| option(Check::new(transfer(3).goal(has(count))).links(links));
            assert!(
                concludes(Undecided, check(3).capacity(2)).contains("not reached within a capacity of 2")
            );
            concludes(Passed, check(3).capacity(3));
            concludes(GoalNotFound, check(4).capacity(3));
        }
    }
}

#[test]
fn a_step_that_never_finds_room_is_named_and_prevents_a_pass() {
    // The messages of the first are too many for any link, and those of the second for what is in flight.
    let burst = Check::new(transfer(3));
    let batch = Check::new(work([1, 2, 3, 4]));
    for check in
        [burst.clone(), burst.clone().links(Links::Fifo), burst.auto(), batch.clone(), batch.symmetry()]
    {
        let text = concludes(Vacuous, check.clone().capacity(2));
        assert!(
            text.contains("finds no room in any state") && text.contains("raise `capacity` to 3"),
            "{text}"
        );

        concludes(Passed, check.capacity(3).strict());
    }
}

/// Sends the next messages of its script on each tick, and repeats the last ones until it has an answer that counts.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller {
    script: Vec<Vec<(Address, u8)>>,
    /// Whether it begins the script again instead. An answer from the other server then counts only if it is for the latest tick.
    cycles: bool,
    ticks: usize,
    is_done: bool,
}

impl Node for Caller {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, from: Address, value: u8, _: &mut Context<u8, ()>) {
        self.is_done |= from == RECEIVER || usize::from(value) != self.ticks;
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        if self.is_done {
            return;
        }
        self.script[self.ticks].iter().for_each(|(to, value)| ctx.send(*to, *value));

        let length = self.script.len();
        self.ticks = if self.cycles { (self.ticks + 1) % length } else { (self.ticks + 1).min(length - 1) };
        self.init(ctx);
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Callee {
    answers: bool,
    first: Option<u8>,
    last: Option<u8>,
    has_repetition: bool,
}

impl Node for Callee {
    type Message = u8;
    type Timer = ();

    fn on_message(&mut self, from: Address, value: u8, ctx: &mut Context<u8, ()>) {
        if self.answers {
            return ctx.send(from, value);
        }
        self.first.get_or_insert(value);
        self.has_repetition |= self.last.replace(value) == Some(value);
    }
}

fn call(script: &[&[(Address, u8)]], cycles: bool, answers: bool) -> Model {
    let script = script.iter().map(|sends| sends.to_vec()).collect();
    let caller = Caller { script, cycles, ticks: 0, is_done: false };
    Model::new().node(SENDER, caller).node(RECEIVER, Callee { answers, ..Callee::default() })
}

fn is_done() -> Predicate {
    Predicate::for_each("it is done", |_, caller: &Caller| caller.is_done.into())
}

#[test]
fn a_full_link_can_lose_an_old_message_for_a_retry() {
    let is_early = Predicate::for_each("it has an early one", |_, it: &Callee| (it.first != Some(2)).into());
    let model = call(&[&[(RECEIVER, 0)], &[(RECEIVER, 2)]], false, false).invariant(is_early);
    concludes(Failed, Check::new(model).links(Links::Fifo).capacity(1));
}

#[test]
fn a_step_invariant_sees_a_retry_that_a_full_link_loses() {
    let only_receives = StepPredicate::new("nothing is sent twice", |step| {
        let has_message = step.before.any_message::<u8>(|_, _, _| true);
        (step.event.node() != SENDER || !has_message).into()
    });
    let model = call(&[&[(RECEIVER, 0)]], false, false).step_invariant(only_receives);
    concludes(Failed, Check::new(model).links(Links::Fifo).capacity(1));
}

#[test]
fn a_goal_that_needs_a_loss_does_not_stay_reachable() {
    let has_gap = Predicate::for_each("it has seen a gap", |_, it: &Callee| it.has_repetition.into());
    let model = call(&[&[(RECEIVER, 0)], &[(RECEIVER, 1)]], true, false).goal(has_gap);
    concludes(Undecided, Check::new(model).links(Links::Fifo).can_finish().capacity(2));
}

#[test]
fn retries_that_fill_both_directions_are_proved_to_finish() {
    let model = || call(&[&[(RECEIVER, 0), (RECEIVER, 1)]], false, true);
    for links in [Links::AtMostOnce, Links::Fifo, Links::ReliableFifo] {
        concludes(Passed, Check::new(model().eventually_always(is_done())).links(links).capacity(2).strict());
    }
}

#[test]
fn a_link_to_a_dead_node_does_not_hide_a_livelock() {
    let rounds: [&[_]; 2] = [&[(RECEIVER, 0), (OTHER, 0)], &[(RECEIVER, 1), (OTHER, 1)]];
    let model = call(&rounds, true, true).node(OTHER, Callee { answers: true, ..Callee::default() });
    let check = Check::new(model.goal(is_done())).crashes(1).restarts(0).crashing([RECEIVER]).livelock();

    concludes(Failed, check.clone());
    for links in [Links::Fifo, Links::ReliableFifo] {
        concludes(Undecided, check.clone().links(links).capacity(2));
    }
}

#[test]
fn a_halt_at_a_valid_end_does_not_prove_freedom_from_deadlock() {
    let script: [&[_]; 3] = [&[(RECEIVER, 0)], &[(RECEIVER, 1)], &[(RECEIVER, 2)]];
    let model = call(&script, false, false).ends_when(Predicate::always()).goal(Predicate::always());
    let check = Check::new(model).links(Links::ReliableFifo).crashes(1).restarts(0).crashing([RECEIVER]);

    concludes(Undecided, check.clone().deadlock().capacity(2));
    concludes(Undecided, check.can_finish().capacity(2));
}

#[test]
fn a_goal_that_is_missed_within_a_capacity_has_its_livelock() {
    let model = call(&[&[(RECEIVER, 0)]], false, false).goal(is_done());
    concludes(Failed, Check::new(model).links(Links::ReliableFifo).livelock().capacity(2));
}

/// Sends itself two jobs. The first leads to two more, of which the last undoes the work.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Worker {
    is_done: bool,
}

impl Node for Worker {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.send(SENDER, 1);
        ctx.send(SENDER, 2);
    }

    fn on_message(&mut self, _: Address, job: u8, ctx: &mut Context<u8, ()>) {
        self.is_done = job == 3;
        if job == 1 {
            ctx.send(SENDER, 3);
            ctx.send(SENDER, 4);
        }
    }
}

#[test]
fn a_proof_drops_only_repeated_messages() {
    let is_done = Predicate::for_each("it is done", |_, worker: &Worker| worker.is_done.into());
    let model = Model::new().node(SENDER, Worker { is_done: false }).eventually_always(is_done);
    let check = Check::new(model).links(Links::ReliableFifo).strict();

    concludes(Undecided, check.clone().capacity(2));
    concludes(Failed, check.capacity(3));
}

/// Sends a message on request, and is busy until its timer fires.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Pager {
    is_busy: bool,
}

impl Node for Pager {
    type Message = ();
    type Timer = bool;

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), bool>) {}

    fn on_timer(&mut self, is_told: bool, ctx: &mut Context<(), bool>) {
        self.is_busy = is_told;
        if is_told {
            ctx.send(RECEIVER, ());
            ctx.set_timer(false, Duration::from_millis(10));
        }
    }
}

#[test]
fn an_optional_action_that_fills_a_switched_off_link_does_not_hide_a_livelock() {
    let tell = Action::new(true).at([SENDER]).when(|pager: &Pager| !pager.is_busy).optional();
    let is_idle = Predicate::for_each("it is idle", |_, pager: &Pager| (!pager.is_busy).into());
    let nodes = [SENDER, RECEIVER]
        .into_iter()
        .fold(Model::new(), |model, at| model.node(at, Pager { is_busy: false }));
    let check = Check::new(nodes.action(tell).eventually_always(is_idle)).configure(|settings| {
        settings.delivery.link(SENDER, RECEIVER, false);
    });

    concludes(Failed, check.clone());
    concludes(Undecided, check.links(Links::ReliableFifo).capacity(2));
}

/// The ticks of a [`Counter`]. Beside an endless queue, the last is more than 100,000 states deep.
const TICKS: u16 = 600;

/// Counts its ticks, and answers the caller after the last.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter {
    ticks: u16,
    burst: u8,
}

impl Node for Counter {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        if self.ticks < TICKS {
            ctx.set_timer((), Duration::from_millis(10));
        } else {
            (0..self.burst).for_each(|_| ctx.send(SENDER, 9));
        }
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.ticks += 1;
        self.init(ctx);
    }
}

/// Returns a caller that retries forever, beside a counter.
fn endless(burst: u8) -> Model {
    let script = vec![vec![(RECEIVER, 0)]];
    let caller = Caller { script, cycles: false, ticks: 0, is_done: false };
    let idle = Counter { ticks: TICKS, burst: 0 };
    let nodes =
        Model::new().node(SENDER, caller).node(RECEIVER, idle).node(OTHER, Counter { ticks: 0, burst });
    nodes.links(Links::ReliableFifo)
}

#[test]
fn a_livelock_behind_endless_queues_is_found_although_the_search_stops_early() {
    // The second burst exceeds the capacity that the first states suggest.
    for burst in [0, 3] {
        let model = endless(burst).eventually_always(Predicate::never());
        concludes(Failed, Check::new(model).default_states(500_000).auto().strict());
    }
}

#[test]
fn a_heartbeat_on_a_fifo_link_ends_the_search_early() {
    let caller = Caller { script: vec![vec![(RECEIVER, 0)]], cycles: false, ticks: 0, is_done: false };
    let model = Model::new().node(SENDER, caller).node(RECEIVER, Callee::default()).links(Links::Fifo);
    concludes(Failed, Check::new(model.clone().eventually_always(is_done())).default_states(5_000));

    let report = concludes(Undecided, Check::new(model.eventually_always(is_done().not())));
    assert!(report.contains("queues grow without end") && report.contains("capacity"), "{report}");
}

#[test]
fn a_trap_behind_endless_queues_is_found_although_the_search_stops_early() {
    let model = endless(1).goal(is_done().not());
    concludes(Trapped, Check::new(model).default_states(500_000).can_finish());
}

/// Queues two jobs on its link to itself, and two more during the first. That needs room for three.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Batch {
    jobs: [u8; 4],
    done: u8,
}

impl Node for Batch {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        self.jobs[..2].iter().for_each(|job| ctx.send(SENDER, *job));
    }

    fn on_message(&mut self, _: Address, _: u8, ctx: &mut Context<u8, ()>) {
        self.done += 1;
        match self.done {
            1 => self.jobs[2..].iter().for_each(|job| ctx.send(SENDER, *job)),
            4 => ctx.send(OTHER, 0),
            _ => {}
        }
    }
}

/// Flips a bit on each tick, until a message stops it.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Ticker(bool);

impl Node for Ticker {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, _: u8, ctx: &mut Context<u8, ()>) {
        ctx.cancel_timer(());
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.0 = !self.0;
        self.init(ctx);
    }
}

fn work(jobs: [u8; 4]) -> Model {
    Model::new().node(SENDER, Batch { jobs, done: 0 }).node(OTHER, Ticker(false)).links(Links::ReliableFifo)
}

fn has_done(jobs: u8) -> Predicate {
    Predicate::for_each("has done its jobs", move |_, it: &Batch| (it.done == jobs).into())
}

#[test]
fn a_halt_is_noticed_while_the_goal_holds_and_beside_a_running_timer() {
    let model = || work([1, 2, 3, 4]);
    let checks = [
        (Failed, Check::new(model().leads_to(Predicate::always(), has_done(0)))),
        (Trapped, Check::new(model().goal(has_done(0))).can_finish()),
        (Failed, Check::new(model().ends_when(has_done(0))).deadlock()),
    ];

    for (conclusion, check) in checks {
        concludes(conclusion, check.clone().capacity(3).strict());
        concludes(Undecided, check.capacity(2).strict());
    }
}

#[test]
fn equal_messages_that_are_no_retries_prove_nothing_by_being_dropped() {
    let has_two = Predicate::for_each("two have arrived", |_, it: &Receiver| (it.0 == 2).into());
    let checks = [
        Check::new(work([0; 4]).eventually_always(has_done(3))),
        Check::new(work([0; 4]).ends_when(has_done(3))).deadlock(),
        Check::new(transfer(3).eventually_always(has_two)),
    ];

    for check in checks {
        concludes(Failed, check.clone().capacity(3).strict());
        concludes(Undecided, check.capacity(2).strict());
    }
}

/// Flips a bit for one job, and for two equal ones that need room for three. Both values occur before the link is full.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Toggle(bool);

impl Node for Toggle {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.send(SENDER, 0);
        ctx.send(SENDER, 1);
    }

    fn on_message(&mut self, _: Address, job: u8, ctx: &mut Context<u8, ()>) {
        self.0 ^= job == 0 || job == 3;
        match job {
            0 => ctx.send(SENDER, 2),
            1 => (0..2).for_each(|_| ctx.send(SENDER, 3)),
            _ => {}
        }
    }
}

#[test]
fn nothing_is_proved_if_every_run_needs_a_drop() {
    let is_off = Predicate::for_each("is off", |_, it: &Toggle| (!it.0).into());
    let model = Model::new().node(SENDER, Toggle(false)).links(Links::ReliableFifo);
    let check = Check::new(model.eventually_always(is_off)).strict();

    concludes(Failed, check.clone().capacity(3));
    concludes(Undecided, check.capacity(2));
}

/// Counts modulo 8: the ticks on which it sends, or else the messages that it gets.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Wheel(u8);

impl Node for Wheel {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        if ctx.address() == SENDER {
            ctx.set_timer((), Duration::from_millis(10));
        }
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {
        self.0 = (self.0 + 1) % 8;
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.0 = (self.0 + 1) % 8;
        ctx.send(RECEIVER, 0);
        self.init(ctx);
    }
}

#[test]
fn queues_that_an_assumption_on_nodes_bounds_are_searched_to_the_end() {
    let keeps_up = Predicate::holds("the receiver keeps up", |view| {
        let count = |address| view.node::<Wheel>(address).unwrap().0;
        (count(SENDER) + 8 - count(RECEIVER)) % 8 <= 6
    });
    let has_counted = Predicate::for_each("has counted", |_, it: &Counter| (it.ticks == TICKS).into());
    let wheels = Model::new().node(SENDER, Wheel(0)).node(RECEIVER, Wheel(0)).links(Links::ReliableFifo);
    let counter = |left| Counter { ticks: TICKS - left, burst: 0 };
    let model = wheels.node(OTHER, counter(60)).node(Address::server(4), counter(60));

    concludes(Passed, Check::new(model.assume(keeps_up).goal(has_counted)).can_finish());
}
