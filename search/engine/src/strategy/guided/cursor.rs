//! The current state of a guided walk: takes chosen steps, archives novel states, and jumps back to them.

use std::cmp::Ordering;
use std::rc::Rc;

use framework::Address;
use framework::testing::{AnyNode, Guidance, Shape};

use super::archive::{self, Archive, Extent, Level, feature};
use super::situations::Past;
use super::tuning::TUNING;
use crate::results::Budget;
use crate::strategy::walk::plan::REPLAYED_EVENTS_MAX;
use crate::strategy::walk::random::mix;
use crate::strategy::walk::table::{Move, Sort};
use crate::strategy::walk::uniform::Menu;
use crate::strategy::walk::walked::End;
use crate::strategy::walk::walker::{Effects, Stop, Walker};
use crate::strategy::walk::world::Snapshot;

/// The number of previews that are remembered.
const PREVIEWS: usize = 1 << 15;

/// The effect of an event on its node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Impact {
    None,
    /// Its shape stays; nothing more is known.
    Unknown,
    /// The node stays as it is, but sends something.
    Replies,
    /// A change that the abstraction does not see.
    Hidden,
    Reshapes,
}

/// A state to restart from.
pub(super) struct Saved {
    snapshot: Snapshot,
    in_flight: Vec<Move>,
    shapes: Rc<Shapes>,
}

/// The abstraction of a state.
#[derive(Clone, Default)]
struct Shapes {
    /// The shape of each node; one that is down keeps its last.
    nodes: Vec<Rc<Shape>>,
    /// For each node, the latest of its shapes with the most counters.
    peaks: Vec<Rc<Shape>>,
    /// For each node, whether it is a server that has left its initial shape.
    involved: Vec<bool>,
    /// The node for which to look ahead, as of the latest change of a shape.
    suspect: Option<usize>,
    /// For each node, what the observer has seen of it; empty without an observer.
    pasts: Vec<Rc<Past>>,
}

impl Saved {
    fn of(walker: &mut Walker<'_>, in_flight: &[Move], shapes: &Rc<Shapes>) -> Self {
        let bytes = size_of_val(in_flight) + 200 + 40 * shapes.nodes.len();
        Self {
            snapshot: walker.world.snapshot(bytes),
            in_flight: in_flight.to_vec(),
            shapes: Rc::clone(shapes),
        }
    }
}

/// A walker with the state of a campaign.
pub(super) struct Cursor<'c, 'p> {
    pub(super) walker: &'c mut Walker<'p>,
    pub(super) guidance: &'c Guidance,
    pub(super) archive: Archive<Saved>,
    /// The messages that were sent and neither delivered nor lost since, oldest first.
    pub(super) in_flight: Vec<Move>,
    shapes: Rc<Shapes>,
    initial: Vec<Rc<Shape>>,
    /// The nodes that are not clients.
    pub(super) servers: Vec<usize>,
    /// The sets of servers that partitions divide.
    pub(super) groups: Vec<Vec<usize>>,
    clients: Vec<bool>,
    /// Whether a node is replayed after every jump and preview, which then cost as much as dozens of steps.
    pub(super) is_replayed: bool,
    /// The number of steps so far that changed a shape.
    pub(super) reshaped: u64,
    /// The budget of the campaign.
    steps: u64,
    /// A direct-mapped cache by the hash of node and event. Sweeps try the same messages on the same nodes again and again.
    previews: Vec<(u64, Impact)>,
    ranks: Vec<u64>,
}

