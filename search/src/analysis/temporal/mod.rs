//! Liveness on an explicit graph: with lost messages and assumptions, and for leads-to and "eventually always".
//!
//! The main search never loses a message, since for safety a loss is only a message that has not arrived yet. Liveness needs the loss as
//! a step, so this explores the system again, on one thread and with the engine's cached handlers. [`livelock`](super::livelock) and
//! [`trap`](super::trap) answer the questions without loss faster, from the visited set.

mod cycle;
mod graph;
mod steps;

use framework::testing::{Envelope, Outcome, Predicate, View, guard};

use self::graph::{Edge, Graph, NONE, Status, events};
use self::steps::{Move, Stepper};
use crate::analysis::predecessors::Predecessors;
use crate::analysis::trap::{FinishAnswer, Trap};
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
}

/// The outcome of [`check`].
pub(crate) struct Checked {
    /// The first deadlock or livelock, or else how far the exploration got.
    pub(crate) results: Results,
    /// The answer to each [`Liveness::CanFinish`], with the name of its goal.
    pub(crate) can_finish: Vec<(String, FinishAnswer)>,
    /// The losses on the way into the first trap.
    pub(crate) notes: Vec<String>,
    /// The names of the leads-to properties whose trigger never holds.
    pub(crate) vacuous: Vec<String>,
}

/// Checks [`Settings::stuck`] and some properties, with up to `losses` lost messages. It ignores invariants, monitors and goals.
pub(crate) fn check(
    starts: &[State],
    settings: &Config,
    properties: &[Liveness],
    losses: Option<u16>,
) -> Checked {
    let (invariants, step_invariants, monitors, goals) = Default::default();
    let settings = settings.with(Settings {
        invariants,
        step_invariants,
        monitors,
        goals,
        symmetry: false,
        ..Settings::clone(settings)
    });
    let starts = &State::with_crashes_in_init(starts, &settings);
    let engine = match Engine::new(starts, &settings) {
        Ok(engine) => engine,
        Err(results) => {
            return Checked {
                results: *results,
                can_finish: Vec::new(),
                notes: Vec::new(),
                vacuous: Vec::new(),
            };
        }
    };
    let graph = Graph::new(Stepper::new(engine, &starts[0], losses));
    let mut checker =
        Checker { graph, starts, can_finish: Vec::new(), notes: Vec::new(), vacuous: Vec::new() };
    let found = checker.run(settings.stuck.as_deref(), properties);
    let Checker { mut graph, can_finish, notes, vacuous, .. } = checker;
    let (states, bytes) = (graph.states().end.into(), graph.bytes());
    let engine = &mut graph.stepper.engine;
    (engine.stats.states, engine.stats.bytes) = (states, bytes);
    let mut results = match found {
        Err(ending) => engine.finish(ending, starts),
        Ok(None) => engine.finish(Ending::Verdict(graph.verdict, None), starts),
        Ok(Some((verdict, trace))) => {
            Results { trace: Some(trace), ..engine.finish(Ending::Verdict(verdict, None), starts) }
        }
    };
    results.coverage.commutation = "off because liveness needs every step".to_owned();
    Checked { results, can_finish, notes, vacuous }
}

/// A counterexample, or the failure of a handler or a predicate.
type Finding = Result<Option<(Verdict, Trace)>, Ending>;

struct Checker<'s> {
    graph: Graph<'s>,
    starts: &'s [State],
    can_finish: Vec<(String, FinishAnswer)>,
    notes: Vec<String>,
    vacuous: Vec<String>,
}

