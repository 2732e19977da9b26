//! The connections between the machines of a search.

use std::any::Any;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream, ToSocketAddrs};
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use deploy::{Plan, Secret};
use timely::communication::Hooks;
use timely::communication::allocator::ProcessBuilder;
use timely::communication::allocator::zero_copy::allocator::TcpBuilder;
use timely::communication::allocator::zero_copy::initialize::initialize_networking_from_sockets;
use timely::communication::allocator::zero_copy::stream::Stream;
use xxhash_rust::xxh3::xxh3_64;

use crate::handshake::{Greeting, Machine, Reply};
use crate::link::Links;

/// The time that machines wait for each other at the start.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The time between two tries to reach a machine.
const PAUSE: Duration = Duration::from_millis(100);

/// The time in which a machine that has connected greets.
const SOON: Duration = Duration::from_secs(3);

/// The machines that share a search, connected.
pub struct Hosts {
    /// The number of this machine.
    me: usize,
    streams: Vec<Option<(String, TcpStream)>>,
}

impl Hosts {
    /// Meets the other machines in a list of addresses, one a line (`10.0.0.1:7000`). This machine has the first of them at which it
    /// can listen. `search` is the same text on all machines that run the same search. `folder` has their secret, as that of a cluster does.
    ///
    /// # Errors
    ///
    /// When an address is beyond loopback and there is no secret, no address belongs to this machine, or another machine does not answer in
    /// time or runs another search.
    pub fn meet(list: &str, folder: &Path, search: &str, patience: Duration) -> Result<Self, String> {
        let lines = list.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
        let hosts: Vec<&str> = lines.filter(|line| !line.is_empty()).collect();
        Plan::require_credentials(folder, &hosts, None).map_err(|error| error.to_string())?;
        let secret = Secret::of_run(folder).map_err(|error| error.to_string())?;

        let (me, listener) = own(&hosts)?;
        let until = Instant::now() + patience;
        let word = xxh3_64(format!("{search}\n{}", hosts.join("\n")).as_bytes());
        let machine = Machine { secret, search: word, number: me };

        let mut streams: Vec<Option<(String, TcpStream)>> = hosts.iter().map(|_| None).collect();
        for (number, host) in hosts.iter().enumerate().take(me) {
            streams[number] = Some(((*host).to_owned(), call(host, number, &machine, until)?));
        }

        listener.set_nonblocking(true).map_err(|error| error.to_string())?;
        while let Some(missing) = (me + 1..hosts.len()).find(|number| streams[*number].is_none()) {
            if Instant::now() >= until {
                return Err(silent(hosts[missing]));
            }
            let Ok((stream, _)) = listener.accept() else {
                sleep(PAUSE);
                continue;
            };
            // Something else may have found this port. Without the secret, it cannot even end the meeting.
            let soon = until.min(Instant::now() + SOON);
            let Ok(Greeting { search: theirs, number, .. }) = machine.answer(&stream, soon) else { continue };
            if theirs != word || number <= me || number >= hosts.len() {
                return Err(different(
                    &stream.peer_addr().map_or_else(|_| "another machine".to_owned(), |a| a.to_string()),
                ));
            }
            streams[number] = Some((hosts[number].to_owned(), stream));
        }
        Ok(Self { me, streams })
    }

    /// Lets `timely` use the connections. If one is lost, the processes of this machine get the reason.
    pub(crate) fn connect(
        self,
        links: &Links,
        local: Vec<ProcessBuilder>,
        hooks: Hooks,
    ) -> io::Result<(Vec<TcpBuilder>, Box<dyn Any + Send>)> {
        let watched = |(host, stream)| Watched { stream, host, links: links.clone() };
        let streams = self.streams.into_iter().map(|stream| stream.map(watched)).collect();
        let (builders, guard) =
            initialize_networking_from_sockets(local, streams, self.me, links.len(), hooks)?;
        Ok((builders, Box::new(guard)))
    }
}

/// Returns the number of this machine in the list, and where it listens.
fn own(hosts: &[&str]) -> Result<(usize, TcpListener), String> {
    for (number, host) in hosts.iter().enumerate() {
        match TcpListener::bind(host) {
            Ok(listener) => return Ok((number, listener)),
            // The address of another machine, or another line for this one.
            Err(error)
                if matches!(error.kind(), io::ErrorKind::AddrNotAvailable | io::ErrorKind::AddrInUse) => {}
            Err(error) => return Err(format!("`{host}` is not an address such as `10.0.0.1:7000`: {error}")),
        }
    }
    Err("no address in the list belongs to this machine and is free".to_owned())
}

/// Connects to a machine that listens, or soon will.
fn call(host: &str, number: usize, own: &Machine, until: Instant) -> Result<TcpStream, String> {
    loop {
        let addresses = host.to_socket_addrs().map_err(|error| format!("`{host}`: {error}"))?;
        for address in addresses {
            let Some(left) = until.checked_duration_since(Instant::now()).filter(|left| !left.is_zero())
            else {
                return Err(silent(host));
            };
            let Ok(stream) = TcpStream::connect_timeout(&address, left) else { continue };
            match own.call(&stream, number, until) {
                Ok(Reply::Welcome) => return Ok(stream),
                Ok(Reply::OtherSearch) => return Err(different(host)),
                Ok(Reply::OtherSecret) => {
                    return Err(format!("authentication failed: `{host}` has another file `secret`"));
                }
                Err(_) => {}
            }
        }
        sleep(PAUSE);
    }
}

fn silent(host: &str) -> String {
    format!(
        "no answer from `{host}`: start the same command there, with the same list of machines and the same secret"
    )
}

fn different(host: &str) -> String {
    format!(
        "`{host}` runs another search, or has another list of machines: start the same command on each machine"
    )
}

/// A connection to another machine, whose loss ends the search.
struct Watched {
    stream: TcpStream,
    host: String,
    links: Links,
}

impl Watched {
    fn lost(&self, how: &str) -> ! {
        self.links
            .give_up(&format!("the connection to `{}` was lost before the search was over: {how}", self.host))
    }
}

impl Read for Watched {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.stream.read(buffer) {
            Ok(0) if !self.links.are_done() => self.lost("it was closed"),
            Err(error) if !self.links.are_done() && error.kind() != io::ErrorKind::Interrupted => {
                self.lost(&error.to_string())
            }
            read => read,
        }
    }
}

impl Write for Watched {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        match self.stream.write(buffer) {
            Err(error) if !self.links.are_done() && error.kind() != io::ErrorKind::Interrupted => {
                self.lost(&error.to_string())
            }
            written => written,
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

impl Stream for Watched {
    fn try_clone(&self) -> io::Result<Self> {
        Ok(Self { stream: self.stream.try_clone()?, host: self.host.clone(), links: self.links.clone() })
    }

    fn set_nonblocking(&self, nonblocking: bool) -> io::Result<()> {
        self.stream.set_nonblocking(nonblocking)
    }

    fn shutdown(&self, how: Shutdown) -> io::Result<()> {
        self.stream.shutdown(how)
    }
}
