//! The API of etcd, version 3: messages, procedures and errors, for servers and clients, and a small client.
//!
//! The messages are written by hand with the field numbers of etcd, so that nothing but Rust is needed to build them. The same
//! definitions give their [`Json`] form.
//!
//! ```no_run
//! use etcd_api::{Client, PutRequest, rpc};
//!
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! let client = Client::new(&["127.0.0.1:2379", "127.0.0.1:2380"])?;
//! let request = PutRequest { key: b"a".to_vec(), value: b"b".to_vec(), ..PutRequest::default() };
//! let response = client.call(rpc::PUT, request).await?;
//! println!("revision {}", response.header.unwrap_or_default().revision);
//! # Ok(())
//! # }
//! ```

mod client;
mod error;
mod gathered;
#[macro_use]
mod json;
mod messages;
pub mod rpc;

pub use client::{Client, EndpointError};
pub use error::ApiError;
pub use gathered::Gathered;
pub use json::Json;
pub use messages::*;
pub use rpc::Rpc;
