//! Three nodes that use actions, choices and cancellation all the time. The tests of deployment share them.

use std::time::Duration;

use framework::testing::{Action, Links, System};
use framework::{Address, Context, Node};
use serde::{Deserialize, Serialize};

pub(crate) const NODES: [Address; 3] = [Address::server(1), Address::server(2), Address::server(3)];

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Timer {
    Silence,
    Echo(u8),
    Talk,
    Shared,
    Own,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Gossip {
    word: u8,
}

impl Node for Gossip {
    type Message = u8;
    type Timer = Timer;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<u8, Timer>) {
        self.word = ctx.choose(0..4);
    }

    fn on_message(&mut self, _: Address, word: u8, ctx: &mut Context<u8, Timer>) {
        ctx.set_timer(Timer::Echo(word % 2), Duration::from_millis(1)..=Duration::from_millis(20));
        ctx.reset_timer(Timer::Silence, Duration::from_millis(8));
        let muted = ctx.choose(0..3);
        ctx.cancel_timer(Timer::Echo(muted));
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<u8, Timer>) {
        match timer {
            Timer::Silence => ctx.reset_timer(Timer::Silence, Duration::from_millis(30)),
            Timer::Echo(_) => self.word = ctx.choose(0..4),
            Timer::Talk | Timer::Shared | Timer::Own => {
                let to = ctx.choose(NODES);
                for _ in 0..ctx.choose(1..4) {
                    self.word = (self.word + 1) % 4;
                    ctx.send(to, self.word);
                }
                ctx.persist(self.word == 0);
            }
        }
    }
}

/// `Shared` happens at most `budget` times in all, and `Own` twice at each node.
pub(crate) fn gossip(links: Links, budget: u32) -> System {
    let mut system = System::new();
    system.set_links(links);
    NODES.into_iter().for_each(|node| system.add(node, Gossip::default()).unwrap());
    for action in [
        Action::new(Timer::Shared).budget(budget),
        Action::new(Timer::Own).budget_per_node(2).when(|node: &Gossip| node.word > 0),
        Action::new(Timer::Talk),
    ] {
        system.add_action(action.after(Duration::from_millis(1)..=Duration::from_millis(10))).unwrap();
    }
    system
}
