//! The commands on a whole course that compiles in a second, and on the same course with one mistake in it.
#![cfg(unix)]
#![cfg(test)]

mod common;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use common::{copy, fixture};

/// A copy of the course, and what is built of it; both vanish with the value.
struct Course(tempfile::TempDir);

impl Course {
    fn new() -> Self {
        let course = Self(tempfile::tempdir().unwrap());
        copy(&fixture(), &course.root());
        course
    }

    fn root(&self) -> PathBuf {
        self.0.path().join("course")
    }

    fn path(&self, path: &str) -> PathBuf {
        self.root().join(path)
    }

    fn replace(&self, path: &str, from: &str, to: &str) {
        let text = fs::read_to_string(self.path(path)).unwrap();
        assert!(text.contains(from), "`{path}` has no `{from}`");
        fs::write(self.path(path), text.replace(from, to)).unwrap();
    }

    fn append(&self, path: &str, more: &str) {
        let text = fs::read_to_string(self.path(path)).unwrap();
        fs::write(self.path(path), text + more).unwrap();
    }

    /// Runs a command on it; returns how it ended and what it printed, without times.
    fn run(&self, arguments: &[&str]) -> (Option<i32>, String) {
        self.run_with(&[], arguments)
    }

    fn run_with(&self, variables: &[(&str, &str)], arguments: &[&str]) -> (Option<i32>, String) {
        let output = Command::new(env!("CARGO_BIN_EXE_handout"))
            .args(arguments)
            .envs(variables.iter().copied())
            .args(["--source".as_ref(), self.root().as_os_str()])
            .env("XDG_CACHE_HOME", self.0.path().join("cache"))
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.code(), text.replace(&*self.root().to_string_lossy(), "COURSE"))
    }

    /// Lets a crate of the registry be a dependency of the lab: one that this crate needs as well, so cargo has it.
    fn depend(&self, name: &str) {
        let lock = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.lock")).unwrap();
        let at = lock.find(&format!("name = \"{name}\"\nversion = ")).unwrap();
        let version = lock[at..].split('"').nth(3).unwrap();
        let depends = format!("[dependencies]\n{name} = \"={version}\"\n");
        self.replace("labs/echo/Cargo.toml", "[dependencies]\n", &depends);
        let locked = Command::new("cargo")
            .args(["metadata", "--offline", "--format-version", "1"])
            .current_dir(self.root())
            .output()
            .unwrap();
        assert!(locked.status.success(), "{}", String::from_utf8_lossy(&locked.stderr));
    }

    /// Whether a copy of the handout compiles without network and with an empty cache.
    fn compiles_alone(&self, copy: &str) -> bool {
        let output = Command::new("cargo")
            .args(["check", "--frozen", "--workspace"])
            .current_dir(self.path(copy))
            .env("CARGO_HOME", self.0.path().join("empty"))
            .env_remove("CARGO_TARGET_DIR")
            .output()
            .unwrap();
        output.status.success()
    }

    /// Returns the lines of the checks that failed.
    fn problems(&self, arguments: &[&str]) -> String {
        let (code, text) = self.run(arguments);
        assert_ne!(code, Some(0), "{text}");
        text.lines()
            .filter(|line| {
                line.starts_with("FAIL") || line.starts_with("      ") || line.starts_with("error")
            })
            .collect::<Vec<_>>()
            .join("\n")
    }
}

#[test]
fn a_right_course_is_proved() {
    let course = Course::new();
    course.depend("cfg-if");
    let (code, text) = course.run(&["check", "--whole"]);
    assert_eq!(code, Some(0), "{text}");
    assert!(
        text.contains("ok    with its dependencies in it, it compiles on a machine that has neither"),
        "{text}"
    );
    let (quick, text) = course.run(&["check"]);
    assert_eq!(quick, Some(0), "{text}");
    assert!(text.contains("ok    1 seeded bug killed as expected"), "{text}");

    let (code, text) = course.run(&["check", "--skeleton-only"]);
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("ok    every stub names its part and its documentation (2 stubs)"), "{text}");
    assert!(text.contains("echo: the skeleton passes what is listed and no more"), "{text}");
    assert!(!text.contains("reference passes") && !text.contains("killed as"), "{text}");

    let (code, text) = course.run(&["bugs", "--jobs", "2"]);
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("| tally-wraps | killed |  |  |  | violated |"), "{text}");
    assert!(
        text.contains(
            "Tests that find nothing that no other test finds: t01_unit_starts_at_zero, t03_run_counts."
        ),
        "{text}"
    );
}

