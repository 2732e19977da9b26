//! The edges of the model, each in the smallest system that shows it: serde attributes, crashes at the start, choices and limits.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use framework::testing::{Action, Guidance, Links, Predicate, StepPredicate, System, View};
use framework::{Address, Context, Data, Durable, Node};
use search::{PathCursor, Results, Settings, State, StepOutcome, Verdict};
use search_tests::queries::{self, bfs, guided, random_dfs};
use serde::{Deserialize, Serialize};

const A: Address = Address::server(1);
const B: Address = Address::server(2);

/// The input of a [`Scripted`] node.
enum Input<T> {
    Init,
    Recover(Option<Durable>),
    Message(T),
    Timer(T),
}

/// The handlers of a node whose state is a list of numbers.
trait Script: Data {
    fn handle(log: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>);
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Scripted<T> {
    log: Vec<u8>,
    script: std::marker::PhantomData<T>,
}

impl<T: Script> Node for Scripted<T> {
    type Message = T;
    type Timer = T;
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Context<T, T>) {
        T::handle(&mut self.log, Input::Init, ctx);
    }
    fn recover(&mut self, durable: Option<Durable>, ctx: &mut Context<T, T>) {
        T::handle(&mut self.log, Input::Recover(durable), ctx);
    }
    fn on_message(&mut self, _: Address, message: T, ctx: &mut Context<T, T>) {
        T::handle(&mut self.log, Input::Message(message), ctx);
    }
    fn on_timer(&mut self, timer: T, ctx: &mut Context<T, T>) {
        T::handle(&mut self.log, Input::Timer(timer), ctx);
    }
}

fn system<T: Script>(nodes: u16) -> System {
    let mut system = System::new();
    for number in 1..=nodes {
        system
            .add(Address::server(number), Scripted::<T> { log: Vec::new(), script: std::marker::PhantomData })
            .unwrap();
    }
    system
}

fn log<'v, T: Script>(view: &View<'v>, node: Address) -> Vec<u8> {
    view.node::<Scripted<T>>(node).map(|node| node.log.clone()).unwrap_or_default()
}

