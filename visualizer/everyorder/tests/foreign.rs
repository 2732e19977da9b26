//! Foreign nodes against an equal native node, and with views and libraries that are wrong.
#![cfg(test)]

use std::cell::Cell;
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use everyorder::foreign::{Checked, Codec, Foreign, Host, Identity, Opaque, Outputs, check};
use framework::testing::{Action, Payload, Predicate, System, SystemError, decode};
use framework::{Address, Context, Durable, Node};
use search::{Query, Results, Settings, State, Strategy};
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize};

const TICK: Duration = Duration::from_millis(1);

fn ring() -> [(Address, Address); 2] {
    [(1, 2), (2, 1)].map(|(own, peer)| (Address::server(own), Address::server(peer)))
}

/// Two nodes outbid each other up to 4. Each sends before it persists, so crashes within handlers matter.
#[derive(Debug)]
struct Bidder(Address);

impl Foreign for Bidder {
    type Live = Rc<Cell<u8>>;
    type View = u8;
    type Message = u8;
    type Timer = ();
    type Disk = u8;

    fn start(&self, disk: Option<u8>, out: &mut Outputs<Self>) -> Self::Live {
        out.set_timer((), TICK);
        Rc::new(Cell::new(disk.unwrap_or(0)))
    }
    fn on_message(&self, live: &mut Self::Live, _: Address, bid: &u8, out: &mut Outputs<Self>) {
        if (live.get()..4).contains(bid) {
            live.set(bid + 1);
            out.send(self.0, live.get());
            out.persist(&live.get());
            out.cancel_timer(());
        }
    }
    fn on_timer(&self, live: &mut Self::Live, _: &(), out: &mut Outputs<Self>) {
        out.send(self.0, live.get());
    }
    fn view(&self, live: &Self::Live) -> u8 {
        live.get()
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct NativeBidder(Address, u8);

impl Node for NativeBidder {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        ctx.set_timer((), TICK);
    }
    fn recover(&mut self, disk: Option<Durable>, ctx: &mut Context<u8, ()>) {
        self.1 = disk.map_or(0, |disk| disk.to().unwrap());
        self.init(ctx);
    }
    fn on_message(&mut self, _: Address, bid: u8, ctx: &mut Context<u8, ()>) {
        if (self.1..4).contains(&bid) {
            self.1 = bid + 1;
            ctx.send(self.0, self.1);
            ctx.persist(self.1);
            ctx.cancel_timer(());
        }
    }
    fn on_timer(&mut self, _: (), ctx: &mut Context<u8, ()>) {
        ctx.send(self.0, self.1);
    }
}

fn bidders(host: &Host) -> Result<System, SystemError> {
    let mut system = System::new();
    ring().into_iter().try_for_each(|(own, peer)| host.add(&mut system, own, Bidder(peer)))?;
    Ok(system)
}

/// A single node with a visible and a hidden number, which the actions 0 and 1 change.
#[derive(Debug)]
struct Machine(Rule);

type Rule = fn((u8, u8), u8) -> (u8, u8);

impl Foreign for Machine {
    type Live = (u8, u8);
    type View = u8;
    type Message = ();
    type Timer = u8;
    type Disk = ();

