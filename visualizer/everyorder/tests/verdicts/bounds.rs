//! Assumptions, prunes and limits hide runs. No liveness check passes for that reason.

use std::time::Duration;

use everyorder::search::{Conclusion, Disk, Omission, Query, Settings, Strategy};
use everyorder::{Action, Address, Check, Context, HistoryVariable, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

const CLIENT: Address = Address::server(1);
const SERVER: Address = Address::server(2);

/// The client is done when the server answers, or when it suspects the server.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Peer {
    answers: bool,
    suspects: bool,
    done: bool,
}

impl Node for Peer {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        if ctx.address() == CLIENT {
            ctx.send(SERVER, ());
            ctx.set_timer((), Duration::from_secs(1));
        }
    }

    fn on_message(&mut self, from: Address, (): (), ctx: &mut Context<(), ()>) {
        if from == SERVER {
            self.done = true;
        } else if self.answers {
            ctx.send(CLIENT, ());
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {
        self.suspects = true;
        self.done = true;
    }
}

fn done() -> Predicate {
    Predicate::holds("done", |view| view.node::<Peer>(CLIENT).is_some_and(|client| client.done))
}

fn accurate() -> Predicate {
    Predicate::holds("accurate", |view| {
        !view.is_up(SERVER) || view.node::<Peer>(CLIENT).is_some_and(|client| !client.suspects)
    })
}

fn with_perfect_detector(answers: bool) -> Model {
    let peer = Peer { answers, ..Peer::default() };
    Model::new().node(CLIENT, peer.clone()).node(SERVER, peer).assume(accurate())
}

#[test]
fn a_client_that_hangs_under_an_assumption_does_not_pass() {
    for check in [Check::deadlock, Check::livelock, Check::eventually_always] {
        let with_crash = |answers| {
            check(Check::new(with_perfect_detector(answers).goal(done())).lose(0)).configure(|settings| {
                settings.faults.crashes(1).node(CLIENT, false);
            })
        };
        let report = with_crash(false).run();
        assert_eq!(report.conclusion(), Conclusion::Undecided, "{report}");
        let reason = "the assumption `accurate` rules out that server1's timer () fires at the start";
        assert!(report.to_string().lines().next().unwrap().contains(reason), "{report}");
        with_crash(true).assert_ok();
    }
}

#[test]
fn a_history_that_keeps_changing_does_not_hide_the_hang() {
    let parity = HistoryVariable::new(false, |is_odd, _| *is_odd = !*is_odd);
    let is_odd = parity.predicate("odd", |is_odd, _| (*is_odd).into());
    let model = with_perfect_detector(false).goal(done()).leads_to(is_odd.clone(), is_odd);
    let report = Check::new(model).crashes(1).restarts(0).sparing(CLIENT).deadlock().run();
    assert_eq!(report.conclusion(), Conclusion::Undecided, "{report}");
}

#[test]
fn auto_keeps_what_any_system_leaves_open() {
    let mut query = Query::new(Settings::default().stuck_unless(done()).max_states(50_000));
    (query.strategy, query.assumptions) = (Strategy::Auto, vec![accurate()]);
    let system = |answers| with_perfect_detector(answers).system().clone();
    for drawn in [[true, false], [false, true]] {
        let report = query.run_drawn(Some(&system(true)), &mut |turn, adapt| {
            let mut query = query.clone();
            adapt(&mut query);
            let answers = drawn.get(turn.system).ok_or(search::Unsearched::Absent)?;
            query.run(&system(*answers)).map_err(search::Unsearched::Error)
        });
        assert_eq!(report.map(|it| (it.conclusion, it.undecided.len())).unwrap(), (Conclusion::Undecided, 1));
    }
}

#[test]
fn an_edited_prune_is_noticed_even_if_it_cuts_as_many_states() {
    let folder = tempfile::tempdir().unwrap();
    let once = |node| Action::new(0_u8).at([node]).budget(1);
    let model = Model::new().node(CLIENT, Counter { count: 0 }).node(SERVER, Counter { count: 0 });
    let model = model.action(once(CLIENT)).action(once(SERVER));
    let search = |ahead: Address| {
        let is_ahead = move |(node, it): (Address, &Counter)| it.count == u8::from(node == ahead);
        let prune = Predicate::holds("ahead", move |view| view.nodes::<Counter>().all(is_ahead));
        let mut query = Query::new(Settings::default().prune(prune));
        query.disk = Some(Disk { interval: Duration::ZERO, ..Disk::new(folder.path()).or_resume() });
        query.run(model.system()).map(|report| report.conclusion).map_err(|error| error.to_string())
    };
    assert_eq!([search(CLIENT), search(CLIENT)], [Ok(Conclusion::Passed), Ok(Conclusion::Passed)]);
    assert!(search(SERVER).unwrap_err().contains("judges a visited state differently"));
}

#[test]
fn a_property_and_its_negation_do_not_both_hold() {
    for answers in [false, true] {
        let holds = |property| {
            Check::new(with_perfect_detector(answers).eventually_always(property)).lose(0).run().is_ok()
        };
        assert_eq!([done(), done().not()].map(holds), [answers, !answers]);
    }
}

/// Counts its inputs without end.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter {
    count: u8,
}

