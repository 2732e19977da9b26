//! The experiment with elections: the leader is killed again and again, and the others find a new one, as processes and in virtual time.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use etcd::EtcdServer;
use etcd_api::{Client, PutRequest, rpc};
use etcd_raft::{Inspect, RaftServer};
use framework::Address;
use framework::testing::{LabOptions, Outcome, Predicate};
use host::shell::Console;
use runner::{FailureKind, Run};
use tokio::time::sleep;

use crate::experiments::{self, simulated};
use crate::group::{Group, GroupError};
use crate::leader;
use crate::setup::{Failure, runtime};
use crate::table::{Column, Row, Table};

/// The times that servers wait for their leader, in milliseconds.
const TIMEOUTS: [&str; 4] = ["0-5", "12-25", "150-300", "300-500"];

/// The servers of a group.
const SERVERS: u16 = 3;

/// The leaders that are killed in virtual time.
const VIRTUAL: usize = 50;

/// The time after which a group counts as one without a leader.
const PATIENCE: Duration = Duration::from_secs(5);

/// The time that a server has to answer.
const ANSWER: Duration = Duration::from_millis(300);

/// Kills leaders for some time with each of the timeouts.
pub(crate) fn table(
    program: &Path,
    disk: &Path,
    time: Duration,
    console: &mut Console<'_>,
) -> Result<Table, Failure> {
    let column = |name, panel, decimals| Column { name, panel, decimals };
    let (half, longest) = ("Half of the elections took at most ms", "The longest election in ms");
    let columns = vec![
        column("elections", "", 0),
        column("p50 ms", half, 0),
        column("predicted", half, 0),
        column("max ms", longest, 0),
        column("predicted", longest, 0),
    ];
    let mut table = Table { title: "timeout in ms", columns, rows: Vec::new() };
    for timeout in TIMEOUTS {
        console.print(&[format!("election timeout {timeout} ms …")])?;
        let (measured, predicted) = (measured(program, disk, timeout, time)?, predicted(timeout)?);
        let count = u32::try_from(measured.len()).map_or(f64::INFINITY, f64::from);
        let values = [half_and_all(measured), half_and_all(predicted)];
        let values = vec![Some(count), values[0].0, values[1].0, values[0].1, values[1].1];
        let longest = timeout.split('-').filter_map(|ms| ms.parse().ok()).fold(0.0, f64::max);
        table.rows.push(Row { name: timeout.to_owned(), at: longest, values });
    }
    Ok(table)
}

/// The times that half and all of some elections did not exceed, in milliseconds.
fn half_and_all(mut times: Vec<Duration>) -> (Option<f64>, Option<f64>) {
    times.sort_unstable();
    let ms = |time: &Duration| time.as_secs_f64() * 1e3;
    (times.get(times.len() / 2).map(ms), times.last().map(ms))
}

/// The times from the death of a leader until another one has accepted a write; none if no leader lasts so long.
fn measured(program: &Path, disk: &Path, timeout: &str, time: Duration) -> Result<Vec<Duration>, Failure> {
    let mut group = match Group::of_lab(program, disk, SERVERS, &[&format!("--election-timeout={timeout}")]) {
        Err(GroupError::NotReady(_)) => return Ok(Vec::new()),
        group => group?,
    };
    let wrong = |status: tonic::Status| Failure::Servers(status.message().to_owned());
    let (runtime, endpoints) = (runtime()?, group.endpoints().to_vec());
    let client = runtime.block_on(async { leader::client(&endpoints, ANSWER) }).map_err(wrong)?;
    let (begun, mut times) = (Instant::now(), Vec::new());
    while begun.elapsed() < time
        && let Some((leader, _)) = runtime.block_on(accepted_write(&client))
    {
        group.kill(leader);
        let Some((_, time)) = runtime.block_on(accepted_write(&client)) else { break };
        times.push(time);
        group.restart(leader)?;
        if let Err(GroupError::NotReady(_)) = group.wait_for_leader() {
            break;
        }
    }
    Ok(times)
}

/// Returns the first server that leads and accepts a write, and the time until then.
async fn accepted_write(client: &Client) -> Option<(usize, Duration)> {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        if let Some(leader) = client.find_leader().await {
            let put = PutRequest { key: b"leader".to_vec(), ..PutRequest::default() };
            if client.call_at(leader, rpc::PUT, put).await.is_ok() {
                return Some((leader, begun.elapsed()));
            }
        }
        sleep(Duration::from_millis(1)).await;
    }
    None
}

/// The same times in virtual time.
fn predicted(timeout: &str) -> Result<Vec<Duration>, Failure> {
    let own = BTreeMap::from([("election-timeout".to_owned(), timeout.to_owned())]);
    let options = LabOptions { servers: Some(SERVERS), clients: Some(0), own, ..LabOptions::default() };
    let mut run = simulated(options)?;
    let mut times = Vec::new();
    while times.len() < VIRTUAL && wait_for_leader(&mut run)? {
        let Some(leader) = experiments::World::leader(&mut run) else { break };
        let (leader, begun) = (Address::server(leader), run.now());
        run.crash(leader)?;
        if !wait_for_leader(&mut run)? {
            break;
        }
        times.push(run.now() - begun);
        run.restart(leader)?;
        // The server that was down gets to know the leader.
        run.run_for(Duration::from_secs(1))?;
    }
    Ok(times)
}

/// Lets time pass until a leader has committed an entry of its term. Returns whether there was one in time.
fn wait_for_leader(run: &mut Run) -> Result<bool, Failure> {
    let leads = Predicate::new("a leader can accept a write", |view| {
        let mut servers = view.nodes::<EtcdServer<RaftServer>>();
        let is_ready = |server: &EtcdServer<RaftServer>| {
            let newest = server.entry(server.commit_index()).map(|entry| entry.term);
            server.is_leader() && newest == Some(server.current_term())
        };
        if servers.any(|(_, server)| is_ready(server)) {
            Outcome::holds()
        } else {
            Outcome::fails("none leads")
        }
    });
    match run.wait_for(&leads, PATIENCE) {
        Ok(_) => Ok(true),
        Err(failure) if matches!(failure.kind(), FailureKind::TimeUp { .. }) => Ok(false),
        Err(failure) => Err(failure.into()),
    }
}
