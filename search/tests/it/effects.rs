//! Compares searches with a plain enumeration, on random systems with actions, choices and cancelled timers. The enumeration shares
//! only the programs with the nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use framework::testing::{Action, Links, Local, Predicate, System, View};
use framework::{Address, Context, Durable, Node};
use search::{RandomDfs, Settings, State, Verdict};
use serde::{Deserialize, Serialize};

use crate::brute_force::Dice;
use crate::random_systems::Naming;
use crate::reduced::{reduce_in_all_ways, tuples};

/// An instruction of a handler. Timers are values with lengths.
enum Op {
    Set(u8, u8),
    Reset(u8, u8),
    Cancel(u8),
    AddOne,
    AddChosen,
    SendToChosen,
    Persist,
}

/// The keys of handlers beside 0 to 2, which are timers and actions. A timer and an action share the value 1.
const START: u8 = 3;
const MESSAGE: u8 = 4;

fn program(seed: u64, key: u8, value: u8) -> Vec<Op> {
    let mut dice = Dice::new(seed << 16 | u64::from(key) << 8 | u64::from(value));
    let len = dice.below(3) + u8::from(key != START);
    let op = |_| match dice.below(10) {
        0 | 1 => Op::Set(dice.below(2), dice.below(2)),
        2 => Op::Reset(dice.below(2), dice.below(2)),
        3 => Op::Cancel(dice.below(2)),
        4 => Op::AddOne,
        5 => Op::AddChosen,
        6 | 7 => Op::SendToChosen,
        _ => Op::Persist,
    };
    (0..len).map(op).collect()
}

fn address(node: u8) -> Address {
    Address::server((node + 1).into())
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    seed: u64,
    nodes: u8,
    value: u8,
    /// The number of handlers that it still runs.
    fuel: u8,
}

impl Node for Server {
    type Message = u8;
    type Timer = u8;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<u8, u8>) {
        self.on_timer(START, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context<u8, u8>) {
        self.value = durable.map_or(0, |durable| durable.to().unwrap());
        self.init(ctx);
    }

    fn on_message(&mut self, _: Address, message: u8, ctx: &mut Context<u8, u8>) {
        self.on_timer(MESSAGE + message, ctx);
    }

    fn on_timer(&mut self, key: u8, ctx: &mut Context<u8, u8>) {
        let Some(fuel) = self.fuel.checked_sub(1) else { return };
        self.fuel = fuel;
        for op in program(self.seed, key, self.value) {
            match op {
                Op::Set(timer, length) => ctx.set_timer(timer, Duration::from_secs(length.into())),
                Op::Reset(timer, length) => ctx.reset_timer(timer, Duration::from_secs(length.into())),
                Op::Cancel(timer) => ctx.cancel_timer(timer),
                Op::AddOne => self.value = (self.value + 1) % 3,
                Op::AddChosen => self.value = (self.value + ctx.choose([1, 0, 1])) % 3,
                Op::SendToChosen => {
                    let own = ctx.address();
                    let to = ctx.choose((0..self.nodes).map(address).filter(|other| *other != own));
                    ctx.send(to, self.value);
                }
                Op::Persist => ctx.persist(self.value),
            }
        }
    }
}

/// An action at the first `nodes` nodes, which is disabled at one of their values.
#[derive(Clone, Copy)]
struct Rule {
    nodes: u8,
    unless: u8,
    each: Option<u8>,
    total: Option<u8>,
}

struct Case {
    made: Server,
    /// The actions with the values 1 and 2.
    rules: [Rule; 2],
    crashes: u8,
    timers_on: bool,
    links: Links,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Input {
    Init,
    Restart,
    Message(u8, u8),
    Timer(u8, u8),
    Action(u8),
}

/// The part of a node that predicates see.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Shown {
    /// Its value and fuel, once it has started.
    fields: Option<(u8, u8)>,
    timers: Vec<(u8, u8)>,
    durable: Option<u8>,
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct One {
    shown: Shown,
    spent: [u8; 2],
    /// The input, the picks and the options of an open choice.
    open: Option<(Input, Vec<u8>, Vec<u8>)>,
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    nodes: Vec<One>,
    /// Senders, receivers and messages.
    sent: Vec<(u8, u8, u8)>,
    crashes: u8,
}

impl World {
    fn at(&mut self, node: u8) -> &mut One {
        &mut self.nodes[usize::from(node)]
    }

    fn crashed(&self, me: u8) -> Self {
        let mut world = Self { crashes: self.crashes + 1, ..self.clone() };
        let one = world.at(me);
        (one.shown.fields, one.shown.timers, one.open) = (None, Vec::new(), None);
        world
    }

