//! Decides when a simulated run has stalled for good.
//!
//! A stalled run is expensive: a leader may append each retry of a client, and then copies an ever longer log. But a time limit that is
//! short for one design is too short for another. So the limit counts *rounds*, in each of which every timer can fire twice. A correct
//! design needs a few rounds to elect a leader and to find it. It may also need two for each entry that a server lacks: one to back up
//! over it, and one to send it.

use std::time::Duration;

use framework::testing::{PendingTimer, Predicate, View};

use crate::failure::FailureKind;
use crate::settings::Backlog;
use crate::world::World;

/// The time between two looks at a run.
pub(crate) const LOOK: Duration = Duration::from_millis(250);
/// The shortest round. A node that counts ticks has longer timeouts than its timers show.
const ROUND_MIN: Duration = Duration::from_millis(500);
/// The rounds for elections and retries.
const ROUNDS: u64 = 60;
const ROUNDS_PER_ENTRY: u64 = 2;
/// The rounds after which the lab is first asked whether the run is stuck. It is asked again whenever they have doubled.
const ROUNDS_TO_ASK: u64 = 4;
/// The factor on all rounds while messages are lost by chance.
const LOSSY_FACTOR: u64 = 4;
/// The number of pending timers that a node without work may have, for each second of the longest. Heartbeats set a fifth of that at most.
const TIMERS_PER_SECOND: u64 = 200;

/// The time during a wait in which no client has got a response.
#[derive(Debug)]
pub(crate) struct Stall {
    since: Duration,
    /// The number of responses before it.
    responses: usize,
    /// The backlog at its start. Later entries are retries.
    backlog: u64,
    longest_timer: Duration,
    rounds_to_ask: u64,
}

impl Stall {
    pub(crate) fn begin(world: &World, backlog: Backlog) -> Self {
        Self {
            since: world.time(),
            responses: responses(world),
            backlog: backlog(&View::new(world)),
            longest_timer: longest_timer(world),
            rounds_to_ask: ROUNDS_TO_ASK,
        }
    }

    /// Whether no client has got a response since its start, and no scheduled action could still help.
    pub(crate) fn continues(&self, world: &World) -> bool {
        self.responses == responses(world) && world.next_action().is_none()
    }

    /// Whether it has lasted longer than that of any correct design, or for a while in a state that is `stuck`.
    pub(crate) fn is_final(&mut self, world: &World, stuck: Option<&Predicate>) -> bool {
        self.longest_timer = self.longest_timer.max(longest_timer(world));
        let length = world.time() - self.since;

        if let Some(stuck) = stuck.filter(|_| length >= self.time_of(self.rounds_to_ask, world)) {
            self.rounds_to_ask *= 2;
            if world.ask(stuck).is_ok_and(|outcome| outcome.is_ok()) {
                return true;
            }
        }
        length >= self.limit(world)
    }

    pub(crate) fn limit(&self, world: &World) -> Duration {
        self.time_of(self.backlog.saturating_mul(ROUNDS_PER_ENTRY).saturating_add(ROUNDS), world)
    }

    fn time_of(&self, rounds: u64, world: &World) -> Duration {
        let round = ROUND_MIN.max(self.longest_timer.saturating_mul(2));
        let factor = if world.network.is_lossy() { LOSSY_FACTOR } else { 1 };
        round.saturating_mul(u32::try_from(rounds.saturating_mul(factor)).unwrap_or(u32::MAX))
    }
}

/// Fails if timers multiply before any client has sent a command. Each event then copies all of them.
pub(crate) fn check_timers(world: &World) -> Result<(), FailureKind> {
    if !world.operations.list().is_empty() {
        return Ok(());
    }

    let most = TIMERS_PER_SECOND.saturating_mul(longest_timer(world).as_secs().saturating_add(1));
    for node in &world.nodes {
        let count = node.local().timers.timers().len() as u64;
        if count > most {
            let message = format!(
                "{} has {count} pending timers, although no client has sent a command: it sets more than fire or are cancelled",
                node.address
            );
            return Err(FailureKind::CheckFailed { message });
        }
    }
    Ok(())
}

fn responses(world: &World) -> usize {
    world.operations.list().iter().filter(|operation| operation.returned_at().is_some()).count()
}

fn longest_timer(world: &World) -> Duration {
    let length = |timer: &PendingTimer| timer.length.timed().unwrap_or(timer.length.at_most());
    let timers = world.nodes.iter().flat_map(|node| node.local().timers.timers());
    timers.filter(|timer| !timer.is_invocation()).map(length).max().unwrap_or_default()
}
