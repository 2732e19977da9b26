//! Compares searches with a plain enumeration, on random systems with actions, choices, cancelled timers, serde attributes, two node
//! types and crashes in every handler. The enumeration follows the manual, and shares only the programs and the codec with the nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use framework::testing::{Action, Links, Local, Predicate, System, View, decode, encode};
use framework::{Address, Context, Durable, Node};
use search::{RandomDfs, Settings, State, Verdict};
use serde::{Deserialize, Serialize};

use crate::brute_force::Dice;
use crate::on_disk::search_on_disk;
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

/// The program of a handler. The two kinds of node differ in one late handler only, so they look symmetric for long.
fn program(seed: u64, kind: u8, key: u8, value: u8) -> Vec<Op> {
    if key == START && seed.is_multiple_of(5) {
        return vec![Op::SendToChosen, Op::AddOne, Op::Persist];
    }
    let kind = u64::from(kind == 1 && key != START && value == 2);
    let mut dice = Dice::new(seed << 17 | kind << 16 | u64::from(key) << 8 | u64::from(value));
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

/// A number below 3 as a message or a durable state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Packed {
    Plain(u8),
    /// The odd part does not reach the bytes.
    Skipping {
        even: u8,
        #[serde(skip)]
        odd: u8,
    },
    Untagged(Parity),
}

/// 0 and 1 have the same bytes, which do not decode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
enum Parity {
    Even(u8),
    Odd(u8),
}

impl Packed {
    fn new(seed: u64, value: u8) -> Self {
        match (seed % 7, value % 2) {
            (0 | 1, odd) => Self::Skipping { even: value - odd, odd },
            (2 | 3, 0) => Self::Untagged(Parity::Even(value)),
            (2 | 3, _) => Self::Untagged(Parity::Odd(value - 1)),
            _ => Self::Plain(value),
        }
    }

    fn value(self) -> u8 {
        match self {
            Self::Plain(value) | Self::Untagged(Parity::Even(value)) => value,
            Self::Skipping { even, odd } => even + odd,
            Self::Untagged(Parity::Odd(even)) => even + 1,
        }
    }

