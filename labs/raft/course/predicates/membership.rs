//! The members of the group, and the ways in which they may change. (Section 6; Ongaro's dissertation, chapter 4)

use framework::Address;
use framework::testing::{Outcome, Predicate, StepPredicate, TestNode};

use crate::admin::{AdminCommand, AdminResponse};
use crate::configuration::Configuration;
use crate::inspect::{EntryKind, Inspect, Role};
use crate::predicates::quorum::{configurations, is_quorum, shortfall};
use crate::predicates::{Group, has_entry, term_at};

/// The number of equal configurations in a row that shows a leader in a loop. A few may answer repeated requests, or begin new terms.
const REPEATS_MAX: usize = 50;

/// A server uses the newest configuration in its log, committed or not, or else that of its snapshot. (Section 6, "a server
/// always uses the latest configuration in its log")
pub fn newest_configuration_is_used<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each("the newest configuration in the log is used", |server: Address, node: &N| {
        let (used, newest) = (node.configuration(), configurations(node).next());
        let in_log = newest.map(|(_, configuration)| configuration);
        if used == in_log {
            return Outcome::holds();
        }
        let name = |configuration: Option<&Configuration>| {
            let name = configuration.map_or("that it was created with".to_owned(), Configuration::to_string);
            format!("the configuration {name}")
        };
        let place = newest.map_or(String::new(), |(index, _)| format!(", at index {index}"));
        Outcome::fails(format!("{server} uses {}, but its log calls for {}{place}", name(used), name(in_log)))
            .blaming(server, "configuration")
            .blaming(server, "log")
    })
}

/// A configuration follows another only when its own majorities have committed the earlier one: one change at a time.
/// (Section 6, and the rule that the single-server changes of 2014 lacked)
pub fn earlier_configurations_are_committed<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("a new configuration is appended only after the previous one commits", move |view| {
        let mut servers = None;
        for (server, node) in view.nodes::<N>() {
            if node.configuration().is_none() {
                continue;
            }
            let mut all = configurations(node);
            let Some((newest, _)) = all.next() else { continue };
            for (index, configuration) in all {
                // The configuration of the snapshot was applied.
                let Some(entry) = node.entry(index) else { continue };
                let servers = servers.get_or_insert_with(|| group.look_at_all(view));
                if is_quorum(configuration, Group::holds(servers, index, entry.term)) {
                    continue;
                }
                let holders = Group::holders(servers, index, entry.term);
                return Outcome::fails(format!(
                    "{server} has a new configuration at index {newest}, although the previous one, at index {index}, is stored on {}",
                    shortfall(configuration, &holders)
                ))
                .blaming(server, "log");
            }
        }
        Outcome::holds()
    })
}

/// Configurations are well-formed: they have voters, a change of voters leads from C<sub>old</sub> by C<sub>old,new</sub> to
/// C<sub>new</sub> and ends there, and learners are not voters.
pub fn configurations_are_well_formed<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::for_each("voters change by joint consensus", move |server: Address, node: &N| {
        if node.configuration().is_none() {
            return Outcome::holds();
        }
        let all: Vec<(u64, &Configuration)> = configurations(node).collect();
        // A single voter needs only one event for each repeated request.
        if let Some([(index, newest), earlier @ ..]) = all.get(..REPEATS_MAX)
            && newest.voters.len() > 1
            && earlier.iter().all(|(_, other)| other == newest)
        {
            let reason = format!(
                "the log of {server} has {REPEATS_MAX} entries in a row with the configuration {newest}, up to index {index}"
            );
            return Outcome::fails(format!("{reason}: the change never ends")).blaming(server, "log");
        }
        for (position, (index, configuration)) in all.iter().enumerate() {
            let before = match all.get(position + 1) {
                Some((_, before)) => Some(*before),
                // The snapshot hides the configurations before its own.
                None if node.snapshot().is_some_and(|snapshot| snapshot.configuration.is_some()) => None,
                None => Some(&group.bootstrap),
            };
            if let Some(wrong) = wrong_in(configuration).or_else(|| wrong_after(before?, configuration)) {
                return Outcome::fails(format!(
                    "{server} has the configuration {configuration} at index {index}: {wrong}"
                ))
                .blaming(server, "log");
            }
        }
        Outcome::holds()
    })
}

