//! Gradescope's `results.json` of one submission, for its author to read. Hidden tests leave no trace in what the author sees.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::Result;
use format::gradescope;
use serde_json::{Value, json};

use crate::grade::report::cluster;
use crate::grade::store::grades::{Graded, Grading, SuiteGrade, Visibility, total};
use crate::results::Record;

/// The largest part of a counterexample that is shown, in bytes and in lines.
const MOST_STEPS: usize = 16 << 10;
const MOST_LINES: usize = 300;

/// Returns the file. The traces are in `folder`.
pub(crate) fn results(graded: &Graded, grading: &Grading, folder: &Path) -> Result<String> {
    let mut tests = Vec::new();
    let mut problems: BTreeSet<String> = BTreeSet::new();
    let (mut earned, mut points, mut seconds) = (0.0, 0.0, 0.0);
    let mut any_hidden = false;
    for suite in &graded.suites {
        let hidden = hidden_tests(suite, grading);
        let section = section(&suite.suite, grading);
        // Students do not know the names of hidden suites.
        if suite.tests.iter().any(|record| !hidden.contains(record.test.as_str())) {
            problems.extend(problem(suite, grading));
        }
        for (record, position) in suite.tests.iter().zip(1..) {
            let is_hidden = hidden.contains(record.test.as_str());
            let visibility = grading.shown.of(is_hidden);
            if visibility == Visibility::Visible {
                (earned, points) = (total([earned, record.earned]), total([points, record.points]));
            } else {
                any_hidden = true;
            }
            seconds += record.seconds.unwrap_or_default();
            let mut test = test(suite, record, visibility, grading, folder);
            test["number"] = json!(format!("{section}.{}", record.number.unwrap_or(position)));
            tests.push(test);
        }
    }
    let mut output = graded.remarks(1.0);
    output.push(format!("Graded with handout {} ({:.12}).", grading.version, grading.hash));
    if any_hidden && points > 0.0 {
        // Gradescope itself shows no total where a test is hidden.
        output.push(format!("The tests that you see: {earned} of {points} points."));
    }
    output.extend(problems);
    output.extend(graded.comments.iter().map(|comment| format!("\n{comment}")));
    let extra = json!({ "handout": grading.version, "hash": grading.hash, "submission": graded.hash });
    let file = gradescope::file(&output.join("\n"), seconds, tests, extra)?;
    if graded.deductions.is_empty() && graded.awards.is_empty() {
        return Ok(file);
    }
    // This overrides the sum of the tests.
    let mut file: Value = serde_json::from_str(&file)?;
    file["score"] = json!(graded.earned());
    Ok(serde_json::to_string_pretty(&file)? + "\n")
}

/// Returns the number of a suite, the 3 of test `3.7`: that of its part, or one after all parts.
fn section(suite: &str, grading: &Grading) -> usize {
    let part = |name: &str| name.strip_prefix("part")?.parse::<usize>().ok();
    let last = grading.suites.keys().filter_map(|name| part(name)).max().unwrap_or(0);
    part(suite).unwrap_or_else(|| {
        last + grading.suites.keys().filter(|name| part(name).is_none() && name.as_str() <= suite).count()
    })
}

pub(super) fn hidden_tests<'a>(suite: &SuiteGrade, grading: &'a Grading) -> BTreeSet<&'a str> {
    let tests = grading.suites.get(&suite.suite).into_iter().flatten();
    tests.filter(|worth| worth.hidden).map(|worth| worth.test.as_str()).collect()
}

/// Returns one test. One that is never shown has no text at all; instructors find the text in the grader's own files.
fn test(
    suite: &SuiteGrade,
    record: &Record,
    visibility: Visibility,
    grading: &Grading,
    folder: &Path,
) -> Value {
    let name = format!("{} {}", suite.suite, record.test);
    let output = if visibility == Visibility::Hidden {
        String::new()
    } else {
        output(suite, record, grading, Some(folder))
    };
    let mut test = gradescope::test(&name, record, &output);
    test["visibility"] = json!(visibility);
    test
}

