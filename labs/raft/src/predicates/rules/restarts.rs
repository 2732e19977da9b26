//! Rules about persistence. They apply only where a server crashes, since parts 2 and 3 persist nothing.

use framework::testing::Event;
use framework::testing::predicate::{Breach, Rule};
use framework::{Context, Node};

use crate::inspect::{Inspect, Role};
use crate::predicates::Group;
use crate::predicates::persistence::lost;

/// A follower replies only after it has persisted what the request changed. A leader may send first. (Dissertation, 10.2.1)
pub(super) fn persists_before_replying<N: Node + Inspect>(group: &Group<N>) -> Rule {
    let group = group.clone();
    Rule::new("persist, then reply", move |path, number| {
        let Event::Crash { node: server, during: Some(interrupted) } = path.event(number) else {
            return None;
        };
        let Event::Deliver(request) = &*interrupted.event else { return None };
        let (before, after) = (path.after(number - 1), path.after(number));
        let replies = |view: &framework::testing::View<'_>| {
            view.envelopes().iter().filter(|sent| (sent.from, sent.to) == (*server, request.from)).count()
        };
        let mut finished = before.node::<N>(*server).filter(|_| replies(after) > replies(before))?.clone();
        let led = finished.role() == Role::Leader;
        let message = request.message.get::<N::Message>()?.clone();
        finished.on_message(request.from, message, &mut Context::new(*server));
        if led || finished.role() != Role::Follower {
            return None;
        }
        let (_, now, _) = lost(&finished, &group.restarted(*server, after.durable(*server))?)?;
        let reason =
            format!("{server} replied to {} before it had persisted that it {now} (Figure 2)", request.from);
        Some(Breach::at(number, reason))
    })
}

/// Blames the step since which a server that crashes would have lost something.
pub(super) fn crash_loses_nothing<N: Node + Inspect>(group: &Group<N>) -> Rule {
    let group = group.clone();
    Rule::new("term, vote and log survive a restart", move |path, number| {
        let Event::Crash { node: server, during: None } = *path.event(number) else { return None };
        let loss = |number: usize| {
            let view = path.after(number);
            Some((number, lost(view.node::<N>(server)?, &group.restarted(server, view.durable(server))?)?))
        };
        let (first, (_, now, later)) = path.events_at(server, number - 1).rev().map_while(loss).last()?;
        let reason =
            format!("after this step {server} {now}, but after a restart it would {later} (Figure 2)");
        Some(Breach::at(first, reason))
    })
}
