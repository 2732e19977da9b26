//! Deadlock and liveness, on an explicit graph.
//!
//! The main search stores no steps, skips those that commute, and never loses a message, since for safety a loss is only a message that
//! has not arrived yet. Liveness needs all of these, so this explores the system again.

mod blame;
mod bounded;
mod capacity;
mod choices;
mod components;
mod confirm;
mod deadlock;
mod debts;
mod dive;
mod endless;
mod explain;
mod fairness;
mod graph;
mod healed;
mod round;
mod steps;
pub mod trap;

use std::time::Instant;

use ahash::AHashSet;
use framework::Address;
use framework::linearizability::Monitor;
use framework::model::CrashPoints;
use framework::testing::{Outcome, Predicate, View};

use self::deadlock::Movement;
use self::explain::printed;
use self::fairness::{Excluded, Turn};
use self::graph::{Edge, Extent, Graph, NONE, Status, events, path_by};
use self::steps::Stepper;
use self::trap::{FinishAnswer, TrapDetails};
use crate::config::{Capacity, Config, Overflow};
use crate::model::state::State;
use crate::results::{Budget, Results, Trace, Verdict};
use crate::settings::Settings;
use crate::storage::space::pile::{Pile, Piled};
use crate::strategy::engine::actions::ActionUse;
use crate::strategy::engine::{Ending, Engine, overtime};

/// The reason why a system is refused if it cannot start.
pub const NO_INIT: &str = "every choice in `init` violates an assumption, so they exclude every execution";

/// A liveness property, which is decided on the graph of all states. For deadlocks, see [`Settings::stuck`].
#[derive(Clone, Debug)]
pub enum Liveness {
    /// The goal is reachable from every state; see [`FinishAnswer`].
    CanFinish(Predicate),
    /// Every fair run reaches the goal; `docs/liveness.md` defines fairness.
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
    pub fn goal(&self) -> &Predicate {
        let (Self::CanFinish(goal)
        | Self::Eventually(goal)
        | Self::LeadsTo(_, goal)
        | Self::EventuallyAlways(goal)) = self;
        goal
    }

    /// Returns a monitor for each history variable that it reads.
    pub fn histories(&self) -> impl Iterator<Item = &Monitor> {
        let trigger = if let Self::LeadsTo(trigger, _) = self { Some(trigger) } else { None };
        trigger.into_iter().chain([self.goal()]).flat_map(Predicate::history_monitors)
    }
}

/// The questions that [`check`] answers.
#[derive(Clone, Copy)]
pub struct Questions<'a> {
    /// See [`Settings::stuck`].
    pub stuck: Option<&'a [Predicate]>,
    /// The end states that the system itself states. Its timers must not keep it running where they are out of reach.
    pub end: Option<&'a Predicate>,
    /// The liveness properties.
    pub properties: &'a [Liveness],
    /// See `Query::losses`.
    pub losses: u16,
    /// The limit on the calls of handlers.
    pub max_handler_calls: u64,
    /// The seed of [dives](dive).
    pub seed: u64,
    /// Whether to give up on queues that grow without end, before the limit on states.
    pub stops_early: bool,
    /// If reliable links may be tried with drops, the function to call before that.
    pub announce_drops: Option<fn()>,
}

/// The answer to one question.
pub enum Answer {
    /// No execution violates it.
    Holds,
    /// The results have its counterexample.
    Violated,
    /// A limit hides runs that matter.
    Limited,
    /// The prune with this name does.
    Pruned(String),
    /// A run misses the goal only because an assumption prevents an event, which this describes.
    Prevented(String),
    /// No run within the capacity violates the property, but some cannot continue there. This describes the link that is full.
    Full(String),
    /// The answer to [`Liveness::CanFinish`].
    Finish(FinishAnswer),
}

/// The answer for a property, with the reasons to distrust it.
pub struct Answered {
    /// The answer.
    pub answer: Answer,
    /// Whether it is a leads-to whose trigger never holds.
    pub is_untriggered: bool,
    /// Whether every run reaches its goal only because that holds at the start.
    pub holds_at_start: bool,
    /// Whether the answer needs a state in which the goal skips a node that has yet to restart.
    pub skips_a_node: bool,
    /// The outcome of the goal in its trap, if it has one.
    pub in_trap: Outcome,
}

impl From<Answer> for Answered {
    fn from(answer: Answer) -> Self {
        Self {
            answer,
            is_untriggered: false,
            holds_at_start: false,
            skips_a_node: false,
            in_trap: Outcome::default(),
        }
    }
}