impl<'c, 'p> Cursor<'c, 'p> {
    pub(super) fn new(walker: &'c mut Walker<'p>, guidance: &'c Guidance, steps: u64) -> Self {
        let (in_flight, shapes, initial, previews, ranks) = Default::default();
        let clients: Vec<bool> =
            walker.plan.start.locals.iter().map(|local| local.node.as_worker().is_some()).collect();
        let servers: Vec<usize> = (0..clients.len()).filter(|node| !clients[*node]).collect();
        let addresses = &walker.plan.rules.addresses;
        let members = |group: &Vec<Address>| {
            servers.iter().copied().filter(|server| group.contains(&addresses[*server])).collect()
        };
        let groups = match guidance.groups() {
            [] => vec![servers.clone()],
            groups => groups.iter().map(members).collect(),
        };
        Self {
            is_replayed: walker.plan.start.locals.iter().any(|local| local.node.is_replayed()),
            walker,
            guidance,
            archive: Archive::new(),
            in_flight,
            shapes,
            initial,
            servers,
            groups,
            clients,
            reshaped: 0,
            steps,
            previews,
            ranks,
        }
    }

    /// Begins a walk at the start, with all messages in flight.
    pub(super) fn enter(&mut self) -> Result<(), Stop> {
        self.walker.jump_to_start();
        if self.initial.is_empty() {
            let shape = |node| self.shape(&*self.walker.world.local(node).node).map(Rc::new);
            self.initial = (0..self.clients.len()).map(shape).collect::<Result<_, _>>()?;
        }
        self.shapes = Rc::new(Shapes {
            nodes: self.initial.clone(),
            peaks: self.initial.clone(),
            involved: vec![false; self.initial.len()],
            suspect: None,
            pasts: vec![Rc::default(); if self.guidance.observes() { self.initial.len() } else { 0 }],
        });
        self.walker.interrupt_inits(self.steps)?;
        self.in_flight.clear();
        let messages = self.walker.world.messages().to_vec();
        self.launch(&messages);
        Ok(())
    }

    pub(super) fn save(&mut self) -> Saved {
        Saved::of(self.walker, &self.in_flight, &self.shapes)
    }

    pub(super) fn restore(&mut self, saved: &Saved) {
        self.walker.jump(&saved.snapshot);
        self.in_flight.clone_from(&saved.in_flight);
        self.shapes = Rc::clone(&saved.shapes);
    }

    pub(super) fn is_up(&self, node: usize) -> bool {
        self.walker.world.is_up(node)
    }

    pub(super) fn is_client(&self, node: usize) -> bool {
        self.clients.get(node) == Some(&true)
    }

    pub(super) fn last(&self) -> Option<Move> {
        self.walker.world.path.last().copied()
    }

    pub(super) fn suspect(&self) -> Option<usize> {
        self.shapes.suspect
    }

    pub(super) fn is_dangerous(&self, node: usize) -> bool {
        self.shapes.nodes[node].is_dangerous()
    }

    /// Compares the number of servers that have left their initial shape with a bare majority.
    fn scope(&self) -> Ordering {
        self.shapes.involved.iter().filter(|is| **is).count().cmp(&(self.servers.len() / 2 + 1))
    }

    /// Returns whether a node has to keep its shape for the state to stay [small](Level::Small).
    pub(super) fn is_bystander(&self, node: usize) -> bool {
        !self.clients[node] && !self.shapes.involved[node] && self.scope().is_ge()
    }

    /// Runs a handler without taking its step. A panic is a finding, so the step must be within the limits.
    pub(super) fn preview(&mut self, step: Move) -> Result<Impact, Stop> {
        self.impact(step, true)
    }

    /// Returns whether a move would change the shape of its node. This is cheaper than a [preview](Self::preview).
    pub(super) fn would_reshape(&mut self, step: Move) -> Result<bool, Stop> {
        Ok(self.impact(step, false)? == Impact::Reshapes)
    }

