//! Later runs on the same class lose nothing that a person or an earlier run knew.

use std::fs;

use super::folder::{Folder, LATE, download};
use super::repositories::{NO_LATE_WORK, clones};
use super::sources::gradescope;
use crate::grade::merge;
use crate::grade::run::facts::Facts;

const PUNCTUAL: &str = "Lab_a_attempt_2026-02-10-12-00-00_a.zip";
const TWO_DAYS_LATE: &str = "Lab_a_attempt_2026-02-12-12-00-00_a.zip";

#[test]
fn a_late_attempt_is_compared_with_the_punctual_one_under_all_marks() {
    let attempts = [(PUNCTUAL, 30), (TWO_DAYS_LATE, 20)];
    let mut out = Folder::new("login\na", "");
    out.grade(&attempts).gives("20", "");
    out.marks += LATE;
    out.mark().gives("16?", "run `grade` again");
    let feedback = out.read("submissions/a/feedback.txt");
    let grounds = "2 days late (20 %); submitted 2026-02-12 12:00:00 +01:00, due 2026-02-10 18:00:00 +01:00";
    assert!(feedback.contains(grounds), "{feedback}");
    out.grade(&attempts).gives("30", "");
    out.paste().gives("30", "");
    out.regrade().with("--tests=t02").grade(&attempts).gives("31", "");
    let reviewed = out.marks.clone();
    for (mark, points, reason) in [
        ("[[deduct]]\nsubmissions = ['a']\npercent = 10\nwhy = ''", "27", ""),
        ("[[waive]]\ntest = 'part2 t02'\nwhy = ''", "40", ""),
        ("[[extension]]\nsubmissions = ['a']\ndays = 2", "20?", "earlier work earns more: 30 against 20"),
        ("[[submitted]]\nsubmission = 'a'\nat = 2026-02-10T13:00:00", "20?", "30 against 20"),
        ("[[submitted]]\nsubmission = 'a'\nat = 2026-02-12T12:00:00", "16?", "the late upload counts"),
    ] {
        out.marks = format!("{reviewed}{mark}");
        out.mark().gives(points, reason);
    }
}

#[test]
fn a_review_answers_only_the_questions_that_were_asked() {
    let clones = clones("git switch -c side; work 05 20; git switch main; work 11 40");
    for is_marked_between in [true, false] {
        let mut out =
            Folder::new("login\nada", format!("{LATE}{NO_LATE_WORK}")).with("--deadline=2026-02-10 18:00");
        out.grade_path(clones.path()).gives("10?", "another branch");
        out.marks += "[[reviewed]]\nsubmissions = ['ada']\n";
        if is_marked_between {
            out.mark().gives("10", "");
        }
        out.marks += "[[extension]]\nsubmissions = ['ada']\ndays = 2\n";
        for _ in 0..2 {
            out.mark().gives("10?", "run `grade` again");
        }
    }
}

#[test]
fn a_submission_that_another_download_lacks_keeps_its_points() {
    let uploads = [("a.zip", 10), ("b.zip", 20), ("c.zip", 30), ("d.zip", 40)];
    let mut out = Folder::new("id\na\nb\nc\nd", "");
    out.grade(&uploads[..3]);
    out.grade(&uploads[3..]).gives("10 20 30 40", "");
    out.grade(&uploads[..2]).gives("10 20 30 40", "");

    let mut new = out.regrade();
    new.grade(&uploads[1..]).gives("10 21 31 40", "on the earlier tests: a;");
    new.regrade().grade(&uploads[1..]).gives("10 22 32 40", "on the earlier tests: a;");
    new.paste().gives("10 21 31 40", "");

    fs::remove_file(out.path().join("log.jsonl")).unwrap();
    let mut new = out.regrade();
    new.grade(&uploads[1..]);
    new.paste().gives("? 21 31 40", "only the earlier grading has a");
    new.uncomment().gives("0 21 31 40", "");
}

