//! Performs each job in its own supervised process, while the viewer continues.

use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use host::supervisor::{CancelToken, Progress, Supervised as Outcome, Supervisor, address_space};
use trace::question::{Ask, Job, Reply};
use trace::text::one_line;

/// The time limit of a handler. A search supervises its own handlers; for replayed events, the supervisor allows four times as
/// much.
const HANDLER_TIME: Duration = Duration::from_secs(5);
const REPLAYED_TIME: Duration = Duration::from_millis(1_250);

/// Performs jobs.
pub(crate) trait Engine: Debug + Send {
    /// Starts a job.
    fn start(&self, job: Job) -> Running;
}

/// The answer to a job, or the reason why there was none.
pub(crate) type Performed = Result<Reply, String>;

/// A job that is being performed.
#[derive(Debug)]
pub(crate) struct Running {
    done: Receiver<Performed>,
    cancel: CancelToken,
    progress: Arc<Mutex<Option<Progress>>>,
    begun: Instant,
}

impl Running {
    /// The result, if the job is done.
    pub(crate) fn poll(&self) -> Option<Performed> {
        match self.done.try_recv() {
            Ok(performed) => Some(performed),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => Some(lost()),
        }
    }

    /// Waits for the result.
    pub(crate) fn wait(&self) -> Performed {
        self.done.recv().unwrap_or_else(|_| lost())
    }

    /// Asks the job to end.
    pub(crate) fn cancel(&self) {
        self.cancel.cancel();
    }

    /// The progress in words.
    pub(crate) fn progress(&self) -> String {
        let progress = self.progress.lock().unwrap_or_else(PoisonError::into_inner);
        let searched = progress.as_ref().map_or_else(String::new, |progress| {
            format!("{} states, depth {}, ", trace::numbers::grouped(progress.states), progress.depth)
        });
        format!("{searched}{} s", self.begun.elapsed().as_secs())
    }
}

fn lost() -> Performed {
    Err("the thread that waited for the answer ended without one".to_owned())
}

/// Performs each job in a process of its own: the driver of the lab.
#[derive(Clone, Debug)]
pub(crate) struct Supervised {
    /// The path of the driver.
    pub(crate) driver: PathBuf,
}

impl Engine for Supervised {
    fn start(&self, job: Job) -> Running {
        let (send, done) = mpsc::channel();
        let (cancel, progress) = (CancelToken::default(), Arc::new(Mutex::new(None)));
        let running =
            Running { done, cancel: cancel.clone(), progress: Arc::clone(&progress), begun: Instant::now() };
        let driver = self.driver.clone();
        std::thread::spawn(move || {
            // The viewer may have ended.
            let _ended = send.send(run(&driver, &job, cancel, progress));
        });
        running
    }
}

fn run(driver: &Path, job: &Job, cancel: CancelToken, progress: Arc<Mutex<Option<Progress>>>) -> Performed {
    let request = serde_json::to_string(job)
        .map_err(|error| format!("the question cannot be written down: {error}"))?;
    // A test searches on its way to the stage of the trace.
    let searches = matches!(job.ask, Ask::Search { .. }) || job.way.test().is_some();
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let supervisor = Supervisor {
        request,
        memory: Some(address_space(None, threads)),
        handler_time: if searches { HANDLER_TIME } else { REPLAYED_TIME },
        cancel: cancel.clone(),
        progress: Some(Arc::new(move |now: &Progress| {
            *progress.lock().unwrap_or_else(PoisonError::into_inner) = Some(*now);
        })),
        ..Supervisor::default()
    };
    match supervisor.run(&mut Command::new(driver)) {
        Ok(outcome) => performed(&outcome, &cancel),
        Err(error) => Err(format!("cannot start the process that runs the handlers: {error}")),
    }
}

fn performed(outcome: &Outcome, cancel: &CancelToken) -> Performed {
    match &outcome.result {
        Ok(bytes) => serde_json::from_slice::<Result<Reply, String>>(bytes)
            .unwrap_or_else(|error| {
                Err(format!("the process that runs the handlers answered something else: {error}"))
            })
            .and_then(|reply| verified(&reply).map(|()| reply)),
        Err(_) if cancel.is_canceled() => Err("given up".to_owned()),
        Err(death) => Err(one_line(&death.to_string())),
    }
}

/// Checks that the references in the traces of an answer are valid.
fn verified(reply: &Reply) -> Result<(), String> {
    let traces = match reply {
        Reply::Ran { trace, .. } | Reply::Found { trace, .. } => vec![&**trace],
        Reply::Orders(orders) => orders.iter().map(|order| &order.trace).collect(),
        Reply::Nothing(_) => Vec::new(),
    };
    traces.into_iter().try_for_each(|trace| {
        trace
            .verify()
            .map_err(|problem| format!("the process that runs the handlers answered nonsense: {problem}"))
    })
}

/// Performs jobs in this process, at once: for tests.
#[cfg(test)]
pub(crate) struct Inside(pub(crate) Arc<dyn framework::testing::Lab>);

#[cfg(test)]
impl Debug for Inside {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Inside")
    }
}

#[cfg(test)]
impl Engine for Inside {
    fn start(&self, job: Job) -> Running {
        let (send, done) = mpsc::channel();
        let cancel = CancelToken::default();
        let reply = driver::perform(self.0.as_ref(), &job, &cancel, host::supervisor::Supervision::none())
            .and_then(|reply| verified(&reply).map(|()| reply));
        send.send(reply).unwrap();
        Running { done, cancel, progress: Arc::default(), begun: Instant::now() }
    }
}
