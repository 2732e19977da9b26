//! Proofs on links that consume messages, and the cases in which their short cuts must not apply.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use everyorder::search::{self, Conclusion, Settings};
use everyorder::testing::Event;
use everyorder::{Address, Check, Context, Links, Model, Node, Predicate, StepPredicate, Strategy};
use serde::{Deserialize, Serialize};

use crate::protocols;

fn check(name: &str, size: u8, links: Links) -> Check {
    Check::new(protocols::model(name, size).unwrap()).links(links)
}

/// Returns the details of a check, which must have this conclusion.
#[track_caller]
pub(crate) fn concludes(conclusion: Conclusion, check: Check) -> String {
    search::certify_proofs();
    let report = check.verbose().run();
    assert_eq!(report.conclusion(), conclusion, "{report}");
    report.to_string()
}

#[test]
fn protocols_with_retries_are_proved_on_ordered_links() {
    for (name, size) in [("wait", 3), ("bit", 4), ("pb-tcp", 2)] {
        concludes(Conclusion::Passed, check(name, size, Links::Fifo).reduce().max_states(1_000));
        concludes(Conclusion::Passed, check(name, size, Links::Fifo).auto());
        let details = concludes(Conclusion::Passed, check(name, size, Links::ReliableFifo).auto());
        assert!(details.contains("on links that may also lose messages"), "{details}");
    }
}

#[test]
fn protocols_that_need_order_fail_without_it_in_real_steps() {
    for (name, size) in [("bit", 4), ("pb-tcp", 2)] {
        let check = check(name, size, Links::AtMostOnce);
        for check in [check.clone().reduce(), check.auto()] {
            let report = check.run();
            assert!(report.to_string().contains("violated invariant; expected: in order"), "{report}");
            let trace = report.results.trace.as_ref().unwrap();
            let states = search::replay(trace, &Settings::default().delivery).unwrap();
            assert_eq!(states.len(), trace.events.len() + 1);
        }
    }
}

#[test]
fn the_default_search_finds_the_proof() {
    concludes(Conclusion::Passed, check("bit", 4, Links::ReliableFifo));
}

#[test]
fn a_protocol_that_needs_single_requests_is_proved_with_duplicates_between_servers() {
    concludes(Conclusion::Failed, check("abd", 2, Links::Duplicating).auto());
    for links in [Links::AtMostOnce, Links::Fifo, Links::ReliableFifo] {
        let details = concludes(Conclusion::Passed, check("abd", 2, links).auto());
        assert!(details.contains("duplicate the messages between servers visited 1,358 states"), "{details}");
    }
}

#[test]
fn the_plain_search_keeps_ignored_deliveries() {
    let states = |check: Check| check.run().results.stats.states;
    let check = check("synod", 2, Links::Fifo);
    assert!(states(check.clone().strategy(Strategy::Bfs, 0)) > 10 * states(check.reduce()));
}

#[test]
fn an_infinite_search_names_the_message_that_piles_up() {
    let check = check("wait", 3, Links::Fifo).max_states(20_000);
    for check in [check.clone().strategy(Strategy::Bfs, 0), check.deadlock()] {
        let text = concludes(Conclusion::Undecided, check);
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(text.contains("copies of `Data` from server1 to server2"), "{text}");
    }
}

const SINK: Address = Address::server(9);

/// Sends the numbers up to `last` at its start. With a `period`, it also sends 0 at every so many ticks.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Source {
    last: u8,
    period: Option<u8>,
    ticks: u8,
}

impl Node for Source {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        (1..=self.last).for_each(|number| ctx.send(SINK, number));
        if self.period.is_some() {
            ctx.set_timer((), Duration::from_millis(10));
        }
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.ticks = (self.ticks + 1) % self.period.unwrap();
        if self.ticks == 0 {
            ctx.send(SINK, 0);
        }
        ctx.set_timer((), Duration::from_millis(10));
    }
}

/// Counts the zeros up to 5, and follows the numbers of the first source. It ignores the rest.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Sink {
    zeros: u8,
    last: u8,
    has_gap: bool,
}

impl Node for Sink {
    type Message = u8;
    type Timer = ();

    fn on_message(&mut self, from: Address, number: u8, _: &mut Context<u8, ()>) {
        if number == 0 {
            self.zeros = 5.min(self.zeros + 1);
        } else if from == Address::server(1) {
            self.has_gap |= number != self.last + 1;
            self.last = number;
        }
    }
}

fn flow(sources: u16, source: &Source) -> Model {
    let model = Model::new().node(SINK, Sink::default());
    (1..=sources).fold(model, |model, number| model.node(Address::server(number), source.clone()))
}

#[test]
fn a_finding_on_weaker_links_does_not_count() {
    let model = || flow(4, &Source { last: 9, ..Source::default() });
    let check = |model| Check::new(model).links(Links::ReliableFifo).auto();
    let has_gap = Predicate::for_each("a gap", |_, sink: &Sink| sink.has_gap.into());

    assert!(concludes(Conclusion::Passed, check(model())).contains("on links that may also lose"));
    assert!(concludes(Conclusion::Passed, check(model().invariant(has_gap.not()))).contains("10,000 states"));
    concludes(Conclusion::GoalNotFound, check(model().goal(has_gap)));
}

#[test]
fn a_property_that_hangs_on_weaker_links_does_not_count() {
    static HAS_HUNG: AtomicBool = AtomicBool::new(false);
    let hangs_at_a_gap = Predicate::for_each("returns", |_, sink: &Sink| {
        if !sink.has_gap {
            return true.into();
        }
        HAS_HUNG.store(true, Ordering::Relaxed);
        loop {
            std::thread::park();
        }
    });

    let model = flow(4, &Source { last: 9, ..Source::default() }).invariant(hangs_at_a_gap);
    let details = concludes(Conclusion::Passed, Check::new(model).links(Links::ReliableFifo).auto());
    assert!(details.contains("10,000 states") && HAS_HUNG.load(Ordering::Relaxed), "{details}");
}

