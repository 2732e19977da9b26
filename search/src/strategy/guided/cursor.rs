//! The current state of a guided walk: takes chosen steps with all checks, archives novel states, and jumps back to them.

use std::cmp::Ordering;
use std::rc::Rc;

use framework::testing::{Guidance, Links, Shape, View};

use super::archive::{Archive, Extent, Level, feature};
use crate::results::Budget;
use crate::strategy::properties::guarded;
use crate::strategy::walk::answers::Changed;
use crate::strategy::walk::probe::Walker;
use crate::strategy::walk::random::mix;
use crate::strategy::walk::tables::{Cause, Known, Outcome, Sent};
use crate::strategy::walk::walked::End;
use crate::strategy::walk::world::{Scene, World};

/// The reason why a walk does not continue.
pub(super) enum Stop {
    /// A prune or a limit ends this walk.
    Walk,
    Search(End),
}

impl From<End> for Stop {
    fn from(end: End) -> Self {
        Self::Search(end)
    }
}

/// The effect of an event on its node's local state.
#[derive(PartialEq, Eq)]
pub(super) enum Impact {
    None,
    /// A change that the abstraction does not see.
    Hidden,
    Reshapes,
}

/// A state to restart from.
pub(super) struct Saved {
    world: World,
    path: Vec<(usize, Cause)>,
    in_flight: Vec<Rc<Sent>>,
    shapes: Vec<Rc<Shape>>,
}

impl Saved {
    fn of(walker: &Walker<'_>, in_flight: &[Rc<Sent>], shapes: &[Rc<Shape>]) -> Self {
        Self {
            world: walker.world.clone(),
            path: walker.path.clone(),
            in_flight: in_flight.to_vec(),
            shapes: shapes.to_vec(),
        }
    }
}

/// A walker with the state of a campaign.
pub(super) struct Cursor<'c, 'p> {
    pub(super) walker: &'c mut Walker<'p>,
    pub(super) guidance: &'c Guidance,
    pub(super) archive: Archive<Saved>,
    /// The messages that were sent and neither delivered nor lost since, oldest first.
    pub(super) in_flight: Vec<Rc<Sent>>,
    /// The shape of each node; one that is down keeps its last.
    shapes: Vec<Rc<Shape>>,
    initial: Vec<Rc<Shape>>,
    /// The nodes that are not clients.
    pub(super) servers: Vec<usize>,
    /// The number of steps so far that changed a shape.
    pub(super) reshaped: u64,
    /// The number and the budget of the campaign.
    number: u64,
    steps: u64,
    ranks: Vec<u64>,
}

impl<'c, 'p> Cursor<'c, 'p> {
    pub(super) fn new(walker: &'c mut Walker<'p>, guidance: &'c Guidance, number: u64, steps: u64) -> Self {
        let (in_flight, shapes, initial, ranks) = Default::default();
        let nodes = &walker.plan.nodes;
        let servers = (0..nodes.len()).filter(|node| nodes[*node].local.node.as_worker().is_none()).collect();
        Self {
            walker,
            guidance,
            archive: Archive::new(),
            in_flight,
            shapes,
            initial,
            servers,
            reshaped: 0,
            number,
            steps,
            ranks,
        }
    }

    /// Starts a walk at a state whose messages are all in flight.
    pub(super) fn enter(&mut self, world: &World) -> Result<(), End> {
        self.walker.jump(world, &[]);
        self.in_flight.clear();
        self.launch(&world.messages);
        self.shapes = world.nodes.iter().map(|node| self.shape(node)).collect::<Result<_, _>>()?;
        self.initial.clone_from(&self.shapes);
        Ok(())
    }

    pub(super) fn save(&self) -> Saved {
        Saved::of(self.walker, &self.in_flight, &self.shapes)
    }

    pub(super) fn restore(&mut self, saved: &Saved) {
        self.walker.jump(&saved.world, &saved.path);
        self.in_flight.clone_from(&saved.in_flight);
        self.shapes.clone_from(&saved.shapes);
    }

    pub(super) fn is_up(&self, node: usize) -> bool {
        self.walker.world.nodes[node].subject.local.up
    }

