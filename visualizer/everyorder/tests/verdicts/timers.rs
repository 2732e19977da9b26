//! A timer that fresh messages reset forever need not fire, and one that only duplicates reset must.

use std::time::Duration;

use everyorder::runner::{Run, Settings};
use everyorder::search::{Delivery, Verdict, replay};
use everyorder::{Address, Check, Context, Drift, Links, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

const STALE: Address = Address::server(1);
const FRESH: Address = Address::server(2);
const RELAY: Address = Address::server(3);

const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// The reason why the stale server keeps asking for votes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
enum Asks {
    #[default]
    OnATimer,
    /// After each rejection.
    InReply,
    Once,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Timer {
    Ask,
    Tick,
    Election(bool),
}

/// Only `FRESH` can win, and it resets its election timer for every request that it rejects.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Server {
    asks: Asks,
    is_relayed: bool,
    /// Whether the election timer alternates between two values.
    tags: bool,
    /// Whether a shorter timer runs beside it, behind which a reset puts it.
    ticks: bool,
    is_wait: bool,
    chooses: bool,
    tag: bool,
    leads: bool,
}

impl Server {
    fn ask(&self, ctx: &mut Context<(), Timer>) {
        ctx.send(if self.is_relayed { RELAY } else { FRESH }, ());
        if self.asks == Asks::OnATimer {
            ctx.set_timer(Timer::Ask, millis(100));
        }
    }

    fn await_election(&self, ctx: &mut Context<(), Timer>) {
        if self.is_wait {
            ctx.set_wait(Timer::Election(self.tag), millis(300));
        } else {
            ctx.set_timer(Timer::Election(self.tag), millis(300));
        }
    }
}

impl Node for Server {
    type Message = ();
    type Timer = Timer;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), Timer>) {
        if ctx.address() == STALE {
            self.ask(ctx);
        } else if ctx.address() == FRESH {
            self.await_election(ctx);
            if self.ticks {
                ctx.set_timer(Timer::Tick, millis(50));
            }
        }
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), Timer>) {
        if ctx.address() == STALE {
            return self.ask(ctx);
        } else if ctx.address() == RELAY {
            return ctx.send(FRESH, ());
        }
        if self.chooses {
            ctx.choose([0, 1]);
        }
        ctx.cancel_timer(Timer::Election(self.tag));
        self.tag ^= self.tags;
        self.await_election(ctx);
        if self.asks == Asks::InReply {
            ctx.send(STALE, ());
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<(), Timer>) {
        match timer {
            Timer::Ask => self.ask(ctx),
            Timer::Tick => ctx.set_timer(Timer::Tick, millis(50)),
            Timer::Election(_) => self.leads = true,
        }
    }
}

fn elected() -> Predicate {
    Predicate::holds("a leader exists", |view| view.nodes::<Server>().any(|(_, server)| server.leads))
}

fn model(server: &Server) -> Model {
    let model =
        [STALE, FRESH, RELAY].into_iter().fold(Model::new(), |model, it| model.node(it, server.clone()));
    if server.is_wait { model.drift(Drift::percent(1)) } else { model }.goal(elected())
}

/// All combinations of the details that must not change a verdict.
fn variants(asks: Asks) -> impl Iterator<Item = Server> {
    (0..32).map(move |bits: u8| {
        let [is_relayed, tags, ticks, is_wait, chooses] = [1, 2, 4, 8, 16].map(|bit| bits & bit != 0);
        Server { asks, is_relayed, tags, ticks, is_wait, chooses, ..Server::default() }
    })
}

#[test]
fn fresh_messages_can_starve_a_timer() {
    for server in variants(Asks::OnATimer).chain(variants(Asks::InReply)) {
        for check in [Check::livelock, Check::eventually_always] {
            let report = check(Check::new(model(&server))).run();
            let Verdict::Livelock { round, .. } = report.results.verdict else {
                panic!("{server:?}: {report}")
            };
            let trace = report.results.trace.as_ref().unwrap();
            let states = replay(trace, &Delivery::default()).unwrap();
            assert!(states[states.len() - 1 - round].is_same_state(&states[states.len() - 1]), "{report}");
            let round = &trace.events[trace.events.len() - round..];
            assert!(round.iter().any(|event| event.node() == STALE), "the round has no sender: {report}");
        }
    }
}

#[test]
fn the_verdict_names_the_starved_timer() {
    let verdict = Check::new(model(&Server::default())).livelock().run().results.verdict.to_string();
    assert!(
        verdict.ends_with("server2's timer Election(false) is reset in every round, and never fires"),
        "{verdict}"
    );
}

#[test]
fn a_simulation_without_faults_starves_it_too() {
    let mut run = Run::new(model(&Server::default()).system(), Settings::simulated(1)).unwrap();
    run.run_for(Duration::from_secs(60)).unwrap();
    assert!(!run.check(&elected()).unwrap().is_ok());
}

#[test]
fn duplicates_alone_cannot() {
    for server in variants(Asks::Once) {
        let report = Check::new(model(&server)).livelock().eventually_always().run();
        assert!(report.is_ok(), "{server:?}: {report}");
    }
}

#[test]
fn every_delivery_is_fresh_on_links_that_do_not_duplicate() {
    for links in [Links::AtMostOnce, Links::Fifo, Links::ReliableFifo] {
        let verdict = |asks| {
            let check = Check::new(model(&Server { asks, ..Server::default() })).links(links);
            check.livelock().run().results.verdict.word()
        };
        assert_eq!([Asks::InReply, Asks::Once].map(verdict), ["livelock", "exhausted"], "{links}");
    }
}
