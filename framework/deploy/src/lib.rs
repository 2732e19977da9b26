//! Runs the nodes of a lab as processes: they talk over TCP, keep their durable state on a disk, and record what happens.
//!
//! The handlers are those that are searched and simulated. A node still handles one event at a time; what it sends leaves only
//! when the state that it persisted before is on the disk.
//!
//! Peers and administrators authenticate with the secret in the folder of the run, or with [`PeerCertificates`]. Only the latter
//! encrypt connections. `docs/clusters.md` describes how to operate a cluster.
//!
//! # The smallest example
//!
//! A program that starts a cluster is also the program of its nodes:
//!
//! ```no_run
//! use std::process::ExitCode;
//! use std::time::Duration;
//!
//! use deploy::Cluster;
//! use framework::testing::LabOptions;
//! use pingpong::PingPong;
//!
//! fn main() -> ExitCode {
//!     if let Some(code) = deploy::enter(&[&PingPong]) {
//!         return code;
//!     }
//!     let program = std::env::current_exe().expect("a program has a path");
//!     let options = LabOptions::default();
//!     let mut cluster = Cluster::create("run".as_ref(), &PingPong, options, &program, None).expect("a new folder");
//!     for node in cluster.plan().nodes.clone().into_keys() {
//!         cluster.start(node, true).expect("a process");
//!     }
//!     cluster.wait_until_ready(Duration::from_secs(10)).expect("the server answers");
//!     cluster.stop();
//!     ExitCode::SUCCESS
//! }
//! ```
//!
//! `cargo lab up` does this for any lab. [`Clients`] send commands and record what they see, and [`Cluster::play`] performs the fault
//! schedules of the crate `runner`. [`replay`] checks a run afterwards. With a [`Gateway`], programs use the nodes that do not know the
//! lab's messages.
//!
//! # The files of a run
//!
//! A run is a folder, with a folder for each node:
//!
//! ```text
//! run/
//!   server1/000001.log     the first log file of server1
//!   server1/000002.log     the next one: it started again, or the first one was long enough
//!   server1/synced         how much of the newest log file was fsynced
//!   server2/000001.log     the first log file of server2
//!   server2/000001.part    a large part of its durable state, which a log file names
//!   server2/000001.state   a checkpoint, from which a replay starts when older logs are deleted
//! ```
//!
//! A log file has a [`Header`] (lab, options, node, hash of the program, durable state at its beginning) and then [`Batch`]es. A
//! batch is a few events that the node handled one after the other, and the [`Change`] of its durable state that they made. It is
//! written in one piece, so both are there or neither is, and before any message that these events sent leaves the node. The
//! durable state on the disk is therefore that of the header with all changes applied.
//!
//! Only [`Event::Request`], a message of a client, has its content in the log. The others name what the handlers produced:
//! [`Event::Deliver`] counts the messages of its sender, and [`Event::Fire`] gives a place in the queue of timers. So a log is
//! read together with the logs of the other nodes and the lab's code: each run is a path of the model that is searched.
//!
//! ```
//! use deploy::{Batch, Change, Event, Header, LogReader, LogWriter};
//! use framework::Address;
//! use framework::testing::LabOptions;
//!
//! # let dir = tempfile::tempdir()?;
//! # let folder = dir.path().join("server1");
//! # std::fs::create_dir(&folder)?;
//! let header = Header {
//!     lab: "raft".to_owned(),
//!     options: LabOptions::default(),
//!     node: Address::server(1),
//!     program: 7,
//!     start: 1,
//!     saved: 0,
//!     durable: None,
//! };
//! let mut log = LogWriter::create(&folder, &header)?;
//! log.append(&Batch { time: 0, events: vec![Event::Init], change: Some(Change::between(b"", b"term 1")) })?;
//! log.sync()?;
//!
//! let logs = deploy::logs(dir.path())?;
//! let mut log = LogReader::open(&logs[&Address::server(1)][0])?;
//! assert_eq!((log.header().lab.as_str(), log.durable()), ("raft", None));
//! let batch = log.next().expect("one batch was written")?;
//! assert_eq!(batch.events, [Event::Init]);
//! assert_eq!(log.durable(), Some(&b"term 1"[..]));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod change;
mod checkpoint;
mod clients;
mod clock;
mod cluster;
mod credentials;
mod descriptors;
mod desk;
mod disk;
mod exit;
mod gateway;
mod log;
mod logging;
mod plan;
mod private;
mod record;
pub mod replay;
mod retention;
mod salvage;
mod server;
mod status;
mod threads;
mod transport;
mod witness;

pub use change::Change;
pub use clients::{ClientError, Clients};
pub use cluster::{Cluster, ClusterError, enter, enter_with};
pub use credentials::{PeerCertificates, Tls, install_tls};
pub use credentials::{Secret, nonce};
pub use disk::DiskError;
pub use exit::abort;
pub use gateway::{Backup, Callers, Entrance, Gateway, Observer};
pub use log::{LogError, LogReader, LogWriter, logs};
pub use plan::{NewNodes, Plan, PlanError, nodes};
pub use record::{Batch, Event, Header};
pub use salvage::{SalvageError, Salvaged, salvage};
pub use server::{ServerError, serve};
pub use status::Status;
