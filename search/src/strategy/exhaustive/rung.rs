//! One search on weaker links, on a thread that can be abandoned.
//!
//! Its properties see states that the real links rule out, and may loop forever on those. The thread runs only while its caller waits.

use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam::channel::{self, Receiver, RecvTimeoutError, Sender};
use supervisor::Stopwatch;

use super::Searched;
use super::sightings::{self, Sighting, Sightings};
use super::weaker::{Ladder, Weakening};
use crate::model::audit;
use crate::model::pool::STACK_BYTES;
use crate::results::Verdict;
use crate::settings::Settings;
use crate::storage::failure::IN_MEMORY;
use crate::strategy::engine::{Ending, Engine, memory};
use crate::strategy::reduce::{Reduced, Stop};
use crate::strategy::work::Work;

/// The outcome of a round.
pub(super) enum Round {
    Continues,
    Proved(Box<Proof>),
    /// The networks have grown too large, which those of weaker links may not.
    Crowded,
    /// It has a finding, has reached a limit, or hangs.
    Failed,
}

/// A proof on weaker links.
pub(super) struct Proof {
    pub(super) searched: Searched,
    pub(super) sightings: Sightings,
}

impl Proof {
    /// Returns its report, without the credit for anything that the real links have not shown. Its reservations stay.
    pub(super) fn restricted_to(self, real: &Sightings, settings: &Settings) -> Searched {
        let Self { mut searched, sightings } = self;
        for sighting in sightings.difference(real) {
            match *sighting {
                Sighting::InvariantApplies(number) => {
                    let name = settings.invariants[number].name().to_owned();
                    searched.results.coverage.vacuous_invariants.push(name.clone());
                    searched.remarks.unconfirmed.push(name);
                }
                Sighting::ActionHappens(number) => searched.remarks.actions[number].has_happened = false,
                _ => {}
            }
        }
        searched
    }
}

/// The size of a search after a round.
#[derive(Clone, Copy, Default)]
pub(super) struct Size {
    pub(super) work: Work,
    pub(super) states: u64,
    pub(super) states_per_tuple: u64,
    pub(super) is_redundant: bool,
    pub(super) bytes: u64,
    pub(super) max_bytes: Option<u64>,
}

impl Size {
    fn of(search: &Reduced<'_>) -> Self {
        Self {
            work: search.work(),
            states: search.states(),
            states_per_tuple: search.states_per_tuple(),
            is_redundant: search.is_redundant(),
            bytes: search.bytes(),
            max_bytes: Some(search.engine.max_memory()),
        }
    }
}

/// The handle of a search. Dropping it ends the search.
pub(super) struct Rung {
    pub(super) size: Size,
    turns: Sender<()>,
    rounds: Receiver<(Round, Size)>,
    /// `None` once it is abandoned.
    thread: Option<JoinHandle<()>>,
}

impl Rung {
    /// Returns `None` if the system has no thread for it.
    pub(super) fn start(ladder: &Ladder<'_>, weakening: Weakening) -> Option<Self> {
        let (turns, next_turn) = channel::unbounded();
        let (report, rounds) = channel::unbounded();
        let starts = ladder.starts.to_vec();
        let settings = ladder.settings.clone();
        let Ladder { begun, examines_pauses, .. } = *ladder;
        let share_memory_limit = memory::invitation();
        let inherit_audits = audit::inheritance();

        let search = move || {
            share_memory_limit();
            inherit_audits();

            let Ok(()) = next_turn.recv() else { return };
            let Ok(mut engine) = Engine::new(&starts, &settings) else { return };
            engine.begun = begun;
            let mut search = Reduced::on_weaker_links(engine, weakening.kinds(&starts[0]));

            let stop = loop {
                if let Err(stop) = search.advance(&starts) {
                    break stop;
                }
                if report.send((Round::Continues, Size::of(&search))).is_err() || next_turn.recv().is_err() {
                    return;
                }
            };

            let size = Size::of(&search);
            let last = match stop {
                Stop::Ended(ending @ Ending::Verdict(Verdict::Exhausted, _)) => {
                    search.engine.properties.settle();
                    let sightings = sightings::of(&search.engine, &starts[0]);
                    let mut searched =
                        super::finish(search, ending, &starts, examines_pauses).expect(IN_MEMORY);
                    searched.remarks.weakening = Some(weakening);
                    Round::Proved(Box::new(Proof { searched, sightings }))
                }
                Stop::Crowded(_) => Round::Crowded,
                _ => Round::Failed,
            };
            // The caller may have given up.
            let _ = report.send((last, size));
        };

        let builder = std::thread::Builder::new().name("weaker-links".to_owned()).stack_size(STACK_BYTES);
        let thread = builder.spawn(search).ok()?;
        Some(Self { size: Size::default(), turns, rounds, thread: Some(thread) })
    }

    /// Runs one round, and waits for it at most for `limit`.
    pub(super) fn advance(&mut self, limit: Duration) -> Round {
        // If the thread has ended, the other channel says so.
        let _ = self.turns.send(());
        let answer = Stopwatch::wait(limit, |pause| match self.rounds.recv_timeout(pause) {
            Err(RecvTimeoutError::Timeout) => None,
            answer => Some(answer),
        });

        match answer {
            Some(Ok((round, size))) => {
                self.size = size;
                round
            }
            Some(Err(_)) => match self.thread.take().map(JoinHandle::join) {
                Some(Err(panic)) => std::panic::resume_unwind(panic),
                _ => Round::Failed,
            },
            None => {
                self.thread = None;
                Round::Failed
            }
        }
    }
}

impl Drop for Rung {
    /// Waits until the memory of the search is free, since the next search is measured with it.
    fn drop(&mut self) {
        // Closes the channel.
        self.turns = channel::unbounded().0;
        let _has_reported = self.thread.take().map(JoinHandle::join);
    }
}
