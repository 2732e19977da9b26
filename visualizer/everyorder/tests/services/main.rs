//! Small services that each use one feature of tokio or of `Io`, searched and simulated.
#![cfg(test)]
#![cfg(tokio_unstable)]

mod clocks;
mod isolated;
mod limits;
mod orders;
mod restarts;
mod script;
mod statics;
mod waits;

use std::cell::RefCell;
use std::collections::HashSet;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use everyorder::asynchronous::{Async, Caller, Clock, Event, Io, Service};
use everyorder::foreign::Host;
use framework::Address;
use framework::testing::{Action, Guidance, Healing, Links, Outcome, Predicate, System, Workload, predicate};
use search::{Query, Results, Settings, State, Strategy};
use tokio::task::{spawn_blocking, spawn_local, yield_now};
use tokio::time::{Instant, sleep, timeout};

const FIRST: Address = Address::server(1);
const SECOND: Address = Address::server(2);
const SECONDS: Duration = Duration::from_secs(90);

/// The kinds of calls. Each records numbers, which are the node's view.
#[derive(Clone, Copy, Debug)]
enum Probe {
    Select,
    Seed,
    Sleep,
    Blocking,
    Rpc,
    /// Sends its number of starts, and notes the reply.
    RpcAfterRestart,
    Retry,
    Write,
    Log,
    TaskPanic,
    BlockingPanic,
    BusyLoop,
    HashOrder,
    StdClock,
    Static,
    /// Reads a static variable only from its seventh call on, when calls are rarely repeated.
    LateStatic,
}

struct Probed {
    probe: Probe,
    io: Io<Probe>,
    disk: u64,
    notes: Rc<RefCell<Vec<u64>>>,
}

impl Service for Probe {
    type Node = Probed;
    type Request = u64;
    type Response = u64;
    type Call = ();
    type Disk = u64;
    type View = Vec<u64>;

    async fn start(&self, io: Io<Self>, disk: Option<u64>) -> Probed {
        let notes = Rc::new(RefCell::new(Vec::new()));
        match self {
            Self::RpcAfterRestart => io.persist(&(disk.unwrap_or(0) + 1)),
            Self::Write => notes.borrow_mut().extend(disk),
            Self::Log => tracing::warn!("started"),
            _ => {}
        }
        Probed { probe: *self, io, disk: disk.unwrap_or(0), notes }
    }

    async fn serve(_: &Probed, _: Address, request: u64) -> Option<u64> {
        Some(request)
    }

    async fn call(node: &Probed, (): ()) {
        static COUNTER: AtomicU64 = AtomicU64::new(0);
        let (io, notes) = (node.io.clone(), Rc::clone(&node.notes));
        let note = move |number| notes.borrow_mut().push(number);
        match node.probe {
            Self::Select => tokio::select! { () = async {} => note(1), () = async {} => note(2) },
            Self::Seed => note(io.seed()),
            Self::Sleep => {
                let began = Instant::now();
                sleep(SECONDS).await;
                note(began.elapsed().as_secs());
            }
            Self::Blocking => {
                let job = spawn_blocking(|| 7);
                std::thread::yield_now();
                note(job.is_finished().into());
                note(job.await.unwrap());
            }
            Self::Rpc => {
                note(timeout(SECONDS, io.rpc(SECOND, 7)).await.map_or(0, |reply| reply.unwrap_or(1)))
            }
            Self::RpcAfterRestart => note((io.rpc(SECOND, node.disk).await == Ok(node.disk)).into()),
            Self::Retry => {
                while timeout(SECONDS, io.rpc(SECOND, 7)).await.is_err() {}
                note(7);
            }
            Self::Write => {
                io.write(5).await;
                note(1);
            }
            Self::Log => {
                tracing::warn!("called");
                note(1);
            }
            Self::TaskPanic => {
                let first = tokio::spawn(async { panic!("in a task") });
                tokio::spawn(async { first.await.unwrap() });
            }
            Self::BlockingPanic => drop(spawn_blocking(|| panic!("in a closure"))),
            Self::BusyLoop => drop(spawn_local(async {
                loop {
                    yield_now().await;
                }
            })),
            Self::HashOrder => Vec::from_iter(HashSet::<u64>::from_iter(0..30)).into_iter().for_each(note),
            Self::StdClock => note(std::time::UNIX_EPOCH.elapsed().unwrap().as_nanos() as u64),
            Self::LateStatic if node.notes.borrow().len() < 6 => note(0),
            Self::Static | Self::LateStatic => note(COUNTER.fetch_add(1, Relaxed)),
        }
    }

