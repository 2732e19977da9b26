//! One search on weaker links. It is a [coroutine](super::coroutine), since its properties see states that the real links rule out.

use std::time::Duration;

use super::Searched;
use super::coroutine::Coroutine;
use super::coverage_facts::{self, CoverageFact, CoverageFacts};
use super::weaker::{Weakening, WeakerSearches};
use crate::results::Verdict;
use crate::settings::Settings;
use crate::storage::failure::IN_MEMORY;
use crate::strategy::engine::{Ending, Engine};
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
    pub(super) facts: CoverageFacts,
}

impl Proof {
    /// Returns its report, which does not blame the model for anything that the real links have not shown.
    pub(super) fn compared_with(self, real: &CoverageFacts, settings: &Settings) -> Searched {
        let Self { mut searched, facts } = self;
        for fact in facts.difference(real) {
            match fact {
                CoverageFact::InvariantApplies(number) => {
                    searched.remarks.unconfirmed.push(settings.invariants[*number].name().to_owned());
                }
                CoverageFact::UnknownReceiver(message) => {
                    searched.results.coverage.unknown_receivers.retain(|it| it != message);
                }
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
pub(super) struct WeakerSearch {
    pub(super) size: Size,
    search: Coroutine<(Round, Size)>,
}

impl WeakerSearch {
    /// Returns `None` if the system has no thread for it.
    pub(super) fn start(weaker: &WeakerSearches<'_>, weakening: Weakening) -> Option<Self> {
        let starts = weaker.starts.to_vec();
        let mut settings =
            weaker.settings.with(Settings { symmetry: false, ..Settings::clone(weaker.settings) });
        settings.premises = settings.premises.anew();
        let WeakerSearches { begun, examines_pauses, .. } = *weaker;

        let search = Coroutine::start("weaker-links", move |report| {
            let Ok(mut engine) = Engine::new(&starts, &settings) else { return };
            engine.begun = begun;
            let mut search = Reduced::on_weaker_links(engine, weakening.kinds(&starts[0]));

            let stop = loop {
                if let Err(stop) = search.advance(&starts) {
                    break stop;
                }
                if !report((Round::Continues, Size::of(&search))) {
                    return;
                }
            };

            let size = Size::of(&search);
            let last = match stop {
                Stop::Ended(ending @ Ending::Verdict(Verdict::Exhausted, _)) => {
                    search.engine.properties.settle();
                    let facts = coverage_facts::of(&search.engine, &starts[0]);
                    let mut searched =
                        super::finish(search, ending, &starts, examines_pauses).expect(IN_MEMORY);
                    searched.remarks.weakening = Some(weakening);
                    Round::Proved(Box::new(Proof { searched, facts }))
                }
                Stop::Crowded(_) => Round::Crowded,
                _ => Round::Failed,
            };
            report((last, size));
        })?;
        Some(Self { size: Size::default(), search })
    }

    /// Runs one round, and waits for it at most for `limit`.
    pub(super) fn advance(&mut self, limit: Duration) -> Round {
        let Some((round, size)) = self.search.resume(limit) else { return Round::Failed };
        self.size = size;
        round
    }
}
