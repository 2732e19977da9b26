//! The work of clients, and the measurement of the servers' answers.

use std::collections::BTreeMap;
use std::future;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use etcd_api::{Client, OpRequest, PutRequest, RangeRequest, RequestOp, TxnRequest, rpc};
use hdrhistogram::Histogram;
use serde::Serialize;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, sleep_until};
use tonic::Status;

use crate::leader::{self, Servers};
use crate::report::{Latency, Report, Second};
use crate::setup::Failure;

/// The time that a request waits for its response before it is sent again.
const PATIENCE: Duration = Duration::from_secs(2);

/// The time without any response after which a run with errors has failed, even if the servers recover.
const OUTAGE: Duration = Duration::from_secs(10);

/// The keys that one transaction writes when the store is filled; etcd permits 128.
const FILL: u64 = 100;

/// The work of the clients.
#[derive(Clone, Debug, PartialEq, Serialize, clap::Args)]
pub struct Load {
    /// Number of clients, each with its own connection and one request at a time
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub clients: u32,
    /// Share of the requests that read a key; the others write one
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(..=100))]
    pub reads: u8,
    /// Use serializable reads, which may be stale, instead of linearizable ones
    #[arg(long)]
    pub serializable: bool,
    /// Number of keys; each request takes one at random
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..))]
    pub keys: u64,
    /// Write every key once before the measurement; a load with reads does so anyway
    #[arg(long)]
    pub fill: bool,
    /// Bytes of a key, at least as many as its number has digits
    #[arg(long, value_name = "BYTES", default_value_t = 8, value_parser = clap::value_parser!(u32).range(1..=65_536))]
    pub key_size: u32,
    /// Bytes of a value
    #[arg(long, value_name = "BYTES", default_value_t = 256, value_parser = clap::value_parser!(u32).range(..=1_000_000))]
    pub value_size: u32,
    /// Requests per second of an open loop, with latencies from each request's scheduled time; without it, clients run in a closed loop
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub rate: Option<u32>,
    /// Duration in seconds
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    pub seconds: u32,
}

impl Default for Load {
    fn default() -> Self {
        Self {
            clients: 8,
            reads: 0,
            serializable: false,
            keys: 1000,
            fill: false,
            key_size: 8,
            value_size: 256,
            rate: None,
            seconds: 10,
        }
    }
}

impl Load {
    fn key(&self, number: u64) -> Vec<u8> {
        format!("{number:0width$}", width = self.key_size as usize).into_bytes()
    }

    /// A value that differs from request to request.
    fn value(&self, request: u64) -> Vec<u8> {
        let text = format!("{request:016x}").into_bytes();
        text.into_iter().cycle().take(self.value_size as usize).collect()
    }

    fn put(&self, key: u64, request: u64) -> PutRequest {
        PutRequest { key: self.key(key), value: self.value(request), ..PutRequest::default() }
    }

    /// Writes every key once, some in a transaction and several transactions at a time.
    async fn fill(&self, endpoints: &[String]) -> Result<(), Status> {
        let client = leader::client(endpoints, 4 * PATIENCE)?;
        client.find_leader().await;
        let mut tasks = JoinSet::new();
        for first in (0..self.keys).step_by(usize::try_from(FILL).unwrap_or(1)) {
            let puts = (first..self.keys.min(first + FILL)).map(|key| self.put(key, key));
            let success = puts.map(|put| RequestOp { request: Some(OpRequest::Put(put)) }).collect();
            let (client, txn) = (client.clone(), TxnRequest { success, ..TxnRequest::default() });
            tasks.spawn(async move {
                // It writes the same when it is repeated.
                let mut answer = client.call(rpc::TXN, txn.clone()).await;
                for _ in 0..10 {
                    if answer.is_ok() {
                        break;
                    }
                    sleep(PATIENCE / 10).await;
                    answer = client.call(rpc::TXN, txn.clone()).await;
                }
                answer.map(drop)
            });
            if tasks.len() >= 16
                && let Some(done) = tasks.join_next().await
            {
                done.map_err(|error| Status::internal(error.to_string()))??;
            }
        }
        while let Some(done) = tasks.join_next().await {
            done.map_err(|error| Status::internal(error.to_string()))??;
        }
        Ok(())
    }
}