/// The answers of [`check`], as far as it got.
#[derive(Default)]
pub struct Answers {
    /// The answer on deadlocks, if they were checked.
    pub deadlock: Option<Answer>,
    /// In the order of the properties.
    pub properties: Vec<Answered>,
    /// The remarks on the way into a trap.
    pub notes: Vec<String>,
    /// The use of each action.
    pub actions: Vec<ActionUse>,
    /// The number of states, in breadth-first order, that the limits did not keep from being expanded.
    pub expanded: u64,
    /// The message that had piled up when a limit was reached.
    pub pile: Option<Piled>,
    /// Whether the capacity of a link left out a step.
    pub is_cut_by_capacity: bool,
    /// Whether it has given up on endless queues, before its limit.
    pub has_stopped_early: bool,
    /// See [`Graph::is_partial`].
    is_partial: bool,
    /// On links with a capacity, the hash of each combination of node states.
    combinations: AHashSet<u64>,
    /// Whether the capacity keeps every run from continuing fairly.
    are_all_halted: bool,
}

/// Answers some questions. The results have the first counterexample, or else say how far the exploration got. Invariants, monitors
/// and goals are ignored.
pub fn check(starts: &[State], config: &Config, questions: Questions<'_>) -> (Results, Answers) {
    // A dropped message would be a loss beyond the budget, so counterexamples come from links on which steps wait.
    let waiting = config.capacity.map(|capacity| Capacity { overflow: Overflow::Waits, ..capacity });
    let (results, mut answers) =
        check_or_dive(starts, &Config { capacity: waiting, ..config.clone() }, questions);
    if !results.verdict.is_without_finding() {
        return (results, answers);
    }

    bounded::prove(starts, config, questions, &mut answers);
    (results, answers)
}

/// Checks the whole graph. If that is large, dives look for a counterexample first.
fn check_or_dive(starts: &[State], config: &Config, questions: Questions<'_>) -> (Results, Answers) {
    // One run shows no trap, and is longer than a depth limit allows.
    let is_of_runs = |property: &Liveness| !matches!(property, Liveness::CanFinish(_));
    let may_dive = questions.stuck.is_some() || questions.properties.iter().any(is_of_runs);
    if !may_dive || config.max_depth.is_some() {
        return check_graph(starts, config, questions, Extent::Whole);
    }

    let begun = Instant::now();
    let check = |extent| {
        let max_time = config.max_time.map(|max| max.saturating_sub(overtime::charged(begun)));
        check_graph(starts, &config.with(Settings { max_time, ..Settings::clone(config) }), questions, extent)
    };

    let (results, answers) = check(Extent::Beginning);
    if results.verdict != Verdict::BudgetSpent(Budget::States) {
        return (results, answers);
    }

    for series in dive::series(questions.seed, config.max_states) {
        let (results, answers) = check(Extent::Dives(series));
        // What the engine cannot model, such as too many leases, may lie beyond the user's limit.
        if matches!(results.verdict, Verdict::Refused { .. }) {
            break;
        }
        if !results.verdict.is_without_finding() {
            return (results, answers);
        }
    }

    let has_time = config.max_time.is_none_or(|max| overtime::charged(begun) < max);
    match (answers.is_partial, has_time) {
        (true, true) => check(Extent::Whole),
        (true, false) => (Results { verdict: Verdict::BudgetSpent(Budget::Time), ..results }, answers),
        (false, _) => (results, answers),
    }
}

