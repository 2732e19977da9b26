//! Links that consume their messages: every strategy against the enumerator, and state counts against Stateright's networks.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use framework::testing::{Guidance, Links, Predicate, System};
use framework::{Address, Context, Node};
use search::{BreadthFirst, RandomDfs, Reduction, Settings, State, Verdict};
use serde::{Deserialize, Serialize};
use stateright::actor::{Actor, ActorModel, Id, LossyNetwork, Network, Out};
use stateright::{Checker, Expectation, Model, StateRecorder};
use trace::file::Origin;
use trace::model::pending;

use crate::brute_force::{
    Dice, End, Mishaps, Question, StepClaim, Switches, Table, address, enumerate_some, table,
};
use crate::random_systems::{
    Naming, cap, check_steps, claims, compare, fingerprint, initial, settings, tally,
};
use crate::sample::{seeds, share};
use crate::together::run_together;

fn drawn(seed: u64) -> (Table, Question) {
    let dice = &mut Dice::new(seed);
    let panics = if dice.once_in(6) { 60 } else { 0 };
    let table =
        Table { panics, careful: dice.once_in(2), links: 1 + dice.below(3), ..table(seed ^ 0x7171_0000) };
    let question = Question {
        switches: Switches::random(&table, dice),
        mishaps: if dice.once_in(3) { Mishaps::random(&table, dice) } else { Mishaps::default() },
        never: claims(&table, dice, 1),
        goals: if dice.once_in(3) { claims(&table, dice, 1) } else { Vec::new() },
        prunes: if dice.once_in(3) { claims(&table, dice, 1) } else { Vec::new() },
        never_steps: (0..dice.below(4) / 3).map(|_| StepClaim::random(&table, dice)).collect(),
        stuck: dice.once_in(4).then(|| claims(&table, dice, 1)),
        max_depth: Some(30),
    };
    (table, question)
}

#[test]
fn breadth_first_search_agrees_with_the_enumerator() {
    let mut ends = [0; 7];
    for seed in seeds(1200) {
        let _naming = Naming("links", seed);
        let (table, mut question) = drawn(seed);
        let (start, worlds) = initial(&table);
        let answer = enumerate_some(&table, &worlds, &mut question, cap(seed));
        tally(&mut ends, &answer.end);
        let starts = [start];
        compare(seed, &table, &starts, &question, &answer);
        if seed % 25 == 1 {
            let settings = settings(&question);
            let shared = &run_together(3, &starts, &settings, false)[0].results;
            assert_eq!(fingerprint(shared), fingerprint(&search::bfs_from(&starts, &settings)));
        }
    }
    assert!(ends.iter().all(|count| *count > share(15)), "{ends:?}");
}

#[test]
fn walks_find_what_the_enumerator_finds_and_nothing_else() {
    let (mut there, mut found) = (0, [0; 2]);
    for seed in 0..400 {
        let _naming = Naming("walks on links", seed);
        let (table, mut question) = drawn(seed);
        let (start, worlds) = initial(&table);
        let answer = enumerate_some(&table, &worlds, &mut question, 250);
        let is_there = !matches!(answer.end, End::Exhausted | End::Depth);
        there += u32::from(is_there);
        let settings =
            Settings { minimize: seed % 2 == 0, ..settings(&question) }.max_states(1_500).threads(1);
        let random = search::random_dfs(&start, &settings, RandomDfs { seed, probes: None });
        let guided = search::guided(&start, &settings, &Guidance::default(), seed).results;
        for (results, found) in [random, guided].iter().zip(&mut found).filter(|(r, _)| r.trace.is_some()) {
            assert!(is_there, "{}", results.verdict);
            check_steps(&table, &question, &settings, results);
            *found += 1;
        }
    }
    assert!(there > 100 && found.iter().all(|found| 100 * found >= 95 * there), "{found:?} of {there}");
}

#[test]
fn a_trace_file_shows_the_network_of_every_state() {
    let mut steps = 0;
    for seed in 0..300 {
        let _naming = Naming("traces of links", seed);
        let (table, question) = drawn(seed);
        let settings = Settings { minimize: false, ..settings(&question) }.threads(1);
        let results = search::random_dfs(&initial(&table).0, &settings, RandomDfs { seed, probes: Some(5) });
        let Some(file) = search::record::record(&results, &settings, Origin::default(), "random") else {
            continue;
        };
        let model = trace::model::Model::new(file);
        for (step, state) in
            search::replay(&results.trace.unwrap(), &settings.delivery).unwrap().iter().enumerate()
        {
            let shown: Vec<_> =
                (0..model.nodes()).flat_map(|node| pending::messages(&model, node, step)).collect();
            assert_eq!(shown.len(), state.network().len());
            let open = shown
                .iter()
                .filter(|message| message.blocked.is_none())
                .map(|message| model.sentence(&trace::file::Happening::Deliver { message: message.id }, 80));
            let events = state.events(&settings.delivery).into_iter().map(|event| event.to_string());
            let deliveries: BTreeSet<String> = events.filter(|event| event.contains("receives")).collect();
            assert_eq!(open.collect::<BTreeSet<_>>(), deliveries);
            steps += 1;
        }
    }
    assert!(steps > 300, "{steps}");
}

const RELAYS: u8 = 3;

/// Passes on messages with a time to live, by seeded rules. Every delivery changes it, because on unordered networks Stateright
/// does not consume a message that has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
struct Relay {
    seed: u64,
    state: u8,
}

