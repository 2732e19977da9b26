//! Traces: they replay to the finding, are as short as possible, and know their start.

use framework::Address;
use framework::testing::{Event, Outcome, Predicate, StepPredicate, System};
use models::adversarial::{Logger, delivery_log};
use models::paxos::{self, Mistake, Proposer};
use models::{timer_ring, two_phase_commit};
use search::{Delivery, ReplayError, Results, Settings, State, StepError, Target, Trace, Verdict};
use search_tests::queries::{bfs, random_dfs};

const VALUES: [&str; 2] = ["x", "y"];

fn start(system: &System) -> State {
    State::initial(system).unwrap()
}

fn bad_paxos() -> State {
    start(&paxos::buggy_system(&VALUES, 3, Mistake::QuorumTooSmall))
}

fn agreement() -> Settings {
    Settings::default().invariant(paxos::agreement()).invariant(paxos::validity(&VALUES))
}

/// The trace ends as the verdict says, and every event is necessary.
fn check(results: &Results, settings: &Settings) {
    let trace = results.trace.as_ref().unwrap();
    let states = search::replay(trace, &settings.delivery).unwrap();
    assert_eq!(states.len(), trace.events.len() + 1);
    let last = states.last().unwrap().view();
    match &results.verdict {
        Verdict::Violated { invariant, outcome } => {
            let violated = settings.invariants.iter().find(|p| p.name() == invariant).unwrap();
            // The reason is that of the last state of the trace.
            assert_eq!(violated.explained(&last), *outcome);
            assert!(!outcome.is_ok() && !outcome.reason().is_empty());
        }
        Verdict::GoalFound { goal } => {
            assert!(settings.goals.iter().find(|p| p.name() == goal).unwrap().check(&last).is_ok());
        }
        other => panic!("{other}"),
    }
    assert!(search::is_one_minimal(trace, &Target::new(&results.verdict, settings)));
}

fn events(results: &Results) -> Vec<String> {
    results.trace.as_ref().unwrap().events.iter().map(ToString::to_string).collect()
}

#[test]
fn a_violation_of_paxos_is_the_shortest_and_the_same_with_any_number_of_threads() {
    for (mistake, acceptors) in [(Mistake::QuorumTooSmall, 3), (Mistake::ForgetsPromise, 1)] {
        let start = start(&paxos::buggy_system(&VALUES, acceptors, mistake));
        let mut first = None;
        for threads in [1, 2, 3, 8] {
            let settings = agreement().threads(threads);
            let results = bfs(&start, &settings);
            check(&results, &settings);
            let trace = results.trace.as_ref().unwrap();
            assert_eq!((trace.events.len(), trace.found_len, results.stats.depth), (10, 10, 10));
            let this = (events(&results), results.verdict.clone(), results.stats.digests.clone());
            assert_eq!(*first.get_or_insert(this.clone()), this);
        }
    }
}

#[test]
fn the_counterexample_names_the_decisions() {
    let results = bfs(&bad_paxos(), &agreement());
    let Verdict::Violated { invariant, outcome } = &results.verdict else { panic!("{}", results.verdict) };
    assert_eq!(invariant, "agreement");
    assert_eq!(outcome.reason(), "proposer1 decided x, but proposer2 decided y");
    let blame: Vec<String> = outcome.blame().iter().map(ToString::to_string).collect();
    assert_eq!(blame, ["proposer1.decision", "proposer2.decision"]);
}

/// Effects follow their causes: the rounds of the proposers are only interleaved as far as their meeting at one
/// acceptor, and the fixed last event, require.
#[test]
fn a_trace_is_in_reading_order() {
    let results = bfs(&bad_paxos(), &agreement());
    let events = events(&results);
    let about = |i: usize| if events[i].contains("proposer1") { 1 } else { 2 };
    let changes = (1..events.len()).filter(|i| about(*i) != about(i - 1)).count();
    assert!(changes <= 3, "{events:#?}");
}

