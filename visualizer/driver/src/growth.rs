//! Finds data that grows without limit: the lab's commands are repeated more and more often, in runs of the same seed. A search
//! sees only the first events of a system; data that a node never discards shows later.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::mem::ManuallyDrop;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread;
use std::time::{Duration, Instant};

use framework::Address;
use framework::testing::{Lab, LabOptions, System};
use host::supervisor::{Activity, FatalInput, Noted, Supervision};
use runner::{Failure, FailureKind, Observer, Run, Running, RunningHandler, Settings};

use crate::fault::Fault;
use crate::set_up;

/// The numbers of repetitions of the commands.
const TIMES: [usize; 3] = [10, 20, 40];

/// The limit for the clients in virtual time.
const LIMIT: Duration = Duration::from_secs(600);

/// The largest number of events in a run.
const EVENTS_MAX: u64 = 200_000;

/// The limit for all runs together in real time.
const PATIENCE: Duration = Duration::from_secs(20);

/// The limit for a handler, as in a search.
const HANDLER: Duration = Duration::from_secs(5);

/// The interval at which running handlers are checked.
const LOOK: Duration = Duration::from_millis(100);

/// The result of the runs.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Growth {
    /// The runs ended. The list describes the data that grows.
    Seen(Vec<String>),
    /// A handler has a fault, which the text describes.
    Faulty(Fault, String),
    /// The growth is unknown, for this reason.
    Unknown(String),
}

/// The lists and maps of nodes, by node and path, with their lengths.
type Lengths = BTreeMap<(Address, String), usize>;

/// The name of this activity for a supervisor.
const RUNS: &str = "longer runs, to measure growth";

/// Runs the system that the options describe with more and more commands. A handler that is known to end the process does not
/// run, and is reported.
pub(crate) fn measure(lab: &dyn Lab, options: &LabOptions, supervision: &'static Supervision) -> Growth {
    if let Some(fatal) = supervision.fate_of(Activity::Report, RUNS) {
        // This happened between two handlers: while a node was copied or serialized.
        return Growth::Faulty(fault_of(fatal), format!("code of a node: {}", fatal.problem));
    }
    let _noted = supervision.note_text(Activity::Report, RUNS);
    if options.clients == Some(0) {
        return Growth::Unknown("the system has no clients".to_owned());
    }
    let commands = options.workload.as_deref().or_else(|| lab.default_workload());
    let Some(commands) = commands else { return Growth::Unknown("the lab has no workload".to_owned()) };
    let mut systems = Vec::new();
    for times in TIMES {
        let workload = Some(vec![commands; times].join(","));
        match set_up::scenario(lab, &LabOptions { workload, ..options.clone() }) {
            Ok(scenario) => systems.push(scenario.system),
            Err(error) => return Growth::Unknown(error.to_string()),
        }
    }
    let (tell, told) = mpsc::channel();
    // The thread is abandoned if it hangs; the process ends soon.
    thread::spawn(move || {
        let all: Result<Vec<_>, _> =
            systems.iter().map(|system| lengths(system, supervision, &tell)).collect();
        let _nobody_waits = tell.send(News::Done(all));
    });
    wait(&told)
}

/// A message of the thread that runs the system.
enum News {
    /// A run begins; the value shows the current handler.
    Begins(Running),
    /// This handler is known to end the process and does not run. It is the last message.
    Fatal(Fault, String),
    /// All runs ended, or one failed. It is the last message.
    Done(Result<Vec<Lengths>, Failure>),
}

/// Waits for the end of the runs, or for a handler that prevents it.
fn wait(told: &Receiver<News>) -> Growth {
    let begun = Instant::now();
    let mut running = Running::default();
    loop {
        match told.recv_timeout(LOOK) {
            Ok(News::Begins(next)) => running = next,
            Ok(News::Fatal(fault, what)) => return Growth::Faulty(fault, what),
            Ok(News::Done(Ok(lengths))) => return Growth::Seen(growing(&lengths)),
            Ok(News::Done(Err(failure))) => return of_failure(failure.kind()),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => {
                return Growth::Unknown("a node panicked while it was inspected".to_owned());
            }
        }
        if let Some(hung) = running.handlers().into_iter().find(|handler| handler.elapsed() > HANDLER) {
            return Growth::Faulty(Fault::Hangs, format!("{hung}: it has not returned for {HANDLER:?}"));
        }
        if begun.elapsed() > PATIENCE {
            return Growth::Unknown(format!("the runs took more than {PATIENCE:?}"));
        }
    }
}

fn of_failure(kind: &FailureKind) -> Growth {
    match kind {
        FailureKind::HandlerPanicked(fault) | FailureKind::NotSerializable(fault) => {
            Growth::Faulty(Fault::Panics, fault.to_string())
        }
        FailureKind::HandlerHung(fault) => Growth::Faulty(Fault::Hangs, fault.to_string()),
        other => Growth::Unknown(other.to_string()),
    }
}