#[test]
fn an_entry_that_was_not_graded_stays_listed() {
    let uploads = download(&[("a.zip", 30)]);
    fs::write(uploads.path().join("b.txt"), "struct Tally;").unwrap();
    let new = || Folder::new("id\na\nb\nc", "");
    let mut out = new();
    out.grade_path(uploads.path());
    out.mark().gives("30 0 0", "b.txt: not graded");
    out.grade(&[("c.zip", 20)]).gives("30 0 20", "b.txt: not graded");

    let mut shards = ["--shard=1/2", "--shard=2/2"].map(|shard| new().with(shard));
    let folders = shards.each_mut().map(|shard| shard.grade_path(uploads.path()).path().to_owned());
    let mut merged = new();
    merge(&folders, merged.path(), false, &Default::default()).unwrap();
    merged.mark().gives("30 0 0", "b.txt: not graded");
    merged.paste().gives("30 0 0", "");

    fs::remove_file(uploads.path().join("b.txt")).unwrap();
    out.grade_path(uploads.path()).gives("30 0 20", "");
}

#[test]
fn a_regrade_keeps_the_deadline() {
    let clones = clones("work 09 30; work 18 40");
    for zone in ["Europe/Berlin", "+01:00", "UTC"] {
        let mut out = Folder::new("login\nada", "").with(&format!("--deadline=2026-02-10 18:00 {zone}"));
        out.grade_path(clones.path()).gives("30", "");
        out.regrade().grade_path(clones.path()).gives("31", "");
        out.options[1] = out.options[1].replace("Berlin", "Paris");
        out.grade_path(clones.path()).gives("30", "");
    }
}