#[test]
fn reading_order_ends_in_the_state_that_was_found() {
    let paxos = start(&paxos::system(&VALUES, 3));
    let ring = start(&timer_ring::system(2, 2));
    let commit = start(&two_phase_commit::system(3));
    for (start, goal) in [
        (paxos, paxos::decided()),
        (ring, timer_ring::all_spent()),
        (commit.clone(), two_phase_commit::all_committed()),
        (commit, two_phase_commit::all_aborted()),
    ] {
        for minimize in [false, true] {
            let settings = Settings { minimize, ..Settings::default().goal(goal.clone()) };
            let results = bfs(&start, &settings);
            check(&results, &settings);
            let trace = results.trace.as_ref().unwrap();
            // The search is breadth-first, so every event is necessary; only the order may differ.
            assert_eq!(trace.events.len(), trace.found_len);
            assert_eq!(trace.found_len, results.stats.depth as usize);
            let end = search::replay(trace, &settings.delivery).unwrap().pop().unwrap();
            let found = results.goal_state().unwrap();
            if !minimize {
                assert!(end.is_same_state(found));
                let sorted = |mut events: Vec<Event>| {
                    events.sort();
                    events
                };
                assert_eq!(sorted(trace.events.clone()), sorted(found.history()));
            }
            assert_eq!((found.depth() as usize, found.history().len()), (trace.found_len, trace.found_len));
        }
    }
}

#[test]
fn a_trace_of_a_stage_includes_its_past() {
    let begin = bad_paxos();
    let decided = Settings::default().goal(paxos::decided());
    let first = bfs(&begin, &decided);
    let stage = first.goal_state().unwrap();
    assert_eq!((first.stats.depth, stage.depth()), (5, 5));

    let settings = agreement();
    let results = bfs(stage, &settings);
    check(&results, &settings);
    let trace = results.trace.as_ref().unwrap();
    assert_eq!((trace.start.depth(), trace.events.len(), results.stats.depth), (5, 5, 10));
    assert_eq!(results.stats.levels[..5], [0; 5]);
    // The past and the trace together lead from the initial state to the violation.
    let whole = search::Trace {
        start: begin,
        events: trace.start.history().into_iter().chain(trace.events.clone()).collect(),
        found_len: 10,
    };
    let end = search::replay(&whole, &settings.delivery).unwrap().pop().unwrap();
    assert!(!paxos::agreement().check(&end.view()).is_ok());
    assert_eq!((end.depth(), end.history()), (10, whole.events));
}

#[test]
fn a_random_trace_is_minimized_to_the_same_violation() {
    let begin = bad_paxos();
    let mut first = None;
    for threads in [1, 2, 3, 8] {
        let settings = agreement().max_depth(60).threads(threads);
        let results = random_dfs(&begin, &settings, 1, Some(5_000));
        check(&results, &settings);
        let trace = results.trace.as_ref().unwrap();
        assert!(trace.found_len >= 2 * trace.events.len(), "{} {}", trace.found_len, trace.events.len());
        let this = (events(&results), results.verdict.clone(), results.stats.digests.clone());
        assert_eq!(*first.get_or_insert(this.clone()), this);
    }
}

#[test]
fn a_trace_that_is_not_minimized_is_the_path_of_the_search() {
    let settings = Settings { minimize: false, ..agreement().max_depth(60) };
    let results = random_dfs(&bad_paxos(), &settings, 7, Some(5_000));
    let trace = results.trace.as_ref().unwrap();
    assert_eq!(trace.events.len(), trace.found_len);
    search::replay(trace, &settings.delivery).unwrap();
    let shorter =
        search::minimize(&trace.start, trace.events.clone(), &Target::new(&results.verdict, &settings));
    assert!(shorter.len() < trace.events.len());
    assert!(!search::is_one_minimal(trace, &Target::new(&results.verdict, &settings)));

    // With fewer steps it is not as short, but still shows the violation.
    let within = |steps| {
        let target = Target::new(&results.verdict, &settings).within(steps);
        search::minimize(&trace.start, trace.events.clone(), &target)
    };
    let lengths: Vec<usize> = (0..40)
        .map(|times| {
            let events = within(times * trace.events.len() as u64);
            let shown =
                search::replay(&Trace { events: events.clone(), ..trace.clone() }, &settings.delivery);
            let last = shown.unwrap().pop().unwrap();
            assert!(!settings.invariants[0].check(&last.view()).is_ok(), "{events:#?}");
            events.len()
        })
        .collect();
    assert!(lengths.is_sorted_by(|more, less| more >= less), "{lengths:?}");
    assert_eq!((lengths[0], lengths.last()), (trace.events.len(), Some(&shorter.len())));
}

