//! Tests without a scenario: guided searches of systems that are drawn from the test's seed.

use std::env;
use std::time::Duration;

use format::{Judgement, StageRecord};
use framework::Address;
use framework::testing::Guidance;
use rustix::time::{ClockId, clock_gettime};
use search::{Faults, Query, Random, Report, Settings, State, Strategy};

use crate::context::StageContext;
use crate::corpus::{self, Found};
use crate::effort;
use crate::failed::{Failed, Failure};
use crate::judge;
use crate::search_test::{Reached, SearchTest};
use crate::stage::{Covering, stage_record};

/// The variable that turns a guided test into a measurement, such as `random,10`: a strategy and a limit in CPU seconds.
const HUNT: &str = "TESTKIT_HUNT";

/// The number of first systems, and the most steps for each. A shallow bug of one group size then does not wait for deep searches of others.
const FIRST_PASS: (usize, u64) = (8, 1_000);

/// One system of a [guided](SearchTest::guided) test.
#[derive(Clone, Debug)]
pub struct Drawn {
    description: String,
    start: State,
    guidance: Guidance,
    steps: u64,
    faults: Faults,
}

impl Drawn {
    /// A system that is searched for up to `steps` steps. The description names the stage, so it should say what was drawn.
    pub fn new(description: impl Into<String>, start: State, guidance: Guidance, steps: u64) -> Self {
        Self {
            description: description.into(),
            start,
            guidance,
            steps: steps.max(1),
            faults: Faults::default(),
        }
    }

    /// Allows this many crashes and restarts in each walk.
    #[must_use]
    pub fn crashes(mut self, count: u16) -> Self {
        self.faults.crashes(count).restarts(count);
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
    /// Draws systems and searches each with [`search::guided`], until the test's [budget](crate::Test::states) of steps is spent.
    ///
    /// `draw` gets the number of the system, from 0. The invariants and monitors that it adds apply to that system only. The goal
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
        let mut random = Random::new(self.seed());
        let (mut left, mut reached) = (self.context.states, None);
        for number in 0.. {
            if hunt.map_or(left == 0, |hunt| cpu_time() >= hunt.until) {
                break;
            }
            let mut drawn = draw(self, &mut random, number)?;
            if number < FIRST_PASS.0 {
                drawn.steps = drawn.steps.min(FIRST_PASS.1);
            }
            let steps = if hunt.is_some() { drawn.steps } else { drawn.steps.min(left) };
            left = left.saturating_sub(steps);
            let settings = std::mem::replace(&mut self.common, common.clone());
            let mut settings = Settings { faults: drawn.faults.clone(), ..settings }.max_states(steps);
            settings.minimize &= hunt.is_none() && !self.context.verdict_only;
            let seed = random.below(u32::MAX as usize) as u64;
            let recovered = self.guided_stage(number, &drawn, &settings, seed, hunt)?;
            reached = reached.or(recovered);
        }
        let reason = "not decided: no healing run had anything to do, so progress was never checked";
        reached.ok_or_else(|| Failure::new(Judgement::Inconclusive, "not-decided", reason.to_owned()).into())
    }

    fn guided_stage(
        &mut self,
        number: usize,
        drawn: &Drawn,
        settings: &Settings,
        seed: u64,
        hunt: Option<Hunt>,
    ) -> Result<Option<Reached>, Failed> {
        let crashes = if drawn.faults.is_off() { "" } else { ", crashes" };
        let name = format!("system {}: {}{crashes}", number + 1, drawn.description);
        let context = &mut self.context;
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
        let strategy = hunt.map_or(Strategy::Guided, |hunt| hunt.strategy);
        let Report { mut results, details, omissions, .. } = search(strategy, drawn, settings, seed);
        let recovered = details.recovered;
        context.note_omissions(&omissions, settings);
        if hunt.is_some() {
            results.stats.elapsed = cpu_time() - begun;
        }
        let failure = judge::covering_stage(&stage, &results, Covering::States(drawn.steps));
        context.end_stage(StageRecord {
            goal: recovered.is_some(),
            ..stage_record(&name, &results, failure.as_ref())
        });
        if let Some(failure) = failure {
            corpus::keep(&stage, &results, &failure);
            return Err(failure.into());
        }
        let reached = drawn.guidance.healing().zip(recovered);
        Ok(reached.map(|(goal, state)| Reached {
            goal: goal.name().to_owned(),
            states: vec![state],
            stats: results.stats,
        }))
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
}

fn search(strategy: Strategy, drawn: &Drawn, settings: &Settings, seed: u64) -> Report {
    let mut query = Query::new(match strategy {
        // A state costs about a tenth of a walk's step, so each system gets a similar time.
        Strategy::Bfs => settings.clone().max_states(10 * drawn.steps),
        Strategy::Random => settings.clone().max_depth(drawn.start.depth() + 200),
        _ => settings.clone(),
    });
    (query.strategy, query.seed, query.guidance) = (strategy, seed, drawn.guidance.clone());
    effort::run(&query, std::slice::from_ref(&drawn.start))
}

fn cpu_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default()
}
