// INSTRUCTOR ONLY
//! The reference with Paxos in the place of Raft: the same files of this lab, compiled again by `tests/project/onpaxos`.

use framework::testing::ContextOf;
use framework::{Address, Durable, Node};
use serde::{Deserialize, Serialize};
use shardedstore::{Design, Inspect};
use shardedstore_on_paxos::{Inspect as _, MasterServer, Operator, StoreClient, StoreServer};

/// The reference on Paxos.
#[derive(Default)]
pub(crate) struct Paxos;

impl Design for Paxos {
    type Master = MasterServer;
    type Operator = Operator;
    type Server = Server;
    type Client = StoreClient;

    fn master(&self, masters: &[Address]) -> MasterServer {
        MasterServer::new(masters.to_vec())
    }
    fn operator(&self, masters: &[Address]) -> Operator {
        Operator::new(masters.to_vec())
    }
    fn server(&self, group: u16, servers: &[Address], masters: &[Address]) -> Server {
        Server(StoreServer::new(group, servers.to_vec(), masters.to_vec()))
    }
    fn client(&self, masters: &[Address]) -> StoreClient {
        StoreClient::new(masters.to_vec())
    }
}

/// Its server, which answers the questions of `shardedstore` and not only those of the copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Server(StoreServer);

impl Node for Server {
    type Message = <StoreServer as Node>::Message;
    type Timer = <StoreServer as Node>::Timer;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        self.0.init(ctx);
    }
    fn on_message(&mut self, from: Address, message: Self::Message, ctx: &mut ContextOf<Self>) {
        self.0.on_message(from, message, ctx);
    }
    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut ContextOf<Self>) {
        self.0.on_timer(timer, ctx);
    }
    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        self.0.recover(durable, ctx);
    }
}

impl Inspect for Server {
    fn configuration(&self) -> u64 {
        self.0.configuration()
    }
    fn serves(&self, shard: u16) -> bool {
        self.0.serves(shard)
    }
    fn value(&self, key: &str) -> Option<String> {
        self.0.value(key)
    }
    fn awaits_command(&self) -> bool {
        self.0.awaits_command()
    }
    fn is_behind(&self) -> bool {
        self.0.is_behind()
    }
    fn is_leader(&self) -> Option<bool> {
        self.0.is_leader()
    }
    fn last_executed(&self) -> Option<u64> {
        self.0.last_executed()
    }
    fn sends(&self, shard: u16) -> Option<bool> {
        self.0.sends(shard)
    }
    fn awaits(&self, shard: u16) -> bool {
        self.0.awaits(shard)
    }
    fn lock_holders(&self, shard: u16) -> Vec<(Address, u64)> {
        self.0.lock_holders(shard)
    }
}