    fn impact(&mut self, step: Move, is_exact: bool) -> Result<Impact, Stop> {
        self.within_limits()?;
        if !self.walker.world.allows(step) {
            return Ok(Impact::None);
        }
        self.previews.resize(PREVIEWS, (0, Impact::None));
        let key = mix(self.walker.fingerprint(step.node())?, self.walker.world.table[step].hash);
        let place = key as usize % PREVIEWS;
        if self.previews[place].0 != key || is_exact && self.previews[place].1 == Impact::Unknown {
            let impact = match self.walker.preview(step)? {
                None => Impact::None,
                Some(tried)
                    if !self.shape(&*tried.after.node)?.resembles(&self.shapes.nodes[step.node()]) =>
                {
                    Impact::Reshapes
                }
                Some(_) if !is_exact => Impact::Unknown,
                Some(tried) if self.walker.changes(step, &tried)? => Impact::Hidden,
                Some(tried) if tried.sends => Impact::Replies,
                Some(_) => Impact::None,
            };
            self.previews[place] = (key, impact);
        }
        // To show that a message has no effect is as good as to deliver it.
        if let (Impact::None, Some(past)) = (self.previews[place].1, self.shapes.pasts.get(step.node())) {
            past.count_old(self.walker, step);
        }
        Ok(self.previews[place].1)
    }

    pub(super) fn is_spent(&self) -> bool {
        self.walker.walked.states >= self.steps || self.walker.is_over()
    }

    /// Ends the walk if it may not take another step.
    pub(super) fn within_limits(&self) -> Result<(), Stop> {
        if self.walker.is_too_large() {
            return Err(End::spent(Budget::Memory).into());
        }
        if self.is_spent() || self.walker.depth() >= self.walker.plan.deepest {
            Err(Stop::Walk)
        } else {
            Ok(())
        }
    }

    /// Takes a move. With `interrupt`, the node may crash inside the handler.
    pub(super) fn perform(&mut self, step: Move, interrupt: bool) -> Result<Effects, Stop> {
        let taken = self.walker.take(step, interrupt);
        // A healing run is finished even if the budget ends during it.
        self.walker.walked.states = self.walker.walked.states.min(self.steps);
        let effects = taken?;
        self.follow(Some(step), &effects)?;
        Ok(effects)
    }

    /// Delivers a message if it can arrive, and returns what its receiver sends.
    pub(super) fn deliver(&mut self, message: Move) -> Result<Vec<Move>, Stop> {
        if !self.walker.world.allows(message) {
            return Ok(Vec::new());
        }
        self.within_limits()?;
        self.in_flight.retain(|other| *other != message);
        Ok(self.perform(message, false)?.sent)
    }

    /// Delivers what a step sent to clients. A wrong response only shows there, and only if it comes first.
    pub(super) fn respond(&mut self, sent: &[Move]) -> Result<(), Stop> {
        for message in sent {
            if self.is_client(message.node()) {
                self.deliver(*message)?;
            }
        }
        Ok(())
    }

    /// Takes steps of a uniform walk, and returns whether there were enough. A push leaves crashes to the phases, and does not count the
    /// steps that only a history variable sees.
    pub(super) fn wander(&mut self, mut steps: usize, is_push: bool) -> Result<bool, Stop> {
        let mut menu = Menu::new(is_push);
        menu.fill(&self.walker.world, |message| self.in_flight.contains(&message));
        while steps > 0 {
            self.within_limits()?;
            let Some(effects) = menu.step(self.walker)? else { return Ok(false) };
            self.follow(None, &effects)?;
            steps -= usize::from(effects.is_step || !is_push);
        }
        Ok(true)
    }

    fn launch(&mut self, messages: &[Move]) {
        for message in messages {
            if self.walker.plan.rules.lets_through(message.from(), message.node())
                && !self.in_flight.contains(message)
            {
                self.in_flight.push(*message);
            }
        }
        self.follow_network();
    }

    /// Loses all messages in flight, if links can.
    pub(super) fn lose_messages(&mut self) {
        self.in_flight.clear();
        self.follow_network();
    }

