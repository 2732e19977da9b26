//! A newcomer's walk through lab 0: the handout, the first run, a mistake, its counterexample, the points, the archive, and
//! the grade. Every step is a command that a page of the handout names.
#![cfg(unix)]
#![cfg(test)]

#[path = "common/source.rs"]
mod source;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The repository that this crate is a part of.
fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

/// The terminal of a newcomer.
struct Desk(PathBuf);

impl Desk {
    /// Runs a command in the copy; returns how it ended, and what it printed.
    fn run(&self, command: &mut Command) -> (Option<i32>, String) {
        for (name, _) in std::env::vars().filter(|(name, _)| name.starts_with("CARGO_")) {
            if name != "CARGO_HOME" {
                command.env_remove(name);
            }
        }
        // The dependencies are built there already.
        command.env("CARGO_TARGET_DIR", repository().join("target")).env("CARGO_NET_OFFLINE", "true");
        let output = command.current_dir(&self.0).output().unwrap();
        let text = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8(text).unwrap())
    }

    fn cargo(&self, line: &str) -> (Option<i32>, String) {
        self.run(Command::new("cargo").args(line.split_whitespace()))
    }

    /// `cargo lab …`, in the profile in which the tests have built it.
    fn lab(&self, line: &str) -> (Option<i32>, String) {
        self.cargo(&format!("run --quiet --bin lab -- {line}"))
    }

    fn handout(&self, line: &str) -> (Option<i32>, String) {
        let arguments = line.replace("COPY", &self.0.display().to_string());
        self.run(Command::new(env!("CARGO_BIN_EXE_handout")).args(arguments.split_whitespace()))
    }

    /// Writes code where the skeleton says `todo!`, in the function of this name.
    fn write(&self, file: &str, function: &str, code: &str) {
        let path = self.0.join(file);
        let text = fs::read_to_string(&path).unwrap();
        let at = text.find(&format!("fn {function}(")).unwrap();
        let start = at + text[at..].find("todo!(").unwrap();
        let end = start + text[start..].find('\n').unwrap();
        fs::write(path, format!("{}{code}{}", &text[..start], &text[end..])).unwrap();
    }

    fn replace(&self, file: &str, from: &str, to: &str) {
        let path = self.0.join(file);
        let text = fs::read_to_string(&path).unwrap();
        assert!(text.contains(from), "{text}");
        fs::write(path, text.replace(from, to)).unwrap();
    }
}

/// Writes the code that the README of lab 0 asks for, with the mistake that it suggests: every pong is kept.
fn implement(copy: &Desk) {
    let (server, client) = ("labs/pingpong/src/server.rs", "labs/pingpong/src/client.rs");
    copy.write(server, "on_ping_request", "ctx.send(from, PingMessage::PongReply(Pong(ping.0)));");
    copy.write(client, "on_pong_reply", "self.pong = Some(pong);");
    let send = "self.ping = Some(ping.clone()); self.pong = None; ctx.send(self.server, PingMessage::PingRequest(ping.clone())); ctx.set_timer(PingTimer(ping), PING_TIMER);";
    copy.write(client, "send_command", send);
    let again = "let PingTimer(ping) = timer; if self.ping.as_ref() == Some(&ping) && self.pong.is_none() { ctx.send(self.server, PingMessage::PingRequest(ping.clone())); ctx.set_timer(PingTimer(ping), PING_TIMER); }";
    copy.write(client, "on_timer", again);
}

