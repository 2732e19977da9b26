//! Deadlock and liveness, on an explicit graph.
//!
//! The main search stores no steps, skips those that commute, and never loses a message, since for safety a loss is only a message that
//! has not arrived yet. Liveness needs all of these, so this explores the system again.

mod components;
mod explain;
mod fairness;
mod graph;
mod healed;
mod round;
mod steps;
pub(crate) mod trap;

use framework::linearizability::Monitor;
use framework::testing::{Predicate, View};

use self::explain::printed;
use self::fairness::Excluded;
use self::graph::{Edge, Graph, NONE, Status, path_by};
use self::steps::Stepper;
use self::trap::FinishAnswer;
use crate::config::Config;
use crate::model::deadlock;
use crate::model::state::State;
use crate::results::{Results, Trace, Verdict};
use crate::settings::Settings;
use crate::strategy::engine::{Ending, Engine};

/// A liveness property, which is decided on the graph of all states. For deadlocks, see [`Settings::stuck`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Liveness {
    /// The goal is reachable from every state; see [`can_always_finish`](crate::can_always_finish).
    CanFinish(Predicate),
    /// Every fair run reaches the goal; see [`livelock`](crate::livelock).
    Eventually(Predicate),
    /// In every fair run, whenever the first predicate holds, the second holds then or later.
    LeadsTo(Predicate, Predicate),
    /// In every fair run, the predicate holds forever from some point on.
    EventuallyAlways(Predicate),
}

impl Liveness {
    /// Returns the property in words.
    pub fn name(&self) -> String {
        match self {
            Self::CanFinish(goal) | Self::Eventually(goal) => goal.name().to_owned(),
            Self::LeadsTo(trigger, response) => format!("{} leads to {}", trigger.name(), response.name()),
            Self::EventuallyAlways(goal) => format!("eventually always {}", goal.name()),
        }
    }

    /// Returns the predicate that has to hold in the end.
    pub(crate) fn goal(&self) -> &Predicate {
        let (Self::CanFinish(goal)
        | Self::Eventually(goal)
        | Self::LeadsTo(_, goal)
        | Self::EventuallyAlways(goal)) = self;
        goal
    }

    /// Returns a monitor for each history variable that it reads.
    pub(crate) fn histories(&self) -> impl Iterator<Item = &Monitor> {
        let trigger = if let Self::LeadsTo(trigger, _) = self { Some(trigger) } else { None };
        trigger.into_iter().chain([self.goal()]).flat_map(Predicate::history_monitors)
    }
}

/// The questions that [`check`] answers.
#[derive(Clone, Copy)]
pub(crate) struct Questions<'a> {
    /// See [`Settings::stuck`].
    pub(crate) stuck: Option<&'a [Predicate]>,
    pub(crate) properties: &'a [Liveness],
    /// See [`Query::losses`](crate::Query::losses).
    pub(crate) losses: Option<u16>,
    pub(crate) max_handler_calls: u64,
}

/// The answer to a question about fair runs that has no counterexample.
pub(crate) enum Answer {
    Holds,
    /// It holds in every run, because this leads-to is never triggered.
    Vacuous,
    /// A limit hides runs that matter.
    Limited,
    /// The prune with this name does.
    Pruned(String),
    /// A run misses the goal only because an assumption prevents an event, which this describes.
    Prevented(String),
}

/// The answers of [`check`], as far as it got.
#[derive(Default)]
pub(crate) struct Answers {
    pub(crate) deadlock: Option<Answer>,
    /// Those to [`Liveness::CanFinish`], with the names of their goals.
    pub(crate) can_finish: Vec<(String, FinishAnswer)>,
    /// Those to the other properties.
    pub(crate) of_runs: Vec<(Liveness, Answer)>,
    /// The losses on the way into a trap.
    pub(crate) notes: Vec<String>,
}