/// Returns the message about a whole suite.
pub(super) fn problem(suite: &SuiteGrade, grading: &Grading) -> Option<String> {
    let problem = suite.problem.as_deref()?;
    Some(if grading.has_hidden_files() { without_hidden(problem) } else { problem.to_owned() })
}

/// Returns the problem of a suite that was compiled beside hidden tests. The compiler is quoted only about the author's own files, because elsewhere
/// it quotes hidden tests.
fn without_hidden(problem: &str) -> String {
    let mut places = problem.lines().filter_map(|line| line.trim_start().strip_prefix("--> ")).peekable();
    let all_own = |place: &str| place.starts_with("labs/") && place.contains("/src/");
    if places.peek().is_some() && places.all(all_own) {
        return problem.to_owned();
    }
    let known = [
        "there was no time left",
        "the suite took too long",
        "all processes together took too much memory",
        "it had too many processes",
        "it printed too much",
    ];
    let found = known.iter().find(|words| problem.starts_with(**words)).map(|words| (*words).to_owned());
    found.unwrap_or_else(|| {
        "it could not be compiled with the course's tests, or did not run to their end".to_owned()
    })
}

/// Returns the text for the author: the remarks of instructors, then the text of the harness. With the `folder` of the transcripts it
/// has all steps, for readers who do not get the traces.
pub(super) fn output(
    suite: &SuiteGrade,
    record: &Record,
    grading: &Grading,
    folder: Option<&Path>,
) -> String {
    let waived = record.waived.as_deref().map(|why| {
        let before = record.earned_in_run.unwrap_or_default();
        format!("{} points, where the run earned {before}: {why}", record.earned)
    });
    let remarks: Vec<&str> = waived.as_deref().into_iter().chain(record.comment.as_deref()).collect();
    let hidden = hidden_tests(suite, grading);
    let public = suite.tests.iter().filter(|other| !hidden.contains(other.test.as_str()));
    let text = match cluster::explained_by(&suite.suite, record, public) {
        Some(best) => {
            let claim = record.claim.trim_end_matches('.');
            let message = super::shown(record.message.as_deref().unwrap_or_default());
            format!(
                "  {claim}.\n  {message}\n  The cause is most likely the one that is explained under {}.",
                best.test
            )
        }
        None => of_the_harness(suite, record, grading.has_hidden_files(), folder),
    };
    remarks.into_iter().chain((!text.is_empty()).then_some(&*text)).collect::<Vec<_>>().join("\n\n")
}

/// Returns the harness's text about a test.
fn of_the_harness(suite: &SuiteGrade, record: &Record, beside_hidden: bool, folder: Option<&Path>) -> String {
    if record.passes() {
        let claim = record.claim.trim_end_matches('.');
        return if claim.is_empty() { String::new() } else { format!("{claim}.") };
    }
    let mut text = match record.block.as_slice() {
        lines @ [_, ..] => {
            // The file was in a container that no longer exists.
            let kept = lines.iter().filter(|line| !line.trim_start().starts_with("Step through it: "));
            kept.map(String::as_str).collect::<Vec<_>>().join("\n")
        }
        [] => {
            // The grader's own message about a suite may quote hidden tests, too.
            let veiled = suite
                .problem
                .as_deref()
                .filter(|_| beside_hidden)
                .map(|problem| (problem, without_hidden(problem)));
            let veiled = veiled.filter(|(problem, shown)| problem != shown).map(|(_, shown)| shown);
            let message = veiled.or_else(|| record.message.clone());
            let words = [record.cause.clone(), record.detector.clone(), message];
            words.into_iter().flatten().collect::<Vec<_>>().join(": ")
        }
    };
    if let Some(steps) =
        record.transcript.as_ref().and_then(|path| fs::read_to_string(folder?.join(path)).ok())
    {
        text.push_str("\n\nThe whole counterexample:\n\n");
        // A transcript begins with the explanation, which the block has already.
        text.push_str(&beginning(steps.find("\nstep ").map_or(&steps, |first| &steps[first + 1..])));
    }
    text
}

