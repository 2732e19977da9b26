//! The costs of running nodes as processes: the longest pause of a leader with a large store, the processor time that recording
//! takes, the speed of a replay, and the latency of reads.
//!
//! `cargo bench -p everyorder-deploy` prints all four, `-- pauses`, `-- recording`, `-- replay` or `-- reads` one of them, and `-- --quick` takes less time.
//! Compare within a run only. Processor times need Linux.
#![expect(clippy::print_stdout, reason = "a benchmark prints")]
#![expect(clippy::unwrap_used, reason = "a benchmark may")]

use std::env;
use std::fs;
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clientserver::{AmoApplication, KvCommand, KvParser, KvStore};
use deploy::{Clients, Cluster, Header, LogWriter, replay};
use framework::testing::{AnyNode, ClientWorker, Lab, LabOptions, Local, Payload, Stimulus, Workload};
use framework::{Address, Application};
use raft::{Design, Handout, InstallSnapshot, Leased, Message, Raft, Snapshot, server_addresses};
use tempfile::TempDir;

/// The number of servers.
const SERVERS: u16 = 3;
/// The store of a leader that makes snapshots: 300,000 keys, and 100 MB.
const KEYS: usize = 300_000;
const VALUE_LEN: usize = 330;

fn main() -> ExitCode {
    if let Some(code) = deploy::enter(&[&Raft]) {
        return code;
    }
    let words: Vec<String> = env::args().skip(1).collect();
    let quick = words.iter().any(|word| word == "--quick");
    let names: Vec<&String> = words.iter().filter(|word| !word.starts_with("--")).collect();
    let is_asked = |name: &str| names.is_empty() || names.iter().any(|asked| *asked == name);
    if is_asked("pauses") {
        pauses(if quick { 5 } else { 20 });
    }
    if is_asked("recording") {
        recording(if quick { 3 } else { 15 });
    }
    if is_asked("replay") {
        replays(if quick { 5_000 } else { 50_000 });
    }
    if is_asked("reads") {
        reads(if quick { 5 } else { 20 });
    }
    ExitCode::SUCCESS
}

/// A cluster in a folder of its own.
struct Arena {
    cluster: Cluster,
    _folder: TempDir,
}

impl Arena {
    /// Makes a cluster of servers as they are meant to run, which make a snapshot after this many entries.
    fn create(snapshot_every: u64) -> Self {
        Self::with_reads("read-index", snapshot_every)
    }

    /// The same with the option that decides how reads are answered.
    fn with_reads(reads: &str, snapshot_every: u64) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let own = Raft.options().into_iter().map(|own| (own.name.to_owned(), own.default.to_owned()));
        let mut options = LabOptions { servers: Some(SERVERS), own: own.collect(), ..LabOptions::default() };
        let every = snapshot_every.to_string();
        for (name, value) in [("pipelining", "true"), (reads, "true"), ("snapshot-every", &every)] {
            options.own.insert(name.to_owned(), value.to_owned());
        }
        let program = env::current_exe().unwrap();
        Self {
            cluster: Cluster::create(folder.path(), &Raft, options, &program, None).unwrap(),
            _folder: folder,
        }
    }

    fn start(mut self) -> Self {
        for node in server_addresses(SERVERS) {
            self.cluster.start(node, true).unwrap();
        }
        self.cluster.wait_until_ready(Duration::from_secs(60)).unwrap();
        self
    }

    /// Lets clients write without a break until `is_done`.
    fn write(&self, clients: usize, is_done: impl FnMut(&Clients) -> bool) -> Clients {
        let worker = |_| -> Box<dyn AnyNode> {
            let workload = Workload::parse(KvParser, ["PUT:new%i:some-value"]).unwrap().endless();
            Box::new(ClientWorker::new(Handout.client(&server_addresses(SERVERS)), workload))
        };
        let mut clients = self.cluster.clients((0..clients).map(worker).collect()).unwrap();
        clients.run_until(is_done).unwrap();
        clients
    }

    /// The highest number that a field has in the states of the servers.
    fn highest(&mut self, field: &str) -> u64 {
        let states = server_addresses(SERVERS).into_iter().filter_map(|node| self.cluster.status(node).ok());
        let fields = states.flat_map(|state| state.fields);
        let values = fields.filter(|(name, _)| name == field).filter_map(|(_, value)| value.parse().ok());
        values.max().unwrap_or_default()
    }
}

