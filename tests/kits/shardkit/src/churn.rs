//! Moves the shards that clients work on, and replaces the leaders of their groups meanwhile.

use std::time::Duration;

use framework::testing::{Outcome, Predicate, View, Workload, guard};
use framework::{Address, Client};
use runner::{FailureKind, Interactive, Network};
use shardedstore::{Design, Inspect as _, MasterCommand};
use testkit::{Failed, RunTest};

use crate::cluster::{Cluster, SOON, put};

/// The time for which a leader is cut off: enough for an election.
const ISOLATION: Duration = Duration::from_millis(700);
/// The time in which a leader shows itself.
const HEARTBEATS: Duration = Duration::from_millis(200);
/// The time for which clients get no replies: enough for a move.
const DEAFNESS: Duration = Duration::from_millis(400);

/// The shards that clients work on. They begin in the groups with the same numbers, and each move exchanges them.
const BUSY: [u16; 2] = [1, 2];

/// The clients from this number on are not disturbed.
const BYSTANDERS: u16 = 10;
/// The number of times that a wait may add such clients.
const NUDGES: usize = 4;

/// A fault that is injected while each client has one command.
#[derive(Clone, Copy)]
enum Disturbance {
    /// The commands reach a leader that can no longer replicate them.
    CutBefore,
    /// A leader is cut off somewhere within the commands.
    CutDuring,
    /// A leader is cut off when the first client has its result, and leaves the rest to its successor.
    CutAfter,
    /// The shards move while replies are lost, so clients retry at the new owner what the old one has executed.
    MoveWithoutReplies,
    /// A leader is cut off while the shards move.
    MoveAndCut,
}

const DISTURBANCES: [Disturbance; 5] = [
    Disturbance::CutBefore,
    Disturbance::CutDuring,
    Disturbance::CutAfter,
    Disturbance::MoveWithoutReplies,
    Disturbance::MoveAndCut,
];

impl<D: Design> Cluster<D> {
    /// Disturbs two groups in each way, twice, while clients work on the shards 1 and 2. `command` gets the index of a client and
    /// the number of its command. Those with odd numbers are disturbed, and the others find out what has become of them.
    ///
    /// # Errors
    ///
    /// A client gets no result, or something is violated.
    #[doc(hidden)]
    pub fn churn<C: Client>(
        &mut self,
        test: &RunTest,
        clients: &[Interactive<C>],
        command: impl Fn(usize, usize) -> C::Command,
    ) -> Result<(), Failed> {
        for shard in BUSY {
            // Refused if it is there already.
            self.command(MasterCommand::Move { shard, group: shard })?;
        }

        let mut number = 0;
        let mut send = |cluster: &mut Self| {
            number += 1;
            let mut all = clients.iter().enumerate();
            Ok(all.try_for_each(|(index, client)| cluster.run.send(client, command(index, number)))?)
        };

        let disturbed = DISTURBANCES.repeat(2).into_iter().flat_map(|it| [(it, 1), (it, 2)]);
        for round in disturbed.flat_map(|round| [Some(round), None]) {
            match round {
                Some((disturbance, group)) => self.disturb(disturbance, group, &mut send)?,
                None => send(self)?,
            }
            if !self.wait_for_results()? {
                test.leave_undecided("progress after a failover (excused by Inspect::awaits_command)");
                break;
            }
        }
        Ok(())
    }

    /// Gives each group a command of a new client, on a shard that stays.
    fn add_bystanders(&mut self) -> Result<(), Failed> {
        let configuration = self.configuration()?;
        let idle = |group| configuration.shards_of(group).find(|shard| !BUSY.contains(shard));
        for shard in (1..=self.layout.groups).filter_map(idle) {
            let is_free =
                |number: &u16| self.run.inspect(|view| view.worker(Address::client(*number)).is_none());
            let number = (BYSTANDERS..u16::MAX).find(is_free).unwrap_or_default();
            self.add_client(number, Workload::commands([put(&format!("idle-{shard}"), "v")]))?;
        }
        Ok(())
    }

    fn disturb(
        &mut self,
        disturbance: Disturbance,
        group: u16,
        send: &mut dyn FnMut(&mut Self) -> Result<(), Failed>,
    ) -> Result<(), Failed> {
        let leader = self.busiest(group)?;
        match disturbance {
            Disturbance::CutBefore => send(self)?,
            Disturbance::CutDuring => {
                send(self)?;
                self.pause(40)?;
            }
            Disturbance::CutAfter => {
                send(self)?;
                let all = self.run.inspect(waiting);
                self.wait(
                    &Predicate::holds("a client has its result", move |view| waiting(view) != all),
                    ISOLATION,
                )?;
            }
            Disturbance::MoveWithoutReplies => {
                send(self)?;
                return self.exchange_without_replies();
            }
            Disturbance::MoveAndCut => {
                self.exchange()?;
                send(self)?;
                self.pause(100)?;
            }
        }
        self.isolate(leader, group)
    }

