//! Deadlock and liveness checks lose the messages that the links and the options allow, and no others.

use everyorder::{Address, Check, Context, Durable, Links, Model, Node, Predicate, System};
use serde::{Deserialize, Serialize};

const SENDER: Address = Address::server(1);
const RECEIVERS: [Address; 2] = [Address::server(2), Address::server(3)];

/// The sender announces its messages in `init`, and not again in `recover`. A receiver saves how many it has got.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Peer {
    messages: Vec<u8>,
    saves_in_init: bool,
    chooses_in_init: bool,
    chooses_on_message: bool,
    received: usize,
}

impl Node for Peer {
    type Message = u8;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        if ctx.address() != SENDER {
            return;
        }
        if self.chooses_in_init {
            ctx.choose([0, 1]);
        }
        self.messages.iter().for_each(|message| ctx.broadcast(&RECEIVERS, message));
        if self.saves_in_init {
            ctx.persist(());
        }
    }

    fn on_message(&mut self, _: Address, _: u8, ctx: &mut Context<u8, ()>) {
        if self.chooses_on_message {
            ctx.choose([0, 1]);
        }
        self.received = self.messages.len().min(self.received + 1);
        if self.received == self.messages.len() {
            ctx.persist(());
        }
    }

    fn recover(&mut self, _: Option<Durable>, _: &mut Context<u8, ()>) {}
}

fn model(peer: &Peer) -> Model {
    let informed =
        Predicate::holds("all know", |view| RECEIVERS.iter().all(|node| view.durable(*node).is_some()));
    (1..=3)
        .fold(Model::new(), |model, number| model.node(Address::server(number), peer.clone()))
        .goal(informed)
}

fn verdict(check: Check) -> &'static str {
    check.run().results.verdict.word()
}

#[test]
fn a_crash_can_fall_between_the_sends_of_any_init() {
    for saves_in_init in [false, true] {
        let peer = Peer { messages: vec![1], saves_in_init, ..Peer::default() };
        for check in [Check::deadlock, Check::livelock] {
            assert_eq!(verdict(check(Check::new(model(&peer)).crashes(0)).lose(0)), "exhausted", "{peer:?}");
            for chooses_in_init in [false, true] {
                let peer = Peer { chooses_in_init, ..peer.clone() };
                assert_eq!(
                    verdict(check(Check::new(model(&peer)).crashing([SENDER])).lose(0)),
                    "stuck",
                    "{peer:?}"
                );
            }
        }
    }
}

#[test]
fn a_crash_inside_a_handler_loses_its_message() {
    for chooses_on_message in [false, true] {
        let peer = Peer { messages: vec![1], chooses_on_message, ..Peer::default() };
        for &links in Links::ALL {
            let check = Check::new(model(&peer)).links(links).livelock().lose(0).sparing(SENDER);
            assert_eq!([0, 1].map(|count| verdict(check.clone().crashes(count))), ["exhausted", "stuck"]);
        }
    }
}

#[test]
fn a_fifo_link_can_drop_a_message_that_equals_a_later_one() {
    for messages in [vec![1, 1], vec![1, 2], vec![1, 2, 1]] {
        let model = model(&Peer { messages, ..Peer::default() });
        for check in [Check::deadlock, Check::livelock] {
            let on = |links| verdict(check(Check::new(model.clone()).links(links).lose(0).crashes(0)));
            assert_eq!([Links::Fifo, Links::ReliableFifo].map(on), ["stuck", "exhausted"]);
        }
        assert!(!Check::new(model).links(Links::Fifo).lose(0).crashes(0).can_finish().run().is_ok());
    }
}

#[test]
fn a_fifo_link_drops_equal_messages_only_when_a_later_one_arrives() {
    let heard =
        Predicate::holds("heard", |view| view.node::<Peer>(RECEIVERS[0]).is_some_and(|it| it.received > 0));
    let model = model(&Peer { messages: vec![1, 1], ..Peer::default() }).eventually_always(heard);
    let losing = |count| verdict(Check::new(model.clone()).links(Links::Fifo).crashes(0).lose(count));
    assert_eq!([1, 2].map(losing), ["exhausted", "stuck"]);
}

/// Announces that it is back, and then saves that.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Returner;

impl Node for Returner {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn recover(&mut self, _: Option<Durable>, ctx: &mut Context<(), ()>) {
        ctx.send(SENDER, ());
        ctx.persist(());
    }
}

#[test]
fn a_crash_in_recover_that_changes_nothing_still_uses_a_restart() {
    let mut system = System::new();
    system.add_down(SENDER, Box::new(Returner)).unwrap();
    let model = Model::from(system).goal(Predicate::holds("up", |view| view.is_up(SENDER)));
    for check in [Check::deadlock, Check::livelock] {
        let restarting = |count| verdict(check(Check::new(model.clone())).crashes(2).restarts(count));
        assert_eq!([2, 3].map(restarting), ["stuck", "exhausted"]);
    }
}

/// Sends a message when it starts. If it gets that message itself, it sends it again.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Juggler {
    to: Address,
    saves: bool,
}

impl Node for Juggler {
    type Message = ();
    type Timer = ();

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), ()>) {
        ctx.send(self.to, ());
    }

    fn recover(&mut self, _: Option<Durable>, ctx: &mut Context<(), ()>) {
        ctx.send(self.to, ());
        if self.saves {
            ctx.persist(());
        }
    }
}

/// Returns a model whose only node has yet to start.
fn juggling(juggler: Juggler) -> Model {
    let mut system = System::new();
    system.add_down(SENDER, Box::new(juggler)).unwrap();
    Model::from(system).links(Links::AtMostOnce)
}

#[test]
fn a_crash_can_precede_a_send_to_an_address_without_a_node() {
    let up = Predicate::holds("up", |view| view.is_up(SENDER));
    let model = juggling(Juggler { to: RECEIVERS[0], saves: false }).goal(up);
    let check = Check::new(model).livelock().lose(0).restarts(1);
    assert_eq!([check.clone().crashes(0), check.crashes(1)].map(verdict), ["exhausted", "stuck"]);
}

#[test]
fn a_crash_can_interrupt_a_handler_that_changes_nothing() {
    let kept =
        Predicate::holds("kept", |view| view.durable(SENDER).is_none() || !view.envelopes().is_empty());
    let check =
        Check::new(juggling(Juggler { to: SENDER, saves: true }).eventually_always(kept)).lose(0).restarts(1);
    assert_eq!([check.clone().crashes(0), check.crashes(1)].map(verdict), ["exhausted", "stuck"]);
}
