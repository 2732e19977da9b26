//! Acceleration: gives a network unlimited copies of the messages that a node can send in a loop.
//!
//! A *loop* is a sequence of steps of one node that restores the tuple, and takes nothing out of the network. It is a retry timer, the
//! answer to a message that has unlimited copies itself, or a short cycle of timers and choices. Since it can be repeated, and links can
//! lose what is not wanted, any sequence of its messages can be in flight.
//!
//! This only enlarges networks, so no proof depends on it. It uses effects and never classes, so a trace can repeat it after a refinement.
//!
//! Long loops, and loops through two nodes, are not found, so some searches stay infinite.

use std::collections::VecDeque;

use super::{Entry, Lossy};
use crate::storage::space::{ComponentId, EventId};
use crate::strategy::engine::Engine;
use crate::strategy::properties::{Changed, Evaluator, Finding, Role};
use crate::strategy::reduce::antichain::Origin;
use crate::strategy::reduce::effects::{Effect, Input, MessageId};
use crate::strategy::reduce::round::Unseen;

/// The greatest number of local states through which the loops of a node are followed.
const LOCALS_MAX: usize = 12;

/// The number of times that a network grows before acceleration stops: two stateless nodes can answer each other forever.
const GROWTHS_MAX: usize = 64;

/// A step of a node.
#[derive(Clone, Copy)]
pub(super) struct Hop<'a> {
    pub(super) event: EventId,
    pub(super) sent: &'a [MessageId],
    to: ComponentId,
    /// The place of the step before it in the tree; `None` if it begins at the tuple.
    before: Option<usize>,
}

/// The loops of one node at a tuple.
#[derive(Clone, Default)]
pub(super) struct Loops<'a> {
    pub(super) node: usize,
    /// The first step to each other local state that was followed.
    tree: Vec<Hop<'a>>,
    /// The steps that lead back to the tuple.
    ends: Vec<Hop<'a>>,
}

impl<'a> Loops<'a> {
    /// Returns each loop, from its last step to its first.
    pub(super) fn backwards(&self) -> impl Iterator<Item = impl Iterator<Item = Hop<'a>> + Clone> {
        let before = |hop: &Hop<'a>| Some(self.tree[hop.before?]);
        self.ends.iter().map(move |end| std::iter::successors(Some(*end), before))
    }
}

/// The knowledge that an acceleration has lacked. Its result is incomplete unless this is empty.
#[derive(Default)]
pub(in crate::strategy::reduce) struct Lacking {
    pub(in crate::strategy::reduce) unknown: Vec<Input>,
    pub(in crate::strategy::reduce) unseen: Vec<Unseen>,
    /// A predicate that has panicked inside a loop.
    pub(in crate::strategy::reduce) panicked: Option<String>,
}

/// One thread's memory for accelerations.
pub(in crate::strategy::reduce) struct Accelerator<'a> {
    engine: &'a Engine<'a>,
    lossy: Lossy<'a>,
    pub(in crate::strategy::reduce) lacking: Lacking,
    /// If it is set, it gets each network that is about to grow, with the loops that make it grow.
    pub(super) log: Option<Vec<(Vec<Entry>, Loops<'a>)>>,
    loops: Loops<'a>,
    pending: VecDeque<usize>,
    sent: Vec<MessageId>,
    after: Vec<ComponentId>,
}

/// The state that is being accelerated.
struct Site<'s> {
    origin: Origin,
    ids: &'s [ComponentId],
    evaluator: &'s mut Evaluator,
}

impl<'a> Accelerator<'a> {
    pub(in crate::strategy::reduce) fn new(engine: &'a Engine<'a>, lossy: Lossy<'a>) -> Self {
        Self {
            engine,
            lossy,
            lacking: Lacking::default(),
            log: None,
            loops: Loops::default(),
            pending: VecDeque::new(),
            sent: Vec::new(),
            after: Vec::new(),
        }
    }

    /// Accelerates the network of a state. The result is also incomplete if one of its messages has no class yet.
    pub(in crate::strategy::reduce) fn accelerate(
        &mut self,
        evaluator: &mut Evaluator,
        origin: Origin,
        ids: &[ComponentId],
        network: &mut Vec<Entry>,
    ) {
        let Lossy { kinds, effects } = self.lossy;
        let mut site = Site { origin, ids, evaluator };

        // The other nodes had their turn in the state before, unless the step itself sends unlimited copies.
        self.pending.clear();
        match origin {
            Origin::Step { node, .. } if !kinds.has_duplicates => {
                self.pending.push_back(node.into());
            }
            _ => self.pending.extend(0..kinds.nodes),
        }

        let mut growths = 0;
        while let Some(node) = self.pending.pop_front().filter(|_| growths < GROWTHS_MAX) {
            self.find_loops(&mut site, node, network);
            growths += usize::from(self.repeat_loops(network));
        }

        for node in 0..kinds.nodes {
            effects.find_unknown_events(&self.engine.space, ids, node, &mut self.lacking.unknown);
        }
    }

