//! Collects what a handler prints, or logs through `tracing`, while a trace is recorded.

use std::cell::Cell;
use std::fmt::{self, Write};
use std::io::{self, Write as _};
use std::sync::{Arc, Mutex, PoisonError};

use host::supervisor::Capture;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Metadata, Subscriber};

/// The greatest number of lines that are kept of one step.
const LINES_MAX: usize = 200;
/// The greatest number of characters that are kept of a line.
const LINE_MAX: usize = 1_000;

/// Brackets the prints of [`unrecorded`] code in the captured output.
const MUTE: &str = "\u{1b}[mute]";

thread_local! {
    /// Whether this thread's prints are being captured.
    static CAPTURING: Cell<bool> = const { Cell::new(false) };
    static RECORDING: Cell<bool> = const { Cell::new(false) };
    static MUTED: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether the logs of this thread go into a trace, so that a handler has to run even if its result is known.
pub fn is_recording() -> bool {
    RECORDING.get()
}

/// Runs a part of a handler whose logs and prints belong to no step, such as the replay of a foreign node's earlier inputs.
pub fn unrecorded<R>(run: impl FnOnce() -> R) -> R {
    fn mute(on: bool) {
        if MUTED.replace(on) != on && CAPTURING.get() {
            let _disk_is_full = write!(io::stdout(), "{MUTE}").and_then(|()| io::stdout().flush());
        }
    }
    /// Also restores the flag after a panic.
    struct Restore(bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            mute(self.0);
        }
    }
    let _restore = Restore(MUTED.get());
    mute(true);
    run()
}

/// The recording of a thread, for a handler that runs on another one while the first waits.
#[derive(Debug)]
pub struct Recording {
    subscriber: Dispatch,
    is_capturing: bool,
    is_muted: bool,
}

impl Recording {
    /// Returns the recording of this thread, if there is one.
    pub fn current() -> Option<Self> {
        is_recording().then(|| Self {
            subscriber: tracing::dispatcher::get_default(Dispatch::clone),
            is_capturing: CAPTURING.get(),
            is_muted: MUTED.get(),
        })
    }

    /// Records a function that does not unwind.
    pub fn extend_to<R>(self, run: impl FnOnce() -> R) -> R {
        let before = (CAPTURING.replace(self.is_capturing), MUTED.replace(self.is_muted));
        let result = tracing::dispatcher::with_default(&self.subscriber, run);
        CAPTURING.set(before.0);
        MUTED.set(before.1);
        result
    }
}

/// Runs a function, and returns the lines that it logged on this thread. With `prints`, also those that the process printed.
pub(crate) fn collect<R>(prints: bool, run: impl FnOnce() -> R) -> (R, Vec<String>) {
    let capture = prints.then(Capture::start).and_then(Result::ok);
    let lines = Arc::new(Mutex::new(Vec::new()));
    let collector = Collector { prints: capture.is_some(), lines: Arc::clone(&lines) };
    RECORDING.set(true);
    CAPTURING.set(capture.is_some());
    let result = tracing::subscriber::with_default(collector, run);
    RECORDING.set(false);
    CAPTURING.set(false);
    let mut lines = std::mem::take(&mut *lines.lock().unwrap_or_else(PoisonError::into_inner));
    let printed = capture.and_then(|capture| capture.finish().ok()).unwrap_or_default();
    let printed: String = printed.split(MUTE).step_by(2).collect();
    let mut printed = printed.lines();
    let short = |line: &str| line.replace('\t', "    ").chars().take(LINE_MAX).collect::<String>();
    lines.extend(printed.by_ref().take(LINES_MAX).map(short));
    lines.extend(printed.next().map(|_| format!("… (only the first {LINES_MAX} lines are kept)")));
    (result, lines)
}

struct Collector {
    /// Whether lines go to the captured output, where they keep their order with prints.
    prints: bool,
    lines: Arc<Mutex<Vec<String>>>,
}

impl Subscriber for Collector {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        // Spans are not distinguished: a line belongs to the step in which it is logged.
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, event: &Event<'_>) {
        if MUTED.get() {
            return;
        }
        let mut line = Text(format!("{} ", event.metadata().level()));
        event.record(&mut line);
        if self.prints {
            let _disk_is_full = writeln!(io::stdout(), "{}", line.0.trim_end());
            return;
        }
        let mut lines = self.lines.lock().unwrap_or_else(PoisonError::into_inner);
        if lines.len() < LINES_MAX {
            lines.push(line.0.trim_end().chars().take(LINE_MAX).collect());
        }
    }

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

/// The message of an event, and its fields.
struct Text(String);

impl Visit for Text {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let _infallible = match field.name() {
            "message" => write!(self.0, "{value:?} "),
            name => write!(self.0, "{name}={value:?} "),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_have_a_level_a_message_and_fields() {
        let (result, lines) = collect(false, || {
            tracing::info!(slot = 1, "{} of 3 accepts", 2);
            tracing::info_span!("handler").in_scope(|| tracing::debug!(leader = "s1"));
            unrecorded(|| tracing::info!("replayed"));
            7
        });
        assert_eq!(result, 7);
        assert_eq!(lines, ["INFO 2 of 3 accepts slot=1", "DEBUG leader=\"s1\""]);
        assert_eq!(collect(false, || ()).1, [""; 0]);
        let (_, many) = collect(false, || (0..500).for_each(|i| tracing::trace!("{i}")));
        assert_eq!(many.len(), LINES_MAX);
    }
}
