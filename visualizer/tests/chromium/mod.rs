//! A headless Chromium, controlled through a pipe (DevTools protocol), without a driver, a server or a port.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The names of the program; `LAB_CHROMIUM` replaces them.
const NAMES: [&str; 5] =
    ["chromium", "chromium-headless-shell", "chromium-browser", "google-chrome", "google-chrome-stable"];
/// The time limit for an answer; it is never a measurement.
const PATIENCE: Duration = Duration::from_secs(120);

/// A page in its own browser.
pub(crate) struct Page {
    browser: Child,
    commands: ChildStdin,
    answers: Receiver<Value>,
    /// The events of the page: requests, messages on the console, errors.
    events: Vec<Value>,
    session: Option<String>,
    sent: u64,
    folder: TempDir,
}

impl Page {
    /// An empty page of a given size, without a network; `None` without Chromium.
    #[expect(
        clippy::zombie_processes,
        reason = "a shell has its input and output, and a page that is made waits for it"
    )]
    pub(crate) fn start(test: &str, width: u32, height: u32) -> Option<Self> {
        let named = std::env::var("LAB_CHROMIUM").ok();
        let runs = |name: &&str| Command::new(name).arg("--version").output().is_ok();
        let Some(program) = named.as_deref().or_else(|| NAMES.iter().copied().find(|name| runs(name))) else {
            crate::tools::missing("Chromium", test);
            return None;
        };
        let folder = tempfile::tempdir().expect("the folder for temporary files is there");
        // The browser's temporary files are deleted with ours: it is killed, and does not clean up.
        let temporary = folder.path().join("tmp");
        std::fs::create_dir(&temporary).expect("the folder is ours");
        // It reads from descriptor 3 and writes to 4, which are our pipes; its other output is ignored.
        let mut browser = Command::new("sh")
            .args(["-c", "exec \"$0\" \"$@\" 3<&0 4>&1 </dev/null >/dev/null 2>&1", program])
            .args([
                "--headless",
                "--remote-debugging-pipe",
                "--no-sandbox",
                "--disable-gpu",
                "--no-first-run",
            ])
            .args([
                "--disable-dev-shm-usage",
                "--disable-background-networking",
                "--disable-component-update",
            ])
            .args(["--disable-extensions", "--hide-scrollbars", "--host-resolver-rules=MAP * ~NOTFOUND"])
            .arg(format!("--user-data-dir={}", folder.path().join("profile").display()))
            .arg(format!("--window-size={width},{height}"))
            .env("TMPDIR", temporary)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .process_group(0)
            .spawn()
            .expect("there is a shell");
        let (commands, output) = (browser.stdin.take()?, browser.stdout.take()?);
        let (sender, answers) = channel();
        std::thread::spawn(move || {
            for message in BufReader::new(output).split(0) {
                let Ok(message) = message else { return };
                let Ok(message) = serde_json::from_slice(&message) else { return };
                if sender.send(message).is_err() {
                    return;
                }
            }
        });
        let mut page =
            Self { browser, commands, answers, events: Vec::new(), session: None, sent: 0, folder };
        let target = page.call("Target.createTarget", json!({ "url": "about:blank" }))["targetId"].clone();
        let attached = page.call("Target.attachToTarget", json!({ "targetId": target, "flatten": true }));
        page.session = attached["sessionId"].as_str().map(str::to_owned);
        for domain in ["Page", "Runtime", "Network", "Log"] {
            page.call(&format!("{domain}.enable"), json!({}));
        }
        page.call(
            "Network.emulateNetworkConditions",
            json!({ "offline": true, "latency": 0, "downloadThroughput": -1, "uploadThroughput": -1 }),
        );
        page.resize(width, height);
        Some(page)
    }

    /// A folder for the test's files.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Sends a command and waits for its answer.
    pub(crate) fn call(&mut self, method: &str, params: Value) -> Value {
        self.sent += 1;
        let id = self.sent;
        let mut command = json!({ "id": id, "method": method, "params": params });
        if let Some(session) = &self.session {
            command["sessionId"] = session.as_str().into();
        }
        let mut bytes = command.to_string().into_bytes();
        bytes.push(0);
        self.commands.write_all(&bytes).expect("the browser listens");
        loop {
            let message = self.next(method);
            if message["id"] == id {
                assert!(message["error"].is_null(), "{method}: {}", message["error"]);
                return message["result"].clone();
            }
        }
    }

    /// The next message; events are kept.
    fn next(&mut self, waiting_for: &str) -> Value {
        let message = self.answers.recv_timeout(PATIENCE);
        let message =
            message.unwrap_or_else(|error| panic!("the browser does not answer {waiting_for}: {error}"));
        if message["method"].is_string() {
            self.events.push(message.clone());
        }
        message
    }

    /// Opens a file at a place in it, such as `#step=3`, and waits until it is there.
    pub(crate) fn open(&mut self, file: &Path, place: &str) {
        // The browser does not reload when only the place within a file changes.
        for url in ["about:blank".to_owned(), format!("file://{}{place}", file.display())] {
            let seen = self.events.len();
            self.call("Page.navigate", json!({ "url": url }));
            while self.events[seen..].iter().all(|event| event["method"] != "Page.loadEventFired") {
                self.next("Page.navigate");
            }
        }
    }

    pub(crate) fn resize(&mut self, width: u32, height: u32) {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", size);
    }

    /// The value of an expression of JavaScript in the page.
    pub(crate) fn ask(&mut self, expression: &str) -> Value {
        let answer = self.call(
            "Runtime.evaluate",
            json!({ "expression": expression, "returnByValue": true, "awaitPromise": true }),
        );
        assert!(answer["exceptionDetails"].is_null(), "{expression}: {answer}");
        answer["result"]["value"].clone()
    }

    pub(crate) fn text(&mut self, expression: &str) -> String {
        self.ask(expression).as_str().unwrap_or_default().to_owned()
    }

    /// Presses keys, named as in the browser: `w`, `ArrowRight`, `Escape`.
    pub(crate) fn press(&mut self, keys: &str) {
        for key in keys.split(' ') {
            let key = if key == "Space" { " " } else { key };
            // The browser's own reactions, such as closing a dialog, depend on the number of a key.
            let (number, text) = match key {
                "Escape" => (27, ""),
                "Enter" => (13, "\r"),
                key if key.chars().count() == 1 => (0, key),
                _ => (0, ""),
            };
            let mut down = json!({ "type": "keyDown", "key": key, "windowsVirtualKeyCode": number });
            if !text.is_empty() {
                down["text"] = text.into();
            }
            self.call("Input.dispatchKeyEvent", down);
            self.call("Input.dispatchKeyEvent", json!({ "type": "keyUp", "key": key }));
        }
    }

    /// Presses a key that opens a prompt, and replaces the text in it.
    pub(crate) fn enter(&mut self, key: &str, text: &str) {
        self.press(key);
        self.ask("document.activeElement.select()");
        self.call(
            "Input.dispatchKeyEvent",
            json!({ "type": "keyDown", "key": "Backspace", "windowsVirtualKeyCode": 8 }),
        );
        self.call("Input.dispatchKeyEvent", json!({ "type": "keyUp", "key": "Backspace" }));
        self.call("Input.insertText", json!({ "text": text }));
        self.press("Enter");
    }

    /// Presses many keys at once: the page gets the events directly.
    pub(crate) fn press_quickly(&mut self, keys: &str) {
        let keys: Vec<&str> = keys.split(' ').collect();
        self.ask(&format!(
            "{keys:?}.forEach((key) => document.body.dispatchEvent(new KeyboardEvent('keydown', {{ key, bubbles: true }})))"
        ));
    }

    /// Clicks into the middle of the first element that a selector finds.
    pub(crate) fn click(&mut self, selector: &str) {
        let place = self.ask(&format!(
            "(() => {{ const r = document.querySelector({selector:?}).getBoundingClientRect(); \
             return [r.x + r.width / 2, r.y + r.height / 2]; }})()"
        ));
        for kind in ["mousePressed", "mouseReleased"] {
            let at = json!({ "type": kind, "x": place[0], "y": place[1], "button": "left", "clickCount": 1 });
            self.call("Input.dispatchMouseEvent", at);
        }
    }

    /// Asserts that the page made no requests except for itself, and that no error occurred.
    pub(crate) fn was_quiet(&mut self) {
        // All earlier events have arrived before this answer.
        self.ask("1");
        for event in &self.events {
            let (method, params) = (event["method"].as_str().unwrap_or_default(), &event["params"]);
            match method {
                "Network.requestWillBeSent" => {
                    let url = params["request"]["url"].as_str().unwrap_or_default();
                    let allowed = url.starts_with("file://") && params["type"] == "Document";
                    assert!(allowed || url == "about:blank", "a request: {params}");
                }
                "Runtime.exceptionThrown" | "Runtime.consoleAPICalled" | "Log.entryAdded" => {
                    panic!("{event}")
                }
                _ => {}
            }
        }
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        // The browser may have exited already.
        let _gone = kill_process_group(Pid::from_child(&self.browser), Signal::KILL);
        let _gone = self.browser.wait();
        // Its other processes are not our children, and write into the profile until they exit.
        for _ in 0..250 {
            match std::fs::remove_dir_all(self.folder.path()) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    std::thread::sleep(Duration::from_millis(20));
                }
                _ => return,
            }
        }
    }
}
