//! Tries old messages systematically. A walk would rarely draw the one stale message that a node mishandles, at the one moment
//! when that matters.

use std::rc::Rc;

use super::cursor::{Cursor, Impact, Stop};
use crate::strategy::walk::tables::{Cause, Sent};

/// The share of sweeps that are undone, since a sweep ignores the partition of its phase.
const UNDO_PERCENT: usize = 70;

/// The number of old messages that a sweep tries.
const MESSAGES_MAX: usize = 40;

/// The number of requests that a sweep completes.
const REQUESTS_MAX: usize = 3;

/// Lets a node absorb every old message that changes it without changing its shape, such as a stale acknowledgment that it counts.
/// Then completes each of its latest requests in turn, which may make up a false quorum.
pub(super) fn run(cursor: &mut Cursor<'_, '_>, node: usize) -> Result<(), Stop> {
    if !cursor.is_up(node) {
        return Ok(());
    }
    let before = cursor.walker.random.percent(UNDO_PERCENT).then(|| cursor.save());
    let walker = &mut *cursor.walker;
    let arrives = |sent: &&Rc<Sent>| sent.receiver == node && walker.plan.rules.lets_through(sent.from, node);
    let mut old: Vec<Rc<Sent>> = walker.world.messages.iter().filter(arrives).cloned().collect();
    walker.random.shuffle(&mut old);
    old.truncate(MESSAGES_MAX);
    // Requests create the state that a stale reply may then complete.
    old.sort_by_key(|sent| !cursor.is_client(sent.from));
    let mut absorbed = false;
    for sent in &old {
        match cursor.preview(node, &Cause::Message(Rc::clone(sent)))? {
            Impact::Hidden => {
                absorbed = true;
                exchange(cursor, sent, node)?;
            }
            // A leader that steps down would ignore the rest.
            Impact::Reshapes if cursor.walker.random.percent(50) => aside(cursor, sent, node)?,
            Impact::Reshapes | Impact::None => {}
        }
    }
    if absorbed {
        let mut requests: Vec<Rc<Sent>> = cursor
            .in_flight
            .iter()
            .rev()
            .filter(|sent| sent.from == node)
            .take(2 * cursor.servers.len())
            .cloned()
            .collect();
        cursor.walker.random.shuffle(&mut requests);
        requests.iter().take(REQUESTS_MAX).try_for_each(|request| aside(cursor, request, node))?;
    }
    before.inspect(|saved| cursor.restore(saved));
    Ok(())
}

/// Delivers each message that is no longer in flight and would still reshape its server, and undoes it. Correct servers ignore most
/// of these, so the few that matter are suspects, such as a deposed leader's proposal that overwrites a newer one.
pub(super) fn stale_messages(cursor: &mut Cursor<'_, '_>) -> Result<(), Stop> {
    let is_stale = |sent: &&Rc<Sent>| {
        cursor.walker.plan.rules.lets_through(sent.from, sent.receiver)
            && cursor.is_up(sent.receiver)
            && !cursor.is_client(sent.receiver)
            && !cursor.is_bystander(sent.receiver)
            && !cursor.in_flight.iter().any(|other| Rc::ptr_eq(other, sent))
    };
    let mut stale: Vec<Rc<Sent>> = cursor.walker.world.messages.iter().filter(is_stale).cloned().collect();
    cursor.walker.random.shuffle(&mut stale);
    for sent in stale.iter().take(MESSAGES_MAX) {
        if cursor.preview(sent.receiver, &Cause::Message(Rc::clone(sent)))? == Impact::Reshapes {
            aside(cursor, sent, sent.receiver)?;
        }
    }
    Ok(())
}

/// Offers a client's new request to each server but the one that answered its last. A server that reacts, such as a deposed
/// leader, hears only the peers that leave it in its shape. All of it is undone.
pub(super) fn second_opinions(
    cursor: &mut Cursor<'_, '_>,
    client: usize,
    answered: usize,
) -> Result<(), Stop> {
    for server in cursor.servers.clone().into_iter().filter(|server| *server != answered) {
        let request = cursor.in_flight.iter().rfind(|sent| sent.link() == (client, server));
        let Some(request) = request.filter(|_| cursor.is_up(server)).cloned() else { continue };
        cursor.within_limits()?;
        if !cursor.walker.counted_effects(server, &Cause::Message(Rc::clone(&request)))?.is_effective() {
            continue;
        }
        let before = cursor.save();
        let effects = cursor.deliver(&request)?.unwrap_or_default();
        if cursor.walker.random.percent(50) {
            run(cursor, server)?;
        }
        for question in effects.sent() {
            let replies = cursor.deliver(question)?.unwrap_or_default();
            for reply in replies.sent().iter().filter(|reply| reply.receiver == server) {
                match cursor.preview(server, &Cause::Message(Rc::clone(reply)))? {
                    Impact::Reshapes => aside(cursor, reply, server)?,
                    Impact::Hidden | Impact::None => exchange(cursor, reply, server)?,
                }
            }
        }
        cursor.restore(&before);
    }
    Ok(())
}

/// Checks and archives an exchange, and undoes it.
fn aside(cursor: &mut Cursor<'_, '_>, sent: &Rc<Sent>, node: usize) -> Result<(), Stop> {
    let before = cursor.save();
    exchange(cursor, sent, node)?;
    cursor.restore(&before);
    Ok(())
}

/// Delivers a message, the replies to `node`, and the responses to clients.
fn exchange(cursor: &mut Cursor<'_, '_>, sent: &Rc<Sent>, node: usize) -> Result<(), Stop> {
    let Some(effects) = cursor.deliver(sent)? else { return Ok(()) };
    for reply in effects.sent().iter().filter(|reply| reply.receiver == node) {
        if let Some(effects) = cursor.deliver(reply)? {
            cursor.respond(&effects)?;
        }
    }
    cursor.respond(&effects)
}