/// A long run consists of heartbeats, most of which bring their node back to where it was.
#[test]
fn detours_of_nodes_are_left_out_at_once() {
    let settings = agreement();
    let results = bfs(&bad_paxos(), &settings);
    let trace = results.trace.as_ref().unwrap();
    let states = search::replay(trace, &settings.delivery).unwrap();
    let changes_nothing = |event: &Event, after: &State| {
        after.step(event, &settings.delivery).is_ok_and(|again| again.is_same_state(after))
    };
    let copies = |(event, after)| if changes_nothing(event, after) { 100 } else { 1 };
    let steps = trace.events.iter().zip(&states[1..]);
    let long: Vec<Event> = steps.flat_map(|step| std::iter::repeat_n(step.0.clone(), copies(step))).collect();
    assert!(long.len() > 300, "{}", long.len());
    // Enough to repeat the events twice, and not for trying to leave out one after the other.
    let target = Target::new(&results.verdict, &settings).within(2 * long.len() as u64);
    let short = search::minimize(&trace.start, long, &target);
    assert_eq!(short.len(), trace.events.len());
}

/// A search without a trace of its own, as that of a run, gets the reason that holds at the end of the shortened one.
/// The last two messages of twelve exist only after eleven and twelve firings, but any two messages show the same.
#[test]
fn other_messages_stand_in_for_those_that_no_longer_exist() {
    let start = start(&delivery_log(1, 12));
    let at_most_one = Predicate::for_each("at most one message", |_, logger: &Logger| {
        if logger.log.len() < 2 { Outcome::holds() } else { Outcome::fails("there are two") }
    });
    let settings = Settings::default().invariant(at_most_one);
    let mut state = start.clone();
    let mut take = |is_next: &dyn Fn(&Event) -> bool| {
        let event = state.events(&settings.delivery).into_iter().rfind(is_next).unwrap();
        state = state.step(&event, &settings.delivery).unwrap();
        event
    };
    let mut events: Vec<Event> =
        (0..12).map(|_| take(&|event| matches!(event, Event::Fire { .. }))).collect();
    let last = take(&|event| matches!(event, Event::Deliver(_)));
    events.extend([take(&|event| matches!(event, Event::Deliver(_)) && *event != last), last.clone()]);
    let found_len = events.len();
    let verdict = Verdict::Violated {
        invariant: "at most one message".to_owned(),
        outcome: Outcome::fails("there are two"),
    };
    let exact = search::minimize(&start, events.clone(), &Target::new(&verdict, &settings));
    assert_eq!(exact.len(), 14);
    let (_, trace) = search::shorten(verdict, Trace { start, events, found_len }, &settings);
    assert_eq!(trace.events.len(), 4, "{:?}", trace.events);
}

#[test]
fn the_reason_fits_the_shortened_trace() {
    let settings = agreement();
    let results = random_dfs(&bad_paxos(), &settings.clone().max_depth(60), 7, Some(5_000));
    let trace = results.trace.clone().unwrap();
    let Verdict::Violated { invariant, outcome } = results.verdict.clone() else {
        panic!("{}", results.verdict)
    };
    let stale =
        Verdict::Violated { invariant, outcome: framework::testing::Outcome::fails("of another state") };
    let (verdict, shorter) = search::shorten(stale, trace, &settings);
    check(&Results { verdict: verdict.clone(), trace: Some(shorter), ..results }, &settings);
    assert_eq!(verdict, Verdict::Violated { invariant: "agreement".to_owned(), outcome });
}

/// Two states are equal if and only if their bytes are, however they were reached.
#[test]
fn the_same_state_has_the_same_bytes() {
    let delivery = Delivery::default();
    let begin = start(&two_phase_commit::system(2));
    let mut states = vec![begin];
    for depth in 0..3 {
        let next: Vec<State> = states
            .iter()
            .flat_map(|state| {
                state.events(&delivery).into_iter().map(|event| state.step(&event, &delivery).unwrap())
            })
            .collect();
        assert!(next.len() > depth, "{} states", next.len());
        states.extend(next);
    }
    let (mut same, mut different) = (0, 0);
    for a in &states {
        for b in &states {
            let expected = a.encode().unwrap() == b.encode().unwrap();
            assert_eq!(a.is_same_state(b), expected, "{a:?}\n{b:?}");
            *if expected { &mut same } else { &mut different } += 1;
        }
    }
    assert!(same > states.len() && different > states.len(), "{same} {different}");
}

