//! Runs of real processes, with right and with flawed servers.

use std::collections::BTreeMap;
use std::env;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use clientserver::{AmoResponse, KvCommand, KvParser, KvStore};
use deploy::Cluster;
use framework::testing::{
    AnyNode, ClientWorker, ContextOf, Exchange, Lab, LabOptions, Outcome, Scenario, Summary, System,
    Workload, guard,
};
use framework::{Address, Application, Durable, Node};
use raft::predicates::{Group, durable_state_is_current};
use raft::{
    Configuration, Design, EntryView, Handout, Inspect, Options, Raft, RaftServer, Role, SnapshotView,
};
use raft::{add_servers, server_addresses};
use runner::Action;
use serde::{Deserialize, Serialize};

/// The longest wait for anything.
const STUCK: Duration = Duration::from_secs(60);

/// A design of Raft as a lab whose invariants are checked, those of steps included.
#[derive(Clone, Debug)]
pub(crate) struct Watched<D> {
    pub(crate) name: &'static str,
    pub(crate) design: D,
    pub(crate) options: Options,
}

impl<D: Design> Lab for Watched<D> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn about(&self) -> &'static str {
        "A design of Raft, maybe with a flaw"
    }

    fn summary(&self, _: Address, node: &dyn AnyNode) -> Summary {
        node.as_any().downcast_ref::<D::Server>().map_or_else(|| Summary::of_fields(node), raft::summary)
    }

    fn judge_clients(&self, exchanges: &[Exchange]) -> Option<Outcome> {
        Raft.judge_clients(exchanges)
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let mut system = System::new();
        let count = options.servers.unwrap_or(3);
        add_servers(&mut system, &self.design, count, count, &self.options)
            .map_err(|error| error.to_string())?;
        let group: Group<D::Server> = Group::of(&system);
        let mut invariants = group.invariants();
        // With pipelining a leader saves entries late; the properties of steps say what a crash may take.
        invariants.extend((!self.options.pipelining).then(|| durable_state_is_current(&group)));
        let step_invariants = group.step_invariants();
        Ok(Scenario { system, invariants, step_invariants, ..Scenario::default() })
    }
}

/// Lets clients write and read while `disturb` runs; it gets a function that waits for more responses.
pub(crate) fn run<D: Design>(
    dir: &Path,
    lab: &Watched<D>,
    disturb: impl FnOnce(&mut Cluster, &dyn Fn(usize)),
) {
    let options = LabOptions { servers: Some(3), own: BTreeMap::new(), ..LabOptions::default() };
    let mut cluster = Cluster::create(dir, lab, options, &env::current_exe().unwrap(), None).unwrap();
    for node in server_addresses(3) {
        cluster.start(node, true).unwrap();
    }
    cluster.wait_until_ready(STUCK).unwrap();
    let worker = |i: usize| -> Box<dyn AnyNode> {
        let commands = [format!("APPEND:key{}:%i;", i % 2), format!("GET:key{}", i % 2)];
        let workload = Workload::parse(KvParser, commands).unwrap().endless().every(Duration::from_millis(5));
        Box::new(ClientWorker::new(lab.design.client(&server_addresses(3)), workload))
    };
    let mut clients = cluster.clients((0..8).map(worker).collect()).unwrap();
    let (responses, done) = (AtomicUsize::new(0), AtomicBool::new(false));
    thread::scope(|scope| {
        scope.spawn(|| {
            clients.run_until(|clients| {
                responses.store(clients.response_count(), Ordering::Relaxed);
                done.load(Ordering::Relaxed)
            })
        });
        let wait = |more: usize| {
            let (before, begun) = (responses.load(Ordering::Relaxed), Instant::now());
            while responses.load(Ordering::Relaxed) < before + more {
                assert!(begun.elapsed() < STUCK, "fewer than {more} responses within {STUCK:?}");
                thread::sleep(Duration::from_millis(2));
            }
        };
        let disturbed = guard::catch(|| {
            wait(30);
            disturb(&mut cluster, &wait);
        });
        done.store(true, Ordering::Relaxed);
        cluster.stop();
        disturbed.unwrap_or_else(|panic| panic!("{}", panic.text));
    });
}

fn leader(cluster: &mut Cluster) -> Address {
    let begun = Instant::now();
    let mut servers = server_addresses(3).into_iter().cycle().take_while(|_| begun.elapsed() < STUCK);
    servers
        .find(|node| {
            thread::sleep(Duration::from_millis(2));
            cluster.status(*node).is_ok_and(|status| status.ready == Some(true))
        })
        .expect("a server leads within a minute")
}

/// Kills the leader, and starts it again when there is another one.
pub(crate) fn depose(cluster: &mut Cluster, wait: &dyn Fn(usize)) {
    let leader = leader(cluster);
    cluster.kill(leader);
    wait(10);
    cluster.start(leader, true).unwrap();
    wait(10);
}

