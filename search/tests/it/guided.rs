//! Guided search: its independence of threads, and progress after healing.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use framework::testing::{
    Event, Guidance, Healing, Lab, LabOptions, Outcome, Predicate, System, View, Workload,
};
use framework::{Address, Client, Context, Node};
use search::{Budget, Conclusion, Query, Report, Settings, State, Strategy, Verdict};
use search_tests::queries;
use search_tests::results::fingerprint;
use serde::{Deserialize, Serialize};

#[test]
fn the_budget_is_exact_and_threads_change_nothing() {
    let own = raft_lab::Raft
        .options()
        .into_iter()
        .map(|option| (option.name.to_owned(), option.default.to_owned()));
    let options = LabOptions { own: own.collect(), clients: Some(2), ..LabOptions::default() };
    let scenario = raft_lab::Raft.scenario(&options).unwrap();
    let (start, guidance) =
        (State::initial(&scenario.system).unwrap(), raft_lab::Raft.guidance(&options, &scenario.system));
    let settings = Settings { monitors: scenario.monitors, ..Settings::default() }
        .crashes(2)
        .restarts(2)
        .max_states(35_001);
    let [one, three] =
        [1, 3].map(|threads| queries::guided(&start, &settings.clone().threads(threads), &guidance, 5));
    assert_eq!(
        (&one.results.verdict, one.results.stats.states),
        (&Verdict::BudgetSpent(Budget::States), 35_001)
    );
    assert_eq!(
        (fingerprint(&one.results), &one.details.reach.as_ref().unwrap()),
        (fingerprint(&three.results), &three.details.reach.as_ref().unwrap())
    );
    assert!(
        one.details.reach.as_ref().unwrap().growing && one.details.reach.as_ref().unwrap().healed > Some(10),
        "{:?}",
        one.details.reach.as_ref().unwrap()
    );
}

const SERVER: Address = Address::server(1);
const CLIENT: Address = Address::client(1);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Bug {
    None,
    AnswersOnce,
    /// The same, and it counts duplicates, so no state repeats.
    CountsDuplicates,
    NeverRetries,
    /// The server applies a command only when the next one arrives.
    Lags,
    /// No bug: the server answers only every so many requests.
    Slow(u32),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    bug: Bug,
    received: u32,
    applied: u32,
    duplicates: u32,
}

impl Node for Server {
    type Message = u32;
    type Timer = u32;

