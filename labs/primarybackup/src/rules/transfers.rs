//! The rules about the state of a backup: it arrives before the view is acknowledged, and it stays. They decide no points.

use clientserver::{KvCommand, KvResponse};
use framework::testing::Event;
use framework::testing::predicate::{Breach, Execution};
use framework::{Address, Application, Node};

use crate::inspect::{InspectServer, InspectViewServer};
use crate::predicates::{finished_appends_are_kept, longest_results};

/// The value of a key at a server after an event, empty if it has none; `None` if the server is down.
pub(super) fn value<S: Node + InspectServer>(
    path: &Execution<'_>,
    number: usize,
    server: Address,
    key: &str,
) -> Option<String> {
    let mut store = path.after(number).node::<S>(server)?.store().clone();
    Some(match store.execute(&KvCommand::Get { key: key.to_owned() }) {
        KvResponse::GetResult { value } => value,
        _ => String::new(),
    })
}

/// When a view is acknowledged, its backup has had the values of its primary. It may be ahead by commands that are still open.
pub(crate) fn backup_has_state<V: Node + InspectViewServer, S: Node + InspectServer>(
    path: &Execution<'_>,
    number: usize,
) -> Option<Breach> {
    let node = path.event(number).node();
    let (before, after): (&V, &V) = (path.after(number - 1).node(node)?, path.after(number).node(node)?);
    let view = (after.is_acknowledged() && !before.is_acknowledged()).then(|| after.view())?;
    let (primary, backup) = (view.primary?, view.backup?);
    let (_, pinged) = path.received(number).filter(|(ping, _)| ping.from == primary)?;
    let in_view = |at: &usize| path.after(*at).node::<S>(primary).is_some_and(|own| own.view() == view);
    let entered = path.events_at(primary, pinged).find(in_view)?;
    let mut keys = Vec::new();
    let mut overwritten = Vec::new();
    for worker in path.after(number).workers() {
        let done = path.after(entered).worker(worker.address()).map_or(0, |then| then.result_count());
        for index in 0..worker.sent_count() {
            match worker.command(index)? {
                KvCommand::Put { key, .. } if index >= done => overwritten.push(key),
                KvCommand::Put { key, .. } | KvCommand::Append { key, .. } => keys.push(key),
                KvCommand::Get { .. } => {}
            }
        }
    }
    keys.sort();
    keys.dedup();
    let key = keys.iter().filter(|key| !overwritten.contains(key)).find(|key| {
        let least =
            (entered..=number).filter_map(|at| value::<S>(path, at, primary, key)).min_by_key(String::len);
        // A backup that is down may have it on its disk.
        let has = |at| {
            value::<S>(path, at, backup, key)
                .is_none_or(|own| own.starts_with(least.as_deref().unwrap_or("")))
        };
        !(entered..=number).any(has)
    })?;
    let lacks = format!("the value of `{key}`");
    let answer =
        path.events_at(primary, pinged).filter(|at| *at > entered && path.changed(*at)).find_map(|at| {
            let (_, answered) = path.received(at).filter(|(message, _)| message.from == backup)?;
            Some((at, answered, path.received(answered).filter(|(message, _)| message.from == primary)?.1))
        });
    Some(match answer {
        Some((_, answered, asked)) if asked >= entered => {
            let reason = format!(
                "{backup} answered {primary} as the backup of view {}, but does not have {lacks}",
                view.number
            );
            Breach::at(answered, reason).or_sender(asked)
        }
        Some((at, ..)) => Breach::at(
            at,
            format!(
                "{primary} counted an answer from before view {}, whose backup {backup} lacks {lacks}",
                view.number
            ),
        ),
        None => Breach::at(
            pinged,
            format!("{primary} acknowledged view {} before its backup {backup} had {lacks}", view.number),
        ),
    })
}

/// A value that a backup got in a view only grows, unless a client puts another, or a crash sets its primary back.
pub(crate) fn backup_keeps_values<S: Node + InspectServer>(
    path: &Execution<'_>,
    number: usize,
) -> Option<Breach> {
    let server = path.received(number)?.0.to;
    let view =
        Some(path.after(number).node::<S>(server)?.view()).filter(|view| view.backup == Some(server))?;
    let stored = |at: usize| framework::testing::encode(path.after(at).node::<S>(server)?.store()).ok();
    if stored(number - 1) == stored(number) {
        return None;
    }
    let in_view = |at: &usize| path.after(*at).node::<S>(server).is_some_and(|own| own.view() == view);
    let entered = path.events_at(server, number).rev().take_while(in_view).last()?;
    if (1..number)
        .any(|at| matches!(path.event(at), Event::Crash { node, .. } if Some(*node) == view.primary))
    {
        return None;
    }
    let workers = path.after(number).workers();
    let commands: Vec<KvCommand> =
        workers.flat_map(|it| (0..it.sent_count()).filter_map(move |at| it.command(at))).collect();
    commands.iter().find_map(|command| {
        let (KvCommand::Put { key, .. } | KvCommand::Append { key, .. }) = command else { return None };
        let [first, old, new] = [entered - 1, number - 1, number].map(|at| value::<S>(path, at, server, key));
        let (first, old, new) = (first?, old?, new?);
        let is_put = |other: &KvCommand| matches!(other, KvCommand::Put { key: of, value } if of == key && new.starts_with(value));
        (old != first && !new.starts_with(&old) && !commands.iter().any(is_put)).then(|| {
            Breach::at(number, format!("{server}, the backup of view {}, went back from `{old}` to `{new}` for `{key}`", view.number))
        })
    })
}

/// If a server of the current view lacks a finished append that it has had, blames the step that lost it or did not save it.
pub(crate) fn state_stays<V: Node + InspectViewServer, S: Node + InspectServer>(
    path: &Execution<'_>,
    number: usize,
) -> Option<Breach> {
    let view = path.after(number);
    if finished_appends_are_kept::<V, S>().check(view).is_ok() {
        return None;
    }
    let (_, view_server) = view.nodes::<V>().next()?;
    let current = view_server.view();
    let servers = current.primary.into_iter().chain(current.backup.filter(|_| view_server.is_acknowledged()));
    let results = longest_results(view);
    servers.flat_map(|server| results.iter().map(move |result| (server, result))).find_map(
        |(server, (key, (result, _)))| {
            let has = |at: usize| value::<S>(path, at, server, key).map(|value| value.starts_with(result));
            let had = path.events_at(server, number).rfind(|at| has(*at) == Some(true))?;
            let lost = path.events_at(server, number).find(|at| *at > had && has(*at).is_some())?;
            let what = format!("`{result}` for `{key}`");
            if !matches!(path.event(lost), Event::Restart { .. }) {
                // A server may drop its store when it enters a view.
                let view = |at: usize| path.after(at).node::<S>(server).map(S::view);
                let breach = Breach::at(
                    lost,
                    format!("{server} had {what}, the result of an append, and lost it in this step"),
                );
                return (view(had) == view(lost)).then_some(breach);
            }
            let got = path.events_at(server, had).rev().take_while(|at| has(*at) == Some(true)).last()?;
            Some(if path.after(got - 1).durable(server) == path.after(lost - 1).durable(server) {
                Breach::at(
                    got,
                    format!("{server} got {what} in this step, and lost it in the crash before event {lost}"),
                )
            } else {
                Breach::at(
                    lost,
                    format!("{server} restarted without {what}, which it had had since event {got}"),
                )
            })
        },
    )
}