    fn view(node: &Probed) -> Vec<u64> {
        node.notes.borrow().clone()
    }
}

/// Two nodes, of which the first makes calls.
fn system(first: Async<Probe>, calls: u32) -> System {
    let mut system = System::new();
    let second = Async::new(Probe::Rpc).with_clock(Clock::Stopped).with_seeds(1).without_isolation();
    Host::default().add(&mut system, FIRST, first).unwrap();
    Host::default().add(&mut system, SECOND, second).unwrap();
    system.add_action(Action::new(Event::Call(())).at([FIRST]).budget(calls)).unwrap();
    system.set_links(Links::AtMostOnce);
    system
}

fn unseeded(probe: Probe) -> Async<Probe> {
    Async::new(probe).with_seeds(1)
}

fn search(system: &System, settings: Settings, strategy: Strategy) -> Results {
    let mut query = Query::new(settings.max_states(20_000).threads(1));
    query.strategy = strategy;
    query.run(system).unwrap().results
}

/// Returns every view of the first node, in order.
fn views(system: &System, settings: Settings) -> Vec<Vec<u64>> {
    let seen = std::sync::Arc::new(std::sync::Mutex::new(std::collections::BTreeSet::new()));
    let log = std::sync::Arc::clone(&seen);
    let watch = Predicate::for_each("watch", move |_, notes: &Vec<u64>| {
        log.lock().unwrap().extend((!notes.is_empty()).then(|| notes.clone()));
        Outcome::holds()
    });
    assert_eq!(search(system, settings.invariant(watch), Strategy::Bfs).verdict.word(), "exhausted");
    seen.lock().unwrap().iter().cloned().collect()
}

fn has_noted(count: usize) -> Predicate {
    Predicate::holds("noted", move |view| view.nodes::<Vec<u64>>().any(|(_, notes)| notes.len() >= count))
}

#[test]
fn seeds_vary_select() {
    assert_eq!(views(&system(Async::new(Probe::Select), 1), Settings::default()), [[1], [2]]);
    assert_eq!(views(&system(unseeded(Probe::Select), 1), Settings::default()).len(), 1);
    assert_eq!(
        views(&system(Async::new(Probe::Seed).with_seeds(3), 1), Settings::default()),
        [[0], [1], [2]]
    );
}

#[test]
fn walks_vary_the_seed() {
    let last = Predicate::holds("seed 7", |view| view.nodes::<Vec<u64>>().any(|(_, notes)| notes == &[7]));
    for strategy in [Strategy::Random, Strategy::Guided] {
        let found =
            search(&system(Async::new(Probe::Seed), 1), Settings::default().goal(last.clone()), strategy);
        assert_eq!(found.verdict.word(), "goal-found");
    }
}

#[test]
fn timers_fire_on_time_and_an_idle_clock_rests() {
    for clock in [Clock::Ticks, Clock::Skips] {
        let seen = views(&system(unseeded(Probe::Sleep).with_clock(clock), 1), Settings::default());
        assert_eq!(seen, [[SECONDS.as_secs()]]);
    }
}

#[test]
fn blocking_closures_wait_for_the_tasks() {
    assert_eq!(
        views(&system(unseeded(Probe::Blocking).with_idle_times([]), 2), Settings::default()),
        [&[0][..], &[0, 0], &[0, 0, 7], &[0, 0, 7, 7], &[0, 7], &[0, 7, 0], &[0, 7, 0, 7]]
    );
}

#[test]
fn an_rpc_times_out_breaks_or_returns() {
    let mut system = system(unseeded(Probe::Rpc), 1);
    system.add_action(Action::new(Event::<()>::Disconnect(SECOND)).at([FIRST]).budget(1)).unwrap();
    assert_eq!(views(&system, Settings::default()), [[0], [1], [7]]);
}