    fn find_loops(&mut self, site: &mut Site<'_>, node: usize, network: &[Entry]) {
        let home = site.ids[node];
        let row = self.lossy.effects.row((node, home));
        self.loops.node = node;
        self.loops.tree.clear();
        self.loops.ends.clear();

        for (place, &entry) in network.iter().enumerate() {
            let message = self.lossy.message(entry);
            if usize::from(message.to) != node || !self.lossy.is_inexhaustible(network, place) {
                continue;
            }

            // Following every message would cost more than the rare loops through them save.
            let effects = row.classes.get(usize::from(row.class(message.slot.into())));
            if let Some(effect @ Effect { to: Some(to), .. }) = effects.and_then(|all| all.first())
                && (*to == home || self.engine.space.local(node, *to).is_choosing())
            {
                self.follow(site, None, message.event, effect);
            }
        }

        self.follow_own_events(site, None);
        let mut next = 0;
        while next < self.loops.tree.len() {
            self.follow_own_events(site, Some(next));
            next += 1;
        }
    }

    fn local_after(&self, site: &Site<'_>, hop: Option<usize>) -> ComponentId {
        hop.map_or(site.ids[self.loops.node], |hop| self.loops.tree[hop].to)
    }

    fn follow_own_events(&mut self, site: &mut Site<'_>, before: Option<usize>) {
        let effects = self.lossy.effects;
        let place @ (node, local) = (self.loops.node, self.local_after(site, before));
        site.ids.clone_into(&mut self.after);
        self.after[node] = local;
        effects.find_unknown_events(&self.engine.space, &self.after, node, &mut self.lacking.unknown);

        for (event, effects) in effects.row(place).own.iter().flatten() {
            if let Some(effect) = effects.first() {
                self.follow(site, before, *event, effect);
            }
        }
    }

    /// Adds a step to the loops, if one can take it.
    fn follow(&mut self, site: &mut Site<'_>, before: Option<usize>, event: EventId, effect: &'a Effect) {
        let space = &self.engine.space;
        let Loops { node, ref tree, .. } = self.loops;
        let Some(to) = effect.to else { return };
        let is_home = to == site.ids[node];
        if !is_home && (tree.len() == LOCALS_MAX || tree.iter().any(|hop| hop.to == to)) {
            return;
        }

        let from = self.local_after(site, before);
        site.ids.clone_into(&mut self.after);
        self.after[node] = from;
        if effect.layer > 0 || space.faults_of(event) > 0 || space.is_blocked(&self.after, node, event) {
            return;
        }

        if !self.allows_step(site, event, to) {
            return;
        }

        if !space.advance_tuple(&mut self.after, node, event, to) {
            let mut ids = site.ids.to_vec();
            ids[node] = from;
            return self.lacking.unseen.push((site.origin, ids, node, event, to));
        }
        let keeps_monitors = self.after[space.len()..] == site.ids[space.len()..];
        if !keeps_monitors {
            return;
        }

        let hop = Hop { event, sent: &effect.sent, to, before };
        if is_home {
            self.loops.ends.push(hop);
        } else if self.allows_tuple(site) {
            self.loops.tree.push(hop);
        }
    }

    /// Returns whether no step invariant ends a search at the next step.
    fn allows_step(&mut self, site: &mut Site<'_>, event: EventId, to: ComponentId) -> bool {
        let Engine { settings, properties, space, .. } = self.engine;
        if settings.step_invariants.is_empty() {
            return true;
        }

        let finding = site.evaluator.check_step(properties, space, &self.after, (self.loops.node, event), to);
        if let Some(Err((predicate, _))) = &finding {
            self.lacking.panicked = Some(predicate.clone());
        }
        finding.is_none()
    }

    /// Returns whether a search continues from the tuple after the last step.
    fn allows_tuple(&mut self, site: &mut Site<'_>) -> bool {
        let Engine { properties, space, .. } = self.engine;
        let finding =
            site.evaluator.check(properties, space, &self.after, Changed::Everything, Role::Reached);
        if let Some(Finding::Panics(predicate, _)) = &finding {
            self.lacking.panicked = Some(predicate.clone());
        }
        finding.is_none()
    }

    /// Adds unlimited copies of all that the loops send. Returns whether the network has grown.
    fn repeat_loops(&mut self, network: &mut Vec<Entry>) -> bool {
        let lossy = self.lossy;
        self.sent.clear();
        for hop in self.loops.backwards().flatten() {
            self.sent.extend_from_slice(hop.sent);
        }
        if self.sent.iter().all(|id| lossy.absorbs(network, *id)) {
            return false;
        }
        if let Some(log) = &mut self.log {
            log.push((network.clone(), self.loops.clone()));
        }

        self.sent.sort_unstable_by_key(|id| (lossy.link(*id), *id));
        self.sent.dedup();
        for ids in self.sent.chunk_by(|a, b| lossy.link(*a) == lossy.link(*b)) {
            if !ids.iter().all(|id| lossy.absorbs(network, *id)) {
                lossy.send_unlimited(network, ids);
                self.pending.push_back(lossy.message(ids[0]).to.into());
            }
        }
        true
    }
}
