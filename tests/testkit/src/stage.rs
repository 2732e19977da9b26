//! One stage of a search test: its settings, its aim, and whether it met it.

use format::{Judgement, StageRecord};
use framework::Address;
use framework::testing::{Predicate, StepPredicate};
use search::{
    CanFinish, Delivery, FinishAnswer, Liveness, Query, QueryError, Report, Results, Settings, State,
    Strategy,
};

use crate::context::StageContext;
use crate::corpus::{self, Found};
use crate::effort::{self, Need};
use crate::failed::Failed;
use crate::pursuit::Glance;
use crate::search_test::{Disturbs, Explored, Reached, SearchTest, Starts};
use crate::ticks::{self, Later};
use crate::{judge, pursuit, stage_failure};

/// The budget of a stage that is repeated [after ticks](SearchTest::skip_ticks).
const STATES_AFTER_TICKS: u64 = 50_000;

/// A stage without an aim.
#[derive(Debug)]
pub struct Aimless(());

/// A stage that looks for a goal.
#[derive(Debug)]
pub struct ToGoal {
    /// See [`Stage::breadth_first_to`].
    shallow: Option<u32>,
}

/// A stage that looks for a goal which not every correct solution can reach.
#[derive(Debug)]
pub struct Perhaps {
    /// See [`Stage::situation`].
    is_situation: bool,
}

/// A stage that checks whether a goal always stays reachable.
#[derive(Debug)]
pub struct StillPossible {
    goal: Predicate,
    /// The number of states after which the search stops and the stage passes.
    enough: Option<u64>,
}

/// The states that a stage without a goal has to visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Covering {
    /// Every state.
    All,
    /// This many states.
    States(u64),
    /// Every state up to a depth.
    Depth(u32),
    /// This many random probes.
    Probes(u64),
}

/// A stage of a search test. Change its settings, give it an aim ([`goal`](Stage::goal),
/// [`always_possible`](Stage::always_possible), [`exhaust`](Stage::exhaust), [`bounded`](Stage::bounded),
/// [`to_depth`](Stage::to_depth), [`random`](Stage::random)), and start it with `from`.
#[must_use = "a stage does nothing until it is given an aim and started with `from`"]
pub struct Stage<'a, Aim> {
    test: &'a mut SearchTest,
    name: String,
    settings: Settings,
    aim: Aim,
    /// See [`Stage::reduced`].
    is_reduced: bool,
}

impl<'a> Stage<'a, Aimless> {
    pub(crate) fn new(test: &'a mut SearchTest, name: &str) -> Self {
        let settings = test.common.clone();
        Self { test, name: name.to_owned(), settings, aim: Aimless(()), is_reduced: false }
    }

