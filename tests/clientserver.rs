//! The graded tests of lab 1: a store, a client and a server that execute every command exactly once.
//!
//! Source: DSLabs `KVStoreTest`, `ClientServerPart1Test` and `ClientServerPart2Test`, with simulated time instead of
//! time limits and states in place of seconds.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;

use clientserver::{
    AmoApplication, AmoCommand, Appends, CLIENT_RETRY, KvCommand, KvParser, KvResponse, KvStore, KvWorkload,
    Message, SimpleClient, SimpleServer, append_append_get, append_different_key_workload,
    append_same_key_workload, appends_linearizable, different_keys_infinite_workload,
    put_append_get_workload, simple_workload, small_clients, store_linearizable,
};
use framework::testing::predicate::{clients_done, none_decided, results_ok};
use framework::testing::{CommandParser, Draw, Outcome, Predicate, System, Workload};
use framework::{Address, Application};
use runner::{Check, Network, Run};
use testkit::{Failed, Part, Reached, RunTest, SearchTest, Test, UnitTest, check};

fn main() -> ExitCode {
    testkit::main(part())
}

fn part() -> Part {
    Part::new("clientserver", "clientserver", "Lab 1: client and server, exactly once")
        .hint("\"Step 1: a store, a client and a server\" in labs/clientserver/README.md")
        .section("Step 1: a store, a client and a server")
        .test(Test::unit(1, "basic_key_value_operations", "The store executes gets, puts and appends", t01).points(5))
        .test(
            Test::run(2, "client_waits_for_its_response", "A client has no response before the server has sent it", t02)
                .points(5),
        )
        .test(
            Test::run(3, "single_client_basic_operations", "A client gets the correct response to each command", t03)
                .points(20),
        )
        .test(
            Test::run(
                4,
                "multi_client_different_key_appends",
                "Ten clients that append to separate keys do not disturb each other",
                t04,
            )
            .points(20),
        )
        .test(
            Test::run(
                5,
                "multi_client_same_key_appends",
                "The appends of ten clients to one key are linearizable",
                t05,
            )
            .points(30),
        )
        .section("Step 2: exactly once")
        .test(
            Test::unreliable(
                6,
                "single_client_can_finish_operations",
                "A client whose messages are lost retries its request until it is answered",
                t06,
            )
            .points(20),
        )
        .test(
            Test::unreliable(
                7,
                "single_client_basic_operations",
                "A client gets the correct response to each command, although messages are lost and duplicated",
                t07,
            )
            .points(20),
        )
        .test(
            Test::unreliable(
                8,
                "single_client_sequential_appends",
                "Appends that are requested several times are executed once, in order",
                t08,
            )
            .points(20),
        )
        .test(
            Test::unreliable(
                9,
                "multi_client_different_key_appends",
                "Ten clients append to separate keys, exactly once",
                t09,
            )
            .points(20),
        )
        .test(
            Test::unreliable(
                10,
                "multi_client_same_key_appends",
                "The appends of ten clients to one key are linearizable and executed once",
                t10,
            )
            .points(20),
        )
        .test(
            Test::run(
                11,
                "old_commands_garbage_collected",
                "Server and client forget commands and responses that are no longer needed",
                t11,
            )
            .points(20),
        )
        .test(
            Test::run(12, "long_running_workload", "In half a minute, no client waits longer than a second", t12).points(20),
        )
        .test(
            Test::search(
                13,
                "single_client_put_append_get",
                "A client that puts, appends and gets has correct results in every state, and none without a network",
                t13,
            )
            .points(20)
            .credit("the client is done", 5)
            .states(200_000),
        )
        .test(
            Test::search(
                14,
                "single_client_append_append_get",
                "Identical appends are two commands, but a duplicate request is one",
                t14,
            )
            .points(20)
            .credit("the client is done", 5)
            .states(200_000),
        )
        .test(
            Test::search(
                15,
                "multi_client_different_keys",
                "Three clients with separate keys have correct results in every state",
                t15,
            )
            .points(20)
            .credit("all clients are done", 5)
            .states(1_000_000),
        )
        .test(
            Test::search(
                16,
                "multi_client_same_key",
                "The appends of three clients to one key are linearizable in every state",
                t16,
            )
            .points(20)
            .credit("all clients are done", 5)
            .states(1_000_000),
        )
        .test(
            Test::search(
                17,
                "infinite_workload",
                "Clients with endless workloads have correct results in every state that is visited",
                t17,
            )
            .points(20)
            .credit("both clients get three responses", 4)
            .states(200_000),
        )
        .test(Test::run(18, "real_time", "The same nodes run on threads and a real clock", t18))
}

