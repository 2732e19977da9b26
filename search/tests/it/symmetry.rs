//! Compares searches that make use of symmetry with a plain enumeration, on random systems of servers that are alike, or nearly.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use framework::testing::{Event, Links, Outcome, Predicate, StepPredicate, System, View};
use framework::{Address, Context, Durable, Node};
use search::{Faults, Results, Settings, State, Stats, Verdict};
use search_tests::dice::Dice;
use search_tests::faults::tried_faults;
use search_tests::queries::{self, bfs};
use search_tests::sample::Doing;
use serde::{Deserialize, Serialize};

use crate::on_disk::search_on_disk;
use crate::reduced::{reduce_in_all_ways, tuples};

/// The behavior of a system's nodes.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Rules {
    seed: u64,
    flaw: Flaw,
}

/// The way in which some handlers tell servers apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Flaw {
    None,
    /// They compare addresses.
    Order,
    /// They send to the first server in their list.
    Place,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    rules: Rules,
    /// In a fixed order.
    servers: Vec<Address>,
    state: u8,
    fuel: u8,
    friend: Option<Address>,
    heard: BTreeSet<Address>,
    /// In the order in which they were heard.
    queue: Vec<Address>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Note(u8, Option<Address>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Alarm(u8, Option<Address>);

type Ctx = Context<Note, Alarm>;

impl Server {
    fn act(&mut self, input: u8, from: Option<Address>, about: Option<Address>, ctx: &mut Ctx) {
        let own = ctx.address();
        let who = |address: Option<Address>| match address {
            None => 0,
            Some(address) if address == own => 1,
            address if address == self.friend => 2,
            Some(_) => 3,
        };
        let mut key = vec![input, who(from), who(about), self.state, self.fuel, who(self.friend)];
        key.push(u8::try_from(self.heard.len()).unwrap());
        if self.rules.flaw == Flaw::Order && self.state == 1 {
            key.push(u8::from(from < Some(own)));
        }
        let seed = key
            .iter()
            .fold(self.rules.seed, |seed, part| seed.wrapping_mul(31).wrapping_add(u64::from(*part) + 1));
        let dice = &mut Dice::new(seed.wrapping_mul(0xd6e8_feb8_6659_fd93));
        if dice.once_in(4) {
            return;
        }
        let known = [from, about, self.friend, Some(own)];
        self.state = dice.below(3);
        if dice.once_in(2) {
            self.friend = known[usize::from(dice.below(4))];
        }
        if let Some(from) = from.filter(|_| dice.once_in(3))
            && self.heard.insert(from)
        {
            self.queue.push(from);
        }
        let note = Note(dice.below(2), known[usize::from(dice.below(4))]);
        if dice.once_in(5) {
            ctx.persist(self.friend);
        }
        match dice.below(6) {
            0 => ctx.broadcast(self.servers.iter().filter(|server| **server != own), &note),
            1 if self.rules.flaw == Flaw::Place => ctx.send(self.servers[0], note),
            place @ 1..5 => ctx.broadcast(&known[usize::from(place - 1)], &note),
            _ => {}
        }
        if self.fuel > 0 && dice.once_in(2) {
            self.fuel -= 1;
            let min = u64::from(dice.below(3));
            let length = Duration::from_millis(min)..=Duration::from_millis(min + u64::from(dice.below(3)));
            ctx.set_timer(Alarm(dice.below(2), known[usize::from(dice.below(4))]), length);
        }
        if dice.once_in(5) {
            ctx.persist(self.friend);
        }
    }
}

impl Node for Server {
    type Message = Note;
    type Timer = Alarm;

    fn init(&mut self, ctx: &mut Ctx) {
        ctx.set_timer(Alarm(9, None), Duration::from_millis(1));
    }

    fn on_message(&mut self, from: Address, Note(value, about): Note, ctx: &mut Ctx) {
        self.act(value, Some(from), about, ctx);
    }

    fn on_timer(&mut self, Alarm(value, about): Alarm, ctx: &mut Ctx) {
        self.act(10 + value, None, about, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Ctx) {
        self.friend = durable.and_then(|durable| durable.to().unwrap());
        self.act(30, None, None, ctx);
    }
}

/// Some servers, and perhaps a node of the same type whose address is of another kind.
fn system(rules: Rules, servers: u16, clerk: bool) -> System {
    let servers: Vec<Address> = (1..=servers).map(Address::server).collect();
    let mut system = System::new();
    for address in servers.iter().copied().chain(clerk.then(|| Address::named("clerk"))) {
        let (servers, queue, heard) = (servers.clone(), Vec::new(), BTreeSet::new());
        system
            .add(address, Server { rules, servers, state: 0, fuel: 1, friend: None, heard, queue })
            .unwrap();
    }
    system
}

/// A state, with nodes as numbers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    nodes: Vec<One>,
    network: BTreeSet<(usize, usize, u8, Option<usize>)>,
    used: (u16, u16),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct One {
    up: bool,
    numbers: (u8, u8),
    friend: Option<usize>,
    heard: BTreeSet<usize>,
    queue: Vec<usize>,
    timers: Vec<(u8, Option<usize>, Duration, Duration)>,
    durable: Option<Option<usize>>,
}

impl World {
    /// Converts a state. Each address gets the number in `places` at the place of its node.
    fn of(view: &View<'_>, used: (u16, u16), places: &[usize]) -> Self {
        let addresses: Vec<Address> = view.addresses().collect();
        let number = |address: Address| places[addresses.iter().position(|other| *other == address).unwrap()];
        let mut nodes: Vec<(usize, One)> = addresses
            .iter()
            .map(|address| {
                let server: &Server = view.any_node(*address).unwrap().as_any().downcast_ref().unwrap();
                let timers = view.timers(*address).iter().map(|timer| {
                    let Alarm(value, about) = timer.timer.get::<Alarm>().unwrap();
                    (*value, about.map(number), timer.length.at_least(), timer.length.at_most())
                });
                let one = One {
                    up: view.is_up(*address),
                    numbers: (server.state, server.fuel),
                    friend: server.friend.map(number),
                    heard: server.heard.iter().copied().map(number).collect(),
                    queue: server.queue.iter().copied().map(number).collect(),
                    timers: timers.collect(),
                    durable: view.durable(*address).map(|d| d.to::<Option<Address>>().unwrap().map(number)),
                };
                (number(*address), one)
            })
            .collect();
        nodes.sort_by_key(|(place, _)| *place);
        let network = view.envelopes().into_iter().map(|envelope| {
            let Note(value, about) = envelope.message.get::<Note>().unwrap();
            (number(envelope.from), number(envelope.to), *value, about.map(number))
        });
        Self { nodes: nodes.into_iter().map(|(_, one)| one).collect(), network: network.collect(), used }
    }
}

/// Returns every order of the first `count` of `nodes` numbers.
fn orders(count: usize, nodes: usize) -> Vec<Vec<usize>> {
    let mut orders = vec![Vec::new()];
    for _ in 0..count {
        orders = orders
            .into_iter()
            .flat_map(|order: Vec<usize>| {
                let left: Vec<usize> = (0..count).filter(|n| !order.contains(n)).collect();
                left.into_iter().map(move |next| [order.clone(), vec![next]].concat())
            })
            .collect();
    }
    orders.into_iter().map(|order| order.into_iter().chain(count..nodes).collect()).collect()
}

/// The numbers of states and of orbits at each depth.
type Levels = (Vec<u64>, Vec<u64>);

/// Steps through all states one by one, until there are more than `cap`.
fn enumerate(start: &State, servers: usize, budget: (u16, u16), cap: usize) -> Levels {
    let orders = orders(servers, start.addresses().len());
    let delivery = &Settings::default().delivery;
    let of = |state: &State, used, order: &[usize]| World::of(&state.view(), used, order);
    let mut seen: BTreeSet<World> = [of(start, (0, 0), &orders[0])].into();
    let mut orbits: BTreeSet<World> = BTreeSet::new();
    let mut level = vec![(start.clone(), (0, 0))];
    let mut levels = Levels::default();
    while !level.is_empty() && seen.len() <= cap {
        levels.0.push(level.len() as u64);
        let before = orbits.len();
        let least =
            |(state, used): &(State, (u16, u16))| orders.iter().map(|order| of(state, *used, order)).min();
        orbits.extend(level.iter().filter_map(least));
        levels.1.push((orbits.len() - before) as u64);
        let mut next = Vec::new();
        for (state, used) in level {
            let faults = tried_faults(&state, &Faults::default(), delivery);
            for event in state.events(delivery).into_iter().chain(faults) {
                let used = match event {
                    Event::Crash { .. } => (used.0 + 1, used.1),
                    Event::Restart { .. } => (used.0, used.1 + 1),
                    _ => used,
                };
                if used.0 > budget.0 || used.1 > budget.1 {
                    continue;
                }
                let after = state.step(&event, delivery).unwrap();
                if seen.insert(of(&after, used, &orders[0])) {
                    next.push((after, used));
                }
            }
        }
        level = next;
    }
    levels
}

/// Searches with one, two and eight threads and on disk, and checks that the answers are the same.
fn search(start: &State, settings: &Settings, seed: u64) -> Results {
    let settings = Settings { symmetry: true, ..settings.clone() };
    let mut all: Vec<Results> =
        [1, 2, 8].map(|threads| bfs(start, &Settings { threads: Some(threads), ..settings.clone() })).into();
    let starts = std::slice::from_ref(start);
    // The search for deadlocks that may follow has no checkpoints, so it would never get to its end.
    let is_interrupted = seed.is_multiple_of(10) && settings.stuck.is_none();
    all.push(search_on_disk(starts, &settings, &mut Dice::new(seed), is_interrupted));
    let text = |results: &Results| {
        let stats = Stats { elapsed: Duration::ZERO, bytes: 0, ..results.stats.clone() };
        let trace = results.trace.as_ref().map(|trace| (&trace.events, trace.found_len));
        format!("{:?} {trace:?} {:?} {stats:?}", results.verdict, results.coverage)
    };
    assert!(all.windows(2).all(|pair| text(&pair[0]) == text(&pair[1])));
    all.swap_remove(0)
}

#[test]
fn visits_one_state_of_each_orbit() {
    let (mut smaller, mut off) = (0, BTreeMap::new());
    for seed in 0..400 {
        let _doing = Doing(&|| format!("seed {seed}"));
        let dice = &mut Dice::new(seed);
        let flaw = [Flaw::None, Flaw::None, Flaw::Order, Flaw::Place][usize::from(dice.below(4))];
        let servers = 2 + dice.below(3);
        let budget = if dice.once_in(3) { (1, 1) } else { (0, 0) };
        let system = system(Rules { seed, flaw }, servers.into(), dice.once_in(3));
        let start = State::initial(&system).unwrap();
        let (levels, orbits) = enumerate(&start, servers.into(), budget, 200);
        let depth = u32::try_from(levels.len() - 1).unwrap();
        let settings = Settings::default().max_depth(depth).crashes(budget.0).restarts(budget.1);
        let results = search(&start, &settings, seed);
        assert_eq!(results.stats.represented, levels, "{}", results.coverage.symmetry);
        if results.coverage.symmetry.starts_with("off") {
            assert_ne!(flaw, Flaw::None, "{}", results.coverage.symmetry);
            assert_eq!(results.stats.levels, levels);
            *off.entry(format!("{flaw:?}")).or_insert(0) += 1;
        } else {
            assert_eq!(results.stats.levels, orbits, "{}", results.coverage.symmetry);
            smaller += u32::from(results.stats.states * 2 < results.stats.represented.iter().sum::<u64>());
        }
    }
    assert!(smaller > 100 && off["Order"] > 5 && off["Place"] > 15, "{smaller} {off:?}");
}

/// A predicate that holds in some states. Some tell servers apart.
fn claim(dice: &mut Dice) -> (Predicate, bool) {
    type One<'a> = (Address, &'a Server);
    let (state, place) = (1 + dice.below(2), u16::from(1 + dice.below(2)));
    match dice.below(6) {
        0 => {
            (Predicate::for_each("no state", move |_, server: &Server| (server.state != state).into()), true)
        }
        1 => (
            Predicate::for_each_pair("no friends", move |a: One<'_>, b: One<'_>| {
                let friends = a.1.friend == Some(b.0) && b.1.friend == Some(a.0);
                if friends { Outcome::fails(format!("{} and {}", a.0, b.0)) } else { Outcome::holds() }
            }),
            true,
        ),
        2 => (
            Predicate::holds("one state", move |view| {
                view.nodes::<Server>().filter(|(_, server)| server.state == state).count() < 2
            }),
            true,
        ),
        3 => (
            Predicate::holds("unsaid", move |view| {
                !view.any_message(|from, _, note: &Note| note.1 == Some(from))
            }),
            true,
        ),
        4 => (
            Predicate::holds("one server", move |view| {
                view.node(Address::server(place)).is_none_or(|server: &Server| server.state != state)
            }),
            false,
        ),
        _ => (
            Predicate::for_each("higher friends", move |own, server: &Server| {
                (server.friend.is_none_or(|friend| friend <= own)).into()
            }),
            false,
        ),
    }
}

/// No step makes the claim false.
fn stays(claim: Predicate) -> StepPredicate {
    StepPredicate::new(claim.name().to_owned(), move |step| {
        (claim.check(step.after).is_ok() || !claim.check(step.before).is_ok()).into()
    })
}

#[test]
fn finds_the_same_as_a_search_without_symmetry() {
    let mut ends: BTreeMap<String, u32> = BTreeMap::new();
    for seed in 0..500 {
        let _doing = Doing(&|| format!("seed {seed}"));
        let dice = &mut Dice::new(seed ^ 0x7777_0000);
        let flaw = if dice.once_in(6) { Flaw::Order } else { Flaw::None };
        let start = State::initial(&system(Rules { seed, flaw }, 3, dice.once_in(3))).unwrap();
        let mut settings = Settings::default().max_depth(4);
        let mut all_symmetric = true;
        for _ in 0..1 + dice.below(2) {
            let (claim, symmetric) = claim(dice);
            all_symmetric &= symmetric;
            match dice.below(4) {
                0 => settings.goals.push(claim.not()),
                1 => settings.prunes.push(claim.not()),
                2 => settings.stuck.get_or_insert_default().push(claim.not()),
                _ if seed.is_multiple_of(3) => settings.step_invariants.push(stays(claim)),
                _ => settings.invariants.push(claim),
            }
        }
        if dice.once_in(4) {
            settings = settings.with_delivery(|delivery| {
                delivery.sender(Address::server(1), false);
            });
        }
        let plain = bfs(&start, &settings);
        let results = search(&start, &settings, seed);
        let kind = |verdict: &Verdict| verdict.word();
        assert_eq!(kind(&results.verdict), kind(&plain.verdict), "{}", results.coverage.symmetry);
        assert_eq!(
            results.stats.represented.iter().take(results.stats.depth as usize).collect::<Vec<_>>(),
            plain.stats.levels.iter().take(results.stats.depth as usize).collect::<Vec<_>>()
        );
        if let (Some(trace), Some(other)) = (&results.trace, &plain.trace) {
            assert!(results.verdict.is_same_finding(&plain.verdict), "{} {}", results.verdict, plain.verdict);
            search::replay(trace, &settings.delivery).unwrap();
            assert_eq!(trace.found_len, other.found_len);
        }
        let used = !results.coverage.symmetry.starts_with("off");
        assert!(used || flaw != Flaw::None || !all_symmetric, "{}", results.coverage.symmetry);
        *ends.entry(format!("{} {used}", kind(&results.verdict))).or_default() += 1;
    }
    for end in [
        "violated true",
        "violated false",
        "goal-found true",
        "goal-found false",
        "stuck true",
        "budget-depth true",
    ] {
        assert!(ends.get(end).is_some_and(|count| *count > 5), "{end}: {ends:?}");
    }
}

/// Two-phase commit has the number of states that TLC and Stateright find, and elections as many as without symmetry.
#[test]
fn orbits_add_up_to_known_numbers_of_states() {
    let represented = |system: &System, settings: &Settings| {
        let results = search(&State::initial(system).unwrap(), settings, 1);
        let represented: u64 = results.stats.represented.iter().sum();
        assert!(!results.coverage.symmetry.starts_with("off"), "{}", results.coverage.symmetry);
        (results.stats.states, represented)
    };
    for (managers, all, factor) in [(3, 288, 3), (5, 8_832, 20), (6, 50_816, 20)] {
        let settings = Settings::default().invariant(models::two_phase_commit::consistent());
        let (states, sum) = represented(&models::two_phase_commit::system(managers), &settings);
        assert_eq!(sum, all);
        assert!(states * factor < all, "{states} of {all}");
    }
    let elections = search_tests::raft::system(5, 0, 0, 2);
    let settings = Settings::default().max_depth(6).invariant(search_tests::raft::election_safety());
    let all = bfs(&State::initial(&elections).unwrap(), &settings).stats.states;
    let (states, sum) = represented(&elections, &settings);
    assert_eq!(sum, all);
    assert!(states * 30 < all, "{states} of {all}");
}

#[test]
fn a_reduced_search_checks_the_same_nodes() {
    let (mut symmetric, mut traces) = (0, 0);
    for seed in 0..350 {
        let _doing = Doing(&|| format!("seed {seed}"));
        let dice = &mut Dice::new(seed);
        let flaw = if dice.once_in(8) { Flaw::Order } else { Flaw::None };
        let starts =
            [State::initial(&system(Rules { seed, flaw }, (2 + dice.below(2)).into(), false)).unwrap()];
        let crashes = u16::from(dice.once_in(3));
        let plain = Settings::default().crashes(crashes).restarts(crashes).max_states(500);
        let reduced = Settings { symmetry: true, minimize: false, ..plain.clone() };

        let heard = Predicate::holds("heard", |view| {
            view.nodes::<Server>().map(|(_, node)| node.heard.len()).sum::<usize>() > 2
        });
        let searched = reduce_in_all_ways(&starts, &reduced.clone().goal(heard.clone()), seed);
        if let Some(trace) = &searched.results.trace {
            assert!(
                heard.check(&search::replay(trace, &plain.delivery).unwrap().last().unwrap().view()).is_ok()
            );
            traces += u32::from(tuples(&searched).is_some());
        }

        // An invariant also sees every image of a state.
        let seen: Arc<Mutex<BTreeSet<Vec<Vec<u8>>>>> = Arc::default();
        let note = Arc::clone(&seen);
        let noted = Predicate::holds("noted", move |view| {
            let bytes = |address| {
                framework::testing::encode(&(view.node::<Server>(address), view.timers(address).len()))
                    .unwrap()
            };
            note.lock().unwrap().insert(view.addresses().map(bytes).collect());
            true
        });
        let bound = Predicate::holds("bound", |view| {
            view.nodes::<Server>()
                .map(|(_, node)| node.heard.len() + usize::from(node.state == 2))
                .sum::<usize>()
                > 1
        });
        let without_symmetry = plain.prune(bound.clone()).invariant(noted.clone());
        if queries::reduced(&starts, &without_symmetry).results.verdict == Verdict::Exhausted {
            let expected = std::mem::take(&mut *seen.lock().unwrap());
            let searched = reduce_in_all_ways(
                &starts,
                &reduced.prune(bound).max_states(u64::MAX).invariant(noted),
                seed,
            );
            assert_eq!(searched.results.verdict, Verdict::Exhausted);
            if searched.results.coverage.symmetry.contains("are alike") {
                assert!(*seen.lock().unwrap() == expected);
                symmetric += u32::from(tuples(&searched).is_some());
            } else {
                assert!(flaw != Flaw::None && seen.lock().unwrap().is_superset(&expected));
            }
        }
    }
    assert!(symmetric > 15 && traces > 15, "{symmetric} {traces}");
}

/// Greets some neighbors, and remembers which one it hears first.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Greeter {
    neighbors: BTreeSet<Address>,
    first: Option<Address>,
}

