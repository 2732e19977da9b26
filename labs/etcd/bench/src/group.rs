//! Groups of servers on this machine that last as long as a measurement or a test: of the real etcd, or of this lab.

use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::net::TcpListener;
use std::ops::Range;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use deploy::Cluster;
use etcd_api::{Client, StatusRequest, rpc};
use framework::Address;
use runner::Action;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

/// The program of the real etcd.
const ETCD: &str = "etcd";

/// The time within which a new group has a leader.
const READY: Duration = Duration::from_secs(20);

/// The reason why a group does not run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum GroupError {
    /// The real etcd is not installed.
    #[error("there is no program `etcd`; Debian has it in its packages `etcd-server` and `etcd-client`")]
    NoEtcd,
    /// A file or a process cannot be made.
    #[error("cannot start `{}`: {source}", program.display())]
    Io {
        /// The program.
        program: PathBuf,
        /// The system's reason.
        source: io::Error,
    },
    /// The program of the lab did not start its nodes.
    #[error("`{} up` failed: {output}", program.display())]
    Lab {
        /// The program.
        program: PathBuf,
        /// Its output.
        output: String,
    },
    /// A node cannot be disturbed.
    #[error(transparent)]
    Cluster(#[from] deploy::ClusterError),
    /// The servers have no leader.
    #[error("the servers at {0} have no leader after {READY:?}")]
    NotReady(String),
}

/// A process that ends servers and deletes their folder when this value is dropped, or when this process is gone, however it ended.
#[derive(Debug)]
struct Keeper(Child);

impl Keeper {
    /// `end` is the command that ends the servers: `$1` is their folder, `$2` is `program`, and the keeper's group of processes is 0.
    fn new(end: &str, program: &Path, folder: &Path) -> Result<Self, GroupError> {
        // Its standard input ends with this process. A server that is just ending may still make files, or wait for the others.
        let script =
            format!("trap '' TERM; read -r _; {end}; until rm -rf \"$1\"; do sleep 0.1; done; kill -KILL 0");
        let mut command = Command::new("sh");
        command.args(["-c", &script, "keeper"]).arg(folder).arg(program).process_group(0);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().map(Self).map_err(failed(Path::new("sh")))
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _has_ended = self.0.wait();
    }
}

fn failed(program: &Path) -> impl Fn(io::Error) -> GroupError {
    let program = program.to_owned();
    move |source| match source.kind() {
        io::ErrorKind::NotFound if program == Path::new(ETCD) => GroupError::NoEtcd,
        _ => GroupError::Io { program: program.clone(), source },
    }
}

/// A group of servers in a folder of its own. Both end when this value is dropped, and also when this process is killed.
#[derive(Debug)]
pub struct Group {
    endpoints: Vec<String>,
    servers: Servers,
    keeper: Keeper,
    folder: TempDir,
}

#[derive(Debug)]
enum Servers {
    Etcd { peers: Vec<String>, processes: Vec<Child> },
    Lab(Box<Cluster>),
}

impl Group {
    /// Starts servers of the real etcd, called `server1` and so on, and waits until they have a leader. Their disks are below
    /// `parent`.
    ///
    /// # Errors
    ///
    /// [`GroupError::NoEtcd`] where it is not installed.
    pub fn of_etcd(parent: &Path, servers: u16) -> Result<Self, GroupError> {
        let program = Path::new(ETCD);
        let folder = TempDir::new_in(parent).map_err(failed(parent))?;
        let hosts: Vec<String> = free_ports(2 * servers).map(|port| format!("127.0.0.1:{port}")).collect();
        let (endpoints, peers) = hosts.split_at(servers.into());
        let servers = Servers::Etcd { peers: peers.to_vec(), processes: Vec::new() };
        let keeper = Keeper::new("kill -TERM 0", program, folder.path())?;
        let mut group = Self { endpoints: endpoints.to_vec(), servers, keeper, folder };
        for server in 0..group.endpoints.len() {
            let process = group.etcd(server).spawn().map_err(failed(program))?;
            if let Servers::Etcd { processes, .. } = &mut group.servers {
                processes.push(process);
            }
        }
        group.wait_for_leader()?;
        Ok(group)
    }

