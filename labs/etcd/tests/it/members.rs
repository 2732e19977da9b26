//! Two gateways change the members at the same time, while servers crash and elect other leaders.

use etcd::members::{Change, Step, proposal};
use etcd::{EtcdServer, Replica, Timer, system};
use etcd_raft::{
    AdminCommand, AdminReply, AdminRequest, AdminResponse, Configuration, ELECTION_TIMEOUT, EntryKind,
    Handout, Inspect, Message, Options, RaftServer, server_addresses,
};
use framework::testing::{ContextOf, Guidance, Healing, Predicate, Workload};
use framework::{Address, Client, Node};
use search::{Budget, Results, Strategy, Verdict};
use serde::{Deserialize, Serialize};

use crate::designs::{ALL, VariantServer};
use crate::support::{assert_violates, client, query, safety, story};

const MEMBERS: u16 = 3;
const SERVERS: u16 = 5;
const IN_FORCE: &str = "acknowledged changes are in force";

/// Pairs of changes. None takes back the other.
const PAIRS: [[Change; 2]; 2] = [
    [Change::Promote(Address::server(4)), Change::Promote(Address::server(5))],
    [Change::Promote(Address::server(4)), Change::Remove(Address::server(3))],
];

/// The messages of a design's administrators.
trait Administered: Replica {
    fn ask(admin: Address, request: AdminRequest) -> Self::Message;
    fn propose(proposal: AdminReply) -> Self::Message;
    fn reply(message: Self::Message) -> Option<AdminReply>;
}

impl Administered for RaftServer {
    fn ask(_: Address, request: AdminRequest) -> Message {
        Message::AdminRequest(request)
    }
    fn propose(proposal: AdminReply) -> Message {
        Message::AdminReply(proposal)
    }
    fn reply(message: Message) -> Option<AdminReply> {
        if let Message::AdminReply(reply) = message { Some(reply) } else { None }
    }
}

impl Administered for VariantServer {
    fn ask(admin: Address, request: AdminRequest) -> Self::Message {
        Self::Message::Admin { admin, request }
    }
    fn propose(proposal: AdminReply) -> Self::Message {
        Self::Message::AdminReply(proposal)
    }
    fn reply(message: Self::Message) -> Option<AdminReply> {
        if let Self::Message::AdminReply(reply) = message { Some(reply) } else { None }
    }
}

/// A gateway with one call of `member add` or `member remove`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound = "")]
struct Gateway<R> {
    change: Change,
    /// If not, it has the bug of sending the new voters alone.
    compares: bool,
    sequence: u64,
    step: Step,
    design: std::marker::PhantomData<R>,
}

impl<R: Administered> Gateway<R> {
    fn send(&self, ctx: &mut ContextOf<Self>) {
        let ask = |command| R::ask(ctx.address(), AdminRequest { sequence: self.sequence, command });
        let message = match self.step.clone() {
            Step::Done | Step::NoMember => return,
            Step::Command(command) => ask(command),
            Step::Propose(joint) if self.compares => R::propose(proposal(self.sequence, joint)),
            Step::Propose(joint) => {
                ask(AdminCommand::ChangeMembership { voters: joint.voters, retain: false })
            }
        };
        ctx.broadcast(&server_addresses(SERVERS), &message);
    }
}

impl<R: Administered> Client for Gateway<R> {
    type Command = ();
    type Response = ();

    fn send_command(&mut self, (): (), ctx: &mut ContextOf<Self>) {
        // All nodes of a system have the same type of timers. Any value will do for a retry.
        self.on_timer(Timer::Lease { id: 0, renewal: 0, term: 0 }, ctx);
    }

    fn response(&self) -> Option<()> {
        (self.step == Step::Done).then_some(())
    }
}

impl<R: Administered> Node for Gateway<R> {
    type Message = R::Message;
    type Timer = Timer<R::Timer>;

