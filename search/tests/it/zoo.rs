//! Nodes and predicates that misbehave, each reported with the right verdict, node, handler and field.

use std::cell::Cell;
use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::{Duration, SystemTime};

use framework::testing::{Outcome, Predicate, StepPredicate, System};
use framework::{Address, Context, Data, Node};
use search::{Budget, Results, Settings, State, StepError, Verdict};
use search_tests::queries::{self, bfs, random_dfs};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Go,
    Number(u32),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Tick;

type Ctx = Context<Message, Tick>;

/// A node that sends itself `Go` when it starts, and does this with every message.
macro_rules! node {
    ($type:ty, |$this:ident, $message:pat_param, $ctx:ident| $body:expr) => {
        impl Node for $type {
            type Message = Message;
            type Timer = Tick;

            fn init(&mut self, ctx: &mut Ctx) {
                ctx.send(ctx.address(), Message::Go);
            }

            fn on_message(&mut self, _: Address, message: Message, $ctx: &mut Ctx) {
                let ($this, $message) = (self, message);
                $body
            }

            fn on_timer(&mut self, _: Tick, _: &mut Ctx) {}
        }
    };
}

/// A correct node: it counts to three.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Tame {
    count: u32,
}

node!(Tame, |this, message, ctx| match message {
    Message::Go if this.count == 0 => {
        this.count = 1;
        ctx.send(ctx.address(), Message::Number(2));
    }
    Message::Number(next) if next == this.count + 1 && next <= 3 => {
        this.count = next;
        ctx.send(ctx.address(), Message::Number(next + 1));
    }
    _ => {}
});

fn alone(node: impl Node) -> State {
    let mut system = System::new();
    system.add(Address::server(1), node).unwrap();
    State::initial(&system).unwrap()
}

/// Searches breadth-first, and checks that guided and random searches find the same handler at fault.
fn search(node: impl Node) -> Results {
    let settings = Settings::default().max_depth(6);
    let results = bfs(&alone(node.clone()), &settings);
    let guided =
        queries::guided(&alone(node.clone()), &settings.clone().max_states(300), &Default::default(), 1)
            .results;
    assert_eq!(handler_at_fault(&guided), handler_at_fault(&results), "{}", guided.verdict);
    let random = random_dfs(&alone(node), &settings, 1, Some(20));
    assert_eq!(handler_at_fault(&random), handler_at_fault(&results), "{}", random.verdict);
    results
}

/// Returns a handler that is at fault, with the kind of its fault.
fn handler_at_fault(results: &Results) -> Option<(&'static str, &str)> {
    match &results.verdict {
        Verdict::HandlerPanicked(fault) => Some(("panicked", &fault.handler)),
        Verdict::Nondeterministic(fault) => Some(("nondeterministic", &fault.handler)),
        _ => None,
    }
}

/// The verdict, with masked line numbers and other values that differ from run to run.
fn text(verdict: &Verdict) -> String {
    let text = verdict.to_string();
    let mut out = String::new();
    let mut digits = String::new();
    for c in text.chars().chain(['\n']) {
        if c.is_ascii_digit() {
            digits.push(c);
            continue;
        }
        let line = out.ends_with(".rs:") || out.ends_with(".rs:_:");
        out.push_str(if line || digits.len() > 6 { "_" } else { &digits });
        digits.clear();
        out.push(c);
    }
    out.trim_end().to_owned()
}

