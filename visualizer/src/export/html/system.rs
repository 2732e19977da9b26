//! The values, states and messages of a page. The script derives trees and pending events from them for the one step that it
//! shows: as rows for every step they would grow quadratically.

use framework::testing::Links;
use serde::Serialize;
use trace::file::{Happening, MessageId};
use trace::model::line::harmless;
use trace::model::{Flight, Model, label, pending};
use trace::values::{Entry, ValueId};

/// The longest text of a value without parts, in characters: more than the script shows.
const TEXT_MAX: usize = 1_001;

#[derive(Serialize)]
pub(super) struct System<'a> {
    pool: Vec<Value<'a>>,
    /// For each lane the states of its node.
    states: Vec<Vec<State>>,
    messages: Vec<Message>,
    /// Each copy of a message, with the steps that send, deliver and drop it, and its [`pending::listings`].
    flights: Vec<Sent>,
    /// For each lane the steps from which other events of its node are disabled.
    blocked: Vec<Vec<Blocked>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    caveat: Option<&'static str>,
    /// Whether only the first message of a link can arrive.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    queued: bool,
}

type Sent = (MessageId, usize, Option<usize>, Option<usize>, [Vec<usize>; 2]);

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

/// The value, the length, and the step that set it.
#[derive(Serialize)]
struct Timer(ValueId, String, usize);

/// The step, the reason why no message can arrive, and for each timer the reason why it cannot fire.
#[derive(Serialize)]
struct Blocked(usize, Option<String>, Vec<Option<String>>);

/// The value, the sender, the receiver, and the reason if its link is off in the last stage.
#[derive(Serialize)]
struct Message(ValueId, String, String, Option<String>);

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
        let timers = model.timers_with_steps(node, step).into_iter();
        let timers = timers.map(|(timer, set)| Timer(timer.value, label::timer_length(timer), set));
        let state = model.state(node, step);
        State(step, state.fields, state.durable, state.up, timers.collect())
    };
    let states =
        |node: &usize| [0].iter().chain(model.steps_of(*node)).map(|step| state(*node, *step)).collect();
    let safe = |reason: Option<String>| reason.as_deref().map(harmless);
    let blocked = |node: &usize| {
        let at = |step: usize| {
            let timers = pending::timers(model, *node, step).into_iter().map(|timer| safe(timer.blocked));
            Blocked(step, safe(pending::refuses_messages(model, *node, step)), timers.collect())
        };
        let mut all = Vec::from_iter(pending::turning_steps(model, *node).into_iter().map(at));
        all.dedup_by(|a, b| (&a.1, &a.2) == (&b.1, &b.2));
        all
    };
    let messages = (0..).zip(&file.messages).map(|(id, m)| {
        let off = pending::switched_off(model, &Happening::Deliver { message: id }, model.stage_start());
        Message(m.value, harmless(&m.from), harmless(&m.to), safe(off))
    });
    let flight = |(it, listings): (&Flight, _)| (it.id, it.sent, it.arrives, it.dropped, listings);
    System {
        pool: (0..).map_while(value).collect(),
        states: model.lanes().iter().map(states).collect(),
        messages: messages.collect(),
        flights: model.copies().iter().zip(pending::listings(model)).map(flight).collect(),
        blocked: model.lanes().iter().map(blocked).collect(),
        caveat: pending::caveat(model),
        queued: file.links() == Links::ReliableFifo,
    }
}