const STEP: &str = "handout/steps/echo/echo-1-answers.patch";

#[test]
fn a_step_must_fail_as_it_says() {
    let course = Course::new();
    course.replace(STEP, "\n", "\r\n");
    course.replace(STEP, "# step", "\u{feff}# step");
    let (code, text) = course.run(&["steps", "--sample", "2", "--seed", "a"]);
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("  t03_run_counts: violated every-message-counts\n"), "{text}");

    course.replace(STEP, "violated", "panicked");
    insta::assert_snapshot!(course.problems(&["steps"]), @r#"FAIL  echo-1-answers: the error should say "panicked every-message-counts""#);

    course.replace(STEP, "t03_run_counts", "t02_run_echo");
    insta::assert_snapshot!(course.problems(&["steps"]), @"FAIL  echo-1-answers: `t02_run_echo` should fail first");

    course.replace(STEP, "add(1)", "add(2)");
    let problems = course.problems(&["check", "--no-build"]);
    assert!(problems.starts_with("FAIL  every step fits the reference"), "{problems}");
}

#[test]
#[cfg(target_os = "linux")]
fn steps_are_measured_against_a_passing_reference() {
    let course = Course::new();
    let (code, text) = course.run(&["steps", "--measure"]);
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("\n| echo-1-answers | "), "{text}");

    course.replace("labs/echo/src/tally.rs", "saturating_add(more)", "max(more)");
    insta::assert_snapshot!(course.problems(&["steps", "--measure"]), @"error: cannot measure `echo` on the reference: 4 tests, failing: t03_run_counts");
}

#[test]
fn a_leak_is_found_without_a_build() {
    let course = Course::new();
    let (code, text) = course.run(&["check", "--no-build"]);
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("nothing was compiled or run") && !text.contains("skeleton compiles"), "{text}");

    fs::write(course.path("labs/echo/src/fix.patch"), "").unwrap();
    let problems = course.problems(&["check", "--no-build"]);
    assert!(problems.contains("`labs/echo/src/fix.patch` is in the handout"), "{problems}");
}

#[test]
fn a_skeleton_that_does_not_compile_passes_too_much_or_warns_is_found() {
    let course = Course::new();
    course.replace(
        "labs/echo/src/server.stub.rs",
        "#![allow(unused)] // Remove this line when you start.\n",
        "",
    );
    course.replace(
        "labs/echo/src/tally.rs",
        "// STUB: todo!(\"echo: count (README)\")",
        "// STUB: self.count = self.count.max(more);",
    );
    course.replace(
        "handout/passes-on-skeleton.txt",
        "echo t01_unit_starts_at_zero",
        "echo t02_run_echo\nraft t01",
    );
    let problems = course.problems(&["check", "--whole"]);
    for expected in [
        "FAIL  the skeleton compiles without warnings",
        "warning: unused variable: `message`",
        "names the suite `raft`; there are echo",
        "`t01_unit_starts_at_zero` passes and is not listed",
        "`t04_search_large_tally` passes and is not listed",
        "`t02_run_echo` is listed in handout/passes-on-skeleton.txt and does not pass",
        "it earns 21 of 41 points",
    ] {
        assert!(problems.contains(expected), "{expected}\n\n{problems}");
    }
}

