//! Compares the result of a suite with the expected one.

use libtest_mimic::Failed;
use testkit::{Judgement, TestRecord};

use crate::run::Ran;

/// Checks that every test passes.
pub(crate) fn passes(ran: &Ran) -> Result<(), Failed> {
    let failed = ran.records.iter().filter(|test| test.verdict != Judgement::Pass);
    let blocks: Vec<String> =
        failed.map(|test| format!("{}:\n{}", test.test, test.block.join("\n"))).collect();
    if blocks.is_empty() {
        return Ok(());
    }
    Err(format!("a correct design does not pass, so the suite is wrong\n{}", blocks.join("\n")).into())
}

/// Checks that some test fails. One that is only inconclusive has not seen the mistake.
pub(crate) fn fails(ran: &Ran, seed: u64) -> Result<(), Failed> {
    if ran.records.iter().any(|test| test.verdict == Judgement::Fail) {
        return Ok(());
    }
    Err(format!("with seed {seed}, no test fails this harmful mistake").into())
}

/// Checks that a trivial solution earns exactly these points.
pub(crate) fn earns(ran: &Ran, points: u32) -> Result<(), Failed> {
    let earned: u32 = ran.records.iter().map(|test| test.earned).sum();
    if earned == points {
        return Ok(());
    }
    let earning = ran.records.iter().filter(|test| test.earned > 0);
    let with: Vec<String> = earning.map(|test| format!("{} for {}", test.earned, test.test)).collect();
    Err(format!("a trivial solution earns {earned} points instead of {points}: {}", with.join(", ")).into())
}

/// Checks that the only test violates this property, or misses this goal.
pub(crate) fn detects(ran: &Ran, detector: &str) -> Result<(), Failed> {
    let test = &ran.records[0];
    let is_of_property = matches!(test.cause.as_deref(), Some("violated" | "goal-not-found"));
    if is_of_property && test.detector.as_deref() == Some(detector) {
        return Ok(());
    }
    let found = (test.word(), test.detector.as_deref().unwrap_or_default());
    Err(format!("`{}` ends with {found:?} instead of with `{detector}`", test.test).into())
}

/// Checks that two runs have equal results and traces, apart from the time that they took.
pub(crate) fn agree(first: &Ran, second: &Ran) -> Result<(), Failed> {
    let [own, others] = [first, second].map(untimed);
    if own != others {
        let pair = own.iter().zip(&others).find(|(own, other)| own != other);
        return Err(format!("the results differ: {pair:#?}").into());
    }

    match first.traces.iter().find(|(name, trace)| second.traces.get(*name) != Some(trace)) {
        Some((name, _)) => Err(format!("the traces `{name}` differ").into()),
        None => Ok(()),
    }
}

fn untimed(ran: &Ran) -> Vec<TestRecord> {
    let mut records = ran.records.clone();
    records.sort_by(|a, b| a.test.cmp(&b.test));
    for record in &mut records {
        record.seconds = None;
        for stage in &mut record.stages {
            stage.seconds = Default::default();
        }
    }
    records
}
