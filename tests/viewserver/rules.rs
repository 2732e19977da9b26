//! The rules of the page, as a check of one transition of a view server against the events so far.

use std::fmt;

use framework::Address;
use primarybackup::View;
use storekit::{S1, S2, S3};
use testkit::{Failed, check};

pub(super) const SERVERS: [Address; 4] = [S1, S2, S3, Address::server(4)];

/// An event at the view server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    Ping(Address, u64),
    GetView(Address),
    Check,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ping(from, view) => write!(f, "{from} pings {view}"),
            Self::GetView(from) => write!(f, "{from} asks for the view"),
            Self::Check => f.write_str("a check"),
        }
    }
}

/// Returns whether a server has pinged in one of the last `intervals` between checks, counting the current one.
pub(super) fn has_pinged(events: &[Event], server: Address, intervals: usize) -> bool {
    let mut recent = events.rsplit(|event| *event == Event::Check).take(intervals).flatten();
    recent.any(|event| matches!(event, Event::Ping(from, _) if *from == server))
}

pub(super) fn is_acknowledged(events: &[Event], view: View) -> bool {
    view.primary.is_some_and(|primary| events.contains(&Event::Ping(primary, view.number)))
}

/// Checks the views before and after the last event.
pub(super) fn check_transition(events: &[Event], before: View, after: View) -> Result<(), Failed> {
    if before.number > 0 && !is_acknowledged(events, before) {
        check!(
            after == before,
            "{before} is followed by {after}, but its primary has not acknowledged it (rule 5)"
        );
        return Ok(());
    }
    let alive: Vec<Address> = SERVERS.into_iter().filter(|server| has_pinged(events, *server, 2)).collect();
    if after != before {
        let Some(rule) = broken_rule(before, after, &alive) else { return Ok(()) };
        return Err(Failed::because(format!("{before} is followed by {after}, but {rule}")));
    }
    for primary in alive.iter().copied().map(Some) {
        for backup in alive.iter().copied().map(Some).chain([None]) {
            let next = View { number: before.number + 1, primary, backup };
            check!(
                broken_rule(before, next, &alive).is_some() || may_wait(events, before),
                "{before} remains, but the next view begins as soon as the rules allow it, and they allow {next}"
            );
        }
    }
    Ok(())
}

/// Returns whether the last check found both servers of a view dead. When one returns, the other has until the next check.
pub(super) fn may_wait(events: &[Event], view: View) -> bool {
    let Some(check) = events.iter().rposition(|event| *event == Event::Check) else { return false };
    let was_dead = |server| !has_pinged(&events[..check], server, 1);
    view.primary.is_some_and(was_dead) && view.backup.is_some_and(was_dead)
}

/// Returns a rule that forbids `next` to follow `view`, if there is one.
fn broken_rule(view: View, next: View, alive: &[Address]) -> Option<&'static str> {
    let is_alive = |server: Option<Address>| server.is_some_and(|server| alive.contains(&server));
    let rule = if next.number != view.number + 1 {
        "the next view must have the next number"
    } else if !is_alive(next.primary) {
        "a new view needs a primary that is alive (rule 4)"
    } else if next.backup.is_some() && !is_alive(next.backup) {
        "the backup of a new view must be alive (rule 4)"
    } else if (next.primary, next.backup) == (view.primary, view.backup) {
        "the servers of a new view must differ from those of the current one (rule 4)"
    } else if view.number > 0 && next.primary != view.primary && next.primary != view.backup {
        "only the primary and the backup have the state (rule 2)"
    } else if is_alive(view.primary) && next.primary != view.primary {
        "the primary remains as long as it is alive (rule 2)"
    } else if next.backup == next.primary {
        "the backup must be another server than the primary (rule 3)"
    } else if is_alive(view.backup) && next.primary != view.backup && next.backup != view.backup {
        "the backup remains as long as it is alive (rule 3)"
    } else if next.backup.is_none() && alive.len() > 1 {
        "another server is alive, and must become backup (rule 3)"
    } else {
        return None;
    };
    Some(rule)
}
