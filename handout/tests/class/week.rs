//! A teaching assistant's week on Canvas, with the toy course.

use std::fs;
use std::path::Path;

use crate::real::repository;
use crate::submissions::{shell, succeeds};

const ROSTER: &str = r#"Student,ID,SIS Login ID,Section,Quiz (501),Elections (502)
    Points Possible,,,,10,100
"Archer, Ada",101,ada,A,7,
"Baker, Bob",102,bob,A,8,
"Clark, Cy",103,cy,A,9,
"#;

const CARGO: &str = r#"cargo() { "$HANDOUT" "${@:2}"; }"#;

/// Returns a folder with the handout `lab3`, and with a download, a mailed file and a roster in `work`.
fn course() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let script = r#"
        chmod 755 .
        tar -xzf "$COURSE/../../../tests/compat/4e79fd66.tar.gz"
        mv handout lab3
        mkdir -p work/canvas
        cp class/complete.zip work/canvas/archerada_101_9001_submission.zip
        cp class/miscounts.zip work/canvas/bakerbob_102_9002_submission.zip
        cp class/complete.zip work/mailed.zip"#;
    succeeds(dir.path(), script);
    fs::write(dir.path().join("work/export.csv"), ROSTER).unwrap();
    dir
}

fn grades(out: &Path) -> Vec<String> {
    let book = fs::read_to_string(out.join("gradebook.csv")).unwrap();
    book.lines().skip(2).map(|row| row.rsplit(',').next().unwrap().to_owned()).collect()
}

#[test]
fn the_guide_prints_what_it_shows() {
    let dir = course();
    let work = dir.path().join("work");
    let marks = dir.path().join("grades/marks.toml");
    let guide = fs::read_to_string(repository().join("docs/grading.md")).unwrap();
    // The toy course stands in for Raft.
    let guide = guide
        .replace("part1,part2", "echo")
        .replace("part1 33% (40 points), part2 67% (80 points)", "echo 100% (41 points)")
        .replace("75 →", "75.61 →");

    let mut printed = String::new();
    for block in guide.split("```").skip(1).step_by(2) {
        match block.split_once('\n').unwrap() {
            ("sh", command) => {
                if command.contains("--resume") {
                    succeeds(&work, "cp mailed.zip canvas/clarkcy_LATE_103_9003_submission.zip");
                }
                let is_first = printed.is_empty();
                (_, printed) =
                    shell(&work, &format!("{CARGO}\n{}", command.replace("submissions.zip", "canvas")));
                assert_eq!(printed.contains("compiling the handout"), is_first, "{printed}");
                assert!(printed.contains("grades changed: "), "{printed}");
            }
            ("toml", policy) if policy.starts_with("[late]") => fs::write(&marks, policy).unwrap(),
            ("toml", tables) => {
                fs::write(&marks, fs::read_to_string(&marks).unwrap_or_default() + tables).unwrap()
            }
            (_, output) => assert!(output.lines().all(|line| printed.contains(line)), "{output}\n{printed}"),
        }
    }
    assert_eq!(grades(&dir.path().join("grades")), ["100", "100", "100"]);
}

