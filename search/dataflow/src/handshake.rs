//! The start of a connection between two machines: both prove that they know the secret, without sending it.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use deploy::{Secret, nonce};
use socket2::{SockRef, TcpKeepalive};

/// The first bytes on every connection: something else may use the same port.
const MAGIC: [u8; 8] = *b"dataflo2";

/// The least time to wait for the other side.
const WAIT_MIN: Duration = Duration::from_millis(100);

/// This machine.
pub(crate) struct Machine {
    pub(crate) secret: Secret,
    /// The hash of its search and of the list of machines.
    pub(crate) search: u64,
    /// Its place in that list.
    pub(crate) number: usize,
}

/// What a machine says first.
pub(crate) struct Greeting {
    pub(crate) search: u64,
    pub(crate) number: usize,
    nonce: u128,
}

/// The outcome of a call.
pub(crate) enum Reply {
    Welcome,
    OtherSearch,
    OtherSecret,
}

impl Machine {
    /// Greets the machine with a number.
    pub(crate) fn call(&self, mut stream: &TcpStream, number: usize, until: Instant) -> io::Result<Reply> {
        let (own, theirs) = self.greet(stream, until)?;
        // Otherwise a process on the port of one machine could relay the proof to another.
        if theirs.number != number {
            return Ok(Reply::OtherSearch);
        }

        stream.write_all(&self.proof("caller", &own, &theirs))?;
        if read(stream)? != self.proof("callee", &own, &theirs) {
            return Ok(Reply::OtherSecret);
        }

        stream.set_read_timeout(None)?;
        Ok(if theirs.search == self.search { Reply::Welcome } else { Reply::OtherSearch })
    }

    /// Returns the greeting of a caller, if it knows the secret.
    pub(crate) fn answer(&self, mut stream: &TcpStream, until: Instant) -> io::Result<Greeting> {
        let (own, theirs) = self.greet(stream, until)?;
        if read(stream)? != self.proof("caller", &theirs, &own) {
            stream.write_all(&[0; 8])?;
            return Err(io::ErrorKind::PermissionDenied.into());
        }

        stream.write_all(&self.proof("callee", &theirs, &own))?;
        stream.set_read_timeout(None)?;
        Ok(theirs)
    }

    /// Exchanges greetings. Returns its own, and that of the other side.
    fn greet(&self, mut stream: &TcpStream, until: Instant) -> io::Result<(Greeting, Greeting)> {
        stream.set_nonblocking(false)?;
        stream.set_nodelay(true)?;
        // A machine that loses its power closes no connection.
        let alive = TcpKeepalive::new()
            .with_time(Duration::from_secs(10))
            .with_interval(Duration::from_secs(5))
            .with_retries(4);
        SockRef::from(stream).set_tcp_keepalive(&alive)?;
        stream.set_read_timeout(Some(until.saturating_duration_since(Instant::now()).max(WAIT_MIN)))?;

        let own = Greeting { search: self.search, number: self.number, nonce: nonce()? };
        let head = [MAGIC, own.search.to_le_bytes(), (own.number as u64).to_le_bytes()];
        stream.write_all(&[head.as_flattened(), &own.nonce.to_le_bytes()].concat())?;

        if read(stream)? != MAGIC {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let theirs = Greeting {
            search: u64::from_le_bytes(read(stream)?),
            number: usize::try_from(u64::from_le_bytes(read(stream)?)).unwrap_or(usize::MAX),
            nonce: u128::from_le_bytes(read(stream)?),
        };
        Ok((own, theirs))
    }

    /// Returns the proof of one side, which covers both greetings.
    fn proof(&self, side: &str, caller: &Greeting, callee: &Greeting) -> [u8; 8] {
        let text =
            |greeting: &Greeting| format!("{} {} {}", greeting.search, greeting.number, greeting.nonce);
        self.secret.sign(&format!("search {side} {} {}", text(caller), text(callee))).to_le_bytes()
    }
}

fn read<const N: usize>(mut stream: &TcpStream) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes)?;
    Ok(bytes)
}
