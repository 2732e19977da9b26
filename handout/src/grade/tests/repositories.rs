//! Histories of repositories. Work is due on the 10th.

use std::process::Command;

use super::Dice;
use super::folder::{Folder, LATE};

/// `work DAY POINTS` commits a solution, `note DAY FILE` another file, and `on DAY COMMAND` runs git on that day.
const START: &str = r#"
export GIT_{AUTHOR,COMMITTER}_{NAME=student,EMAIL=student@example.org} GIT_CONFIG_GLOBAL=/dev/null
on() { GIT_AUTHOR_DATE="2026-02-$1 12:00 +0000" GIT_COMMITTER_DATE="2026-02-$1 12:00 +0000" git "${@:2}"; }
note() { mkdir -p "$(dirname "$2")"; echo "$1" >> "$2"; git add .; on "$1" commit -m note; }
work() { printf "// $2" | tee labs/echo/src/{server,tally}.rs; git add .; on "$1" commit -m work; }
mkdir -p ada/labs/echo/src; cd ada; git init -b main; work 01 10
"#;

pub(super) const NO_LATE_WORK: &str = "[[reviewed]]\nreasons = ['the late policy can never apply']\n";

pub(super) fn clones(script: &str) -> tempfile::TempDir {
    let clones = tempfile::tempdir().unwrap();
    let output = Command::new("bash")
        .arg("-ec")
        .arg(format!("{START}{script}"))
        .current_dir(&clones)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    clones
}

fn graded(script: &str, last_day: u8, roster: &str) -> Folder {
    let mut out = Folder::new(roster, format!("{LATE}{NO_LATE_WORK}"))
        .with(&format!("--deadline=2026-02-{last_day} 18:00"));
    out.grade_path(clones(script).path());
    out
}

#[test]
fn work_is_as_old_as_its_graded_files() {
    for (script, points, reason) in [
        ("work 09 40; note 12 README.md", "40", ""),
        ("work 09 40; note 12 labs/next/src/server.rs; note 12 tests/echo.rs", "40", ""),
        ("work 09 40; work 11 20; work 12 40", "40", ""),
        ("work 09 40; note 12 labs/echo/src/helper.rs", "40", ""),
        ("work 11 40; note 14 labs/echo/src/server.rs", "36", ""),
        ("work 09 30; work 12 40", "32", ""),
        ("work 08 40; work 09 20; work 12 30", "24", ""),
        ("work 09 40; work 12 0", "40", ""),
        (
            "git switch -c side; work 09 40; git switch main; note 10 README.md; on 11 merge --no-edit side; work 12 30",
            "40",
            "",
        ),
        (
            "git branch side; work 08 40; git switch side; note 09 labs/echo/src/next.rs; git switch main; on 12 merge --no-edit side",
            "40",
            "",
        ),
        ("work 09 40; on 12 commit --amend -m again", "32?", "amended or rebased, would earn 40"),
        (
            "work 05 20; git switch -c side; work 09 40; git switch main; git merge --squash side; on 12 commit -m all",
            "32?",
            "would earn 40",
        ),
        (
            "work 07 40; git switch -c next; work 09 20; git switch main; on 12 merge --no-ff --no-edit next",
            "40",
            "",
        ),
        (
            "work 07 40; git switch -c next; work 08 20; git switch main; on 09 merge --no-ff --no-edit next; note 12 README.md",
            "20",
            "",
        ),
        ("work 07 40; on 08 commit --amend -m again; work 09 20; work 12 30", "24", ""),
        ("work 07 30; work 09 40; work 12 30", "40", ""),
        ("work 07 30; work 08 40; work 09 30; note 12 README.md", "30", ""),
        ("work 11 40; note 13 README.md", "36", ""),
        ("work 09 40; note 12 README.md; git rev-parse HEAD > .git/shallow", "32?", "shallow"),
    ] {
        graded(script, 14, "login\nada").gives(points, reason);
    }
}

#[test]
fn punctual_work_that_is_not_graded_needs_a_person() {
    let side = "git switch -c side; work 09 40; git switch main";
    let pull = "note 11 README.md; on 11 merge --no-edit side; git branch -d side";
    for (script, last_day, points, reason) in [
        (pull, 10, "10?", "was merged after it"),
        (pull, 14, "40", ""),
        ("true", 14, "10?", "on another branch"),
        ("on 11 cherry-pick side; git branch -D side", 10, "10?", "authored before the deadline"),
        ("git merge --squash side; on 09 commit -m all; work 10 30", 10, "30", ""),
        ("git switch -C side; note 09 README.md; git switch main; work 10 30", 10, "30", ""),
        ("git merge side", 8, "10?", "`--deadline` is before `due`"),
    ] {
        graded(&format!("{side}; {script}"), last_day, "login\nada").gives(points, reason);
    }
}

#[test]
fn random_histories_give_the_last_punctual_work_or_are_listed() {
    for seed in 0..20 {
        let dice = Dice(format!("history {seed}"), 0.into());
        let (mut script, mut truth) = (String::new(), 10);
        for day in 7..13 {
            let step = dice.below(3);
            script += &match step {
                0 => format!("work {day:02} {}\n", 20 + day),
                1 => format!("note {day:02} README.md\n"),
                // A teammate with an old clone commits, pulls and pushes.
                _ => format!(
                    "git branch -f pushed; git reset --hard $(git rev-list --max-parents=0 HEAD)
                    note {day:02} {day}.md; on {day:02} merge --no-edit pushed; git branch -D pushed\n"
                ),
            };
            if step == 0 && day <= 10 {
                truth = 20 + day;
            }
        }
        let students = graded(&script, 10, "login\nada").read("students.csv");
        let is_true = students.contains(&format!("ada,ada,{truth},"));
        assert_ne!(is_true, students.contains("so it is not graded"), "{script}{students}");
    }
}

#[test]
fn the_clones_of_repobee_are_recognized() {
    for layout in ["", "mkdir ada bo; mv ada-lab-1 ada; mv bo-lab-1 bo"] {
        let script = format!("work 09 30; work 12 40; cd ..; cp -r ada bo-lab-1; mv ada ada-lab-1; {layout}");
        graded(&script, 10, "login\nada\nbo").gives("30 30", "");
    }
}