/// Searches plainly and reduced, for a state in which `is_bad` holds.
fn find(
    system: &System,
    settings: Settings,
    is_bad: impl Fn(&View<'_>) -> bool + Send + Sync + 'static,
) -> Results {
    let settings = settings.invariant(Predicate::holds("fine", move |view| !is_bad(view)));
    let starts = [State::initial(system).unwrap()];
    let (plain, reduced) = (bfs(&starts[0], &settings), queries::reduced(&starts, &settings));
    assert_eq!(plain.verdict.word(), reduced.results.verdict.word());
    plain
}

fn events(results: &Results) -> Vec<String> {
    results.trace.iter().flat_map(|trace| &trace.events).map(ToString::to_string).collect()
}

fn crashes(count: u16) -> Settings {
    let mut settings = Settings::default().crashes(count).restarts(count);
    settings.faults.node(B, false);
    settings
}

fn note(log: &mut Vec<u8>, number: u8) {
    log.extend((!log.contains(&number)).then_some(number));
}

/// `A` announces each start before it saves its number, from its start `FROM` on.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Boot<const FROM: u8>(u8);

impl<const FROM: u8> Script for Boot<FROM> {
    fn handle(log: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>) {
        let boot = match input {
            Input::Message(Self(boot)) => return note(log, boot),
            Input::Recover(saved) => 1 + saved.map_or(0, |saved| saved.to::<u8>().unwrap()),
            Input::Init if ctx.address() == A => 1,
            _ => return,
        };
        if boot < FROM {
            ctx.persist(boot);
        }
        ctx.send(B, Self(boot));
        ctx.persist(boot);
        ctx.send(B, Self(100));
    }
}

/// Returns the results of a random and of a guided search.
fn walked(start: &State, settings: &Settings) -> [Results; 2] {
    [random_dfs(start, settings, 1, Some(300)), guided(start, settings, &Guidance::default(), 1).results]
}

#[test]
fn no_step_invariant_sees_a_crash_in_init() {
    let system = system::<Boot<1>>(2);
    let trace = find(&system, crashes(1), |view| view.durable(A).is_none()).trace.unwrap();
    let kept = StepPredicate::new("kept", |step| step.after.durable(A).is_some().into());
    let settings = crashes(1).restarts(0).max_depth(1).step_invariant(kept);
    assert!(!bfs(&trace.start, &settings).verdict.is_failure());

    let mut cursor = PathCursor::new(settings, &trace.start);
    assert_eq!(cursor.step(&trace.events[0]), StepOutcome::Passed);
    assert!(cursor.state().view().durable(A).is_none());
}

#[test]
fn a_cursor_prunes_no_start_and_sees_no_goal_while_an_init_chooses() {
    let pruning = Settings::default().prune(Predicate::always());
    let start = State::initial(&system::<Boot<1>>(2)).unwrap();
    let mut cursor = PathCursor::new(pruning.clone(), &start);
    assert_eq!(cursor.check(), StepOutcome::Passed);
    assert_eq!(cursor.step(&start.events(&pruning.delivery)[0]), StepOutcome::Pruned);

    let start = State::initial(&system::<Toss<true>>(2)).unwrap();
    let mut cursor = PathCursor::new(Settings::default().goal(Predicate::always()), &start);
    assert_eq!(cursor.check(), StepOutcome::Passed);
    assert_eq!(cursor.step(&start.events(&pruning.delivery)[0]), StepOutcome::Goal("true".to_owned()));
}

#[test]
fn a_crash_falls_inside_init_and_recover() {
    fn unsaved<const FROM: u8>(settings: Settings) -> Vec<String> {
        events(&find(&system::<Boot<FROM>>(2), settings, |view| {
            let saved = view.durable(A).map_or(0, |saved| saved.to().unwrap());
            log::<Boot<FROM>>(view, B).iter().any(|boot| (saved + 1..100).contains(boot))
        }))
    }
    let interrupted = "server1 starts, and it crashes just before it persists";
    assert_eq!(unsaved::<1>(crashes(1)), [interrupted, "server2 receives Boot(1) from server1"]);
    assert_eq!(
        unsaved::<2>(crashes(2)),
        ["server1 crashes", interrupted, "server2 receives Boot(2) from server1"]
    );
    for harmless in [
        unsaved::<1>(crashes(0)),
        unsaved::<2>(crashes(1)),
        unsaved::<2>(crashes(2).restarts(0)),
        unsaved::<9>(crashes(2)),
    ] {
        assert_eq!(harmless, [""; 0]);
    }
    let unsaved = Predicate::holds("saved", |view| {
        !log::<Boot<2>>(view, B).contains(&2)
            || view.durable(A).is_some_and(|saved| saved.to::<u8>().unwrap() >= 2)
    });
    let start = State::initial(&system::<Boot<2>>(2)).unwrap();
    assert!(
        events(&random_dfs(&start, &crashes(2).invariant(unsaved), 1, Some(300)))
            .contains(&interrupted.to_owned())
    );
    let start = State::initial(&system::<Boot<1>>(2)).unwrap();
    let never_saved = |boot: u8| {
        crashes(1).max_states(5_000).invariant(Predicate::holds("saved", move |view| {
            view.durable(A).is_some() || !log::<Boot<1>>(view, B).contains(&boot)
        }))
    };
    let (early, late) = (walked(&start, &never_saved(1)), walked(&start, &never_saved(100)));
    assert!(early.iter().all(|results| events(results)[0] == interrupted));
    assert!(late.iter().all(|results| results.trace.is_none()));
    // What follows the crash point is not sent.
    let late = find(&system::<Boot<1>>(2), crashes(1), |view| {
        view.durable(A).is_none() && log::<Boot<1>>(view, B).contains(&100)
    });
    assert_eq!(late.verdict, Verdict::Exhausted);
}

/// Its field does not reach another node or the disk.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Hint {
    #[serde(skip)]
    hint: u8,
}

