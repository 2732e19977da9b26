//! Settles the result of each test of a suite, from everything that the harness and its surroundings say.

use std::collections::{BTreeMap, BTreeSet};

use format::Judgement;

use crate::grade::run::slot::Run;
use crate::grade::store::grades::{SuiteGrade, Worth, cause};
use crate::results::{self, Record};
use crate::sandbox::End;

/// The exit code of a harness when some test did not pass.
const HARNESS_FAILED: i32 = 101;

/// Returns one record for each test, whatever the submission did to the harness. If the time of the whole submission was over
/// when the suite ended (`spent`), tests that did not run are not its fault.
pub(crate) fn settle(suite: &str, worth: &[Worth], run: &Run, spent: bool) -> SuiteGrade {
    let tampered = |why: String| SuiteGrade {
        problem: Some(format!(
            "the results contradict each other, so nothing counts until a person has looked: {why}"
        )),
        ..SuiteGrade::without_run(suite, worth, Judgement::Inconclusive, cause::TAMPERED, &why)
    };
    let text = match &run.ended.told {
        Ok(text) => text,
        Err(wrong) => return tampered(wrong.clone()),
    };
    let mut records = match results::parse(text) {
        Ok(records) => records,
        Err(error) => return tampered(format!("{error:#}")),
    };
    let known: BTreeMap<&str, f64> = worth.iter().map(|worth| (worth.test.as_str(), worth.points)).collect();
    if let Some(record) =
        records.iter().find(|record| known.get(record.test.as_str()) != Some(&record.points))
    {
        return tampered(format!("unknown test `{}` of {} points", record.test, record.points));
    }
    let place = |record: &Record| worth.iter().position(|worth| worth.test == record.test);
    let have: BTreeSet<String> = records.iter().map(|record| record.test.clone()).collect();
    let missing: Vec<&Worth> = worth.iter().filter(|worth| !have.contains(&worth.test)).collect();
    if let Some(why) = disagrees(run, text, &records, missing.is_empty()) {
        return tampered(why);
    }
    if run.ended.end == End::TimedOut && spent {
        let why = format!("there was no time left to end `{suite}`, so its other tests are not decided");
        let not_run = |worth: &Worth| worth.record(Judgement::Inconclusive, cause::NOT_RUN, &why);
        records.extend(missing.into_iter().map(not_run));
        records.sort_by_key(place);
        return SuiteGrade { suite: suite.to_owned(), problem: Some(why), tests: records };
    }
    let stopped = match run.ended.end {
        End::Exited(_) => None,
        End::TimedOut => Some(("timed-out", "the suite took too long and was stopped")),
        End::OutOfMemory => Some(("out-of-memory", "all processes together took too much memory")),
        End::TooManyProcesses => Some(("too-many-processes", "it had too many processes or threads")),
        End::TooMuchOutput => Some(("too-much-output", "it printed too much and was stopped")),
        End::Stopped => Some(("too-many-files", "it wrote too much into files and was stopped")),
    };
    if let Some((cause, why)) = stopped {
        records.extend(missing.into_iter().map(|worth| worth.record(Judgement::Fail, cause, why)));
    }
    records.sort_by_key(place);
    let problem = stopped.map(|(_, why)| why.to_owned());
    SuiteGrade { suite: suite.to_owned(), problem, tests: records }
}

