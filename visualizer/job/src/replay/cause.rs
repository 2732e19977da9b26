//! Finds the breaches of rules on a path, and chooses the one that has caused its failure.
//!
//! The cause is the earliest breach, unless the lab knows that its rule does not lead to this failure: code with several bugs breaks several
//! rules. Nothing after the cause is judged, since that may be its consequence. If no breach is a likely cause, it is the earliest
//! possible one, preferably within the stage that failed.

use std::cmp::Reverse;
use std::ops::RangeInclusive;

use framework::testing::predicate::{Bearing, Rule, Symptom};
use framework::testing::{Event, guard};
use host::supervisor::{Activity, Supervision};
use search::State;
use trace::TraceFile;
use trace::file::{VerdictKind, WrongStep};

use crate::replay::path::Path;

/// The numbers of events that are judged at the beginning and at the end of a path: rules look back, so their time is quadratic.
pub(super) const FIRST_EVENTS: usize = 4_000;
const LAST_EVENTS: usize = 500;
/// The number of events that are judged at a time. The rules see as many after them.
const BATCH: usize = 250;
/// The number of events that windowed rules see at a time.
const WINDOW: usize = 5_000;
/// The description of the rules for a supervisor.
const RULES: &str = "the explaining rules";

/// The question for the cause of a failure.
#[derive(Clone, Copy, Debug)]
pub struct Inquiry<'a> {
    /// The rules of the lab.
    pub rules: &'a [Rule],
    /// The failure. Without one, any breach is a likely cause.
    pub symptom: Option<Symptom<'a>>,
    /// The number of events before the stage that failed.
    pub stage_start: usize,
    /// The events that have raised the obstacles which last until the end of a stall.
    pub onsets: &'a [usize],
    /// The supervisor of this process.
    pub supervision: &'static Supervision,
}

/// The breaches on a path, in the order in which they show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Breaches(Vec<Suspect>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Suspect {
    step: WrongStep,
    bearing: Bearing,
    is_in_stage: bool,
}

/// The symptom of a verdict of this kind and this name.
pub fn symptom<'a>(kind: VerdictKind, name: &'a str) -> Symptom<'a> {
    match kind {
        VerdictKind::Violated => Symptom::Violation(name),
        VerdictKind::TimeUp
        | VerdictKind::Waited
        | VerdictKind::GoalNotFound
        | VerdictKind::GoalLost
        | VerdictKind::Livelock
        | VerdictKind::Stuck => Symptom::Stall,
        _ if kind.is_of_handler() => Symptom::Fault,
        _ => Symptom::Other,
    }
}

impl Breaches {
    /// The breach that has most likely caused the failure, if any can have.
    pub fn cause(&self) -> Option<&WrongStep> {
        let related = self.0.iter().filter(|suspect| suspect.bearing > Bearing::Unrelated);
        Some(&related.min_by_key(|suspect| Reverse((suspect.bearing, suspect.is_in_stage)))?.step)
    }

    /// Stores the cause in a trace, and the other breaches: one for each rule and each event.
    pub fn record(&self, file: &mut TraceFile) {
        let cause = self.cause();
        let mut others: Vec<WrongStep> = Vec::new();
        for Suspect { step, .. } in &self.0 {
            let is_same = |known: &WrongStep| known.rule == step.rule || known.event == step.event;
            if !cause.into_iter().chain(&others).any(is_same) {
                others.push(step.clone());
            }
        }

        file.set_wrong_step(cause);
        file.set_other_breaches(&others);
    }

    pub(super) fn has_likely_cause(&self) -> bool {
        self.0.iter().any(|suspect| suspect.bearing == Bearing::Likely)
    }

    pub(super) fn add_likely_cause(&mut self, step: WrongStep) {
        self.0.push(Suspect { step, bearing: Bearing::Likely, is_in_stage: true });
    }
}

