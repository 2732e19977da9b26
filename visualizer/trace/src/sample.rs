//! Sample traces, for the tests of all code that shows traces.
//!
//! A test of the crate that records traces keeps the files current; two come from the tests of the Raft lab.

use std::path::Path;

use framework::Drift;
use framework::testing::picture::{Cell, Row};

use crate::TraceFile;
use crate::file::{Clocks, Column, Earlier, Pictures, Span, Start, WrongStep};

/// The sample with this name.
///
/// # Panics
///
/// The sample does not exist.
pub fn named(name: &str) -> TraceFile {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples").join(format!("{name}.json"));
    TraceFile::load(&path).unwrap_or_else(|error| panic!("{error}"))
}

/// The trace of a violated invariant.
pub fn violated() -> TraceFile {
    named("violated")
}

/// The trace of [`violated`], as if no predicate had been evaluated along it.
#[cfg(test)]
pub(crate) fn unevaluated() -> TraceFile {
    let mut file = violated();
    file.predicates.clear();
    file.start.truth.clear();
    file.steps.iter_mut().for_each(|step| step.truth.clear());
    file
}

/// The trace of [`violated`] with times: a client's wait outlasts the server's lease.
pub fn timed() -> TraceFile {
    let span = |node, kind: &str, length_ns| {
        let mut span = Span::default();
        (span.node, span.kind, span.length_ns) = (node, kind.to_owned(), length_ns);
        span
    };
    let (mut lease, mut wait) = (span(0, "Expire", 900_000_000), span(1, "Promise", 1_005_000_000));
    (lease.is_lease, lease.overdue, wait.set, wait.ended) = (true, Some(5), 1, Some(5));
    let (mut file, times) = (violated(), vec![0, 0, 0, 0, 0, 1_000_000_000]);
    file.set_clocks(Some(&Clocks::new(Drift::percent(1), Drift::ppm(5_000), times, vec![lease, wait])));
    file
}

/// The trace of [`violated`] with all that explains a failure: a picture, and a wrong step in an earlier stage whose effects are recorded.
pub fn explained() -> TraceFile {
    let mut file = violated();
    let model = crate::Model::new(file.clone());
    // The log of a node has an entry for each of its steps.
    let row = |node: usize, step: usize| {
        let own = Vec::from_iter(model.steps_of(node).iter().filter(|own| **own <= step));
        let cells = (1..).zip(&own).map(|(index, step)| Cell::at(index, step).hue(index).ticked(index == 1));
        Column::all_of(&Row::new().text("steps", own.len()).cells("log", cells))
    };
    let pictures = |first: usize, last: usize| {
        let mut pictures = Pictures::default();
        "[2] step 2".clone_into(&mut pictures.legend);
        pictures.start = (0..model.nodes()).map(|node| row(node, first)).collect();
        pictures.steps = (first + 1..=last).filter_map(|step| Some(row(model.acting(step)?, step))).collect();
        pictures
    };
    let steps: Vec<_> = file.steps.drain(..3).collect();
    let sent = file.start.network.iter().chain(steps.iter().flat_map(|step| &step.sent));
    let nodes = (0..model.nodes()).map(|node| model.state(node, 3).clone()).collect();
    let start =
        Start { nodes, network: sent.copied().collect(), truth: steps[2].truth.clone(), ..Start::default() };
    let initial = std::mem::replace(&mut file.start, start);
    file.history = steps.iter().map(|step| step.event.clone()).collect();
    file.set_earlier(Some(&Earlier::new(initial, steps, Some(&pictures(0, 3)))));
    file.set_pictures(Some(&pictures(3, model.len())));
    file.set_wrong_step(Some(&WrongStep::new(3, "one writer", "server1 took the text of a second client")));
    file
}

/// The trace of a second stage.
pub fn staged() -> TraceFile {
    named("staged")
}

/// The trace of [`violated`], as if its clients were a group, and their retries an embedded protocol. Its first two steps are folded.
pub fn layered() -> TraceFile {
    let groups = serde_json::json!({ "client1": "clients", "client2": "clients" });
    let layers = serde_json::json!({ "groups": groups, "embedded": ["Retry", "Write"], "applications": [] });
    with_field(&violated(), "layers", layers)
}

