//! Searches on disk have the results of searches in memory, whenever they are interrupted, and nothing else passes for them.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use framework::testing::{Lab, LabOptions, Predicate, System};
use framework::{Address, Context, Node};
use models::paxos;
use search::{Budget, CancelToken, Disk, DiskError, Report, Results, Settings, State, Stats, Verdict};
use search_tests::dice::Dice;
use search_tests::disk::{folder, with_interruptions};
use search_tests::queries::{self, bfs, bfs_on_disk};
use search_tests::raft;
use serde::{Deserialize, Serialize};

/// Searches with so little memory that all states rest in the file, and cancels the search now and then if `interrupted`.
pub(crate) fn search_on_disk(
    starts: &[State],
    settings: &Settings,
    dice: &mut Dice,
    interrupted: bool,
) -> Results {
    run_on_disk(starts, settings, dice, (interrupted, false)).results
}

/// Does the same, perhaps reduced.
pub(crate) fn run_on_disk(
    starts: &[State],
    settings: &Settings,
    dice: &mut Dice,
    (interrupted, reduce): (bool, bool),
) -> Report {
    with_interruptions(settings, dice, if interrupted { usize::MAX } else { 0 }, |settings, disk| {
        queries::run_on_disk(settings, reduce, starts, disk).unwrap()
    })
}

/// Everything that a search found and counted, except for time and memory.
fn text(results: &Results) -> String {
    let stats = Stats { elapsed: Duration::ZERO, bytes: 0, ..results.stats.clone() };
    let trace = results.trace.as_ref().map(|trace| (&trace.events, trace.found_len));
    let goals: Vec<_> =
        results.goal_states.iter().map(|state| (state.encode().unwrap(), state.history())).collect();
    format!("{:?}\n{trace:?}\n{goals:?}\n{stats:?}\n{:?}", results.verdict, results.coverage)
}

/// A search that is large enough for every part of the files: 443,829 states.
fn paxos() -> (State, Settings) {
    let start = State::initial(&paxos::system(&["x", "y"], 3)).unwrap();
    (start, Settings::default().invariant(paxos::agreement()).max_depth(11))
}

/// Two clients whose results a monitor judges.
fn monitored() -> (State, Settings) {
    let workload = Some("APPEND:k:%a,GET:k,APPEND:k:%a,GET:k".to_owned());
    let options = LabOptions { clients: Some(2), workload, ..LabOptions::default() };
    let scenario = clientserver::ClientServer.scenario(&options).unwrap();
    let settings = Settings { monitors: scenario.monitors, ..Settings::default() };
    assert!(!settings.monitors.is_empty());
    (State::initial(&scenario.system).unwrap(), settings)
}

#[test]
fn large_searches_have_the_same_results() {
    let raft = State::initial(&raft::system(3, 1, 1, 2)).unwrap();
    let invariants = Settings::default().invariant(raft::election_safety()).invariant(raft::log_matching());
    let first = Settings { max_goal_states: 50, ..Settings::default().goal(raft::leader_elected()) };
    let cases = [
        paxos(),
        (paxos().0, Settings::default().goal(paxos::second_try())),
        (raft.clone(), Settings { max_states: Some(500_000), ..invariants.clone() }),
        (raft.clone(), invariants.max_depth(11)),
        (paxos().0, Settings { symmetry: true, ..paxos().1 }),
        monitored(),
        (raft, first),
    ];
    for (number, (start, settings)) in cases.into_iter().enumerate() {
        let expected = bfs(&start, &settings);
        assert_eq!(expected.coverage.symmetry.contains("are alike"), settings.symmetry, "{number}");
        let starts = [start];
        // All states are put to rest after each round, after several, or when some levels are complete.
        for (memory, interrupted) in [(1, false), (1 << 20, true), (16 << 20, true), (1 << 40, true)] {
            let settings = Settings { max_memory: Some(memory), ..settings.clone() };
            let results = search_on_disk(&starts, &settings, &mut Dice::new(memory), interrupted);
            let context = format!("case {number} with {memory} bytes");
            assert_eq!(results.verdict, expected.verdict, "{context}");
            assert_eq!(results.stats.digests, expected.stats.digests, "{context}");
            // If a state budget ends the search within a level, more steps may have been worked out.
            if settings.max_states.is_none() {
                assert_eq!(text(&results), text(&expected), "{context}");
            }
        }
    }
}

/// Asks this program to search in a folder.
const FOLDER: &str = "SEARCH_IN_FOLDER";