    fn on_message(&mut self, _: Address, message: R::Message, ctx: &mut ContextOf<Self>) {
        let Some(reply) = R::reply(message).filter(|reply| reply.sequence == self.sequence) else { return };
        self.step = match (reply.response, &self.step) {
            (AdminResponse::Configuration(known), _) => match self.change.step(&known) {
                // A deposed leader may not know the learner yet. A user would get an error, and try again.
                Step::NoMember => Step::Command(AdminCommand::GetConfiguration),
                step => step,
            },
            (AdminResponse::Refused, _) | (_, Step::Command(AdminCommand::AddLearner(_))) => {
                Step::Command(AdminCommand::GetConfiguration)
            }
            (AdminResponse::Ok, _) => Step::Done,
        };
        self.sequence += 1;
        self.send(ctx);
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut ContextOf<Self>) {
        self.send(ctx);
        ctx.set_timer(timer, etcd_raft::CLIENT_RETRY);
    }
}

/// A configuration that a server has committed does not take back an acknowledged change, and some log has that change.
fn in_force<R: Administered>() -> Predicate {
    Predicate::holds(IN_FORCE, |view| {
        let mut done = view.nodes::<Gateway<R>>().filter(|(_, gateway)| gateway.step == Step::Done);
        done.all(|(_, gateway)| {
            view.nodes::<EtcdServer<R>>().all(|(_, server)| {
                let committed =
                    (1..=server.commit_index()).filter_map(|index| match server.entry(index)?.kind {
                        EntryKind::Configuration(configuration) => Some(configuration),
                        _ => None,
                    });
                committed.is_sorted_by_key(|configuration| shows(gateway.change, configuration))
            }) && view.nodes::<EtcdServer<R>>().any(|(address, server)| {
                !view.is_up(address)
                    || server.configuration().is_some_and(|latest| shows(gateway.change, latest))
            })
        })
    })
}

fn shows(change: Change, configuration: &Configuration) -> bool {
    match change {
        Change::Promote(server) => configuration.voters.contains(&server),
        Change::Remove(server) => !configuration.members().contains(&server),
    }
}

fn search<D: etcd::TypedDesign>(design: &D, changes: [Change; 2], compares: bool) -> Results
where
    D::Server: Administered,
{
    let options = Options { noop: true, ..Options::default() };
    let mut system = system(design, MEMBERS, SERVERS, &options, &ELECTION_TIMEOUT, []).unwrap();
    for (number, change) in (1..).zip(changes) {
        let step = Step::Command(match change {
            Change::Promote(server) => AdminCommand::AddLearner(server),
            Change::Remove(_) => AdminCommand::GetConfiguration,
        });
        let gateway =
            Gateway::<D::Server> { change, compares, sequence: 1, step, design: std::marker::PhantomData };
        system.add_client(client(number), gateway, Workload::commands([()])).unwrap();
    }
    let settings =
        safety::<D::Server>().invariant(in_force::<D::Server>()).crashes(2).restarts(2).max_states(20_000);
    let healing = Healing::new("calls are answered")
        .when(|_, connected| server_addresses(SERVERS).iter().all(|server| connected.contains(server)));
    let guidance = Guidance::default().abstracting(|server: &EtcdServer<D::Server>, shape| {
        let Configuration { voters, outgoing, learners, .. } =
            server.configuration().cloned().unwrap_or_default();
        shape
            .fact(server.is_leader())
            .fact(server.is_leader() && server.commit_index() == server.last_index());
        for servers in [voters, outgoing, learners] {
            shape.fact(servers.len() as u64);
        }
    });
    let mut query = query(&settings);
    (query.strategy, query.guidance, query.seed) = (Strategy::Guided, guidance.with_healing(healing), 1);
    query.run(&system).unwrap().results
}

/// The same search must find the bug, or its pass would say little.
fn changes_take_effect<D: etcd::TypedDesign>(design: &D, changes: [Change; 2])
where
    D::Server: Administered,
{
    let results = search(design, changes, true);
    assert!(matches!(results.verdict, Verdict::BudgetSpent(Budget::States)), "{}", story(&results));
    assert_violates(&search(design, changes, false), IN_FORCE);
}

#[test]
fn concurrent_changes_both_take_effect() {
    for changes in PAIRS {
        changes_take_effect(&Handout, changes);
    }
}

#[test]
fn they_do_with_any_right_raft() {
    for ((_, variant), changes) in ALL.iter().zip(PAIRS.into_iter().cycle()) {
        changes_take_effect(variant, changes);
    }
}
