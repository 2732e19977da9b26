//! A demonstration: a store that loses a write while a shard moves, for `cargo lab search shardedstore --careless true`.
//!
//! The mistake is in the protocol and not in a line of code. Two servers take part, without Raft, and nothing fails.

use clientserver::{
    AmoApplication, AmoCommand, AmoResponse, KvCommand, KvResponse, KvStore, appends_linearizable,
};
use framework::testing::predicate::clients_done;
use framework::testing::{Scenario, System, SystemError, Workload};
use framework::{Address, Application, Client, Context, Node};
use serde::{Deserialize, Serialize};

use crate::design::server;

/// The messages of the demonstration.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    /// From the client to both servers.
    Request(AmoCommand<KvCommand>),
    /// From the server that has the shard.
    Reply(AmoResponse<KvResponse>),
    /// From the old server to the new one: here are the keys.
    Move(AmoApplication<KvStore>),
    /// From the new server to the old one: I have them.
    Moved,
}

/// The timer after which the shard moves.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Time;

/// A server. It answers as long as it has the shard.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Careless {
    shard: Option<AmoApplication<KvStore>>,
    other: Address,
}

impl Node for Careless {
    type Message = Message;
    type Timer = Time;

    fn init(&mut self, ctx: &mut Context<Message, Time>) {
        if self.shard.is_some() {
            ctx.set_timer(Time, std::time::Duration::from_millis(10));
        }
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context<Message, Time>) {
        match message {
            Message::Request(command) => {
                if let Some(response) = self.shard.as_mut().and_then(|shard| shard.execute(&command)) {
                    ctx.send(command.client, Message::Reply(response));
                }
            }
            Message::Move(shard) if self.shard.is_none() => {
                self.shard = Some(shard);
                ctx.send(self.other, Message::Moved);
            }
            Message::Moved => self.shard = None,
            Message::Move(_) | Message::Reply(_) => {}
        }
    }

    fn on_timer(&mut self, _: Time, ctx: &mut Context<Message, Time>) {
        if let Some(shard) = &self.shard {
            ctx.send(self.other, Message::Move(shard.clone()));
        }
    }
}

/// A client that asks both servers once.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Asks {
    sequence: u64,
    response: Option<KvResponse>,
}

impl Client for Asks {
    type Command = KvCommand;
    type Response = KvResponse;

    fn send_command(&mut self, command: KvCommand, ctx: &mut Context<Message, Time>) {
        self.sequence += 1;
        self.response = None;
        let request = AmoCommand { client: ctx.address(), sequence: self.sequence, command };
        ctx.broadcast(&[server(1, 1), server(2, 1)], &Message::Request(request));
    }

    fn response(&self) -> Option<KvResponse> {
        self.response.clone()
    }
}

impl Node for Asks {
    type Message = Message;
    type Timer = Time;

    fn on_message(&mut self, _: Address, message: Message, _: &mut Context<Message, Time>) {
        if let Message::Reply(reply) = message
            && reply.sequence == self.sequence
        {
            self.response.get_or_insert(reply.response);
        }
    }
}

/// Creates the demonstration: a client appends twice to a key, whose shard moves once.
pub(crate) fn scenario() -> Result<Scenario, SystemError> {
    let mut system = System::new();
    let (old, new) = (server(1, 1), server(2, 1));
    system.add(old, Careless { shard: Some(AmoApplication::new(KvStore::default())), other: new })?;
    system.add(new, Careless { shard: None, other: old })?;
    let append = |value: &str| KvCommand::Append { key: "k".to_owned(), value: value.to_owned() };
    let workload = Workload::commands([append("first,"), append("second,")]);
    system.add_client(Address::client(1), Asks { sequence: 0, response: None }, workload)?;
    Ok(Scenario {
        system,
        monitors: vec![appends_linearizable()],
        goals: vec![clients_done()],
        ..Scenario::default()
    })
}