const SERVER: Address = Address::server(1);

/// Simulated time: thousands of times the duration of a command.
const LONG: Duration = Duration::from_secs(600);

/// One server and clients with these workloads.
fn system(workloads: impl IntoIterator<Item = KvWorkload>) -> Result<System, Failed> {
    let mut system = System::new();
    system.add(SERVER, SimpleServer::new(KvStore::default()))?;
    for (client, workload) in (1..).map(Address::client).zip(workloads) {
        system.add_client(client, SimpleClient::new(SERVER), workload)?;
    }
    Ok(system)
}

/// `count` clients with the same workload.
struct Clients {
    workloads: Vec<KvWorkload>,
    /// Whether all append to one key. Then the results of one client depend on the others, and are checked together.
    share_a_key: bool,
}

impl Clients {
    fn new(count: usize, workload: &KvWorkload) -> Self {
        Self { workloads: vec![workload.clone(); count], share_a_key: false }
    }

    fn appending_to_one_key(count: usize, rounds: u64) -> Self {
        Self { workloads: vec![append_same_key_workload(rounds); count], share_a_key: true }
    }

    /// Runs until all are done. Invariants that compare whole results are not checked after every event.
    fn run(self, test: &mut RunTest, network: fn(&mut Network) -> &mut Network) -> Result<Run, Failed> {
        let check = if self.workloads.len() == 1 {
            Check::EveryEvent
        } else {
            Check::Every(Duration::from_millis(50))
        };
        let settings = test.simulated().invariant(results_ok()).check(check).network(network);
        let mut run = test.start(&system(self.workloads)?, settings)?;
        run.wait_for_clients(LONG)?;
        if self.share_a_key {
            run.check_linearizable(&Appends)?;
        }
        Ok(run)
    }

    /// Searches for a state in which all are done, and then visits every state.
    fn search(self, search: &mut SearchTest, goal: &str) -> Result<Reached, Failed> {
        let start = search.start(&system(self.workloads)?)?;
        search.invariant(results_ok());
        if self.share_a_key {
            search.monitor(appends_linearizable());
        }
        let done = search.stage(goal).goal(clients_done()).from(&start)?;
        search
            .stage("every order of events until the clients are done")
            .prune(clients_done())
            .exhaust()
            .from(&start)?;
        Ok(done)
    }
}

fn t01(_: &mut UnitTest) -> Result<(), Failed> {
    let mut store = KvStore::default();
    let mut steps = vec![("GET:FOO", "KeyNotFound"), ("PUT:FOO:BAR", "PutOk"), ("GET:FOO", "BAR")];
    steps.extend([("GET:BAZ", "KeyNotFound"), ("APPEND:FOO:BAZ", "BARBAZ"), ("GET:FOO", "BARBAZ")]);
    steps.extend([("APPEND:X:Y", "Y"), ("PUT:FOO:", "PutOk"), ("GET:FOO", ""), ("PUT:FOO:Z", "PutOk")]);
    steps.extend([("GET:FOO", "Z"), ("GET:X", "Y")]);
    let workload = Workload::parse_expecting(
        KvParser,
        steps.iter().map(|(command, _)| *command),
        steps.iter().map(|(_, result)| *result),
    )?;
    for i in 0..steps.len() {
        let Some((command, Some(expected))) = workload.command(SERVER, i) else { continue };
        let response = store.execute(&command);
        let before: Vec<&str> = steps[..i].iter().map(|(command, _)| *command).collect();
        check!(
            response == expected,
            "{} gave {response:?}, expected {expected:?}, after {}",
            steps[i].0,
            if before.is_empty() { "nothing".to_owned() } else { before.join(", ") }
        );
    }
    Ok(())
}