impl<'a> Inquiry<'a> {
    /// Judges the path that `events` take from an initial state.
    pub fn breaches(&self, initial: State, events: &[Event]) -> Breaches {
        let mut breaches = Breaches::default();
        if !self.can_judge() {
            return breaches;
        }

        if self.rules.iter().all(Rule::is_windowed) {
            return self.breaches_in_windows(initial, events);
        }

        // The cause of a stalled run is usually early, and its later events are the slow ones.
        let mut path = Path::along(initial, &[]);
        let mut rules = self.rules.iter().collect();
        for judged in (0..events.len().min(FIRST_EVENTS)).step_by(BATCH) {
            path.follow(&events[..events.len().min(judged + 2 * BATCH)]);
            self.judge(&path, judged + 1..=path.events.len().min(judged + BATCH), &mut rules, &mut breaches);
            if breaches.has_likely_cause() {
                return breaches;
            }
        }

        path.follow(events);
        let last = path.events.len();
        let from = FIRST_EVENTS.max(last.saturating_sub(LAST_EVENTS));
        self.judge(&path, from..=last, &mut rules, &mut breaches);
        // A rule that is broken at once may have been broken in the events that were skipped.
        breaches.0.retain(|suspect| from == FIRST_EVENTS || suspect.step.event != from);
        breaches
    }

    /// Judges a path of any length, and keeps only the states of a sliding window.
    fn breaches_in_windows(&self, initial: State, events: &[Event]) -> Breaches {
        let mut breaches = Breaches::default();
        let mut path = Path::along(initial, &[]);
        let mut rules = self.rules.iter().collect();

        for judged in (0..events.len()).step_by(BATCH) {
            path.slide(&events[..events.len().min(judged + BATCH)], WINDOW);
            self.judge(&path, judged + 1..=path.last(), &mut rules, &mut breaches);
            if breaches.has_likely_cause() {
                break;
            }
        }
        breaches
    }

    /// Returns how likely the breach of a rule is to be the cause.
    pub fn bearing(&self, rule: &Rule) -> Bearing {
        match self.symptom {
            None => Bearing::Likely,
            Some(Symptom::Violation(name)) if rule.name() == name => Bearing::Likely,
            Some(symptom) => rule.bearing(symptom),
        }
    }

    /// Whether there are rules, and they are not known to end the process.
    pub(super) fn can_judge(&self) -> bool {
        !self.rules.is_empty() && self.supervision.fate_of(Activity::Predicate, RULES).is_none()
    }

    /// Adds the breaches that some events show, up to the first likely cause. Rules that panic are removed: they may call a method that the
    /// student has not written yet.
    pub(super) fn judge(
        &self,
        path: &Path,
        numbers: RangeInclusive<usize>,
        rules: &mut Vec<&'a Rule>,
        breaches: &mut Breaches,
    ) {
        let path = &path.execution();
        for number in numbers {
            let _noted = self.supervision.note_text(Activity::Predicate, RULES);
            let is_in_stage = number > self.stage_start;

            let mut broken = Vec::new();
            rules.retain(|rule| {
                let is_known =
                    |known: &Suspect| known.is_in_stage == is_in_stage && known.step.rule == rule.name();
                let applies = !rule.is_of_obstacles() || self.onsets.contains(&number);
                if !applies || breaches.0.iter().any(is_known) {
                    return true;
                }
                let judged = guard::catch(|| rule.check(path, number));
                judged.map(|breach| broken.extend(breach.map(|breach| (*rule, breach)))).is_ok()
            });

            broken.sort_by_key(|(_, breach)| breach.event);
            for (rule, breach) in broken {
                let mut step = WrongStep::new(breach.event, rule.name(), &breach.reason);
                (step.sender, step.is_harm, step.field) = (breach.sender, breach.is_harm, breach.field);
                rule.keywords().clone_into(&mut step.keywords);

                let bearing = self.bearing(rule);
                breaches.0.push(Suspect { step, bearing, is_in_stage });
                if bearing == Bearing::Likely {
                    return;
                }
            }
        }
    }
}