#[test]
fn the_offered_lines_cost_nobody_points_and_the_feedback_follows_them() {
    let dir = course();
    let work = dir.path().join("work");
    let functions = r#"
        grade() { "$HANDOUT" grade --handout ../lab3 "$@"; }
        paste() { "$HANDOUT" mark "$1" | sed -n '/^      /p' > lines; cat lines >> "$1/marks.toml"; "$HANDOUT" mark "$1" --strict; }"#;
    let run = |script: &str| succeeds(&work, &format!("{functions}\n{script}"));
    run("grade canvas --roster export.csv --column Elections --out-of 100 --out g --strict");

    let printed = run("grade canvas/bakerbob_* --since g --out again --strict; paste again");
    assert!(!printed.contains("compiling the handout"), "{printed}");
    assert_eq!(grades(&work.join("again")), ["100", "75.61", "0"]);

    run("cp mailed.zip bob.zip; grade bob.zip --out g --resume; paste g");
    assert_eq!(grades(&work.join("g")), ["100", "100", "0"]);
    let feedback = run("unzip -q g/feedback.zip -d f; unzip -p f/bakerbob_* feedback.txt");
    assert!(feedback.starts_with("bakerbob_102: 100 of 100") && !feedback.contains(": 0 of"), "{feedback}");

    // A file that Canvas has named keeps its own time, and the others stay although its folder lacks them.
    let late = "clarkcy_LATE_103_9003_submission.zip";
    let printed =
        run(&format!(r#"rm canvas/*; cp mailed.zip canvas/{late}; "$HANDOUT" regrade cy canvas --out g"#));
    assert!(
        printed.contains("late: clarkcy_103") && printed.contains("changed: 1\n  Clark, Cy: 0 → 100"),
        "{printed}"
    );
}

/// Runs a script in the folder `work`, where `has LOGIN GRADE` checks the gradebook in `g`.
#[track_caller]
fn follow(script: &str) -> String {
    let functions = r#"
        export TESTKIT_LINES=off
        handout() { "$HANDOUT" "$@"; }
        grade() { handout grade --handout ../lab3 --out g "$@"; }
        first() { grade --column Elections --out-of 100 "$@"; }
        paste() { handout mark g | sed -n '/^      /p' > lines; cat lines >> g/marks.toml; }
        has() { grep ",$1,.*,$2$" g/gradebook.csv; }
        lacks() { test -s g/gradebook.csv && ! grep ",$1," g/gradebook.csv; }
        exits() { code=0; "${@:2}" || code=$?; [ $code = $1 ]; }"#;
    succeeds(&course().path().join("work"), &format!("{functions}\n{script}"))
}

#[test]
fn teams_and_canvas_penalties_survive_imports_and_an_older_download() {
    let printed = follow(
        r#"
        sed '1s/$/,team/; 3s/$/,red/; 5s/$/,red/' export.csv > teams.csv
        cp -r canvas older
        mv canvas/bakerbob_* canvas/bakerbob_LATE_102_9010_submission-1.zip
        first canvas --roster teams.csv --strict
        handout mark g --roster export.csv --strict; has cy 100

        printf '[late]\nby_platform = true\n' > g/marks.toml
        sed 's/75.61/65.61/' g/gradebook.csv > again.csv
        handout mark g --roster again.csv --strict; paste
        lacks bob
        exits 1 handout regrade bob mailed.zip --out g --strict; lacks bob
        printf '[[overwrite]]\nstudent = "bob"\nplatform_grade = "65.61"\n' >> g/marks.toml
        handout mark g --strict; has bob 100

        exits 1 grade older --resume --strict; has bob 100
        sed '/,bob,/s/65.61$/90/' again.csv > imported.csv
        handout mark g --roster imported.csv --strict; lacks bob
        cp ../class/miscounts.zip bob.zip
        exits 2 handout regrade ada bob.zip --out g; has ada 100"#,
    );
    for line in [
        "your earlier roster: team",
        "Bob: 65.61 instead of 75.61",
        "only as earlier work: bakerbob_102",
        "an earlier one earned 75.61",
    ] {
        assert!(printed.contains(line), "{line}\n{printed}");
    }
}

#[test]
fn a_late_commit_is_listed_and_the_flag_says_how_to_count_it() {
    let printed = follow(
        r#"
        export GIT_{AUTHOR,COMMITTER}_{NAME=student,EMAIL=student@example.org} GIT_CONFIG_GLOBAL=/dev/null
        commit() {
            unzip -qo -DD ../class/$1.zip 'labs/*' -d in/bob
            git -C in/bob read-tree --empty; git -C in/bob add -A
            GIT_AUTHOR_DATE="$2 +0000" GIT_COMMITTER_DATE="$2 +0000" git -C in/bob commit -qm work
        }
        git init -q in/bob; commit miscounts '2026-03-01 20:00'; commit complete '2026-03-02 09:00'
        mkdir g; printf '[late]\ndue = 2026-03-01T23:59:00Z\npercent_per_day = 10\n' > g/marks.toml

        exits 1 first in --roster export.csv --deadline '2026-03-01 23:59 UTC' --strict; has bob 75.61
        mv g old
        grade in --suites echo --since old --deadline '2026-03-05 23:59 UTC' --strict; has bob 90"#,
    );
    assert_eq!(printed.matches("ungraded commits after `--deadline`: bob\n").count(), 1, "{printed}");
}

#[test]
fn a_grading_says_which_labs_count() {
    follow(
        r#"
        cp -r "$COURSE" course; handout new-lab twice --source course
        rm -r ../lab3; handout generate --source course --out ../lab3
        mkdir -p in/ada/labs; cp -r course/labs/echo in/ada/labs
        prints() { "${@:3}" > output 2>&1; cat output; [ "$(grep -c "$2" output)" = $1 ]; }

        prints 2 '2 labs count.*--suites' first in --roster export.csv; lacks ada; paste; handout mark g; has ada 80.39
        [ "$(grep -c 'that count: echo 80% (41 points), twice 20% (10 points)' output)" = 2 ]
        mv g all
        prints 2 'results of twice count too' grade in --suites echo --since all; has ada 80.39

        rm -r g
        prints 0 warning first in --roster export.csv --suites echo --strict; has ada 100
        prints 0 'warning\|compiling' grade in --resume --strict; has ada 100"#,
    );
}
