//! The rule that names a method of [`Inspect`] which still gives the skeleton's answer.
//!
//! Such a method looks like a bug of the protocol to all other rules. It is named if it gives that answer in the whole trace, while the
//! field that usually stands behind it changes. In a design without such a field, the server's other answers have to contradict it.

use framework::testing::predicate::Breach;
use framework::testing::{Event, Value};

use super::probe::Server;
use super::{Change, Servers, values};
use crate::inspect::{EntryKind, Inspect, Role};

/// A method of [`Inspect`].
struct Method<S> {
    name: &'static str,
    /// The skeleton's answer, and whether a server gives it.
    default: &'static str,
    is_default: fn(&dyn Inspect) -> bool,
    /// The usual names of its field.
    fields: &'static [&'static str],
    /// An action of a server that contradicts the default, and whether a step shows that.
    deed: &'static str,
    shows_deed: fn(&Servers<'_, '_, S>, &Change<'_>) -> bool,
}

impl<S: Server> Method<S> {
    const OF_ELECTIONS: [Self; 3] = [
        Method {
            name: "current_term",
            default: "0",
            is_default: |server| server.current_term() == 0,
            fields: &["current_term", "term"],
            deed: "has started an election",
            shows_deed: |servers, step| step.after.role() == Role::Candidate || speaks_first(servers, step),
        },
        Method {
            name: "voted_for",
            default: "`None`",
            is_default: |server| server.voted_for().is_none(),
            fields: &["voted_for", "vote"],
            deed: "is a candidate, which votes for itself",
            shows_deed: |_, step| step.after.role() == Role::Candidate,
        },
        Method {
            name: "role",
            default: "`Follower`",
            is_default: |server| server.role() == Role::Follower,
            fields: &["role", "state"],
            deed: "has started an election",
            shows_deed: speaks_first,
        },
    ];

    const OF_LOGS: [Self; 7] = [
        Method {
            name: "last_index",
            default: "0",
            is_default: |server| server.last_index() == 0,
            fields: &[],
            deed: "has an entry",
            shows_deed: |servers, step| step.after.commit_index() > 0 || has_appended(servers, step),
        },
        Method {
            name: "entry",
            default: "`None`",
            is_default: |server| {
                (server.first_index().saturating_sub(1)..=server.last_index())
                    .all(|index| server.entry(index).is_none())
            },
            fields: &[],
            deed: "has an entry",
            shows_deed: |_, step| step.after.last_index() > step.after.last_applied(),
        },
        Method {
            name: "commit_index",
            default: "0",
            is_default: |server| server.commit_index() == 0,
            fields: &["commit_index", "commit", "committed"],
            deed: "has applied an entry",
            shows_deed: |_, step| step.after.last_applied() > 0 || has_applied(step),
        },
        Method {
            name: "last_applied",
            default: "0",
            is_default: |server| server.last_applied() == 0,
            fields: &["last_applied", "applied"],
            deed: "has applied an entry",
            shows_deed: |_, step| has_applied(step),
        },
        Method {
            name: "first_index",
            default: "1",
            is_default: |server| server.first_index() == 1,
            fields: &[],
            deed: "has discarded its first entry",
            shows_deed: |_, step| {
                let has_applied_it = (1..=step.after.last_index()).contains(&step.after.last_applied());
                has_applied_it && step.after.entry(1).is_none()
            },
        },
        Method {
            name: "snapshot",
            default: "`None`",
            is_default: |server| server.snapshot().is_none(),
            fields: &[],
            deed: "has discarded its first entry",
            shows_deed: |_, step| step.after.first_index() > 1,
        },
        Method {
            name: "configuration",
            default: "`None`",
            is_default: |server| server.configuration().is_none(),
            fields: &[],
            deed: "has a configuration in its log",
            shows_deed: |_, step| {
                let mut new = (step.before.last_index() + 1..=step.after.last_index())
                    .filter_map(|index| step.after.entry(index));
                new.any(|entry| matches!(entry.kind, EntryKind::Configuration(_)))
            },
        },
    ];
}

