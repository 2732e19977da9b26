//! Scenarios in small steps, which put three servers into states where their indexes and terms differ.
//!
//! After each step all messages are lost, so the next search is tiny. `redeliver` lets them all arrive late.
//!
//! Designs differ in where the steps lead them, so each scenario records the [situation](SearchTest::situation) that it was written for.

mod checks;
pub mod logs;
pub mod snapshots;
pub mod terms;

use framework::Address;
use framework::testing::predicate::client_done;
use framework::testing::{Envelope, Event, Predicate, StepPredicate, TestNode};
use raft::predicates::{has_command, leads, leads_after, matching_entries_stay};
use raft::{Design, Inspect, Options};
use search::{Delivery, State};
use testkit::{Failed, SearchTest};

use crate::{
    Script, Setup, about, alone, appends, has_log_of, in_term, latest_term, only, stands, without_pending,
};

/// The states of a step's breadth-first search. A design that needs more reaches the goal by the fair run that follows.
const STATES: u64 = 3_000;

/// The number of timers after which a leader is taken to send nothing.
const TICKS_MAX: u32 = 30;

/// A scenario at one of its states.
struct Scene<'t, N> {
    script: Script<'t, N>,
    state: State,
    /// The number of clients that have had their turn. Each has one command.
    clients: u16,
    /// Whether a server votes only after it has stopped waiting for its leader.
    voters_wait: bool,
    /// The properties about what may change a vote, a term or a role.
    causes: Vec<StepPredicate>,
}

/// Only messages from `from` to `to` arrive, and only the timers of `timers` fire.
fn one_way(from: Address, to: Address, timers: &[Address]) -> impl FnOnce(&mut Delivery) + '_ {
    move |delivery| {
        alone(timers)(delivery);
        delivery.link(from, to, true);
    }
}

impl<'t, N: TestNode + Inspect> Scene<'t, N> {
    /// Starts three servers, under the properties that the test has so far. If they have logs, no follower may lose a matching entry.
    fn new<D>(search: &'t mut SearchTest, options: &Options, clients: u16) -> Result<Self, Failed>
    where
        D: Design<Server = N> + Default,
    {
        let workloads = ('a'..).take(clients.into()).map(|value| appends(&[&value.to_string()]));
        let setup = Setup::<D>::with_options(3, options, workloads)?;
        let state = setup.start(search)?;
        if clients > 0 {
            search.step_invariant(matching_entries_stay::<N>());
        }
        Ok(Self {
            script: Script::new(search),
            state,
            clients: 0,
            voters_wait: options.pre_vote,
            causes: setup.group.cause_invariants(false),
        })
    }

    /// Returns a copy whose steps leave this scene where it is.
    fn branch(&mut self) -> Scene<'_, N> {
        Scene {
            script: Script::new(self.script.search),
            state: self.state.clone(),
            clients: self.clients,
            voters_wait: self.voters_wait,
            causes: self.causes.clone(),
        }
    }

    fn ask<T>(&self, server: Address, question: impl FnOnce(&N) -> T) -> T {
        question(self.state.view().node(server).expect("servers restart at once"))
    }

    /// Records whether the scene is in a situation that it was written for, and returns that.
    fn situation(&self, name: &str, is_reached: bool) -> bool {
        self.script.situation(name, is_reached)
    }

    fn latest_term(&self) -> u64 {
        latest_term::<N>(&self.state.view())
    }

    /// Returns the messages that the last step has left on a link.
    fn sent(&self, from: Address, to: Address) -> Vec<Envelope> {
        self.state.network().into_iter().filter(|sent| (sent.from, sent.to) == (from, to)).collect()
    }

    /// Loses the pending messages, and reaches a goal without another election.
    fn reach(&mut self, goal: Predicate, delivery: impl FnOnce(&mut Delivery)) -> Result<(), Failed> {
        let term = self.latest_term();
        let stage = self.script.stage(goal.name(), delivery, term).states(STATES);
        self.state = stage.goal(goal).from(&without_pending(&self.state))?.state().clone();
        Ok(())
    }