impl Script for Hint {
    fn handle(log: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>) {
        match input {
            Input::Init if ctx.address() == A => {
                ctx.persist(Self { hint: 1 });
                ctx.send(B, Self { hint: 2 });
                ctx.send(A, Self { hint: 3 });
                ctx.send(A, Self { hint: 4 });
                for hint in [5, 6] {
                    ctx.set_timer(Self { hint }, Duration::ZERO..=Duration::from_secs(1));
                }
            }
            Input::Recover(Some(saved)) => note(log, 10 + saved.to::<Self>().unwrap().hint),
            Input::Message(Self { hint }) | Input::Timer(Self { hint }) => note(log, hint),
            Input::Init | Input::Recover(None) => {}
        }
    }
}

#[test]
fn skipped_fields_are_lost_exactly_where_a_cluster_loses_them() {
    let reaches = |node, first| {
        find(&system::<Hint>(2), crashes(1), move |view| log::<Hint>(view, node).first() == Some(&first))
    };
    for (node, first, expected) in
        [(B, 0, true), (B, 2, false), (A, 10, true), (A, 11, false), (A, 3, true), (A, 4, true), (A, 6, true)]
    {
        assert_eq!(reaches(node, first).trace.is_some(), expected, "{first} at {node}");
    }
    assert_eq!(reaches(B, 2).coverage.ignored_fields, ["Hint.hint"]);
}

/// Both variants have the same bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
enum Twin {
    Left(u8),
    Right(u8),
}

impl Script for Twin {
    fn handle(log: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>) {
        let side = |twin: &Self| u8::from(matches!(twin, Self::Right(_)));
        match input {
            Input::Init if ctx.address() == A => {
                ctx.persist(Self::Left(7));
                ctx.set_timer(Self::Left(7), Duration::ZERO);
            }
            Input::Timer(_) => {
                let twin = ctx.choose([Self::Left(7), Self::Right(7)]);
                ctx.persist(twin);
                ctx.send(B, Self::Left(7));
                ctx.send(B, Self::Right(7));
            }
            Input::Message(twin) => note(log, side(&twin)),
            Input::Recover(Some(saved)) => note(log, 10 + side(&saved.to().unwrap())),
            Input::Init | Input::Recover(None) => {}
        }
    }
}

#[test]
fn values_with_equal_bytes_stay_apart_and_their_type_is_named() {
    let reaches = |node, first| {
        find(&system::<Twin>(2), crashes(1), move |view| log::<Twin>(view, node).first() == Some(&first))
    };
    for (node, first) in [(B, 0), (B, 1), (A, 10), (A, 11)] {
        assert!(reaches(node, first).trace.is_some(), "{first} at {node}");
    }
    let passed = reaches(B, 2);
    assert_eq!(passed.verdict, Verdict::Exhausted);
    let coverage = passed.coverage.to_string();
    assert!(
        coverage.contains("`Twin` cannot be decoded from its bytes; look for `#[serde(untagged)]`"),
        "{coverage}"
    );
}

/// A node with a field that no handler touches.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Holder<T> {
    held: T,
}

impl<T: Data> Node for Holder<T> {
    type Message = ();
    type Timer = ();
    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
    fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {}
}

fn alone(node: impl Node<Timer = ()>) -> System {
    let mut system = System::new();
    system.add(A, node).unwrap();
    system.add_action(Action::new(()).budget(1)).unwrap();
    system
}

#[test]
fn a_node_that_cannot_be_decoded_is_refused_with_attribute_and_field() {
    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Sparse {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        entries: Vec<u8>,
    }
    fn verdict(held: impl Data) -> String {
        find(&alone(Holder { held }), Settings::default(), |_| false).verdict.to_string()
    }
    for (text, attribute, field) in [
        (verdict(Twin::Left(1)), "untagged", "`held`"),
        (verdict(serde_json::json!([1])), "serde_json::Value", "`held`"),
        (verdict(Sparse { entries: Vec::new() }), "skip_serializing_if", "`held.entries`"),
    ] {
        assert!(
            text.starts_with("unsupported serde attribute")
                && text.contains(attribute)
                && text.ends_with(field),
            "{text}"
        );
    }
}

