//! Runs the suite that misbehaves, as cargo does, and checks its output and files.
#![cfg(test)]

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{self, Command, Output};
use std::sync::OnceLock;
use std::{env, fs};

use format::{Edition, Handout};
use tempfile::TempDir;
use testkit::{Judgement, TestRecord};
use trace::file::VerdictKind;

/// A workspace for one test.
fn folder() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    workspace(dir.path());
    dir
}

fn workspace(root: &Path) {
    fs::create_dir_all(root.join("labs/fixture")).unwrap();
    fs::write(root.join("Cargo.toml"), "").unwrap();
}

/// A call of the suite from the folder of its package, with short time limits.
fn suite(root: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_testkit-fixture"));
    for name in
        ["TESTKIT_OUT", "TESTKIT_SEED", "TESTKIT_RESUME", "NEXTEST_RUN_ID", "RUST_BACKTRACE", "COLUMNS"]
    {
        command.env_remove(name);
    }
    command.env_remove("CARGO_MANIFEST_DIR").current_dir(root.join("labs/fixture"));
    command.env("TESTKIT_TIME", "0.2").env("TESTKIT_FAILURES", "off").env("TESTKIT_SEED", "7").args(args);
    command
}

fn text(output: &Output) -> String {
    String::from_utf8(output.stdout.clone()).unwrap()
}

fn records(folder: &Path) -> Vec<TestRecord> {
    let lines = fs::read_to_string(folder.join("results.jsonl")).unwrap();
    lines.lines().skip(1).map(|line| serde_json::from_str(line).unwrap()).collect()
}

struct Whole {
    root: PathBuf,
    output: Output,
    records: Vec<TestRecord>,
}

/// One run of all tests, shared by several tests here.
fn whole() -> &'static Whole {
    static WHOLE: OnceLock<Whole> = OnceLock::new();
    WHOLE.get_or_init(|| {
        // It is never dropped, so it is in a folder that cargo clears. Parallel processes, as those of nextest, have
        // one each.
        let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("whole-{}", process::id()));
        let _not_there = fs::remove_dir_all(&root);
        workspace(&root);
        // As on a terminal, where lines are cut.
        let output = suite(&root, &[]).env("COLUMNS", "100").output().unwrap();
        let records = records(&root.join("target/grades/fixture"));
        Whole { root, output, records }
    })
}

fn record(number: u32) -> &'static TestRecord {
    whole().records.iter().find(|record| record.number == Some(number)).unwrap()
}

#[test]
fn an_ungraded_suite_shows_its_results_without_points_and_does_not_pass() {
    let dir = folder();
    let output = suite(dir.path(), &[]).env("FIXTURE_UNGRADED", "1").output().unwrap();
    let text = text(&output);
    assert_eq!(output.status.code(), Some(101), "{text}");
    assert!(text.contains("t01 ok") && text.contains("Graders use other code."), "{text}");
    assert!(text.contains("test result: FAILED. 2 passed") && text.contains("; no points;"), "{text}");
    assert!(!text.contains("points: ") && !text.contains("5/5"), "{text}");

    let records = records(&dir.path().join("target/grades/fixture"));
    assert_eq!(Vec::from_iter(records.iter().map(|record| record.earned)), [0, 0]);
}

#[test]
fn a_pass_is_quiet_and_names_what_its_limits_left_open_on_request() {
    let dir = folder();
    let printed = |args: &[&str]| {
        let printed = text(&suite(dir.path(), args).output().unwrap());
        Vec::from_iter(printed.split_whitespace()).join(" ")
    };

    let quiet = printed(&["t35"]);
    assert!(quiet.contains("t35 ok") && quiet.contains("Searches are bounded"), "{quiet}");
    assert!(!quiet.contains("not checked"), "{quiet}");
    let block = records(&dir.path().join("target/grades/fixture"))[0].block.concat();
    assert!(block.contains("not checked: all but the first"), "{block}");

    let whole = printed(&["t35", "--show-output"]);
    assert!(whole.contains("not checked: all but the first"), "{whole}");
    for count in [2, 11] {
        assert!(whole.contains(&format!("whether `client1 has {count} results` is possible")), "{whole}");
    }
}

