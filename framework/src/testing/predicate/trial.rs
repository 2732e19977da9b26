//! Handlers that a predicate or a test calls by hand, on a copy of a node.

use crate::context::with_picks;

/// Runs `handler` with the first option of each [choice](crate::Context::choose) that it reaches. It begins again after each new
/// choice, so it must make its own copy of the node.
pub fn with_first_options<R>(mut handler: impl FnMut() -> R) -> R {
    let mut picks = Vec::new();
    loop {
        match with_picks(picks, &mut handler) {
            Ok(result) => return result,
            Err(mut undecided) => {
                picks = undecided.picks;
                picks.push(undecided.options.swap_remove(0));
            }
        }
    }
}
