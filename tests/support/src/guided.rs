//! Tests without a scenario: guided searches of systems that are drawn from the test's seed.

use std::env;
use std::time::Duration;

use format::{Judgement, StageRecord};
use framework::Address;
use framework::testing::{Guidance, Predicate};
use rustix::time::{ClockId, clock_gettime};
use search::{Allocation, Faults, Query, Random, Report, State, Strategy};

use crate::context::StageContext;
use crate::corpus::{self, Found};
use crate::effort;
use crate::failed::{Failed, Failure};
use crate::judge;
use crate::search_test::{Reached, SearchTest};
use crate::stage::{Covering, stage_record};

/// The variable that turns a guided test into a measurement, such as `random,10`: a strategy and a limit in CPU seconds.
const HUNT: &str = "TESTKIT_HUNT";

/// The number of systems that a test draws at most to reach the stage of a trace.
const REPLAYED_MAX: usize = 2_000;

/// One system of a [guided](SearchTest::guided) test.
#[derive(Clone, Debug)]
pub struct Drawn {
    description: String,
    start: State,
    guidance: Guidance,
    steps: u64,
    faults: Faults,
    prunes: Vec<Predicate>,
}

impl Drawn {
    /// A system whose searches get longer while they reach new states. The description names the stage, so it should say what was
    /// drawn.
    pub fn of(description: impl Into<String>, start: State, guidance: Guidance) -> Self {
        Self::new(description, start, guidance, u64::MAX)
    }

    /// The same for a system whose searches take at most `steps` steps each.
    pub fn new(description: impl Into<String>, start: State, guidance: Guidance, steps: u64) -> Self {
        Self {
            description: description.into(),
            start,
            guidance,
            steps: steps.max(1),
            faults: Faults::default(),
            prunes: Vec::new(),
        }
    }

    /// Allows this many crashes and restarts in each walk.
    #[must_use]
    pub fn crashes(mut self, count: u16) -> Self {
        self.faults.crashes(count).restarts(count);
        self
    }

    /// Ends walks at the states in which a predicate holds.
    #[must_use]
    pub fn prune(mut self, prune: Predicate) -> Self {
        self.prunes.push(prune);
        self
    }

    /// Keeps a node from crashing.
    #[must_use]
    pub fn sparing(mut self, node: Address) -> Self {
        self.faults.node(node, false);
        self
    }
}

impl SearchTest {
    /// Draws systems and searches them as an [`Allocation`] decides, until the test's [budget](crate::Test::states) of steps is spent.
    ///
    /// `draw` gets the number of the system, from 0, and the same random numbers for each of its searches. The invariants and monitors that it adds apply to that system only. The goal
    /// of the test is progress after healing, so the guidance needs such a property.
    ///
    /// # Errors
    ///
    /// When safety or liveness is violated, or no healing run made progress.
    pub fn guided(
        &mut self,
        mut draw: impl FnMut(&mut Self, &mut Random, usize) -> Result<Drawn, Failed>,
    ) -> Result<Reached, Failed> {
        let (hunt, common) = (Hunt::of_environment()?, self.common.clone());
        let is_replaying = self.context.is_replaying();
        let mut allocation =
            Allocation::new(if hunt.is_some() || is_replaying { u64::MAX } else { self.context.states });
        // The generator as each system finds it.
        let (mut generators, mut reached) = (vec![Random::new(self.seed())], None);
        while let Some(turn) = allocation.next_turn() {
            if hunt.is_some_and(|hunt| cpu_time() >= hunt.until)
                || is_replaying && turn.system >= REPLAYED_MAX
            {
                break;
            }
            let mut random = generators[turn.system].clone();
            let drawn = draw(self, &mut random, turn.system)?;
            let mut query = Query::new(std::mem::replace(&mut self.common, common.clone()));
            (query.seed, query.guidance) = (random.below(u32::MAX as usize) as u64, drawn.guidance.clone());
            generators.extend((turn.round == 0).then_some(random));
            query.settings.faults = drawn.faults.clone();
            query.settings.prunes.extend(drawn.prunes.iter().cloned());
            query.settings.minimize &= hunt.is_none() && !self.context.verdict_only;
            turn.apply(&mut query);
            query.settings.max_states = Some(turn.states.min(drawn.steps));
            if let Some(hunt) = hunt {
                hunt.adapt(&mut query, &drawn.start);
            }
            let Some(report) = self.guided_stage(turn.system, &drawn, &query, hunt.is_some())? else {
                continue;
            };
            allocation.record(turn, &report);
            let recovered = drawn.guidance.healing().zip(report.details.recovered);
            let stats = report.results.stats;
            reached = reached.or(recovered.map(|(goal, state)| Reached {
                goal: goal.name().to_owned(),
                states: vec![state],
                stats,
            }));
        }
        let reason = "not decided: no healing run had anything to do, so progress was never checked";
        reached.ok_or_else(|| Failure::new(Judgement::Inconclusive, "not-decided", reason.to_owned()).into())
    }