impl Checker<'_> {
    fn run(&mut self, ends: Option<&[Predicate]>, properties: &[Liveness]) -> Finding {
        self.graph.explore(self.starts)?;
        if self.graph.verdict == Verdict::Canceled {
            return Ok(None);
        }
        if let Some(ends) = ends
            && let Some(found) = self.deadlock(ends)?
        {
            return Ok(Some(found));
        }
        for property in properties {
            let found = match property {
                Liveness::CanFinish(goal) => {
                    let answer = self.trap(goal)?;
                    self.can_finish.push((property.name(), answer));
                    None
                }
                Liveness::Eventually(goal) => {
                    let roots = (0..self.graph.roots.len() as u32).collect();
                    self.unanswered(property, roots, goal)?
                }
                Liveness::LeadsTo(trigger, response) => {
                    let triggers = self.those(trigger, true)?;
                    self.vacuous.extend(triggers.is_empty().then(|| property.name()));
                    self.unanswered(property, triggers, response)?
                }
                Liveness::EventuallyAlways(goal) => {
                    let (all, outside) = (vec![true; self.graph.status.len()], self.those(goal, false)?);
                    let cycle = self.graph.fair_cycle(&all, &outside);
                    cycle.map(|(begin, round)| self.lasso(property, goal, self.graph.path_to(begin), round))
                }
            };
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// Returns the states in which a predicate has this value, in order. Excluded states are not evaluated.
    fn those(&mut self, predicate: &Predicate, value: bool) -> Result<Vec<u32>, Ending> {
        let mut states = Vec::new();
        for state in self.graph.states() {
            if state % (1 << 14) == 0 {
                self.graph.stepper.engine.settings.supervision.still_works();
            }
            if self.graph.status[state as usize] != Status::Excluded
                && self.graph.check(predicate, state)?.is_ok() == value
            {
                states.push(state);
            }
        }
        Ok(states)
    }

    fn deadlock(&mut self, ends: &[Predicate]) -> Finding {
        'states: for state in self.graph.states() {
            if !self.graph.is_deadlock(state) {
                continue;
            }
            for end in ends {
                if self.graph.check(end, state)?.is_ok() {
                    continue 'states;
                }
            }
            let (trace, losses) = self.trace(&self.graph.path_to(state));
            let outcome = self.explain(state, &|view| deadlock::unmet_ends(ends, view), losses);
            return Ok(Some((Verdict::Stuck { outcome }, trace)));
        }
        Ok(None)
    }

    /// Looks for a fair run from one of `triggers` in which `response` never holds.
    fn unanswered(&mut self, property: &Liveness, mut triggers: Vec<u32>, response: &Predicate) -> Finding {
        let mut is_waiting = vec![false; self.graph.status.len()];
        self.those(response, false)?.into_iter().for_each(|state| is_waiting[state as usize] = true);
        triggers.retain(|state| is_waiting[*state as usize]);
        let (mut within, mut parents) = (vec![false; is_waiting.len()], vec![NONE; is_waiting.len()]);
        triggers.iter().for_each(|state| within[*state as usize] = true);
        let (mut reached, mut done) = (triggers, 0);
        while let Some(&state) = reached.get(done) {
            done += 1;
            for Edge { to, .. } in self.graph.edges(state) {
                if is_waiting[*to as usize] && !std::mem::replace(&mut within[*to as usize], true) {
                    parents[*to as usize] = state;
                    reached.push(*to);
                }
            }
        }
        let Some((begin, round)) = self.graph.fair_cycle(&within, &reached) else { return Ok(None) };
        let waiting = self.graph.path_by(&parents, begin);
        let path = [&self.graph.path_to(waiting[0].to), &waiting[1..]].concat();
        Ok(Some(self.lasso(property, response, path, round)))
    }

    /// Returns the counterexample that takes a path and then repeats a round, or rests if that is empty.
    fn lasso(
        &mut self,
        property: &Liveness,
        goal: &Predicate,
        mut path: Vec<Edge>,
        round: Vec<Edge>,
    ) -> (Verdict, Trace) {
        let (begin, prefix) = (path[path.len() - 1].to, self.trace(&path).0.events.len());
        path.extend(round);
        let (trace, mut remarks) = self.trace(&path);
        let round = trace.events.len() - prefix;
        if round == 0 && !matches!(property, Liveness::Eventually(_)) {
            remarks.insert(0, format!("this violates `{}`", property.name()));
        }
        let outcome = self.explain(begin, &|view| goal.explained(view), remarks);
        let verdict = match round {
            0 => Verdict::Stuck { outcome },
            _ => Verdict::Livelock { goal: property.name(), outcome, round },
        };
        (verdict, trace)
    }

    /// Decides whether a goal is reachable from every state.
    fn trap(&mut self, goal: &Predicate) -> Result<FinishAnswer, Ending> {
        let goals = self.those(goal, true)?;
        let graph = &self.graph;
        let having = |status| graph.states().filter(move |state| graph.status[*state as usize] == status);
        let rows = graph.states().map(|state| graph.edges(state).iter().map(|edge| edge.to));
        let predecessors = Predecessors::of_rows(rows).reversed();
        let reaching = |mut open: Vec<u32>| {
            let mut reaches = vec![false; graph.status.len()];
            open.iter().for_each(|state| reaches[*state as usize] = true);
            while let Some(state) = open.pop() {
                let before = predecessors.of_state(state).iter();
                open.extend(
                    before.filter(|before| !std::mem::replace(&mut reaches[**before as usize], true)),
                );
            }
            reaches
        };
        let (goal_states, exhausted) = (goals.len() as u64, graph.verdict == Verdict::Exhausted);
        let (finishes, may_finish) = (reaching(goals), reaching(having(Status::Open).collect()));
        let is_trap = |state: &u32| !finishes[*state as usize] && !may_finish[*state as usize];
        let traps: Vec<u32> = having(Status::Expanded).filter(is_trap).collect();
        let Some(&first) = traps.first() else {
            let unknown = having(Status::Open).filter(|state| !finishes[*state as usize]).count();
            let reason =
                format!("a limit or a prune hides the successors of {} states", having(Status::Open).count());
            return Ok(match exhausted && unknown == 0 {
                true => FinishAnswer::Always { goal_states },
                false => FinishAnswer::NotDecided { reason, probe: None },
            });
        };
        let at_rest = traps.iter().filter(|state| graph.is_deadlock(**state)).count() as u64;
        let (trace, losses) = self.trace(&self.graph.path_to(first));
        self.notes.extend(
            losses.into_iter().map(|loss| format!("on the way into the trap of `{}`, {loss}", goal.name())),
        );
        let state =
            self.graph.stepper.engine.space.to_state(self.graph.words(first), &trace.start, &trace.events);
        let traps = traps.len() as u64;
        Ok(FinishAnswer::Trap(Box::new(Trap { state, trace, traps, at_rest, goal_states, exhausted })))
    }

    /// Returns the trace of a path, and its losses in words.
    fn trace(&mut self, path: &[Edge]) -> (Trace, Vec<String>) {
        let (start, moves) = self.graph.moves_along(path);
        let text = |Envelope { from, to, message }: &Envelope| {
            let message = guard::catch(|| format!("{message:?}")).unwrap_or_else(|_| "a message".to_owned());
            format!("{message} from {from} to {to}")
        };
        let before = usize::from(self.starts[start].crashes_in_init());
        let describe = |(place, part): (usize, &Move)| match (part, before + events(&moves[..place]).len()) {
            (Move::Event(_), _) => None,
            (Move::Lose(envelope), 0) => Some(format!("{} is lost at the start", text(envelope))),
            (Move::Lose(envelope), event) => Some(format!("{} is lost after event {event}", text(envelope))),
            (Move::Unsend(envelope), event) => {
                Some(format!("the crash at event {event} comes before {} is sent", text(envelope)))
            }
        };
        let losses = moves.iter().enumerate().filter_map(describe).collect();
        let space = &self.graph.stepper.engine.space;
        let events: Vec<_> =
            events(&moves).into_iter().map(|(node, event)| space.event(node, event)).collect();
        (
            Trace { start: self.starts[start].clone(), found_len: events.len(), events }
                .with_crashes_in_init(),
            losses,
        )
    }

    /// Returns the reason why a state is not a goal, followed by remarks.
    fn explain(&self, state: u32, why: &dyn Fn(&View<'_>) -> Outcome, remarks: Vec<String>) -> Outcome {
        let state = self.graph.stepper.engine.space.state_ref(self.graph.words(state));
        let outcome = guard::catch(|| why(&View::new(&state))).unwrap_or_default();
        let parts: Vec<String> = [outcome.reason().to_owned()]
            .into_iter()
            .chain(remarks)
            .filter(|part| !part.is_empty())
            .collect();
        outcome.because(parts.join("; "))
    }
}
