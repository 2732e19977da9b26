//! The answers of the predicates at the state of a probe. After an event, only those that may have changed are asked.

use framework::Address;
use framework::testing::{Parts, Predicate, ReadSet, View};

use super::random::mix;
use super::tables::Known;
use super::world::{Scene, World};
use crate::settings::Settings;
use crate::strategy::properties::{Answer, Finding, Role};
use framework::testing::guard;

/// The part of a state that an event changed, besides the network.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Changed {
    /// The node at which it happened.
    pub(crate) node: usize,
    /// Whether that node is another one now.
    pub(crate) local: bool,
}

impl Changed {
    /// Returns whether a predicate that read `read` may have another answer now.
    fn affects(self, read: ReadSet) -> bool {
        read.network() || (self.local && read.depends_on(self.node))
    }
}

/// Two nodes with the invariants about both.
struct Pair {
    nodes: (usize, usize),
    invariants: Vec<usize>,
}

/// The greatest number of pairs of nodes that are remembered.
const PAIRS_MAX: usize = 1 << 14;

/// The predicates of a search, arranged by the nodes that they are about.
pub(crate) struct Questions {
    /// For each node the invariants about it alone.
    of_node: Vec<Vec<usize>>,
    pairs: Vec<Pair>,
    /// The invariants about whole states.
    whole: Vec<usize>,
}

impl Questions {
    /// Arranges the invariants. Whether one is about a node depends only on the type of the node and on whether it is up.
    pub(crate) fn new(settings: &Settings, start: &View<'_>) -> Self {
        let addresses: Vec<Address> = start.addresses().collect();
        let all_up = addresses.iter().all(|address| start.is_up(*address));
        // One that panics is asked again when the start is checked.
        let applies = |part: &dyn Fn() -> bool| !all_up || guard::catch(part).unwrap_or(true);
        let numbered = || settings.invariants.iter().enumerate();
        let about = |i: usize| -> Vec<usize> {
            let of_node = numbered().filter(|(_, invariant)| match invariant.parts() {
                Parts::EachNode(check) => applies(&|| check(start, addresses[i]).is_some()),
                _ => false,
            });
            of_node.map(|(number, _)| number).collect()
        };
        let pair = |(i, j): (usize, usize)| {
            let of_pair = numbered().filter(|(_, invariant)| match invariant.parts() {
                Parts::EachPair(check) => applies(&|| check(start, addresses[i], addresses[j]).is_some()),
                _ => false,
            });
            Pair { nodes: (i, j), invariants: of_pair.map(|(number, _)| number).collect() }
        };
        let count = addresses.len();
        let pairs = (0..count).flat_map(|i| (i + 1..count).map(move |j| (i, j))).map(pair);
        Self {
            of_node: (0..count).map(about).collect(),
            pairs: pairs.filter(|pair| !pair.invariants.is_empty()).collect(),
            whole: numbered().filter(|(_, i)| matches!(i.parts(), Parts::Whole)).map(|(i, _)| i).collect(),
        }
    }
}

/// The answers at the present state.
#[derive(Clone)]
pub(crate) struct Answers {
    /// For each predicate (invariants, goals, prunes) the parts of the state that its last evaluation read; `None` if it
    /// has to be asked.
    read: Vec<Option<ReadSet>>,
    /// For each of them that is a property of every node, the known answers by node.
    of_nodes: Vec<Vec<Option<bool>>>,
    /// For each invariant about whole states all that it read in the probes so far.
    ever_read: Vec<ReadSet>,
    /// Pairs of nodes, by their [numbers](Known::id), for which all invariants about two nodes hold: a direct-mapped cache.
    pairs: Vec<(u64, u64)>,
}

impl Answers {
    pub(crate) fn new(settings: &Settings, nodes: usize) -> Self {
        let count = settings.invariants.len() + settings.goals.len() + settings.prunes.len();
        Self {
            read: vec![None; count],
            of_nodes: vec![vec![None; nodes]; count],
            ever_read: vec![ReadSet::default(); settings.invariants.len()],
            pairs: vec![(0, 0); PAIRS_MAX],
        }
    }

    /// Continues with the answers at the state from which a probe starts.
    pub(crate) fn begin(&mut self, start: &Self) {
        self.read.clone_from(&start.read);
        self.of_nodes.clone_from(&start.of_nodes);
    }

    /// Continues at another state that has no finding.
    pub(crate) fn forget(&mut self) {
        self.read.fill(None);
        self.of_nodes.iter_mut().for_each(|known| known.fill(None));
    }

    /// Returns what each invariant about whole states has read, and begins again.
    pub(crate) fn take_read(&mut self) -> Vec<ReadSet> {
        let nothing = vec![ReadSet::default(); self.ever_read.len()];
        std::mem::replace(&mut self.ever_read, nothing)
    }

