//! A connection to a node, which is made again whenever it is lost.

use std::io::{self, BufReader};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use super::handshake;
use super::outlet::Outlet;
use super::wire::{self, Frame, Hello, Refusal};
use super::{Mail, Receiver};
use crate::credentials::secure;
use crate::threads::spawn;

/// The time until a node that cannot be reached is tried again.
const RETRY: Duration = Duration::from_millis(20);

/// The longest time for a connection and a greeting.
const PATIENCE: Duration = Duration::from_secs(1);

/// The way to one node.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) outlet: Arc<Outlet>,
    problem: Arc<Mutex<Option<String>>>,
    is_dropped: Arc<AtomicBool>,
}

impl Link {
    /// Connects to a host, now and whenever the connection is lost, until the link is dropped. Messages that come back go to `receiver`.
    pub(super) fn open(host: String, hello: Hello, receiver: Receiver) -> Self {
        let outlet = Arc::new(Outlet::connecting());
        let is_dropped = Arc::<AtomicBool>::default();
        let problem = Arc::new(Mutex::new(Some("not connected yet".to_owned())));
        let (out, told, ends) = (Arc::clone(&outlet), Arc::clone(&problem), Arc::clone(&is_dropped));
        spawn(move || {
            let tell = |problem| *told.lock().unwrap_or_else(PoisonError::into_inner) = problem;
            while !ends.load(Ordering::SeqCst) {
                let connected = connect(&host, &hello).and_then(|stream| out.open(&stream).map(|()| stream));
                match connected {
                    // The drop may have closed the outlet just before it was opened.
                    Ok(_) if ends.load(Ordering::SeqCst) => out.close(),
                    Ok(stream) => {
                        tell(None);
                        let reader = stream.try_clone().map(|stream| read(stream, &receiver, &out));
                        let written = out.serve(&stream);
                        // What is sent without a connection is lost.
                        out.close();
                        let _closed_already = stream.shutdown(Shutdown::Both);
                        // It ends with the connection, and may close the way only before it is opened again.
                        let _reader_ended = reader.map(JoinHandle::join);
                        tell(Some(
                            written.map_or_else(|error| error.to_string(), |()| "connection lost".to_owned()),
                        ));
                    }
                    Err(error) => {
                        out.close();
                        let refusal = error.get_ref().and_then(|error| error.downcast_ref());
                        if let Some(Refusal::Forgetful(why)) = refusal {
                            receiver.inbox.put(Mail::Forgot(why.clone()));
                            receiver.inbox.rest();
                        }
                        tell(Some(error.to_string()));
                        // A failed handshake costs both sides more than a closed port.
                        thread::sleep(if error.kind() == io::ErrorKind::ConnectionRefused {
                            RETRY
                        } else {
                            5 * RETRY
                        });
                    }
                }
            }
        });
        Self { outlet, problem, is_dropped }
    }

    /// The reason for a missing connection.
    pub(super) fn problem(&self) -> Option<String> {
        self.problem.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.is_dropped.store(true, Ordering::SeqCst);
        self.outlet.close();
    }
}

/// Connects and greets.
fn connect(host: &str, hello: &Hello) -> io::Result<TcpStream> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, format!("`{host}` has no address"));
    for address in host.to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, PATIENCE) {
            Ok(stream) => {
                let stream = secure(hello.certificates.as_ref(), stream, Some(host))?;
                stream.set_read_timeout(Some(PATIENCE))?;
                handshake::call(&stream, host, hello)?;
                stream.set_read_timeout(None)?;
                return Ok(stream);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Starts a thread that hands messages over until the connection ends, and then closes the way out.
fn read(stream: TcpStream, receiver: &Receiver, out: &Arc<Outlet>) -> JoinHandle<()> {
    let (receiver, out) = (receiver.clone(), Arc::clone(out));
    spawn(move || {
        let _ended = receiver.read(&mut BufReader::new(&stream), |frame| match frame {
            Frame::Message(letter) => receiver.receive(letter),
            _ => None,
        });
        let _closed_already = stream.shutdown(Shutdown::Both);
        out.close();
    })
}

/// Sends frames to a node and waits for its answer.
///
/// # Errors
///
/// When none arrives in time.
pub(crate) fn ask(host: &str, hello: &Hello, frames: &[Frame]) -> io::Result<Frame> {
    let mut stream = connect(host, hello)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    frames.iter().try_for_each(|frame| wire::write(&mut stream, frame))?;
    wire::read(&mut stream)
}

/// Sends a frame to a node and expects no answer.
///
/// # Errors
///
/// When nothing listens there.
pub(crate) fn tell(host: &str, hello: &Hello, frame: &Frame) -> io::Result<()> {
    let mut stream = connect(host, hello)?;
    wire::write(&mut stream, frame)?;
    // With TLS another thread sends it, so this process must not exit before the node has closed the connection.
    stream.shutdown(Shutdown::Write)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    io::copy(&mut stream, &mut io::sink()).map(drop)
}
