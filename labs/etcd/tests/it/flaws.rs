//! Bugs that etcd had, built in again: a test finds each, for the reason that it had. More of them are in the tests of the store.

use std::fmt::Debug;
use std::marker::PhantomData;

use etcd::{Replica, store_linearizable};
use etcd_raft::{
    Configuration, Design, EntryView, Handout, Inspect, Message, Options, RaftClient, RaftServer, Role,
    SnapshotView,
};
use etcd_store::{AmoCommand, AuthUpdate, Caller, KvCommand, KvStore, Put, Update};
use framework::testing::predicate::{client_done, client_has_results};
use framework::testing::{ContextOf, Workload};
use framework::{Address, Durable, Node};
use search::Settings;
use serde::{Deserialize, Serialize};

use crate::designs::named::{BATCHING, NAIVE};
use crate::designs::{Flaw, Variant};
use crate::support::{SERVER, assert_violates, bfs, client, led, led_with, safety, stage};

const SECOND: Address = Address::server(2);
const THIRD: Address = Address::server(3);

fn with(flaw: Flaw, base: Variant) -> Variant {
    Variant { flaw, ..base }
}

/// Only these nodes are connected, and only the timers of `timers` fire.
fn among(settings: Settings, nodes: &[Address], timers: &[Address]) -> Settings {
    settings.with_delivery(|d| {
        d.partition([nodes]).timers(false);
        for node in timers {
            d.node_timers(*node, true);
        }
    })
}

/// [#20418](https://github.com/etcd-io/etcd/issues/20418): a leader that was paused answers reads from its store, while another one
/// leads. The first read began before the write was done, the second one did not.
#[test]
fn stale_reads_of_a_former_leader() {
    let options = Options { read_index: true, ..Options::default() };
    let design = with(Flaw::ReadsLocally, NAIVE);
    let start = led(&design, 3, &options, &[&["PUT:k:a"], &["GET:k", "GET:k"]]);
    let written = Settings::default().goal(client_done(client(1)));
    let written = stage(&start, &among(written, &[SECOND, THIRD, client(1)], &[SECOND, client(1)]));
    let settings = among(Settings::default().monitor(store_linearizable()), &[SERVER, client(2)], &[]);
    assert_violates(&bfs(&written, &settings), "results are linearizable");
}

/// [#7331](https://github.com/etcd-io/etcd/issues/7331): a new leader answers reads before it knows what earlier leaders committed.
#[test]
fn reads_before_the_leader_knows_what_is_committed() {
    let options = Options { read_index: true, ..Options::default() };
    let design = with(Flaw::ReadsTooEarly, BATCHING);
    let start = led(&design, 3, &options, &[&["PUT:k:a"], &["GET:k", "GET:k"]]);
    let written = Settings::default().goal(client_done(client(1)));
    let written = stage(&start, &among(written, &[SERVER, SECOND, client(1)], &[]));
    let answered = Settings::default().goal(client_has_results(client(2), 1));
    let answered = stage(&written, &among(answered, &[SECOND, THIRD, client(2)], &[SECOND, client(2)]));
    let settings = Settings::default().monitor(store_linearizable()).max_depth(answered.depth() + 12);
    let settings = among(settings, &[SECOND, THIRD, client(2)], &[SECOND, client(2)]);
    assert_violates(&bfs(&answered, &settings), "results are linearizable");
}

/// [#14370](https://github.com/etcd-io/etcd/issues/14370): the only member answers before its disk has the entry, and crashes.
#[test]
fn answers_before_the_disk() {
    let start = led(&with(Flaw::SavesLate, NAIVE), 1, &Options::default(), &[&["PUT:k:a", "GET:k"]]);
    let settings = Settings::default().monitor(store_linearizable()).crashes(1).restarts(1);
    assert_violates(&bfs(&start, &settings.max_depth(start.depth() + 12)), "results are linearizable");
}

/// [#13766](https://github.com/etcd-io/etcd/issues/13766): after a crash, a member has the effect of a command, but not the note that
/// it was executed, and executes it again.
#[test]
fn commands_that_are_executed_again_after_a_crash() {
    let options = Options { snapshot_every: Some(1), ..Options::default() };
    let start = led(&with(Flaw::ForgetsClients, NAIVE), 1, &options, &[&["PUT:k:a", "GET:k"]]);
    let settings = Settings::default().monitor(store_linearizable()).crashes(1).restarts(1);
    assert_violates(&bfs(&start, &settings.max_depth(start.depth() + 12)), "results are linearizable");
}

/// [#15247](https://github.com/etcd-io/etcd/issues/15247): the leader ends a lease that was kept alive in the meantime.
#[test]
fn leases_that_end_although_they_were_kept_alive() {
    let design = Mistaken::<RevokesLate>(PhantomData);
    let start = led(&design, 3, &Options::default(), &[&["GRANT:7:5", "KEEP:7"]]);
    let granted = Settings::default().goal(client_has_results(client(1), 1));
    let granted = stage(&start, &among(granted, &[SERVER, SECOND, client(1)], &[]));
    let settings = safety::<MistakenServer<RevokesLate>>().max_depth(granted.depth() + 10);
    let settings = among(settings, &[SERVER, SECOND, client(1)], &[SERVER]);
    assert_violates(&bfs(&granted, &settings), "no lease expires early");
}

