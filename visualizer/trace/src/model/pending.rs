//! The events that are possible after a step: the messages in the network and the pending timers, each with the reason why it
//! cannot happen, if there is one.
//!
//! A trace has no nodes to pass to [`framework::model::enabled`], so tests compare this with that rule. What shared budgets and leases
//! rule out is [recorded](crate::file::Disabled).

use std::collections::{BTreeMap, BTreeSet};

use framework::model::blockers;

use super::{Flight, Model, label};
use crate::file::{Disabled, Happening, Message, MessageId, Network, Timer, TraceFile};

/// A message in the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingMessage {
    /// The message.
    pub id: MessageId,
    /// The step that sent it; 0 if it was there at the start.
    pub sent: usize,
    /// The steps that have delivered it since, if no copy is in flight; 0 stands for one before the first step. It may arrive again.
    pub arrived: Vec<usize>,
    /// The next step of the trace that delivers it, if any.
    pub arrives: Option<usize>,
    /// The reason why it cannot arrive now.
    pub blocked: Option<String>,
}

/// A timer that was set and has not fired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingTimer<'a> {
    /// The timer.
    pub timer: &'a Timer,
    /// The step that set it; 0 if it was pending at the start.
    pub set: usize,
    /// The reason why it cannot fire now.
    pub blocked: Option<String>,
}

/// The messages to a node that are in the network after a step, in the order in which they were sent. Links that consume messages have
/// an entry for each copy, and duplicating links one for each message.
pub fn messages(model: &Model, node: usize, step: usize) -> Vec<PendingMessage> {
    let links = model.flights.links;
    let current = model.current_copies(step);
    let mut queued = BTreeMap::new();
    let own = model.copies_until(step).iter().filter(|flight| model.ends(flight.id).1 == Some(node));
    let own = own.filter(|flight| is_listed(model, flight, current[&flight.id], step));
    let message = |flight: &Flight| {
        let (id, from) = (flight.id, &model.message(flight.id).from);
        let place = *queued.entry(from).and_modify(|place| *place += 1).or_insert(0);
        let waits = || {
            (!links.may_arrive(place)).then(|| format!("an earlier message from {from} must arrive first"))
        };
        let is_off = || switched_off(model, &Happening::Deliver { message: id }, step);
        let blocked = refuses_messages(model, node, step).or_else(waits).or_else(is_off);
        if flight.is_in_flight(step) {
            return PendingMessage {
                id,
                sent: flight.sent,
                arrived: Vec::new(),
                arrives: flight.arrives,
                blocked,
            };
        }
        let (before, later) =
            model.arrivals(id).split_at(model.arrivals(id).partition_point(|at| *at <= step));
        let before = &before[before.partition_point(|at| *at <= flight.sent)..];
        let arrived = if before.is_empty() { vec![0] } else { before.to_vec() };
        let arrives = later.first().copied().filter(|at| model.repeated_arrival(*at).is_some());
        PendingMessage { id, sent: flight.sent, arrived, arrives, blocked }
    };
    own.map(message).collect()
}

/// The messages that are dropped after a step, with a copy that has not arrived, in the order of sending. Those that a run lost before
/// its first step are left out.
pub fn lost(model: &Model, step: usize) -> Vec<MessageId> {
    let current = model.current_copies(step);
    let is_lost = |flight: &&Flight| is_listed_as_lost(model, flight, current[&flight.id], step);
    let (lost, mut listed) = (model.copies_until(step).iter().filter(is_lost), BTreeSet::new());
    lost.map(|flight| flight.id).filter(|id| listed.insert(*id)).collect()
}

/// `current` is the copy that stands for the message after that step.
fn is_listed(model: &Model, flight: &Flight, current: &Flight, step: usize) -> bool {
    if model.flights.links.consume() {
        return flight.is_in_flight(step);
    }
    // Two copies that one step sends may be equal.
    std::ptr::eq(current, flight) && flight.dropped.is_none_or(|at| at > step)
}

fn is_listed_as_lost(model: &Model, flight: &Flight, current: &Flight, step: usize) -> bool {
    is_shown_lost(model, flight) && flight.dropped <= Some(step) && flight.dropped == current.dropped
}