fn fault(results: &Results) -> &search::HandlerFault {
    match &results.verdict {
        Verdict::HandlerPanicked(fault) | Verdict::HandlerHung(fault) | Verdict::Nondeterministic(fault) => {
            fault
        }
        other => panic!("no handler is at fault: {other}"),
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct HashField {
    seen: HashMap<u32, u32>,
}

node!(HashField, |this, _, ctx| this
    .seen
    .extend((0..20).map(|i| (i, u32::from(ctx.address().number() == Some(i as u16))))));

#[test]
fn the_order_of_a_hash_map_in_a_field() {
    let results = search(HashField { seen: HashMap::new() });
    let fault = fault(&results);
    assert!(matches!(results.verdict, Verdict::Nondeterministic(_)), "{}", results.verdict);
    assert_eq!((fault.node, &fault.node_type[..]), (Address::server(1), "HashField"));
    assert_eq!(fault.handler, "on_message(Go)");
    assert!(fault.problem.contains("`seen"), "{}", fault.problem);
    assert!(fault.problem.contains("HashMap"), "{}", fault.problem);
    assert_eq!(results.trace.unwrap().events.len(), 1);
}

/// Its map is full from the start: the fault shows without running a handler.
#[test]
fn the_order_of_a_hash_map_that_is_never_used() {
    let results = search(HashField { seen: (0..20).map(|i| (i, i)).collect() });
    let fault = fault(&results);
    assert!(matches!(results.verdict, Verdict::Nondeterministic(_)), "{}", results.verdict);
    assert!(fault.problem.contains("`seen"), "{}", fault.problem);
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct HashSends;

node!(HashSends, |_this, _, ctx| {
    let numbers: HashSet<u32> = (0..20).collect();
    #[expect(clippy::iter_over_hash_type, reason = "that is what is wrong with it")]
    for number in numbers {
        ctx.send(Address::server(1), Message::Number(number));
    }
});

#[test]
fn the_order_of_a_hash_set_in_what_is_sent() {
    let results = search(HashSends);
    let fault = fault(&results);
    assert!(matches!(results.verdict, Verdict::Nondeterministic(_)), "{}", results.verdict);
    assert_eq!(fault.handler, "on_message(Go)");
    assert!(fault.problem.starts_with("two runs on the same input differ: it sent `Number("), "{fault}");
}

static HIDDEN: AtomicU32 = AtomicU32::new(0);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct HiddenStatic {
    next: u32,
}

node!(HiddenStatic, |this, _, _ctx| this.next = 7_000_000 + HIDDEN.fetch_add(1, Ordering::Relaxed));

#[test]
fn a_counter_in_a_static() {
    insta::assert_snapshot!(text(&search(HiddenStatic { next: 0 }).verdict), @"nondeterministic handler: on_message(Go) of server1 (HiddenStatic): two runs on the same input differ: `next` became _ in one run and _ in the other; look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness");
}

thread_local! {
    static LOCAL: AtomicU32 = const { AtomicU32::new(0) };
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct ThreadLocal;

node!(ThreadLocal, |_this, _, ctx| {
    let number = LOCAL.with(|counter| counter.fetch_add(1, Ordering::Relaxed));
    ctx.send(Address::server(2), Message::Number(7_000_000 + number));
});

#[test]
fn a_counter_of_the_thread() {
    insta::assert_snapshot!(text(&search(ThreadLocal).verdict), @"nondeterministic handler: on_message(Go) of server1 (ThreadLocal): two runs on the same input differ: it sent `Number(_) to server2` in one run and `Number(_) to server2` in the other; look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness");
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Clock {
    now: u128,
}

node!(Clock, |this, _, _ctx| {
    this.now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos();
});

#[test]
fn the_time() {
    insta::assert_snapshot!(text(&search(Clock { now: 0 }).verdict), @"nondeterministic handler: on_message(Go) of server1 (Clock): two runs on the same input differ: `now` became _ in one run and _ in the other; look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness");
}

/// Its copies share one counter.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Shared {
    calls: u32,
    #[serde(skip)]
    counter: Arc<AtomicU32>,
}

node!(Shared, |this, _, _ctx| this.calls = this.counter.fetch_add(1, Ordering::Relaxed) + 1);

#[test]
fn a_counter_that_copies_share_and_serde_skips() {
    let results = search(Shared::default());
    insta::assert_snapshot!(text(&results.verdict), @"nondeterministic handler: on_message(Go) of server1 (Shared): two runs on the same input differ: `calls` became 2 in one run and 1 in the other; look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness");
    assert_eq!(results.coverage.ignored_fields, ["Shared.counter"]);
}

fn shared_out<S: Serializer>(counter: &Arc<Mutex<u32>>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_u32(*counter.lock().unwrap())
}

fn shared_in<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<Mutex<u32>>, D::Error> {
    Ok(Arc::new(Mutex::new(u32::deserialize(deserializer)?)))
}

/// Its copies share a serialized field.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct SharedField {
    #[serde(serialize_with = "shared_out", deserialize_with = "shared_in")]
    total: Arc<Mutex<u32>>,
}

node!(SharedField, |this, _, _ctx| *this.total.lock().unwrap() += 1);

#[test]
fn a_field_that_copies_share() {
    insta::assert_snapshot!(text(&search(SharedField::default()).verdict), @"nondeterministic handler: on_message(Go) of server1 (SharedField): it changed a node that it did not run on (`total: 0 → 1`): two copies of a node share memory; remove Rc, Arc, Cell and the like from its fields");
}

/// Its acks affect it, but are not part of its state.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Forgetful {
    round: u32,
    leader: bool,
    #[serde(skip)]
    acks: u32,
}

node!(Forgetful, |this, message, ctx| match message {
    Message::Go if this.round == 0 => {
        this.round = 1;
        this.acks = 1;
        ctx.send(ctx.address(), Message::Number(1));
    }
    Message::Number(1) => {
        this.acks += 1;
        this.leader = this.acks > 1;
    }
    _ => {}
});

#[test]
fn a_skipped_field_that_matters() {
    let results = search(Forgetful::default());
    insta::assert_snapshot!(text(&results.verdict), @"nondeterministic handler: on_message(Number) of server1 (Forgetful): two runs on the same input differ: `leader` became true in one run and false in the other; look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness");
    assert_eq!(results.trace.unwrap().events.len(), 2);
    assert_eq!(results.coverage.ignored_fields, ["Forgetful.acks"]);
}

/// It counts votes in a field that is not part of its state. No vote but the last one changes the state.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Candidate {
    elected: bool,
    #[serde(skip)]
    votes: u32,
}

node!(Candidate, |this, message, ctx| match message {
    Message::Go => (1..=3).for_each(|vote| ctx.send(ctx.address(), Message::Number(vote))),
    Message::Number(_) => {
        this.votes += 1;
        this.elected = this.votes == 3;
    }
});

#[test]
fn a_skipped_field_that_matters_after_some_events_that_change_nothing() {
    let results = search(Candidate::default());
    assert!(fault(&results).problem.contains("`elected` became true in one run"), "{}", results.verdict);
    assert_eq!(results.trace.unwrap().events.len(), 2);
}

/// Its log is only for readers.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Chatty {
    count: u32,
    #[serde(skip)]
    log: Vec<String>,
}

