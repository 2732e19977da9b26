//! Random protocols with rounds. A hash of the seed, the state and the input decides what a handler does.

use std::sync::Arc;
use std::time::Duration;

use framework::testing::{AnyNode, ContextOf, Predicate, Scenario, System, encode};
use framework::{Address, Durable, Node};
use prover::{Problem, Protocol, Reads, Standing};
use search::{Random, Settings};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const MAX_ROUND: u8 = 2;
const VALUES: usize = 4;
/// The facets of a server: whether it leads, its round, and its value.
pub(crate) const FACETS: usize = 3;

/// The features of one system. Each is off in many, so that it hides no mistake about another.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Rules {
    seed: u64,
    pub(crate) servers: u16,
    has_client: bool,
    pub(crate) has_crashes: bool,
    has_choices: bool,
    /// Whether some messages act without raising the receiver's round, and rounds may decrease.
    is_unruly: bool,
    /// Whether the greatest value exceeds a bound.
    has_bound: bool,
    /// The percentage of messages that have an effect.
    activity: usize,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Fields {
    round: u8,
    leads: bool,
    value: u8,
    /// No property sees it.
    hidden: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Message {
    round: u8,
    kind: u8,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Server {
    rules: Rules,
    fields: Fields,
    #[serde(skip)]
    reads: Reads,
}

impl Clone for Server {
    fn clone(&self) -> Self {
        self.reads.note_whole();
        Self { reads: Reads::default(), ..*self }
    }
}

impl std::fmt::Debug for Server {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.reads.note_whole();
        f.debug_struct("Server").field("rules", &self.rules).field("fields", &self.fields).finish()
    }
}

impl Server {
    pub(crate) fn facet(&self, facet: usize) -> u8 {
        self.reads.note(facet);
        [self.fields.leads.into(), self.fields.round, self.fields.value][facet]
    }

    fn is_pruned(&self) -> bool {
        self.rules.has_bound && usize::from(self.fields.value) == VALUES - 1
    }

    fn enter(&mut self, round: u8) {
        self.fields.round = round;
        self.fields.leads = false;
    }

    fn act(&mut self, random: &mut Random, ctx: &mut ContextOf<Self>) {
        for _ in 0..=random.below(3) {
            match random.below(12) {
                0..=2 => self.fields.value = random.below(VALUES) as u8,
                3 => self.fields.hidden ^= true,
                4 | 5 => self.fields.leads ^= true,
                6 if self.rules.has_choices => self.fields.hidden = ctx.choose([false, true]),
                7 if self.rules.is_unruly && random.percent(20) => self.enter(0),
                8 => self.enter(self.fields.round + 1),
                _ => {}
            }

            if random.percent(45) {
                self.rules.send(self.fields.round, random, ctx);
            }
            if self.rules.has_crashes && random.percent(40) {
                ctx.persist((self.fields.round, self.fields.value));
            }
        }
    }
}

impl Node for Server {
    type Message = Message;
    type Timer = ();

    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        ctx.set_timer((), Duration::from_millis(1));
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut ContextOf<Self>) {
        let mut random = self.rules.random(&(ctx.address(), self.fields, from, message));
        if message.round > self.fields.round && !(self.rules.is_unruly && random.percent(15)) {
            self.enter(message.round);
        }
        if random.percent(self.rules.activity) {
            self.act(&mut random, ctx);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut ContextOf<Self>) {
        let mut random = self.rules.random(&(ctx.address(), self.fields));
        if random.percent(30) {
            self.enter(self.fields.round + 1);
        }
        self.act(&mut random, ctx);
        if random.percent(60) {
            Node::init(self, ctx);
        }
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        let (round, value) = durable.map_or((0, 0), |durable| durable.to().expect("a pair was persisted"));
        self.fields = Fields { round, value, ..Fields::default() };
        Node::init(self, ctx);
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Client {
    rules: Rules,
    pub(crate) answers: u8,
}

impl Node for Client {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        self.rules.send(0, &mut self.rules.random(&()), ctx);
    }

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut ContextOf<Self>) {
        let mut random = self.rules.random(&(self.answers, from, message));
        if self.answers < 2 && random.percent(60) {
            self.answers += 1;
            self.rules.send(0, &mut random, ctx);
        }
    }
}

impl Rules {
    pub(crate) fn new(seed: u64) -> Self {
        let mut random = Random::new(seed);
        Self {
            seed,
            servers: random.pick(&[2, 3, 3, 4]),
            has_client: random.percent(30),
            has_crashes: random.percent(25),
            has_choices: random.percent(25),
            is_unruly: random.percent(30),
            has_bound: random.percent(25),
            activity: random.pick(&[15, 30, 50]),
        }
    }

    fn random(&self, input: &impl Serialize) -> Random {
        Random::new(xxh3_64_with_seed(&encode(input).expect("inputs have bytes"), self.seed))
    }

    /// Sends to any node, the sender included, or to a client that may not exist.
    fn send(&self, round: u8, random: &mut Random, ctx: &mut ContextOf<Server>) {
        let to = match random.below(usize::from(self.servers) + 1) {
            0 => Address::client(1),
            number => Address::server(number as u16),
        };
        ctx.send(to, Message { round, kind: random.below(2) as u8 });
    }

    /// Returns the system, without properties.
    pub(crate) fn problem(self) -> Problem {
        let mut system = System::new();
        if self.has_client {
            system.add(Address::client(1), Client { rules: self, answers: 0 }).expect("it is the first node");
        }
        for number in 1..=self.servers {
            let server = Server { rules: self, fields: Fields::default(), reads: Reads::default() };
            system.add(Address::server(number), server).expect("the address is new");
        }

        let scenario = Scenario { system, ..Scenario::default() };
        Problem {
            scenario,
            protocol: Arc::new(self),
            max_round: MAX_ROUND.into(),
            has_crashes: self.has_crashes,
        }
    }

    /// Returns the settings of a search within the same bounds.
    pub(crate) fn settings(self) -> Settings {
        let is_beyond = Predicate::holds("beyond the bounds", |view| {
            view.nodes::<Server>().any(|(_, server)| server.fields.round > MAX_ROUND || server.is_pruned())
        });
        let crashes = if self.has_crashes { 2 } else { 0 };
        Settings::default().prune(is_beyond).crashes(crashes).restarts(crashes).threads(1)
    }
}

impl Protocol for Rules {
    fn standing(&self, node: &dyn AnyNode) -> Option<Standing> {
        let server: &Server = node.as_any().downcast_ref()?;
        let Fields { round, leads, value, .. } = server.fields;
        Some(Standing {
            round: round.into(),
            is_pruned: server.is_pruned(),
            view: (0..FACETS).map(|facet| vec![server.facet(facet)]).collect(),
            reign: leads.then(|| vec![value % 2]),
            decided: u64::from(value / 2),
        })
    }

    fn reads<'a>(&self, node: &'a dyn AnyNode) -> Option<&'a Reads> {
        node.as_any().downcast_ref::<Server>().map(|server| &server.reads)
    }
}
