//! Copies steps from one trace file into another, and adapts the numbers of values and messages.

use std::collections::BTreeMap;

use trace::file::{Happening, Interrupted, Message, MessageId, NodeState, Step, Timer, TraceFile};
use trace::question::Job;
use trace::values::ValueId;

/// Copies from one file into another.
pub(crate) struct Splice<'a> {
    from: &'a TraceFile,
    into: &'a mut TraceFile,
    values: BTreeMap<ValueId, ValueId>,
    messages: BTreeMap<MessageId, MessageId>,
    /// The messages and the kinds of timers in `into`, by content. Older traces have other kinds for some of them.
    known: BTreeMap<(String, String, ValueId), MessageId>,
    timer_kinds: BTreeMap<ValueId, String>,
}

impl<'a> Splice<'a> {
    /// Creates a copier; `from` must be consistent.
    pub(crate) fn new(from: &'a TraceFile, into: &'a mut TraceFile) -> Self {
        let mut known = BTreeMap::new();
        for (id, message) in (0..).zip(&into.messages) {
            known.entry(content(message)).or_insert(id);
        }
        let states = into.start.nodes.iter().chain(into.steps.iter().filter_map(|step| step.after.as_ref()));
        let timer_kinds =
            states.flat_map(|state| &state.timers).map(|timer| (timer.value, timer.kind.clone())).collect();
        Self { from, into, values: BTreeMap::new(), messages: BTreeMap::new(), known, timer_kinds }
    }

    pub(crate) fn step(&mut self, step: &Step) -> Step {
        Step {
            event: self.happening(&step.event),
            after: step.after.as_ref().map(|after| self.state(after)),
            sent: step.sent.iter().map(|id| self.message(*id)).collect(),
            lost: step.lost.iter().map(|id| self.message(*id)).collect(),
            fault: step.fault.clone(),
            log: step.log.clone(),
            truth: step.truth.clone(),
        }
    }

    pub(crate) fn state(&mut self, state: &NodeState) -> NodeState {
        NodeState {
            fields: self.value(state.fields),
            timers: state.timers.iter().map(|timer| self.timer(timer)).collect(),
            durable: state.durable.map(|durable| self.value(durable)),
            up: state.up,
        }
    }

    pub(crate) fn happening(&mut self, event: &Happening) -> Happening {
        match event {
            Happening::Deliver { message } => Happening::Deliver { message: self.message(*message) },
            Happening::Timer { node, timer } => {
                Happening::Timer { node: node.clone(), timer: self.timer(timer) }
            }
            Happening::Crash { node, during } => Happening::Crash {
                node: node.clone(),
                during: during.as_ref().map(|interrupted| Interrupted {
                    event: Box::new(self.happening(&interrupted.event)),
                    before: interrupted.before,
                }),
            },
            Happening::Restart { node } => Happening::Restart { node: node.clone() },
        }
    }

    pub(crate) fn message(&mut self, id: MessageId) -> MessageId {
        if let Some(known) = self.messages.get(&id) {
            return *known;
        }
        let message = &self.from.messages[id as usize];
        let message = Message { value: self.value(message.value), ..message.clone() };
        let into = &mut self.into.messages;
        let number = *self.known.entry(content(&message)).or_insert_with(|| {
            into.push(message);
            MessageId::try_from(into.len() - 1).expect("a trace has fewer than 2^32 messages")
        });
        self.messages.insert(id, number);
        number
    }

    fn timer(&mut self, timer: &Timer) -> Timer {
        let value = self.value(timer.value);
        Timer { value, kind: self.timer_kinds.get(&value).unwrap_or(&timer.kind).clone(), ..*timer }
    }

    fn value(&mut self, id: ValueId) -> ValueId {
        if let Some(known) = self.values.get(&id) {
            return *known;
        }
        // Values are not nested deeper than a file allows.
        let from = self.from;
        let entry = from.pool.entry(id).expect("a file refers to values that it has");
        let entry = entry.with_parts(&mut |part| self.value(part));
        let number = self.into.pool.add_entry(entry);
        self.values.insert(id, number);
        number
    }
}

fn content(message: &Message) -> (String, String, ValueId) {
    (message.from.clone(), message.to.clone(), message.value)
}

