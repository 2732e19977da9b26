//! The processes of a cluster on this machine: they are started, watched, disturbed and stopped.

mod join;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use framework::Address;
use framework::testing::{AnyNode, Lab, LabOptions};
use host::os::files;
use host::os::process::{self, Exit, Signal};
use runner::{Action, Schedule};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::Xxh3;

use crate::clients::{self, ClientError, Clients};
use crate::credentials::Secret;
use crate::disk::{self, DiskError};
use crate::exit;
use crate::gateway::Gateway;
use crate::log::{LogError, LogReader, logs};
use crate::plan::{Plan, PlanError, nodes, random};
use crate::private;
use crate::server::{ServerError, serve};
use crate::status::Status;
use crate::transport::{self, Caller, Faults, Frame, Hello};
use crate::witness;

/// The first argument of a process that runs a node.
const ROLE: &str = "run-node";

/// The program of the nodes, in the folder of the run: builds change programs, and a cluster keeps its own.
const PROGRAM: &str = "program";

/// The file with what a node prints.
const OUTPUT: &str = "output";

/// The time within which a process ends that was asked to.
const PATIENCE: Duration = Duration::from_secs(3);

/// The arguments of a process that runs a node.
#[derive(Debug, Serialize, Deserialize)]
struct Role {
    run: PathBuf,
    node: Address,
    tied: bool,
    faults: Vec<Action>,
}

impl Role {
    fn play(&self, labs: &[&dyn Lab], gateway: Option<&dyn Gateway>) -> Result<(), ServerError> {
        let name = Plan::load(&self.run)?.lab;
        let lab = labs.iter().find(|lab| lab.name() == name);
        let lab =
            lab.ok_or_else(|| PlanError::NoNodes(format!("this program does not have the lab `{name}`")))?;
        serve(*lab, &self.run, self.node, self.tied, &self.faults, gateway)
    }
}

/// Runs a node if this process was started for that by a [`Cluster`]. To be called first in the `main` of a program that starts
/// clusters of these labs.
pub fn enter(labs: &[&dyn Lab]) -> Option<ExitCode> {
    enter_with(labs, None)
}

/// Runs a node with a [`Gateway`] if this process was started for that; see [`enter`].
pub fn enter_with(labs: &[&dyn Lab], gateway: Option<&dyn Gateway>) -> Option<ExitCode> {
    let args: Vec<OsString> = std::env::args_os().collect();
    let [_, role, text] = args.as_slice() else { return None };
    if role != ROLE {
        return None;
    }
    let served = serde_json::from_str::<Role>(&text.to_string_lossy()).map_err(|error| error.to_string());
    let served = served.and_then(|role| role.play(labs, gateway).map_err(|error| error.to_string()));
    Some(match served {
        Ok(()) => ExitCode::SUCCESS,
        Err(problem) => {
            let _nobody_reads = io::Write::write_fmt(&mut io::stderr(), format_args!("error: {problem}\n"));
            ExitCode::FAILURE
        }
    })
}

/// The reason why something cannot be done with a cluster.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClusterError {
    /// The plan is missing, or does not fit.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// A file or a process cannot be made.
    #[error("cannot {action} `{}`: {source}", path.display())]
    Io {
        /// The action that failed.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The system's reason.
        source: io::Error,
    },
    /// The disk of a node is lost.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The folder has another cluster.
    #[error("`{}` has a cluster with other nodes, hosts or options; give another folder", run.display())]
    OtherCluster {
        /// The folder.
        run: PathBuf,
    },
    /// The folder has a file that a new cluster or node would replace.
    #[error("`{}` is not part of a cluster, and would be overwritten; move it away, or give another folder", path.display())]
    Foreign {
        /// The file, or the folder of a node.
        path: PathBuf,
    },
    /// Nodes run that were started with another program.
    #[error("{node} runs another build or port; stop the cluster with `down`, and start it again")]
    OlderCode {
        /// One of the nodes.
        node: Address,
    },
    /// All nodes run, and none is ready for clients.
    #[error("all nodes run, but after {0:?} none can answer clients yet")]
    NotReady(Duration),
    /// A process was started and has ended.
    #[error("{node} does not run: {reason}")]
    Ended {
        /// The node.
        node: Address,
        /// The last line that it printed, or how it ended.
        reason: String,
    },
}