/// Does the work of [`check`] on one graph.
fn check_graph(
    starts: &[State],
    config: &Config,
    questions: Questions<'_>,
    extent: Extent,
) -> (Results, Answers) {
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
    let restarting =
        if config.faults.restarts_left(0) { config.faults.skippable(starts) } else { Vec::new() };
    let for_good = |property: &Liveness| match restarting.is_empty() {
        true => property.goal().clone(),
        false => property.goal().without_skipping(restarting.clone()),
    };
    let all_goals = questions.properties.iter().map(for_good).reduce(|all, goal| all.and(&goal));
    let mut prunes = config.prunes.clone();
    let done = all_goals.filter(|_| ends_at_goals).map(|goals| {
        prunes.insert(config.assumptions.len(), goals);
        config.assumptions.len()
    });
    // Only a search for deadlocks takes the steps that merely use up a fault.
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
    // A message that a crash loses or prevents is not one of the losses.
    let config = Config { crash_points: CrashPoints::All, ..config.with(settings) };

    let starts = &State::with_crashes_in_init(starts, &config);
    let mut engine = match Engine::new(starts, &config) {
        Ok(engine) => engine,
        Err(results) => return (*results, Answers::default()),
    };
    engine.max_handler_calls = questions.max_handler_calls;
    let graph =
        Graph::new(Stepper::new(engine, &starts[0], questions.losses), done, extent, questions.stops_early);
    let mut checker =
        Checker { graph, starts, restarting, counterexample: None, answers: Answers::default() };
    let ending = checker.run(questions);
    let Checker { mut graph, mut answers, counterexample, .. } = checker;
    answers.actions = ActionUse::of_tables(&starts[0], graph.space());
    answers.expanded = graph.states().take_while(|state| !graph.is(*state, Status::Open)).count() as u64;
    answers.has_stopped_early = graph.has_stopped_early;
    answers.is_partial = graph.is_partial;
    if config.capacity.is_some() {
        answers.combinations = graph.combinations();
        answers.is_cut_by_capacity = graph.status.contains(&Status::Overfull);
        answers.are_all_halted = answers.is_cut_by_capacity && !graph.has_complete_run();
    }
    if matches!(graph.verdict, Verdict::BudgetSpent(_)) {
        answers.pile = Pile::of_outboxes(graph.space()).describe(graph.space());
    }
    let (states, bytes) = (graph.states().end.into(), graph.bytes());
    let engine = &mut graph.stepper.engine;
    (engine.stats.states, engine.stats.bytes) = (states, bytes);
    let mut results = match (ending, counterexample) {
        // No trace may lead there on the real links.
        (Err(_), _) if engine.space.merges_overflow() => {
            engine.finish(Ending::Verdict(Verdict::Canceled, None), starts)
        }
        (Err(fault), _) => engine.finish(fault, starts),
        (Ok(()), None) => engine.finish(Ending::Verdict(graph.verdict, None), starts),
        (Ok(()), Some((verdict, trace))) => {
            Results { trace: Some(trace), ..engine.finish(Ending::Verdict(verdict, None), starts) }
        }
    };
    results.coverage.commutation = "off because liveness needs every step".to_owned();
    if let Some(done) = done.filter(|done| *done < results.coverage.prunes.len()) {
        results.coverage.prunes.remove(done);
    }
    (results, answers)
}

/// The runs that could violate a property.
struct Suspects {
    /// The states that satisfy the goal.
    holds: Vec<bool>,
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
    /// The nodes that can be down, and restart later.
    restarting: Vec<Address>,
    counterexample: Option<(Verdict, Trace)>,
    answers: Answers,
}