/// [#14571](https://github.com/etcd-io/etcd/issues/14571): permissions are checked when a command is given, and not when it is
/// executed.
#[test]
fn permissions_that_were_lost_in_the_meantime() {
    let name = |name: &str| name.to_owned();
    let user = |user: &str| AuthUpdate::AddUser { name: name(user), password: None };
    let root = |user: &str| AuthUpdate::GrantRole { user: name(user), role: name("root") };
    let caller = |name: &str| Caller::User { name: name.to_owned(), revision: 5 };
    let updates = [user("root"), root("root"), user("ann"), root("ann"), AuthUpdate::Enable];
    let mut commands = updates.map(|update| KvCommand::update(Update::Auth(update))).to_vec();
    let delete = Update::Auth(AuthUpdate::DeleteUser { name: name("ann") });
    commands.push(KvCommand::Update { update: delete, caller: caller("root") });
    let put = Put { key: "k".into(), value: Some("v".into()), lease: Some(0), prev_kv: false };
    let put = KvCommand::Update { update: Update::Put(put), caller: caller("ann") };

    let design = Mistaken::<ChecksEarly>(PhantomData);
    let workloads = [Workload::commands(commands), Workload::commands([put])];
    let start = led_with(&design, 3, &Options::default(), workloads);
    let enabled = Settings::default().goal(client_has_results(client(1), 5));
    let enabled = stage(&start, &among(enabled, &[SERVER, SECOND, client(1)], &[]));
    let settings = Settings::default().monitor(store_linearizable()).max_depth(enabled.depth() + 12);
    let settings = among(settings, &[SERVER, SECOND, client(1), client(2)], &[]);
    assert_violates(&bfs(&enabled, &settings), "results are linearizable");
}

/// A mistake around a right Raft.
trait Mistake: Clone + Debug + Serialize + for<'de> Deserialize<'de> + Send + Sync + 'static {
    /// Changes a command of the server itself.
    fn say(command: KvCommand) -> KvCommand {
        command
    }

    /// Changes a command that arrives.
    fn hear(command: KvCommand, store: &KvStore) -> KvCommand {
        let _ = store;
        command
    }
}

/// Ends a lease whatever has happened since its time was over.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct RevokesLate;

impl Mistake for RevokesLate {
    fn say(command: KvCommand) -> KvCommand {
        match command {
            KvCommand::Update { update: Update::Expire { id, .. }, caller } => {
                KvCommand::Update { update: Update::Revoke { id }, caller }
            }
            command => command,
        }
    }
}

/// Puts a command that is allowed now into the log as one that is always allowed.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct ChecksEarly;

impl Mistake for ChecksEarly {
    fn hear(command: KvCommand, store: &KvStore) -> KvCommand {
        match command {
            KvCommand::Update { update: update @ Update::Put(_), caller }
                if store.auth().allows_everything(&caller).is_ok() =>
            {
                KvCommand::Update { update, caller: Caller::Server }
            }
            command => command,
        }
    }
}

/// The reference with a mistake around it.
struct Mistaken<M>(PhantomData<fn() -> M>);

impl<M: Mistake> Design for Mistaken<M> {
    type Server = MistakenServer<M>;
    type Client = RaftClient;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> MistakenServer<M> {
        MistakenServer { raft: Handout.server(own, members, options), mistake: PhantomData }
    }

    fn client(&self, servers: &[Address]) -> RaftClient {
        Handout.client(servers)
    }

    fn timeouts(&self) -> etcd_raft::Timeouts {
        etcd_raft::Handout.timeouts()
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
struct MistakenServer<M> {
    raft: RaftServer,
    mistake: PhantomData<fn() -> M>,
}

impl<M: Mistake> Replica for MistakenServer<M> {
    fn request(command: AmoCommand<KvCommand>) -> Message {
        Message::Request(AmoCommand { command: M::say(command.command), ..command })
    }
}

impl<M: Mistake> Node for MistakenServer<M> {
    type Message = Message;
    type Timer = etcd_raft::Timer;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        self.raft.init(ctx);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut ContextOf<Self>) {
        let message = match message {
            Message::Request(command) => {
                let heard = M::hear(command.command, self.raft.store());
                Message::Request(AmoCommand { command: heard, ..command })
            }
            message => message,
        };
        self.raft.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: etcd_raft::Timer, ctx: &mut ContextOf<Self>) {
        self.raft.on_timer(timer, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        self.raft.recover(durable, ctx);
    }
}

impl<M: Mistake> Inspect for MistakenServer<M> {
    fn current_term(&self) -> u64 {
        self.raft.current_term()
    }

    fn voted_for(&self) -> Option<Address> {
        self.raft.voted_for()
    }

    fn role(&self) -> Role {
        self.raft.role()
    }

    fn commit_index(&self) -> u64 {
        self.raft.commit_index()
    }

    fn last_applied(&self) -> u64 {
        self.raft.last_applied()
    }

    fn last_index(&self) -> u64 {
        self.raft.last_index()
    }

    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        self.raft.entry(index)
    }

    fn store(&self) -> &KvStore {
        self.raft.store()
    }

    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.raft.snapshot()
    }

    fn configuration(&self) -> Option<&Configuration> {
        self.raft.configuration()
    }
}
