//! One phase of a walk: a drawn partition and schedule, kept long enough for the protocol to make progress under it.
//!
//! Uniform walks fire timers so often that leaders rarely get anything done. Here messages in flight come first, and a timer
//! mostly fires when the network is idle.

use framework::order;
use framework::testing::PendingTimer;

use super::cursor::Cursor;
use super::tuning::TUNING;
use super::{sweep, time};
use crate::strategy::walk::table::{Move, Sort};
use crate::strategy::walk::walker::{Stop, Walker};

/// The parameters of a phase. Chances are in percent.
struct Phase {
    /// For each node, whether it exchanges messages.
    connected: Vec<bool>,
    /// The nodes whose timers fire.
    ticking: Vec<usize>,
    /// The chance of a timer although messages are in flight.
    early_timer: usize,
    /// The chance of any message that was ever sent.
    old_message: usize,
    in_order: bool,
    /// Whether responses reach their clients at once.
    responsive: bool,
    crashing: bool,
    /// The chance that a server which does not tick crashes and restarts right after a reply. It may have saved less than it promised.
    bounce: usize,
    /// Whether events that would reshape a bystander are skipped. It still votes, if the abstraction hides votes.
    confined: bool,
}

/// Draws a phase and runs it. Returns whether it has made progress to its end.
pub(super) fn run(cursor: &mut Cursor<'_, '_>, confined: bool) -> Result<bool, Stop> {
    let focus = focus(cursor, confined);
    let phase = Phase::draw(cursor, focus, confined);
    let rules = &cursor.walker.plan.rules;
    if phase.crashing && cursor.walker.random.percent(TUNING.opening_crash) {
        let nodes = phase.connected.len();
        let last = cursor.last().map_or(focus, Move::node);
        let victims = [last, cursor.walker.random.below(nodes)];
        let victim = cursor.walker.random.pick(&victims);
        if cursor.is_up(victim) && cursor.walker.world.may_crash(victim) {
            let crash = cursor.walker.world.table.crash(victim, rules);
            phase.take(cursor, crash)?;
        }
    }
    for node in (0..phase.connected.len()).filter(|node| phase.connected[*node]) {
        if !cursor.is_up(node) && cursor.walker.world.may_restart() {
            let restart = cursor.walker.world.table.restart(node, rules);
            phase.take(cursor, restart)?;
        }
    }
    if cursor.walker.random.percent(TUNING.opening_loss) {
        cursor.lose_messages();
    }
    // Sweeps go back all the time.
    let backtracks = !cursor.is_replayed;
    if backtracks && cursor.walker.random.percent(TUNING.opening_sweep) {
        sweep::run(cursor, focus)?;
    }
    // Ending at a change of shape puts the next fault right after an election or a commit.
    let exponents = if confined { TUNING.confined_changes_log } else { TUNING.changes_log };
    let changes = 1 << cursor.walker.random.below(exponents);
    for _ in 0..changes {
        let has_advanced = phase.advance(cursor)?;
        if let Some(response) =
            cursor.last().filter(|last| last.is_message() && cursor.is_client(last.node()))
            && has_advanced
        {
            sweep::second_opinions(cursor, response.node(), response.from())?;
        }
        let suspect = match cursor.last() {
            _ if !has_advanced => Some(focus),
            // A client's next command tests the servers that missed its last one. The one that answered may still wait for others.
            Some(last) if cursor.is_client(last.node()) => {
                let absent = cursor.servers.iter().copied().filter(|server| !phase.connected[*server]);
                cursor.walker.random.choose(absent.chain(last.is_message().then_some(last.from())))
            }
            last => last.map(Move::node).filter(|node| *node == focus && changes <= 4),
        };
        if let Some(node) =
            suspect.filter(|_| backtracks && cursor.walker.random.percent(TUNING.suspect_sweep))
        {
            sweep::run(cursor, node)?;
        }
        if !has_advanced {
            return Ok(false);
        }
        if backtracks && cursor.walker.random.percent(TUNING.stale_sweep) {
            sweep::stale_messages(cursor)?;
        }
    }
    Ok(true)
}

/// Draws the node that drives a phase: a server, often one that has just been active, or the one that has missed most.
fn focus(cursor: &mut Cursor<'_, '_>, confined: bool) -> usize {
    let servers: Vec<usize> =
        cursor.servers.iter().copied().filter(|node| !(confined && cursor.is_bystander(*node))).collect();
    let walker = &mut *cursor.walker;
    if walker.random.percent(TUNING.recent_focus)
        && let Some(last) = walker.world.path.last()
    {
        let node = walker.random.pick(&[last.node(), last.from()]);
        if servers.contains(&node) {
            return node;
        }
    }
    if walker.random.percent(TUNING.stale_focus) {
        let last_step = |node: &&usize| walker.world.path.iter().rposition(|step| step.node() == **node);
        if let Some(stale) = servers.iter().filter(|node| last_step(node).is_some()).min_by_key(last_step) {
            return *stale;
        }
    }
    if servers.is_empty() { walker.random.below(walker.world.len()) } else { walker.random.pick(&servers) }
}