    fn aim<Aim>(self, aim: Aim) -> Stage<'a, Aim> {
        Stage { test: self.test, name: self.name, settings: self.settings, aim, is_reduced: self.is_reduced }
    }

    /// Makes the stage look for a state that satisfies the goal. If its budget ends the breadth-first search, it continues with a fair
    /// run and with walks.
    pub fn goal(mut self, goal: Predicate) -> Stage<'a, ToGoal> {
        self.settings.goals.push(goal);
        self.aim(ToGoal { shallow: None })
    }

    /// Makes the stage look for a state that satisfies the goal, where correct designs differ in whether there is one.
    /// It searches as [`goal`](Stage::goal) does, and also passes without one. If a budget or the depth limit ended it, the test's result says so.
    pub fn perhaps(mut self, goal: Predicate) -> Stage<'a, Perhaps> {
        self.settings.goals.push(goal);
        self.settings.explain_missed = false;
        self.aim(Perhaps { is_situation: false })
    }

    /// As [`perhaps`](Stage::perhaps), for a goal that the test was written for: it is recorded as a [situation](SearchTest::situation).
    pub fn situation(self, goal: Predicate) -> Stage<'a, Perhaps> {
        Stage { aim: Perhaps { is_situation: true }, ..self.perhaps(goal) }
    }

    /// Makes the stage visit every state within the budget of states, and check that the goal is still possible from
    /// each: a system that can block forever fails, even in only one of a million orders of events. Time does not
    /// matter: a goal that needs certain messages to arrive is still possible.
    ///
    /// The space must be finite by itself. Where a prune or [`max_depth`](Stage::max_depth) cuts off a state, its
    /// reachable goals are not known, and the test is inconclusive. Stop the timers that would make the space infinite.
    pub fn always_possible(self, goal: Predicate) -> Stage<'a, StillPossible> {
        self.aim(StillPossible { goal, enough: None })
    }

    /// Makes the stage visit every state within the budget of states; otherwise the test is inconclusive.
    pub fn exhaust(self) -> Stage<'a, Covering> {
        self.aim(Covering::All)
    }

    /// Makes the stage pass when this many states, in breadth-first order, violate nothing, or there are no more within
    /// [`max_depth`](Stage::max_depth). It also passes after three handler calls for each of these states, but at least
    /// 500,000: in a narrow, deep space, calls grow with the square of the states. And it passes when it has used a
    /// quarter of the test's memory.
    pub fn bounded(mut self, states: u64) -> Stage<'a, Covering> {
        self.settings.max_states = Some(states);
        self.settings.max_memory = effort::modest_memory(&self.settings);
        self.aim(Covering::States(states))
    }

    /// As [`bounded`](Stage::bounded), but all of the budget goes to a reduced search. That exhausts a small system in far fewer states,
    /// though its counterexample need not be a shortest one.
    pub fn reduced(mut self, states: u64) -> Stage<'a, Covering> {
        self.is_reduced = true;
        self.bounded(states)
    }

    /// Makes the stage visit every state up to a depth (counted from the initial state of the system) within the budget
    /// of states; otherwise the test is inconclusive.
    pub fn to_depth(mut self, depth: u32) -> Stage<'a, Covering> {
        self.settings.max_depth = Some(depth);
        self.aim(Covering::Depth(depth))
    }

    /// Makes the stage pass when this many random probes violate nothing. Each goes to [`max_depth`](Stage::max_depth),
    /// or until no event can change anything. They are drawn from the test's seed. The budget of states is for all of
    /// them together; spending it is inconclusive.
    pub fn random(self, probes: u64) -> Stage<'a, Covering> {
        self.aim(Covering::Probes(probes))
    }
}

impl<'a, Aim> Stage<'a, Aim> {
    /// Adds an invariant of states for this stage only.
    pub fn invariant(mut self, invariant: Predicate) -> Self {
        self.settings.invariants.push(invariant);
        self
    }

    /// Adds an invariant of steps for this stage only.
    pub fn step_invariant(mut self, invariant: StepPredicate) -> Self {
        self.settings.step_invariants.push(invariant);
        self
    }

    /// Stops the search at states that satisfy the predicate.
    pub fn prune(mut self, prune: Predicate) -> Self {
        self.settings.prunes.push(prune);
        self
    }

    /// Changes which messages and timers are delivered.
    pub fn delivery(mut self, change: impl FnOnce(&mut Delivery)) -> Self {
        change(&mut self.settings.delivery);
        self
    }

    /// Lets nodes other than clients crash and restart, `count` times in all, at any moment.
    pub fn crashes(mut self, count: u16) -> Self {
        self.settings.faults.crashes(count).restarts(count);
        self
    }

    /// Changes any other setting of the search.
    pub fn settings(mut self, change: impl FnOnce(&mut Settings)) -> Self {
        change(&mut self.settings);
        self
    }

    /// Sets the number of states that may be visited, instead of the test's budget.
    pub fn states(mut self, states: u64) -> Self {
        self.settings.max_states = Some(states);
        self
    }

    /// Sets the greatest depth, counted from the initial state of the system.
    pub fn max_depth(mut self, depth: u32) -> Self {
        self.settings.max_depth = Some(depth);
        self
    }

    /// Begins the stage. It fails at once if the failure of an earlier run recurs.
    fn begin(&mut self, starts: &[State]) -> Result<(), Failed> {
        self.test.fit_group(&mut self.settings, starts);
        let context = &mut self.test.context;
        context.begin_stage(&self.name, self.settings.max_states);
        let stage = StageContext { context, name: &self.name, settings: &self.settings, starts };
        if let Some(Found { results, start }) = corpus::find_again(&stage) {
            let failure = stage_failure::failing(&stage, &results, Some(start));
            context.end_stage(stage_record(&self.name, &results, Some(&failure)));
            return Err(failure.into());
        }
        Ok(())
    }

