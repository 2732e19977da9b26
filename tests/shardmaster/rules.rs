//! The rules of the page, as checks of one command and of the configuration that it has created.

use shardmaster::{Configuration, MasterCommand};
use testkit::{Failed, check};

/// Returns why a command must be refused in this configuration, if it must.
pub(super) fn refusal(latest: &Configuration, command: &MasterCommand) -> Option<&'static str> {
    use MasterCommand::{Join, Leave, Move};
    let has_joined = |group| latest.groups.contains_key(group);
    match command {
        Join { group, .. } if has_joined(group) => Some("the group takes part already"),
        Leave { group } | Move { group, .. } if !has_joined(group) => Some("the group does not take part"),
        Leave { .. } if latest.groups.len() == 1 => Some("no other group could take its shards"),
        Move { shard, .. } if !latest.shards.contains_key(shard) => Some("there is no such shard"),
        Move { shard, group } if latest.shards[shard] == *group => {
            Some("the shard belongs to the group already")
        }
        _ => None,
    }
}

/// Checks the configuration that an accepted command has created.
pub(super) fn check_transition(
    before: &Configuration,
    command: &MasterCommand,
    now: &Configuration,
    shard_count: u16,
) -> Result<(), Failed> {
    let number = before.number + 1;
    check!(now.number == number, "the latest configuration has number {}, expected {number}", now.number);
    let mut groups = before.groups.clone();
    match command {
        MasterCommand::Join { group, servers } => drop(groups.insert(*group, servers.clone())),
        MasterCommand::Leave { group } => drop(groups.remove(group)),
        _ => {}
    }
    check!(now.groups == groups, "the groups are {:?}, expected {groups:?}", now.groups);
    check_complete(now, shard_count)?;

    let moved = now.shards.iter().filter(|(shard, owner)| before.shards.get(shard) != Some(owner)).count();
    if let MasterCommand::Move { shard, group } = command {
        check!(
            moved == 1 && now.shards.get(shard) == Some(group),
            "shard {shard} must move to group {group}, and no other shard may move: {before} was followed by {now}"
        );
        return Ok(());
    }
    let sizes = groups.keys().map(|group| now.shards_of(*group).count());
    let least = sizes.clone().min().unwrap_or_default();
    let most = sizes.max().unwrap_or_default();
    check!(
        most <= least + 1,
        "the shards are unbalanced: one group has {most} and another one {least} in {now}"
    );
    let needed = fewest_moves(before, now);
    check!(
        moved == needed,
        "{moved} shards have moved, and {needed} would have been enough: {before} was followed by {now}"
    );
    Ok(())
}

/// Checks that each shard belongs to a group that takes part.
fn check_complete(now: &Configuration, shard_count: u16) -> Result<(), Failed> {
    check!(
        now.shards.keys().copied().eq(1..=shard_count),
        "the configuration has the shards {:?}, expected 1 to {shard_count}",
        now.shards.keys()
    );
    for (shard, owner) in &now.shards {
        check!(
            now.groups.contains_key(owner),
            "shard {shard} belongs to group {owner}, which does not take part: {now}"
        );
    }
    Ok(())
}

/// The least number of shards that have to move so that the groups of `now` have equally many, give or take one.
fn fewest_moves(before: &Configuration, now: &Configuration) -> usize {
    let shard_count = now.shards.len();
    let mut sizes: Vec<usize> = now.groups.keys().map(|group| before.shards_of(*group).count()).collect();
    // The largest groups keep one more, if the number of shards does not divide evenly.
    sizes.sort_unstable_by(|a, b| b.cmp(a));
    let (each, rest) = (shard_count / sizes.len(), shard_count % sizes.len());
    let keeps = |(position, size): (usize, &usize)| (*size).min(each + usize::from(position < rest));
    shard_count - sizes.iter().enumerate().map(keeps).sum::<usize>()
}
