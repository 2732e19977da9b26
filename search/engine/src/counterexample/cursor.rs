//! Steps along a path of whole states, and checks each step as a search does.

use std::sync::Arc;

use framework::testing::{Event, Outcome, Predicate, Step, StepPredicate, guard};

use crate::model::observe::Follower;
use crate::model::state::{State, StepError};
use crate::results::Verdict;
use crate::settings::Settings;

/// The outcome of a predicate, or the message of its panic.
pub type Answer = Result<Outcome, String>;

/// Evaluates a predicate, and catches its panic.
pub fn answer(predicate: impl FnOnce() -> Outcome) -> Answer {
    guard::catch(predicate).map_err(|panic| panic.text)
}

/// The result of a step of a [`PathCursor`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepOutcome {
    /// The event cannot happen. The cursor has not moved.
    Impossible(StepError),
    /// The handler is at fault. The cursor has not moved.
    HandlerFailed(Verdict),
    /// An invariant or a monitor is violated, or a predicate panics.
    Failed(Verdict),
    /// The goal of this name holds.
    Goal(String),
    /// A prune holds.
    Pruned,
    /// A search would continue from here.
    Passed,
}

/// A position on a path. Its checks have the order of a walk: step invariants, monitors, invariants, goals, prunes.
///
/// It runs each handler once, and knows neither budgets nor deadlocks. A clone shares its states.
#[derive(Clone, Debug)]
pub struct PathCursor {
    settings: Arc<Settings>,
    state: Arc<State>,
    /// `None` at the start.
    last: Option<LastStep>,
    /// One for each monitor, or the reason why it cannot judge this path.
    followers: Vec<Result<Follower<'static>, String>>,
}

#[derive(Clone, Debug)]
struct LastStep {
    before: Arc<State>,
    event: Event,
}

impl PathCursor {
    /// Returns a cursor at the start of a path. The monitors have seen the history of that state.
    pub fn new(settings: Settings, start: &State) -> Self {
        let follow = |monitor| Follower::at(monitor, start).map(Follower::into_owned);
        let followers = settings.monitors.iter().map(follow).collect();
        Self { settings: Arc::new(settings), state: Arc::new(start.clone()), last: None, followers }
    }

    /// Returns a cursor at the end of a path whose states are known, from its start on. It checks nothing on the way.
    pub fn at_end(settings: Settings, states: &[State], events: &[Event]) -> Self {
        let mut cursor = Self::new(settings, &states[0]);
        for (event, after) in events.iter().zip(&states[1..]) {
            cursor.advance(event, after.clone());
        }
        cursor
    }

    /// Returns the present state.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Takes a step, and checks it.
    pub fn step(&mut self, event: &Event) -> StepOutcome {
        match self.state.step(event, &self.settings.delivery) {
            Ok(after) => {
                self.advance(event, after);
                self.check()
            }
            Err(error) if error.is_fault() => StepOutcome::HandlerFailed(error.into()),
            Err(error) => StepOutcome::Impossible(error),
        }
    }

    /// Moves over a step that the caller has taken. It may have dropped messages before.
    #[doc(hidden)]
    pub fn follow(&mut self, before: &State, event: &Event, after: &State) {
        self.state = Arc::new(before.clone());
        self.advance(event, after.clone());
    }

    fn advance(&mut self, event: &Event, after: State) {
        for slot in &mut self.followers {
            if let Ok(follower) = slot
                && let Err(reason) = follower.see_states(&self.state, event, &after)
            {
                *slot = Err(reason);
            }
        }

        let before = std::mem::replace(&mut self.state, Arc::new(after));
        self.last = Some(LastStep { before, event: event.clone() });
    }