#[test]
fn auto_goes_as_far_without_a_reduction_as_the_default_search() {
    let reads_network = Predicate::holds("few", |view| view.envelopes().len() < 100);
    let model = flow(7, &Source { last: 7, ..Source::default() }).invariant(reads_network);
    let details = concludes(Conclusion::Passed, Check::new(model).links(Links::ReliableFifo).auto());
    assert!(details.contains("2,097,152 states"), "{details}");
}

#[test]
fn properties_still_see_ignored_deliveries() {
    let model = || flow(2, &Source { last: 2, ..Source::default() });
    let is_busy = Predicate::holds("busy", |view| !view.envelopes().is_empty());
    let is_of_first = StepPredicate::new("of the first", |step| {
        matches!(step.event, Event::Deliver(envelope) if envelope.from == Address::server(1)).into()
    });
    for model in [model().invariant(is_busy), model().step_invariant(is_of_first)] {
        concludes(Conclusion::Failed, Check::new(model).links(Links::AtMostOnce).reduce());
    }
}

#[test]
fn a_loop_of_several_steps_is_unrolled_unless_it_is_cut() {
    let few = Predicate::for_each("few zeros", |_, sink: &Sink| (sink.zeros < 5).into());
    let early = Predicate::for_each("early", |_, source: &Source| (source.ticks < 2).into());
    let model = || flow(1, &Source { period: Some(3), ..Source::default() });

    for links in [Links::AtMostOnce, Links::Fifo] {
        let check = |model| Check::new(model).links(links).reduce().max_states(100);
        concludes(Conclusion::Passed, check(model()));
        // Before the second tick nothing reaches the sink.
        concludes(Conclusion::Vacuous, check(model().invariant(few.clone()).assume(early.clone())));

        let report = check(model().invariant(few.clone())).run();
        assert_eq!(report.results.trace.as_ref().unwrap().events.len(), 5 * 3 + 5, "{report}");
    }
}

#[test]
fn no_goal_is_reached_through_a_loop_that_violates_an_invariant() {
    let has_arrived = Predicate::for_each("arrived", |_, sink: &Sink| (sink.zeros > 0).into());
    let early = Predicate::for_each("early", |_, source: &Source| (source.ticks != 8).into());
    let of_state = early.clone();
    let of_step = StepPredicate::new("early", move |step| of_state.check(step.after));

    let model = flow(1, &Source { period: Some(10), ..Source::default() }).goal(has_arrived);
    for model in [model.clone().invariant(early), model.step_invariant(of_step)] {
        concludes(
            Conclusion::Failed,
            Check::new(model).links(Links::Fifo).reduce().max_states(10).accept_bound(),
        );
    }
}

#[test]
fn a_checkpoint_is_refused_if_an_edited_prune_cuts_its_loops() {
    let folder = tempfile::tempdir().unwrap();
    let check = |cut: u8| {
        let few = Predicate::for_each("few zeros", |_, sink: &Sink| (sink.zeros < 3).into());
        let model = flow(1, &Source { period: Some(10), ..Source::default() }).invariant(few);
        let late = Predicate::for_each("late", move |_, source: &Source| (source.ticks == cut).into());
        Check::new(model).links(Links::Fifo).prune(late).reduce().checkpoint(folder.path().join("search"))
    };
    let interrupted = check(99).configure(|settings| {
        let cancel = settings.cancel.clone();
        settings.progress = Some(std::sync::Arc::new(move |progress| {
            if progress.states >= 3 {
                cancel.cancel();
            }
        }));
    });
    concludes(Conclusion::Undecided, interrupted);

    let refusal = std::panic::catch_unwind(|| check(8).run().to_string()).unwrap_err();
    assert!(refusal.downcast_ref::<String>().unwrap().contains("differently than before"));
    concludes(Conclusion::Failed, check(99));
}

#[test]
fn auto_gives_up_on_an_endless_queue_that_no_reduction_avoids() {
    let run = |invariant| {
        let model = flow(1, &Source { last: 2, period: Some(1), ticks: 0 }).invariant(invariant);
        Check::new(model).links(Links::ReliableFifo).auto().max_states(200_000).verbose().run()
    };
    assert!(run(Predicate::for_each("no gap", |_, sink: &Sink| (!sink.has_gap).into())).is_ok());

    let report = run(Predicate::holds("no gap", |view| view.nodes::<Sink>().all(|(_, sink)| !sink.has_gap)));
    let text = report.to_string();
    assert!(
        text.contains("the partial-order reduction is off: the invariant `no gap` is not written"),
        "{text}"
    );
    assert!(text.contains("next: to accept that bound, use `.capacity(5)`"), "{text}");
    assert!(text.contains("until its memory was full") && report.results.stats.bytes < 1 << 30, "{text}");
}

#[test]
fn a_report_names_what_kept_a_reduction_off_at_any_limit() {
    let whole = Predicate::holds("no gap", |view| view.nodes::<Sink>().all(|(_, sink)| !sink.has_gap));
    let model = flow(8, &Source { last: 8, period: None, ticks: 0 }).invariant(whole);
    let check = Check::new(model).links(Links::ReliableFifo);

    for limit in [30_000, 100_000, 200_000] {
        let text = check.clone().auto().max_states(limit).run().to_string();
        assert!(text.contains("the partial-order reduction is off: the invariant `no gap`"), "{text}");
    }

    let text = check.default_states(30_000).run().to_string();
    assert!(text.contains("reduction is off"), "{text}");
}
