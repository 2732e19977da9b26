//! A teaching assistant's week on Canvas, with the toy course.

use std::fs;
use std::path::Path;

use crate::real::repository;
use crate::submissions::{shell, succeeds};

const ROSTER: &str = r#"Student,ID,SIS Login ID,Section,Quiz (501),Lab 0 (502)
    Points Possible,,,,10,100
"Archer, Ada",101,ada,A,7,
"Baker, Bob",102,bob,A,8,
"Clark, Cy",103,cy,A,9,
"#;

const CARGO: &str = r#"cargo() { "$HANDOUT" "${@:2}"; }"#;

/// Returns a folder with the handout `lab0`, and with a download, a mailed file and a roster in `work`.
fn course() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let script = r#"
        chmod 755 .
        tar -xzf "$COURSE/../../../tests/compat/4e79fd66.tar.gz"
        mv handout lab0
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
        grade() { "$HANDOUT" grade --handout ../lab0 "$@"; }
        paste() { "$HANDOUT" mark "$1" | sed -n '/^      /p' > lines; cat lines >> "$1/marks.toml"; "$HANDOUT" mark "$1" --strict; }"#;
    let run = |script: &str| succeeds(&work, &format!("{functions}\n{script}"));
    run("grade canvas --roster export.csv --column 'Lab 0' --out-of 100 --out g --strict");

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
