//! The steps of one state, one after the other, for the analyses of a finished search and for coupled systems.
//!
//! Otherwise the search expands states word by word (`bfs`) and may leave events out that commute; here every event counts.

use framework::testing::within_budget;

use super::{ComponentId, EventId, LocalId, OwnEvent, Space};
use crate::model::deadlock::{self, TimerOrder};

impl Space {
    /// Calls `visit` with every event that may happen in a state and is not known to change nothing: the node, the
    /// event, and the node's component afterwards (`None` if it was never worked out). Stops when `visit` returns
    /// false. Returns whether it reached the end.
    pub(crate) fn for_each_step(
        &self,
        ids: &[ComponentId],
        mut visit: impl FnMut(usize, EventId, Option<ComponentId>) -> bool,
    ) -> bool {
        self.for_each_untimed_step(ids, |node, event, next| {
            !self.is_timely(ids, node, event) || visit(node, event, next)
        })
    }

    /// As [`for_each_step`](Self::for_each_step), with the events that an overdue lease rules out.
    pub(super) fn for_each_untimed_step(
        &self,
        ids: &[ComponentId],
        visit: impl FnMut(usize, EventId, Option<ComponentId>) -> bool,
    ) -> bool {
        self.for_each_untimed_event::<false>(ids, visit)
    }

    /// The same, with the events that change nothing if `ALL` is set.
    pub(super) fn for_each_untimed_event<const ALL: bool>(
        &self,
        ids: &[ComponentId],
        mut visit: impl FnMut(usize, EventId, Option<ComponentId>) -> bool,
    ) -> bool {
        let record = |i: usize| self.nodes[i].components.record(&self.layouts[i], ids[i]);
        for (i, sources) in self.sources.iter().enumerate() {
            let own = record(i);
            for source in sources {
                let possible = match self.consumed(i, source.first) {
                    Some(_) => self.deliverable(ids, i, source.first),
                    None => record(source.sender)[source.set],
                };
                let mut enabled = if ALL { possible } else { possible & !own[source.no_op] };
                enabled &= self.within_budget(source.faults, ids);
                while enabled != 0 {
                    let event = source.first.plus(enabled.trailing_zeros() as usize);
                    enabled &= enabled - 1;
                    let successor = self.nodes[i].components.successor(&self.layouts[i], ids[i], event);
                    let is_idle = !ALL
                        && !self.sees_all
                        && successor == Some(ids[i])
                        && self.restores_outbox(ids, i, event)
                        && !self.moves_deadline(i, ids[i], event);
                    if is_idle || self.coupling.is_some() && self.is_blocked(ids, i, event) {
                        continue;
                    }
                    if !visit(i, event, successor) {
                        return false;
                    }
                }
            }
        }
        true
    }

    /// Returns whether an event is an action whose shared budget is spent, or a delivery that waits for a choice.
    pub(crate) fn is_blocked(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        let local = |i: usize| &*self.nodes[i].locals[self.local_of(i, ids[i]) as usize].local;
        if self.base_group(event) != self.own_group() {
            return local(node).is_choosing();
        }
        let OwnEvent::Timer(timer) = &self.nodes[node].own_events[event.bit()] else { return false };
        !within_budget(timer, (0..self.len()).map(local))
    }

    /// Returns the first step that leads from one state to another.
    pub(crate) fn step_between(&self, from: &[ComponentId], to: &[ComponentId]) -> (usize, EventId) {
        let mut found = None;
        self.for_each_step(from, |node, event, successor| {
            if successor == Some(to[node]) {
                let mut after = from.to_vec();
                let is_known = self.advance(&mut after, node, event, to[node]);
                let others = self.other_losses(from, node, event);
                if let Some(outbox) = others.iter().find(|outbox| **outbox == to[self.outbox_word(node)]) {
                    after[self.outbox_word(node)] = *outbox;
                }
                found = (is_known && after == to).then_some((node, event));
            }
            found.is_none()
        });
        found.expect("the step to a visited state is known")
    }

    /// Returns whether a state can change: some event other than a crash or an optional action may happen, perhaps after a lease has
    /// expired, and is not known to change nothing.
    pub(crate) fn can_change(&self, ids: &[ComponentId]) -> bool {
        !self.for_each_untimed_step(ids, |node, event, next| {
            self.crashes(event) || self.is_optional((node, event)) || self.stutters(ids, node, event, next)
        })
    }