/// The process that is killed is this program itself, in the same test.
#[test]
fn a_killed_search_continues_as_if_nothing_had_happened() {
    let (start, settings) = paxos();
    let settings = Settings { max_memory: Some(3 << 20), ..settings };
    if let Some(folder) = std::env::var_os(FOLDER) {
        let folder = Path::new(&folder);
        let resume = folder.join("files/checkpoint").exists();
        let disk = Disk { resume, interval: Duration::ZERO, ..Disk::new(folder.join("files")) };
        let results = bfs_on_disk(&[start], &settings, &disk).unwrap();
        fs::write(folder.join("results"), text(&results)).unwrap();
        return;
    }
    let folder = folder();
    let results = folder.path().join("results");
    let (mut dice, mut kills) = (Dice::new(9), 0);
    while !results.exists() {
        let name = "on_disk::a_killed_search_continues_as_if_nothing_had_happened";
        let mut search = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", name])
            .env(FOLDER, folder.path())
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        // Every attempt gets more time, so that also a slow machine comes to an end.
        std::thread::sleep(Duration::from_millis(u64::from(dice.below(100)) + 10 * kills));
        if search.try_wait().unwrap().is_none() {
            // SIGKILL
            search.kill().unwrap();
            kills += 1;
        }
        let status = search.wait().unwrap();
        assert!(status.success() || status.code().is_none(), "{status}");
    }
    assert!(kills > 3, "{kills}");
    let expected = bfs(&start, &Settings { max_memory: None, ..settings });
    assert_eq!(fs::read_to_string(results).unwrap(), text(&expected));
}

/// Begins a search in a folder, and cancels it after some rounds.
fn begin(folder: &Path, rounds: u64) {
    let (start, settings) = paxos();
    let left = AtomicU64::new(rounds);
    let cancel = settings.cancel.clone();
    let progress: search::ProgressCallback = Arc::new(move |_| {
        if left.fetch_sub(1, Ordering::Relaxed) == 1 {
            cancel.cancel();
        }
    });
    let settings = Settings { progress: Some(progress), max_memory: Some(1), ..settings };
    let disk = Disk { interval: Duration::ZERO, ..Disk::new(folder) };
    let results = bfs_on_disk(&[start], &settings, &disk).unwrap();
    assert_eq!(results.verdict, Verdict::Canceled);
}

/// Returns the settings of the kinds of searches on disk, with their names and whether they are reduced.
fn kinds() -> [(&'static str, Settings, bool); 5] {
    let unlimited = Settings::default().invariant(paxos::agreement());
    let plain = unlimited.clone().max_depth(10);
    [
        ("plain", plain.clone(), false),
        ("symmetric", Settings { symmetry: true, ..plain.clone() }, false),
        ("spilled", Settings { max_memory: Some(1), ..plain.clone() }, false),
        ("collecting", Settings { max_memory: Some(3 << 20), ..plain }, false),
        ("reduced", unlimited.prune(paxos::second_try()), true),
    ]
}

/// Starts or continues a search that never has the time for a regular checkpoint.
fn run_in(folder: &Path, settings: &Settings, reduce: bool) -> Results {
    let disk = Disk { interval: Duration::MAX, ..Disk::new(folder).or_resume() };
    queries::run_on_disk(settings, reduce, &[paxos().0], &disk).unwrap().results
}

#[test]
fn each_run_that_is_canceled_or_out_of_time_gets_further() {
    let cancel = CancelToken::default();
    cancel.cancel();

    for (kind, settings, reduce) in kinds() {
        let expected = run_in(folder().path(), &settings, reduce);
        let stops = [
            (
                Settings { max_time: Some(Duration::ZERO), ..settings.clone() },
                Verdict::BudgetSpent(Budget::Time),
            ),
            (Settings { cancel: cancel.clone(), ..settings.clone() }, Verdict::Canceled),
        ];

        let folder = folder();
        let mut steps = Vec::new();
        for (stopped, verdict) in stops.iter().cycle().take(10) {
            let results = run_in(folder.path(), stopped, reduce);
            assert_eq!(results.verdict, *verdict, "{kind}");
            steps.push(results.stats.generated);
        }

        // A reduced search starts over after three plain rounds, and some of its rounds only refine classes.
        let (steps, runs) = if reduce { (&steps[3..], 3) } else { (&steps[..], 1) };
        assert!(steps.iter().zip(&steps[runs..]).all(|(before, after)| before < after), "{kind}: {steps:?}");
        assert_eq!(text(&run_in(folder.path(), &settings, reduce)), text(&expected), "{kind}");
    }
}

#[test]
fn a_search_continues_near_its_limit_on_states_or_depth() {
    for (kind, settings, reduce) in kinds() {
        let expected = run_in(folder().path(), &settings, reduce);
        let by_states = settings.clone().max_states(expected.stats.states * 3 / 4);
        let by_depth = (!reduce).then(|| settings.clone().max_depth(9));

        for limited in [by_states].into_iter().chain(by_depth) {
            let folder = folder();
            let stopped = run_in(folder.path(), &limited, reduce);
            assert!(matches!(stopped.verdict, Verdict::BudgetSpent(_)), "{kind}");

            // A search that may add no state shows those of its checkpoint.
            let saved = run_in(folder.path(), &settings.clone().max_states(1), reduce).stats.states;
            let least = limited.max_states.map_or(stopped.stats.states, |max| max / 3);
            assert!(saved >= least, "{kind}: {saved} of {}", stopped.stats.states);
            assert_eq!(text(&run_in(folder.path(), &settings, reduce)), text(&expected), "{kind}");
        }
    }
}

/// A node that has infinitely many large states.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Large(u32, String);

impl Node for Large {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(ctx.address(), ());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.0 += 1;
    }
}