/// Answers some questions. The results have the first counterexample, or else say how far the exploration got. Invariants, monitors
/// and goals are ignored.
pub(crate) fn check(starts: &[State], config: &Config, questions: Questions<'_>) -> (Results, Answers) {
    let (invariants, step_invariants, goals) = Default::default();
    let mut monitors: Vec<Monitor> = Vec::new();
    for monitor in questions.properties.iter().flat_map(Liveness::histories) {
        let id = |monitor: &Monitor| monitor.history().map(|history| history.id());
        if monitors.iter().all(|known| id(known) != id(monitor)) {
            monitors.push(monitor.clone());
        }
    }
    // Some systems have infinitely many states only after their goals.
    let is_eventually = |property: &Liveness| matches!(property, Liveness::Eventually(_));
    let ends_at_goals = questions.stuck.is_none() && questions.properties.iter().all(is_eventually);
    let all_goals =
        questions.properties.iter().map(|it| it.goal().clone()).reduce(|all, goal| all.and(&goal));
    let mut prunes = config.prunes.clone();
    let done = all_goals.filter(|_| ends_at_goals).map(|goals| {
        prunes.insert(config.assumptions.len(), goals);
        config.assumptions.len()
    });
    // The events that are enabled depend on whether deadlocks are looked for.
    let stuck = Some(Vec::new());
    let settings = Settings {
        invariants,
        step_invariants,
        monitors,
        goals,
        prunes,
        stuck,
        symmetry: false,
        ..Settings::clone(config)
    };
    let config = config.with(settings);

    let starts = &State::with_crashes_in_init(starts, &config);
    let mut engine = match Engine::new(starts, &config) {
        Ok(engine) => engine,
        Err(results) => return (*results, Answers::default()),
    };
    engine.max_handler_calls = questions.max_handler_calls;
    let graph = Graph::new(Stepper::new(engine, &starts[0], questions.losses), done);
    let mut checker = Checker { graph, starts, answers: Answers::default() };
    let ending = checker.run(questions);
    let Checker { mut graph, answers, .. } = checker;
    let (states, bytes) = (graph.states().end.into(), graph.bytes());
    let engine = &mut graph.stepper.engine;
    (engine.stats.states, engine.stats.bytes) = (states, bytes);
    let mut results = match ending {
        Ok(()) => engine.finish(Ending::Verdict(graph.verdict, None), starts),
        Err(Stop::Fault(ending)) => engine.finish(ending, starts),
        Err(Stop::Counterexample(found)) => {
            let (verdict, trace) = *found;
            Results { trace: Some(trace), ..engine.finish(Ending::Verdict(verdict, None), starts) }
        }
    };
    results.coverage.commutation = "off because liveness needs every step".to_owned();
    if let Some(done) = done.filter(|done| *done < results.coverage.prunes.len()) {
        results.coverage.prunes.remove(done);
    }
    (results, answers)
}

/// A finding that ends all checks.
enum Stop {
    Counterexample(Box<(Verdict, Trace)>),
    /// A handler or a predicate has failed.
    Fault(Ending),
}

impl From<Ending> for Stop {
    fn from(ending: Ending) -> Self {
        Self::Fault(ending)
    }
}

/// The runs that could violate a property.
struct Suspects {
    /// The states in which they stay in the end.
    within: Vec<bool>,
    /// The states one of which they visit again and again, nearest first.
    candidates: Vec<u32>,
    /// The last part of the way to a state, as a tree of parents, if it has to stay `within`.
    parents: Vec<u32>,
}

struct Checker<'s> {
    graph: Graph<'s>,
    starts: &'s [State],
    answers: Answers,
}

