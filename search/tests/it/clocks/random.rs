//! Every strategy against the [enumerator](super::digital), on random timed systems.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use framework::testing::{Guidance, Links, PendingTimer, Predicate, View};
use framework::{Address, Context, Drift, Durable, Node};
use search::{Liveness, Query, RandomDfs, Settings, State, Verdict};
use serde::{Deserialize, Serialize};

use super::digital::{Effect, Fields, Input, Kind, Reached, Table, Timer, Tuple, enumerate};
use super::times::check_times;
use super::{millis, start};
use crate::brute_force::Dice;
use crate::on_disk::search_on_disk;
use crate::random_systems::Naming;
use crate::sample::{seeds, share};
use crate::together::run_together;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Drawn {
    table: Table,
    number: u8,
    fields: Fields,
}

impl Drawn {
    fn handle(&mut self, input: Input, ctx: &mut Context<u8, u8>) {
        let option = ctx.choose(0..self.table.options(input));
        for effect in self.table.handle(self.number, &mut self.fields, input, option) {
            match effect {
                Effect::Send(to, message) => ctx.send(Address::server(u16::from(to) + 1), message),
                Effect::Cancel(value) => ctx.cancel_timer(value),
                Effect::Set(timer) => match timer.kind {
                    Kind::Lease => ctx.set_lease(timer.value, millis(self.table.millis(timer))),
                    Kind::Wait => ctx.set_wait(timer.value, millis(self.table.millis(timer))),
                    Kind::Plain => ctx.set_timer(timer.value, Duration::ZERO..=Duration::MAX),
                },
            }
        }
    }

    fn timer(&self, pending: &PendingTimer) -> Timer {
        let (value, length) = (*pending.timer.get().unwrap(), pending.length);
        let kind = match length.timed() {
            None => Kind::Plain,
            Some(_) if length.is_lease() => Kind::Lease,
            Some(_) => Kind::Wait,
        };
        let mut timers = (0..4).map(|ticks| Timer { value, kind, ticks });
        timers.find(|timer| millis(self.table.millis(*timer)) == length.timed().unwrap_or_default()).unwrap()
    }
}

impl Node for Drawn {
    type Message = u8;
    type Timer = u8;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<u8, u8>) {
        self.handle(Input::Init, ctx);
    }
    fn recover(&mut self, _: Option<Durable>, ctx: &mut Context<u8, u8>) {
        self.handle(Input::Recover, ctx);
    }
    fn on_message(&mut self, _: Address, message: u8, ctx: &mut Context<u8, u8>) {
        self.handle(Input::Message(message), ctx);
    }
    fn on_timer(&mut self, value: u8, ctx: &mut Context<u8, u8>) {
        self.handle(Input::Timer(value), ctx);
    }
}

fn tuple(view: &View<'_>) -> Tuple {
    let local = |address| {
        let node = view.node::<Drawn>(address)?;
        let mut timers: Vec<Timer> = view.timers(address).iter().map(|it| node.timer(it)).collect();
        timers.sort_unstable();
        Some((node.fields, timers))
    };
    view.addresses().map(local).collect()
}

/// Returns what `search` reaches under some settings.
fn reached(settings: &Settings, search: impl FnOnce(&Settings)) -> Reached {
    let reached = Arc::new(Mutex::new(Reached::default()));
    let (shared, is_overdue) = (Arc::clone(&reached), Predicate::never().while_leases_hold());
    search(&settings.clone().invariant(Predicate::holds("recorded", move |view| {
        let mut reached = shared.lock().unwrap();
        reached.all.insert(tuple(view));
        reached.in_time.extend((!is_overdue.check(view).is_ok()).then(|| tuple(view)));
        true
    })));
    std::mem::take(&mut reached.lock().unwrap())
}

/// A system that is small enough to enumerate.
struct Case {
    start: State,
    /// The same with so much drift that time rules out next to nothing.
    loose: State,
    settings: Settings,
    expected: Reached,
}

