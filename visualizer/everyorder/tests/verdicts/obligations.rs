//! A pass lists what was established, at each pace of the clients. What no search has checked is never part of it.

use everyorder::linearizability::{Monitor, Specification};
use everyorder::predicate::{clients_done, results_ok};
use everyorder::search::{
    Conclusion, ObligationKind, Omission, Prepared, Query, Results, Settings, Start, Status, Strategy,
};
use everyorder::testing::Healing;
use everyorder::{
    Address, Check, Client, Context, Guidance, HistoryVariable, Links, Model, Node, Predicate, Report,
    Verdict, Workload,
};
use serde::{Deserialize, Serialize};

const SERVER: Address = Address::server(1);
const CLIENT: Address = Address::client(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Echo(u8),
    Bit(u16),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server;

impl Node for Server {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Message, ()>) {
        ctx.send(CLIENT, Message::Bit(0));
        ctx.send(CLIENT, Message::Bit(1));
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, ()>) {
        ctx.send(from, message);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Bug {
    None,
    Hangs,
    Lies,
}

/// Collects the bits that arrive between its two commands. Its bug shows if they spell `last`, the greatest number that it keeps.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller {
    bug: Bug,
    last: u16,
    bits: u16,
    command: u8,
    response: Option<u8>,
}

impl Caller {
    fn shows(&self, bug: Bug) -> bool {
        self.bug == bug && self.bits == self.last
    }
}

impl Node for Caller {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, _: Address, message: Message, _: &mut Context<Message, ()>) {
        match (message, self.response) {
            (Message::Bit(bit), Some(1)) => self.bits = (2 * self.bits + bit) % (self.last + 1),
            (Message::Echo(value), None) if value == self.command => {
                self.response = Some(if self.shows(Bug::Lies) { 0 } else { value });
            }
            _ => {}
        }
    }
}

impl Client for Caller {
    type Command = u8;
    type Response = u8;

    fn send_command(&mut self, command: u8, ctx: &mut Context<Message, ()>) {
        (self.command, self.response) = (command, None);
        if !self.shows(Bug::Hangs) {
            ctx.send(SERVER, Message::Echo(command));
        }
    }

    fn response(&self) -> Option<u8> {
        self.response
    }
}

struct Echo;

impl Specification for Echo {
    type State = ();
    type Command = u8;
    type Response = u8;

    fn initial(&self) {}

    fn apply(&self, (): &mut (), command: &u8) -> u8 {
        *command
    }
}

fn model(bug: Bug, last: u16) -> Model {
    let caller = Caller { bug, last, bits: 0, command: 0, response: None };
    let model =
        Model::new().node(SERVER, Server).client(CLIENT, caller, Workload::expecting([(1, 1), (2, 2)]));
    model.goal(clients_done())
}

fn monitored(bug: Bug, last: u16) -> Check {
    Check::new(model(bug, last).monitor(Monitor::linearizable(Echo)))
}

/// Returns the lines of a report from its obligations to its omissions.
fn list(report: &Report) -> Vec<String> {
    let text = report.to_string();
    let is_listed =
        |line: &&str| ["checked", "open", "reached", "not checked"].iter().any(|it| line.starts_with(it));
    text.lines().filter_map(|line| line.strip_prefix("  ")).filter(is_listed).map(str::to_owned).collect()
}

#[test]
fn a_pass_lists_every_obligation() {
    let expected = [
        "checked exhaustively: no handler fails; invariant `results are linearizable`; no deadlock; \
         no trap before `all clients are done`; no livelock before `all clients are done`",
        "checked exhaustively, with lazy clients: the same",
        "reached: goal `all clients are done`",
        "not checked: crashes; lost messages, for liveness",
    ];
    assert_eq!(
        list(&monitored(Bug::None, 1).deadlock().livelock().can_finish().lose(0).verbose().run()),
        expected
    );
}

