//! A client may wait before any command, and searches try that wherever it can matter.

use std::time::Duration;

use everyorder::foreign::Identity;
use everyorder::linearizability::{Monitor, Specification};
use everyorder::predicate::clients_done;
use everyorder::runner::{self, Run};
use everyorder::search::record::Asked;
use everyorder::search::{CancelToken, Delivery, Faults, Omission, Query, Settings, State};
use everyorder::testing::{Event, Healing};
use everyorder::trace::file::Origin;
use everyorder::trace::question::{Job, Reply};
use everyorder::{
    Address, Check, Client, Context, Drift, Durable, Guidance, Links, Model, Node, Pace, System, Verdict,
    Workload,
};
use serde::{Deserialize, Serialize};

use crate::strategies;

const PRIMARY: Address = Address::server(1);
const REPLICA: Address = Address::server(2);
const READER: Address = Address::client(1);
const WRITER: Address = Address::client(2);
const SECOND: Duration = Duration::from_secs(1);
const LINEARIZABLE: &str = "results are linearizable";

const READ: bool = false;
const WRITE: bool = true;

/// A flag that a write sets. Every command returns it.
struct Flag;

impl Specification for Flag {
    type State = bool;
    type Command = bool;
    type Response = bool;

    fn initial(&self) -> bool {
        false
    }

    fn apply(&self, flag: &mut bool, command: &bool) -> bool {
        *flag |= *command == WRITE;
        *flag
    }
}

/// Checks linearizability with every strategy, with lazy clients and with adaptive ones.
fn checks(model: &Model) -> impl Iterator<Item = Check> {
    strategies::all(|| Check::new(lazy(model))).chain(strategies::all(|| adaptive(model)))
}

fn lazy(model: &Model) -> Model {
    let mut system = model.system().clone();
    system.set_pace(Pace::Lazy);
    Model::from(system).monitor(Monitor::linearizable(Flag)).goal(clients_done())
}

fn adaptive(model: &Model) -> Check {
    // A monitor of the model would add a search with lazy clients.
    let check = Check::new(model.clone().goal(clients_done()));
    check.configure(|settings| settings.monitors.push(Monitor::linearizable(Flag)))
}

fn assert_stale(model: &Model) {
    checks(model).for_each(|check| check.assert_violates(LINEARIZABLE));
}

fn assert_linearizable(model: &Model) {
    checks(model).for_each(strategies::assert_passes);
}

/// A reader with a cache, which a write invalidates.
mod cache {
    use super::*;

    #[derive(Clone, Debug, Serialize, Deserialize)]
    enum Message {
        Command(bool),
        Reply(bool),
        Invalidate,
        Invalidated,
    }

    type Ctx = Context<Message, ()>;

    /// Answers a write once the reader has confirmed the invalidation.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Server(bool);

    impl Node for Server {
        type Message = Message;
        type Timer = ();

        fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
            match message {
                Message::Command(READ) => ctx.send(from, Message::Reply(self.0)),
                Message::Command(WRITE) => {
                    self.0 = true;
                    ctx.send(READER, Message::Invalidate);
                }
                _ => ctx.send(WRITER, Message::Reply(true)),
            }
        }
    }

    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Cache {
        /// The bug: it confirms an invalidation, and keeps the value.
        keeps_value: bool,
        /// Whether a read picks between the cache and the server.
        chooses: bool,
        /// Whether a hit is answered by a timer, and not at once.
        is_slow: bool,
        /// The value with which it restarts.
        recovered: Option<bool>,
        value: Option<bool>,
        response: Option<bool>,
    }

    impl Node for Cache {
        type Message = Message;
        type Timer = ();
        const CHOOSES: bool = true;

        fn on_message(&mut self, _: Address, message: Message, ctx: &mut Ctx) {
            if let Message::Reply(value) = message {
                self.value = Some(value);
                self.response = Some(value);
            } else {
                self.value = self.value.filter(|_| self.keeps_value);
                ctx.send(PRIMARY, Message::Invalidated);
            }
        }

        fn on_timer(&mut self, (): (), ctx: &mut Ctx) {
            self.response = self.value;
            if self.value.is_none() {
                ctx.send(PRIMARY, Message::Command(READ));
            }
        }

        fn recover(&mut self, _: Option<Durable>, _: &mut Ctx) {
            self.value = self.recovered;
        }
    }

    impl Client for Cache {
        type Command = bool;
        type Response = bool;

        fn send_command(&mut self, command: bool, ctx: &mut Ctx) {
            let is_hit = self.value.is_some() && !(self.chooses && ctx.choose([false, true]));
            self.response = self.value.filter(|_| is_hit && !self.is_slow);
            if !is_hit {
                ctx.send(PRIMARY, Message::Command(command));
            } else if self.is_slow {
                ctx.set_timer((), Duration::ZERO);
            }
        }

        fn response(&self) -> Option<bool> {
            self.response
        }
    }

    fn model(reader: Cache, reads: Workload<bool, bool>) -> Model {
        let model = Model::new().node(PRIMARY, Server(false)).links(Links::ReliableFifo);
        model.client(READER, reader, reads).client(WRITER, Cache::default(), Workload::commands([WRITE]))
    }

    fn reads(count: usize) -> Workload<bool, bool> {
        Workload::commands(vec![READ; count])
    }

    fn stale() -> Cache {
        Cache { keeps_value: true, ..Cache::default() }
    }

    #[test]
    fn a_read_that_is_answered_at_once_is_tried_late() {
        for (reader, reads) in [
            (stale(), reads(2)),
            (stale(), reads(2).every(SECOND)),
            (Cache { chooses: true, ..stale() }, reads(2)),
            (Cache { value: Some(false), ..stale() }, reads(1)),
            (Cache { value: Some(false), ..stale() }, reads(1).every(SECOND)),
        ] {
            assert_stale(&model(reader.clone(), reads.clone()));
            assert_linearizable(&model(Cache { keeps_value: false, ..reader }, reads));
        }
    }

    #[test]
    fn so_is_the_first_read_after_a_restart() {
        let model = model(Cache { recovered: Some(false), ..stale() }, reads(1));
        assert_linearizable(&model);
        for check in checks(&model) {
            // Only the invocation can follow the write, since the reader has to confirm it after its restart.
            let check = check
                .crashes(1)
                .configure(|settings| _ = settings.faults.node(PRIMARY, false).node(READER, true));
            check.assert_violates(LINEARIZABLE);
        }
    }

    #[test]
    fn an_idle_client_handles_messages_or_the_pass_says_that_it_did_not() {
        let broken = model(Cache { is_slow: true, ..stale() }, reads(2));
        let check = |model: &Model| Check::new(model.clone().monitor(Monitor::linearizable(Flag)));
        strategies::all(|| check(&broken)).for_each(|check| check.assert_violates(LINEARIZABLE));
        assert!(adaptive(&broken).run().left_out().contains(&Omission::IdleClients));
        let folder = tempfile::tempdir().unwrap();
        check(&broken).checkpoint(folder.path()).assert_violates(LINEARIZABLE);
        let foreign = broken.monitor(Monitor::linearizable(Flag));
        Check::foreign(Identity::History, move |_| foreign.clone()).assert_violates(LINEARIZABLE);
    }

    #[test]
    fn a_search_that_keeps_going_tries_lazy_clients_too() {
        let broken = model(Cache { is_slow: true, ..stale() }, reads(2)).monitor(Monitor::linearizable(Flag));
        let broken = broken.invariant(clients_done().not().named("unfinished"));
        for check in [Check::new(broken.clone()), Check::new(broken).auto()] {
            let report = check.keep_going().run();
            let verdicts = Vec::from_iter(report.failures.iter().map(|it| it.verdict.to_string()));
            assert!(verdicts.len() == 2 && verdicts[1].contains(LINEARIZABLE), "{verdicts:?}");
        }
    }

    #[test]
    fn a_missed_goal_says_that_clients_were_never_idle() {
        let model = model(Cache::default(), reads(2)).goal(clients_done().and(&clients_done().not()));
        let report = Check::new(model).run().to_string();
        assert!(report.contains("goal not found") && report.contains("pauses between commands"), "{report}");
    }

    #[test]
    fn the_search_with_lazy_clients_changes_no_count() {
        let correct = model(Cache { is_slow: true, ..Cache::default() }, reads(2));
        let report = Check::new(correct.clone().monitor(Monitor::linearizable(Flag))).run();
        assert!(report.is_ok() && !report.left_out().contains(&Omission::IdleClients), "{report}");
        assert_eq!(report.results.stats.states, adaptive(&correct).run().results.stats.states);
    }

    #[test]
    fn commands_are_invoked_while_timers_are_off() {
        for check in checks(&model(stale(), reads(2))) {
            check.configure(|settings| _ = settings.delivery.timers(false)).assert_violates(LINEARIZABLE);
        }
    }

    #[test]
    fn a_waiting_client_is_no_deadlock_and_no_livelock() {
        let model = lazy(&model(Cache::default(), reads(2)));
        strategies::assert_passes(Check::new(model).deadlock().livelock().can_finish());
    }

    #[test]
    fn a_simulation_invokes_commands_at_once() {
        let duration = |pace, timers_run| {
            let mut system = model(Cache::default(), reads(3)).system().clone();
            system.set_pace(pace);
            let settings = runner::Settings::simulated(1).network(|network| network.timers(timers_run));
            let mut run = Run::new(&system, settings).unwrap();
            run.wait_for_clients(SECOND).unwrap();
            run.check_linearizable(&Flag).unwrap();
            run.now()
        };
        for (pace, timers_run) in [(Pace::Adaptive, true), (Pace::Lazy, true), (Pace::Lazy, false)] {
            assert_eq!(duration(pace, timers_run), duration(Pace::Eager, true));
        }
    }

    #[test]
    fn a_healing_run_awaits_the_command_that_is_about_to_be_invoked() {
        let guidance = Guidance::default().with_healing(Healing::new("answers"));
        let reader = |server| {
            let model = Model::new().node(server, Server(false)).links(Links::ReliableFifo);
            let model = lazy(&model.client(READER, Cache::default(), reads(2)));
            let [_, guided, _] =
                strategies::sampling(|| Check::new(model.clone().guidance(guidance.clone())));
            guided.run()
        };
        assert!(reader(PRIMARY).is_ok());
        let unanswered = reader(REPLICA);
        assert!(matches!(unanswered.results.verdict, Verdict::Livelock { .. }), "{unanswered}");
    }

    #[test]
    fn a_trace_replays_at_the_pace_at_which_it_was_saved() {
        let paced = |pace| {
            let mut system: System = model(stale(), reads(2)).system().clone();
            system.set_pace(pace);
            State::initial(&system).unwrap()
        };
        let settings = Settings::default().invariant(clients_done().not());
        for (saved, now) in
            [(Pace::Eager, Pace::Adaptive), (Pace::Eager, Pace::Lazy), (Pace::Lazy, Pace::Adaptive)]
        {
            let query = Query::new(settings.clone());
            let file = query.record(&query.run(&paced(saved)).unwrap().results, Origin::default()).unwrap();
            let ground = job::replay::Ground {
                asked: Asked::of(&settings, &[]),
                delivery: Delivery::default(),
                faults: Faults::default(),
                start: paced(now),
                origin: Origin::default(),
            };
            let job = Job::of_events(&file, 0..file.steps.len());
            let Ok(Reply::Ran { trace, stuck: None, .. }) =
                job::replay::perform(&ground, &job, &CancelToken::default())
            else {
                panic!("a trace of {saved:?} clients does not replay with {now:?} ones");
            };
            assert_eq!(trace.steps.len(), file.steps.len());
        }
    }
}

