//! Gives numbers to locals, messages, timers and components.

use std::sync::Arc;

use framework::Address;
use framework::model::{self, Environment, Stimulus, enabled};
use framework::testing::{Envelope, Links, Local, Payload, PendingTimer};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::components::LocalPart;
use super::events::{BIT_BITS, CRASH_BIT, RESTART_BIT};
use super::messages::Messages;
use super::{ComponentId, Layout, LocalEntry, LocalId, NodeSpace, OwnEvent, Space, SpaceError};
use crate::model::faults::Used;
use crate::model::observe;
use crate::model::state::State;

/// The part of a node's environment that is the same in all states. Masks apply the rest.
struct Switches {
    links: Links,
    timers_run: bool,
    may_crash: bool,
    may_restart: bool,
}

impl Environment for Switches {
    fn links(&self) -> Links {
        self.links
    }
    fn timers_run(&self) -> bool {
        self.timers_run
    }
    fn has_crash_left(&self) -> bool {
        self.may_crash
    }
    fn has_restart_left(&self) -> bool {
        self.may_restart
    }
}

impl Space {
    /// Returns the number of the node with this address; one past the last for an address that no node has.
    pub(super) fn receiver(&self, address: Address) -> usize {
        self.addresses.iter().position(|a| *a == address).unwrap_or(self.len())
    }

    /// Interns a state.
    pub(crate) fn intern(&mut self, state: &State) -> Result<Vec<ComponentId>, SpaceError> {
        state.time_refusal().map_or(Ok(()), |reason| Err(SpaceError::Limit(reason)))?;
        let mut parts = Vec::new();
        for i in 0..self.len() {
            let local = &state.locals[i];
            let bytes = local.encode().map_err(|error| SpaceError::Encode(self.addresses[i], error))?;
            let local = self.intern_local(i, local, &bytes);
            let sent: Vec<(u16, u32)> =
                state.in_flight(i).map(|(to, message)| self.intern_message(i, *to, message)).collect();
            parts.push((local, sent));
        }
        self.widen();
        let mut ids = vec![0; self.width()];
        if self.faults.is_some() {
            ids[self.len()] = u32::from(state.crashes_in_init()) * Used::CRASH;
        }
        if let Some((zones, zone)) = self.zones.as_mut().zip(state.zone.clone()) {
            let zone = zones.intern(zone);
            ids[self.zone_word()] = zone;
        }
        for (i, (local, mut sent)) in parts.into_iter().enumerate() {
            if self.links.consume() {
                ids[self.outbox_word(i)] = self.outbox_with(i, &std::mem::take(&mut sent));
            }
            ids[i] = self
                .intern_component(i, local, None, &sent)
                .expect("without a base there is always a component");
        }
        Ok(ids)
    }

    /// Returns the number of a local of node `i`.
    pub(super) fn intern_local(&mut self, i: usize, local: &Arc<Local>, bytes: &[u8]) -> LocalId {
        let switches = Switches {
            links: self.links,
            timers_run: self.delivery.may_fire(self.addresses[i]),
            may_crash: self.may_crash(i),
            may_restart: self.faults.is_some(),
        };
        let node = &mut self.nodes[i];
        let hash = xxh3_64(bytes);
        let locals = &node.locals;
        if let Some(id) = node.by_bytes.find(hash, |id| locals[*id as usize].bytes[..] == *bytes) {
            return *id;
        }
        let is_enabled = |transition| enabled(local, transition, &switches).is_ok();
        let mut own_events: Vec<u32> = Vec::new();
        own_events.extend(is_enabled(model::Transition::Crash).then_some(CRASH_BIT as u32));
        own_events
            .extend(is_enabled(model::Transition::Handle(Stimulus::Restart)).then_some(RESTART_BIT as u32));
        for timer in local.timers.fireable() {
            if is_enabled(model::Transition::Handle(timer.into())) {
                own_events.push(node.intern_timer(timer));
            }
        }
        let id = LocalId::try_from(node.locals.len()).expect("fewer than 2^32 locals");
        // The memory of a local cannot be measured; three times its bytes and the fixed parts is close.
        node.local_bytes += size_of::<LocalEntry>() + 240 + bytes.len() * 3;
        node.locals.push(LocalEntry {
            local: Arc::clone(local),
            bytes: bytes.into(),
            hash,
            own_events,
            components: 0,
            mark: observe::mark(local),
        });
        node.no_ops.resize(node.no_ops.len() + self.layouts[i].masks(), 0);
        let locals = &node.locals;
        node.by_bytes.insert_unique(hash, id, |id| locals[*id as usize].hash);
        id
    }

    /// Returns the number of a message of node `i`: its receiver and its place among those from `i` to it.
    pub(super) fn intern_message(&mut self, i: usize, to: Address, message: &Payload) -> (u16, u32) {
        let receiver = self.receiver(to);
        let bit = self.messages.intern(
            i,
            receiver,
            || Envelope { from: self.addresses[i], to, message: message.clone() },
            to,
            message,
        );
        (u16::try_from(receiver).expect("at most 251 receivers"), bit)
    }

    /// Returns the number of the component of node `i` that has this local, and the sent set of `base` with `sent`
    /// added; `None` if that is `base` itself.
    pub(super) fn intern_component(
        &mut self,
        i: usize,
        local: LocalId,
        base: Option<ComponentId>,
        sent: &[(u16, u32)],
    ) -> Option<ComponentId> {
        self.nodes[i].intern_component((i, &self.layouts[i], &self.messages), local, base, sent)
    }

    /// Returns the component of node `i` that has the same local and has sent nothing.
    pub(crate) fn bare(&mut self, i: usize, component: ComponentId) -> ComponentId {
        let bare = self.intern_component(i, self.local_of(i, component), None, &[]);
        let bare = bare.expect("without a base there is always a component");
        self.include_successor(i, bare);
        bare
    }
}

impl NodeSpace {
    /// Does the work of [`Space::intern_component`].
    pub(super) fn intern_component(
        &mut self,
        (i, layout, messages): (usize, &Layout, &Messages),
        local: LocalId,
        base: Option<ComponentId>,
        sent: &[(u16, u32)],
    ) -> Option<ComponentId> {
        let NodeSpace { locals, components, no_ops, salt, .. } = self;
        let entry = &mut locals[local as usize];
        let hash = entry.hash;
        let masks = layout.masks();
        let count = components.len();
        let component = components.intern(
            layout,
            LocalPart {
                id: local,
                timers: &entry.own_events,
                no_ops: &no_ops[local as usize * masks..(local as usize + 1) * masks],
            },
            base,
            sent,
            |sum| {
                let mut content = [0; 16];
                content[..8].copy_from_slice(&hash.to_le_bytes());
                content[8..].copy_from_slice(&sum.to_le_bytes());
                xxh3_64_with_seed(&content, *salt)
            },
            |receiver, bit| messages.hash(i, receiver, bit),
        );
        entry.components += u32::from(components.len() > count);
        component
    }

    /// Returns the number of a timer among the node's own events.
    pub(super) fn intern_timer(&mut self, timer: &PendingTimer) -> u32 {
        let next = u32::try_from(self.own_events.len()).expect("fewer than 2^20 different timers");
        assert!(next < 1 << BIT_BITS, "fewer than 2^20 different timers");
        *self.by_timer.entry(timer.clone()).or_insert_with(|| {
            self.own_events.push(OwnEvent::Timer(timer.clone()));
            next
        })
    }
}
