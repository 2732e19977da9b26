//! History variables and assumptions hold under every strategy, and in minimized traces.

use std::collections::BTreeSet;

use framework::testing::{Action, HistoryVariable, Links, Predicate, Scenario, StepPredicate, System};
use framework::{Address, Context, Node};
use search::{Conclusion, Disk, Liveness, Omission, Query, Report, Settings, Strategy, Verdict};
use serde::{Deserialize, Serialize};

const SERVERS: [Address; 3] = [Address::server(1), Address::server(2), Address::server(3)];

/// Asks the others for their votes, and grants its own once. It forgets that in a crash.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Voter {
    voted: Option<Address>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Message {
    Ask,
    Vote,
}

impl Node for Voter {
    type Message = Message;
    type Timer = ();

    fn on_timer(&mut self, (): (), ctx: &mut Context<Message, ()>) {
        let me = ctx.address();
        ctx.broadcast(SERVERS.iter().filter(|other| **other != me), &Message::Ask);
    }
    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, ()>) {
        if message == Message::Ask && *self.voted.get_or_insert(from) == from {
            ctx.send(from, Message::Vote);
        }
    }
}

fn system(links: Links) -> System {
    let mut system = System::new();
    system.set_links(links);
    SERVERS.iter().for_each(|at| system.add(*at, Voter::default()).unwrap());
    system.add_action(Action::new(()).at([SERVERS[0], SERVERS[1]]).budget_per_node(1)).unwrap();
    system
}

/// Runs a query with every strategy, with the reductions, and on disk.
fn everywhere(query: &Query, links: Links) -> Vec<Report> {
    let folder = tempfile::tempdir().unwrap();
    let variant = |change: &dyn Fn(&mut Query)| {
        let mut query = query.clone();
        change(&mut query);
        query.run(&system(links)).unwrap()
    };
    let walks = |strategy: &Strategy| {
        variant(&|query| {
            (query.strategy, query.settings.max_states, query.accept_bound) = (*strategy, Some(20_000), true)
        })
    };
    let mut reports: Vec<Report> = Strategy::ALL.iter().map(walks).collect();
    reports.push(variant(&|query| {
        (query.reduce, query.settings.symmetry) = (true, query.settings.step_invariants.is_empty())
    }));
    reports.push(variant(&|query| {
        (query.disk, query.settings.max_memory) = (Some(Disk::new(folder.path())), Some(1))
    }));
    reports
}

fn down(count: usize) -> Predicate {
    Predicate::holds(format!("at most {count} down"), move |view| {
        SERVERS.iter().filter(|at| !view.is_up(**at)).count() <= count
    })
}

#[test]
fn a_history_survives_crashes() {
    let votes = HistoryVariable::new(BTreeSet::<Address>::new(), |votes, step| {
        if step.node() == SERVERS[2] {
            votes.extend(step.sent::<Message>().into_iter().map(|(to, _)| to));
        }
    });
    let settings =
        Settings::default().monitor(votes.invariant("one vote", |votes, _| (votes.len() <= 1).into()));
    for links in [Links::Duplicating, Links::Fifo] {
        for report in everywhere(&Query::new(settings.clone()), links) {
            assert_eq!(report.conclusion, Conclusion::Passed, "{report}");
            assert_eq!(report.is_reduced(), links == Links::Fifo && report.details.reduction.is_some());
            assert!(!report.omissions.iter().any(Omission::is_suspicious));
        }
        for report in everywhere(&Query::new(settings.clone().crashes(1).restarts(1)), links) {
            assert_eq!(
                report.headline(),
                "violated invariant; expected: one vote; but: the history is {server1, server2}"
            );
            assert_eq!(report.results.trace.unwrap().events.len(), 6);
        }
    }
}