fn failed(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> ClusterError {
    let path = path.to_owned();
    move |source| ClusterError::Io { action, path, source }
}

/// A cluster on this machine, whose nodes are processes.
#[derive(Debug)]
pub struct Cluster {
    run: PathBuf,
    plan: Plan,
    /// The processes that this one has started.
    children: BTreeMap<Address, Child>,
    /// The changes of the network so far, for nodes that start later.
    actions: Vec<Action>,
    faults: Arc<Faults>,
    /// The nodes whose processes are stopped, each with the number of `actions` that it knows.
    paused: BTreeMap<Address, usize>,
}

impl Cluster {
    /// Makes a new run in a folder. Its nodes are processes of `program`, whose `main` calls [`enter`]; none is started yet.
    ///
    /// # Errors
    ///
    /// When the lab refuses the options, or the folder cannot be written or has files that would be overwritten.
    pub fn create(
        run: &Path,
        lab: &dyn Lab,
        options: LabOptions,
        program: &Path,
        first_port: Option<u16>,
    ) -> Result<Self, ClusterError> {
        host::os::require_unix("a cluster").map_err(failed("create", run))?;
        match Plan::load(run) {
            Err(PlanError::Missing { .. }) => {}
            Err(error) => return Err(error.into()),
            Ok(_) => return Err(ClusterError::OtherCluster { run: run.to_owned() }),
        }

        let mut ports = Ports::new(first_port);
        let mut plan = Plan::new(lab, options, || format!("127.0.0.1:{}", ports.next()))?;
        plan.secret = Secret::of_run(run)?;
        claim(run, &plan, &plan.active())?;

        clients::begin_names(run).map_err(failed("write", run))?;
        let mut cluster = Self::with(run, plan);
        cluster.set_program(program)?;
        Ok(cluster)
    }

    /// The cluster in a folder, running or not.
    ///
    /// # Errors
    ///
    /// When the folder has no cluster.
    pub fn open(run: &Path) -> Result<Self, ClusterError> {
        Ok(Self::with(run, Plan::load(run)?))
    }

    fn with(run: &Path, plan: Plan) -> Self {
        Self {
            run: run.to_owned(),
            plan,
            children: BTreeMap::new(),
            actions: Vec::new(),
            faults: Arc::default(),
            paused: BTreeMap::new(),
        }
    }

    /// The plan.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// The folder.
    pub fn run(&self) -> &Path {
        &self.run
    }

    /// Changes the plan, for nodes that start from now on.
    ///
    /// # Errors
    ///
    /// When it cannot be written.
    pub fn configure(&mut self, change: impl FnOnce(&mut Plan)) -> Result<(), ClusterError> {
        change(&mut self.plan);
        Ok(self.plan.save(&self.run)?)
    }

    /// Gives a stopped cluster options that add nodes, such as more spares. The present nodes restart with them.
    ///
    /// # Errors
    ///
    /// When the lab refuses the options, or the folder cannot be written.
    pub fn grow(&mut self, lab: &dyn Lab, options: LabOptions) -> Result<(), ClusterError> {
        let all = nodes(lab, &options)?.into_iter().map(|(node, _)| node);
        let new = Vec::from_iter(all.filter(|node| !self.plan.nodes.contains_key(node)));
        make_disks(&self.run, &new)?;

        let mut ports = Ports::new(None);
        for node in new {
            while !self.plan.nodes.contains_key(&node) {
                let host = format!("127.0.0.1:{}", ports.next());
                if !self.plan.nodes.values().any(|taken| *taken == host) {
                    self.plan.nodes.insert(node, host);
                }
            }
        }
        self.configure(|plan| plan.options = options)
    }

    /// Lets a cluster that has never run begin from a backup, which its [`Gateway`] loads.
    ///
    /// # Errors
    ///
    /// When the folder cannot be written.
    pub fn restore(&mut self, backup: &[u8]) -> Result<(), ClusterError> {
        // In this order, a failure leaves a cluster that refuses clients, not an empty one that serves them.
        self.configure(|plan| plan.restored = true)?;
        let path = Plan::backup(&self.run);
        private::replace(&path, &[backup]).map_err(failed("write", &path))
    }

    /// Prepares another start: nodes that do not run yet will be processes of this program, and have ports from this one on.
    ///
    /// # Errors
    ///
    /// When nodes still run with another program or port, or the folder cannot be written.
    pub fn renew(&mut self, program: &Path, first_port: Option<u16>) -> Result<(), ClusterError> {
        let nodes: Vec<Address> = self.plan.nodes.keys().copied().collect();
        let running = nodes.into_iter().find(|node| self.process(*node).is_some());
        if let Some(node) = running {
            let is_same = hash(program)? == self.plan.program && first_port.is_none();
            return if is_same { Ok(()) } else { Err(ClusterError::OlderCode { node }) };
        }
        if first_port.is_some() {
            let mut ports = Ports::new(first_port);
            self.plan.nodes.values_mut().for_each(|host| *host = format!("127.0.0.1:{}", ports.next()));
        }
        self.set_program(program)
    }

    /// Makes the next nodes processes of a program.
    fn set_program(&mut self, program: &Path) -> Result<(), ClusterError> {
        if self.plan.secret == Secret::default() {
            let path = self.run.join(Secret::FILE);
            self.plan.secret = Secret::create(&path).map_err(failed("write", &path))?;
        }
        self.plan.program = hash(program)?;
        keep_program(&self.run, program)?;
        Ok(self.plan.save(&self.run)?)
    }

    /// Starts a node, if it does not run. If it is `tied`, it ends with this process.
    ///
    /// # Errors
    ///
    /// When there cannot be such a process.
    pub fn start(&mut self, node: Address, tied: bool) -> Result<(), ClusterError> {
        if self.process(node).is_some() {
            return Ok(());
        }
        let role = Role { run: self.run.clone(), node, tied, faults: self.actions.clone() };
        let role = serde_json::to_string(&role).expect("a role has plain fields");
        let folder = disk::folder(&self.run, node);
        if !folder.is_dir() {
            return Err(DiskError::Lost { node, folder }.into());
        }
        let output = folder.join(OUTPUT);
        let file = files::private_options()
            .create(true)
            .append(true)
            .open(&output)
            .map_err(failed("write", &output))?;
        let program = self.run.join(PROGRAM);
        let mut command = Command::new(&program);
        command.args([ROLE, &role]).stdin(if tied { Stdio::piped() } else { Stdio::null() });
        // Ctrl-C is for this process only.
        process::shield(&mut command);
        let spawned = file.try_clone().and_then(|out| command.stdout(out).stderr(file).spawn());
        self.children.insert(node, spawned.map_err(failed("start", &program))?);
        self.paused.remove(&node);
        Ok(())
    }

    /// The number of a node's process, if it has one.
    pub fn process(&mut self, node: Address) -> Option<i32> {
        if let Some(child) = self.children.get_mut(&node)
            && let Ok(None) = child.try_wait()
        {
            return i32::try_from(child.id()).ok();
        }
        disk::process(&self.run, node)
    }

    /// Sends a signal to a node's process; returns whether it has one.
    fn signal(&mut self, node: Address, signal: Signal) -> bool {
        self.process(node).is_some_and(|number| process::signal(number, signal).is_ok())
    }

    /// Kills a node's process, as `kill -9` does, and waits until it is gone. It has no chance to save or send anything.
    pub fn kill(&mut self, node: Address) {
        if self.signal(node, Signal::Kill) {
            self.wait_for_end(node, PATIENCE);
        }
    }

    /// Returns whether a node's process ends in time.
    fn wait_for_end(&mut self, node: Address, time: Duration) -> bool {
        let begun = Instant::now();
        while self.process(node).is_some() {
            if begun.elapsed() > time {
                return false;
            }
            thread::sleep(Duration::from_millis(5));
        }
        true
    }

    /// Ends all nodes. Those that do not end by themselves are killed.
    pub fn stop(&mut self) {
        let nodes: Vec<Address> = self.plan.nodes.keys().copied().collect();
        for node in &nodes {
            if self.paused.remove(node).is_some() {
                self.signal(*node, Signal::Continue);
            }
            self.tell(*node, Frame::Stop);
        }
        for node in nodes {
            if !self.wait_for_end(node, PATIENCE) {
                self.kill(node);
            }
        }
    }

    /// Returns the nodes that have run and never saved anything: when they start again, they have forgotten all.
    ///
    /// # Errors
    ///
    /// When a log cannot be read.
    pub fn without_durable_state(&self) -> Result<Vec<Address>, LogError> {
        let mut found = Vec::new();
        for (node, files) in logs(&self.run)? {
            let last = files.last().map(|file| LogReader::open(file)).transpose()?;
            if let Some(mut log) = last {
                while log.saved() == 0 && log.next().transpose()?.is_some() {}
                found.extend((log.saved() == 0).then_some(node));
            }
        }
        Ok(found)
    }

    fn hello(&self) -> Hello {
        Hello::new(&self.plan, Caller::Clients(Vec::new()))
    }

    /// Sends a frame to a node without waiting for it.
    fn tell(&self, node: Address, frame: Frame) {
        if let Some(host) = self.plan.nodes.get(&node) {
            // A node that does not run needs no word.
            let _not_running = transport::tell(host, &self.hello(), &frame);
        }
    }

    /// Asks a node for its state.
    ///
    /// # Errors
    ///
    /// The reason for the missing answer, in words.
    pub fn status(&mut self, node: Address) -> Result<Status, String> {
        self.ask(node, &[Frame::Ask])
    }

    fn ask(&mut self, node: Address, frames: &[Frame]) -> Result<Status, String> {
        let host = self.plan.nodes.get(&node).ok_or_else(|| format!("the cluster has no node `{node}`"))?;
        let answer = transport::ask(host, &self.hello(), frames);
        // The processes of other machines cannot be seen from here.
        let is_here = disk::folder(&self.run, node).exists();
        match answer {
            Ok(Frame::Report(status)) => Ok(*status),
            Ok(_) => Err("it answers something else".to_owned()),
            Err(_) if is_here && self.process(node).is_none() => Err(self.ending(node)),
            Err(error) => Err(format!("it does not answer: {error}")),
        }
    }

    /// The reason why a node does not run: the one that it recorded, its last output, or its exit status.
    fn ending(&mut self, node: Address) -> String {
        let folder = disk::folder(&self.run, node);
        let child =
            self.children.get_mut(&node).and_then(|child| Some((child.id(), child.try_wait().ok()??)));
        let recorded = exit::recorded(&folder);
        let Some((process, status)) = child.filter(|(_, status)| !status.success()) else {
            let reason = recorded.map(|(_, reason)| format!(": {reason}"));
            return format!("it does not run{}", reason.unwrap_or_default());
        };
        match (Exit::from(status), recorded) {
            (Exit::Signal(signal), _) => format!("it was killed by signal {signal}"),
            (_, Some((writer, reason))) if writer == process && reason != exit::KILLED => reason,
            _ => last_line(&folder.join(OUTPUT)).unwrap_or_else(|| status.to_string()),
        }
    }

    /// Waits until all nodes run and one of them is ready for clients, as far as it is known.
    ///
    /// # Errors
    ///
    /// When a node's process ends, or time is up.
    pub fn wait_until_ready(&mut self, time: Duration) -> Result<(), ClusterError> {
        let begun = Instant::now();
        let nodes = self.plan.active();
        loop {
            let answers: Vec<_> = nodes.iter().map(|node| (*node, self.status(*node))).collect();
            let is_ready = |(_, status): &(Address, Result<Status, String>)| {
                status.as_ref().is_ok_and(|status| status.ready != Some(false))
            };
            if answers.iter().all(|(_, status)| status.is_ok()) && answers.iter().any(is_ready) {
                return Ok(());
            }
            for (node, answer) in answers {
                let Err(reason) = answer else { continue };
                if self.process(node).is_none() {
                    // It may have ended only after it was asked, and its last words say more than a lost connection.
                    return Err(ClusterError::Ended { node, reason: self.ending(node) });
                }
                if begun.elapsed() > time {
                    return Err(ClusterError::Ended { node, reason });
                }
            }
            if begun.elapsed() > time {
                return Err(ClusterError::NotReady(time));
            }
            thread::sleep(Duration::from_millis(10));
        }
    }

    /// Performs an action of a schedule of [`runner`] on the real processes: a crash is a `kill -9`, a pause a `SIGSTOP`. A crash in
    /// a handler is a crash between two, because a process saves and sends all effects of a handler or none.
    ///
    /// # Errors
    ///
    /// When a node cannot be started.
    pub fn act(&mut self, action: &Action) -> Result<(), ClusterError> {
        match action {
            Action::Crash(node) | Action::CrashInHandler { node, .. } => self.kill(*node),
            Action::Restart(node) => self.start(*node, true)?,
            Action::Pause(node) => {
                if self.signal(*node, Signal::Stop) {
                    self.paused.entry(*node).or_insert(self.actions.len());
                }
            }
            Action::Resume(node) => {
                if let Some(known) = self.paused.remove(node) {
                    self.signal(*node, Signal::Continue);
                    if known < self.actions.len() {
                        let missed = Frame::Act(self.actions[known..].to_vec());
                        let _not_running = self.ask(*node, &[missed, Frame::Ask]);
                    }
                }
            }
            other => self.change_network(other),
        }
        Ok(())
    }

    fn change_network(&mut self, action: &Action) {
        self.faults.act(std::slice::from_ref(action));
        self.actions.push(action.clone());
        let nodes: Vec<Address> = self.plan.nodes.keys().copied().collect();
        for node in nodes {
            let frame = Frame::Act(vec![action.clone()]);
            if !self.paused.contains_key(&node) {
                // A node that does not run learns it when it starts.
                let _not_running = self.ask(node, &[frame, Frame::Ask]);
            }
        }
    }

    /// Performs the actions of a schedule at their times, from now on.
    ///
    /// # Errors
    ///
    /// As [`act`](Self::act).
    pub fn play(&mut self, schedule: &Schedule) -> Result<(), ClusterError> {
        let begun = Instant::now();
        schedule.entries().iter().try_for_each(|(at, action)| {
            thread::sleep(at.saturating_sub(begun.elapsed()));
            self.act(action)
        })
    }

    /// Connects clients of the cluster: nodes with a workload, as a [`Lab`] builds them.
    ///
    /// # Errors
    ///
    /// When they cannot start.
    pub fn clients(&self, workers: Vec<Box<dyn AnyNode>>) -> Result<Clients, ClientError> {
        Clients::connect(&self.run, &self.plan, workers, Arc::clone(&self.faults))
    }
}

/// Makes a folder that of a new cluster, with disks for some nodes. If a file is in the way, nothing is changed.
fn claim(run: &Path, plan: &Plan, nodes: &[Address]) -> Result<(), ClusterError> {
    for path in [run.join(PROGRAM), run.join(clients::NAMES), Plan::backup(run)] {
        refuse_existing(path)?;
    }
    make_disks(run, nodes)?;

    // Before any other file, so that the next start after a kill knows them for ours.
    Ok(plan.save(run)?)
}

/// Makes the folders of new nodes, or takes empty ones. If a file is in the way, nothing is changed.
fn make_disks(run: &Path, nodes: &[Address]) -> Result<(), ClusterError> {
    let folders = Vec::from_iter(nodes.iter().map(|node| disk::folder(run, *node)));
    for folder in &folders {
        refuse_existing(witness::progress_file(folder))?;
        if !fs::read_dir(folder).is_ok_and(|mut files| files.next().is_none()) {
            refuse_existing(folder.clone())?;
        }
    }

    private::folder(run).map_err(failed("create", run))?;
    folders.iter().try_for_each(|folder| private::folder(folder).map_err(failed("create", folder)))
}

fn refuse_existing(path: PathBuf) -> Result<(), ClusterError> {
    if path.symlink_metadata().is_ok() { Err(ClusterError::Foreign { path }) } else { Ok(()) }
}

/// Gives a run a copy of its program: builds change programs, and all nodes of a cluster need the same.
fn keep_program(run: &Path, program: &Path) -> Result<(), ClusterError> {
    let own = run.join(PROGRAM);
    if own == program {
        return Ok(());
    }
    let _was_not_there = fs::remove_file(&own);
    // On the same disk it takes no space and no time.
    let copied = fs::hard_link(program, &own).or_else(|_| fs::copy(program, &own).map(drop));
    copied.map_err(failed("copy the program to", &own))
}

/// The last line of a file that is not empty.
fn last_line(path: &Path) -> Option<String> {
    let mut file = File::open(path).ok()?;
    let len = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(len.saturating_sub(4096))).ok()?;
    let mut end = Vec::new();
    file.read_to_end(&mut end).ok()?;
    let end = String::from_utf8_lossy(&end).into_owned();
    let last = end.lines().rev().map(str::trim).find(|line| !line.is_empty())?;
    Some(last.strip_prefix("error: ").unwrap_or(last).to_owned())
}