/// Removes everything from a file to which nothing refers.
pub(crate) fn compact(file: &TraceFile) -> TraceFile {
    let mut into = TraceFile {
        format: file.format.clone(),
        version: file.version,
        tool: file.tool.clone(),
        origin: file.origin.clone(),
        network: file.network.clone(),
        search: file.search.clone(),
        verdict: file.verdict.clone(),
        predicates: file.predicates.clone(),
        nodes: file.nodes.clone(),
        notes: file.notes.clone(),
        marks: file.marks.clone(),
        view: file.view.clone(),
        optional: file.optional.clone(),
        ..TraceFile::default()
    };
    let mut splice = Splice::new(file, &mut into);
    let nodes = file.start.nodes.iter().map(|state| splice.state(state)).collect();
    let network = file.start.network.iter().map(|id| splice.message(*id)).collect();
    let lost = file.start.lost.iter().map(|id| splice.message(*id)).collect();
    let history = file.history.iter().map(|event| splice.happening(event)).collect();
    let steps = file.steps.iter().map(|step| splice.step(step)).collect();
    let earlier = file.earlier().map(|mut earlier| {
        earlier.start.nodes = earlier.start.nodes.iter().map(|state| splice.state(state)).collect();
        earlier.start.network = earlier.start.network.iter().map(|id| splice.message(*id)).collect();
        earlier.start.lost = earlier.start.lost.iter().map(|id| splice.message(*id)).collect();
        earlier.steps = earlier.steps.iter().map(|step| splice.step(step)).collect();
        earlier
    });
    into.set_earlier(earlier.as_ref());
    into.start.nodes = nodes;
    into.start.network = network;
    into.start.lost = lost;
    into.start.encoded.clone_from(&file.start.encoded);
    into.start.truth.clone_from(&file.start.truth);
    into.history = history;
    into.steps = steps;
    into
}

/// Extracts some steps of a file and one more event into a file of their own, as a [job](trace::question::Job) needs them. Also returns the
/// new numbers of some messages.
pub(crate) fn way(
    file: &TraceFile,
    steps: &[Step],
    next: Option<&Happening>,
    messages: impl IntoIterator<Item = MessageId>,
) -> (TraceFile, Vec<MessageId>) {
    let mut into =
        TraceFile { origin: file.origin.clone(), nodes: file.nodes.clone(), ..TraceFile::default() };
    let mut splice = Splice::new(file, &mut into);
    let history: Vec<Happening> = file.history.iter().map(|event| splice.happening(event)).collect();
    let is_needed = !history.is_empty() || file.start.encoded.is_some();
    let network = if is_needed { &file.start.network[..] } else { &[] };
    let network = network.iter().map(|id| splice.message(*id)).collect();
    // The last outcome shows whether a client's step has also invoked its next command.
    let kept = steps
        .iter()
        .enumerate()
        .filter(|(at, step)| at + 1 == steps.len() || Job::needs_outcome(&step.event));
    let outcomes =
        Vec::from_iter(kept.map(|(at, step)| {
            (at, step.after.as_ref().map(|after| splice.state(after)), step.fault.clone())
        }));
    // A run loses single copies, which a state of the model cannot tell apart.
    let mut dropped = |at: usize, lost: &[MessageId]| -> Vec<MessageId> {
        let lost = lost.iter().filter(|id| !file.is_of_run() && !is_put_back(**id, &steps[at..], next));
        lost.map(|id| splice.message(*id)).collect()
    };
    let first = dropped(0, &file.start.lost);
    let lost: Vec<_> = (1..).zip(steps).map(|(at, step)| dropped(at, &step.lost)).collect();
    let events = steps.iter().map(|step| &step.event).chain(next).zip(lost.into_iter().chain([Vec::new()]));
    let mut steps: Vec<Step> =
        events.map(|(event, lost)| Step { lost, ..Step::of(splice.happening(event)) }).collect();
    for (place, after, fault) in outcomes {
        (steps[place].after, steps[place].fault) = (after, fault);
    }
    let messages = messages.into_iter().map(|id| splice.message(id)).collect();
    (into.history, into.start.network, into.steps) = (history, network, steps);
    into.start.lost = first;
    into.start.encoded.clone_from(&file.start.encoded);
    into.set_test(file.test());
    (into, messages)
}

/// Whether some steps, or the event after them, deliver a message before they send it again.
pub(crate) fn is_put_back(id: MessageId, steps: &[Step], next: Option<&Happening>) -> bool {
    match steps.iter().find(|step| step.event.message() == Some(id) || step.sent.contains(&id)) {
        Some(step) => step.event.message() == Some(id),
        None => next.is_some_and(|event| event.message() == Some(id)),
    }
}
