// INSTRUCTOR ONLY
//! The texts that students read after typical mistakes. Read each aloud before you accept a change.

use designs::{Case, Ran};
use libtest_mimic::Failed;

use crate::chosen::DESIGN;
use crate::suite;

/// The designs with the mistakes, each with a test that fails because of it.
const MISTAKES: [(&str, &str, &str); 15] = [
    ("naive+CountsOldVotes", "part2", "t13_search_stale_votes"),
    ("naive+AnswersEarly", "part3", "t14_search_two_commands"),
    ("naive+CountsOldTerms", "part3", "t17_search_figure8_counted"),
    ("batching+ComparesLengths", "part3", "t19_search_longer_log_of_an_earlier_term"),
    ("batching+ChecksIndexOnly", "part3", "t21_search_old_messages"),
    ("batching+CutsOff", "part3", "t21_search_old_messages"),
    ("batching+CutsOff", "part3", "t11_run_constant_repartition"),
    ("naive+AnswersOnce", "part3", "t12_unreliable_constant_repartition"),
    ("naive+SavesLate", "part4", "t07_search_vote_survives_crash"),
    ("naive+LosesVote", "part4", "t08_search_one_leader_a_term"),
    ("naive+KeepsTail", "part5", "t12_search_conflicting_tail"),
    ("batching+ReadsTooEarly", "part6", "t06_search_new_leader"),
    ("batching+AsksForNothing", "part7", "t07_search_prevote_keeps_term"),
    ("etcd-like+StandsTooEarly", "part7", "t12_search_transfer"),
    ("naive+TellsEarly", "part8", "t45_search_administrators_are_told"),
];

/// More of them, of which only the sentence of a rule is compared.
const EXPLAINED: [(&str, &str, &str, &str); 29] = [
    // The refusal is not on the way to the state nearest to the goal.
    (
        "batching+NeedsLongerLog",
        "part3",
        "t19_search_longer_log_of_an_earlier_term",
        "The path to a wrong step:",
    ),
    (
        "naive+NeverAborts",
        "part7",
        "t05_run_transfer_aborts",
        "a leadership transfer must end after a timeout",
    ),
    // The voter did what the request allowed.
    (
        "batching+OverstatesLog",
        "part7",
        "t07_search_prevote_keeps_term",
        "its request for pre-votes says otherwise",
    ),
    ("naive+NeverDoubts", "part7", "t11_search_check_quorum", "it would never step down"),
    (
        "batching+CommitsAtRestart",
        "part4",
        "t12_search_crash_at_any_moment",
        "as committed, which no leader had committed",
    ),
    // The event that violates an invariant about durability is the wrong one.
    ("streaming+LosesSnapshot", "part5", "t15_search_crash_alone", "violates `snapshots are persisted`"),
    // The run continues for long, but the trace keeps the state before the wrong step.
    ("naive+NeverAborts", "part7", "t05_run_transfer_aborts", "before event"),
    (
        "naive+WaitsBriefly",
        "part9",
        "t06_search_guided_clocks",
        "set a wait of 225ms that ended before an earlier lease",
    ),
    ("naive+WaitsInVain", "part9", "t06_search_guided_clocks", "held; its own wait, set in event"),
    ("batching+VoteBlocksPreVote", "part7", "t02_run_one_way_cut", "although it hears from no leader"),
    (
        "etcd-like+DropsOldPreVotes",
        "part7",
        "t09_search_still_live",
        "did not answer the pre-vote request of server1",
    ),
    (
        "naive+IgnoresRefusals",
        "part2",
        "t09_search_everyone_votes_again",
        "server1 stayed in term 1 on a message",
    ),
    (
        "naive+GapsDoNotPostpone",
        "part3",
        "t20_search_shorter_log_of_the_same_term",
        "did not postpone the election of server3",
    ),
    // The receiver cannot know better than the message.
    ("naive+RefusesInTermZero", "part2", "t09_search_everyone_votes_again", "says term 0"),
    ("naive+LeaderCampaigns", "part2", "t01_run_initial_election", "stops leading at its own timeout"),
    // The later leader is right to replace the entry.
    (
        "naive+CountsOldTerms",
        "part3",
        "t18_search_figure8_lost",
        "error: server1, leader in term 3, committed index 1",
    ),
    (
        "naive+IgnoresOptions",
        "part8",
        "t39_search_snapshot_undoes_a_change",
        "This test needs snapshots (part 5).",
    ),
    // The follower stores what it is sent.
    (
        "batching+SendsOwnEntries",
        "part3",
        "t20_search_shorter_log_of_the_same_term",
        "but its Append to server2 puts",
    ),
    // The server led an earlier term until this message.
    ("naive+SavesLate", "part4", "t10_search_removed_entries_stay_removed", "before it had persisted"),
    // The terms agree, so only the commands show the shift.
    ("batching+ShiftsEntries", "part3", "t11_run_constant_repartition", "of term 1 there"),
    ("batching+AppendsAgain", "part3", "t01_run_basic_agreement", "where its leader has no entry"),
    // A wrong message is the fault of the step that made it.
    ("etcd-like+SkipsOverlap", "part5", "t10_search_stale_snapshot", "acknowledged index"),
    ("batching+LabelsEarly", "part5", "t09_search_install_then_append", "made a snapshot that ends at index"),
    ("sixteen+RefusalsMatch", "part3", "t19_search_longer_log_of_an_earlier_term", "set its match index"),
    ("four+AssumesMatches", "part3", "t08_run_cut_off_leaders_come_back", "began to lead term"),
    ("four+TearsVote", "part4", "t07_search_vote_survives_crash", "with its vote of term 1"),
    // A stall is the fault of the event that changes nothing.
    (
        "four+IgnoresShortSnapshots",
        "part5",
        "t12_search_conflicting_tail",
        "takes nothing from this Snapshot",
    ),
    ("four+AcknowledgesOnce", "part3", "t26_search_guided", "does not acknowledge them"),
    (
        "naive+LeaverNeverStands",
        "part8",
        "t16_search_only_one_can_finish",
        "starts no election at this timeout",
    ),
];