/// A hash of a program.
fn hash(program: &Path) -> Result<u64, ClusterError> {
    let mut file = File::open(program).map_err(failed("read", program))?;
    let (mut hash, mut buffer) = (Xxh3::new(), vec![0; 1 << 20]);
    loop {
        match file.read(&mut buffer).map_err(failed("read", program))? {
            0 => return Ok(hash.digest()),
            len => hash.update(&buffer[..len]),
        }
    }
}

/// Ports for nodes: those from a number on, or free ones.
struct Ports {
    next: Option<u16>,
    /// Keeps the free ones from being found twice.
    taken: Vec<TcpListener>,
}

impl Ports {
    fn new(first: Option<u16>) -> Self {
        Self { next: first, taken: Vec::new() }
    }

    fn next(&mut self) -> u16 {
        if let Some(next) = &mut self.next {
            let port = *next;
            *next = next.checked_add(1).unwrap_or(1024);
            return port;
        }
        loop {
            // Below those that systems give to outgoing connections, which could take it before the node does, and those that tests of
            // gateways listen on.
            let port = 10_000 + u16::try_from(random() % 10_000).expect("less than 10,000");
            if let Ok(listener) = TcpListener::bind(("127.0.0.1", port)) {
                self.taken.push(listener);
                return port;
            }
        }
    }
}
