//! Groups of servers of a design, with clients and the properties of their states.

use std::time::Duration;

use clientserver::KvWorkload;
use framework::Address;
use framework::testing::{Outcome, Predicate, StepPredicate, System, View};
use paxos::predicates::Group;
use paxos::{Design, Inspect as _, Reconfigurable, SlotStatus, changing_system, system};
use runner::{Network, Run, Settings};
use search::State;
use storekit::Talk;
use testkit::{Failed, GroupProperties, RunTest, SearchTest};

/// A system of a design.
pub struct Setup<D: Design> {
    /// `server1` to `serverN`, `client1` to `clientM`.
    pub system: System,
    /// The servers.
    pub servers: Vec<Address>,
    /// The servers in the form for predicates.
    pub group: Group<D::Server>,
    /// The properties of all states.
    pub invariants: Vec<Predicate>,
    /// The properties of all steps.
    pub step_invariants: Vec<StepPredicate>,
}

impl<D: Design + Default> Setup<D> {
    /// `count` servers, and a client for each workload.
    ///
    /// # Errors
    ///
    /// When there are more nodes than addresses.
    pub fn new(count: u16, workloads: impl IntoIterator<Item = KvWorkload>) -> Result<Self, Failed> {
        let clients = (1..).map(Address::client).zip(workloads);
        let (system, servers) = system(&D::default(), count, clients)?;
        let group = Group::of(&system);
        let (invariants, step_invariants) = (group.invariants(), group.step_invariants());
        Ok(Self { system, servers, group, invariants, step_invariants })
    }

    /// The initial state of a search whose stages check all properties of states and steps.
    ///
    /// # Errors
    ///
    /// When a node cannot be started.
    pub fn start(&self, search: &mut SearchTest) -> Result<State, Failed> {
        storekit::decided(&self.initial(search)?)
    }

    /// The same with the choices of `init` still open, for guided searches.
    ///
    /// # Errors
    ///
    /// When a node cannot be started.
    pub fn initial(&self, search: &mut SearchTest) -> Result<State, Failed> {
        // A test may have added properties of its own to the fields. Those also apply to its later systems.
        let group = &self.group;
        let mut properties = GroupProperties::default();
        let known = [group.invariants(), group.changing_invariants([].into(), 1)].concat();
        for invariant in self.invariants.iter().cloned() {
            if known.iter().any(|other| other.name() == invariant.name()) {
                properties.invariants.push(invariant);
            } else {
                search.invariant(invariant);
            }
        }
        let known = [group.step_invariants(), group.changing_step_invariants(1)].concat();
        for invariant in self.step_invariants.iter().cloned() {
            if known.iter().any(|other| other.name() == invariant.name()) {
                properties.step_invariants.push(invariant);
            } else {
                search.step_invariant(invariant);
            }
        }

        let start = search.rules(self.group.rules()).lend_timers(disturbs::<D>).start(&self.system)?;
        search.check_group(properties.clone()).describe_group(&start, properties);
        Ok(start)
    }

    /// Starts a run that checks all properties of states and steps.
    ///
    /// # Errors
    ///
    /// When a node cannot be started, or something is violated at once.
    pub fn run(&self, test: &mut RunTest, settings: Settings) -> Result<Run, Failed> {
        let steps = self.step_invariants.iter().cloned();
        self.long_run(test, steps.fold(settings, Settings::step_invariant))
    }

    /// Starts a run that checks all properties of states: those of steps would take most of the time where logs are long.
    ///
    /// # Errors
    ///
    /// As [`run`](Self::run).
    pub fn long_run(&self, test: &mut RunTest, settings: Settings) -> Result<Run, Failed> {
        let settings = settings.invariants(self.invariants.clone()).give_up_when_stalled(backlog::<D>);
        test.rules(self.group.rules()).start(&self.system, settings)
    }

    /// Starts a run of `servers` servers with `clients` clients that the test controls.
    ///
    /// # Errors
    ///
    /// As [`run`](Self::run).
    pub fn talk(
        test: &mut RunTest,
        servers: u16,
        clients: u16,
        network: fn(&mut Network) -> &mut Network,
    ) -> Result<Talk<D::Client>, Failed> {
        let settings = test.simulated().network(network);
        Self::new(servers, [])?.with_clients(test, clients, settings)
    }