#[test]
fn an_old_reply_changes_nothing() {
    let mut system = system(unseeded(Probe::RpcAfterRestart).with_idle_times([]), 2);
    assert_eq!(views(&system, Settings::default().crashes(1).restarts(1)), [&[1][..], &[1, 1]]);

    system.set_links(Links::Duplicating);
    let (delivery, mut state) = (Default::default(), State::initial(&system).unwrap());
    let mut sizes = Vec::new();
    for kind in ["Call", "Request", "Reply", "Reply"] {
        let event =
            state.events(&delivery).into_iter().find(|event| event.to_string().contains(kind)).unwrap();
        state = state.step(&event, &delivery).unwrap();
        sizes.push(state.local(0).encode().unwrap().len());
    }
    assert!(sizes[1] != sizes[2] && sizes[2] == sizes[3], "{sizes:?}");
}

#[test]
fn a_slow_write_survives_a_crash() {
    let seen = views(&system(unseeded(Probe::Write), 1), Settings::default().crashes(1).restarts(1));
    assert_eq!(seen, [[1], [5]]);
}

#[test]
fn panics_and_busy_loops_are_findings() {
    let cases = [
        (Probe::TaskPanic, "in a task"),
        (Probe::BlockingPanic, "in a closure"),
        (Probe::BusyLoop, "busy loop"),
    ];
    // Unoptimized, the polls of a busy loop take nearly as long as a handler may by default.
    let settings = Settings { handler_time: SECONDS, ..Settings::default() };

    for (probe, text) in cases {
        let verdict = search(&system(unseeded(probe), 1), settings.clone(), Strategy::Bfs).verdict;
        let shown = verdict.to_string();
        assert!(
            verdict.word() == "handler-panicked" && shown.contains(text) && shown.contains(file!()),
            "{shown}"
        );
    }
}

#[test]
fn nondeterminism_is_named_with_its_cure() {
    for probe in [Probe::HashOrder, Probe::StdClock, Probe::Static, Probe::LateStatic] {
        // The restarts of a guided search replay all calls, and not only a sample.
        let strategies = if matches!(probe, Probe::LateStatic) { &[Strategy::Guided] } else { Strategy::ALL };
        for strategy in strategies {
            let verdict = search(
                &system(unseeded(probe).with_clock(Clock::Stopped).without_isolation(), 12),
                Settings::default(),
                *strategy,
            )
            .verdict;
            let shown = verdict.to_string();
            assert!(
                verdict.word() == "nondeterministic" && shown.contains("tokio::time"),
                "{probe:?}: {shown}"
            );
        }
    }
}

#[test]
fn healing_runs_the_clock() {
    let verdict = |probe| {
        let mut state = State::initial(&system(unseeded(probe), 1)).unwrap();
        let call =
            state.events(&Default::default()).into_iter().find(|event| event.to_string().contains("Call"));
        state = state.step(&call.unwrap(), &Default::default()).unwrap();
        let mut query = Query::new(Settings::default().max_states(3_000).threads(1));
        let answered = Healing::new("answered")
            .until(|view, _| view.nodes::<Vec<u64>>().any(|(_, notes)| notes == &[7]).into());
        (query.strategy, query.guidance) = (Strategy::Guided, Guidance::default().with_healing(answered));
        query.run(&state).unwrap().results.verdict.word()
    };
    assert_eq!([verdict(Probe::Retry), verdict(Probe::Rpc)], ["budget-states", "livelock"]);
}

#[test]
fn a_caller_resends_over_a_lossy_network() {
    let mut system = system(unseeded(Probe::Rpc), 0);
    let workload = Workload::expecting((0..20).map(|number| (number, number)));
    system
        .add_client(Address::client(1), Caller::<Probe>::new([FIRST, SECOND]).resending(), workload)
        .unwrap();
    let settings =
        runner::Settings::simulated(1).invariant(predicate::results_ok()).network(|net| net.unreliable());
    runner::Run::new(&system, settings).unwrap().wait_for_clients(Duration::from_secs(600)).unwrap();
}

#[test]
fn a_trace_has_no_logs_of_replays() {
    let mut query = Query::new(Settings::default().goal(has_noted(3)));
    query.settings.threads = Some(1);
    let results = query.run(&system(unseeded(Probe::Log), 3)).unwrap().results;
    let file = query.record(&results, trace::file::Origin::default()).unwrap();
    let logs: Vec<_> =
        file.steps.iter().map(|step| step.log.join(";")).filter(|log| !log.is_empty()).collect();
    assert_eq!(logs.iter().filter(|log| *log == "WARN called").count(), 3, "{logs:?}");
    assert!(logs.iter().all(|log| ["WARN called", "WARN started"].contains(&&**log)), "{logs:?}");
}