pub(super) fn inspect_is_written<S: Server>(servers: &Servers<'_, '_, S>, number: usize) -> Option<Breach> {
    // Part 1 has one server and needs neither terms nor any of the methods.
    let step =
        servers.change(number).filter(|step| servers.addresses.len() > 1 || step.after.current_term() > 0)?;
    let methods =
        Method::<S>::OF_ELECTIONS.iter().chain(Method::OF_LOGS.iter().filter(|_| servers.has_clients()));

    let mut unwritten = methods.filter_map(|method| Some((method, method.contradiction(servers, &step)?)));
    let (Method { name, default, .. }, contradiction) = unwritten.next()?;
    let mut reason =
        format!("`Inspect::{name}` still returns {default}, as in the skeleton, although {contradiction}");

    let others: Vec<String> = unwritten.map(|(method, _)| format!("`{}`", method.name)).collect();
    if !others.is_empty() {
        reason += &format!("; the same goes for {}", others.join(" and "));
    }
    Some(Breach::at(number, reason))
}

impl<S: Server> Method<S> {
    /// The reason why the skeleton's answer is wrong after a step, if the method never gives another.
    fn contradiction(&self, servers: &Servers<'_, '_, S>, step: &Change<'_>) -> Option<String> {
        let last = servers.path.last();
        if !(self.is_default)(step.after) || !servers.at(last, step.server).is_none_or(self.is_default) {
            return None;
        }

        let reason = match self.field(servers, step) {
            Some((name, true)) => format!("{} has changed its field `{name}`", step.server),
            None if (self.shows_deed)(servers, step) => format!("{} {}", step.server, self.deed),
            _ => return None,
        };
        servers.past(last).all(self.is_default).then_some(reason)
    }

    /// The name of the method's field, and whether it has left its initial value.
    fn field(&self, servers: &Servers<'_, '_, S>, step: &Change<'_>) -> Option<(&'static str, bool)> {
        self.fields.iter().find_map(|name| {
            let initial = servers.path.after(0).any_node(step.server)?.value();
            values::field(&initial, name).filter(|value| is_initial(value))?;
            Some((*name, !is_initial(values::field(&servers.fields(step.number)?, name)?)))
        })
    }
}

fn is_initial(field: &Value) -> bool {
    match field {
        Value::Record { name, .. } => name.ends_with("Follower"),
        other => matches!(other, Value::Int(0) | Value::None),
    }
}

/// Whether a timeout makes a follower that has heard nothing so far change its fields and call another server.
fn speaks_first(servers: &Servers<'_, '_, impl Server>, step: &Change<'_>) -> bool {
    let path = servers.path;
    step.after.role() == Role::Follower
        && path.events_at(step.server, step.number).all(|at| matches!(path.event(at), Event::Fire { .. }))
        && path.changed(step.number)
        && servers.sent(step.number).iter().any(|sent| sent.to != step.server)
}

/// Whether a leader's list of entries has grown, or it keeps a command and passes it on.
fn has_appended(servers: &Servers<'_, '_, impl Server>, step: &Change<'_>) -> bool {
    let fields = |number: usize| servers.path.after(number).any_node(step.server).map(|node| node.value());
    let Some((before, after)) = fields(step.number - 1).zip(fields(step.number)) else { return false };
    let has_grown = |name: &&str| match (values::field(&before, name), values::field(&after, name)) {
        (Some(Value::List(old)), Some(Value::List(new))) => new.len() > old.len(),
        _ => false,
    };
    let has_command = |value: &Value| values::has_record(value, "AmoCommand");
    let passes_it_on = || {
        servers
            .sent(step.number)
            .iter()
            .any(|sent| sent.to != step.server && has_command(&sent.message.value()))
    };
    step.after.role() == Role::Leader
        && (["log", "entries"].iter().any(has_grown) || has_command(&after) && passes_it_on())
}

fn has_applied(step: &Change<'_>) -> bool {
    step.after.last_index() > 0 && Value::of(step.before.store()) != Value::of(step.after.store())
}
