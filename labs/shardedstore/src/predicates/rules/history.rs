//! A path in which each group counts as one server.
//!
//! A replica may lag behind its group, and repeats its log after a restart, so its own steps say little. But all replicas execute the
//! same log. So the state of a group is that of the replica that has executed most, and the group takes a step whenever a replica
//! executes an entry that none has executed before. One such step may execute several entries, and then hides the states between them.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use framework::testing::predicate::Execution;
use framework::testing::{Event, Payload, View};
use framework::{Address, Node};
use shardmaster::SHARDS;

use crate::design::group_of;
use crate::inspect::Inspect;
use crate::master_server::MasterServer;

/// See the module.
pub(super) struct History<'a> {
    pub(super) path: &'a Execution<'a>,
    server: fn(&View<'a>, Address) -> Option<&'a dyn Inspect>,
    /// The events in which a node crashes.
    crashes: OnceCell<Vec<usize>>,
}

/// A step of a group.
pub(super) struct Step<'a> {
    pub(super) event: usize,
    pub(super) server: Address,
    pub(super) group: u16,
    pub(super) before: &'a dyn Inspect,
    pub(super) after: &'a dyn Inspect,
}

impl Step<'_> {
    /// Whether it is known to execute only one entry.
    pub(super) fn is_single(&self) -> bool {
        self.before.last_executed().is_some_and(|before| self.after.last_executed() == Some(before + 1))
    }

    /// The shards that the group begins to serve.
    pub(super) fn gained(&self) -> impl Iterator<Item = u16> {
        (1..=SHARDS).filter(|shard| self.after.serves(*shard) && !self.before.serves(*shard))
    }

    pub(super) fn keeps(&self, shard: u16) -> bool {
        self.before.serves(shard) && self.after.serves(shard)
    }
}

/// The group that serves a shard.
#[derive(Clone, Copy)]
pub(super) struct Owner<'a> {
    pub(super) group: u16,
    pub(super) state: &'a dyn Inspect,
}

/// A message that a server has received from a server of another group.
pub(super) struct Received<'a> {
    pub(super) from: Address,
    pub(super) message: &'a Payload,
    /// The event that first sent it.
    pub(super) sent: usize,
}

impl<'a> History<'a> {
    pub(super) fn of<S: Node + Inspect>(path: &'a Execution<'a>) -> Self {
        Self { path, server: |view, address| Some(view.node::<S>(address)?), crashes: OnceCell::new() }
    }

    /// The known events up to one.
    pub(super) fn until(&self, event: usize) -> RangeInclusive<usize> {
        self.path.first() + 1..=event
    }