fn t02(test: &mut RunTest) -> Result<(), Failed> {
    let cut_off = test.simulated().network(|network| network.network(false));
    let command = || KvParser.command("PUT:foo:bar").map_err(Failed::because);
    let mut run = test.start(&system([])?, cut_off)?;
    let alone = run.add_interactive(Address::client(1), SimpleClient::new(SERVER))?;
    run.send(&alone, command()?)?;
    run.run_for(Duration::from_secs(5))?;
    let response = run.response(&alone);
    check!(response.is_none(), "no message arrives, but the client has the response {response:?}");
    let mut run = test.start(&system([])?, test.simulated())?;
    let client = run.add_interactive(Address::client(1), SimpleClient::new(SERVER))?;
    let response = run.ask(&client, command()?, LONG)?;
    check!(response == KvResponse::PutOk, "the client got {response:?} for a put, expected PutOk");
    Ok(())
}

fn t03(test: &mut RunTest) -> Result<(), Failed> {
    Clients::new(1, &simple_workload()).run(test, Network::reliable).map(drop)
}

fn t04(test: &mut RunTest) -> Result<(), Failed> {
    Clients::new(10, &append_different_key_workload(50)).run(test, Network::reliable).map(drop)
}

fn t05(test: &mut RunTest) -> Result<(), Failed> {
    Clients::appending_to_one_key(10, 5).run(test, Network::reliable).map(drop)
}

fn t06(test: &mut RunTest) -> Result<(), Failed> {
    let settings = test.simulated().network(Network::unreliable);
    let mut run = test.start(&system([simple_workload()])?, settings)?;
    run.wait_for_clients(LONG)?;
    retries_steadily(test)
}

/// The timers of quick commands are still pending when a later one waits.
fn retries_steadily(test: &mut RunTest) -> Result<(), Failed> {
    const RETRIES: u32 = 50;
    let mut run = test.start(&system([different_keys_infinite_workload(None)])?, test.simulated())?;
    run.run_for(Duration::from_secs(1))?;
    run.network(|network| network.network(false));
    run.run_for(CLIENT_RETRY)?;
    let sent = |run: &Run| run.traffic().sent_by(Address::client(1)).sent;
    let before = sent(&run);
    run.run_for(RETRIES * CLIENT_RETRY)?;
    let requests = sent(&run) - before;
    check!(
        requests <= u64::from(3 * RETRIES),
        "the client sent one request {requests} times while its timer could fire {RETRIES} times; it has to ignore the timers of \
         earlier commands"
    );
    Ok(())
}

fn t07(test: &mut RunTest) -> Result<(), Failed> {
    Clients::new(1, &simple_workload()).run(test, Network::unreliable).map(drop)
}

fn t08(test: &mut RunTest) -> Result<(), Failed> {
    Clients::new(1, &append_different_key_workload(50)).run(test, Network::unreliable)?;
    let mut application = AmoApplication::new(KvStore::default());
    let [_, _, late] = [1, 2, 1].map(|sequence| {
        let command = KvCommand::Get { key: "k".to_owned() };
        application.execute(&AmoCommand { client: Address::client(1), sequence, command })
    });
    check!(
        late.is_none(),
        "`AmoApplication` got the commands 1, 2 and 1 of a client, and the last response is {late:?}, expected None"
    );
    Ok(())
}

fn t09(test: &mut RunTest) -> Result<(), Failed> {
    Clients::new(10, &append_different_key_workload(20)).run(test, Network::unreliable).map(drop)
}

fn t10(test: &mut RunTest) -> Result<(), Failed> {
    Clients::appending_to_one_key(10, 5).run(test, Network::unreliable).map(drop)
}

/// The size of a large value in bytes, and the number of keys. Server and client may hold a few such values.
const VALUE: usize = 100_000;
const KEYS: usize = 20;

fn t11(test: &mut RunTest) -> Result<(), Failed> {
    let mut commands = Vec::new();
    for number in 0..KEYS {
        let key = format!("key{number}");
        commands.push(KvCommand::Put { key: key.clone(), value: "x".repeat(VALUE) });
        commands.push(KvCommand::Get { key: key.clone() });
        commands.push(KvCommand::Append { key: key.clone(), value: "y".to_owned() });
        commands.push(KvCommand::Put { key, value: String::new() });
    }
    let settings = test.simulated();
    let mut run = test.start(&system([Workload::commands(commands)])?, settings)?;
    run.wait_for_clients(LONG)?;
    let size = run.state_size(SERVER)?;
    check!(
        size < VALUE,
        "at the end every value is empty, but the server holds {size} bytes; it has to forget old commands and \
         responses"
    );
    // The worker of the test keeps all results; anything beyond them belongs to the client.
    let results = KEYS * 2 * (VALUE + 100);
    let size = run.state_size(Address::client(1))?;
    check!(
        size < results + VALUE,
        "the client holds {} bytes besides its results; it has to forget old commands and responses",
        size.saturating_sub(results)
    );
    Ok(())
}

