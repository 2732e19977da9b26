//! Describes a system of Raft to the prover: its rounds are the terms.

use std::collections::BTreeSet;
use std::marker::PhantomData;
use std::sync::Arc;

use framework::testing::{AnyNode, CommandParser, LabOptions, Predicate, View, guard};
use framework::{Address, Node};
use prover::{Problem, Protocol, Reads, Standing};
use raft::{AdminCommand, AdminParser, Inspect, RaftLab, Reconfigurable, Role};

use crate::systems::numbers;
use crate::watched::{Facet, Watched, Watching};

/// The bounds of a proof.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The last term.
    pub max_term: u32,
    /// The greatest index of a log.
    pub max_log: Option<u64>,
    /// Whether servers crash.
    pub has_crashes: bool,
}

/// Returns the problem of proving the system that the options describe, with the nodes of a design.
///
/// # Errors
///
/// When the options describe no system.
pub fn problem<D: Reconfigurable<Server: Node> + Default>(
    design: D,
    options: &LabOptions,
    bounds: Bounds,
) -> Result<Problem, String> {
    let mut scenario = RaftLab::scenario_of(&Watching(design), options)?;
    scenario.goals = goals::<Watched<D::Server>>(scenario.goals, options, bounds.max_log);

    let needs_log = RaftLab::part_of(options)? != Some(2);
    let terms = Terms::<D::Server> { needs_log, max_log: bounds.max_log, server: PhantomData };
    Ok(Problem {
        scenario,
        protocol: Arc::new(terms),
        max_round: bounds.max_term,
        has_crashes: bounds.has_crashes,
    })
}

/// Returns the goals that show that the work of a system fits into its bounds.
pub(crate) fn goals<N: Node + Inspect>(
    of_lab: Vec<Predicate>,
    options: &LabOptions,
    max_log: Option<u64>,
) -> Vec<Predicate> {
    // Clients that compete for too few indexes cannot all finish, and a no-op may take one more.
    let clients = options.clients.unwrap_or_default();
    let work = if clients > 1 && max_log.is_some_and(|max| max <= clients.into()) {
        let has_committed = |view: &View<'_>| view.nodes::<N>().any(|(_, server)| server.commit_index() > 0);
        vec![Predicate::holds("an entry is committed", has_committed)]
    } else {
        of_lab
    };
    [work, changes::<N>(options)].concat()
}

/// Returns a goal for each change of the voters. An administrator is also done if its change was refused.
fn changes<N: Node + Inspect>(options: &LabOptions) -> Vec<Predicate> {
    let first = BTreeSet::from_iter((1..=options.servers.unwrap_or(3)).map(Address::server));
    let mut goals = Vec::new();

    for admin in options.own.get("admin").into_iter().flat_map(|admins| admins.split('|')) {
        let mut earlier = vec![first.clone()];
        for command in admin.split(';').filter_map(|text| AdminParser.command(text.trim()).ok()) {
            let AdminCommand::ChangeMembership { voters, .. } = command else { continue };
            let is_change = |previous: &&BTreeSet<Address>| **previous != voters && !voters.is_empty();
            let Some(previous) = earlier.last().filter(is_change) else { continue };

            // Only the joint configuration shows a return to earlier voters.
            let outgoing = if earlier.contains(&voters) { previous.clone() } else { BTreeSet::new() };
            earlier.push(voters.clone());
            goals.push(Predicate::holds(format!("the voters become {}", numbers(&voters)), move |view| {
                let mut configurations = view.nodes::<N>().filter_map(|(_, server)| server.configuration());
                configurations.any(|it| it.voters == voters && it.outgoing == outgoing)
            }));
        }
    }
    goals
}

struct Terms<N> {
    /// Whether the methods of [`Inspect`] that are about the log must be written.
    needs_log: bool,
    max_log: Option<u64>,
    server: PhantomData<N>,
}

impl<N: Node + Inspect> Protocol for Terms<N> {
    fn standing(&self, node: &dyn AnyNode) -> Option<Standing> {
        let server: &Watched<N> = node.as_any().downcast_ref()?;
        let view = match self.needs_log {
            true => server.view(true),
            false => guard::catch(|| server.view(true)).unwrap_or_else(|_| server.view(false)),
        };
        let log = view.get(Facet::Log as usize);

        Some(Standing {
            round: server.current_term().try_into().unwrap_or(u32::MAX),
            is_pruned: self.max_log.is_some_and(|max| server.last_index() > max),
            reign: (server.role() == Role::Leader).then(|| log.cloned().unwrap_or_default()),
            decided: if log.is_some() { server.commit_index() } else { 0 },
            view,
        })
    }

    fn reads<'a>(&self, node: &'a dyn AnyNode) -> Option<&'a Reads> {
        node.as_any().downcast_ref::<Watched<N>>().map(|server| &server.reads)
    }
}
