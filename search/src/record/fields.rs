//! The fields of a node, as a trace shows them.

use std::time::Duration;

use framework::testing::{AnyNode, Value};

/// The field for a node's own time. No field of the node can have this name.
const CLOCK: &str = "(clock)";

pub(super) fn of(node: &dyn AnyNode) -> Value {
    let Some(time) = node.own_time() else { return node.value() };
    let (name, mut fields) = match node.value() {
        Value::Record { name, fields } => (name, fields),
        other => (String::new(), vec![("view".to_owned(), other)]),
    };
    // A record without fields is shown without quotes. It comes first, since a step lists only its first changes.
    fields.insert(0, (CLOCK.to_owned(), Value::Record { name: text(time), fields: Vec::new() }));
    Value::Record { name, fields }
}

/// Writes `0.151s`, or `1d 0.151s`.
fn text(time: Duration) -> String {
    const DAY: u64 = 24 * 3600;
    let seconds = format!("{}.{:03}s", time.as_secs() % DAY, time.subsec_millis());
    match time.as_secs() / DAY {
        0 => seconds,
        days => format!("{days}d {seconds}"),
    }
}
