//! Refusals, reductions, deadlock, liveness and healing in timed systems.

use framework::testing::{Embedding, Guidance, Healing, HistoryVariable, Links, Predicate, System, Workload};
use framework::{Address, Client, Context, Drift, Node};
use search::{Conclusion, Liveness, Query, Reduction, Settings, State, StepError, Verdict};
use search_tests::queries::{self, bfs, random_dfs};
use serde::{Deserialize, Serialize};

use super::protocols::leases;
use super::{millis, start};

/// Each role sends itself one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Role {
    /// Renews a short lease forever, and is done when the message arrives.
    Renews,
    /// Renews a long wait forever.
    Waits,
    /// Sets one more lease for each copy of the message.
    Hoards,
    Done,
}

impl Node for Role {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(ctx.address(), ());
        self.on_timer((), ctx);
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), ()>) {
        match self {
            Self::Renews => *self = Self::Done,
            Self::Hoards => ctx.set_lease((), millis(1)),
            Self::Waits | Self::Done => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        match self {
            Self::Renews => ctx.set_lease((), millis(5)),
            Self::Waits => ctx.set_wait((), millis(20)),
            Self::Hoards | Self::Done => {}
        }
    }
}

fn verdicts(start: &State, settings: &Settings) -> [Verdict; 3] {
    let random = random_dfs(start, settings, 1, None);
    let guided = queries::guided(start, settings, &Guidance::default(), 1).results;
    [bfs(start, settings), random, guided].map(|results| results.verdict)
}

#[test]
fn a_lease_without_a_drift_is_refused() {
    for role in [Role::Renews, Role::Waits, Role::Hoards] {
        for verdict in
            verdicts(&start([role], Links::Duplicating, None), &Settings::default().max_states(1_000))
        {
            assert!(
                matches!(&verdict, Verdict::Refused { reason } if reason.contains("--drift")),
                "{verdict}"
            );
        }
    }
}

#[test]
fn leases_that_pile_up_are_refused() {
    let start = start([Role::Hoards], Links::Duplicating, Some(Drift::NONE));
    let settings = Settings::default().max_states(1_000).with_delivery(|delivery| _ = delivery.timers(false));
    for verdict in &verdicts(&start, &settings)[..2] {
        assert!(matches!(verdict, Verdict::Refused { reason } if reason.contains("at most 32")), "{verdict}");
    }
}

#[test]
fn reductions_say_why_they_are_off() {
    let settings = Settings { symmetry: true, ..Settings::default() };
    let start = leases(1, (1, 2), Some(Drift::NONE), None);
    let searched = queries::reduced(&[start], &settings);
    assert!(
        matches!(searched.details.reduction, Some(Reduction::Off { reason, .. }) if reason.contains("real time"))
    );
    assert!(searched.results.coverage.symmetry.contains("real time"));
    assert!(searched.results.coverage.commutation.contains("real time"));
}

/// The wait makes the lease overdue again and again, which keeps the message from arriving.
fn paused(links: Links) -> State {
    start([Role::Renews, Role::Waits], links, Some(Drift::percent(1)))
}

fn done() -> Predicate {
    Predicate::holds("done", |view| view.node(Address::server(1)) == Some(&Role::Done))
}

#[test]
fn a_paused_node_handles_the_expiry_first() {
    let (start, delivery) = (paused(Links::Duplicating), search::Delivery::default());
    let events = start.events(&delivery);
    let [message, expiry, _, wait] = &events[..] else { panic!("{events:?}") };
    let late = start.step(wait, &delivery).unwrap();
    assert!(!late.events(&delivery).contains(message));
    assert!(matches!(late.step(message, &delivery), Err(StepError::Untimely { .. })));
    assert!(late.step(expiry, &delivery).unwrap().step(message, &delivery).is_ok());
}