impl Relay {
    /// Returns receivers and messages.
    fn relay(&mut self, ttl: u8) -> Vec<(u8, u8)> {
        let dice = &mut Dice::new(self.seed << 16 | u64::from(self.state) << 8 | u64::from(ttl));
        self.state = (self.state + 1 + dice.below(3)) % 4;
        (0..ttl.min(2)).map(|_| (dice.below(RELAYS), dice.below(ttl))).collect()
    }

    fn all(seed: u64) -> impl Iterator<Item = Self> {
        (0..u64::from(RELAYS)).map(move |me| Self { seed: seed * 8 + me, state: 0 })
    }

    fn start(seed: u64, links: Links) -> State {
        let mut system = System::new();
        system.set_links(links);
        (0..).zip(Self::all(seed)).for_each(|(me, relay)| system.add(address(me), relay).unwrap());
        State::initial(&system).unwrap()
    }
}

impl Node for Relay {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        self.on_message(ctx.address(), 3, ctx);
    }

    fn on_message(&mut self, _: Address, ttl: u8, ctx: &mut Context<u8, ()>) {
        self.relay(ttl).into_iter().for_each(|(to, ttl)| ctx.send(address(to), ttl));
    }
}

impl Actor for Relay {
    type Msg = u8;
    type Timer = ();
    type State = Self;
    type Storage = ();
    type Random = ();

    fn on_start(&self, id: Id, _: &Option<()>, out: &mut Out<Self>) -> Self {
        let mut state = Cow::Borrowed(self);
        self.on_msg(id, &mut state, id, 3, out);
        *state
    }

    fn on_msg(&self, _: Id, state: &mut Cow<'_, Self>, _: Id, ttl: u8, out: &mut Out<Self>) {
        state.to_mut().relay(ttl).into_iter().for_each(|(to, ttl)| out.send(usize::from(to).into(), ttl));
    }
}

#[test]
fn stateright_agrees() {
    let mut total = 0;
    for seed in 0..6 {
        for (links, network, lossy) in [
            (Links::AtMostOnce, Network::new_unordered_nonduplicating([]), LossyNetwork::No),
            (Links::ReliableFifo, Network::new_ordered([]), LossyNetwork::No),
            (Links::Fifo, Network::new_ordered([]), LossyNetwork::Yes),
        ] {
            let (recorder, states) = StateRecorder::new_with_accessor();
            let model =
                ActorModel::new((), ()).actors(Relay::all(seed)).init_network(network).lossy_network(lossy);
            let model = model.property(Expectation::Always, "runs to the end", |_, _| true);
            let count = model.checker().visitor(recorder).spawn_bfs().join().unique_state_count() as u64;
            let theirs: BTreeSet<Vec<Relay>> = states()
                .iter()
                .map(|state| state.actor_states.iter().map(|relay| **relay).collect())
                .collect();

            let ours = Arc::new(Mutex::new(BTreeSet::new()));
            let seen = Arc::clone(&ours);
            let note = Predicate::holds("noted", move |view| {
                seen.lock()
                    .unwrap()
                    .insert((0..RELAYS).map(|me| *view.node::<Relay>(address(me)).unwrap()).collect());
                true
            });
            let results = search::bfs(&Relay::start(seed, links), &Settings::default().invariant(note));
            assert_eq!(
                (&results.verdict, &*ours.lock().unwrap()),
                (&Verdict::Exhausted, &theirs),
                "{links} {seed}"
            );
            // A loss is a step of its own in Stateright, which adds states.
            if links != Links::Fifo {
                assert_eq!(results.stats.states, count, "{links} {seed}");
                total += count;
            }
        }
    }
    assert!(total > 5_000, "{total}");
}

#[test]
fn reductions_switch_themselves_off() {
    let (start, settings) =
        (Relay::start(1, Links::Fifo), Settings { symmetry: true, ..Settings::default() });
    let plain = search::bfs(&start, &Settings::default());
    let searched = BreadthFirst::new(&settings).reduce(true).run(&[start]);
    assert!(
        matches!(searched.reduction, Some(Reduction::Off { reason, .. }) if reason.contains("out of the network"))
    );
    let coverage = &searched.results.coverage;
    assert!(coverage.symmetry.starts_with("off") && coverage.commutation.starts_with("off"), "{coverage}");
    assert_eq!(searched.results.stats.digests, plain.stats.digests);
}

#[test]
fn a_profile_blames_messages_in_flight_and_no_duplicates() {
    let profile = search::profile(&Relay::start(1, Links::AtMostOnce), &Settings::default());
    let messages = profile.rows.iter().find(|row| matches!(row.item, search::ProfileItem::Message { .. }));
    assert!(messages.unwrap().without < profile.states && profile.repeats.is_empty());
}

/// Passes a token to a node of its choice.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Passer;

impl Node for Passer {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        if ctx.address() == address(0) {
            ctx.send(address(1), ());
        }
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), ()>) {
        let next = ctx.choose([address(0), address(1)]);
        ctx.send(next, ());
    }
}

#[test]
fn a_token_is_not_missing_while_its_receiver_chooses() {
    let mut system = System::new();
    system.set_links(Links::Fifo);
    (0..2).for_each(|me| system.add(address(me), Passer).unwrap());
    let start = State::initial(&system).unwrap();
    let settings =
        Settings::default().invariant(Predicate::holds("one token", |view| view.envelopes().len() == 1));
    let results = search::bfs(&start, &settings);
    assert_eq!((results.verdict, results.stats.states), (Verdict::Exhausted, 8));
    assert!(search::random_dfs(&start, &settings, RandomDfs { seed: 0, probes: Some(2) }).trace.is_none());
    let choosing = start.step(&start.events(&settings.delivery)[0], &settings.delivery).unwrap();
    assert_eq!((choosing.network().len(), choosing.view().envelopes().len()), (0, 1));
}