    /// Gives the messages in flight the order and the repetitions that they have on links that consume them.
    fn follow_network(&mut self) {
        let rules = &self.walker.plan.rules;
        if rules.links.consume() {
            let flies = |message: &Move| {
                if rules.links.may_lose() {
                    self.in_flight.contains(message)
                } else {
                    rules.lets_through(message.from(), message.node())
                }
            };
            self.in_flight = self.walker.world.messages().iter().copied().filter(flies).collect();
        }
    }

    /// Updates the messages in flight and the shapes after a move.
    fn arrive(&mut self, effects: &Effects) -> Result<(), End> {
        self.launch(&effects.sent);
        let Some(step) = self.last().filter(|_| effects.is_step) else { return Ok(()) };
        let node = step.node();
        if !self.is_up(node) || self.within_limits().is_err() {
            return Ok(());
        }
        if effects.changed
            && let shape = self.shape(&*self.walker.world.local(node).node)?
            && shape != *self.shapes.nodes[node]
        {
            let shapes = Rc::make_mut(&mut self.shapes);
            shapes.involved[node] = !self.clients[node] && !shape.resembles(&self.initial[node]);
            let before = std::mem::replace(&mut shapes.nodes[node], Rc::new(shape));
            if shapes.nodes[node].counters().len() >= shapes.peaks[node].counters().len() {
                shapes.peaks[node] = Rc::clone(&shapes.nodes[node]);
            }
            let is_dangerous =
                |node: &usize| shapes.nodes[*node].is_dangerous() && self.walker.world.is_up(*node);
            let has_turned = shapes.nodes[node].watched() != before.watched();
            shapes.suspect = (0..shapes.nodes.len()).find(is_dangerous).or(has_turned.then_some(node));
            if !shapes.nodes[node].resembles(&before) {
                self.reshaped += 1;
                self.record(step, &before)?;
            }
            self.record_danger(0);
        }
        if self.groups.len() > 1 && self.has_consulted_its_group(step, effects) {
            Rc::make_mut(&mut self.shapes).suspect = Some(node);
            self.record_danger(mix(self.walker.world.table.kind_hash(step), effects.sent.len() as u64));
        }
        Ok(())
    }

    /// Shows the observer an event that has just happened.
    fn observe(&mut self, step: Move, has_changed: bool) {
        let node = step.node();
        if self.is_client(node) || !self.is_up(node) || self.within_limits().is_err() {
            return;
        }
        self.shapes.pasts[node].count_old(self.walker, step);

        let latest = || self.walker.world.messages().iter().rfind(|message| message.link() == step.link());
        let is_request = self.is_client(step.from()) && latest().is_none_or(|latest| *latest == step);
        if has_changed || is_request || !step.is_message() {
            let past = Rc::make_mut(&mut Rc::make_mut(&mut self.shapes).pasts[node]);
            past.advance(self.walker, self.guidance, step, is_request);
        }
    }

    /// Follows the walker after a move. The observer comes first, because a state is archived with its past.
    fn follow(&mut self, tried: Option<Move>, effects: &Effects) -> Result<(), End> {
        if effects.happened
            && !self.shapes.pasts.is_empty()
            && let Some(step) = if effects.is_step { self.last() } else { tried }
        {
            self.observe(step, effects.changed);
        }
        self.arrive(effects)
    }

    /// Returns whether a server has turned to its group about a message from outside. Whatever else it says now may be premature.
    fn has_consulted_its_group(&self, step: Move, effects: &Effects) -> bool {
        let Some(group) = self.groups.iter().find(|group| group.contains(&step.node())) else { return false };
        step.is_message()
            && effects.network
            && !group.contains(&step.from())
            && effects.sent.iter().any(|message| group.contains(&message.node()))
    }

