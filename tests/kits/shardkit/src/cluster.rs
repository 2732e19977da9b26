//! Runs of groups with three servers each: an operator that the test controls, and clients.

use std::time::Duration;

use clientserver::{KvCommand, KvResponse};
use framework::testing::predicate::{none_decided, results_ok};
use framework::testing::{View, Workload, guard};
use framework::{Address, Client, Context};
use runner::{Check, Interactive, Network, Run};
use shardedstore::{
    Configuration, Design, Inspect as _, Layout, MasterCommand, MasterResponse, OPERATOR, SHARDS, SingleKeys,
    StoreCommand, system,
};
use testkit::{Failed, RunTest, check};

/// Simulated time in which a client has its response, also if servers fail and shards move: a hundred times what it takes.
pub const SOON: Duration = Duration::from_secs(60);

/// The time in which shards have to arrive: a hundred times what a movement takes.
const MOVEMENT: Duration = Duration::from_secs(10);

/// The time between two looks at groups that settle, and the time for which they must have sent each other nothing.
const LOOK: Duration = Duration::from_millis(250);
const QUIET: Duration = Duration::from_secs(1);

/// A run of the shard master and of groups with three servers each.
pub struct Cluster<D: Design> {
    /// The run.
    pub run: Run,
    /// The numbers of servers.
    pub layout: Layout,
    operator: Interactive<D::Operator>,
    draw: u64,
    /// The number of the latest configuration.
    configurations: u64,
}

/// A command that reads a key.
pub fn get(key: &str) -> KvCommand {
    KvCommand::Get { key: key.to_owned() }
}

/// A command that sets the value of a key.
pub fn put(key: &str, value: &str) -> KvCommand {
    KvCommand::Put { key: key.to_owned(), value: value.to_owned() }
}

impl<D: Design> Cluster<D> {
    /// Starts a run with this many groups, all of which join.
    ///
    /// # Errors
    ///
    /// A group cannot join, or something is violated.
    pub fn joined(
        test: &mut RunTest,
        groups: u16,
        network: fn(&mut Network) -> &mut Network,
    ) -> Result<Self, Failed> {
        let mut cluster = Self::new(test, groups, network)?;
        for group in 1..=groups {
            cluster.join(group)?;
        }
        Ok(cluster)
    }

    /// Starts a run with this many groups, none of which has joined.
    ///
    /// # Errors
    ///
    /// Something is violated before any command was given.
    pub fn new(
        test: &mut RunTest,
        groups: u16,
        network: fn(&mut Network) -> &mut Network,
    ) -> Result<Self, Failed> {
        let layout = Layout { groups, servers: 3 };
        let settings = test.simulated().invariant(results_ok());
        let settings = settings.check(Check::Every(Duration::from_millis(50)));
        let mut run = test
            .rules(shardedstore::predicates::rules::<D::Server>())
            .start(&system(&D::default(), layout)?, settings)?;
        run.network(network);
        let operator = run.add_interactive(OPERATOR, D::default().operator(&layout.masters()))?;
        run.check(&none_decided())?;
        // A client that answers itself would pass many tests.
        let mut client = D::default().client(&layout.masters());
        client.send_command(StoreCommand::Single(get("k")), &mut Context::new(Address::client(1)));
        let early = client.response();
        check!(early.is_none(), "a client has sent nothing yet, but has the response {early:?}");
        Ok(Self { run, layout, operator, draw: test.seed(), configurations: 0 })
    }

    /// Draws a number from 1 to `most`, the same ones for the same seed.
    ///
    /// # Panics
    ///
    /// Panics if `most` is 0.
    pub fn draw(&mut self, most: u16) -> u16 {
        // A simple generator with the constants of Knuth's MMIX.
        self.draw = self.draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        u16::try_from((self.draw >> 33) % u64::from(most)).map_or(1, |drawn| drawn + 1)
    }

    /// Gives the shard master a command, and returns the response.
    ///
    /// # Errors
    ///
    /// It does not arrive, or something is violated.
    pub fn command(&mut self, command: MasterCommand) -> Result<MasterResponse, Failed> {
        let response = self.run.ask(&self.operator, command, SOON)?;
        self.configurations += u64::from(response == MasterResponse::Ok);
        Ok(response)
    }

    /// Gives the shard master a command that it has to accept.
    ///
    /// # Errors
    ///
    /// It refuses, or there is no response.
    pub fn change(&mut self, command: MasterCommand) -> Result<(), Failed> {
        let text = format!("{command:?}");
        let response = self.command(command)?;
        check!(response == MasterResponse::Ok, "the operator got {response:?} for {text}, expected Ok");
        Ok(())
    }

    /// A group joins.
    ///
    /// # Errors
    ///
    /// As [`change`](Self::change).
    pub fn join(&mut self, group: u16) -> Result<(), Failed> {
        self.change(self.layout.join(group))
    }