#[test]
fn the_number_of_jobs_changes_no_row_record_or_trace() {
    let run = |jobs: &str| {
        let dir = folder();
        let tests = ["t01", "t02", "t12", "t13", "t14", "t22", "t25", "t33", "t34", "t37"];
        let printed =
            masked(&text(&suite(dir.path(), &tests).args(["--test-threads", jobs]).output().unwrap()));

        let mut records = records(&dir.path().join("target/grades/fixture"));
        let mut traces = Vec::new();
        for record in &mut records {
            record.seconds = None;
            record.stages.iter_mut().for_each(|stage| stage.seconds = 0.0);
            traces.extend(
                record.trace.iter().map(|path| trace::TraceFile::load(&dir.path().join(path)).unwrap().steps),
            );
        }
        (printed, records, traces)
    };

    let one = run("1");
    assert_eq!((one.1.len(), one.2.len()), (10, 6));
    assert!(one == run("4"), "{}", one.0);
}

#[test]
fn fail_fast_stops_at_the_first_failure_and_ends_the_running_tests() {
    for jobs in ["1", "3"] {
        let dir = folder();
        // t04 hangs until its time is up, which this factor puts off for hours.
        let mut suite = suite(dir.path(), &["t01", "t02", "t04", "--fail-fast", "--test-threads", jobs]);
        let output = suite.env("TESTKIT_TIME", "10000").output().unwrap();

        let ran = Vec::from_iter(
            records(&dir.path().join("target/grades/fixture")).iter().filter_map(|it| it.number),
        );
        assert_eq!((output.status.code(), ran), (Some(101), vec![1, 2]));
        assert_eq!(text(&output).matches("\nerror: ").count(), 1, "{}", text(&output));
        assert!(text(&output).contains("Stopped at the first failure"), "{}", text(&output));
    }
}

#[test]
fn the_first_failure_and_its_trace_do_not_wait_for_later_tests() {
    let dir = folder();
    // t16 hangs in a handler.
    let mut suite = suite(dir.path(), &["t13", "t16"]);
    let mut running = suite.env("TESTKIT_TIME", "10000").stdout(process::Stdio::piped()).spawn().unwrap();

    let mut lines = BufReader::new(running.stdout.take().unwrap()).lines().map(Result::unwrap);
    let has_cause = lines.any(|line| line.starts_with("error: violated"));
    let trace = lines.find_map(|line| Some(line.strip_prefix("  next: cargo lab show ")?.to_owned()));
    running.kill().unwrap();
    running.wait().unwrap();

    assert!(has_cause);
    assert_eq!(
        trace::TraceFile::load(&dir.path().join(trace.unwrap())).unwrap().verdict.kind,
        VerdictKind::Violated
    );
}

#[test]
fn a_word_that_fits_no_test_gets_a_suggestion() {
    let printed = text(&suite(folder().path(), &["t4"]).output().unwrap());
    assert!(printed.contains("no test matches `t4`; did you mean `t04`?"), "{printed}");
}

#[test]
#[cfg(target_os = "linux")]
fn a_test_without_memory_names_an_inherited_limit() {
    let root = folder();
    let mut command = Command::new("sh");
    command.args(["-c", "ulimit -v 245760; exec $0 t09", env!("CARGO_BIN_EXE_testkit-fixture")]);
    command.env_remove("CARGO_MANIFEST_DIR").current_dir(root.path().join("labs/fixture"));
    let printed = text(&command.output().unwrap());
    assert!(printed.contains("may use 256 MiB, but is granted only 240"), "{printed}");
}

/// Masks the parts of a text that differ from run to run: times, and the number of a thread.
fn masked(text: &str) -> String {
    let mut masked = String::new();
    for line in text.lines() {
        let mut line = line.to_owned();
        for (before, after) in
            [("points, ", " s)"), ("(", " s)"), ("finished in ", "s"), ("thread 'main' (", ")")]
        {
            if let Some(start) = line.rfind(before).map(|start| start + before.len())
                && let Some(len) = line[start..].find(after)
                && len > 0
                && line[start..start + len].bytes().all(|b| b.is_ascii_digit() || b == b'.')
            {
                line.replace_range(start..start + len, "…");
            }
        }
        masked.push_str(&line);
        masked.push('\n');
    }
    masked
}