    /// Offers the current state to the lookaheads. Depth does not count against it, since a longer past has left more old messages.
    /// Large groups have too many such states outside the [small scope](Level::Small).
    fn record_danger(&mut self, cause: u64) {
        if self.groups.iter().any(|group| group.len() >= TUNING.large_group) && self.scope().is_gt() {
            return;
        }
        let Self { walker, archive, in_flight, shapes, ranks, .. } = self;
        let Some(suspect) = shapes.suspect.map(|node| &shapes.nodes[node]) else { return };
        let whole = feature(shapes.nodes.iter().map(Rc::as_ref), ranks);
        let extent = Extent { depth: 0, size: suspect.counters().len() };
        let replaces = walker.random.percent(TUNING.replace);
        archive.visit(Level::Danger, mix(whole ^ cause, suspect.watched()), extent, replaces, || {
            Rc::new(Saved::of(walker, in_flight, shapes))
        });
        self.limit_archive();
    }

    fn limit_archive(&mut self) {
        if self.walker.world.snapshot_bytes() + self.archive.bytes() > archive::BYTES_MAX {
            self.archive.evict();
        }
    }

    fn shape(&self, node: &dyn AnyNode) -> Result<Shape, End> {
        self.walker.ask("the abstraction of a node", |_| self.guidance.shape(node))
    }

    /// Offers the current state to the archive after a step that changed a shape, and checks it if it is novel.
    fn record(&mut self, step: Move, before: &Shape) -> Result<(), End> {
        let (is_small, node) = (self.scope().is_le(), step.node());
        let depth = self.walker.world.path.len();
        let left = self.walker.plan.deepest.saturating_sub(self.walker.depth()) as usize;
        let reach =
            REPLAYED_EVENTS_MAX as usize + self.walker.walked.states as usize / TUNING.deepening_steps;
        let is_too_deep = self.is_replayed && depth * 100 > reach.min(depth + left) * TUNING.replayed_depth;
        let Self { walker, archive, in_flight, shapes, ranks, servers, .. } = self;
        let (world, nodes) = (&walker.world, &shapes.nodes);
        let size = nodes.iter().map(|shape| shape.counters().len()).max().unwrap_or(0);
        // Shapes hide what a node has lost in a crash, and its next step may repair that.
        let is_fresh = |node| {
            world.path.iter().rfind(|step| step.node() == node).is_some_and(|step| step.sort == Sort::Restart)
        };
        let has_fresh = !walker.plan.settings.faults.is_off() && servers.iter().copied().any(is_fresh);
        // States that have used up their faults must not displace those that can still crash.
        let faults = u64::from(world.has_faults_left()) + 2 * u64::from(has_fresh);
        let cause = if step.is_message() { world.table.kind_hash(step) } else { 0 };
        let extent = Extent { depth, size };

        let (after, whole) = (&*nodes[node], feature(nodes.iter().map(Rc::as_ref), ranks));
        // Checking first saves the walks that restart here from checking again.
        let is_new = walker.walked.survey.reach(whole, walker.walked.states);
        if walker.sampler.checks(TUNING.reshape_weight) || is_new {
            walker.check_invariants()?;
        }
        let (mut saved, replaces) = (None, walker.random.percent(TUNING.replace));
        let mut visit = |level, feature| {
            !is_too_deep
                && archive.visit(level, mix(feature, faults), extent, replaces, || {
                    Rc::clone(saved.get_or_insert_with(|| Rc::new(Saved::of(walker, in_flight, shapes))))
                })
        };
        let mut is_novel =
            visit(Level::Step, mix(cause ^ after.facts(), feature([before, after].into_iter(), ranks)));
        for other in (0..nodes.len()).filter(|other| *other != node) {
            is_novel |= visit(Level::Pair, feature([after, &nodes[other]].into_iter(), ranks));
        }
        visit(Level::Whole, whole);
        if is_small {
            visit(Level::Small, whole);
        }
        if (is_small || servers.len() < TUNING.large_group)
            && let Some(losses) = archive::losses(nodes, &shapes.peaks, ranks)
        {
            visit(Level::Loss, mix(whole, losses));
        }
        self.limit_archive();
        if is_novel { self.walker.check_invariants() } else { Ok(()) }
    }
}
