//! An isolated async service, written against commit 892dd6c7. Its stored trace has RPCs, sleeps, writes and a choice of downtime.

use std::cell::RefCell;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use everyorder::asynchronous::{Async, Caller, Io, Service};
use everyorder::foreign::Host;
use everyorder::{Address, Model, Workload};
use search::record::Asked;
use search::{CancelToken, Settings, State};
use trace::TraceFile;
use trace::question::{Job, Reply};

const SERVER: Address = Address::server(1);

/// Saves the date of each request, in milliseconds.
#[derive(Debug)]
struct Notary;

struct Running {
    io: Io<Notary>,
    dates: RefCell<Vec<u64>>,
}

impl Service for Notary {
    type Node = Running;
    type Request = ();
    type Response = u64;
    type Call = ();
    type Disk = Vec<u64>;
    type View = Vec<u64>;

    async fn start(&self, io: Io<Self>, disk: Option<Vec<u64>>) -> Running {
        Running { io, dates: RefCell::new(disk.unwrap_or_default()) }
    }

    async fn serve(node: &Running, _: Address, (): ()) -> Option<u64> {
        std::thread::sleep(Duration::from_millis(20));
        let date = u64::try_from(UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
        node.dates.borrow_mut().push(date);
        node.io.write(Self::view(node)).await;
        Some(date)
    }

    fn view(node: &Running) -> Vec<u64> {
        node.dates.borrow().clone()
    }
}

fn model() -> Model {
    Model::new().foreign(&Host::default(), SERVER, Async::new(Notary).with_seeds(2)).client(
        Address::client(1),
        Caller::<Notary>::new([SERVER]),
        Workload::commands([(), ()]),
    )
}

fn stored_trace(release: &str) -> TraceFile {
    let archive = format!("{}/../../tests/project/stored/{release}.tar.gz", env!("CARGO_MANIFEST_DIR"));
    let output = Command::new("tar").args(["-xzOf", &archive, "async.json"]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    TraceFile::parse(Path::new("async.json"), &output.stdout).unwrap()
}

/// Returns the state of each step's node, and the messages that it sent.
fn effects(file: &TraceFile) -> Vec<Vec<String>> {
    let of_steps = file.steps.iter().map(|step| {
        let sent = step.sent.iter().map(|id| file.messages[*id as usize].value);
        let values = step.after.iter().map(|state| state.fields).chain(sent);
        values.map(|value| trace::model::label::full(&file.pool, value, 500)).collect()
    });
    of_steps.collect()
}

#[test]
fn the_stored_trace_replays_as_it_was_recorded() {
    assert_replays("892dd6c7");
}

#[test]
fn the_trace_of_the_sixth_release_replays_as_it_was_recorded() {
    assert_replays("889adbf7");
}

fn assert_replays(release: &str) {
    let file = stored_trace(release);
    assert_eq!(file.steps.len(), 11);

    let ground = job::replay::Ground {
        asked: Asked::of(&Settings::default(), &[]),
        delivery: Default::default(),
        faults: Default::default(),
        start: State::initial(model().system()).unwrap(),
        origin: Default::default(),
    };
    let job = Job::of_events(&file, 0..file.steps.len());
    let reply = job::replay::perform(&ground, &job, &CancelToken::default());

    let Ok(Reply::Ran { trace, stuck: None, .. }) = reply else { panic!("{reply:?}") };
    assert_eq!(effects(&trace), effects(&file));
}
