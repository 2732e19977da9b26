//! A register on one server.

use everyorder::{Address, Context, Model, Node};
use serde::{Deserialize, Serialize};

use super::SERVERS;
use super::register::{Clients, Message, WRITTEN};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    value: u8,
}

impl Node for Server {
    type Message = Message<()>;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message<()>, ctx: &mut Context<Message<()>, ()>) {
        let Message::Request { number, write } = message else { return };
        self.value = write.unwrap_or(self.value);
        ctx.send(from, Message::Reply { number, value: if write.is_some() { WRITTEN } else { self.value } });
    }
}

pub(super) fn model(count: u8) -> Model {
    let model = Model::new().node(SERVERS[0], Server { value: 0 });
    Clients { count, servers: &SERVERS[..1], retries: false }.join::<()>(model)
}
