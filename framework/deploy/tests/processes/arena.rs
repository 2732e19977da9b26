//! The tools of all tests: designs of Raft as labs, clusters in temporary folders, and clients that work during a test.

use std::env;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use clientserver::{KvCommand, KvParser, KvResponse, store_specification};
use deploy::{Clients, Cluster, replay};
use framework::Address;
use framework::linearizability::{Consistency, STEPS_MAX, judge};
use framework::testing::{AnyNode, ClientWorker, Lab, LabOptions, Scenario, Summary, Workload};
use raft::predicates::Group;
use raft::{Design, Options, add_servers, server_addresses};
use tempfile::TempDir;

/// The number of clients.
pub(crate) const CLIENTS: usize = 16;

/// The number of keys, so that several clients share each.
const KEYS: usize = 4;

/// The longest time without any response after which a test gives up: long enough for the slowest machine.
pub(crate) const STUCK: Duration = Duration::from_secs(60);

/// A design of Raft as a lab: five servers at most, with snapshots.
#[derive(Clone, Debug)]
pub(crate) struct Deployed<D> {
    name: &'static str,
    pub(crate) design: D,
}

impl<D: Design> Deployed<D> {
    pub(crate) fn new(name: &'static str, design: D) -> Self {
        Self { name, design }
    }
}

impl<D: Design> Lab for Deployed<D> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn about(&self) -> &'static str {
        "A design of Raft"
    }

    fn summary(&self, _: Address, node: &dyn AnyNode) -> Summary {
        node.as_any().downcast_ref::<D::Server>().map_or_else(|| Summary::of_fields(node), raft::summary)
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let mut system = framework::testing::System::new();
        let features = Options { snapshot_every: Some(200), noop: true, ..Options::default() };
        let count = options.servers.unwrap_or(3);
        add_servers(&mut system, &self.design, count, count, &features).map_err(|error| error.to_string())?;
        let invariants = Group::<D::Server>::of(&system).invariants();
        let (step_invariants, monitors, goals) = Default::default();
        Ok(Scenario { system, invariants, step_invariants, monitors, goals, ..Scenario::default() })
    }
}

/// The seed of a test's choices.
pub(crate) fn seed() -> u64 {
    env::var("DEPLOY_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(1)
}

/// A cluster that runs in a folder of its own. The folder stays if the test fails.
pub(crate) struct Arena {
    pub(crate) cluster: Cluster,
    folder: Option<TempDir>,
}

impl Arena {
    /// Starts the nodes of a lab, and waits until they can answer.
    pub(crate) fn start(lab: &dyn Lab, servers: Option<u16>) -> Self {
        let arena = Self::create(lab, servers, &env::current_exe().unwrap());
        arena.started()
    }

    /// Makes a cluster whose nodes are started later.
    pub(crate) fn create(lab: &dyn Lab, servers: Option<u16>, program: &Path) -> Self {
        let own = lab.options().into_iter().map(|own| (own.name.to_owned(), own.default.to_owned()));
        let options = LabOptions { servers, own: own.collect(), ..LabOptions::default() };
        Self::with_options(lab, options, program)
    }

    /// The same with other options than the lab's defaults.
    pub(crate) fn with_options(lab: &dyn Lab, options: LabOptions, program: &Path) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let cluster = Cluster::create(folder.path(), lab, options, program, None).unwrap();
        Self { cluster, folder: Some(folder) }
    }

    pub(crate) fn started(mut self) -> Self {
        for node in self.nodes() {
            self.cluster.start(node, true).unwrap();
        }
        self.cluster.wait_until_ready(STUCK).unwrap();
        self
    }

    pub(crate) fn nodes(&self) -> Vec<Address> {
        self.cluster.plan().nodes.keys().copied().collect()
    }

    /// Ends the cluster, and checks that its run is a path of the model, in which the lab's invariants hold.
    pub(crate) fn replay(&mut self, lab: &dyn Lab) {
        self.cluster.stop();
        let scenario = lab.scenario(&self.cluster.plan().options).unwrap();
        let replayed = replay::replay(self.path(), lab, &scenario, &replay::Settings::default()).unwrap();
        let problem = replayed.finding.map(|finding| finding.problem);
        assert!(problem.is_none() && replayed.cut.is_empty(), "{problem:?}, {:?}", replayed.cut);
        assert!(replayed.events > 0 && replayed.checks > 0);
    }

    pub(crate) fn path(&self) -> &Path {
        self.cluster.run()
    }
}

