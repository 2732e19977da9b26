//! Tests that scripts, kept failures and the viewer judge a path as a search does.

use framework::testing::{Event, HistoryVariable, Predicate, StepPredicate, System, View};
use framework::{Address, Context, Node};
use job::replay::Ground;
use search::record::{Asked, Recorder};
use search::{CancelToken, Query, Settings, State, Strategy, Trace, Verdict};
use serde::{Deserialize, Serialize};
use trace::question::{Aim, Ask, Job, Reply, Setup};

use crate::request::Request;
use crate::{Part, SearchTest, Test, child, corpus};

const SERVER: Address = Address::server(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Add,
    Idle,
    #[serde(skip)]
    Unserializable,
}

/// Counts to 2.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter {
    count: u8,
    garbles: bool,
}

impl Node for Counter {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Message, ()>) {
        ctx.send(SERVER, Message::Add);
        ctx.send(SERVER, Message::Idle);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context<Message, ()>) {
        self.count += u8::from(matches!(message, Message::Add) && self.count < 2);
        if self.garbles && self.count == 2 {
            ctx.send(SERVER, Message::Unserializable);
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<Message, ()>) {}
}

fn count(view: &View<'_>) -> u8 {
    view.node::<Counter>(SERVER).unwrap().count
}

fn panics_at_two(view: &View<'_>) -> bool {
    count(view) < 2 || panic!("it cannot tell")
}

/// Counts to 2, with an event that changes nothing before and after each step.
fn path(garbles: bool) -> Trace {
    let mut system = System::new();
    system.add(SERVER, Counter { count: 0, garbles }).unwrap();
    let start = State::initial(&system).unwrap();
    let events = [1, 0, 1, 0, 1].map(|message| Event::Deliver(start.network().remove(message))).to_vec();
    Trace { start, events, found_len: 0 }
}

/// Returns the failure of a walk, and asserts that a kept trace and a script have the same.
fn failure(settings: &Settings, path: &Trace) -> Option<Verdict> {
    let mut walks = Query::new(settings.clone());
    (walks.strategy, walks.probes) = (Strategy::Random, Some(10));
    let walked = Some(walks.run(&path.start).unwrap().results.verdict).filter(Verdict::is_failure);
    assert_eq!(corpus::failure_on(settings, path).map(|(verdict, _)| verdict), walked);

    let request = Request { verdict_only: true, ..Request::default() };
    let context =
        child::context(&Part::new("", "", ""), &Test::unit(1, "any", "", |_| Ok(())), request, None);
    let mut script = SearchTest { common: settings.clone(), ..SearchTest::new(context) }.script(&path.start);
    let failed = path.events.iter().try_for_each(|event| script.step(event.clone())).err();
    assert_eq!(failed.map(|failed| failed.message().to_owned()), walked.as_ref().map(Verdict::to_string));
    walked
}

/// Returns the viewer's answer to a question about the end of the path.
fn viewer(settings: &Settings, ask: Ask) -> String {
    let path = path(false);
    let asked = Asked::of(settings, &[]);
    let mut recorder = Recorder::new(&asked);
    recorder.start(&path.start);
    recorder.steps(&path, &Verdict::Exhausted, &settings.delivery);
    let job = Job {
        setup: Setup::Arguments(Vec::new()),
        way: recorder.finish(),
        from: 0,
        dropped: Vec::new(),
        ask,
    };

    let Settings { delivery, faults, .. } = Settings::default();
    let ground = Ground { asked, delivery, faults, start: path.start, origin: Default::default() };
    match job::replay::perform(&ground, &job, &CancelToken::default()).unwrap() {
        Reply::Found { what, .. } | Reply::Nothing(what) => what,
        other => panic!("{other:?}"),
    }
}

fn minimize() -> Ask {
    Ask::Minimize { predicate: String::new() }
}

#[test]
fn a_panic_of_any_predicate_is_a_failure() {
    let invariant = Predicate::holds("it", panics_at_two);
    let monitor = HistoryVariable::new((), |(), _| {}).invariant("it", |(), view| panics_at_two(view).into());
    for (settings, aim) in [
        (Settings::default().goal(invariant.not().named("it")), Aim::Goal),
        (Settings::default().invariant(invariant), Aim::Violation),
        (Settings::default().monitor(monitor), Aim::Violation),
    ] {
        assert_eq!(failure(&settings, &path(false)).unwrap().word(), "predicate-panicked");
        assert_eq!(viewer(&settings, minimize()), "2 of 5 steps are enough; it shows the same");
        let searched = viewer(&settings, Ask::Search { aim, within: 10 });
        assert!(searched.contains("it cannot tell"), "{searched}");
    }
}

#[test]
fn a_monitor_that_cannot_start_is_a_failure() {
    let variable = HistoryVariable::new(Message::Unserializable, |_, _| {});
    let settings = Settings::default().monitor(variable.invariant("it", |_, _| true.into()));
    assert_eq!(failure(&settings, &path(false)).unwrap().word(), "predicate-panicked");
}

#[test]
fn a_step_that_changes_nothing_is_not_checked() {
    let grows = StepPredicate::new("grows", |step| (count(step.after) > count(step.before)).into());
    let settings = Settings::default().step_invariant(grows);
    assert_eq!(failure(&settings, &path(false)), None);
    assert!(viewer(&settings, minimize()).starts_with("nothing is violated"));
}

#[test]
fn a_message_without_bytes_makes_its_handler_nondeterministic() {
    assert_eq!(failure(&Settings::default(), &path(true)).unwrap().word(), "nondeterministic");
}

#[test]
fn step_invariants_come_before_monitors_and_those_before_invariants() {
    let first = |settings: &Settings| failure(settings, &path(false)).unwrap().to_string();
    let monitor =
        HistoryVariable::new((), |(), _| {}).invariant("monitor", |(), view| (count(view) < 2).into());
    let settings =
        Settings::default().invariant(Predicate::holds("state", |view| count(view) < 2)).monitor(monitor);
    assert!(first(&settings).starts_with("violated invariant; expected: monitor"));

    let settings = settings.step_invariant(StepPredicate::new("step", |step| (count(step.after) < 2).into()));
    assert_eq!(
        first(&settings),
        "violated invariant; expected: step; but: it does not hold (in the step: server1 receives Add from server1)"
    );
}