    /// Returns whether a step changes at most a history variable and the zone.
    pub(crate) fn stutters(
        &self,
        ids: &[ComponentId],
        node: usize,
        event: EventId,
        successor: Option<ComponentId>,
    ) -> bool {
        (self.sees_all || self.is_timed())
            && successor == Some(ids[node])
            && self.keeps_links(ids, node, event)
    }

    /// Returns whether a step uses no fault, and leaves the links that consume messages as they are.
    fn keeps_links(&self, ids: &[ComponentId], node: usize, event: EventId) -> bool {
        let mut after = ids.to_vec();
        self.faults_of(event) == 0
            && self.advance_outboxes(&mut after, node, event)
            && after == ids
            && !self.may_lose_sends(node, self.sent_id(node, ids[node], event))
    }

    /// Returns whether the handler that ends with a step may change only the order of timers. One that chooses has begun some steps ago.
    pub(super) fn may_only_reorder_timers(&self, node: usize, before: LocalId, after: LocalId) -> bool {
        let local = &self.nodes[node].locals[before as usize].local;
        local.is_choosing() && local.timers.timers().len() > 1
            || self.differ_only_in_timer_order(node, before, after)
    }

    /// Returns whether two different locals of a node have the same timers in another order, and are otherwise equal.
    fn differ_only_in_timer_order(&self, node: usize, a: LocalId, b: LocalId) -> bool {
        let [a, b] = [a, b].map(|id| &self.nodes[node].locals[id as usize]);
        a.bytes.len() == b.bytes.len()
            && a.local.timers != b.local.timers
            && a.local.is_same_up_to_timer_order(&b.local)
    }

    /// Returns whether two components of a node are equal, apart from the order of its timers.
    pub(super) fn is_same_up_to_timer_order(&self, node: usize, a: ComponentId, b: ComponentId) -> bool {
        let layout = &self.layouts[node];
        let sent = |id, to| &self.nodes[node].components.record(layout, id)[layout.out(to)];
        a == b
            || self.reorders_timers
                && (0..=self.len()).all(|to| sent(a, to) == sent(b, to))
                && self.differ_only_in_timer_order(node, self.local_of(node, a), self.local_of(node, b))
    }

    /// Returns whether some node may choose.
    #[inline]
    pub(crate) fn has_choices(&self) -> bool {
        self.choosing.is_some()
    }

    /// Returns whether an expanded state is [idle](deadlock::is_idle), and no restart is left. The outcomes of its choices belong to
    /// later levels, so they are computed apart from the tables.
    pub(crate) fn is_idle(&self, ids: &[ComponentId]) -> bool {
        self.is_idle_among(ids, TimerOrder::Counts, |_| true)
    }

    /// Returns the same if only some events count.
    pub(crate) fn is_idle_among(
        &self,
        ids: &[ComponentId],
        order: TimerOrder,
        counts: impl Fn((usize, EventId)) -> bool,
    ) -> bool {
        let is_choosing = |node: usize, component: ComponentId| self.local(node, component).is_choosing();
        let mut has_choice = false;
        let mut ignored = Vec::new();
        let may_be_idle = self.for_each_untimed_step(ids, |node, event, next| {
            if self.crashes(event) || self.is_optional((node, event)) || self.stutters(ids, node, event, next)
            {
                return true;
            }
            let is_reordered =
                |next| next != ids[node] && self.is_same_up_to_timer_order(node, ids[node], next);
            if order == TimerOrder::IsIgnored
                && next.is_some_and(is_reordered)
                && self.keeps_links(ids, node, event)
            {
                return true;
            }
            if !counts((node, event)) {
                ignored.push((node, event));
                return true;
            }

            has_choice = self.faults_of(event) == 0
                && !is_choosing(node, ids[node])
                && next.is_some_and(|next| is_choosing(node, next));
            has_choice
        });

        let Some(system) = self.choosing.as_ref().filter(|_| may_be_idle && has_choice) else {
            return may_be_idle;
        };
        let ignored = Vec::from_iter(ignored.into_iter().map(|(node, event)| self.event(node, event)));
        deadlock::is_idle_without(&self.to_state(ids, system, &[]), &self.delivery, &ignored, order)
    }
}
