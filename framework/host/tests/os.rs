//! Processes and their limits, on whichever system runs this. Each test starts itself again to play the other processes.
#![cfg(test)]

use std::hint::black_box;
use std::io::{self, BufRead, BufReader, Read};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;
use std::{env, thread};

use host::os::process::{Exit, Group, SIGABRT};
use host::os::{memory, shell, usage};

const MIB: usize = 1 << 20;

/// Returns the command that runs one test in a role.
fn playing(test: &str, role: &str) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", test, "--nocapture"]).env("OS_TEST_ROLE", role);
    command
}

fn plays(role: &str) -> bool {
    env::var("OS_TEST_ROLE").is_ok_and(|own| own == role)
}

#[test]
fn a_watched_process_ends_past_its_limit() {
    if plays("runaway") {
        memory::watch(u64::MAX).unwrap();
        memory::lower_watched_limit(128 * MIB as u64);
        let _locked = io::stderr().lock();

        let _within = black_box(vec![1_u8; 64 * MIB]);
        thread::sleep(Duration::from_millis(100));
        println!("still within");
        let _past = black_box(vec![1_u8; 80 * MIB]);
        return thread::sleep(Duration::from_secs(60));
    }

    let output = playing("a_watched_process_ends_past_its_limit", "runaway").output().unwrap();
    assert_eq!(Exit::from(output.status), Exit::Signal(SIGABRT));
    assert!(host::decode(&output.stdout).contains("still within"));
    assert!(host::decode(&output.stderr).contains("memory allocation of more than 134217728 bytes failed"));
}

#[test]
fn a_group_ends_with_its_orphans() {
    let playing = |role| playing("a_group_ends_with_its_orphans", role);
    if plays("leader") {
        return playing("orphan").spawn().map(drop).unwrap();
    }
    if plays("orphan") {
        eprintln!("started");
        return thread::sleep(Duration::from_secs(600));
    }

    let mut group = Group::spawn(playing("leader").stdout(Stdio::null()).stderr(Stdio::piped())).unwrap();
    let mut lines = BufReader::new(group.take_output().1.unwrap());
    assert_eq!(lines.by_ref().lines().next().unwrap().unwrap(), "started");
    while !group.has_ended().unwrap() {
        thread::sleep(Duration::from_millis(10));
    }
    assert_eq!(group.end().unwrap(), Exit::Code(0));

    // The pipe ends only when the orphan has.
    let (report, ended) = mpsc::channel();
    thread::spawn(move || report.send(lines.lines().count()));
    assert_eq!(ended.recv_timeout(Duration::from_secs(60)), Ok(0));
}

#[test]
fn the_cpu_time_of_a_sample_has_the_right_unit() {
    let own = || usage::own_cpu_time().unwrap();
    while own() < Duration::from_millis(200) {}

    let sampled = usage::sample(std::process::id()).unwrap().cpu;
    assert!(sampled >= Duration::from_millis(100) && sampled <= 2 * own(), "{sampled:?}");
}

#[test]
fn no_shell_interprets_the_arguments_of_an_editor() {
    if plays("editor") {
        return println!("<{}>", env::args().next_back().unwrap());
    }

    let file = "a b&c/$HOME %PATH% 'é'.rs";
    let line = format!("\"{}\" --nocapture no_shell_interprets", env::current_exe().unwrap().display());
    let output = shell::command(&line, &[file.into()]).env("OS_TEST_ROLE", "editor").output().unwrap();
    assert!(host::decode(&output.stdout).contains(&format!("<{file}>")), "{output:?}");
}

#[test]
#[cfg(windows)]
fn a_file_that_another_program_holds_is_named_and_kept() {
    use std::fs;
    use std::os::windows::fs::OpenOptionsExt;

    let [new, old] =
        ["new.csv", "old.csv"].map(|name| std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(name));
    fs::write(&new, "new").unwrap();
    fs::write(&old, "old").unwrap();

    let held = fs::File::options().read(true).share_mode(0).open(&old).unwrap();
    let error = host::os::files::replace(&new, &old).unwrap_err();
    assert!(error.to_string().contains("old.csv` is read-only, or open"), "{error}");
    assert_eq!(io::read_to_string(held).unwrap(), "old");

    host::os::files::replace(&new, &old).unwrap();
    assert_eq!(fs::read_to_string(old).unwrap(), "new");
}