fn t12(test: &mut RunTest) -> Result<(), Failed> {
    let workload = different_keys_infinite_workload(Some(Duration::from_millis(10)));
    let settings = test.simulated().invariant(results_ok()).check(Check::Every(Duration::from_secs(5)));
    let mut run = test.start(&system(vec![workload; 5])?, settings)?;
    run.run_for(Duration::from_secs(30))?;
    run.check_waits(Duration::from_secs(1))?;
    let least = run.inspect(|view| view.workers().map(|worker| worker.result_count()).min());
    check!(
        least > Some(500),
        "in 30 s a client got {} responses, expected at least 500",
        least.unwrap_or_default()
    );
    Ok(())
}

fn t13(search: &mut SearchTest) -> Result<Reached, Failed> {
    let done = Clients::new(1, &put_append_get_workload()).search(search, "the client is done")?;
    let start = search.start(&system([put_append_get_workload()])?)?;
    search
        .stage("no network, no response")
        .invariant(none_decided())
        .delivery(|delivery| {
            delivery.network(false);
        })
        .exhaust()
        .from(&start)?;
    let mut numbers = BTreeSet::new();
    done.view().any_message(|_, _, message: &Message| {
        if let Message::Request(command) = message {
            numbers.insert(command.sequence);
        }
        false
    });
    check!(
        numbers == [1, 2, 3].into(),
        "the client's three commands have the numbers {numbers:?}, expected 1, 2 and 3"
    );
    Ok(done)
}

fn t14(search: &mut SearchTest) -> Result<Reached, Failed> {
    Clients::new(1, &append_append_get()).search(search, "the client is done")
}

fn t15(search: &mut SearchTest) -> Result<Reached, Failed> {
    Clients::new(3, &append_different_key_workload(2)).search(search, "all clients are done")
}

fn t16(search: &mut SearchTest) -> Result<Reached, Failed> {
    Clients::appending_to_one_key(3, 2).search(search, "all clients are done")
}

fn t17(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = search.start(&system(vec![different_keys_infinite_workload(None); 2])?)?;
    search.invariant(results_ok());
    let three = Predicate::for_each_worker("every client has three responses", |worker| {
        match worker.result_count() {
            0..3 => Outcome::fails(format!("{} has {}", worker.address(), worker.result_count())),
            _ => Outcome::holds(),
        }
    });
    let reached =
        search.stage("both clients get three responses").goal(three).breadth_first_to(60).from(&start)?;
    search.stage("the first 200,000 states").max_depth(100).bounded(200_000).from(&start)?;
    search.stage("random walks of 300 events").random(30).max_depth(300).from(&start)?;
    search.stage("random walks from three responses").random(30).max_depth(300).from(&reached)?;
    mixed_commands(search)?;
    Ok(reached)
}

/// Searches small systems in which every kind of command follows and races with every other.
fn mixed_commands(search: &mut SearchTest) -> Result<(), Failed> {
    search.monitor(store_linearizable());
    for number in 0..Draw::covering(&small_clients) {
        let clients = Draw::nth(&small_clients, number, &mut |_| 0);
        let name = Vec::from_iter(clients.iter().map(|commands| commands.join(","))).join(" beside ");
        let workloads = clients.into_iter().map(|commands| Workload::parse(KvParser, commands));
        let start = search.start(&system(workloads.collect::<Result<Vec<_>, _>>()?)?)?;
        search.stage(&name).prune(clients_done()).bounded(10_000).from(&start)?;
    }
    Ok(())
}

fn t18(test: &mut RunTest) -> Result<(), Failed> {
    let settings = test.real_time().invariant(results_ok());
    let mut run = test.start(&system(vec![append_different_key_workload(3); 2])?, settings)?;
    run.wait_for_clients(Duration::from_secs(10))?;
    Ok(())
}
