//! Accepts the connections of clients, as many as leave enough file descriptors for the disk and the peers.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use deploy::Plan;
use rustix::net::sockopt;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;
use tokio::time::{sleep, timeout};

/// The descriptors that clients cannot have in a cluster of three, as in etcd; and those for each further node.
const RESERVED: u64 = 150;
const PER_NODE: u64 = 25;

/// The idle time after which TCP probes a client, as in etcd.
const KEEP_ALIVE: Duration = Duration::from_secs(30);

/// The time that a connection has for its first request while others wait for its place.
const GRACE: Duration = Duration::from_secs(1);

/// The time between two attempts to make room.
const ROUND: Duration = Duration::from_millis(100);

/// Raises the limit of open files as far as allowed, and returns the number of connections that clients may have.
pub(crate) fn limit(plan: &Plan) -> usize {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let _keeps_its_limit = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX).min(1 << 20);
    // With TLS, each connection of a peer also has a socket pair and an event loop.
    let factor = if plan.peer_certificates.is_some() { 3 } else { 1 };
    let reserved = factor * (RESERVED + PER_NODE * plan.active().len().saturating_sub(3) as u64);
    if files <= reserved {
        tracing::warn!(
            "{files} open files are too few, since disk and peers may need {reserved}; raise `ulimit -n`"
        );
    }
    usize::try_from(files.saturating_sub(reserved).max(files / 16)).expect("it is at most 2^20")
}

/// A connection that may not have sent a request yet.
struct Newcomer {
    since: Instant,
    used: Arc<AtomicBool>,
    task: AbortHandle,
}

impl Newcomer {
    fn is_unused(&self) -> bool {
        !self.used.load(Ordering::Relaxed) && !self.task.is_finished()
    }
}

/// Serves at most `limit` connections at a time. A further one replaces the oldest that has never sent a request, or waits. `serve` sets
/// its flag at the first request.
pub(crate) async fn accept<F>(
    listener: std::net::TcpListener,
    limit: usize,
    serve: impl Fn(TcpStream, Arc<AtomicBool>) -> F,
) -> io::Result<()>
where
    F: Future<Output = io::Result<()>> + Send + 'static,
{
    let (listener, places) = (TcpListener::from_std(listener)?, Arc::new(Semaphore::new(limit)));
    let mut newcomers: VecDeque<Newcomer> = VecDeque::new();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!("cannot accept a client: {error}");
                sleep(ROUND).await;
                continue;
            }
        };
        let place = loop {
            if places.available_permits() == 0 {
                tracing::warn!("clients have all {limit} connections; raise `ulimit -n`");
                newcomers.retain(Newcomer::is_unused);
                if let Some(oldest) = newcomers.pop_front_if(|oldest| oldest.since.elapsed() > GRACE) {
                    oldest.task.abort();
                }
            }
            if let Ok(place) = timeout(ROUND, Arc::clone(&places).acquire_owned()).await {
                break place;
            }
        };
        if configure(&stream).is_err() {
            // The client has left.
            continue;
        }
        let used = Arc::<AtomicBool>::default();
        let served = serve(stream, Arc::clone(&used));
        let task = tokio::spawn(async move {
            let _place = place;
            served.await
        });
        if newcomers.len() > 2 * (limit - places.available_permits()) {
            newcomers.retain(Newcomer::is_unused);
        }
        newcomers.push_back(Newcomer { since: Instant::now(), used, task: task.abort_handle() });
    }
}

fn configure(stream: &TcpStream) -> io::Result<()> {
    sockopt::set_socket_keepalive(stream, true)?;
    sockopt::set_tcp_keepidle(stream, KEEP_ALIVE)?;
    sockopt::set_tcp_keepintvl(stream, KEEP_ALIVE)?;
    stream.set_nodelay(true)
}