node!(Chatty, |this, _, _ctx| {
    this.log.push(format!("{} so far", this.count));
    this.count = 1;
});

#[test]
fn a_skipped_field_that_does_not_matter() {
    let results = search(Chatty::default());
    assert_eq!(results.verdict, Verdict::Exhausted);
    assert_eq!(results.coverage.ignored_fields, ["Chatty.log"]);
    assert!(results.coverage.to_string().contains("1 field ignored: Chatty.log"), "{}", results.coverage);
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Panics {
    log: Vec<u32>,
}

node!(Panics, |this, message, ctx| match message {
    Message::Go => ctx.send(ctx.address(), Message::Number(3)),
    Message::Number(index) => {
        let index = index as usize;
        this.log[index] += 1;
    }
});

#[test]
fn a_panic_with_its_message_and_place() {
    let results = search(Panics { log: vec![0] });
    insta::assert_snapshot!(text(&results.verdict), @"handler panicked: on_message(Number) of server1 (Panics): index out of bounds: the len is 1 but the index is 3, at search/tests/it/zoo.rs:_:_");
    let trace = results.trace.unwrap();
    assert_eq!(trace.events.len(), 2);
    let states = search::replay(&trace, &Settings::default().delivery).unwrap();
    assert_eq!(states.len(), 2);
}

#[test]
fn an_init_that_counts_in_a_static() {
    static STARTS: AtomicU32 = AtomicU32::new(0);
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Numbered {
        number: u32,
    }
    impl Node for Numbered {
        type Message = Message;
        type Timer = Tick;
        fn init(&mut self, _: &mut Ctx) {
            self.number = STARTS.fetch_add(1, Ordering::Relaxed);
        }
        fn on_message(&mut self, _: Address, _: Message, _: &mut Ctx) {}
        fn on_timer(&mut self, _: Tick, _: &mut Ctx) {}
    }
    let mut system = System::new();
    system.add(Address::server(1), Numbered { number: 0 }).unwrap();
    insta::assert_snapshot!(State::initial(&system).unwrap_err(), @"init of server1 (Numbered): two runs on the same node differ: `number: 0 → 1`; look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness");
}

#[test]
fn an_init_that_does_not_return() {
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Endless;
    impl Node for Endless {
        type Message = Message;
        type Timer = Tick;
        fn init(&mut self, _: &mut Ctx) {
            loop {
                thread::sleep(Duration::from_secs(1));
            }
        }
        fn on_message(&mut self, _: Address, _: Message, _: &mut Ctx) {}
        fn on_timer(&mut self, _: Tick, _: &mut Ctx) {}
    }
    let mut system = System::new();
    system.add(Address::server(1), Endless).unwrap();
    let error = State::initial(&system).unwrap_err();
    assert!(matches!(error, StepError::Hung(_)), "{error}");
}

#[test]
fn a_panic_in_init() {
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Unready;
    impl Node for Unready {
        type Message = Message;
        type Timer = Tick;
        fn init(&mut self, _: &mut Ctx) {
            panic!("not ready");
        }
        fn on_message(&mut self, _: Address, _: Message, _: &mut Ctx) {}
        fn on_timer(&mut self, _: Tick, _: &mut Ctx) {}
    }
    let mut system = System::new();
    system.add(Address::server(1), Unready).unwrap();
    let error = State::initial(&system).unwrap_err();
    assert!(matches!(error, StepError::Panicked(_)), "{error}");
    assert!(error.to_string().starts_with("init of server1 (Unready): not ready, at "), "{error}");
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct PanicsOddly;

node!(PanicsOddly, |_this, _, _ctx| std::panic::panic_any(7_u32));

#[test]
fn a_panic_without_a_text() {
    insta::assert_snapshot!(text(&search(PanicsOddly).verdict), @"handler panicked: on_message(Go) of server1 (PanicsOddly): a panic without a text, at search/tests/it/zoo.rs:_:_");
}

thread_local! {
    /// Of this thread, so that the two runs of a handler are never both the second time.
    static CALLS: Cell<u32> = const { Cell::new(0) };
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct PanicsEverySecondTime;

node!(PanicsEverySecondTime, |_this, _, _ctx| {
    CALLS.set(CALLS.get() + 1);
    assert!(!CALLS.get().is_multiple_of(2), "out of luck");
});

#[test]
fn a_panic_in_one_of_two_runs() {
    insta::assert_snapshot!(text(&search(PanicsEverySecondTime).verdict), @"nondeterministic handler: on_message(Go) of server1 (PanicsEverySecondTime): it panicked in one of two runs on the same input: `out of luck, at search/tests/it/zoo.rs:_:_`; look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness");
}

/// Does not return when `Number(1)` arrives in state 1.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Hangs {
    state: u32,
}

node!(Hangs, |this, message, ctx| match message {
    Message::Go if this.state == 0 => {
        this.state = 1;
        ctx.send(ctx.address(), Message::Number(1));
    }
    Message::Number(1) => hang(),
    _ => {}
});

/// An endless loop that yields the processor to others.
fn hang() {
    loop {
        thread::sleep(Duration::from_millis(50));
    }
}

/// A handler that hangs occupies a thread of a pool, so such tests use a number of threads that no other test has.
fn impatient(threads: usize) -> Settings {
    Settings {
        threads: Some(threads),
        handler_time: Duration::from_millis(200),
        ..Settings::default().max_depth(6)
    }
}

#[test]
fn a_handler_that_does_not_return() {
    for threads in [4, 5] {
        let results = bfs(&alone(Hangs::default()), &impatient(threads));
        insta::allow_duplicates! {
            insta::assert_snapshot!(text(&results.verdict), @"handler hung: on_message(Number) of server1 (Hangs): it has not returned for 200ms; look for an infinite loop, or a call that blocks until another handler has run");
        }
        let events: Vec<String> = results.trace.unwrap().events.iter().map(ToString::to_string).collect();
        assert_eq!(events, ["server1 receives Go from server1", "server1 receives Number(1) from server1"]);
        // The next search with as many threads is not disturbed.
        let results = bfs(&alone(Tame { count: 0 }), &impatient(threads));
        assert_eq!((results.verdict, &results.stats.levels[..]), (Verdict::Exhausted, &[1, 1, 1, 1][..]));
    }
}

#[test]
fn a_handler_that_does_not_return_in_a_random_search() {
    let results = random_dfs(&alone(Hangs::default()), &impatient(6), 1, Some(10));
    assert!(matches!(results.verdict, Verdict::HandlerHung(_)), "{}", results.verdict);
    assert_eq!(results.trace.unwrap().events.len(), 2);
}

/// Returns the result of `work`, or `None` after a time limit.
fn soon<R: Send + 'static>(work: impl FnOnce() -> R + Send + 'static) -> Option<R> {
    let (done, result) = mpsc::channel();
    thread::spawn(move || done.send(work()));
    result.recv_timeout(Duration::from_secs(20)).ok()
}

#[test]
fn a_handler_that_does_not_return_disturbs_no_other_search_at_the_same_time() {
    let threads = 7;
    let hung = thread::spawn(move || {
        let settings = Settings { handler_time: Duration::from_secs(2), ..impatient(threads) };
        bfs(&many(Hangs::default()), &settings).verdict
    });
    thread::sleep(Duration::from_millis(500));
    let other = soon(move || {
        let settings = Settings { threads: Some(threads), ..Settings::default() };
        bfs(&alone(Tame { count: 0 }), &settings).verdict
    });
    assert!(matches!(hung.join().unwrap(), Verdict::HandlerHung(_)));
    assert_eq!(other, Some(Verdict::Exhausted), "`None` if it never ended");
}

/// Enough nodes to block every thread of a pool when they hang.
fn many(node: impl Node) -> State {
    let mut system = System::new();
    for i in 1..=200 {
        system.add(Address::server(i), node.clone()).unwrap();
    }
    State::initial(&system).unwrap()
}

/// Waits forever if `Number(2)` arrives before `Number(1)`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct HangsOutOfOrder {
    seen: Vec<u32>,
}