    pub(super) fn is_client(&self, node: usize) -> bool {
        self.walker.world.nodes[node].subject.local.node.as_worker().is_some()
    }

    /// Compares the number of servers that have left their initial shape with a bare majority.
    fn scope(&self) -> Ordering {
        let involved = self.servers.iter().filter(|server| self.shapes[**server] != self.initial[**server]);
        involved.count().cmp(&(self.servers.len() / 2 + 1))
    }

    /// Returns whether a node has to keep its shape for the state to stay [small](Level::Small).
    pub(super) fn is_bystander(&self, node: usize) -> bool {
        !self.is_client(node) && self.shapes[node] == self.initial[node] && self.scope().is_ge()
    }

    /// Runs a handler without taking its step. A panic is a finding, so the step must be within the limits.
    pub(super) fn preview(&mut self, node: usize, cause: &Cause) -> Result<Impact, Stop> {
        self.within_limits()?;
        Ok(match self.walker.counted_effects(node, cause)?.local {
            None => Impact::None,
            Some(after) if self.shape(&after)? == self.shapes[node] => Impact::Hidden,
            Some(_) => Impact::Reshapes,
        })
    }

    /// Returns whether the result of the campaign no longer matters.
    pub(super) fn is_canceled(&self) -> bool {
        self.walker.is_over(self.number)
    }

    pub(super) fn is_spent(&self) -> bool {
        self.walker.walked.states >= self.steps || self.is_canceled()
    }

    /// Ends the walk if it may not take another step.
    pub(super) fn within_limits(&self) -> Result<(), Stop> {
        if self.walker.is_too_large() {
            return Err(End::spent(Budget::Memory).into());
        }
        if self.is_spent() || self.walker.depth() >= self.walker.plan.deepest() {
            Err(Stop::Walk)
        } else {
            Ok(())
        }
    }

    /// Runs the handler of an event and checks the next state. With `interrupt`, the node may crash inside the handler.
    pub(super) fn perform(&mut self, node: usize, cause: Cause, interrupt: bool) -> Result<Outcome, Stop> {
        let effects = self.walker.counted_effects(node, &cause)?;
        let messages = self.walker.world.messages.len();
        if interrupt && let Some(changed) = self.walker.interrupt(node, &cause, &effects)? {
            self.launch_from(messages);
            self.arrive(changed)?;
        } else {
            let changed = self.walker.apply(node, cause, effects.clone())?;
            self.launch(effects.sent());
            if let Some(changed) = changed {
                self.arrive(changed)?;
            }
        }
        Ok(effects)
    }

    /// Delivers a message if it can arrive.
    pub(super) fn deliver(&mut self, sent: &Rc<Sent>) -> Result<Option<Outcome>, Stop> {
        if !self.walker.plan.rules.lets_through(sent.from, sent.receiver) || !self.is_up(sent.receiver) {
            return Ok(None);
        }
        self.within_limits()?;
        self.in_flight.retain(|other| !Rc::ptr_eq(other, sent));
        self.perform(sent.receiver, Cause::Message(Rc::clone(sent)), false).map(Some)
    }

    /// Delivers what a step sent to clients. A wrong response only shows there, and only if it comes first.
    pub(super) fn respond(&mut self, effects: &Outcome) -> Result<(), Stop> {
        for sent in effects.sent() {
            if !self.servers.contains(&sent.receiver) {
                self.deliver(sent)?;
            }
        }
        Ok(())
    }

    /// Takes a step of a uniform walk.
    pub(super) fn wander(&mut self) -> Result<(), Stop> {
        self.within_limits()?;
        let messages = self.walker.world.messages.len();
        let changed = self.walker.step()?.ok_or(Stop::Walk)?;
        self.launch_from(messages);
        self.arrive(changed)
    }

    fn launch_from(&mut self, first: usize) {
        // A network that shrinks does not show which messages are new, so all count as in flight.
        let first = if self.walker.plan.rules.links.consume() { 0 } else { first };
        let new = self.walker.world.messages[first..].to_vec();
        self.launch(&new);
    }

