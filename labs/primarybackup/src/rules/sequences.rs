//! The step at which a primary and its backup parted ways, if they have executed different sequences of appends.

use framework::testing::Value;
use framework::testing::predicate::{Breach, Execution};
use framework::{Address, Node};

use crate::excerpt::around_difference;
use crate::inspect::InspectServer;
use crate::rules::transfers::value;

/// Explains why the backup can never have `result`, which the primary sent in an event. `None` if the backup only lags behind, or if the
/// stores do not show where the two parted.
pub(super) fn parting<S: Node + InspectServer>(
    path: &Execution<'_>,
    sent: usize,
    backup: Address,
    key: &str,
    result: &str,
) -> Option<Breach> {
    let primary = path.event(sent).node();
    let copy = |at: usize| value::<S>(path, at, backup, key);
    let differs = |at: &usize| copy(*at).is_some_and(|copy| !result.starts_with(&copy));
    let parted = path.events_at(backup, sent).rev().take_while(differs).last()?;
    let (_, asked) = path.received(parted).filter(|(update, _)| update.from == primary)?;
    let view = |at: usize| path.after(at).node::<S>(primary).map(S::view);
    if view(asked) != view(sent) {
        return None;
    }

    // The backup is right to execute what it is sent, so a primary that keeps no trace of that append is the one that is wrong.
    let after = copy(parted)?;
    let append = after.strip_prefix(&copy(parted - 1)?)?;
    let remembers = |at: usize| {
        let fields = Value::of(path.after(at).node::<S>(primary)?);
        Some(
            fields.parts().iter().any(|(_, part)| matches!(part, Value::Text(text) if text.contains(append))),
        )
    };
    let drops = |at: &usize| *at > asked && remembers(at - 1) != Some(false) && remembers(*at) == Some(false);
    let dropped = path.events_at(primary, sent).find(drops)?;

    let verb = if remembers(dropped - 1).is_some() { "dropped" } else { "restarted without" };
    let [own, other] = around_difference([result, &copy(sent)?]);
    let reason = format!(
        "{primary} {verb} the append of `{append}`, which it had sent to its backup {backup}, so the two executed different \
         sequences: `{own}` and `{other}`"
    );
    Some(Breach::at(dropped, reason))
}
