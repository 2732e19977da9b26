//! Finds out whether the group has a leader, and whether this server's store has caught up with it.
//!
//! A Raft of the lab does not say which leader it follows, so gateways ask each other.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use deploy::Entrance;
use etcd_api::ApiError;
use etcd_store::{Caller, KvCommand, Query};
use framework::Address;
use framework::testing::{decode, encode};
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, watch};
use tokio::time::{sleep, timeout};
use tonic::Status;

use super::group::{Group, PATIENCE};
use super::view::{LeaseClock, Standing, View};

/// The time between two probes of the leader.
const PROBE: Duration = Duration::from_millis(500);

/// The time without a leader after which an election is overdue: this many of the longest election timeout, and at least this long.
const ELECTION_TIMEOUTS: u32 = 10;
const ELECTION_MIN: Duration = Duration::from_secs(3);

/// The lag behind a reachable leader at which a store no longer counts as current.
const LAG: Duration = Duration::from_secs(5);

/// The number of questions about leases at a time. Each takes a connection to the leader's peer port.
const LEASE_QUESTIONS: usize = 2;

/// A gateway's answer to another.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Report {
    server: Address,
    leads: bool,
    term: u64,
    commit_index: u64,
    /// The time left of the lease whose id and TTL were the question, if there was one.
    lease: Option<Duration>,
}

#[derive(Clone, Copy)]
struct Known {
    leader: Option<Report>,
    /// The last time that a leader answered or was first missed, its term, and the number of such terms.
    seen: Instant,
    term: u64,
    changes: u64,
    is_current: bool,
}

#[derive(Clone)]
struct Reporter {
    own: Address,
    views: watch::Receiver<View>,
    clock: Arc<Mutex<LeaseClock>>,
}

impl Reporter {
    fn report(&self, lease: Option<(i64, i64)>) -> Report {
        let lease =
            lease.map(|(id, ttl)| self.clock.lock().unwrap_or_else(PoisonError::into_inner).left(id, ttl));
        let view = self.views.borrow();
        Report {
            server: self.own,
            leads: view.leads,
            term: view.term,
            commit_index: view.commit_index,
            lease,
        }
    }
}

/// A server's contact with its group.
pub(crate) struct Presence {
    pub(crate) group: Group,
    here: Reporter,
    /// Whether the store is incomplete until it has a backup.
    is_restored: bool,
    /// The time without a leader after which an election is overdue.
    election: Duration,
    known: watch::Sender<Known>,
    /// The start of the last probe. Callers that waited for it share its result.
    probed: tokio::sync::Mutex<Instant>,
    lease_questions: Semaphore,
}

impl Presence {
    pub(crate) fn connect(
        entrance: Entrance,
        views: watch::Receiver<View>,
        clock: Arc<Mutex<LeaseClock>>,
    ) -> Self {
        let here = Reporter { own: entrance.node, views: views.clone(), clock };
        let reporter = here.clone();
        entrance.respond(move |question| {
            encode(&reporter.report(decode(question).ok().flatten())).unwrap_or_default()
        });
        let (is_restored, now) = (entrance.plan.restored, Instant::now());
        let timeout =
            etcd::election_timeout(&entrance.plan.options).expect("the node was built from these options");
        let known =
            watch::Sender::new(Known { leader: None, seen: now, term: 0, changes: 0, is_current: false });
        Self {
            group: Group::connect(entrance, views),
            here,
            is_restored,
            election: ELECTION_MIN.max(timeout.end().saturating_mul(ELECTION_TIMEOUTS)),
            known,
            probed: now.into(),
            lease_questions: Semaphore::new(LEASE_QUESTIONS),
        }
    }

    /// Returns whether the store has had all committed entries at some time since the start, and is not known to lag.
    pub(crate) fn is_current(&self) -> bool {
        self.known.borrow().is_current
    }

    /// Waits until the store is current, at most for a time.
    pub(crate) async fn wait(&self, time: Duration) {
        let _is_late =
            timeout(time, self.known.subscribe().wait_for(|known| known.is_current)).await.is_err();
    }

    /// Returns the time for which there has been no leader.
    pub(crate) fn leaderless(&self) -> Duration {
        let known = self.known.borrow();
        if known.leader.is_some() { Duration::ZERO } else { known.seen.elapsed() }
    }

    pub(crate) fn is_election_overdue(&self) -> bool {
        self.leaderless() > self.election
    }

    /// Returns whether there is a leader before the election is overdue.
    pub(crate) async fn wait_for_leader(&self) -> bool {
        let mut has_leader = self.leader().await.is_some();
        while !has_leader && !self.is_election_overdue() {
            sleep(PROBE / 10).await;
            has_leader = self.known.borrow().leader.is_some();
        }
        has_leader
    }

    pub(crate) fn leader_changes(&self) -> u64 {
        self.known.borrow().changes
    }

    /// Returns the leader, without a probe if the last one found that of this term.
    pub(crate) async fn leader(&self) -> Option<Address> {
        let (own, known) = (self.here.report(None), self.known.borrow().leader);
        match known {
            Some(leader) if leader.term >= own.term && own.leads == (leader.server == own.server) => {
                Some(leader.server)
            }
            _ => self.leader_now().await,
        }
    }

    /// Returns the leader, if it answers now.
    pub(crate) async fn leader_now(&self) -> Option<Address> {
        self.probe().await.map(|leader| leader.server)
    }