/// Returns the first lines of a text, up to the limits.
fn beginning(text: &str) -> String {
    let mut shown = String::new();
    let mut left = text.lines();
    for line in left.by_ref().take(MOST_LINES) {
        if shown.len() + line.len() > MOST_STEPS {
            shown.push_str("…\n");
            return shown;
        }
        shown.push_str(line);
        shown.push('\n');
    }
    if left.next().is_some() {
        shown.push_str("…\n");
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::grade::store::grades::Worth;

    const SECRET: &str = "t05_run_secret";

    fn worth(test: &str, hidden: bool) -> Worth {
        Worth { test: test.to_owned(), points: 5.0, hidden }
    }

    fn grading() -> Grading {
        Grading::example([
            ("part1".to_owned(), vec![worth("t01_run_open", false), worth(SECRET, true)]),
            ("secret".to_owned(), vec![worth("t01_search_secret", true)]),
        ])
    }

    fn record(text: &str) -> Record {
        serde_json::from_str(text).unwrap()
    }

    fn graded(suites: Vec<(&str, Option<&str>, Vec<Record>)>) -> Graded {
        let suites = suites.into_iter().map(|(suite, problem, tests)| SuiteGrade {
            suite: suite.to_owned(),
            problem: problem.map(str::to_owned),
            tests,
        });
        Graded::example("ada", suites.collect())
    }

    /// Returns the part of a file that the author sees: all but the hidden tests.
    fn seen(file: &str) -> String {
        let mut file: Value = serde_json::from_str(file).unwrap();
        file["tests"].as_array_mut().unwrap().retain(|test| test["visibility"] == "visible");
        serde_json::to_string_pretty(&file).unwrap()
    }

    #[test]
    fn hidden_tests_count_and_are_not_seen() {
        let failed = |test: &str| {
            record(&format!(
                r#"{{"test":"{test}","verdict":"fail","cause":"violated","detector":"secret","points":5,"earned":0,
                     "number":5,"kind":"run","seconds":1.2,"block":["  The secret claim."],"trace":"traces/secret.json"}}"#
            ))
        };
        let open = record(
            r#"{"test":"t01_run_open","verdict":"pass","points":5,"earned":5,"number":1,"kind":"run","claim":"It answers","seconds":0.5}"#,
        );
        let compiler = "error[E0599]: no method `secret`\n --> tests/part1.rs:7:1\n7 | let secret = 1;";
        let graded = graded(vec![
            ("part1", Some(compiler), vec![open, failed(SECRET)]),
            ("secret", Some("error: secret"), vec![failed("t01_search_secret")]),
        ]);
        let file = results(&graded, &grading(), Path::new("/nowhere")).unwrap();
        let whole: Value = serde_json::from_str(&file).unwrap();
        let tests = whole["tests"].as_array().unwrap();
        let of = |key: &str| tests.iter().map(|test| test[key].clone()).collect::<Vec<_>>();
        assert_eq!(of("visibility"), ["visible", "hidden", "hidden"]);
        assert_eq!(of("max_score"), [5.0, 5.0, 5.0]);
        assert_eq!(of("output"), ["It answers.", "", ""]);
        assert!(!seen(&file).contains("secret"), "{}", seen(&file));
        assert!(seen(&file).contains("The tests that you see: 5 of 5 points."), "{}", seen(&file));
        assert_eq!(whole["execution_time"], 3.0);
        assert_eq!(of("number"), ["1.1", "1.5", "2.5"]);

        let mut later = grading();
        later.shown.hidden_visibility = Some(Visibility::AfterPublished);
        let file = results(&graded, &later, Path::new("/nowhere")).unwrap();
        let test = &serde_json::from_str::<Value>(&file).unwrap()["tests"][1];
        assert_eq!([&test["visibility"], &test["output"]], ["after_published", "  The secret claim."]);
        assert!(!seen(&file).contains("secret"), "{file}");
    }

    #[test]
    fn remarks_of_instructors_come_first() {
        let failed = record(
            r#"{"test":"t01_run_open","verdict":"fail","points":5,"earned":3,"earned_in_run":0,"waived":"nearly","comment":"Figure 2.",
                "block":["  It does not answer."]}"#,
        );
        let mut graded = graded(vec![("part1", None, vec![failed])]);
        graded.comments.push("Nice.".to_owned());
        let file: Value =
            serde_json::from_str(&results(&graded, &grading(), Path::new("")).unwrap()).unwrap();
        assert!(file["output"].as_str().unwrap().ends_with("\n\nNice."), "{file}");
        insta::assert_snapshot!(file["tests"][0]["output"].as_str().unwrap(), @"
        3 points, where the run earned 0: nearly

        Figure 2.

          It does not answer.
        ");
    }

    #[test]
    fn the_compiler_is_quoted_about_the_authors_own_files_only() {
        let refused = |why: &str| {
            let missing = format!(
                r#"{{"test":"t01_run_open","verdict":"fail","cause":"does-not-compile","points":5,"earned":0,"message":{}}}"#,
                serde_json::to_string(why.lines().next().unwrap()).unwrap()
            );
            let graded = graded(vec![("part1", Some(why), vec![record(&missing)])]);
            let file: Value =
                serde_json::from_str(&results(&graded, &grading(), Path::new("")).unwrap()).unwrap();
            format!("{}\n{}", file["output"].as_str().unwrap(), file["tests"][0]["output"].as_str().unwrap())
        };
        let own = refused("error[E0425]: no `n`\n  --> labs/echo/src/server.rs:3:1\n3 | n");
        assert_eq!((own.matches("3 | n").count(), own.matches("no `n`").count()), (1, 2), "{own}");
        let hidden = refused(
            "error[E0599]: no method `secret`\n  --> labs/echo/src/server.rs:3:1\n  --> tests/part1.rs:9:1",
        );
        assert!(!hidden.contains("secret") && hidden.contains("could not be compiled"), "{hidden}");
    }

    #[test]
    fn a_public_suite_does_not_quote_a_hidden_one_of_its_library() {
        let mut grading = grading();
        grading.suites.insert("part2".to_owned(), vec![worth("t01_run_open", false)]);
        let why = "error[E0599]: no method `secret`\n  --> tests/part1.rs:9:1";
        let refused = record(
            r#"{"test":"t01_run_open","verdict":"fail","points":5,"earned":0,"message":"no method `secret`"}"#,
        );

        let file = results(&graded(vec![("part2", Some(why), vec![refused])]), &grading, Path::new(""));
        let file = file.unwrap();
        assert!(!file.contains("secret") && file.contains("could not be compiled"), "{file}");
    }

    #[test]
    fn a_failure_is_the_block_and_the_whole_counterexample() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("steps.txt"), "1 a → b\n".repeat(400)).unwrap();
        let failed = record(
            r#"{"test":"t01_run_open","verdict":"fail","points":0,"earned":0,"steps":400,"transcript":"steps.txt","block":
               ["  It answers.","  Step through it: cargo lab show /out/x.json","  Run it again:    cargo test --test part1 t01"]}"#,
        );
        let graded = graded(vec![("part1", None, vec![failed])]);
        let file: Value =
            serde_json::from_str(&results(&graded, &grading(), folder.path()).unwrap()).unwrap();
        let test = &file["tests"][0];
        assert!(test.get("score").is_none() && test.get("max_score").is_none());
        let output = test["output"].as_str().unwrap();
        assert!(!output.contains("/out/"), "{output}");
        assert!(
            output.starts_with("  It answers.\n  Run it again:    cargo test --test part1 t01\n\nThe whole"),
            "{output}"
        );
        assert_eq!(output.matches("1 a → b").count(), MOST_LINES);
        assert!(output.ends_with("…\n"), "{output}");
    }
}