    /// The number that comes off a wire or a disk.
    fn received(self) -> u8 {
        decode(&encode(&self).unwrap()).unwrap_or(self).value()
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server<const KIND: u8> {
    seed: u64,
    nodes: u8,
    value: u8,
    /// The number of handlers that it still runs.
    fuel: u8,
}

impl<const KIND: u8> Node for Server<KIND> {
    type Message = Packed;
    type Timer = u8;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<Packed, u8>) {
        self.on_timer(START, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context<Packed, u8>) {
        self.value = durable.map_or(0, |durable| durable.to::<Packed>().unwrap().value());
        self.init(ctx);
    }

    fn on_message(&mut self, _: Address, message: Packed, ctx: &mut Context<Packed, u8>) {
        self.on_timer(MESSAGE + message.value(), ctx);
    }

    fn on_timer(&mut self, key: u8, ctx: &mut Context<Packed, u8>) {
        let Some(fuel) = self.fuel.checked_sub(1) else { return };
        self.fuel = fuel;
        for op in program(self.seed, KIND, key, self.value) {
            match op {
                Op::Set(timer, length) => ctx.set_timer(timer, Duration::from_secs(length.into())),
                Op::Reset(timer, length) => ctx.reset_timer(timer, Duration::from_secs(length.into())),
                Op::Cancel(timer) => ctx.cancel_timer(timer),
                Op::AddOne => self.value = (self.value + 1) % 3,
                Op::AddChosen => self.value = (self.value + ctx.choose([1, 0, 1])) % 3,
                Op::SendToChosen => {
                    let own = ctx.address();
                    let to = ctx.choose((0..self.nodes).map(address).filter(|other| *other != own));
                    ctx.send(to, Packed::new(self.seed, self.value));
                }
                Op::Persist => ctx.persist(Packed::new(self.seed, self.value)),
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
    made: Server<0>,
    /// Whether the second node is of kind 1.
    mixed: bool,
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
            fields: view
                .node::<Server<0>>(node)
                .map(|server| (server.value, server.fuel))
                .or_else(|| view.node::<Server<1>>(node).map(|server| (server.value, server.fuel))),
            timers: timers.map(|t| (t.timer.to().unwrap(), t.length.at_most().as_secs() as u8)).collect(),
            // Walks decode it only at a crash.
            durable: view.durable(node).map(|durable| durable.to::<Packed>().unwrap().received()),
        }
    };
    view.addresses().map(one).collect()
}

impl Case {
    fn draw(seed: u64) -> Self {
        let mut dice = Dice::new(!seed);
        let (nodes, mixed) = (2 + dice.below(2), seed % 6 == 1);
        let rules = [(); 2].map(|()| Rule {
            nodes: if dice.once_in(4) { 1 + dice.below(nodes) } else { nodes },
            unless: dice.below(4),
            each: dice.once_in(2).then(|| dice.below(3)),
            total: (dice.once_in(4) && !mixed).then(|| dice.below(3)),
        });
        let made = Server { seed, nodes, value: 0, fuel: 2 + u8::from(nodes == 2 && dice.once_in(2)) };
        let links =
            if dice.once_in(2) { Links::Duplicating } else { Links::ALL[usize::from(1 + dice.below(3))] };
        let crashes = if dice.once_in(2) { 1 + u8::from(nodes == 2 && dice.once_in(2)) } else { 0 };
        Self { made, mixed, rules, links, crashes, timers_on: !dice.once_in(10) }
    }

    fn kind(&self, node: u8) -> u8 {
        u8::from(self.mixed && node == 1)
    }

    fn system(&self) -> System {
        let mut system = System::new();
        system.set_links(self.links);
        let Server { seed, nodes, value, fuel } = self.made;
        for node in 0..nodes {
            match self.kind(node) {
                0 => system.add(address(node), self.made.clone()).unwrap(),
                _ => system.add(address(node), Server::<1> { seed, nodes, value, fuel }).unwrap(),
            }
        }
        self.add_actions::<0>(&mut system);
        self.add_actions::<1>(&mut system);
        system
    }

    fn add_actions<const KIND: u8>(&self, system: &mut System) {
        for (value, rule) in (1_u8..).zip(self.rules) {
            let nodes: Vec<Address> =
                (0..rule.nodes).filter(|node| self.kind(*node) == KIND).map(address).collect();
            if nodes.is_empty() {
                continue;
            }
            let guard = move |server: &Server<KIND>| server.fuel > 0 && server.value != rule.unless;
            let mut action = Action::new(value).at(nodes).when(guard);
            if let Some(each) = rule.each {
                action = action.budget_per_node(each.into());
            }
            if let Some(total) = rule.total {
                action = action.budget(total.into());
            }
            system.add_action(action).unwrap();
        }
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
        let (mut unused, mut older) = (picks.iter(), own.timers.len());
        for op in program(self.made.seed, self.kind(me), key, value).into_iter().filter(|_| fuel > 0) {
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
                older -= own.timers[..older].iter().filter(|(other, _)| *other == timer).count();
                own.timers.retain(|(other, _)| *other != timer);
            }
            let received = Packed::new(self.made.seed, value).received();
            match op {
                Op::Cancel(_) => {}
                Op::Set(timer, length) | Op::Reset(timer, length) => {
                    own.timers.push((timer, length));
                    own.timers[older..].sort_by_key(|(_, length)| *length);
                }
                Op::AddOne | Op::AddChosen => value = (value + pick) % 3,
                Op::SendToChosen => {
                    world.sent.push((me, pick, received));
                    world.sent.sort_by_key(|(from, to, message)| {
                        (*from, *to, (!self.links.keep_order()).then_some(*message))
                    });
                    if !self.links.consume() {
                        world.sent.dedup();
                    }
                    has_sent = true;
                }
                Op::Persist => {
                    if own.durable != Some(received) && (has_sent || own.durable != saved) {
                        worlds.push(world.crashed(me));
                    }
                    world.at(me).shown.durable = Some(received);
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
        let holds_message =
            self.links == Links::ReliableFifo && matches!(one.open, Some((Input::Message(..), ..)));
        let mut next = Vec::from_iter((!holds_message).then(|| world.crashed(me)));
        if let Some((input, picks, options)) = &one.open {
            next.extend(options.iter().flat_map(|option| handle(*input, &[picks, &[*option][..]].concat())));
            return next;
        }
        let Some((value, fuel)) = one.shown.fields else {
            // A crash in `recover` may change nothing but the budgets, which is not a step.
            let mut next = handle(Input::Restart, &[]);
            next.retain(|next| (&next.nodes, &next.sent) != (&world.nodes, &world.sent));
            return next;
        };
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

    /// Whether every handler, with all its choices, leaves a world as it is.
    fn is_deadlocked(&self, world: &World) -> bool {
        (0..self.made.nodes)
            .all(|me| world.nodes[usize::from(me)].open.is_none() && self.returns(world, world, me))
    }

    fn returns(&self, origin: &World, world: &World, me: u8) -> bool {
        let next = self.successors(world, me).into_iter().filter(|next| next.crashes == origin.crashes);
        next.into_iter().all(|next| {
            next == *origin || next.nodes[usize::from(me)].open.is_some() && self.returns(origin, &next, me)
        })
    }

    /// All reachable worlds by depth, unless there are many. Each crash in an `init` counts as one event.
    fn enumerate(&self) -> Option<Vec<Vec<World>>> {
        let nodes = 0..self.made.nodes;
        let new = World { nodes: vec![One::default(); nodes.len()], ..World::default() };
        let starts = nodes.clone().fold(vec![new], |worlds, me| {
            worlds.into_iter().flat_map(|world| self.handle(world, me, Input::Init, &[])).collect()
        });
        let (mut seen, mut levels) = (BTreeSet::new(), Vec::<Vec<World>>::new());
        while seen.len() < 800 {
            let last = levels.last().into_iter().flatten();
            let next = last.flat_map(|world| nodes.clone().flat_map(|me| self.successors(world, me)));
            let next =
                next.chain(starts.iter().filter(|start| usize::from(start.crashes) == levels.len()).cloned());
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
    for seed in 0..700 {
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

        if seed % 8 == 0 {
            let resumed = search_on_disk(&starts, &settings, &mut Dice::new(seed), true);
            assert_eq!(
                (&resumed.verdict, &resumed.stats.digests),
                (&Verdict::Exhausted, &plain.stats.digests)
            );
        }

        let deadlock = levels.iter().position(|level| level.iter().any(|world| case.is_deadlocked(world)));
        let stuck = search::bfs(start, &settings.clone().stuck_unless(Predicate::never()));
        assert_eq!(stuck.trace.map(|trace| trace.found_len), deadlock);

        let shares = case.rules.iter().any(|rule| rule.total.is_some() && rule.nodes > 1);
        let (reduced, seen) =
            noting(settings.clone(), |settings| reduce_in_all_ways(&starts, settings, seed));
        assert_eq!((&reduced.results.verdict, &seen), (&Verdict::Exhausted, &expected));
        let all_tuples: BTreeSet<_> = worlds.iter().map(|world| (&world.nodes, world.crashes)).collect();
        assert!(tuples(&reduced).is_none_or(|tuples| tuples == all_tuples.len() as u64));

        let folded = search::bfs(start, &Settings { symmetry: true, ..settings.clone() });
        assert_eq!(folded.stats.represented, counts);
        let is_symmetric = !folded.coverage.symmetry.starts_with("off");
        let crashes_in_init = case.crashes > 0
            && case
                .handle(World { nodes: vec![One::default(); 3], ..World::default() }, 0, Input::Init, &[])
                .len()
                > 1;
        let are_alike =
            case.rules.iter().all(|rule| rule.nodes == case.made.nodes) && !case.mixed && !crashes_in_init;
        assert!(!(is_symmetric && case.mixed && case.made.nodes == 2));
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
        let is_decodable = !matches!(Packed::new(seed, 0), Packed::Untagged(_));
        for state in search::replay(&trace, &settings.delivery).unwrap().iter().filter(|_| is_decodable) {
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
            ("two types", case.mixed),
            ("deadlocks", deadlock.is_some()),
            ("crashes in init", crashes_in_init),
            ("two crashes", case.crashes == 2),
            ("undecodable values and crashes", !is_decodable && case.crashes > 0),
            (
                "skipped fields and crashes",
                matches!(Packed::new(seed, 0), Packed::Skipping { .. }) && case.crashes > 0,
            ),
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