#[test]
fn a_pause_is_neither_a_deadlock_nor_a_livelock() {
    for links in [Links::Duplicating, Links::ReliableFifo] {
        for (goal, is_reached) in [(done(), true), (Predicate::never(), false)] {
            let settings = Settings::default().max_states(2_000);
            let [stuck, others @ ..] = verdicts(&paused(links), &settings.clone().stuck_unless(goal.clone()));
            assert_eq!(matches!(stuck, Verdict::Stuck { .. }), !is_reached, "{stuck}");
            assert!(!is_reached || !others.iter().any(Verdict::is_failure), "{others:?}");
            for liveness in [Liveness::CanFinish, Liveness::Eventually, Liveness::EventuallyAlways] {
                let mut query = Query::new(settings.clone());
                query.liveness.push(liveness(goal.clone()));
                let report = query.run(&paused(links)).unwrap();
                assert_eq!(report.conclusion == Conclusion::Passed, is_reached, "{}", report.results.verdict);
            }
        }
    }
}

#[test]
fn healing_runs_keep_time() {
    let heal = |goal: Predicate| {
        let healing = Healing::new("done")
            .when(|_, connected| connected.len() == 2)
            .until(move |view, _| goal.check(view));
        let guidance = Guidance::default().with_healing(healing.within(millis(100)));
        queries::guided(&paused(Links::ReliableFifo), &Settings::default().max_states(20_000), &guidance, 1)
    };
    let healed = heal(done());
    assert!(
        !healed.results.verdict.is_failure() && healed.details.recovered.is_some(),
        "{}",
        healed.results.verdict
    );
    let stalled = heal(Predicate::never()).results;
    assert!(matches!(stalled.verdict, Verdict::Livelock { .. }), "{}", stalled.verdict);
    let (trace, delivery) = (stalled.trace.unwrap(), search::Delivery::default());
    assert!(trace.events.iter().try_fold(trace.start, |state, event| state.step(event, &delivery)).is_ok());
}

/// As a client, it learns whether the reply came within its lease. As a server, it waits so long before it replies.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller {
    length: u64,
    is_in_time: Option<bool>,
}

impl Node for Caller {
    type Message = ();
    type Timer = Option<Address>;

    fn on_message(&mut self, from: Address, (): (), ctx: &mut Context<(), Option<Address>>) {
        if ctx.address() == Address::server(1) {
            ctx.reset_wait(Some(from), millis(self.length));
        } else {
            self.is_in_time.get_or_insert(true);
        }
    }

    fn on_timer(&mut self, caller: Option<Address>, ctx: &mut Context<(), Option<Address>>) {
        match caller {
            Some(caller) => ctx.send(caller, ()),
            None => _ = self.is_in_time.get_or_insert(false),
        }
    }
}

impl Client for Caller {
    type Command = ();
    type Response = bool;

    fn send_command(&mut self, (): (), ctx: &mut Context<(), Option<Address>>) {
        let embedding = Embedding::new(|()| (), |()| None).lengths(|_| millis(1).into());
        ctx.embed(embedding, |inner| inner.set_lease((), millis(self.length)));
        ctx.send(Address::server(1), ());
    }

    fn response(&self) -> Option<bool> {
        self.is_in_time
    }
}

#[test]
fn the_embedded_lease_of_a_client_is_timed() {
    let history = HistoryVariable::new((), |(), _| {}).invariant("nothing", |(), _| true.into());
    for settings in [Settings::default(), Settings::default().monitor(history)] {
        for (lease, is_late) in [(9, true), (10, false)] {
            let (mut system, caller) = (System::new(), |length| Caller { length, is_in_time: None });
            system.add(Address::server(1), caller(10)).unwrap();
            system.add_client(Address::client(1), caller(lease), Workload::expecting([((), false)])).unwrap();
            system.set_drift(Drift::NONE);
            let late = Predicate::for_each_worker("late", |client| client.wrong_result().is_none().into());
            let settings = settings.clone().invariant(late).max_states(1_000);
            for verdict in verdicts(&State::initial(&system).unwrap(), &settings) {
                assert_eq!(verdict.is_failure(), !is_late, "{lease}: {verdict}");
            }
        }
    }
}