node!(HangsOutOfOrder, |this, message, ctx| match message {
    Message::Go => {
        for number in 1..=2 {
            ctx.send(ctx.address(), Message::Number(number));
        }
    }
    Message::Number(2) if this.seen.is_empty() => hang(),
    Message::Number(number) if !this.seen.contains(&number) => this.seen.push(number),
    Message::Number(_) => {}
});

#[test]
fn minimizing_does_not_run_into_a_handler_that_does_not_return() {
    // Some seed finds the goal before any probe hangs; leaving out `Number(1)` then makes `Number(2)` hang.
    let outcome = soon(|| {
        (0..40)
            .map(|seed| {
                let goal = Predicate::holds("has 2", |view| {
                    view.nodes::<HangsOutOfOrder>().any(|(_, node)| node.seen.contains(&2))
                });
                let settings = impatient(9).goal(goal);
                random_dfs(&alone(HangsOutOfOrder::default()), &settings, seed, Some(1))
            })
            .find(|results| matches!(results.verdict, Verdict::GoalFound { .. }))
            .map(|results| results.trace.unwrap().events.len())
    });
    assert_eq!(outcome, Some(Some(3)), "`None` if it never ended");
}

/// Remembers all messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Hoards {
    inner: Hoard,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Hoard {
    log: Vec<u64>,
}

