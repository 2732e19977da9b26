//! ITF: the states in the Informal Trace Format of Apalache (its decision record 015), one variable for each node.
//!
//! | Here | There |
//! |---|---|
//! | a number | `{"#bigint": "7"}` |
//! | a map | `{"#map": [[key, value], …]}` |
//! | a tuple, `()` | `{"#tup": […]}` |
//! | a struct or a variant of an enum | a variant: `{"tag": "Accept", "value": {…}}`, a tuple struct has fields `_0`, `_1` |
//! | `None`, `Some(x)` | `{"tag": "None", …}`, `{"tag": "Some", "value": x}` |
//! | a list | a list |
//! | bytes | a string of hexadecimal digits |
//! | a floating-point number | `{"#unserializable": "0.5"}` |
//!
//! Beside the nodes there are `network`, the set of all messages ever sent, `action`, the event that led to the state, and
//! `broken`, the set of the invariants that are false. On links that consume messages, `network` has only those in flight.

use std::collections::BTreeSet;

use serde::{Serialize, Serializer};
use trace::file::{self, CrashPoint, Happening, MessageId, NodeState};
use trace::model::Model;
use trace::values::{Entry, ValueId, Values};

use super::{ExportError, Object, Output, words};

/// The variables beside the nodes.
const OTHERS: [&str; 3] = ["network", "action", "broken"];

pub(super) fn write(model: &Model, name: &str, out: &mut Output) -> Result<(), ExportError> {
    let names = words(model, &OTHERS);
    let verdict = &model.file().verdict;
    let trace = Trace {
        meta: Meta {
            format: "ITF",
            format_description: "https://apalache-mc.org/docs/adr/015adr-trace.html",
            source: name,
            status: verdict.kind.word(),
            description: if verdict.is_absence() {
                verdict.reason.clone()
            } else {
                format!("{}: {}", verdict.name, verdict.reason)
            },
        },
        params: [],
        vars: names.iter().map(String::as_str).chain(OTHERS).collect(),
        states: States { model, names: &names },
        r#loop: (verdict.round > 0).then(|| model.len().saturating_sub(verdict.round)),
    };
    out.json(&trace)
}

#[derive(Serialize)]
struct Trace<'a> {
    #[serde(rename = "#meta")]
    meta: Meta<'a>,
    params: [(); 0],
    vars: Vec<&'a str>,
    states: States<'a>,
    /// The index of the state at which the cycle of a livelock begins.
    #[serde(skip_serializing_if = "Option::is_none")]
    r#loop: Option<usize>,
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct Meta<'a> {
    format: &'a str,
    format_description: &'a str,
    source: &'a str,
    status: &'a str,
    description: String,
}

/// Values that JSON has no notation for.
#[derive(Serialize)]
enum Special<T> {
    #[serde(rename = "#bigint")]
    Int(T),
    #[serde(rename = "#tup")]
    Tuple(T),
    #[serde(rename = "#set")]
    Set(T),
    #[serde(rename = "#map")]
    Map(T),
    #[serde(rename = "#unserializable")]
    Other(T),
}

type Unit = Special<[(); 0]>;
const UNIT: Unit = Special::Tuple([]);

fn int(number: impl ToString) -> Special<String> {
    Special::Int(number.to_string())
}

/// All states. Each is made when it is written, so a trace that is too large is refused early.
struct States<'a> {
    model: &'a Model,
    names: &'a [String],
}

impl Serialize for States<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (model, file) = (self.model, self.model.file());
        let mut network = Vec::new();
        let mut known = vec![false; file.messages.len()];
        serializer.collect_seq((0..=model.len()).map(|step| {
            let sent = model.step(step).map_or(&file.start.network, |happened| &happened.sent);
            let new = sent.iter().filter(|id| !std::mem::replace(&mut known[**id as usize], true));
            network.extend(new.map(|id| Message::of(model, *id)));
            if file.links().consume() {
                let flying = model
                    .flights()
                    .filter(|(_, sent, ends)| (*sent..ends.unwrap_or(usize::MAX)).contains(&step));
                let ids: BTreeSet<MessageId> = flying.map(|(id, ..)| id).collect();
                network = ids.into_iter().map(|id| Message::of(model, id)).collect();
            }
            let nodes = self.names.iter().enumerate();
            State {
                meta: Index { index: step },
                nodes: Object(nodes.map(|(i, name)| (name, Node::of(model, model.state(i, step)))).collect()),
                network: Special::Set(network.clone()),
                action: model
                    .step(step)
                    .map_or(Action::Start(UNIT), |happened| Action::of(model, &happened.event)),
                broken: Special::Set(model.broken(step).into_iter().map(|row| row.name.as_str()).collect()),
            }
        }))
    }
}

#[derive(Serialize)]
struct State<'a> {
    #[serde(rename = "#meta")]
    meta: Index,
    #[serde(flatten)]
    nodes: Object<&'a String, Node<'a>>,
    network: Special<Vec<Message<'a>>>,
    action: Action<'a>,
    broken: Special<BTreeSet<&'a str>>,
}

#[derive(Serialize)]
struct Index {
    index: usize,
}

#[derive(Serialize)]
struct Node<'a> {
    up: bool,
    fields: Value<'a>,
    timers: Vec<Timer<'a>>,
    durable: Maybe<'a>,
}

