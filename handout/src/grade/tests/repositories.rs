//! Git repositories, whose commits are the uploads.

use std::process::Command;

use super::folder::{Folder, LATE, sources};

/// Runs git in a clone, at a time in Berlin's winter.
fn git(out: &Folder, clone: &str, time: &str, arguments: &[&str]) {
    let mut git = Command::new("git");
    git.arg("-C")
        .arg(out.path(clone))
        .args(["-c", "user.name=A", "-c", "user.email=a@example.org"])
        .args(arguments);
    git.env("GIT_CONFIG_GLOBAL", "/dev/null")
        .envs(["AUTHOR", "COMMITTER"].map(|role| (format!("GIT_{role}_DATE"), format!("{time}+01:00"))));
    let output = git.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

pub(super) fn commit(out: &Folder, clone: &str, points: u8, time: &str) {
    sources(points).into_iter().for_each(|(path, bytes)| out.write(&format!("{clone}/{path}"), bytes));
    if !out.path(clone).join(".git").exists() {
        git(out, clone, time, &["init", "--template=", "--initial-branch=main"]);
    }
    git(out, clone, time, &["add", "."]);
    git(out, clone, time, &["commit", "--allow-empty", "--message=work"]);
}

/// Returns a folder with Ada's repository, whose commits have points and a time in February.
fn history(commits: &[(u8, &str)], marks: &str) -> Folder {
    let out = Folder::new("login\nada", marks);
    commits.iter().for_each(|(points, time)| commit(&out, "in/ada", *points, &format!("2026-02-{time}")));
    out
}

#[test]
fn the_last_commit_of_each_penalty_counts() {
    let until = format!("{LATE}until = 2026-02-12T18:00:00\n");
    let cut_off = "[late]\nuntil = '2026-02-10 18:00 Europe/Berlin'\n";
    for (commits, marks, grade, tested) in [
        (&[(40, "09T10:00:00"), (20, "10T10:00:00")][..], LATE, "20", 1),
        (&[(20, "10T10:00:00"), (40, "10T18:00:30")], LATE, "40", 1),
        (&[(20, "10T10:00:00"), (40, "10T18:01:00")], LATE, "36", 2),
        (&[(38, "10T10:00:00"), (40, "11T10:00:00"), (10, "12T10:00:00")], LATE, "38", 3),
        (&[(40, "10T10:00:00"), (40, "20T10:00:00")], LATE, "40", 1),
        (&[(10, "10T10:00:00"), (40, "13T10:00:00")], &until, "10", 1),
        (&[(10, "10T10:00:00"), (40, "11T10:00:00")], cut_off, "10", 1),
        (&[(40, "11T10:00:00")], cut_off, "0", 1),
        (&[(40, "10T10:00:00"), (10, "20T10:00:00")], "", "10", 1),
    ] {
        let mut out = history(commits, marks);
        assert_eq!(out.run(&["in", "export.csv"]).gives(grade, "").runs(), tested, "{commits:?}");
    }
}

#[test]
fn an_extension_needs_the_clone_only_for_a_commit_that_was_never_read() {
    let mut out =
        history(&[(10, "10T10:00:00"), (30, "11T10:00:00"), (40, "12T10:00:00"), (5, "19T10:00:00")], LATE);
    out.marks += "until = 2026-02-10T18:00:00\n";
    out.run(&["in", "export.csv"]).gives("10", "");
    out.mark("[[extension]]\nstudents = ['ada']\ndays = 1").gives("30", "");

    std::fs::rename(out.path("in"), out.path("moved")).unwrap();
    out.mark("").gives("30", "");
    out.mark("[[extension]]\nstudents = ['ada']\ndays = 2")
        .gives("0?", "not tested yet")
        .review()
        .imports("");
    out.run(&["moved"]).gives("40", "");
}

#[test]
fn punctual_work_counts_although_it_was_merged_or_rewritten_later() {
    let mut out = history(&[(10, "08T10:00:00")], LATE);
    git(&out, "in/ada", "2026-02-08T10:00:00", &["switch", "--create", "side"]);
    commit(&out, "in/ada", 40, "2026-02-09T10:00:00");
    git(&out, "in/ada", "2026-02-08T10:00:00", &["switch", "main"]);
    out.run(&["in", "export.csv"]).gives("10?", "another branch has later work");

    commit(&out, "in/ada", 10, "2026-02-10T10:00:00");
    git(&out, "in/ada", "2026-02-12T10:00:00", &["merge", "side", "--message=merge"]);
    out.run(&["in"]).gives("40", "");

    let mut out = history(&[(10, "08T10:00:00"), (40, "09T10:00:00")], LATE);
    git(&out, "in/ada", "2026-02-12T10:00:00", &["commit", "--amend", "--message=other"]);
    out.run(&["in", "export.csv"]).gives("40?", "amended or rebased 2026-02-12");
}

#[test]
fn discarding_the_commit_that_mailed_work_corrects_revives_no_earlier_one() {
    let mut out = history(&[(40, "08T10:00:00"), (35, "09T10:00:00")], LATE);
    out.run(&["in", "export.csv"]).write("g/mailed/ada/tally.rs", "// 30");
    let id = out.id(1);
    out.mark("").gives("35", "").mark(&format!("[[discard]]\nuploads = ['{id}']")).gives("30", "");
}

#[test]
fn a_folder_with_uncommitted_work_is_an_ordinary_upload() {
    let mut out = history(&[(10, "08T10:00:00")], "");
    out.write("in/ada/labs/echo/src/tally.rs", "// 40");
    out.run(&["in", "export.csv"]).gives("40", "");
    out.mark(LATE).gives("40?", "the grade depends on its time");
}

#[test]
fn the_clones_of_repobee_are_recognized_also_one_at_a_time() {
    let mut out = Folder::new("login\nada\nbob", LATE);
    ["in/ada-lab-1", "in/bob-lab-1"].iter().for_each(|clone| commit(&out, clone, 20, "2026-02-09T10:00:00"));
    out.run(&["in", "export.csv"]).gives("20 20", "");

    commit(&out, "in/bob-lab-1", 40, "2026-02-11T10:00:00");
    out.run(&["in/bob-lab-1"]).gives("20 36", "");
}