/// Stops the process of the leader until another one leads and clients work with it.
pub(crate) fn pause(cluster: &mut Cluster, wait: &dyn Fn(usize)) {
    let leader = leader(cluster);
    cluster.act(&Action::Pause(leader)).unwrap();
    wait(40);
    cluster.act(&Action::Resume(leader)).unwrap();
    wait(40);
}

/// Writes through a new leader, and then reads at the old one, which has not heard of it.
pub(crate) fn read_at_old_leader(cluster: &mut Cluster, _: &dyn Fn(usize)) {
    let old = crate::leaders::isolate(cluster);
    let others: Vec<Address> = server_addresses(3).into_iter().filter(|server| *server != old).collect();
    for (from, to) in [(others[0], others[1]), (others[1], others[0])] {
        cluster.act(&Action::MendLink { from, to }).unwrap();
    }
    for (command, servers) in [("PUT:k:new", others), ("GET:k", vec![old])] {
        let worker =
            ClientWorker::new(Handout.client(&servers), Workload::parse(KvParser, [command]).unwrap());
        let (mut clients, begun) = (cluster.clients(vec![Box::new(worker)]).unwrap(), Instant::now());
        clients.run_until(|clients| clients.are_done() || begun.elapsed() > STUCK).unwrap();
        assert!(clients.are_done(), "`{command}` has no response");
    }
}

/// Limits the recording, and kills leaders until every server has deleted its beginning. One server is down at the end.
pub(crate) fn outgrow_the_recording(cluster: &mut Cluster, wait: &dyn Fn(usize)) {
    cluster.stop();
    cluster.configure(|plan| plan.record_limit = Some(256 << 10)).unwrap();
    server_addresses(3).into_iter().for_each(|node| cluster.start(node, true).unwrap());
    let begun = Instant::now();
    while deploy::logs(cluster.run()).unwrap().values().any(|logs| logs[0].ends_with("000001.log")) {
        assert!(begun.elapsed() < STUCK, "nothing was deleted within {STUCK:?}");
        depose(cluster, wait);
        wait(400);
    }
    cluster.kill(Address::server(3));
    wait(800);
}

/// The reference with a bad habit.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Habit {
    /// Servers look at the clock: in every other millisecond they drop requests.
    LooksAtTheClock,
    /// Leaders answer reads at once, and do not ask whether they still lead.
    ReadsAlone,
}

impl Design for Habit {
    type Server = Habitual;
    type Client = raft::RaftClient;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Habitual {
        Habitual(Handout.server(own, members, options), *self)
    }

    fn client(&self, servers: &[Address]) -> raft::RaftClient {
        Handout.client(servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        Handout.timeouts()
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Habitual(RaftServer, Habit);

impl Node for Habitual {
    type Message = raft::Message;
    type Timer = raft::Timer;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        Node::init(&mut self.0, ctx);
    }

    fn on_message(&mut self, from: Address, message: raft::Message, ctx: &mut ContextOf<Self>) {
        match (&message, self.1) {
            (raft::Message::Request(_), Habit::LooksAtTheClock) => {
                let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
                if now.as_millis().is_multiple_of(2) {
                    return;
                }
            }
            (raft::Message::Request(command), Habit::ReadsAlone)
                if self.0.role() == Role::Leader && matches!(command.command, KvCommand::Get { .. }) =>
            {
                let response = self.0.store().clone().execute(&command.command);
                let reply = AmoResponse { sequence: command.sequence, response };
                return ctx.send(from, raft::Message::Reply(reply));
            }
            _ => {}
        }
        Node::on_message(&mut self.0, from, message, ctx);
    }

    fn on_timer(&mut self, timer: raft::Timer, ctx: &mut ContextOf<Self>) {
        Node::on_timer(&mut self.0, timer, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        Node::recover(&mut self.0, durable, ctx);
    }
}

impl Inspect for Habitual {
    fn current_term(&self) -> u64 {
        self.0.current_term()
    }
    fn voted_for(&self) -> Option<Address> {
        self.0.voted_for()
    }
    fn role(&self) -> Role {
        self.0.role()
    }
    fn commit_index(&self) -> u64 {
        self.0.commit_index()
    }
    fn last_applied(&self) -> u64 {
        self.0.last_applied()
    }
    fn first_index(&self) -> u64 {
        self.0.first_index()
    }
    fn last_index(&self) -> u64 {
        self.0.last_index()
    }
    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        self.0.entry(index)
    }
    fn store(&self) -> &KvStore {
        self.0.store()
    }
    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.0.snapshot()
    }
    fn configuration(&self) -> Option<&Configuration> {
        self.0.configuration()
    }
}
