//! The situations of a server that guided searches count. They decide no verdict.

use clientserver::observe_request;
use framework::Node;
use framework::testing::{Event, Observation};

use crate::design::VIEW_SERVER;
use crate::inspect::{InspectServer, InspectViewServer};
use crate::view::View;

/// A server before an event.
#[derive(Clone, Copy, Default)]
pub(crate) struct Past {
    view: View,
    /// Its latest failure.
    setback: Option<&'static str>,
}

pub(crate) fn observe<V: Node + InspectViewServer, S: Node + InspectServer>(
    past: &mut Past,
    seen: &mut Observation<'_>,
) {
    let own = Some(seen.event.node());
    let (Some(server), Some(views)) =
        (seen.view.node::<S>(seen.event.node()), seen.view.node::<V>(VIEW_SERVER))
    else {
        return;
    };
    let (view, current) = (server.view(), views.view());
    let before = std::mem::replace(&mut past.view, view);
    let (is_new, is_restart) = (view.number != before.number, matches!(seen.event, Event::Restart { .. }));
    let (occurrence, circumstance, turn) = match (view.primary == own, view.backup) {
        (true, None) => ("becomes a lone primary", "as a lone primary", "from before it led alone"),
        (true, Some(_)) => {
            ("gets a new backup", "as a primary with a backup", "from before it got its backup")
        }
        (false, backup) if backup == own => {
            ("becomes a backup", "as a backup", "from before it became a backup")
        }
        (false, _) => ("becomes idle", "while it is idle", "from before it became idle"),
    };
    observe_request(seen);
    seen.occurs(occurrence, is_new).occurs("restarts", is_restart);
    if is_new {
        seen.turns("view", turn);
    }
    if is_restart {
        seen.turns("life", "from before its restart");
        past.setback = Some("after a restart");
    } else if before.primary == own && view.primary != own {
        past.setback = Some("after it was replaced as primary");
    }
    past.setback.inspect(|setback| _ = seen.is(setback, true));
    seen.is(circumstance, true)
        .is("as a replaced primary", view.primary == own && current.primary != own)
        .is("in an unacknowledged view", view.primary == own && view == current && !views.is_acknowledged());
}