#[test]
fn a_search_continues_near_its_limit_on_memory() {
    let mut system = System::new();
    system.add(Address::server(1), Large(0, "x".repeat(1 << 18))).unwrap();
    let starts = [State::initial(&system).unwrap()];
    let folder = folder();
    let disk = Disk { interval: Duration::MAX, ..Disk::new(folder.path()) };

    let small = Settings { max_memory: Some(1), ..Settings::default() };
    let stopped = bfs_on_disk(&starts, &small, &disk).unwrap();
    assert_eq!(stopped.verdict, Verdict::BudgetSpent(Budget::Memory));

    let saved = bfs_on_disk(&starts, &Settings::default().max_states(1), &disk.or_resume()).unwrap();
    assert!(saved.stats.states + 2 >= stopped.stats.states, "{:?} of {:?}", saved.stats, stopped.stats);
}

#[test]
fn foreign_files_are_kept() {
    let (start, settings) = paxos();
    let settings = settings.max_depth(3);
    for (name, is_refused) in [("states", true), ("checkpoint", true), ("checkpoint.new", false)] {
        let folder = folder();
        let path = folder.path().join(name);
        fs::write(&path, "the user's own").unwrap();

        let result = bfs_on_disk(std::slice::from_ref(&start), &settings, &Disk::new(folder.path()));
        assert_eq!(matches!(result, Err(DiskError::Foreign(_))), is_refused, "{name}");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), if is_refused { 1 } else { 3 }, "{name}");
        assert_eq!(fs::read_to_string(path).unwrap(), "the user's own");
    }
}

#[test]
fn a_changed_byte_is_noticed() {
    let folder = folder();
    let files = folder.path().join("files");
    begin(&files, 9);
    let (start, settings) = paxos();
    let expected = bfs(&start, &settings).stats.digests;
    let disk = Disk { resume: true, interval: Duration::MAX, ..Disk::new(&files) };
    let mut dice = Dice::new(4);
    let mut noticed = 0;
    let saved = ["checkpoint", "states"].map(|name| (name, fs::read(files.join(name)).unwrap()));
    // A search that reaches its limit writes to both files.
    let restore = || saved.iter().for_each(|(name, whole)| fs::write(files.join(name), whole).unwrap());
    for (name, whole) in saved.clone() {
        let path = files.join(name);
        for _ in 0..8 {
            let mut bytes = whole.clone();
            let place = (0..4).fold(0, |place, _| place << 8 | usize::from(dice.below(255))) % bytes.len();
            bytes[place] ^= 1 << dice.below(8);
            fs::write(&path, bytes).unwrap();
            match bfs_on_disk(std::slice::from_ref(&start), &settings, &disk) {
                Err(DiskError::Damaged(damaged)) => {
                    assert_eq!(damaged, path);
                    noticed += 1;
                }
                // It was in a part that is not needed any more.
                Ok(results) => assert_eq!((results.stats.digests, name), (expected.clone(), "states")),
                Err(error) => panic!("{error}"),
            }
            restore();
        }
        // A file that was cut off.
        fs::write(&path, &whole[..whole.len() / 2]).unwrap();
        let error = bfs_on_disk(std::slice::from_ref(&start), &settings, &disk).unwrap_err();
        assert!(matches!(error, DiskError::Damaged(_)), "{error}");
        restore();
    }
    assert!(noticed > 8, "{noticed}");
    let results = bfs_on_disk(&[start], &settings, &disk).unwrap();
    assert_eq!(results.stats.digests, expected);
}

