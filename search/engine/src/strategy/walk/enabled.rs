//! The moves that are [enabled] in the state of a walk.

use framework::model::{Environment, Stimulus, Transition, enabled};
use framework::testing::{Links, Local, PendingTimer};

use super::table::Move;
use super::world::World;
use crate::model::zone::Guard;

/// A step of a node in a world.
struct Situation<'a> {
    world: &'a World<'a>,
    node: usize,
    transition: Transition<'a>,
    /// The message that it delivers.
    message: Option<Move>,
}

impl Environment for Situation<'_> {
    fn links(&self) -> Links {
        self.world.rules.links
    }
    fn is_in_flight(&self) -> bool {
        self.message.is_some_and(|message| self.world.holds(message))
    }
    fn is_connected(&self) -> bool {
        self.message.is_some_and(|message| self.world.rules.lets_through(message.from(), self.node))
    }
    fn is_queued(&self) -> bool {
        self.message.is_some_and(|message| self.world.is_queued(message))
    }
    fn timers_run(&self) -> bool {
        self.world.rules.fires[self.node]
    }
    fn locals(&self) -> impl Iterator<Item = &Local> {
        (0..self.world.len()).map(|node| self.world.local(node))
    }
    fn has_crash_left(&self) -> bool {
        self.world.may_crash(self.node)
    }
    fn has_restart_left(&self) -> bool {
        self.world.may_restart()
    }
    fn is_starting(&self) -> bool {
        self.world.is_starting()
    }
    fn is_timely(&self) -> bool {
        let guard = || Guard::of(self.world.local(self.node), self.transition.input());
        self.world.zone.as_ref().is_none_or(|zone| zone.obstacle(self.node, guard()).is_none())
    }
}

impl World<'_> {
    /// Returns whether a move can happen.
    pub(crate) fn allows(&self, step: Move) -> bool {
        let entry = &self.table[step];
        step.node() < self.len() && self.enables(step.node(), entry.event.transition(), entry.delivers)
    }

    /// Returns whether a timer, an action or an option of a node can fire.
    pub(crate) fn allows_timer(&self, node: usize, timer: &PendingTimer) -> bool {
        self.enables(node, Transition::Handle(timer.into()), None)
    }

    /// Returns whether a node can crash between handlers.
    #[inline]
    pub(crate) fn allows_crash(&self, node: usize) -> bool {
        self.may_crash(node) && self.enables(node, Transition::Crash, None)
    }

    #[inline]
    fn enables(&self, node: usize, transition: Transition<'_>, message: Option<Move>) -> bool {
        enabled(self.local(node), transition, &Situation { world: self, node, transition, message }).is_ok()
    }

    /// Returns the timers, actions and options of a node that a schedule draws from. Shared budgets and time may still rule them out.
    pub(crate) fn fireable(&self, node: usize) -> impl Iterator<Item = &PendingTimer> {
        let timers_run = self.rules.fires[node];
        let fireable = self.local(node).timers.fireable().into_iter();
        fireable.filter(move |timer| timers_run || !Stimulus::from(*timer).is_stoppable())
    }
}