/// A client that gives each command a deadline, and two servers of which the second takes over after five seconds.
mod deadline {
    use super::*;

    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Server {
        serves: bool,
        flag: bool,
    }

    impl Node for Server {
        type Message = bool;
        type Timer = ();

        fn init(&mut self, ctx: &mut Context<bool, ()>) {
            if !self.serves {
                ctx.set_wait((), 5 * SECOND);
            }
        }

        fn on_timer(&mut self, (): (), _: &mut Context<bool, ()>) {
            self.serves = true;
        }

        fn on_message(&mut self, from: Address, command: bool, ctx: &mut Context<bool, ()>) {
            if self.serves {
                self.flag |= command == WRITE;
                ctx.send(from, self.flag);
            }
        }
    }

    /// Ignores a reply that comes after its lease. It takes that with each command, or else once at its start.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Caller {
        has_session: bool,
        is_expired: bool,
        reply: Option<bool>,
    }

    impl Node for Caller {
        type Message = bool;
        type Timer = ();

        fn init(&mut self, ctx: &mut Context<bool, ()>) {
            if self.has_session {
                ctx.set_lease((), SECOND);
            }
        }

        fn on_timer(&mut self, (): (), _: &mut Context<bool, ()>) {
            self.is_expired = true;
        }

        fn on_message(&mut self, _: Address, value: bool, _: &mut Context<bool, ()>) {
            if !self.is_expired || self.has_session {
                self.reply.get_or_insert(value);
            }
        }
    }

    impl Client for Caller {
        type Command = bool;
        type Response = bool;

        fn send_command(&mut self, command: bool, ctx: &mut Context<bool, ()>) {
            if !self.has_session {
                ctx.set_lease((), SECOND);
            }
            ctx.send(if command == WRITE || self.is_expired { REPLICA } else { PRIMARY }, command);
        }

        fn response(&self) -> Option<bool> {
            self.reply
        }
    }

    /// The old primary never steps down.
    fn model(reader: Caller) -> Model {
        Model::new()
            .node(PRIMARY, Server { serves: true, flag: false })
            .node(REPLICA, Server { serves: false, flag: false })
            .client(READER, reader, Workload::commands([READ]))
            .client(WRITER, Caller::default(), Workload::commands([WRITE]))
            .drift(Drift::percent(1))
    }

    #[test]
    fn the_lease_of_a_late_command_starts_late() {
        assert_stale(&model(Caller::default()));
    }

    /// A read that goes to the old primary was invoked before the takeover.
    #[test]
    fn a_command_under_a_lease_does_not_start_after_it() {
        assert_linearizable(&model(Caller { has_session: true, ..Caller::default() }));
    }
}

