//! Groups of servers as processes, used as a newcomer would.

#![expect(
    clippy::unwrap_used,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

mod admission;
mod ask;
mod backups;
mod calls;
mod connections;
mod disks;
mod foreign;
mod http;
mod machines;
mod members;
mod recovery;
mod resources;
mod tls;

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use deploy::Cluster;
use etcd_api::{self as api, Client, rpc};
use framework::Address;
use tokio_stream::StreamExt;
use tonic::{Status, Streaming};

const PROGRAM: &str = env!("CARGO_BIN_EXE_etcd-driver");

/// Longer than anything takes on the slowest machine.
const LONG: Duration = Duration::from_secs(60);

/// Three servers, and maybe others that wait. They end with this value.
struct Group {
    folder: tempfile::TempDir,
    port: u16,
    /// The output of the command that started them.
    started: String,
}

impl Group {
    /// Starts a group whose first server listens for clients at a port. `options` are those of `cargo lab up etcd`.
    fn new(port: u16, options: &[&str]) -> Self {
        let mut group = Self::empty(port);
        let port = port.to_string();
        group.started = group.run(&[&["up", "--detach", "--client-port", &port], options].concat());
        group
    }

    fn empty(port: u16) -> Self {
        Self { folder: tempfile::tempdir().unwrap(), port, started: String::new() }
    }

    /// Starts a group on free ports.
    fn up(options: &str) -> Self {
        Self::new(etcd_bench::free_ports(8).start, &Vec::from_iter(options.split_whitespace()))
    }

    fn output(&self, args: &[&str]) -> Output {
        let folder = if args[0] == "replay" { "--run" } else { "--dir" };
        Command::new(PROGRAM).args(args).arg(folder).arg(self.folder.path()).output().unwrap()
    }

