// INSTRUCTOR ONLY
//! Another server around the replicated store: it speaks to other groups at other times, and keeps the latest configuration in mind.

use framework::testing::{ContextOf, Embedding};
use framework::{Address, Durable, Node};
use serde::{Deserialize, Serialize};
use shardedstore::{Configuration, Inspect, Message, Timer};
use shardgroup::{GroupCommand, GroupStore};
use shardgroup_replica::{Inspect as _, Options, RaftServer, Role};

/// The moments at which a server tells other groups what they have to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Speaks {
    /// Every server, when a timer fires.
    Always,
    /// The leader, when a timer fires.
    Sometimes,
    /// The leader, when a timer fires, and one command at a time.
    Rarely,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Server {
    speaks: Speaks,
    group: u16,
    masters: Vec<Address>,
    raft: RaftServer,
    /// The place of the owed command that is sent next. Always sending the first would deadlock when it waits for a later one.
    turn: usize,
}

impl Server {
    pub(crate) fn new(speaks: Speaks, group: u16, servers: &[Address], masters: &[Address]) -> Self {
        let raft = RaftServer::new(servers.to_vec(), Options { noop: true, ..Options::default() });
        Self { speaks, group, masters: masters.to_vec(), raft, turn: 0 }
    }

    fn store(&self) -> &GroupStore {
        self.raft.store()
    }

    fn embed(
        &mut self,
        ctx: &mut ContextOf<Self>,
        run: impl FnOnce(&mut RaftServer, &mut ContextOf<RaftServer>),
    ) {
        let wrap = |message| match message {
            shardgroup_replica::Message::Reply(response) => Message::Reply(response),
            message => Message::Group(message),
        };
        ctx.embed(Embedding::new(wrap, Timer::Group), |ctx| run(&mut self.raft, ctx));
    }

    fn propose(&mut self, command: GroupCommand, ctx: &mut ContextOf<Self>) {
        let request = shardgroup_replica::Message::Request(command.numbered());
        self.embed(ctx, |raft, ctx| raft.on_message(ctx.address(), request, ctx));
    }

    fn speak(&mut self, time_has_passed: bool, ctx: &mut ContextOf<Self>) {
        let leads = self.raft.role() == Role::Leader;
        let most = match self.speaks {
            Speaks::Always if time_has_passed => usize::MAX,
            Speaks::Sometimes if leads && time_has_passed => usize::MAX,
            Speaks::Rarely if leads && time_has_passed => 1,
            _ => return,
        };
        let owed = self.store().owed();
        let count = owed.len().max(1);
        for (servers, command) in owed.into_iter().skip(self.turn % count).take(most) {
            ctx.broadcast(servers, &Message::Order(command));
        }
        self.turn = (self.turn + most.min(count)) % count;
    }

    fn begin(&mut self, configuration: Configuration, ctx: &mut ContextOf<Self>) {
        self.propose(GroupCommand::Configure { group: self.group, configuration }, ctx);
    }
}

impl Node for Server {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        self.embed(ctx, RaftServer::init);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut ContextOf<Self>) {
        match message {
            Message::Group(message) => self.embed(ctx, |raft, ctx| raft.on_message(from, message, ctx)),
            Message::Request(command) => self.propose(GroupCommand::of_client(command), ctx),
            Message::Configuration(configuration) => self.begin(configuration, ctx),
            Message::Order(command) => match self.store().receipt(&command) {
                Some(receipt) => ctx.send(from, Message::Order(receipt)),
                None => self.propose(command, ctx),
            },
            _ => {}
        }
        self.speak(false, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut ContextOf<Self>) {
        let Timer::Group(timer) = timer else { return };
        self.embed(ctx, |raft, ctx| raft.on_timer(timer, ctx));
        let number = Some(self.store().configuration() + 1);
        ctx.broadcast(&self.masters, &Message::GetConfiguration { number });
        self.speak(true, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        self.embed(ctx, |raft, ctx| raft.recover(durable, ctx));
    }
}

impl Inspect for Server {
    fn configuration(&self) -> u64 {
        self.store().configuration()
    }
    fn serves(&self, shard: u16) -> bool {
        self.store().serves(shard)
    }
    fn value(&self, key: &str) -> Option<String> {
        self.store().value(key)
    }
    fn awaits_command(&self) -> bool {
        shardgroup_replica::awaits_command(&self.raft)
    }
    fn is_behind(&self) -> bool {
        shardgroup_replica::is_behind(&self.raft)
    }
    fn is_leader(&self) -> Option<bool> {
        Some(shardgroup_replica::leads(&self.raft))
    }
    fn last_executed(&self) -> Option<u64> {
        Some(shardgroup_replica::last_executed(&self.raft))
    }
    fn sends(&self, shard: u16) -> Option<bool> {
        Some(self.store().sends(shard))
    }
    fn awaits(&self, shard: u16) -> bool {
        self.store().awaits(shard)
    }
    fn lock_holders(&self, shard: u16) -> Vec<(Address, u64)> {
        Vec::from_iter(self.store().lock_holder(shard))
    }
}
