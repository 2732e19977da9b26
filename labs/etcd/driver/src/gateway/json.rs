//! Procedures as JSON over HTTP: `POST /v3/kv/range`, as etcd's gRPC gateway has them.

use std::convert::Infallible;
use std::sync::Arc;

use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::{Response, StatusCode};
use serde_json::{Deserializer, Value, json};
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::ReceiverStream;
use tonic::body::Body;
use tonic::{Code, Status};

use super::admission::Credentials;
use super::routes::{Route, Routes};
use super::streams::{REQUEST_MAX, missing, too_large};

/// Returns the procedure at a path.
pub(crate) fn route<'a>(routes: &'a Routes, path: &str) -> Option<&'a Arc<Route>> {
    let path = path.strip_prefix("/v3/").or_else(|| path.strip_prefix("/v3beta/"))?;
    let path = path.strip_prefix("kv/").filter(|path| path.starts_with("lease/")).unwrap_or(path);
    routes.all.iter().find(|route| route.json_path == path)
}

fn response(status: StatusCode, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

pub(crate) fn reply(status: StatusCode, json: &Value) -> Response<Body> {
    response(status, Body::new(Full::new(Bytes::from(json.to_string()))))
}

pub(crate) fn failure(status: &Status) -> Response<Body> {
    let (message, code) = (status.message(), i32::from(status.code()));
    reply(http_status(status), &json!({ "error": message, "message": message, "code": code }))
}

fn http_status(status: &Status) -> StatusCode {
    match status.code() {
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::FailedPrecondition => StatusCode::PRECONDITION_FAILED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

pub(crate) async fn serve(
    routes: &Routes,
    route: &Arc<Route>,
    credentials: Credentials,
    body: Incoming,
) -> Result<Response<Body>, Status> {
    let to_json = route.to_json;
    let mut reader = Reader { body, route: Arc::clone(route), buffer: Vec::new(), is_first: true };
    let first = reader.next().await?.ok_or_else(missing)?;
    if !route.is_stream() {
        if reader.next().await?.is_some() {
            return Err(Status::invalid_argument("expected one JSON object"));
        }
        let answer = route.call(&routes.server, credentials, first).await?;
        return Ok(reply(StatusCode::OK, &to_json(answer.into())?));
    }
    let (more, rest) = mpsc::channel(1);
    let input = Box::pin(tokio_stream::once(Ok(first)).chain(ReceiverStream::new(rest)));
    let mut answers = route.open(&routes.server, credentials, input).await?;
    tokio::spawn(async move {
        while let Some(request) = reader.next().await.transpose()
            && more.send(request).await.is_ok()
        {}
    });
    // An error before the first response decides the HTTP status.
    let first = answers.try_next().await?;
    let lines = tokio_stream::iter(first.map(Ok)).chain(answers).map(move |answer| {
        let line = match answer.and_then(|answer| to_json(answer.into())) {
            Ok(result) => json!({ "result": result }),
            Err(status) => json!({ "error": {
                "grpc_code": i32::from(status.code()),
                "http_code": http_status(&status).as_u16(),
                "http_status": http_status(&status).canonical_reason(),
                "message": status.message(),
            } }),
        };
        Ok::<_, Infallible>(Frame::data(Bytes::from(format!("{line}\n"))))
    });
    Ok(response(StatusCode::OK, Body::new(StreamBody::new(lines))))
}

/// The requests in a body: JSON objects, one after the other.
struct Reader {
    body: Incoming,
    route: Arc<Route>,
    buffer: Vec<u8>,
    is_first: bool,
}

impl Reader {
    /// Returns the next request, encoded. An empty body is one empty request.
    async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        let is_first = std::mem::take(&mut self.is_first);
        loop {
            let text = self.buffer.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&self.buffer);
            let mut values = Deserializer::from_slice(text).into_iter::<Value>();
            // A long value arrives in many pieces, and is not parsed again for each.
            match text.contains(&b'}').then(|| values.next()).flatten() {
                Some(Ok(json)) => {
                    self.buffer = text[values.byte_offset()..].to_vec();
                    let request = (self.route.from_json)(&json).map_err(Status::invalid_argument)?;
                    return if request.len() > REQUEST_MAX {
                        Err(too_large())
                    } else {
                        Ok(Some(request.into()))
                    };
                }
                Some(Err(error)) if !error.is_eof() => {
                    return Err(Status::invalid_argument(format!("expected JSON in UTF-8: {error}")));
                }
                _ if text.len() > 2 * REQUEST_MAX => return Err(too_large()),
                _ => {}
            }
            match self.body.frame().await {
                Some(Ok(frame)) => self.buffer.extend_from_slice(&frame.into_data().unwrap_or_default()),
                Some(Err(error)) => return Err(Status::cancelled(error.to_string())),
                None if text.trim_ascii().is_empty() => return Ok(is_first.then(Bytes::new)),
                None => return Err(Status::invalid_argument("expected a complete JSON object")),
            }
        }
    }
}
