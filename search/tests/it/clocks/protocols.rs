//! Protocols whose bounds are known: Fischer's mutual exclusion, a lease lock, and a lease from a majority.

use std::time::Duration;

use framework::testing::{Action, Guidance, Links, Predicate, System};
use framework::{Address, Context, Drift, Durable, Node, TimerLength};
use search::{Settings, State, Verdict};
use search_tests::queries::{self, bfs, random_dfs};
use serde::{Deserialize, Serialize};

use super::{millis, start};

const FIRST: Address = Address::server(1);

fn is_safe(start: &State, settings: &Settings) -> bool {
    match bfs(start, settings).verdict {
        Verdict::Exhausted => true,
        Verdict::Violated { .. } => false,
        other => panic!("{other}"),
    }
}

/// The first node is the shared variable, and the others are processes. A write takes effect within `write` of the read before it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Fischer {
    write: Duration,
    delay: Duration,
    variable: Option<Address>,
    writers: Vec<Address>,
    is_critical: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Access {
    Read,
    IsFree,
    Write,
    Written,
    Check,
    Enter,
    Leave,
    Retry,
}

impl Node for Fischer {
    type Message = Access;
    type Timer = Address;

    fn init(&mut self, ctx: &mut Context<Access, Address>) {
        if ctx.address() != FIRST {
            ctx.send(FIRST, Access::Read);
        }
    }

    fn on_message(&mut self, from: Address, access: Access, ctx: &mut Context<Access, Address>) {
        match access {
            Access::Read if self.variable.is_none() => {
                self.writers.push(from);
                ctx.set_lease(from, self.write);
                ctx.send(from, Access::IsFree);
            }
            Access::IsFree => ctx.send(FIRST, Access::Write),
            Access::Write if self.writers.contains(&from) => {
                self.variable = Some(from);
                self.writers.retain(|writer| *writer != from);
                ctx.cancel_timer(from);
                ctx.send(from, Access::Written);
            }
            Access::Written => ctx.set_wait(FIRST, self.delay),
            Access::Check if self.variable == Some(from) => ctx.send(from, Access::Enter),
            Access::Enter => {
                self.is_critical = true;
                ctx.set_timer(FIRST, millis(1));
            }
            Access::Leave => {
                self.variable = None;
                ctx.send(from, Access::Retry);
            }
            Access::Read | Access::Write | Access::Check => ctx.send(from, Access::Retry),
            Access::Retry => ctx.send(FIRST, Access::Read),
        }
    }

    fn on_timer(&mut self, of: Address, ctx: &mut Context<Access, Address>) {
        if of == FIRST {
            ctx.send(
                FIRST,
                if std::mem::take(&mut self.is_critical) { Access::Leave } else { Access::Check },
            );
        } else {
            self.writers.retain(|writer| *writer != of);
        }
    }
}

