//! The two directions of a streaming call. Messages cross to gRPC and JSON encoded, so those are compiled once for all procedures.

use std::marker::PhantomData;

use hyper::body::Bytes;
use prost::Message;
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tonic::Status;
use tonic::codegen::BoxStream;

/// The largest request that is read, as etcd has it: more than the largest one that is executed.
pub(crate) const REQUEST_MAX: usize = 1 << 21;

pub(crate) type Input = BoxStream<Bytes>;
pub(crate) type Output = mpsc::Sender<Result<Vec<u8>, Status>>;

pub(crate) fn decode<Q: Message + Default>(bytes: Bytes) -> Result<Q, Status> {
    Q::decode(bytes).map_err(|error| Status::internal(error.to_string()))
}

pub(crate) fn too_large() -> Status {
    Status::resource_exhausted(format!("grpc: received message larger than max ({REQUEST_MAX})"))
}

pub(crate) fn missing() -> Status {
    Status::internal("the request has no message")
}

/// The requests of a stream.
pub(crate) struct Requests<Q>(pub(crate) Input, pub(crate) PhantomData<Q>);

impl<Q: Message + Default> Requests<Q> {
    pub(crate) async fn next(&mut self) -> Result<Option<Q>, Status> {
        self.0.try_next().await?.map(decode).transpose()
    }

    /// Returns the request of a procedure that takes only one.
    pub(crate) async fn only(mut self) -> Result<Q, Status> {
        self.next().await?.ok_or_else(missing)
    }
}

/// The responses of a stream.
pub(crate) struct Responses<R>(pub(crate) Output, pub(crate) PhantomData<R>);

impl<R: Message> Responses<R> {
    /// Sends a response. It waits for a slow reader.
    pub(crate) async fn send(&self, response: R) -> Result<(), Status> {
        self.0.send(Ok(response.encode_to_vec())).await.map_err(|_| Status::cancelled("the client has left"))
    }
}