    /// The command that runs a server of the real etcd.
    fn etcd(&self, server: usize) -> Command {
        let Servers::Etcd { peers, .. } = &self.servers else { unreachable!("only called for such groups") };
        let name = |server: usize| format!("server{}", server + 1);
        let members = peers.iter().enumerate().map(|(i, peer)| format!("{}=http://{peer}", name(i)));
        let (client, peer) =
            (format!("http://{}", self.endpoints[server]), format!("http://{}", peers[server]));
        let mut command = Command::new(ETCD);
        command.arg("--name").arg(name(server)).arg("--data-dir").arg(self.folder.path().join(name(server)));
        command.args(["--listen-client-urls", &client, "--advertise-client-urls", &client]);
        command.args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer]);
        command.arg("--initial-cluster").arg(members.collect::<Vec<_>>().join(","));
        command.args(["--logger", "zap", "--log-level", "error"]);
        command.stdin(Stdio::null()).stdout(Stdio::null());
        command.process_group(i32::try_from(self.keeper.0.id()).unwrap_or_default());
        let log = File::options().create(true).append(true).open(self.folder.path().join("log"));
        command.stderr(log.map_or_else(|_| Stdio::null(), Stdio::from));
        command
    }

    /// Starts servers of this lab, whose program is `program`, and waits until they have a leader. `options` are some of
    /// `cargo lab up etcd`. Their disks are below `parent`.
    ///
    /// # Errors
    ///
    /// When the program does not start them.
    pub fn of_lab(program: &Path, parent: &Path, servers: u16, options: &[&str]) -> Result<Self, GroupError> {
        Self::with_spares(program, parent, servers, 0, options)
    }

    /// As [`of_lab`](Self::of_lab), with spares. They are not among the [`endpoints`](Self::endpoints).
    pub(crate) fn with_spares(
        program: &Path,
        parent: &Path,
        servers: u16,
        spares: u16,
        options: &[&str],
    ) -> Result<Self, GroupError> {
        let folder = TempDir::new_in(parent).map_err(failed(parent))?;
        let ports: Vec<u16> = free_ports(servers + spares).take(servers.into()).collect();
        let keeper = Keeper::new("\"$2\" down --dir \"$1\"", program, folder.path())?;
        let mut command = Command::new(program);
        command.arg("up").arg("--dir").arg(folder.path()).arg("--detach").args(options);
        command.args(["--servers", &servers.to_string(), "--client-port", &ports[0].to_string()]);
        if spares > 0 {
            command.args(["--spare", &spares.to_string()]);
        }
        let output = command.stdin(Stdio::null()).output().map_err(failed(program))?;
        if !output.status.success() {
            let mut cluster = Cluster::open(folder.path())?;
            let nodes: Vec<Address> = cluster.plan().nodes.keys().copied().collect();
            let runs = nodes.into_iter().all(|node| cluster.process(node).is_some());
            cluster.stop();
            if runs {
                return Err(GroupError::NotReady(format!("127.0.0.1:{}", ports[0])));
            }
            let output = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).trim().to_owned();
            return Err(GroupError::Lab { program: program.to_owned(), output });
        }
        let endpoints = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let servers = Servers::Lab(Box::new(Cluster::open(folder.path())?));
        let group = Self { endpoints, servers, keeper, folder };
        group.wait_for_leader()?;
        Ok(group)
    }

    /// The endpoint of each server, such as `127.0.0.1:2379`.
    pub fn endpoints(&self) -> &[String] {
        &self.endpoints
    }

    /// The folder of the disks.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Waits until every server knows a leader.
    pub(crate) fn wait_for_leader(&self) -> Result<(), GroupError> {
        let begun = Instant::now();
        let not_ready = || GroupError::NotReady(self.endpoints.join(", "));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(failed(self.folder.path()))?;
        runtime.block_on(async {
            let client = Client::new(&self.endpoints).map_err(|_| not_ready())?;
            let client = client.with_timeout(Duration::from_secs(1));
            let mut led = 0;
            while led < self.endpoints.len() {
                let status = client.call_at(led, rpc::STATUS, StatusRequest {}).await;
                if status.is_ok_and(|status| status.leader != 0) {
                    led += 1;
                } else if begun.elapsed() > READY {
                    return Err(not_ready());
                } else {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            }
            Ok(())
        })
    }

    /// The index of the leader, if there is one.
    pub fn leader(&self) -> Option<usize> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
        runtime.block_on(async {
            let client = Client::new(&self.endpoints).ok()?.with_timeout(Duration::from_millis(300));
            client.find_leader().await
        })
    }

    fn node(server: usize) -> Address {
        Address::server(u16::try_from(server + 1).expect("groups are small"))
    }

    /// The numbers of the processes of the servers that run.
    fn processes(&mut self) -> Vec<u32> {
        match &mut self.servers {
            Servers::Etcd { processes, .. } => processes.iter().map(Child::id).collect(),
            Servers::Lab(cluster) => {
                let nodes = (0..self.endpoints.len()).map(Self::node);
                nodes.filter_map(|node| cluster.process(node)?.try_into().ok()).collect()
            }
        }
    }

    /// The processor time that the servers that run have used, all together; `None` where the system does not say it.
    pub(crate) fn processor_time(&mut self) -> Option<Duration> {
        self.processes().into_iter().map(processor_time).sum()
    }

    /// Kills a server, as `kill -9` does; an index of [`endpoints`](Self::endpoints).
    pub fn kill(&mut self, server: usize) {
        match &mut self.servers {
            Servers::Etcd { processes, .. } => {
                // One that has ended is as good as killed.
                let _has_ended = processes[server].kill().and_then(|()| processes[server].wait());
            }
            Servers::Lab(cluster) => cluster.kill(Self::node(server)),
        }
    }

    /// Starts a server that was killed.
    ///
    /// # Errors
    ///
    /// When there cannot be such a process.
    pub(crate) fn restart(&mut self, server: usize) -> Result<(), GroupError> {
        if let Servers::Lab(cluster) = &mut self.servers {
            return Ok(cluster.start(Self::node(server), true)?);
        }
        let process = self.etcd(server).spawn().map_err(failed(Path::new(ETCD)))?;
        if let Servers::Etcd { processes, .. } = &mut self.servers {
            processes[server] = process;
        }
        Ok(())
    }

    /// Stops a server, or continues it.
    ///
    /// # Errors
    ///
    /// When the cluster of the lab refuses it.
    pub(crate) fn pause(&mut self, server: usize, still: bool) -> Result<(), GroupError> {
        match &mut self.servers {
            Servers::Etcd { processes, .. } => {
                let signal = if still { Signal::STOP } else { Signal::CONT };
                let process = i32::try_from(processes[server].id()).ok().and_then(Pid::from_raw);
                // One that has ended stands still for good.
                let _has_ended = process.map(|process| kill_process(process, signal));
                Ok(())
            }
            Servers::Lab(cluster) => {
                let node = Self::node(server);
                Ok(cluster.act(&if still { Action::Pause(node) } else { Action::Resume(node) })?)
            }
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        match &mut self.servers {
            Servers::Etcd { processes, .. } => {
                for process in processes {
                    let _has_ended = process.kill().and_then(|()| process.wait());
                }
            }
            Servers::Lab(cluster) => cluster.stop(),
        }
    }
}