/// Source: Lamport, *A Fast Mutual Exclusion Algorithm*. With closed bounds, the delay must be strictly longer than a write.
#[test]
fn fischer_is_safe_exactly_if_the_delay_is_longer_than_a_write() {
    let settings = Settings::default()
        .invariant(Predicate::for_each_pair::<Fischer>("exclusion", |(_, a), (_, b)| {
            (!a.is_critical || !b.is_critical).into()
        }));
    for processes in [2, 3] {
        for (write, delay) in [(0, 0), (0, 1), (10, 9), (10, 10), (10, 11), (1, 3_600_000)] {
            let node = Fischer { write: millis(write), delay: millis(delay), ..Fischer::default() };
            let start = start(vec![node; 1 + processes], Links::AtMostOnce, Some(Drift::NONE));
            assert_eq!(is_safe(&start, &settings), write < delay, "{processes} {write} {delay}");
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Bug {
    StartsAtTheReply,
    ForgetsThePromise,
    /// It adds up two leases of half the length, which a pause stretches.
    CountsTicks,
}

/// A server asks for a lease once, and holds it with the promises of a quorum.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Voter {
    voters: Vec<Address>,
    lease: Duration,
    promise: Duration,
    is_timed: bool,
    bug: Option<Bug>,
    has_asked: bool,
    /// `None` unless it waits for promises.
    votes: Option<Vec<Address>>,
    pub(super) holds: bool,
    /// Its own address, if it has forgotten the candidate.
    promised: Option<Address>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Vote {
    Request,
    Promise,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Alarm {
    Ask,
    Half,
    Lease,
    Promise,
}

impl Voter {
    fn set(&self, alarm: Alarm, length: TimerLength, ctx: &mut Context<Vote, Alarm>) {
        ctx.reset_timer(alarm, if self.is_timed { length } else { (Duration::ZERO..=Duration::MAX).into() });
    }
}

impl Node for Voter {
    type Message = Vote;
    type Timer = Alarm;

    fn recover(&mut self, _: Option<Durable>, ctx: &mut Context<Vote, Alarm>) {
        if self.bug != Some(Bug::ForgetsThePromise) {
            self.promised = Some(ctx.address());
            self.set(Alarm::Promise, TimerLength::wait(self.promise), ctx);
        }
    }

    fn on_message(&mut self, from: Address, vote: Vote, ctx: &mut Context<Vote, Alarm>) {
        match (vote, &mut self.votes) {
            (Vote::Request, _) if self.promised.is_none_or(|to| to == from) => {
                self.promised = Some(from);
                self.set(Alarm::Promise, TimerLength::wait(self.promise), ctx);
                ctx.send(from, Vote::Promise);
            }
            (Vote::Promise, Some(votes)) if !votes.contains(&from) => {
                votes.push(from);
                if 2 * votes.len() > self.voters.len() {
                    (self.holds, self.votes) = (true, None);
                    if self.bug == Some(Bug::StartsAtTheReply) {
                        self.set(Alarm::Lease, TimerLength::lease(self.lease), ctx);
                    }
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, alarm: Alarm, ctx: &mut Context<Vote, Alarm>) {
        match alarm {
            Alarm::Ask => {
                (self.has_asked, self.votes) = (true, Some(Vec::new()));
                ctx.broadcast(&self.voters, &Vote::Request);
                match self.bug {
                    Some(Bug::CountsTicks) => self.set(Alarm::Half, TimerLength::lease(self.lease / 2), ctx),
                    _ => self.set(Alarm::Lease, TimerLength::lease(self.lease), ctx),
                }
            }
            Alarm::Half => self.set(Alarm::Lease, TimerLength::lease(self.lease / 2), ctx),
            Alarm::Lease => (self.holds, self.votes) = (false, None),
            Alarm::Promise => self.promised = None,
        }
    }
}

/// Three servers, of which the first two ask. With one voter, that is the third, and the system is a lease lock.
pub(super) fn leases(
    voters: u16,
    (lease, promise): (u64, u64),
    drift: Option<Drift>,
    bug: Option<Bug>,
) -> State {
    let voters = (4 - voters..4).map(Address::server).collect();
    let (lease, promise) = (millis(lease), millis(promise));
    let voter = Voter { voters, lease, promise, is_timed: drift.is_some(), bug, ..Voter::default() };
    let mut system = System::new();
    (1..4).for_each(|number| system.add(Address::server(number), voter.clone()).unwrap());
    let ask = Action::new(Alarm::Ask).at([FIRST, Address::server(2)]).when(|it: &Voter| !it.has_asked);
    system.add_action(ask).unwrap();
    drift.into_iter().for_each(|drift| system.set_drift(drift));
    State::initial(&system).unwrap()
}

pub(super) fn one_holder() -> Predicate {
    Predicate::for_each_pair::<Voter>("one holder", |(_, a), (_, b)| (!a.holds || !b.holds).into())
}

/// The third server may restart once.
fn restarting() -> Settings {
    let mut settings = Settings::default().crashes(1).restarts(1);
    settings.faults.node(FIRST, false).node(Address::server(2), false);
    settings
}

#[test]
fn a_lease_lock_is_safe_while_the_drift_is_within_its_margin() {
    let settings = restarting().invariant(one_holder().while_leases_hold());
    let is_safe_at = |lengths, ppm| is_safe(&leases(1, lengths, Some(Drift::ppm(ppm)), None), &settings);
    // 900 / (1 - 10%) = 1100 / (1 + 10%)
    assert_eq!(
        [0, 99_999, 100_000, 999_999].map(|ppm| is_safe_at((900, 1_100), ppm)),
        [true, true, false, false]
    );
    assert!(!is_safe_at((1_000, 1_000), 0) && is_safe_at((0, 1), 999_999));
    // A paused holder still believes that it is one.
    assert!(!is_safe(
        &leases(1, (900, 1_100), Some(Drift::NONE), None),
        &restarting().invariant(one_holder())
    ));
}

#[test]
fn zones_add_few_states_whatever_the_lengths() {
    let states = |lengths, drift: Option<Drift>| {
        let invariant = if drift.is_some() { one_holder().while_leases_hold() } else { Predicate::always() };
        let results = bfs(&leases(3, lengths, drift, None), &restarting().invariant(invariant));
        assert_eq!(results.verdict, Verdict::Exhausted);
        results.stats.states
    };
    let (untimed, timed) = (states((100, 103), None), states((100, 103), Some(Drift::percent(1))));
    eprintln!("{untimed} states without clocks, {timed} with them");
    assert!(2 * timed <= 3 * untimed, "{timed} {untimed}");
    assert_eq!(states((3_600_000, 3_600_001), Some(Drift::NONE)), timed);
}

#[test]
fn every_strategy_finds_the_usual_mistakes() {
    let settings = restarting().invariant(one_holder().while_leases_hold()).max_states(300_000);
    let bugs = [Bug::StartsAtTheReply, Bug::ForgetsThePromise, Bug::CountsTicks].map(|bug| (103, Some(bug)));
    for (promise, bug) in [(102, None), (103, None)].into_iter().chain(bugs) {
        let start = leases(3, (100, promise), Some(Drift::percent(1)), bug);
        let is_correct = (promise, bug) == (103, None);
        let settings = if is_correct { settings.clone().max_states(10_000) } else { settings.clone() };
        // Uniform walks rarely complete two quorums.
        let lock = leases(1, (100, promise), Some(Drift::percent(1)), bug);
        let random = random_dfs(&lock, &settings.clone().max_depth(40), 1, None);
        let guided = queries::guided(&start, &settings, &Guidance::default(), 1).results;
        for results in [bfs(&start, &settings), random, guided] {
            assert_eq!(matches!(results.verdict, Verdict::Violated { .. }), !is_correct, "{promise} {bug:?}");
            assert_eq!(results.verdict.is_failure(), !is_correct);
        }
    }
}
