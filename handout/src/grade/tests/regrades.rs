//! One student is graded again, and the other grades stay.

use std::fs;

use super::folder::{CANVAS, Folder, LATE, download, work};
use super::repositories::clones;
use crate::grade::intake::tests::{COURSE, folder, zip};
use crate::grade::options::Options;
use crate::grade::run::facts::Facts;
use crate::grade::{merge, regrade};

const UPLOADS: [(&str, u8); 2] = [("a_1_5_a.zip", 40), ("b_2_6_a.zip", 20)];

fn class(marks: &str) -> Folder {
    let mut out = Folder::new(format!("{CANVAS}\nA,1,ada,X\nB,2,bob,X\nC,3,cy,X"), marks);
    out.grade(&UPLOADS).changes(&[]);
    out
}

#[test]
fn the_same_files_are_run_again_without_their_download() {
    let mut out = class("");
    out.again("bob", None).unwrap().changes(&[]);

    out.luck = 3;
    out.again("bob", None).unwrap().gives("40 23 0", "").changes(&["B: 20 → 23"]);
    out.grade(&UPLOADS).changes(&[]);
}

#[test]
fn a_replacement_keeps_the_time_and_the_marks_and_can_be_undone() {
    let marks = format!("{LATE}[[deduct]]\nsubmissions = ['b_2']\npoints = 1\nwhy = ''\n");
    let mut out = class(&marks);
    out.again("bob", Some(30))
        .unwrap()
        .gives("40 29? 0", "has changed since its `[[deduct]]`")
        .changes(&["B: 19 → 29"]);
    out.again("2", Some(35)).unwrap();
    out.paste().gives("40 34 0", "");
    out.again("b_2", None).unwrap().changes(&[]);
    out.grade(&UPLOADS).gives("40 34 0", "");

    let mut fixed = out.regrade().with("--tests=t02");
    fixed.grade(&UPLOADS).gives("40 35 0", "");
    fixed.again("bob", None).unwrap().gives("40 35 0", "");

    assert!(out.again("bob", Some(20)).is_err_and(|error| error.to_string().contains("the original")));
    out.marks = marks;
    out.mark().gives("40 19 0", "").changes(&["B: 34 → 19"]);
}

#[test]
fn a_replacement_does_not_hide_a_later_upload() {
    let mut out = Folder::new("id\na", "");
    out.grade(&[("a.zip", 0)]);
    out.again("a", Some(20)).unwrap().gives("20", "");
    out.grade(&[("a.zip", 40)]).gives("40?", "instead of a replacement that had 20");
    out.again("a", Some(20)).unwrap().gives("20", "");
}

#[test]
fn a_student_without_a_submission_needs_an_upload() {
    let mut out = class("");
    let mut error = |name, upload| format!("{:#}", out.again(name, upload).err().unwrap());
    assert!(error("cy", None).contains("give an upload"));
    assert!(error("zed", Some(30)).contains("unknown submission `zed`"));
    assert!(error("bob", Some(0)).contains("cannot be graded"));

    out.again("cy", Some(30)).unwrap().gives("40 20 30", "").changes(&["C: 0 → 30"]);
}

#[test]
fn a_fix_that_was_tried_on_the_kept_files_earns_no_points() {
    let mut out = class("");
    fs::write(out.path().join("submissions/b_2/sources/labs/echo/src/tally.rs"), "// 40").unwrap();
    assert!(format!("{:#}", out.again("bob", None).err().unwrap()).contains("was edited"));
    out.again("bob", Some(20)).unwrap().changes(&[]);
    assert_eq!(out.marks, "");
}

#[test]
fn earlier_work_is_run_again_too_and_its_tests_are_shown() {
    let attempt = |day| format!("Lab_a_attempt_2026-02-{day}-12-00-00_a.zip");
    let mut out = Folder::new("login\na", LATE);
    out.grade(&[(&attempt(11), 30), (&attempt(12), 20)]).gives("27", "");

    out.luck = 10;
    let feedback = out.again("a", None).unwrap().gives("36", "").read("submissions/a/feedback.txt");
    assert!(feedback.contains("t02: 35 of 35") && feedback.contains("4 points off"), "{feedback}");

    let entries = fs::read_dir(out.path().join("submissions/a")).unwrap().map(|entry| entry.unwrap().path());
    let file = entries.map(|folder| folder.join("sources/labs/echo/src/tally.rs")).find(|file| file.exists());
    fs::write(file.unwrap(), "// 40").unwrap();
    assert!(out.again("a", None).is_err_and(|error| error.to_string().contains("undo the edits")));
}

