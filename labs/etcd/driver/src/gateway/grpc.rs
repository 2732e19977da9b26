//! Procedures over gRPC.

use hyper::body::{Bytes, Incoming};
use prost::bytes::{Buf, BufMut};
use tokio_stream::StreamExt;
use tonic::body::Body;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::server::Grpc;
use tonic::{Code, Request, Response, Status, Streaming};
use tower::service_fn;

use super::admission::Credentials;
use super::routes::Routes;
use super::streams::{REQUEST_MAX, missing, too_large};

pub(crate) async fn serve(
    routes: &Routes,
    credentials: &Credentials,
    request: hyper::Request<Incoming>,
) -> hyper::Response<Body> {
    let Some(route) = routes.all.iter().find(|route| route.path == request.uri().path()) else {
        return Status::unimplemented("this server does not have the procedure").into_http();
    };
    let mut grpc = Grpc::new(Encoded).max_decoding_message_size(REQUEST_MAX);
    if route.is_stream() {
        let service = service_fn(|request: Request<Streaming<Bytes>>| async move {
            let input = Box::pin(request.into_inner().map(|message| message.map_err(as_in_etcd)));
            route.open(&routes.server, credentials.clone(), input).await.map(Response::new)
        });
        return Box::pin(grpc.streaming(service, request)).await;
    }
    let service = service_fn(|request: Request<Streaming<Bytes>>| async move {
        let mut input = request.into_inner();
        let message = input.message().await.map_err(as_in_etcd)?.ok_or_else(missing)?;
        input.trailers().await?;
        route.call(&routes.server, credentials.clone(), message).await.map(Response::new)
    });
    grpc.client_streaming(service, request).await
}

/// Gives a message that is too large the code that gRPC specifies, instead of tonic's.
fn as_in_etcd(status: Status) -> Status {
    if status.code() == Code::OutOfRange { too_large() } else { status }
}

/// The codec of messages that stay encoded.
struct Encoded;

impl Codec for Encoded {
    type Encode = Vec<u8>;
    type Decode = Bytes;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Encoded {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, message: Vec<u8>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put_slice(&message);
        Ok(())
    }
}

impl Decoder for Encoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}
