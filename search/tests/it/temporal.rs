//! Compares the liveness checks under loss with a slow enumerator, on random small systems.
//!
//! The enumerator follows `docs/liveness.md` on plain data, and shares no code with the engine. It decides fairness by Emerson and Lei's
//! fixed point, where the engine uses strongly connected components.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use framework::testing::{Links, Predicate, System};
use framework::{Address, Context, Durable, Node};
use search::{Conclusion, Liveness, Query, Settings, Verdict};
use serde::{Deserialize, Serialize};

use crate::brute_force::Dice;
use crate::sample::{seeds, share};

const NODES: usize = 2;
const MODES: usize = 3;

/// The inputs of a node are two messages, then these.
const TICK: usize = 2;
const RECOVER: usize = 3;

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Effect {
    Send(usize, usize),
    Persist(usize),
}

/// The next mode, and the effects in order.
type Rule = (usize, Vec<Effect>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Machine {
    mode: usize,
    ticks: bool,
    init: Vec<Effect>,
    /// By mode and input, the rules among which it chooses.
    rules: Vec<Vec<Vec<Rule>>>,
}

fn address(node: usize) -> Address {
    Address::server(node as u16 + 1)
}

impl Machine {
    fn random(dice: &mut Dice) -> Self {
        let mut below = |count: usize| usize::from(dice.below(count as u8));
        let init = (0..below(3)).map(|_| Effect::Send(below(NODES), below(2))).collect();
        let ticks = below(3) == 0;
        let mut rules = vec![vec![Vec::new(); 4]; MODES];
        for (mode, options) in
            rules.iter_mut().enumerate().flat_map(|(mode, all)| all.iter_mut().map(move |it| (mode, it)))
        {
            for _ in 0..1 + usize::from(below(6) == 0) {
                let count = below(5).saturating_sub(1);
                let effects = (0..count).map(|_| {
                    if below(4) == 0 {
                        Effect::Persist(below(MODES))
                    } else {
                        Effect::Send(below(NODES), below(2))
                    }
                });
                let effects = effects.collect();
                options.push((
                    if below(4) == 0 { below(MODES) } else { (mode + below(2)).min(MODES - 1) },
                    effects,
                ));
            }
        }
        Self { mode: 0, ticks, init, rules }
    }

    fn handle(&mut self, input: usize, ctx: &mut Context<usize, ()>) {
        let options = &self.rules[self.mode][input];
        let (mode, effects) = options[if options.len() > 1 { ctx.choose([0, 1]) } else { 0 }].clone();
        self.mode = mode;
        self.perform(&effects, input >= TICK, ctx);
    }

    fn perform(&self, effects: &[Effect], sets_timer: bool, ctx: &mut Context<usize, ()>) {
        for effect in effects {
            match *effect {
                Effect::Send(to, message) => ctx.send(address(to), message),
                Effect::Persist(mode) => ctx.persist(mode),
            }
        }
        if self.ticks && sets_timer {
            ctx.set_timer((), Duration::from_millis(1));
        }
    }
}

impl Node for Machine {
    type Message = usize;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<usize, ()>) {
        self.perform(&self.init, true, ctx);
    }
    fn recover(&mut self, saved: Option<Durable>, ctx: &mut Context<usize, ()>) {
        self.mode = saved.map_or(0, |saved| saved.to().unwrap());
        self.handle(RECOVER, ctx);
    }
    fn on_message(&mut self, _: Address, message: usize, ctx: &mut Context<usize, ()>) {
        self.handle(message, ctx);
    }
    fn on_timer(&mut self, (): (), ctx: &mut Context<usize, ()>) {
        self.handle(TICK, ctx);
    }
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    /// `None` while the node is down.
    modes: [Option<usize>; NODES],
    saved: [Option<usize>; NODES],
    /// By sender and receiver.
    links: [[Vec<usize>; NODES]; NODES],
    crashes: u16,
    restarts: u16,
    losses: u16,
}

/// The node, the sender and the input of an event that must happen; `None` for a crash or a loss.
type Label = Option<(usize, usize, usize)>;

struct Case {
    machines: Vec<Machine>,
    links: Links,
    crashes: u16,
    restarts: u16,
    losses: u16,
    /// A node and a mode that it is assumed never to have.
    excluded: Option<(usize, usize)>,
}