    fn shown(&self) -> Vec<Shown> {
        self.nodes.iter().map(|one| one.shown.clone()).collect()
    }
}

fn shown(view: &View<'_>) -> Vec<Shown> {
    let one = |node| {
        let timers = view.timers(node).iter();
        Shown {
            fields: view.node::<Server>(node).map(|server| (server.value, server.fuel)),
            timers: timers.map(|t| (t.timer.to().unwrap(), t.length.at_most().as_secs() as u8)).collect(),
            durable: view.durable(node).map(|durable| durable.to().unwrap()),
        }
    };
    view.addresses().map(one).collect()
}

impl Case {
    fn draw(seed: u64) -> Self {
        let mut dice = Dice::new(!seed);
        let nodes = 2 + dice.below(2);
        let rules = [(); 2].map(|()| Rule {
            nodes: if dice.once_in(4) { 1 + dice.below(nodes) } else { nodes },
            unless: dice.below(4),
            each: dice.once_in(2).then(|| dice.below(3)),
            total: dice.once_in(4).then(|| dice.below(3)),
        });
        let made = Server { seed, nodes, value: 0, fuel: 2 + u8::from(nodes == 2 && dice.once_in(2)) };
        let links =
            if dice.once_in(2) { Links::Duplicating } else { Links::ALL[usize::from(1 + dice.below(3))] };
        Self { made, rules, links, crashes: dice.once_in(3).into(), timers_on: !dice.once_in(10) }
    }

    fn system(&self) -> System {
        let mut system = System::new();
        system.set_links(self.links);
        (0..self.made.nodes).for_each(|node| system.add(address(node), self.made.clone()).unwrap());
        for (value, rule) in (1_u8..).zip(self.rules) {
            let guard = move |server: &Server| server.fuel > 0 && server.value != rule.unless;
            let mut action = Action::new(value).at((0..rule.nodes).map(address)).when(guard);
            if let Some(each) = rule.each {
                action = action.budget_per_node(each.into());
            }
            if let Some(total) = rule.total {
                action = action.budget(total.into());
            }
            system.add_action(action).unwrap();
        }
        system
    }

    fn settings(&self) -> Settings {
        let mut settings =
            Settings::default().threads(1).crashes(self.crashes.into()).restarts(self.crashes.into());
        settings.delivery.timers(self.timers_on);
        settings
    }

    /// The worlds after each crash inside a handler, and last the one after the handler.
    fn handle(&self, mut before: World, me: u8, input: Input, picks: &[u8]) -> Vec<World> {
        let (mut world, mut worlds, mut has_sent) = (before.clone(), Vec::new(), false);
        world.at(me).open = None;
        let own = &mut world.at(me).shown;
        let saved = own.durable;
        let (mut value, fuel) = own.fields.unwrap_or((saved.unwrap_or(0), self.made.fuel));
        let key = match input {
            Input::Init | Input::Restart => START,
            Input::Message(_, message) => MESSAGE + message,
            Input::Action(action) => action,
            Input::Timer(timer, length) => {
                own.timers.remove(own.timers.iter().position(|t| *t == (timer, length)).unwrap()).0
            }
        };
        let mut unused = picks.iter();
        for op in program(self.made.seed, key, value).into_iter().filter(|_| fuel > 0) {
            let options = match op {
                Op::AddChosen => vec![0, 1],
                Op::SendToChosen => (0..self.made.nodes).filter(|other| *other != me).collect(),
                _ => vec![1],
            };
            let Some(&pick) = (if options.len() == 1 { options.first() } else { unused.next() }) else {
                before.at(me).open = Some((input, picks.to_vec(), options));
                return vec![before];
            };
            let own = &mut world.at(me).shown;
            if let Op::Cancel(timer) | Op::Reset(timer, _) = op {
                own.timers.retain(|(other, _)| *other != timer);
            }
            match op {
                Op::Cancel(_) => {}
                Op::Set(timer, length) | Op::Reset(timer, length) => own.timers.push((timer, length)),
                Op::AddOne | Op::AddChosen => value = (value + pick) % 3,
                Op::SendToChosen => {
                    world.sent.push((me, pick, value));
                    world.sent.sort_by_key(|(from, to, message)| {
                        (*from, *to, (!self.links.keep_order()).then_some(*message))
                    });
                    if !self.links.consume() {
                        world.sent.dedup();
                    }
                    has_sent = true;
                }
                Op::Persist => {
                    let may_crash = key != START || !picks.is_empty();
                    if may_crash && own.durable != Some(value) && (has_sent || own.durable != saved) {
                        worlds.push(world.crashed(me));
                    }
                    world.at(me).shown.durable = Some(value);
                }
            }
        }
        world.at(me).shown.fields = Some((value, fuel.saturating_sub(1)));
        worlds.push(world);
        worlds
    }

