//! A search that several processes share, on this machine or on several: starts them, and joins them.

use std::env;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use host::os::sockets;
use host::supervisor::{Progress, Supervision};
use search::{Lost, Peers, Query, Share};
use trace::numbers::{counted, rough};

use crate::options::{Argument, Request};

/// The program that connects the processes. `cargo lab` builds it beside this one.
const CONNECTOR: &str = "dataflow";

/// The first argument of a process that joins those of another one.
pub(crate) const JOIN: &str = "join";

/// The time in which the processes have to end after the search.
const LAST_WORDS: Duration = Duration::from_secs(20);

/// The time between two looks at something that is awaited.
const PAUSE: Duration = Duration::from_millis(20);

/// The processes that search together with this one.
pub(crate) struct Together {
    /// `None` when everything has been said.
    peers: Option<Arc<Peers>>,
    /// The program that connects them, if this process has started it.
    connector: Option<Child>,
}

impl Together {
    /// Starts the other processes of a search on this machine, and waits for those on others.
    pub(crate) fn start(request: &Request, supervision: &'static Supervision) -> Result<Self, String> {
        host::os::require_unix("a search with several processes").map_err(|error| error.to_string())?;

        let hosts = request.hosts.as_deref().unwrap_or_default();
        let this = env::current_exe().map_err(|error| error.to_string())?;
        // An example is built into a folder below the programs.
        let folder = this.ancestors().skip(1).find(|folder| !folder.ends_with("examples"));
        let connector = folder.unwrap_or(&this).join(CONNECTOR);
        let (ours, theirs) = sockets::to_stdin().map_err(|error| error.to_string())?;
        let mut command = Command::new(&connector);
        command
            .arg(request.processes.to_string())
            .arg(hosts)
            .arg(&request.secret_folder)
            .arg(&this)
            .arg(JOIN);
        command.args(Argument::words(&request.arguments));
        let started = command.stdin(theirs).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        // It has a copy of the socket.
        drop(command);
        let connector = started.map_err(|error| {
            format!("cannot start `{}`, which `cargo lab search` builds: {error}", connector.display())
        })?;
        let peers = thread::scope(|scope| {
            let joined = scope.spawn(|| Peers::join(ours));
            // Without a sign of life, a supervisor would end this process.
            while !joined.is_finished() {
                supervision.progress(&Progress::default());
                sleep(PAUSE);
            }
            joined.join().expect("joining does not panic")
        });
        let peers = Some(Arc::new(peers.map_err(|lost| lost.to_string())?));
        Ok(Self { peers, connector: Some(connector) })
    }

    /// Joins the process that has started this one.
    pub(crate) fn join() -> Result<Self, Lost> {
        Ok(Self { peers: Some(Arc::new(Peers::join(sockets::of_stdin()?)?)), connector: None })
    }

    /// Makes a query that of one of these processes. Those of a machine share its memory and its processors.
    pub(crate) fn share(&self, query: &mut Query, processes: usize) {
        query.peers.clone_from(&self.peers);

        let settings = &mut query.settings;
        let memory = settings.max_memory.unwrap_or_else(host::supervisor::default_limit);
        let cores = thread::available_parallelism().map_or(1, std::num::NonZero::get);
        settings.max_memory = Some(memory / processes as u64);
        settings.threads.get_or_insert((cores / processes).max(1));
    }
}

impl Drop for Together {
    /// Ends the search for the others. What is on its way to other machines has to arrive before this process ends.
    fn drop(&mut self) {
        self.peers = None;
        let until = Instant::now() + LAST_WORDS;
        while let Some(connector) = &mut self.connector
            && matches!(connector.try_wait(), Ok(None))
            && Instant::now() < until
        {
            sleep(PAUSE);
        }
    }
}

/// Describes the part of each process, one in a line.
pub(crate) fn lines(shares: &[Share]) -> impl Iterator<Item = String> {
    shares.iter().enumerate().map(|(number, share)| {
        let seconds = share.elapsed.as_secs_f64().max(1e-9);
        #[expect(clippy::cast_precision_loss, reason = "shown with two digits")]
        let rate = share.states as f64 / seconds;
        format!(
            "process {number}: {} ({} a second), {} MB sent, {:.0} % of the time waiting for others",
            counted(share.states, "state"),
            rough(rate),
            share.sent.div_ceil(1_000_000),
            100.0 * share.waited.as_secs_f64() / seconds
        )
    })
}
