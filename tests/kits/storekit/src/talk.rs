//! Runs in which the test controls the clients: it sends commands, cuts servers off, and sends commands again.

use std::time::Duration;

use clientserver::{Appends, KvCommand, KvResponse, store_specification};
use framework::Address;
use framework::testing::{Predicate, TestClient};
use runner::{Interactive, Network, Run};
use testkit::{Failed, check};

/// Simulated time: thousands of times the duration of a command.
pub const LONG: Duration = Duration::from_secs(600);

/// All of `servers` but those in `some`.
pub fn without(servers: &[Address], some: &[Address]) -> Vec<Address> {
    servers.iter().copied().filter(|server| !some.contains(server)).collect()
}

/// Checks that the results of all clients of a run can be explained by one store that executes one command at a time.
///
/// # Errors
///
/// When they cannot, or the check does not decide it.
pub fn linearizable(run: &Run) -> Result<(), Failed> {
    let history = run.history::<KvCommand, KvResponse>()?;
    // With this specification, the check can narrow a conflict down to a few results.
    if history.operations().iter().all(|operation| matches!(operation.command, KvCommand::Append { .. })) {
        return Ok(run.check_linearizable(&Appends)?);
    }
    Ok(run.check_linearizable(&store_specification())?)
}

/// A run of servers, with clients that the test controls. All commands are about one key, `k`, unless a test chooses
/// another.
pub struct Talk<C: TestClient> {
    /// The run.
    pub run: Run,
    /// All servers.
    pub servers: Vec<Address>,
    /// The clients, `client1` first.
    pub clients: Vec<Interactive<C>>,
}

impl<C: TestClient<Command = KvCommand, Response = KvResponse>> Talk<C> {
    /// Adds `count` clients to a run of these servers.
    ///
    /// # Errors
    ///
    /// When the run has a node with such an address.
    pub fn new(
        mut run: Run,
        servers: &[Address],
        count: u16,
        client: impl Fn() -> C,
    ) -> Result<Self, Failed> {
        let clients = (1..=count).map(|number| run.add_interactive(Address::client(number), client()));
        let clients = clients.collect::<Result<_, _>>()?;
        Ok(Self { run, servers: servers.to_vec(), clients })
    }

    /// Client `number` (from 1) sends a command and waits for the response.
    ///
    /// # Errors
    ///
    /// The response does not arrive, or a predicate is violated.
    pub fn ask(&mut self, number: usize, command: KvCommand) -> Result<KvResponse, Failed> {
        Ok(self.run.ask(&self.clients[number - 1], command, LONG)?)
    }

    /// Client `number` (from 1) sends a command, without waiting.
    ///
    /// # Errors
    ///
    /// When it waits for the response to an earlier command.
    pub fn send(&mut self, number: usize, command: KvCommand) -> Result<(), Failed> {
        Ok(self.run.send(&self.clients[number - 1], command)?)
    }

    /// The number (from 1) of the first client that is idle.
    pub fn idle(&self) -> Option<usize> {
        let operations = self.run.operations();
        let waiting: Vec<Address> =
            operations.iter().filter(|o| o.returned_at().is_none()).map(|o| o.client).collect();
        self.clients.iter().position(|client| !waiting.contains(&client.address())).map(|index| index + 1)
    }

    /// The response of client `number` (from 1) to its latest command, if it has one.
    pub fn response(&self, number: usize) -> Option<KvResponse> {
        self.run.response(&self.clients[number - 1])
    }

    /// Client `number` (from 1) appends a value and checks the result.
    ///
    /// # Errors
    ///
    /// When it gets another result or none, or something is violated.
    pub fn append(&mut self, number: usize, value: &str) -> Result<(), Failed> {
        let response = self.ask(number, append(value))?;
        let ends_well =
            matches!(&response, KvResponse::AppendResult { value: whole } if whole.ends_with(value));
        check!(ends_well, "client{number} appended `{value}` and got {response:?}");
        Ok(())
    }

    /// Client `number` (from 1) reads a value and checks it.
    ///
    /// # Errors
    ///
    /// When it gets another value or none, or something is violated.
    pub fn expect(&mut self, number: usize, expected: &str) -> Result<(), Failed> {
        let response = self.ask(number, get())?;
        let expected = KvResponse::GetResult { value: expected.to_owned() };
        check!(response == expected, "client{number} got {response:?} for a get, expected {expected:?}");
        Ok(())
    }

    /// The value of the key, read by client `number` (from 1).
    ///
    /// # Errors
    ///
    /// When it gets another kind of response or none, or something is violated.
    pub fn get(&mut self, number: usize) -> Result<String, Failed> {
        match self.ask(number, get())? {
            KvResponse::GetResult { value } => Ok(value),
            other => Err(Failed::because(format!("client{number} got {other:?} for a get"))),
        }
    }

    /// Client `number` (from 1) appends a value, and must not get an answer for 5 s.
    ///
    /// # Errors
    ///
    /// When it is answered, or something is violated.
    pub fn append_without_answer(&mut self, number: usize, value: &str, why: &str) -> Result<(), Failed> {
        self.send(number, append(value))?;
        self.pass(Duration::from_secs(5))?;
        let response = self.response(number);
        check!(response.is_none(), "{why}, but client{number} was answered: {response:?}");
        Ok(())
    }

    /// Lets time pass.
    ///
    /// # Errors
    ///
    /// When something is violated.
    pub fn pass(&mut self, time: Duration) -> Result<(), Failed> {
        Ok(self.run.run_for(time)?)
    }

    /// Cuts these servers off from the others. Clients reach both sides.
    pub fn cut(&mut self, some: &[Address]) {
        let rest = without(&self.servers, some);
        self.run.network(|network| network.split([some, &rest]));
    }

    /// Undoes all cuts.
    pub fn heal(&mut self) {
        self.run.network(Network::heal);
    }

    /// Crashes a server.
    ///
    /// # Errors
    ///
    /// When it is down already, or something is violated.
    pub fn crash(&mut self, server: Address) -> Result<(), Failed> {
        Ok(self.run.crash(server)?)
    }

    /// Restarts a server that crashed.
    ///
    /// # Errors
    ///
    /// When it is up, or something is violated.
    pub fn restart(&mut self, server: Address) -> Result<(), Failed> {
        Ok(self.run.restart(server)?)
    }

    /// The messages between servers, and their bytes.
    pub fn between_servers(&self) -> (u64, u64) {
        let servers = &self.servers;
        let count =
            self.run.traffic().matching(|from, to, _| servers.contains(&from) && servers.contains(&to));
        (count.sent, count.bytes)
    }
}

/// An append to `k`.
fn append(value: &str) -> KvCommand {
    KvCommand::Append { key: "k".to_owned(), value: value.to_owned() }
}

/// A get of `k`.
fn get() -> KvCommand {
    KvCommand::Get { key: "k".to_owned() }
}

/// The same goal for a last, short wait: its reason says how long the test has waited before.
pub fn overdue(goal: Predicate, waited: Duration) -> Predicate {
    Predicate::new(goal.name().to_owned(), move |view| {
        let outcome = goal.explained(view);
        let reason = format!("{}; nor did it hold in the {waited:?} before", outcome.reason());
        outcome.because(reason)
    })
}
