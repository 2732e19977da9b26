//! Starts a process, watches its journal, and restarts it without the fatal code that was found, until it has a result.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::os::channel::Channel;
use crate::os::files;
use crate::os::process::Group;

use crate::supervisor::child::read_result;
use crate::supervisor::death::{Cause, Death};
use crate::supervisor::journal::Journal;
use crate::supervisor::output::{Output, Reader};
use crate::supervisor::plan::{CANCEL, Plan, SUPERVISED};
use crate::supervisor::progress::{CancelToken, ProgressCallback};
use crate::supervisor::stopwatch::Stopwatch;
use crate::supervisor::supervision::{Activity, FatalInput, Note};

/// A process is killed when the same code has run for this many times the time limit of a handler. The process itself
/// notices handlers that hang after that limit; this is for all other code.
const PATIENCE: u32 = 4;

/// A process that notes nothing new for this many times the time limit of a handler is started again with more detailed
/// notes.
const SILENCE: u32 = 8;

/// The number of traces that may run into fatal code while they are shortened. After that, traces are not shortened.
const REPLAYS_MAX: usize = 5;

/// The time after which code counts as the reason that a process is not done.
const LASTING: Duration = Duration::from_secs(1);

/// The longest time between two checks of the process.
const LOOK: Duration = Duration::from_millis(20);

/// The settings for supervising a process.
#[derive(Clone)]
pub struct Supervisor {
    /// The request to the process, if its arguments do not contain it: the code that it runs can see those.
    pub request: String,
    /// The bytes of address space that a process may have. This must be more than a search needs: stacks and memory
    /// that the allocator keeps for later count as well.
    pub memory: Option<u64>,
    /// The time limit for all runs together, on a [`Stopwatch`]. Only a safety net: grades must not depend on it.
    pub time: Option<Duration>,
    /// The time limit of a handler, as in the settings of the search.
    pub handler_time: Duration,
    /// Whether the search continues after a handler that ends the process, as if that handler had changed nothing.
    pub pass_over_fatal: bool,
    /// The greatest number of runs.
    pub max_runs: usize,
    /// Asks the process to end.
    pub cancel: CancelToken,
    /// Called now and then with the progress of the search.
    pub progress: Option<ProgressCallback>,
}

impl Default for Supervisor {
    fn default() -> Self {
        Self {
            request: String::new(),
            memory: None,
            time: None,
            handler_time: Duration::from_secs(5),
            pass_over_fatal: false,
            max_runs: 20,
            cancel: CancelToken::default(),
            progress: None,
        }
    }
}

/// Returns the address space that a search with this number of threads needs to use `max_memory` bytes of its own, or
/// the default limit without one. This includes room for tables that are moved, but not more than the machine has.
pub fn address_space(max_memory: Option<u64>, threads: usize) -> u64 {
    /// The address space that a thread reserves for its stack and its part of the heap, and hardly ever uses.
    const OF_THREAD: u64 = 256 << 20;
    const OF_PROGRAM: u64 = 2 << 30;
    room(max_memory).saturating_add(OF_PROGRAM).saturating_add(OF_THREAD.saturating_mul(threads as u64 + 4))
}

/// Limits this process to what such a search needs.
pub fn limit_memory_of_search(max_memory: Option<u64>, threads: usize) {
    const USED_BY_PROGRAM: u64 = 1 << 30;
    crate::supervisor::limit_memory(address_space(max_memory, threads));
    crate::os::memory::lower_watched_limit(room(max_memory).saturating_add(USED_BY_PROGRAM));
}

fn room(max_memory: Option<u64>) -> u64 {
    let usual = crate::supervisor::memory::limit_of_machine();
    let search = max_memory.unwrap_or(usual);
    search.saturating_mul(2).min(search.max(usual / 3 * 4))
}

/// Returns the number of glibc's arenas that [`address_space`] allows for. Each reserves 64 MiB, and the threads of isolated nodes would open
/// eight for each core.
fn arenas() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from) + 4
}

/// The outcome of a supervised process.
#[derive(Clone, Debug)]
pub struct Supervised {
    /// The result, or the death of the last run if no run had a result.
    pub result: Result<Vec<u8>, Death>,
    /// The deaths of the earlier runs.
    pub deaths: Vec<Death>,
    /// A death that did not happen again when everything was repeated with one thread: unless its cause is
    /// [a shortage](Cause::is_shortage), the code is not deterministic, and the result is not reliable.
    pub unrepeated: Option<Death>,
    /// The output of the last run.
    pub stdout: Output,
    /// The error output of the last run.
    pub stderr: Output,
}

