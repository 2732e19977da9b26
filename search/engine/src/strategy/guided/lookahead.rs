//! Looks ahead from a state that the guidance calls dangerous, because one node, the suspect, has just changed its role or holds a lease.
//!
//! Two things go wrong there. The suspect may take a message from before its change for a current one, so every old message is tried
//! on it. Or it may act for its group while the group moves on. That takes a dozen events in a row, none of which reaches the suspect
//! or ends its lease, and a walk rarely draws them. So a lookahead cuts the suspect off from its group and forces the others on, by
//! timeouts and by old messages. Its steps are real and checked like any others, so it cannot raise a false alarm.

use framework::testing::Healing;

use super::cursor::{Cursor, Impact};
use super::tuning::TUNING;
use super::{healing, sweep, time};
use crate::strategy::walk::table::Move;
use crate::strategy::walk::walker::Stop;

/// The network while a suspect is cut off from its group. It still talks to clients and to other groups.
struct Cut {
    suspect: usize,
    peers: Vec<usize>,
    /// Whether one peer at a time misses its messages.
    is_thin: bool,
    /// A client that hears nothing until the end. Its next command then meets a suspect that is out of date.
    slow_client: Option<usize>,
}

/// Looks ahead from the current state.
pub(super) fn run(
    cursor: &mut Cursor<'_, '_>,
    suspect: usize,
    property: Option<&Healing>,
) -> Result<(), Stop> {
    for message in old_messages(cursor, |message| message.node() == suspect) {
        if cursor.preview(message)? != Impact::None {
            sweep::aside(cursor, message, suspect)?;
        }
    }
    sweep::run(cursor, suspect)?;
    if !cursor.is_dangerous(suspect) && !cursor.walker.random.percent(TUNING.cut) {
        return Ok(());
    }
    let group = cursor.groups.iter().filter(|group| group.contains(&suspect)).flatten();
    let peers: Vec<usize> = group.copied().filter(|peer| *peer != suspect).collect();
    let may_thin = peers.len() >= 4 && cursor.walker.plan.rules.links.may_lose();
    let is_thin = may_thin && cursor.walker.random.percent(TUNING.thin_cut);
    let node = cursor.walker.random.below(cursor.walker.world.len());
    let cut = Cut { suspect, peers, is_thin, slow_client: cursor.is_client(node).then_some(node) };
    cut.drive_others(cursor)?;
    Cut { slow_client: None, is_thin: false, ..cut }.settle(cursor)?;
    match property.filter(|_| cursor.groups.len() > 1 || cursor.walker.random.percent(TUNING.cut_healing)) {
        Some(property) => healing::check_without(cursor, property, suspect),
        None => Ok(()),
    }
}

/// Returns the matching messages that the network still holds, in a random order.
fn old_messages(cursor: &mut Cursor<'_, '_>, matches: impl Fn(Move) -> bool) -> Vec<Move> {
    let all = cursor.walker.world.messages().iter().copied();
    let mut messages: Vec<Move> = all.filter(|message| matches(*message)).collect();
    cursor.walker.random.shuffle(&mut messages);
    messages
}

impl Cut {
    fn passes(&self, message: Move) -> bool {
        let (from, to) = message.link();
        let is_cut = |one, other| one == self.suspect && self.peers.contains(&other);
        !is_cut(from, to) && !is_cut(to, from) && self.slow_client != Some(to)
    }

    fn drive_others(&self, cursor: &mut Cursor<'_, '_>) -> Result<(), Stop> {
        if cursor.walker.random.percent(TUNING.cut_loss) {
            cursor.lose_messages();
        }
        let repeat_percent = cursor.walker.random.pick(&TUNING.cut_repeat);
        let clients = (0..cursor.walker.world.len()).filter(|node| cursor.is_client(*node));
        let servers = cursor.groups.concat();
        let drivers: Vec<usize> =
            servers.iter().copied().chain(clients).filter(|node| *node != self.suspect).collect();
        let mut driver = None;
        for _ in 0..TUNING.cut_timeouts * servers.len() / cursor.groups.len() {
            let random = &mut cursor.walker.random;
            if driver.is_none() || random.percent(TUNING.cut_switch) {
                driver = random.choose(drivers.iter().copied());
            }
            let Some(node) = driver else { break };
            if !time_out(cursor, node)? {
                driver = None;
            } else if cursor.walker.random.percent(repeat_percent) {
                self.repeat_old_messages(cursor)?;
            }
            let reshaped = cursor.reshaped;
            self.settle(cursor)?;
            if cursor.reshaped > reshaped {
                self.leak(cursor)?;
            }
        }
        Ok(())
    }

    /// Delivers again what the peers have sent each other. An old request may get a new answer.
    fn repeat_old_messages(&self, cursor: &mut Cursor<'_, '_>) -> Result<(), Stop> {
        let is_between_peers =
            |message: Move| self.peers.contains(&message.from()) && self.peers.contains(&message.node());
        for message in old_messages(cursor, is_between_peers).into_iter().take(TUNING.cut_messages) {
            if !cursor.in_flight.contains(&message) {
                cursor.deliver(message)?;
            }
        }
        Ok(())
    }

    /// Delivers the messages in flight, and decides open choices.
    fn settle(&self, cursor: &mut Cursor<'_, '_>) -> Result<(), Stop> {
        let mut absent = self.draw_absent(cursor, cursor.last().map(Move::node));
        for _ in 0..TUNING.cut_messages * cursor.walker.world.len() {
            let world = &cursor.walker.world;
            if let Some(node) = (0..world.len()).find(|node| world.local(*node).is_choosing()) {
                time_out(cursor, node)?;
                continue;
            }
            let mut ready =
                cursor.in_flight.iter().filter(|message| self.passes(**message) && world.allows(**message));
            let next = if self.is_thin { ready.next() } else { cursor.walker.random.choose(ready) };
            let Some(&message) = next else { break };
            if absent == Some(message.node()) {
                cursor.in_flight.retain(|other| *other != message);
            } else if cursor.deliver(message)?.len() > 1 {
                absent = self.draw_absent(cursor, Some(message.node()));
            }
        }
        Ok(())
    }

    /// Draws the peer that misses the broadcast of a sender.
    fn draw_absent(&self, cursor: &mut Cursor<'_, '_>, sender: Option<usize>) -> Option<usize> {
        cursor
            .walker
            .random
            .choose(self.peers.iter().copied().filter(|peer| self.is_thin && Some(*peer) != sender))
    }

    /// Tries what the suspect has sent on peers that have moved on, and undoes it.
    fn leak(&self, cursor: &mut Cursor<'_, '_>) -> Result<(), Stop> {
        for message in old_messages(cursor, |message| message.from() == self.suspect && !self.passes(message))
        {
            if cursor.would_reshape(message)? {
                sweep::aside(cursor, message, message.node())?;
            }
        }
        Ok(())
    }
}

/// Fires a timer of a node, or an option of its open choice. Returns whether there was one.
fn time_out(cursor: &mut Cursor<'_, '_>, node: usize) -> Result<bool, Stop> {
    cursor.within_limits()?;
    let timers = time::within_leases(cursor, node);
    let Some(timer) = cursor.walker.random.choose(timers.into_iter()) else { return Ok(false) };
    Ok(cursor.perform(timer, false)?.happened)
}
