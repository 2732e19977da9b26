//! A small client: it goes to the next server if one is not there, and finds the leader.

use std::fmt;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use hyper_util::rt::TokioIo;
use prost::Message;
use tokio::net::TcpStream;
use tonic::client::Grpc;
use tonic::codegen::http::uri::{PathAndQuery, Uri};
use tonic::codegen::tokio_stream::Stream;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status, Streaming};
use tonic_prost::ProstCodec;
use tower::service_fn;

use crate::gathered::Gathered;
use crate::messages::{StatusRequest, StatusResponse};
use crate::rpc::{self, Rpc};

/// The time after which a server counts as not there.
const CONNECT: Duration = Duration::from_secs(2);

/// The reason why a text is not an endpoint.
#[derive(Debug, thiserror::Error)]
#[error("`{endpoint}` is not an endpoint: expected a host and port, such as `127.0.0.1:2379`")]
pub struct EndpointError {
    /// The text.
    pub endpoint: String,
}

/// A client of a group of servers, with one connection to each. Clones share the connections.
#[derive(Clone)]
pub struct Client {
    servers: Arc<[(String, Channel)]>,
    /// The index of the server that is asked first.
    preferred: Arc<AtomicUsize>,
    token: Option<AsciiMetadataValue>,
    timeout: Duration,
    needs_leader: bool,
}

impl Client {
    /// Creates a client of the servers at these endpoints (`127.0.0.1:2379`). It connects when it is first used, so it must be
    /// created within a runtime.
    ///
    /// # Errors
    ///
    /// When there is no endpoint, or one is not a host and port.
    pub fn new<E: AsRef<str>>(endpoints: &[E]) -> Result<Self, EndpointError> {
        let wrong = |endpoint: &str| EndpointError { endpoint: endpoint.to_owned() };
        let channel = |endpoint: &E| {
            let endpoint = endpoint.as_ref().trim();
            let address =
                if endpoint.contains("://") { endpoint.to_owned() } else { format!("http://{endpoint}") };
            let has_port = address
                .rsplit_once(':')
                .is_some_and(|(_, port)| port.trim_end_matches('/').parse::<u16>().is_ok());
            let server =
                Endpoint::from_shared(address).ok().filter(|_| has_port).ok_or_else(|| wrong(endpoint))?;
            let channel = server.connect_timeout(CONNECT).connect_with_connector_lazy(service_fn(connect));
            Ok((endpoint.to_owned(), channel))
        };
        let servers = endpoints.iter().map(channel).collect::<Result<Arc<[_]>, _>>()?;
        if servers.is_empty() {
            return Err(wrong(""));
        }
        Ok(Self {
            servers,
            preferred: Arc::default(),
            token: None,
            timeout: Duration::from_secs(10),
            needs_leader: false,
        })
    }

    /// Returns the client with another time to wait for each response, instead of ten seconds.
    #[must_use]
    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Returns the client with the token that `Auth/Authenticate` returned; `None` if that has other characters than tokens have.
    #[must_use]
    pub fn with_token(mut self, token: &str) -> Option<Self> {
        self.token = Some(token.parse().ok()?);
        Some(self)
    }

    /// Returns the client with calls and streams that fail, instead of waiting, while a server has no leader.
    #[must_use]
    pub fn requiring_leader(mut self) -> Self {
        self.needs_leader = true;
        self
    }

    /// The endpoints, in the order in which they were given.
    pub fn endpoints(&self) -> impl Iterator<Item = &str> {
        self.servers.iter().map(|(endpoint, _)| endpoint.as_str())
    }