#[test]
fn minimizing_keeps_the_invariant_that_was_violated() {
    // Both invariants fail in the end; the one that was found is not replaced by one that fails earlier.
    let no_ack = Predicate::holds("no proposer has two acks", |view| {
        view.nodes::<Proposer>().all(|(_, proposer)| proposer.accept_acks.len() < 2)
    });
    let settings = agreement();
    let results = bfs(&bad_paxos(), &settings);
    let with_both = Settings { invariants: vec![no_ack, paxos::agreement()], ..settings };
    let trace = results.trace.as_ref().unwrap();
    assert!(search::is_one_minimal(trace, &Target::new(&results.verdict, &with_both)));
}

/// A step that changes nothing is never checked, so a trace cannot end in one.
#[test]
fn a_trace_to_a_violated_step_ends_in_a_step_that_changes_something() {
    let heard = StepPredicate::new("no tick is heard after the first timer", |step| {
        let spent = step.after.nodes::<timer_ring::Member>().any(|(_, member)| member.a > 0);
        (!(spent && matches!(step.event, Event::Deliver(_)))).into()
    });
    let settings = Settings::default().step_invariant(heard);
    let begin = start(&timer_ring::system(2, 2));
    for results in [bfs(&begin, &settings), random_dfs(&begin, &settings, 1, Some(100))] {
        let trace = results.trace.as_ref().unwrap();
        let states = search::replay(trace, &settings.delivery).unwrap();
        let [.., before, after] = &states[..] else { panic!("there is a step") };
        assert!(!before.is_same_state(after), "{:?}", trace.events);
        assert!(search::is_one_minimal(trace, &Target::new(&results.verdict, &settings)));
    }
}

#[test]
fn an_event_that_cannot_happen_is_named() {
    let begin = start(&timer_ring::system(2, 1));
    let settings = Settings::default();
    let node = Address::numbered("node", 1);
    let timers: Vec<_> = begin.local(0).timers.as_slice().to_vec();
    let fire = |i: usize| Event::Fire { node, timer: timers[i].clone() };
    let replay = |events: Vec<Event>, settings: &Settings| -> ReplayError {
        let trace = search::Trace { start: begin.clone(), events, found_len: 0 };
        search::replay(&trace, &settings.delivery).unwrap_err()
    };
    insta::assert_snapshot!(replay(vec![fire(2)], &settings), @"event 1 of the trace, `node1's timer C fires`, cannot happen: the timer `C` of node1 cannot fire yet: `A`, set earlier, is certain to fire before it");
    insta::assert_snapshot!(replay(vec![fire(0), fire(0)], &settings), @"event 2 of the trace, `node1's timer A fires`, cannot happen: the timer `A` is not pending at node1");
    let tick = begin.step(&fire(0), &settings.delivery).unwrap().network()[0].clone();
    insta::assert_snapshot!(replay(vec![Event::Deliver(tick.clone())], &settings), @"event 1 of the trace, `node2 receives Tick(1) from node1`, cannot happen: `Tick(1)` from node1 to node2 is not in the network: it was not sent, or it was dropped");
    let off = settings.with_delivery(|delivery| {
        delivery.network(false).node_timers(node, false);
    });
    insta::assert_snapshot!(replay(vec![fire(0)], &off), @"event 1 of the trace, `node1's timer A fires`, cannot happen: the settings let no timer of node1 fire");
    let sent = begin.step(&fire(0), &Settings::default().delivery).unwrap();
    let error = sent.step(&Event::Deliver(tick), &off.delivery).unwrap_err();
    insta::assert_snapshot!(error, @"the settings let no message from node1 to node2 through");
    let unknown = Event::Fire { node: Address::server(9), timer: timers[0].clone() };
    assert_eq!(begin.step(&unknown, &off.delivery).unwrap_err(), StepError::NoSuchNode(Address::server(9)));
}
