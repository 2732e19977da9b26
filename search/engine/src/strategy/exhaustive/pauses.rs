//! Decides from the tables of an exhausted search whether one with [lazy](Pace::Lazy) clients could find anything more.
//!
//! A lazy client *pauses* before each command. If it can do nothing in a pause, each lazy execution becomes one of this search by moving
//! every invocation to the start of its pause, and losing the messages that arrive in it. The other nodes take the same steps. So does the
//! monitor, which [sees an invocation](observe) only when one of its messages arrives, provided that no other message looks like those.
//!
//! So in each pause the client must have no timer or action, and ignore every message that could arrive, and the step into it must send
//! nothing. On links that consume messages, those are the ones that the search has delivered just after the next invocation; on other
//! links, or if a choice is open then, all known ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use framework::model::{Sent, Stimulus, Transition};
use framework::testing::{AnyWorker, Event, Local, Pace, guard};

use crate::model::handler::{Effect, Subject};
use crate::model::observe;
use crate::model::pool::Trial;
use crate::model::state::State;
use crate::storage::space::{ComponentId, Space};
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

/// A local state that only a lazy client has.
struct Pause {
    local: Arc<Local>,
    /// The components that the search's own client has in its place, after it has begun the next command.
    hasty: BTreeSet<ComponentId>,
}

/// The lazy form of the steps of one client.
#[derive(Default)]
struct Paused {
    /// By their bytes.
    pauses: BTreeMap<Arc<[u8]>, Pause>,
    /// For each [shape](observe::shape) of a message, the fewest commands that the client had begun when it sent one.
    first_sent: BTreeMap<u64, usize>,
}

impl Paused {
    fn note_sends(&mut self, after: &Local, sent: &[Sent]) {
        let begun = commands(after);
        for (_, message) in sent {
            let first = self.first_sent.entry(observe::shape(&message.value())).or_insert(begun);
            *first = begun.min(*first);
        }
    }

    /// Adds a step, after which the search's own client has `component` and the local state `hasty`. Fails if it sends something on its
    /// way into a pause.
    fn add(&mut self, after: &Subject, sent: &[Sent], component: ComponentId, hasty: &Local) -> Option<()> {
        self.note_sends(&after.local, sent);

        if commands(&after.local) < commands(hasty) {
            require(sent.is_empty())?;
            let new = || Pause { local: Arc::clone(&after.local), hasty: BTreeSet::new() };
            self.pauses.entry(Arc::clone(&after.bytes)).or_insert_with(new).hasty.insert(component);
        }
        Some(())
    }
}

/// Returns deliveries that include all that can happen in a pause.
///
/// A message that arrives there can also arrive just after the next invocation. On links that consume messages, the tables have a step for
/// each such delivery, unless a choice is open. Leaving out the others spares the client the duplicates that those links rule out.
fn deliveries(space: &Space, client: usize, pause: &Pause) -> Vec<Event> {
    if !space.links.consume() || pause.hasty.iter().any(|hasty| space.local(client, *hasty).is_choosing()) {
        let messages = (0..space.len()).flat_map(|from| space.messages.between(from, client));
        return messages.cloned().map(Event::Deliver).collect();
    }

    let mut events = BTreeSet::new();
    for &hasty in &pause.hasty {
        space.nodes[client].components.for_each_successor(&space.layouts[client], hasty, |event, _| {
            events.insert(event);
        });
    }
    let events = events.into_iter().map(|event| space.event(client, event));
    events.filter(|event| matches!(event, Event::Deliver(_))).collect()
}

/// Fails unless a client can do nothing in a pause but begin its next command, with messages that it has never sent before.
fn check_client(engine: &mut Engine<'_>, start: &State, client: usize) -> Option<()> {
    let mut paused = repeat_lazily(engine, start, client)?;
    let address = engine.space.addresses[client];

    let mut invocations = Vec::new();
    for (bytes, pause) in std::mem::take(&mut paused.pauses) {
        let [timer] = pause.local.timers.as_slice() else { return None };
        let mut events = deliveries(&engine.space, client, &pause);
        events.push(Event::Fire { node: address, timer: timer.clone() });

        let trial = Trial {
            subject: Subject { address, local: pause.local, bytes, crash_points: engine.space.crash_points },
            events,
        };
        let mut effects = engine.pool.try_all(vec![trial], engine.settings.handler_time).ok()?.pop()?;
        let Effect::Change { local: Some((local, _)), sent, .. } = effects.pop()? else { return None };
        require(effects.iter().all(|effect| matches!(effect, Effect::None)))?;

        let begun = commands(&local);
        paused.note_sends(&local, &sent);
        invocations.extend(sent.iter().map(|(_, message)| (observe::shape(&message.value()), begun)));
    }

    require(invocations.iter().all(|(shape, begun)| paused.first_sent[shape] == *begun))
}

/// Runs the `init` and all known steps of a client again, at the lazy pace.
fn repeat_lazily(engine: &mut Engine<'_>, start: &State, client: usize) -> Option<Paused> {
    let Engine { space, pool, settings, starts, .. } = engine;
    let address = space.addresses[client];
    let tables = &space.nodes[client];
    let crash_points = space.crash_points;
    let mut paused = Paused::default();

    let mut first = lazy(start.local(client).unstarted())?;
    let sent = first.apply(address, Transition::Handle(Stimulus::Init)).ok()?.sent;
    let first = Subject { address, bytes: first.encode().ok()?.into(), local: Arc::new(first), crash_points };
    paused.add(&first, &sent, starts[0][client], start.local(client))?;

    // The successors of one step differ only in their sent messages, so any of them serves.
    let mut steps = vec![BTreeMap::new(); tables.locals.len()];
    for component in 0..tables.components.len() as u32 {
        tables.components.for_each_successor(&space.layouts[client], component, |event, next| {
            steps[space.local_of(client, component) as usize].insert(event, next);
        });
    }

    for (entry, steps) in tables.locals.iter().zip(steps).filter(|(_, steps)| !steps.is_empty()) {
        let local = Arc::new(lazy(Local::clone(&entry.local))?);
        let before = Subject { address, local, bytes: Arc::clone(&entry.bytes), crash_points };
        let events = steps.keys().map(|event| space.event(client, *event)).collect();
        let trial = Trial { subject: before.clone(), events };
        let effects = pool.try_all(vec![trial], settings.handler_time).ok()?.pop()?;

        for (effect, (_, hasty)) in effects.into_iter().zip(steps) {
            match effect {
                Effect::None => {}
                Effect::Change { local, sent, .. } => {
                    let after = local.map_or(before.clone(), |(local, bytes)| Subject {
                        address,
                        local,
                        bytes,
                        crash_points,
                    });
                    paused.add(&after, &sent, hasty, space.local(client, hasty))?;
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
