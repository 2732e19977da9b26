//! The small course, from a platform's download to the gradebook.

use std::fs;

use crate::submissions::{Class, shell, succeeds};

/// Packs one solution in five ways.
const DOWNLOAD: &str = r#"
mv class/solved/labs . && rmdir class/solved && rm labs/echo/src/*.stub.rs
n=0; for file in labs/echo/src/*; do cp "$file" "class/ada_1_$((++n))_${file##*/}"; done
mkdir 'class/Bob B' && tar -cJf 'class/Bob B/work' labs
tar -cf class/cyd_3_20_work.tar labs/echo/src/tally.rs
tar -cf class/cyd_LATE_3_21_work-1.tar -C labs echo
mkdir labs/echo/src/server && mv labs/echo/src/server{,/mod}.rs && mv labs/echo/src/{t,T}ally.rs
printf '// \xe9' > labs/echo/src/old.rs
tar -czf class/dee.zip labs
sed -i 's/add(1)/add(2)/' labs/echo/src/server/mod.rs && tar -czf class/eve.tgz labs
touch $'class/notes\e[2J.txt'
printf '\xef\xbb\xbfSpring\r\nname;id\r\nAda;1\r\nBob B;2\r\nCyd;3\r\nDee;4\r\nEve;5\r\nFay;6\r\n' > class/roster.csv
"#;