#[test]
fn every_test_gets_its_verdict() {
    let mut verdicts: Vec<String> = whole()
        .records
        .iter()
        .map(|record| {
            let detector = record.detector.as_deref().unwrap_or("-");
            format!("{} {}/{} {} | {detector}", record.test, record.earned, record.points, record.word())
        })
        .collect();
    assert_eq!(whole().output.status.code(), Some(101));

    // Wine ends only the thread whose stack overflows, unless that is the main thread.
    if cfg!(windows) && env::var_os("WINEPREFIX").is_some() {
        let overflow = verdicts.iter_mut().find(|verdict| verdict.starts_with("t27_")).unwrap();
        *overflow = overflow.replace("handler-hung", "handler-died");
    }
    insta::assert_snapshot!(verdicts.join("\n"));
}

#[test]
fn without_traces_the_verdicts_are_the_same() {
    let traced: Vec<&TestRecord> = whole().records.iter().filter(|record| record.trace.is_some()).collect();
    let names: Vec<&str> = traced.iter().map(|record| record.test.as_str()).collect();
    assert!(["_run_", "_search_"].iter().all(|kind| names.iter().any(|name| name.contains(kind))));
    let root = folder();
    suite(root.path(), &names).env("TESTKIT_TRACES", "off").output().unwrap();
    let bare = records(&root.path().join("target/grades/fixture"));
    let verdict = |record: &TestRecord| (record.test.clone(), record.cause.clone(), record.detector.clone());
    assert_eq!(Vec::from_iter(bare.iter().map(verdict)), Vec::from_iter(traced.into_iter().map(verdict)));
    assert!(bare.iter().all(|record| record.trace.is_none()));
}

/// The records that the suite sends to a grader when some of its tests run, without the grader's word; and its exit
/// code.
#[cfg(unix)]
fn told(mut suite: Command) -> (Vec<TestRecord>, Option<i32>) {
    use std::io::{Read as _, Write as _};
    let (mut grader, end) = std::os::unix::net::UnixStream::pair().unwrap();
    grader.write_all(b"sesame\n").unwrap();
    suite.env("TESTKIT_CHANNEL", "stdin").stdin(std::os::fd::OwnedFd::from(end));
    let output = suite.output().unwrap();
    drop(suite);
    let mut said = String::new();
    grader.read_to_string(&mut said).unwrap();
    let record = |line: &str| serde_json::from_str(line.strip_prefix("sesame ").unwrap()).unwrap();
    (said.lines().map(record).collect(), output.status.code())
}

#[test]
#[cfg(unix)]
fn a_grader_gets_the_records_of_the_file() {
    let dir = folder();
    let root = dir.path();
    let (told, code) = told(suite(root, &["t01", "t02", "t08", "t12"]));
    let verdicts: Vec<&str> = told.iter().map(TestRecord::word).collect();
    assert_eq!((verdicts, code), (vec!["pass", "panicked", "exited", "pass"], Some(101)));
    assert_eq!(told, records(&root.join("target/grades/fixture")));
}

#[test]
#[cfg(unix)]
fn a_grader_gets_records_that_cannot_be_written() {
    let dir = folder();
    let root = dir.path();
    let file = root.join("target/grades/fixture/results.jsonl");
    let mut suite = suite(root, &["t01", "t32"]);
    suite.env("FIXTURE_LOCKS", &file);
    let (told, code) = told(suite);
    assert!(file.is_dir());
    let verdicts: Vec<&str> = told.iter().map(TestRecord::word).collect();
    assert_eq!((verdicts, code), (vec!["pass", "pass"], Some(70)));
}

