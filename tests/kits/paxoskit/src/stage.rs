//! The stages of a search that follow each other, each towards a goal.

use framework::Address;
use framework::testing::Predicate;
use paxos::predicates::{has_command, proposes};
use paxos::{Design, Inspect};
use search::State;
use storekit::only;
use testkit::{Failed, Reached, SearchTest, Stage, Starts, ToGoal};

/// The number of events for which a stage looks for its goal breadth first. A server that only raises its ballot would otherwise keep that
/// search busy for minutes.
pub const EVENTS: u32 = 60;

/// The number of states in which a stage looks for the first leader breadth first; the reference needs 150. A fair run finds it too, and a
/// solution that proposes nothing yet would spend the whole budget of every test here.
const FIRST_LEADER_STATES: u64 = 20_000;

/// Looks for a goal while only `nodes` exchange messages, and only the timers of `timers` fire.
///
/// # Errors
///
/// When no such state is found, or anything is violated on the way.
pub fn reach<S: Starts + ?Sized>(
    search: &mut SearchTest,
    name: &str,
    (nodes, timers): (&[Address], &[Address]),
    goal: Predicate,
    from: &S,
) -> Result<Reached, Failed> {
    towards(search, name, (nodes, timers), goal, from.states()).from(from)
}

/// Looks for a state in which `server` [proposes] the first command of `client`, on a network as in [`reach`].
///
/// No other server takes the lead or proposes that command on the way. Otherwise the goal would also hold right after that one is deposed.
///
/// # Errors
///
/// As [`reach`].
pub fn lead<D: Design>(
    search: &mut SearchTest,
    name: &str,
    net: (&[Address], &[Address]),
    (server, client): (Address, Address),
    from: &State,
) -> Result<Reached, Failed> {
    let view = from.view();
    let others = view.nodes::<D::Server>().filter(|(other, _)| *other != server);
    let rivals = others.map(|(other, node)| {
        let leads = Predicate::holds(format!("{other} leads"), move |view| {
            view.node::<D::Server>(other).is_some_and(Inspect::leads)
        });
        if node.leads() { leads.and(&has_command::<D::Server>(other, client, 1)) } else { leads }
    });
    let stage = towards(search, name, net, proposes::<D::Server>(server, client), from.states());
    let stage = if from.depth() == 0 { stage.states(FIRST_LEADER_STATES) } else { stage };
    rivals.fold(stage, Stage::prune).from(from)
}

fn towards<'a>(
    search: &'a mut SearchTest,
    name: &str,
    (nodes, timers): (&[Address], &[Address]),
    goal: Predicate,
    from: &[State],
) -> Stage<'a, ToGoal> {
    let depth = from.iter().map(State::depth).max().unwrap_or(0) + EVENTS;
    search.stage(name).delivery(only(nodes, timers)).goal(goal).breadth_first_to(depth)
}