    fn successors(&self, world: &World, me: u8) -> Vec<World> {
        let one = &world.nodes[usize::from(me)];
        let handle = |input, picks: &[u8]| self.handle(world.clone(), me, input, picks);
        let mut next = vec![world.crashed(me)];
        if let Some((input, picks, options)) = &one.open {
            next.extend(options.iter().flat_map(|option| handle(*input, &[picks, &[*option][..]].concat())));
            return next;
        }
        let Some((value, fuel)) = one.shown.fields else { return handle(Input::Restart, &[]) };
        for (place, &(from, to, message)) in world.sent.iter().enumerate() {
            let head = world.sent.partition_point(|other| (other.0, other.1) < (from, to));
            let gone = match self.links {
                _ if to != me || world.sent[..place].contains(&(from, to, message)) => continue,
                Links::Duplicating => 0..0,
                Links::AtMostOnce => place..place + 1,
                Links::ReliableFifo if place > head => continue,
                _ => head..place + 1,
            };
            let mut world = world.clone();
            world.sent.drain(gone);
            next.extend(self.handle(world, me, Input::Message(from, message), &[]));
        }
        if !self.timers_on {
            return next;
        }
        for (place, (timer, length)) in one.shown.timers.iter().enumerate() {
            if one.shown.timers[..place].iter().all(|(_, earlier)| earlier > length) {
                next.extend(handle(Input::Timer(*timer, *length), &[]));
            }
        }
        for (i, rule) in self.rules.iter().enumerate() {
            let in_all: u8 = world.nodes.iter().map(|one| one.spent[i]).sum();
            let is_spent = rule.each == Some(one.spent[i]) || rule.total == Some(in_all);
            if me < rule.nodes && fuel > 0 && value != rule.unless && !is_spent {
                let mut world = world.clone();
                world.at(me).spent[i] += u8::from(rule.each.or(rule.total).is_some());
                next.extend(self.handle(world, me, Input::Action(i as u8 + 1), &[]));
            }
        }
        next
    }