impl Case {
    /// Adds the ends of a handler: the whole of it, and a crash before each effect.
    fn run(
        &self,
        mut world: World,
        node: usize,
        (mode, effects): &Rule,
        label: Label,
        steps: &mut Vec<(Label, World)>,
    ) {
        let mut has_acted = false;
        for effect in effects {
            let is_new = !matches!(effect, Effect::Persist(mode) if world.saved[node] == Some(*mode));
            if matches!(effect, Effect::Send(..)) || (is_new && has_acted) {
                steps.extend(self.crash(&world, node));
            }
            has_acted |= is_new;
            match *effect {
                Effect::Persist(mode) => world.saved[node] = Some(mode),
                Effect::Send(to, message) => {
                    let link = &mut world.links[node][to];
                    link.push(message);
                    if self.links != Links::Fifo {
                        link.sort_unstable();
                    }
                    if self.links == Links::Duplicating {
                        link.dedup();
                    }
                }
            }
        }
        world.modes[node] = Some(*mode);
        steps.push((label, world));
    }

    fn crash(&self, world: &World, node: usize) -> Option<(Label, World)> {
        let mut after = World { crashes: world.crashes + 1, ..world.clone() };
        after.modes[node] = None;
        (after.crashes <= self.crashes).then_some((None, after))
    }

    fn steps(&self, world: &World) -> Vec<(Label, World)> {
        let mut steps = Vec::new();
        for (node, machine) in self.machines.iter().enumerate() {
            let mut inputs = Vec::new();
            for from in 0..NODES {
                let link = &world.links[from][node];
                for (place, &message) in link.iter().enumerate() {
                    let mut without = world.clone();
                    without.links[from][node].remove(place);
                    steps.extend(
                        (world.losses < self.losses)
                            .then(|| (None, World { losses: world.losses + 1, ..without.clone() })),
                    );
                    let overtakes = self.links == Links::Fifo && place > 0;
                    without.links[from][node].drain(..if overtakes { place } else { 0 });
                    if !link[..place].contains(&message) {
                        let after = if self.links == Links::Duplicating { world.clone() } else { without };
                        inputs.push((after, message, (!overtakes).then_some((node, from, message))));
                    }
                }
            }
            inputs.extend(machine.ticks.then(|| (world.clone(), TICK, Some((node, node, TICK)))));
            if world.modes[node].is_some() {
                steps.extend(self.crash(world, node));
            } else {
                let restarted = World { restarts: world.restarts + 1, ..world.clone() };
                inputs = Vec::from_iter((world.restarts < self.restarts).then_some((
                    restarted,
                    RECOVER,
                    Some((node, node, RECOVER)),
                )));
            }
            let mode = world.modes[node].or(world.saved[node]).unwrap_or(0);
            for (world, input, label) in inputs {
                machine.rules[mode][input]
                    .iter()
                    .for_each(|rule| self.run(world.clone(), node, rule, label, &mut steps));
            }
        }
        steps
    }

    /// Returns the graph, unless it is too large.
    fn graph(&self) -> Option<Graph> {
        let mut worlds = vec![World::default()];
        for (node, machine) in self.machines.iter().enumerate() {
            let mut started = Vec::new();
            worlds
                .into_iter()
                .for_each(|world| self.run(world, node, &(0, machine.init.clone()), None, &mut started));
            worlds = Vec::from_iter(started.into_iter().map(|(_, world)| world).collect::<BTreeSet<_>>());
        }
        let mut numbers: BTreeMap<World, usize> = worlds.iter().cloned().zip(0..).collect();
        let (roots, mut steps) = (worlds.len(), Vec::new());
        while let Some(world) = worlds.get(steps.len()).cloned() {
            let counts = self.excluded.is_none_or(|(node, mode)| world.modes[node] != Some(mode));
            let number = |(label, world): (Label, World)| {
                let number = numbers.entry(world.clone()).or_insert_with(|| {
                    worlds.push(world);
                    worlds.len() - 1
                });
                (label, *number)
            };
            steps.push(counts.then(|| self.steps(&world).into_iter().map(number).collect()));
            if worlds.len() > 400 {
                return None;
            }
        }
        Some(Graph { worlds, roots, steps })
    }
}

struct Graph {
    worlds: Vec<World>,
    roots: usize,
    /// `None` for an excluded state.
    steps: Vec<Option<Vec<(Label, usize)>>>,
}

type Set = BTreeSet<usize>;

impl Graph {
    fn those(&self, holds: impl Fn(&World) -> bool) -> Set {
        (0..self.worlds.len())
            .filter(|state| self.steps[*state].is_some() && holds(&self.worlds[*state]))
            .collect()
    }

    fn of(&self, state: usize) -> impl Iterator<Item = &(Label, usize)> {
        self.steps[state].iter().flatten()
    }

    /// Returns the states of `within` that reach `target` there.
    fn reaching(&self, within: &Set, mut target: Set, with_faults: bool) -> Set {
        loop {
            let leads = |state: &&usize| {
                self.of(**state).any(|(label, to)| (with_faults || label.is_some()) && target.contains(to))
            };
            let more: Vec<usize> = within.difference(&target).filter(leads).copied().collect();
            if more.is_empty() {
                return target;
            }
            target.extend(more);
        }
    }