/// Draws the connected nodes: `focus`, further servers of each group up to one of the numbers from `counts`, and some clients.
pub(super) fn partition(
    cursor: &mut Cursor<'_, '_>,
    focus: Option<usize>,
    counts: impl Fn(usize) -> Vec<usize>,
) -> Vec<bool> {
    let mut connected = vec![true; cursor.walker.world.len()];
    for mut servers in cursor.groups.iter().cloned() {
        cursor.walker.random.shuffle(&mut servers);
        order::sort_by_key(&mut servers, |server| Some(*server) != focus);
        let count = cursor.walker.random.pick(&counts(servers.len()));
        servers.into_iter().skip(count).for_each(|server| connected[server] = false);
    }
    for (node, connected) in connected.iter_mut().enumerate() {
        if cursor.is_client(node) {
            *connected = cursor.walker.random.percent(TUNING.connected_client);
        }
    }
    connected
}

impl Phase {
    fn draw(cursor: &mut Cursor<'_, '_>, focus: usize, confined: bool) -> Self {
        // Bare majorities overlap least, and so diverge most.
        let connected = partition(cursor, Some(focus), |all| {
            let majority = all / 2 + 1;
            let larger = if confined { [majority; 3] } else { [all.saturating_sub(1), all, all] };
            [&[2, majority, majority, majority, majority][..], &larger].concat()
        });
        let all_tick = cursor.walker.random.percent(TUNING.all_tick);
        let ticks =
            |node: &usize| *node == focus || connected[*node] && (all_tick || cursor.is_client(*node));
        let ticking = (0..connected.len()).filter(ticks).collect();
        let random = &mut cursor.walker.random;
        Self {
            connected,
            ticking,
            confined,
            early_timer: random.pick(&TUNING.early_timer),
            old_message: random.pick(&TUNING.old_message),
            responsive: random.percent(TUNING.responsive),
            in_order: random.percent(TUNING.in_order),
            crashing: random.percent(TUNING.crashing),
            bounce: random.pick(&TUNING.bounce),
        }
    }

    fn take(&self, cursor: &mut Cursor<'_, '_>, step: Move) -> Result<(), Stop> {
        cursor.within_limits()?;
        let node = step.node();
        if self.confined && cursor.is_bystander(node) && cursor.would_reshape(step)? {
            return Ok(());
        }
        let effects = cursor.perform(step, self.crashing)?;
        let Walker { world, random, .. } = &mut *cursor.walker;
        if effects.changed
            && !effects.sent.is_empty()
            && !self.ticking.contains(&node)
            && world.may_crash(node)
            && world.may_restart()
            && random.percent(self.bounce)
            && world.is_up(node)
        {
            for fault in [world.table.crash(node, world.rules), world.table.restart(node, world.rules)] {
                cursor.within_limits()?;
                cursor.perform(fault, false)?;
            }
        }
        if self.responsive && cursor.is_up(node) { cursor.respond(&effects.sent) } else { Ok(()) }
    }

    /// Takes steps until a shape changes. Returns `false` if none does within a few timeouts.
    fn advance(&self, cursor: &mut Cursor<'_, '_>) -> Result<bool, Stop> {
        let reshaped = cursor.reshaped;
        let mut timeouts = TUNING.fruitless_timeouts * self.ticking.len();
        for _ in 0..TUNING.fruitless_steps * self.connected.len() {
            time::hasten(cursor, &self.connected).map_or(Ok(()), |step| self.take(cursor, step))?;
            while let Some(step) = time::complete(cursor, &self.connected) {
                self.take(cursor, step)?;
            }
            let Some(step) = (cursor.reshaped == reshaped).then(|| self.next(cursor)).flatten() else {
                break;
            };
            let Some(left) = timeouts.checked_sub((step.sort == Sort::Timer).into()) else { break };
            timeouts = left;
            self.take(cursor, step)?;
            if cursor.reshaped > reshaped {
                return Ok(true);
            }
        }
        Ok(cursor.reshaped > reshaped)
    }

    /// Draws the next event, if any is enabled.
    fn next(&self, cursor: &mut Cursor<'_, '_>) -> Option<Move> {
        let (Walker { world, random, .. }, in_flight) = (&mut *cursor.walker, &mut cursor.in_flight);
        let rules = world.rules;
        if let Some(node) = (0..world.len()).find(|node| world.local(*node).is_choosing())
            && let Some(option) = random.choose(world.local(node).timers.offers().iter()).cloned()
        {
            return Some(world.table.timer(node, option, rules));
        }
        if random.percent(self.old_message)
            && let Some(&message) = world.messages().get(random.below(world.messages().len()))
            && rules.lets_through(message.from(), message.node())
            && self.connected[message.node()]
            && world.is_up(message.node())
        {
            return Some(message);
        }
        let passes = |message: Move| self.connected[message.from()] && self.connected[message.node()];
        let mut ready =
            (0..in_flight.len()).filter(|at| passes(in_flight[*at]) && world.is_up(in_flight[*at].node()));
        let mut message = if self.in_order { ready.next() } else { random.choose(ready) };
        if let Some(at) = message.filter(|_| rules.links.keep_order()) {
            // Overtaking would drop messages.
            message = in_flight.iter().position(|other| other.link() == in_flight[at].link());
        }
        if message.is_none() || random.percent(self.early_timer) {
            let timers =
                self.ticking.iter().flat_map(|node| world.fireable(*node).map(|timer| (*node, timer)));
            let timers: Vec<(usize, &PendingTimer)> = timers
                .filter(|(node, timer)| {
                    !timer.length.is_lease() && (!timer.is_action() || world.allows_timer(*node, timer))
                })
                .collect();
            if let Some(&(node, timer)) = random.choose(timers.iter()) {
                let timer = timer.clone();
                return Some(world.table.timer(node, timer, rules));
            }
        }
        Some(in_flight.remove(message?))
    }
}