    fn start(&self, _: Option<()>, _: &mut Outputs<Self>) -> (u8, u8) {
        (0, 0)
    }
    fn on_message(&self, _: &mut (u8, u8), _: Address, _: &(), _: &mut Outputs<Self>) {}
    fn on_timer(&self, live: &mut (u8, u8), action: &u8, _: &mut Outputs<Self>) {
        *live = self.0(*live, *action);
    }
    fn view(&self, live: &(u8, u8)) -> u8 {
        live.0
    }
}

fn machine(rule: Rule) -> impl Fn(&Host) -> Result<System, SystemError> {
    move |host| {
        let mut system = System::new();
        host.add(&mut system, Address::server(1), Machine(rule))?;
        (0..2_u8).try_for_each(|action| system.add_action(Action::new(action)))?;
        Ok(system)
    }
}

fn below(limit: u8) -> Settings {
    Settings::default()
        .invariant(Predicate::holds("low", move |view| view.nodes::<u8>().all(|(_, n)| *n < limit)))
}

fn bfs(start: &State, settings: &Settings) -> Results {
    Query::new(settings.clone()).run(start).unwrap().results
}

fn walks(start: &State, settings: &Settings) -> Results {
    let mut query = Query::new(settings.clone());
    (query.strategy, query.seed, query.probes) = (Strategy::Random, 1, Some(100));
    query.run(start).unwrap().results
}

fn guided(start: &State, settings: &Settings) -> Results {
    let mut query = Query::new(settings.clone().max_states(20_000));
    (query.strategy, query.seed) = (Strategy::Guided, 1);
    query.run(start).unwrap().results
}

fn ending(checked: &Checked) -> (&str, bool) {
    (checked.results.verdict.word(), checked.confirmed)
}

#[test]
fn a_complete_view_gives_the_states_of_a_native_node() {
    let (mut native, settings) = (System::new(), Settings::default().crashes(2).restarts(2));
    ring().into_iter().for_each(|(own, peer)| native.add(own, NativeBidder(peer, 0)).unwrap());
    let expected = bfs(&State::initial(&native).unwrap(), &settings).stats;
    let checked = check(Identity::View, bidders, &settings, bfs).unwrap();
    assert_eq!(checked.results.stats.levels, expected.levels);
    assert!(expected.states > 500, "{expected:?}");
    assert!(
        checked.to_string().contains("visited\nidentity: view; the audit found no difference in all "),
        "{checked}"
    );
    assert!(checked.audit.unwrap().comparisons > 100);
}

#[test]
fn history_identity_merges_nothing_and_counts_as_memory() {
    let search =
        |settings: Settings| check(Identity::History, machine(|live, _| live), &settings, bfs).unwrap();
    let checked = search(Settings::default().max_depth(4));
    assert_eq!(checked.results.stats.levels, [1, 2, 4, 8, 16]);
    assert!(checked.to_string().ends_with("identity: input history"));
    assert_eq!(
        ending(&search(Settings { max_memory: Some(4 << 20), ..Settings::default() })).0,
        "budget-memory"
    );
}

#[test]
fn every_strategy_has_a_confirmed_trace_and_ignores_threads() {
    for identity in [Identity::History, Identity::View] {
        for strategy in [bfs, walks, guided] {
            let found = check(identity, bidders, &below(4).max_depth(20), strategy).unwrap();
            assert_eq!(
                (ending(&found), found.results.trace.as_ref().unwrap().events.len()),
                (("violated", true), 5)
            );
            let [one, four] = [1, 4].map(|threads| {
                let settings = below(5).max_depth(7).crashes(1).restarts(1).threads(threads);
                let Results { verdict, stats, .. } =
                    check(identity, bidders, &settings, strategy).unwrap().results;
                (verdict, stats.states, stats.digests)
            });
            assert_eq!(one, four);
        }
    }
}

#[test]
fn a_view_that_hides_a_bug_fails_its_audit() {
    // The first action is hidden, and decides the second step.
    let system =
        machine(|(shown, hidden), action| if shown == 0 { (1, action) } else { (1 + hidden, hidden) });
    assert_eq!(ending(&check(Identity::History, &system, &below(2), bfs).unwrap()), ("violated", true));
    let checked = check(Identity::View, &system, &below(3), bfs).unwrap();
    assert_eq!(ending(&checked), ("nondeterministic", false));
    assert!(!checked.results.coverage.exhausted);
    let text = checked.to_string();
    assert!(["too coarse", "[start; 0", "[start; 1"].iter().all(|part| text.contains(part)), "{text}");
}

#[test]
fn the_audit_overrules_a_search_that_noticed_nothing() {
    let system =
        machine(|(shown, hidden), action| if shown == 0 { (1, action) } else { (1 + hidden, hidden) });
    let strategy = |start: &State, settings: &Settings| {
        let step = |state: &State, i: usize| {
            state.step(&state.events(&settings.delivery)[i], &settings.delivery).unwrap()
        };
        step(&step(start, 0), 0);
        let results = bfs(start, &settings.clone().max_depth(0));
        step(start, 1);
        assert_eq!(results.verdict.word(), "budget-depth");
        results
    };
    assert_eq!(ending(&check(Identity::View, system, &below(2), strategy).unwrap()).0, "nondeterministic");
}

#[test]
fn a_full_ledger_keeps_the_same_sample_for_any_threads() {
    let system = machine(|(shown, _), action| (shown.wrapping_mul(2) + action, 0));
    let audit = |threads, max_memory| {
        let settings = Settings { max_memory, ..Settings::default() }.threads(threads);
        check(Identity::View, &system, &settings, bfs).unwrap().audit.unwrap()
    };
    let (all, sample) = (audit(1, None), audit(1, Some(16 << 20)));
    assert!(!all.sampled && sample.sampled && (1..all.comparisons).contains(&sample.comparisons));
    assert_eq!(sample, audit(4, Some(16 << 20)));
}

#[test]
fn a_finding_that_does_not_recur_is_withdrawn() {
    static STEP: AtomicU64 = AtomicU64::new(1);
    let strategy = |start: &State, settings: &Settings| {
        let results = bfs(start, settings);
        STEP.store(0, Relaxed);
        results
    };
    let system = machine(|(shown, _), _| (shown + STEP.load(Relaxed) as u8, 0));
    let checked = check(Identity::History, system, &below(2), strategy).unwrap();
    assert_eq!(ending(&checked), ("nondeterministic", false));
    assert!(checked.to_string().contains("did not recur") && checked.results.trace.is_none());
}

#[test]
fn panics_and_nondeterminism_of_the_library_are_findings() {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    let search =
        |rule| check(Identity::History, machine(rule), &Settings::default().max_depth(5), bfs).unwrap();
    assert_eq!(ending(&search(|_, _| (CALLS.fetch_add(1, Relaxed) as u8, 0))), ("nondeterministic", false));
    assert_eq!(
        ending(&search(|(shown, _), _| ([1, 2, 3][usize::from(shown)], 0))),
        ("handler-panicked", true)
    );
}

#[test]
fn walks_continue_on_live_objects() {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    let system = machine(|live, _| {
        CALLS.fetch_add(1, Relaxed);
        live
    });
    let checked = check(Identity::History, system, &Settings::default().max_depth(100), walks).unwrap();
    // With a replay for each of the two runs of a step, it would be 100 calls a step.
    assert!(checked.results.stats.states >= 10_000 && CALLS.load(Relaxed) < 12_000, "{CALLS:?}");
}

#[test]
fn a_node_comes_back_from_its_bytes_and_from_no_others() {
    let trace = check(Identity::History, bidders, &below(4), bfs).unwrap().results.trace.unwrap();
    let end = search::replay(&trace, &Settings::default().delivery).unwrap().pop().unwrap();
    let new = State::initial(&bidders(&Host::default()).unwrap()).unwrap();
    let mut bytes = Vec::new();
    end.local(0).node.encode_into(&mut bytes).unwrap();
    assert_eq!(new.local(0).node.rebuild(&bytes).unwrap().value(), end.local(0).node.value());
    assert!(new.local(1).node.rebuild(&bytes).is_err(), "another configuration");
    assert!(new.local(0).node.rebuild(&bytes[..bytes.len() - 1]).is_err());
    *bytes.last_mut().unwrap() = 0;
    assert!(new.local(0).node.rebuild(&bytes).is_err(), "the inputs do not lead to the view");
}

#[test]
fn symmetry_does_not_swap_foreign_nodes() {
    let [off, on] = [false, true].map(|symmetry| {
        let checked = check(Identity::View, bidders, &Settings { symmetry, ..Settings::default() }, bfs);
        checked.unwrap().results.stats.levels
    });
    assert_eq!(off, on);
}

#[test]
fn an_opaque_message_has_a_kind_and_fields() {
    #[derive(Clone)]
    struct Packet(u8);
    impl Codec for Packet {
        fn encode(&self) -> Vec<u8> {
            vec![self.0]
        }
        fn decode(bytes: &[u8]) -> Option<Self> {
            bytes.first().copied().map(Self)
        }
        fn kind(&self) -> &'static str {
            "Vote"
        }
        fn describe<S: SerializeStruct>(&self, fields: &mut S) -> Result<(), S::Error> {
            fields.serialize_field("term", &self.0)
        }
    }
    let message = Payload::new(Opaque(Packet(7))).unwrap();
    assert_eq!((&*message.kind(), &*message.value().to_string()), ("Vote", "Vote { term: 7 }"));
    assert_eq!(format!("{:?}", message.like(message.bytes()).unwrap()), "Vote { term: 7 }");
    assert!(decode::<Opaque<Packet>>(&[0]).is_err());
}
