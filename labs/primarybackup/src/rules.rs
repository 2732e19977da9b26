//! The rules that name the first wrong step of a counterexample. They decide no points.

mod sequences;
mod transfers;

use clientserver::{KvCommand, KvResponse, KvStore};
use framework::testing::Value;
use framework::testing::predicate::{Breach, Execution, Rule};
use framework::{Application, Node};

use crate::excerpt::around_difference;
use crate::inspect::{InspectServer, InspectViewServer};
use crate::predicates::views_follow_each_other;
use transfers::{backup_has_state, backup_keeps_values, state_stays};

/// Returns the rules that name the first wrong step of a counterexample. Of those that one step breaks, the first is reported.
pub fn rules<V: Node + InspectViewServer, S: Node + InspectServer>() -> Vec<Rule> {
    vec![
        Rule::of_steps(views_follow_each_other::<V>()),
        Rule::new("a view ends after it is acknowledged", view_was_acknowledged::<V, S>),
        Rule::new("view numbers never decrease", view_never_goes_back::<S>),
        Rule::new("a backup follows the primary of its view", backup_follows_its_view::<S>),
        Rule::new("the primary replies only after the backup has the command", backup_has_answer::<S>),
        Rule::new("a view is acknowledged only after the state transfer", backup_has_state::<V, S>),
        Rule::new("a backup keeps its values", backup_keeps_values::<S>),
        Rule::new("acknowledged appends are never lost", state_stays::<V, S>).about("persist"),
    ]
}

/// The view server counts a view as acknowledged, or leaves it, only after a message that its primary sent in that view.
fn view_was_acknowledged<V: Node + InspectViewServer, S: Node + InspectServer>(
    path: &Execution<'_>,
    number: usize,
) -> Option<Breach> {
    let node = path.event(number).node();
    let (before, after): (&V, &V) = (path.after(number - 1).node(node)?, path.after(number).node(node)?);
    let view = before.view();
    let primary = view.primary.filter(|_| !before.is_acknowledged())?;
    let acknowledges = |at: usize| {
        path.received(at).is_some_and(|(message, sent)| {
            let sender = path.after(sent).node::<S>(primary);
            message.from == primary && sender.is_none_or(|sender| sender.view().number >= view.number)
        })
    };
    let verb = match (after.view() == view, after.is_acknowledged()) {
        (true, false) => return None,
        (true, true) => "counted as acknowledged",
        (false, _) => "left",
    };
    let reason =
        format!("{node} {verb} view {}, which its primary {primary} had not acknowledged", view.number);
    (!path.events_at(node, number).any(acknowledges)).then(|| Breach::at(number, reason))
}

fn view_never_goes_back<S: Node + InspectServer>(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let server = path.event(number).node();
    let view = |at: usize| Some(path.after(at).node::<S>(server)?.view().number);
    let (old, new) = (view(number - 1)?, view(number)?);
    (new < old).then(|| Breach::at(number, format!("{server} went back from view {old} to view {new}")))
}

fn backup_follows_its_view<S: Node + InspectServer>(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let (message, sent) = path.received(number)?;
    let (before, after): (&S, &S) =
        (path.after(number - 1).node(message.to)?, path.after(number).node(message.to)?);
    let (view, theirs) = (after.view(), path.after(sent).node::<S>(message.from)?.view());
    let stored = |server: &S| framework::testing::encode(server.store()).ok();
    let reason = format!(
        "{}, in view {}, changed its store on a message that {} sent in view {}",
        message.to, view.number, message.from, theirs.number
    );
    (theirs.number < view.number && stored(before) != stored(after)).then(|| Breach::at(number, reason))
}

/// A client gets the result of an append only after the backup of the answering server's view has had that value.
fn backup_has_answer<S: Node + InspectServer>(path: &Execution<'_>, number: usize) -> Option<Breach> {
    let (reply, sent) = path.received(number)?;
    let (done, client) =
        (path.after(number - 1).worker(reply.to)?.result_count(), path.after(number).worker(reply.to)?);
    let (KvCommand::Append { key, value: suffix }, KvResponse::AppendResult { value }) =
        (client.command(done)?, client.results::<KvResponse>()?.get(done)?)
    else {
        return None;
    };
    let has = |store: &KvStore| {
        let found = store.clone().execute(&KvCommand::Get { key: key.clone() });
        matches!(found, KvResponse::GetResult { value: found } if found.starts_with(value))
    };
    let (server, primary) = (reply.from, path.after(sent).node::<S>(reply.from)?);
    // Otherwise the result is wrong, or was overwritten since.
    let backup = primary.view().backup.filter(|_| has(primary.store()))?;
    let had = |at| path.after(at).node::<S>(backup).is_none_or(|backup| has(backup.store()));
    if path.events_at(backup, sent).any(had) {
        return None;
    }
    if let Some(breach) = sequences::parting::<S>(path, sent, backup, &key, value) {
        return Some(breach);
    }

    let client = reply.to;
    let had_at = |at: usize| path.after(at).node::<S>(server).is_some_and(|own| has(own.store()));
    let stored = |at: usize| framework::testing::encode(path.after(at).node::<S>(backup)?.store()).ok();
    let answers = path.events_at(server, sent).filter_map(|at| path.received(at));
    // If the primary executed other appends after it sent this one, the backup could not know the result.
    let is_next = |at: usize| {
        let own = path.after(at).node::<S>(server).map(|own| own.store().clone());
        own.is_some_and(|mut own| {
            own.execute(&KvCommand::Append { key: key.clone(), value: suffix.clone() });
            has(&own)
        })
    };
    // A backup that takes this append, or a later change, and answers, must have the result. One that stays unchanged may be refusing.
    let taken = answers.filter(|(answer, _)| answer.from == backup).find_map(|(_, answered)| {
        let (forward, asked) = path.received(answered).filter(|(forward, _)| forward.from == server)?;
        let takes_it = has_text(&forward.message.value(), &suffix) && path.changed(answered);
        let takes_it = takes_it && (had_at(asked) || is_next(asked));
        (takes_it || had_at(asked) && stored(answered - 1) != stored(answered)).then_some((answered, asked))
    });
    if let Some((answered, asked)) = taken {
        let copy = transfers::value::<S>(path, answered, backup, &key).unwrap_or_default();
        let [own, result] = around_difference([&copy, value]);
        let lack = if value.starts_with(&copy) {
            format!("does not have `{result}`, the result of an append of {client}")
        } else {
            format!("the two executed different sequences: it has `{own}`, and {client} got `{result}`")
        };
        let reason = format!("{backup} took an update from {server} and answered, but {lack}");
        return Some(Breach::at(answered, reason).or_sender(asked));
    }
    let answer = path.received(sent).filter(|(answer, _)| answer.from == backup);
    let reason = format!(
        "{server} answered an append of {client} with a result that its backup {backup} had never had"
    );
    Some(Breach::at(sent, reason).or_sender(answer.map_or(0, |(_, answered)| answered)))
}

/// Whether some text in a message ends with this one: a design may send the command, or the value that it leads to.
fn has_text(message: &Value, wanted: &str) -> bool {
    message.parts().iter().any(|(_, part)| matches!(part, Value::Text(text) if text.ends_with(wanted)))
}