/// The outcome of one run.
struct Run {
    result: Result<Vec<u8>, Death>,
    stdout: Output,
    stderr: Output,
}

/// The knowledge from the runs so far.
#[derive(Default)]
struct Lessons {
    fatal: Vec<FatalInput>,
    thorough: bool,
    try_debug: bool,
    replays: usize,
}

impl Supervisor {
    /// Runs a command until it has a result, or until another run would not help. Standard streams, process group and one
    /// environment variable of the command are set here.
    ///
    /// # Errors
    ///
    /// When the process cannot be started, or files for it cannot be created.
    pub fn run(&self, command: &mut Command) -> io::Result<Supervised> {
        crate::supervisor::memory::warn_once_if_unlimited();
        let folder = files::private_temporary_folder()?;
        let mut spent = Duration::ZERO;
        let mut lessons = Lessons::default();
        let mut deaths = Vec::new();
        loop {
            let run = self.run_once(command, folder.path(), deaths.len(), &lessons, &mut spent)?;
            let again = match &run.result {
                Ok(_) => false,
                Err(death) => {
                    deaths.len() + 1 < self.max_runs && !self.cancel.is_canceled() && lessons.learn(death)
                }
            };
            match run.result {
                Err(death) if again => deaths.push(death),
                result => {
                    let repeated = result.is_err() || !lessons.fatal.is_empty() || self.cancel.is_canceled();
                    let unrepeated = deaths.first().filter(|_| !repeated).cloned();
                    let Run { stdout, stderr, .. } = run;
                    return Ok(Supervised { result, deaths, unrepeated, stdout, stderr });
                }
            }
        }
    }

    fn run_once(
        &self,
        command: &mut Command,
        folder: &Path,
        number: usize,
        lessons: &Lessons,
        spent: &mut Duration,
    ) -> io::Result<Run> {
        let plan = Plan {
            journal: folder.join(format!("journal-{number}")),
            nonce: nonce(),
            request: self.request.clone(),
            memory: self.memory,
            fatal: lessons.fatal.clone(),
            pass_over_fatal: self.pass_over_fatal,
            thorough: lessons.thorough,
            try_debug: lessons.try_debug,
            keep_traces: lessons.replays >= REPLAYS_MAX,
        };
        let journal = Journal::create(&plan.journal)?;
        let nonce = plan.nonce.clone();
        let (mut channel, input) =
            Channel::open(&plan.spool(), Box::new(move |from| read_result(from, &nonce)))?;
        command
            .stdin(input)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .env(SUPERVISED, "1")
            .envs(crate::ALLOCATOR_VARIABLES)
            // mimalloc's feature `no_thp` only keeps it from asking for huge pages, which some kernels give unasked.
            .env("MIMALLOC_ALLOW_THP", "0")
            .env("MALLOC_ARENA_MAX", arenas().to_string());
        let mut process = Group::spawn(command)?;
        // The command would keep the other end open.
        command.stdin(Stdio::null());
        let mut line = serde_json::to_string(&plan)?;
        line.push('\n');
        let mut tell = |line: &str| {
            // The process may have ended already.
            let _gone = channel.tell(line);
        };
        tell(&line);
        let (stdout, stderr) = process.take_output();
        let stdout = stdout.map(Reader::start);
        let stderr = stderr.map(Reader::start);

        let mut look = Look::new(&journal, self.handler_time, lessons.thorough);
        let mut told = false;
        let (mut watch, before) = (Stopwatch::of(process.id()), *spent);
        let mut nap = Duration::from_millis(1);
        let killed = loop {
            if process.has_ended()? {
                break None;
            }
            std::thread::sleep(nap);
            if self.cancel.is_canceled() && !told {
                tell(&format!("{CANCEL}\n"));
                told = true;
            }
            let now = before + watch.elapsed();
            let lap = now - std::mem::replace(spent, now);
            if let Some(death) = look.look(lap, self.progress.as_ref()) {
                break Some(death);
            }
            if let Some(time) = self.time.filter(|time| now >= *time) {
                break Some(Death { cause: Cause::TimeOver(time), at: look.lasting() });
            }
            nap = (nap * 3 / 2).min(LOOK);
        };
        let exit = process.end()?;
        let finish = |reader: Option<Reader>| {
            let mut looks = 0;
            reader.map(|reader| {
                reader.finish(|| {
                    std::thread::sleep(Duration::from_millis(2));
                    looks += 1;
                    looks < 500
                })
            })
        };
        let (stdout, stderr) = (finish(stdout).unwrap_or_default(), finish(stderr).unwrap_or_default());
        let result = channel.finish().ok_or_else(|| {
            killed.unwrap_or_else(|| Death { cause: Cause::of(exit, &stderr), at: latest(&journal) })
        });
        Ok(Run { result, stdout, stderr })
    }
}