#[test]
fn a_long_byte_vector_is_one_value_of_a_trace() {
    let value = framework::testing::Value::of(&vec![7_u8; 1 << 20]);
    assert_eq!(value, framework::testing::Value::Bytes(vec![7; 1 << 20]));

    let numbers = [1, 2, 300, 4];
    let list = framework::testing::Value::List(numbers.map(framework::testing::Value::Int).to_vec());
    assert_eq!(framework::testing::Value::of(&numbers.to_vec()), list);
}

/// `A` sends two numbers and retries forever; every handler tosses a coin that decides nothing.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Toss<const RETRIES: bool>(u8);

impl<const RETRIES: bool> Script for Toss<RETRIES> {
    fn handle(log: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>) {
        match input {
            Input::Init | Input::Timer(_) if ctx.address() == A => {
                (1..=2).for_each(|number| ctx.send(B, Self(number)));
                if RETRIES {
                    ctx.choose([0, 1]);
                    ctx.set_timer(Self(0), Duration::from_secs(1));
                }
            }
            Input::Message(Self(number)) => {
                ctx.choose([0, 1]);
                ctx.choose([0, 1, 2]);
                note(log, number);
                ctx.persist(log.clone());
            }
            Input::Recover(saved) => *log = saved.map_or_else(Vec::new, |saved| saved.to().unwrap()),
            _ => {}
        }
    }
}

#[test]
fn choices_without_effect_hide_no_deadlock() {
    let results =
        find(&system::<Toss<true>>(2), Settings::default().stuck_unless(Predicate::never()), |_| false);
    let start = State::initial(&system::<Toss<true>>(2)).unwrap();
    let walks = walked(&start, &Settings::default().stuck_unless(Predicate::never()).max_states(5_000));
    for results in walks.iter().chain([&results]) {
        assert!(matches!(results.verdict, Verdict::Stuck { .. }), "{}", results.verdict);
    }
    assert_eq!(events(&results).len(), 7);
}

#[test]
fn only_a_crash_at_an_open_choice_loses_a_reliable_message() {
    for (links, crashes, expected) in [
        (Links::ReliableFifo, 0, "exhausted"),
        (Links::ReliableFifo, 1, "violated"),
        (Links::Fifo, 0, "violated"),
    ] {
        let mut system = system::<Toss<false>>(2);
        system.set_links(links);
        let mut settings = Settings::default().crashes(crashes).restarts(crashes);
        settings.faults.node(A, false);

        let results = find(&system, settings, |view| log::<Toss<false>>(view, B) == [2]);
        assert_eq!(results.verdict.word(), expected, "{links:?}, {crashes}");
    }
}

/// A timer of so many seconds. `A` sets three at once, and a short one later.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Seconds(u8);

impl Script for Seconds {
    fn handle(log: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>) {
        let mut set = |seconds: u8| ctx.set_timer(Self(seconds), Duration::from_secs(seconds.into()));
        match input {
            Input::Init => [30, 10, 20].into_iter().for_each(set),
            Input::Timer(Self(seconds)) => {
                log.push(seconds);
                if seconds == 20 {
                    set(1);
                }
            }
            _ => {}
        }
    }
}

#[test]
fn timers_of_one_handler_fire_by_length() {
    let reaches = |is_bad: fn(&[u8]) -> bool| {
        find(&system::<Seconds>(1), Settings::default(), move |view| is_bad(&log::<Seconds>(view, A)))
            .trace
            .is_some()
    };
    assert!(!reaches(|log| log.len() > 1 && !log.starts_with(&[10, 20])));
    // The clock is unknown, so a timer of a later handler may still end on either side.
    assert!(reaches(|log| log == [10, 20, 30, 1]) && reaches(|log| log == [10, 20, 1, 30]));
}

/// Persists so many numbers in one handler.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Phases(u8);

impl Script for Phases {
    fn handle(_: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>) {
        if let Input::Timer(Self(count)) = input {
            (1..=count).for_each(|phase| ctx.persist(phase));
        }
    }
}

