//! The program of `cargo lab bench`, as a user sees it, and the commands of the lab's page.

#![expect(
    clippy::unwrap_used,
    reason = "clippy knows a test by its attribute, and helpers of tests have none"
)]

use std::env;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use etcd_bench::{Group, GroupError};
use tempfile::TempDir;

const PROGRAM: &str = env!("CARGO_BIN_EXE_etcd-bench");

fn bench(args: &[&str]) -> Output {
    Command::new(PROGRAM).args(args).output().unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[test]
fn mistakes_are_named_before_anything_is_measured() {
    let alone = bench(&["--endpoints", "127.0.0.1:1"]);
    let error = text(&alone.stderr);
    assert_eq!(alone.status.code(), Some(69), "{error}");
    assert!(
        error.contains("no server answers at 127.0.0.1:1") && error.contains("cargo lab up etcd"),
        "{error}"
    );
    let format = text(&bench(&["--out", "result.png"]).stderr);
    assert!(format.contains("has to end with `.csv`, `.json` or `.svg`"), "{format}");
    let endpoint = text(&bench(&["--endpoints", "here"]).stderr);
    assert!(endpoint.contains("`here` is not an endpoint"), "{endpoint}");
}

/// A real etcd is as good as this lab, and needs no program of another package.
#[test]
fn a_killed_leader_is_followed_and_every_format_is_written() {
    let mut group = match Group::of_etcd(&env::temp_dir(), 3) {
        Ok(group) => group,
        Err(error @ GroupError::NoEtcd) => {
            etcd_bench::skip_test(error);
            return;
        }
        Err(error) => panic!("{error}"),
    };
    let folder = TempDir::new().unwrap();
    let files = ["csv", "json", "svg"].map(|ending| folder.path().join("run").with_extension(ending));
    // One endpoint is enough to find the others.
    let mut command = Command::new(PROGRAM);
    command.args(["--endpoints", &group.endpoints()[0], "--seconds", "6", "--reads", "50"]);
    for file in &files {
        command.arg("--out").arg(file);
    }
    let running = command.stdout(Stdio::piped()).spawn().unwrap();
    std::thread::sleep(Duration::from_millis(1500));
    let leader = group.leader().unwrap();
    group.kill(leader);
    let output = running.wait_with_output().unwrap();
    let shown = text(&output.stdout);
    assert!(output.status.success() && shown.contains("new leaders: 1"), "{shown}");
    let [csv, json, svg] = files.map(|file| fs::read_to_string(file).unwrap());
    assert_eq!(csv.lines().count(), 7, "a title and six seconds:\n{csv}");
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["leader_changes"], 1, "{json}");
    let [p50, p99] = ["p50", "p99"].map(|quantile| json["all"][quantile].as_f64().unwrap());
    assert!(0.0 < p50 && p50 <= p99, "{json}");
    assert!(svg.contains("Latency in ms") && svg.matches("<polyline").count() == 4, "{svg}");
}

#[test]
fn the_leader_is_followed_to_members_that_join_later() {
    if !Path::new(PROGRAM).with_file_name("etcd-driver").is_file() {
        etcd_bench::skip_test("it needs the program of the lab, which `cargo build -p etcd-driver` makes");
        return;
    }
    let folder = TempDir::new().unwrap();
    let [json, svg] = ["json", "svg"].map(|ending| format!("{}/run.{ending}", folder.path().display()));
    let output = bench(&["replace", "--seconds", "9", "--rate", "100", "--out", &json, "--out", &svg]);
    assert!(output.status.success() && text(&output.stdout).starts_with("fsync of a"), "{output:?}");
    let json: serde_json::Value = serde_json::from_str(&fs::read_to_string(json).unwrap()).unwrap();
    assert_eq!(json["all"]["count"], 900, "{json}");
    assert!(json["endpoints"].as_array().unwrap()[3..].contains(&json["seconds"][8]["leader"]), "{json}");
    assert!(fs::read_to_string(svg).unwrap().contains("old members killed at"));
}