    /// Ends the stage with the judgement on its search.
    fn end(&mut self, starts: &[State], report: Report, judge: Judge) -> Result<Results, Failed> {
        let context = &mut self.test.context;
        context.note_omissions(&report, &self.settings);

        let stage = StageContext { context, name: &self.name, settings: &self.settings, starts };
        let (results, out_of_work) = (report.results, report.details.out_of_work);
        let mut failure = judge(&stage, &results);
        if let Some(failure) = failure.as_mut().filter(|_| out_of_work) {
            let calls = trace::numbers::grouped(results.stats.handler_calls);
            let limit = format!("the search stopped after {calls} handler calls, this stage's limit");
            failure.message = match failure.judgement {
                Judgement::Inconclusive => format!("inconclusive: {limit}"),
                _ => format!("{}; {limit}", failure.message),
            };
        }
        context.end_stage(stage_record(&self.name, &results, failure.as_ref()));
        match failure {
            None => Ok(results),
            Some(failure) => {
                corpus::keep(&stage, &results, &failure);
                Err(failure.into())
            }
        }
    }
}

/// Returns the failure of a stage, if it failed.
type Judge<'a> = &'a dyn Fn(&StageContext<'_>, &Results) -> Option<crate::failed::Failure>;

pub(crate) fn stage_record(
    name: &str,
    results: &Results,
    failure: Option<&crate::failed::Failure>,
) -> StageRecord {
    StageRecord {
        name: name.to_owned(),
        verdict: failure.map_or(Judgement::Pass, |failure| failure.judgement),
        ended: results.verdict.word().to_owned(),
        goal: matches!(results.verdict, search::Verdict::GoalFound { .. }),
        states: results.stats.states,
        depth: results.stats.depth,
        seconds: results.stats.elapsed.as_secs_f64(),
    }
}

/// The nodes that lend their timers to a stage's [second try](SearchTest::lend_timers), and its report, if it has one.
fn with_lent_timers(
    settings: &Settings,
    starts: &[State],
    disturbs: Option<Disturbs>,
    shallow: Option<u32>,
) -> Result<Option<(Vec<Address>, Report)>, QueryError> {
    let Some(disturbs) = disturbs else { return Ok(None) };
    let start = &starts[0];
    let (nodes, delivery) = (start.addresses(), &settings.delivery);
    let mut lent = Settings { explain_missed: false, minimize: false, ..settings.clone() };
    let mut lenders = Vec::new();
    for &node in nodes.iter().filter(|node| !delivery.may_fire(**node)) {
        let is_connected = nodes.iter().any(|other| *other != node && delivery.may_deliver(*other, node));
        let Some(disturbed) = disturbs(start, node).filter(|_| is_connected) else { continue };
        lent.delivery.node_timers(node, true);
        lent.goals = lent.goals.iter().map(|goal| goal.and(&disturbed.not()).named(goal.name())).collect();
        lent.prunes.push(disturbed);
        lenders.push(node);
    }
    if lenders.is_empty() {
        return Ok(None);
    }
    Ok(Some((lenders, pursuit::seek(starts, &lent, Need::Goal, shallow)?)))
}

impl Stage<'_, ToGoal> {
    /// Adds another goal: the stage ends where one of them holds.
    pub fn or_goal(mut self, goal: Predicate) -> Self {
        self.settings.goals.push(goal);
        self
    }

    /// Ends the breadth-first search at a depth, counted from the initial state of the system. Unlike [`max_depth`](Stage::max_depth),
    /// this is a budget: the fair run and the walks may find the goal beyond it.
    pub fn breadth_first_to(mut self, depth: u32) -> Self {
        self.aim.shallow = Some(depth);
        self
    }

    /// Keeps this many goal states of the least depth instead of one, for a next stage that starts from all of them.
    pub fn keep(mut self, count: usize) -> Self {
        self.settings.max_goal_states = count;
        self
    }

    /// Searches.
    ///
    /// # Errors
    ///
    /// When no goal is found within the budget, or anything is violated on the way.
    ///
    /// # Panics
    ///
    /// Panics without a state to start from.
    pub fn from<S: Starts + ?Sized>(mut self, start: &S) -> Result<Reached, Failed> {
        let starts = start.states();
        let stuck = self.test.groups.stuck_in(starts).filter(|_| self.aim.shallow.is_none());
        self.begin(starts)?;

        let glance = stuck.map(|stuck| pursuit::glance(starts, &self.settings, &stuck)).transpose()?;
        let is_stuck = matches!(glance, Some(Glance::Stuck(_)));
        let (report, second_try) = match glance {
            Some(Glance::Found(report) | Glance::Stuck(report)) => (report, None),
            Some(Glance::Undecided) | None => self.pursue(starts)?,
        };

        let mut results = self.end(starts, report, &|stage, results| {
            let mut failure = judge::goal_stage(stage, results, is_stuck)?;
            second_try.iter().for_each(|line| failure.say(line));
            Some(failure)
        })?;
        results.goal_states.iter_mut().for_each(|state| state.end_stage(&self.name));
        let search::Verdict::GoalFound { goal } = results.verdict else {
            unreachable!("a goal stage passes only with a goal")
        };
        let way =
            || results.goal_states.first().map(|state| (search::record::system_of(state), state.history()));
        crate::audit::audit(&self.test.context, way)?;
        Ok(Reached { goal, states: results.goal_states, stats: results.stats })
    }

    /// Searches for the goal, and then with lent timers. Also returns a line about a second try that has not reached it either.
    fn pursue(&self, starts: &[State]) -> Result<(Report, Option<String>), QueryError> {
        let report = pursuit::seek(starts, &self.settings, Need::Goal, self.aim.shallow)?;
        if !matches!(report.results.verdict, search::Verdict::Exhausted | search::Verdict::BudgetSpent(_)) {
            return Ok((report, None));
        }

        Ok(match with_lent_timers(&self.settings, starts, self.test.disturbs, self.aim.shallow)? {
            Some((_, lent)) if matches!(lent.results.verdict, search::Verdict::GoalFound { .. }) => {
                (lent, None)
            }
            Some((nodes, lent)) => (report, stage_failure::second_try(&nodes, &lent.results.verdict)),
            None => (report, None),
        })
    }
}

