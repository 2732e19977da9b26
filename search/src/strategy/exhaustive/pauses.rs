//! Decides from the tables of an exhausted search whether one with [lazy](Pace::Lazy) clients could find anything more.
//!
//! A lazy client *pauses* before each command. If it can do nothing in a pause, each lazy execution becomes one of this search by moving
//! every invocation to the start of its pause, and losing the messages that arrive in it. The other nodes take the same steps. So does the
//! monitor, which [sees an invocation](observe) only when one of its messages arrives, provided that no other message looks like those.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use framework::model::{Input, Transition};
use framework::testing::{AnyWorker, Event, Local, Pace, guard};

use crate::model::handler::{Effect, Subject};
use crate::model::observe;
use crate::model::pool::Trial;
use crate::model::state::State;
use crate::strategy::engine::Engine;

/// Returns whether an exhausted search, on links that may lose messages, covers the lazy clients that its system asks for.
pub(super) fn are_covered(engine: &mut Engine<'_>, start: &State) -> bool {
    engine.properties.settle();
    let Engine { settings, space, properties, starts, .. } = &*engine;
    let pace = |node: usize| start.local(node).node.as_worker().map(AnyWorker::pace);
    let clients = Vec::from_iter((0..space.len()).filter(|node| pace(*node).is_some()));
    let is_asked = clients.iter().any(|client| pace(*client) == Some(Pace::AdaptiveThenLazy));
    if !is_asked || !settings.goals.is_empty() || start.depth() > 0 {
        return false;
    }

    let sees_pauses = space.sees_all
        || space.is_timed()
        || !settings.step_invariants.is_empty()
        || settings.stuck.is_some()
        || settings.max_depth.is_some();
    let lacks_steps = space.symmetry.is_some() || !settings.supervision.fatal.is_empty();
    if sees_pauses
        || lacks_steps
        || clients.iter().any(|client| space.may_crash(*client) || !start.local(*client).up)
        || properties.read_any_of(&clients, space, &starts[0])
    {
        return false;
    }

    clients.into_iter().all(|client| guard::catch(|| check_client(engine, start, client)) == Ok(Some(())))
}

/// The lazy form of the steps of one client.
#[derive(Default)]
struct Paused {
    /// The local states that only a lazy client has, by their bytes.
    pauses: BTreeMap<Arc<[u8]>, Arc<Local>>,
    /// For each [shape](observe::shape) of a message, the fewest commands that the client had begun when it sent one.
    first_sent: BTreeMap<u64, usize>,
}

impl Paused {
    /// Adds a step, after which the search's own client has begun `hasty` commands. Fails if it sends something on its way into a pause.
    fn add(&mut self, after: &Subject, sent: &[framework::model::Sent], hasty: usize) -> Option<()> {
        let begun = commands(&after.local);
        for (_, message) in sent {
            let first = self.first_sent.entry(observe::shape(&message.value())).or_insert(begun);
            *first = begun.min(*first);
        }

        if begun < hasty {
            require(sent.is_empty())?;
            self.pauses.insert(Arc::clone(&after.bytes), Arc::clone(&after.local));
        }
        Some(())
    }
}

/// Fails unless a client can do nothing in a pause but begin its next command, with messages that it has never sent before.
fn check_client(engine: &mut Engine<'_>, start: &State, client: usize) -> Option<()> {
    let mut paused = repeat_lazily(engine, start, client)?;
    let address = engine.space.addresses[client];

    let messages = (0..engine.space.len()).flat_map(|from| engine.space.messages.between(from, client));
    let deliveries = Vec::from_iter(messages.cloned().map(Event::Deliver));
    let mut invocations = Vec::new();
    for (bytes, local) in std::mem::take(&mut paused.pauses) {
        let [timer] = local.timers.as_slice() else { return None };
        let mut events = deliveries.clone();
        events.push(Event::Fire { node: address, timer: timer.clone() });

        let trial = Trial { subject: Subject { address, local, bytes }, events };
        let mut effects = engine.pool.try_all(vec![trial], engine.settings.handler_time).ok()?.pop()?;
        let Effect::Change { local: Some((local, bytes)), sent, .. } = effects.pop()? else { return None };
        require(effects.iter().all(|effect| matches!(effect, Effect::None)))?;

        let begun = commands(&local);
        paused.add(&Subject { address, local, bytes }, &sent, begun)?;
        invocations.extend(sent.iter().map(|(_, message)| (observe::shape(&message.value()), begun)));
    }

    require(invocations.iter().all(|(shape, begun)| paused.first_sent[shape] == *begun))
}

/// Runs the `init` and all known steps of a client again, at the lazy pace.
fn repeat_lazily(engine: &mut Engine<'_>, start: &State, client: usize) -> Option<Paused> {
    let Engine { space, pool, settings, .. } = engine;
    let address = space.addresses[client];
    let tables = &space.nodes[client];
    let mut paused = Paused::default();

    let mut first = lazy(start.local(client).unstarted())?;
    let sent = first.apply(address, Transition::Handle(Input::Init)).ok()?.sent;
    let first = Subject { address, bytes: first.encode().ok()?.into(), local: Arc::new(first) };
    paused.add(&first, &sent, commands(start.local(client)))?;

    let mut steps = vec![BTreeSet::new(); tables.locals.len()];
    for component in 0..tables.components.len() as u32 {
        tables.components.for_each_successor(&space.layouts[client], component, |event, next| {
            steps[space.local_of(client, component) as usize]
                .insert((event, commands(space.local(client, next))));
        });
    }

    for (entry, steps) in tables.locals.iter().zip(steps).filter(|(_, steps)| !steps.is_empty()) {
        let local = Arc::new(lazy(Local::clone(&entry.local))?);
        let before = Subject { address, local, bytes: Arc::clone(&entry.bytes) };
        let events = steps.iter().map(|(event, _)| space.event(client, *event)).collect();
        let trial = Trial { subject: before.clone(), events };
        let effects = pool.try_all(vec![trial], settings.handler_time).ok()?.pop()?;

        for (effect, (_, hasty)) in effects.into_iter().zip(steps) {
            match effect {
                Effect::None => {}
                Effect::Change { local, sent, .. } => {
                    let after =
                        local.map_or(before.clone(), |(local, bytes)| Subject { address, local, bytes });
                    paused.add(&after, &sent, hasty)?;
                }
                Effect::Panicked(_) | Effect::Unsound(_) => return None,
            }
        }
    }
    Some(paused)
}

/// Returns a client at the lazy pace. An eager one has further steps then, and a worker of the user's own may not change its pace.
fn lazy(mut local: Local) -> Option<Local> {
    require(local.node.as_worker()?.pace() != Pace::Eager)?;
    local.node.set_pace(Pace::Lazy);
    (local.node.as_worker()?.pace() == Pace::Lazy).then_some(local)
}

fn commands(local: &Local) -> usize {
    local.node.as_worker().map_or(0, AnyWorker::sent_count)
}

fn require(holds: bool) -> Option<()> {
    holds.then_some(())
}
