//! A system together with its properties.

use crate::foreign::{Foreign, Host};
use framework::linearizability::Monitor;
use framework::testing::picture::Picture;
use framework::testing::{
    Action, Guidance, Links, Pace, Predicate, Scenario, StepPredicate, System, SystemError, Workload,
};
use framework::{Address, Client, Drift, Node};
use job::Setup;

/// Nodes, and the properties that they should have.
///
/// Adding a node panics if its address is taken, or if its message or timer type differs from that of the others.
///
/// # Example
///
/// Two nodes exchange their numbers and keep the larger one. The invariant must hold in every state, and the goal in at least one.
///
/// ```
/// use everyorder::{Address, Check, Context, Model, Node, Predicate};
///
/// #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
/// struct Gossip { peer: Address, max: u8 }
///
/// impl Node for Gossip {
///     type Message = u8;
///     type Timer = ();
///
///     fn init(&mut self, ctx: &mut Context<u8, ()>) {
///         ctx.send(self.peer, self.max);
///     }
///
///     fn on_message(&mut self, _from: Address, number: u8, _: &mut Context<u8, ()>) {
///         self.max = self.max.max(number);
///     }
/// }
///
/// let (a, b) = (Address::server(1), Address::server(2));
/// let model = Model::new()
///     .node(a, Gossip { peer: b, max: 3 })
///     .node(b, Gossip { peer: a, max: 7 })
///     .invariant(Predicate::holds("some node has 7", |view| {
///         view.nodes::<Gossip>().any(|(_, node)| node.max == 7)
///     }))
///     .goal(Predicate::holds("all nodes have 7", |view| {
///         view.nodes::<Gossip>().all(|(_, node)| node.max == 7)
///     }));
/// Check::new(model).assert_ok();
/// ```
#[derive(Clone, Debug)]
#[must_use = "a model checks nothing by itself; pass it to `Check::new`"]
pub struct Model {
    pub(crate) scenario: Scenario,
    pub(crate) guidance: Guidance,
}

impl Model {
    /// A model without nodes.
    pub fn new() -> Self {
        System::new().into()
    }

    pub(crate) fn into_setup(self) -> Setup {
        let Self { scenario, guidance } = self;
        Setup { scenario, guidance, rules: Vec::new() }
    }

    /// Adds a node.
    #[track_caller]
    pub fn node(mut self, address: Address, node: impl Node) -> Self {
        added(self.scenario.system.add(address, node));
        self
    }

    /// Adds a client that sends the commands of a workload.
    #[track_caller]
    pub fn client<C: Client>(
        mut self,
        address: Address,
        client: C,
        workload: Workload<C::Command, C::Response>,
    ) -> Self {
        added(self.scenario.system.add_client(address, client, workload));
        self.paced()
    }

    /// Adds a node of a library, with the host from [`Check::foreign`](crate::Check::foreign) or the default one.
    #[track_caller]
    pub fn foreign(mut self, host: &Host, address: Address, adapter: impl Foreign) -> Self {
        added(host.add(&mut self.scenario.system, address, adapter));
        self
    }

    /// Adds an action of the environment to nodes that were added before. Panics if [`System::add_action`] rejects it.
    #[track_caller]
    pub fn action(mut self, action: Action) -> Self {
        added(self.scenario.system.add_action(action));
        self
    }

    /// Sets the guarantees of all links. By default they lose, duplicate and reorder messages.
    pub fn links(mut self, links: Links) -> Self {
        self.scenario.system.set_links(links);
        self
    }

    /// States the bound on clock drift, which a model with [leases](crate::Context::set_lease) or [waits](crate::Context::set_wait)
    /// needs.
    pub fn drift(mut self, drift: Drift) -> Self {
        self.scenario.system.set_drift(drift);
        self
    }

    /// Sets how failures and the viewer show the nodes side by side. By default they show the fields that change.
    pub fn picture(mut self, picture: Picture) -> Self {
        self.scenario.system.set_picture(picture);
        self
    }

    /// Adds a property of every state.
    pub fn invariant(mut self, invariant: Predicate) -> Self {
        self.scenario.invariants.push(invariant);
        self
    }

    /// Adds a property of every step.
    pub fn step_invariant(mut self, invariant: StepPredicate) -> Self {
        self.scenario.step_invariants.push(invariant);
        self
    }

    /// Adds a property of whole executions: linearizability, or an invariant of a [`HistoryVariable`](crate::HistoryVariable).
    pub fn monitor(mut self, monitor: Monitor) -> Self {
        self.scenario.monitors.push(monitor);
        self.paced()
    }

    /// Lets the checks of a model with a monitor cover the events of idle clients, unless the system came with a pace.
    fn paced(mut self) -> Self {
        let Scenario { system, monitors, .. } = &mut self.scenario;
        let has_pace = (system.nodes().filter_map(|(_, node)| node.as_worker()))
            .any(|worker| matches!(worker.pace(), Pace::Eager | Pace::Lazy));
        if !has_pace && !monitors.is_empty() {
            system.set_pace(Pace::AdaptiveThenLazy);
        }
        self
    }

    /// Adds a property that some state must have. Without one, a system that does nothing passes.
    pub fn goal(mut self, goal: Predicate) -> Self {
        self.scenario.goals.push(goal);
        self
    }

    /// Says where an execution may stop, such as "no request is waiting". A check reports one that stops anywhere else as a
    /// deadlock. After several calls, any of their predicates is enough.
    ///
    /// Without it, [`Check::deadlock`](crate::Check::deadlock) lets an execution stop where the [goals](Self::goal) hold. The goal "a request was served" would then hide a
    /// deadlock at the second request.
    pub fn ends_when(mut self, end: Predicate) -> Self {
        self.scenario.end = Some(match &self.scenario.end {
            Some(earlier) => earlier.or(&end),
            None => end,
        });
        self
    }

    /// Adds a property that the environment guarantees, such as "at most one node is down". A state that violates it is neither
    /// checked nor expanded.
    pub fn assume(mut self, assumption: Predicate) -> Self {
        self.scenario.assumptions.push(assumption);
        self
    }

    /// Requires that in every fair run, whenever `trigger` holds, `response` holds then or later.
    pub fn leads_to(mut self, trigger: Predicate, response: Predicate) -> Self {
        self.scenario.leads_to.push((trigger, response));
        self
    }

    /// Requires that in every fair run, a property holds forever from some point on.
    pub fn eventually_always(mut self, property: Predicate) -> Self {
        self.scenario.eventually_always.push(property);
        self
    }

    /// Sets the hints for guided searches.
    pub fn guidance(mut self, guidance: Guidance) -> Self {
        self.guidance = guidance;
        self
    }

    /// The nodes, for [a simulation](runner).
    pub fn system(&self) -> &System {
        &self.scenario.system
    }
}

#[track_caller]
fn added(result: Result<(), SystemError>) {
    if let Err(error) = result {
        panic!("{error}");
    }
}

impl Default for Model {
    fn default() -> Self {
        Self::new()
    }
}

impl From<System> for Model {
    fn from(system: System) -> Self {
        let scenario = Scenario { system, ..Scenario::default() };
        Self { scenario, guidance: Guidance::default() }
    }
}