    /// Checks the present state and the step that led to it.
    pub fn check(&self) -> StepOutcome {
        if let Some(verdict) = self.failure() {
            return StepOutcome::Failed(verdict);
        }

        // Predicates see a node as down while its `init` waits for a choice, so a goal or a prune may hold vacuously.
        self.goal_or_prune()
            .filter(|_| self.state.initializing().next().is_none())
            .unwrap_or(StepOutcome::Passed)
    }

    fn failure(&self) -> Option<Verdict> {
        for invariant in &self.settings.step_invariants {
            let Some(last) = &self.last else { break };
            let answer = last.ask(invariant, &self.state);
            // In this order, because almost every step passes, and comparing states takes longer than all the rest.
            if !answer.as_ref().is_ok_and(Outcome::is_ok) && last.is_checked(&self.state) {
                return failure(invariant.name(), answer.map(|outcome| last.named_in(&outcome)));
            }
        }

        let mut monitors = self.settings.monitors.iter().zip(self.ask_monitors());
        if let Some(verdict) = monitors.find_map(|(monitor, answer)| failure(monitor.name(), answer)) {
            return Some(verdict);
        }

        self.settings.invariants.iter().find_map(|invariant| failure(invariant.name(), self.ask(invariant)))
    }

    fn goal_or_prune(&self) -> Option<StepOutcome> {
        let goals = &self.settings.goals;
        // A start is never pruned.
        let prunes = if self.last.is_some() { &self.settings.prunes[..] } else { &[] };

        for (number, predicate) in goals.iter().chain(prunes).enumerate() {
            match answer(|| predicate.check(&self.state.view())) {
                Ok(outcome) if !outcome.is_ok() => {}
                Ok(_) if number < goals.len() => return Some(StepOutcome::Goal(predicate.name().to_owned())),
                Ok(_) => return Some(StepOutcome::Pruned),
                panicked => return failure(predicate.name(), panicked).map(StepOutcome::Failed),
            }
        }
        None
    }

    /// Evaluates a predicate in the present state.
    #[doc(hidden)]
    pub fn ask(&self, predicate: &Predicate) -> Answer {
        answer(|| predicate.explained(&self.state.view()))
    }

    /// Evaluates a step invariant on the last step, if there is one that a search would check.
    #[doc(hidden)]
    pub fn ask_step(&self, invariant: &StepPredicate) -> Option<Answer> {
        let last = self.last.as_ref().filter(|last| last.is_checked(&self.state))?;
        Some(last.ask(invariant, &self.state))
    }

    /// Returns the answer of each monitor for the path so far.
    #[doc(hidden)]
    pub fn ask_monitors(&self) -> impl Iterator<Item = Answer> {
        self.followers.iter().map(|slot| slot.as_ref().map(|it| it.outcome().clone()).map_err(String::clone))
    }
}

impl LastStep {
    fn ask(&self, invariant: &StepPredicate, after: &State) -> Answer {
        let step = Step { before: &self.before.view(), event: &self.event, after: &after.view() };
        answer(|| invariant.explained(&step))
    }

    /// Returns whether step invariants apply. They say nothing about a step that changes nothing, nor about a crash in `init`, whose
    /// node was never in the state before.
    fn is_checked(&self, after: &State) -> bool {
        let interrupts_init = after.interrupted_inits > self.before.interrupted_inits;
        !interrupts_init && guard::catch(|| self.before.is_same_state(after)) != Ok(true)
    }

    /// Adds the event to the reason of a violation.
    fn named_in(&self, outcome: &Outcome) -> Outcome {
        outcome.clone().because(format!("{} (in the step: {})", outcome.reason(), self.event))
    }
}

/// Returns the verdict on a property that must hold, unless it does.
fn failure(name: &str, answer: Answer) -> Option<Verdict> {
    match answer {
        Ok(outcome) if outcome.is_ok() => None,
        Ok(outcome) => Some(Verdict::Violated { invariant: name.to_owned(), outcome }),
        Err(panic) => Some(Verdict::PredicatePanicked { predicate: name.to_owned(), panic }),
    }
}