#[test]
fn a_stub_that_does_not_say_what_to_write_is_found() {
    let course = Course::new();
    course.replace("labs/echo/src/tally.rs", "echo: count (README)", "count");
    course.append(
        "labs/echo/src/tally.rs",
        "\n#[cfg(test)]\nmod tests {\n    use super::*;\n\n    #[test]\n    fn counts() {\n        \
         Tally::default().add(2);\n    }\n\n    #[test]\n    fn begins_at_zero() {\n        \
         assert_eq!(Tally::default().count, 0);\n    }\n}\n",
    );
    course.replace("handout/VERSION", "2026.1", "2026.2");
    course.replace(
        "labs/echo/src/server.stub.rs",
        "todo!(\"echo: answer with the message, and count (README)\")",
        "String::new()",
    );
    let problems = course.problems(&["check", "--skeleton-only"]);
    for expected in [
        "these need a solution, so put them between `BEGIN INSTRUCTOR ONLY` and `END INSTRUCTOR ONLY`: tally::tests::counts\n",
        "handout/template/CHANGES.md begins with `## 2026.1`, and handout/VERSION is `2026.2`",
        "labs/echo/src/tally.rs:17: `todo!(\"count\")` is not `todo!(\"part 2: what to write (where to read)\")`",
        "labs/echo/src has no `todo!` to begin with",
        "`t02_run_echo` ends at no stub: no message",
        "`t04_search_large_tally` ends at no stub: not yet implemented: count",
    ] {
        assert!(problems.contains(expected), "{expected}\n\n{problems}");
    }
}

#[test]
fn a_handout_that_does_not_compile_with_its_dependencies_in_it_is_found() {
    let course = Course::new();
    course.depend("cfg-if");
    course.replace(
        ".cargo/config.toml",
        "[alias]",
        "[source.vendored-sources]\ndirectory = \"elsewhere\"\n\n[alias]",
    );
    let problems = course.problems(&["check", "--whole"]);
    assert!(problems.starts_with("FAIL  with its dependencies in it"), "{problems}");
    assert_eq!(problems.matches("FAIL").count(), 1, "{problems}");
}

#[test]
fn a_reference_or_a_bug_that_is_not_what_it_says_is_found() {
    let course = Course::new();
    course.replace("handout/bugs/echo/tally-wraps.patch", "tally-only-grows", "every-message-counts");
    course.replace("handout/bugs/echo/answers-in-capitals.patch", "violated", "panicked");
    let (code, text) = course.run(&["bugs"]);
    assert_eq!(code, Some(1), "{text}");
    for expected in [
        "FAIL  tally-wraps: in `t04_search_large_tally` it is found by `tally-only-grows`, not `every-message-counts`",
        "FAIL  answers-in-capitals: `t02_run_echo` ends with `violated`, not `panicked`",
        "2 seeded bugs, 2 not killed as expected",
    ] {
        assert!(text.contains(expected), "{expected}\n\n{text}");
    }
    course.replace("labs/echo/src/tally.rs", "saturating_add(more)", "max(more)");
    let problems = course.problems(&["check", "--whole"]);
    assert!(problems.contains("4 tests, failing: t03_run_counts"), "{problems}");
    assert!(
        problems.contains("tally-wraps: the hunk at line 15 of `labs/echo/src/tally.rs` does not apply"),
        "{problems}"
    );
}

/// All files of a folder with their bytes, but not what cargo has built.
fn contents(root: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_file() {
                found.insert(path.clone(), fs::read(path).unwrap());
            } else if path != root.join("target") {
                folders.push(path);
            }
        }
    }
    found
}