#[test]
fn a_download_becomes_a_gradebook() {
    let class = Class::new();
    class.reference("solved");
    let (here, read) = (class.dir.path(), |path: &str| fs::read_to_string(class.path(path)).unwrap());
    succeeds(here, DOWNLOAD);
    let grade = r#"umask 077; "$HANDOUT" grade out class class/roster.csv --handout handout"#;
    let (code, printed) = shell(here, grade);
    assert!(
        code == 1
            && printed.contains("flagged for review: 1\n")
            && printed.contains("] notes\\u{1b}[2J.txt: not graded"),
        "{printed}"
    );
    assert_eq!(
        read("out/gradebook.csv"),
        "name;id;Points\nAda;1;41\nBob B;2;41\nCyd;3;41\nDee;4;41\nEve;5;31\nFay;6;0\n"
    );
    assert!(
        read("out/submissions/dee/results.json")
            .contains(r#""output": "labs/echo/src/Tally.rs is graded as"#)
    );

    // The report's command replays a failure, also with a fix.
    let page = read("out/index.html");
    let command =
        page.split("<code>cargo handout ").nth(1).unwrap().split('<').next().unwrap().replace("&#39;", "'");
    let replay = format!(r#""$HANDOUT" {command}"#);
    let (code, printed) = shell(here, &replay);
    assert!(code == 1 && printed.contains("compiling the submission"), "{printed}");
    let (code, printed) = shell(here, &format!("{replay} -c 'go 3'"));
    assert!(code == 1 && printed.contains("did go 3") && !printed.contains("compiling"), "{printed}");
    succeeds(
        here,
        &format!(
            "sed -i 's/add(2)/add(1)/' out/submissions/eve/sources/labs/echo/src/server/mod.rs; {replay}"
        ),
    );

    // The fix that was tried earns nothing and is not lost. No work is tested twice.
    let marks = "[late]\npercent = 10\n[[extension]]\nstudents = ['Bob B', 'dee', 'eve']\n[[team]]\nsubmission = 'dee'\nstudents = ['Dee', '6']\n\
                 [[reviewed]]\nreasons = ['notes']\n";
    fs::write(class.path("out/marks.toml"), marks).unwrap();
    let printed = succeeds(here, &format!("rm class/eve* class/notes*; {grade}"));
    assert!(
        printed.contains("grades changed: 2\n  Cyd: 41 → 36.9\n  Fay: 0 → 41\n")
            && !printed.contains(" of 41 points"),
        "{printed}"
    );
    assert!(read("out/submissions/eve/sources/labs/echo/src/server/mod.kept.rs").contains("add(1)"));
    assert!(
        read("out/grades.csv")
            .contains("cyd_3,36.9,41,graded,1,10,10,20,late,4.1\ndee,41,41,graded,1,10,10,20,,0\neve,31,")
    );
    assert!(read("out/submissions/cyd_3/results.json").contains(r#""score": 36.9"#));
}

#[test]
fn a_new_lab_is_checked_and_graded_as_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let script = r#"
        cp -r "$COURSE" course && git -C course init -q && git -C course add .
        "$HANDOUT" new-lab two-phase --source course
        "$HANDOUT" check --labs two-phase --source course
        "$HANDOUT" generate --labs two-phase --source course --out ada
        cp {course,ada}/labs/two-phase/src/lib.rs
        "$HANDOUT" generate --labs two-phase --source course --out handout
        "$HANDOUT" grade out ada --handout handout"#;
    let printed = succeeds(dir.path(), script);
    assert!(
        printed.contains("1 seeded bug killed")
            && printed.contains("10 of 10 points")
            && !printed.contains("warning:"),
        "{printed}"
    );

    let both = r#""$HANDOUT" generate --source course --out both; "$HANDOUT" grade all ada --handout both"#;
    let (code, printed) = shell(dir.path(), both);
    assert!(
        code == 2 && printed.contains("choose what counts with `--suites`, among echo,two-phase"),
        "{printed}"
    );

    for name in ["two_phase", "support", "match", "Abd", "../x", "2pc"] {
        let (code, printed) = shell(dir.path(), &format!(r#""$HANDOUT" new-lab {name} --source course"#));
        assert!(code == 2 && printed.contains("name") && !printed.contains("created"), "{printed}");
    }
}

/// Three clones. Each has a correct commit before the deadline, except Cyd's, and a wrong one after it.
const CLONES: &str = r#"
export GIT_{AUTHOR,COMMITTER}_{NAME=student,EMAIL=student@example.org}
commit() { git -C "$1" add -A && GIT_AUTHOR_DATE=$2 GIT_COMMITTER_DATE=$2 git -C "$1" commit -qm work; }
for login in ada bo cyd; do
    clone=clones/cs-1-$login && mkdir -p $clone && cp -r class/solved/labs $clone && git -C $clone init -q
    [ $login = cyd ] || commit $clone 2026-03-01T22:59:00+01:00
    sed -i 's/add(1)/add(2)/' $clone/labs/echo/src/server.rs && commit $clone 2026-03-01T23:01:00+01:00
done
printf 'username,name\nada,Ada A\nbo,Bo B\ncyd,Cyd C\n' > roster.csv
"#;

#[test]
fn repositories_are_graded_at_their_last_commit_before_the_deadline() {
    let class = Class::new();
    class.reference("solved");
    let (here, read) = (class.dir.path(), |path: &str| fs::read_to_string(class.path(path)).unwrap());
    succeeds(here, CLONES);
    fs::create_dir(class.path("out")).unwrap();
    let late = "[late]\nuntil = '2026-03-01 23:00 Europe/Berlin'\n";
    fs::write(class.path("out/marks.toml"), late).unwrap();
    let printed = succeeds(here, r#""$HANDOUT" grade out clones roster.csv --handout handout"#);
    assert!(printed.contains("platform: Git (3)") && printed.contains("late: cs-1-cyd"), "{printed}");
    assert_eq!(read("out/gradebook.csv"), "username,name,Points\nada,Ada A,41\nbo,Bo B,41\ncyd,Cyd C,0\n");
    assert!(read("out/submissions/cs-1-ada/feedback.txt").contains("later work is past the deadline"));

    let marks = "[[extension]]\nstudents = ['Bo B', 'cyd']\ndays = 1\n[[adjust]]\nstudents = ['ada']\nscore = 2\nwhy = 'design'\n";
    fs::write(class.path("out/marks.toml"), format!("{late}{marks}")).unwrap();
    let printed = succeeds(here, r#""$HANDOUT" grade out"#);
    for line in
        ["Ada A: 41 → 43\n  Bo B: 41 → 31\n  Cyd C: 0 → 31", "warning: above the maximum of 41: Ada A (43)"]
    {
        assert!(printed.contains(line), "{printed}");
    }
}