impl Node for Greeter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        self.neighbors.iter().for_each(|neighbor| ctx.send(*neighbor, ()));
    }

    fn on_message(&mut self, from: Address, (): (), _: &mut Context<(), ()>) {
        self.first.get_or_insert(from);
    }
}

/// A ring has no permutation that exchanges only two servers, and the two sides of a bipartite graph have different ones.
#[test]
fn sorting_finds_one_state_of_each_orbit_in_any_group() {
    let ring = |a: u16, b: u16| matches!(a.abs_diff(b), 1 | 4);
    let bipartite = |a: u16, b: u16| (a <= 2) != (b <= 2);
    for (are_neighbors, permutations) in [(ring as fn(u16, u16) -> bool, 10), (bipartite, 12)] {
        for links in [Links::Duplicating, Links::ReliableFifo] {
            let mut system = System::new();
            system.set_links(links);
            for own in 1..=5 {
                let neighbors =
                    (1..=5).filter(|other| are_neighbors(own, *other)).map(Address::server).collect();
                system.add(Address::server(own), Greeter { neighbors, first: None }).unwrap();
            }

            let start = State::initial(&system).unwrap();
            let plain = bfs(&start, &Settings::default()).stats;
            let settings = Settings { symmetry: true, ..Settings::default() };
            let symmetric = bfs(&start, &settings).stats;

            assert_eq!(symmetric.represented, plain.levels, "{links}");
            assert!(symmetric.states * permutations < plain.states * 2, "{links}: {symmetric:?}");
        }
    }
}
