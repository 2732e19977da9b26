//! The reason why the only active client still waits: how far the view and its command have come.

use clientserver::{KvCommand, KvResponse, KvStore};
use framework::testing::{Predicate, View, encode};
use framework::{Address, Application, Node};

use crate::inspect::{InspectServer, InspectViewServer};

/// The same goal, whose reason also says what the servers have not done yet. Only one client may send commands.
#[doc(hidden)]
pub fn with_standstill<V: Node + InspectViewServer, S: Node + InspectServer>(goal: Predicate) -> Predicate {
    Predicate::new(goal.name().to_owned(), move |view| {
        let outcome = goal.explained(view);
        if !outcome.is_ok()
            && let Some(missing) = standstill::<V, S>(view)
        {
            let reason = format!("{}; {missing}", outcome.reason());
            return outcome.because(reason);
        }
        outcome
    })
}

fn standstill<V: Node + InspectViewServer, S: Node + InspectServer>(view: &View<'_>) -> Option<String> {
    let (_, view_server) = view.nodes::<V>().next()?;
    let current = view_server.view();
    let Some(primary) = current.primary else { return Some("no server has become primary".to_owned()) };
    let subject = format!("{primary}, the primary of view {},", current.number);

    let known = view.node::<S>(primary)?.view().number;
    if known < current.number {
        return Some(format!("{subject} is still in view {known}, says `InspectServer::view`"));
    }
    if current.backup.is_some() && !view_server.is_acknowledged() {
        return Some(format!("{subject} has not acknowledged that view"));
    }

    let done = |server: Address| has_executed(view, view.node::<S>(server)?.store());
    let Some(backup) = current.backup else {
        let verb = if done(primary)? { "has" } else { "has not" };
        return Some(format!("{subject} has no backup, and {verb} executed the waiting command"));
    };
    Some(match (done(primary)?, done(backup)?) {
        (true, true) => format!("{subject} and its backup {backup} have both executed the waiting command"),
        (true, false) => {
            format!("{subject} has executed the waiting command, and its backup {backup} has not")
        }
        (false, true) => {
            format!("{subject} has not executed the waiting command, and its backup {backup} has")
        }
        (false, false) => {
            format!("{subject} has not executed the waiting command, nor has its backup {backup}")
        }
    })
}

/// Whether a store shows the command that waits. Only a first write, and an append after another to its key, leave a sure sign.
fn has_executed(view: &View<'_>, store: &KvStore) -> Option<bool> {
    let client = view.workers().find(|client| client.result_count() < client.sent_count())?;
    let command: KvCommand = client.command(client.result_count())?;
    let Some(previous) = client.result_count().checked_sub(1) else {
        let is_write = !matches!(command, KvCommand::Get { .. });
        return is_write.then(|| encode(store).ok() != encode(&KvStore::default()).ok());
    };

    let KvCommand::Append { key, .. } = command else { return None };
    let is_same_key =
        matches!(client.command(previous)?, KvCommand::Append { key: other, .. } if other == key);
    let KvResponse::AppendResult { value: before } = client.results::<KvResponse>()?.get(previous)? else {
        return None;
    };
    let KvResponse::GetResult { value } = store.clone().execute(&KvCommand::Get { key }) else { return None };
    is_same_key.then_some(value.len() > before.len())
}
