//! The kinds of mistakes that the rules find, and the failures that each usually leads to.
//!
//! A test ends at the first violation, so the causes of a property are few. A wrong `matchIndex` could lose a committed entry in the end,
//! but it violates `committed entries are in the logs of a majority` long before `leader completeness`.

use framework::testing::predicate::{Bearing, Symptom};

use self::Kind::{
    Append, Apply, Campaign, Count, Delay, Duty, Learn, Membership, OldTerm, Reply, Restart, Restriction,
    Snapshot, Victory, Vote,
};

/// The part of the protocol that a rule is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The server's term or vote.
    Vote,
    /// The comparison of logs in an election.
    Restriction,
    /// The role of a server in a term.
    Victory,
    /// The entries in a log.
    Append,
    /// A leader's count of replicas.
    Count,
    /// The commit of an entry of an earlier term.
    OldTerm,
    /// A commit index that a server learns from another.
    Learn,
    /// The store.
    Apply,
    /// The answer to a client.
    Reply,
    Restart,
    Snapshot,
    Membership,
    /// When a server campaigns or steps down. That alone is safe.
    Campaign,
    /// Something that only delays an election.
    Delay,
    /// Something that a server will never do.
    Duty,
}

impl Kind {
    pub(super) fn bearing(self, symptom: Symptom<'_>) -> Bearing {
        let causes = if let Symptom::Violation(property) = symptom { causes_of(property) } else { None };
        match (symptom, causes, self) {
            (_, Some(causes), _) if causes.contains(&self) => Bearing::Likely,
            (_, Some(_), Delay | Duty) | (Symptom::Fault, _, Delay | Duty) => Bearing::Unrelated,
            // The invariant of one scenario.
            (Symptom::Violation(_), None, Campaign | Delay | Duty) => Bearing::Possible,
            (Symptom::Violation(_), None, _) | (_, _, Duty) => Bearing::Likely,
            _ => Bearing::Possible,
        }
    }
}

/// The usual causes of a violation, besides the rule that has the property's name.
fn causes_of(property: &str) -> Option<&'static [Kind]> {
    Some(match property {
        "terms never decrease"
        | "one vote a term"
        | "only entries of its own term are committed by a leader"
        | "commit_index never decreases"
        | "last_applied never decreases"
        | "a message from the leader postpones the election" => &[],
        "a vote goes to a server that has reached its term" => &[Vote, Delay, Victory],
        "a new term is one's own election or another server's term"
        | "a message of an earlier term changes no term and no role" => &[Campaign],
        "leaders were candidates" => &[Victory],
        "election safety"
        | "a leader has the votes of a majority"
        | "a minority elects no leader"
        | "old votes elect no leader" => &[Vote, Victory, Restart, Membership],
        "a server with an outdated log gets no vote" => &[Restriction, Victory, Snapshot],
        "leader completeness" => &[Restriction, Victory, OldTerm, Restart, Snapshot, Membership],
        "log matching"
        | "leader append-only"
        | "terms never decrease along a log"
        | "a follower removes only entries that its leader lacks" => &[Append, Victory, Restart, Snapshot],
        "last_applied ≤ commit_index ≤ last index" => &[Append, Learn, Restart, Snapshot],
        "committed entries are in the logs of a majority"
        | "committed entries never change"
        | "state machine safety" => &[Append, Count, OldTerm, Learn, Victory, Restart, Snapshot, Membership],
        "a store is what the applied entries make of it" | "stores agree" => &[Apply, Restart, Snapshot],
        "clients got the expected results"
        | "results are linearizable"
        | "appends to one key are linearizable"
        | "finished writes are in the logs of a majority" => &[Reply, Apply, Restart, Snapshot],
        "term, vote and log are persisted" | "snapshots are persisted" => &[Restart],
        _ => return None,
    })
}