    /// Returns the finding at the present state, if there is one. At the state before `changed` there was none.
    pub(crate) fn check(
        &mut self,
        settings: &Settings,
        questions: &Questions,
        world: &World,
        changed: Option<Changed>,
        role: Role,
    ) -> Option<Finding> {
        let scene = Scene::now(world);
        // With notes for each predicate, they are asked one by one.
        let thorough = settings.supervision.thorough;
        let hold = || self.invariants_hold(settings, questions, &scene, changed);
        if thorough || guard::catch(hold) != Ok(true) {
            let found = first_violated(settings, world);
            if found.is_some() || !thorough {
                return Some(found.unwrap_or_else(|| {
                    let text = "it failed a moment ago and holds now, on the same state".to_owned();
                    Finding::Panics("an invariant".to_owned(), text)
                }));
            }
        }
        let invariants = settings.invariants.len();
        for (number, goal) in settings.goals.iter().enumerate() {
            match self.holds(settings, invariants + number, goal, world, changed) {
                Err((predicate, panic)) => return Some(Finding::Panics(predicate, panic)),
                Ok(true) => return Some(Finding::Matches(number)),
                Ok(false) => {}
            }
        }
        let before = invariants + settings.goals.len();
        for (number, prune) in settings.prunes.iter().enumerate().filter(|_| role == Role::Reached) {
            match self.holds(settings, before + number, prune, world, changed) {
                Err((predicate, panic)) => return Some(Finding::Panics(predicate, panic)),
                Ok(true) => return Some(Finding::Pruned(number)),
                Ok(false) => {}
            }
        }
        None
    }

    fn invariants_hold(
        &mut self,
        settings: &Settings,
        questions: &Questions,
        scene: &Scene<'_>,
        changed: Option<Changed>,
    ) -> bool {
        let nodes = &scene.world.nodes;
        let affected = |i: usize| changed.is_none_or(|changed| changed.local && changed.node == i);
        for (i, node) in nodes.iter().enumerate().filter(|(i, _)| affected(*i)) {
            if !node.holds.get() {
                let view = View::new(scene);
                let fails = |number: &usize| match settings.invariants[*number].parts() {
                    Parts::EachNode(check) => {
                        check(&view, node.subject.address).is_some_and(|outcome| !outcome.is_ok())
                    }
                    _ => false,
                };
                if questions.of_node[i].iter().any(fails) {
                    return false;
                }
                node.holds.set(true);
            }
        }
        for Pair { nodes: (i, j), invariants } in
            questions.pairs.iter().filter(|pair| affected(pair.nodes.0) || affected(pair.nodes.1))
        {
            let (a, b): (&Known, &Known) = (&nodes[*i], &nodes[*j]);
            let cached = &mut self.pairs[mix(a.id, b.id) as usize % PAIRS_MAX];
            if *cached == (a.id, b.id) {
                continue;
            }
            let view = View::new(scene);
            let fails = |number: &usize| match settings.invariants[*number].parts() {
                Parts::EachPair(check) => {
                    check(&view, a.subject.address, b.subject.address).is_some_and(|outcome| !outcome.is_ok())
                }
                _ => false,
            };
            if invariants.iter().any(fails) {
                return false;
            }
            *cached = (a.id, b.id);
        }
        for number in &questions.whole {
            if !self.is_open(*number, changed) {
                continue;
            }
            let view = View::new(scene);
            let holds = settings.invariants[*number].check(&view).is_ok();
            self.read[*number] = Some(view.read_set());
            self.ever_read[*number] = self.ever_read[*number].union(view.read_set());
            if !holds {
                return false;
            }
        }
        true
    }

    /// Returns whether a predicate may have another answer than before.
    fn is_open(&self, number: usize, changed: Option<Changed>) -> bool {
        match (changed, self.read[number]) {
            (Some(changed), Some(read)) => changed.affects(read),
            _ => true,
        }
    }

    /// Returns whether a goal or a prune holds. It did not at the state before.
    fn holds(
        &mut self,
        settings: &Settings,
        number: usize,
        predicate: &Predicate,
        world: &World,
        changed: Option<Changed>,
    ) -> Answer {
        let scene = Scene::now(world);
        let Parts::EachNode(check) = predicate.parts() else {
            if !self.is_open(number, changed) {
                return Ok(false);
            }
            let view = View::new(&scene);
            let holds = ask(settings, predicate.name(), world, || predicate.check(&view).is_ok())?;
            self.read[number] = Some(view.read_set());
            return Ok(holds);
        };
        let known = &mut self.of_nodes[number];
        match changed {
            Some(Changed { node, local: true, .. }) => known[node] = None,
            Some(_) => {}
            None => known.fill(None),
        }
        for (node, known) in world.nodes.iter().zip(known) {
            let holds = match known {
                Some(holds) => *holds,
                None => ask(settings, predicate.name(), world, || {
                    check(&View::new(&scene), node.subject.address).is_none_or(|outcome| outcome.is_ok())
                })?,
            };
            *known = Some(holds);
            if !holds {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Returns the first invariant that a state violates, or one that panicked before it.
fn first_violated(settings: &Settings, world: &World) -> Option<Finding> {
    let scene = Scene::now(world);
    for (number, invariant) in settings.invariants.iter().enumerate() {
        match ask(settings, invariant.name(), world, || invariant.check(&View::new(&scene)).is_ok()) {
            Ok(true) => {}
            Ok(false) => return Some(Finding::Violates(number)),
            Err((predicate, panic)) => return Some(Finding::Panics(predicate, panic)),
        }
    }
    None
}

/// Evaluates a predicate at the present state and catches panics; see [`guarded`](crate::properties::guarded).
pub(crate) fn ask(
    settings: &Settings,
    predicate: &str,
    world: &World,
    check: impl FnOnce() -> bool,
) -> Answer {
    crate::strategy::properties::guarded(settings.supervision, predicate, || world.hash(), || {}, check)
}
