//! The values, states and messages of a page. The script derives trees and pending events from them for the one step that it
//! shows: as rows for every step they would grow quadratically.

use std::collections::BTreeSet;

use framework::testing::Links;
use serde::Serialize;
use trace::file::MessageId;
use trace::model::line::harmless;
use trace::model::{Model, label, pending};
use trace::values::{Entry, ValueId};

/// The longest text of a value without parts, in characters: more than the script shows.
const TEXT_MAX: usize = 1_001;

#[derive(Serialize)]
pub(super) struct System<'a> {
    pool: Vec<Value<'a>>,
    /// For each lane the states of its node.
    states: Vec<Vec<State>>,
    messages: Vec<Message<'a>>,
    /// The steps at which the set of lost messages changes, with the messages that leave it and those that join it.
    lost: Vec<(usize, Vec<MessageId>, &'a [MessageId])>,
    /// On links that consume messages, each copy with the step that sends it and the one that delivers or drops it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    flights: Vec<(MessageId, usize, Option<usize>)>,
    /// Whether only the first message of a link can arrive.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    queued: bool,
}

/// A text, or a kind with the parts.
#[derive(Serialize)]
#[serde(untagged)]
enum Value<'a> {
    Leaf(String),
    Items(&'static str, &'a [ValueId]),
    Map(&'static str, &'a [(ValueId, ValueId)]),
    Record(&'static str, Vec<(String, ValueId)>, String),
}

/// The step, the fields, the durable state, whether the node is up, and its timers.
#[derive(Serialize)]
struct State(usize, ValueId, Option<ValueId>, bool, Vec<Timer>);

/// The value, the length, the step that set it, the reason why it cannot fire, and whether it is an option of a choice.
#[derive(Serialize)]
struct Timer(ValueId, String, usize, Option<String>, bool);

/// The value, the sender, the receiver, the step that sent it, its arrivals, and whether its link is off.
#[derive(Serialize)]
struct Message<'a>(ValueId, String, String, Option<usize>, &'a [usize], bool);

pub(super) fn of(model: &Model) -> System<'_> {
    let (file, pool) = (model.file(), model.pool());
    let value = |id: ValueId| {
        Some(match pool.entry(id)? {
            Entry::Some(inner) => Value::Items("some", std::slice::from_ref(inner)),
            Entry::List(items) => Value::Items("list", items),
            Entry::Tuple(items) => Value::Items("tuple", items),
            Entry::Map(entries) => Value::Map("map", entries),
            Entry::Record(name, fields) if !fields.is_empty() => Value::Record(
                "record",
                fields.iter().map(|(name, id)| (harmless(name), *id)).collect(),
                harmless(name),
            ),
            _ => Value::Leaf(harmless(&model.full(id, TEXT_MAX))),
        })
    };
    let state = |node: usize, step: usize| {
        let timers = pending::timers(model, node, step).into_iter();
        let timers = timers.map(|t| {
            let blocked = t.blocked.as_deref().map(harmless);
            Timer(t.timer.value, label::timer_length(t.timer), t.set, blocked, t.timer.is_choice())
        });
        let state = model.state(node, step);
        State(step, state.fields, state.durable, state.up, timers.collect())
    };
    let states =
        |node: &usize| [0].iter().chain(model.steps_of(*node)).map(|step| state(*node, *step)).collect();
    let off: BTreeSet<_> = file.network.links_off.iter().map(|(from, to)| (from, to)).collect();
    let messages = (0..).zip(&file.messages).map(|(id, m)| {
        Message(
            m.value,
            harmless(&m.from),
            harmless(&m.to),
            model.first_sent(id),
            model.arrivals(id),
            off.contains(&(&m.from, &m.to)),
        )
    });
    let mut lost = vec![(0, Vec::new(), &file.start.lost[..])];
    let mut now: BTreeSet<MessageId> = file.start.lost.iter().copied().collect();
    for (number, step) in (1..).zip(&file.steps) {
        let again: Vec<MessageId> = step.sent.iter().copied().filter(|id| now.remove(id)).collect();
        now.extend(&step.lost);
        if !again.is_empty() || !step.lost.is_empty() {
            lost.push((number, again, &step.lost));
        }
    }
    System {
        pool: (0..).map_while(value).collect(),
        states: model.lanes().iter().map(states).collect(),
        messages: messages.collect(),
        lost,
        flights: model.flights().collect(),
        queued: file.links() == Links::ReliableFifo,
    }
}
