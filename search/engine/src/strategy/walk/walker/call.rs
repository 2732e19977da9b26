//! Calls handlers under the watchdog, and audits some of the calls as an exhaustive search does all.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use framework::model::{Applied, CrashPoints, Transition};
use framework::testing::{EncodeError, Event, Local, Sent, guard};
use host::supervisor::Activity;

use super::Walker;
use crate::model::digest::{self, HandlerName};
use crate::model::handler::{Effect, Subject};
use crate::storage::space::{FaultKind, GROWTH_BYTES};
use crate::strategy::walk::lock;
use crate::strategy::walk::sampler::Care;
use crate::strategy::walk::table::{Move, Sort};
use crate::strategy::walk::walked::{End, Found};
use crate::strategy::walk::world::fingerprint;
use crate::strategy::work;

/// The outcome of a handler.
pub(super) struct Called {
    pub(super) sent: Vec<Sent>,
    pub(super) persisted: bool,
    /// Whether the node crashed. A crash in a handler happens only where it makes a difference.
    pub(super) crashed: bool,
    /// See [`Applied::crash_points`]; 0 unless it was asked for.
    pub(super) interruptions: usize,
}

/// The outcome of a move that was only tried.
pub(crate) struct Preview {
    pub(crate) after: Local,
    pub(crate) sends: bool,
}

/// The result of a handler, which may also have panicked.
type Attempt = Result<Result<Called, EncodeError>, guard::Panic>;

fn attempt(local: &mut Local, event: &Event, points: CrashPoints, counts_interruptions: bool) -> Attempt {
    guard::catch(|| {
        let (node, transition) = (event.node(), event.transition());
        let (Transition::Handle(input), false) = (transition, counts_interruptions) else {
            let Applied { sent, crash_points, is_interrupted, .. } =
                local.apply_lazily(node, transition, points)?;
            let crashed = is_interrupted || matches!(transition, Transition::Crash);
            return Ok(Called { sent, persisted: false, crashed, interruptions: crash_points });
        };
        let unsaved = local.apply_unsaved(node, input)?;
        unsaved.sent.iter().try_for_each(|(_, message)| message.encoded().map(drop))?;
        Ok(Called {
            sent: unsaved.sent,
            persisted: unsaved.persisted.is_some(),
            crashed: false,
            interruptions: 0,
        })
    })
}

