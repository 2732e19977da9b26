//! Tests without a scenario: guided searches of systems that are drawn from the test's seed.

use std::env;
use std::time::Duration;

use format::{Judgement, StageRecord};
use framework::Address;
use framework::testing::{Draw, Guidance, Predicate};
use search::{Faults, Query, Random, Report, Settings, State, Strategy, Unsearched};
use trace::file::VerdictKind;

use crate::context::StageContext;
use crate::corpus::{self, Found};
use crate::failed::{Failed, Failure};
use crate::search_test::{Reached, SearchTest};
use crate::stage::{Covering, stage_record};
use crate::{judge, stage_failure};

/// The variable that turns a guided test into a measurement, such as `random,10`: a strategy and a limit in CPU seconds.
const HUNT: &str = "TESTKIT_HUNT";

/// The number of systems that a test draws at most to reach the stage of a trace.
const REPLAYED_MAX: usize = 2_000;

/// The steps for a required system that the budget did not reach.
const REQUIRED_STEPS: u64 = 2_000;

type DrawSystem<'a> = &'a mut dyn FnMut(&mut SearchTest, &mut Random, usize) -> Result<Drawn, Failed>;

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
    /// Draws systems and searches them as [`Strategy::Auto`] does, until the test's [budget](crate::Test::states) of steps is spent.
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
        self.search_systems(0, &mut draw)
    }

    /// Does the same for the systems of a [family](Draw), which `build` creates from their plans. Those that cover the family are all
    /// searched, even if that exceeds the budget.
    ///
    /// # Errors
    ///
    /// As [`guided`](Self::guided).
    pub fn covering<P>(
        &mut self,
        family: impl Fn(&mut Draw<'_>) -> P,
        build: impl Fn(&mut Self, &P) -> Result<Drawn, Failed>,
    ) -> Result<Reached, Failed> {
        self.search_systems(Draw::covering(&family), &mut |test, random, number| {
            build(test, &Draw::nth(&family, number, &mut |limit| random.below(limit)))
        })
    }

    /// Searches drawn systems, at least the first `required`.
    fn search_systems(&mut self, required: usize, draw: DrawSystem<'_>) -> Result<Reached, Failed> {
        let hunt = Hunt::of_environment()?;
        let common = self.common.clone();
        // The generator as each system finds it.
        let mut generators = vec![Random::new(self.seed())];
        let mut prepare = |test: &mut Self, system: usize| {
            let mut random = generators[system].clone();
            let drawn = draw(test, &mut random, system)?;
            let mut query = Query::new(std::mem::replace(&mut test.common, common.clone()));
            test.groups.fit(&mut query.settings, std::slice::from_ref(&drawn.start));
            query.seed = random.below(u32::MAX as usize) as u64;
            generators.extend((system + 1 == generators.len()).then_some(random));
            query.guidance = drawn.guidance.clone();
            query.settings.faults = drawn.faults.clone();
            query.settings.prunes.extend(drawn.prunes.iter().cloned());
            query.settings.minimize &= hunt.is_none() && !test.context.verdict_only;
            Ok::<_, Failed>((drawn, query))
        };
        let mut reached = None;
        if self.context.is_replaying() {
            // The stage of the trace answers the viewer, and ends the process.
            for system in 0..REPLAYED_MAX {
                let (drawn, query) = prepare(self, system)?;
                self.begin_system(system, &drawn, &query.settings)?;
            }
        } else {
            let steps = if hunt.is_some() { u64::MAX } else { self.context.states };
            let all = Query::new(Settings::default().max_states(steps));
            let mut searched = 0;
            // Each search is judged as a stage, so their sum decides nothing.
            let sum = all.run_drawn(None, &mut |turn, adapt| {
                if hunt.is_some_and(|hunt| cpu_time() >= hunt.until) {
                    return Err(Unsearched::Absent);
                }
                let (drawn, mut query) = prepare(self, turn.system).map_err(Unsearched::Error)?;
                searched = searched.max(turn.system + 1);
                adapt(&mut query);
                query.settings.max_states = Some(turn.states.min(drawn.steps));
                if let Some(hunt) = hunt {
                    hunt.adapt(&mut query, &drawn.start);
                }
                let report = self
                    .guided_stage(turn.system, &drawn, &query, hunt.is_some())
                    .map_err(Unsearched::Error)?;
                let recovered = drawn.guidance.healing().zip(report.details.recovered.clone());
                reached = reached.take().or(recovered.map(|(goal, state)| Reached {
                    goal: goal.name().to_owned(),
                    states: vec![state],
                    stats: report.results.stats.clone(),
                }));
                Ok(report)
            })?;
            self.context.note_situations(&sum);
            for system in (searched..required).filter(|_| hunt.is_none()) {
                let (drawn, mut query) = prepare(self, system)?;
                query.strategy = Strategy::Guided;
                query.settings.max_states = Some(REQUIRED_STEPS.min(drawn.steps));
                let _judged = self.guided_stage(system, &drawn, &query, false)?;
            }
        }
        let reason = "not decided: no healing run had anything to do, so progress was never checked";
        reached.ok_or_else(|| {
            Failure::new(Judgement::Inconclusive, VerdictKind::NotDecided, reason.to_owned()).into()
        })
    }

    /// Begins the stage of a system, and returns its name. Fails if the failure of an earlier run repeats.
    fn begin_system(&mut self, number: usize, drawn: &Drawn, settings: &Settings) -> Result<String, Failed> {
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
            let failure = stage_failure::failing(&stage, &results, Some(start));
            context.end_stage(stage_record(&name, &results, Some(&failure)));
            return Err(failure.into());
        }
        Ok(name)
    }

    fn guided_stage(
        &mut self,
        number: usize,
        drawn: &Drawn,
        query: &Query,
        is_timed: bool,
    ) -> Result<Report, Failed> {
        let settings = &query.settings;
        let name = self.begin_system(number, drawn, settings)?;
        let context = &self.context;
        let starts = std::slice::from_ref(&drawn.start);
        let stage = StageContext { context, name: &name, settings, starts };
        let begun = cpu_time();
        let mut report = query.run(&starts)?;
        // A breadth-first turn only adds to the walks of its system.
        if query.strategy.samples() {
            context.note_omissions(&report, settings);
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
        Ok(report)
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
    host::os::usage::own_cpu_time().unwrap_or_default()
}
