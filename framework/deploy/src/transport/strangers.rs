//! Bounds the connections to the peer port that have not authenticated yet, or only ask a question, so that they cannot use up a
//! node's file descriptors.

use std::collections::BTreeMap;
use std::io;
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const STRANGERS_MAX: usize = 16;

/// The time for a handshake, after which a connection has to make room for a newer one.
const GRACE: Duration = Duration::from_millis(200);

/// The connections in their handshake, by number.
#[derive(Debug, Default)]
pub(super) struct Strangers {
    waiting: Mutex<BTreeMap<u64, (Instant, TcpStream)>>,
    left: Condvar,
}

/// The place of one connection among the [`Strangers`].
pub(super) struct Stranger(Arc<Strangers>, u64);

impl Strangers {
    fn waiting(&self) -> MutexGuard<'_, BTreeMap<u64, (Instant, TcpStream)>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until there is room for a connection, and closes the oldest ones to make it.
    pub(super) fn admit(self: &Arc<Self>, number: u64, stream: &TcpStream) -> io::Result<Stranger> {
        let mut waiting = self.waiting();
        while waiting.len() >= STRANGERS_MAX {
            if let Some((_, oldest)) = waiting.values().next().filter(|(since, _)| since.elapsed() > GRACE) {
                let _closed_already = oldest.shutdown(Shutdown::Both);
            }
            waiting = self.left.wait_timeout(waiting, GRACE / 4).unwrap_or_else(PoisonError::into_inner).0;
        }
        waiting.insert(number, (Instant::now(), stream.try_clone()?));
        Ok(Stranger(Arc::clone(self), number))
    }
}

impl Drop for Stranger {
    fn drop(&mut self) {
        self.0.waiting().remove(&self.1);
        self.0.left.notify_one();
    }
}
