//! Links that consume their messages: state counts against Stateright's networks, and what they rule out.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use framework::testing::{Links, Predicate, System};
use framework::{Address, Context, Node};
use search::{Reduction, Settings, State, Verdict};
use search_tests::dice::Dice;
use search_tests::queries::{self, bfs, random_dfs};
use serde::{Deserialize, Serialize};
use stateright::actor::{Actor, ActorModel, Id, LossyNetwork, Network, Out};
use stateright::{Checker, Expectation, Model, StateRecorder};

fn address(node: u8) -> Address {
    Address::server(u16::from(node) + 1)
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
            let results = bfs(&Relay::start(seed, links), &Settings::default().invariant(note));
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
fn reductions_switch_themselves_off_on_reliable_links() {
    let (start, settings) =
        (Relay::start(1, Links::ReliableFifo), Settings { symmetry: true, ..Settings::default() });
    let plain = bfs(&start, &Settings::default());
    let searched = queries::reduced(&[start], &settings);
    assert!(
        matches!(searched.details.reduction, Some(Reduction::Off { reason, .. }) if reason.contains("reliable links"))
    );
    let coverage = &searched.results.coverage;
    assert!(coverage.symmetry.starts_with("off") && coverage.commutation == "on", "{coverage}");
    assert_eq!(searched.results.stats.digests, plain.stats.digests);
}

#[test]
fn a_profile_blames_messages_in_flight_and_no_duplicates() {
    let profile = search::Query::default().profile(&Relay::start(1, Links::AtMostOnce));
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
    let results = bfs(&start, &settings);
    assert_eq!((results.verdict, results.stats.states), (Verdict::Exhausted, 8));
    assert!(random_dfs(&start, &settings, 0, Some(2)).trace.is_none());
    let choosing = start.step(&start.events(&settings.delivery)[0], &settings.delivery).unwrap();
    assert_eq!((choosing.network().len(), choosing.view().envelopes().len()), (0, 1));
}
