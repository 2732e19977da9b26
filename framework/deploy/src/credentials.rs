//! The credentials of peers and administrators: a shared secret, and certificates for mutual TLS.

use std::fmt;
use std::hash::Hasher;
use std::io;
use std::net::{TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use host::os::sockets::{self, LocalStream};
use serde::{Deserialize, Serialize};

use crate::plan::PlanError;
use crate::private;

/// The secret of a cluster. The default is public, and stands for a cluster without one.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Secret([u64; 2]);

impl Secret {
    /// The name of its file in the folder of a run.
    pub(crate) const FILE: &str = "secret";

    /// Reads the secret in a folder.
    ///
    /// # Errors
    ///
    /// When its file exists, and is unreadable or malformed.
    pub fn of_run(folder: &Path) -> Result<Self, PlanError> {
        let path = folder.join(Self::FILE);
        Self::load(&path).map_err(|source| PlanError::Io { action: "read", path, source })
    }

    fn load(path: &Path) -> io::Result<Self> {
        let text = match host::read_text(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            text => text?,
        };
        let text = text.trim();
        let half = |text| u64::from_str_radix(text, 16).ok();
        let halves = text.split_at_checked(16).filter(|_| text.len() == 32);
        let secret = halves.and_then(|(high, low)| Some(Self([half(high)?, half(low)?])));
        secret
            .ok_or_else(|| io::Error::other("expected 32 hexadecimal digits, as from `openssl rand -hex 16`"))
    }

    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        private::replace(path, &[format!("{:032x}\n", nonce()?).as_bytes()])?;
        Self::load(path)
    }

    /// Returns a MAC of a text: SipHash-2-4 with the secret as its key.
    pub fn sign(self, text: &str) -> u64 {
        #[expect(
            deprecated,
            reason = "the only keyed hash of `std`; a crate would add to every student's build"
        )]
        let mut mac = std::hash::SipHasher::new_with_keys(self.0[0], self.0[1]);
        mac.write(text.as_bytes());
        mac.finish()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}

/// Returns whether only this machine can reach a host and port. A name that does not resolve may later resolve to anything.
pub(crate) fn is_loopback(host: &str) -> bool {
    host.to_socket_addrs().is_ok_and(|mut all| all.all(|address| address.ip().to_canonical().is_loopback()))
}

/// Returns an unpredictable number.
///
/// # Errors
///
/// When the system has no source of randomness.
pub fn nonce() -> io::Result<u128> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)?;
    Ok(u128::from_le_bytes(bytes))
}

/// The PEM files for mutual TLS on the peer port.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerCertificates {
    /// The certificate of this machine, for both ends of a connection.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// The authority that signs the certificates of all machines.
    pub authority: PathBuf,
}

/// An implementation of TLS. This crate has none, so that students do not compile one; see [`install_tls`].
pub trait Tls: Sync {
    /// Checks that the files can be used.
    ///
    /// # Errors
    ///
    /// When one is missing or malformed.
    fn check(&self, files: &PeerCertificates) -> io::Result<()>;

    /// Performs a handshake, as the client of `host` or else as the server, and returns a socket for the plaintext.
    ///
    /// # Errors
    ///
    /// When the other side does not present a valid certificate in time.
    fn secure(
        &self,
        files: &PeerCertificates,
        stream: TcpStream,
        host: Option<&str>,
    ) -> io::Result<LocalStream>;
}

static TLS: OnceLock<&'static dyn Tls> = OnceLock::new();

/// Lets this process use clusters with [`PeerCertificates`]. The first call counts.
pub fn install_tls(tls: &'static dyn Tls) {
    TLS.get_or_init(|| tls);
}

fn tls() -> io::Result<&'static dyn Tls> {
    TLS.get().copied().ok_or_else(|| io::Error::other("the program of this lab is built without TLS"))
}

impl PeerCertificates {
    /// Checks that this process can use the files.
    ///
    /// # Errors
    ///
    /// When one is missing or malformed, or no TLS is installed.
    pub fn check(&self) -> io::Result<()> {
        tls()?.check(self)
    }
}

/// Prepares a new connection to or from a node, with TLS if there are certificates.
pub(crate) fn secure(
    files: Option<&PeerCertificates>,
    stream: TcpStream,
    host: Option<&str>,
) -> io::Result<TcpStream> {
    stream.set_nodelay(true)?;
    let Some(files) = files else { return Ok(stream) };
    // From here on only calls are made that every stream socket supports.
    Ok(sockets::as_tcp(tls()?.secure(files, stream, host)?))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn only_loopback_counts_as_loopback() {
        for host in ["127.0.0.1:1", "127.8.0.2:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "localhost:1"] {
            assert!(is_loopback(host), "{host}");
        }
        // The resolver reads the name `0` as 0.0.0.0, without asking a server.
        for host in ["0.0.0.0:1", "[::]:1", ":::1", "192.0.2.1:1", "0:1", "127.0.0.1"] {
            assert!(!is_loopback(host), "{host}");
        }
    }

    #[test]
    fn a_secret_survives_an_editor_and_a_short_one_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(Secret::FILE);
        let secret = Secret::create(&path).unwrap();
        assert_ne!(secret.sign("a"), Secret::default().sign("a"));
        let text = fs::read_to_string(&path).unwrap();
        fs::write(&path, format!("\u{feff}{}\r\n", text.trim().to_uppercase())).unwrap();
        assert_eq!(Secret::load(&path).unwrap(), secret);
        for wrong in ["", &text[1..], &"é".repeat(16)] {
            fs::write(&path, wrong).unwrap();
            Secret::load(&path).unwrap_err();
        }
    }
}