impl Node for Counter {
    type Message = ();
    type Timer = u8;

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), u8>) {}

    fn on_timer(&mut self, _: u8, _: &mut Context<(), u8>) {
        self.count += 1;
    }
}

fn counter() -> Model {
    Model::new().node(CLIENT, Counter { count: 0 }).action(Action::new(0_u8)).action(Action::new(1_u8))
}

fn at(count: u8) -> Predicate {
    Predicate::holds(format!("at {count}"), move |view| {
        view.nodes::<Counter>().any(|(_, it)| it.count == count)
    })
}

#[test]
fn a_prune_bounds_a_counter_soundly() {
    Check::new(counter().goal(at(3))).prune(at(5)).livelock().strict().assert_ok();
    Check::new(counter().leads_to(at(1), at(3))).prune(at(5)).strict().assert_ok();

    let report = Check::new(counter().goal(at(3))).prune(at(5)).eventually_always().accept_bound().run();
    assert_eq!(report.conclusion(), Conclusion::Undecided, "{report}");
    assert!(report.to_string().contains("the prune `at 5` cuts a run short"), "{report}");

    let unanswered = Check::new(counter().leads_to(at(3), at(1))).prune(at(5));
    assert_eq!(unanswered.clone().run().conclusion(), Conclusion::Undecided);

    let accepted = Check::new(counter().leads_to(at(3), at(1)).goal(at(3))).prune(at(5)).accept_bound();
    let report = accepted.clone().run();
    assert!(
        report.to_string().starts_with("passed within its bound, but liveness is inconclusive"),
        "{report}"
    );
    assert!(report.left_out().contains(&Omission::Unchecked("at 3 leads to at 1".to_owned())));
    assert_eq!(accepted.strict().run().conclusion(), Conclusion::Vacuous);
}

#[test]
fn a_check_of_progress_claims_only_the_states_that_it_has_expanded() {
    let twice = Model::new().node(CLIENT, Counter { count: 0 }).action(Action::new(0_u8).budget(2));
    let check = Check::new(twice.goal(at(1))).accept_bound().deadlock();
    check.clone().max_depth(3).assert_violates("no deadlock");
    for check in [check.clone(), check.clone().lose(0)] {
        let report = check.max_depth(2).verbose().run();
        let text = report.to_string();
        assert!(
            text.contains(&format!("stops satisfies `{}` after up to 1 event,", at(1).name())),
            "{report}"
        );
        assert!(report.is_ok() && text.contains("checked up to depth 1: no deadlock"), "{report}");
        assert!(text.contains("not checked: states beyond depth 1; crashes;"), "{report}");
    }
    let endless = Check::new(counter().goal(at(0))).can_finish().max_depth(4).accept_bound().verbose().run();
    assert!(
        endless
            .to_string()
            .lines()
            .any(|it| it.starts_with("not checked: ") && it.contains("stays reachable"))
    );
    assert!(endless.to_string().contains("not refuted up to depth 3: no trap before `at 0`"), "{endless}");
    assert!(check.prune(at(2)).run().left_out().contains(&Omission::PrunedDeadlocks));
}

#[test]
fn walks_name_a_depth_limit() {
    for check in crate::strategies::sampling(|| Check::new(counter()).max_depth(3)) {
        assert!(check.run().left_out().contains(&Omission::Depth(3)));
    }
}

#[test]
fn an_assumption_that_is_a_bound_says_so() {
    let report = Check::new(counter().leads_to(at(3), at(1)).assume(at(5).not())).run();
    assert_eq!(report.conclusion(), Conclusion::Undecided, "{report}");
    assert!(report.to_string().contains("make it a prune"), "{report}");
}

/// The invariant fails at depth 20 of 30, and the history fills the memory before that.
#[test]
fn a_later_check_does_not_replace_a_lack_of_memory() {
    let inputs = HistoryVariable::new(Vec::<u8>::new(), |inputs, step| inputs.extend(step.fired::<u8>()));
    let model =
        counter().monitor(inputs.invariant("any", |_, _| true.into())).invariant(at(20).not()).goal(at(200));
    let check = Check::new(model)
        .max_depth(30)
        .accept_bound()
        .configure(|settings| settings.max_memory = Some(4 << 20));
    for more in [std::convert::identity, Check::livelock, Check::can_finish, Check::eventually_always] {
        let report = more(check.clone()).run();
        assert_eq!(
            (report.results.verdict.word(), report.conclusion()),
            ("budget-memory", Conclusion::Undecided)
        );
    }
}

#[test]
fn an_assumption_that_panics_at_the_start_is_reported() {
    let positive = Predicate::for_each::<Counter>("positive", |_, it| (10 / it.count > 0).into());
    let check = Check::new(counter().assume(positive)).max_depth(3);
    for check in [check.clone(), check.clone().random(0), check.guided(0)] {
        assert_eq!(check.run().results.verdict.word(), "predicate-panicked");
    }
}