#[test]
fn since_keeps_the_results_of_the_others_and_applies_their_marks_once() {
    let mut old = Folder::new("id\na\nb", "[[award]]\nsubmissions = ['a']\npoints = 2\nwhy = ''\n");
    let uploads = download(&[("a.zip", 30), ("b.zip", 20)]);
    old.grade_path(uploads.path());
    fs::remove_file(uploads.path().join("a.zip")).unwrap();

    for tests in [None, Some("--tests=t02".to_owned())] {
        let mut new = old.regrade();
        new.options.extend(tests);
        new.fixes = 0;
        new.luck = 3;
        new.grade_path(&uploads.path().join("b.zip")).gives("32 23", "").changes(&["b: 20 → 23"]);
        new.grade(&[("a.zip", 30)]).gives("35 23", "").changes(&["a: 32 → 35"]);
    }

    old.regrade().grade_path(uploads.path()).gives("32? 21", "its download no longer has it");
    old.marks = "[[reviewed]]\nreasons = ['only the earlier grading has a;']".to_owned();
    old.regrade().grade_path(uploads.path()).gives("0? 21", "fell from 32 to 0");
}

#[test]
fn a_total_is_set_whatever_the_other_marks_give() {
    let mut out = class("[[deduct]]\nsubmissions = ['ada']\npoints = 1\nwhy = ''\n");
    out.marks += "[[total]]\nsubmissions = ['ada', 'bob', 'cy']\npercent = 80\nwhy = 'oral exam'\n";
    out.mark().gives("32 32 32", "").changes(&["A: 39 → 32", "B: 20 → 32", "C: 0 → 32"]);

    out.marks += "points = 5";
    out.mark().gives("32 32 32", "either `points` or `percent`");
}

#[test]
fn only_the_named_grade_of_the_platform_is_overwritten() {
    let mut out = Folder::new("id,Grade\na,7", "");
    out.grade(&[("a.zip", 20)]).gives("?", "its 7 stays");

    out.marks += "[[overwrite]]\nstudent = 'a'\nplatform_grade = 38";
    out.roster = "id,Grade\na,38".to_owned();
    out.mark().gives("20", "").changes(&["a: 38 → 20"]);
    out.roster = "id,Grade\na,39".to_owned();
    out.mark().gives("?", "its 39 stays");
}

#[test]
fn the_feedback_of_an_upload_that_counts_for_nobody_is_about_the_one_that_does() {
    let mut out = class("");
    out.marks += "team = [{ submission = 'bob', members = [2] }, { submission = 'b_2', members = [] }]";
    let feedback = out.grade(&[("bob.zip", 30)]).read("submissions/b_2/feedback.txt");
    assert!(feedback.starts_with("b_2: 30 of 40") && feedback.contains("t02: 25 of 35"), "{feedback}");
}

#[test]
fn a_file_that_the_platform_named_keeps_its_author_and_time() {
    let mut out = Folder::new(format!("{CANVAS},team\nA,1,ada,X,Red\nB,2,bob,X,Red\nC,3,cy,X,"), "");
    out.grade(&[("b_2_6_a.zip", 20)]);

    let late = download(&[("a_LATE_1_9_a.zip", 40)]);
    let options = Options { submissions: vec![late.path().join("a_LATE_1_9_a.zip")], ..out.prepare() };
    let facts = Facts::read(&options).unwrap();
    assert!(regrade::choose(&facts, &COURSE, "ada").unwrap().is_none());
    assert!(regrade::choose(&facts, &COURSE, "cy").is_err());
}

#[test]
fn carried_results_get_the_new_weights_and_lose_tests_that_are_gone() {
    let old = class("");
    for file in ["log.jsonl", "results.jsonl"] {
        fs::write(old.path().join(file), old.read(file).replace("t01", "secret").replace("35.0", "70.0"))
            .unwrap();
    }

    let mut new = old.regrade();
    new.grade(&UPLOADS[1..]).gives("35 21 0", "still graded on the earlier tests: a_1");
    assert!(!new.read("submissions/a_1/feedback.txt").contains("secret"));
}