    /// All reachable worlds by depth, unless there are many.
    fn enumerate(&self) -> Option<Vec<Vec<World>>> {
        let nodes = 0..self.made.nodes;
        let new = World { nodes: vec![One::default(); nodes.len()], ..World::default() };
        let start = nodes.clone().fold(new, |world, me| self.handle(world, me, Input::Init, &[]).remove(0));
        let (mut seen, mut levels) = (BTreeSet::from([start.clone()]), vec![vec![start]]);
        while seen.len() < 600 {
            let next = levels
                .last()?
                .iter()
                .flat_map(|world| nodes.clone().flat_map(|me| self.successors(world, me)));
            let next: Vec<World> =
                next.filter(|world| world.crashes <= self.crashes && seen.insert(world.clone())).collect();
            if next.is_empty() {
                return Some(levels);
            }
            levels.push(next);
        }
        None
    }
}

/// Runs a search with an invariant that notes all that it sees.
fn noting<R>(settings: Settings, search: impl FnOnce(&Settings) -> R) -> (R, BTreeSet<Vec<Shown>>) {
    let seen: Arc<Mutex<BTreeSet<_>>> = Arc::default();
    let note = Arc::clone(&seen);
    let result = search(&settings.invariant(Predicate::holds("noted", move |view| {
        note.lock().unwrap().insert(shown(view));
        true
    })));
    (result, seen.lock().unwrap().clone())
}

#[test]
fn searches_agree_with_the_enumeration() {
    let mut covered: BTreeMap<&str, u32> = BTreeMap::new();
    for seed in 0..500 {
        let (_naming, case) = (Naming("effects", seed), Case::draw(seed));
        let Some(levels) = case.enumerate() else { continue };
        let counts: Vec<u64> = levels.iter().map(|level| level.len() as u64).collect();
        let worlds = levels.concat();
        let expected: BTreeSet<_> = worlds.iter().map(World::shown).collect();
        let (system, settings) = (case.system(), case.settings());
        let starts = [State::initial(&system).unwrap()];
        let start = &starts[0];

        let (plain, seen) = noting(settings.clone(), |settings| search::bfs(start, settings));
        assert_eq!((&plain.verdict, &plain.stats.levels), (&Verdict::Exhausted, &counts));
        assert_eq!(seen, expected);

        let shares = case.rules.iter().any(|rule| rule.total.is_some() && rule.nodes > 1);
        let (reduced, seen) =
            noting(settings.clone(), |settings| reduce_in_all_ways(&starts, settings, seed));
        assert_eq!((&reduced.results.verdict, &seen), (&Verdict::Exhausted, &expected));
        let all_tuples: BTreeSet<_> = worlds.iter().map(|world| (&world.nodes, world.crashes)).collect();
        assert!(tuples(&reduced).is_none_or(|tuples| tuples == all_tuples.len() as u64));

        let folded = search::bfs(start, &Settings { symmetry: true, ..settings.clone() });
        assert_eq!(folded.stats.represented, counts);
        let is_symmetric = !folded.coverage.symmetry.starts_with("off");
        let are_alike = case.rules.iter().all(|rule| rule.nodes == case.made.nodes);
        assert!(is_symmetric || shares || case.links.consume() || !are_alike, "{}", folded.coverage.symmetry);

        let walks = RandomDfs { seed, probes: Some(40) };
        let (walked, seen) = noting(settings.clone(), |settings| search::random_dfs(start, settings, walks));
        assert!(walked.trace.is_none() && seen.is_subset(&expected), "{:?}", walked.verdict);

        let target = worlds.last().unwrap().shown();
        let depth = levels.iter().position(|level| level.iter().any(|world| world.shown() == target));
        let settings = settings.invariant(Predicate::holds("avoided", move |view| shown(view) != target));
        let found = search::bfs(start, &settings);
        assert!(matches!(found.verdict, Verdict::Violated { .. }), "{:?}", found.verdict);
        let trace = found.trace.unwrap();
        assert_eq!(Some(trace.events.len()), depth);
        for state in search::replay(&trace, &settings.delivery).unwrap() {
            for (i, (_, made)) in system.nodes().enumerate() {
                let bytes = state.local(i).encode().unwrap();
                let rebuilt = Local::new(made.boxed()).rebuild(&bytes).unwrap();
                assert_eq!((&rebuilt.timers, rebuilt.encode()), (&state.local(i).timers, Ok(bytes)));
            }
        }

        let chooses = worlds.iter().any(|world| world.nodes[0].open.is_some());
        for (what, is_covered) in [
            ("any", true),
            ("shared budgets", shares),
            (case.links.name(), chooses),
            ("choices and crashes", chooses && case.crashes > 0),
            ("choices and symmetry", chooses && is_symmetric),
            ("choices and reduction", chooses && tuples(&reduced).is_some()),
            ("choices and complete walks", chooses && seen == expected),
        ] {
            *covered.entry(what).or_default() += u32::from(is_covered);
        }
    }
    eprintln!("{covered:?}");
    assert!(covered["any"] > 150 && covered.values().all(|cases| *cases >= 10));
}

#[test]
fn actions_that_do_not_fit_are_refused() {
    let mut system = Case::draw(0).system();
    for (action, expected) in [
        (Action::new(true), "it is a `bool`, but the nodes' timer type is `u8`"),
        (Action::new(0_u8).at([address(8)]), "there is no node `server9`"),
        (Action::new(0_u8).when(|_: &String| true), "it applies to no node"),
        (Action::new(0_u8).at([address(0)]).when(|_: &String| true), "but `server1` is a `Server`"),
        (Action::new(1_u8), "`server1` already has an equal action"),
    ] {
        let error = system.add_action(action).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

/// Chooses a number below its own, and panics at 2.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Picky<const DECLARED: bool>(u64);

impl<const DECLARED: bool> Node for Picky<DECLARED> {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = DECLARED;

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        assert!(ctx.choose(0..self.0) != 2, "unlucky");
    }
}

#[test]
fn panics_around_choices_are_findings() {
    fn events_until(node: impl Node, expected: &str) -> String {
        let mut system = System::new();
        system.add(address(0), node).unwrap();
        system.add_action(Action::new(())).unwrap();
        let results = search::bfs(&State::initial(&system).unwrap(), &Settings::default());
        let Verdict::HandlerPanicked(fault) = results.verdict else { panic!("{:?}", results.verdict) };
        assert!(fault.problem.contains(expected) && fault.problem.contains("effects.rs"), "{fault}");
        format!("{:?}", results.trace.unwrap().events)
    }
    assert_eq!(events_until(Picky::<true>(4), "unlucky"), "[server1 performs (), server1 chooses 2]");
    events_until(Picky::<true>(0), "at least one option");
    events_until(Picky::<true>(u64::MAX), "at most 1024 options");
    events_until(Picky::<false>(2), "const CHOOSES: bool = true;");
}