impl Drop for Arena {
    fn drop(&mut self) {
        self.cluster.stop();
    }
}

/// Prints the longest time in which no client gets a response, without snapshots and with them.
fn pauses(seconds: u64) {
    println!(
        "pauses of a leader with {KEYS} keys ({} MB), while 8 clients write:",
        KEYS * (VALUE_LEN + 10) / 1_000_000
    );
    for every in [0, 2_000] {
        let arena = Arena::create(every);
        fill(&arena.cluster);
        let mut arena = arena.start();
        // The servers wait for their disks when they start.
        drop(arena.write(8, |clients| clients.response_count() > 500));
        let (term, committed, begun) = (arena.highest("term"), arena.highest("committed"), Instant::now());
        let clients = arena.write(8, |_| begun.elapsed() > Duration::from_secs(seconds));
        let mut responses: Vec<Duration> =
            clients.operations().list().iter().filter_map(runner::Operation::returned_at).collect();
        responses.sort();
        let mut gaps: Vec<Duration> = responses.windows(2).map(|pair| pair[1] - pair[0]).collect();
        gaps.sort();
        let longest: Vec<String> = gaps.iter().rev().take(5).map(|gap| format!("{gap:.0?}")).collect();
        let snapshots = (arena.highest("committed") - committed).checked_div(every).unwrap_or_default();
        println!(
            "  {snapshots:>3} snapshots: {} ({} writes, {} elections)",
            longest.join(", "),
            responses.len(),
            arena.highest("term") - term
        );
    }
}

/// Gives the servers a large store, as if they had run before.
fn fill(cluster: &Cluster) {
    let mut store = KvStore::default();
    for i in 0..KEYS {
        store.execute(&KvCommand::Put { key: format!("key{i:07}"), value: "v".repeat(VALUE_LEN) });
    }
    let snapshot = Snapshot {
        last_included_index: 1,
        last_included_term: 1,
        membership: None,
        application: AmoApplication::new(store),
    };
    let request = Message::InstallSnapshot(InstallSnapshot { term: 1, snapshot: snapshot.into() });
    let (plan, leader) = (cluster.plan(), Address::server(1));
    let (node, made) = deploy::nodes(&Raft, &plan.options).unwrap().pop().unwrap();
    let mut local = Local::new(made);
    let stimulus = Stimulus::Message { from: leader, message: &Payload::new(request).unwrap() };
    local.handle_unsaved(node, stimulus).unwrap();
    let durable = local.durable.map(|durable| durable.bytes().to_vec());
    for node in plan.nodes.keys() {
        let header = Header {
            lab: plan.lab.clone(),
            options: plan.options.clone(),
            node: *node,
            program: plan.program,
            start: 1,
            saved: 0,
            durable: durable.clone(),
        };
        LogWriter::create(&cluster.run().join(node.to_string()), &header).unwrap();
    }
}

/// Prints the processor time of the servers for a write, with recording and without, in turns.
fn recording(pairs: usize) {
    let [mut with, mut without] = [true, false].map(|record| {
        let arena = Arena::create(5_000);
        let mut plan = arena.cluster.plan().clone();
        plan.record = record;
        plan.save(arena.cluster.run()).unwrap();
        arena.start()
    });
    let per_write = |arena: &mut Arena| {
        let before = processor_time(&mut arena.cluster);
        let writes = arena.write(16, |clients| clients.response_count() >= 3_000).response_count();
        (processor_time(&mut arena.cluster) - before).as_secs_f64() * 1e6 / writes as f64
    };
    let mut times: Vec<(f64, f64)> = (0..=pairs)
        .map(|pair| {
            // Either is first in every other pair.
            let first = if pair % 2 == 0 { per_write(&mut with) } else { 0.0 };
            let off = per_write(&mut without);
            (if pair % 2 == 0 { first } else { per_write(&mut with) }, off)
        })
        .skip(1)
        .collect();
    let median = |numbers: &mut dyn Iterator<Item = f64>| {
        let mut numbers: Vec<f64> = numbers.collect();
        numbers.sort_by(f64::total_cmp);
        numbers[numbers.len() / 2]
    };
    let ratio = median(&mut times.iter().map(|(on, off)| on / off));
    let (on, off) =
        (median(&mut times.iter().map(|(on, _)| *on)), median(&mut times.iter().map(|(_, off)| *off)));
    times.sort_by(|a, b| (a.0 / a.1).total_cmp(&(b.0 / b.1)));
    println!(
        "recording: {on:.0} µs of processor time for a write, and {off:.0} µs without; {:+.1} % (median of {pairs} pairs; \
         asked: at most 5 %)",
        (ratio - 1.0) * 100.0
    );
}