impl Stage<'_, Perhaps> {
    /// Keeps this many goal states of the least depth instead of one.
    pub fn keep(mut self, count: usize) -> Self {
        self.settings.max_goal_states = count;
        self
    }

    /// Searches; returns `None` if it finds no state that satisfies the goal.
    ///
    /// # Errors
    ///
    /// When anything is violated on the way.
    ///
    /// # Panics
    ///
    /// Panics without a state to start from.
    pub fn from<S: Starts + ?Sized>(mut self, start: &S) -> Result<Option<Reached>, Failed> {
        let starts = start.states();
        self.begin(starts)?;
        let report = pursuit::seek(starts, &self.settings, Need::Decision, None)?;
        let mut results = self.end(starts, report, &judge::optional_stage)?;

        results.goal_states.iter_mut().for_each(|state| state.end_stage(&self.name));
        if self.aim.is_situation {
            self.test.situation(self.name.trim_end_matches(" (optional)"), !results.goal_states.is_empty());
        }
        Ok(match results.verdict {
            search::Verdict::GoalFound { goal } => {
                Some(Reached { goal, states: results.goal_states, stats: results.stats })
            }
            search::Verdict::BudgetSpent(_) => {
                let goals = self.settings.goals.iter().map(Predicate::name);
                goals.for_each(|goal| self.test.context.note_undecided(goal, "possible"));
                None
            }
            _ => None,
        })
    }
}