    /// Lets up to this many milliseconds pass.
    fn pause(&mut self, most: u16) -> Result<(), Failed> {
        let millis = self.draw(most);
        Ok(self.run.run_for(Duration::from_millis(millis.into()))?)
    }

    fn exchange(&mut self) -> Result<(), Failed> {
        let configuration = self.configuration()?;
        for shard in BUSY {
            let group = if configuration.shards.get(&shard) == Some(&1) { 2 } else { 1 };
            self.change(MasterCommand::Move { shard, group })?;
        }
        Ok(())
    }

    fn exchange_without_replies(&mut self) -> Result<(), Failed> {
        let clients = self.run.inspect(waiting);
        let servers = (1..=self.layout.groups).flat_map(|group| self.layout.group(group));
        let links =
            Vec::from_iter(servers.flat_map(|server| clients.iter().map(move |client| (server, *client))));

        self.switch(&links, false);
        self.exchange()?;
        self.run.run_for(DEAFNESS)?;
        self.switch(&links, true);
        Ok(())
    }

    /// Returns the server that sends its peers most for a while. It leads, and a verdict must not depend on an optional method for that.
    fn busiest(&mut self, group: u16) -> Result<Address, Failed> {
        let servers = self.layout.group(group);
        // The stand-in for lab 3 cannot replace its leader, the first server.
        let candidates = &servers[usize::from(shardedstore::IS_IDEAL)..];

        let before = self.run.traffic();
        self.run.run_for(HEARTBEATS)?;
        let after = self.run.traffic();

        let sent = |server: &Address| {
            let to_peer = |from, to, _: &str| from == *server && servers.contains(&to);
            after.matching(to_peer).sent - before.matching(to_peer).sent
        };
        Ok(candidates.iter().copied().max_by_key(sent).unwrap_or(servers[0]))
    }

    /// Cuts a server off from its peers for a while, but not from clients and other groups.
    fn isolate(&mut self, server: Address, group: u16) -> Result<(), Failed> {
        let peers = self.layout.group(group).into_iter().filter(|peer| *peer != server);
        let links = Vec::from_iter(peers.flat_map(|peer| [(server, peer), (peer, server)]));

        self.switch(&links, false);
        self.run.run_for(ISOLATION)?;
        self.switch(&links, true);
        Ok(())
    }

    fn switch(&mut self, links: &[(Address, Address)], on: bool) {
        self.run.network(|network| {
            links.iter().fold(network, |it, (from, to)| Network::link(it, *from, *to, on))
        });
    }

    /// Waits for a goal, and returns the timeout if there is one.
    fn wait(&mut self, goal: &Predicate, limit: Duration) -> Result<Option<runner::Failure>, Failed> {
        match self.run.wait_for(goal, limit) {
            Err(failure) if !matches!(failure.kind(), FailureKind::TimeUp { .. }) => Err(failure.into()),
            outcome => Ok(outcome.err()),
        }
    }

    /// Waits for the results of all clients. A new leader may need a command to commit older ones, and then gets one. Returns `false`
    /// if it still says so in the end, which excuses a stall.
    fn wait_for_results(&mut self) -> Result<bool, Failed> {
        let answered = Predicate::new("every client has its result", |view| match waiting(view).first() {
            Some(client) => Outcome::fails(format!("{client} still waits")).blaming(*client, "results"),
            None => Outcome::holds(),
        });

        for _ in 0..NUDGES {
            if self.wait(&answered, ISOLATION)?.is_none() {
                return Ok(true);
            }
            if self.awaits_command() {
                self.add_bystanders()?;
            }
        }

        match self.wait(&answered, SOON)? {
            Some(timeout) if !self.awaits_command() => Err(timeout.into()),
            timeout => Ok(timeout.is_none()),
        }
    }

    fn awaits_command(&self) -> bool {
        let awaits = |view: &View<'_>| view.nodes::<D::Server>().any(|(_, server)| server.awaits_command());
        self.run.inspect(|view| guard::catch(|| awaits(view))).unwrap_or(true)
    }
}

/// The disturbed clients that have no result for their command.
fn waiting(view: &View<'_>) -> Vec<Address> {
    let clients = (1..BYSTANDERS).filter_map(|number| view.worker(Address::client(number)));
    clients
        .filter(|client| client.result_count() < client.sent_count())
        .map(|client| client.address())
        .collect()
}