#[test]
fn only_the_same_search_continues() {
    let folder = folder();
    let files = folder.path().join("files");
    let (start, settings) = paxos();
    let starts = [start];
    let new = Disk::new(&files);
    let resumed = Disk { resume: true, ..new.clone() };
    let error = |starts: &[State], settings: &Settings, disk: &Disk| {
        let error = bfs_on_disk(starts, settings, disk).unwrap_err().to_string();
        error.replace(files.to_str().unwrap(), "FOLDER")
    };
    assert_eq!(error(&starts, &settings, &resumed), "`FOLDER` has no search to continue");
    begin(&files, 5);
    let occupied = "`FOLDER` has a search already: continue that one, or delete the folder";
    assert_eq!(error(&starts, &settings, &new), occupied);
    let other = [State::initial(&paxos::system(&["x", "z"], 3)).unwrap()];
    assert_eq!(
        error(&other, &settings, &resumed),
        "the search in `FOLDER` cannot continue: it began in another state"
    );
    let other = settings.clone().invariant(Predicate::never());
    assert_eq!(
        error(&starts, &other, &resumed),
        "the search in `FOLDER` cannot continue: its settings were different"
    );
    // A limit may be different, and so may the threads.
    let deeper = settings.max_depth(12).threads(3);
    let results = bfs_on_disk(&starts, &deeper, &resumed).unwrap();
    assert_eq!(results.stats.digests, bfs(&starts[0], &deeper).stats.digests);
}

#[test]
fn two_searches_cannot_have_the_same_folder() {
    let folder = folder();
    let files = folder.path().join("files");
    let (start, settings) = paxos();
    let second = (files.clone(), start.clone(), settings.clone());
    let progress: search::ProgressCallback = Arc::new(move |_| {
        let (files, start, settings) = &second;
        let disk = Disk { resume: true, ..Disk::new(files) };
        let error = bfs_on_disk(std::slice::from_ref(start), settings, &disk).unwrap_err();
        assert!(matches!(error, DiskError::InUse(_)), "{error}");
        settings.cancel.cancel();
    });
    let settings = Settings { progress: Some(progress), ..settings };
    let results = bfs_on_disk(&[start], &settings, &Disk::new(files)).unwrap();
    assert_eq!(results.verdict, Verdict::Canceled);
}

/// Linux has a file that is always full.
#[cfg(target_os = "linux")]
#[test]
fn a_full_disk_is_an_error() {
    let folder = folder();
    std::os::unix::fs::symlink("/dev/full", folder.path().join("states")).unwrap();
    let (start, settings) = paxos();
    let settings = Settings { max_memory: Some(1), ..settings };
    let error = bfs_on_disk(&[start], &settings, &Disk::new(folder.path())).unwrap_err();
    assert!(error.to_string().contains("/states`: No space left on device"), "{error}");
}

/// The version of [`Counter`]'s handler and invariant, in place of another build.
static BUILD: AtomicU64 = AtomicU64::new(0);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter(u32);

impl Node for Counter {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        (0..3).for_each(|message| ctx.send(ctx.address(), message));
    }

    fn on_message(&mut self, from: Address, message: u8, ctx: &mut Context<u8, ()>) {
        match (message, BUILD.load(Ordering::Relaxed)) {
            (0, 1) => {}
            (0, _) => self.0 = (self.0 + 1).min(30),
            (1, _) => ctx.send(from, 3),
            // A new step between known components.
            (2, 2) if self.0 == 2 => self.0 = 1,
            (2, 3) => panic!("a new bug"),
            _ => {}
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<u8, ()>) {}
}

#[test]
fn another_build_resumes_only_if_it_behaves_the_same() {
    let mut system = System::new();
    system.add(Address::server(1), Counter(0)).unwrap();
    let starts = [State::initial(&system).unwrap()];
    let holds = |_, node: &Counter| (node.0 != 2 || BUILD.load(Ordering::Relaxed) != 4).into();
    let settings = Settings::default().invariant(Predicate::for_each("fine", holds));
    for reduce in [false, true] {
        let folder = folder();
        let disk = Disk { interval: Duration::ZERO, ..Disk::new(folder.path()) };
        let _begun = queries::run_on_disk(&settings.clone().max_states(20), reduce, &starts, &disk).unwrap();
        let disk = disk.or_resume();
        for (build, culprit) in [(1, "a handler"), (2, "a handler"), (3, "a handler"), (4, "an invariant")] {
            BUILD.store(build, Ordering::Relaxed);
            let error = queries::run_on_disk(&settings, reduce, &starts, &disk).unwrap_err().to_string();
            assert!(error.contains(&format!("cannot continue: {culprit}")), "build {build}: {error}");
        }
        BUILD.store(0, Ordering::Relaxed);
        let in_memory =
            if reduce { queries::reduced(&starts, &settings).results } else { bfs(&starts[0], &settings) };
        assert_eq!(
            text(&queries::run_on_disk(&settings, reduce, &starts, &disk).unwrap().results),
            text(&in_memory)
        );
    }
}
