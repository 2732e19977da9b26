//! Failures that only lazy clients show. A reduced search skips those clients where it can, and must agree with the plain one.

use std::time::Duration;

use everyorder::linearizability::Monitor;
use everyorder::search::Conclusion;
use everyorder::testing::Event;
use everyorder::{
    Address, Check, Client, HistoryVariable, Links, Model, Node, Predicate, StepPredicate, Workload,
};
use serde::{Deserialize, Serialize};

use crate::protocols::register::Register;

const SERVER: Address = Address::server(1);
const FIRST: Address = Address::client(1);

type Context = everyorder::Context<Message, ()>;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Quirk {
    None,
    /// A notice in a pause breaks the client.
    FearsNotice,
    /// So does a timer.
    FearsTimer,
    /// The client needs a notice during its second command, and ignores one in a pause.
    NeedsNotice,
    /// The first client pokes the server before its read, which then returns the value of that moment.
    PokesEarly,
    /// It pokes with every command. The server loses the other client's write, and confirms it at a poke.
    PokesAlways,
    /// The server sets a lease, so that the search tracks time.
    HoldsLease,
    /// A second copy of a reply ends the process.
    FearsCopy,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Request { number: u8, write: Option<u8> },
    Reply { number: u8, value: u8 },
    Notice,
    Poke,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    quirk: Quirk,
    value: u8,
    cached: Option<u8>,
    waiting: Option<Address>,
}

impl Node for Server {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context) {
        if self.quirk == Quirk::HoldsLease {
            ctx.set_lease((), Duration::from_millis(10));
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context) {}

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Request { .. } if self.quirk == Quirk::PokesAlways && from != FIRST => {
                self.waiting = Some(from)
            }
            Message::Request { number, write: Some(value) } => {
                self.value = value;
                ctx.send(from, Message::Reply { number, value: 0 });
                if matches!(self.quirk, Quirk::FearsNotice | Quirk::NeedsNotice) {
                    ctx.send(from, Message::Notice);
                }
            }
            Message::Request { number, write: None } => {
                ctx.send(from, Message::Reply { number, value: self.cached.unwrap_or(self.value) });
            }
            Message::Poke if self.quirk == Quirk::PokesEarly => self.cached = Some(self.value),
            _ => {
                if let Some(client) = self.waiting.take() {
                    ctx.send(client, Message::Reply { number: 1, value: 0 });
                }
            }
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Spare;

impl Node for Spare {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, _: Address, _: Message, _: &mut Context) {}
}

impl Client for Spare {
    type Command = Option<u8>;
    type Response = u8;

    fn send_command(&mut self, _: Option<u8>, ctx: &mut Context) {
        ctx.broadcast(&[1, 2, 3].map(Address::server), &Message::Poke);
    }

    fn response(&self) -> Option<u8> {
        None
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller {
    quirk: Quirk,
    number: u8,
    answer: Option<u8>,
    has_notice: bool,
}

impl Caller {
    fn pauses(&self) -> bool {
        self.number == 1 && self.answer.is_some()
    }
}

impl Node for Caller {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Reply { number, value } if number == self.number && self.answer.is_none() => {
                assert!(self.quirk != Quirk::NeedsNotice || number == 1 || self.has_notice);
                self.answer = Some(value);
                if self.quirk == Quirk::PokesEarly {
                    ctx.send(SERVER, Message::Poke);
                }
            }
            Message::Reply { number, .. } if self.quirk == Quirk::FearsCopy && number <= self.number => {
                std::process::abort()
            }
            Message::Notice if self.number == 2 => self.has_notice = true,
            Message::Notice => assert!(self.quirk != Quirk::FearsNotice || !self.pauses()),
            _ => {}
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context) {
        assert!(!self.pauses());
    }
}

impl Client for Caller {
    type Command = Option<u8>;
    type Response = u8;

    fn send_command(&mut self, write: Option<u8>, ctx: &mut Context) {
        self.number += 1;
        self.answer = None;
        ctx.send(SERVER, Message::Request { number: self.number, write });
        match self.quirk {
            Quirk::FearsTimer => ctx.set_timer((), Duration::from_millis(10)),
            Quirk::PokesAlways => ctx.send(SERVER, Message::Poke),
            _ => {}
        }
    }

