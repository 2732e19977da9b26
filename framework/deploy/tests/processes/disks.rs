//! Disks with a torn end, with damage, and without space.

use std::env;
use std::fs::{self, File};
use std::io::Write;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use raft::{Handout, Raft, server_addresses};

use crate::arena::{Arena, CLIENTS, Deployed, STUCK, last_words, with_clients};
use crate::labs::leader;

fn lab() -> Deployed<Handout> {
    Deployed::new("reference", Handout)
}

/// All servers die in the middle of a write.
pub(crate) fn a_torn_end_is_the_state_before() {
    let lab = lab();
    let mut arena = Arena::start(&lab, Some(3));
    with_clients(&mut arena, &lab.design, |cluster, progress| {
        progress.wait_for(10 * CLIENTS);
        cluster.stop();
        for (number, (node, logs)) in deploy::logs(cluster.run()).unwrap().into_iter().enumerate() {
            // As if the next batch had been written in part: its length is there, and some of its bytes.
            let log = logs.last().unwrap();
            let record = fs::read(log).unwrap()[8..].to_vec();
            File::options().append(true).open(log).unwrap().write_all(&record[..20 + number]).unwrap();
            cluster.start(node, true).unwrap();
        }
        progress.wait_for(CLIENTS);
    });
    arena.replay(&lab);
}

pub(crate) fn damage_is_refused() {
    let lab = lab();
    let mut arena = Arena::start(&lab, Some(3));
    with_clients(&mut arena, &lab.design, |_, _| {});
    arena.cluster.stop();
    let node = arena.nodes()[0];
    let log = deploy::logs(arena.path()).unwrap()[&node].last().unwrap().clone();
    let mut bytes = fs::read(&log).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&log, bytes).unwrap();
    arena.cluster.start(node, true).unwrap();
    let problem = last_words(&mut arena.cluster, node);
    assert!(problem.starts_with(&format!("`{}` is damaged at byte ", log.display())), "{problem}");
}

/// A server has acknowledged entries, and its disk has forgotten them. It ends, and says what to do.
pub(crate) fn forgotten_entries_end_a_server() {
    let mut arena = Arena::start(&Raft, Some(3));
    with_clients(&mut arena, &Handout, |cluster, progress| {
        progress.wait_for(10 * CLIENTS);
        let leader = leader(cluster);
        let follower = server_addresses(3).into_iter().find(|server| *server != leader).unwrap();
        cluster.kill(follower);
        let log = deploy::logs(cluster.run()).unwrap()[&follower].last().unwrap().clone();
        let len = fs::metadata(&log).unwrap().len();
        File::options().write(true).open(&log).unwrap().set_len(len / 2).unwrap();
        cluster.start(follower, true).unwrap();
        let why = last_words(cluster, follower);
        assert!(why.starts_with(&format!("`{}` is damaged at byte ", log.display())), "{why}");
        // Without its sync mark, only the peers know.
        fs::remove_file(log.with_file_name("synced")).unwrap();
        cluster.start(follower, true).unwrap();
        let why = last_words(cluster, follower);
        assert!(why.starts_with(&format!("{follower} has lost some of what it had saved: ")), "{why}");
    });
}

/// A disk that has no more space: a file may not be larger than a limit.
pub(crate) fn a_full_disk_loses_nothing() {
    // The unit is 512 bytes or a kilobyte, depending on the shell.
    a_bad_disk_loses_nothing("trap '' XFSZ; ulimit -f 200; exec", "cannot write `", "File too large");
}

const INJECT: &str = "strace -f -qq -o /dev/null -e trace=fdatasync -e inject=fdatasync:error=EIO:when=";

/// Returns whether `strace` can inject errors here.
pub(crate) fn can_fail() -> bool {
    let works = Command::new("sh").args(["-c", &format!("{INJECT}9+ true")]).stderr(Stdio::null()).status();
    works.is_ok_and(|status| status.success())
}

/// A disk that cannot save what was written to it.
pub(crate) fn a_failing_disk_loses_nothing() {
    assert!(can_fail(), "it needs `strace`, which is missing or not permitted");
    a_bad_disk_loses_nothing(&format!("exec {INJECT}40+"), "cannot save `", "Input/output error");
}

/// Starts servers with a command that gives them a bad disk, until the disks are repaired. What they acknowledged before is there.
fn a_bad_disk_loses_nothing(command: &str, problem: &str, reason: &str) {
    let lab = lab();
    let folder = tempfile::tempdir().unwrap();
    let (program, repaired) = (folder.path().join("program"), folder.path().join("repaired"));
    let own = env::current_exe().unwrap().display().to_string();
    let script = format!(
        "#!/bin/sh\n[ -e '{}' ] && exec '{own}' \"$@\"\n{command} '{own}' \"$@\"\n",
        repaired.display()
    );
    fs::write(&program, script).unwrap();
    host::os::files::set_mode(&program, 0o755).unwrap();
    let mut arena = Arena::create(&lab, Some(3), &program).started();
    let nodes = arena.nodes();
    with_clients(&mut arena, &lab.design, |cluster, progress| {
        let begun = Instant::now();
        let ended = loop {
            assert!(begun.elapsed() < STUCK, "no server has noticed its bad disk within {STUCK:?}");
            if let Some(ended) = nodes.iter().find(|node| cluster.process(**node).is_none()) {
                break *ended;
            }
            thread::sleep(Duration::from_millis(10));
        };
        let why = cluster.status(ended).unwrap_err();
        assert!(
            why.starts_with(&format!("{problem}{}", cluster.run().display())) && why.contains(reason),
            "{why}"
        );
        let seen_by_others = deploy::Cluster::open(cluster.run()).unwrap().status(ended).unwrap_err();
        assert_eq!(seen_by_others, format!("it does not run: {why}"));
        fs::write(&repaired, "").unwrap();
        // The disks of the others become bad, too, until they start again.
        for _ in 0..100 {
            nodes.iter().for_each(|node| cluster.start(*node, true).unwrap());
            thread::sleep(Duration::from_millis(20));
        }
        progress.wait_for(CLIENTS);
    });
    arena.replay(&lab);
}