#[test]
fn several_words_choose_tests() {
    let dir = folder();
    let root = dir.path();
    let names = |args: &[&str]| -> Vec<String> {
        let output = suite(root, args).output().unwrap();
        assert!(output.status.success());
        text(&output).lines().map(|line| line.split(':').next().unwrap().to_owned()).collect()
    };
    let all = names(&["--list"]);
    let (first, third) = (all[0].clone(), all[2].clone());
    assert_eq!(names(&["--list", "t01", &third]), [&*first, &*third]);
    assert_eq!(names(&["--exact", &third, "--list", "t01", "--color", "never"]), [&*third]);

    // The same words choose the tests that run.
    suite(root, &["t01", "t02"]).output().unwrap();
    let ran: Vec<u32> =
        records(&root.join("target/grades/fixture")).iter().filter_map(|record| record.number).collect();
    assert_eq!(ran, [1, 2]);
}

#[test]
#[cfg_attr(windows, ignore = "the snapshot has the commands and the messages of Unix")]
fn blocks_for_students() {
    // Random outcomes are not in the snapshot.
    let blocks: Vec<String> = whole()
        .records
        .iter()
        .filter(|record| record.verdict != Judgement::Pass && record.number != Some(19))
        .map(|record| format!("{}\n{}\n", record.test, record.block.join("\n")))
        .collect();
    insta::assert_snapshot!(masked(&blocks.join("\n")));
    for record in &whole().records {
        assert!(record.block.len() <= 50, "{} has {} lines", record.test, record.block.len());
        assert!(record.block.iter().all(|line| line.chars().count() <= 100), "{}", record.test);
    }
    let random = record(19).block.join("\n");
    assert!(random.contains("two runs on the same input differ"), "{random}");
}

#[test]
fn lines_are_cut_only_on_a_terminal() {
    let dir = folder();
    let block = |columns: Option<&str>| {
        let mut suite = suite(dir.path(), &["t16"]);
        if let Some(columns) = columns {
            suite.env("COLUMNS", columns);
        }
        suite.output().unwrap();
        records(&dir.path().join("target/grades/fixture"))[0].block.join("\n")
    };
    let end = "look for an infinite loop, or a call that blocks until another handler has run\n";
    assert!(block(None).contains(&format!("; {end}")), "{}", block(None));
    assert!(!block(Some("100")).contains(&format!("; {end}")));
}

#[test]
fn points_are_added_up_at_the_end() {
    let output = masked(&text(&whole().output));
    let rows = output
        .lines()
        .filter(|line| line.get(3..).is_some_and(|rest| line.starts_with('t') && rest.starts_with(' ')));
    let totals =
        output.lines().filter(|line| line.starts_with("points: ") || line.starts_with("test result: "));
    insta::assert_snapshot!(Vec::from_iter(rows.chain(totals)).join("\n"));
}

#[test]
#[cfg_attr(windows, ignore = "the snapshot has the commands and the messages of Unix")]
fn each_cause_is_explained_once_after_the_points() {
    let dir = folder();
    let output =
        suite(dir.path(), &["t02", "t13", "t14", "t15", "t20", "t21", "t24", "t25"]).output().unwrap();
    insta::assert_snapshot!(masked(&text(&output)));
}

#[test]
fn events_are_printed_for_a_single_test_or_on_request() {
    let traced = whole().records.iter().filter(|record| record.cause.as_deref() == Some("violated"));
    let names: Vec<&str> =
        traced.filter(|record| record.test.contains("_search_")).map(|record| &*record.test).collect();
    let dir = folder();
    let printed = |args: &[&str]| text(&suite(dir.path(), args).output().unwrap());
    let (both, asked, one) =
        (printed(&[names[0], "t01"]), printed(&[names[0], "t01", "--show-output"]), printed(&names[..1]));
    for (output, has_events) in [(both, false), (asked, true), (one, true)] {
        assert_eq!(output.contains(" to the failure"), has_events, "{output}");
        assert_eq!(output.matches("\nerror: ").count(), 1, "{output}");
    }
}

#[test]
fn the_trace_of_a_timeout_shows_the_command_that_is_not_answered() {
    let record = whole().records.iter().find(|record| record.test.starts_with("t38")).unwrap();
    let file = trace::TraceFile::load(&whole().root.join(record.trace.as_ref().unwrap())).unwrap();
    assert!(file.history.len() >= 599 && file.event_count() < 1_500, "{}", file.event_count());
    let block = record.block.join(" ");
    let block = block.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(block.contains("server1 receives Ask(301) from client1"), "{block}");
    assert!(block.contains("waiting: client1 gets no answer. In event"), "{block}");
}

