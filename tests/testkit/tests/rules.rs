//! The events of a long path that explaining rules judge, the breach that is blamed, and the labels of its lines.
#![cfg(test)]

use std::time::Duration;

use framework::testing::predicate::{Bearing, Breach, Rule, Symptom};
use framework::testing::{Event, System};
use framework::{Address, Context, Node};
use search::record::{Asked, Recorder};
use search::{Delivery, Settings, State};
use serde::{Deserialize, Serialize};

/// Counts the copies of one message.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter(u32);

impl Node for Counter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(Address::server(1), ());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.0 += 1;
    }
}

/// The wrong step among 6,000 events, if all from one on break a rule.
fn wrong_step(from: usize) -> Option<usize> {
    let (mut system, supervision) = (System::new(), Settings::default().supervision);
    system.add(Address::server(1), Counter(0)).unwrap();
    let initial = State::supervised(&system, supervision).unwrap();
    let events = vec![initial.events(&Delivery::default()).remove(0); 6_000];
    let rule = Rule::new("early", move |_, number| (number >= from).then(|| Breach::at(number, "late")));
    job::replay::first_wrong_step(initial, &events, &[rule], supervision).map(|wrong| wrong.event)
}

#[test]
fn the_beginning_and_the_end_of_a_long_path_are_judged() {
    assert_eq!([3_999, 5_990].map(wrong_step), [Some(3_999), Some(5_990)]);
}

#[test]
fn a_breach_that_began_in_between_is_not_blamed_on_a_later_event() {
    assert_eq!(wrong_step(5_000), None);
}

#[test]
fn a_windowed_rule_sees_the_states_before_any_event_of_a_long_path() {
    let server = Address::server(1);
    let mut system = System::new();
    system.add(server, Counter(0)).unwrap();
    let initial = State::initial(&system).unwrap();
    let events = vec![initial.events(&Delivery::default()).remove(0); 12_000];

    for late in [4_500, 5_001, 11_000] {
        let rule = Rule::new("early", move |path, number| {
            let count = |event| path.after(event).node::<Counter>(server).unwrap().0 as usize;
            (count(number) == late).then(|| Breach::at(count(number - 4_000), "long ago"))
        });
        let supervision = Settings::default().supervision;
        let wrong = job::replay::first_wrong_step(initial.clone(), &events, &[rule.windowed()], supervision);
        assert_eq!(wrong.map(|wrong| wrong.event), Some(late - 4_000));
    }
}

/// The event that is blamed for a violation of `3`, if rule `n` breaks in event `n` with the nth bearing.
fn cause(bearings: &[Bearing], stage_start: usize) -> Option<usize> {
    let mut system = System::new();
    system.add(Address::server(1), Counter(0)).unwrap();
    let initial = State::initial(&system).unwrap();
    let events = vec![initial.events(&Delivery::default()).remove(0); 5];

    let rule = |(event, &bearing): (usize, &Bearing)| {
        Rule::new(event.to_string(), move |_, number| (number == event).then(|| Breach::at(event, "")))
            .leading_to(move |_| bearing)
    };
    let inquiry = job::replay::Inquiry {
        onsets: &[],
        rules: &Vec::from_iter((1..).zip(bearings).map(rule)),
        symptom: Some(Symptom::Violation("3")),
        stage_start,
        supervision: Settings::default().supervision,
    };
    inquiry.breaches(initial, &events).cause().map(|wrong| wrong.event)
}

#[test]
fn the_earliest_of_the_likeliest_breaches_is_the_cause() {
    use Bearing::{Likely, Possible, Unrelated};
    assert_eq!(cause(&[Likely, Likely], 1), Some(1));
    assert_eq!(cause(&[Possible, Likely], 0), Some(2));
    assert_eq!(cause(&[Possible, Possible], 0), Some(1));
    assert_eq!(cause(&[Possible, Possible], 1), Some(2), "the stage that failed comes first");
    assert_eq!(cause(&[Unrelated, Unrelated], 0), None);
    assert_eq!(
        cause(&[Possible, Unrelated, Unrelated], 0),
        Some(3),
        "the violated property is its own cause"
    );
}

/// Resets one timer twice, while another is pending.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Resetter {
    Poll,
    Election,
}

impl Node for Resetter {
    type Message = ();
    type Timer = Self;

    fn init(&mut self, ctx: &mut Context<(), Self>) {
        ctx.set_timer(Self::Poll, Duration::from_secs(1));
        ctx.send(Address::server(1), ());
    }

    fn on_message(&mut self, _: Address, (): (), ctx: &mut Context<(), Self>) {
        ctx.reset_timer(Self::Election, Duration::from_secs(2));
        ctx.reset_timer(Self::Election, Duration::from_secs(2));
    }
}

#[test]
fn each_call_is_labelled_with_its_own_timer() {
    let mut system = System::new();
    system.add(Address::server(1), Resetter::Poll).unwrap();
    let initial = State::initial(&system).unwrap();
    let event = Event::Deliver(initial.network().remove(0));

    let asked = Asked::of(&Settings::default(), &[]);
    let mut recorder = Recorder::new(&asked);
    recorder.start(&initial);
    recorder.step(&initial, &event, &initial.step(&event, &Delivery::default()).unwrap());
    let sites = recorder.finish().sites().remove(0);
    assert_eq!(Vec::from_iter(sites.iter().map(|site| site.subject.as_str())), ["Election", "Election"]);
}