#[test]
fn every_check_of_progress_is_repeated_with_lazy_clients() {
    let done = "all clients are done";
    monitored(Bug::Hangs, 1).deadlock().assert_violates("no deadlock");
    monitored(Bug::Hangs, 1).deadlock().lose(0).assert_violates("no deadlock");
    monitored(Bug::Hangs, 1).livelock().assert_violates(done);
    monitored(Bug::Hangs, 1).can_finish().assert_violates(done);
    monitored(Bug::Hangs, 1).eventually_always().assert_violates(&format!("eventually always {done}"));
}

#[test]
fn so_is_the_search_for_a_goal_that_was_missed() {
    let has_bits = Predicate::for_each::<Caller>("bits", |_, it| (it.bits > 0).into());
    Check::new(model(Bug::None, 1).monitor(Monitor::linearizable(Echo)).goal(has_bits)).assert_ok();
}

#[test]
fn a_limit_that_only_the_lazy_search_reaches_is_no_pass() {
    monitored(Bug::Lies, 30_000).assert_violates("results are linearizable");
    let sampled = monitored(Bug::Lies, 30_000).max_states(100);
    assert_eq!(sampled.clone().run().conclusion(), Conclusion::Undecided);
    assert!(sampled.accept_bound().run().left_out().contains(&Omission::IdleClients));

    let check = || monitored(Bug::Lies, 30_000).strategy(Strategy::Bfs, 0);
    for (check, verdict) in [
        (check().max_states(100), "budget-states"),
        (check().max_depth(8), "budget-depth"),
        (check().configure(|it| it.max_memory = Some(4 << 20)), "budget-memory"),
    ] {
        let report = check.clone().run();
        assert_eq!((report.conclusion(), report.results.verdict.word()), (Conclusion::Undecided, verdict));
        let report = check.accept_bound().run();
        assert_eq!(report.is_ok(), verdict != "budget-memory", "{report}");
        assert!(!report.is_ok() || report.left_out().contains(&Omission::IdleClients), "{report}");
    }
    let report = check().max_states(100).accept_bound().verbose().run();
    assert!(
        report.to_string().contains("not checked: some executions with pauses between commands"),
        "{report}"
    );
    let limited = list(&report);
    assert_eq!(limited[1], "checked in the first 100 states, with lazy clients: the same");
}

#[test]
fn a_history_variable_is_a_monitor_too() {
    let lied = HistoryVariable::new(false, |lied, step| {
        *lied |= step.after::<Caller>().is_some_and(|it| it.response == Some(0))
    });
    Check::new(model(Bug::Lies, 1).monitor(lied.invariant("honest", |lied, _| (!lied).into())))
        .assert_violates("honest");
}

#[test]
fn without_a_monitor_a_pass_names_idle_clients() {
    for check in [
        Check::new(model(Bug::Lies, 1).invariant(results_ok())),
        Check::new(model(Bug::Hangs, 1)).deadlock().lose(0),
    ] {
        let report = check.run();
        assert!(report.is_ok() && report.left_out().contains(&Omission::IdleClients), "{report}");
    }
}

fn bits(name: &str, holds: fn(u16) -> bool) -> Predicate {
    Predicate::holds(name, move |view| view.nodes::<Caller>().any(|(_, it)| holds(it.bits)))
}

#[test]
fn the_lazy_search_keeps_going_too() {
    let model =
        model(Bug::None, 3).invariant(bits("not 1", |it| it != 1)).invariant(bits("not 2", |it| it != 2));
    let report = Check::new(model.monitor(Monitor::linearizable(Echo))).keep_going().run();
    assert_eq!((report.conclusion(), report.failures.len()), (Conclusion::Failed, 2));
}

