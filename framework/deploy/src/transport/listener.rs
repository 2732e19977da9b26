//! The connections that others open to a node.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, BufReader};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

use framework::Address;

use super::handshake;
use super::outlet::Outlet;
use super::strangers::{Stranger, Strangers};
use super::wire::{Caller, Frame, Letter, Refusal};
use super::{Mail, Receiver};
use crate::credentials::secure;
use crate::descriptors;
use crate::plan::Plan;
use crate::threads::spawn;
use crate::witness::Witness;

/// The time within which a stranger has to greet.
const PATIENCE: Duration = Duration::from_secs(5);

/// The connected clients, with the way to each.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clients(Arc<Mutex<BTreeMap<Address, Way>>>);

/// The way to a client.
#[derive(Clone)]
pub(super) enum Way {
    /// A connection. A client that connects again may do so before the old one is given up, so each has a number.
    Connection(u64, Arc<Outlet>),
    /// A client in this process.
    Here(Arc<dyn Fn(&Letter) + Send + Sync>),
}

impl Clients {
    fn with<R>(&self, change: impl FnOnce(&mut BTreeMap<Address, Way>) -> R) -> R {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn connect(&self, clients: &[Address], way: &Way) {
        self.with(|all| all.extend(clients.iter().map(|client| (*client, way.clone()))));
    }

    /// Connects clients that are in this process for as long as it lives. The thread that sends them something calls `receive`.
    pub(crate) fn connect_here(
        &self,
        clients: &[Address],
        receive: impl Fn(&Letter) + Send + Sync + 'static,
    ) {
        self.connect(clients, &Way::Here(Arc::new(receive)));
    }

    fn disconnect(&self, clients: &[Address], number: u64) {
        if clients.is_empty() {
            return;
        }
        let is_old = |way: &Way| matches!(way, Way::Connection(other, _) if *other == number);
        self.with(|all| all.retain(|client, way| !is_old(way) || !clients.contains(client)));
    }

    /// Returns the way to a client, if it is connected.
    pub(super) fn way(&self, client: Address) -> Option<Way> {
        self.with(|clients| clients.get(&client).cloned())
    }
}

impl fmt::Debug for Way {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Connection(number, _) => f.debug_tuple("Connection").field(number).finish_non_exhaustive(),
            Self::Here(_) => f.write_str("Here"),
        }
    }
}

/// The things that all connections to a node share.
struct Door {
    own: Address,
    plan: Plan,
    clients: Clients,
    receiver: Receiver,
    witness: Arc<Witness>,
    responder: Responder,
    /// Each connection with clients holds a copy, so that they can be counted.
    places: Arc<()>,
    places_max: u64,
}

/// The function of a gateway that answers other gateways.
pub(crate) type Responder = Arc<OnceLock<Box<dyn Fn(&[u8]) -> Vec<u8> + Send + Sync>>>;

/// Accepts connections from now on.
pub(crate) fn listen(
    listener: TcpListener,
    own: Address,
    plan: Plan,
    clients: Clients,
    receiver: Receiver,
    witness: Arc<Witness>,
    responder: Responder,
) {
    let (places, places_max) = (Arc::default(), descriptors::client_connections());
    let door = Arc::new(Door { own, plan, clients, receiver, witness, responder, places, places_max });
    let strangers = Arc::<Strangers>::default();
    thread::spawn(move || {
        for (number, stream) in (0..).zip(listener.incoming()) {
            match stream.and_then(|stream| Ok((strangers.admit(number, &stream)?, stream))) {
                Ok((stranger, stream)) => {
                    let door = Arc::clone(&door);
                    spawn(move || door.answer(stream, number, stranger));
                }
                // Too many open files: some will be closed.
                Err(error) => {
                    tracing::warn!("cannot accept a peer: {error}");
                    thread::sleep(Duration::from_millis(100));
                }
            }
        }
    });
}

impl Door {
    fn answer(&self, stream: TcpStream, number: u64, stranger: Stranger) {
        let from = stream.peer_addr().map_or_else(|_| "unknown".to_owned(), |from| from.to_string());
        let (mut stranger, mut place) = (Some(stranger), None);
        let admit = |caller: &Caller| {
            if let Caller::Clients(names) = caller {
                // A question such as `status` is short, so it stays among the strangers, where a newer one can replace it.
                if names.is_empty() {
                    return Ok(());
                }
                let taken = Arc::strong_count(place.insert(Arc::clone(&self.places))) - 1;
                if taken as u64 > self.places_max {
                    return Err(Refusal::Unfit(format!(
                        "clients have all {} connections of the peer port",
                        self.places_max
                    )));
                }
            }
            stranger = None;
            Ok(())
        };
        let greeted = secure(self.plan.peer_certificates.as_ref(), stream, None).and_then(|stream| {
            stream.set_read_timeout(Some(PATIENCE))?;
            Ok((handshake::answer(&stream, &self.plan, self.own, &self.witness, admit)?, stream))
        });
        match greeted {
            Ok((caller, stream)) => {
                // The other side sees that the connection ends, and needs no more than that.
                let _ended = self.serve(&stream, &caller, number);
                let _closed_already = stream.shutdown(Shutdown::Both);
            }
            Err(error) => tracing::warn!(%from, "refused a peer: {error}"),
        }
    }

    fn serve(&self, stream: &TcpStream, caller: &Caller, number: u64) -> io::Result<()> {
        let mut input = BufReader::with_capacity(1 << 16, stream);
        stream.set_read_timeout(None)?;
        let (out, writer) = (Arc::<Outlet>::default(), stream.try_clone()?);
        out.open(stream)?;
        let serving = Arc::clone(&out);
        thread::spawn(move || {
            let _ended = serving.serve(&writer);
            let _closed_already = writer.shutdown(Shutdown::Both);
        });
        let addresses = match caller {
            Caller::Clients(addresses) | Caller::Gateway(addresses) => addresses.as_slice(),
            Caller::Node { .. } => &[],
        };
        self.clients.connect(addresses, &Way::Connection(number, Arc::clone(&out)));
        let ended = self.read(&mut input, &out);
        self.clients.disconnect(addresses, number);
        out.close();
        ended
    }

    /// Handles frames until the connection ends.
    fn read(&self, input: &mut BufReader<&TcpStream>, out: &Outlet) -> io::Result<()> {
        let inbox = &self.receiver.inbox;
        self.receiver.read(input, |frame| {
            let mail = match frame {
                Frame::Message(letter) => {
                    self.witness.hear(letter.from, letter.saved);
                    return self.receiver.receive(letter);
                }
                Frame::Ask => {
                    let (answer, status) = mpsc::sync_channel(1);
                    inbox.put(Mail::Ask(answer));
                    inbox.rest();
                    out.add(&Frame::Report(Box::new(status.recv().ok()?)));
                    out.flush();
                    return Some(());
                }
                Frame::Gateway(question) => {
                    out.add(&Frame::Gateway(self.responder.get()?(&question)));
                    out.flush();
                    return Some(());
                }
                Frame::ClusterId(_) => {
                    out.add(&Frame::ClusterId(self.plan.cluster));
                    out.flush();
                    return Some(());
                }
                Frame::Act(actions) => Mail::Act(actions),
                Frame::Stop => Mail::Stop,
                Frame::Report(_) | Frame::Chunk(_) => return None,
            };
            inbox.put(mail).then_some(())
        })
    }
}
