//! Searches in which all members are replaced, and the leader fails before the new ones have the store.
//!
//! Designs differ in which of these states they have, so a script continues without those that it misses. Rule 8 demands progress from any state.

use framework::Address;
use framework::testing::Predicate;
use framework::testing::predicate::client_done;
use paxos::{Inspect, Reconfigurable};
use paxoskit::{lead, reach};
use search::State;
use storekit::{
    C1, C2, S1, S2, S3, S4, S5, S6, after_a_timer, appends, crash_and_restart, deliver_all, only,
    without_pending,
};
use testkit::{Failed, SearchTest};

use super::searches::{begin, changes};

/// The number of events within which a stage looks for a state that a design may lack.
const NEAR: u32 = 14;

/// The states of each breadth-first search. With this many nodes, the fair run that follows is the quicker way for most designs.
pub(crate) const STATES: u64 = 20_000;

/// The number of timers after which a server is taken to send nothing.
const TICKS_MAX: usize = 20;

/// Continues without pending messages from a state in which `holds` is true of a server, or from `from` if none is near.
pub(crate) fn perhaps<D: Reconfigurable>(
    search: &mut SearchTest,
    name: &str,
    (nodes, server): (&[Address], Address),
    holds: impl Fn(&D::Server) -> bool + Send + Sync + 'static,
    from: &State,
) -> Result<State, Failed> {
    let goal = Predicate::holds(name, move |view| view.node::<D::Server>(server).is_some_and(&holds));
    attempt(search, name, (nodes, &[server]), goal, from)
}

/// The same for any goal, and with any timers.
pub(crate) fn attempt(
    search: &mut SearchTest,
    name: &str,
    (nodes, timers): (&[Address], &[Address]),
    goal: Predicate,
    from: &State,
) -> Result<State, Failed> {
    let stage = search.stage(&format!("{name} (optional)")).delivery(only(nodes, timers));
    let reached = stage.max_depth(from.depth() + NEAR).states(STATES).perhaps(goal).from(from)?;
    Ok(without_pending(reached.as_deref().unwrap_or(from)))
}

/// From {1,2,3} to {4,5,6}: the old members have executed the first slot of the new ones, who have only accepted it.
fn only_the_old_know<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<State, Failed> {
    let start = begin::<D>(search, [3, 6], 1, [changes(&["4+5+6"]), appends(&["x"])])?;
    let net: (&[Address], &[Address]) = (&[S1, S2, C1], &[S1, C1]);
    let has = lead::<D>(search, "server1 leads a group that will be replaced", net, (S1, C1), &start)?;
    let changed = reach(search, "the replacement is chosen", net, client_done(C1), &has)?;
    let executed = |state: &State| state.view().node::<D::Server>(S1).map_or(0, Inspect::last_executed);
    let has_executed = |slot: u64| move |node: &D::Server| node.last_executed() >= slot;
    let name = "server1 executes a slot of the new members";
    let mut state =
        perhaps::<D>(search, name, (&[S1, S4, S5], S1), has_executed(executed(&changed) + 1), &changed)?;
    for old in [S2, S3] {
        let name = format!("{old} catches up with server1");
        state = perhaps::<D>(search, &name, (&[S1, old], old), has_executed(executed(&state)), &state)?;
    }
    Ok(state)
}

/// Each of these old members has two round trips to these new ones. It may conclude that it is no longer needed.
pub(crate) fn hand_over(old: &[Address], new: &[Address], from: &State) -> Result<State, Failed> {
    let mut state = from.clone();
    for old in old.repeat(2) {
        // A server that has left may have no timer, and one that counts ticks needs several.
        for tick in 0..TICKS_MAX {
            if state.view().timers(old).is_empty() || state.view().any_envelope(|sent| sent.from == old) {
                break;
            }
            let mut fired = after_a_timer(&state, old)?;
            state = fired.swap_remove(tick % fired.len());
        }
        for &new in new {
            state = deliver_all(&deliver_all(&state, old, new)?, new, old)?;
        }
        state = without_pending(&state);
    }
    Ok(state)
}

fn answer(search: &mut SearchTest, name: &str, new: [Address; 2], from: &State) -> Result<(), Failed> {
    let nodes = [S2, S3, new[0], new[1], C2];
    let stage = search.stage(name).delivery(only(&nodes, &nodes)).states(STATES);
    stage.goal(client_done(C2)).from(from).map(drop)
}

pub(crate) fn leaders_fail<D: Reconfigurable + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let known = only_the_old_know::<D>(search)?;
    answer(search, "servers 2 to 5 answer client2 without server1", [S4, S5], &known)?;
    let mut state = hand_over(&[S2, S3], &[S4, S5], &known)?;
    for new in [S4, S5] {
        let name = format!("{new} leads with the promise of server6");
        state = perhaps::<D>(search, &name, (&[new, S6], new), Inspect::leads, &state)?;
    }
    answer(search, "client2 is answered without server1 and server5", [S4, S6], &state)
}

pub(crate) fn new_members_restart<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let handed = hand_over(&[S2, S3], &[S4, S5], &only_the_old_know::<D>(search)?)?;
    let restarted = crash_and_restart(&crash_and_restart(&handed, S4)?, S5)?;
    answer(search, "client2 is answered after server4 and server5 have restarted", [S4, S5], &restarted)
}