    fn on_message(&mut self, from: Address, number: u32, ctx: &mut Context<u32, u32>) {
        if let Bug::Slow(period) = self.bug {
            self.duplicates = (self.duplicates + 1) % period;
            if self.duplicates > 0 {
                return;
            }
        }
        if number <= self.received && matches!(self.bug, Bug::AnswersOnce | Bug::CountsDuplicates) {
            self.duplicates += u32::from(self.bug == Bug::CountsDuplicates);
            return;
        }
        self.received = self.received.max(number);
        self.applied = self.received - u32::from(self.bug == Bug::Lags && self.received == 1);
        ctx.send(from, number);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Asker {
    bug: Bug,
    outstanding: Option<u32>,
}

impl Node for Asker {
    type Message = u32;
    type Timer = u32;

    fn on_message(&mut self, _: Address, number: u32, _: &mut Context<u32, u32>) {
        self.outstanding.take_if(|outstanding| *outstanding == number);
    }

    fn on_timer(&mut self, number: u32, ctx: &mut Context<u32, u32>) {
        if self.outstanding == Some(number) && self.bug != Bug::NeverRetries {
            self.send_command(number, ctx);
        }
    }
}

impl Client for Asker {
    type Command = u32;
    type Response = ();

    fn send_command(&mut self, number: u32, ctx: &mut Context<u32, u32>) {
        self.outstanding = Some(number);
        ctx.send(SERVER, number);
        ctx.set_timer(number, Duration::from_millis(100));
    }

    fn response(&self) -> Option<()> {
        self.outstanding.is_none().then_some(())
    }
}

/// Demands progress only while the client is connected, so that its second command could hide a bug.
fn heal(bug: Bug, settings: Settings) -> Report {
    let mut system = System::new();
    system.add(SERVER, Server { bug, received: 0, applied: 0, duplicates: 0 }).unwrap();
    system.add_client(CLIENT, Asker { bug, outstanding: None }, Workload::commands([1, 2])).unwrap();
    let healing = Healing::new("progress").when(|_, connected| connected.len() == 2).until(|view, _| {
        let server = view.node::<Server>(SERVER).unwrap();
        if server.applied == server.received { Outcome::holds() } else { Outcome::fails("it lags") }
    });
    queries::guided(
        &State::initial(&system).unwrap(),
        &settings.max_states(3_000),
        &Guidance::default().with_healing(healing),
        1,
    )
}

/// Returns the reason, the length of the cycle, and the states and events of the trace.
fn stall(bug: Bug) -> (String, usize, Vec<State>, Vec<Event>) {
    let results = heal(bug, Settings::default()).results;
    let Verdict::Livelock { outcome, round, .. } = results.verdict else { panic!("{}", results.verdict) };
    let trace = results.trace.unwrap();
    (
        outcome.reason().to_owned(),
        round,
        search::replay(&trace, &search::Delivery::default()).unwrap(),
        trace.events,
    )
}

#[test]
fn a_correct_system_recovers() {
    let guided = heal(Bug::None, Settings::default().crashes(2).restarts(1));
    assert_eq!(guided.results.verdict, Verdict::BudgetSpent(Budget::States));
    assert!(
        guided.details.reach.as_ref().unwrap().healed > Some(10)
            && !guided.details.reach.as_ref().unwrap().growing,
        "{:?}",
        guided.details.reach.as_ref().unwrap()
    );
    assert!(guided.details.recovered.unwrap().view().worker(CLIENT).unwrap().result_count() > 0);
}

#[test]
fn a_property_may_assume_that_connected_servers_are_up() {
    let mut system = System::new();
    system.add(SERVER, Server { bug: Bug::None, received: 0, applied: 0, duplicates: 0 }).unwrap();
    let healing = Healing::new("progress").when(|view, connected| {
        connected.iter().all(|node| view.node::<Server>(*node).unwrap().received == 0)
    });
    let mut settings = Settings::default().crashes(2).restarts(1).max_states(500);
    settings.faults.node(SERVER, true);
    let guidance = Guidance::default().with_healing(healing);
    let guided = queries::guided(&State::initial(&system).unwrap(), &settings, &guidance, 1);
    assert_eq!(guided.results.verdict, Verdict::BudgetSpent(Budget::States));
    assert!(guided.details.reach.as_ref().unwrap().healed > Some(0), "no run restarted the server");
}

#[test]
fn a_livelock_has_a_minimal_prefix_and_a_real_cycle() {
    let (reason, round, states, events) = stall(Bug::AnswersOnce);
    assert!(reason.starts_with("client1 gets no response to its command 1"), "{reason}");
    assert_eq!((round, events.len()), (2, 3));
    assert!(states[1].is_same_state(&states[3]) && events[1].node() != events[2].node());
}

#[test]
fn a_stall_without_a_cycle_names_what_repeats() {
    let (reason, round, ..) = stall(Bug::CountsDuplicates);
    assert!(round == 0 && reason.contains("begins with event 2); what keeps repeating: on_"), "{reason}");
    let (reason, round, ..) = stall(Bug::NeverRetries);
    assert!(
        round == 0
            && reason.ends_with("begins with event 1); then no message is in flight and no timer is set"),
        "{reason}"
    );
}

#[test]
fn a_late_run_fails_only_if_it_stays_stuck() {
    // With ten retries a second, the response takes 200 s or 400 s.
    let late = heal(Bug::Slow(2_000), Settings::default());
    assert_eq!(late.results.verdict, Verdict::BudgetSpent(Budget::States));
    assert!(late.details.reach.as_ref().unwrap().healed > Some(0));
    assert!(stall(Bug::Slow(4_000)).0.starts_with("client1 gets no response"));
}

#[test]
fn a_later_command_cannot_hide_a_stall() {
    assert!(stall(Bug::Lags).0.starts_with("it lags"));
}

#[test]
fn no_progress_is_demanded_where_the_settings_forbid_it() {
    let guided = heal(
        Bug::None,
        Settings::default().with_delivery(|delivery| {
            delivery.link(SERVER, CLIENT, false);
        }),
    );
    assert_eq!(
        (guided.results.verdict, guided.details.reach.as_ref().unwrap().healed),
        (Verdict::BudgetSpent(Budget::States), None)
    );
}

/// Counts up forever, and keeps a static counter once it is far enough from the start for checks to be sampled.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter {
    count: u64,
    is_deterministic: bool,
}

impl Node for Counter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        static CALLS: AtomicU64 = AtomicU64::new(0);
        let is_late = !self.is_deterministic && self.count > 2_500;
        self.count += if is_late { CALLS.fetch_add(1, Ordering::Relaxed) } else { 1 };
        self.init(ctx);
    }
}