#[test]
fn limits_of_large_systems_are_refusals() {
    let verdict = |nodes, phases| {
        let (mut system, mut settings) = (system::<Phases>(nodes), Settings::default().crashes(1).threads(1));
        system.add_action(Action::new(Phases(phases)).at([A]).budget(1)).unwrap();
        (2..=nodes).for_each(|number| _ = settings.faults.node(Address::server(number), false));
        let torn = Predicate::holds("whole", move |view| {
            view.durable(A).is_none_or(|saved| saved.to() != Ok(phases - 1))
        });
        bfs(&State::initial(&system).unwrap(), &settings.invariant(torn)).verdict.to_string()
    };
    assert!(verdict(250, 15).starts_with("violated invariant; expected: whole"));
    insta::assert_snapshot!(verdict(250, 16), @"refused: on_timer(Phases) of server1 (Scripted): it persists for the 16th time, and a search of 250 nodes cannot crash it that late; spare this node, or use fewer nodes");
    insta::assert_snapshot!(verdict(251, 2), @"refused: the system has 251 nodes, and a search takes at most 250");
}

/// Takes the first of two numbers in a hash set, in `init` or on a timer.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Hashed<const AT_START: bool>;

impl<const AT_START: bool> Script for Hashed<AT_START> {
    fn handle(log: &mut Vec<u8>, input: Input<Self>, ctx: &mut Context<Self, Self>) {
        match input {
            Input::Init if !AT_START => ctx.set_timer(Self, Duration::ZERO),
            _ => log.extend(HashSet::from([1, 2]).into_iter().take(1)),
        }
    }
}

/// Each search misses it with a probability of 2^-19.
#[test]
fn the_order_of_a_small_hash_set_is_noticed() {
    for _ in 0..8 {
        let results = bfs(&State::initial(&system::<Hashed<false>>(1)).unwrap(), &Settings::default());
        assert!(matches!(results.verdict, Verdict::Nondeterministic(_)), "{}", results.verdict);
        let error = State::initial(&system::<Hashed<true>>(1)).unwrap_err();
        assert!(matches!(error, search::StepError::Nondeterministic(_)), "{error}");
    }
}

/// Counts its one action in memory that all its clones share, and in a skipped field of its own.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Leaky {
    #[serde(skip)]
    shared: Arc<AtomicU8>,
    #[serde(skip)]
    own: u8,
}

impl Node for Leaky {
    type Message = ();
    type Timer = ();
    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
    fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {
        self.shared.store(1, Ordering::Relaxed);
        self.own = 1;
    }
}

#[test]
fn a_violation_that_rests_on_a_skipped_field_says_so() {
    let verdict = |read: fn(&Leaky) -> u8| {
        let untouched = Predicate::for_each("untouched", move |_, node: &Leaky| (read(node) == 0).into());
        bfs(&State::initial(&alone(Leaky::default())).unwrap(), &Settings::default().invariant(untouched))
            .verdict
    };
    let (shared, own) = (verdict(|node| node.shared.load(Ordering::Relaxed)), verdict(|node| node.own));
    assert_eq!([shared.word(), own.word()], ["nondeterministic", "violated"]);
    for text in [shared.to_string(), own.to_string()] {
        assert!(text.contains("not part of the state") && text.contains("Leaky.shared"), "{text}");
    }
}

/// Counts up to `LAST`. Both versions have the same name and the same bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Version<const LAST: u8>(u8);

impl<const LAST: u8> Node for Version<LAST> {
    type Message = ();
    type Timer = ();
    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
    fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {
        self.0 = LAST.min(self.0 + 1);
    }
}

#[test]
fn symmetry_keeps_types_of_one_name_apart() {
    for (short, long) in [(A, B), (B, A)] {
        let mut system = System::new();
        system.add(short, Version::<3>(0)).unwrap();
        system.add(long, Version::<4>(0)).unwrap();
        system.add_action(Action::new(())).unwrap();
        let results = find(&system, Settings { symmetry: true, ..Settings::default() }, |_| false);
        assert_eq!(
            (results.stats.states, &results.coverage.symmetry[..]),
            (20, "off: the system has no two servers of one type")
        );
    }
}