    /// A group leaves.
    ///
    /// # Errors
    ///
    /// As [`change`](Self::change).
    pub fn leave(&mut self, group: u16) -> Result<(), Failed> {
        self.change(MasterCommand::Leave { group })
    }

    /// Returns the latest configuration.
    ///
    /// # Errors
    ///
    /// There is no response, or it has none.
    pub fn configuration(&mut self) -> Result<Configuration, Failed> {
        match self.command(MasterCommand::Get { number: None })? {
            MasterResponse::Configuration(configuration) => Ok(configuration),
            other => Err(Failed::because(format!(
                "the operator got {other:?} for a Get, expected a configuration"
            ))),
        }
    }

    /// Lets shards move until all have arrived, or for as long as they may take.
    ///
    /// # Errors
    ///
    /// Something is violated.
    pub fn settle(&mut self) -> Result<(), Failed> {
        let latest = self.configurations;
        self.settle_until(|view| {
            let current = || view.nodes::<D::Server>().filter(|(_, server)| server.configuration() == latest);
            (1..=SHARDS).all(|shard| current().any(|(_, server)| server.serves(shard)))
        })
    }

    /// Lets time pass until a condition holds and the groups have fallen silent, or for as long as a movement may take.
    ///
    /// # Errors
    ///
    /// Something is violated.
    #[doc(hidden)]
    pub fn settle_until(&mut self, is_done: impl Fn(&View<'_>) -> bool) -> Result<(), Failed> {
        let end = self.run.now() + MOVEMENT;
        let mut busy_until = self.run.now();
        while self.run.now() < end.min(busy_until + QUIET) {
            let sent = self.sent_between_groups();
            self.run.run_for(LOOK)?;

            // A run needs no method of `Inspect`, so one that panics only makes it longer.
            let is_done = self.run.inspect(|view| guard::catch(|| is_done(view))).unwrap_or(false);
            if !is_done || self.sent_between_groups() > sent {
                busy_until = self.run.now();
            }
        }
        Ok(())
    }

    fn sent_between_groups(&self) -> u64 {
        let group = |node| (1..=self.layout.groups).find(|group| self.layout.group(*group).contains(&node));
        let crosses = |from, to, _: &str| group(from).zip(group(to)).is_some_and(|(from, to)| from != to);
        self.run.traffic().matching(crosses).sent
    }

    /// All servers of a group fail, and never return.
    ///
    /// # Errors
    ///
    /// Something is violated.
    pub fn remove(&mut self, group: u16) -> Result<(), Failed> {
        for server in self.layout.group(group) {
            self.run.remove(server)?;
        }
        Ok(())
    }

    /// Creates a client of the design.
    pub fn client(&self) -> D::Client {
        D::default().client(&self.layout.masters())
    }

    /// Adds a client with commands on single keys.
    ///
    /// # Errors
    ///
    /// When the run has such a client.
    pub fn add_client(
        &mut self,
        number: u16,
        workload: Workload<KvCommand, KvResponse>,
    ) -> Result<(), Failed> {
        let client = SingleKeys(self.client());
        Ok(self.run.add_client(Address::client(number), client, workload)?)
    }

    /// Adds a client to which the test gives commands on single keys.
    ///
    /// # Errors
    ///
    /// When the run has such a client.
    pub fn talker(&mut self, number: u16) -> Result<Interactive<SingleKeys<D::Client>>, Failed> {
        let client = SingleKeys(self.client());
        Ok(self.run.add_interactive(Address::client(number), client)?)
    }

    /// Gives a client a command that must have this response.
    ///
    /// # Errors
    ///
    /// It has another one or none, or something is violated.
    pub fn expect<C: Client>(
        &mut self,
        client: &Interactive<C>,
        command: C::Command,
        expected: &C::Response,
    ) -> Result<(), Failed>
    where
        C::Response: PartialEq,
    {
        let text = format!("{command:?}");
        let response = self.run.ask(client, command, SOON)?;
        let address = client.address();
        check!(response == *expected, "{address} got {response:?} for {text}, expected {expected:?}");
        Ok(())
    }

    /// Checks that every client with a workload has got more than this many responses.
    ///
    /// # Errors
    ///
    /// One has got fewer.
    pub fn check_progress(&mut self, least: usize) -> Result<(), Failed> {
        let slowest = self.run.inspect(|view| {
            let workers = view.workers().filter(|worker| worker.address().label() == "client");
            workers.map(|worker| (worker.result_count(), worker.address())).min()
        });
        let Some((count, client)) = slowest else { return Ok(()) };
        check!(
            count > least,
            "{client} got {count} responses in {:?}, expected more than {least}",
            self.run.now()
        );
        Ok(())
    }
}