    /// `server` is cut off, and starts elections until it is a candidate in `term`.
    fn campaign(&mut self, server: Address, term: u64) -> Result<(), Failed> {
        let name = format!("{server} is cut off, and starts an election in term {term}");
        let goal = stands::<N>(server).and(&in_term::<N>(server, term));
        let latest = self.latest_term().max(term);
        let stage = self.script.stage(&name, alone(&[server]), latest).states(STATES);
        self.state = stage.goal(goal).from(&without_pending(&self.state))?.state().clone();
        Ok(())
    }

    /// `candidate` becomes leader in a new term.
    fn elect(&mut self, candidate: Address, voter: Address) -> Result<(), Failed> {
        let name = format!("{candidate} is elected by {voter}, whose log is not ahead");
        let pair = [candidate, voter];
        let from = without_pending(&self.state);

        let elected = if self.voters_wait {
            // The voter may start an election itself when it stops waiting.
            let term = self.latest_term();
            let stage = self.script.stage(&name, only(&pair, &pair), term + 2);
            let earlier = from.view().node::<N>(voter).map_or(0, N::current_term);
            stage
                .prune(leads_after::<N>(voter, earlier))
                .goal(leads_after::<N>(candidate, term))
                .from(&from)?
        } else {
            self.script.elect(&name, candidate, &pair, &from)?
        };
        self.state = elected.state().clone();
        Ok(())
    }

    /// `leader` appends the command of the next client, and no other server gets it.
    fn append(&mut self, leader: Address) -> Result<(), Failed> {
        self.clients += 1;
        let client = Address::client(self.clients);
        let pair = [leader, client];
        self.reach(has_command::<N>(leader, client, 1), only(&pair, &pair))
    }

    /// `follower` stores the log of `leader`, which does not know that yet.
    fn replicate(&mut self, leader: Address, follower: Address) -> Result<(), Failed> {
        self.reach(has_log_of::<N>(follower, leader), only(&[leader, follower], &[leader]))
    }

    /// `leader` commits the latest command with the help of `follower`, and the client is answered.
    fn commit(&mut self, leader: Address, follower: Address) -> Result<(), Failed> {
        let client = Address::client(self.clients);
        self.reach(client_done(client), only(&[leader, follower, client], &[leader, client]))
    }

    /// `follower` learns what `leader` has committed.
    fn announce(&mut self, leader: Address, follower: Address) -> Result<(), Failed> {
        let index = self.ask(leader, N::commit_index);
        let name = format!("{follower} learns from {leader} that index {index} is committed");
        let goal = about(follower, name, move |node: &N| node.commit_index() >= index);
        self.reach(goal, only(&[leader, follower], &[leader]))
    }

    /// Fires the timers of `leader` until it sends something to `follower`, and returns that.
    fn heartbeat(&mut self, leader: Address, follower: Address) -> Result<Vec<Envelope>, Failed> {
        let name = format!("{leader} sends a message to {follower}");
        let sends = Predicate::holds(&name, move |view| {
            view.any_envelope(|sent| (sent.from, sent.to) == (leader, follower))
        });

        self.state.drop_pending_messages();
        let term = self.latest_term();
        let stage = self.script.stage(&name, alone(&[leader]), term).states(STATES);
        let stage = stage.max_depth(self.state.depth() + TICKS_MAX).perhaps(sends.and(&leads::<N>(leader)));
        if let Some(reached) = stage.from(&self.state)? {
            self.state = reached.state().clone();
        }
        Ok(self.sent(leader, follower))
    }

    /// Delivers these messages once each, also if they were lost. All others are lost.
    fn deliver(&mut self, messages: &[Envelope]) -> Result<(), Failed> {
        self.state.drop_pending_messages();
        self.state.undrop(|lost| messages.contains(lost));
        for message in messages {
            // A script checks the properties, and has a trace if the handler panics.
            let mut script = self.script.search.script(&self.state);
            script.step(Event::Deliver(message.clone()))?;
            self.state = storekit::decided(script.reaches(&Predicate::always())?.state())?;
        }
        Ok(())
    }
}