#[test]
fn a_wrong_step_is_kept_although_its_rule_fires_after_the_saved_events() {
    let record = whole().records.iter().find(|record| record.test.starts_with("t39")).unwrap();
    let block = record.block.join("\n");
    assert!(
        block.contains("error: it began early") && block.contains("The first wrong step is event 3"),
        "{block}"
    );
}

#[test]
fn traces_can_be_stepped_through() {
    for record in whole().records.iter().filter(|record| record.trace.is_some()) {
        let path = whole().root.join(record.trace.as_ref().unwrap());
        let trace = trace::TraceFile::load(&path).unwrap();
        let short = record.test.split('_').next().unwrap();
        let seed = if cfg!(windows) { "$env:TESTKIT_SEED=7;" } else { "TESTKIT_SEED=7" };
        assert_eq!(trace.origin.command, format!("{seed} cargo test --test fixture {short}"));
        // A run names the way in which its handler died.
        let cause =
            record.cause.as_deref().map(|cause| if cause == "exited" { "handler-died" } else { cause });
        assert_eq!(Some(trace.verdict.kind.word()), cause, "{}", record.test);
        assert_eq!(record.steps, Some(trace.history.len() + trace.steps.len()), "{}", record.test);
    }
    for run in whole().records.iter().filter(|r| r.test.contains("_run_") && r.verdict != Judgement::Pass) {
        assert!(run.trace.is_some(), "{}", run.test);
    }
    let with_traces = whole().records.iter().filter(|record| record.trace.is_some()).count();
    assert!(with_traces >= 10, "{with_traces}");
}

#[test]
fn the_stages_of_a_test_are_the_chapters_of_its_trace() {
    let traced = whole().records.iter().filter(|record| record.trace.is_some() && record.stages.len() > 1);
    let mut most = 0;
    for record in traced {
        let trace = trace::TraceFile::load(&whole().root.join(record.trace.as_ref().unwrap())).unwrap();
        let (chapters, mut names) = (trace.stages(), record.stages.iter().map(|stage| &stage.name));
        assert!(chapters.iter().all(|chapter| names.any(|name| *name == chapter.name)), "{chapters:?}");
        most = most.max(chapters.len());
    }
    assert!(most > 1);
}

#[test]
#[cfg(target_os = "linux")]
fn every_process_of_a_test_is_ended() {
    record(11);
    let running = fs::read_dir("/proc").into_iter().flatten().filter_map(Result::ok).filter(|process| {
        let command = fs::read(process.path().join("cmdline")).unwrap_or_default();
        command.ends_with(b"testkit-fixture\0--linger\0")
    });
    // A zombie has no command line any more.
    assert_eq!(running.count(), 0);
}

#[test]
fn files_of_results_agree() {
    let folder = whole().root.join("target/grades/fixture");
    let json: serde_json::Value =
        serde_json::from_str(&fs::read_to_string(folder.join("results.json")).unwrap()).unwrap();
    let xml = fs::read_to_string(folder.join("junit.xml")).unwrap();
    let xml = roxmltree::Document::parse(&xml).unwrap();
    let csv = fs::read_to_string(folder.join("results.csv")).unwrap();
    let cases: Vec<_> = xml.descendants().filter(|node| node.has_tag_name("testcase")).collect();
    let tests = json["tests"].as_array().unwrap();
    let records = &whole().records;
    assert_eq!([cases.len(), tests.len(), csv.lines().count() - 1], [records.len(); 3]);
    for (i, record) in records.iter().enumerate() {
        assert_eq!(
            (cases[i].attribute("name"), &tests[i]["name"]),
            (Some(&*record.test), &(*record.test).into())
        );
        let marks =
            cases[i].children().filter(|node| node.has_tag_name("failure") || node.has_tag_name("error"));
        let status = if record.verdict == Judgement::Pass { "passed" } else { "failed" };
        assert_eq!((marks.count(), &tests[i]["status"]), (usize::from(status == "failed"), &status.into()));
        if record.points > 0 {
            assert_eq!(tests[i]["score"], record.earned);
        }
    }
}