    /// Returns `None` if the test only runs to reach the stage of a trace.
    fn guided_stage(
        &mut self,
        number: usize,
        drawn: &Drawn,
        query: &Query,
        is_timed: bool,
    ) -> Result<Option<Report>, Failed> {
        let settings = &query.settings;
        let crashes = if drawn.faults.is_off() { "" } else { ", crashes" };
        let name = format!("system {}: {}{crashes}", number + 1, drawn.description);
        let context = &mut self.context;
        // A trace names its system, whichever of its searches found it.
        context.begun.retain(|stage| stage.as_ref() != Some(&name));
        context.begin_stage(&name, settings.max_states);
        context.is_guided = true;
        let stage =
            StageContext { context, name: &name, settings, starts: std::slice::from_ref(&drawn.start) };
        if let Some(Found { results, start }) = corpus::find_again(&stage) {
            let failure = judge::failing(&stage, &results, Some(start));
            context.end_stage(stage_record(&name, &results, Some(&failure)));
            return Err(failure.into());
        }
        if context.is_replaying() {
            return Ok(None);
        }
        let begun = cpu_time();
        let mut report = effort::run(query, std::slice::from_ref(&drawn.start));
        // A breadth-first turn only adds to the walks of its system.
        if query.strategy.samples() {
            context.note_omissions(&report.omissions, settings);
        }
        if is_timed {
            report.results.stats.elapsed = cpu_time() - begun;
        }
        let results = &report.results;
        let failure = judge::covering_stage(&stage, results, Covering::States(results.stats.states));
        let goal = report.details.recovered.is_some();
        context.end_stage(StageRecord { goal, ..stage_record(&name, results, failure.as_ref()) });
        if let Some(failure) = failure {
            corpus::keep(&stage, results, &failure);
            return Err(failure.into());
        }
        Ok(Some(report))
    }
}

/// A measurement of the time to a bug: systems are drawn until the CPU time is spent, and stages record CPU time.
#[derive(Clone, Copy)]
struct Hunt {
    strategy: Strategy,
    until: Duration,
}

impl Hunt {
    fn of_environment() -> Result<Option<Self>, Failed> {
        let Ok(text) = env::var(HUNT) else { return Ok(None) };
        let hunt = text.split_once(',').and_then(|(strategy, seconds)| {
            let strategy = strategy.parse().ok()?;
            Some(Self { strategy, until: Duration::try_from_secs_f64(seconds.parse().ok()?).ok()? })
        });
        let advice =
            || format!("`{HUNT}={text}`: expected `bfs`, `random` or `guided`, a comma, and seconds");
        hunt.map(Some).ok_or_else(|| Failed::because(advice()))
    }

    /// Replaces the strategy of a turn by the one that is measured.
    fn adapt(self, query: &mut Query, start: &State) {
        let settings = &mut query.settings;
        match self.strategy {
            // Each system gets a similar time as with walks.
            Strategy::Bfs => settings.max_states = settings.max_states.map(|steps| 4 * steps),
            Strategy::Random => settings.max_depth = Some(start.depth() + 200),
            _ => return,
        }
        query.strategy = self.strategy;
    }
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}
