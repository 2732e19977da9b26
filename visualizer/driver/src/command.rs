//! The commands `search` and `doctor`: parse the command line, search, report.

mod auto;
mod examine;
mod given;
mod output;
mod prepare;
mod search;

use std::ffi::OsString;

use framework::testing::Lab;
use host::shell::{Console, ExitCode};
use host::supervisor::{Activity, CancelToken, Supervision};
use job::process::{Ending, Process};
use job::{Job, NoScenario, SearchOption};
use trace::explainer::Found;

pub use self::given::Prepared;
use self::prepare::prepare;
use crate::options::{self, Request};
use crate::together::Together;

/// The commands of a driver.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Verb {
    Search,
    Doctor,
    Prove,
}

impl Verb {
    fn word(self) -> &'static str {
        match self {
            Self::Search => "search",
            Self::Doctor => "doctor",
            Self::Prove => "prove",
        }
    }
}

/// Runs the command in the arguments, and prints to the console. A report that needs an explanation goes to `found` instead.
pub(crate) fn run(
    lab: &dyn Lab,
    args: &[OsString],
    process: &Process,
    console: &mut Console<'_>,
    found: &mut Vec<Found>,
) -> Ending {
    let word = args.split_first().and_then(|(word, rest)| Some((word.to_str()?, rest)));
    let (verb, args) = match word {
        Some(("search", rest)) => (Verb::Search, rest),
        Some(("doctor", rest)) => (Verb::Doctor, rest),
        Some(("explore", rest)) => {
            // The viewer asks only for the help of this command.
            return options::command(lab, "explore")
                .try_get_matches_from(rest)
                .map_or_else(|error| console.clap(&error), |_| ExitCode::Success)
                .into();
        }
        _ => {
            console.error(format_args!(
                "expected `search`, `doctor` or `explore`; the driver of a lab is started by `cargo lab search {}`",
                lab.name()
            ));
            return ExitCode::Usage.into();
        }
    };
    let request = match options::parse(lab, verb.word(), args) {
        Ok(request) => request,
        Err(error) => return console.clap(&error).into(),
    };

    let code = match set_up(lab, &request, process) {
        Ok(job) if verb == Verb::Doctor => examine::run(lab, &request, &job, console),
        Ok(job) => search::run(lab, &request, job, console, found),
        Err(problem) => without_system(&problem, lab, verb, console),
    };
    Ending { code, ends_at_goal: request.options.contains(&SearchOption::UntilGoal) }
}

/// Builds the job of a request, within the limits of this process.
fn set_up(lab: &dyn Lab, request: &Request, process: &Process) -> Result<Job, NoScenario> {
    if process.supervision.journal.is_some() {
        limit_memory(request);
    }
    let _noted = process.supervision.note_text(Activity::SetUp, "the set-up of the lab");
    prepare(lab, request, process)
}

/// Limits the memory of this process, before any code of the lab builds a system.
fn limit_memory(request: &Request) {
    let mut max_memory = None;
    let mut threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    for option in &request.options {
        match option {
            SearchOption::MaxMemory(bytes) => max_memory = Some(*bytes),
            SearchOption::Threads(count) => threads = threads.max(*count),
            _ => {}
        }
    }
    host::supervisor::limit_memory_of_search(max_memory, threads);
}

/// Reports that a system cannot be built.
fn without_system(problem: &NoScenario, lab: &dyn Lab, verb: Verb, console: &mut Console<'_>) -> ExitCode {
    console.error(problem);
    match problem {
        NoScenario::Panicked { .. } => ExitCode::HandlerPanicked,
        NoScenario::Refused(_) => {
            let help = format!("{} --help", host::shell::command(verb.word(), lab.name()));
            let _reader_is_gone = writeln!(console.err, "\nFor more information, try `{help}`.");
            ExitCode::Usage
        }
    }
}