fn wrong_in(configuration: &Configuration) -> Option<String> {
    let Configuration { voters, outgoing, learners, learners_next } = configuration;
    if voters.is_empty() {
        return Some("it has no voters".to_owned());
    }
    if let Some(both) = learners.iter().find(|learner| voters.contains(learner) || outgoing.contains(learner))
    {
        return Some(format!("{both} is both learner and voter"));
    }
    let next = learners_next.iter().find(|next| !outgoing.contains(next) || voters.contains(next));
    next.map(|next| {
        format!("{next} is in `learners_next`, which is only for the voters that a C_old,new removes")
    })
}

fn wrong_after(before: &Configuration, configuration: &Configuration) -> Option<String> {
    if configuration.is_joint() {
        if before.is_joint() {
            return Some(format!("the change before, {before}, is not over"));
        }
        return (configuration.outgoing != before.voters)
            .then(|| format!("its old voters are not those of the configuration before, {before}"));
    }
    if configuration.voters == before.voters {
        return None;
    }
    Some(if before.is_joint() {
        format!("the configuration before, {before}, leads to other voters")
    } else {
        format!(
            "its voters differ from the previous ones, {before}, without a joint configuration in between"
        )
    })
}

/// While a server leads in a later term, an earlier leader no longer has a majority of its configuration in its own term or
/// before: the two cannot both commit entries. (This fails when the group is split, long before two entries are committed)
pub fn one_active_leader<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("only one leader can commit", move |view| {
        let leaders = || view.nodes::<N>().filter(|(_, node)| node.role() == Role::Leader);
        if leaders().count() < 2 {
            return Outcome::holds();
        }
        let servers = group.look_at_all(view);
        for (old, node) in leaders() {
            let term = node.current_term();
            let Some((new, later)) = leaders().find(|(_, later)| later.current_term() > term) else {
                continue;
            };
            let configuration = group.latest_configuration(node);
            let stayed = |server: Address| {
                servers.iter().any(|(other, node)| *other == server && node.current_term() <= term)
            };
            if is_quorum(configuration, stayed) {
                return Outcome::fails(format!(
                    "{new} is leader in term {}, but {old}, leader in term {term}, still has a majority of {configuration}",
                    later.current_term()
                ))
                .blaming(old, "role")
                .blaming(new, "role");
            }
        }
        Outcome::holds()
    })
}

/// Only voters stand for election and lead: neither learners, nor servers that wait to be added, nor those that know that
/// they were removed. A server that was a voter until an entry that may still be lost is one. (Dissertation, 4.2.2)
pub fn only_voters_campaign<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    let votes = |configuration: &Configuration, server: Address| {
        configuration.voters.contains(&server) || configuration.outgoing.contains(&server)
    };
    Predicate::for_each("only voters start elections", move |server: Address, node: &N| {
        let role = match node.role() {
            Role::Follower => return Outcome::holds(),
            Role::PreCandidate => "asks for votes",
            Role::Candidate => "starts an election",
            // A removed leader leads until it has announced the change, and perhaps until its next timer; until then it may
            // accept commands. That it steps down in the end is a goal.
            Role::Leader => "leads",
        };
        let mut newest =
            configurations(node).map(|(_, configuration)| configuration).chain([&group.bootstrap]);
        let allowed = if node.role() == Role::Leader {
            let hidden = node.snapshot().is_some_and(|snapshot| snapshot.configuration.is_some());
            hidden || newest.any(|configuration| votes(configuration, server))
        } else {
            group.active_configurations(node).iter().any(|configuration| votes(configuration, server))
        };
        if allowed {
            return Outcome::holds();
        }
        Outcome::fails(format!(
            "{server} {role} in term {}, but is not a voter of its configuration, {}",
            node.current_term(),
            group.latest_configuration(node)
        ))
        .blaming(server, "role")
        .blaming(server, "log")
    })
}