/// For each of [`Model::copies`], the steps at which it enters or leaves [`messages`], and those at which it enters or leaves [`lost`].
pub fn listings(model: &Model) -> Vec<[Vec<usize>; 2]> {
    let mut all = vec![[Vec::new(), Vec::new()]; model.copies().len()];
    let mut by_message: BTreeMap<MessageId, Vec<_>> = BTreeMap::new();
    for (flight, turns) in model.copies().iter().zip(&mut all) {
        by_message.entry(flight.id).or_default().push((flight, turns));
    }
    for copies in by_message.values_mut() {
        let steps = copies.iter().flat_map(|(it, _)| [Some(it.sent), it.arrives, it.dropped]).flatten();
        for step in BTreeSet::from_iter(steps) {
            let sent = copies.partition_point(|(flight, _)| flight.sent <= step);
            let flights = copies[..sent].iter().map(|(flight, _)| *flight);
            let Some(current) = flights.reduce(|old, new| old.or_newer(new, step)) else { continue };
            for (flight, turns) in &mut copies[..sent] {
                let now = [is_listed, is_listed_as_lost].map(|rule| rule(model, flight, current, step));
                for (turns, is_in) in turns.iter_mut().zip(now) {
                    turns.extend((is_in != (turns.len() % 2 == 1)).then_some(step));
                }
            }
        }
    }
    all
}

/// A warning for the list of pending events, if the trace lacks something that would rule some out.
pub fn caveat(model: &Model) -> Option<&'static str> {
    let (file, start) = (model.file(), &model.file().start);
    if file.lacks_disabled() {
        return Some("a budget or a lease may rule out some of these; the trace had no room to record that");
    }
    // A run that records its losses also lists the messages that have left the network before its first step.
    let is_unknown = !file.history.is_empty() && !start.network.is_empty() && start.lost.is_empty();
    is_unknown.then_some("a message from before the first step may have arrived or been lost already")
}

/// Whether lists and diagrams show a copy as lost.
pub fn is_shown_lost(model: &Model, flight: &Flight) -> bool {
    flight.is_lost() && (flight.sent > 0 || model.history().is_empty() || !model.file().is_of_run())
}

/// The reason why no message can arrive at a node after a step.
pub fn refuses_messages(model: &Model, node: usize, step: usize) -> Option<String> {
    let is_down = (!model.state(node, step).up).then(|| format!("{} is down", model.address(node)));
    is_down.or_else(|| is_choosing(model, node, step)).or_else(|| disabled(model, node, None, step))
}

/// The reason why the settings of the search did not allow an event after a step, although the model may.
pub fn switched_off(model: &Model, event: &Happening, step: usize) -> Option<String> {
    switched_off_in(model.file(), &model.file().network, event).filter(|_| step >= model.stage_start())
}

/// The reason why a partition does not allow an event of a trace.
pub fn switched_off_in(file: &TraceFile, network: &Network, event: &Happening) -> Option<String> {
    if let Some(Message { from, to, .. }) = event.message().map(|id| &file.messages[id as usize]) {
        let is_off = network.links_off.iter().any(|link| (&link.0, &link.1) == (from, to));
        return is_off.then(|| format!("the search blocked messages from {from} to {to}"));
    }
    let node = file.node_of(event);
    let is_stoppable = event.timer().is_some_and(|timer| !timer.is_invocation() && !timer.is_choice());
    let is_off = is_stoppable && network.timers_off.iter().any(|off| off == node);
    is_off.then(|| format!("the search disabled the timers of {node}"))
}

/// The steps after which the reasons of a node's events may differ from those one step earlier, in order.
pub fn turning_steps(model: &Model, node: usize) -> BTreeSet<usize> {
    let own = model.disabled().iter().filter(|it| it.node == node);
    let ends =
        own.flat_map(|it| [it.first, it.last.saturating_add(1)]).map(|number| model.step_called(number));
    ends.chain([0, model.stage_start()]).chain(model.steps_of(node).iter().copied()).collect()
}

fn is_choosing(model: &Model, node: usize, step: usize) -> Option<String> {
    let last = model.state(node, step).timers.last();
    last.is_some_and(Timer::is_choice).then(|| format!("{} must choose first", model.address(node)))
}

fn disabled(model: &Model, node: usize, timer: Option<usize>, step: usize) -> Option<String> {
    let mut own = model.disabled().iter().filter(|it| (it.node, it.timer) == (node, timer));
    Some(own.find_map(|it| it.at(model.number(step)))?.reason)
}

impl Model {
    fn disabled(&self) -> &[Disabled] {
        self.disabled.get_or_init(|| self.file.disabled())
    }
}