impl Checker<'_> {
    /// Answers the questions up to the first counterexample. An error is the fault of a handler or of a predicate.
    fn run(&mut self, questions: Questions<'_>) -> Result<(), Ending> {
        self.graph.explore(self.starts)?;
        if self.graph.verdict == Verdict::Canceled {
            return Ok(());
        }
        let mut roots = 0..self.graph.roots.len() as u32;
        if !roots.is_empty() && roots.all(|root| self.graph.is(root, Status::Excluded)) {
            return Err(Ending::Verdict(Verdict::Refused { reason: NO_INIT.to_owned() }, None));
        }
        if let Some(ends) = questions.stuck {
            self.answers.deadlock = Some(self.deadlock(ends, questions.end)?);
        }
        for property in questions.properties {
            if self.counterexample.is_some() {
                break;
            }
            // The whole graph follows, and counts the traps.
            let is_postponed = self.graph.is_partial && matches!(property, Liveness::CanFinish(_));
            let answered = if is_postponed { Answer::Limited.into() } else { self.answer(property)? };
            self.answers.properties.push(answered);
        }
        Ok(())
    }

    fn answer(&mut self, property: &Liveness) -> Result<Answered, Ending> {
        let triggers: Vec<u32> = match property {
            Liveness::LeadsTo(trigger, _) => {
                let holds = self.graph.truth(trigger)?;
                self.graph.states().filter(|state| holds[*state as usize]).collect()
            }
            _ => (0..self.graph.roots.len() as u32).collect(),
        };
        let holds = self.graph.truth(property.goal())?;
        let is_done = |root: &u32| holds[*root as usize] || self.graph.is(*root, Status::Excluded);
        let holds_at_start = matches!(property, Liveness::Eventually(_))
            && !triggers.is_empty()
            && triggers.iter().all(is_done);
        let lasting = self.lasting(property, &holds)?;
        let mut in_trap = Outcome::default();
        let (answer, skips_a_node) = if let Liveness::CanFinish(goal) = property {
            let mut finishes = holds;
            let (answer, details) = self.graph.can_finish(self.starts, goal, &mut finishes);
            if let Some(TrapDetails { remarks, outcome }) = details {
                let note = |remark| format!("on the way into the trap of `{}`, {remark}", goal.name());
                self.answers.notes.extend(remarks.into_iter().map(note));
                in_trap = outcome;
            }
            let is_certain = matches!(answer, FinishAnswer::Always { .. });
            let skips_a_node = lasting.is_some_and(|mut finishes| {
                let has_traps = !self.graph.traps(&mut finishes).is_empty();
                let is_unknown = |state: u32| self.graph.is_hidden(state) && !finishes[state as usize];
                has_traps || is_certain && self.graph.states().any(is_unknown)
            });
            let blocked = self.graph.blocked(&Vec::from_iter(finishes.iter().map(|it| !it)), None);
            match blocked.or_else(|| self.graph.halted()).filter(|_| is_certain) {
                Some(state) => (Answer::Full(self.graph.blockage(self.starts, state)), skips_a_node),
                None => (Answer::Finish(answer), skips_a_node),
            }
        } else {
            let answer = self.judge(property, &self.suspects(property, &triggers, &holds));
            let skips_a_node = lasting.filter(|_| self.counterexample.is_none()).is_some_and(|lasting| {
                let again = self.judge(property, &self.suspects(property, &triggers, &lasting));
                self.counterexample = None;
                match again {
                    Answer::Holds => false,
                    Answer::Limited | Answer::Pruned(_) => matches!(answer, Answer::Holds),
                    _ => true,
                }
            });
            (answer, skips_a_node)
        };
        let is_untriggered = matches!(property, Liveness::LeadsTo(..)) && triggers.is_empty();
        Ok(Answered { answer, is_untriggered, holds_at_start, skips_a_node, in_trap })
    }

    /// Returns the states in which a goal `holds`, without those in which it skips a node while a restart is still to come. Returns `None`
    /// if no such state exists, or if the property ignores passing states anyway.
    fn lasting(&mut self, property: &Liveness, holds: &[bool]) -> Result<Option<Vec<bool>>, Ending> {
        if self.restarting.is_empty() || matches!(property, Liveness::EventuallyAlways(_)) {
            return Ok(None);
        }
        let mut lasting = self.graph.truth(&property.goal().without_skipping(self.restarting.clone()))?;
        let graph = &self.graph;
        for state in graph.states().filter(|state| holds[*state as usize]) {
            let is_restart = |edge: &&Edge| graph.space().faults_of(graph.place(edge).1) != 0;
            let mut restarts = graph.fair(state).iter().filter(is_restart);
            lasting[state as usize] |= !graph.space().has_restart_left(graph.ids(state))
                || graph.is(state, Status::Expanded)
                    && restarts.all(|edge| graph.is(edge.to, Status::Excluded));
        }
        Ok((lasting != holds).then_some(lasting))
    }

    /// Returns the runs that could violate a property whose goal `holds` in some states: those from one of `triggers` in which it never
    /// does, or for "eventually always" all runs.
    fn suspects(&self, property: &Liveness, triggers: &[u32], holds: &[bool]) -> Suspects {
        let mut parents = vec![NONE; holds.len()];
        if matches!(property, Liveness::EventuallyAlways(_)) {
            let candidates = self.graph.states().filter(|state| !holds[*state as usize]).collect();
            return Suspects { holds: holds.to_vec(), within: vec![true; holds.len()], candidates, parents };
        }
        let is_waiting = |state: u32| !holds[state as usize] && !self.graph.is_outside(state);
        let mut candidates: Vec<u32> = triggers.iter().copied().filter(|state| is_waiting(*state)).collect();
        let mut within = vec![false; holds.len()];
        candidates.iter().for_each(|state| within[*state as usize] = true);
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
        Suspects { holds: holds.to_vec(), within, candidates, parents }
    }

    /// Looks for a fair run among the suspects of a property.
    fn judge(&mut self, property: &Liveness, suspects: &Suspects) -> Answer {
        let Suspects { within, candidates, .. } = suspects;
        let first_in = |fair: &[u32]| candidates.iter().copied().find(|state| fair[*state as usize] != NONE);
        let fair = self.graph.fair_components(within, Excluded::Possible);
        if let Some(first) = first_in(&fair) {
            // A deadlock is easier to understand than a cycle.
            let rests = self.graph.at_rest(Movement::OfHistories);
            let at_rest = candidates
                .iter()
                .copied()
                .find(|state| fair[*state as usize] != NONE && rests[*state as usize]);
            let round = if at_rest.is_some() { Vec::new() } else { self.graph.round(first, &fair) };
            self.counterexample =
                Some(self.lasso(property, suspects, at_rest.unwrap_or(first), &round, &fair));
            return Answer::Violated;
        }
        let graph = &mut self.graph;
        if graph.status.contains(&Status::Excluded) {
            let fair = graph.fair_components(within, Excluded::Impossible);
            if let Some(first) = first_in(&fair) {
                let is_member = |state: &u32| fair[*state as usize] == fair[first as usize];
                let state =
                    graph.states().filter(is_member).find(|state| graph.prevented(*state).next().is_some());
                let state = state.expect("the component is unfair if it has no such event");
                return Answer::Prevented(graph.prevention(self.starts, state));
            }
        }
        // A halt in a state that satisfies the goal hides the later triggers.
        let is_recurring = matches!(property, Liveness::LeadsTo(..));
        let blocked = graph.blocked(within, Some(&fair));
        if let Some(state) = blocked.or_else(|| is_recurring.then(|| graph.halted()).flatten()) {
            return Answer::Full(graph.blockage(self.starts, state));
        }
        let having =
            |status| graph.states().find(|state| within[*state as usize] && graph.is(*state, status));
        if let Some(state) = having(Status::Pruned) {
            let view = graph.space().state_ref(graph.ids(state));
            let config = graph.stepper.engine.settings;
            let mut prunes = config.prunes[config.assumptions.len()..].iter();
            let prune = prunes.find(|prune| prune.check(&View::new(&view)).is_ok());
            return Answer::Pruned(prune.map_or("", Predicate::name).to_owned());
        }
        // Only a goal that every run reaches within the graph does not depend on what lies beyond it.
        let is_settled = matches!(property, Liveness::Eventually(_))
            && !graph.roots.is_empty()
            && having(Status::Open).is_none();
        if graph.verdict == Verdict::Exhausted || is_settled { Answer::Holds } else { Answer::Limited }
    }

    /// Returns the counterexample that goes to a state of a fair component, and then rests or repeats a round.
    fn lasso(
        &mut self,
        property: &Liveness,
        suspects: &Suspects,
        begin: u32,
        round: &[Turn],
        fair: &[u32],
    ) -> (Verdict, Trace) {
        let graph = &mut self.graph;
        let ends = match round {
            [] => graph.certain_closure(begin),
            _ => round.iter().map(|turn| turn.to).collect(),
        };
        let mut repeated = Vec::from_iter(round.iter().flat_map(|turn| turn.moves.iter().cloned()));
        graph.reveal(&mut repeated, &ends);

        let waiting = path_by(&suspects.parents, begin);
        let mut way = graph.moves_along(&[&graph.path_to(waiting[0]), &waiting[1..]].concat());
        graph.reveal(&mut way.1, &ends);
        way.1.extend_from_slice(&repeated);

        let (trace, mut remarks) = graph.trace(self.starts, &way);
        let is_inside = |state: u32| fair[state as usize] == fair[begin as usize];
        remarks.extend(graph.missing_duplicate(&way.1, &ends, &is_inside));
        for (node, pending) in graph.postponed_timers(round) {
            let timer = printed(&|| format!("{:?}", pending.timer));
            remarks.push(format!(
                "{}'s timer {timer} is reset in every round, and never fires",
                graph.space().addresses[node]
            ));
        }
        remarks.extend(graph.unfair_choice(begin, round, fair, &suspects.holds));
        if round.is_empty() && !matches!(property, Liveness::Eventually(_)) {
            remarks.insert(0, format!("this violates `{}`", property.name()));
        }
        let outcome = graph.outcome(begin, &|view| property.goal().explained(view), remarks);
        let outcome = blame::with_fields(outcome, property.goal(), graph.space(), graph.ids(begin));
        let verdict = match events(&repeated).len() {
            0 => Verdict::Stuck { outcome },
            round => Verdict::Livelock { goal: property.name(), outcome, round },
        };
        (verdict, trace)
    }
}
