//! The network and the disk of a node: queues its outputs, and wakes the tasks that wait for inputs.

use std::collections::BTreeMap;
use std::fmt;
use std::panic::Location;
use std::sync::{Arc, Mutex, MutexGuard};

use crate::foreign::Packed;
use framework::Address;
use tokio::sync::oneshot;
use tokio::task::AbortHandle;

use crate::asynchronous::executor::lock;
use crate::asynchronous::service::Service;
use crate::asynchronous::wire::{RpcId, Wire};

/// The error of an RPC after an [`Event::Disconnect`](crate::asynchronous::Event::Disconnect). The request may still arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the connection to {0} broke")]
pub struct Disconnected(pub Address);

type Place = &'static Location<'static>;

pub(crate) enum Output<S: Service> {
    Send(Address, Wire<S::Request, S::Response>),
    Persist(S::Disk, Place),
    Pause(u32, Place),
    /// An output during a replay, which is not worth building. It still ends a skip.
    Discarded,
}

struct Pause<D> {
    waiter: oneshot::Sender<()>,
    /// The state that is persisted at its end, whether or not its task still waits.
    write: Option<D>,
    place: Place,
}

pub(crate) struct Port<S: Service> {
    pub(crate) outputs: Vec<Output<S>>,
    pub(crate) is_replay: bool,
    pub(crate) restarts: u32,
    /// The outstanding RPCs, and the number of all RPCs to each peer.
    pub(crate) rpcs: BTreeMap<(Address, RpcId), oneshot::Sender<S::Response>>,
    counts: BTreeMap<Address, u32>,
    /// The tasks that serve RPCs, with their callers.
    pub(crate) handlers: Vec<(Address, AbortHandle)>,
    pauses: BTreeMap<u32, Pause<S::Disk>>,
}

impl<S: Service> Port<S> {
    pub(crate) fn push(&mut self, output: impl FnOnce() -> Output<S>) {
        self.outputs.push(if self.is_replay { Output::Discarded } else { output() });
    }

    /// Ends a pause. Dropping the result wakes its task.
    pub(crate) fn resume(&mut self, id: u32) -> Option<oneshot::Sender<()>> {
        let Pause { waiter, write, place } = self.pauses.remove(&id)?;
        if let Some(disk) = write {
            self.push(|| Output::Persist(disk, place));
        }
        Some(waiter)
    }
}

/// A node's handle to the network and its disk. Outputs happen in the order of the calls, and a crash may fall between them.
pub struct Io<S: Service> {
    port: Arc<Mutex<Port<S>>>,
    seed: u32,
}

impl<S: Service> Io<S> {
    pub(crate) fn new(restarts: u32, seed: u32) -> Self {
        let (outputs, rpcs, counts, handlers, pauses) = Default::default();
        let port = Port { outputs, is_replay: false, restarts, rpcs, counts, handlers, pauses };
        Self { port: Arc::new(Mutex::new(port)), seed }
    }

    pub(crate) fn port(&self) -> MutexGuard<'_, Port<S>> {
        lock(&self.port)
    }

    /// Returns a test for outputs. It must not own the port, whose wakers own the runtime that keeps the test.
    pub(crate) fn has_output(&self) -> impl Fn() -> bool + Send + Sync + use<S> {
        let port = Arc::downgrade(&self.port);
        move || port.upgrade().is_some_and(|port| !lock(&port).outputs.is_empty())
    }

    /// Sends a request, and waits for the reply. If either is lost, it waits forever, so wrap it in `tokio::time::timeout`.
    ///
    /// # Errors
    ///
    /// When the model has an action that disconnects the peer, and it happens meanwhile.
    pub async fn rpc(&self, to: Address, request: S::Request) -> Result<S::Response, Disconnected> {
        let (sender, reply) = oneshot::channel();
        {
            let port = &mut *self.port();
            let count = port.counts.entry(to).or_default();
            *count += 1;
            let id = RpcId(port.restarts, *count);
            port.rpcs.retain(|_, sender| !sender.is_closed());
            port.rpcs.insert((to, id), sender);
            port.push(|| Output::Send(to, Wire::Request(id, Packed::new(&request))));
        }
        reply.await.map_err(|_| Disconnected(to))
    }

    /// Sends a one-way message. A response of the receiver is dropped.
    pub fn send(&self, to: Address, message: S::Request) {
        self.port().push(|| Output::Send(to, Wire::Message(Packed::new(&message))));
    }

    /// Replaces the state that survives a crash, at once.
    #[track_caller]
    pub fn persist(&self, disk: &S::Disk) {
        let place = Location::caller();
        self.port().push(|| Output::Persist(disk.clone(), place));
    }

    /// Replaces that state slowly: [pauses](Self::pause), and then persists. Concurrent writes finish in any order. A write that has begun
    /// finishes even if its future is dropped, unless the node crashes first.
    #[track_caller]
    pub fn write(&self, disk: S::Disk) -> impl Future<Output = ()> {
        self.wait(Some(disk), Location::caller())
    }

    /// Waits until the search resumes this task. Any other events may happen first, so this also exposes races between tasks.
    #[track_caller]
    pub fn pause(&self) -> impl Future<Output = ()> {
        self.wait(None, Location::caller())
    }

    async fn wait(&self, write: Option<S::Disk>, place: Place) {
        let (waiter, resumed) = oneshot::channel();
        {
            let mut port = self.port();
            let id = (0..).find(|id| !port.pauses.contains_key(id)).expect("fewer than 2^32 tasks pause");
            port.pauses.insert(id, Pause { waiter, write, place });
            port.push(|| Output::Pause(id, place));
        }
        // The port outlives this call, and drops the sender only to end the pause.
        let _ended = resumed.await;
    }

    /// Returns the seed of this start, for the code's own random numbers. Mix in the node's id: other nodes may get the same.
    pub fn seed(&self) -> u64 {
        self.seed.into()
    }
}

impl<S: Service> Clone for Io<S> {
    fn clone(&self) -> Self {
        Self { port: Arc::clone(&self.port), seed: self.seed }
    }
}

impl<S: Service> fmt::Debug for Io<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Io").field("seed", &self.seed).finish_non_exhaustive()
    }
}
