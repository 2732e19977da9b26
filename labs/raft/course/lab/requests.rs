//! Refuses the commands of `--admin` that cannot happen. A refusal also answers an administrator, so a search of them would pass.

use std::collections::BTreeSet;

use framework::Address;

use crate::admin::AdminCommand::{self, AddLearner, ChangeMembership, RemoveLearner, TransferLeadership};
use crate::configuration::numbers;

type Servers = BTreeSet<Address>;

/// Checks the commands of each administrator of a group that begins with these voters.
///
/// A command without effect may stand beside a change or a transfer that can happen, to test that the leader turns it down.
pub(super) fn check(members: &Servers, admins: &[Vec<AdminCommand>]) -> Result<(), String> {
    for admin in 0..admins.len() {
        check_new_voters(admin, admins, members)?;
    }

    let all = admins.concat();
    let can_happen = |command: &AdminCommand| {
        matches!(command, ChangeMembership { .. } | TransferLeadership(_))
            && obstacle(command, &all, members).is_none()
    };
    match all.iter().find_map(|command| obstacle(command, &all, members)) {
        Some(obstacle) if !all.iter().any(can_happen) => Err(format!(
            "in `--admin`, {obstacle}. To test such a command, add a change or a transfer that can happen"
        )),
        _ => Ok(()),
    }
}

/// Checks that one administrator makes only learners voters. The others may add a learner at any time.
fn check_new_voters(admin: usize, admins: &[Vec<AdminCommand>], members: &Servers) -> Result<(), String> {
    let others = [&admins[..admin], &admins[admin + 1..]].concat().concat();
    let mut present = members.clone();
    let mut learners = Servers::new();

    for command in &admins[admin] {
        match command {
            AddLearner(server) => _ = learners.insert(*server),
            RemoveLearner(server) => _ = learners.remove(server),
            ChangeMembership { voters, retain } if !voters.is_empty() => {
                let mut strangers = &(voters - &present) - &learners;
                strangers.retain(|server| !others.contains(&AddLearner(*server)));
                if !strangers.is_empty() {
                    let missing = strangers.iter().filter_map(|server| server.number());
                    return Err(format!(
                        "only a learner can become a voter: in `--admin`, put `{}` before the change to {}",
                        String::from_iter(missing.map(|number| format!("LEARN:{number};"))),
                        numbers(voters)
                    ));
                }

                if *retain {
                    learners.append(&mut present);
                }
                learners = &learners - voters;
                present.clone_from(voters);
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns why a command has no effect in any order of `all` commands.
fn obstacle(command: &AdminCommand, all: &[AdminCommand], members: &Servers) -> Option<String> {
    let mut groups = vec![members];
    let mut retains = false;
    for other in all {
        if let ChangeMembership { voters, retain } = other
            && !voters.is_empty()
        {
            groups.push(voters);
            retains |= retain;
        }
    }

    match command {
        ChangeMembership { voters, .. } if voters.is_empty() => Some("a change names no voters".to_owned()),
        ChangeMembership { voters, .. } if groups.iter().all(|group| *group == voters) => {
            Some(format!("{} are the voters already", numbers(voters)))
        }
        TransferLeadership(server) if !groups.iter().any(|group| group.contains(server)) => {
            Some(format!("{server} is never a voter, so it cannot become leader"))
        }
        AddLearner(server) if groups.iter().all(|group| group.contains(server)) => {
            Some(format!("{server} is always a voter, so it cannot become a learner"))
        }
        RemoveLearner(server) if !retains && !all.contains(&AddLearner(*server)) => {
            Some(format!("{server} is never a learner, so it cannot be forgotten"))
        }
        _ => None,
    }
}