/// A trace as if its file had this top-level field.
///
/// # Panics
///
/// The field makes the trace invalid.
pub fn with_field(file: &TraceFile, name: &str, value: serde_json::Value) -> TraceFile {
    let mut json = serde_json::json!(file);
    json[name] = value;
    TraceFile::parse(Path::new(name), json.to_string().as_bytes()).unwrap_or_else(|error| panic!("{error}"))
}

/// The trace of a handler that panics.
pub fn panicked() -> TraceFile {
    named("panicked")
}

/// The trace of [`violated`] with a server that persists, crashes and restarts.
pub fn crashed() -> TraceFile {
    named("crashed")
}

/// The trace of the demo: a Paxos whose acceptors forget their promises.
pub fn demo() -> TraceFile {
    named("demo")
}

/// The trace of 200 random events of three clients and a server.
pub fn random() -> TraceFile {
    named("random")
}

/// The trace of two leaders in one term: server3 votes for both. The design lacks the field `role`, which the predicate blames.
pub fn double_vote() -> TraceFile {
    named("double_vote")
}

/// The trace of two servers that commit different entries at one index, at different times.
pub fn different_entries() -> TraceFile {
    named("different_entries")
}

/// Pseudorandom numbers from a seed. Steele, Lea and Flood: SplitMix.
pub struct Random(u64);

impl Random {
    /// Creates the generator for a seed.
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// The next number, below `count`.
    ///
    /// # Panics
    ///
    /// `count` is 0.
    pub fn below(&mut self, count: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % count as u64).expect("it is less than `count`")
    }
}

/// A trace of random steps of four nodes without handlers, for properties that hold for every trace.
#[cfg(test)]
pub(crate) fn invented(seed: u64, steps: usize) -> TraceFile {
    use framework::testing::Value;

    use crate::file::{Happening, Message, NodeInfo, NodeState, Step, Timer};

    let mut random = Random::new(seed);
    let mut file = TraceFile::default();
    let record = |name: &str, field: &str, value| Value::Record {
        name: name.to_owned(),
        fields: vec![(field.to_owned(), value)],
    };
    let tick = file.pool.add(&record("Tick", "0", Value::Unit));
    let timer = Timer { value: tick, kind: "Tick".to_owned(), min_ns: 10, max_ns: 20 };
    let addresses = ["server1", "client1", "client2", "client3"];
    let mut lists: Vec<Vec<Value>> = vec![Vec::new(); addresses.len()];
    let state = |file: &mut TraceFile, list: &[Value]| NodeState {
        fields: file.pool.add(&record("Node", "seen", Value::List(list.to_vec()))),
        timers: vec![timer.clone()],
        durable: None,
        up: true,
    };
    for address in addresses {
        file.nodes.push(NodeInfo { address: address.to_owned(), type_name: "Node".to_owned() });
        let fresh = state(&mut file, &[]);
        file.start.nodes.push(fresh);
    }
    for _ in 0..steps {
        let count = file.messages.len();
        let (node, event) = if count > 0 && random.below(4) > 0 {
            let id = random.below(count);
            let to = &file.messages[id].to;
            let node = addresses.iter().position(|address| address == to).unwrap();
            (node, Happening::Deliver { message: u32::try_from(id).unwrap() })
        } else {
            let node = random.below(addresses.len());
            (node, Happening::Timer { node: addresses[node].to_owned(), timer: timer.clone() })
        };
        match random.below(4) {
            0 => {}
            1 => drop(lists[node].pop()),
            _ => lists[node].push(Value::Int(random.below(3) as i128)),
        }
        let mut sent = Vec::new();
        for _ in 0..random.below(3) {
            let value = file.pool.add(&record("Say", "number", Value::Int(random.below(5) as i128)));
            let (from, to) = (addresses[node].to_owned(), addresses[random.below(4)].to_owned());
            let message = Message { from, to, value, kind: "Say".to_owned() };
            let known = file.messages.iter().position(|other| *other == message);
            let id = known.unwrap_or(file.messages.len());
            if known.is_none() {
                file.messages.push(message);
            }
            sent.push(u32::try_from(id).unwrap());
        }
        let after = Some(state(&mut file, &lists[node]));
        file.steps.push(Step { after, sent, ..Step::of(event) });
    }
    file.verify().expect("an invented trace fits together");
    file
}
