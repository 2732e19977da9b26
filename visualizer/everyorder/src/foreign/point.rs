//! One state of a foreign node: an immutable view and history, from which an input leads to the next.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use framework::testing::guard::UNSUPPORTED;
use framework::testing::{AnyEffect, EncodeError, Value, encode, encode_into, guard, note_calls};
use search::record::{is_recording, unrecorded};
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128};

use crate::foreign::adapter::{AGAIN, Foreign, Outputs, Void};
use crate::foreign::cache;
use crate::foreign::calendar::Calendar;
use crate::foreign::history::{History, Input};
use crate::foreign::object::{Done, Object, Work, fail};
use crate::foreign::rehearsal::{self, Spare};
use crate::foreign::shared::Shared;

/// One state of a node.
pub(crate) struct Point<F: Foreign> {
    pub(crate) shared: Arc<Shared<F>>,
    pub(crate) view: F::View,
    pub(crate) clock: Option<Duration>,
    /// It follows from the history. Before a start, it is part of the identity.
    pub(crate) calendar: Calendar,
    /// Whether its last call ended with [`Void::Rest`]. This is part of the identity too.
    pub(crate) is_resting: bool,
    /// `None` before the start.
    history: Option<Arc<History>>,
    /// The identity: the view, and under history identity the list of all inputs. So the engine compares whole histories and
    /// counts their memory.
    pub(crate) bytes: Vec<u8>,
    view_len: usize,
    /// The offset of the first input in `bytes`.
    inputs_at: usize,
}

/// An object after a call, with its outputs, its view and its time.
type Called<F> = (Box<Object<F>>, Outputs<F>, <F as Foreign>::View, Calendar);

impl<F: Foreign> Point<F> {
    /// Returns the state before a start, with the time of the last crash if that matters.
    pub(crate) fn unstarted(shared: Arc<Shared<F>>, crash: Option<Duration>) -> Arc<Self> {
        let view = F::View::default();
        let clock = (shared.adapter.has_clock() && shared.ledger.is_none()).then_some(Duration::ZERO);
        Arc::new(Self {
            shared,
            view,
            clock,
            calendar: Calendar {
                now: crash.unwrap_or_default(),
                knows_date: crash.is_some(),
                is_off_schedule: crash.is_some(),
            },
            is_resting: false,
            history: None,
            bytes: crash.and_then(|time| encode(&time).ok()).unwrap_or_default(),
            view_len: 0,
            inputs_at: 0,
        })
    }

    /// Returns whether its bytes are the time of a crash.
    pub(crate) fn has_crashed(&self) -> bool {
        self.history.is_none() && self.calendar.is_off_schedule
    }

    pub(crate) fn resting(&self) -> Arc<Self> {
        Arc::new(Self {
            shared: Arc::clone(&self.shared),
            view: self.view.clone(),
            history: self.history.clone(),
            bytes: self.bytes.clone(),
            is_resting: true,
            ..*self
        })
    }

    /// Gives an input to a cached object, with the number of earlier inputs that it lacks, or else to a new one.
    fn perform(&self, mut work: Work<F>, cached: Option<(Box<dyn Any>, usize)>) -> (Box<Object<F>>, Done<F>) {
        work.out.was_resting = self.is_resting;
        let mut object = match cached {
            Some((object, missing)) => {
                work.missing = missing;
                object.downcast().expect("an owner has one type of objects")
            }
            None => Box::new(Object::new(&self.shared, &work)),
        };
        let done = object.perform(&self.shared, work);
        (object, done)
    }

    /// Gives an input to an object in this state: a cached one if possible, unless it must be `fresh`.
    fn call(&self, input: &Input, fresh: bool) -> Result<Called<F>, EncodeError> {
        let (shared, before) = (&self.shared, self.history.as_ref());
        let work = || Work { is_last: fresh, ..Work::fresh(before, input) };
        let digest = || input.digest(before.map_or(0, |history| history.digest));
        let has_spares = shared.is_isolated && !is_recording() && shared.rehearsals.go_on();
        let rehearsal = has_spares.then(|| {
            shared.rehearsals.rehearse(digest(), shared.adapter.seeds(), || self.perform(work(), None))
        });

        let mut real = work();
        real.out.calls = is_recording().then(Vec::new);
        let cached = before.filter(|_| !fresh).and_then(|history| cache::take(shared.owner, history));
        let (live, done) = self.perform(real, cached);
        if let Some(rehearsal) = rehearsal {
            self.compare_spares(digest(), &work, rehearsal, &done);
        }
        if let Some(fault) = shared.rehearsals.fault(digest) {
            fail(format!("{fault}; {}", shared.causes_of_difference()));
        }

        let Done { replayed, reaction, now, reads } = done;
        if let Some(view) = replayed.filter(|_| !fresh)
            && encode(&view)? != self.bytes[..self.view_len]
        {
            let hint = if shared.ledger.is_some() { ", or the view is too coarse" } else { "" };
            let change = self.change_to(&view);
            fail(format!("a replay of the node's inputs changed {change}; it is not deterministic{hint}"));
        }
        let (mut out, view) = reaction.unwrap_or_else(|panic| guard::resume(panic));
        note_calls(out.calls.take().unwrap_or_default());
        let is_restart = matches!(input, Input::Restart(..));
        let is_off_schedule = shared.has_calendar()
            && (self.calendar.is_off_schedule
                || is_restart
                || before.is_some() && self.calendar.is_later_day(now));
        let knows_date = shared.has_calendar()
            && (self.calendar.knows_date
                || is_restart
                || shared.configuration.has_instant
                // A lazy static, or a line that is logged only for a trace, does not read the date again.
                || reads.date && unrecorded(|| self.perform(work(), None).1.reads.date));
        Ok((
            live,
            out,
            view.unwrap_or_else(|| self.view.clone()),
            Calendar { now, knows_date, is_off_schedule },
        ))
    }