impl<'a> Node<'a> {
    fn of(model: &'a Model, state: &'a NodeState) -> Self {
        Self {
            up: state.up,
            fields: Value::of(model, state.fields),
            timers: state.timers.iter().map(|timer| Timer::of(model, timer)).collect(),
            durable: state.durable.map_or(Maybe::None(UNIT), |id| Maybe::Some(Value::of(model, id))),
        }
    }
}

#[derive(Clone, Copy, Serialize)]
struct Message<'a> {
    from: &'a str,
    to: &'a str,
    message: Value<'a>,
}

impl<'a> Message<'a> {
    fn of(model: &'a Model, id: MessageId) -> Self {
        let message = model.message(id);
        Self { from: &message.from, to: &message.to, message: Value::of(model, message.value) }
    }
}

#[derive(Serialize)]
struct Timer<'a> {
    timer: Value<'a>,
    min_ns: Special<String>,
    max_ns: Special<String>,
}

impl<'a> Timer<'a> {
    fn of(model: &'a Model, timer: &file::Timer) -> Self {
        let (min, max) = match timer.timed() {
            Some(length) if length.is_lease() => (0, timer.min_ns),
            Some(_) => (timer.min_ns, u64::MAX),
            None => (timer.min_ns, timer.max_ns),
        };
        Self { timer: Value::of(model, timer.value), min_ns: int(min), max_ns: int(max) }
    }
}

#[derive(Serialize)]
#[serde(tag = "tag", content = "value")]
enum Action<'a> {
    Start(Unit),
    Deliver(Message<'a>),
    Timer { node: &'a str, timer: Timer<'a> },
    Crash { node: &'a str },
    CrashDuring { node: &'a str, event: Box<Action<'a>>, persist: Special<String> },
    CrashBeforeSend { node: &'a str, event: Box<Action<'a>>, send: Special<String> },
    Restart { node: &'a str },
}

impl<'a> Action<'a> {
    fn of(model: &'a Model, event: &'a Happening) -> Self {
        match event {
            Happening::Deliver { message } => Self::Deliver(Message::of(model, *message)),
            Happening::Timer { node, timer } => Self::Timer { node, timer: Timer::of(model, timer) },
            Happening::Crash { node, during: None } => Self::Crash { node },
            Happening::Crash { node, during: Some(during) } => {
                let event = Box::new(Self::of(model, &during.event));
                match during.before {
                    CrashPoint::Persist(number) => Self::CrashDuring { node, event, persist: int(number) },
                    CrashPoint::Send(number) => Self::CrashBeforeSend { node, event, send: int(number) },
                }
            }
            Happening::Restart { node } => Self::Restart { node },
        }
    }
}

#[derive(Serialize)]
#[serde(tag = "tag", content = "value")]
enum Maybe<'a> {
    None(Unit),
    Some(Value<'a>),
}

/// A struct or a variant of an enum.
#[derive(Serialize)]
struct Variant<'a> {
    tag: &'a str,
    value: Object<String, Value<'a>>,
}

/// A value of the pool. Its parts are looked up when they are written.
#[derive(Clone, Copy)]
struct Value<'a> {
    pool: &'a Values,
    id: ValueId,
}

impl<'a> Value<'a> {
    fn of(model: &'a Model, id: ValueId) -> Self {
        Self { pool: model.pool(), id }
    }
}

impl Serialize for Value<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let part = |id: &ValueId| Value { pool: self.pool, id: *id };
        let parts = |ids: &[ValueId]| ids.iter().map(part).collect::<Vec<_>>();
        match self.pool.entry(self.id) {
            None | Some(Entry::Unit) => UNIT.serialize(serializer),
            Some(Entry::Bool(value)) => value.serialize(serializer),
            Some(Entry::Int(value)) => int(value).serialize(serializer),
            Some(Entry::Float(value)) => Special::Other(value).serialize(serializer),
            Some(Entry::Text(value) | Entry::Address(value)) => value.serialize(serializer),
            Some(Entry::Bytes(bytes)) => {
                let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
                digits.serialize(serializer)
            }
            Some(Entry::None) => Maybe::None(UNIT).serialize(serializer),
            Some(Entry::Some(inner)) => Maybe::Some(part(inner)).serialize(serializer),
            Some(Entry::List(items)) => parts(items).serialize(serializer),
            Some(Entry::Tuple(items)) => Special::Tuple(parts(items)).serialize(serializer),
            Some(Entry::Map(entries)) => {
                let entries: Vec<_> = entries.iter().map(|(key, value)| (part(key), part(value))).collect();
                Special::Map(entries).serialize(serializer)
            }
            Some(Entry::Record(name, fields)) => {
                let mut seen = BTreeSet::new();
                let fields = fields.iter().map(|(field, value)| (field_name(field, &mut seen), part(value)));
                Variant { tag: name, value: Object(fields.collect()) }.serialize(serializer)
            }
        }
    }
}

/// The name of a field in TLA+, where names do not begin with a digit; a `#` at the beginning has a meaning in ITF.
fn field_name(field: &str, seen: &mut BTreeSet<String>) -> String {
    let begins = field.starts_with(|c: char| c.is_alphabetic() || c == '_');
    let mut name = if begins { field.to_owned() } else { format!("_{field}") };
    while !seen.insert(name.clone()) {
        // Only a file that was made by hand has two fields of one name.
        name.push('_');
    }
    name
}
