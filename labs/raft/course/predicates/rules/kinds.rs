//! The kinds of mistakes that the rules find, and the failures to which each is known to be unrelated.
//!
//! The earliest breach of a safety rule is taken for the cause of a failure. The exceptions follow the paper's argument (Figure 3), which
//! proves each property from those before it: election safety, log matching, leader completeness, state machine safety. A mistake in a
//! later part does not violate an earlier property, so code with several bugs is not blamed for it. A property that is not listed rests
//! on all parts.

use framework::testing::predicate::{Bearing, Symptom};

/// The part of the protocol that a rule is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A part on which safety rests.
    Safety(Layer),
    /// When a server campaigns or steps down. That alone is safe.
    Campaign,
    /// Something that only delays an election.
    Delay,
    /// Something that a server will never do.
    Duty,
}

/// The parts on which safety rests, each on those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Layer {
    /// One handler by itself, which no other mistake makes wrong.
    Step,
    /// The state that survives a restart or a compaction.
    Disk,
    /// Terms, votes and roles.
    Election,
    /// The entries in a log.
    Log,
    /// The comparison of logs in an election.
    Restriction,
    /// Commit indexes, and the configurations whose majorities decide them.
    Commit,
    /// The store.
    Store,
    /// The answer to a client.
    Reply,
}

/// The properties that say when a server may change its term or its role.
const OF_CAMPAIGNS: [&str; 3] = [
    "a vote in term T goes to a candidate that has reached term T",
    "a term increases only by starting an election or by seeing a higher term",
    "a stale message changes neither term nor role",
];

impl Kind {
    /// `is_alone` says that the servers have no clients, as in part 2.
    pub(super) fn bearing(self, symptom: Symptom<'_>, is_alone: bool) -> Bearing {
        let property = if let Symptom::Violation(property) = symptom { property } else { "" };
        let last_layer = last_layer_of(property);

        match self {
            // Membership changes and snapshots let later parts act on earlier ones.
            Self::Safety(layer) if last_layer.is_some_and(|last| layer > last) => Bearing::Possible,
            // Elections need no commits, so their methods of `Inspect` may be unwritten.
            Self::Safety(layer) if is_alone && layer >= Layer::Commit && symptom == Symptom::Stall => {
                Bearing::Possible
            }
            Self::Safety(_) => Bearing::Likely,
            Self::Campaign | Self::Delay if OF_CAMPAIGNS.contains(&property) => Bearing::Likely,
            Self::Delay | Self::Duty if last_layer.is_some() || symptom == Symptom::Fault => {
                Bearing::Unrelated
            }
            Self::Duty if property.is_empty() => Bearing::Likely,
            Self::Campaign | Self::Delay | Self::Duty => Bearing::Possible,
        }
    }
}

/// The last part on which a property rests.
fn last_layer_of(property: &str) -> Option<Layer> {
    Some(match property {
        "terms never decrease"
        | "at most one vote per term"
        | "a leader counts replicas only for entries of its current term"
        | "commit_index never decreases"
        | "last_applied never decreases"
        | "a message from the leader postpones the election" => Layer::Step,
        "term, vote and log are persisted" | "snapshots are persisted" => Layer::Disk,
        "election safety"
        | "only a candidate becomes leader"
        | "a leader has the votes of a majority"
        | "a minority elects no leader"
        | "stale votes do not elect a leader" => Layer::Election,
        _ if OF_CAMPAIGNS.contains(&property) => Layer::Election,
        "log matching"
        | "leader append-only"
        | "terms never decrease along a log"
        | "a follower removes only entries that its leader lacks" => Layer::Log,
        "a server with an outdated log gets no vote" => Layer::Restriction,
        "leader completeness"
        | "last_applied ≤ commit_index ≤ last index"
        | "committed entries are in the logs of a majority"
        | "committed entries never change"
        | "state machine safety" => Layer::Commit,
        "the store matches the applied log entries" | "stores agree" => Layer::Store,
        "every client gets the right results"
        | "results are linearizable"
        | "appends to one key are linearizable"
        | "acknowledged writes are stored on a majority" => Layer::Reply,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bearing(kind: Kind, property: &str) -> Bearing {
        kind.bearing(Symptom::Violation(property), false)
    }

    #[test]
    fn a_mistake_causes_violations_of_its_own_layer_and_of_all_later_ones() {
        let wrong_vote = Kind::Safety(Layer::Restriction);
        for property in ["leader completeness", "state machine safety", "stores agree", "a new property"] {
            assert_eq!(bearing(wrong_vote, property), Bearing::Likely, "{property}");
        }
        assert_eq!(bearing(wrong_vote, "election safety"), Bearing::Possible);
        assert_eq!(wrong_vote.bearing(Symptom::Stall, false), Bearing::Likely);
    }

    #[test]
    fn a_leader_that_adopts_a_term_leads_it_without_an_election() {
        assert_eq!(
            bearing(Kind::Safety(Layer::Election), "only a candidate becomes leader"),
            Bearing::Likely
        );
    }

    #[test]
    fn a_delay_violates_no_safety_property() {
        assert_eq!(bearing(Kind::Delay, "state machine safety"), Bearing::Unrelated);
        assert_eq!(bearing(Kind::Duty, "a property of one scenario"), Bearing::Possible);
        assert_eq!(Kind::Duty.bearing(Symptom::Stall, false), Bearing::Likely);
    }
}