/// The moments of a measurement, and what was seen so far.
struct Measurement {
    load: Load,
    begun: Instant,
    end: Instant,
    /// The number of requests that were begun.
    next: AtomicU64,
    seen: Mutex<Seen>,
}

/// The answers and failures so far.
struct Seen {
    /// In microseconds; index 0 for reads, 1 for writes.
    all: [Histogram<u64>; 2],
    /// Those of the current second.
    current: Histogram<u64>,
    errors: BTreeMap<String, u64>,
    current_errors: u64,
    last: Instant,
    gap: Duration,
}

/// A histogram for latencies of up to an hour, in microseconds.
fn histogram() -> Histogram<u64> {
    Histogram::new_with_bounds(1, 3_600_000_000, 3).expect("three digits are possible")
}

impl Measurement {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an answer to a request that was due at `due`.
    fn answered(&self, is_write: bool, due: Instant) {
        let now = Instant::now();
        let mut seen = self.seen();
        let micros = u64::try_from((now - due).as_micros()).unwrap_or(u64::MAX);
        seen.all[usize::from(is_write)].saturating_record(micros);
        seen.current.saturating_record(micros);
        seen.gap = seen.gap.max(now - seen.last);
        seen.last = now;
    }

    fn failed(&self, status: &Status) {
        let mut seen = self.seen();
        seen.current_errors += 1;
        *seen.errors.entry(format!("{:?}: {}", status.code(), status.message())).or_default() += 1;
    }

    /// The next request: its number, and when it is due; `None` at the end.
    fn next(&self) -> Option<(u64, Instant)> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let due = match self.load.rate {
            #[expect(clippy::cast_precision_loss, reason = "a fraction of a microsecond does not matter")]
            Some(rate) => self.begun + Duration::from_secs_f64(number as f64 / f64::from(rate)),
            None => Instant::now(),
        };
        (due < self.end).then_some((number, due))
    }

    /// Sends one request after the other until the end. A request is repeated until it is answered, at the leader if there is one:
    /// its latency has all that. Returns the error of a request that was still failing after the end.
    async fn work(&self, mut client: Client, mut servers: watch::Receiver<Servers>) -> Result<(), Status> {
        let mut server = servers.borrow_and_update().leader.unwrap_or(0);
        while let Some((number, due)) = self.next() {
            // Any sleep lasts a millisecond at least, which is longer than many requests.
            if due > Instant::now() {
                sleep_until(due.into()).await;
            }
            let chance = mixed(number);
            let key = (chance >> 8) % self.load.keys;
            let is_write = chance % 100 >= u64::from(self.load.reads);
            loop {
                if server >= client.endpoints().count() {
                    leader::update(&mut client, &servers.borrow(), PATIENCE);
                }
                let request = async {
                    if is_write {
                        client.call_at(server, rpc::PUT, self.load.put(key, number)).await.map(drop)
                    } else {
                        let serializable = self.load.serializable;
                        let range =
                            RangeRequest { key: self.load.key(key), serializable, ..Default::default() };
                        client.call_at(server, rpc::RANGE, range).await.map(drop)
                    }
                };
                let answer = tokio::select! {
                    answer = request => answer,
                    () = changed(&mut servers, server) => {
                        server = servers.borrow_and_update().leader.unwrap_or(server);
                        continue;
                    }
                };
                match answer {
                    Ok(()) => {
                        self.answered(is_write, due);
                        break;
                    }
                    Err(status) => {
                        self.failed(&status);
                        if Instant::now() > self.end + PATIENCE {
                            return Err(status);
                        }
                        // Others know the next leader, or become it.
                        server = (server + 1) % servers.borrow().endpoints.len();
                        sleep(Duration::from_millis(2)).await;
                    }
                }
            }
        }
        Ok(())
    }
}

/// Waits for another leader than the server that is asked.
async fn changed(servers: &mut watch::Receiver<Servers>, server: usize) {
    while servers.changed().await.is_ok() {
        if servers.borrow().leader.is_some_and(|leader| leader != server) {
            return;
        }
    }
    future::pending().await
}