#[test]
fn a_new_upload_in_a_regrade_gets_all_tests() {
    let mut old = Folder::new("id\na\nb\nc\nd", "");
    old.grade(&[("a.zip", 20), ("b.zip", 2), ("c.zip", 0)]);
    let mut new = old.regrade().with("--tests=t02");
    let uploads = [("a.zip", 20), ("b.zip", 30), ("c.zip", 30), ("d.zip", 10)];
    new.grade(&uploads[..3]).gives("21 31 31 0", "");
    new.options.retain(|option| !option.starts_with("--since"));
    new.grade(&uploads).gives("21 31 31 11", "");
    assert_eq!(
        new.read("log.jsonl")
            .lines()
            .filter(|line| line.contains(r#""name":"a","hash""#) && line.contains("t01"))
            .count(),
        0
    );
}

#[test]
fn an_older_folder_has_its_ungraded_entries_in_the_class_page() {
    let mut out = Folder::new("id\na", "");
    out.grade(&[("a.zip", 30)]);
    fs::remove_file(out.path().join("downloads.json")).unwrap();
    let page = "<ul>\n<li>b&amp;c.txt: not graded, as it belongs to no submission</li>\n</ul>";
    fs::write(out.path().join("index.html"), page).unwrap();
    for _ in 0..2 {
        out.mark().gives("30", "b&c.txt: not graded");
    }
    out.grade(&[("a.zip", 40)]).gives("40", "b&c.txt: not graded");
}

#[test]
fn a_regrade_names_the_options_and_keeps_the_doubts_that_it_would_lose() {
    let seed =
        r#""conditions":{"isolation":"","memory_mib":1,"suite_seconds":1,"compile_seconds":1,"seed":7},"#;
    for (before, field, tests, text) in [
        (r#""schema""#, r#""hidden":"1f","#, Some("--tests=t02"), "hash was `1f` and is `none`"),
        (r#""schema""#, seed, None, "`--seed` was `7` and is `none`"),
        (r#""part2":"#, r#""part9":[],"#, None, "`part2,part9` and is `part2`"),
        (r#""name":"a""#, r#""doubts":["its author had more"],"#, Some("--tests=t02"), "<br>its author had"),
    ] {
        let mut old = Folder::new("id\na", "");
        old.grade(&[("a.zip", 40)]);
        for file in ["results.jsonl", "log.jsonl"] {
            fs::write(old.path().join(file), old.read(file).replacen(before, &format!("{field}{before}"), 1))
                .unwrap();
        }

        let mut new = old.regrade();
        new.options.extend(tests.map(str::to_owned));
        assert!(new.grade(&[("a.zip", 40)]).read("index.html").contains(text), "{text}");
    }
}

#[test]
fn a_new_upload_after_a_withdrawal_is_listed() {
    let mut out = Folder::new("id\na", "[[team]]\nsubmission = 'a'\nmembers = []");
    out.grade(&[("a.zip", 20)]).gives("0 ", "");
    out.grade(&[("a.zip", 30)]).gives("0 ?", "has changed since its `[[team]]`");
}

#[test]
fn the_points_that_an_outdated_download_costs_are_printed() {
    for (older, newer) in [("a.zip", "a.zip"), (PUNCTUAL, "a.zip"), (PUNCTUAL, TWO_DAYS_LATE)] {
        let mut out = Folder::new("login\na", "");
        out.grade(&[(older, 20)]);
        out.grade(&[(newer, 30)]).gives("30", "");
        out.regrade().with("--tests=t02").grade(&[(older, 20)]).changes(&["a: 30 → 21"]);
        out.grade(&[(older, 20)]).changes(&["a: 30 → 20"]);
    }
}

#[test]
fn a_submission_that_leaves_its_download_is_listed_unless_it_was_renamed() {
    let (mut out, uploads) = (Folder::new("id\na\nb\nc", ""), download(&[("a.zip", 30), ("b.zip", 30)]));
    let path = |name| uploads.path().join(name);
    out.grade_path(uploads.path());
    fs::rename(path("b.zip"), path("c.zip")).unwrap();
    out.grade_path(uploads.path()).gives("30 0? 30", "b: the computed grade fell");
    out.accept().gives("30 0 30", "");
    fs::remove_file(path("a.zip")).unwrap();
    out.grade_path(uploads.path());
    out.mark().gives("0? 0 30", "a is no longer among the submissions, so its 30 points");
    out.accept();
    out.paste().gives("0 0 30", "");
}

#[test]
fn a_damaged_upload_does_not_erase_punctual_work() {
    let mut out = Folder::new("login\na", LATE);
    out.grade(&[(PUNCTUAL, 40)]);
    out.grade(&[(TWO_DAYS_LATE, 0)]);
    out.grade(&[(TWO_DAYS_LATE, 35)]).gives("40", "");
}

#[test]
fn an_older_log_does_not_rule_out_earlier_work() {
    let (mut out, attempts) = (Folder::new("login\na", ""), [(PUNCTUAL, 30), (TWO_DAYS_LATE, 20)]);
    let log = out.grade(&attempts).read("log.jsonl");
    fs::write(out.path().join("log.jsonl"), log.replace("versions", "unknown")).unwrap();
    out.marks += LATE;
    out.mark().gives("16?", "run `grade` again");
    out.grade(&attempts).gives("30", "");
}

#[test]
fn the_points_that_a_rewritten_history_costs_are_printed() {
    for (script, change) in [("work 12 30", "ada: 30 → 24"), ("work 20 30", "ada: 30 → 10")] {
        let mut out = Folder::new("login\nada", LATE).with("--deadline=2026-02-14 18:00");
        out.grade_path(clones("work 09 30; note 10 README.md").path()).gives("30", "");
        out.grade_path(clones(script).path()).changes(&[change]);
    }
}

#[test]
fn an_extension_that_costs_points_is_listed() {
    for (late, points, reason) in [(20, "20?", "within its extension"), (35, "35", "")] {
        let mut out = Folder::new("login\na", format!("{LATE}[[extension]]\nsubmissions = ['a']\ndays = 2"));
        out.grade(&[(PUNCTUAL, 30), (TWO_DAYS_LATE, late)]).gives(points, reason);
    }
}

#[test]
fn every_replaced_upload_keeps_its_time_in_the_roster() {
    let mut out = Folder::new("", LATE);
    for (days, points) in [(0, 40), (1, 20), (3, 30)] {
        out.roster = format!("id,days late\na,{days}");
        out.grade(&[("a.zip", points)]);
    }
    out.gives("40", "");
}

#[test]
fn a_student_who_returns_to_the_roster_is_listed() {
    let mut out = Folder::new("id\na", "");
    out.grade(&[("a.zip", 20), ("b.zip", 30)]);
    out.paste().gives("20 ", "");
    out.roster += "\nb";
    out.mark().gives("20 ? ", "b now matches the roster");

    let mut out = Folder::new("SID\n1", "");
    out.grade_path(gradescope(&[(&[1, 2], 40)]).path());
    out.paste().gives("40", "");
    out.roster += "\n2";
    out.mark().gives("40 ?", "now matches the roster");
}

#[test]
fn the_extension_of_a_team_covers_its_earlier_upload() {
    let later = TWO_DAYS_LATE.replace("_a_", "_b_").replace("12-00-00", "13-00-00");
    let marks = format!("{LATE}[[extension]]\nsubmissions = ['Red']\ndays = 2");
    Folder::new("login,team\na,Red\nb,Red", marks)
        .grade(&[(TWO_DAYS_LATE, 40), (&later, 35)])
        .gives("35? 35?", "earns less");
}

#[test]
fn the_marks_of_a_team_do_not_decide_which_upload_is_better() {
    let late = TWO_DAYS_LATE.replace("_a_", "_b_");
    for (policy, mark, points, reason) in [
        (LATE, "[[award]]\npoints = 9", "33? 33?", "earns less"),
        (LATE, "[[waive]]\ntest = 'part2 t02'", "32? 32?", "earns less"),
        ("", "[[deduct]]\npoints = 2", "28 28", ""),
    ] {
        let marks = format!("{policy}{mark}\nsubmissions = ['Red']\nwhy = ''");
        Folder::new("login,team\na,Red\nb,Red", marks)
            .grade(&[(PUNCTUAL, 30), (&late, 30)])
            .gives(points, reason);
    }
}

#[test]
fn an_ungraded_attempt_that_a_newer_download_lacks_is_listed() {
    let mut out = Folder::new("login\na", "");
    out.grade(&[(PUNCTUAL, 30), (TWO_DAYS_LATE, 20)]);
    out.marks += LATE;
    out.grade(&[(TWO_DAYS_LATE, 20)]).gives("16?", "never graded");
}

#[test]
fn the_best_version_is_the_one_that_earns_most_after_deductions() {
    let marks = format!("{LATE}[[deduct]]\nsubmissions = ['a']\npercent = 50\nwhy = ''");
    Folder::new("login\na", marks).grade(&[(PUNCTUAL, 30), (TWO_DAYS_LATE, 40)]).gives("15", "");
}

#[test]
fn a_new_student_may_be_the_author_of_a_file_without_members() {
    for file in ["lab-bo-final.zip", "solution.zip"] {
        let mut out = Folder::new("id\nada", "");
        out.grade(&[("ada.zip", 20), (file, 30)]);
        out.paste().gives("20 ", "");
        out.roster += "\nbo";
        out.mark().gives("20 ? ", "new in the roster");
    }
}

#[test]
fn a_damaged_upload_does_not_replace_its_replacement_in_silence() {
    let mut out = Folder::new("login\na", "");
    out.grade(&[(PUNCTUAL, 0)]);
    out.paste().gives("0", "");
    out.grade(&[("a.zip", 30)]).gives("30", "");
    out.regrade().with("--tests=t02").grade(&[(PUNCTUAL, 0)]).changes(&["a: 30 → 0"]);
    out.grade(&[(PUNCTUAL, 0)]).changes(&["a: 30 → 0"]);
}

#[test]
fn an_extension_that_moves_to_a_worse_commit_is_listed() {
    for (policy, script, before) in
        [("", "work 09 40; work 13 20", "40"), (LATE, "work 11 40; work 13 20", "36")]
    {
        let (clones, deadline) = (clones(script), "--deadline=2026-02-11 18:00 Europe/Berlin");
        let mut out = Folder::new("login\nada", policy).with(deadline);
        out.grade_path(clones.path()).gives(before, "");
        out.marks += "[[extension]]\nsubmissions = ['ada']\ndays = 3";
        out.grade_path(clones.path()).gives("20?", &format!("earns more: {before} against 20"));
    }
}

#[test]
fn a_regrade_that_does_not_begin_leaves_no_copy_of_the_marks() {
    let mut old = Folder::new("login\na", LATE);
    let new = old.grade(&[(PUNCTUAL, 30)]).regrade();
    let (options, copy) = (new.prepare(), new.path().join("marks.toml"));
    fs::remove_file(&copy).unwrap();
    assert!(Facts::read(&options).unwrap().marks.has_late_policy() && !copy.exists());
}

#[test]
fn the_points_that_a_change_of_submitters_costs_are_printed() {
    let (mut out, place) = (Folder::new("SID\n1\n2", LATE), tempfile::tempdir().unwrap());
    let (path, metadata) = (place.path(), place.path().join("submission_metadata.yml"));
    for (authors, points, day) in [(&[1, 2][..], 40, "-09 "), (&[1], 20, "-11 ")] {
        fs::remove_dir_all(path).unwrap();
        fs::rename(gradescope(&[(authors, points)]).path(), path).unwrap();
        fs::write(&metadata, fs::read_to_string(&metadata).unwrap().replace("-11 ", day)).unwrap();
        out.grade_path(path);
    }
    out.gives("18? 0?", "its 40 points do not count").changes(&["1: 40 → 18", "2: 40 → 0"]);
}

#[test]
fn a_merge_keeps_what_the_class_and_the_shards_knew() {
    let new = || Folder::new("login\na\nb", LATE);
    let (mut class, first) = (new(), download(&[(PUNCTUAL, 40)]));
    fs::write(first.path().join("c.txt"), "struct Tally;").unwrap();
    class.grade_path(first.path());
    let other = PUNCTUAL.replace("_a_", "_b_");
    let second = download(&[(TWO_DAYS_LATE, 30), (&other, 20)]);
    let mut shards = ["--shard=1/2", "--shard=2/2"].map(|shard| new().with(shard));
    let mut grade = || shards.each_mut().map(|shard| shard.grade_path(second.path()).path().to_owned());
    grade();
    fs::remove_file(second.path().join(other)).unwrap();
    merge(&grade(), class.path(), true, &Default::default()).unwrap();
    for reason in ["c.txt: not graded", "b is no longer among"] {
        class.mark().gives("40 0", reason);
    }

    let mut shards = ["--shard=1/2", "--shard=2/2"].map(|shard| new().with(shard));
    let outdated = shards.each_mut().map(|shard| shard.grade_path(first.path()).path().to_owned());
    merge(&outdated, class.path(), true, &Default::default()).unwrap();
    class.mark().gives("40 0", "b is no longer among");
}

#[test]
fn an_upload_that_is_replaced_after_a_regrade_keeps_its_new_points() {
    let mut old = Folder::new("login\na", LATE);
    let mut new = old.grade(&[(PUNCTUAL, 32)]).regrade().with("--tests=t02");
    new.grade(&[(PUNCTUAL, 32)]).gives("33", "");
    new.grade(&[(TWO_DAYS_LATE, 40)]).gives("33", "");
}

#[test]
fn a_review_does_not_hide_a_longer_extension() {
    let clones = clones("work 03 20; work 06 40");
    for (day, points) in [("01-31", "0"), ("02-02", "10")] {
        let mut out = Folder::new("login\nada", "").with(&format!("--deadline=2026-{day} 18:00 UTC"));
        out.grade_path(clones.path());
        for days in [1, 9] {
            out.marks += &format!("[[extension]]\nsubmissions = ['ada']\ndays = {days}\n");
            out.mark().gives(&format!("{points}?"), "run `grade` again");
            out.marks += "[[reviewed]]\nsubmissions = ['ada']\n";
            out.mark().gives(points, "");
        }
        out.grade_path(clones.path()).gives("40", "");
    }
}
