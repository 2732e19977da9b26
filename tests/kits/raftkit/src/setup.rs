//! Groups of servers of a design, with clients, and the properties of their states.

use clientserver::KvWorkload;
use framework::Address;
use framework::testing::{Predicate, System, TestNode, View};
use raft::predicates::{Group, durable_state_is_current, logs_are_compacted, snapshot_is_persisted};
use raft::{Design, Inspect, Options, Role, add_servers, system};
use runner::{Run, Settings};
use search::State;
use testkit::{Aimless, Failed, GroupProperties, RunTest, SearchTest, Stage};

use crate::run::{backlog, leaders};

/// A system of a design, and its servers in the form for predicates.
pub struct Setup<D: Design> {
    /// `server1` to `serverN`, `client1` to `clientM`.
    pub system: System,
    /// The servers.
    pub group: Group<D::Server>,
    /// The clients with their workloads.
    pub clients: Vec<(Address, KvWorkload)>,
}

impl<D: Design + Default> Setup<D> {
    /// `count` servers, and a client for each workload.
    ///
    /// # Errors
    ///
    /// When there are more nodes than addresses.
    pub fn new(servers: u16, workloads: impl IntoIterator<Item = KvWorkload>) -> Result<Self, Failed> {
        let clients: Vec<_> = (1..).map(Address::client).zip(workloads).collect();
        let system = system(&D::default(), servers, clients.clone())?;
        let group = Group::of(&system);
        Ok(Self { system, group, clients })
    }

    /// `count` servers with these options, and a client for each workload.
    ///
    /// # Errors
    ///
    /// As [`new`](Self::new).
    pub fn with_options(
        servers: u16,
        options: &Options,
        workloads: impl IntoIterator<Item = KvWorkload>,
    ) -> Result<Self, Failed> {
        let clients: Vec<_> = (1..).map(Address::client).zip(workloads).collect();
        let design = D::default();
        let mut system = System::new();
        let addresses = add_servers(&mut system, &design, servers, servers, options)?;
        for (address, workload) in &clients {
            system.add_client(*address, design.client(&addresses), workload.clone())?;
        }
        let group = Group::of(&system);
        Ok(Self { system, group, clients })
    }

    /// `count` servers without clients.
    ///
    /// # Errors
    ///
    /// As [`new`](Self::new).
    pub fn servers(count: u16) -> Result<Self, Failed> {
        Self::new(count, [])
    }

    /// The initial state of a search.
    ///
    /// # Errors
    ///
    /// When a node cannot be started or does nothing, or a server already is leader: a goal that holds before the first
    /// event would be worthless.
    pub fn start(&self, search: &mut SearchTest) -> Result<State, Failed> {
        storekit::decided(&self.start_open(search)?)
    }

    /// The same with the choices of `init` still open, for guided searches.
    ///
    /// # Errors
    ///
    /// As [`start`](Self::start).
    pub fn start_open(&self, search: &mut SearchTest) -> Result<State, Failed> {
        let start = self.initial(search)?;
        self.check_beginning(&storekit::decided(&start)?.view())?;
        Ok(start)
    }

    /// As [`start`](Self::start), for a group whose members change: a spare server needs no timer, and a single voter may lead at once.
    ///
    /// # Errors
    ///
    /// When a node cannot be started.
    pub fn start_changing(&self, search: &mut SearchTest) -> Result<State, Failed> {
        storekit::decided(&self.initial(search)?)
    }

    /// The initial state, unchecked and with the choices of `init` still open.
    ///
    /// # Errors
    ///
    /// When a node cannot be started.
    pub fn initial(&self, search: &mut SearchTest) -> Result<State, Failed> {
        let group = &self.group;
        let start = search.rules(group.rules()).lend_timers(disturbs::<D::Server>).start(&self.system)?;
        search.skip_ticks().give_up_when(&start, self.stuck());

        let persistence = vec![durable_state_is_current(group), snapshot_is_persisted(group)];
        let invariants = [group.invariants(), group.membership_invariants(), persistence].concat();
        search
            .describe_group(&start, GroupProperties { invariants, step_invariants: group.step_invariants() });
        Ok(start)
    }

    /// Starts a run, and checks its initial state.
    ///
    /// # Errors
    ///
    /// As [`start`](Self::start).
    pub fn run(&self, test: &mut RunTest, settings: Settings) -> Result<Run, Failed> {
        let settings = self.giving_up(settings);
        let run = test.rules(self.group.rules()).start(&self.system, settings)?;
        run.inspect(|view| self.check_beginning(view))?;
        Ok(run)
    }

    /// Makes the waits of a run end early if it stalls.
    #[must_use]
    pub fn giving_up(&self, settings: Settings) -> Settings {
        settings.give_up_when_stalled(backlog::<D::Server>).give_up_when(self.stuck())
    }

    fn stuck(&self) -> Predicate {
        let group = self.group.clone();
        Predicate::holds("the servers are stuck", move |view| group.is_stuck(view))
    }

