//! The schedule of a random search: any event may be next, except those that are known to change nothing.

use framework::testing::PendingTimer;

use super::choices::{Choices, FRESH};
use super::random::Random;
use super::sampler::Care;
use super::table::Move;
use super::walker::{Effects, Stop, Walker};
use super::world::World;

/// The place of an event in a [`Menu`].
#[derive(Clone, Copy)]
enum Choice {
    Deliver(usize),
    Fire(usize),
    Crash,
    Restart,
}

/// The events of a uniform walk, by node.
#[derive(Default)]
pub(crate) struct Menu {
    inboxes: Vec<Choices<Move>>,
    timers: Vec<Choices<PendingTimer>>,
    /// The number of steps of this walk that closed the last open choice.
    decisions: u32,
    /// Whether it leaves out crashes.
    spares_nodes: bool,
}

impl Menu {
    /// Returns an empty menu, which may leave out crashes.
    pub(crate) fn new(spares_nodes: bool) -> Self {
        Self { spares_nodes, ..Self::default() }
    }

    /// Lists the events of a state.
    pub(crate) fn fill(&mut self, world: &World<'_>, is_fresh: impl Fn(Move) -> bool) {
        self.decisions = 0;
        self.inboxes.resize_with(world.len(), Choices::default);
        self.timers.resize_with(world.len(), Choices::default);
        for node in 0..world.len() {
            self.inboxes[node].clear();
            self.refresh(world, node);
            if world.rules.links.consume() {
                self.refill(world, node);
            }
        }
        if !world.rules.links.consume() {
            world.messages().iter().for_each(|message| self.offer(world, *message, is_fresh(*message)));
        }
    }

    /// Takes a step. Returns `None` if no event changes anything.
    pub(crate) fn step(&mut self, walker: &mut Walker<'_>) -> Result<Option<Effects>, Stop> {
        // A fast walk pays for each duplicate that changes nothing with a step of its depth.
        let stale_max = if walker.care == Care::Fast { FRESH } else { usize::MAX };
        if walker.world.rules.is_audited {
            self.audit(&walker.world);
        }
        loop {
            let (crashes, others) = self.weights(&walker.world, stale_max);
            if others == 0 {
                walker.check_rest()?;
                if crashes == 0 {
                    return Ok(None);
                }
            }
            let (node, choice) = self.draw(&walker.world, crashes + others, stale_max, &mut walker.random);
            let World { table, rules, .. } = &mut walker.world;
            let step = match choice {
                Choice::Deliver(place) => *self.inboxes[node].get(place),
                Choice::Fire(place) => table.timer(node, self.timers[node].get(place).clone(), rules),
                Choice::Crash => table.crash(node, rules),
                Choice::Restart => table.restart(node, rules),
            };
            let (known, was_choosing) =
                (walker.world.messages().len(), walker.world.local(node).is_choosing());
            let effects = walker.take(step, !self.spares_nodes)?;
            let is_first = matches!(choice, Choice::Deliver(place) if self.inboxes[node].is_fresh(place));
            // As long as its node stays as it is, an event does nothing new, but a crash in its handler may.
            match choice {
                _ if effects.interruptible && !effects.changed && !self.spares_nodes => {}
                Choice::Deliver(place) => self.inboxes[node].close(place),
                Choice::Fire(place) => self.timers[node].close(place),
                Choice::Crash | Choice::Restart if effects.happened => {}
                // A handler that is passed over would be drawn forever.
                Choice::Crash | Choice::Restart if others <= FRESH * walker.world.len() => return Ok(None),
                Choice::Crash | Choice::Restart => {}
            }
            if !effects.is_step {
                // A history variable sees even this event, so it counts against the caller's limits.
                if effects.happened && walker.plan.sees_all {
                    return Ok(Some(effects));
                }
                continue;
            }
            let world = &walker.world;
            // Choices keep a deadlocked walk busy. Looking behind them tries every event, so it happens ever more rarely.
            if was_choosing && (0..world.len()).all(|node| !world.local(node).is_choosing()) {
                self.decisions += 1;
                if self.decisions.is_power_of_two() {
                    walker.check_behind_choices()?;
                }
            }
            if world.rules.links.consume() {
                let is_affected =
                    |other: &usize| *other == node || effects.sent.iter().any(|sent| sent.node() == *other);
                (0..world.len()).filter(is_affected).for_each(|receiver| self.refill(world, receiver));
            } else {
                world.messages()[known..].iter().for_each(|message| self.offer(world, *message, true));
            }
            if effects.changed || world.rules.links.consume() || is_first && walker.care == Care::Fast {
                self.refresh(world, node);
            } else if effects.requeued {
                self.list_timers(world, node);
            }
            return Ok(Some(effects));
        }
    }