/// The pending timers of a node after a step, in the order in which they were set.
pub fn timers(model: &Model, node: usize, step: usize) -> Vec<PendingTimer<'_>> {
    let all = model.timers_with_steps(node, step);
    let blockers = blockers(all.iter().map(|(timer, _)| {
        timer.timed().map_or((timer.min_ns.into(), timer.max_ns.into()), |length| length.order())
    }));
    let timers = all.iter().zip(blockers).enumerate().map(|(place, ((timer, set), blocker))| {
        let choosing = is_choosing(model, node, step);
        let blocker = blocker.filter(|_| choosing.is_none() && !timer.is_action() && !timer.is_invocation());
        let waits = blocker.map(|place| {
            let first = all[place].0;
            format!("{} {} is certain to fire before it", first.kind, label::timer_length(first))
        });
        let event = || Happening::Timer { node: model.address(node).to_owned(), timer: (*timer).clone() };
        let blocked = choosing.filter(|_| !timer.is_choice()).or(waits);
        let blocked = blocked.or_else(|| disabled(model, node, Some(place), step));
        let blocked = blocked.or_else(|| switched_off(model, &event(), step));
        PendingTimer { timer, set: *set, blocked }
    });
    timers.collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::sample;

    fn timer(min_ns: u64, max_ns: u64) -> Timer {
        Timer { value: 0, kind: "Retry".to_owned(), min_ns, max_ns }
    }

    #[test]
    fn says_what_arrived_and_what_may_arrive() {
        let model = Model::new(sample::demo());
        let node = model.node_called("acceptor2").unwrap();
        let shown = |step| {
            let texts = messages(&model, node, step).into_iter().map(|m| {
                let text = model.full(model.message(m.id).value, 40);
                format!("{text} sent {} arrived {:?} next {:?}", m.sent, m.arrived, m.arrives)
            });
            texts.collect::<Vec<_>>().join("\n")
        };
        insta::assert_snapshot!(shown(8), @r#"
        Prepare { number: 1 } sent 1 arrived [] next None
        Accept { number: 1, value: "A" } sent 5 arrived [] next Some(9)
        Prepare { number: 2 } sent 7 arrived [8] next None
        "#);
    }

    #[test]
    fn says_why_something_cannot_happen() {
        let mut file = sample::demo();
        file.network.links_off.push(("proposer1".to_owned(), "acceptor2".to_owned()));
        file.network.timers_off.push("proposer2".to_owned());
        let model = Model::new(file);
        let node = |name| model.node_called(name).unwrap();
        let reasons: Vec<_> = messages(&model, node("a2"), 8).into_iter().map(|m| m.blocked).collect();
        let off = Some("the search blocked messages from proposer1 to acceptor2".to_owned());
        assert_eq!(reasons, [off.clone(), off, None]);
        let off = Some("the search disabled the timers of proposer2".to_owned());
        assert_eq!(timers(&model, node("p2"), 0)[0].blocked, off);
        assert_eq!(timers(&model, node("p1"), 0)[0].blocked, None);
    }

    #[test]
    fn a_node_that_is_down_gets_nothing() {
        let model = Model::new(sample::crashed());
        let server = model.node_called("server1").unwrap();
        let crash = (1..=model.len())
            .find(|step| matches!(model.step(*step).unwrap().event, Happening::Crash { .. }))
            .unwrap();
        let reasons =
            |step| messages(&model, server, step).into_iter().map(|m| m.blocked).collect::<Vec<_>>();
        assert!(reasons(crash - 1).iter().all(Option::is_none));
        assert!(reasons(crash).iter().all(|reason| reason.as_deref() == Some("server1 is down")));
        assert!(reasons(crash + 1).iter().all(Option::is_none));
        assert!(timers(&model, server, crash).is_empty());
    }

    proptest! {
        /// The rule as `framework::testing::TimerQueue` documents it: an earlier timer blocks this one if its maximum is at most
        /// this one's minimum.
        #[test]
        fn timers_wait_for_those_that_fire_first(
            lengths in proptest::collection::vec((0_u64..6, 0_u64..4), 0..7),
        ) {
            let mut file = sample::violated();
            let queue: Vec<Timer> = lengths.iter().map(|(min, more)| timer(*min, min + more)).collect();
            file.start.nodes[0].timers = queue.clone();
            let model = Model::new(file);
            let found: Vec<bool> = timers(&model, 0, 0).into_iter().map(|t| t.blocked.is_some()).collect();
            let expected: Vec<bool> = (0..queue.len())
                .map(|i| queue[..i].iter().any(|earlier| queue[i].min_ns >= earlier.max_ns))
                .collect();
            prop_assert_eq!(found, expected);
        }
    }

    #[test]
    fn says_that_the_fate_of_earlier_messages_is_unknown() {
        assert!(
            caveat(&Model::new(sample::staged())).is_some_and(|text| text.contains("before the first step"))
        );
        assert_eq!(caveat(&Model::whole(sample::staged())), None);
    }
}