#[test]
fn a_copy_with_its_dependencies_in_it_is_updated_whole_or_not_at_all() {
    let course = Course::new();
    course.depend("cfg-if");
    let update = || {
        format::Update::of(&course.path("copy"))
            .unwrap()
            .bring_to(&course.path("new"), false)
            .map_err(|error| error.to_string())
    };
    let path = |name: &str| course.path(name).display().to_string();
    let (copy, new) = (path("copy"), path("new"));
    let (code, text) = course.run(&["generate", "--vendor", "--out", &copy]);
    assert_eq!(code, Some(0), "{text}");
    assert!(course.compiles_alone("copy"));
    fs::write(course.path("copy/labs/echo/src/log.rs"), "// mine\n").unwrap();

    // The same dependencies: the folder that is there has them.
    course.replace("README.md", "course", "course, again");
    course.replace("handout/template/README.md", "Labs", "The labs");
    let (code, text) = course.run(&["generate", "--out", &new]);
    assert_eq!(code, Some(0), "{text}");
    let text = update().unwrap().join("\n");
    assert!(text.contains("1 file written, 0 removed"), "{text}");
    assert!(course.compiles_alone("copy"));

    // Another dependency, and no way to get it: nothing changes.
    course.depend("fnv");
    let (code, text) = course.run(&["generate", "--out", &new]);
    assert_eq!(code, Some(0), "{text}");
    let before = contents(&course.path("copy"));
    let text = update().unwrap_err();
    assert!(text.contains("Nothing was changed"), "{text}");
    assert!(text.contains("Ask the course for the handout with dependencies"), "{text}");
    assert_eq!(contents(&course.path("copy")), before);
    assert!(course.compiles_alone("copy"));

    // A new handout that brings it along.
    let (code, text) = course.run(&["generate", "--vendor", "--out", &new]);
    assert_eq!(code, Some(0), "{text}");
    update().unwrap();
    assert_eq!(fs::read_dir(course.path("copy/vendor")).unwrap().count(), 2);
    assert!(course.compiles_alone("copy"));
    assert_eq!(fs::read_to_string(course.path("copy/labs/echo/src/log.rs")).unwrap(), "// mine\n");
    let left = fs::read_dir(course.path("copy"))
        .unwrap()
        .filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().starts_with(".handout-update"));
    assert_eq!(left.count(), 0, "what was made beside is gone");
}

#[test]
fn misuse_says_what_is_possible() {
    let course = Course::new();
    let error = |arguments: &[&str]| course.problems(arguments);
    assert_eq!(error(&["generate", "--labs", "raft"]), "error: unknown lab `raft`; known labs: echo");
    assert_eq!(
        error(&["generate", "--parts", "3"]),
        "error: unknown part 3: no lab has the suite `tests/part3.rs`"
    );
    assert_eq!(
        error(&["bugs", "--labs", "raft"]),
        "error: no seeded bug matches; there are some for these suites: echo of echo"
    );
    assert_eq!(
        error(&["bugs", "tally-warps"]),
        "error: no seeded bug is called `tally-warps`; the files in handout/bugs that git knows have the names"
    );
    fs::write(course.path("labs/echo/src/tally.rs"), "// BEGIN SOLUTION\n").unwrap();
    assert_eq!(
        error(&["generate"]),
        "error: labs/echo/src/tally.rs:1: `BEGIN SOLUTION` has no `END SOLUTION`"
    );
}

#[test]
fn quantities_are_confused_in_the_reference_and_in_seeded_bugs() {
    let course = Course::new();
    let write = |path: &str, text: &str| fs::write(course.path(path), text).unwrap();
    fs::create_dir_all(course.path("handout/mutants")).unwrap();
    write("handout/mutants/echo.quantities.toml", "[[Tally]]\n'the count' = 'self.count'\nzero = '0_u64'");

    let (code, text) = course.run(&["mutants", "echo", "confuses"]);
    assert!(code == Some(0) && text.contains("confuses the count with zero [echo"), "{text}");
    assert!(text.contains("1 mutant\n"), "the target of an assignment stays\n{text}");

    // With zero in place of the count, this bug never wraps.
    let wraps =
        "if self.count > 0 { self.count.wrapping_add(more) } else { self.count.saturating_add(more) }";
    course.replace("handout/bugs/echo/tally-wraps.patch", "self.count.wrapping_add(more)", wraps);
    let (code, text) = course.run(&["mutants", "echo", "--bugs"]);
    assert!(code == Some(1) && text.contains("2 mutants\n     1 killed\n     1 NOT KILLED"), "{text}");

    let survivor =
        text.lines().find_map(|line| line.strip_prefix("  handout/bugs/echo/tally-wraps.patch: ")).unwrap();
    write(
        "handout/mutants/echo.bugs.toml",
        &format!("['tally-wraps.patch']\n'{survivor}' = 'It is the reference.'"),
    );
    assert_eq!(course.run(&["mutants", "echo", "--bugs"]).0, Some(0));
}

