//! TLS for clients and between peers.

use std::fmt::Display;
use std::io;
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fs, thread};

use deploy::PeerCertificates;
use framework::testing::LabOptions;
use tokio::time::timeout;
use tokio_rustls::rustls::crypto::{self, CryptoProvider};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

/// The longest handshake between peers.
const HANDSHAKE: Duration = Duration::from_secs(2);

/// The object identifier of a common name (RFC 5280, appendix A.1).
const COMMON_NAME: [u64; 4] = [2, 5, 4, 3];

#[expect(
    deprecated,
    reason = "it lacks post-quantum key exchange, but is the provider that `tonic` compiles"
)]
fn provider() -> Arc<CryptoProvider> {
    crypto::ring::default_provider().into()
}

fn unusable(file: &Path, why: impl Display) -> io::Error {
    io::Error::other(format!("cannot use `{}` for TLS: {why}", file.display()))
}

/// Reads all items of one kind from a PEM file, at least one.
fn read<T: PemObject>(file: &Path, kind: &str) -> io::Result<Vec<T>> {
    let text = host::read_text(file).map_err(|error| unusable(file, error))?;
    let text = text.lines().map(str::trim).collect::<Vec<_>>().join("\n");
    let items: Result<Vec<T>, _> = T::pem_slice_iter(text.as_bytes()).collect();
    items
        .ok()
        .filter(|items| !items.is_empty())
        .ok_or_else(|| unusable(file, format!("expected {kind} in PEM format")))
}

fn chain(file: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    read(file, "a certificate")
}

fn private_key(file: &Path) -> io::Result<PrivateKeyDer<'static>> {
    Ok(read(file, "an unencrypted private key")?.remove(0))
}

fn roots(file: &Path) -> io::Result<RootCertStore> {
    let mut roots = RootCertStore::empty();
    chain(file)?.into_iter().try_for_each(|root| roots.add(root)).map_err(|error| unusable(file, error))?;
    Ok(roots)
}

/// Configures a server. With an authority, it demands a certificate of every client.
fn server(certificate: &Path, key: &Path, authority: Option<&Path>) -> io::Result<ServerConfig> {
    let verifier = match authority {
        Some(file) => WebPkiClientVerifier::builder_with_provider(roots(file)?.into(), provider())
            .build()
            .map_err(|error| unusable(file, error))?,
        None => WebPkiClientVerifier::no_client_auth(),
    };
    let config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_client_cert_verifier(verifier);
    config.with_single_cert(chain(certificate)?, private_key(key)?).map_err(|error| unusable(key, error))
}

fn file<'a>(options: &'a LabOptions, name: &str) -> Option<&'a Path> {
    options.own.get(name).filter(|file| !file.is_empty()).map(Path::new)
}

/// Returns whether clients use TLS.
pub(crate) fn is_on(options: &LabOptions) -> bool {
    file(options, "cert-file").is_some()
}

/// The options that name the files of the client port.
const FILES: [&str; 3] = ["cert-file", "key-file", "trusted-ca-file"];

/// TLS on the client port. The files are read for each connection, so they can be renewed while the server runs.
pub(crate) struct Clients {
    options: LabOptions,
    /// The contents of the files when they were last read, and the last configuration that was usable.
    loaded: Mutex<(Contents, TlsAcceptor)>,
}

type Contents = [Option<Vec<u8>>; 3];

fn contents(options: &LabOptions) -> Contents {
    FILES.map(|name| fs::read(file(options, name)?).ok())
}

impl Clients {
    /// Reads the certificates; `None` if the options name none.
    pub(crate) fn new(options: &LabOptions) -> io::Result<Option<Self>> {
        let read = contents(options);
        Ok(for_clients(options)?
            .map(|tls| Self { options: options.clone(), loaded: Mutex::new((read, tls)) }))
    }

    /// Returns the configuration for a new connection. While the files do not fit together, the last usable one stays.
    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        let read = contents(&self.options);
        if read != loaded.0 {
            loaded.0 = read;
            match for_clients(&self.options).transpose() {
                Some(Ok(renewed)) => {
                    loaded.1 = renewed;
                    tracing::info!("reloaded the certificates of the client port");
                }
                Some(Err(error)) => {
                    tracing::warn!("kept the previous certificates of the client port: {error}")
                }
                None => {}
            }
        }
        loaded.1.clone()
    }
}