/// A reader that waits before it asks a replica, whose copy is at most a second old.
mod staleness {
    use super::*;

    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Server {
        flag: bool,
        is_fetching: bool,
        is_fresh: bool,
    }

    impl Node for Server {
        type Message = bool;
        type Timer = ();

        fn init(&mut self, ctx: &mut Context<bool, ()>) {
            if ctx.address() == REPLICA {
                ctx.set_timer((), 2 * SECOND);
            }
        }

        fn on_timer(&mut self, (): (), ctx: &mut Context<bool, ()>) {
            self.is_fresh = !self.is_fetching && !self.is_fresh;
            self.is_fetching = self.is_fresh;
            if self.is_fresh {
                ctx.set_lease((), SECOND);
                ctx.send(PRIMARY, READ);
            }
        }

        fn on_message(&mut self, from: Address, value: bool, ctx: &mut Context<bool, ()>) {
            if ctx.address() == PRIMARY {
                self.flag |= value;
                ctx.send(from, self.flag);
            } else if from == PRIMARY {
                self.flag = value;
                self.is_fetching = false;
            } else if self.is_fresh && !self.is_fetching {
                ctx.send(from, self.flag);
            }
        }
    }

    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Caller {
        wait: Duration,
        reply: Option<bool>,
    }

    impl Node for Caller {
        type Message = bool;
        type Timer = ();

        fn on_timer(&mut self, (): (), ctx: &mut Context<bool, ()>) {
            ctx.send(REPLICA, READ);
        }

        fn on_message(&mut self, _: Address, value: bool, _: &mut Context<bool, ()>) {
            self.reply.get_or_insert(value);
        }
    }

    impl Client for Caller {
        type Command = bool;
        type Response = bool;

        fn send_command(&mut self, command: bool, ctx: &mut Context<bool, ()>) {
            if command == WRITE { ctx.send(PRIMARY, WRITE) } else { ctx.set_wait((), self.wait) }
        }

        fn response(&self) -> Option<bool> {
            self.reply
        }
    }

    fn model(wait: Duration) -> Model {
        Model::new()
            .node(PRIMARY, Server::default())
            .node(REPLICA, Server::default())
            .client(READER, Caller { wait, reply: None }, Workload::commands([READ]))
            .client(WRITER, Caller { wait, reply: None }, Workload::commands([WRITE]))
            .links(Links::AtMostOnce)
            .drift(Drift::percent(1))
    }

    #[test]
    fn the_wait_of_a_command_is_part_of_its_interval() {
        assert_linearizable(&model(2 * SECOND));
        assert_stale(&model(SECOND / 2));
    }
}

/// A client that always has a timer of this length, and answers at once.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Timed(Duration);

impl Node for Timed {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.set_timer((), self.0);
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        ctx.reset_timer((), self.0);
    }
}

impl Client for Timed {
    type Command = ();
    type Response = ();

    fn send_command(&mut self, (): (), _: &mut Context<(), ()>) {}

    fn response(&self) -> Option<()> {
        Some(())
    }
}

#[test]
fn an_invocation_waits_for_no_timer_and_blocks_none() {
    let delivery = Delivery::default();
    for length in [Duration::ZERO, Duration::MAX] {
        let model = Model::new().client(READER, Timed(length), Workload::commands([()]));
        let before = State::initial(model.system()).unwrap();
        let events: Vec<Event> = before.events(&delivery);
        assert_eq!(events.len(), 2, "{before:?}");
        // The reset moves the timer behind the invocation.
        let after = before.step(&events[0], &delivery).unwrap();
        assert_eq!(after.events(&delivery), [events[1].clone(), events[0].clone()]);
    }
}
