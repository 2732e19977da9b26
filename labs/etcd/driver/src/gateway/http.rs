//! The client port: HTTP/1 and HTTP/2, with or without TLS.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use etcd_api::Gathered;
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderValue, ORIGIN};
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use serde_json::json;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;

use super::admission::Credentials;
use super::authority::Tolerant;
use super::routes::Routes;
use super::settings::VERSION;
use super::{grpc, health, json, metrics};
use crate::tls::{self, common_name};

/// The longest TLS handshake.
const HANDSHAKE: Duration = Duration::from_secs(10);

trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

/// The bytes of a stream that the server buffers. A client that sends more than its handler reads has to wait.
const STREAM_WINDOW: u32 = 256 << 10;

/// The same for a connection: so large that stalled streams do not block the others, as in etcd. `h2` also closes a connection whose
/// unread small frames, at up to 256 bytes each, exceed half of this. A full stream of the smallest ones takes a tenth of that.
const CONNECTION_WINDOW: u32 = 256 << 20;

/// The calls of a connection that may be canceled before the server has seen them, as all are that time out while it is paused.
const CANCELED_MAX: usize = 1 << 16;

/// The largest list of headers.
const HEADERS_MAX: u32 = 16 << 10;

/// Serves a connection. `used` is set at its first request.
pub(crate) async fn converse(
    stream: TcpStream,
    used: Arc<AtomicBool>,
    tls: Option<Arc<tls::Clients>>,
    routes: Arc<Routes>,
) -> io::Result<()> {
    let from = stream.peer_addr()?;
    let stream = Gathered::new(stream);
    let (stream, name): (Box<dyn Connection>, Option<Arc<str>>) = match tls {
        None => (Box::new(stream), None),
        Some(tls) => {
            let stream = timeout(HANDSHAKE, tls.acceptor().accept(stream)).await?.inspect_err(|error| {
                // Probes of the port close it without a word.
                if error.kind() != io::ErrorKind::UnexpectedEof {
                    tracing::warn!(%from, "rejected a TLS handshake: {}", tls::rejection(error));
                }
            })?;
            let name = stream.get_ref().1.peer_certificates().and_then(|chain| common_name(chain.first()?));
            (Box::new(stream), name.map(Arc::from))
        }
    };
    let service = service_fn(move |request| {
        used.store(true, Ordering::Relaxed);
        Box::pin(answer(Arc::clone(&routes), name.clone(), request))
    });
    let mut http = auto::Builder::new(TokioExecutor::new());
    // etcd limits neither the streams of a connection nor their errors over its lifetime. Kubernetes keeps hundreds of watches open.
    http.http2()
        .max_concurrent_streams(None)
        .max_local_error_reset_streams(None)
        .max_pending_accept_reset_streams(CANCELED_MAX)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_header_list_size(HEADERS_MAX);
    http.serve_connection(TokioIo::new(Tolerant::new(stream)), service).await.map_err(io::Error::other)
}

async fn answer(
    routes: Arc<Routes>,
    name: Option<Arc<str>>,
    request: Request<Incoming>,
) -> Result<Response<Body>, Infallible> {
    let credentials = Credentials::of(request.headers(), name);
    if request
        .headers()
        .get(CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"))
    {
        return Ok(grpc::serve(&routes, &credentials, request).await);
    }
    Ok(Box::pin(page(&routes, credentials, request)).await.unwrap_or_else(|status| json::failure(&status)))
}

async fn page(
    routes: &Routes,
    credentials: Credentials,
    request: Request<Incoming>,
) -> Result<Response<Body>, Status> {
    let (head, body) = request.into_parts();
    // Any web page could otherwise write to a store on its visitor's machine.
    if head.headers.contains_key(ORIGIN) {
        return Err(Status::permission_denied("requests of web pages are refused"));
    }
    let (path, reads) = (head.uri.path(), matches!(head.method, Method::GET | Method::HEAD));
    Ok(match (json::route(routes, path), path) {
        (Some(route), _) if head.method == Method::POST => {
            json::serve(routes, route, credentials, body).await?
        }
        (_, "/version") if reads => {
            json::reply(StatusCode::OK, &json!({ "etcdserver": VERSION, "etcdcluster": "3.4.0" }))
        }
        (_, "/metrics") if reads => text(StatusCode::OK, metrics::page(routes).await?),
        (_, "/health") if reads => {
            match health::problem(&routes.server, head.uri.query().unwrap_or_default()).await {
                None => json::reply(StatusCode::OK, &json!({ "health": "true" })),
                Some(reason) => json::reply(
                    StatusCode::SERVICE_UNAVAILABLE,
                    &json!({ "health": "false", "reason": reason }),
                ),
            }
        }
        _ if reads && let Some(checks) = health::checks(path) => {
            let (passed, report) =
                health::probe(&routes.server, checks, head.uri.query().unwrap_or_default()).await;
            text(if passed { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, report)
        }
        (Some(_), _) | (_, "/version" | "/metrics" | "/health" | "/livez" | "/readyz") => {
            text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n".to_owned())
        }
        _ => text(StatusCode::NOT_FOUND, "Not Found\n".to_owned()),
    })
}

fn text(status: StatusCode, text: String) -> Response<Body> {
    let mut response = Response::new(Body::new(text));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8"));
    response
}
