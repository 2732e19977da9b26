//! Staged searches as scripts: a server becomes leader with the help of others, events follow, and states are checked.

use std::marker::PhantomData;

use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode, View};
use raft::predicates::{committed, has_role, leads, leads_after, term_above};
use raft::{Inspect, Role};
use search::Delivery;
use testkit::{Aimless, Failed, Reached, SearchTest, Stage, Starts};

/// The latest term of all servers, including those that are cut off.
pub fn latest_term<N: TestNode + Inspect>(view: &View<'_>) -> u64 {
    view.nodes::<N>().map(|(_, node)| node.current_term()).max().unwrap_or(0)
}

/// The number of states after which a stage stops deciding whether something is always possible.
pub const UNDECIDED: u64 = 300_000;

/// The stages of a search whose servers are of type `N`. Invariants are set on the [`SearchTest`] before.
///
/// No stage raises terms further than necessary, so the spaces are small. A stage names links and nodes, never a kind
/// of message or timer, so it is valid for every design.
#[derive(Debug)]
pub struct Script<'t, N> {
    pub(crate) search: &'t mut SearchTest,
    servers: PhantomData<N>,
}

impl<'t, N: TestNode + Inspect> Script<'t, N> {
    /// A script of this test.
    pub fn new(search: &'t mut SearchTest) -> Self {
        Self { search, servers: PhantomData }
    }

    /// See [`SearchTest::situation`].
    pub fn situation(&self, name: &str, is_reached: bool) -> bool {
        self.search.situation(name, is_reached)
    }

    /// A stage in which no server goes beyond term `latest`.
    pub fn stage(
        &mut self,
        name: &str,
        delivery: impl FnOnce(&mut Delivery),
        latest: u64,
    ) -> Stage<'_, Aimless> {
        self.search.stage(name).delivery(delivery).prune(term_above::<N>(latest))
    }

    /// `server` becomes leader in the term after the latest one, while only `among` exchange messages and only its
    /// timers fire. If it leads in an earlier term, it first learns that this is over. A server that is a majority by itself may
    /// lead already.
    ///
    /// # Errors
    ///
    /// When it is impossible, or anything is violated on the way.
    pub fn elect<S: Starts + ?Sized>(
        &mut self,
        name: &str,
        server: Address,
        among: &[Address],
        from: &S,
    ) -> Result<Reached, Failed> {
        if among == [server] {
            return self.lead(name, server, among, from);
        }
        let deposed = self.deposed(server, among, from)?;
        let from = deposed.as_ref().map_or(from.states(), Starts::states);
        let latest = latest_of::<N, _>(from);
        self.one_more_term(name, server, among, leads_after::<N>(server, latest), from)
    }

    /// If `server` leads in an earlier term than another one is in: the state in which it has stepped down. It hears of
    /// the later term in the answers of `among`. Correct servers may also leave messages of earlier terms unanswered; then
    /// it hears of one when another server stands for election.
    fn deposed<S: Starts + ?Sized>(
        &mut self,
        server: Address,
        among: &[Address],
        from: &S,
    ) -> Result<Option<Reached>, Failed> {
        let latest = latest_of::<N, S>(from);
        let is_deposed = |node: &N| node.role() == Role::Leader && node.current_term() < latest;
        if !from.states().iter().any(|state| state.view().node::<N>(server).is_some_and(is_deposed)) {
            return Ok(None);
        }
        let steps_down = has_role::<N>(server, Role::Leader).not();
        let steps_down = steps_down.named(format!("{server} does not lead any more"));
        let name = format!("{server} learns of a higher term");
        let answered = self.stage(&name, crate::only(among, &[server]), latest);
        if let Some(answered) = answered.perhaps(steps_down.clone()).from(from)? {
            return Ok(Some(answered));
        }
        let asked = self.stage(&name, crate::only(among, among), latest + 1);
        asked.goal(steps_down).from(from).map(Some)
    }

    /// `server` is leader, either already or after one more election in which only `among` exchange messages: for
    /// points at which the previous leader may have transferred its leadership to it.
    ///
    /// # Errors
    ///
    /// As [`elect`](Self::elect).
    pub fn lead<S: Starts + ?Sized>(
        &mut self,
        name: &str,
        server: Address,
        among: &[Address],
        from: &S,
    ) -> Result<Reached, Failed> {
        self.one_more_term(name, server, among, leads::<N>(server), from)
    }

    /// Everything that `among` can reach by the timers of `server`, in at most one more term.
    fn one_more_term<S: Starts + ?Sized>(
        &mut self,
        name: &str,
        server: Address,
        among: &[Address],
        goal: Predicate,
        from: &S,
    ) -> Result<Reached, Failed> {
        let latest = latest_of::<N, S>(from) + 1;
        self.stage(name, crate::only(among, &[server]), latest).goal(goal).from(from)
    }

    /// Reaches a goal without another election.
    ///
    /// # Errors
    ///
    /// When it is impossible, or anything is violated on the way.
    pub fn reach<S: Starts + ?Sized>(
        &mut self,
        name: &str,
        delivery: impl FnOnce(&mut Delivery),
        goal: Predicate,
        from: &S,
    ) -> Result<Reached, Failed> {
        let latest = latest_of::<N, S>(from);
        self.stage(name, delivery, latest).goal(goal).from(from)
    }

    /// Visits every state that can be reached without another election.
    ///
    /// # Errors
    ///
    /// When anything is violated, or there are more states than the test may visit.
    pub fn all<S: Starts + ?Sized>(
        &mut self,
        name: &str,
        delivery: impl FnOnce(&mut Delivery),
        from: &S,
    ) -> Result<(), Failed> {
        let latest = latest_of::<N, S>(from);
        self.stage(name, delivery, latest).exhaust().from(from).map(drop)
    }

    /// Checks that `goal` can still be reached from every state on the way to it. There are finitely many such states,
    /// because no server whose timers fire raises the term. If a design has more than [`UNDECIDED`] of them, the stage
    /// passes undecided.
    ///
    /// # Errors
    ///
    /// When the goal is out of reach after some event, anything is violated, or there are more states than the test may
    /// visit.
    pub fn can_always<S: Starts + ?Sized>(
        &mut self,
        name: &str,
        delivery: impl FnOnce(&mut Delivery),
        goal: Predicate,
        from: &S,
    ) -> Result<(), Failed> {
        let stage = self.search.stage(name).delivery(delivery).prune(goal.clone());
        stage.always_possible(goal).or_states(UNDECIDED).from(from).map(drop)
    }

    /// Visits the first `states` states that can be reached without another election, or all if there are fewer.
    ///
    /// # Errors
    ///
    /// When anything is violated.
    pub fn some<S: Starts + ?Sized>(
        &mut self,
        name: &str,
        delivery: impl FnOnce(&mut Delivery),
        states: u64,
        from: &S,
    ) -> Result<(), Failed> {
        let latest = latest_of::<N, S>(from);
        self.stage(name, delivery, latest).bounded(states).from(from).map(drop)
    }
}