impl Walker<'_> {
    /// Prepares the call of a handler: notes the way to it, and perhaps audits it. Returns `false` if it is to be skipped.
    pub(super) fn may_call(&mut self, step: Move) -> Result<bool, End> {
        let mut way = lock(self.way);
        let known = way.table.len();
        way.table.extend(self.world.table.entries[known..].iter().map(|entry| entry.event.clone()));
        way.path.truncate(self.noted);
        way.path.extend_from_slice(&self.world.path[self.noted..]);
        way.path.push(step);
        drop(way);
        self.noted = self.world.path.len();
        self.walked.calls += 1;
        self.walked.work += work::of_call(self.world.facts(step.node()).size);
        self.audited = None;

        // If a handler ends the process, its supervisor starts a thorough search, which notes each call.
        let supervision = self.plan.settings.supervision;
        let is_drawn = self.sampler.audits(self.world.table[step].kind);
        if is_drawn || self.care == Care::Full || supervision.thorough || !supervision.fatal.is_empty() {
            self.audit(step)
        } else {
            Ok(true)
        }
    }

    /// Runs a handler in place. Returns `None` if its panic is to be ignored, which leaves the node in any state.
    pub(super) fn call(&mut self, step: Move, counts_interruptions: bool) -> Result<Option<Called>, End> {
        if let Some((after, called)) = self.audited.take() {
            self.world.change(step, |local, _| *local = after);
            let interruptions = if counts_interruptions { called.interruptions } else { 0 };
            return Ok(Some(Called { interruptions, ..called }));
        }
        self.running.store(self.call_number(), Ordering::Relaxed);
        let points = self.plan.rules.crash_points;
        let attempt =
            self.world.change(step, |local, event| attempt(local, event, points, counts_interruptions));
        self.running.store(0, Ordering::Relaxed);
        self.judge(attempt)
    }

    /// Interns what a handler has sent. Decoding calls the code under test, so the watchdog still counts it as that handler.
    pub(super) fn intern(&mut self, node: usize, sent: Vec<Sent>) -> Result<Vec<Move>, End> {
        let mut moves = Vec::with_capacity(sent.len());
        self.running.store(self.call_number(), Ordering::Relaxed);
        let interned = sent.into_iter().try_for_each(|sent| {
            self.world.table.sent(node, sent, &self.plan.rules).map(|message| moves.push(message))
        });
        self.running.store(0, Ordering::Relaxed);
        interned.map(|()| moves).map_err(|error| self.unsound(&error))
    }

    /// Runs a handler on a copy of its node. Returns `None` if the move cannot happen.
    pub(crate) fn preview(&mut self, step: Move) -> Result<Option<Preview>, End> {
        if !self.world.allows(step) || !self.may_call(step)? {
            return Ok(None);
        }
        self.running.store(self.call_number(), Ordering::Relaxed);
        let mut local = self.world.local(step.node()).clone();
        let attempt = attempt(&mut local, &self.world.table[step].event, self.plan.rules.crash_points, false);
        self.running.store(0, Ordering::Relaxed);
        Ok(self.judge(attempt)?.map(|called| Preview { after: local, sends: !called.sent.is_empty() }))
    }

    /// Returns whether the previewed move changes the bytes of its node.
    pub(crate) fn changes(&mut self, step: Move, preview: &Preview) -> Result<bool, End> {
        let before = self.fingerprint(step.node())?;
        let after =
            fingerprint(&preview.after, &mut self.world.encoded).map_err(|error| self.unsound(&error))?;
        self.counts.handled(step, &self.world.table, after != before || preview.sends);
        Ok(after != before)
    }

    /// Returns the hash of a node's bytes.
    pub(crate) fn fingerprint(&mut self, node: usize) -> Result<u64, End> {
        self.world.facts(node).fingerprint.map_or_else(|| self.encode(node), Ok)
    }

    fn encode(&mut self, node: usize) -> Result<u64, End> {
        let fingerprint = self.world.encode(node).map_err(|error| self.unsound(&error))?;
        let size = self.world.encoded.len();
        let largest = self.walked.largest[node].as_ref().map_or(0, |largest| largest.bytes.len());
        if size >= GROWTH_BYTES && size > largest {
            self.walked.largest[node] = Some(self.subject(node));
        }
        Ok(fingerprint)
    }

    /// Returns a copy of the node that was last encoded.
    fn subject(&self, node: usize) -> Subject {
        let (local, bytes) = (Arc::new(self.world.local(node).clone()), self.world.encoded[..].into());
        Subject {
            address: self.plan.rules.addresses[node],
            local,
            bytes,
            crash_points: self.plan.rules.crash_points,
        }
    }

    /// Returns a number that tells the watchdog this call from the thread's others.
    pub(super) fn call_number(&self) -> u64 {
        self.block << 40 | self.walked.calls
    }

    /// Runs a handler on copies of its node, with all checks. Returns `false` if its failure is to be skipped.
    #[cold]
    fn audit(&mut self, step: Move) -> Result<bool, End> {
        self.encode(step.node())?;
        let (event, supervision) = (&self.world.table[step].event, self.plan.settings.supervision);
        let mut noted = None;
        if supervision.thorough || !supervision.fatal.is_empty() {
            let local = digest::of_local(event.node(), &self.world.encoded);
            let name = HandlerName::of(event.transition());
            let digest = digest::of_input(local, event.transition());
            match supervision.fate(digest) {
                Some(fatal) if supervision.pass_over_fatal => {
                    let passed = format!("{} of {}: {}", event.handler(), event.node(), fatal.problem);
                    self.walked.passed_over.insert(passed);
                    return Ok(false);
                }
                Some(fatal) => {
                    let kind = if fatal.hangs { FaultKind::Hung } else { FaultKind::Died };
                    return Err(self.fault(kind, fatal.problem.clone()));
                }
                None => noted = supervision.note(Activity::Handler, &event.node(), &name, digest),
            }
        }
        self.running.store(self.call_number(), Ordering::Relaxed);
        let subject = self.subject(step.node());
        drop(noted);
        let effect = if supervision.thorough {
            subject.try_all(std::slice::from_ref(event), supervision, |_| true).remove(0)
        } else {
            subject.try_alone(event)
        };
        self.running.store(0, Ordering::Relaxed);
        match effect {
            Effect::Panicked(text) => self.judge(Err(guard::Panic { text })).map(|_| false),
            Effect::Unsound(problem) => Err(self.fault(FaultKind::Unsound, problem)),
            // A foreign node would have to replay its history for another run. A fast walk needs to know whether it persisted.
            Effect::Change { local: Some((after, _)), sent, interruptions, .. } if self.care > Care::Fast => {
                let called =
                    Called { sent, persisted: false, crashed: step.sort == Sort::Crash, interruptions };
                self.audited = Some((Arc::unwrap_or_clone(after), called));
                Ok(true)
            }
            _ => Ok(true),
        }
    }

    fn judge(&self, attempt: Attempt) -> Result<Option<Called>, End> {
        match attempt {
            Ok(called) => called.map(Some).map_err(|error| self.unsound(&error)),
            Err(panic) if self.plan.settings.ignored.has_panic(&panic.text) => Ok(None),
            Err(panic) => Err(self.fault(FaultKind::Panicked, panic.text)),
        }
    }

    fn unsound(&self, error: &EncodeError) -> End {
        self.fault(FaultKind::Unsound, error.to_string())
    }

    /// Returns the end of a walk whose last handler is at fault.
    #[cold]
    pub(super) fn fault(&self, kind: FaultKind, problem: String) -> End {
        let events = lock(self.way).events();
        End::Found(Box::new(Found::fault(&self.plan.start, events, kind, problem)))
    }
}