#[test]
fn requests_that_keep_failing_are_an_error() {
    let mut group = match Group::of_etcd(&env::temp_dir(), 1) {
        Err(error @ GroupError::NoEtcd) => return etcd_bench::skip_test(error),
        group => group.unwrap(),
    };
    let mut command = Command::new(PROGRAM);
    command.args(["--endpoints", &group.endpoints()[0], "--seconds", "3", "--rate", "100"]);
    let mut running = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(running.stdout.take().unwrap()).lines();
    // The title, an empty line, the names of the columns, and the first second.
    lines.nth(3).unwrap().unwrap();
    group.kill(0);
    let output = running.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(69));
    assert!(text(&output.stderr).contains("requests kept failing: 8 were never answered"), "{output:?}");
}

/// Whether a benchmark is ended by Ctrl-C, by the system or by an impatient user, its servers end with it.
#[test]
fn killed_benchmarks_leave_nothing_behind() {
    let is_installed = Command::new("etcd").arg("--version").output().is_ok();
    if !Path::new(PROGRAM).with_file_name("etcd-driver").is_file() || !is_installed {
        etcd_bench::skip_test(
            "it needs `etcd`, and the program of the lab, which `cargo build -p etcd-driver` makes",
        );
        return;
    }
    let disks = TempDir::new().unwrap();
    let folders = || fs::read_dir(disks.path()).unwrap().count();
    let count_processes = || {
        let commands = fs::read_dir("/proc").unwrap().filter_map(|entry| {
            let command = fs::read(entry.unwrap().path().join("cmdline")).ok()?;
            text(&command).contains(disks.path().to_str().unwrap()).then_some(())
        });
        commands.count()
    };
    let mut running = Command::new(PROGRAM);
    running.args(["pairs", "--seconds", "60", "--disk"]).arg(disks.path());
    let mut running = running.stdout(Stdio::null()).spawn().unwrap();
    // Three servers and a keeper of each kind, and the benchmark itself.
    wait_until("both groups run", || folders() == 2 && count_processes() == 9);
    running.kill().unwrap();
    running.wait().unwrap();
    wait_until("nothing is left", || folders() == 0 && count_processes() == 0);
}

fn wait_until(what: &str, is_so: impl Fn() -> bool) {
    let begun = Instant::now();
    while !is_so() {
        assert!(begun.elapsed() < Duration::from_secs(60), "a minute passes before {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Every command of the lab's page runs as it stands there, with other ports and folders.
#[test]
fn the_commands_of_the_page_work() {
    let driver = Path::new(PROGRAM).with_file_name("etcd-driver");
    let is_installed = Command::new("etcdctl").arg("version").output().is_ok();
    if !driver.is_file() || !is_installed {
        etcd_bench::skip_test(
            "it needs `etcdctl`, and the program of the lab, which `cargo build -p etcd-driver` makes",
        );
        return;
    }
    let page = include_str!("../../README.md");
    let blocks: Vec<&str> =
        page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    assert!(blocks.len() >= 2, "the page has its commands in blocks");
    let (folder, port) = (TempDir::new().unwrap(), etcd_bench::free_ports(3).start);
    let mut script = blocks.concat().replace("target/", &format!("{}/", folder.path().display()));
    for i in 0..3 {
        script = script.replace(&(2379 + i).to_string(), &(port + i).to_string());
    }
    // What `cargo lab` does after it has built the programs.
    let cargo = r#"
        set -e
        cargo() {
            local command=$2
            shift 2
            case $command in
                bench) "$BENCH" "$@" ;;
                up) shift; "$DRIVER" up "$@" ;;
                *) "$DRIVER" "$command" "$@" ;;
            esac
        }
    "#;
    let mut bash = Command::new("timeout");
    bash.args(["100", "bash", "-c", &format!("{cargo}\n{script}")]);
    let output = bash.env("BENCH", PROGRAM).env("DRIVER", driver).output().unwrap();
    let shown = text(&[output.stdout, output.stderr].concat());
    assert!(output.status.success(), "{script}\n{shown}");
    assert!(shown.contains("greeting\nhello\n"), "{shown}");
}