impl Drop for Arena {
    fn drop(&mut self) {
        self.cluster.stop();
        if thread::panicking()
            && let Some(folder) = self.folder.take()
        {
            println!("the run is in {}", folder.keep().display());
        }
    }
}

/// Waits until a node has ended by itself, and returns its last words.
pub(crate) fn last_words(cluster: &mut Cluster, node: Address) -> String {
    let begun = Instant::now();
    while cluster.process(node).is_some() {
        assert!(begun.elapsed() < STUCK, "{node} still runs after {STUCK:?}");
        thread::sleep(Duration::from_millis(10));
    }
    cluster.status(node).unwrap_err()
}

/// Clients that append to shared keys and read them, without end.
pub(crate) fn workers<D: Design>(design: &D, servers: u16) -> Vec<Box<dyn AnyNode>> {
    let servers = server_addresses(servers);
    let worker = |i: usize| -> Box<dyn AnyNode> {
        let key = format!("key{}", i % KEYS);
        let commands = [format!("APPEND:{key}:%i;"), format!("APPEND:{key}:{i};"), format!("GET:{key}")];
        let workload =
            Workload::parse(KvParser, commands).unwrap().endless().every(Duration::from_millis(20));
        Box::new(ClientWorker::new(design.client(&servers), workload))
    };
    (0..CLIENTS).map(worker).collect()
}

/// The progress of clients that work on another thread.
pub(crate) struct Progress<'a> {
    responses: &'a AtomicUsize,
}

impl Progress<'_> {
    /// Waits until the clients have this many more responses; returns how long the first one took.
    pub(crate) fn wait_for(&self, more: usize) -> Duration {
        let (before, begun, mut first) = (self.responses.load(Ordering::Relaxed), Instant::now(), None);
        loop {
            let new = self.responses.load(Ordering::Relaxed) - before;
            if new > 0 {
                first.get_or_insert_with(|| begun.elapsed());
            }
            if let Some(first) = first.filter(|_| new >= more) {
                return first;
            }
            assert!(begun.elapsed() < STUCK, "only {new} of {more} responses within {STUCK:?}");
            thread::sleep(Duration::from_millis(2));
        }
    }
}

/// Lets clients work while `disturb` runs, then until all of them have read the results, and checks the whole history.
pub(crate) fn with_clients<D: Design>(
    arena: &mut Arena,
    design: &D,
    disturb: impl FnOnce(&mut Cluster, &Progress<'_>),
) {
    let servers = u16::try_from(arena.nodes().len()).unwrap();
    let mut clients = arena.cluster.clients(workers(design, servers)).unwrap();
    let (responses, done) = (AtomicUsize::new(0), AtomicBool::new(false));
    let work = |clients: &mut Clients| {
        clients.run_until(|clients| {
            responses.store(clients.response_count(), Ordering::Relaxed);
            done.load(Ordering::Relaxed)
        })
    };
    thread::scope(|scope| {
        let working = scope.spawn(|| work(&mut clients));
        // Also if `disturb` panics, the clients have to end.
        let finish = Finish(&done);
        let progress = Progress { responses: &responses };
        progress.wait_for(CLIENTS);
        disturb(&mut arena.cluster, &progress);
        progress.wait_for(6 * CLIENTS);
        drop(finish);
        working.join().unwrap().unwrap();
    });
    let history = clients.history::<KvCommand, KvResponse>().unwrap().unwrap();
    let outcome = judge(&store_specification(), &history, Consistency::Linearizable, 10 * STEPS_MAX);
    assert!(outcome.is_ok(), "{}", outcome.reason());
}

struct Finish<'a>(&'a AtomicBool);

impl Drop for Finish<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}