    /// Starts a run of these servers with `count` clients that the test controls.
    ///
    /// # Errors
    ///
    /// As [`run`](Self::run).
    pub fn with_clients(
        &self,
        test: &mut RunTest,
        count: u16,
        settings: Settings,
    ) -> Result<Talk<D::Client>, Failed> {
        let run = self.run(test, settings)?;
        Talk::new(run, &self.servers, count, || D::default().client(&self.servers))
    }
}

impl<D: Reconfigurable + Default> Setup<D> {
    /// A group of the first `members` of `count` servers, whose changes take effect after `alpha` slots, and a client for each workload:
    /// part 3.
    ///
    /// # Errors
    ///
    /// As [`new`](Self::new).
    pub fn changing(
        members: u16,
        count: u16,
        alpha: u64,
        workloads: impl IntoIterator<Item = KvWorkload>,
    ) -> Result<Self, Failed> {
        let clients = (1..).map(Address::client).zip(workloads);
        let (system, servers) = changing_system(&D::default(), members, count, alpha, clients)?;
        let group = Group::of(&system);
        let first = (1..=members).map(Address::server).collect();
        let invariants = group.changing_invariants(first, alpha);
        let step_invariants = group.changing_step_invariants(alpha);
        Ok(Self { system, servers, group, invariants, step_invariants })
    }
}

/// The number of slots that the slowest server has yet to execute.
fn backlog<D: Design>(view: &View<'_>) -> u64 {
    let last = view.nodes::<D::Server>().map(|(_, node)| node.last_non_empty()).max().unwrap_or(0);
    let executed = view.nodes::<D::Server>().map(|(_, node)| node.last_executed()).min().unwrap_or(0);
    last.saturating_sub(executed)
}

/// The states in which a server has begun or ceased to lead since `start`, or has taken a ballot of its own. Such a ballot deposes
/// the leader, whose next phase 1 repairs whatever it had forgotten to send.
fn disturbs<D: Design>(start: &State, server: Address) -> Option<Predicate> {
    let (led, ballot) =
        start.view().node::<D::Server>(server).map(|node| (node.leads(), node.ballot_number()))?;
    Some(Predicate::holds(format!("a timer of {server} has changed its role"), move |view| {
        let others = view.nodes::<D::Server>().filter(|(other, _)| *other != server);
        let known = others.map(|(_, node)| node.ballot_number()).fold(ballot, u64::max);
        view.node::<D::Server>(server).is_some_and(|node| node.leads() != led || node.ballot_number() > known)
    }))
}

/// Waits until each of these servers knows all that is chosen. Meanwhile client `number` reads a key now and then: a server may learn what is
/// chosen together with the next command.
///
/// # Errors
///
/// When that takes too long, or something is violated.
pub fn agree<D: Design>(
    talk: &mut Talk<D::Client>,
    servers: &[Address],
    number: usize,
) -> Result<(), Failed> {
    let servers = servers.to_vec();
    let agree = Predicate::new("every server knows all commands that are chosen", move |view| {
        let last = view.nodes::<D::Server>().map(|(_, node)| node.last_non_empty()).max().unwrap_or(0);
        for server in &servers {
            let Some(node) = view.node::<D::Server>(*server) else {
                return Outcome::fails(format!("{server} is down"));
            };
            let known = |slot: &u64| matches!(node.status(*slot), SlotStatus::Chosen | SlotStatus::Cleared);
            if let Some(slot) = (node.first_non_cleared()..=last).find(|slot| !known(slot)) {
                let status = node.status(slot);
                let knowing =
                    view.nodes::<D::Server>().find(|(_, other)| other.status(slot) >= SlotStatus::Chosen);
                return Outcome::fails(match knowing {
                    Some((other, _)) => format!(
                        "{other} knows that slot {slot} is chosen, and {server} has not learned it: its slot is {status:?}"
                    ),
                    None => {
                        format!("slot {slot} of {server} is {status:?}, and no server knows it is chosen")
                    }
                });
            }
        }
        Outcome::holds()
    });
    let limit = Duration::from_secs(20);
    let until = talk.run.now() + limit;
    while talk.run.now() < until {
        for _ in 0..20 {
            if talk.run.check(&agree)?.is_ok() {
                return Ok(());
            }
            talk.pass(Duration::from_millis(100))?;
        }
        talk.get(number)?;
    }
    Ok(talk.run.wait_longer(limit, &agree, Duration::from_millis(100)).map(drop)?)
}