#[test]
fn a_search_that_never_asks_for_a_wrong_type_does_not_excuse_it() {
    let wrong = bits("late", |it| it > 0).implies(&Predicate::for_each::<u8>("never", |_, _| false.into()));
    let caller = Caller { bug: Bug::None, last: 1, bits: 0, command: 0, response: None };
    let long = Model::new().node(SERVER, Server).client(CLIENT, caller, Workload::commands(1..=12_u8));
    let report = Check::new(long.invariant(wrong).monitor(Monitor::linearizable(Echo))).strict().run();
    assert_eq!(report.conclusion(), Conclusion::Vacuous, "{report}");

    let healing = Healing::new("heals").until(|view, _| view.nodes::<u8>().all(|_| false).into());
    let check = Check::new(model(Bug::None, 1).guidance(Guidance::default().with_healing(healing)));
    let report = check.links(Links::ReliableFifo).guided(0).max_states(500).accept_bound().run();
    assert!(report.left_out().contains(&Omission::Vacuous("heals".to_owned())), "{report}");
}

#[test]
fn healing_is_only_ever_sampled() {
    let guidance = Guidance::default().with_healing(Healing::new("answers"));
    let check = Check::new(model(Bug::None, 1).guidance(guidance)).links(Links::ReliableFifo);
    let healing = |report: &Report| {
        assert!(report.is_ok(), "{report}");
        report.obligations().iter().find(|it| it.kind == ObligationKind::Healing).unwrap().status.clone()
    };
    assert_eq!(check.clone().run().conclusion(), Conclusion::Undecided);
    let report = check.clone().accept_bound().strict().run();
    assert_eq!((healing(&report), &report.results.verdict), (Status::Sampled, &Verdict::Exhausted));
    assert_eq!(
        report.left_out(),
        [
            Omission::Sampled,
            Omission::Crashes(0),
            Omission::IdleClients,
            Omission::Links(Links::ReliableFifo)
        ]
    );
    assert!(report.to_string().lines().next().unwrap().contains("only sampled"), "{report}");
    assert!(report.to_string().contains("recovery after faults (sampled)"), "{report}");

    let walks = check.clone().max_states(500).accept_bound();
    let stopped = walks.clone().guided(0).configure(|it| _ = it.delivery.timers(false));
    for report in [check.strategy(Strategy::Bfs, 0), walks.random(0), stopped].map(Check::run) {
        assert_eq!(healing(&report), Status::LeftOut);
        assert!(report.left_out().contains(&Omission::Healing("answers".to_owned())), "{report}");
    }
}

/// Claims to have exhausted a system, without a search.
struct Boaster;

impl Start for Boaster {
    fn prepare(&self, _: &Settings) -> Result<Prepared<'_>, Box<Results>> {
        Err(Box::new(Verdict::Exhausted.into()))
    }
}

#[test]
fn an_obligation_that_no_search_has_checked_is_no_pass() {
    let mut query = Query::new(Settings::default().invariant(Predicate::never()));
    query.accept_bound = true;
    for &strategy in Strategy::ALL {
        query.strategy = strategy;
        let report = query.run(&Boaster).unwrap();
        assert_eq!(report.conclusion, Conclusion::Undecided, "{report}");
        assert!(report.to_string().contains("open: no handler fails; invariant `false`"), "{report}");
    }
}

#[test]
fn a_search_that_ends_at_a_goal_notices_that_it_is_vacuous() {
    let mut query = Query::new(Settings::default().goal(clients_done()));
    query.strict = true;
    let report = query.run(Model::new().node(SERVER, Server).system()).unwrap();
    assert_eq!(report.conclusion, Conclusion::Vacuous, "{report}");
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Cache {
    #[serde(skip)]
    _hits: u8,
}

/// Has a cache at one count only.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Phases(u8, Option<(u8, Cache)>);

impl Node for Phases {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(SERVER, ());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        self.0 = (self.0 + 1) % 100;
        self.1 = (self.0 == 43).then(Default::default);
    }
}

#[test]
fn a_skipped_field_is_found_in_a_rare_variant() {
    let report = Check::new(Model::new().node(SERVER, Phases::default())).strict().run();
    assert_eq!(report.conclusion(), Conclusion::Vacuous, "{report}");
}