/// Tells the supervisor which handler runs. A handler that is known to end the process does not run.
fn note(handler: Option<&RunningHandler>, supervision: &'static Supervision, tell: &Sender<News>) {
    thread_local! {
        // Never dropped at the end of the thread: otherwise the note of a handler that exits would be lost.
        static NOTED: RefCell<ManuallyDrop<Option<Noted<'static>>>> = const { RefCell::new(ManuallyDrop::new(None)) };
    }
    let noted = handler.and_then(|handler| {
        let text = format!("{RUNS}: {handler}");
        if let Some(fatal) = supervision.fate_of(Activity::Report, &text) {
            let _nobody_waits =
                tell.send(News::Fatal(fault_of(fatal), format!("{handler}: {}", fatal.problem)));
            loop {
                thread::park();
            }
        }
        supervision.note_text(Activity::Report, &text)
    });
    drop(ManuallyDrop::into_inner(NOTED.replace(ManuallyDrop::new(noted))));
}

fn fault_of(fatal: &FatalInput) -> Fault {
    if fatal.hangs { Fault::Hangs } else { Fault::Dies }
}

/// Runs a system until its clients are done, and returns the sizes of its collections.
fn lengths(
    system: &System,
    supervision: &'static Supervision,
    tell: &Sender<News>,
) -> Result<Lengths, Failure> {
    let mut settings = Settings::simulated(1);
    settings.events_max = EVENTS_MAX;
    settings.trace_events_max = 0;
    let to = tell.clone();
    settings.observer = Some(Observer::new(move |handler| note(handler, supervision, &to)));
    let mut run = Run::new(system, settings)?;
    let _nobody_waits = tell.send(News::Begins(run.running()));
    run.wait_for_clients(LIMIT)?;
    Ok(run.inspect(|view| {
        let mut lengths = Lengths::new();
        for address in view.addresses() {
            let Some(node) = view.any_node(address) else { continue };
            let is_client = node.as_worker().is_some();
            for (path, length) in node.value().collections() {
                // The commands and results of a client grow with the number of commands.
                if !is_client || path.starts_with("client") {
                    lengths.insert((address, path), length);
                }
            }
        }
        lengths
    }))
}

/// Describes the collections that grow with the number of repetitions. Nodes with the same growth are combined.
fn growing(runs: &[Lengths]) -> Vec<String> {
    let [first, second, third] = runs else { return Vec::new() };
    let mut found: BTreeMap<(&str, [usize; 3]), Vec<Address>> = BTreeMap::new();
    for (place, last) in third {
        let (Some(before), Some(begin)) = (second.get(place), first.get(place)) else { continue };
        let grows = |from: usize, to: usize, times: usize| to >= from + times;
        if grows(*begin, *before, TIMES[1] - TIMES[0]) && grows(*before, *last, TIMES[2] - TIMES[1]) {
            let (address, path) = place;
            found.entry((path, [*begin, *before, *last])).or_default().push(*address);
        }
    }
    let line = |((path, [begin, before, last]), addresses): ((&str, [usize; 3]), Vec<Address>)| {
        let addresses: Vec<String> = addresses.iter().map(Address::to_string).collect();
        format!(
            "{path} of {} has {begin}, {before} and {last} entries after {}, {} and {} times the same commands",
            addresses.join(", "),
            TIMES[0],
            TIMES[1],
            TIMES[2]
        )
    };
    found.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(log: usize, cache: usize) -> Lengths {
        let of = |number, path: &str, length| ((Address::server(number), path.to_owned()), length);
        [of(1, "log", log), of(2, "log", log), of(1, "cache", cache), of(1, "peers", 3)].into()
    }

    #[test]
    fn only_growth_with_the_commands_is_reported() {
        insta::assert_snapshot!(
            growing(&[run(10, 16), run(20, 16), run(40, 17)]).join("\n"),
            @"log of server1, server2 has 10, 20 and 40 entries after 10, 20 and 40 times the same commands"
        );
        // These stop growing, or were discarded.
        assert!(growing(&[run(10, 0), run(20, 0), run(25, 0)]).is_empty());
        assert!(growing(&[run(30, 0), run(10, 0), run(40, 0)]).is_empty());
    }

    #[test]
    fn runs_of_a_lab_end() {
        // The reference solution keeps only the last response of a client.
        let options = LabOptions::default();
        let growth = measure(&clientserver::ClientServer, &options, Supervision::none());
        assert_eq!(growth, Growth::Seen(Vec::new()));
        // Each name is new, so the store has one more entry for each: this is correct, but it is reported.
        let appends = LabOptions { workload: Some("PUT:k-%i:v".to_owned()), ..options };
        let Growth::Seen(found) = measure(&clientserver::ClientServer, &appends, Supervision::none()) else {
            panic!("it hangs")
        };
        assert_eq!(found.len(), 1, "{found:?}");
    }
}