#[test]
fn a_history_sees_events_that_change_nothing() {
    let arrivals = HistoryVariable::new(0_u8, |count, step| {
        let is_vote = step.received() == Some((SERVERS[2], &Message::Vote));
        *count = (*count + u8::from(is_vote)).min(2);
    });
    let once = arrivals
        .invariant("once", |count, view| (*count < 2 || view.node::<Voter>(SERVERS[2]).is_none()).into());
    let query = Query::new(Settings::default().monitor(once));
    assert_eq!(query.run(&system(Links::Duplicating)).unwrap().results.trace.unwrap().events.len(), 4);
    assert_eq!(query.run(&system(Links::AtMostOnce)).unwrap().conclusion, Conclusion::Passed);

    // Such events hide no deadlock, and are not steps for a step invariant.
    let changes = StepPredicate::new("changes", |step| {
        (format!("{:?}", step.before) != format!("{:?}", step.after)
            || !step.event.to_string().contains("Vote"))
        .into()
    });
    let settings =
        Settings::default().monitor(arrivals.invariant("true", |_, _| true.into())).step_invariant(changes);
    let report =
        Query::new(settings.stuck_unless(Predicate::never())).run(&system(Links::Duplicating)).unwrap();
    assert!(matches!(report.results.verdict, Verdict::Stuck { .. }), "{report}");
}

#[test]
fn a_history_that_its_bytes_do_not_restore_is_refused() {
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Lossy {
        #[serde(skip)]
        seen: bool,
    }
    let monitor = HistoryVariable::new(Lossy::default(), |it, _| it.seen = true)
        .invariant("unseen", |it, _| (!it.seen).into());
    let report = Query::new(Settings::default().monitor(monitor)).run(&system(Links::Fifo)).unwrap();
    assert!(report.headline().contains("after serialization"), "{report}");
}

#[test]
fn excluded_states_are_not_checked() {
    let panics = Predicate::holds("panics", |view| down(1).check(view).is_ok() || panic!("excluded"));
    let steps = StepPredicate::new("steps", |step| down(1).check(step.after));
    let history = HistoryVariable::new((), |(), _| ()).invariant("history", |(), view| down(1).check(view));
    let faults = Settings::default().crashes(2).restarts(1);
    for settings in [
        faults.clone().invariant(down(1)).invariant(panics),
        faults.clone().step_invariant(steps),
        faults.monitor(history),
    ] {
        let mut query = Query::new(settings);
        assert_eq!(query.run(&system(Links::Duplicating)).unwrap().conclusion, Conclusion::Failed);
        query.assumptions.push(down(1));
        for report in everywhere(&query, Links::Duplicating) {
            assert_eq!(report.conclusion, Conclusion::Passed, "{report}");
            assert!(report.omissions.contains(&Omission::Assumed("at most 1 down".to_owned())));
        }
        query.reachable.push(down(1).not());
        assert_eq!(query.run(&system(Links::Duplicating)).unwrap().conclusion, Conclusion::GoalNotFound);
    }
}

#[test]
fn a_minimized_trace_keeps_the_assumption() {
    // The first server must vote before the third may crash, although the violation does not need that vote.
    let has_voted =
        Predicate::holds("voted", |view| view.node::<Voter>(SERVERS[0]).is_some_and(|it| it.voted.is_some()));
    let third_is_up = Predicate::holds("up", |view| view.is_up(SERVERS[2]));
    let mut query = Query::new(Settings::default().crashes(1).invariant(third_is_up.clone()));
    query.assumptions.push(third_is_up.or(&has_voted));
    for report in everywhere(&query, Links::Duplicating) {
        assert_eq!(report.results.trace.unwrap().events.len(), 3);
    }
}

#[test]
fn a_pass_lists_requirements_that_said_nothing() {
    let scenario =
        Scenario { leads_to: vec![(Predicate::never(), Predicate::never())], ..Scenario::default() };
    let omission = Omission::Vacuous("false leads to false".to_owned());
    for strategy in [Strategy::Bfs, Strategy::Auto, Strategy::Random] {
        let mut query = Query::new(Settings::default().max_states(10_000));
        query.strategy = strategy;
        query.require(&scenario);
        let report = query.run(&system(Links::Duplicating)).unwrap();
        assert!(report.omissions.contains(&omission), "{report}");
    }
}

#[test]
fn what_cannot_be_checked_is_refused_with_its_cause() {
    let mut query = Query::default();
    query.losses = Some(1);
    assert!(query.validate().unwrap_err().to_string().contains("needs a check of deadlock or liveness"));
    query.liveness.push(Liveness::Eventually(Predicate::always()));
    assert!(query.run(&system(Links::ReliableFifo)).unwrap().headline().contains("lose no messages"));
    query.assumptions.push(Predicate::never());
    assert!(query.run(&system(Links::Fifo)).unwrap().headline().contains("excludes every execution"));
}