#[test]
fn mutants_are_killed_or_argued() {
    let course = Course::new();
    let solution = "if more == 0 || more < 1 {
            return;
        }
        let room = (u64::MAX - 1 - self.count)
            .min(more);
        self.count += [room].into_iter().filter(|room| *room > 0 && (..) == (..)).sum::<u64>();";
    course.replace("labs/echo/src/tally.rs", "self.count = self.count.saturating_add(more);", solution);
    let (code, text) = course.run(&["mutants", "echo", "--jobs", "2"]);
    assert_eq!(code, Some(1), "{text}");
    insta::assert_snapshot!(text.split("building 1 suite").next().unwrap());

    let argue = |lines: &str| {
        fs::create_dir_all(course.path("handout/mutants")).unwrap();
        fs::write(course.path("handout/mutants/echo.toml"), format!("['tally.rs']\n{lines}")).unwrap();
    };
    argue("'add: `*room > 0` is true' = 'Adding 0 changes nothing.'\n'add: `more == 0` is false' = 'No.'");
    assert_eq!(course.run(&["mutants", "echo", "`*room > 0` is true"]).0, Some(0));
    // A function's argument covers only the mutants that no test tells from the reference.
    argue("add = 'No test adds 0.'");
    assert_eq!(course.run(&["mutants", "echo", "`more == 0` is false"]).0, Some(0));
    assert_eq!(course.run(&["mutants", "echo", "`*room > 0` is true"]).0, Some(1));
    for (lines, filter, expected) in [
        ("'add: `more < 1` has `<=`' = 'Wrong.'", "more < 1", "KILLED, although argued"),
        ("'add: `gone` is true' = 'Stale.'", "add", "`tally.rs` has no mutant \"add: `gone` is true\""),
        ("add = ' '", "add", "\"add\" has no argument"),
        ("", "nothing", "no mutant of `echo` matches: nothing"),
    ] {
        argue(lines);
        let (code, text) = course.run(&["mutants", "echo", filter]);
        assert!(code != Some(0) && text.contains(expected), "{expected}\n\n{text}");
    }
}

#[test]
#[cfg(unix)]
fn a_mutant_is_killed_only_by_a_verdict_with_its_own_seed() {
    let course = Course::new();
    let solution = r#"if more == 12345 {
            let own = std::process::id().to_string();
            let script = "[ -d \"$MARK\" ] || { mkdir \"$MARK\"; kill -9 $0; }";
            std::process::Command::new("sh").args(["-c", script, &own]).output().unwrap();
        }
        if std::env::var("TESTKIT_SEED").is_ok() {
            self.count = more.saturating_add(self.count);
            return;
        }
        self.count = self.count.saturating_add(more);"#;
    course.replace("labs/echo/src/tally.rs", "self.count = self.count.saturating_add(more);", solution);
    let (code, text) = course.run(&["mutants", "echo", "12345` is true"]);
    assert!(code != Some(0) && text.contains("twice had no verdict"), "{text}");
    // With a mark, the process is killed only once.
    let mark = course.0.path().join("mark");
    let (code, text) =
        course.run_with(&[("MARK", mark.to_str().unwrap())], &["mutants", "echo", "12345` is true"]);
    assert!(mark.exists() && code == Some(1) && text.contains("1 NOT KILLED"), "{text}");

    let skipped = ["mutants", "echo", "(self.count)` is skipped"];
    assert_eq!(course.run_with(&[("TESTKIT_SEED", "7")], &skipped).0, Some(0));
    assert_eq!(course.run(&skipped).0, Some(1));
}
