//! The configuration of one search, which the engine derives from a query's [`Settings`] and its start states.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use framework::Address;
use framework::model::CrashPoints;
use framework::sorted::SortedSet;
use framework::testing::{Outcome, Predicate, StepPredicate, Tracker, View, guard};

use crate::model::deadlock::PartialEnds;
use crate::model::ignored::Ignored;
use crate::model::persisting::Persisting;
use crate::model::premises::Premises;
use crate::model::state::State;
use crate::settings::Settings;

/// The settings in effect, what the start states add to them, and what the search observes on the side.
#[derive(Clone, Debug)]
pub struct Config {
    /// Its invariants and goals ignore the states that they must not judge.
    pub settings: Settings,
    /// Prune `i` of the settings is the negation of assumption `i`.
    pub(crate) assumptions: Vec<Predicate>,
    /// The failures that do not end the search.
    pub ignored: Ignored,
    /// Collects what a check of deadlock warns of.
    pub partial_ends: PartialEnds,
    /// Receives the reason why a reduced search has failed its final check.
    pub flaw: Arc<OnceLock<&'static str>>,
    /// Follows how far the lab's operations get.
    pub tracker: Option<Arc<dyn Tracker>>,
    /// The goals for which an exhausted search looks among its states. They do not end it.
    pub(crate) sought: Vec<Predicate>,
    /// `None` on duplicating links. Walks ignore it.
    pub capacity: Option<Capacity>,
    /// The points in a handler at which a node may crash.
    pub crash_points: CrashPoints,
    /// Collects the nodes that persist.
    pub persisting: Persisting,
    /// Collects whether the premises of implications ever hold.
    pub premises: Premises,
    /// See `Query::renamer`.
    pub renamer: Option<fn(&str) -> String>,
}

/// A bound on the messages that each link holds; see `Query::capacity`.
#[derive(Clone, Copy, Debug)]
pub struct Capacity {
    /// The most messages on one link.
    pub messages: u16,
    /// The treatment of a send beyond that.
    pub overflow: Overflow,
}

/// The fate of a step whose messages do not fit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Overflow {
    /// It cannot happen until there is room.
    Waits,
    /// It happens, and the link loses any one message.
    Loses,
    /// The link drops a message that it holds twice. If it has none, the step waits.
    Merges,
}

impl Config {
    /// Returns the configuration of a search from `starts`. States that violate an assumption are neither expanded nor checked, and
    /// are never goals. No goal and no prune holds while an `init` waits for a choice: predicates see its node as down, so that a
    /// property of all nodes may hold vacuously.
    pub fn new(settings: &Settings, starts: &[State], assumptions: &[Predicate]) -> Self {
        let premises = Premises::watch(&settings.invariants);
        let mut settings = settings.clone();
        settings.invariants.iter_mut().for_each(|it| *it = assuming(it, assumptions));
        for assumption in assumptions {
            settings.step_invariants.iter_mut().for_each(|it| *it = restricted_step(it, assumption));
            settings.goals.iter_mut().for_each(|goal| *goal = restricted(goal, assumption, false));
        }
        let choosing: SortedSet<Address> = starts.iter().flat_map(State::initializing).collect();
        if !choosing.is_empty() {
            let started = Predicate::holds("every `init` has ended", move |view| {
                !choosing.iter().any(|node| view.is_initializing(*node))
            });
            let waiting = settings.goals.iter_mut().chain(&mut settings.prunes);
            waiting.for_each(|predicate| *predicate = restricted(predicate, &started, false));
        }
        // Checkpoints store these names.
        let exclusion = |it: &Predicate| it.not().named(format!("violates the assumption: {}", it.name()));
        settings.prunes.splice(..0, assumptions.iter().map(exclusion));
        Self {
            ignored: Ignored::default(),
            assumptions: assumptions.to_vec(),
            partial_ends: PartialEnds::default(),
            flaw: Arc::default(),
            tracker: None,
            sought: Vec::new(),
            capacity: None,
            persisting: Persisting::new(starts.first().map_or(&[], |start| &start.locals)),
            crash_points: starts.first().map_or(CrashPoints::All, |start| CrashPoints::on(start.links())),
            premises,
            renamer: None,
            settings,
        }
    }

    /// Sets the [sought](Self::sought) goals, which hold in the same states as in a search for them.
    pub fn seek(&mut self, goals: &[Predicate], starts: &[State]) {
        let settings = Settings { goals: goals.to_vec(), ..Settings::default() };
        self.sought = Self::new(&settings, starts, &self.assumptions).settings.goals;
    }

    /// Returns a copy with other settings. They must keep the prunes of the assumptions.
    pub(crate) fn with(&self, settings: Settings) -> Self {
        Self { settings, ..self.clone() }
    }

    /// Shows the tracker a node whose invariants have just held.
    pub(crate) fn track(&self, view: &View<'_>, node: Address) {
        if let Some(tracker) = &self.tracker {
            // It decides no verdict, not even by a panic.
            let _panic = guard::catch(|| tracker.observe(view, node));
        }
    }

    /// Returns the name of the first assumption that a state violates. One that panics is reported where prunes are evaluated.
    pub fn excluding(&self, view: &View<'_>) -> Option<&str> {
        let fails = |assumption: &&Predicate| guard::catch(|| assumption.check(view).is_ok()) == Ok(false);
        self.assumptions.iter().find(fails).map(Predicate::name)
    }
}

impl Deref for Config {
    type Target = Settings;

    fn deref(&self) -> &Settings {
        &self.settings
    }
}

/// Returns an invariant that holds wherever an assumption fails.
fn assuming(invariant: &Predicate, assumptions: &[Predicate]) -> Predicate {
    if assumptions.is_empty() || !invariant.has_premise() {
        return assumptions
            .iter()
            .fold(invariant.clone(), |it, assumption| restricted(&it, assumption, true));
    }

    // The assumptions come first, since a premise counts as met wherever it is evaluated and holds.
    let (inner, assumptions) = (invariant.clone(), assumptions.to_vec());
    Predicate::new(invariant.name(), move |view| {
        let is_checked = assumptions.iter().all(|assumption| assumption.check(view).is_ok());
        if is_checked { inner.check(view) } else { true.into() }
    })
}

/// Returns a predicate that has the value `harmless` wherever `condition` fails.
fn restricted(predicate: &Predicate, condition: &Predicate, harmless: bool) -> Predicate {
    let (inner, condition) = (predicate.clone(), condition.clone());
    Predicate::new(predicate.name(), move |view| unless(&condition, view, harmless, &|| inner.check(view)))
}

/// Returns a property that holds for every step to a state in which `condition` fails.
fn restricted_step(invariant: &StepPredicate, condition: &Predicate) -> StepPredicate {
    let (inner, condition) = (invariant.clone(), condition.clone());
    StepPredicate::new(invariant.name(), move |step| {
        unless(&condition, step.after, true, &|| inner.check(step))
    })
}

/// Returns the outcome of a property, or `harmless` if a condition fails. The condition is evaluated only if it matters, so that
/// cached answers depend on no more nodes than before.
fn unless(condition: &Predicate, view: &View<'_>, harmless: bool, property: &dyn Fn() -> Outcome) -> Outcome {
    match guard::catch(property) {
        Ok(outcome) if outcome.is_ok() == harmless => outcome,
        _ if !condition.check(view).is_ok() => harmless.into(),
        Ok(outcome) => outcome,
        // Panics again, at its own location.
        Err(_) => property(),
    }
}