    /// Returns the states from which a fair run stays `within`, and visits `again` forever.
    fn fair(&self, mut within: Set, again: &Set) -> Set {
        let labels: BTreeSet<Label> =
            self.steps.iter().flatten().flatten().map(|step| step.0).filter(Option::is_some).collect();
        loop {
            let before = within.len();
            for label in &labels {
                let has_turn = |state: &usize| {
                    let own: Vec<usize> =
                        self.of(*state).filter(|step| step.0 == *label).map(|step| step.1).collect();
                    own.is_empty() || own.iter().any(|to| within.contains(to))
                };
                within = self.reaching(&within, within.iter().copied().filter(has_turn).collect(), false);
            }
            within = self.reaching(&within, &within & again, false);
            if within.len() == before {
                return within;
            }
        }
    }
}

fn has_mode((node, mode): (usize, usize)) -> Predicate {
    Predicate::holds(format!("{node} has {mode}"), move |view| {
        view.node::<Machine>(address(node)).is_some_and(|it| it.mode == mode)
    })
}

#[test]
fn liveness_under_loss_agrees_with_the_enumerator() {
    let mut seen = [[0; 2]; 5];
    for seed in seeds(1200) {
        let dice = &mut Dice::new(seed);
        let machines: Vec<Machine> = (0..NODES).map(|_| Machine::random(dice)).collect();
        let mut below = |count: usize| usize::from(dice.below(count as u8));
        let (crashes, losses) = (below(5).saturating_sub(2) as u16, below(3) as u16);
        let (restarts, links) =
            (crashes.saturating_sub((below(4) == 0).into()), Links::ALL[below(4).saturating_sub(1)]);
        let (trigger, goal) = ((below(NODES), below(MODES)), (below(NODES), 2));
        let excluded = (below(5) == 0).then(|| (below(NODES), 1));
        let case = Case { machines, links, crashes, restarts, losses, excluded };
        let Some(graph) = case.graph() else { continue };

        let has = |(node, mode): (usize, usize)| graph.those(|world| world.modes[node] == Some(mode));
        let (all, goals) = (graph.those(|_| true), has(goal));
        let waiting = &all - &goals;
        let unanswered = graph.reaching(&waiting, graph.fair(waiting.clone(), &waiting), true);
        let rests = |state: &usize| graph.of(*state).all(|(label, to)| label.is_none() || to == state);
        let questions = [
            (None, waiting.iter().any(rests)),
            (Some(Liveness::CanFinish(has_mode(goal))), graph.reaching(&all, goals.clone(), true) != all),
            (
                Some(Liveness::Eventually(has_mode(goal))),
                unanswered.first().is_some_and(|state| *state < graph.roots),
            ),
            (
                Some(Liveness::LeadsTo(has_mode(trigger), has_mode(goal))),
                !unanswered.is_disjoint(&has(trigger)),
            ),
            (Some(Liveness::EventuallyAlways(has_mode(goal))), !graph.fair(all.clone(), &waiting).is_empty()),
        ];

        let mut system = System::new();
        system.set_links(links);
        case.machines
            .iter()
            .enumerate()
            .for_each(|(node, it)| system.add(address(node), it.clone()).unwrap());
        for (number, (property, fails)) in questions.into_iter().enumerate() {
            let mut query = Query::new(Settings::default().threads(1).crashes(crashes).restarts(restarts));
            query.settings.stuck = property.is_none().then(|| vec![has_mode(goal)]);
            query.liveness.extend(property);
            query.assumptions.extend(excluded.map(|excluded| has_mode(excluded).not()));
            query.losses = Some(losses);
            let report = query.run(&system).unwrap();
            let failure = if number == 1 { Conclusion::Trapped } else { Conclusion::Failed };
            assert_eq!(
                report.conclusion,
                if fails { failure } else { Conclusion::Passed },
                "seed {seed}, question {number}: {report}"
            );
            seen[number][usize::from(fails)] += 1;
            match &report.results.trace {
                Some(trace) => {
                    assert!(
                        matches!(report.results.verdict, Verdict::Stuck { .. } | Verdict::Livelock { .. }),
                        "{report}"
                    );
                    search::replay(trace, &query.settings.delivery).unwrap();
                }
                None => {
                    let count = format!("there are {} state", graph.worlds.len());
                    assert!(
                        report.notes.iter().any(|note| note.contains(&count)),
                        "seed {seed}: {count}: {report}"
                    );
                }
            }
        }
    }
    assert!(seen.as_flattened().iter().all(|count| *count > share(16)), "{seen:?}");
}
