//! Leaders and votes.

use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode};

use crate::inspect::{Inspect, Role};
use crate::predicates::Group;
use crate::predicates::quorum::{is_quorum, shortfall};

/// No two servers lead in the same term. (Figure 3, Election Safety, for leaders at the same time)
pub fn election_safety<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each_pair("election safety", |(a, first): (Address, &N), (b, second): (Address, &N)| {
        let term = first.current_term();
        if first.role() != Role::Leader || second.role() != Role::Leader || term != second.current_term() {
            return Outcome::holds();
        }
        Outcome::fails(format!("{a} and {b} are both leader in term {term}"))
            .blaming(a, "role")
            .blaming(b, "role")
    })
}

/// Every leader has the votes of a majority of the configuration that its log had when it was elected: these servers have
/// voted for it in its term, or are in a later one. A server that is down counts as it will be after its restart.
///
/// This fails at the first illegal victory, some steps before there are two leaders. (Section 5.2)
pub fn leader_has_majority<N: TestNode + Inspect>(group: &Group<N>) -> Predicate {
    let group = group.clone();
    Predicate::new("a leader has the votes of a majority", move |view| {
        for (leader, node) in view.nodes::<N>() {
            if node.role() != Role::Leader {
                continue;
            }
            let term = node.current_term();
            let Some(configuration) = group.electing(node) else { continue };
            let is_against = |voter: &N| {
                voter.current_term() < term
                    || (voter.current_term() == term && voter.voted_for() != Some(leader))
            };
            if is_quorum(configuration, |voter| {
                !group.look(view, voter).is_some_and(|voter| is_against(&voter))
            }) {
                continue;
            }
            let mut servers = group.look_at_all(view);
            servers.retain(|(server, _)| {
                configuration.voters.contains(server) || configuration.outgoing.contains(server)
            });
            let against: Vec<_> = servers.iter().filter(|(_, voter)| is_against(voter)).collect();
            let votes: Vec<String> = against
                .iter()
                .map(|(voter, node)| match (node.current_term(), node.voted_for()) {
                    (voter_term, _) if voter_term < term => {
                        format!("{voter} is still in term {voter_term}")
                    }
                    (_, Some(other)) => format!("{voter} voted for {other}"),
                    (_, None) => format!("{voter} has not voted"),
                })
                .collect();
            let mut possible = configuration.members();
            possible.retain(|voter| against.iter().all(|(other, _)| other != voter));
            let reason = format!(
                "{leader} is leader in term {term} without a majority ({}); its votes are at best {}",
                votes.join(", "),
                shortfall(configuration, &possible)
            );
            let outcome = Outcome::fails(reason).blaming(leader, "role");
            return against.iter().fold(outcome, |outcome, (voter, _)| outcome.blaming(*voter, "voted_for"));
        }
        Outcome::holds()
    })
}
