//! The situations of a server that guided searches count. They decide no verdict, so they may be imprecise for some designs.

use clientserver::{MemberChange, delivers_snapshot, observe_request};
use framework::testing::{Event, Observation, TestNode};

use crate::inspect::{Inspect, SlotStatus};

/// The number of slots in which the observer looks for later members.
const HORIZON: u64 = 8;

/// A server before an event.
#[derive(Clone, Copy, Default)]
pub(super) struct Past {
    leads: bool,
    ballot: u64,
    executed: u64,
    first: u64,
    is_member: Option<bool>,
    /// Its latest failure.
    setback: Option<&'static str>,
}

pub(super) fn observe<N: TestNode + Inspect>(past: &mut Past, seen: &mut Observation<'_>) {
    let server = seen.event.node();
    let Some(node) = seen.view.node::<N>(server) else { return };
    let before = *past;
    (past.leads, past.ballot, past.executed) = (node.leads(), node.ballot_number(), node.last_executed());
    past.first = node.first_non_cleared();
    let is_restart = matches!(seen.event, Event::Restart { .. });
    let (is_elected, is_deposed) = (past.leads && !before.leads, before.leads && !past.leads && !is_restart);
    let campaigns = past.ballot > before.ballot && matches!(seen.event, Event::Fire { .. });
    let has_forgotten = past.first > before.first.max(1);
    let is_installed = has_forgotten && delivers_snapshot(seen);
    if past.leads {
        observe_request(seen);
    }
    seen.occurs("restarts", is_restart)
        .occurs("campaigns", campaigns)
        .occurs("is elected", is_elected)
        .occurs("loses the lead", is_deposed)
        .occurs("sees a later ballot", past.ballot > before.ballot && !campaigns && !is_restart)
        .occurs("executes", past.executed > before.executed && !is_installed)
        .occurs("forgets slots", has_forgotten && !is_installed)
        .occurs("installs a snapshot", is_installed);
    let turns = [
        (is_restart, "role", "from before its restart"),
        (campaigns, "role", "from before its campaign"),
        (is_deposed, "role", "from before it lost the lead"),
        (is_elected, "role", "from before its election"),
        (has_forgotten, "log", "from before it forgot slots"),
    ];
    for (_, aspect, circumstance) in turns.into_iter().filter(|(has, ..)| *has) {
        seen.turns(aspect, circumstance);
    }

    let next = past.executed.saturating_add(1);
    let has = |status| (next..=node.last_non_empty()).any(|slot| node.status(slot) == status);
    seen.is("with an open slot", has(SlotStatus::Accepted)).is("with a hole", has(SlotStatus::Empty));
    if is_restart || is_deposed {
        past.setback = Some(if is_restart { "after a restart" } else { "after it lost the lead" });
    }
    past.setback.inspect(|setback| _ = seen.is(setback, true));

    let Some(old) = node.members(past.executed.max(1)) else { return };
    let mut later = (next..next.saturating_add(HORIZON)).map_while(|slot| node.members(slot));
    if let Some(new) = later.find(|new| *new != old) {
        seen.is(MemberChange::of(old, new).circumstance(), true)
            .is("while it leaves", old.contains(&server) && !new.contains(&server))
            .is("during two changes", later.any(|third| third != new));
    }
    past.is_member = Some(old.contains(&server));
    seen.is("outside the group", past.is_member == Some(false));
    if past.is_member != before.is_member && past.executed > 0 {
        seen.turns(
            "members",
            if old.contains(&server) { "from before it joined" } else { "from before its removal" },
        );
    }
}