fn latest_of<N: TestNode + Inspect, S: Starts + ?Sized>(from: &S) -> u64 {
    from.states().iter().map(|state| latest_term::<N>(&state.view())).max().unwrap_or(0)
}

/// Some server knows command `sequence` (from 1) of `client` to be committed.
pub fn committed_somewhere<N: TestNode + Inspect>(client: Address, sequence: u64) -> Predicate {
    Predicate::new(format!("a server has committed command {sequence} of {client}"), move |view| {
        for (server, _) in view.nodes::<N>() {
            let outcome = committed::<N>(server, client, sequence).check(view);
            if outcome.is_ok() {
                let reason = format!("{server} knows command {sequence} of {client} to be committed");
                return outcome.because(reason).blaming(server, "commit_index");
            }
        }
        Outcome::fails(format!("no server knows command {sequence} of {client} to be committed"))
    })
}

/// The last entry of `server` is of a term after `term`. Terms never decrease along a log, so this holds if any entry
/// is.
pub fn last_entry_after<N: TestNode + Inspect>(server: Address, term: u64) -> Predicate {
    Predicate::holds(format!("the last entry of {server} has a term after {term}"), move |view| {
        let node = view.node::<N>(server);
        node.and_then(|node| node.entry(node.last_index())).is_some_and(|entry| entry.term > term)
    })
}

/// `server` is in a term, or in a later one.
pub fn in_term<N: TestNode + Inspect>(server: Address, term: u64) -> Predicate {
    Predicate::holds(format!("{server} is in term {term} or later"), move |view| {
        view.node::<N>(server).is_some_and(|node| node.current_term() >= term)
    })
}

/// `server` stands for election.
pub fn stands<N: TestNode + Inspect>(server: Address) -> Predicate {
    Predicate::holds(format!("{server} is candidate"), move |view| {
        view.node::<N>(server).is_some_and(|node| node.role() == Role::Candidate)
    })
}
