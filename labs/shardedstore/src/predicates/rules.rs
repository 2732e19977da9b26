//! The rules that name the first wrong step of a counterexample. They decide no points.
//!
//! Each rule needs evidence in the path. Where a solution leaves a method of [`Inspect`] out, the rules that read it say nothing.

mod commands;
mod history;
mod locks;
mod moves;
mod results;
mod values;

use framework::Node;
use framework::testing::predicate::{Breach, Rule};

use crate::inspect::Inspect;
use history::History;
use values::Writes;

/// Returns the rules that name the first wrong step of a counterexample. Of those that one step breaks, the first is reported.
pub fn rules<S: Node + Inspect>() -> Vec<Rule> {
    let rule = |name: &str, check: fn(&History<'_>, usize) -> Option<Breach>| {
        Rule::new(name, move |path, number| check(&History::of::<S>(path), number)).windowed()
    };
    vec![
        rule("configuration numbers never decrease", moves::configuration_never_goes_back),
        rule("no configuration is skipped", moves::no_configuration_is_skipped),
        rule("a group takes over only its own shards", moves::only_own_shards_are_taken),
        rule("a shard is served in one place", moves::shard_is_in_one_place),
        rule("a shard is kept until its new owner has it", moves::shard_is_kept).of_obstacles(),
        rule("a shard contains every acknowledged append", |path, number| {
            values::arrive(path, number, Writes::Appends)
        }),
        rule("a shard arrives with its values", |path, number| values::arrive(path, number, Writes::Puts)),
        rule("applied appends are never lost", |path, number| values::stay(path, number, Writes::Appends)),
        rule("a value is replaced only by a later write", |path, number| {
            values::stay(path, number, Writes::Puts)
        }),
        rule("an append is applied once", values::append_is_applied_once),
        rule("a shard arrives with its locks", locks::locks_move_along),
        rule("only its holder writes a locked key", locks::locked_key_is_not_written),
        rule("a finished transaction takes no lock", locks::finished_transaction_takes_no_lock)
            .of_obstacles(),
        rule("a reply answers its request", results::reply_is_fresh),
        rule("a committed transaction has written or locked each key", locks::commit_is_atomic),
        rule("a read waits for a committed transaction", locks::locked_key_is_not_read),
        rule("a result comes from the owner's store", results::result_is_from_the_store),
    ]
}