/// Explains a failed handshake, with the remedy if the certificate is one that etcd accepts.
pub(crate) fn rejection(error: &io::Error) -> String {
    let text = error.to_string();
    let remedies = [
        (
            "UnsupportedCertVersion",
            "; only X.509 v3 is supported: sign it with an extension, such as `extendedKeyUsage=clientAuth`",
        ),
        ("CaUsedAsEndEntity", "; a CA's own certificate cannot identify a client: issue one with `CA:FALSE`"),
        ("UnsupportedSignatureAlgorithm", "; the supported key types are RSA, P-256, P-384 and Ed25519"),
        (
            "HandshakeFailure",
            "; the client gave up, as it does if its key is not RSA, P-256, P-384 or Ed25519",
        ),
    ];
    let remedy = remedies.into_iter().find(|(cause, _)| text.contains(cause));
    text + remedy.map_or("", |(_, remedy)| remedy)
}

fn for_clients(options: &LabOptions) -> io::Result<Option<TlsAcceptor>> {
    match FILES.map(|name| file(options, name)) {
        [None, None, None] => Ok(None),
        [Some(certificate), Some(key), authority] => {
            let mut config = server(certificate, key, authority)?;
            config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
            Ok(Some(Arc::new(config).into()))
        }
        _ => Err(io::Error::other(
            "TLS needs the certificate of the servers and its key: give `--cert-file` and `--key-file`",
        )),
    }
}

/// Returns the common name in the subject of a verified certificate.
pub(crate) fn common_name(certificate: &[u8]) -> Option<String> {
    let fields = |der: &[u8]| yasna::parse_der(der, |all| all.collect_sequence_of(|one| one.read_der())).ok();
    // The sixth field of a `TBSCertificate` of version 3, the only one that is accepted.
    let subject = fields(fields(fields(certificate)?.first()?)?.get(5)?)?;
    let sets = subject
        .iter()
        .filter_map(|set| yasna::parse_ber(set, |all| all.collect_set_of(|one| one.read_der())).ok());
    sets.flatten().rev().find_map(|attribute| {
        let pair = yasna::parse_der(&attribute, |pair| {
            pair.read_sequence(|pair| Ok((pair.next().read_oid()?, pair.next().read_tagged_der()?)))
        });
        let (_, name) = pair.ok().filter(|(kind, _)| *kind.components() == COMMON_NAME)?;
        String::from_utf8(name.value().to_vec()).ok()
    })
}

/// Mutual TLS on the peer port. The files are read for each connection, so they can be renewed while the node runs.
pub(crate) struct Peers;

impl deploy::Tls for Peers {
    fn check(&self, files: &PeerCertificates) -> io::Result<()> {
        server(&files.certificate, &files.key, Some(&files.authority)).map(drop)
    }

    fn secure(
        &self,
        files: &PeerCertificates,
        stream: TcpStream,
        host: Option<&str>,
    ) -> io::Result<UnixStream> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (outer, inner) = UnixStream::pair()?;
        stream.set_nonblocking(true)?;
        inner.set_nonblocking(true)?;
        let (mut encrypted, mut plain) = runtime.block_on(async {
            let encrypted = timeout(HANDSHAKE, handshake(files, stream.try_into()?, host)).await??;
            io::Result::Ok((encrypted, tokio::net::UnixStream::from_std(inner)?))
        })?;
        thread::spawn(move || runtime.block_on(tokio::io::copy_bidirectional(&mut encrypted, &mut plain)));
        Ok(outer)
    }
}

async fn handshake(
    files: &PeerCertificates,
    stream: tokio::net::TcpStream,
    host: Option<&str>,
) -> io::Result<TlsStream<tokio::net::TcpStream>> {
    let PeerCertificates { certificate, key, authority } = files;
    let Some(host) = host else {
        let config = Arc::new(server(certificate, key, Some(authority))?);
        return Ok(TlsAcceptor::from(config).accept(stream).await?.into());
    };
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name).trim_matches(['[', ']']);
    let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
    let config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_root_certificates(roots(authority)?);
    let config = config
        .with_client_auth_cert(chain(certificate)?, private_key(key)?)
        .map_err(|error| unusable(key, error))?;
    Ok(TlsConnector::from(Arc::new(config)).connect(name, stream).await?.into())
}