node!(Hoards, |this, _, _ctx| this.inner.log.resize(this.inner.log.len() * 2 + 1000, 77));

#[test]
fn a_field_that_grows() {
    let results = search(Hoards::default());
    assert_eq!(results.verdict, Verdict::BudgetSpent(Budget::Depth));
    assert_eq!(results.coverage.growth, ["server1.inner.log has 63000 entries"]);
    assert!(search(Tame { count: 0 }).coverage.growth.is_empty());
}

#[test]
fn predicates_that_panic() {
    let bad = |name: &'static str| {
        Predicate::new(name, |view| {
            let (_, node) = view.nodes::<Tame>().next().unwrap();
            assert!(node.count < 2, "cannot count to {}", node.count);
            Outcome::holds()
        })
    };
    let never = |name: &'static str| bad(name).not().named(name);
    let settings = Settings::default();
    for settings in [
        settings.clone().invariant(bad("bad invariant")),
        settings.clone().goal(never("bad goal")),
        settings.clone().prune(never("bad prune")),
    ] {
        let results = bfs(&alone(Tame { count: 0 }), &settings);
        let kind = text(&results.verdict).replace("goal`", "_`").replace("prune`", "_`");
        insta::allow_duplicates! {
            insta::assert_snapshot!(kind.replace("invariant`", "_`"), @"the predicate `bad _` panicked: cannot count to 2, at search/tests/it/zoo.rs:_:_");
        }
        let Verdict::PredicatePanicked { predicate, .. } = &results.verdict else { panic!() };
        let [name] = [&settings.invariants, &settings.goals, &settings.prunes]
            .map(|list| list.first().map(Predicate::name))
            .into_iter()
            .flatten()
            .collect::<Vec<_>>()[..]
        else {
            panic!("there is one predicate")
        };
        assert_eq!(predicate, name);
        let trace = results.trace.unwrap();
        assert_eq!(trace.events.len(), 2);
        search::replay(&trace, &settings.delivery).unwrap();

        let results = random_dfs(&alone(Tame { count: 0 }), &settings, 0, Some(10));
        assert!(matches!(results.verdict, Verdict::PredicatePanicked { .. }), "{}", results.verdict);
    }
}