/// A leader promotes only learners that have all entries which it knows to be committed. This is a rule of the lab; the dissertation (4.2.1)
/// tolerates a small lag.
pub fn new_voters_have_caught_up<N: TestNode + Inspect>(group: &Group<N>) -> StepPredicate {
    let group = group.clone();
    StepPredicate::new("new voters have caught up", move |step| {
        let leader = step.event.node();
        let problem = || {
            let after = step.after.node::<N>(leader).filter(|node| node.role() == Role::Leader)?;
            let before = step.before.node::<N>(leader)?;
            let (_, joint) = configurations(after)
                .next()
                .filter(|(index, new)| *index > before.last_index() && new.is_joint())?;
            let index = before.commit_index();
            let term = term_at(before, index)?;
            let lags = |voter: &&Address| {
                group.look(step.after, **voter).is_some_and(|node| !has_entry(node.as_ref(), index, term))
            };
            let voter = *joint.voters.difference(&joint.outgoing).find(lags)?;
            let reason =
                format!("{leader} makes {voter} a voter, which lacks the committed entry at index {index}");
            Some(Outcome::fails(reason).blaming(leader, "log").blaming(voter, "log"))
        };
        problem().unwrap_or_else(Outcome::holds)
    })
}

/// If an administrator has the result `Ok` for a change of voters, the change is committed: its C<sub>new</sub> is in the
/// logs of a majority of the new voters. Groups in which a server has discarded the beginning of its log are not judged.
pub fn finished_changes_are_committed<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("acknowledged membership changes are stored on a majority", move |view| {
        for worker in view.workers() {
            let results = worker.results::<AdminResponse>().unwrap_or_default();
            for i in (0..results.len()).filter(|i| results[*i] == AdminResponse::Ok) {
                let Some(AdminCommand::ChangeMembership { voters, .. }) = worker.command(i) else { continue };
                let servers = group.look_at_all(view);
                if voters == group.bootstrap.voters || servers.iter().any(|(_, node)| node.first_index() > 1)
                {
                    continue;
                }
                let committed = servers.iter().any(|(_, node)| {
                    (1..=node.last_index()).any(|index| {
                        let Some(entry) = node.entry(index) else { return false };
                        let EntryKind::Configuration(configuration) = entry.kind else { return false };
                        if configuration.is_joint() || configuration.voters != voters {
                            return false;
                        }
                        let holders = Group::holders(&servers, index, entry.term);
                        is_quorum(configuration, |server| holders.contains(&server))
                    })
                });
                if !committed {
                    return Outcome::fails(format!(
                        "{} was told that its command {} is done, but no majority of {} has that configuration",
                        worker.address(),
                        i + 1,
                        Configuration::of(voters)
                    ))
                    .blaming(worker.address(), format!("results[{i}]"));
                }
            }
        }
        Outcome::holds()
    })
}

/// No log has a change more often than `commands`, those of all administrators, ask for it. Changes inside a snapshot are not seen.
pub fn changes_happen_once<N: TestNode + Inspect>(
    group: &Group<N>,
    commands: Vec<AdminCommand>,
) -> Predicate {
    let group = group.clone();
    Predicate::for_each("an administrator's command is executed once", move |server: Address, node: &N| {
        let mut unused: Vec<&AdminCommand> = commands.iter().collect();
        let bootstrap = (node.first_index() == 1).then_some((0, &group.bootstrap));
        let all: Vec<(u64, &Configuration)> = configurations(node).chain(bootstrap).collect();
        for [(index, new), (_, old)] in all.array_windows().rev() {
            if old.is_joint() || new == old {
                continue;
            }
            let is_cause = |command: &&AdminCommand| match command {
                AdminCommand::ChangeMembership { voters, .. } => new.is_joint() && *voters == new.voters,
                _ if new.is_joint() => false,
                AdminCommand::AddLearner(learner) => {
                    new.learners.contains(learner) && !old.learners.contains(learner)
                }
                AdminCommand::RemoveLearner(learner) => {
                    old.learners.contains(learner) && !new.learners.contains(learner)
                }
                _ => false,
            };
            if let Some(place) = unused.iter().position(is_cause) {
                unused.swap_remove(place);
            } else if commands.iter().any(|command| is_cause(&command)) {
                return Outcome::fails(format!(
                    "at index {index}, {server} goes from {old} to {new}, but the command for that was executed earlier in its log"
                ))
                .blaming(server, "log");
            }
        }
        Outcome::holds()
    })
}
