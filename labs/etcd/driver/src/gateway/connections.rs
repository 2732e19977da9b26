//! Accepts the connections of clients, as many as leave enough file descriptors for the disk and the peers.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use rustix::net::sockopt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::AbortHandle;
use tokio::time::{sleep, timeout};

/// The idle time after which TCP probes a client, as in etcd.
const KEEP_ALIVE: Duration = Duration::from_secs(30);

/// The time that a connection has for its first request while others wait for its place.
const GRACE: Duration = Duration::from_secs(1);

/// The time between two attempts to make room.
const ROUND: Duration = Duration::from_millis(100);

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