/// A case for each mistake.
pub(crate) fn cases() -> Vec<Case> {
    let compared = MISTAKES.map(|(design, part, test)| {
        let name = format!("blocks::{design}::{part}::{}", &test[..3]);
        Case::judged(&name, suite(part), Some(test), compare).with(DESIGN, design)
    });
    let explained = EXPLAINED.into_iter().zip(1..).map(|((design, part, test, words), number)| {
        let name = format!("blocks::{design}::{part}::explained{number}");
        Case::explained(&name, suite(part), test, words).with(DESIGN, design)
    });
    let design = "batching+ComparesLengths";
    let screen = Case::judged("blocks::one_bug_takes_one_screen", suite("part3"), None, takes_one_screen);
    compared.into_iter().chain(explained).chain([screen.with(DESIGN, design)]).collect()
}

/// The README's bug fails several tests, and is explained at the first of them and once at the end.
fn takes_one_screen(_: &str, Ran { records, printed, .. }: &Ran) -> Result<(), Failed> {
    let rows = |text: &str| text.lines().map(|line| line.chars().count().div_ceil(100).max(1)).sum::<usize>();
    let (tests, summary) = printed.split_once("\npoints: ").ok_or_else(|| printed.clone())?;
    let (_, explanation) = summary.split_once("\nerror: ").ok_or_else(|| printed.clone())?;
    assert_eq!(tests.matches("\nerror: ").count(), 1, "{printed}");

    let failures = Vec::from_iter(records.iter().filter(|record| record.trace.is_some()));
    assert!(failures.len() > 1, "{printed}");
    for block in failures.iter().map(|record| record.block.join("\n")) {
        assert!(
            block.contains("whose log was behind its own") && !block.contains("also, in event"),
            "{block}"
        );
    }

    assert!(
        !explanation.contains("\nerror: ") && rows(explanation) <= 50 && rows(printed) <= 130,
        "{printed}"
    );
    Ok(())
}

fn compare(case: &str, ran: &Ran) -> Result<(), Failed> {
    let (name, record) = (case.trim_start_matches("blocks::").replace("::", "-"), &ran.records[0]);
    // Line numbers change with every edit of a design.
    let masked = |line: &String| {
        let rest = line.trim_start().trim_start_matches(char::is_numeric).trim_start();
        match rest.split_once(".rs:") {
            Some((path, rest)) => format!("  {path}.rs{}", rest.trim_start_matches(char::is_numeric)),
            None if rest.starts_with('|') && !line.starts_with("        ") => format!("  {rest}"),
            None => line.clone(),
        }
    };
    let block: Vec<String> = record.block.iter().map(masked).collect();
    insta::assert_snapshot!(name, block.join("\n"));
    Ok(())
}
