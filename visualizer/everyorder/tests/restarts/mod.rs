//! A trace of release 4e79fd66, in which a node that reads the date restarts twice without a choice of its downtime.

use std::path::Path;
use std::time::UNIX_EPOCH;

use everyorder::asynchronous::{Async, Io, Service};
use everyorder::foreign::Host;
use everyorder::{Address, Model};
use search::record::Asked;
use search::{CancelToken, Settings, State};
use trace::TraceFile;
use trace::question::{Job, Reply};

/// Saves the date of each start.
#[derive(Debug)]
struct Diary;

impl Service for Diary {
    type Node = Vec<u64>;
    type Request = ();
    type Response = ();
    type Call = ();
    type Disk = Vec<u64>;
    type View = Vec<u64>;

    async fn start(&self, io: Io<Self>, disk: Option<Vec<u64>>) -> Vec<u64> {
        let mut dates = disk.unwrap_or_default();
        dates.push(UNIX_EPOCH.elapsed().unwrap().as_secs());
        io.persist(&dates);
        dates
    }

    async fn serve(_: &Vec<u64>, _: Address, (): ()) -> Option<()> {
        None
    }

    fn view(dates: &Vec<u64>) -> Vec<u64> {
        dates.clone()
    }
}

fn model() -> Model {
    Model::new().foreign(&Host::default(), Address::server(1), Async::new(Diary).with_seeds(2))
}

#[test]
fn each_prefix_replays_as_it_was_recorded() {
    let mut file = TraceFile::parse(Path::new("diary.json"), include_bytes!("diary.json")).unwrap();
    let ground = job::replay::Ground {
        asked: Asked::of(&Settings::default(), &[]),
        delivery: Default::default(),
        faults: Default::default(),
        start: State::initial(model().system()).unwrap(),
        origin: Default::default(),
    };
    let views = |file: &TraceFile| {
        let states = file.steps.iter().map(|step| step.after.as_ref().unwrap().fields);
        Vec::from_iter(states.map(|state| trace::model::label::full(&file.pool, state, 200)))
    };
    assert!(views(&file)[6].contains("1735862400"));
    while !file.steps.is_empty() {
        let job = Job::of_events(&file, 0..file.steps.len());
        let reply = job::replay::perform(&ground, &job, &CancelToken::default());
        let Ok(Reply::Ran { trace, stuck: None, .. }) = reply else { panic!("{reply:?}") };
        assert_eq!(views(&trace), views(&file));
        file.steps.pop();
    }
}
