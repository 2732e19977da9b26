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

/// The flag and the upload in the guide.
const GUIDE_IDS: [&str; 2] = ["41e3d2c1", "9c07b52e6f1a"];

const CARGO: &str = r#"cargo() { "$HANDOUT" "${@:2}"; }"#;

/// Returns a folder with the handout `lab3`, and with a download, a mailed file and a roster in `work`.
fn course() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let script = r#"
        chmod 755 .
        cp -r "$COURSE" course
        "$HANDOUT" generate --source course --out lab3
        echo "// Fixed." >> course/tests/echo.rs
        "$HANDOUT" generate --source course --out lab3-fixed
        mkdir -p work/canvas
        pack() { (cd course && tar -czf "../work/$1" --sort=name labs/echo/src); }
        pack canvas/archerada_101_9001_submission.tgz
        pack mailed.zip
        sed -i 's/add(1)/add(2)/' course/labs/echo/src/server.rs
        pack canvas/bakerbob_102_9002_submission.tgz"#;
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
    let mut ids = GUIDE_IDS.map(str::to_owned);
    for block in guide.split("```").skip(1).step_by(2) {
        let block = block.replace(GUIDE_IDS[0], &ids[0]).replace(GUIDE_IDS[1], &ids[1]);
        match block.split_once('\n').unwrap() {
            ("sh", command) => {
                let is_flagged = command.contains("# exit 1");
                if is_flagged {
                    succeeds(&work, "cp mailed.zip canvas/clarkcy_LATE_103_9003_submission.tgz");
                }
                let compiles = command.contains("--handout");
                let (code, output) =
                    shell(&work, &format!("{CARGO}\n{}", command.replace("submissions.zip", "canvas")));
                assert_eq!(
                    (code, output.contains("compiling the handout")),
                    (i32::from(is_flagged), compiles),
                    "{output}"
                );
                printed = output;
                // The IDs depend on the course.
                if let Some((flag, upload)) = printed.split_once("] clarkcy_103 (upload ") {
                    ids = [&flag[flag.len() - 8..], &upload[..12]].map(str::to_owned);
                }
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