    /// Compares a call with its rehearsal. If it extends the history, the spare objects of this state follow it, and are compared too.
    fn compare_spares(
        &self,
        digest: u64,
        work: &dyn Fn() -> Work<F>,
        rehearsal: Option<(Box<Object<F>>, Done<F>)>,
        real: &Done<F>,
    ) {
        let rehearsals = &self.shared.rehearsals;
        let with_seed = |variation| match guard::catch(|| self.perform(Work { variation, ..work() }, None).1)
        {
            Err(panic) if panic.text.starts_with(UNSUPPORTED) => guard::resume(panic),
            done => done.ok().map(|done| done.reaction),
        };
        let extends = real.reaction.as_ref().is_ok_and(|(out, _)| out.void.is_none() && !out.is_unchanged());
        // A panic may be due to a static too.
        let follows = extends || real.reaction.is_err();
        let is_void = real.reaction.as_ref().is_ok_and(|(out, _)| out.void.is_some());
        let earlier = self
            .history
            .iter()
            .filter(|_| follows || is_void)
            .flat_map(|history| rehearsals.take(history.digest, is_void));
        let follow = |Spare { thread, is_suspect, .. }: Spare<F>| {
            (self.perform(work(), Some((Box::new(Object::<F>::Isolated(thread)), 0))), Some(is_suspect))
        };
        for ((spare, done), was_suspect) in earlier.map(follow).chain(rehearsal.map(|new| (new, None))) {
            if rehearsals.compare(digest, [&done.reaction, &real.reaction], &with_seed)
                && extends
                && let Object::Isolated(thread) = *spare
            {
                let is_suspect = was_suspect == Some(true) || done.reads.count != real.reads.count;
                if was_suspect.is_some() || is_suspect || rehearsals.is_first(&work().input) {
                    rehearsals.keep(Spare { thread, history: digest, is_suspect });
                }
            }
        }
    }

    /// Describes the first difference from another view.
    fn change_to(&self, view: &F::View) -> String {
        let changes = Value::of(&self.view).changes(&Value::of(view));
        changes.first().map_or_else(|| "the view".to_owned(), |change| format!("`{change}`"))
    }

    /// Handles an input; with `fresh` on a new object, which is not cached.
    pub(crate) fn step(
        self: &Arc<Self>,
        input: &Input,
        fresh: bool,
    ) -> Result<(Arc<Self>, Vec<AnyEffect>), EncodeError> {
        let Shared { ledger, owner, .. } = &*self.shared;
        let before = self.history.as_ref();
        if let Some((ledger, before)) = ledger.as_ref().zip(before) {
            ledger.tried(before, input);
        }
        let (live, mut out, view, calendar) = match guard::catch(|| self.call(input, fresh)) {
            Err(panic) if panic.text.strip_prefix(UNSUPPORTED) == Some(AGAIN) => self.call(input, fresh)?,
            called => called.unwrap_or_else(|panic| guard::resume(panic))?,
        };
        if let Some(void) = out.void.take() {
            unrecorded(|| drop(live));
            let (after, more) = match void {
                Void::Instead(timer) => self.step(&Input::Timer(timer), fresh)?,
                Void::Rest => (self.resting(), Vec::new()),
            };
            return Ok((after, [out.into_effects(), more].concat()));
        }

        let mut bytes = Vec::with_capacity(self.bytes.len() + 48);
        encode_into(&view, &mut bytes)?;
        let (view_len, mut inputs_at) = (bytes.len(), bytes.len());
        let is_ignored = out.is_unchanged() && before.is_some();
        if is_ignored && bytes != self.bytes[..self.view_len] {
            fail(format!("the adapter called `unchanged`, but changed {}", self.change_to(&view)));
        }
        if ledger.is_none() && !is_ignored {
            encode_into(&before.map_or(1, |before| before.len + 1), &mut bytes)?;
            inputs_at = bytes.len();
            bytes.extend_from_slice(before.map_or(&[], |_| &self.bytes[self.inputs_at..]));
            input.encode_into(&mut bytes)?;
        }
        let unchanged = before.filter(|_| is_ignored || bytes == self.bytes);
        let identity = unchanged.map_or_else(|| xxh3_128(&bytes), |before| before.identity);
        let extended = || History::new(before, input.clone(), identity);
        if let Some(ledger) = ledger {
            ledger.reached(identity, extended);
        }
        // An ignored input may have slept, which no replay would.
        if fresh || is_ignored && calendar.now != self.calendar.now {
            unrecorded(|| drop(live));
        } else {
            cache::put(*owner, identity, live, rehearsal::room(self.shared.capacity));
        }
        let after = if unchanged.is_some() {
            Arc::clone(self)
        } else {
            let (shared, history) = (Arc::clone(&self.shared), Some(extended()));
            let clock = self.clock.map(|before| out.clock.unwrap_or(before));
            Arc::new(Self {
                shared,
                view,
                clock,
                calendar,
                is_resting: false,
                history,
                bytes,
                view_len,
                inputs_at,
            })
        };
        Ok((after, out.into_effects()))
    }

    /// Returns whether the engine's second run of this call is made on a new object. A replay is linear in the history, so the
    /// chance falls with the square of its length.
    pub(crate) fn is_double_checked(&self, input: &Input) -> bool {
        self.history.as_ref().is_none_or(|history| {
            let one_in = (history.len as u64).saturating_sub(2).pow(2).max(1);
            xxh3_64_with_seed(input.content(), history.digest).is_multiple_of(one_in)
        })
    }
}