/// Joins a search that another process has started with these arguments, and reports nothing.
pub(crate) fn join(lab: &dyn Lab, args: &[OsString]) -> ExitCode {
    let process = Process { cancel: CancelToken::default(), supervision: Supervision::none() };
    let (Ok(request), Ok(together)) = (options::parse(lab, "search", args), Together::join()) else {
        return ExitCode::Usage;
    };
    let Ok(job) = prepare(lab, &request, &process) else { return ExitCode::Usage };
    let Ok(mut query) = job.complete_query() else { return ExitCode::Usage };

    together.share(&mut query, request.processes);
    query.run(&job.setup.scenario.system).map_or(ExitCode::NotRunning, |_| ExitCode::Success)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use framework::testing::{Bound, LabOption, LabOptions, Predicate, Scenario};
    use models::register::Register;
    use tempfile::TempDir;
    use trace::TraceFile;
    use trace::file::VerdictKind;

    use super::*;

    /// Returns exit code, standard output and standard error. The workspace is the test's own folder.
    fn run(line: &str) -> (u8, String, String) {
        run_in(folder().path(), line)
    }

    fn run_in(here: &Path, line: &str) -> (u8, String, String) {
        let lab: &dyn Lab = if line.contains("--max-round") { &Bounded } else { &Register };
        run_with(lab, here, line)
    }

    fn run_with(lab: &dyn Lab, here: &Path, line: &str) -> (u8, String, String) {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let mut console = Console::buffered(&mut out, &mut err, here.to_owned());
        let process = Process { cancel: CancelToken::default(), supervision: Supervision::none() };
        let args: Vec<OsString> = line.split_whitespace().map(OsString::from).collect();
        let (mut rest, mut found) = (Vec::new(), Vec::new());
        let mut driver = Console::buffered(&mut rest, console.err, here.to_owned());
        let code = super::run(lab, &args, &process, &mut driver, &mut found).code;
        found.into_iter().for_each(|found| ::lab::print_found(found, false, &mut console).unwrap());
        out.extend(rest);
        (code.number(), String::from_utf8(out).unwrap(), String::from_utf8(err).unwrap())
    }

    fn folder() -> TempDir {
        let here = tempfile::tempdir().unwrap();
        fs::create_dir(here.path().join("labs")).unwrap();
        fs::write(here.path().join("Cargo.toml"), "").unwrap();
        here
    }

    /// The lines of the counterexample; the lines above contain times.
    fn counterexample(out: &str) -> &str {
        out.split_once("\n\n").unwrap().1
    }

    fn without_time(out: &str) -> String {
        let (before, after) = out.split_once(" states (").unwrap_or_else(|| panic!("{out}"));
        format!("{before} states{}", after.split_once(')').unwrap().1)
    }

    #[test]
    fn a_bounded_search_has_a_verdict_a_scope_and_a_next_step() {
        let lines = [
            "search --max-depth 2",
            "search --max-states 2",
            "search --max-depth 2 --stuck --livelock",
            "search --strategy guided --max-states 500",
            "search --strategy guided --max-states 500 --accept-bound",
            "search --stuck --livelock --links fifo --lose 0",
        ];
        insta::assert_snapshot!(
            lines.map(|line| format!("$ {line}\n{}", without_time(&run(line).1))).join("\n")
        );
    }

    #[test]
    fn the_next_step_of_a_missed_goal_is_about_the_option_that_hides_it() {
        for (options, step) in [
            ("--strategy guided --max-states 500 --accept-bound --max-depth 1", "`--max-depth 4`"),
            ("--partition server1", "into a group of the partition"),
        ] {
            let (code, out, _) = run(&format!("search {options}"));
            let next = out.lines().find(|line| line.starts_with("next: "));
            assert!(code == 12 && next.is_some_and(|line| line.ends_with(step)), "{out}");
        }
    }

    #[test]
    fn verbose_adds_the_details_and_changes_no_json() {
        let out = run("search -v").1;
        assert!(
            out.contains("\ndetails:\n  4 states, depth 3, ") && out.contains("checked exhaustively"),
            "{out}"
        );
        assert!(run("search --verbose --json").1.contains(r#""command":"cargo lab search register""#));
    }

    #[test]
    fn an_exhausted_space_is_a_success() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 1");
        assert_eq!((code, err.as_str()), (0, ""));
        insta::assert_snapshot!(without_time(&out));
        assert!(!here.path().join("target").exists());
    }

    #[test]
    fn a_violation_is_shown_and_saved() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 2");
        assert_eq!((code, err.as_str()), (10, ""));
        assert!(out.starts_with("violated invariant; expected: texts are kept; but: client"), "{out}");
        insta::assert_snapshot!(counterexample(&out));
        let trace = TraceFile::load(&here.path().join("target/traces/register-violated.json")).unwrap();
        assert_eq!(trace.verdict.name, "texts are kept");
        assert_eq!(trace.origin.command, "cargo lab search register --clients 2");
        // The lab's predicates are recorded at every step, even those that this search did not check.
        let asked: Vec<_> = trace.predicates.iter().map(|asked| asked.name.as_str()).collect();
        assert_eq!(asked, ["texts are kept", "all writers are done"]);
        assert!(trace.steps.iter().all(|step| step.truth.iter().all(|truth| truth.holds.is_some())));
    }

    #[test]
    fn keep_going_reports_the_failures_and_the_rest() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 2 --keep-going --json --trace t.json");
        assert_eq!((code, err.as_str()), (10, ""));
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!([&json["verdict"], &json["rest"]["verdict"]], ["violated", "exhausted"]);
        assert_eq!(json["failures"][0]["trace"], "t-1.json");
        assert_eq!(TraceFile::load(&here.path().join("t-1.json")).unwrap().verdict.name, "texts are kept");
        assert_eq!(run("search --clients 1 --keep-going").0, 0);
        assert_eq!(run("search --keep-going --no-network").0, 12);
        assert_eq!(run("search --keep-going --checkpoint files").0, 64);
    }

    #[test]
    fn json_is_one_object_and_nothing_else() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --clients 2 --json --trace t.json");
        assert_eq!((code, err.as_str()), (10, ""));
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!(json["verdict"], "violated");
        assert_eq!(json["trace"], "t.json");
        assert_eq!(json["events"].as_array().unwrap().len(), 5);
        assert_eq!(json["violation"]["blame"].as_array().unwrap().len(), 2);
        let (_, out, _) = run("search --clients 1 --json --no-timers");
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!((&json["states"], &json["levels"]), (&1.into(), &serde_json::json!([1])));
        let expected = [
            "verdict",
            "states",
            "generated",
            "depth",
            "levels",
            "digest",
            "handler_calls",
            "memo_hit_rate",
            "components",
            "bytes_per_state",
            "seconds",
            "states_per_second",
            "coverage",
        ];
        for field in expected {
            assert!(!json[field].is_null(), "{field} in {json}");
        }
    }

    #[test]
    fn goals_decide_only_when_they_are_asked_for() {
        let (code, out, _) = run("search --clients 1 --until-goal");
        assert_eq!(code, 0);
        assert!(out.starts_with("goal found: all writers are done\n"), "{out}");
        insta::assert_snapshot!(counterexample(&out));
        let (code, out, _) = run("search --clients 1 --until-goal --link server1:client1=off");
        assert_eq!(code, 12);
        insta::assert_snapshot!(out.lines().next().unwrap(), @"goal not found: every reachable state was visited, none satisfies `all writers are done`");
    }

    #[test]
    fn a_system_that_does_nothing_is_not_a_success() {
        let (code, out, _) = run("search --no-network --no-timers");
        assert_eq!(code, 12, "{out}");
        assert!(out.starts_with("goal not found: every reachable state was visited"), "{out}");
    }

    #[test]
    fn a_missed_goal_is_explained() {
        let (code, out, _) = run("search --clients 2 --until-goal --sender client2=off");
        assert_eq!(code, 12);
        let explained = counterexample(&out);
        assert!(explained.lines().count() <= 25, "{explained}");
        insta::assert_snapshot!(explained);
        let line = "search --clients 1 --no-network --json";
        let (code, out, _) = run(line);
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!(code, 12);
        assert_eq!(json["missed"]["goals"][0]["goal"], "all writers are done");
        assert_eq!(json["missed"]["obstacles"]["held_messages"][0]["place"], "client1 → server1");
    }

    /// The register with a bound that cuts nothing at 1, and everything at 0.
    struct Bounded;

    impl Lab for Bounded {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn bounds(&self) -> Vec<Bound> {
            vec![Bound::new("max-round", "round", "", |max| Predicate::holds("late", move |_| max == 0))]
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            Register.scenario(options)
        }
    }

    #[test]
    fn the_verdict_names_the_bounds() {
        let verdict = |line: &str| run(line).1.lines().next().unwrap().to_owned();
        let all = "passed: no violation in any execution, of any length, up to round 1";
        assert_eq!(verdict("search --clients 1 --max-round 1"), all);
        assert_eq!(
            verdict("search --clients 1 --max-round 1 --timers server1=off"),
            format!("{all}, within the limits below")
        );
        assert!(verdict("search --clients 1 --max-round 0").starts_with("goal not found"));
        assert!(run("search --clients 1 --max-round 1 --json").1.contains(r#""bounds":{"max-round":1}"#));
    }

    #[test]
    fn an_option_without_an_effect_gets_a_warning() {
        assert_eq!(run("search --crashes 1 --crash server1=off --crash client1=off").0, 64);
        for options in ["--crashes 0 --restarts 1", "--crashes 0 --crash client1=on"] {
            let (code, out, _) = run(&format!("search {options} --json"));
            assert_eq!(code, run("search").0, "{out}");
            assert!(out.contains(r#""warnings":[""#) && out.contains("has no effect"), "{out}");
        }
    }

    #[test]
    fn reduction_is_reported_suggested_or_refused() {
        let (code, out, _) = run("search --clients 2 --crashes 1 --reduce --json");
        assert!(code == 10 && out.contains(r#""reduction":{"status":"on","tuples":"#), "{out}");
        assert!(
            run("search --reduce --max-depth 2").1.contains(
                "\nwarning: the search ran without the reduction: a depth limit counts every event\n"
            )
        );
        let (_, out, _) = run("search --clients 2 --crashes 1 --strategy bfs --max-states 15");
        assert!(
            out.contains("use `--reduce`") && out.contains("use `--strategy auto --max-states 150`"),
            "{out}"
        );
        // No two of these states differ only in their messages.
        assert!(!run("search --strategy bfs --max-states 2").1.contains("`--reduce`"));
        for line in ["search --strategy random", "doctor"] {
            let (code, _, err) = run(&format!("{line} --reduce"));
            assert!(code == ExitCode::Usage.number() && err.contains("`--reduce`"), "{err}");
        }
    }

    #[test]
    fn a_guided_search_reports_its_reach() {
        let (code, out, _) = run("search --strategy guided --max-states 500 -v");
        assert!(
            code == 20 && out.contains("\n  500 states") && out.contains("\n  abstract states: "),
            "{out}"
        );
        let (code, out, _) = run("search --strategy auto");
        assert!(code == 0 && out.starts_with("passed: "), "{out}");
        let (_, out, _) = run("search --strategy guided --max-states 500 --json");
        let report: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert!(
            report["strategy"] == "guided" && report["guided"]["abstract_states"].as_u64() > Some(0),
            "{out}"
        );
        for option in ["--symmetry", "--reduce", "--processes 2"] {
            let (code, _, err) = run(&format!("search --strategy guided {option}"));
            assert!(code == ExitCode::Usage.number() && err.contains("`--strategy guided`"), "{err}");
        }
    }

    /// The register, with the invariant that it never reaches its goal.
    struct Unfinished;

    impl Lab for Unfinished {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            let scenario = Register.scenario(options)?;
            Ok(Scenario { invariants: vec![scenario.goals[0].not()], ..scenario })
        }
    }

    #[test]
    fn an_undecided_default_search_goes_on_with_auto() {
        let here = folder();
        let (code, out, _) = run_with(&Unfinished, here.path(), "search --clients 12 --json");
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!((code, json["strategy"].as_str()), (10, Some("auto")), "{out}");
        let trace = TraceFile::load(&here.path().join(json["trace"].as_str().unwrap())).unwrap();
        assert_eq!(trace.search.strategy, "auto");
    }

    /// The register, which draws these options in turn.
    struct Varied(&'static [&'static [(&'static str, &'static str)]]);

    impl Lab for Varied {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn vary(
            &self,
            _: &LabOptions,
            system: usize,
            _: &mut dyn FnMut(usize) -> usize,
        ) -> Vec<(&'static str, String)> {
            self.0[system % self.0.len()].iter().map(|(name, value)| (*name, (*value).to_owned())).collect()
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            assert!(options.own["mood"] != "unwritten", "not yet implemented: part 9");
            Register.scenario(options)
        }
    }

    #[test]
    fn a_finding_of_auto_names_the_command_that_repeats_it() {
        let here = folder();
        let lab =
            Varied(&[&[("crashes", "1")], &[("clients", "2"), ("links", "fifo")], &[("mood", "touchy")]]);
        let line =
            "search --strategy=auto --seed 3 --max-states 50000 --json --no-minimize --crash server1=off";
        let json = |line: &str| {
            serde_json::from_str::<serde_json::Value>(&run_with(&lab, here.path(), line).1).unwrap()
        };
        let found = json(line);
        let options = "--no-minimize --crash server1=off --clients 2 --links fifo --strategy guided --seed 259 --max-states 2000";
        assert_eq!(found["command"], format!("cargo lab search register {options}"));
        let repeated = json(&format!("search {options} --json"));
        assert_eq!((&found["verdict"], &found["events"]), (&"violated".into(), &repeated["events"]));

        let all = json(&format!("{line} --keep-going"));
        let failures = all["failures"].as_array().unwrap();
        assert_eq!(
            Vec::from_iter(failures.iter().map(|it| &it["verdict"])),
            ["violated", "handler-panicked"]
        );
        let trace = TraceFile::load(&here.path().join(failures[1]["trace"].as_str().unwrap())).unwrap();
        assert_eq!(trace.origin.options.own["mood"], "touchy");
    }

    #[test]
    fn auto_reports_the_systems_that_it_cannot_build() {
        let run = |lab| run_with(&lab, folder().path(), "search --strategy auto --max-states 10000 -v");
        let (code, out, _) = run(Varied(&[&[("mood", "sad")]]));
        assert!(code == 0 && out.contains("note: skipped 64 generated systems; the first: "), "{out}");
        let (code, out, _) = run(Varied(&[&[("mood", "sad")], &[("clients", "1")]]));
        assert!(code == 20 && out.contains("note: skipped 4 generated systems"), "{out}");
        let (code, out, _) = run(Varied(&[&[("mood", "unwritten")], &[("clients", "1")]]));
        assert!(code == 20 && out.contains("the first: not yet implemented: part 9"), "{out}");
        for lab in [Varied(&[&[("clients", "many")]]), Varied(&[&[("clinets", "2")]])] {
            let (code, _, err) = run(lab);
            assert!(code == 64 && err.starts_with("error: the generated option `--cli"), "{err}");
        }
    }

    /// The register, with a preset for any options.
    struct Preset;

    impl Lab for Preset {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn preset(&self, _: &LabOptions) -> Vec<(&'static str, String)> {
            vec![("clients", "2".to_owned()), ("crashes", "1".to_owned())]
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            Register.scenario(options)
        }
    }

    #[test]
    fn a_preset_fills_in_what_the_user_has_left_open() {
        let searched = |options: &str| {
            let out = run_with(&Preset, folder().path(), &format!("search --json {options}")).1;
            let json: serde_json::Value = serde_json::from_str(&out).unwrap();
            let has_crashes = json["coverage"]["faults"] != "";
            format!(
                "{} {} {has_crashes}",
                json["strategy"].as_str().unwrap(),
                json["verdict"].as_str().unwrap()
            )
        };

        assert_eq!(searched(""), "auto violated false");
        assert_eq!(searched("--clients 1"), "auto exhausted false");
        assert_eq!(searched("--clients 1 --max-depth 1"), "bfs budget-depth true");
        assert_eq!(searched("--clients 1 --crashes 0 --reduce"), "bfs exhausted false");
    }

    #[test]
    fn a_stuck_state_is_shown() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --stuck --link server1:client1=off");
        assert_eq!((code, err.as_str()), (11, ""));
        insta::assert_snapshot!(out.lines().next().unwrap(), @"deadlock: no event can change the state; `all writers are done` does not hold");
        insta::assert_snapshot!(counterexample(&out));
        let trace = TraceFile::load(&here.path().join("target/traces/register-stuck.json")).unwrap();
        assert_eq!(trace.verdict.kind, VerdictKind::Stuck);
        assert_eq!((run("search --stuck").0, run("search --stuck --lose 0").0), (11, 0));
    }

    #[test]
    fn whether_a_goal_can_always_be_reached() {
        let about = |out: &str| {
            out.lines()
                .filter(|l| l.contains("all writers are done` can"))
                .map(str::trim)
                .collect::<Vec<_>>()
                .join("\n")
        };
        let (code, out, err) = run("search --can-finish --lose 0 -v");
        assert_eq!((code, err.as_str()), (0, ""));
        insta::assert_snapshot!(about(&out), @"`all writers are done` can be reached from every state, and holds in 1 state");
        let (code, out, _) = run("search --can-finish --lose 0 --max-depth 1");
        assert_eq!(code, 20);
        insta::assert_snapshot!(about(&out), @"whether `all writers are done` can always be reached is inconclusive: the search was not complete: the successors of 1 of its states are unknown");
        assert!(
            out.contains("evidence, not a proof: with a healed network 1 of 1 sampled states reached it"),
            "{out}"
        );
        let (code, out, _) = run("search --can-finish --lose 0 --link server1:client1=off");
        // The stronger finding is that no state satisfies the goal.
        assert_eq!(code, 12, "{out}");
        let answer = out.lines().skip_while(|line| !line.contains("out of reach from 3")).take(2);
        insta::assert_snapshot!(answer.collect::<Vec<_>>().join("\n"), @r"
        `all writers are done` is out of reach from 3 states; 1 deadlock among them
        It is out of reach from the start.
        ");
        let (code, _, err) = run("search --can-finish --until-goal");
        assert_eq!(code, 64);
        assert!(err.contains("`--can-finish` needs all states"), "{err}");

        for option in ["--reduce", "--symmetry", "--strategy auto", "--keep-going", "--checkpoint files"] {
            let (code, out, _) = run(&format!("search --can-finish --livelock --lose 0 {option}"));
            assert!(code == 0 && out.contains("stays reachable"), "{out}");
        }
    }

    #[test]
    fn a_livelock_is_shown_with_the_events_that_repeat() {
        let here = folder();
        let (code, out, err) = run_in(here.path(), "search --livelock --mood fickle --clients 2");
        assert_eq!((code, err.as_str()), (18, ""), "{out}");
        insta::assert_snapshot!(out.lines().next().unwrap(), @r#"livelock; expected: all writers are done; but: the last 4 events repeat forever, and `all writers are done` does not hold; a duplicate of Write { text: "from-2" } from client2 to server1 would have an effect, but the network need not deliver one"#);
        insta::assert_snapshot!(counterexample(&out));
        let trace = TraceFile::load(&here.path().join("target/traces/register-livelock.json")).unwrap();
        assert_eq!((trace.verdict.kind, trace.verdict.round), (VerdictKind::Livelock, 4));

        let (code, out, _) = run("search --livelock --clients 2 --mood fickle --lose 0 --max-depth 3 -v");
        assert_eq!(code, 20);
        assert!(out.contains("the liveness check is inconclusive after 29 states"), "{out}");
        let (code, out, _) = run("search --livelock --lose 0");
        assert_eq!(code, 0);
        assert!(out.contains(" and that every fair run reaches `all writers are done`, in "), "{out}");
        // After a crash, the writers get no answer.
        assert_eq!(run("search --livelock --mood fickle --crashes 1 --restarts 0").0, 11);
    }

    #[test]
    fn the_doctor_shows_the_profile() {
        let (code, out, err) = run("doctor --clients 2");
        assert_eq!((code, err.as_str()), (0, ""));
        let table = out.split_once("Causes of state explosion:\n").unwrap().1;
        insta::assert_snapshot!(table);
        let (code, out, _) = run("doctor --clients 2 --json --max-states 5");
        let json: serde_json::Value = serde_json::from_str(&out).unwrap();
        assert_eq!((code, &json["states"], &json["verdict"]), (0, &5.into(), &"budget-states".into()));
        assert_eq!(json["command"], "cargo lab doctor register --clients 2 --max-states 5");
        assert!(json["profile"].as_array().is_some_and(|rows| !rows.is_empty()), "{json}");
    }

    /// The register, under the assumption that no message is sent.
    struct Silent;

    impl Lab for Silent {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            let assumptions = vec![Predicate::holds("silent", |view| view.envelopes().is_empty())];
            Ok(Scenario { assumptions, ..Register.scenario(options)? })
        }
    }

    #[test]
    fn the_doctor_respects_assumptions() {
        let states = |lab: &dyn Lab| {
            let (_, out, _) = run_with(lab, folder().path(), "doctor --json");
            serde_json::from_str::<serde_json::Value>(&out).unwrap()["states"].as_u64().unwrap()
        };
        assert!(states(&Silent) < states(&Register));
    }

    #[test]
    fn an_incomplete_search_is_not_a_success() {
        assert_eq!(run("search --max-depth 2").0, 20);
        assert_eq!(run("search --max-states 2").0, 20);
        assert_eq!(run("search --max-time 1ms --clients 9 --link server1:client1=off").0, 20);
        assert_eq!(run("search --strategy random --max-depth 5 --probes 3").0, 20);
    }

    #[test]
    fn a_panic_is_shown_with_the_event_that_led_to_it() {
        let (code, out, _) = run("search --mood touchy");
        assert_eq!(code, 14);
        assert!(
            out.starts_with("handler panicked: on_message(Write) of server1 (Server): there is a text"),
            "{out}"
        );
        let masked = counterexample(&out).replace(concat!(env!("CARGO_MANIFEST_DIR"), "/"), "");
        let place = masked.find(", at ").unwrap();
        let end = place + masked[place..].find('\n').unwrap();
        insta::assert_snapshot!(format!("{}{}", &masked[..place], &masked[end..]));
    }

    #[test]
    fn misuse_says_what_is_possible() {
        let lines = [
            "",
            "search --mood sad",
            "search --livelock --until-goal",
            "search --link server1:client7=off",
            "search --partition client1,server1|server2",
            "search --hosts no/such/file",
            "doctor --processes 2",
            "search --processes 2 --checkpoint files",
            "search --resume",
            "search --checkpoint files --resume",
            "search --checkpoint files --strategy random",
            "search --probes 3",
            "search --keep-going --until-goal",
        ];
        let errors = lines.map(|line| {
            let (code, out, err) = run(line);
            assert_eq!((code, out.as_str()), (64, ""));
            format!("$ {line}\n{err}")
        });
        insta::assert_snapshot!(errors.join("\n"));
    }

    #[test]
    fn a_search_in_a_folder_continues_only_if_asked() {
        let here = folder();
        let (_, expected, _) = run_in(here.path(), "search --clients 2");
        // The first search saves nothing, so the second needs no `--resume`.
        for (depth, is_saved) in [(0, false), (2, true)] {
            let (code, out, _) =
                run_in(here.path(), &format!("search --clients 2 --max-depth {depth} --checkpoint files"));
            assert_eq!((code, out.contains("--resume")), (20, is_saved), "{out}");
        }
        let (code, out, err) = run_in(here.path(), "search --clients 2 --checkpoint files");
        assert_eq!((code, out.as_str()), (64, ""));
        assert!(
            err.contains("error: `files` has a search already: continue that one, or delete the folder"),
            "{err}"
        );
        let again = "search --clients 2 --checkpoint files --resume";
        let (code, out, err) = run_in(here.path(), again);
        assert_eq!((code, err.as_str(), counterexample(&out)), (10, "", counterexample(&expected)));
        let (code, _, err) = run_in(here.path(), "search --clients 1 --checkpoint files --resume");
        assert_eq!(code, 64);
        assert!(err.contains("in `files` cannot continue: it began in another state"), "{err}");
        // Goals have folders of their own.
        let (code, out, err) = run_in(here.path(), "search --clients 1 --checkpoint other");
        assert_eq!((code, err.as_str()), (0, ""));
        assert!(out.contains("\nreached: `all writers are done`"), "{out}");
    }

    #[test]
    fn help_is_not_an_error() {
        let (code, out, err) = run("search --help");
        assert_eq!((code, err.as_str()), (0, ""));
        assert!(
            out.starts_with("A register that forgets, for tests\n\nUsage: cargo lab search register"),
            "{out}"
        );
    }

    #[test]
    fn a_trace_that_cannot_be_saved_is_an_error() {
        let (code, out, err) = run("search --until-goal --trace Cargo.toml/t.json");
        assert_eq!(code, 70);
        assert!(out.starts_with("goal found"), "{out}");
        assert!(err.starts_with("error: cannot write `"), "{err}");
    }
}