impl Lessons {
    /// Learns from a death. Returns whether another run may get further.
    fn learn(&mut self, death: &Death) -> bool {
        if matches!(death.cause, Cause::TimeOver(_)) {
            return false;
        }
        let (Some(at), Some(fatal)) = (&death.at, death.fatal()) else {
            // Nothing was noted: the cause is a predicate, or something between handlers.
            return !std::mem::replace(&mut self.thorough, true);
        };
        if self.fatal.iter().any(|known| known.digest == at.digest) {
            return false;
        }
        match at.activity {
            Activity::SetUp => return false,
            // With several threads, chance decides which dies first. With one, it is always the same.
            Activity::Handler | Activity::Predicate if !self.thorough => {
                self.thorough = true;
                return true;
            }
            Activity::Handler | Activity::Predicate | Activity::Init => {}
            Activity::Replay => self.replays += 1,
            // Printing everything after each handler shows where a value that cannot be printed comes from.
            Activity::Report => (self.try_debug, self.thorough) = (true, true),
        }
        self.fatal.push(fatal);
        true
    }
}

/// Watches the journal of a running process.
struct Look<'a> {
    journal: &'a Journal,
    handler_time: Duration,
    thorough: bool,
    /// The time for which each note has been seen.
    seen: BTreeMap<u64, Duration>,
    /// The time since anything new was noted.
    silence: Duration,
    latest: u64,
    progress: u64,
}

impl<'a> Look<'a> {
    fn new(journal: &'a Journal, handler_time: Duration, thorough: bool) -> Self {
        let (seen, silence) = (BTreeMap::new(), Duration::ZERO);
        Self { journal, handler_time, thorough, seen, silence, latest: 0, progress: 0 }
    }

    /// Checks the journal after a pause, of which `lap` counts. Returns a death if the process is to be killed.
    fn look(&mut self, lap: Duration, progress: Option<&ProgressCallback>) -> Option<Death> {
        let notes = self.journal.notes().ok()?;
        self.silence += lap;
        if let Some((number, now)) = self.journal.last_progress()
            && number != self.progress
        {
            (self.progress, self.silence) = (number, Duration::ZERO);
            if let Some(callback) = progress {
                callback(&now);
            }
        }
        let latest = notes.first().map_or(0, |note| note.sequence);
        if latest != self.latest {
            (self.latest, self.silence) = (latest, Duration::ZERO);
        }
        self.seen.retain(|sequence, _| notes.iter().any(|note| note.sequence == *sequence));
        for note in notes {
            let seen = self.seen.entry(note.sequence).or_default();
            *seen += lap;
            // A long report is covered by few notes.
            let factor = if note.activity == Activity::Report { PATIENCE * PATIENCE } else { PATIENCE };
            if *seen > self.handler_time * factor {
                return Some(Death { cause: Cause::Hung(self.handler_time * factor), at: Some(note) });
            }
        }
        let silent = !self.thorough && self.seen.is_empty() && self.silence > self.handler_time * SILENCE;
        silent.then_some(Death { cause: Cause::Hung(self.handler_time * SILENCE), at: None })
    }
}

impl Look<'_> {
    /// Returns the code that has run for long, if there is any. The latest note alone says little: a process that is busy
    /// is always in some handler.
    fn lasting(&self) -> Option<Note> {
        let notes = self.journal.notes().ok()?.into_iter();
        notes.into_iter().find(|note| self.seen.get(&note.sequence).is_some_and(|seen| *seen >= LASTING))
    }
}

/// Returns the latest note of the process.
fn latest(journal: &Journal) -> Option<Note> {
    journal.notes().ok()?.into_iter().next()
}

/// Returns a word that cannot be guessed. It is not part of a result; it only has to be new.
fn nonce() -> String {
    let draw = || RandomState::new().build_hasher().finish();
    format!("{:016x}{:016x}", draw(), draw())
}