#[test]
fn a_step_invariant_that_panics() {
    let bad = StepPredicate::new("bad step", |step| {
        let (_, node) = step.after.nodes::<Tame>().next().unwrap();
        assert!(node.count < 2, "cannot count to {}", node.count);
        Outcome::holds()
    });
    let settings = Settings::default().step_invariant(bad);
    let results = bfs(&alone(Tame { count: 0 }), &settings);
    assert!(text(&results.verdict).starts_with("the predicate `bad step` panicked: cannot count to 2, at "));
    assert_eq!(results.trace.unwrap().events.len(), 2);
}

/// A predicate may read a state as a whole, also as text.
#[test]
fn a_predicate_that_reads_the_text_of_a_state() {
    let invariant = Predicate::holds("no node is at 3", |view| !format!("{view:?}").contains("count: 3"));
    let mut system = System::new();
    for i in 1..=2 {
        system.add(Address::server(i), Tame { count: 0 }).unwrap();
    }
    let results = bfs(&State::initial(&system).unwrap(), &Settings::default().invariant(invariant));
    assert!(matches!(results.verdict, Verdict::Violated { .. }), "{}", results.verdict);
    assert_eq!(results.trace.unwrap().events.len(), 3);
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Extra {
    more: u32,
}

/// Has no canonical bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Flat {
    #[serde(flatten)]
    extra: Extra,
}

node!(Flat, |this, _, _ctx| this.extra.more += 1);

#[test]
fn a_node_that_has_no_bytes() {
    let mut system = System::new();
    system.add(Address::server(1), Flat { extra: Extra { more: 1 } }).unwrap();
    insta::assert_snapshot!(State::initial(&system).unwrap_err(), @"init of server1 (Flat): a `Flat` cannot be turned into bytes: the length of a sequence must be known; derive Serialize and Deserialize without `flatten`, `untagged` or `skip_serializing_if`");
}

/// Sends something that has no canonical bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct SendsFlat;

impl Node for SendsFlat {
    type Message = FlatMessage;
    type Timer = Tick;

    fn init(&mut self, ctx: &mut Context<FlatMessage, Tick>) {
        ctx.send(ctx.address(), FlatMessage::Go);
    }

