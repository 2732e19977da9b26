//! Decides the systems side by side, and prints their rows in order.

use std::collections::BTreeMap;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};
use std::{io, thread};

use host::shell::{Console, ExitCode};
use host::supervisor::{CancelToken, Progress};
use lab::LiveLine;
use trace::numbers::bytes;
use trace::text;

use crate::attempt::{Method, Outcome};
use crate::decision::{Decision, Resources};
use crate::options::Request;
use crate::provable::System;
use crate::report::{self, Row};

/// Fewer systems run side by side if each would get less memory than this.
const MEMORY_OF_ROW: u64 = 2 << 30;

/// The time between two looks at Ctrl-C.
const LOOK: Duration = Duration::from_millis(50);

/// The outcome for a system, and the time that it has taken.
type Ending = (io::Result<Outcome>, Duration);

/// The news from a worker, with the number of its system.
enum News {
    Progress(usize, Method, Progress),
    Ended(usize, Ending),
}

pub(crate) fn run(request: &Request, console: &mut Console<'_>) -> ExitCode {
    let series = Series::new(request, console.width);
    lab::listen_for_interrupts(&series.interrupt);

    let rows = thread::scope(|scope| {
        let (sender, receiver) = mpsc::channel();
        for _ in 0..series.workers {
            let sender = sender.clone();
            let series = &series;
            scope.spawn(move || series.work(&sender));
        }
        drop(sender);

        let rows = series.print_rows(&receiver, console);
        series.cancel_from(0);
        rows
    });

    match rows {
        Ok(mut rows) => {
            rows.iter_mut().for_each(|row| save_trace(&mut row.outcome, console));
            report::conclude(request, &rows, series.begun.elapsed(), console)
        }
        Err(code) => code,
    }
}

/// Attempts do not save their traces, since that of a later system would replace the one that is reported.
fn save_trace(outcome: &mut Outcome, console: &mut Console<'_>) {
    let Outcome::Failed(answer) = outcome else { return };
    for found in &mut answer.found {
        let Some(path) = &found.saved else { continue };
        if let Err(error) = found.trace.save(&console.here.join(path)) {
            console.error(error);
            found.saved = None;
        }
    }
}

struct Series<'a> {
    request: &'a Request,
    begun: Instant,
    workers: usize,
    /// The share of each worker.
    resources: Resources,
    interrupt: CancelToken,
    /// One for each system.
    cancels: Vec<CancelToken>,
    /// The number of the first system that no worker has taken.
    next: AtomicUsize,
}

impl<'a> Series<'a> {
    fn new(request: &'a Request, width: usize) -> Self {
        let cores = thread::available_parallelism().map_or(1, NonZero::get);
        let memory = request.max_memory.unwrap_or_else(host::supervisor::default_limit);
        let fitting = usize::try_from(memory / MEMORY_OF_ROW).unwrap_or(usize::MAX);
        let workers = cores.min(fitting).min(request.systems.len()).max(1);

        Self {
            request,
            begun: Instant::now(),
            workers,
            resources: Resources { threads: cores / workers, memory: memory / workers as u64, width },
            interrupt: CancelToken::default(),
            cancels: request.systems.iter().map(|_| CancelToken::default()).collect(),
            next: AtomicUsize::new(0),
        }
    }

    fn cancel_from(&self, number: usize) {
        self.cancels[number..].iter().for_each(CancelToken::cancel);
    }

    /// Returns the time that an attempt may take. A system that is too large must leave time for those that wait.
    fn share_of_time(&self) -> Duration {
        let left = self.request.max_time.saturating_sub(self.begun.elapsed());
        let has_waiting = self.next.load(Ordering::Relaxed) < self.request.systems.len();
        if has_waiting { left / 2 } else { left }
    }

    /// Decides one system after another.
    fn work(&self, sender: &Sender<News>) {
        loop {
            let number = self.next.fetch_add(1, Ordering::Relaxed);
            let Some(system) = self.request.systems.get(number) else { return };

            let updates = sender.clone();
            let decision = Decision {
                request: self.request,
                system,
                resources: self.resources,
                cancel: &self.cancels[number],
                share_of_time: &|| self.share_of_time(),
                progress: Arc::new(move |method, now| _ = updates.send(News::Progress(number, method, now))),
            };

            let begun = Instant::now();
            let outcome = decision.decide();
            if matches!(outcome, Ok(Outcome::Failed(_))) {
                self.cancel_from(number + 1);
            }
            let _list_has_ended = sender.send(News::Ended(number, (outcome, begun.elapsed())));
        }
    }

    /// Prints each row as soon as those before it are printed. Returns the exit code as an error if there is nothing to conclude.
    fn print_rows(&self, news: &Receiver<News>, console: &mut Console<'_>) -> Result<Vec<Row<'a>>, ExitCode> {
        let mut ended = BTreeMap::new();
        let mut rows = Vec::new();
        for (number, system) in self.request.systems.iter().enumerate() {
            let (outcome, elapsed) = self.wait_for(number, news, &mut ended, console);
            let outcome = outcome.map_err(|error| {
                console.error(format_args!("cannot run the proof in a process of its own: {error}"));
                ExitCode::Internal
            })?;

            let row = Row { system, outcome, elapsed };
            if let Some(code) = row.print_error(console) {
                return Err(code);
            }
            if !self.request.json {
                // The conclusion reports a closed output.
                let _reader_is_gone = console.print(&row.lines(console.width));
            }

            let is_last = row.ends_list();
            rows.push(row);
            if is_last {
                break;
            }
        }
        Ok(rows)
    }

    /// Shows the progress of a system until it has ended. It keeps the results of later ones.
    fn wait_for(
        &self,
        number: usize,
        news: &Receiver<News>,
        ended: &mut BTreeMap<usize, Ending>,
        console: &Console<'_>,
    ) -> Ending {
        let line = console.progress.then(LiveLine::start);
        loop {
            if let Some(ending) = ended.remove(&number) {
                return ending;
            }
            if self.interrupt.is_canceled() {
                self.cancel_from(0);
            }

            match (news.recv_timeout(LOOK), &line) {
                (Ok(News::Ended(other, ending)), _) => _ = ended.insert(other, ending),
                (Ok(News::Progress(other, method, progress)), Some(line)) if other == number => {
                    line.show(progress_text(&self.request.systems, number, method, &progress, console.width));
                }
                (Err(RecvTimeoutError::Disconnected), _) => {
                    return (Err(io::Error::other("its supervisor has panicked")), Duration::ZERO);
                }
                _ => {}
            }
        }
    }
}

fn progress_text(
    systems: &[System],
    number: usize,
    method: Method,
    progress: &Progress,
    width: usize,
) -> String {
    let verb = if method == Method::Superset { "proving" } else { "searching" };
    let place =
        if systems.len() > 1 { format!("{} of {}, ", number + 1, systems.len()) } else { String::new() };
    let numbers = format!(" ({place}{} s, {})", progress.elapsed.as_secs(), bytes(progress.bytes));

    // The echo of Ctrl-C must not wrap the line, or it could not be erased.
    let room = width.saturating_sub(numbers.len() + " ^C".len());
    text::fit(&format!("{verb:9} {}", systems[number].title), room) + &numbers
}
