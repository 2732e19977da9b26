//! The answers of the predicates at the state of a walk. Only those that may have changed are asked again.

use framework::Address;
use framework::testing::{Parts, Predicate, ReadSet, View, guard};

use super::plan::Plan;
use super::world::{Scene, World};
use crate::settings::Settings;
use crate::strategy::properties::{Answer, Finding, Role, guarded};

/// Two nodes with the invariants about both.
struct Pair {
    nodes: (usize, usize),
    invariants: Vec<usize>,
}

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
pub(crate) struct Answers {
    /// For each predicate (invariants, goals, prunes) the parts of the state that its last evaluation read; `None` if it
    /// has to be asked.
    read: Vec<Option<ReadSet>>,
    /// For each goal and prune that is a property of every node, the known answers by node.
    of_nodes: Vec<Vec<Option<bool>>>,
    /// For each invariant about whole states all that it read in the walks so far.
    ever_read: Vec<ReadSet>,
}

impl Answers {
    pub(crate) fn new(settings: &Settings, nodes: usize) -> Self {
        let others = settings.goals.len() + settings.prunes.len();
        Self {
            read: vec![None; settings.invariants.len() + others],
            of_nodes: vec![vec![None; nodes]; others],
            ever_read: vec![ReadSet::default(); settings.invariants.len()],
        }
    }

    /// Continues at another state.
    pub(crate) fn forget(&mut self) {
        self.read.fill(None);
        self.of_nodes.iter_mut().for_each(|known| known.fill(None));
    }

    /// Forgets the answers that a step at `node` may have changed.
    pub(crate) fn changed(&mut self, node: usize) {
        for read in &mut self.read {
            read.take_if(|read| read.depends_on(node));
        }
        self.of_nodes.iter_mut().for_each(|known| known[node] = None);
    }

    /// Returns what each invariant about whole states has read.
    pub(crate) fn take_read(&mut self) -> Vec<ReadSet> {
        std::mem::take(&mut self.ever_read)
    }

    /// Returns the first invariant that fails or panics, if there is one.
    pub(crate) fn violation(&mut self, plan: &Plan, world: &World<'_>) -> Option<Finding> {
        // With notes for each predicate, they are asked one by one first. That does not record what they read.
        if plan.settings.supervision.thorough
            && let Some(finding) = first_violated(&plan.settings, world)
        {
            return Some(finding);
        }
        (guard::catch(|| self.invariants_hold(plan, world)) != Ok(true)).then(|| {
            first_violated(&plan.settings, world).unwrap_or_else(|| {
                let text = "it failed a moment ago and holds now, on the same state".to_owned();
                Finding::Panics("an invariant".to_owned(), text)
            })
        })
    }

    /// Returns the first goal or prune that holds or panics, if there is one.
    pub(crate) fn goal_or_prune(&mut self, plan: &Plan, world: &World<'_>, role: Role) -> Option<Finding> {
        let Settings { goals, prunes, .. } = &*plan.settings;
        let prunes = prunes.iter().filter(|_| role == Role::Reached);
        goals.iter().chain(prunes).enumerate().find_map(|(number, predicate)| {
            match self.holds(&plan.settings, number, predicate, world) {
                Err((predicate, panic)) => Some(Finding::Panics(predicate, panic)),
                Ok(true) if number < goals.len() => Some(Finding::Matches(number)),
                Ok(true) => Some(Finding::Pruned(number - goals.len())),
                Ok(false) => None,
            }
        })
    }

    fn invariants_hold(&mut self, plan: &Plan, world: &World<'_>) -> bool {
        let (Plan { settings, questions, rules, .. }, scene) = (plan, Scene::now(world));
        let view = View::new(&scene);
        let is_open = |node: usize| !world.facts(node).checked;
        let holds = |number: &usize, (i, j): (usize, usize)| {
            let outcome = match settings.invariants[*number].parts() {
                Parts::EachNode(check) => check(&view, rules.addresses[i]),
                Parts::EachPair(check) => check(&view, rules.addresses[i], rules.addresses[j]),
                Parts::Whole => None,
            };
            outcome.is_none_or(|outcome| outcome.is_ok())
        };
        let mut nodes = questions.of_node.iter().enumerate().filter(|(i, _)| is_open(*i));
        let mut pairs = questions.pairs.iter().filter(|pair| is_open(pair.nodes.0) || is_open(pair.nodes.1));
        nodes.all(|(i, invariants)| invariants.iter().all(|number| holds(number, (i, i))))
            && pairs.all(|pair| pair.invariants.iter().all(|number| holds(number, pair.nodes)))
            && questions.whole.iter().all(|number| {
                self.read[*number].is_some() || {
                    let view = View::new(&scene);
                    let holds = settings.invariants[*number].check(&view).is_ok();
                    self.read[*number] = Some(view.read_set());
                    self.ever_read[*number] = self.ever_read[*number].union(view.read_set());
                    holds
                }
            })
    }

    /// Returns whether the goal or prune with this number holds. Of answers about whole states, only no is remembered.
    fn holds(
        &mut self,
        settings: &Settings,
        number: usize,
        predicate: &Predicate,
        world: &World<'_>,
    ) -> Answer {
        let scene = Scene::now(world);
        let Parts::EachNode(check) = predicate.parts() else {
            let read = &mut self.read[settings.invariants.len() + number];
            if read.is_some() {
                return Ok(false);
            }
            let view = View::new(&scene);
            let holds = ask(settings, predicate.name(), world, || predicate.check(&view).is_ok())?;
            *read = (!holds).then(|| view.read_set());
            return Ok(holds);
        };
        for (address, known) in world.rules.addresses.iter().zip(&mut self.of_nodes[number]) {
            let holds = match known {
                Some(holds) => *holds,
                None => ask(settings, predicate.name(), world, || {
                    check(&View::new(&scene), *address).is_none_or(|outcome| outcome.is_ok())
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
fn first_violated(settings: &Settings, world: &World<'_>) -> Option<Finding> {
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

/// Evaluates a predicate at the present state and catches panics.
fn ask(settings: &Settings, predicate: &str, world: &World<'_>, check: impl FnOnce() -> bool) -> Answer {
    guarded(settings.supervision, predicate, || world.hash(), || {}, check)
}