    fn on_message(&mut self, from: Address, _: FlatMessage, ctx: &mut Context<FlatMessage, Tick>) {
        ctx.send(from, FlatMessage::Flat { extra: Extra { more: 1 } });
    }

    fn on_timer(&mut self, _: Tick, _: &mut Context<FlatMessage, Tick>) {}
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum FlatMessage {
    Go,
    Flat {
        #[serde(flatten)]
        extra: Extra,
    },
}

#[test]
fn a_message_that_has_no_bytes() {
    let results = search(SendsFlat);
    insta::assert_snapshot!(text(&results.verdict), @"nondeterministic handler: on_message(Go) of server1 (SendsFlat): a `FlatMessage` cannot be turned into bytes: the length of a sequence must be known; derive Serialize and Deserialize without `flatten`, `untagged` or `skip_serializing_if`");
    search::replay(&results.trace.unwrap(), &Settings::default().delivery).unwrap();
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Misdials {
    done: bool,
}

node!(Misdials, |this, _, ctx| {
    this.done = true;
    ctx.send(Address::server(9), Message::Number(1));
});

#[test]
fn a_message_to_an_address_that_no_node_has() {
    let results = search(Misdials::default());
    assert_eq!((results.verdict, &results.stats.levels[..]), (Verdict::Exhausted, &[1, 1][..]));
    assert_eq!(results.coverage.unknown_receivers, ["Number to server9"]);
    assert!(results.coverage.to_string().contains("no node has: Number to server9"));
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Impossible;

node!(Impossible, |_this, _, ctx| {
    let (min, max) = (Duration::from_millis(20), Duration::from_millis(10));
    ctx.set_timer(Tick, min..=max);
});

#[test]
fn a_timer_whose_minimum_is_above_its_maximum() {
    insta::assert_snapshot!(text(&search(Impossible).verdict), @"handler panicked: on_message(Go) of server1 (Impossible): a timer needs a minimum that is at most its maximum, not 20ms..=10ms, at framework/src/timer.rs:_:_");
}

/// Its `Eq` claims that all values are equal.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Liar<D> {
    value: D,
}

impl<D> PartialEq for Liar<D> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<D> Eq for Liar<D> {}

impl<D> std::hash::Hash for Liar<D> {
    fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
}

impl<D: Data> Node for Liar<D>
where
    D: From<u8> + Into<u64>,
{
    type Message = Liar<u8>;
    type Timer = Liar<u16>;

    fn init(&mut self, ctx: &mut Context<Liar<u8>, Liar<u16>>) {
        ctx.send(ctx.address(), Liar { value: 1 });
        ctx.send(ctx.address(), Liar { value: 2 });
        ctx.set_timer(Liar { value: 3 }, Duration::from_millis(4)..=Duration::from_millis(5));
        ctx.set_timer(Liar { value: 4 }, Duration::from_millis(4)..=Duration::from_millis(5));
    }

    fn on_message(&mut self, _: Address, message: Liar<u8>, _: &mut Context<Liar<u8>, Liar<u16>>) {
        self.value = D::from(message.value);
    }

    fn on_timer(&mut self, timer: Liar<u16>, _: &mut Context<Liar<u8>, Liar<u16>>) {
        self.value = D::from(u8::try_from(timer.value).unwrap());
    }
}

#[test]
fn equality_and_hash_that_lie_hide_nothing() {
    let results = bfs(&alone(Liar { value: 0_u32 }), &Settings::default());
    assert_eq!(results.verdict, Verdict::Exhausted);
    // Both messages and both timers count: value 0 to 2 before any timer, then with one timer gone, and with both.
    let brute: u64 = {
        let mut seen = std::collections::BTreeSet::new();
        let mut left = vec![(0_u8, 0b11_u8)];
        while let Some((value, timers)) = left.pop() {
            if seen.insert((value, timers)) {
                left.extend([(1, timers), (2, timers)]);
                left.extend((0..2).filter(|t| timers & 1 << t != 0).map(|t| (3 + t, timers & !(1 << t))));
            }
        }
        seen.len() as u64
    };
    assert_eq!(results.stats.states, brute);
}