#[test]
#[ignore = "compiles a handout and a sandbox: cargo test -p handout --test walk -- --ignored"]
fn a_newcomer_implements_lab_0() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("copy")).unwrap();
    let copy = Desk(dir.path().join("copy"));
    let source = source::unoptimized(repository());
    for out in ["COPY", "COPY/../clean"] {
        let (code, text) = copy
            .handout(&format!("generate --labs pingpong --source {} --out {out}", source.path().display()));
        assert_eq!(code, Some(0), "{text}");
    }

    // The first run: it compiles without warnings, fails, and says where to begin.
    let (code, text) = copy.cargo("test --locked --test pingpong");
    assert_eq!(code, Some(101), "{text}");
    assert!(!text.contains("warning"), "{text}");
    assert!(text.contains("0/10 points"), "{text}");
    assert!(
        text.contains("5 tests stopped at a `todo!`. Begin with that of t01: labs/pingpong/src/client.rs:"),
        "{text}"
    );
    let (code, text) = copy.cargo("lab submit");
    assert_eq!(code, Some(66), "{text}");
    assert!(!text.contains("warning") && !text.contains("Compiling framework"), "{text}");
    assert!(text.contains("nothing to hand in"), "{text}");

    // After the installation step, no command waits for the course's code.
    let (code, text) = copy.lab("setup");
    assert!(code == Some(0) && text.contains("Ready after"), "{text}");
    for target in ["--bin viewer", "--bin student", "--bin pingpong-driver", "--package coverage"] {
        let (code, text) = copy.cargo(&format!("build {target}"));
        assert!(code == Some(0) && !text.contains("Compiling"), "{target}: {text}");
    }

    // A mistake: the search shows it, and the command that it prints steps through it.
    implement(&copy);
    let (code, text) = copy.cargo("test --test pingpong");
    assert_eq!(code, Some(101), "{text}");
    assert!(text.contains("\nt01 ok "), "{text}");
    assert!(text.contains("expected: every client gets the right results"), "{text}");
    let ran = text.lines().find(|line| line.contains("the event also ran"));
    assert!(ran.is_some_and(|line| line.contains("on_pong_reply")), "{text}");
    let command = text.lines().find_map(|line| line.trim().strip_prefix("next: cargo lab ")).unwrap();
    let (code, steps) = copy.lab(&format!("{command} --plain -c why"));
    assert_eq!(code, Some(0), "{steps}");
    assert!(steps.contains("expected: every client gets the right results"), "{steps}");
    assert!(steps.contains("event 7: client1 receives"), "{steps}");
    let (code, found) = copy.lab("list");
    assert_eq!((code, found.trim()), (Some(0), "pingpong  Lab 0: ping-pong"));

    // A search of its own.
    let (code, text) = copy.lab("search pingpong --pings 2");
    assert_eq!(code, Some(10), "{text}");
    assert!(text.contains("expected: every client gets the right results"), "{text}");

    // Mended: all points, and the archive says so.
    let mended = "if self.ping.as_ref().is_some_and(|ping| ping.0 == pong.0) { self.pong = Some(pong); }";
    copy.replace("labs/pingpong/src/client.rs", "self.pong = Some(pong);", mended);
    let (code, text) = copy.cargo("test --test pingpong");
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("10/10 points"), "{text}");
    let (code, text) = copy.lab("submit");
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("pingpong: 10 of 10 points, 5 of 5 tests passed"), "{text}");
    let content = text.lines().find_map(|line| line.strip_prefix("content ")).unwrap();

    // Graded on a clean handout, as `grade` does with a class.
    let out = repository().join(".graded/sample");
    // Only the builds of earlier gradings stay.
    for entry in fs::read_dir(&out).into_iter().flatten().map(Result::unwrap) {
        if entry.file_name() != ".work" {
            fs::remove_file(entry.path()).or_else(|_| fs::remove_dir_all(entry.path())).unwrap();
        }
    }
    let line = format!("grade {} COPY/submission.zip --handout COPY/../clean", out.display());
    // A teaching assistant's machine lacks the handout's crates, and needs a network only once.
    let grade = |is_offline: bool| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_handout"));
        command.args(line.replace("COPY", &copy.0.display().to_string()).split_whitespace());
        command.env("CARGO_HOME", dir.path().join("cargo")).env("CARGO_NET_OFFLINE", is_offline.to_string());
        command.output().unwrap()
    };
    for (is_offline, code, downloads) in [(true, 2, true), (false, 0, true), (true, 0, false)] {
        let output = grade(is_offline);
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!((output.status.code(), text.contains("downloading")), (Some(code), downloads), "{text}");
    }
    let results = fs::read_to_string(out.join("results.jsonl")).unwrap();
    let graded: serde_json::Value = serde_json::from_str(results.lines().nth(1).unwrap()).unwrap();
    assert_eq!(graded["name"], "submission");
    assert_eq!(graded["notes"], serde_json::Value::Null, "{graded}");
    assert!(graded["hash"].as_str().unwrap().starts_with(content.split(',').next().unwrap()), "{graded}");
    let earned: f64 = graded["suites"][0]["tests"]
        .as_array()
        .unwrap()
        .iter()
        .map(|test| test["earned"].as_f64().unwrap())
        .sum();
    assert_eq!(earned, 10.0);
}
