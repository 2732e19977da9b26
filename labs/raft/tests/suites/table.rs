// INSTRUCTOR ONLY
//! The table of designs and safety bugs: the suite of its part has to fail each bug in each design that it harms.

use designs::Case;
use raft_variants::variant::{Backup, Batch, Heartbeat, Install, Known};
use raft_variants::{ALL, Flaw, LIMITED, Variant};

use crate::chosen::DESIGN;
use crate::suite;

/// The bugs of each suite, with the tests that most likely fail them.
type Bugs = &'static [(Flaw, &'static [&'static str])];
const SUITES: [(&str, Bugs); 5] =
    [("part2", ELECTIONS), ("part3", LOGS), ("part4", PERSISTENCE), ("part5", SNAPSHOTS), ("part8", MEMBERS)];

const ELECTIONS: Bugs = &[
    (Flaw::VotesAgain, &["t10"]),
    (Flaw::ForgetsVote, &["t10"]),
    (Flaw::LoserForgetsVote, &["t08"]),
    (Flaw::CountsOldVotes, &["t13"]),
    (Flaw::HalfIsEnough, &["t11"]),
];

const LOGS: Bugs = &[
    (Flaw::LeadsOn, &["t19", "t20"]),
    (Flaw::VotesForAnyLog, &["t19"]),
    (Flaw::ComparesLengths, &["t19"]),
    (Flaw::ComparesTerms, &["t20"]),
    (Flaw::ObeysOldLeaders, &["t19"]),
    (Flaw::ChecksIndexOnly, &["t21"]),
    (Flaw::CutsOff, &["t21"]),
    (Flaw::OverwritesInPlace, &["t19"]),
    (Flaw::RollsBack, &["t08"]),
    (Flaw::AppendsAgain, &["t20"]),
    (Flaw::AcknowledgesAll, &["t08", "t21"]),
    (Flaw::TrustsCommit, &["t08", "t21"]),
    (Flaw::HeartbeatsCommit, &["t19"]),
    (Flaw::LowersCommit, &["t21"]),
    (Flaw::SkipsEntries, &["t21"]),
    (Flaw::SendsOwnEntries, &["t20"]),
    (Flaw::ShiftsEntries, &["t20"]),
    (Flaw::CountsOldTerms, &["t08", "t17"]),
    (Flaw::CountsOldAcknowledgments, &["t22"]),
    (Flaw::RefusalsMatch, &["t19", "t21"]),
    (Flaw::AnyAcknowledgmentMatches, &["t14"]),
    (Flaw::AssumesMatches, &["t08"]),
    (Flaw::AnswersEarly, &["t14"]),
];

const PERSISTENCE: Bugs = &[
    (Flaw::LosesVote, &["t07"]),
    (Flaw::SavesLate, &["t07"]),
    (Flaw::CampaignsUnsaved, &["t07"]),
    (Flaw::TermFromLog, &["t07"]),
    (Flaw::TearsVote, &["t07"]),
    (Flaw::SavesOnlyGrowth, &["t10"]),
    (Flaw::CommitsAtRestart, &["t09"]),
];

const SNAPSHOTS: Bugs = &[
    (Flaw::ForgetsClients, &["t03", "t14"]),
    (Flaw::KeepsTail, &["t12"]),
    (Flaw::DropsTail, &["t10", "t17"]),
    (Flaw::TakesOldSnapshots, &["t10"]),
    (Flaw::ComparesSnapshots, &["t10"]),
    (Flaw::SkipsOverlap, &["t10", "t17"]),
    (Flaw::AcknowledgesTail, &["t11", "t17"]),
    (Flaw::EmptyLogIsOld, &["t13"]),
    (Flaw::LabelsEarly, &["t09"]),
    (Flaw::LabelsWithOwnTerm, &["t03", "t13"]),
    (Flaw::LosesSnapshot, &["t15"]),
    (Flaw::InstallsUnsaved, &["t09"]),
];

const MEMBERS: Bugs = &[
    (Flaw::OneCount, &["t20"]),
    (Flaw::NewMajorityAlone, &["t22"]),
    (Flaw::OldMajorityAlone, &["t08", "t14"]),
    (Flaw::LearnersCount, &["t23"]),
    (Flaw::LeaderCounts, &["t29"]),
    (Flaw::InForceLate, &["t19"]),
    (Flaw::NeverGoesBack, &["t35"]),
    (Flaw::ChangesAtAnyTime, &["t40"]),
    (Flaw::TellsEarly, &["t38", "t45"]),
    (Flaw::SkipsJoint, &["t19"]),
    (Flaw::LeavesJointEarly, &["t19"]),
    (Flaw::ElectsByCommitted, &["t22"]),
    (Flaw::CompactsNewestConfiguration, &["t38"]),
    (Flaw::RestartsUnchanged, &["t36"]),
];

pub(crate) fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for (part, bugs) in SUITES {
        for (flaw, likely) in bugs {
            for (base, _) in ALL.into_iter().chain(LIMITED).filter(|(_, design)| harms(*flaw, design)) {
                let design = &format!("{base}+{flaw:?}");
                let case = Case::killed(&format!("table::{design}::{part}"), suite(part), likely);
                cases.push(case.with(DESIGN, design));
            }
        }
    }
    cases
}

/// Whether a flaw makes a design wrong, with the features of its part. Each exception has the reason why it does not.
fn harms(flaw: Flaw, design: &Variant) -> bool {
    let sends_all = design.batch == Batch::All;
    let sends_one = design.batch == Batch::AtMost(1);
    let backs_up_far = matches!(design.backup, Backup::FirstOfTerm | Backup::Committed);
    let replaces = design.snapshots.install == Install::Replace;

    match flaw {
        // The design lacks the code that has the flaw.
        Flaw::HeartbeatsCommit => design.heartbeat == Heartbeat::Separate,
        Flaw::ShiftsEntries | Flaw::SkipsOverlap => !sends_one,
        Flaw::NeverGoesBack | Flaw::RestartsUnchanged => design.members.known == Known::List,
        Flaw::InForceLate => design.members.known == Known::Scan,
        // Every message reaches to the end of the leader's log, so no stale entry remains up to its commit index.
        Flaw::TrustsCommit => !sends_all,
        // With an empty entry, that end is of the leader's term: no stale entry follows it, and every acknowledgment covers it.
        Flaw::AcknowledgesAll | Flaw::CountsOldTerms => !(sends_all && design.noop),
        // A server that compares the logs for every request gives the vote that it has kept only to a worthy candidate.
        Flaw::TearsVote => design.trusts_own_vote,
        // A follower that has the snapshot's last entry keeps its log and its store.
        Flaw::ComparesSnapshots | Flaw::DropsTail => replaces,
        // A leader that backs up no further than the conflict sends a snapshot only if that replaces the whole log. It backs up further
        // after an answer to a request of an earlier term.
        Flaw::AcknowledgesTail => backs_up_far || !design.silent,
        _ => true,
    }
}