    /// A server after an event, if it is up.
    pub(super) fn server(&self, event: usize, address: Address) -> Option<&'a dyn Inspect> {
        (self.server)(self.path.after(event), address)
    }

    pub(super) fn groups(&self) -> BTreeSet<u16> {
        self.path.after(self.path.first()).addresses().filter_map(group_of).collect()
    }

    pub(super) fn crashes(&self) -> &[usize] {
        let is_crash = |event: &usize| matches!(self.path.event(*event), Event::Crash { .. });
        self.crashes.get_or_init(|| self.until(self.path.last()).filter(is_crash).collect())
    }

    /// The running replica of a group that has executed most.
    fn foremost(&self, event: usize, group: u16) -> Option<&'a dyn Inspect> {
        let members = || self.path.after(event).addresses().filter(|node| group_of(*node) == Some(group));
        let running = members().filter_map(|member| self.server(event, member));
        let foremost = running.max_by_key(|server| server.last_executed())?;
        (foremost.last_executed().is_some() || members().count() == 1).then_some(foremost)
    }

    /// The state of a group after an event; `None` if no running replica is known to have it.
    pub(super) fn state(&self, event: usize, group: u16) -> Option<&'a dyn Inspect> {
        let foremost = self.foremost(event, group)?;
        for &crash in self.crashes().iter().filter(|crash| **crash <= event) {
            let Event::Crash { node, during } = self.path.event(crash) else { continue };
            let Some(crashed) = self.server(crash - 1, *node).filter(|_| group_of(*node) == Some(group))
            else {
                continue;
            };

            // An interrupted handler may have executed more than its server had before.
            if foremost.last_executed()? < crashed.last_executed()?
                || during.is_some() && foremost.is_behind()
            {
                return None;
            }
        }
        Some(foremost)
    }

    /// The step that a group takes in an event, if one does.
    pub(super) fn step(&self, event: usize) -> Option<Step<'a>> {
        let server = self.path.event(event).node();
        let group = group_of(server)?;
        let after = self.server(event, server)?;

        let is_new =
            |before: &dyn Inspect| after.last_executed().is_none_or(|it| Some(it) > before.last_executed());
        if !is_new(self.server(event - 1, server)?) || !is_new(self.foremost(event - 1, group)?) {
            return None;
        }
        Some(Step { event, server, group, before: self.state(event - 1, group)?, after })
    }

    /// The step of a replica that does not say how much it has executed, and so may lag behind its group.
    pub(super) fn unordered_step(&self, event: usize) -> Option<Step<'a>> {
        let server = self.path.event(event).node();
        let after = self.server(event, server).filter(|it| it.last_executed().is_none())?;
        Some(Step { event, server, group: group_of(server)?, before: self.server(event - 1, server)?, after })
    }

    pub(super) fn steps(&self, events: RangeInclusive<usize>) -> impl DoubleEndedIterator<Item = Step<'a>> {
        events.filter(|event| *event > self.path.first()).filter_map(|event| self.step(event))
    }

    /// The last step before an event in which a group has stopped serving a shard.
    pub(super) fn release(&self, event: usize, shard: u16) -> Option<Step<'a>> {
        let mut earlier = self.steps(self.until(event - 1));
        let last = earlier.rfind(|step| step.before.serves(shard) || step.after.serves(shard))?;
        (!last.after.serves(shard) && self.is_known(last.event..=event)).then_some(last)
    }

    /// Whether the states of all groups are known after each of these events.
    pub(super) fn is_known(&self, events: RangeInclusive<usize>) -> bool {
        let crashes = self.crashes().iter().filter(|crash| events.contains(crash));
        let mut critical = crashes.chain([events.start()]);
        critical.all(|event| self.groups().iter().all(|group| self.state(*event, *group).is_some()))
    }

    /// The groups that serve a shard after an event.
    pub(super) fn owners(&self, event: usize, shard: u16) -> impl Iterator<Item = Owner<'a>> {
        let owner = move |group| Some(Owner { group, state: self.state(event, group)? });
        self.groups().into_iter().filter_map(owner).filter(move |owner| owner.state.serves(shard))
    }

    /// The owner of a shard after the first of these events, and after each later step; `None` while it has none.
    pub(super) fn ownership(&self, events: RangeInclusive<usize>, shard: u16) -> Vec<Option<Owner<'a>>> {
        let first = *events.start();
        let moments = [first].into_iter().chain(self.steps(events).map(|step| step.event));
        moments.map(|event| self.owners(event, shard).next()).collect()
    }

    /// The group to which a configuration assigns a shard, if the shard master has it after an event.
    pub(super) fn assignee(&self, event: usize, configuration: u64, shard: u16) -> Option<u16> {
        let mut masters = self.path.after(event).nodes::<MasterServer>();
        masters.find_map(|(_, master)| master.configuration(Some(configuration)))?.shards.get(&shard).copied()
    }

    /// The messages from other groups that a server has received up to an event, the latest first.
    pub(super) fn received(&self, server: Address, event: usize) -> impl Iterator<Item = Received<'a>> {
        self.path.events_at(server, event).rev().filter_map(move |event| {
            let (envelope, sent) = self.path.received(event)?;
            let is_foreign = Some(group_of(envelope.from)?) != group_of(server);
            let is_known = sent > self.path.first();
            (is_foreign && is_known).then_some(Received {
                from: envelope.from,
                message: &envelope.message,
                sent,
            })
        })
    }
}
