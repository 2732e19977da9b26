//! Liveness checks raise no false alarm over lossy links, reset timers and choices, and still find real stalls there.

use std::time::Duration;

use framework::testing::{Guidance, Healing, Links, Outcome, Predicate, System, View};
use framework::{Address, Context, Node};
use search::{FinishAnswer, Liveness, Query, Settings, State, Verdict};
use search_tests::queries::{self, can_always_finish};
use serde::{Deserialize, Serialize};

const NODE: Address = Address::server(1);
const MS: Duration = Duration::from_millis(1);

fn start(node: impl Node, links: Links) -> State {
    let mut system = System::new();
    system.set_links(links);
    system.add(NODE, node).unwrap();
    State::initial(&system).unwrap()
}

/// Sends itself `true` and then `false` in every round, and is done when it heeds a `true`.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Rounds {
    heeds: bool,
    done: bool,
}

impl Node for Rounds {
    type Message = bool;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<bool, ()>) {
        ctx.choose([1, 2]);
        ctx.send(NODE, true);
        ctx.send(NODE, false);
    }

    fn on_message(&mut self, _: Address, ends: bool, ctx: &mut Context<bool, ()>) {
        if ends { self.done |= self.heeds } else { self.init(ctx) }
    }
}

#[test]
fn a_message_is_not_starved_by_losses_or_open_choices() {
    let done = Predicate::holds("done", |view| view.node::<Rounds>(NODE).is_some_and(|node| node.done));
    for links in [Links::Duplicating, Links::Fifo, Links::ReliableFifo] {
        let verdict = |heeds| {
            let mut query = Query::default();
            query.liveness.push(Liveness::Eventually(done.clone()));
            query.run(&start(Rounds { heeds, done: false }, links)).unwrap().results.verdict.word()
        };
        // Where messages stay in the network, a round changes nothing.
        let ignored = if links.consume() { "livelock" } else { "stuck" };
        assert_eq!([true, false].map(verdict), ["exhausted", ignored], "{links}");
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Alarm {
    Beat,
    Timeout,
}

/// Counts heartbeats, and starts over at a timeout. It gets far only if heartbeats postpone that.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Watchdog {
    resets: bool,
    beats: u8,
}

impl Node for Watchdog {
    type Message = ();
    type Timer = Alarm;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<(), Alarm>) {
        ctx.set_timer(Alarm::Beat, 10 * MS);
        ctx.set_timer(Alarm::Timeout, 35 * MS);
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), Alarm>) {
        if self.resets {
            ctx.reset_timer(Alarm::Timeout, 35 * MS);
        }
    }

    fn on_timer(&mut self, alarm: Alarm, ctx: &mut Context<(), Alarm>) {
        let (beats, length) = match alarm {
            Alarm::Beat => (self.beats.saturating_add(ctx.choose([1, 2])), 10 * MS),
            Alarm::Timeout => (0, 35 * MS),
        };
        self.beats = beats;
        ctx.send(NODE, ());
        ctx.reset_timer(alarm, length);
    }
}

#[test]
fn healed_runs_honor_resets_and_choices_on_all_links() {
    let is_far = |view: &View<'_>| view.node::<Watchdog>(NODE).unwrap().beats >= 30;
    let healing = Healing::new("far").within(500 * MS).when(|_, connected| connected.len() == 1);
    let guidance =
        Guidance::default().with_healing(healing.until(move |view, _| Outcome::from(is_far(view))));
    for (&links, resets) in Links::ALL.iter().flat_map(|links| [(links, true), (links, false)]) {
        let (start, settings) =
            (start(Watchdog { resets, beats: 0 }, links), Settings::default().max_states(3_000));
        let guided = queries::guided(&start, &settings, &guidance, 1);
        let verdict = &guided.results.verdict;
        if resets {
            assert!(
                guided.results.trace.is_none() && guided.details.reach.as_ref().unwrap().healed > Some(3),
                "{links}: {verdict}"
            );
        } else {
            assert!(matches!(verdict, Verdict::Livelock { .. }), "{links}: {verdict}");
            search::replay(&guided.results.trace.unwrap(), &settings.delivery).unwrap();
        }
        let answer =
            can_always_finish(&start, &settings.max_depth(3), &Predicate::holds("far", is_far)).answer;
        let FinishAnswer::NotDecided { probe: Some(probe), .. } = answer else { panic!("{answer:?}") };
        assert_eq!(probe.reached, if resets { probe.sampled } else { 0 }, "{links}");
    }
}