impl Stage<'_, StillPossible> {
    /// Also lets the stage pass when this many states violate nothing and there are more: for spaces that are small in
    /// some correct designs, and in others too large to be decided. It also passes undecided if only
    /// a second try with [lent timers](SearchTest::lend_timers) and duplicates leads from a state to the goal, or if the budget ends
    /// before that is known.
    pub fn or_states(mut self, states: u64) -> Self {
        self.settings.max_states = Some(states);
        self.settings.max_memory = effort::modest_memory(&self.settings);
        self.aim.enough = Some(states);
        self
    }

    /// Searches.
    ///
    /// # Errors
    ///
    /// When the goal is out of reach from some state, anything is violated, or not every state was visited.
    ///
    /// # Panics
    ///
    /// Panics without a state to start from.
    pub fn from<S: Starts + ?Sized>(mut self, start: &S) -> Result<Explored, Failed> {
        self.test.fit_group(&mut self.settings, start.states());
        let (settings, name, starts) = (&self.settings, &self.name, start.states());
        let (context, disturbs) = (&mut self.test.context, self.test.disturbs);
        context.begin_stage(name, settings.max_states);
        let stage = StageContext { context, name, settings, starts };
        crate::replay::at_stage(&stage);
        if context.is_replaying() {
            return Ok(Explored { stats: search::Stats::default() });
        }
        let need = if self.aim.enough.is_some() { Need::Budget } else { Need::Decision };
        let mut query = Query::new(settings.clone());
        query.liveness.push(Liveness::CanFinish(self.aim.goal.clone()));
        query.max_handler_calls = Some(effort::handler_calls(settings, need));
        let report = query.run(&starts)?;
        context.note_omissions(&report, settings);
        let is_deferred = |found: &CanFinish| {
            let FinishAnswer::Trap(trap) = &found.answer else { return Ok(false) };
            let settings = Settings { goals: vec![self.aim.goal.clone()], ..settings.clone() };
            let lent = with_lent_timers(&settings, std::slice::from_ref(&trap.state), disturbs, None)?;
            Ok::<_, QueryError>(lent.is_some_and(|(_, lent)| {
                matches!(
                    lent.results.verdict,
                    search::Verdict::GoalFound { .. } | search::Verdict::BudgetSpent(_)
                )
            }))
        };
        let failure = match report.can_finish.first() {
            Some((_, found)) if self.aim.enough.is_some() && is_deferred(found)? => {
                context.note_undecided(self.aim.goal.name(), "always possible");
                None
            }
            Some((_, found)) => {
                judge::possible_stage(&stage, found, &self.aim.goal, self.aim.enough.is_some())
            }
            None => Some(stage_failure::failing(&stage, &report.results, None)),
        };
        context.end_stage(stage_record(name, &report.results, failure.as_ref()));
        match failure {
            None => Ok(Explored { stats: report.results.stats }),
            Some(failure) => Err(failure.into()),
        }
    }
}

impl Stage<'_, Covering> {
    /// Searches.
    ///
    /// # Errors
    ///
    /// When anything is violated, or the search does not cover enough states.
    ///
    /// # Panics
    ///
    /// Panics without a state to start from, or with several for random probes.
    pub fn from<S: Starts + ?Sized>(mut self, start: &S) -> Result<Explored, Failed> {
        let explored = self.cover(start.states())?;
        if let Covering::Depth(depth) = self.aim
            && self.test.skips_ticks
        {
            self.cover_after_ticks(&start.states()[0], depth)?;
        }
        Ok(explored)
    }

    fn cover_after_ticks(&mut self, start: &State, depth: u32) -> Result<(), Failed> {
        for Later { state, timeouts } in ticks::skipped(start, &self.settings.delivery) {
            let ticks = state.depth() - start.depth() - timeouts;
            let name = format!("{}, not counting {ticks} ticks", self.name);
            let stage = Stage { settings: self.settings.clone(), ..Stage::new(self.test, &name) };
            stage.max_depth(depth.saturating_add(ticks)).bounded(STATES_AFTER_TICKS).cover(&[state])?;
        }
        Ok(())
    }

    fn cover(&mut self, start: &[State]) -> Result<Explored, Failed> {
        if self.test.context.is_replaying() {
            self.test.fit_group(&mut self.settings, start.states());
            let context = &mut self.test.context;
            context.begin_stage(&self.name, None);
            crate::replay::at_stage(&StageContext {
                context,
                name: &self.name,
                settings: &self.settings,
                starts: start.states(),
            });
            return Ok(Explored { stats: search::Stats::default() });
        }

        self.begin(start)?;
        let aim = self.aim;
        let report = match aim {
            Covering::Probes(probes) => {
                let mut query = Query::new(self.settings.clone());
                query.strategy = Strategy::Random;
                query.seed = self.test.context.seed;
                query.probes = Some(probes);
                query.run(&start)?
            }
            Covering::States(_) if self.is_reduced => {
                effort::search(start, &self.settings, Need::ReducedBudget)?
            }
            Covering::States(_) => effort::search(start, &self.settings, Need::Budget)?,
            Covering::All | Covering::Depth(_) => effort::search(start, &self.settings, Need::Decision)?,
        };

        let results =
            self.end(start, report, &|stage, results| judge::covering_stage(stage, results, aim))?;
        Ok(Explored { stats: results.stats })
    }
}