fn drawn(seed: u64) -> Option<Case> {
    let dice = &mut Dice::new(!seed);
    let (drifts, consumes, chooses) = (dice.once_in(2), dice.once_in(3), dice.once_in(4));
    let (nodes, crashes) = (2 + u8::from(dice.once_in(5)), u8::from(dice.once_in(4)));
    let table = Table { seed, nodes, drifts, consumes, chooses, crashes };
    let nodes = || (0..nodes).map(|number| Drawn { table, number, fields: Fields::default() });
    let links = if consumes { Links::AtMostOnce } else { Links::Duplicating };
    Some(Case {
        expected: enumerate(table, 3_000)?,
        start: start(nodes(), links, Some(Drift::percent(20 * u32::from(drifts)))),
        loose: start(nodes(), links, Some(Drift::percent(99))),
        settings: Settings::default().crashes(crashes.into()).restarts(crashes.into()).threads(1),
    })
}

#[test]
fn local_states_and_verdicts_are_those_of_integer_clocks() {
    let (mut compared, mut ruled_out) = (0, 0);
    for seed in seeds(800) {
        let _naming = Naming("clocks", seed);
        let Some(Case { start, loose, settings, expected }) = drawn(seed) else { continue };
        let exhaust =
            |settings: &Settings| assert_eq!(search::bfs(&start, settings).verdict, Verdict::Exhausted);
        assert_eq!(reached(&settings, exhaust), expected);
        compared += 1;

        let possible =
            reached(&settings.clone().max_states(2_000), |settings| drop(search::bfs(&loose, settings)));
        let impossible = possible.all.difference(&expected.all).next();
        ruled_out += u32::from(impossible.is_some());
        for target in impossible.into_iter().chain(expected.all.last()) {
            let unwanted = target.clone();
            let never = Predicate::holds("never", move |view| tuple(view) != unwanted);
            let results = search::bfs(&start, &settings.clone().invariant(never));
            check_times(&results, &settings);
            let end = results.trace.map(|trace| {
                trace
                    .events
                    .iter()
                    .fold(trace.start, |state, event| state.step(event, &settings.delivery).unwrap())
            });
            assert_eq!(end.map(|end| tuple(&end.view())).as_ref(), expected.all.get(target));
        }
    }
    eprintln!("{compared} systems were compared; in {ruled_out}, time ruled states out");
    assert!(compared > share(400) && ruled_out > share(80));
}

#[test]
fn every_strategy_and_storage_agrees() {
    for seed in seeds(160) {
        let _naming = Naming("clocks", seed);
        let Some(Case { start, settings, expected, .. }) = drawn(seed) else { continue };
        let numbers =
            |results: &search::Results| (results.stats.levels.clone(), results.stats.digests.clone());
        let (plain, starts) = (numbers(&search::bfs(&start, &settings)), std::slice::from_ref(&start));
        assert_eq!(numbers(&search_on_disk(starts, &settings, &mut Dice::new(seed), seed % 4 == 0)), plain);
        assert_eq!(numbers(&run_together(2, starts, &settings, false)[0].results), plain);

        // These analyses keep every zone.
        for liveness in [Liveness::CanFinish, Liveness::EventuallyAlways] {
            let analyze = |settings: &Settings| {
                let mut query = Query::new(settings.clone());
                query.liveness.push(liveness(Predicate::always()));
                assert_eq!(query.run(&start).unwrap().results.verdict, Verdict::Exhausted);
            };
            assert_eq!(reached(&settings, analyze), expected);
        }

        let walked = reached(&settings.max_states(2_000).max_depth(40), |settings| {
            let random = search::random_dfs(&start, settings, RandomDfs { seed, probes: Some(200) });
            let guided = search::guided(&start, settings, &Guidance::default(), seed).results;
            assert!(!random.verdict.is_failure() && !guided.verdict.is_failure());
        });
        assert!(walked.all.is_subset(&expected.all) && walked.in_time.is_subset(&expected.in_time));
    }
}
