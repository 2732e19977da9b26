//! Tries old messages systematically. A walk would rarely draw the one stale message that a node mishandles, at the one moment
//! when that matters.

use framework::order;

use super::cursor::{Cursor, Impact};
use super::tuning::TUNING;
use crate::strategy::walk::table::Move;
use crate::strategy::walk::walker::Stop;

/// Lets a node absorb every old message that changes it without changing its shape, such as a stale acknowledgment that it counts.
/// Then completes each of its latest requests in turn, which may make up a false quorum.
pub(super) fn run(cursor: &mut Cursor<'_, '_>, node: usize) -> Result<(), Stop> {
    if !cursor.is_up(node) {
        return Ok(());
    }
    let before = cursor.walker.random.percent(TUNING.undo_sweep).then(|| cursor.save());
    let mut old = draw(cursor, |_, message| message.node() == node);
    // Requests create the state that a stale reply may then complete.
    order::sort_by_key(&mut old, |message| !cursor.is_client(message.from()));
    let mut absorbed = false;
    for message in old {
        match cursor.preview(message)? {
            Impact::Hidden => {
                absorbed = true;
                exchange(cursor, message, node)?;
            }
            // A leader that steps down would ignore the rest.
            Impact::Reshapes if cursor.walker.random.percent(TUNING.sweep_aside) => {
                aside(cursor, message, node)?
            }
            _ => {}
        }
    }
    if absorbed {
        let latest = cursor.in_flight.iter().rev().copied().filter(|message| message.from() == node);
        let mut requests: Vec<Move> = latest.take(2 * cursor.servers.len()).collect();
        cursor.walker.random.shuffle(&mut requests);
        requests.iter().take(TUNING.sweep_requests).try_for_each(|request| aside(cursor, *request, node))?;
    }
    before.inspect(|saved| cursor.restore(saved));
    Ok(())
}

/// Draws some of the matching messages that the settings let through.
fn draw(cursor: &mut Cursor<'_, '_>, matches: impl Fn(&Cursor<'_, '_>, Move) -> bool) -> Vec<Move> {
    let world = &cursor.walker.world;
    let arrives = |message: &Move| world.rules.lets_through(message.from(), message.node());
    let all = world.messages().iter().copied().filter(arrives);
    let mut messages: Vec<Move> = all.filter(|message| matches(cursor, *message)).collect();
    cursor.walker.random.shuffle(&mut messages);
    messages.truncate(TUNING.sweep_messages);
    messages
}

/// Delivers each message that is no longer in flight and would still reshape its server, and undoes it. Correct servers ignore most
/// of these, so the few that matter are suspects, such as a deposed leader's proposal that overwrites a newer one.
pub(super) fn stale_messages(cursor: &mut Cursor<'_, '_>) -> Result<(), Stop> {
    let stale = draw(cursor, |cursor, message| {
        let node = message.node();
        cursor.is_up(node)
            && !cursor.is_client(node)
            && !cursor.is_bystander(node)
            && !cursor.in_flight.contains(&message)
    });
    for message in stale {
        if cursor.would_reshape(message)? {
            aside(cursor, message, message.node())?;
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
        let request = cursor.in_flight.iter().rfind(|message| message.link() == (client, server));
        let Some(&request) = request else { continue };
        if cursor.preview(request)? == Impact::None {
            continue;
        }
        let before = cursor.save();
        let questions = cursor.deliver(request)?;
        if cursor.walker.random.percent(TUNING.opinion_sweep) {
            run(cursor, server)?;
        }
        for question in questions {
            for reply in cursor.deliver(question)?.into_iter().filter(|reply| reply.node() == server) {
                match cursor.preview(reply)? {
                    Impact::Reshapes => aside(cursor, reply, server)?,
                    _ => exchange(cursor, reply, server)?,
                }
            }
        }
        cursor.restore(&before);
    }
    Ok(())
}

/// Checks and archives an exchange, and undoes it.
pub(super) fn aside(cursor: &mut Cursor<'_, '_>, message: Move, node: usize) -> Result<(), Stop> {
    let before = cursor.save();
    exchange(cursor, message, node)?;
    cursor.restore(&before);
    Ok(())
}

/// Delivers a message, the replies to `node`, and the responses to clients.
fn exchange(cursor: &mut Cursor<'_, '_>, message: Move, node: usize) -> Result<(), Stop> {
    let sent = cursor.deliver(message)?;
    for reply in sent.iter().filter(|reply| reply.node() == node) {
        let responses = cursor.deliver(*reply)?;
        cursor.respond(&responses)?;
    }
    cursor.respond(&sent)
}
