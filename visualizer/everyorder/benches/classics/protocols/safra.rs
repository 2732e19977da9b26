//! Safra's termination detection, in which each node may send one job to any other.
//!
//! With the bug, a node that receives a job does not turn black.

use everyorder::{Action, Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{INITIATOR, Variant, servers};

type Context = everyorder::Context<Message, Input>;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Token {
    /// The sum of the balances of the nodes that it has visited in this round.
    sum: i8,
    is_black: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Job,
    Token(Token),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Input {
    Rest,
    Send,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Member {
    /// All other nodes, beginning with the successor.
    peers: Vec<Address>,
    is_initiator: bool,
    is_active: bool,
    has_sent: bool,
    /// The jobs sent, less those received.
    balance: i8,
    is_black: bool,
    token: Option<Token>,
    has_detected: bool,
    has_bug: bool,
}

impl Member {
    /// Passes the token on, if the node has it and is passive.
    fn pass_token(&mut self, ctx: &mut Context) {
        let Some(mut token) = self.token.take_if(|_| !self.is_active) else { return };

        token.sum += self.balance;
        token.is_black |= self.is_black;
        self.is_black = false;

        let successor = self.peers[0];
        if !self.is_initiator {
            ctx.send(successor, Message::Token(token));
        } else if token.sum == 0 && !token.is_black {
            self.has_detected = true;
        } else {
            ctx.send(successor, Message::Token(Token { sum: 0, is_black: false }));
        }
    }
}

impl Node for Member {
    type Message = Message;
    type Timer = Input;
    const CHOOSES: bool = true;

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Job => {
                self.is_active = true;
                self.is_black = !self.has_bug;
                self.balance -= 1;
            }
            Message::Token(token) => {
                self.token = Some(token);
                self.pass_token(ctx);
            }
        }
    }

    fn on_timer(&mut self, input: Input, ctx: &mut Context) {
        match input {
            Input::Rest => {
                self.is_active = false;
                self.pass_token(ctx);
            }
            Input::Send => {
                let peer = ctx.choose(self.peers.clone());
                self.has_sent = true;
                self.balance += 1;
                ctx.send(peer, Message::Job);
            }
        }
    }
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let members = servers(size, |place| {
        let is_initiator = place.address() == INITIATOR;
        Member {
            peers: place.others(),
            is_initiator,
            is_active: true,
            has_sent: false,
            balance: 0,
            is_black: false,
            // A black token makes the initiator start the first round.
            token: is_initiator.then_some(Token { sum: 0, is_black: true }),
            has_detected: false,
            has_bug: variant.bug,
        }
    });
    let rest = Action::new(Input::Rest).when(|member: &Member| member.is_active);
    let send = Action::new(Input::Send).when(|member: &Member| member.is_active && !member.has_sent);

    let detected = Predicate::holds("detected", |view| {
        view.node::<Member>(INITIATOR).is_some_and(|initiator| initiator.has_detected)
    });
    let terminated = Predicate::holds("terminated", |view| {
        view.nodes::<Member>().all(|(_, member)| !member.is_active)
            && !view.any_message(|_, _, message: &Message| matches!(message, Message::Job))
    });

    let model =
        members.action(rest).action(send).invariant(detected.implies(&terminated)).goal(detected.clone());
    if variant.live { model.leads_to(terminated, detected) } else { model }
}