    fn response(&self) -> Option<u8> {
        self.answer
    }
}

fn model(quirk: Quirk) -> Model {
    let caller = |quirk| Caller { quirk, number: 0, answer: None, has_notice: false };
    Model::new()
        .node(SERVER, Server { quirk, value: 0, cached: None, waiting: None })
        .client(FIRST, caller(quirk), Workload::commands([Some(1), None]))
        .client(Address::client(2), caller(Quirk::None), Workload::commands([Some(2)]))
        .monitor(Monitor::linearizable(Register))
}

fn check(model: Model) -> Check {
    Check::new(model).links(Links::AtMostOnce)
}

#[track_caller]
fn assert_fails_only_lazily(check: Check) {
    for check in [check.clone(), check.reduce()] {
        let report = check.run();
        assert_eq!(report.conclusion(), Conclusion::Failed, "{report}");
        let mut failed =
            report.obligations().iter().filter(|it| it.status == everyorder::search::Status::Failed);
        assert!(failed.all(|it| it.lazy_clients), "{report}");
    }
}

#[test]
fn reduce_and_a_large_search_of_auto_skip_pauses_in_which_nothing_happens() {
    let skips = |check: Check| {
        let text = check.verbose().run().to_string();
        assert!(text.contains("checked exhaustively, with lazy clients"), "{text}");
        text.contains("lazy clients needed no search")
    };
    let check = check(model(Quirk::None));
    assert_eq!([check.clone(), check.clone().reduce(), check.auto()].map(skips), [false, true, false]);
    assert!(skips(Check::new(crate::protocols::model("single", 3).unwrap()).links(Links::AtMostOnce).auto()));
}

#[test]
fn a_paused_client_gets_no_copy_that_its_links_rule_out() {
    let text = crate::proofs::concludes(Conclusion::Passed, check(model(Quirk::FearsCopy)).reduce());
    assert!(text.contains("lazy clients needed no search"), "{text}");
}

#[test]
fn features_without_an_argument_keep_the_lazy_search() {
    let skips = |check: Check| {
        let report = check.reduce().verbose().run();
        assert_eq!(report.conclusion(), Conclusion::Passed, "{report}");
        report.to_string().contains("lazy clients needed no search")
    };
    let model = || model(Quirk::None);
    let idle = Server { quirk: Quirk::None, value: 0, cached: None, waiting: None };
    let with_lease = model().node(Address::server(2), Server { quirk: Quirk::HoldsLease, ..idle });

    assert!(skips(check(model()).crashes(1).restarts(0).crashing([SERVER])));
    assert!(!skips(check(model()).crashes(1).restarts(0).crashing([FIRST])));
    assert!(!skips(check(model()).max_depth(100)));
    assert!(!skips(check(model()).configure(|settings| settings.stuck = Some(vec![Predicate::always()]))));
    assert!(!skips(check(with_lease).drift("1%".parse().unwrap())));

    let alike = (1..=3).fold(Model::new(), |model, number| model.node(Address::server(number), Spare));
    let alike = alike.client(FIRST, Spare, Workload::commands([None]));
    let alike = Check::new(alike.monitor(Monitor::linearizable(Register)));
    assert_eq!([alike.clone(), alike.symmetry()].map(skips), [true, false]);
}

#[test]
fn a_client_may_act_in_a_pause() {
    assert_fails_only_lazily(check(model(Quirk::FearsNotice)));
    assert_fails_only_lazily(check(model(Quirk::FearsTimer)));
}

#[test]
fn a_pause_may_swallow_a_message_of_a_reliable_link() {
    assert_fails_only_lazily(Check::new(model(Quirk::NeedsNotice)).links(Links::ReliableFifo));
}

#[test]
fn an_earlier_message_may_seem_to_begin_a_command() {
    assert_fails_only_lazily(check(model(Quirk::PokesEarly)));
    assert_fails_only_lazily(check(model(Quirk::PokesAlways)));
}

#[test]
fn a_property_may_see_a_pause() {
    let model = || model(Quirk::None);

    let is_busy = Predicate::for_each_worker("busy", |client| (client.sent_count() > 0).into());
    assert_fails_only_lazily(check(model().invariant(is_busy)));

    let has_traffic = Predicate::holds("traffic", |view| {
        view.nodes::<Server>().all(|(_, server)| server.value > 0) || !view.envelopes().is_empty()
    });
    assert_fails_only_lazily(check(model().invariant(has_traffic)));

    let delivers = StepPredicate::new("delivers", |step| matches!(step.event, Event::Deliver(_)).into());
    assert_fails_only_lazily(check(model().step_invariant(delivers)));

    let history =
        HistoryVariable::new(true, |delivers, step| *delivers &= step.received::<Message>().is_some());
    assert_fails_only_lazily(check(model().monitor(history.invariant("delivers", |it, _| (*it).into()))));
}