    async fn probe(&self) -> Option<Report> {
        let asked = Instant::now();
        let mut probed = self.probed.lock().await;
        if *probed <= asked {
            let begun = Instant::now();
            let leader = self.ask_leader(None).await;
            *probed = begun;
            self.known.send_modify(|known| {
                let name = |leader: Option<Report>| leader.map(|leader| (leader.server, leader.term));
                match name(leader) {
                    same if same == name(known.leader) => {}
                    Some((server, term)) => tracing::info!("{server} is the leader of term {term}"),
                    None => tracing::warn!("no leader answers"),
                }
                if std::mem::replace(&mut known.leader, leader).is_some() {
                    known.seen = Instant::now();
                }
                if let Some(leader) = leader {
                    known.changes += u64::from(leader.term != known.term);
                    (known.seen, known.term) = (Instant::now(), leader.term);
                }
            });
        }
        self.known.borrow().leader
    }

    async fn ask_leader(&self, lease: Option<(i64, i64)>) -> Option<Report> {
        let own = self.here.report(lease);
        if own.leads {
            return Some(own);
        }
        // The term of a removed server says nothing about the group's.
        let term = if self.standing() == Standing::Outsider { 0 } else { own.term };
        let last =
            self.known.borrow().leader.filter(|leader| leader.term >= term).map(|leader| leader.server);
        let others = self.group.servers.iter().copied().filter(|server| *server != own.server);
        let (likely, rest): (Vec<_>, Vec<_>) = others.partition(|server| Some(*server) == last);
        for servers in [likely, rest] {
            let mut answers = self.group.question(&servers, &encode(&lease).ok()?);
            while let Some(answer) = answers.join_next().await {
                let report = answer.ok().flatten().and_then(|bytes| decode::<Report>(&bytes).ok());
                if report.is_some_and(|report| report.leads && report.term >= term) {
                    return report;
                }
            }
        }
        None
    }

    /// Returns the time that the leader, which alone counts it, still gives a lease.
    pub(crate) async fn lease_left(&self, id: i64, ttl: i64) -> Result<Duration, Status> {
        let _turn = self.lease_questions.acquire().await;
        Ok(self
            .ask_leader(Some((id, ttl)))
            .await
            .and_then(|leader| leader.lease)
            .ok_or(ApiError::LEADER_CHANGED)?)
    }

    /// Returns whether a majority of these servers answers, and gets the leader's log.
    pub(crate) async fn has_quorum(&self, voters: &BTreeSet<Address>) -> bool {
        let (begun, voters) = (Instant::now(), Vec::from_iter(voters.iter().copied()));
        let Some(leader) = self.probe().await else { return false };
        loop {
            let answers = self.group.question(&voters, &[]).join_all().await;
            let reports: Vec<Report> = answers.into_iter().filter_map(|bytes| decode(&bytes?).ok()).collect();
            let level = reports.iter().filter(|report| report.commit_index >= leader.commit_index).count();
            // Followers learn the commit index with the next heartbeat.
            if 2 * level > voters.len() || 2 * reports.len() <= voters.len() || begun.elapsed() > 4 * PROBE {
                return 2 * level > voters.len();
            }
            sleep(PROBE / 10).await;
        }
    }

    /// Waits until this server has applied everything that was committed before the call.
    pub(crate) async fn sync(&self) -> Result<(), Status> {
        let synced = async {
            loop {
                // A leader's commit index is complete only once it has answered a read in its term.
                let before = self.known.borrow().leader.map(|leader| leader.term);
                self.group.execute(KvCommand::Get { query: Query::Alarms, caller: Caller::Server }).await?;
                match self.probe().await {
                    Some(leader) if Some(leader.term) == before => {
                        let mut views = self.here.views.clone();
                        let applied = views.wait_for(|view| view.last_applied >= leader.commit_index).await;
                        return applied.map(drop).map_err(|_| Status::from(ApiError::STOPPED));
                    }
                    Some(_) => {}
                    None => sleep(PROBE / 10).await,
                }
            }
        };
        timeout(PATIENCE, synced).await.map_err(|_| ApiError::TIMEOUT)?
    }

    pub(crate) fn standing(&self) -> Standing {
        self.here.views.borrow().standing
    }

    /// Keeps all this up to date, as long as the process lives.
    pub(crate) async fn monitor(&self) {
        // A commit index of the leader that this server has not applied yet, and since when.
        let mut behind: Option<(u64, Instant)> = None;
        let mut views = self.here.views.clone();
        loop {
            let leader = self.probe().await;
            let View { last_applied, standing, term, .. } = *views.borrow();
            behind = leader.map(|leader| {
                behind
                    .filter(|(index, _)| *index > last_applied)
                    .unwrap_or((leader.commit_index, Instant::now()))
            });
            let is_partial = self.is_restored && views.borrow().store.restoring().is_some();
            let is_current = if standing == Standing::Outsider || is_partial {
                false
            } else if self.is_current() {
                behind.is_none_or(|(_, since)| since.elapsed() < LAG)
            } else {
                leader.is_some() && self.sync().await.is_ok()
            };
            self.known.send_modify(|known| known.is_current = is_current);
            if is_current {
                sleep(PROBE).await;
            } else {
                let news = views.wait_for(|view| {
                    (view.last_applied, view.standing, view.term) != (last_applied, standing, term)
                });
                let _is_quiet = timeout(if standing == Standing::Outsider { PROBE } else { PROBE / 5 }, news)
                    .await
                    .is_err();
            }
        }
    }
}
