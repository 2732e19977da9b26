//! Searches in which a store or an acceptance arrives late during a change.
//!
//! Designs differ in which of these states they have, so a script continues without those that it misses.

use framework::Address;
use framework::testing::Predicate;
use framework::testing::predicate::client_done;
use paxos::predicates::{has_command, knows_chosen};
use paxos::{Inspect, Reconfigurable};
use paxoskit::{lead, reach};
use search::State;
use storekit::{C1, C2, C3, S1, S2, S3, S4, appends, crash_and_restart, deliver_all, only, without_pending};
use testkit::{Failed, SearchTest};

use super::handover::{STATES, attempt, hand_over, perhaps};
use super::searches::{begin, changes};

fn executed<D: Reconfigurable>(state: &State, server: Address) -> u64 {
    state.view().node::<D::Server>(server).map_or(0, Inspect::last_executed)
}

fn has_executed<D: Reconfigurable>(server: Address, slot: u64) -> Predicate {
    Predicate::holds(format!("{server} has executed slot {slot}"), move |view| {
        view.node::<D::Server>(server).is_some_and(|node| node.last_executed() >= slot)
    })
}

/// From {1,2} to {1}. The change is chosen before the slot in front of it, so a restarted leader proposes both again. It may execute
/// and forget the change before that proposal is accepted.
pub(crate) fn change_before_its_predecessor<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let start = begin::<D>(search, [2, 2], 2, [changes(&["1"]), appends(&["x"]), appends(&["y"])])?;
    let led =
        lead::<D>(search, "server1 leads a group of two", (&[S1, S2, C2], &[S1, C2]), (S1, C2), &start)?;

    let proposed = has_command::<D::Server>(S1, C1, 1);
    let mut state = attempt(
        search,
        "it also proposes a change",
        (&[S1, C1], &[S1, C1]),
        proposed,
        &without_pending(&led),
    )?;
    let chosen = knows_chosen::<D::Server>(S1, C1, 1);
    state = attempt(search, "the change is chosen first", (&[S1, S2], &[S1]), chosen, &state)?;

    let slot = state.view().node::<D::Server>(S1).map_or(0, Inspect::last_non_empty);
    state = crash_and_restart(&state, S1)?;
    state = attempt(
        search,
        "server1 executes both after a restart",
        (&[S1, S2], &[S1]),
        has_executed::<D>(S1, slot),
        &state,
    )?;
    let has_forgotten = move |node: &D::Server| node.first_non_cleared() > slot;
    state = perhaps::<D>(search, "server1 forgets both", (&[S1, S2], S1), has_forgotten, &state)?;

    let stage = search
        .stage("server1 finishes the change, and answers client3")
        .delivery(only(&[S1, S2, C3], &[S1, C3]));
    stage.states(STATES).goal(client_done(C3)).from(&state).map(drop)
}

/// From {1,2,3} to {1,3,4}. `server3` leads with the promises of the old members, and then gets a store with the new ones.
pub(crate) fn store_reaches_a_leader<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let start = begin::<D>(search, [3, 4], 1, [changes(&["1+3+4"]), appends(&["x"]), appends(&["y"])])?;
    let net: (&[Address], &[Address]) = (&[S1, S2, C1], &[S1, C1]);
    let led = lead::<D>(search, "server1 leads a second group", net, (S1, C1), &start)?;
    let changed = reach(search, "its change is chosen without server3", net, client_done(C1), &led)?;

    let slot = executed::<D>(&changed, S1) + 1;
    let mut state = deliver_all(&changed, S1, S2)?;
    state = attempt(
        search,
        "server1 and server4 choose the next slot",
        (&[S1, S4], &[S1]),
        has_executed::<D>(S1, slot),
        &state,
    )?;
    state = perhaps::<D>(
        search,
        "server3 leads with the promise of server2",
        (&[S2, S3], S3),
        Inspect::leads,
        &state,
    )?;
    state = attempt(
        search,
        "server2 learns that it is removed",
        (&[S1, S2], &[S2]),
        has_executed::<D>(S2, slot),
        &state,
    )?;
    state = attempt(
        search,
        "server1 and server4 answer client2",
        (&[S1, S4, C2], &[S1, C2]),
        client_done(C2),
        &state,
    )?;
    state = attempt(
        search,
        "server3 gets the store of server2",
        (&[S2, S3], &[S2]),
        has_executed::<D>(S3, slot),
        &state,
    )?;

    let stage = search.stage("server3 gets a command, and has no promise of a new member");
    stage.delivery(only(&[S3, S4, C3], &[C3])).bounded(STATES).from(&state).map(drop)
}

/// From {1} to {2} to {1,3,4}. The messages of the first change reach `server2` again, and do not show that `server1` knows of the second.
pub(crate) fn store_of_a_returning_member<D: Reconfigurable + Default>(
    search: &mut SearchTest,
) -> Result<(), Failed> {
    let start = begin::<D>(search, [1, 4], 1, [changes(&["2"]), changes(&["1+3+4"]), appends(&["x"])])?;
    let changed =
        reach(search, "server1 chooses its successor", (&[S1, C1], &[S1, C1]), client_done(C1), &start)?;

    let taken_over = has_executed::<D>(S2, executed::<D>(&changed, S1) + 1);
    let mut state = attempt(search, "server2 takes over", (&[S1, S2], &[S1]), taken_over, &changed)?;
    state = hand_over(&[S1], &[S2], &state)?;
    state =
        attempt(search, "server2 chooses three successors", (&[S2, C2], &[S2, C2]), client_done(C2), &state)?;
    let next = has_executed::<D>(S2, executed::<D>(&state, S2) + 1);
    state =
        attempt(search, "server3 and server4 accept the next slot", (&[S2, S3, S4], &[S2]), next, &state)?;

    state.undrop_messages_from(S1);
    state = without_pending(&deliver_all(&state, S1, S2)?);
    state = hand_over(&[S2], &[S4], &state)?;

    let nodes = [S1, S2, S3, C3];
    let stage = search.stage("servers 1 to 3 answer client3 without server4").delivery(only(&nodes, &nodes));
    stage.states(STATES).goal(client_done(C3)).from(&state).map(drop)
}
