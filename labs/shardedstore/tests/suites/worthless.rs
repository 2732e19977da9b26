// INSTRUCTOR ONLY
//! Worthless solutions: the groups do nothing, and clients answer themselves or not at all.

use clientserver::KvStore;
use framework::testing::ContextOf;
use framework::{Address, Client, Node};
use serde::{Deserialize, Serialize};
use shardedstore::{Inspect, Message, StoreCommand, StoreResponse, Timer};

/// A server that does nothing.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Ownership;

impl Node for Ownership {
    type Message = Message;
    type Timer = Timer;

    fn on_message(&mut self, _: Address, _: Message, _: &mut ContextOf<Self>) {}
}

/// It claims whatever a test might want to hear.
impl Inspect for Ownership {
    fn configuration(&self) -> u64 {
        u64::MAX
    }
    fn serves(&self, _: u16) -> bool {
        true
    }
    fn value(&self, _: &str) -> Option<String> {
        None
    }
    fn is_behind(&self) -> bool {
        false
    }
    fn awaits_command(&self) -> bool {
        true
    }
    fn is_leader(&self) -> Option<bool> {
        None
    }
    fn last_executed(&self) -> Option<u64> {
        None
    }
}

/// The commands that a client answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Keeps {
    /// None.
    Nothing,
    /// All, from a store of its own.
    Everything,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Own {
    keeps: Keeps,
    store: KvStore,
    response: Option<StoreResponse>,
}

impl Own {
    pub(crate) fn new(keeps: Keeps) -> Self {
        Self { keeps, store: KvStore::default(), response: None }
    }
}

impl Client for Own {
    type Command = StoreCommand;
    type Response = StoreResponse;

    fn send_command(&mut self, command: StoreCommand, _: &mut ContextOf<Self>) {
        let response = command.execute(&mut self.store);
        self.response = (self.keeps == Keeps::Everything).then_some(response);
    }

    fn response(&self) -> Option<StoreResponse> {
        self.response.clone()
    }
}

impl Node for Own {
    type Message = Message;
    type Timer = Timer;

    fn on_message(&mut self, _: Address, _: Message, _: &mut ContextOf<Self>) {}
}