    /// Runs a command of `cargo lab`, and returns its output.
    fn run(&self, args: &[&str]) -> String {
        let output = self.output(args);
        assert!(output.status.success(), "{args:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a command that has to fail with a text.
    fn fails(&self, args: &[&str], text: &str) {
        let output = self.output(args);
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(!output.status.success() && said.contains(text), "{args:?}: {said}");
    }

    /// Stops the group, and replays its run.
    fn replay(&self) -> String {
        self.run(&["down"]);
        self.run(&["replay"])
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn log(&self, server: u16) -> String {
        std::fs::read_to_string(self.path(&format!("server{server}/output"))).unwrap()
    }

    fn cluster(&self) -> Cluster {
        Cluster::open(self.folder.path()).unwrap()
    }

    fn kill(&self, server: u16) {
        self.cluster().kill(Address::server(server));
    }

    async fn start(&self, server: u16) {
        self.cluster().start(Address::server(server), false).unwrap();
        until("it listens", async || TcpStream::connect(self.host(server)).is_ok()).await;
    }

    fn host(&self, server: u16) -> String {
        format!("127.0.0.1:{}", self.port + server - 1)
    }

    fn client(&self, server: u16) -> Client {
        Client::new(&[self.host(server)]).unwrap().with_timeout(LONG)
    }

    async fn status(&self, server: u16) -> api::StatusResponse {
        self.client(server).call(rpc::STATUS, api::StatusRequest {}).await.unwrap()
    }

    /// Returns the leader of three servers, and the two others.
    async fn roles(&self) -> [u16; 3] {
        let mut leader = 0;
        until("a server leads", async || {
            leader = self.status(1).await.leader;
            leader > 0
        })
        .await;
        [0, 1, 2].map(|i| u16::try_from((leader - 1 + i) % 3 + 1).unwrap())
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.output(&["down"]);
    }
}

/// Returns the program, with a hard limit of open files.
fn with_open_files(limit: u32) -> Command {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!(r#"ulimit -n {limit}; exec "$0" "$@""#), PROGRAM]);
    shell
}

async fn until(what: &str, mut is_so: impl AsyncFnMut() -> bool) {
    let begun = Instant::now();
    while !is_so().await {
        assert!(begun.elapsed() < LONG, "a minute passes before {what}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Sends a request of HTTP/1, and returns the status and the body.
fn http(host: &str, request: &str, headers: &str, body: &str) -> (u16, String) {
    let (mut stream, mut text) = (TcpStream::connect(host).unwrap(), String::new());
    stream.set_read_timeout(Some(LONG)).unwrap();
    let request = format!("{request} HTTP/1.0\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len());
    stream.write_all(request.as_bytes()).unwrap();
    stream.read_to_string(&mut text).unwrap();
    (text[9..12].parse().unwrap(), text.split_once("\r\n\r\n").unwrap().1.to_owned())
}

/// Calls a procedure as JSON, which has to succeed.
fn post(host: &str, token: &str, path: &str, body: &str) -> serde_json::Value {
    let header = if token.is_empty() { String::new() } else { format!("Authorization: {token}\r\n") };
    let (status, text) = http(host, &format!("POST /v3/{path}"), &header, body);
    assert_eq!(status, 200, "{path}: {text}");
    serde_json::from_str(&text).unwrap()
}

fn login(host: &str, name: &str) -> String {
    let response = post(host, "", "auth/authenticate", &format!(r#"{{"name":"{name}","password":"pw"}}"#));
    response["token"].as_str().unwrap().to_owned()
}

/// Enables authentication with the users `root` and `ann`, who may use the keys that begin with `a`. Returns their tokens.
fn secure(host: &str) -> [String; 2] {
    let hash = STANDARD.encode(bcrypt::hash("pw", 4).unwrap());
    let names = ["root", "ann"];
    for name in names {
        post(
            host,
            "",
            "auth/user/add",
            &format!(r#"{{"name":"{name}","password":"pw","hashedPassword":"{hash}"}}"#),
        );
        post(host, "", "auth/role/add", &format!(r#"{{"name":"{name}"}}"#));
        post(host, "", "auth/user/grant", &format!(r#"{{"user":"{name}","role":"{name}"}}"#));
    }
    post(
        host,
        "",
        "auth/role/grant",
        r#"{"name":"ann","perm":{"permType":"READWRITE","key":"YQ==","range_end":"Yg=="}}"#,
    );
    post(host, "", "auth/enable", "");
    names.map(|name| login(host, name))
}

async fn put(client: &Client, key: &str, value: impl Into<Vec<u8>>) -> Result<i64, Status> {
    let request = api::PutRequest { key: key.into(), value: value.into(), ..Default::default() };
    Ok(client.call(rpc::PUT, request).await?.header.unwrap().revision)
}

/// Returns the keys with a prefix.
async fn get(client: &Client, prefix: &str, revision: i64) -> Result<Vec<api::KeyValue>, Status> {
    let request = api::RangeRequest {
        key: prefix.into(),
        range_end: format!("{prefix}~").into(),
        revision,
        ..Default::default()
    };
    Ok(client.call(rpc::RANGE, request).await?.kvs)
}

fn watch_of(key: &str, start_revision: i64) -> api::WatchRequest {
    let create = api::WatchCreateRequest { key: key.into(), start_revision, ..Default::default() };
    api::WatchRequest { request_union: Some(api::WatchUnion::Create(create)) }
}

/// An open stream.
struct Open<Q, R> {
    requests: tokio::sync::mpsc::UnboundedSender<Q>,
    responses: Streaming<R>,
}

impl<Q: prost::Message + 'static, R: prost::Message + Default + 'static> Open<Q, R> {
    async fn new(client: &Client, rpc: api::Rpc<Q, R>) -> Self {
        let (requests, sent) = tokio::sync::mpsc::unbounded_channel();
        let responses =
            client.stream(rpc, tokio_stream::wrappers::UnboundedReceiverStream::new(sent)).await.unwrap();
        Self { requests, responses }
    }

    async fn ask(&mut self, request: Q) -> R {
        self.requests.send(request).unwrap();
        self.next().await.unwrap()
    }

    async fn next(&mut self) -> Result<R, Status> {
        tokio::time::timeout(LONG, self.responses.next()).await.unwrap().unwrap()
    }
}