impl Checker<'_> {
    fn run(&mut self, questions: Questions<'_>) -> Result<(), Stop> {
        self.graph.explore(self.starts)?;
        if self.graph.verdict == Verdict::Canceled {
            return Ok(());
        }
        let roots = 0..self.graph.roots.len() as u32;
        if !roots.is_empty() && roots.clone().all(|root| self.graph.is(root, Status::Excluded)) {
            let reason = "every choice in `init` violates an assumption, so they exclude every execution";
            return Err(Ending::Verdict(Verdict::Refused { reason: reason.to_owned() }, None).into());
        }
        if let Some(ends) = questions.stuck {
            self.answers.deadlock = Some(self.deadlock(ends)?);
        }
        for property in questions.properties {
            let answer = match property {
                Liveness::CanFinish(goal) => {
                    let (answer, losses) = self.graph.can_finish(self.starts, goal)?;
                    let note = |loss| format!("on the way into the trap of `{}`, {loss}", goal.name());
                    self.answers.notes.extend(losses.into_iter().map(note));
                    self.answers.can_finish.push((property.name(), answer));
                    continue;
                }
                Liveness::Eventually(goal) => {
                    let suspects = self.waiting(roots.clone().collect(), goal)?;
                    self.judge(property, &suspects)?
                }
                Liveness::LeadsTo(trigger, response) => {
                    let holds = self.graph.truth(trigger)?;
                    let triggers: Vec<u32> =
                        self.graph.states().filter(|state| holds[*state as usize]).collect();
                    let is_vacuous = triggers.is_empty();
                    let suspects = self.waiting(triggers, response)?;
                    match self.judge(property, &suspects)? {
                        Answer::Holds | Answer::Limited if is_vacuous => Answer::Vacuous,
                        answer => answer,
                    }
                }
                Liveness::EventuallyAlways(goal) => {
                    let holds = self.graph.truth(goal)?;
                    let candidates = self.graph.states().filter(|state| !holds[*state as usize]).collect();
                    let (within, parents) = (vec![true; holds.len()], vec![NONE; holds.len()]);
                    self.judge(property, &Suspects { within, candidates, parents })?
                }
            };
            self.answers.of_runs.push((property.clone(), answer));
        }
        Ok(())
    }

    /// Returns whether only a crash or a loss can change a state, or a history variable in it.
    fn rests(&self, state: u32) -> bool {
        let graph = &self.graph;
        let has_histories = !graph.stepper.engine.settings.monitors.is_empty();
        let stays = || graph.fair(state).iter().all(|edge| edge.to == state);
        (!has_histories || stays()) && graph.space().is_idle(graph.ids(state))
    }

    fn deadlock(&mut self, ends: &[Predicate]) -> Result<Answer, Stop> {
        let mut held_up = None;
        for state in self.graph.states() {
            let graph = &self.graph;
            let goes_nowhere = |edge: &Edge| edge.to == state || graph.is(edge.to, Status::Excluded);
            let is_idle = graph.is(state, Status::Expanded) && graph.space().is_idle(graph.ids(state));
            let is_held_up = graph.fair(state).iter().all(goes_nowhere)
                && graph.fair(state).iter().any(|edge| edge.to != state);
            if !is_idle && !is_held_up {
                continue;
            }
            let may_end = deadlock::may_end(ends, &View::new(&graph.space().state_ref(graph.ids(state))));
            if may_end.map_err(|(predicate, panic)| self.graph.panicked(state, predicate, panic))? {
                continue;
            }
            if is_idle {
                let (trace, losses, _) = self.graph.way_to(self.starts, state);
                let outcome = self.graph.outcome(state, &|view| deadlock::unmet_ends(ends, view), losses);
                return Err(Stop::Counterexample(Box::new((Verdict::Stuck { outcome }, trace))));
            }
            held_up.get_or_insert(state);
        }
        Ok(held_up
            .map_or(Answer::Holds, |state| Answer::Prevented(self.graph.prevention(self.starts, state))))
    }

    /// Returns the runs from one of `triggers` in which `response` never holds.
    fn waiting(&mut self, mut triggers: Vec<u32>, response: &Predicate) -> Result<Suspects, Ending> {
        let is_answered = self.graph.truth(response)?;
        let is_waiting = |state: u32| !is_answered[state as usize] && !self.graph.is(state, Status::Excluded);
        triggers.retain(|state| is_waiting(*state));
        let mut within = vec![false; is_answered.len()];
        let mut parents = vec![NONE; is_answered.len()];
        triggers.iter().for_each(|state| within[*state as usize] = true);
        let mut candidates = triggers;
        let mut done = 0;
        while let Some(&state) = candidates.get(done) {
            done += 1;
            for &Edge { to, .. } in self.graph.edges(state) {
                if !within[to as usize] && is_waiting(to) {
                    within[to as usize] = true;
                    parents[to as usize] = state;
                    candidates.push(to);
                }
            }
        }
        Ok(Suspects { within, candidates, parents })
    }

    /// Looks for a fair run among the suspects of a property.
    fn judge(&mut self, property: &Liveness, suspects: &Suspects) -> Result<Answer, Stop> {
        let Suspects { within, candidates, .. } = suspects;
        let first_in = |fair: &[u32]| candidates.iter().copied().find(|state| fair[*state as usize] != NONE);
        let fair = self.graph.fair_components(within, Excluded::Possible);
        if let Some(first) = first_in(&fair) {
            // A deadlock is easier to understand than a cycle.
            let at_rest =
                candidates.iter().copied().find(|state| fair[*state as usize] != NONE && self.rests(*state));
            let found = self.lasso(property, &suspects.parents, at_rest.unwrap_or(first), &fair);
            return Err(Stop::Counterexample(Box::new(found)));
        }
        let graph = &mut self.graph;
        if graph.status.contains(&Status::Excluded) {
            let fair = graph.fair_components(within, Excluded::Impossible);
            if let Some(first) = first_in(&fair) {
                let is_member = |state: &u32| fair[*state as usize] == fair[first as usize];
                let state =
                    graph.states().filter(is_member).find(|state| graph.prevented(*state).next().is_some());
                let state = state.expect("the component is unfair if it has no such event");
                return Ok(Answer::Prevented(graph.prevention(self.starts, state)));
            }
        }
        let having =
            |status| graph.states().find(|state| within[*state as usize] && graph.is(*state, status));
        if let Some(state) = having(Status::Pruned) {
            let view = graph.space().state_ref(graph.ids(state));
            let config = graph.stepper.engine.settings;
            let mut prunes = config.prunes[config.assumptions.len()..].iter();
            let prune = prunes.find(|prune| prune.check(&View::new(&view)).is_ok());
            return Ok(Answer::Pruned(prune.map_or("", Predicate::name).to_owned()));
        }
        // Only a goal that every run reaches within the graph does not depend on what lies beyond it.
        let is_settled = matches!(property, Liveness::Eventually(_))
            && !graph.roots.is_empty()
            && having(Status::Open).is_none();
        Ok(if graph.verdict == Verdict::Exhausted || is_settled { Answer::Holds } else { Answer::Limited })
    }

    /// Returns the counterexample that goes to a state of a fair component, and then rests or repeats a round.
    fn lasso(&mut self, property: &Liveness, parents: &[u32], begin: u32, fair: &[u32]) -> (Verdict, Trace) {
        let round = if self.rests(begin) { Vec::new() } else { self.graph.round(begin, fair) };
        let graph = &mut self.graph;
        let waiting = path_by(parents, begin);
        let mut way = graph.moves_along(&[&graph.path_to(waiting[0]), &waiting[1..]].concat());
        way.1.extend(round.iter().flat_map(|turn| turn.moves.iter().cloned()));
        let (trace, mut remarks) = graph.trace(self.starts, &way);
        for (node, pending) in graph.postponed_timers(&round) {
            let timer = printed(&|| format!("{:?}", pending.timer));
            remarks.push(format!(
                "{}'s timer {timer} is reset in every round, and never fires",
                graph.space().addresses[node]
            ));
        }
        if round.is_empty() && !matches!(property, Liveness::Eventually(_)) {
            remarks.insert(0, format!("this violates `{}`", property.name()));
        }
        let outcome = graph.outcome(begin, &|view| property.goal().explained(view), remarks);
        let verdict = match round.iter().map(|turn| turn.moves.len()).sum() {
            0 => Verdict::Stuck { outcome },
            round => Verdict::Livelock { goal: property.name(), outcome, round },
        };
        (verdict, trace)
    }
}