    fn launch(&mut self, messages: &[Rc<Sent>]) {
        for sent in
            messages.iter().filter(|sent| self.walker.plan.rules.lets_through(sent.from, sent.receiver))
        {
            if !self.in_flight.iter().any(|other| Rc::ptr_eq(other, sent)) {
                self.in_flight.push(Rc::clone(sent));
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
            let flies = |sent: &&Rc<Sent>| match rules.links {
                Links::ReliableFifo => rules.lets_through(sent.from, sent.receiver),
                _ => self.in_flight.iter().any(|other| Rc::ptr_eq(other, sent)),
            };
            self.in_flight = self.walker.world.messages.iter().filter(flies).cloned().collect();
        }
    }

    fn arrive(&mut self, changed: Changed) -> Result<(), Stop> {
        let goes_on = self.walker.arrive(changed);
        let walked = &mut self.walker.walked;
        // A healing run is finished even if the budget ends during it.
        walked.states = walked.states.min(self.steps);
        walked.digest = mix(walked.digest, self.walker.hash);
        if !goes_on? {
            return Err(Stop::Walk);
        }
        if changed.local && self.is_up(changed.node) && self.within_limits().is_ok() {
            let shape = self.shape(&self.walker.world.nodes[changed.node])?;
            if shape != self.shapes[changed.node] {
                let before = std::mem::replace(&mut self.shapes[changed.node], shape);
                self.reshaped += 1;
                self.record(changed.node, &before);
            }
        }
        Ok(())
    }

    fn shape(&self, known: &Known) -> Result<Rc<Shape>, End> {
        if let Some(shape) = known.shape.get() {
            return Ok(Rc::clone(shape));
        }
        let shape =
            self.ask("the abstraction of a node", |_| self.guidance.shape(&*known.subject.local.node))?;
        Ok(Rc::clone(known.shape.get_or_init(|| Rc::new(shape))))
    }

    /// Evaluates a function of the lab like a predicate, since it calls the code under test.
    pub(super) fn ask<R>(&self, name: &str, question: impl FnOnce(&View<'_>) -> R) -> Result<R, End> {
        let (walker, scene) = (&*self.walker, Scene::now(&self.walker.world));
        guarded(
            walker.plan.settings.supervision,
            name,
            || walker.hash,
            || {},
            || question(&View::new(&scene)),
        )
        .map_err(|(name, panic)| walker.panicked(name, panic))
    }

    /// Offers the current state to the archive, after a step that changed the shape of `node`.
    fn record(&mut self, node: usize, before: &Shape) {
        let is_small = self.scope().is_le();
        let Self { walker, archive, in_flight, shapes, ranks, .. } = self;
        let path = &walker.path;
        let size = shapes.iter().map(|shape| shape.counters().len()).max().unwrap_or(0);
        let mut saved = None;
        // States that have used up their faults must not displace those that can still crash.
        let faults_left = walker.world.has_faults_left(&walker.plan.rules);
        // Shapes hide what a node has lost in a crash, and its next step may repair that.
        let is_fresh = |node| matches!(path.iter().rfind(|(at, _)| *at == node), Some((_, Cause::Restart)));
        let has_fresh = !walker.plan.settings.faults.is_off() && (0..shapes.len()).any(is_fresh);
        let faults = u64::from(faults_left) + 2 * u64::from(has_fresh);
        let mut visit = |level, feature| {
            archive.visit(level, mix(feature, faults), Extent { depth: path.len(), size }, || {
                let saved = saved.get_or_insert_with(|| Rc::new(Saved::of(walker, in_flight, shapes)));
                (Rc::clone(saved), walker.world.bytes_of_copy() + size_of_val(&path[..]))
            });
        };
        let after = &*shapes[node];
        let cause = match path.last() {
            Some((_, Cause::Message(sent))) => sent.kind_hash,
            _ => 0,
        };
        visit(Level::Step, mix(cause ^ after.facts(), feature([before, after].into_iter(), ranks)));
        for other in (0..shapes.len()).filter(|other| *other != node) {
            visit(Level::Pair, feature([after, &shapes[other]].into_iter(), ranks));
        }
        let whole = feature(shapes.iter().map(Rc::as_ref), ranks);
        visit(Level::Whole, whole);
        if is_small {
            visit(Level::Small, whole);
        }
        walker.walked.survey.reach(whole, walker.walked.states);
    }
}