#[test]
fn a_filter_and_a_list_work_as_usual() {
    let dir = folder();
    let root = dir.path();
    let run = |args: &[&str]| {
        let output = suite(root, args).output().unwrap();
        (output.status.code(), text(&output))
    };
    let (code, list) = run(&["--list", "--format", "terse"]);
    assert_eq!((code, list.lines().count()), (Some(0), 39));
    assert_eq!(list.lines().next(), Some("t01_unit_passes: test"));
    let (code, output) = run(&["t12"]);
    assert_eq!(code, Some(0), "{output}");
    assert!(output.contains("38 filtered out; 10/10 points"), "{output}");
    let (code, output) = run(&["passes", "--skip", "search", "--test-threads", "2"]);
    assert_eq!(code, Some(0));
    assert!(output.contains("2 passed; 0 failed"), "{output}");
    let (code, output) = run(&["--exact", "t01_unit_passes", "--nocapture"]);
    assert_eq!(code, Some(0));
    assert!(output.contains("1 passed; 0 failed"), "{output}");
    let (code, output) = run(&["no_such_test"]);
    assert_eq!(code, Some(0));
    assert!(output.contains("0 passed; 0 failed; 0 ignored; 0 measured; 39 filtered out"), "{output}");
}

#[test]
fn the_output_of_a_test_is_shown_on_demand() {
    let dir = folder();
    let root = dir.path();
    let shown = |args: &[&str]| text(&suite(root, args).output().unwrap());
    assert!(!shown(&["t12"]).contains("hello from the test"));
    assert!(shown(&["t12", "--nocapture"]).contains("hello from the test"));
}

#[test]
fn one_process_a_test_as_nextest_does() {
    let dir = folder();
    let root = dir.path();
    let codes: Vec<Option<i32>> = ["t12_search_passes", "t01_unit_passes", "t02_unit_panics"]
        .iter()
        .map(|name| {
            let mut command = suite(root, &["--exact", name, "--nocapture"]);
            command.env("NEXTEST_RUN_ID", "run-1").output().unwrap().status.code()
        })
        .collect();
    assert_eq!(codes, [Some(0), Some(0), Some(101)]);
    let numbers: Vec<u32> =
        records(&root.join("target/grades/fixture")).iter().filter_map(|record| record.number).collect();
    assert_eq!(numbers, [12, 1, 2]);
}

#[test]
fn an_interrupted_run_can_be_resumed() {
    let dir = folder();
    let root = dir.path();
    let out = root.join("out");
    let run = |args: &[&str], resume: &str| {
        let mut command = suite(root, args);
        text(&command.env("TESTKIT_OUT", &out).env("TESTKIT_RESUME", resume).output().unwrap())
    };
    run(&["t01"], "0");
    let before = fs::read_to_string(out.join("results.jsonl")).unwrap();
    let output = run(&["_passes"], "1");
    assert!(output.contains("running 2 tests") && output.contains("3 passed"), "{output}");
    let after = fs::read_to_string(out.join("results.jsonl")).unwrap();
    assert!(after.starts_with(&before), "{after}");
    // Without `TESTKIT_RESUME`, everything runs again.
    assert!(run(&["_passes"], "0").contains("running 3 tests"));
}

#[test]
fn the_trace_of_a_long_run_ends_with_its_failure() {
    let record = record(33);
    assert_eq!(record.detector.as_deref(), Some("the client has fewer than 300 answers"));
    let trace = trace::TraceFile::load(&whole().root.join(record.trace.as_ref().unwrap())).unwrap();
    // The last events are steps; those before them are there, too.
    assert_eq!((trace.steps.len(), trace.history.len() + 500), (500, record.steps.unwrap()));
    let broken = trace.steps.iter().position(|step| step.truth[0].holds == Some(false));
    assert_eq!(broken, Some(499));
    let omitted = record.block.iter().position(|line| line.contains("but in the saved trace")).unwrap();
    let number = |line: &str| line.split([' ', '.']).find_map(|word| word.parse::<usize>().ok()).unwrap();
    assert_eq!(number(&record.block[omitted]) + 1, number(&record.block[omitted + 1]));
}

