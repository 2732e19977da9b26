//! Safra's termination detection on a ring (Dijkstra, EWD998). It shows actions, choices and leads-to.
//!
//! A token sums each node's messages sent minus received. The sum can be 0 by accident, so a receiver turns black and spoils the round.

use everyorder::{Action, Address, Check, Context, Links, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::SERVERS;

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Token {
    sum: i8,
    black: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Message {
    Job,
    Probe(Token),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Work {
    Delegate,
    Finish,
}

type Ctx = Context<Message, Work>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Machine {
    has_colors: bool,
    idle: bool,
    /// Its contribution to the token.
    own: Token,
    held: Option<Token>,
    announced: bool,
}

impl Machine {
    /// Passes the token on once it is idle. The first machine evaluates the round.
    fn forward(&mut self, ctx: &mut Ctx) {
        let Some(held) = self.held.take_if(|_| self.idle) else { return };
        let token = Token { sum: held.sum + self.own.sum, black: held.black || self.own.black };
        self.own.black = false;
        match SERVERS.iter().position(|at| *at == ctx.address()) {
            Some(0) if token == Token::default() => self.announced = true,
            Some(place @ 1..) => ctx.send(SERVERS[(place + 1) % SERVERS.len()], Message::Probe(token)),
            _ => ctx.send(SERVERS[1], Message::Probe(Token::default())),
        }
    }
}

impl Node for Machine {
    type Message = Message;
    type Timer = Work;
    const CHOOSES: bool = true;

    fn on_timer(&mut self, work: Work, ctx: &mut Ctx) {
        match work {
            Work::Delegate => {
                let me = ctx.address();
                let helper = ctx.choose(SERVERS.into_iter().filter(|other| *other != me));
                self.own.sum += 1;
                ctx.send(helper, Message::Job);
            }
            Work::Finish => self.idle = true,
        }
        self.forward(ctx);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Job => {
                (self.idle, self.own) = (false, Token { sum: self.own.sum - 1, black: self.has_colors })
            }
            Message::Probe(token) => self.held = Some(token),
        }
        self.forward(ctx);
    }
}

/// Three machines, each of which delegates at most one job.
pub(crate) fn check(has_colors: bool) -> Check {
    let terminated = Predicate::holds("all work is done", |view| {
        view.nodes::<Machine>().all(|(_, it)| it.idle)
            && !view.any_message(|_, _, message: &Message| *message == Message::Job)
    });
    let announced = Predicate::holds("termination is announced", |view| {
        view.nodes::<Machine>().any(|(_, it)| it.announced)
    });
    let mut model = Model::new().links(Links::AtMostOnce);
    for at in SERVERS {
        // A black token makes the first machine start a round.
        let held = (at == SERVERS[0]).then_some(Token { sum: 0, black: true });
        model = model.node(at, Machine { has_colors, held, ..Machine::default() });
    }
    let is_busy = |machine: &Machine| !machine.idle;
    let model = model
        .action(Action::new(Work::Delegate).when(is_busy).budget_per_node(1))
        .action(Action::new(Work::Finish).when(is_busy))
        .invariant(announced.implies(&terminated).named("no early announcement"))
        .leads_to(terminated, announced);
    Check::new(model)
}

#[test]
fn receivers_must_turn_black() {
    check(false).assert_violates("no early announcement");
    check(true).lose(0).assert_ok();
}

#[test]
fn the_algorithm_needs_reliable_links() {
    let verdict = check(true).run().results.verdict.to_string();
    assert!(verdict.contains("leads to") && verdict.contains("is lost"), "{verdict}");
}
