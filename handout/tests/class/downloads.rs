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
    let grade = r#"umask 077; "$HANDOUT" grade class --source "$COURSE" --out out --roster class/roster.csv --strict"#;
    let (code, printed) = shell(here, grade);
    assert!(
        code == 1 && printed.contains("flagged for review: 1\n  notes\\u{1b}[2J.txt: not graded"),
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
    let replay = format!(r#""$HANDOUT" {command} --out out"#);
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

    let marks = "[late]\npercent = 10\n[[extension]]\nsubmissions = ['Bob B', 'dee']\n[[team]]\nsubmission = 'dee'\nmembers = ['Dee', '6']\n";
    fs::write(class.path("out/marks.toml"), marks).unwrap();
    let (code, printed) = shell(here, &format!("rm class/eve* class/notes*; {grade} --resume"));
    assert!(printed.contains("no longer among the submissions: eve"), "{printed}");
    assert!(
        code == 1 && printed.contains("flagged for review: 2\n  Eve: the computed grade fell"),
        "{printed}"
    );
    assert!(printed.contains("\n  eve is no longer among"), "{printed}");
    let marks = format!("{marks}[[zero_if_absent]]\nsubmissions = ['5']\n");
    fs::write(class.path("out/marks.toml"), format!("{marks}[[reviewed]]\nreasons = ['eve is no longer']\n"))
        .unwrap();
    // The late policy needs Cyd's punctual attempt, and nothing is graded twice.
    let graded = Vec::from_iter(printed.lines().filter(|line| line.contains("points, graded")));
    assert!(
        matches!(graded[..], [one] if one.starts_with("cyd_3") && one.ends_with("(earlier work)")),
        "{printed}"
    );
    assert!(read("out/grades.csv").ends_with("cyd_3,36.9,41,graded,1,10,10,20,late,4.1\ndee,41,41,graded,1,10,10,20,,0\nEve,0,41,no submission,,,,,,\n"));
    assert!(read("out/submissions/cyd_3/results.json").contains(r#""score": 36.9"#));
    succeeds(here, r#""$HANDOUT" mark out --out-of 100 --column Lab --strict"#);
    assert_eq!(
        read("out/gradebook.csv"),
        "name;id;Lab\nAda;1;100\nBob B;2;100\nCyd;3;90\nDee;4;100\nEve;5;0\nFay;6;100\n"
    );

    fs::write(class.path("out/marks.toml"), "").unwrap();
    for (roster, warning) in [
        ("name;id;team;Max Points\nAda;1;Red;50", "the roster's maximum for this column is 50"),
        ("name;id\nZed;9", "no student of this roster has an ID or a name of an earlier one"),
    ] {
        fs::write(class.path("export.csv"), roster).unwrap();
        let printed = succeeds(here, r#""$HANDOUT" mark out --roster export.csv --out-of 100"#);
        assert!(printed.contains(warning), "{printed}");
    }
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
        "$HANDOUT" grade ada --labs two-phase --source course --out out --strict"#;
    let printed = succeeds(dir.path(), script);
    assert!(
        printed.contains("1 seeded bug killed")
            && printed.contains("10 of 10 points")
            && !printed.contains("warning:"),
        "{printed}"
    );

    let printed = succeeds(dir.path(), r#""$HANDOUT" grade ada --source course --out all --budget 0"#);
    let (before, _) = printed.split_once("compiling the handout").unwrap();
    assert!(
        before.contains("warning: 1 submission made with handout 2026.1")
            && before.contains("no submission has work in echo"),
        "{printed}"
    );

    for (reviewed, code) in [
        ("reasons = ['made with']", 1),
        ("reasons = ['made with', 'missing', 'ran out']", 0),
        ("submissions = ['ada']", 0),
    ] {
        fs::write(dir.path().join("all/marks.toml"), format!("[[reviewed]]\n{reviewed}")).unwrap();
        assert_eq!(shell(dir.path(), r#""$HANDOUT" mark all --strict"#).0, code, "{reviewed}");
    }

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
    let resume = r#""$HANDOUT" grade clones --source "$COURSE" --out out --roster roster.csv --resume"#;
    let grade = format!("{resume} --deadline '2026-03-01 23:00 Europe/Berlin'");
    let printed = succeeds(here, &grade);
    for text in
        ["platform: Git (3 uploads)", "can forge", "flagged for review: 1", "no commit before the deadline"]
    {
        assert!(printed.contains(text), "{text}\n{printed}");
    }
    assert_eq!(read("out/gradebook.csv"), "username,name,Points\nada,Ada A,41\nbo,Bo B,41\n");
    assert!(read("out/submissions/cs-1-ada/feedback.txt").contains("later ones are past the deadline"));

    let marks = "[[extension]]\nsubmissions = ['Bo B', 'cyd']\ndays = 1\n[[award]]\nsubmissions = ['ada']\npoints = 2\nwhy = 'design'\n";
    fs::write(class.path("out/marks.toml"), marks).unwrap();
    let printed = succeeds(here, r#""$HANDOUT" mark out"#);
    assert!(printed.contains("cs-1-bo: another commit is the last before its deadline"), "{printed}");
    assert!(
        printed.contains("warning: cs-1-ada: an award raises the points above the maximum: 43 of 41"),
        "{printed}"
    );
    let pasted = Vec::from_iter(printed.lines().filter(|line| line.starts_with("      "))).join("\n");
    fs::write(class.path("out/marks.toml"), format!("{marks}{pasted}")).unwrap();
    let (code, printed) = shell(here, &format!("{grade} --strict"));
    let question = "flagged for review: 1\n  cs-1-bo: the work within its extension counts, but earlier work earns more: 41 against 31";
    assert!(code == 1 && printed.contains(question), "{printed}");
    assert_eq!(read("out/gradebook.csv"), "username,name,Points\nada,Ada A,43\ncyd,Cyd C,31\n");
    let (code, printed) = shell(here, resume);
    assert!(
        code == 0
            && printed.contains("grading the last commits until")
            && printed.contains("grades changed: 0"),
        "{printed}"
    );

    // A regrade keeps the deadline. Bo's last commit is now late and earns less than the one before it, and Dee is new.
    let late = "[late]\ndue = '2026-02-28 23:00 Europe/Berlin'\npercent = 10\n";
    fs::write(class.path("out/marks.toml"), format!("{marks}{late}")).unwrap();
    let regrade = resume.replace("--out out", "--out new --since out --tests t03");
    let printed =
        succeeds(here, &format!("cp -r clones/cs-1-{{ada,dee}}; echo dee,Dee D >> roster.csv; {regrade}"));
    for text in ["choosing commits: 4 of 4", "Bo B: 31 → 41"] {
        assert!(printed.contains(text), "{text}\n{printed}");
    }
    assert_eq!(
        read("new/gradebook.csv"),
        "username,name,Points\nada,Ada A,38.9\nbo,Bo B,41\ncyd,Cyd C,27.9\ndee,Dee D,36.9\n"
    );
}