/// Returns ports of this machine that follow each other and are free. They lie below those that systems give to outgoing connections,
/// which could take one before a server does, and above those that the nodes of a cluster choose for each other.
pub fn free_ports(count: u16) -> Range<u16> {
    for _ in 0..1000 {
        let first =
            20_000 + u16::try_from(RandomState::new().hash_one(0) % 10_000).expect("less than 10,000");
        let ports = first..first + count;
        let listeners: Result<Vec<_>, _> =
            ports.clone().map(|port| TcpListener::bind(("127.0.0.1", port))).collect();
        if listeners.is_ok() {
            return ports;
        }
        thread::sleep(Duration::from_millis(1));
    }
    // The server that gets one says which is taken.
    20_000..20_000 + count
}

/// The processor time of a process with all its threads.
fn processor_time(process: u32) -> Option<Duration> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    // The name of the program, in parentheses, may have spaces. After it, the times are the 12th and 13th field.
    let fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks: u64 = fields.map(str::parse::<u64>).sum::<Result<_, _>>().ok()?;
    Some(Duration::from_secs(ticks) / u32::try_from(rustix::param::clock_ticks_per_second()).ok()?)
}

/// Reports that a test cannot run without a tool, where the test harness does not hide it.
///
/// # Panics
///
/// Panics when the variable `CI` is set: there, every tool has to be installed.
pub fn skip_test(why: impl std::fmt::Display) {
    assert!(std::env::var_os("CI").is_none(), "{why}");
    let _unread = writeln!(io::stderr(), "SKIPPED {}: {why}", thread::current().name().unwrap_or("a test"));
}