fn counter(is_deterministic: bool) -> State {
    let mut system = System::new();
    system.add(SERVER, Counter { count: 0, is_deterministic }).unwrap();
    State::initial(&system).unwrap()
}

/// Returns the results of a search whose only violations are deep inside a healing run, which samples its checks.
fn count_on(start: &State, limit: u64) -> search::Results {
    let below = Predicate::holds("below", move |view| view.node::<Counter>(SERVER).unwrap().count < limit);
    let settings = Settings { invariants: vec![below; 20], minimize: false, ..Settings::default() };
    let guidance = Guidance::default().with_healing(Healing::new("never").until(|_, _| false.into()));
    queries::guided(start, &settings.max_states(5_000), &guidance, 1).results
}

#[test]
fn a_sampled_check_is_traced_back_to_the_first_bad_state() {
    let results = count_on(&counter(true), 2_345);
    assert_eq!((results.verdict.word(), results.trace.unwrap().events.len()), ("violated", 2_345));
}

#[test]
fn a_handler_that_turns_nondeterministic_between_audits_is_named() {
    let results = count_on(&counter(false), 2_600);
    let Verdict::Nondeterministic(fault) = results.verdict else { panic!("{}", results.verdict) };
    assert_eq!(fault.handler, "on_timer(())");
}

#[test]
fn a_regime_has_to_settle_after_healing() {
    let verdict = |settles_at: u64| {
        let count = move |view: &View<'_>| view.node::<Counter>(SERVER).unwrap().count.min(settles_at);
        let healing = Healing::new("stable").within(Duration::from_secs(5)).then_stable(
            "the count",
            Duration::from_secs(1),
            move |view, _| Some(count(view)),
        );
        let settings = Settings::default().max_depth(10).max_states(3_000);
        queries::guided(&counter(true), &settings, &Guidance::default().with_healing(healing), 1)
            .results
            .verdict
    };
    assert_eq!(verdict(200), Verdict::BudgetSpent(Budget::States));
    let unsettled = verdict(u64::MAX).to_string();
    assert!(
        unsettled.starts_with("no progress; expected: stable; but: the count never stays for 1s"),
        "{unsettled}"
    );
}

#[test]
fn auto_exhausts_a_small_system_and_leaves_a_large_one_undecided() {
    let mut system = System::new();
    system.add(SERVER, Server { bug: Bug::None, received: 0, applied: 0, duplicates: 0 }).unwrap();
    system
        .add_client(CLIENT, Asker { bug: Bug::None, outstanding: None }, Workload::commands([1, 2]))
        .unwrap();
    let mut query = Query::new(Settings::default().crashes(1).restarts(1).max_states(40_000));
    query.strategy = Strategy::Auto;
    assert_eq!(query.run(&system).unwrap().results.verdict, Verdict::Exhausted);
    let large = query.run(&counter(true)).unwrap();
    assert_eq!(large.conclusion, Conclusion::Undecided, "{large}");
}