/// Returns a contradiction between the results that the harness sent, its exit code, and the file in which it writes them as
/// well. No handler causes one by mistake.
fn disagrees(run: &Run, told: &str, records: &[Record], all: bool) -> Option<String> {
    let written = run.written.as_deref().unwrap_or_default();
    // The harness may have been stopped in the middle of the last line. The first line is not a record.
    let whole = written.rfind('\n').map_or("", |end| &written[..end]);
    let written: Vec<&str> = whole.lines().skip(1).collect();
    let known: BTreeSet<&str> = told.lines().collect();
    if let Some(line) = written.iter().find(|line| !known.contains(*line)) {
        let line: String = line.chars().take(200).collect();
        return Some(format!("the file of results has a line that the harness did not send: `{line}`"));
    }
    let End::Exited(code) = run.ended.end else { return None };
    let passed = records.iter().all(Record::passes);
    match code {
        0 | HARNESS_FAILED if !all => Some("the harness ended without results of some tests".to_owned()),
        0 | HARNESS_FAILED if (code == 0) != passed => {
            Some(format!("the harness ended with {code}, which contradicts its results"))
        }
        0 | HARNESS_FAILED if written.len() != known.len() => {
            Some("the file of results lacks lines that the harness wrote".to_owned())
        }
        0 | HARNESS_FAILED => None,
        _ => Some(format!("the harness ended with {code}: it was killed, or could not write")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sandbox::Ended;

    fn settled(told: Result<&str, &str>, written: Option<&str>, end: End) -> String {
        settled_when(told, written, end, false)
    }

    fn settled_when(told: Result<&str, &str>, written: Option<&str>, end: End, spent: bool) -> String {
        let worth = |test: &str| Worth { test: test.to_owned(), points: 5.0, hidden: false };
        let told = told.map(str::to_owned).map_err(str::to_owned);
        let ended =
            Ended { end, stdout: String::new(), stderr: String::new(), told, spent: Default::default() };
        let run = Run { ended, written: written.map(|written| format!("{{\"record\":\"run\"}}\n{written}")) };
        let grade = settle("part1", &[worth("t01"), worth("t02")], &run, spent);
        let tests: Vec<String> = grade
            .tests
            .iter()
            .map(|test| {
                format!(
                    "{} {} {} {}",
                    test.test,
                    test.verdict.word(),
                    test.cause.as_deref().unwrap_or("-"),
                    test.earned
                )
            })
            .collect();
        format!("{}\n{}", tests.join("\n"), grade.problem.unwrap_or_default())
    }

    /// The same in the file.
    fn honest(told: &str, end: End) -> String {
        settled(Ok(told), Some(told), end)
    }

    const PASS: &str = r#"{"record":"test","test":"t01","verdict":"pass","points":5,"earned":5}"#;

    #[test]
    fn every_test_has_one_record() {
        let both = format!("{PASS}\n{}\n", PASS.replace("t01", "t02"));
        insta::assert_snapshot!(honest(&both, End::Exited(0)), @"
        t01 pass - 5
        t02 pass - 5
        ");
        insta::assert_snapshot!(honest(&format!("{PASS}\n"), End::TimedOut), @"
        t01 pass - 5
        t02 fail timed-out 0
        the suite took too long and was stopped
        ");
        // The time was not the suite's but the whole submission's.
        let one = format!("{PASS}\n");
        insta::assert_snapshot!(settled_when(Ok(&one), Some(&one), End::TimedOut, true), @"
        t01 pass - 5
        t02 inconclusive not-run 0
        there was no time left to end `part1`, so its other tests are not decided
        ");
        // It was stopped between the two, or while it wrote into the file.
        for written in ["".to_owned(), PASS[..40].to_owned(), format!("{PASS}\n{{\"record\":\"te")] {
            insta::allow_duplicates! {insta::assert_snapshot!(settled(Ok(&format!("{PASS}\n")), Some(&written), End::TooMuchOutput), @"
            t01 pass - 5
            t02 fail too-much-output 0
            it printed too much and was stopped
            ");}
        }
        insta::assert_snapshot!(settled(Ok(""), None, End::OutOfMemory), @"
        t01 fail out-of-memory 0
        t02 fail out-of-memory 0
        all processes together took too much memory
        ");
    }

    #[test]
    fn forged_results_count_for_nothing() {
        let one = format!("{PASS}\n");
        let both = format!("{PASS}\n{}\n", PASS.replace("t01", "t02"));
        let fails =
            one.replace("t01", "t02").replace("pass", "fail").replace(r#""earned":5"#, r#""earned":0"#);
        let half = format!("{one}{fails}");
        let why = |told: Result<&str, &str>, written: Option<&str>, end: End| {
            let all = settled(told, written, end);
            let (records, why) = all.rsplit_once('\n').unwrap();
            assert_eq!(records, "t01 inconclusive tampered 0\nt02 inconclusive tampered 0");
            why.strip_prefix(
                "the results contradict each other, so nothing counts until a person has looked: ",
            )
            .unwrap()
            .to_owned()
        };
        let twice = format!("{one}{one}");
        insta::assert_snapshot!(why(Ok(&twice), Some(&twice), End::Exited(0)), @"line 2: a second record for `t01`");
        insta::assert_snapshot!(why(Ok(&PASS.replace('5', "500")), None, End::Exited(0)), @"unknown test `t01` of 500 points");
        insta::assert_snapshot!(why(Err("the word is wrong"), Some(&both), End::Stopped), @"the word is wrong");
        // Forged in the file, whatever became of the harness.
        for end in [End::Exited(101), End::Exited(70), End::TooMuchOutput, End::OutOfMemory, End::TimedOut] {
            insta::allow_duplicates! {insta::assert_snapshot!(why(Ok(&one), Some(&both), end), @r#"the file of results has a line that the harness did not send: `{"record":"test","test":"t02","verdict":"pass","points":5,"earned":5}`"#);}
        }
        insta::assert_snapshot!(why(Ok(&half), Some(&half), End::Exited(70)), @"the harness ended with 70: it was killed, or could not write");
        insta::assert_snapshot!(why(Ok(&half), Some(&half), End::Exited(137)), @"the harness ended with 137: it was killed, or could not write");
        insta::assert_snapshot!(why(Ok(&one), Some(&one), End::Exited(0)), @"the harness ended without results of some tests");
        insta::assert_snapshot!(why(Ok(&half), Some(&half), End::Exited(0)), @"the harness ended with 0, which contradicts its results");
        insta::assert_snapshot!(why(Ok(&both), Some(&both), End::Exited(101)), @"the harness ended with 101, which contradicts its results");
        insta::assert_snapshot!(why(Ok(&both), Some(&one), End::Exited(0)), @"the file of results lacks lines that the harness wrote");
        insta::assert_snapshot!(why(Ok(&both), None, End::Exited(0)), @"the file of results lacks lines that the harness wrote");
    }
}
