//! Searches with a linearizability monitor, compared with an enumeration that keeps whole histories.
//!
//! The enumeration has its own model of the register, in which an invocation is an event that may happen at any time. It decides whether
//! a history is linearizable by trying all orders.

use std::collections::BTreeSet;

use framework::linearizability::{Monitor, Specification};
use framework::testing::{ContextOf, Links, System, Workload};
use framework::{Address, Client, Node};
use search::{Settings, State, Target, Verdict};
use search_tests::queries::{bfs, random_dfs};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Command {
    Write(u8),
    Read,
}

/// The value of the register; a write returns nothing.
type Response = Option<u8>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Message {
    Request(Command),
    Reply(Command, Response),
    Copy(u8),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Timer {}

/// Holds a register and sends writes to the other servers, which is too late for clients that read there.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    value: u8,
    others: Vec<Address>,
}

impl Node for Server {
    type Message = Message;
    type Timer = Timer;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut ContextOf<Self>) {
        match message {
            Message::Request(Command::Write(value)) => {
                self.value = value;
                ctx.persist(value);
                ctx.broadcast(&self.others, &Message::Copy(value));
                ctx.send(from, Message::Reply(Command::Write(value), None));
            }
            Message::Request(Command::Read) => {
                ctx.send(from, Message::Reply(Command::Read, Some(self.value)));
            }
            Message::Copy(value) => self.value = value,
            Message::Reply(..) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, _: &mut ContextOf<Self>) {
        match timer {}
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Reader {
    server: Address,
    waits_for: Option<Command>,
    response: Option<Response>,
}

impl Node for Reader {
    type Message = Message;
    type Timer = Timer;

    fn on_message(&mut self, _: Address, message: Message, _: &mut ContextOf<Self>) {
        if let Message::Reply(command, response) = message
            && self.waits_for == Some(command)
        {
            self.waits_for = None;
            self.response = Some(response);
        }
    }

    fn on_timer(&mut self, timer: Timer, _: &mut ContextOf<Self>) {
        match timer {}
    }
}

impl Client for Reader {
    type Command = Command;
    type Response = Response;

    fn send_command(&mut self, command: Command, ctx: &mut ContextOf<Self>) {
        self.response = None;
        self.waits_for = Some(command);
        ctx.send(self.server, Message::Request(command));
    }

    fn response(&self) -> Option<Response> {
        self.response
    }
}

/// One register that starts with 0.
struct Register;

impl Specification for Register {
    type State = u8;
    type Command = Command;
    type Response = Response;

    fn initial(&self) -> u8 {
        0
    }

    fn apply(&self, state: &mut u8, command: &Command) -> Response {
        match command {
            Command::Write(value) => {
                *state = *value;
                None
            }
            Command::Read => Some(*state),
        }
    }
}

/// Each client with the number of its server and its commands.
fn system(servers: u16, clients: &[(u16, &[Command])]) -> System {
    let mut system = System::new();
    for me in 1..=servers {
        let others = (1..=servers).filter(|other| *other != me).map(Address::server).collect();
        system.add(Address::server(me), Server { value: 0, others }).unwrap();
    }
    for (number, (server, commands)) in (1..).zip(clients) {
        let reader = Reader { server: Address::server(*server), waits_for: None, response: None };
        let workload = Workload::commands(commands.iter().copied());
        system.add_client(Address::client(number), reader, workload).unwrap();
    }
    system
}

/// An operation: client, command, time of the invocation, and response with its time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Operation {
    client: Address,
    command: Command,
    invoked: usize,
    returned: Option<(usize, Response)>,
}

type History = Vec<Operation>;

/// Tries every order of the operations; those without a response may be left out.
fn has_an_order(history: &[Operation], value: u8, done: &mut Vec<usize>) -> bool {
    let left: Vec<usize> = (0..history.len()).filter(|i| !done.contains(i)).collect();
    if left.iter().all(|i| history[*i].returned.is_none()) {
        return true;
    }
    left.iter().any(|&i| {
        let before_me = |j: &usize| history[*j].returned.is_some_and(|(at, _)| at < history[i].invoked);
        if left.iter().any(before_me) {
            return false;
        }
        let write = if let Command::Write(value) = history[i].command { Some(value) } else { None };
        let response = if write.is_some() { None } else { Some(value) };
        if history[i].returned.is_some_and(|(_, got)| got != response) {
            return false;
        }
        done.push(i);
        let found = has_an_order(history, write.unwrap_or(value), done);
        done.pop();
        found
    })
}

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct World {
    /// The register of each server that is up.
    values: Vec<Option<u8>>,
    /// Senders, receivers and messages, sorted by link.
    network: Vec<(Address, Address, Message)>,
    history: History,
    crashes: u16,
}

impl World {
    fn send(&mut self, links: Links, message: (Address, Address, Message)) {
        if links != Links::Duplicating || !self.network.contains(&message) {
            self.network.push(message);
        }
        let is_ordered = matches!(links, Links::Fifo | Links::ReliableFifo);
        self.network.sort_by_key(|(from, to, message)| (*from, *to, (!is_ordered).then_some(*message)));
    }

    fn now(&self) -> usize {
        self.history.len() + self.history.iter().filter(|op| op.returned.is_some()).count()
    }

    /// The world after the message at `place` arrives, if it can.
    fn after_delivery(&self, links: Links, place: usize) -> Option<Self> {
        let (mut next, (from, to, message)) = (self.clone(), self.network[place]);
        let head = self.network.partition_point(|other| (other.0, other.1) < (from, to));
        next.network.drain(match links {
            Links::Duplicating => 0..0,
            Links::AtMostOnce => place..place + 1,
            Links::ReliableFifo if place > head => return None,
            _ => head..place + 1,
        });
        if let Message::Reply(command, response) = message {
            let open =
                |op: &&mut Operation| op.client == to && op.command == command && op.returned.is_none();
            next.history.iter_mut().filter(open).for_each(|op| op.returned = Some((self.now(), response)));
            return Some(next);
        }
        let value = next.values[usize::from(to.number()? - 1)].as_mut()?;
        match message {
            Message::Request(command @ Command::Write(new)) => {
                *value = new;
                let others = (1..).take(self.values.len()).map(Address::server).filter(|other| *other != to);
                others.for_each(|other| next.send(links, (to, other, Message::Copy(new))));
                next.send(links, (to, from, Message::Reply(command, None)));
            }
            Message::Copy(new) => *value = new,
            _ => {
                let reply = Message::Reply(READ, Some(*value));
                next.send(links, (to, from, reply));
            }
        }
        Some(next)
    }

    fn successors(&self, links: Links, clients: &[(u16, &[Command])], crashes: u16) -> Vec<Self> {
        let mut all: Vec<Self> =
            (0..self.network.len()).filter_map(|place| self.after_delivery(links, place)).collect();
        for (client, (server, commands)) in (1..).map(Address::client).zip(clients) {
            let own: Vec<&Operation> = self.history.iter().filter(|op| op.client == client).collect();
            if let Some(&command) =
                commands.get(own.len()).filter(|_| own.iter().all(|op| op.returned.is_some()))
            {
                let mut next = self.clone();
                next.history.push(Operation { client, command, invoked: self.now(), returned: None });
                next.send(links, (client, Address::server(*server), Message::Request(command)));
                all.push(next);
            }
        }
        for (server, value) in self.values.iter().enumerate() {
            let mut next = self.clone();
            // A server has no `recover`, so it restarts with 0.
            next.values[server] = value.xor(Some(0));
            next.crashes += u16::from(value.is_some());
            all.extend((next.crashes <= crashes).then_some(next));
        }
        all
    }
}

/// Whether some history has no order.
fn is_violated(links: Links, servers: u16, clients: &[(u16, &[Command])], crashes: u16) -> bool {
    let mut level = vec![World { values: vec![Some(0); servers.into()], ..World::default() }];
    let mut seen = BTreeSet::new();
    while !level.is_empty() && level.iter().all(|world| has_an_order(&world.history, 0, &mut Vec::new())) {
        let next = level.iter().flat_map(|world| world.successors(links, clients, crashes));
        level = next.filter(|world| seen.insert(world.clone())).collect();
    }
    !level.is_empty()
}

const READ: Command = Command::Read;

fn workloads() -> Vec<Vec<Command>> {
    let write = Command::Write;
    vec![
        vec![write(1)],
        vec![READ],
        vec![READ, READ],
        vec![write(1), READ],
        vec![READ, write(2)],
        vec![write(1), write(2)],
    ]
}

#[test]
fn agrees_with_an_enumeration_of_whole_histories() {
    let (mut violated, mut fine, mut case) = (0, 0, 0);
    let workloads = workloads();
    for (first, second) in workloads.iter().flat_map(|a| workloads.iter().map(move |b| (a, b))) {
        // One server is correct unless it gets duplicates, two are not, and one that crashes loses its state.
        for (servers, crashes) in [(1, 0), (2, 0), (1, 1)] {
            for links in [Links::Duplicating, Links::ALL[1 + case / 7 % 3]] {
                case += 1;
                let clients = [(1, &first[..]), (servers, &second[..])];
                let expected = is_violated(links, servers, &clients, crashes);
                *(if expected { &mut violated } else { &mut fine }) += 1;
                let mut system = system(servers, &clients);
                system.set_links(links);
                let starts = [State::initial(&system).unwrap()];
                let settings = Settings::default()
                    .monitor(Monitor::linearizable(Register))
                    .crashes(crashes)
                    .restarts(crashes);
                let check = |results: &search::Results| {
                    let word = if expected { "violated" } else { "exhausted" };
                    assert_eq!(results.verdict.word(), word, "{links}, {crashes} crashes: {clients:?}");
                    if let (Verdict::Violated { outcome, .. }, Some(trace)) =
                        (&results.verdict, &results.trace)
                    {
                        assert!(!outcome.reason().is_empty() && !outcome.blame().is_empty());
                        assert!(search::is_one_minimal(trace, &Target::new(&results.verdict, &settings)));
                    }
                };
                check(&crate::reduced::reduce_in_all_ways(&starts, &settings, case as u64).results);
                let mut answers = BTreeSet::new();
                for (threads, commutation) in [(1, true), (3, false)] {
                    let results = bfs(
                        &starts[0],
                        &Settings { threads: Some(threads), commutation, ..settings.clone() },
                    );
                    check(&results);
                    answers.insert((results.stats.levels, results.stats.digests));
                }
                assert_eq!(answers.len(), 1, "the order of events and the threads change nothing");
                let walked = random_dfs(&starts[0], &settings, 1, Some(20));
                assert!(expected || walked.trace.is_none(), "{}", walked.verdict);
            }
        }
    }
    assert!(violated > 50 && fine > 50, "{violated} violated, {fine} fine");
}

/// Both need a client that waits: before its first command, and between two.
#[test]
fn a_client_may_wait_before_any_command() {
    let (one, two) = (Command::Write(1), Command::Write(2));
    for clients in [[(1, &[one][..]), (2, &[READ][..])], [(1, &[one, READ][..]), (2, &[two][..])]] {
        let mut system = system(2, &clients);
        system.set_links(Links::AtMostOnce);
        let mut settings = Settings::default().monitor(Monitor::linearizable(Register));
        settings.delivery.link(Address::server(1), Address::server(2), false).link(
            Address::server(2),
            Address::server(1),
            false,
        );
        assert_eq!(bfs(&State::initial(&system).unwrap(), &settings).verdict.word(), "violated");
    }
}

#[test]
fn a_later_stage_knows_earlier_results() {
    let write = [Command::Write(1)];
    let system = system(2, &[(1, &write[..]), (2, &[READ, READ])]);
    let start = State::initial(&system).unwrap();
    let done = framework::testing::predicate::client_done(Address::client(1));
    // The first stage has no monitor.
    let written = bfs(&start, &Settings::default().goal(done));
    let settings = Settings::default().monitor(Monitor::linearizable(Register));
    let results = bfs(written.goal_state().unwrap(), &settings);
    assert_eq!(
        results.verdict.to_string(),
        "violated invariant; expected: results are linearizable; but: client2 got Some(0) for Read, but after what the clients have seen so far \
         only Some(1) is possible"
    );
    let random = random_dfs(&start, &settings, 1, Some(200));
    assert!(matches!(random.verdict, Verdict::Violated { .. }), "{}", random.verdict);
}

/// A specification that fails for reads.
struct Broken;

impl Specification for Broken {
    type State = u8;
    type Command = Command;
    type Response = Response;

    fn initial(&self) -> u8 {
        0
    }

    fn apply(&self, state: &mut u8, command: &Command) -> Response {
        match command {
            Command::Write(_) => None,
            Command::Read => panic!("no result for {state}"),
        }
    }
}

#[test]
fn a_specification_that_panics_is_named() {
    let start = State::initial(&system(1, &[(1, &[READ])])).unwrap();
    let results = bfs(&start, &Settings::default().monitor(Monitor::linearizable(Broken).named("odd")));
    let text = results.verdict.to_string();
    assert!(text.starts_with("the predicate `odd` panicked: no result for 0"), "{text}");
    assert_eq!(results.trace.unwrap().events.len(), 2);
}

#[test]
fn a_result_that_is_a_struct_around_an_enum_has_the_kind_of_the_struct() {
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    struct Wrapped {
        command: Command,
    }

    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Echo;

    impl Node for Echo {
        type Message = ();
        type Timer = ();

        fn on_message(&mut self, _: Address, (): (), _: &mut ContextOf<Self>) {}
        fn on_timer(&mut self, (): (), _: &mut ContextOf<Self>) {}
    }

    impl Client for Echo {
        type Command = ();
        type Response = Wrapped;

        fn send_command(&mut self, (): (), _: &mut ContextOf<Self>) {}
        fn response(&self) -> Option<Wrapped> {
            Some(Wrapped { command: Command::Read })
        }
    }

    let (mut system, client) = (System::new(), Address::client(1));
    system.add_client(client, Echo, Workload::commands([()])).unwrap();
    let (initial, delivery) = (State::initial(&system).unwrap(), search::Delivery::default());
    let answered = initial.step(&initial.events(&delivery)[0], &delivery).unwrap();
    assert_eq!(answered.view().worker(client).unwrap().result_kind(0), "Wrapped");
}