    /// Asks the server that answered last, or else the next one. What may have reached a server is not sent again, since it could be
    /// executed twice.
    ///
    /// # Errors
    ///
    /// The server's, or *unavailable* if no server can be reached.
    pub async fn call<Q, R>(&self, rpc: Rpc<Q, R>, request: Q) -> Result<R, Status>
    where
        Q: Message + Clone + 'static,
        R: Message + Default + 'static,
    {
        let (first, count) = (self.preferred.load(Ordering::Relaxed), self.servers.len());
        let mut answer = Err(Status::unavailable("no server can be reached"));
        for turn in 0..count {
            let server = (first + turn) % count;
            answer = self.call_at(server, rpc, request.clone()).await;
            match &answer {
                Err(status) if is_refused(status) => {}
                // It may have lost its leader or be about to end: others are asked first from now on.
                Err(status) if status.code() == Code::Unavailable => {
                    self.prefer((server + 1) % count);
                    break;
                }
                _ => {
                    self.prefer(server);
                    break;
                }
            }
        }
        answer
    }

    /// Asks the server at the endpoint with this index, and no other.
    ///
    /// # Errors
    ///
    /// The server's, or *unavailable* if it cannot be reached.
    pub async fn call_at<Q, R>(&self, server: usize, rpc: Rpc<Q, R>, request: Q) -> Result<R, Status>
    where
        Q: Message + 'static,
        R: Message + Default + 'static,
    {
        let mut request = self.request(request);
        request.set_timeout(self.timeout);
        let mut grpc = self.connection(server).await?;
        let answer = grpc.unary(request, PathAndQuery::from_static(rpc.path), ProstCodec::default()).await?;
        Ok(answer.into_inner())
    }

    /// Opens a stream of responses, such as that of a watch, at the server that answered last. A procedure that takes one request
    /// gets a stream with one.
    ///
    /// # Errors
    ///
    /// The server's, or *unavailable* if it cannot be reached.
    pub async fn stream<Q, R>(
        &self,
        rpc: Rpc<Q, R>,
        requests: impl Stream<Item = Q> + Send + 'static,
    ) -> Result<Streaming<R>, Status>
    where
        Q: Message + 'static,
        R: Message + Default + 'static,
    {
        let mut grpc = self.connection(self.preferred.load(Ordering::Relaxed)).await?;
        let requests = self.request(requests);
        let answer =
            grpc.streaming(requests, PathAndQuery::from_static(rpc.path), ProstCodec::default()).await?;
        Ok(answer.into_inner())
    }

    /// Asks `server` first from now on; an index of [`endpoints`](Self::endpoints).
    pub fn prefer(&self, server: usize) {
        self.preferred.store(server % self.servers.len(), Ordering::Relaxed);
    }

    /// Returns the index of the leader's endpoint, if one of the endpoints is that of a leader. From now on it is asked first.
    pub async fn find_leader(&self) -> Option<usize> {
        for server in 0..self.servers.len() {
            if let Ok(StatusResponse { header: Some(header), leader, .. }) =
                self.call_at(server, rpc::STATUS, StatusRequest {}).await
                && leader != 0
                && leader == header.member_id
            {
                self.prefer(server);
                return Some(server);
            }
        }
        None
    }

    fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        if self.needs_leader {
            request.metadata_mut().insert("hasleader", AsciiMetadataValue::from_static("true"));
        }
        if let Some(token) = &self.token {
            request.metadata_mut().insert("token", token.clone());
        }
        request
    }

    async fn connection(&self, server: usize) -> Result<Grpc<Channel>, Status> {
        let mut grpc = Grpc::new(self.servers[server].1.clone()).max_decoding_message_size(usize::MAX);
        grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
        Ok(grpc)
    }
}

/// Connects to the host and port of an endpoint.
async fn connect(endpoint: Uri) -> io::Result<TokioIo<Gathered>> {
    let (host, port) = (endpoint.host().unwrap_or_default(), endpoint.port_u16().unwrap_or_default());
    let stream = TcpStream::connect((host.trim_matches(['[', ']']), port)).await?;
    stream.set_nodelay(true)?;
    Ok(TokioIo::new(Gathered::new(stream)))
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.endpoints()).finish()
    }
}

/// Whether there was no connection, so that nothing was sent.
fn is_refused(status: &Status) -> bool {
    let mut next = std::error::Error::source(status);
    while let Some(error) = next {
        if error
            .downcast_ref::<io::Error>()
            .is_some_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
        {
            return true;
        }
        next = error.source();
    }
    false
}
