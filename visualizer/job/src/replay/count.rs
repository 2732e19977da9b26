//! Repeats the events of a job one by one, and saves what each did and which code it ran.
//!
//! In LLVM's continuous mode the coverage counters live in a mapped file, so a copy of that file is a snapshot of them.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use framework::testing::{Event, Value};
use search::{Delivery, State};
use trace::question::{Counting, Job};

use super::ground::Ground;

/// Writes the files that [`Counting`] describes.
pub(super) fn count(ground: &Ground, job: &Job, counting: &Counting) -> Result<(), String> {
    let walk = ground.walk(job)?;
    let folder = &counting.folder;
    let unwritable = |error: std::io::Error| format!("cannot write to `{}`: {error}", folder.display());
    let mut effects = String::new();
    for (pair, event) in walk.states.windows(2).zip(&walk.events) {
        let _infallible = writeln!(effects, "{}", effects_of(&pair[0], event, &pair[1]));
    }
    fs::write(folder.join(Counting::EFFECTS), effects).map_err(unwritable)?;
    let step = |state: &State, event: &Event| state.step(event, &Delivery::default()).ok();
    // `fs::copy` may clone the file on disk, without the pages that are not written yet.
    let copy = |to: &Path| {
        fs::read(folder.join(Counting::LIVE)).and_then(|live| fs::write(to, live)).map_err(unwritable)
    };
    for &number in &counting.events {
        let Some(event) = walk.events.get(number.wrapping_sub(1)) else { continue };
        let [before, after] = counting.snapshots(number);
        copy(&before)?;
        step(&walk.states[number - 1], event);
        copy(&after)?;
    }
    Ok(())
}

/// The effects of an event, by name: the node's fields, its timers, its messages, and whether it persisted something new.
fn effects_of(before: &State, event: &Event, after: &State) -> serde_json::Value {
    let (node, old, new) = (event.node(), before.view(), after.view());
    let mut effects = serde_json::Map::new();
    let mut add = |name: &str, text: String| effects.insert(name.to_owned(), text.into());
    if let Some(Value::Record { fields, .. }) = new.any_node(node).map(|node| node.value()) {
        for (name, value) in fields {
            add(&format!(".{name}"), value.to_string());
        }
    }
    let sent = search::record::new_messages(before, after, node);
    add("sent", format!("{sent:?}"));
    add("timers", format!("{:?}", new.timers(node)));
    add("persisted", (old.durable(node) != new.durable(node)).to_string());
    effects.into()
}