/// A number without any order, made from one with an order: the finalizer of `SplitMix64`.
fn mixed(number: u64) -> u64 {
    let number = (number.wrapping_add(1)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

/// Puts a load on servers, calls `each` after every second, and reports the whole.
///
/// # Errors
///
/// When no server answers, or none has a leader.
pub(crate) async fn measure(
    endpoints: &[String],
    load: &Load,
    each: impl FnMut(&Second),
) -> Result<Report, Status> {
    Ok(run(endpoints, load, drop, each).await?.report)
}

/// A report, and the errors of the requests that were given up at the end.
pub(crate) struct Measured {
    pub(crate) report: Report,
    abandoned: Vec<Status>,
}

impl Measured {
    /// Fails if requests kept failing: beyond the end, or for an [`OUTAGE`].
    pub(crate) fn check(&self) -> Result<(), Failure> {
        let gap = self.report.longest_gap_ms / 1e3;
        let problem = match self.abandoned.first() {
            Some(status) => format!("{} were never answered ({})", self.abandoned.len(), status.message()),
            None if gap > OUTAGE.as_secs_f64() && !self.report.errors.is_empty() => {
                format!("none was answered for {gap:.0} s")
            }
            None => return Ok(()),
        };
        Err(Failure::Servers(format!("requests kept failing: {problem}")))
    }
}

/// As [`measure`]. `begin` gets the time at which the load begins.
pub(crate) async fn run(
    endpoints: &[String],
    load: &Load,
    begin: impl FnOnce(Instant),
    mut each: impl FnMut(&Second),
) -> Result<Measured, Status> {
    let (servers, _following) = leader::follow(endpoints).await?;
    if load.fill || load.reads > 0 {
        load.fill(endpoints).await?;
    }
    let begun = Instant::now();
    begin(begun);
    let seen = Seen {
        all: [histogram(), histogram()],
        current: histogram(),
        errors: BTreeMap::new(),
        current_errors: 0,
        last: begun,
        gap: Duration::ZERO,
    };
    let measurement = Arc::new(Measurement {
        load: load.clone(),
        begun,
        end: begun + Duration::from_secs(load.seconds.into()),
        next: AtomicU64::new(0),
        seen: Mutex::new(seen),
    });
    let mut clients = JoinSet::new();
    for _ in 0..load.clients {
        let client = leader::client(endpoints, PATIENCE)?;
        let (measurement, servers) = (Arc::clone(&measurement), servers.clone());
        clients.spawn(async move { measurement.work(client, servers).await });
    }
    let mut seconds = Vec::new();
    let first = servers.borrow().leader;
    let (mut last, mut changes) = (first, 0);
    for second in 1..=load.seconds {
        sleep_until((begun + Duration::from_secs(second.into())).into()).await;
        let now = servers.borrow().leader;
        changes += u32::from(now.is_some() && now != last);
        last = now.or(last);
        let mut seen = measurement.seen();
        let latency = Latency::of(&seen.current, 1.0);
        seen.current.reset();
        let errors = std::mem::take(&mut seen.current_errors);
        drop(seen);
        let leader = now.map(|server| servers.borrow().endpoints[server].clone());
        let second = Second { second, latency, errors, leader };
        each(&second);
        seconds.push(second);
    }
    let abandoned = clients.join_all().await.into_iter().filter_map(Result::err).collect();
    let length = begun.elapsed().as_secs_f64();
    let seen = measurement.seen();
    let mut all = seen.all[0].clone();
    all.add(&seen.all[1]).expect("both have the same digits, and grow");
    let report = Report {
        endpoints: servers.borrow().endpoints.clone(),
        load: load.clone(),
        seconds,
        all: Latency::of(&all, length),
        reads: Latency::of(&seen.all[0], length),
        writes: Latency::of(&seen.all[1], length),
        errors: seen.errors.clone(),
        leader_changes: changes,
        // The time after the last response counts, too.
        longest_gap_ms: seen.gap.max(measurement.end.saturating_duration_since(seen.last)).as_secs_f64()
            * 1e3,
    };
    Ok(Measured { report, abandoned })
}