    /// Returns the first function that is not written yet: a node that neither sends a message nor sets a timer never
    /// acts.
    fn check_beginning(&self, view: &View<'_>) -> Result<(), Failed> {
        let acts = |node: Address| {
            // A node whose `init` waits for a choice is not up yet.
            !view.is_up(node)
                || !view.timers(node).is_empty()
                || view.any_envelope(|envelope| envelope.from == node)
        };
        if let Some((client, _)) = self.clients.iter().find(|(client, _)| !acts(*client)) {
            return Err(Failed::because(format!(
                "part 1: {client} got a command, but neither sends it nor sets a timer: write `send_command` (Raft \
                 paper, section 8, first paragraph; labs/raft/docs/part1.md)"
            )));
        }
        // One server alone may answer without an election: part 1.
        if self.group.addresses().count() == 1 {
            return Ok(());
        }
        if let Some(server) = self.group.addresses().find(|server| !acts(*server)) {
            return Err(Failed::because(format!(
                "part 2: {server} started without a timer, so it never stands for election: write `init` (Raft \
                 paper, section 5.2, first paragraph; Figure 2, Rules for Servers, Followers)"
            )));
        }
        match leaders::<D::Server>(view).first() {
            None => Ok(()),
            Some(elected) => Err(Failed::because(format!(
                "part 2: {} leads before the first event; no server does without the votes of a majority (Raft paper, \
                 section 5.2)",
                elected.leader
            ))),
        }
    }

    /// A stage that checks terms, votes and leaders: part 2.
    pub fn election_stage<'a>(&self, search: &'a mut SearchTest, name: &str) -> Stage<'a, Aimless> {
        let stage = self.group.election_invariants().into_iter().fold(search.stage(name), Stage::invariant);
        self.group.election_step_invariants().into_iter().fold(stage, Stage::step_invariant)
    }

    /// Makes all later stages check terms, votes and leaders: part 2.
    #[doc(hidden)]
    pub fn elections(&self, search: &mut SearchTest) {
        search.check_group(GroupProperties {
            invariants: self.group.election_invariants(),
            step_invariants: self.group.election_step_invariants(),
        });
    }

    /// Makes all later stages check the properties of states: part 3. Without those of steps a search is faster.
    pub fn states(&self, search: &mut SearchTest) {
        check_states(search, self.group.invariants());
    }

    /// Makes all later stages check the properties of states and steps: part 3.
    pub fn everything(&self, search: &mut SearchTest) {
        search.check_group(GroupProperties {
            invariants: self.group.invariants(),
            step_invariants: self.group.step_invariants(),
        });
    }

    /// Makes all later stages check that term, vote and log are saved when a handler ends: part 4.
    pub fn durable(&self, search: &mut SearchTest) {
        check_states(search, vec![durable_state_is_current(&self.group)]);
    }

    /// Makes all later stages check everything, also that logs are compacted after `every` applied entries, and that
    /// snapshots survive a crash: part 5.
    pub fn snapshots(&self, search: &mut SearchTest, every: u64) {
        self.everything(search);
        self.durable(search);
        check_states(search, vec![snapshot_is_persisted(&self.group)]);
        search.invariant(logs_are_compacted::<D::Server>(every));
    }

    /// Makes a run check everything, also that logs are compacted after `every` applied entries: part 5.
    #[must_use]
    pub fn watch_snapshots(&self, settings: Settings, every: u64) -> Settings {
        let settings = self.watch_everything(settings).invariant(durable_state_is_current(&self.group));
        let settings = settings.invariant(snapshot_is_persisted(&self.group));
        settings.invariant(logs_are_compacted::<D::Server>(every))
    }

    /// Makes a run check terms, votes and leaders after every event: part 2.
    #[must_use]
    pub fn watch_elections(&self, settings: Settings) -> Settings {
        let settings = settings.invariants(self.group.election_invariants());
        self.group.election_step_invariants().into_iter().fold(settings, Settings::step_invariant)
    }

    /// Makes a run check the properties of states and steps: part 3.
    #[must_use]
    pub fn watch_everything(&self, settings: Settings) -> Settings {
        let settings = settings.invariants(self.group.invariants());
        self.group.step_invariants().into_iter().fold(settings, Settings::step_invariant)
    }
}

/// Adds invariants that each later stage checks for its own group. [`Setup::initial`] must list them.
pub(crate) fn check_states(search: &mut SearchTest, invariants: Vec<Predicate>) {
    search.check_group(GroupProperties { invariants, step_invariants: Vec::new() });
}

/// The states in which a server has started an election since `start`, or has stepped down without a later term.
fn disturbs<N: TestNode + Inspect>(start: &State, server: Address) -> Option<Predicate> {
    let (role, term) = start.view().node::<N>(server).map(|node| (node.role(), node.current_term()))?;
    Some(Predicate::holds(format!("a timer of {server} has changed its role"), move |view| {
        view.node::<N>(server).is_some_and(|node| match (node.role(), node.current_term()) {
            now if now == (role, term) => false,
            (Role::Follower, now) => role != Role::Follower && now == term,
            // A candidate may win the election that it began before the stage.
            (Role::Leader, now) => now != term,
            _ => true,
        })
    }))
}
