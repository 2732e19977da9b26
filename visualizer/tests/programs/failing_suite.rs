//! A suite for a server that counts a duplicated message twice, unless the variable `FIXED` is set.

#![expect(clippy::print_stdout, clippy::dbg_macro, reason = "it prints as a student does")]

use std::process::ExitCode;
use std::time::Duration;

use framework::testing::{Predicate, System, View};
use framework::{Address, Node};
use serde::{Deserialize, Serialize};
use testkit::{Failed, Part, Reached, RunTest, SearchTest, Test, check};

type Context = framework::Context<Message, Tick>;

const FIRST: Address = Address::server(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Add,
    Total(u32),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Tick;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Counter {
    total: u32,
}

impl Counter {
    fn add(&mut self, from: Address, ctx: &mut Context) {
        println!("adding to {}", self.total);
        self.total = if std::env::var_os("FIXED").is_some() { 1 } else { self.total + 1 };
        ctx.send(from, Message::Total(dbg!(self.total)));
        assert!(self.total < 4, "too\nmany");
    }
}

impl Node for Counter {
    type Message = Message;
    type Timer = Tick;

    fn init(&mut self, ctx: &mut Context) {
        if ctx.address() != FIRST {
            ctx.set_timer(Tick, Duration::from_millis(10));
        }
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Add => self.add(from, ctx),
            Message::Total(total) => self.total = total,
        }
    }

    fn on_timer(&mut self, _: Tick, ctx: &mut Context) {
        ctx.broadcast(&[FIRST, FIRST], &Message::Add);
    }
}

fn main() -> ExitCode {
    testkit::main(
        Part::new("failing", "counter", "A counter")
            .test(Test::search(1, "staged", "It counts once", staged))
            .test(Test::run(2, "checked", "It counts once", checked))
            .test(Test::search(3, "scripted", "It does not panic", scripted))
            .test(Test::search(4, "mistyped", "It has such a message", mistyped))
            .test(Test::search(5, "slow", "It ends in time", slow).backstop_secs(2))
            .test(Test::search(6, "limited", "It counts once", limited)),
    )
}

fn system(servers: u16) -> Result<System, Failed> {
    let mut system = System::new();
    (1..=servers).try_for_each(|number| system.add(Address::server(number), Counter::default()))?;
    Ok(system)
}

fn total(view: &View<'_>) -> u32 {
    view.node::<Counter>(FIRST).map_or(0, |counter| counter.total)
}

fn counted() -> Predicate {
    Predicate::holds("it has counted", |view| total(view) > 0)
}

/// Two stages have the same name, and different systems.
fn staged(test: &mut SearchTest) -> Result<Reached, Failed> {
    let (alone, start) = (test.start(&system(1)?)?, test.start(&system(2)?)?);
    test.stage("all").exhaust().from(&alone)?;
    let once = test.stage("once").goal(counted()).from(&start)?;
    test.stage("all")
        .invariant(Predicate::holds("at most one", |view| total(view) <= 1))
        .exhaust()
        .from(&once)?;
    Ok(once)
}

/// The last stage has a limit of each kind. Its counterexample is the timer of server2 and its `Add`.
fn limited(test: &mut SearchTest) -> Result<Reached, Failed> {
    let mut script = test.script(&test.start(&system(4)?)?);
    script.fire("server3", "Tick")?;
    script.deliver("server3", "server1", "Add")?;
    let once = script.reaches(&counted())?;

    let mut start = once.state().clone();
    start.drop_pending_messages();
    test.stage("all")
        .invariant(Predicate::holds("at most one", |view| total(view) <= 1))
        .settings(|settings| {
            settings.max_depth = Some(6);
            settings.faults.crashes(1).only_servers(&[Address::server(2), Address::server(3)]);
            settings.delivery.node_timers(Address::server(4), false);
        })
        .exhaust()
        .from(&start)?;
    Ok(once)
}

/// The second run fails, after a node has joined.
fn checked(test: &mut RunTest) -> Result<(), Failed> {
    test.start(&system(1)?, test.simulated())?;
    let mut run = test.start(&system(1)?, test.simulated())?;
    run.add(Address::server(2), Counter::default())?;
    run.run_for(Duration::from_secs(1))?;
    check!(run.inspect(total) == 1, "the total is {}", run.inspect(total));
    Ok(())
}

fn scripted(test: &mut SearchTest) -> Result<Reached, Failed> {
    let mut script = test.script(&test.start(&system(2)?)?);
    script.fire("server2", "Tick")?;
    script.deliver("server2", "server1", "Add")?;
    script.crash("server1")?;
    script.restart("server1")?;
    script.check("the total is lost", |view| total(view) == 0)?;
    (0..4).try_for_each(|_| script.deliver("server2", "server1", ""))?;
    script.reaches(&counted())
}

fn mistyped(test: &mut SearchTest) -> Result<Reached, Failed> {
    let start = test.lab(&pingpong::PingPong, "--clients 1 --pings=1")?;
    let mut script = test.script(&start);
    script.deliver("client1", "server1", "Ping")?;
    (0..3).try_for_each(|_| script.deliver("server1", "client1", "Pong"))?;
    script.deliver("client1", "server1", "Pang")?;
    script.reaches(&counted())
}

fn slow(test: &mut SearchTest) -> Result<Reached, Failed> {
    let start = test.start(&system(2)?)?;
    let _script = test.script(&start);
    loop {
        std::thread::park();
    }
}