/// The processor time that all servers have used.
fn processor_time(cluster: &mut Cluster) -> Duration {
    let nodes = server_addresses(SERVERS);
    let processes = nodes.iter().filter_map(|node| cluster.process(*node));
    let threads = processes.flat_map(|process| fs::read_dir(format!("/proc/{process}/task")).unwrap());
    threads.map(|thread| processor_time_of(&thread.unwrap().path())).sum()
}

/// The processor time of a thread.
fn processor_time_of(thread: &Path) -> Duration {
    // The first number, in nanoseconds. A thread may have ended.
    let text = fs::read_to_string(thread.join("schedstat")).unwrap_or_default();
    Duration::from_nanos(text.split(' ').next().and_then(|time| time.parse().ok()).unwrap_or_default())
}

/// Prints the number of events that happen again for a second of CPU time, if only a sample of them is checked.
fn replays(writes: usize) {
    let mut arena = Arena::create(5_000).start();
    drop(arena.write(16, |clients| clients.response_count() >= writes));
    arena.cluster.stop();
    let run: &Path = arena.cluster.run();
    let scenario = Raft.scenario(&arena.cluster.plan().options).unwrap();
    let sampling = replay::Settings { max_time: Duration::ZERO, ..replay::Settings::default() };
    let mut rates: Vec<f64> = (0..5)
        .map(|_| {
            let own = Path::new("/proc/thread-self");
            let before = processor_time_of(own);
            let replayed = replay::replay(run, &Raft, &scenario, &sampling).unwrap();
            assert!(replayed.finding.is_none(), "{:?}", replayed.finding);
            replayed.events as f64 / (processor_time_of(own) - before).as_secs_f64()
        })
        .collect();
    rates.sort_by(f64::total_cmp);
    println!(
        "replay: {:.0} events for a second of processor time (median of 5; asked: at least 50,000)",
        rates[2]
    );
}

/// Prints the latency of one client's reads with a round trip between the servers and with a lease, in turns.
fn reads(turns: usize) {
    let [confirmed, leased] = ["read-index", "lease"].map(|reads| Arena::with_reads(reads, 5_000).start());
    let mut latencies = [Vec::new(), Vec::new()];
    for _ in 0..turns {
        latencies[0].extend(read_latencies(&confirmed, &Handout));
        latencies[1].extend(read_latencies(&leased, &Leased));
    }
    let [confirmed, leased] = latencies.map(|mut latencies| {
        latencies.sort();
        (latencies[latencies.len() / 2], latencies[latencies.len() * 99 / 100])
    });
    println!(
        "reads, median and 99th percentile: {confirmed:.0?} with --read-index, {leased:.0?} with --lease; ratio of the medians {:.2}",
        leased.0.div_duration_f64(confirmed.0)
    );
}

fn read_latencies(arena: &Arena, design: &impl Design) -> Vec<Duration> {
    let workload = Workload::parse(KvParser, ["GET:k"]).unwrap().repeated(500);
    let worker = ClientWorker::new(design.client(&server_addresses(SERVERS)), workload);
    let mut clients = arena.cluster.clients(vec![Box::new(worker)]).unwrap();
    clients.run_until(Clients::are_done).unwrap();
    // The first read waits for the connections.
    let operations = clients.operations().list().iter().skip(1);
    operations.filter_map(|read| Some(read.returned_at()? - read.invoked_at)).collect()
}
