//! Leader election on a unidirectional ring, by Dolev, Klawe and Rodeh.
//!
//! With the bug, a node that survives a round keeps its old value, so that no node is elected.

use everyorder::{Address, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use super::{Variant, servers};

type Context = everyorder::Context<Message, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    /// The value of the nearest active predecessor.
    First(u16),
    /// The value of the active node before that one.
    Second(u16),
    Elected,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Member {
    successor: Address,
    value: u16,
    /// The value in the last [`Message::First`]. The node survives the round if that is a local maximum.
    candidate: u16,
    is_active: bool,
    is_leader: bool,
    knows_leader: bool,
    has_bug: bool,
}

impl Node for Member {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context) {
        ctx.send(self.successor, Message::First(self.value));
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Elected => {
                self.knows_leader = true;
                if !self.is_leader {
                    ctx.send(self.successor, message);
                }
            }
            _ if !self.is_active => ctx.send(self.successor, message),
            Message::First(value) if value == self.value => {
                self.is_leader = true;
                ctx.send(self.successor, Message::Elected);
            }
            Message::First(value) => {
                self.candidate = value;
                ctx.send(self.successor, Message::Second(value));
            }
            Message::Second(value) if self.candidate > value.max(self.value) => {
                if !self.has_bug {
                    self.value = self.candidate;
                }
                ctx.send(self.successor, Message::First(self.candidate));
            }
            Message::Second(_) => self.is_active = false,
        }
    }
}

pub(super) fn model(size: u16, variant: Variant) -> Model {
    let members = servers(size, |place| Member {
        successor: place.ahead(1),
        // Distinct and unsorted, so that the election takes several rounds.
        value: (place.index * 97 + 11) % 251,
        candidate: 0,
        is_active: true,
        is_leader: false,
        knows_leader: false,
        has_bug: variant.bug,
    });

    let unique = Predicate::for_each_pair::<Member>("at most one leader", |(_, one), (_, other)| {
        (!(one.is_leader && other.is_leader)).into()
    });
    let known = Predicate::for_each("all know the leader", |_, member: &Member| member.knows_leader.into());
    let elected = Predicate::holds("a leader exists", |view| {
        view.nodes::<Member>().any(|(_, member)| member.is_leader)
    });

    let model = members.invariant(unique).goal(known);
    if variant.live { model.eventually_always(elected) } else { model }
}