#[test]
fn the_trace_of_a_wrong_result_ends_at_that_result() {
    let record = record(37);
    assert_eq!(record.steps, Some(6));
    assert!(record.block.concat().contains("receives in event 6"), "{:#?}", record.block);
}

#[test]
fn a_long_run_is_shortened_once_for_each_cause() {
    let is_passed_over =
        |record: &TestRecord| record.block.concat().contains("An earlier test failed in the same way");
    assert!(!is_passed_over(record(33)) && is_passed_over(record(34)));
    let trace = trace::TraceFile::load(&whole().root.join(record(34).trace.as_ref().unwrap())).unwrap();
    assert_eq!(
        trace.steps.iter().position(|step| step.truth[0].holds == Some(false)),
        Some(trace.steps.len() - 1)
    );

    let dir = folder();
    suite(dir.path(), &["t34"]).output().unwrap();
    assert!(!is_passed_over(&records(&dir.path().join("target/grades/fixture"))[0]));
}

#[test]
fn a_failing_trace_is_tried_first_next_time() {
    let dir = folder();
    let root = dir.path();
    let run = |args: &[&str]| {
        let mut command = suite(root, args);
        let output = text(&command.env_remove("TESTKIT_FAILURES").output().unwrap());
        (output, records(&root.join("target/grades/fixture")))
    };
    let (_, first) = run(&["t13"]);
    let kept = root.join("target/failures/fixture/t13_search_violates.json");
    assert!(kept.exists());
    let (output, again) = run(&["search"]);
    assert!(output.contains("\nFailed last time:\nt13 FAILED"), "{output}");
    assert_eq!(again[0].test, "t13_search_violates");
    assert!(again[0].replayed && !first[0].replayed);
    assert_eq!((&again[0].message, &again[0].cause), (&first[0].message, &first[0].cause));
    assert_eq!(
        again[0].block[3..]
            .join("\n")
            .replace("  The trace of an earlier failure still fails, so no search was needed.\n", ""),
        first[0].block[3..].join("\n")
    );
    // If the trace no longer fits, the search decides.
    fs::write(&kept, fs::read_to_string(&kept).unwrap().replace("deliver", "deliver no")).unwrap();
    let (_, searched) = run(&["t13"]);
    assert!(!searched[0].replayed);
    assert_eq!(searched[0].block, first[0].block);
}

#[test]
fn results_name_the_version_of_the_handout() {
    let dir = folder();
    let root = dir.path();
    let (version, hash) = ("1.2".to_owned(), "0123456789abcdef".to_owned());
    let handout = Handout::new(Edition { version, hash, ..Edition::default() });
    fs::write(root.join(Handout::FILE), handout.to_json().unwrap()).unwrap();
    let output = text(&suite(root, &["t01"]).output().unwrap());
    assert!(output.contains("results: target/grades/fixture (handout 1.2, 01234567)"), "{output}");
    let header = fs::read_to_string(root.join("target/grades/fixture/results.jsonl")).unwrap();
    let header: serde_json::Value = serde_json::from_str(header.lines().next().unwrap()).unwrap();
    assert_eq!(header["handout"]["hash"], "0123456789abcdef");
}

#[test]
fn the_environment_sets_the_seed() {
    let dir = folder();
    let root = dir.path();
    let seed = |value: Option<&str>| {
        let mut command = suite(root, &["t22"]);
        match value {
            Some(value) => command.env("TESTKIT_SEED", value),
            None => command.env_remove("TESTKIT_SEED"),
        };
        assert!(command.output().unwrap().status.success());
        records(&root.join("target/grades/fixture"))[0].seed
    };
    assert_eq!(seed(Some("12")), Some(12));
    assert_eq!(seed(None), seed(None));
    let wrong = suite(root, &["t22"]).env("TESTKIT_SEED", "x").output().unwrap();
    assert_eq!(wrong.status.code(), Some(70));
    assert_eq!(String::from_utf8(wrong.stderr).unwrap(), "error: `TESTKIT_SEED=x` is not a number\n");
}