    /// Panics unless the lists have all enabled events, and only timers that are ready to fire.
    #[cold]
    fn audit(&self, world: &World<'_>) {
        for &message in world.messages().iter().filter(|message| world.allows(**message)) {
            let is_listed = self.inboxes[message.node()].items().contains(&message);
            assert!(is_listed, "the walk does not list `{}`", world.table[message].event);
        }
        for (node, listed) in self.timers.iter().map(Choices::items).enumerate() {
            let local = world.local(node);
            let mut enabled = local.timers.as_slice().iter().filter(|timer| world.allows_timer(node, timer));
            let agrees = enabled.all(|timer| listed.contains(timer))
                && listed.iter().all(|timer| local.admits(timer.into()).is_ok());
            assert!(agrees, "the walk lists {listed:?} for {local:?}");
        }
    }

    fn offer(&mut self, world: &World<'_>, message: Move, is_fresh: bool) {
        if world.rules.lets_through(message.from(), message.node()) {
            let inbox = &mut self.inboxes[message.node()];
            if is_fresh { inbox.add(message) } else { inbox.add_stale(message) }
        }
    }

    /// Lists the messages that can arrive at a node over links that consume them. One that would drop earlier ones is less likely.
    fn refill(&mut self, world: &World<'_>, node: usize) {
        self.inboxes[node].clear();
        for message in (0..world.len()).flat_map(|from| world.deliverable(from)) {
            if message.node() == node {
                self.offer(world, message, world.is_next(message));
            }
        }
    }

    /// Opens all events of a node that has changed.
    fn refresh(&mut self, world: &World<'_>, node: usize) {
        self.inboxes[node].reopen();
        self.list_timers(world, node);
    }

    fn list_timers(&mut self, world: &World<'_>, node: usize) {
        self.timers[node].clear();
        for timer in world.fireable(node).cloned() {
            // A lease that ends early shows no overlap.
            if timer.length.is_lease() {
                self.timers[node].add_stale(timer)
            } else {
                self.timers[node].add(timer)
            }
        }
    }

    /// Returns the weights of the open crashes, and of all other open events.
    fn weights(&self, world: &World<'_>, stale_max: usize) -> (usize, usize) {
        (0..world.len()).fold((0, 0), |(crashes, others), node| {
            if world.is_up(node) {
                let own = self.inboxes[node].weight(stale_max) + self.timers[node].weight(stale_max);
                (crashes + weight(world.allows_crash(node) && !self.spares_nodes), others + own)
            } else {
                (crashes, others + weight(world.may_restart()))
            }
        })
    }

    /// Draws one of the open events, whose weights add up to `total`.
    fn draw(
        &self,
        world: &World<'_>,
        total: usize,
        stale_max: usize,
        random: &mut Random,
    ) -> (usize, Choice) {
        let mut left = random.below(total);
        let mut within = |weight: usize| {
            let number = left;
            left = left.wrapping_sub(weight);
            (number < weight).then_some(number)
        };
        for (node, (inbox, timers)) in self.inboxes.iter().zip(&self.timers).enumerate() {
            if !world.is_up(node) {
                if within(weight(world.may_restart())).is_some() {
                    return (node, Choice::Restart);
                }
            } else if let Some(number) = within(inbox.weight(stale_max)) {
                return (node, Choice::Deliver(inbox.place(number, random)));
            } else if let Some(number) = within(timers.weight(stale_max)) {
                return (node, Choice::Fire(timers.place(number, random)));
            } else if within(weight(world.allows_crash(node) && !self.spares_nodes)).is_some() {
                return (node, Choice::Crash);
            }
        }
        unreachable!("a number below the weight of all open events belongs to one of them")
    }
}

/// Returns the weight of a crash or a restart, if it may happen.
fn weight(may_happen: bool) -> usize {
    if may_happen { FRESH } else { 0 }
}