#[test]
fn another_merge_keeps_the_mailed_files() {
    let mut out = class("");
    out.again("bob", Some(25)).unwrap();
    out.again("cy", Some(30)).unwrap();

    let mut shard = Folder::new(&out.roster, "").with("--shard=1/1");
    merge(&[shard.grade(&UPLOADS).path().to_owned()], out.path(), true, &Default::default()).unwrap();
    out.mark().gives("40 25 30", "");
}

#[test]
fn a_single_clone_keeps_its_author_and_gets_its_own_time() {
    let class = |more: &str| clones(&format!("work 09 30; {more} cd ..; cp -r ada lab-bo; mv ada lab-ada"));
    let mut out = Folder::new("login\nada\nbo", LATE).with("--deadline=2026-02-14 18:00");
    out.grade_path(class("").path());
    out.grade_path(&class("work 11 40;").path().join("lab-bo")).gives("30 36", "");
}

#[test]
fn accepting_old_results_once_does_not_hide_the_next_fix_of_a_test() {
    let old = class("");
    let mut new = old.regrade();
    new.grade(&UPLOADS[..1]);
    new.paste().gives("40 20 0", "");
    new.regrade().grade(&UPLOADS[..1]).gives("40 20 0", "on the earlier tests");
}

#[test]
fn a_mailed_part_of_a_lab_is_laid_over_the_upload() {
    let file = |name: &str| vec![(name.to_owned(), b"// 35".to_vec())];
    let packed = |name| vec![("fix.zip".to_owned(), zip(&file(name)))];
    for (files, points) in [
        (file("tally.rs"), "40 35 0"),
        (file("server.rs"), "40 20 0"),
        (packed("tally.rs"), "40 35 0"),
        (packed("labs/echo/src/server.rs"), "40 20 0"),
    ] {
        let mail = folder(&files);
        let mut out = class("");
        for _ in 0..2 {
            out.again_with("bob", Some(mail.path().join(&files[0].0))).unwrap().gives(points, "");
        }
        assert_eq!(out.marks.matches("[[replace]]").count(), 1);
        assert!(out.read("submissions/b_2/feedback.txt").contains("taken from the earlier upload"));
    }
}

#[test]
fn a_mailed_file_that_replaces_nothing_is_flagged() {
    let mail = folder(&["server.rs", "tally_fixed.rs"].map(|name| (name.to_owned(), b"// 35".to_vec())));
    class("").again_with("bob", Some(mail.path().to_owned())).unwrap().gives("40 20? 0", "tally_fixed.rs");
}

#[test]
fn another_students_upload_is_refused_but_a_teammates_is_not() {
    let uploads = folder(&[("ada/submission.zip".to_owned(), work(40)), ("bob.zip".to_owned(), work(20))]);
    let mut out = Folder::new("login,team\nada,\nbob,Red\ncy,Red\ndee,", "");
    out.grade_path(uploads.path());

    for (student, upload) in
        [("bob", "ada"), ("bob", "ada/submission.zip"), ("ada", "bob.zip"), ("dee", "bob.zip")]
    {
        let error = out.again_with(student, Some(uploads.path().join(upload))).err().unwrap();
        assert!(error.to_string().contains("seems to be the upload of"), "{upload}: {error}");
    }

    let mail = download(&[("cy.zip", 30)]);
    out.again_with("bob", Some(mail.path().join("cy.zip"))).unwrap().gives("40 30 30 0", "");
}

#[test]
fn a_mailed_file_replaces_a_module_that_the_student_has_added() {
    let file = |name: &str, text: &str| (name.to_owned(), text.as_bytes().to_vec());
    let module = "labs/echo/src/tally/more.rs";
    let upload = zip(&[file("labs/echo/src/tally.rs", "// 20"), file(module, "// old")]);
    let mut out = Folder::new("login\nbob", "");
    out.grade_path(folder(&[("bob.zip".to_owned(), upload)]).path());

    let mail = folder(&[file("more.rs", "// new")]);
    let feedback = out
        .again_with("bob", Some(mail.path().join("more.rs")))
        .unwrap()
        .read("submissions/bob/feedback.txt");
    let kept = feedback.lines().find(|line| line.contains("taken from the earlier upload")).unwrap();
    assert!(kept.contains("tally.rs") && !kept.contains(module), "{feedback}");
}
