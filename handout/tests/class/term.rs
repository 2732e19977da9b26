//! The real course, from the handout to the gradebook. Builds stay in `.graded/term`, so only the first run is long.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use format::Results;

use crate::real::repository;
use crate::submissions::succeeds;

const SUITES: [&str; 3] = ["shardmaster", "shardedstore", "transactions"];

fn folder() -> PathBuf {
    let folder = repository().join(".graded/term");
    fs::create_dir_all(&folder).unwrap();
    folder
}

/// Makes a folder equal to another. Equal files keep their dates and `target` stays, so cargo builds only what changed.
fn mirror(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    let names = |folder| fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name());
    for name in names(to).filter(|name| name != "target" && !from.join(name).exists()) {
        fs::remove_file(to.join(&name)).or_else(|_| fs::remove_dir_all(to.join(&name))).unwrap();
    }
    for (from, to) in names(from).map(|name| (from.join(&name), to.join(&name))) {
        if from.is_dir() {
            mirror(&from, &to);
        } else if fs::read(&from).ok() != fs::read(&to).ok() {
            fs::copy(from, to).unwrap();
        }
    }
}

/// A student solves labs 1, 3 and 4, and hands them in through Canvas.
fn lab_4_on(consensus: &str) {
    let here = folder();
    let solve = format!(
        r#"rm -rf solved out/* home/target/grades
        "$HANDOUT" generate --labs shardedstore,paxos --out handout && cp -r handout solved
        for file in $(cd ../.. && grep -rl SOLUTION labs/{{clientserver,{consensus},shardedstore}}/src); do cp "../../$file" "solved/$file"; done"#
    );
    succeeds(&here, &solve);
    mirror(&here.join("solved"), &here.join("home"));
    let tests = SUITES.map(|suite| format!("--test {suite}")).join(" ");
    succeeds(
        &here.join("home"),
        &format!("cargo lab choose {consensus}; cargo test {tests}; cargo lab submit"),
    );
    let results = SUITES.map(|suite| Results::read(&here.join("home/target/grades").join(suite)).unwrap());
    let at_home: u32 = results.iter().map(Results::earned).sum();
    assert_eq!(at_home, results.iter().map(|results| results.header.points).sum::<u32>());

    let mut download = zip::ZipWriter::new(fs::File::create(here.join("submissions.zip")).unwrap());
    download.start_file("ada_11_501_submission.zip", zip::write::SimpleFileOptions::default()).unwrap();
    download.write_all(&fs::read(here.join("home/submission.zip")).unwrap()).unwrap();
    download.finish().unwrap();
    let head = format!("Student,ID,SIS Login ID,Section,Lab 4 (9)\nPoints Possible,,,,{at_home}\n");
    fs::write(here.join("roster.csv"), format!("{head}Ada,11,ada,A,\nBob,12,bob,A,\n")).unwrap();
    let suites = SUITES.join(",");
    succeeds(
        &here,
        &format!(r#""$HANDOUT" grade out submissions.zip roster.csv --handout handout --suites {suites}"#),
    );
    assert_eq!(
        fs::read_to_string(here.join("out/gradebook.csv")).unwrap(),
        format!("{head}Ada,11,ada,A,{at_home}\nBob,12,bob,A,0\n")
    );
}

#[test]
#[ignore = "compiles the course twice: cargo test -p handout --test class -- --ignored --test-threads 1 term::"]
fn lab_4_on_raft_gets_the_points_seen_at_home() {
    lab_4_on("raft");
}

#[test]
#[ignore = "compiles the course twice: cargo test -p handout --test class -- --ignored --test-threads 1 term::"]
fn lab_4_on_paxos_gets_the_points_seen_at_home() {
    lab_4_on("paxos");
}

#[test]
#[ignore = "compiles the course twice: cargo test -p handout --test class -- --ignored --test-threads 1 term::"]
fn a_new_lab_is_checked_graded_and_replayed() {
    let script = r#"
        rm -rf course class bids out/* && mkdir -p course class/{ada,bob}/labs
        git -C ../.. ls-files -z | tar -c -C ../.. --null -T - | tar -x -C course
        "$HANDOUT" new-lab high-bid --source course
        "$HANDOUT" check --labs high-bid --source course
        for student in ada bob; do cp -r course/labs/high-bid class/$student/labs; done
        sed -i 's/self.highest.max(amount)/amount/' class/bob/labs/high-bid/src/server.rs
        "$HANDOUT" generate --labs high-bid --source course --out bids
        "$HANDOUT" grade out class --handout bids --suites high-bid
        cat out/grades.csv
        trace=out/submissions/bob/traces/high-bid-t02_search_every_order.json
        "$HANDOUT" replay $trace || echo "replay exits with $?"
        cp {course,out/submissions/bob/sources}/labs/high-bid/src/server.rs
        "$HANDOUT" replay $trace"#;
    let printed = succeeds(&folder(), script);
    for line in ["1 seeded bug killed", "ada,10,10,graded", "bob,0,10,graded", "replay exits with 1"] {
        assert!(printed.contains(line), "{printed}");
    }
}
