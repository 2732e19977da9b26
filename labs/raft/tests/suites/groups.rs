// INSTRUCTOR ONLY
//! A test that searches several groups judges each by its own properties, whichever group they were added for.

use designs::{Case, Ran};
use raftkit::{S1, S2, S3, S4, Script, Setup};
use testkit::{Failed, Judgement, Part, Reached, SearchTest, Test};

use crate::chosen::{DESIGN, OtherDesign};

pub(crate) fn cases() -> [Case; 2] {
    [
        Case::judged("groups::no_false_alarm", part, None, passes).with(DESIGN, "naive"),
        Case::explained("groups::still_checked", part, "t01", "only 2 of 4 voters")
            .with(DESIGN, "naive+HalfIsEnough"),
    ]
}

fn part() -> Part {
    Part::new("part2", "raft", "Two groups")
        .test(Test::search(1, "groups", "Both elect a leader", two_groups).points(1))
}

fn two_groups(search: &mut SearchTest) -> Result<Reached, Failed> {
    let four = Setup::<OtherDesign>::servers(4)?.start(search)?;
    let alone = Setup::<OtherDesign>::servers(1)?;
    alone.everything(search);
    let one = alone.start(search)?;

    let mut script = Script::<<OtherDesign as raft::Design>::Server>::new(search);
    let first = script.elect("server4 is leader", S4, &[S2, S3, S4], &four)?;
    script.elect("the only server is leader", S1, &[S1], &one)?;
    script.elect("server3 is leader", S3, &[S2, S3, S4], &first)
}

fn passes(_: &str, ran: &Ran) -> Result<(), libtest_mimic::Failed> {
    assert_eq!(ran.records[0].verdict, Judgement::Pass, "{}", ran.printed);
    Ok(())
}
