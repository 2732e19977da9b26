//! Finds out which features a design has. A server may ignore the option of a feature that it lacks, and a proof would not notice.
//!
//! Each feature gets a short simulated run of three servers, in which it has to show its effect.

use std::time::Duration;

use clientserver::KvParser;
use framework::Address;
use framework::testing::{LabOptions, Predicate, System, Workload, guard};
use raft::predicates::{
    discarded, leads, reads_make_no_entries, some_leader, some_leader_reads_alone, term_above,
};
use raft::{AdminParser, CLOCK_DRIFT, Inspect, Leased, Options, Reconfigurable, Role, add_servers};
use runner::{Run, Settings};

const SERVERS: u16 = 3;
/// The virtual time for each step of a run: that of many elections.
const PATIENCE: Duration = Duration::from_secs(30);

/// Returns `None` unless the feature shows.
type Trial = fn() -> Option<()>;

/// Returns the features that the options ask for, and that the design does not show.
pub(crate) fn lacking<D: Reconfigurable + Default>(options: &LabOptions) -> Vec<&'static str> {
    let is_on = |name| options.own(name) == Ok(true);
    let has_snapshots = options.own("snapshot-every").is_ok_and(|every: u64| every > 0);
    let has_transfer =
        options.own.get("admin").is_some_and(|admin| admin.to_uppercase().contains("TRANSFER"));

    let features: [(&str, bool, Trial); 6] = [
        ("snapshots (part 5)", has_snapshots, snapshots::<D>),
        ("read-index (part 6)", is_on("read-index"), read_index::<D>),
        ("pre-vote (part 7)", is_on("pre-vote"), pre_vote::<D>),
        ("check-quorum (part 7)", is_on("check-quorum"), check_quorum::<D>),
        ("leadership transfer (part 7)", has_transfer, transfer::<D>),
        ("leases (part 9)", is_on("lease"), leases),
    ];
    let shows = |trial: Trial| guard::catch(trial).is_ok_and(|shown| shown.is_some());
    features
        .into_iter()
        .filter(|(_, is_asked, trial)| *is_asked && !shows(*trial))
        .map(|(name, ..)| name)
        .collect()
}

/// A leader discards the beginning of its log.
fn snapshots<D: Reconfigurable + Default>() -> Option<()> {
    let mut group = Group::<D>::start(&Options { snapshot_every: Some(1), ..Options::default() })?;
    group.execute(&["PUT:k:v"; 5])?;

    let leader = group.leader()?;
    group.wait_for(&discarded::<D::Server>(leader))
}

/// A read is answered without an entry.
fn read_index<D: Reconfigurable + Default>() -> Option<()> {
    let mut group = Group::<D>::start(&Options { noop: true, read_index: true, ..Options::default() })?;
    group.execute(&["PUT:k:v", "GET:k"])?;
    group.holds(&reads_make_no_entries::<D::Server>())
}

/// Servers that hear nothing keep their terms.
fn pre_vote<D: Reconfigurable + Default>() -> Option<()> {
    let mut group = Group::<D>::start(&Options { pre_vote: true, ..Options::default() })?;
    let leader = group.leader()?;
    let term = group.run.inspect(|view| view.node::<D::Server>(leader).map(Inspect::current_term))?;

    group.cut_all_off();
    group.run.run_for(PATIENCE).ok()?;
    group.holds(&term_above::<D::Server>(term).not())
}

/// A leader that hears nothing steps down.
fn check_quorum<D: Reconfigurable + Default>() -> Option<()> {
    let mut group = Group::<D>::start(&Options { check_quorum: true, ..Options::default() })?;
    let leader = group.leader()?;

    group.cut_all_off();
    group.wait_for(&leads::<D::Server>(leader).not())
}

/// A follower becomes leader on request.
fn transfer<D: Reconfigurable + Default>() -> Option<()> {
    let mut group = Group::<D>::start(&Options { noop: true, ..Options::default() })?;
    let next = group.leader()?.number()? % SERVERS + 1;

    let workload = AdminParser::workload(&format!("TRANSFER:{next}"), SERVERS).ok()??;
    group.run.add_client(Address::named("admin"), group.design.admin(&group.servers), workload).ok()?;
    group.wait_for(&leads::<D::Server>(Address::server(next)))
}

/// A leader would answer a read at once.
fn leases() -> Option<()> {
    let mut group = Group::<Leased>::start(&Options { noop: true, read_index: true, ..Options::default() })?;
    group.execute(&["PUT:k:v", "GET:k"])?;
    group.wait_for(&some_leader_reads_alone::<Leased>())
}

/// Running servers. Its methods return `None` if the run fails, or their time runs out.
struct Group<D> {
    design: D,
    servers: Vec<Address>,
    run: Run,
}

impl<D: Reconfigurable + Default> Group<D> {
    fn start(options: &Options) -> Option<Self> {
        let design = D::default();
        let mut system = System::new();
        let servers = add_servers(&mut system, &design, SERVERS, SERVERS, options).ok()?;
        system.set_drift(CLOCK_DRIFT);

        let run = Run::new(&system, Settings::simulated(0)).ok()?;
        Some(Self { design, servers, run })
    }

    fn holds(&mut self, predicate: &Predicate) -> Option<()> {
        self.run.check(predicate).ok()?.is_ok().then_some(())
    }

    fn wait_for(&mut self, predicate: &Predicate) -> Option<()> {
        self.run.wait_for(predicate, PATIENCE).ok().map(drop)
    }

    /// Returns the leader once the first elections are over.
    fn leader(&mut self) -> Option<Address> {
        self.run.run_for(PATIENCE).ok()?;
        self.wait_for(&some_leader::<D::Server>())?;
        self.run.inspect(|view| {
            let leader = view.nodes::<D::Server>().find(|(_, server)| server.role() == Role::Leader);
            leader.map(|(address, _)| address)
        })
    }

    fn execute(&mut self, commands: &[&str]) -> Option<()> {
        let workload = Workload::parse(KvParser, commands.iter().copied()).ok()?;
        self.run.add_client(Address::client(1), self.design.client(&self.servers), workload).ok()?;
        self.run.wait_for_clients(PATIENCE).ok().map(drop)
    }

    fn cut_all_off(&mut self) {
        for server in &self.servers {
            self.run.network(|network| network.node(*server, false));
        }
    }
}
